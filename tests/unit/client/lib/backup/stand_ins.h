/*
 * What the linker gives test_files.c in place of system calls, and of the procedures. The calls fail on demand.
 */
#ifndef TESTS_UNIT_CLIENT_LIB_BACKUP_STAND_INS_H
#define TESTS_UNIT_CLIENT_LIB_BACKUP_STAND_INS_H

#include "client/backup/procedures.h"
#include "core/base/minmax.h"
#include "core/os/replacement.h"
#include "core/text/append.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { TEXT_BYTES = 1024 };

static struct {
    bool is_watched;
    const char *failing; /* the names of system calls, or NULL: any */
    unsigned passed_count;
    unsigned failure_count;
    int error;               /* 0: none fails */
    void (*meanwhile)(void); /* runs instead of the failure; or NULL */
    char calls[TEXT_BYTES];
    size_t step_bytes; /* of each read and write, at most; 0: any */
    bool moves_no_data;
    uint64_t last_offset; /* of a pwrite(), or of a hint */
    unsigned hint_count;
    bool has_disk;
    struct statvfs disk;
    uid_t user;
    bool has_other_owner; /* fstat() shows another one than lstat() */

    void (*procedure)(struct backup *backup);
    unsigned run_count;
    struct export_request export;
    struct import_request import;
    char problem[TEXT_BYTES];
} world;

static bool fails(const char *name)
{
    if (!world.is_watched)
        return false;
    text_append(world.calls, sizeof world.calls, "%s ", name);
    if (world.failure_count == 0 || (world.failing && !strstr(world.failing, name)))
        return false;
    if (world.passed_count > 0) {
        world.passed_count--;
        return false;
    }
    world.failure_count--;
    if (world.meanwhile)
        world.meanwhile();
    errno = world.error;
    return !world.meanwhile;
}

static void fail_once(const char *names, int error)
{
    world.failing = names;
    world.error = error;
    world.failure_count = 1;
}

static size_t step_of(size_t bytes)
{
    return world.step_bytes ? u64_min(bytes, world.step_bytes) : bytes;
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp,bugprone-macro-parentheses): the linker's names
 */
#define WRAP(type, name, parameters, failure, ...)                                                                     \
    type __real_##name parameters;                                                                                     \
    type __wrap_##name parameters;                                                                                     \
    type __wrap_##name parameters                                                                                      \
    {                                                                                                                  \
        return fails(#name) ? (failure) : __real_##name(__VA_ARGS__);                                                  \
    }

WRAP(int, rename, (const char *from, const char *to), -1, from, to)
WRAP(int, link, (const char *from, const char *to), -1, from, to)
WRAP(int, flock, (int fd, int operation), -1, fd, operation)
WRAP(int, ftruncate, (int fd, off_t bytes), -1, fd, world.moves_no_data ? 0 : bytes)
WRAP(int, fsync, (int fd), -1, fd)
WRAP(bool, replacement_inherit, (const struct file_target *target, int fd, enum owner_rule rule), false, target, fd,
     rule)

typeof(read) __real_read, __wrap_read;
typeof(write) __real_write, __wrap_write;
typeof(pread) __real_pread, __wrap_pread;
typeof(pwrite) __real_pwrite, __wrap_pwrite;
typeof(fstat) __real_fstat, __wrap_fstat;
typeof(fstatvfs) __wrap_fstatvfs;
typeof(geteuid) __wrap_geteuid;
typeof(sync_file_range) __wrap_sync_file_range;
typeof(backup_export) __wrap_backup_export;
typeof(backup_import) __wrap_backup_import;

/* Other threads use these two for their own purposes. */
static thread_local bool is_test_thread;

ssize_t __wrap_read(int fd, void *to, size_t bytes)
{
    return is_test_thread && fails("read") ? -1 : __real_read(fd, to, bytes);
}

ssize_t __wrap_write(int fd, const void *from, size_t bytes)
{
    if (!is_test_thread || !world.is_watched)
        return __real_write(fd, from, bytes);
    return fails("write") ? -1 : world.moves_no_data ? (ssize_t)bytes : __real_write(fd, from, step_of(bytes));
}

ssize_t __wrap_pread(int fd, void *to, size_t bytes, off_t offset)
{
    return fails("pread") ? -1 : world.moves_no_data ? (ssize_t)bytes : __real_pread(fd, to, step_of(bytes), offset);
}

ssize_t __wrap_pwrite(int fd, const void *from, size_t bytes, off_t offset)
{
    world.last_offset = (uint64_t)offset;
    return fails("pwrite")       ? -1
           : world.moves_no_data ? (ssize_t)bytes
                                 : __real_pwrite(fd, from, step_of(bytes), offset);
}

int __wrap_fstat(int fd, struct stat *status)
{
    if (fails("fstat") || __real_fstat(fd, status) != 0)
        return -1;
    status->st_uid += world.has_other_owner;
    return 0;
}

int __wrap_fstatvfs(int fd, struct statvfs *disk)
{
    (void)fd;
    *disk = world.disk;
    return world.has_disk ? 0 : -1;
}

uid_t __wrap_geteuid(void)
{
    return world.user;
}

int __wrap_sync_file_range(int fd, off64_t offset, off64_t bytes, unsigned flags)
{
    (void)fd, (void)bytes, (void)flags;
    world.last_offset = (uint64_t)offset;
    world.hint_count++;
    return 0;
}

void __wrap_backup_export(struct backup *backup, const struct export_request *request)
{
    world.export = *request;
    world.run_count++;
    if (world.procedure)
        world.procedure(backup);
}

void __wrap_backup_import(struct backup *backup, const struct import_request *request)
{
    world.import = *request;
    world.run_count++;
    if (world.procedure)
        world.procedure(backup);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp,bugprone-macro-parentheses) */

#endif
