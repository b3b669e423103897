/*
 * The engines and the simulator's checks both call code_is_quorum(). These tests replace that function with a wrong one
 * for both, and expect the checks to notice.
 */
#include "tests/unit/sim/calm.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* Any single member counts as a quorum of this kind. QUORUM_COUNT: all quorums are correct. */
static enum quorum wrong_quorum = QUORUM_COUNT;

bool __real_code_is_quorum(struct code code, enum quorum quorum, struct voters members);
bool __wrap_code_is_quorum(struct code code, enum quorum quorum, struct voters members);

bool __wrap_code_is_quorum(struct code code, enum quorum quorum, struct voters members)
{
    return quorum == wrong_quorum ? voters_count(members) > 0 : __real_code_is_quorum(code, quorum, members);
}

/* Start a change whose reconfigurer reaches only the first of three members. */
static void change_on_one_member(struct calm *calm)
{
    enum { RECONFIGURER = 1 };
    static const uint32_t hosts[] = {0};
    struct code code;
    assert_int_equal(code_parse("repl:1", &code), AREG_OK);
    for (uint32_t i = 1; i < 3; i++)
        link_of(calm->sim, RECONFIGURER, i)->cut[1] = 1;
    calm_begin_change(calm, RECONFIGURER, code, hosts);
}

/* Start a write whose value reaches only the first of three members. */
static void write_on_one_member(struct calm *calm)
{
    calm_hold(calm, MESSAGE_PUT_DATA, 1 << 1 | 1 << 2);
    calm_begin(calm, 0, CLIENT_PUT, 0, 100);
}

static void expect_broken(void (*start)(struct calm *), enum quorum wrong, const char *check_name)
{
    struct calm calm;
    calm_init(&calm, &(struct calm_options){.code = "repl:3", .reconfigurer_count = 1});
    calm_idle(&calm, 3 * SECOND);
    wrong_quorum = wrong;
    start(&calm);
    const uint64_t until_ns = calm.sim->now_ns + 5 * SECOND;
    while (!calm.sim->is_broken && sim_step(calm.sim, until_ns))
        ;
    wrong_quorum = QUORUM_COUNT;
    sim_destroy(calm.sim);
    assert_string_equal(calm.report.broken, check_name);
}

static void a_deciding_quorum_that_is_too_small_breaks_I9(void **)
{
    expect_broken(change_on_one_member, QUORUM_COUNT, "");
    expect_broken(change_on_one_member, QUORUM_DECIDE, "I9");
}

static void a_write_quorum_that_is_too_small_breaks_I11(void **)
{
    expect_broken(write_on_one_member, QUORUM_COUNT, "");
    expect_broken(write_on_one_member, QUORUM_WRITE, "I11");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_deciding_quorum_that_is_too_small_breaks_I9),
        cmocka_unit_test(a_write_quorum_that_is_too_small_breaks_I11),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
