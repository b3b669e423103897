#include "sim/machines/machines.h"

#include "sim/disaster/audit.h"
#include "sim/inside.h"

enum { ROUND_COUNT = 16, DRAWN_HOST_MAX = 12 };

/* ---------------------------------------------------------------- the cluster */

static struct code draw_first_code(struct random_source *random)
{
    static const char *const CODES[] = {"repl:3", "repl:3", "repl:5", "rs:5,3", "rs:6,2",
                                        "ec:2+1", "ec:2+1", "ec:3+2", "ec:4+2", "ec:4+2"};
    struct code code;
    CHECK(code_parse(CODES[random_below(random, sizeof CODES / sizeof CODES[0])], &code) == AREG_OK);
    return code;
}

/* A third of the runs have no fault that makes a sound host look down, so that the rebuild's choice can be checked. */
static uint32_t draw_faults(struct random_source *random, const struct sim_options *options)
{
    const uint32_t often = (uint32_t)random_next(random);
    const uint32_t faults = often & ((uint32_t)random_next(random) | UINT32_C(1) << FAULT_FULL) & FAULTS_ALL;
    return (random_below(random, 3) == 0 ? faults & ~FAULTS_DECEPTIVE : faults) |
           (uint32_t)(options->restores == SIM_RESTORES_ON) << FAULT_RESTORE;
}

struct sim_options machines_shape(struct sim_options options)
{
    struct random_source random = {.state = options.seed ^ UINT64_C(0x6d616368696e65)};
    if (options.code.n == 0)
        options.code = draw_first_code(&random);
    if (options.host_count == 0 && random_below(&random, 8) > 0 && options.code.n < DRAWN_HOST_MAX)
        options.host_count =
            options.code.n + 1 + (unsigned)random_below(&random, u64_min(6, DRAWN_HOST_MAX - options.code.n));
    if (options.host_count == 0)
        options.host_count = options.code.n;
    if (!options.has_faults)
        options.faults = draw_faults(&random, &options);
    options.has_faults = true;
    options.faults = (options.faults | UINT32_C(1) << FAULT_RECONFIG) & ~(UINT32_C(1) << FAULT_LOST);
    options.map = SIM_MAP_ON;
    options.roles = SIM_ROLES_OFF;
    options.has_spares = true;
    options.reconfigurer_count = (unsigned)u64_max(options.reconfigurer_count, 2); /* The last one runs `status`. */
    options.editor_count = options.reconfigurer_count;
    options.pool_count = options.pool_count ? options.pool_count : 1 + (random_below(&random, 5) == 0);
    options.shard_count = options.shard_count ? options.shard_count : 2 + (unsigned)random_below(&random, 3);
    options.client_count = options.client_count ? options.client_count : 3;
    options.key_count = options.key_count ? options.key_count : 12;
    options.op_count = options.op_count ? options.op_count : 12 * ROUND_COUNT;
    return options;
}

/* The first pool begins on the first hosts. In one run of five these share machines, as after an upgrade. */
void machines_lay_out(struct sim *sim)
{
    struct sim_machines *machines = &sim->machines;
    const uint32_t count_max = (uint32_t)u64_min(sim->host_count, MACHINE_COUNT_MAX);
    machines->count = (uint32_t)draw_between(sim, u64_min(3, count_max), count_max);
    machines->count = random_below(&sim->random, 3) == 0 ? (uint32_t)u64_min(3, count_max) : machines->count;
    if (random_below(&sim->random, 2))
        machines->rack_count = (uint32_t)u64_min(draw_between(sim, 2, 4), machines->count);
    const uint64_t dice = random_below(&sim->random, 5);
    const uint32_t count = machines->count;
    CHECK(count > 0);
    for (uint32_t i = 0; i < sim->host_count; i++) {
        struct sim_hardware *hardware = &sim->hosts[i].hardware;
        hardware->machine = dice == 0 ? i * count / sim->host_count : i % count;
        if (dice == 1 && i >= count)
            hardware->machine = (uint32_t)draw_between(sim, 0, count - 1);
        hardware->rack = machines->rack_count ? 1 + hardware->machine % machines->rack_count : 0;
    }
}

void machines_name_rack(const struct sim *sim, uint32_t host_index, char rack[HOST_ID_BYTES_MAX + 1])
{
    rack[0] = 0;
    if (sim->hosts[host_index].hardware.rack)
        snprintf(rack, HOST_ID_BYTES_MAX + 1, "r%u", sim->hosts[host_index].hardware.rack);
}

struct host_set machines_domain(const struct sim *sim, enum domain_kind kind, uint32_t host_index)
{
    const struct sim_hardware *own = &sim->hosts[host_index].hardware;
    struct host_set hosts = {0};
    for (uint32_t i = 0; i < sim->host_count; i++) {
        const struct sim_hardware *other = &sim->hosts[i].hardware;
        if (other->machine == own->machine || (kind == DOMAIN_RACK && own->rack && other->rack == own->rack))
            host_set_add(&hosts, i);
    }
    return hosts;
}

/* ---------------------------------------------------------------- the run */

/* Without faults, an admin founds the map, turns the rebuild on, and mostly lets the pools use all hosts. */
static void deploy(struct sim *sim)
{
    const struct weather weather = sim->weather;
    sim->weather.loss_permyriad = sim->weather.corrupt_permyriad = 0;
    sim->nemesis.is_resting = true;
    workload_allow(sim, 0);
    while (!nemesis_has_begun(sim) && !sim->is_broken)
        sim_pass(sim, 100 * MS);
    editors_require(sim, (struct sim_edit){.kind = EDIT_AUTO_REBUILD, .number = (uint32_t)draw_between(sim, 10, 20)});
    const bool pauses = random_below(&sim->random, 4) == 0; /* so that `status` sees shards that are not as wanted */
    if (pauses)
        editors_require(sim, (struct sim_edit){.kind = EDIT_PAUSE});
    for (unsigned i = 0; i < sim->cluster.pool_count; i++)
        if (random_below(&sim->random, 8) > 0)
            editors_require(sim, (struct sim_edit){.kind = EDIT_SPREAD, .pool = sim->cluster.pools[i]});
    if (pauses) {
        audit_run(sim);
        editors_require(sim, (struct sim_edit){.kind = EDIT_RESUME});
    }
    sim->nemesis.is_resting = false;
    sim->weather = weather;
}

void machines_run_under_faults(struct sim *sim)
{
    deploy(sim);
    /* The other faults are rarer than usual, since these runs are long. Only one run in three has a busy admin. */
    for (unsigned fault = 0; fault < FAULT_COUNT; fault++)
        sim->nemesis.pace_ns[fault] = u64_max(sim->nemesis.pace_ns[fault], draw_scale(sim, 500 * MS, 20 * SECOND));
    if (random_below(&sim->random, 3) > 0)
        sim->nemesis.pace_ns[FAULT_RECONFIG] = 3600 * SECOND;
    monitors_begin(sim);
    hardware_begin(sim);
    for (unsigned i = 0; i < ROUND_COUNT && !sim->is_broken; i++) {
        workload_allow(sim, (sim->options.op_count + i) / ROUND_COUNT);
        sim_pass(sim, draw_between(sim, 100 * MS, 10 * SECOND));
        audit_run(sim);
        rebuilds_check_copies(sim);
    }
    if (!sim->is_broken) {
        hardware_calm_down(sim);
        nemesis_heal(sim);
        rebuilds_await(sim);
    }
    monitors_end(sim);
    if (!sim->is_broken)
        hardware_mend(sim);
}
