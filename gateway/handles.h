/*
 * The pool of client handles that requests borrow. All share the process's connections to the hosts.
 */
#ifndef GATEWAY_HANDLES_H
#define GATEWAY_HANDLES_H

#include <areg.h>

#include <pthread.h>

/** A zeroed pool is empty, and lends nothing before handles_refresh(). */
struct handles {
    pthread_mutex_t lock;
    struct areg_client *model; /* is only cloned */
    struct areg_client **idle; /* a stack */
    size_t idle_count;
    size_t idle_room;
    uint64_t generation; /* counts handles_replace() */
    size_t unused_count; /* at its bottom, since the last refresh */
};

/**
 * Clone new handles from this one, and close those that were idle since the last refresh. An idle handle does not
 * follow changes of the cluster, so all hosts that it has found may be gone.
 */
void handles_refresh(struct handles *handles, struct areg_client *current);
/** The same, but close all other handles: the idle ones now, and the lent ones when they return. */
void handles_replace(struct handles *handles, struct areg_client *current);
/** NULL: out of memory. */
struct areg_client *handles_take(struct handles *handles, uint64_t *generation);
void handles_give(struct handles *handles, struct areg_client *client, uint64_t generation);
void handles_fini(struct handles *handles);

#endif
