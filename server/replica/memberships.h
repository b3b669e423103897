/*
 * The configurations that a host is a member of, by shard. The writer thread changes them while other threads read them
 * without locks.
 *
 * This is safe because memberships are only added, and never freed before memberships_fini(). Each is fully initialized
 * before a store-release of its shard's list head publishes it. After that only the writer's own fields change, and
 * `is_silent`, which becomes false once. So a reader that loads a head (acquire) sees complete memberships, perhaps
 * without the newest.
 *
 * The list is also consistent with the reader's snapshot of the store, whichever is older. A membership that is not yet
 * in the list has not been acknowledged, since replies are sent after memberships_settle(). One that is not yet in the
 * snapshot appears empty and without a successor, which was true at that time. Readers learn only from the store
 * whether a membership is retired.
 */
#ifndef SERVER_REPLICA_MEMBERSHIPS_H
#define SERVER_REPLICA_MEMBERSHIPS_H

#include "server/dap/answer.h"

#include <stdatomic.h>

struct membership {
    struct config config;
    uint32_t slot;
    unsigned member_index;
    const struct dap_answer *answer;
    struct membership *next; /* an earlier membership of the same shard */
    atomic_bool is_silent;   /* not registered yet, so not serving: the host may have lost its data */

    /* Used only by the writer thread. The `is_` flags are committed; the others wait for memberships_settle(). */
    uint32_t index; /* for memberships_at(); never changes */
    bool is_retired;
    bool retires;
    bool is_emptied; /* retired, and its data is deleted */
    bool empties;
    uint64_t missed_ns; /* when it last reported a missed write; 0: never */
    bool speaks;        /* the host has registered: clear `is_silent` */
};

struct memberships {
    uint32_t shard_count;
    _Atomic(struct membership *) *heads; /* by shard; the newest first */

    /* Used only by the writer thread. */
    struct membership **all; /* by index */
    uint32_t count;
    uint32_t room_count;
    struct membership *joining; /* the newest first; not in the heads yet */
    uint32_t joining_count;
    uint32_t retired_count;
    uint32_t emptied_count;
    bool has_news; /* a change waits for memberships_settle() */
};

/** False if out of memory. Call memberships_fini() either way. */
bool memberships_init(struct memberships *memberships, uint32_t shard_count);
void memberships_fini(struct memberships *memberships);

/** Any thread: a shard's newest membership; `next` leads to older ones. NULL: none, or no such shard. */
const struct membership *memberships_of_shard(const struct memberships *memberships, uint32_t shard);
/** Any thread; NULL: none. */
const struct membership *memberships_find(const struct memberships *memberships, uint32_t shard, struct config_id id);

/**
 * Writer only: add a membership, effective at memberships_settle(). The configuration is copied; its shard and its DAP
 * must exist. False if out of memory.
 */
bool memberships_join(struct memberships *memberships, const struct config *config, uint32_t slot,
                      unsigned member_index);
/** Writer only: a published membership, by index. */
struct membership *memberships_at(const struct memberships *memberships, uint32_t index);
/** Writer only: the list of unpublished memberships of all shards, newest first. */
struct membership *memberships_joining(const struct memberships *memberships);
/** Writer only: mark a membership as retired, or its data as deleted, effective at memberships_settle(). */
void memberships_retire(struct memberships *memberships, struct membership *membership);
void memberships_empty(struct memberships *memberships, struct membership *membership);
/** Writer only: undo memberships_empty() at once, because data that was kept may now be deleted. */
void memberships_empty_again(struct memberships *memberships, struct membership *membership);
/** Writer only: mark the host as registered, so that it serves this configuration after memberships_settle(). */
void memberships_speak(struct memberships *memberships, struct membership *membership);
/** Writer only: apply the pending changes if the transaction was committed, else discard them. */
void memberships_settle(struct memberships *memberships, bool is_committed);

#endif
