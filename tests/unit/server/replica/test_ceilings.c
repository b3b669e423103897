/* Promises without a flush, and open claims, on one member of a transactional configuration. */
#include "core/base/bytes.h"
#include "core/cluster/floor.h"
#include "server/replica/engine.h"
#include "server/store/backend.h"
#include "tests/unit/fixture/requests.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { OWN_W = 100, OTHER_W = 200 };
#define STEP_Z UINT64_C(10000)

static struct test_host host;

/* A bound of 0 only shows that the sender knows the rules. */
static void greet_from(const char *id, uint64_t bound_z)
{
    uint8_t room[64];
    struct bytes_writer writer = bytes_writer_on(room, sizeof room);
    bytes_put_text(&writer, id, strlen(id));
    bytes_put_u32(&writer, 0);
    bytes_put_raw(&writer, &genesis[0].config.id, sizeof genesis[0].config.id);
    bytes_put_u64(&writer, bound_z);
    replica_adopt_bounds(host.replica, ROLE_HOST, slice_borrow(room, writer.used_bytes));
}

static struct request claim_of(const char *key, struct tag ballot)
{
    struct request request = request_to(MESSAGE_CLAIM, 0, key);
    request.claim = (struct claim){.ballot = ballot, .newest_max = TAG_ABOVE_ALL};
    return request;
}

static struct request put_of_tag(const char *key, struct tag tag)
{
    static struct lineage lineage;
    struct request request = put_to(0, key, tag, 100);
    lineage_init_child(&lineage, (struct slice){0}, tag);
    request.put_data.entry.lineage = lineage_slice(&lineage);
    return request;
}

static bool is_answered_at_once(struct request claim)
{
    struct store_txn *txn = test_host_begin(&host, STORE_READ);
    const bool is_answered = replica_claim(host.replica, txn, &claim, &reply);
    store_abort(txn);
    return is_answered;
}

/* Like a driver. Returns the promise in the reply. */
static struct tag answer(struct request claim)
{
    if (!is_answered_at_once(claim))
        assert_int_equal(write_one(&host, claim), REPLY_OK);
    return reply.data.promised;
}

static struct tag answer_open(const char *key, struct tag ballot)
{
    struct request claim = claim_of(key, ballot);
    claim.claim.is_open = true;
    return answer(claim);
}

static uint64_t shown_ceiling_z(void)
{
    assert_int_equal(read_one(&host, request_to(MESSAGE_RESCUE, 0, "")), REPLY_OK);
    return reply.ceiling_z;
}

static void stop_cleanly(void)
{
    assert_int_equal(replica_store_promises(host.replica, host.store), AREG_OK);
    test_host_restart(&host);
}

static int open_without_ceiling(void **)
{
    open_host(&host, TWO_POOLS_FIRST_TRANSACTIONAL, 1);
    return 0;
}

/* All keys share one bucket, and the ceiling is one step above 10. */
static int open_with_ceiling(void **state)
{
    open_without_ceiling(state);
    host.options.promise_count = 1;
    test_host_restart(&host);
    greet_from("s2", 0);
    greet_from("s3", 0);
    answer(claim_of("first", tag_of(10)));
    return 0;
}

static int close_host(void **)
{
    test_host_close(&host);
    return 0;
}

/* ---------------------------------------------------------------- ceilings */

static void every_promise_is_flushed_until_all_members_know_the_rules(void **)
{
    greet_from("s2", 0);
    greet_from("s4", 0);
    for (uint64_t z = 10; z <= 20; z += 10) {
        assert_false(is_answered_at_once(claim_of("k", tag_of(z))));
        answer(claim_of("k", tag_of(z)));
        assert_false(reply.needs_no_flush);
    }
    greet_from("s3", 0);
    answer(claim_of("k", tag_of(33)));
    assert_false(reply.needs_no_flush);
    assert_int_equal(shown_ceiling_z(), 30 + STEP_Z);
    assert_true(is_answered_at_once(claim_of("k", tag_of(29 + STEP_Z))));
    assert_false(is_answered_at_once(claim_of("k", tag_of(30 + STEP_Z))));
}

static void a_promise_in_memory_is_shown_and_kept_also_when_another_key_takes_its_place(void **)
{
    assert_true(is_answered_at_once(claim_of("k", tag_of(50))));
    assert_int_equal(list(&host, 0, "k")->promised.z, 50);
    assert_int_equal(write_one(&host, put_of_tag("k", tag_of(40))), REPLY_OVERTAKEN);
    const struct request other = claim_of("other", tag_of(20));
    assert_false(is_answered_at_once(other));
    write_all(&host, &other, 1, false);
    assert_int_equal(answer(other).z, 20);
    assert_true(reply.needs_no_flush);
    assert_true(is_answered_at_once(claim_of("third", tag_of(20))));
    assert_int_equal(write_one(&host, put_of_tag("k", tag_of(40))), REPLY_OVERTAKEN);
    assert_int_equal(write_one(&host, put_of_tag("third", tag_of(10))), REPLY_OVERTAKEN);
}

static void a_denied_claim_leaves_the_promise_in_memory(void **)
{
    assert_true(is_answered_at_once(claim_of("k", tag_of(50))));
    assert_int_equal(write_one(&host, claim_of("k", tag_of(30))), REPLY_OK);
    assert_true(reply.data.promised.z == 50 && reply.needs_no_flush);
    assert_int_equal(write_one(&host, put_of_tag("k", tag_of(40))), REPLY_OVERTAKEN);
    stop_cleanly();
    assert_int_equal(write_one(&host, put_of_tag("k", tag_of(40))), REPLY_OVERTAKEN);
}

static void a_place_in_memory_is_free_for_its_own_key_and_after_a_write_has_stored_the_promise(void **)
{
    assert_true(is_answered_at_once(claim_of("k", tag_of(50))));
    assert_true(is_answered_at_once(claim_of("k", tag_of(60))));
    assert_true(is_answered_at_once(claim_of("k", tag_of(20))));
    assert_int_equal(write_one(&host, put_of_tag("k", tag_of(60))), REPLY_OK);
    const struct request plain = put_to(2, "copy", tag_of(1), 10);
    write_all(&host, &plain, 1, false);
    assert_true(is_answered_at_once(claim_of("l", tag_of(50))));
    assert_int_equal(write_one(&host, plain), REPLY_OK);
    assert_int_equal(write_one(&host, claim_of("l", tag_of(70))), REPLY_OK);
    assert_true(is_answered_at_once(claim_of("m", tag_of(50))));
    assert_int_equal(write_one(&host, claim_of("l", tag_of(20))), REPLY_OK);
    assert_true(is_answered_at_once(claim_of("n", tag_of(50))));
}

static void only_claims_and_decided_puts_in_the_queue_hold_back_a_claim(void **)
{
    struct request confirm = put_of_tag("k", tag_of(1));
    confirm.kind = MESSAGE_CONFIRM;
    const struct request plain = put_to(2, "copy", tag_of(1), 10);
    const struct request claim = claim_of("k", tag_of(40));
    replica_note_queued(host.replica, &plain);
    replica_note_queued(host.replica, &confirm);
    assert_true(is_answered_at_once(claim_of("k", tag_of(30))));
    replica_note_queued(host.replica, &claim);
    assert_false(is_answered_at_once(claim_of("k", tag_of(20))));
    assert_false(is_answered_at_once(claim_of("k", tag_of(50))));
}

static void corrupt(const char *key)
{
    const struct seat seat = test_host_seat(&host, &genesis[0].config, STORE_READ);
    store_abort(seat.txn);
    assert_int_equal(store_memory_rot_record(host.store, seat.slot, slice_borrow(key, strlen(key)), 77), AREG_OK);
}

static void a_corrupt_record_gives_no_promise_and_hinders_no_other_key(void **)
{
    assert_true(is_answered_at_once(claim_of("first", tag_of(20))));
    corrupt("first");
    assert_false(is_answered_at_once(claim_of("first", tag_of(30))));
    assert_int_equal(write_one(&host, claim_of("first", tag_of(30))), REPLY_CORRUPT);
    assert_int_equal(write_one(&host, put_of_tag("first", tag_of(30))), REPLY_CORRUPT);
    assert_int_equal(write_one(&host, claim_of("k", tag_of(30))), REPLY_OK);
    assert_int_equal(read_one(&host, request_to(MESSAGE_GET_DATA, 0, "first")), REPLY_CORRUPT);
}

static const struct described *successor(void)
{
    static struct described next;
    describe_next(&next, &genesis[0].config, "rs:3,1", HOSTS, 1);
    next.config.kind = POOL_TRANSACTIONAL;
    next.config.floor_z = FLOOR_Z_MIN;
    describe(&next);
    return &next;
}

static void a_member_that_is_closed_or_unregistered_or_no_member_promises_nothing(void **)
{
    struct request claim = claim_of("k", tag_of(20));
    claim.config = successor()->config.id;
    assert_false(is_answered_at_once(claim));
    claim.config = genesis[0].config.id;
    struct membership *membership = memberships_find(&host.replica->memberships, 0, claim.config);
    atomic_store(&membership->is_silent, true);
    assert_false(is_answered_at_once(claim));
    atomic_store(&membership->is_silent, false);
    assert_int_equal(write_one(&host, request_with(MESSAGE_WRITE_CONFIG, &genesis[0], successor())), REPLY_OK);
    assert_false(is_answered_at_once(claim));
    assert_true(tag_is_zero(answer(claim)));
}

static void a_retired_configuration_stores_no_promise_and_tells_no_bound(void **)
{
    const size_t id_bytes = replica_bounds(host.replica).bytes;
    test_host_restart(&host);
    assert_true(replica_bounds(host.replica).bytes > id_bytes);
    answer(claim_of("first", tag_of(2 * STEP_Z)));
    assert_true(is_answered_at_once(claim_of("k", tag_of(2 * STEP_Z))));
    join(&host, successor());
    assert_int_equal(finalize(&host, successor()), REPLY_OK);
    const uint64_t register_count = test_host_stats(&host).register_count;
    stop_cleanly();
    assert_int_equal(test_host_stats(&host).register_count, register_count);
    assert_int_equal(replica_bounds(host.replica).bytes, id_bytes);
}

static void the_promise_of_a_configuration_that_is_gone_goes_to_no_other(void **state)
{
    for (uint32_t shard = 0; shard <= 1; shard++) {
        struct described next;
        struct request claim = request_to(MESSAGE_CLAIM, shard, "k");
        close_host(state);
        open_with_ceiling(state);
        for (claim.claim.ballot = tag_of(20); claim.claim.ballot.z <= 30; claim.claim.ballot.z += 10)
            answer(claim);
        describe_next(&next, &genesis[shard].config, "rs:3,1", OTHERS, 1);
        finalize(&host, &next);
        write_one(&host, request_of(MESSAGE_RELEASE, &next));
        test_host_pass(&host, 60 * SECOND);
        stop_cleanly();
        assert_true(tag_is_zero(list(&host, 1 - shard, "k")->promised));
        assert_int_equal(test_host_stats(&host).register_count, shard);
    }
}

static void a_claim_passes_no_put_that_is_queued_or_missing_from_its_snapshot(void **)
{
    const struct request put = put_of_tag("k", tag_of(20));
    const struct request claim = claim_of("k", tag_of(30));
    struct store_txn *old = test_host_begin(&host, STORE_READ);
    replica_note_queued(host.replica, &put);
    assert_false(is_answered_at_once(claim));
    assert_int_equal(write_one(&host, put), REPLY_OK);
    assert_false(replica_claim(host.replica, old, &claim, &reply));
    store_abort(old);
    assert_true(is_answered_at_once(claim));
    assert_int_equal(reply.data.entries[0].tag.z, 20);
}

static void a_crash_lifts_all_keys_to_the_ceiling_and_clean_stops_lift_none(void **)
{
    assert_true(is_answered_at_once(claim_of("k", tag_of(50))));
    stop_cleanly();
    assert_int_equal(list(&host, 0, "k")->promised.z, 50);
    assert_true(tag_is_zero(list(&host, 0, "quiet")->promised));
    answer(claim_of("k", tag_of(60))); /* The host need not hear the other members again. */
    assert_true(is_answered_at_once(claim_of("k", tag_of(70))));
    test_host_restart(&host);
    for (unsigned i = 0; i < 2; i++) {
        assert_true(tag_equal(list(&host, 0, "quiet")->promised, (struct tag){60 + STEP_Z, 0}));
        assert_int_equal(write_one(&host, put_of_tag("k", tag_of(60))), REPLY_OVERTAKEN);
        answer(claim_of("busy", tag_of(70 + STEP_Z + 10 * (uint64_t)i)));
        stop_cleanly();
    }
}

static void a_member_adopts_the_bound_of_another(void **)
{
    struct test_host other;
    test_host_restart(&host);
    open_host(&other, TWO_POOLS_FIRST_TRANSACTIONAL, 2);
    const struct slice bounds = replica_bounds(host.replica);
    for (size_t bytes = 0; bytes < bounds.bytes; bytes++)
        replica_adopt_bounds(other.replica, ROLE_HOST, slice_borrow(bounds.at, bytes));
    for (enum role role = ROLE_READ; role <= ROLE_ADMIN; role++)
        replica_adopt_bounds(other.replica, role, bounds);
    assert_true(tag_is_zero(list(&other, 0, "k")->promised));
    replica_adopt_bounds(other.replica, ROLE_HOST, bounds);
    assert_int_equal(list(&other, 0, "k")->promised.z, 10 + STEP_Z);
    assert_true(tag_is_zero(list(&other, 1, "k")->promised));
    test_host_close(&other);
}

static void the_ceiling_follows_leaps_only_near_the_floor_and_small_steps_everywhere(void **)
{
    const uint64_t near_z = (UINT64_C(1) << 35) / 10 * 10;
    for (uint64_t i = 1; i <= 100; i++)
        answer(claim_of("wrong", tag_of(i * near_z)));
    assert_false(reply.needs_no_flush);
    assert_int_equal(shown_ceiling_z(), near_z + STEP_Z);
    answer(claim_of("busy", tag_of(near_z + 2 * STEP_Z)));
    assert_int_equal(shown_ceiling_z(), near_z + 3 * STEP_Z);
}

static void the_ceiling_reaches_exactly_so_far_and_stays_exact_in_json(void **)
{
    const uint64_t leap_z = UINT64_C(1) << 35;
    const uint64_t top_z = UINT64_C(1) << 52;
    const struct {
        uint64_t bound_z; /* adopted before */
        uint64_t last_z;  /* that the ceiling follows */
    } cases[] = {{0, leap_z}, {4 * leap_z, 4 * leap_z + (1 << 20)}, {top_z - 2 * STEP_Z, top_z - STEP_Z}};
    for (unsigned i = 0; i < 3; i++) {
        greet_from("s2", cases[i].bound_z);
        const uint64_t before_z = shown_ceiling_z();
        answer(claim_of("beyond", tag_of(cases[i].last_z + 1)));
        assert_int_equal(shown_ceiling_z(), before_z);
        answer(claim_of("within", tag_of(cases[i].last_z)));
        assert_int_equal(shown_ceiling_z(), cases[i].last_z / 10 * 10 + STEP_Z);
    }
    greet_from("s2", top_z + 1);
    assert_true(shown_ceiling_z() < top_z);
    greet_from("s2", top_z);
    greet_from("s3", 100);
    assert_int_equal(list(&host, 0, "k")->promised.z, top_z);
}

static void a_host_tells_each_of_its_bounds_and_no_others(void **)
{
    struct test_host other;
    struct request claim = claim_of("k", tag_of(UINT64_C(1) << 34));
    for (uint32_t shard = 0; shard <= 1; shard++) {
        test_host_restart(&host);
        greet_from("s2", 0);
        greet_from("s3", 0);
        assert_int_equal(replica_bounds(host.replica).bytes, 4 + 4 + sizeof(struct config_id) + 8);
        claim.shard = shard;
        claim.config = genesis[shard].config.id;
        answer(claim);
    }
    test_host_restart(&host);
    open_host(&other, TWO_POOLS_FIRST_TRANSACTIONAL, 2);
    replica_adopt_bounds(other.replica, ROLE_HOST, replica_bounds(host.replica));
    assert_true(memberships_have_no_reader(&other.replica->memberships));
    for (uint32_t shard = 0; shard <= 1; shard++)
        assert_int_equal(list(&other, shard, "k")->promised.z, claim.claim.ballot.z / 10 * 10 + STEP_Z);
    test_host_close(&other);
    open_host(&other, TWO_POOLS_FIRST_TRANSACTIONAL, 4); /* It is no member. */
    replica_adopt_bounds(other.replica, ROLE_HOST, replica_bounds(host.replica));
    test_host_close(&other);
}

static void a_pool_that_is_only_decided_has_neither_ceilings_nor_bounds(void **state)
{
    close_host(state);
    open_host(&host, TWO_POOLS_FIRST_DECIDED, 1);
    greet_from("s2", 500);
    greet_from("s3", 500);
    assert_int_equal(answer(claim_of("k", tag_of(20))).z, 20);
    assert_false(is_answered_at_once(claim_of("k", tag_of(10))));
    assert_int_equal(shown_ceiling_z(), 0);
}

/* Greetings that repeat a host, or have no id, take no place in the list of those that know the rules. */
static void a_host_remembers_a_limited_number_of_others(void **state)
{
    for (unsigned stranger_count = HEARD_COUNT_MAX - 2; stranger_count < HEARD_COUNT_MAX; stranger_count++) {
        close_host(state);
        open_without_ceiling(state);
        replica_adopt_bounds(host.replica, ROLE_HOST, (struct slice){0});
        for (unsigned i = 0; i < 2 * stranger_count; i++) {
            char id[24];
            snprintf(id, sizeof id, "stranger%u", i / 2);
            greet_from(id, 0);
        }
        greet_from("s2", 0);
        greet_from("s3", 0);
        answer(claim_of("k", tag_of(20)));
        assert_int_equal(shown_ceiling_z(), stranger_count + 2 <= HEARD_COUNT_MAX ? 20 + STEP_Z : 0);
    }
}

static uint32_t stored_format(void)
{
    struct store_txn *txn = test_host_begin(&host, STORE_WRITE);
    const uint32_t format = txn->state.format;
    store_abort(txn);
    return format;
}

static void put_over(struct lineage *lineage, struct tag tag, const struct attributes *attributes)
{
    const struct lineage parent = *lineage;
    struct request put = put_to(0, "k", tag, 100);
    lineage_init_child(lineage, lineage_slice(&parent), tag);
    lineage_add_attributes(lineage, attributes);
    put.put_data.entry.lineage = lineage_slice(lineage);
    assert_int_equal(write_one(&host, put), REPLY_OK);
}

static void without_a_ceiling_only_a_locked_ttl_raises_the_format(void **)
{
    struct lineage lineage = {0};
    put_over(&lineage, tag_of(10), &(struct attributes){.ttl_ms = 60000});
    assert_true(stored_format() < STORE_FORMAT_LOCKED_DUE);
    put_over(&lineage, tag_of(20),
             &(struct attributes){.has_visible_tag = true, .visible_tag = tag_of(10), .intent.timer_ms = 1000});
    assert_int_equal(stored_format(), STORE_FORMAT_LOCKED_DUE);
}

static void a_full_host_leaves_the_claim_of_a_put_to_the_writer(void **)
{
    struct request claim = claim_of("k", tag_of(20));
    claim.claim.needed_bytes = 100;
    store_set_quota(host.store, 1, 0);
    assert_false(is_answered_at_once(claim));
    assert_int_equal(write_one(&host, claim), REPLY_FULL);
    assert_true(is_answered_at_once(claim_of("k", tag_of(20))));
    store_set_quota(host.store, test_host_stats(&host).used_bytes + 99, 0);
    claim.claim.ballot = tag_of(30);
    assert_true(is_answered_at_once(claim));
}

/* ---------------------------------------------------------------- open claims */

static void an_open_claim_gets_its_ballot_or_the_next_one_and_then_the_same_answer(void **)
{
    const struct tag named = {20, OWN_W};
    assert_true(tag_equal(answer_open("new", named), named));
    assert_int_equal(write_one(&host, put_of_tag("k", (struct tag){53, OTHER_W})), REPLY_OK);
    for (unsigned i = 0; i < 2; i++)
        assert_true(tag_equal(answer_open("k", named), (struct tag){60, OWN_W}));
    for (uint64_t w = OWN_W; w <= OWN_W + FOLLOW_UP_COUNT; w++) {
        assert_int_equal(write_one(&host, put_of_tag("k", (struct tag){60, w})), REPLY_OK);
        assert_true(tag_equal(answer_open("k", named), (struct tag){60, w}));
    }
}

static void an_open_claim_passes_a_bound_but_not_the_promise_to_another_write(void **)
{
    greet_from("s2", 500);
    assert_true(tag_equal(answer_open("k", (struct tag){20, OTHER_W}), (struct tag){510, OTHER_W}));
    assert_true(tag_equal(answer_open("k", (struct tag){30, OWN_W}), (struct tag){510, OTHER_W}));
}

static void an_open_claim_gets_any_ballot_that_a_tag_can_have(void **)
{
    const uint64_t last_z = TAG_Z_MAX / 10 * 10;
    assert_int_equal(write_one(&host, put_of_tag("k", (struct tag){last_z - 1, OTHER_W})), REPLY_OK);
    assert_int_equal(write_one(&host, put_of_tag("l", (struct tag){last_z, OTHER_W})), REPLY_OK);
    assert_true(tag_equal(answer_open("k", (struct tag){20, OWN_W}), (struct tag){last_z, OWN_W}));
    assert_true(tag_equal(answer_open("l", (struct tag){20, OWN_W}), (struct tag){last_z, OTHER_W}));
}

static void an_open_claim_overtakes_no_follow_up_put_of_a_transaction(void **)
{
    struct lineage lineage;
    const struct tag lock = {50, OTHER_W};
    struct request put = put_of_tag("k", lock);
    lineage_init_child(&lineage, (struct slice){0}, lock);
    lineage_add_attributes(&lineage, &(struct attributes){.has_visible_tag = true, .intent.timer_ms = 1000});
    put.put_data.entry.lineage = lineage_slice(&lineage);
    assert_int_equal(write_one(&host, put), REPLY_OK);
    assert_true(tag_equal(answer_open("k", (struct tag){20, OWN_W}), lock));
    assert_int_equal(write_one(&host, put_of_tag("k", (struct tag){50, OTHER_W + 1})), REPLY_OK);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_with_ceiling, close_host)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(every_promise_is_flushed_until_all_members_know_the_rules, open_without_ceiling,
                                        close_host),
        cmocka_unit_test_setup_teardown(without_a_ceiling_only_a_locked_ttl_raises_the_format, open_without_ceiling,
                                        close_host),
        TEST(a_promise_in_memory_is_shown_and_kept_also_when_another_key_takes_its_place),
        TEST(a_claim_passes_no_put_that_is_queued_or_missing_from_its_snapshot),
        TEST(a_crash_lifts_all_keys_to_the_ceiling_and_clean_stops_lift_none),
        TEST(a_member_adopts_the_bound_of_another),
        TEST(the_ceiling_follows_leaps_only_near_the_floor_and_small_steps_everywhere),
        TEST(a_full_host_leaves_the_claim_of_a_put_to_the_writer),
        TEST(an_open_claim_gets_its_ballot_or_the_next_one_and_then_the_same_answer),
        TEST(an_open_claim_passes_a_bound_but_not_the_promise_to_another_write),
        TEST(an_open_claim_overtakes_no_follow_up_put_of_a_transaction),
        TEST(a_denied_claim_leaves_the_promise_in_memory),
        TEST(a_place_in_memory_is_free_for_its_own_key_and_after_a_write_has_stored_the_promise),
        TEST(only_claims_and_decided_puts_in_the_queue_hold_back_a_claim),
        TEST(a_corrupt_record_gives_no_promise_and_hinders_no_other_key),
        TEST(a_member_that_is_closed_or_unregistered_or_no_member_promises_nothing),
        TEST(a_retired_configuration_stores_no_promise_and_tells_no_bound),
        TEST(the_promise_of_a_configuration_that_is_gone_goes_to_no_other),
        TEST(the_ceiling_reaches_exactly_so_far_and_stays_exact_in_json),
        TEST(a_host_tells_each_of_its_bounds_and_no_others),
        TEST(a_pool_that_is_only_decided_has_neither_ceilings_nor_bounds),
        TEST(a_host_remembers_a_limited_number_of_others),
        TEST(an_open_claim_gets_any_ballot_that_a_tag_can_have),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
