#include "server/store/store_lmdb_env.h"

#include "server/store/backend.h"
#include "server/store/fragment_file.h"
#include "server/store/store_lmdb_directory.h"
#include "server/store/store_lmdb_pages.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <lmdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* The map size to try first. It is halved until the system accepts it (valgrind, address-space limits). */
static const size_t MAP_BYTES_MAX = (size_t)8 << 40;
static const size_t MAP_BYTES_MIN = (size_t)1 << 30;

enum {
    READER_COUNT_MAX = 126,
    LOCK_FILE_BYTES = 8192, /* what LMDB needs for so many readers */
};

enum areg_error env_error_of(int code)
{
    switch (code) {
    case MDB_SUCCESS:
        return AREG_OK;
    case MDB_NOTFOUND:
        return AREG_ENOTFOUND;
    case MDB_MAP_FULL:
    case MDB_TXN_FULL:
        return AREG_EFULL;
    case MDB_CORRUPTED:
    case MDB_PAGE_NOTFOUND:
    case MDB_INVALID:
    case MDB_CURSOR_FULL: /* pages that form a loop */
    case MDB_PAGE_FULL:
    case MDB_INCOMPATIBLE:
        return AREG_ECORRUPT;
    case MDB_VERSION_MISMATCH:
        return AREG_EVERSION;
    case MDB_READERS_FULL:
        return AREG_EBUSY;
    default:
        return disk_error(code);
    }
}

/** When this returns, LMDB prints the claim and aborts. */
static void on_assertion(MDB_env *env, const char *claim)
{
    guard_report(mdb_env_get_userctx(env), claim);
}

static int env_open_with_map(MDB_env **env, const struct store_options *options, struct guard *guard, size_t map_bytes)
{
    int code = mdb_env_create(env);
    if (code) {
        *env = NULL;
        return code;
    }
    const unsigned flags = MDB_NOTLS | (options->sync ? 0 : MDB_NOSYNC);
    code = mdb_env_set_mapsize(*env, map_bytes);
    if (code == MDB_SUCCESS)
        code = mdb_env_set_maxdbs(*env, TABLE_COUNT);
    if (code == MDB_SUCCESS)
        code = mdb_env_set_maxreaders(*env, READER_COUNT_MAX);
    if (code == MDB_SUCCESS)
        code = mdb_env_set_userctx(*env, guard);
    if (code == MDB_SUCCESS)
        code = mdb_env_set_assert(*env, on_assertion);
    if (code == MDB_SUCCESS)
        code = mdb_env_open(*env, options->path, flags, 0600);
    if (code) {
        mdb_env_close(*env);
        *env = NULL;
    }
    return code;
}

static int env_open_path(MDB_env **env, const struct store_options *options, struct guard *guard)
{
    size_t map_bytes = MAP_BYTES_MAX;
    int code;
    do {
        code = env_open_with_map(env, options, guard, map_bytes);
        map_bytes /= 2;
    } while ((code == ENOMEM || code == EINVAL || code == EOVERFLOW) && map_bytes >= MAP_BYTES_MIN);
    return code;
}

/** Put LMDB's lock file, and a link to the index in `path`, into an empty directory. */
static bool stand_in_fill(int stand_in, const char *path)
{
    char directory[PATH_MAX];
    char index[PATH_MAX + sizeof "/data.mdb"];
    if (!realpath(path, directory))
        return false;
    snprintf(index, sizeof index, "%s/data.mdb", directory);
    const int lock_file = openat(stand_in, "lock.mdb", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (lock_file < 0)
        return false;
    const bool has_space = fallocate(lock_file, 0, 0, LOCK_FILE_BYTES) == 0;
    close(lock_file);
    return has_space && symlinkat(index, stand_in, "data.mdb") == 0;
}

/*
 * Each transaction stores into the map of LMDB's lock file. On ZFS that needs new space, and on btrfs it may, even with
 * FS_NOCOW_FL after a snapshot. Then a full disk would end the host by SIGBUS. So LMDB opens a stand-in for the
 * directory, in memory, which is removed at once. The file `lock` keeps other hosts out.
 */
int env_open(MDB_env **env, const struct store_options *options, struct guard *guard)
{
    char path[] = "/dev/shm/aregd-XXXXXX";
    if (!directory_copies_on_write(guard->directory) || !mkdtemp(path))
        return env_open_path(env, options, guard);
    struct store_options chosen = *options;
    const int stand_in = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (stand_in >= 0 && stand_in_fill(stand_in, options->path))
        chosen.path = path;
    const int code = env_open_path(env, &chosen, guard);
    if (stand_in >= 0) {
        unlinkat(stand_in, "lock.mdb", 0);
        unlinkat(stand_in, "data.mdb", 0);
        close(stand_in);
    }
    rmdir(path);
    return code;
}

/**
 * Preallocate an unused range of a file. Returns 0 or an errno. Without fallocate() (NFS before 4.2, many FUSE file
 * systems), write zeroes and flush them, since some report a full disk only then.
 */
static int space_take(int file, uint64_t from, uint64_t bytes)
{
    static const uint8_t zeroes[64 << 10];
    if (fallocate(file, 0, (off_t)from, (off_t)bytes) == 0)
        return 0;
    if (errno != EOPNOTSUPP && errno != ENOSYS)
        return errno;
    for (uint64_t offset = 0; offset < bytes;) {
        const uint64_t left_bytes = bytes - offset;
        const size_t part_bytes = left_bytes < sizeof zeroes ? left_bytes : sizeof zeroes;
        const ssize_t written = pwrite(file, zeroes, part_bytes, (off_t)(from + offset));
        if (written < 0 && errno != EINTR)
            return errno;
        offset += written > 0 ? (uint64_t)written : 0;
    }
    return fdatasync(file) == 0 ? 0 : errno;
}

bool env_allocate(MDB_env *env, uint64_t from, uint64_t bytes)
{
    int data_file;
    return mdb_env_get_fd(env, &data_file) == MDB_SUCCESS && space_take(data_file, from, bytes) == 0;
}

bool env_truncate(MDB_env *env, uint64_t bytes)
{
    struct stat file;
    int data_file;
    return mdb_env_get_fd(env, &data_file) == MDB_SUCCESS && fstat(data_file, &file) == 0 &&
           ((uint64_t)file.st_size <= bytes || ftruncate(data_file, (off_t)bytes) == 0);
}

bool env_disk_is_full(MDB_env *env, uint64_t bytes)
{
    struct stat file;
    int data_file;
    if (mdb_env_get_fd(env, &data_file) || fstat(data_file, &file))
        return false;
    const int code = space_take(data_file, (uint64_t)file.st_size, bytes);
    return code && disk_error(code) == AREG_EFULL;
}

/* LMDB refuses all further transactions if it was the meta page that failed. */
bool env_withdraw_commit(MDB_env *env, size_t commit)
{
    MDB_txn *probe;
    MDB_stat stat;
    int data_file;
    const int code = mdb_txn_begin(env, NULL, 0, &probe);
    if (code == MDB_SUCCESS)
        mdb_txn_abort(probe);
    if (code == MDB_PANIC && !mdb_env_stat(env, &stat) && !mdb_env_get_fd(env, &data_file))
        pages_withdraw_commit(data_file, stat.ms_psize, commit);
    return code != MDB_PANIC;
}
