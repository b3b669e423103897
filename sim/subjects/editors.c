/*
 * The admins of a run with a map. Like a command of areg-reconfig, each reads the map, founds it if necessary, and
 * writes an edit; the hosts do the rest. Admins act concurrently, and may die at any step.
 */
#include "core/cluster/map_pools.h"
#include "reconfig/placement/map_edit.h"
#include "sim/disaster/admin.h"
#include "sim/inside.h"

#include <string.h>

/* Without faults, a command must end within COMMAND_NS, and the hosts must complete their work within SETTLE_NS. Both
 * cover several of the longest waits, with clocks at half speed. */
#define COMMAND_NS (120 * SECOND)
#define SETTLE_NS (600 * SECOND)
#define LOOK_AGAIN_NS (120 * SECOND)

/* A command gives up after this many edits that others have overtaken. */
enum { TRY_COUNT_MAX = 4 };
/* No command begins after this many maps, since a sequence of configurations has a limit. */
enum { SERIAL_MAX = 60 };

bool editor_is(const struct sim *sim, uint32_t client_index)
{
    return client_index - sim->options.client_count < sim->options.editor_count;
}

static const char *const edit_names[] = {
    [EDIT_NOTHING] = "found",           [EDIT_ADD_HOST] = "host add",       [EDIT_REMOVE_HOST] = "host remove",
    [EDIT_REPLACE_HOST] = "replace",    [EDIT_SET_WEIGHT] = "set weight",   [EDIT_SET_RACK] = "set rack",
    [EDIT_CREATE_POOL] = "pool create", [EDIT_DELETE_POOL] = "pool delete", [EDIT_SET_CODE] = "set code",
    [EDIT_SET_DELTA] = "set delta",     [EDIT_SET_DECIDED] = "set decided", [EDIT_PAUSE] = "pause",
    [EDIT_RESUME] = "resume",           [EDIT_MOVE_HOSTS] = "host move",    [EDIT_AUTO_REBUILD] = "auto-rebuild",
    [EDIT_SPREAD] = "set hosts",
};

static struct sim_editor *editor_of(struct sim *sim, uint32_t client_index)
{
    return &sim->editors[client_index - sim->options.client_count];
}

/* NULL: the process runs no command. */
static struct map_job *job_of(const struct sim *sim, uint32_t client_index)
{
    return editor_is(sim, client_index) ? sim->editors[client_index - sim->options.client_count].job : NULL;
}

/* ---------------------------------------------------------------- edits */

static struct map_host editor_describe_host(const struct sim *sim, uint32_t host_index, uint32_t weight)
{
    const struct sim_host *host = &sim->hosts[host_index];
    struct map_host described = {.id = host->id, .weight = weight, .incarnation = host->incarnation};
    memcpy(described.address, host->address, sizeof described.address);
    machines_name_rack(sim, host_index, described.rack);
    return described;
}

/* The commands add only a host that answers. */
static bool has_answered(const struct sim *sim, uint32_t host_index, struct map_edit *edit)
{
    snprintf(edit->why, sizeof edit->why, "%s is down", host_name(sim, host_index));
    return host_is_well(sim, host_index);
}

static bool move_hosts(const struct sim *sim, struct map_edit *edit)
{
    for (const struct sim_host *host = sim->hosts; host < sim->hosts + sim->host_count; host++)
        if (map_host_index(edit->map, &host->id) >= 0 && !map_edit_move_host(edit, &host->id, host->address))
            return false;
    return true;
}

static bool apply(const struct sim *sim, const struct sim_edit *wish, struct map_edit *edit)
{
    const struct host_id *id = &sim->hosts[wish->host_index].id;
    const struct map_host host = editor_describe_host(sim, wish->host_index, wish->number);
    const struct map_host other = editor_describe_host(sim, wish->other_index, 0);
    char rack[16];
    snprintf(rack, sizeof rack, "r%u", wish->number);
    switch (wish->kind) {
    case EDIT_NOTHING:
        break;
    case EDIT_ADD_HOST:
        return has_answered(sim, wish->host_index, edit) && map_edit_add_host(edit, &host);
    case EDIT_REMOVE_HOST:
        return map_edit_remove_host(edit, id);
    case EDIT_REPLACE_HOST:
        return has_answered(sim, wish->other_index, edit) && map_edit_replace_host(edit, id, &other);
    case EDIT_MOVE_HOSTS:
        return move_hosts(sim, edit);
    case EDIT_SET_WEIGHT:
        return map_edit_set_weight(edit, id, wish->number);
    case EDIT_SET_RACK:
        return map_edit_set_rack(edit, id, rack);
    case EDIT_CREATE_POOL:
        return map_edit_create_pool(edit, &wish->pool);
    case EDIT_DELETE_POOL:
        return map_edit_delete_pool(edit, wish->pool.name);
    case EDIT_SET_CODE:
        return map_edit_set_code(edit, wish->pool.name, wish->pool.code);
    case EDIT_SET_DELTA:
        return map_edit_set_delta(edit, wish->pool.name, wish->pool.delta);
    case EDIT_SET_DECIDED:
        return map_edit_set_kind(edit, wish->pool.name, sim_decided_kind(&sim->options));
    case EDIT_PAUSE:
    case EDIT_RESUME:
        edit->map->is_paused = wish->kind == EDIT_PAUSE;
        break;
    case EDIT_AUTO_REBUILD:
        map_set_rebuild_after(edit->map, wish->number);
        break;
    case EDIT_SPREAD:
        return map_edit_set_hosts(edit, wish->pool.name, NULL, 0);
    }
    return true;
}

static bool draft_founding(const struct sim *sim, struct map_edit *edit)
{
    struct host_set up = {0};
    for (unsigned i = 0; i < edit->map->host_count; i++) {
        const uint32_t host_index = host_of_id(sim, &edit->map->hosts[i].id);
        if (!host_is_well(sim, host_index))
            continue;
        host_set_add(&up, i);
        /* As areg-reconfig does: a host with a new disk does not serve its c0, and has yet to be added. */
        if (sim->hosts[host_index].incarnation == host_first_incarnation(host_index))
            edit->map->hosts[i].incarnation = sim->hosts[host_index].incarnation;
    }
    return map_edit_add_own_pool(edit, &up);
}

/* ---------------------------------------------------------------- a command */

static void begin_job(struct sim *sim, struct sim_editor *editor, struct map_job_options options)
{
    options.context = editor;
    options.patience_ns = editor->patience_ns;
    options.may_write = true;
    editor->goal = options.goal;
    editor->serial_min = sim->maps.latest ? sim->maps.latest->serial : 0;
    editor->job = map_job_create(&options);
    CHECK(editor->job != NULL);
}

static void end(struct sim *sim, uint32_t client_index, enum areg_error error, const char *detail)
{
    struct sim_editor *editor = editor_of(sim, client_index);
    char name[PROCESS_NAME_BYTES];
    editor->error = error;
    snprintf(editor->detail, sizeof editor->detail, "%.*s", SIM_WHY_BYTES - 1, detail);
    workload_count(&sim->report->maps.commands, error);
    trace_note(sim, "%s: the command ends with %s %s", process_name(sim, client_index, name), error_name(error),
               detail);
}

/* False: the edit is refused. Call map_edit_fini() in any case. */
static bool editor_draft(const struct sim *sim, uint32_t client_index, const struct sim_edit *wish,
                         const struct map *base, struct map_edit *edit)
{
    if (!map_edit_begin(edit, base))
        return false;
    edit->is_forced = true;
    for (unsigned i = 0; i < base->host_count; i++)
        if (!host_is_well(sim, host_of_id(sim, &base->hosts[i].id)))
            host_set_add(&edit->down, i);
    edit->map->time_ns = sim->now_ns;
    reconfigurer_author(sim, client_index, sim->clients[client_index].life, edit->map->author);
    snprintf(edit->map->reason, sizeof edit->map->reason, "%s %s",
             edit_names[map_is_founded(base) ? wish->kind : EDIT_NOTHING],
             wish->pool.name[0] ? wish->pool.name : host_name(sim, wish->host_index));
    return (map_is_founded(base) ? apply(sim, wish, edit) : draft_founding(sim, edit)) && map_edit_finish(edit);
}

/* Edit the map that was read; or found it, if it is not founded yet. */
static void edit_map(struct sim *sim, uint32_t client_index, struct map *base)
{
    static struct map_edit edit;
    struct sim_editor *editor = editor_of(sim, client_index);
    const enum map_goal goal = !map_is_founded(base)                   ? MAP_FOUND
                               : editor->edit.kind == EDIT_CREATE_POOL ? MAP_CREATE_POOL
                                                                       : MAP_WRITE;
    struct map *genesis = goal == MAP_FOUND ? map_of_genesis(&sim->cluster) : NULL;
    if (!editor_draft(sim, client_index, &editor->edit, genesis ? genesis : base, &edit))
        end(sim, client_index, AREG_EINVAL, edit.why);
    else if (goal != MAP_FOUND && !map_edit_has_effect(&edit))
        end(sim, client_index, AREG_OK, "");
    else
        begin_job(sim, editor,
                  (struct map_job_options){.goal = goal, .base = genesis ? NULL : base, .edited = edit.map});
    map_edit_fini(&edit);
    map_unref(genesis);
}

static void check_result(struct sim *sim, const struct sim_editor *editor, const struct map_result *result)
{
    if (!result->map)
        return;
    maps_watch_copy(sim, "an admin", result->map);
    /* Until map 2, an admin may reach only hosts that the sweep has missed. Its own founding then finds the other. */
    const bool has_missed_founding = result->map->serial == 0 && editor->serial_min == 1;
    if (result->error == AREG_OK && result->map->serial < editor->serial_min && !has_missed_founding)
        broken(sim, "P1", "an admin has read map %llu, but map %llu had taken effect before",
               (unsigned long long)result->map->serial, (unsigned long long)editor->serial_min);
}

static void take_result(struct sim *sim, uint32_t client_index, struct sim_editor *editor)
{
    struct map_job *job = editor->job;
    const struct map_result *result = map_job_result(job);
    const bool is_write = editor->goal == MAP_WRITE || editor->goal == MAP_CREATE_POOL;
    const bool is_overtaken = is_write && result->error == AREG_ESTALE && !result->is_written && result->map;
    editor->job = NULL;
    check_result(sim, editor, result);
    if ((result->error == AREG_OK && !is_write) || (is_overtaken && ++editor->try_count < TRY_COUNT_MAX))
        edit_map(sim, client_index, result->map);
    else
        end(sim, client_index, result->error, result->detail);
    map_job_destroy(job, sim->clients[client_index].engine, process_now(sim, client_index));
}

void editor_step(struct sim *sim, uint32_t client_index)
{
    struct map_job *job;
    while ((job = job_of(sim, client_index)) && !sim->is_broken) {
        runner_run(map_job_runner(job), sim->clients[client_index].engine, calls_now(sim, client_index));
        if (!map_job_result(job))
            return;
        take_result(sim, client_index, editor_of(sim, client_index));
    }
}

void editor_done(struct sim *sim, uint32_t client_index, const struct client_done *done)
{
    if (job_of(sim, client_index))
        runner_take(map_job_runner(job_of(sim, client_index)), calls_now(sim, client_index), done);
}

uint64_t editor_wake_ns(const struct sim *sim, uint32_t client_index)
{
    return job_of(sim, client_index) ? runner_wake_ns(map_job_runner(job_of(sim, client_index))) : UINT64_MAX;
}

void editor_stop(struct sim *sim, uint32_t client_index)
{
    if (!job_of(sim, client_index))
        return;
    map_job_destroy(job_of(sim, client_index), NULL, 0);
    editor_of(sim, client_index)->job = NULL;
    sim->report->maps.commands.unknown++;
}

void editor_begin(struct sim *sim, uint32_t client_index, const struct sim_edit *edit, uint64_t patience_ns)
{
    struct sim_editor *editor = editor_of(sim, client_index);
    char name[PROCESS_NAME_BYTES];
    CHECK(editor_is(sim, client_index) && !editor->job);
    *editor = (struct sim_editor){.edit = *edit, .patience_ns = patience_ns};
    trace_note(sim, "%s: %s (%s, %s)", process_name(sim, client_index, name), edit_names[edit->kind],
               host_name(sim, edit->host_index), edit->pool.name);
    begin_job(sim, editor, (struct map_job_options){.goal = MAP_READ});
    process_drain(sim, client_index);
}

/* ---------------------------------------------------------------- random commands */

static void switch_on(struct sim *sim, uint32_t host_index)
{
    sim->hosts[host_index].is_off = false;
    if (sim->hosts[host_index].is_lost)
        host_renew(sim, host_index);
    else if (!host_is_up(sim, host_index))
        host_start(sim, host_index);
}

/* Whether the host is outside the map, or the map has it with another disk. */
static bool needs_adding(const struct sim *sim, uint32_t host_index)
{
    const struct map *map = sim->maps.latest;
    const int position = map ? map_host_index(map, &sim->hosts[host_index].id) : -1;
    if (position < 0)
        return map || host_index >= sim->options.host_count;
    const uint64_t incarnation = map->hosts[position].incarnation;
    return sim->hosts[host_index].incarnation != (incarnation ? incarnation : host_first_incarnation(host_index));
}

/* Usually a host of the map, and preferably one that is down. */
static uint32_t draw_member(struct sim *sim)
{
    uint32_t host_index = 0;
    for (unsigned i = 0; i < 2 * sim->host_count; i++) {
        host_index = (uint32_t)random_below(&sim->random, sim->host_count);
        if (!needs_adding(sim, host_index) && (!host_is_well(sim, host_index) || random_below(&sim->random, 3) == 0))
            break;
    }
    return host_index;
}

/* Usually a host that is outside the map, or has a new disk. A removed host may be switched on for this. */
static uint32_t draw_newcomer(struct sim *sim)
{
    uint32_t host_index = 0;
    for (unsigned i = 0; i < 2 * sim->host_count; i++) {
        host_index = (uint32_t)random_below(&sim->random, sim->host_count);
        if (needs_adding(sim, host_index))
            break;
    }
    if (sim->hosts[host_index].is_off && random_below(&sim->random, 2)) {
        sim->maps.has_removed_host_run = true;
        switch_on(sim, host_index);
    }
    return host_index;
}

static struct pool draw_pool(struct sim *sim, enum edit_kind kind)
{
    struct pool pool = {.code = draw_code(sim), .delta = (uint16_t)draw_between(sim, 0, 8)};
    const bool is_genesis = kind != EDIT_CREATE_POOL && kind != EDIT_DELETE_POOL && random_below(&sim->random, 2);
    for (unsigned i = 0; i < 4 && pool.code.n > sim->options.host_count; i++)
        pool.code = draw_code(sim);
    pool.shard_count = (uint16_t)draw_between(sim, 1, 3);
    if (sim->options.pool != SIM_POOL_PLAIN && code_can_decide(pool.code) && random_below(&sim->random, 2))
        pool.kind = sim_decided_kind(&sim->options);
    if (is_genesis && sim->objects)
        snprintf(pool.name, sizeof pool.name, OBJECT_POOL_NAME);
    else if (is_genesis)
        memcpy(pool.name, sim->cluster.pools[random_below(&sim->random, sim->cluster.pool_count)].name,
               sizeof pool.name);
    else
        snprintf(pool.name, sizeof pool.name, "%s", pools_draw_name(sim));
    return pool;
}

/* One host moves; or several do, and then all processes get the setting `moved`. */
static void strike_move(struct sim *sim, uint32_t host_index)
{
    const bool are_many = sim->moved.count > 0 || random_below(&sim->random, 4) == 0;
    for (uint32_t i = 0; i < sim->host_count; i++)
        if (host_is_up(sim, i) && (i == host_index || (are_many && random_below(&sim->random, 2))))
            addresses_move(sim, i);
    if (are_many)
        addresses_write_setting(sim);
}

void editor_strike(struct sim *sim, uint32_t client_index)
{
    static const enum edit_kind kinds[] = {
        EDIT_ADD_HOST,     EDIT_ADD_HOST,    EDIT_ADD_HOST,    EDIT_REMOVE_HOST, EDIT_REMOVE_HOST, EDIT_REMOVE_HOST,
        EDIT_REPLACE_HOST, EDIT_SET_WEIGHT,  EDIT_SET_RACK,    EDIT_CREATE_POOL, EDIT_CREATE_POOL, EDIT_CREATE_POOL,
        EDIT_CREATE_POOL,  EDIT_DELETE_POOL, EDIT_DELETE_POOL, EDIT_SET_CODE,    EDIT_SET_CODE,    EDIT_SET_DELTA,
        EDIT_SET_DECIDED,  EDIT_PAUSE,       EDIT_MOVE_HOSTS};
    const struct map *map = sim->maps.latest;
    if (job_of(sim, client_index) || (map && map->serial >= SERIAL_MAX))
        return;
    struct sim_edit edit = {.kind = kinds[random_below(&sim->random, sizeof kinds / sizeof kinds[0])]};
    if ((map && map->is_paused && random_below(&sim->random, 2)) ||
        (edit.kind == EDIT_SET_DECIDED && sim->options.pool == SIM_POOL_PLAIN) ||
        (edit.kind == EDIT_CREATE_POOL && sim->options.has_backups))
        edit.kind = EDIT_RESUME;
    if (sim->options.has_machines && (edit.kind == EDIT_SET_RACK || edit.kind == EDIT_MOVE_HOSTS))
        edit.kind = EDIT_ADD_HOST;
    edit.number = (uint32_t)draw_between(sim, edit.kind == EDIT_ADD_HOST || sim->options.has_machines, 3);
    edit.host_index = edit.kind == EDIT_ADD_HOST ? draw_newcomer(sim) : draw_member(sim);
    if (edit.kind == EDIT_REPLACE_HOST)
        edit.other_index = draw_newcomer(sim);
    /* Only some runs have moves, because a move ends the check that commit numbers spread in time. */
    if (edit.kind == EDIT_MOVE_HOSTS && maps_is_founded(sim) && sim->options.seed % 2 == 0 && !sim->nemesis.is_over)
        strike_move(sim, edit.host_index);
    if (edit.kind >= EDIT_CREATE_POOL && edit.kind <= EDIT_SET_DECIDED)
        edit.pool = draw_pool(sim, edit.kind);
    sim->report->fault_counts[FAULT_RECONFIG]++;
    editor_begin(sim, client_index, &edit, draw_scale(sim, 100 * MS, 20 * SECOND));
}

/* ---------------------------------------------------------------- after the faults */

static void await_command(struct sim *sim, uint32_t client_index)
{
    const uint64_t until_ns = sim->now_ns + COMMAND_NS;
    while (job_of(sim, client_index) && !sim->is_broken && sim_step(sim, until_ns))
        ;
    if (job_of(sim, client_index))
        broken(sim, "liveness", "the command \"%s\" did not end within %llu s without faults",
               edit_names[editor_of(sim, client_index)->edit.kind], (unsigned long long)(COMMAND_NS / SECOND));
}

enum areg_error editors_run(struct sim *sim, const struct sim_edit *edit)
{
    const uint32_t client_index = sim->options.client_count;
    unsigned try_count = 0;
    do { /* The rebalancer may overtake the command with a map of its own. */
        process_crash(sim, client_index);
        editor_begin(sim, client_index, edit, 30 * SECOND);
        await_command(sim, client_index);
    } while (sim->editors[0].error == AREG_ESTALE && !sim->is_broken && ++try_count < TRY_COUNT_MAX);
    return sim->editors[0].error;
}

void editors_require(struct sim *sim, struct sim_edit edit)
{
    if (!sim->is_broken && editors_run(sim, &edit) != AREG_OK)
        broken(sim, "liveness", "the command \"%s\" (%s) fails without faults: %s: %.200s", edit_names[edit.kind],
               host_name(sim, edit.host_index), error_name(sim->editors[0].error), sim->editors[0].detail);
}

/* Whether the host has lost its disk, and is still a member of a c0 of the cluster file. The map need not show this. */
static bool has_forgotten_genesis(const struct sim *sim, uint32_t host_index)
{
    for (uint32_t number = 0; number < sim->cluster.shard_count; number++) {
        const int member_index = sequence_member(sim->configs[number], host_index);
        if (member_index >= 0 && sim->configs[number]->sequence->base == 0 &&
            sequence_has_forgotten(sim, number, (unsigned)member_index))
            return true;
    }
    return false;
}

/* Remove a host that is down, or bring it back if the pools need it. Add a host that has a new disk. */
static void mend_host(struct sim *sim, uint32_t host_index)
{
    const int position = map_host_index(sim->maps.latest, &sim->hosts[host_index].id);
    const struct sim_edit removal = {.kind = EDIT_REMOVE_HOST, .host_index = host_index};
    if (position < 0 || sim->maps.latest->hosts[position].is_leaving)
        return;
    if (!host_is_well(sim, host_index) && editors_run(sim, &removal) == AREG_OK)
        return;
    switch_on(sim, host_index);
    if (needs_adding(sim, host_index) || has_forgotten_genesis(sim, host_index))
        editors_require(sim, (struct sim_edit){.kind = EDIT_ADD_HOST, .host_index = host_index, .number = 1});
}

/* Whether the client's map has a host of the latest one, at its present address. If not, the client needs new seeds. */
static bool knows_a_host(const struct sim *sim, uint32_t client_index)
{
    const struct map *known = client_map(sim->clients[client_index].engine);
    for (unsigned i = 0; known && i < known->host_count; i++)
        if (map_host_index(sim->maps.latest, &known->hosts[i].id) >= 0 &&
            addresses_find_host(sim, known->hosts[i].address) != PROCESS_NONE)
            return true;
    return false;
}

void editors_switch_off(struct sim *sim, uint32_t host_index)
{
    if (!sim->hosts[host_index].has_left)
        return;
    sim->hosts[host_index].is_off = true;
    heartbeats_end_copy(sim, host_index);
    if (host_is_up(sim, host_index))
        host_crash(sim, host_index);
}

static void note_rebalancers(struct sim *sim)
{
    static struct task_status status;
    for (uint32_t i = 0; i < sim->host_count; i++) {
        if (!sim->hosts[i].tasks)
            continue;
        tasks_status(sim->hosts[i].tasks, TASK_LANE_MAIN, &status);
        trace_note(sim, "%s %s, has map %llu, and rebalances for map %llu %s", host_name(sim, i),
                   heartbeats_serves(sim, i) ? "serves" : "does not serve",
                   (unsigned long long)sim->hosts[i].snapshot->map->serial,
                   (unsigned long long)status.rebalancer.serial, status.rebalancer.held_up);
    }
}

void editors_await_hosts(struct sim *sim)
{
    char what[SIM_WHY_BYTES];
    uint64_t until_ns = sim->now_ns + SETTLE_NS;
    bool may_meet_rescue = sim->losses.has_struck;
    while (!sim->is_broken && maps_find_work(sim, what)) {
        if (sim->now_ns >= until_ns && may_meet_rescue) {
            may_meet_rescue = false;
            if (admin_complete_rescue(sim))
                until_ns = sim->now_ns + SETTLE_NS;
        } else if (sim->now_ns >= until_ns) {
            note_rebalancers(sim);
            broken(sim, "P4", "map %llu, after %llu s without faults: %.300s",
                   (unsigned long long)sim->maps.latest->serial, (unsigned long long)(SETTLE_NS / SECOND), what);
        }
        sim_pass(sim, 100 * MS);
    }
}

static void clear_the_way(struct sim *sim)
{
    if (addresses_need_setting(sim))
        addresses_write_setting(sim);
    editors_require(sim, (struct sim_edit){.kind = EDIT_RESUME});
}

/* Any read may still complete an abandoned edit, until a later one is written. */
void editors_end_pause(struct sim *sim)
{
    editors_require(sim, (struct sim_edit){.kind = EDIT_PAUSE});
    editors_require(sim, (struct sim_edit){.kind = EDIT_RESUME});
}

void editors_settle(struct sim *sim)
{
    char what[SIM_WHY_BYTES];
    clear_the_way(sim);
    if (sim->report->maps.hosts_moved > 0)
        editors_require(sim, (struct sim_edit){.kind = EDIT_MOVE_HOSTS});
    for (uint32_t i = 0; i < sim->host_count && !sim->is_broken; i++)
        mend_host(sim, i);
    const uint64_t look_ns = sim->now_ns + LOOK_AGAIN_NS;
    while (!sim->is_broken && maps_find_work(sim, what) && sim->now_ns < look_ns)
        sim_pass(sim, 100 * MS);
    /* A pause with an unknown outcome, or a proposal with an old address, may have taken effect since. */
    if (sim->now_ns >= look_ns)
        clear_the_way(sim);
    if (sim->maps.latest->serial > 0)
        editors_end_pause(sim);
    editors_await_hosts(sim);
    for (uint32_t i = 0; i < sim->options.client_count && !sim->is_broken; i++)
        if (!knows_a_host(sim, i))
            process_crash(sim, i);
}
