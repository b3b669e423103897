#include "core/os/replacement.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#define ACL_NAME "system.posix_acl_access"

enum {
    LINK_COUNT_MAX = 40, /* as in the kernel */
    ACL_BYTES_MAX = 4096,
};

static const char *folder_of(const struct file_target *target)
{
    return target->folder[0] ? target->folder : ".";
}

/* A relative `path` begins in the folder of the link that was followed last. */
static bool go_to(struct file_target *target, const char *path)
{
    if (snprintf(target->path, PATH_MAX, "%s%s", path[0] == '/' ? "" : target->folder, path) >= PATH_MAX) {
        errno = ENAMETOOLONG;
        return false;
    }
    const char *slash = strrchr(target->path, '/');
    snprintf(target->folder, PATH_MAX, "%.*s", slash ? (int)(slash - target->path + 1) : 0, target->path);
    return true;
}

bool replacement_find(const char *path, struct file_target *target)
{
    struct stat status;
    /* This also fails for a link that the kernel forbids us to follow. */
    const bool is_there = stat(path, &status) == 0;
    if (!is_there && (errno != ENOENT || !path[0]))
        return false;
    *target = (struct file_target){.kind = FILE_ABSENT};
    if (is_there)
        target->kind = S_ISREG(status.st_mode) ? FILE_REGULAR : FILE_SPECIAL;
    char link[PATH_MAX];
    for (unsigned i = 0; i <= LINK_COUNT_MAX; i++) {
        if (!go_to(target, i == 0 ? path : link))
            return false;
        const ssize_t link_bytes = readlink(target->path, link, sizeof link - 1);
        if (link_bytes < 0)
            return true;
        link[link_bytes] = 0;
        struct statfs file_system;
        if (statfs(folder_of(target), &file_system) == 0 && file_system.f_type == PROC_SUPER_MAGIC) {
            target->kind = FILE_DESCRIPTOR;
            return true;
        }
    }
    errno = ELOOP;
    return false;
}

/* Some file systems have no owners and no modes. */
static bool is_unsupported(int cause)
{
    return cause == EPERM || cause == EINVAL || cause == ENOSYS || cause == EOPNOTSUPP;
}

bool replacement_inherit(const struct file_target *target, int draft_fd, enum owner_rule rule)
{
    struct stat old;
    if (stat(target->path, &old) != 0)
        return errno == ENOENT;
    const bool is_ours_alone = old.st_uid == geteuid() && !(old.st_mode & S_IRWXG);
    bool has_group = fchown(draft_fd, old.st_uid, old.st_gid) == 0;
    if (!has_group && !is_ours_alone && (rule == OWNER_OR_FAIL || !is_unsupported(errno)))
        return false;
    has_group = has_group || fchown(draft_fd, (uid_t)-1, old.st_gid) == 0;
    char acl[ACL_BYTES_MAX];
    const ssize_t acl_bytes = has_group ? getxattr(target->path, ACL_NAME, acl, sizeof acl) : -1;
    if (acl_bytes > 0)
        return fsetxattr(draft_fd, ACL_NAME, acl, (size_t)acl_bytes, 0) == 0;
    fremovexattr(draft_fd, ACL_NAME); /* The directory may have passed one on, which the group's mode would turn on. */
    mode_t mode = old.st_mode & ACCESSPERMS;
    if (!has_group) /* Our own group gets no more than all others. */
        mode &= ~(mode_t)S_IRWXG | (mode & S_IRWXO) << 3;
    return fchmod(draft_fd, mode) == 0 || (rule == OWNER_IF_PERMITTED && is_unsupported(errno));
}

bool replacement_flush(int fd)
{
    return fsync(fd) == 0 || errno == EINVAL;
}

bool replacement_flush_name(const struct file_target *target)
{
    const int fd = open(folder_of(target), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return true; /* A directory may be writable without being readable. */
    const bool is_flushed = replacement_flush(fd);
    const int cause = errno;
    close(fd);
    errno = cause;
    return is_flushed;
}

bool replacement_commit(const struct file_target *target, int draft_fd, const char *draft_path, enum owner_rule rule)
{
    return replacement_inherit(target, draft_fd, rule) && replacement_flush(draft_fd) &&
           rename(draft_path, target->path) == 0 && replacement_flush_name(target);
}
