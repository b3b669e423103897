/*
 * Reconfigurers: processes that concurrently add, remove and reorder hosts and change the code, and that may crash at
 * any step. Their changes are random and mostly feasible. This file also checks the outcomes.
 */
#include "sim/inside.h"

#include <stdlib.h>
#include <string.h>

/* ---------------------------------------------------------------- choosing a change */

static bool is_in(const struct wish *wish, uint32_t host_index)
{
    for (unsigned i = 0; i < wish->count; i++)
        if (wish->hosts[i] == host_index)
            return true;
    return false;
}

/* Choose a host that is not a member, or PROCESS_NONE. Rarely it is a host that is down, which stalls the change. */
static uint32_t draw_newcomer(struct sim *sim, const struct wish *wish)
{
    uint32_t fit[SIM_HOST_MAX];
    unsigned fit_count = 0;
    const bool is_careless = random_below(&sim->random, 16) == 0;
    for (uint32_t i = 0; i < sim->host_count; i++)
        if (!is_in(wish, i) && (is_careless || host_is_well(sim, i)))
            fit[fit_count++] = i;
    return fit_count ? fit[random_below(&sim->random, fit_count)] : PROCESS_NONE;
}

/* Choose the position of a member to remove, preferably one that is down. */
static unsigned draw_leaver(struct sim *sim, const struct wish *wish)
{
    for (unsigned i = 0; i < wish->count; i++)
        if (!host_is_well(sim, wish->hosts[i]) && random_below(&sim->random, 4))
            return i;
    return (unsigned)random_below(&sim->random, wish->count);
}

static bool add(struct sim *sim, struct wish *wish)
{
    const uint32_t newcomer = wish->count < MEMBER_COUNT_MAX ? draw_newcomer(sim, wish) : PROCESS_NONE;
    if (newcomer != PROCESS_NONE)
        wish->hosts[wish->count++] = newcomer;
    return newcomer != PROCESS_NONE;
}

static void drop(struct sim *sim, struct wish *wish)
{
    const unsigned place = draw_leaver(sim, wish);
    wish->count--;
    memmove(&wish->hosts[place], &wish->hosts[place + 1], (wish->count - place) * sizeof wish->hosts[0]);
}

static void replace(struct sim *sim, struct wish *wish)
{
    const uint32_t newcomer = draw_newcomer(sim, wish);
    if (newcomer != PROCESS_NONE)
        wish->hosts[draw_leaver(sim, wish)] = newcomer;
}

static void swap(struct sim *sim, struct wish *wish)
{
    const unsigned a = (unsigned)random_below(&sim->random, wish->count);
    const unsigned b = (unsigned)random_below(&sim->random, wish->count);
    const uint32_t host_index = wish->hosts[a];
    wish->hosts[a] = wish->hosts[b];
    wish->hosts[b] = host_index;
}

static void recode(struct sim *sim, struct wish *wish)
{
    const struct code code = draw_code(sim);
    while (wish->count > code.n)
        drop(sim, wish);
    while (wish->count < code.n)
        if (!add(sim, wish))
            return;
    wish->code = code;
}

static void draw_change(struct sim *sim, struct wish *wish)
{
    switch (random_below(&sim->random, 8)) {
    case 0:
        (void)add(sim, wish);
        break;
    case 1:
        if (wish->count > 1)
            drop(sim, wish);
        break;
    case 2:
    case 3:
        replace(sim, wish);
        break;
    case 4:
    case 5:
        recode(sim, wish);
        break;
    case 6:
        swap(sim, wish);
        break;
    default: /* Keep the members and change only delta. */
        wish->delta = (unsigned)draw_between(sim, 0, 8);
        break;
    }
}

void reconfigurer_fit_code(struct wish *wish)
{
    const struct code before = wish->code;
    wish->code.n = (uint8_t)wish->count;
    if (!code_is_possible(wish->code))
        wish->code = code_like(before, wish->count);
    if (wish->kind >= POOL_DECIDED && !code_can_decide(wish->code))
        wish->code = code_plain(wish->count, 1);
}

struct wish reconfigurer_wish_of(const struct sim *sim, uint32_t number)
{
    const struct sim_config *from = sim->configs[number];
    struct wish wish = {.code = from->config.code, .delta = from->config.delta, .count = from->config.member_count};
    for (unsigned i = 0; i < wish.count; i++)
        wish.hosts[i] = from->hosts[i];
    wish.kind = from->config.kind;
    return wish;
}

static struct wish draw_wish(struct sim *sim, uint32_t number)
{
    struct wish wish = reconfigurer_wish_of(sim, number);
    if (wish.kind == POOL_PLAIN && sim->options.pool == SIM_POOL_SWITCHED &&
        (sim->nemesis.is_over || random_below(&sim->random, 2)))
        wish.kind = POOL_DECIDED;
    if (wish.kind == POOL_DECIDED && sim->options.is_transactional &&
        (sim->nemesis.is_over || random_below(&sim->random, 3)))
        wish.kind = POOL_TRANSACTIONAL;
    do
        draw_change(sim, &wish);
    while (random_below(&sim->random, 4) == 0);
    reconfigurer_fit_code(&wish);
    return wish;
}

/* A member that has lost its disk must be greeted, or the change would not rebuild it. */
static struct voters members_that_may_return(const struct sim *sim, const struct wish *wish)
{
    struct voters members = {0};
    for (unsigned i = 0; i < wish->count; i++)
        if (sim->hosts[wish->hosts[i]].incarnation == host_first_incarnation(wish->hosts[i]))
            voters_add(&members, i);
    return members;
}

const char *reconfigurer_author(const struct sim *sim, uint32_t client_index, uint32_t life,
                                char author[HOST_ID_BYTES_MAX + 1])
{
    char name[PROCESS_NAME_BYTES];
    snprintf(author, HOST_ID_BYTES_MAX + 1, "%.8s.%u", process_name(sim, client_index, name), life);
    return author;
}

static void spell_out(const struct sim *sim, const struct wish *wish, uint32_t client_index, struct sim_change *change)
{
    struct config *wanted = &change->wanted;
    char code[CODE_TEXT_BYTES];
    change->optional = wish->optional;
    wanted->code = wish->code;
    wanted->kind = wish->kind;
    wanted->delta = (uint16_t)wish->delta;
    wanted->member_count = (uint8_t)wish->count;
    wanted->time_ns = sim->now_ns;
    reconfigurer_author(sim, client_index, sim->clients[client_index].life, wanted->author);
    int used = snprintf(wanted->reason, sizeof wanted->reason, "change %u: %s%s on", sim->changes.count - 1,
                        code_print(wish->code, code),
                        wish->kind >= POOL_TRANSACTIONAL ? " transactional"
                        : wish->kind >= POOL_DECIDED     ? " decided"
                                                         : "");
    for (unsigned i = 0; i < wish->count; i++) {
        const struct sim_host *host = &sim->hosts[wish->hosts[i]];
        wanted->members[i].id = host->id;
        snprintf(wanted->members[i].address, sizeof wanted->members[i].address, "%s", host->address);
        host_set_add(&change->wanted_hosts, wish->hosts[i]);
        used += snprintf(wanted->reason + used, sizeof wanted->reason - (size_t)used, " %s", host->id.text);
    }
}

/* ---------------------------------------------------------------- beginning */

static struct sim_change *add_change(struct sim *sim, uint32_t client_index, enum reconfigure_goal goal)
{
    struct changes *changes = &sim->changes;
    CHECK(array_grow((void **)&changes->items, changes->count, &changes->room, sizeof(struct sim_change *)));
    struct sim_change *change = calloc(1, sizeof *change);
    CHECK(change != NULL);
    *change = (struct sim_change){.client_index = client_index,
                                  .client_life = sim->clients[client_index].life,
                                  .goal = goal,
                                  .current = CONFIG_NONE,
                                  .pending = CONFIG_NONE,
                                  .start_ns = sim->now_ns};
    changes->items[changes->count++] = change;
    changes->open_count++;
    return change;
}

/* The transfer's rate limit in bytes per second; usually 0 (unlimited). */
static uint64_t draw_pace(struct sim *sim)
{
    return random_below(&sim->random, 4) == 0 ? draw_scale(sim, 1 << 20, 64 << 20) : 0;
}

/* The last change of the list begins with this operation. */
static void begin(struct sim *sim, struct sim_change *change, uint32_t expected, const struct client_op *op)
{
    change->expected = expected;
    change->floor = sim->configs[expected]->sequence->floor;
    change->is_rescue = op->change.rescue != NULL;
    change->is_limited = op->deadline_ns != UINT64_MAX;
    sim->clients[change->client_index].outstanding_count++;
    sim->report->reconfigurations.begun++;
    trace(sim, TRACE_CHANGE, change->client_index, sim->changes.count - 1, change->goal, 0);
}

static void submit(struct sim *sim, struct sim_change *change, uint32_t expected, uint64_t bytes_per_s,
                   uint64_t timeout_ns, const struct rescue *rescue)
{
    const uint32_t client_index = change->client_index;
    const uint32_t change_index = sim->changes.count - 1;
    const uint64_t now_ns = process_now(sim, client_index);
    const struct client_op op = {
        .kind = CLIENT_RECONFIGURE,
        .shard = sim->configs[expected]->config.shard,
        .deadline_ns = timeout_ns == UINT64_MAX ? UINT64_MAX : now_ns + timeout_ns,
        .context = (void *)(uintptr_t)change_index,
        .change = {.goal = change->goal,
                   .wanted = change->goal == RECONFIGURE_CHANGE ? &change->wanted : NULL,
                   .expected = sim->configs[expected]->config.id,
                   .optional = change->optional,
                   .bytes_per_s = bytes_per_s,
                   .rescue = rescue,
                   .map_serial = change->map_serial},
    };
    begin(sim, change, expected, &op);
    CHECK(client_submit(sim->clients[client_index].engine, now_ns, &op, &change->engine_id) == AREG_OK);
    process_drain(sim, client_index);
}

uint32_t reconfigurer_submit(struct sim *sim, uint32_t client_index, const struct change_request *request)
{
    struct sim_change *change = add_change(sim, client_index, request->goal);
    struct config *wanted = &change->wanted;
    const uint32_t change_index = sim->changes.count - 1;
    if (request->goal == RECONFIGURE_CHANGE) {
        spell_out(sim, request->wish, client_index, change);
        if (request->reason)
            snprintf(wanted->reason, sizeof wanted->reason, "%s", request->reason);
    }
    change->map_serial = request->map_serial;
    if (request->rescue)
        losses_allow_rescue(sim, sim->configs[request->expected]->sequence, request->rescue);
    submit(sim, change, request->expected, 0, request->timeout_ns, request->rescue);
    return change_index;
}

uint32_t reconfigurer_record(struct sim *sim, uint32_t client_index, const struct client_op *op, uint64_t engine_id)
{
    const struct sequence *sequence = op->kind == CLIENT_RECONFIGURE ? sequence_find_shard(sim, op->shard) : NULL;
    if (!sequence || sequence->count == 0)
        return CHANGE_UNRECORDED;
    struct sim_change *change = add_change(sim, client_index, op->change.goal);
    const uint32_t expected = op->change.wanted ? sequence_find(sim, op->change.expected) : sequence->numbers[0];
    CHECK(expected != CONFIG_NONE);
    change->engine_id = engine_id;
    change->map_serial = op->change.map_serial;
    if (op->change.wanted)
        change->wanted = *op->change.wanted;
    for (unsigned i = 0; i < change->wanted.member_count; i++)
        host_set_add(&change->wanted_hosts, host_of_id(sim, &change->wanted.members[i].id));
    if (op->change.rescue)
        losses_allow_rescue(sim, sequence, op->change.rescue);
    begin(sim, change, expected, op);
    return sim->changes.count - 1;
}

/* A genesis shard. Runs with one shard draw no number. */
static const struct sequence *draw_sequence(struct sim *sim)
{
    const uint32_t count = sim->cluster.shard_count;
    return sequence_find_shard(sim, count > 1 ? (uint32_t)random_below(&sim->random, count) : 0);
}

static uint32_t draw_reconfigurer(struct sim *sim)
{
    return sim->options.client_count + (uint32_t)random_below(&sim->random, sim->options.reconfigurer_count);
}

/* Either no deadline, or one that can expire at any step. */
static uint64_t draw_timeout(struct sim *sim)
{
    return random_below(&sim->random, 2) ? UINT64_MAX : draw_scale(sim, 1 * MS, 5 * SECOND);
}

void reconfigurer_strike(struct sim *sim)
{
    const uint32_t client_index = draw_reconfigurer(sim);
    if (sim->clients[client_index].port)
        return;
    if (editor_is(sim, client_index)) {
        if (sim->clients[client_index].paused_until_ns <= sim->now_ns)
            editor_strike(sim, client_index);
        return;
    }
    const uint64_t dice = random_below(&sim->random, 10);
    const struct sequence *sequence = draw_sequence(sim);
    if (sim->clients[client_index].outstanding_count >= 2 || sim->clients[client_index].paused_until_ns > sim->now_ns ||
        sequence->config_count + sim->changes.open_count + 4 > CONFIG_COUNT_MAX)
        return;
    sim->report->fault_counts[FAULT_RECONFIG]++;
    struct sim_change *change = add_change(sim, client_index,
                                           dice == 0   ? RECONFIGURE_LOOK
                                           : dice == 1 ? RECONFIGURE_FINISH
                                                       : RECONFIGURE_CHANGE);
    /* Now and then the plan is stale already. */
    uint32_t expected = sequence_last(sequence);
    if (random_below(&sim->random, 8) == 0)
        expected = sequence->numbers[random_below(&sim->random, sequence->count)];
    if (change->goal == RECONFIGURE_CHANGE) {
        struct wish wish = draw_wish(sim, expected);
        wish.optional = dice % 2 ? members_that_may_return(sim, &wish) : (struct voters){0};
        spell_out(sim, &wish, client_index, change);
    }
    const uint64_t timeout_ns = draw_timeout(sim);
    submit(sim, change, expected, draw_pace(sim), timeout_ns, NULL);
}

/* Random crashes hardly ever fall between two requests of one round. */
bool reconfigurer_sends(struct sim *sim, uint32_t client_index, struct request *request)
{
    struct sim_client *client = &sim->clients[client_index];
    if (client->is_old && request->kind != MESSAGE_HELLO)
        request->knows_maps = false;
    if (sim->nemesis.is_over || process_role(sim, client_index) != ROLE_RECONFIGURER)
        return true;
    if (client->doomed_life == client->life)
        return false;
    const bool is_fatal =
        editor_is(sim, client_index) ? !message_is_read_only(request->kind) : request->kind == MESSAGE_ACCEPT;
    if (is_fatal && fault_is_on(sim, FAULT_CLIENT) &&
        random_below(&sim->random, editor_is(sim, client_index) ? 150 : 4) == 0) {
        client->doomed_life = client->life;
        client->doomed_shard = request->shard;
        sim_push(sim, sim->now_ns + draw_scale(sim, 1 * MS, 100 * MS),
                 (struct event){.kind = EVENT_REPAIR, .a = FAULT_CLIENT, .b = client_index, .c = client->life});
    }
    return true;
}

void reconfigurer_resume(struct sim *sim, uint32_t client_index, uint32_t life)
{
    if (sim->clients[client_index].life != life)
        return;
    const struct sequence *sequence = sequence_find_shard(sim, sim->clients[client_index].doomed_shard);
    sim->report->fault_counts[FAULT_CLIENT]++;
    process_crash(sim, client_index);
    if (editor_is(sim, client_index))
        return;
    struct sim_change *change = add_change(sim, client_index, RECONFIGURE_FINISH);
    submit(sim, change, sequence_last(sequence), 0, draw_timeout(sim), NULL);
}

uint32_t reconfigurer_finish(struct sim *sim, const struct sequence *sequence)
{
    const uint32_t client_index = draw_reconfigurer(sim);
    process_crash(sim, client_index);
    struct sim_change *change = add_change(sim, client_index, RECONFIGURE_FINISH);
    submit(sim, change, sequence_last(sequence), draw_pace(sim), UINT64_MAX, NULL);
    return sim->changes.count - 1;
}

static void leave_out_the_gone(const struct sim *sim, struct wish *wish)
{
    unsigned count = 0;
    for (unsigned i = 0; i < wish->count; i++)
        if (host_is_well(sim, wish->hosts[i]))
            wish->hosts[count++] = wish->hosts[i];
    wish->count = count;
}

uint32_t reconfigurer_change(struct sim *sim)
{
    const uint32_t client_index = draw_reconfigurer(sim);
    const uint32_t expected = sequence_last(draw_sequence(sim));
    struct wish wish;
    do {
        wish = draw_wish(sim, expected);
        leave_out_the_gone(sim, &wish);
    } while (wish.count == 0);
    reconfigurer_fit_code(&wish);
    struct sim_change *change = add_change(sim, client_index, RECONFIGURE_CHANGE);
    spell_out(sim, &wish, client_index, change);
    submit(sim, change, expected, draw_pace(sim), UINT64_MAX, NULL);
    return sim->changes.count - 1;
}

/* ---------------------------------------------------------------- ending */

static void check_error(struct sim *sim, const struct sim_change *change)
{
    bool is_possible = false;
    switch (change->error) {
    case AREG_OK:
        is_possible = true;
        break;
    case AREG_ESTALE:
        is_possible = change->goal == RECONFIGURE_CHANGE;
        break;
    case AREG_EMAYBE:
        /* A change can also be overtaken by so many others that its outcome cannot be determined. */
        is_possible = change->is_limited || change->goal == RECONFIGURE_CHANGE;
        break;
    case AREG_EUNAVAIL:
    case AREG_ECANCELED:
        is_possible = change->is_limited;
        break;
    case AREG_EINVAL:
        /* A new member lost its disk after the greeting, and has a new incarnation. */
        is_possible = change->goal == RECONFIGURE_CHANGE && sim->report->fault_counts[FAULT_LOST] > 0;
        is_possible |= sim->losses.has_struck; /* Or it is fenced, or a rescue needs force. */
        is_possible |= sim->configs[change->expected]->sequence->is_dropped; /* Or its pool was deleted meanwhile. */
        break;
    case AREG_ECORRUPT:
        is_possible = sim->losses.has_struck;
        break;
    default:
        break;
    }
    if (!is_possible)
        broken(sim, "outcome", "a reconfiguration ended with the unexpected error %s", error_name(change->error));
}

/* The returned configurations must be in the sequence (I3), and at least as new as earlier results (I2). */
static void check_end(struct sim *sim, uint32_t change_index, const struct client_done *done)
{
    struct sim_change *change = sim->changes.items[change_index];
    struct sequence *sequence = sim->configs[change->expected]->sequence;
    const uint32_t current = done->current.bytes ? sequence_number(sim, done->current) : CONFIG_NONE;
    const uint32_t pending = done->pending.bytes ? sequence_number(sim, done->pending) : CONFIG_NONE;
    change->current = current;
    change->pending = pending;
    if (done->current.bytes)
        watch_known(sim, change->client_index, current, true);
    if (done->pending.bytes)
        watch_known(sim, change->client_index, pending, false);
    /* Without a deadline, the outcome may be unknown only if the sequence has advanced by three or more. */
    if (done->error == AREG_EMAYBE && !change->is_limited && !done->later_serial &&
        (current == CONFIG_NONE ||
         sim->configs[current]->config.index < sim->configs[change->expected]->config.index + 3))
        broken(sim, "outcome", "\"%s\" ended with an unknown outcome, without a cause", change->wanted.reason);
    const bool is_said_undone =
        done->error == AREG_ESTALE || done->error == AREG_EUNAVAIL || done->error == AREG_ECANCELED;
    /* With a map, a rescue may propose its plan again after a refusal. */
    if (change->goal == RECONFIGURE_CHANGE && is_said_undone && pending == CONFIG_NONE && change->map_serial == 0 &&
        sequence_has_decided(sim, change))
        broken(sim, "outcome", "\"%s\" failed with %s, but took effect", change->wanted.reason,
               error_name(done->error));
    if (done->error != AREG_OK || sim->is_broken)
        return;
    if (current == CONFIG_NONE || (pending != CONFIG_NONE && change->goal != RECONFIGURE_LOOK && !change->is_limited)) {
        broken(sim, "outcome", "a reconfiguration succeeded, but returned %s",
               current == CONFIG_NONE ? "no configuration" : "a pending configuration");
        return;
    }
    const struct config *found = &sim->configs[current]->config;
    /* A look asks the members of a pending configuration, but does not wait for their replies. */
    if (found->index < change->floor && pending == CONFIG_NONE)
        broken(sim, "I2", "a reconfiguration returned c%u, but c%u was finalized before it began", found->index,
               change->floor);
    if (change->goal == RECONFIGURE_CHANGE && !sequence_has_decided(sim, change))
        broken(sim, "outcome", "\"%s\" succeeded, but is not in the sequence", change->wanted.reason);
    /* A rescue stores no empty vote, since its own proposal follows. */
    if (change->goal == RECONFIGURE_FINISH && !change->is_rescue)
        watch_finished(sim, current, change_index);
    if (found->index > sequence->floor)
        sequence->floor = found->index;
}

void reconfigurer_end(struct sim *sim, uint32_t change_index, const struct client_done *done)
{
    struct sim_change *change = sim->changes.items[change_index];
    const uint32_t client_index = change->client_index;
    struct sim_reconfigurations *counts = &sim->report->reconfigurations;
    if (change->has_ended)
        broken(sim, "I12", "change %u has ended twice", change_index);
    change->has_ended = true;
    change->begun_count = sim->changes.count;
    change->error = done->error;
    change->is_forced = done->is_forced;
    change->end_ns = sim->now_ns;
    sim->changes.open_count--;
    sim->clients[client_index].outstanding_count--;
    counts->ok += done->error == AREG_OK;
    counts->stale += done->error == AREG_ESTALE;
    counts->unknown += done->error == AREG_EMAYBE;
    counts->failed += done->error != AREG_OK && done->error != AREG_ESTALE && done->error != AREG_EMAYBE;
    trace(sim, TRACE_CHANGED, client_index, change_index, done->error, 0);
    if (sim->losses.has_struck && done->detail[0])
        trace_note(sim, "%s", done->detail);
    if (!done->later_serial || !sim_has_map(sim))
        check_error(sim, change);
    check_end(sim, change_index, done);
    if (sim->options.has_disaster && !sim->is_broken)
        losses_watch_change(sim, change);
}

void reconfigurer_died(struct sim *sim, uint32_t client_index)
{
    for (uint32_t i = 0; i < sim->changes.count; i++) {
        struct sim_change *change = sim->changes.items[i];
        if (change->client_index != client_index || change->has_ended || change->is_lost)
            continue;
        change->is_lost = true;
        change->begun_count = sim->changes.count;
        sim->changes.open_count--;
        sim->report->reconfigurations.unknown++;
    }
}

void reconfigurer_cancel(struct sim *sim, struct sim_change *change)
{
    change->is_limited = true;
    const uint64_t now_ns = process_now(sim, change->client_index);
    CHECK(client_cancel(sim->clients[change->client_index].engine, now_ns, change->engine_id) == AREG_OK);
    process_drain(sim, change->client_index);
}

static bool wants_the_gone(const struct sim *sim, const struct sim_change *change)
{
    for (uint32_t i = 0; i < sim->host_count; i++)
        if (host_set_has(&change->wanted_hosts, i) && !host_is_well(sim, i))
            return true;
    return false;
}

void reconfigurer_heal(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->process_count; i++)
        if (process_role(sim, i) == ROLE_RECONFIGURER && sim->clients[i].doomed_life == sim->clients[i].life)
            process_crash(sim, i);
    for (uint32_t i = 0; i < sim->changes.count; i++) {
        struct sim_change *change = sim->changes.items[i];
        if (!change->has_ended && !change->is_lost && wants_the_gone(sim, change))
            reconfigurer_cancel(sim, change);
    }
}

void reconfigurer_fini(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->changes.count; i++)
        free(sim->changes.items[i]);
    free(sim->changes.items);
}
