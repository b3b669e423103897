/* areg-lab exp: lists experiments, and runs one of them or all of the paper's. */
#include "core/cli/table.h"
#include "core/text/json.h"
#include "core/text/suggest.h"
#include "lab/experiment/run.h"
#include "lab/program.h"
#include "lab/report/report.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { EXP_PATH_BYTES = PATH_MAX + 128, LISTED_MAX = 256 };

struct exp_flags {
    struct common_flags common;
    const char *dir;
    const char *configs;
    const char *set; /* only for --help; take_sets() parses the repeatable --set */
    bool is_full;
    uint64_t seed;
    uint64_t repeats;
    struct experiment_options options;
    const char *const *command; /* the command line */
};

/* The paper's experiments, in the order of the report. */
static const char *const paper[] = {
    "value-size",      "readers",
    "writers",         "code",
    "delta",           "dap",
    "longevity",       "transfer",
    "costs",           "latency-bounds",
    "chain",           "ablations",
    "scale-balance",   "scale-movement",
    "scale-recovery",  "scale-slow-hosts",
    "scale-simulator", NULL,
};

/* ---------------------------------------------------------------- finding experiment files */

/* The directory of the experiments that come with areg; false if there is none. */
static bool find_configs(const char *flag, char dir[EXP_PATH_BYTES])
{
    /* Relative to this program: in an installation, and in a build tree. */
    static const char *const places[] = {"../share/areg/experiments", "../../../configs/experiments"};
    char own_dir[PATH_MAX];
    if (flag) {
        snprintf(dir, EXP_PATH_BYTES, "%s", flag);
        return access(dir, R_OK) == 0;
    }
    for (unsigned i = 0; program_own_dir(own_dir, sizeof own_dir) && i < sizeof places / sizeof places[0]; i++) {
        snprintf(dir, EXP_PATH_BYTES, "%s/%s", own_dir, places[i]);
        if (access(dir, R_OK) == 0)
            return true;
    }
    return false;
}

static int fail_configs(const char *flag)
{
    return program_fail(AREG_ENOTFOUND,
                        flag ? "there are no experiments in %s" : "no experiments found; give --configs DIR", flag);
}

/* `name` is a path, or the name of an experiment that comes with areg. */
static bool find_experiment(const char *name, const char *configs, char path[EXP_PATH_BYTES])
{
    char dir[EXP_PATH_BYTES];
    snprintf(path, EXP_PATH_BYTES, "%s", name);
    if (access(path, F_OK) == 0 || strchr(name, '/') || strchr(name, '.') || !find_configs(configs, dir))
        return access(path, F_OK) == 0;
    if (snprintf(path, EXP_PATH_BYTES, "%s/%s.cfg", dir, name) >= EXP_PATH_BYTES)
        return false;
    return access(path, F_OK) == 0;
}

static int fail_experiment(const char *name)
{
    const char *names[sizeof paper / sizeof paper[0]];
    memcpy(names, paper, sizeof paper);
    const char *near = strchr(name, '/') ? NULL : text_suggest(name, names);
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
    printf("{\"v\":1,\"dir\":");
    json_print_string(stdout, outcome->dir, strlen(outcome->dir));
    printf(",\"tries\":%u,\"done\":%u,\"checks_failed\":%u}\n", outcome->trial_count, outcome->done_count,
           outcome->failed_count);
}

/* Report the failed checks of a finished run, and return its exit code. */
static int tell_outcome(const struct experiment_outcome *outcome)
{
    if (outcome->failed_count == 0)
        return EXIT_CODE_OK;
    return program_fail(AREG_EIO, "%u check%s failed: see %s/checks.csv", outcome->failed_count,
                        outcome->failed_count == 1 ? "" : "s", outcome->dir);
}

static void tell_interrupted(const struct exp_flags *exp, const char *dir)
{
    program_fail(AREG_ECANCELED, "interrupted; to continue, repeat the command%s%s", exp->dir ? "" : " with -o ",
                 exp->dir ? "" : dir);
}

static int load(const struct exp_flags *exp, const char *path, struct experiment *experiment)
{
    char why[EXPERIMENT_WHY_BYTES];
    const enum areg_error error = experiment_load(path, &exp->options, experiment, why);
    return error ? program_fail(error, "%s", why) : EXIT_CODE_OK;
}

static int run_one(const struct exp_flags *exp, const char *name, int signal_fd)
{
    static struct experiment experiment;
    char path[EXP_PATH_BYTES];
    char dir[EXP_PATH_BYTES];
    char time[32];
    if (!find_experiment(name, exp->configs, path))
        return fail_experiment(name);
    int exit_code = load(exp, path, &experiment);
    if (exit_code)
        return exit_code;
    run_dir_print_time(true, time);
    snprintf(dir, sizeof dir, "areg-experiments/%s-%s", experiment.name, time);
    const struct experiment_order order = {
        .experiment = &experiment,
        .options = &exp->options,
        .seed = exp->seed,
        .dir = exp->dir ? exp->dir : dir,
        .command = exp->command,
        .position = "",
        .is_quiet = exp->common.quiet,
        .has_report = true,
        .signal_fd = signal_fd,
    };
    struct experiment_outcome outcome;
    const enum areg_error error = experiment_run(&order, &outcome);
    if (error == AREG_ECANCELED)
        tell_interrupted(exp, order.dir);
    if (error)
        return error == AREG_EINVAL ? EXIT_CODE_USAGE : EXIT_CODE_ERROR;
    print_outcome(&outcome, exp->common.json);
    return tell_outcome(&outcome);
}

/* ---------------------------------------------------------------- paper */

/* Run one of the paper's experiments in its own subdirectory of `dir`. */
static enum areg_error run_of_paper(const struct exp_flags *exp, struct experiment *experiment, unsigned index,
                                    const char *dir, int signal_fd, struct experiment_outcome *outcome)
{
    const bool has_report = index == 0 || outcome[-1].has_report; /* report a missing matplotlib only once */
    char run_dir[EXP_PATH_BYTES + EXPERIMENT_NAME_BYTES + 1];
    char position[48];
    snprintf(run_dir, sizeof run_dir, "%s/%s", dir, experiment->name);
    snprintf(position, sizeof position, "%u of %zu", index + 1, sizeof paper / sizeof paper[0] - 1);
    const struct experiment_order order = {
        .experiment = experiment,
        .options = &exp->options,
        .seed = exp->seed,
        .dir = run_dir,
        .command = exp->command,
        .position = position,
        .is_quiet = exp->common.quiet,
        .has_report = has_report,
        .signal_fd = signal_fd,
    };
    return experiment_run(&order, outcome);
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

static int run_all(const struct exp_flags *exp, struct experiment *experiments, unsigned count, int signal_fd)
{
    static struct experiment_outcome outcomes[sizeof paper / sizeof paper[0]];
    const char *run_dirs[sizeof paper / sizeof paper[0]];
    char time[32];
    char dir[EXP_PATH_BYTES];
    char html[EXP_PATH_BYTES + 16];
    struct experiment_outcome sum = {0};
    run_dir_print_time(true, time);
    snprintf(dir, sizeof dir, "areg-experiments/paper-%s", time);
    if (exp->dir)
        snprintf(dir, sizeof dir, "%s", exp->dir);
    for (unsigned i = 0; i < count; i++) {
        const enum areg_error error = run_of_paper(exp, &experiments[i], i, dir, signal_fd, &outcomes[i]);
        if (error == AREG_ECANCELED)
            tell_interrupted(exp, dir);
        if (error)
            return error == AREG_EINVAL ? EXIT_CODE_USAGE : EXIT_CODE_ERROR;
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
        fprintf(stderr, "areg-lab: to draw all later: areg-lab plot %s/*/ && areg-lab report %s/*/ -o %s\n", dir, dir,
                html);
    if (!realpath(dir, sum.dir))
        return program_fail(AREG_EIO, "%s: %s", dir, strerror(errno));
    print_outcome(&sum, exp->common.json);
    return tell_outcome(&sum);
}

static int run_paper(const struct exp_flags *exp, int signal_fd)
{
    const unsigned count = sizeof paper / sizeof paper[0] - 1;
    struct experiment *experiments = calloc(count, sizeof *experiments);
    if (!experiments)
        return program_fail(AREG_ENOMEM, "out of memory");
    int exit_code = load_paper(exp, experiments, count);
    if (!exit_code)
        exit_code = run_all(exp, experiments, count, signal_fd);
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

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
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
        printf("{\"v\":1,\"name\":\"%s\",\"backend\":\"%s\",\"points\":%u,\"repeats\":%u,\"title\":", experiment.name,
               experiment_backend_name(experiment.backend), experiment.point_count, experiment.repeats);
        json_print_string(stdout, experiment.title, strlen(experiment.title));
        printf("}\n");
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
    char *names[LISTED_MAX];
    unsigned count = 0;
    int exit_code = EXIT_CODE_OK;
    DIR *entries = find_configs(exp->configs, configs) ? opendir(configs) : NULL;
    if (!entries)
        return fail_configs(exp->configs);
    for (const struct dirent *entry; (entry = readdir(entries)) && count < LISTED_MAX;) {
        const char *dot = strrchr(entry->d_name, '.');
        if (dot && strcmp(dot, ".cfg") == 0 && (names[count] = strdup(entry->d_name)))
            count++;
    }
    closedir(entries);
    qsort(names, count, sizeof *names, compare_names);
    if (!exp->common.json)
        table_print(listed_columns, NULL, stdout);
    for (unsigned i = 0; i < count; i++) {
        const int one_code = print_listed(exp, configs, names[i]);
        exit_code = exit_code ? exit_code : one_code;
        free(names[i]);
    }
    return exit_code;
}

/* ---------------------------------------------------------------- the command */

/* Move every "--set NAME=VALUE" from the arguments into `options`. Returns an exit code. */
static int take_sets(int *argc, char **argv, struct experiment_options *options)
{
    int kept = 0;
    for (int i = 0; i < *argc; i++) {
        const bool is_apart = strcmp(argv[i], "--set") == 0;
        const bool is_joined = strncmp(argv[i], "--set=", 6) == 0;
        if (!is_apart && !is_joined) {
            argv[kept++] = argv[i];
            continue;
        }
        char why[EXPERIMENT_WHY_BYTES];
        if (is_apart && ++i == *argc)
            return program_fail_usage("--set takes NAME=VALUE");
        if (options->set_count == EXPERIMENT_SET_MAX)
            return program_fail_usage("--set may be given up to %d times", EXPERIMENT_SET_MAX);
        if (experiment_set_parse(is_apart ? argv[i] : argv[i] + 6, &options->sets[options->set_count++], why) !=
            AREG_OK)
            return program_fail_usage("%s", why);
    }
    argv[kept] = NULL;
    *argc = kept;
    return EXIT_CODE_OK;
}

static int run_action(const struct exp_flags *exp, const struct call *call)
{
    static const char *const actions[] = {"run", "list", "paper", NULL};
    const char *action = call->words[0];
    const bool is_run = strcmp(action, "run") == 0;
    const bool is_list = strcmp(action, "list") == 0;
    if (!is_run && !is_list && strcmp(action, "paper") != 0) {
        const char *near = text_suggest(action, actions);
        return program_fail_usage("unknown action \"%s\"%s%s%s", action, near ? " (did you mean " : "",
                                  near ? near : "", near ? "?)" : "");
    }
    if (is_run && call->word_count < 2)
        return program_fail_usage("run which experiment? areg-lab exp list shows the included experiments");
    if (!is_run && call->word_count > 1)
        return program_fail_usage("unexpected argument \"%s\"; usage: areg-lab exp %s", call->words[1], action);
    if (is_list)
        return list(exp);
    const int signal_fd = program_open_signals();
    if (signal_fd < 0)
        return program_fail(AREG_EIO, "signalfd: %s", strerror(errno));
    const int exit_code = is_run ? run_one(exp, call->words[1], signal_fd) : run_paper(exp, signal_fd);
    close(signal_fd);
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
        {"set", 0, FLAG_TEXT, &exp.set, "NAME=VALUE", "replace a setting or a sweep of the file; may be repeated", 0,
         0},
        {"full", 0, FLAG_SWITCH, &exp.is_full, NULL, "all values of the sweeps, and all repeats; takes hours", 0, 0},
        {"repeats", 0, FLAG_COUNT, &exp.repeats, "N", "trials of each point (default: as the file says)", 1,
         EXPERIMENT_REPEAT_MAX},
        {"seed", 0, FLAG_COUNT, &exp.seed, "N", "seed of the first repeat (default: 1)", 0, 0},
        {"configs", 0, FLAG_TEXT, &exp.configs, "DIR",
         "directory of the experiments for list and paper (default: those of this installation)", 0, 0},
        {0},
    };
    const char **command = keep_command(call->argc, call->argv);
    if (!command)
        return program_fail(AREG_ENOMEM, "out of memory");
    exp.command = command;
    enum exit_code exit_code = take_sets(&call->argc, call->argv, &exp.options);
    if (!exit_code && call_parse(call, flags, &exit_code)) {
        exp.common = call->flags;
        exp.options.is_full = exp.is_full;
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
        "list shows the experiments that come with areg; paper runs all of them and writes one report.",
    .examples = "  areg-lab exp list\n"
                "  areg-lab exp run value-size -o sizes\n"
                "  areg-lab exp run mine.cfg --set workload.keys=10 --repeats 5\n"
                "  areg-lab exp paper --full\n",
    .word_count_max = 2,
    .run = run_exp,
};
