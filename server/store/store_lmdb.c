/*
 * The store on disk: tables in one LMDB environment, large fragments in a file beside it (fragment_file.h says how the
 * two stay together). Only the files named store_lmdb* know LMDB.
 *
 * - Fragments do not go into LMDB, because a value of many pages needs a run of free ones there, and small records
 *   leave none: docs/internals/store.md has the figures.
 * - Commits use LMDB's default of two flushes (pages, then the meta page that names them): what store_commit()
 *   acknowledged survives a power cut. Never MDB_WRITEMAP (a stray pointer would write into the data base) and never
 *   MDB_NOMETASYNC (a power cut would take acknowledged commits back).
 * - The map is larger than any store will be, so it never has to grow. Address space costs nothing.
 * - LMDB sees no file that has not passed store_lmdb_index.h. For damage that comes later, see store_lmdb_guard.h.
 * - Reading is cheap: read transactions are kept and renewed, not begun anew.
 */
#include "core/check.h"
#include "core/minmax.h"
#include "server/store/backend.h"
#include "server/store/fragment_file.h"
#include "server/store/record.h"
#include "server/store/share.h"
#include "server/store/store_lmdb_directory.h"
#include "server/store/store_lmdb_env.h"
#include "server/store/store_lmdb_guard.h"
#include "server/store/store_lmdb_index.h"
#include "server/store/store_lmdb_mirror.h"

#include <errno.h>
#include <lmdb.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { COMMIT_OVERHEAD_BYTES = 64 << 10 };

struct lmdb_txn {
    struct store_txn base;
    MDB_txn *handle;
    uint64_t put_bytes;      /* values of this transaction: about what its commit writes to LMDB's file */
    uint64_t disk_bytes;     /* free space of the file system plus the fragment file's size; 0: not read yet */
    uint64_t file_bytes_max; /* RLIMIT_FSIZE, read at the same time */
    bool is_changed;
    uint64_t void_commit;   /* as in struct lmdb_store */
    struct index_sums sums; /* without the last record that was put */
    struct slice last_put;  /* which the caller may still be filling; empty: none */
    uint64_t last_put_key_hash;
    struct lmdb_txn *next;
    struct lmdb_txn **link; /* in `open_readers`: the pointer to this reader */
};

struct lmdb_store {
    struct store base;
    MDB_env *env;
    MDB_dbi tables[TABLE_COUNT];
    struct directory directory;
    bool sync;
    struct guard guard;

    pthread_mutex_t writer_lock; /* held by the open write transaction; it guards what follows */
    struct lmdb_txn writer;
    struct fragment_file fragments;
    _Atomic uint64_t allocated_bytes; /* of LMDB's file; readers use it, too */
    struct index_sums sums;           /* of the last commit */
    /* The last commit that deleted a corrupt register, whose seal the sums may still contain; 0: they are right. */
    uint64_t void_commit;
    struct mirror_keys changed; /* by the open write transaction */
    bool has_mirrors;           /* all were brought up to date since the store was opened */

    pthread_mutex_t readers_lock;
    struct lmdb_txn *open_readers;
    struct lmdb_txn *idle_readers; /* reset, to be renewed */
};

static struct lmdb_store *lmdb_store_of(struct store_txn *txn)
{
    return (struct lmdb_store *)txn->store;
}

static struct lmdb_txn *lmdb_txn_of(struct store_txn *txn)
{
    return (struct lmdb_txn *)txn;
}

/** After guard_enter() and a call of LMDB. */
static enum areg_error guarded_error_of(struct store_txn *txn, int code)
{
    guard_leave();
    /* If LMDB meets a bad page while it looks up a table, it says only that the transaction has failed. */
    if (code == MDB_BAD_TXN && txn->failed == AREG_OK)
        code = MDB_CORRUPTED;
    const enum areg_error error = env_error_of(code);
    if (error == AREG_ECORRUPT)
        guard_report(&lmdb_store_of(txn)->guard, mdb_strerror(code));
    return error;
}

/* ---------------------------------------------------------------- tables */

static MDB_val value_of(struct slice slice)
{
    /* LMDB's struct has no const, but its functions leave keys alone. */
    union {
        const void *from;
        void *to;
    } pointer = {.from = slice.at};
    return (MDB_val){.mv_size = slice.bytes, .mv_data = pointer.to};
}

static struct slice slice_of_value(MDB_val value)
{
    return slice_borrow(value.mv_data, value.mv_size);
}

/** The host cannot vote without its own records and those of its configurations, so their damage is that of the index.
 */
static enum areg_error record_check(struct store_txn *txn, enum table table, struct slice key, struct slice record)
{
    if (table != TABLE_HOST || !index_host_record_is_corrupt(key, record))
        return AREG_OK;
    guard_report(&lmdb_store_of(txn)->guard, INDEX_HOST_RECORD_PROBLEM);
    return AREG_ECORRUPT;
}

static enum areg_error lmdb_get(struct store_txn *txn, enum table table, struct slice key, struct slice *value)
{
    MDB_val from = value_of(key);
    MDB_val found;
    guard_enter(&lmdb_store_of(txn)->guard);
    const int code = mdb_get(lmdb_txn_of(txn)->handle, lmdb_store_of(txn)->tables[table], &from, &found);
    const enum areg_error error = guarded_error_of(txn, code);
    if (error)
        return error;
    *value = slice_of_value(found);
    return record_check(txn, table, key, *value);
}

/** Before each change, and before the commit: the last record that was put is complete now, and has not moved yet. */
static void sums_add_last_put(struct lmdb_txn *txn)
{
    if (txn->last_put.bytes > 0)
        index_sums_add(&txn->sums, txn->last_put_key_hash, txn->last_put);
    txn->last_put = (struct slice){0};
}

/** Take a record out of the sums before it is replaced or deleted. AREG_ENOTFOUND: there is none. */
static enum areg_error sums_remove(struct store_txn *txn, enum table table, struct slice key)
{
    struct slice record;
    sums_add_last_put(lmdb_txn_of(txn));
    const enum areg_error error = lmdb_get(txn, table, key, &record);
    if (error == AREG_OK)
        index_sums_remove(&lmdb_txn_of(txn)->sums, index_key_hash(table, key), record);
    return error;
}

static enum areg_error table_put(struct store_txn *txn, enum table table, struct slice key, size_t value_bytes,
                                 uint8_t **room)
{
    MDB_val at = value_of(key);
    MDB_val value = {.mv_size = value_bytes};
    const unsigned flags = table == TABLE_FRAGMENTS && !share_key_is(key) ? MDB_RESERVE | MDB_APPEND : MDB_RESERVE;
    guard_enter(&lmdb_store_of(txn)->guard);
    const int code = mdb_put(lmdb_txn_of(txn)->handle, lmdb_store_of(txn)->tables[table], &at, &value, flags);
    lmdb_txn_of(txn)->put_bytes += value_bytes;
    lmdb_txn_of(txn)->is_changed = true;
    *room = value.mv_data;
    return guarded_error_of(txn, code);
}

static enum areg_error lmdb_put(struct store_txn *txn, enum table table, struct slice key, size_t value_bytes,
                                uint8_t **room)
{
    enum areg_error error = sums_remove(txn, table, key);
    if (error == AREG_OK || error == AREG_ENOTFOUND)
        error = table_put(txn, table, key, value_bytes, room);
    if (error)
        return error;
    if (table == TABLE_HOST)
        mirror_note(&lmdb_store_of(txn)->changed, key);
    lmdb_txn_of(txn)->last_put = slice_borrow(*room, value_bytes);
    lmdb_txn_of(txn)->last_put_key_hash = index_key_hash(table, key);
    return AREG_OK;
}

static bool register_is_corrupt(struct store_txn *txn, struct slice key)
{
    struct slice record;
    struct slice key_kept;
    struct stored_register found;
    return lmdb_get(txn, TABLE_REGISTERS, key, &record) == AREG_OK &&
           register_decode(record, &key_kept, &found) != AREG_OK;
}

static enum areg_error lmdb_del(struct store_txn *txn, enum table table, struct slice key)
{
    MDB_val at = value_of(key);
    if (table == TABLE_REGISTERS && register_is_corrupt(txn, key))
        lmdb_txn_of(txn)->void_commit = mdb_txn_id(lmdb_txn_of(txn)->handle);
    const enum areg_error error = sums_remove(txn, table, key);
    if (error)
        return error;
    if (table == TABLE_HOST)
        mirror_note(&lmdb_store_of(txn)->changed, key);
    lmdb_txn_of(txn)->is_changed = true;
    guard_enter(&lmdb_store_of(txn)->guard);
    const int code = mdb_del(lmdb_txn_of(txn)->handle, lmdb_store_of(txn)->tables[table], &at, NULL);
    return guarded_error_of(txn, code);
}

static enum areg_error lmdb_seek(struct store_txn *txn, enum table table, struct slice from, struct slice *key,
                                 struct slice *value)
{
    MDB_cursor *cursor;
    guard_enter(&lmdb_store_of(txn)->guard);
    int code = mdb_cursor_open(lmdb_txn_of(txn)->handle, lmdb_store_of(txn)->tables[table], &cursor);
    if (code)
        return guarded_error_of(txn, code);
    MDB_val at = value_of(from);
    MDB_val found;
    code = mdb_cursor_get(cursor, &at, &found, MDB_SET_RANGE);
    if (code == MDB_SUCCESS) {
        *key = slice_of_value(at);
        *value = slice_of_value(found);
        /* A key out of order would make a scan go round in circles. */
        if (key->bytes > TABLE_KEY_BYTES_MAX || slice_compare(*key, from) < 0)
            code = MDB_CORRUPTED;
    }
    mdb_cursor_close(cursor);
    const enum areg_error error = guarded_error_of(txn, code);
    return error ? error : record_check(txn, table, *key, *value);
}

/* ---------------------------------------------------------------- fragments */

static enum areg_error lmdb_fragment_put(struct store_txn *txn, uint64_t number, struct slice fragment)
{
    struct extent extents[EXTENT_COUNT_MAX];
    uint32_t extent_count;
    uint8_t record[EXTENTS_RECORD_BYTES_MAX];
    uint8_t key[FRAGMENT_KEY_BYTES];
    uint8_t *room;
    enum areg_error error = fragment_file_write(&lmdb_store_of(txn)->fragments, fragment, extents, &extent_count);
    if (error)
        return error;
    const size_t record_bytes = extents_encode(extents, extent_count, record);
    error = lmdb_put(txn, TABLE_FRAGMENTS, fragment_key(number, key), record_bytes, &room);
    if (error == AREG_OK)
        memcpy(room, record, record_bytes);
    return error;
}

static enum areg_error extents_find(struct store_txn *txn, struct slice key, struct extent extents[EXTENT_COUNT_MAX],
                                    uint32_t *extent_count)
{
    struct slice record;
    const enum areg_error error = lmdb_get(txn, TABLE_FRAGMENTS, key, &record);
    if (error || extents_decode(record, extents, extent_count) == AREG_OK)
        return error;
    guard_report(&lmdb_store_of(txn)->guard, "a record in the table of fragments is corrupt");
    return AREG_ECORRUPT;
}

static enum areg_error lmdb_fragment_get(struct store_txn *txn, uint64_t number, uint8_t *to, size_t fragment_bytes)
{
    struct extent extents[EXTENT_COUNT_MAX];
    uint32_t extent_count;
    uint8_t key[FRAGMENT_KEY_BYTES];
    const enum areg_error error = extents_find(txn, fragment_key(number, key), extents, &extent_count);
    if (error)
        return error == AREG_ENOTFOUND ? AREG_ECORRUPT : error;
    return fragment_file_read(&lmdb_store_of(txn)->fragments, extents, extent_count, to, fragment_bytes);
}

static enum areg_error lmdb_fragment_checksum(struct store_txn *txn, uint64_t number, size_t fragment_bytes,
                                              uint32_t *checksum)
{
    struct extent extents[EXTENT_COUNT_MAX];
    uint32_t extent_count;
    uint8_t key[FRAGMENT_KEY_BYTES];
    const enum areg_error error = extents_find(txn, fragment_key(number, key), extents, &extent_count);
    if (error)
        return error == AREG_ENOTFOUND ? AREG_ECORRUPT : error;
    return fragment_file_checksum(&lmdb_store_of(txn)->fragments, extents, extent_count, fragment_bytes, checksum);
}

/* Fragments in several extents are rare, or so large that they cost few calls. */
static void lmdb_fragments_probe(struct store_txn *txn, struct fragment_probe *probes, unsigned count)
{
    struct extent places[FRAGMENT_PROBE_COUNT_MAX] = {0};
    for (unsigned i = 0; i < count; i++) {
        struct extent extents[EXTENT_COUNT_MAX];
        uint32_t extent_count;
        uint8_t key[FRAGMENT_KEY_BYTES];
        if (probes[i].place != PLACE_INLINE &&
            extents_find(txn, fragment_key(probes[i].place, key), extents, &extent_count) == AREG_OK &&
            extent_count == 1)
            places[i] = extents[0];
    }
    fragment_file_probe(&lmdb_store_of(txn)->fragments, places, probes, count);
}

static enum areg_error lmdb_fragment_del(struct store_txn *txn, uint64_t number)
{
    struct extent extents[EXTENT_COUNT_MAX];
    uint32_t extent_count;
    uint8_t key[FRAGMENT_KEY_BYTES];
    enum areg_error error = extents_find(txn, fragment_key(number, key), extents, &extent_count);
    if (error == AREG_ENOTFOUND)
        return AREG_OK;
    if (error == AREG_OK)
        error = fragment_file_drop(&lmdb_store_of(txn)->fragments, extents, extent_count,
                                   mdb_txn_id(lmdb_txn_of(txn)->handle));
    return error ? error : lmdb_del(txn, TABLE_FRAGMENTS, fragment_key(number, key));
}

/** Tell the fragment file, when it is opened, which blocks are in use. */
static enum areg_error fragments_claim(struct lmdb_store *store, struct store_txn *txn)
{
    uint8_t from[FRAGMENT_KEY_BYTES + 2] = {0}; /* a key and two zeroes sort after the count of its shares */
    size_t from_bytes = FRAGMENT_KEY_BYTES;
    for (;;) {
        struct extent extents[EXTENT_COUNT_MAX];
        uint32_t extent_count;
        struct slice key;
        struct slice record;
        enum areg_error error = lmdb_seek(txn, TABLE_FRAGMENTS, slice_borrow(from, from_bytes), &key, &record);
        if (error)
            return error == AREG_ENOTFOUND ? AREG_OK : error;
        if (key.bytes != FRAGMENT_KEY_BYTES)
            return AREG_ECORRUPT;
        error = extents_decode(record, extents, &extent_count);
        for (uint32_t i = 0; i < extent_count && error == AREG_OK; i++)
            error = fragment_file_claim(&store->fragments, extents[i]);
        if (error)
            return error;
        memcpy(from, key.at, key.bytes);
        from_bytes = sizeof from;
    }
}

/* ---------------------------------------------------------------- room */

/** Pages of all trees, LMDB's list of free pages (table 0) included: each tree keeps count of its own. */
static enum areg_error pages_used(struct store_txn *txn, uint64_t *bytes)
{
    const struct lmdb_store *const store = lmdb_store_of(txn);
    const MDB_dbi trees[] = {0, store->tables[TABLE_HOST], store->tables[TABLE_REGISTERS],
                             store->tables[TABLE_FRAGMENTS]};
    uint64_t page_count = 2; /* LMDB's meta pages */
    MDB_stat stat;
    for (size_t i = 0; i < sizeof trees / sizeof *trees; i++) {
        guard_enter(&store->guard);
        const enum areg_error error = guarded_error_of(txn, mdb_stat(lmdb_txn_of(txn)->handle, trees[i], &stat));
        if (error)
            return error;
        page_count += stat.ms_branch_pages + stat.ms_leaf_pages + stat.ms_overflow_pages;
    }
    *bytes = page_count * stat.ms_psize;
    return AREG_OK;
}

static uint64_t excess(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

/** Every put needs the free space, so it is read once per transaction, and adjusted for the fragment file's growth. */
static enum areg_error disk_free(struct store_txn *txn, uint64_t blocks_end_bytes, uint64_t *free_bytes,
                                 uint64_t *file_bytes_max)
{
    uint64_t *const disk_bytes = &lmdb_txn_of(txn)->disk_bytes;
    if (*disk_bytes == 0) {
        struct statvfs file_system;
        if (fstatvfs(lmdb_store_of(txn)->directory.descriptor, &file_system) != 0)
            return AREG_EIO;
        *disk_bytes = (uint64_t)file_system.f_bavail * file_system.f_frsize + blocks_end_bytes;
        struct rlimit file_limit;
        const bool is_limited = getrlimit(RLIMIT_FSIZE, &file_limit) == 0 && file_limit.rlim_cur != RLIM_INFINITY;
        lmdb_txn_of(txn)->file_bytes_max = is_limited ? file_limit.rlim_cur : UINT64_MAX;
    }
    *free_bytes = excess(*disk_bytes, blocks_end_bytes);
    *file_bytes_max = lmdb_txn_of(txn)->file_bytes_max;
    return AREG_OK;
}

static enum areg_error lmdb_usage(struct store_txn *txn, struct usage *usage)
{
    struct lmdb_store *const store = lmdb_store_of(txn);
    MDB_envinfo info;
    MDB_stat stat;
    uint64_t pages_bytes = 0;
    uint64_t disk_free_bytes = 0;
    uint64_t file_bytes_max = 0;
    if (mdb_env_info(store->env, &info) || mdb_env_stat(store->env, &stat))
        return AREG_EIO;
    const uint64_t pages_end_bytes = (info.me_last_pgno + 1) * (uint64_t)stat.ms_psize;
    const uint64_t blocks_bytes = atomic_load(&store->fragments.used_count) * BLOCK_BYTES;
    const uint64_t blocks_end_bytes = atomic_load(&store->fragments.end_count) * BLOCK_BYTES;
    enum areg_error error = pages_used(txn, &pages_bytes);
    if (error == AREG_OK)
        error = disk_free(txn, blocks_end_bytes, &disk_free_bytes, &file_bytes_max);
    if (error)
        return error;
    *usage = (struct usage){
        .used_bytes = pages_bytes + blocks_bytes,
        .index_bytes = pages_bytes,
        .file_bytes = pages_end_bytes + blocks_end_bytes,
        /* The last eighth of free blocks may be too scattered to be used (blocks.c). */
        .reusable_bytes = excess(pages_end_bytes, pages_bytes) +
                          excess(blocks_end_bytes - blocks_end_bytes / BLOCK_SLACK_SHARE, blocks_bytes),
        .disk_free_bytes = disk_free_bytes,
        /* Each put needs room in both files; LMDB's also ends where its map does, and deletions need the headroom. */
        .growth_bytes = excess(u64_min(excess(file_bytes_max, blocks_end_bytes),
                                       excess(u64_min(file_bytes_max, info.me_mapsize), pages_end_bytes)),
                               HEADROOM_BYTES),
        .spare_page_bytes = excess(u64_max(atomic_load(&store->allocated_bytes), pages_end_bytes), pages_bytes),
        .free_block_bytes = excess(blocks_end_bytes, blocks_bytes),
        .scattered_bytes = u64_min(excess(blocks_end_bytes, blocks_bytes), blocks_end_bytes / BLOCK_SLACK_SHARE),
        .block_headroom_bytes = excess(atomic_load(&store->fragments.allocated_bytes), blocks_end_bytes),
    };
    return AREG_OK;
}

/* ---------------------------------------------------------------- transactions */

/** The oldest commit that an open reader sees. */
static uint64_t commit_seen(struct lmdb_store *store)
{
    uint64_t seen = UINT64_MAX;
    pthread_mutex_lock(&store->readers_lock);
    for (const struct lmdb_txn *reader = store->open_readers; reader; reader = reader->next) {
        const uint64_t commit = mdb_txn_id(reader->handle);
        seen = commit < seen ? commit : seen;
    }
    pthread_mutex_unlock(&store->readers_lock);
    return seen;
}

static enum areg_error begin_write(struct lmdb_store *store, struct store_txn **txn)
{
    MDB_txn *handle;
    pthread_mutex_lock(&store->writer_lock);
    const int code = mdb_txn_begin(store->env, NULL, 0, &handle);
    if (code) {
        pthread_mutex_unlock(&store->writer_lock);
        return env_error_of(code);
    }
    uint64_t allocated_bytes = atomic_load(&store->allocated_bytes);
    env_keep_headroom(store->env, &allocated_bytes);
    atomic_store(&store->allocated_bytes, allocated_bytes);
    fragment_file_keep_headroom(&store->fragments);
    fragment_file_begin(&store->fragments, commit_seen(store));
    store->writer = (struct lmdb_txn){.base = {.store = &store->base, .mode = STORE_WRITE}, .handle = handle};
    store->writer.sums = store->sums;
    store->writer.void_commit = store->void_commit;
    store->changed.is_all = false;
    store->changed.count = 0;
    *txn = &store->writer.base;
    return AREG_OK;
}

/** Renew an idle reader, or create one. The lock is held, so that commit_seen() cannot miss its snapshot. */
static int reader_open(struct lmdb_store *store, struct lmdb_txn **opened)
{
    struct lmdb_txn *reader = store->idle_readers;
    int code;
    if (reader) {
        store->idle_readers = reader->next;
        code = mdb_txn_renew(reader->handle);
        if (code)
            mdb_txn_abort(reader->handle);
    } else {
        reader = calloc(1, sizeof *reader);
        if (!reader)
            return ENOMEM;
        code = mdb_txn_begin(store->env, NULL, MDB_RDONLY, &reader->handle);
    }
    if (code) {
        free(reader);
        return code;
    }
    reader->link = &store->open_readers;
    reader->next = store->open_readers;
    if (reader->next)
        reader->next->link = &reader->next;
    store->open_readers = reader;
    *opened = reader;
    return MDB_SUCCESS;
}

static enum areg_error begin_read(struct lmdb_store *store, struct store_txn **txn)
{
    struct lmdb_txn *reader;
    pthread_mutex_lock(&store->readers_lock);
    const int code = reader_open(store, &reader);
    pthread_mutex_unlock(&store->readers_lock);
    if (code)
        return env_error_of(code);
    reader->base = (struct store_txn){.store = &store->base, .mode = STORE_READ};
    reader->disk_bytes = 0;
    *txn = &reader->base;
    return AREG_OK;
}

static void reader_close(struct lmdb_store *store, struct lmdb_txn *reader)
{
    pthread_mutex_lock(&store->readers_lock);
    *reader->link = reader->next;
    if (reader->next)
        reader->next->link = reader->link;
    mdb_txn_reset(reader->handle);
    reader->next = store->idle_readers;
    store->idle_readers = reader;
    pthread_mutex_unlock(&store->readers_lock);
}

static enum areg_error lmdb_begin(struct store *store, enum store_mode mode, struct store_txn **txn)
{
    struct lmdb_store *const lmdb = (struct lmdb_store *)store;
    return mode == STORE_WRITE ? begin_write(lmdb, txn) : begin_read(lmdb, txn);
}

static void lmdb_abort(struct store_txn *txn)
{
    struct lmdb_store *const store = lmdb_store_of(txn);
    if (txn->mode == STORE_READ) {
        reader_close(store, lmdb_txn_of(txn));
        return;
    }
    mdb_txn_abort(store->writer.handle);
    fragment_file_end(&store->fragments, false);
    pthread_mutex_unlock(&store->writer_lock);
}

static enum areg_error sums_put(struct lmdb_txn *txn)
{
    const uint8_t key = HOST_KEY_SUMS;
    uint8_t *room;
    sums_add_last_put(txn);
    const enum areg_error error =
        table_put(&txn->base, TABLE_HOST, slice_borrow(&key, sizeof key), INDEX_SUMS_RECORD_BYTES, &room);
    if (error == AREG_OK)
        index_sums_encode(&txn->sums, txn->void_commit ? 0 : mdb_txn_id(txn->handle), room);
    return error;
}

/** Flush the fragments first: they must be durable before the commit that refers to them. */
static enum areg_error lmdb_commit(struct store_txn *txn)
{
    struct lmdb_store *const store = lmdb_store_of(txn);
    store->changed.is_all |= !store->has_mirrors && store->writer.is_changed && store_has_room(txn, 0);
    enum areg_error error = mirror_update(txn, &store->changed);
    if (error == AREG_OK && store->writer.is_changed)
        error = sums_put(&store->writer);
    if (error == AREG_OK && store->sync)
        error = fragment_file_flush(&store->fragments);
    if (error) {
        lmdb_abort(txn);
        return error;
    }
    const size_t commit = mdb_txn_id(store->writer.handle);
    guard_enter(&store->guard);
    const int code = mdb_txn_commit(store->writer.handle);
    error = guarded_error_of(txn, code);
    if (error) {
        env_withdraw_commit(store->env, commit);
    } else {
        store->has_mirrors |= store->changed.is_all;
        store->sums = store->writer.sums;
        store->void_commit = store->writer.void_commit;
    }
    if (code == EIO && env_disk_is_full(store->env, store->writer.put_bytes + COMMIT_OVERHEAD_BYTES))
        error = AREG_EFULL;
    fragment_file_end(&store->fragments, error == AREG_OK);
    pthread_mutex_unlock(&store->writer_lock);
    return error;
}

/** Correct void sums: at `commit` they were `assumed`, and a check of that commit has found `found`. */
static void sums_correct(struct lmdb_store *store, uint64_t commit, const struct index_sums *assumed,
                         const struct index_sums *found)
{
    pthread_mutex_lock(&store->writer_lock);
    if (store->void_commit != 0 && store->void_commit <= commit) {
        for (unsigned i = 0; i < INDEX_SEAL_SUM_COUNT; i++)
            store->sums.seals[i] += found->seals[i] - assumed->seals[i];
        store->void_commit = 0;
    }
    pthread_mutex_unlock(&store->writer_lock);
}

static enum areg_error lmdb_index_verify(struct store *store)
{
    struct lmdb_store *const lmdb = (struct lmdb_store *)store;
    struct store_txn *txn;
    struct pages pages;
    struct index_summary summary;
    int data_file;
    if (mdb_env_get_fd(lmdb->env, &data_file))
        return AREG_EIO;
    /* Without a writer, the meta pages are those of the reader, which then keeps their pages from being reused. */
    pthread_mutex_lock(&lmdb->writer_lock);
    enum areg_error error = begin_read(lmdb, &txn);
    if (error) {
        pthread_mutex_unlock(&lmdb->writer_lock);
        return error;
    }
    error = pages_init(&pages, data_file);
    const struct index_sums assumed = lmdb->sums;
    pthread_mutex_unlock(&lmdb->writer_lock);
    if (error == AREG_OK && pages.newer.commit != mdb_txn_id(lmdb_txn_of(txn)->handle))
        error = pages_refuse(&pages, "the meta page of the last commit is missing");
    if (error == AREG_OK)
        error = index_check(&pages, &summary);
    lmdb_abort(txn);
    if (error == AREG_OK)
        sums_correct(lmdb, pages.newer.commit, &assumed, &summary.sums);
    pages_fini(&pages);
    if (error == AREG_ECORRUPT)
        guard_report(&lmdb->guard, pages.problem);
    return error;
}

/* ---------------------------------------------------------------- open, close */

static void lmdb_close(struct store *store)
{
    struct lmdb_store *const lmdb = (struct lmdb_store *)store;
    CHECK(!lmdb->open_readers);
    for (struct lmdb_txn *reader = lmdb->idle_readers; reader;) {
        struct lmdb_txn *const next = reader->next;
        mdb_txn_abort(reader->handle);
        free(reader);
        reader = next;
    }
    fragment_file_close(&lmdb->fragments);
    guard_unwatch(&lmdb->guard);
    if (lmdb->env)
        mdb_env_close(lmdb->env);
    directory_close(&lmdb->directory);
    pthread_mutex_destroy(&lmdb->readers_lock);
    pthread_mutex_destroy(&lmdb->writer_lock);
    free(lmdb);
}

static const struct backend LMDB_BACKEND = {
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
    .fragment_checksum = lmdb_fragment_checksum,
    .fragments_probe = lmdb_fragments_probe,
    .fragment_del = lmdb_fragment_del,
    .usage = lmdb_usage,
    .index_verify = lmdb_index_verify,
};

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

/** Make the tables and the state, unless they are there. */
static enum areg_error database_open(struct lmdb_store *store, const struct store_options *options, bool is_new,
                                     char why[STORE_WHY_BYTES])
{
    int code = env_open(&store->env, options, &store->guard);
    int stale_reader_count;
    if (code == MDB_SUCCESS)
        code = mdb_reader_check(store->env, &stale_reader_count);
    if (code == MDB_SUCCESS)
        code = tables_open(store);
    const enum areg_error error = code ? env_error_of(code) : is_new ? store_state_settle(&store->base, NULL) : AREG_OK;
    if (error)
        snprintf(why, STORE_WHY_BYTES, "%s: cannot open the database: %s", options->path,
                 code ? mdb_strerror(code) : error_sentence(error));
    return error;
}

/** LMDB does not say where its map is, but the state record is in it, at a known offset. */
static enum areg_error map_watch(struct lmdb_store *store, struct store_txn *txn, uint64_t state_offset)
{
    const uint8_t key = HOST_KEY_STATE;
    struct slice record;
    MDB_envinfo info;
    const enum areg_error error = lmdb_get(txn, TABLE_HOST, slice_borrow(&key, sizeof key), &record);
    if (error || mdb_env_info(store->env, &info))
        return error ? error : AREG_EIO;
    store->guard.map_at = (uintptr_t)record.at - (uintptr_t)state_offset;
    store->guard.map_bytes = info.me_mapsize;
    guard_watch(&store->guard);
    return AREG_OK;
}

static enum areg_error fragments_open(struct lmdb_store *store, const struct store_options *options,
                                      char why[STORE_WHY_BYTES])
{
    /* Make the names of new files durable, that of data.mdb first: `fragments` without it is damage. */
    enum areg_error error = options->sync && fsync(store->directory.descriptor) != 0 ? disk_error(errno) : AREG_OK;
    if (error == AREG_OK)
        error = fragment_file_open(&store->fragments, store->directory.descriptor);
    if (error == AREG_OK && options->sync && fsync(store->directory.descriptor) != 0)
        error = disk_error(errno);
    if (error)
        snprintf(why, STORE_WHY_BYTES, "%s: cannot open the fragment file: %s", options->path, strerror(errno));
    else if (options->sync)
        fragment_file_allow_direct(&store->fragments, store->directory.descriptor);
    return error;
}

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
    store->sums = summary.sums;
    error = database_open(store, options, summary.state_offset == 0, why);
    if (error == AREG_OK && summary.state_offset == 0) /* it has just been made */
        error = directory_check(&store->directory, &store->guard, &summary, why);
    if (error == AREG_OK)
        error = fragments_open(store, options, why);
    if (error)
        return error;

    struct store_txn *txn;
    error = begin_read(store, &txn);
    if (error == AREG_OK) {
        error = map_watch(store, txn, summary.state_offset);
        if (error == AREG_OK)
            error = fragments_claim(store, txn);
        store->base.has_other_fragments = error == AREG_OK && !index_samples_match(txn, &summary);
        lmdb_abort(txn);
    }
    if (error == AREG_ECORRUPT)
        guard_explain(&store->guard, "the blocks of two fragments overlap", why);
    else if (error)
        snprintf(why, STORE_WHY_BYTES, "%s: cannot find the fragments: %s", options->path, error_sentence(error));
    else if ((error = store_state_settle(&store->base, &summary.tombstones)) != AREG_OK)
        snprintf(why, STORE_WHY_BYTES, "%s: cannot raise the format: %s", options->path, error_sentence(error));
    return error ? error : directory_sign(&store->directory, options->path, why);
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
    lmdb->base.backend = &LMDB_BACKEND;
    store_set_quota(&lmdb->base, options->quota_bytes, options->reserve_bytes);
    lmdb->fragments.descriptor = lmdb->fragments.direct_descriptor = -1;
    lmdb->sync = options->sync;
    pthread_mutex_init(&lmdb->readers_lock, NULL);
    pthread_mutex_init(&lmdb->writer_lock, NULL);
    const enum areg_error error = lmdb_open(lmdb, options, why);
    if (error)
        lmdb_close(&lmdb->base);
    else
        *store = &lmdb->base;
    return error;
}
