/* A host's half of WATCH: listings, the ring, and held requests. */
#include "core/base/random.h"
#include "core/register/watch_page.h"
#include "server/replica/engine.h"
#include "server/replica/hints.h"
#include "server/replica/watchers.h"
#include "tests/unit/fixture/requests.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#define HOLD_NS (WATCH_HOLD_MS * MS)
#define NO_REPLY "(held)"

enum { RING_COUNT = 8, HELD_COUNT = 3, TEXT_BYTES = 512 };

static struct test_host host;
static struct watchers *watchers;
static enum index_state index_state;
static const struct config_id *refused; /* by the fence; NULL: none */

/* The client's side of one watch. */
struct watch {
    struct request request;
    uint8_t cursor[WATCH_CURSOR_BYTES_MAX];
    struct reply last; /* without its slices */
    char text[TEXT_BYTES];
};

static bool is_refused(const struct request *request, struct reply *refusal, void *arg)
{
    (void)arg;
    if (!refused || !config_id_equal(request->config, *refused))
        return false;
    *refusal = reply_for(request, REPLY_BUSY);
    return true;
}

static void renew_watchers(uint64_t run, uint32_t step_count)
{
    watchers_destroy(watchers, NULL);
    watchers = watchers_create(
        &(struct watchers_options){host.replica, run, RING_COUNT, HELD_COUNT, step_count, .refuses = is_refused});
    assert_non_null(watchers);
}

static int start(void **)
{
    open_host(&host, ONE_POOL, 1);
    renew_watchers(1, WATCH_STEP_COUNT_MAX);
    refused = NULL;
    index_state = INDEX_CACHED;
    return 0;
}

static int stop(void **)
{
    watchers_destroy(watchers, NULL);
    watchers = NULL;
    test_host_close(&host);
    return 0;
}

static void put(const struct described *to, const char *key, uint64_t z)
{
    assert_int_equal(write_one(&host, put_of(to, key, z)), REPLY_OK);
}

/* As "final0 list0* a=1 b=-2! listed0*": numbers are indexes or tags; * finalized, - a tombstone, ! confirmed. */
static void print_hint(struct watch *watch, const struct watch_hint *hint)
{
    char *to = watch->text + strlen(watch->text);
    const size_t room_bytes = (size_t)(watch->text + TEXT_BYTES - to);
    const char *space = to > watch->text ? " " : "";
    struct config next;
    if (hint->kind == WATCH_HINT_KEY) {
        snprintf(to, room_bytes, "%s%.*s=%s%" PRIu64 "%s", space, (int)hint->key.bytes, (const char *)hint->key.at,
                 hint->is_tombstone ? "-" : "", hint->tag.z, hint->is_confirmed ? "!" : "");
    } else if (hint->kind == WATCH_HINT_LINK) {
        assert_int_equal(config_decode(hint->next.descriptor, &next), AREG_OK);
        snprintf(to, room_bytes, "%s%s%u", space, hint->next.status == LINK_PENDING ? "pending" : "final", next.index);
    } else {
        snprintf(to, room_bytes, "%s%s%u%s", space, hint->kind == WATCH_HINT_LISTED ? "listed" : "list",
                 hint->config_index, hint->is_final ? "*" : "");
    }
}

static void take_reply(struct watch *watch, struct reply *answer)
{
    struct bytes_reader reader = bytes_reader_on(answer->payload.at, answer->payload.bytes);
    struct watch_hint hint;
    watch->text[0] = 0;
    while (watch_page_get(&reader, &hint) == AREG_OK)
        print_hint(watch, &hint);
    assert_true(bytes_reader_is_done(&reader));
    slice_unref(&answer->payload);
    watch->last = *answer;
    if (answer->status != REPLY_OK)
        return;
    memcpy(watch->cursor, answer->watch.cursor.at, answer->watch.cursor.bytes);
    watch->request.watch.cursor = slice_borrow(watch->cursor, answer->watch.cursor.bytes);
}

/* A turn of the driver. Returns the hints of this watch's reply. */
static const char *heard(const struct watch *watch)
{
    watchers_collect(watchers, host.now_ns);
    struct store_txn *txn = test_host_begin(&host, STORE_READ);
    while (watchers_wake_ns(watchers) == 0) {
        struct watch_caller caller;
        struct reply answer;
        if (watchers_answer(watchers, txn, index_state, host.now_ns, &caller, &answer))
            take_reply(caller.peer, &answer);
    }
    store_abort(txn);
    return watch->text;
}

static const char *ask(struct watch *watch)
{
    snprintf(watch->text, TEXT_BYTES, NO_REPLY);
    assert_true(watchers_take(watchers, &watch->request, (struct watch_caller){.peer = watch}));
    return heard(watch);
}

static struct watch watch_of(const char *prefix, uint32_t shard_count)
{
    return (struct watch){
        .request = {MESSAGE_WATCH, .watch = {.shard_count = shard_count, slice_borrow(prefix, strlen(prefix))}}};
}

static void catch_up_and_wait(struct watch *watch)
{
    while (strcmp(ask(watch), NO_REPLY) != 0)
        assert_false(watch->last.watch.is_crowded);
}

/* ---------------------------------------------------------------- listings */

static void with_a_cold_index_only_a_request_that_readers_can_warm_gets_a_listing(void **)
{
    put(&genesis[0], "a", 1);
    index_state = INDEX_COLD;
    struct watch watch = watch_of("a", 1);
    for (uint64_t run = 2; run < 4; run++) { /* first without a cursor, then with one of an earlier start */
        assert_false(replica_reads_registers(&watch.request));
        assert_string_equal(ask(&watch), "");
        assert_true(watch.last.watch.is_restarted && watch.last.watch.has_more);
        assert_true(replica_reads_registers(&watch.request));
        assert_string_equal(ask(&watch), "final0 list0* a=1 listed0*");
        renew_watchers(run, WATCH_STEP_COUNT_MAX);
    }
}

static void a_listing_that_has_not_begun_is_not_overrun(void **)
{
    put(&genesis[0], "a", 1);
    index_state = INDEX_COLD;
    struct watch watch = watch_of("a", 1);
    assert_string_equal(ask(&watch), "");
    put(&genesis[0], "a", 2);
    for (uint64_t z = 1; z <= 2 * (uint64_t)RING_COUNT; z++)
        put(&genesis[0], "b", z);
    assert_string_equal(ask(&watch), "final0 list0* a=2 listed0*");
}

static void a_watch_begins_with_the_matching_keys_of_each_shard(void **)
{
    put(&genesis[0], "ab", 1);
    put(&genesis[0], "b", 2);
    put(&genesis[1], "a", 3);
    put(&genesis[1], "ac", 4);
    struct watch watch = watch_of("a", 2);
    assert_string_equal(ask(&watch), "final0 list0* ab=1 listed0* final0 list0* a=3 ac=4 listed0*");
    assert_true(watch.last.watch.is_restarted && !watch.last.watch.has_more);
    watch = watch_of("a", 1);
    watch.request.shard = 1;
    watch.request.watch.is_exact = true;
    assert_string_equal(ask(&watch), "final0 list0* a=3 listed0*");
}

static void a_listing_tells_which_tombstones_are_confirmed(void **)
{
    struct request deletes[] = {put_of(&genesis[0], "a", 1), put_of(&genesis[0], "b", 2),
                                confirm_to(0, "b", tag_of(2))};
    deletes[0].put_data.entry.flags = deletes[1].put_data.entry.flags = ENTRY_TOMBSTONE;
    write_all(&host, deletes, 3, true);
    test_host_pass(&host, 2 * GRACE_NS);
    struct watch watch = watch_of("", 1);
    assert_string_equal(ask(&watch), "final0 list0* a=-1 b=-2! listed0*");
}

static void a_write_behind_the_position_of_a_listing_is_reported(void **)
{
    renew_watchers(1, 4);
    put(&genesis[0], "a", 1);
    put(&genesis[0], "b", 1);
    struct watch watch = watch_of("", 1);
    assert_string_equal(ask(&watch), "final0 list0* a=1");
    assert_true(watch.last.watch.has_more);
    put(&genesis[0], "a", 2);
    assert_string_equal(ask(&watch), "a=2 b=1 listed0*");
    assert_string_equal(ask(&watch), NO_REPLY);
}

static void an_overrun_cursor_or_one_of_another_start_lists_again(void **)
{
    struct watch watch = watch_of("a", 1);
    ask(&watch);
    put(&genesis[0], "a", 1);
    for (uint64_t z = 1; z <= RING_COUNT; z++)
        put(&genesis[0], "other", z);
    assert_string_equal(ask(&watch), "final0 list0* a=1 listed0*");
    assert_true(watch.last.watch.is_restarted);
    assert_int_equal(watchers_figures(watchers).overrun_count, 1);
    watch = watch_of("a", 1);
    renew_watchers(2, WATCH_STEP_COUNT_MAX);
    ask(&watch);
    renew_watchers(3, WATCH_STEP_COUNT_MAX);
    assert_string_equal(ask(&watch), "final0 list0* a=1 listed0*");
}

static void a_cursor_leads_only_to_the_shards_and_the_prefix_of_its_request(void **)
{
    renew_watchers(1, 4);
    put(&genesis[0], "a", 1);
    put(&genesis[0], "b", 1);
    put(&genesis[0], "c", 1);
    struct watch watch = watch_of("", 1);
    assert_string_equal(ask(&watch), "final0 list0* a=1");
    struct watch other = watch_of("c", 1);
    other.request.watch.cursor = watch.request.watch.cursor;
    assert_string_equal(ask(&other), "c=1 listed0*");
    watch.request.shard = 1;
    assert_string_equal(ask(&watch), "final0 list0* listed0*");
    watch.request.watch.cursor.bytes--;
    ask(&watch);
    assert_true(watch.last.watch.is_restarted);
}

static void no_damage_to_a_cursor_shows_a_key_of_another_watch(void **)
{
    struct random_source random = {(uint64_t)time(NULL)};
    print_message("seed %" PRIu64 "\n", random.state);
    renew_watchers(1, 4);
    struct watch watch = watch_of("b", 1);
    watch.request.watch.is_prompt = true;
    ask(&watch);
    static const char *const keys[] = {"aX", "b1", "b2", "b3", "cX"};
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
        put(&genesis[0], keys[i], 1);
    put(&genesis[1], "bX", 1);
    for (unsigned round = 0; round < 20000; round++) {
        const uint64_t at = random_below(&random, watch.request.watch.cursor.bytes + 8);
        watch.cursor[at] = (uint8_t)random_below(&random, round % 2 ? 8 : 256);
        assert_null(strchr(ask(&watch), 'X'));
        assert_int_equal(watch.last.status, REPLY_OK);
    }
}

/* ---------------------------------------------------------------- the ring */

static void only_committed_entries_that_match_end_a_hold(void **)
{
    struct watch prefix = watch_of("a", 1);
    struct watch exact = watch_of("a", 1);
    exact.request.watch.is_exact = true;
    catch_up_and_wait(&prefix);
    catch_up_and_wait(&exact);
    const struct request aborted = put_of(&genesis[0], "a", 1);
    write_all(&host, &aborted, 1, false);
    put(&genesis[1], "a", 1);
    for (uint64_t z = 1; z <= 2 * (uint64_t)RING_COUNT; z++)
        put(&genesis[0], "b", z);
    assert_string_equal(heard(&prefix), NO_REPLY);
    put(&genesis[0], "ab", 2);
    assert_string_equal(heard(&prefix), "ab=2");
    assert_string_equal(heard(&exact), NO_REPLY);
    put(&genesis[0], "a", 3);
    assert_string_equal(heard(&exact), "a=3");
    assert_string_equal(ask(&prefix), "a=3");
}

/* Readers see a commit a moment before the writer publishes its hints. */
static void the_reply_to_an_export_waits_for_the_hints_of_a_commit_that_has_begun(void **)
{
    struct watch export = watch_of("a", 1);
    export.request.watch.is_prompt = export.request.watch.shows_versions = true;
    const uint32_t slot = memberships_find(&host.replica->memberships, 0, genesis[0].config.id)->slot;
    ask(&export);
    for (int is_committed = 0; is_committed <= 1; is_committed++) {
        hint_feed_add_entry(&host.replica->hints, 0, slot, slice_borrow("a", 1), &(struct entry){.tag = {7, 1}});
        assert_string_equal(ask(&export), NO_REPLY);
        hint_feed_settle(&host.replica->hints, is_committed);
        assert_string_equal(heard(&export), is_committed ? "a=7" : "");
    }
}

static void repairs_and_moves_give_hints(void **)
{
    static struct described next;
    struct watch watch = watch_of("", 1);
    catch_up_and_wait(&watch);
    struct request mend = request_of(MESSAGE_MEND, &genesis[0]);
    mend.mend.entry.tag = tag_of(4);
    write_one(&host, mend);
    assert_string_equal(heard(&watch), "k=4");
    describe_next(&next, &genesis[0].config, "rs:3,1", HOSTS, 1);
    join(&host, &next);
    catch_up_and_wait(&watch);
    struct request adopt = request_of(MESSAGE_ADOPT, &next);
    adopt.adopt.entry.tag = tag_of(4);
    write_one(&host, adopt);
    assert_string_equal(heard(&watch), "k=4");
}

static void a_watch_hears_of_each_step_of_a_change(void **)
{
    static struct described next;
    static struct described last;
    describe_next(&next, &genesis[0].config, "rs:3,1", HOSTS, 1);
    describe_next(&last, &next.config, "rs:3,1", OTHERS, 2);
    put(&genesis[0], "a", 1);
    struct watch watch = watch_of("a", 1);
    catch_up_and_wait(&watch);
    join(&host, &next);
    assert_string_equal(heard(&watch), "final0 list1 listed1");
    write_one(&host, request_with(MESSAGE_WRITE_CONFIG, &genesis[0], &next));
    put(&next, "a", 1);
    assert_string_equal(ask(&watch), "pending1 a=1");
    struct watch late = watch_of("a", 1);
    assert_string_equal(ask(&late), "final0 list1 a=1 listed1 pending1 list0* a=1 listed0*");
    finalize(&host, &next);
    assert_string_equal(ask(&watch), "final1 list1* a=1 listed1*");
    finalize(&host, &last);
    assert_string_equal(ask(&watch), "final2");
    late = watch_of("a", 1);
    assert_string_equal(ask(&late), "final2");
}

static void the_ring_keeps_the_latest_keys_of_any_size_intact(void **)
{
    enum { HINT_COUNT = 64 };
    static uint8_t bytes[AREG_KEY_BYTES_MAX + UINT8_MAX];
    struct random_source random = {(uint64_t)time(NULL)};
    print_message("seed %" PRIu64 "\n", random.state);
    for (size_t i = 0; i < sizeof bytes; i++)
        bytes[i] = (uint8_t)random_next(&random);
    struct hint_ring ring;
    assert_true(hint_ring_init(&ring, HINT_COUNT));
    ring.key_end = UINT32_MAX - 100000;
    for (uint64_t number = 0; number < 5000; number++) {
        const uint64_t key_bytes = random_below(&random, random_below(&random, 8) ? 20 : AREG_KEY_BYTES_MAX + 1);
        hint_ring_add(&ring, &(struct hint){.tag = {number, key_bytes}}, slice_borrow(bytes + number % 256, key_bytes));
        assert_in_range(ring.end - ring.first, 1, HINT_COUNT);
        for (uint64_t kept = ring.first; kept < ring.end; kept++) {
            struct slice key;
            const struct hint *hint = hint_ring_at(&ring, kept, &key);
            assert_true(hint->tag.z == kept && slice_equal(key, slice_borrow(bytes + kept % 256, hint->tag.w)));
        }
    }
    hint_ring_fini(&ring);
}

/* ---------------------------------------------------------------- held requests */

static void a_hold_ends_after_five_seconds_with_a_fresh_cursor(void **)
{
    struct watch watch = watch_of("a", 1);
    catch_up_and_wait(&watch);
    assert_in_range(watchers_wake_ns(watchers), host.now_ns + HOLD_NS - 100 * MS, host.now_ns + HOLD_NS);
    for (uint64_t z = 1; z <= 2 * (uint64_t)RING_COUNT; z++)
        put(&genesis[0], "b", z);
    host.now_ns += HOLD_NS;
    assert_string_equal(heard(&watch), "");
    assert_int_equal(watchers_figures(watchers).held_count, 0);
    watch.request.watch.is_prompt = true;
    assert_string_equal(ask(&watch), "");
    assert_false(watch.last.watch.is_restarted || watch.last.watch.is_crowded);
}

static void a_crowded_host_replies_at_once(void **)
{
    static struct watch watches[HELD_COUNT + 1];
    for (unsigned i = 0; i <= HELD_COUNT; i++) {
        watches[i] = watch_of("a", 1);
        ask(&watches[i]);
        assert_string_equal(ask(&watches[i]), i < HELD_COUNT ? NO_REPLY : "");
    }
    assert_true(watches[HELD_COUNT].last.watch.is_crowded);
    put(&genesis[0], "a", 1);
    for (unsigned i = 0; i < HELD_COUNT; i++)
        assert_string_equal(heard(&watches[i]), "a=1");
    assert_string_equal(ask(&watches[HELD_COUNT]), "a=1");
}

static void a_configuration_that_is_not_judged_is_listed_only_when_it_opens(void **)
{
    struct watch watch = watch_of("", 2);
    put(&genesis[0], "a", 1);
    put(&genesis[1], "b", 2);
    refused = &genesis[1].config.id;
    assert_string_equal(ask(&watch), "final0 list0* a=1 listed0* final0");
    catch_up_and_wait(&watch);
    refused = NULL;
    host.now_ns += HOLD_NS;
    assert_string_equal(heard(&watch), "final0 list0* a=1 listed0* final0 list0* b=2 listed0*");
    catch_up_and_wait(&watch);
}

static void the_fence_refuses_a_held_request(void **)
{
    static const struct config_id all;
    struct watch watch = watch_of("", 2);
    catch_up_and_wait(&watch);
    refused = &all;
    host.now_ns += HOLD_NS;
    heard(&watch);
    assert_int_equal(watch.last.status, REPLY_BUSY);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)
    const struct CMUnitTest tests[] = {
        TEST(with_a_cold_index_only_a_request_that_readers_can_warm_gets_a_listing),
        TEST(a_listing_that_has_not_begun_is_not_overrun),
        TEST(a_watch_begins_with_the_matching_keys_of_each_shard),
        TEST(a_listing_tells_which_tombstones_are_confirmed),
        TEST(a_write_behind_the_position_of_a_listing_is_reported),
        TEST(an_overrun_cursor_or_one_of_another_start_lists_again),
        TEST(a_cursor_leads_only_to_the_shards_and_the_prefix_of_its_request),
        TEST(no_damage_to_a_cursor_shows_a_key_of_another_watch),
        TEST(only_committed_entries_that_match_end_a_hold),
        TEST(the_reply_to_an_export_waits_for_the_hints_of_a_commit_that_has_begun),
        TEST(repairs_and_moves_give_hints),
        TEST(a_watch_hears_of_each_step_of_a_change),
        TEST(the_ring_keeps_the_latest_keys_of_any_size_intact),
        TEST(a_hold_ends_after_five_seconds_with_a_fresh_cursor),
        TEST(a_crowded_host_replies_at_once),
        TEST(a_configuration_that_is_not_judged_is_listed_only_when_it_opens),
        TEST(the_fence_refuses_a_held_request),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
