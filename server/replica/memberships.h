/*
 * The configurations that a host is a member of, by shard. The writer thread changes them while other threads read them
 * without locks.
 *
 * A membership is fully initialized before an atomic store publishes it. After that only the writer's own fields
 * change, and the atomic ones. So a reader sees complete memberships, perhaps without the newest.
 *
 * The writer hides a membership before it deletes its records, so a reader that finds one has begun its transaction
 * before that. The memory is freed when the writer next sees no reader between memberships_enter() and
 * memberships_leave().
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

/** See ceilings.c. All zero: the host stores every promise of this configuration with a flush. */
struct ceiling {
    _Atomic uint64_t z;       /* as committed */
    _Atomic uint64_t bound_z; /* every register counts as having promised this */

    /* Used only by the writer thread. */
    bool is_allowed;   /* all members know the rules */
    uint64_t raised_z; /* by the open transaction; 0: it is not */
};

/** A membership goes through these in order. Only memberships_empty_again() takes it back. */
enum membership_stage {
    MEMBERSHIP_ACTIVE,
    MEMBERSHIP_RETIRED, /* a later configuration is finalized, or the pool is deleted */
    MEMBERSHIP_EMPTIED, /* and its data is deleted */
};

struct membership {
    _Atomic(struct membership *) next; /* private: an earlier membership in the same list */
    uint32_t shard;
    uint32_t slot;
    unsigned member_index;
    const struct dap_answer *answer;
    atomic_bool is_silent; /* not registered yet, so not serving: the host may have lost its data */
    bool is_restored;      /* it is from before --accept-data */
    struct ceiling ceiling;

    /* Used only by the writer thread. `next_stage`, `speaks` and `leaves` wait for memberships_settle(). */
    enum membership_stage stage;      /* as committed */
    enum membership_stage next_stage; /* as the open transaction shows it */
    bool speaks;                      /* the host has registered: clear `is_silent` */
    bool leaves;
    bool has_heard_successor; /* a WRITE_CONFIG has come since the host's start */
    bool has_news;            /* private: it is in the list `changed` */
    struct membership *also;  /* private: the next membership in `changed` or in `removed` */
    uint64_t missed_ns;       /* when it last reported a missed write; 0: never */
    uint64_t handoff_ns;      /* the same for a handoff in the first round of a write */
    uint64_t remove_ns;       /* if it is emptied: when to delete its records; UINT64_MAX: never */

    struct config config;
};

struct memberships {
    _Atomic(struct membership *) *heads; /* by a hash of the shard; the newest first */
    atomic_uint *reader_count;

    /* Used only by the writer thread. */
    struct membership **all; /* by ascending slot: `count` published ones, then `joining_count` others */
    uint32_t count;
    uint32_t joining_count;
    uint32_t room_count;
    uint32_t retired_count;
    uint32_t emptied_count;
    struct membership *changed; /* published ones that wait for memberships_settle() */
    struct membership *removed; /* readers may still use these */
};

/** False if out of memory. Call memberships_fini() either way. */
bool memberships_init(struct memberships *memberships);
void memberships_fini(struct memberships *memberships);

/** Threads other than the writer use memberships only between these two calls. */
void memberships_enter(const struct memberships *memberships);
void memberships_leave(const struct memberships *memberships);
/** Writer only: whether all readers that had entered before this call have left. */
bool memberships_have_no_reader(const struct memberships *memberships);

/** A shard's newest membership, and the next older one of the same shard. NULL: none. */
struct membership *memberships_of_shard(const struct memberships *memberships, uint32_t shard);
struct membership *memberships_older(const struct membership *membership);
/** NULL: none. */
struct membership *memberships_find(const struct memberships *memberships, uint32_t shard, struct config_id id);

/* Only for the writer. */

/** The published membership with the smallest slot that is >= `slot`. NULL: none. */
struct membership *memberships_from(const struct memberships *memberships, uint32_t slot);
/**
 * Add a membership, effective at memberships_settle(). The configuration is copied; its DAP must exist, and its slot be
 * the largest. NULL if out of memory.
 */
struct membership *memberships_join(struct memberships *memberships, const struct config *config, uint32_t slot,
                                    unsigned member_index);
/** Mark a membership as retired, or its data as deleted, effective at memberships_settle(). */
void memberships_retire(struct memberships *memberships, struct membership *membership);
void memberships_empty(struct memberships *memberships, struct membership *membership);
/** Undo memberships_empty() at once, because data that was kept may now be deleted. */
void memberships_empty_again(struct memberships *memberships, struct membership *membership);
/** Mark the host as registered, so that it serves this configuration after memberships_settle(). */
void memberships_speak(struct memberships *memberships, struct membership *membership);
/** Raise the ceiling, effective at memberships_settle(). */
void memberships_raise(struct memberships *memberships, struct membership *membership, uint64_t ceiling_z);
/** Hide an emptied membership at once and for good. It leaves `all` at memberships_settle(). */
void memberships_remove(struct memberships *memberships, struct membership *membership);
/** Apply the pending changes if the transaction was committed, else discard them. */
void memberships_settle(struct memberships *memberships, bool is_committed);

#endif
