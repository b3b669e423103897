#include "lab/experiment/run.h"

#include "core/base/check.h"
#include "core/cli/file.h"
#include "core/os/clock.h"
#include "core/text/escape.h"
#include "core/text/units.h"
#include "lab/cluster/local_hosts.h"
#include "lab/experiment/manifest.h"
#include "lab/load/bench_report.h"
#include "lab/program.h"
#include "lab/report/report.h"

#include <inttypes.h>
#include <math.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { BAR_CELLS = 20, LINE_BYTES = 1024 };

struct running {
    const struct experiment_order *order;
    struct run_dir dir;
    bool has_bar;
    unsigned trial_count;
    unsigned begun_with; /* trials that had been done before */
    uint64_t begun_ns;
};

/* ---------------------------------------------------------------- progress */

/* The time that is left, if each trial takes as long as those so far; "" if that is not known. */
static void print_left(const struct running *running, char text[UNITS_TEXT_BYTES + 16])
{
    const unsigned done_now = running->dir.done_count - running->begun_with;
    const unsigned left = running->trial_count - running->dir.done_count;
    text[0] = 0;
    if (done_now == 0 || left == 0)
        return;
    const uint64_t left_ns = (clock_now_ns() - running->begun_ns) / done_now * left;
    char time[UNITS_TEXT_BYTES];
    snprintf(text, UNITS_TEXT_BYTES + 16, ", about %s left",
             units_print_duration((left_ns / 1000000000 + 1) * 1000000000, time));
}

static void hide_bar(const struct running *running)
{
    if (running->has_bar)
        fprintf(stderr, "\r\033[K");
}

static const char *position_of(const struct running *running, char text[64])
{
    snprintf(text, 64, "%.40s%s", running->order->position, running->order->position[0] ? ": " : "");
    return text;
}

/* Update the progress bar, on a terminal only. */
static void show_bar(const struct running *running, unsigned point)
{
    char bar[BAR_CELLS + 1];
    char left[UNITS_TEXT_BYTES + 16];
    char label[EXPERIMENT_LABEL_BYTES];
    char position[64];
    if (!running->has_bar)
        return;
    const unsigned done = running->dir.done_count;
    for (unsigned i = 0; i < BAR_CELLS; i++)
        bar[i] = (uint64_t)i * running->trial_count < (uint64_t)done * BAR_CELLS ? '#' : '.';
    bar[BAR_CELLS] = 0;
    print_left(running, left);
    experiment_label(running->order->request.experiment, point, label);
    fprintf(stderr, "\r\033[K%s[%s] %s %u of %u%s  %.60s", position_of(running, position), bar,
            running->order->request.experiment->name, done, running->trial_count, left, label);
}

static void tell_latencies(const struct finished_trial *finished)
{
    for (enum load_kind kind = LOAD_READ; kind < LOAD_KIND_COUNT; kind++) {
        const struct histogram *latency_ns = &finished->measurement->kinds[kind].latency_ns;
        char p50[UNITS_TEXT_BYTES];
        char p99[UNITS_TEXT_BYTES];
        if (latency_ns->count > 0)
            fprintf(stderr, "; %" PRIu64 " %ss, p50 %s, p99 %s", latency_ns->count,
                    columns_op(finished->trial, kind).text,
                    units_print_duration(histogram_quantile(latency_ns, 50000), p50),
                    units_print_duration(histogram_quantile(latency_ns, 99000), p99));
        const struct outcome_counts counts = bench_outcomes(&finished->measurement->kinds[kind]);
        if (counts.failed + counts.unknown > 0)
            fprintf(stderr, " (%" PRIu64 " failed)", counts.failed + counts.unknown);
    }
}

/* Print a one-line summary of a finished trial. */
static void tell_trial(const struct running *running, const struct finished_trial *finished)
{
    char label[EXPERIMENT_LABEL_BYTES];
    char position[64];
    char left[UNITS_TEXT_BYTES + 16];
    if (running->order->is_quiet || running->has_bar)
        return;
    experiment_label(running->order->request.experiment, finished->point, label);
    fprintf(stderr, "areg-lab: %s%s %u of %u%s%s", position_of(running, position),
            running->order->request.experiment->name, running->dir.done_count, running->trial_count,
            label[0] ? ": " : "", label);
    for (unsigned group = 0; finished->measurement && group < trial_load_count(finished->trial); group++)
        tell_latencies(&finished[group]);
    print_left(running, left);
    fprintf(stderr, "%s\n", left);
}

/* ---------------------------------------------------------------- trials */

static bool is_interrupted(const struct running *running)
{
    struct pollfd poll_fd = {.fd = running->order->signal_fd, .events = POLLIN};
    return poll(&poll_fd, 1, 0) == 1;
}

/* Stop any hosts left by a run that was killed, and remove their data. */
static void clear_hosts(const char *hosts_dir)
{
    enum { END_MS = 5000 };
    char why[LOCAL_WHY_BYTES];
    struct local_cluster cluster;
    if (local_cluster_exists(hosts_dir) && local_cluster_open(&cluster, hosts_dir, END_MS, why) == AREG_OK) {
        unsigned ended_count;
        unsigned killed_count;
        const enum areg_error error = local_hosts_end_all(&cluster, END_MS, &ended_count, &killed_count, why);
        local_cluster_close(&cluster);
        if (error)
            return;
    }
    file_remove_tree(hosts_dir);
}

/* Measurements of real time are not reproducible, so they go to a separate file, limits.csv. */
static enum areg_error write_limits(const struct running *running, const struct scale_result *result,
                                    char why[WHY_TEXT_BYTES])
{
    char path[LOCAL_PATH_BYTES];
    if (result->limits.row_count == 0)
        return AREG_OK;
    snprintf(path, sizeof path, "%s/limits.csv", running->dir.path);
    FILE *file = file_replace_begin(path);
    if (file) {
        scale_print_head(result->limits.columns, file);
        scale_print_rows(&result->limits, "", file);
    }
    return file_replace_end(file, path, why);
}

/* Run a trial of the backend "scale". */
static enum areg_error run_scale_trial(struct running *running, unsigned point, unsigned repeat)
{
    const struct experiment_order *order = running->order;
    struct scale_result *result = calloc(1, sizeof *result);
    struct trial trial;
    experiment_trial(order->request.experiment, point, &trial);
    trial.scale.seed = order->request.seed + repeat;
    const struct finished_trial finished = {.point = point, .repeat = repeat, .trial = &trial, .scale = result};
    char why[WHY_TEXT_BYTES] = "the model cannot be run";
    enum areg_error error = result ? scale_run(&trial.scale, result) : AREG_ENOMEM;
    hide_bar(running);
    if (!error)
        error = write_limits(running, result, why);
    if (!error)
        error = run_dir_add(&running->dir, &finished, why);
    if (error)
        program_fail(error, "%s", why);
    else
        tell_trial(running, &finished);
    free(result);
    return error;
}

static enum areg_error run_trial(struct running *running, unsigned point, unsigned repeat, struct measurement *measured)
{
    const struct experiment_order *order = running->order;
    char hosts_dir[LOCAL_PATH_BYTES];
    char histories[TRIAL_GROUP_MAX][LOCAL_PATH_BYTES];
    char why[WHY_TEXT_BYTES] = "";
    struct trial trials[TRIAL_GROUP_MAX];
    struct finished_trial finished[TRIAL_GROUP_MAX] = {0};
    const struct experiment *experiment = order->request.experiment;
    snprintf(hosts_dir, sizeof hosts_dir, "%s/hosts", running->dir.path);
    for (unsigned i = 0; i < trial_load_count(&experiment->defaults); i++) {
        struct trial *trial = &trials[i];
        experiment_group_trial(experiment, point, i, trial);
        snprintf(histories[i], LOCAL_PATH_BYTES, "%s/history-%u-%u%s%s.jsonl", running->dir.path, point, repeat,
                 trial->group[0] ? "-" : "", trial->group);
        trial->seed = order->request.seed + repeat;
        trial->dir = hosts_dir;
        trial->history_path = experiment->checks & CHECK_LINEARIZABLE ? histories[i] : NULL;
        finished[i] = (struct finished_trial){.point = point,
                                              .repeat = repeat,
                                              .bounds = experiment->bounds,
                                              .trial = trial,
                                              .measurement = &measured[i]};
    }
    clear_hosts(hosts_dir);
    enum areg_error error = experiment->backend == EXPERIMENT_LOCAL
                                ? trial_run_local(trials, order->signal_fd, measured, why)
                                : trial_run_sim(trials, order->signal_fd, measured, why);
    clear_hosts(hosts_dir);
    if (error) {
        char label[EXPERIMENT_LABEL_BYTES];
        hide_bar(running);
        if (error != AREG_ECANCELED)
            program_fail(error, "%s, repeat %u%s%s: %s", order->request.experiment->name, repeat,
                         order->request.experiment->sweep_count ? ", " : "",
                         experiment_label(order->request.experiment, point, label), why);
        return error;
    }
    char dir_why[WHY_TEXT_BYTES] = "out of memory";
    hide_bar(running);
    error = run_dir_add(&running->dir, finished, dir_why);
    if (error)
        program_fail(error, "%s", dir_why);
    else
        tell_trial(running, finished);
    return error;
}

/* Repeats are the outer loop, so that a busy minute on the machine does not distort all repeats of one point. */
static enum areg_error run_trials(struct running *running)
{
    const struct experiment *experiment = running->order->request.experiment;
    struct measurement *measured = calloc(TRIAL_GROUP_MAX, sizeof *measured);
    enum areg_error error = measured ? AREG_OK : AREG_ENOMEM;
    for (unsigned repeat = 0; !error && repeat < experiment->repeats; repeat++)
        for (unsigned point = 0; !error && point < experiment->point_count; point++) {
            if (run_dir_is_done(&running->dir, point, repeat))
                continue;
            show_bar(running, point);
            if (is_interrupted(running)) {
                error = AREG_ECANCELED;
                break;
            }
            error = experiment->backend == EXPERIMENT_SCALE ? run_scale_trial(running, point, repeat)
                                                            : run_trial(running, point, repeat, measured);
            for (unsigned group = 0; group < TRIAL_GROUP_MAX; group++)
                measurement_fini(&measured[group]);
        }
    hide_bar(running);
    free(measured);
    return error;
}

/* ---------------------------------------------------------------- the run */

/* Without Python or matplotlib the report is skipped, and the run still succeeds. */
static enum areg_error write_report(const struct running *running, bool *has_report)
{
    char html[LOCAL_PATH_BYTES];
    const char *const run_dirs[] = {running->dir.path};
    snprintf(html, sizeof html, "%s/report.html", running->dir.path);
    const int exit_code = report_write(&(struct report_order){run_dirs, 1, .has_plots = true, .html_path = html});
    *has_report = exit_code == EXIT_CODE_OK;
    if (exit_code == EXIT_CODE_OK)
        return AREG_OK;
    if (is_interrupted(running))
        return AREG_ECANCELED;
    if (exit_code != EXIT_CODE_UNAVAILABLE)
        return exit_code == EXIT_CODE_USAGE ? AREG_EINVAL : AREG_EIO;
    fprintf(stderr,
            "areg-lab: all results are written, but not drawn; to draw later: areg-lab plot %s && areg-lab report "
            "%s -o %s\n",
            escape_shell_word(running->dir.path).text, escape_shell_word(running->dir.path).text,
            escape_shell_word(html).text);
    return AREG_OK;
}

static enum areg_error run_and_report(struct running *running, struct experiment_outcome *outcome)
{
    char why[WHY_TEXT_BYTES];
    if (running->begun_with > 0 && !running->dir.is_complete && !running->order->is_quiet)
        fprintf(stderr, "areg-lab: continuing %s: %u of %u trials are done\n", running->dir.path, running->begun_with,
                running->trial_count);
    enum areg_error error = run_trials(running);
    outcome->done_count = running->dir.done_count;
    if (error)
        return error;
    if (!running->dir.is_complete)
        error = run_dir_complete(&running->dir, why);
    if (!error)
        error = run_dir_count_failed(&running->dir, &outcome->failed_count, why);
    if (error) {
        program_fail(error, "%s", why);
        return error;
    }
    return running->order->has_report ? write_report(running, &outcome->has_report) : AREG_OK;
}

/* The results of two places must not be mixed. A run without results may move, as after a mistake in its testbed. */
static enum areg_error settle_place(struct run_dir *dir, char why[WHY_TEXT_BYTES])
{
    struct manifest manifest;
    const enum areg_error error = manifest_read(dir->path, &manifest, why);
    if (error || manifest_has_same_place(&manifest, dir->request->experiment))
        return error;
    if (dir->done_count == 0)
        return manifest_write(dir, false, 0, why);
    return why_fail(why, AREG_EINVAL,
                    "the run in %.350s was begun with another testbed or backend; use those of its manifest.json, or "
                    "name another directory with -o",
                    dir->path);
}

enum areg_error experiment_run(const struct experiment_order *order, struct experiment_outcome *outcome)
{
    const struct experiment *experiment = order->request.experiment;
    struct running running = {
        .order = order,
        .has_bar = !order->is_quiet && isatty(STDERR_FILENO),
        .trial_count = experiment->point_count * experiment->repeats,
    };
    char why[WHY_TEXT_BYTES];
    *outcome = (struct experiment_outcome){.trial_count = running.trial_count};
    enum areg_error error = run_dir_open(&running.dir, order->dir, &order->request, why);
    if (!error && (error = settle_place(&running.dir, why)) != AREG_OK) {
        running.dir.done_count = 0; /* keeps run_dir_close() from rewriting the manifest */
        run_dir_close(&running.dir);
    }
    if (error) {
        program_fail(error, "%s", why);
        return error;
    }
    running.begun_with = running.dir.done_count;
    running.begun_ns = clock_now_ns();
    snprintf(outcome->dir, sizeof outcome->dir, "%s", running.dir.path);
    error = run_and_report(&running, outcome);
    run_dir_close(&running.dir);
    return error;
}
