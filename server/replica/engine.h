/*
 * Internals of the replica, shared only by its own files: replica.c answers requests, configurations.c joins and
 * retires configurations, pages.c lists keys, upkeep.c deletes old data in the background, and mend.c records damage
 * and its repair.
 */
#ifndef SERVER_REPLICA_ENGINE_H
#define SERVER_REPLICA_ENGINE_H

#include "server/replica/memberships.h"
#include "server/replica/replica.h"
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
    bool must_register;
    const struct cluster *cluster;
    uint64_t grace_ns;
    struct slice cluster_map; /* encoded, counted */
    struct map *map;
    struct memberships memberships;
    struct counters *counters; /* the only part that a reading thread changes */
    struct suspects suspects;

    /* Used only by the writer thread. */
    struct sweep_queue sweep;
    uint64_t tick_ns; /* of the last tick */
    struct recovery_scan recovery;
    struct deletion_scan deletion;
    bool worker_has_news;
    bool worker_gets_news;            /* becomes `worker_has_news` when the open transaction commits */
    struct config_snapshot *snapshot; /* the last one that replica_snapshot() has made */
    struct shard_table changed;       /* shards that may differ from it */
    bool has_changed_configs;
    bool changes_configs; /* the same for `has_changed_configs` */
};

/** The context for answering a message in this membership. */
struct seat seat_of(const struct membership *membership, struct store_txn *txn);

/* configurations.c */

/** Load the memberships from the store. At the first start, create them from genesis. */
enum areg_error configurations_load(struct replica *replica, struct store_txn *txn) MUST_USE;
/** JOIN, FINALIZE and WRITE_HISTORY: the host need not be a member of the configuration. */
enum areg_error configurations_answer_host(struct replica *replica, struct store_txn *txn,
                                           const struct request *request, struct reply *reply) MUST_USE;
/** The other mutating messages about a configuration. The seat's configuration must not be retired. */
enum areg_error configurations_answer_member(struct replica *replica, const struct seat *seat,
                                             const struct request *request, struct reply *reply) MUST_USE;

/* mend.c */

/** MESSAGE_MARK and MESSAGE_MEND. */
enum areg_error mend_take_note(struct replica *replica, const struct membership *membership, struct store_txn *txn,
                               uint64_t now_ns, const struct request *note) MUST_USE;

/* pages.c */

/** MESSAGE_LIST_KEYS. */
enum areg_error pages_answer(const struct seat *seat, const struct list_keys *asked, struct reply *reply) MUST_USE;

/* upkeep.c */

/** Queue a confirmed tag of this register, so that older entries are dropped after the grace time. */
void upkeep_plan_sweep(struct replica *replica, const struct membership *membership, struct slice key,
                       struct tag confirmed, uint64_t now_ns);
void upkeep_count_trims(struct replica *replica, const struct answer_effect *effect);

#endif
