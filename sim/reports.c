/* A simulated host's answers to STATUS and SCRUB. The status is made by aregd's own code. */
#include "server/daemon/status.h"
#include "server/replica/recognition.h"
#include "sim/disaster/audit.h"
#include "sim/inside.h"

static struct slice print_status(struct sim *sim, uint32_t host_index)
{
    static struct status_sample sample;
    static char heard[STATUS_HEARD_BYTES];
    char fence_why[FENCE_WHY_BYTES] = "";
    const struct sim_host *host = &sim->hosts[host_index];
    const struct fence *fence = host->heartbeat.fence;
    const uint64_t now_ns = host_now(sim, host_index);
    struct metrics *metrics = &sample.metrics;
    *metrics =
        (struct metrics){.store = host_stats(host),
                         .has_store = true,
                         .address = host->address,
                         .fence_why = fence_why,
                         .is_ready = heartbeats_serves(sim, host_index) && !recognition_is_awaited(host->snapshot),
                         .has_lost_files = host->hardware.has_lost_files,
                         .batch_age_us = host->txn ? (now_ns - host->batch_begin_ns) / US : 0,
                         .security_state = "off"};
    for (enum task_lane lane = 0; lane < TASK_LANE_COUNT; lane++)
        tasks_status(host->tasks, lane, &metrics->repair);
    if (fence) {
        fence_print_why(fence, fence_why);
        metrics->heard = status_print_heard(host->heartbeat.engine, now_ns, heard);
        heartbeats_wake_now(sim, host_index);
    }
    const struct status_source source = {
        .id = &host->id,
        .incarnation = host->incarnation,
        .cluster = &sim->cluster,
        .fence = fence ? fence_state(fence) : FENCE_NONE,
        .was_refused = host->was_refused,
        .started_ns = host->started_ns,
        .now_ns = now_ns,
        .wall_s = host_wall_s(sim, host_index),
        .txn = host_begin(host, STORE_READ),
        .replica = host->replica,
        .configs = host->snapshot,
    };
    sample.texts.used_bytes = 0;
    status_derive(&sample, &source);
    store_abort(source.txn);
    audit_note_report(sim, host_index);
    return status_print(metrics);
}

/* As in aregd, the task runs after the network thread. */
void reports_ask_task(struct sim *sim, uint32_t host_index, enum task_id task)
{
    const uint32_t agent = agent_of_host(sim, host_index);
    tasks_ask(sim->hosts[host_index].tasks, task);
    sim_push(sim, sim->now_ns, (struct event){.kind = EVENT_CLIENT_WAKE, .a = agent, .b = sim->clients[agent].life});
}

bool reports_intercept(struct sim *sim, const struct sim_caller *from, const struct request *request)
{
    if (from->connection != CONNECTION_DIRECT || (request->kind != MESSAGE_STATUS && request->kind != MESSAGE_SCRUB))
        return false;
    struct reply reply = reply_for(request, REPLY_OK);
    if (request->kind == MESSAGE_STATUS)
        reply.payload = print_status(sim, from->host_index);
    else
        reports_ask_task(sim, from->host_index, request->scrub.reads_fragments ? TASK_SCRUB : TASK_REPAIR);
    connection_answer(sim, from, &reply);
    slice_unref(&reply.payload);
    return true;
}
