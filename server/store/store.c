/*
 * Transactions, room, host-wide values and configurations, over whichever backend.
 * Registers and their fragments are in register.c.
 */
#include "server/store/store.h"

#include "core/base/bytes.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "server/store/backend.h"
#include "server/store/record.h"

#include <string.h>

enum {
    HOST_RECORD_BYTES_MAX = CONFIG_ENCODED_BYTES_MAX + AREG_KEY_BYTES_MAX + 64, /* all but meta values */
    /* Kept free even if the settings reserve less: deleting needs some pages before it gives others back. */
    RESERVE_BYTES_MIN = 4 << 20,
    /* Of each file's headroom, writes that need new space leave this much to deletes and replacements. */
    HEADROOM_BYTES_MIN = HEADROOM_BYTES / 2,
    /* The margin beyond quota and reserve for writes that have begun: this share of the space in use, up to a limit. */
    MARGIN_SHARE = 8,
    MARGIN_BYTES_MAX = RESERVE_BYTES_MIN / 2,
};

/* ---------------------------------------------------------------- records of TABLE_HOST */

struct host_key {
    uint8_t at[1 + META_NAME_BYTES_MAX];
    size_t bytes;
};

static struct host_key host_key(enum host_key_kind kind, const void *rest, size_t rest_bytes)
{
    struct host_key key = {.at = {(uint8_t)kind}, .bytes = 1 + rest_bytes};
    CHECK(key.bytes <= sizeof key.at);
    if (rest_bytes)
        memcpy(key.at + 1, rest, rest_bytes);
    return key;
}

/** Slots are big-endian in keys, so that they sort numerically. */
static struct host_key host_key_of_slot(enum host_key_kind kind, uint32_t slot)
{
    const uint8_t rest[4] = {(uint8_t)(slot >> 24), (uint8_t)(slot >> 16), (uint8_t)(slot >> 8), (uint8_t)slot};
    return host_key(kind, rest, sizeof rest);
}

static uint32_t slot_of_host_key(const uint8_t *key)
{
    return (uint32_t)key[1] << 24 | (uint32_t)key[2] << 16 | (uint32_t)key[3] << 8 | key[4];
}

static enum areg_error host_get(struct store_txn *txn, struct host_key key, struct slice *body)
{
    struct slice record;
    const enum areg_error error = txn->store->backend->get(txn, TABLE_HOST, slice_borrow(key.at, key.bytes), &record);
    return error ? error : record_unseal(record, body);
}

static void note_change(struct store_txn *txn, struct host_key key)
{
    CHECK(txn->mode == STORE_WRITE);
    txn->has_host_change |= key.at[0] != HOST_KEY_STATE && key.at[0] != HOST_KEY_TOMBSTONES;
}

static enum areg_error host_put(struct store_txn *txn, struct host_key key, struct slice body)
{
    uint8_t *room;
    note_change(txn, key);
    if (txn->failed)
        return txn->failed;
    txn->failed = txn->store->backend->put(txn, TABLE_HOST, slice_borrow(key.at, key.bytes),
                                           RECORD_SEAL_BYTES + body.bytes, &room);
    if (txn->failed)
        return txn->failed;
    if (body.bytes)
        memcpy(room + RECORD_SEAL_BYTES, body.at, body.bytes);
    record_seal(room, body.bytes);
    return AREG_OK;
}

/** Delete a record; AREG_OK also if there is none. */
static enum areg_error host_del(struct store_txn *txn, struct host_key key)
{
    note_change(txn, key);
    if (txn->failed)
        return txn->failed;
    const enum areg_error error = txn->store->backend->del(txn, TABLE_HOST, slice_borrow(key.at, key.bytes));
    if (error != AREG_ENOTFOUND)
        txn->failed = error;
    return txn->failed;
}

/** The first record of a kind whose slot is >= `*slot`. */
static enum areg_error host_next(struct store_txn *txn, enum host_key_kind kind, uint32_t *slot, struct slice *body)
{
    const struct host_key from = host_key_of_slot(kind, *slot);
    struct slice key;
    struct slice record;
    const enum areg_error error =
        txn->store->backend->seek(txn, TABLE_HOST, slice_borrow(from.at, from.bytes), 1, &key, &record);
    if (error)
        return error;
    if (key.bytes != from.bytes)
        return AREG_ECORRUPT;
    *slot = slot_of_host_key(key.at);
    return record_unseal(record, body);
}

/* ---------------------------------------------------------------- state */

enum areg_error state_decode(struct slice body, struct state *state)
{
    struct bytes_reader reader = bytes_reader_on(body.at, body.bytes);
    state->format = bytes_get_u32(&reader);
    if (reader.failed)
        return AREG_ECORRUPT;
    if (state->format < 1 || state->format > STORE_FORMAT_MAX)
        return AREG_EVERSION;
    state->fragment_next = bytes_get_u64(&reader);
    state->slot_next = bytes_get_u32(&reader);
    state->register_count = bytes_get_u64(&reader);
    state->entry_count = bytes_get_u64(&reader);
    state->fragment_bytes = bytes_get_u64(&reader);
    state->shared_bytes = state->format > 1 ? bytes_get_u64(&reader) : 0;
    state->tombstone_count = state->format > 1 ? bytes_get_u64(&reader) : 0;
    const bool has_time = state->format > 1 && reader.left_bytes > 0;
    state->timer_count = has_time ? bytes_get_u64(&reader) : 0;
    state->time_ms = has_time ? bytes_get_u64(&reader) : 0;
    state->handoff_bytes = state->format >= STORE_FORMAT_HANDOFFS && reader.left_bytes > 0 ? bytes_get_u64(&reader) : 0;
    return bytes_reader_is_done(&reader) ? AREG_OK : AREG_ECORRUPT;
}

static enum areg_error state_get(struct store_txn *txn, struct state *state)
{
    struct slice body;
    const enum areg_error error = host_get(txn, host_key(HOST_KEY_STATE, NULL, 0), &body);
    return error ? error : state_decode(body, state);
}

static enum areg_error state_put(struct store_txn *txn)
{
    uint8_t body[80];
    struct bytes_writer writer = bytes_writer_on(body, sizeof body);
    bytes_put_u32(&writer, txn->state.format);
    bytes_put_u64(&writer, txn->state.fragment_next);
    bytes_put_u32(&writer, txn->state.slot_next);
    bytes_put_u64(&writer, txn->state.register_count);
    bytes_put_u64(&writer, txn->state.entry_count);
    bytes_put_u64(&writer, txn->state.fragment_bytes);
    bytes_put_u64(&writer, txn->state.shared_bytes);
    bytes_put_u64(&writer, txn->state.tombstone_count);
    const bool has_time = txn->state.timer_count > 0 || txn->state.time_ms > 0;
    if (has_time || txn->state.handoff_bytes > 0) {
        bytes_put_u64(&writer, txn->state.timer_count);
        bytes_put_u64(&writer, has_time ? u64_max(txn->state.time_ms, txn->time_ms) : 0);
    }
    if (txn->state.handoff_bytes > 0)
        bytes_put_u64(&writer, txn->state.handoff_bytes);
    CHECK(!writer.failed);
    return host_put(txn, host_key(HOST_KEY_STATE, NULL, 0), slice_borrow(body, writer.used_bytes));
}

static enum areg_error state_raise(struct store_txn *txn, const struct tombstone_counts *found)
{
    txn->state.format = STORE_FORMAT;
    txn->state_changed = true;
    txn->failed = found ? tombstones_set(txn, found) : AREG_OK;
    return store_commit(txn);
}

void store_raise_format_for(struct store_txn *txn, const struct config *config)
{
    CHECK(txn->mode == STORE_WRITE);
    const uint32_t format = code_hands_off(config->code)         ? STORE_FORMAT_HANDOFFS
                            : config->kind >= POOL_TRANSACTIONAL ? STORE_FORMAT_TRANSACTIONAL
                                                                 : STORE_FORMAT;
    if (txn->state.format >= format)
        return;
    txn->state.format = format;
    txn->state_changed = true;
}

enum areg_error store_state_settle(struct store *store, const struct tombstone_counts *found)
{
    struct store_txn *txn;
    enum areg_error error = store->backend->begin(store, STORE_WRITE, &txn);
    if (error)
        return error;
    error = state_get(txn, &txn->state);
    if (error == AREG_ENOTFOUND)
        txn->state = (struct state){.fragment_next = 1, .slot_next = 1};
    if (error == AREG_ENOTFOUND || (error == AREG_OK && txn->state.format < STORE_FORMAT))
        return state_raise(txn, found);
    store_abort(txn);
    return error;
}

/* ---------------------------------------------------------------- counts of tombstones */

enum areg_error store_tombstones_get(struct store_txn *txn, uint32_t slot, uint64_t *count)
{
    struct slice body;
    *count = 0;
    const enum areg_error error = host_get(txn, host_key_of_slot(HOST_KEY_TOMBSTONES, slot), &body);
    if (error)
        return error == AREG_ENOTFOUND ? AREG_OK : error;
    struct bytes_reader reader = bytes_reader_on(body.at, body.bytes);
    *count = bytes_get_u64(&reader);
    return bytes_reader_is_done(&reader) ? AREG_OK : AREG_ECORRUPT;
}

/* A count never goes below 0, so INT64_MIN clears it. */
enum areg_error tombstones_add(struct store_txn *txn, uint32_t slot, int64_t more_count)
{
    uint64_t before;
    const enum areg_error error = store_tombstones_get(txn, slot, &before);
    if (error)
        return error;
    const int64_t sum = (int64_t)(before + (uint64_t)more_count);
    const uint64_t count = sum > 0 ? (uint64_t)sum : 0;
    if (count == before)
        return AREG_OK;
    txn->state.tombstone_count += count - before;
    txn->state_changed = true;
    uint8_t body[8];
    struct bytes_writer writer = bytes_writer_on(body, sizeof body);
    bytes_put_u64(&writer, count);
    const struct host_key key = host_key_of_slot(HOST_KEY_TOMBSTONES, slot);
    return count > 0 ? host_put(txn, key, slice_borrow(body, sizeof body)) : host_del(txn, key);
}

enum areg_error tombstones_set(struct store_txn *txn, const struct tombstone_counts *found)
{
    struct slice body;
    enum areg_error error = AREG_OK;
    for (uint32_t slot = 0; error == AREG_OK; slot++) {
        error = host_next(txn, HOST_KEY_TOMBSTONES, &slot, &body);
        if (error == AREG_OK)
            error = tombstones_add(txn, slot, INT64_MIN);
    }
    error = error == AREG_ENOTFOUND ? AREG_OK : error;
    for (unsigned i = 0; i < found->slot_count && error == AREG_OK; i++)
        error = tombstones_add(txn, found->slots[i], (int64_t)found->counts[i]);
    return error;
}

/* ---------------------------------------------------------------- transactions */

void store_close(struct store *store)
{
    store->backend->close(store);
}

void store_set_quota(struct store *store, uint64_t quota_bytes, uint64_t reserve_bytes)
{
    atomic_store(&store->quota_bytes, quota_bytes);
    atomic_store(&store->reserve_bytes, reserve_bytes);
}

bool store_was_upgraded(const struct store *store)
{
    return store->was_upgraded;
}

bool store_has_lost_files(const struct store *store)
{
    return store->has_lost_files;
}

enum areg_error store_checkpoint(struct store *store)
{
    return store->backend->checkpoint(store);
}

enum areg_error store_index_verify(struct store *store)
{
    return store->backend->index_verify ? store->backend->index_verify(store) : AREG_OK;
}

enum areg_error store_begin(struct store *store, enum store_mode mode, struct store_txn **txn)
{
    const uint64_t time_ms = atomic_load(&store->time_ms); /* before the snapshot: see store_time_ms() */
    enum areg_error error = store->backend->begin(store, mode, txn);
    if (error == AREG_OK)
        (*txn)->time_ms = time_ms;
    if (error || mode == STORE_READ)
        return error;
    error = state_get(*txn, &(*txn)->state);
    if (error == AREG_OK)
        return AREG_OK;
    store_abort(*txn);
    *txn = NULL;
    return error == AREG_ENOTFOUND ? AREG_ECORRUPT : error;
}

enum areg_error store_commit(struct store_txn *txn)
{
    CHECK(txn->mode == STORE_WRITE);
    if (txn->failed == AREG_OK && txn->state_changed)
        txn->failed = state_put(txn);
    const enum areg_error error = txn->failed;
    if (error == AREG_OK)
        return txn->store->backend->commit(txn);
    store_abort(txn);
    return error;
}

enum areg_error store_commit_lazily(struct store_txn *txn)
{
    txn->is_lazy = !txn->has_host_change;
    return store_commit(txn);
}

void store_abort(struct store_txn *txn)
{
    if (txn)
        txn->store->backend->abort(txn);
}

uint64_t store_commit_number(const struct store_txn *txn)
{
    return txn->commit;
}

/* ---------------------------------------------------------------- room */

static uint64_t usage_block_bytes(const struct usage *usage)
{
    return usage->disk_free_bytes + usage->block_headroom_bytes + usage->free_block_bytes;
}

/* Free space in one file is of no use to the other. So on a full disk each file has a limit of its own. */
static uint64_t usage_fragment_bytes_max(const struct usage *usage)
{
    if (usage->disk_free_bytes + usage->spare_page_bytes < HEADROOM_BYTES_MIN)
        return 0;
    const uint64_t kept_bytes = usage->scattered_bytes + HEADROOM_BYTES_MIN;
    return u64_max(usage_block_bytes(usage), kept_bytes + FRAGMENT_INLINE_BYTES_MAX) - kept_bytes;
}

/*
 * The quota limits the space in use; free pages inside the file count as room. Recently freed pages cannot be reused
 * until a few commits later. So the file may grow a little above the quota, and on a full disk a commit may still get
 * ENOSPC, which is AREG_EFULL, too.
 */
static uint64_t usage_free_bytes(const struct store *store, const struct usage *usage, enum store_limit *limit)
{
    const uint64_t reserve_bytes = u64_max(atomic_load(&store->reserve_bytes), RESERVE_BYTES_MIN);
    const uint64_t unused_bytes = usage->disk_free_bytes + usage->block_headroom_bytes;
    const uint64_t disk_bytes = unused_bytes > reserve_bytes ? unused_bytes - reserve_bytes : 0;
    *limit = usage->growth_bytes < disk_bytes ? STORE_LIMIT_FILE_SIZE : STORE_LIMIT_DISK;
    const uint64_t free_bytes =
        u64_min(usage->reusable_bytes + u64_min(disk_bytes, usage->growth_bytes), usage_fragment_bytes_max(usage));

    const uint64_t quota_bytes = atomic_load(&store->quota_bytes);
    const uint64_t left_bytes = quota_bytes > usage->used_bytes ? quota_bytes - usage->used_bytes : 0;
    if (quota_bytes == 0 || left_bytes > free_bytes)
        return free_bytes;
    *limit = STORE_LIMIT_QUOTA;
    return left_bytes;
}

/* An empty value needs a record, which a used-up quota or headroom does not allow. */
static bool usage_has_room(const struct store *store, const struct usage *usage, uint64_t more_bytes)
{
    enum store_limit limit;
    const uint64_t free_bytes = usage_free_bytes(store, usage, &limit);
    return free_bytes >= more_bytes && (free_bytes > 0 || limit != STORE_LIMIT_QUOTA) &&
           usage_fragment_bytes_max(usage) > 0;
}

/* A large fragment uses up no free pages. If they were room for it, such fragments would fill the whole reserve. */
static enum areg_error usage_for(struct store_txn *txn, uint64_t fragment_bytes, struct usage *usage)
{
    const enum areg_error error = txn->store->backend->usage(txn, usage);
    if (error == AREG_OK && fragment_bytes > FRAGMENT_INLINE_BYTES_MAX)
        usage->reusable_bytes -= usage->free_page_bytes;
    return error;
}

bool store_has_room(struct store_txn *txn, uint64_t more_bytes)
{
    struct usage usage;
    return usage_for(txn, more_bytes, &usage) == AREG_OK && usage_has_room(txn->store, &usage, more_bytes);
}

bool store_is_crowded(struct store_txn *txn)
{
    enum { ROOM_FACTOR = 16 };
    return txn->state.handoff_bytes > 0 && !store_has_room(txn, ROOM_FACTOR * txn->state.handoff_bytes);
}

bool store_has_disk_room(struct store_txn *txn, uint64_t more_bytes)
{
    struct usage usage;
    if (txn->store->backend->usage(txn, &usage) != AREG_OK)
        return false;
    usage.disk_free_bytes += HEADROOM_BYTES_MIN / 2;
    const uint64_t free_bytes = u64_min(usage.reusable_bytes + usage.growth_bytes, usage_fragment_bytes_max(&usage));
    return free_bytes > 0 && free_bytes >= more_bytes;
}

bool store_has_room_to_compact(struct store_txn *txn, uint64_t more_bytes)
{
    struct usage usage;
    if (txn->store->backend->usage(txn, &usage) != AREG_OK)
        return false;
    usage.used_bytes = 0;
    usage.disk_free_bytes += u64_max(atomic_load(&txn->store->reserve_bytes), RESERVE_BYTES_MIN) / 2;
    return usage_has_room(txn->store, &usage, u64_max(more_bytes, 1));
}

enum store_room store_room_for(struct store_txn *txn, const struct stored_register *held, uint64_t fragment_bytes)
{
    struct usage usage;
    if (usage_for(txn, fragment_bytes, &usage) != AREG_OK)
        return STORE_ROOM_NONE;
    if (usage_has_room(txn->store, &usage, fragment_bytes))
        return STORE_ROOM_FREE;
    const bool fits_disk = fragment_bytes <= u64_max(usage_block_bytes(&usage), FRAGMENT_INLINE_BYTES_MAX);
    if (held->entry_count == 0 || !fits_disk)
        return STORE_ROOM_NONE;
    /* Any entry may be the current value, since the newer ones may belong to abandoned writes. */
    uint64_t held_bytes = 0;
    for (unsigned i = 0; i < held->entry_count; i++)
        held_bytes = u64_max(held_bytes, held->entries[i].fragment_bytes);
    if (fragment_bytes <= held_bytes)
        return STORE_ROOM_TO_REPLACE;
    const uint64_t margin_bytes = u64_min(usage.used_bytes / MARGIN_SHARE, MARGIN_BYTES_MAX);
    usage.used_bytes -= margin_bytes;
    usage.disk_free_bytes += margin_bytes;
    return usage_has_room(txn->store, &usage, fragment_bytes - held_bytes) ? STORE_ROOM_TO_FINISH : STORE_ROOM_NONE;
}

enum areg_error store_stats_get(struct store_txn *txn, struct store_stats *stats)
{
    struct state state = txn->state;
    struct usage usage;
    enum areg_error error = txn->mode == STORE_WRITE ? AREG_OK : state_get(txn, &state);
    if (error == AREG_OK)
        error = txn->store->backend->usage(txn, &usage);
    if (error)
        return error;
    *stats = (struct store_stats){
        .register_count = state.register_count - state.timer_count,
        .timer_count = state.timer_count,
        .tombstone_count = state.tombstone_count,
        .entry_count = state.entry_count,
        .fragment_bytes = state.fragment_bytes - state.shared_bytes,
        .handoff_bytes = state.handoff_bytes,
        .shared_bytes = state.shared_bytes,
        .used_bytes = usage.used_bytes,
        .index_bytes = usage.index_bytes,
        .file_bytes = usage.file_bytes,
        .checkpoint_count = txn->store->checkpoint_count,
        .is_checkpoint_stalled = txn->store->is_stalled,
        .quota_bytes = atomic_load(&txn->store->quota_bytes),
        .disk_free_bytes = u64_min(usage.disk_free_bytes, usage.growth_bytes),
        .is_full = !usage_has_room(txn->store, &usage, 1),
    };
    stats->free_bytes = usage_free_bytes(txn->store, &usage, &stats->limit);
    return AREG_OK;
}

/* ---------------------------------------------------------------- host-wide values */

enum areg_error store_meta_get(struct store_txn *txn, const char *name, struct slice *value)
{
    return host_get(txn, host_key(HOST_KEY_META, name, strlen(name)), value);
}

enum areg_error store_meta_put(struct store_txn *txn, const char *name, struct slice value)
{
    CHECK(value.bytes <= CLUSTER_ENCODED_BYTES_MAX);
    return host_put(txn, host_key(HOST_KEY_META, name, strlen(name)), value);
}

enum areg_error store_meta_delete(struct store_txn *txn, const char *name)
{
    return host_del(txn, host_key(HOST_KEY_META, name, strlen(name)));
}

enum areg_error store_meta_next(struct store_txn *txn, const char *prefix, char name[META_NAME_BYTES_MAX])
{
    /* With its NUL, a name is the smallest key after itself. */
    const struct host_key from =
        name[0] ? host_key(HOST_KEY_META, name, strlen(name) + 1) : host_key(HOST_KEY_META, prefix, strlen(prefix));
    struct slice key;
    struct slice record;
    const enum areg_error error = txn->store->backend->seek(txn, TABLE_HOST, slice_borrow(from.at, from.bytes),
                                                            1 + strlen(prefix), &key, &record);
    if (error)
        return error;
    if (key.bytes > META_NAME_BYTES_MAX || memchr(key.at, 0, key.bytes))
        return AREG_ECORRUPT;
    memcpy(name, key.at + 1, key.bytes - 1);
    name[key.bytes - 1] = 0;
    return AREG_OK;
}

/* ---------------------------------------------------------------- configurations */

enum areg_error store_config_find(struct store_txn *txn, struct config_id id, uint32_t *slot)
{
    struct slice body;
    const enum areg_error error = host_get(txn, host_key(HOST_KEY_SLOT, id.bytes, sizeof id.bytes), &body);
    if (error)
        return error;
    struct bytes_reader reader = bytes_reader_on(body.at, body.bytes);
    *slot = bytes_get_u32(&reader);
    return bytes_reader_is_done(&reader) ? AREG_OK : AREG_ECORRUPT;
}

enum areg_error store_config_put(struct store_txn *txn, struct config_id id, struct slice descriptor, uint32_t *slot)
{
    CHECK(descriptor.bytes <= CONFIG_ENCODED_BYTES_MAX);
    const enum areg_error error = store_config_find(txn, id, slot);
    if (error != AREG_ENOTFOUND)
        return error;

    /* The descriptor may be lent by this very transaction: it is copied before the first change. */
    uint8_t copy[CONFIG_ENCODED_BYTES_MAX];
    if (descriptor.bytes)
        memcpy(copy, descriptor.at, descriptor.bytes);
    *slot = txn->state.slot_next++;
    txn->state_changed = true;
    uint8_t body[4];
    struct bytes_writer writer = bytes_writer_on(body, sizeof body);
    bytes_put_u32(&writer, *slot);
    const enum areg_error id_error =
        host_put(txn, host_key(HOST_KEY_SLOT, id.bytes, sizeof id.bytes), slice_borrow(body, writer.used_bytes));
    return id_error ? id_error
                    : host_put(txn, host_key_of_slot(HOST_KEY_DESCRIPTOR, *slot), slice_borrow(copy, descriptor.bytes));
}

enum areg_error store_config_next(struct store_txn *txn, uint32_t *slot, struct slice *descriptor)
{
    return host_next(txn, HOST_KEY_DESCRIPTOR, slot, descriptor);
}

enum areg_error store_config_delete(struct store_txn *txn, struct config_id id, uint32_t slot)
{
    static const enum host_key_kind kinds[] = {HOST_KEY_DESCRIPTOR, HOST_KEY_LINK,         HOST_KEY_ACCEPTOR,
                                               HOST_KEY_TRANSFER,   HOST_KEY_INCARNATIONS, HOST_KEY_RESCUE_ORDER,
                                               HOST_KEY_KEPT,       HOST_KEY_CEILING};
    enum areg_error error = host_del(txn, host_key(HOST_KEY_SLOT, id.bytes, sizeof id.bytes));
    for (unsigned i = 0; i < sizeof kinds / sizeof kinds[0] && error == AREG_OK; i++)
        error = host_del(txn, host_key_of_slot(kinds[i], slot));
    txn->failed = error ? error : tombstones_add(txn, slot, INT64_MIN);
    return txn->failed;
}

enum areg_error store_link_get(struct store_txn *txn, uint32_t slot, struct link *link)
{
    *link = (struct link){.status = LINK_NONE};
    struct slice body;
    const enum areg_error error = host_get(txn, host_key_of_slot(HOST_KEY_LINK, slot), &body);
    if (error)
        return error == AREG_ENOTFOUND ? AREG_OK : error;
    struct bytes_reader reader = bytes_reader_on(body.at, body.bytes);
    const uint8_t status = bytes_get_u8(&reader);
    if (status != LINK_PENDING && status != LINK_FINALIZED)
        return AREG_ECORRUPT;
    link->status = (enum link_status)status;
    link->descriptor = bytes_get_slice(&reader, reader.left_bytes);
    return AREG_OK;
}

enum areg_error store_link_put(struct store_txn *txn, uint32_t slot, const struct link *link)
{
    CHECK(link->status == LINK_PENDING || link->status == LINK_FINALIZED);
    uint8_t body[HOST_RECORD_BYTES_MAX];
    struct bytes_writer writer = bytes_writer_on(body, sizeof body);
    bytes_put_u8(&writer, (uint8_t)link->status);
    bytes_put_raw(&writer, link->descriptor.at, link->descriptor.bytes);
    CHECK(!writer.failed);
    return host_put(txn, host_key_of_slot(HOST_KEY_LINK, slot), slice_borrow(body, writer.used_bytes));
}

enum areg_error store_link_delete(struct store_txn *txn, uint32_t slot)
{
    return host_del(txn, host_key_of_slot(HOST_KEY_LINK, slot));
}

enum areg_error store_kept_get(struct store_txn *txn, uint32_t slot, struct slice *successor)
{
    return host_get(txn, host_key_of_slot(HOST_KEY_KEPT, slot), successor);
}

enum areg_error store_kept_put(struct store_txn *txn, uint32_t slot, struct slice successor)
{
    return host_put(txn, host_key_of_slot(HOST_KEY_KEPT, slot), successor);
}

enum areg_error store_kept_delete(struct store_txn *txn, uint32_t slot)
{
    return host_del(txn, host_key_of_slot(HOST_KEY_KEPT, slot));
}

enum areg_error store_ceiling_get(struct store_txn *txn, uint32_t slot, uint64_t *ceiling_z)
{
    struct slice body;
    const enum areg_error error = host_get(txn, host_key_of_slot(HOST_KEY_CEILING, slot), &body);
    if (error)
        return error;
    struct bytes_reader reader = bytes_reader_on(body.at, body.bytes);
    *ceiling_z = bytes_get_u64(&reader);
    return bytes_reader_is_done(&reader) ? AREG_OK : AREG_ECORRUPT;
}

enum areg_error store_ceiling_put(struct store_txn *txn, uint32_t slot, uint64_t ceiling_z)
{
    uint8_t body[sizeof ceiling_z];
    struct bytes_writer writer = bytes_writer_on(body, sizeof body);
    bytes_put_u64(&writer, ceiling_z);
    if (txn->state.format < STORE_FORMAT_CEILING) {
        txn->state.format = STORE_FORMAT_CEILING;
        txn->state_changed = true;
    }
    return host_put(txn, host_key_of_slot(HOST_KEY_CEILING, slot), slice_borrow(body, sizeof body));
}

enum areg_error store_acceptor_get(struct store_txn *txn, uint32_t slot, struct acceptor *acceptor)
{
    *acceptor = (struct acceptor){0};
    struct slice body;
    const enum areg_error error = host_get(txn, host_key_of_slot(HOST_KEY_ACCEPTOR, slot), &body);
    if (error)
        return error == AREG_ENOTFOUND ? AREG_OK : error;
    struct bytes_reader reader = bytes_reader_on(body.at, body.bytes);
    acceptor->promised.round = bytes_get_u64(&reader);
    acceptor->promised.proposer = bytes_get_u64(&reader);
    acceptor->accepted.round = bytes_get_u64(&reader);
    acceptor->accepted.proposer = bytes_get_u64(&reader);
    acceptor->descriptor = bytes_get_slice(&reader, reader.left_bytes);
    return reader.failed ? AREG_ECORRUPT : AREG_OK;
}

enum areg_error store_acceptor_put(struct store_txn *txn, uint32_t slot, const struct acceptor *acceptor)
{
    uint8_t body[HOST_RECORD_BYTES_MAX];
    struct bytes_writer writer = bytes_writer_on(body, sizeof body);
    bytes_put_u64(&writer, acceptor->promised.round);
    bytes_put_u64(&writer, acceptor->promised.proposer);
    bytes_put_u64(&writer, acceptor->accepted.round);
    bytes_put_u64(&writer, acceptor->accepted.proposer);
    bytes_put_raw(&writer, acceptor->descriptor.at, acceptor->descriptor.bytes);
    CHECK(!writer.failed);
    return host_put(txn, host_key_of_slot(HOST_KEY_ACCEPTOR, slot), slice_borrow(body, writer.used_bytes));
}

/* ---------------------------------------------------------------- transfers */

static enum areg_error transfer_decode(struct slice body, struct stored_transfer *transfer)
{
    struct bytes_reader reader = bytes_reader_on(body.at, body.bytes);
    transfer->progress.parts_given = bytes_get_u32(&reader);
    transfer->progress.parts_moved = bytes_get_u32(&reader);
    transfer->progress.register_count = bytes_get_u64(&reader);
    transfer->progress.bytes = bytes_get_u64(&reader);
    transfer->progress.is_paused = bytes_get_u8(&reader) != 0;
    transfer->progress.bytes_per_s = bytes_get_u64(&reader);
    transfer->progress.stuck_count = bytes_get_u32(&reader);
    transfer->parts_at_work = bytes_get_u32(&reader);
    transfer->after = bytes_get_text(&reader);
    transfer->source = bytes_get_slice(&reader, reader.left_bytes);
    return reader.failed ? AREG_ECORRUPT : AREG_OK;
}

enum areg_error store_transfer_get(struct store_txn *txn, uint32_t slot, struct stored_transfer *transfer)
{
    *transfer = (struct stored_transfer){0};
    struct slice body;
    const enum areg_error error = host_get(txn, host_key_of_slot(HOST_KEY_TRANSFER, slot), &body);
    if (error)
        return error == AREG_ENOTFOUND ? AREG_OK : error;
    return transfer_decode(body, transfer);
}

enum areg_error store_transfer_put(struct store_txn *txn, uint32_t slot, const struct stored_transfer *transfer)
{
    CHECK(transfer->after.bytes <= AREG_KEY_BYTES_MAX && transfer->source.bytes <= CONFIG_ENCODED_BYTES_MAX);
    uint8_t body[HOST_RECORD_BYTES_MAX];
    struct bytes_writer writer = bytes_writer_on(body, sizeof body);
    bytes_put_u32(&writer, transfer->progress.parts_given);
    bytes_put_u32(&writer, transfer->progress.parts_moved);
    bytes_put_u64(&writer, transfer->progress.register_count);
    bytes_put_u64(&writer, transfer->progress.bytes);
    bytes_put_u8(&writer, transfer->progress.is_paused);
    bytes_put_u64(&writer, transfer->progress.bytes_per_s);
    bytes_put_u32(&writer, transfer->progress.stuck_count);
    bytes_put_u32(&writer, transfer->parts_at_work);
    bytes_put_text(&writer, transfer->after.at, transfer->after.bytes);
    bytes_put_raw(&writer, transfer->source.at, transfer->source.bytes);
    CHECK(!writer.failed);
    return host_put(txn, host_key_of_slot(HOST_KEY_TRANSFER, slot), slice_borrow(body, writer.used_bytes));
}

enum areg_error store_transfer_next(struct store_txn *txn, uint32_t *slot, struct stored_transfer *transfer)
{
    struct slice body;
    const enum areg_error error = host_next(txn, HOST_KEY_TRANSFER, slot, &body);
    return error ? error : transfer_decode(body, transfer);
}

enum areg_error store_rescue_order_get(struct store_txn *txn, uint32_t slot, struct slice *order)
{
    const enum areg_error error = host_get(txn, host_key_of_slot(HOST_KEY_RESCUE_ORDER, slot), order);
    if (error != AREG_OK)
        *order = (struct slice){0};
    return error == AREG_ENOTFOUND ? AREG_OK : error;
}

enum areg_error store_rescue_order_put(struct store_txn *txn, uint32_t slot, struct slice order)
{
    const struct host_key key = host_key_of_slot(HOST_KEY_RESCUE_ORDER, slot);
    return order.bytes > 0 ? host_put(txn, key, order) : host_del(txn, key);
}

/* ---------------------------------------------------------------- incarnations */

enum areg_error store_incarnations_get(struct store_txn *txn, uint32_t slot, uint64_t incarnations[MEMBER_COUNT_MAX])
{
    memset(incarnations, 0, MEMBER_COUNT_MAX * sizeof incarnations[0]);
    struct slice body;
    const enum areg_error error = host_get(txn, host_key_of_slot(HOST_KEY_INCARNATIONS, slot), &body);
    if (error)
        return error == AREG_ENOTFOUND ? AREG_OK : error;
    struct bytes_reader reader = bytes_reader_on(body.at, body.bytes);
    for (unsigned i = 0; i < MEMBER_COUNT_MAX; i++)
        incarnations[i] = bytes_get_u64(&reader);
    return bytes_reader_is_done(&reader) ? AREG_OK : AREG_ECORRUPT;
}

enum areg_error store_incarnations_put(struct store_txn *txn, uint32_t slot,
                                       const uint64_t incarnations[MEMBER_COUNT_MAX])
{
    uint8_t body[MEMBER_COUNT_MAX * 8];
    struct bytes_writer writer = bytes_writer_on(body, sizeof body);
    for (unsigned i = 0; i < MEMBER_COUNT_MAX; i++)
        bytes_put_u64(&writer, incarnations[i]);
    CHECK(!writer.failed);
    return host_put(txn, host_key_of_slot(HOST_KEY_INCARNATIONS, slot), slice_borrow(body, writer.used_bytes));
}
