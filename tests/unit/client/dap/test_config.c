/*
 * Questions about configurations, sent to fake members. The test controls the time and every reply.
 */
#include "tests/unit/fixture/script.h"

#include "core/base/digest.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

/* ---------------------------------------------------------------- each kind */

static void each_kind_asks_its_question_and_counts_its_votes(void **)
{
    static const struct {
        enum ask_kind kind;
        enum message_kind message;
        bool needs_all;
        bool has_descriptor;
    } kinds[] = {
        {ASK_READ_CONFIG, MESSAGE_READ_CONFIG, false, false},
        {ASK_WRITE_CONFIG, MESSAGE_WRITE_CONFIG, false, true},
        {ASK_PREPARE, MESSAGE_PREPARE, false, false},
        {ASK_ACCEPT, MESSAGE_ACCEPT, false, true},
        {ASK_JOIN, MESSAGE_JOIN, true, true},
        {ASK_GREET, MESSAGE_HELLO, true, false},
    };
    /* Pointers and consensus need a majority, whatever the code. */
    static const char *const codes[] = {"repl:1", "repl:5", "rs:5,3", "rs:32,20", "rs:4,4"};
    for (unsigned i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        for (unsigned j = 0; j < sizeof codes / sizeof codes[0]; j++) {
            script_open(codes[j]);
            const unsigned n = asks.config.member_count;
            script.question = (struct config_question){.descriptor = asks.successor, .ballot = {7, 9}};
            digest_of((struct slice){0}, script.question.cluster.bytes);
            script_begin_question(kinds[i].kind);
            assert_int_equal(script_take().bits, voters_all(n).bits);
            const unsigned needed = kinds[i].needs_all ? n : n / 2 + 1;
            for (unsigned votes = 0; votes < needed; votes++) {
                const unsigned member = n - 1 - votes;
                assert_int_equal(script.last[member].kind, kinds[i].message);
                assert_true(config_id_equal(script.last[member].config, asks.config.id));
                assert_true(slice_equal(script.last[member].descriptor,
                                        kinds[i].has_descriptor ? asks.successor : (struct slice){0}));
                if (kinds[i].kind == ASK_PREPARE)
                    assert_int_equal(ballot_compare(script.last[member].prepare.ballot, (struct ballot){7, 9}), 0);
                if (kinds[i].kind == ASK_ACCEPT)
                    assert_int_equal(ballot_compare(script.last[member].accept.ballot, (struct ballot){7, 9}), 0);
                assert_int_equal(ask->state, ASK_WAITING);
                script_reply(member);
                if (kinds[i].kind == ASK_PREPARE || kinds[i].kind == ASK_ACCEPT)
                    script.reply.consensus = (struct consensus_reply){.is_granted = true, .promised = {7, 9}};
                if (kinds[i].kind == ASK_GREET)
                    script.reply.hello =
                        (struct hello_reply){.host = asks.config.members[member].id, .incarnation = 50 + member};
                script_give(member);
                if (votes + 1 < needed)
                    script_give(member); /* once only */
            }
            assert_int_equal(ask->state, ASK_DONE);
            script_close();
        }
    }
}

static void refusals_are_no_votes(void **)
{
    static const enum ask_kind kinds[] = {ASK_READ_CONFIG, ASK_WRITE_CONFIG, ASK_PREPARE, ASK_ACCEPT, ASK_FINALIZE};
    static const enum reply_status statuses[] = {REPLY_UNKNOWN_CONFIG, REPLY_RETIRED, REPLY_BUSY, REPLY_FULL,
                                                 REPLY_INVALID};
    script_open("repl:5");
    for (unsigned i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        for (unsigned j = 0; j < sizeof statuses / sizeof statuses[0]; j++) {
            script.question = (struct config_question){.descriptor = asks.successor, .ballot = {1, 1}};
            script_begin_question(kinds[i]);
            script_take();
            for (unsigned k = 0; k < 5; k++) {
                script_reply(k)->status = statuses[j];
                script_give(k);
            }
            assert_int_equal(ask->replied.bits, 0);
            assert_int_equal(ask->state, ASK_WAITING);
            /* They are asked again. */
            script_pass(ASK_REFUSED_NS);
            assert_int_equal(script_take().bits, 0x1f);
        }
    }
    script_close();
}

static void those_who_deny_us_fail_it_once_no_majority_is_left(void **)
{
    script_open("rs:5,3"); /* whose own quorum is four */
    script.question = (struct config_question){0};
    script_begin_question(ASK_READ_CONFIG);
    script_take();
    script_refuse(0, REPLY_DENIED);
    script_refuse(1, REPLY_DENIED);
    assert_int_equal(ask->state, ASK_WAITING);
    script_refuse(2, REPLY_DENIED);
    assert_int_equal(ask->state, ASK_FAILED);
    assert_int_equal(ask->error, AREG_EACCES);
    script_close();
}

static void the_successor_that_a_majority_reads_is_found_if_any_of_it_shows_it(void **)
{
    script_open("repl:5");
    for (unsigned shows = 0; shows < 4; shows++) {
        script.question = (struct config_question){0};
        script_begin_question(ASK_READ_CONFIG);
        script_take();
        for (unsigned i = 0; i < 3; i++) {
            script_reply(i);
            if (i == shows)
                script.reply.next = (struct link){LINK_PENDING, asks.successor};
            script_give(i);
        }
        assert_int_equal(ask->state, ASK_DONE);
        assert_true(slice_equal(ask->next, shows < 3 ? asks.successor : (struct slice){0}));
    }
    script_close();
}

/* ---------------------------------------------------------------- consensus */

static void a_majority_of_promises_brings_the_value_under_the_largest_ballot(void **)
{
    script_open("repl:5");
    static const struct ballot accepted[] = {{3, 5}, {4, 1}, {3, 9}};
    /* In any order of arrival. */
    static const unsigned orders[6][3] = {{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}};
    for (unsigned with = 0; with < 8; with++) {
        for (unsigned order = 0; order < 6; order++) {
            script.question = (struct config_question){.ballot = {8, 1}};
            script_begin_question(ASK_PREPARE);
            script_take();
            char expected = 0;
            for (unsigned i = 0; i < 3; i++) {
                const unsigned which = orders[order][i];
                script_reply(i);
                script.reply.consensus = (struct consensus_reply){.is_granted = true, .promised = {8, 1}};
                if (with >> which & 1) {
                    script.reply.consensus.accepted = accepted[which];
                    script.reply.consensus.descriptor = slice_borrow(&"abc"[which], 1);
                }
                script_give(i);
            }
            if (with & 1)
                expected = 'a';
            if (with & 4)
                expected = 'c';
            if (with & 2)
                expected = 'b';
            assert_int_equal(ask->state, ASK_DONE);
            assert_int_equal(script.question.accepted_bytes, expected != 0);
            if (expected)
                assert_int_equal(script.question.accepted_descriptor[0], expected);
        }
    }
    script_close();
}

static void a_refused_ballot_fails_the_question_and_tells_which_was_larger(void **)
{
    script_open("repl:5");
    static const enum ask_kind kinds[] = {ASK_PREPARE, ASK_ACCEPT};
    for (unsigned i = 0; i < 2; i++) {
        script.question = (struct config_question){.descriptor = asks.successor, .ballot = {2, 1}};
        script_begin_question(kinds[i]);
        script_take();
        script_reply(0)->consensus = (struct consensus_reply){.is_granted = true, .promised = {2, 1}};
        script_give(0);
        script_reply(1)->consensus = (struct consensus_reply){.is_granted = false, .promised = {17, 3}};
        script_give(1);
        assert_int_equal(ask->state, ASK_FAILED);
        assert_int_equal(ask->error, AREG_EBUSY);
        assert_int_equal(ballot_compare(script.question.promised, (struct ballot){17, 3}), 0);
    }
    script_close();
}

static void one_that_shows_the_decision_neither_votes_nor_refuses(void **)
{
    script_open("repl:3");
    script.question = (struct config_question){.descriptor = asks.successor, .ballot = {2, 1}};
    script_begin_question(ASK_ACCEPT);
    script_take();
    script_reply(0)->next = (struct link){LINK_PENDING, asks.successor};
    script_give(0);
    assert_int_equal(ask->state, ASK_WAITING);
    assert_int_equal(ask->replied.bits, 0);
    assert_true(slice_equal(ask->next, asks.successor));
    script_close();
}

static void ballots_are_ordered_by_round_then_proposer(void **)
{
    static const struct ballot ascending[] = {{0, 0}, {0, 1}, {1, 0}, {1, 5}, {1, UINT64_MAX}, {2, 0}, {UINT64_MAX, 0}};
    const int count = sizeof ascending / sizeof ascending[0];
    for (int i = 0; i < count; i++)
        for (int j = 0; j < count; j++)
            assert_int_equal(ballot_compare(ascending[i], ascending[j]), i < j ? -1 : i > j);
}

/* ---------------------------------------------------------------- joining */

static void everybody_must_join_and_one_that_refuses_is_the_end(void **)
{
    script_open("repl:3");
    script.question = (struct config_question){.descriptor = asks.successor};
    script_begin_question(ASK_JOIN);
    script_take();
    script_answer(0);
    script_answer(2);
    assert_int_equal(ask->state, ASK_WAITING);
    assert_int_equal(ask_missing(ask).bits, 1 << 1);
    script_refuse(1, REPLY_BUSY); /* too many memberships: perhaps later */
    assert_int_equal(ask->state, ASK_WAITING);
    script_refuse(1, REPLY_INVALID);
    assert_int_equal(ask->state, ASK_FAILED);
    assert_int_equal(ask->error, AREG_EINVAL);
    script_close();
}

static void begin_greeting(void)
{
    script.question = (struct config_question){0};
    digest_of(slice_borrow("this one", 8), script.question.cluster.bytes);
    script_begin_question(ASK_GREET);
    script_take();
}

static void greet_back(unsigned member_index, struct hello_reply hello, const char *cluster_map)
{
    script_reply(member_index)->hello = hello;
    script.reply.payload = slice_borrow(cluster_map, strlen(cluster_map));
    script_give(member_index);
}

static void a_greeting_learns_incarnations_and_who_is_not_who_it_should_be(void **)
{
    script_open("repl:3");
    begin_greeting();
    for (unsigned i = 0; i < 3; i++) {
        assert_true(script.last[i].hello.wants_cluster);
        greet_back(i, (struct hello_reply){.host = asks.config.members[i].id, .incarnation = 40 + i}, "this one");
    }
    assert_int_equal(ask->state, ASK_DONE);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(script.question.incarnations[i], 40 + i);
    /* Another id at that address, or one without an incarnation. */
    for (unsigned is_nameless = 0; is_nameless <= 1; is_nameless++) {
        begin_greeting();
        greet_back(1,
                   (struct hello_reply){.host = asks.config.members[is_nameless ? 1 : 0].id,
                                        .incarnation = is_nameless ? 0 : 7},
                   "this one");
        assert_int_equal(ask->state, ASK_FAILED);
        assert_int_equal(ask->error, AREG_EINVAL);
    }
    script_close();
}

/* Such a host would take our finalization for its own, and delete its data. */
static void a_host_of_another_cluster_is_not_taken_for_one_of_ours(void **)
{
    static const char *const clusters[] = {"another one", ""};
    script_open("repl:3");
    for (unsigned i = 0; i < 2; i++) {
        begin_greeting();
        greet_back(0, (struct hello_reply){.host = asks.config.members[0].id, .incarnation = 7}, "this one");
        greet_back(1, (struct hello_reply){.host = asks.config.members[1].id, .incarnation = 7}, clusters[i]);
        assert_int_equal(ask->state, ASK_FAILED);
        assert_int_equal(ask->error, AREG_EINVAL);
    }
    script_close();
}

/* ---------------------------------------------------------------- finalizing */

static void the_end_is_told_to_all_but_does_not_wait_for_the_dead(void **)
{
    script_open("repl:5");
    struct config next;
    assert_int_equal(config_decode(asks.successor, &next), AREG_OK);
    for (unsigned answer_count = 2; answer_count <= 5; answer_count++) {
        script.question = (struct config_question){.descriptor = asks.successor, .config = next.id};
        script_begin_question(ASK_FINALIZE);
        script_take();
        for (unsigned i = 0; i < answer_count; i++) {
            assert_true(config_id_equal(script.last[i].config, next.id)); /* not that of those who are asked */
            assert_true(slice_equal(script.last[i].descriptor, asks.successor));
            script_answer(i);
        }
        assert_int_equal(ask->state, answer_count == 5 ? ASK_DONE : ASK_WAITING);
        if (answer_count == 5)
            break;
        script_pass(ASK_PATIENCE_NS);
        assert_int_equal(ask->state, answer_count >= 3 ? ASK_DONE : ASK_WAITING);
    }
    script_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_kind_asks_its_question_and_counts_its_votes),
        cmocka_unit_test(refusals_are_no_votes),
        cmocka_unit_test(those_who_deny_us_fail_it_once_no_majority_is_left),
        cmocka_unit_test(the_successor_that_a_majority_reads_is_found_if_any_of_it_shows_it),
        cmocka_unit_test(a_majority_of_promises_brings_the_value_under_the_largest_ballot),
        cmocka_unit_test(a_refused_ballot_fails_the_question_and_tells_which_was_larger),
        cmocka_unit_test(one_that_shows_the_decision_neither_votes_nor_refuses),
        cmocka_unit_test(ballots_are_ordered_by_round_then_proposer),
        cmocka_unit_test(everybody_must_join_and_one_that_refuses_is_the_end),
        cmocka_unit_test(a_greeting_learns_incarnations_and_who_is_not_who_it_should_be),
        cmocka_unit_test(a_host_of_another_cluster_is_not_taken_for_one_of_ours),
        cmocka_unit_test(the_end_is_told_to_all_but_does_not_wait_for_the_dead),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
