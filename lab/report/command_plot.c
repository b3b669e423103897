/* areg-lab plot: redraws the plots of finished runs. */
#include "lab/program.h"
#include "lab/report/report.h"

static enum exit_code run_plot(struct call *call)
{
    const struct flag flags[] = {{0}};
    enum exit_code exit_code;
    if (!call_parse(call, flags, &exit_code))
        return exit_code;
    if (call->word_count == 0)
        return program_fail_usage("which run? areg-lab %s", call->command->synopsis);
    return report_write(&(struct report_order){call->words, call->word_count, .has_plots = true});
}

const struct command command_plot = {
    .name = "plot",
    .summary = "draw the plots of runs again",
    .synopsis = "plot RUN... [FLAG...]",
    .text =
        "Draw plots/*.svg, *.pdf and *.png of run directories again, from their tables. The plots are those listed in\n"
        "the experiment.cfg of the run, which you may edit first. This needs matplotlib: apt-get install\n"
        "python3-matplotlib.",
    .examples = "  areg-lab plot areg-experiments/value-size-20260401T120000Z\n",
    .word_count_max = UINT16_MAX,
    .run = run_plot,
};
