/*
 * LDR, answering half: what directories and replicas accept, and what replaces a dropped value. The tests of TREAS
 * cover their lists.
 */
#include "client/dap/location.h"
#include "tests/unit/fixture/member.h"

#include "codec/checksum.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { DIRECTORY = 2, REPLICA = 3 }; /* of "ldr:3,3": the last one, the first one */

#define WANT(number) ((struct get_data){.want = WANT_TAG, .tag = tag_of(number)})

static struct data_reply reply;

static void open_as(unsigned member_index, unsigned delta)
{
    member_open("ldr:3,3", delta);
    member_options.index = member_index;
}

/* ---------------------------------------------------------------- where a value is */

static void a_location_names_a_majority_of_the_replicas_and_nobody_else(void **)
{
    static const char *const codes[] = {"ldr:3,3", "ldr:1,1", "ldr:2,4", "ldr:5,5", "ldr:1,6"};
    for (unsigned i = 0; i < sizeof codes / sizeof codes[0]; i++) {
        struct code code;
        assert_int_equal(code_parse(codes[i], &code), AREG_OK);
        for (unsigned bits = 0; bits < 2u << code.n; bits++) {
            struct slice location;
            struct voters replicas;
            assert_int_equal(location_encode((struct voters){bits}, &location), AREG_OK);
            assert_int_equal(location.bytes, LOCATION_BYTES);
            const unsigned stray = bits & ((1u << code.shape) - 1 + (1u << code.n));
            const unsigned count = (unsigned)__builtin_popcount(bits & ~stray);
            const bool is_sound = !stray && 2 * count > (unsigned)(code.n - code.shape);
            assert_int_equal(location_decode(location, code, &replicas), is_sound);
            assert_true(!is_sound || replicas.bits == bits);
            const struct slice cut = slice_borrow(location.at, LOCATION_BYTES - 1);
            assert_false(location_decode(cut, code, &replicas));
            uint8_t longer[LOCATION_BYTES + 1] = {0};
            memcpy(longer, location.at, LOCATION_BYTES);
            assert_false(location_decode(slice_borrow(longer, sizeof longer), code, &replicas));
            slice_unref(&location);
        }
    }
}

/* ---------------------------------------------------------------- what fits */

static bool fits(unsigned member_index, struct entry entry, const uint8_t *fragment, size_t bytes)
{
    member_options.index = member_index;
    entry.fragment_checksum = checksum_fragment(slice_borrow(fragment, bytes));
    return member_fits(&entry, slice_borrow(fragment, bytes));
}

static void each_kind_takes_only_what_is_its_own(void **)
{
    static const uint8_t location[] = {0x30, 0, 0, 0};
    static const uint8_t nobody[] = {0x07, 0, 0, 0};
    static const uint8_t value[] = {1, 2, 3, 4, 5};
    const struct entry five = {.tag = {1, 1}, .value_bytes = 5};
    const struct entry four = {.tag = {1, 1}, .value_bytes = 4};
    const struct entry deleted = {.tag = {1, 1}, .flags = ENTRY_TOMBSTONE};
    open_as(0, 8);
    for (unsigned member = 0; member < 6; member++) {
        const bool is_directory = member <= DIRECTORY;
        assert_int_equal(fits(member, five, value, 5), !is_directory);
        assert_int_equal(fits(member, five, location, 4), is_directory);
        assert_int_equal(fits(member, five, nobody, 4), false);
        /* A value can look like a location, and vice versa: the member's role decides, not the bytes. */
        assert_int_equal(fits(member, four, nobody, 4), !is_directory);
        assert_int_equal(fits(member, four, location, 4), true);
        assert_int_equal(fits(member, deleted, location, 4), is_directory);
        assert_int_equal(fits(member, deleted, location, 0), !is_directory);
    }
    /* Neither role accepts an invalid entry. */
    const struct entry zero = {.value_bytes = 5};
    const struct entry damaged = {.tag = {1, 1}, .value_bytes = 5, .flags = ENTRY_DAMAGED};
    assert_false(fits(DIRECTORY, zero, location, 4));
    assert_false(fits(DIRECTORY, damaged, location, 4));
    struct entry entry = five;
    entry.fragment_checksum = checksum_fragment(slice_borrow(location, 4)) ^ 1;
    assert_false(member_fits(&entry, slice_borrow(location, 4)));
    world_close();
}

static void a_directory_gives_back_where_the_newest_value_is(void **)
{
    open_as(DIRECTORY, 8);
    for (uint8_t z = 1; z <= 3; z++) {
        const uint8_t location[] = {(uint8_t)(0x38 ^ (8 << (z - 1))), 0, 0, 0};
        struct entry entry = {.tag = tag_of(z), .value_bytes = 1000, .value_digest = z};
        entry.fragment_checksum = checksum_fragment(slice_borrow(location, 4));
        member_put_entry("k", &entry, slice_borrow(location, 4));

        struct slice payload = member_get_payload("k", (struct get_data){.want = WANT_NEWEST}, &reply);
        assert_int_equal(reply.entry_count, z);
        assert_true(reply.has_fragment && tag_equal(reply.fragment_tag, tag_of(z)));
        assert_true(slice_equal(payload, slice_borrow(location, 4)));
        assert_int_equal(reply.entries[z - 1].value_bytes, 1000);
        slice_unref(&payload);
    }
    assert_true(tag_equal(member_get_tag("k"), tag_of(3)));
    world_close();
}

/* ---------------------------------------------------------------- what was dropped */

static void assert_gives(uint64_t asked, uint64_t given)
{
    member_get_data("k", WANT(asked), &reply);
    assert_int_equal(reply.has_fragment, given != 0);
    assert_true(given == 0 || tag_equal(reply.fragment_tag, tag_of(given)));
}

static void for_a_dropped_value_a_replica_gives_the_newest_that_is_confirmed(void **)
{
    open_as(REPLICA, 8);
    for (unsigned z = 2; z <= 8; z += 2)
        member_put("k", tag_of(z), 100 * z);
    assert_gives(4, 4);
    assert_gives(3, 0); /* never came here, and nothing is confirmed */
    member_confirm("k", tag_of(6));
    assert_gives(3, 6);
    assert_gives(4, 4);
    member_sweep("k", tag_of(6));
    assert_gives(2, 6);
    assert_gives(4, 6);
    assert_gives(6, 6);
    /* A value above the confirmed tag may belong to an abandoned write, so it is never a substitute (C3'). */
    assert_gives(7, 0);
    assert_gives(8, 8);
    assert_gives(9, 0);
    /* The confirmed tag is newer than all stored ones. */
    member_confirm("k", tag_of(11));
    assert_gives(7, 8);
    member_sweep("k", tag_of(11));
    assert_gives(8, 0);
    assert_int_equal(reply.entry_count, 0);
    assert_true(tag_equal(reply.confirmed, tag_of(11)));
    world_close();
}

static void what_is_not_superseded_stays_whatever_delta_says(void **)
{
    open_as(REPLICA, 0);
    for (unsigned z = 1; z <= 20; z++)
        member_put("k", tag_of(z), 10);
    for (unsigned z = 1; z <= 20; z++)
        assert_gives(z, z);
    member_confirm("k", tag_of(15));
    assert_gives(14, 15);
    assert_int_equal(reply.entry_count, 6);
    world_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_location_names_a_majority_of_the_replicas_and_nobody_else),
        cmocka_unit_test(each_kind_takes_only_what_is_its_own),
        cmocka_unit_test(a_directory_gives_back_where_the_newest_value_is),
        cmocka_unit_test(for_a_dropped_value_a_replica_gives_the_newest_that_is_confirmed),
        cmocka_unit_test(what_is_not_superseded_stays_whatever_delta_says),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
