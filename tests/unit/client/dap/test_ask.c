/*
 * The common parts of all asks (votes, refusals, retransmissions), and all asks except get-data.
 */
#include "core/register/key_page.h"
#include "tests/unit/fixture/script.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static struct voters voters_of(unsigned bits)
{
    return (struct voters){bits};
}

/* ---------------------------------------------------------------- whom it asks first */

static void slow_members_are_asked_at_first_only_if_the_quorum_needs_them(void **)
{
    script_open("repl:5");
    for (unsigned slow = 0; slow < 32; slow++) {
        for (unsigned kind = 0; kind < 4; kind++) {
            script_reset();
            asks.options.slow.bits = slow;
            asks.options.asks_all = kind == 2;
            if (kind == 0)
                asks_begin_get_tag(0);
            else if (kind < 3)
                script_begin_get(true);
            else
                script_begin_put(3, (struct voters){0});
            const bool spares_slow = kind < 2 && voters_count(asks.options.slow) <= 2;
            assert_int_equal(ask->due.bits, spares_slow ? 31 & ~slow : 31);
        }
    }
    script_close();
}

/* Members 3 and 4 are slow; 0, 1 and 2 have been asked. */
static void begin_without_two(void)
{
    script_reset();
    script_hold_all(3);
    asks.options.slow = voters_of(1 << 3 | 1 << 4);
    script_begin_get(true);
    assert_int_equal(voters_count(script_take()), 3);
    script_answer(1);
}

static void a_tag_takes_one_round_also_if_somebody_is_asked_in_place_of_a_late_member(void **)
{
    script_open("repl:5");
    script_reset();
    asks.options.slow = voters_of(1 << 3 | 1 << 4);
    asks_begin_get_tag(0);
    assert_int_equal(voters_count(script_take()), 3);
    script_answer(0);
    script_answer(1);
    script_pass(asks.options.hedge_ns);
    assert_int_equal(voters_count(script_take()), 2);
    script_answer(4);
    assert_int_equal(ask->state, ASK_DONE);
    assert_int_equal(ask->round_count, 1);
    script_close();
}

static void the_others_are_asked_when_an_answer_is_late_or_lost_or_a_refusal(void **)
{
    script_open("repl:5");
    for (unsigned what = 0; what < 3; what++) {
        begin_without_two();
        assert_int_equal(ask->wake_ns, world.now_ns + asks.options.hedge_ns);
        if (what == 0)
            script_pass(asks.options.hedge_ns);
        else if (what == 1)
            ask_lost(ask, 0);
        else
            script_refuse(0, REPLY_BUSY);
        assert_int_equal(ask->due.bits, 1 << 3 | 1 << 4);
        /* One of them brings the value, which was to come from member 0. */
        script_take();
        script_answer(3);
        script_answer(4);
        assert_true(script_has_read(3));
        assert_int_equal(ask->hedge_count, 1);
        assert_int_equal(ask->first.bits, 1 << 1 | 1 << 3 | 1 << 4);
    }
    script_close();
}

static void the_others_are_asked_when_the_answers_do_not_suffice(void **)
{
    script_open("repl:5");
    begin_without_two();
    script.made[2].held_count = 0;
    script_answer(0);
    assert_int_equal(ask->due.bits, 0);
    script_answer(2);
    assert_int_equal(ask->due.bits, 1 << 3 | 1 << 4);
    script_take();
    script_answer(4);
    assert_true(script_has_read(3));
    assert_true(ask->is_complete);
    assert_int_equal(ask->round_count, 2);
    script_close();
}

static void an_undecided_question_goes_to_the_others_before_it_is_asked_again(void **)
{
    script_open("rs:5,3");
    /* Three of the four that are asked may have the value. Only two have it, and decoding needs three. */
    script_hold(0, 3);
    script_hold(1, 3);
    script_hold(4, 3);
    script.made[2].trimmed = tag_of(3);
    asks.options.slow = voters_of(1 << 4);
    script_begin_get(true);
    script_take();
    for (unsigned i = 0; i < 4; i++)
        script_answer(i);
    assert_int_equal(ask->due.bits, 1 << 4);
    script_take();
    assert_int_equal(ask->wake_ns, world.now_ns + asks.options.hedge_ns);
    script_close();
}

/* ---------------------------------------------------------------- votes */

static void a_quorum_of_different_members_decides(void **)
{
    static const char *const codes[] = {"rs:5,3", "repl:3", "rs:1,1", "rs:4,2", "rs:32,20", "repl:32"};
    for (unsigned i = 0; i < sizeof codes / sizeof codes[0]; i++) {
        script_open(codes[i]);
        const unsigned n = asks.config.code.n;
        const unsigned quorum = code_quorum(asks.config.code);
        for (unsigned put = 0; put <= 1; put++) {
            script_reset();
            if (put)
                script_begin_put(3, (struct voters){0});
            else
                asks_begin_get_tag(0);
            assert_int_equal(voters_count(script_take()), n);
            for (unsigned votes = 0; votes < quorum; votes++) {
                assert_int_equal(ask->state, ASK_WAITING);
                /* The same vote again and again. */
                script_answer(n - 1 - votes);
                for (unsigned again = 0; again < n && votes + 1 < quorum; again++)
                    script_answer(n - 1 - votes);
            }
            assert_int_equal(ask->state, ASK_DONE);
        }
        script_close();
    }
}

static void only_ok_is_a_vote(void **)
{
    static const enum reply_status statuses[] = {REPLY_UNKNOWN_CONFIG, REPLY_RETIRED, REPLY_BUSY,    REPLY_FULL,
                                                 REPLY_INVALID,        REPLY_DENIED,  REPLY_VERSION, REPLY_UNSUPPORTED};
    script_open("repl:5");
    for (unsigned i = 0; i < sizeof statuses / sizeof statuses[0]; i++) {
        for (unsigned kind = 0; kind < 3; kind++) {
            script_reset();
            if (kind == 0)
                asks_begin_get_tag(0);
            else if (kind == 1)
                script_begin_get(true);
            else
                script_begin_put(3, (struct voters){0});
            script_take();
            script_answer(0);
            script_answer(1);
            script_refuse(2, statuses[i]);
            script_refuse(3, statuses[i]);
            assert_int_equal(ask->state, ASK_WAITING);
            assert_int_equal(ask_sees_next(ask), statuses[i] == REPLY_RETIRED);
            script_answer(4);
            assert_int_equal(ask->state, ASK_DONE);
        }
    }
    script_close();
}

static void a_successor_in_any_reply_is_seen(void **)
{
    script_open("repl:3");
    for (unsigned which = 0; which < 2; which++) {
        script_reset();
        asks_begin_get_tag(0);
        script_take();
        for (unsigned i = 0; i < 2; i++) {
            struct reply *reply = script_reply(i);
            if (i == which)
                reply->next = script_link();
            script_give(i);
        }
        assert_int_equal(ask->state, ASK_DONE);
        assert_true(ask_sees_next(ask));
        assert_int_equal(ask->shown.bits, 1 << which);
        assert_true(slice_equal(ask->next, asks.successor));
    }
    script_close();
}

static void an_answer_to_a_question_that_was_not_asked_is_no_vote(void **)
{
    script_open("repl:3");
    asks_begin_get_tag(0);
    for (unsigned i = 0; i < 3; i++)
        script_answer(i);
    assert_int_equal(ask->state, ASK_WAITING);
    script_close();
}

static void whoever_shuts_us_out_for_good_fails_the_ask_at_once(void **)
{
    script_open("rs:5,3"); /* tolerates one */
    script_begin_get(true);
    script_take();
    script_refuse(0, REPLY_DENIED);
    assert_int_equal(ask->state, ASK_WAITING);
    script_refuse(4, REPLY_DENIED);
    assert_int_equal(ask->state, ASK_FAILED);
    assert_int_equal(ask->error, AREG_EACCES);
    script_reset();
    asks_begin_get_tag(0);
    script_take();
    script_refuse(0, REPLY_DENIED);
    script_refuse(0, REPLY_DENIED);
    script_refuse(1, REPLY_BUSY);
    assert_int_equal(ask->state, ASK_WAITING);
    script_refuse(1, REPLY_VERSION);
    assert_int_equal(ask->state, ASK_FAILED);
    assert_int_equal(ask->error, AREG_EVERSION);
    script_close();
}

static void an_unsupported_request_fails_the_ask_once_no_quorum_is_left(void **)
{
    script_open("rs:5,3"); /* tolerates one */
    asks_begin_get_tag(0);
    script_take();
    script_refuse(0, REPLY_UNSUPPORTED);
    assert_int_equal(ask->state, ASK_WAITING);
    script_refuse(1, REPLY_UNSUPPORTED);
    assert_int_equal(ask->state, ASK_FAILED);
    assert_int_equal(ask->error, AREG_EVERSION);
    script_close();
}

/* ---------------------------------------------------------------- time */

static void who_does_not_know_the_configuration_is_asked_again_soon_and_then_ever_more_rarely(void **)
{
    script_open("repl:3");
    asks_begin_get_tag(0);
    script_take();
    script_answer(0);
    uint64_t gap_ns_max = 4 * ASK_BUSY_NS;
    for (unsigned i = 0; i < 12; i++) {
        const unsigned from = world.log_count;
        const uint64_t before_ns = world.now_ns;
        script_refuse(1, REPLY_UNKNOWN_CONFIG);
        while (script_asked(from, 1) == 0) {
            assert_true(ask->wake_ns < UINT64_MAX);
            script_pass(ask->wake_ns - world.now_ns);
            script_take();
        }
        assert_in_range(world.now_ns - before_ns, gap_ns_max / 2, gap_ns_max);
        if (gap_ns_max < 256 * ASK_BUSY_NS)
            gap_ns_max *= 2;
    }
    script_answer(1);
    assert_int_equal(ask->state, ASK_DONE);
    script_close();
}

static void the_silent_are_asked_again_only_when_a_request_is_lost(void **)
{
    script_open("repl:3");
    asks_begin_get_tag(0);
    script_take();
    const uint64_t sent_ns = world.now_ns;
    script_answer(0);
    assert_int_equal(ask->wake_ns, UINT64_MAX);
    script_pass(3600 * UINT64_C(1000000000));
    assert_int_equal(ask->due.bits, 0);
    assert_int_equal(ask_awaited_since(ask, 0), 0);
    assert_int_equal(ask_awaited_since(ask, 1), sent_ns);
    ask_resend(ask, 0, world.now_ns); /* answered */
    ask_resend(ask, 1, sent_ns);      /* posted later */
    assert_int_equal(ask->due.bits, 0);
    ask_resend(ask, 1, sent_ns + 1);
    assert_int_equal(ask->due.bits, 1 << 1);
    assert_int_equal(ask_awaited_since(ask, 1), 0);
    assert_int_equal(voters_count(script_take()), 1);
    assert_int_equal(ask_awaited_since(ask, 1), world.now_ns);
    assert_int_equal(ask->retransmit_count, 1);
    script_answer(1);
    assert_int_equal(ask->state, ASK_DONE);
    script_close();
}

static void a_fragment_that_is_late_stays_late_when_it_is_asked_for_again(void **)
{
    script_open("repl:3");
    script_hold_all(3);
    script_begin_get(true);
    script_take();
    script_answer(1);
    script_answer(2);
    for (unsigned i = 0; i < 9; i++) {
        script_pass(asks.options.hedge_ns / 10);
        ask_resend(ask, 0, world.now_ns);
        assert_int_equal(voters_count(script_take()), 1);
    }
    const unsigned from = world.log_count;
    script_pass(asks.options.hedge_ns / 10);
    assert_int_equal(voters_count(script_take()), 1);
    assert_int_equal(script_asked(from, 0), 0);
    assert_int_equal(ask->hedge_count, 1);
    script_close();
}

static void the_busy_are_asked_again_soon(void **)
{
    script_open("repl:3");
    script_begin_put(3, (struct voters){0});
    script_take();
    script_answer(0);
    for (unsigned i = 0; i < 20; i++) {
        script_refuse(1, REPLY_BUSY);
        const uint64_t refused_ns = world.now_ns;
        const unsigned from = world.log_count;
        while (script_asked(from, 1) == 0) {
            assert_true(ask->wake_ns <= refused_ns + 2 * ASK_BUSY_NS);
            script_pass(ask->wake_ns - world.now_ns);
            script_take();
        }
        assert_in_range(world.now_ns, refused_ns + ASK_BUSY_NS, refused_ns + 2 * ASK_BUSY_NS);
    }
    script_answer(1);
    assert_int_equal(ask->state, ASK_DONE);
    script_close();
}

static void a_connection_that_comes_back_brings_the_question_again(void **)
{
    script_open("repl:3");
    asks_begin_get_tag(0);
    script_take();
    script_answer(0);
    ask_resend(ask, 0, UINT64_MAX); /* answered */
    ask_resend(ask, 1, UINT64_MAX);
    assert_int_equal(ask->due.bits, 1 << 1);
    script_close();
}

static void a_reply_without_sense_is_no_vote_and_asked_for_again(void **)
{
    script_open("repl:3");
    for (unsigned kind = 0; kind < 2; kind++) {
        script_reset();
        if (kind)
            script_begin_get(true);
        else
            asks_begin_get_tag(0);
        script_take();
        script_answer(0);
        struct reply *reply = script_reply(1);
        if (kind)
            reply->data.trimmed.z = TAG_Z_MAX;
        else
            reply->tag.newest.z = TAG_Z_MAX;
        script_give(1);
        assert_int_equal(ask->state, ASK_WAITING);
        /* Member 2 stays silent; member 1 now answers correctly. */
        const unsigned from = world.log_count;
        for (unsigned i = 0; i < 20 && script_asked(from, 1) == 0; i++) {
            script_pass(ASK_REFUSED_NS / 4);
            script_take();
        }
        assert_int_equal(script_asked(from, 1), 1);
        script_answer(1);
        assert_int_equal(ask->state, ASK_DONE);
    }
    script_close();
}

/* ---------------------------------------------------------------- get-tag */

static void get_tag_takes_the_largest_of_lists_and_trimmed(void **)
{
    script_open("rs:5,3");
    for (unsigned holder = 0; holder < 4; holder++) {
        script_reset();
        script_hold(0, 2);
        script_hold(holder, 5);
        script.made[3].trimmed = tag_of(holder == 0 ? 7 : 1);
        asks_begin_get_tag(0);
        script_take();
        for (unsigned i = 0; i < 4; i++)
            script_answer(i);
        assert_int_equal(ask->state, ASK_DONE);
        assert_int_equal(ask->tag.z, holder == 0 ? 7 : 5);
    }
    script_close();
}

static void get_tag_tells_who_is_full(void **)
{
    script_open("rs:5,3");
    script.made[1].is_full = true;
    asks_begin_get_tag(0);
    script_take();
    for (unsigned i = 0; i < 4; i++)
        script_answer(i);
    assert_int_equal(ask->full.bits, 1 << 1);
    script_close();
}

/* ---------------------------------------------------------------- put-data */

static void a_write_back_goes_only_to_members_that_lack_the_tag(void **)
{
    script_open("rs:5,3");
    script_begin_put(3, voters_of(1 << 0 | 1 << 3));
    assert_int_equal(voters_count(script_take()), 3);
    assert_int_equal(script_asked(0, 0) + script_asked(0, 3), 0);
    script_answer(1);
    assert_int_equal(ask->state, ASK_WAITING);
    script_answer(4);
    assert_int_equal(ask->state, ASK_DONE);
    script_close();
}

static void missing_fragments_of_a_write_back_are_computed(void **)
{
    script_open("rs:5,3");
    for (unsigned lacking = 0; lacking < 5; lacking++) {
        script_reset();
        const struct ask_options options = asks_prepare(0);
        struct coded_value value = {.entry = {.tag = tag_of(4), .value_bytes = (uint32_t)script.values[4].bytes}};
        for (unsigned i = 0; i < 5 && voters_count(value.present) < 3; i++) {
            if (i == lacking)
                continue;
            voters_add(&value.present, i);
            value.fragments[i] = slice_ref(script.fragments[4][i]);
        }
        assert_int_equal(
            ask_begin_put_data(ask, &options, &value, voters_of(31 & ~(1u << lacking) & ~16u), world.now_ns), AREG_OK);
        struct request request;
        assert_int_equal(ask_request(ask, lacking, world.now_ns, &request), AREG_OK);
        assert_true(slice_equal(request.payload, script.fragments[4][lacking]));
    }
    script_close();
}

static void begin_new_put(void)
{
    script_begin_put(3, (struct voters){0});
    ask->is_new_value = true;
}

static void a_put_fails_as_full_only_if_too_few_can_have_stored_it(void **)
{
    script_open("rs:5,3");
    begin_new_put();
    script_take();
    script_refuse(0, REPLY_FULL);
    script_refuse(1, REPLY_FULL);
    assert_int_equal(ask->state, ASK_WAITING);
    script_refuse(2, REPLY_FULL);
    assert_int_equal(ask->state, ASK_FAILED);
    assert_int_equal(ask->error, AREG_EFULL);
    /* One that is asked again may store it now. */
    script_reset();
    begin_new_put();
    script_take();
    script_refuse(0, REPLY_FULL);
    script_refuse(1, REPLY_FULL);
    script_pass(3 * ASK_BUSY_NS);
    script_take();
    script_refuse(2, REPLY_FULL);
    assert_int_equal(ask->state, ASK_WAITING);
    script_close();
}

static void a_put_fails_as_full_also_if_slow_members_were_asked_twice(void **)
{
    script_open("rs:5,3");
    begin_new_put();
    script_take();
    for (unsigned i = 0; i < 3; i++)
        ask_resend(ask, i, UINT64_MAX);
    script_take();
    for (unsigned i = 0; i < 3; i++)
        script_refuse(i, REPLY_FULL);
    assert_int_equal(ask->state, ASK_FAILED);
    assert_int_equal(ask->error, AREG_EFULL);
    script_close();
}

static void a_member_that_has_the_value_counts_although_it_refuses_a_duplicate(void **)
{
    script_open("rs:5,3");
    begin_new_put();
    script_take();
    ask_resend(ask, 0, UINT64_MAX);
    script_take();
    script_answer(0);
    for (unsigned i = 0; i < 3; i++)
        script_refuse(i, REPLY_FULL);
    assert_int_equal(ask->state, ASK_WAITING);
    script_close();
}

static void a_value_that_exists_is_put_until_there_is_room(void **)
{
    script_open("rs:5,3");
    script_begin_put(3, (struct voters){0});
    script_take();
    for (unsigned i = 0; i < 5; i++)
        script_refuse(i, REPLY_FULL);
    assert_int_equal(ask->state, ASK_WAITING);
    script_pass(3 * ASK_BUSY_NS);
    script_take();
    for (unsigned i = 0; i < 4; i++)
        script_answer(i);
    assert_int_equal(ask->state, ASK_DONE);
    script_close();
}

/* ---------------------------------------------------------------- list-keys */

static struct slice page_of(const char *const *keys, unsigned key_count)
{
    struct buffer *buffer = buffer_create(4096);
    struct bytes_writer writer = bytes_writer_on(buffer_at(buffer), 4096);
    for (unsigned i = 0; i < key_count; i++) {
        const struct listed_key listed = {.key = slice_borrow(keys[i], strlen(keys[i])), .tag = tag_of(1 + i)};
        assert_true(key_page_put(&writer, &listed));
    }
    return slice_of(buffer, 0, writer.used_bytes);
}

static void give_page(unsigned member_index, const char *const *keys, unsigned key_count, bool has_more)
{
    struct reply *reply = script_reply(member_index);
    reply->payload = page_of(keys, key_count);
    reply->keys.has_more = has_more;
    script_give(member_index);
}

static void begin_list(const struct list_keys *asked)
{
    script_reset();
    const struct ask_options options = asks_prepare(0);
    assert_int_equal(ask_begin_list_keys(ask, &options, asked, world.now_ns), AREG_OK);
    script_take();
}

static void a_page_that_makes_no_sense_is_no_vote(void **)
{
    static const char *const good[] = {"ab", "ac", "b"};
    static const char *const unsorted[] = {"ac", "ab"};
    static const char *const twice[] = {"ab", "ab"};
    static const char *const foreign[] = {"ab", "x"};
    static const char *const early[] = {"aa", "ab"};
    const struct list_keys all = {.key_count_max = 3};
    const struct list_keys of_a = {.key_count_max = 3, .prefix = slice_borrow("a", 1)};
    const struct list_keys after_aa = {.key_count_max = 3, .after = slice_borrow("aa", 2)};
    const struct list_keys two = {.key_count_max = 2};
    const struct {
        const struct list_keys *asked;
        const char *const *keys;
        unsigned key_count;
        bool has_more;
        bool is_sound;
    } cases[] = {
        {&all, good, 3, false, true},        {&all, good, 3, true, true},       {&all, good, 0, false, true},
        {&all, good, 0, true, false},        {&all, unsorted, 2, false, false}, {&all, twice, 2, false, false},
        {&of_a, good, 2, false, true},       {&of_a, foreign, 2, false, false}, {&after_aa, good, 3, false, true},
        {&after_aa, early, 2, false, false}, {&two, good, 2, true, true},       {&two, good, 3, false, false},
    };
    script_open("repl:1");
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        begin_list(cases[i].asked);
        give_page(0, cases[i].keys, cases[i].key_count, cases[i].has_more);
        assert_int_equal(ask->state == ASK_DONE, cases[i].is_sound);
    }
    /* Cut off in the middle. */
    begin_list(&all);
    struct reply *reply = script_reply(0);
    reply->payload = page_of(good, 3);
    reply->payload.bytes--;
    script_give(0);
    assert_int_equal(ask->state, ASK_WAITING);
    script_close();
}

static void the_first_page_of_each_member_is_kept(void **)
{
    static const char *const keys[] = {"a", "b"};
    const struct list_keys all = {.key_count_max = 10};
    script_open("repl:3");
    begin_list(&all);
    give_page(1, keys, 2, true);
    give_page(1, keys, 1, false);
    assert_int_equal(ask->state, ASK_WAITING);
    give_page(2, keys, 0, false);
    assert_int_equal(ask->state, ASK_DONE);
    assert_int_equal(ask->more.bits, 1 << 1);
    struct bytes_reader reader = bytes_reader_on(ask->pages[1].at, ask->pages[1].bytes);
    struct listed_key listed;
    assert_int_equal(key_page_get(&reader, &listed), AREG_OK);
    assert_int_equal(key_page_get(&reader, &listed), AREG_OK);
    script_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(slow_members_are_asked_at_first_only_if_the_quorum_needs_them),
        cmocka_unit_test(a_tag_takes_one_round_also_if_somebody_is_asked_in_place_of_a_late_member),
        cmocka_unit_test(the_others_are_asked_when_an_answer_is_late_or_lost_or_a_refusal),
        cmocka_unit_test(the_others_are_asked_when_the_answers_do_not_suffice),
        cmocka_unit_test(an_undecided_question_goes_to_the_others_before_it_is_asked_again),
        cmocka_unit_test(a_quorum_of_different_members_decides),
        cmocka_unit_test(only_ok_is_a_vote),
        cmocka_unit_test(a_successor_in_any_reply_is_seen),
        cmocka_unit_test(an_answer_to_a_question_that_was_not_asked_is_no_vote),
        cmocka_unit_test(whoever_shuts_us_out_for_good_fails_the_ask_at_once),
        cmocka_unit_test(an_unsupported_request_fails_the_ask_once_no_quorum_is_left),
        cmocka_unit_test(who_does_not_know_the_configuration_is_asked_again_soon_and_then_ever_more_rarely),
        cmocka_unit_test(the_silent_are_asked_again_only_when_a_request_is_lost),
        cmocka_unit_test(a_fragment_that_is_late_stays_late_when_it_is_asked_for_again),
        cmocka_unit_test(the_busy_are_asked_again_soon),
        cmocka_unit_test(a_connection_that_comes_back_brings_the_question_again),
        cmocka_unit_test(a_reply_without_sense_is_no_vote_and_asked_for_again),
        cmocka_unit_test(get_tag_takes_the_largest_of_lists_and_trimmed),
        cmocka_unit_test(get_tag_tells_who_is_full),
        cmocka_unit_test(a_write_back_goes_only_to_members_that_lack_the_tag),
        cmocka_unit_test(missing_fragments_of_a_write_back_are_computed),
        cmocka_unit_test(a_put_fails_as_full_only_if_too_few_can_have_stored_it),
        cmocka_unit_test(a_put_fails_as_full_also_if_slow_members_were_asked_twice),
        cmocka_unit_test(a_member_that_has_the_value_counts_although_it_refuses_a_duplicate),
        cmocka_unit_test(a_value_that_exists_is_put_until_there_is_room),
        cmocka_unit_test(a_page_that_makes_no_sense_is_no_vote),
        cmocka_unit_test(the_first_page_of_each_member_is_kept),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
