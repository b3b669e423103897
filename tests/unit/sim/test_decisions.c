/* Decided pools: what operations cost, who wins, and that the checks of registers and logs can fail. */
#include "calm.h"
#include "client/log/log.h"
#include "plant_find.h"
#include "tests/unit/sim/history/search.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static const struct sim_op *put_over(struct calm *calm, uint32_t client_index, struct tag base)
{
    return calm_await(calm, calm_begin_over(calm, client_index, 0, 100, base));
}

/* Returns the operation's tag. */
static struct tag assert_rounds(struct calm *calm, const struct sim_op *op, enum areg_error error, unsigned rounds)
{
    assert_int_equal(op->error, error);
    assert_int_equal(op->rounds, rounds);
    calm_idle(calm, MS);
    return op->tag;
}

static void without_rivals_a_write_takes_two_rounds_and_a_read_one(void **)
{
    for (const char *const *code = calm_codes; *code; code++) {
        struct calm calm;
        calm_init(&calm, &(struct calm_options){.code = *code, .pool = SIM_POOL_DECIDED, .client_count = 3});
        struct tag tag = TAG_ZERO;
        for (unsigned i = 0; i < 6; i++)
            tag = assert_rounds(&calm, put_over(&calm, i % 2, tag), AREG_OK, 2);
        /* This handle has not seen the latest tag. */
        assert_rounds(&calm, calm_do(&calm, 2, CLIENT_PUT, 0, 100), AREG_OK, 3);
        assert_rounds(&calm, calm_do(&calm, 2, CLIENT_PUT, 0, 100), AREG_OK, 2);
        assert_rounds(&calm, put_over(&calm, 0, tag), AREG_ESTALE, 1);
        assert_rounds(&calm, calm_do(&calm, 1, CLIENT_GET, 0, 0), AREG_OK, 1);
        assert_rounds(&calm, calm_do(&calm, 1, CLIENT_STAT, 0, 0), AREG_OK, 1);
        calm_fini(&calm);
    }
}

static void after_a_move_a_conditional_write_takes_three_rounds(void **)
{
    struct calm calm;
    calm_init(&calm, &(struct calm_options){
                         .code = "repl:3", .pool = SIM_POOL_DECIDED, .key_count = 2, .reconfigurer_count = 1});
    const struct tag tag = put_over(&calm, 0, TAG_ZERO)->tag;
    calm_begin_change(&calm, 1, code_plain(3, 2), (const uint32_t[]){0, 1, 2});
    calm_idle(&calm, SECOND);
    calm_do(&calm, 0, CLIENT_GET, 1, 0); /* The handle learns the configuration, but not the moved value's tag. */
    assert_rounds(&calm, put_over(&calm, 0, tag), AREG_OK, 3);
    calm_fini(&calm);
}

/* Returns the winner's tag. */
static struct tag race(struct calm *calm, unsigned writer_count, struct tag base)
{
    const uint32_t first = calm->sim->op_count;
    unsigned winner_count = 0;
    for (unsigned i = 0; i < writer_count; i++)
        calm_begin_over(calm, i, 0, 100, base);
    for (unsigned i = 0; i < writer_count; i++) {
        const struct sim_op *op = calm_await(calm, first + i);
        assert_true(op->error == AREG_OK || op->error == AREG_ESTALE);
        assert_true(tag_equal(op->tag, calm->sim->ops[first].tag));
        assert_true(op->end_ns - op->start_ns < SECOND);
        winner_count += op->error == AREG_OK;
    }
    assert_int_equal(winner_count, 1);
    return calm->sim->ops[first].tag;
}

static void of_the_writers_on_one_base_exactly_one_succeeds(void **)
{
    const uint64_t seed = search_seed();
    for (const char *const *code = calm_codes; *code; code++) {
        struct calm calm;
        calm_init(
            &calm,
            &(struct calm_options){
                .code = *code, .pool = SIM_POOL_DECIDED, .seed = seed, .client_count = 64, .delay_max_ns = 500 * US});
        struct tag tag = TAG_ZERO;
        for (unsigned writer_count = 64; writer_count > 1; writer_count /= 2)
            tag = race(&calm, writer_count, tag);
        calm_fini(&calm);
    }
}

static void a_distant_writer_finishes_beside_a_near_one_that_never_pauses(void **)
{
    /* The near writer's messages take 1 ms. Rivals wait only for a put that takes more than 20 ms; just below that, the
     * distant writer needs luck. */
    static const unsigned factors[] = {3, 15, 30, 100};
    for (unsigned i = 0; i < sizeof factors / sizeof factors[0]; i++) {
        struct calm calm;
        calm_init(&calm,
                  &(struct calm_options){
                      .code = "rs:5,3", .pool = SIM_POOL_DECIDED, .seed = i, .client_count = 2, .delay_min_ns = MS});
        for (uint32_t j = 0; j < calm.sim->host_count; j++)
            link_of(calm.sim, 0, j)->slowness *= factors[i];
        const uint32_t distant = calm_begin_within(&calm, 0, CLIENT_PUT, 0, 100, 10 * SECOND);
        while (!calm.sim->ops[distant].has_ended)
            assert_int_equal(calm_do(&calm, 1, CLIENT_PUT, 0, 100)->error, AREG_OK);
        const struct sim_op *op = &calm.sim->ops[distant];
        printf("delay %u ms: %u rounds, %.0f ms\n", factors[i], op->rounds, (double)(op->end_ns - op->start_ns) / 1e6);
        assert_int_equal(op->error, AREG_OK);
        calm_fini(&calm);
    }
}

/* ---------------------------------------------------------------- the checks */

static void assert_broken(struct calm *calm, const char *name)
{
    assert_string_equal(calm->report.broken, name);
    calm->sim->is_broken = false;
    calm->report.broken[0] = calm->report.why[0] = 0;
}

static void false_outcomes_and_replies_are_noticed(void **)
{
    struct calm calm;
    calm_init(&calm, &(struct calm_options){.code = "repl:3", .pool = SIM_POOL_DECIDED});
    struct sim_op op = *put_over(&calm, 0, TAG_ZERO);
    op.floor = put_over(&calm, 0, op.tag)->tag;
    watch_end(calm.sim, &op);
    assert_broken(&calm, "D3");
    op.error = AREG_ESTALE;
    decisions_ended(calm.sim, &op);
    assert_broken(&calm, "outcome");
    op.error = AREG_EMAYBE;
    decisions_ended(calm.sim, &op);
    assert_broken(&calm, "outcome");
    const struct host_job_item item = {
        .request = {.kind = MESSAGE_PUT_DATA, .config = calm.sim->configs[0]->config.id, .key = slice_borrow("k0", 2)},
        .status = REPLY_OK};
    decisions_handled(calm.sim, 0, &item, (struct promise_state){.is_watched = true, .is_closed = true});
    assert_broken(&calm, "D4");
    decisions_promised(calm.sim, 0, &item.request, (struct tag){1000, 1});
    assert_broken(&calm, "D1");
    calm_fini(&calm);
}

/* The average number of seeds needed to find each bug, measured on seeds 1 to 100. */
static const unsigned seeds_needed[PLANT_COUNT] = {
    [PLANT_CAS_COVERS] = 2,    [PLANT_CLAIM_FORGOTTEN] = 2, [PLANT_PUT_BELOW_CLAIM] = 2,
    [PLANT_CAS_NO_FINISH] = 3, [PLANT_CAS_HASTY] = 8,       [PLANT_CAS_PLAIN_MOVE] = 35,
};

static void every_planted_bug_is_found(void **)
{
    for (enum plant plant = PLANT_NONE + 1; plant < PLANT_COUNT; plant++)
        assert_int_equal(seeds_needed[plant] > 0, plant_info(plant)->needs_decided && !plant_info(plant)->scenario &&
                                                      !plant_info(plant)->needs_calls &&
                                                      !plant_info(plant)->needs_ttls);
    const struct sim_options options = {
        .seed = search_seed(), .pool = SIM_POOL_NOT_PLAIN, .client_count = 6, .key_count = 1, .op_count = 150};
    assert_int_equal(plant_find_all(&options, seeds_needed), 0);
}

static enum { LIE_NONE, LIE_SKIPS_RECORDS, LIE_EMPTY_TAIL, LIE_CUTS_RECORDS } lie;

const struct log_found *__real_log_op_found(const struct log_op *op);
const struct log_found *__wrap_log_op_found(struct log_op *op);
const struct log_result *__real_log_op_result(const struct log_op *op);
const struct log_result *__wrap_log_op_result(const struct log_op *op);

const struct log_found *__wrap_log_op_found(struct log_op *op)
{
    static struct log_found found;
    if (lie == LIE_SKIPS_RECORDS && __real_log_op_found(op))
        log_op_continue(op);
    if (!__real_log_op_found(op))
        return NULL;
    found = *__real_log_op_found(op);
    if (lie == LIE_CUTS_RECORDS)
        found.record.data_bytes--;
    return &found;
}

const struct log_result *__wrap_log_op_result(const struct log_op *op)
{
    static struct log_result result;
    if (!__real_log_op_result(op))
        return NULL;
    result = *__real_log_op_result(op);
    if (lie == LIE_EMPTY_TAIL && result.trimmed > 0)
        result.position = 0;
    return &result;
}

static void false_results_of_a_log_are_noticed(void **)
{
    static const char *const names[] = {"", "L1", "L2", "L3"};
    const struct sim_options options = {.seed = 1,
                                        .pool = SIM_POOL_DECIDED,
                                        .calls = SIM_CALLS_ON,
                                        .has_faults = true,
                                        .client_count = 3,
                                        .op_count = 200};
    for (lie = LIE_NONE; lie <= LIE_CUTS_RECORDS; lie++) {
        struct plant_finding finding = {0};
        struct sim_options from = options;
        do { /* A lie may also break another check first. */
            finding = (struct plant_finding){0};
            plant_run_seeds(&finding, &from, lie == LIE_NONE ? 10 : 100);
            from.seed = finding.seed + 1;
        } while (lie != LIE_NONE && from.seed <= 100 && strcmp(finding.report.broken, names[lie]) != 0);
        assert_string_equal(finding.report.broken, names[lie]);
    }
    lie = LIE_NONE;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(without_rivals_a_write_takes_two_rounds_and_a_read_one),
        cmocka_unit_test(after_a_move_a_conditional_write_takes_three_rounds),
        cmocka_unit_test(of_the_writers_on_one_base_exactly_one_succeeds),
        cmocka_unit_test(a_distant_writer_finishes_beside_a_near_one_that_never_pauses),
        cmocka_unit_test(false_outcomes_and_replies_are_noticed),
        cmocka_unit_test(every_planted_bug_is_found),
        cmocka_unit_test(false_results_of_a_log_are_noticed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
