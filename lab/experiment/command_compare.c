/* areg-lab compare: finds regressions between two runs of the same experiment. */
#include "lab/program.h"
#include "lab/report/report.h"

#include <stdlib.h>

/* "10%", "0.1" */
static bool parse_tolerance(const char *text, double *tolerance)
{
    char *end;
    *tolerance = strtod(text, &end);
    const bool is_percent = *end == '%';
    if (is_percent)
        *tolerance /= 100;
    return end != text && !end[is_percent] && *tolerance >= 0 && *tolerance <= 100;
}

static enum exit_code run_compare(struct call *call)
{
    const char *metrics = "p50_us,p99_us,ops_per_s";
    const char *tolerance_text = "10%";
    const struct flag flags[] = {
        {"metric", 0, FLAG_TEXT, &metrics, "NAMES", "columns to compare (default: p50_us,p99_us,ops_per_s)", 0, 0},
        {"tolerance", 0, FLAG_TEXT, &tolerance_text, "SHARE", "differences up to this do not count (default: 10%)", 0,
         0},
        {0},
    };
    enum exit_code exit_code;
    double tolerance;
    if (!call_parse(call, flags, &exit_code))
        return exit_code;
    if (call->word_count != 2)
        return program_fail_usage("which two runs? areg-lab %s", call->command->synopsis);
    if (!parse_tolerance(tolerance_text, &tolerance))
        return program_fail_usage("--tolerance must be a fraction like 10%% or 0.1, not \"%s\"", tolerance_text);
    char number[32];
    snprintf(number, sizeof number, "%.9g", tolerance);
    const char *const words[] = {"compare",
                                 "--",
                                 metrics,
                                 number,
                                 call->flags.json ? "json" : call->flags.quiet ? "quiet" : "text",
                                 call->words[0],
                                 call->words[1],
                                 NULL};
    return report_run_program(words, -1);
}

const struct command command_compare = {
    .name = "compare",
    .summary = "compare two runs of an experiment, and show what is worse",
    .synopsis = "compare BEFORE AFTER [FLAG...]",
    .text = "Compare two runs of the same experiment, point by point: the ratio of medians over repeats, with its\n"
            "95 % bootstrap interval. The exit code is 1 if a whole interval is worse by more than the tolerance.\n"
            "Higher is worse, except for throughput. With many noisy points, a few look worse by chance: then\n"
            "compare runs with more repeats.",
    .examples = "  areg-lab compare areg-experiments/value-size-A areg-experiments/value-size-B\n"
                "  areg-lab compare A B --metric p50_us,rounds_per_op --tolerance 5%\n",
    .word_count_max = 2,
    .run = run_compare,
};
