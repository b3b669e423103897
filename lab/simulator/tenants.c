#include "lab/simulator/tenants.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "reconfig/plan/advise.h"
#include "reconfig/plan/plan.h"

#include <math.h>
#include <stdlib.h>

/* The simulator keeps every operation for the check of the history, so this bounds the memory of an episode. */
enum { EPISODE_OP_MAX = 500 * 1000 };
enum { DEPTH = 16 };

/* ---------------------------------------------------------------- the advisor */

static bool is_faster(const struct forecast *a, const struct forecast *b)
{
    if (a->utilisation >= 1 || b->utilisation >= 1)
        return a->utilisation < b->utilisation;
    return fmax(a->read_p99_ns, a->write_p99_ns) < fmax(b->read_p99_ns, b->write_p99_ns);
}

/* The cheapest of the file's codes that is fast enough, or else the fastest. */
static unsigned advise_code(const struct tenants *tenants, const struct tenant *tenant)
{
    const struct study_options *cluster = &tenants->cluster;
    const struct tenant_phase *phase = &tenant->phases[tenant->phase];
    const struct workload workload = {.reads_per_s = phase->rate_hz * (phase->read_percent / 100.0),
                                      .writes_per_s = phase->rate_hz * (1 - phase->read_percent / 100.0),
                                      .value_bytes = phase->value_bytes,
                                      .register_count = tenant->key_count,
                                      .client_count = 1};
    const struct machines machines = {.delay_min_ns = cluster->delay_min_ns,
                                      .delay_max_ns = cluster->delay_max_ns,
                                      .bandwidth_bytes_per_s = cluster->host_bandwidth_bytes_per_s,
                                      .commit_min_ns = cluster->commit_min_ns,
                                      .commit_median_ns = (cluster->commit_min_ns + cluster->commit_max_ns) / 2,
                                      .commit_max_ns = cluster->commit_max_ns,
                                      .disk_bytes_per_s = cluster->disk_bytes_per_s,
                                      .processing_ns = cluster->processing_ns};
    struct advise_wish wish = {
        .host_count_max = cluster->host_count, .tolerance = MEMBER_COUNT_MAX, .p99_ns = tenant->limit_ns};
    for (unsigned i = 0; i < tenants->code_count; i++)
        wish.tolerance = (unsigned)u64_min(wish.tolerance, code_tolerance(tenants->codes[i]));
    struct advices *advices = malloc(sizeof *advices);
    CHECK(advices != NULL);
    advise(&workload, &machines, &wish, NULL, advices);
    const struct code_advice *best = NULL;
    unsigned best_code = 0;
    for (const struct code_advice *advice = advices->at; advice < advices->at + advices->count; advice++) {
        for (unsigned i = 0; i < tenants->code_count && !(best && best->is_fast_enough); i++) {
            if (code_equal(advice->code, tenants->codes[i]) &&
                (!best || advice->is_fast_enough || is_faster(&advice->forecast, &best->forecast))) {
                best = advice;
                best_code = i;
            }
        }
    }
    free(advices);
    return best_code;
}

struct tenant_action tenants_advise(struct tenants *tenants, unsigned index)
{
    struct tenant *tenant = &tenants->at[index];
    struct tenant_phase *phase = &tenant->phases[tenant->phase];
    if (!phase->has_advice)
        phase->advised_code = advise_code(tenants, tenant);
    phase->has_advice = true;
    return (struct tenant_action){.code = phase->advised_code, .deadline = DEADLINE_LIMIT};
}

/* ---------------------------------------------------------------- loads */

static void note_op(const struct study_op *op, void *arg)
{
    struct tenant *tenant = arg;
    histogram_add(&tenant->latency_ns, op->end_ns - op->due_ns);
    histogram_add(&tenant->episode_latency_ns, op->end_ns - op->due_ns);
    tenant->op_count++;
    tenant->on_time_count += op->error == AREG_OK && op->end_ns - op->due_ns <= tenant->limit_ns;
}

/* A phase lasts between a half and one and a half of its duration, so agents cannot learn a timetable. */
static void enter_phase(struct tenant *tenant, unsigned index, struct study_options *load)
{
    tenant->phase = index % tenant->phase_count;
    const struct tenant_phase *phase = &tenant->phases[tenant->phase];
    tenant->phase_left_ns = phase->duration_ns / 2 + random_below(&tenant->random, phase->duration_ns);
    load->rate_hz = phase->rate_hz;
    load->read_percent = phase->read_percent;
    load->value_bytes = phase->value_bytes;
}

static void forget_step(struct tenant *tenant)
{
    tenant->latency_ns = (struct histogram){0};
    tenant->op_count = tenant->on_time_count = 0;
}

/* Overdue operations count with the age of the oldest, or a stalled pool would seem fast. */
static double p99_ns(const struct histogram *ended_ns, struct study_overdue overdue)
{
    const bool is_stalled = 100 * overdue.count > ended_ns->count + overdue.count;
    return (double)u64_max(histogram_quantile(ended_ns, 99000), is_stalled ? overdue.age_max_ns : 0);
}

/* Judge the last step, and describe the load of the next one. */
static void observe(struct tenants *tenants, unsigned index)
{
    struct tenant *tenant = &tenants->at[index];
    const struct study_options *load = &tenants->loads[index];
    const struct study_pool pool = study_pool(tenants->study, index);
    const struct study_overdue overdue = study_overdue(tenants->study, index, tenant->limit_ns);
    const struct code wanted = tenants->codes[tenant->action.code];
    tenant->op_count += overdue.count;
    tenant->episode_p99 = p99_ns(&tenant->episode_latency_ns, overdue) / (double)tenant->limit_ns;
    tenant->stored = plan_stored_factor(pool.code);
    if (pool.is_changing && !code_equal(pool.code, wanted))
        tenant->stored += plan_stored_factor(wanted);
    const double on_time = tenant->op_count > 0 ? (double)tenant->on_time_count / (double)tenant->op_count : 1;
    tenant->reward = on_time - tenants->storage_weight * tenant->stored;
    tenant->features[FEATURE_P99] = p99_ns(&tenant->latency_ns, overdue) / (double)tenant->limit_ns;
    tenant->features[FEATURE_RATE] = (double)load->rate_hz;
    tenant->features[FEATURE_READS] = load->read_percent / 100.0;
    tenant->features[FEATURE_VALUE_BYTES] = (double)load->value_bytes;
    tenant->features[FEATURE_CODE] = tenant->action.code;
    tenant->features[FEATURE_DEADLINE] = tenant->action.deadline;
    tenant->features[FEATURE_CHANGING] = pool.is_changing;
    tenants->op_count += tenant->op_count;
    tenants->is_truncated |= pool.is_exhausted || tenants->op_count >= EPISODE_OP_MAX;
}

/* ---------------------------------------------------------------- episodes */

enum areg_error tenants_end(struct tenants *tenants, char why[WHY_TEXT_BYTES])
{
    const struct study_report *report = tenants->reports;
    if (!tenants->study)
        return AREG_OK;
    study_close(tenants->study);
    tenants->study = NULL;
    return report->broken[0] ? why_fail(why, AREG_ECORRUPT, "%s is broken: %.400s", report->broken, report->why)
                             : AREG_OK;
}

enum areg_error tenants_reset(struct tenants *tenants, uint64_t seed, char why[WHY_TEXT_BYTES])
{
    const enum areg_error error = tenants_end(tenants, why);
    if (error)
        return error;
    struct random_source seeds = {seed ^ UINT64_C(0x74656e616e7473)};
    for (unsigned i = 0; i < tenants->count; i++) {
        struct tenant *tenant = &tenants->at[i];
        struct study_options *load = &tenants->loads[i];
        *load = tenants->cluster;
        load->load_count = tenants->count;
        load->seed = seed;
        load->code = tenants->codes[0];
        load->has_pools = true;
        load->mixed_count = 1;
        load->depth = DEPTH;
        load->key_count = tenant->key_count;
        load->arrivals = STUDY_POISSON;
        load->duration_ns = tenants->step_count_max * TENANTS_STEP_NS + 1;
        load->op_count_max = UINT64_MAX;
        load->on_op = note_op;
        load->on_op_arg = tenant;
        tenant->random.state = random_next(&seeds);
        tenant->action = (struct tenant_action){0};
        tenant->episode_latency_ns = (struct histogram){0};
        enter_phase(tenant, (unsigned)random_below(&tenant->random, tenant->phase_count), load);
        forget_step(tenant);
    }
    tenants->step_count = 0;
    tenants->op_count = 0;
    tenants->is_truncated = false;
    tenants->study = study_open(tenants->loads, tenants->reports);
    if (!study_pass(tenants->study, 0)) {
        char cause[WHY_TEXT_BYTES];
        return why_fail(why, tenants_end(tenants, cause), "%.400s; try smaller values, or a faster cluster", cause);
    }
    for (unsigned i = 0; i < tenants->count; i++)
        observe(tenants, i);
    return AREG_OK;
}

static void act(struct tenants *tenants, unsigned index, struct tenant_action action)
{
    struct tenant *tenant = &tenants->at[index];
    const struct study_pool pool = study_pool(tenants->study, index);
    const uint64_t dues_ns[] = {[DEADLINE_LIMIT] = tenant->limit_ns, [DEADLINE_HALF] = tenant->limit_ns / 2};
    tenant->action.deadline = action.deadline;
    tenants->loads[index].due_ns = dues_ns[action.deadline];
    if (pool.is_changing)
        return;
    tenant->action.code = action.code;
    if (!code_equal(pool.code, tenants->codes[action.code]))
        study_recode(tenants->study, index, tenants->codes[action.code]);
}

enum areg_error tenants_step(struct tenants *tenants, const struct tenant_action *actions, char why[WHY_TEXT_BYTES])
{
    CHECK(tenants->study && !tenants->is_truncated);
    for (unsigned i = 0; i < tenants->count; i++) {
        forget_step(&tenants->at[i]);
        act(tenants, i, actions[i]);
    }
    if (!study_pass(tenants->study, TENANTS_STEP_NS))
        return tenants_end(tenants, why);
    tenants->is_truncated = ++tenants->step_count == tenants->step_count_max;
    for (unsigned i = 0; i < tenants->count; i++) {
        struct tenant *tenant = &tenants->at[i];
        if (tenant->phase_left_ns > TENANTS_STEP_NS)
            tenant->phase_left_ns -= TENANTS_STEP_NS;
        else
            enter_phase(tenant, tenant->phase + 1, &tenants->loads[i]);
        observe(tenants, i);
    }
    return AREG_OK;
}
