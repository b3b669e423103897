/*
 * The host's running time, on which TTLs count down (docs/internals/expiry.md, "The running time"). Only the writer
 * advances it. While the store has timers, it also does so at regular *beats*, which wake the task that deletes keys.
 */
#include "server/replica/running_time.h"

#include "core/base/bytes.h"
#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/plant.h"
#include "server/replica/engine.h"

#define BEAT_NS (100 * MS)
/* A longer step of the monotonic clock may be a jump, so it counts as this. */
#define STEP_NS_MAX (1000 * MS)
/* The time that a crash of an idle host may add to a TTL. A share of the host's run, since it may keep crashing. */
enum { KEEP_MS_MIN = 1000, KEEP_MS_MAX = 60000, KEEP_SHARE = 8 };
/* The record of a clean stop: the running time, the boot id and the uptime. */
#define STOP_NAME "stopped"
enum { STOP_BYTES = 3 * 8 };

void running_time_load(struct running_time *time, struct store_txn *txn)
{
    time->ns = time->start_ns = store_time_stored_ms(txn) * MS;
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
    const uint64_t keep_ms = u64_max((time->ns - time->start_ns) / MS / KEEP_SHARE, KEEP_MS_MIN);
    if (store_time_ms(txn) >= store_time_stored_ms(txn) + u64_min(keep_ms, KEEP_MS_MAX))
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

enum areg_error running_time_stop(struct replica *replica, struct store_txn *txn, struct machine_moment moment)
{
    if (!store_has_timers(txn))
        return AREG_OK;
    running_time_advance(&replica->time, txn, moment.now_ns);
    store_time_keep(txn);
    uint8_t record[STOP_BYTES];
    struct bytes_writer writer = bytes_writer_on(record, sizeof record);
    bytes_put_u64(&writer, store_time_ms(txn));
    bytes_put_u64(&writer, moment.boot_id);
    bytes_put_u64(&writer, moment.uptime_ms + UPTIME_STEP_MS);
    return store_meta_put(txn, STOP_NAME, slice_borrow(record, sizeof record));
}

/* The record stays. It is out of date once a later time is stored, which the next timer does. */
void running_time_resume(struct replica *replica, struct store_txn *txn, struct machine_moment moment)
{
    struct running_time *time = &replica->time;
    struct slice record;
    time->clock_ns = moment.now_ns;
    if (store_meta_get(txn, STOP_NAME, &record) != AREG_OK)
        return;
    struct bytes_reader reader = bytes_reader_on(record.at, record.bytes);
    const uint64_t stopped_ms = bytes_get_u64(&reader);
    const uint64_t boot_id = bytes_get_u64(&reader);
    const uint64_t uptime_ms = bytes_get_u64(&reader);
    if (!bytes_reader_is_done(&reader) || stopped_ms != store_time_stored_ms(txn))
        return;
    const bool is_same_boot = boot_id != 0 && boot_id == moment.boot_id;
    const uint64_t down_ms = is_same_boot && moment.uptime_ms > uptime_ms ? moment.uptime_ms - uptime_ms : 1;
    time->ns = time->start_ns = (stopped_ms + down_ms) * MS;
    store_time_set(txn, time->ns / MS);
}

bool replica_has_beaten(const struct replica *replica)
{
    return replica->time.has_beaten;
}

uint64_t replica_beat_count(const struct replica *replica)
{
    return atomic_load(&replica->time.beat_count);
}
