/*
 * Fault injection: the network conditions of a run, and faults that occur at random times. Permanent damage stays
 * within the code's tolerance, so that liveness can be checked. Safety must hold under all faults.
 */
#include "sim/inside.h"

static const char *const names[FAULT_COUNT] = {
    [FAULT_DELAY] = "delay",     [FAULT_LOSS] = "loss",         [FAULT_DUP] = "dup",
    [FAULT_REORDER] = "reorder", [FAULT_CORRUPT] = "corrupt",   [FAULT_PARTITION] = "partition",
    [FAULT_CLOG] = "clog",       [FAULT_CRASH] = "crash",       [FAULT_RESTART] = "restart",
    [FAULT_PAUSE] = "pause",     [FAULT_CLIENT] = "client",     [FAULT_CLOCK] = "clock",
    [FAULT_DISK] = "disk",       [FAULT_FULL] = "full",         [FAULT_ROT] = "rot",
    [FAULT_LOST] = "lost",       [FAULT_RECONFIG] = "reconfig", [FAULT_RESTORE] = "restore",
};

const char *fault_name(enum fault fault)
{
    return names[fault];
}

bool fault_is_on(const struct sim *sim, enum fault fault)
{
    return sim->nemesis.enabled >> fault & 1 && !sim->nemesis.is_resting;
}

static const struct sim_config *config_of(const struct sim *sim, uint32_t number)
{
    return sim->configs[number];
}

/* The tolerance of the first configuration. */
static unsigned tolerance(const struct sim *sim)
{
    return code_tolerance(sim->options.code);
}

/* Whether faults of this class are scheduled as events. The other classes apply to each message. */
static bool strikes(enum fault fault)
{
    return fault >= FAULT_PARTITION && fault < FAULT_COUNT;
}

static void schedule(struct sim *sim, enum fault fault)
{
    sim_push(sim, sim->now_ns + draw_exponential(sim, sim->nemesis.pace_ns[fault]) + 1,
             (struct event){.kind = EVENT_FAULT, .a = fault});
}

static void repair_after(struct sim *sim, enum fault fault, uint32_t whom, uint32_t what, uint64_t after_ns)
{
    sim_push(sim, sim->now_ns + after_ns, (struct event){.kind = EVENT_REPAIR, .a = fault, .b = whom, .c = what});
}

/* The duration of a fault. It is usually much shorter than the time to the next one, so operations make progress. */
static uint64_t draw_duration(struct sim *sim, enum fault fault)
{
    const uint64_t pace_ns = sim->nemesis.pace_ns[fault];
    return draw_scale(sim, pace_ns / 64 + 1, pace_ns / 2 + 1);
}

static void count(struct sim *sim, enum fault fault, uint32_t whom)
{
    sim->report->fault_counts[fault]++;
    trace(sim, TRACE_FAULT, fault, whom, 0, 0);
}

/* ---------------------------------------------------------------- network conditions */

static void draw_weather(struct sim *sim)
{
    struct weather *weather = &sim->weather;
    weather->delay = DELAY_CONSTANT;
    weather->delay_min_ns = weather->delay_max_ns = draw_scale(sim, 50 * US, 2 * MS);
    if (fault_is_on(sim, FAULT_DELAY)) {
        weather->delay = random_below(&sim->random, 2) ? DELAY_UNIFORM : DELAY_LOGNORMAL;
        weather->delay_max_ns = weather->delay_min_ns * draw_scale(sim, 2, 100);
    }
    if (fault_is_on(sim, FAULT_LOSS))
        weather->loss_permyriad = (unsigned)draw_scale(sim, 1, 3000);
    if (fault_is_on(sim, FAULT_DUP))
        weather->dup_permyriad = (unsigned)draw_scale(sim, 1, 2000);
    if (fault_is_on(sim, FAULT_CORRUPT))
        weather->corrupt_permyriad = (unsigned)draw_scale(sim, 1, 300);
    weather->reorders = fault_is_on(sim, FAULT_REORDER);
}

/* Some runs with faults mix releases, and some send payloads in small pieces with little receive memory. Small pieces
 * need a steady network: with heavy loss or reordering, which real connections do not have, few payloads would
 * arrive. */
static void draw_links(struct sim *sim)
{
    const struct weather *weather = &sim->weather;
    const uint64_t value_bytes = sim->options.value_bytes_max;
    const bool has_faults = (sim->nemesis.enabled & ~(UINT32_C(1) << FAULT_RECONFIG)) != 0;
    const bool is_steady = !weather->reorders && weather->loss_permyriad + weather->corrupt_permyriad < 300;
    sim->piece_bytes = PIECE_BYTES_MAX;
    sim->room_bytes = 16 * (uint64_t)AREG_VALUE_BYTES_MAX;
    if (has_faults && !sim->options.has_disaster && !sim->options.has_tolerance && !sim_has_map(sim) &&
        random_below(&sim->random, 4) == 0)
        sim->old_permyriad = (unsigned)draw_between(sim, 1000, 9000);
    if (!has_faults || !is_steady || random_below(&sim->random, 2))
        return;
    sim->piece_bytes = draw_scale(sim, 64 + value_bytes / 16, 64 + value_bytes);
    sim->room_bytes = value_bytes * draw_scale(sim, 1, 64);
    if (sim->options.has_disaster)
        sim->room_bytes = u64_max(sim->room_bytes, RESCUE_ORDER_BYTES_MAX);
    if (sim_has_map(sim))
        calls_expect_value(sim, 1024 + 128 * sim->host_count + 64 * sim->cluster.shard_count);
}

/* A link may carry only half a piece in a round trip. */
void nemesis_widen_pieces(struct sim *sim)
{
    sim->piece_bytes = u64_max(sim->piece_bytes, sim->weather.delay_max_ns / (100 * US));
}

void nemesis_init(struct sim *sim)
{
    struct nemesis *nemesis = &sim->nemesis;
    const unsigned n = sim->options.code.n;
    nemesis->enabled = sim->options.faults;
    nemesis->keeps_retired = true;
    nemesis->victim = (uint32_t)random_below(&sim->random, n);
    nemesis->rot_max = tolerance(sim) > 0 ? (unsigned)draw_between(sim, 1, tolerance(sim)) : 0;
    /* Most runs keep a quorum up, so that operations make progress. */
    nemesis->keeps_quorums = random_below(&sim->random, 4);
    nemesis->down_max = nemesis->keeps_quorums ? 0 : (unsigned)draw_between(sim, 1, n);
    draw_weather(sim);
    draw_links(sim);
    /* About as long as an operation: two rounds and a commit. */
    const uint64_t operation_ns = 2 * (sim->weather.delay_min_ns + sim->weather.delay_max_ns) + 300 * US;
    for (unsigned fault = 0; fault < FAULT_RECONFIG; fault++) {
        nemesis->pace_ns[fault] = operation_ns * draw_scale(sim, 8, 1024) *
                                  (sim->options.objects ? 2
                                   : sim_has_map(sim)   ? 8
                                                        : 1);
        if (strikes((enum fault)fault) && fault_is_on(sim, (enum fault)fault))
            schedule(sim, (enum fault)fault);
    }
    if (fault_is_on(sim, FAULT_RECONFIG)) {
        nemesis->keeps_retired = sim->options.has_disaster || random_below(&sim->random, 2);
        nemesis->pace_ns[FAULT_RECONFIG] = draw_scale(sim, 20 * MS, 500 * MS);
        if (sim->options.has_disaster && random_below(&sim->random, 2)) /* The first code is then mostly the last. */
            nemesis->pace_ns[FAULT_RECONFIG] *= 100;
        if (sim_has_map(sim)) {
            nemesis->keeps_retired = false;
            nemesis->pace_ns[FAULT_RECONFIG] *= 3;
        }
        schedule(sim, FAULT_RECONFIG);
    }
    if (fault_is_on(sim, FAULT_RESTORE)) {
        nemesis->pace_ns[FAULT_RESTORE] = draw_scale(sim, 20 * MS, SECOND);
        schedule(sim, FAULT_RESTORE);
    }
}

/* ---------------------------------------------------------------- crashes and lost disks */

/* Members that are running and still have their disk. */
static struct voters members_up(const struct sim *sim, uint32_t number)
{
    const struct sim_config *config = config_of(sim, number);
    struct voters up = {0};
    for (unsigned i = 0; i < config->config.member_count; i++)
        if (host_is_up(sim, config->hosts[i]) && !sequence_has_forgotten(sim, number, i))
            voters_add(&up, i);
    return up;
}

/* Whether the host can go down without exceeding this run's limit in any configuration that is in use. */
static bool may_go_down(const struct sim *sim, uint32_t host_index)
{
    const struct nemesis *nemesis = &sim->nemesis;
    for (uint32_t i = 0; i < sim->config_count && !sim->losses.has_struck; i++) {
        const struct sim_config *config = config_of(sim, i);
        if (sequence_member(config, host_index) < 0 || !sequence_is_live(sim, i))
            continue;
        const struct voters up = members_up(sim, i);
        const unsigned down_count = config->config.member_count - voters_count(up);
        if (nemesis->keeps_quorums ? code_spare_count(config->config.code, up) <= 0 : down_count >= nemesis->down_max)
            return false;
    }
    return true;
}

static void strike_crash(struct sim *sim, enum fault fault)
{
    const uint32_t whom = (uint32_t)random_below(&sim->random, sim->host_count);
    if (!host_is_up(sim, whom) || !may_go_down(sim, whom))
        return;
    count(sim, fault, whom);
    host_stop(sim, whom);
    repair_after(sim, fault, whom, 0,
                 fault == FAULT_RESTART ? draw_scale(sim, 100 * US, 2 * MS) : draw_duration(sim, fault));
}

static void revive(struct sim *sim, uint32_t host_index)
{
    if (!(sim->disaster.off & disaster_bit(host_index)) && !sim->hosts[host_index].is_off)
        hardware_start(sim, host_index);
}

static bool has_rotted(const struct sim_config *config, uint32_t host_index)
{
    return voters_has(config->rotted, (unsigned)sequence_member(config, host_index));
}

/* Members that have yet to join a decided configuration. Beside rot, a read takes them for lost. */
static struct voters members_late(const struct sim *sim, uint32_t number)
{
    const struct sim_config *config = config_of(sim, number);
    const bool is_decided =
        config->config.index > 0 && (sequence_contains(sim, number) || sequence_has_chosen(sim, number));
    return is_decided ? voters_minus(voters_all(config->config.member_count), config->joined) : (struct voters){0};
}

/* Members without bit rot or a lost disk. */
static struct voters members_sound(const struct sim *sim, uint32_t number)
{
    const struct sim_config *config = config_of(sim, number);
    struct voters sound = {0};
    for (unsigned i = 0; i < config->config.member_count; i++)
        if (!sequence_has_forgotten(sim, number, i) && !voters_has(config->rotted, i))
            voters_add(&sound, i);
    return config->rotted.bits ? voters_minus(sound, members_late(sim, number)) : sound;
}

bool nemesis_needs_late_member(const struct sim *sim)
{
    for (uint32_t i = 0; i < sim->config_count; i++) {
        const struct voters late = members_late(sim, i);
        if (late.bits && sequence_is_live(sim, i) &&
            !code_is_quorum(config_of(sim, i)->config.code, QUORUM_WRITE, voters_minus(members_sound(sim, i), late)))
            return true;
    }
    return false;
}

static bool has_registered(const struct sim *sim, uint32_t number)
{
    const struct sim_config *genesis = config_of(sim, number);
    bool has_begun = true;
    for (unsigned i = 0; i < genesis->config.member_count; i++) {
        const uint32_t host_index = genesis->hosts[i];
        uint64_t incarnations[MEMBER_COUNT_MAX];
        if (agent_of_host(sim, host_index) == PROCESS_NONE || sequence_has_forgotten(sim, number, i))
            continue;
        const struct config_shadow *shadow = shadow_of(sim, host_index, number);
        if (shadow->link == LINK_FINALIZED || shadow->slot == 0)
            continue;
        struct store_txn *txn = host_begin(&sim->hosts[host_index], STORE_READ);
        CHECK(store_incarnations_get(txn, shadow->slot, incarnations) == AREG_OK);
        store_abort(txn);
        has_begun = has_begun && incarnations[i] != 0;
    }
    return has_begun;
}

bool nemesis_has_begun(const struct sim *sim)
{
    for (uint32_t number = 0; number < sim->cluster.shard_count; number++)
        if (!has_registered(sim, number))
            return false;
    return true;
}

/* Whether the configuration may still be needed. Late clients may contact even a retired configuration. */
static bool is_needed(const struct sim *sim, uint32_t number)
{
    const struct sim_config *config = config_of(sim, number);
    const struct sequence *sequence = config->sequence;
    return !sequence->is_dropped && (sim->nemesis.keeps_retired || config->config.index > sequence->base ||
                                     sequence->count == 0 || sequence_is_live(sim, number));
}

static unsigned forgotten_count(const struct sim *sim, uint32_t number)
{
    unsigned count = 0;
    for (unsigned i = 0; i < config_of(sim, number)->config.member_count; i++)
        count += sequence_has_forgotten(sim, number, i);
    return count;
}

/* Whether another member of genesis may lose its disk. Only these members record each other's incarnations, even after
 * genesis is retired. If too many lose their disks before learning of the retirement, they would start a new
 * cluster. */
static bool may_be_forgotten(const struct sim *sim, uint32_t number)
{
    const struct sim_config *genesis = config_of(sim, number);
    const unsigned tolerance = code_tolerance(genesis->config.code);
    unsigned unaware_count = 0;
    for (unsigned i = 0; i < genesis->config.member_count; i++) {
        /* `final` describes the lost disk until the host is renewed. An empty host then takes genesis as final. */
        const struct sim_host *host = &sim->hosts[genesis->hosts[i]];
        const uint32_t final = genesis->sequence->hosts[genesis->hosts[i]].final;
        const bool knows_retirement = !host->is_lost && final != CONFIG_NONE && final != number;
        unaware_count += sequence_has_forgotten(sim, number, i) && !knows_retirement;
    }
    return genesis->config.member_count > 1 && unaware_count < (tolerance > 1 ? tolerance : 1);
}

/* In each shard, the hosts that are empty already must not be enough to record its incarnation. */
bool nemesis_may_renew(const struct sim *sim, uint32_t host_index)
{
    for (uint32_t number = 0; number < sim->cluster.shard_count; number++) {
        const struct sim_config *genesis = config_of(sim, number);
        unsigned empty_count = 0;
        for (unsigned i = 0; i < genesis->config.member_count; i++)
            empty_count += sequence_has_forgotten(sim, number, i) && !sim->hosts[genesis->hosts[i]].is_lost;
        if (sequence_member(genesis, host_index) >= 0 &&
            empty_count >= u64_max(code_tolerance(genesis->config.code), 1))
            return false;
    }
    return true;
}

/*
 * A proposal that lacks members may be decided much later. A restored host cannot join late, so those members may turn
 * out to be lost, too.
 */
static bool needs_all_joined(const struct sim *sim, uint32_t number)
{
    const struct sim_config *config = config_of(sim, number);
    const struct code code = config->config.code;
    return fault_is_on(sim, FAULT_RESTORE) && config->config.index > 0 &&
           code_is_quorum(code, QUORUM_WRITE, config->joined) &&
           code_spare_count(code, voters_common(members_sound(sim, number), config->joined)) <= 0;
}

bool nemesis_may_lose(const struct sim *sim, uint32_t host_index)
{
    for (uint32_t i = 0; i < sim->config_count; i++) {
        const struct sim_config *config = config_of(sim, i);
        if (sequence_member(config, host_index) < 0)
            continue;
        if (i < sim->cluster.shard_count && !may_be_forgotten(sim, i))
            return false;
        if (!is_needed(sim, i))
            continue;
        /* Enough members, of any role, must keep their records of the others' incarnations. */
        if (forgotten_count(sim, i) >= code_tolerance(config->config.code))
            return false;
        if (!has_rotted(config, host_index) && code_spare_count(config->config.code, members_sound(sim, i)) <= 0)
            return false;
        if (voters_count(config->joined) < config->config.member_count && needs_all_joined(sim, i))
            return false;
    }
    return true;
}

/* Choose a host, preferably one whose loss all its configurations tolerate. */
static uint32_t draw_victim(struct sim *sim)
{
    uint32_t whom = (uint32_t)random_below(&sim->random, sim->host_count);
    for (uint32_t i = 0; i < sim->host_count && (sim->hosts[whom].is_lost || !nemesis_may_lose(sim, whom)); i++)
        whom = (whom + 1) % sim->host_count;
    return whom;
}

/* Destroy a host's disk. The host stays down, or restarts empty and must be added again by a change. Without
 * reconfigurers this happens late in the run, because it uses up tolerance that other faults need. */
static void strike_lost(struct sim *sim)
{
    const bool is_replaced = fault_is_on(sim, FAULT_RECONFIG);
    const uint32_t whom = is_replaced ? draw_victim(sim) : sim->nemesis.victim;
    struct sim_host *host = &sim->hosts[whom];
    if (host->is_lost || !nemesis_has_begun(sim) || !nemesis_may_lose(sim, whom) ||
        sim->report->op_count < sim->op_count_max / 4 * (is_replaced ? 1 : 3))
        return;
    if (host_is_up(sim, whom) && !may_go_down(sim, whom))
        return;
    count(sim, FAULT_LOST, whom);
    if (host_is_up(sim, whom))
        host_crash(sim, whom);
    host->is_lost = true;
    if (is_replaced && random_below(&sim->random, 2))
        repair_after(sim, FAULT_LOST, whom, 0, draw_duration(sim, FAULT_LOST));
}

/* Copy a host's disk, or start its copy in place of it for a while, or start that again. */
static void strike_restore(struct sim *sim)
{
    const uint32_t whom = (uint32_t)random_below(&sim->random, sim->host_count);
    const struct sim_heartbeat *state = &sim->hosts[whom].heartbeat;
    if (state->copy_life) {
        if (random_below(&sim->random, 4) == 0)
            heartbeats_start_copy(sim, whom);
    } else if (!state->copy || random_below(&sim->random, 4) == 0) {
        heartbeats_copy_disk(sim, whom);
    } else if (host_is_up(sim, whom) && may_go_down(sim, whom)) {
        count(sim, FAULT_RESTORE, whom);
        host_crash(sim, whom);
        heartbeats_start_copy(sim, whom);
        repair_after(sim, FAULT_RESTORE, whom, 0, draw_scale(sim, 10 * MS, 8 * SECOND));
    }
}

/* ---------------------------------------------------------------- pauses, clocks, client crashes */

/* Excludes agents, which share the faults of their hosts. */
static uint32_t client_count(const struct sim *sim)
{
    return sim->options.client_count + sim->options.reconfigurer_count;
}

static void strike_pause(struct sim *sim)
{
    const uint32_t process_count = sim->host_count + client_count(sim);
    const uint32_t whom = (uint32_t)random_below(&sim->random, process_count);
    const uint64_t until_ns = sim->now_ns + draw_duration(sim, FAULT_PAUSE);
    count(sim, FAULT_PAUSE, whom);
    if (whom < sim->host_count)
        sim->hosts[whom].paused_until_ns = host_is_up(sim, whom) ? until_ns : 0;
    else
        sim->clients[whom - sim->host_count].paused_until_ns = until_ns;
}

void nemesis_meet_task(struct sim *sim, uint32_t host_index, const struct request *request)
{
    const bool is_proposing = request->kind == MESSAGE_JOIN || request->kind == MESSAGE_PREPARE;
    if (!is_proposing || sim->nemesis.is_over || !fault_is_on(sim, FAULT_PAUSE) || random_below(&sim->random, 100))
        return;
    count(sim, FAULT_PAUSE, host_index);
    sim->hosts[host_index].paused_until_ns = sim->now_ns + draw_scale(sim, SECOND, 30 * SECOND);
}

static void strike_clock(struct sim *sim)
{
    const uint32_t process_count = sim->host_count + client_count(sim);
    const uint32_t whom = (uint32_t)random_below(&sim->random, process_count);
    struct sim_clock *clock =
        whom < sim->host_count ? &sim->hosts[whom].clock : &sim->clients[whom - sim->host_count].clock;
    count(sim, FAULT_CLOCK, whom);
    const uint64_t was_ns = clock_local(clock, sim->now_ns);
    if (random_below(&sim->random, 2))
        clock->rate = draw_between(sim, CLOCK_RATE_ONE / 2, CLOCK_RATE_ONE * 3 / 2);
    const uint64_t jump_ns = random_below(&sim->random, 2) ? draw_scale(sim, 1 * MS, 30 * SECOND) : 0;
    sim->nemesis.jumped_ns += whom < sim->host_count ? u64_min(jump_ns, SECOND) : 0;
    /* Like the kernel's monotonic clock, this clock never goes back. */
    clock->offset_ns = 0;
    clock->offset_ns = (int64_t)(was_ns + jump_ns - clock_local(clock, sim->now_ns));
    /* Timers may be due now. A paused process handles them when it continues. */
    if (whom < sim->host_count)
        sim_push(sim, sim->now_ns, (struct event){.kind = EVENT_HOST_WAKE, .a = whom});
    const uint32_t client_index = whom < sim->host_count ? agent_of_host(sim, whom) : whom - sim->host_count;
    if (client_index != PROCESS_NONE)
        sim_push(sim, sim->now_ns,
                 (struct event){.kind = EVENT_CLIENT_WAKE, .a = client_index, .b = sim->clients[client_index].life});
}

static void strike_client(struct sim *sim)
{
    const uint32_t whom = (uint32_t)random_below(&sim->random, client_count(sim));
    count(sim, FAULT_CLIENT, whom);
    process_crash(sim, whom);
}

/* ---------------------------------------------------------------- links */

/* The partition's number seeds the choice of links, so the repair can compute the same links again. */
static bool is_cut(const struct sim *sim, uint32_t number, uint32_t client_index, uint32_t host_index, bool to_host)
{
    struct random_source random = {.state = number};
    const enum process_role role = process_role(sim, client_index);
    const uint64_t shape = random_below(&random, sim->options.reconfigurer_count > 0 ? 5 : 3);
    const uint64_t one_way = random_below(&random, 4);
    const uint64_t hosts = random_next(&random);
    const uint64_t clients = random_next(&random);
    const uint64_t bridge = random_below(&random, sim->host_count);
    const bool host_side = hosts >> host_index % 64 & 1;
    const bool client_side =
        role == ROLE_AGENT ? hosts >> agent_host(sim, client_index) % 64 & 1 : clients >> client_index % 64 & 1;
    if (one_way == (to_host ? 0 : 1))
        return false;
    if (shape == 0)
        return host_side != client_side;
    if (shape == 1) /* all clients lose some hosts */
        return host_side && (hosts >> (host_index + 32) % 64 & 1);
    if (shape == 3) /* the same, but hosts still reach each other */
        return role != ROLE_AGENT && host_side && (hosts >> (host_index + 32) % 64 & 1);
    if (shape == 4) /* reconfigurers reach only one host */
        return role == ROLE_RECONFIGURER && host_index != bridge;
    return host_index != bridge && host_side != client_side;
}

static void cut_links(struct sim *sim, uint32_t number, int change)
{
    for (uint32_t i = 0; i < sim->process_count; i++) {
        for (uint32_t j = 0; j < sim->host_count; j++) {
            struct sim_link *link = link_of(sim, i, j);
            for (int to_host = 0; to_host <= 1 && !agent_is_on(sim, i, j); to_host++)
                if (is_cut(sim, number, i, j, to_host))
                    link->cut[to_host] = (uint16_t)(link->cut[to_host] + change);
            /* Some cut connections break visibly, and reconnect when the partition ends. */
            if ((link->cut[0] > 0 || link->cut[1] > 0) && change > 0 && random_below(&sim->random, 4) == 0)
                sim_push(sim, sim->now_ns + draw_between(sim, 1 * MS, 100 * MS),
                         (struct event){.kind = EVENT_CONNECTION, .a = i, .b = j, .c = 0});
        }
    }
}

static void strike_partition(struct sim *sim)
{
    const uint32_t number = (uint32_t)random_next(&sim->random);
    count(sim, FAULT_PARTITION, number);
    cut_links(sim, number, 1);
    repair_after(sim, FAULT_PARTITION, number, 0, draw_duration(sim, FAULT_PARTITION));
}

enum clog_shape { CLOG_LINK, CLOG_HOST, CLOG_CLIENT, CLOG_HOST_FOR_CLIENTS, CLOG_MANY };

static bool is_clogged(struct sim *sim, enum clog_shape shape, bool is_the_client, bool is_the_host, bool is_agent)
{
    switch (shape) {
    case CLOG_LINK:
        return is_the_client && is_the_host;
    case CLOG_HOST:
        return is_the_host;
    case CLOG_CLIENT:
        return is_the_client;
    case CLOG_HOST_FOR_CLIENTS:
        return is_the_host && !is_agent;
    case CLOG_MANY:
        return (is_the_client || is_the_host) && random_below(&sim->random, 2);
    }
    return false;
}

/* Slow down one link, or the links of one client or one host. This produces readers that miss many writes, and hosts
 * that receive writes last while other hosts still query them. */
static void strike_clog(struct sim *sim)
{
    const uint64_t shape = random_below(&sim->random, sim->options.reconfigurer_count > 0 ? 5 : 3);
    const uint32_t client_index = (uint32_t)random_below(&sim->random, sim->process_count);
    const uint32_t host_index = (uint32_t)random_below(&sim->random, sim->host_count);
    const uint32_t slowness = (uint32_t)draw_scale(sim, 32, 16 * 500);
    count(sim, FAULT_CLOG, host_index);
    for (uint32_t i = 0; i < sim->process_count; i++)
        for (uint32_t j = 0; j < sim->host_count; j++)
            if (is_clogged(sim, (enum clog_shape)shape, i == client_index, j == host_index,
                           process_role(sim, i) == ROLE_AGENT))
                link_of(sim, i, j)->slowness = slowness;
    repair_after(sim, FAULT_CLOG, client_index, host_index, draw_duration(sim, FAULT_CLOG));
}

static void unclog(struct sim *sim, uint32_t client_index, uint32_t host_index)
{
    for (uint32_t i = 0; i < sim->process_count; i++)
        for (uint32_t j = 0; j < sim->host_count; j++)
            if (i == client_index || j == host_index)
                link_of(sim, i, j)->slowness = 16;
}

/* ---------------------------------------------------------------- disks */

static void strike_disk(struct sim *sim)
{
    const uint32_t whom = (uint32_t)random_below(&sim->random, sim->host_count);
    struct sim_host *host = &sim->hosts[whom];
    if (random_below(&sim->random, 2) || !may_go_down(sim, whom)) {
        count(sim, FAULT_DISK, whom);
        host->disk_min_ns = draw_scale(sim, 20 * US, 5 * MS);
        host->disk_max_ns = host->disk_min_ns * draw_scale(sim, 1, 50);
        return;
    }
    if (!host_is_up(sim, whom))
        return;
    count(sim, FAULT_DISK, whom);
    store_memory_fail_commit(host->store, (struct store_fault){.error = AREG_EIO,
                                                               .commits_before = (uint32_t)draw_between(sim, 0, 3),
                                                               .is_committed_anyway = random_below(&sim->random, 2)});
}

static void strike_full(struct sim *sim)
{
    const uint32_t whom = (uint32_t)random_below(&sim->random, sim->host_count);
    count(sim, FAULT_FULL, whom);
    if (random_below(&sim->random, 4) == 0 && host_is_up(sim, whom))
        store_memory_fail_commit(sim->hosts[whom].store, (struct store_fault){.error = AREG_EFULL});
    else
        store_set_quota(sim->hosts[whom].store, host_stats(&sim->hosts[whom]).used_bytes + draw_scale(sim, 1, 64 << 10),
                        0);
    repair_after(sim, FAULT_FULL, whom, 0, draw_duration(sim, FAULT_FULL));
}

bool nemesis_may_rot(const struct sim *sim, uint32_t number, uint32_t host_index)
{
    const struct sim_config *config = config_of(sim, number);
    const struct voters sound = voters_minus(members_sound(sim, number), members_late(sim, number));
    return has_rotted(config, host_index) || code_spare_count(config->config.code, sound) > 0;
}

/* ---------------------------------------------------------------- dispatch */

void nemesis_strike(struct sim *sim, enum fault fault)
{
    if (sim->nemesis.is_over || !disaster_allows(sim, fault))
        return;
    if (sim->nemesis.is_resting) {
        schedule(sim, fault);
        return;
    }
    switch (fault) {
    case FAULT_PARTITION:
        strike_partition(sim);
        break;
    case FAULT_CLOG:
        strike_clog(sim);
        break;
    case FAULT_CRASH:
    case FAULT_RESTART:
        strike_crash(sim, fault);
        break;
    case FAULT_PAUSE:
        strike_pause(sim);
        break;
    case FAULT_CLIENT:
        strike_client(sim);
        break;
    case FAULT_CLOCK:
        strike_clock(sim);
        break;
    case FAULT_DISK:
        strike_disk(sim);
        break;
    case FAULT_FULL:
        strike_full(sim);
        break;
    case FAULT_ROT:
        if (!rot_strike(sim)) {
            /* The store cannot be corrupted during a write transaction, so retry shortly. */
            sim_push(sim, sim->now_ns + draw_between(sim, 1 * US, 100 * US),
                     (struct event){.kind = EVENT_FAULT, .a = fault});
            return;
        }
        break;
    case FAULT_LOST:
        strike_lost(sim);
        break;
    case FAULT_RECONFIG:
        reconfigurer_strike(sim);
        break;
    case FAULT_RESTORE:
        strike_restore(sim);
        break;
    default:
        CHECK(!"per-message faults are not scheduled");
    }
    schedule(sim, fault);
}

void nemesis_repair(struct sim *sim, enum fault fault, uint32_t whom, uint32_t what)
{
    if (sim->nemesis.is_over)
        return;
    trace(sim, TRACE_REPAIR, fault, whom, 0, 0);
    switch (fault) {
    case FAULT_PARTITION:
        cut_links(sim, whom, -1);
        break;
    case FAULT_CLOG:
        unclog(sim, whom, what);
        break;
    case FAULT_CRASH:
    case FAULT_RESTART:
    case FAULT_DISK:
    case FAULT_RESTORE:
        revive(sim, whom);
        break;
    case FAULT_CLIENT:
        reconfigurer_resume(sim, whom, what);
        break;
    case FAULT_FULL:
        store_set_quota(sim->hosts[whom].store, 0, 0);
        break;
    case FAULT_LOST:
        if (sim->hosts[whom].is_lost && !sim->disaster.has_begun && !sim->hosts[whom].is_off)
            host_renew(sim, whom);
        break;
    default:
        CHECK(!"this class of faults has no repair");
    }
}

/* Whether enough members have joined the configuration, so that it is or may become part of the sequence. */
static bool is_possible(const struct sim *sim, uint32_t number)
{
    const struct sim_config *config = config_of(sim, number);
    return code_is_quorum(config->config.code, QUORUM_WRITE, config->joined);
}

/* Whether the host belongs to a configuration that may still be needed. */
static bool is_member(const struct sim *sim, uint32_t host_index)
{
    for (uint32_t i = 0; i < sim->config_count; i++)
        if (is_needed(sim, i) && sequence_member(config_of(sim, i), host_index) >= 0)
            return true;
    return false;
}

/* Whether the host may stay down permanently, in addition to `others`. If the run has late clients, retired
 * configurations also need enough members to redirect them. */
static bool may_stay_down(const struct sim *sim, uint32_t host_index, const struct host_set *others)
{
    bool is_wanted = false;
    for (uint32_t i = 0; i < sim->config_count; i++) {
        const struct sim_config *config = config_of(sim, i);
        struct voters left = voters_common(members_sound(sim, i), config->joined);
        if (sequence_member(config, host_index) < 0 || !is_needed(sim, i) || !is_possible(sim, i))
            continue;
        is_wanted = true;
        for (unsigned j = 0; j < config->config.member_count; j++)
            if (host_set_has(others, config->hosts[j]))
                voters_remove(&left, j);
        if (code_spare_count(config->config.code, left) <= 0)
            return false;
    }
    return is_wanted;
}

void nemesis_heal(struct sim *sim)
{
    struct nemesis *nemesis = &sim->nemesis;
    nemesis->is_over = true;
    network_heal(sim);
    /* Events delayed by pauses and slow links happen soon, too. */
    sim_hasten(sim, sim->now_ns + sim->weather.delay_max_ns);
    unsigned spared_count = (unsigned)draw_between(sim, 0, tolerance(sim));
    if (sim->options.has_disaster || sim->options.has_tolerance || sim->options.has_machines || !nemesis_has_begun(sim))
        spared_count = 0;
    struct host_set spared = {0};
    const bool discards = !nemesis->keeps_retired && !sim_has_map(sim) && random_below(&sim->random, 2);
    for (uint32_t i = 0; i < sim->host_count; i++) {
        struct sim_host *host = &sim->hosts[i];
        store_memory_fail_commit(host->store, (struct store_fault){.error = AREG_EIO, .commits_before = UINT32_MAX});
        store_set_quota(host->store, 0, 0);
        heartbeats_end_copy(sim, i);
        host->paused_until_ns = 0;
        host->disk_min_ns = 50 * US;
        host->disk_max_ns = 300 * US;
        if (discards && !is_member(sim, i)) {
            if (host_is_up(sim, i))
                host_crash(sim, i);
            continue;
        }
        if (host_is_up(sim, i) || host->is_lost)
            continue;
        if (spared_count > 0 && may_stay_down(sim, i, &spared)) {
            spared_count--;
            host_set_add(&spared, i);
        } else {
            revive(sim, i);
        }
    }
    if (!nemesis->keeps_retired) /* All their old hosts may be gone, so they need current seeds. */
        process_crash_all(sim, sim_has_map(sim) ? sim->options.client_count : 0);
    reconfigurer_heal(sim);
    for (uint32_t i = 0; i < sim->process_count; i++) {
        sim->clients[i].paused_until_ns = 0;
        for (uint32_t j = 0; j < sim->host_count; j++)
            sim_push(sim, sim->now_ns + draw_between(sim, 10 * US, 100 * MS),
                     (struct event){.kind = EVENT_CONNECTION, .a = i, .b = j, .c = host_is_up(sim, j)});
    }
}
