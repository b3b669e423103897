/*
 * A library to preload: a host writes its large fragments at $DISK_BYTES_PER_S. While a file DIR.delay exists beside
 * its data directory, each flush takes longer by the milliseconds in that file: a number, or a range such as "20-400".
 */
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { NS_PER_S = 1000000000, US_PER_MS = 1000 };

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
__attribute__((visibility("default"))) ssize_t pwritev(int descriptor, const struct iovec *parts, int count, off_t at)
{
    const ssize_t bytes = syscall(SYS_pwritev, descriptor, parts, count, at, 0L);
    const char *rate = getenv("DISK_BYTES_PER_S"); /* NOLINT(concurrency-mt-unsafe): nothing changes the environment */
    const int64_t ns = bytes > 0 && rate ? bytes * NS_PER_S / strtoll(rate, NULL, 10) : 0;
    if (ns > 0)
        nanosleep(&(struct timespec){ns / NS_PER_S, ns % NS_PER_S}, NULL);
    return bytes;
}

static long delay_ms_of(int descriptor)
{
    static const char ENDING[] = ".delay";
    char text[32];
    char path[PATH_MAX] = "";
    snprintf(text, sizeof text, "/proc/self/fd/%d", descriptor);
    char *slash = readlink(text, path, sizeof path - sizeof ENDING) > 0 ? strrchr(path, '/') : NULL;
    if (!slash)
        return 0;
    memcpy(slash, ENDING, sizeof ENDING);
    FILE *file = fopen(path, "re");
    if (!file)
        return 0;
    char *end = NULL;
    const long least_ms = fgets(text, sizeof text, file) ? strtol(text, &end, 10) : 0;
    const long span_ms = end && *end == '-' ? strtol(end + 1, NULL, 10) - least_ms : 0;
    fclose(file);
    uint32_t chance;
    return least_ms + (span_ms > 0 && getrandom(&chance, sizeof chance, 0) > 0 ? chance % span_ms : 0);
}

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
__attribute__((visibility("default"))) int fdatasync(int descriptor)
{
    const long delay_ms = delay_ms_of(descriptor);
    if (delay_ms > 0)
        usleep((useconds_t)(delay_ms * US_PER_MS));
    return (int)syscall(SYS_fdatasync, descriptor);
}
