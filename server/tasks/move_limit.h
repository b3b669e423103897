/*
 * How many registers a worker moves at a time. Too many concurrent moves only queue up, and delay clients. So the limit
 * falls while moves take several times as long as the fastest ones, and rises otherwise.
 *
 * The shards of a pool share that fastest time, because a short transfer may run entirely in the queue of the others.
 * Another pool, or a later change, may have other sizes and distances, and is measured anew.
 */
#ifndef SERVER_TASKS_MOVE_LIMIT_H
#define SERVER_TASKS_MOVE_LIMIT_H

#include "core/base/minmax.h"
#include "core/limits.h"

/*
 * A move has queued if it takes this many times as long as the fastest moves. Their time is the lowest moving average,
 * because a single move may have needed no flush. Larger values also take longer without any queue, so this rule
 * leaves MOVE_COUNT_FIRST moves.
 */
enum { MOVE_QUEUED_FACTOR = 4, MOVE_MEAN_COUNT = 8 };
/* Hosts are overloaded if a move takes this much longer than twice the fastest one. That rule leaves one move. */
#define MOVE_OVERLOADED_NS UINT64_C(50000000)
/* After this time without a move, the next one counts as part of a later change. */
#define MOVE_PAUSE_NS UINT64_C(5000000000)
enum { MOVE_COUNT_FIRST = 4 };
/* The limit rises once for so many fast moves. A faster rise would build a long queue before any move has shown it. */
enum { MOVE_COUNT_PER_RISE = 4 };

struct move_limit {
    unsigned count;      /* from 1 to TRANSFER_INFLIGHT_MAX */
    unsigned fast_count; /* moves that have not queued */
    uint32_t pool_first; /* the first shard of the latest transfer's pool */
    uint64_t least_ns;   /* the duration of the fastest move; UINT64_MAX: there was none */
    uint64_t mean_ns;    /* the moving average of the durations */
    uint64_t least_mean_ns;
    uint64_t end_ns; /* of the latest move */
};

static inline struct move_limit move_limit_begin(void)
{
    return (struct move_limit){.count = MOVE_COUNT_FIRST, .least_ns = UINT64_MAX};
}

static inline void move_limit_note_transfer(struct move_limit *limit, uint32_t pool_first)
{
    if (pool_first != limit->pool_first)
        limit->least_ns = UINT64_MAX;
    limit->pool_first = pool_first;
}

/** Call for each successful move. */
static inline void move_limit_note_move(struct move_limit *limit, uint64_t begin_ns, uint64_t end_ns)
{
    const uint64_t took_ns = end_ns - begin_ns;
    if (limit->least_ns == UINT64_MAX || begin_ns > limit->end_ns + MOVE_PAUSE_NS)
        limit->least_ns = limit->mean_ns = limit->least_mean_ns = took_ns;
    limit->least_ns = u64_min(limit->least_ns, took_ns);
    limit->mean_ns = ((MOVE_MEAN_COUNT - 1) * limit->mean_ns + took_ns) / MOVE_MEAN_COUNT;
    limit->least_mean_ns = u64_min(limit->least_mean_ns, limit->mean_ns);
    limit->end_ns = end_ns;
    if (took_ns > 2 * limit->least_ns + MOVE_OVERLOADED_NS)
        limit->count -= limit->count > 1;
    else if (took_ns > MOVE_QUEUED_FACTOR * limit->least_mean_ns && limit->count >= MOVE_COUNT_FIRST)
        limit->count -= limit->count > MOVE_COUNT_FIRST;
    else if (++limit->fast_count % MOVE_COUNT_PER_RISE == 0)
        limit->count += limit->count < TRANSFER_INFLIGHT_MAX;
}

#endif
