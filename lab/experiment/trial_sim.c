/*
 * Runs a trial in the simulator: converts it to the options of sim/study.h, and the results to a measurement. Nothing
 * here depends on real time.
 */
#include "core/check.h"
#include "core/cli/file.h"
#include "core/minmax.h"
#include "lab/experiment/events.h"
#include "lab/experiment/trial.h"
#include "sim/study.h"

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
    _Static_assert((int)STUDY_WORDS_BYTES >= (int)TRIAL_WORDS_BYTES, "all words fit");
    *to = (struct study_event){.at_ns = event->at_ns, .kind = event->kind};
    snprintf(to->words, sizeof to->words, "%s", event->words);
    if (event->kind != STUDY_RECONFIGURE && (sscanf(event->host, "s%u", &to->host) != 1 || to->host-- == 0))
        to->host = UINT32_MAX - 1; /* invalid, so that study_check() reports it */
}

static void spell_out(const struct trial *trial, struct study_options *options)
{
    *options = (struct study_options){0};
    study_defaults(options);
    options->seed = trial->seed;
    options->code = trial->code;
    options->delta = trial->delta;
    options->host_count = trial->host_count;
    options->reader_count = trial->reader_count;
    options->writer_count = trial->writer_count;
    options->mixed_count = trial->mixed_count;
    options->read_percent = trial->read_percent;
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
    const enum load_kind kind = op->kind == CLIENT_GET ? LOAD_READ : LOAD_WRITE;
    struct load_tally *tally = &run->result->kinds[kind];
    struct trial_window *window = window_at(run, op->end_ns);
    const bool has_completed = op->error == AREG_OK || op->error == AREG_ENOTFOUND;
    histogram_add(&tally->latency_ns, op->end_ns - op->due_ns);
    tally->errors[op->error]++;
    histogram_add(&run->window_latencies[kind], op->end_ns - op->due_ns);
    window->op_counts[kind]++;
    window->failed_counts[kind] += !has_completed;
    if (!has_completed)
        return;
    run->sums[kind].op_count++;
    run->sums[kind].rounds += op->rounds;
    run->sums[kind].bytes_sent += op->payload_bytes_sent;
    run->sums[kind].bytes_received += op->payload_bytes_received;
}

static double ratio(uint64_t a, double b)
{
    return b > 0 ? (double)a / b : NAN;
}

static void sum_up(const struct sim_trial *run, const struct study_report *report)
{
    const struct trial *trial = run->trial;
    struct measurement *result = run->result;
    const double value_bytes = (double)trial->value_bytes;
    const double all_bytes = value_bytes * (double)trial->key_count;
    uint64_t op_count = 0;
    for (unsigned i = 0; i < LOAD_KIND_COUNT; i++) {
        const struct sums *sums = &run->sums[i];
        const double count = (double)sums->op_count;
        op_count += sums->op_count;
        result->rounds[i] = ratio(sums->rounds, count);
        result->sent_values[i] = ratio(sums->bytes_sent, count * value_bytes);
        const uint64_t received_bytes = sums->bytes_received + report->late_payload_bytes[i == LOAD_WRITE];
        result->received_values[i] = ratio(received_bytes, count * value_bytes);
    }
    result->seconds = (double)report->load_ns / 1e9;
    result->stored_values_max = ratio(report->stored_bytes_max, all_bytes);
    result->stored_values_rest = ratio(report->stored_bytes_rest, all_bytes);
    result->disk_values_rest = ratio(report->disk_bytes_rest, all_bytes);
    result->moved_values = ratio(report->moved_bytes, all_bytes);
    result->packets_per_op = ratio(report->packet_count, (double)op_count);
    result->overhead_bytes_per_op = ratio(report->header_bytes, (double)op_count);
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

enum areg_error trial_run_sim(const struct trial *trial, int interrupt_fd, struct measurement *result,
                              char why[WHY_TEXT_BYTES])
{
    struct study_options options;
    struct study_report report;
    struct sim_trial run = {.trial = trial, .result = result, .interrupt_fd = interrupt_fd};
    *result = (struct measurement){.window_ns = trial_window_ns(trial->duration_ns)};
    why[0] = 0;
    spell_out(trial, &options);
    _Static_assert((int)STUDY_WHY_BYTES <= (int)WHY_TEXT_BYTES && (int)STUDY_EVENT_MAX >= (int)TRIAL_EVENT_MAX,
                   "a study fits a trial");
    if (ablation_parse(trial->switched_off, &options.switched_off) != AREG_OK)
        return why_fail(why, AREG_EINVAL, "there is no optimisation \"%s\" that could be switched off",
                        trial->switched_off);
    if (study_check(&options, why) != AREG_OK)
        return AREG_EINVAL;
    const char *distribution = trial->distribution[0] ? trial->distribution : "uniform";
    if (key_choice_parse(distribution, trial->key_count, &run.keys) != AREG_OK)
        return why_fail(why, AREG_EINVAL, "there is no distribution \"%s\"", distribution);
    options.choose_key = choose_key;
    options.choose_key_arg = options.on_op_arg = options.is_canceled_arg = &run;
    options.on_op = note_op;
    options.is_canceled = interrupt_fd >= 0 ? is_interrupted : NULL;
    if (trial->history_path && !(options.history = fopen(trial->history_path, "we")))
        return why_fail_io(why, "cannot write", trial->history_path);
    run.window_latencies = calloc(LOAD_KIND_COUNT, sizeof *run.window_latencies);
    result->windows = calloc(TRIAL_WINDOW_MAX, sizeof *result->windows);
    CHECK(run.window_latencies && result->windows);
    study_run(&options, &report);
    close_window(&run);
    free(run.window_latencies);
    sum_up(&run, &report);
    tell_events(trial, &report, result);
    if (options.history && !file_close(options.history))
        return why_fail_io(why, "cannot write", trial->history_path);
    if (report.is_canceled)
        return AREG_ECANCELED;
    if (report.broken[0])
        return why_fail(why, AREG_ECORRUPT, "%s is broken: %.400s", report.broken, report.why);
    return AREG_OK;
}
