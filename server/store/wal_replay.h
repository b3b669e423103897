/*
 * Finds the commits of the write-ahead log (wal.h) after a restart, and tells a torn last commit from damage. Pure, so
 * the store in memory replays its log with the same code.
 */
#ifndef SERVER_STORE_WAL_REPLAY_H
#define SERVER_STORE_WAL_REPLAY_H

#include "server/store/wal_format.h"

enum { WAL_PROBLEM_BYTES = 128 };

struct wal_replay {
    uint64_t salt;
    uint64_t generation; /* the oldest that the index needs */
    bool has_next;       /* the following generation is known to exist */

    uint64_t file_bytes[2]; /* whole blocks */
    /** Read a range that is inside the file. AREG_EIO, AREG_ENOMEM. */
    enum areg_error (*read)(void *files, unsigned index, uint64_t offset, uint8_t *to, size_t bytes);
    void *files;

    /** Gets the changes in the order of their commits, each lent for the call. A damaged value fails its seal. */
    enum areg_error (*apply)(const struct change *change, void *arg);
    /** Called between the two generations, if there are two. May be NULL. */
    enum areg_error (*rotate)(void *arg);
    void *arg;

    /* The results. */
    struct {
        uint64_t generation;
        uint64_t number;
        uint64_t offset;
    } end;                           /* of the next commit */
    char problem[WAL_PROBLEM_BYTES]; /* after AREG_ECORRUPT */
};

/** AREG_ECORRUPT, AREG_ENOMEM, and errors of the callbacks. */
enum areg_error wal_replay_run(struct wal_replay *replay) MUST_USE;
/** Note the problem of a generation's file. Returns AREG_ECORRUPT. */
enum areg_error wal_refuse(struct wal_replay *replay, uint64_t generation, const char *problem) MUST_USE;

#endif
