/*
 * Registers and their fragments.
 *
 * A register is one record in TABLE_REGISTERS. Small fragments are inline, as long as the record fits one page; the
 * backend stores the others under a number. docs/internals/store.md gives the reasons and figures.
 */
#include "server/store/store.h"

#include "codec/checksum.h"
#include "core/base/check.h"
#include "server/store/backend.h"
#include "server/store/inventory.h"
#include "server/store/record.h"
#include "server/store/share.h"
#include "server/store/timers.h"

#include <stdlib.h>
#include <string.h>

static_assert(SLOT_BYTES + STORE_TIMER_ID_BYTES_MAX + 1 <= TABLE_KEY_BYTES_MAX,
              "a key and its successor fit the table");

/* ---------------------------------------------------------------- keys */

struct register_key {
    uint8_t at[SLOT_BYTES + STORE_TIMER_ID_BYTES_MAX + 1]; /* Walks meet timers, too. 1: for register_key_advance() */
    size_t bytes;
};

static struct register_key register_key(uint32_t slot, struct slice key)
{
    struct key_sort_form form;
    struct register_key out;
    key_sort_form(key, &form);
    for (int i = 0; i < SLOT_BYTES; i++)
        out.at[i] = (uint8_t)(slot >> (24 - 8 * i));
    memcpy(out.at + SLOT_BYTES, form.at, form.bytes);
    out.bytes = SLOT_BYTES + (size_t)form.bytes;
    return out;
}

/** Make it the smallest key that sorts after `found`. */
static void register_key_advance(struct register_key *key, struct slice found)
{
    CHECK(found.bytes < sizeof key->at);
    memcpy(key->at, found.at, found.bytes);
    key->at[found.bytes] = 0;
    key->bytes = found.bytes + 1;
}

static struct slice register_key_slice(const struct register_key *key)
{
    return slice_borrow(key->at, key->bytes);
}

struct slice fragment_key(uint64_t number, uint8_t at[FRAGMENT_KEY_BYTES])
{
    for (int i = 0; i < FRAGMENT_KEY_BYTES; i++)
        at[i] = (uint8_t)(number >> (56 - 8 * i));
    return slice_borrow(at, FRAGMENT_KEY_BYTES);
}

uint64_t fragment_number(struct slice key)
{
    uint64_t number = 0;
    for (size_t i = 0; i < key.bytes && i < FRAGMENT_KEY_BYTES; i++)
        number = number << 8 | key.at[i];
    return number;
}

/* ---------------------------------------------------------------- get */

/** Decode a record, and recover its register's key from it and `table_key`. */
static enum areg_error register_validate(struct slice table_key, struct slice record, struct slice *key,
                                         struct stored_register *found)
{
    struct slice kept;
    CHECK(table_key.bytes >= SLOT_BYTES);
    if (register_decode(record, &kept, found) != AREG_OK)
        return AREG_ECORRUPT;
    const struct slice form = slice_borrow(table_key.at + SLOT_BYTES, table_key.bytes - SLOT_BYTES);
    const bool is_short = form.bytes == KEY_SORT_BYTES_MAX;
    *key = is_short ? kept : form;
    if (is_short == (kept.bytes > 0) && key_is_valid(*key))
        return AREG_OK;
    found->entry_count = found->handoff_count = 0;
    return AREG_ECORRUPT;
}

/** The key of a record that does not decode; false if that part of it is damaged, too. */
static bool key_of_damaged(struct slice table_key, struct slice record, struct slice *key)
{
    struct key_sort_form form;
    const struct slice expected = slice_borrow(table_key.at + SLOT_BYTES, table_key.bytes - SLOT_BYTES);
    *key = expected.bytes == KEY_SORT_BYTES_MAX ? register_key_kept(record) : expected;
    if (!key_is_valid(*key))
        return false;
    key_sort_form(*key, &form);
    return slice_equal(slice_borrow(form.at, form.bytes), expected);
}

enum areg_error register_at(struct store_txn *txn, struct slice table_key, struct slice *key,
                            struct stored_register *found)
{
    found->trimmed = TAG_ZERO;
    found->confirmed = TAG_ZERO;
    found->promised = TAG_ZERO;
    found->entry_count = found->handoff_count = 0;
    struct slice record;
    enum areg_error error = txn->store->backend->get(txn, TABLE_REGISTERS, table_key, &record);
    if (error == AREG_OK)
        error = register_validate(table_key, record, key, found);
    timers_show_left(txn, found);
    return error;
}

enum areg_error store_register_get(struct store_txn *txn, uint32_t slot, struct slice key,
                                   struct stored_register *found)
{
    const struct register_key table_key = register_key(slot, key);
    return register_at(txn, register_key_slice(&table_key), &key, found);
}

/** The entry with this tag, or NULL. */
static const struct stored_entry *entry_in(const struct stored_register *in, struct tag tag)
{
    for (uint32_t i = 0; i < in->entry_count; i++) {
        if (tag_equal(in->entries[i].entry.tag, tag))
            return &in->entries[i];
    }
    return NULL;
}

const struct stored_entry *store_handoff_find(const struct stored_register *in, struct tag tag, struct voters position)
{
    for (const struct stored_entry *row = in->handoffs; row < in->handoffs + in->handoff_count; row++) {
        if (row->handoffs.bits == position.bits && tag_equal(row->entry.tag, tag))
            return row;
    }
    return NULL;
}

uint64_t store_share_of(const struct stored_entry *entry)
{
    /* The page cache may still have a fragment that the scrub has found damaged on the disk. */
    return entry->place == PLACE_INLINE || (entry->entry.flags & ENTRY_DAMAGED) ? 0 : entry->place;
}

enum areg_error store_fragment_verify(struct store_txn *txn, const struct stored_entry *entry)
{
    uint32_t checksum;
    enum areg_error error = AREG_OK;
    if (entry->place == PLACE_INLINE || entry->fragment_bytes == 0)
        checksum = checksum_fragment(entry->payload);
    else
        error = txn->store->backend->fragment_checksum(txn, entry->place, entry->fragment_bytes, &checksum);
    if (error)
        return error;
    return checksum == entry->entry.fragment_checksum ? AREG_OK : AREG_ECORRUPT;
}

bool store_fragments_match(const struct store *store)
{
    return !store->has_other_fragments;
}

void store_fragments_probe(struct store_txn *txn, struct fragment_probe *probes, unsigned count)
{
    CHECK(count <= FRAGMENT_PROBE_COUNT_MAX);
    for (unsigned i = 0; i < count; i++)
        probes[i].is_intact = false;
    if (txn->store->backend->fragments_probe)
        txn->store->backend->fragments_probe(txn, probes, count);
}

/* ---------------------------------------------------------------- put */

/** The plan of a store_register_put(), made before the first change. */
struct register_change {
    bool was_there;
    struct stored_register before; /* its slices are lent until the record is replaced */
    struct stored_register after;  /* with places and payloads */
    uint64_t fragment_next;
    size_t record_bytes; /* an upper bound, until the record is encoded */
};

static enum areg_error change_begin(struct register_change *change, struct store_txn *txn,
                                    const struct register_key *table_key)
{
    struct slice record;
    struct slice key;
    change->before.entry_count = change->before.handoff_count = 0;
    change->fragment_next = txn->state.fragment_next;
    const enum areg_error error =
        txn->store->backend->get(txn, TABLE_REGISTERS, register_key_slice(table_key), &record);
    change->was_there = error == AREG_OK;
    if (error)
        return error == AREG_ENOTFOUND ? AREG_OK : error;
    return register_validate(register_key_slice(table_key), record, &key, &change->before);
}

/** Put a small fragment into the record, if that stays within a page. */
static bool plan_inline(struct register_change *change, struct stored_entry *entry)
{
    const size_t record_bytes = change->record_bytes + entry->fragment_bytes;
    if (entry->fragment_bytes > FRAGMENT_INLINE_BYTES_MAX ||
        (entry->fragment_bytes > 0 && record_bytes > RECORD_PAGE_BYTES))
        return false;
    change->record_bytes = record_bytes;
    entry->place = PLACE_INLINE;
    return true;
}

/** Choose a fragment's place. An external fragment stays; an inline one may have to move out if the record grows. */
static void plan_entry(struct register_change *change, struct stored_entry *entry)
{
    if (entry->shared_place != 0) {
        CHECK(entry->place == 0 && entry->shared_place < change->fragment_next && entry->fragment_bytes > 0);
        entry->place = entry->shared_place;
    } else if (entry->place == 0 || entry->place == PLACE_INLINE) {
        CHECK(entry->fragment_bytes == entry->payload.bytes);
        if (!plan_inline(change, entry))
            entry->place = change->fragment_next++;
    }
}

/** What a stored entry has lent may no longer be valid, so take it from the old record. */
static void entry_renew(const struct register_change *change, struct stored_entry *entry)
{
    const struct stored_entry *const before = entry_in(&change->before, entry->entry.tag);
    CHECK(before && before->place == entry->place && before->fragment_bytes == entry->fragment_bytes);
    entry->entry.lineage = before->entry.lineage;
    entry->due_ms = before->due_ms;
    entry->locked_due_ms = before->locked_due_ms;
    entry->payload = before->payload;
}

/** Keep the rows that the entries name, in the order of the record. */
static void handoffs_keep(struct register_change *change, const struct stored_register *now)
{
    struct stored_register *const after = &change->after;
    after->handoff_count = 0;
    for (uint32_t i = 0; i < now->entry_count && now->handoff_count > 0; i++) {
        const struct stored_entry *const entry = &now->entries[i];
        for (struct voters left = entry->handoffs; left.bits;) {
            const struct voters position = voters_only(voters_take_first(&left));
            const struct stored_entry *row = store_handoff_find(now, entry->entry.tag, position);
            if (!row)
                continue;
            if (row->place != 0) /* as in entry_renew() */
                row = store_handoff_find(&change->before, entry->entry.tag, position);
            CHECK(row && row->fragment_bytes == entry->fragment_bytes);
            after->handoffs[after->handoff_count++] = *row;
        }
    }
}

static void change_plan(struct register_change *change, const struct store_txn *txn, struct slice key,
                        const struct stored_register *now)
{
    struct stored_register *const after = &change->after;
    CHECK(now->entry_count <= ENTRY_COUNT_MAX);
    after->trimmed = now->trimmed;
    after->confirmed = now->confirmed;
    after->promised = now->promised;
    after->entry_count = now->entry_count;
    for (uint32_t i = 0; i < now->entry_count; i++) {
        CHECK(i == 0 || tag_compare(now->entries[i - 1].entry.tag, now->entries[i].entry.tag) < 0);
        after->entries[i] = now->entries[i];
        if (after->entries[i].place != 0)
            entry_renew(change, &after->entries[i]);
        else
            timers_set_due(txn, &change->before, &after->entries[i]);
    }
    handoffs_keep(change, now);
    change->record_bytes = register_head_bytes_max(key, after);
    for (uint32_t i = 0; i < after->entry_count; i++)
        plan_entry(change, &after->entries[i]);
    for (uint32_t i = 0; i < after->handoff_count; i++)
        plan_entry(change, &after->handoffs[i]);
}

static void change_encode(struct register_change *change, struct slice key, uint8_t *record)
{
    size_t at = register_head_encode(key, &change->after, record, change->record_bytes);
    for (uint32_t i = 0; i < store_fragment_count(&change->after); i++) {
        const struct stored_entry *const entry = store_fragment_at(&change->after, i);
        if (entry->place != PLACE_INLINE || entry->fragment_bytes == 0)
            continue;
        CHECK(entry->fragment_bytes <= change->record_bytes - at);
        memcpy(record + at, entry->payload.at, entry->fragment_bytes);
        at += entry->fragment_bytes;
    }
    CHECK(at <= change->record_bytes);
    change->record_bytes = at;
}

/** Write or share the fragments of new entries, and then drop those of removed entries. */
static enum areg_error change_fragments(struct store_txn *txn, const struct register_change *change)
{
    const struct stored_register *const before = &change->before;
    const struct stored_register *const after = &change->after;
    enum areg_error error = AREG_OK;
    for (uint32_t i = 0; i < store_fragment_count(after) && error == AREG_OK; i++) {
        const struct stored_entry *const entry = store_fragment_at(after, i);
        if (entry->shared_place != 0)
            error = share_take(txn, entry, i >= after->entry_count);
        else if (entry->place != PLACE_INLINE && entry->place >= txn->state.fragment_next)
            error = txn->store->backend->fragment_put(txn, entry->place, entry->payload);
    }
    for (uint32_t i = 0; i < store_fragment_count(before) && error == AREG_OK; i++) {
        const struct stored_entry *const entry = store_fragment_at(before, i);
        const struct stored_entry *const kept = i < before->entry_count
                                                    ? entry_in(after, entry->entry.tag)
                                                    : store_handoff_find(after, entry->entry.tag, entry->handoffs);
        if (!kept || kept->place != entry->place || kept->shared_place != 0)
            error = share_drop(txn, entry, i >= before->entry_count);
    }
    return error;
}

enum areg_error store_register_put(struct store_txn *txn, uint32_t slot, struct slice key,
                                   const struct stored_register *now)
{
    CHECK(txn->mode == STORE_WRITE && key_is_valid(key));
    if (txn->failed)
        return txn->failed;
    const struct register_key table_key = register_key(slot, key);
    struct register_change change;
    const enum areg_error error = change_begin(&change, txn, &table_key);
    if (error)
        return error;
    change_plan(&change, txn, key, now);
    uint8_t page[RECORD_PAGE_BYTES];
    uint8_t *const record = change.record_bytes <= sizeof page ? page : malloc(change.record_bytes);
    if (!record)
        return AREG_ENOMEM;
    change_encode(&change, key, record);

    uint8_t *room = NULL;
    txn->failed = change_fragments(txn, &change);
    if (txn->failed == AREG_OK)
        txn->failed =
            txn->store->backend->put(txn, TABLE_REGISTERS, register_key_slice(&table_key), change.record_bytes, &room);
    if (txn->failed == AREG_OK)
        memcpy(room, record, change.record_bytes);
    if (record != page)
        free(record);
    if (txn->failed)
        return txn->failed;

    struct state *const state = &txn->state;
    txn->state_changed = true;
    for (uint32_t i = 0; i < change.after.entry_count; i++)
        if (change.after.entries[i].locked_due_ms > 0 && state->format < STORE_FORMAT_LOCKED_DUE)
            state->format = STORE_FORMAT_LOCKED_DUE;
    state->fragment_next = change.fragment_next;
    state->register_count += !change.was_there;
    state->entry_count += change.after.entry_count - (uint64_t)change.before.entry_count;
    state->fragment_bytes += register_fragment_bytes(&change.after) - register_fragment_bytes(&change.before);
    state->handoff_bytes += register_handoff_bytes(&change.after) - register_handoff_bytes(&change.before);
    if (register_is_deleted(&change.after) != register_is_deleted(&change.before))
        txn->failed = tombstones_add(txn, slot, register_is_deleted(&change.after) ? 1 : -1);
    if (txn->failed == AREG_OK)
        txn->failed = timers_follow(txn, register_key_slice(&table_key), &change.before, &change.after);
    return txn->failed;
}

/* ---------------------------------------------------------------- delete */

/*
 * The entries and fragments of a corrupt record are unknown. So when the store's last such record goes, all others
 * are counted, and the fragments without a record are deleted. The count begins at the deleted key and stops at the
 * next corrupt record, so deleting many of them in the order of their keys reads each intact record only twice.
 */
static enum areg_error corrupt_record_delete(struct store_txn *txn, const struct register_key *table_key)
{
    txn->failed = txn->store->backend->del(txn, TABLE_REGISTERS, register_key_slice(table_key));
    if (txn->failed)
        return txn->failed;
    txn->state_changed = true;
    txn->state.register_count--;
    txn->failed = inventory_recount(txn, register_key_slice(table_key));
    return txn->failed;
}

enum areg_error store_register_delete(struct store_txn *txn, uint32_t slot, struct slice key)
{
    CHECK(txn->mode == STORE_WRITE);
    if (txn->failed)
        return txn->failed;
    const struct register_key table_key = register_key(slot, key);
    struct stored_register before;
    const enum areg_error found = register_at(txn, register_key_slice(&table_key), &key, &before);
    if (found == AREG_ECORRUPT)
        return corrupt_record_delete(txn, &table_key);
    if (found)
        return found == AREG_ENOTFOUND ? AREG_OK : found;

    for (uint32_t i = 0; i < store_fragment_count(&before) && txn->failed == AREG_OK; i++)
        txn->failed = share_drop(txn, store_fragment_at(&before, i), i >= before.entry_count);
    if (txn->failed == AREG_OK && register_is_deleted(&before))
        txn->failed = tombstones_add(txn, slot, -1);
    if (txn->failed == AREG_OK)
        txn->failed = timers_follow(txn, register_key_slice(&table_key), &before, NULL);
    if (txn->failed == AREG_OK)
        txn->failed = txn->store->backend->del(txn, TABLE_REGISTERS, register_key_slice(&table_key));
    if (txn->failed)
        return txn->failed;
    txn->state_changed = true;
    txn->state.register_count--;
    txn->state.entry_count -= before.entry_count;
    txn->state.fragment_bytes -= register_fragment_bytes(&before);
    txn->state.handoff_bytes -= register_handoff_bytes(&before);
    return AREG_OK;
}

enum areg_error store_register_delete_hidden(struct store_txn *txn, uint32_t slot)
{
    const struct register_key bound = register_key(slot, (struct slice){0});
    while (txn->failed == AREG_OK) {
        struct slice table_key;
        struct slice record;
        struct register_key hidden;
        const enum areg_error error = txn->store->backend->seek(txn, TABLE_REGISTERS, register_key_slice(&bound),
                                                                bound.bytes, &table_key, &record);
        if (error)
            return error == AREG_ENOTFOUND ? AREG_OK : error;
        if (table_key.bytes > sizeof hidden.at)
            return AREG_ECORRUPT;
        memcpy(hidden.at, table_key.at, table_key.bytes);
        hidden.bytes = table_key.bytes;
        txn->failed = corrupt_record_delete(txn, &hidden);
    }
    return txn->failed;
}

/* ---------------------------------------------------------------- scan */

/**
 * Where a scan begins: at `prefix`, or behind `after` if that sorts later. A prefix above 448 bytes begins at its
 * first 448, since keys that share those are not in the order of their bytes.
 */
static struct register_key scan_start(uint32_t slot, struct slice prefix, struct slice after)
{
    if (prefix.bytes > KEY_SORT_PREFIX_BYTES)
        prefix.bytes = KEY_SORT_PREFIX_BYTES;
    struct register_key start = register_key(slot, prefix);
    if (after.bytes == 0)
        return start;
    const struct register_key last = register_key(slot, after);
    if (slice_compare(register_key_slice(&last), register_key_slice(&start)) >= 0)
        register_key_advance(&start, register_key_slice(&last));
    return start;
}

enum areg_error store_register_scan(struct store_txn *txn, uint32_t slot, struct slice prefix, struct slice after,
                                    store_scan_fn *each, void *arg)
{
    bool has_gap;
    return store_register_list(txn, slot, prefix, after, each, arg, &has_gap);
}

enum areg_error store_register_list(struct store_txn *txn, uint32_t slot, struct slice prefix, struct slice after,
                                    store_scan_fn *each, void *arg, bool *has_gap)
{
    /* Scan the keys whose sorted form begins with `common`. A longer prefix is then checked for each key. */
    struct slice common = prefix;
    if (common.bytes > KEY_SORT_PREFIX_BYTES)
        common.bytes = KEY_SORT_PREFIX_BYTES;
    const struct register_key bound = register_key(slot, common);
    struct register_key from = scan_start(slot, prefix, after);
    *has_gap = false;
    for (;;) {
        struct slice table_key;
        struct slice record;
        const enum areg_error error =
            txn->store->backend->seek(txn, TABLE_REGISTERS, register_key_slice(&from), SLOT_BYTES, &table_key, &record);
        if (error)
            return error == AREG_ENOTFOUND ? AREG_OK : error;
        if (!key_has_prefix(table_key, register_key_slice(&bound)))
            return AREG_OK;
        struct stored_register found;
        struct slice key;
        const bool is_damaged = register_validate(table_key, record, &key, &found) != AREG_OK;
        if (table_key.bytes >= sizeof from.at)
            return AREG_ECORRUPT;
        register_key_advance(&from, table_key);
        if (is_damaged && !key_of_damaged(table_key, record, &key))
            *has_gap = true;
        else if (key_has_prefix(key, prefix) && !each(key, is_damaged ? NULL : &found, arg))
            return AREG_OK;
    }
}

/* ---------------------------------------------------------------- rot, for tests */

/** Replace a value by a copy with one bit flipped. */
static enum areg_error bit_flip(struct store_txn *txn, enum table table, struct slice key, uint64_t bit_offset)
{
    struct slice value;
    uint8_t *room;
    enum areg_error error = txn->store->backend->get(txn, table, key, &value);
    if (error)
        return error;
    struct slice copy = slice_copy(value);
    if (!copy.owner)
        return AREG_ENOMEM;
    error = txn->store->backend->put(txn, table, key, copy.bytes, &room);
    if (error == AREG_OK) {
        memcpy(room, copy.at, copy.bytes);
        room[bit_offset / 8] ^= (uint8_t)(1 << bit_offset % 8);
    }
    slice_unref(&copy);
    return error;
}

enum areg_error register_rot(struct store_txn *txn, uint32_t slot, struct slice key, struct tag tag,
                             struct voters handoff, uint64_t bit_index)
{
    const struct register_key table_key = register_key(slot, key);
    struct stored_register found;
    struct slice record;
    enum areg_error error = txn->store->backend->get(txn, TABLE_REGISTERS, register_key_slice(&table_key), &record);
    if (error == AREG_OK)
        error = register_validate(register_key_slice(&table_key), record, &key, &found);
    if (error)
        return error;
    size_t head_bytes = record.bytes;
    for (uint32_t i = 0; i < store_fragment_count(&found); i++)
        head_bytes -= store_fragment_at(&found, i)->payload.bytes;
    if (tag_is_zero(tag))
        return bit_flip(txn, TABLE_REGISTERS, register_key_slice(&table_key), bit_index % (head_bytes * 8));
    const struct stored_entry *const entry =
        handoff.bits ? store_handoff_find(&found, tag, handoff) : entry_in(&found, tag);
    if (!entry || entry->fragment_bytes == 0)
        return AREG_ENOTFOUND;
    const uint64_t bit = bit_index % ((uint64_t)entry->fragment_bytes * 8);
    if (entry->place != PLACE_INLINE) {
        uint8_t at[FRAGMENT_KEY_BYTES];
        return bit_flip(txn, TABLE_FRAGMENTS, fragment_key(entry->place, at), bit);
    }
    const uint64_t offset = (uint64_t)(entry->payload.at - record.at);
    return bit_flip(txn, TABLE_REGISTERS, register_key_slice(&table_key), offset * 8 + bit);
}
