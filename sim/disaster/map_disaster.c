/*
 * The disaster of a run with a map (docs/internals/simulator.md, "Disasters"). It strikes at the end of the run, when
 * clients are idle, but the hosts may be rebalancing. admin.c recovers from it.
 */
#include "core/register/lineage.h"
#include "sim/disaster/admin.h"
#include "sim/inside.h"
#include "sim/subjects/floors.h"

/* Keys expire during the rescue or after it, but not during the strike. */
enum { TTL_MS = 30000 };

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

/* Whether the host has an intact fragment of this tag, or of a later one. */
static bool has_intact(struct sim *sim, uint32_t host_index, uint32_t number, struct slice key, struct tag tag)
{
    static struct stored_register found;
    if (!host_record(sim, host_index, number, key, &found) || found.entry_count == 0)
        return false;
    struct store_txn *txn = host_begin(&sim->hosts[host_index], STORE_READ);
    CHECK(store_register_get(txn, shadow_of(sim, host_index, number)->slot, key, &found) == AREG_OK);
    const struct stored_entry *newest = &found.entries[found.entry_count - 1];
    const bool is_held = tag_compare(newest->entry.tag, tag) >= 0 && store_fragment_verify(txn, newest) == AREG_OK;
    store_abort(txn);
    return is_held;
}

static bool check_untracked(struct slice key, const struct stored_register *lost, void *arg)
{
    struct loss *loss = arg;
    const struct sim_config *config = loss->sim->configs[loss->number];
    if (!lost || lost->entry_count == 0 || host_key_index(loss->sim, key) != UINT32_MAX)
        return true;
    const struct tag newest = lost->entries[lost->entry_count - 1].entry.tag;
    unsigned holder_count = 0;
    for (unsigned i = 0; i < config->config.member_count; i++)
        holder_count +=
            voters_has(loss->survivors, i) && has_intact(loss->sim, config->hosts[i], loss->number, key, newest);
    loss->is_harmless = holder_count >= config->config.code.k;
    return loss->is_harmless;
}

/* The keys of transactions' requests and of objects are not tracked, so any write of them on the host may have
 * completed. */
static bool requests_survive(struct sim *sim, uint32_t number, uint32_t host_index, struct voters survivors)
{
    const struct sim_config *config = sim->configs[number];
    struct loss loss = {sim, number, survivors, true};
    uint32_t slot;
    if ((!sim->txns && !sim->objects) || !config->is_finalized || config->config.shard == MAP_SHARD)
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

static void lose_hosts(struct sim *sim)
{
    for (uint64_t count = draw_between(sim, 2, 8); count > 0; count--) {
        const uint32_t host_index = (uint32_t)random_below(&sim->random, sim->host_count);
        if (map_host_index(sim->maps.latest, &sim->hosts[host_index].id) < 0 || !host_is_well(sim, host_index) ||
            !may_lose(sim, host_index))
            continue;
        trace_note(sim, "%s loses its disk", host_name(sim, host_index));
        host_crash(sim, host_index);
        sim->hosts[host_index].is_lost = true;
        if (random_below(&sim->random, 3) == 0 && nemesis_may_renew(sim, host_index))
            host_renew(sim, host_index);
        sim->report->disasters.with_lost_hosts = 1;
    }
}

/* ---------------------------------------------------------------- restores */

/* If `are_staggered`, the map is edited between the copies. These edits leave all configurations as they are. */
static void restore(struct sim *sim, bool are_staggered)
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
        disaster_let_work(sim);
    }
    disaster_prepare(sim);
    disaster_restore(sim, hosts, hosts);
    sim->report->disasters.with_restore = 1;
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

static void check_register(struct sim *sim, uint32_t key_index, struct tag completed)
{
    const struct sim_key *key = &sim->keys[key_index];
    pools_turn_to(sim, 0, key_index);
    const struct sim_op *read = sim_do(sim, 0, CLIENT_GET, key_index);
    if (!has_survived(sim, read, completed))
        broken(sim, "survival", "%s: " TAG_FORMAT " had k fragments, but a read ends with %s under " TAG_FORMAT,
               key->text, TAG_ARGUMENTS(completed), error_name(read->error), TAG_ARGUMENTS(read->tag));
    if (sim->losses.restored != 0 && sim->configs[key->sequence->numbers[0]]->config.kind >= POOL_DECIDED &&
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

void map_disaster_strike(struct sim *sim)
{
    const uint64_t dice = random_below(&sim->random, 6);
    if (dice >= 2)
        disaster_prepare(sim);
    if (dice > 0)
        begin_edit(sim);
    transactions_leave_intents(sim);
    sim->losses.has_struck = true;
    sim->report->disasters.runs = 1;
    if (dice < 2)
        restore(sim, dice == 0);
    else
        lose_hosts(sim);
}

void map_disaster_run(struct sim *sim)
{
    struct tag completed[SIM_KEY_MAX] = {0}; /* A later read may give a key the version of a rescue. */
    repairs_await(sim);
    expiry_put_all(sim, TTL_MS);
    objects_replace(sim);
    if (sim->is_broken)
        return;
    watching_begin_again(sim);
    map_disaster_strike(sim);
    process_crash_all(sim, 0);
    for (uint32_t i = 0; i < sim->key_count; i++)
        completed[i] = sim->keys[i].completed;
    if (!admin_recover(sim))
        broken(sim, "remedy", "status says to give up some shards, although each has enough survivors");
    watching_await(sim, 0);
    watching_end(sim);
    process_crash_all(sim, 0);
    editors_settle(sim);
    objects_await(sim);
    for (uint32_t i = 0; i < sim->key_count && !sim->is_broken; i++)
        if (maps_is_ready(sim, sim->keys[i].sequence->shard) && !tag_is_zero(completed[i]) && !sim->keys[i].has_intents)
            check_register(sim, i, completed[i]);
    pools_turn_to(sim, 0, 0);
    transactions_await(sim);
    expiry_await(sim);
    sim->report->disasters.without_lapse = sim->losses.lapse == LAPSE_NONE;
}
