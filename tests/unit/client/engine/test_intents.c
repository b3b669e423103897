/*
 * Intents: writes on versions, operations that wait, follow-up puts, and restored tags.
 */
#include "core/cluster/floor.h"
#include "tests/unit/fixture/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static const struct client_op get = {.kind = CLIENT_GET};
static const struct client_op inspect = {.kind = CLIENT_GET, .access.sees_intents = true};
static const struct client_op force = {.kind = CLIENT_DEL, .access.sees_intents = true};

static struct slice old_value;
static struct slice intent_value; /* too large to be fetched at each look */

struct state {
    struct tag tag;
    struct tag version;
    bool is_absent;
};

static int open_world(void **)
{
    old_value = value_of(1, 100);
    intent_value = value_of(2, 50000);
    world_open_pool((struct pool){.kind = POOL_TRANSACTIONAL, .delta = 8}, "rs:5,3", "01234");
    return 0;
}

static int close_world(void **)
{
    world_close();
    slice_unref(&old_value);
    slice_unref(&intent_value);
    return 0;
}

static struct state read_state(void)
{
    const enum areg_error error = world_do(inspect, "k");
    assert_true(error == AREG_OK || error == AREG_ENOTFOUND);
    return (struct state){world.done.tag, world.done.version, error == AREG_ENOTFOUND};
}

static struct state put_old(void)
{
    assert_int_equal(world_do((struct client_op){.kind = CLIENT_PUT, .access.value = old_value}, "k"), AREG_OK);
    return read_state();
}

static struct client_op lock_op(struct state state)
{
    return (struct client_op){.kind = CLIENT_PUT,
                              .access = {.value = intent_value,
                                         .is_conditional = true,
                                         .is_on_version = true,
                                         .expected_tag = state.version,
                                         .has_visible_tag = true,
                                         .visible_tag = state.tag,
                                         .intent = {.timer_ms = 1000, .was_absent = state.is_absent}}};
}

/* Returns the state with the version of the lock. */
static struct state lock(struct state state)
{
    assert_int_equal(world_do(lock_op(state), "k"), AREG_OK);
    state.version = world.done.version;
    return state;
}

static struct client_op rollback_op(struct state locked)
{
    struct client_op op = lock_op(locked);
    op.kind = locked.is_absent ? CLIENT_DEL : CLIENT_PUT;
    op.access.value = locked.is_absent ? (struct slice){0} : old_value;
    op.access.intent = (struct intent_mark){0};
    op.access.is_unlocking = true;
    return op;
}

static unsigned install_next(void)
{
    const unsigned next = world_describe(world.config_count - 1, "rs:5,3", "01234");
    world_install(next, "01234");
    return next;
}

static void move_and_finalize(unsigned next)
{
    const struct client_op op = {.kind = CLIENT_MOVE,
                                 .move = {.source = world.descriptors[next - 1], .target = world.descriptors[next]}};
    assert_int_equal(world_do(op, "k"), AREG_OK);
    world_finalize(next, "01234");
}

static bool puts_reach_only_host_0(unsigned host_index, const struct request *request)
{
    return host_index == 0 || request->kind != MESSAGE_PUT_DATA;
}

static bool puts_miss_two_hosts(unsigned host_index, const struct request *request)
{
    return host_index < 3 || request->kind != MESSAGE_PUT_DATA;
}

/* Returns the tag of its entry on host 0. */
static struct tag abandon(struct client_op op, bool (*on_request)(unsigned, const struct request *))
{
    world.on_request = on_request;
    op.deadline_ns = world.now_ns + 50 * MS;
    assert_int_equal(world_do(op, "k"), AREG_EMAYBE);
    world.on_request = NULL;
    return world_newest(0, 0, "k")->tag;
}

/* ---------------------------------------------------------------- versions */

static void a_rollback_restores_the_tag_but_not_the_version(void **state)
{
    (void)state;
    const struct state before = put_old();
    const struct state locked = lock(before);
    assert_true(tag_equal(read_state().tag, before.tag));
    assert_true(world_has_read(intent_value) && tag_equal(world.done.version, locked.version));
    assert_int_equal(world.done.intent.timer_ms, 1000);
    struct client_op op = rollback_op(locked);
    op.access.ttl_ms = 4000;
    assert_int_equal(world_do(op, "k"), AREG_OK);
    assert_true(tag_equal(read_state().tag, before.tag));
    assert_true(world_has_read(old_value) && world.done.intent.timer_ms == 0);
    assert_in_range(world.done.ttl_left_ms, 3900, 4001);
    assert_int_equal(world_do(lock_op(before), "k"), AREG_ESTALE);
    assert_int_equal(world_do(rollback_op(locked), "k"), AREG_ESTALE);
    op = (struct client_op){.kind = CLIENT_DEL, .access = {.is_conditional = true, .expected_tag = before.tag}};
    assert_int_equal(world_do(op, "k"), AREG_OK);
}

static void put_for(uint64_t ttl_ms)
{
    assert_int_equal(
        world_do((struct client_op){.kind = CLIENT_PUT, .access = {.value = old_value, .ttl_ms = ttl_ms}}, "k"),
        AREG_OK);
}

/* Each step takes 100 ms, of which the client knows nothing. Returns the time that is left. */
static uint64_t lock_and_roll_back(void)
{
    const struct state before = read_state();
    const uint64_t left_ms = world.done.ttl_left_ms;
    world.now_ns += 100 * MS;
    struct client_op op = rollback_op(lock(before));
    op.access.ttl_ms = left_ms;
    world.now_ns += 100 * MS;
    assert_int_equal(world_do(op, "k"), AREG_OK);
    read_state();
    return world.done.ttl_left_ms;
}

static void a_ttl_runs_on_under_locks_that_are_rolled_back(void **)
{
    put_for(2100);
    for (uint64_t left_ms = 1900; left_ms >= 200; left_ms -= 200)
        assert_in_range(lock_and_roll_back(), left_ms - 5, left_ms + 5);
    lock_and_roll_back();
    assert_in_range(lock_and_roll_back(), 1, 2);
}

static bool puts_miss_host_0(unsigned host_index, const struct request *request)
{
    return host_index != 0 || (request->kind != MESSAGE_PUT_DATA && request->kind != MESSAGE_CONFIRM);
}

static void a_host_that_has_missed_a_renewal_does_not_go_on_with_the_old_ttl(void **)
{
    put_for(1000);
    const struct client_op renewal = {.kind = CLIENT_PUT,
                                      .access = {.value = old_value,
                                                 .ttl_ms = 9000,
                                                 .is_renewal = true,
                                                 .is_conditional = true,
                                                 .expected_tag = world.done.tag}};
    world.on_request = puts_miss_host_0;
    assert_int_equal(world_do(renewal, "k"), AREG_OK);
    world.on_request = NULL;
    lock_and_roll_back();
    assert_in_range(world_newest(0, 0, "k")->ttl_left_ms, 8800, 9005);
}

static void an_intent_shows_what_is_left_of_its_timer(void **)
{
    lock(put_old());
    world.now_ns += 300 * MS;
    assert_int_equal(world_do((struct client_op){.kind = CLIENT_PUT, .access.value = old_value}, "other"), AREG_OK);
    read_state();
    assert_in_range(world.done.ttl_left_ms, 695, 705);
}

static void a_second_lock_is_stale_at_once(void **state)
{
    (void)state;
    const struct state before = put_old();
    const struct state locked = lock(before);
    const uint64_t begin_ns = world.now_ns;
    assert_int_equal(world_do(lock_op(before), "k"), AREG_ESTALE);
    assert_true(tag_equal(world.done.version, locked.version) && world.done.intent.timer_ms > 0);
    assert_int_equal(world.now_ns, begin_ns);
}

static void attributes_that_hosts_would_refuse_are_invalid(void **)
{
    const struct client_op valid = lock_op(put_old());
    struct client_op ops[] = {valid, valid, valid, valid};
    ops[0].access.is_conditional = false;
    ops[1].access.visible_tag.z++;
    ops[2].access.intent.timer_ms = INTENT_TIMER_MS_MAX + 1;
    ops[3].kind = CLIENT_DEL;
    ops[3].access.value = (struct slice){0};
    for (size_t i = 0; i < sizeof ops / sizeof ops[0]; i++) {
        uint64_t id;
        ops[i].key = slice_borrow("k", 1);
        assert_int_equal(client_submit(world.client, world.now_ns, &ops[i], &id), AREG_EINVAL);
    }
}

static void full_hosts_refuse_a_lock_but_accept_its_commit(void **state)
{
    (void)state;
    const struct state locked = lock(put_old());
    for (unsigned i = 0; i < 5; i++)
        store_set_quota(world_host(i)->store, 1, 0);
    assert_int_equal(world_do(lock_op((struct state){.is_absent = true}), "other"), AREG_EFULL);
    struct client_op commit = lock_op(locked);
    commit.access.is_unlocking = true;
    assert_int_equal(world_do(commit, "k"), AREG_OK);
}

/* ---------------------------------------------------------------- waiting */

static void assert_all_kinds_wait(void)
{
    static const enum client_op_kind kinds[] = {CLIENT_GET, CLIENT_STAT, CLIENT_PUT, CLIENT_DEL};
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        const struct client_op op = {.kind = kinds[i], .deadline_ns = world.now_ns + 1000 * MS};
        const uint64_t id = world_submit(op, "k");
        assert_false(world_run(id, world.now_ns));
        world_clear_log();
        world.traffic = (struct traffic){0};
        assert_true(world_run(id, UINT64_MAX));
        assert_int_equal(world.done.error, AREG_EUNAVAIL);
        assert_non_null(strstr(world.done.detail, "a transaction has locked the key"));
        assert_in_range(world.done.rounds, 50, 200);
        assert_int_equal(world_count(0, MESSAGE_CLAIM, -1) + world_count(0, MESSAGE_PUT_DATA, -1), 0);
        assert_true(world.traffic.bytes_answered < intent_value.bytes);
    }
}

static void other_operations_only_look_until_their_deadline(void **)
{
    lock(put_old());
    assert_all_kinds_wait();
}

static void nobody_completes_an_intent_by_waiting_for_it(void **)
{
    abandon(lock_op(put_old()), puts_miss_two_hosts);
    world.hosts[4].is_silent = true; /* So every quorum can decode it. */
    client_peer_down(world.client, world.now_ns, world_peer(4));
    assert_all_kinds_wait();
    for (unsigned i = 0; i < 4; i++) {
        client_peer_proved(world.client, world_peer(i), &world.cluster.hosts[i].id, ROLE_READ);
        client_peer_up(world.client, world.now_ns, world_peer(i));
    }
    for (unsigned sees_intents = 0; sees_intents <= 1; sees_intents++) {
        const struct client_op op = {
            .kind = CLIENT_GET, .access.sees_intents = sees_intents, .deadline_ns = world.now_ns + 200 * MS};
        assert_int_equal(world_do(op, "k"), AREG_EUNAVAIL);
        assert_int_equal(world_count(0, MESSAGE_SETTLE, -1), 0);
    }
}

static void a_rollback_passes_the_waiting_operations_of_its_handle(void **state)
{
    (void)state;
    const struct client_op put = {.kind = CLIENT_PUT, .access.value = old_value};
    for (unsigned is_put = 0; is_put <= 1; is_put++) {
        const struct state locked = lock(put_old());
        const uint64_t id = world_submit(is_put ? put : get, "k");
        assert_false(world_run(id, world.now_ns + 100 * MS));
        const uint64_t rollback_id = world_submit(rollback_op(locked), "k");
        assert_true(world_run(rollback_id, world.now_ns + 1000 * MS) && world.done.error == AREG_OK);
        assert_true(world_run(id, world.now_ns + 20 * MS) && world.done.error == AREG_OK);
        assert_true(is_put || (world_has_read(old_value) && tag_equal(world.done.tag, locked.tag)));
    }
}

static void a_forced_delete_frees_a_key(void **state)
{
    (void)state;
    const struct state locked = lock(put_old());
    assert_int_equal(world_do(force, "k"), AREG_OK);
    assert_int_equal(world_do(rollback_op(locked), "k"), AREG_ESTALE);
    assert_int_equal(world_do(get, "k"), AREG_ENOTFOUND);
}

static void an_intent_holds_before_and_after_its_move(void **state)
{
    (void)state;
    const struct state locked = lock(put_old());
    const unsigned next = install_next();
    const uint64_t id = world_submit(get, "k");
    assert_false(world_run(id, world.now_ns + 100 * MS));
    move_and_finalize(next);
    assert_false(world_run(id, world.now_ns + 100 * MS));
    assert_int_equal(world_do(rollback_op(locked), "k"), AREG_OK);
    assert_true(world_run(id, world.now_ns + 20 * MS) && world_has_read(old_value));
}

/* ---------------------------------------------------------------- follow-up puts */

static void two_writes_after_a_lock_need_no_claim(void **state)
{
    (void)state;
    struct state locked = lock(put_old());
    for (unsigned i = 0; i < 3; i++) {
        struct client_op op = lock_op(locked);
        op.access.is_unlocking = true;
        assert_int_equal(world_do(force, "other"), AREG_OK);
        const struct tag between = world.done.version;
        world_clear_log();
        assert_int_equal(world_do(op, "k"), AREG_OK);
        assert_int_equal(world.done.rounds, i < 2 ? 1 : 2);
        assert_int_equal(tag_equal(tag_before(world.done.version), locked.version), i < 2);
        assert_true(world.done.version.w != between.w);
        locked.version = world.done.version;
    }
}

static struct client_op trailing_op(struct state locked)
{
    struct client_op op = rollback_op(locked);
    op.access.may_trail = true;
    return op;
}

static void a_trailing_put_answers_before_any_host_and_takes_no_room(void **)
{
    const unsigned room = client_room(world.client);
    for (unsigned i = 0; i < 3; i++) {
        world_submit(trailing_op(lock(put_old())), "k");
        assert_true(client_next_done(world.client, &world.done));
        assert_int_equal(world.done.error, AREG_EMAYBE);
        assert_true(client_is_trailing(world.client));
        assert_int_equal(client_room(world.client), room);
        client_check(world.client);
        world_settle();
        assert_false(client_is_trailing(world.client) || client_has_done(world.client));
        assert_int_equal(world_do(get, "k"), AREG_OK);
        assert_true(world_has_read(old_value));
    }
}

static void a_get_after_a_trailing_put_waits_for_it_and_takes_one_round(void **)
{
    world_submit(trailing_op(lock(put_old())), "k");
    assert_true(client_next_done(world.client, &world.done));
    const uint64_t id = world_submit(get, "k");
    world_clear_log();
    world_exchange((struct voters){0});
    assert_int_equal(world_count(0, MESSAGE_GET_DATA, -1), 0);
    assert_true(world_run(id, world.now_ns + 1));
    assert_true(world_has_read(old_value));
    assert_int_equal(world.done.rounds, 1);
}

static void a_change_of_the_pool_ends_a_trailing_put(void **)
{
    world_submit(trailing_op(lock(put_old())), "k");
    assert_true(client_next_done(world.client, &world.done));
    assert_int_equal(client_use_pool(world.client, NULL), AREG_OK);
    assert_false(client_is_trailing(world.client) || client_has_done(world.client));
}

static void a_put_that_is_large_or_needs_a_claim_does_not_trail(void **)
{
    struct client_op op = trailing_op(lock(put_old()));
    op.access.value = intent_value;
    assert_int_equal(world_do(op, "k"), AREG_OK);
    assert_int_equal(world.done.rounds, 1);
    op = trailing_op(put_old());
    world.now_ns += SECOND; /* too late for a direct put */
    assert_int_equal(world_do(op, "k"), AREG_OK);
    assert_int_equal(world.done.rounds, 2);
}

static void an_overtaken_follow_up_put_claims(void **state)
{
    (void)state;
    const struct state locked = lock(put_old());
    const struct request claim = {.kind = MESSAGE_CLAIM,
                                  .key = slice_borrow("k", 1),
                                  .claim = {.ballot = {locked.version.z + 10, 1}, .newest_max = TAG_ABOVE_ALL}};
    for (unsigned i = 1; i < 5; i++)
        assert_int_equal(world_request(0, i, claim), REPLY_OK);
    assert_int_equal(world_do(rollback_op(locked), "k"), AREG_OK);
    assert_true(world.done.rounds > 2);
    assert_int_equal(world_do(get, "k"), AREG_OK);
    assert_true(world_has_read(old_value));
}

static void a_follow_up_put_loses_against_an_earlier_write(void **state)
{
    (void)state;
    const struct state locked = lock(put_old());
    world_hold(0, "1234", "k", (struct tag){locked.version.z + 1, 1}, intent_value);
    assert_int_equal(world_do(rollback_op(locked), "k"), AREG_ESTALE);
}

static void no_put_follows_up_in_a_successor(void **state)
{
    (void)state;
    const struct state locked = lock(put_old());
    world_hold(0, "01234", "k", (struct tag){locked.version.z + 1, 1}, intent_value);
    const unsigned next = install_next();
    world_clear_log();
    assert_int_equal(world_do(rollback_op(locked), "k"), AREG_ESTALE);
    for (unsigned i = 0; i < world.log_count; i++)
        if (world.log[i].kind == MESSAGE_PUT_DATA && world.log[i].config_index == (int)next)
            assert_true(world.log[i].tag.z > locked.version.z);
}

/* ---------------------------------------------------------------- absent keys */

static void an_absent_key_shows_its_floor_tag_after_a_rollback(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 3; i++) {
        const struct state before = read_state();
        assert_true(before.is_absent && tag_equal(before.tag, config_floor(&world.configs[i])));
        assert_int_equal(world_do(rollback_op(lock(before)), "k"), AREG_OK);
        assert_true(tag_equal(read_state().tag, before.tag));
        assert_int_equal(world_do(lock_op(before), "k"), AREG_ESTALE);
        struct client_op create = {.kind = CLIENT_DEL, .access.is_conditional = true};
        create.access.expected_tag = i == 1 ? before.tag : TAG_ZERO;
        assert_int_equal(world_do(create, "k"), AREG_OK);
        move_and_finalize(install_next());
    }
}

static void a_deleted_key_shows_its_tag_after_a_rollback_until_the_floor_passes_it(void **state)
{
    (void)state;
    assert_int_equal(world_do(force, "k"), AREG_OK);
    const struct state before = read_state();
    struct client_op op = rollback_op(lock(before));
    op.access.tag_floor.z = 2 * FLOOR_Z_MIN; /* The version stays above the next floor. */
    assert_int_equal(world_do(op, "k"), AREG_OK);
    assert_true(!tag_is_floor(before.tag) && tag_equal(read_state().tag, before.tag));
    move_and_finalize(install_next());
    const struct state after = read_state();
    assert_true(tag_equal(after.tag, config_floor(&world.configs[1])) && tag_compare(after.version, after.tag) > 0);
    assert_int_equal(world_do((struct client_op){.kind = CLIENT_PUT, .access.is_conditional = true}, "k"), AREG_OK);
}

static void the_read_for_a_timer_outvotes_an_abandoned_lock_and_keeps_the_tag(void **state)
{
    (void)state;
    for (unsigned has_value = 0; has_value <= 1; has_value++) {
        const struct state before = has_value ? put_old() : read_state();
        struct client_op op = inspect;
        op.access.tag_floor = abandon(lock_op(before), puts_reach_only_host_0);
        assert_int_equal(world_do(op, "k"), has_value ? AREG_OK : AREG_ENOTFOUND);
        assert_true(tag_equal(world.done.tag, before.tag) && (!has_value || world_has_read(old_value)));
        world_settle();
        assert_true(tag_compare(world_newest(0, 4, "k")->tag, op.access.tag_floor) > 0);
        assert_true(tag_equal(read_state().tag, before.tag));
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_world, close_world)

static void with_handoffs_the_check_of_a_fresh_lock_takes_one_round(void **state)
{
    (void)state;
    world_close();
    world_open_pool((struct pool){.kind = POOL_TRANSACTIONAL, .delta = 8}, "ec:3+2", "01234");
    const struct state locked = lock(read_state());
    assert_int_equal(world_do((struct client_op){.kind = CLIENT_STAT, .access.sees_intents = true}, "k"), AREG_OK);
    assert_true(tag_equal(world.done.version, locked.version));
    assert_int_equal(world.done.rounds, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_rollback_restores_the_tag_but_not_the_version),
        TEST(a_ttl_runs_on_under_locks_that_are_rolled_back),
        TEST(a_host_that_has_missed_a_renewal_does_not_go_on_with_the_old_ttl),
        TEST(an_intent_shows_what_is_left_of_its_timer),
        TEST(a_second_lock_is_stale_at_once),
        TEST(attributes_that_hosts_would_refuse_are_invalid),
        TEST(full_hosts_refuse_a_lock_but_accept_its_commit),
        TEST(other_operations_only_look_until_their_deadline),
        TEST(nobody_completes_an_intent_by_waiting_for_it),
        TEST(a_rollback_passes_the_waiting_operations_of_its_handle),
        TEST(a_forced_delete_frees_a_key),
        TEST(an_intent_holds_before_and_after_its_move),
        TEST(two_writes_after_a_lock_need_no_claim),
        TEST(a_trailing_put_answers_before_any_host_and_takes_no_room),
        TEST(a_get_after_a_trailing_put_waits_for_it_and_takes_one_round),
        TEST(a_change_of_the_pool_ends_a_trailing_put),
        TEST(a_put_that_is_large_or_needs_a_claim_does_not_trail),
        TEST(an_overtaken_follow_up_put_claims),
        TEST(a_follow_up_put_loses_against_an_earlier_write),
        TEST(no_put_follows_up_in_a_successor),
        TEST(an_absent_key_shows_its_floor_tag_after_a_rollback),
        TEST(a_deleted_key_shows_its_tag_after_a_rollback_until_the_floor_passes_it),
        TEST(the_read_for_a_timer_outvotes_an_abandoned_lock_and_keeps_the_tag),
        TEST(with_handoffs_the_check_of_a_fresh_lock_takes_one_round),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
