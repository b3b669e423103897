/*
 * TREAS, answering half: the list of a member, and what is trimmed from it [ARES, TREAS; docs/internals/protocol.md].
 *
 * The paper keeps (tag, nothing) for every trimmed tag for ever. We keep only the largest tag that was dropped,
 * `trimmed`; clients assume that the member had every tag up to it (rule R). An entry goes when it is below `confirmed`
 * and there are more than delta + 1 entries or too many lineages, or when it has been superseded for the grace time
 * (sweep). Entries at or above `confirmed` stay, whatever delta says: otherwise crashed writers block every reader
 * (S3). Only past the hard limits of entries and bytes does the paper's rule apply.
 */
#include "core/ablation.h"
#include "core/base/check.h"
#include "core/plant.h"
#include "server/dap/list.h"

#include <string.h>

/*
 * A restored configuration keeps this many entries of a register. A write that was under way at the restore counts
 * acknowledgements that the copies lack, so it may be confirmed although fewer than k members have it.
 */
enum { RESTORED_ENTRY_COUNT = 4 };
/*
 * Each reply and each commit has all entries of a register. With many writers of small values, lineages make up most of
 * these bytes, so superseded entries go early. Larger values stay: a reader would lose the fragments that it has.
 */
enum { LINEAGES_BYTES_MAX = 768 };

/* I7: ascending tags, and nothing listed twice. */
static void check_register(const struct stored_register *list)
{
    CHECK(list->entry_count <= ENTRY_COUNT_MAX);
    for (unsigned i = 1; i < list->entry_count; i++)
        CHECK_SLOW(tag_compare(list->entries[i - 1].entry.tag, list->entries[i].entry.tag) < 0);
}

static void note_drop(struct stored_register *list, struct tag tag, struct answer_effect *effect)
{
    list->trimmed = tag_max(list->trimmed, tag);
    effect->trim_count++;
    if (tag_compare(tag, list->confirmed) >= 0)
        effect->forced_count++;
}

static void drop_smallest(struct stored_register *list, struct answer_effect *effect)
{
    CHECK(list->entry_count > 0);
    note_drop(list, list->entries[0].entry.tag, effect);
    for (unsigned i = list->handoff_count; i-- > 0;)
        if (tag_equal(list->handoffs[i].entry.tag, list->entries[0].entry.tag))
            list->handoffs[i] = list->handoffs[--list->handoff_count];
    list->entry_count--;
    memmove(&list->entries[0], &list->entries[1], list->entry_count * sizeof list->entries[0]);
}

static bool smallest_is_superseded(const struct stored_register *list)
{
    return list->entry_count > 0 && (tag_compare(list->entries[0].entry.tag, list->confirmed) < 0 ||
                                     PLANTED(PLANT_DELTA_IS_HARD) || SWITCHED_OFF(ABLATION_CONFIRM));
}

/* A tombstone needs no fragments, so a delete frees its space in a restored configuration, too. */
static bool may_drop_smallest(const struct seat *seat, const struct stored_register *list)
{
    const bool is_spare = seat->is_restored && list->entry_count > 0 && list->entry_count <= RESTORED_ENTRY_COUNT &&
                          !(list->entries[list->entry_count - 1].entry.flags & ENTRY_TOMBSTONE);
    return smallest_is_superseded(list) && !is_spare;
}

static uint64_t fragment_bytes_of(const struct stored_register *list)
{
    uint64_t bytes = 0;
    for (unsigned i = 0; i < list->entry_count; i++)
        bytes += list->entries[i].fragment_bytes;
    return bytes;
}

static bool has_too_many(const struct seat *seat, const struct stored_register *list)
{
    size_t lineage_bytes = 0;
    for (unsigned i = 0; i < list->entry_count; i++)
        lineage_bytes += list->entries[i].entry.lineage.bytes;
    return list->entry_count > seat->config->delta + 1u ||
           (lineage_bytes > LINEAGES_BYTES_MAX && lineage_bytes > fragment_bytes_of(list));
}

static void trim(const struct seat *seat, struct stored_register *list, struct answer_effect *effect)
{
    while (has_too_many(seat, list) && may_drop_smallest(seat, list))
        drop_smallest(list, effect);
    while (list->entry_count > 1 && fragment_bytes_of(list) > ENTRY_FRAGMENT_BYTES_MAX)
        drop_smallest(list, effect);
    check_register(list);
}

/* The position of the tag among the entries, or where it would be inserted. */
static unsigned position_of(const struct stored_register *list, struct tag tag, bool *is_listed)
{
    unsigned position = list->entry_count;
    while (position > 0 && tag_compare(list->entries[position - 1].entry.tag, tag) >= 0)
        position--;
    *is_listed = position < list->entry_count && tag_equal(list->entries[position].entry.tag, tag);
    return position;
}

/* At the hard limit of entries the paper's rule applies: the smallest is dropped, confirmed or not. That may be the new
 * one, so an old tag that arrives late never evicts a newer one (S10). */
static void insert(struct stored_register *list, unsigned position, const struct stored_entry *added,
                   struct answer_effect *effect)
{
    if (list->entry_count == ENTRY_COUNT_MAX) {
        if (position == 0) {
            note_drop(list, added->entry.tag, effect);
            return;
        }
        drop_smallest(list, effect);
        position--;
    }
    memmove(&list->entries[position + 1], &list->entries[position],
            (list->entry_count - position) * sizeof list->entries[0]);
    list->entries[position] = *added;
    list->entry_count++;
}

/* Each overtaken put leaves an entry, and many of them would push out the last complete value. They never complete, so
 * `trimmed` need not cover them. Returns the number of entries that are left. */
static unsigned drop_dead(struct stored_register *list, struct tag dead_min, struct answer_effect *effect)
{
    while (list->entry_count > 0 && tag_compare(list->entries[list->entry_count - 1].entry.tag, dead_min) >= 0) {
        list->entry_count--;
        effect->trim_count++;
    }
    return list->entry_count;
}

enum areg_error list_put_data(const struct seat *seat, struct slice key, const struct entry *entry,
                              struct slice fragment, struct answer_effect *effect)
{
    struct stored_register list;
    *effect = (struct answer_effect){0};
    const enum areg_error error = store_register_get(seat->txn, seat->slot, key, &list);
    if (error != AREG_OK && error != AREG_ENOTFOUND)
        return error;
    bool is_listed;
    unsigned position = position_of(&list, entry->tag, &is_listed);
    const bool was_dropped = tag_compare(entry->tag, list.trimmed) <= 0 && !PLANTED(PLANT_TRIMMED_SERVED);
    if (is_listed || was_dropped) {
        effect->is_stale = true;
        return AREG_OK;
    }
    list.confirmed = tag_max(list.confirmed, list_believe(seat, &list, seat->confirmed));
    const struct stored_entry added = list_entry_for(seat, key, entry, fragment);
    const enum store_room room = list_room_for(seat, key, &list, &added);
    if (room == STORE_ROOM_NONE) {
        effect->is_refused = true;
        return AREG_OK;
    }
    if (position == list.entry_count && !tag_is_zero(seat->dead_min))
        position = drop_dead(&list, seat->dead_min, effect);
    insert(&list, position, &added, effect);
    if (PLANTED(PLANT_FIFO_TRIM) && list.entry_count > seat->config->delta + 1u && position + 1 < list.entry_count)
        list.entry_count--;
    /* A full host has no room for the grace time. */
    while (room != STORE_ROOM_FREE && list.entry_count > 1 && smallest_is_superseded(&list))
        drop_smallest(&list, effect);
    trim(seat, &list, effect);
    /*
     * An old tag that arrived late may have been trimmed at once. Otherwise report it to the sweep, which already
     * tracks all other superseded entries.
     */
    effect->is_stale = tag_compare(entry->tag, list.trimmed) <= 0;
    if (!effect->is_stale && tag_compare(entry->tag, list.confirmed) < 0)
        effect->superseded = list.confirmed;
    return store_register_put(seat->txn, seat->slot, key, &list);
}

enum areg_error list_sweep(const struct seat *seat, struct slice key, struct tag tag, struct answer_effect *effect)
{
    struct stored_register list;
    *effect = (struct answer_effect){0};
    const enum areg_error error = store_register_get(seat->txn, seat->slot, key, &list);
    effect->is_missed = tag_compare(seat->confirmed, list_newest(&list)) > 0;
    if (error == AREG_ENOTFOUND)
        return AREG_OK; /* A confirmation alone needs no record. */
    if (error != AREG_OK)
        return error;
    struct tag confirmed = list_believe(seat, &list, seat->confirmed);
    if (!tag_equal(confirmed, seat->confirmed))
        confirmed = list_believe(seat, &list, tag); /* It was confirmed earlier. */
    const bool is_news = tag_compare(confirmed, list.confirmed) > 0;
    list.confirmed = tag_max(list.confirmed, confirmed);
    /* The register's `confirmed` may have been lost in a crash since the sweep was planned: use that of the seat. */
    while (may_drop_smallest(seat, &list) && tag_compare(list.entries[0].entry.tag, tag) < 0)
        drop_smallest(&list, effect);
    trim(seat, &list, effect);
    return is_news || effect->trim_count > 0 ? store_register_put(seat->txn, seat->slot, key, &list) : AREG_OK;
}

const struct dap_answer treas_answer = {
    .get_tag = list_get_tag,
    .get_data = list_get_data,
    .fragment_fits = list_fragment_fits,
    .put_data = list_put_data,
    .sweep = list_sweep,
};
