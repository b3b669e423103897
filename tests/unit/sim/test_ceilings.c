/* A write in a transactional pool takes two rounds and one flush, and the checks of its promises can fail. */
#include "calm.h"
#include "plant_find.h"
#include "tests/unit/sim/history/search.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* Returns the commits of all hosts. The pause is too short for the commit of a confirmation. */
static uint64_t put_in_two_rounds(struct calm *calm, uint32_t client_index, uint32_t key_index)
{
    calm_idle(calm, 2 * SECOND);
    const uint64_t before_count = calm->report.commit_count;
    const struct sim_op *op = calm_do(calm, client_index, CLIENT_PUT, key_index, 100);
    assert_int_equal(op->error, AREG_OK);
    assert_int_equal(op->rounds, 2);
    calm_idle(calm, MS);
    return calm->report.commit_count - before_count;
}

static void a_write_takes_two_rounds_and_one_commit_also_of_an_unseen_key_and_after_crashes(void **)
{
    for (const char *const *code = calm_codes; *code; code++) {
        struct calm calm;
        calm_init(
            &calm,
            &(struct calm_options){
                .code = *code, .pool = SIM_POOL_DECIDED, .is_transactional = true, .client_count = 3, .key_count = 3});
        for (uint32_t round = 0; round < 3; round++) {
            uint64_t commit_count = 0;
            for (uint32_t i = 0; i < 7; i++)
                commit_count += put_in_two_rounds(&calm, i % 3, i ? round : 0);
            /* A host raises its ceiling once, at the first claim that it gets. */
            assert_in_range(commit_count, 7 * calm.sim->host_count + 1, 8 * calm.sim->host_count);
            host_crash(calm.sim, round % calm.sim->host_count);
            host_start(calm.sim, round % calm.sim->host_count);
        }
        calm_fini(&calm);
    }
}

/* The average number of seeds needed to find each bug, measured on seeds 1 to 100. */
static const unsigned seeds_needed[PLANT_COUNT] = {
    [PLANT_CEILING_AFTER_REPLY] = 5, [PLANT_START_FORGETS_CEILING] = 8, [PLANT_STOP_FORGETS_BOUND] = 25,
    [PLANT_EVICTS_PROMISE] = 8,      [PLANT_CLAIM_PASSES_A_COMMIT] = 5, [PLANT_OPEN_BELOW_FLOOR] = 3,
    [PLANT_OPEN_TWICE] = 10,
};

#define FAULTS                                                                                                         \
    (1u << FAULT_DELAY | 1u << FAULT_LOSS | 1u << FAULT_DUP | 1u << FAULT_REORDER | 1u << FAULT_CRASH |                \
     1u << FAULT_RESTART | 1u << FAULT_RECONFIG)

static void every_planted_bug_is_found(void **)
{
    const struct sim_options options = {.seed = search_seed(),
                                        .pool = SIM_POOL_NOT_PLAIN,
                                        .is_transactional = true,
                                        .client_count = 6,
                                        .key_count = 6,
                                        .op_count = 100,
                                        .has_faults = true,
                                        .faults = FAULTS};
    assert_int_equal(plant_find_all(&options, seeds_needed), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_write_takes_two_rounds_and_one_commit_also_of_an_unseen_key_and_after_crashes),
        cmocka_unit_test(every_planted_bug_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
