#include "reconfig/plan/autopilot.h"

#include "core/plant.h"
#include "core/text/append.h"
#include "core/text/units.h"

#include <stdarg.h>
#include <stdio.h>

/* A change that only saves space must leave at most this share of it. */
#define SPACE_SHARE_MAX 0.9

__attribute__((format(printf, 3, 4))) static struct autopilot_decision decided(enum autopilot_action action,
                                                                               struct code code, const char *format,
                                                                               ...)
{
    struct autopilot_decision decision = {.action = action, .code = code};
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(decision.reason, sizeof decision.reason, format, arguments);
    va_end(arguments);
    return decision;
}

struct prediction {
    char text[CODE_TEXT_BYTES + UNITS_TEXT_BYTES + 32];
};

static struct prediction predicted(const struct code_advice *advice)
{
    struct prediction prediction;
    char p99[UNITS_TEXT_BYTES];
    code_print(advice->code, prediction.text);
    if (advice->forecast.utilisation >= 1)
        text_append(prediction.text, sizeof prediction.text, " (overloaded)");
    else
        text_append(prediction.text, sizeof prediction.text, " (predicted p99: %s)",
                    units_print_duration((uint64_t)advice->p99_ns, p99));
    return prediction;
}

/* What this one measurement calls for. */
static struct autopilot_decision weigh(const struct advise_wish *wish, const struct autopilot_facts *facts)
{
    const struct code code = facts->current.code;
    struct advices advices;
    const struct code_advice *present = NULL;
    advise(&facts->workload, &facts->machines, wish, &facts->current, &advices);
    for (unsigned i = 0; i < advices.count; i++)
        if (code_equal(advices.at[i].code, code))
            present = &advices.at[i];
    if (advices.nearest < 0)
        return decided(AUTOPILOT_KEEP, code, "no code for %u hosts tolerates the loss of %u", wish->host_count_max,
                       wish->tolerance);
    if (advices.best < 0)
        return decided(AUTOPILOT_KEEP, code, "no code is fast enough; the nearest is %s",
                       predicted(&advices.at[advices.nearest]).text);
    const struct code_advice *best = &advices.at[advices.best];
    if (!present)
        return decided(AUTOPILOT_CHANGE, best->code, "the present code does not fit --tolerate or --hosts; %s does",
                       predicted(best).text);
    /* The advisor's margin applies only to the new code, so a load near the limit leaves either code in place. */
    if (present->forecast.utilisation >= 1 || present->p99_ns > (double)wish->p99_ns)
        return decided(AUTOPILOT_CHANGE, best->code, "%s misses the limit, and %s meets it", predicted(present).text,
                       predicted(best).text);
    /* With small values, more members can take more space for their records than they save in fragments. */
    if (best->stored <= SPACE_SHARE_MAX * present->stored && best->disk <= SPACE_SHARE_MAX * present->disk)
        return decided(AUTOPILOT_CHANGE, best->code, "%s meets the limit, and stores %.0f %% less",
                       predicted(best).text, 100 * (1 - best->stored / present->stored));
    return decided(AUTOPILOT_KEEP, code, "%s meets the limit, and a change would save less than 10 %%",
                   predicted(present).text);
}

static struct autopilot_decision judge(const struct advise_wish *wish, const struct autopilot_facts *facts)
{
    const struct code code = facts->current.code;
    const double op_count =
        (facts->workload.reads_per_s + facts->workload.writes_per_s) * (double)facts->window_ns / 1e9;
    if (facts->state == AUTOPILOT_DEGRADED && !PLANTED(PLANT_AUTOPILOT_WHILE_DEGRADED))
        return decided(AUTOPILOT_WAIT, code, "the pool is not healthy; for the next step, run: areg-reconfig status");
    if (facts->state == AUTOPILOT_ABANDONED)
        return decided(AUTOPILOT_RESUME, facts->unfinished, "a change by an autopilot was interrupted");
    if (facts->state == AUTOPILOT_SHARED)
        return decided(AUTOPILOT_WAIT, code,
                       "the load may be that of another pool on the same hosts; to count it anyway, give --shared");
    if (facts->state == AUTOPILOT_UNLISTED)
        return decided(AUTOPILOT_WAIT, code,
                       "cannot list another pool on the same hosts; check areg-reconfig status and your key's limits, "
                       "or give --shared");
    if (!latency_knows(code))
        return decided(AUTOPILOT_KEEP, code, "there is no prediction for this kind of code");
    if (op_count < AUTOPILOT_OP_COUNT_MIN || facts->workload.register_count == 0)
        return decided(AUTOPILOT_WAIT, code,
                       "too little load: %.0f operations; a measurement needs %d (see --every), and stored values",
                       op_count, AUTOPILOT_OP_COUNT_MIN);
    return weigh(wish, facts);
}

struct autopilot_decision autopilot_decide(struct autopilot *pilot, const struct autopilot_facts *facts)
{
    const struct code code = facts->current.code;
    char text[CODE_TEXT_BYTES];
    char left[UNITS_TEXT_BYTES];
    /* This is no measurement, so the streak stays. Otherwise frequent compactions would prevent every change. */
    if (facts->state == AUTOPILOT_CHANGING)
        return decided(AUTOPILOT_WAIT, code,
                       "a change is incomplete or paused, or has just ended; see: areg-reconfig progress");
    if (facts->state == AUTOPILOT_MOVING)
        return decided(AUTOPILOT_WAIT, code, "hosts are moving registers to %s; see: areg-reconfig progress",
                       code_print(facts->unfinished, text));
    const struct autopilot_decision wanted = judge(&pilot->wish, facts);
    if (wanted.action != AUTOPILOT_CHANGE || !code_equal(code, pilot->from) || !code_equal(wanted.code, pilot->to))
        pilot->streak = 0;
    if (wanted.action != AUTOPILOT_CHANGE)
        return wanted;
    pilot->from = code;
    pilot->to = wanted.code;
    pilot->streak += pilot->streak < AUTOPILOT_STREAK;
    code_print(wanted.code, text);
    if (pilot->streak < AUTOPILOT_STREAK && !PLANTED(PLANT_AUTOPILOT_FLAPS))
        return decided(AUTOPILOT_WAIT, code, "measurement %u of %d for %s: %s", pilot->streak, AUTOPILOT_STREAK, text,
                       wanted.reason);
    if (facts->since_change_ns < pilot->cooldown_ns)
        return decided(AUTOPILOT_WAIT, code, "the cooldown ends in %s: %s",
                       units_print_age((pilot->cooldown_ns - facts->since_change_ns) / 1000000000 + 1, left),
                       wanted.reason);
    pilot->streak = 0; /* A change that fails is not repeated at once. */
    return wanted;
}
