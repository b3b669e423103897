/*
 * Replaces a file by a draft that was written beside it, so that the file always has its old or its new content.
 * Symbolic links stay, and the new file has the owner and the permissions of the old one.
 *
 * The functions return false with errno.
 */
#ifndef CORE_OS_REPLACEMENT_H
#define CORE_OS_REPLACEMENT_H

#include "core/base/error.h"

#include <limits.h>

/** Only the first two kinds may be replaced; the others are written to. */
enum file_kind {
    FILE_ABSENT,
    FILE_REGULAR,
    FILE_SPECIAL,    /* a device, a pipe or a directory */
    FILE_DESCRIPTOR, /* a link like /proc/self/fd/1, which stands for an open file */
};

/** Where a path leads. */
struct file_target {
    enum file_kind kind;
    char path[PATH_MAX];   /* no symbolic link, except for a descriptor */
    char folder[PATH_MAX]; /* "", or the beginning of `path` up to its last slash */
};

/** Follow symbolic links, also to a file that does not exist yet. */
bool replacement_find(const char *path, struct file_target *target) MUST_USE;

enum owner_rule {
    OWNER_IF_PERMITTED, /* only root can give a file away; others keep at least the group, if they belong to it */
    OWNER_OR_FAIL,      /* for a file that only its owner and group can read */
};

/** Give the draft the target's owner, group, mode and access control list, if the target exists. */
bool replacement_inherit(const struct file_target *target, int draft_fd, enum owner_rule rule) MUST_USE;
/** Flush a file or a directory, if its file system has flushes. */
bool replacement_flush(int fd) MUST_USE;
/** Flush the target's directory, if it can be opened. */
bool replacement_flush_name(const struct file_target *target);
/**
 * Inherit, flush the draft, rename it, and flush the directory. After a failure the target is unchanged, unless the
 * last step has failed. The caller closes the draft, and removes it after a failure.
 */
bool replacement_commit(const struct file_target *target, int draft_fd, const char *draft_path,
                        enum owner_rule rule) MUST_USE;

#endif
