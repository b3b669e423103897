/*
 * Scenario steps that start and cancel operations, crash and restart processes, and control disks.
 */
#include "sim/scenario/stage.h"

/* The duration of a held commit: longer than any scenario. */
#define NEVER_NS (UINT64_C(1000000) * SECOND)

/* ---------------------------------------------------------------- operations */

static uint32_t submit_access(struct stage *stage, const struct script_op *op)
{
    char large[SCRIPT_LARGE_BYTES];
    struct op_request request = {.kind = op->kind,
                                 .key_index = op->key,
                                 .value = stage_value(stage->script, op, large),
                                 .timeout_ns = op->timeout_ns};
    request.has_base = op->base != BASE_NONE;
    if (op->base >= 0 && !stage_tag(stage, (unsigned)op->base, &request.base)) {
        stage_fail(stage, "the tag of %s is not known yet", stage->script->ops[op->base].name);
        return UINT32_MAX;
    }
    return workload_submit(stage->sim, op->process, &request);
}

/* The operation's name becomes the configuration's reason, by which later steps find it. */
static uint32_t submit_change(struct stage *stage, const struct script_op *op)
{
    struct wish wish = {.kind = op->pool_kind, .code = op->code, .delta = op->delta, .count = op->hosts.count};
    for (unsigned i = 0; i < wish.count; i++)
        wish.hosts[i] = op->hosts.hosts[i];
    for (unsigned i = 0; i < wish.count; i++)
        for (unsigned j = 0; j < op->optional.count; j++)
            if (op->optional.hosts[j] == wish.hosts[i])
                voters_add(&wish.optional, i);
    const bool is_change = op->goal == RECONFIGURE_CHANGE;
    struct rescue rescue = {.host_count = op->named.count,
                            .may_force = op->has_force,
                            .must_force = op->has_force && op->named.count == 0,
                            .on_lost = op->on_lost};
    for (unsigned i = 0; i < rescue.host_count; i++)
        rescue.hosts[i] = stage->sim->hosts[op->named.hosts[i]].id;
    const struct change_request request = {.goal = op->goal,
                                           .rescue = op->is_rescue ? &rescue : NULL,
                                           .wish = &wish,
                                           .reason = op->name,
                                           .expected = stage_config(stage, is_change ? op->after : CONFIG_LAST),
                                           .timeout_ns = op->timeout_ns};
    if (request.expected == CONFIG_NONE) {
        stage_fail(stage, "configuration %s does not exist yet", stage->script->ops[op->after].name);
        return UINT32_MAX;
    }
    return reconfigurer_submit(stage->sim, op->process, &request);
}

static bool play_submit(struct stage *stage, const struct step *step)
{
    const struct script_op *op = &stage->script->ops[step->op];
    const struct sim_client *client = &stage->sim->clients[op->process];
    const char *name = stage_process_name(stage, op->process);
    if (client->paused_until_ns > stage->sim->now_ns)
        return stage_fail(stage, "%s is paused", name);
    if (client_room(client->engine) == 0)
        return stage_fail(stage, "%s has too many running operations", name);
    stage->op_indices[step->op] = op->kind == CLIENT_RECONFIGURE ? submit_change(stage, op) : submit_access(stage, op);
    stage_settle_connections(stage);
    return stage_is_well(stage);
}

static bool play_cancel(struct stage *stage, const struct step *step)
{
    const struct op_state state = stage_state(stage, (unsigned)step->op);
    const struct script_op *op = &stage->script->ops[step->op];
    const uint32_t index = stage->op_indices[step->op];
    if (!state.has_begun || state.has_ended || state.is_lost)
        return stage_fail(stage, "%s is not running", op->name);
    if (op->kind == CLIENT_RECONFIGURE)
        reconfigurer_cancel(stage->sim, stage->sim->changes.items[index]);
    else
        workload_cancel(stage->sim, op->process, index);
    return stage_is_well(stage);
}

/* ---------------------------------------------------------------- processes */

/* Drop the replies to a crashed process. Its requests can still arrive. */
static void drop_replies_to(struct stage *stage, uint32_t process)
{
    struct sim *sim = stage->sim;
    for (size_t i = 0; i < sim->held_count;)
        if (!sim->held[i]->to_host && sim->held[i]->client_index == process)
            network_deliver(sim, stage_take_held(stage, i));
        else
            i++;
}

static void crash_named(struct stage *stage, uint32_t process)
{
    process_crash(stage->sim, process);
    drop_replies_to(stage, process);
    if (!stage->script->processes[process].is_stranger)
        stage_greet(stage, UINT64_C(1) << process);
}

/* The host loses its uncommitted data, and its worker stops. */
static void crash_host(struct stage *stage, uint32_t host_index)
{
    struct sim_host *host = &stage->sim->hosts[host_index];
    const uint32_t worker = agent_of_host(stage->sim, host_index);
    if (host->txn)
        store_abort(host->txn);
    host->txn = NULL;
    host_crash(stage->sim, host_index);
    if (worker != PROCESS_NONE)
        drop_replies_to(stage, worker);
    stage_settle_connections(stage);
}

static bool play_crash(struct stage *stage, const struct step *step)
{
    for (unsigned i = 0; i < step->hosts.count; i++) {
        if (!host_is_up(stage->sim, step->hosts.hosts[i]))
            return stage_fail(stage, "%s is already down", host_name(stage->sim, step->hosts.hosts[i]));
        crash_host(stage, step->hosts.hosts[i]);
    }
    for (uint32_t i = 0; i < script_named_count(stage->script); i++)
        if (step->processes >> i & 1)
            crash_named(stage, i);
    return stage_is_well(stage);
}

/* A host that lost its disk restarts with an empty one and a new incarnation. */
static bool play_restart(struct stage *stage, const struct step *step)
{
    for (unsigned i = 0; i < step->hosts.count; i++) {
        const uint32_t host_index = step->hosts.hosts[i];
        const uint32_t worker = agent_of_host(stage->sim, host_index);
        if (host_is_up(stage->sim, host_index))
            crash_host(stage, host_index);
        if (stage->sim->hosts[host_index].is_lost)
            host_renew(stage->sim, host_index);
        else
            host_start(stage->sim, host_index);
        stage_settle_connections(stage);
        if (worker != PROCESS_NONE)
            stage_greet(stage, UINT64_C(1) << worker);
    }
    return stage_is_well(stage) && stage_pass_until(stage, stage->sim->now_ns);
}

static bool play_lose_disk(struct stage *stage, const struct step *step)
{
    for (unsigned i = 0; i < step->hosts.count; i++) {
        const uint32_t host_index = step->hosts.hosts[i];
        if (stage->sim->hosts[host_index].is_lost)
            return stage_fail(stage, "the disk of %s is already lost", host_name(stage->sim, host_index));
        if (host_is_up(stage->sim, host_index))
            crash_host(stage, host_index);
        stage->sim->hosts[host_index].is_lost = true;
        stage->sim->report->fault_counts[FAULT_LOST]++;
    }
    return stage_is_well(stage);
}

static bool play_copy(struct stage *stage, const struct step *step, uint32_t host_index)
{
    if (step->kind == STEP_COPY_DISK)
        heartbeats_copy_disk(stage->sim, host_index);
    else if (host_is_up(stage->sim, host_index) || !stage->sim->hosts[host_index].heartbeat.copy)
        return stage_fail(stage, "%s must be down, and its disk copied", host_name(stage->sim, host_index));
    else
        heartbeats_start_copy(stage->sim, host_index);
    return stage_is_well(stage);
}

static bool play_accept(struct stage *stage, const struct step *step)
{
    for (unsigned i = 0; i < step->hosts.count; i++) {
        const uint32_t host_index = step->hosts.hosts[i];
        if (host_is_up(stage->sim, host_index) || stage->sim->hosts[host_index].is_lost)
            return stage_fail(stage, "%s must be down, with its disk", host_name(stage->sim, host_index));
        disaster_accept(stage->sim, host_index);
    }
    return stage_is_well(stage);
}

static bool play_restore(struct stage *stage, const struct step *step)
{
    uint64_t hosts = 0;
    for (unsigned i = 0; i < step->hosts.count; i++) {
        const uint32_t host_index = step->hosts.hosts[i];
        const struct sim_host *host = &stage->sim->hosts[host_index];
        if (host_is_up(stage->sim, host_index) || !host->heartbeat.copy || host->heartbeat.copy_life || host->is_lost)
            return stage_fail(stage, "%s must be down, and its disk copied", host->id.text);
        hosts |= UINT64_C(1) << host_index;
    }
    disaster_restore(stage->sim, hosts, step->kind == STEP_RESTORE ? hosts : 0);
    stage_greet(stage, hosts << script_named_count(stage->script));
    return stage_is_well(stage);
}

static bool play_damage(struct stage *stage, const struct step *step, uint32_t host_index)
{
    struct sim *sim = stage->sim;
    const uint32_t number = stage_config(stage, step->config);
    const bool is_done = number != CONFIG_NONE && (step->kind == STEP_CORRUPT_RECORD
                                                       ? disaster_corrupt_record(sim, host_index, number, step->key)
                                                       : disaster_damage_fragments(sim, host_index, number, step->key));
    return is_done || stage_fail(stage, "%s has nothing of %s to damage", host_name(sim, host_index),
                                 stage->script->keys[step->key]);
}

static bool play_pause(struct stage *stage, const struct step *step)
{
    const uint64_t until_ns = stage->sim->now_ns + step->time_ns;
    for (unsigned i = 0; i < step->hosts.count; i++)
        stage->sim->hosts[step->hosts.hosts[i]].paused_until_ns = until_ns;
    for (uint32_t i = 0; i < script_named_count(stage->script); i++)
        if (step->processes >> i & 1)
            stage->sim->clients[i].paused_until_ns = until_ns;
    return true;
}

static bool play_attack(struct stage *stage, const struct step *step, uint32_t host_index)
{
    if (step->kind == STEP_FORGE)
        access_forge(stage->sim, step->messages.process, host_index, MESSAGE_WRITE_CONFIG);
    else
        access_mislead(stage->sim, step->messages.process, host_index, step->messages.hosts.hosts[0]);
    return stage_is_well(stage);
}

static bool play_admin(struct stage *stage, const struct step *step, uint32_t host_index)
{
    if (!host_is_up(stage->sim, host_index))
        return stage_fail(stage, "%s is down", host_name(stage->sim, host_index));
    if (step->kind == STEP_REMOVE_ADMIN)
        allow_lists_remove(stage->sim, host_index);
    else
        allow_lists_come_back(stage->sim, host_index);
    return stage_is_well(stage);
}

/* ---------------------------------------------------------------- disks */

static bool play_disk(struct stage *stage, const struct step *step, uint32_t host_index)
{
    struct sim_host *host = &stage->sim->hosts[host_index];
    const bool is_held = host->disk_min_ns == NEVER_NS;
    switch (step->kind) {
    case STEP_HOLD_COMMITS:
        host->disk_min_ns = host->disk_max_ns = NEVER_NS;
        return true;
    case STEP_FAIL_COMMIT:
        store_memory_fail_commit(host->store, (struct store_fault){.error = AREG_EIO});
        return true;
    case STEP_COMMIT:
        if (!is_held || !host->txn)
            return stage_fail(stage, "%s has nothing to commit", host_name(stage->sim, host_index));
        host_commit(stage->sim, host_index);
        break;
    default:
        if (!is_held)
            return stage_fail(stage, "the commits of %s are not held", host_name(stage->sim, host_index));
        host->disk_min_ns = host->disk_max_ns = 0;
        if (host->txn)
            host_commit(stage->sim, host_index);
        break;
    }
    stage_settle_connections(stage);
    return stage_is_well(stage) && stage_pass_until(stage, stage->sim->now_ns);
}

/* ---------------------------------------------------------------- dispatch */

bool stage_play_process(struct stage *stage, const struct step *step)
{
    switch (step->kind) {
    case STEP_SUBMIT:
        return play_submit(stage, step);
    case STEP_CANCEL:
        return play_cancel(stage, step);
    case STEP_CRASH:
        return play_crash(stage, step);
    case STEP_RESTART:
        return play_restart(stage, step);
    case STEP_LOSE_DISK:
        return play_lose_disk(stage, step);
    case STEP_COPY_DISK:
    case STEP_START_COPY:
        return stage_each_host(stage, step, play_copy);
    case STEP_ACCEPT:
        return play_accept(stage, step);
    case STEP_RESTORE:
    case STEP_SET_BACK:
        return play_restore(stage, step);
    case STEP_CORRUPT_RECORD:
    case STEP_DAMAGE_FRAGMENTS:
        return stage_each_host(stage, step, play_damage);
    case STEP_PAUSE:
        return play_pause(stage, step);
    case STEP_REMOVE_ADMIN:
    case STEP_RETURN_ADMIN:
        return stage_each_host(stage, step, play_admin);
    case STEP_FORGE:
    case STEP_MISLEAD:
        return stage_each_host(stage, step, play_attack);
    default:
        return stage_each_host(stage, step, play_disk);
    }
}
