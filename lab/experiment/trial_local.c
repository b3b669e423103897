/*
 * Runs a trial with real processes. Hosts run in the trial's directory, behind a relay if messages are to be delayed.
 * Clients run in this process, and faults are injected with signals. No started process outlives this program, however
 * it ends.
 */
#include "core/check.h"
#include "core/cli/file.h"
#include "core/cluster.h"
#include "core/os/clock.h"
#include "lab/cluster/local_hosts.h"
#include "lab/cluster/relay.h"
#include "lab/experiment/columns.h"
#include "lab/experiment/events.h"
#include "lab/experiment/trial.h"
#include "lab/experiment/trial_watch.h"
#include "lab/program.h"

#include <errno.h>
#include <math.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define MS UINT64_C(1000000)

enum {
    START_WAIT_MS = 20000,
    END_WAIT_MS = 5000,
    CHANGE_WAIT_MS = 60000, /* for a reconfiguration that is still running when the load ends */
    REST_LOOK_MS = 1000,
    REST_PAUSE_MS = 50,
    REST_STILL_MS = 1000, /* storage is at rest when it has not shrunk for this long */
    REST_WAIT_MS = 4000,
    /* Hosts count whole pages, so less than this for each host says nothing about the space of a register. */
    DISK_BYTES_MIN = 32 << 10,
    CHANGE_ARGUMENT_MAX = TRIAL_WORDS_BYTES / 2 + 16,
};

_Static_assert((int)LOAD_WHY_BYTES <= (int)WHY_TEXT_BYTES, "the messages of the load fit");

/* What clients do, in the order of their indices. */
enum duty { DUTY_READ, DUTY_WRITE, DUTY_MIXED, DUTY_COUNT };

struct local_group {
    const struct trial *trial;
    struct measurement *result;
    char prefix[TRIAL_GROUP_NAME_BYTES + 1];
    FILE *history;
    struct load_counters counters_before[DUTY_COUNT];
    struct load_counters counters[DUTY_COUNT];
};

struct local_trial {
    const struct trial *trial; /* of the first group, like `result` */
    struct measurement *result;
    unsigned group_count;
    struct local_group groups[TRIAL_GROUP_MAX];
    struct load *loads[TRIAL_GROUP_MAX];
    int interrupt_fd;
    char *why;
    char aregd[PATH_MAX];
    char reconfig[PATH_MAX];
    struct local_cluster cluster;
    bool has_cluster;
    struct relay *relay;
    char *seeds;
    struct trial_watch *watch;
    double empty_host_bytes; /* what a host uses of its disk before the load; NAN: unknown */
    uint64_t begin_ns;
    /* Readings from before the load, and the CPU time of hosts killed since. */
    uint64_t client_cpu_before_ns;
    uint64_t hosts_cpu_before_ns;
    uint64_t hosts_cpu_lost_ns;
    /* Events. */
    unsigned next_event;
    uint64_t silent_hosts; /* killed or paused, a bit for each */
    struct process change; /* the running areg-reconfig */
    int change_fd;         /* -1: none is running */
    unsigned change_note;
    uint64_t moved_bytes;
    unsigned finalized_count;
};

/* Wait up to `wait_ms` for `fd` to become readable. AREG_ECANCELED if the trial is interrupted. */
static enum areg_error await(struct local_trial *run, int fd, uint32_t wait_ms, bool *is_there)
{
    struct pollfd fds[2] = {{.fd = fd, .events = POLLIN}, {.fd = run->interrupt_fd, .events = POLLIN}};
    poll(fds, 2, (int)wait_ms);
    *is_there = fds[0].revents != 0;
    return fds[1].revents ? why_fail(run->why, AREG_ECANCELED, "interrupted") : AREG_OK;
}

/* ---------------------------------------------------------------- the cluster */

static enum areg_error start_relay(struct local_trial *run)
{
    const struct trial *trial = run->trial;
    struct relay_route routes[TRIAL_HOST_MAX];
    if (trial->delay_max_ns == 0 && trial->bandwidth_bytes_per_s == 0)
        return AREG_OK;
    for (unsigned i = 0; i < run->cluster.host_count; i++) {
        uint16_t listen_port;
        if (!local_cluster_listen_apart(&run->cluster, i, &listen_port))
            return why_fail(run->why, AREG_EIO, "no free port on 127.0.0.1");
        const char *colon = strrchr(run->cluster.hosts[i].address, ':');
        routes[i] = (struct relay_route){.from_port = (uint16_t)strtoul(colon + 1, NULL, 10), .to_port = listen_port};
    }
    const struct relay_options options = {
        .routes = routes,
        .route_count = run->cluster.host_count,
        .delay_min_ns = trial->delay_min_ns,
        .delay_max_ns = trial->delay_max_ns,
        .bytes_per_s = trial->bandwidth_bytes_per_s,
        .seed = trial->seed,
    };
    return relay_create(&run->relay, &options, run->why);
}

static enum areg_error start_cluster(struct local_trial *run)
{
    const struct trial *trial = run->trial;
    const struct local_options options = {
        .host_count = trial->host_count,
        .code = trial->code,
        .delta = trial->delta,
        .is_decided = strcmp(trial->pool, pool_kind_name(false, false)) != 0,
        .is_transactional = strcmp(trial->pool, pool_kind_name(true, true)) == 0,
        .shard_count = trial->shard_count,
        .sync = trial->syncs ? "batch" : "none",
        .aregd = run->aregd,
    };
    if (!program_find("aregd", run->aregd) || !program_find("areg-reconfig", run->reconfig))
        return why_fail(run->why, AREG_EINVAL, "aregd or areg-reconfig was found neither beside areg-lab nor in PATH");
    enum areg_error error = local_cluster_create(&run->cluster, trial->dir, &options, END_WAIT_MS, run->why);
    if (error)
        return error;
    run->has_cluster = true;
    run->cluster.bond = PROCESS_ENDS_WITH_US;
    error = start_relay(run);
    if (error)
        return error;
    unsigned failed_index;
    /* The relay has already bound its ports, so a start with a relay cannot retry with other ports. */
    error = run->relay
                ? local_hosts_start(&run->cluster, NULL, START_WAIT_MS, run->interrupt_fd, &failed_index, run->why)
                : local_hosts_start_new(&run->cluster, &options, START_WAIT_MS, run->interrupt_fd, run->why);
    if (error)
        return error;
    run->seeds = local_cluster_seeds(&run->cluster, NULL);
    return run->seeds ? AREG_OK : why_fail(run->why, AREG_ENOMEM, "out of memory");
}

static uint64_t hosts_cpu_ns(const struct local_trial *run)
{
    uint64_t sum_ns = 0;
    for (unsigned i = 0; i < run->cluster.host_count; i++)
        sum_ns += process_cpu_ns(run->cluster.hosts[i].process);
    return sum_ns;
}

static uint64_t client_cpu_ns(const struct local_trial *run)
{
    return clock_read_ns(CLOCK_PROCESS_CPUTIME_ID) - (run->relay ? relay_cpu_ns(run->relay) : 0);
}

/* ---------------------------------------------------------------- the load */

static enum areg_error start_load(struct local_trial *run, struct local_group *group, struct load **load)
{
    const struct trial *trial = group->trial;
    snprintf(group->prefix, sizeof group->prefix, "%s%s", trial->group, trial->group[0] ? "/" : "");
    struct load_options options = trial_load_options(trial);
    options.where = run->seeds;
    options.prefix = group->prefix;
    if (trial->history_path && !(group->history = fopen(trial->history_path, "we")))
        return why_fail_io(run->why, "cannot write", trial->history_path);
    options.history = group->history;
    enum areg_error error = load_create(load, &options, run->why);
    if (error)
        return error;
    for (bool is_filled = false; !is_filled;) {
        error = await(run, load_fd(*load), 1000, &is_filled);
        if (error)
            return error;
    }
    return load_fill_outcome(*load, run->why);
}

/* ---------------------------------------------------------------- changes of configuration */

static uint64_t since_begin_ns(const struct local_trial *run)
{
    return clock_now_ns() - run->begin_ns;
}

static struct trial_note *begin_note(struct local_trial *run, const struct trial_event *event)
{
    CHECK(run->result->note_count < 2 * TRIAL_EVENT_MAX);
    struct trial_note *note = &run->result->notes[run->result->note_count++];
    note->begin_ns = note->end_ns = since_begin_ns(run);
    event_print(event, note->text);
    return note;
}

static void fail_note(struct trial_note *note, const char *why)
{
    const size_t used = strlen(note->text);
    note->has_failed = true;
    snprintf(note->text + used, sizeof note->text - used, ": failed: %.*s", (int)strcspn(why, "\n"), why);
}

static void print_change_log(const struct local_trial *run, char path[LOCAL_PATH_BYTES])
{
    snprintf(path, LOCAL_PATH_BYTES, "%s/change-%u.log", run->cluster.dir, run->change_note);
}

/* Start areg-reconfig apply, which takes the hosts' addresses from genesis. */
static enum areg_error begin_change(struct local_trial *run, const struct trial_event *event)
{
    char log[LOCAL_PATH_BYTES];
    char plans[LOCAL_PATH_BYTES];
    char words[TRIAL_WORDS_BYTES];
    char *arguments[CHANGE_ARGUMENT_MAX] = {run->reconfig, (char[]){"apply"}};
    unsigned count = 2;
    char *left = words;
    snprintf(words, sizeof words, "%s", event->words);
    for (char *word; (word = strsep(&left, " "));)
        if (word[0])
            arguments[count++] = word;
    snprintf(plans, sizeof plans, "%s/plans", run->cluster.dir);
    char *const flags[] = {(char[]){"--json"}, (char[]){"--seeds"}, run->seeds, (char[]){"--plans"}, plans};
    for (unsigned i = 0; i < sizeof flags / sizeof flags[0]; i++)
        arguments[count++] = flags[i];
    CHECK(count < CHANGE_ARGUMENT_MAX);
    run->change_note = run->result->note_count;
    begin_note(run, event);
    print_change_log(run, log);
    if (process_spawn(arguments, log, PROCESS_ENDS_WITH_US, &run->change, &run->change_fd) != AREG_OK)
        return why_fail(run->why, AREG_EIO, "areg-reconfig cannot be started");
    return AREG_OK;
}

static void end_change(struct local_trial *run)
{
    static const char bytes_name[] = "\"bytes\":";
    char log[LOCAL_PATH_BYTES];
    size_t log_bytes;
    int status = -1;
    struct trial_note *note = &run->result->notes[run->change_note];
    close(run->change_fd);
    run->change_fd = -1;
    while (waitpid(run->change.pid, &status, 0) < 0 && errno == EINTR) {
    }
    note->end_ns = since_begin_ns(run);
    print_change_log(run, log);
    char *text = file_read(log, SIZE_MAX, &log_bytes);
    const char *said = text ? text : "";
    const char *bytes = strstr(said, "\"results\":"); /* one for each shard */
    while (bytes && (bytes = strstr(bytes + 1, bytes_name)))
        run->moved_bytes += strtoull(bytes + strlen(bytes_name), NULL, 10);
    if (WIFEXITED(status) && WEXITSTATUS(status) == 0)
        run->finalized_count++;
    else
        fail_note(note, said);
    free(text);
}

/* Record as failed the events that did not finish in time, or had not begun when the load ended. */
static void note_undone(struct local_trial *run)
{
    if (run->change_fd >= 0) {
        struct trial_note *note = &run->result->notes[run->change_note];
        note->end_ns = since_begin_ns(run);
        fail_note(note, "it did not finish in time");
    }
    for (; run->next_event < run->trial->event_count; run->next_event++)
        fail_note(begin_note(run, &run->trial->events[run->next_event]), "the load ended before the event could begin");
}

/* ---------------------------------------------------------------- events */

static enum areg_error do_event(struct local_trial *run, const struct trial_event *event)
{
    if (event->kind == STUDY_RECONFIGURE)
        return begin_change(run, event);
    const int index = local_cluster_find(&run->cluster, event->host);
    if (index < 0)
        return why_fail(run->why, AREG_EINVAL, "an event names a host that does not exist");
    const struct process process = run->cluster.hosts[index].process;
    struct trial_note *note = begin_note(run, event);
    enum areg_error error = AREG_OK;
    char why[LOCAL_WHY_BYTES];
    bool wanted[HOST_COUNT_MAX] = {false};
    unsigned failed_index;
    switch (event->kind) {
    case STUDY_KILL:
        run->hosts_cpu_lost_ns += process_cpu_ns(process);
        error = process_signal(process, SIGKILL);
        if (!error && !process_await_end(process, END_WAIT_MS))
            error = AREG_EIO;
        break;
    case STUDY_START:
        wanted[index] = true;
        error = local_hosts_start(&run->cluster, wanted, START_WAIT_MS, run->interrupt_fd, &failed_index, why);
        break;
    default:
        error = process_signal(process, event->kind == STUDY_PAUSE ? SIGSTOP : SIGCONT);
    }
    note->end_ns = since_begin_ns(run);
    if (!error && (event->kind == STUDY_KILL || event->kind == STUDY_PAUSE))
        run->silent_hosts |= UINT64_C(1) << index;
    else if (!error)
        run->silent_hosts &= ~(UINT64_C(1) << index);
    if (error == AREG_ECANCELED)
        return why_fail(run->why, error, "interrupted");
    if (error)
        fail_note(note, error_sentence(error));
    return AREG_OK;
}

/* The event that may happen next; NULL if there is none, or another change has to end first. */
static const struct trial_event *next_event(const struct local_trial *run)
{
    if (run->next_event == run->trial->event_count)
        return NULL;
    const struct trial_event *event = &run->trial->events[run->next_event];
    return event->kind == STUDY_RECONFIGURE && run->change_fd >= 0 ? NULL : event;
}

static int wait_ms_until(uint64_t at_ns, uint64_t now_ns)
{
    enum { LONGEST_MS = 1000 };
    if (at_ns <= now_ns)
        return 0;
    const uint64_t wait_ms = (at_ns - now_ns) / MS + 1;
    return wait_ms < LONGEST_MS ? (int)wait_ms : LONGEST_MS;
}

/* Trigger the events, until all loads and any running reconfiguration have ended. */
static enum areg_error direct(struct local_trial *run)
{
    unsigned ended_count = 0;
    uint64_t deadline_ns = UINT64_MAX;
    while (ended_count < run->group_count || (run->change_fd >= 0 && clock_now_ns() < deadline_ns)) {
        const struct trial_event *event = ended_count < run->group_count ? next_event(run) : NULL;
        const uint64_t now_ns = since_begin_ns(run);
        struct pollfd fds[2 + TRIAL_GROUP_MAX] = {{.fd = run->interrupt_fd, .events = POLLIN},
                                                  {.fd = run->change_fd, .events = POLLIN}};
        for (unsigned i = 0; i < run->group_count; i++)
            fds[2 + i] =
                (struct pollfd){.fd = run->result[i].seconds > 0 ? -1 : load_fd(run->loads[i]), .events = POLLIN};
        poll(fds, 2 + run->group_count, wait_ms_until(event ? event->at_ns : UINT64_MAX, now_ns));
        if (fds[0].revents)
            return why_fail(run->why, AREG_ECANCELED, "interrupted");
        if (fds[1].revents) {
            end_change(run);
            continue;
        }
        for (unsigned i = 0; i < run->group_count; i++) {
            if (!fds[2 + i].revents)
                continue;
            run->result[i].seconds = (double)since_begin_ns(run) / 1e9;
            if (++ended_count < run->group_count)
                continue;
            event = NULL;
            trial_watch_end(run->watch);
            deadline_ns = clock_now_ns() + CHANGE_WAIT_MS * MS;
        }
        if (event && since_begin_ns(run) >= event->at_ns) {
            const enum areg_error error = do_event(run, event);
            run->next_event++;
            if (error)
                return error;
        }
    }
    note_undone(run);
    return AREG_OK;
}

/* ---------------------------------------------------------------- measuring */

static double ratio(double a, double b)
{
    return b > 0 ? a / b : (double)NAN;
}

static void sum_duties(const struct trial *trial, struct load *load, struct load_counters duties[DUTY_COUNT])
{
    const unsigned counts[DUTY_COUNT] = {trial->reader_count, trial->writer_count, trial->mixed_count};
    unsigned first = 0;
    for (unsigned i = 0; i < DUTY_COUNT; i++) {
        load_sum_counters_of(load, first, counts[i], &duties[i]);
        first += counts[i];
    }
}

/* The increase of a counter during the load, summed over the duties whose bits are set in `duties`. */
static double counted(const struct local_group *group, unsigned duties, enum areg_counter counter)
{
    double sum = 0;
    for (unsigned i = 0; i < DUTY_COUNT; i++)
        if (duties >> i & 1)
            sum += (double)(group->counters[i].values[counter] - group->counters_before[i].values[counter]);
    return sum;
}

/* Byte counters do not distinguish reads from writes, so some results are NAN with mixed clients. */
static void sum_kind(struct local_group *group, enum load_kind kind)
{
    const bool is_read = kind == LOAD_READ;
    const struct trial *trial = group->trial;
    struct measurement *result = group->result;
    const double value_bytes = (double)trial->value_bytes;
    const unsigned own = 1u << (is_read ? DUTY_READ : DUTY_WRITE) | 1u << DUTY_MIXED;
    const bool is_mixed = trial->mixed_count > 0 && columns_has(trial, LOAD_READ) && columns_has(trial, LOAD_WRITE);
    const double ops = counted(group, own, is_read ? AREG_COUNT_READS : AREG_COUNT_WRITES);
    result->rounds[kind] = ratio(counted(group, own, is_read ? AREG_COUNT_READ_ROUNDS : AREG_COUNT_WRITE_ROUNDS), ops);
    result->sent_values[kind] =
        is_mixed ? (double)NAN : ratio(counted(group, own, AREG_COUNT_BYTES_SENT), ops * value_bytes);
    result->received_values[kind] =
        is_mixed && !is_read ? (double)NAN : ratio(counted(group, own, AREG_COUNT_BYTES_RECEIVED), ops * value_bytes);
}

/* Returns the number of operations. */
static double sum_group(struct local_group *group, struct load *load)
{
    enum { ALL = (1 << DUTY_COUNT) - 1 };
    struct measurement *result = group->result;
    sum_duties(group->trial, load, group->counters);
    sum_kind(group, LOAD_READ);
    sum_kind(group, LOAD_WRITE);
    double ops = counted(group, ALL, AREG_COUNT_READS) + counted(group, ALL, AREG_COUNT_WRITES);
    if (group->trial->functions[0]) { /* an operation is a whole request */
        const double request_bytes =
            (double)group->trial->value_bytes * (double)result->kinds[LOAD_WRITE].latency_ns.count;
        ops = (double)result->kinds[LOAD_WRITE].latency_ns.count;
        result->rounds[LOAD_WRITE] = NAN;
        result->sent_values[LOAD_WRITE] = ratio(counted(group, ALL, AREG_COUNT_BYTES_SENT), request_bytes);
        result->received_values[LOAD_WRITE] = ratio(counted(group, ALL, AREG_COUNT_BYTES_RECEIVED), request_bytes);
    }
    result->packets_per_op = ratio(counted(group, ALL, AREG_COUNT_PACKETS_SENT), ops);
    result->overhead_bytes_per_op =
        ratio(counted(group, ALL, AREG_COUNT_OVERHEAD_SENT) + counted(group, ALL, AREG_COUNT_OVERHEAD_RECEIVED), ops);
    return ops;
}

static void sum_counters(struct local_trial *run)
{
    struct measurement *result = run->result;
    double ops = 0;
    for (unsigned i = 0; i < run->group_count; i++)
        ops += sum_group(&run->groups[i], run->loads[i]);
    const uint64_t client_ns = client_cpu_ns(run);
    const uint64_t hosts_ns = hosts_cpu_ns(run) + run->hosts_cpu_lost_ns;
    result->client_cpu_us_per_op = ratio((double)(client_ns - run->client_cpu_before_ns) / 1e3, ops);
    result->hosts_cpu_us_per_op =
        ratio(hosts_ns > run->hosts_cpu_before_ns ? (double)(hosts_ns - run->hosts_cpu_before_ns) / 1e3 : 0, ops);
}

/* The bytes of one value for each key of each group. */
static double data_bytes_of(const struct local_trial *run)
{
    double bytes = 0;
    for (unsigned i = 0; i < run->group_count; i++)
        bytes += (double)run->trial[i].value_bytes * (double)run->trial[i].key_count;
    return bytes;
}

/* CPU time, storage and changes are measured for all groups together. */
static void share_figures(const struct measurement *first, struct measurement *other)
{
    other->stored_values_max = first->stored_values_max;
    other->stored_values_rest = first->stored_values_rest;
    other->disk_values_rest = first->disk_values_rest;
    other->moved_values = first->moved_values;
    other->client_cpu_us_per_op = first->client_cpu_us_per_op;
    other->hosts_cpu_us_per_op = first->hosts_cpu_us_per_op;
    other->configuration_max = first->configuration_max;
}

static void destroy_loads(struct local_trial *run)
{
    for (unsigned i = 0; i < run->group_count; i++)
        if (run->loads[i])
            load_stop(run->loads[i]);
    for (unsigned i = 0; i < run->group_count; i++) {
        load_destroy(run->loads[i]);
        run->loads[i] = NULL;
    }
}

static enum areg_error start_watch(struct local_trial *run)
{
    const enum areg_error error = trial_watch_create(&run->watch, run->seeds, run->why);
    if (error)
        return error;
    const struct trial_store store = trial_watch_look(run->watch, START_WAIT_MS);
    run->empty_host_bytes = ratio((double)store.used_bytes, store.answer_count);
    return AREG_OK;
}

/* The space that the registers take on the hosts' disks; NAN: unknown. */
static double disk_bytes_of(const struct local_trial *run, struct trial_store store)
{
    const double bytes = (double)store.used_bytes - run->empty_host_bytes * store.answer_count;
    return bytes >= (double)DISK_BYTES_MIN * store.answer_count ? bytes : (double)NAN;
}

/* Measure the storage at rest. This has to wait, because superseded values are dropped only after a grace period. */
static enum areg_error await_rest(struct local_trial *run)
{
    const double all_bytes = data_bytes_of(run);
    const double aim_bytes = 1.001 * all_bytes * code_costs(run->trial->code, 0).sent;
    const uint64_t begin_ns = clock_now_ns();
    uint64_t still_since_ns = begin_ns;
    uint64_t least_bytes = UINT64_MAX;
    double disk_bytes = NAN;
    const unsigned host_count = run->cluster.host_count - (unsigned)__builtin_popcountll(run->silent_hosts);
    struct trial_store store;
    for (;;) {
        store = trial_watch_look(run->watch, REST_LOOK_MS);
        const bool is_whole = store.answer_count >= host_count;
        const uint64_t now_ns = clock_now_ns();
        if (is_whole && store.bytes < least_bytes) {
            least_bytes = store.bytes;
            still_since_ns = now_ns;
        }
        if (is_whole && store.bytes == least_bytes)
            disk_bytes = disk_bytes_of(run, store);
        if ((is_whole && run->finalized_count == 0 && (double)store.bytes <= aim_bytes) ||
            now_ns - still_since_ns >= REST_STILL_MS * MS || now_ns - begin_ns >= REST_WAIT_MS * MS)
            break;
        bool is_there;
        const enum areg_error error = await(run, -1, REST_PAUSE_MS, &is_there);
        if (error)
            return error;
    }
    run->result->stored_values_max = store.bytes_max > 0 ? ratio((double)store.bytes_max, all_bytes) : (double)NAN;
    run->result->stored_values_rest = least_bytes < UINT64_MAX ? ratio((double)least_bytes, all_bytes) : (double)NAN;
    run->result->disk_values_rest = ratio(disk_bytes, all_bytes);
    return AREG_OK;
}

static enum areg_error measure(struct local_trial *run)
{
    struct measurement *result = run->result;
    for (unsigned i = 0; i < run->group_count; i++)
        sum_duties(&run->trial[i], run->loads[i], run->groups[i].counters_before);
    run->client_cpu_before_ns = client_cpu_ns(run);
    run->hosts_cpu_before_ns = hosts_cpu_ns(run);
    run->begin_ns = clock_now_ns();
    for (unsigned i = 0; i < run->group_count; i++)
        load_begin(run->loads[i]);
    enum areg_error error = trial_watch_begin(run->watch, run->trial, run->loads, result);
    if (error)
        return why_fail(run->why, error, "out of memory");
    error = direct(run);
    if (error)
        return error;
    sum_counters(run);
    /* Closing the clients sends their outstanding confirmations. */
    destroy_loads(run);
    const uint64_t configuration = trial_watch_configuration(run->watch);
    result->configuration_max = configuration > run->finalized_count ? configuration : run->finalized_count;
    result->moved_values = ratio((double)run->moved_bytes, data_bytes_of(run));
    error = await_rest(run);
    for (unsigned i = 1; i < run->group_count; i++)
        share_figures(result, &result[i]);
    return error;
}

/* ---------------------------------------------------------------- the trial */

/* Release everything, also after an incomplete start. */
static void clean_up(struct local_trial *run)
{
    char why[LOCAL_WHY_BYTES];
    unsigned ended_count;
    unsigned killed_count;
    trial_watch_destroy(run->watch);
    if (run->change_fd >= 0) {
        if (process_signal(run->change, SIGKILL) == AREG_OK)
            process_await_end(run->change, END_WAIT_MS);
        close(run->change_fd);
    }
    destroy_loads(run);
    if (run->has_cluster) {
        /* Hosts that cannot be stopped now are killed when this process exits. */
        if (local_hosts_end_all(&run->cluster, END_WAIT_MS, &ended_count, &killed_count, why) != AREG_OK)
            why[0] = 0;
        local_cluster_close(&run->cluster);
    }
    relay_destroy(run->relay);
    free(run->seeds);
}

enum areg_error trial_run_local(const struct trial *trials, int interrupt_fd, struct measurement *results,
                                char why[WHY_TEXT_BYTES])
{
    CHECK(trials->host_count <= TRIAL_HOST_MAX);
    const unsigned group_count = trial_load_count(trials);
    struct local_trial *run = calloc(1, sizeof *run);
    memset(results, 0, group_count * sizeof *results);
    why[0] = 0;
    if (!run)
        return AREG_ENOMEM;
    *run = (struct local_trial){.trial = trials,
                                .result = results,
                                .group_count = group_count,
                                .interrupt_fd = interrupt_fd,
                                .why = why,
                                .change_fd = -1};
    for (unsigned i = 0; i < group_count; i++)
        run->groups[i] = (struct local_group){.trial = &trials[i], .result = &results[i]};
    enum areg_error error = start_cluster(run);
    if (!error)
        error = start_watch(run);
    for (unsigned i = 0; !error && i < group_count; i++)
        error = start_load(run, &run->groups[i], &run->loads[i]);
    if (!error)
        error = measure(run);
    clean_up(run);
    for (unsigned i = 0; i < group_count; i++)
        if (run->groups[i].history && !file_close(run->groups[i].history) && !error)
            error = why_fail_io(why, "cannot write", trials[i].history_path);
    free(run);
    return error;
}
