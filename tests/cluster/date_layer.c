/*
 * A library to preload: the date is a year ahead while the file $DATE_JUMP exists.
 */
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { YEAR_S = 365 * 24 * 3600 };

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
__attribute__((visibility("default"))) int clock_gettime(clockid_t clock, struct timespec *now)
{
    const int result = (int)syscall(SYS_clock_gettime, clock, now);
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): nothing changes the environment */
    const char *path = clock == CLOCK_REALTIME ? getenv("DATE_JUMP") : NULL;
    if (result == 0 && path && access(path, F_OK) == 0)
        now->tv_sec += YEAR_S;
    return result;
}
