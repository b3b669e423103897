/*
 * Runs a trial in the simulator: converts it to the options of sim/study/study.h, and the results to a measurement.
 * Nothing here depends on real time.
 */
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/cli/file.h"
#include "lab/experiment/events.h"
#include "lab/experiment/trial.h"
#include "sim/study/study.h"

#include <math.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

struct sums {
    uint64_t op_count; /* successful operations */
    uint64_t rounds;
    uint64_t bytes_sent;
    uint64_t bytes_received;
};

/* The state of one group. */
struct sim_trial {
    const struct trial *trial;
    struct measurement *result;
    struct key_choice keys;
    struct sums sums[LOAD_KIND_COUNT];
    struct histogram *window_latencies; /* by kind, of the last window */
    int interrupt_fd;
};

/* ---------------------------------------------------------------- options */

static bool is_interrupted(void *arg)
{
    const struct sim_trial *run = arg;
    struct pollfd poll_fd = {.fd = run->interrupt_fd, .events = POLLIN};
    return poll(&poll_fd, 1, 0) == 1;
}

static uint64_t choose_key(uint64_t turn, struct random_source *random, void *arg)
{
    const struct sim_trial *run = arg;
    return key_choice_next(&run->keys, turn, random);
}

static void spell_event(const struct trial_event *event, struct study_event *to)
{
    static_assert((int)STUDY_WORDS_BYTES >= (int)TRIAL_WORDS_BYTES, "all words fit");
    *to = (struct study_event){.at_ns = event->at_ns, .kind = event->kind};
    snprintf(to->words, sizeof to->words, "%s", event->words);
    if (event->kind != STUDY_RECONFIGURE && (sscanf(event->host, "s%u", &to->host) != 1 || to->host-- == 0))
        to->host = UINT32_MAX - 1; /* invalid, so that study_check() reports it */
}

static void spell_out(const struct trial *trial, struct study_options *options)
{
    *options = (struct study_options){0};
    study_defaults(options);
    options->load_count = trial_load_count(trial);
    options->seed = trial->seed;
    options->code = trial->code;
    options->delta = trial->delta;
    options->host_count = trial->host_count;
    options->kind = trial_has_objects(trial) ? POOL_PLAIN : trial_pool_kind(trial);
    options->shard_count = trial->shard_count;
    options->reader_count = trial->reader_count;
    options->writer_count = trial->writer_count;
    options->mixed_count = trial->mixed_count;
    options->read_percent = trial->read_percent;
    options->is_updating = trial->is_updating;
    options->due_ns = trial->hides_due ? 0 : trial->due_ns;
    options->depth = trial->depth;
    options->key_count = trial->key_count < UINT32_MAX ? (unsigned)trial->key_count : UINT32_MAX;
    options->value_bytes = trial->value_bytes;
    options->rate_hz = trial->rate_hz;
    options->duration_ns = trial->duration_ns;
    options->op_count_max = trial->op_count_max;
    if (trial->delay_max_ns > 0) {
        options->delay_min_ns = trial->delay_min_ns;
        options->delay_max_ns = trial->delay_max_ns;
    }
    options->host_bandwidth_bytes_per_s = trial->bandwidth_bytes_per_s;
    options->client_bandwidth_bytes_per_s = 0;
    options->processing_ns = trial->processing_ns;
    options->slow_disk_ns = trial->slow_disk_ns;
    if (trial->disk_bytes_per_s > 0)
        options->disk_bytes_per_s = trial->disk_bytes_per_s;
    if (!trial->syncs)
        options->commit_min_ns = options->commit_max_ns = options->disk_bytes_per_s = 0;
    options->event_count = trial->event_count;
    for (unsigned i = 0; i < trial->event_count; i++)
        spell_event(&trial->events[i], &options->events[i]);
}

/* ---------------------------------------------------------------- results */

static void close_window(struct sim_trial *run)
{
    struct measurement *result = run->result;
    if (result->window_count == 0)
        return;
    struct trial_window *window = &result->windows[result->window_count - 1];
    for (unsigned i = 0; i < LOAD_KIND_COUNT; i++) {
        window->p50_ns[i] = histogram_quantile(&run->window_latencies[i], 50000);
        window->p99_ns[i] = histogram_quantile(&run->window_latencies[i], 99000);
        run->window_latencies[i] = (struct histogram){0};
    }
}

/* The window that contains `at_ns`. Times beyond the last possible window count towards that window. */
static struct trial_window *window_at(struct sim_trial *run, uint64_t at_ns)
{
    struct measurement *result = run->result;
    const uint64_t index = u64_min(at_ns / result->window_ns, TRIAL_WINDOW_MAX - 1);
    while (result->window_count <= index) {
        close_window(run);
        result->windows[result->window_count++] = (struct trial_window){0};
    }
    return &result->windows[index];
}

static void note_op(const struct study_op *op, void *arg)
{
    struct sim_trial *run = arg;
    const enum load_kind kind = op->is_update ? LOAD_UPDATE : op->kind == CLIENT_GET ? LOAD_READ : LOAD_WRITE;
    struct load_tally *tally = &run->result->kinds[kind];
    struct trial_window *window = window_at(run, op->end_ns);
    const bool has_completed = op->error == AREG_OK || op->error == AREG_ENOTFOUND || op->error == AREG_ESTALE;
    histogram_add(&tally->latency_ns, op->end_ns - op->due_ns);
    tally->errors[op->error]++;
    histogram_add(&run->window_latencies[kind], op->end_ns - op->due_ns);
    window->op_counts[kind]++;
    window->ok_counts[kind] += has_completed && op->error != AREG_ESTALE;
    window->failed_counts[kind] += !has_completed;
    if (!has_completed)
        return;
    tally->on_time_count +=
        run->trial->due_ns > 0 && op->error != AREG_ESTALE && op->end_ns - op->due_ns <= run->trial->due_ns;
    run->sums[kind].op_count++;
    run->sums[kind].rounds += op->rounds;
    run->sums[kind].bytes_sent += op->payload_bytes_sent;
    run->sums[kind].bytes_received += op->payload_bytes_received;
}

static double ratio(uint64_t a, double b)
{
    return b > 0 ? (double)a / b : NAN;
}

/* What all groups have stored and done. */
struct totals {
    double data_bytes;
    uint64_t op_count;
};

static struct totals total_of(const struct sim_trial *runs)
{
    struct totals totals = {0};
    for (const struct sim_trial *run = runs; run < runs + trial_load_count(runs->trial); run++) {
        totals.data_bytes += (double)run->trial->value_bytes * (double)run->trial->key_count;
        for (unsigned i = 0; i < LOAD_KIND_COUNT; i++)
            totals.op_count += run->sums[i].op_count;
    }
    return totals;
}

static void sum_up(const struct sim_trial *run, const struct study_report *report, struct totals totals)
{
    static_assert(LOAD_READ == 0 && LOAD_WRITE == 1 && LOAD_UPDATE == 2, "the order of late_payload_bytes");
    struct measurement *result = run->result;
    const double value_bytes = (double)run->trial->value_bytes;
    const double all_bytes = totals.data_bytes;
    for (unsigned i = 0; i < LOAD_KIND_COUNT; i++) {
        const struct sums *sums = &run->sums[i];
        const double count = (double)sums->op_count;
        result->rounds[i] = ratio(sums->rounds, count);
        result->sent_values[i] = ratio(sums->bytes_sent, count * value_bytes);
        const uint64_t received_bytes = sums->bytes_received + (i <= LOAD_UPDATE ? report->late_payload_bytes[i] : 0);
        result->received_values[i] = ratio(received_bytes, count * value_bytes);
    }
    result->seconds = (double)report->load_ns / 1e9;
    result->stored_values_max = ratio(report->stored_bytes_max, all_bytes);
    result->stored_values_mean = ratio((uint64_t)llround(report->stored_bytes_mean), all_bytes);
    result->stored_values_rest = ratio(report->stored_bytes_rest, all_bytes);
    result->disk_values_rest = ratio(report->disk_bytes_rest, all_bytes);
    result->moved_values = ratio(report->moved_bytes, all_bytes);
    result->packets_per_op = ratio(report->packet_count, (double)totals.op_count);
    result->overhead_bytes_per_op = ratio(report->header_bytes, (double)totals.op_count);
    result->client_cpu_us_per_op = result->hosts_cpu_us_per_op = NAN;
    result->configuration_max = report->configuration;
}

static void tell_events(const struct trial *trial, const struct study_report *report, struct measurement *result)
{
    for (unsigned i = 0; i < trial->event_count; i++) {
        const struct trial_event *event = &trial->events[i];
        const struct study_outcome *outcome = &report->outcomes[i];
        struct trial_note *note = &result->notes[result->note_count++];
        note->begin_ns = outcome->begin_ns;
        note->end_ns = outcome->end_ns;
        note->has_failed = outcome->error != AREG_OK;
        snprintf(note->text, sizeof note->text, "%s %s%s%s", event_kind_name(event->kind),
                 event->kind == STUDY_RECONFIGURE ? event->words : event->host, outcome->error ? ": " : "",
                 outcome->why[0]  ? outcome->why
                 : outcome->error ? areg_strerror(outcome->error)
                                  : "");
    }
}

/* ---------------------------------------------------------------- the run */

/* Prepare one group. Even after an error, it needs close_group(). */
static enum areg_error open_group(struct sim_trial *run, struct study_options *options, char why[WHY_TEXT_BYTES])
{
    const struct trial *trial = run->trial;
    const char *distribution = trial->distribution[0] ? trial->distribution : "uniform";
    if (key_choice_parse(distribution, trial->key_count, &run->keys) != AREG_OK)
        return why_fail(why, AREG_EINVAL, "there is no distribution \"%s\"", distribution);
    options->choose_key = choose_key;
    options->choose_key_arg = options->on_op_arg = options->is_canceled_arg = run;
    options->on_op = note_op;
    options->is_canceled = run->interrupt_fd >= 0 ? is_interrupted : NULL;
    if (trial->history_path && !(options->history = fopen(trial->history_path, "we")))
        return why_fail_io(why, "cannot write", trial->history_path);
    run->window_latencies = calloc(LOAD_KIND_COUNT, sizeof *run->window_latencies);
    run->result->windows = calloc(TRIAL_WINDOW_MAX, sizeof *run->result->windows);
    CHECK(run->window_latencies && run->result->windows);
    return AREG_OK;
}

/* False: its history could not be written. */
static bool close_group(struct sim_trial *run, const struct study_options *options)
{
    close_window(run);
    free(run->window_latencies);
    return !options->history || file_close(options->history);
}

static enum areg_error run_study(const struct sim_trial *runs, const struct study_options *options,
                                 char why[WHY_TEXT_BYTES])
{
    struct study_report *reports = calloc(options->load_count, sizeof *reports);
    CHECK(reports != NULL);
    study_run(options, reports);
    for (unsigned i = 0; i < options->load_count; i++)
        sum_up(&runs[i], &reports[i], total_of(runs));
    tell_events(runs->trial, reports, runs->result);
    enum areg_error error = reports->is_canceled ? AREG_ECANCELED : AREG_OK;
    if (!error && reports->broken[0])
        error = why_fail(why, AREG_ECORRUPT, "%s is broken: %.400s", reports->broken, reports->why);
    free(reports);
    return error;
}

enum areg_error trial_run_sim(const struct trial *trial, int interrupt_fd, struct measurement *result,
                              char why[WHY_TEXT_BYTES])
{
    static_assert((int)STUDY_WHY_BYTES <= (int)WHY_TEXT_BYTES && (int)STUDY_EVENT_MAX >= (int)TRIAL_EVENT_MAX &&
                      (int)STUDY_LOAD_MAX >= (int)TRIAL_GROUP_MAX,
                  "a study fits a trial");
    const unsigned count = trial_load_count(trial);
    struct sim_trial runs[TRIAL_GROUP_MAX];
    struct study_options *options = calloc(count, sizeof *options);
    CHECK(options != NULL);
    for (unsigned i = 0; i < count; i++) {
        result[i] = (struct measurement){.window_ns = trial_window_ns(trial)};
        runs[i] = (struct sim_trial){.trial = &trial[i], .result = &result[i], .interrupt_fd = interrupt_fd};
        spell_out(&trial[i], &options[i]);
    }
    why[0] = 0;
    enum areg_error error = AREG_OK;
    if (ablation_parse(trial->switched_off, &options->switched_off) != AREG_OK)
        error = why_fail(why, AREG_EINVAL, "there is no optimisation \"%s\" that could be switched off",
                         trial->switched_off);
    if (!error)
        error = study_check(options, why);
    for (unsigned i = 0; i < count && !error; i++)
        error = open_group(&runs[i], &options[i], why);
    if (!error)
        error = run_study(runs, options, why);
    for (unsigned i = 0; i < count; i++)
        if (!close_group(&runs[i], &options[i]) && !error)
            error = why_fail_io(why, "cannot write", trial[i].history_path);
    free(options);
    return error;
}
