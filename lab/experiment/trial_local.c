/*
 * Runs a trial with real processes, on this machine or on a testbed; lab/remote/fleet.h hides the difference. Changes
 * of the configuration always run here. No started process outlives this program, however it ends.
 */
#include "core/base/check.h"
#include "core/base/time_units.h"
#include "core/cli/file.h"
#include "core/os/clock.h"
#include "core/text/json_reader.h"
#include "lab/cluster/local_hosts.h"
#include "lab/experiment/columns.h"
#include "lab/experiment/events.h"
#include "lab/experiment/trial.h"
#include "lab/experiment/trial_watch.h"
#include "lab/program.h"
#include "lab/remote/running.h"

#include <errno.h>
#include <math.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
    AUTOPILOT_LOOK_MS = 20,
    PORT_TRIES_MAX = 5,
    END_WAIT_MS = 5000,
    CHANGE_WAIT_MS = 60000, /* for a reconfiguration that is still running when the load ends */
    REST_LOOK_MS = 1000,
    REST_PAUSE_MS = 50,
    /* Storage is at rest when it has not shrunk for this long. Hosts may take two grace times to drop a version. */
    REST_STILL_MS = 1400,
    REST_WAIT_MS = 4000,
    /* Hosts count whole pages, so less than this for each host says nothing about the space of a register. */
    DISK_BYTES_MIN = 32 << 10,
    CHANGE_ARGUMENT_MAX = TRIAL_WORDS_BYTES / 2 + 16,
};

/* A running areg-reconfig. */
struct admin {
    struct process process;
    int fd; /* readable when it has ended; -1: none is running */
    unsigned note;
    char log[LOCAL_PATH_BYTES];
};

struct local_trial {
    const struct trial *trial; /* of the first group, like `result` */
    struct measurement *result;
    unsigned group_count;
    int interrupt_fd; /* also readable after the loss of a machine */
    char *why;
    struct fleet *fleet;
    const struct local_cluster *cluster; /* NULL: it is running already */
    struct trial_watch *watch;
    double empty_host_bytes; /* what a host uses of its disk before the load; NAN: unknown */
    double map_bytes;        /* with an object pool: the fragments of all hosts before the load */
    uint64_t begin_ns;
    /* Events. */
    unsigned next_event;
    uint64_t silent_hosts; /* killed or paused, a bit for each */
    struct admin change;
    struct admin autopilot;
    size_t autopilot_read_bytes;         /* of its log */
    struct trial_note *autopilot_change; /* NULL: it has none under way */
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

/* Start areg-reconfig with the words of an event. It takes the hosts' addresses from genesis. */
static enum areg_error start_admin(struct local_trial *run, const struct trial_event *event, struct admin *admin)
{
    char program[PATH_MAX];
    char plans[LOCAL_PATH_BYTES];
    char words[TRIAL_WORDS_BYTES];
    char *arguments[CHANGE_ARGUMENT_MAX] = {program,
                                            event->kind == EVENT_AUTOPILOT ? (char[]){"autopilot"} : (char[]){"apply"}};
    unsigned count = 2;
    char *left = words;
    if (!program_find("areg-reconfig", program))
        return why_fail(run->why, AREG_EINVAL, "areg-reconfig was found neither beside areg-lab nor in PATH");
    snprintf(words, sizeof words, "%s", event->words);
    for (char *word; (word = strsep(&left, " "));)
        if (word[0])
            arguments[count++] = word;
    local_file_path(run->cluster, "plans", plans);
    char *where = local_cluster_where(run->cluster);
    char *const flags[] = {(char[]){"--json"}, (char[]){"--seeds"}, where, (char[]){"--plans"}, plans};
    for (unsigned i = 0; i < sizeof flags / sizeof flags[0]; i++)
        arguments[count++] = flags[i];
    CHECK(count < CHANGE_ARGUMENT_MAX);
    admin->note = run->result->note_count;
    begin_note(run, event);
    snprintf(admin->log, sizeof admin->log, "%s/change-%u.log", run->cluster->dir, admin->note);
    const bool has_started =
        where && process_spawn(arguments, admin->log, PROCESS_ENDS_WITH_US, &admin->process, &admin->fd) == AREG_OK;
    free(where);
    return has_started ? AREG_OK : why_fail(run->why, AREG_EIO, "areg-reconfig cannot be started");
}

static void kill_admin(struct admin *admin)
{
    if (admin->fd < 0)
        return;
    (void)!process_signal(admin->process, SIGKILL);
    process_await_end(admin->process, END_WAIT_MS);
    close(admin->fd);
    admin->fd = -1;
}

/* Each change gets a note, as long as the events' own notes have room. */
static void take_decision(struct local_trial *run, const char *line)
{
    char action[TRIAL_NAME_BYTES];
    struct trial_event change = {.kind = EVENT_AUTOPILOT, .words = "recode "};
    const size_t used = strlen(change.words);
    struct json_field field;
    if (!json_find(line, "action", &field) || !json_get_string(&field, action, sizeof action) ||
        !json_find(line, "code", &field) || !json_get_string(&field, change.words + used, sizeof change.words - used))
        return;
    if (strcmp(action, "change") == 0 && run->result->note_count < 2 * TRIAL_EVENT_MAX - run->trial->event_count)
        run->autopilot_change = begin_note(run, &change);
    const bool has_changed = strcmp(action, "changed") == 0;
    run->finalized_count += has_changed;
    if (!run->autopilot_change || (!has_changed && strcmp(action, "failed") != 0))
        return;
    run->autopilot_change->end_ns = since_begin_ns(run);
    if (!has_changed)
        fail_note(run->autopilot_change, "the change was refused");
    run->autopilot_change = NULL;
}

/* Read the new lines of the autopilot. It is a failure if it has exited by itself. */
static void follow_autopilot(struct local_trial *run)
{
    const bool has_exited = !process_is_there(run->autopilot.process);
    char line[WHY_TEXT_BYTES];
    char *next = NULL;
    size_t room_bytes = 0;
    FILE *log = fopen(run->autopilot.log, "re");
    if (log && fseek(log, (long)run->autopilot_read_bytes, SEEK_SET) == 0)
        for (ssize_t bytes; (bytes = getline(&next, &room_bytes, log)) > 0 && next[bytes - 1] == '\n';) {
            run->autopilot_read_bytes += (size_t)bytes;
            take_decision(run, next);
        }
    if (log)
        fclose(log);
    free(next);
    if (!has_exited)
        return;
    local_last_log_line(run->autopilot.log, line, sizeof line);
    fail_note(&run->result->notes[run->autopilot.note], line);
    kill_admin(&run->autopilot);
}

/* The sum over the shards' results. The log of a change has messages, and one line of JSON. */
static uint64_t moved_bytes_in(const char *log)
{
    struct json_field field;
    const char *line = log;
    while (!json_find(line, "results", &field)) {
        line = strchr(line, '\n');
        if (!line)
            return 0;
        line++;
    }
    uint64_t sum = 0;
    struct json_reader results = json_reader_on(field.text, field.text_bytes);
    while (json_next_element(&results, &field)) {
        uint64_t bytes;
        for (struct json_reader result = json_reader_on(field.text, field.text_bytes); json_next(&result, &field);)
            if (json_name_is(&field, "bytes") && json_get_count(&field, &bytes))
                sum += bytes;
    }
    return sum;
}

static void end_change(struct local_trial *run)
{
    size_t log_bytes;
    int status = -1;
    struct trial_note *note = &run->result->notes[run->change.note];
    close(run->change.fd);
    run->change.fd = -1;
    while (waitpid(run->change.process.pid, &status, 0) < 0 && errno == EINTR) {
    }
    note->end_ns = since_begin_ns(run);
    char *text = file_read(run->change.log, SIZE_MAX, &log_bytes);
    const char *said = text ? text : "";
    run->moved_bytes += moved_bytes_in(said);
    if (WIFEXITED(status) && WEXITSTATUS(status) == 0)
        run->finalized_count++;
    else
        fail_note(note, said);
    free(text);
}

/* Record as failed the events that did not finish in time, or had not begun when the load ended. */
static void note_undone(struct local_trial *run)
{
    if (run->change.fd >= 0) {
        struct trial_note *note = &run->result->notes[run->change.note];
        note->end_ns = since_begin_ns(run);
        fail_note(note, "it did not finish in time");
    }
    if (run->autopilot_change) {
        run->autopilot_change->end_ns = since_begin_ns(run);
        fail_note(run->autopilot_change, "it did not finish in time");
    }
    kill_admin(&run->autopilot);
    for (; run->next_event < run->trial->event_count; run->next_event++)
        fail_note(begin_note(run, &run->trial->events[run->next_event]), "the load ended before the event could begin");
}

/* ---------------------------------------------------------------- events */

static enum areg_error do_event(struct local_trial *run, const struct trial_event *event)
{
    if (event->kind >= STUDY_RECONFIGURE)
        return start_admin(run, event, event->kind == EVENT_AUTOPILOT ? &run->autopilot : &run->change);
    const int index = local_cluster_find(run->cluster, event->host);
    if (index < 0)
        return why_fail(run->why, AREG_EINVAL, "an event names a host that does not exist");
    struct trial_note *note = begin_note(run, event);
    const enum areg_error error = fleet_act(run->fleet, event->kind, (unsigned)index);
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
    return event->kind == STUDY_RECONFIGURE && run->change.fd >= 0 ? NULL : event;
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
    uint64_t deadline_ns = UINT64_MAX; /* set when the loads have ended */
    while (deadline_ns == UINT64_MAX ||
           ((run->change.fd >= 0 || run->autopilot_change) && clock_now_ns() < deadline_ns)) {
        const bool is_loaded = deadline_ns == UINT64_MAX;
        const struct trial_event *event = is_loaded ? next_event(run) : NULL;
        const int wait_ms = wait_ms_until(event ? event->at_ns : UINT64_MAX, since_begin_ns(run));
        struct pollfd fds[] = {{.fd = run->interrupt_fd, .events = POLLIN},
                               {.fd = run->change.fd, .events = POLLIN},
                               {.fd = is_loaded ? trial_watch_fd(run->watch) : -1, .events = POLLIN}};
        poll(fds, 3, run->autopilot.fd >= 0 && wait_ms > AUTOPILOT_LOOK_MS ? AUTOPILOT_LOOK_MS : wait_ms);
        if (fds[0].revents)
            return why_fail(run->why, AREG_ECANCELED, "interrupted");
        if (run->autopilot.fd >= 0)
            follow_autopilot(run);
        if (fds[1].revents) {
            end_change(run);
            continue;
        }
        if (fds[2].revents) {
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

/* The increase of a counter during the load, summed over the duties whose bits are set in `duties`. */
static double counted(const struct load_counters counters[DUTY_COUNT], unsigned duties, enum areg_counter counter)
{
    double sum = 0;
    for (unsigned i = 0; i < DUTY_COUNT; i++)
        if (duties >> i & 1)
            sum += (double)counters[i].values[counter];
    return sum;
}

/*
 * Counters do not tell a client's kinds of operations apart, so some results are NAN with mixed clients. Returns the
 * number of operations.
 */
static double sum_kind(const struct trial *trial, const struct load_counters counters[DUTY_COUNT], enum load_kind kind,
                       struct measurement *result)
{
    const bool is_read = kind == LOAD_READ || kind == LOAD_MULTI_READ;
    const struct load_options options = trial_load_options(trial);
    const bool is_single = kind <= LOAD_WRITE && !options.runs_functions && !load_uses_calls(&options);
    const unsigned own = 1u << (is_read ? DUTY_READ : DUTY_WRITE) | 1u << DUTY_MIXED;
    unsigned kind_count = 0;
    for (enum load_kind other = LOAD_READ; other < LOAD_KIND_COUNT; other++)
        kind_count += columns_has(trial, other);
    const bool is_mixed = trial->mixed_count > 0 && kind_count > 1;
    const double whole_ops = (double)result->kinds[kind].latency_ns.count;
    const double ops = is_single ? counted(counters, own, is_read ? AREG_COUNT_READS : AREG_COUNT_WRITES) : whole_ops;
    const double value_bytes = ops * (double)trial->value_bytes;
    const double read_rounds = counted(counters, own, AREG_COUNT_READ_ROUNDS);
    const double write_rounds = counted(counters, own, AREG_COUNT_WRITE_ROUNDS);
    result->rounds[kind] = is_single                          ? ratio(is_read ? read_rounds : write_rounds, ops)
                           : kind == LOAD_UPDATE && !is_mixed ? ratio(read_rounds + write_rounds, ops)
                                                              : (double)NAN;
    result->sent_values[kind] =
        is_mixed ? (double)NAN : ratio(counted(counters, own, AREG_COUNT_BYTES_SENT), value_bytes);
    result->received_values[kind] = is_mixed && kind != LOAD_READ
                                        ? (double)NAN
                                        : ratio(counted(counters, own, AREG_COUNT_BYTES_RECEIVED), value_bytes);
    return !columns_has(trial, kind) ? 0 : trial->is_updating ? whole_ops : ops;
}

static enum areg_error sum_counters(struct local_trial *run)
{
    enum { ALL = (1 << DUTY_COUNT) - 1 };
    struct site_sums sums;
    double all_ops = 0;
    const enum areg_error error = fleet_sum(run->fleet, &sums);
    for (unsigned i = 0; i < run->group_count; i++) {
        const struct load_counters *counters = sums.counters[i];
        double ops = 0;
        for (enum load_kind kind = LOAD_READ; kind < LOAD_KIND_COUNT; kind++)
            ops += sum_kind(&run->trial[i], counters, kind, &run->result[i]);
        run->result[i].packets_per_op = ratio(counted(counters, ALL, AREG_COUNT_PACKETS_SENT), ops);
        run->result[i].overhead_bytes_per_op = ratio(counted(counters, ALL, AREG_COUNT_OVERHEAD_SENT) +
                                                         counted(counters, ALL, AREG_COUNT_OVERHEAD_RECEIVED),
                                                     ops);
        all_ops += ops;
    }
    run->result->client_cpu_us_per_op = ratio((double)sums.clients_cpu_ns / 1e3, all_ops);
    run->result->hosts_cpu_us_per_op = run->cluster ? ratio((double)sums.hosts_cpu_ns / 1e3, all_ops) : (double)NAN;
    return error;
}

/* The bytes of one value for each key of each group; NAN with logs, since they grow. */
static double data_bytes_of(const struct local_trial *run)
{
    double bytes = 0;
    for (unsigned i = 0; i < run->group_count; i++)
        bytes += run->trial[i].log_count > 0 ? (double)NAN
                                             : (double)run->trial[i].value_bytes * (double)run->trial[i].key_count;
    return bytes;
}

static double values_of(const struct local_trial *run, double fragment_bytes)
{
    return ratio(fragment_bytes - run->map_bytes, data_bytes_of(run));
}

/* CPU time, storage and changes are measured for all groups together. */
static void share_figures(const struct measurement *first, struct measurement *other)
{
    other->stored_values_max = first->stored_values_max;
    other->stored_values_mean = first->stored_values_mean;
    other->stored_values_rest = first->stored_values_rest;
    other->disk_values_rest = first->disk_values_rest;
    other->moved_values = first->moved_values;
    other->client_cpu_us_per_op = first->client_cpu_us_per_op;
    other->hosts_cpu_us_per_op = first->hosts_cpu_us_per_op;
    other->configuration_max = first->configuration_max;
}

static enum areg_error start_watch(struct local_trial *run)
{
    enum areg_error error = trial_watch_create(&run->watch, run->fleet, run->why);
    const bool has_map = run->cluster && trial_has_objects(run->trial);
    bool is_there;
    if (!error && has_map) /* until hosts have dropped its former versions */
        error = await(run, -1, REST_STILL_MS, &is_there);
    if (error || !run->cluster)
        return error;
    const struct trial_store store = trial_watch_look(run->watch, SITE_START_MS);
    run->empty_host_bytes = ratio((double)store.used_bytes, store.answer_count);
    run->map_bytes = has_map ? (double)store.bytes : 0;
    if (store.answer_count == 0 && run->trial->testbed)
        return why_fail(run->why, AREG_EUNAVAIL, "no host answers, such as %s: run areg-lab where it reaches the hosts",
                        run->cluster->hosts[0].address);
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
    const double aim_bytes = run->map_bytes + 1.001 * all_bytes * code_costs(run->trial->code, 0).sent;
    const uint64_t begin_ns = clock_now_ns();
    uint64_t still_since_ns = begin_ns;
    uint64_t least_bytes = UINT64_MAX;
    double disk_bytes = NAN;
    const unsigned host_count = run->cluster->host_count - (unsigned)__builtin_popcountll(run->silent_hosts);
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
    run->result->stored_values_max = store.bytes_max > 0 ? values_of(run, (double)store.bytes_max) : (double)NAN;
    run->result->stored_values_rest = least_bytes < UINT64_MAX ? values_of(run, (double)least_bytes) : (double)NAN;
    run->result->disk_values_rest = ratio(disk_bytes, all_bytes);
    return AREG_OK;
}

static enum areg_error measure(struct local_trial *run)
{
    struct measurement *result = run->result;
    run->begin_ns = clock_now_ns();
    enum areg_error error = fleet_begin(run->fleet, trial_watch_window_ns(run->trial));
    if (!error && trial_watch_begin(run->watch, run->trial, result) != AREG_OK)
        error = why_fail(run->why, AREG_ENOMEM, "out of memory");
    if (!error)
        error = direct(run);
    if (!error)
        error = sum_counters(run);
    if (error)
        return error;
    const uint64_t configuration = trial_watch_configuration(run->watch);
    result->configuration_max = configuration > run->finalized_count ? configuration : run->finalized_count;
    result->moved_values =
        run->autopilot_read_bytes > 0 ? (double)NAN : ratio((double)run->moved_bytes, data_bytes_of(run));
    result->stored_values_mean = values_of(run, trial_watch_mean_bytes(run->watch));
    result->stored_values_max = result->stored_values_rest = result->disk_values_rest = NAN;
    if (run->cluster && trial_has_objects(run->trial))
        trial_watch_collect(run->watch);
    error = run->cluster && !isnan(data_bytes_of(run)) ? await_rest(run) : AREG_OK;
    for (unsigned i = 1; i < run->group_count; i++)
        share_figures(result, &result[i]);
    return error;
}

/* ---------------------------------------------------------------- the trial */

/* Another process may take a host's port before the host does. */
static enum areg_error start_fleet(struct local_trial *run, int interrupt_fd)
{
    enum areg_error error = fleet_create(&run->fleet, run->trial, interrupt_fd, run->why);
    for (unsigned i = 1; error == AREG_EBUSY && i < PORT_TRIES_MAX; i++) {
        fleet_destroy(run->fleet);
        file_remove_tree(run->trial->dir);
        error = fleet_create(&run->fleet, run->trial, interrupt_fd, run->why);
    }
    if (error)
        return error;
    run->interrupt_fd = fleet_stop_fd(run->fleet);
    run->cluster = fleet_cluster(run->fleet);
    return start_watch(run);
}

enum areg_error trial_run_local(const struct trial *trials, int interrupt_fd, struct measurement *results,
                                char why[WHY_TEXT_BYTES])
{
    struct local_trial run = {.trial = trials,
                              .result = results,
                              .group_count = trial_load_count(trials),
                              .why = why,
                              .change.fd = -1,
                              .autopilot.fd = -1};
    memset(results, 0, run.group_count * sizeof *results);
    why[0] = 0;
    CHECK(trials->host_count <= TRIAL_HOST_MAX || testbed_is_running(trials->testbed));
    enum areg_error error = start_fleet(&run, interrupt_fd);
    const bool has_keys = !error && !run.cluster;
    if (!error)
        error = fleet_fill(run.fleet);
    if (!error)
        error = measure(&run);
    error = fleet_explain(run.fleet, error);
    if (run.watch)
        fleet_stop(run.fleet);
    trial_watch_destroy(run.watch);
    kill_admin(&run.change);
    kill_admin(&run.autopilot);
    fleet_destroy(run.fleet);
    char keys_why[WHY_TEXT_BYTES];
    if (has_keys && running_remove_keys(trials, keys_why) != AREG_OK)
        program_fail(AREG_EIO, "%s", keys_why);
    return error;
}
