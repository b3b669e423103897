/*
 * Preloaded into a host, this records what a power cut could undo; power.py undoes it after the host was killed.
 *
 * Before each change of a file in the directory $POWER_DIR, the former content goes to a journal of the same name in
 * $POWER_DIR.unflushed. A flush only takes a random time, and then drops the changes that had ended before it began.
 * Journals outlive the process, as the page cache does. Writes through a map are not seen.
 *
 * With $POWER_CUT_AT = N, the N-th change or flush kills the process group instead. If $POWER_CUT_FILE is set, only
 * the writes of that file count, and its flushes. To plant a bug, $POWER_SKIP_FLUSH begins the names of files whose
 * flushes have no effect.
 */
#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define REPLACEMENT __attribute__((visibility("default")))

enum { SECTOR_BYTES = 512, FILE_COUNT_MAX = 16, FLUSH_US_MAX = 400, NO_OFFSET = -1 };

/* The start of a journal: where its changes are. */
struct span {
    int64_t begin, end;
};

/* A durable change was a write with O_DSYNC that has ended. */
enum change_kind { CHANGE_WRITE, CHANGE_SPACE, CHANGE_DURABLE };

/* The former content follows, as far as the file had any. */
struct change {
    int64_t kind;
    int64_t offset, bytes; /* whole sectors */
    int64_t content_bytes;
    int64_t file_bytes; /* before the change */
};

struct file {
    char name[NAME_MAX + 1];
    int journal;
    pthread_mutex_t lock; /* held from the record of a change to its end, and for the fields below */
    struct span span;
    uint64_t restart_count; /* of the journal, when it was empty */
};

/* Global, because the replaced functions take no context. */
static struct {
    const char *directory, *cut_file, *skip_flush;
    atomic_long calls_before_cut;
    pthread_mutex_t lock;
    struct file files[FILE_COUNT_MAX];
    unsigned file_count;
} layer = {.lock = PTHREAD_MUTEX_INITIALIZER};

__attribute__((constructor)) static void layer_init(void)
{
    /* NOLINTBEGIN(concurrency-mt-unsafe): there is one thread */
    const char *cut_at = getenv("POWER_CUT_AT");
    layer.directory = getenv("POWER_DIR");
    layer.cut_file = getenv("POWER_CUT_FILE");
    layer.skip_flush = getenv("POWER_SKIP_FLUSH");
    /* NOLINTEND(concurrency-mt-unsafe) */
    layer.calls_before_cut = cut_at ? strtol(cut_at, NULL, 10) : 0;
}

static void require(bool claim)
{
    if (claim)
        return;
    perror("power_layer");
    abort();
}

/* ---------------------------------------------------------------- journals */

static void journal_write(const struct file *file, const void *from, size_t bytes, int64_t offset)
{
    require(syscall(SYS_pwrite64, file->journal, from, bytes, offset) == (long)bytes);
}

/** A file beside the journals. */
static int side_open(const char *name, const char *suffix)
{
    char path[PATH_MAX];
    require(snprintf(path, sizeof path, "%s.unflushed/%s%s", layer.directory, name, suffix) < PATH_MAX);
    const int descriptor = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    require(descriptor >= 0);
    return descriptor;
}

static struct file *file_named(const char *name)
{
    pthread_mutex_lock(&layer.lock);
    struct file *file = layer.files;
    while (file < layer.files + layer.file_count && strcmp(file->name, name) != 0)
        file++;
    if (file == layer.files + layer.file_count) {
        require(layer.file_count++ < FILE_COUNT_MAX);
        *file = (struct file){.journal = side_open(name, ".journal"), .lock = PTHREAD_MUTEX_INITIALIZER};
        memcpy(file->name, name, strlen(name) + 1);
        if (pread(file->journal, &file->span, sizeof file->span, 0) != sizeof file->span || file->span.end == 0)
            file->span = (struct span){sizeof file->span, sizeof file->span};
    }
    pthread_mutex_unlock(&layer.lock);
    return file;
}

/** The part of the descriptor's path after the directory: "" or "/NAME". NULL if it is elsewhere. */
static const char *place_of(int descriptor, char path[PATH_MAX])
{
    char link[32];
    snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    path[MAX(readlink(link, path, PATH_MAX - 1), 0)] = '\0';
    if (!layer.directory || strncmp(path, layer.directory, strlen(layer.directory)) != 0)
        return NULL;
    const char *place = path + strlen(layer.directory);
    return *place == '\0' || *place == '/' ? place : NULL;
}

/** NULL for other descriptors, and for LMDB's table of readers, which is made anew at each start. */
static struct file *file_of(int descriptor)
{
    char path[PATH_MAX];
    const char *place = place_of(descriptor, path);
    return place && *place && strcmp(place, "/lock.mdb") != 0 ? file_named(place + 1) : NULL;
}

/** Read through a descriptor of its own: the caller's may be write-only, or have O_DIRECT. */
static void content_read(int descriptor, void *to, const struct change *change)
{
    char link[32];
    snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    const int reader = open(link, O_RDONLY | O_CLOEXEC);
    require(pread(reader, to, (size_t)change->content_bytes, change->offset) == change->content_bytes);
    close(reader);
}

/** Lock the file, and record a change of this range. Returns the record's position. */
static int64_t change_begin(struct file *file, int descriptor, enum change_kind kind, struct span range)
{
    struct stat status;
    pthread_mutex_lock(&file->lock);
    require(fstat(descriptor, &status) == 0);
    struct change change = {.kind = kind, .offset = range.begin / SECTOR_BYTES * SECTOR_BYTES};
    change.bytes = roundup(range.end, SECTOR_BYTES) - change.offset;
    change.file_bytes = status.st_size;
    change.content_bytes = MAX(0, MIN(change.bytes, change.file_bytes - change.offset));
    const size_t record_bytes = sizeof change + (size_t)change.content_bytes;
    struct change *record = malloc(record_bytes);
    if (!record)
        abort();
    *record = change;
    content_read(descriptor, record + 1, &change);
    const int64_t position = file->span.end;
    journal_write(file, record, record_bytes, position);
    free(record);
    file->span.end += (int64_t)record_bytes;
    journal_write(file, &file->span, sizeof file->span, 0);
    return position;
}

/* ---------------------------------------------------------------- changes and flushes */

/** `name` is NULL for a call that is neither a write nor the flush of a file. */
static void count_call(const char *name)
{
    if ((!layer.cut_file || (name && strcmp(name, layer.cut_file) == 0)) && layer.calls_before_cut-- == 1)
        kill(0, SIGKILL);
}

static void take_time(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    usleep((useconds_t)(now.tv_nsec % FLUSH_US_MAX));
}

static int64_t position_of(int descriptor, off_t offset)
{
    if (fcntl(descriptor, F_GETFL) & O_APPEND)
        return lseek(descriptor, 0, SEEK_END);
    return offset == NO_OFFSET ? lseek(descriptor, 0, SEEK_CUR) : offset;
}

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */
REPLACEMENT ssize_t pwritev2(int descriptor, const struct iovec *parts, int part_count, off_t offset, int flags)
{
    struct file *file = file_of(descriptor);
    if (!file)
        return syscall(SYS_pwritev2, descriptor, parts, part_count, offset, 0L, flags);
    struct span range = {.begin = position_of(descriptor, offset)};
    range.end = range.begin;
    for (int i = 0; i < part_count; i++)
        range.end += (int64_t)parts[i].iov_len;
    count_call(file->name);
    const int64_t position = change_begin(file, descriptor, CHANGE_WRITE, range);
    const ssize_t written = syscall(SYS_pwritev2, descriptor, parts, part_count, offset, 0L, flags);
    if (written > 0 && ((flags & (RWF_DSYNC | RWF_SYNC)) || (fcntl(descriptor, F_GETFL) & O_DSYNC))) {
        count_call(file->name);
        journal_write(file, &(int64_t){CHANGE_DURABLE}, sizeof(int64_t), position);
    }
    pthread_mutex_unlock(&file->lock);
    return written;
}

REPLACEMENT ssize_t pwritev(int descriptor, const struct iovec *parts, int part_count, off_t offset)
{
    return pwritev2(descriptor, parts, part_count, offset, 0);
}

REPLACEMENT ssize_t writev(int descriptor, const struct iovec *parts, int part_count)
{
    return pwritev2(descriptor, parts, part_count, NO_OFFSET, 0);
}

REPLACEMENT ssize_t pwrite(int descriptor, const void *from, size_t bytes, off_t offset)
{
    const struct iovec part = {(void *)(uintptr_t)from, bytes}; /* NOLINT(performance-no-int-to-ptr): drops const */
    return pwritev2(descriptor, &part, 1, offset, 0);
}

REPLACEMENT ssize_t pwrite64(int descriptor, const void *from, size_t bytes, off64_t offset)
{
    return pwrite(descriptor, from, bytes, offset);
}

REPLACEMENT ssize_t write(int descriptor, const void *from, size_t bytes)
{
    return pwrite(descriptor, from, bytes, NO_OFFSET);
}

/** Record a change of the file's size or space, which loses the content of `range`. */
static struct file *space_begin(int descriptor, struct span range)
{
    struct file *file = file_of(descriptor);
    if (file) {
        count_call(NULL);
        change_begin(file, descriptor, CHANGE_SPACE, range);
    }
    return file;
}

static int space_end(struct file *file, long result)
{
    if (file)
        pthread_mutex_unlock(&file->lock);
    return (int)result;
}

REPLACEMENT int ftruncate(int descriptor, off_t bytes)
{
    struct stat status;
    if (fstat(descriptor, &status) != 0)
        return -1;
    const struct span lost = bytes < status.st_size ? (struct span){bytes, status.st_size} : (struct span){0};
    struct file *file = space_begin(descriptor, lost);
    return space_end(file, syscall(SYS_ftruncate, descriptor, bytes));
}

REPLACEMENT int fallocate(int descriptor, int mode, off_t offset, off_t bytes)
{
    const bool erases = mode & (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_ZERO_RANGE);
    struct file *file = space_begin(descriptor, erases ? (struct span){offset, offset + bytes} : (struct span){0});
    return space_end(file, syscall(SYS_fallocate, descriptor, mode, offset, bytes));
}

static void file_flush(struct file *file)
{
    if (layer.skip_flush && strncmp(file->name, layer.skip_flush, strlen(layer.skip_flush)) == 0)
        return;
    pthread_mutex_lock(&file->lock);
    const int64_t end = file->span.end;
    const uint64_t restart_count = file->restart_count;
    pthread_mutex_unlock(&file->lock);
    take_time();
    count_call(file->name);
    pthread_mutex_lock(&file->lock);
    if (restart_count == file->restart_count)
        file->span.begin = MAX(file->span.begin, end);
    if (file->span.begin == file->span.end) {
        file->span = (struct span){sizeof file->span, sizeof file->span};
        file->restart_count++;
    }
    journal_write(file, &file->span, sizeof file->span, 0);
    pthread_mutex_unlock(&file->lock);
}

/** Marks the names that are durable. */
static void directory_flush(void)
{
    count_call(NULL);
    DIR *directory = opendir(layer.directory);
    if (!directory)
        abort();
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): the stream is this thread's */
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;)
        if (entry->d_name[0] != '.')
            close(side_open(entry->d_name, ".named"));
    closedir(directory);
}

REPLACEMENT int fsync(int descriptor)
{
    char path[PATH_MAX];
    const char *place = place_of(descriptor, path);
    if (!place)
        return (int)syscall(SYS_fsync, descriptor);
    if (*place)
        file_flush(file_named(place + 1));
    else
        directory_flush();
    return 0;
}

REPLACEMENT int fdatasync(int descriptor)
{
    return fsync(descriptor);
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
