#include "sim/disaster/tolerance.h"

#include "sim/disaster/audit.h"
#include "sim/fragments.h"
#include "sim/inside.h"

/* Under faults, hosts may need this long to register, and an admin to found the map. */
#define PATIENCE_NS (10 * SECOND)
/* Several of a client's longest waits, with its clock at half speed. */
#define READ_NS (60 * SECOND)

enum { ROUND_COUNT = 24 };

/** Faults that outlast those of the nemesis, and so meet changes and scrubs. */
struct hardship {
    uint64_t quota_bytes[SIM_HOST_MAX]; /* 0: none */
    uint32_t stopped;                   /* a host, or PROCESS_NONE */
};

struct sim_options tolerance_shape(struct sim_options options)
{
    struct random_source random = {.state = options.seed ^ UINT64_C(0x6175646974)};
    if (options.code.n == 0 && random_below(&random, 4) > 0)
        options.code = random_below(&random, 2) ? code_handing_off(3, 2) : code_handing_off(5, 3);
    if (options.map == SIM_MAP_ANY)
        options.map = random_below(&random, 3) == 0 ? SIM_MAP_ON : SIM_MAP_OFF;
    if (!options.has_faults) {
        options.faults = UINT32_C(1) << FAULT_FULL | UINT32_C(1) << FAULT_ROT;
        for (unsigned fault = 0; fault < FAULT_COUNT; fault++)
            options.faults |= (uint32_t)(random_below(&random, 4) == 0) << fault;
        options.faults |= (uint32_t)(options.restores == SIM_RESTORES_ON) << FAULT_RESTORE;
    }
    options.has_faults = true;
    /* The nemesis takes disks as the code allows, which is too many beside hollow handoffs. */
    options.faults = (options.faults | UINT32_C(1) << FAULT_RECONFIG) & ~(UINT32_C(1) << FAULT_LOST);
    options.repairs = SIM_REPAIRS_ON;
    options.reconfigurer_count = (unsigned)u64_max(options.reconfigurer_count, 2); /* The last one runs `status`. */
    options.editor_count = options.map == SIM_MAP_ON ? options.reconfigurer_count : 0;
    options.client_count = options.client_count ? options.client_count : 3;
    options.key_count = options.key_count ? options.key_count : 12;
    options.op_count = options.op_count ? options.op_count : 6 * ROUND_COUNT;
    return options;
}

/* ---------------------------------------------------------------- the loss of hosts */

static bool has_unknown_rot(struct sim *sim, uint32_t key_index)
{
    const struct sequence *sequence = sim->keys[key_index].sequence;
    for (uint32_t i = sequence->base; i < sequence->count; i++) {
        const uint32_t number = sequence->numbers[i];
        for (unsigned j = 0; j < sim->configs[number]->config.member_count; j++) {
            const struct held_tags tags = fragments_of_member(sim, number, j, sim_key_name(sim, key_index));
            for (const struct held_tag *held = tags.at; held < tags.at + tags.count; held++)
                if (voters_minus(held->rotten, held->marked).bits)
                    return true;
        }
    }
    return false;
}

/* It grows when a change is installed or finalized. An earlier `status` does not speak for the shard after that. */
static uint32_t progress_of(const struct sequence *sequence)
{
    return sequence ? sequence->base + sequence->count : 0;
}

static void destroy_hosts(struct sim *sim, const struct audit_result *allowed)
{
    sim->losses.has_struck = true;
    for (int count = 0; count < allowed->tolerance;) {
        const uint32_t host_index = (uint32_t)random_below(&sim->random, sim->host_count);
        if (!host_set_has(&allowed->hosts, host_index) || sim->hosts[host_index].is_lost)
            continue;
        trace_note(sim, "%s is destroyed", host_name(sim, host_index));
        if (host_is_up(sim, host_index))
            host_crash(sim, host_index);
        sim->hosts[host_index].is_lost = true;
        sim->report->audits.hosts_destroyed++;
        count++;
    }
    for (uint32_t i = 0; i < sim->host_count; i++) /* A read may have to write its value back. */
        store_set_quota(sim->hosts[i].store, 0, 0);
    process_crash_all(sim, 0);
}

/* The usual checks judge the value. */
static enum areg_error read_register(struct sim *sim, uint32_t key_index)
{
    pools_turn_to(sim, 0, key_index);
    const uint32_t op_index = workload_submit(
        sim, 0, &(struct op_request){.kind = CLIENT_GET, .key_index = key_index, .timeout_ns = READ_NS});
    while (!sim->is_broken && !sim->ops[op_index].has_ended && sim_step(sim, UINT64_MAX))
        continue;
    return sim->ops[op_index].error == AREG_ENOTFOUND ? AREG_OK : sim->ops[op_index].error;
}

/* Without faults: destroy as many hosts as `status` allows, and use all registers and the map on the others. */
static void try_the_loss(struct sim *sim)
{
    uint32_t progress[SIM_KEY_MAX] = {0}; /* 0: the key is not read */
    const struct sequence *map = maps_is_founded(sim) ? sequence_find_shard(sim, MAP_SHARD) : NULL;
    const uint32_t map_progress = progress_of(map);
    for (uint32_t i = 0; i < sim->key_count; i++)
        if (!sim->keys[i].has_intents && !has_unknown_rot(sim, i))
            progress[i] = progress_of(sim->keys[i].sequence);
    const struct audit_result allowed = audit_run(sim);
    if (allowed.tolerance <= 0 || sim->is_broken)
        return;
    destroy_hosts(sim, &allowed);
    if (map && editors_run(sim, &(struct sim_edit){.kind = EDIT_PAUSE}) != AREG_OK) {
        if (progress_of(map) == map_progress)
            broken(sim, "tolerance", "the map cannot be edited after the loss of %d, which status has allowed: %.200s",
                   allowed.tolerance, sim->editors[0].detail);
        return;
    }
    for (uint32_t i = 0; i < sim->key_count && !sim->is_broken; i++) {
        const struct sequence *sequence = sim->keys[i].sequence;
        if (progress[i] == 0 || progress[i] != progress_of(sequence) || sequence->is_dropped)
            continue;
        const enum areg_error error = read_register(sim, i);
        sim->report->audits.values_read += !error;
        if (error && progress[i] == progress_of(sequence))
            broken(sim, "tolerance", "a read of %s ends with %s after the loss of %d, which status has allowed",
                   sim->keys[i].text, error_name(error), allowed.tolerance);
    }
}

/* ---------------------------------------------------------------- long faults */

static void start_if_down(struct sim *sim, uint32_t host_index)
{
    nemesis_repair(sim, FAULT_CRASH, host_index, 0);
}

static void found_in_outage(struct sim *sim)
{
    const unsigned tolerance = code_tolerance(sim->options.code);
    const uint64_t first = random_below(&sim->random, sim->options.host_count);
    trace_note(sim, "the map is founded during an outage");
    for (uint64_t i = tolerance > 0 ? draw_between(sim, 1, tolerance) : 0; i > 0; i--)
        host_crash(sim, (uint32_t)((first + i) % sim->options.host_count));
    editor_begin(sim, sim->options.client_count, &(struct sim_edit){.kind = EDIT_NOTHING}, PATIENCE_NS);
    for (const uint64_t until_ns = sim->now_ns + PATIENCE_NS;
         sim->editors[0].job && !sim->is_broken && sim_step(sim, until_ns);)
        continue;
    for (uint32_t i = 0; i < sim->options.host_count; i++)
        start_if_down(sim, i);
    sim_pass(sim, draw_scale(sim, 10 * MS, 5 * SECOND));
    audit_run(sim);
}

static void begin(struct sim *sim)
{
    workload_allow(sim, 0);
    sim->nemesis.is_resting = true;
    for (const uint64_t until_ns = sim->now_ns + PATIENCE_NS;
         !nemesis_has_begun(sim) && !sim->is_broken && sim->now_ns < until_ns;)
        sim_pass(sim, 100 * MS);
    if (sim_has_map(sim) && random_below(&sim->random, 2))
        found_in_outage(sim);
    sim->nemesis.is_resting = false;
}

/* The end of a fault of the class `full` takes any quota away. */
static void set_quotas(struct sim *sim, const struct hardship *hardship)
{
    for (uint32_t i = 0; i < sim->host_count; i++)
        store_set_quota(sim->hosts[i].store, hardship->quota_bytes[i], 0);
}

static void toggle_quota(struct sim *sim, struct hardship *hardship, uint32_t host_index)
{
    uint64_t *quota_bytes = &hardship->quota_bytes[host_index];
    *quota_bytes = *quota_bytes ? 0 : host_stats(&sim->hosts[host_index]).used_bytes + draw_scale(sim, 1, 16 << 10);
    trace_note(sim, "%s %s", host_name(sim, host_index), *quota_bytes ? "stays full" : "has room again");
    sim->report->fault_counts[FAULT_FULL] += *quota_bytes > 0;
}

static void toggle_outage(struct sim *sim, struct hardship *hardship, uint32_t host_index)
{
    if (hardship->stopped != PROCESS_NONE) {
        start_if_down(sim, hardship->stopped);
        hardship->stopped = PROCESS_NONE;
    } else if (host_is_up(sim, host_index)) {
        host_crash(sim, host_index);
        hardship->stopped = host_index;
    }
}

static void vary(struct sim *sim, struct hardship *hardship)
{
    const uint32_t host_index = (uint32_t)random_below(&sim->random, sim->host_count);
    const uint64_t dice = random_below(&sim->random, 8);
    if (dice < 3 && fault_is_on(sim, FAULT_FULL))
        toggle_quota(sim, hardship, host_index);
    else if (dice == 3 || (dice == 4 && hardship->stopped != PROCESS_NONE))
        toggle_outage(sim, hardship, host_index);
    else if (dice > 4 && host_is_up(sim, host_index))
        reports_ask_task(sim, host_index, TASK_SCRUB);
    set_quotas(sim, hardship);
}

bool tolerance_run_under_faults(struct sim *sim)
{
    struct hardship hardship = {.stopped = PROCESS_NONE};
    begin(sim);
    /* Between two changes, there must be time for writes and their handoffs. */
    sim->nemesis.pace_ns[FAULT_RECONFIG] = draw_scale(sim, 200 * MS, 4 * SECOND);
    sim->nemesis.pace_ns[FAULT_FULL] *= 16;
    for (unsigned i = 0; i < ROUND_COUNT && !sim->is_broken; i++) {
        vary(sim, &hardship);
        workload_allow(sim, (sim->options.op_count + i) / ROUND_COUNT);
        sim_pass(sim, draw_scale(sim, 10 * MS, SECOND));
        audit_run(sim);
    }
    if (sim->is_broken || random_below(&sim->random, 2))
        return true;
    sim->is_submitting = false;
    nemesis_heal(sim);
    set_quotas(sim, &hardship);
    watching_end(sim);
    process_crash_all(sim, 0);
    sim_pass(sim, draw_scale(sim, 200 * MS, 10 * SECOND));
    try_the_loss(sim);
    return false;
}
