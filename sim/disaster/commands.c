#include "sim/disaster/commands.h"

#include "reconfig/run/change/apply.h"
#include "reconfig/run/change/resume.h"
#include "reconfig/run/map/host_command.h"
#include "reconfig/run/map/pool_command.h"
#include "reconfig/run/recovery/rescue.h"
#include "reconfig/run/recovery/scrubbing.h"
#include "reconfig/run/status/cluster_status.h"
#include "sim/inside.h"

/* The --timeout of `status` and of the other commands, and the time after which the admin kills a command. */
#define QUICK_NS (5 * SECOND)
#define TIMEOUT_NS (10 * SECOND)
#define COMMAND_NS (60 * SECOND)

enum mishap {
    MISHAP_NONE,
    MISHAP_INTERRUPTION, /* at `due_ns` */
    MISHAP_TO_HIDE,      /* one member will miss the new configuration, so that the others install it */
    MISHAP_HIDDEN,       /* it does so until `due_ns` */
};

struct command {
    struct admin admin;
    struct inquiry inquiry;
    struct console console;
    struct sim_port port;
    const struct typed_command *typed; /* NULL: `status` or `scrub` */
    uint64_t end_ns;
    uint32_t seen_count; /* of sim->changes */

    enum mishap mishap;
    uint64_t due_ns;
    const struct sim_change *change; /* that the mishap is for */
    uint32_t hidden_host;
};

/* In other commands, --force gives up no guarantee. */
static bool is_forced_rescue(const struct typed_command *typed)
{
    return typed->verb == VERB_RESCUE && typed->is_forced;
}

/* ---------------------------------------------------------------- mishaps */

/* The command dies, survivors restart, or hosts that were taken for lost return. */
static void interrupt(const struct command *command)
{
    struct sim *sim = command->port.sim;
    const uint64_t dice = sim_has_map(sim) ? 0 : random_below(&sim->random, 3);
    const uint64_t hosts = random_next(&sim->random);
    if (dice == 0)
        process_crash(sim, command->port.client_index);
    for (uint32_t i = 0; i < sim->host_count; i++) {
        const bool is_absent = disaster_absent(sim) >> i & 1;
        if (dice == 1 && hosts >> i & 1 && host_is_up(sim, i)) {
            host_crash(sim, i);
            host_start(sim, i);
        }
        if (dice == 2 && hosts >> i & 1 && is_absent && !sim->hosts[i].is_lost && !losses_is_abandoned(sim, i) &&
            !is_forced_rescue(command->typed))
            disaster_return(sim, i);
    }
}

/* The command has begun to change a shard. */
static void draw_mishap(struct command *command, const struct sim_change *change)
{
    struct sim *sim = command->port.sim;
    if (!sim_has_map(sim))
        workload_allow(sim, sim->options.op_count / 8);
    if (command->mishap != MISHAP_NONE)
        return;
    command->change = change;
    if (command->typed->may_be_interrupted && random_below(&sim->random, 1 + sim->sequences.count) == 0) {
        command->mishap = MISHAP_INTERRUPTION;
        command->due_ns = sim->now_ns + draw_between(sim, 0, 30 * sim->weather.delay_max_ns + 200 * MS);
    } else if (change->goal == RECONFIGURE_CHANGE && !sim_has_map(sim)) {
        command->mishap = MISHAP_TO_HIDE;
    }
}

static void hide_successor(struct command *command)
{
    struct sim *sim = command->port.sim;
    struct reconfigure_progress progress;
    if (!client_reconfigure_progress(command->port.port.engine, command->change->engine_id, &progress)) {
        command->mishap = MISHAP_NONE;
    } else if (progress.step >= RECONFIGURE_INSTALLING) {
        const struct sim_config *config = sim->configs[command->change->expected];
        command->mishap = MISHAP_HIDDEN;
        command->due_ns = sim->now_ns + 4 * sim->weather.delay_max_ns + 10 * MS;
        command->hidden_host = config->hosts[random_below(&sim->random, config->config.member_count)];
        disaster_cut_link(sim, command->port.client_index, command->hidden_host, 1);
    }
}

static void end_mishap(struct command *command)
{
    if (command->mishap == MISHAP_HIDDEN)
        disaster_cut_link(command->port.sim, command->port.client_index, command->hidden_host, -1);
    command->mishap = MISHAP_NONE;
}

/* After each event during the command. */
static void disturb(void *arg)
{
    struct command *command = arg;
    struct sim *sim = command->port.sim;
    if (sim->now_ns >= command->end_ns && !command->port.is_dead)
        process_crash(sim, command->port.client_index);
    if (command->port.is_dead)
        return;
    while (command->seen_count < sim->changes.count) {
        const struct sim_change *change = sim->changes.items[command->seen_count++];
        if (change->client_index == command->port.client_index && change->goal != RECONFIGURE_LOOK)
            draw_mishap(command, change);
    }
    if (command->mishap == MISHAP_TO_HIDE) {
        hide_successor(command);
    } else if (command->mishap != MISHAP_NONE && sim->now_ns >= command->due_ns) {
        if (command->mishap == MISHAP_INTERRUPTION)
            interrupt(command);
        end_mishap(command);
    }
}

/* ---------------------------------------------------------------- a command's process */

static void tell(const struct admin *admin, enum tone tone, enum exit_code code, const char *text)
{
    const struct command *command = (const struct command *)admin;
    (void)tone;
    (void)code;
    if (!command->port.is_dead)
        trace_note(command->port.sim, "areg-reconfig: %s", text);
}

static void begin(struct command *command, struct sim *sim, const struct typed_command *typed)
{
    *command = (struct command){
        .admin = {.inquiry = &command->inquiry, .console = &command->console},
        .inquiry = {.port = &command->port.port,
                    .timeout_ns = typed ? TIMEOUT_NS : QUICK_NS,
                    .answer_ns_max = QUICK_NS},
        .console = silent_console,
        .typed = typed,
        .end_ns = sim->now_ns + COMMAND_NS,
        .seen_count = sim->changes.count,
    };
    command->console.tell = tell;
    /* An audit must not end the changes of the first reconfigurer. */
    sim_port_open(&command->port, sim,
                  sim->options.client_count + (sim->audit ? sim->options.reconfigurer_count - 1 : 0));
    command->port.on_step = disturb;
    command->port.arg = command;
}

/* Returns whether the command has lived to its end. */
static bool end(struct command *command)
{
    const bool has_lived = !command->port.is_dead;
    end_mishap(command);
    inquiry_fini(&command->inquiry);
    sim_port_close(&command->port);
    return has_lived;
}

bool commands_status(struct sim *sim, struct cluster_status *status)
{
    static struct command command;
    begin(&command, sim, NULL);
    const enum exit_code code = cluster_status_take(&command.admin, status);
    return end(&command) && code == EXIT_CODE_OK;
}

void commands_scrub(struct sim *sim)
{
    static struct command command;
    struct scrubbing scrubbing = {.admin = &command.admin, .request.reads_fragments = true, .timeout_ns = TIMEOUT_NS};
    begin(&command, sim, NULL);
    enum exit_code code = scrubbing_run(&scrubbing);
    if (!code)
        code = scrubbing_conclude(&scrubbing);
    scrubbing_fini(&scrubbing);
    if (end(&command))
        trace_note(sim, "scrub exits with %d", (int)code);
}

/* ---------------------------------------------------------------- what a command claims */

/* What is wrong with this member of a finalized configuration; NULL: nothing. */
static const char *find_defect(const struct sim *sim, uint32_t number, unsigned member_index)
{
    const uint32_t host_index = sim->configs[number]->hosts[member_index];
    if (sequence_has_forgotten(sim, number, member_index))
        return "has lost its data";
    if (disaster_absent(sim) >> host_index & 1)
        return "is gone";
    return disaster_is_accepted(sim, host_index, number) ? "has it from a restored copy" : NULL;
}

/* Whether the command has promised that the shard no longer depends on what this member had. */
static bool is_promised(const struct sim *sim, const struct typed_command *typed, uint32_t number, uint32_t host_index)
{
    return !typed || change_takes_out(&typed->change, &sim->hosts[host_index].id) ||
           (is_forced_rescue(typed) && disaster_is_accepted(sim, host_index, number));
}

/* Without `typed`, for all members. */
static void check_members(struct sim *sim, const struct typed_command *typed, const char *claim)
{
    for (uint32_t i = 0; i < sim->sequences.count; i++) {
        const struct sequence *sequence = sequence_at(sim, i);
        if (sim_has_map(sim) && !maps_is_ready(sim, sequence->shard))
            continue;
        const uint32_t number = sequence_base(sequence);
        const struct sim_config *config = sim->configs[number];
        for (unsigned j = 0; j < config->config.member_count; j++) {
            const char *defect = is_promised(sim, typed, number, config->hosts[j]) ? find_defect(sim, number, j) : NULL;
            if (defect)
                broken(sim, "result", "%s, but %s, a member of %s, %s", claim, host_name(sim, config->hosts[j]),
                       sequence_describe(sim, number).text, defect);
        }
    }
}

void commands_check_health(struct sim *sim)
{
    check_members(sim, NULL, "status advises nothing");
}

/* `known_count`: the configurations that the only shard had before the command, including a pending one. */
static void check_success(struct sim *sim, const struct typed_command *typed, uint32_t known_count)
{
    if (!typed->pool)
        check_members(sim, typed, "a command has succeeded");
    if (typed->verb == VERB_RESUME && !sim_has_map(sim) && sim->sequence->base + 1 < known_count)
        broken(sim, "result", "resume has succeeded, but %s is still pending",
               sequence_describe(sim, sequence_last(sim->sequence)).text);
}

/* Only the operations of a rescue begin a lapse during a command. */
static void check_consent(struct sim *sim, const struct typed_command *typed, enum lapse before)
{
    const enum lapse allowed = is_forced_rescue(typed)          ? LAPSE_ALL
                               : typed->on_lost != ON_LOST_KEEP ? LAPSE_VALUES
                                                                : LAPSE_NONE;
    if (sim->losses.lapse > before && sim->losses.lapse > allowed)
        broken(sim, "consent", "a command gives up guarantees without %s",
               sim->losses.lapse == LAPSE_ALL ? "--force" : "--on-lost");
}

/* ---------------------------------------------------------------- commands that change */

static struct edit_flags flags_of(const struct typed_command *typed)
{
    return (struct edit_flags){
        .reason = "", .weight = NOT_GIVEN, .shard_count = NOT_GIVEN, .is_forced = typed->is_forced};
}

static enum exit_code run_host_remove(struct admin *admin, const struct typed_command *typed)
{
    const struct edit_flags flags = flags_of(typed);
    struct host_command command = {
        .admin = admin, .flags = &flags, .verb = EDIT_HOST_REMOVE, .host_count = typed->change.host_count};
    CHECK(command.host_count <= CHANGE_WORD_COUNT_MAX);
    for (unsigned i = 0; i < command.host_count; i++)
        command.hosts[i].id = typed->change.hosts[i].out;
    return host_command_run(&command);
}

/* With --no-wait, because the pool still has the lost hosts that the next command removes. */
static enum exit_code run_pool(struct admin *admin, const struct typed_command *typed)
{
    char code[CODE_TEXT_BYTES];
    struct edit_flags flags = flags_of(typed);
    flags.code = typed->change.has_code ? code_print(typed->change.code, code) : NULL;
    flags.is_detached = true;
    return pool_command_run(&(struct pool_command){.admin = admin,
                                                   .flags = &flags,
                                                   .verb = typed->deletes_pool ? EDIT_POOL_DELETE : EDIT_POOL_SET,
                                                   .name = typed->pool,
                                                   .pool.code = typed->change.code});
}

static enum exit_code run_apply(struct admin *admin, const struct typed_command *typed)
{
    const struct edit_flags flags = flags_of(typed);
    struct apply apply = {.admin = admin, .flags = &flags, .change = typed->change};
    apply.change.is_forced = typed->is_forced;
    return apply_carry_out(&apply);
}

static enum exit_code run_rescue(struct admin *admin, const struct typed_command *typed)
{
    struct rescue_request request = {.change = typed->change, .may_force = typed->is_forced, .on_lost = typed->on_lost};
    request.change.is_forced = true; /* As in rescue_parse(): the rescue's own checks judge the code. */
    return rescue_run(admin, &request);
}

static enum exit_code run_procedure(struct admin *admin, const struct typed_command *typed)
{
    if (typed->verb == VERB_POOL_SET)
        return run_pool(admin, typed);
    admin->pool_name = typed->pool;
    if (typed->verb == VERB_RESCUE)
        return run_rescue(admin, typed);
    if (typed->verb == VERB_RESUME)
        return resume_run(admin, (struct pace){.sets_paused = true});
    return typed->verb == VERB_HOST_REMOVE ? run_host_remove(admin, typed) : run_apply(admin, typed);
}

enum exit_code commands_run(struct sim *sim, const struct typed_command *typed)
{
    static struct command command;
    begin(&command, sim, typed);
    const enum lapse lapse = sim->losses.lapse;
    const bool is_alone = sim->changes.open_count == 0;
    const uint32_t known_count = sim->sequence->count;
    const enum exit_code code = run_procedure(&command.admin, typed);
    const bool has_lived = end(&command);
    if (has_lived)
        trace_note(sim, "the command exits with %d", (int)code);
    else
        trace_note(sim, "the command has died");
    check_consent(sim, typed, lapse);
    if (has_lived && code == EXIT_CODE_OK && is_alone)
        check_success(sim, typed, known_count);
    return has_lived ? code : EXIT_CODE_UNKNOWN_OUTCOME;
}
