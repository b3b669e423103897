/*
 * The simulated world: random numbers, virtual time, the event loop, and creation from the options and the seed.
 */
#include "sim/inside.h"
#include "sim/reads.h"
#include "sim/study/layout.h"

#include <stdlib.h>
#include <string.h>

/* ---------------------------------------------------------------- random numbers */

uint64_t draw_between(struct sim *sim, uint64_t low, uint64_t high)
{
    return low + random_below(&sim->random, high - low + 1);
}

uint64_t draw_scale(struct sim *sim, uint64_t low, uint64_t high)
{
    CHECK(low > 0 && low <= high && high <= UINT64_MAX / 2);
    /* Choose a power of two, then a uniform value above it: roughly log-uniform, using only integers. */
    unsigned doublings = 1;
    while (low << doublings < high)
        doublings++;
    const uint64_t from = low << random_below(&sim->random, doublings);
    return draw_between(sim, from, 2 * from < high ? 2 * from : high);
}

uint64_t draw_exponential(struct sim *sim, uint64_t mean)
{
    /* A uniform part plus a geometric number of means: roughly exponential. */
    uint64_t drawn = random_below(&sim->random, mean + 1);
    for (int i = 0; i < 19 && random_below(&sim->random, 3) == 0; i++)
        drawn += mean;
    return drawn;
}

bool draw_chance(struct sim *sim, unsigned permyriad)
{
    return permyriad > 0 && random_below(&sim->random, 10000) < permyriad;
}

/* ---------------------------------------------------------------- time */

uint64_t clock_local(const struct sim_clock *clock, uint64_t now_ns)
{
    return (uint64_t)clock->offset_ns + (uint64_t)((unsigned __int128)now_ns * clock->rate / CLOCK_RATE_ONE);
}

uint64_t clock_global(const struct sim_clock *clock, uint64_t local_ns)
{
    if ((__int128)local_ns <= clock->offset_ns)
        return 0;
    const unsigned __int128 scaled = (unsigned __int128)((__int128)local_ns - clock->offset_ns) * CLOCK_RATE_ONE;
    const unsigned __int128 now_ns = (scaled + clock->rate - 1) / clock->rate;
    return now_ns < UINT64_MAX ? (uint64_t)now_ns : UINT64_MAX - 1;
}

void sim_push(struct sim *sim, uint64_t due_ns, struct event event)
{
    event.due_ns = u64_max(due_ns, sim->now_ns);
    event.tie = random_next(&sim->random);
    events_push(&sim->events, event);
}

/* ---------------------------------------------------------------- one event */

/* The end of the pause of the event's process. A time in the past means that the process is running. */
static uint64_t paused_until(const struct sim *sim, const struct event *event)
{
    switch (event->kind) {
    case EVENT_PACKET:
        return event->packet->to_host ? sim->hosts[event->packet->host_index].paused_until_ns
                                      : process_paused_until(sim, event->packet->client_index);
    case EVENT_HOST_WAKE:
    case EVENT_FENCE_WAKE:
    case EVENT_COMMIT:
    case EVENT_READ:
        return sim->hosts[event->a].paused_until_ns;
    case EVENT_CLIENT_WAKE:
    case EVENT_SUBMIT:
    case EVENT_CANCEL:
    case EVENT_CONNECTION:
        return process_paused_until(sim, event->a);
    default:
        return 0;
    }
}

/* A replaced timer that fires sets another one, so the pauses of decided writes would multiply the events. Plain runs
 * keep such timers, because recorded seeds and studies of one pool depend on their events. */
static bool is_replaced(const struct sim *sim, const struct event *timer)
{
    const bool is_plain = sim->options.pool == SIM_POOL_PLAIN && sim->options.roles == SIM_ROLES_OFF &&
                          sim->options.repairs == SIM_REPAIRS_OFF && !fault_is_on(sim, FAULT_RESTORE);
    const bool keeps_timers = is_plain && !sim_has_tenants(sim);
    return !keeps_timers && timer->c != 0 && timer->c != sim->clients[timer->a].timer_count;
}

static void handle(struct sim *sim, const struct event *event)
{
    switch (event->kind) {
    case EVENT_PACKET:
        network_deliver(sim, event->packet);
        break;
    case EVENT_HOST_WAKE:
        sim->hosts[event->a].wake_ns = UINT64_MAX;
        host_wake(sim, event->a);
        break;
    case EVENT_CLIENT_WAKE:
        if (sim->clients[event->a].life == event->b && sim->clients[event->a].engine && !is_replaced(sim, event))
            process_wake(sim, event->a);
        break;
    case EVENT_COMMIT:
        if (sim->hosts[event->a].life == event->b && sim->hosts[event->a].txn && !hardware_holds_commit(sim, event->a))
            host_commit(sim, event->a);
        break;
    case EVENT_READ:
        reads_go_on(sim, event->a, event->b);
        break;
    case EVENT_SUBMIT:
        if (sim->clients[event->a].life == event->b)
            workload_next(sim, event->a);
        break;
    case EVENT_CANCEL:
        if (sim->clients[event->a].life == event->b)
            workload_cancel(sim, event->a, event->c);
        break;
    case EVENT_CONNECTION:
        process_connection(sim, event->a, event->b, event->c);
        break;
    case EVENT_FAULT:
        nemesis_strike(sim, (enum fault)event->a);
        break;
    case EVENT_REPAIR:
        nemesis_repair(sim, (enum fault)event->a, event->b, event->c);
        break;
    case EVENT_FENCE_WAKE:
        heartbeats_wake(sim, event->a, event->b);
        break;
    case EVENT_ADMIN:
        allow_lists_act(sim);
        break;
    case EVENT_SWITCH_OFF:
        editors_switch_off(sim, event->a);
        break;
    case EVENT_CLIENT_CRASH:
        if (sim->clients[event->a].life == event->b && !sim->nemesis.is_over)
            process_crash(sim, event->a);
        break;
    case EVENT_HARDWARE:
        hardware_act(sim, event->a, event->b);
        break;
    case EVENT_STUDY:
        sim->listener->on_event(event->a, event->b, sim->listener->arg);
        break;
    }
}

/* Reschedule an event. Events moved to the same time keep their order, so a pause reorders nothing. */
static void move(struct sim *sim, struct event event, uint64_t due_ns)
{
    event.due_ns = due_ns;
    event.tie = sim->moved_count++;
    events_push(&sim->events, event);
}

void sim_hasten(struct sim *sim, uint64_t latest_ns)
{
    struct timer_heap all = sim->events;
    struct event event;
    sim->events = (struct timer_heap){0};
    while (events_pop(&all, &event)) {
        if (event.due_ns > latest_ns)
            move(sim, event, latest_ns);
        else
            events_push(&sim->events, event);
    }
    events_fini(&all);
}

/* This many events at one instant indicate an endless loop. The end of a pause or of all faults releases far fewer. */
enum { MOMENT_EVENT_MAX = 1000 * 1000 };

bool sim_step(struct sim *sim, uint64_t until_ns)
{
    struct event event;
    if (timer_heap_due_ns(&sim->events) > until_ns || !events_pop(&sim->events, &event))
        return false;
    sim->moment_event_count = event.due_ns > sim->now_ns ? 0 : sim->moment_event_count + 1;
    if (sim->moment_event_count == MOMENT_EVENT_MAX)
        broken(sim, "liveness", "virtual time did not advance during %u events", (unsigned)MOMENT_EVENT_MAX);
    sim->now_ns = event.due_ns;
    const uint64_t paused_ns = paused_until(sim, &event);
    if (paused_ns > sim->now_ns) {
        move(sim, event, paused_ns);
        return true;
    }
    sim->report->event_count++;
    handle(sim, &event);
    monitors_step(sim);
    return true;
}

void sim_pass(struct sim *sim, uint64_t time_ns)
{
    const uint64_t until_ns = sim->now_ns + time_ns;
    while (!sim->is_broken && sim_step(sim, until_ns))
        ;
    if (!sim->is_broken)
        sim->now_ns = until_ns;
}

/* ---------------------------------------------------------------- creation */

static struct code sample_at(unsigned index)
{
    struct code code;
    CHECK(code_parse(code_sample(index), &code) == AREG_OK);
    return code;
}

/*
 * The codes with handoffs are the last samples. Only a run that begins with one draws them, in two of three cases.
 * Runs with a disaster prefer the codes that can be rescued without force.
 */
struct code draw_code(struct sim *sim)
{
    struct code code;
    unsigned count = 0;
    unsigned all_count = 0;
    for (; code_sample(all_count); all_count++)
        count += !code_hands_off(sample_at(all_count));
    if (sim->options.code.n > 0 && code_hands_off(sim->options.code) && random_below(&sim->random, 3) > 0)
        return sample_at((unsigned)draw_between(sim, count, all_count - 1));
    do
        code = sample_at((unsigned)random_below(&sim->random, count));
    while (sim->options.has_disaster && code.k < 3 && random_below(&sim->random, code_counts(code) ? 2 : 6));
    return code;
}

/* Uses its own random numbers, so that a seed gives the same plain run with SIM_POOL_ANY and SIM_POOL_PLAIN. */
static enum sim_pool draw_pool(const struct sim_options *options)
{
    struct random_source random = {.state = ~options->seed};
    const bool can_begin = options->code.n == 0 || code_can_decide(options->code);
    const bool can_switch = !options->has_faults || options->faults >> FAULT_RECONFIG & 1;
    if (options->pool != SIM_POOL_ANY && options->pool != SIM_POOL_NOT_PLAIN)
        return options->pool;
    if ((random_below(&random, options->has_disaster ? 2 : 4) > 0 && options->pool == SIM_POOL_ANY) ||
        (!can_begin && !can_switch))
        return SIM_POOL_PLAIN;
    return can_switch && (!can_begin || random_below(&random, 2)) ? SIM_POOL_SWITCHED : SIM_POOL_DECIDED;
}

/* This also uses its own random numbers, so the other runs are the same as with SIM_ROLES_OFF. */
static enum sim_roles draw_roles(const struct sim_options *options)
{
    struct random_source random = {.state = options->seed ^ UINT64_C(0x726f6c6573)};
    if (options->roles != SIM_ROLES_ANY)
        return options->roles;
    return random_below(&random, 4) == 0 ? SIM_ROLES_ON : SIM_ROLES_OFF;
}

static enum sim_repairs draw_repairs(const struct sim_options *options)
{
    struct random_source random = {.state = options->seed ^ UINT64_C(0x726570616972)};
    if (options->repairs != SIM_REPAIRS_ANY)
        return options->repairs;
    return random_below(&random, 3) == 0 ? SIM_REPAIRS_ON : SIM_REPAIRS_OFF;
}

/* Half of the runs with copies leave out the faults that delay numbers, so that their time can be checked. */
static uint32_t draw_restores(const struct sim_options *options, uint32_t faults)
{
    struct random_source random = {.state = options->seed ^ UINT64_C(0x636f70696573)};
    faults &= ~(UINT32_C(1) << FAULT_RESTORE);
    if (options->restores == SIM_RESTORES_OFF || (options->restores == SIM_RESTORES_ANY && random_below(&random, 4)))
        return faults;
    return (random_below(&random, 2) ? numbers_calm_faults(faults) : faults) | UINT32_C(1) << FAULT_RESTORE;
}

static void draw_shards(struct sim_options *options)
{
    struct random_source random = {.state = options->seed ^ UINT64_C(0x736861726473)};
    if (options->shards == SIM_SHARDS_ANY)
        options->shards = random_below(&random, 4) == 0 ? SIM_SHARDS_MANY : SIM_SHARDS_GIVEN;
    const bool is_many = options->shards == SIM_SHARDS_MANY;
    if (options->pool_count == 0)
        options->pool_count = is_many && random_below(&random, 2) ? 2 + (unsigned)random_below(&random, 2) : 1;
    if (options->shard_count == 0)
        options->shard_count = is_many ? 1 + (options->pool_count == 1) + (unsigned)random_below(&random, 3) : 1;
    CHECK(options->pool_count <= SIM_POOL_MAX);
    CHECK(!options->has_disaster || (options->pool_count == 1 && options->shard_count == 1));
}

static void draw_map(struct sim_options *options)
{
    struct random_source random = {.state = options->seed ^ UINT64_C(0x6d6170)};
    const bool can_change = !options->has_faults || options->faults >> FAULT_RECONFIG & 1;
    if (options->map == SIM_MAP_ANY)
        options->map = can_change && random_below(&random, 5) == 0 ? SIM_MAP_ON : SIM_MAP_OFF;
    if (options->map == SIM_MAP_OFF)
        return;
    CHECK(!options->has_disaster);
    options->repairs = SIM_REPAIRS_ON;
    options->shards = SIM_SHARDS_MANY;
    if (options->reconfigurer_count == 0)
        options->reconfigurer_count = 1 + (unsigned)random_below(&random, 3);
    if (options->editor_count == 0)
        options->editor_count =
            options->reconfigurer_count - (options->reconfigurer_count > 1 && random_below(&random, 3));
    if (options->client_count == 0)
        options->client_count = 2 + (unsigned)random_below(&random, 5);
    if (options->op_count == 0)
        options->op_count = 100 + (unsigned)random_below(&random, 500);
    if (!options->has_spares && options->spare_count == 0)
        options->spare_count =
            (unsigned)u64_min(1 + random_below(&random, SIM_SPARE_MAX), SIM_HOST_MAX - options->host_count);
}

/* Transactions need all shards to be transactional, which switches would reach late or never. */
static void draw_transactions(struct sim_options *options)
{
    struct random_source random = {.state = options->seed ^ UINT64_C(0x74786e73)};
    if (!options->has_ttls || options->transactions == SIM_CALLS_ANY)
        options->transactions = options->has_ttls && random_below(&random, 3) == 0 ? SIM_CALLS_ON : SIM_CALLS_OFF;
    if (options->transactions == SIM_CALLS_OFF)
        return;
    if (options->pool == SIM_POOL_NOT_PLAIN && (options->code.n == 0 || code_can_decide(options->code)))
        options->pool = SIM_POOL_DECIDED;
    if (options->shard_count == 0 && !options->has_disaster)
        options->shard_count = 1 + (unsigned)random_below(&random, 4);
    if (options->client_count == 0)
        options->client_count = 2 + (unsigned)random_below(&random, 5);
    if (options->depth == 0) /* A client has one call at a time, so its other operations go to other keys. */
        options->depth = 1 + (random_below(&random, 8) == 0);
    if (options->op_count == 0)
        options->op_count = 100 + (unsigned)random_below(&random, 300);
}

static void draw_objects(struct sim_options *options)
{
    struct random_source random = {.state = options->seed ^ UINT64_C(0x6f626a73)};
    if (options->objects == SIM_OBJECTS_OFF)
        return;
    CHECK(!options->has_disaster && !options->has_ttls && (options->code.n == 0 || code_can_decide(options->code)));
    options->pool = SIM_POOL_DECIDED;
    options->is_transactional = true;
    options->map = SIM_MAP_ON;
    options->watchers = SIM_CALLS_OFF;
    options->depth = 1;
    if (!options->has_faults && random_below(&random, 2)) { /* Without changes, a run has time for many more calls. */
        options->has_faults = true;
        options->faults = (uint32_t)random_next(&random) & ((UINT32_C(1) << FAULT_RECONFIG) - 1);
        options->has_spares = true;
    }
    options->pool_count = options->pool_count ? options->pool_count : 1;
    options->shard_count = options->shard_count ? options->shard_count : 1;
    options->key_count = options->key_count ? options->key_count : 1;
    if (options->client_count == 0)
        options->client_count = 3 + (unsigned)random_below(&random, 4);
    if (options->op_count == 0)
        options->op_count = 100 + (unsigned)random_below(&random, 300);
}

/* Late reads matter most for fragments outside their records. */
static void draw_late_reads(struct sim_options *options)
{
    struct random_source random = {.state = options->seed ^ UINT64_C(0x6c617465)};
    if (options->late_reads == SIM_CALLS_ANY)
        options->late_reads = random_below(&random, 6) == 0 ? SIM_CALLS_ON : SIM_CALLS_OFF;
    if (options->late_reads == SIM_CALLS_ON && options->value_bytes_max == 0)
        options->value_bytes_max = 16 << 10;
}

static void draw_options(struct sim *sim)
{
    struct sim_options *options = &sim->options;
    draw_late_reads(options);
    draw_objects(options);
    draw_transactions(options);
    options->pool = draw_pool(options);
    options->roles = draw_roles(options);
    draw_map(options);
    draw_shards(options);
    options->repairs = options->has_disaster ? SIM_REPAIRS_ON : draw_repairs(options);
    while (options->code.n == 0 || (options->pool == SIM_POOL_DECIDED && !code_can_decide(options->code)))
        options->code = draw_code(sim);
    if (options->host_count == 0)
        options->host_count = options->code.n + (options->pool_count > 1 ? (unsigned)draw_between(sim, 0, 2) : 0);
    if (!options->has_delta)
        options->delta = (unsigned)draw_between(sim, 0, 8);
    if (options->client_count == 0)
        options->client_count = (unsigned)draw_scale(sim, options->roles == SIM_ROLES_ON ? 3 : 1, 20);
    if (options->depth == 0)
        options->depth = (unsigned)draw_scale(sim, 1, 4);
    if (options->key_count == 0)
        options->key_count = (unsigned)draw_scale(sim, 1, 8) + (options->pool_count * options->shard_count > 1 ? 4 : 0);
    if (options->op_count == 0)
        options->op_count = (uint32_t)draw_scale(sim, 100, 2000);
    if (options->value_bytes_max == 0)
        options->value_bytes_max = (uint32_t)draw_scale(sim, 16, 64 << 10);
    if (!options->has_faults)
        options->faults =
            draw_restores(options, (uint32_t)random_next(&sim->random) & FAULTS_ALL) |
            (options->reconfigurer_count || options->pool == SIM_POOL_SWITCHED ? UINT32_C(1) << FAULT_RECONFIG : 0);
    if (options->late_reads == SIM_CALLS_ON && !options->has_faults)
        options->faults |= UINT32_C(1) << FAULT_DISK;
    if (sim_has_map(sim) && !options->objects)
        options->faults |= UINT32_C(1) << FAULT_RECONFIG;
    if (options->has_disaster)
        options->faults |= UINT32_C(1) << FAULT_RECONFIG | UINT32_C(1) << FAULT_RESTORE;
    if (!(options->faults >> FAULT_RECONFIG & 1) && !sim_has_map(sim)) {
        options->reconfigurer_count = 0;
    } else {
        const unsigned host_max = options->has_disaster ? SIM_DISASTER_HOST_MAX : SIM_HOST_MAX;
        const unsigned spare_max = (unsigned)u64_min(host_max - options->host_count, SIM_SPARE_MAX);
        if (options->reconfigurer_count == 0)
            options->reconfigurer_count = (unsigned)draw_between(sim, 1, 3);
        if (!options->has_spares && options->spare_count == 0)
            options->spare_count = (unsigned)draw_between(sim, 0, spare_max);
    }
    CHECK(options->host_count >= options->code.n && options->host_count + options->spare_count <= SIM_HOST_MAX);
    CHECK(options->client_count <= SIM_CLIENT_MAX && options->key_count <= SIM_KEY_MAX);
    CHECK(options->reconfigurer_count <= SIM_RECONFIGURER_MAX);
}

/* A further pool has its own code and hosts. */
static void draw_pool_after(struct sim *sim, unsigned position)
{
    const struct sim_options *options = &sim->options;
    struct cluster *cluster = &sim->cluster;
    struct pool *pool = &cluster->pools[position];
    const uint64_t first = random_below(&sim->random, options->host_count);
    const unsigned count_max = (SHARD_COUNT_MAX - options->shard_count) / (options->pool_count - 1);
    pool->code = draw_code(sim);
    pool->kind =
        options->pool != SIM_POOL_PLAIN && random_below(&sim->random, 4) > 0 ? sim_decided_kind(options) : POOL_PLAIN;
    if (pool->code.n > options->host_count)
        pool->code = options->code;
    if (pool->kind >= POOL_DECIDED && !code_can_decide(pool->code))
        pool->code = code_plain(pool->code.n, 1);
    pool->delta = (uint16_t)draw_between(sim, 0, 8);
    pool->shard_count = (uint16_t)draw_between(sim, 1, u64_min(options->shard_count, count_max));
    for (unsigned i = 0; i < pool->code.n; i++)
        pool->member_hosts[i] = (uint8_t)((first + i) % options->host_count);
}

static unsigned pool_of_key(const struct sim_layout *layout, uint32_t key_index)
{
    unsigned pool = 0;
    for (; key_index >= layout->key_counts[pool]; pool++)
        key_index -= layout->key_counts[pool];
    return pool;
}

static void name_keys(struct sim *sim, const struct sim_layout *layout)
{
    for (; sim->key_count < sim->options.key_count; sim->key_count++) {
        struct sim_key *key = &sim->keys[sim->key_count];
        const unsigned pool = layout ? pool_of_key(layout, sim->key_count) : sim->key_count % sim->cluster.pool_count;
        const int used = pool ? snprintf(key->text, sizeof key->text, "g%u/", pool) : 0;
        key->text_bytes =
            (uint32_t)(used + snprintf(key->text + used, sizeof key->text - (size_t)used, "k%u", sim->key_count));
        key->written_ns = UINT64_MAX;
    }
}

static void found_cluster(struct sim *sim, const struct sim_layout *layout)
{
    struct cluster *cluster = &sim->cluster;
    struct pool *pool = &cluster->pools[0];
    char why[CLUSTER_WHY_BYTES];
    snprintf(cluster->name, sizeof cluster->name, "sim");
    snprintf(pool->name, sizeof pool->name, "default");
    cluster->host_count = (uint16_t)sim->options.host_count;
    cluster->pool_count = (uint16_t)sim->options.pool_count;
    pool->code = sim->options.code;
    pool->delta = (uint16_t)sim->options.delta;
    pool->kind = sim->options.pool == SIM_POOL_DECIDED ? sim_decided_kind(&sim->options) : POOL_PLAIN;
    pool->shard_count = (uint16_t)sim->options.shard_count;
    for (unsigned i = 0; i < sim->options.host_count; i++) {
        struct cluster_host *host = &cluster->hosts[i];
        host->id = sim->hosts[i].id;
        memcpy(host->address, sim->hosts[i].address, sizeof host->address);
        machines_name_rack(sim, i, host->rack);
        if (i < sim->options.code.n)
            pool->member_hosts[i] = (uint8_t)i;
    }
    for (unsigned i = 1; i < cluster->pool_count; i++) {
        struct pool *further = &cluster->pools[i];
        if (layout)
            *further = *pool;
        else
            draw_pool_after(sim, i);
        snprintf(further->name, sizeof further->name, "g%u", i);
        snprintf(further->prefix, sizeof further->prefix, "g%u/", i);
    }
    CHECK(cluster_settle(cluster, why) == AREG_OK);
}

/* With reconfigurers, clients pause longer, because changes take longer than reads and writes. So do fences. */
static uint64_t draw_think(struct sim *sim)
{
    if (sim->options.objects)
        return draw_scale(sim, 100 * US, 200 * MS);
    if (sim_has_map(sim)) /* The run must last long enough for one rebalancer to take over from another. */
        return draw_scale(sim, 2 * SECOND, 60 * SECOND) * sim->options.client_count * sim->options.depth /
                   sim->options.op_count +
               1;
    if (sim->options.reconfigurer_count > 0 || fault_is_on(sim, FAULT_RESTORE))
        return draw_scale(sim, 100 * US, 100 * MS);
    return random_below(&sim->random, 2) ? draw_scale(sim, 10 * US, 20 * MS) : 0;
}

struct sim *sim_create(const struct sim_options *options, struct sim_report *report)
{
    return sim_create_laid_out(options, NULL, report);
}

struct sim *sim_create_laid_out(const struct sim_options *options, const struct sim_layout *layout,
                                struct sim_report *report)
{
    struct sim *sim = calloc(1, sizeof *sim);
    CHECK(sim != NULL);
    *report = (struct sim_report){.latency_min_ns = UINT64_MAX};
    sim->report = report;
    sim->options = *options;
    sim->random.state = options->seed;
    sim->now_ns = SECOND;
    draw_options(sim);
    report->drawn = sim->options;
    sim->op_count_max = sim->options.has_disaster ? sim->options.op_count / 4 : sim->options.op_count;
    /* Small enough in some runs that hosts are busy now and then. */
    sim->queue_max = (unsigned)draw_scale(sim, 1, 1024);
    sim->host_count = sim->options.host_count + sim->options.spare_count;
    sim->process_count = sim->options.client_count;
    sim->maps.founding = CONFIG_NONE;
    report->maps.runs = sim_has_map(sim);
    report->roles.runs = sim->options.roles == SIM_ROLES_ON;
    if (sim->options.reconfigurer_count > 0 || sim->options.roles == SIM_ROLES_ON || options->has_ttls ||
        sim->options.repairs == SIM_REPAIRS_ON || sim->options.faults >> FAULT_RESTORE & 1)
        sim->process_count += sim->options.reconfigurer_count + sim->host_count;
    report->machines.runs = sim->options.has_machines;
    if (sim->options.has_machines) {
        sim->process_count += sim->host_count;
        machines_lay_out(sim);
    }
    sim->links = calloc(sim->process_count * (size_t)sim->host_count, sizeof *sim->links);
    CHECK(sim->links != NULL);
    for (unsigned i = 0; i < sim->process_count * sim->host_count; i++)
        sim->links[i].slowness = 16;
    sim->reply_writer = packet_writer_create();
    sim->fence_writer = packet_writer_create();
    CHECK(sim->reply_writer != NULL && sim->fence_writer != NULL);
    for (uint32_t i = 0; i < sim->host_count; i++) {
        sim->writers[i] = packet_writer_create();
        CHECK(sim->writers[i] != NULL);
        host_init(sim, i);
    }
    found_cluster(sim, layout);
    name_keys(sim, layout);
    transactions_name_keys(sim);
    sequence_init(sim);
    nemesis_init(sim);
    access_init(sim);
    if (!options->has_disaster)
        allow_lists_init(sim);
    if (sim->options.transactions == SIM_CALLS_ON || options->objects ||
        (options->calls != SIM_CALLS_OFF && !options->has_disaster && sim->options.pool != SIM_POOL_PLAIN &&
         (random_below(&sim->random, 3) == 0 || options->calls == SIM_CALLS_ON)))
        sim->calls = calls_create(sim);
    if (options->has_ttls)
        sim->expiry = expiry_create(sim);
    watching_init(sim);
    for (uint32_t i = 0; i < sim->host_count; i++)
        host_start(sim, i);
    for (uint32_t i = 0; i < sim->options.client_count + sim->options.reconfigurer_count; i++) {
        sim->clients[i].clock = (struct sim_clock){.rate = CLOCK_RATE_ONE};
        sim->clients[i].think_ns = draw_think(sim);
        process_start(sim, i);
    }
    return sim;
}

void sim_destroy(struct sim *sim)
{
    for (size_t i = 0; i < sim->held_count; i++)
        transit_free(sim->held[i]);
    free(sim->held);
    events_fini(&sim->events);
    watching_fini(sim);
    for (uint32_t i = 0; i < sim->process_count; i++) {
        editor_stop(sim, i);
        connection_drop(sim, i);
        client_destroy(sim->clients[i].engine);
    }
    reconfigurer_fini(sim);
    transactions_fini(sim);
    ledger_fini(sim->objects);
    calls_free(sim->calls);
    free(sim->expiry);
    for (uint32_t i = 0; i < sim->host_count; i++) {
        host_fini(sim, i);
        packet_writer_destroy(sim->writers[i]);
    }
    packet_writer_destroy(sim->reply_writer);
    packet_writer_destroy(sim->fence_writer);
    allow_unref(sim->allow_lists.file);
    for (uint32_t i = 0; i < sim->key_count; i++)
        free(sim->keys[i].chain.versions);
    maps_fini(&sim->maps);
    fates_fini(&sim->losses.fates);
    names_fini(&sim->names);
    sequence_fini(sim);
    free(sim->links);
    free(sim->ops);
    free(sim);
}
