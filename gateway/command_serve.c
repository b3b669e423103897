/*
 * areg-gateway serve, and areg-s3 serve. After the start, the main thread takes signals and probes the cluster. In
 * between it sends what finished requests have left for slow hosts.
 */
#include "core/base/minmax.h"
#include "core/cli/environment.h"
#include "core/os/cgroup.h"
#include "core/os/clock.h"
#include "core/text/json_writer.h"
#include "gateway/api/api.h"
#include "gateway/commands.h"
#include "gateway/s3/http.h"
#include "gateway/s3/protocol/lifecycle.h"
#include "gateway/s3/stored.h"
#include "gateway/tls.h"
#include "net/crypto/secret_file.h"
#include "net/daemon/idle_meter.h"
#include "net/daemon/notify.h"

#include <malloc.h>
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

enum {
    TICK_MS = 20,
    PROBE_MS = 2000,
    STOP_MS = 10000,
    OWN_DESCRIPTOR_COUNT = 384, /* for the hosts, the metrics' server and files */
    HUB_DESCRIPTOR_COUNT = HOST_COUNT_MAX + 4,
    LOOP_DESCRIPTOR_COUNT = 32, /* of the API, for each hub */
    HUB_COUNT_DEFAULT_MAX = 32,
    OWN_FLAG_COUNT_MAX = 6,
    API_INFLIGHT_MAX = 256, /* of a handle; their values take memory before the gateway can count it */
};

struct port {
    const char *listen; /* NULL: it is not served */
    int fd;             /* until its server takes it */
    char url[ADDRESS_BYTES_MAX + sizeof "https"];
};

struct service {
    const struct call *call;
    const char *users_path;
    struct port s3;
    struct port api;
    const char *metrics_listen;
    const char *log_format;
    struct tls_files tls;
    bool allows_plain;
    uint64_t memory_bytes;
    uint64_t hub_count;
    uint64_t idle_ms;
    uint64_t day_ms;
    uint64_t ready_fd; /* 0: none */

    struct gateway gateway;
    struct areg_client *client;
    bool has_read_pool;
    bool has_refused_pool; /* in the present outage */
    struct MHD_Daemon *s3_server;
    struct api *api_server;
    struct http_server *metrics_server;
    struct notifier notifier;
    sigset_t signals;
    char why[WHY_TEXT_BYTES];
};

/* ---------------------------------------------------------------- serving */

static enum areg_error load_users(struct service *service)
{
    struct gateway *gateway = &service->gateway;
    struct users users = {0};
    const enum areg_error error = service->users_path ? users_read(&users, service->users_path, service->why) : AREG_OK;
    if (!error && users.warning[0])
        log_write(&gateway->log, LOG_WARN, "%s", users.warning);
    pthread_mutex_lock(&gateway->users_lock);
    users_fini(error ? &users : &gateway->users);
    gateway->users = error ? gateway->users : users;
    pthread_mutex_unlock(&gateway->users_lock);
    return error;
}

/* A bad certificate must not keep a deleted user alive. */
static void reload(struct service *service)
{
    const struct log *log = &service->gateway.log;
    const bool has_users = load_users(service) == AREG_OK;
    if (!has_users)
        log_write(log, LOG_ERROR, "users not reloaded, so the former ones stay: %s", service->why);
    if (service->tls.certificate && tls_load(service->tls, service->why) != AREG_OK)
        log_write(log, LOG_ERROR, "%scertificate not reloaded, so the former one stays: %s",
                  has_users ? "users applied, but " : "", service->why);
    else if (has_users)
        log_write(log, LOG_INFO, "reloaded; users: %zu", service->gateway.users.count);
}

/* This read also keeps the handle up to date with the hosts of the cluster. */
static enum areg_error read_pool(const struct service *service, struct areg_client *client, char why[WHY_TEXT_BYTES])
{
    struct areg_object *object = NULL;
    enum areg_error error = service->s3.listen
                                ? areg_object_open(client, BUCKETS_PREFIX, strlen(BUCKETS_PREFIX), NULL, &object)
                                : areg_stat(client, USER_TABLE_KEY, strlen(USER_TABLE_KEY), NULL, NULL, &(uint64_t){0});
    error = why_fail(why, error == AREG_ENOTFOUND ? AREG_OK : error, "%s", areg_detail(client));
    areg_object_close(object);
    return error;
}

static enum areg_error probe(struct service *service)
{
    const enum areg_error error = read_pool(service, service->client, service->why);
    handles_refresh(&service->gateway.handles, service->client);
    monitor_take_seeds(&service->gateway.monitor, service->client);
    return error;
}

static bool note_bucket(const struct areg_object_info *record, void *has_bucket)
{
    (void)record;
    *(bool *)has_bucket = true;
    return false;
}

static bool finds_bucket(struct service *service, struct areg_client *client)
{
    const struct areg_object_query query = {.prefix = BUCKETS_PREFIX, .prefix_bytes = strlen(BUCKETS_PREFIX)};
    bool has_bucket = false;
    if (areg_object_list(client, &query, note_bucket, &has_bucket) != AREG_OK)
        return false;
    if (!has_bucket && !service->has_refused_pool)
        log_write(
            &service->gateway.log, LOG_WARN,
            "the pool has no bucket, so the cluster may have come back empty; if requests keep failing, start the "
            "hosts with their former data directories, restore the cluster, or restart the gateway");
    service->has_refused_pool = !has_bucket;
    return has_bucket;
}

static bool finds_data(struct service *service, struct areg_client *client)
{
    if (service->s3.listen)
        return finds_bucket(service, client);
    return areg_stat(client, USER_TABLE_KEY, strlen(USER_TABLE_KEY), NULL, NULL, &(uint64_t){0}) == AREG_OK;
}

/* Without S3, the gateway probes the pool of the users. */
static bool open_client(const struct service *service, struct areg_client **client, enum exit_code *code)
{
    struct call call = *service->call;
    call.flags.pool = service->s3.listen ? call.flags.pool : service->gateway.user_store.place.pool;
    return call_open(&call, client, code);
}

/*
 * A handle never leaves its cluster and its pool. But both may have been made anew, and restored from an export. A new
 * handle would also take a cluster that has come back empty. So after an outage, the pool must have data. An `error`
 * of AREG_EINVAL is no outage: the admin has deleted the pool.
 */
static bool start_over(struct service *service, enum areg_error error)
{
    struct areg_client *client;
    enum exit_code code;
    char why[WHY_TEXT_BYTES];
    if (!open_client(service, &client, &code))
        return false;
    const bool may_be_empty = error == AREG_EINVAL || !service->has_read_pool;
    const bool is_found = read_pool(service, client, why) == AREG_OK && (may_be_empty || finds_data(service, client));
    areg_close(is_found ? service->client : client);
    if (!is_found)
        return false;
    service->client = client;
    handles_replace(&service->gateway.handles, client);
    return true;
}

static void note_probe(struct service *service, enum areg_error error)
{
    struct gateway *gateway = &service->gateway;
    if (error && gateway->is_cluster_up) {
        char *completed = call_complete(service->call, service->why);
        log_write(&gateway->log, LOG_WARN, "cannot read the pool: %s", completed ? completed : service->why);
        free(completed);
    } else if (!error && !gateway->is_cluster_up) {
        log_write(&gateway->log, LOG_INFO, "the pool is available");
    }
    gateway->is_cluster_up = !error;
    service->has_read_pool |= !error;
    service->has_refused_pool &= error != AREG_OK;
}

/*
 * The thread of a request moves its own data, which spares a switch of threads for each reply of a host. This thread
 * only sends what is left. False: a signal has asked to stop.
 */
static bool tick(struct service *service)
{
    areg_run(service->client, AREG_NO_WAIT);
    handles_tend(&service->gateway.handles);
    const int number = sigtimedwait(&service->signals, NULL, &(struct timespec){.tv_nsec = TICK_MS * MS});
    if (number == SIGHUP)
        reload(service);
    return number != SIGTERM && number != SIGINT;
}

static void serve(struct service *service)
{
    struct gateway *gateway = &service->gateway;
    struct idle_meter idle_meter = idle_meter_begin();
    for (uint64_t probed_ms = clock_now_ms(); tick(service);) {
        if (idle_meter_was_idle(&idle_meter))
            malloc_trim(0); /* free() returns only the end of the heap. */
        if (clock_now_ms() < probed_ms + PROBE_MS)
            continue;
        const enum areg_error error = probe(service);
        note_probe(service, error && !gateway->is_cluster_up && start_over(service, error) ? AREG_OK : error);
        probed_ms = clock_now_ms();
    }
    gateway->is_stopping = true;
    if (service->s3_server)
        s3_quiesce(service->s3_server);
    notify_send(&service->notifier, "STOPPING=1");
    log_write(&gateway->log, LOG_INFO, "stopping; requests under way have 10 s to finish");
    const uint64_t until_ms = clock_now_ms() + STOP_MS;
    while (gateway->request_count > 0 && clock_now_ms() < until_ms && tick(service))
        continue;
}

/* ---------------------------------------------------------------- starting */

static void set_limits(struct service *service)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0)
        setrlimit(RLIMIT_NOFILE, &(struct rlimit){limit.rlim_max, limit.rlim_max});
    const unsigned count = (unsigned)getdtablesize();
    const unsigned first_count = (unsigned)u64_min(count / 2, OWN_DESCRIPTOR_COUNT + 2 * SPARE_CONNECTION_COUNT);
    const unsigned each_count = HUB_DESCRIPTOR_COUNT + (service->api.listen ? LOOP_DESCRIPTOR_COUNT : 0);
    /* Further hubs may take half of the other descriptors. */
    const unsigned further_count = (unsigned)u64_min(service->hub_count - 1, (count - first_count) / 2 / each_count);
    const unsigned own_count = first_count + further_count * each_count;
    service->gateway.handles.hub_count = 1 + further_count;
    admission_init(&service->gateway.admission, service->memory_bytes, count - own_count, service->gateway.has_api);
    /* NOLINTBEGIN(concurrency-mt-unsafe): there is one thread */
    mallopt(M_ARENA_MAX, 1); /* Each further heap would keep its own freed memory. */
    mallopt(M_MMAP_THRESHOLD, 8 << 20);
    mallopt(M_TRIM_THRESHOLD, 16 << 20);
    /* NOLINTEND(concurrency-mt-unsafe) */
}

static enum areg_error expand_address(const char *text, char address[ADDRESS_BYTES_MAX + 1], char why[WHY_TEXT_BYTES])
{
    const char *colon = strrchr(text, ':');
    const char *port = colon ? colon + 1 : text;
    snprintf(address, ADDRESS_BYTES_MAX + 1, "tcp://%s%.*s%s", colon ? "" : "127.0.0.1:", (int)(port - text), text,
             text_is(port, "0") ? "*" : port);
    if (colon == text || strchr(text, '/') || !port[0] || port[strspn(port, "0123456789")])
        return why_fail(why, AREG_EINVAL, "an address is PORT or HOST:PORT, like 0.0.0.0:7680, not \"%s\"", text);
    return AREG_OK;
}

/* The listener's messages have addresses in the form of hosts. */
static enum areg_error refuse_address(char why[WHY_TEXT_BYTES])
{
    for (char *at; (at = strstr(why, "tcp://"));)
        memmove(at, at + strlen("tcp://"), strlen(at + strlen("tcp://")) + 1);
    return AREG_EINVAL;
}

static void warn_if_hidden(const struct service *service, const char *address, const char *bound)
{
    char cause[NET_WHY_BYTES];
    if (listener_is_hidden(address, bound, cause))
        log_write(&service->gateway.log, LOG_WARN,
                  "%s, so other machines cannot reach port %s. Correct that entry, or give an IP address", cause,
                  strrchr(bound, ':') + 1);
}

static enum areg_error open_port(struct service *service, struct port *port)
{
    char address[ADDRESS_BYTES_MAX + 1];
    char bound[ADDRESS_BYTES_MAX + 1];
    char *why = service->why;
    if (!port->listen)
        return AREG_OK;
    if (expand_address(port->listen, address, why))
        return AREG_EINVAL;
    if (listener_open(&port->fd, address, bound, why))
        return refuse_address(why);
    warn_if_hidden(service, address, bound);
    if (!text_begins(bound, "tcp://127.") && !text_begins(bound, "tcp://[::1]") && !service->tls.certificate &&
        !service->allows_plain)
        return why_fail(why, AREG_EINVAL, "other machines can reach %s; give --tls-cert and --tls-key, or --plain-http",
                        port->listen);
    snprintf(port->url, sizeof port->url, "%s%s", service->tls.certificate ? "https" : "http", bound + strlen("tcp"));
    return AREG_OK;
}

static enum areg_error open_metrics(struct service *service)
{
    const struct http_handler metrics = {metrics_answer, &service->gateway};
    char address[ADDRESS_BYTES_MAX + 1];
    char bound[ADDRESS_BYTES_MAX + 1];
    char *why = service->why;
    if (!service->metrics_listen)
        return AREG_OK;
    if (expand_address(service->metrics_listen, address, why))
        return AREG_EINVAL;
    if (http_server_open(&service->metrics_server, address, metrics, why))
        return refuse_address(why);
    snprintf(bound, sizeof bound, "tcp://%s", http_server_address(service->metrics_server));
    warn_if_hidden(service, address, bound);
    return AREG_OK;
}

static bool start_servers(struct service *service)
{
    struct gateway *gateway = &service->gateway;
    if (service->s3.listen && expirer_start(gateway, service->day_ms / 1000))
        service->s3_server = s3_open(gateway, service->s3.fd);
    if (service->api.listen)
        service->api_server = api_open(gateway, service->api.fd);
    return !service->s3.listen == !service->s3_server && !service->api.listen == !service->api_server;
}

static void stop_servers(struct service *service)
{
    api_close(service->api_server);
    monitor_fini(&service->gateway.monitor);
    if (service->s3_server)
        s3_close(service->s3_server, &service->gateway);
    expirer_stop(&service->gateway);
    user_store_stop(&service->gateway.user_store);
}

/* A cluster that is down may come back, so the gateway starts without it. */
static enum areg_error start(struct service *service)
{
    struct gateway *gateway = &service->gateway;
    uint64_t first_id = 0;
    enum areg_error error = load_users(service);
    if (!error && service->tls.certificate)
        error = tls_load(service->tls, service->why);
    error = error ? error : open_port(service, &service->s3);
    error = error ? error : open_port(service, &service->api);
    error = error ? error : open_metrics(service);
    if (error)
        return error;
    error = probe(service);
    if (error == AREG_EINVAL)
        return why_fail(service->why, error, "check %s: %s", service->s3.listen ? "--pool" : "--users-pool",
                        areg_detail(service->client));
    if (error && error != AREG_EUNAVAIL)
        return error;
    gateway->is_cluster_up = true;
    note_probe(service, error);
    if (secret_generate(&first_id, sizeof first_id))
        gateway->next_request_id = first_id;
    gateway->endpoint = service->s3.url;
    if (!gateway->s3_address.is_known)
        gateway->s3_address = s3_address_beside(service->s3.url, service->api.url);
    gateway->monitor.flags = &service->call->flags;
    gateway->monitor.log = &gateway->log;
    gateway->is_encrypted = areg_has_value_keys(service->client);
    gateway->timeout_ms = areg_timeout_ms(service->client);
    if (log_start(&gateway->log) != AREG_OK)
        return why_fail(service->why, AREG_EIO, "cannot start a thread");
    error = gateway->user_store.client ? user_store_start(&gateway->user_store, service->why) : AREG_OK;
    if (!error && !start_servers(service))
        return why_fail(service->why, AREG_EIO, "out of memory, threads or file descriptors");
    return error;
}

static void print_addresses(const struct call *call, const struct service *service)
{
    const bool is_only_s3 = call->command == &command_serve_s3;
    if (!call->flags.json) {
        if (service->api.listen)
            printf("AREG_URL=%s\n", service->api.url);
        if (service->s3.listen)
            printf("%s%s\n", is_only_s3 ? "" : "AWS_ENDPOINT_URL=", service->s3.url);
        return;
    }
    struct json_writer json = json_begin_document(stdout);
    if (service->api.listen)
        json_string(&json, "api", service->api.url);
    if (service->s3.listen)
        json_string(&json, is_only_s3 ? "endpoint" : "s3", service->s3.url);
    if (service->metrics_server)
        json_string(&json, "metrics", http_server_address(service->metrics_server));
    json_end_document(&json);
}

static void announce(const struct call *call, struct service *service)
{
    const struct gateway *gateway = &service->gateway;
    if (service->s3.listen)
        log_write(&gateway->log, LOG_INFO, "serving %s, for up to %u connections; users%s: %zu", service->s3.url,
                  admission_count_max(&gateway->admission, CONNECTION_S3),
                  gateway->user_store.place.key_path ? " in the file" : "", gateway->users.count);
    if (service->api.listen)
        log_write(&gateway->log, LOG_INFO, "serving the API and the console at %s, for up to %u connections",
                  service->api.url, admission_count_max(&gateway->admission, CONNECTION_API));
    if (gateway->handles.hub_count < service->hub_count)
        log_write(&gateway->log, LOG_WARN, "using %u of %u hubs, for lack of file descriptors; raise ulimit -n",
                  gateway->handles.hub_count, (unsigned)service->hub_count);
    else
        log_write(&gateway->log, LOG_INFO, "hubs: up to %u", gateway->handles.hub_count);
    if (service->s3.listen && gateway->expirer.day_s != DAY_S)
        log_write(&gateway->log, LOG_WARN, "objects expire early: a day of the lifecycle rules has %u s",
                  (unsigned)gateway->expirer.day_s);
    if (service->metrics_server)
        log_write(&gateway->log, LOG_INFO, "metrics at http://%s/metrics",
                  http_server_address(service->metrics_server));
    print_addresses(call, service);
    fflush(stdout);
    notify_send(&service->notifier, "READY=1\nSTATUS=serving %s",
                service->s3.listen ? service->s3.url : service->api.url);
    if (service->ready_fd > 0) {
        dprintf((int)service->ready_fd, "ready\n");
        close((int)service->ready_fd);
    }
}

/* ---------------------------------------------------------------- the commands */

/* `own`: the flags of only this command. */
static bool parse(struct call *call, struct service *service, const struct flag *own, enum exit_code *code)
{
    struct gateway *gateway = &service->gateway;
    const struct flag shared[] = {
        {"tls-cert", 0, FLAG_TEXT, &service->tls.certificate, "FILE", "serve HTTPS with this chain of certificates", 0,
         0},
        {"tls-key", 0, FLAG_TEXT, &service->tls.key, "FILE", "the private key of the certificate", 0, 0},
        {"plain-http", 0, FLAG_SWITCH, &service->allows_plain, NULL, "serve other machines without TLS", 0, 0},
        {"domain", 0, FLAG_TEXT, &gateway->domain, "NAME", "also take buckets from host names like BUCKET.NAME", 0, 0},
        {"memory", 0, FLAG_BYTES, &service->memory_bytes, "SIZE",
         "limit the memory; each MiB allows one connection of S3 (default: 1GiB)", GATEWAY_BYTES_MIN, 0},
        {"hubs", 0, FLAG_COUNT, &service->hub_count, "COUNT",
         "connect to each host up to COUNT times, to use as many cores (default: one for each of up to 32 cores)", 1,
         AREG_HUB_COUNT_MAX},
        {"idle-timeout", 0, FLAG_TIME, &service->idle_ms, "TIME", "close a silent connection after TIME (default: 60s)",
         1000, 86400000},
        {"lifecycle-day", 0, FLAG_TIME, &service->day_ms, "TIME",
         "only for tests: expire objects as if a day had TIME (default: 24h)", 1000, 86400000},
        {"metrics", 0, FLAG_TEXT, &service->metrics_listen, "ADDRESS",
         "serve /metrics, /healthz and /readyz on HOST:PORT (default: none)", 0, 0},
        {"log-format", 0, FLAG_TEXT, &service->log_format, "FORMAT", "text or json (default: text)", 0, 0},
        {"ready-fd", 0, FLAG_COUNT, &service->ready_fd, "N", "write \"ready\" to file descriptor N once it serves", 3,
         INT32_MAX},
        {0}};
    struct flag flags[OWN_FLAG_COUNT_MAX + sizeof shared / sizeof *shared];
    size_t count = 0;
    for (; own[count].name; count++)
        flags[count] = own[count];
    memcpy(flags + count, shared, sizeof shared);
    if (!call_parse(call, flags, code))
        return false;
    gateway->has_tls = service->tls.certificate != NULL;
    gateway->has_api = service->api.listen != NULL;
    gateway->idle_s = (unsigned)((service->idle_ms + 999) / 1000);
    gateway->log = (struct log){.level = call->flags.verbose ? LOG_DEBUG
                                         : call->flags.quiet ? LOG_WARN
                                                             : LOG_INFO,
                                .format = text_is(service->log_format, "json") ? LOG_JSON : LOG_TEXT};
    for (size_t position = 0; environment_next_warning(&position, service->why);)
        log_write(&gateway->log, LOG_WARN, "%s", service->why);
    if (!service->tls.certificate != !service->tls.key)
        *code = call_fail_usage(call, "give both --tls-cert and --tls-key");
    else if (service->tls.certificate && service->allows_plain)
        *code = call_fail_usage(call, "give either a certificate or --plain-http");
    else if (gateway->log.format == LOG_TEXT && !text_is(service->log_format, "text"))
        *code = call_fail_usage(call, "--log-format is text or json");
    else if (gateway->domain && (!gateway->domain[0] || gateway->domain[0] == '.' || strpbrk(gateway->domain, ":/*")))
        *code = call_fail_usage(call, "--domain takes only a host name, like s3.example.com");
    return *code == EXIT_CODE_OK;
}

static enum exit_code run_service(struct call *call, struct service *service)
{
    struct gateway *gateway = &service->gateway;
    struct user_store *store = &gateway->user_store;
    enum exit_code code;
    set_limits(service);
    signal(SIGPIPE, SIG_IGN);
    sigemptyset(&service->signals);
    sigaddset(&service->signals, SIGHUP);
    sigaddset(&service->signals, SIGINT);
    sigaddset(&service->signals, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &service->signals, NULL);
    call->flags.inflight_max = gateway->has_api ? API_INFLIGHT_MAX : 0;
    store->call = call;
    store->log = &gateway->log;
    if ((gateway->has_api || store->place.key_path) && !user_place_open(call, store->place, &store->client, &code))
        return code;
    if (!open_client(service, &service->client, &code)) {
        user_store_stop(store);
        return code;
    }
    process_series_open(&gateway->metrics.process);
    notify_open(&service->notifier, &gateway->log);
    const enum areg_error error = start(service);
    if (!error) {
        announce(call, service);
        serve(service);
    }
    http_server_close(service->metrics_server);
    stop_servers(service);
    notify_close(&service->notifier);
    process_series_close(&gateway->metrics.process);
    draft_close(&gateway->metrics.page);
    handles_fini(&gateway->handles);
    areg_close(service->client);
    users_fini(&gateway->users);
    log_stop(&gateway->log);
    return error ? call_fail_error(call, error, "%s", service->why) : EXIT_CODE_OK;
}

static void set_defaults(struct service *service, const struct call *call)
{
    service->call = call;
    service->log_format = "text";
    service->memory_bytes = 1 << 30;
    service->hub_count = u64_min(cgroup_core_count(), HUB_COUNT_DEFAULT_MAX);
    service->idle_ms = 60000;
    service->day_ms = DAY_S * UINT64_C(1000);
    service->gateway.user_store.place.pool = USERS_POOL_DEFAULT;
}

static enum exit_code run_serve(struct call *call)
{
    struct service service = {0};
    const struct user_place *place = &service.gateway.user_store.place;
    struct s3_address *s3_address = &service.gateway.s3_address;
    const char *s3_url = NULL;
    const struct flag flags[OWN_FLAG_COUNT_MAX + 1] = {
        {"api", 0, FLAG_TEXT, &service.api.listen, "ADDRESS",
         "serve the API and the console on PORT or HOST:PORT, like 7690", 0, 0},
        {"s3", 0, FLAG_TEXT, &service.s3.listen, "ADDRESS", "serve the object pool of --pool to S3 clients, like 7680",
         0, 0},
        {"s3-url", 0, FLAG_TEXT, &s3_url, "URL",
         "where browsers reach S3 (default: the name at which they reach the API, with the port of --s3)", 0, 0},
        USER_PLACE_FLAGS(&service.gateway.user_store.place),
        {"users", 0, FLAG_TEXT, &service.users_path, "FILE", "a file of further users for S3 (default: none)", 0, 0}};
    enum exit_code code;
    set_defaults(&service, call);
    if (!parse(call, &service, flags, &code))
        return code;
    if (!service.api.listen && !service.s3.listen)
        return call_fail_usage(call, "give --api ADDRESS, --s3 ADDRESS, or both");
    if (!service.api.listen && !place->key_path && !service.users_path)
        return call_fail_usage(call, "give --users-key FILE for the users in the cluster, or --users FILE");
    s3_address->is_known = s3_url && origin_parse(s3_url, &s3_address->origin);
    if (s3_url && !s3_address->is_known)
        return call_fail_usage(call, "--s3-url takes a URL without a path, like https://s3.example.com");
    return run_service(call, &service);
}

static enum exit_code run_serve_s3(struct call *call)
{
    struct service service = {.users_path = USERS_PATH, .s3.listen = "7680"};
    const struct flag flags[OWN_FLAG_COUNT_MAX + 1] = {
        {"users", 0, FLAG_TEXT, &service.users_path, "FILE", "the file of users (default: " USERS_PATH ")", 0, 0},
        {"listen", 0, FLAG_TEXT, &service.s3.listen, "ADDRESS",
         "HOST:PORT; port 0 is a free one (default: 127.0.0.1:7680)", 0, 0}};
    enum exit_code code;
    set_defaults(&service, call);
    return parse(call, &service, flags, &code) ? run_service(call, &service) : code;
}

const struct command command_serve = {
    .name = "serve",
    .synopsis = "serve [FLAG...]",
    .summary = "run a gateway",
    .text =
        "Serve the HTTP API, S3 or both, and print their addresses. The API's address also serves the console to a\n"
        "browser. A gateway has no state, so any number may serve one cluster. Port 0 is a free one. SIGHUP reloads\n"
        "the certificate and the file of users. After SIGTERM, streams and waits end, and other requests have 10 s\n"
        "to finish.\n\n"
        "The flags from --api to --ready-fd can also be set by variables, such as AREG_GATEWAY_USERS_KEY=FILE and\n"
        "AREG_GATEWAY_PLAIN_HTTP=true. A flag overrides its variable.",
    .variable_prefix = "AREG_GATEWAY_",
    .examples = "  areg-gateway serve --users-key users.secret --api 7690\n"
                "  areg-gateway serve --users-key users.secret --api 7690 --s3 7680 --pool s3\n",
    .run = run_serve,
};

const struct command command_serve_s3 = {
    .name = "serve",
    .synopsis = "serve [FLAG...]",
    .summary = "run a gateway",
    .text = "Serve an object pool, and print the endpoint. A gateway has no state, so any number may serve one pool.\n"
            "SIGHUP reloads the users and the certificate. After SIGTERM, requests have 10 s to finish.\n"
            "Each slow upload or download keeps up to 4 MiB in $TMPDIR (default: /var/tmp).\n\n"
            "The flags from --users to --ready-fd can also be set by variables, such as AREG_S3_TLS_CERT=FILE and\n"
            "AREG_S3_PLAIN_HTTP=true. A flag overrides its variable.",
    .variable_prefix = "AREG_S3_",
    .examples = "  areg-s3 serve --pool s3 --users users.conf\n"
                "  areg-s3 serve --pool s3 --listen 0.0.0.0:7680 --tls-cert cert.pem --tls-key key.pem\n",
    .run = run_serve_s3,
};
