/* The running time across a clean restart (docs/internals/expiry.md, "The running time"). */
#ifndef SERVER_REPLICA_RUNNING_TIME_H
#define SERVER_REPLICA_RUNNING_TIME_H

#include "server/replica/replica.h"

/** A moment, on the process's clock and on one that outlasts the process. */
struct machine_moment {
    uint64_t now_ns;
    uint64_t boot_id;   /* two uptimes can be compared if this is equal; 0: the uptime is unknown */
    uint64_t uptime_ms; /* rounded down, by less than UPTIME_STEP_MS */
};
enum { UPTIME_STEP_MS = 10 };

/** The last write before a clean stop. */
enum areg_error running_time_stop(struct replica *replica, struct store_txn *txn,
                                  struct machine_moment moment) MUST_USE;
/** Right after replica_create(), in its transaction: count the time since a clean stop. This writes nothing. */
void running_time_resume(struct replica *replica, struct store_txn *txn, struct machine_moment moment);

#endif
