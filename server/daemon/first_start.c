#include "server/daemon/first_start.h"

#include "client/lib/handle.h"
#include "client/port/direct.h"
#include "core/base/minmax.h"
#include "core/os/clock.h"
#include "reconfig/health/host_status.h"
#include "server/daemon/readiness.h"

#include <stdlib.h>
#include <string.h>

/* A round waits as long as all earlier ones, within these limits. Signals wait meanwhile. */
#define ROUND_NS_MIN UINT64_C(20000000)
#define ROUND_NS_MAX UINT64_C(500000000)
/* A member that is silent for this long counts as down. */
#define SILENCE_NS UINT64_C(1000000000)
/* The whole wait. Members may be unable to serve, for example because one cannot reach another. */
#define PATIENCE_NS UINT64_C(10000000000)

struct first_start {
    struct host *host;
    struct host_set members;    /* by their places in the cluster file: those that are not known to serve */
    struct areg_client *client; /* NULL before the first round */
    uint64_t begun_ns;
    uint64_t heard_ns; /* the last round in which all have answered */
    uint64_t next_ns;  /* of the next round */
};

static struct host_set other_members(const struct host *host)
{
    const struct cluster *cluster = host->cluster;
    const int own = cluster_host_index(cluster, &host->id);
    struct host_set members = {0};
    for (const struct pool *pool = cluster->pools; pool < cluster->pools + cluster->pool_count; pool++)
        for (unsigned i = 0; i < pool->code.n && memchr(pool->member_hosts, own, pool->code.n); i++)
            if (pool->member_hosts[i] != own)
                host_set_add(&members, pool->member_hosts[i]);
    return members;
}

struct first_start *first_start_create(struct host *host)
{
    struct first_start *start = host->store && readiness_is_unregistered(host) ? malloc(sizeof *start) : NULL;
    if (start)
        *start = (struct first_start){.host = host, .members = other_members(host)};
    return start;
}

void first_start_destroy(struct first_start *start)
{
    if (start)
        areg_close(start->client);
    free(start);
}

static bool is_starting(struct slice payload)
{
    char *json = payload.bytes > 0 ? strndup((const char *)payload.at, payload.bytes) : NULL;
    const struct host_status status = host_status_decode(json);
    free(json);
    return status.is_unready && !status.has_lost_data;
}

enum round_result { ROUND_ALL_SERVE, ROUND_ONE_STARTS, ROUND_ONE_IS_SILENT, ROUND_ONE_IS_DOWN };

static enum round_result ask_members(struct first_start *start, uint64_t until_ns)
{
    const struct cluster *cluster = start->host->cluster;
    struct direct direct = {.port = &start->client->port};
    unsigned places[HOST_COUNT_MAX] = {0};
    for (unsigned i = 0; i < cluster->host_count; i++) {
        if (!host_set_has(&start->members, i))
            continue;
        const unsigned index = direct.host_count;
        places[index] = i;
        direct_add_host(&direct, cluster->hosts[i].address, DIRECT_AWAITED);
        direct_add(&direct, index, &(struct request){.kind = MESSAGE_STATUS}, NULL);
    }
    enum round_result result = direct_run(&direct, until_ns) == AREG_OK ? ROUND_ALL_SERVE : ROUND_ONE_IS_DOWN;
    start->members = (struct host_set){0};
    for (unsigned i = 0; i < direct.request_count && result != ROUND_ONE_IS_DOWN; i++) {
        const struct direct_request *asked = &direct.requests[i];
        enum round_result one =
            direct.hosts[i].is_absent || direct.hosts[i].denial ? ROUND_ONE_IS_DOWN : ROUND_ONE_IS_SILENT;
        if (asked->has_reply)
            one = is_starting(asked->reply.payload) ? ROUND_ONE_STARTS : ROUND_ALL_SERVE;
        if (one != ROUND_ALL_SERVE)
            host_set_add(&start->members, places[i]);
        result = one > result ? one : result;
    }
    direct_fini(&direct);
    return result;
}

bool first_start_is_over(struct first_start *start)
{
    struct host *host = start->host;
    const uint64_t now_ns = clock_now_ns();
    if (now_ns < start->next_ns)
        return false;
    if (!start->client) {
        const char *seed = host->cluster->hosts[cluster_host_index(host->cluster, &host->id)].address;
        start->begun_ns = start->heard_ns = now_ns;
        if (handle_open_sealed(&start->client, &seed, 1, host->keyring) != AREG_OK)
            return true;
    }
    const uint64_t round_ns = u64_min(u64_max(now_ns - start->begun_ns, ROUND_NS_MIN), ROUND_NS_MAX);
    const enum round_result result = ask_members(start, now_ns + round_ns);
    start->next_ns = now_ns + round_ns / 4;
    start->heard_ns = result < ROUND_ONE_IS_SILENT ? clock_now_ns() : start->heard_ns;
    if (result == ROUND_ONE_IS_DOWN || now_ns >= start->heard_ns + SILENCE_NS ||
        now_ns >= start->begun_ns + PATIENCE_NS)
        return true;
    return readiness_has_lost_data(host) || (result == ROUND_ALL_SERVE && !readiness_problem(host));
}
