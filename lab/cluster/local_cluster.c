#include "lab/cluster/local_cluster.h"

#include "core/base/check.h"
#include "core/cli/cluster_file.h"
#include "core/cli/conf.h"
#include "core/cli/file.h"
#include "core/text/escape.h"
#include "core/text/json_reader.h"
#include "core/text/json_writer.h"
#include "lab/cluster/local_keys.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum {
    STATE_LINE_BYTES_MAX = 2 * PATH_MAX + 256,
    PORT_MIN = 10000,
    PORT_TRIES_MAX = 10000,
    LOCK_POLL_MS = 10,
};

static const char state_name[] = "state.jsonl";
static const char genesis_name[] = LOCAL_GENESIS_NAME;

const char *local_file_path(const struct local_cluster *cluster, const char *name, char path[LOCAL_PATH_BYTES])
{
    snprintf(path, LOCAL_PATH_BYTES, "%s/%s", cluster->dir, name);
    return path;
}

/* ---------------------------------------------------------------- ports */

static void print_address(uint32_t ip, uint16_t port, char address[ADDRESS_BYTES_MAX + 1])
{
    char text[INET_ADDRSTRLEN];
    inet_ntop(AF_INET, &(struct in_addr){htonl(ip ? ip : INADDR_LOOPBACK)}, text, sizeof text);
    snprintf(address, ADDRESS_BYTES_MAX + 1, "tcp://%s:%u", text, port);
}

/* Connections linger on a port for a minute after its host has stopped. */
enum lingering {
    LINGERING_IGNORED, /* as by the daemon */
    LINGERING_AVOIDED, /* the host may belong to another cluster, and come back */
};

/* `ip` is as in struct local_part. */
static bool port_is_free(uint32_t ip, uint16_t port, enum lingering lingering)
{
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    const int reuses = lingering == LINGERING_IGNORED;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &reuses, sizeof reuses);
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(ip ? ip : INADDR_LOOPBACK)};
    const bool is_free = bind(fd, (const struct sockaddr *)&address, sizeof address) == 0 && listen(fd, 1) == 0;
    close(fd);
    return is_free;
}

/* The start of the kernel's range of ephemeral ports. Hosts must listen below it. Otherwise an outgoing connection
 * could take a host's port while the host is down, and a client that keeps retrying would eventually get that port and
 * connect to itself. */
static uint16_t ephemeral_port_min(void)
{
    enum { USUAL = 32768 };
    unsigned min = USUAL;
    FILE *from = fopen("/proc/sys/net/ipv4/ip_local_port_range", "re");
    if (!from)
        return USUAL;
    if (fscanf(from, "%u", &min) != 1 || min < PORT_MIN + 1000 || min > 65535)
        min = USUAL;
    fclose(from);
    return (uint16_t)min;
}

static bool port_is_taken(const struct local_cluster *cluster, uint16_t port)
{
    char address[ADDRESS_BYTES_MAX + 1];
    char inner[ADDRESS_BYTES_MAX + 1];
    print_address(cluster->ip, port, address);
    print_address(0, port, inner);
    for (unsigned i = 0; i < HOST_COUNT_MAX; i++)
        if (strcmp(cluster->hosts[i].address, address) == 0 || strcmp(cluster->hosts[i].listens_at, inner) == 0 ||
            cluster->hosts[i].metrics_port == port)
            return true;
    const struct local_gateway *gateway = &cluster->gateway;
    return port == gateway->s3_port || port == gateway->api_port || port == gateway->metrics_port;
}

/* Pick a free port at random, so that clusters starting at the same time rarely collide; 0 if none is found. */
static uint16_t pick_port(const struct local_cluster *cluster)
{
    const unsigned range = (unsigned)ephemeral_port_min() - PORT_MIN;
    for (unsigned i = 0; i < PORT_TRIES_MAX; i++) {
        uint32_t random;
        if (getrandom(&random, sizeof random, 0) != sizeof random)
            return 0;
        const uint16_t port = (uint16_t)(PORT_MIN + random % range);
        if (!port_is_taken(cluster, port) && port_is_free(0, port, LINGERING_AVOIDED) &&
            (!cluster->ip || port_is_free(cluster->ip, port, LINGERING_AVOIDED)))
            return port;
    }
    return 0;
}

/* False if no port is free. */
static bool pick_address(const struct local_cluster *cluster, char address[ADDRESS_BYTES_MAX + 1])
{
    address[0] = 0;
    const uint16_t port = pick_port(cluster);
    if (port)
        print_address(cluster->ip, port, address);
    return port != 0;
}

/* False if no port is free. */
static bool pick_ports(const struct local_cluster *cluster, struct local_host *host)
{
    host->metrics_port = cluster->has_metrics ? pick_port(cluster) : 0;
    return (host->metrics_port || !cluster->has_metrics) && pick_address(cluster, host->address);
}

enum areg_error local_cluster_add_metrics(struct local_cluster *cluster, char why[LOCAL_WHY_BYTES])
{
    if (cluster->has_metrics)
        return AREG_OK;
    if (local_file_is_in_the_way(cluster, LOCAL_TARGETS_NAME, why))
        return AREG_EINVAL;
    for (struct local_host *host = cluster->hosts; host < cluster->hosts + cluster->host_count; host++) {
        if (process_is_there(host->process) || process_is_there(cluster->gateway.process))
            return why_fail(why, AREG_EINVAL, "the cluster runs without --metrics; first run: areg-lab down --dir %s",
                            escape_shell_word(cluster->dir).text);
        host->metrics_port = pick_port(cluster);
        if (!host->metrics_port)
            return why_fail(why, AREG_EIO, "no free port on 127.0.0.1");
    }
    cluster->has_metrics = true;
    return AREG_OK;
}

static bool keep_or_pick_port(const struct local_cluster *cluster, uint16_t *port)
{
    if (!*port || !port_is_free(0, *port, LINGERING_IGNORED))
        *port = pick_port(cluster);
    return *port != 0;
}

enum areg_error local_cluster_pick_gateway_ports(struct local_cluster *cluster, struct local_services services,
                                                 char why[LOCAL_WHY_BYTES])
{
    if ((!services.s3 || keep_or_pick_port(cluster, &cluster->gateway.s3_port)) &&
        (!services.api || keep_or_pick_port(cluster, &cluster->gateway.api_port)) &&
        (!cluster->has_metrics || keep_or_pick_port(cluster, &cluster->gateway.metrics_port)))
        return AREG_OK;
    return why_fail(why, AREG_EIO, "no free port on 127.0.0.1");
}

bool local_cluster_listen_apart(struct local_cluster *cluster, unsigned host_index, uint16_t *port)
{
    *port = pick_port(cluster);
    snprintf(cluster->hosts[host_index].listens_at, ADDRESS_BYTES_MAX + 1, "tcp://127.0.0.1:%u", *port);
    return *port != 0;
}

bool local_host_port_is_free(const struct local_host *host)
{
    const char *address = host->listens_at[0] ? host->listens_at : host->address;
    const char *colon = strrchr(address, ':');
    char text[INET_ADDRSTRLEN];
    struct in_addr ip = {0};
    CHECK(colon != NULL);
    if (sscanf(address, "tcp://%15[0-9.]", text) == 1)
        inet_pton(AF_INET, text, &ip);
    return port_is_free(ntohl(ip.s_addr), (uint16_t)strtoul(colon + 1, NULL, 10), LINGERING_IGNORED) &&
           (!host->metrics_port || port_is_free(0, host->metrics_port, LINGERING_IGNORED));
}

/* ---------------------------------------------------------------- files */

static void describe(const struct local_cluster *cluster, const struct local_options *options, struct cluster *map)
{
    uint64_t random = 0;
    if (getrandom(&random, sizeof random, 0) != sizeof random)
        random = (uint64_t)getpid();
    snprintf(map->name, sizeof map->name, "lab-%08" PRIx64, random & UINT32_MAX);
    map->host_count = (uint16_t)cluster->host_count;
    for (unsigned i = 0; i < cluster->host_count; i++) {
        map->hosts[i].id = cluster->hosts[i].id;
        memcpy(map->hosts[i].address, cluster->hosts[i].address, sizeof map->hosts[i].address);
        if (options->rack_count > 0)
            snprintf(map->hosts[i].rack, sizeof map->hosts[i].rack, "r%u", i % options->rack_count + 1);
    }
    cluster_add_pool(map, &(struct pool){.name = PLAIN_POOL_NAME,
                                         .code = cluster->code,
                                         .delta = (uint16_t)options->delta,
                                         .kind = cluster->kind,
                                         .shard_count = (uint16_t)options->shard_count});
    if (!cluster->has_pools)
        return;
    const struct code code = code_can_decide(cluster->code) ? cluster->code : code_plain(cluster->code.n, 1);
    cluster_add_pool(map, &(struct pool){.name = META_POOL_NAME,
                                         .prefix = META_POOL_PREFIX,
                                         .code = code,
                                         .delta = (uint16_t)options->delta,
                                         .kind = POOL_TRANSACTIONAL,
                                         .shard_count = 1});
}

static enum areg_error write_genesis(const struct local_cluster *cluster, const struct local_options *options,
                                     char why[LOCAL_WHY_BYTES])
{
    struct cluster *map = calloc(1, sizeof *map);
    if (!map)
        return why_fail(why, AREG_ENOMEM, "out of memory");
    describe(cluster, options, map);
    char path[LOCAL_PATH_BYTES];
    FILE *file = file_replace_begin(local_file_path(cluster, genesis_name, path));
    if (file) {
        fputs("# Written by areg-lab up: a cluster on this machine alone.\n", file);
        cluster_file_print(file, map);
    }
    const enum areg_error error = file_replace_end(file, path, why);
    free(map);
    return error;
}

static void print_cluster_line(const struct local_cluster *cluster, FILE *to)
{
    char boot_id[BOOT_ID_BYTES];
    char code[CODE_TEXT_BYTES];
    process_boot_id(boot_id);
    struct json_writer json = json_begin_document(to);
    json_string(&json, "boot", boot_id);
    json_string(&json, "code", code_print(cluster->code, code));
    json_string(&json, "sync", cluster->sync);
    json_string(&json, "aregd", cluster->aregd);
    const struct local_gateway *gateway = &cluster->gateway;
    if (gateway->api_port)
        json_uint(&json, "api_port", gateway->api_port);
    if (gateway->s3_port || gateway->api_port) {
        json_uint(&json, "s3_port", gateway->s3_port);
        json_uint(&json, "s3_metrics_port", gateway->metrics_port);
        json_int(&json, "s3_pid", gateway->process.pid);
        json_uint(&json, "s3_started_ticks", gateway->process.started_ticks);
    }
    if (cluster->kind >= POOL_DECIDED)
        json_bool(&json, "decided", true);
    if (cluster->kind >= POOL_TRANSACTIONAL)
        json_bool(&json, "transactional", true);
    if (cluster->has_pools)
        json_bool(&json, "pools", true);
    if (cluster->has_objects)
        json_bool(&json, "objects", true);
    if (cluster->is_secure)
        json_bool(&json, "secure", true);
    json_end_document(&json);
}

static void print_state(const struct local_cluster *cluster, FILE *to)
{
    print_cluster_line(cluster, to);
    for (unsigned i = 0; i < cluster->host_count; i++) {
        const struct local_host *host = &cluster->hosts[i];
        struct json_writer json = json_writer_on(to);
        json_begin_object(&json, NULL);
        json_string(&json, "id", host->id.text);
        json_string(&json, "address", host->address);
        json_int(&json, "joins", host->joins);
        json_int(&json, "pid", host->process.pid);
        json_uint(&json, "started_ticks", host->process.started_ticks);
        if (host->metrics_port)
            json_uint(&json, "metrics_port", host->metrics_port);
        json_end_document(&json);
    }
}

/* With this label, the alert rules can name a cluster whose hosts are all down. `job` may be NULL. */
static void print_target_labels(struct json_writer *json, const struct local_cluster *cluster, const char *job)
{
    char path[LOCAL_PATH_BYTES];
    char why[CONF_WHY_BYTES];
    char name[CLUSTER_NAME_BYTES_MAX + 1];
    config_t conf;
    if (conf_open(&conf, local_file_path(cluster, genesis_name, path), why) != AREG_OK)
        return; /* the hosts report that */
    const struct conf_text wanted = {"cluster", NULL, CLUSTER_NAME_BYTES_MAX};
    if (conf_get_text(config_root_setting(&conf), wanted, name, why) == AREG_OK) {
        json_begin_object(json, "labels");
        json_text(json, "cluster", name);
        if (job)
            json_string(json, "job", job);
        json_end_object(json);
    }
    config_destroy(&conf);
}

static void print_targets(const struct local_cluster *cluster, FILE *to)
{
    struct json_writer json = json_writer_on(to);
    json_begin_array(&json, NULL);
    json_begin_object(&json, NULL);
    json_begin_array(&json, "targets");
    for (unsigned i = 0; i < cluster->host_count; i++)
        local_json_address(&json, NULL, cluster->hosts[i].metrics_port);
    json_end_array(&json);
    print_target_labels(&json, cluster, NULL);
    json_end_object(&json);
    if (cluster->gateway.metrics_port) {
        json_begin_object(&json, NULL);
        json_begin_array(&json, "targets");
        local_json_address(&json, NULL, cluster->gateway.metrics_port);
        json_end_array(&json);
        print_target_labels(&json, cluster, "areg-s3");
        json_end_object(&json);
    }
    json_end_array(&json);
    fputc('\n', to);
}

static enum areg_error save_targets(const struct local_cluster *cluster, char why[LOCAL_WHY_BYTES])
{
    char path[LOCAL_PATH_BYTES];
    FILE *file = file_replace_begin(local_file_path(cluster, LOCAL_TARGETS_NAME, path));
    if (file)
        print_targets(cluster, file);
    return file_replace_end(file, path, why);
}

enum areg_error local_cluster_save(const struct local_cluster *cluster, char why[LOCAL_WHY_BYTES])
{
    char path[LOCAL_PATH_BYTES];
    FILE *file = file_replace_begin(local_file_path(cluster, state_name, path));
    if (file)
        print_state(cluster, file);
    const enum areg_error error = file_replace_end(file, path, why);
    return error || !cluster->has_metrics ? error : save_targets(cluster, why);
}

static void read_gateway_field(struct local_gateway *gateway, const struct json_field *field)
{
    uint64_t count;
    if (!json_get_count(field, &count))
        return;
    if (json_name_is(field, "s3_port") && count <= UINT16_MAX)
        gateway->s3_port = (uint16_t)count;
    if (json_name_is(field, "api_port") && count <= UINT16_MAX)
        gateway->api_port = (uint16_t)count;
    if (json_name_is(field, "s3_metrics_port") && count <= UINT16_MAX)
        gateway->metrics_port = (uint16_t)count;
    if (json_name_is(field, "s3_pid") && count <= INT32_MAX)
        gateway->process.pid = (pid_t)count;
    if (json_name_is(field, "s3_started_ticks"))
        gateway->process.started_ticks = count;
}

/* Parse the first line of the state. `is_this_boot` is false if the machine has rebooted since it was written. */
static bool read_cluster_line(struct local_cluster *cluster, struct json_reader *reader, bool *is_this_boot)
{
    char boot_now[BOOT_ID_BYTES];
    char boot[BOOT_ID_BYTES] = "";
    char code[CODE_TEXT_BYTES] = "";
    uint64_t version = 0;
    struct json_field field;
    while (json_next(reader, &field)) {
        if (json_name_is(&field, "v") && !json_get_count(&field, &version))
            return false;
        if (json_name_is(&field, "boot") && !json_get_string(&field, boot, sizeof boot))
            return false;
        if (json_name_is(&field, "code") && !json_get_string(&field, code, sizeof code))
            return false;
        if (json_name_is(&field, "sync") && !json_get_string(&field, cluster->sync, sizeof cluster->sync))
            return false;
        if (json_name_is(&field, "aregd") && !json_get_string(&field, cluster->aregd, sizeof cluster->aregd))
            return false;
        if (json_name_is(&field, "decided"))
            cluster->kind = pool_kind_max(cluster->kind, field.kind == JSON_TRUE ? POOL_DECIDED : POOL_PLAIN);
        if (json_name_is(&field, "transactional"))
            cluster->kind = field.kind == JSON_TRUE ? POOL_TRANSACTIONAL : cluster->kind;
        if (json_name_is(&field, "pools"))
            cluster->has_pools = field.kind == JSON_TRUE;
        if (json_name_is(&field, "objects"))
            cluster->has_objects = field.kind == JSON_TRUE;
        if (json_name_is(&field, "secure"))
            cluster->is_secure = field.kind == JSON_TRUE;
        read_gateway_field(&cluster->gateway, &field);
    }
    process_boot_id(boot_now);
    *is_this_boot = strcmp(boot, boot_now) == 0;
    if (!*is_this_boot)
        cluster->gateway.process = (struct process){0};
    return !reader->failed && version == 1 && code_parse(code, &cluster->code) == AREG_OK && cluster->sync[0] &&
           cluster->aregd[0];
}

static bool read_host_line(struct local_cluster *cluster, struct json_reader *reader, bool is_this_boot)
{
    if (cluster->host_count == HOST_COUNT_MAX)
        return false;
    struct local_host *host = &cluster->hosts[cluster->host_count];
    char id[HOST_ID_BYTES_MAX + 1] = "";
    uint64_t joins = 0;
    uint64_t pid = 0;
    uint64_t started_ticks = 0;
    uint64_t metrics_port = 0;
    struct json_field field;
    while (json_next(reader, &field)) {
        if (json_name_is(&field, "id") && !json_get_string(&field, id, sizeof id))
            return false;
        if (json_name_is(&field, "address") && !json_get_string(&field, host->address, sizeof host->address))
            return false;
        if (json_name_is(&field, "joins") && !json_get_count(&field, &joins))
            return false;
        if (json_name_is(&field, "pid") && !json_get_count(&field, &pid))
            return false;
        if (json_name_is(&field, "started_ticks") && !json_get_count(&field, &started_ticks))
            return false;
        if (json_name_is(&field, "metrics_port") &&
            (!json_get_count(&field, &metrics_port) || metrics_port > UINT16_MAX))
            return false;
    }
    if (reader->failed || !host_id_parse(id, &host->id) || !address_is_valid(host->address) || pid > INT32_MAX)
        return false;
    host->joins = joins != 0;
    host->metrics_port = (uint16_t)metrics_port;
    cluster->has_metrics |= metrics_port != 0;
    if (is_this_boot)
        host->process = (struct process){.pid = (pid_t)pid, .started_ticks = started_ticks};
    cluster->host_count++;
    return true;
}

static enum areg_error read_state(struct local_cluster *cluster, char why[LOCAL_WHY_BYTES])
{
    char path[LOCAL_PATH_BYTES];
    local_file_path(cluster, state_name, path);
    FILE *file = fopen(path, "re");
    if (!file)
        return why_fail_io(why, "cannot read", path);
    char line[STATE_LINE_BYTES_MAX];
    bool is_this_boot = false;
    bool is_good = true;
    unsigned line_count = 0;
    while (is_good && fgets(line, sizeof line, file)) {
        struct json_reader reader = json_reader_on(line, strlen(line));
        line_count++;
        if (line[strspn(line, " \t\r\n")])
            is_good = !cluster->aregd[0] ? read_cluster_line(cluster, &reader, &is_this_boot)
                                         : read_host_line(cluster, &reader, is_this_boot);
    }
    fclose(file);
    if (is_good && cluster->host_count > 0)
        return AREG_OK;
    return why_fail(why, AREG_EINVAL, "%.300s:%u: malformed line", path, line_count);
}

/* ---------------------------------------------------------------- directory */

bool local_cluster_exists(const char *dir)
{
    char path[LOCAL_PATH_BYTES];
    snprintf(path, sizeof path, "%s/%s", dir, state_name);
    return access(path, F_OK) == 0;
}

static enum areg_error lock_dir(struct local_cluster *cluster, uint32_t wait_ms, char why[LOCAL_WHY_BYTES])
{
    char path[LOCAL_PATH_BYTES];
    local_file_path(cluster, "lock", path);
    cluster->lock_fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0644);
    if (cluster->lock_fd < 0)
        return why_fail_io(why, "cannot open", path);
    for (uint32_t waited_ms = 0; flock(cluster->lock_fd, LOCK_EX | LOCK_NB) < 0; waited_ms += LOCK_POLL_MS) {
        if (waited_ms >= wait_ms) {
            local_cluster_close(cluster);
            return why_fail(why, AREG_EBUSY, "another areg-lab is busy in %.300s", cluster->dir);
        }
        nanosleep(&(struct timespec){.tv_nsec = LOCK_POLL_MS * 1000000L}, NULL);
    }
    return AREG_OK;
}

void local_cluster_close(struct local_cluster *cluster)
{
    if (cluster->lock_fd >= 0)
        close(cluster->lock_fd);
    cluster->lock_fd = -1;
}

bool local_make_dirs(const char *dir)
{
    char path[PATH_MAX];
    if (snprintf(path, sizeof path, "%s", dir) >= (int)sizeof path) {
        errno = ENAMETOOLONG;
        return false;
    }
    for (char *at = path + (path[0] != 0); *at; at++) {
        if (*at != '/')
            continue;
        *at = 0;
        if (mkdir(path, 0755) < 0 && errno != EEXIST)
            return false;
        *at = '/';
    }
    return mkdir(path, 0755) == 0 || errno == EEXIST;
}

bool local_cluster_forget_hosts(struct local_cluster *cluster, unsigned first)
{
    char path[LOCAL_PATH_BYTES];
    for (unsigned i = first; i < cluster->host_count; i++)
        if (process_is_there(cluster->hosts[i].process))
            return false;
    for (unsigned i = first; i < cluster->host_count; i++)
        file_remove_tree(local_file_path(cluster, cluster->hosts[i].id.text, path));
    local_keys_remove(cluster, first);
    return true;
}

bool local_cluster_forget(struct local_cluster *cluster)
{
    char path[LOCAL_PATH_BYTES];
    if (!local_cluster_forget_hosts(cluster, 0))
        return false;
    unlink(local_file_path(cluster, genesis_name, path));
    unlink(local_file_path(cluster, state_name, path));
    if (cluster->has_metrics)
        unlink(local_file_path(cluster, LOCAL_TARGETS_NAME, path));
    return true;
}

bool local_file_is_in_the_way(const struct local_cluster *cluster, const char *name, char why[LOCAL_WHY_BYTES])
{
    char path[LOCAL_PATH_BYTES];
    local_file_path(cluster, name, path);
    if (access(path, F_OK) != 0)
        return false;
    snprintf(why, LOCAL_WHY_BYTES, "%.300s exists already, but belongs to no known cluster", path);
    return true;
}

enum areg_error local_cluster_begin_anew(struct local_cluster *cluster, const struct local_options *options,
                                         char why[LOCAL_WHY_BYTES])
{
    if (local_file_is_in_the_way(cluster, genesis_name, why) ||
        (cluster->has_metrics && local_file_is_in_the_way(cluster, LOCAL_TARGETS_NAME, why)))
        return AREG_EINVAL;
    for (unsigned i = 0; i < cluster->host_count; i++) {
        if (local_file_is_in_the_way(cluster, cluster->hosts[i].id.text, why))
            return AREG_EINVAL;
        if (options->addresses)
            memcpy(cluster->hosts[i].address, options->addresses[i], sizeof cluster->hosts[i].address);
        else if (!pick_ports(cluster, &cluster->hosts[i]))
            return why_fail(why, AREG_EIO, "no free port on 127.0.0.1");
    }
    enum areg_error error = local_keys_create(cluster, 0, why);
    if (error)
        return error;
    error = write_genesis(cluster, options, why);
    if (!error)
        error = local_cluster_save(cluster, why);
    if (error)
        local_keys_remove(cluster, 0);
    return error;
}

enum areg_error local_cluster_create(struct local_cluster *cluster, const char *dir,
                                     const struct local_options *options, uint32_t wait_ms, char why[LOCAL_WHY_BYTES])
{
    *cluster = (struct local_cluster){.lock_fd = -1,
                                      .code = options->code,
                                      .kind = options->kind,
                                      .has_pools = options->has_pools,
                                      .has_objects = options->has_objects,
                                      .is_secure = options->is_secure,
                                      .has_metrics = options->has_metrics,
                                      .host_count = options->host_count};
    CHECK(options->host_count >= 1 && options->host_count <= HOST_COUNT_MAX);
    if (options->host_count < options->code.n) {
        char code[CODE_TEXT_BYTES];
        return why_fail(why, AREG_EINVAL, "%s needs %u hosts, but there are %u", code_print(options->code, code),
                        options->code.n, options->host_count);
    }
    if (!local_make_dirs(dir) || !realpath(dir, cluster->dir))
        return why_fail_io(why, "cannot create the directory", dir[0] ? dir : "\"\"");
    snprintf(cluster->sync, sizeof cluster->sync, "%s", options->sync);
    snprintf(cluster->aregd, sizeof cluster->aregd, "%s", options->aregd);
    for (unsigned i = 0; i < cluster->host_count; i++)
        snprintf(cluster->hosts[i].id.text, sizeof cluster->hosts[i].id.text, "s%u", i + 1);
    enum areg_error error = lock_dir(cluster, wait_ms, why);
    if (error)
        return error;
    if (local_cluster_exists(cluster->dir)) {
        error = why_fail(why, AREG_EINVAL, "there is a cluster in %.300s already", cluster->dir);
    } else {
        error = local_cluster_begin_anew(cluster, options, why);
    }
    if (error)
        local_cluster_close(cluster);
    return error;
}

enum areg_error local_cluster_create_part(struct local_cluster *cluster, const char *dir,
                                          const struct local_options *options, struct local_part part,
                                          char why[LOCAL_WHY_BYTES])
{
    char address[ADDRESS_BYTES_MAX + 1];
    *cluster = (struct local_cluster){.lock_fd = -1,
                                      .code = options->code,
                                      .is_secure = options->is_secure,
                                      .is_part = true,
                                      .ip = part.ip,
                                      .bond = PROCESS_ENDS_WITH_US};
    if (!realpath(dir, cluster->dir))
        return why_fail_io(why, "cannot find", dir);
    snprintf(cluster->sync, sizeof cluster->sync, "%s", options->sync);
    snprintf(cluster->aregd, sizeof cluster->aregd, "%s", options->aregd);
    print_address(part.ip, 0, address);
    *strrchr(address, ':') = 0;
    for (unsigned i = part.first; i < options->host_count; i += part.step) {
        struct local_host *host = &cluster->hosts[cluster->host_count++];
        snprintf(host->id.text, sizeof host->id.text, "s%u", i + 1);
        if (!pick_ports(cluster, host))
            return why_fail(why, AREG_EIO, "cannot listen at %s: it is no address of this machine, or has no free port",
                            address);
    }
    return AREG_OK;
}

enum areg_error local_cluster_look(struct local_cluster *cluster, const char *dir, char why[LOCAL_WHY_BYTES])
{
    *cluster = (struct local_cluster){.lock_fd = -1};
    if (!local_cluster_exists(dir) || !realpath(dir, cluster->dir))
        return why_fail(why, AREG_ENOTFOUND, "there is no cluster in %.300s", dir);
    return read_state(cluster, why);
}

enum areg_error local_cluster_open(struct local_cluster *cluster, const char *dir, uint32_t wait_ms,
                                   char why[LOCAL_WHY_BYTES])
{
    *cluster = (struct local_cluster){.lock_fd = -1};
    if (!local_cluster_exists(dir) || !realpath(dir, cluster->dir))
        return why_fail(why, AREG_ENOTFOUND, "there is no cluster in %.300s", dir);
    enum areg_error error = lock_dir(cluster, wait_ms, why);
    if (!error)
        error = read_state(cluster, why);
    if (error)
        local_cluster_close(cluster);
    return error;
}

enum areg_error local_cluster_add(struct local_cluster *cluster, const char *id, char why[LOCAL_WHY_BYTES])
{
    struct host_id parsed;
    if (!host_id_parse(id, &parsed) || strcmp(id, "all") == 0)
        return why_fail(why, AREG_EINVAL, "\"%.64s\" is not a valid host id", id);
    if (local_cluster_find(cluster, id) >= 0)
        return why_fail(why, AREG_EINVAL, "there is a host %s already", id);
    if (cluster->host_count == HOST_COUNT_MAX)
        return why_fail(why, AREG_EINVAL, "the cluster is at its limit of %u hosts", cluster->host_count);
    if (local_file_is_in_the_way(cluster, id, why))
        return AREG_EINVAL;
    cluster->hosts[cluster->host_count] = (struct local_host){.id = parsed, .joins = true};
    if (!pick_ports(cluster, &cluster->hosts[cluster->host_count]))
        return why_fail(why, AREG_EIO, "no free port on 127.0.0.1");
    cluster->host_count++;
    return AREG_OK;
}

/* ---------------------------------------------------------------- queries */

int local_cluster_find(const struct local_cluster *cluster, const char *id)
{
    for (unsigned i = 0; i < cluster->host_count; i++)
        if (strcmp(cluster->hosts[i].id.text, id) == 0)
            return (int)i;
    return -1;
}

unsigned local_cluster_genesis_count(const struct local_cluster *cluster)
{
    unsigned count = 0;
    for (unsigned i = 0; i < cluster->host_count; i++)
        count += !cluster->hosts[i].joins;
    return count;
}

char *local_cluster_seeds(const struct local_cluster *cluster, const struct local_host *except)
{
    char *seeds = malloc((size_t)cluster->host_count * (ADDRESS_BYTES_MAX + PUBLIC_KEY_TEXT_BYTES + 1) + 1);
    if (!seeds)
        return NULL;
    char *at = seeds;
    *at = 0;
    for (unsigned i = 0; i < cluster->host_count; i++) {
        const struct local_host *host = &cluster->hosts[i];
        char key[PUBLIC_KEY_TEXT_BYTES];
        if (host == except)
            continue;
        at += sprintf(at, "%s%s", at > seeds ? "," : "", host->address);
        if (cluster->is_secure)
            at += sprintf(at, "/%s", public_key_print(&host->key, key));
    }
    return seeds;
}

void local_json_address(struct json_writer *json, const char *name, unsigned port)
{
    char address[sizeof "127.0.0.1:4294967295"];
    snprintf(address, sizeof address, "127.0.0.1:%u", port);
    if (port)
        json_string(json, name, address);
}

char *local_cluster_where(const struct local_cluster *cluster)
{
    char path[LOCAL_PATH_BYTES];
    return cluster->is_secure ? strdup(local_file_path(cluster, LOCAL_CLIENT_NAME, path))
                              : local_cluster_seeds(cluster, NULL);
}
