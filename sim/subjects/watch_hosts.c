#include "sim/subjects/watch_hosts.h"

#include "sim/inside.h"
#include "sim/reads.h"

static bool is_refused(const struct request *request, struct reply *refusal, void *arg)
{
    const struct sim_host *host = arg;
    const struct fence *fence = host->heartbeat.fence;
    if (!fence || fence_admits(fence, request))
        return false;
    *refusal = fence_refusal(fence_state(fence), request);
    return true;
}

void watch_hosts_start(struct sim *sim, uint32_t host_index)
{
    static const uint32_t ring_counts[] = {4, 32, 256, 4096};
    static const uint32_t step_counts[] = {2, 3, 8, WATCH_STEP_COUNT_MAX};
    struct sim_host *host = &sim->hosts[host_index];
    /* A source of its own, so that a run without watchers does not depend on this file. */
    struct random_source random = {sim->random.state ^ host_index};
    host->watchers = watchers_create(&(struct watchers_options){
        .replica = host->replica,
        .run = (uint64_t)host_index << 32 | host->life,
        .ring_hint_count = ring_counts[random_below(&random, 4)],
        .held_count_max = random_below(&random, 8) ? WATCH_HELD_COUNT_MAX : 2,
        .step_count_max = step_counts[random_below(&random, 4)],
        .refuses = is_refused,
        .arg = host,
    });
    CHECK(host->watchers != NULL);
}

void watch_hosts_take(struct sim *sim, const struct sim_caller *from, const struct request *request)
{
    const struct watch_caller caller = {.words = {from->client_index, from->client_life, from->connection}};
    const struct reply busy = reply_for(request, REPLY_BUSY);
    if (!watchers_take(sim->hosts[from->host_index].watchers, request, caller))
        connection_answer(sim, from, &busy);
}

uint64_t watch_hosts_answer(struct sim *sim, uint32_t host_index)
{
    static struct reply reply;
    const struct sim_host *host = &sim->hosts[host_index];
    const uint64_t now_ns = host_now(sim, host_index);
    watchers_collect(host->watchers, now_ns);
    while (watchers_wake_ns(host->watchers) == 0) {
        struct store_txn *txn = host_begin(host, STORE_READ);
        struct watch_caller caller;
        const enum index_state index = reads_miss_cache(sim) ? INDEX_COLD : INDEX_CACHED;
        const bool has_ended = watchers_answer(host->watchers, txn, index, now_ns, &caller, &reply);
        store_abort(txn);
        if (!has_ended)
            continue;
        const struct sim_caller to = {caller.words[0], caller.words[1], host_index, caller.words[2]};
        connection_answer(sim, &to, &reply);
        connection_send_replies(sim, &to);
        slice_unref(&reply.payload);
    }
    return watchers_wake_ns(host->watchers);
}
