/*
 * Faults of machines and disks. They last long enough for the automatic rebuild to act. Any hosts may be down or hang,
 * but a disk is lost only if all configurations tolerate that.
 */
#include "core/text/append.h"
#include "sim/disaster/audit.h"
#include "sim/inside.h"

enum action {
    ACTION_TICK,
    ACTION_STRIKE, /* whom: 1 if the next one is to follow */
    ACTION_END,    /* whom: the breakdown */
    ACTION_START,  /* whom: a host */
};

const char *hardware_fault_name(enum hardware_fault fault)
{
    static const char *const NAMES[HARDWARE_FAULT_COUNT] = {
        [HARDWARE_HOST] = "host", [HARDWARE_MACHINE] = "machine", [HARDWARE_RACK] = "rack",
        [HARDWARE_HUNG] = "hung", [HARDWARE_SLOW] = "slow",       [HARDWARE_FULL] = "full",
        [HARDWARE_DEAD] = "dead", [HARDWARE_EMPTIED] = "emptied", [HARDWARE_DELETED] = "deleted"};
    return NAMES[fault];
}

static void act_after(struct sim *sim, enum action action, uint32_t whom, uint64_t after_ns)
{
    sim_push(sim, sim->now_ns + after_ns, (struct event){.kind = EVENT_HARDWARE, .a = action, .b = whom});
}

/* ---------------------------------------------------------------- one host */

/* Beside hollow handoffs, a value tolerates less than its code. */
static bool may_lose(struct sim *sim, uint32_t host_index)
{
    struct host_set gone = {0};
    host_set_add(&gone, host_index);
    return !sim->hosts[host_index].is_lost && nemesis_may_lose(sim, host_index) &&
           !audit_find_lost_value(sim, &gone).at;
}

static void stop(struct sim *sim, uint32_t host_index)
{
    heartbeats_end_copy(sim, host_index);
    if (host_is_up(sim, host_index))
        host_crash(sim, host_index);
}

static void pull_disk(struct sim *sim, uint32_t host_index)
{
    struct sim_host *host = &sim->hosts[host_index];
    host->hardware.has_lost_files = host->hardware.is_hung = false;
    stop(sim, host_index);
    host->is_lost = true;
}

void hardware_start(struct sim *sim, uint32_t host_index)
{
    struct sim_host *host = &sim->hosts[host_index];
    if (host_is_up(sim, host_index) || host->hardware.off_count > 0 || host->hardware.is_hung)
        return;
    if (!host->is_lost) {
        host_start(sim, host_index);
    } else if (host->hardware.is_blank) {
        trace_note(sim, "%s starts with an empty directory", host->id.text);
        host->hardware.is_blank = false;
        sim->report->machines.empty_starts++;
        host_renew(sim, host_index);
    }
}

bool hardware_holds_commit(struct sim *sim, uint32_t host_index)
{
    struct sim_hardware *hardware = &sim->hosts[host_index].hardware;
    return hardware->holds_commit = hardware->is_hung;
}

/* If the shards need the deleted files, they turn out to have been moved aside, and are put back. */
void hardware_note_crash(struct sim *sim, uint32_t host_index)
{
    struct sim_host *host = &sim->hosts[host_index];
    if (host->hardware.has_lost_files && may_lose(sim, host_index))
        host->is_lost = host->hardware.is_blank = true;
    host->hardware.has_lost_files = host->hardware.holds_commit = false;
}

static void let_commit_end(struct sim *sim, uint32_t host_index)
{
    struct sim_host *host = &sim->hosts[host_index];
    if (host->hardware.holds_commit)
        sim_push(sim, sim->now_ns, (struct event){.kind = EVENT_COMMIT, .a = host_index, .b = host->life});
    host->hardware.is_hung = host->hardware.holds_commit = false;
}

/* ---------------------------------------------------------------- breakdowns */

static bool can_strike(struct sim *sim, enum hardware_fault fault, uint32_t host_index)
{
    const struct sim_hardware *hardware = &sim->hosts[host_index].hardware;
    if (!(sim->machines.faults >> fault & 1))
        return false;
    if (fault == HARDWARE_DEAD || fault == HARDWARE_EMPTIED)
        return may_lose(sim, host_index);
    return fault == HARDWARE_MACHINE || fault == HARDWARE_RACK ||
           (host_is_up(sim, host_index) && !hardware->is_hung && !hardware->has_lost_files);
}

static void break_host(struct sim *sim, enum hardware_fault fault, uint32_t host_index)
{
    struct sim_host *host = &sim->hosts[host_index];
    switch (fault) {
    case HARDWARE_HOST:
    case HARDWARE_MACHINE:
    case HARDWARE_RACK:
        host->hardware.off_count++;
        stop(sim, host_index);
        break;
    case HARDWARE_HUNG:
        host->hardware.is_hung = true;
        break;
    case HARDWARE_SLOW:
        host->hardware.slow_ns = draw_scale(sim, 10 * MS, 2 * SECOND);
        break;
    case HARDWARE_FULL:
        sim->report->fault_counts[FAULT_FULL]++;
        store_set_quota(host->store, host_stats(host).used_bytes + draw_scale(sim, 1, 16 << 10), 0);
        break;
    case HARDWARE_DEAD:
    case HARDWARE_EMPTIED:
        pull_disk(sim, host_index);
        break;
    default:
        host->hardware.has_lost_files = true;
    }
}

/* After a hang, the disk may be replaced. A host without its files is restarted. */
static void mend_host(struct sim *sim, enum hardware_fault fault, uint32_t host_index)
{
    struct sim_host *host = &sim->hosts[host_index];
    switch (fault) {
    case HARDWARE_HOST:
    case HARDWARE_MACHINE:
    case HARDWARE_RACK:
        host->hardware.off_count--;
        break;
    case HARDWARE_HUNG:
        if (host->hardware.is_hung && random_below(&sim->random, 2) && may_lose(sim, host_index)) {
            pull_disk(sim, host_index);
            host->hardware.is_blank = true;
        }
        let_commit_end(sim, host_index);
        break;
    case HARDWARE_SLOW:
        host->hardware.slow_ns = 0;
        break;
    case HARDWARE_FULL:
        store_set_quota(host->store, 0, 0);
        break;
    case HARDWARE_DEAD:
    case HARDWARE_EMPTIED:
        host->hardware.is_blank = host->is_lost;
        break;
    default:
        if (host->hardware.has_lost_files)
            stop(sim, host_index);
    }
}

static void note(struct sim *sim, const struct breakdown *breakdown, const char *verb)
{
    char hosts[SIM_WHY_BYTES] = "";
    for (uint32_t i = 0; i < sim->host_count; i++)
        if (host_set_has(&breakdown->hosts, i))
            text_append(hosts, sizeof hosts, " %s", host_name(sim, i));
    trace_note(sim, "the fault \"%s\" %s:%s", hardware_fault_name(breakdown->fault), verb, hosts);
}

static void end(struct sim *sim, struct breakdown *breakdown)
{
    if (!breakdown->is_active)
        return;
    breakdown->is_active = false;
    note(sim, breakdown, "ends");
    for (uint32_t i = 0; i < sim->host_count; i++) {
        if (!host_set_has(&breakdown->hosts, i))
            continue;
        mend_host(sim, breakdown->fault, i);
        act_after(sim, ACTION_START, i, draw_scale(sim, 1 * MS, 4 * SECOND));
    }
}

static void strike(struct sim *sim)
{
    struct sim_machines *machines = &sim->machines;
    const uint32_t place = (uint32_t)random_below(&sim->random, machines->breakdown_count);
    struct breakdown *breakdown = &machines->breakdowns[place];
    for (unsigned try_count = 0; try_count < 16 && !breakdown->is_active; try_count++) {
        const enum hardware_fault fault = (enum hardware_fault)random_below(&sim->random, HARDWARE_FAULT_COUNT);
        const uint32_t whom = (uint32_t)random_below(&sim->random, sim->host_count);
        if (!can_strike(sim, fault, whom))
            continue;
        *breakdown = (struct breakdown){.is_active = true, .fault = fault};
        host_set_add(&breakdown->hosts, whom);
        if (fault == HARDWARE_MACHINE || fault == HARDWARE_RACK)
            breakdown->hosts = machines_domain(sim, fault == HARDWARE_RACK ? DOMAIN_RACK : DOMAIN_MACHINE, whom);
        note(sim, breakdown, "begins");
        sim->report->machines.faults[fault]++;
        for (uint32_t i = 0; i < sim->host_count; i++)
            if (host_set_has(&breakdown->hosts, i))
                break_host(sim, fault, i);
        const bool is_short = fault == HARDWARE_EMPTIED || random_below(&sim->random, 4) == 0;
        act_after(sim, ACTION_END, place,
                  is_short ? draw_scale(sim, 10 * MS, 10 * SECOND) : draw_between(sim, 10 * SECOND, 80 * SECOND));
    }
}

void hardware_act(struct sim *sim, uint32_t action, uint32_t whom)
{
    struct sim_machines *machines = &sim->machines;
    rebuilds_watch_hosts(sim);
    if (action == ACTION_TICK && machines->has_monitors)
        act_after(sim, ACTION_TICK, 0, SECOND);
    else if (action == ACTION_START && !sim->hosts[whom].is_off)
        hardware_start(sim, whom);
    else if (action == ACTION_END && machines->faults)
        end(sim, &machines->breakdowns[whom]);
    else if (action == ACTION_STRIKE && machines->faults)
        strike(sim);
    if (action == ACTION_STRIKE && whom && machines->faults)
        act_after(sim, ACTION_STRIKE, 1, draw_exponential(sim, machines->pace_ns));
    rebuilds_watch_hosts(sim);
}

void hardware_aim(struct sim *sim)
{
    if (random_below(&sim->random, 2))
        act_after(sim, ACTION_STRIKE, 0, draw_scale(sim, 1 * MS, 2 * SECOND));
}

void hardware_begin(struct sim *sim)
{
    struct sim_machines *machines = &sim->machines;
    uint32_t possible = (UINT32_C(1) << HARDWARE_FAULT_COUNT) - 1;
    possible &= ~((uint32_t)(machines->rack_count == 0) << HARDWARE_RACK);
    possible &= ~((uint32_t)!fault_is_on(sim, FAULT_FULL) << HARDWARE_FULL);
    machines->faults = sim->options.hardware_faults;
    while (!machines->faults)
        machines->faults = (uint32_t)random_next(&sim->random) & possible;
    machines->pace_ns = draw_scale(sim, 2 * SECOND, 16 * SECOND);
    machines->breakdown_count = (unsigned)draw_between(sim, 1, BREAKDOWN_COUNT_MAX);
    act_after(sim, ACTION_TICK, 0, 0);
    act_after(sim, ACTION_STRIKE, 1, draw_between(sim, 1 * SECOND, 5 * SECOND));
}

/* ---------------------------------------------------------------- after the faults */

/* Whether the breakdown may last. Its hosts then count as lost, and are added to `marked`. */
static bool try_to_keep(struct sim *sim, const struct breakdown *breakdown, struct host_set *marked)
{
    if (breakdown->fault == HARDWARE_FULL || breakdown->fault == HARDWARE_EMPTIED || random_below(&sim->random, 4) == 0)
        return false;
    for (uint32_t i = 0; i < sim->host_count && breakdown->fault != HARDWARE_SLOW; i++) {
        if (!host_set_has(&breakdown->hosts, i) || sim->hosts[i].is_lost)
            continue;
        if (!may_lose(sim, i))
            return false;
        sim->hosts[i].is_lost = true;
        host_set_add(marked, i);
    }
    /* A tiny queue is a fault, too. With one place and a slow disk, a host serves too few requests for any deadline. */
    if (breakdown->fault == HARDWARE_SLOW)
        sim->queue_max = QUEUE_MESSAGE_COUNT_MAX;
    return true;
}

/* The end of a breakdown may cost a disk, so the choice begins anew after each. */
void hardware_calm_down(struct sim *sim)
{
    struct breakdown *breakdowns = sim->machines.breakdowns;
    sim->machines.faults = 0;
    for (unsigned place = 0; place < BREAKDOWN_COUNT_MAX;) {
        struct host_set marked = {0};
        for (place = 0; place < BREAKDOWN_COUNT_MAX; place++)
            if (breakdowns[place].is_active && !try_to_keep(sim, &breakdowns[place], &marked))
                break;
        for (uint32_t i = 0; i < sim->host_count; i++)
            sim->hosts[i].is_lost &= !host_set_has(&marked, i);
        if (place < BREAKDOWN_COUNT_MAX)
            end(sim, &breakdowns[place]);
    }
}

void hardware_mend(struct sim *sim)
{
    for (unsigned place = 0; place < BREAKDOWN_COUNT_MAX; place++)
        end(sim, &sim->machines.breakdowns[place]);
    for (uint32_t i = 0; i < sim->host_count; i++)
        hardware_start(sim, i);
}
