#include "server/store/inventory.h"

#include "core/base/array.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "server/store/record.h"
#include "server/store/share.h"
#include "server/store/timers.h"

#include <stdlib.h>
#include <string.h>

/** The fragment of an entry, if it is not inline. */
struct fragment_name {
    uint64_t place;
    uint32_t fragment_bytes;
    bool is_handoff;
};

/** What the intact records of all slots refer to. */
struct inventory {
    uint64_t register_count; /* with the timers */
    uint64_t entry_count;
    uint64_t fragment_bytes;
    uint64_t handoff_bytes;
    struct fragment_name *names;
    size_t name_count;
    size_t name_room;
    struct tombstone_counts tombstones;
    size_t found_count;    /* by visit_fragments(): the names of fragments that are stored */
    uint64_t shared_bytes; /* likewise: of the names beyond the first */
};

static enum areg_error inventory_add(struct inventory *inventory, const struct stored_register *found)
{
    inventory->register_count++;
    inventory->entry_count += found->entry_count;
    inventory->handoff_bytes += register_handoff_bytes(found);
    for (uint32_t i = 0; i < store_fragment_count(found); i++) {
        const struct stored_entry *const entry = store_fragment_at(found, i);
        inventory->fragment_bytes += entry->fragment_bytes;
        if (entry->place == PLACE_INLINE)
            continue;
        if (!array_grow((void **)&inventory->names, inventory->name_count, &inventory->name_room,
                        sizeof *inventory->names))
            return AREG_ENOMEM;
        inventory->names[inventory->name_count++] =
            (struct fragment_name){entry->place, entry->fragment_bytes, i >= found->entry_count};
    }
    return AREG_OK;
}

void tombstones_note(struct tombstone_counts *counts, struct slice table_key, const struct stored_register *found)
{
    if (!register_is_deleted(found) || table_key.bytes < SLOT_BYTES)
        return;
    uint32_t slot = 0;
    for (int i = 0; i < SLOT_BYTES; i++)
        slot = slot << 8 | table_key.at[i];
    if (counts->slot_count == 0 || counts->slots[counts->slot_count - 1] != slot) {
        if (counts->slot_count == sizeof counts->slots / sizeof counts->slots[0])
            return; /* No host writes such an index. */
        counts->slots[counts->slot_count] = slot;
        counts->counts[counts->slot_count++] = 0;
    }
    counts->counts[counts->slot_count - 1]++;
}

/** Add the records from `first` on that sort before `end` (empty: all). AREG_ECORRUPT at the first corrupt one. */
static enum areg_error inventory_take(struct inventory *inventory, struct store_txn *txn, struct slice first,
                                      struct slice end)
{
    uint8_t room[SLOT_BYTES + STORE_TIMER_ID_BYTES_MAX + 1]; /* 1: for the successor of a key */
    for (struct slice from = first;;) {
        struct slice table_key;
        struct slice record;
        struct slice key_kept;
        struct stored_register found;
        enum areg_error error = txn->store->backend->seek(txn, TABLE_REGISTERS, from, 0, &table_key, &record);
        if (error)
            return error == AREG_ENOTFOUND ? AREG_OK : error;
        if (end.bytes > 0 && slice_compare(table_key, end) >= 0)
            return AREG_OK;
        error = table_key.bytes < sizeof room ? register_decode(record, &key_kept, &found) : AREG_ECORRUPT;
        if (error == AREG_OK)
            error = inventory_add(inventory, &found);
        if (error)
            return error;
        tombstones_note(&inventory->tombstones, table_key, &found);
        memcpy(room, table_key.at, table_key.bytes);
        room[table_key.bytes] = 0;
        from = slice_borrow(room, table_key.bytes + 1);
    }
}

static int name_compare(const void *left, const void *right)
{
    const uint64_t a = ((const struct fragment_name *)left)->place;
    const uint64_t b = ((const struct fragment_name *)right)->place;
    return u64_compare(a, b);
}

/** Replace `*number` by that of the first stored fragment from there on. */
static enum areg_error find_fragment(struct store_txn *txn, uint64_t *number)
{
    uint8_t at[FRAGMENT_KEY_BYTES];
    struct slice key;
    struct slice value;
    const enum areg_error error =
        txn->store->backend->seek(txn, TABLE_FRAGMENTS, fragment_key(*number, at), 0, &key, &value);
    if (error == AREG_OK)
        *number = fragment_number(key);
    return error;
}

typedef enum areg_error fragment_fn(struct store_txn *txn, uint64_t number, uint32_t name_count);

/** Call `each` for the stored fragments, with the number of entries that name them. */
static enum areg_error visit_fragments(struct store_txn *txn, struct inventory *inventory, fragment_fn *each)
{
    const struct fragment_name *const names = inventory->names;
    if (inventory->name_count > 0)
        qsort(inventory->names, inventory->name_count, sizeof *names, name_compare);
    size_t next = 0;
    for (uint64_t number = 1;; number++) {
        enum areg_error error = find_fragment(txn, &number);
        if (error)
            return error == AREG_ENOTFOUND ? AREG_OK : error;
        uint32_t name_count = 0;
        for (; next < inventory->name_count && names[next].place <= number; next++) {
            if (names[next].place == number && ++name_count > 1) {
                inventory->shared_bytes += names[next].fragment_bytes;
                inventory->handoff_bytes -= names[next].is_handoff ? names[next].fragment_bytes : 0;
            }
        }
        inventory->found_count += name_count;
        error = each(txn, number, name_count);
        if (error)
            return error;
    }
}

/* ---------------------------------------------------------------- the recount */

static const uint8_t SMALLEST_KEY[] = {0};

enum areg_error inventory_recount(struct store_txn *txn, struct slice first)
{
    struct inventory inventory = {0};
    enum areg_error error = inventory_take(&inventory, txn, first, (struct slice){0});
    if (error == AREG_OK)
        error = inventory_take(&inventory, txn, slice_borrow(SMALLEST_KEY, sizeof SMALLEST_KEY), first);
    if (error == AREG_OK) {
        error = visit_fragments(txn, &inventory, share_correct);
        txn->state.entry_count = inventory.entry_count;
        txn->state.fragment_bytes = inventory.fragment_bytes;
        txn->state.handoff_bytes = inventory.handoff_bytes;
        txn->state.shared_bytes = inventory.shared_bytes;
        if (error == AREG_OK)
            error = tombstones_set(txn, &inventory.tombstones);
    } else if (error == AREG_ECORRUPT) {
        error = AREG_OK;
    }
    free(inventory.names);
    return error;
}

/* ---------------------------------------------------------------- invariants */

static enum areg_error check_names(struct store_txn *txn, uint64_t number, uint32_t name_count)
{
    uint32_t share_count;
    const enum areg_error error = share_count_get(txn, number, &share_count);
    CHECK(name_count > 0);
    CHECK(error || share_count == name_count - 1);
    return error;
}

static void check_tombstones(struct store_txn *txn, const struct tombstone_counts *found, uint64_t stored_sum)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i < found->slot_count; i++) {
        uint64_t count;
        const enum areg_error error = store_tombstones_get(txn, found->slots[i], &count);
        CHECK(error == AREG_OK && count == found->counts[i]);
        sum += count;
    }
    CHECK(sum == stored_sum);
}

/* The reverse does not hold: a timer may be deleted before its entry. */
static void check_timers(struct store_txn *txn, uint64_t stored_count)
{
    uint64_t count = 0;
    for (struct store_timer timer = store_timer_before(0); store_timer_next(txn, &timer) == AREG_OK; count++) {
        struct slice key;
        struct stored_register found;
        const enum areg_error error = store_timer_register(txn, &timer, &key, &found);
        CHECK(error == AREG_OK && store_timer_entry(&found, timer.due_ms));
    }
    CHECK(count == stored_count);
}

void store_check_invariants(struct store_txn *txn)
{
    struct inventory inventory = {0};
    struct store_stats stats;
    enum areg_error error = store_stats_get(txn, &stats);
    if (error == AREG_OK)
        error = inventory_take(&inventory, txn, slice_borrow(SMALLEST_KEY, sizeof SMALLEST_KEY), (struct slice){0});
    if (error == AREG_OK)
        error = visit_fragments(txn, &inventory, check_names);
    CHECK(error == AREG_OK);
    CHECK(inventory.found_count == inventory.name_count);
    CHECK(inventory.register_count == stats.register_count + stats.timer_count);
    CHECK(inventory.entry_count == stats.entry_count);
    CHECK(inventory.handoff_bytes == stats.handoff_bytes);
    CHECK(inventory.shared_bytes == stats.shared_bytes);
    CHECK(inventory.fragment_bytes == stats.fragment_bytes + stats.shared_bytes);
    check_tombstones(txn, &inventory.tombstones, stats.tombstone_count);
    check_timers(txn, stats.timer_count);
    free(inventory.names);
}
