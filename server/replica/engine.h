/*
 * Internals of the replica, shared only by its own files: replica.c answers requests, configurations.c joins and
 * retires configurations, map_copy.c stores the map, pages.c lists keys, upkeep.c deletes old data in the background,
 * claims.c and ceilings.c give promises without a flush, mend.c records damage and its repair, and watchers.c takes its
 * hints.
 */
#ifndef SERVER_REPLICA_ENGINE_H
#define SERVER_REPLICA_ENGINE_H

#include "server/replica/hints.h"
#include "server/replica/key_holds.h"
#include "server/replica/memberships.h"
#include "server/replica/promises.h"
#include "server/replica/replica.h"
#include "server/replica/settings_copy.h"
#include "server/replica/sweep.h"

#include <stdatomic.h>

/*
 * A scan of all registers for superseded entries. It runs after each start, because the sweep queue is only in memory,
 * and again whenever an item could not be added to that queue.
 */
struct recovery_scan {
    uint32_t slot;
    struct slice after; /* the next tick continues after this key; points into `last` */
    uint8_t last[AREG_KEY_BYTES_MAX];
    bool is_done;
    bool is_wanted_again; /* start over when the running scan ends */
    uint64_t due_ns;
};

/* The deletion of a retired configuration's registers. A scan from the start would step over all deleted ones. */
struct deletion_scan {
    uint32_t slot; /* that `last` belongs to; 0: none */
    uint8_t last[AREG_KEY_BYTES_MAX];
    size_t last_bytes;
    uint64_t due_ns;
    uint64_t remove_ns; /* of the next look for memberships whose records may be deleted; UINT64_MAX: none waits */
    bool has_removed;   /* in the open transaction */
};

/* The host's copy of the map, or map 0. The three pointers each hold a reference. */
struct map_copy {
    _Atomic(struct map *) stored; /* other threads use it only after memberships_enter() */
    struct map *written;          /* by the open transaction; NULL: none */
    struct map *former;           /* readers may still use it; NULL: none */
    atomic_uint_least64_t serial; /* the largest number in the store (server/dap/serial.h) */
    uint64_t written_serial;      /* the same, in the open transaction */
    /* The search for finalized configurations of dropped pools. */
    bool has_to_forget;
    bool has_forgotten;                  /* in the open transaction */
    char forgotten[META_NAME_BYTES_MAX]; /* the search has come to this name */
};

/* See running_time.c. Other threads read only `beat_count`. */
struct running_time {
    uint64_t ns;
    uint64_t start_ns; /* what it was at the host's start */
    uint64_t clock_ns; /* the monotonic clock at the last advance; 0: there was none */
    uint64_t beat_ns;  /* when the next beat is due */
    bool has_timers;
    bool will_have_timers; /* in the open transaction */
    bool is_beating;       /* the same */
    bool has_beaten;       /* the last transaction */
    atomic_uint_least64_t beat_count;
};

/* What hosts tell each other about ceilings. The network thread adds to `hosts`. */
struct bounds {
    struct slice own;                /* encoded, counted: this host's bounds at its start */
    uint64_t hosts[HEARD_COUNT_MAX]; /* a hash of the id of each host that has sent its bounds */
    atomic_uint host_count;
};

enum { REPLICA_COUNTER_COUNT = sizeof(struct replica_counters) / sizeof(uint64_t) };

/* Counters for status. Those of the open transaction are added when it commits. */
struct counters {
    struct replica_counters uncommitted;
    atomic_uint_least64_t committed[REPLICA_COUNTER_COUNT]; /* in the order of those fields */
};

struct replica {
    struct host_id host;
    uint64_t incarnation;
    uint64_t run;
    bool must_register;
    const struct cluster *cluster;
    uint64_t grace_ns;
    struct slice cluster_map; /* encoded, counted */
    struct map_copy map;
    struct settings_copy settings;
    struct memberships memberships;
    struct counters *counters; /* the only part that replica_read() changes */
    struct promises promises;
    struct bounds bounds;
    struct key_holds holds;
    atomic_bool has_direct_room; /* see direct.h */
    uint64_t room_look_ns;       /* the reading thread's: when it has last set that */
    struct suspects suspects;
    struct hint_feed hints;
    struct running_time time;

    /* Used only by the writer thread. */
    uint32_t found_slot;   /* the last one that the directory had at the start; 0: none */
    uint64_t doubt_end_ns; /* see upkeep_seat(); 0: not chosen yet */
    struct sweep_queue sweep;
    uint64_t tick_ns; /* of the last tick */
    struct recovery_scan recovery;
    struct deletion_scan deletion;
    uint64_t held_since_ns; /* the first claim that found no room since retired registers were deleted; 0: none */
    bool worker_has_news;
    bool worker_gets_news;            /* becomes `worker_has_news` when the open transaction commits */
    struct config_snapshot *snapshot; /* the last one that replica_snapshot() has made */
    struct shard_table changed;       /* shards that may differ from it */
    bool has_changed_configs;
    bool changes_configs; /* the same for `has_changed_configs` */
};

/** The context for answering a message in this membership. */
struct seat seat_of(const struct membership *membership, struct store_txn *txn);

/** Fill in the fields that all replies have. */
void reply_begin(const struct request *request, struct reply *reply);

/* ceilings.c */

/** After configurations_load(): the stored ceilings become the bounds. */
enum areg_error ceilings_load(struct replica *replica, struct store_txn *txn) MUST_USE;
/** The writer has stored a promise at or above the ceiling. Raise the ceiling above it, if the rules allow that. */
enum areg_error ceilings_follow(struct replica *replica, struct store_txn *txn, const struct promise *promise) MUST_USE;
/** At a clean stop, in the transaction that stores all promises: set the ceilings to the bounds. */
enum areg_error ceilings_lower(struct replica *replica, struct store_txn *txn) MUST_USE;
/** The largest z to which a crash of this host can lift the configuration's tags; 0: none. */
uint64_t ceilings_shown_z(const struct membership *membership);

/* claims.c */

/** Call it before the writer handles a claim, put or adoption. It completes `seat->promised`. */
enum areg_error claims_enter(struct replica *replica, struct seat *seat, struct slice key) MUST_USE;
/** After claims_enter(): the writer has stored a tag or a promise that is at least `seat->promised`. */
void claims_note_stored(struct replica *replica, const struct seat *seat, struct slice key);
/** MESSAGE_CLAIM, in the writer. */
enum areg_error claims_answer(struct replica *replica, const struct membership *membership, struct store_txn *txn,
                              uint64_t now_ns, const struct request *request, struct reply *reply) MUST_USE;

/* configurations.c */

/** Load the memberships from the store. At the first start, create them from genesis. */
enum areg_error configurations_load(struct replica *replica, struct store_txn *txn) MUST_USE;
/** Let the next snapshot read this shard again. AREG_ENOMEM. */
enum areg_error configurations_touch(struct replica *replica, uint32_t shard) MUST_USE;
/** keep_release(), and a new snapshot. */
enum areg_error configurations_release(struct replica *replica, struct store_txn *txn, uint32_t shard) MUST_USE;
/** JOIN, FINALIZE, WRITE_HISTORY and RELEASE: the host need not be a member of the configuration. */
enum areg_error configurations_answer_host(struct replica *replica, struct store_txn *txn,
                                           const struct request *request, struct reply *reply) MUST_USE;
/** The other mutating messages about a configuration. The seat's configuration must not be retired. */
enum areg_error configurations_answer_member(struct replica *replica, const struct seat *seat,
                                             const struct request *request, struct reply *reply) MUST_USE;

/* map_copy.c */

/** Call map_copy_fini() also after an error. */
enum areg_error map_copy_load(struct replica *replica, struct store_txn *txn) MUST_USE;
void map_copy_fini(struct map_copy *copy);
/** For the writer: as the open transaction shows it. */
struct map *map_copy_latest(const struct map_copy *copy);
enum areg_error map_copy_answer_read(const struct map_copy *copy, const struct request *request,
                                     struct reply *reply) MUST_USE;
enum areg_error map_copy_answer_write(struct replica *replica, struct store_txn *txn, const struct request *request,
                                      struct reply *reply) MUST_USE;
/** Call it after a request that may have raised the stored serial number. */
enum areg_error map_copy_follow_serial(struct map_copy *copy, struct store_txn *txn) MUST_USE;
void map_copy_settle(struct replica *replica, bool is_committed);
/** While `has_to_forget`: delete the finalized configurations and the history of some dropped shards. */
enum areg_error map_copy_forget_some(struct replica *replica, struct store_txn *txn) MUST_USE;

/* mend.c */

/** Mark an entry as damaged, and those that share a fragment with it in the predecessor and the successor. */
enum areg_error mend_mark(struct replica *replica, const struct seat *seat, struct slice key, struct tag tag) MUST_USE;
/** Tell the mender of the effect's hollow handoffs. */
void mend_report_hollow(struct replica *replica, uint32_t slot, struct slice key, const struct answer_effect *effect);
/** MESSAGE_MARK, MESSAGE_MEND and MESSAGE_HAND_BACK. */
enum areg_error mend_take_note(struct replica *replica, const struct membership *membership, struct store_txn *txn,
                               uint64_t now_ns, const struct request *note) MUST_USE;

/* pages.c */

/** MESSAGE_LIST_KEYS. */
enum areg_error pages_answer(const struct seat *seat, const struct list_keys *asked, struct reply *reply) MUST_USE;

/* running_time.c */

void running_time_load(struct running_time *time, struct store_txn *txn);
/** Call it before anything is stored, so that new timers count from the present. */
void running_time_advance(struct running_time *time, struct store_txn *txn, uint64_t now_ns);
uint64_t running_time_wake_ns(const struct running_time *time);
void running_time_tick(struct running_time *time, struct store_txn *txn, uint64_t now_ns);
void running_time_settle(struct running_time *time, bool is_committed);

/* upkeep.c */

/** seat_of() for a request or a sweep that uses confirmations. `confirmed` is the one that is queued for `key`. */
struct seat upkeep_seat(struct replica *replica, const struct membership *membership, struct store_txn *txn,
                        struct slice key, uint64_t now_ns);
/** Whether a claim that finds no room should be asked again, because a compaction is about to make some. */
bool upkeep_holds_claim(struct replica *replica, const struct seat *seat, uint64_t now_ns);
/** Queue a confirmed tag of this register, so that older entries are dropped after the grace time. */
void upkeep_plan_sweep(struct replica *replica, const struct membership *membership, struct slice key,
                       struct tag confirmed, uint64_t now_ns);
/** A member seems to have missed a write: have the configuration surveyed soon. */
void upkeep_report_missed(struct replica *replica, struct membership *membership, uint64_t now_ns);
/** A handoff has come together with the host's own fragment: its member is slow, or down. */
void upkeep_report_early_handoff(struct replica *replica, struct membership *membership, uint64_t now_ns);
void upkeep_count_trims(struct replica *replica, const struct answer_effect *effect);

#endif
