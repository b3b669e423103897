/* The autopilot's decisions on recorded loads. */
#include "reconfig/plan/autopilot.h"

#include "core/base/time_units.h"
#include "core/plant.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define MINUTE (60000 * MS)

enum plant plant_active;

struct forecast __real_forecast_make(const struct workload *load, const struct machines *machines, struct code code);
struct forecast __wrap_forecast_make(const struct workload *load, const struct machines *machines, struct code code);

/* Forecasts are slow, and the loads below repeat, so each is computed once. */
struct forecast __wrap_forecast_make(const struct workload *load, const struct machines *machines, struct code code)
{
    static struct forecast known[2][2][2][8][8];
    struct forecast *forecast =
        &known[load->writes_per_s > 0][load->value_bytes > 16][code_hands_off(code)][code.n][code.k];
    if (!forecast->busiest)
        *forecast = __real_forecast_make(load, machines, code);
    return *forecast;
}

/* A pool on seven hosts whose delays vary so much that writes with large quorums are slow. */
struct flight {
    struct autopilot pilot;
    struct autopilot_facts facts;
    struct autopilot_decision last;
};

static struct code code_of(const char *text)
{
    struct code code;
    assert_int_equal(code_parse(text, &code), AREG_OK);
    return code;
}

static void set_code(struct flight *flight, struct code code)
{
    struct config *config = &flight->facts.current;
    config->code = code;
    config->member_count = code.n;
    for (unsigned i = 0; i < code.n; i++)
        config->members[i].id = (struct host_id){{'s', (char)('a' + i)}};
}

/* The predicted p99 of writes is 134 ms with rs:7,5, and 120 ms with rs:7,3. That of reads is below 80 ms. */
static struct flight flight_with(const char *code)
{
    struct flight flight = {
        .pilot.wish = {.host_count_min = 7, .host_count_max = 7, .tolerance = 1, .p99_ns = 129 * MS},
        .facts = {.since_change_ns = UINT64_MAX,
                  .window_ns = MINUTE,
                  .workload = {.value_bytes = 1 << 20, .register_count = 10000},
                  .machines = {.delay_min_ns = MS, .delay_max_ns = 40 * MS}}};
    set_code(&flight, code_of(code));
    return flight;
}

/*
 * Replay a load with a letter for each minute, and carry out the changes. Returns a letter for each decision: keep,
 * wait, Change, Resume.
 *
 *     r: reads   w: reads and writes   .: almost idle   d: r, with a host down   c: r, during a compaction
 *     m: r, during its own change   a: r, after an interrupted change   s: r, beside another pool
 */
static const char *replay(struct flight *flight, const char *load)
{
    static char actions[64];
    struct autopilot_facts *facts = &flight->facts;
    memset(actions, 0, sizeof actions);
    for (unsigned i = 0; load[i]; i++) {
        facts->workload.reads_per_s = load[i] == '.' ? 0.5 : 100;
        facts->workload.writes_per_s = load[i] == 'w' ? 100 : 0;
        facts->state = load[i] == 'd'   ? AUTOPILOT_DEGRADED
                       : load[i] == 'c' ? AUTOPILOT_CHANGING
                       : load[i] == 'm' ? AUTOPILOT_MOVING
                       : load[i] == 'a' ? AUTOPILOT_ABANDONED
                       : load[i] == 's' ? AUTOPILOT_SHARED
                                        : AUTOPILOT_SETTLED;
        if (facts->since_change_ns != UINT64_MAX)
            facts->since_change_ns += MINUTE;
        flight->last = autopilot_decide(&flight->pilot, facts);
        actions[i] = "kwCR"[flight->last.action];
        if (flight->last.action < AUTOPILOT_CHANGE)
            continue;
        set_code(flight, flight->last.code);
        facts->since_change_ns = 0;
    }
    return actions;
}

static void assert_code(const struct flight *flight, const char *code)
{
    char text[CODE_TEXT_BYTES];
    assert_string_equal(code_print(flight->facts.current.code, text), code);
}

static void each_shift_of_the_load_gives_one_change_after_three_measurements(void **)
{
    struct flight flight = flight_with("rs:7,5");
    assert_string_equal(replay(&flight, "rrwww"), "kkwwC");
    assert_code(&flight, "rs:7,3");
    assert_non_null(strstr(flight.last.reason, "misses the limit"));
    assert_string_equal(replay(&flight, "wwrrr"), "kkwwC");
    assert_code(&flight, "rs:7,5");
    assert_non_null(strstr(flight.last.reason, "stores 40 % less"));
}

static void a_load_that_alternates_changes_nothing_unless_the_bug_is_planted(void **)
{
    struct flight flight = flight_with("rs:7,5");
    assert_string_equal(replay(&flight, "wrwwrwr"), "wkwwkwk");
    plant_active = PLANT_AUTOPILOT_FLAPS;
    const char *actions = replay(&flight, "wrwr");
    plant_active = PLANT_NONE;
    assert_string_equal(actions, "CCCC");
}

static void a_degraded_pool_stays_as_it_is_unless_the_bug_is_planted(void **)
{
    struct flight flight = flight_with("repl:7");
    assert_string_equal(replay(&flight, "rrddddrr"), "wwwwwwww");
    flight = flight_with("repl:7");
    plant_active = PLANT_AUTOPILOT_WHILE_DEGRADED;
    const char *actions = replay(&flight, "ddd");
    plant_active = PLANT_NONE;
    assert_string_equal(actions, "wwC");
}

static void a_limit_within_the_margin_leaves_either_code_in_place(void **)
{
    const char *const codes[] = {"rs:7,5", "rs:7,3"};
    for (unsigned i = 0; i < 2; i++) {
        struct flight flight = flight_with(codes[i]);
        flight.pilot.wish.p99_ns = 137 * MS;
        assert_string_equal(replay(&flight, "www"), "kkk");
    }
}

static void the_cooldown_delays_a_change(void **)
{
    struct flight flight = flight_with("repl:7");
    flight.pilot.cooldown_ns = 5 * MINUTE;
    assert_string_equal(replay(&flight, "rrrwwww"), "wwCwwww");
    assert_non_null(strstr(flight.last.reason, "cooldown"));
    assert_string_equal(replay(&flight, "w"), "C");
}

static void an_idle_an_empty_or_a_shared_pool_gives_no_advice(void **)
{
    struct flight flight = flight_with("repl:7");
    assert_string_equal(replay(&flight, "....rr.rrssss"), "wwwwwwwwwwwww");
    flight.facts.workload.register_count = 0;
    assert_string_equal(replay(&flight, "rrrr"), "wwww");
}

static void compactions_do_not_prevent_a_change(void **)
{
    struct flight flight = flight_with("repl:7");
    assert_string_equal(replay(&flight, "crcrccr"), "wwwwwwC");
}

static void a_change_by_an_admin_begins_the_count_anew(void **)
{
    struct flight flight = flight_with("repl:7");
    assert_string_equal(replay(&flight, "rr"), "ww");
    set_code(&flight, code_of("rs:7,2"));
    assert_string_equal(replay(&flight, "rrr"), "wwC");
}

static void an_abandoned_change_is_resumed_also_during_the_cooldown(void **)
{
    struct flight flight = flight_with("repl:7");
    flight.pilot.cooldown_ns = 60 * MINUTE;
    flight.facts.since_change_ns = 0;
    flight.facts.unfinished = code_of("rs:7,2");
    assert_string_equal(replay(&flight, "mma"), "wwR");
    assert_code(&flight, "rs:7,2");
}

static void a_small_saving_is_not_worth_a_change(void **)
{
    struct flight flight = flight_with("rs:6,4");
    flight.pilot.wish.host_count_min = 0;
    assert_string_equal(replay(&flight, "rrr"), "kkk");
    /* The records of four more members outweigh the smaller fragments. */
    set_code(&flight, code_of("repl:3"));
    flight.facts.workload.value_bytes = 16;
    assert_string_equal(replay(&flight, "rrr"), "kkk");
}

static void the_tolerance_is_kept_or_reached(void **)
{
    const char *const codes[] = {"repl:7", "rs:7,5"};
    for (unsigned i = 0; i < 2; i++) {
        struct flight flight = flight_with(codes[i]);
        flight.pilot.wish.tolerance = 2;
        assert_string_equal(replay(&flight, "rrrr"), "wwCk");
        assert_code(&flight, "rs:7,3");
    }
}

static void ec_is_chosen_only_if_it_is_allowed(void **)
{
    struct flight flight = flight_with("rs:7,5");
    assert_string_equal(replay(&flight, "rrr"), "kkk");
    flight.pilot.wish.allows_ec = true;
    replay(&flight, "rrr");
    assert_code(&flight, "ec:6+1");
}

static void requirements_that_no_code_meets_change_nothing(void **)
{
    struct flight flight = flight_with("rs:7,3");
    flight.pilot.wish.p99_ns = MS;
    assert_string_equal(replay(&flight, "www"), "kkk");
    assert_non_null(strstr(flight.last.reason, "the nearest is repl:7"));
    flight.pilot.wish.tolerance = 4;
    assert_string_equal(replay(&flight, "www"), "kkk");
    flight = flight_with("ldr:3,4");
    assert_string_equal(replay(&flight, "rrr"), "kkk");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_shift_of_the_load_gives_one_change_after_three_measurements),
        cmocka_unit_test(a_load_that_alternates_changes_nothing_unless_the_bug_is_planted),
        cmocka_unit_test(a_degraded_pool_stays_as_it_is_unless_the_bug_is_planted),
        cmocka_unit_test(a_limit_within_the_margin_leaves_either_code_in_place),
        cmocka_unit_test(the_cooldown_delays_a_change),
        cmocka_unit_test(an_idle_an_empty_or_a_shared_pool_gives_no_advice),
        cmocka_unit_test(compactions_do_not_prevent_a_change),
        cmocka_unit_test(a_change_by_an_admin_begins_the_count_anew),
        cmocka_unit_test(an_abandoned_change_is_resumed_also_during_the_cooldown),
        cmocka_unit_test(a_small_saving_is_not_worth_a_change),
        cmocka_unit_test(the_tolerance_is_kept_or_reached),
        cmocka_unit_test(ec_is_chosen_only_if_it_is_allowed),
        cmocka_unit_test(requirements_that_no_code_meets_change_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
