/*
 * ABD, answering half: one value, the newest that was put.
 */
#include "tests/unit/fixture/member.h"
#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define NEWEST ((struct get_data){.want = WANT_NEWEST})

static void keeps_exactly_the_newest_of_random_puts(void **)
{
    struct random_source random = test_random();
    for (unsigned run = 0; run < 100; run++) {
        static struct data_reply reply;
        struct tag newest = TAG_ZERO;
        uint32_t newest_bytes = 0;
        member_open("repl:3", (unsigned)random_below(&random, 3));
        for (unsigned i = 0; i < 100; i++) {
            const struct tag tag = {1 + random_below(&random, 40), 1 + random_below(&random, 3)};
            const uint32_t value_bytes = 1 + (uint32_t)random_below(&random, 5000);
            const struct answer_effect effect = member_put("k", tag, value_bytes);
            assert_int_equal(effect.is_stale, tag_compare(tag, newest) <= 0);
            assert_int_equal(effect.trim_count, !effect.is_stale && !tag_is_zero(newest));
            assert_true(tag_is_zero(effect.superseded));
            newest_bytes = effect.is_stale ? newest_bytes : value_bytes;
            newest = tag_max(newest, tag);

            member_get_data("k", NEWEST, &reply);
            assert_int_equal(reply.entry_count, 1);
            assert_true(tag_equal(reply.entries[0].tag, newest));
            assert_true(reply.has_fragment);
            assert_true(tag_equal(member_get_tag("k"), newest));
            assert_int_equal(test_host_stats(member_host()).fragment_bytes, newest_bytes);
        }
        world_close();
    }
}

static void whatever_it_may_have_acknowledged_below_its_value_counts_as_trimmed(void **)
{
    static struct data_reply reply;
    member_open("repl:3", 0);
    member_get_data("k", NEWEST, &reply);
    assert_true(tag_is_zero(reply.trimmed));
    member_put("k", tag_of(5), 10);
    member_put("k", tag_of(4), 10); /* acknowledged, and not stored */
    member_get_data("k", NEWEST, &reply);
    assert_true(tag_compare(reply.trimmed, tag_of(4)) >= 0);
    world_close();
}

static void whoever_asks_for_a_replaced_value_gets_the_one_that_replaced_it(void **)
{
    static struct data_reply reply;
    member_open("repl:3", 0);
    member_put("k", tag_of(1), 10);
    member_put("k", tag_of(2), 20);
    member_get_data("k", (struct get_data){.want = WANT_TAG, .tag = tag_of(1)}, &reply);
    assert_true(reply.has_fragment);
    assert_true(tag_equal(reply.fragment_tag, tag_of(2)));
    member_get_data("k", (struct get_data){.want = WANT_TAGS}, &reply);
    assert_false(reply.has_fragment);
    world_close();
}

static void a_rotten_copy_is_listed_as_damaged_and_never_sent_until_it_is_replaced(void **)
{
    static struct data_reply reply;
    member_open("repl:3", 0);
    member_put("k", tag_of(1), 9000);
    test_host_rot(member_host(), &world.configs[0], "k", tag_of(1), 77);
    member_get_data("k", NEWEST, &reply);
    assert_int_equal(reply.entries[0].flags, ENTRY_DAMAGED);
    assert_false(reply.has_fragment);
    assert_true(member_put("k", tag_of(1), 9000).is_stale);
    member_put("k", tag_of(2), 9000);
    member_get_data("k", NEWEST, &reply);
    assert_int_equal(reply.entries[0].flags, 0);
    assert_true(reply.has_fragment);
    world_close();
}

static void without_room_only_what_would_be_stored_is_refused(void **)
{
    member_open("repl:3", 0);
    member_put("k", tag_of(4), 30);
    store_set_quota(member_host()->store, 1, 0);
    assert_true(member_put("k", tag_of(5), 31).is_refused);
    assert_true(tag_equal(member_get_tag("k"), tag_of(4)));
    assert_false(member_put("k", tag_of(4), 30).is_refused);
    assert_false(member_put("k", tag_of(3), 30).is_refused);
    struct entry entry = member_entry(tag_of(6), 0);
    entry.flags = ENTRY_TOMBSTONE;
    assert_false(member_put_entry("k", &entry, (struct slice){0}).is_refused);
    assert_int_equal(test_host_stats(member_host()).fragment_bytes, 0);
    world_close();
}

static void what_is_confirmed_is_told_and_frees_nothing(void **)
{
    static struct data_reply reply;
    member_open("repl:3", 0);
    member_confirm("k", tag_of(1));
    assert_int_equal(test_host_stats(member_host()).register_count, 0);
    member_put("k", tag_of(2), 20);
    member_confirm("k", tag_of(2));
    member_confirm("k", tag_of(1));
    member_get_data("k", NEWEST, &reply);
    assert_true(tag_equal(reply.confirmed, tag_of(2)));

    /* A newer one that this member has missed. */
    member_confirm("k", tag_of(3));
    assert_int_equal(member_sweep("k", tag_of(3)).trim_count, 0);
    member_get_data("k", NEWEST, &reply);
    assert_true(tag_equal(reply.confirmed, tag_of(3)));
    assert_true(tag_equal(reply.fragment_tag, tag_of(2)));

    member_options.known = tag_of(4);
    member_put("k", tag_of(5), 20);
    member_get_data("k", NEWEST, &reply);
    assert_true(tag_equal(reply.confirmed, tag_of(4)));
    world_close();
}

static void a_copy_of_another_size_does_not_fit(void **)
{
    member_open("repl:3", 0);
    const struct entry entry = member_entry(tag_of(1), 30);
    assert_true(member_fits(&entry, member_fragment(tag_of(1), 30)));
    assert_false(member_fits(&entry, member_fragment(tag_of(1), 29)));
    assert_false(member_fits(&entry, member_fragment(tag_of(2), 30)));
    world_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keeps_exactly_the_newest_of_random_puts),
        cmocka_unit_test(whatever_it_may_have_acknowledged_below_its_value_counts_as_trimmed),
        cmocka_unit_test(whoever_asks_for_a_replaced_value_gets_the_one_that_replaced_it),
        cmocka_unit_test(a_rotten_copy_is_listed_as_damaged_and_never_sent_until_it_is_replaced),
        cmocka_unit_test(without_room_only_what_would_be_stored_is_refused),
        cmocka_unit_test(what_is_confirmed_is_told_and_frees_nothing),
        cmocka_unit_test(a_copy_of_another_size_does_not_fit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
