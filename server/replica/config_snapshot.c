#include "server/replica/config_snapshot.h"

#include "core/check.h"
#include "server/dap/config.h"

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
    for (uint32_t i = 0; i < snapshot->shard_count; i++)
        slice_unref(&snapshot->final[i].descriptor);
    free(snapshot->joined);
    free(snapshot);
}

static int compare_slot(const void *slot, const void *entry)
{
    const uint32_t wanted = *(const uint32_t *)slot;
    const uint32_t found = ((const struct config_entry *)entry)->slot;
    return (wanted > found) - (wanted < found);
}

const struct config_entry *config_snapshot_find(const struct config_snapshot *snapshot, uint32_t slot)
{
    if (snapshot->joined_count == 0)
        return NULL;
    return bsearch(&slot, snapshot->joined, snapshot->joined_count, sizeof *snapshot->joined, compare_slot);
}

bool config_snapshot_is_final(const struct config_snapshot *snapshot, const struct config_entry *entry)
{
    return config_id_equal(snapshot->final[entry->shard].id, entry->id);
}

void config_entry_decode(const struct config_entry *entry, struct config *config)
{
    CHECK(config_decode(entry->descriptor, config) == AREG_OK);
}

/* ---------------------------------------------------------------- loading */

/* `known` is the entry that had this place before, or NULL. Decoding is the costly part, so it is done only once. */
static enum areg_error describe(struct config_entry *entry, const struct config_entry *known, struct slice descriptor,
                                const struct host_id *self)
{
    struct config config;
    if (known && slice_equal(known->descriptor, descriptor)) {
        *entry = *known;
        slice_ref(entry->descriptor);
        return AREG_OK;
    }
    if (config_decode(descriptor, &config) != AREG_OK)
        return AREG_ECORRUPT;
    const int own = config_member_index(&config, self);
    *entry = (struct config_entry){
        .descriptor = slice_copy(descriptor),
        .id = config.id,
        .shard = config.shard,
        .index = config.index,
        .member_index = (unsigned)own,
        .must_register = own >= 0 && config.member_count > 1 && config.members[own].incarnation == 0,
    };
    return entry->descriptor.owner ? AREG_OK : AREG_ENOMEM;
}

static enum areg_error load_state(struct config_entry *entry, struct store_txn *txn)
{
    uint64_t incarnations[MEMBER_COUNT_MAX];
    struct link next;
    enum areg_error error = store_link_get(txn, entry->slot, &next);
    if (error != AREG_OK)
        return error;
    entry->next = next.status;
    if (entry->must_register && (error = store_incarnations_get(txn, entry->slot, incarnations)) == AREG_OK)
        entry->must_register = incarnations[entry->member_index] == 0;
    return error;
}

static enum areg_error load_joined(struct config_snapshot *made, const struct config_snapshot *earlier,
                                   struct store_txn *txn, const struct host_id *self)
{
    struct slice descriptor;
    enum areg_error error;
    uint32_t room_count = 0;
    for (uint32_t slot = 1; (error = store_config_next(txn, &slot, &descriptor)) == AREG_OK; slot++) {
        if (made->joined_count == room_count) {
            room_count = 2 * room_count + 8;
            struct config_entry *grown = realloc(made->joined, room_count * sizeof *grown);
            if (!grown)
                return AREG_ENOMEM;
            made->joined = grown;
        }
        struct config_entry *entry = &made->joined[made->joined_count];
        error = describe(entry, earlier ? config_snapshot_find(earlier, slot) : NULL, descriptor, self);
        if (error != AREG_OK)
            return error;
        made->joined_count++;
        entry->slot = slot;
        error = entry->shard < made->shard_count ? load_state(entry, txn) : AREG_ECORRUPT;
        if (error != AREG_OK)
            return error;
    }
    return error == AREG_ENOTFOUND ? AREG_OK : error;
}

/* A damaged record counts as none: other hosts tell that configuration again. */
static enum areg_error load_final(struct config_entry *entry, const struct config_entry *known, struct store_txn *txn,
                                  uint32_t shard, const struct host_id *self)
{
    struct link final;
    enum areg_error error = config_final_get(txn, shard, &final);
    if (error == AREG_OK && final.status == LINK_FINALIZED)
        error = describe(entry, known, final.descriptor, self);
    return error == AREG_ECORRUPT ? AREG_OK : error;
}

enum areg_error config_snapshot_load(struct config_snapshot **snapshot, const struct config_snapshot *earlier,
                                     struct store_txn *txn, const struct host_id *self, uint32_t shard_count)
{
    struct config_snapshot *made = calloc(1, sizeof *made + shard_count * sizeof made->final[0]);
    if (!made)
        return AREG_ENOMEM;
    atomic_init(&made->reference_count, 1);
    made->shard_count = shard_count;
    enum areg_error error = load_joined(made, earlier, txn, self);
    for (uint32_t shard = 0; shard < shard_count && error == AREG_OK; shard++)
        error = load_final(&made->final[shard], earlier ? &earlier->final[shard] : NULL, txn, shard, self);
    if (error == AREG_OK)
        *snapshot = made;
    else
        config_snapshot_unref(made);
    return error;
}
