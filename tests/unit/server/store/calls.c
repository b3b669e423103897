#include "calls.h"

#include "core/base/check.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <linux/fs.h>
#include <lmdb.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>

enum { CALL_BYTES = 64, FAULT_COUNT_MAX = 4, DESCRIPTOR_COUNT_MAX = 1024, RUN_COUNT_MAX = 4, SHORT_BYTES = 10 };

struct fault {
    const char *pattern;
    unsigned skipped_count;
    int code;
    bool is_lasting;
};

/* Global, because the wrappers take no context. */
static struct {
    struct fault faults[FAULT_COUNT_MAX];
    unsigned fault_count;
    const char *interrupted_pattern;
    void (*event)(void);
    bool has_failed;
    char failed[CALL_BYTES];
    char last[CALL_BYTES];
    unsigned run_count;
    const char *recorded_pattern;
    char recorded[1024];
    char files[DESCRIPTOR_COUNT_MAX][CALL_BYTES / 2]; /* empty: LMDB has opened it */
    int open_count;
} calls;

struct calls_system calls_system;

void calls_reset(void)
{
    memset(&calls, 0, sizeof calls);
    calls_system = (struct calls_system){0};
}

static void fault_add(struct fault fault)
{
    CHECK(calls.fault_count < FAULT_COUNT_MAX);
    calls.faults[calls.fault_count++] = fault;
    calls.last[0] = 0;
}

void calls_fail(const char *pattern, unsigned skipped_count, int code)
{
    fault_add((struct fault){.pattern = pattern, .skipped_count = skipped_count, .code = code});
}

void calls_fail_all(const char *pattern, int code)
{
    fault_add((struct fault){.pattern = pattern, .code = code, .is_lasting = true});
}

void calls_interrupt(const char *pattern, void (*event)(void))
{
    calls.interrupted_pattern = pattern;
    calls.event = event;
}

const char *calls_calm(void)
{
    const bool has_failed = calls.has_failed;
    calls.fault_count = 0;
    calls.has_failed = false;
    return has_failed ? calls.failed : NULL;
}

bool call_matches(const char *call, const char *pattern)
{
    for (size_t bytes; *pattern; pattern += bytes + (pattern[bytes] == '|')) {
        char one[CALL_BYTES] = {0};
        bytes = strcspn(pattern, "|");
        CHECK(bytes < sizeof one);
        if (fnmatch(memcpy(one, pattern, bytes), call, 0) == 0)
            return true;
    }
    return false;
}

void calls_record(const char *pattern)
{
    calls.recorded_pattern = pattern;
    calls.recorded[0] = 0;
}

const char *calls_recorded(void)
{
    calls.recorded_pattern = NULL;
    return calls.recorded;
}

int calls_open_count(void)
{
    return calls.open_count;
}

static bool fault_strikes(struct fault *fault, const char *call)
{
    if (fault->code == 0 || (!fault->is_lasting && calls.run_count >= RUN_COUNT_MAX))
        return false;
    return call_matches(call, fault->pattern) && (fault->is_lasting || fault->skipped_count-- == 0);
}

static void interrupt(const char *call)
{
    if (calls.interrupted_pattern && call_matches(call, calls.interrupted_pattern)) {
        calls.interrupted_pattern = NULL;
        calls.event();
    }
}

/** What happens to this call; 0: nothing. */
static int fate(const char *name, const char *file)
{
    char call[CALL_BYTES];
    if (calls.fault_count == 0 && !calls.recorded_pattern && !calls.interrupted_pattern)
        return 0;
    snprintf(call, sizeof call, "%s%s%s", name, file ? " " : "", file ? file : "");
    interrupt(call);
    calls.run_count = strcmp(call, calls.last) == 0 ? calls.run_count + 1 : 0;
    memcpy(calls.last, call, sizeof call);
    const size_t used_bytes = strlen(calls.recorded);
    if (calls.recorded_pattern && call_matches(call, calls.recorded_pattern))
        CHECK(snprintf(calls.recorded + used_bytes, sizeof calls.recorded - used_bytes, "%s%s", used_bytes ? ", " : "",
                       call) > 0);
    for (struct fault *fault = calls.faults; fault < calls.faults + calls.fault_count; fault++) {
        const int code = fault->code;
        if (!fault_strikes(fault, call))
            continue;
        if (!calls.has_failed)
            memcpy(calls.failed, call, sizeof call);
        calls.has_failed = true;
        fault->code = fault->is_lasting ? code : 0;
        if (code == CALL_CRASHES)
            (void)*(const volatile char *)mmap(NULL, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
        return code;
    }
    return 0;
}

static const char *file_of(int descriptor)
{
    CHECK(descriptor >= 0 && descriptor < DESCRIPTOR_COUNT_MAX);
    return calls.files[descriptor][0] ? calls.files[descriptor] : "data.mdb";
}

static int failure(int code)
{
    if (code == CALL_DOES_NOTHING)
        return 0;
    errno = code;
    return -1;
}

/* NOLINTBEGIN(*-reserved-identifier,cert-dcl*,*-naming,bugprone-macro-parentheses) */
#define WRAPPER(type, name, parameters)                                                                                \
    type __real_##name parameters;                                                                                     \
    type __wrap_##name parameters;                                                                                     \
    type __wrap_##name parameters

/* ---------------------------------------------------------------- the system */

#define SYSTEM_CALL(type, name, file, parameters, arguments)                                                           \
    WRAPPER(type, name, parameters)                                                                                    \
    {                                                                                                                  \
        const int code = fate(#name, file);                                                                            \
        return code ? failure(code) : __real_##name arguments;                                                         \
    }

SYSTEM_CALL(int, faccessat, name, (int at, const char *name, int mode, int flags), (at, name, mode, flags))
SYSTEM_CALL(int, fallocate, file_of(file), (int file, int mode, off_t from, off_t bytes), (file, mode, from, bytes))
SYSTEM_CALL(int, flock, file_of(file), (int file, int operation), (file, operation))
SYSTEM_CALL(int, fstat, file_of(file), (int file, struct stat *status), (file, status))
SYSTEM_CALL(int, ftruncate, file_of(file), (int file, off_t bytes), (file, bytes))
SYSTEM_CALL(ssize_t, getrandom, NULL, (void *to, size_t bytes, unsigned flags), (to, bytes, flags))
SYSTEM_CALL(off_t, lseek, file_of(file), (int file, off_t offset, int whence), (file, offset, whence))
SYSTEM_CALL(ssize_t, pwritev, file_of(file), (int file, const struct iovec *parts, int count, off_t offset),
            (file, parts, count, offset))
SYSTEM_CALL(ssize_t, read, file_of(file), (int file, void *to, size_t bytes), (file, to, bytes))
SYSTEM_CALL(int, rmdir, NULL, (const char *path), (path))
SYSTEM_CALL(int, symlinkat, name, (const char *target, int at, const char *name), (target, at, name))
SYSTEM_CALL(int, unlinkat, name, (int at, const char *name, int flags), (at, name, flags))
SYSTEM_CALL(ssize_t, write, file_of(file), (int file, const void *from, size_t bytes), (file, from, bytes))

WRAPPER(int, close, (int file))
{
    CHECK(file >= 0 && calls.files[file][0] && __real_close(file) == 0);
    if (file == 0) /* Keep it from other files. */
        CHECK(dup2(STDERR_FILENO, 0) == 0);
    calls.files[file][0] = 0;
    calls.open_count--;
    return 0;
}

/* The store makes all files with the same mode. */
WRAPPER(int, openat, (int at, const char *name, int flags, ...))
{
    char described[sizeof *calls.files];
    const char *const slash = strrchr(name, '/');
    snprintf(described, sizeof described, "%.20s%s",
             flags & O_DIRECTORY ? "directory"
             : slash             ? slash + 1
                                 : name,
             flags & O_DIRECT ? " direct" : "");
    const int code = fate("open", described);
    if (code && code != CALL_GETS_DESCRIPTOR_0)
        return failure(code);
    int file = __real_openat(at, name, flags & ~O_DIRECT, 0600);
    if (file < 0)
        return file;
    if (code && file != 0) {
        CHECK(dup2(file, 0) == 0 && __real_close(file) == 0);
        file = 0;
    }
    CHECK(file < DESCRIPTOR_COUNT_MAX);
    memcpy(calls.files[file], described, sizeof described);
    calls.open_count++;
    return file;
}

WRAPPER(int, open, (const char *path, int flags, ...))
{
    return __wrap_openat(AT_FDCWD, path, flags);
}

WRAPPER(ssize_t, pread, (int file, void *to, size_t bytes, off_t offset))
{
    const int code = fate("pread", file_of(file));
    if (code && code != CALL_IS_CUT_SHORT)
        return failure(code);
    return __real_pread(file, to, code && bytes > SHORT_BYTES ? SHORT_BYTES : bytes, offset);
}

WRAPPER(ssize_t, pwrite, (int file, const void *from, size_t bytes, off_t offset))
{
    const int code = fate("pwrite", file_of(file));
    if (code && code != CALL_IS_CUT_SHORT)
        return failure(code);
    /* Zeroes at the end only make the file longer, which is much faster. */
    const uint8_t *const at = from;
    if (!code && at[0] == 0 && memcmp(at, at + 1, bytes - 1) == 0 && __real_lseek(file, 0, SEEK_END) == offset)
        return __real_ftruncate(file, offset + (off_t)bytes) == 0 ? (ssize_t)bytes : -1;
    return __real_pwrite(file, from, code && bytes > SHORT_BYTES ? SHORT_BYTES : bytes, offset);
}

WRAPPER(int, fsync, (int file))
{
    const int code = fate("fsync", file_of(file));
    return code ? failure(code) : 0;
}

WRAPPER(int, fdatasync, (int file))
{
    return __wrap_fsync(file);
}

WRAPPER(int, fstatfs, (int file, struct statfs *status))
{
    const int code = fate("fstatfs", file_of(file));
    *status = (struct statfs){.f_type = calls_system.magic};
    return code ? failure(code) : 0;
}

WRAPPER(int, fstatvfs, (int file, struct statvfs *status))
{
    const int code = fate("fstatvfs", file_of(file));
    const int result = code ? failure(code) : __real_fstatvfs(file, status);
    if (calls_system.free_bytes)
        *status = (struct statvfs){.f_frsize = 1, .f_blocks = 1, .f_bavail = calls_system.free_bytes};
    if (calls_system.unit_bytes)
        status->f_frsize = calls_system.unit_bytes;
    if (calls_system.has_no_size)
        *status = (struct statvfs){0};
    return result;
}

WRAPPER(int, ioctl, (int file, unsigned long request, ...))
{
    va_list arguments;
    va_start(arguments, request);
    int *const flags = va_arg(arguments, int *);
    va_end(arguments);
    const int code = fate("ioctl", file_of(file));
    if (code)
        return failure(code);
    if (request == FS_IOC_SETFLAGS)
        calls_system.directory_flags = *flags;
    *flags = calls_system.directory_flags;
    return 0;
}

/* With one thread, a missing lock would have no other effect. */
WRAPPER(int, pthread_mutex_unlock, (pthread_mutex_t * lock))
{
    CHECK(pthread_mutex_trylock(lock) == EBUSY);
    return __real_pthread_mutex_unlock(lock);
}

/* ---------------------------------------------------------------- memory */

#define ALLOCATION(name, parameters, arguments)                                                                        \
    WRAPPER(void *, name, parameters)                                                                                  \
    {                                                                                                                  \
        return fate(#name, NULL) && failure(ENOMEM) ? NULL : __real_##name arguments;                                  \
    }

ALLOCATION(malloc, (size_t bytes), (bytes))
ALLOCATION(calloc, (size_t count, size_t bytes), (count, bytes))
ALLOCATION(realloc, (void *at, size_t bytes), (at, bytes))
ALLOCATION(aligned_alloc, (size_t alignment, size_t bytes), (alignment, bytes))

/* ---------------------------------------------------------------- LMDB */

#define LMDB_CALL(name, opened_count, parameters, arguments)                                                           \
    WRAPPER(int, name, parameters)                                                                                     \
    {                                                                                                                  \
        int code = fate(#name, NULL);                                                                                  \
        code = code ? code : __real_##name arguments;                                                                  \
        calls.open_count += !code * opened_count;                                                                      \
        return code;                                                                                                   \
    }

#define LMDB_END(name, type)                                                                                           \
    WRAPPER(void, name, (type * handle))                                                                               \
    {                                                                                                                  \
        interrupt(#name);                                                                                              \
        calls.open_count -= handle != NULL;                                                                            \
        __real_##name(handle);                                                                                         \
    }

LMDB_CALL(mdb_env_create, 1, (MDB_env * *env), (env))
LMDB_CALL(mdb_env_set_mapsize, 0, (MDB_env * env, size_t bytes), (env, bytes))
LMDB_CALL(mdb_env_open, 0, (MDB_env * env, const char *path, unsigned flags, mdb_mode_t mode),
          (env, path, flags | MDB_NOSYNC, mode))
LMDB_CALL(mdb_env_get_fd, 0, (MDB_env * env, int *file), (env, file))
LMDB_CALL(mdb_env_info, 0, (MDB_env * env, MDB_envinfo *info), (env, info))
LMDB_CALL(mdb_env_stat, 0, (MDB_env * env, MDB_stat *stat), (env, stat))
LMDB_CALL(mdb_env_sync, 0, (MDB_env * env, int force), (env, force))
LMDB_CALL(mdb_reader_check, 0, (MDB_env * env, int *count), (env, count))
LMDB_CALL(mdb_txn_begin, 1, (MDB_env * env, MDB_txn *parent, unsigned flags, MDB_txn **txn), (env, parent, flags, txn))
LMDB_CALL(mdb_txn_renew, 0, (MDB_txn * txn), (txn))
LMDB_CALL(mdb_dbi_open, 0, (MDB_txn * txn, const char *name, unsigned flags, MDB_dbi *table), (txn, name, flags, table))
LMDB_CALL(mdb_stat, 0, (MDB_txn * txn, MDB_dbi table, MDB_stat *stat), (txn, table, stat))
LMDB_CALL(mdb_get, 0, (MDB_txn * txn, MDB_dbi table, MDB_val *key, MDB_val *value), (txn, table, key, value))
LMDB_CALL(mdb_del, 0, (MDB_txn * txn, MDB_dbi table, MDB_val *key, MDB_val *value), (txn, table, key, value))
LMDB_CALL(mdb_put, 0, (MDB_txn * txn, MDB_dbi table, MDB_val *key, MDB_val *value, unsigned flags),
          (txn, table, key, value, flags))
LMDB_CALL(mdb_cursor_open, 1, (MDB_txn * txn, MDB_dbi table, MDB_cursor **cursor), (txn, table, cursor))
LMDB_CALL(mdb_cursor_get, 0, (MDB_cursor * cursor, MDB_val *key, MDB_val *value, MDB_cursor_op step),
          (cursor, key, value, step))
LMDB_END(mdb_env_close, MDB_env)
LMDB_END(mdb_txn_abort, MDB_txn)
LMDB_END(mdb_cursor_close, MDB_cursor)

WRAPPER(int, mdb_txn_commit, (MDB_txn * txn))
{
    const int code = fate("mdb_txn_commit", NULL);
    calls.open_count--;
    if (code)
        __real_mdb_txn_abort(txn);
    return code ? code : __real_mdb_txn_commit(txn);
}
/* NOLINTEND(*-reserved-identifier,cert-dcl*,*-naming,bugprone-macro-parentheses) */
