/*
 * The write-ahead log of the store in memory: two arrays in place of the files of wal.h, with the same bytes. Earlier
 * generations stay in them until they are overwritten, as on a disk.
 */
#ifndef SERVER_STORE_STORE_MEMORY_LOG_H
#define SERVER_STORE_STORE_MEMORY_LOG_H

#include "server/store/wal_replay.h"

/** All zero: no log yet, and memory_log_rotate() makes generation 1. */
struct memory_log {
    uint8_t *files[2];
    size_t file_bytes[2];
    uint64_t generation;
    uint64_t number;  /* of the last commit */
    size_t end_bytes; /* the offset of the next commit */

    uint8_t *commit; /* the next one, with room for its head */
    size_t commit_room;
    size_t body_bytes; /* lower it to take changes back */
};

void memory_log_fini(struct memory_log *log);

/* These are like the functions of wal.h. The only error is AREG_ENOMEM. */
enum areg_error memory_log_add(struct memory_log *log, const struct change *change) MUST_USE;
enum areg_error memory_log_commit(struct memory_log *log) MUST_USE;
enum areg_error memory_log_rotate(struct memory_log *log) MUST_USE;

/** A power cut during memory_log_commit(): `random` chooses the sectors that are lost, and a byte that is wrong. */
void memory_log_tear(struct memory_log *log, uint64_t random);
/** Forget the changes that were not written, and replay the log. This sets the salt and the files of `replay`. */
enum areg_error memory_log_replay(struct memory_log *log, struct wal_replay *replay) MUST_USE;

#endif
