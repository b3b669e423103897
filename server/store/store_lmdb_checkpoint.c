/*
 * When checkpoints happen, and their thread. A checkpoint begins a new generation of the log, freezes the memtable of
 * the old one, and writes it into the index. Commits go on meanwhile (docs/internals/store.md, "Checkpoints").
 */
#include "server/store/store_lmdb.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/os/clock.h"

#include <signal.h>
#include <stdlib.h>

enum {
    /* A checkpoint may rewrite every page, so a generation grows with the index: to this share of it. */
    INDEX_SHARE = 2,
    LIMIT_BYTES_USUAL = 2 << 20,
    LIMIT_BYTES_MAX = 64 << 20,
    MEMORY_SHARE = 8,
    /* Each store lowers the limit by a random part of this share of it. */
    JITTER_SHARE = 3,
    /* With little free space, a generation takes at most this share of it, and fits a file of the least size. */
    FREE_SHARE = 16,
    LIMIT_BYTES_MIN = WAL_FILE_BYTES_MIN / 4,
    /* The limits are those of the memtable. Small commits are mostly zeroes, so the log may be larger. */
    LOG_FACTOR = 2,
    /* A generation may be ahead of the running checkpoint, and exceed its limit, by this share of it. */
    EXCESS_SHARE = 4,
    /* What the log must have room for when a transaction begins. */
    COMMIT_BYTES_USUAL = 128 << 10,
};

#define TICK_NS SECOND
#define PROGRESS_NS (SECOND / 100)
#define IDLE_NS (10 * SECOND)

static uint64_t active_bytes(const struct lmdb_store *store)
{
    return u64_max(memtable_bytes(store->layers[LAYER_ACTIVE]->memtable), store->wal.end_bytes / LOG_FACTOR);
}

/* ---------------------------------------------------------------- generations */

static struct generation *generation_create(const struct lmdb_store *store, uint64_t expected_bytes)
{
    struct generation *const generation = calloc(1, sizeof *generation);
    if (generation)
        generation->memtable = memtable_create(expected_bytes, store->wal.salt);
    if (generation && generation->memtable)
        return generation;
    free(generation);
    return NULL;
}

static void generation_destroy(struct generation *generation)
{
    if (generation)
        memtable_destroy(generation->memtable);
    free(generation);
}

static void layers_set(struct lmdb_store *store, struct generation *active, struct generation *frozen)
{
    pthread_mutex_lock(&store->readers_lock);
    store->layers[LAYER_ACTIVE] = active;
    store->layers[LAYER_FROZEN] = frozen;
    pthread_mutex_unlock(&store->readers_lock);
}

static uint64_t limit_bytes_max(const struct lmdb_store *store)
{
    return u64_min(store->memory_bytes / MEMORY_SHARE, LIMIT_BYTES_MAX);
}

/* The members of a pool get the same writes. If their checkpoints began together, no quorum could avoid them. */
static uint64_t usual_limit_bytes(const struct lmdb_store *store)
{
    const uint64_t bytes =
        u64_min(u64_max(store->pages_bytes / INDEX_SHARE, LIMIT_BYTES_USUAL), limit_bytes_max(store));
    return bytes - store->wal.salt % 256 * (bytes / JITTER_SHARE) / 256;
}

enum areg_error checkpoint_freeze(struct lmdb_store *store)
{
    CHECK(!store->layers[LAYER_FROZEN]);
    store->limit_bytes = usual_limit_bytes(store);
    struct generation *const next = generation_create(store, store->limit_bytes);
    if (next)
        layers_set(store, next, store->layers[LAYER_ACTIVE]);
    return next ? AREG_OK : AREG_ENOMEM;
}

static bool is_read(struct lmdb_store *store, const struct generation *generation)
{
    bool is_found = false;
    pthread_mutex_lock(&store->readers_lock);
    for (const struct lmdb_txn *reader = store->open_readers; reader && !is_found; reader = reader->next)
        is_found = reader->layers[LAYER_ACTIVE] == generation || reader->layers[LAYER_FROZEN] == generation;
    pthread_mutex_unlock(&store->readers_lock);
    return is_found;
}

static void applied_free(struct lmdb_store *store)
{
    for (struct generation **link = &store->applied; *link;) {
        struct generation *const generation = *link;
        if (is_read(store, generation)) {
            link = &generation->next;
        } else {
            *link = generation->next;
            generation_destroy(generation);
        }
    }
}

/* ---------------------------------------------------------------- one checkpoint, with checkpoint_lock */

/** With writer_lock. After a full disk or a lack of memory, the next checkpoint tries again. */
static void note_result(struct lmdb_store *store, enum areg_error error)
{
    if (error != AREG_OK && error != AREG_EFULL && error != AREG_ENOMEM)
        store->failed = error;
    store->base.is_stalled = error != AREG_OK;
    pthread_cond_broadcast(&store->progress);
}

/** Begin a new generation, unless that would gain nothing. */
static enum areg_error rotate(struct lmdb_store *store)
{
    pthread_mutex_lock(&store->writer_lock);
    struct generation *const active = store->layers[LAYER_ACTIVE];
    struct generation *next = NULL;
    enum areg_error error = store->failed;
    store->is_checkpoint_due = false;
    if (error == AREG_OK && (memtable_bytes(active->memtable) > 0 || store->wal.end_bytes > WAL_OPENING_BYTES ||
                             wal_extra_bytes(&store->wal) > 0)) {
        next = generation_create(store, store->limit_bytes);
        error = next ? wal_rotate(&store->wal) : AREG_ENOMEM;
    }
    if (error)
        generation_destroy(next);
    else if (next)
        layers_set(store, next, active);
    note_result(store, error);
    pthread_mutex_unlock(&store->writer_lock);
    return error;
}

/*
 * The snapshot of a write transaction keeps freed pages from reuse, and may stay open during many commits of the index.
 * So the disk counts as full only if a commit also fails between two write transactions.
 */
static enum areg_error apply_part(struct lmdb_store *store, const struct memtable *memtable)
{
    enum areg_error error = lmdb_apply(store, memtable, store->wal.generation - 1);
    if (error != AREG_EFULL)
        return error;
    pthread_mutex_lock(&store->writer_lock);
    error = lmdb_apply(store, memtable, store->wal.generation - 1);
    pthread_mutex_unlock(&store->writer_lock);
    return error;
}

/** The spare file of the log keeps `kept_bytes` at most. */
static enum areg_error frozen_apply(struct lmdb_store *store, uint64_t kept_bytes)
{
    struct generation *const frozen = store->layers[LAYER_FROZEN];
    enum areg_error error = AREG_OK;
    for (bool is_done = !frozen; !is_done; is_done = error || !store->unapplied) {
        error = apply_part(store, frozen->memtable);
        pthread_cond_broadcast(&store->progress);
        applied_free(store);
    }
    pthread_mutex_lock(&store->writer_lock);
    if (error == AREG_OK && frozen) {
        layers_set(store, store->layers[LAYER_ACTIVE], NULL);
        frozen->next = store->applied;
        store->applied = frozen;
        store->applied_count = 0;
        store->base.checkpoint_count++;
    }
    if (frozen)
        note_result(store, error);
    kept_bytes = u64_min(kept_bytes, LOG_FACTOR * (store->limit_bytes + store->limit_bytes / EXCESS_SHARE));
    pthread_mutex_unlock(&store->writer_lock);
    if (error == AREG_OK) {
        wal_trim_spare(&store->wal, kept_bytes);
        lmdb_keep_headroom(store);
    }
    applied_free(store);
    return error;
}

static enum areg_error checkpoint_run(struct lmdb_store *store, uint64_t kept_bytes)
{
    pthread_mutex_lock(&store->checkpoint_lock);
    enum areg_error error = store->failed;
    if (error == AREG_OK)
        error = frozen_apply(store, kept_bytes);
    if (error == AREG_OK)
        error = rotate(store);
    if (error == AREG_OK)
        error = frozen_apply(store, kept_bytes);
    pthread_mutex_unlock(&store->checkpoint_lock);
    return error;
}

enum areg_error lmdb_checkpoint(struct store *store)
{
    return checkpoint_run((struct lmdb_store *)store, 0);
}

/* ---------------------------------------------------------------- the writer's side */

static void checkpoint_ask(struct lmdb_store *store)
{
    if (!store->is_checkpoint_due)
        pthread_cond_signal(&store->wake);
    store->is_checkpoint_due = true;
}

static void wait_until(struct lmdb_store *store, pthread_cond_t *event, uint64_t until_ns)
{
    const struct timespec until = {.tv_sec = (time_t)(until_ns / SECOND), .tv_nsec = (long)(until_ns % SECOND)};
    pthread_cond_timedwait(event, &store->writer_lock, &until);
}

/* Near the limit of the space, checkpoints come often, so that little depends on estimates. */
static bool is_due(const struct lmdb_store *store, int64_t more_bytes)
{
    const uint64_t unsure_bytes = store->free_bytes / 2 + store->page_bytes;
    return active_bytes(store) >= store->limit_bytes || lmdb_growth_bytes_max(store, LAYER_ACTIVE) > unsure_bytes ||
           (uint64_t)llabs(store->pending_bytes + more_bytes) > unsure_bytes;
}

/* A writer that is faster than the checkpoint goes at its pace: many short waits instead of one long one. */
static bool is_ahead(const struct lmdb_store *store)
{
    const struct generation *const frozen = store->layers[LAYER_FROZEN];
    const uint64_t done_bytes =
        frozen ? store->limit_bytes * store->applied_count / (memtable_key_count(frozen->memtable) + 1)
               : store->limit_bytes;
    const uint64_t growth_bytes =
        lmdb_growth_bytes_max(store, LAYER_ACTIVE) + lmdb_growth_bytes_max(store, LAYER_FROZEN);
    return active_bytes(store) >= done_bytes + store->limit_bytes / EXCESS_SHARE ||
           growth_bytes > store->free_bytes + HEADROOM_BYTES / 4;
}

enum areg_error checkpoint_make_room(struct lmdb_store *store)
{
    if (!store->failed && wal_grow(&store->wal, COMMIT_BYTES_USUAL) == AREG_EIO)
        store->failed = AREG_EIO;
    if (store->failed)
        return store->failed;
    const uint64_t generation = store->wal.generation;
    bool must_rotate = !wal_has_room(&store->wal, COMMIT_BYTES_USUAL);
    if (must_rotate || is_due(store, 0))
        checkpoint_ask(store);
    if (!store->has_thread && (store->is_checkpoint_due || store->layers[LAYER_FROZEN])) {
        pthread_mutex_unlock(&store->writer_lock);
        (void)!checkpoint_run(store, UINT64_MAX); /* its error is in `failed` or `is_stalled` */
        pthread_mutex_lock(&store->writer_lock);
    }
    /* A running checkpoint does this itself. */
    if (pthread_mutex_trylock(&store->checkpoint_lock) == 0) {
        if (!store->failed)
            lmdb_keep_headroom(store);
        pthread_mutex_unlock(&store->checkpoint_lock);
    }
    while (store->has_thread && !store->base.is_stalled && !store->failed && (must_rotate || is_ahead(store))) {
        if (!store->layers[LAYER_FROZEN])
            checkpoint_ask(store);
        /* The checkpoint reports its parts without the lock, so a signal may be missed. */
        wait_until(store, &store->progress, clock_now_ns() + PROGRESS_NS);
        must_rotate = must_rotate && store->wal.generation == generation;
    }
    const bool is_full =
        store->base.is_stalled && memtable_bytes(store->layers[LAYER_ACTIVE]->memtable) >= limit_bytes_max(store);
    return store->failed ? store->failed : is_full ? AREG_EFULL : AREG_OK;
}

enum areg_error checkpoint_note_commit(struct store_txn *txn)
{
    struct lmdb_store *const store = lmdb_store_of(txn);
    struct store_stats stats;
    if (!memtable_next_unsettled(store->layers[LAYER_ACTIVE]->memtable, NULL))
        return AREG_OK;
    const enum areg_error error = store_stats_get(txn, &stats);
    if (error)
        return error;
    store->free_bytes = stats.free_bytes;
    store->limit_bytes = u64_min(usual_limit_bytes(store), u64_max(stats.free_bytes / FREE_SHARE, LIMIT_BYTES_MIN));
    store->last_commit_ns = clock_now_ns();
    if (is_due(store, store->writes.growth_bytes))
        checkpoint_ask(store);
    return AREG_OK;
}

/* ---------------------------------------------------------------- the thread */

static void blocks_reclaim(struct lmdb_store *store)
{
    pthread_mutex_lock(&store->writer_lock);
    fragment_file_begin(&store->fragments, lmdb_commit_seen(store));
    if (!store->failed && fragment_file_reclaim_begin(&store->fragments, clock_now_ns())) {
        pthread_mutex_unlock(&store->writer_lock);
        fragment_file_reclaim(&store->fragments);
        pthread_mutex_lock(&store->writer_lock);
        fragment_file_reclaim_end(&store->fragments);
    }
    pthread_mutex_unlock(&store->writer_lock);
}

static void files_watch(struct lmdb_store *store)
{
    const enum areg_error error = data_files_check(&store->files);
    if (error != AREG_EIO)
        store->base.has_lost_files = error != AREG_OK;
}

static void *thread_run(void *arg)
{
    struct lmdb_store *const store = arg;
    uint64_t tick_ns = 0;
    pthread_mutex_lock(&store->writer_lock);
    while (!store->is_closing && !store->failed) {
        const uint64_t now_ns = clock_now_ns();
        const bool is_tick = now_ns >= tick_ns;
        if (!is_tick && (!store->is_checkpoint_due || store->base.is_stalled)) {
            wait_until(store, &store->wake, tick_ns);
            continue;
        }
        const bool is_idle = now_ns >= store->last_commit_ns + IDLE_NS;
        const bool is_wanted =
            store->is_checkpoint_due || store->base.is_stalled || store->layers[LAYER_FROZEN] || is_idle;
        pthread_mutex_unlock(&store->writer_lock);
        if (is_tick)
            files_watch(store);
        if (is_tick && store->traits.cannot_reserve)
            ballast_adjust(store->directory.descriptor);
        if (is_wanted)
            (void)!checkpoint_run(store, is_idle ? 0 : UINT64_MAX); /* its error is in `failed` or `is_stalled` */
        if (is_tick) {
            blocks_reclaim(store);
            tick_ns = clock_now_ns() + TICK_NS;
        }
        pthread_mutex_lock(&store->writer_lock);
    }
    pthread_mutex_unlock(&store->writer_lock);
    return NULL;
}

enum areg_error store_lmdb_start(struct store *store)
{
    struct lmdb_store *const lmdb = (struct lmdb_store *)store;
    sigset_t blocked;
    sigset_t before;
    CHECK(store->backend == &LMDB_BACKEND && !lmdb->has_thread);
    /* The thread takes no signals but those that show damage. */
    sigfillset(&blocked);
    sigdelset(&blocked, SIGSEGV);
    sigdelset(&blocked, SIGBUS);
    pthread_sigmask(SIG_SETMASK, &blocked, &before);
    lmdb->last_commit_ns = clock_now_ns();
    lmdb->has_thread = pthread_create(&lmdb->thread, NULL, thread_run, lmdb) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (lmdb->has_thread)
        pthread_setname_np(lmdb->thread, "aregd index"); /* for top -H and profilers */
    return lmdb->has_thread ? AREG_OK : AREG_ENOMEM;
}

void checkpoint_close(struct lmdb_store *store)
{
    if (store->has_thread) {
        pthread_mutex_lock(&store->writer_lock);
        store->is_closing = true;
        pthread_cond_signal(&store->wake);
        pthread_mutex_unlock(&store->writer_lock);
        CHECK(pthread_join(store->thread, NULL) == 0);
    }
    if (store->has_log)
        (void)!checkpoint_run(store, 0); /* or else the next start replays the log */
    applied_free(store);
    for (unsigned i = 0; i < LAYER_COUNT; i++)
        generation_destroy(store->layers[i]);
}
