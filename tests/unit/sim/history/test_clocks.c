/* Histories of several clocks, with random offsets, drifts and delays. */
#include "sim/history/atomicity.h"

#include "core/base/time_units.h"
#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum {
    BY_BOTH = ATOMICITY_BY_VERSIONS | ATOMICITY_BY_VALUES,
    LOAD_COUNT = 3,
    CLOCK_COUNT = 2 * LOAD_COUNT, /* the others are those of hosts */
    OP_COUNT = 300,
    TRY_COUNT = 100,
    STEP_NS = 10 * MS,
    PAUSE_NS = 500 * MS,   /* between measurements */
    DELAY_NS_MAX = 2 * MS, /* of a message */
    /* A chain has four readings at most. Each has two messages, and some drift since it was taken. */
    BOUND_NS_MAX = 4 * (2 * DELAY_NS_MAX + 4 * (PAUSE_NS / CLOCKS_DRIFT_PARTS)),
};

struct world {
    struct random_source *random;
    struct atomicity *atomicity;
    uint64_t offsets_ns[CLOCK_COUNT];
    uint64_t rates_ppm[CLOCK_COUNT]; /* above that of true time */
};

static struct world make_world(struct random_source *random)
{
    struct world world = {.random = random, .atomicity = atomicity_create()};
    assert_non_null(world.atomicity);
    for (unsigned i = 0; i < CLOCK_COUNT; i++) {
        world.offsets_ns[i] = random_below(random, UINT64_C(1) << random_below(random, 61));
        world.rates_ppm[i] = random_below(random, 2) ? 1000000 / CLOCKS_DRIFT_PARTS : random_below(random, 2) * 400;
    }
    return world;
}

static uint64_t time_of(const struct world *world, unsigned clock, uint64_t true_ns)
{
    return world->offsets_ns[clock] + true_ns + true_ns * world->rates_ppm[clock] / 1000000;
}

/* Half of the messages take no time, so that the truth often lies at the edge of a bound. */
static uint64_t draw_delay(const struct world *world)
{
    return random_below(world->random, 2) ? 0 : random_below(world->random, DELAY_NS_MAX);
}

static void measure(const struct world *world, unsigned load, unsigned host, uint64_t true_ns)
{
    const uint64_t read_ns = true_ns + draw_delay(world);
    const struct history_readings readings = {
        .count = 1,
        .at = {{host + 1, time_of(world, host, read_ns), time_of(world, load, true_ns),
                time_of(world, load, read_ns + draw_delay(world))}},
    };
    assert_int_equal(atomicity_add_readings(world->atomicity, load + 1, &readings), AREG_OK);
}

/* The first load and the last one have no host in common. */
static void measure_chain(const struct world *world, uint64_t from_ns, uint64_t to_ns)
{
    for (uint64_t at_ns = from_ns; at_ns <= to_ns; at_ns += PAUSE_NS)
        for (unsigned load = 0; load < LOAD_COUNT; load++) {
            measure(world, load, LOAD_COUNT + load, at_ns);
            if (load > 0)
                measure(world, load, LOAD_COUNT + load - 1, at_ns);
        }
}

/* An operation without duration, on the version `z`. */
static struct history_op make_op(const struct world *world, unsigned load, enum history_kind kind, uint64_t z,
                                 uint64_t true_ns)
{
    const uint64_t at_ns = time_of(world, load, true_ns);
    return (struct history_op){.kind = kind,
                               .has_value = true,
                               .has_version = true,
                               .value_hash = z,
                               .version = {z, 1},
                               .clock_id = load + 1,
                               .start_ns = at_ns,
                               .end_ns = at_ns};
}

static void add(const struct world *world, const char *key, struct history_op op)
{
    assert_int_equal(atomicity_add(world->atomicity, &op, slice_borrow(key, strlen(key))), AREG_OK);
}

/* Correct operations in pairs, which are only nanoseconds apart. All loads use the same numbers for transactions. */
static void add_correct_ops(const struct world *world)
{
    uint64_t z = 0;
    for (uint64_t i = 0; i < OP_COUNT; i++) {
        const bool writes = i == 0 || random_below(world->random, 2);
        z += writes;
        const unsigned load = (unsigned)(i < LOAD_COUNT ? i : random_below(world->random, LOAD_COUNT));
        struct history_op op = make_op(world, load, writes ? HISTORY_WRITE : HISTORY_READ, z, i / 2 * STEP_NS + i % 2);
        op.txn = atomicity_clocks(world->atomicity)->span_count > load
                     ? atomicity_clocks(world->atomicity)->spans[load].op_count
                     : 0;
        add(world, "k", op);
    }
}

/* Two writes, then a read of the first one, `gap_ns` after the second. */
static void add_stale_read(const struct world *world, unsigned writer, unsigned reader, uint64_t gap_ns)
{
    const uint64_t at_ns = UINT64_C(200) * MS + random_below(world->random, UINT64_C(1000) * MS);
    add(world, "stale", make_op(world, writer, HISTORY_WRITE, 1, at_ns - UINT64_C(100) * MS));
    add(world, "stale", make_op(world, writer, HISTORY_WRITE, 2, at_ns));
    add(world, "stale", make_op(world, reader, HISTORY_READ, 1, at_ns + gap_ns));
}

static struct verdict check(const struct world *world, unsigned flags)
{
    struct verdict verdict;
    assert_int_equal(atomicity_check_with_clocks(world->atomicity, flags, &verdict), AREG_OK);
    return verdict;
}

static void a_correct_history_passes_however_seldom_clocks_were_measured(void **state)
{
    for (unsigned i = 0; i < TRY_COUNT; i++) {
        const struct world world = make_world(*state);
        const uint64_t from_ns = random_below(*state, UINT64_C(3000) * MS);
        add_correct_ops(&world);
        measure_chain(&world, i % 2 ? from_ns : 0, from_ns);
        const struct verdict verdict = check(&world, BY_BOTH);
        assert_int_equal(verdict.clocks.problem, CLOCK_PROBLEM_NONE);
        assert_int_equal(verdict.registers_violated + verdict.registers_open, 0);
        assert_int_equal(verdict.serial.found.violation.kind, VIOLATION_NONE);
        atomicity_destroy(world.atomicity);
    }
}

static void a_stale_read_beyond_the_reported_bound_is_refused_by_every_checker(void **state)
{
    for (unsigned i = 0; i < TRY_COUNT; i++) {
        const struct world world = make_world(*state);
        add_correct_ops(&world);
        measure_chain(&world, 0, UINT64_C(3) * PAUSE_NS);
        const uint64_t bound_ns = check(&world, BY_BOTH).clocks.bound_ns;
        assert_in_range(bound_ns, 1, BOUND_NS_MAX);
        /* The bound is that of the other operations, which are up to a step away. */
        add_stale_read(&world, i % LOAD_COUNT, i / LOAD_COUNT % LOAD_COUNT,
                       bound_ns + 2 * STEP_NS / CLOCKS_DRIFT_PARTS);
        const struct verdict verdict = check(&world, BY_BOTH);
        assert_int_equal(verdict.opinions[CHECKER_VERSIONS].violation.kind, VIOLATION_STALE_READ);
        assert_int_equal(verdict.opinions[CHECKER_VALUES].violation.kind, VIOLATION_VALUE_RETURNED);
        assert_int_equal(verdict.serial.found.violation.kind, VIOLATION_CYCLE);
        atomicity_destroy(world.atomicity);
    }
}

static void operations_of_one_clock_keep_their_order_to_the_nanosecond(void **state)
{
    for (unsigned i = 0; i < 2 * LOAD_COUNT; i++) {
        const struct world world = make_world(*state);
        add_correct_ops(&world);
        if (i >= LOAD_COUNT)
            measure_chain(&world, 0, 0);
        add_stale_read(&world, i % LOAD_COUNT, i % LOAD_COUNT, 1);
        assert_int_equal(check(&world, BY_BOTH).opinions[CHECKER_VERSIONS].violation.kind, VIOLATION_STALE_READ);
        atomicity_destroy(world.atomicity);
    }
}

static void assert_not_judged(const struct world *world, enum clock_problem problem)
{
    const struct verdict verdict = check(world, BY_BOTH);
    assert_int_equal(verdict.clocks.problem, problem);
    assert_int_equal(verdict.registers_violated, 0);
    assert_int_equal(verdict.serial.found.violation.kind, VIOLATION_NONE);
    assert_int_equal(verdict.registers_open, 1);
    assert_int_equal(verdict.opinions[CHECKER_VERSIONS].registers_passed, 0);
}

static void without_a_bound_only_violations_that_need_no_common_time_count(void **state)
{
    struct world world = make_world(*state);
    add_correct_ops(&world);
    for (unsigned load = 0; load < LOAD_COUNT; load++)
        measure(&world, load, LOAD_COUNT + load, 0);
    assert_not_judged(&world, CLOCK_PROBLEM_UNMEASURED);
    measure_chain(&world, 0, 0);
    struct history_op unnamed = make_op(&world, 0, HISTORY_READ, 1, 0);
    unnamed.clock_id = 0;
    add(&world, "k", unnamed);
    assert_not_judged(&world, CLOCK_PROBLEM_UNNAMED);
    world.offsets_ns[1] += UINT64_C(100) * MS; /* a jump */
    measure_chain(&world, PAUSE_NS, PAUSE_NS);
    assert_not_judged(&world, CLOCK_PROBLEM_CONTRADICTED);
    add(&world, "k", make_op(&world, 1, HISTORY_READ, OP_COUNT + 1, 0));
    assert_int_equal(check(&world, BY_BOTH).opinions[CHECKER_VERSIONS].violation.kind, VIOLATION_UNKNOWN_VERSION);
    atomicity_destroy(world.atomicity);
}

static void runs_that_are_an_hour_apart_have_an_order(void **state)
{
    const uint64_t later_ns = UINT64_C(3600000) * MS;
    const struct world world = make_world(*state);
    measure(&world, 0, LOAD_COUNT, 0);
    measure(&world, 1, LOAD_COUNT, later_ns);
    add(&world, "k", make_op(&world, 0, HISTORY_WRITE, 1, MS));
    add(&world, "k", make_op(&world, 0, HISTORY_WRITE, 2, STEP_NS));
    add(&world, "k", make_op(&world, 1, HISTORY_READ, 2, later_ns));
    assert_int_equal(check(&world, BY_BOTH).opinions[CHECKER_VALUES].registers_passed, 1);
    const struct history_op stale = make_op(&world, 1, HISTORY_READ, 1, later_ns);
    add(&world, "k", stale);
    assert_int_equal(check(&world, BY_BOTH).registers_violated, 1);
    assert_int_equal(atomicity_recorded_op(world.atomicity, 3).start_ns, stale.start_ns);
    atomicity_destroy(world.atomicity);
}

static void lines_without_a_clock_count_as_the_only_named_one(void **state)
{
    const struct world world = make_world(*state);
    struct history_op read = make_op(&world, 0, HISTORY_READ, 1, 1);
    read.clock_id = 0;
    add(&world, "k", make_op(&world, 0, HISTORY_WRITE, 1, 0));
    add(&world, "k", read);
    assert_int_equal(check(&world, BY_BOTH).opinions[CHECKER_VERSIONS].registers_passed, 1);
    add(&world, "k", make_op(&world, 0, HISTORY_WRITE, 2, 2));
    read.start_ns = read.end_ns = time_of(&world, 0, 3);
    add(&world, "k", read);
    assert_int_equal(check(&world, BY_BOTH).registers_violated, 1);
    atomicity_destroy(world.atomicity);
}

static bool is_valid(const char *fields)
{
    char line[HISTORY_LINE_BYTES_MAX];
    char key[HISTORY_LINE_BYTES_MAX];
    char why[HISTORY_WHY_BYTES];
    size_t key_bytes;
    struct history_op op;
    struct history_readings readings;
    snprintf(line, sizeof line,
             "{\"client\":1,\"op\":\"read\",\"key\":\"clock_readings\",\"value_hash\":null,\"start_ns\":1,\"end_ns\":2,"
             "\"status\":\"ok\",%s}",
             fields);
    return history_parse(line, strlen(line), &op, key, &key_bytes, why) == AREG_OK &&
           history_parse_readings(line, &op, &readings, why) == AREG_OK;
}

#define READINGS(fields) "\"clock_readings\":[{\"clock_id\":\"b\"," fields "}]"
#define NAMED "\"clock_id\":\"a\","

static void invalid_clock_fields_are_refused(void **)
{
    assert_true(is_valid("\"clock_id\":null"));
    assert_true(is_valid(NAMED READINGS("\"now_ns\":5,\"asked_ns\":1,\"answered_ns\":1,\"later\":[]")));
    assert_false(is_valid(READINGS("\"now_ns\":5,\"asked_ns\":1,\"answered_ns\":1")));
    assert_false(is_valid(NAMED READINGS("\"now_ns\":5,\"asked_ns\":2,\"answered_ns\":1")));
    assert_false(is_valid(NAMED READINGS("\"now_ns\":5,\"answered_ns\":1")));
    assert_false(is_valid(NAMED READINGS("\"now_ns\":4611686018427387904,\"asked_ns\":1,\"answered_ns\":1")));
    assert_false(is_valid(NAMED "\"clock_readings\":{}"));
    assert_false(is_valid(NAMED "\"clock_readings\":[1]"));
    assert_false(is_valid("\"clock_id\":\"0\""));
    assert_false(is_valid("\"clock_id\":7"));
}

int main(void)
{
    struct random_source random = test_random();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_prestate(a_correct_history_passes_however_seldom_clocks_were_measured, &random),
        cmocka_unit_test_prestate(a_stale_read_beyond_the_reported_bound_is_refused_by_every_checker, &random),
        cmocka_unit_test_prestate(operations_of_one_clock_keep_their_order_to_the_nanosecond, &random),
        cmocka_unit_test_prestate(without_a_bound_only_violations_that_need_no_common_time_count, &random),
        cmocka_unit_test_prestate(runs_that_are_an_hour_apart_have_an_order, &random),
        cmocka_unit_test_prestate(lines_without_a_clock_count_as_the_only_named_one, &random),
        cmocka_unit_test(invalid_clock_fields_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
