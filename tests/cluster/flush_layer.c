/*
 * A library to preload: it appends a line to the file $FLUSH_LOG for each fsync(), link() and rename(). A flush of a
 * path that ends with $FLUSH_FAILS gets EIO, or the error number $FLUSH_ERROR.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define REPLACEMENT __attribute__((visibility("default")))

/* NOLINTBEGIN(concurrency-mt-unsafe,readability-inconsistent-declaration-parameter-name): nothing sets variables */

static void note(const char *call, const char *first, const char *second)
{
    const char *path = getenv("FLUSH_LOG");
    const int fd = path ? open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR) : -1;
    if (fd < 0)
        return;
    dprintf(fd, "%s %s %s\n", call, first, second);
    close(fd);
}

REPLACEMENT int fsync(int fd)
{
    char name[32];
    char path[PATH_MAX] = "";
    char size[32] = "directory";
    struct stat status;
    snprintf(name, sizeof name, "/proc/self/fd/%d", fd);
    if (readlink(name, path, sizeof path - 1) < 0 || fstat(fd, &status) != 0)
        return -1;
    if (!S_ISDIR(status.st_mode))
        snprintf(size, sizeof size, "%lld", (long long)status.st_size);
    note("fsync", path, size);
    const char *end = getenv("FLUSH_FAILS");
    if (!end || strlen(end) > strlen(path) || strcmp(path + strlen(path) - strlen(end), end) != 0)
        return 0;
    const char *number = getenv("FLUSH_ERROR");
    errno = number ? (int)strtol(number, NULL, 10) : EIO;
    return -1;
}

REPLACEMENT int link(const char *from, const char *to)
{
    note("link", from, to);
    return linkat(AT_FDCWD, from, AT_FDCWD, to, 0);
}

REPLACEMENT int rename(const char *from, const char *to)
{
    note("rename", from, to);
    return renameat(AT_FDCWD, from, AT_FDCWD, to);
}

/* NOLINTEND(concurrency-mt-unsafe,readability-inconsistent-declaration-parameter-name) */
