#include "core/os/shown_path.h"

#include <errno.h>
#include <stdbool.h>
#include <string.h>
#include <unistd.h>

/* The shortest secret that areg makes has 40 characters. Container engines give their folders names of 64 digits. */
enum { SECRET_BYTES_MIN = 32, FOLDER_BYTES_MAX = 64 };

static bool looks_secret(const char *text)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+=";
    if (strstr(text, "PRIVATE KEY") || (strchr(text, '=') && strpbrk(text, "\";\n")))
        return true;
    for (const char *at = text; *at; at++) {
        const size_t bytes = strspn(at, digits);
        if (bytes > FOLDER_BYTES_MAX || (bytes >= SECRET_BYTES_MIN && !strchr(at, '/')))
            return true;
    }
    return false;
}

const char *shown_path(const char *path)
{
    const int cause = errno;
    const bool is_hidden = looks_secret(path) && access(path, F_OK) != 0;
    errno = cause;
    return is_hidden ? "(hidden: this looks like a key or a file's content, not like a file's name)" : path;
}
