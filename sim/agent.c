/*
 * A host's agent: the client engine beside the host's background tasks (server/tasks/tasks.h). Like aregd's threads
 * for them, it starts and stops with its host, uses the host's clock, and passes their notes to the host's writer.
 */
#include "sim/inside.h"
#include "sim/subjects/handoffs.h"

/* Tasks that take this many steps without waiting are in an endless loop. */
enum { STEP_COUNT_MAX = 10000 };
enum { SCRUB_EVERY_S_MAX = 40 };

static uint32_t first_agent(const struct sim *sim)
{
    return sim->options.client_count + sim->options.reconfigurer_count;
}

uint32_t agent_of_host(const struct sim *sim, uint32_t host_index)
{
    const uint32_t client_index = first_agent(sim) + host_index;
    return client_index < sim->process_count ? client_index : PROCESS_NONE;
}

uint32_t agent_host(const struct sim *sim, uint32_t client_index)
{
    CHECK(process_role(sim, client_index) == ROLE_AGENT);
    return (client_index - first_agent(sim)) % sim->host_count;
}

bool agent_is_on(const struct sim *sim, uint32_t client_index, uint32_t host_index)
{
    return process_role(sim, client_index) == ROLE_AGENT && agent_host(sim, client_index) == host_index;
}

static void load_lane(const struct sim *sim, const struct sim_host *host, enum task_lane lane)
{
    /* No compaction drops the journal of imports, so eager ones would never end. */
    const bool has_compacted_enough = sim->options.has_backups && sim->config_count >= CONFIG_COUNT_MAX / 4;
    const bool may_change = sim->options.faults >> FAULT_RECONFIG & 1;
    const struct task_input input = {.configs = host->snapshot,
                                     .is_eager = may_change && sim->options.seed % 2 && !has_compacted_enough,
                                     .scrub_pace = sim->scrub_pace.bytes_per_s ? sim->scrub_pace : host->scrub_pace};
    const char *failed;
    struct store_txn *txn = host_begin(host, STORE_READ);
    CHECK(tasks_load(host->tasks, lane, &input, txn, &failed) == AREG_OK);
    store_abort(txn);
}

void agent_start(struct sim *sim, uint32_t host_index)
{
    const uint32_t client_index = agent_of_host(sim, host_index);
    if (client_index == PROCESS_NONE)
        return;
    struct sim_host *host = &sim->hosts[host_index];
    const char *seed = host->address;
    if (sim->options.repairs == SIM_REPAIRS_ON) {
        host->scrub_pace.every_s = draw_between(sim, 1, SCRUB_EVERY_S_MAX);
        host->scrub_pace.bytes_per_s = draw_scale(sim, 1 << 20, 64 << 20);
    }
    host->tasks = tasks_create(&(struct task_host){{host->id, host->incarnation}, host->store, host->replica});
    CHECK(host->tasks != NULL);
    if (sim->options.repairs != SIM_REPAIRS_ON) {
        tasks_leave_out(host->tasks, TASK_SCRUB);
        tasks_leave_out(host->tasks, TASK_REPAIR);
    }
    load_lane(sim, host, TASK_LANE_DISK); /* It needs no engine. */
    process_open(sim, client_index, &seed, 1);
    agent_load(sim, host_index);
    monitor_start(sim, host_index);
}

void agent_stop(struct sim *sim, uint32_t host_index)
{
    const uint32_t client_index = agent_of_host(sim, host_index);
    if (client_index == PROCESS_NONE)
        return;
    struct sim_client *agent = &sim->clients[client_index];
    client_destroy(agent->engine);
    agent->engine = NULL;
    agent->life++;
    monitor_stop(sim, host_index);
}

void agent_load(struct sim *sim, uint32_t host_index)
{
    if (!sim->hosts[host_index].tasks)
        return;
    for (enum task_lane lane = 0; lane < TASK_LANE_COUNT; lane++)
        load_lane(sim, &sim->hosts[host_index], lane);
    process_drain(sim, agent_of_host(sim, host_index));
}

void agent_done(struct sim *sim, uint32_t client_index, struct client_done *done)
{
    access_watch_read(sim, done);
    repairs_watch_rebuild(sim, done);
    handoffs_watch_move(sim, done);
    tasks_done(process_now(sim, client_index), done);
}

/* In a run without repairs and TTLs, the tasks that need a serving host never run. */
static struct task_turn turn_of(const struct sim *sim, uint32_t client_index, enum task_lane lane)
{
    const uint64_t now_ns = process_now(sim, client_index);
    return (struct task_turn){.lane = lane,
                              .may_serve = (sim->options.repairs == SIM_REPAIRS_ON || sim->options.has_ttls) &&
                                           heartbeats_serves(sim, agent_host(sim, client_index)),
                              .now_ns = now_ns,
                              .wall_s = host_wall_s(sim, agent_host(sim, client_index))};
}

uint64_t agent_wake_ns(const struct sim *sim, uint32_t client_index)
{
    uint64_t wake_ns = UINT64_MAX;
    for (enum task_lane lane = 0; lane < TASK_LANE_COUNT; lane++) {
        const struct task_turn turn = turn_of(sim, client_index, lane);
        wake_ns = u64_min(wake_ns, tasks_wake_ns(sim->hosts[agent_host(sim, client_index)].tasks, &turn));
    }
    return wake_ns;
}

struct taker {
    struct sim *sim;
    uint32_t host_index;
};

/* The simulator keeps no log, and its stores have no index. */
static bool take_effect(const struct task_effect *effect, void *arg)
{
    const struct taker *taker = arg;
    if (effect->kind == TASK_EFFECT_NOTE)
        host_note(taker->sim, taker->host_index, &effect->note);
    else if (effect->kind == TASK_EFFECT_REPLY)
        access_send_settled(taker->sim, taker->host_index, effect->answer.token, &effect->answer.reply);
    else if (effect->kind == TASK_EFFECT_ASK)
        tasks_ask(taker->sim->hosts[taker->host_index].tasks, effect->asked);
    else if (effect->kind == TASK_EFFECT_DATA_LOST)
        taker->sim->hosts[taker->host_index].was_refused = true;
    return true;
}

void agent_step(struct sim *sim, uint32_t client_index)
{
    struct taker taker = {sim, agent_host(sim, client_index)};
    const struct sim_host *host = &sim->hosts[taker.host_index];
    unsigned step_count = 0;
    do {
        for (enum task_lane lane = TASK_LANE_COUNT; lane-- > 0;) {
            const struct task_turn turn = turn_of(sim, client_index, lane);
            tasks_read(host->tasks, &turn);
            tasks_step(host->tasks, &turn, sim->clients[client_index].engine);
            tasks_deliver(host->tasks, lane, take_effect, &taker);
        }
        if (++step_count == STEP_COUNT_MAX) {
            broken(sim, "liveness", "the tasks of %s are in an endless loop", host->id.text);
            return;
        }
    } while (agent_wake_ns(sim, client_index) <= process_now(sim, client_index));
}
