/*
 * How many of a worker's jobs list keys at a time. A page with values keeps every member busy for milliseconds, and a
 * change begins in all shards of a pool at once. Clients would wait behind all those listings.
 *
 * While enough listed keys wait for their moves, listings are rare. They still go on, so that every job gets its turn.
 */
#ifndef SERVER_TASKS_LISTING_LIMIT_H
#define SERVER_TASKS_LISTING_LIMIT_H

#include "core/base/minmax.h"

enum { LISTING_COUNT_MAX = 2 };
/* After this time a listing no longer counts, because the members of its shard may be down. */
#define LISTING_LATE_NS UINT64_C(100000000)
/* The keys of so many other jobs are enough. Listings then begin at this interval. */
enum { LISTED_JOB_COUNT_ENOUGH = 2 };
#define LISTING_RARE_NS UINT64_C(50000000)

struct listing_limit {
    uint64_t begin_ns;                   /* of the latest listing */
    uint64_t free_ns[LISTING_COUNT_MAX]; /* from when each place is free */
};

/** The time from which another listing may begin, if `listed_count` other jobs have keys that wait. */
static inline uint64_t listing_limit_free_ns(const struct listing_limit *limit, unsigned listed_count)
{
    uint64_t free_ns = UINT64_MAX;
    for (unsigned i = 0; i < LISTING_COUNT_MAX; i++)
        free_ns = u64_min(free_ns, limit->free_ns[i]);
    return listed_count < LISTED_JOB_COUNT_ENOUGH ? free_ns : u64_max(free_ns, limit->begin_ns + LISTING_RARE_NS);
}

static inline void listing_limit_note_begin(struct listing_limit *limit, uint64_t begin_ns)
{
    limit->begin_ns = begin_ns;
    for (unsigned i = 0; i < LISTING_COUNT_MAX; i++) {
        if (limit->free_ns[i] <= begin_ns) {
            limit->free_ns[i] = begin_ns + LISTING_LATE_NS;
            return;
        }
    }
}

/** Call for each listing that has ended, with the time that listing_limit_note_begin() was given. */
static inline void listing_limit_note_end(struct listing_limit *limit, uint64_t begin_ns)
{
    for (unsigned i = 0; i < LISTING_COUNT_MAX; i++) {
        if (limit->free_ns[i] == begin_ns + LISTING_LATE_NS) {
            limit->free_ns[i] = 0;
            return;
        }
    }
}

#endif
