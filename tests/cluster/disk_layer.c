/*
 * A library to preload: a host writes its large fragments at $DISK_BYTES_PER_S.
 */
#include <stdint.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { NS_PER_S = 1000000000 };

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
