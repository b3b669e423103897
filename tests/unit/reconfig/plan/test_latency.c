/* The latency model's rounds and operations, compared with a brute-force search over all sets of members. */
#include "reconfig/plan/forecast.h"

#include "core/base/time_units.h"
#include "tests/unit/seed.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* A grid; or, with 0 columns, replication on `rows` members with majority quorums. */
struct shape {
    const char *code;
    unsigned rows;
    unsigned columns;
};

static const struct shape shapes[] = {{"grid:3x3", 3, 3}, {"grid:2x4", 2, 4}, {"grid:4x2", 4, 2}, {"grid:1x3", 1, 3},
                                      {"grid:3x1", 3, 1}, {"repl:5", 5, 0},   {"repl:4", 4, 0}};
enum { SHAPE_COUNT = sizeof shapes / sizeof shapes[0] };

static struct code code_of(const struct shape *shape)
{
    struct code code;
    assert_int_equal(code_parse(shape->code, &code), AREG_OK);
    return code;
}

/* `members` are bits, row by row. */
static bool suffices(const struct shape *shape, enum quorum quorum, unsigned members)
{
    bool has_whole_column = false;
    if (shape->columns == 0)
        return 2 * (unsigned)__builtin_popcount(members) > shape->rows;
    for (unsigned column = 0; column < shape->columns; column++) {
        unsigned count = 0;
        for (unsigned row = 0; row < shape->rows; row++)
            count += members >> (row * shape->columns + column) & 1;
        if (count == 0)
            return false;
        has_whole_column = has_whole_column || count == shape->rows;
    }
    return has_whole_column || quorum == QUORUM_READ;
}

/* The earliest time at which all members of some quorum have answered. */
static double first_of_all_sets(const struct shape *shape, enum quorum quorum, unsigned before, const double *heard_ns)
{
    const unsigned n = shape->rows * (shape->columns ? shape->columns : 1);
    double first_ns = INFINITY;
    for (unsigned members = 0; members < 1u << n; members++) {
        double last_ns = 0;
        if (!suffices(shape, quorum, members | before))
            continue;
        for (unsigned i = 0; i < n; i++)
            if (members >> i & 1)
                last_ns = fmax(last_ns, heard_ns[i]);
        first_ns = fmin(first_ns, last_ns);
    }
    return first_ns;
}

static void a_round_ends_with_the_first_set_of_answers_that_is_a_quorum(void **)
{
    struct random_source random = test_random();
    for (unsigned i = 0; i < SHAPE_COUNT; i++) {
        const struct code code = code_of(&shapes[i]);
        for (unsigned turn = 0; turn < 200; turn++) {
            const enum quorum quorum = turn % 2 ? QUORUM_READ : QUORUM_WRITE;
            double heard_ns[MEMBER_COUNT_MAX];
            struct voters before = {0};
            for (unsigned j = 0; j < code.n; j++) {
                heard_ns[j] = 1 + (double)random_below(&random, 20);
                if (turn % 4 >= 2 && random_below(&random, 3) == 0)
                    voters_add(&before, j);
            }
            assert_true(latency_when_quorum(code, quorum, before, heard_ns) ==
                        first_of_all_sets(&shapes[i], quorum, before.bits, heard_ns));
        }
    }
}

/* ---------------------------------------------------------------- forecasts */

static int compare(const void *a, const void *b)
{
    const double x = *(const double *)a;
    const double y = *(const double *)b;
    return (x > y) - (x < y);
}

/* Draw a round-trip time for each member. */
static void draw_answers(struct random_source *random, const struct machines *machines, double *heard_ns)
{
    const uint64_t spread_ns = machines->delay_max_ns - machines->delay_min_ns;
    for (unsigned i = 0; i < MEMBER_COUNT_MAX; i++)
        heard_ns[i] = (double)(2 * machines->delay_min_ns + random_below(random, spread_ns + 1) +
                               random_below(random, spread_ns + 1));
}

static void assert_near(double forecast_ns, double drawn_ns)
{
    if (fabs(forecast_ns / drawn_ns - 1) > 0.02)
        fail_msg("%.0f ns, not %.0f", forecast_ns, drawn_ns);
}

/* Where nothing but the network takes time: a read waits for a quorum and for the one copy, a write for two quorums. */
static void a_forecast_is_what_all_sets_of_members_come_to(void **)
{
    enum { COUNT = 8000 };
    static double reads_ns[COUNT];
    static double writes_ns[COUNT];
    const struct machines machines = {.delay_min_ns = 1 * MS, .delay_max_ns = 5 * MS};
    const struct workload workload = {.reads_per_s = 1e-3, .writes_per_s = 1e-3};
    struct random_source random = {.state = 1};
    for (unsigned i = 0; i < SHAPE_COUNT; i++) {
        const struct forecast forecast = forecast_make(&workload, &machines, code_of(&shapes[i]));
        for (unsigned j = 0; j < COUNT; j++) {
            double heard_ns[MEMBER_COUNT_MAX];
            draw_answers(&random, &machines, heard_ns);
            reads_ns[j] = fmax(first_of_all_sets(&shapes[i], QUORUM_READ, 0, heard_ns), heard_ns[0]);
            writes_ns[j] = first_of_all_sets(&shapes[i], QUORUM_WRITE, 0, heard_ns);
            draw_answers(&random, &machines, heard_ns);
            writes_ns[j] += first_of_all_sets(&shapes[i], QUORUM_WRITE, 0, heard_ns);
        }
        qsort(reads_ns, COUNT, sizeof reads_ns[0], compare);
        qsort(writes_ns, COUNT, sizeof writes_ns[0], compare);
        assert_near(forecast.read_p50_ns, reads_ns[COUNT / 2]);
        assert_near(forecast.read_p99_ns, reads_ns[COUNT * 99 / 100]);
        assert_near(forecast.write_p50_ns, writes_ns[COUNT / 2]);
        assert_near(forecast.write_p99_ns, writes_ns[COUNT * 99 / 100]);
    }
}

/* A grid's read quorum cannot prove that a recent write is complete. */
static void a_read_of_a_fresh_value_takes_another_round_in_a_grid_alone(void **)
{
    const struct machines machines = {.delay_min_ns = 1 * MS, .delay_max_ns = 1 * MS};
    struct workload workload = {.reads_per_s = 1, .writes_per_s = 20, .register_count = 1};
    for (unsigned i = 0; i < SHAPE_COUNT; i++) {
        const struct code code = code_of(&shapes[i]);
        const bool is_grid = shapes[i].rows > 1 && shapes[i].columns > 0;
        workload.register_count = 1;
        assert_near(forecast_make(&workload, &machines, code).read_p50_ns, is_grid ? 4e6 : 2e6);
        workload.register_count = 1000000;
        assert_near(forecast_make(&workload, &machines, code).read_p99_ns, 2e6);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_round_ends_with_the_first_set_of_answers_that_is_a_quorum),
        cmocka_unit_test(a_forecast_is_what_all_sets_of_members_come_to),
        cmocka_unit_test(a_read_of_a_fresh_value_takes_another_round_in_a_grid_alone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
