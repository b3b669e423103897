/* Lineages, compared with the full list of all versions. */
#include "core/register/lineage.h"
#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { WRITER_COUNT_MAX = 2 * LINEAGE_WRITER_COUNT_MAX, WRITE_COUNT = 300 };

static struct tag version_of(uint64_t z, uint64_t writer)
{
    return (struct tag){z, (writer + 1) << TAG_WRITE_COUNT_BITS | z};
}

static void extend(struct lineage *lineage, struct tag version)
{
    const struct lineage parent = *lineage;
    lineage_init_child(lineage, lineage_slice(&parent), version);
}

static void each_writer_finds_its_last_version_or_learns_that_it_was_dropped(void **)
{
    struct random_source random = test_random();
    for (unsigned writer_count = 1; writer_count <= WRITER_COUNT_MAX; writer_count++) {
        struct tag last[WRITER_COUNT_MAX] = {version_of(1, 0)};
        struct lineage lineage;
        lineage_init_root(&lineage, last[0]);
        for (uint64_t z = 2; z < WRITE_COUNT; z++) {
            const uint64_t writer = random_below(&random, writer_count);
            extend(&lineage, last[writer] = version_of(z, writer));
            const struct slice encoded = lineage_slice(&lineage);
            assert_true(lineage_is_valid(encoded, last[writer]));
            assert_true(tag_equal(lineage_version(encoded, TAG_ABOVE_ALL), last[writer]));
            assert_true(tag_equal(lineage_root(encoded), version_of(1, 0)));
            assert_true(writer_count > LINEAGE_WRITER_COUNT_MAX || tag_is_zero(lineage_horizon(encoded)));
            assert_true(tag_is_zero(lineage_find(encoded, version_of(z + 1, writer).w)));
            const struct tag asked = last[random_below(&random, writer_count)];
            const bool is_dropped = tag_compare(asked, lineage_horizon(encoded)) <= 0;
            assert_true(tag_equal(lineage_find(encoded, asked.w), is_dropped ? TAG_ZERO : asked));
        }
    }
}

static void a_plain_entry_has_its_tag_as_its_version(void **)
{
    assert_true(lineage_is_valid((struct slice){0}, version_of(7, 1)));
    assert_true(tag_equal(lineage_version((struct slice){0}, version_of(7, 1)), version_of(7, 1)));
}

static void a_lineage_that_is_cut_unsorted_or_above_its_tag_is_invalid(void **)
{
    struct lineage lineage = {0};
    extend(&lineage, version_of(5, 0));
    for (size_t bytes = 1; bytes < lineage.bytes; bytes++)
        assert_false(lineage_is_valid(slice_borrow(lineage.at, bytes), TAG_ABOVE_ALL));
    extend(&lineage, version_of(6, 1));
    assert_true(lineage_is_valid(lineage_slice(&lineage), version_of(6, 1)));
    assert_false(lineage_is_valid(lineage_slice(&lineage), version_of(6, 0)));
    lineage.at[lineage.bytes - LINEAGE_TAG_BYTES] = 4;
    assert_false(lineage_is_valid(lineage_slice(&lineage), TAG_ABOVE_ALL));
}

static void attributes_belong_to_one_version(void **)
{
    struct lineage lineage;
    lineage_init_root(&lineage, version_of(1, 0));
    for (unsigned i = 1; i <= WRITER_COUNT_MAX; i++) {
        const struct tag version = version_of(1 + i, i);
        extend(&lineage, version);
        assert_false(lineage_has_attributes(lineage_slice(&lineage)));
        lineage_add_attributes(
            &lineage, &(struct attributes){.has_visible_tag = true, .visible_tag = version_of(1, 0), .ttl_ms = i});
        const struct slice encoded = lineage_slice(&lineage);
        assert_true(lineage_is_valid(encoded, version));
        assert_true(tag_equal(lineage_version(encoded, TAG_ZERO), version));
        assert_true(tag_equal(lineage_visible_tag(encoded, TAG_ZERO), version_of(1, 0)));
        assert_int_equal(lineage_attributes(encoded).ttl_ms, i);
    }
}

static void damaged_attributes_are_invalid_or_can_be_read(void **)
{
    struct random_source random = test_random();
    for (unsigned i = 0; i < 20000; i++) {
        struct lineage lineage;
        lineage_init_root(&lineage, version_of(2, 0));
        lineage_add_attributes(&lineage, &(struct attributes){.has_visible_tag = true,
                                                              .visible_tag = version_of(1, 0),
                                                              .ttl_ms = 1,
                                                              .intent.timer_ms = i % 3});
        lineage.at[random_below(&random, lineage.bytes)] = (uint8_t)random_next(&random);
        lineage.bytes -= (uint16_t)(i % 2 * random_below(&random, lineage.bytes));
        struct slice encoded = slice_copy(lineage_slice(&lineage));
        if (lineage_is_valid(encoded, TAG_ABOVE_ALL)) {
            assert_true(lineage_attributes(encoded).ttl_ms <= TTL_MS_MAX);
            assert_true(lineage_attributes(encoded).intent.timer_ms <= INTENT_TIMER_MS_MAX);
            assert_true(tag_compare(lineage_visible_tag(encoded, TAG_ZERO), lineage_version(encoded, TAG_ZERO)) <= 0);
        }
        slice_unref(&encoded);
    }
}

static void a_brief_lineage_keeps_the_version_and_the_attributes(void **)
{
    for (unsigned i = 0; i < 2 * WRITER_COUNT_MAX; i++) {
        const unsigned writer_count = 1 + i / 2;
        struct lineage whole = {0};
        struct lineage brief;
        for (uint64_t z = 1; z <= writer_count; z++)
            extend(&whole, version_of(z, z));
        lineage_add_attributes(&whole, &(struct attributes){.ttl_ms = i % 2 * 1000});
        lineage_init_brief(&brief, lineage_slice(&whole));
        const struct tag version = version_of(writer_count, writer_count);
        assert_true(lineage_is_valid(lineage_slice(&brief), version));
        assert_true(tag_equal(lineage_version(lineage_slice(&brief), TAG_ABOVE_ALL), version));
        assert_int_equal(lineage_attributes(lineage_slice(&brief)).ttl_ms, i % 2 * 1000);
        assert_int_equal(lineage_writer_count(lineage_slice(&brief)), 1);
        assert_int_equal(lineage_may_be_brief(lineage_slice(&brief)), writer_count > 1);
        assert_false(lineage_may_be_brief(lineage_slice(&whole)));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_writer_finds_its_last_version_or_learns_that_it_was_dropped),
        cmocka_unit_test(a_plain_entry_has_its_tag_as_its_version),
        cmocka_unit_test(a_lineage_that_is_cut_unsorted_or_above_its_tag_is_invalid),
        cmocka_unit_test(attributes_belong_to_one_version),
        cmocka_unit_test(a_brief_lineage_keeps_the_version_and_the_attributes),
        cmocka_unit_test(damaged_attributes_are_invalid_or_can_be_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
