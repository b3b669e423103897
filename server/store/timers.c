/*
 * The index of due times (docs/internals/store.md, "Timers").
 *
 * A timer is an empty register in slot 0, which no configuration has. So it is logged, checked and counted like any
 * other register, and its damage costs only itself. Its key says all: the due time, the slot, and the register's key.
 */
#include "server/store/timers.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "server/store/record.h"

#include <string.h>

enum { DUE_BYTES = 8, TIMER_KEY_BYTES_MAX = SLOT_BYTES + STORE_TIMER_ID_BYTES_MAX };

static_assert(STORE_TIMER_ID_BYTES_MAX == DUE_BYTES + SLOT_BYTES + KEY_SORT_BYTES_MAX, "a due time and a table key");

/* ---------------------------------------------------------------- the running time */

uint64_t store_time_ms(const struct store_txn *txn)
{
    return txn->time_ms;
}

uint64_t store_time_stored_ms(const struct store_txn *txn)
{
    CHECK(txn->mode == STORE_WRITE);
    return txn->state.time_ms;
}

void store_time_set(struct store_txn *txn, uint64_t time_ms)
{
    CHECK(txn->mode == STORE_WRITE);
    txn->time_ms = time_ms;
    atomic_store(&txn->store->time_ms, time_ms);
}

void store_time_keep(struct store_txn *txn)
{
    CHECK(txn->mode == STORE_WRITE);
    txn->state_changed = txn->has_host_change = true;
}

bool store_has_timers(const struct store_txn *txn)
{
    CHECK(txn->mode == STORE_WRITE);
    return txn->state.timer_count > 0;
}

/* ---------------------------------------------------------------- due times */

static bool is_intent(const struct entry *entry)
{
    return lineage_attributes(entry->lineage).intent.timer_ms > 0;
}

/*
 * Whether only locks and rollbacks lead from one entry to the other. A handle's writes for transactions have a writer
 * of their own, so none of them is a renewal, and a commit changes the visible tag.
 */
static bool has_same_ttl(const struct entry *former, const struct entry *added)
{
    return (is_intent(former) || is_intent(added)) && lineage_follows(added->lineage, former->lineage) &&
           tag_equal(lineage_visible_tag(former->lineage, former->tag),
                     lineage_visible_tag(added->lineage, added->tag));
}

/* A due time of 0 is none. */
static uint64_t earlier_ms(uint64_t a_ms, uint64_t b_ms)
{
    return a_ms && b_ms ? u64_min(a_ms, b_ms) : u64_max(a_ms, b_ms);
}

/* The time is rounded down, so one more millisecond keeps the timer from being early. 0: the entry has no timer. */
static uint64_t due_ms_of(const struct store_txn *txn, const struct entry *added)
{
    const struct attributes attributes = lineage_attributes(added->lineage);
    const uint64_t ttl_ms = attributes.intent.timer_ms ? attributes.intent.timer_ms : attributes.ttl_ms;
    return ttl_ms ? txn->time_ms + 1 + (added->ttl_left_ms ? u64_min(added->ttl_left_ms, ttl_ms) : ttl_ms) : 0;
}

/* The time that a sender names is out of date on arrival, so the host prefers its own count of the same TTL. */
void timers_set_due(const struct store_txn *txn, const struct stored_register *before, struct stored_entry *added)
{
    const struct entry *entry = &added->entry;
    added->due_ms = due_ms_of(txn, entry);
    added->locked_due_ms = 0;
    if (added->due_ms == 0)
        return;
    uint64_t *value_due_ms = is_intent(entry) ? &added->locked_due_ms : &added->due_ms;
    for (const struct stored_entry *held = before->entries; held < before->entries + before->entry_count; held++)
        if (held->due_ms > 0 && (slice_equal(held->entry.lineage, entry->lineage) || has_same_ttl(&held->entry, entry)))
            *value_due_ms = earlier_ms(*value_due_ms, is_intent(&held->entry) ? held->locked_due_ms : held->due_ms);
    added->due_ms = u64_max(added->due_ms, txn->time_ms + 1); /* The task has passed earlier times. */
}

/* 1 means that the time is over. */
void timers_show_left(const struct store_txn *txn, struct stored_register *found)
{
    for (struct stored_entry *stored = found->entries; stored < found->entries + found->entry_count; stored++)
        if (stored->due_ms > 0)
            stored->entry.ttl_left_ms = u64_min(u64_max(stored->due_ms, txn->time_ms) - txn->time_ms + 1, TTL_MS_MAX);
}

/* ---------------------------------------------------------------- the index */

struct timer_key {
    uint8_t at[TIMER_KEY_BYTES_MAX + 1]; /* 1: for the key's successor */
    size_t bytes;
};

static struct timer_key timer_key(struct slice id)
{
    struct timer_key key = {.bytes = SLOT_BYTES + id.bytes};
    CHECK(id.bytes <= STORE_TIMER_ID_BYTES_MAX);
    if (id.bytes > 0)
        memcpy(key.at + SLOT_BYTES, id.at, id.bytes);
    return key;
}

struct store_timer store_timer_before(uint64_t due_ms)
{
    struct store_timer timer = {.due_ms = due_ms, .id_bytes = DUE_BYTES};
    fragment_key(due_ms, timer.id);
    return timer;
}

static struct store_timer timer_of(struct slice table_key, uint64_t due_ms)
{
    struct store_timer timer = store_timer_before(due_ms);
    memcpy(timer.id + DUE_BYTES, table_key.at, table_key.bytes);
    timer.id_bytes += table_key.bytes;
    return timer;
}

enum areg_error store_timer_next(struct store_txn *txn, struct store_timer *timer)
{
    struct timer_key from = timer_key(store_timer_id(timer));
    struct slice key;
    struct slice record;
    const enum areg_error error = txn->store->backend->seek(txn, TABLE_REGISTERS, slice_borrow(from.at, from.bytes + 1),
                                                            SLOT_BYTES, &key, &record);
    if (error)
        return error;
    if (key.bytes <= SLOT_BYTES + DUE_BYTES + SLOT_BYTES || key.bytes > TIMER_KEY_BYTES_MAX)
        return AREG_ECORRUPT;
    timer->id_bytes = key.bytes - SLOT_BYTES;
    memcpy(timer->id, key.at + SLOT_BYTES, timer->id_bytes);
    timer->due_ms = fragment_number(slice_borrow(timer->id, DUE_BYTES));
    timer->slot = (uint32_t)fragment_number(slice_borrow(timer->id + DUE_BYTES, SLOT_BYTES));
    return AREG_OK;
}

enum areg_error store_timer_register(struct store_txn *txn, const struct store_timer *timer, struct slice *key,
                                     struct stored_register *found)
{
    return register_at(txn, slice_borrow(timer->id + DUE_BYTES, timer->id_bytes - DUE_BYTES), key, found);
}

static void count_timer(struct store_txn *txn, int more_count)
{
    txn->state.timer_count += (uint64_t)more_count;
    txn->state.register_count += (uint64_t)more_count;
    txn->state_changed = true;
}

static enum areg_error timer_add(struct store_txn *txn, struct slice id)
{
    static const struct stored_register empty;
    const struct timer_key key = timer_key(id);
    uint8_t record[REGISTER_FIXED_BYTES_MAX];
    const size_t record_bytes = register_head_encode((struct slice){0}, &empty, record, sizeof record);
    struct slice former;
    uint8_t *room;
    enum areg_error error = txn->store->backend->get(txn, TABLE_REGISTERS, slice_borrow(key.at, key.bytes), &former);
    if (error != AREG_ENOTFOUND) /* A corrupt record may have left it behind. */
        return error;
    error = txn->store->backend->put(txn, TABLE_REGISTERS, slice_borrow(key.at, key.bytes), record_bytes, &room);
    if (error)
        return error;
    memcpy(room, record, record_bytes);
    count_timer(txn, 1);
    return AREG_OK;
}

enum areg_error store_timer_delete(struct store_txn *txn, struct slice id)
{
    const struct timer_key key = timer_key(id);
    struct slice record;
    CHECK(txn->mode == STORE_WRITE);
    if (txn->failed)
        return txn->failed;
    const enum areg_error error =
        txn->store->backend->get(txn, TABLE_REGISTERS, slice_borrow(key.at, key.bytes), &record);
    if (error)
        return error == AREG_ENOTFOUND ? AREG_OK : error;
    txn->failed = txn->store->backend->del(txn, TABLE_REGISTERS, slice_borrow(key.at, key.bytes));
    count_timer(txn, -1);
    return txn->failed;
}

/* ---------------------------------------------------------------- following a register */

const struct stored_entry *store_timer_entry(const struct stored_register *of, uint64_t due_ms)
{
    for (uint32_t i = of->entry_count; i-- > 0 && tag_compare(of->entries[i].entry.tag, of->confirmed) >= 0;)
        if (of->entries[i].due_ms == due_ms)
            return &of->entries[i];
    return NULL;
}

/** Apply `change` to the timers that `of` has, and `other` lacks. */
static enum areg_error for_difference(struct store_txn *txn, struct slice table_key, const struct stored_register *of,
                                      const struct stored_register *other,
                                      enum areg_error (*change)(struct store_txn *txn, struct slice id))
{
    enum areg_error error = AREG_OK;
    for (uint32_t i = 0; i < of->entry_count && error == AREG_OK; i++) {
        const uint64_t due_ms = of->entries[i].due_ms;
        if (due_ms == 0 || !store_timer_entry(of, due_ms) || (other && store_timer_entry(other, due_ms)))
            continue;
        const struct store_timer timer = timer_of(table_key, due_ms);
        error = change(txn, store_timer_id(&timer));
    }
    return error;
}

enum areg_error timers_follow(struct store_txn *txn, struct slice table_key, const struct stored_register *before,
                              const struct stored_register *after)
{
    const enum areg_error error = for_difference(txn, table_key, before, after, store_timer_delete);
    return error || !after ? error : for_difference(txn, table_key, after, before, timer_add);
}
