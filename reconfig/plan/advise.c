#include "reconfig/plan/advise.h"

#include "core/base/check.h"
#include "core/cluster/footprint.h"
#include "reconfig/plan/plan.h"

#include <stdio.h>
#include <stdlib.h>

/* The expected error of a prediction. Without a margin, a code right at the limit would miss it half of the time. */
#define P99_MARGIN 0.05

/* The network cost of changing to `code`, assuming that the first members stay and any further ones are new. */
static double moved_to(const struct config *base, struct code code)
{
    if (code_equal(code, base->code))
        return 0;
    struct plan plan = {.base = *base, .wanted = *base};
    plan.wanted.code = code;
    plan.wanted.member_count = code.n;
    for (unsigned i = base->member_count; i < code.n; i++)
        snprintf(plan.wanted.members[i].id.text, sizeof plan.wanted.members[i].id.text, "?%u", i);
    plan_settle(&plan);
    return plan_network_factor(&plan);
}

static void predict(const struct workload *workload, const struct machines *machines, const struct config *base,
                    struct code_advice *advice)
{
    const struct code code = advice->code;
    const double value_bytes = (double)workload->value_bytes;
    const double rate = workload->reads_per_s + workload->writes_per_s;
    const double round_bytes = 2.0 * code.n * LATENCY_HEADER_BYTES;
    advice->tolerance = code_tolerance(code);
    advice->stored = plan_stored_factor(code);
    const struct footprint footprint = {FOOTPRINT_KEY_BYTES_USUAL, workload->value_bytes, workload->is_decided};
    advice->disk = value_bytes > 0 ? footprint_bytes(&footprint, code) / value_bytes : advice->stored;
    advice->read_bytes = value_bytes + round_bytes;
    advice->write_bytes = value_bytes * advice->stored + (workload->is_decided ? 3 : 2) * round_bytes;
    if (rate > 0)
        advice->mean_bytes =
            (workload->reads_per_s * advice->read_bytes + workload->writes_per_s * advice->write_bytes) / rate;
    advice->moved = base ? moved_to(base, code) : -1;
    advice->forecast = forecast_make(workload, machines, code);
}

/* The p99 that must meet the limit: the higher one of the operations in the workload, or of both if it is idle. */
static double p99_of(const struct workload *workload, const struct forecast *forecast)
{
    const double read_ns = workload->reads_per_s > 0 || workload->writes_per_s <= 0 ? forecast->read_p99_ns : 0;
    const double write_ns = workload->writes_per_s > 0 || workload->reads_per_s <= 0 ? forecast->write_p99_ns : 0;
    return read_ns > write_ns ? read_ns : write_ns;
}

static int compare(const void *a, const void *b)
{
    const struct code_advice *x = a;
    const struct code_advice *y = b;
    if (x->stored != y->stored)
        return x->stored < y->stored ? -1 : 1;
    if (x->mean_bytes != y->mean_bytes)
        return x->mean_bytes < y->mean_bytes ? -1 : 1;
    if (x->code.n != y->code.n)
        return (int)x->code.n - (int)y->code.n;
    return (int)x->code.dap - (int)y->code.dap;
}

/* Whether `a` is nearer to the requirements than `b`, when neither is fast enough. */
static bool is_nearer(const struct workload *workload, const struct forecast *a, const struct forecast *b)
{
    if (a->utilisation >= 1 || b->utilisation >= 1)
        return a->utilisation < b->utilisation;
    return p99_of(workload, a) < p99_of(workload, b);
}

static void choose(const struct workload *workload, const struct advise_wish *wish, struct advices *advices)
{
    advices->best = advices->nearest = -1;
    for (int i = 0; i < (int)advices->count; i++) {
        struct code_advice *advice = &advices->at[i];
        advice->p99_ns = p99_of(workload, &advice->forecast);
        const double needed_ns = advice->p99_ns * (1 + P99_MARGIN);
        advice->is_fast_enough =
            advice->forecast.utilisation < 1 && (wish->p99_ns == 0 || needed_ns <= (double)wish->p99_ns);
        if (advice->is_fast_enough && advices->best < 0)
            advices->best = i;
        if (advices->nearest < 0 || is_nearer(workload, &advice->forecast, &advices->at[advices->nearest].forecast))
            advices->nearest = i;
    }
}

static void add(const struct advise_wish *wish, struct code code, struct advices *advices)
{
    if (!code_is_possible(code) || code_tolerance(code) < wish->tolerance || code.n < wish->host_count_min)
        return;
    for (unsigned i = 0; i < advices->count; i++)
        if (code_equal(advices->at[i].code, code))
            return;
    CHECK(advices->count < ADVICE_COUNT_MAX);
    advices->at[advices->count++] = (struct code_advice){.code = code};
}

void advise(const struct workload *workload, const struct machines *machines, const struct advise_wish *wish,
            const struct config *base, struct advices *advices)
{
    CHECK(wish->host_count_max >= 1 && wish->host_count_max <= MEMBER_COUNT_MAX);
    advices->count = 0;
    for (uint8_t n = 1; n <= wish->host_count_max; n++)
        for (uint8_t k = 1; k <= n; k++) {
            add(wish, code_plain(n, k), advices);
            if (wish->allows_ec)
                add(wish, code_handing_off(n, k), advices);
        }
    if (base && base->code.n <= wish->host_count_max && latency_knows(base->code))
        add(wish, base->code, advices);
    for (unsigned i = 0; i < advices->count; i++)
        predict(workload, machines, base, &advices->at[i]);
    qsort(advices->at, advices->count, sizeof advices->at[0], compare);
    choose(workload, wish, advices);
}

bool advise_more_tolerance(struct code code, char hint[ADVICE_HINT_BYTES])
{
    char text[CODE_TEXT_BYTES];
    char better_text[CODE_TEXT_BYTES];
    const unsigned k_min = quorum_majority(code.n);
    const struct code better = code_handing_off(code.n, code.k > k_min ? code.k : k_min);
    if (!code_is_possible(better) || code_tolerance(better) <= code_tolerance(code) ||
        plan_stored_factor(better) > plan_stored_factor(code))
        return false;
    snprintf(hint, ADVICE_HINT_BYTES,
             "%s tolerates the loss of %u host%s instead of %u, and needs no more space than %s",
             code_print(better, better_text), code_tolerance(better), code_tolerance(better) == 1 ? "" : "s",
             code_tolerance(code), code_print(code, text));
    return true;
}
