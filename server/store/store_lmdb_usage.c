/* The space of the store on disk. What is only in the log counts with an estimate of what it will take in the index. */
#include "server/store/store_lmdb.h"

#include "core/base/minmax.h"
#include "core/os/clock.h"
#include "server/store/store_lmdb_env.h"

#include <sys/resource.h>

enum {
    /* LMDB's layout: the overhead of a page, and of a record in it. Records up to half a page share one. */
    PAGE_HEAD_BYTES = 16,
    NODE_BYTES = 10,
    /* How full pages are after random insertions. */
    FILL_PERCENT = 70,
    /* With this much free space beyond the reserve, the file system is asked only after ROOMY_NS. */
    ROOMY_BYTES_MIN = 1 << 30,
};

#define ROOMY_NS UINT64_C(20000000)

static uint64_t excess(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

/* ---------------------------------------------------------------- the index */

int64_t lmdb_record_bytes(const struct lmdb_store *store, struct slice key, struct slice record)
{
    const uint64_t room_bytes = store->page_bytes - PAGE_HEAD_BYTES;
    const bool has_own_pages = NODE_BYTES + key.bytes + record.bytes > room_bytes / 2;
    const uint64_t node_bytes = NODE_BYTES + key.bytes + (has_own_pages ? sizeof(size_t) : record.bytes);
    const uint64_t page_count = has_own_pages ? (record.bytes + room_bytes - 1) / room_bytes : 0;
    return (int64_t)(node_bytes * 100 / FILL_PERCENT + page_count * store->page_bytes);
}

/* Each tree keeps count of its own pages. Tree 0 is LMDB's list of free pages. */
enum areg_error lmdb_pages_count(struct lmdb_store *store)
{
    const MDB_dbi trees[] = {0, store->tables[TABLE_HOST], store->tables[TABLE_REGISTERS],
                             store->tables[TABLE_FRAGMENTS]};
    uint64_t page_count = 2; /* the meta pages */
    MDB_txn *reader = NULL;
    MDB_envinfo info;
    MDB_stat stat = {0};
    guard_enter(&store->guard);
    int code = mdb_env_info(store->env, &info);
    if (code == MDB_SUCCESS)
        code = mdb_txn_begin(store->env, NULL, MDB_RDONLY, &reader);
    for (size_t i = 0; i < sizeof trees / sizeof *trees && code == MDB_SUCCESS; i++) {
        code = mdb_stat(reader, trees[i], &stat);
        page_count += stat.ms_branch_pages + stat.ms_leaf_pages + stat.ms_overflow_pages;
    }
    mdb_txn_abort(reader);
    if (code == MDB_SUCCESS) {
        store->pages_bytes = page_count * stat.ms_psize;
        store->pages_end_bytes = (info.me_last_pgno + 1) * (uint64_t)stat.ms_psize;
    }
    return lmdb_guarded_error(store, code);
}

/** The pages in use after the next checkpoint. */
static uint64_t expected_pages_bytes(const struct lmdb_store *store, int64_t more_bytes)
{
    const int64_t bytes = (int64_t)store->pages_bytes + store->pending_bytes + more_bytes;
    return bytes > 0 ? (uint64_t)bytes : 0;
}

/* A sorted load leaves pages full, so each record that grows may split one. New pages may be half empty. */
uint64_t lmdb_growth_bytes_max(const struct lmdb_store *store, enum layer layer)
{
    const struct generation *const generation = store->layers[layer];
    if (!generation)
        return 0;
    return u64_min(generation->grown_count * store->page_bytes, store->pages_bytes) +
           generation->grown_bytes * 2 * FILL_PERCENT / 100;
}

void lmdb_keep_headroom(struct lmdb_store *store)
{
    if (store->traits.cannot_reserve)
        return;
    const uint64_t end_bytes = store->pages_end_bytes;
    const uint64_t growth_bytes =
        lmdb_growth_bytes_max(store, LAYER_ACTIVE) + lmdb_growth_bytes_max(store, LAYER_FROZEN);
    const uint64_t wanted_bytes = u64_max(end_bytes, store->pages_bytes + growth_bytes) + HEADROOM_BYTES;
    const uint64_t from = u64_max(store->allocated_bytes, end_bytes);
    if (from + HEADROOM_BYTES / 2 >= wanted_bytes) {
        if (from > wanted_bytes + HEADROOM_BYTES && env_truncate(store->env, wanted_bytes))
            store->allocated_bytes = wanted_bytes;
        return;
    }
    if (env_allocate(store->env, from, wanted_bytes - from))
        store->allocated_bytes = wanted_bytes;
    /* A failed allocation may have left a part, and an earlier process its own. */
    (void)!env_truncate(store->env, u64_max(store->allocated_bytes, end_bytes + HEADROOM_BYTES));
}

/* ---------------------------------------------------------------- all files */

/**
 * Every put needs the free space, so it is read once per transaction at most. `disk_bytes` also includes the fragment
 * file, so that the file's growth since then can be subtracted.
 */
static enum areg_error disk_read_limits(struct lmdb_txn *txn, uint64_t blocks_end_bytes)
{
    struct lmdb_store *const store = lmdb_store_of(&txn->base);
    const uint64_t now_ns = clock_now_ns();
    const uint64_t roomy_bytes = blocks_end_bytes + ROOMY_BYTES_MIN + store->base.reserve_bytes;
    if (now_ns < store->roomy_until_ns && store->roomy_disk_bytes >= roomy_bytes) {
        txn->disk_bytes = store->roomy_disk_bytes;
        txn->file_bytes_max = UINT64_MAX;
        return AREG_OK;
    }
    uint64_t free_bytes;
    struct rlimit file_limit;
    if (disk_free_bytes(store->directory.descriptor, &free_bytes) != 0)
        return AREG_EIO;
    const bool is_limited = getrlimit(RLIMIT_FSIZE, &file_limit) == 0 && file_limit.rlim_cur != RLIM_INFINITY;
    txn->disk_bytes = free_bytes + blocks_end_bytes;
    txn->file_bytes_max = is_limited ? file_limit.rlim_cur : UINT64_MAX;
    store->roomy_disk_bytes = is_limited ? 0 : txn->disk_bytes;
    store->roomy_until_ns = now_ns + ROOMY_NS;
    return AREG_OK;
}

enum areg_error lmdb_usage(struct store_txn *txn, struct usage *usage)
{
    struct lmdb_store *const store = lmdb_store_of(txn);
    struct lmdb_txn *const own = lmdb_txn_of(txn);
    const struct fragment_usage blocks = fragment_file_usage(&store->fragments);
    if (own->file_bytes_max == 0 && disk_read_limits(own, blocks.file_bytes) != AREG_OK)
        return AREG_EIO;
    const uint64_t pages_bytes = expected_pages_bytes(store, txn->mode == STORE_WRITE ? store->writes.growth_bytes : 0);
    const uint64_t written_end_bytes = store->pages_end_bytes;
    const uint64_t pages_end_bytes = u64_max(written_end_bytes, pages_bytes);
    const uint64_t allocated_bytes = u64_max(store->allocated_bytes, written_end_bytes);
    const uint64_t free_block_bytes = excess(blocks.file_bytes, blocks.used_bytes);
    /* Each put needs room in both files; LMDB's also ends where its map does, and deletions need the headroom. */
    const uint64_t growth_bytes = u64_min(excess(own->file_bytes_max, blocks.file_bytes),
                                          excess(u64_min(own->file_bytes_max, store->map_bytes), pages_end_bytes));
    *usage = (struct usage){
        .used_bytes = pages_bytes + blocks.used_bytes,
        .index_bytes = pages_bytes,
        .file_bytes = pages_end_bytes + blocks.file_bytes + wal_extra_bytes(&store->wal),
        /* The last eighth of free blocks may be too scattered to be used (blocks.c). */
        .reusable_bytes = pages_end_bytes - pages_bytes +
                          excess(blocks.file_bytes - blocks.file_bytes / BLOCK_SLACK_SHARE, blocks.used_bytes),
        .free_page_bytes = pages_end_bytes - pages_bytes,
        .disk_free_bytes = excess(own->disk_bytes, blocks.file_bytes + excess(pages_end_bytes, allocated_bytes)),
        .growth_bytes = excess(growth_bytes, HEADROOM_BYTES),
        .spare_page_bytes = store->base.is_stalled ? 0 : excess(allocated_bytes, pages_bytes),
        .free_block_bytes = free_block_bytes,
        .scattered_bytes = u64_min(free_block_bytes, blocks.file_bytes / BLOCK_SLACK_SHARE),
        .block_headroom_bytes = blocks.headroom_bytes,
    };
    return AREG_OK;
}
