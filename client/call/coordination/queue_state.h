/*
 * What a call on a queue stores in its machine, and what its handle stores about queues with partitions (partitions.h).
 */
#ifndef CLIENT_CALL_COORDINATION_QUEUE_STATE_H
#define CLIENT_CALL_COORDINATION_QUEUE_STATE_H

#include "client/call/coordination/partition_keys.h"

enum { PARTITION_HINT_COUNT = 64 };

/** What a read of a root has found. A wrong hint costs only time. */
struct partition_hint {
    uint64_t name_hash;
    uint64_t until_ns;
    uint64_t round_ns; /* the time of that read */
    uint32_t count;    /* of the partitions; 0: there is no hint */
};

/** Zeroed: none. */
struct partition_hints {
    struct partition_hint of[PARTITION_HINT_COUNT];
};

/** Which partition a job goes to. */
struct job_route {
    uint32_t partition_count; /* that the queue must have; 0: any, or none */
    bool has_key;
    uint32_t key_hash;
};

/** How often a call has given up on a partition. */
struct failover {
    unsigned silent_count;
    unsigned full_count;
};

struct queue_state {
    struct areg_job_status *jobs;
    struct backlog *backlog;
    bool makes_long; /* an AREG_CALL_QUEUE_PUSH_LONG; `request` has the kind of a usual push */
    struct job_route route;
    struct partition partition;    /* the one that has the call's key */
    struct partitions *partitions; /* NULL: the call has found no root */
};

#endif
