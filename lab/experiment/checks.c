#include "lab/experiment/checks.h"

#include "core/text/units.h"
#include "lab/load/bench_report.h"
#include "lab/load/history_file.h"
#include "sim/history/timeline.h"

#include <inttypes.h>
#include <math.h>
#include <string.h>

enum { DETAIL_BYTES = 256 };

/* On real machines, bytes and rounds are exact, except for operations that were under way when they were measured. */
static const double TOLERANCE = 1.02;

/* The simulator puts simultaneous events a nanosecond apart, which adds slightly to latencies. */
static const double INSTANTS_US = 0.1;

/* The result of one check. */
struct finding {
    bool has_passed;
    double measured;
    double bound;
    char detail[DETAIL_BYTES];
};

/* ---------------------------------------------------------------- histories */

static void describe(const struct atomicity *atomicity, const struct verdict *verdict, char detail[DETAIL_BYTES])
{
    const struct atomicity_counts *counts = atomicity_counts(atomicity);
    for (unsigned i = 0; i < CHECKER_COUNT; i++)
        if (verdict->opinions[i].violation.kind) {
            snprintf(detail, DETAIL_BYTES, "%s", violation_sentence(verdict->opinions[i].violation.kind));
            return;
        }
    if (verdict->serial.found.violation.kind) {
        snprintf(detail, DETAIL_BYTES, "%s", violation_sentence(verdict->serial.found.violation.kind));
        return;
    }
    char text[CLOCK_SENTENCE_BYTES] = "";
    if (verdict->clocks.problem) {
        snprintf(detail, DETAIL_BYTES, "not judged: %s", clock_problem_sentence(&verdict->clocks, text));
        return;
    }
    const struct clocks *clocks = atomicity_clocks(atomicity);
    char bound[UNITS_TEXT_BYTES];
    if (clocks_are_several(clocks))
        snprintf(text, sizeof text, "; %zu clocks within %s", clocks->span_count,
                 units_print_duration(verdict->clocks.bound_ns, bound));
    snprintf(detail, DETAIL_BYTES, "%" PRIu64 " operations on %" PRIu64 " registers%.80s%s", counts->ops,
             counts->registers, text,
             verdict->registers_open || verdict->serial.found.left_out_count ? "; not all of them can be checked" : "");
}

static void check_history(const struct finished_trial *finished, struct finding *finding)
{
    struct history_file file;
    struct verdict verdict;
    struct atomicity *atomicity = atomicity_create();
    enum areg_error error = atomicity ? AREG_OK : AREG_ENOMEM;
    finding->bound = 0;
    history_file_open(&file, finished->trial->history_path);
    while (!error && history_file_next(&file))
        error = history_file_add(&file, atomicity);
    if (!error && !file.why[0])
        error = atomicity_check_with_clocks(atomicity, ATOMICITY_BY_VERSIONS | ATOMICITY_BY_VALUES, &verdict);
    if (!file.stream) {
        snprintf(finding->detail, DETAIL_BYTES, "no history: %s", file.why);
    } else if (file.why[0]) {
        snprintf(finding->detail, DETAIL_BYTES, "line %u of the history: %s", file.line_number, file.why);
    } else if (error) {
        snprintf(finding->detail, DETAIL_BYTES, "%s", error_sentence(error));
    } else {
        finding->measured =
            (double)verdict.registers_violated + (verdict.serial.found.violation.kind != VIOLATION_NONE);
        finding->has_passed =
            finding->measured == 0 && verdict.registers_open == 0 && verdict.serial.found.left_out_count == 0;
        describe(atomicity, &verdict, finding->detail);
    }
    history_file_close(&file);
    atomicity_destroy(atomicity);
}

/* ---------------------------------------------------------------- figures */

static void check_failures(const struct finished_trial *finished, struct finding *finding)
{
    uint64_t all = 0;
    uint64_t not_ok = 0;
    for (unsigned kind = 0; kind < LOAD_KIND_COUNT; kind++) {
        const struct outcome_counts counts = bench_outcomes(&finished->measurement->kinds[kind]);
        all += counts.all;
        not_ok += counts.failed + counts.unknown;
    }
    const struct trial_note *failed = NULL;
    unsigned failed_count = 0;
    for (unsigned i = finished->measurement->note_count; i-- > 0;) {
        if (!finished->measurement->notes[i].has_failed)
            continue;
        failed = &finished->measurement->notes[i];
        failed_count++;
    }
    finding->measured = (double)(not_ok + failed_count);
    finding->bound = 0;
    finding->has_passed = not_ok == 0 && failed_count == 0 && all > 0;
    snprintf(finding->detail, DETAIL_BYTES, "%" PRIu64 " of %" PRIu64 " operations did not succeed%s%.300s", not_ok,
             all, failed ? ", and an event failed: " : "", failed ? failed->text : "");
}

static double share_of(double measured, double bound)
{
    return bound > 0 ? measured / bound : measured > 0 ? (double)INFINITY : 0;
}

/* Keep the measurement that is highest relative to its bound. */
static void weigh(struct finding *finding, double measured, double bound, const char *what, enum load_kind kind)
{
    if (isnan(measured) || isnan(bound))
        return;
    const double before = isnan(finding->measured) ? 0 : share_of(finding->measured, finding->bound);
    if (before > 0 && share_of(measured, bound) <= before)
        return;
    finding->measured = measured;
    finding->bound = bound;
    snprintf(finding->detail, DETAIL_BYTES, "%s of %ss", what, load_kind_name(kind));
}

static void check_bounds(const struct finished_trial *finished, struct finding *finding)
{
    const struct measurement *measured = finished->measurement;
    for (enum load_kind kind = LOAD_READ; kind <= LOAD_WRITE; kind++) {
        const struct histogram *latency_ns = &measured->kinds[kind].latency_ns;
        if (!columns_has(finished->trial, kind) || latency_ns->count == 0)
            continue;
        const struct bounds bounds = columns_bounds(finished, kind);
        weigh(finding, measured->rounds[kind], TOLERANCE * bounds.rounds, "rounds", kind);
        weigh(finding, measured->sent_values[kind], TOLERANCE * bounds.sent_values, "values sent", kind);
        weigh(finding, measured->received_values[kind], TOLERANCE * bounds.received_values, "values received", kind);
        weigh(finding, measured->stored_values_max, TOLERANCE * bounds.stored_values, "peak storage, in values,", kind);
        weigh(finding, (double)latency_ns->max / 1e3, bounds.latency_us + INSTANTS_US, "the longest latency, in us,",
              kind);
    }
    finding->has_passed = !isnan(finding->measured) && finding->measured <= finding->bound;
}

/* Without contention a read takes one round and receives one value; writes and storage cost what code_costs() gives. */
static void check_uncontended(const struct finished_trial *finished, struct finding *finding)
{
    const struct measurement *measured = finished->measurement;
    const struct code_costs costs = code_costs(finished->trial->code, finished->trial->delta);
    if (columns_has(finished->trial, LOAD_READ)) {
        weigh(finding, measured->rounds[LOAD_READ], TOLERANCE * 1, "rounds", LOAD_READ);
        weigh(finding, measured->received_values[LOAD_READ], TOLERANCE * 1, "values received", LOAD_READ);
    }
    if (columns_has(finished->trial, LOAD_WRITE)) {
        weigh(finding, measured->rounds[LOAD_WRITE], TOLERANCE * costs.write_rounds, "rounds", LOAD_WRITE);
        weigh(finding, measured->sent_values[LOAD_WRITE], TOLERANCE * costs.sent, "values sent", LOAD_WRITE);
        weigh(finding, measured->stored_values_rest, TOLERANCE * costs.sent, "storage at rest, in values,", LOAD_WRITE);
    }
    finding->has_passed = !isnan(finding->measured) && finding->measured <= finding->bound;
}

/* Without transactions the anomaly must occur; otherwise its absence with them says nothing. */
static void check_anomaly(const struct finished_trial *finished, uint64_t count, struct finding *finding)
{
    const bool is_transacting = trial_is_transacting(finished->trial);
    finding->measured = (double)count;
    finding->bound = 0;
    finding->has_passed = is_transacting ? count == 0 : count > 0;
    snprintf(finding->detail, DETAIL_BYTES, "%" PRIu64 " of %" PRIu64 " requests; the target is %s", count,
             finished->measurement->kinds[LOAD_WRITE].latency_ns.count,
             is_transacting ? "exactly 0 with transactions" : "above 0 with single operations");
}

static void check_partial_reads(const struct finished_trial *finished, struct finding *finding)
{
    check_anomaly(finished, finished->measurement->kinds[LOAD_WRITE].partial_count, finding);
}

static void check_repeated_effects(const struct finished_trial *finished, struct finding *finding)
{
    check_anomaly(finished, finished->measurement->kinds[LOAD_WRITE].repeated_count, finding);
}

/* ---------------------------------------------------------------- rows */

typedef void check_fn(const struct finished_trial *finished, struct finding *finding);

static const struct {
    enum experiment_check bit;
    const char *name;
    check_fn *check;
} all_checks[] = {
    {CHECK_LINEARIZABLE, "linearizable", check_history},
    {CHECK_NO_FAILURES, "no-failures", check_failures},
    {CHECK_WITHIN_BOUNDS, "within-bounds", check_bounds},
    {CHECK_UNCONTENDED, "uncontended", check_uncontended},
    {CHECK_PARTIAL_READS, "partial-reads", check_partial_reads},
    {CHECK_REPEATED_EFFECTS, "repeated-effects", check_repeated_effects},
};

void checks_print(const struct finished_trial *finished, unsigned checks, FILE *to)
{
    if (!finished->trial->functions[0])
        checks &= ~(unsigned)CHECKS_OF_FUNCTIONS; /* they are for other groups */
    for (unsigned i = 0; i < sizeof all_checks / sizeof all_checks[0]; i++) {
        if (!(checks & all_checks[i].bit))
            continue;
        struct finding finding = {.measured = (double)NAN, .bound = (double)NAN};
        all_checks[i].check(finished, &finding);
        const size_t used = strlen(finding.detail);
        if (finished->trial->group[0])
            snprintf(finding.detail + used, DETAIL_BYTES - used, ", in group %s", finished->trial->group);
        fprintf(to, "%s,%u,%u,%d,", all_checks[i].name, finished->point, finished->repeat, finding.has_passed);
        columns_print_number(finding.measured, to);
        fputc(',', to);
        columns_print_number(finding.bound, to);
        fputc(',', to);
        columns_print_text(finding.detail, to);
        fputc('\n', to);
        if (!finding.has_passed)
            fprintf(stderr, "areg-lab: check %s failed: point %u, repeat %u: %s: %.7g, limit %.7g\n",
                    all_checks[i].name, finished->point, finished->repeat, finding.detail, finding.measured,
                    finding.bound);
    }
}
