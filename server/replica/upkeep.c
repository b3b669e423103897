/*
 * A host's background work: dropping superseded entries, and deleting retired configurations. Each tick
 * does a bounded amount, so that it never delays requests for long.
 */
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/plant.h"
#include "server/dap/history.h"
#include "server/dap/list.h"
#include "server/replica/engine.h"
#include "server/replica/keep.h"

#include <string.h>

/* Registers to look at in one tick: bounds the time that puts wait for it. */
enum { SWEEP_PER_TICK = 256 };
/* The same for the records of retired configurations. */
enum { REMOVE_PER_TICK = 64 };
/*
 * The entries of a retired configuration are deleted at this rate, which is that of a fast transfer. Ticks come with
 * the commits of clients, so a busy host deletes a few at a time, and an idle one up to the limit.
 */
enum { DELETE_PER_S = 25000, DELETE_PER_TICK_MIN = 64, DELETE_PER_TICK_MAX = 512 };
#define DELETE_NS (UINT64_C(1000000000) / DELETE_PER_S)
#define MISSED_REPEAT_NS UINT64_C(1000000000)
/* A compaction gets so long to free space. Afterwards puts fail at once, until one has done so. */
#define HOLD_NS UINT64_C(8000000000)
/* Clients that work reconnect within seconds, and send what they have queued. */
#define DOUBT_NS UINT64_C(60000000000)

/* ---------------------------------------------------------------- planning */

/* If all hosts were set back together, nothing shows it. So for a while after any start, the directory may be old. */
struct seat upkeep_seat(struct replica *replica, const struct membership *membership, struct store_txn *txn,
                        struct slice key, uint64_t now_ns)
{
    struct seat seat = seat_of(membership, txn);
    if (replica->doubt_end_ns == 0)
        replica->doubt_end_ns = now_ns + DOUBT_NS;
    seat.may_be_old = seat.is_restored || (seat.slot <= replica->found_slot && now_ns < replica->doubt_end_ns);
    seat.confirmed = sweep_confirmed(&replica->sweep, seat.slot, key);
    return seat;
}

/* Look at every register, some in each tick. */
static void begin_recovery(struct recovery_scan *scan)
{
    scan->slot = 0;
    scan->after = (struct slice){0};
    scan->is_done = false;
    scan->is_wanted_again = false;
}

void upkeep_plan_sweep(struct replica *replica, const struct membership *membership, struct slice key,
                       struct tag confirmed, uint64_t now_ns)
{
    const uint64_t due_ns = now_ns + replica->grace_ns;
    if (sweep_add(&replica->sweep, membership->slot, key, confirmed, due_ns))
        return;
    /* The queue is full, or memory ran out: let the scan find the superseded entries. */
    if (replica->recovery.is_done)
        begin_recovery(&replica->recovery);
    else
        replica->recovery.is_wanted_again = true;
}

static uint64_t count_kept_tombstones(const struct config_snapshot *configs, struct store_txn *txn)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; configs && i < configs->joined_count; i++) {
        const struct config_entry *entry = &configs->joined[i];
        uint64_t count;
        if (entry->kind < POOL_TRANSACTIONAL && entry->next == LINK_NONE &&
            store_tombstones_get(txn, entry->slot, &count) == AREG_OK)
            sum += count;
    }
    return sum;
}

bool upkeep_holds_claim(struct replica *replica, const struct seat *seat, uint64_t now_ns)
{
    if (!list_expects_compaction(seat, 0) ||
        !list_expects_compaction(seat, count_kept_tombstones(replica->snapshot, seat->txn)))
        return false;
    if (replica->held_since_ns == 0)
        replica->held_since_ns = now_ns;
    return now_ns < replica->held_since_ns + HOLD_NS;
}

void upkeep_count_trims(struct replica *replica, const struct answer_effect *effect)
{
    replica->counters->uncommitted.trims += effect->trim_count;
    replica->counters->uncommitted.trims_forced += effect->forced_count;
}

/* ---------------------------------------------------------------- sweeping */

/* One report starts a survey of all registers, so further ones can wait. */
void upkeep_report_missed(struct replica *replica, struct membership *membership, uint64_t now_ns)
{
    if (membership->missed_ns != 0 && now_ns < membership->missed_ns + MISSED_REPEAT_NS)
        return;
    membership->missed_ns = now_ns;
    suspects_add(&replica->suspects, (struct suspect){.slot = membership->slot});
}

void upkeep_report_early_handoff(struct replica *replica, struct membership *membership, uint64_t now_ns)
{
    if (membership->handoff_ns != 0 && now_ns < membership->handoff_ns + MISSED_REPEAT_NS)
        return;
    membership->handoff_ns = now_ns;
    suspects_add(&replica->suspects, (struct suspect){.slot = membership->slot, .is_early_handoff = true});
}

static enum areg_error sweep_due(struct replica *replica, struct store_txn *txn, uint64_t now_ns, bool is_stopping)
{
    for (unsigned taken = 0; taken < SWEEP_PER_TICK; taken++) {
        const struct sweep_item *item = sweep_take(&replica->sweep, is_stopping ? UINT64_MAX - 1 : now_ns);
        if (!item)
            break;
        struct membership *membership = memberships_from(&replica->memberships, item->slot);
        if (!membership || membership->slot != item->slot || membership->stage >= MEMBERSHIP_RETIRED)
            continue;
        const struct seat seat = upkeep_seat(replica, membership, txn, item->key, now_ns);
        struct answer_effect effect;
        const enum areg_error error = membership->answer->sweep(&seat, item->key, item->superseded, &effect);
        /* Skip a corrupt record, and continue with the others. */
        if (error != AREG_OK && error != AREG_ECORRUPT)
            return error;
        if (error == AREG_OK)
            upkeep_count_trims(replica, &effect);
        if (effect.is_missed)
            upkeep_report_missed(replica, membership, now_ns);
    }
    return AREG_OK;
}

enum areg_error replica_sweep_at_stop(struct replica *replica, struct store *store, uint64_t now_ns)
{
    enum areg_error error = AREG_OK;
    while (error == AREG_OK && sweep_wake_ns(&replica->sweep) != UINT64_MAX) {
        struct store_txn *txn;
        error = store_begin(store, STORE_WRITE, &txn);
        if (error != AREG_OK)
            break;
        error = sweep_due(replica, txn, now_ns, true);
        if (error == AREG_OK)
            error = store_commit(txn);
        else
            store_abort(txn);
    }
    return error;
}

struct recovery_visit {
    struct replica *replica;
    const struct membership *membership;
    uint64_t now_ns;
    unsigned visit_count;
    bool has_stopped;
    size_t last_bytes;
    uint8_t last[AREG_KEY_BYTES_MAX];
};

static bool recover_one(struct slice key, const struct stored_register *found, void *arg)
{
    struct recovery_visit *visit = arg;
    if (visit->visit_count == SWEEP_PER_TICK) {
        visit->has_stopped = true;
        return false;
    }
    visit->visit_count++;
    if (found && found->entry_count > 0 && tag_compare(found->entries[0].entry.tag, found->confirmed) < 0)
        upkeep_plan_sweep(visit->replica, visit->membership, key, found->confirmed, visit->now_ns);
    memcpy(visit->last, key.at, key.bytes);
    visit->last_bytes = key.bytes;
    return true;
}

static enum areg_error recover_some(struct replica *replica, struct store_txn *txn, uint64_t now_ns)
{
    struct recovery_scan *scan = &replica->recovery;
    const struct membership *membership = memberships_from(&replica->memberships, scan->slot);
    while (membership && membership->stage >= MEMBERSHIP_RETIRED)
        membership = memberships_from(&replica->memberships, membership->slot + 1);
    if (!membership) {
        if (scan->is_wanted_again)
            begin_recovery(scan);
        else
            scan->is_done = true;
        return AREG_OK;
    }
    if (membership->slot != scan->slot)
        scan->after = (struct slice){0};
    scan->slot = membership->slot;
    struct recovery_visit visit = {.replica = replica, .membership = membership, .now_ns = now_ns};
    const enum areg_error error =
        store_register_scan(txn, membership->slot, (struct slice){0}, scan->after, recover_one, &visit);
    if (error != AREG_OK && error != AREG_ENOTFOUND && error != AREG_ECORRUPT)
        return error;
    if (visit.has_stopped) {
        memcpy(scan->last, visit.last, visit.last_bytes);
        scan->after = slice_borrow(scan->last, visit.last_bytes);
    } else {
        scan->after = (struct slice){0};
        scan->slot++;
    }
    scan->due_ns = now_ns + replica->grace_ns / 16;
    return AREG_OK;
}

/* ---------------------------------------------------------------- deleting retired data */

struct deletion {
    struct store_txn *txn;
    struct deletion_scan *scan;
    uint64_t entry_count;
    uint64_t entry_count_max;
    unsigned deleted_count;
    bool has_stopped;
    enum areg_error error;
};

static bool delete_one(struct slice key, const struct stored_register *found, void *arg)
{
    struct deletion *deletion = arg;
    if (deletion->entry_count >= deletion->entry_count_max) {
        deletion->has_stopped = true;
        return false;
    }
    deletion->entry_count += found && found->entry_count > 0 ? found->entry_count : 1;
    memcpy(deletion->scan->last, key.at, key.bytes);
    deletion->scan->last_bytes = key.bytes;
    deletion->error = store_register_delete(deletion->txn, deletion->scan->slot, key);
    deletion->deleted_count += deletion->error == AREG_OK;
    return deletion->error == AREG_OK;
}

static bool has_to_delete(const struct replica *replica)
{
    return replica->memberships.emptied_count < replica->memberships.retired_count;
}

static void note_emptied(struct replica *replica, struct membership *membership, uint64_t remove_ns)
{
    memberships_empty(&replica->memberships, membership);
    membership->remove_ns = remove_ns;
    replica->deletion.remove_ns = u64_min(replica->deletion.remove_ns, remove_ns);
}

static enum areg_error delete_registers(struct replica *replica, struct membership *membership,
                                        struct deletion *deletion, uint64_t now_ns)
{
    struct deletion_scan *scan = deletion->scan;
    struct link link;
    bool is_kept;
    enum areg_error error = keep_has(deletion->txn, membership->slot, &is_kept);
    if (is_kept) {
        note_emptied(replica, membership, UINT64_MAX);
        return AREG_OK;
    }
    if (error == AREG_OK)
        error = store_link_get(deletion->txn, membership->slot, &link);
    if (error != AREG_OK)
        return error;
    CHECK(link.status == LINK_FINALIZED || PLANTED(PLANT_FINAL_TO_PENDING)); /* I10 */
    uint8_t after[AREG_KEY_BYTES_MAX];
    scan->last_bytes = scan->slot == membership->slot ? scan->last_bytes : 0;
    memcpy(after, scan->last, scan->last_bytes);
    scan->slot = membership->slot;
    error = store_register_scan(deletion->txn, scan->slot, (struct slice){0}, slice_borrow(after, scan->last_bytes),
                                delete_one, deletion);
    if (deletion->error != AREG_OK)
        error = deletion->error;
    if (error == AREG_OK && !deletion->has_stopped)
        error = store_register_delete_hidden(deletion->txn, membership->slot);
    if (error != AREG_OK && error != AREG_ECORRUPT)
        return error;
    deletion->error = AREG_OK;
    if (!deletion->has_stopped) {
        note_emptied(replica, membership, now_ns + REPLICA_LINGER_NS);
        scan->slot = 0;
    }
    return AREG_OK;
}

/* A configuration counts as one entry, too. */
static enum areg_error delete_some(struct replica *replica, struct store_txn *txn, uint64_t now_ns)
{
    struct deletion_scan *scan = &replica->deletion;
    const uint64_t owed_count = DELETE_PER_TICK_MIN + (now_ns - scan->due_ns) / DELETE_NS;
    struct deletion deletion = {.txn = txn, .scan = scan, .entry_count_max = u64_min(owed_count, DELETE_PER_TICK_MAX)};
    for (uint32_t i = 0; i < replica->memberships.count && deletion.entry_count < deletion.entry_count_max; i++) {
        struct membership *membership = replica->memberships.all[i];
        if (membership->stage != MEMBERSHIP_RETIRED)
            continue;
        const enum areg_error error = delete_registers(replica, membership, &deletion, now_ns);
        if (error != AREG_OK)
            return error;
        deletion.entry_count++;
    }
    if (deletion.deleted_count > 0)
        replica->held_since_ns = 0;
    replica->counters->uncommitted.registers_deleted += deletion.deleted_count;
    scan->due_ns = now_ns + DELETE_PER_TICK_MIN * DELETE_NS;
    return AREG_OK;
}

/* ---------------------------------------------------------------- deleting records */

static enum areg_error remove_one(struct replica *replica, struct membership *membership, struct store_txn *txn)
{
    replica->changes_configs = true;
    memberships_remove(&replica->memberships, membership);
    enum areg_error error = configurations_touch(replica, membership->shard);
    /* A host may have the history of a shard without its finalized configuration. */
    if (error == AREG_OK && map_has_dropped(map_copy_latest(&replica->map), membership->shard))
        error = history_delete(txn, membership->shard);
    return error ? error : store_config_delete(txn, membership->config.id, membership->slot);
}

/* Memberships that are due soon are removed, too, so that few commits are needed. */
static enum areg_error remove_some(struct replica *replica, struct store_txn *txn, uint64_t now_ns)
{
    struct deletion_scan *scan = &replica->deletion;
    enum areg_error error = AREG_OK;
    scan->remove_ns = UINT64_MAX;
    scan->has_removed = true;
    for (uint32_t i = 0, count = 0; i < replica->memberships.count && error == AREG_OK; i++) {
        struct membership *membership = replica->memberships.all[i];
        if (membership->stage != MEMBERSHIP_EMPTIED)
            continue;
        if (membership->remove_ns <= now_ns + REPLICA_LINGER_NS / 4 && count++ < REMOVE_PER_TICK)
            error = remove_one(replica, membership, txn);
        else
            scan->remove_ns = u64_min(scan->remove_ns, membership->remove_ns);
    }
    return error;
}

/* ---------------------------------------------------------------- time */

enum areg_error replica_tick(struct replica *replica, struct store_txn *txn, uint64_t now_ns)
{
    replica->tick_ns = now_ns;
    running_time_tick(&replica->time, txn, now_ns);
    enum areg_error error = sweep_due(replica, txn, now_ns, false);
    if (error == AREG_OK && replica->deletion.remove_ns <= now_ns)
        error = remove_some(replica, txn, now_ns);
    if (error == AREG_OK && replica->map.has_to_forget)
        error = map_copy_forget_some(replica, txn);
    if (error == AREG_OK && has_to_delete(replica) && replica->deletion.due_ns <= now_ns)
        error = delete_some(replica, txn, now_ns);
    replica->time.will_have_timers = store_has_timers(txn);
    if (error != AREG_OK || replica->recovery.is_done || replica->recovery.due_ns > now_ns)
        return error;
    return recover_some(replica, txn, now_ns);
}

uint64_t replica_wake_ns(const struct replica *replica)
{
    const uint64_t sweep_ns = u64_min(sweep_wake_ns(&replica->sweep), running_time_wake_ns(&replica->time));
    const uint64_t recovery_ns = replica->recovery.is_done ? UINT64_MAX : replica->recovery.due_ns;
    const uint64_t delete_ns = has_to_delete(replica) ? replica->deletion.due_ns : UINT64_MAX;
    const uint64_t records_ns = replica->map.has_to_forget ? replica->tick_ns : replica->deletion.remove_ns;
    return u64_min(u64_min(sweep_ns, recovery_ns), u64_min(delete_ns, records_ns));
}
