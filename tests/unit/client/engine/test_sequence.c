/*
 * Operations across configurations: where each phase runs, when the successor must be written first, and the results.
 */
#include "pending.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static enum areg_error list(void)
{
    const struct client_op op = {.kind = CLIENT_LIST, .list.key_count_max = 100};
    return world_do(op, "");
}

/* ---------------------------------------------------------------- one pending configuration */

static void a_read_takes_the_newest_of_both_and_writes_it_to_the_last(void **)
{
    struct slice value = value_of(1, 1000);
    struct slice other = value_of(2, 1000);
    /* The newest is in the first, in the second, in both. */
    for (unsigned where = 1; where <= 3; where++) {
        const unsigned after = open_pending("repl:3", "repl:3", "012");
        world_hold(0, "012", "k", where & 1 ? new_tag : old_tag, where & 1 ? value : other);
        world_hold(after, "345", "k", where & 2 ? new_tag : old_tag, where & 2 ? value : other);
        assert_int_equal(world_do(get, "k"), AREG_OK);
        assert_true(world_has_read(value));
        assert_int_equal(world.done.tag.z, new_tag.z);
        assert_int_equal(voters_count(world_sent(0, MESSAGE_GET_DATA, 0)), 3);
        assert_int_equal(voters_count(world_sent(0, MESSAGE_GET_DATA, (int)after)), 3);
        /* What is complete in the last one need not be written there again. */
        assert_int_equal(world_count(0, MESSAGE_PUT_DATA, (int)after), where & 2 ? 0 : 3);
        assert_int_equal(world.done.wrote_back, !(where & 2));
        assert_int_equal(world_count(0, MESSAGE_PUT_DATA, 0), 0);
        assert_true(world_holds(after, "345", "k", new_tag, value));
        world_close();
    }
    slice_unref(&value);
    slice_unref(&other);
}

static void what_is_lost_is_read_from_the_successor_if_it_was_written_there(void **)
{
    struct slice value = value_of(1, 1000);
    struct slice other = value_of(2, 1000);
    for (unsigned is_newer = 0; is_newer <= 1; is_newer++) {
        const unsigned after = open_pending("rs:3,2", "rs:3,2", "012");
        const struct tag there = {is_newer ? new_tag.z + 1 : old_tag.z, 1};
        world_hold(0, "012", "k", new_tag, value);
        world_damage(0, "012", "k");
        assert_int_equal(world_do(get, "k"), AREG_ECORRUPT);
        assert_non_null(strstr(world.done.detail, "damaged"));
        world_hold(after, "345", "k", there, other);
        assert_int_equal(world_do(get, "k"), is_newer ? AREG_OK : AREG_ECORRUPT);
        if (is_newer)
            assert_true(world_has_read(other));
        world_close();
    }
    slice_unref(&value);
    slice_unref(&other);
}

static void a_register_that_was_never_written_is_so_in_both(void **)
{
    const unsigned after = open_pending("repl:3", "rs:3,2", "012");
    assert_int_equal(world_do(get, "k"), AREG_ENOTFOUND);
    assert_int_equal(voters_count(world_sent(0, MESSAGE_GET_DATA, (int)after)), 3);
    assert_int_equal(world.done.tag.z, 0);
    world_close();
}

static void a_tombstone_is_carried_like_any_value(void **)
{
    const unsigned after = open_pending("rs:3,2", "repl:3", "012");
    world_hold_tombstone(0, "012", "k", new_tag);
    assert_int_equal(world_do(get, "k"), AREG_ENOTFOUND);
    assert_int_equal(world.done.tag.z, new_tag.z);
    for (unsigned host = 3; host < 6; host++)
        assert_int_equal(world_newest(after, host, "k")->flags, ENTRY_TOMBSTONE);
    /* And a delete that meets the successor half-way. */
    const struct client_op del = {.kind = CLIENT_DEL};
    assert_int_equal(world_do(del, "d"), AREG_OK);
    for (unsigned host = 3; host < 6; host++)
        assert_int_equal(world_newest(after, host, "d")->flags, ENTRY_TOMBSTONE);
    assert_null(world_newest(0, 0, "d"));
    world_close();
}

static void a_write_puts_into_the_last_above_the_tags_of_both(void **)
{
    struct slice value = value_of(1, 1000);
    for (unsigned where = 0; where <= 1; where++) {
        const unsigned after = open_pending("repl:3", "rs:3,2", "012");
        world_hold(where ? after : 0, where ? "345" : "012", "k", (struct tag){90, 3}, value);
        assert_int_equal(put("k", value), AREG_OK);
        assert_int_equal(world.done.tag.z, 91);
        assert_int_equal(voters_count(world_sent(0, MESSAGE_GET_TAG, 0)), 3);
        assert_int_equal(voters_count(world_sent(0, MESSAGE_GET_TAG, (int)after)), 3);
        assert_int_equal(world_count(0, MESSAGE_PUT_DATA, 0), 0);
        assert_true(world_holds(after, "345", "k", world.done.tag, value));
        world_close();
    }
    slice_unref(&value);
}

static void a_listing_is_of_the_keys_of_both(void **)
{
    struct slice value = value_of(1, 10);
    const unsigned after = open_pending("repl:3", "rs:3,2", "012");
    world_hold(0, "012", "a", old_tag, value);
    world_hold(0, "012", "b", old_tag, value);
    world_hold(0, "012", "d", old_tag, value);
    world_hold(after, "345", "b", new_tag, value);
    world_hold(after, "345", "c", new_tag, value);
    world_hold_tombstone(after, "345", "d", new_tag);
    assert_int_equal(list(), AREG_OK);
    assert_string_equal(listed_keys(), "abc");
    world_close();
    slice_unref(&value);
}

/* Whenever a successor is asked anything, a majority of the first one's members know it. */
static bool majority_knows(unsigned host_index, const struct request *request)
{
    (void)host_index;
    unsigned count = 0;
    for (unsigned i = 0; i < 3; i++)
        count += world_state(0, i).link.status == LINK_PENDING;
    assert_true(count >= 2 || config_id_equal(request->config, world.configs[0].id));
    return true;
}

static void what_few_have_shown_is_told_to_a_majority_before_going_on(void **)
{
    struct slice value = value_of(1, 100);
    static const char *const shown_by[] = {"0", "1", "01", "02", "12", "012"};
    for (unsigned kind = 0; kind < 3; kind++) {
        for (unsigned i = 0; i < sizeof shown_by / sizeof shown_by[0]; i++) {
            const unsigned after = open_pending("repl:3", "repl:3", shown_by[i]);
            world_hold(0, "012", "k", old_tag, value);
            world.on_request = majority_knows;
            const enum areg_error error = kind == 0 ? world_do(get, "k") : kind == 1 ? put("k", value) : list();
            assert_int_equal(error, AREG_OK);
            assert_true(world_count(0, kind == 1 ? MESSAGE_PUT_DATA : MESSAGE_GET_DATA, (int)after) > 0 || kind == 2);
            /* No extra round if it is known well enough: the first two to answer are a quorum. */
            if (strstr(shown_by[i], "01"))
                assert_int_equal(world_count(0, MESSAGE_WRITE_CONFIG, 0), 0);
            else if (strlen(shown_by[i]) == 1)
                assert_int_equal(world_count(0, MESSAGE_WRITE_CONFIG, 0), 3);
            world_close();
        }
    }
    slice_unref(&value);
}

static bool no_write_config(unsigned host_index, const struct request *request)
{
    return request->kind != MESSAGE_WRITE_CONFIG || host_index == 0;
}

static void without_a_majority_that_knows_it_nothing_goes_on(void **)
{
    struct slice value = value_of(1, 100);
    const unsigned after = open_pending("repl:3", "repl:3", "0");
    world.on_request = no_write_config;
    const struct client_op op = {.kind = CLIENT_PUT, .access.value = value, .deadline_ns = START_NS + 2000 * MS};
    assert_int_equal(world_do(op, "k"), AREG_EUNAVAIL);
    assert_int_equal(world_count(0, MESSAGE_GET_TAG, (int)after), 0);
    assert_int_equal(world_count(0, MESSAGE_PUT_DATA, -1), 0);
    assert_non_null(strstr(world.done.detail, "s1"));
    world_close();
    slice_unref(&value);
}

static void what_one_has_read_the_next_one_knows(void **)
{
    struct slice value = value_of(1, 100);
    const unsigned after = open_pending("repl:3", "repl:3", "012");
    world_hold(0, "012", "k", old_tag, value);
    assert_int_equal(world_do(get, "k"), AREG_OK);
    /* A quorum of the first is asked all the same: the newest may still be there. The next one is asked in full. */
    const unsigned from = world.log_count;
    assert_int_equal(world_do(get, "k"), AREG_OK);
    assert_true(world_has_read(value));
    assert_int_equal(voters_count(world_sent(from, MESSAGE_GET_DATA, 0)), 2);
    assert_int_equal(voters_count(world_sent(from, MESSAGE_GET_DATA, (int)after)), 3);
    assert_false(world.done.wrote_back);
    world_close();
    slice_unref(&value);
}

/* ---------------------------------------------------------------- a successor appears during an operation */

static unsigned arriving;
static const char *arriving_at;

/* The successor is installed just before the first put-data is handled. */
static bool install_at_put(unsigned host_index, const struct request *request)
{
    (void)host_index;
    if (request->kind == MESSAGE_PUT_DATA && arriving) {
        world_install(arriving, arriving_at);
        arriving = 0;
    }
    return true;
}

static void a_put_that_meets_a_successor_goes_on_there_with_the_same_tag(void **)
{
    static const char *const arrivals[] = {"0", "1", "2", "012"};
    struct slice value = value_of(3, 5000);
    for (unsigned i = 0; i < sizeof arrivals / sizeof arrivals[0]; i++) {
        world_open("rs:3,2", "012"); /* all three are the quorum: any that shows it is heard */
        const unsigned after = arriving = world_describe(0, "repl:3", "345");
        arriving_at = arrivals[i];
        world.on_request = install_at_put;
        assert_int_equal(put("k", value), AREG_OK);
        assert_true(world_holds(after, "345", "k", world.done.tag, value));
        struct tag tag = TAG_ZERO;
        for (unsigned at = 0; at < world.log_count; at++) {
            if (world.log[at].kind != MESSAGE_PUT_DATA)
                continue;
            assert_true(tag_is_zero(tag) || tag_equal(tag, world.log[at].tag));
            tag = world.log[at].tag;
        }
        /* One member shows the successor, but a majority must store it. */
        assert_int_equal(world_count(0, MESSAGE_WRITE_CONFIG, 0), 3);
        /* A new client reads it, wherever it asks. */
        assert_int_equal(world_do(get, "k"), AREG_OK);
        assert_true(world_has_read(value));
        world_close();
    }
    slice_unref(&value);
}

static bool silent_successor(unsigned host_index, const struct request *request)
{
    install_at_put(host_index, request);
    return host_index < 3;
}

static void what_is_put_never_counts_where_a_successor_was_shown(void **)
{
    struct slice value = value_of(3, 500);
    world_open("repl:3", "012");
    arriving = world_describe(0, "repl:3", "345");
    arriving_at = "0";
    world.on_request = silent_successor;
    /* All of the first have acknowledged; nobody of the second answers. */
    const struct client_op op = {.kind = CLIENT_PUT, .access.value = value, .deadline_ns = START_NS + 3000 * MS};
    assert_int_equal(world_do(op, "k"), AREG_EMAYBE);
    assert_true(world_holds(0, "012", "k", world.done.tag, value));
    assert_int_equal(world_count(0, MESSAGE_CONFIRM, -1), 0);
    world_close();
    slice_unref(&value);
}

static void nothing_is_confirmed_where_a_successor_was_shown(void **)
{
    struct slice value = value_of(3, 500);
    world_open("rs:3,2", "012");
    const unsigned after = arriving = world_describe(0, "rs:3,2", "345");
    arriving_at = "012";
    world.on_request = install_at_put;
    assert_int_equal(put("k", value), AREG_OK);
    client_flush(world.client, world.now_ns);
    world_settle();
    assert_int_equal(world_count(0, MESSAGE_CONFIRM, 0), 0);
    assert_int_equal(world_count(0, MESSAGE_CONFIRM, (int)after), 3);
    world_close();
    slice_unref(&value);
}

static void a_delayed_put_meets_the_successor_that_came_meanwhile(void **)
{
    struct slice value = value_of(3, 500);
    world_open("repl:3", "012");
    const uint64_t id = world_submit((struct client_op){.kind = CLIENT_PUT, .access.value = value}, "k");
    world_exchange(voters_all(1));
    assert_int_equal(world.flight_count, 2);
    const unsigned after = world_describe(0, "repl:3", "345");
    world_install(after, "12");
    world_restart(1);
    assert_true(world_run(id, world.now_ns));
    assert_true(world_holds(after, "345", "k", world.done.tag, value));
    assert_null(world_newest(0, 0, "k"));
    world_close();
    slice_unref(&value);
}

/* ---------------------------------------------------------------- from one code to another */

static void values_are_cut_anew_byte_for_byte(void **)
{
    static const size_t sizes[] = {0, 1, 2, 3, 7, 1000, 65537};
    static const struct {
        const char *code;
        const char *code_after;
    } pairs[] = {{"rs:3,2", "repl:3"}, {"repl:3", "rs:3,2"}, {"rs:3,2", "rs:3,1"}, {"rs:3,3", "rs:3,2"},
                 {"rs:3,2", "rs:3,2"}, {"repl:3", "repl:3"}, {"repl:3", "rs:3,1"}, {"rs:3,1", "rs:3,3"}};
    for (unsigned i = 0; i < sizeof pairs / sizeof pairs[0]; i++) {
        for (unsigned j = 0; j < sizeof sizes / sizeof sizes[0]; j++) {
            struct slice value = value_of(40 + j, sizes[j]);
            const unsigned after = open_pending(pairs[i].code, pairs[i].code_after, "012");
            world_hold(0, "012", "k", new_tag, value);
            assert_int_equal(world_do(get, "k"), AREG_OK);
            assert_true(world_has_read(value));
            assert_true(world_holds(after, "345", "k", new_tag, value));
            /* And a write that was cut for the first one already. */
            const unsigned last = world_describe(after, pairs[i].code, "012");
            world_finalize(after, "012345");
            arriving = last;
            arriving_at = "345";
            world.on_request = install_at_put;
            assert_int_equal(put("k", value), AREG_OK);
            assert_true(world_holds(last, "012", "k", world.done.tag, value));
            world_close();
            slice_unref(&value);
        }
    }
}

static void a_value_of_which_only_k_fragments_are_at_hand_is_cut_for_all(void **)
{
    struct slice value = value_of(4, 9000);
    world_open("rs:5,3", "01234");
    const unsigned after = world_describe(0, "rs:5,3", "34567");
    world_install(after, "01234");
    /* The first member, and its data fragment, is gone. */
    world_hold(0, "1234", "k", new_tag, value);
    assert_int_equal(world_do(get, "k"), AREG_OK);
    assert_true(world_has_read(value));
    assert_true(world_holds(after, "34567", "k", new_tag, value));
    world_close();
    slice_unref(&value);
}

/* ---------------------------------------------------------------- conditional writes */

static void a_conditional_write_compares_with_the_newest_of_both(void **)
{
    struct slice value = value_of(1, 300);
    struct slice newer = value_of(2, 300);
    for (unsigned is_stale = 0; is_stale <= 1; is_stale++) {
        const unsigned after = open_pending("repl:3", "repl:3", "0");
        world_hold(0, "012", "k", old_tag, value);
        if (is_stale)
            world_hold(after, "345", "k", new_tag, newer);
        const struct client_op op = {.kind = CLIENT_PUT,
                                     .access = {.value = newer, .is_conditional = true, .expected_tag = old_tag}};
        assert_int_equal(world_do(op, "k"), is_stale ? AREG_ESTALE : AREG_OK);
        assert_int_equal(world.done.tag.z, is_stale ? new_tag.z : old_tag.z + 1);
        /* It is known to a majority before anything is found or put there. */
        assert_int_equal(world_count(0, MESSAGE_WRITE_CONFIG, 0), 3);
        assert_true(world_holds(after, "345", "k", world.done.tag, newer));
        world_close();
    }
    slice_unref(&value);
    slice_unref(&newer);
}

static void a_tag_of_an_abandoned_write_is_no_reason_to_refuse_one(void **)
{
    struct slice value = value_of(1, 300);
    struct slice abandoned = value_of(2, 300);
    world_open("rs:5,3", "01234");
    const unsigned after = world_describe(0, "rs:5,3", "34567");
    world_install(after, "01234");
    world_hold(0, "01234", "k", old_tag, value);
    world_hold(after, "34567", "k", old_tag, value);
    world_hold(after, "3", "k", new_tag, abandoned);
    const struct client_op op = {.kind = CLIENT_PUT,
                                 .access = {.value = value, .is_conditional = true, .expected_tag = old_tag}};
    assert_int_equal(world_do(op, "k"), AREG_OK);
    assert_true(tag_compare(world.done.tag, new_tag) > 0);
    assert_true(world_holds(after, "34567", "k", world.done.tag, value));
    world_close();
    slice_unref(&value);
    slice_unref(&abandoned);
}

static void what_a_refused_conditional_write_tells_is_in_the_last_first(void **)
{
    struct slice value = value_of(1, 300);
    const unsigned after = open_pending("rs:3,2", "repl:3", "012");
    world_hold(0, "012", "k", new_tag, value);
    const struct client_op op = {.kind = CLIENT_DEL, .access = {.is_conditional = true, .expected_tag = old_tag}};
    assert_int_equal(world_do(op, "k"), AREG_ESTALE);
    assert_int_equal(world.done.tag.z, new_tag.z);
    assert_true(world_holds(after, "345", "k", new_tag, value));
    world_close();
    slice_unref(&value);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_read_takes_the_newest_of_both_and_writes_it_to_the_last),
        cmocka_unit_test(what_is_lost_is_read_from_the_successor_if_it_was_written_there),
        cmocka_unit_test(a_register_that_was_never_written_is_so_in_both),
        cmocka_unit_test(a_tombstone_is_carried_like_any_value),
        cmocka_unit_test(a_write_puts_into_the_last_above_the_tags_of_both),
        cmocka_unit_test(a_listing_is_of_the_keys_of_both),
        cmocka_unit_test(what_few_have_shown_is_told_to_a_majority_before_going_on),
        cmocka_unit_test(without_a_majority_that_knows_it_nothing_goes_on),
        cmocka_unit_test(what_one_has_read_the_next_one_knows),
        cmocka_unit_test(a_put_that_meets_a_successor_goes_on_there_with_the_same_tag),
        cmocka_unit_test(what_is_put_never_counts_where_a_successor_was_shown),
        cmocka_unit_test(nothing_is_confirmed_where_a_successor_was_shown),
        cmocka_unit_test(a_delayed_put_meets_the_successor_that_came_meanwhile),
        cmocka_unit_test(values_are_cut_anew_byte_for_byte),
        cmocka_unit_test(a_value_of_which_only_k_fragments_are_at_hand_is_cut_for_all),
        cmocka_unit_test(a_conditional_write_compares_with_the_newest_of_both),
        cmocka_unit_test(a_tag_of_an_abandoned_write_is_no_reason_to_refuse_one),
        cmocka_unit_test(what_a_refused_conditional_write_tells_is_in_the_last_first),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
