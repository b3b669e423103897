/*
 * Collects the hints of the backup's pool for a consistent export (docs/internals/backup.md, "One instant").
 *
 * Unlike a watch (client/engine/watch.h), it asks only when it is called, and then until it is sure to have a hint of
 * every write that was complete before the call.
 */
#ifndef CLIENT_BACKUP_FOLLOWER_H
#define CLIENT_BACKUP_FOLLOWER_H

#include "client/backup/backup.h"
#include "client/port/direct.h"
#include "core/register/watch_page.h"

/** Takes a hint of the kind WATCH_HINT_KEY. Hints may be repeated. False after a failure. */
typedef bool follower_hint_fn(const struct watch_hint *hint, void *arg);

/** The caller sets the first four fields, and zeroes the rest. */
struct follower {
    struct backup *backup;
    struct slice prefix; /* borrowed */
    follower_hint_fn *each;
    void *arg;

    bool is_transactional; /* some shard is */
    bool is_reader;        /* the client's key may not pause writers */
    uint64_t change_count; /* finalized configurations that it has met */

    struct shard_range range;
    struct followed_shard *shards; /* one for each of the range */
    struct feed *feeds;            /* one for each host of `direct` */
    struct direct direct;
    struct key_hold pause;
    unsigned restart_count; /* of listings, in this fetch */
};

/** Find the configurations of the pool's shards. */
bool follower_open(struct follower *follower);
/** Also for one that is not open. */
void follower_close(struct follower *follower);
/** The index of the shard's finalized configuration; -1: it is not followed, because it is plain or given up. */
int64_t follower_config_index(const struct follower *follower, uint32_t shard);

/**
 * Pass on hints until a quorum of each current and pending configuration has reported all that it had when this call
 * began. The first call lists all keys. The requests ask for `pause`, or end it, unless its id is 0.
 */
bool follower_fetch(struct follower *follower, struct key_hold pause);
/** End a pause, as far as hosts answer at once. */
bool follower_end_pause(struct follower *follower, uint64_t id);

#endif
