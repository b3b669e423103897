/* Codes: parsing, printing, and quorums. */
#include "core/cluster/code.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { CODE_TRY_BYTES = 64 };

/* ---------------------------------------------------------------- roles of members */

static void every_possible_code_prints_and_parses_back(void **)
{
    for (unsigned n = 0; n <= MEMBER_COUNT_MAX + 2; n++)
        for (unsigned k = 0; k <= n + 2; k++) {
            char text[CODE_TRY_BYTES];
            struct code code = {0};
            snprintf(text, sizeof text, "rs:%u,%u", n, k);
            const bool is_possible = n >= 1 && n <= MEMBER_COUNT_MAX && k >= 1 && k <= n;
            assert_int_equal(code_parse(text, &code), is_possible ? AREG_OK : AREG_EINVAL);
            if (!is_possible)
                continue;
            assert_true(code.dap == DAP_TREAS && code.n == n && code.k == k);
            char printed[CODE_TEXT_BYTES];
            assert_string_equal(code_print(code, printed), text);
            assert_int_equal(code_quorum(code), (n + k + 1) / 2);
            assert_int_equal(code_tolerance(code), (n - k) / 2);
        }
    for (unsigned n = 0; n <= MEMBER_COUNT_MAX + 2; n++) {
        char text[CODE_TRY_BYTES];
        struct code code = {0};
        snprintf(text, sizeof text, "repl:%u", n);
        const bool is_possible = n >= 1 && n <= MEMBER_COUNT_MAX;
        assert_int_equal(code_parse(text, &code), is_possible ? AREG_OK : AREG_EINVAL);
        if (!is_possible)
            continue;
        assert_true(code.dap == DAP_ABD && code.n == n && code.k == 1);
        char printed[CODE_TEXT_BYTES];
        assert_string_equal(code_print(code, printed), text);
        assert_int_equal(code_quorum(code), n / 2 + 1);
        assert_int_equal(code_tolerance(code), (n - 1) / 2);
    }
}

static void every_possible_number_of_directories_and_replicas_prints_and_parses_back(void **)
{
    for (unsigned d = 0; d <= MEMBER_COUNT_MAX + 1; d++)
        for (unsigned r = 0; r <= MEMBER_COUNT_MAX + 1; r++) {
            char text[CODE_TRY_BYTES];
            struct code code = {0};
            snprintf(text, sizeof text, "ldr:%u,%u", d, r);
            const bool is_possible = d >= 1 && r >= 1 && d + r <= MEMBER_COUNT_MAX;
            assert_int_equal(code_parse(text, &code), is_possible ? AREG_OK : AREG_EINVAL);
            if (!is_possible)
                continue;
            assert_true(code.dap == DAP_LDR && code.n == d + r && code.k == 1 && code.shape == d);
            char printed[CODE_TEXT_BYTES];
            assert_string_equal(code_print(code, printed), text);
            assert_int_equal(code_quorum(code), d / 2 + 1 + r / 2 + 1);
            assert_int_equal(code_tolerance(code), d < r ? (d - 1) / 2 : (r - 1) / 2);
        }
}

static void every_possible_grid_prints_and_parses_back(void **)
{
    for (unsigned rows = 0; rows <= MEMBER_COUNT_MAX + 1; rows++)
        for (unsigned columns = 0; columns <= MEMBER_COUNT_MAX + 1; columns++) {
            char text[CODE_TRY_BYTES];
            struct code code = {0};
            snprintf(text, sizeof text, "grid:%ux%u", rows, columns);
            const bool is_possible = rows >= 1 && columns >= 1 && rows * columns <= MEMBER_COUNT_MAX;
            assert_int_equal(code_parse(text, &code), is_possible ? AREG_OK : AREG_EINVAL);
            if (!is_possible)
                continue;
            char printed[CODE_TEXT_BYTES];
            assert_string_equal(code_print(code, printed), text);
            assert_int_equal(code_quorum(code), rows + columns - 1);
            assert_int_equal(code_tolerance(code), (rows < columns ? rows : columns) - 1);
        }
}

/* ---------------------------------------------------------------- what members are there for */

static const char *const roles_codes[] = {"repl:1", "repl:4",  "repl:5",  "rs:5,3",  "rs:4,4",  "rs:6,3",
                                          "rs:3,1", "ldr:1,1", "ldr:3,3", "ldr:5,2", "ldr:2,4", "ldr:1,5"};

static unsigned members_in(unsigned members, unsigned from, unsigned to)
{
    unsigned count = 0;
    for (unsigned i = from; i < to; i++)
        count += members >> i & 1;
    return count;
}

/* An independent definition of write quorums. */
static bool suffices(struct code code, unsigned members)
{
    const unsigned d = code.shape;
    if (d == 0)
        return 2 * members_in(members, 0, code.n) >= code.n + code.k;
    return 2 * members_in(members, 0, d) > d && 2 * members_in(members, d, code.n) > code.n - d;
}

static void a_set_of_members_is_a_quorum_if_it_has_enough_of_each_kind(void **)
{
    for (unsigned i = 0; i < sizeof roles_codes / sizeof roles_codes[0]; i++) {
        struct code code;
        assert_int_equal(code_parse(roles_codes[i], &code), AREG_OK);
        for (unsigned members = 0; members < 1u << code.n; members++) {
            const struct voters voters = {members};
            assert_int_equal(code_is_quorum(code, QUORUM_WRITE, voters), suffices(code, members));
            /* Find the smallest set of members whose loss destroys the quorum. */
            int spare_count = suffices(code, members) ? (int)code.n : -1;
            for (unsigned lost = members; lost > 0; lost = (lost - 1) & members)
                if (!suffices(code, members & ~lost) && (int)members_in(lost, 0, code.n) - 1 < spare_count)
                    spare_count = (int)members_in(lost, 0, code.n) - 1;
            assert_int_equal(code_spare_count(code, voters), spare_count);
        }
    }
}

static void fragments_are_the_same_for_one_k_at_one_position_or_as_whole_copies(void **)
{
    enum { COUNT = sizeof roles_codes / sizeof roles_codes[0] };
    struct code codes[COUNT];
    for (unsigned i = 0; i < COUNT; i++)
        assert_int_equal(code_parse(roles_codes[i], &codes[i]), AREG_OK);
    for (unsigned i = 0; i < COUNT; i++) {
        assert_int_equal(code_deciders(codes[i]).bits, (1u << (codes[i].shape ? codes[i].shape : codes[i].n)) - 1);
        assert_int_equal(code_holders(codes[i]).bits, ((1u << codes[i].n) - 1) & ~((1u << codes[i].shape) - 1));
        for (unsigned j = 0; j < COUNT; j++) {
            const struct code a = codes[i];
            const struct code b = codes[j];
            assert_int_equal(code_equal(a, b), i == j);
            for (unsigned at_a = 0; at_a < a.n; at_a++)
                for (unsigned at_b = 0; at_b < b.n; at_b++) {
                    const bool have_any = at_a >= a.shape && at_b >= b.shape;
                    assert_int_equal(code_same_fragment(a, at_a, b, at_b),
                                     have_any && a.k == b.k && (a.k == 1 || at_a == at_b));
                }
        }
    }
}

/* ---------------------------------------------------------------- invalid codes */

static void whatever_else_is_no_code_and_changes_nothing(void **)
{
    static const char *const invalid[] = {"",
                                          "rs",
                                          "rs:",
                                          "rs:5",
                                          "rs:5,",
                                          "rs:,3",
                                          "rs:5,3,",
                                          "rs:5,3 ",
                                          "rs: 5,3",
                                          "rs:5, 3",
                                          " rs:5,3",
                                          "rs:05,3",
                                          "rs:5,03",
                                          "rs:+5,3",
                                          "rs:5,-3",
                                          "rs:0x5,3",
                                          "rs:5.0,3",
                                          "rs:5;3",
                                          "RS:5,3",
                                          "rs5,3",
                                          "repl",
                                          "repl:",
                                          "repl:5,1",
                                          "repl:05",
                                          "repl: 5",
                                          "repl:5 ",
                                          "repl:-5",
                                          "repl:33",
                                          "rs:33,3",
                                          "rs:3,5",
                                          "ldr:3",
                                          "ec:5,3",
                                          "rs:99999999,3",
                                          "rs:5,4294967299",
                                          "repl:257",
                                          "rs:261,3",
                                          "rs:5,259",
                                          "repl:5x",
                                          "rs:5,3\n5",
                                          "rs:5,3:repl:5",
                                          "ldr:",
                                          "ldr:3,0",
                                          "ldr:0,3",
                                          "ldr:16,17",
                                          "ldr:33,1",
                                          "ldr:3,3,3",
                                          "ldr:03,3",
                                          "ldr3,3",
                                          "ldr: 3,3"};
    for (unsigned i = 0; i < sizeof invalid / sizeof invalid[0]; i++) {
        struct code code = {.dap = DAP_ABD, .n = 7, .k = 1};
        if (code_parse(invalid[i], &code) != AREG_EINVAL)
            fail_msg("accepted: %s", invalid[i]);
        assert_true(code.dap == DAP_ABD && code.n == 7 && code.k == 1);
    }
}

static void only_codes_of_known_kinds_and_numbers_are_possible(void **)
{
    for (unsigned dap = 0; dap < 256; dap++)
        for (unsigned n = 0; n < 256; n++)
            for (unsigned k = 0; k < 256; k += k < 34 ? 1 : 13) {
                const bool numbers_fit = k >= 1 && k <= n && n <= 32;
                for (unsigned d = 0; d <= n + 1 && d < 256; d += d < 33 ? 1 : 50) {
                    const struct code code = {
                        .dap = (enum dap_kind)dap, .n = (uint8_t)n, .k = (uint8_t)k, .shape = (uint8_t)d};
                    assert_int_equal(code_is_possible(code),
                                     (dap == 1 && numbers_fit && k == 1 && d == 0) ||
                                         (dap == 2 && numbers_fit && d == 0) ||
                                         (dap == 3 && numbers_fit && k == 1 && d >= 1 && d < n) ||
                                         (dap == 4 && numbers_fit && k == 1 && d >= 1 && n % d == 0) ||
                                         (dap == 5 && numbers_fit && k < n && 2 * k > n && d == 0));
                }
            }
}

/* ---------------------------------------------------------------- all kinds */

/* The sample of that number; false: there are no more. */
static bool take_sample(unsigned index, struct code *code)
{
    const char *text = code_sample(index);
    if (text && code_parse(text, code) != AREG_OK)
        fail_msg("%s is a sample, and no code", text);
    return text != NULL;
}

static void quorums_meet(struct code code, unsigned a)
{
    const struct voters from = {a};
    const bool writes = code_is_quorum(code, QUORUM_WRITE, from);
    const bool decides = code_is_quorum(code, QUORUM_DECIDE, from);
    /* A write quorum is also a read and a deciding quorum. So the checks below cover two write quorums, too. */
    assert_true(!writes || (code_is_quorum(code, QUORUM_READ, from) && decides));
    for (unsigned b = 0; b < 1u << code.n && (writes || decides); b++) {
        const struct voters to = {b};
        const bool reads = code_is_quorum(code, QUORUM_READ, to);
        /* With directories, one common member is enough: it records where the value is. So it is with handoffs. */
        const unsigned least = voters_count(code_holders(code)) == code.n && !code_hands_off(code) ? code.k : 1;
        assert_false(writes && reads && voters_count(voters_common(from, to)) < least);
        assert_false(writes && code_is_quorum(code, QUORUM_DECIDE, to) && !(a & b));
        assert_false(decides && (reads || code_is_quorum(code, QUORUM_DECIDE, to)) && !(a & b));
    }
}

static void quorums_of_every_code_meet_as_the_protocol_needs_it(void **)
{
    struct code code;
    for (unsigned i = 0; take_sample(i, &code); i++)
        for (unsigned members = 0; members < 1u << code.n; members++)
            quorums_meet(code, members);
}

static void more_members_are_no_less_a_quorum_and_few_are_enough(void **)
{
    struct code code;
    for (unsigned i = 0; take_sample(i, &code); i++)
        for (enum quorum quorum = 0; quorum < QUORUM_COUNT; quorum++)
            for (unsigned members = 0; members < 1u << code.n; members++) {
                const bool is_quorum = code_is_quorum(code, quorum, (struct voters){members});
                const struct voters least = code_least_quorum(code, quorum, (struct voters){members});
                assert_int_equal(code_is_quorum(code, quorum, least), is_quorum);
                for (unsigned j = 0; j < code.n; j++) {
                    assert_true(!is_quorum || code_is_quorum(code, quorum, (struct voters){members | 1u << j}));
                    assert_false(is_quorum && voters_has(least, j) &&
                                 code_is_quorum(code, quorum, (struct voters){least.bits & ~(1u << j)}));
                }
            }
}

static void spare_members_are_those_that_may_go_whichever_they_are(void **)
{
    struct code code;
    for (unsigned i = 0; take_sample(i, &code); i++)
        for (unsigned members = 0; members < 1u << code.n; members++) {
            int spare_count = code_is_quorum(code, QUORUM_WRITE, (struct voters){members}) ? (int)code.n : -1;
            for (unsigned lost = members; lost > 0; lost = (lost - 1) & members)
                if ((int)members_in(lost, 0, code.n) - 1 < spare_count &&
                    !code_is_quorum(code, QUORUM_WRITE, (struct voters){members & ~lost}))
                    spare_count = (int)members_in(lost, 0, code.n) - 1;
            assert_int_equal(code_spare_count(code, (struct voters){members}), spare_count);
        }
}

static void every_code_has_one_like_it_for_any_number_of_members(void **)
{
    struct code code;
    for (unsigned i = 0; take_sample(i, &code); i++)
        for (unsigned n = 1; n <= MEMBER_COUNT_MAX; n++) {
            const struct code like = code_like(code, n);
            assert_true(code_is_possible(like) && like.n == n);
            assert_true(n < 6 || code_tolerance(like) > 0);
        }
}

static void plain_codes_are_copies_for_k_of_one_and_reed_solomon_otherwise(void **)
{
    for (unsigned n = 1; n <= MEMBER_COUNT_MAX; n++)
        for (unsigned k = 1; k <= n; k++) {
            const struct code code = code_plain(n, k);
            assert_int_equal(code.dap, k == 1 ? DAP_ABD : DAP_TREAS);
            assert_true(code.n == n && code.k == k && code_counts(code));
        }
}

static void every_kind_of_code_is_named_in_help(void **)
{
    struct code code;
    for (unsigned i = 0; take_sample(i, &code); i++) {
        char name[CODE_TEXT_BYTES];
        *strchr(code_print(code, name), ':') = 0;
        assert_non_null(strstr(CODE_FORMS, name));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_possible_code_prints_and_parses_back),
        cmocka_unit_test(every_possible_number_of_directories_and_replicas_prints_and_parses_back),
        cmocka_unit_test(every_possible_grid_prints_and_parses_back),
        cmocka_unit_test(a_set_of_members_is_a_quorum_if_it_has_enough_of_each_kind),
        cmocka_unit_test(fragments_are_the_same_for_one_k_at_one_position_or_as_whole_copies),
        cmocka_unit_test(whatever_else_is_no_code_and_changes_nothing),
        cmocka_unit_test(only_codes_of_known_kinds_and_numbers_are_possible),
        cmocka_unit_test(quorums_of_every_code_meet_as_the_protocol_needs_it),
        cmocka_unit_test(more_members_are_no_less_a_quorum_and_few_are_enough),
        cmocka_unit_test(spare_members_are_those_that_may_go_whichever_they_are),
        cmocka_unit_test(every_code_has_one_like_it_for_any_number_of_members),
        cmocka_unit_test(plain_codes_are_copies_for_k_of_one_and_reed_solomon_otherwise),
        cmocka_unit_test(every_kind_of_code_is_named_in_help),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
