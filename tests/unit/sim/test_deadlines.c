/*
 * Deadlines on the real engines, with disks that are the bottleneck.
 */
#include "calm.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { BULK_COUNT = 16, URGENT_MAX = 48, BULK_BYTES = 64 << 10, DISK_BYTES_PER_S = 20000000 };
#define DUE_NS (20 * MS)

struct plan {
    enum sim_pool pool;
    unsigned bulk_count; /* clients that write large values without a pause */
    unsigned urgent_count;
    size_t urgent_bytes;
    uint64_t interval_ns; /* between urgent puts; each goes to the next client that is idle */
    uint64_t due_ns;      /* that hosts are told */
    uint64_t run_ns;
};

struct tally {
    unsigned bulk_count;
    unsigned urgent_count;
    unsigned met_count;
    uint64_t bulk_ns_max;
    uint64_t urgent_ns_max;
    bool has_broken_q1;
};

static bool begin_put(struct sim *sim, uint32_t client_index, size_t value_bytes, uint64_t due_ns)
{
    if (sim->clients[client_index].outstanding_count > 0)
        return false;
    const struct op_request put = {.kind = CLIENT_PUT,
                                   .key_index = client_index,
                                   .value_bytes = value_bytes,
                                   .timeout_ns = UINT64_MAX,
                                   .due_ns = due_ns};
    workload_submit(sim, client_index, &put);
    return true;
}

static struct tally count(const struct sim *sim, const struct plan *plan)
{
    struct tally tally = {.has_broken_q1 = sim->is_broken};
    assert_string_equal(sim->report->broken, sim->is_broken ? "Q1" : "");
    for (const struct sim_op *op = sim->ops; op < sim->ops + sim->op_count; op++) {
        const uint64_t latency_ns = (op->has_ended ? op->end_ns : sim->now_ns) - op->start_ns;
        assert_int_equal(op->error, AREG_OK);
        if (op->client_index < plan->bulk_count) {
            tally.bulk_count += op->has_ended;
            tally.bulk_ns_max = u64_max(tally.bulk_ns_max, latency_ns);
        } else if (op->has_ended) {
            tally.urgent_count++;
            tally.urgent_ns_max = u64_max(tally.urgent_ns_max, latency_ns);
            tally.met_count += latency_ns <= DUE_NS;
        }
    }
    return tally;
}

static struct tally run(const struct plan *plan, enum plant plant)
{
    struct calm calm;
    const unsigned client_count = plan->bulk_count + plan->urgent_count;
    plant_set(plant);
    calm_init(&calm,
              &(struct calm_options){
                  .code = "repl:3", .pool = plan->pool, .client_count = client_count, .key_count = client_count});
    struct sim *sim = calm.sim;
    sim->capacity.disk_bytes_per_s = DISK_BYTES_PER_S;
    for (uint32_t i = 0; i < sim->host_count; i++)
        sim->hosts[i].disk_min_ns = sim->hosts[i].disk_max_ns = 200 * US;
    const uint64_t end_ns = sim->now_ns + plan->run_ns;
    for (uint64_t next_ns = sim->now_ns; sim->now_ns < end_ns && !sim->is_broken; sim_pass(sim, 250 * US)) {
        for (uint32_t i = 0; i < plan->bulk_count; i++)
            begin_put(sim, i, BULK_BYTES, 0);
        if (sim->now_ns < next_ns)
            continue;
        next_ns += plan->interval_ns;
        for (uint32_t i = plan->bulk_count; i < client_count && !begin_put(sim, i, plan->urgent_bytes, plan->due_ns);)
            i++;
    }
    const struct tally tally = count(sim, plan);
    sim_destroy(sim);
    plant_set(PLANT_NONE);
    return tally;
}

static void small_puts_meet_their_deadlines_beside_bulk_writers_who_lose_little(void **)
{
    struct plan plan = {
        .bulk_count = BULK_COUNT, .urgent_count = 8, .urgent_bytes = 256, .interval_ns = 10 * MS, .run_ns = SECOND};
    const struct tally without = run(&plan, PLANT_NONE);
    plan.due_ns = DUE_NS;
    const struct tally with = run(&plan, PLANT_NONE);
    assert_in_range(without.met_count, 0, without.urgent_count / 2);
    assert_in_range(with.urgent_count, 95, 100);
    assert_in_range(with.met_count, with.urgent_count - 1, with.urgent_count);
    assert_in_range(with.bulk_count, without.bulk_count * 85 / 100, UINT32_MAX);
}

/* The urgent puts alone are more than the disks can write, and all of them are still before their deadline. */
static void urgent_puts_without_a_pause_starve_nobody(void **)
{
    const struct plan plan = {.bulk_count = 1,
                              .urgent_count = 12,
                              .urgent_bytes = BULK_BYTES,
                              .interval_ns = 1 * MS,
                              .due_ns = 200 * MS,
                              .run_ns = 2500 * MS};
    const struct tally tally = run(&plan, PLANT_NONE);
    assert_false(tally.has_broken_q1);
    assert_in_range(tally.bulk_count, 2, UINT32_MAX);
    assert_in_range(tally.bulk_ns_max, 0, SECOND + 50 * MS);
    assert_true(run(&plan, PLANT_DUE_STARVES).has_broken_q1);
}

static void under_overload_late_puts_leave_the_disk_to_those_that_can_still_be_in_time(void **)
{
    const struct plan plan = {.urgent_count = URGENT_MAX,
                              .urgent_bytes = BULK_BYTES,
                              .interval_ns = 3 * MS,
                              .due_ns = DUE_NS / 2,
                              .run_ns = 900 * MS};
    const struct tally tally = run(&plan, PLANT_NONE);
    const struct tally planted = run(&plan, PLANT_DUE_LATE_GOES_FIRST);
    assert_in_range(tally.met_count, tally.urgent_count * 3 / 4, UINT32_MAX);
    assert_in_range(planted.met_count, 0, planted.urgent_count / 4);
}

/* A write needs two commits there, and one round of the bulk writers takes 50 ms. */
static void claims_of_a_decided_pool_have_the_deadline_too(void **)
{
    const struct plan plan = {.pool = SIM_POOL_DECIDED,
                              .bulk_count = BULK_COUNT,
                              .urgent_count = 8,
                              .urgent_bytes = 256,
                              .interval_ns = 50 * MS,
                              .due_ns = 2 * DUE_NS,
                              .run_ns = SECOND};
    const struct tally tally = run(&plan, PLANT_NONE);
    assert_in_range(tally.urgent_count, 19, 20);
    assert_in_range(tally.urgent_ns_max, 0, plan.due_ns);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(small_puts_meet_their_deadlines_beside_bulk_writers_who_lose_little),
        cmocka_unit_test(urgent_puts_without_a_pause_starve_nobody),
        cmocka_unit_test(under_overload_late_puts_leave_the_disk_to_those_that_can_still_be_in_time),
        cmocka_unit_test(claims_of_a_decided_pool_have_the_deadline_too),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
