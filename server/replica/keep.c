#include "server/replica/keep.h"

#include "core/base/bytes.h"
#include "server/dap/config.h"
#include "server/dap/serial.h"
#include "server/replica/replica.h"
#include "server/replica/settings_copy.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* Names in the store. Earlier releases may ignore them. */
static const char RESTORED_NAME[] = "restored";
static const char RESTORED_SERIAL_NAME[] = "restored-serial";
#define EARLIER_PREFIX "earlier."
enum { NAME_BYTES = 32 };

/* Its value is the shard's latest finalized configuration before the first change in which the host had no part. */
static const char *earlier_name(uint32_t shard, char name[NAME_BYTES])
{
    snprintf(name, NAME_BYTES, EARLIER_PREFIX "%" PRIu32, shard);
    return name;
}

static struct slice copy_descriptor(struct slice lent, uint8_t room[CONFIG_ENCODED_BYTES_MAX])
{
    if (lent.bytes == 0 || lent.bytes > CONFIG_ENCODED_BYTES_MAX)
        return (struct slice){0};
    memcpy(room, lent.at, lent.bytes);
    return slice_borrow(room, lent.bytes);
}

enum areg_error keep_last_slot(struct store_txn *txn, uint32_t *last_slot)
{
    struct slice record = {0};
    const enum areg_error error = store_meta_get(txn, RESTORED_NAME, &record);
    struct bytes_reader reader = bytes_reader_on(record.at, record.bytes);
    *last_slot = error ? 0 : bytes_get_u32(&reader);
    return error;
}

uint64_t keep_restored_serial(struct store_txn *txn)
{
    struct slice record;
    if (store_meta_get(txn, RESTORED_SERIAL_NAME, &record) != AREG_OK)
        return 0;
    struct bytes_reader reader = bytes_reader_on(record.at, record.bytes);
    return bytes_get_u64(&reader);
}

enum areg_error keep_has(struct store_txn *txn, uint32_t slot, bool *is_kept)
{
    struct slice successor;
    const enum areg_error error = store_kept_get(txn, slot, &successor);
    *is_kept = error == AREG_OK;
    return error == AREG_ENOTFOUND ? AREG_OK : error;
}

/* ---------------------------------------------------------------- keeping */

/** What a finalization finds. */
struct retirement {
    const struct config *final;
    bool is_restored;
    uint32_t last_slot; /* the configurations up to this one may have come with a copy */
    bool has_part;
    bool has_kept;
};

static bool note_register(struct slice key, const struct stored_register *found, void *arg)
{
    (void)key;
    (void)found;
    *(bool *)arg = true;
    return false;
}

static enum areg_error find_register(struct store_txn *txn, uint32_t slot, bool *is_found)
{
    *is_found = false;
    return store_register_scan(txn, slot, (struct slice){0}, (struct slice){0}, note_register, is_found);
}

/*
 * An empty rival of a c0 has lost a founding. To go back to it, the host would forget the map's shard. A later one is
 * a proposal that has lost, and matters only beside its predecessor's data.
 */
static enum areg_error find_use(struct store_txn *txn, const struct membership *membership,
                                const struct retirement *retirement, bool *is_of_use)
{
    uint32_t parent_slot;
    const bool is_lone_rival = !retirement->is_restored && membership->config.index == retirement->final->index &&
                               store_config_find(txn, membership->config.parent, &parent_slot) == AREG_ENOTFOUND;
    *is_of_use = true;
    return retirement->final->index == 0 || is_lone_rival ? find_register(txn, membership->slot, is_of_use) : AREG_OK;
}

/* A pending link shows a part in the change, unless it may have come with the copy. */
static enum areg_error keep_one(struct store_txn *txn, const struct membership *membership,
                                struct retirement *retirement)
{
    uint8_t room[CONFIG_ENCODED_BYTES_MAX];
    struct link link;
    struct config next;
    bool is_of_use;
    enum areg_error error = find_use(txn, membership, retirement, &is_of_use);
    if (error != AREG_OK || !is_of_use)
        return error;
    error = store_link_get(txn, membership->slot, &link);
    if (error != AREG_OK || link.status == LINK_FINALIZED)
        return error;
    const bool is_new = membership->slot > retirement->last_slot;
    if ((is_new || (!retirement->is_restored && membership->has_heard_successor)) &&
        config_decode(link.descriptor, &next) == AREG_OK && config_id_equal(next.id, retirement->final->id)) {
        retirement->has_part = true;
        return AREG_OK;
    }
    if (!retirement->is_restored && (is_new || atomic_load(&membership->is_silent)))
        return AREG_OK;
    retirement->has_kept = true;
    return store_kept_put(txn, membership->slot, copy_descriptor(link.descriptor, room));
}

static enum areg_error release_one(struct memberships *memberships, struct membership *membership,
                                   struct store_txn *txn)
{
    bool is_kept;
    const enum areg_error error = keep_has(txn, membership->slot, &is_kept);
    if (error != AREG_OK || !is_kept)
        return error;
    memberships_empty_again(memberships, membership);
    return store_kept_delete(txn, membership->slot);
}

enum areg_error keep_on_finalize(struct memberships *memberships, struct store_txn *txn, const struct config *final,
                                 struct slice earlier, uint32_t found_slot)
{
    char name[NAME_BYTES];
    struct slice stored;
    struct retirement retirement = {.final = final};
    uint32_t final_slot = 0;
    enum areg_error error = keep_last_slot(txn, &retirement.last_slot);
    if (error != AREG_OK && error != AREG_ENOTFOUND)
        return error;
    retirement.is_restored = error == AREG_OK;
    if (!retirement.is_restored)
        retirement.last_slot = found_slot;
    error = store_config_find(txn, final->id, &final_slot);
    if (error == AREG_ENOTFOUND)
        error = AREG_OK;
    retirement.has_part = final_slot > retirement.last_slot;
    struct membership *const first = memberships_of_shard(memberships, final->shard);
    for (const struct membership *known = first; known && !retirement.has_part && error == AREG_OK;
         known = memberships_older(known))
        if (known->config.index < final->index ||
            (known->config.index == final->index && known->slot <= retirement.last_slot && known->slot != final_slot))
            error = keep_one(txn, known, &retirement);
    for (struct membership *known = first; known && retirement.has_part && error == AREG_OK;
         known = memberships_older(known))
        error = release_one(memberships, known, txn);
    if (error != AREG_OK)
        return error;
    if (retirement.has_part)
        return keep_forget(txn, final->shard);
    if (!retirement.is_restored && !retirement.has_kept)
        return AREG_OK;
    error = store_meta_get(txn, earlier_name(final->shard, name), &stored);
    return error == AREG_ENOTFOUND ? store_meta_put(txn, name, earlier) : error;
}

enum areg_error keep_awaits_release(struct store_txn *txn, uint32_t slot, bool *awaits)
{
    uint32_t last_slot;
    struct link link;
    enum areg_error error = keep_has(txn, slot, awaits);
    if (error != AREG_OK || !*awaits)
        return error;
    *awaits = false;
    error = keep_last_slot(txn, &last_slot);
    if (error != AREG_ENOTFOUND)
        return error;
    error = store_link_get(txn, slot, &link);
    *awaits = error == AREG_OK && link.descriptor.bytes > 0; /* The link of a dropped pool names no successor. */
    return error;
}

enum areg_error keep_release(struct memberships *memberships, struct store_txn *txn, uint32_t shard)
{
    bool has_released = false;
    for (struct membership *known = memberships_of_shard(memberships, shard); known; known = memberships_older(known)) {
        bool awaits;
        enum areg_error error = keep_awaits_release(txn, known->slot, &awaits);
        if (error == AREG_OK && awaits)
            error = release_one(memberships, known, txn);
        if (error != AREG_OK)
            return error;
        has_released |= awaits;
    }
    return has_released ? keep_forget(txn, shard) : AREG_OK;
}

enum areg_error keep_on_drop(struct store_txn *txn, uint32_t slot, bool is_deleted)
{
    uint8_t room[CONFIG_ENCODED_BYTES_MAX];
    struct link link;
    uint32_t last_slot;
    enum areg_error error = keep_last_slot(txn, &last_slot);
    if (error != AREG_OK && error != AREG_ENOTFOUND)
        return error;
    bool keeps = slot <= last_slot;
    error = keeps || is_deleted ? AREG_OK : find_register(txn, slot, &keeps);
    if (error == AREG_OK && keeps)
        error = store_link_get(txn, slot, &link);
    return error || !keeps ? error : store_kept_put(txn, slot, copy_descriptor(link.descriptor, room));
}

enum areg_error keep_forget(struct store_txn *txn, uint32_t shard)
{
    char name[NAME_BYTES];
    struct slice stored;
    const enum areg_error error = store_meta_get(txn, earlier_name(shard, name), &stored);
    return error == AREG_ENOTFOUND ? AREG_OK : store_meta_delete(txn, name);
}

/* ---------------------------------------------------------------- undoing */

static enum areg_error revive(struct store_txn *txn, uint32_t slot, unsigned *revived_count)
{
    uint8_t room[CONFIG_ENCODED_BYTES_MAX];
    struct slice successor;
    enum areg_error error = store_kept_get(txn, slot, &successor);
    if (error != AREG_OK)
        return error == AREG_ENOTFOUND ? AREG_OK : error;
    const struct link pending = {.status = LINK_PENDING, .descriptor = copy_descriptor(successor, room)};
    error = pending.descriptor.bytes > 0 ? store_link_put(txn, slot, &pending) : store_link_delete(txn, slot);
    ++*revived_count;
    return error ? error : store_kept_delete(txn, slot);
}

static enum areg_error set_final_back(struct store_txn *txn, uint32_t shard)
{
    uint8_t room[CONFIG_ENCODED_BYTES_MAX];
    char name[NAME_BYTES];
    struct slice earlier;
    enum areg_error error = store_meta_get(txn, earlier_name(shard, name), &earlier);
    if (error != AREG_OK)
        return error == AREG_ENOTFOUND ? AREG_OK : error;
    error = config_final_put(txn, shard, copy_descriptor(earlier, room));
    return error ? error : store_meta_delete(txn, name);
}

/*
 * A retired configuration must lead clients to the revived one, not to the undone one. If it is no predecessor or rival
 * of the revived one, it leads nowhere, like that of a dropped pool.
 */
static enum areg_error set_link_back(struct store_txn *txn, uint32_t slot, struct slice descriptor)
{
    uint8_t room[CONFIG_ENCODED_BYTES_MAX];
    struct config retired;
    struct config linked;
    struct config final = {0};
    struct link link;
    enum areg_error error = config_decode(descriptor, &retired);
    if (error == AREG_OK)
        error = store_link_get(txn, slot, &link);
    if (error != AREG_OK || link.status != LINK_FINALIZED || config_decode(link.descriptor, &linked) != AREG_OK)
        return error;
    error = config_final_get(txn, retired.shard, &link);
    if (error == AREG_OK && link.status == LINK_FINALIZED)
        error = config_decode(link.descriptor, &final);
    if (error != AREG_OK || linked.index <= final.index)
        return error;
    const bool leads_on = retired.index <= final.index && !config_id_equal(retired.id, final.id);
    const struct link back = {LINK_FINALIZED, leads_on ? copy_descriptor(link.descriptor, room) : (struct slice){0}};
    return store_link_put(txn, slot, &back);
}

/* Whether the host has recorded neither a successor of this configuration, nor its finalization. */
static enum areg_error find_pending(struct store_txn *txn, uint32_t slot, bool *is_pending)
{
    struct slice descriptor;
    struct config config;
    struct link link;
    *is_pending = false;
    enum areg_error error = store_link_get(txn, slot, &link);
    if (error != AREG_OK || link.status != LINK_NONE)
        return error;
    error = store_config_next(txn, &slot, &descriptor);
    if (error == AREG_OK)
        error = config_decode(descriptor, &config);
    if (error != AREG_OK)
        return error;
    struct config final = {0};
    error = config_final_get(txn, config.shard, &link);
    if (error == AREG_OK && link.status == LINK_FINALIZED)
        error = config_decode(link.descriptor, &final);
    *is_pending = error == AREG_OK && config.index > final.index;
    return error;
}

/* The copies of the other members may be older, and lack the registers that this worker has moved to them. */
static enum areg_error restart_transfer(struct store_txn *txn, uint32_t slot)
{
    bool is_pending;
    struct stored_transfer job;
    enum areg_error error = find_pending(txn, slot, &is_pending);
    if (error != AREG_OK || !is_pending)
        return error;
    error = store_transfer_get(txn, slot, &job);
    if (error != AREG_OK || (job.progress.parts_moved == 0 && job.after.bytes == 0))
        return error;
    job.progress.parts_moved = job.parts_at_work = 0;
    job.after = (struct slice){0};
    return store_transfer_put(txn, slot, &job);
}

static enum areg_error note_restored_serial(struct store_txn *txn)
{
    uint64_t serial;
    const enum areg_error error = serial_get(txn, &serial);
    if (error != AREG_OK)
        return error;
    uint8_t record[sizeof serial];
    struct bytes_writer writer = bytes_writer_on(record, sizeof record);
    bytes_put_u64(&writer, serial);
    return store_meta_put(txn, RESTORED_SERIAL_NAME, slice_borrow(record, writer.used_bytes));
}

enum areg_error keep_accept(struct store_txn *txn, unsigned *revived_count)
{
    uint32_t last_slot = 0;
    struct slice descriptor;
    struct shard_table shards = {.slot_bytes = 1};
    enum areg_error error = config_list_shards(txn, EARLIER_PREFIX, &shards);
    *revived_count = 0;
    for (uint32_t i = 0; i < shards.count && error == AREG_OK; i++)
        error = set_final_back(txn, shards.entries[i].shard);
    shard_table_fini(&shards);
    for (uint32_t slot = 1; error == AREG_OK && (error = store_config_next(txn, &slot, &descriptor)) == AREG_OK;) {
        last_slot = slot++;
        error = set_link_back(txn, last_slot, descriptor);
        if (error == AREG_OK)
            error = revive(txn, last_slot, revived_count);
        if (error == AREG_OK)
            error = restart_transfer(txn, last_slot);
    }
    if (error != AREG_ENOTFOUND ||
        (*revived_count > 0 && (error = store_meta_delete(txn, REPLICA_MAP_NAME)) != AREG_OK))
        return error;
    if (*revived_count > 0 && (error = store_meta_delete(txn, SETTINGS_COPY_NAME)) != AREG_OK)
        return error;
    uint8_t record[sizeof last_slot];
    struct bytes_writer writer = bytes_writer_on(record, sizeof record);
    bytes_put_u32(&writer, last_slot);
    error = store_meta_put(txn, KEEP_OWES_HOLDS_NAME, slice_borrow("1", 1));
    if (error == AREG_OK)
        error = note_restored_serial(txn);
    return error ? error : store_meta_put(txn, RESTORED_NAME, slice_borrow(record, writer.used_bytes));
}
