/*
 * A data directory before LMDB opens it: the lock that gives it to one process at a time, and whether it is new,
 * intact or damaged. A store that has lost its index must never pass for a new one.
 */
#ifndef SERVER_STORE_STORE_LMDB_DIRECTORY_H
#define SERVER_STORE_STORE_LMDB_DIRECTORY_H

#include "server/store/fragment_file.h"
#include "server/store/store_lmdb_guard.h"
#include "server/store/store_lmdb_index.h"

#include <limits.h>

/* The index, the two files of the log, and the fragments. */
enum { DATA_FILE_COUNT = 4 };

struct directory {
    int descriptor;
    int lock_file;
};

/** Which files a store has open. An open file keeps its number, so no other file can get it. */
struct data_files {
    char path[PATH_MAX]; /* of the directory */
    struct file_identity {
        uint64_t device;
        uint64_t number;
    } at[DATA_FILE_COUNT];
};

/** Open and lock it. The lock ends with the process. AREG_EBUSY, AREG_EIO. Call directory_close() in any case. */
enum areg_error directory_open(struct directory *directory, const char *path, char why[STORE_WHY_BYTES]) MUST_USE;
void directory_close(struct directory *directory);
/** Whether even an overwrite may need free space. */
bool directory_copies_on_write(int directory);
/** Find out how the file system gives space. It works on a full disk, too, and changes no content. */
struct disk_traits directory_probe(const struct directory *directory);
/**
 * Check the marker and the index. The summary has no state if the store is yet to be made, or to be completed.
 * AREG_ECORRUPT, AREG_EVERSION, AREG_EIO, AREG_ENOMEM.
 */
enum areg_error directory_check(const struct directory *directory, const struct guard *guard,
                                struct index_summary *summary, char why[STORE_WHY_BYTES]) MUST_USE;
/** Write the pid into the lock file, once the store is complete. AREG_EFULL, AREG_EIO. */
enum areg_error directory_sign(const struct directory *directory, const char *path, char why[STORE_WHY_BYTES]) MUST_USE;

/** Note the files of a store that is complete. AREG_EIO. */
enum areg_error data_files_note(struct data_files *files, const struct directory *directory, const char *path,
                                char why[STORE_WHY_BYTES]) MUST_USE;
/**
 * Whether the next start would find these files. It may block on a bad disk. AREG_ENOTFOUND: one is missing, or another
 * file has its name. AREG_EIO: that is unknown.
 */
enum areg_error data_files_check(const struct data_files *files) MUST_USE;

#endif
