/*
 * The write-ahead log: the files "wal.0" and "wal.1" of a data directory (docs/internals/store.md, "The log").
 *
 * Generation g is in the file g % 2, and begins with an empty commit. The other file has the generation before, until
 * a checkpoint has put that into the index; it is then the *spare*. A file is filled with zeroes before it takes
 * commits, so a flush writes no metadata, and a full disk shows before a commit is written.
 *
 * For one thread at a time, except where a function says otherwise. Errors are those of disk_error().
 */
#ifndef SERVER_STORE_WAL_H
#define SERVER_STORE_WAL_H

#include "server/store/wal_replay.h"

/* The size of a new or trimmed file, and the step by which it grows. */
enum { WAL_FILE_BYTES_MIN = 1 << 20 };

struct wal_file {
    int descriptor;
    int direct_descriptor; /* the same file with O_DIRECT; -1: writes use the page cache */
    _Atomic uint64_t bytes;
};

struct wal {
    struct wal_file files[2];
    bool sync;
    uint64_t salt;
    uint64_t generation; /* that takes commits */
    uint64_t number;     /* of the next commit */
    uint64_t end_bytes;  /* the offset of the next commit */

    uint8_t *commit; /* the next one, with room for its head; aligned */
    size_t commit_room;
    size_t body_bytes;
};

void wal_init(struct wal *wal, bool sync);
void wal_fini(struct wal *wal);

/** Make an empty log of generation 1 with a new salt, in place of any other. The caller flushes the directory. */
enum areg_error wal_create(struct wal *wal, int directory) MUST_USE;

/** Open the log, replay it, and make it durable. This sets the files of `replay`, and changes none. */
enum areg_error wal_open(struct wal *wal, int directory, struct wal_replay *replay) MUST_USE;

/** Add a change to the next commit. AREG_ENOMEM; AREG_EFULL beyond WAL_BODY_BYTES_MAX. */
enum areg_error wal_add(struct wal *wal, const struct change *change) MUST_USE;
/** Take back the changes that were added since `body_bytes` had this value. */
void wal_take_back(struct wal *wal, size_t body_bytes);
/** Whether the file has room for the next commit, and for `more_bytes` behind it. */
bool wal_has_room(const struct wal *wal, uint64_t more_bytes);
/** Let the file grow until wal_has_room(). */
enum areg_error wal_grow(struct wal *wal, uint64_t more_bytes) MUST_USE;
/** Write and flush the changes that were added, if there are any. After an error they are still there. */
enum areg_error wal_commit(struct wal *wal) MUST_USE;

/** Commit, and begin the next generation in the spare. */
enum areg_error wal_rotate(struct wal *wal) MUST_USE;
/** Give the spare's space beyond `bytes` to the file system. Commits may go on meanwhile. */
void wal_trim_spare(struct wal *wal, uint64_t bytes);
/** What the two files take beyond their least size. Any thread. */
uint64_t wal_extra_bytes(const struct wal *wal);

#endif
