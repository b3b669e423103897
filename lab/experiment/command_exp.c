/* areg-lab exp: lists experiments, and runs one of them or all of the paper's. */
#include "core/cli/table.h"
#include "core/text/escape.h"
#include "core/text/json_writer.h"
#include "core/text/suggest.h"
#include "core/text/units.h"
#include "lab/experiment/run.h"
#include "lab/program.h"
#include "lab/remote/agent.h"
#include "lab/report/report.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { EXP_PATH_BYTES = PATH_MAX + 128 };

struct exp_flags {
    struct common_flags common;
    const char *dir;
    const char *configs;
    struct flag_texts sets;
    int signal_fd;
    uint64_t seed;
    uint64_t repeats;
    struct experiment_options options;
    const char *const *command; /* the command line */
};

/* The paper's experiments, in the order of the report. */
static const char *const paper[] = {
    "value-size",
    "readers",
    "writers",
    "code",
    "delta",
    "dap",
    "longevity",
    "transfer",
    "costs",
    "latency-bounds",
    "chain",
    "ablations",
    "scale-balance",
    "scale-movement",
    "scale-recovery",
    "scale-slow-hosts",
    "scale-simulator",
    "storage",
    NULL,
};

/* ---------------------------------------------------------------- finding experiment files */

/* The directory of the experiments that come with areg; false if there is none. */
static bool find_configs(const char *flag, char dir[EXP_PATH_BYTES])
{
    if (!flag)
        return program_find_folder("experiments", "configs/experiments", dir);
    snprintf(dir, EXP_PATH_BYTES, "%s", flag);
    return access(dir, R_OK) == 0;
}

static int fail_configs(const char *flag)
{
    return program_fail(AREG_ENOTFOUND,
                        flag ? "there are no experiments in %s"
                             : "no experiments found; give --configs SOURCE/configs/experiments",
                        flag);
}

/* `name` is a path, or the name of an experiment that comes with areg. A run's directory may have that name. */
static bool find_experiment(const char *name, const char *configs, char path[EXP_PATH_BYTES])
{
    char dir[EXP_PATH_BYTES];
    snprintf(path, EXP_PATH_BYTES, "%s", name);
    struct stat about;
    const bool is_file = stat(path, &about) == 0 && !S_ISDIR(about.st_mode);
    if (is_file || strchr(name, '/') || strchr(name, '.') || !find_configs(configs, dir))
        return access(path, F_OK) == 0;
    if (snprintf(path, EXP_PATH_BYTES, "%s/%s.cfg", dir, name) >= EXP_PATH_BYTES)
        return false;
    return access(path, F_OK) == 0;
}

static int fail_experiment(const char *name)
{
    const char *near = strchr(name, '/') ? NULL : text_suggest(name, paper);
    return program_fail(AREG_ENOTFOUND, "there is no file %s%s%s%s; areg-lab exp list shows the included experiments",
                        name, near ? " (did you mean " : "", near ? near : "", near ? "?)" : "");
}

/* ---------------------------------------------------------------- run */

static void print_outcome(const struct experiment_outcome *outcome, bool as_json)
{
    if (!as_json) {
        printf("%s%s\n", outcome->dir, outcome->has_report ? "/report.html" : "");
        return;
    }
    struct json_writer json = json_begin_document(stdout);
    json_string(&json, "dir", outcome->dir);
    json_uint(&json, "tries", outcome->trial_count);
    json_uint(&json, "done", outcome->done_count);
    json_uint(&json, "checks_failed", outcome->failed_count);
    json_end_document(&json);
}

/* Report the failed checks of a finished run, and return its exit code. */
static int tell_outcome(const struct experiment_outcome *outcome)
{
    if (outcome->failed_count == 0)
        return EXIT_CODE_OK;
    return program_fail(AREG_EIO, "%u check%s failed: see %s/checks.csv", outcome->failed_count,
                        outcome->failed_count == 1 ? "" : "s", outcome->dir);
}

/* Run one experiment of a command whose results go to `dir`. `order` has the fields that the flags do not give. */
static int run_order(const struct exp_flags *exp, struct experiment_order order, const char *dir,
                     struct experiment_outcome *outcome)
{
    order.request.options = &exp->options;
    order.request.seed = exp->seed;
    order.request.command = exp->command;
    order.is_quiet = exp->common.quiet;
    order.signal_fd = exp->signal_fd;
    const enum areg_error error = experiment_run(&order, outcome);
    if (error == AREG_ECANCELED)
        program_fail(error, "interrupted; to continue, repeat the command%s%s", exp->dir ? "" : " with -o ",
                     exp->dir ? "" : dir);
    else if (error == AREG_EUNAVAIL && order.request.experiment->defaults.testbed)
        program_fail(error, "to continue, repeat the command%s%s", exp->dir ? "" : " with -o ", exp->dir ? "" : dir);
    return !error ? EXIT_CODE_OK : error == AREG_EINVAL ? EXIT_CODE_USAGE : EXIT_CODE_ERROR;
}

static void choose_dir(const struct exp_flags *exp, const char *name, char dir[EXP_PATH_BYTES])
{
    char time[32];
    run_dir_print_time(true, time);
    if (exp->dir)
        snprintf(dir, EXP_PATH_BYTES, "%s", exp->dir);
    else
        snprintf(dir, EXP_PATH_BYTES, "areg-experiments/%s-%s", name, time);
}

static int load(const struct exp_flags *exp, const char *path, struct experiment *experiment)
{
    char why[WHY_TEXT_BYTES];
    const enum areg_error error = experiment_load(path, &exp->options, experiment, why);
    return error ? program_fail(error, "%s", why) : EXIT_CODE_OK;
}

static int run_one(const struct exp_flags *exp, const char *name)
{
    static struct experiment experiment;
    char path[EXP_PATH_BYTES];
    char dir[EXP_PATH_BYTES];
    if (!find_experiment(name, exp->configs, path))
        return fail_experiment(name);
    int exit_code = load(exp, path, &experiment);
    if (exit_code)
        return exit_code;
    choose_dir(exp, experiment.name, dir);
    const struct experiment_order order = {
        .request.experiment = &experiment, .dir = dir, .position = "", .has_report = true};
    struct experiment_outcome outcome;
    exit_code = run_order(exp, order, dir, &outcome);
    if (exit_code)
        return exit_code;
    print_outcome(&outcome, exp->common.json);
    return tell_outcome(&outcome);
}

/* ---------------------------------------------------------------- paper */

/* Run one of the paper's experiments in its own subdirectory of `dir`. */
static int run_of_paper(const struct exp_flags *exp, struct experiment *experiment, unsigned index, const char *dir,
                        struct experiment_outcome *outcome)
{
    const bool has_report = index == 0 || outcome[-1].has_report; /* report a missing matplotlib only once */
    char run_dir[EXP_PATH_BYTES + EXPERIMENT_NAME_BYTES + 1];
    char position[48];
    snprintf(run_dir, sizeof run_dir, "%s/%s", dir, experiment->name);
    snprintf(position, sizeof position, "%u of %zu", index + 1, sizeof paper / sizeof paper[0] - 1);
    const struct experiment_order order = {
        .request.experiment = experiment, .dir = run_dir, .position = position, .has_report = has_report};
    return run_order(exp, order, dir, outcome);
}

/* Load all experiment files first, so that errors show before anything runs. */
static int load_paper(const struct exp_flags *exp, struct experiment *experiments, unsigned count)
{
    char configs[EXP_PATH_BYTES];
    if (!find_configs(exp->configs, configs))
        return fail_configs(exp->configs);
    for (unsigned i = 0; i < count; i++) {
        char path[EXP_PATH_BYTES + EXPERIMENT_NAME_BYTES];
        snprintf(path, sizeof path, "%s/%s.cfg", configs, paper[i]);
        const int exit_code = load(exp, path, &experiments[i]);
        if (exit_code)
            return exit_code;
    }
    return EXIT_CODE_OK;
}

static int run_all(const struct exp_flags *exp, struct experiment *experiments, unsigned count)
{
    static struct experiment_outcome outcomes[sizeof paper / sizeof paper[0]];
    const char *run_dirs[sizeof paper / sizeof paper[0]];
    char dir[EXP_PATH_BYTES];
    char html[EXP_PATH_BYTES + 16];
    struct experiment_outcome sum = {0};
    choose_dir(exp, "paper", dir);
    for (unsigned i = 0; i < count; i++) {
        const int exit_code = run_of_paper(exp, &experiments[i], i, dir, &outcomes[i]);
        if (exit_code)
            return exit_code;
        run_dirs[i] = outcomes[i].dir;
        sum.trial_count += outcomes[i].trial_count;
        sum.done_count += outcomes[i].done_count;
        sum.failed_count += outcomes[i].failed_count;
    }
    snprintf(html, sizeof html, "%s/report.html", dir);
    sum.has_report = outcomes[count - 1].has_report;
    const int exit_code = sum.has_report ? report_write(&(struct report_order){run_dirs, count, .html_path = html}) : 0;
    if (exit_code)
        return exit_code;
    if (!sum.has_report)
        fprintf(stderr, "areg-lab: to draw all later: areg-lab plot %s/*/ && areg-lab report %s/*/ -o %s\n",
                escape_shell_word(dir).text, escape_shell_word(dir).text, escape_shell_word(html).text);
    if (!realpath(dir, sum.dir))
        return program_fail(AREG_EIO, "%s: %s", dir, strerror(errno));
    print_outcome(&sum, exp->common.json);
    return tell_outcome(&sum);
}

static int run_paper(const struct exp_flags *exp)
{
    const unsigned count = sizeof paper / sizeof paper[0] - 1;
    struct experiment *experiments = calloc(count, sizeof *experiments);
    if (!experiments)
        return program_fail(AREG_ENOMEM, "out of memory");
    int exit_code = load_paper(exp, experiments, count);
    if (!exit_code)
        exit_code = run_all(exp, experiments, count);
    free(experiments);
    return exit_code;
}

/* ---------------------------------------------------------------- list */

struct listed_row {
    char name[EXPERIMENT_NAME_BYTES];
    char backend[8];
    char trials[24];
    char title[EXPERIMENT_TITLE_BYTES];
};

static const struct column listed_columns[] = {{"NAME", -16, offsetof(struct listed_row, name)},
                                               {"ON", -5, offsetof(struct listed_row, backend)},
                                               {"TRIALS", -8, offsetof(struct listed_row, trials)},
                                               {"TITLE", -1, offsetof(struct listed_row, title)},
                                               {0}};

static int is_experiment(const struct dirent *entry)
{
    const char *dot = strrchr(entry->d_name, '.');
    return dot && strcmp(dot, ".cfg") == 0;
}

static int print_listed(const struct exp_flags *exp, const char *configs, const char *name)
{
    static struct experiment experiment;
    char path[2 * EXP_PATH_BYTES];
    snprintf(path, sizeof path, "%s/%s", configs, name);
    const int exit_code = load(exp, path, &experiment);
    if (exit_code)
        return exit_code;
    if (exp->common.json) {
        struct json_writer json = json_begin_document(stdout);
        json_string(&json, "name", experiment.name);
        json_string(&json, "backend", experiment_backend_name(experiment.backend));
        json_uint(&json, "points", experiment.point_count);
        json_uint(&json, "repeats", experiment.repeats);
        json_string(&json, "title", experiment.title);
        json_end_document(&json);
    } else {
        struct listed_row row;
        snprintf(row.name, sizeof row.name, "%s", experiment.name);
        snprintf(row.backend, sizeof row.backend, "%s", experiment_backend_name(experiment.backend));
        snprintf(row.trials, sizeof row.trials, "%u x %u", experiment.point_count, experiment.repeats);
        snprintf(row.title, sizeof row.title, "%s", experiment.title);
        table_print(listed_columns, &row, stdout);
    }
    return EXIT_CODE_OK;
}

static int list(const struct exp_flags *exp)
{
    char configs[EXP_PATH_BYTES];
    struct dirent **names;
    int exit_code = EXIT_CODE_OK;
    const int count = find_configs(exp->configs, configs) ? scandir(configs, &names, is_experiment, alphasort) : -1;
    if (count < 0)
        return fail_configs(exp->configs);
    if (!exp->common.json)
        table_print(listed_columns, NULL, stdout);
    for (int i = 0; i < count; i++) {
        const int one_code = print_listed(exp, configs, names[i]->d_name);
        exit_code = exit_code ? exit_code : one_code;
        free(names[i]);
    }
    free(names);
    return exit_code;
}

/* ---------------------------------------------------------------- the command */

/* Only areg-lab itself runs this action, over ssh. */
static int run_agent(const struct call *call)
{
    uint64_t timeout_ms;
    if (call->word_count < 2 || units_parse_count(call->words[1], &timeout_ms) != AREG_OK || timeout_ms > INT32_MAX)
        return program_fail_usage("the agent is started by areg-lab exp run, on the machines of a testbed");
    const int signal_fd = program_open_signals();
    return signal_fd < 0 ? EXIT_CODE_ERROR : agent_run((uint32_t)timeout_ms, signal_fd);
}

static int run_action(struct exp_flags *exp, const struct call *call)
{
    static const char *const actions[] = {"run", "list", "paper", NULL};
    char why[WHY_TEXT_BYTES];
    for (unsigned i = 0; i < exp->sets.count; i++)
        if (experiment_set_parse(exp->sets.at[i], &exp->options.sets[exp->options.set_count++], why) != AREG_OK)
            return program_fail_usage("%s", why);
    const char *action = call->words[0];
    const bool is_run = strcmp(action, "run") == 0;
    const bool is_list = strcmp(action, "list") == 0;
    if (strcmp(action, "agent") == 0)
        return run_agent(call);
    exp->options.keeps_models = !is_run;
    exp->options.asks_cluster = !is_list;
    if (program_choose(action, actions, "unknown action", "") < 0)
        return EXIT_CODE_USAGE;
    if (is_run && call->word_count < 2)
        return program_fail_usage("run which experiment? areg-lab exp list shows the included experiments");
    if (!is_run && call->word_count > 1)
        return program_fail_usage("unexpected argument \"%s\"; usage: areg-lab exp %s", call->words[1], action);
    if (is_list)
        return list(exp);
    exp->signal_fd = program_open_signals();
    if (exp->signal_fd < 0)
        return EXIT_CODE_ERROR;
    const int exit_code = is_run ? run_one(exp, call->words[1]) : run_paper(exp);
    close(exp->signal_fd);
    return exit_code;
}

/* Save the command line for the manifest. The strings are lent by argv. NULL: out of memory. */
static const char **keep_command(int argc, char **argv)
{
    const char **words = calloc((size_t)argc + 3, sizeof *words);
    if (!words)
        return NULL;
    words[0] = "areg-lab";
    words[1] = "exp";
    for (int i = 0; i < argc; i++)
        words[i + 2] = argv[i];
    return words;
}

static enum exit_code run_exp(struct call *call)
{
    struct exp_flags exp = {.seed = 1};
    const struct flag flags[] = {
        {"dir", 'o', FLAG_TEXT, &exp.dir, "DIR", "directory for the results (default: ./areg-experiments/NAME-TIME)", 0,
         0},
        {"set", 0, FLAG_TEXTS, &exp.sets, "NAME=VALUE", "give a setting or a sweep one value; may be repeated", 0,
         EXPERIMENT_SET_MAX},
        {"full", 0, FLAG_SWITCH, &exp.options.is_full, NULL, "all values of the sweeps, and all repeats; takes hours",
         0, 0},
        {"repeats", 0, FLAG_COUNT, &exp.repeats, "N", "trials of each point (default: as the file says)", 1,
         EXPERIMENT_REPEAT_MAX},
        {"seed", 0, FLAG_COUNT, &exp.seed, "N", "seed of the first repeat (default: 1)", 0, 0},
        {"testbed", 0, FLAG_TEXT, &exp.options.testbed_path, "FILE",
         "run on the machines or the cluster that this file names (docs/research/testbeds.md)", 0, 0},
        {"real", 0, FLAG_SWITCH, &exp.options.is_real, NULL, "with run: use real processes instead of the simulator", 0,
         0},
        {"configs", 0, FLAG_TEXT, &exp.configs, "DIR",
         "directory of the experiments (default: those of this installation)", 0, 0},
        {0},
    };
    const char **command = keep_command(call->argc, call->argv);
    if (!command)
        return program_fail(AREG_ENOMEM, "out of memory");
    exp.command = command;
    enum exit_code exit_code;
    if (call_parse(call, flags, &exit_code)) {
        exp.common = call->flags;
        exp.options.repeats = (unsigned)exp.repeats;
        exit_code = call->word_count ? run_action(&exp, call)
                                     : program_fail_usage("no action given: areg-lab %s", call->command->synopsis);
    }
    free(command);
    return exit_code;
}

const struct command command_exp = {
    .name = "exp",
    .summary = "run experiments from files, and report the results",
    .synopsis = "exp run FILE|NAME | list | paper [FLAG...]",
    .text =
        "Run an experiment from a file, which describes a cluster, a load, the settings to vary and the checks\n"
        "(docs/research/experiments.md). Each combination of settings gets its own cluster, of real processes on this\n"
        "machine or in the simulator. The results are CSV files, plots and report.html in a directory whose\n"
        "path is printed. Plots need matplotlib. To continue an interrupted run, repeat the command with -o\n"
        "DIR. The exit code is 1 if a check failed.\n\n"
        "list shows the experiments that come with areg; paper runs those of the ARES paper and writes one report.",
    .examples = "  areg-lab exp list\n"
                "  areg-lab exp run value-size -o sizes\n"
                "  areg-lab exp run mine.cfg --set workload.keys=10 --repeats 5\n"
                "  areg-lab exp paper --full\n",
    .word_count_max = 2,
    .run = run_exp,
};
