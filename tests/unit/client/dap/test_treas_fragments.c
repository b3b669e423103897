/*
 * get-data of TREAS, asking half: fragments that are damaged, wrong or missing, and what is made of the others.
 */
#include "tests/unit/fixture/script.h"

#include "codec/checksum.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static void a_fragment_that_rotted_on_its_member_is_replaced(void **)
{
    script_open("rs:5,3");
    script_hold_all(3);
    script.made[1].held[0].is_rotten = true;
    script_begin_get(true);
    script_take();
    for (unsigned i = 0; i < 5 && ask->state == ASK_WAITING; i++)
        script_answer(i);
    const unsigned from = 5;
    script_take();
    assert_int_equal(script_asked_for_fragments(from).bits, 1 << 3);
    script_answer(3);
    assert_true(script_has_read(3));
    script_close();
}

static void a_fragment_damaged_on_its_way_is_found_by_its_checksum(void **)
{
    script_open("rs:5,3");
    for (unsigned bent = 0; bent < 3; bent++) {
        script_reset();
        script_hold_all(3);
        script.made[bent].held[0].is_bent = true;
        script_begin_get(true);
        script_take();
        for (unsigned i = 0; i < 5 && ask->state == ASK_WAITING; i++)
            script_answer(i);
        assert_int_equal(ask->state, ASK_WAITING);
        assert_int_equal(voters_count(script_take()), 1);
        script_answer(3);
        assert_true(script_has_read(3));
    }
    script_close();
}

static void a_wrong_fragment_with_a_right_checksum_is_found_by_leaving_one_out(void **)
{
    script_open("rs:6,3");
    for (unsigned wrong = 0; wrong < 6; wrong++) {
        for (unsigned silent = 0; silent < 6; silent++) {
            if (silent == wrong)
                continue;
            script_reset();
            script_hold_all(3);
            script.made[wrong].held[0].is_wrong = true;
            script_begin_get(true);
            script_settle((struct voters){1u << silent}, 150 * MS);
            assert_true(script_has_read(3));
            /* One more fragment than k, and one more for the silent one. */
            assert_true(script_asked(6, silent) <= 1);
            assert_true(world.log_count <= 6 + 3);
        }
    }
    script_close();
}

static void the_one_more_fragment_is_asked_for_once(void **)
{
    script_open("rs:6,3");
    script_hold_all(3);
    script.made[0].held[0].is_wrong = true;
    script_begin_get(true);
    script_take();
    for (unsigned i = 0; i < 5; i++)
        script_answer(i);
    const unsigned from = world.log_count;
    script_take();
    assert_int_equal(world.log_count, from + 1);
    /* News of others is no reason to ask again. */
    script_answer(5);
    script_pass(1 * MS);
    script_take();
    assert_int_equal(world.log_count, from + 1);
    script_answer(world.log[from].host_index);
    assert_true(script_has_read(3));
    script_close();
}

static void a_member_that_answers_late_may_bring_the_one_more_fragment(void **)
{
    script_open("rs:5,3");
    for (unsigned i = 0; i < 3; i++)
        script_hold(i, 3);
    script_hold(4, 3);
    script.made[0].held[0].is_wrong = true;
    script_begin_get(true);
    script_take();
    for (unsigned i = 0; i < 4; i++)
        script_answer(i);
    script_take();
    script_answer(4);
    script_settle((struct voters){0}, 200 * MS);
    assert_true(script_has_read(3));
    script_close();
}

static void once_the_wrong_one_is_named_no_more_fragments_are_needed(void **)
{
    script_open("rs:6,2"); /* quorum 4 */
    for (unsigned i = 0; i < 3; i++)
        script_hold(i, 3);
    script.made[0].held[0].is_wrong = true;
    script_begin_get(true);
    /* Three holders are no quorum, and one member is silent: it waits a little before it is written back. */
    script_settle((struct voters){1 << 5}, 100 * MS);
    assert_true(script_has_read(3));
    assert_false(ask->is_complete);
    assert_int_equal(world.log_count, 6 + 1);
    script_close();
}

static void what_comes_after_the_value_was_put_together_is_not_written_back(void **)
{
    script_open("rs:6,2");
    for (unsigned i = 0; i < 3; i++)
        script_hold(i, 3);
    script.made[0].held[0].is_bent = true;
    script_begin_get(true);
    script_take();
    for (unsigned i = 1; i < 6; i++)
        script_answer(i);
    script_pass(asks.options.hedge_ns);
    script_take();
    script_answer(2);
    assert_int_equal(ask->state, ASK_WAITING); /* for member 0, which may have it */
    script_answer(0);
    assert_true(script_has_read(3));
    assert_false(ask->is_complete);
    /* Member 0's fragment was not verified, so it must not be used to rebuild others. */
    const struct coded_value *found = &ask->candidates[ask->chosen].value;
    assert_true(voters_count(found->present) >= 2);
    for (unsigned i = 0; i < 6; i++)
        if (voters_has(found->present, i))
            assert_true(slice_equal(found->fragments[i], script.fragments[3][i]));
    script_close();
}

static void what_was_left_over_when_the_value_was_put_together_is_not_written_back(void **)
{
    script_open("rs:6,2");
    for (unsigned i = 0; i < 3; i++)
        script_hold(i, 3);
    script.made[2].held[0].is_bent = true;
    script.made[3].trimmed = script.made[4].trimmed = tag_of(5);
    script_begin_get(true);
    script_take();
    static const unsigned first[] = {0, 1, 3, 4}; /* undecided: 5 may have completed */
    for (unsigned i = 0; i < 4; i++)
        script_answer(first[i]);
    ask->slow.bits = 1 << 0; /* so that members 1 and 2 are asked for fragments now */
    for (unsigned i = 0; i < 2; i++)
        script_pass(ask->wake_ns - world.now_ns);
    assert_int_equal(voters_count(script_take()), 6);
    static const unsigned second[] = {2, 1, 0, 5};
    for (unsigned i = 0; i < 4; i++)
        script_answer(second[i]);
    script_pass(asks.options.hedge_ns);
    assert_true(script_has_read(3));
    const struct coded_value *found = &ask->candidates[ask->chosen].value;
    for (unsigned i = 0; i < 6; i++)
        if (voters_has(found->present, i))
            assert_true(slice_equal(found->fragments[i], script.fragments[3][i]));
    script_close();
}

/* Shorten value 3 to this size. */
static void shorten_value(size_t value_bytes)
{
    struct slice *fragments = script.fragments[3];
    const struct slice value = slice_copy(slice_borrow("\x5a\xa5", value_bytes));
    assert_non_null(value.owner);
    for (unsigned i = 0; i < asks.config.code.n; i++)
        slice_unref(&fragments[i]);
    slice_unref(&script.values[3]);
    script.values[3] = value;
    assert_int_equal(codec_encode(asks.options.codec, value, voters_all(asks.config.code.n), fragments), AREG_OK);
}

/* Of 2 bytes in 3 data fragments, the last one is nothing but padding, which the value's digest does not cover. */
static void damage_where_the_value_has_ended_gets_into_no_other_fragment(void **)
{
    script_open("rs:7,3");
    shorten_value(2);
    for (unsigned run = 0; run < 4; run++) {
        const bool is_moving = run & 1;
        const bool is_held_by_all = run & 2; /* else it is written back */
        script_reset();
        for (unsigned i = 0; i < (is_held_by_all ? 7 : 4); i++)
            script_hold(i, 3);
        for (unsigned i = 0; i < 7; i++)
            script.made[i].knows_successor = is_moving;
        script.made[2].held[0].is_bent = true;
        script.is_moving = is_moving;
        script_begin_get(true);
        script_settle((struct voters){0}, 150 * MS);
        assert_true(script_has_read(3));
        assert_true(is_held_by_all || is_moving || !ask->is_complete);
        const struct coded_value *found = &ask->candidates[ask->chosen].value;
        assert_int_equal(voters_count(found->present), 3);
        for (unsigned i = 0; i < 7; i++)
            if (voters_has(found->present, i))
                assert_true(slice_equal(found->fragments[i], script.fragments[3][i]));
    }
    script_close();
}

static void two_values_under_one_tag_are_never_mixed(void **)
{
    script_open("rs:4,2");
    /* Any two fragments of one value, and whatever comes first; the values are of one size, or not. */
    for (unsigned other = 4; other <= 5; other++) {
        for (unsigned split = 0; split < 16; split++) {
            for (unsigned first = 0; first < 4; first++) {
                script_reset();
                for (unsigned i = 0; i < 4; i++)
                    script_hold(i, split >> i & 1 ? 3 : other)->tag = tag_of(3);
                script_begin_get(true);
                script_take();
                for (unsigned i = 0; i < 4 && ask->state == ASK_WAITING; i++)
                    script_answer((first + i) % 4);
                script_settle((struct voters){0}, 500 * MS);
                assert_int_equal(ask->state, ASK_DONE);
                assert_true(script_read(3) || script_read(other));
            }
        }
    }
    script_close();
}

static void too_few_intact_fragments_are_told_when_all_members_have_answered(void **)
{
    script_open("rs:5,3");
    for (unsigned kind = 0; kind < 3; kind++) {
        for (unsigned silent = 0; silent <= 1; silent++) {
            script_reset();
            script_hold_all(3);
            for (unsigned i = 0; i < 3; i++) {
                struct held *held = &script.made[i].held[0];
                held->flags = kind == 0 ? ENTRY_DAMAGED : 0;
                held->is_rotten = kind == 1;
                held->is_bent = kind == 2;
            }
            script_begin_get(true);
            script_settle((struct voters){silent ? 1 << 4 : 0}, 5000 * MS);
            assert_int_equal(ask->state, silent ? ASK_WAITING : ASK_FAILED);
            if (!silent)
                assert_int_equal(ask->error, AREG_ECORRUPT);
        }
    }
    script_close();
}

static void a_member_without_the_configuration_must_say_so_after_the_last_change_of_a_list(void **)
{
    script_open("rs:5,3");
    for (unsigned is_early = 0; is_early <= 1; is_early++) {
        script_reset();
        script_hold_all(3);
        script.made[0].held[0].flags = script.made[1].held[0].flags = ENTRY_DAMAGED;
        script_begin_get(true);
        script_take();
        if (is_early)
            script_refuse(4, REPLY_UNKNOWN_CONFIG); /* It then registers, stores the value, and goes down. */
        script_answer_up_to(4);
        if (!is_early)
            script_refuse(4, REPLY_UNKNOWN_CONFIG);
        script_settle((struct voters){1 << 4}, 5000 * MS);
        assert_int_equal(ask->state, is_early ? ASK_WAITING : ASK_FAILED);
    }
    script_close();
}

static void what_was_damaged_on_its_way_can_be_had_in_another_round(void **)
{
    script_open("rs:5,3");
    script_hold_all(3);
    /* One never got it and one does not answer, so that each of the three fragments is needed; each is bent once. */
    for (unsigned i = 0; i < 3; i++)
        script.made[i].held[0].is_bent = true;
    script.made[3] = script.made[4] = (struct made_member){0};
    script_begin_get(true);
    script_take();
    for (unsigned i = 0; i < 4; i++)
        script_answer(i);
    assert_int_equal(ask->state, ASK_WAITING);
    for (unsigned i = 0; i < 3; i++)
        script.made[i].held[0].is_bent = false;
    script_settle((struct voters){1 << 4}, 1000 * MS);
    assert_true(script_has_read(3));
    script_close();
}

static void nothing_is_called_lost_while_a_member_is_only_busy(void **)
{
    script_open("rs:5,3");
    script_hold_all(3);
    script.made[0].held[0].flags = script.made[1].held[0].flags = ENTRY_DAMAGED;
    script_begin_get(true);
    for (unsigned i = 0; i < 20; i++) {
        const unsigned from = world.log_count;
        script_take();
        for (unsigned j = from; j < world.log_count && ask->state == ASK_WAITING; j++) {
            if (world.log[j].host_index == 4)
                script_refuse(4, REPLY_BUSY);
            else
                script_answer(world.log[j].host_index);
        }
        assert_int_equal(ask->state, ASK_WAITING);
        script_pass(ask->wake_ns - world.now_ns);
    }
    script_settle((struct voters){0}, 3000 * MS);
    assert_true(script_has_read(3));
    script_close();
}

static void a_damaged_fragment_of_an_abandoned_write_is_no_corruption(void **)
{
    script_open("rs:5,3");
    /* 2 has completed and been dropped by two for a newer 3, which has not arrived everywhere yet; nothing can be had
     * for the moment, but nothing is lost. 5 was abandoned, and its one fragment rots. */
    for (unsigned i = 0; i < 2; i++)
        script_hold(i, 2);
    for (unsigned i = 2; i < 4; i++) {
        script_hold(i, 3);
        script.made[i].trimmed = tag_of(2);
    }
    script.made[4].trimmed = tag_of(2);
    script_hold(4, 5)->flags = ENTRY_DAMAGED;
    script_begin_get(true);
    script_settle((struct voters){0}, 500 * MS);
    assert_int_equal(ask->state, ASK_WAITING);
    script_hold(0, 3);
    script_settle((struct voters){0}, 500 * MS);
    assert_true(script_has_read(3));
    script_close();
}

static void an_abandoned_write_that_can_not_be_read_blocks_nobody(void **)
{
    script_open("rs:5,3");
    /* 3 has completed. 5 was abandoned on three members, one of which has lost its fragment: the four that answer first
     * cannot tell whether it has completed, all five can. */
    script_hold_all(3);
    for (unsigned i = 0; i < 3; i++)
        script_hold(i, 5)->flags = i == 0 ? ENTRY_DAMAGED : 0;
    script_begin_get(true);
    script_settle((struct voters){0}, 20 * MS);
    assert_true(script_has_read(3));
    script_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_fragment_that_rotted_on_its_member_is_replaced),
        cmocka_unit_test(a_fragment_damaged_on_its_way_is_found_by_its_checksum),
        cmocka_unit_test(a_wrong_fragment_with_a_right_checksum_is_found_by_leaving_one_out),
        cmocka_unit_test(the_one_more_fragment_is_asked_for_once),
        cmocka_unit_test(a_member_that_answers_late_may_bring_the_one_more_fragment),
        cmocka_unit_test(once_the_wrong_one_is_named_no_more_fragments_are_needed),
        cmocka_unit_test(what_comes_after_the_value_was_put_together_is_not_written_back),
        cmocka_unit_test(what_was_left_over_when_the_value_was_put_together_is_not_written_back),
        cmocka_unit_test(damage_where_the_value_has_ended_gets_into_no_other_fragment),
        cmocka_unit_test(two_values_under_one_tag_are_never_mixed),
        cmocka_unit_test(too_few_intact_fragments_are_told_when_all_members_have_answered),
        cmocka_unit_test(a_member_without_the_configuration_must_say_so_after_the_last_change_of_a_list),
        cmocka_unit_test(what_was_damaged_on_its_way_can_be_had_in_another_round),
        cmocka_unit_test(nothing_is_called_lost_while_a_member_is_only_busy),
        cmocka_unit_test(a_damaged_fragment_of_an_abandoned_write_is_no_corruption),
        cmocka_unit_test(an_abandoned_write_that_can_not_be_read_blocks_nobody),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
