/*
 * The handles of one loop: one for each pool that is in use. All requests for a pool are calls on its handle, so they
 * share packets, and a waiting one costs no thread.
 */
#ifndef GATEWAY_API_POOLS_H
#define GATEWAY_API_POOLS_H

#include "core/cluster/config.h"
#include "gateway/api/poller.h"
#include "gateway/handles.h"

enum { POOL_HANDLE_COUNT_MAX = 64 };

struct pool_handle {
    struct areg_client *client; /* NULL: the slot is free */
    struct handles *source;
    char name[POOL_NAME_BYTES_MAX + 1];
    uint64_t generation; /* of the source */
    unsigned user_count;
    uint64_t used_ns;
    bool is_retired; /* it gets no new users */
    bool is_due;     /* it has something to send or to report */
    struct poll_source events;
};

/** Set the first two fields of a zeroed one. */
struct pools {
    struct poller *poller;
    unsigned hub_index;
    struct pool_handle at[POOL_HANDLE_COUNT_MAX];
};

/** `name` is "" for the pools of the cluster file, and NULL for the pool of `source`. NULL: a resource is lacking. */
struct pool_handle *pools_take(struct pools *pools, struct handles *source, const char *name);
/** NULL is allowed. */
void pools_give(struct pool_handle *handle);
/** A call has failed with AREG_EINVAL. Its pool may have been deleted, and only a new handle finds a later one. */
void pools_doubt(struct pools *pools, struct pool_handle *handle);
/** Send and receive. The next call that has paused or ended; NULL: there is none. */
struct areg_call *pools_next(struct pools *pools);
/** Close the handles that are idle or outdated. */
void pools_tend(struct pools *pools);
void pools_fini(struct pools *pools);

#endif
