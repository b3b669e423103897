/* The rounds of direct puts, and of reads with brief lineages. */
#include "rounds.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct tag old_tag;

static void open_with_old_value(const char *code, const char *hosts)
{
    rounds_open(POOL_TRANSACTIONAL, code, hosts);
    old_tag = rival_tag(100);
    world_hold(0, hosts, "k", old_tag, old_value);
}

static void open_and_read(const char *code, const char *hosts)
{
    open_with_old_value(code, hosts);
    assert_int_equal(rounds_run(get), AREG_OK);
}

/* A value that so many rivals have written, one after the other. */
static void hold_long_lineage(const char *hosts, unsigned writer_count)
{
    struct lineage lineage = {0};
    for (uint64_t i = 1; i <= writer_count; i++) {
        const struct lineage parent = lineage;
        old_tag = (struct tag){rival_tag(100 + i).z, i << TAG_WRITE_COUNT_BITS};
        lineage_init_child(&lineage, lineage_slice(&parent), old_tag);
    }
    world_hold_lineage(0, hosts, "k", old_tag, old_value, &lineage);
}

/* ---------------------------------------------------------------- when a write is direct */

static void a_write_on_a_value_that_was_just_read_or_written_takes_one_round(void **)
{
    static const char *const codes[][2] = {{"ec:2+1", "012"}, {"ec:3+2", "01234"}, {"rs:5,3", "01234"}};
    for (unsigned i = 0; i < 3; i++) {
        open_and_read(codes[i][0], codes[i][1]);
        EXPECT(put_on(old_tag), AREG_OK, "direct");
        assert_true(tag_equal(last_round()->first.put_data.base, old_tag));
        assert_true(tag_equal(lineage_find(lineage_slice(&last_round()->lineage), RIVAL_W), old_tag));
        EXPECT(put_on(world.done.tag), AREG_OK, "direct");
        assert_int_equal(world.done.rounds, 1);
        world_settle();
        assert_true(world_holds(0, codes[i][1], "k", world.done.tag, own_value));
    }
}

static void a_create_after_a_read_of_the_absent_key_takes_one_round(void **)
{
    rounds_open(POOL_TRANSACTIONAL, "ec:2+1", "012");
    assert_int_equal(rounds_run(stat), AREG_ENOTFOUND);
    EXPECT(put_on(TAG_ZERO), AREG_OK, "direct");
}

static void a_read_of_another_key_leaves_the_base_of_the_first(void **)
{
    open_and_read("ec:2+1", "012");
    assert_int_equal(world_do(get, "another"), AREG_ENOTFOUND);
    EXPECT(put_on(old_tag), AREG_OK, "direct");
}

static void the_base_is_the_tag_of_the_entry_and_not_its_version(void **)
{
    struct lineage lineage;
    rounds_open(POOL_TRANSACTIONAL, "ec:2+1", "012");
    lineage_init_child(&lineage, (struct slice){0}, rival_tag(100));
    world_hold_lineage(0, "012", "k", rival_tag(500), old_value, &lineage);
    assert_int_equal(rounds_run(get), AREG_OK);
    EXPECT(put_on(rival_tag(100)), AREG_OK, "direct");
    assert_true(tag_equal(last_round()->first.put_data.base, rival_tag(500)) && ballot_of(0).z > rival_tag(500).z);
}

static void a_code_whose_k_members_are_no_majority_needs_a_claim(void **)
{
    open_and_read("repl:3", "012");
    EXPECT(put_on(old_tag), AREG_OK, "claim, put");
    open_and_read("rs:4,2", "0123");
    EXPECT(put_on(old_tag), AREG_OK, "claim, put");
}

static void deletes_blind_puts_and_empty_or_large_values_need_a_claim(void **)
{
    struct slice large = value_of(9, DIRECT_VALUE_BYTES_MAX + 1);
    for (unsigned i = 0; i < 4; i++) {
        open_and_read("ec:2+1", "012");
        struct client_op op = i == 0 ? put() : put_on(old_tag);
        op.kind = i == 1 ? CLIENT_DEL : CLIENT_PUT;
        op.access.value = i == 0 ? own_value : i == 3 ? large : (struct slice){0};
        EXPECT(op, AREG_OK, "claim, put");
    }
    slice_unref(&large);
}

static void a_value_is_a_base_only_for_a_moment_and_for_its_own_tag(void **)
{
    open_and_read("ec:2+1", "012");
    world.now_ns += 100 * MS;
    EXPECT(put_on(old_tag), AREG_OK, "claim, put");
    open_and_read("ec:2+1", "012");
    assert_int_equal(rounds_run(put_on(rival_tag(200))), AREG_ESTALE);
    assert_int_equal(rounds.of[0].first.kind, MESSAGE_CLAIM);
}

static void a_write_claims_if_its_read_has_met_a_rival_or_a_member_is_down(void **)
{
    open_with_old_value("ec:2+1", "012");
    rival_claims();
    assert_int_equal(rounds_run(get), AREG_OK);
    assert_int_equal(rounds_run(put_on(old_tag)), AREG_OK);
    assert_int_equal(rounds.of[0].first.kind, MESSAGE_CLAIM);
    open_and_read("ec:2+1", "012");
    client_peer_down(world.client, world.now_ns, world_peer(2));
    EXPECT(put_on(old_tag), AREG_OK, "claim, put");
}

static void withdraw_offer(unsigned host_index, struct reply *reply)
{
    reply->offers_direct &= host_index != 0;
}

static void a_write_claims_unless_every_reply_has_offered_a_direct_put(void **)
{
    open_with_old_value("ec:2+1", "012");
    world.on_reply = withdraw_offer;
    assert_int_equal(rounds_run(get), AREG_OK);
    EXPECT(put_on(old_tag), AREG_OK, "claim, put");
}

static void a_write_claims_on_a_key_that_a_crowd_has_just_written(void **)
{
    for (unsigned has_rested = 0; has_rested <= 1; has_rested++) {
        rounds_open(POOL_TRANSACTIONAL, "ec:2+1", "012");
        hold_long_lineage("012", LINEAGE_WRITER_COUNT_MAX / 2);
        world_confirm(0, has_rested ? "012" : "", "k", old_tag);
        assert_int_equal(rounds_run(get), AREG_OK);
        EXPECT(put_on(old_tag), AREG_OK, has_rested ? "direct" : "claim, put");
        assert_int_equal(rounds_run(get), AREG_OK);
        EXPECT(put_on(world.done.tag), AREG_OK, "direct");
    }
}

/* ---------------------------------------------------------------- refusals */

static void rival_writes_a_smaller_tag(void)
{
    struct lineage lineage;
    lineage_init_child(&lineage, (struct slice){0}, rival_tag(101));
    world_hold_lineage(0, "012", "k", rival_tag(101), rival_value, &lineage);
}

static void a_stale_direct_put_ends_without_a_claim_and_the_next_write_claims(void **)
{
    for (unsigned is_smaller = 0; is_smaller <= 1; is_smaller++) {
        open_and_read("ec:2+1", "012");
        rounds.before[0] = is_smaller ? rival_writes_a_smaller_tag : rival_writes;
        const uint64_t begin_ns = world.now_ns;
        EXPECT(put_on(old_tag), AREG_ESTALE, "direct, pause, look");
        assert_in_range(world.now_ns - begin_ns, 0, 10 * MS); /* It has waited for no late member. */
        assert_true(tag_equal(world_newest(0, 0, "k")->tag, world.done.tag));
        EXPECT(put_on(world.done.tag), AREG_OK, "claim, put");
        EXPECT(put_on(world.done.tag), AREG_OK, "direct");
    }
}

static void a_member_that_declines_gets_an_ordinary_put_after_k_others_have_taken_it(void **)
{
    for (unsigned decliner = 0; decliner <= 2; decliner += 2) { /* It answers before or after the others. */
        open_and_read("ec:2+1", "012");
        world_hold(0, decliner ? "2" : "0", "k", rival_tag(101), rival_value);
        EXPECT(put_on(old_tag), AREG_OK, "direct+put");
        assert_int_equal(world.done.rounds, 2);
        assert_true(world_holds(0, "012", "k", world.done.tag, own_value));
        assert_int_equal(world_record(0, decliner, "k")->entry_count, 2); /* The abandoned write is dead. */
        assert_int_equal(world_record(0, 1, "k")->handoff_count, 0);
    }
}

static void a_direct_put_that_fewer_than_k_members_take_sends_no_ordinary_one(void **)
{
    for (unsigned is_silent = 0; is_silent <= 1; is_silent++) {
        open_and_read("ec:2+1", "012");
        world_hold(0, "0", "k", rival_tag(101), rival_value);
        world_hold(0, is_silent ? "" : "1", "k", rival_tag(102), rival_value);
        world.hosts[1].is_silent = is_silent;
        EXPECT(put_on(old_tag), AREG_OK, "direct, pause, look, claim, put");
        assert_true(tag_equal(world.done.tag, ballot_of(0)));
    }
}

static void a_direct_put_behind_an_intent_times_out_with_a_certain_failure_only_if_that_is_complete(void **)
{
    for (unsigned is_complete = 0; is_complete <= 1; is_complete++) {
        struct lineage lineage;
        open_and_read("ec:2+1", "012");
        lineage_init_child(&lineage, (struct slice){0}, rival_tag(101));
        lineage_add_attributes(
            &lineage, &(struct attributes){.has_visible_tag = true, .visible_tag = old_tag, .intent.timer_ms = 1000});
        world_hold_lineage(0, is_complete ? "012" : "01", "k", rival_tag(101), rival_value, &lineage);
        struct client_op op = put_on(old_tag);
        op.deadline_ns = world.now_ns + 500 * MS;
        assert_int_equal(world_do(op, "k"), is_complete ? AREG_EUNAVAIL : AREG_EMAYBE);
    }
}

/* ---------------------------------------------------------------- brief lineages */

static unsigned whole_count;

static bool count_whole(unsigned host_index, const struct request *request)
{
    (void)host_index;
    whole_count += request->kind == MESSAGE_GET_DATA && !request->get_data.is_brief;
    return true;
}

static void a_read_asks_one_member_for_lineages_and_a_direct_put_builds_on_that_one(void **)
{
    rounds_open(POOL_TRANSACTIONAL, "ec:3+2", "01234");
    hold_long_lineage("01234", 8);
    whole_count = 0;
    rounds.arrives = count_whole;
    assert_int_equal(rounds_run(get), AREG_OK);
    assert_int_equal(whole_count, 1);
    EXPECT(put_on(old_tag), AREG_OK, "direct");
    assert_int_equal(lineage_writer_count(lineage_slice(&last_round()->lineage)), 9);
}

static void a_brief_lineage_is_neither_written_back_nor_built_on(void **)
{
    rounds_open(POOL_TRANSACTIONAL, "ec:3+2", "01234");
    hold_long_lineage("1234", 8);
    world.hosts[0].is_silent = true;
    EXPECT(get, AREG_OK, "fetch, pause, fetch, pause, put");
    assert_int_equal(lineage_writer_count(lineage_slice(&last_round()->lineage)), 8);
    rounds_open(POOL_TRANSACTIONAL, "rs:5,3", "01234");
    hold_long_lineage("1234", 8);
    EXPECT(get, AREG_OK, "fetch");
    EXPECT(put_on(old_tag), AREG_OK, "claim, put");
}

static void a_whole_lineage_that_looks_like_a_brief_one_is_built_on(void **)
{
    struct lineage lineage;
    rounds_open(POOL_TRANSACTIONAL, "ec:3+2", "01234");
    old_tag = rival_tag(100);
    lineage_init_over_lost(&lineage, old_tag);
    world_hold_lineage(0, "01234", "k", old_tag, old_value, &lineage);
    assert_int_equal(rounds_run(get), AREG_OK);
    EXPECT(put_on(old_tag), AREG_OK, "direct");
}

/* As a host of release 0.3.0 does. */
static void host_2_sends_the_whole_lineage(unsigned host_index, struct reply *reply)
{
    if (host_index == 2 && reply->kind == MESSAGE_GET_DATA)
        reply->data.entries[0].lineage = world_newest(0, 2, "k")->lineage;
}

static void a_whole_lineage_is_built_on_also_if_its_member_was_asked_for_a_brief_one(void **)
{
    rounds_open(POOL_TRANSACTIONAL, "rs:5,3", "01234");
    hold_long_lineage("1234", 8);
    world.on_reply = host_2_sends_the_whole_lineage;
    EXPECT(get, AREG_OK, "fetch");
    EXPECT(put_on(old_tag), AREG_OK, "direct");
    assert_int_equal(lineage_writer_count(lineage_slice(&last_round()->lineage)), 9);
}

#define TEST(name) cmocka_unit_test_teardown(name, rounds_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_write_on_a_value_that_was_just_read_or_written_takes_one_round),
        TEST(a_create_after_a_read_of_the_absent_key_takes_one_round),
        TEST(a_read_of_another_key_leaves_the_base_of_the_first),
        TEST(the_base_is_the_tag_of_the_entry_and_not_its_version),
        TEST(a_code_whose_k_members_are_no_majority_needs_a_claim),
        TEST(deletes_blind_puts_and_empty_or_large_values_need_a_claim),
        TEST(a_value_is_a_base_only_for_a_moment_and_for_its_own_tag),
        TEST(a_write_claims_if_its_read_has_met_a_rival_or_a_member_is_down),
        TEST(a_write_claims_unless_every_reply_has_offered_a_direct_put),
        TEST(a_write_claims_on_a_key_that_a_crowd_has_just_written),
        TEST(a_stale_direct_put_ends_without_a_claim_and_the_next_write_claims),
        TEST(a_member_that_declines_gets_an_ordinary_put_after_k_others_have_taken_it),
        TEST(a_direct_put_that_fewer_than_k_members_take_sends_no_ordinary_one),
        TEST(a_direct_put_behind_an_intent_times_out_with_a_certain_failure_only_if_that_is_complete),
        TEST(a_read_asks_one_member_for_lineages_and_a_direct_put_builds_on_that_one),
        TEST(a_brief_lineage_is_neither_written_back_nor_built_on),
        TEST(a_whole_lineage_that_looks_like_a_brief_one_is_built_on),
        TEST(a_whole_lineage_is_built_on_also_if_its_member_was_asked_for_a_brief_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
