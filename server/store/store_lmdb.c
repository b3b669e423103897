/*
 * Transactions of the store on disk.
 *
 * A transaction is the number of a commit, the memtables, and a snapshot of the index, all taken under one lock. A
 * checkpoint writes only a frozen memtable, so the snapshot has nothing that is newer than that commit. Readers take no
 * other lock, and nobody holds this one while waiting for the disk.
 */
#include "server/store/store_lmdb.h"

#include "server/store/store_lmdb_env.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* Lazy commits wait in memory up to this size. */
enum { LAZY_BYTES_MAX = 256 << 10 };

/* ---------------------------------------------------------------- snapshots */

/** LMDB's read transactions are kept and renewed, which is cheaper than beginning them. */
static int snapshot_take(struct lmdb_store *store, struct lmdb_txn *txn, enum store_mode mode)
{
    const int code =
        txn->handle ? mdb_txn_renew(txn->handle) : mdb_txn_begin(store->env, NULL, MDB_RDONLY, &txn->handle);
    if (code && txn->handle) {
        mdb_txn_abort(txn->handle);
        txn->handle = NULL;
    }
    *txn = (struct lmdb_txn){
        .base = {.store = &store->base, .mode = mode, .commit = store->commit + (mode == STORE_WRITE)},
        .handle = txn->handle,
        .layers = {store->layers[LAYER_ACTIVE], store->layers[LAYER_FROZEN]}};
    return code;
}

static void snapshot_drop(struct lmdb_txn *txn)
{
    if (txn->scan.cursor)
        mdb_cursor_close(txn->scan.cursor);
    mdb_txn_reset(txn->handle);
}

uint64_t lmdb_commit_seen(struct lmdb_store *store)
{
    uint64_t seen = UINT64_MAX;
    pthread_mutex_lock(&store->readers_lock);
    for (const struct lmdb_txn *reader = store->open_readers; reader; reader = reader->next)
        seen = reader->base.commit < seen ? reader->base.commit : seen;
    pthread_mutex_unlock(&store->readers_lock);
    return seen;
}

/* ---------------------------------------------------------------- reading */

static int reader_open(struct lmdb_store *store, struct store_txn **txn)
{
    struct lmdb_txn *const reader = store->idle_readers ? store->idle_readers : calloc(1, sizeof *reader);
    if (!reader)
        return ENOMEM;
    store->idle_readers = reader->next;
    const int code = snapshot_take(store, reader, STORE_READ);
    if (code) {
        free(reader);
        return code;
    }
    reader->link = &store->open_readers;
    reader->next = store->open_readers;
    if (reader->next)
        reader->next->link = &reader->next;
    store->open_readers = reader;
    *txn = &reader->base;
    return MDB_SUCCESS;
}

static enum areg_error begin_read(struct lmdb_store *store, struct store_txn **txn)
{
    pthread_mutex_lock(&store->readers_lock);
    const int code = reader_open(store, txn);
    pthread_mutex_unlock(&store->readers_lock);
    return env_error_of(code);
}

static void end_read(struct lmdb_store *store, struct lmdb_txn *reader)
{
    snapshot_drop(reader);
    pthread_mutex_lock(&store->readers_lock);
    *reader->link = reader->next;
    if (reader->next)
        reader->next->link = reader->link;
    reader->next = store->idle_readers;
    store->idle_readers = reader;
    pthread_mutex_unlock(&store->readers_lock);
}

/* ---------------------------------------------------------------- writing */

static enum areg_error begin_write(struct lmdb_store *store, struct store_txn **txn)
{
    if (store->traits.cannot_reserve)
        ballast_release(store->directory.descriptor);
    pthread_mutex_lock(&store->writer_lock);
    enum areg_error error = store->has_log ? checkpoint_make_room(store) : AREG_OK;
    if (error == AREG_OK)
        error = env_error_of(snapshot_take(store, &store->writer, STORE_WRITE));
    if (error) {
        pthread_mutex_unlock(&store->writer_lock);
        return error;
    }
    if (store->has_log)
        fragment_file_keep_headroom(&store->fragments);
    fragment_file_begin(&store->fragments, lmdb_commit_seen(store));
    store->writes.growth_bytes = 0;
    store->writes.grown_count = store->writes.grown_bytes = 0;
    store->writes.has_fragments = false;
    store->writes.found_key_bytes = 0;
    *txn = &store->writer.base;
    return AREG_OK;
}

enum areg_error lmdb_change(struct store_txn *txn, const struct change *change, uint8_t **room)
{
    struct lmdb_store *const store = lmdb_store_of(txn);
    struct slice before;
    const enum areg_error found = lmdb_get(txn, change->table, change->key, &before);
    if (found != AREG_OK && (found != AREG_ENOTFOUND || change->is_deletion))
        return found;
    *room = memtable_add(store->layers[LAYER_ACTIVE]->memtable, change, store->writer.base.commit);
    if (!*room)
        return AREG_ENOMEM;
    const int64_t growth_bytes = (change->is_deletion ? 0 : lmdb_record_bytes(store, change->key, change->value)) -
                                 (found == AREG_OK ? lmdb_record_bytes(store, change->key, before) : 0);
    store->writes.growth_bytes += growth_bytes;
    store->writes.grown_count += growth_bytes > 0;
    store->writes.grown_bytes += growth_bytes > 0 ? (uint64_t)growth_bytes : 0;
    store->writes.has_fragments |= change->table == TABLE_FRAGMENTS;
    store->writes.found_key_bytes = 0;
    store->writer.scan.last_key.bytes = 0;
    return AREG_OK;
}

static enum areg_error lmdb_put(struct store_txn *txn, enum table table, struct slice key, size_t value_bytes,
                                uint8_t **room)
{
    return lmdb_change(txn, &(struct change){.table = table, .key = key, .value.bytes = value_bytes}, room);
}

static enum areg_error lmdb_del(struct store_txn *txn, enum table table, struct slice key)
{
    uint8_t *room;
    return lmdb_change(txn, &(struct change){.table = table, .key = key, .is_deletion = true}, &room);
}

static void end_write(struct lmdb_store *store, bool is_committed)
{
    memtable_settle(store->layers[LAYER_ACTIVE]->memtable, store->writer.base.commit, is_committed);
    fragment_file_end(&store->fragments, is_committed);
    if (!is_committed)
        store->roomy_until_ns = 0; /* the disk may have refused a write */
    if (is_committed) {
        store->pending_bytes += store->writes.growth_bytes;
        store->layers[LAYER_ACTIVE]->grown_count += store->writes.grown_count;
        store->layers[LAYER_ACTIVE]->grown_bytes += store->writes.grown_bytes;
        pthread_mutex_lock(&store->readers_lock);
        store->commit = store->writer.base.commit;
        pthread_mutex_unlock(&store->readers_lock);
    }
    snapshot_drop(&store->writer);
    pthread_mutex_unlock(&store->writer_lock);
}

static enum areg_error changes_add(struct lmdb_store *store)
{
    const struct memtable *const memtable = store->layers[LAYER_ACTIVE]->memtable;
    enum areg_error error = AREG_OK;
    for (const struct memtable_node *node = memtable_next_unsettled(memtable, NULL); node && error == AREG_OK;
         node = memtable_next_unsettled(memtable, node)) {
        struct change change;
        memtable_read(node, store->writer.base.commit, &change);
        error = wal_add(&store->wal, &change);
    }
    return error;
}

/*
 * Blocks of the fragment file may be reused only after a durable commit. A lazy commit must also fit the log's file,
 * so that a full disk cannot keep it from a checkpoint.
 */
static bool may_wait(const struct lmdb_store *store)
{
    return store->writer.base.is_lazy && !store->writes.has_fragments && store->wal.body_bytes <= LAZY_BYTES_MAX &&
           wal_has_room(&store->wal, 0);
}

/** Flush the fragments first: they must be durable before the commit that refers to them. */
static enum areg_error changes_log(struct lmdb_store *store)
{
    const size_t waiting_bytes = store->wal.body_bytes;
    enum areg_error error = checkpoint_note_commit(&store->writer.base);
    if (error == AREG_OK)
        error = changes_add(store);
    if (error == AREG_OK && may_wait(store))
        return AREG_OK;
    if (error == AREG_OK && store->sync)
        error = fragment_file_flush(&store->fragments);
    if (error == AREG_OK)
        error = wal_commit(&store->wal);
    if (error)
        wal_take_back(&store->wal, waiting_bytes);
    if (error == AREG_EIO)
        store->failed = error;
    return error;
}

static enum areg_error lmdb_commit(struct store_txn *txn)
{
    struct lmdb_store *const store = lmdb_store_of(txn);
    const enum areg_error error = store->has_log ? changes_log(store) : AREG_OK;
    end_write(store, error == AREG_OK);
    return error;
}

/* ---------------------------------------------------------------- the backend */

static enum areg_error lmdb_begin(struct store *store, enum store_mode mode, struct store_txn **txn)
{
    struct lmdb_store *const lmdb = (struct lmdb_store *)store;
    return mode == STORE_WRITE ? begin_write(lmdb, txn) : begin_read(lmdb, txn);
}

static void lmdb_abort(struct store_txn *txn)
{
    if (txn->mode == STORE_READ)
        end_read(lmdb_store_of(txn), lmdb_txn_of(txn));
    else
        end_write(lmdb_store_of(txn), false);
}

const struct backend LMDB_BACKEND = {
    .close = lmdb_close,
    .begin = lmdb_begin,
    .commit = lmdb_commit,
    .abort = lmdb_abort,
    .get = lmdb_get,
    .put = lmdb_put,
    .del = lmdb_del,
    .seek = lmdb_seek,
    .fragment_put = lmdb_fragment_put,
    .fragment_get = lmdb_fragment_get,
    .fragment_get_cached = lmdb_fragment_get_cached,
    .fragment_fetch = lmdb_fragment_fetch,
    .fragment_checksum = lmdb_fragment_checksum,
    .fragments_probe = lmdb_fragments_probe,
    .fragment_del = lmdb_fragment_del,
    .usage = lmdb_usage,
    .checkpoint = lmdb_checkpoint,
    .index_verify = lmdb_index_verify,
};
