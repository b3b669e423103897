/* areg-lab host: lists the hosts of a local cluster, and adds, kills, stops, starts, pauses or resumes them. */
#include "core/cli/table.h"
#include "core/text/escape.h"
#include "core/text/json_writer.h"
#include "lab/cluster/local_hosts.h"
#include "lab/cluster/local_keys.h"
#include "lab/program.h"

#include <signal.h>
#include <string.h>
#include <time.h>

static const char *const actions[] = {"add", "kill", "stop", "start", "pause", "resume", NULL};

struct process_row {
    char id[HOST_ID_BYTES_MAX + 1];
    char state[8];
    char pid[12];
    char address[ADDRESS_BYTES_MAX + 1];
};

static const struct column host_columns[] = {{"HOST", -6, offsetof(struct process_row, id)},
                                             {"STATE", -6, offsetof(struct process_row, state)},
                                             {"PID", 7, offsetof(struct process_row, pid)},
                                             {"ADDRESS", -7, offsetof(struct process_row, address)},
                                             {0}};

static const char *const STATE_NAMES[] = {
    [PROCESS_GONE] = "down", [PROCESS_RUNNING] = "up", [PROCESS_PAUSED] = "paused"};

static void print_hosts_json(const struct local_cluster *cluster)
{
    struct json_writer json = json_begin_document(stdout);
    json_begin_array(&json, "hosts");
    for (unsigned i = 0; i < cluster->host_count; i++) {
        const struct local_host *host = &cluster->hosts[i];
        const enum process_state state = process_state(host->process);
        json_begin_object(&json, NULL);
        json_string(&json, "id", host->id.text);
        json_string(&json, "state", STATE_NAMES[state]);
        json_int(&json, "pid", state == PROCESS_GONE ? 0 : host->process.pid);
        json_string(&json, "address", host->address);
        json_uint(&json, "cpu_ns", process_cpu_ns(host->process));
        local_json_address(&json, "metrics", host->metrics_port);
        json_end_object(&json);
    }
    json_end_array(&json);
    json_end_document(&json);
}

static void print_host(const struct local_host *host)
{
    const enum process_state state = process_state(host->process);
    const int pid = state == PROCESS_GONE ? 0 : (int)host->process.pid;
    struct process_row row;
    snprintf(row.id, sizeof row.id, "%s", host->id.text);
    snprintf(row.state, sizeof row.state, "%s", STATE_NAMES[state]);
    snprintf(row.pid, sizeof row.pid, "%d", pid);
    snprintf(row.address, sizeof row.address, "%s", host->address);
    table_print(host_columns, &row, stdout);
}

static int list_hosts(const char *dir, bool as_json)
{
    char why[LOCAL_WHY_BYTES];
    struct local_cluster cluster;
    const enum areg_error error = local_cluster_look(&cluster, dir, why);
    if (error)
        return program_fail(error, "%s", why);
    if (as_json) {
        print_hosts_json(&cluster);
        return EXIT_CODE_OK;
    }
    table_print(host_columns, NULL, stdout);
    for (unsigned i = 0; i < cluster.host_count; i++)
        print_host(&cluster.hosts[i]);
    return EXIT_CODE_OK;
}

/* Parse "s2", "s2,s4" or "all". False if a host does not exist; its id is then in `unknown`. */
static bool choose_hosts(const struct local_cluster *cluster, const char *ids, bool *chosen,
                         char unknown[HOST_ID_BYTES_MAX + 1])
{
    const bool is_all = strcmp(ids, "all") == 0;
    memset(chosen, is_all, HOST_COUNT_MAX);
    if (is_all)
        return true;
    do {
        const size_t bytes = strcspn(ids, ",");
        snprintf(unknown, HOST_ID_BYTES_MAX + 1, "%.*s", (int)(bytes < 64 ? bytes : 64), ids);
        const int index = local_cluster_find(cluster, unknown);
        if (index < 0)
            return false;
        chosen[index] = true;
        ids += bytes + (ids[bytes] == ',');
    } while (*ids);
    return true;
}

/* Add the new hosts in a list such as "s6,s7". */
static enum areg_error add_hosts(struct local_cluster *cluster, const char *ids, char why[LOCAL_WHY_BYTES])
{
    do {
        char id[HOST_ID_BYTES_MAX + 2]; /* one spare byte, so that truncation cannot make a long id valid */
        const size_t bytes = strcspn(ids, ",");
        snprintf(id, sizeof id, "%.*s", (int)(bytes < sizeof id ? bytes : sizeof id), ids);
        const enum areg_error error = local_cluster_add(cluster, id, why);
        if (error)
            return error;
        ids += bytes + (ids[bytes] == ',');
    } while (*ids);
    return AREG_OK;
}

/* Undo the addition of hosts, unless one of them is still running. Their logs stay, to explain the failure. */
static void forget_added(struct local_cluster *cluster, unsigned first)
{
    char why[LOCAL_WHY_BYTES];
    if (local_cluster_forget_hosts(cluster, first))
        cluster->host_count = first;
    if (local_cluster_save(cluster, why) != AREG_OK)
        program_fail(AREG_EIO, "%s", why);
}

static void print_added_json(const struct local_cluster *cluster, unsigned first)
{
    struct json_writer json = json_begin_document(stdout);
    json_begin_array(&json, "hosts");
    for (unsigned i = first; i < cluster->host_count; i++) {
        const struct local_host *host = &cluster->hosts[i];
        json_begin_object(&json, NULL);
        json_string(&json, "id", host->id.text);
        json_string(&json, "address", host->address);
        json_int(&json, "pid", host->process.pid);
        json_end_object(&json);
    }
    json_end_array(&json);
    json_end_document(&json);
}

/* Print the new hosts in the form that areg-reconfig accepts. */
static void print_added(const struct local_cluster *cluster, unsigned first, bool as_json)
{
    if (as_json) {
        print_added_json(cluster, first);
        return;
    }
    for (unsigned i = first; i < cluster->host_count; i++)
        printf("%s@%s\n", cluster->hosts[i].id.text, cluster->hosts[i].address);
}

static int run_add(const char *dir, const char *ids, const struct common_flags *common)
{
    char why[LOCAL_WHY_BYTES] = "";
    struct local_cluster cluster;
    const uint32_t wait_ms = (uint32_t)common->timeout_ms;
    enum areg_error error = local_cluster_open(&cluster, dir, wait_ms, why);
    if (error)
        return program_fail(error, "%s", why);
    const unsigned first = cluster.host_count;
    error = add_hosts(&cluster, ids, why);
    if (!error)
        error = local_keys_create(&cluster, first, why);
    if (!error) {
        bool wanted[HOST_COUNT_MAX] = {false};
        unsigned failed_index;
        memset(wanted + first, true, cluster.host_count - first);
        error = local_hosts_start(&cluster, wanted, wait_ms, -1, &failed_index, why);
        if (error)
            forget_added(&cluster, first);
    }
    local_cluster_close(&cluster);
    if (error)
        return program_fail(error, "%s", why);
    print_added(&cluster, first, common->json);
    return EXIT_CODE_OK;
}

/* SIGSTOP takes effect a moment after it was sent. */
static bool await_state(struct process process, enum process_state state, uint32_t wait_ms)
{
    for (uint32_t waited_ms = 0; process_state(process) != state; waited_ms++) {
        if (waited_ms >= wait_ms)
            return false;
        nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
    }
    return true;
}

/* Send the signal for an action to one host. */
static enum areg_error begin_action(struct process process, const char *action)
{
    if (strcmp(action, "kill") == 0)
        return process_signal(process, SIGKILL);
    if (strcmp(action, "pause") == 0)
        return process_signal(process, SIGSTOP);
    if (strcmp(action, "resume") == 0)
        return process_signal(process, SIGCONT);
    return process_ask_to_end(process);
}

static bool await_action(struct process process, const char *action, uint32_t wait_ms)
{
    if (strcmp(action, "pause") == 0)
        return await_state(process, PROCESS_PAUSED, wait_ms);
    if (strcmp(action, "resume") == 0)
        return await_state(process, PROCESS_RUNNING, wait_ms);
    return process_await_end(process, wait_ms);
}

static int act(struct local_cluster *cluster, const bool *chosen, const char *action, uint32_t wait_ms)
{
    const bool needs_host = action[0] == 'p' || action[0] == 'r';
    for (unsigned i = 0; i < cluster->host_count; i++) {
        if (!chosen[i])
            continue;
        const enum areg_error error = begin_action(cluster->hosts[i].process, action);
        if (error && (error != AREG_ENOTFOUND || needs_host))
            return program_fail(AREG_EIO, "cannot %s %s: %s", action, cluster->hosts[i].id.text,
                                error == AREG_ENOTFOUND ? "it is down" : "it belongs to another user");
    }
    for (unsigned i = 0; i < cluster->host_count; i++)
        if (chosen[i] && !await_action(cluster->hosts[i].process, action, wait_ms))
            return program_fail(AREG_EUNAVAIL, "%s did not %s within %u ms", cluster->hosts[i].id.text, action,
                                wait_ms);
    return EXIT_CODE_OK;
}

static int run_action(const char *dir, const char *ids, const char *action, uint32_t wait_ms)
{
    char why[LOCAL_WHY_BYTES] = "";
    char unknown[HOST_ID_BYTES_MAX + 1];
    bool chosen[HOST_COUNT_MAX];
    struct local_cluster cluster;
    enum areg_error error = local_cluster_open(&cluster, dir, wait_ms, why);
    if (error)
        return program_fail(error, "%s", why);
    int exit_code;
    if (!choose_hosts(&cluster, ids, chosen, unknown)) {
        exit_code = program_fail(AREG_ENOTFOUND, "there is no host \"%s\"; to list all, run: areg-lab host --dir %s",
                                 unknown, escape_shell_word(dir).text);
    } else if (strcmp(action, "start") == 0) {
        unsigned failed_index;
        error = local_hosts_start(&cluster, chosen, wait_ms, -1, &failed_index, why);
        exit_code = error ? program_fail(error, "%s", why) : EXIT_CODE_OK;
    } else {
        exit_code = act(&cluster, chosen, action, wait_ms);
    }
    local_cluster_close(&cluster);
    return exit_code;
}

static enum exit_code run_host(struct call *call)
{
    const char *dir = NULL;
    const struct flag flags[] = {
        {"dir", 0, FLAG_TEXT, &dir, "DIR", "directory of the cluster (default: $AREG_LAB_DIR or ./areg-cluster)", 0, 0},
        {0},
    };
    enum exit_code exit_code;
    if (!call_parse(call, flags, &exit_code))
        return exit_code;
    if (call->word_count == 0)
        return list_hosts(program_lab_dir(dir), call->flags.json);
    if (call->word_count == 1)
        return program_fail_usage("no action given for %s: areg-lab %s", call->words[0], call->command->synopsis);
    if (program_choose(call->words[1], actions, "unknown action", "") < 0)
        return EXIT_CODE_USAGE;
    if (strcmp(call->words[1], "add") == 0)
        return run_add(program_lab_dir(dir), call->words[0], &call->flags);
    return run_action(program_lab_dir(dir), call->words[0], call->words[1], (uint32_t)call->flags.timeout_ms);
}

const struct command command_host = {
    .name = "host",
    .summary = "list the hosts of a local cluster, or add, kill, stop, start, pause or resume some",
    .synopsis = "host [HOST[,HOST...]|all add|kill|stop|start|pause|resume] [FLAG...]",
    .text = "List the hosts of a local cluster, or change the state of some and wait until it is reached: kill\n"
            "(SIGKILL), stop (SIGTERM), start (until ready), pause (SIGSTOP), resume (SIGCONT).\n\n"
            "add starts new hosts. They store nothing until areg-reconfig makes them members. Each is printed in\n"
            "the form that areg-reconfig takes: s6@tcp://127.0.0.1:PORT. In a secure cluster, each gets a key\n"
            "and is added to the allow-list.",
    .examples = "  areg-lab host\n"
                "  areg-lab host s2 kill\n"
                "  areg-lab host s2,s3 start\n"
                "  areg-reconfig apply replace s2 $(areg-lab host s6 add)\n",
    .word_count_max = 2,
    .timeout_ms = 10000,
    .run = run_host,
};
