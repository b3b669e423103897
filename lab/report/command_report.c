/* areg-lab report: writes one HTML page about any number of runs. */
#include "lab/program.h"
#include "lab/report/report.h"

static enum exit_code run_report(struct call *call)
{
    const char *output = "report.html";
    const struct flag flags[] = {
        {"output", 'o', FLAG_TEXT, &output, "FILE", "where to write it (default: report.html)", 0, 0},
        {0},
    };
    enum exit_code exit_code;
    if (!call_parse(call, flags, &exit_code))
        return exit_code;
    if (call->word_count == 0)
        return program_fail_usage("which runs? areg-lab %s", call->command->synopsis);
    exit_code = report_write(&(struct report_order){call->words, call->word_count, .html_path = output});
    if (!exit_code && !call->flags.quiet)
        fprintf(stderr, "areg-lab: wrote %s\n", output);
    return exit_code;
}

const struct command command_report = {
    .name = "report",
    .summary = "write one report about several runs",
    .synopsis = "report RUN... [FLAG...]",
    .text = "Write one HTML file about the given run directories: verdicts, plots, tables, and the origin of the\n"
            "data. The file needs no other files and no network. Plots need matplotlib: apt-get install\n"
            "python3-matplotlib.",
    .examples = "  areg-lab report areg-experiments/*/ -o report.html\n",
    .word_count_max = UINT16_MAX,
    .run = run_report,
};
