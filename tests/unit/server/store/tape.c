#include "tape.h"

#include "core/base/check.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

static const char *const NAMES[] = {"data.mdb", "wal.0", "wal.1", "fragments", "lock"};
enum { FILE_COUNT = sizeof NAMES / sizeof *NAMES, DIRECTORY = FILE_COUNT, ELSEWHERE };
enum { EVENT_COUNT_MAX = 2048, SECTOR_BYTES = 512 };

enum event_kind { EVENT_CREATE, EVENT_WRITE, EVENT_PUNCH, EVENT_RESIZE, EVENT_FLUSH };

struct event {
    enum event_kind kind;
    unsigned file;
    off_t offset; /* RESIZE: the new size */
    size_t bytes;
    uint8_t *content;
    unsigned durable_moment;
};

/* Global, because the replaced functions take no context. */
static struct tape {
    const char *path; /* NULL: nothing is recorded */
    int directory;
    bool exists[FILE_COUNT];
    unsigned flushes_before_kill;
    bool is_killed;
    unsigned direct_write_count;
    unsigned count;
    struct event events[EVENT_COUNT_MAX];
} tape;

void tape_init(const char *path)
{
    tape = (struct tape){.path = path, .flushes_before_kill = UINT_MAX};
    tape.directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    CHECK(tape.directory >= 0);
}

void tape_fini(void)
{
    for (unsigned i = 0; i < tape.count; i++)
        free(tape.events[i].content);
    if (tape.path)
        close(tape.directory);
    tape = (struct tape){0};
}

unsigned tape_now(void)
{
    return tape.count;
}

bool tape_flush_follows(unsigned moment)
{
    return moment < tape.count && tape.events[moment].kind == EVENT_FLUSH;
}

unsigned tape_direct_write_count(void)
{
    return tape.direct_write_count;
}

void tape_kill_at(unsigned flush_count)
{
    tape.flushes_before_kill = flush_count;
}

bool tape_revive(void)
{
    const bool was_killed = tape.is_killed;
    tape.is_killed = false;
    tape.flushes_before_kill = UINT_MAX;
    return was_killed;
}

/* ---------------------------------------------------------------- recording */

static struct event *record(enum event_kind kind, unsigned file, off_t offset, size_t bytes)
{
    CHECK(tape.count < EVENT_COUNT_MAX);
    tape.events[tape.count] = (struct event){kind, file, offset, bytes, .durable_moment = UINT_MAX};
    return &tape.events[tape.count++];
}

/** This also records the files that have been made since the last call. */
static unsigned file_of(int descriptor)
{
    struct stat own;
    struct stat other;
    unsigned found = ELSEWHERE;
    if (!tape.path || fstat(descriptor, &own) != 0)
        return ELSEWHERE;
    for (unsigned i = 0; i <= DIRECTORY; i++) {
        if (fstatat(tape.directory, i == DIRECTORY ? "." : NAMES[i], &other, 0) != 0)
            continue;
        if (i < DIRECTORY && !tape.exists[i] && !tape.is_killed) {
            tape.exists[i] = true;
            record(EVENT_CREATE, i, 0, 0);
        }
        found = own.st_ino == other.st_ino && own.st_dev == other.st_dev ? i : found;
    }
    return found;
}

static bool fails(unsigned file)
{
    if (file == ELSEWHERE || !tape.is_killed)
        return false;
    errno = EIO;
    return true;
}

/** Make the changes of a file durable, from event `first` on. */
static int flush(unsigned file, unsigned first)
{
    if (file == ELSEWHERE)
        return 0;
    tape.is_killed |= tape.flushes_before_kill-- == 0;
    if (fails(file))
        return -1;
    record(EVENT_FLUSH, file, 0, 0)->durable_moment = 0;
    for (struct event *event = tape.events + first; event < tape.events + tape.count; event++)
        if ((event->kind == EVENT_CREATE ? DIRECTORY : event->file) == file && event->durable_moment == UINT_MAX)
            event->durable_moment = tape.count;
    return 0;
}

#define REPLACEMENT __attribute__((visibility("default")))

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */
REPLACEMENT ssize_t pwritev(int descriptor, const struct iovec *parts, int count, off_t offset)
{
    const unsigned file = file_of(descriptor);
    const ssize_t written = fails(file) ? -1 : syscall(SYS_pwritev, descriptor, parts, count, offset, 0L);
    if (file == ELSEWHERE || written <= 0)
        return written;
    struct event *const event = record(EVENT_WRITE, file, offset, 0);
    event->content = malloc((size_t)written);
    CHECK(event->content);
    for (int i = 0; i < count; event->bytes += parts[i++].iov_len) {
        CHECK(event->bytes + parts[i].iov_len <= (size_t)written);
        memcpy(event->content + event->bytes, parts[i].iov_base, parts[i].iov_len);
    }
    const int flags = fcntl(descriptor, F_GETFL);
    tape.direct_write_count += (flags & O_DIRECT) && strcmp(NAMES[file], "fragments") == 0;
    return (flags & O_DSYNC) && flush(file, tape.count - 1) != 0 ? -1 : written;
}

REPLACEMENT ssize_t pwrite(int descriptor, const void *from, size_t bytes, off_t offset)
{
    const struct iovec part = {(void *)(uintptr_t)from, bytes}; /* NOLINT(performance-no-int-to-ptr): drops const */
    return pwritev(descriptor, &part, 1, offset);
}

REPLACEMENT ssize_t writev(int descriptor, const struct iovec *parts, int count)
{
    if (file_of(descriptor) == ELSEWHERE)
        return syscall(SYS_writev, descriptor, parts, count);
    const ssize_t written = pwritev(descriptor, parts, count, lseek(descriptor, 0, SEEK_CUR));
    return written < 0 || lseek(descriptor, written, SEEK_CUR) < 0 ? -1 : written;
}

REPLACEMENT int ftruncate(int descriptor, off_t bytes)
{
    const unsigned file = file_of(descriptor);
    struct stat before;
    if (fails(file) || fstat(descriptor, &before) != 0 || syscall(SYS_ftruncate, descriptor, bytes) != 0)
        return -1;
    if (file != ELSEWHERE && bytes != before.st_size)
        record(EVENT_RESIZE, file, bytes, 0);
    return 0;
}

REPLACEMENT int fallocate(int descriptor, int mode, off_t offset, off_t bytes)
{
    const unsigned file = file_of(descriptor);
    struct stat before;
    if (fails(file) || fstat(descriptor, &before) != 0 || syscall(SYS_fallocate, descriptor, mode, offset, bytes) != 0)
        return -1;
    if (file != ELSEWHERE && (mode & FALLOC_FL_PUNCH_HOLE))
        record(EVENT_PUNCH, file, offset, (size_t)bytes);
    else if (file != ELSEWHERE && mode == 0 && offset + bytes > before.st_size)
        record(EVENT_RESIZE, file, offset + bytes, 0);
    return 0;
}

REPLACEMENT int fsync(int descriptor)
{
    return flush(file_of(descriptor), 0);
}

REPLACEMENT int fdatasync(int descriptor)
{
    return fsync(descriptor);
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */

/* ---------------------------------------------------------------- cutting */

unsigned tape_unflushed(unsigned moment)
{
    unsigned files = 0;
    for (const struct event *event = tape.events; event < tape.events + moment; event++)
        files |= event->durable_moment > moment ? 1U << event->file : 0;
    return files;
}

/** Zeroes beyond the end only make the file longer, which is much faster. */
static void write_at(int file, const uint8_t *content, size_t bytes, off_t offset)
{
    if (content[0] == 0 && memcmp(content, content + 1, bytes - 1) == 0 && lseek(file, 0, SEEK_END) <= offset)
        CHECK(syscall(SYS_ftruncate, file, offset + (off_t)bytes) == 0);
    else
        CHECK(syscall(SYS_pwrite64, file, content, bytes, offset) == (long)bytes);
}

static void repeat(const struct event *event, int file)
{
    if (event->kind == EVENT_WRITE)
        write_at(file, event->content, event->bytes, event->offset);
    else if (event->kind == EVENT_RESIZE)
        CHECK(syscall(SYS_ftruncate, file, event->offset) == 0);
    else if (event->kind == EVENT_PUNCH)
        CHECK(syscall(SYS_fallocate, file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, event->offset, event->bytes) ==
              0);
}

static void repeat_partly(const struct event *event, int file, struct random_source *random)
{
    const uint64_t kept_thirds = random_below(random, 4);
    if (event->kind != EVENT_WRITE && kept_thirds >= 2)
        repeat(event, file);
    for (size_t at = 0, bytes; event->kind == EVENT_WRITE && at < event->bytes; at += bytes) {
        bytes = SECTOR_BYTES * (1 + random_below(random, 1 + event->bytes / SECTOR_BYTES / 8));
        bytes = bytes < event->bytes - at ? bytes : event->bytes - at;
        if (random_below(random, 3) < kept_thirds)
            write_at(file, event->content + at, bytes, event->offset + (off_t)at);
    }
}

void tape_cut(unsigned moment, unsigned lost, struct random_source *tearing, const char *path)
{
    const int directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    for (unsigned i = 0; i < FILE_COUNT; i++) {
        int file = -1;
        for (const struct event *event = tape.events; event < tape.events + moment; event++) {
            const bool is_kept = event->durable_moment <= moment || !(lost >> i & 1);
            if (event->file != i)
                continue;
            if (event->kind == EVENT_CREATE && (is_kept || tearing))
                file = openat(directory, NAMES[i], O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
            else if (file >= 0 && is_kept)
                repeat(event, file);
            else if (file >= 0 && tearing)
                repeat_partly(event, file, tearing);
        }
        if (file >= 0)
            close(file);
    }
    close(directory);
}
