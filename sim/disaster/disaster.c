#include "sim/disaster/disaster.h"

#include "server/replica/keep.h"
#include "sim/inside.h"

/* Under faults, hosts may need this long to register, and a change to reach a step. */
#define PATIENCE_NS (10 * SECOND)

enum harm { HARM_HOSTS = 1, HARM_RESTORE = 2, HARM_DAMAGE = 4, HARM_ALL = 7 };

bool disaster_allows(const struct sim *sim, enum fault fault)
{
    if (!sim->options.has_disaster)
        return true;
    if (fault == FAULT_RESTORE) /* The class only makes hosts run the fence. */
        return false;
    if (fault == FAULT_RECONFIG)
        return !sim->losses.has_struck;
    return !sim->disaster.has_begun || (fault != FAULT_ROT && fault != FAULT_LOST);
}

void disaster_shape(const struct sim *sim, struct op_request *request)
{
    if (op_is_write(request->kind) && sim->disaster.resting_keys >> request->key_index % 64 & 1)
        request->kind = CLIENT_GET;
}

bool disaster_is_named(const struct sim *sim, const struct rescue *rescue, uint32_t host_index)
{
    for (unsigned i = 0; i < rescue->host_count; i++)
        if (host_id_equal(&rescue->hosts[i], &sim->hosts[host_index].id))
            return true;
    return false;
}

void disaster_let_work(struct sim *sim)
{
    if (sim->disaster.subject && !sim->is_broken)
        sim->disaster.subject->work(sim->disaster.subject);
}

void disaster_prepare(struct sim *sim)
{
    if (sim->disaster.subject && !sim->is_broken)
        sim->disaster.subject->prepare(sim->disaster.subject);
}

void disaster_replace_lost(struct sim *sim)
{
    if (sim->disaster.subject && !sim->is_broken)
        sim->disaster.subject->replace_lost(sim->disaster.subject);
}

/* The pending successor that one of these hosts stores; CONFIG_NONE: there is none. */
static uint32_t find_successor(const struct sim *sim, uint32_t number, uint64_t hosts)
{
    for (uint32_t i = 0; i < sim->host_count; i++) {
        if (hosts >> i & 1 && shadow_of(sim, i, number)->link == LINK_PENDING)
            return shadow_of(sim, i, number)->next;
    }
    return CONFIG_NONE;
}

struct sim_view disaster_view_of(const struct sim *sim, uint64_t hosts)
{
    struct sim_view view = {0};
    for (uint32_t i = 0; i < sim->host_count; i++) {
        const uint32_t final = sim->sequence->hosts[i].final;
        if (hosts >> i & 1 && final != CONFIG_NONE &&
            sim->configs[final]->config.index > sim->configs[view.current]->config.index)
            view.current = final;
    }
    view.pending = find_successor(sim, view.current, hosts);
    /* Only a finalized configuration has a successor. */
    while (view.pending != CONFIG_NONE && find_successor(sim, view.pending, hosts) != CONFIG_NONE)
        view = (struct sim_view){view.pending, find_successor(sim, view.pending, hosts)};
    return view;
}

/* Random members, as a bitmap of hosts. */
static uint64_t draw_members(struct sim *sim, const struct sim_config *config, unsigned count_min, unsigned count_max)
{
    uint64_t hosts = 0;
    for (uint64_t count = draw_between(sim, count_min, count_max); (uint64_t)__builtin_popcountll(hosts) < count;)
        hosts |= UINT64_C(1) << config->hosts[random_below(&sim->random, config->config.member_count)];
    return hosts;
}

/* The last finalized configuration, or its pending successor. */
static uint32_t draw_config(struct sim *sim)
{
    return sim->sequence->numbers[draw_between(sim, sim->sequence->base, sim->sequence->count - 1)];
}

/* ---------------------------------------------------------------- lost hosts */

void disaster_cut_link(struct sim *sim, uint32_t client_index, uint32_t host_index, int change)
{
    struct sim_link *link = link_of(sim, client_index, host_index);
    for (int to_host = 0; to_host <= 1; to_host++)
        link->cut[to_host] = (uint16_t)(link->cut[to_host] + change);
    if (change > 0 && random_below(&sim->random, 2))
        sim_push(sim, sim->now_ns + draw_between(sim, 1 * MS, 100 * MS),
                 (struct event){.kind = EVENT_CONNECTION, .a = client_index, .b = host_index, .c = 0});
}

static void cut_host(struct sim *sim, uint32_t host_index, int change)
{
    const uint32_t agent = agent_of_host(sim, host_index);
    for (uint32_t i = sim->options.client_count; i < sim->process_count; i++)
        if (i != agent)
            disaster_cut_link(sim, i, host_index, change);
    for (uint32_t i = 0; i < sim->host_count; i++)
        if (i != host_index)
            disaster_cut_link(sim, agent, i, change);
}

static void reconnect(struct sim *sim, uint32_t host_index)
{
    if (sim->disaster.cut_off >> host_index & 1)
        cut_host(sim, host_index, -1);
    sim->disaster.cut_off &= ~(UINT64_C(1) << host_index);
}

uint64_t disaster_absent(const struct sim *sim)
{
    uint64_t absent = sim->disaster.off | sim->disaster.cut_off;
    for (uint32_t i = 0; i < sim->host_count; i++)
        absent |= (uint64_t)sim->hosts[i].is_lost << i;
    return absent;
}

void disaster_switch_off(struct sim *sim, uint32_t host_index)
{
    if (host_is_up(sim, host_index))
        host_crash(sim, host_index);
    reconnect(sim, host_index);
    sim->disaster.off |= UINT64_C(1) << host_index;
}

void disaster_return(struct sim *sim, uint32_t host_index)
{
    trace_note(sim, "%s returns", host_name(sim, host_index));
    reconnect(sim, host_index);
    sim->disaster.off &= ~(UINT64_C(1) << host_index);
    if (!host_is_up(sim, host_index))
        host_start(sim, host_index);
}

static void lose_host(struct sim *sim, uint32_t host_index, bool is_cut_off)
{
    struct sim_host *host = &sim->hosts[host_index];
    if (host->is_lost)
        return;
    if (is_cut_off) {
        trace_note(sim, "%s is cut off from all but the clients", host->id.text);
        sim->disaster.cut_off |= UINT64_C(1) << host_index;
        cut_host(sim, host_index, 1);
        return;
    }
    disaster_switch_off(sim, host_index);
    host->is_lost = random_below(&sim->random, 3) > 0;
    sim->losses.set_back &= ~((uint64_t)host->is_lost << host_index);
    trace_note(sim, "%s %s", host->id.text, host->is_lost ? "loses its disk" : "is switched off");
}

/* After a restore of some hosts, the later changes are known only as long as another host has its disk. */
static void forget_lost_changes(struct sim *sim)
{
    bool is_witness_lost = false;
    for (uint32_t i = 0; i < sim->host_count; i++)
        is_witness_lost |= sim->hosts[i].is_lost && !(sim->losses.restored & disaster_bit(i));
    if (sim->losses.restored && is_witness_lost)
        sequence_rewind(sim);
}

/* Often just so many that a rescue needs no force. One member is left. */
static void lose_hosts(struct sim *sim, bool may_be_few)
{
    const struct sim_config *config = sim->configs[draw_config(sim)];
    const struct code code = config->config.code;
    const unsigned too_many = code_tolerance(code) + 1;
    if (too_many >= code.n)
        return;
    const unsigned count_min = may_be_few ? 1 : too_many;
    const uint64_t hosts = draw_members(sim, config, count_min, random_below(&sim->random, 4) ? too_many : code.n - 1u);
    const bool are_cut_off = random_below(&sim->random, 3) == 0;
    for (uint32_t i = 0; i < sim->host_count; i++)
        if (hosts >> i & 1)
            lose_host(sim, i, are_cut_off || random_below(&sim->random, 8) == 0);
    forget_lost_changes(sim);
    /* Several empty members of genesis can register with each other, and would then found a new cluster. */
    for (uint32_t i = 0; i < sim->host_count; i++)
        if (sim->hosts[i].is_lost && random_below(&sim->random, 3) == 0 && nemesis_may_renew(sim, i))
            host_renew(sim, i);
    sim->report->disasters.with_lost_hosts = 1;
}

/* ---------------------------------------------------------------- damage */

/* The store cannot be changed during a write transaction. */
static void end_commits(struct sim *sim, uint32_t host_index)
{
    while (sim->hosts[host_index].txn)
        host_commit(sim, host_index);
}

static void note_damage(struct sim *sim, uint32_t host_index, uint32_t number, uint32_t key_index, const char *what)
{
    trace_note(sim, "%s of %s on %s in c%u", what, sim->keys[key_index].text, host_name(sim, host_index),
               sim->configs[number]->config.index);
    sim->losses.has_struck = sim->losses.remnants[key_index].is_damaged = true;
}

bool disaster_rot(struct sim *sim, uint32_t host_index, uint32_t number, struct slice key)
{
    static struct stored_register found;
    const struct sim_host *host = &sim->hosts[host_index];
    end_commits(sim, host_index);
    if (!host_record(sim, host_index, number, key, &found))
        return false;
    bool is_damaged = false;
    for (uint32_t i = 0; i < found.entry_count; i++)
        is_damaged |= store_memory_rot(host->store, shadow_of(sim, host_index, number)->slot, key,
                                       found.entries[i].entry.tag, random_next(&sim->random)) == AREG_OK;
    return is_damaged;
}

bool disaster_damage_fragments(struct sim *sim, uint32_t host_index, uint32_t number, uint32_t key_index)
{
    const struct slice key = slice_borrow(sim->keys[key_index].text, sim->keys[key_index].text_bytes);
    const bool is_damaged = disaster_rot(sim, host_index, number, key);
    if (is_damaged)
        note_damage(sim, host_index, number, key_index, "damaged fragments");
    return is_damaged;
}

bool disaster_corrupt_record(struct sim *sim, uint32_t host_index, uint32_t number, uint32_t key_index)
{
    static struct stored_register found;
    const struct sim_host *host = &sim->hosts[host_index];
    const struct slice key = slice_borrow(sim->keys[key_index].text, sim->keys[key_index].text_bytes);
    end_commits(sim, host_index);
    if (!host_register(sim, host_index, number, key_index, &found))
        return false;
    struct config_shadow *shadow = shadow_of(sim, host_index, number);
    CHECK(store_memory_rot_record(host->store, shadow->slot, key, random_next(&sim->random)) == AREG_OK);
    shadow->registers[key_index] = (struct shadow){.was_corrupt = true};
    sim->losses.remnants[key_index].has_bad_record = true;
    note_damage(sim, host_index, number, key_index, "corrupt record");
    return true;
}

static void damage_register(struct sim *sim, uint32_t number, uint32_t key_index)
{
    const struct sim_config *config = sim->configs[number];
    const struct code code = config->config.code;
    const unsigned count_max = random_below(&sim->random, 2) ? code_tolerance(code) + 1 : code.n;
    const uint64_t hosts = draw_members(sim, config, 1, count_max);
    const uint64_t kinds = random_below(&sim->random, 3);
    const uint64_t corrupt = kinds == 0 ? 0 : kinds == 1 ? UINT64_MAX : random_next(&sim->random);
    for (uint32_t i = 0; i < sim->host_count; i++) {
        if (!(hosts >> i & 1) || sim->hosts[i].is_lost)
            continue;
        if (corrupt >> i & 1)
            (void)disaster_corrupt_record(sim, i, number, key_index);
        else
            (void)disaster_damage_fragments(sim, i, number, key_index);
    }
}

static void damage(struct sim *sim)
{
    const uint64_t first = random_below(&sim->random, sim->key_count);
    for (uint32_t i = 0; i < sim->key_count; i++)
        if (i == first || random_below(&sim->random, 2))
            damage_register(sim, draw_config(sim), i);
    sim->report->disasters.with_damage = 1;
}

/* ---------------------------------------------------------------- restores */

/* One host after the other, as a backup job does. Returns the hosts that have a copy. */
static uint64_t copy_disks(struct sim *sim)
{
    const uint64_t first = random_below(&sim->random, sim->host_count);
    const uint64_t gap_ns = draw_scale(sim, 100 * US, 300 * MS);
    uint64_t hosts = 0;
    transactions_leave_intents(sim);
    for (uint32_t i = 0; i < sim->host_count; i++) {
        const uint32_t host_index = (uint32_t)((first + i) % sim->host_count);
        if (sim->hosts[host_index].is_lost)
            continue;
        heartbeats_copy_disk(sim, host_index);
        hosts |= UINT64_C(1) << host_index;
        workload_allow(sim, sim->options.op_count / 32);
        sim_pass(sim, draw_exponential(sim, gap_ns));
        disaster_let_work(sim);
    }
    return hosts;
}

static void note_retired(struct sim *sim, uint32_t host_index, struct store_txn *txn)
{
    struct slice descriptor;
    for (uint32_t slot = 1; store_config_next(txn, &slot, &descriptor) == AREG_OK; slot++) {
        const uint32_t number = sequence_number(sim, descriptor);
        struct link link;
        CHECK(store_link_get(txn, slot, &link) == AREG_OK);
        if (number != CONFIG_NONE && link.status == LINK_FINALIZED && store_kept_get(txn, slot, &descriptor) != AREG_OK)
            sim->configs[number]->accepted_as_retired |= disaster_bit(host_index);
    }
}

void disaster_accept(struct sim *sim, uint32_t host_index)
{
    unsigned revived_count;
    struct store_txn *txn = host_begin(&sim->hosts[host_index], STORE_WRITE);
    note_retired(sim, host_index, txn);
    CHECK(keep_accept(txn, &revived_count) == AREG_OK && store_commit(txn) == AREG_OK);
    sim->disaster.accepted_slots[host_index] = sim->hosts[host_index].slot_max;
    if (revived_count > 0) {
        losses_allow_restore(sim);
        sequence_rewind(sim);
    }
    (void)heartbeats_accept_disk(sim, host_index);
    sim->losses.abandoned &= ~disaster_bit(host_index);
    sim->losses.set_back &= ~disaster_bit(host_index);
}

bool disaster_is_accepted(const struct sim *sim, uint32_t host_index, uint32_t number)
{
    const uint32_t slot = shadow_of(sim, host_index, number)->slot;
    return slot != 0 && slot <= sim->disaster.accepted_slots[host_index];
}

void disaster_restore(struct sim *sim, uint64_t hosts, uint64_t accepted)
{
    losses_allow_restore(sim);
    sim->losses.has_struck = true;
    sim->losses.restored |= hosts;
    sim->losses.set_back |= hosts & ~accepted;
    for (uint32_t i = 0; i < sim->host_count; i++) {
        if (!(hosts >> i & 1))
            continue;
        trace_note(sim, "%s gets its copy back%s", host_name(sim, i), accepted >> i & 1 ? ", accepted" : "");
        if (host_is_up(sim, i))
            host_crash(sim, i);
        heartbeats_restore_disk(sim, i);
    }
    sequence_rewind(sim);
    for (uint32_t i = 0; i < sim->host_count; i++)
        if (accepted >> i & 1)
            disaster_accept(sim, i);
    for (uint32_t i = 0; i < sim->host_count; i++)
        if (hosts >> i & 1)
            host_start(sim, i);
}

/* Mostly as the manual says: all hosts, and each copy is accepted. Clients and admins' commands are restarted. */
static void restore(struct sim *sim, uint64_t copied)
{
    const uint64_t hosts = random_below(&sim->random, 6) ? copied : copied & random_next(&sim->random);
    disaster_restore(sim, hosts, hosts == copied && random_below(&sim->random, 6) ? hosts : 0);
    process_crash_all(sim, 0);
    sim->report->disasters.with_restore = 1;
}

/* ---------------------------------------------------------------- the strike */

void disaster_await_step(struct sim *sim, uint32_t change_index, enum reconfigure_step step)
{
    const uint64_t until_ns = sim->now_ns + PATIENCE_NS;
    const struct sim_change *change = sim->changes.items[change_index];
    struct reconfigure_progress progress;
    while (!sim->is_broken && !change->has_ended && !change->is_lost &&
           client_reconfigure_progress(sim->clients[change->client_index].engine, change->engine_id, &progress) &&
           progress.step < step && sim_step(sim, until_ns))
        ;
}

/* Begin a change, and go on until a little after it has reached a random step. */
static void begin_change(struct sim *sim)
{
    const uint64_t step = draw_between(sim, RECONFIGURE_PROPOSING, RECONFIGURE_FINALIZING);
    disaster_await_step(sim, reconfigurer_change(sim), (enum reconfigure_step)step);
    sim_pass(sim, draw_scale(sim, 10 * US, 8 * sim->weather.delay_max_ns));
}

/* Last writes that miss one member, and whose client dies before it confirms them. So hosts keep the older values. */
static void leave_writes(struct sim *sim)
{
    const struct sim_config *config = sim->configs[draw_config(sim)];
    const uint32_t missed = config->hosts[random_below(&sim->random, config->config.member_count)];
    const uint64_t until_ns = sim->now_ns + SECOND;
    process_crash(sim, 0);
    disaster_cut_link(sim, 0, missed, 1);
    const uint32_t life = sim->clients[0].life;
    uint32_t last = UINT32_MAX;
    for (uint32_t i = 0; i < sim->options.key_count && i < 8; i++)
        if (sim->disaster.resting_keys >> i & 1)
            last = workload_submit(
                sim, 0,
                &(struct op_request){.kind = CLIENT_PUT, .key_index = i, .value_bytes = 8, .timeout_ns = UINT64_MAX});
    while (last != UINT32_MAX && !sim->ops[last].has_ended && sim->clients[0].life == life && !sim->is_broken &&
           sim_step(sim, until_ns))
        ;
    process_crash(sim, 0);
    disaster_cut_link(sim, 0, missed, -1);
}

/* Lost hosts alone are the most frequent, since their rescue must keep all guarantees. */
static unsigned draw_harms(struct sim *sim)
{
    const uint64_t dice = random_below(&sim->random, 20);
    if (dice < 9)
        return HARM_HOSTS;
    if (dice < 14)
        return dice < 12 ? HARM_DAMAGE : HARM_RESTORE;
    return dice < 17 ? HARM_HOSTS | HARM_DAMAGE : (unsigned)draw_between(sim, HARM_RESTORE, HARM_ALL);
}

static void await_registration(struct sim *sim)
{
    for (unsigned i = 0; i < 2 * PATIENCE_NS / SECOND && !nemesis_has_begun(sim); i++) {
        if (i == PATIENCE_NS / SECOND)
            disaster_calm(sim);
        sim_pass(sim, SECOND);
    }
}

void disaster_strike(struct sim *sim)
{
    const unsigned harms = draw_harms(sim);
    await_registration(sim);
    sim->disaster.has_begun = true;
    sim->disaster.resting_keys = random_next(&sim->random);
    const uint64_t copied = harms & HARM_RESTORE ? copy_disks(sim) : 0;
    disaster_prepare(sim);
    workload_allow(sim, sim->options.op_count / 8);
    const uint64_t moment = random_below(&sim->random, 4);
    if (moment == 0 && sim->config_count < CONFIG_COUNT_MAX / 2)
        begin_change(sim);
    else if (moment < 3)
        leave_writes(sim);
    else
        sim_pass(sim, draw_scale(sim, 1 * MS, SECOND));
    if (moment > 0)
        transactions_leave_intents(sim);
    if (sim->is_broken)
        return;
    sim->losses.has_struck = true;
    sim->report->disasters.runs = 1;
    const uint32_t last = sim->sequence->numbers[sim->sequence->count - 1];
    const bool is_filled = sim->configs[last]->parts_moved == UINT32_MAX;
    const uint32_t filled = is_filled ? last : sim->sequence->numbers[sim->sequence->base];
    if ((harms & HARM_RESTORE) && is_filled && sim->changes.open_count > 0)
        sim->losses.undone = last + 1;
    if (random_below(&sim->random, 2))
        process_crash_all(sim, sim->options.client_count);
    if (harms & HARM_RESTORE)
        restore(sim, copied);
    if (harms & HARM_DAMAGE)
        damage(sim);
    if (harms & HARM_HOSTS)
        lose_hosts(sim, harms != HARM_HOSTS);
    const bool is_all_restored = copied != 0 && sim->losses.restored == copied;
    losses_find_remnants(sim, disaster_absent(sim), is_all_restored ? CONFIG_NONE : filled);
}

void disaster_calm(struct sim *sim)
{
    if (sim->nemesis.is_over)
        return;
    trace_note(sim, "the other faults end");
    nemesis_heal(sim);
    for (uint32_t i = 0; i < sim->host_count; i++)
        if (sim->disaster.cut_off >> i & 1)
            cut_host(sim, i, 1);
    process_crash_all(sim, sim->options.client_count);
}
