#include "server/daemon/mount.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* The table of mounts would mislead: the sandbox of a service binds folders to themselves, which mounts no disk. */
static bool is_mounted(const char *point)
{
    char parent[PATH_MAX + sizeof "/.."];
    struct stat own;
    struct stat above;
    snprintf(parent, sizeof parent, "%s/..", point);
    return stat(point, &own) == 0 && stat(parent, &above) == 0 &&
           (own.st_dev != above.st_dev || own.st_ino == above.st_ino);
}

static bool is_below(const char *path, const char *folder)
{
    const size_t bytes = strcmp(folder, "/") == 0 ? 0 : strlen(folder);
    return strncmp(path, folder, bytes) == 0 && (path[bytes] == '/' || path[bytes] == 0);
}

enum areg_error mount_check(const char *point, const char *data, char why[WHY_TEXT_BYTES])
{
    char real_point[PATH_MAX];
    char real_data[PATH_MAX];
    char copy[PATH_MAX];
    if (!realpath(point, real_point))
        return why_fail_io(why, "cannot open the disk of storage.mount,", point);
    if (!is_mounted(real_point))
        return why_fail(why, AREG_EIO, "no disk is mounted on %.300s, so the host does not start. Mount it", point);
    snprintf(copy, sizeof copy, "%s", data);
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): it changes only `copy` */
    if (!realpath(data, real_data) && (errno != ENOENT || !realpath(dirname(copy), real_data)))
        return why_fail_io(why, "cannot open the data directory", data);
    if (!is_below(real_data, real_point))
        return why_fail(why, AREG_EINVAL, "the data directory %.200s is not on %.200s; correct data or storage.mount",
                        data, point);
    return AREG_OK;
}

bool mount_lacks_data(const char *data)
{
    struct stat status;
    return stat(data, &status) != 0 && (errno == ENOENT || errno == EIO);
}
