#include "server/store/store_memory.h"

#include "codec/checksum.h"
#include "core/base/check.h"
#include "server/store/backend.h"
#include "server/store/record.h"
#include "server/store/store_memory_log.h"
#include "server/store/treap.h"

#include <stdlib.h>
#include <string.h>

/* A checkpoint takes this many commits: one step begins it, one writes a part of the index, and one the rest. */
enum { CHECKPOINT_COMMIT_COUNT = 12 };

/** All tables at one moment. */
struct snapshot {
    struct treap tables[TABLE_COUNT];
    uint64_t used_bytes[TABLE_COUNT]; /* of keys and values */
};

struct memory_txn {
    struct store_txn base;
    struct snapshot now;
    struct treap changed[TABLE_COUNT]; /* the keys of a write transaction */
};

struct memory_store {
    struct store base;
    bool sync;
    struct snapshot committed;
    struct snapshot frozen; /* what the running checkpoint writes */
    unsigned commit_count;  /* since it began */

    /* What a crash leaves. TABLE_FRAGMENTS stands for the fragment file: each commit puts it straight into `index`. */
    struct snapshot index;
    uint64_t index_generation; /* the first of the log that it does not have whole */
    bool is_index_partial;
    struct memory_log log;

    uint64_t commit;     /* the number of the last one */
    uint32_t open_count; /* transactions */
    bool has_writer;
    bool has_fault;
    bool is_broken; /* after AREG_EIO, until a crash */
    struct store_fault fault;
};

static struct memory_store *memory_store_of(struct store_txn *txn)
{
    return (struct memory_store *)txn->store;
}

static struct snapshot *snapshot_of(struct store_txn *txn)
{
    return &((struct memory_txn *)txn)->now;
}

static void snapshot_fini(struct snapshot *snapshot)
{
    for (int i = 0; i < TABLE_COUNT; i++)
        treap_fini(&snapshot->tables[i]);
}

static void table_replace(struct snapshot *at, const struct snapshot *by, enum table table)
{
    const struct treap now = treap_ref(by->tables[table]);
    treap_fini(&at->tables[table]);
    at->tables[table] = now;
    at->used_bytes[table] = by->used_bytes[table];
}

static void snapshot_replace(struct snapshot *at, const struct snapshot *by)
{
    for (enum table table = 0; table < TABLE_COUNT; table++)
        table_replace(at, by, table);
}

/** Only the size of the value is used; `*room` is for its bytes. */
static enum areg_error snapshot_change(struct snapshot *now, const struct change *change, uint8_t **room)
{
    struct treap *const table = &now->tables[change->table];
    struct slice old;
    const bool is_there = treap_get(*table, change->key, &old);
    const size_t old_bytes = is_there ? change->key.bytes + old.bytes : 0;
    if (change->is_deletion && !is_there)
        return AREG_ENOTFOUND;
    *room = change->is_deletion ? NULL : treap_put(table, change->key, change->value.bytes);
    if (change->is_deletion ? !treap_remove(table, change->key) : !*room)
        return AREG_ENOMEM;
    now->used_bytes[change->table] += (change->is_deletion ? 0 : change->key.bytes + change->value.bytes) - old_bytes;
    return AREG_OK;
}

/* ---------------------------------------------------------------- tables */

static enum areg_error memory_get(struct store_txn *txn, enum table table, struct slice key, struct slice *value)
{
    return treap_get(snapshot_of(txn)->tables[table], key, value) ? AREG_OK : AREG_ENOTFOUND;
}

static enum areg_error memory_change(struct store_txn *txn, const struct change *change, uint8_t **room)
{
    const enum areg_error error = snapshot_change(snapshot_of(txn), change, room);
    if (error)
        return error;
    return treap_put(&((struct memory_txn *)txn)->changed[change->table], change->key, 0) ? AREG_OK : AREG_ENOMEM;
}

static enum areg_error memory_put(struct store_txn *txn, enum table table, struct slice key, size_t value_bytes,
                                  uint8_t **room)
{
    return memory_change(txn, &(struct change){.table = table, .key = key, .value.bytes = value_bytes}, room);
}

static enum areg_error memory_del(struct store_txn *txn, enum table table, struct slice key)
{
    uint8_t *room;
    return memory_change(txn, &(struct change){.table = table, .key = key, .is_deletion = true}, &room);
}

static enum areg_error memory_seek(struct store_txn *txn, enum table table, struct slice from, size_t prefix_bytes,
                                   struct slice *key, struct slice *value)
{
    const bool is_found = treap_seek(snapshot_of(txn)->tables[table], from, key, value);
    return is_found && key_has_prefix(*key, slice_borrow(from.at, prefix_bytes)) ? AREG_OK : AREG_ENOTFOUND;
}

/* ---------------------------------------------------------------- fragments: values of their table */

static enum areg_error memory_fragment_put(struct store_txn *txn, uint64_t number, struct slice fragment)
{
    uint8_t key[FRAGMENT_KEY_BYTES];
    uint8_t *room;
    const enum areg_error error = memory_put(txn, TABLE_FRAGMENTS, fragment_key(number, key), fragment.bytes, &room);
    if (error == AREG_OK)
        memcpy(room, fragment.at, fragment.bytes);
    return error;
}

static enum areg_error memory_fragment_get(struct store_txn *txn, uint64_t number, uint8_t *to, size_t fragment_bytes)
{
    uint8_t key[FRAGMENT_KEY_BYTES];
    struct slice found;
    const enum areg_error error = memory_get(txn, TABLE_FRAGMENTS, fragment_key(number, key), &found);
    if (error || found.bytes != fragment_bytes)
        return AREG_ECORRUPT;
    memcpy(to, found.at, fragment_bytes);
    return AREG_OK;
}

static enum areg_error memory_fragment_fetch(struct store_txn *txn, uint64_t number, uint8_t *to, size_t fragment_bytes)
{
    const enum areg_error error = memory_fragment_get(txn, number, to, fragment_bytes);
    store_abort(txn);
    return error;
}

static enum areg_error memory_fragment_checksum(struct store_txn *txn, uint64_t number, size_t fragment_bytes,
                                                uint32_t *checksum)
{
    uint8_t key[FRAGMENT_KEY_BYTES];
    struct slice found;
    const enum areg_error error = memory_get(txn, TABLE_FRAGMENTS, fragment_key(number, key), &found);
    if (error || found.bytes != fragment_bytes)
        return AREG_ECORRUPT;
    *checksum = checksum_fragment(found);
    return AREG_OK;
}

static enum areg_error memory_fragment_del(struct store_txn *txn, uint64_t number)
{
    uint8_t key[FRAGMENT_KEY_BYTES];
    const enum areg_error error = memory_del(txn, TABLE_FRAGMENTS, fragment_key(number, key));
    return error == AREG_ENOTFOUND ? AREG_OK : error;
}

static enum areg_error memory_usage(struct store_txn *txn, struct usage *usage)
{
    uint64_t used_bytes = 0;
    for (int i = 0; i < TABLE_COUNT; i++)
        used_bytes += snapshot_of(txn)->used_bytes[i];
    *usage = (struct usage){.used_bytes = used_bytes,
                            .file_bytes = used_bytes,
                            .disk_free_bytes = (uint64_t)1 << 50, /* only the quota counts */
                            .growth_bytes = UINT64_MAX};
    return AREG_OK;
}

/* ---------------------------------------------------------------- the log and its checkpoints */

static enum areg_error changes_add(struct store_txn *txn, enum table table)
{
    uint8_t from[TABLE_KEY_BYTES_MAX + 1] = {0};
    struct change change = {.table = table};
    enum areg_error error = AREG_OK;
    for (size_t from_bytes = 1; error == AREG_OK; from_bytes = change.key.bytes + 1) {
        if (!treap_seek(((struct memory_txn *)txn)->changed[table], slice_borrow(from, from_bytes), &change.key,
                        &change.value))
            break;
        change.is_deletion = !treap_get(snapshot_of(txn)->tables[table], change.key, &change.value);
        error = memory_log_add(&memory_store_of(txn)->log, &change);
        memcpy(from, change.key.at, change.key.bytes);
        from[change.key.bytes] = 0;
    }
    return error;
}

static enum areg_error txn_add(struct store_txn *txn)
{
    const enum areg_error error = changes_add(txn, TABLE_HOST);
    return error ? error : changes_add(txn, TABLE_REGISTERS);
}

static enum areg_error txn_log(struct store_txn *txn)
{
    struct memory_store *const store = memory_store_of(txn);
    const size_t waiting_bytes = store->log.body_bytes;
    const bool may_wait = txn->is_lazy && !((struct memory_txn *)txn)->changed[TABLE_FRAGMENTS].root;
    enum areg_error error = txn_add(txn);
    if (error == AREG_OK && !may_wait)
        error = memory_log_commit(&store->log);
    if (error)
        store->log.body_bytes = waiting_bytes;
    else
        table_replace(&store->index, snapshot_of(txn), TABLE_FRAGMENTS);
    return error;
}

static void index_complete(struct memory_store *store)
{
    table_replace(&store->index, &store->frozen, TABLE_HOST);
    table_replace(&store->index, &store->frozen, TABLE_REGISTERS);
    store->index_generation = store->log.generation;
    store->is_index_partial = false;
}

/* A checkpoint that cannot begin is left to a later commit. */
static void checkpoint_step(struct memory_store *store)
{
    const bool is_running = store->index_generation < store->log.generation;
    store->commit_count++;
    if (!is_running && store->commit_count >= CHECKPOINT_COMMIT_COUNT && memory_log_rotate(&store->log) == AREG_OK) {
        snapshot_replace(&store->frozen, &store->committed);
        store->commit_count = 0;
    } else if (is_running && store->commit_count == CHECKPOINT_COMMIT_COUNT / 3) {
        table_replace(&store->index, &store->frozen, TABLE_HOST);
        store->is_index_partial = true;
    } else if (is_running && store->commit_count == CHECKPOINT_COMMIT_COUNT / 3 * 2) {
        index_complete(store);
    }
}

static enum areg_error memory_checkpoint(struct store *store)
{
    struct memory_store *const memory = (struct memory_store *)store;
    if (memory->index_generation < memory->log.generation)
        index_complete(memory);
    const enum areg_error error = memory_log_rotate(&memory->log);
    if (error)
        return error;
    snapshot_replace(&memory->frozen, &memory->committed);
    table_replace(&memory->index, &memory->committed, TABLE_FRAGMENTS);
    index_complete(memory);
    return AREG_OK;
}

static enum areg_error replay_apply(const struct change *change, void *arg)
{
    uint8_t *room;
    const enum areg_error error = snapshot_change(&((struct memory_store *)arg)->committed, change, &room);
    if (error == AREG_OK && change->value.bytes > 0)
        memcpy(room, change->value.at, change->value.bytes);
    return error == AREG_ENOTFOUND ? AREG_OK : error;
}

static enum areg_error replay_rotate(void *arg)
{
    struct memory_store *const store = arg;
    snapshot_replace(&store->frozen, &store->committed);
    store->commit_count = 0;
    return AREG_OK;
}

/* ---------------------------------------------------------------- transactions */

static enum areg_error memory_begin(struct store *store, enum store_mode mode, struct store_txn **txn)
{
    struct memory_store *const memory = (struct memory_store *)store;
    if (memory->is_broken)
        return AREG_EIO;
    CHECK(mode == STORE_READ || !memory->has_writer);
    struct memory_txn *const new_txn = calloc(1, sizeof *new_txn);
    if (!new_txn)
        return AREG_ENOMEM;
    new_txn->base = (struct store_txn){.store = store, .mode = mode, .commit = memory->commit + (mode == STORE_WRITE)};
    snapshot_replace(&new_txn->now, &memory->committed);
    memory->open_count++;
    if (mode == STORE_WRITE)
        memory->has_writer = true;
    *txn = &new_txn->base;
    return AREG_OK;
}

static void memory_abort(struct store_txn *txn)
{
    struct memory_store *const store = memory_store_of(txn);
    CHECK(store->open_count > 0);
    store->open_count--;
    if (txn->mode == STORE_WRITE)
        store->has_writer = false;
    snapshot_fini(snapshot_of(txn));
    for (int i = 0; i < TABLE_COUNT; i++)
        treap_fini(&((struct memory_txn *)txn)->changed[i]);
    free((struct memory_txn *)txn);
}

/** The error that this commit is to fail with. */
static enum areg_error fault_due(struct memory_store *store)
{
    if (!store->has_fault || store->fault.commits_before-- > 0)
        return AREG_OK;
    store->has_fault = false;
    store->is_broken = store->fault.error == AREG_EIO;
    return store->fault.error;
}

static enum areg_error memory_commit(struct store_txn *txn)
{
    struct memory_store *const store = memory_store_of(txn);
    const enum areg_error fault = fault_due(store);
    const bool is_written = fault == AREG_OK || (fault == AREG_EIO && store->fault.is_committed_anyway);
    const enum areg_error error = is_written && store->sync ? txn_log(txn) : AREG_OK;
    if (is_written && error == AREG_OK) {
        snapshot_replace(&store->committed, snapshot_of(txn));
        store->commit = txn->commit;
    }
    if (is_written && error == AREG_OK && store->sync)
        checkpoint_step(store);
    if (fault == AREG_EIO && !is_written)
        store_memory_tear(txn);
    else
        memory_abort(txn);
    return fault ? fault : error;
}

/* ---------------------------------------------------------------- open, close */

static void memory_close(struct store *store)
{
    struct memory_store *const memory = (struct memory_store *)store;
    CHECK(memory->open_count == 0);
    snapshot_fini(&memory->committed);
    snapshot_fini(&memory->frozen);
    snapshot_fini(&memory->index);
    memory_log_fini(&memory->log);
    free(memory);
}

static const struct backend MEMORY_BACKEND = {
    .close = memory_close,
    .begin = memory_begin,
    .commit = memory_commit,
    .abort = memory_abort,
    .get = memory_get,
    .put = memory_put,
    .del = memory_del,
    .seek = memory_seek,
    .fragment_put = memory_fragment_put,
    .fragment_get = memory_fragment_get,
    .fragment_fetch = memory_fragment_fetch,
    .fragment_checksum = memory_fragment_checksum,
    .fragment_del = memory_fragment_del,
    .usage = memory_usage,
    .checkpoint = memory_checkpoint,
};

enum areg_error store_memory_open(struct store **store, const struct store_options *options)
{
    *store = NULL;
    struct memory_store *const memory = calloc(1, sizeof *memory);
    if (!memory)
        return AREG_ENOMEM;
    memory->base.backend = &MEMORY_BACKEND;
    store_set_quota(&memory->base, options->quota_bytes, options->reserve_bytes);
    enum areg_error error = store_state_settle(&memory->base, NULL);
    if (error == AREG_OK)
        error = memory_checkpoint(&memory->base);
    if (error) {
        memory_close(&memory->base);
        return error;
    }
    memory->sync = options->sync;
    *store = &memory->base;
    return AREG_OK;
}

/* ---------------------------------------------------------------- crash, faults */

static struct memory_store *memory_of(struct store *store)
{
    CHECK(store->backend == &MEMORY_BACKEND);
    return (struct memory_store *)store;
}

void store_memory_tear(struct store_txn *txn)
{
    struct memory_store *const store = memory_of(txn->store);
    struct memory_log *const log = &store->log;
    if (store->sync && txn_add(txn) == AREG_OK)
        memory_log_tear(log, checksum_value(slice_borrow(&log->number, sizeof log->number)));
    store->is_broken = true;
    memory_abort(txn);
}

void store_memory_crash(struct store *store)
{
    struct memory_store *const memory = memory_of(store);
    struct wal_replay replay = {.generation = memory->index_generation,
                                .has_next = memory->is_index_partial,
                                .apply = replay_apply,
                                .rotate = replay_rotate,
                                .arg = memory};
    CHECK(memory->open_count == 0);
    snapshot_replace(&memory->committed, &memory->index);
    CHECK(memory_log_replay(&memory->log, &replay) == AREG_OK);
    memory->has_fault = false;
    memory->is_broken = false;
}

enum areg_error store_memory_copy(struct store **copy, struct store *from)
{
    enum areg_error error = store_memory_open(copy, &(struct store_options){.sync = true});
    if (error)
        return error;
    snapshot_replace(&memory_of(*copy)->committed, &memory_of(from)->committed);
    error = memory_checkpoint(*copy);
    if (error)
        memory_close(*copy);
    return error;
}

void store_memory_fail_commit(struct store *store, struct store_fault fault)
{
    struct memory_store *const memory = memory_of(store);
    CHECK(fault.error == AREG_EFULL || fault.error == AREG_EIO);
    memory->fault = fault;
    memory->has_fault = true;
}

enum areg_error store_memory_rot_handoff(struct store *store, uint32_t slot, struct slice key, struct tag tag,
                                         struct voters position, uint64_t bit_index)
{
    struct memory_store *const memory = memory_of(store);
    struct store_txn *txn;
    enum areg_error error = memory_begin(store, STORE_WRITE, &txn);
    if (error)
        return error;
    error = register_rot(txn, slot, key, tag, position, bit_index);
    if (error == AREG_OK)
        snapshot_replace(&memory->committed, snapshot_of(txn));
    memory_abort(txn);
    return error ? error : memory_checkpoint(store);
}

enum areg_error store_memory_rot(struct store *store, uint32_t slot, struct slice key, struct tag tag,
                                 uint64_t bit_index)
{
    return store_memory_rot_handoff(store, slot, key, tag, (struct voters){0}, bit_index);
}

enum areg_error store_memory_rot_record(struct store *store, uint32_t slot, struct slice key, uint64_t bit_index)
{
    return store_memory_rot(store, slot, key, TAG_ZERO, bit_index);
}

bool store_memory_has_fragment(struct store_txn *txn, const struct stored_entry *entry)
{
    uint8_t key[FRAGMENT_KEY_BYTES];
    struct slice found;
    return entry->place == PLACE_INLINE ||
           memory_get(txn, TABLE_FRAGMENTS, fragment_key(entry->place, key), &found) == AREG_OK;
}
