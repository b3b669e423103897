/*
 * Queues with partitions (docs/internals/queues.md). The queue's own register, its *root*, has only the number of
 * partitions. Each partition is a long queue under a key of its own (partition_keys.h).
 *
 * A call *visits* a partition: `machine->key` becomes that key, and the usual compare-and-set loop runs on it. The
 * outcome of a visit comes back to partitions_go_on(), which may begin the next one.
 *
 *   partitions.c       the root, visits, pushes, listings and deletes
 *   partition_looks.c  reading all partitions at once: counts, takes, and the wait for a job
 *   pushes.c           the jobs of a transaction
 */
#ifndef CLIENT_CALL_COORDINATION_PARTITIONS_H
#define CLIENT_CALL_COORDINATION_PARTITIONS_H

#include "client/call/inside.h"

/** The state of a call that has found a root. */
struct partitions {
    struct slice name; /* counted; the key of the root */
    struct partition_hint known;
    bool has_read_root;    /* otherwise `known` is from the handle's hints */
    bool has_ended;        /* the outcome is final */
    bool is_arriving;      /* the visit has not read its partition yet */
    struct partition next; /* where the call is going */
    uint64_t unvisited;    /* one bit for each partition */
    struct failover failover;
    struct tag deleting_tag; /* of the root whose partitions a delete has removed; zero: none */
    unsigned delete_count;
    struct looks *looks;
};

static inline uint64_t partitions_all(uint32_t count)
{
    return count < 64 ? (UINT64_C(1) << count) - 1 : UINT64_MAX;
}

/* ---------------------------------------------------------------- the rules of a push, also in a transaction */

struct job_route partitions_route_of(const struct areg_call_request *request);
/** Why a queue with this root refuses the job. A zeroed root stands for a queue without partitions. */
struct call_fault partitions_check_push(struct stored_root root, struct job_route route);
/** Whether the value is the root of a queue that has so many partitions, and is not being deleted. */
bool partitions_are_live(struct slice root, uint32_t count);
/** What the handle has recently read from this root. `count` is 0 if there is no such hint. */
struct partition_hint partitions_recall(const struct machine *machine, struct slice name);
/** Store and return what a read that began at `machine->try_ns` has found. A `count` of 0 removes the hint. */
struct partition_hint partitions_remember(struct machine *machine, struct slice name, uint32_t count);
/** How long a read waits for its partition, before the call tries others. */
uint64_t partitions_patience_ns(const struct partition_hint *known, const struct failover *failover);
/** Whether to try other partitions after this error. If so, it is counted. */
bool partitions_fail_over(const struct machine *machine, struct failover *failover, enum areg_error error);

/* ---------------------------------------------------------------- partitions.c, for partition_looks.c */

/** Visit a random one of the `unvisited` partitions. */
void partitions_visit_any(struct machine *machine);
/** Begin the call again, with a read of the root. */
void partitions_return(struct machine *machine);
/** A NULL `detail` keeps the last one. */
void partitions_end(struct machine *machine, enum areg_error error, const char *detail);

/* ---------------------------------------------------------------- partition_looks.c */

void looks_count(struct machine *machine);
void looks_take(struct machine *machine);
/** A visit of a take has failed. False: the call ends with this error. */
bool looks_go_on(struct machine *machine, enum areg_error error, const char *detail);
bool looks_are_running(const struct looks *looks);

#endif
