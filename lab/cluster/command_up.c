#include "lab/cluster/command_up.h"

#include "client/cli/s3_login.h"
#include "core/base/check.h"
#include "core/cli/cluster_file.h"
#include "core/cluster/switch_command.h"
#include "core/text/escape.h"
#include "core/text/json_writer.h"
#include "lab/cluster/local_gateway.h"
#include "lab/cluster/local_keys.h"
#include "lab/cluster/variables.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { HOST_COUNT_DEFAULT = 5 };
/* The default for MEMBER_COUNT_MAX members; code_like() adapts it to fewer. */
#define CODE_DEFAULT "rs:32,30"

/* ---------------------------------------------------------------- options */

/* The path of aregd: as given, else beside this program, else in PATH. */
static bool find_aregd(const char *given, char aregd[PATH_MAX])
{
    return given ? access(given, X_OK) == 0 && realpath(given, aregd) : program_find("aregd", aregd);
}

static enum pool_kind kind_of(const struct up_flags *up)
{
    return up->is_transactional ? POOL_TRANSACTIONAL : up->is_decided ? POOL_DECIDED : POOL_PLAIN;
}

/* Fill in the defaults. The default code is the cheapest one that tolerates one failed host. */
static enum areg_error settle_options(const struct up_flags *up, struct local_options *options,
                                      char why[LOCAL_WHY_BYTES])
{
    const uint64_t host_count = up->host_count;
    options->delta = up->delta == UINT64_MAX ? DELTA_DEFAULT : (unsigned)up->delta;
    options->shard_count = up->shard_count == UINT64_MAX ? 1 : (unsigned)up->shard_count;
    options->rack_count = (unsigned)up->rack_count;
    options->machine_count = (unsigned)up->machine_count;
    options->kind = kind_of(up);
    options->has_pools = up->has_pools;
    options->has_objects = up->has_objects || up->gateway.s3;
    options->is_secure = up->is_secure;
    options->has_metrics = up->has_metrics;
    options->sync = up->sync ? up->sync : "batch";
    if (up->has_pools && options->shard_count == SHARD_COUNT_MAX)
        return why_fail(why, AREG_EINVAL, "with --pools, --shards can be at most %d", SHARD_COUNT_MAX - 1);
    if (up->rack_count > 0 && up->machine_count % up->rack_count != 0)
        return why_fail(why, AREG_EINVAL,
                        "--machines must be a multiple of --racks, so that each machine is in one rack");
    if (up->code) {
        if (code_parse(up->code, &options->code) != AREG_OK)
            return why_fail(why, AREG_EINVAL,
                            "--code must be " CODE_FORMS " (with ec, K > M > 0), for up to %d hosts, not \"%s\"",
                            MEMBER_COUNT_MAX, up->code);
        if ((options->kind >= POOL_DECIDED || options->has_objects) && !code_can_decide(options->code))
            return why_fail(why, AREG_EINVAL, "--%s needs a repl, rs or ec code, not %s",
                            up->gateway.s3    ? "s3"
                            : up->has_objects ? "objects"
                                              : pool_kind_name(pool_kind_max(kind_of(up), POOL_DECIDED)),
                            up->code);
        options->host_count = host_count == UINT64_MAX ? options->code.n : (unsigned)host_count;
        return AREG_OK;
    }
    options->host_count = host_count == UINT64_MAX ? HOST_COUNT_DEFAULT : (unsigned)host_count;
    const unsigned n = options->host_count < MEMBER_COUNT_MAX ? options->host_count : MEMBER_COUNT_MAX;
    CHECK(code_parse(CODE_DEFAULT, &options->code) == AREG_OK && options->code.n == MEMBER_COUNT_MAX);
    options->code = code_like(options->code, n);
    return AREG_OK;
}

/* Whether the flags may describe a different cluster than the existing one. Repeating -n and --code is fine; delta,
 * shards, racks and machines are not in the saved state, so they cannot be compared. */
static bool asks_for_another(const struct up_flags *up, const struct local_cluster *cluster)
{
    char asked[CODE_TEXT_BYTES] = "";
    char present[CODE_TEXT_BYTES];
    struct code code;
    if (up->code && code_parse(up->code, &code) == AREG_OK)
        code_print(code, asked);
    return (up->host_count != UINT64_MAX && up->host_count != local_cluster_genesis_count(cluster)) ||
           (up->code && strcmp(asked, code_print(cluster->code, present)) != 0) || up->delta != UINT64_MAX ||
           up->shard_count != UINT64_MAX || up->rack_count > 0 || up->machine_count > 0;
}

/* ---------------------------------------------------------------- starting */

/* After an error, the hosts are killed that were not running before. */
static enum areg_error start_gateway(struct local_cluster *cluster, const struct up_flags *up, const bool *was_running,
                                     int signal_fd, char why[LOCAL_WHY_BYTES])
{
    const struct local_gateway_wish wish = {.services = up->gateway,
                                            .spreads = !up->has_spares,
                                            .wait_ms = (uint32_t)up->common.timeout_ms,
                                            .interrupt_fd = signal_fd};
    const enum areg_error error = local_gateway_start(cluster, wish, why);
    for (unsigned i = 0; error && i < cluster->host_count; i++)
        if (!was_running[i])
            local_kill(cluster->hosts[i].process);
    return error;
}

static enum areg_error create_and_start(struct local_cluster *cluster, const struct up_flags *up, const char *dir,
                                        int signal_fd, char why[LOCAL_WHY_BYTES])
{
    char aregd[PATH_MAX];
    struct local_options options = {.aregd = aregd};
    if (!find_aregd(up->aregd, aregd))
        return why_fail(why, AREG_EINVAL,
                        up->aregd ? "%s is not a program" : "aregd was found neither beside areg-lab nor in PATH",
                        up->aregd);
    enum areg_error error = settle_options(up, &options, why);
    const bool spreads = !error && options.host_count > options.code.n && !up->has_spares;
    if (spreads && up->shard_count == UINT64_MAX)
        options.shard_count = cluster_advised_shard_count(options.host_count, options.code);
    if (!error)
        error = local_cluster_create(cluster, dir, &options, (uint32_t)up->common.timeout_ms, why);
    if (error)
        return error;
    error = local_hosts_start_new(cluster, &options, (uint32_t)up->common.timeout_ms, signal_fd, why);
    if (!error)
        error = local_hosts_arrange(cluster, &options, spreads, signal_fd, why);
    if (!error)
        error = start_gateway(cluster, up, (bool[HOST_COUNT_MAX]){false}, signal_fd, why);
    local_cluster_close(cluster);
    return error;
}

/* AREG_SEEDS may name another cluster, which `command` must not change. */
static enum areg_error refuse_flag(const char *dir, const char *flag, const char *command, char why[LOCAL_WHY_BYTES])
{
    return why_fail(
        why, AREG_EINVAL,
        "the cluster was created without --%s; to start and change it, run: %s --seeds \"$(areg-lab up --dir %s)\"",
        flag, command, escape_shell_word(dir).text);
}

static enum areg_error open_and_start(struct local_cluster *cluster, const struct up_flags *up, const char *dir,
                                      int signal_fd, char why[LOCAL_WHY_BYTES])
{
    enum areg_error error = local_cluster_open(cluster, dir, (uint32_t)up->common.timeout_ms, why);
    if (error)
        return error;
    char code[CODE_TEXT_BYTES];
    if (asks_for_another(up, cluster))
        error = why_fail(
            why, AREG_EINVAL,
            "there is a cluster of %u hosts, %s, in %.300s already: start it without flags, or give another --dir",
            local_cluster_genesis_count(cluster), code_print(cluster->code, code), dir);
    char command[SWITCH_COMMAND_BYTES];
    if (!error && up->is_transactional && cluster->kind < POOL_TRANSACTIONAL)
        error = refuse_flag(dir, "transactional", switch_command_print(PLAIN_POOL_NAME, cluster->code, command), why);
    snprintf(command, sizeof command, "areg-reconfig apply %sdecided",
             cluster->has_pools ? "--pool " PLAIN_POOL_NAME " " : "");
    if (!error && up->is_decided && cluster->kind == POOL_PLAIN)
        error = refuse_flag(dir, "decided", command, why);
    if (!error && up->has_pools && !cluster->has_pools)
        error = why_fail(
            why, AREG_EINVAL,
            "the cluster in %.300s was created without --pools: start it without that flag, or give another --dir",
            dir);
    snprintf(command, sizeof command, "areg-reconfig pool create " OBJECT_POOL_NAME " --objects --code %s",
             code_print(code_can_decide(cluster->code) ? cluster->code : code_plain(cluster->code.n, 1), code));
    if (!error && up->has_objects && !cluster->has_objects)
        error = refuse_flag(dir, "objects", command, why);
    if (!error && up->gateway.s3 && !cluster->has_objects)
        error = why_fail(why, AREG_EINVAL,
                         "the cluster in %.300s was created without --s3 or --objects: give another --dir", dir);
    if (!error && up->is_secure && !cluster->is_secure)
        error = why_fail(
            why, AREG_EINVAL,
            "the cluster in %.300s was created without --secure: start it without that flag, or give another --dir",
            dir);
    if (!error && up->has_metrics)
        error = local_cluster_add_metrics(cluster, why);
    if (up->sync)
        snprintf(cluster->sync, sizeof cluster->sync, "%s", up->sync);
    if (!error && up->aregd && !find_aregd(up->aregd, cluster->aregd))
        error = why_fail(why, AREG_EINVAL, "%s is not a program", up->aregd);
    bool was_running[HOST_COUNT_MAX] = {false};
    for (unsigned i = 0; i < cluster->host_count; i++)
        was_running[i] = process_is_there(cluster->hosts[i].process);
    unsigned failed_index;
    if (!error)
        error = local_hosts_start(cluster, NULL, (uint32_t)up->common.timeout_ms, signal_fd, &failed_index, why);
    if (!error)
        error = start_gateway(cluster, up, was_running, signal_fd, why);
    local_cluster_close(cluster);
    return error;
}

int up_start(struct local_cluster *cluster, const struct up_flags *up, const char *dir, int signal_fd)
{
    char why[LOCAL_WHY_BYTES] = "";
    if (up->sync && strcmp(up->sync, "batch") != 0 && strcmp(up->sync, "none") != 0)
        return program_fail_usage("--sync must be batch or none, not \"%s\"", up->sync);
    if ((up->is_decided || up->is_transactional) && up->has_pools)
        return program_fail_usage(
            "give --%s or --pools: the first is for all keys, the second only for those under " META_POOL_PREFIX,
            pool_kind_name(pool_kind_max(kind_of(up), POOL_DECIDED)));
    if ((up->gateway.s3 || up->gateway.api) && local_gateway_find(up->gateway, (char[PATH_MAX]){0}, why) != AREG_OK)
        return program_fail_usage("%s", why);
    const bool is_new = !local_cluster_exists(dir);
    const enum areg_error error =
        is_new ? create_and_start(cluster, up, dir, signal_fd, why) : open_and_start(cluster, up, dir, signal_fd, why);
    if (error)
        return program_fail(error, "%s", why);
    if (!up->common.quiet) {
        char code[CODE_TEXT_BYTES];
        fprintf(stderr, "areg-lab: %s cluster of %u host%s, %s%s%s%s%s, in %s\n", is_new ? "new" : "same",
                cluster->host_count, cluster->host_count == 1 ? "" : "s", code_print(cluster->code, code),
                cluster->kind >= POOL_TRANSACTIONAL ? ", transactional"
                : cluster->kind >= POOL_DECIDED     ? ", decided"
                                                    : "",
                cluster->has_pools ? ", transactional under " META_POOL_PREFIX : "",
                cluster->has_objects ? ", with the object pool \"" OBJECT_POOL_NAME "\"" : "",
                cluster->is_secure ? ", secure" : "", cluster->dir);
        if (cluster->has_metrics)
            fprintf(stderr,
                    "areg-lab: metrics of %s: http://127.0.0.1:%u/metrics; of all hosts: %s/" LOCAL_TARGETS_NAME "\n",
                    cluster->hosts[0].id.text, cluster->hosts[0].metrics_port, cluster->dir);
        if (cluster->gateway.s3_port)
            fprintf(stderr, "areg-lab: S3 gateway at %s\n", cluster->gateway.endpoint);
        if (cluster->gateway.api_port)
            fprintf(stderr, "areg-lab: HTTP API and console at %s (log in with $AREG_TOKEN)\n", cluster->gateway.url);
    }
    return EXIT_CODE_OK;
}

int up_end(const char *dir, const struct common_flags *common)
{
    const uint32_t wait_ms = (uint32_t)common->timeout_ms;
    char why[LOCAL_WHY_BYTES] = "";
    struct local_cluster cluster;
    enum areg_error error = local_cluster_open(&cluster, dir, wait_ms, why);
    if (error)
        return program_fail(error, "%s", why);
    unsigned ended_count;
    unsigned killed_count;
    error = local_hosts_end_all(&cluster, wait_ms, &ended_count, &killed_count, why);
    local_cluster_close(&cluster);
    if (error)
        return program_fail(error, "%s", why);
    if (common->json) {
        struct json_writer json = json_begin_document(stdout);
        json_uint(&json, "ended", ended_count);
        json_uint(&json, "killed", killed_count);
        json_end_document(&json);
    }
    if (common->quiet)
        return EXIT_CODE_OK;
    if (killed_count)
        fprintf(stderr, "areg-lab: %u of %u hosts had to be killed\n", killed_count, ended_count);
    else if (ended_count)
        fprintf(stderr, "areg-lab: %u host%s ended; the data stays in %s\n", ended_count, ended_count == 1 ? "" : "s",
                cluster.dir);
    else
        fprintf(stderr, "areg-lab: all hosts were down already\n");
    return EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- up */

static void print_s3(struct json_writer *json, const struct local_cluster *cluster)
{
    const struct local_gateway *gateway = &cluster->gateway;
    char path[LOCAL_PATH_BYTES];
    json_begin_object(json, "s3");
    json_int(json, "pid", gateway->process.pid);
    json_string(json, "endpoint", gateway->endpoint);
    json_string(json, "region", S3_REGION);
    json_string(json, "access_key", gateway->access_key);
    json_string(json, "secret_key", gateway->secret_key);
    json_string(json, "users", local_file_path(cluster, S3_USERS_NAME, path));
    local_json_address(json, "metrics", gateway->metrics_port);
    json_end_object(json);
}

static void print_api(struct json_writer *json, const struct local_cluster *cluster)
{
    const struct local_gateway *gateway = &cluster->gateway;
    char path[LOCAL_PATH_BYTES];
    json_begin_object(json, "api");
    json_int(json, "pid", gateway->process.pid);
    json_string(json, "url", gateway->url);
    json_string(json, "user", API_USER_NAME);
    json_string(json, "token", gateway->token);
    json_string(json, "users_key", local_file_path(cluster, USERS_KEY_NAME, path));
    local_json_address(json, "metrics", gateway->metrics_port);
    json_end_object(json);
}

static void print_host(struct json_writer *json, const struct local_cluster *cluster, const struct local_host *host)
{
    char path[LOCAL_PATH_BYTES];
    char key[PUBLIC_KEY_TEXT_BYTES];
    json_begin_object(json, NULL);
    json_string(json, "id", host->id.text);
    json_string(json, "address", host->address);
    json_int(json, "pid", host->process.pid);
    if (cluster->is_secure) {
        json_string(json, "key", public_key_print(&host->key, key));
        json_string(json, "secret", local_key_path(cluster, host->id.text, path));
    }
    local_json_address(json, "metrics", host->metrics_port);
    json_end_object(json);
}

static void print_document(const struct local_cluster *cluster, const char *seeds)
{
    char code[CODE_TEXT_BYTES];
    char path[LOCAL_PATH_BYTES];
    struct json_writer json = json_begin_document(stdout);
    json_string(&json, "dir", cluster->dir);
    json_string(&json, "code", code_print(cluster->code, code));
    json_bool(&json, "decided", cluster->kind >= POOL_DECIDED);
    json_bool(&json, "pools", cluster->has_pools);
    json_bool(&json, "secure", cluster->is_secure);
    json_string(&json, "sync", cluster->sync);
    json_string(&json, "seeds", seeds);
    json_bool(&json, "transactional", cluster->kind >= POOL_TRANSACTIONAL);
    json_bool(&json, "objects", cluster->has_objects);
    if (cluster->is_secure) {
        json_string(&json, "settings", local_file_path(cluster, LOCAL_CLIENT_NAME, path));
        json_string(&json, "secret", local_key_path(cluster, LOCAL_ADMIN_NAME, path));
        json_string(&json, "allow", local_file_path(cluster, LOCAL_ALLOW_NAME, path));
    }
    if (cluster->has_metrics)
        json_string(&json, "targets", local_file_path(cluster, LOCAL_TARGETS_NAME, path));
    if (cluster->gateway.s3_port)
        print_s3(&json, cluster);
    if (cluster->gateway.api_port)
        print_api(&json, cluster);
    json_begin_array(&json, "hosts");
    for (unsigned i = 0; i < cluster->host_count; i++)
        print_host(&json, cluster, &cluster->hosts[i]);
    json_end_array(&json);
    json_end_document(&json);
}

static enum exit_code print_up(const struct local_cluster *cluster, bool as_json)
{
    char *text = as_json ? local_cluster_seeds(cluster, NULL) : local_cluster_where(cluster);
    if (!text)
        return program_fail(AREG_ENOMEM, "out of memory");
    if (as_json)
        print_document(cluster, text);
    else
        printf("%s\n", text);
    free(text);
    return EXIT_CODE_OK;
}

static enum exit_code run_up(struct call *call)
{
    struct up_flags up = UP_FLAGS_DEFAULT;
    const struct flag flags[] = {UP_FLAGS(&up), {0}};
    enum exit_code exit_code;
    if (!call_parse(call, flags, &exit_code))
        return exit_code;
    up.common = call->flags;
    const int signal_fd = program_open_signals();
    if (signal_fd < 0)
        return EXIT_CODE_ERROR;
    struct local_cluster cluster;
    exit_code = up_start(&cluster, &up, program_lab_dir(up.dir), signal_fd);
    close(signal_fd);
    if ((!up.gateway.s3 && !up.gateway.api) || up.common.json)
        return exit_code ? exit_code : print_up(&cluster, up.common.json);
    if (!exit_code && !variables_print(&cluster, &up))
        exit_code = program_fail(AREG_ENOMEM, "out of memory");
    /* An empty eval would succeed, and a script would go on with the user's usual store. */
    if (exit_code && !isatty(STDOUT_FILENO))
        puts("false");
    return exit_code;
}

const struct command command_up = {
    .name = "up",
    .summary = "start a cluster on this machine",
    .synopsis = "up [FLAG...]",
    .text =
        "Start a cluster on this machine and print its seeds. If the directory has a cluster already, start\n"
        "those of its hosts that are down, with their data. The cluster runs until areg-lab down.\n"
        "For a new cluster, wait until all hosts serve, and warn if that takes longer than --timeout.\n\n"
        "With more hosts than the code takes, the pools are spread over all hosts by areg-reconfig, unless --spare\n"
        "is given. A cluster that is to grow later needs --shards 64.\n\n"
        "With --machines, the hosts get these names as by areg-reconfig host set --machine, which founds the map.\n\n"
        "The pool is plain, unless you give --transactional: compare-and-set, locks, queues, logs, TTLs and leases\n"
        "need that. areg-reconfig init takes --code, --transactional, --s3 and --api, too, and a program needs no\n"
        "change to move from one cluster to the other.\n\n"
        "With --s3, there is also an object pool with the same code, delta and shards, and a gateway serves it to\n"
        "the users in DIR/s3-users.conf. Instead of the seeds, shell commands for eval are printed. They set\n"
        "AREG_SEEDS, the pool's name in AREG_OBJECT_POOL, and the variables of AWS clients and of the rclone remote\n"
        "\"areg\". Older AWS clients, like those of Debian 12, ignore AWS_ENDPOINT_URL, and contact Amazon unless you\n"
        "give the endpoint: aws --endpoint-url $AWS_ENDPOINT_URL.\n\n"
        "With --api, a gateway serves the HTTP API, with its users in the pool \"users\". Shell commands for eval are\n"
        "printed, too. They set AREG_URL, AREG_TOKEN of the admin \"root\", and AREG_GATEWAY_USERS_KEY for\n"
        "areg-gateway user. With --s3, the same gateway serves both. An existing cluster can get --api later.\n\n"
        "With --secure, the hosts and an admin get keys, and nobody else is admitted. Instead of the seeds, the\n"
        "path of a client settings file with the admin's key is printed; it is used in the same way.\n\n"
        "With --metrics, each host keeps a free port for its metrics, also one that is added later. Prometheus\n"
        "finds them all through DIR/targets.json, in its file_sd_configs.\n\n"
        "With --objects, there is the object pool \"objects\", also without a gateway. Beside --s3 or --api, it also\n"
        "sets AREG_POOL to that pool.\n\n"
        "With --pools, only the keys that begin with meta/ are in a transactional pool, \"meta\". All others are in\n"
        "the plain pool \"default\", to which --shards applies. Both pools have the same hosts and code; beside a\n"
        "grid or ldr code, \"meta\" has repl.",
    .examples = "  export AREG_SEEDS=$(areg-lab up --code ec:3+2 --transactional)\n"
                "  eval \"$(areg-lab up --code ec:3+2 --transactional --s3 --api)\"\n"
                "  areg-lab up -n 9 --code rs:9,5 --dir /tmp/nine\n"
                "  areg-lab up -n 12 --code ec:4+2 --machines 3 --dir /tmp/servers\n"
                "  areg-lab up -n 12 --code rs:5,3 --racks 6 --dir /tmp/twelve\n",
    .timeout_ms = 10000,
    .run = run_up,
};

/* ---------------------------------------------------------------- down */

static enum exit_code run_down(struct call *call)
{
    const char *dir = NULL;
    const struct flag flags[] = {
        {"dir", 0, FLAG_TEXT, &dir, "DIR", "directory of the cluster (default: $AREG_LAB_DIR or ./areg-cluster)", 0, 0},
        {0},
    };
    enum exit_code exit_code;
    if (!call_parse(call, flags, &exit_code))
        return exit_code;
    return up_end(program_lab_dir(dir), &call->flags);
}

const struct command command_down = {
    .name = "down",
    .summary = "stop a local cluster",
    .synopsis = "down [FLAG...]",
    .text = "Stop the hosts and the gateway of a local cluster, and no other processes. The data stays; areg-lab up\n"
            "starts them again. It is not an error if all hosts are down already.",
    .examples = "  areg-lab down --dir /tmp/nine\n",
    .timeout_ms = 10000,
    .run = run_down,
};
