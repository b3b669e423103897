#include "sim/disaster/admin.h"

#include "reconfig/plan/remedy.h"
#include "sim/inside.h"

#include <string.h>

#define REASON_FORCED "rescue --force"

/* The --timeout of a command, and the time after which areg-reconfig ends a transfer that stands still. */
#define TIMEOUT_NS (10 * SECOND)
#define COMMAND_NS (20 * SECOND)
/* Then `apply` and `resume` end if some registers cannot be moved. */
#define STUCK_NS (2 * SECOND)
/* A read of a lost register must end within this time. */
#define PROMPT_NS (5 * SECOND)
/* Enough for a scrub of a few registers, and for the repairs that follow. */
#define SCRUB_NS (3 * SECOND)

/* The admin takes at most so many steps while other faults go on, and so many afterwards. */
enum { STORMY_STEP_COUNT_MAX = 8, CALM_STEP_COUNT_MAX = 40 };

struct admin {
    struct sim *sim;
    uint32_t process;
    struct sim_view view;
    struct shard_facts facts;
    enum on_lost on_lost; /* for the next rescue, after the last one has listed lost registers */
    bool prefers_older;   /* to writing lost registers anew, where status offers both */
    bool is_interrupted;  /* the next command */
};

static const char *const step_names[] = {
    [REMEDY_NONE] = "healthy",
    [REMEDY_WAIT_FOR_TRANSFER] = "wait for the transfer",
    [REMEDY_REPLACE_LOST] = "replace lost values",
    [REMEDY_REPLACE_HOSTS] = "replace hosts",
    [REMEDY_RESUME] = "resume",
    [REMEDY_MAKE_ROOM] = "make room",
    [REMEDY_START_OVER] = "start over",
    [REMEDY_RESCUE] = "rescue",
    [REMEDY_ACCEPT_DATA] = "accept data",
    [REMEDY_WAIT_FOR_HOSTS] = "wait for hosts",
    [REMEDY_START_HOSTS] = "start hosts",
};

/* ---------------------------------------------------------------- status */

/* The hosts that answer, and are not fenced. */
static uint64_t find_reachable(const struct sim *sim)
{
    uint64_t hosts = 0;
    for (uint32_t i = 0; i < sim->host_count; i++)
        hosts |= (uint64_t)(host_is_up(sim, i) && !heartbeats_is_fenced(sim, i)) << i;
    return hosts & ~disaster_absent(sim);
}

/* By the host's reply to a READ_CONFIG. */
static enum standing find_standing(struct sim *sim, const struct config *config, unsigned member_index)
{
    static struct reply reply;
    const struct member *member = &config->members[member_index];
    const uint32_t host_index = host_of_id(sim, &member->id);
    const struct sim_host *host = &sim->hosts[host_index];
    const struct request probe = {.kind = MESSAGE_READ_CONFIG, .config = config->id};
    if (disaster_absent(sim) >> host_index & 1)
        return STANDING_GONE;
    if (!host_is_up(sim, host_index))
        return STANDING_DOWN;
    if (heartbeats_is_fenced(sim, host_index))
        return STANDING_FENCED;
    if (member->incarnation != 0 && member->incarnation != host->incarnation)
        return STANDING_EMPTY;
    if (!fence_admits(host->heartbeat.fence, &probe))
        return STANDING_STARTING;
    struct store_txn *txn = host_begin(host, STORE_READ);
    CHECK(replica_read(host->replica, txn, &probe, &reply) == AREG_OK);
    store_abort(txn);
    if (reply.status == REPLY_UNKNOWN_CONFIG)
        return STANDING_EMPTY;
    return heartbeats_serves(sim, host_index) ? STANDING_SERVES : STANDING_STARTING;
}

static enum transfer_fact find_transfer(const struct sim *sim, uint32_t host_index, uint32_t number)
{
    const struct transfer_progress *progress = &shadow_of(sim, host_index, number)->transfer;
    if ((progress->parts_given & ~progress->parts_moved) == 0)
        return TRANSFER_FACT_IDLE;
    return progress->stuck_count > 0 ? TRANSFER_FACT_STUCK : TRANSFER_FACT_MOVING;
}

static bool is_successor_stuck(const struct sim *sim, uint32_t host_index, uint32_t pending)
{
    for (uint32_t number = 0; number < sim->config_count && pending != CONFIG_NONE; number++)
        if (shadow_of(sim, host_index, number)->slot && find_transfer(sim, host_index, number) == TRANSFER_FACT_STUCK &&
            sim->configs[number]->config.index == sim->configs[pending]->config.index + 1)
            return true;
    return false;
}

/* As aregd reports it: a configuration from before --accept-data is not retired yet. */
static bool is_restored(const struct sim *sim, uint32_t host_index)
{
    const struct config_snapshot *configs = sim->hosts[host_index].snapshot;
    for (uint32_t i = 0; i < configs->joined_count; i++)
        if (configs->joined[i].slot <= sim->disaster.accepted_slots[host_index] &&
            configs->joined[i].next != LINK_FINALIZED)
            return true;
    return false;
}

static void ask_members(struct admin *admin, uint32_t number, struct config_facts *facts)
{
    static struct task_status status;
    struct sim *sim = admin->sim;
    if (number == CONFIG_NONE)
        return;
    const struct sim_config *config = sim->configs[number];
    facts->config = &config->config;
    for (unsigned i = 0; i < config->config.member_count; i++) {
        const struct sim_host *host = &sim->hosts[config->hosts[i]];
        facts->standings[i] = find_standing(sim, &config->config, i);
        if (voters_has(remedy_survivors(facts), i))
            admin->facts.is_restored |= is_restored(sim, config->hosts[i]);
        if (facts->standings[i] != STANDING_DOWN && facts->standings[i] != STANDING_GONE)
            admin->facts.is_successor_stuck |= is_successor_stuck(sim, config->hosts[i], admin->view.pending);
        if (facts->standings[i] != STANDING_SERVES)
            continue;
        status = (struct task_status){0};
        tasks_status(host->tasks, TASK_LANE_MAIN, &status);
        if (status.shard_count > 0 && status.shards[0].counts[LACK_BAD_RECORD] > 0)
            voters_add(&facts->corrupt, i);
        if (host_stats(host).is_full)
            voters_add(&facts->full, i);
        admin->facts.has_lost |= status.shard_count > 0 && status.shards[0].counts[LACK_LOST] > 0;
        if (number == admin->view.pending && find_transfer(sim, config->hosts[i], number) > admin->facts.transfer)
            admin->facts.transfer = find_transfer(sim, config->hosts[i], number);
    }
}

static void log_members(struct sim *sim, const char *name, const struct config_facts *facts)
{
    static const char *const names[] = {"serves", "starting", "down", "gone", "empty", "fenced", "damaged"};
    char text[MEMBER_COUNT_MAX * 32];
    char code[CODE_TEXT_BYTES];
    size_t used = 0;
    for (unsigned i = 0; facts->config && i < facts->config->member_count; i++)
        used += (size_t)snprintf(text + used, sizeof text - used, ", %.4s %s%s", facts->config->members[i].id.text,
                                 names[facts->standings[i]], voters_has(facts->corrupt, i) ? " (corrupt)" : "");
    if (facts->config)
        trace_note(sim, "%s c%u %s%s", name, facts->config->index, code_print(facts->config->code, code), text);
}

static struct remedy run_status(struct admin *admin)
{
    struct sim *sim = admin->sim;
    admin->view = disaster_view_of(sim, find_reachable(sim));
    admin->facts = (struct shard_facts){0};
    ask_members(admin, admin->view.current, &admin->facts.current);
    ask_members(admin, admin->view.pending, &admin->facts.pending);
    const struct remedy remedy = remedy_of(&admin->facts);
    log_members(sim, "current", &admin->facts.current);
    log_members(sim, "pending", &admin->facts.pending);
    trace_note(sim, "status: %s%s%s", step_names[remedy.step], remedy.needs_force ? ", with force" : "",
               admin->facts.has_lost ? "; values are lost" : "");
    return remedy;
}

/* areg-reconfig scrub */
static void run_scrub(struct sim *sim)
{
    const uint64_t hosts = find_reachable(sim);
    for (uint32_t i = 0; i < sim->host_count; i++) {
        if (!(hosts >> i & 1))
            continue;
        tasks_ask(sim->hosts[i].tasks, TASK_SCRUB);
        process_drain(sim, agent_of_host(sim, i));
    }
    sim_pass(sim, SCRUB_NS);
}

/* ---------------------------------------------------------------- commands */

/* The command dies, a survivor restarts, or a host that was taken for lost returns. */
static void interrupt(struct admin *admin, const struct rescue *rescue)
{
    struct sim *sim = admin->sim;
    const uint64_t dice = random_below(&sim->random, 3);
    const uint64_t hosts = random_next(&sim->random);
    if (dice == 0)
        process_crash(sim, admin->process);
    for (uint32_t i = 0; i < sim->host_count; i++) {
        const bool is_absent = disaster_absent(sim) >> i & 1;
        if (dice == 1 && hosts >> i & 1 && host_is_up(sim, i)) {
            host_crash(sim, i);
            host_start(sim, i);
        }
        if (dice == 2 && hosts >> i & 1 && is_absent && !sim->hosts[i].is_lost && !losses_is_abandoned(sim, i) &&
            !(rescue && rescue->may_force))
            disaster_return(sim, i);
    }
}

static void await_change(struct sim *sim, const struct sim_change *change, uint64_t time_ns)
{
    const uint64_t until_ns = sim->now_ns + time_ns;
    while (!sim->is_broken && !change->has_ended && !change->is_lost && sim_step(sim, until_ns))
        ;
}

/* One member misses the new configuration for a while, so the others install it. */
static void hide_successor(const struct admin *admin, uint32_t change_index)
{
    struct sim *sim = admin->sim;
    const struct sim_config *config = sim->configs[admin->view.current];
    const uint32_t host_index = config->hosts[random_below(&sim->random, config->config.member_count)];
    disaster_await_step(sim, change_index, RECONFIGURE_INSTALLING);
    disaster_cut_link(sim, admin->process, host_index, 1);
    sim_pass(sim, 4 * sim->weather.delay_max_ns + 10 * MS);
    disaster_cut_link(sim, admin->process, host_index, -1);
}

static bool is_stuck(const struct sim *sim, const struct sim_change *change)
{
    struct reconfigure_progress progress;
    return !change->has_ended && !change->is_lost &&
           client_reconfigure_progress(sim->clients[change->client_index].engine, change->engine_id, &progress) &&
           progress.stuck_count > 0;
}

/* Force may also finish another admin's change, whose registers were moved without it. */
static bool is_made_by_force(const struct sim *sim, uint32_t number)
{
    return strncmp(sim->configs[number]->config.reason, REASON_FORCED, strlen(REASON_FORCED)) == 0;
}

/* One reconfiguration of the running command. AREG_ECANCELED: the command has died. */
static enum areg_error reconfigure(struct admin *admin, struct change_request request)
{
    struct sim *sim = admin->sim;
    request.timeout_ns = TIMEOUT_NS;
    workload_allow(sim, sim->options.op_count / 8);
    const uint32_t change_index = reconfigurer_submit(sim, admin->process, &request);
    const struct sim_change *change = sim->changes.items[change_index];
    if (admin->is_interrupted && random_below(&sim->random, 2)) {
        await_change(sim, change, draw_between(sim, 0, 30 * sim->weather.delay_max_ns + 60 * MS));
        interrupt(admin, request.rescue);
    } else if (request.goal == RECONFIGURE_CHANGE) {
        hide_successor(admin, change_index);
    }
    for (uint64_t waited_ns = 0; waited_ns < COMMAND_NS; waited_ns += SECOND) {
        await_change(sim, change, SECOND);
        if (!request.rescue && waited_ns >= STUCK_NS && is_stuck(sim, change))
            reconfigurer_cancel(sim, sim->changes.items[change_index]);
    }
    if (!change->has_ended)
        process_crash(sim, admin->process);
    if (change->is_forced && change->error == AREG_OK && change->pending == CONFIG_NONE &&
        is_made_by_force(sim, change->current))
        sim->disaster.forced_count = sim->configs[change->current]->config.index + 1;
    if (change->has_ended && change->current != CONFIG_NONE)
        admin->view = (struct sim_view){change->current, change->pending};
    return change->has_ended ? change->error : AREG_ECANCELED;
}

static enum areg_error finish(struct admin *admin, const struct rescue *rescue)
{
    return reconfigure(admin, (struct change_request){.goal = RECONFIGURE_FINISH, .rescue = rescue});
}

static bool is_in(const struct wish *wish, uint32_t host_index)
{
    for (unsigned i = 0; i < wish->count; i++)
        if (wish->hosts[i] == host_index)
            return true;
    return false;
}

static void renew(struct sim *sim, uint32_t host_index)
{
    trace_note(sim, "%s starts with an empty disk", host_name(sim, host_index));
    disaster_switch_off(sim, host_index);
    sim->hosts[host_index].is_lost = true;
    sim->losses.set_back &= ~(UINT64_C(1) << host_index);
    host_renew(sim, host_index);
}

/* A spare host, or the member's machine with a new disk. PROCESS_NONE: the configuration shrinks. */
static uint32_t choose_successor(struct sim *sim, const struct wish *wish, uint32_t host_index,
                                 enum successor successor)
{
    if (successor == SUCCESSOR_EMPTIED)
        renew(sim, host_index);
    if (successor != SUCCESSOR_OTHER)
        return host_index;
    for (uint32_t i = 0; i < sim->host_count; i++)
        if (find_reachable(sim) >> i & 1 && !is_in(wish, i) && !(sim->disaster.named >> i & 1))
            return i;
    if (!sim->hosts[host_index].is_lost || !nemesis_may_renew(sim, host_index))
        return PROCESS_NONE;
    renew(sim, host_index);
    return host_index;
}

/* The last configuration, with successors for the hosts of the remedy. */
static struct wish plan(struct admin *admin, uint32_t number, const struct remedy *remedy)
{
    struct sim *sim = admin->sim;
    const struct sim_config *config = sim->configs[number];
    struct wish wish = reconfigurer_wish_of(sim, number);
    for (unsigned i = 0; i < remedy->host_count; i++) {
        const uint32_t host_index = host_of_id(sim, &remedy->hosts[i].id);
        const int position = sequence_member(config, host_index);
        const bool is_absent = disaster_absent(sim) >> host_index & 1;
        if (position >= 0)
            wish.hosts[position] =
                choose_successor(sim, &wish, host_index, is_absent ? SUCCESSOR_OTHER : remedy->hosts[i].successor);
    }
    const unsigned count = wish.count;
    wish.count = 0;
    for (unsigned i = 0; i < count; i++)
        if (wish.hosts[i] != PROCESS_NONE)
            wish.hosts[wish.count++] = wish.hosts[i];
    for (uint32_t i = 0; i < sim->host_count && wish.count == 0; i++)
        if (find_reachable(sim) >> i & 1)
            wish.hosts[wish.count++] = i;
    reconfigurer_fit_code(&wish);
    return wish;
}

static enum areg_error change(struct admin *admin, const struct remedy *remedy, const struct rescue *rescue)
{
    const uint32_t last = admin->view.pending != CONFIG_NONE ? admin->view.pending : admin->view.current;
    const struct wish wish = plan(admin, last, remedy);
    char reason[32];
    snprintf(reason, sizeof reason, REASON_FORCED " %u", admin->sim->changes.count);
    return reconfigure(admin, (struct change_request){.goal = RECONFIGURE_CHANGE,
                                                      .wish = &wish,
                                                      .reason = rescue && rescue->may_force ? reason : NULL,
                                                      .expected = last,
                                                      .rescue = rescue});
}

/* Whether the last configuration still has one of the remedy's hosts as a member that does not serve. */
static bool has_casualty(struct admin *admin, const struct remedy *remedy)
{
    const struct config *config = &admin->sim->configs[admin->view.current]->config;
    for (unsigned i = 0; i < remedy->host_count; i++) {
        const int position = config_member_index(config, &remedy->hosts[i].id);
        if (position >= 0 && find_standing(admin->sim, config, (unsigned)position) != STANDING_SERVES)
            return true;
    }
    return false;
}

static void switch_off_unreachable(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->host_count; i++)
        if (sim->disaster.cut_off >> i & 1)
            disaster_switch_off(sim, i);
}

/* As --force demands, the named hosts are switched off, other commands are ended, and all clients are restarted. */
static void run_rescue(struct admin *admin, const struct remedy *remedy, enum on_lost on_lost)
{
    struct sim *sim = admin->sim;
    struct disaster *disaster = &sim->disaster;
    struct rescue rescue = {.host_count = remedy->host_count,
                            .may_force = remedy->needs_force,
                            .must_force = admin->facts.is_restored,
                            .on_lost = on_lost};
    const uint32_t index = admin->facts.current.config->index + 1;
    disaster->named = 0;
    for (unsigned i = 0; i < remedy->host_count; i++) {
        const uint32_t host_index = host_of_id(sim, &remedy->hosts[i].id);
        rescue.hosts[i] = remedy->hosts[i].id;
        disaster->named |= UINT64_C(1) << host_index;
    }
    if (rescue.may_force) {
        switch_off_unreachable(sim);
        process_crash_all(sim, admin->process);
    }
    sim->report->disasters.rescues++;
    sim->report->disasters.forced += rescue.may_force;
    sim->report->disasters.with_on_lost += on_lost != ON_LOST_KEEP;
    enum areg_error error = finish(admin, &rescue);
    /* The transfer of an interrupted rescue was forced from its start. */
    if (sim->configs[admin->view.current]->config.index >= index && is_made_by_force(sim, admin->view.current))
        rescue.must_force = false;
    const bool must_renew =
        rescue.must_force || (on_lost != ON_LOST_KEEP && admin->facts.has_lost && !admin->facts.pending.config);
    if (error == AREG_OK && (admin->view.pending != CONFIG_NONE || must_renew || has_casualty(admin, remedy)))
        error = change(admin, remedy, &rescue);
    if (rescue.may_force)
        process_crash_all(sim, 0);
    if (error == AREG_ECORRUPT || error == AREG_OK)
        admin->on_lost = error == AREG_OK ? ON_LOST_KEEP : on_lost == ON_LOST_KEEP ? ON_LOST_OLDER : ON_LOST_DELETE;
}

static bool has_gone_member(const struct config_facts *facts)
{
    for (unsigned i = 0; facts->config && i < facts->config->member_count; i++)
        if (facts->standings[i] == STANDING_GONE)
            return true;
    return false;
}

/*
 * areg get, put or del. A read waits for members that are gone, so then its timeout counts as AREG_ECORRUPT.
 * AREG_ECANCELED: the process has died.
 */
static enum areg_error run_access(const struct admin *admin, enum client_op_kind kind, uint32_t key_index)
{
    struct sim *sim = admin->sim;
    const struct op_request request = {.kind = kind, .key_index = key_index, .value_bytes = 8, .timeout_ns = PROMPT_NS};
    const uint32_t op_index = workload_submit(sim, 0, &request);
    while (!sim->is_broken && !sim->ops[op_index].has_ended && !sim->ops[op_index].is_lost && sim_step(sim, UINT64_MAX))
        ;
    const enum areg_error error = sim->ops[op_index].has_ended ? sim->ops[op_index].error : AREG_ECANCELED;
    if (kind == CLIENT_GET && error == AREG_EUNAVAIL && sim->nemesis.is_over &&
        (has_gone_member(&admin->facts.current) || has_gone_member(&admin->facts.pending)))
        return AREG_ECORRUPT;
    const bool is_well =
        error == AREG_OK || (kind == CLIENT_GET && (error == AREG_ENOTFOUND || error == AREG_ECORRUPT));
    if (!is_well && sim->nemesis.is_over)
        broken(sim, "lost", "%s: a %s ends with %s, although status says to replace lost values",
               sim->keys[key_index].text, kind == CLIENT_GET ? "read" : "write", error_name(error));
    return error;
}

static void replace_lost(struct admin *admin, const struct remedy *remedy)
{
    struct sim *sim = admin->sim;
    if (remedy->needs_rescue || (admin->prefers_older && admin->on_lost != ON_LOST_DELETE)) {
        const struct remedy rescue = remedy->needs_rescue ? *remedy : remedy_rescue(&admin->facts);
        run_rescue(admin, &rescue, admin->on_lost == ON_LOST_KEEP ? ON_LOST_OLDER : admin->on_lost);
        return;
    }
    switch_off_unreachable(sim); /* The admin borrows a client, and must reach only hosts that others reach. */
    process_crash(sim, 0);       /* A new process, since a write waits for earlier ones of its handle. */
    workload_allow(sim, 0);
    for (uint32_t i = 0; i < sim->options.key_count && !sim->is_broken; i++) {
        if (run_access(admin, CLIENT_GET, i) != AREG_ECORRUPT)
            continue;
        losses_give_up(sim, i);
        (void)run_access(admin, random_below(&sim->random, 2) ? CLIENT_PUT : CLIENT_DEL, i);
    }
    expiry_replace_lost(sim);
    transactions_free_lost(sim, PROMPT_NS / MS);
    if (admin->view.pending != CONFIG_NONE)
        (void)finish(admin, NULL);
    else
        run_scrub(sim);
}

static void accept_data(struct sim *sim, uint32_t host_index)
{
    host_crash(sim, host_index);
    disaster_accept(sim, host_index);
    host_start(sim, host_index);
}

/* No host may have noticed some copies. Then only the admin, who has started them, knows that they need this step. */
static void accept_unnoticed(struct sim *sim)
{
    const uint64_t hosts = sim->losses.set_back & find_reachable(sim);
    for (uint32_t i = 0; i < sim->host_count; i++)
        if (hosts >> i & 1)
            accept_data(sim, i);
}

static void take_step(struct admin *admin, const struct remedy *remedy)
{
    struct sim *sim = admin->sim;
    switch (remedy->step) {
    case REMEDY_START_HOSTS:
        for (unsigned i = 0; i < remedy->host_count; i++)
            host_start(sim, host_of_id(sim, &remedy->hosts[i].id));
        break;
    case REMEDY_ACCEPT_DATA:
        for (unsigned i = 0; i < remedy->host_count; i++)
            accept_data(sim, host_of_id(sim, &remedy->hosts[i].id));
        break;
    case REMEDY_RESCUE:
        run_rescue(admin, remedy, admin->on_lost);
        break;
    case REMEDY_RESUME:
        (void)finish(admin, NULL);
        break;
    case REMEDY_REPLACE_HOSTS:
        (void)change(admin, remedy, NULL);
        break;
    case REMEDY_REPLACE_LOST:
        replace_lost(admin, remedy);
        break;
    case REMEDY_NONE:
        accept_unnoticed(sim);
        run_scrub(sim);
        break;
    case REMEDY_WAIT_FOR_TRANSFER:
    case REMEDY_WAIT_FOR_HOSTS:
    case REMEDY_MAKE_ROOM: /* Disks are full only for a while. */
    case REMEDY_START_OVER:
        sim_pass(sim, SECOND);
        break;
    }
}

/* ---------------------------------------------------------------- recovery */

/* Only a new cluster helps, so no value may have been left. */
static void check_start_over(const struct admin *admin)
{
    struct sim *sim = admin->sim;
    for (uint32_t i = 0; i < sim->options.key_count; i++)
        if (!tag_is_zero(sim->losses.remnants[i].version))
            broken(sim, "survival", "status says to start over, although %s had k fragments", sim->keys[i].text);
    sim->report->disasters.started_over = 1;
}

bool admin_recover(struct sim *sim)
{
    struct admin admin = {
        .sim = sim, .process = sim->options.client_count, .prefers_older = random_below(&sim->random, 2)};
    const uint64_t stormy_count = draw_between(sim, 0, STORMY_STEP_COUNT_MAX);
    enum remedy_step before = REMEDY_RESCUE;
    sim_pass(sim, draw_scale(sim, 1 * MS, 3 * SECOND));
    for (uint64_t i = 0; i < stormy_count + CALM_STEP_COUNT_MAX && !sim->is_broken; i++) {
        if (i == stormy_count)
            disaster_calm(sim);
        admin.is_interrupted = i < stormy_count;
        const struct remedy remedy = run_status(&admin);
        if (i > stormy_count && remedy.step == before && remedy.step == REMEDY_NONE &&
            !(sim->losses.set_back & find_reachable(sim)))
            return true;
        if (i > stormy_count && remedy.step == before && remedy.step == REMEDY_START_OVER) {
            check_start_over(&admin);
            return false;
        }
        process_crash(sim, admin.process);
        take_step(&admin, &remedy);
        before = remedy.step;
        sim_pass(sim, draw_scale(sim, 1 * MS, 200 * MS));
    }
    broken(sim, "remedy", "the cluster is not healthy after %d steps without faults; status still says: %s",
           CALM_STEP_COUNT_MAX, step_names[before]);
    return false;
}

/* Whether a host has recorded the incarnation of this member of genesis. A copy may be older than that. */
static bool has_recorded(const struct sim *sim, uint32_t host_index, int member_index)
{
    const struct sim_host *host = &sim->hosts[host_index];
    uint64_t incarnations[MEMBER_COUNT_MAX];
    struct store_txn *txn = host_begin(host, STORE_READ);
    CHECK(store_incarnations_get(txn, shadow_of(sim, host_index, 0)->slot, incarnations) == AREG_OK);
    store_abort(txn);
    return incarnations[member_index] != 0;
}

/* Whether the host will greet a survivor: a member that its disk lists beside it, and that has been one since. */
static bool meets_survivor(const struct sim *sim, uint32_t host_index)
{
    for (uint32_t number = 0; number < sim->config_count; number++) {
        const struct sim_config *config = sim->configs[number];
        if (!shadow_of(sim, host_index, number)->slot || shadow_of(sim, host_index, number)->link == LINK_FINALIZED ||
            config->config.index + 2 != sim->disaster.forced_count ||
            sim->sequence->numbers[config->config.index] != number)
            continue;
        if (sequence_has_forgotten(sim, number, (unsigned)sequence_member(config, host_index)))
            continue;
        for (unsigned i = 0; i < config->config.member_count; i++)
            if (find_reachable(sim) >> config->hosts[i] & 1 && !sequence_has_forgotten(sim, number, i) &&
                (number > 0 || has_recorded(sim, config->hosts[i], sequence_member(config, host_index))))
                return true;
    }
    return false;
}

void admin_bring_back(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->host_count && !sim->is_broken; i++) {
        const bool is_fenced = heartbeats_is_fenced(sim, i); /* Then it is no member, since the cluster is healthy. */
        if (!is_fenced && (!(disaster_absent(sim) >> i & 1) || sim->hosts[i].is_lost))
            continue;
        if (sim->losses.lapse != LAPSE_ALL)
            disaster_return(sim, i);
        else if (!is_fenced && losses_is_abandoned(sim, i) && meets_survivor(sim, i))
            losses_check_return(sim, i);
        else
            disaster_switch_off(sim, i);
    }
}
