/*
 * The host's running time, on which TTLs count down (docs/internals/expiry.md, "The running time"). Only the writer
 * advances it. While the store has timers, it also does so at regular *beats*, which wake the task that deletes keys.
 */
#include "core/minmax.h"
#include "core/plant.h"
#include "server/replica/engine.h"

#define MS UINT64_C(1000000)
#define BEAT_NS (100 * MS)
/* A longer step of the monotonic clock may be a jump, so it counts as this. */
#define STEP_NS_MAX (1000 * MS)
/* The time that a crash of an idle host may add to a TTL. */
#define KEEP_MS UINT64_C(60000)

void running_time_load(struct running_time *time, struct store_txn *txn)
{
    time->ns = store_time_stored_ms(txn) * MS;
    time->has_timers = time->will_have_timers = store_has_timers(txn);
    store_time_set(txn, time->ns / MS);
}

void running_time_advance(struct running_time *time, struct store_txn *txn, uint64_t now_ns)
{
    if (now_ns <= time->clock_ns)
        return;
    if (time->clock_ns > 0)
        time->ns += u64_min(now_ns - time->clock_ns, PLANTED(PLANT_EXPIRY_FOLLOWS_JUMP) ? UINT64_MAX : STEP_NS_MAX);
    time->clock_ns = now_ns;
    store_time_set(txn, time->ns / MS);
}

uint64_t running_time_wake_ns(const struct running_time *time)
{
    return time->has_timers ? time->beat_ns : UINT64_MAX;
}

void running_time_tick(struct running_time *time, struct store_txn *txn, uint64_t now_ns)
{
    running_time_advance(time, txn, now_ns);
    if (now_ns < running_time_wake_ns(time))
        return;
    time->beat_ns = now_ns + BEAT_NS;
    time->is_beating = true;
    if (store_time_ms(txn) >= store_time_stored_ms(txn) + KEEP_MS)
        store_time_keep(txn);
}

void running_time_settle(struct running_time *time, bool is_committed)
{
    /* The beat after the last timer lets the task update its status. */
    time->has_beaten = time->is_beating || (is_committed && time->has_timers && !time->will_have_timers);
    time->is_beating = false;
    if (time->has_beaten)
        atomic_fetch_add(&time->beat_count, 1);
    time->has_timers = time->will_have_timers = is_committed ? time->will_have_timers : time->has_timers;
}

bool replica_has_beaten(const struct replica *replica)
{
    return replica->time.has_beaten;
}

uint64_t replica_beat_count(const struct replica *replica)
{
    return atomic_load(&replica->time.beat_count);
}
