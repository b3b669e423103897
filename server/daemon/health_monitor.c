#include "server/daemon/health_monitor.h"

#include "client/lib/handle.h"
#include "client/lib/moved.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/os/clock.h"
#include "net/daemon/exposition.h"
#include "reconfig/health/first_map.h"
#include "reconfig/health/rebuild.h"
#include "reconfig/health/settle.h"
#include "reconfig/health/summary.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

/* The pause between two judgements. It grows with the number of shards, which bounds the time spent on them. */
enum { PAUSE_MS = 5000, SHARD_PAUSE_MS = 3 };
/* The same while the host waits for the others of a new cluster, to found its map. */
enum { FOUNDING_PAUSE_MS = 500 };
/* A judgement asks all hosts, so only the first hosts of the map that run and serve metrics make one. */
enum { JUDGE_COUNT = 5 };

/* That of `areg-reconfig status`. */
#define TIMEOUT_NS UINT64_C(5000000000)
#define ROLL_CALL_NS UINT64_C(1000000000)
/* The pause before a transient state is checked again. It is longer than a command's, since several hosts judge. */
#define SETTLE_PAUSE_NS UINT64_C(1000000000)

struct health_monitor {
    pthread_t thread;
    int stop_fd;
    struct host *host;
    const char *address;    /* the host's own; borrowed */
    struct inquiry inquiry; /* the thread's; its `cluster` does not change once there is a judgement */
    bool is_exported;       /* the host serves metrics */
    bool may_found;         /* its settings ask for that, and the cluster may be new */
    char founding_logged[FIRST_MAP_NEWS_BYTES];
    struct rebuild_watch watch;
    char logged[REBUILD_WHY_BYTES];
    pthread_mutex_t lock;       /* for the rest */
    struct areg_client *client; /* opened at the first need */
    bool is_stopping;
    uint64_t judged_ns; /* 0: there is no judgement */
    struct health_summary summary;
};

/* ---------------------------------------------------------------- judging */

/* The host's own key was refused, which says nothing about the cluster. */
static bool is_denied(const struct shards *shards)
{
    for (unsigned i = 0; i < shards->count; i++)
        if (shards->at[i].error == AREG_EACCES)
            return true;
    return false;
}

/* How many hosts judge or could, among those of the map from `first` on. */
static unsigned count_judges(struct inquiry *inquiry, unsigned first, unsigned host_count)
{
    struct host_asked *hosts = calloc(host_count, sizeof *hosts);
    unsigned count = 0;
    if (!hosts)
        return 0;
    for (unsigned i = 0; i < host_count; i++)
        hosts[i] = host_query(&inquiry->map->hosts[first + i].id, inquiry->map->hosts[first + i].address, DIRECT_QUICK);
    const enum areg_error error = hosts_ask(inquiry, hosts, host_count, clock_now_ns() + ROLL_CALL_NS);
    for (const struct host_asked *host = hosts; host < hosts + host_count && !error; host++)
        count += host_is_there(host) && !host->status.is_fenced && !host_is_foreign(host, inquiry->map->cluster) &&
                 host->status.metrics_address.text;
    hosts_free(hosts, host_count);
    return count;
}

/* The hosts right before this one are asked first, so that each host usually asks and answers JUDGE_COUNT others. */
static bool is_judge(struct inquiry *inquiry, const struct host_id *self)
{
    const int position = map_host_index(inquiry->map, self);
    unsigned left_count = position < 0 ? 0 : (unsigned)position;
    unsigned judge_count = 0;
    for (unsigned step = JUDGE_COUNT; judge_count < JUDGE_COUNT && judge_count + left_count >= JUDGE_COUNT; step *= 2) {
        const unsigned count = step < left_count ? step : left_count;
        left_count -= count;
        judge_count += count_judges(inquiry, left_count, count);
        inquiry_renew(inquiry);
    }
    return judge_count < JUDGE_COUNT;
}

static bool open_client(struct health_monitor *monitor)
{
    struct areg_client *client = monitor->client;
    if (!client && handle_open_sealed(&client, &monitor->address, 1, monitor->host->keyring) != AREG_OK)
        return false;
    if (!monitor->client && handle_add_moved(client, host_settings(monitor->host).moved) != AREG_OK) {
        areg_close(client);
        return false;
    }
    pthread_mutex_lock(&monitor->lock);
    monitor->client = client;
    const bool is_stopping = monitor->is_stopping;
    pthread_mutex_unlock(&monitor->lock);
    monitor->inquiry.port = &client->port;
    return !is_stopping;
}

static bool has_rebuild_duty(struct host *host)
{
    struct config_snapshot *configs = host->replica && host_fence_state(host) == FENCE_NONE ? host_configs(host) : NULL;
    const bool has_duty = configs && rebuild_is_duty_of(configs->map, &host->id);
    config_snapshot_unref(configs);
    return has_duty;
}

static void see_to_rebuild(struct health_monitor *monitor, const struct cluster_view *view)
{
    char news[REBUILD_WHY_BYTES];
    rebuild_step(&monitor->watch, &monitor->inquiry, view, news);
    if (news[0] && strcmp(news, monitor->logged) != 0)
        log_write(monitor->host->log, LOG_WARN, "%s", news);
    snprintf(monitor->logged, sizeof monitor->logged, "%s", news);
}

/* Returns whether the first map is still to be made by this host. */
static bool see_to_first_map(struct health_monitor *monitor)
{
    struct host *host = monitor->host;
    const bool can_serve = monitor->may_found && host->replica && host_fence_state(host) == FENCE_NONE;
    struct config_snapshot *configs = can_serve ? host_configs(host) : NULL;
    const bool has_duty = configs && first_map_is_duty_of(configs->map, &host->id);
    config_snapshot_unref(configs);
    inquiry_renew(&monitor->inquiry);
    if (!has_duty || !open_client(monitor) || !inquiry_open(&monitor->inquiry))
        return has_duty;
    char news[FIRST_MAP_NEWS_BYTES];
    inquiry_update_map(&monitor->inquiry);
    monitor->may_found = first_map_step(&monitor->inquiry, (uint32_t)host_settings(host).rebuild_after_s, news);
    if (news[0] && strcmp(news, monitor->founding_logged) != 0) {
        log_write(host->log, LOG_INFO, "%s", news);
        memcpy(monitor->founding_logged, news, sizeof news);
    }
    return monitor->may_found;
}

static bool judge(struct health_monitor *monitor, struct health_summary *summary)
{
    struct inquiry *inquiry = &monitor->inquiry;
    const bool has_duty = has_rebuild_duty(monitor->host);
    struct cluster_view view;
    if (!has_duty)
        monitor->watch.count = 0;
    if ((!has_duty && !monitor->is_exported) || !open_client(monitor))
        return false;
    inquiry_renew(inquiry);
    if (!inquiry_open(inquiry))
        return false;
    inquiry_update_map(inquiry);
    if (!has_duty && !is_judge(inquiry, &monitor->host->id))
        return false;
    bool is_judged = view_take(inquiry, VIEW_MEMBERS, &view) == AREG_OK && !is_denied(&view.shards);
    if (is_judged) {
        settle_view(inquiry, &view);
        is_judged = view_ask_lost(inquiry, &view) == AREG_OK;
    }
    if (is_judged)
        health_summarize(&view, summary);
    if (is_judged && has_duty)
        see_to_rebuild(monitor, &view);
    view_drop(&view);
    return is_judged;
}

static int pause_ms(const struct map *map)
{
    unsigned shard_count = 0;
    for (unsigned i = 0; map && i < map->pool_count; i++)
        shard_count += map->pools[i].pool.shard_count;
    return (int)u64_max(PAUSE_MS, (uint64_t)shard_count * SHARD_PAUSE_MS);
}

/* It pauses outside the client library, so that the task runner goes on driving the shared connections. */
static void *run(void *arg)
{
    struct health_monitor *monitor = arg;
    struct pollfd stop = {.fd = monitor->stop_fd, .events = POLLIN};
    struct health_summary summary;
    bool is_founding;
    do {
        is_founding = see_to_first_map(monitor);
        const bool is_judged = judge(monitor, &summary);
        if (!is_judged)
            monitor->watch.count = 0;
        pthread_mutex_lock(&monitor->lock);
        monitor->judged_ns = is_judged ? clock_now_ns() : 0;
        if (is_judged)
            monitor->summary = summary;
        pthread_mutex_unlock(&monitor->lock);
    } while (poll(&stop, 1, is_founding ? FOUNDING_PAUSE_MS : pause_ms(monitor->inquiry.map)) <= 0);
    return NULL;
}

/* ---------------------------------------------------------------- printing */

static void print_gauge(FILE *to, const struct cluster *cluster, const char *name, const char *help, double value)
{
    exposition_family(to, name, FAMILY_GAUGE, help);
    exposition_sample(to, name, LABELS({"cluster", cluster->name}), value);
}

static void print_members(FILE *to, const struct cluster *cluster, const struct health_summary *summary)
{
    static const char UP[] = "areg_cluster_member_up";
    static const char PROBLEM[] = "areg_cluster_member_problem";
    const struct member_summary *end = summary->members + summary->member_count;
    unsigned up_count = 0;
    exposition_family(to, UP, FAMILY_GAUGE, "1 if the member serves");
    for (const struct member_summary *member = summary->members; member < end; member++) {
        exposition_sample(to, UP, LABELS({"cluster", cluster->name}, {"member", member->id.text}), member->is_up);
        up_count += member->is_up;
    }
    exposition_family(to, PROBLEM, FAMILY_GAUGE, "1 while the member has this problem");
    for (const struct member_summary *member = summary->members; member < end; member++)
        for (enum member_problem problem = 0; problem < PROBLEM_COUNT; problem++)
            if (member->has_problem[problem])
                exposition_sample(to, PROBLEM,
                                  LABELS({"cluster", cluster->name}, {"member", member->id.text},
                                         {"problem", member_problem_name(problem)}),
                                  1);
    print_gauge(to, cluster, "areg_cluster_members", "members of current and pending configurations",
                summary->member_count);
    print_gauge(to, cluster, "areg_cluster_members_up", "members that serve", up_count);
}

/* Like problems, these series exist only while they apply, so that a large cluster has few. */
static void print_member_warnings(FILE *to, const struct cluster *cluster, const struct health_summary *summary)
{
    static const char SLOW[] = "areg_cluster_member_slow";
    static const char HOLLOW[] = "areg_cluster_member_hollow_registers";
    const struct member_summary *end = summary->members + summary->member_count;
    exposition_family(to, SLOW, FAMILY_GAUGE, "1 while the member is several times slower than its peers");
    for (const struct member_summary *member = summary->members; member < end; member++)
        if (member->slow_cause)
            exposition_sample(to, SLOW,
                              LABELS({"cluster", cluster->name}, {"member", member->id.text},
                                     {"cause", slow_cause_name(member->slow_cause)}),
                              1);
    exposition_family(to, HOLLOW, FAMILY_GAUGE, "registers with a handoff that the member has had no room for");
    for (const struct member_summary *member = summary->members; member < end; member++)
        if (member->hollow_count > 0)
            exposition_sample(to, HOLLOW, LABELS({"cluster", cluster->name}, {"member", member->id.text}),
                              (double)member->hollow_count);
}

static void print_pools(FILE *to, const struct cluster *cluster, const struct health_summary *summary)
{
    static const struct {
        const char *name;
        const char *help;
    } GAUGES[] = {
        {"areg_cluster_pool_health", "areg_cluster_health for one pool"},
        {"areg_cluster_pool_read_tolerance", "further hosts that may fail before reads stop; -1: no quorum"},
        {"areg_cluster_pool_write_tolerance", "further hosts that may fail before writes stop; -1: no quorum"},
        {"areg_cluster_pool_machine_tolerance", "further machines that may fail before reads or writes stop"},
        {"areg_cluster_pool_has_enough_machines", "1 if the machines allow a layout that tolerates the loss of one"},
    };
    for (unsigned gauge = 0; gauge < sizeof GAUGES / sizeof GAUGES[0]; gauge++) {
        exposition_family(to, GAUGES[gauge].name, FAMILY_GAUGE, GAUGES[gauge].help);
        for (unsigned i = 0; i < summary->pool_count; i++) {
            const struct pool_summary *pool = &summary->pools[i];
            const int values[] = {(int)pool->health, pool->read_spare_count, pool->write_spare_count,
                                  pool->machines.spare_count, pool->has_enough_machines};
            exposition_sample(to, GAUGES[gauge].name,
                              LABELS({"cluster", cluster->name}, {"pool", summary->pools[i].pool.name}), values[gauge]);
        }
    }
}

static void print_changes(FILE *to, const struct cluster *cluster, const struct health_summary *summary)
{
    static const char NAME[] = "areg_cluster_pool_changes";
    exposition_family(to, NAME, FAMILY_GAUGE, "shards with a pending change in this state");
    for (unsigned i = 0; i < summary->pool_count; i++)
        for (unsigned state = CHANGE_NONE + 1; state < CHANGE_STATE_COUNT; state++)
            exposition_sample(to, NAME,
                              LABELS({"cluster", cluster->name}, {"pool", summary->pools[i].pool.name},
                                     {"state", change_state_name(state)}),
                              summary->pools[i].change_counts[state]);
}

static void print_garbage(FILE *to, const struct cluster *cluster, const struct health_summary *summary)
{
    static const char *const GAUGES[][2] = {
        {"areg_cluster_pool_garbage_bytes",
         "size of the replaced objects and aborted uploads that wait for collection"},
        {"areg_cluster_pool_uploads", "open uploads"},
        {"areg_cluster_pool_collection_held", "1 if hosts collect nothing until an admin runs areg collect"},
    };
    for (unsigned gauge = 0; gauge < sizeof GAUGES / sizeof GAUGES[0]; gauge++) {
        exposition_family(to, GAUGES[gauge][0], FAMILY_GAUGE, GAUGES[gauge][1]);
        for (const struct pool_summary *pool = summary->pools; pool < summary->pools + summary->pool_count; pool++) {
            const double values[] = {pool->garbage.bytes, pool->garbage.upload_count, pool->garbage.is_held};
            if (pool->garbage.is_known)
                exposition_sample(to, GAUGES[gauge][0], LABELS({"cluster", cluster->name}, {"pool", pool->pool.name}),
                                  values[gauge]);
        }
    }
}

static void print_usage(FILE *to, const struct cluster *cluster, const struct health_summary *summary)
{
    static const char *const GAUGES[][2] = {
        {"areg_cluster_pool_keys", "keys with a value; in an object pool, the objects"},
        {"areg_cluster_pool_value_bytes", "size of the values"},
        {"areg_cluster_pool_fragment_bytes", "size of their fragments on all hosts"},
    };
    for (unsigned gauge = 0; gauge < sizeof GAUGES / sizeof GAUGES[0]; gauge++) {
        exposition_family(to, GAUGES[gauge][0], FAMILY_GAUGE, GAUGES[gauge][1]);
        for (const struct pool_summary *pool = summary->pools; pool < summary->pools + summary->pool_count; pool++) {
            const double values[] = {pool->usage.key_count, pool->usage.value_bytes, pool->usage.fragment_bytes};
            if (pool->usage.is_known)
                exposition_sample(to, GAUGES[gauge][0], LABELS({"cluster", cluster->name}, {"pool", pool->pool.name}),
                                  values[gauge]);
        }
    }
}

static void print_judgement(FILE *to, const struct health_monitor *monitor)
{
    const struct cluster *cluster = monitor->inquiry.cluster;
    const struct health_summary *summary = &monitor->summary;
    print_gauge(to, cluster, "areg_cluster_health", "0 healthy, 1 degraded, 2 at risk, 3 unavailable", summary->health);
    print_gauge(to, cluster, "areg_cluster_judgement_age_seconds", "time since this host judged the cluster",
                (double)(clock_now_ns() - monitor->judged_ns) / 1e9);
    print_gauge(to, cluster, "areg_cluster_lost_values", "values that cannot be read; a lower bound",
                (double)summary->lost_count);
    print_gauge(to, cluster, "areg_cluster_lacking_registers", "registers that lack fragments; a lower bound",
                (double)summary->lacking_count);
    if (summary->has_scrub_age)
        print_gauge(to, cluster, "areg_cluster_scrub_age_seconds", "age of the oldest of the members' last scrubs",
                    (double)summary->scrub_age_s);
    print_gauge(to, cluster, "areg_cluster_shards_waiting", "shards that wait for the rebalancer",
                summary->waiting_count);
    print_gauge(to, cluster, "areg_cluster_shards_held", "of these, those with a wanted member that does not serve",
                summary->held_count);
    print_gauge(to, cluster, "areg_cluster_fullness_ratio", "used part of the space of the fullest host",
                summary->fullness);
    print_gauge(to, cluster, "areg_cluster_shortfall_bytes",
                "space that the other hosts lack to repair the loss of the largest", (double)summary->shortfall_bytes);
    print_gauge(to, cluster, "areg_cluster_auto_rebuild_timestamp_seconds",
                "when hosts have last removed a host that is neither back nor given up; else 0",
                (double)summary->rebuilt_ns / 1e9);
    print_members(to, cluster, summary);
    print_member_warnings(to, cluster, summary);
    print_pools(to, cluster, summary);
    print_changes(to, cluster, summary);
    print_usage(to, cluster, summary);
    print_garbage(to, cluster, summary);
}

void health_monitor_print(struct health_monitor *monitor, FILE *to)
{
    pthread_mutex_lock(&monitor->lock);
    if (monitor->judged_ns != 0)
        print_judgement(to, monitor);
    pthread_mutex_unlock(&monitor->lock);
}

/* ---------------------------------------------------------------- start, stop */

static void free_parts(struct health_monitor *monitor)
{
    inquiry_fini(&monitor->inquiry);
    areg_close(monitor->client);
    if (monitor->stop_fd >= 0)
        close(monitor->stop_fd);
    pthread_mutex_destroy(&monitor->lock);
    free(monitor);
}

enum areg_error health_monitor_start(struct health_monitor **monitor, struct host *host, const char *address)
{
    struct health_monitor *made = calloc(1, sizeof *made);
    if (!made)
        return AREG_ENOMEM;
    pthread_mutex_init(&made->lock, NULL);
    made->host = host;
    made->address = address;
    made->is_exported = host_settings(host).metrics != NULL;
    made->may_found = host_settings(host).founder == FOUNDER_HOSTS;
    made->inquiry.timeout_ns = TIMEOUT_NS;
    made->inquiry.pause_ns_min = SETTLE_PAUSE_NS;
    made->stop_fd = eventfd(0, EFD_CLOEXEC);
    enum areg_error error = made->stop_fd < 0 ? AREG_EIO : AREG_OK;
    if (error == AREG_OK && pthread_create(&made->thread, NULL, run, made) != 0)
        error = AREG_ENOMEM;
    if (error != AREG_OK) {
        free_parts(made);
        return error;
    }
    pthread_setname_np(made->thread, "aregd health"); /* for top -H and profilers */
    *monitor = made;
    return AREG_OK;
}

void health_monitor_stop(struct health_monitor *monitor)
{
    if (!monitor)
        return;
    eventfd_write(monitor->stop_fd, 1);
    pthread_mutex_lock(&monitor->lock);
    monitor->is_stopping = true;
    if (monitor->client)
        areg_interrupt(monitor->client);
    pthread_mutex_unlock(&monitor->lock);
    CHECK(pthread_join(monitor->thread, NULL) == 0);
    free_parts(monitor);
}
