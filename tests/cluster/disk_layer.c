/*
 * A library to preload into a host, for a slow or faulty disk.
 *
 *   DISK_BYTES_PER_S  the rate at which it writes its large fragments
 *   DISK_READ_MS      each read of more than 256 KiB takes so much longer
 *   DISK_GATES        if set, the files below that are marked with * have an effect on reads of fragments
 *
 * Files beside its data directory DIR:
 *
 *   DIR.delay       each flush takes longer by these milliseconds: a number, or a range such as "20-400"
 *   DIR.dead        while it exists, each flush fails with EIO
 *   DIR.large     * a read of more than 256 KiB waits while a test holds flock(LOCK_EX) on this file
 *   DIR.small     * the same for the other reads
 *   DIR.uncached  * while it exists, a read with RWF_NOWAIT finds nothing in the page cache
 *   DIR.bad       * a read fails with EIO if it includes the offset in this file; with "all", every read fails
 *   DIR.reads     * if it exists, each read that may wait adds "begin BYTES THREAD" and "end BYTES THREAD"
 */
#undef _FORTIFY_SOURCE /* With the headers' own pread(), clang would not export the one below. */

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { NS_PER_S = 1000000000, US_PER_MS = 1000, SMALL_BYTES_MAX = 256 << 10, TEXT_BYTES = 32 };

/* 0 if it is not set. */
static int64_t variable(const char *name)
{
    const char *text = getenv(name); /* NOLINT(concurrency-mt-unsafe): nothing changes the environment */
    return text ? strtoll(text, NULL, 10) : 0;
}

static bool find_path(int descriptor, char path[PATH_MAX])
{
    char link[TEXT_BYTES];
    snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    memset(path, 0, PATH_MAX);
    return readlink(link, path, PATH_MAX - TEXT_BYTES) > 0 && path[0] == '/';
}

/* Opens DIR.ENDING for a file in DIR; -1 if there is none. */
static int open_beside(int descriptor, const char *ending, int flags)
{
    char path[PATH_MAX];
    if (!find_path(descriptor, path))
        return -1;
    snprintf(strrchr(path, '/'), TEXT_BYTES, ".%s", ending);
    return open(path, flags | O_CLOEXEC);
}

static bool read_beside(int descriptor, const char *ending, char text[TEXT_BYTES])
{
    const int file = open_beside(descriptor, ending, O_RDONLY);
    if (file < 0)
        return false;
    memset(text, 0, TEXT_BYTES);
    const bool is_read = read(file, text, TEXT_BYTES - 1) >= 0;
    close(file);
    return is_read;
}

/* ---------------------------------------------------------------- writes */

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
__attribute__((visibility("default"))) ssize_t pwritev(int descriptor, const struct iovec *parts, int count, off_t at)
{
    const ssize_t bytes = syscall(SYS_pwritev, descriptor, parts, count, at, 0L);
    const int64_t rate = variable("DISK_BYTES_PER_S");
    const int64_t ns = bytes > 0 && rate > 0 ? bytes * NS_PER_S / rate : 0;
    if (ns > 0)
        nanosleep(&(struct timespec){ns / NS_PER_S, ns % NS_PER_S}, NULL);
    return bytes;
}

static long delay_ms_of(int descriptor)
{
    char text[TEXT_BYTES];
    if (!read_beside(descriptor, "delay", text))
        return 0;
    char *end;
    const long least_ms = strtol(text, &end, 10);
    const long span_ms = *end == '-' ? strtol(end + 1, NULL, 10) - least_ms : 0;
    uint32_t chance;
    return least_ms + (span_ms > 0 && getrandom(&chance, sizeof chance, 0) > 0 ? chance % span_ms : 0);
}

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
__attribute__((visibility("default"))) int fdatasync(int descriptor)
{
    const long delay_ms = delay_ms_of(descriptor);
    if (delay_ms > 0)
        usleep((useconds_t)(delay_ms * US_PER_MS));
    char text[TEXT_BYTES];
    if (read_beside(descriptor, "dead", text)) {
        errno = EIO;
        return -1;
    }
    return (int)syscall(SYS_fdatasync, descriptor);
}

/* ---------------------------------------------------------------- reads */

static bool has_gates(int descriptor)
{
    char path[PATH_MAX];
    return variable("DISK_GATES") && find_path(descriptor, path) && strcmp(strrchr(path, '/'), "/fragments") == 0;
}

static void note_read(int descriptor, const char *event, size_t bytes)
{
    const int file = open_beside(descriptor, "reads", O_WRONLY | O_APPEND);
    if (file < 0)
        return;
    char thread[TEXT_BYTES] = "";
    prctl(PR_GET_NAME, thread);
    dprintf(file, "%s %zu %s\n", event, bytes, thread);
    close(file);
}

static void pass_gate(int descriptor, size_t bytes)
{
    const int file = open_beside(descriptor, bytes > SMALL_BYTES_MAX ? "large" : "small", O_RDONLY);
    if (file < 0)
        return;
    while (flock(file, LOCK_SH) != 0 && errno == EINTR)
        continue;
    close(file);
}

static bool is_bad(int descriptor, off_t at, size_t bytes)
{
    char text[TEXT_BYTES];
    return read_beside(descriptor, "bad", text) &&
           (strcmp(text, "all") == 0 || (uint64_t)(strtoll(text, NULL, 10) - at) < bytes);
}

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
__attribute__((visibility("default"))) ssize_t preadv(int descriptor, const struct iovec *parts, int count, off_t at)
{
    size_t bytes = 0;
    for (int i = 0; i < count; i++)
        bytes += parts[i].iov_len;
    const int64_t delay_ms = bytes > SMALL_BYTES_MAX ? variable("DISK_READ_MS") : 0;
    if (delay_ms > 0)
        usleep((useconds_t)(delay_ms * US_PER_MS));
    if (has_gates(descriptor)) {
        note_read(descriptor, "begin", bytes);
        pass_gate(descriptor, bytes);
        note_read(descriptor, "end", bytes);
        if (is_bad(descriptor, at, bytes)) {
            errno = EIO;
            return -1;
        }
    }
    return syscall(SYS_preadv, descriptor, parts, count, at, 0L);
}

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
__attribute__((visibility("default"))) ssize_t pread(int descriptor, void *to, size_t bytes, off_t at)
{
    return preadv(descriptor, &(struct iovec){to, bytes}, 1, at);
}

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
__attribute__((visibility("default"))) ssize_t preadv2(int descriptor, const struct iovec *parts, int count, off_t at,
                                                       int flags)
{
    char text[TEXT_BYTES];
    if (!(flags & RWF_NOWAIT))
        return preadv(descriptor, parts, count, at);
    if (has_gates(descriptor) &&
        (read_beside(descriptor, "uncached", text) || is_bad(descriptor, at, parts[0].iov_len))) {
        errno = EAGAIN;
        return -1;
    }
    return syscall(SYS_preadv2, descriptor, parts, count, at, 0L, flags);
}
