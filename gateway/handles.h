/*
 * The pool of client handles that requests borrow, on up to one hub for each core (areg.h).
 *
 * A hub is filled before the next one is used, so that small requests share packets. One large transfer fills a hub.
 */
#ifndef GATEWAY_HANDLES_H
#define GATEWAY_HANDLES_H

#include <areg.h>

#include <pthread.h>

/** The handles of one hub. */
struct hub_handles {
    struct areg_client **idle; /* a stack */
    size_t idle_count;
    size_t idle_room;
    size_t unused_count;        /* at its bottom, since the last refresh */
    unsigned load;              /* of the lent ones */
    struct areg_client *keeper; /* for handles_tend(), while a hub other than hub 0 is in use; else NULL */
};

/** A zeroed pool is empty. It lends nothing before handles_refresh(), and `hub_count` must be set by then. */
struct handles {
    pthread_mutex_t lock;
    struct areg_client *model; /* is only cloned */
    uint64_t generation;       /* counts handles_replace() */
    unsigned hub_count;
    struct hub_handles hubs[AREG_HUB_COUNT_MAX];
};

/** What the pool must know of a handle that it has lent. */
struct loan {
    bool is_large; /* the borrower sets it before handles_take(): the handle is for a large transfer */
    unsigned hub_index;
    uint64_t generation;
};

/**
 * Clone new handles from this one, and close those that were idle since the last refresh. An idle handle does not
 * follow changes of the cluster, so all hosts that it has found may be gone.
 */
void handles_refresh(struct handles *handles, struct areg_client *current);
/** The same, but close all other handles: the idle ones now, and the lent ones when they return. */
void handles_replace(struct handles *handles, struct areg_client *current);
/** Send what the further hubs still have for slow hosts. For the thread that refreshes, many times a second. */
void handles_tend(struct handles *handles);
/** NULL: out of memory. */
struct areg_client *handles_take(struct handles *handles, struct loan *loan);
/** The handle is for a large transfer after all. True: its hub has more of those than another one. */
bool handles_enlarge(struct handles *handles, struct loan *loan);
/* Both end the loan, and allow NULL. */
void handles_give(struct handles *handles, struct areg_client *client, struct loan loan);
void handles_close(struct handles *handles, struct areg_client *client, struct loan loan);
/** A handle that its caller keeps and closes. It is outdated when handles_generation() has changed. NULL: no memory. */
struct areg_client *handles_clone(struct handles *handles, unsigned hub_index);
uint64_t handles_generation(struct handles *handles);
/** The hubs that have handles now. */
unsigned handles_hub_count(struct handles *handles);
void handles_fini(struct handles *handles);

#endif
