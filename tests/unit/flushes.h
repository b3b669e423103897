/* Records what a test's program flushes. Link with -Wl,--wrap=fsync. */
#ifndef TESTS_UNIT_FLUSHES_H
#define TESTS_UNIT_FLUSHES_H

#include <sys/stat.h>

enum { FLUSH_COUNT_MAX = 64 };

static struct stat flushes[FLUSH_COUNT_MAX];
static _Atomic unsigned flush_count; /* a test sets it to 0 first */

int __real_fsync(int fd);
int __wrap_fsync(int fd);
int __wrap_fsync(int fd)
{
    fstat(fd, &flushes[flush_count++ % FLUSH_COUNT_MAX]);
    return __real_fsync(fd);
}

/** Whether the file was flushed with its present size. */
static bool was_flushed(const char *path)
{
    struct stat now;
    for (unsigned i = 0; i < flush_count && i < FLUSH_COUNT_MAX && stat(path, &now) == 0; i++)
        if (flushes[i].st_dev == now.st_dev && flushes[i].st_ino == now.st_ino && flushes[i].st_size == now.st_size)
            return true;
    return false;
}

#endif
