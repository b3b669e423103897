/*
 * Power cuts in every mode of writing. A story is recorded (tape.h). Then the power is cut before each flush and after
 * each step, and takes the unflushed changes of each set of files. The store must open with one of its commits, whole,
 * and not with an earlier one than it has promised.
 */
#include "bench.h"
#include "model.h"
#include "tape.h"
#include "tests/unit/seed.h"

#include "core/base/check.h"
#include "server/store/store_lmdb.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

enum { KEY_COUNT = 6, COMMIT_COUNT_MAX = 32, MOMENT_COUNT_MAX = 2048, FILLER_SLOT = 2 };
enum { SMALL = 100, LARGE = 20000, STREAMED = PIECE_BYTES_MAX + 5000, DELETED = 1 };

/** The registers after a commit. A tag's `z` is the number of the commit that wrote it; 0: there is no such register.
 */
struct content {
    uint64_t z[KEY_COUNT];
    uint32_t bytes[KEY_COUNT];
    uint32_t filler_count;
};

struct story {
    char path[64];
    struct store *store;
    struct random_source random;
    uint64_t now_ns;
    uint64_t last; /* the number of the last commit */
    struct content contents[COMMIT_COUNT_MAX];
    uint64_t promised[MOMENT_COUNT_MAX]; /* the commit that must be durable from this moment on; 0: nothing new */
};

/** What one transaction does. */
struct step {
    uint32_t bytes[KEY_COUNT]; /* of the new fragments; 0: the register stays */
    uint32_t filler_count;     /* further registers, which make the commit large */
    uint32_t filler_bytes;
    bool changes_host;
    bool keeps_time;
    bool is_lazy;
};

/* ---------------------------------------------------------------- telling a story */

static void promise(struct story *story)
{
    story->promised[tape_now()] = story->last;
}

static enum areg_error put(struct store_txn *txn, uint32_t slot, uint32_t key, uint64_t z, uint32_t bytes)
{
    /* Only aligned memory can be written directly. */
    static alignas(DIRECT_ALIGNMENT_BYTES) uint8_t aligned[2 * STREAMED];
    struct stored_register now = {.entry_count = 1, .entries = {entry_make((struct tag){z, key}, bytes)}};
    struct slice *const payload = &now.entries[0].payload;
    CHECK(payload->at && bytes <= sizeof aligned);
    memcpy(aligned, payload->at, bytes);
    slice_unref(payload);
    *payload = slice_borrow(aligned, bytes);
    return store_register_put(txn, slot, slice_borrow(&key, sizeof key), &now);
}

/** The register KEY_COUNT has the number of the commit. */
static enum areg_error change(struct store_txn *txn, const struct step *step, uint64_t z, struct content *content)
{
    enum areg_error error = put(txn, 1, KEY_COUNT, z, SMALL);
    for (uint32_t key = 0; key < KEY_COUNT && error == AREG_OK; key++) {
        const uint32_t bytes = step->bytes[key];
        if (bytes == 0)
            continue;
        content->z[key] = bytes == DELETED ? 0 : z;
        content->bytes[key] = bytes;
        error = bytes == DELETED ? store_register_delete(txn, 1, slice_borrow(&key, sizeof key))
                                 : put(txn, 1, key, z, bytes);
    }
    for (uint32_t i = 0; i < step->filler_count && error == AREG_OK; i++)
        error = put(txn, FILLER_SLOT, content->filler_count++, z, step->filler_bytes);
    if (step->keeps_time)
        store_time_keep(txn);
    return error == AREG_OK && step->changes_host ? store_meta_put(txn, "z", slice_borrow(&z, sizeof z)) : error;
}

/** False after a kill. */
static bool try_commit(struct story *story, struct step step)
{
    struct store_txn *txn;
    struct content *const content = &story->contents[story->last + 1];
    *content = story->contents[story->last];
    if (store_begin(story->store, STORE_WRITE, &txn) != AREG_OK)
        return false;
    if (change(txn, &step, story->last + 1, content) != AREG_OK) {
        store_abort(txn);
        return false;
    }
    if ((step.is_lazy ? store_commit_lazily(txn) : store_commit(txn)) != AREG_OK)
        return false;
    story->last++;
    if (!step.is_lazy || step.changes_host || step.keeps_time)
        promise(story);
    return true;
}

static void commit(struct story *story, struct step step)
{
    assert_true(try_commit(story, step));
}

static bool try_checkpoint(struct story *story)
{
    if (store_checkpoint(story->store) != AREG_OK)
        return false;
    promise(story);
    return true;
}

static struct fragment_file *fragments_of(const struct story *story)
{
    return &((struct lmdb_store *)story->store)->fragments;
}

/** What the store's thread does in a minute. */
static void return_blocks(struct story *story)
{
    struct fragment_file *const file = fragments_of(story);
    for (unsigned i = 0; i < 6; i++) {
        story->now_ns += BLOCK_IDLE_NS;
        fragment_file_begin(file, lmdb_commit_seen((struct lmdb_store *)story->store));
        if (fragment_file_reclaim_begin(file, story->now_ns)) {
            fragment_file_reclaim(file);
            fragment_file_reclaim_end(file);
        }
    }
}

/* ---------------------------------------------------------------- checking */

static uint64_t z_of(struct store_txn *txn, uint32_t key, uint32_t *bytes)
{
    struct stored_register found;
    const enum areg_error error = store_register_get(txn, 1, slice_borrow(&key, sizeof key), &found);
    if (error == AREG_ENOTFOUND)
        return 0;
    assert_int_equal(error, AREG_OK);
    assert_int_equal(store_fragment_verify(txn, &found.entries[0]), AREG_OK);
    *bytes = found.entries[0].fragment_bytes;
    return found.entries[0].entry.tag.z;
}

/** The store must have exactly the content of one commit. Returns its number. */
static uint64_t expect_whole(const struct story *story, struct store *store)
{
    struct store_txn *txn;
    struct store_stats stats;
    uint32_t bytes = 0;
    assert_int_equal(store_begin(store, STORE_READ, &txn), AREG_OK);
    const uint64_t z = z_of(txn, KEY_COUNT, &bytes);
    const struct content *const content = &story->contents[z];
    uint64_t count = (z > 0) + content->filler_count;
    for (uint32_t key = 0; key < KEY_COUNT; key++) {
        assert_int_equal(z_of(txn, key, &bytes), content->z[key]);
        assert_true(content->z[key] == 0 || bytes == content->bytes[key]);
        count += content->z[key] > 0;
    }
    assert_int_equal(store_stats_get(txn, &stats), AREG_OK);
    assert_int_equal(stats.register_count, count);
    assert_true(store_fragments_match(store));
    store_abort(txn);
    return z;
}

static void cut(const struct story *story, unsigned moment, unsigned lost, struct random_source *tearing,
                uint64_t promised)
{
    char path[64];
    char why[STORE_WHY_BYTES];
    struct store *store;
    directory_make(path);
    tape_cut(moment, lost, tearing, path);
    if (store_lmdb_open(&store, &(struct store_options){.path = path}, why) != AREG_OK)
        fail_msg("after a cut at %u that hit the files %#x: %s", moment, lost, why);
    const uint64_t z = expect_whole(story, store);
    if (z < promised)
        fail_msg("a cut at %u that hit the files %#x has lost commit %u", moment, lost, (unsigned)promised);
    assert_int_equal(store_index_verify(store), AREG_OK);
    store_close(store);
    directory_remove(path);
}

/** One file alone keeps or loses its changes, or all lose them, or all are torn. */
static void cut_from(struct story *story, unsigned first)
{
    uint64_t promised = 0;
    for (unsigned moment = 0; moment <= tape_now(); moment++) {
        promised = story->promised[moment] ? story->promised[moment] : promised;
        if (moment < first || (!tape_flush_follows(moment) && !story->promised[moment] && moment < tape_now()))
            continue;
        const unsigned unflushed = tape_unflushed(moment);
        for (unsigned lost = unflushed; lost > 0; lost = (lost - 1) & unflushed)
            if (lost == unflushed || __builtin_popcount(lost) == 1 || __builtin_popcount(unflushed & ~lost) == 1)
                cut(story, moment, lost, NULL, promised);
        cut(story, moment, unflushed, &story->random, promised);
    }
}

/** A host answers from what its store has at the start, so that is a promise. False after a kill. */
static bool try_start(struct story *story)
{
    char why[STORE_WHY_BYTES];
    if (store_lmdb_open(&story->store, &(struct store_options){.path = story->path, .sync = true}, why) != AREG_OK)
        return false;
    const uint64_t z = expect_whole(story, story->store);
    assert_in_range(z, story->last, story->last + 1);
    story->last = z;
    promise(story);
    return true;
}

static void stop(struct story *story)
{
    if (story->store)
        store_close(story->store);
    story->store = NULL;
}

static void story_init(struct story *story)
{
    *story = (struct story){.random = story->random};
    directory_make(story->path);
    tape_init(story->path);
}

static void story_fini(struct story *story)
{
    stop(story);
    tape_fini();
    directory_remove(story->path);
}

/** Returns the moment from which to cut. The lock file is flushed, so that fewer files are unflushed. */
static unsigned begin(struct story *story, struct step first)
{
    assert_true(try_start(story));
    commit(story, first);
    assert_int_equal(fsync(((struct lmdb_store *)story->store)->directory.lock_file), 0);
    return tape_now();
}

/* ---------------------------------------------------------------- stories */

static void the_first_start_and_the_first_commits(void **state)
{
    struct story *const story = *state;
    assert_true(try_start(story));
    commit(story, (struct step){.bytes = {LARGE, SMALL}});
    cut_from(story, 0);
}

static void fragments_in_records_and_through_the_cache(void **state)
{
    struct story *const story = *state;
    const unsigned first = begin(story, (struct step){.bytes = {LARGE, LARGE, LARGE, SMALL}});
    commit(story, (struct step){.bytes = {0, 0, 0, SMALL, SMALL}});
    commit(story, (struct step){.bytes = {DELETED, 0, LARGE, LARGE}}); /* Its own deletes give it no blocks. */
    commit(story, (struct step){.bytes = {2 * LARGE, SMALL}});         /* in two extents */
    commit(story, (struct step){.bytes = {LARGE, LARGE, DELETED}});
    stop(story);
    cut_from(story, first);
}

static void streams_that_bypass_the_cache(void **state)
{
    struct story *const story = *state;
    const unsigned first = begin(story, (struct step){.bytes = {STREAMED, LARGE, STREAMED, LARGE}});
    atomic_store(&fragments_of(story)->unread_bytes, STREAM_BYTES_MIN);
    commit(story, (struct step){.bytes = {DELETED, 0, DELETED, 0, STREAMED}}); /* only a direct write */
    commit(story, (struct step){.bytes = {2 * STREAMED - BLOCK_BYTES}});       /* over cached blocks, in extents */
    commit(story, (struct step){.bytes = {0, LARGE, 0, 0, STREAMED}});         /* a cached write first */
    commit(story, (struct step){.bytes = {0, 0, STREAMED, LARGE}});            /* a cached write last */
    assert_true(tape_direct_write_count() >= 3 || fragments_of(story)->direct_descriptor < 0);
    cut_from(story, first);
}

static void lazy_commits_with_all_that_makes_them_durable(void **state)
{
    struct story *const story = *state;
    struct store_txn *txn;
    const unsigned first = begin(story, (struct step){.bytes = {SMALL, SMALL}});
    commit(story, (struct step){.bytes = {DELETED}, .is_lazy = true});
    commit(story, (struct step){.bytes = {SMALL}, .is_lazy = true});
    assert_int_equal(tape_now(), first);
    commit(story, (struct step){.bytes = {0, SMALL}});

    commit(story, (struct step){.bytes = {SMALL}, .is_lazy = true});
    assert_int_equal(store_begin(story->store, STORE_WRITE, &txn), AREG_OK);
    bench_commit(txn); /* A host acknowledges a put that it has already. */
    promise(story);

    commit(story, (struct step){.changes_host = true, .is_lazy = true});
    commit(story, (struct step){.keeps_time = true, .is_lazy = true});
    commit(story, (struct step){.filler_count = 200, .filler_bytes = 2000, .is_lazy = true}); /* too large to wait */
    promise(story);
    commit(story, (struct step){.bytes = {DELETED}, .is_lazy = true});
    assert_true(try_checkpoint(story));
    commit(story, (struct step){.bytes = {SMALL}, .is_lazy = true});
    stop(story);
    promise(story);
    cut_from(story, first);
}

static void lazy_commits_whose_blocks_are_used_again_or_returned(void **state)
{
    struct story *const story = *state;
    const unsigned first = begin(story, (struct step){.bytes = {LARGE, LARGE, LARGE, SMALL}});
    commit(story, (struct step){.bytes = {DELETED}, .is_lazy = true});
    commit(story, (struct step){.bytes = {0, 0, 0, LARGE}});
    commit(story, (struct step){.bytes = {0, SMALL}, .is_lazy = true});
    fragments_of(story)->headroom_end += HEADROOM_BYTES / BLOCK_BYTES; /* so that no spare blocks stand in for it */
    return_blocks(story);
    assert_int_equal(fragments_of(story)->blocks.spare, 0);
    commit(story, (struct step){.bytes = {0, 0, 0, 0, LARGE}, .is_lazy = true});
    commit(story, (struct step){.bytes = {SMALL}});
    cut_from(story, first);
}

static void an_aborted_transaction_gives_away_no_blocks(void **state)
{
    struct story *const story = *state;
    struct store_txn *txn;
    const unsigned first = begin(story, (struct step){.bytes = {LARGE, LARGE}});
    assert_int_equal(store_begin(story->store, STORE_WRITE, &txn), AREG_OK);
    assert_int_equal(change(txn, &(struct step){.bytes = {DELETED, LARGE}}, 9, &(struct content){0}), AREG_OK);
    store_abort(txn);
    commit(story, (struct step){.bytes = {0, 0, LARGE, LARGE, LARGE}});
    cut_from(story, first);
}

static void a_log_that_grows_and_shrinks_and_a_checkpoint_of_several_commits(void **state)
{
    struct story *const story = *state;
    const unsigned first = begin(story, (struct step){.bytes = {LARGE, SMALL}});
    commit(story, (struct step){.bytes = {SMALL, LARGE}, .filler_count = 1100, .filler_bytes = 950});
    assert_true(wal_extra_bytes(&((struct lmdb_store *)story->store)->wal) > 0);
    commit(story,
           (struct step){.bytes = {0, 0, SMALL}, .is_lazy = true}); /* The index must not get ahead of the log. */
    assert_true(try_checkpoint(story));
    commit(story, (struct step){.bytes = {LARGE}});
    assert_true(try_checkpoint(story)); /* The next commit lies over those of the first generation. */
    commit(story, (struct step){.bytes = {SMALL}});
    cut_from(story, first);
}

/** The kill leaves changes in the page cache. The next start sees them, and builds on them. */
static void kill_at_each_flush(struct story *story, bool (*until_kill)(struct story *, unsigned), unsigned count_min)
{
    for (unsigned flush_count = 0;; flush_count++) {
        const bool has_ended = until_kill(story, flush_count);
        stop(story);
        if (!tape_revive()) {
            assert_true(has_ended && flush_count >= count_min);
            return;
        }
        const unsigned first = tape_now();
        assert_true(try_start(story));
        commit(story, (struct step){.bytes = {0, 0, LARGE}}); /* into blocks that the last commit has freed */
        assert_true(try_checkpoint(story));
        cut_from(story, first);
        story_fini(story);
        story_init(story);
    }
}

static bool commit_and_checkpoint(struct story *story, unsigned flush_count)
{
    begin(story, (struct step){.bytes = {LARGE, SMALL}});
    tape_kill_at(flush_count);
    return try_commit(story, (struct step){.bytes = {DELETED, LARGE}}) && try_checkpoint(story);
}

static void a_kill_in_a_commit_or_a_checkpoint_then_a_start_then_the_cut(void **state)
{
    kill_at_each_flush(*state, commit_and_checkpoint, 5);
}

static bool start_anew(struct story *story, unsigned flush_count)
{
    tape_kill_at(flush_count);
    return try_start(story);
}

static void a_kill_in_the_first_start_then_a_start_then_the_cut(void **state)
{
    kill_at_each_flush(*state, start_anew, 8);
}

/* ---------------------------------------------------------------- main */

static int set_up(void **state)
{
    static struct story story;
    story.random = test_random();
    story_init(&story);
    *state = &story;
    return 0;
}

static int tear_down(void **state)
{
    story_fini(*state);
    return 0;
}

#define STORY(name) {"no promised commit is lost: " #name, name, set_up, tear_down, NULL}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(the_first_start_and_the_first_commits),
        STORY(fragments_in_records_and_through_the_cache),
        STORY(streams_that_bypass_the_cache),
        STORY(lazy_commits_with_all_that_makes_them_durable),
        STORY(lazy_commits_whose_blocks_are_used_again_or_returned),
        STORY(an_aborted_transaction_gives_away_no_blocks),
        STORY(a_log_that_grows_and_shrinks_and_a_checkpoint_of_several_commits),
        STORY(a_kill_in_a_commit_or_a_checkpoint_then_a_start_then_the_cut),
        STORY(a_kill_in_the_first_start_then_a_start_then_the_cut),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
