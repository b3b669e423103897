/* Reads the memtables and the index as one table, in which the newest version of each key counts. */
#include "server/store/store_lmdb.h"

#include "core/register/key.h"
#include "server/store/store_lmdb_env.h"

#include <string.h>

enum areg_error lmdb_guarded_error(struct lmdb_store *store, int code)
{
    guard_leave();
    /* If LMDB meets a bad page while it looks up a table, it says only that the transaction has failed. */
    if (code == MDB_BAD_TXN)
        code = MDB_CORRUPTED;
    const enum areg_error error = env_error_of(code);
    if (error == AREG_ECORRUPT)
        guard_report(&store->guard, mdb_strerror(code));
    return error;
}

/* The host cannot vote without its own records and those of its configurations, so the index counts as damaged. */
static enum areg_error record_check(struct store_txn *txn, enum table table, struct slice key, struct slice record)
{
    if (table != TABLE_HOST || !index_record_is_corrupt(table, key, record))
        return AREG_OK;
    guard_report(&lmdb_store_of(txn)->guard, INDEX_HOST_RECORD_PROBLEM);
    return AREG_ECORRUPT;
}

/* ---------------------------------------------------------------- one key */

static enum areg_error record_find(struct lmdb_txn *txn, enum table table, struct slice key, struct slice *value)
{
    struct lmdb_store *const store = lmdb_store_of(&txn->base);
    const uint64_t hash = memtable_hash(table, key);
    for (unsigned i = 0; i < LAYER_COUNT && txn->layers[i]; i++) {
        const struct memtable_node *const node = memtable_find(txn->layers[i]->memtable, hash, table, key);
        struct change change;
        if (node && memtable_read(node, txn->base.commit, &change)) {
            *value = change.value;
            return change.is_deletion ? AREG_ENOTFOUND : AREG_OK;
        }
    }
    MDB_val from = value_of(key);
    MDB_val found;
    guard_enter(&store->guard);
    const enum areg_error error = lmdb_guarded_error(store, mdb_get(txn->handle, store->tables[table], &from, &found));
    if (error)
        return error;
    *value = slice_of_value(found);
    return record_check(&txn->base, table, key, *value);
}

enum areg_error lmdb_get(struct store_txn *txn, enum table table, struct slice key, struct slice *value)
{
    struct lmdb_writes *const writes = &lmdb_store_of(txn)->writes;
    if (txn->mode == STORE_READ || table != TABLE_REGISTERS || key.bytes > sizeof writes->found_key)
        return record_find(lmdb_txn_of(txn), table, key, value);
    if (!slice_equal(key, slice_borrow(writes->found_key, writes->found_key_bytes))) {
        struct slice found;
        const enum areg_error error = record_find(lmdb_txn_of(txn), table, key, &found);
        if (error != AREG_OK && error != AREG_ENOTFOUND)
            return error;
        writes->found = error ? (struct slice){0} : found;
        memcpy(writes->found_key, key.at, key.bytes);
        writes->found_key_bytes = key.bytes;
    }
    *value = writes->found;
    return value->at ? AREG_OK : AREG_ENOTFOUND;
}

/* ---------------------------------------------------------------- scans */

/** Move the cursor to the first key from `from` on (MDB_SET_RANGE), or to the one after `from` (MDB_NEXT). */
static enum areg_error cursor_move(struct lmdb_txn *txn, struct slice from, MDB_cursor_op step)
{
    struct lmdb_store *const store = lmdb_store_of(&txn->base);
    struct scan *const scan = &txn->scan;
    MDB_val at = value_of(from);
    MDB_val found;
    scan->index_key = (struct slice){0};
    guard_enter(&store->guard);
    int code = scan->cursor ? MDB_SUCCESS : mdb_cursor_open(txn->handle, store->tables[scan->table], &scan->cursor);
    if (code == MDB_SUCCESS)
        code = mdb_cursor_get(scan->cursor, &at, &found, step);
    if (code == MDB_SUCCESS) {
        scan->index_key = slice_of_value(at);
        scan->index_value = slice_of_value(found);
        /* A key out of order would make a scan go round in circles. */
        if (at.mv_size > TABLE_KEY_BYTES_MAX || slice_compare(scan->index_key, from) < (step == MDB_NEXT))
            code = MDB_CORRUPTED;
    }
    return lmdb_guarded_error(store, code == MDB_NOTFOUND ? MDB_SUCCESS : code);
}

static enum areg_error scan_search(struct lmdb_txn *txn, enum table table, struct slice from)
{
    struct scan *const scan = &txn->scan;
    if (scan->cursor && scan->table != table) {
        mdb_cursor_close(scan->cursor);
        scan->cursor = NULL;
    }
    scan->table = table;
    for (unsigned i = 0; i < LAYER_COUNT; i++)
        scan->nodes[i] = txn->layers[i] ? memtable_seek(txn->layers[i]->memtable, table, from) : NULL;
    return cursor_move(txn, from, MDB_SET_RANGE);
}

/** The smallest key at which the scan stands, and its newest version. False at the end of the table. */
static bool scan_look(struct lmdb_txn *txn, struct change *newest, bool is_at[LAYER_COUNT + 1])
{
    struct scan *const scan = &txn->scan;
    *newest = (struct change){.key = scan->index_key, .value = scan->index_value};
    is_at[LAYER_COUNT] = scan->index_key.bytes > 0;
    for (unsigned i = LAYER_COUNT; i-- > 0;) {
        struct change change = {.table = TABLE_COUNT};
        while (scan->nodes[i] && !memtable_read(scan->nodes[i], txn->base.commit, &change))
            scan->nodes[i] = change.table == scan->table ? memtable_next(scan->nodes[i]) : NULL;
        const int order = !scan->nodes[i] || change.table != scan->table ? 1
                          : newest->key.bytes == 0                       ? -1
                                                                         : slice_compare(change.key, newest->key);
        is_at[i] = order <= 0;
        for (unsigned older = i + 1; older <= LAYER_COUNT && order < 0; older++)
            is_at[older] = false;
        if (is_at[i])
            *newest = change;
    }
    return newest->key.bytes > 0;
}

static bool is_successor(struct slice key, struct slice of)
{
    return of.bytes > 0 && key.bytes == of.bytes + 1 && key.at[of.bytes] == 0 && key_has_prefix(key, of);
}

/* The scan then stands behind the key that is returned. */
enum areg_error lmdb_seek(struct store_txn *txn, enum table table, struct slice from, size_t prefix_bytes,
                          struct slice *key, struct slice *value)
{
    struct lmdb_txn *const own = lmdb_txn_of(txn);
    struct scan *const scan = &own->scan;
    const bool goes_on = scan->table == table && is_successor(from, scan->last_key);
    enum areg_error error = goes_on ? AREG_OK : scan_search(own, table, from);
    struct change newest = {.is_deletion = true};
    scan->last_key = (struct slice){0};
    while (error == AREG_OK && newest.is_deletion) {
        bool is_at[LAYER_COUNT + 1];
        if (!scan_look(own, &newest, is_at) || !key_has_prefix(newest.key, slice_borrow(from.at, prefix_bytes)))
            return AREG_ENOTFOUND;
        for (unsigned i = 0; i < LAYER_COUNT; i++)
            scan->nodes[i] = is_at[i] ? memtable_next(scan->nodes[i]) : scan->nodes[i];
        if (is_at[LAYER_COUNT])
            error = cursor_move(own, scan->index_key, MDB_NEXT);
    }
    if (error)
        return error;
    *key = scan->last_key = newest.key;
    *value = newest.value;
    return record_check(txn, table, *key, *value);
}
