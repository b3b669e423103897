#include "lab/cluster/local_hosts.h"

#include "client/cli/s3_login.h"
#include "core/cli/cluster_file.h"
#include "core/os/clock.h"
#include "core/text/append.h"
#include "lab/cluster/local_keys.h"
#include "lab/program.h"
#include "reconfig/health/host_status.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

enum { KILLED_WAIT_MS = 5000, PING_WAIT_MS = 1000, PAUSE_STEP_MS = 10, WORD_COUNT_MAX = 12 };
enum { POOL_WORDS_BYTES = 128 + MEMBER_COUNT_MAX * (HOST_ID_BYTES_MAX + 1) };

static void log_path(const struct local_cluster *cluster, unsigned host_index, char path[LOCAL_PATH_BYTES])
{
    snprintf(path, LOCAL_PATH_BYTES, "%s/%s.log", cluster->dir, cluster->hosts[host_index].id.text);
}

static enum areg_error start_one(struct local_cluster *cluster, unsigned host_index, int *ready_fd)
{
    struct local_host *host = &cluster->hosts[host_index];
    char *seeds = host->joins ? local_cluster_seeds(cluster, host) : NULL;
    char genesis[LOCAL_PATH_BYTES];
    char data[LOCAL_PATH_BYTES];
    char log[LOCAL_PATH_BYTES];
    char secret[LOCAL_PATH_BYTES];
    char allow[LOCAL_PATH_BYTES];
    char ready[8];
    char metrics[8];
    snprintf(metrics, sizeof metrics, "%u", host->metrics_port);
    snprintf(genesis, sizeof genesis, "%s/genesis.conf", cluster->dir);
    snprintf(data, sizeof data, "%s/%s", cluster->dir, host->id.text);
    snprintf(ready, sizeof ready, "%d", PROCESS_READY_FD);
    log_path(cluster, host_index, log);
    local_key_path(cluster, host->id.text, secret);
    local_file_path(cluster, LOCAL_ALLOW_NAME, allow);
    if (host->joins && !seeds)
        return AREG_ENOMEM;
    const struct {
        bool is_given;
        char *name;
        char *value;
    } flags[] = {
        {!host->joins, (char[]){"--genesis"}, genesis},
        {host->joins, (char[]){"--join"}, seeds},
        {true, (char[]){"--id"}, host->id.text},
        {true, (char[]){"--data"}, data},
        {true, (char[]){"--listen"}, host->listens_at[0] ? host->listens_at : host->address},
        {true, (char[]){"--sync"}, cluster->sync},
        {true, (char[]){"--ready-fd"}, ready},
        {cluster->is_secure, (char[]){"--secret"}, secret},
        {cluster->is_secure, (char[]){"--allow"}, allow},
        {host->metrics_port != 0, (char[]){"--metrics"}, metrics},
    };
    enum { FLAG_COUNT_MAX = sizeof flags / sizeof flags[0] };
    char *argv[1 + 2 * FLAG_COUNT_MAX + 1] = {cluster->aregd};
    for (unsigned i = 0, count = 1; i < FLAG_COUNT_MAX; i++) {
        if (flags[i].is_given) {
            argv[count++] = flags[i].name;
            argv[count++] = flags[i].value;
        }
    }
    const enum areg_error error = process_spawn(argv, log, cluster->bond, &host->process, ready_fd);
    free(seeds);
    return error;
}

void local_last_log_line(const char *path, char *line, size_t room_bytes)
{
    line[0] = 0;
    FILE *log = fopen(path, "re");
    if (!log)
        return;
    char next[512];
    while (fgets(next, sizeof next, log)) {
        next[strcspn(next, "\r\n")] = 0;
        if (next[0])
            snprintf(line, room_bytes, "%.*s", (int)room_bytes - 1, next);
    }
    fclose(log);
}

enum areg_error local_await_ready(struct local_start start, uint64_t deadline_ms, int interrupt_fd,
                                  char why[LOCAL_WHY_BYTES])
{
    struct pollfd fds[2] = {{.fd = start.ready_fd, .events = POLLIN}, {.fd = interrupt_fd, .events = POLLIN}};
    const uint64_t now = clock_now_ms();
    const int count = poll(fds, 2, now < deadline_ms ? (int)(deadline_ms - now) : 0);
    if (count > 0 && fds[1].revents)
        return why_fail(why, AREG_ECANCELED, "interrupted");
    char text[16];
    if (count > 0 && read(start.ready_fd, text, sizeof text) > 0)
        return AREG_OK;
    char line[200];
    local_last_log_line(start.log_path, line, sizeof line);
    snprintf(why, LOCAL_WHY_BYTES, "%s %s: %s", start.name,
             count > 0 ? "ended before it was ready" : "was not ready in time", line[0] ? line : "its log is empty");
    return count > 0 ? AREG_EIO : AREG_EUNAVAIL;
}

bool local_kill(struct process process)
{
    return process_signal(process, SIGKILL) != AREG_EIO && process_await_end(process, KILLED_WAIT_MS);
}

static void end_started(struct local_cluster *cluster, const bool *is_started)
{
    for (unsigned i = 0; i < cluster->host_count; i++)
        if (is_started[i])
            local_kill(cluster->hosts[i].process);
}

/* The running hosts admit an added host when they have read the allow file again. */
static void announce_added(const struct local_cluster *cluster, const bool *wanted)
{
    bool is_needed = false;
    for (unsigned i = 0; i < cluster->host_count; i++)
        is_needed |= (!wanted || wanted[i]) && cluster->hosts[i].joins && !process_is_there(cluster->hosts[i].process);
    for (unsigned i = 0; is_needed && i < cluster->host_count; i++)
        (void)!process_signal(cluster->hosts[i].process, SIGHUP); /* the others read it when they start */
}

enum areg_error local_hosts_start(struct local_cluster *cluster, const bool *wanted, uint32_t wait_ms, int interrupt_fd,
                                  unsigned *failed_index, char why[LOCAL_WHY_BYTES])
{
    bool is_started[HOST_COUNT_MAX] = {false};
    int ready_fds[HOST_COUNT_MAX];
    enum areg_error error = cluster->is_part ? AREG_OK : local_keys_publish(cluster, why);
    if (!error && cluster->is_secure)
        announce_added(cluster, wanted);
    for (unsigned i = 0; !error && i < cluster->host_count; i++) {
        if ((wanted && !wanted[i]) || process_is_there(cluster->hosts[i].process))
            continue;
        error = start_one(cluster, i, &ready_fds[i]);
        is_started[i] = !error;
        if (error) {
            snprintf(why, LOCAL_WHY_BYTES, "cannot start %s: %s", cluster->hosts[i].id.text, strerror(errno));
            *failed_index = i;
        }
    }
    const enum areg_error save_error = local_cluster_save(cluster, error ? (char[LOCAL_WHY_BYTES]){0} : why);
    error = error ? error : save_error;
    const uint64_t deadline_ms = clock_now_ms() + wait_ms;
    for (unsigned i = 0; i < cluster->host_count; i++) {
        if (!is_started[i])
            continue;
        if (!error) {
            char log[LOCAL_PATH_BYTES];
            log_path(cluster, i, log);
            const struct local_start start = {cluster->hosts[i].id.text, log, ready_fds[i]};
            error = local_await_ready(start, deadline_ms, interrupt_fd, why);
            *failed_index = i;
        }
        close(ready_fds[i]);
    }
    if (error)
        end_started(cluster, is_started);
    return error;
}

enum areg_error local_hosts_connect(const struct local_cluster *cluster, struct areg_client **handle,
                                    char why[LOCAL_WHY_BYTES])
{
    char secret[LOCAL_PATH_BYTES];
    char *seeds = local_cluster_seeds(cluster, NULL);
    const struct areg_options options = {.detail = why, .detail_bytes = LOCAL_WHY_BYTES};
    const struct areg_keys keys = {
        .secret = cluster->is_secure ? local_key_path(cluster, LOCAL_ADMIN_NAME, secret) : "", .values = ""};
    const enum areg_error error =
        seeds ? areg_open_with_keys(handle, seeds, &options, &keys) : why_fail(why, AREG_ENOMEM, "out of memory");
    free(seeds);
    return error;
}

static void count_starting(const struct areg_host_status *host, void *arg)
{
    unsigned *count = arg;
    *count += !host->is_up || host_status_decode(host->status).is_unready;
}

static bool all_serve(struct areg_client *handle)
{
    const struct areg_op_options options = {.timeout_ms = PING_WAIT_MS};
    unsigned starting_count = 0;
    return areg_ping(handle, &options, count_starting, &starting_count) == AREG_OK && starting_count == 0;
}

/* A new host reports that it is ready before it has registered with the others, which must stay up until then. */
static enum areg_error await_serving(const struct local_cluster *cluster, uint32_t wait_ms, int interrupt_fd,
                                     char why[LOCAL_WHY_BYTES])
{
    const uint64_t deadline_ms = clock_now_ms() + wait_ms;
    struct pollfd interrupt = {.fd = interrupt_fd, .events = POLLIN};
    struct areg_client *handle = NULL;
    enum areg_error error = local_hosts_connect(cluster, &handle, why);
    bool is_serving = false;
    for (int pause_ms = PAUSE_STEP_MS; !error && !is_serving; pause_ms += PAUSE_STEP_MS) {
        is_serving = all_serve(handle);
        if (poll(&interrupt, 1, is_serving ? 0 : pause_ms) > 0)
            error = why_fail(why, AREG_ECANCELED, "interrupted");
        else if (!is_serving && clock_now_ms() >= deadline_ms)
            error = why_fail(why, AREG_EUNAVAIL, "some hosts do not serve yet; see areg-reconfig status");
    }
    areg_close(handle);
    return error;
}

static void remove_new(struct local_cluster *cluster)
{
    for (unsigned i = 0; i < cluster->host_count; i++)
        local_kill(cluster->hosts[i].process);
    (void)!local_cluster_forget(cluster);
}

static enum areg_error finish_start(struct local_cluster *cluster, uint32_t wait_ms, int interrupt_fd,
                                    char why[LOCAL_WHY_BYTES])
{
    const enum areg_error error = await_serving(cluster, wait_ms, interrupt_fd, why);
    if (error == AREG_ECANCELED) {
        remove_new(cluster);
        return error;
    }
    if (error)
        (void)program_fail(error, "warning: stopping a host now may block the cluster: %s", why);
    return AREG_OK;
}

enum areg_error local_hosts_start_new(struct local_cluster *cluster, const struct local_options *options,
                                      uint32_t wait_ms, int interrupt_fd, char why[LOCAL_WHY_BYTES])
{
    /* Each attempt picks other ports, so repeated failures must have another cause. */
    enum { PORT_TRIES_MAX = 5 };
    for (unsigned i = 0; i < PORT_TRIES_MAX; i++) {
        unsigned failed_index = 0;
        enum areg_error error = local_hosts_start(cluster, NULL, wait_ms, interrupt_fd, &failed_index, why);
        if (!error)
            return finish_start(cluster, wait_ms, interrupt_fd, why);
        const bool is_collision = error == AREG_EIO && !local_host_port_is_free(&cluster->hosts[failed_index]);
        if (!local_cluster_forget(cluster) || !is_collision)
            return error;
        error = local_cluster_begin_anew(cluster, options, why);
        if (error)
            return error;
    }
    return AREG_EIO;
}

/* Run areg-reconfig, which ends when it makes no progress. `words` is split in place; the third one is a pool or host.
 * AREG_ESTALE: it has exited with a conflict, as for a pool that exists. */
static enum areg_error run_edit(const struct local_cluster *cluster, const char *purpose, char *words, int interrupt_fd,
                                char why[LOCAL_WHY_BYTES])
{
    char program[PATH_MAX];
    char log[LOCAL_PATH_BYTES];
    char line[300];
    if (!program_find("areg-reconfig", program))
        return why_fail(why, AREG_EINVAL, "areg-reconfig was found neither beside areg-lab nor in PATH%s",
                        strncmp(words, "pool set", strlen("pool set")) != 0 || cluster->has_objects ? ""
                                                                                                    : "; add --spare");
    char *where = local_cluster_where(cluster);
    if (!where)
        return why_fail(why, AREG_ENOMEM, "out of memory");
    char *argv[WORD_COUNT_MAX + 4] = {program};
    unsigned count = 1;
    while (words && count <= WORD_COUNT_MAX)
        argv[count++] = strsep(&words, " ");
    argv[count] = (char[]){"--seeds"};
    argv[count + 1] = where;
    struct process process;
    struct pollfd fds[2] = {{.events = POLLIN}, {.fd = interrupt_fd, .events = POLLIN}};
    local_file_path(cluster, LOCAL_SPREAD_LOG_NAME, log);
    const enum areg_error error = process_spawn(argv, log, PROCESS_ENDS_WITH_US, &process, &fds[0].fd);
    free(where);
    if (error)
        return why_fail_io(why, "cannot start", program);
    const bool is_interrupted = poll(fds, 2, -1) <= 0 || fds[1].revents;
    int status = -1;
    close(fds[0].fd);
    if (is_interrupted)
        kill(process.pid, SIGKILL);
    if (waitpid(process.pid, &status, 0) == process.pid && status == 0)
        return AREG_OK;
    local_last_log_line(log, line, sizeof line);
    if (is_interrupted)
        return why_fail(why, AREG_ECANCELED, "interrupted");
    const bool is_conflict = WIFEXITED(status) && WEXITSTATUS(status) == EXIT_CODE_CONFLICT;
    return why_fail(why, is_conflict ? AREG_ESTALE : AREG_EIO, "cannot %s %s: %s", purpose, argv[3], line);
}

/* Keep a new pool off the spare hosts. */
static void append_first_hosts(const struct local_cluster *cluster, char words[POOL_WORDS_BYTES])
{
    for (unsigned i = 0; cluster->host_count > cluster->code.n && i < cluster->code.n; i++)
        text_append(words, POOL_WORDS_BYTES, "%s%s", i ? "," : " --on ", cluster->hosts[i].id.text);
}

enum areg_error local_hosts_add_users_pool(const struct local_cluster *cluster, bool spreads, int interrupt_fd,
                                           char why[LOCAL_WHY_BYTES])
{
    char code[CODE_TEXT_BYTES];
    char words[POOL_WORDS_BYTES];
    snprintf(words, sizeof words, "pool create " USERS_POOL_NAME " --transactional --force --code %s --shards 1",
             code_print(code_can_decide(cluster->code) ? cluster->code : code_plain(cluster->code.n, 1), code));
    if (!spreads)
        append_first_hosts(cluster, words);
    const enum areg_error error = run_edit(cluster, "create the pool", words, interrupt_fd, why);
    return error == AREG_ESTALE ? AREG_OK : error;
}

static enum areg_error add_object_pool(const struct local_cluster *cluster, const struct local_options *options,
                                       bool spreads, int interrupt_fd, char why[LOCAL_WHY_BYTES])
{
    char code[CODE_TEXT_BYTES];
    char words[POOL_WORDS_BYTES];
    /* As in the cluster file, the code may tolerate no failure. */
    snprintf(words, sizeof words, "pool create " OBJECT_POOL_NAME " --objects --force --code %s --shards %u",
             code_print(cluster->code, code), options->shard_count);
    if (!spreads)
        append_first_hosts(cluster, words);
    const enum areg_error error = run_edit(cluster, "create the pool", words, interrupt_fd, why);
    snprintf(words, sizeof words, "apply --pool " OBJECT_POOL_NAME " --force delta %u", options->delta);
    return error || options->delta == DELTA_DEFAULT ? error
                                                    : run_edit(cluster, "change the pool", words, interrupt_fd, why);
}

/* It comes before the spreading, so that slots move only once. */
static enum areg_error name_machines(const struct local_cluster *cluster, unsigned machine_count, int interrupt_fd,
                                     char why[LOCAL_WHY_BYTES])
{
    enum { IDS_MAX = WORD_COUNT_MAX - 5 };
    enum areg_error error = AREG_OK;
    for (unsigned machine = 0; machine < machine_count; machine++)
        for (unsigned i = machine; i < cluster->host_count && !error;) {
            char words[64 + IDS_MAX * (HOST_ID_BYTES_MAX + 1)] = "host set";
            for (unsigned count = 0; count < IDS_MAX && i < cluster->host_count; count++, i += machine_count)
                text_append(words, sizeof words, " %s", cluster->hosts[i].id.text);
            text_append(words, sizeof words, " --machine m%u", machine + 1);
            error = run_edit(cluster, "name the machine of", words, interrupt_fd, why);
        }
    return error;
}

enum areg_error local_hosts_arrange(struct local_cluster *cluster, const struct local_options *options, bool spreads,
                                    int interrupt_fd, char why[LOCAL_WHY_BYTES])
{
    enum areg_error error = name_machines(cluster, options->machine_count, interrupt_fd, why);
    if (!error && spreads)
        error =
            run_edit(cluster, "spread the pool", (char[]){"pool set " PLAIN_POOL_NAME " --on all"}, interrupt_fd, why);
    if (!error && spreads && cluster->has_pools)
        error =
            run_edit(cluster, "spread the pool", (char[]){"pool set " META_POOL_NAME " --on all"}, interrupt_fd, why);
    if (!error && cluster->has_objects)
        error = add_object_pool(cluster, options, spreads, interrupt_fd, why);
    if (error)
        remove_new(cluster);
    return error;
}

enum areg_error local_hosts_end_gateway(struct local_cluster *cluster, uint32_t wait_ms, char why[LOCAL_WHY_BYTES])
{
    const struct process gateway = cluster->gateway.process;
    if (process_ask_to_end(gateway) == AREG_EIO || (!process_await_end(gateway, wait_ms) && !local_kill(gateway)))
        return why_fail(why, AREG_EIO, "cannot end the gateway (pid %d)", (int)gateway.pid);
    cluster->gateway.process = (struct process){0};
    return AREG_OK;
}

enum areg_error local_hosts_end_all(struct local_cluster *cluster, uint32_t wait_ms, unsigned *ended_count,
                                    unsigned *killed_count, char why[LOCAL_WHY_BYTES])
{
    *ended_count = 0;
    *killed_count = 0;
    /* The gateway's last requests need the hosts. */
    if (local_hosts_end_gateway(cluster, wait_ms, why) != AREG_OK)
        return AREG_EIO;
    for (unsigned i = 0; i < cluster->host_count; i++) {
        if (process_is_there(cluster->hosts[i].process))
            ++*ended_count;
        if (process_ask_to_end(cluster->hosts[i].process) == AREG_EIO)
            return why_fail(why, AREG_EIO, "%s (pid %d) belongs to another user", cluster->hosts[i].id.text,
                            (int)cluster->hosts[i].process.pid);
    }
    const uint64_t deadline_ms = clock_now_ms() + wait_ms;
    enum areg_error error = AREG_OK;
    for (unsigned i = 0; i < cluster->host_count; i++) {
        struct local_host *host = &cluster->hosts[i];
        const uint64_t now = clock_now_ms();
        if (!process_await_end(host->process, now < deadline_ms ? (uint32_t)(deadline_ms - now) : 0)) {
            ++*killed_count;
            if (!local_kill(host->process)) {
                error = why_fail(why, AREG_EIO, "cannot end %s (pid %d)", host->id.text, (int)host->process.pid);
                continue;
            }
        }
        host->process = (struct process){0};
    }
    const enum areg_error save_error = local_cluster_save(cluster, error ? (char[LOCAL_WHY_BYTES]){0} : why);
    return error ? error : save_error;
}
