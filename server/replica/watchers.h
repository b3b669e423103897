/*
 * A host's half of WATCH (docs/internals/watch.md): a pure state machine beside the replica, for one thread at a time.
 *
 * The driver passes each WATCH that the guard and the fence admit to watchers_take(). After each commit, after such
 * requests, and at watchers_wake_ns(), it calls watchers_collect(), and only then begins the read transaction for
 * watchers_answer(). So each commit shows in a listing, or else in the ring after the listing's cursor.
 */
#ifndef SERVER_REPLICA_WATCHERS_H
#define SERVER_REPLICA_WATCHERS_H

#include "server/replica/replica.h"

enum { WATCH_RING_HINT_COUNT = 32768, WATCH_HELD_COUNT_MAX = 16384, WATCH_STEP_COUNT_MAX = 1024 };

/** Whether the fence refuses this request; `refusal` is then its reply. */
typedef bool watchers_fence_fn(const struct request *request, struct reply *refusal, void *arg);

struct watchers_options {
    struct replica *replica;  /* borrowed */
    uint64_t run;             /* different at each start */
    uint32_t ring_hint_count; /* a power of two */
    uint32_t held_count_max;
    uint32_t step_count_max; /* of one reply: about as many hints from the ring, and as many from a listing */
    watchers_fence_fn *refuses;
    void *arg;
};

/** The sender of a request, in the driver's own terms. */
struct watch_caller {
    void *peer;
    uint32_t words[3];
};

/**
 * With a cold index, a reply lists only what its request's cursor names, which the driver has passed to replica_warm().
 * Any other listing begins with the next request.
 */
enum index_state { INDEX_CACHED, INDEX_COLD };

struct watchers;

/** NULL if out of memory. It takes little until the first request. */
struct watchers *watchers_create(const struct watchers_options *options);
/** Drop all requests, and pass each `peer` to `release`. Both may be NULL. */
void watchers_destroy(struct watchers *watchers, void (*release)(void *peer));

/** Keep a copy of a valid WATCH. False: too many are waiting, or there is no memory; answer BUSY. */
bool watchers_take(struct watchers *watchers, const struct request *request, struct watch_caller caller) MUST_USE;
/** Take the replica's new hints, and end the holds that have news or are over. */
void watchers_collect(struct watchers *watchers, uint64_t now_ns);
/** 0: a request waits for watchers_answer(); UINT64_MAX: none is held. */
uint64_t watchers_wake_ns(const struct watchers *watchers);
/**
 * Look at one waiting request. False: it is held now. Otherwise it has ended with `reply`, whose cursor is lent until
 * the next call, and whose payload is counted. After an error of the store, or without memory, the reply is BUSY.
 */
bool watchers_answer(struct watchers *watchers, struct store_txn *txn, enum index_state index, uint64_t now_ns,
                     struct watch_caller *caller, struct reply *reply);

struct watch_figures {
    uint64_t held_count; /* at present */
    uint64_t request_count, overrun_count, crowded_count;
};
struct watch_figures watchers_figures(const struct watchers *watchers);

#endif
