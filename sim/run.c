/*
 * One run: the phase with faults, the liveness phase, and the final checks.
 */
#include "core/cluster/compaction.h"
#include "server/replica/keep.h"
#include "sim/inside.h"

#include "sim/disaster/admin.h"
#include "sim/disaster/tolerance.h"
#include "sim/history/atomicity.h"
#include "sim/history/timeline.h"
#include "sim/subjects/backups.h"
#include "sim/subjects/instants.h"
#include "sim/subjects/listings.h"
#include "sim/subjects/sessions.h"

/* After the faults end, operations must end within this time. It covers several of a client's longest waits, with its
 * clock at half speed. */
#define LIVENESS_NS (120 * SECOND)
/* The first phase ends after this time without progress. A single fault lasts a few minutes at most. */
#define STALL_NS (3600 * SECOND)
/* With a map, it ends after this time in any case, because clients may be stuck with only removed hosts. */
#define MAP_FAULTS_NS (90 * SECOND)
/* The first phase also has a step limit. If hosts crash every few milliseconds, few operations end, and waiting clients
 * start no new ones. */
enum { FAULT_STEP_COUNT_MAX = 5000000, FAULT_STEP_COUNT_PER_OP = 2000 };

/* Run until all operations have started, or until progress stalls. The liveness phase then checks that they end. */
static void run_under_faults(struct sim *sim)
{
    const uint64_t until_ns = sim_has_map(sim) ? sim->now_ns + MAP_FAULTS_NS : UINT64_MAX;
    uint64_t progress_ns = sim->now_ns;
    uint32_t open_op_count = sim->open_op_count;
    uint64_t op_count = sim->report->op_count;
    uint64_t steps_left = FAULT_STEP_COUNT_MAX + (uint64_t)FAULT_STEP_COUNT_PER_OP * sim->options.op_count;
    while (!sim->is_broken && sim->report->op_count < sim->op_count_max && steps_left-- > 0 &&
           sim_step(sim, until_ns)) {
        if (sim->open_op_count != open_op_count || sim->report->op_count != op_count)
            progress_ns = sim->now_ns;
        else if (sim->now_ns - progress_ns > STALL_NS)
            break;
        open_op_count = sim->open_op_count;
        op_count = sim->report->op_count;
    }
}

/* Report the first reconfiguration that is still running. */
static void check_changes(struct sim *sim, const char *what)
{
    char name[PROCESS_NAME_BYTES];
    for (uint32_t i = 0; i < sim->changes.count && sim->changes.open_count > 0; i++) {
        const struct sim_change *change = sim->changes.items[i];
        if (!change->has_ended && !change->is_lost)
            broken(sim, "liveness", "change %u of %s (%s) did not end within %llu s without faults", i,
                   process_name(sim, change->client_index, name), what, (unsigned long long)(LIVENESS_NS / SECOND));
    }
}

void sim_await_ends(struct sim *sim, const char *what)
{
    const uint64_t until_ns = sim->now_ns + LIVENESS_NS;
    while (!sim->is_broken && sim->open_op_count + sim->changes.open_count > 0 && sim_step(sim, until_ns))
        ;
    check_changes(sim, what);
    if (sim->open_op_count == 0 || sim->is_broken)
        return;
    for (uint32_t i = 0; i < sim->op_count; i++) {
        const struct sim_op *op = &sim->ops[i];
        if (op->has_ended || op->is_lost)
            continue;
        broken(sim, "liveness",
               "%u operations (%s) did not end within %llu s without faults; the first is operation %u of client c%u",
               sim->open_op_count, what, (unsigned long long)(LIVENESS_NS / SECOND), i, op->client_index + 1);
        return;
    }
    broken(sim, "liveness", "a call (%s) did not end within %llu s without faults", what,
           (unsigned long long)(LIVENESS_NS / SECOND));
}

const struct sim_op *sim_do(struct sim *sim, uint32_t client_index, enum client_op_kind kind, uint32_t key_index)
{
    const struct op_request request = {
        .kind = kind, .key_index = key_index, .value_bytes = 8, .timeout_ns = UINT64_MAX};
    const uint32_t op_index = workload_submit(sim, client_index, &request);
    sim_await_ends(sim, op_is_write(kind) ? "final writes" : "final reads");
    return &sim->ops[op_index];
}

/* Check that every client can read every register, and one of them the subjects of the calls. */
static void read_all(struct sim *sim)
{
    while (!sim->is_broken && calls_read_next(sim))
        sim_await_ends(sim, "final reads");
    for (uint32_t i = 0; i < sim->options.client_count; i++) {
        for (uint32_t j = 0; j < sim->options.key_count && !sim->is_broken; j++) {
            if (!access_allows(sim, i, CLIENT_GET, j))
                continue;
            const struct sim_op *read = sim_do(sim, i, CLIENT_GET, j);
            if (read->error != AREG_OK && read->error != AREG_ENOTFOUND)
                broken(sim, "liveness", "%s cannot be read after the faults ended: %s", sim->keys[j].text,
                       error_name(read->error));
            if (sim->losses.has_struck && i == 0)
                losses_check_survival(sim, read);
        }
    }
}

/* Check that every register can be written. */
static void write_all(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->options.key_count && !sim->is_broken; i++) {
        const uint32_t whom = i % sim->options.client_count;
        const struct sim_op *write = sim_do(sim, access_allows(sim, whom, CLIENT_PUT, i) ? whom : 0, CLIENT_PUT, i);
        if (write->error != AREG_OK)
            broken(sim, "liveness", "%s cannot be written after the faults ended: %s", sim->keys[i].text,
                   error_name(write->error));
    }
}

/* ---------------------------------------------------------------- configurations */

/* Check that a new reconfigurer can finish a pending change, and that another change is possible afterwards. */
static void finish_configurations(struct sim *sim)
{
    if (sim->options.reconfigurer_count == 0 || sim_has_map(sim) || sim->is_broken)
        return;
    for (uint32_t i = 0; i < sim->sequences.count; i++) {
        const struct sequence *sequence = sequence_at(sim, i);
        const uint32_t count_before = sequence->count;
        reconfigurer_finish(sim, sequence);
        sim_await_ends(sim, "finishing a pending change");
        const bool is_new_compaction =
            sequence->count > count_before && config_is_compaction(&sim->configs[sequence_last(sequence)]->config);
        if (sequence->base + 1 + is_new_compaction < sequence->count)
            broken(sim, "liveness", "%s is still pending after a reconfigurer finished it",
                   sequence_describe(sim, sequence_last(sequence)).text);
        if (sim->is_broken)
            return;
    }
    if (sim->is_broken || random_below(&sim->random, 2))
        return;
    const uint32_t change_index = reconfigurer_change(sim);
    sim_await_ends(sim, "final change");
    /* AREG_ESTALE is valid: an earlier change may have been decided but never installed. */
    const enum areg_error error = sim->changes.items[change_index]->error;
    if (!sim->is_broken && error != AREG_OK && error != AREG_ESTALE)
        broken(sim, "liveness", "the configuration cannot be changed after the faults ended: %s", error_name(error));
}

/* Time for hosts to find out that a configuration is retired and to delete it, also at half clock speed. */
#define EMPTY_NS (600 * SECOND)

/* A configuration that a lapse has cut off may have any index. A later change retires it. */
static bool is_retired(const struct sim *sim, uint32_t number)
{
    const struct sequence *sequence = sim->configs[number]->sequence;
    if (sim->losses.first_op > 0)
        return sim->configs[number]->config.index < sequence->base;
    return sequence->is_dropped || number != sequence_base(sequence);
}

static bool is_last_member(const struct sim *sim, uint32_t host_index, uint32_t number)
{
    const struct sim_config *config = sim->configs[number];
    for (unsigned i = 0; i < config->config.member_count; i++)
        if (config->hosts[i] != host_index && !(disaster_absent(sim) >> config->hosts[i] & 1))
            return false;
    return true;
}

/*
 * An accepted copy keeps data that a change without it has retired. If all other members are lost, it cannot even learn
 * of that change. A removed host that has missed a pool's deletion keeps its data, too.
 */
static bool may_keep(struct sim *sim, uint32_t host_index, uint32_t number)
{
    bool is_kept;
    if (disaster_is_accepted(sim, host_index, number) && is_last_member(sim, host_index, number))
        return true;
    if (sim->disaster.accepted_slots[host_index] == 0 &&
        (!sim->hosts[host_index].has_ever_left || !sim->configs[number]->sequence->is_dropped))
        return false;
    struct store_txn *txn = host_begin(&sim->hosts[host_index], STORE_READ);
    CHECK(keep_has(txn, shadow_of(sim, host_index, number)->slot, &is_kept) == AREG_OK);
    store_abort(txn);
    return is_kept;
}

/* A running host that still stores registers of a retired configuration, or PROCESS_NONE. */
static uint32_t find_keeper(struct sim *sim, uint32_t *number)
{
    for (uint32_t i = 0; i < sim->host_count; i++) {
        const struct sim_host *host = &sim->hosts[i];
        for (uint32_t j = 0; j < host->config_count && host_is_up(sim, i); j++) {
            *number = host->configs[j];
            if (is_retired(sim, *number) && !shadow_of(sim, i, *number)->is_empty && !may_keep(sim, i, *number))
                return i;
        }
    }
    return PROCESS_NONE;
}

static void check_emptiness(struct sim *sim)
{
    const uint64_t until_ns = sim->now_ns + EMPTY_NS;
    uint32_t number;
    while (!sim->is_broken && sim->now_ns < until_ns && find_keeper(sim, &number) != PROCESS_NONE) {
        const uint64_t look_ns = sim->now_ns + SECOND;
        while (sim->sequences.count == 1 && !sim->is_broken && find_keeper(sim, &number) != PROCESS_NONE &&
               sim_step(sim, look_ns))
            ;
        if (find_keeper(sim, &number) == PROCESS_NONE)
            return;
        sim_pass(sim, look_ns - sim->now_ns);
        /* With many keys or shards, only a check of the whole disk finds that a configuration is empty. */
        for (uint32_t i = 0; i < sim->host_count; i++)
            if (host_is_up(sim, i))
                watch_disk(sim, i);
    }
    const uint32_t keeper = find_keeper(sim, &number);
    if (keeper != PROCESS_NONE)
        broken(sim, "I10", "host %s still stores registers of %s, which has been retired for %llu s",
               sim->hosts[keeper].id.text, sequence_describe(sim, number).text,
               (unsigned long long)(EMPTY_NS / SECOND));
}

/* ---------------------------------------------------------------- disasters */

/* Returns false if the run ends here. */
static bool recover(struct sim *sim)
{
    expiry_allow(sim);
    disaster_strike(sim);
    watching_outage(sim);
    if (sim->is_broken || !admin_recover(sim))
        return false;
    workload_allow(sim, 0);
    sim_await_ends(sim, "started during the disaster");
    read_all(sim);
    transactions_await(sim);
    watching_await(sim, 0);
    admin_bring_back(sim);
    if (sim->losses.lapse != LAPSE_NONE && !sim->is_broken) {
        sim_check_history(sim);
        transactions_put_all(sim);
        write_all(sim);
        process_crash_all(sim, 0); /* The checks of lineages take each handle to be new. */
        workload_allow(sim, 0);
    }
    losses_end(sim);
    sim->disaster.resting_keys = 0;
    workload_allow(sim, sim->options.op_count / 4);
    expiry_allow(sim);
    run_under_faults(sim);
    return true;
}

/* ---------------------------------------------------------------- the history */

/*
 * After a lapse, the history begins anew for the keys that were not kept. Only an abandoned write of a plain pool can
 * still take effect then.
 */
static struct history_op history_op_of(const struct sim *sim, uint32_t op_index, bool *is_wanted)
{
    const struct history_op op = workload_history_op(&sim->ops[op_index], is_wanted);
    if (op_index < sim->losses.first_op && sim->losses.fates.of_keys[sim->ops[op_index].key_index] != FATE_KEPT)
        *is_wanted = *is_wanted && op.status == HISTORY_INFO && !sim->ops[sim->losses.first_op].is_decided;
    return op;
}

void sim_print_history(const struct sim *sim)
{
    transactions_print_history(sim);
    for (uint32_t i = 0; i < sim->op_count; i++) {
        bool is_wanted;
        const struct history_op op = history_op_of(sim, i, &is_wanted);
        const struct sim_key *key = &sim->keys[sim->ops[i].key_index];
        if (is_wanted)
            history_print(sim->options.history, &op, key->text, key->text_bytes);
    }
}

/* A renumbered value has two versions, so then only the values count. */
static void check_history_of(struct sim *sim, enum fate fate)
{
    struct atomicity *atomicity = atomicity_create();
    CHECK(atomicity != NULL);
    for (uint32_t i = 0; i < sim->op_count; i++) {
        bool is_wanted;
        struct history_op op = history_op_of(sim, i, &is_wanted);
        const struct sim_key *key = &sim->keys[sim->ops[i].key_index];
        if (fate == FATE_RENUMBERED)
            op.has_version = op.has_base = op.is_refused = false;
        if (is_wanted && fate_of(sim, sim->ops[i].key_index) == fate)
            CHECK(atomicity_add(atomicity, &op, slice_borrow(key->text, key->text_bytes)) == AREG_OK);
    }
    static const char *const names[CHECKER_COUNT] = {[CHECKER_VERSIONS] = "versions", [CHECKER_VALUES] = "values"};
    struct verdict verdict;
    CHECK(atomicity_check(atomicity, (fate == FATE_KEPT ? ATOMICITY_BY_VERSIONS : 0) | ATOMICITY_BY_VALUES, &verdict) ==
          AREG_OK);
    for (unsigned i = 0; i < CHECKER_COUNT; i++) {
        const struct opinion *opinion = &verdict.opinions[i];
        if (opinion->violation.kind == VIOLATION_NONE)
            continue;
        broken(sim, names[i], "%.*s: %s", (int)opinion->violated_key.bytes, (const char *)opinion->violated_key.at,
               violation_sentence(opinion->violation.kind));
        if (sim->options.timeline)
            timeline_print(sim->options.timeline, atomicity, &verdict, (enum checker)i, NULL);
    }
    atomicity_destroy(atomicity);
}

void sim_check_history(struct sim *sim)
{
    check_history_of(sim, FATE_KEPT);
    if (sim->losses.lapse != LAPSE_NONE)
        check_history_of(sim, FATE_RENUMBERED);
    transactions_check_history(sim);
}

/* ---------------------------------------------------------------- a run */

/* Returns false if the run ends here. */
static bool run_first_phase(struct sim *sim)
{
    if (sim->options.has_machines) {
        machines_run_under_faults(sim);
        return !sim->is_broken;
    }
    if (sim->options.has_tolerance)
        return tolerance_run_under_faults(sim);
    instants_run_under_faults(sim);
    run_under_faults(sim);
    expiry_linger(sim);
    return !sim->options.has_disaster || (!sim->is_broken && recover(sim));
}

static void run_without_faults(struct sim *sim)
{
    sim->is_submitting = false;
    if (!sim->nemesis.is_over)
        nemesis_heal(sim);
    if (sim_has_map(sim) && !sim->is_broken)
        editors_settle(sim);
    sim_await_ends(sim, "started during the faults");
    transactions_await(sim);
    instants_await(sim);
    objects_await(sim);
    if (sim->options.reconfigurer_count == 0)
        watching_await(sim, 0);
    expiry_await(sim);
    finish_configurations(sim);
    repairs_await(sim);
    watching_await(sim, 0);
    watching_end(sim);
    expiry_check_pools(sim);
    if (sim_has_map(sim))
        pools_use_all(sim);
    if (!sim->is_broken)
        read_all(sim);
    if (!sim->is_broken)
        listings_compare(sim);
    if (!sim->is_broken)
        write_all(sim);
    numbers_await(sim);
    allow_lists_await(sim);
    if (!sim->is_broken)
        check_emptiness(sim);
}

void sim_run(const struct sim_options *options, struct sim_report *report)
{
    if (options->has_backups) {
        backups_run(options, report);
        return;
    }
    const struct sim_options shaped = options->has_instants    ? instants_shape(*options)
                                      : options->has_machines  ? machines_shape(*options)
                                      : options->has_tolerance ? tolerance_shape(*options)
                                                               : *options;
    struct sim *sim = sim_create(&shaped, report);
    struct sim_sessions *sessions = sessions_create(sim);
    objects_begin(sim);
    sim->is_submitting = true;
    for (uint32_t i = 0; i < sim->options.client_count + sim->options.reconfigurer_count; i++)
        process_drain(sim, i);
    if (run_first_phase(sim))
        run_without_faults(sim);
    if (options->has_map_disaster)
        map_disaster_run(sim);
    /* After a failed invariant, the timeline shows whether clients saw the effect. */
    if (!sim->is_broken || sim->options.timeline)
        sim_check_history(sim);
    if (sim->options.history)
        sim_print_history(sim);
    report->decided.timed_runs = report->decided.timed.ok > 0;
    report->trace_digest = sim->digest;
    report->virtual_ns = sim->now_ns - SECOND;
    sim_destroy(sim);
    sessions_free(sessions);
}
