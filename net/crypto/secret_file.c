#include "net/crypto/secret_file.h"

#include "core/os/replacement.h"
#include "core/os/shown_path.h"
#include "core/text/saved.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <sodium/utils.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>
#include <unistd.h>

enum areg_error secret_file_fail(enum areg_error error, char why[SECRET_FILE_WHY_BYTES], const char *path,
                                 const char *format, ...)
{
    const int path_bytes = snprintf(why, SECRET_FILE_WHY_BYTES, "%.200s: ", shown_path(path));
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(why + path_bytes, SECRET_FILE_WHY_BYTES - (size_t)path_bytes, format, arguments);
    va_end(arguments);
    for (char *at = why; *at; at++)
        if ((unsigned char)*at < ' ' || *at == 0x7f)
            *at = '?';
    return error;
}

/* ---------------------------------------------------------------- access */

#define ACL_NAME "system.posix_acl_access"

struct acl {
    struct posix_acl_xattr_header header;
    struct posix_acl_xattr_entry entries[16];
};

/*
 * A group may read a file that was handed out on purpose: root's, or a read-only one. On a user's ordinary file, the
 * group's access is more likely an accident of the umask.
 */
static unsigned group_access_max(const struct stat *status)
{
    return status->st_uid == 0 || !(status->st_mode & S_IWUSR) ? ACL_READ | ACL_EXECUTE : 0;
}

static bool is_private(int fd, const struct stat *status)
{
    const unsigned group_access = (status->st_mode & S_IRWXG) >> 3;
    if (status->st_mode & S_IRWXO)
        return false;
    if (group_access == 0)
        return true;
    /* systemd hands a credential to a service through an access control list, whose mask shows as the group's mode. */
    struct acl acl;
    const ssize_t bytes = fgetxattr(fd, ACL_NAME, &acl, sizeof acl);
    if (bytes <= (ssize_t)sizeof acl.header)
        return (bytes >= 0 || errno != ERANGE) && !(group_access & ~group_access_max(status));
    for (size_t i = 0; i < ((size_t)bytes - sizeof acl.header) / sizeof acl.entries[0]; i++) {
        const unsigned tag = le16toh(acl.entries[i].e_tag);
        const bool is_us = tag == ACL_USER && le32toh(acl.entries[i].e_id) == geteuid();
        const unsigned access_max = tag == ACL_GROUP_OBJ || tag == ACL_GROUP ? group_access_max(status) : 0;
        if (tag != ACL_USER_OBJ && tag != ACL_MASK && !is_us &&
            (le16toh(acl.entries[i].e_perm) & group_access & ~access_max))
            return false;
    }
    return true;
}

/* chmod alone fails on a read-only mount, and locks us out of another user's file. */
static enum areg_error refuse_shared(int fd, const struct stat *status, const char *path, const char *kind,
                                     char why[SECRET_FILE_WHY_BYTES])
{
    struct statvfs volume;
    char remedy[128] = "run chmod 600 on it";
    if (fstatvfs(fd, &volume) == 0 && (volume.f_flag & ST_RDONLY))
        snprintf(remedy, sizeof remedy,
                 "mount it with mode 440 and a group of this user (Kubernetes: defaultMode: 0440, and fsGroup)");
    else if (status->st_uid != geteuid() && geteuid() != 0)
        snprintf(remedy, sizeof remedy, "as root, run chown %u and chmod 600 on it", (unsigned)geteuid());
    return secret_file_fail(AREG_EACCES, why, path,
                            "other users have access to this %s (mode %03o), so it is not used; %s", kind,
                            (unsigned)status->st_mode & ACCESSPERMS, remedy);
}

/* ---------------------------------------------------------------- reading */

static enum areg_error cannot_read(const char *path, const char *kind, char why[SECRET_FILE_WHY_BYTES])
{
    const int cause = errno;
    const bool is_local = cause == EMFILE || cause == ENFILE || cause == EIO;
    const enum areg_error error = cause == ENOMEM ? AREG_ENOMEM : is_local ? AREG_EIO : AREG_EACCES;
    const char *remedy = cause == ENOENT   ? "; check the path, or create the file with areg-reconfig keygen"
                         : cause == EACCES ? "; it must belong to the user who runs this program, or have mode 440 and "
                                             "one of that user's groups (Kubernetes: fsGroup)"
                                           : "";
    return secret_file_fail(error, why, path, "cannot read the %s: %s%s", kind, strerror(cause), remedy);
}

/* `text` has room for SECRET_FILE_BYTES_MAX + 1. `*bytes` counts what was written to it, also after an error. */
static enum areg_error read_text(int fd, const char *path, const char *kind, char *text, size_t *bytes,
                                 char why[SECRET_FILE_WHY_BYTES])
{
    struct stat status;
    if (fstat(fd, &status) != 0)
        return cannot_read(path, kind, why);
    if (!S_ISREG(status.st_mode))
        return secret_file_fail(AREG_EINVAL, why, path, "the %s must be a regular file", kind);
    if (!is_private(fd, &status))
        return refuse_shared(fd, &status, path, kind, why);
    for (ssize_t count = 1; count != 0 && *bytes <= SECRET_FILE_BYTES_MAX;) {
        count = read(fd, text + *bytes, SECRET_FILE_BYTES_MAX + 1 - *bytes);
        if (count < 0 && errno != EINTR)
            return cannot_read(path, kind, why);
        *bytes += count > 0 ? (size_t)count : 0;
    }
    if (saved_has_utf16_mark(text, *bytes))
        return secret_file_fail(AREG_EINVAL, why, path, "the %s is in UTF-16: save it as UTF-8", kind);
    if (*bytes > SECRET_FILE_BYTES_MAX || memchr(text, 0, *bytes))
        return secret_file_fail(AREG_EINVAL, why, path, "this is not a %s", kind);
    text[*bytes] = 0;
    return AREG_OK;
}

struct cursor {
    char *at;
    unsigned line;
    const char *setting_end; /* of the last one */
};

/* Skip white space, byte-order marks and comments. Returns the next character. */
static char skip_blanks(struct cursor *cursor)
{
    for (;; cursor->at++) {
        if (*cursor->at == '#' || strncmp(cursor->at, "//", 2) == 0)
            cursor->at += strcspn(cursor->at, "\n");
        if (strncmp(cursor->at, "\xc2\xa0", 2) == 0)
            cursor->at++;
        else if (strncmp(cursor->at, "\xef\xbb\xbf", 3) == 0)
            cursor->at += 2;
        else if (!*cursor->at || !strchr(" \t\n", *cursor->at))
            return *cursor->at;
        cursor->line += *cursor->at == '\n';
    }
}

/* Cut the setting at the cursor out of the text, and pass it on. */
static const char *parse_setting(struct cursor *cursor, secret_place_fn *take, void *arg)
{
    static const char expected[] = "expected a setting of the form name = \"value\";";
    struct secret_setting setting = {.name = cursor->at,
                                     .line = cursor->line,
                                     .before = cursor->setting_end,
                                     .before_bytes = (size_t)(cursor->at - cursor->setting_end)};
    char *name_end = cursor->at += strspn(setting.name, "abcdefghijklmnopqrstuvwxyz_");
    if (name_end == setting.name || skip_blanks(cursor) != '=')
        return expected;
    cursor->at++;
    if (skip_blanks(cursor) != '"')
        return expected;
    setting.value = ++cursor->at;
    cursor->at += strcspn(setting.value, "\"\n");
    if (*cursor->at != '"')
        return expected;
    *name_end = *cursor->at++ = 0;
    cursor->setting_end = cursor->at;
    const char *problem = take(&setting, arg);
    if (!problem && skip_blanks(cursor) == ';')
        cursor->at++;
    return problem;
}

static enum areg_error parse_text(char *text, size_t bytes, const char *path, const char *kind, secret_place_fn *take,
                                  void *arg, char why[SECRET_FILE_WHY_BYTES])
{
    saved_normalize(text, &bytes);
    struct cursor cursor = {text, 1, text};
    while (skip_blanks(&cursor)) {
        const char *problem = parse_setting(&cursor, take, arg);
        if (problem)
            return secret_file_fail(AREG_EINVAL, why, path, "not a valid %s: line %u: %s", kind, cursor.line, problem);
    }
    return AREG_OK;
}

enum areg_error secret_file_read_places(const char *path, const char *kind, secret_place_fn *take, void *arg,
                                        char why[SECRET_FILE_WHY_BYTES])
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK); /* opening a FIFO would block */
    if (fd < 0)
        return cannot_read(path, kind, why);
    char *text = malloc(SECRET_FILE_BYTES_MAX + 1);
    size_t bytes = 0;
    enum areg_error error =
        text ? read_text(fd, path, kind, text, &bytes, why) : secret_file_fail(AREG_ENOMEM, why, path, "out of memory");
    close(fd);
    if (!error)
        error = parse_text(text, bytes, path, kind, take, arg, why);
    if (text)
        sodium_memzero(text, bytes);
    free(text);
    return error;
}

struct taker {
    secret_setting_fn *take;
    void *arg;
};

static const char *take_without_place(const struct secret_setting *setting, void *arg)
{
    const struct taker *taker = arg;
    return taker->take(setting->name, setting->value, taker->arg);
}

enum areg_error secret_file_read(const char *path, const char *kind, secret_setting_fn *take, void *arg,
                                 char why[SECRET_FILE_WHY_BYTES])
{
    return secret_file_read_places(path, kind, take_without_place, &(struct taker){take, arg}, why);
}

/* ---------------------------------------------------------------- writing */

int secret_file_open_directory(const char *path)
{
    struct file_target target;
    if (!replacement_find(path, &target))
        return -1;
    return open(target.folder[0] ? target.folder : ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

void secret_file_flush_name(const char *path)
{
    struct file_target target;
    if (replacement_find(path, &target))
        replacement_flush_name(&target);
}

static bool write_text(int fd, const char *text)
{
    while (*text) {
        const ssize_t count = write(fd, text, strlen(text));
        if (count < 0 && errno != EINTR)
            return false;
        text += count > 0 ? count : 0;
    }
    return true;
}

static enum areg_error cannot_write(const char *path, char why[SECRET_FILE_WHY_BYTES])
{
    return secret_file_fail(AREG_EIO, why, path, "cannot write the file: %s", strerror(errno));
}

enum areg_error secret_file_create(const char *path, const char *text, char why[SECRET_FILE_WHY_BYTES])
{
    struct file_target target;
    if (!replacement_find(path, &target))
        return cannot_write(path, why);
    const int fd = open(target.path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR);
    if (fd < 0 && errno == EEXIST)
        return secret_file_fail(AREG_EBUSY, why, path, "the file exists, and was not changed; choose another name");
    if (fd < 0)
        return cannot_write(path, why);
    const enum areg_error error = write_text(fd, text) && replacement_flush(fd) ? AREG_OK : cannot_write(path, why);
    close(fd);
    if (error)
        unlink(target.path);
    else
        replacement_flush_name(&target);
    return error;
}

enum areg_error secret_file_replace(const char *path, const char *text, char why[SECRET_FILE_WHY_BYTES])
{
    struct file_target target;
    if (!replacement_find(path, &target))
        return cannot_write(path, why);
    if (target.kind == FILE_SPECIAL || target.kind == FILE_DESCRIPTOR)
        return secret_file_fail(AREG_EIO, why, path, "only a regular file can be changed; give the file's own name");
    char draft[PATH_MAX + 8];
    snprintf(draft, sizeof draft, "%s.%s", target.path, "XXXXXX");
    const int fd = mkostemp(draft, O_CLOEXEC);
    if (fd < 0)
        return cannot_write(path, why);
    const bool is_done = write_text(fd, text) && replacement_commit(&target, fd, draft, OWNER_OR_FAIL);
    const enum areg_error error = is_done ? AREG_OK : cannot_write(path, why);
    close(fd);
    if (error)
        unlink(draft);
    return error;
}

/* ---------------------------------------------------------------- secrets */

bool secret_generate(void *to, size_t bytes)
{
    ssize_t count;
    do
        count = getrandom(to, bytes, 0);
    while (count < 0 && errno == EINTR);
    return count == (ssize_t)bytes;
}

bool secret_parse(const char *text, uint8_t secret[SECRET_BYTES])
{
    return strlen(text) == SECRET_TEXT_BYTES - 1 &&
           sodium_hex2bin(secret, SECRET_BYTES, text, SECRET_TEXT_BYTES - 1, NULL, NULL, NULL) == 0;
}

const char *secret_print(const uint8_t secret[SECRET_BYTES], char text[SECRET_TEXT_BYTES])
{
    return sodium_bin2hex(text, SECRET_TEXT_BYTES, secret, SECRET_BYTES);
}
