/* Which members a client asks for the fragments of an object's piece. */
#include "client/engine/engine.h"
#include "tests/unit/fixture/world.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { VALUE_BYTES = 3000, DATA_MEMBERS = 0x7 };

static struct slice value;

static int open_world(void **)
{
    world_open("ec:3+2", "01234");
    value = value_of(1, VALUE_BYTES);
    world_hold(0, "01234", "k", (struct tag){1, 1}, value);
    return 0;
}

static int close_world(void **)
{
    world_close();
    slice_unref(&value);
    return 0;
}

/* The hosts in `early` reply first. Returns those that were asked for a fragment. */
static uint32_t read_piece(uint32_t early)
{
    struct voters asked = {0};
    world_clear_log();
    const uint64_t id = world_submit((struct client_op){.kind = CLIENT_GET, .access.expected_bytes = VALUE_BYTES}, "k");
    world_exchange((struct voters){early});
    assert_true(world_run(id, world.now_ns + 3000 * MS));
    assert_true(world_has_read(value));
    for (unsigned i = 0; i < world.log_count; i++)
        if (world.log[i].kind == MESSAGE_GET_DATA && world.log[i].wanted.want != WANT_TAGS)
            voters_add(&asked, world.log[i].host_index);
    return asked.bits;
}

static void pieces_come_from_the_data_members_even_if_the_others_reply_first(void **)
{
    for (unsigned i = 0; i < 3 * ALL_ASKED_INTERVAL; i++)
        assert_int_equal(read_piece(0x1F & ~DATA_MEMBERS), DATA_MEMBERS);
}

static void a_read_of_a_piece_leaves_the_other_members_alone(void **)
{
    assert_int_equal(world_do((struct client_op){.kind = CLIENT_PUT, .access.value = value}, "k"), AREG_OK);
    world.now_ns += 1000 * MS; /* for the confirmation */
    world_tick();
    world_settle();
    for (unsigned i = 0; i < 5; i++)
        test_host_pass(world_host(i), 1000 * MS);
    read_piece(0);
    read_piece(0);
    assert_int_equal(world_sent(0, MESSAGE_GET_DATA, -1).bits, DATA_MEMBERS);
}

static void a_member_that_was_late_is_spared_for_a_while(void **)
{
    assert_int_equal(read_piece(0), DATA_MEMBERS);
    world.hosts[1].is_silent = true;
    assert_true(read_piece(0) & ~DATA_MEMBERS);
    world.hosts[1].is_silent = false;
    assert_int_equal(world_do((struct client_op){.kind = CLIENT_PUT, .access.value = value}, "other"), AREG_OK);
    assert_int_equal(read_piece(0), 0xD);
    for (unsigned i = 0; i < ALL_ASKED_INTERVAL; i++)
        read_piece(0);
    assert_int_equal(read_piece(0), DATA_MEMBERS);
}

/* Hosts 1 to 4 reply at once, and host 0 after this time. */
static void read_with_delay(uint64_t delay_ns)
{
    world_clear_log();
    const uint64_t id = world_submit((struct client_op){.kind = CLIENT_GET, .access.expected_bytes = 4 << 20}, "k");
    world_exchange((struct voters){0x1E});
    world.now_ns += delay_ns;
    assert_true(world_run(id, world.now_ns + 3000 * MS));
}

static void a_distant_member_is_spared_although_it_is_never_overtaken(void **)
{
    read_with_delay(1 * MS);
    assert_int_equal(read_piece(0), DATA_MEMBERS);
    read_with_delay(30 * MS);
    assert_int_equal(read_piece(0), 0xE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(pieces_come_from_the_data_members_even_if_the_others_reply_first, open_world,
                                        close_world),
        cmocka_unit_test_setup_teardown(a_read_of_a_piece_leaves_the_other_members_alone, open_world, close_world),
        cmocka_unit_test_setup_teardown(a_distant_member_is_spared_although_it_is_never_overtaken, open_world,
                                        close_world),
        cmocka_unit_test_setup_teardown(a_member_that_was_late_is_spared_for_a_while, open_world, close_world),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
