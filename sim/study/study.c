#include "sim/study/study.h"

#include "core/cluster/footprint.h"
#include "sim/study/layout.h"
#include "sim/study/study_inside.h"
#include "sim/study/study_words.h"

#include <stdlib.h>
#include <string.h>

/* These cannot be switched off for a code with directories: its replicas drop values only after a confirmation, and
 * its directories hold no fragments. */
#define LISTS_ALONE (1u << ABLATION_CONFIRM | 1u << ABLATION_TWO_STEP_GET_DATA)

static_assert((int)STUDY_HOST_MAX <= SIM_HOST_MAX && (int)STUDY_CLIENT_MAX == SIM_CLIENT_MAX &&
                  (int)STUDY_KEY_MAX == SIM_KEY_MAX && (int)STUDY_DEPTH_MAX == SIM_DEPTH_MAX &&
                  (int)STUDY_LOAD_MAX <= SIM_POOL_MAX,
              "the limits of a study must equal those of the simulator");

/* Time for all processes to connect and for hosts to register. */
#define SETTLE_NS (1 * SECOND)
/* Time to send confirmations and to trim superseded entries. */
#define REST_NS (REPLICA_GRACE_NS + 500 * MS)
/* The longest wait for storage to stop shrinking. A host that missed a change finds it after a minute. */
#define REST_LONGEST_NS (150 * SECOND)
/* The deadline of a change. A change that takes longer is waiting for hosts that are down. */
#define CHANGE_TIMEOUT_NS (120 * SECOND)
/* A time limit that excludes only the events of hosts that are paused for ever. */
#define NEVER_NS (UINT64_MAX - 1)
/* Cancellation is polled once in this many events. */
enum { CANCEL_EVENT_COUNT = 4096 };

static unsigned load_count(const struct study_options *options)
{
    return options->load_count > 0 ? options->load_count : 1;
}

/* ---------------------------------------------------------------- options */

void study_defaults(struct study_options *options)
{
    options->timeout_ns = 10 * SECOND;
    options->delay_min_ns = STUDY_DELAY_MIN_NS;
    options->delay_max_ns = STUDY_DELAY_MAX_NS;
    options->host_bandwidth_bytes_per_s = options->client_bandwidth_bytes_per_s = STUDY_BANDWIDTH_BYTES_PER_S;
    options->commit_min_ns = STUDY_COMMIT_MIN_NS;
    options->commit_max_ns = STUDY_COMMIT_MAX_NS;
    options->disk_bytes_per_s = STUDY_DISK_BYTES_PER_S;
    options->processing_ns = STUDY_PROCESSING_NS;
}

static enum areg_error check_event(const struct study_options *options, const struct study_event *event,
                                   char why[STUDY_WHY_BYTES])
{
    struct change change;
    if (event->kind != STUDY_RECONFIGURE) {
        snprintf(why, STUDY_WHY_BYTES, "there is no host s%u", event->host + 1);
        return event->host < options->host_count ? AREG_OK : AREG_EINVAL;
    }
    const enum areg_error error = study_words_read(event->words, &change, why);
    for (unsigned i = 0; i < change.host_count && !error; i++) {
        const struct host_change *host = &change.hosts[i];
        const struct host_id *id = host->kind == HOST_REMOVE ? &host->out : &host->in;
        if (study_words_host(options->host_count, id) == UINT32_MAX) {
            snprintf(why, STUDY_WHY_BYTES, "\"%.200s\": there is no host %s", event->words, id->text);
            return AREG_EINVAL;
        }
    }
    return error;
}

/* Whether the code has members that hold no values. */
static bool has_directories(struct code code)
{
    return code_is_possible(code) && voters_count(code_holders(code)) < code.n;
}

struct rule {
    bool is_wrong;
    const char *sentence;
};

static bool keeps_rules(const struct rule *rules, size_t count, char why[STUDY_WHY_BYTES])
{
    for (size_t i = 0; i < count; i++) {
        if (rules[i].is_wrong) {
            snprintf(why, STUDY_WHY_BYTES, "%s", rules[i].sentence);
            return false;
        }
    }
    return true;
}

static bool are_loads_valid(const struct study_options *options, char why[STUDY_WHY_BYTES])
{
    uint64_t client_count = 0;
    uint64_t key_count = 0;
    for (const struct study_options *load = options; load < options + load_count(options); load++) {
        client_count += study_client_count(load);
        key_count += load->key_count;
        const struct rule rules[] = {
            {study_client_count(load) < 1 || client_count > STUDY_CLIENT_MAX,
             "the number of clients is zero or too large: the simulator has 256 for all groups together"},
            {load->depth < 1 || load->depth > STUDY_DEPTH_MAX, "the depth is zero or too large"},
            {load->key_count < 1 || key_count > STUDY_KEY_MAX,
             "the number of registers is zero or too large: the simulator has 1024 for all groups together"},
            {load->value_bytes > AREG_VALUE_BYTES_MAX, "values are too large"},
            {load->read_percent > 100, "the share of reads is above 100 percent"},
            {load->timeout_ns < 1, "the timeout must be above zero"},
            {options->duration_ns == UINT64_MAX && load->op_count_max == UINT64_MAX,
             "the load needs a duration or a number of operations"},
        };
        if (!keeps_rules(rules, sizeof rules / sizeof rules[0], why))
            return false;
    }
    return true;
}

enum areg_error study_check(const struct study_options *options, char why[STUDY_WHY_BYTES])
{
    const struct rule rules[] = {
        {!code_is_possible(options->code), "the code is invalid"},
        {options->kind >= POOL_DECIDED && code_is_possible(options->code) && !code_can_decide(options->code),
         "a decided pool needs a repl, rs or ec code"},
        {options->delta > DELTA_MAX, "delta is too large"},
        {options->host_count < options->code.n, "too few hosts for the code"},
        {options->host_count > STUDY_HOST_MAX, "too many hosts for the simulator"},
        {options->load_count > STUDY_LOAD_MAX, "there are too many loads"},
        {options->shard_count > SHARD_COUNT_MAX / (options->has_pools ? load_count(options) : 1),
         "there are too many shards"},
        {options->delay_min_ns > options->delay_max_ns, "the minimum delay is above the maximum"},
        {options->commit_min_ns > options->commit_max_ns, "the minimum commit time is above the maximum"},
        {options->event_count > STUDY_EVENT_MAX, "there are too many events"},
        {has_directories(options->code) && options->switched_off & LISTS_ALONE,
         "confirm and two-step-get-data cannot be switched off for a code with directories"},
    };
    if (!keeps_rules(rules, sizeof rules / sizeof rules[0], why) || !are_loads_valid(options, why))
        return AREG_EINVAL;
    for (unsigned i = 0; i < options->event_count; i++)
        if (check_event(options, &options->events[i], why) != AREG_OK)
            return AREG_EINVAL;
    why[0] = 0;
    return AREG_OK;
}

/* ---------------------------------------------------------------- storage */

static void integrate_stored(struct study *study)
{
    study->stored_byte_ns += (double)study->stored_sum_bytes * (double)(study->sim->now_ns - study->stored_until_ns);
    study->stored_until_ns = study->sim->now_ns;
}

static void note_stored(struct study *study, uint32_t host_index)
{
    integrate_stored(study);
    const struct store_stats stats = host_stats(&study->sim->hosts[host_index]);
    study->stored_sum_bytes += stats.fragment_bytes - study->stored_bytes[host_index];
    study->stored_bytes[host_index] = stats.fragment_bytes;
    study->register_counts[host_index] = stats.register_count;
}

static uint64_t estimate_disk_bytes(const struct study *study)
{
    double bytes = 0;
    for (unsigned i = 0; i < STUDY_HOST_MAX; i++) {
        const uint64_t count = study->register_counts[i];
        const struct footprint fragment = {.key_bytes = FOOTPRINT_KEY_BYTES_USUAL,
                                           .value_bytes = count > 0 ? study->stored_bytes[i] / count : 0};
        bytes += (double)count * footprint_holder_bytes(&fragment, 1);
    }
    return (uint64_t)bytes;
}

static void note_commit(uint32_t host_index, void *arg)
{
    struct study *study = arg;
    note_stored(study, host_index);
    const bool is_loaded = study->phase == PHASE_LOAD || study->phase == PHASE_ENDING;
    if (is_loaded && study->stored_sum_bytes > study->report->stored_bytes_max)
        study->report->stored_bytes_max = study->stored_sum_bytes;
}

/* ---------------------------------------------------------------- events */

static void refuse(struct study_outcome *outcome, enum areg_error error, const char *why)
{
    outcome->error = error;
    outcome->end_ns = outcome->begin_ns;
    snprintf(outcome->why, sizeof outcome->why, "%s", why);
}

static uint32_t submit_change(struct study *study, const struct wish *wish, uint32_t expected)
{
    const struct change_request request = {
        .goal = RECONFIGURE_CHANGE, .wish = wish, .expected = expected, .timeout_ns = CHANGE_TIMEOUT_NS};
    return reconfigurer_submit(study->sim, study->client_count, &request);
}

/* Change all shards at the same time. */
static void reconfigure(struct study *study, unsigned event_index, struct study_outcome *outcome)
{
    struct sim *sim = study->sim;
    struct study_changes *changes = &study->changes[event_index];
    struct change change;
    char why[CHANGE_WHY_BYTES];
    CHECK(study_words_read(study->options->events[event_index].words, &change, why) == AREG_OK);
    change.is_forced = true;
    changes->first = changes->end = sim->changes.count;
    for (uint32_t shard = 0; shard < sim->cluster.shard_count; shard++) {
        const uint32_t number = sequence_last(sequence_find_shard(sim, shard));
        struct config wanted;
        struct voters renewed;
        if (change_apply(&change, &sim->configs[number]->config, NULL, &wanted, &renewed, why) != CHANGE_POSSIBLE) {
            refuse(outcome, AREG_EINVAL, why);
            return;
        }
        struct wish wish = reconfigurer_wish_of(sim, number);
        wish.code = wanted.code;
        wish.delta = wanted.delta;
        wish.count = wanted.member_count;
        for (unsigned i = 0; i < wish.count; i++)
            wish.hosts[i] = study_words_host(study->options->host_count, &wanted.members[i].id);
        changes->end = submit_change(study, &wish, number) + 1;
    }
}

/* Until the next event that resumes the host; for ever if there is none. */
static uint64_t paused_until_ns(const struct study *study, const struct study_event *pause)
{
    uint64_t until_ns = UINT64_MAX - study->begin_ns;
    for (unsigned i = 0; i < study->options->event_count; i++) {
        const struct study_event *event = &study->options->events[i];
        if (event->kind == STUDY_RESUME && event->host == pause->host && event->at_ns >= pause->at_ns &&
            event->at_ns < until_ns)
            until_ns = event->at_ns;
    }
    return study->begin_ns + until_ns;
}

static void do_event(struct study *study, unsigned event_index)
{
    const struct study_event *event = &study->options->events[event_index];
    struct study_outcome *outcome = &study->report->outcomes[event_index];
    struct sim *sim = study->sim;
    study->events_left--;
    outcome->begin_ns = outcome->end_ns = study_now_ns(study);
    outcome->error = AREG_OK;
    if (event->kind == STUDY_RECONFIGURE) {
        reconfigure(study, event_index, outcome);
        return;
    }
    const bool is_up = host_is_up(sim, event->host);
    const bool is_paused = sim->hosts[event->host].paused_until_ns > sim->now_ns;
    switch (event->kind) {
    case STUDY_KILL:
        if (is_up)
            host_crash(sim, event->host);
        else
            refuse(outcome, AREG_EINVAL, "the host is not running");
        note_stored(study, event->host); /* A commit in progress may have reached the disk. */
        break;
    case STUDY_START:
        if (!is_up)
            host_start(sim, event->host);
        else
            refuse(outcome, AREG_EINVAL, "the host is already running");
        break;
    case STUDY_PAUSE:
        if (is_up && !is_paused)
            sim->hosts[event->host].paused_until_ns = paused_until_ns(study, event);
        else
            refuse(outcome, AREG_EINVAL, "the host is not running");
        break;
    default: /* RESUME: the pause already ends at this time. */
        break;
    }
}

static void note_changes(struct study *study)
{
    for (unsigned i = 0; i < study->options->event_count; i++) {
        struct study_changes *changes = &study->changes[i];
        struct study_outcome *outcome = &study->report->outcomes[i];
        while (changes->first < changes->end && study->sim->changes.items[changes->first]->has_ended) {
            const struct sim_change *change = study->sim->changes.items[changes->first++];
            outcome->end_ns = u64_max(outcome->end_ns, change->end_ns - study->begin_ns);
            outcome->error = outcome->error ? outcome->error : change->error;
        }
    }
}

static void step(uint32_t what, uint32_t whom, void *arg)
{
    struct study *study = arg;
    switch ((enum study_step)what) {
    case STEP_SUBMIT:
        study_submit(study, whom);
        break;
    case STEP_ARRIVE:
        study_arrive(study, whom);
        break;
    case STEP_END:
        if (study->phase == PHASE_LOAD)
            study->phase = PHASE_ENDING;
        study_loads_miss(study);
        break;
    case STEP_EVENT:
        do_event(study, whom);
        break;
    }
}

/* ---------------------------------------------------------------- the run */

static bool is_stopped(struct study *study)
{
    const struct study_options *options = study->options;
    if (options->is_canceled && study->sim_report.event_count % CANCEL_EVENT_COUNT == 0 && !study->report->is_canceled)
        study->report->is_canceled = options->is_canceled(options->is_canceled_arg);
    return study->sim->is_broken || study->report->is_canceled;
}

static bool one_step(struct study *study, uint64_t until_ns)
{
    if (is_stopped(study) || !sim_step(study->sim, until_ns))
        return false;
    if (study->sim->changes.count > 0)
        note_changes(study);
    return true;
}

static void idle(struct study *study, uint64_t for_ns)
{
    const uint64_t until_ns = study->sim->now_ns + for_ns;
    while (one_step(study, until_ns))
        ;
    if (!is_stopped(study))
        study->sim->now_ns = until_ns;
}

/* Wait until hosts have deleted superseded entries and retired configurations. */
static void rest(struct study *study)
{
    const uint64_t until_ns = study->sim->now_ns + REST_LONGEST_NS;
    uint64_t before_bytes;
    do {
        before_bytes = study->stored_sum_bytes;
        idle(study, REST_NS);
    } while (study->stored_sum_bytes < before_bytes && study->sim->now_ns < until_ns && !is_stopped(study));
}

static struct sim *create(struct study *study)
{
    const struct study_options *options = study->options;
    struct sim_layout layout = {0};
    unsigned depth = 0;
    for (unsigned i = 0; i < study->load_count; i++) {
        layout.key_counts[options->has_pools ? i : 0] += options[i].key_count;
        depth = (unsigned)u64_max(depth, options[i].depth);
    }
    bool changes = options->host_count > options->code.n || options->has_pools;
    for (unsigned i = 0; i < options->event_count; i++)
        changes |= options->events[i].kind == STUDY_RECONFIGURE;
    const struct sim_options sim_options = {
        .seed = options->seed,
        .pool = options->kind >= POOL_DECIDED ? SIM_POOL_DECIDED : SIM_POOL_PLAIN,
        .is_transactional = options->kind >= POOL_TRANSACTIONAL,
        .pool_count = options->has_pools ? study->load_count : 1,
        .shard_count = options->shard_count,
        .code = options->code,
        .host_count = options->code.n,
        .spare_count = options->host_count - options->code.n,
        .has_spares = true,
        .has_delta = true,
        .delta = options->delta,
        .client_count = study->client_count,
        .depth = depth,
        .reconfigurer_count = changes,
        .key_count = study->key_count,
        .op_count = 1,
        .value_bytes_max = AREG_VALUE_BYTES_MAX,
        .has_faults = true,
        .faults = changes ? UINT32_C(1) << FAULT_RECONFIG : 0,
    };
    struct sim *sim = sim_create_laid_out(&sim_options, &layout, &study->sim_report);
    sim->nemesis.is_over = true; /* No random reconfigurations. */
    sim->weather =
        (struct weather){.delay = options->delay_min_ns < options->delay_max_ns ? DELAY_UNIFORM : DELAY_CONSTANT,
                         .delay_min_ns = options->delay_min_ns,
                         .delay_max_ns = options->delay_max_ns};
    sim->capacity = (struct capacity){.host_bytes_per_s = options->host_bandwidth_bytes_per_s,
                                      .client_bytes_per_s = options->client_bandwidth_bytes_per_s,
                                      .disk_bytes_per_s = options->disk_bytes_per_s,
                                      .processing_ns = options->processing_ns};
    sim->queue_max = QUEUE_MESSAGE_COUNT_MAX;
    for (uint32_t i = 0; i < sim->host_count; i++) {
        const uint64_t more_ns = i == 0 ? options->slow_disk_ns : 0;
        sim->hosts[i].disk_min_ns = options->commit_min_ns + more_ns;
        sim->hosts[i].disk_max_ns = options->commit_max_ns + more_ns;
    }
    sim->on_done = study_note_end;
    sim->on_done_arg = study;
    study->listener = (struct listener){.on_event = step,
                                        .on_request = study_note_request,
                                        .on_reply = study_note_reply,
                                        .on_commit = note_commit,
                                        .arg = study};
    sim->listener = &study->listener;
    return sim;
}

static void fill(struct study *study)
{
    study_loads_begin(study);
    while (!study_loads_are_over(study))
        if (!one_step(study, NEVER_NS))
            return;
    for (uint32_t i = 0; i < study->sim->op_count; i++)
        if (study->sim->ops[i].error != AREG_OK)
            broken(study->sim, "liveness", "a register cannot be written before the load begins: %s",
                   error_name(study->sim->ops[i].error));
}

static void begin_load(struct study *study)
{
    const struct study_options *options = study->options;
    study->begin_ns = study->sim->now_ns;
    study->phase = PHASE_LOAD;
    study->stored_byte_ns = 0;
    study->stored_until_ns = study->begin_ns;
    study->report->stored_bytes_max = study->stored_sum_bytes;
    if (options->duration_ns != UINT64_MAX)
        study_push(study, study->begin_ns + options->duration_ns, STEP_END, 0);
    for (unsigned i = 0; i < options->event_count; i++)
        study_push(study, study->begin_ns + options->events[i].at_ns, STEP_EVENT, i);
    study_loads_begin(study);
}

static void run_load(struct study *study)
{
    const struct sim_report *counts = &study->sim_report;
    const struct sim_report before = *counts;
    struct study_report *report = study->report;
    while (!study_loads_are_over(study) && one_step(study, NEVER_NS))
        ;
    integrate_stored(study);
    report->stored_bytes_mean =
        study_now_ns(study) > 0 ? study->stored_byte_ns / (double)study_now_ns(study) : (double)study->stored_sum_bytes;
    report->packet_count = counts->network_packet_count - before.network_packet_count;
    report->header_bytes = counts->network_header_bytes - before.network_header_bytes;
    report->payload_bytes = counts->network_payload_bytes - before.network_payload_bytes;
    while ((study->events_left > 0 || study->sim->changes.open_count > 0) && one_step(study, NEVER_NS))
        ;
    study->phase = PHASE_OVER;
}

static void print_history(const struct sim *sim, const struct study_load *load)
{
    for (const struct sim_op *op = sim->ops; op < sim->ops + sim->op_count; op++) {
        bool is_wanted;
        const struct history_op printed = workload_history_op(op, &is_wanted);
        const struct sim_key *key = &sim->keys[op->key_index];
        if (is_wanted && op->key_index - load->key_first < load->options->key_count)
            history_print(load->options->history, &printed, key->text, key->text_bytes);
    }
}

/* Give a load the common figures of the first report. */
static void share_report(const struct study *study, struct study_report *report)
{
    struct study_report shared = *study->report;
    shared.load_ns = report->load_ns;
    shared.op_count = report->op_count;
    memcpy(shared.late_payload_bytes, report->late_payload_bytes, sizeof shared.late_payload_bytes);
    *report = shared;
}

static void conclude(struct study *study)
{
    struct study_report *report = study->report;
    struct sim *sim = study->sim;
    const struct sim_reconfigurations *changes = &study->sim_report.reconfigurations;
    if (!is_stopped(study))
        sim_check_history(sim);
    snprintf(report->broken, sizeof report->broken, "%s", study->sim_report.broken);
    snprintf(report->why, sizeof report->why, "%s", study->sim_report.why);
    report->digest = sim->digest;
    report->event_count = study->sim_report.event_count;
    report->stored_bytes_rest = study->stored_sum_bytes;
    report->disk_bytes_rest = estimate_disk_bytes(study);
    report->moved_bytes = changes->bytes_moved;
    report->moved_count = changes->registers_moved;
    report->admin_bytes = study->sim_report.admin_payload_bytes;
    report->configuration = sim->sequence->base;
    for (const struct study_load *load = study->loads; load < study->loads + study->load_count; load++) {
        share_report(study, load->report);
        if (load->options->history)
            print_history(sim, load);
    }
}

struct study *study_open(const struct study_options *options, struct study_report *reports)
{
    char why[STUDY_WHY_BYTES];
    CHECK(study_check(options, why) == AREG_OK);
    struct study *study = calloc(1, sizeof *study);
    CHECK(study != NULL);
    study->options = options;
    study->report = reports;
    study->load_count = load_count(options);
    study->events_left = options->event_count;
    study_loads_init(study);
    ablation_set(options->switched_off);
    study->sim = create(study);
    idle(study, SETTLE_NS);
    fill(study);
    rest(study);
    if (!is_stopped(study))
        begin_load(study);
    return study;
}

void study_close(struct study *study)
{
    conclude(study);
    sim_destroy(study->sim);
    ablation_set(0);
    study_loads_fini(study);
    free(study);
}

void study_run(const struct study_options *options, struct study_report *reports)
{
    struct study *study = study_open(options, reports);
    if (!is_stopped(study))
        run_load(study);
    if (!is_stopped(study))
        rest(study);
    study_close(study);
}

/* ---------------------------------------------------------------- step by step */

bool study_pass(struct study *study, uint64_t time_ns)
{
    idle(study, time_ns);
    return !is_stopped(study);
}

static const struct sequence *sequence_of_load(const struct study *study, unsigned load_index)
{
    return study->sim->keys[study->loads[load_index].key_first].sequence;
}

struct study_pool study_pool(const struct study *study, unsigned load_index)
{
    const struct sequence *sequence = sequence_of_load(study, load_index);
    const struct sim_change *change = study->loads[load_index].recoding;
    return (struct study_pool){.code = study->sim->configs[sequence_base(sequence)]->config.code,
                               .is_changing = (change && !change->has_ended) || sequence->base + 1 < sequence->count,
                               .is_exhausted = sequence->config_count + 4 > CONFIG_COUNT_MAX};
}

void study_recode(struct study *study, unsigned load_index, struct code code)
{
    const struct study_pool pool = study_pool(study, load_index);
    CHECK(study->options->has_pools && !pool.is_changing && !pool.is_exhausted && code.n <= study->options->host_count);
    const uint32_t number = sequence_base(sequence_of_load(study, load_index));
    struct wish wish = reconfigurer_wish_of(study->sim, number);
    wish.code = code;
    wish.count = code.n;
    for (unsigned i = 0; i < wish.count; i++)
        wish.hosts[i] = i;
    const uint32_t change_index = submit_change(study, &wish, number);
    study->loads[load_index].recoding = study->sim->changes.items[change_index];
}
