#include "server/store/store_lmdb_directory.h"

#include "core/base/minmax.h"
#include "server/store/store_lmdb_ballast.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <unistd.h>

enum { LOCK_TEXT_BYTES = 32 };

/* Not in the kernel's headers, or only in recent ones. */
#define MAGIC_OF_ZFS UINT32_C(0x2fc12fc1)
#define MAGIC_OF_BCACHEFS UINT32_C(0xca451a4e)

/* ---------------------------------------------------------------- the file system */

static uint32_t magic_of(int directory)
{
    struct statfs file_system;
    return fstatfs(directory, &file_system) == 0 ? (uint32_t)file_system.f_type : 0;
}

static bool always_copies_on_write(uint32_t magic)
{
    return magic == MAGIC_OF_ZFS || magic == MAGIC_OF_BCACHEFS || magic == NILFS_SUPER_MAGIC;
}

bool directory_copies_on_write(int directory)
{
    const uint32_t magic = magic_of(directory);
    return magic == BTRFS_SUPER_MAGIC || always_copies_on_write(magic);
}

static uint64_t space_bytes_of(int file)
{
    struct stat status;
    return fstat(file, &status) == 0 ? (uint64_t)status.st_blocks * S_BLKSIZE : 0;
}

/*
 * The lock file has a few bytes, so its space is one unit. Only that shows the clusters of ext4's `bigalloc`. A request
 * for one byte more shows whether fallocate() has an effect. On a full disk it fails, and the last start's result
 * holds.
 */
struct disk_traits directory_probe(const struct directory *directory)
{
    const int file = directory->lock_file;
    struct disk_traits traits = {.unit_count = 1};
    struct statvfs file_system;
    const off_t file_bytes = lseek(file, 0, SEEK_END);
    (void)!ftruncate(file, file_bytes); /* An earlier probe may have been interrupted. */
    if (file_bytes == 0)
        (void)!fallocate(file, FALLOC_FL_KEEP_SIZE, 0, 1);
    uint64_t unit_bytes = space_bytes_of(file);
    const int code = fallocate(file, FALLOC_FL_KEEP_SIZE, 0, (off_t)unit_bytes + 1) == 0 ? 0 : errno;
    const uint64_t more_bytes = space_bytes_of(file);
    (void)!ftruncate(file, file_bytes);
    if (always_copies_on_write(magic_of(directory->descriptor)))
        traits.cannot_reserve = true;
    else if (code == 0)
        traits.cannot_reserve = more_bytes <= unit_bytes;
    else if (disk_error(code) == AREG_EFULL)
        traits.cannot_reserve = faccessat(directory->descriptor, BALLAST_NAME, F_OK, 0) == 0;
    if (fstatvfs(directory->descriptor, &file_system) == 0)
        unit_bytes = u64_max(unit_bytes, file_system.f_frsize);
    while (traits.unit_count < IDLE_RUN_BLOCKS_MAX && (uint64_t)traits.unit_count * 2 * BLOCK_BYTES <= unit_bytes)
        traits.unit_count *= 2;
    return traits;
}

/**
 * On btrfs, an overwrite needs new space, so a full disk would refuse deletes. Files that are made in a directory with
 * FS_NOCOW_FL are overwritten in place; existing files cannot be changed. A failure is ignored.
 */
static void overwrite_in_place(int directory)
{
    int flags = 0;
    if (magic_of(directory) != BTRFS_SUPER_MAGIC || ioctl(directory, FS_IOC_GETFLAGS, &flags) != 0 ||
        (flags & FS_NOCOW_FL))
        return;
    flags = (flags | FS_NOCOW_FL) & ~(FS_COMPR_FL | FS_NOCOMP_FL); /* btrfs refuses these together */
    ioctl(directory, FS_IOC_SETFLAGS, &flags);
}

/* ---------------------------------------------------------------- the lock */

enum areg_error directory_open(struct directory *directory, const char *path, char why[STORE_WHY_BYTES])
{
    *directory = (struct directory){.descriptor = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC), .lock_file = -1};
    if (directory->descriptor >= 0)
        directory->lock_file = openat(directory->descriptor, "lock", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (directory->lock_file < 0) {
        snprintf(why, STORE_WHY_BYTES, "%s: cannot open the data directory: %s", path, strerror(errno));
        return AREG_EIO;
    }
    if (flock(directory->lock_file, LOCK_EX | LOCK_NB) == 0) {
        overwrite_in_place(directory->descriptor);
        return AREG_OK;
    }
    if (errno != EWOULDBLOCK) {
        snprintf(why, STORE_WHY_BYTES, "%s: cannot lock the data directory: %s", path, strerror(errno));
        return AREG_EIO;
    }
    char text[LOCK_TEXT_BYTES] = {0};
    const bool has_text = pread(directory->lock_file, text, sizeof text - 1, 0) > 0;
    snprintf(why, STORE_WHY_BYTES, "%s: in use by another process (pid %ld)", path,
             has_text ? strtol(text, NULL, 10) : 0L);
    return AREG_EBUSY;
}

void directory_close(struct directory *directory)
{
    if (directory->lock_file >= 0)
        close(directory->lock_file); /* releases the lock */
    if (directory->descriptor >= 0)
        close(directory->descriptor);
}

enum areg_error directory_sign(const struct directory *directory, const char *path, char why[STORE_WHY_BYTES])
{
    char text[LOCK_TEXT_BYTES];
    /* Overwrite, then truncate: on a full disk, a file that was emptied first would stay empty. */
    const int text_bytes = snprintf(text, sizeof text, "%ld\n", (long)getpid());
    if (pwrite(directory->lock_file, text, (size_t)text_bytes, 0) == text_bytes &&
        ftruncate(directory->lock_file, text_bytes) == 0)
        return AREG_OK;
    /* On a full btrfs even an overwrite fails. The host can serve without its pid, but an old one must go. */
    if (disk_error(errno) == AREG_EFULL && ftruncate(directory->lock_file, 0) == 0)
        return AREG_OK;
    snprintf(why, STORE_WHY_BYTES, "%s: cannot write the lock file: %s", path, strerror(errno));
    return disk_error(errno);
}

/* ---------------------------------------------------------------- the index */

/** The file `fragments` and the pid in the lock file are made only after the index is durable. */
static bool has_had_index(const struct directory *directory)
{
    struct stat status;
    return fstatat(directory->descriptor, "fragments", &status, AT_SYMLINK_NOFOLLOW) == 0 ||
           (fstat(directory->lock_file, &status) == 0 && status.st_size > 0);
}

static enum areg_error file_check(int file, bool is_expected, const struct guard *guard, struct index_summary *summary,
                                  char why[STORE_WHY_BYTES])
{
    struct pages pages;
    enum areg_error error = pages_init(&pages, file);
    if (error == AREG_OK)
        error = index_check(&pages, summary);
    if (error == AREG_OK && is_expected && summary->state_offset == 0)
        error = pages_refuse(&pages, "the state of the store is missing");
    pages_fini(&pages);
    if (error == AREG_ECORRUPT)
        guard_explain(guard, pages.problem, why);
    else if (error == AREG_EVERSION)
        snprintf(why, STORE_WHY_BYTES,
                 "%.150s: has a newer format than %d; start the release that wrote it (nothing was changed)",
                 guard->path, STORE_FORMAT_MAX);
    else if (error)
        snprintf(why, STORE_WHY_BYTES, "%.200s: cannot check the database: out of memory", guard->path);
    return error;
}

enum areg_error directory_check(const struct directory *directory, const struct guard *guard,
                                struct index_summary *summary, char why[STORE_WHY_BYTES])
{
    *summary = (struct index_summary){0};
    enum areg_error error = guard_check_marker(guard, why);
    if (error)
        return error;
    const bool is_expected = has_had_index(directory);
    const int file = openat(directory->descriptor, "data.mdb", O_RDWR | O_CLOEXEC);
    int code = file < 0 ? errno : 0;
    if (code == ENOENT && !is_expected)
        return AREG_OK;
    if (code == ENOENT || code == EIO) {
        guard_explain(guard, code == ENOENT ? "the file is missing" : "the file cannot be read", why);
        return AREG_ECORRUPT;
    }
    if (code == 0) {
        /* LMDB makes a new database only in an empty file. */
        if (is_expected || !pages_are_blank(file))
            error = file_check(file, is_expected, guard, summary, why);
        else if (ftruncate(file, 0) != 0)
            code = errno;
        close(file);
    }
    if (code)
        snprintf(why, STORE_WHY_BYTES, "%.150s: cannot open the database: %.60s", guard->path, strerror(code));
    return code ? disk_error(code) : error;
}

/* ---------------------------------------------------------------- the files of a running store */

static const char *const DATA_FILE_NAMES[DATA_FILE_COUNT] = {"data.mdb", "wal.0", "wal.1", "fragments"};

enum areg_error data_files_note(struct data_files *files, const struct directory *directory, const char *path,
                                char why[STORE_WHY_BYTES])
{
    snprintf(files->path, sizeof files->path, "%s", path);
    for (unsigned i = 0; i < DATA_FILE_COUNT; i++) {
        struct stat status;
        if (fstatat(directory->descriptor, DATA_FILE_NAMES[i], &status, 0) != 0) {
            snprintf(why, STORE_WHY_BYTES, "%.150s/%.16s: %.60s", path, DATA_FILE_NAMES[i], strerror(errno));
            return AREG_EIO;
        }
        files->at[i] = (struct file_identity){status.st_dev, status.st_ino};
    }
    return AREG_OK;
}

/* It goes by the path, because the descriptor follows a directory that was moved, or hidden by a mount. */
enum areg_error data_files_check(const struct data_files *files)
{
    enum areg_error error = AREG_OK;
    for (unsigned i = 0; i < DATA_FILE_COUNT; i++) {
        char path[PATH_MAX + sizeof "/fragments"];
        struct stat status;
        snprintf(path, sizeof path, "%s/%s", files->path, DATA_FILE_NAMES[i]);
        const bool is_found = stat(path, &status) == 0;
        if (!is_found && errno != ENOENT && errno != ENOTDIR)
            error = AREG_EIO;
        else if (!is_found || status.st_dev != files->at[i].device || status.st_ino != files->at[i].number)
            return AREG_ENOTFOUND;
    }
    return error;
}
