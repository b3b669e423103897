/* Advice compared with simulations of the codes. The program advise_truth does this for many more cases. */
#include "tests/unit/reconfig/plan/advised.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

static struct advices advices;
static struct truth truths[ADVICE_COUNT_MAX];

static void what_is_advised_is_safe_fast_and_nearly_the_cheapest(void **)
{
    static const uint64_t seeds[] = {5, 24, 40, 45};
    for (size_t i = 0; i < sizeof seeds / sizeof seeds[0]; i++) {
        struct case_of_advice it;
        const enum advised_verdict verdict = advised_check(seeds[i], 2500, &it, &advices, truths);
        if (verdict != ADVISED_WELL)
            fail_msg("seed %u: %s", (unsigned)seeds[i], advised_verdict_name(verdict));
    }
}

static struct truth truth_of(double p99_ns)
{
    return (struct truth){.p99_ns = p99_ns};
}

static void the_assessment_finds_each_kind_of_bad_advice(void **)
{
    struct case_of_advice it = {.wish = {.host_count_max = 5, .tolerance = 1, .p99_ns = 100}};
    advices = (struct advices){.count = 2,
                               .best = 0,
                               .at = {{.code = {.dap = DAP_TREAS, .n = 5, .k = 3}, .stored = 5.0 / 3},
                                      {.code = {.dap = DAP_ABD, .n = 3, .k = 1}, .stored = 3}}};
    truths[0] = truth_of(105);
    truths[1] = truth_of(50);
    assert_int_equal(advised_assess(&it, &advices, truths), ADVISED_WELL);
    truths[0] = truth_of(120);
    assert_int_equal(advised_assess(&it, &advices, truths), ADVISED_TOO_SLOW);
    it.wish.tolerance = 2;
    assert_int_equal(advised_assess(&it, &advices, truths), ADVISED_UNSAFE);
    it.wish.tolerance = 1;
    advices.best = 1;
    assert_int_equal(advised_assess(&it, &advices, truths), ADVISED_WELL);
    truths[0] = truth_of(80);
    assert_int_equal(advised_assess(&it, &advices, truths), ADVISED_TOO_DEAR);
    advices.best = -1;
    assert_int_equal(advised_assess(&it, &advices, truths), ADVISED_NOTHING);
    truths[0] = truths[1] = truth_of(99);
    assert_int_equal(advised_assess(&it, &advices, truths), ADVISED_WELL);
}

static void assert_near(double forecast_ns, double simulated_ns, double tolerance)
{
    if (fabs(forecast_ns / simulated_ns - 1) > tolerance)
        fail_msg("%.0f ns, and %.0f in the simulator", forecast_ns, simulated_ns);
}

/* Writes are frequent enough that clearly more than 1 % of reads find a fresh value. */
static void a_grid_takes_as_long_as_in_the_simulator(void **)
{
    static const char *const codes[] = {"grid:3x3", "grid:2x3"};
    struct case_of_advice it = {.seed = 1, .machines = machines_usual()};
    it.workload = (struct workload){
        .reads_per_s = 50, .writes_per_s = 50, .value_bytes = 65536, .register_count = 256, .client_count = 8};
    for (size_t i = 0; i < sizeof codes / sizeof codes[0]; i++) {
        struct code code;
        assert_int_equal(code_parse(codes[i], &code), AREG_OK);
        const struct forecast forecast = forecast_make(&it.workload, &it.machines, code);
        const struct truth truth = advised_simulate(&it, code, 2500);
        assert_near(forecast.read_p50_ns, truth.read_p50_ns, 0.05);
        assert_near(forecast.read_p99_ns, truth.read_p99_ns, 0.1);
        assert_near(forecast.write_p50_ns, truth.write_p50_ns, 0.05);
        assert_near(forecast.write_p99_ns, truth.write_p99_ns, 0.1);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_advised_is_safe_fast_and_nearly_the_cheapest),
        cmocka_unit_test(the_assessment_finds_each_kind_of_bad_advice),
        cmocka_unit_test(a_grid_takes_as_long_as_in_the_simulator),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
