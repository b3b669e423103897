#include "client/cli/commands/content.h"

#include "client/cli/commands/cli.h"
#include "core/base/minmax.h"
#include "core/text/units.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

/* ---------------------------------------------------------------- reading */

enum { FIRST_ROOM_BYTES = 64 << 10 };

static enum areg_error too_big(const char *name, size_t bytes_max, char why[CONTENT_WHY_BYTES])
{
    char text[UNITS_TEXT_BYTES];
    snprintf(why, CONTENT_WHY_BYTES, "%s: larger than %s", name, units_print_bytes(bytes_max, text));
    return AREG_ETOOBIG;
}

static enum areg_error failed(const char *name, char why[CONTENT_WHY_BYTES])
{
    snprintf(why, CONTENT_WHY_BYTES, "%s: %s", name, strerror(errno));
    return errno == ENOMEM ? AREG_ENOMEM : AREG_EIO;
}

static void free_content(void *data, void *arg)
{
    (void)arg;
    free(data);
}

/*
 * Read up to the end of the file, into memory that grows. Reading stops one byte above the limit. Files are not mapped,
 * because a file may change while its value is being written.
 */
static enum areg_error read_all(int fd, const char *name, size_t bytes_max, struct areg_value **value,
                                char why[CONTENT_WHY_BYTES])
{
    struct stat status;
    if (fstat(fd, &status) != 0)
        return failed(name, why);
    const off_t left_bytes = S_ISREG(status.st_mode) ? status.st_size - lseek(fd, 0, SEEK_CUR) : 0;
    if (left_bytes > (off_t)bytes_max)
        return too_big(name, bytes_max, why);
    /* One spare byte, so that the end of the file is found without realloc(). */
    const size_t room_bytes_max = bytes_max + 1;
    size_t room_bytes = left_bytes > 0 ? (size_t)left_bytes + 1 : u64_min(FIRST_ROOM_BYTES, room_bytes_max);
    char *content = malloc(room_bytes);
    size_t used_bytes = 0;
    ssize_t got_bytes = 1;
    while (content && got_bytes != 0 && used_bytes < room_bytes_max) {
        if (used_bytes == room_bytes) {
            room_bytes = u64_min(2 * room_bytes, room_bytes_max);
            char *larger = realloc(content, room_bytes);
            if (!larger)
                break;
            content = larger;
        }
        got_bytes = read(fd, content + used_bytes, room_bytes - used_bytes);
        if (got_bytes < 0 && errno == EINTR)
            continue;
        if (got_bytes < 0)
            break;
        used_bytes += (size_t)got_bytes;
    }
    enum areg_error error = AREG_OK;
    if (used_bytes == room_bytes_max)
        error = too_big(name, bytes_max, why);
    else if (!content || got_bytes != 0)
        error = failed(name, why);
    if (!error) {
        *value = areg_value_wrap(content, used_bytes, free_content, NULL);
        error = *value ? AREG_OK : failed(name, why);
    }
    if (error)
        free(content);
    return error;
}

static enum areg_error read_file(const char *path, size_t bytes_max, struct areg_value **value,
                                 char why[CONTENT_WHY_BYTES])
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return failed(path, why);
    const enum areg_error error = read_all(fd, path, bytes_max, value, why);
    close(fd);
    return error;
}

enum areg_error content_read_within(const char *word, size_t bytes_max, struct areg_value **value,
                                    char why[CONTENT_WHY_BYTES])
{
    if (word[0] == '@')
        return read_file(word + 1, bytes_max, value, why);
    if (strcmp(word, "-") == 0)
        return read_all(STDIN_FILENO, "stdin", bytes_max, value, why);
    *value = areg_value_wrap(word, strlen(word), NULL, NULL);
    return *value ? AREG_OK : failed("value", why);
}

enum areg_error content_read(const char *word, struct areg_value **value, char why[CONTENT_WHY_BYTES])
{
    return content_read_within(word, AREG_VALUE_BYTES_MAX, value, why);
}

/* ---------------------------------------------------------------- writing */

enum areg_error content_output_write(const struct content_output *output, const struct areg_piece *pieces, size_t count,
                                     char why[CONTENT_WHY_BYTES])
{
    size_t at = 0;
    size_t skip_bytes = 0; /* already written of pieces[at] */
    while (at < count) {
        struct iovec parts[AREG_PIECES_MAX];
        for (size_t i = at; i < count; i++) {
            union {
                const void *data;
                void *base;
            } part = {.data = pieces[i].data}; /* iov_base is not const, but writev() only reads */
            const size_t done_bytes = i == at ? skip_bytes : 0;
            parts[i - at] = (struct iovec){(char *)part.base + done_bytes, pieces[i].piece_bytes - done_bytes};
        }
        const ssize_t written_bytes = writev(output->fd, parts, (int)(count - at));
        if (written_bytes < 0 && errno != EINTR)
            return failed(output->name, why);
        skip_bytes += written_bytes < 0 ? 0 : (size_t)written_bytes;
        for (; at < count && skip_bytes >= pieces[at].piece_bytes; at++)
            skip_bytes -= pieces[at].piece_bytes;
    }
    return AREG_OK;
}

/* The permissions of a new file. Reading the process's umask is only possible by changing it. */
static mode_t usual_mode(void)
{
    const mode_t mask = umask(0);
    umask(mask);
    return 0666 & ~mask;
}

static char draft[PATH_MAX + sizeof ".XXXXXX"];
static volatile sig_atomic_t has_draft;

static void remove_draft_and_end(int number)
{
    if (has_draft)
        unlink(draft);
    cli_end_by_signal(number);
}

/* A new file in the same directory, which later replaces the old one. A limit of its size is an error of the write. */
static int open_draft(const struct file_target *target)
{
    const size_t kept_bytes = strlen(target->folder) + NAME_MAX - strlen(".XXXXXX");
    snprintf(draft, sizeof draft, "%.*s.XXXXXX", (int)kept_bytes, target->path);
    sigaction(SIGXFSZ, &(struct sigaction){.sa_handler = SIG_IGN}, NULL);
    cli_catch_signals(remove_draft_and_end);
    const int fd = mkostemp(draft, O_CLOEXEC);
    has_draft = fd >= 0;
    return fd;
}

/* Our own descriptor is used as it is, so that later output follows the value. That of another process is appended
 * to. */
static int open_descriptor(struct content_output *output, const struct file_target *target)
{
    char folder[PATH_MAX];
    char own_folder[PATH_MAX];
    uint64_t fd;
    if (!realpath(target->folder, folder) || !realpath("/proc/self/fd", own_folder) ||
        strcmp(folder, own_folder) != 0 || units_parse_count(target->path + strlen(target->folder), &fd) != AREG_OK)
        return open(target->path, O_WRONLY | O_CLOEXEC | O_NOCTTY | O_APPEND);
    output->is_inherited = fcntl((int)fd, F_GETFD) == 0;
    errno = EBADF; /* it was not inherited, but belongs to the library */
    return output->is_inherited ? (int)fd : -1;
}

static int open_path(struct content_output *output, const char *path)
{
    if (!replacement_find(path, &output->target))
        return -1;
    if (output->target.kind == FILE_DESCRIPTOR)
        return open_descriptor(output, &output->target);
    if (output->target.kind == FILE_SPECIAL)
        return open(path, O_WRONLY | O_CLOEXEC | O_NOCTTY);
    return open_draft(&output->target);
}

enum areg_error content_output_open(struct content_output *output, const char *path, char why[CONTENT_WHY_BYTES])
{
    const bool is_stdout = strcmp(path, "-") == 0;
    *output = (struct content_output){.name = is_stdout ? "stdout" : path, .is_inherited = is_stdout};
    output->fd = is_stdout ? STDOUT_FILENO : open_path(output, path);
    return output->fd >= 0 ? AREG_OK : failed(path, why);
}

enum areg_error content_output_close(struct content_output *output, enum areg_error error, char why[CONTENT_WHY_BYTES])
{
    if (!error && has_draft && output->target.kind == FILE_ABSENT)
        fchmod(output->fd, usual_mode()); /* Some file systems have no modes. */
    if (!error && has_draft && !replacement_commit(&output->target, output->fd, draft, OWNER_IF_PERMITTED))
        error = failed(output->name, why);
    if (!output->is_inherited && close(output->fd) != 0 && !error)
        error = failed(output->name, why);
    if (error && has_draft)
        unlink(draft);
    has_draft = false;
    return error;
}

enum areg_error content_write(const char *path, const struct areg_value *value, char why[CONTENT_WHY_BYTES])
{
    struct areg_piece pieces[AREG_PIECES_MAX];
    const size_t count = areg_value_pieces(value, pieces);
    struct content_output output;
    const enum areg_error error = content_output_open(&output, path, why);
    return error ? error : content_output_close(&output, content_output_write(&output, pieces, count, why), why);
}
