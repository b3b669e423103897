/*
 * Opens and closes the store on disk. LMDB sees no file that has not passed store_lmdb_index.h; for damage that comes
 * later, see store_lmdb_guard.h.
 */
#include "server/store/store_lmdb.h"

#include "core/base/check.h"
#include "server/store/store_lmdb_env.h"
#include "server/store/store_lmdb_mirror.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

void lmdb_close(struct store *store)
{
    struct lmdb_store *const lmdb = (struct lmdb_store *)store;
    CHECK(!lmdb->open_readers);
    checkpoint_close(lmdb);
    mdb_txn_abort(lmdb->writer.handle);
    for (struct lmdb_txn *reader = lmdb->idle_readers; reader;) {
        struct lmdb_txn *const next = reader->next;
        mdb_txn_abort(reader->handle);
        free(reader);
        reader = next;
    }
    wal_fini(&lmdb->wal);
    fragment_file_close(&lmdb->fragments);
    guard_unwatch(&lmdb->guard);
    if (lmdb->env)
        mdb_env_close(lmdb->env);
    directory_close(&lmdb->directory);
    pthread_cond_destroy(&lmdb->progress);
    pthread_cond_destroy(&lmdb->wake);
    pthread_mutex_destroy(&lmdb->readers_lock);
    pthread_mutex_destroy(&lmdb->writer_lock);
    pthread_mutex_destroy(&lmdb->checkpoint_lock);
    free(lmdb);
}

static enum areg_error directory_flush(const struct lmdb_store *store)
{
    return store->sync && fsync(store->directory.descriptor) != 0 ? disk_error(errno) : AREG_OK;
}

/* ---------------------------------------------------------------- the index */

static int tables_open(struct lmdb_store *store)
{
    MDB_txn *txn;
    int code = mdb_txn_begin(store->env, NULL, 0, &txn);
    if (code)
        return code;
    code = mdb_dbi_open(txn, NULL, 0, &store->tables[TABLE_HOST]);
    if (code == MDB_SUCCESS)
        code = mdb_dbi_open(txn, INDEX_REGISTERS_NAME, MDB_CREATE, &store->tables[TABLE_REGISTERS]);
    if (code == MDB_SUCCESS)
        code = mdb_dbi_open(txn, INDEX_FRAGMENTS_NAME, MDB_CREATE, &store->tables[TABLE_FRAGMENTS]);
    if (code == MDB_SUCCESS)
        return mdb_txn_commit(txn);
    mdb_txn_abort(txn);
    return code;
}

/** Make the tables, unless they are there. */
static enum areg_error database_open(struct lmdb_store *store, const struct store_options *options,
                                     char why[STORE_WHY_BYTES])
{
    MDB_envinfo info = {0};
    MDB_stat stat = {0};
    int stale_reader_count;
    int code = env_open(&store->env, options, &store->guard);
    if (code == MDB_SUCCESS)
        code = mdb_reader_check(store->env, &stale_reader_count);
    if (code == MDB_SUCCESS)
        code = tables_open(store);
    /* A process that was killed may have left the end of a checkpoint in a cache, and its log will be overwritten. */
    if (code == MDB_SUCCESS)
        code = mdb_env_sync(store->env, 0);
    if (code == MDB_SUCCESS)
        code = mdb_env_info(store->env, &info);
    if (code == MDB_SUCCESS)
        code = mdb_env_stat(store->env, &stat);
    store->map_bytes = info.me_mapsize;
    store->page_bytes = stat.ms_psize;
    enum areg_error error = code ? env_error_of(code) : lmdb_pages_count(store);
    if (error == AREG_OK)
        error = checkpoint_freeze(store);
    if (error)
        snprintf(why, STORE_WHY_BYTES, "%s: cannot open the database: %s", options->path,
                 code ? mdb_strerror(code) : error_sentence(error));
    return error;
}

/** LMDB does not say where its map is, but the state record is in it, at a known offset. The memtables are empty. */
static enum areg_error map_watch(struct lmdb_store *store, uint64_t state_offset, char why[STORE_WHY_BYTES])
{
    const uint8_t key = HOST_KEY_STATE;
    struct store_txn *txn = NULL;
    struct slice record;
    enum areg_error error = store_begin(&store->base, STORE_READ, &txn);
    if (error == AREG_OK)
        error = lmdb_get(txn, TABLE_HOST, slice_borrow(&key, sizeof key), &record);
    store_abort(txn);
    if (error) {
        snprintf(why, STORE_WHY_BYTES, "%.150s: cannot read the database: %s", store->guard.path,
                 error_sentence(error));
        return error;
    }
    store->guard.map_at = (uintptr_t)record.at - (uintptr_t)state_offset;
    store->guard.map_bytes = store->map_bytes;
    guard_watch(&store->guard);
    return AREG_OK;
}

/* ---------------------------------------------------------------- the first log */

/** Put each record of the host again, so that the checkpoint writes its mirror. */
static enum areg_error host_records_renew(struct store_txn *txn)
{
    uint8_t from[TABLE_KEY_BYTES_MAX + 1] = {0};
    for (size_t from_bytes = 1;;) {
        struct change change = {.table = TABLE_HOST};
        uint8_t *room = NULL;
        enum areg_error error =
            lmdb_seek(txn, TABLE_HOST, slice_borrow(from, from_bytes), 0, &change.key, &change.value);
        if (error == AREG_OK && mirror_is_wanted(change.key))
            error = lmdb_change(txn, &change, &room);
        if (error)
            return error == AREG_ENOTFOUND ? AREG_OK : error;
        if (room)
            memcpy(room, change.value.at, change.value.bytes);
        memcpy(from, change.key.at, change.key.bytes);
        from[change.key.bytes] = 0;
        from_bytes = change.key.bytes + 1;
    }
}

/**
 * For a new store, and one of format 1: make the log, then write format and position to the index in one commit. Until
 * that commit is durable, the log is empty and counts for nothing; afterwards, former releases refuse the directory.
 */
static enum areg_error log_begin(struct lmdb_store *store, const struct index_summary *summary,
                                 char why[STORE_WHY_BYTES])
{
    struct store_txn *txn = NULL;
    enum areg_error error = store_state_settle(&store->base, &summary->tombstones);
    if (error == AREG_OK)
        error = store_begin(&store->base, STORE_WRITE, &txn);
    if (error == AREG_OK) {
        txn->failed = host_records_renew(txn);
        error = store_commit(txn);
    }
    if (error == AREG_OK)
        error = wal_create(&store->wal, store->directory.descriptor);
    if (error == AREG_OK)
        error = directory_flush(store);
    if (error == AREG_OK)
        error = checkpoint_freeze(store);
    if (error == AREG_OK)
        error = lmdb_checkpoint(&store->base);
    if (error == AREG_EFULL)
        snprintf(why, STORE_WHY_BYTES, "%.125s: no room for the log; free 8 MiB on this disk, and start again%s",
                 store->guard.path,
                 summary->state_offset ? " (the former release still opens the directory: 0.1.0 or 0.0.1)" : "");
    else if (error)
        snprintf(why, STORE_WHY_BYTES, "%.150s: cannot make the log: %s", store->guard.path, error_sentence(error));
    return error;
}

/* ---------------------------------------------------------------- replaying */

/* Each generation is replayed in one write transaction, which needs no record of the state. */

static enum areg_error replay_apply(const struct change *change, void *arg)
{
    uint8_t *room;
    const enum areg_error error = lmdb_change(*(struct store_txn **)arg, change, &room);
    if (error == AREG_OK && change->value.bytes > 0)
        memcpy(room, change->value.at, change->value.bytes);
    return error == AREG_ENOTFOUND ? AREG_OK : error;
}

static enum areg_error replay_rotate(void *arg)
{
    struct store_txn **const txn = arg;
    struct lmdb_store *const store = lmdb_store_of(*txn);
    enum areg_error error = LMDB_BACKEND.commit(*txn);
    *txn = NULL;
    if (error == AREG_OK)
        error = checkpoint_freeze(store);
    return error ? error : LMDB_BACKEND.begin(&store->base, STORE_WRITE, txn);
}

/** Visit the records that the log has changed, in their newest versions. */
static void replayed_visit(struct lmdb_store *store, void (*visit)(const struct change *, void *), void *arg)
{
    const struct memtable *const active = store->layers[LAYER_ACTIVE]->memtable;
    for (unsigned i = 0; i < LAYER_COUNT && store->layers[i]; i++) {
        const struct memtable_node *node = memtable_seek(store->layers[i]->memtable, TABLE_HOST, (struct slice){0});
        for (struct change change; node; node = memtable_next(node)) {
            if (memtable_read(node, UINT64_MAX, &change) && !change.is_deletion &&
                (i == LAYER_ACTIVE ||
                 !memtable_find(active, memtable_hash(change.table, change.key), change.table, change.key)))
                visit(&change, arg);
        }
    }
}

/* As in the index, only a corrupt register costs no more than itself. */
static void note_corrupt(const struct change *change, void *arg)
{
    *(bool *)arg |=
        change->table != TABLE_REGISTERS && index_record_is_corrupt(change->table, change->key, change->value);
}

static enum areg_error log_replay(struct lmdb_store *store, const struct index_position *position,
                                  char why[STORE_WHY_BYTES])
{
    struct store_txn *txn = NULL;
    struct wal_replay replay = {.salt = position->salt,
                                .generation = position->generation,
                                .has_next = position->is_partial,
                                .apply = replay_apply,
                                .rotate = replay_rotate,
                                .arg = &txn,
                                .problem = "a record of the host or of a fragment is corrupt"};
    bool has_corrupt = false;
    enum areg_error error = LMDB_BACKEND.begin(&store->base, STORE_WRITE, &txn);
    if (error == AREG_OK)
        error = wal_open(&store->wal, store->directory.descriptor, &replay);
    if (error == AREG_OK)
        error = LMDB_BACKEND.commit(txn);
    else
        store_abort(txn);
    if (error == AREG_OK)
        replayed_visit(store, note_corrupt, &has_corrupt);
    error = has_corrupt ? AREG_ECORRUPT : error;
    if (error == AREG_ECORRUPT)
        snprintf(why, STORE_WHY_BYTES, "%.80s: %s%s", store->guard.path,
                 position->is_partial ? "a checkpoint cannot be completed: " : STORE_LOG_DAMAGE, replay.problem);
    else if (error)
        snprintf(why, STORE_WHY_BYTES, "%.150s: cannot read the log: %s", store->guard.path, error_sentence(error));
    return error;
}

/* ---------------------------------------------------------------- the fragments */

static void note_sample(const struct change *change, void *arg)
{
    struct stored_register found;
    struct slice key_kept;
    if (change->table == TABLE_REGISTERS && register_decode(change->value, &key_kept, &found) == AREG_OK)
        index_samples_take(arg, &found);
}

static enum areg_error fragments_claim(struct lmdb_store *store, const struct index_summary *summary)
{
    struct index_samples logged = {0};
    struct store_txn *txn;
    enum areg_error error = store_begin(&store->base, STORE_READ, &txn);
    if (error)
        return error;
    error = lmdb_fragments_claim(txn, &logged.last_place);
    if (error == AREG_OK && logged.last_place != 0) {
        replayed_visit(store, note_sample, &logged);
        store->base.has_other_fragments =
            !index_samples_match(txn, &summary->samples) || !index_samples_match(txn, &logged);
    }
    store_abort(txn);
    return error;
}

static enum areg_error fragments_open(struct lmdb_store *store, const struct index_summary *summary,
                                      char why[STORE_WHY_BYTES])
{
    /* The name of data.mdb is durable by now: `fragments` without it is damage. */
    enum areg_error error = fragment_file_open(&store->fragments, store->directory.descriptor, store->traits);
    if (error == AREG_OK)
        error = directory_flush(store);
    if (error) {
        char text[128];
        snprintf(why, STORE_WHY_BYTES, "%.150s: cannot open the fragment file: %.60s", store->guard.path,
                 strerror_r(errno, text, sizeof text));
        return error;
    }
    if (store->sync)
        fragment_file_allow_direct(&store->fragments, store->directory.descriptor);
    error = fragments_claim(store, summary);
    if (error == AREG_ECORRUPT)
        guard_explain(&store->guard, "the blocks of two fragments overlap", why);
    else if (error)
        snprintf(why, STORE_WHY_BYTES, "%.150s: cannot find the fragments: %s", store->guard.path,
                 error_sentence(error));
    return error;
}

/* ---------------------------------------------------------------- the store */

static enum areg_error lmdb_open(struct lmdb_store *store, const struct store_options *options,
                                 char why[STORE_WHY_BYTES])
{
    struct index_summary summary;
    enum areg_error error = directory_open(&store->directory, options->path, why);
    if (error)
        return error;
    guard_init(&store->guard, store->directory.descriptor, options->path);
    error = directory_check(&store->directory, &store->guard, &summary, why);
    if (error)
        return error;
    const bool is_new = summary.state_offset == 0;
    const bool has_position = summary.position.generation != 0 && (!options->drops_log || summary.position.is_partial);
    store->base.was_upgraded = !is_new && summary.position.generation == 0;
    store->sums = summary.sums;
    store->wal.salt = summary.position.salt;
    store->traits = directory_probe(&store->directory);
    if (store->traits.cannot_reserve)
        ballast_adjust(store->directory.descriptor);
    else
        unlinkat(store->directory.descriptor, BALLAST_NAME, 0); /* of a directory that was moved here */
    error = database_open(store, options, why);
    if (error == AREG_OK && is_new)
        error = log_begin(store, &summary, why);
    if (error == AREG_OK && is_new)
        error = directory_check(&store->directory, &store->guard, &summary, why);
    if (error == AREG_OK)
        error = map_watch(store, summary.state_offset, why);
    if (error == AREG_OK && has_position)
        error = log_replay(store, &summary.position, why);
    if (error == AREG_OK)
        error = fragments_open(store, &summary, why);
    if (error == AREG_OK && !is_new && !has_position)
        error = log_begin(store, &summary, why);
    if (error == AREG_OK)
        error = data_files_note(&store->files, &store->directory, options->path, why);
    if (error)
        return error;
    store->has_log = true;
    lmdb_keep_headroom(store);
    return directory_sign(&store->directory, options->path, why);
}

static void lmdb_init(struct lmdb_store *store, const struct store_options *options)
{
    pthread_condattr_t monotonic;
    store->base.backend = &LMDB_BACKEND;
    store_set_quota(&store->base, options->quota_bytes, options->reserve_bytes);
    store->fragments.descriptor = store->fragments.direct_descriptor = -1;
    store->sync = options->sync;
    store->free_bytes = UINT32_MAX; /* until the first commit */
    store->memory_bytes = options->memory_bytes ? options->memory_bytes : UINT64_MAX;
    wal_init(&store->wal, options->sync);
    pthread_mutex_init(&store->checkpoint_lock, NULL);
    pthread_mutex_init(&store->writer_lock, NULL);
    pthread_mutex_init(&store->readers_lock, NULL);
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(&store->wake, &monotonic);
    pthread_cond_init(&store->progress, &monotonic);
    pthread_condattr_destroy(&monotonic);
}

enum areg_error store_lmdb_open(struct store **store, const struct store_options *options, char why[STORE_WHY_BYTES])
{
    *store = NULL;
    why[0] = 0;
    struct lmdb_store *const lmdb = calloc(1, sizeof *lmdb);
    if (!lmdb) {
        snprintf(why, STORE_WHY_BYTES, "%s: out of memory", options->path);
        return AREG_ENOMEM;
    }
    lmdb_init(lmdb, options);
    const enum areg_error error = lmdb_open(lmdb, options, why);
    if (error)
        lmdb_close(&lmdb->base);
    else
        *store = &lmdb->base;
    return error;
}
