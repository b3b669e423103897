/* Distributions of keys, against their definitions. */
#include "lab/load/key_choice.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { KEY_COUNT = 1000, DRAW_COUNT = 1000000 };

static void draw(const char *text, uint64_t key_count, uint64_t *counts)
{
    struct key_choice choice;
    assert_int_equal(key_choice_parse(text, key_count, &choice), AREG_OK);
    struct random_source random = {.state = 1};
    for (unsigned i = 0; i < DRAW_COUNT; i++) {
        const uint64_t key = key_choice_next(&choice, i, &random);
        assert_true(key < key_count);
        counts[key]++;
    }
}

static void uniform_draws_every_key_alike(void **)
{
    uint64_t counts[KEY_COUNT] = {0};
    draw("uniform", KEY_COUNT, counts);
    for (unsigned i = 0; i < KEY_COUNT; i++)
        assert_true(counts[i] > 800 && counts[i] < 1200);
}

static void in_turn_draws_one_after_the_other(void **)
{
    struct key_choice choice;
    assert_int_equal(key_choice_parse("in-turn", 3, &choice), AREG_OK);
    struct random_source random = {.state = 1};
    for (unsigned turn = 0; turn < 7; turn++)
        assert_int_equal(key_choice_next(&choice, turn, &random), turn % 3);
}

static void zipf_draws_every_key_as_often_as_it_says(void **)
{
    static const char *const texts[] = {"zipf:0.01", "zipf:0.99", "zipf:1", "zipf:1.000000000001",
                                        "zipf:1.5",  "zipf:2",    "zipf:10"};
    for (size_t t = 0; t < sizeof texts / sizeof texts[0]; t++) {
        uint64_t counts[KEY_COUNT] = {0};
        draw(texts[t], KEY_COUNT, counts);
        const double theta = strtod(texts[t] + strlen("zipf:"), NULL);
        double zeta = 0;
        for (unsigned i = 1; i <= KEY_COUNT; i++)
            zeta += pow(i, -theta);
        /* The count of each key, and of all keys up to it, lies within five standard deviations. */
        double excess = 0;
        for (unsigned i = 0; i < KEY_COUNT; i++) {
            const double expected = DRAW_COUNT * pow(i + 1, -theta) / zeta;
            excess += (double)counts[i] - expected;
            assert_true(fabs((double)counts[i] - expected) < 5 * sqrt(expected) + 3);
            assert_true(fabs(excess) < 5 * sqrt(DRAW_COUNT / 4.0));
        }
    }
}

static void latest_draws_what_was_written_last_the_most_often(void **)
{
    enum { WRITTEN_COUNT = KEY_COUNT + 42 };
    struct key_choice choice;
    assert_int_equal(key_choice_parse("latest", KEY_COUNT, &choice), AREG_OK);
    struct random_source random = {.state = 1};
    uint64_t counts[KEY_COUNT] = {0};
    for (unsigned i = 0; i < DRAW_COUNT; i++)
        counts[key_choice_next(&choice, WRITTEN_COUNT, &random)]++;
    /* From newest to oldest write, the keys are 41, 40 ... 0, 999, 998 ... 42. */
    uint64_t ranked[KEY_COUNT];
    draw("zipf:0.99", KEY_COUNT, memset(ranked, 0, sizeof ranked));
    for (unsigned rank = 0; rank < KEY_COUNT; rank++)
        assert_int_equal(counts[(WRITTEN_COUNT - 1 - rank) % KEY_COUNT], ranked[rank]);
}

static void few_keys_are_no_exception(void **)
{
    for (uint64_t key_count = 1; key_count <= 3; key_count++) {
        uint64_t counts[3] = {0};
        draw("zipf:0.5", key_count, counts);
        for (uint64_t i = 0; i + 1 < key_count; i++)
            assert_true(counts[i] > counts[i + 1] && counts[i + 1] > 0);
    }
}

static void other_names_are_refused(void **)
{
    static const char *const bad[] = {"",         "zipf",    "zipf:",  "zipf:0",    "zipf:11",
                                      "zipf:nan", "zipf:-1", "zipf:x", "zipf:0.5x", "normal"};
    struct key_choice choice;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_int_equal(key_choice_parse(bad[i], KEY_COUNT, &choice), AREG_EINVAL);
    assert_int_equal(key_choice_parse("uniform", 0, &choice), AREG_EINVAL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(uniform_draws_every_key_alike),
        cmocka_unit_test(in_turn_draws_one_after_the_other),
        cmocka_unit_test(zipf_draws_every_key_as_often_as_it_says),
        cmocka_unit_test(latest_draws_what_was_written_last_the_most_often),
        cmocka_unit_test(few_keys_are_no_exception),
        cmocka_unit_test(other_names_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
