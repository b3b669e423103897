/* The handoffs of a put-data, with scripted replies, and those of a get-data, with real hosts. The code is ec:3+2. */
#include "client/dap/handoff.h"

#include "client/dap/room.h"
#include "codec/checksum.h"
#include "tests/unit/fixture/script.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { N = 5, HOLDER_COUNT = 3, VALUE = 1 };

static bool lacks_memory;

struct buffer *__real_buffer_create(size_t bytes);
struct buffer *__wrap_buffer_create(size_t bytes);
struct buffer *__wrap_buffer_create(size_t bytes)
{
    return lacks_memory ? NULL : __real_buffer_create(bytes);
}

static struct voters set_of(const char *digits)
{
    struct voters set = {0};
    for (; *digits; digits++)
        voters_add(&set, (unsigned)(*digits - '0'));
    return set;
}

/* ---------------------------------------------------------------- put-data */

static struct voters kept[N]; /* the handoffs that each member has acknowledged */

static void check_payload(unsigned member_index, const struct request *request)
{
    const struct put_handoffs *handoffs = &request->put_data.handoffs;
    struct slice parts[N];
    unsigned count = 0;
    uint32_t checksum = 0;
    assert_true(!voters_has(handoffs->positions, member_index) && (handoffs->positions.bits || !handoffs->lacks_own));
    if (!handoffs->lacks_own)
        parts[count++] = script.fragments[ask->tag.z][member_index];
    for (struct voters left = handoffs->positions; left.bits; count++) {
        parts[count] = script.fragments[ask->tag.z][voters_take_first(&left)];
        checksum = handoffs_checksum(checksum, checksum_fragment(parts[count]));
    }
    assert_true(pieces_equal(parts, count, request->payload) && handoffs->checksum == checksum);
}

/* Returns the members whose requests were due. */
static struct voters take(void)
{
    const struct voters due = ask->state == ASK_WAITING ? ask->due : (struct voters){0};
    for (struct voters left = due; left.bits;) {
        const unsigned member_index = voters_take_first(&left);
        struct request *request = &script.last[member_index];
        assert_int_equal(ask_request(ask, member_index, world.now_ns, request), AREG_OK);
        if (request->kind == MESSAGE_PUT_DATA)
            check_payload(member_index, request);
    }
    return due;
}

static struct put_handoffs sent_to(unsigned member_index)
{
    const struct request *request = &script.last[member_index];
    return request->kind == MESSAGE_PUT_DATA ? request->put_data.handoffs : (struct put_handoffs){0};
}

static void acknowledge(struct voters members)
{
    while (members.bits) {
        const unsigned member_index = voters_take_first(&members);
        struct reply *reply = script_reply(member_index);
        kept[member_index] = voters_union(kept[member_index], sent_to(member_index).positions);
        if (reply->kind == MESSAGE_ADOPT)
            reply->adopt = (struct adopt_reply){.is_adopted = true, .handoffs = kept[member_index]};
        else
            reply->handoffs = kept[member_index];
        script_give(member_index);
    }
}

static struct voters holders_of(unsigned position)
{
    struct voters holders = {0};
    for (unsigned i = 0; i < N; i++)
        if (voters_has(kept[i], position))
            voters_add(&holders, i);
    return holders;
}

static void reset(void)
{
    script_reset();
    memset(kept, 0, sizeof kept);
    world.now_ns += 3600 * SECOND; /* Times need more than 32 bits. */
    asks.options.hedge_ns_max = UINT64_MAX;
}

static void begin(enum handoff_cause cause, unsigned value_index)
{
    if (cause == HANDOFF_OF_MOVE)
        script_begin_move(value_index, (struct voters){0}, true);
    else
        script_begin_put(value_index, (struct voters){0});
    ask->is_new_value = cause == HANDOFF_OF_WRITE;
    assert_int_equal(take().bits, voters_all(N).bits);
}

/* Nothing is due until just then. Returns what is due then. */
static struct voters wait_for(uint64_t ns)
{
    assert_int_equal(ask->wake_ns, world.now_ns + ns);
    script_pass(ns - 1);
    assert_true(ask->state == ASK_WAITING && ask->due.bits == 0);
    script_pass(1);
    return take();
}

static uint64_t late_ns_of(enum handoff_cause cause)
{
    return cause == HANDOFF_OF_MOVE ? ASK_PATIENCE_NS : HANDOFF_LATE_NS_MIN;
}

/* These members have answered, and the others are late. Returns those that were sent handoffs. */
static struct voters begin_without_others(enum handoff_cause cause, const char *answering)
{
    reset();
    begin(cause, VALUE);
    acknowledge(set_of(answering));
    return wait_for(late_ns_of(cause));
}

static void lose(unsigned member_index)
{
    ask_lost(ask, member_index);
    assert_int_equal(ask->wake_ns, 0);
    script_pass(0);
}

static int open_script(void **)
{
    script_open("ec:3+2");
    reset();
    return 0;
}

static int close_script(void **)
{
    lacks_memory = false;
    script_close();
    return 0;
}

static void each_late_member_gets_three_holders_and_the_put_ends_with_the_last_of_them(void **)
{
    for (enum handoff_cause cause = HANDOFF_OF_WRITE; cause <= HANDOFF_OF_MOVE; cause++) {
        for (struct voters late = {1}; late.bits < 1U << N; late.bits++) {
            if (voters_count(late) > 2)
                continue;
            reset();
            begin(cause, VALUE + late.bits % 8);
            acknowledge(voters_minus(voters_all(N), late));
            assert_int_equal(ask->round_count, 1);
            struct voters holders = wait_for(late_ns_of(cause));
            assert_int_equal(voters_count(holders), HOLDER_COUNT);
            while (holders.bits) {
                const unsigned holder = voters_take_first(&holders);
                const struct put_handoffs sent = sent_to(holder);
                assert_true(sent.positions.bits == late.bits && sent.lacks_own && sent.cause == cause);
                assert_true(ask->state == ASK_WAITING && ask->due.bits == 0);
                acknowledge(voters_only(holder));
            }
            assert_true(ask->state == ASK_DONE && ask->round_count == 2);
        }
    }
}

static void all_members_in_time_or_a_quorum_for_an_empty_value_need_no_handoffs(void **)
{
    begin(HANDOFF_OF_WRITE, VALUE);
    acknowledge(voters_all(N));
    assert_true(ask->state == ASK_DONE && ask->round_count == 1);
    begin(HANDOFF_OF_WRITE, 0);
    acknowledge(set_of("024"));
    assert_int_equal(ask->state, ASK_DONE);
}

static void a_member_is_late_after_the_longest_of_three_times_unless_the_deadline_is_near(void **)
{
    static const struct {
        uint64_t quorum_ns, hedge_ns, kib_ns, hedge_ns_max, late_ns;
    } cases[] = {{2 * SECOND, MS, 0, UINT64_MAX, 8 * SECOND},
                 {MS, 5 * SECOND, 1024 * MS, UINT64_MAX, 5 * SECOND + 7 * MS}, /* A fragment has 7 bytes. */
                 {MS, MS, 0, 3 * MS, 3 * MS}};
    for (unsigned i = 0; i < 3; i++) {
        reset();
        asks.options.hedge_ns = cases[i].hedge_ns;
        asks.options.hedge_kib_ns = cases[i].kib_ns;
        asks.options.hedge_ns_max = cases[i].hedge_ns_max;
        begin(HANDOFF_OF_WRITE, VALUE);
        world.now_ns += cases[i].quorum_ns;
        acknowledge(set_of("0123"));
        assert_int_equal(voters_count(wait_for(cases[i].late_ns)), HOLDER_COUNT);
    }
}

static void only_a_write_sends_the_handoffs_for_absent_members_in_its_first_round(void **)
{
    for (enum handoff_cause cause = HANDOFF_OF_WRITE; cause <= HANDOFF_OF_MOVE; cause++) {
        reset();
        asks.options.absent = set_of("13");
        begin(cause, VALUE);
        assert_int_equal(sent_to(2).positions.bits, cause == HANDOFF_OF_WRITE ? set_of("13").bits : 0);
        acknowledge(set_of("024"));
        acknowledge(take());
        assert_true(ask->state == ASK_DONE && holders_of(1).bits == set_of("024").bits);
        assert_int_equal(ask->round_count, cause == HANDOFF_OF_WRITE ? 1 : 2);
    }
    for (unsigned value_index = 0; value_index <= VALUE; value_index++) {
        reset();
        asks.options.absent = set_of(value_index ? "134" : "1"); /* no quorum, or nothing to send */
        begin(HANDOFF_OF_WRITE, value_index);
        for (unsigned i = 0; i < N; i++)
            assert_int_equal(sent_to(i).positions.bits, 0);
    }
}

static void begin_write_beside(const char *lagging)
{
    script_begin_put(VALUE, (struct voters){0});
    ask->is_new_value = true;
    ask->plan.lagging = set_of(lagging);
    assert_int_equal(take().bits, voters_all(N).bits);
}

static void lagging_members_get_early_handoffs_only_if_at_most_m_members_are_left_out(void **)
{
    static const struct {
        const char *down, *lagging, *handed;
    } cases[] = {{"", "34", "34"}, {"3", "4", "34"}, {"4", "34", "34"}, {"", "234", ""}, {"2", "34", "2"}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        reset();
        asks.options.absent = set_of(cases[i].down);
        begin_write_beside(cases[i].lagging);
        struct voters handed = {0};
        for (unsigned j = 0; j < N; j++)
            handed = voters_union(handed, sent_to(j).positions);
        assert_int_equal(handed.bits, set_of(cases[i].handed).bits);
    }
}

static void a_write_waits_for_a_lagging_member_whose_handoffs_find_no_room(void **)
{
    for (unsigned is_late = 0; is_late <= 1; is_late++) {
        reset();
        begin_write_beside("4");
        for (unsigned i = 0; i < 4; i++) {
            script_reply(i)->handoffs = (struct voters){0};
            script_give(i);
        }
        assert_int_equal(take().bits, 0);
        for (struct voters asked = is_late ? wait_for(HANDOFF_LATE_NS_MIN) : take(); asked.bits; asked = take())
            while (asked.bits)
                script_refuse(voters_take_first(&asked), REPLY_FULL);
        assert_int_equal(ask->state, ASK_WAITING);
        acknowledge(set_of("4"));
        assert_int_equal(ask->state, ASK_DONE);
    }
}

static void silence_alone_costs_a_write_neither_handoffs_nor_room(void **)
{
    asks.options.absent = set_of("34");
    assert_int_equal(room_needed_bytes(&asks.options, 300), 300);
    asks.options.connected = voters_all(N);
    assert_int_equal(room_needed_bytes(&asks.options, 300), 100);
    begin(HANDOFF_OF_WRITE, VALUE);
    world.now_ns += 2 * SECOND;
    acknowledge(set_of("012"));
    assert_int_equal(holders_of(3).bits | holders_of(4).bits, 0);
    assert_int_equal(wait_for(8 * SECOND).bits, set_of("012").bits);
}

static void among_busy_hosts_a_put_waits_a_second_for_a_member(void **)
{
    begin(HANDOFF_OF_WRITE, VALUE);
    ask->plan.are_hosts_busy = true;
    acknowledge(set_of("0123"));
    assert_int_equal(voters_count(wait_for(ASK_PATIENCE_NS)), HOLDER_COUNT);
}

static void a_put_waits_for_a_busy_member_and_only_a_move_waits_for_a_lost_one(void **)
{
    for (enum handoff_cause cause = HANDOFF_OF_WRITE_BACK; cause <= HANDOFF_OF_MOVE; cause++) {
        enum { FULL, BUSY, LOST };
        for (unsigned fault = FULL; fault <= LOST; fault++) {
            reset();
            begin(cause, VALUE);
            acknowledge(set_of("0123"));
            if (fault == LOST)
                lose(4);
            else
                script_refuse(4, fault == FULL ? REPLY_FULL : REPLY_BUSY);
            const bool waits = fault == BUSY || (fault == LOST && cause == HANDOFF_OF_MOVE);
            assert_int_equal(voters_count(take()), waits ? 0 : HOLDER_COUNT);
        }
    }
}

static void a_holder_that_is_busy_or_lost_or_late_is_replaced(void **)
{
    enum { BUSY, LOST, LATE };
    for (unsigned fault = BUSY; fault <= LATE; fault++) {
        struct voters holders = begin_without_others(HANDOFF_OF_WRITE, "0123");
        const struct voters spare = voters_minus(set_of("0123"), holders);
        const unsigned failing = voters_take_first(&holders);
        acknowledge(holders);
        if (fault == BUSY)
            script_refuse(failing, REPLY_BUSY);
        if (fault == LOST)
            lose(failing);
        assert_int_equal((fault == LATE ? wait_for(HANDOFF_LATE_NS_MIN) : take()).bits, spare.bits);
        acknowledge(spare);
        assert_true(ask->state == ASK_DONE && ask->round_count == 2);
    }
}

static void a_holder_that_has_lost_the_entry_is_sent_its_own_fragment_again(void **)
{
    begin_without_others(HANDOFF_OF_WRITE, "012");
    acknowledge(set_of("01"));
    script_refuse(2, REPLY_INVALID);
    assert_int_equal(wait_for(ASK_REFUSED_NS).bits, set_of("2").bits);
    assert_true(!sent_to(2).lacks_own && sent_to(2).positions.bits == set_of("34").bits);
    acknowledge(set_of("2"));
    assert_int_equal(ask->state, ASK_DONE);
}

static void a_repeated_request_without_handoffs_has_the_members_own_fragment(void **)
{
    begin(HANDOFF_OF_WRITE, VALUE);
    acknowledge(set_of("0"));
    ask_want(ask, 0);
    take();
    assert_false(sent_to(0).lacks_own);
}

static void a_member_that_has_trimmed_the_tag_counts_as_a_holder_and_is_sent_nothing(void **)
{
    for (unsigned trimming = 0; trimming < 4; trimming++) {
        reset();
        kept[trimming] = HANDOFFS_ALL;
        begin(HANDOFF_OF_WRITE, VALUE);
        acknowledge(set_of("0123"));
        const struct voters holders = wait_for(HANDOFF_LATE_NS_MIN);
        assert_true(voters_count(holders) == HOLDER_COUNT - 1 && !voters_has(holders, trimming));
        acknowledge(holders);
        assert_int_equal(ask->state, ASK_DONE);
    }
    begin_without_others(HANDOFF_OF_WRITE, "012");
    kept[0] = HANDOFFS_ALL;
    acknowledge(set_of("0"));
    assert_int_equal(take().bits, 0);
}

static void a_member_is_no_holder_for_itself(void **)
{
    struct handoffs handoffs = {0};
    for (unsigned i = 2; i < N; i++)
        handoffs_add(&handoffs, i, set_of("4"));
    assert_int_equal(handoffs_uncovered(&handoffs, asks.config.code, set_of("0123"), set_of("")).bits, 1 << 4);
    assert_int_equal(handoffs_uncovered(&handoffs, asks.config.code, set_of("123"), set_of("0")).bits, 0);
}

static void a_larger_promise_ends_a_put_unless_that_can_do_without_the_member(void **)
{
    asks.config.kind = POOL_DECIDED;
    begin(HANDOFF_OF_WRITE, VALUE);
    script_refuse(4, REPLY_OVERTAKEN);
    assert_int_equal(ask->error, AREG_ESTALE);
    for (unsigned is_overtaken_again = 0; is_overtaken_again <= 1; is_overtaken_again++) {
        reset();
        begin(HANDOFF_OF_WRITE, VALUE);
        acknowledge(set_of("0123"));
        script_refuse(4, REPLY_OVERTAKEN);
        struct voters holders = take();
        if (is_overtaken_again)
            script_refuse(voters_take_first(&holders), REPLY_OVERTAKEN);
        else
            acknowledge(holders);
        assert_int_equal(ask->state, is_overtaken_again ? ASK_FAILED : ASK_DONE);
    }
}

static void without_enough_holders_a_client_waits_and_a_move_gives_up(void **)
{
    static const struct {
        enum pool_kind kind;
        enum reply_status of_holder, of_late;
        enum areg_error of_write, of_move;
    } cases[] = {{POOL_PLAIN, REPLY_FULL, REPLY_BUSY, AREG_OK, AREG_EFULL},
                 {POOL_PLAIN, REPLY_BUSY, REPLY_FULL, AREG_OK, AREG_OK},
                 {POOL_PLAIN, REPLY_CORRUPT, REPLY_BUSY, AREG_OK, AREG_ECORRUPT},
                 {POOL_DECIDED, REPLY_CORRUPT, REPLY_BUSY, AREG_OK, AREG_EUNAVAIL},
                 {POOL_DECIDED, REPLY_BUSY, REPLY_OVERTAKEN, AREG_ESTALE, AREG_ESTALE}};
    for (unsigned i = 0; i < 2 * sizeof cases / sizeof cases[0]; i++) {
        asks.config.kind = cases[i / 2].kind;
        begin_without_others(i % 2 ? HANDOFF_OF_MOVE : HANDOFF_OF_WRITE, "012");
        script_refuse(4, cases[i / 2].of_late);
        assert_int_equal(ask->state, ASK_WAITING);
        script_refuse(0, cases[i / 2].of_holder);
        assert_int_equal(ask->error, i % 2 ? cases[i / 2].of_move : cases[i / 2].of_write);
    }
}

static void a_put_does_not_give_up_while_another_member_may_become_a_holder(void **)
{
    asks.config.kind = POOL_DECIDED;
    begin(HANDOFF_OF_WRITE, VALUE);
    acknowledge(set_of("012"));
    script_refuse(4, REPLY_OVERTAKEN);
    assert_int_equal(take().bits, set_of("012").bits);
    script_refuse(0, REPLY_FULL);
    acknowledge(set_of("123"));
    acknowledge(take());
    assert_true(ask->state == ASK_DONE && holders_of(4).bits == set_of("123").bits);
}

static void a_write_back_to_members_that_never_answer_ends_by_handoffs(void **)
{
    script_begin_put(VALUE, set_of("012"));
    assert_true(ask->wake_ns <= world.now_ns && take().bits == set_of("34").bits);
    script_pass(0);
    acknowledge(wait_for(HANDOFF_LATE_NS_MIN));
    assert_int_equal(ask->state, ASK_DONE);
}

static void a_move_hears_all_members_and_then_prefers_the_new_ones_as_holders(void **)
{
    for (unsigned preferred = 1; preferred < 4; preferred++) {
        reset();
        asks.options.absent = set_of("4");
        script_begin_move(VALUE, set_of("0123"), true);
        ask->plan.preferred = voters_only(preferred);
        take();
        kept[0] = kept[preferred % 3 + 1] = set_of("4");
        acknowledge(set_of("123"));
        assert_int_equal(take().bits, 0);
        acknowledge(set_of("0"));
        assert_int_equal(take().bits, 1 << preferred);
        acknowledge(voters_only(preferred));
        assert_int_equal(ask->state, ASK_DONE);
    }
}

static void a_move_needs_the_fragment_of_a_late_member_or_k_others(void **)
{
    const char *const at_hand[] = {"", "01", "012", "4"};
    for (unsigned i = 0; i < 4; i++) {
        reset();
        asks.options.absent = set_of("4");
        script_begin_move(VALUE, voters_all(N), true);
        coded_value_drop(&ask->value, voters_minus(voters_all(N), set_of(at_hand[i])));
        take();
        acknowledge(set_of("0123"));
        assert_int_equal(ask->error, i < 2 ? AREG_EBUSY : AREG_OK);
        assert_int_equal(voters_count(take()), i < 2 ? 0 : HOLDER_COUNT);
    }
}

static void a_request_needs_memory_only_to_join_fragments_or_to_compute_one(void **)
{
    enum { SINGLE, JOINED, COMPUTED };
    for (unsigned form = SINGLE; form <= COMPUTED; form++) {
        struct request request;
        reset();
        asks.options.absent = set_of(form == JOINED ? "34" : "4");
        begin(HANDOFF_OF_WRITE_BACK, VALUE);
        coded_value_drop(&ask->value, set_of(form == COMPUTED ? "4" : ""));
        acknowledge(set_of("012"));
        lacks_memory = true;
        assert_int_equal(ask_request(ask, 0, world.now_ns, &request), form == SINGLE ? AREG_OK : AREG_ENOMEM);
        lacks_memory = false;
        take();
    }
}

/* Three fragments of the largest value are two bytes too large, and those of a smaller one just fit. */
static void no_request_is_larger_than_the_largest_value(void **)
{
    for (unsigned fits = 0; fits <= 1; fits++) {
        reset();
        asks.options.absent = set_of("34");
        script_begin_put(VALUE, (struct voters){0});
        ask->is_new_value = true;
        ask->value.entry.value_bytes = AREG_VALUE_BYTES_MAX - fits;
        assert_int_equal(voters_count(handoff_choose(ask, 0).positions), 1 + fits);
        voters_add(&ask->replied, 0);
        assert_int_equal(voters_count(handoff_choose(ask, 0).positions), 2);
    }
}

/* ---------------------------------------------------------------- get-data */

static const struct tag TAG = {3, 1}; /* Its value has 100 bytes. */

static void hold(struct tag tag, const char *own, const char *holders, const char *positions)
{
    struct slice value = asks_value(tag);
    world_hold(0, own, "k", tag, value);
    for (; *positions; positions++)
        world_hold_handoff(0, holders, "k", tag, value, (unsigned)(*positions - '0'));
    slice_unref(&value);
}

static int open_hosts(void **)
{
    asks_open("ec:3+2", 4);
    asks.options.asks_all = true;
    asks.options.hedge_ns_max = UINT64_MAX;
    return 0;
}

static int close_hosts(void **)
{
    asks_close();
    return 0;
}

/* The other members are known to be slow, and never answer. Returns the number of requests for handoffs. */
static unsigned read_from(const char *members, struct tag tag)
{
    unsigned count = 0;
    world_lose_all();
    world_clear_log();
    asks.options.slow = voters_minus(voters_all(N), set_of(members));
    asks_begin_get(0, true, false);
    asks_settle(0, set_of(members), SECOND);
    assert_true(asks_has_read(0) && tag_equal(ask->tag, tag));
    for (unsigned i = 0; i < world.log_count; i++)
        count += world.log[i].wanted.handoff.bits != 0;
    return count;
}

static void any_three_members_deliver_the_value_with_one_request_for_each_handoff(void **)
{
    const char *const members[] = {"012", "013", "024", "123", "034", "134", "234"};
    hold(TAG, "012", "012", "34");
    for (unsigned i = 0; i < 7; i++) {
        const unsigned lacking_count = voters_count(voters_common(set_of(members[i]), set_of("34")));
        assert_int_equal(read_from(members[i], TAG), lacking_count);
        assert_int_equal(ask->round_count, 1 + lacking_count);
    }
}

static void one_member_with_an_empty_value_is_enough(void **)
{
    const struct tag empty = {6, 1};
    hold(TAG, "01234", "", "");
    hold(empty, "012", "", "");
    assert_int_equal(read_from("034", empty), 0);
    assert_int_equal(ask->round_count, 1);
}

static void handoffs_of_another_tag_are_not_mixed_in(void **)
{
    const struct tag later = {8, 1};
    hold(TAG, "012", "012", "34");
    hold(later, "012", "012", "34");
    assert_int_equal(read_from("034", later), 2);
    assert_int_equal(ask->candidates[0].value.present.bits, 0);
}

static enum { HOLLOW, SHORT, BUSY } flaw;

static void spoil_handoffs_of_host_0(unsigned host_index, struct reply *reply)
{
    if (host_index != 0 || reply->kind != MESSAGE_GET_DATA || !reply->data.handoff.bits)
        return;
    reply->data.has_fragment = flaw != HOLLOW;
    reply->payload.bytes -= flaw == SHORT;
    reply->data.handoff_checksum = checksum_fragment(reply->payload);
    if (flaw == BUSY)
        reply->status = REPLY_BUSY;
}

static bool host_0_sends_no_handoffs(unsigned host_index, const struct request *request)
{
    return host_index != 0 || !request->get_data.handoff.bits;
}

static void another_holder_is_asked_if_one_does_not_deliver(void **)
{
    hold(TAG, "0123", "012", "4");
    for (unsigned fault = HOLLOW; fault <= BUSY + 1; fault++) {
        unsigned second_count = 0;
        flaw = fault;
        world.on_reply = spoil_handoffs_of_host_0;
        world.on_request = fault > BUSY ? host_0_sends_no_handoffs : NULL;
        for (unsigned i = 0; i < 8; i++) {
            const unsigned count = read_from("014", TAG);
            assert_true(count <= 2 && ask->round_count == 1 + count);
            assert_int_equal(world_count(0, MESSAGE_GET_DATA, 0), N + count);
            second_count += count == 2;
        }
        assert_in_range(second_count, 1, 7); /* The holder is chosen at random. */
    }
}

static void a_value_whose_handoffs_are_all_hollow_is_lost_with_its_members(void **)
{
    hold(TAG, "012", "", "");
    for (unsigned i = 0; i < 3; i++)
        store_set_quota(world_host(i)->store, 1, 0);
    hold(TAG, "", "012", "34");
    asks.options.absent = set_of("12");
    asks.options.is_impatient = true;
    asks_begin_get(0, true, false);
    asks_settle(0, set_of("034"), 10 * SECOND);
    assert_int_equal(ask->error, AREG_ECORRUPT);
}

#define PUT(name) cmocka_unit_test_setup_teardown(name, open_script, close_script)
#define GET(name) cmocka_unit_test_setup_teardown(name, open_hosts, close_hosts)

int main(void)
{
    const struct CMUnitTest tests[] = {
        PUT(each_late_member_gets_three_holders_and_the_put_ends_with_the_last_of_them),
        PUT(all_members_in_time_or_a_quorum_for_an_empty_value_need_no_handoffs),
        PUT(a_member_is_late_after_the_longest_of_three_times_unless_the_deadline_is_near),
        PUT(only_a_write_sends_the_handoffs_for_absent_members_in_its_first_round),
        PUT(lagging_members_get_early_handoffs_only_if_at_most_m_members_are_left_out),
        PUT(a_write_waits_for_a_lagging_member_whose_handoffs_find_no_room),
        PUT(silence_alone_costs_a_write_neither_handoffs_nor_room),
        PUT(among_busy_hosts_a_put_waits_a_second_for_a_member),
        PUT(a_put_waits_for_a_busy_member_and_only_a_move_waits_for_a_lost_one),
        PUT(a_holder_that_is_busy_or_lost_or_late_is_replaced),
        PUT(a_holder_that_has_lost_the_entry_is_sent_its_own_fragment_again),
        PUT(a_repeated_request_without_handoffs_has_the_members_own_fragment),
        PUT(a_member_that_has_trimmed_the_tag_counts_as_a_holder_and_is_sent_nothing),
        PUT(a_member_is_no_holder_for_itself),
        PUT(a_larger_promise_ends_a_put_unless_that_can_do_without_the_member),
        PUT(without_enough_holders_a_client_waits_and_a_move_gives_up),
        PUT(a_put_does_not_give_up_while_another_member_may_become_a_holder),
        PUT(a_write_back_to_members_that_never_answer_ends_by_handoffs),
        PUT(a_move_hears_all_members_and_then_prefers_the_new_ones_as_holders),
        PUT(a_move_needs_the_fragment_of_a_late_member_or_k_others),
        PUT(a_request_needs_memory_only_to_join_fragments_or_to_compute_one),
        PUT(no_request_is_larger_than_the_largest_value),
        GET(any_three_members_deliver_the_value_with_one_request_for_each_handoff),
        GET(one_member_with_an_empty_value_is_enough),
        GET(handoffs_of_another_tag_are_not_mixed_in),
        GET(another_holder_is_asked_if_one_does_not_deliver),
        GET(a_value_whose_handoffs_are_all_hollow_is_lost_with_its_members),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
