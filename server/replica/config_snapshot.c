#include "server/replica/config_snapshot.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "server/dap/config.h"
#include "server/replica/keep.h"
#include "server/replica/registration.h"
#include "server/replica/settings_copy.h"

#include <stdlib.h>

struct config_snapshot *config_snapshot_ref(struct config_snapshot *snapshot)
{
    if (snapshot)
        atomic_fetch_add(&snapshot->reference_count, 1);
    return snapshot;
}

void config_snapshot_unref(struct config_snapshot *snapshot)
{
    if (!snapshot || atomic_fetch_sub(&snapshot->reference_count, 1) > 1)
        return;
    for (uint32_t i = 0; i < snapshot->joined_count; i++)
        slice_unref(&snapshot->joined[i].descriptor);
    for (uint32_t i = 0; i < snapshot->final_count; i++)
        slice_unref(&snapshot->final[i].descriptor);
    map_unref(snapshot->map);
    cluster_settings_fini(&snapshot->settings);
    free(snapshot->joined);
    free(snapshot->final);
    free(snapshot);
}

static int compare_slot(const void *slot, const void *entry)
{
    const uint32_t wanted = *(const uint32_t *)slot;
    const uint32_t found = ((const struct config_entry *)entry)->slot;
    return u64_compare(wanted, found);
}

const struct config_entry *config_snapshot_find(const struct config_snapshot *snapshot, uint32_t slot)
{
    if (snapshot->joined_count == 0)
        return NULL;
    return bsearch(&slot, snapshot->joined, snapshot->joined_count, sizeof *snapshot->joined, compare_slot);
}

static int compare_shard(const void *shard, const void *entry)
{
    const uint32_t wanted = *(const uint32_t *)shard;
    const uint32_t found = ((const struct config_entry *)entry)->shard;
    return u64_compare(wanted, found);
}

const struct config_entry *config_snapshot_final(const struct config_snapshot *snapshot, uint32_t shard)
{
    if (snapshot->final_count == 0)
        return NULL;
    return bsearch(&shard, snapshot->final, snapshot->final_count, sizeof *snapshot->final, compare_shard);
}

void config_entry_decode(const struct config_entry *entry, struct config *config)
{
    CHECK(config_decode(entry->descriptor, config) == AREG_OK);
}

/* ---------------------------------------------------------------- loading */

/* Add a copy of an entry, with a reference to its descriptor. */
static void append(struct config_entry *entries, uint32_t *count, const struct config_entry *entry)
{
    entries[(*count)++] = *entry;
    slice_ref(entry->descriptor);
}

/* After AREG_OK, the caller releases the entry's descriptor. */
static enum areg_error describe(struct config_entry *entry, struct slice descriptor, const struct host_id *self)
{
    struct config config;
    if (config_decode(descriptor, &config) != AREG_OK)
        return AREG_ECORRUPT;
    const int own = config_member_index(&config, self);
    *entry = (struct config_entry){
        .descriptor = slice_copy(descriptor),
        .id = config.id,
        .shard = config.shard,
        .index = config.index,
        .kind = config.kind,
        .member_index = (unsigned)own,
        .member_count = config.member_count,
        .named_incarnation = own >= 0 ? config.members[own].incarnation : 0,
    };
    return entry->descriptor.owner ? AREG_OK : AREG_ENOMEM;
}

/* AREG_ENOTFOUND: the configuration has been deleted. */
static enum areg_error load_state(struct config_entry *entry, const struct config_snapshot *made, struct store_txn *txn)
{
    const struct config_entry *final = config_snapshot_final(made, entry->shard);
    struct link next;
    uint32_t slot;
    enum areg_error error = store_config_find(txn, entry->id, &slot);
    if (error == AREG_OK)
        error = slot == entry->slot ? store_link_get(txn, slot, &next) : AREG_ENOTFOUND;
    if (error != AREG_OK)
        return error;
    entry->next = next.status;
    entry->is_final = next.status != LINK_FINALIZED && final && config_id_equal(final->id, entry->id);
    if (next.status == LINK_FINALIZED && (error = keep_awaits_release(txn, slot, &entry->awaits_release)) != AREG_OK)
        return error;
    const struct unnamed_seat seat = {slot, entry->member_index, entry->member_count};
    return entry->named_incarnation == 0 ? registration_is_missing(txn, seat, &entry->must_register) : AREG_OK;
}

static enum areg_error keep_joined(struct config_snapshot *made, const struct config_source *source)
{
    for (uint32_t i = 0; i < source->earlier->joined_count; i++) {
        struct config_entry entry = source->earlier->joined[i];
        const bool has_changed = shard_table_find(source->changed, entry.shard) != NULL;
        const enum areg_error error = has_changed ? load_state(&entry, made, source->txn) : AREG_OK;
        if (error == AREG_OK)
            append(made->joined, &made->joined_count, &entry);
        else if (error != AREG_ENOTFOUND)
            return error;
    }
    return AREG_OK;
}

static enum areg_error add_joined(struct config_snapshot *made, const struct config_source *source, uint32_t slot,
                                  struct slice descriptor)
{
    struct config_entry entry;
    enum areg_error error = describe(&entry, descriptor, source->self);
    if (error != AREG_OK)
        return error;
    entry.slot = slot;
    error = load_state(&entry, made, source->txn);
    if (error == AREG_OK)
        append(made->joined, &made->joined_count, &entry);
    slice_unref(&entry.descriptor);
    return error == AREG_ENOTFOUND ? AREG_ECORRUPT : error;
}

static enum areg_error load_joined(struct config_snapshot *made, const struct config_source *source)
{
    const struct config_snapshot *earlier = source->earlier;
    const uint32_t first_new = earlier->joined_count ? earlier->joined[earlier->joined_count - 1].slot + 1 : 1;
    uint32_t room_count = earlier->joined_count + 1;
    struct slice descriptor;
    enum areg_error error;
    for (uint32_t slot = first_new; (error = store_config_next(source->txn, &slot, &descriptor)) == AREG_OK; slot++)
        room_count++;
    if (error != AREG_ENOTFOUND)
        return error;
    made->joined = malloc(room_count * sizeof *made->joined);
    error = made->joined ? keep_joined(made, source) : AREG_ENOMEM;
    for (uint32_t slot = first_new; error == AREG_OK; slot++) {
        error = store_config_next(source->txn, &slot, &descriptor);
        if (error == AREG_OK)
            error = add_joined(made, source, slot, descriptor);
    }
    return error == AREG_ENOTFOUND ? AREG_OK : error;
}

/* A damaged record counts as none: other hosts tell that configuration again. */
static enum areg_error add_final(struct config_snapshot *made, const struct config_source *source, uint32_t shard)
{
    const struct config_entry *known = config_snapshot_final(source->earlier, shard);
    struct config_entry entry;
    struct link final;
    enum areg_error error = config_final_get(source->txn, shard, &final);
    if (error != AREG_OK || final.status != LINK_FINALIZED)
        return error == AREG_ECORRUPT ? AREG_OK : error;
    if (known && slice_equal(known->descriptor, final.descriptor)) {
        append(made->final, &made->final_count, known);
        return AREG_OK;
    }
    error = describe(&entry, final.descriptor, source->self);
    if (error != AREG_OK)
        return error == AREG_ECORRUPT ? AREG_OK : error;
    if (entry.shard == shard)
        append(made->final, &made->final_count, &entry);
    slice_unref(&entry.descriptor);
    return AREG_OK;
}

/* Merge the earlier entries with the changed shards. Both ascend. */
static enum areg_error load_final(struct config_snapshot *made, const struct config_source *source)
{
    const struct config_snapshot *earlier = source->earlier;
    const struct shard_table *changed = source->changed;
    made->final = malloc((earlier->final_count + changed->count + 1) * sizeof *made->final);
    enum areg_error error = made->final ? AREG_OK : AREG_ENOMEM;
    for (uint32_t i = 0, j = 0; error == AREG_OK && (i < earlier->final_count || j < changed->count);) {
        if (j == changed->count || (i < earlier->final_count && earlier->final[i].shard < changed->entries[j].shard)) {
            append(made->final, &made->final_count, &earlier->final[i++]);
            continue;
        }
        i += i < earlier->final_count && earlier->final[i].shard == changed->entries[j].shard;
        error = add_final(made, source, changed->entries[j++].shard);
    }
    return error;
}

static enum areg_error load_changes(struct config_snapshot **snapshot, const struct config_source *source)
{
    struct config_snapshot *made = calloc(1, sizeof *made);
    if (!made)
        return AREG_ENOMEM;
    atomic_init(&made->reference_count, 1);
    made->map = map_ref(source->map);
    enum areg_error error = registration_is_refused(source->txn, &made->is_refused);
    if (error == AREG_OK)
        error = settings_copy_get(source->txn, &made->settings);
    if (error == AREG_OK)
        error = load_final(made, source);
    if (error == AREG_OK)
        error = load_joined(made, source);
    if (error == AREG_OK)
        *snapshot = made;
    else
        config_snapshot_unref(made);
    return error;
}

enum areg_error config_snapshot_load(struct config_snapshot **snapshot, const struct config_source *source)
{
    static const struct config_snapshot EMPTY;
    if (source->earlier)
        return load_changes(snapshot, source);
    struct shard_table all = {.slot_bytes = 1};
    const struct config_source first = {source->txn, source->self, source->map, &EMPTY, &all};
    enum areg_error error = config_list_shards(source->txn, CONFIG_FINAL_PREFIX, &all);
    if (error == AREG_OK)
        error = load_changes(snapshot, &first);
    shard_table_fini(&all);
    return error;
}
