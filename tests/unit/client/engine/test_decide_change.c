/* The rounds of reads, writes, moves and rescues while a decided configuration is pending. */
#include "core/cluster/floor.h"
#include "rounds.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const struct tag OLD = {100, RIVAL_W};

static void install(const char *code, const char *hosts)
{
    world_install(world_describe(0, code, hosts), "012");
}

/* The old value is on all members of the predecessor. The client has met the successor, which is empty. */
static void open_change(enum pool_kind kind, bool is_confirmed)
{
    rounds_open(kind, "rs:3,1", "012");
    world_hold(0, "012", "k", OLD, old_value);
    world_confirm(0, is_confirmed ? "012" : "", "k", OLD);
    install("rs:3,1", "012");
}

static struct client_op move_by(const struct rescue_order *order)
{
    return (struct client_op){.kind = CLIENT_MOVE,
                              .move = {.source = world.descriptors[0], .target = world.descriptors[1], .order = order}};
}

/* The old version, under the ballot of a move that has reached only these members. */
static void hold_moved(const char *hosts, struct tag version)
{
    struct lineage lineage;
    lineage_init_child(&lineage, (struct slice){0}, version);
    world_hold_lineage(1, hosts, "k", rival_tag(500), old_value, &lineage);
}

static struct tag last_version(void)
{
    return lineage_version(lineage_slice(&last_round()->lineage), ballot_of(rounds.count - 1));
}

/* ---------------------------------------------------------------- reads */

static void a_read_returns_a_confirmed_value_of_the_predecessor_and_moves_any_other(void **)
{
    open_change(POOL_DECIDED, true);
    assert_int_equal(world_do(put(), "another"), AREG_OK); /* The read takes over the slot of this write. */
    EXPECT(get, AREG_OK, "fetch & old");
    assert_true(world_has_read(old_value));
    EXPECT(stat, AREG_OK, "look & old");
    open_change(POOL_DECIDED, false);
    EXPECT(get, AREG_OK, "old fetch, fetch & old, claim, put");
    assert_true(world_has_read(old_value) && tag_equal(world.done.tag, OLD) && tag_equal(last_version(), OLD));
    open_change(POOL_DECIDED, false);
    EXPECT(stat, AREG_OK, "old look, look & old, old fetch, claim, put");
    assert_true(world_holds(1, "012", "k", ballot_of(rounds.count - 1), old_value));
}

static void a_read_leaves_the_successor_to_a_rival_for_two_pauses(void **)
{
    open_change(POOL_DECIDED, false);
    rival_claims();
    EXPECT(get, AREG_OK, "old fetch, fetch & old, pause, fetch, pause, fetch, pause, claim, put");
    open_change(POOL_DECIDED, false);
    rival_claims();
    rounds.before[2] = rival_writes;
    EXPECT(get, AREG_OK, "old fetch, fetch & old, pause, fetch");
    assert_true(world_has_read(rival_value));
}

static void a_read_with_a_hold_asks_the_predecessor_again_after_its_second_look(void **)
{
    struct client_op op = get;
    op.access.hold = (struct hold_use){.id = 11, .time_ms = 100};
    open_change(POOL_DECIDED, false);
    rival_claims();
    EXPECT(op, AREG_OK, "old fetch, fetch & old, pause, fetch, fetch, old fetch, pause, fetch, pause, claim, put");
    assert_true(world_has_read(old_value));
}

static void the_promises_of_the_predecessor_mean_nothing_in_the_successor(void **)
{
    rounds_open(POOL_DECIDED, "rs:3,1", "012");
    world_hold(0, "012", "k", OLD, old_value);
    rival_claims();
    install("rs:3,1", "012");
    EXPECT(get, AREG_OK, "old fetch, fetch & old, claim, put");
    assert_true(ballot_of(3).z < 1000);
}

static unsigned last_round_of_host_0;

static bool host_0_falls_silent(unsigned host_index, const struct request *request)
{
    (void)request;
    return host_index != 0 || rounds.count <= last_round_of_host_0;
}

static void an_abandoned_write_may_be_gone_when_it_is_to_be_fetched(void **)
{
    rounds_open(POOL_DECIDED, "rs:3,1", "012");
    world_hold(0, "0", "k", OLD, old_value);
    install("rs:3,1", "012");
    last_round_of_host_0 = 2;
    rounds.arrives = host_0_falls_silent;
    EXPECT(stat, AREG_ENOTFOUND, "old look, look & old, old fetch");
    open_change(POOL_DECIDED, true);
    world_hold(1, "0", "k", rival_tag(500), rival_value);
    last_round_of_host_0 = 2;
    rounds.arrives = host_0_falls_silent;
    EXPECT(put_on(rival_tag(50)), AREG_ESTALE, "old claim, claim & old, fetch");
    assert_true(tag_equal(world.done.tag, OLD));
}

static void damage_the_predecessor(void)
{
    world_damage(0, "01", "k");
    world.hosts[2].is_silent = true;
}

static void a_read_waits_for_a_dead_member_of_the_predecessor_only_if_it_needs_its_fragment(void **)
{
    for (unsigned is_moved = 0; is_moved <= 1; is_moved++) {
        rounds_open(POOL_DECIDED, "rs:3,1", "012");
        world_hold(0, "012", "k", OLD, old_value);
        install("rs:3,1", "345");
        hold_moved(is_moved ? "3" : "", OLD);
        client_peer_down(world.client, world.now_ns, world_peer(2));
        rounds.before[1] = damage_the_predecessor;
        rounds.takes_ns[1] = 2 * SECOND;
        struct client_op op = get;
        op.deadline_ns = world.now_ns + 5 * SECOND;
        assert_int_equal(rounds_run(op), is_moved ? AREG_OK : AREG_EUNAVAIL);
    }
}

static void an_unfinished_move_needs_no_put_if_the_predecessor_has_confirmed_its_version(void **)
{
    open_change(POOL_DECIDED, true);
    hold_moved("0", OLD);
    EXPECT(get, AREG_OK, "old fetch, fetch & old, old fetch");
    assert_true(world_has_read(old_value) && tag_equal(world.done.tag, OLD));
    assert_int_equal(flush_confirmations().bits, 0);
    open_change(POOL_DECIDED, false);
    hold_moved("0", OLD);
    EXPECT(get, AREG_OK, "old fetch, fetch & old, old fetch, put");
    open_change(POOL_DECIDED, true);
    hold_moved("0", rival_tag(300));
    EXPECT(get, AREG_OK, "old fetch, fetch & old, old fetch, put");
    open_change(POOL_DECIDED, true);
    world_hold(1, "0", "k", rival_tag(500), rival_value);
    EXPECT(get, AREG_OK, "old fetch, fetch & old, put");
}

static void a_read_compares_only_once(void **)
{
    open_change(POOL_DECIDED, false);
    hold_moved("0", OLD);
    rival_claims();
    EXPECT(get, AREG_OK, "old fetch, fetch & old, old fetch, pause, fetch, pause, fetch, pause, claim+fetch, put");
}

static void a_comparison_with_an_empty_predecessor_shows_nothing(void **)
{
    rounds_open(POOL_DECIDED, "rs:3,1", "012");
    install("rs:3,1", "012");
    hold_moved("0", OLD);
    EXPECT(get, AREG_OK, "old fetch, fetch & old, old fetch, put");
}

static void the_read_for_a_timer_trusts_no_comparison(void **)
{
    open_change(POOL_TRANSACTIONAL, true);
    hold_moved("0", OLD);
    const struct client_op op = {.kind = CLIENT_GET, .access = {.sees_intents = true, .tag_floor = rival_tag(900)}};
    EXPECT(op, AREG_OK, "old fetch, fetch & old, pause, fetch, pause, fetch, pause, claim+fetch, put");
}

static void a_read_that_waits_for_an_intent_of_the_predecessor_keeps_asking_both(void **)
{
    rounds_open(POOL_TRANSACTIONAL, "rs:3,1", "012");
    hold_with("012", OLD, old_value, (struct attributes){.has_visible_tag = true, .intent.timer_ms = 60000});
    install("rs:3,1", "012");
    rounds.before[4] = rival_writes;
    EXPECT(stat, AREG_OK, "old look, look & old, look, old look, pause, look");
}

/* ---------------------------------------------------------------- writes */

static void a_write_builds_on_the_value_of_the_predecessor_without_fetching_it(void **)
{
    open_change(POOL_TRANSACTIONAL, false);
    EXPECT(put_on(OLD), AREG_OK, "old claim, claim & old, put");
    assert_true(tag_equal(lineage_find(lineage_slice(&last_round()->lineage), RIVAL_W), OLD));
    assert_true(world.done.tag.z > FLOOR_Z_MIN);
    open_change(POOL_DECIDED, true);
    EXPECT(put_on(rival_tag(50)), AREG_ESTALE, "old claim, claim & old");
    hold_moved("01", OLD);
    world.hosts[1].is_silent = true;
    assert_int_equal(rounds_run(put_on(rival_tag(50))), AREG_ESTALE);
    assert_int_equal(last_round()->first.kind, MESSAGE_GET_DATA);
}

static void a_handle_that_has_met_a_change_writes_in_two_rounds_and_asks_the_predecessor_again_in_time(void **)
{
    open_change(POOL_TRANSACTIONAL, true);
    assert_int_equal(world_do(put(), "another"), AREG_OK);
    EXPECT(put(), AREG_OK, "claim & old, put");
    assert_int_equal(world.done.rounds, 2);
    assert_true(tag_equal(lineage_find(lineage_slice(&last_round()->lineage), RIVAL_W), OLD));
    world.now_ns += 10 * SECOND;
    EXPECT(put(), AREG_OK, "old claim, claim & old, put");
}

static void a_claim_below_the_value_of_the_predecessor_is_repeated(void **)
{
    const struct tag high = {1000000, RIVAL_W};
    rounds_open(POOL_DECIDED, "rs:3,1", "012");
    world_hold(0, "012", "k", high, old_value);
    install("rs:3,1", "012");
    EXPECT(put(), AREG_OK, "old claim, claim & old, claim, put");
    assert_true(tag_compare(world.done.tag, high) > 0);
}

static void only_the_closed_members_of_the_predecessor_count_in_an_early_read(void **)
{
    rounds_open(POOL_DECIDED, "rs:3,1", "012");
    world_hold(0, "012", "k", OLD, old_value);
    world_install(world_describe(0, "rs:3,1", "345"), "01");
    assert_int_equal(world_do(put(), "another"), AREG_OK);
    world.hosts[0].is_silent = true;
    const unsigned from = world.log_count;
    assert_int_equal(rounds_run(put_on(OLD)), AREG_OK);
    assert_int_equal(world_sent(from, MESSAGE_WRITE_CONFIG, -1).bits, 1 << 2);
}

/* The successor on the hosts 3 to 5 has replied to a get. All requests of its early read are on their way. */
static uint64_t begin_early_get(int down_index)
{
    rounds_open(POOL_DECIDED, "rs:3,1", "012");
    world_hold(0, "012", "k", OLD, old_value);
    world_confirm(0, "012", "k", OLD);
    install("rs:3,1", "345");
    assert_int_equal(world_do(put(), "another"), AREG_OK);
    world_clear_log();
    const uint64_t id = world_submit(get, "k");
    world_exchange((struct voters){0});
    if (down_index >= 0) {
        world.hosts[down_index].is_silent = true;
        client_peer_down(world.client, world.now_ns, world_peer((unsigned)down_index));
    }
    world_exchange(voters_minus(voters_all(6), voters_all(3)));
    return id;
}

static void an_early_read_waits_for_no_member_that_has_gone_down_meanwhile(void **)
{
    for (int down_index = 0; down_index < 3; down_index++) {
        const uint64_t id = begin_early_get(down_index);
        assert_true(world_run(id, world.now_ns) && world_has_read(old_value));
    }
}

static void an_early_read_waits_for_the_fragment_of_a_member_that_is_up(void **)
{
    const uint64_t id = begin_early_get(-1);
    struct voters listers = {0};
    for (const struct logged *sent = world.log; sent < world.log + world.log_count; sent++)
        if (sent->kind == MESSAGE_GET_DATA && sent->config_index == 0 && sent->wanted.want == WANT_TAGS)
            voters_add(&listers, sent->host_index);
    assert_int_equal(voters_count(listers), 2);
    world_exchange(listers);
    assert_true(world_run(id, world.now_ns) && world_has_read(old_value));
    assert_int_equal(world_count(0, MESSAGE_GET_DATA, 0), 3);
}

static void an_early_read_shows_the_end_of_the_change(void **)
{
    open_change(POOL_DECIDED, true);
    assert_int_equal(rounds_run(put()), AREG_OK);
    world_finalize(1, "012");
    EXPECT(put(), AREG_OK, "claim & old, put");
    EXPECT(put(), AREG_OK, "claim, put");
}

static void change_begins(void)
{
    install("rs:3,1", "012");
}

static void a_put_that_meets_a_change_keeps_its_version_unless_that_is_below_the_floor(void **)
{
    for (enum pool_kind kind = POOL_DECIDED; kind <= POOL_TRANSACTIONAL; kind++) {
        rounds_open(kind, "rs:3,1", "012");
        rounds.before[1] = change_begins;
        EXPECT(put_on(TAG_ZERO), AREG_OK, "old claim, old put, claim & old, put");
        assert_true(tag_equal(world.done.tag, ballot_of(kind == POOL_DECIDED ? 1 : 3)));
    }
}

static void rival_writes_before_a_change(void)
{
    rival_writes();
    world_confirm(0, "012", "k", world_newest(0, 0, "k")->tag);
    change_begins();
}

static void rival_writes_before_an_unfinished_move(void)
{
    rival_writes_before_a_change();
    struct lineage lineage;
    const struct tag version = world_newest(0, 0, "k")->tag;
    lineage_init_child(&lineage, (struct slice){0}, version);
    world_hold_lineage(1, "01", "k", (struct tag){version.z + 1, RIVAL_W}, rival_value, &lineage);
    world.hosts[1].is_silent = true;
}

static void a_write_that_has_sent_its_value_is_stale_only_on_a_value_that_the_successor_has_completed(void **)
{
    rounds_open(POOL_DECIDED, "rs:3,1", "012");
    rounds.before[1] = rival_writes_before_a_change;
    EXPECT(put_on(TAG_ZERO), AREG_ESTALE, "old claim, old put, claim & old, old fetch, claim, put");
    rounds_open(POOL_DECIDED, "rs:3,1", "012");
    rounds.before[1] = rival_writes_before_an_unfinished_move;
    assert_int_equal(rounds_run(put_on(TAG_ZERO)), AREG_ESTALE);
    assert_true(last_round()->sends_fragment && rounds.count > 2);
}

static void rival_has_moved_the_old_value(void)
{
    change_begins();
    struct lineage lineage;
    lineage_init_child(&lineage, (struct slice){0}, rival_tag(5));
    world_hold_lineage(1, "012", "k", rival_tag(6), rival_value, &lineage);
}

static void any_complete_value_of_the_successor_rules_out_a_put_in_the_predecessor(void **)
{
    rounds_open(POOL_DECIDED, "rs:3,1", "012");
    world_hold(0, "012", "k", OLD, old_value);
    rounds.before[1] = rival_has_moved_the_old_value;
    EXPECT(put_on(OLD), AREG_ESTALE, "old claim, old put, claim & old");
}

static void change_ends(void)
{
    world_finalize(1, "012");
}

static void a_base_matches_an_empty_successor_only_if_it_has_matched_a_complete_tombstone(void **)
{
    enum { COMPLETE_TOMBSTONE, TOMBSTONE, VALUE };
    for (unsigned found = COMPLETE_TOMBSTONE; found <= VALUE; found++) {
        rounds_open(POOL_TRANSACTIONAL, "rs:3,1", "012");
        world_hold_tombstone(0, found == VALUE ? "" : "012", "k", OLD);
        world_hold(0, found == VALUE ? "012" : "", "k", OLD, old_value);
        world_confirm(0, found == TOMBSTONE ? "" : "012", "k", OLD);
        change_begins();
        rounds.before[2] = rival_claims; /* It overtakes the put. */
        rounds.before[3] = change_ends;
        assert_int_equal(rounds_run(put_on(OLD)), found == COMPLETE_TOMBSTONE ? AREG_OK : AREG_EMAYBE);
    }
}

static void the_first_value_of_a_register_shows_what_a_compaction_may_have_dropped(void **)
{
    rounds_open(POOL_TRANSACTIONAL, "rs:3,1", "012");
    change_begins();
    change_ends();
    assert_int_equal(rounds_run(put()), AREG_OK);
    assert_true(tag_equal(lineage_horizon(lineage_slice(&last_round()->lineage)), config_floor(&world.configs[1])));
}

static void a_switch_keeps_the_plain_tag_as_the_root(void **)
{
    for (unsigned is_move = 0; is_move <= 1; is_move++) {
        rounds_open(POOL_PLAIN, "rs:3,1", "012");
        world_hold(0, "012", "k", OLD, old_value);
        world.configs[0].kind = POOL_DECIDED; /* The successor takes its kind from here. */
        change_begins();
        assert_int_equal(rounds_run(is_move ? move_by(NULL) : put_on(OLD)), AREG_OK);
        assert_true(tag_equal(lineage_root(lineage_slice(&last_round()->lineage)), OLD));
    }
}

static void a_write_replaces_a_value_that_is_lost_in_the_predecessor(void **)
{
    open_change(POOL_DECIDED, false);
    world_corrupt(0, "01", "k");
    rival_claims();
    assert_int_equal(rounds_run(put()), AREG_OK);
    assert_in_range(world.done.tag.z, BLIND_LEAP_Z, BLIND_LEAP_Z + 1000);
    assert_false(last_round()->first.put_data.replaces_corrupt);
}

/* ---------------------------------------------------------------- moves */

static void a_move_sends_fragments_only_if_a_member_lacks_them_or_has_an_entry_to_drop(void **)
{
    open_change(POOL_DECIDED, true);
    EXPECT(move_by(NULL), AREG_OK, "look, old look, claim, adopt");
    assert_true(tag_equal(last_version(), OLD) && world.done.value_bytes == 0);
    assert_int_equal(rounds.of[2].first.claim.needed_bytes, 1);
    EXPECT(move_by(NULL), AREG_OK, "look");

    rounds_open(POOL_DECIDED, "rs:3,2", "012");
    world_hold(0, "012", "k", OLD, old_value);
    install("rs:3,2", "013");
    EXPECT(move_by(NULL), AREG_OK, "look, old fetch, claim, put");
    assert_int_equal(world.done.value_bytes, old_value.bytes); /* one fragment in, and one out */
    assert_true(world_holds(1, "013", "k", ballot_of(3), old_value));

    rounds_open(POOL_DECIDED, "rs:3,2", "012");
    world_hold(0, "012", "k", OLD, old_value);
    install("rs:3,2", "012");
    world_hold(1, "0", "k", rival_tag(500), rival_value);
    EXPECT(move_by(NULL), AREG_OK, "look, old look, old fetch, claim, put");
    assert_true(world_holds(1, "012", "k", ballot_of(4), old_value) && ballot_of(4).z > 500);
    assert_int_equal(world_record(1, 0, "k")->entry_count, 1);
}

static void a_move_completes_an_unfinished_one_without_comparing(void **)
{
    open_change(POOL_DECIDED, true);
    hold_moved("01", OLD);
    world.hosts[1].is_silent = true;
    assert_int_equal(rounds_run(move_by(NULL)), AREG_OK);
    assert_true(world_holds(1, "2", "k", rival_tag(500), old_value));
    assert_int_equal(world_count(0, MESSAGE_GET_DATA, 0), 0);
}

static bool only_host_4_is_asked_to_adopt(unsigned host_index, const struct request *request)
{
    return host_index == 4 || request->kind != MESSAGE_ADOPT;
}

static void a_move_sends_its_fragment_to_a_member_that_has_missed_the_value(void **)
{
    for (unsigned is_first = 0; is_first <= 1; is_first++) {
        rounds_open(POOL_DECIDED, "rs:5,3", "01234");
        world_hold(0, "0123", "k", OLD, old_value);
        world_install(world_describe(0, "rs:5,3", "01234"), "01234");
        rounds.arrives = is_first ? only_host_4_is_asked_to_adopt : NULL;
        EXPECT(move_by(NULL), AREG_OK,
               is_first ? "look, old look, claim, adopt, look, old fetch, claim, put"
                        : "look, old look, claim, adopt, look, fetch, put");
        assert_true(world_holds(1, "01234", "k", ballot_of(rounds.count - 1), old_value));
    }
}

static void a_move_prefers_a_new_member_as_the_holder_of_a_handoff(void **)
{
    const char *const targets[] = {"51234", "05234", "01534", "01254"};
    for (unsigned i = 0; i < 4; i++) {
        rounds_open(POOL_DECIDED, "ec:3+2", "01234");
        world_hold(0, "01234", "k", OLD, old_value);
        world_install(world_describe(0, "ec:3+2", targets[i]), "01234");
        world.hosts[4].is_silent = true;
        assert_int_equal(rounds_run(move_by(NULL)), AREG_OK);
        assert_int_equal(world_record(1, 5, "k")->handoff_count, 1);
    }
}

/* ---------------------------------------------------------------- rescues */

static void a_forced_rescue_gives_a_value_a_new_version_with_its_old_attributes(void **)
{
    const struct slice summary = slice_borrow("the summary!", 12);
    const struct attributes kinds[] = {
        {.has_visible_tag = true, .visible_tag = {50, 1}, .ttl_ms = 5000, .summary = summary},
        {.has_visible_tag = true, .intent = {.timer_ms = 700, .was_absent = true}},
        {.has_visible_tag = true, .visible_tag = {50, 1}}};
    for (unsigned i = 0; i < 3; i++) {
        rounds_open(POOL_TRANSACTIONAL, "rs:3,1", "012");
        hold_with("012", OLD, old_value, kinds[i]);
        change_begins();
        EXPECT(move_by(&(struct rescue_order){.is_forced = true}), AREG_OK, "old fetch, claim, put");
        const struct attributes kept = lineage_attributes(lineage_slice(&last_round()->lineage));
        assert_true(tag_equal(last_version(), ballot_of(2)) && ballot_of(2).z > OLD.z + RESCUE_LEAP_Z);
        assert_true(!kept.has_visible_tag && kept.ttl_ms == kinds[i].ttl_ms);
        assert_true(kept.intent.timer_ms == kinds[i].intent.timer_ms && slice_equal(kept.summary, kinds[i].summary));
        assert_int_equal(rounds.of[1].first.claim.needed_bytes, 0);
    }
}

static void a_forced_rescue_raises_the_version_of_a_value_in_the_successor_too(void **)
{
    for (unsigned is_complete = 0; is_complete <= 1; is_complete++) {
        open_change(POOL_DECIDED, true);
        world_hold(1, is_complete ? "012" : "01", "k", rival_tag(500), rival_value);
        world.hosts[1].is_silent = !is_complete;
        const struct rescue_order order = {.is_forced = true, .gone = {is_complete ? 0 : 2}};
        assert_int_equal(rounds_run(move_by(&order)), AREG_OK);
        assert_true(last_version().z > RESCUE_LEAP_Z && world_holds(1, "02", "k", last_version(), rival_value));
    }
}

static void a_rescue_of_an_empty_register_writes_nothing(void **)
{
    rounds_open(POOL_DECIDED, "rs:3,1", "012");
    change_begins();
    EXPECT(move_by(NULL), AREG_OK, "look, old look");
    EXPECT(move_by(&(struct rescue_order){.is_forced = true}), AREG_OK, "old fetch, look");
}

static void only_a_rescue_that_is_told_so_replaces_a_value_that_is_lost_in_the_successor(void **)
{
    const struct rescue_order orders[] = {{.on_lost = ON_LOST_KEEP}, {.on_lost = ON_LOST_OLDER}, {.is_forced = true}};
    for (unsigned i = 0; i <= 3; i++) {
        rounds_open(POOL_DECIDED, "rs:3,1", "012");
        world_hold(0, "012", "k", OLD, old_value);
        install("rs:3,3", "012");
        world_hold(1, "012", "k", rival_tag(500), rival_value);
        world_corrupt(1, "0", "k");
        const bool replaces = i == 1 || i == 2;
        assert_int_equal(rounds_run(move_by(i < 3 ? &orders[i] : NULL)), replaces ? AREG_OK : AREG_ECORRUPT);
        assert_true(!replaces || (last_version().z > 500 && world_holds(1, "012", "k", last_version(), old_value)));
    }
}

#define TEST(name) cmocka_unit_test_teardown(name, rounds_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_read_returns_a_confirmed_value_of_the_predecessor_and_moves_any_other),
        TEST(a_read_leaves_the_successor_to_a_rival_for_two_pauses),
        TEST(a_read_with_a_hold_asks_the_predecessor_again_after_its_second_look),
        TEST(the_promises_of_the_predecessor_mean_nothing_in_the_successor),
        TEST(an_abandoned_write_may_be_gone_when_it_is_to_be_fetched),
        TEST(a_read_waits_for_a_dead_member_of_the_predecessor_only_if_it_needs_its_fragment),
        TEST(an_unfinished_move_needs_no_put_if_the_predecessor_has_confirmed_its_version),
        TEST(a_read_compares_only_once),
        TEST(a_comparison_with_an_empty_predecessor_shows_nothing),
        TEST(the_read_for_a_timer_trusts_no_comparison),
        TEST(a_read_that_waits_for_an_intent_of_the_predecessor_keeps_asking_both),
        TEST(a_write_builds_on_the_value_of_the_predecessor_without_fetching_it),
        TEST(a_handle_that_has_met_a_change_writes_in_two_rounds_and_asks_the_predecessor_again_in_time),
        TEST(a_claim_below_the_value_of_the_predecessor_is_repeated),
        TEST(only_the_closed_members_of_the_predecessor_count_in_an_early_read),
        TEST(an_early_read_waits_for_no_member_that_has_gone_down_meanwhile),
        TEST(an_early_read_waits_for_the_fragment_of_a_member_that_is_up),
        TEST(an_early_read_shows_the_end_of_the_change),
        TEST(a_put_that_meets_a_change_keeps_its_version_unless_that_is_below_the_floor),
        TEST(a_write_that_has_sent_its_value_is_stale_only_on_a_value_that_the_successor_has_completed),
        TEST(any_complete_value_of_the_successor_rules_out_a_put_in_the_predecessor),
        TEST(a_base_matches_an_empty_successor_only_if_it_has_matched_a_complete_tombstone),
        TEST(the_first_value_of_a_register_shows_what_a_compaction_may_have_dropped),
        TEST(a_switch_keeps_the_plain_tag_as_the_root),
        TEST(a_write_replaces_a_value_that_is_lost_in_the_predecessor),
        TEST(a_move_sends_fragments_only_if_a_member_lacks_them_or_has_an_entry_to_drop),
        TEST(a_move_completes_an_unfinished_one_without_comparing),
        TEST(a_move_sends_its_fragment_to_a_member_that_has_missed_the_value),
        TEST(a_move_prefers_a_new_member_as_the_holder_of_a_handoff),
        TEST(a_forced_rescue_gives_a_value_a_new_version_with_its_old_attributes),
        TEST(a_forced_rescue_raises_the_version_of_a_value_in_the_successor_too),
        TEST(a_rescue_of_an_empty_register_writes_nothing),
        TEST(only_a_rescue_that_is_told_so_replaces_a_value_that_is_lost_in_the_successor),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
