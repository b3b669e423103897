/* The rounds, ballots, pauses and outcomes of reads and writes in one decided configuration. */
#include "core/base/minmax.h"
#include "rounds.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

/* A value that only host 0 has can be read, and two hosts are a quorum. */
static void open_pool(enum pool_kind kind)
{
    rounds_open(kind, "rs:3,1", "012");
}

static struct client_op within(struct client_op op, uint64_t ns)
{
    op.deadline_ns = world.now_ns + ns;
    return op;
}

static void expect_read(struct slice value, struct tag tag)
{
    assert_int_equal(rounds_run(get), AREG_OK);
    assert_true(world_has_read(value) && tag_equal(world.done.tag, tag));
}

/* ---------------------------------------------------------------- without rivals */

static void a_write_claims_and_puts_and_a_read_takes_one_round(void **)
{
    open_pool(POOL_DECIDED);
    rounds.takes_ns[0] = 6 * SECOND;
    rounds.takes_ns[1] = 5 * SECOND;
    EXPECT(put(), AREG_OK, "claim, put");
    const struct tag tag = world.done.tag;
    assert_true(tag_equal(tag, ballot_of(0)) && tag_equal(tag, world.done.version) && !world.done.wrote_back);
    assert_int_equal(world.done.value_bytes, own_value.bytes);
    assert_int_equal(world.done.round_ns_min, 5 * SECOND);
    assert_int_equal(rounds.of[0].first.claim.needed_bytes, 1 + own_value.bytes);
    assert_int_equal(flush_confirmations().bits, 7);
    EXPECT(get, AREG_OK, "fetch");
    assert_true(world_has_read(own_value) && tag_equal(world.done.tag, tag));
    assert_int_equal(world_do(get, "empty"), AREG_ENOTFOUND);
    EXPECT(stat, AREG_OK, "look");
    rounds.takes_ns[0] = MS;
    rounds.takes_ns[1] = 2 * MS;
    EXPECT(del, AREG_OK, "claim, put");
    assert_int_equal(rounds.of[0].first.claim.needed_bytes, 0);
    assert_int_equal(world.done.round_ns_min, MS);
    EXPECT(get, AREG_ENOTFOUND, "fetch");
    assert_int_equal(world.done.value_bytes, 0);
}

static void a_register_that_the_handle_has_not_seen_costs_a_round_unless_the_claim_is_open(void **)
{
    const uint64_t z = UINT64_C(1) << 40;
    for (enum pool_kind kind = POOL_DECIDED; kind <= POOL_TRANSACTIONAL; kind++) {
        open_pool(kind);
        world_hold(0, "012", "k", rival_tag(z), old_value);
        EXPECT(put(), AREG_OK, kind == POOL_DECIDED ? "claim, claim, put" : "claim, put");
        assert_int_equal(rounds.of[0].first.claim.is_open, kind == POOL_TRANSACTIONAL);
        assert_in_range(world.done.tag.z, z + 1, z + 50);
        world_hold(0, "012", "k", rival_tag(2 * z), old_value);
        EXPECT(stat, AREG_OK, "look");
        EXPECT(put(), AREG_OK, "claim, put");
        assert_true(ballot_of(0).z > 2 * z);
    }
}

static void the_first_ballot_is_above_the_tag_floor_and_above_a_base_that_is_plausible(void **)
{
    const uint64_t implausible_z = UINT64_C(1) << 48;
    for (uint64_t z = implausible_z - 1; z <= implausible_z; z++) {
        open_pool(POOL_DECIDED);
        EXPECT(put_on(rival_tag(z)), AREG_ESTALE, "claim");
        assert_int_equal(ballot_of(0).z > z, z < implausible_z);
    }
    open_pool(POOL_DECIDED);
    struct client_op op = put();
    op.access.tag_floor = rival_tag(5000);
    op.access.expected_tag = rival_tag(9000); /* Without a condition, it means nothing. */
    EXPECT(op, AREG_OK, "claim, put");
    assert_in_range(world.done.tag.z, 5001, 5050);
}

static void a_stale_write_leaves_no_promise_and_claims_nothing_once_it_knows_better(void **)
{
    open_pool(POOL_DECIDED);
    world_hold(0, "012", "k", (struct tag){1001, RIVAL_W}, old_value);
    EXPECT(put_on(rival_tag(1000)), AREG_ESTALE, "claim");
    assert_true(tag_equal(world.done.tag, rival_tag(1001)) && tag_is_zero(world_record(0, 0, "k")->promised));
    EXPECT(put_on(rival_tag(1000)), AREG_ESTALE, "look");
    EXPECT(put_on(rival_tag(1001)), AREG_OK, "claim, put");
    world_hold(0, "012", "k", (struct tag){world.done.tag.z + 1, RIVAL_W}, old_value);
    EXPECT(put(), AREG_OK, "claim, put");
}

static void a_put_declares_the_tags_between_the_found_one_and_its_ballot_dead(void **)
{
    const struct tag found[] = {{100, RIVAL_W}, {100, UINT64_MAX}};
    const struct tag dead_min[] = {{100, RIVAL_W + 1}, {101, 0}};
    for (unsigned i = 0; i < 2; i++) {
        open_pool(POOL_DECIDED);
        world_hold(0, "012", "k", found[i], old_value);
        EXPECT(put_on(found[i]), AREG_OK, "claim, put");
        assert_true(tag_equal(last_round()->first.put_data.dead_min, dead_min[i]));
    }
}

static void a_write_fails_when_no_ballot_is_left(void **)
{
    open_pool(POOL_DECIDED);
    world_hold(0, "012", "k", rival_tag(TAG_Z_MAX - 1), old_value);
    EXPECT(put(), AREG_ECORRUPT, "claim");
}

static void a_write_that_needs_a_transactional_pool_leaves_no_promise(void **)
{
    open_pool(POOL_DECIDED);
    struct client_op op = put();
    op.access.ttl_ms = 1000;
    EXPECT(op, AREG_EINVAL, "look");
}

static void show_unknown_attribute(unsigned host_index, struct reply *reply)
{
    static struct lineage lineage;
    (void)host_index;
    if ((reply->kind != MESSAGE_GET_DATA && reply->kind != MESSAGE_CLAIM) || reply->data.entry_count == 0)
        return;
    lineage_init_child(&lineage, (struct slice){0}, reply->data.entries[0].tag);
    uint8_t *const type = lineage.at + lineage.bytes;
    lineage_add_attributes(&lineage, &(struct attributes){.ttl_ms = 1});
    *type = UINT8_MAX;
    reply->data.entries[0].lineage = lineage_slice(&lineage);
}

static void a_value_of_a_later_release_is_neither_read_nor_replaced(void **)
{
    open_pool(POOL_TRANSACTIONAL);
    world_hold(0, "012", "k", rival_tag(100), old_value);
    world.on_reply = show_unknown_attribute;
    EXPECT(get, AREG_EVERSION, "fetch");
    EXPECT(put(), AREG_EVERSION, "claim");
    assert_non_null(strstr(world.done.detail, "upgrade this program"));
}

/* ---------------------------------------------------------------- denied claims */

static void a_write_pauses_for_a_promise_without_its_put_and_after_its_second_denial(void **)
{
    open_pool(POOL_TRANSACTIONAL);
    rival_claims();
    EXPECT(put(), AREG_OK, "claim, pause, claim, put");
    assert_true(rounds.of[0].first.claim.is_open && !rounds.of[1].first.claim.is_open);
    open_pool(POOL_DECIDED);
    rounds.before[0] = rounds.before[1] = rival_writes;
    EXPECT(put(), AREG_OK, "claim, claim, pause, claim, put");
    assert_true(rounds.of[2].pause_ns < MS);
}

enum { DENIAL_COUNT = 40 };

static void lose_claims(struct client_op op, uint64_t round_ns)
{
    for (unsigned i = 0; i < DENIAL_COUNT; i++) {
        rounds.before[i] = rival_claims;
        rounds.takes_ns[i] = round_ns;
    }
    assert_int_equal(rounds_run(op), AREG_OK);
    assert_int_equal(rounds.count, DENIAL_COUNT + 2);
}

static void pauses_and_the_steps_of_ballots_are_random_and_grow_up_to_a_limit(void **)
{
    const uint64_t round_ns = 10 * MS;
    uint64_t pause_ns_max = 0;
    uint64_t step_z_max = 0;
    open_pool(POOL_DECIDED);
    lose_claims(put(), round_ns);
    for (unsigned i = 1; i <= DENIAL_COUNT; i++) {
        const uint64_t step_z = ballot_of(i).z - i * UINT64_C(100000);
        assert_in_range(rounds.of[i].pause_ns, round_ns + 1, round_ns + 1 + (round_ns << u64_min(i, 6)));
        assert_in_range(step_z, BALLOT_STEP_Z, UINT64_C(4) * BALLOT_STEP_Z << 2 * u64_min(i, 5));
        assert_int_equal(step_z % BALLOT_STEP_Z, 0);
        pause_ns_max = u64_max(pause_ns_max, rounds.of[i].pause_ns);
        step_z_max = u64_max(step_z_max, step_z);
    }
    assert_true(pause_ns_max > 33 * round_ns && step_z_max > 20000);
}

static void neither_an_outage_nor_a_near_deadline_is_spent_in_pauses(void **)
{
    open_pool(POOL_DECIDED);
    rival_claims();
    rounds.takes_ns[0] = (UINT64_C(1) << 32) + MS;
    EXPECT(put(), AREG_OK, "claim, pause, claim, put");
    assert_in_range(rounds.of[1].pause_ns, 20 * MS, 700 * MS);
    open_pool(POOL_DECIDED);
    lose_claims(within(put(), 2 * SECOND), MS);
}

static void a_rival_gets_the_time_that_its_ballot_asks_for(void **)
{
    for (uint64_t digit = 0; digit < BALLOT_STEP_Z; digit++) {
        open_pool(POOL_DECIDED);
        world_promise(0, "012", "k", rival_tag(1000 + digit));
        EXPECT(within(put(), UINT64_C(8) << 32), AREG_OK, "claim, pause, claim, put");
        assert_int_equal(rounds.of[1].pause_ns, 1 + (digit ? UINT64_C(20) * MS << digit : 0));
    }
}

static void a_rival_gets_that_time_once_and_at_most_half_of_what_is_left(void **)
{
    for (uint64_t digit = 1; digit <= 9; digit += 8) {
        open_pool(POOL_DECIDED);
        world_hold(0, "0", "k", rival_tag(100), old_value);
        world_promise(0, "012", "k", rival_tag(1000 + digit));
        EXPECT(within(get, 800 * MS), AREG_OK, "fetch, pause, fetch, pause, fetch, pause, claim+fetch, put");
        const uint64_t expected_ms[2][3] = {{40, 0, 0}, {400, 200, 100}};
        for (unsigned i = 0; i < 3; i++)
            assert_int_equal(rounds.of[1 + i].pause_ns / MS, expected_ms[digit == 9][i]);
    }
}

/* ---------------------------------------------------------------- overtaken puts */

static void an_overtaken_put_keeps_its_version_and_asks_for_twice_its_time(void **)
{
    static const struct {
        uint64_t put_ns;
        unsigned digit;
    } cases[] = {{20 * MS, 0}, {20 * MS + 1, 2}, {40 * MS, 2}, {40 * MS + 1, 3}, {5 * SECOND, 9}, {100 * SECOND, 9}};
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        open_pool(POOL_DECIDED);
        rounds.before[1] = rival_claims;
        rounds.takes_ns[1] = cases[i].put_ns;
        EXPECT(put(), AREG_OK, "claim, put, pause, look, pause, claim, put");
        assert_int_equal(ballot_of(3).z % BALLOT_STEP_Z, cases[i].digit);
        assert_int_equal(rounds.of[2].hosts.bits, 7);
        assert_true(tag_equal(world.done.tag, ballot_of(1)));
    }
}

static void a_write_stops_being_polite_after_two_pauses(void **)
{
    open_pool(POOL_DECIDED);
    world_hold(0, "012", "k", rival_tag(1), old_value);
    rounds.before[1] = rounds.before[4] = rival_claims;
    EXPECT(put(), AREG_OK, "claim, put, pause, look, pause, claim, put, pause, claim, pause, claim, put");
    expect_read(own_value, ballot_of(1));
}

/* The put reaches only host 0. */
static void rival_claims_the_others(void)
{
    world_promise(0, "12", "k", rival_tag(100000));
}

static void build_on_the_put(const char *hosts, struct attributes attributes)
{
    struct lineage lineage;
    lineage_init_child(&lineage, lineage_slice(&rounds.of[1].lineage), rival_tag(100000));
    lineage_add_attributes(&lineage, &attributes);
    world_hold_lineage(0, hosts, "k", rival_tag(100000), rival_value, &lineage);
}

static void rival_builds_on_the_put(void)
{
    build_on_the_put("012", (struct attributes){0});
}

static void rival_begins_to_build_on_the_put(void)
{
    build_on_the_put("0", (struct attributes){0});
}

static void an_overtaken_put_has_succeeded_once_a_value_that_was_built_on_it_is_complete(void **)
{
    for (unsigned is_complete = 0; is_complete <= 1; is_complete++) {
        open_pool(POOL_DECIDED);
        rounds.before[1] = rival_claims_the_others;
        rounds.before[2] = is_complete ? rival_builds_on_the_put : rival_begins_to_build_on_the_put;
        EXPECT(put_on(TAG_ZERO), AREG_OK,
               is_complete ? "claim, put, pause, look" : "claim, put, pause, look, fetch, put");
        assert_true(tag_equal(world.done.tag, ballot_of(1)));
        expect_read(rival_value, rival_tag(100000));
    }
}

static void an_overtaken_put_that_a_rival_has_ignored_is_stale_or_takes_a_new_version(void **)
{
    open_pool(POOL_DECIDED);
    rounds.before[1] = rival_writes;
    EXPECT(put_on(TAG_ZERO), AREG_ESTALE, "claim, put, pause, look");
    expect_read(rival_value, world.done.tag);
    open_pool(POOL_DECIDED);
    rounds.before[1] = rival_writes;
    rounds.before[4] = rival_claims;
    EXPECT(put(), AREG_OK, "claim, put, pause, look, claim, put, pause, look, pause, claim, put");
    assert_true(tag_equal(world.done.tag, ballot_of(4)));
    expect_read(own_value, ballot_of(4));
}

static bool is_no_late_put(unsigned host_index, const struct request *request)
{
    (void)host_index;
    return request->kind != MESSAGE_PUT_DATA || rounds.count <= 2;
}

static void an_unknown_outcome_names_the_version_only_if_there_is_one(void **)
{
    for (unsigned has_two = 0; has_two <= 1; has_two++) {
        open_pool(POOL_DECIDED);
        rounds.before[1] = has_two ? rival_writes : rival_claims;
        rounds.arrives = is_no_late_put;
        assert_int_equal(rounds_run(within(put(), 50 * MS)), AREG_EMAYBE);
        const struct tag named = has_two ? TAG_ZERO : ballot_of(1);
        assert_true(tag_equal(world.done.tag, named) && tag_equal(world.done.version, named));
    }
}

static void rival_replaces_all_history(void)
{
    struct lineage lineage;
    lineage_init_over_lost(&lineage, rival_tag(100000));
    world_hold_lineage(0, "012", "k", rival_tag(100000), rival_value, &lineage);
}

static void the_outcome_is_unknown_if_the_lineage_may_have_dropped_the_put(void **)
{
    open_pool(POOL_DECIDED);
    rounds.before[1] = rival_replaces_all_history;
    EXPECT(put(), AREG_EMAYBE, "claim, put, pause, look");
    assert_non_null(strstr(world.done.detail, "does not show whether it took effect"));
}

static bool misses_host_0_after_the_put(unsigned host_index, const struct request *request)
{
    (void)request;
    return host_index != 0 || rounds.count <= 2;
}

/* Host 0 has both the base and the put, and a later claim might find them there. */
static void a_write_whose_base_has_vanished_is_stale_only_after_it_has_outvoted_its_own_put(void **)
{
    for (unsigned has_value = 0; has_value <= 1; has_value++) {
        open_pool(POOL_DECIDED);
        world_hold(0, has_value ? "012" : "", "k", rival_tag(100), old_value);
        world_hold(0, "0", "k", rival_tag(200), rival_value);
        rounds.before[1] = rival_claims_the_others;
        rounds.arrives = misses_host_0_after_the_put;
        if (!has_value) {
            EXPECT(put_on(rival_tag(200)), AREG_EMAYBE, "claim, put, pause, look");
            continue;
        }
        EXPECT(put_on(rival_tag(200)), AREG_ESTALE, "claim, put, pause, look, pause, fetch, pause, claim+fetch, put");
        assert_true(tag_equal(world.done.tag, rival_tag(100)));
        assert_int_equal(rounds.of[4].first.claim.needed_bytes, 0);
        assert_true(tag_equal(rounds.of[4].first.claim.newest_max, TAG_ABOVE_ALL));
        expect_read(old_value, rival_tag(100));
    }
}

/* ---------------------------------------------------------------- values that are not complete */

static void an_unfinished_put_is_completed_under_its_own_tag_unless_a_larger_one_is_promised(void **)
{
    static const struct {
        struct tag promised; /* with a `w` of 0, a bound */
        const char *of_get;
        const char *of_stat;
    } cases[] = {
        {{50, 0}, "fetch, put", "look, fetch, put"},
        {{100, RIVAL_W}, "fetch, put", "look, fetch, put"},
        {{200, 0}, "fetch, claim+fetch, put", "look, claim+fetch, put"},
        {{200, RIVAL_W},
         "fetch, pause, fetch, pause, fetch, pause, claim+fetch, put",
         "look, pause, fetch, pause, fetch, pause, claim+fetch, put"},
    };
    for (unsigned i = 0; i < 2 * sizeof cases / sizeof cases[0]; i++) {
        const bool is_own_tag = cases[i / 2].promised.z <= 100;
        open_pool(POOL_TRANSACTIONAL);
        world_hold(0, "0", "k", rival_tag(100), old_value);
        world_promise(0, "12", "k", cases[i / 2].promised);
        EXPECT(i % 2 ? stat : get, AREG_OK, i % 2 ? cases[i / 2].of_stat : cases[i / 2].of_get);
        assert_true(tag_equal(world.done.tag, rival_tag(100)) && world.done.wrote_back);
        assert_int_equal(tag_equal(ballot_of(rounds.count - 1), rival_tag(100)), is_own_tag);
        assert_int_equal(tag_is_zero(last_round()->first.put_data.dead_min), is_own_tag);
        assert_int_equal(voters_has(last_round()->hosts, 0), !is_own_tag);
        assert_true(is_own_tag || !rounds.of[rounds.count - 2].first.claim.is_open);
    }
}

static void a_stale_write_completes_the_value_that_it_reports_under_the_claim_that_it_has(void **)
{
    open_pool(POOL_DECIDED);
    world_hold(0, "0", "k", rival_tag(100), old_value);
    EXPECT(put_on(rival_tag(200)), AREG_ESTALE, "claim, claim+fetch, put");
    assert_true(tag_equal(ballot_of(0), ballot_of(2)) && tag_equal(world.done.tag, rival_tag(100)));
    assert_true(world_holds(0, "012", "k", ballot_of(2), old_value));
}

static void the_read_for_a_timer_leaves_a_larger_tag_and_the_same_value(void **)
{
    const struct client_op inspect = {.kind = CLIENT_GET, .access = {.sees_intents = true, .tag_floor = {500, 1}}};
    open_pool(POOL_TRANSACTIONAL);
    EXPECT(inspect, AREG_ENOTFOUND, "fetch, claim, put");
    assert_true(tag_is_zero(world.done.tag) && ballot_of(2).z > 500);
    EXPECT(inspect, AREG_ENOTFOUND, "fetch");
    open_pool(POOL_TRANSACTIONAL);
    world_hold(0, "012", "k", rival_tag(100), old_value);
    EXPECT(inspect, AREG_OK, "fetch, pause, fetch, pause, fetch, pause, claim+fetch, put");
    assert_true(tag_equal(world.done.tag, rival_tag(100)) && ballot_of(4).z > 500);
}

static void an_expiry_claims_at_once_whatever_the_handle_has_seen(void **)
{
    open_pool(POOL_TRANSACTIONAL);
    world_hold(0, "012", "k", rival_tag(200), old_value);
    EXPECT(stat, AREG_OK, "look");
    const struct client_op expiry = {
        .kind = CLIENT_DEL,
        .access = {.is_conditional = true, .is_expiry = true, .expected_tag = {100, 1}, .tag_floor = {100, 1}}};
    EXPECT(expiry, AREG_ESTALE, "claim");
}

/* ---------------------------------------------------------------- intents */

static const struct attributes intent = {.has_visible_tag = true, .intent.timer_ms = 60000};

static void an_operation_waits_for_an_intent_and_fetches_it_again_only_if_it_is_small(void **)
{
    for (size_t bytes = 16 << 10; bytes <= (16 << 10) + 1; bytes++) {
        struct slice value = value_of(9, bytes);
        const struct {
            struct client_op op;
            const char *story;
        } cases[] = {{get, bytes == 16 << 10 ? "fetch, fetch, pause, fetch" : "fetch, look, pause, look, fetch"},
                     {stat, "look, look, pause, look"},
                     {del, "claim, look, pause, look, claim, put"}};
        for (unsigned i = 0; i < 3; i++) {
            open_pool(POOL_TRANSACTIONAL);
            hold_with("012", rival_tag(100), value, intent);
            rounds.before[2] = rival_writes;
            EXPECT(cases[i].op, AREG_OK, cases[i].story);
            assert_true(i > 0 || world_has_read(rival_value));
        }
        slice_unref(&value);
    }
}

static void the_looks_at_an_intent_slow_down_to_20_ms_if_hosts_do_not_keep_them(void **)
{
    uint64_t pause_ns_max = 0;
    open_pool(POOL_TRANSACTIONAL);
    hold_with("012", rival_tag(100), old_value, intent);
    rounds.before[50] = rival_writes;
    assert_int_equal(rounds_run(stat), AREG_OK);
    for (unsigned i = 2; i <= 50; i++) {
        assert_in_range(rounds.of[i].pause_ns, MS, u64_min(1 + 2 * i, 20) * MS);
        pause_ns_max = u64_max(pause_ns_max, rounds.of[i].pause_ns);
    }
    assert_true(pause_ns_max > 15 * MS);
}

static void a_look_that_hosts_have_kept_is_followed_by_the_next_at_once(void **)
{
    open_pool(POOL_TRANSACTIONAL);
    hold_with("012", rival_tag(100), old_value, intent);
    rounds.takes_ns[1] = rounds.takes_ns[2] = INTENT_WAIT_MS * MS;
    rounds.before[3] = rival_writes;
    EXPECT(stat, AREG_OK, "look, look, look, look");
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(rounds.of[i].first.get_data.awaits_intent, i > 0);
}

static void rival_locks_the_put(void)
{
    build_on_the_put("012", intent);
}

static void rival_begins_to_lock_the_put(void)
{
    build_on_the_put("01", intent);
    world.hosts[1].is_silent = true;
}

static void rival_ends_its_lock(void)
{
    build_on_the_put("2", intent);
}

static void a_write_below_an_intent_has_succeeded_as_soon_as_the_intent_is_complete(void **)
{
    for (unsigned is_complete = 0; is_complete <= 1; is_complete++) {
        open_pool(POOL_TRANSACTIONAL);
        rounds.before[1] = rival_claims_the_others;
        rounds.before[2] = is_complete ? rival_locks_the_put : rival_begins_to_lock_the_put;
        rounds.before[3] = rival_ends_its_lock;
        EXPECT(put(), AREG_OK, is_complete ? "claim, put, pause, look" : "claim, put, pause, look, pause, look");
    }
}

/* ---------------------------------------------------------------- holds */

static struct client_op with_hold(struct client_op op)
{
    op.access.hold = (struct hold_use){.id = 11, .since_ns = world.now_ns, .time_ms = 100};
    return op;
}

static void a_read_with_a_hold_looks_once_more_if_a_claim_lacks_its_put(void **)
{
    open_pool(POOL_TRANSACTIONAL);
    world_hold(0, "012", "k", rival_tag(100), old_value);
    EXPECT(with_hold(get), AREG_OK, "fetch");
    assert_false(rounds.of[0].first.hold.has_others);
    rival_claims();
    EXPECT(get, AREG_OK, "fetch");
    EXPECT(with_hold(get), AREG_OK, "fetch, fetch");
    assert_true(rounds.of[0].first.hold.has_others);
    EXPECT(with_hold(stat), AREG_OK, "look, look");
    EXPECT(with_hold(put_on(rival_tag(50))), AREG_ESTALE, "look");
    EXPECT(with_hold((struct client_op){.kind = CLIENT_GET, .access.sees_intents = true}), AREG_OK, "fetch");
    EXPECT(with_hold(put()), AREG_OK, "claim, put"); /* above the claim that the read has seen */
}

static void a_round_asks_only_a_quorum_unless_it_has_a_hold_or_other_operations_run(void **)
{
    open_pool(POOL_DECIDED);
    EXPECT(put(), AREG_OK, "claim, put");
    EXPECT(put(), AREG_OK, "claim, put");
    assert_int_equal(voters_count(rounds.of[0].hosts), 2);
    EXPECT(stat, AREG_OK, "look");
    assert_int_equal(voters_count(rounds.of[0].hosts), 2);
    EXPECT(with_hold(stat), AREG_OK, "look");
    assert_int_equal(voters_count(rounds.of[0].hosts), 3);
    EXPECT(with_hold(put()), AREG_OK, "claim, put");
    assert_int_equal(voters_count(rounds.of[0].hosts), 3);
    world_submit((struct client_op){.kind = CLIENT_STAT, .is_in_shard = true, .shard = 4096}, "waits for its pool");
    EXPECT(put(), AREG_OK, "claim, put");
    assert_int_equal(voters_count(rounds.of[0].hosts), 3);
}

/* Each fragment is gone before a request for its tag arrives, until the reader has a hold. */
static bool outruns_fetches(unsigned host_index, const struct request *request)
{
    if (request->kind == MESSAGE_PUT_DATA || request->hold.id || world.now_ns > START_NS + 3602 * SECOND)
        return true;
    const char host[] = {(char)('0' + host_index), 0};
    const struct tag tag = rival_tag(1000 * (uint64_t)world.log_count);
    world_hold(0, "012", "k", tag, rival_value);
    world_confirm(0, request->get_data.want == WANT_TAG ? host : "", "k", tag);
    world.now_ns += 5 * MS;
    return true;
}

static bool outruns_after_the_look(unsigned host_index, const struct request *request)
{
    return rounds.count != 2 || request->kind == MESSAGE_CLAIM || outruns_fetches(host_index, request);
}

static void an_overrun_claim_gives_way_to_a_look(void **)
{
    rounds_open(POOL_DECIDED, "rs:3,2", "012");
    world_hold(0, "012", "k", rival_tag(50), own_value);
    world_hold(0, "01", "k", rival_tag(100), old_value);
    world_promise(0, "012", "k", (struct tag){200, 0});
    rounds.arrives = outruns_after_the_look;
    assert_int_equal(rounds_run(get), AREG_OK);
    assert_true(rounds.count == 3 && rounds.of[1].first.kind == MESSAGE_CLAIM);
    assert_int_equal(last_round()->first.kind, MESSAGE_GET_DATA);
    assert_true(world_has_read(rival_value));
}

static void an_overrun_read_asks_for_a_hold_by_itself(void **)
{
    rounds_open(POOL_DECIDED, "rs:3,2", "012");
    const uint64_t begin_ns = world.now_ns;
    rounds.arrives = outruns_fetches;
    assert_int_equal(rounds_run(get), AREG_OK);
    assert_true(world_has_read(rival_value));
    assert_in_range(world.now_ns - begin_ns, 50 * MS, 500 * MS);
}

/* ---------------------------------------------------------------- lost values */

static void only_a_write_without_a_base_replaces_a_lost_value_and_it_leaps_once(void **)
{
    for (unsigned has_rival = 0; has_rival <= 1; has_rival++) {
        open_pool(POOL_DECIDED);
        world_hold(0, "012", "k", rival_tag(100), old_value);
        world_corrupt(0, "01", "k");
        EXPECT(get, AREG_ECORRUPT, "fetch");
        EXPECT(put_on(rival_tag(100)), AREG_ECORRUPT, "claim");
        const uint64_t above_z = has_rival ? 3 * BLIND_LEAP_Z / 10 * 10 : BLIND_LEAP_Z;
        world_promise(0, has_rival ? "2" : "", "k", rival_tag(above_z));
        EXPECT(put(), AREG_OK, has_rival ? "claim, pause, claim, put" : "claim, claim, put");
        const struct tag tag = world.done.tag;
        assert_in_range(tag.z, above_z, above_z + 1000);
        assert_true(tag_equal(lineage_horizon(lineage_slice(&last_round()->lineage)), tag_before(tag)));
        assert_true(tag_is_zero(last_round()->first.put_data.dead_min));
        expect_read(own_value, tag);
    }
}

static void a_write_over_too_few_fragments_needs_no_leap(void **)
{
    enum { UNSEEN, SEEN, OPEN };
    for (unsigned way = UNSEEN; way <= OPEN; way++) {
        rounds_open(way == OPEN ? POOL_TRANSACTIONAL : POOL_DECIDED, "rs:3,3", "012");
        world_hold(0, "012", "k", rival_tag(100), old_value);
        world_corrupt(0, "0", "k");
        struct client_op op = put();
        op.access.tag_floor = way == SEEN ? rival_tag(100) : TAG_ZERO;
        EXPECT(op, AREG_OK, way == UNSEEN ? "claim, claim, put" : "claim, put");
        assert_in_range(world.done.tag.z, 101, 200);
        expect_read(own_value, world.done.tag);
    }
}

static void a_write_over_a_lost_value_needs_a_granted_claim_too(void **)
{
    rounds_open(POOL_DECIDED, "rs:3,3", "012");
    world_hold(0, "012", "k", rival_tag(100), old_value);
    rival_claims();
    world_corrupt(0, "0", "k");
    struct client_op op = put();
    op.access.tag_floor = rival_tag(100);
    EXPECT(op, AREG_OK, "claim, pause, claim, put");
}

static void lose_two_records(void)
{
    world_corrupt(0, "01", "k");
}

static void a_claim_that_finds_the_value_lost_declares_no_tag_dead(void **)
{
    open_pool(POOL_DECIDED);
    world_hold(0, "012", "k", rival_tag(100), old_value);
    rounds.before[1] = lose_two_records;
    EXPECT(put(), AREG_OK, "claim, claim, pause, claim, put");
    assert_true(tag_is_zero(last_round()->first.put_data.dead_min) && world.done.tag.z > BLIND_LEAP_Z);
}

/* ---------------------------------------------------------------- readers */

static bool settle_as_found(unsigned host_index, const struct request *request)
{
    if (request->kind == MESSAGE_SETTLE)
        world_forge(WORLD_CLIENT, host_index, request)->settle.result = SETTLED_SAME;
    return request->kind != MESSAGE_SETTLE;
}

static void open_as_reader(void)
{
    open_pool(POOL_TRANSACTIONAL);
    for (unsigned i = 0; i < 3; i++) {
        client_peer_down(world.client, world.now_ns, world_peer(i));
        client_peer_proved(world.client, world_peer(i), &world.cluster.hosts[i].id, ROLE_READ);
        client_peer_up(world.client, world.now_ns, world_peer(i));
    }
    rounds.arrives = settle_as_found;
}

static void a_reader_leaves_an_unfinished_put_to_a_host_and_waits_for_an_unfinished_intent(void **)
{
    for (uint64_t visible_z = 0; visible_z <= 50; visible_z += 50) {
        const struct tag visible = visible_z ? rival_tag(visible_z) : TAG_ZERO;
        open_as_reader();
        hold_with("0", rival_tag(100), old_value,
                  (struct attributes){.has_visible_tag = true, .visible_tag = visible, .ttl_ms = 9000});
        EXPECT(get, AREG_OK, "fetch, settle");
        assert_true(tag_equal(last_round()->first.settle.tag, rival_tag(visible_z ? visible_z : 100)));
        assert_true(world_has_read(old_value) && world.done.ttl_left_ms > 0);
    }
    for (unsigned is_complete = 0; is_complete <= 1; is_complete++) {
        open_as_reader();
        hold_with(is_complete ? "012" : "0", rival_tag(100), old_value, intent);
        rounds.before[1] = rival_writes;
        EXPECT(((struct client_op){.kind = CLIENT_GET, .access.sees_intents = true}), AREG_OK,
               is_complete ? "fetch" : "fetch, fetch");
    }
    open_as_reader();
    world_hold(0, "012", "k", rival_tag(100), old_value);
    EXPECT(stat, AREG_OK, "look");
    EXPECT(put_on(rival_tag(50)), AREG_ESTALE, "claim"); /* Real hosts deny that claim. */
}

static void only_a_transaction_completes_an_intent(void **)
{
    open_pool(POOL_TRANSACTIONAL);
    hold_with("0", rival_tag(100), old_value, intent);
    EXPECT(((struct client_op){.kind = CLIENT_GET, .access.sees_intents = true}), AREG_OK, "fetch, put");
}

#define TEST(name) cmocka_unit_test_teardown(name, rounds_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_write_claims_and_puts_and_a_read_takes_one_round),
        TEST(a_register_that_the_handle_has_not_seen_costs_a_round_unless_the_claim_is_open),
        TEST(the_first_ballot_is_above_the_tag_floor_and_above_a_base_that_is_plausible),
        TEST(a_stale_write_leaves_no_promise_and_claims_nothing_once_it_knows_better),
        TEST(a_put_declares_the_tags_between_the_found_one_and_its_ballot_dead),
        TEST(a_write_fails_when_no_ballot_is_left),
        TEST(a_write_that_needs_a_transactional_pool_leaves_no_promise),
        TEST(a_value_of_a_later_release_is_neither_read_nor_replaced),
        TEST(a_write_pauses_for_a_promise_without_its_put_and_after_its_second_denial),
        TEST(pauses_and_the_steps_of_ballots_are_random_and_grow_up_to_a_limit),
        TEST(neither_an_outage_nor_a_near_deadline_is_spent_in_pauses),
        TEST(a_rival_gets_the_time_that_its_ballot_asks_for),
        TEST(a_rival_gets_that_time_once_and_at_most_half_of_what_is_left),
        TEST(an_overtaken_put_keeps_its_version_and_asks_for_twice_its_time),
        TEST(a_write_stops_being_polite_after_two_pauses),
        TEST(an_overtaken_put_has_succeeded_once_a_value_that_was_built_on_it_is_complete),
        TEST(an_overtaken_put_that_a_rival_has_ignored_is_stale_or_takes_a_new_version),
        TEST(an_unknown_outcome_names_the_version_only_if_there_is_one),
        TEST(the_outcome_is_unknown_if_the_lineage_may_have_dropped_the_put),
        TEST(a_write_whose_base_has_vanished_is_stale_only_after_it_has_outvoted_its_own_put),
        TEST(an_unfinished_put_is_completed_under_its_own_tag_unless_a_larger_one_is_promised),
        TEST(a_stale_write_completes_the_value_that_it_reports_under_the_claim_that_it_has),
        TEST(the_read_for_a_timer_leaves_a_larger_tag_and_the_same_value),
        TEST(an_expiry_claims_at_once_whatever_the_handle_has_seen),
        TEST(an_operation_waits_for_an_intent_and_fetches_it_again_only_if_it_is_small),
        TEST(the_looks_at_an_intent_slow_down_to_20_ms_if_hosts_do_not_keep_them),
        TEST(a_look_that_hosts_have_kept_is_followed_by_the_next_at_once),
        TEST(a_write_below_an_intent_has_succeeded_as_soon_as_the_intent_is_complete),
        TEST(a_read_with_a_hold_looks_once_more_if_a_claim_lacks_its_put),
        TEST(a_round_asks_only_a_quorum_unless_it_has_a_hold_or_other_operations_run),
        TEST(an_overrun_claim_gives_way_to_a_look),
        TEST(an_overrun_read_asks_for_a_hold_by_itself),
        TEST(only_a_write_without_a_base_replaces_a_lost_value_and_it_leaps_once),
        TEST(a_write_over_too_few_fragments_needs_no_leap),
        TEST(a_write_over_a_lost_value_needs_a_granted_claim_too),
        TEST(a_claim_that_finds_the_value_lost_declares_no_tag_dead),
        TEST(a_reader_leaves_an_unfinished_put_to_a_host_and_waits_for_an_unfinished_intent),
        TEST(only_a_transaction_completes_an_intent),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
