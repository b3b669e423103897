/*
 * The disaster of a run with a map (docs/research/simulator.md, "Disasters"). It strikes at the end of the run, when
 * clients are idle, but the hosts may be rebalancing. The admin takes the steps of `areg-reconfig rescue`.
 */
#include "core/lineage.h"
#include "reconfig/plan/map_edit.h"
#include "server/dap/serial.h"
#include "sim/inside.h"
#include "sim/subjects/floors.h"

#include <stdlib.h>

#define LOOK_NS (2 * SECOND)
#define TIMEOUT_NS (10 * SECOND)

/* Keys expire during the rescue or after it, but not during the strike. */
enum { TTL_MS = 30000 };

/* The first commands may die at any step. One of the later ones must succeed. */
enum { DOOMED_COUNT_MAX = 2, COMMAND_COUNT_MAX = 8 };

/* ---------------------------------------------------------------- lost hosts */

/* Whether k of these members have a fragment of the register's last completed value, or of a later one. */
static bool can_decode(struct sim *sim, uint32_t number, uint32_t key_index, struct voters members)
{
    static struct stored_register found;
    const struct sim_config *config = sim->configs[number];
    const struct tag completed = sim->keys[key_index].completed;
    struct voters holders = {0};
    for (unsigned i = 0; i < config->config.member_count; i++) {
        if (!host_register(sim, config->hosts[i], number, key_index, &found))
            continue;
        for (const struct stored_entry *stored = found.entries; stored < found.entries + found.entry_count; stored++)
            if (tag_compare(lineage_version(stored->entry.lineage, stored->entry.tag), completed) >= 0)
                voters_add(&holders, i);
    }
    return voters_count(voters_common(holders, members)) >= config->config.code.k ||
           floors_may_drop(sim, number, key_index, completed);
}

struct loss {
    struct sim *sim;
    uint32_t number;
    struct voters survivors;
    bool is_harmless;
};

static bool check_untracked(struct slice key, const struct stored_register *lost, void *arg)
{
    static struct stored_register found;
    struct loss *loss = arg;
    const struct sim_config *config = loss->sim->configs[loss->number];
    if (!lost || lost->entry_count == 0 || host_key_index(loss->sim, key) != UINT32_MAX)
        return true;
    const struct tag newest = lost->entries[lost->entry_count - 1].entry.tag;
    unsigned holder_count = 0;
    for (unsigned i = 0; i < config->config.member_count; i++)
        if (voters_has(loss->survivors, i) && host_record(loss->sim, config->hosts[i], loss->number, key, &found) &&
            found.entry_count > 0)
            holder_count += tag_compare(found.entries[found.entry_count - 1].entry.tag, newest) >= 0;
    loss->is_harmless = holder_count >= config->config.code.k;
    return loss->is_harmless;
}

/* The keys of transactions' requests are not tracked, so any write of them on the host may have completed. */
static bool requests_survive(struct sim *sim, uint32_t number, uint32_t host_index, struct voters survivors)
{
    const struct sim_config *config = sim->configs[number];
    struct loss loss = {sim, number, survivors, true};
    uint32_t slot;
    if (!sim->txns || !config->is_finalized || config->config.shard == MAP_SHARD)
        return true;
    struct store_txn *txn = host_begin(&sim->hosts[host_index], STORE_READ);
    if (store_config_find(txn, config->config.id, &slot) == AREG_OK &&
        store_register_scan(txn, slot, (struct slice){0}, (struct slice){0}, check_untracked, &loss) != AREG_OK)
        loss.is_harmless = false;
    store_abort(txn);
    return loss.is_harmless;
}

/* Whether a rescue can still save every register of the configuration if this host is lost, too. */
static bool survives(struct sim *sim, uint32_t number, uint32_t host_index)
{
    const struct sim_config *config = sim->configs[number];
    struct voters survivors = {0};
    for (unsigned i = 0; i < config->config.member_count; i++)
        if (config->hosts[i] != host_index && !sequence_has_forgotten(sim, number, i))
            voters_add(&survivors, i);
    if (!code_counts(config->config.code))
        return code_spare_count(config->config.code, survivors) >= 0;
    /* Keys with a TTL are also in shards that have no other registers. */
    bool is_readable = voters_count(survivors) >= (sim->expiry ? config->config.code.k : 1u);
    for (uint32_t i = 0; i < config->sequence->key_count && config->is_finalized; i++)
        is_readable = is_readable && can_decode(sim, number, config->sequence->keys[i], survivors);
    return is_readable && requests_survive(sim, number, host_index, survivors);
}

/* A complete transfer may be finalized at any moment. So its target must tolerate the loss without a rescue. */
static bool may_lose(struct sim *sim, uint32_t host_index)
{
    for (uint32_t number = 0; number < sim->config_count; number++) {
        const struct sim_config *config = sim->configs[number];
        if (sequence_member(config, host_index) < 0 || !sequence_is_live(sim, number))
            continue;
        if (!survives(sim, number, host_index) || (!config->is_finalized && config->parts_moved == UINT32_MAX))
            return false;
    }
    return true;
}

static bool is_in_map(const struct sim *sim, uint32_t host_index)
{
    return map_host_index(sim->maps.latest, &sim->hosts[host_index].id) >= 0;
}

/* The host itself with an empty disk, a spare host, or none. */
static uint32_t draw_successor(struct sim *sim, const struct sim_rescue *rescue, uint32_t host_index)
{
    const uint64_t dice = random_below(&sim->random, 3);
    const uint32_t spare = sim->options.host_count + rescue->named.host_count;
    if (dice == 0 && nemesis_may_renew(sim, host_index)) {
        host_renew(sim, host_index);
        return host_index;
    }
    if (dice != 1 || spare >= sim->host_count || !host_is_well(sim, spare) || is_in_map(sim, spare))
        return PROCESS_NONE;
    sim->hosts[spare].has_left = false;
    return spare;
}

static void lose_hosts(struct sim *sim, struct sim_rescue *rescue)
{
    for (uint64_t count = draw_between(sim, 2, 8); count > 0; count--) {
        const uint32_t host_index = (uint32_t)random_below(&sim->random, sim->host_count);
        if (!is_in_map(sim, host_index) || disaster_is_named(sim, &rescue->named, host_index) ||
            !may_lose(sim, host_index))
            continue;
        trace_note(sim, "%s loses its disk", host_name(sim, host_index));
        host_crash(sim, host_index);
        sim->hosts[host_index].is_lost = true;
        rescue->successors[rescue->named.host_count] = draw_successor(sim, rescue, host_index);
        rescue->named.hosts[rescue->named.host_count++] = sim->hosts[host_index].id;
    }
    sim->report->disasters.with_lost_hosts = rescue->named.host_count > 0;
}

/* ---------------------------------------------------------------- restores */

/* If `are_staggered`, the map is edited between the copies. These edits leave all configurations as they are. */
static void restore(struct sim *sim, struct sim_rescue *rescue, bool are_staggered)
{
    const uint64_t first = random_below(&sim->random, sim->host_count);
    uint64_t hosts = 0;
    for (uint32_t i = 0; i < sim->host_count; i++) {
        const uint32_t host_index = (uint32_t)((first + i) % sim->host_count);
        if (!host_is_up(sim, host_index))
            continue;
        heartbeats_copy_disk(sim, host_index);
        hosts |= disaster_bit(host_index);
        if (are_staggered && random_below(&sim->random, 2))
            editors_run(sim, &(struct sim_edit){.kind = sim->maps.latest->is_paused ? EDIT_RESUME : EDIT_PAUSE});
    }
    disaster_restore(sim, hosts, hosts);
    rescue->restored_count = sim->config_count;
    rescue->named.may_force = true;
    sim->report->disasters.with_restore = 1;
}

/* ---------------------------------------------------------------- the edit */

bool map_disaster_apply(const struct sim *sim, const struct sim_rescue *rescue, struct map_edit *edit)
{
    for (unsigned i = 0; i < rescue->recoded_count; i++)
        if (!map_edit_set_code(edit, rescue->recoded[i].name, rescue->recoded[i].code))
            return false;
    for (unsigned i = 0; i < rescue->named.host_count; i++) {
        const struct host_id *id = &rescue->named.hosts[i];
        const int position = map_host_index(edit->map, id);
        if (position < 0)
            continue;
        const bool is_replaced = rescue->successors[i] != PROCESS_NONE && edit->map->hosts[position].weight > 0;
        const struct map_host host =
            is_replaced ? editor_describe_host(sim, rescue->successors[i], 0) : (struct map_host){0};
        if (!(is_replaced ? map_edit_replace_host(edit, id, &host) : map_edit_remove_host(edit, id)))
            return false;
    }
    return true;
}

/* The newest copy of any host. Also finds the largest serial number that a host has seen. */
static const struct map *ask_hosts(const struct sim *sim, struct sim_rescue *rescue)
{
    const struct map *newest = NULL;
    for (const struct sim_host *host = sim->hosts; host < sim->hosts + sim->host_count; host++) {
        uint64_t serial;
        if (!host->snapshot)
            continue;
        struct store_txn *txn = host_begin(host, STORE_READ);
        CHECK(serial_get(txn, &serial) == AREG_OK);
        store_abort(txn);
        rescue->serial = u64_max(rescue->serial, serial);
        if (!newest || host->snapshot->map->serial > newest->serial)
            newest = host->snapshot->map;
    }
    return newest;
}

/* A pool with too few hosts gets a smaller code, as the command advises. NULL: the edit is refused. */
static struct map *make_draft(struct sim *sim, struct sim_rescue *rescue)
{
    static struct map_edit edit;
    const struct map *base = ask_hosts(sim, rescue);
    const struct sim_edit wish = {.kind = EDIT_RESCUE, .rescue = rescue};
    rescue->recoded_count = 0;
    while (!editor_draft(sim, sim->options.client_count, &wish, base, &edit)) {
        if (!edit.short_pool || rescue->recoded_count == POOL_COUNT_MAX) {
            broken(sim, "remedy", "the rescue is refused: %.300s", edit.why);
            break;
        }
        struct pool *pool = &rescue->recoded[rescue->recoded_count++];
        *pool = edit.short_pool->pool;
        pool->code = code_like(pool->code, edit.short_count);
        map_edit_fini(&edit);
    }
    struct map *draft = sim->is_broken ? NULL : map_ref(edit.map);
    map_edit_fini(&edit);
    return draft;
}

/* ---------------------------------------------------------------- one command */

struct command {
    struct sim_rescue *rescue;
    struct map *draft;
    uint64_t death_ns;                /* UINT64_MAX: it does not die */
    const struct sim_change **latest; /* of each shard, by its position; NULL: the shard needs no rescue */
    uint32_t shard_count;
};

static uint32_t last_of(const struct sim_change *change)
{
    return change->pending != CONFIG_NONE ? change->pending : change->current;
}

static bool has_named(const struct sim *sim, const struct sim_rescue *rescue, uint32_t number)
{
    return number != CONFIG_NONE && rescue_named(&rescue->named, &sim->configs[number]->config).bits != 0;
}

/* Returns whether the command is still alive. */
static bool await_changes(struct sim *sim, const struct command *command, uint32_t open_count)
{
    const uint64_t until_ns = u64_min(command->death_ns, sim->now_ns + 6 * TIMEOUT_NS);
    while (!sim->is_broken && sim->changes.open_count > open_count && sim_step(sim, until_ns))
        ;
    return sim->changes.open_count <= open_count && !sim->is_broken;
}

/* A shard with a named member gets what the draft wants. A restored one is renewed on its hosts. */
static bool plan(const struct sim *sim, const struct command *command, uint32_t last, struct wish *wish)
{
    const struct config *config = &sim->configs[last]->config;
    struct config wanted;
    *wish = reconfigurer_wish_of(sim, last);
    if (last < command->rescue->restored_count)
        return true;
    if (command->rescue->named.host_count == 0 || map_is_content_with(command->draft, config))
        return false;
    CHECK(map_wanted_config(command->draft, config->shard, &wanted));
    *wish =
        (struct wish){.kind = wanted.kind, .code = wanted.code, .delta = wanted.delta, .count = wanted.member_count};
    for (unsigned i = 0; i < wanted.member_count; i++)
        wish->hosts[i] = host_of_id(sim, &wanted.members[i].id);
    return true;
}

/* Begin one step of a shard, after `before`. Returns the shard's latest change. */
static const struct sim_change *begin_step(struct sim *sim, const struct command *command, enum reconfigure_goal goal,
                                           const struct sim_change *before)
{
    const struct sim_rescue *rescue = command->rescue;
    struct rescue order = rescue->named;
    struct wish wish;
    order.must_force = before->current < rescue->restored_count;
    if (!order.must_force && !has_named(sim, rescue, before->current) && !has_named(sim, rescue, before->pending) &&
        goal == RECONFIGURE_FINISH)
        return NULL;
    if (goal == RECONFIGURE_CHANGE && !plan(sim, command, last_of(before), &wish))
        return before;
    const struct change_request request = {.goal = goal,
                                           .wish = &wish,
                                           .reason = order.may_force ? RESCUE_REASON_FORCED : RESCUE_REASON,
                                           .expected = last_of(before),
                                           .timeout_ns = TIMEOUT_NS,
                                           .rescue = &order,
                                           .map_serial = rescue->serial};
    const uint32_t change_index = reconfigurer_submit(sim, sim->options.client_count, &request);
    return sim->changes.items[change_index];
}

/* Take one step in all shards at once. Returns whether it has succeeded. */
static bool run_step(struct sim *sim, struct command *command, enum reconfigure_goal goal)
{
    for (uint32_t i = 0; i < command->shard_count && await_changes(sim, command, SIM_DEPTH_MAX); i++)
        if (command->latest[i])
            command->latest[i] = begin_step(sim, command, goal, command->latest[i]);
    bool is_ok = await_changes(sim, command, 0);
    for (uint32_t i = 0; i < command->shard_count; i++) {
        const enum areg_error error = command->latest[i] ? command->latest[i]->error : AREG_OK;
        command->rescue->named.may_force |= error == AREG_EINVAL;
        is_ok = is_ok && error == AREG_OK;
    }
    return is_ok;
}

/* A look finds the latest configurations also without a quorum, so its error does not count. */
static bool look(struct sim *sim, struct command *command)
{
    for (uint32_t i = 0; i < command->shard_count && await_changes(sim, command, SIM_DEPTH_MAX); i++) {
        const struct sequence *sequence = sequence_at(sim, i);
        const struct map_pool *pool = map_pool_of_shard(command->draft, sequence->shard);
        const struct change_request request = {
            .goal = RECONFIGURE_LOOK, .expected = sequence->numbers[0], .timeout_ns = LOOK_NS};
        if (!pool || pool->state != POOL_READY)
            continue;
        const uint32_t change_index = reconfigurer_submit(sim, sim->options.client_count, &request);
        command->latest[i] = sim->changes.items[change_index];
    }
    bool is_ok = await_changes(sim, command, 0);
    for (uint32_t i = 0; i < command->shard_count; i++)
        is_ok = is_ok && (!command->latest[i] || command->latest[i]->current != CONFIG_NONE);
    return is_ok;
}

static bool run_command(struct sim *sim, struct sim_rescue *rescue, bool is_doomed)
{
    struct command command = {.rescue = rescue, .death_ns = UINT64_MAX, .shard_count = sim->sequences.count};
    command.draft = make_draft(sim, rescue);
    command.latest = calloc(command.shard_count, sizeof(struct sim_change *));
    CHECK(command.latest != NULL);
    trace_note(sim, "rescue%s", rescue->named.may_force ? " --force" : "");
    sim->report->disasters.rescues++;
    sim->report->disasters.forced += rescue->named.may_force;
    bool is_ok = command.draft && look(sim, &command);
    if (is_doomed)
        command.death_ns = sim->now_ns + draw_between(sim, 0, 40 * sim->weather.delay_max_ns + 100 * MS);
    is_ok = is_ok && run_step(sim, &command, RECONFIGURE_FINISH) && run_step(sim, &command, RECONFIGURE_CHANGE);
    is_ok =
        is_ok && !is_doomed && editors_run(sim, &(struct sim_edit){.kind = EDIT_RESCUE, .rescue = rescue}) == AREG_OK;
    map_unref(command.draft);
    free(command.latest);
    return is_ok;
}

/* ---------------------------------------------------------------- the outcome */

/* Whether the read shows the last write that has completed, or a write with an unknown outcome. */
static bool has_survived(const struct sim *sim, const struct sim_op *read, struct tag completed)
{
    for (const struct sim_op *op = sim->ops; op < read; op++) {
        const bool is_same = read->error == AREG_OK ? op->kind == CLIENT_PUT && op->value_digest == read->value_digest
                                                    : read->error == AREG_ENOTFOUND && op->kind == CLIENT_DEL;
        if (is_same && op->key_index == read->key_index &&
            (op->is_lost || op->error == AREG_EMAYBE || tag_equal(op->tag, completed)))
            return true;
    }
    return false;
}

static void check_register(struct sim *sim, const struct sim_rescue *rescue, uint32_t key_index, struct tag completed)
{
    const struct sim_key *key = &sim->keys[key_index];
    pools_turn_to(sim, 0, key_index);
    const struct sim_op *read = sim_do(sim, 0, CLIENT_GET, key_index);
    if (!has_survived(sim, read, completed))
        broken(sim, "survival", "%s: " TAG_FORMAT " had k fragments, but a read ends with %s under " TAG_FORMAT,
               key->text, TAG_ARGUMENTS(completed), error_name(read->error), TAG_ARGUMENTS(read->tag));
    if (rescue->restored_count > 0 && sim->configs[key->sequence->numbers[0]]->config.kind >= POOL_DECIDED &&
        read->tag.z < RESCUE_LEAP_Z)
        broken(sim, "force", "the version of %s has not risen after the restore", key->text);
    if (sim_do(sim, 0, CLIENT_PUT, key_index)->error != AREG_OK)
        broken(sim, "liveness", "%s cannot be written after the rescue", key->text);
    sim->report->disasters.values_kept++;
}

/* Stop the admin in the middle of a random command, or soon after it, while the hosts rebalance. */
static void begin_edit(struct sim *sim)
{
    editor_strike(sim, sim->options.client_count);
    sim_pass(sim, draw_between(sim, 0, 80 * sim->weather.delay_max_ns + 60 * MS));
}

static void strike(struct sim *sim, struct sim_rescue *rescue)
{
    const uint64_t dice = random_below(&sim->random, 6);
    if (dice > 0)
        begin_edit(sim);
    transactions_leave_intents(sim);
    sim->losses.has_struck = true;
    sim->report->disasters.runs = 1;
    if (dice < 2)
        restore(sim, rescue, dice == 0);
    else
        lose_hosts(sim, rescue);
}

void map_disaster_run(struct sim *sim)
{
    static struct sim_rescue rescue;
    rescue = (struct sim_rescue){0};
    repairs_await(sim);
    expiry_put_all(sim, TTL_MS);
    if (sim->is_broken)
        return;
    strike(sim, &rescue);
    const uint64_t doomed_count = draw_between(sim, 0, DOOMED_COUNT_MAX);
    bool is_done = false;
    for (unsigned i = 0; i < COMMAND_COUNT_MAX && !is_done && !sim->is_broken; i++) {
        process_crash_all(sim, 0);
        sim_pass(sim, draw_scale(sim, 10 * MS, 20 * SECOND));
        is_done = run_command(sim, &rescue, i < doomed_count);
    }
    if (!is_done)
        broken(sim, "remedy", "%d rescues have failed without other faults", COMMAND_COUNT_MAX);
    process_crash_all(sim, 0);
    editors_settle(sim);
    for (uint32_t i = 0; i < sim->key_count && !sim->is_broken; i++)
        if (maps_is_ready(sim, sim->keys[i].sequence->shard) && !tag_is_zero(sim->keys[i].completed) &&
            !sim->keys[i].has_intents)
            check_register(sim, &rescue, i, sim->keys[i].completed);
    pools_turn_to(sim, 0, 0);
    transactions_await(sim);
    expiry_await(sim);
    sim->report->disasters.without_lapse = sim->losses.lapse == LAPSE_NONE;
}
