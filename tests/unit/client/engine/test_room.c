/*
 * Writes that meet full hosts.
 */
#include "tests/unit/fixture/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { SMALL = 30000, MEDIUM = 60000, LARGE = 900000 };

/* Of hosts 0 and 1, a write needs one. */
static const struct {
    const char *code;
    const char *hosts;
    bool is_decided;
} pools[] = {{"repl:3", "012", false},
             {"repl:3", "012", true},
             {"rs:5,3", "01234", false},
             {"rs:5,3", "01234", true},
             {"ldr:3,3", "345012", false}};
enum { POOL_COUNT = sizeof pools / sizeof pools[0] };

static void open_pool(unsigned index)
{
    world_open_pool((struct pool){.kind = pools[index].is_decided ? POOL_DECIDED : POOL_PLAIN}, pools[index].code,
                    pools[index].hosts);
}

static void fill(const char *hosts)
{
    for (; *hosts; hosts++)
        store_set_quota(world_host((unsigned)(*hosts - '0'))->store, 1, 0);
}

static enum areg_error put(size_t value_bytes)
{
    struct slice value = value_of(value_bytes, value_bytes);
    const struct client_op op = {.kind = CLIENT_PUT, .access.value = value, .deadline_ns = world.now_ns + 5000 * MS};
    const enum areg_error error = world_do(op, "k");
    slice_unref(&value);
    return error;
}

static void assert_reads(size_t value_bytes)
{
    struct slice value = value_of(value_bytes, value_bytes);
    assert_int_equal(world_do((struct client_op){.kind = CLIENT_GET}, "k"), AREG_OK);
    assert_true(world_has_read(value));
    slice_unref(&value);
}

/* Host 0 has missed the last growth of the register. */
static void open_with_one_full_and_one_down(unsigned pool_index)
{
    open_pool(pool_index);
    assert_int_equal(put(1), AREG_OK);
    world_settle();
    fill("0");
    assert_int_equal(put(MEDIUM), AREG_OK);
    assert_int_equal(put(MEDIUM), AREG_OK);
    world_settle();
    assert_int_equal(world_newest(0, 0, "k")->value_bytes, 1); /* It keeps its quota while the others suffice. */
    world.hosts[1].is_silent = true;
}

static void a_full_host_that_missed_a_growth_takes_a_smaller_value_if_another_is_down(void **)
{
    for (unsigned i = 0; i < POOL_COUNT; i++) {
        open_with_one_full_and_one_down(i);
        assert_int_equal(put(SMALL), AREG_OK);
        assert_reads(SMALL);
        world_close();
    }
}

static void a_larger_value_is_not_sent_before_a_quorum_has_shown_room(void **)
{
    for (unsigned i = 0; i < POOL_COUNT; i++) {
        open_with_one_full_and_one_down(i);
        const unsigned from = world.log_count;
        assert_int_equal(put(LARGE), AREG_EUNAVAIL);
        assert_non_null(strstr(world.done.detail, "is full"));
        assert_int_equal(world_count(from, MESSAGE_PUT_DATA, -1), 0);
        world_close();
    }
}

static void a_change_that_lacks_room_takes_smaller_values_and_then_ends(void **)
{
    for (unsigned i = 0; i < POOL_COUNT; i++) {
        open_pool(i);
        assert_int_equal(put(MEDIUM), AREG_OK);
        world_settle();
        const unsigned target = world_describe(0, "rs:4,2", "0167");
        world_install(target, pools[i].hosts);
        fill("0167");
        const struct client_op move = {.kind = CLIENT_MOVE,
                                       .move = {.source = world.descriptors[0], .target = world.descriptors[target]}};
        assert_int_equal(world_do(move, "k"), AREG_EFULL);
        assert_int_equal(put(LARGE), AREG_EFULL);
        assert_int_equal(put(SMALL), AREG_OK);
        assert_int_equal(world_do(move, "k"), AREG_OK);
        world_finalize(target, "0167");
        assert_reads(SMALL);
        world_close();
    }
}

static bool fill_two_at_put(unsigned host_index, const struct request *request)
{
    (void)host_index;
    if (request->kind == MESSAGE_PUT_DATA)
        fill("01");
    return true;
}

static void a_write_that_some_hosts_have_stored_ends_on_hosts_that_filled_up_meanwhile(void **)
{
    for (unsigned i = 0; i < POOL_COUNT; i++) {
        open_pool(i);
        world.on_request = fill_two_at_put;
        assert_int_equal(put(LARGE), AREG_OK);
        assert_reads(LARGE);
        world_close();
    }
}

static enum message_kind refused_kind;

/* Like a host whose commits find no room on the disk, after it has been busy. */
static bool refuse_on_two(unsigned host_index, const struct request *request)
{
    if (host_index > 1 || request->kind != refused_kind)
        return true;
    const bool is_first_round = world_count(0, refused_kind, -1) <= 3;
    world_forge(WORLD_CLIENT, host_index, request)->status = is_first_round ? REPLY_BUSY : REPLY_FULL;
    return false;
}

static void full_hosts_fail_a_repeated_claim_at_once_and_a_sent_value_only_at_the_deadline(void **)
{
    for (unsigned is_sent = 0; is_sent <= 1; is_sent++) {
        open_pool(1);
        refused_kind = is_sent ? MESSAGE_PUT_DATA : MESSAGE_CLAIM;
        world.on_request = refuse_on_two;
        const uint64_t begin_ns = world.now_ns;
        assert_int_equal(put(SMALL), is_sent ? AREG_EMAYBE : AREG_EFULL);
        assert_int_equal(world.now_ns >= begin_ns + 5000 * MS, is_sent);
        assert_non_null(strstr(world.done.detail, "is full"));
        assert_int_equal(world_newest(0, 2, "k") != NULL, is_sent);
        world_close();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_host_that_missed_a_growth_takes_a_smaller_value_if_another_is_down),
        cmocka_unit_test(a_larger_value_is_not_sent_before_a_quorum_has_shown_room),
        cmocka_unit_test(a_change_that_lacks_room_takes_smaller_values_and_then_ends),
        cmocka_unit_test(a_write_that_some_hosts_have_stored_ends_on_hosts_that_filled_up_meanwhile),
        cmocka_unit_test(full_hosts_fail_a_repeated_claim_at_once_and_a_sent_value_only_at_the_deadline),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
