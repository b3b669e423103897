/*
 * Writes a memtable into the index, and keeps the sums and mirrors that protect it. Nothing else writes there.
 *
 * The changes go in the order of their keys, so each page is written once. They go in many commits, because LMDB
 * copies each page that a commit changes: one commit would double the file, and keep all those copies in memory. A
 * crash in between does no harm, since the log is replayed from the start of this generation.
 *
 * LMDB makes its default of two flushes (pages, then the meta page that names them). Never MDB_WRITEMAP: a stray
 * pointer would write into the index.
 */
#include "server/store/store_lmdb.h"

#include "core/base/minmax.h"
#include "server/store/store_lmdb_env.h"
#include "server/store/store_lmdb_mirror.h"

#include <errno.h>

enum {
    /* Each change may cost a page, and a flush of many pages delays those of the log. */
    COPIED_BYTES_MAX = 4 << 20,
    COMMIT_OVERHEAD_PAGES = 16,
    SHRINK_FACTOR = 3,
};

/** One commit of the index. Results are LMDB's codes. */
struct batch {
    struct lmdb_store *store;
    MDB_txn *handle;
    struct index_sums sums;
    uint64_t void_commit;
    int64_t growth_bytes; /* its share of `pending_bytes` */
    unsigned count;       /* of changes */
};

/* ---------------------------------------------------------------- records */

/** Take the record that the index has out of the sums. It is deleted if the change needs that. */
static int old_record_remove(struct batch *batch, const struct change *change, struct slice old)
{
    MDB_val key = value_of(change->key);
    if (index_record_is_corrupt(change->table, change->key, old))
        batch->void_commit = mdb_txn_id(batch->handle);
    index_sums_remove(&batch->sums, index_key_hash(change->table, change->key), old);
    /* LMDB merges nearly empty pages only at a deletion. Without one, deleted small values would free no page. */
    if (!change->is_deletion && change->value.bytes >= old.bytes / SHRINK_FACTOR)
        return MDB_SUCCESS;
    return mdb_del(batch->handle, batch->store->tables[change->table], &key, NULL);
}

/** `*growth_bytes` is raised by the estimate that the writer has made of this change. */
static int record_write(struct batch *batch, const struct change *change, int64_t *growth_bytes)
{
    const MDB_dbi table = batch->store->tables[change->table];
    MDB_val key = value_of(change->key);
    MDB_val value;
    int code = mdb_get(batch->handle, table, &key, &value);
    if (code == MDB_SUCCESS) {
        if (!change->is_deletion && slice_equal(slice_of_value(value), change->value))
            return MDB_SUCCESS;
        *growth_bytes -= lmdb_record_bytes(batch->store, change->key, slice_of_value(value));
        code = old_record_remove(batch, change, slice_of_value(value));
    } else if (code == MDB_NOTFOUND) {
        code = MDB_SUCCESS;
    }
    if (code || change->is_deletion)
        return code;
    *growth_bytes += lmdb_record_bytes(batch->store, change->key, change->value);
    index_sums_add(&batch->sums, index_key_hash(change->table, change->key), change->value);
    value = value_of(change->value);
    return mdb_put(batch->handle, table, &key, &value, 0);
}

static int change_write(struct batch *batch, const struct change *change, int64_t *growth_bytes)
{
    struct mirror mirror;
    int64_t unestimated_bytes = 0;
    int code = record_write(batch, change, growth_bytes);
    if (code || change->table != TABLE_HOST || !mirror_is_wanted(change->key))
        return code;
    if (mirror_init(&mirror, change) != AREG_OK)
        return ENOMEM;
    code = record_write(batch, &mirror.change, &unestimated_bytes);
    mirror_fini(&mirror);
    return code;
}

static int position_write(struct batch *batch, const struct index_position *position)
{
    const uint8_t key = HOST_KEY_POSITION;
    uint8_t record[INDEX_POSITION_RECORD_BYTES];
    int64_t unestimated_bytes = 0;
    index_position_encode(position, record);
    const struct change change = {
        .table = TABLE_HOST, .key = slice_borrow(&key, sizeof key), .value = slice_borrow(record, sizeof record)};
    return change_write(batch, &change, &unestimated_bytes);
}

static int sums_write(struct batch *batch)
{
    uint8_t key = HOST_KEY_SUMS;
    uint8_t record[INDEX_SUMS_RECORD_BYTES];
    index_sums_encode(&batch->sums, batch->void_commit ? 0 : mdb_txn_id(batch->handle), record);
    return mdb_put(batch->handle, batch->store->tables[TABLE_HOST], &(MDB_val){.mv_size = 1, .mv_data = &key},
                   &(MDB_val){.mv_size = sizeof record, .mv_data = record}, 0);
}

/* ---------------------------------------------------------------- commits */

/** Write changes from `*next` on, and move it. Those of TABLE_HOST come first, and all go into one commit. */
static int batch_fill(struct batch *batch, const struct memtable_node **next, uint64_t generation)
{
    int code = MDB_SUCCESS;
    for (; *next && code == MDB_SUCCESS; *next = memtable_next(*next)) {
        struct change change;
        if (!memtable_read(*next, UINT64_MAX, &change))
            continue;
        if (change.table != TABLE_HOST && batch->count == batch->store->batch_count)
            break;
        batch->count += change.table != TABLE_HOST;
        code = change_write(batch, &change, &batch->growth_bytes);
    }
    const struct index_position position = {
        .salt = batch->store->wal.salt, .generation = generation + !*next, .is_partial = *next != NULL};
    if (code == MDB_SUCCESS)
        code = position_write(batch, &position);
    return code ? code : sums_write(batch);
}

static enum areg_error batch_commit(struct batch *batch)
{
    struct lmdb_store *const store = batch->store;
    const size_t commit = mdb_txn_id(batch->handle);
    guard_enter(&store->guard);
    const int code = mdb_txn_commit(batch->handle);
    const enum areg_error error = lmdb_guarded_error(store, code);
    if (error) {
        const bool is_alive = env_withdraw_commit(store->env, commit);
        const uint64_t bytes = ((uint64_t)batch->count + COMMIT_OVERHEAD_PAGES) * store->page_bytes;
        return !is_alive ? AREG_EIO : code == EIO && env_disk_is_full(store->env, bytes) ? AREG_EFULL : error;
    }
    store->sums = batch->sums;
    store->void_commit = batch->void_commit;
    const enum areg_error counted = lmdb_pages_count(store);
    store->pending_bytes -= batch->growth_bytes;
    return counted ? AREG_EIO : AREG_OK;
}

/** `*count` is the number of changes that it has tried. */
static enum areg_error batch_run(struct lmdb_store *store, const struct memtable_node **next, uint64_t generation,
                                 unsigned *count)
{
    struct batch batch = {.store = store, .sums = store->sums, .void_commit = store->void_commit};
    lmdb_keep_headroom(store);
    enum areg_error error = env_error_of(mdb_txn_begin(store->env, NULL, 0, &batch.handle));
    if (error)
        return error;
    guard_enter(&store->guard);
    error = lmdb_guarded_error(store, batch_fill(&batch, next, generation));
    *count = batch.count;
    if (error == AREG_OK)
        return batch_commit(&batch);
    mdb_txn_abort(batch.handle);
    return error;
}

/* On a full disk, smaller commits may fit: each frees the pages for the one after the next. */
enum areg_error lmdb_apply(struct lmdb_store *store, const struct memtable *memtable, uint64_t generation)
{
    const unsigned count_max = COPIED_BYTES_MAX / store->page_bytes;
    if (!store->unapplied) {
        store->unapplied = memtable_seek(memtable, TABLE_HOST, (struct slice){0});
        store->batch_count = count_max;
    }
    for (;;) {
        const struct memtable_node *next = store->unapplied;
        unsigned count = 0;
        const enum areg_error error = batch_run(store, &next, generation, &count);
        if (error == AREG_OK) {
            store->unapplied = next;
            store->applied_count += count;
            store->batch_count = (unsigned)u64_min(store->batch_count + 1 + store->batch_count / 16, count_max);
        }
        if (error != AREG_EFULL || count <= 1)
            return error;
        store->batch_count = count / 2;
    }
}

/* ---------------------------------------------------------------- the check of an open store */

/** Correct void sums: at `commit` they were `assumed`, and a check of that commit has found `found`. */
static void sums_correct(struct lmdb_store *store, uint64_t commit, const struct index_sums *assumed,
                         const struct index_sums *found)
{
    pthread_mutex_lock(&store->checkpoint_lock);
    if (store->void_commit != 0 && store->void_commit <= commit) {
        for (unsigned i = 0; i < INDEX_SEAL_SUM_COUNT; i++)
            store->sums.seals[i] += found->seals[i] - assumed->seals[i];
        store->void_commit = 0;
    }
    pthread_mutex_unlock(&store->checkpoint_lock);
}

/* The log needs no check, because the checkpoint makes it unnecessary. If that fails, the next one is made later. */
enum areg_error lmdb_index_verify(struct store *store)
{
    struct lmdb_store *const lmdb = (struct lmdb_store *)store;
    MDB_txn *reader;
    struct pages pages;
    struct index_summary summary;
    int data_file;
    enum areg_error error = lmdb_checkpoint(store);
    if (error == AREG_ECORRUPT || mdb_env_get_fd(lmdb->env, &data_file))
        return error == AREG_ECORRUPT ? error : AREG_EIO;
    /* Between two checkpoints, the meta pages are those of the reader, which then keeps their pages from reuse. */
    pthread_mutex_lock(&lmdb->checkpoint_lock);
    error = env_error_of(mdb_txn_begin(lmdb->env, NULL, MDB_RDONLY, &reader));
    if (error) {
        pthread_mutex_unlock(&lmdb->checkpoint_lock);
        return error;
    }
    error = pages_init(&pages, data_file);
    if (error == AREG_OK && pages.newer.commit != mdb_txn_id(reader))
        error = pages_refuse(&pages, "the meta page of the last commit is missing");
    const struct index_sums assumed = lmdb->sums;
    pthread_mutex_unlock(&lmdb->checkpoint_lock);
    if (error == AREG_OK)
        error = index_check(&pages, &summary);
    mdb_txn_abort(reader);
    if (error == AREG_OK)
        sums_correct(lmdb, pages.newer.commit, &assumed, &summary.sums);
    pages_fini(&pages);
    if (error == AREG_ECORRUPT)
        guard_report(&lmdb->guard, pages.problem);
    return error;
}
