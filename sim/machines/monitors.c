#include "sim/machines/monitors.h"

#include "reconfig/health/rebuild.h"
#include "reconfig/health/settle.h"
#include "sim/fiber.h"
#include "sim/inside.h"

#include <stdlib.h>

/* Those of aregd. */
#define PAUSE_NS (5 * SECOND)
#define TIMEOUT_NS (5 * SECOND)
#define SETTLE_PAUSE_NS SECOND

struct sim_monitor {
    struct sim_port port;
    struct inquiry inquiry;
    struct rebuild_watch watch;
    uint32_t host_index;
};

static uint32_t process_of(const struct sim *sim, uint32_t host_index)
{
    return agent_of_host(sim, host_index) + sim->host_count;
}

bool monitor_is(const struct sim *sim, uint32_t client_index)
{
    return sim->options.has_machines && client_index >= process_of(sim, 0);
}

/* False: the round has no judgement. */
static bool judge(struct sim_monitor *monitor)
{
    struct sim *sim = monitor->port.sim;
    const struct sim_host *host = &sim->hosts[monitor->host_index];
    struct inquiry *inquiry = &monitor->inquiry;
    struct cluster_view view;
    char news[REBUILD_WHY_BYTES] = "";
    if (!heartbeats_serves(sim, monitor->host_index) || !rebuild_is_duty_of(host->snapshot->map, &host->id))
        return false;
    inquiry_renew(inquiry);
    if (!inquiry_open(inquiry))
        return false;
    inquiry_update_map(inquiry);
    bool is_judged = view_take(inquiry, VIEW_MEMBERS, &view) == AREG_OK;
    if (is_judged) {
        settle_view(inquiry, &view);
        is_judged = view_ask_lost(inquiry, &view) == AREG_OK;
    }
    if (is_judged)
        rebuild_step(&monitor->watch, inquiry, &view, news);
    if (news[0])
        trace_note(sim, "%s: %s", host->id.text, news);
    sim->report->machines.judgements += is_judged;
    view_drop(&view);
    return is_judged;
}

static void run(void *arg)
{
    struct sim_monitor *monitor = arg;
    while (!monitor->port.is_dead) {
        if (!judge(monitor))
            monitor->watch.count = 0;
        inquiry_pause(&monitor->inquiry, PAUSE_NS);
    }
}

void monitor_start(struct sim *sim, uint32_t host_index)
{
    struct sim_host *host = &sim->hosts[host_index];
    const char *seed = host->address;
    if (!sim->machines.has_monitors)
        return;
    struct sim_monitor *monitor = host->hardware.monitor = calls_allocate(sizeof *monitor);
    monitor->host_index = host_index;
    monitor->inquiry.port = &monitor->port.port;
    monitor->inquiry.timeout_ns = TIMEOUT_NS;
    monitor->inquiry.pause_ns_min = SETTLE_PAUSE_NS;
    process_open(sim, process_of(sim, host_index), &seed, 1);
    sim_port_attach(&monitor->port, sim, process_of(sim, host_index), fiber_create(run, monitor));
}

void monitor_stop(struct sim *sim, uint32_t host_index)
{
    struct sim_monitor *monitor = sim->hosts[host_index].hardware.monitor;
    if (!monitor)
        return;
    struct sim_client *process = &sim->clients[monitor->port.client_index];
    sim_port_die(&monitor->port);
    process->engine = NULL;
    process->life++;
    CHECK(!fiber_resume(monitor->port.fiber));
    fiber_destroy(monitor->port.fiber);
    inquiry_fini(&monitor->inquiry);
    sim_port_close(&monitor->port);
    free(monitor);
    sim->hosts[host_index].hardware.monitor = NULL;
}

void monitors_step(struct sim *sim)
{
    for (uint32_t i = 0; sim->machines.has_monitors && i < sim->host_count; i++) {
        const struct sim_monitor *monitor = sim->hosts[i].hardware.monitor;
        if (monitor && monitor->port.has_news && sim->hosts[i].paused_until_ns <= sim->now_ns)
            CHECK(fiber_resume(monitor->port.fiber));
    }
}

void monitors_begin(struct sim *sim)
{
    sim->machines.has_monitors = true;
    for (uint32_t i = 0; i < sim->host_count; i++)
        if (host_is_up(sim, i))
            monitor_start(sim, i);
}

void monitors_end(struct sim *sim)
{
    sim->machines.has_monitors = false;
    for (uint32_t i = 0; i < sim->host_count; i++)
        monitor_stop(sim, i);
}
