#include "core/os/program_path.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

bool program_own_dir(char *dir, size_t room_bytes)
{
    char path[PATH_MAX];
    const ssize_t bytes = readlink("/proc/self/exe", path, sizeof path - 1);
    if (bytes <= 0)
        return false;
    path[bytes] = 0;
    const char *slash = strrchr(path, '/');
    return slash && snprintf(dir, room_bytes, "%.*s", (int)(slash - path), path) < (int)room_bytes;
}

bool program_find(const char *name, char path[PATH_MAX])
{
    char candidate[2 * PATH_MAX];
    char own_dir[PATH_MAX];
    if (program_own_dir(own_dir, sizeof own_dir)) {
        snprintf(candidate, sizeof candidate, "%s/%s", own_dir, name);
        if (access(candidate, X_OK) == 0)
            return realpath(candidate, path) != NULL;
    }
    const char *list = getenv("PATH"); /* NOLINT(concurrency-mt-unsafe): no thread changes it */
    while (list && *list) {
        const size_t bytes = strcspn(list, ":");
        snprintf(candidate, sizeof candidate, "%.*s/%s", (int)(bytes < PATH_MAX ? bytes : 0), list, name);
        if (bytes && access(candidate, X_OK) == 0)
            return realpath(candidate, path) != NULL;
        list += bytes + (list[bytes] == ':');
    }
    return false;
}
