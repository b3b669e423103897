/*
 * Change the configuration of a shard [ARES, reconfig]: find the end of its sequence of configurations, agree on a
 * successor, move all registers there, and finalize it. Any admin can repeat any step at any time: if the program that
 * began a change dies, the next one finds out how far the change is, and continues it.
 *
 *    .---------- the sequence goes on, or what is finished now is not what was wanted -----------.
 *    v                                                                                           |
 *   LOOK --> GREET --> JOIN --> PREPARE --> ACCEPT --> INSTALL --> TRANSFER --> FINALIZE --------+--> ended
 *    `------------- found something pending --------------^
 *
 * A finish that finds no proposal ends after PREPARE, or after VOTE_EMPTY in the place of ACCEPT.
 * A rescue has a ROLL_CALL and an EXCUSE before LOOK, and again after it has installed another admin's change
 * (docs/internals/protocol.md, "Rescue"). If that one has lost its quorum, it goes on with GREET, JOIN and TRANSFER.
 * A founding goes from LOOK to PREPARE, and ends after ACCEPT (docs/internals/map.md, "Founding").
 * A change that only compacts has a SCAN for each page of keys before JOIN.
 * A FINALIZE that meets a new run of a host is repeated after a CHECK_TRANSFER.
 * A worker that serves a SETTLE only looks and installs (RECONFIGURE_LINK).
 */
#include "client/engine/reconfiguration.h"

#include "core/base/backoff.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/cluster/compaction.h"
#include "core/plant.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef void step_fn(struct client *client, struct operation *operation, uint64_t now_ns);
static step_fn after_look, after_greet, after_join, propose, install_accepted, after_empty_vote;
static step_fn after_roll_call, read_next, after_pending_roll_call, scan, greet;
static step_fn after_install, transfer, after_transfer, finalize_current, finalize_target, finish;

/*
 * Each step sends one question to the members of one configuration: the current one, or the target (its future
 * successor). When enough members have answered, `then` begins the next step or ends the operation.
 */
static const struct {
    enum ask_kind question;
    enum { CURRENT, TARGET, EARLIER } asked;
    step_fn *then;
    enum reconfigure_step shown; /* as reported by reconfigure_progress() */
} steps[] = {
    [STEP_ROLL_CALL] = {ASK_ROLL_CALL, CURRENT, after_roll_call, RECONFIGURE_LOOKING},
    [STEP_EXCUSE] = {ASK_ROLL_CALL, CURRENT, read_next, RECONFIGURE_LOOKING},
    [STEP_LOOK] = {ASK_READ_CONFIG, CURRENT, after_look, RECONFIGURE_LOOKING},
    [STEP_LOOK_BEYOND] = {ASK_READ_CONFIG, TARGET, after_look, RECONFIGURE_LOOKING},
    [STEP_GREET] = {ASK_GREET, TARGET, after_greet, RECONFIGURE_GREETING},
    [STEP_SCAN] = {ASK_LIST_KEYS, CURRENT, scan, RECONFIGURE_GREETING},
    [STEP_JOIN] = {ASK_JOIN, TARGET, after_join, RECONFIGURE_JOINING},
    [STEP_PREPARE] = {ASK_PREPARE, CURRENT, propose, RECONFIGURE_PROPOSING},
    [STEP_ACCEPT] = {ASK_ACCEPT, CURRENT, install_accepted, RECONFIGURE_PROPOSING},
    [STEP_VOTE_EMPTY] = {ASK_ACCEPT, CURRENT, after_empty_vote, RECONFIGURE_PROPOSING},
    [STEP_INSTALL] = {ASK_WRITE_CONFIG, CURRENT, after_install, RECONFIGURE_INSTALLING},
    [STEP_ROLL_CALL_PENDING] = {ASK_ROLL_CALL, TARGET, after_pending_roll_call, RECONFIGURE_INSTALLING},
    [STEP_EXCUSE_PENDING] = {ASK_ROLL_CALL, CURRENT, greet, RECONFIGURE_INSTALLING},
    [STEP_TRANSFER] = {ASK_TRANSFER, TARGET, after_transfer, RECONFIGURE_TRANSFERRING},
    [STEP_FINALIZE_EARLIER] = {ASK_FINALIZE, EARLIER, finalize_current, RECONFIGURE_FINALIZING},
    [STEP_FINALIZE_CURRENT] = {ASK_FINALIZE, CURRENT, finalize_target, RECONFIGURE_FINALIZING},
    [STEP_FINALIZE_TARGET] = {ASK_FINALIZE, TARGET, finish, RECONFIGURE_FINALIZING},
    [STEP_CHECK_TRANSFER] = {ASK_TRANSFER, TARGET, after_transfer, RECONFIGURE_FINALIZING},
};

/* Backoff between attempts at consensus: a few round trips, doubling, with jitter so that one proposer wins. */
static const struct backoff propose_backoff = {.first_ns = 5 * MS, .max_ns = 5120 * MS};

/* RECONFIGURE_LOOK waits no longer than this for members of a pending configuration: they may be the very hosts that
 * are down. */
#define LOOK_BEYOND_NS UINT64_C(1000000000)

/* A write that has begun before a compaction gets this long to learn its outcome from the predecessor. */
#define PENDING_NS_MIN UINT64_C(1000000000)

enum areg_error reconfigure_submit(struct operation *operation, const struct client_op *op, uint64_t now_ns)
{
    struct reconfiguration *made = operation->reconfiguration = calloc(1, sizeof *made);
    if (!made)
        return AREG_ENOMEM;
    made->goal = op->change.goal;
    made->scanned.key_count_max = KEY_PAGE_COUNT_MAX;
    if (op->change.goal == RECONFIGURE_CHANGE)
        made->wanted = *op->change.wanted;
    for (unsigned i = 0; i < made->wanted.member_count; i++)
        made->named_incarnations[i] = made->wanted.members[i].incarnation;
    made->optional = op->change.optional;
    made->is_rescue = op->change.rescue != NULL;
    if (op->change.rescue)
        made->rescue = *op->change.rescue;
    made->expected = op->change.expected;
    made->config_index = op->change.config_index;
    made->map_serial = op->change.map_serial;
    made->founding = op->change.goal == RECONFIGURE_FOUND ? slice_ref(op->change.target) : (struct slice){0};
    made->is_held = op->change.is_held;
    made->pace = (struct transfer){0, op->change.sets_pace || op->change.bytes_per_s > 0, op->change.is_paused,
                                   op->change.bytes_per_s};
    made->yields_to_rescue = op->change.yields_to_rescue;
    made->patience_ns = op->deadline_ns == UINT64_MAX ? UINT64_MAX : op->deadline_ns - now_ns;
    return AREG_OK;
}

/* ---------------------------------------------------------------- a step */

/* Restart the timeout after progress. */
static void extend(struct operation *operation, uint64_t now_ns)
{
    const struct reconfiguration *reconfiguration = operation->reconfiguration;
    uint64_t patience_ns = reconfiguration->patience_ns;
    if (reconfiguration->goal == RECONFIGURE_LINK)
        return;
    if (reconfiguration->step == STEP_LOOK_BEYOND && patience_ns > LOOK_BEYOND_NS)
        patience_ns = LOOK_BEYOND_NS;
    operation->deadline_ns = patience_ns < UINT64_MAX - now_ns ? now_ns + patience_ns : UINT64_MAX;
}

/* A transfer may take arbitrarily long, so any reply from a worker counts as progress. */
static void extend_while_heard(struct operation *operation)
{
    const struct reconfiguration *reconfiguration = operation->reconfiguration;
    uint64_t heard_ns = 0;
    for (unsigned i = 0; i < reconfiguration->target->config.member_count; i++)
        heard_ns = u64_max(heard_ns, reconfiguration->question.heard_ns[i]);
    if (heard_ns > 0)
        extend(operation, heard_ns);
}

/* Begin a step by asking its question. If the configuration to be asked is NULL, there was no memory to make it. */
static void begin(struct client *client, struct operation *operation, enum step step, uint64_t now_ns)
{
    struct reconfiguration *reconfiguration = operation->reconfiguration;
    struct view *const views[] = {
        [CURRENT] = reconfiguration->current, [TARGET] = reconfiguration->target, [EARLIER] = reconfiguration->earlier};
    struct view *asked = views[steps[step].asked];
    reconfiguration->step = step;
    operation->again_ns = UINT64_MAX;
    if (!asked) {
        reconfigure_give_up(client, operation, AREG_ENOMEM);
        return;
    }
    view_set(&operation->view, view_ref(asked));
    struct ask_options options = operation_ask_options(client, operation, now_ns);
    if (steps[step].asked != TARGET) {
        options.gone = steps[step].asked == EARLIER ? reconfiguration->order.earlier_gone : reconfiguration->order.gone;
        options.is_forced = reconfiguration->order.is_forced;
    }
    /* A retry after a conflict with another proposer is not progress. */
    if (steps[step].shown != RECONFIGURE_PROPOSING || reconfiguration->refusal_count == 0)
        extend(operation, now_ns);
    reconfiguration->question.map_serial = reconfiguration->map_serial;
    reconfiguration->question.runs = &reconfiguration->runs;
    const enum areg_error error =
        step == STEP_SCAN
            ? ask_begin_list_keys(&operation->ask, &options, &reconfiguration->scanned, now_ns)
            : config_ask_begin(&operation->ask, &options, steps[step].question, &reconfiguration->question, now_ns);
    /* The successor to be linked may be stored by a single member, which need not be among the first to answer. */
    if (reconfiguration->goal == RECONFIGURE_LINK && steps[step].question == ASK_READ_CONFIG)
        operation->ask.patience_ns = ASK_PATIENCE_NS;
    /* If all members answer, a finish needs no empty vote, which would keep their hosts from being downgraded. */
    if (reconfiguration->goal == RECONFIGURE_FINISH && step == STEP_PREPARE && !PLANTED(PLANT_RESUME_NO_VOTE))
        operation->ask.patience_ns = u64_min(ASK_PATIENCE_NS, reconfiguration->patience_ns / 2);
    if (error == AREG_OK)
        operation_enter(client, operation, OP_RECONFIGURING, now_ns);
    else
        reconfigure_give_up(client, operation, error);
}

/* The same for a step whose question is about the target. */
static void begin_with_target(struct client *client, struct operation *operation, enum step step, uint64_t now_ns)
{
    struct reconfiguration *reconfiguration = operation->reconfiguration;
    if (!reconfiguration->target) {
        reconfigure_give_up(client, operation, AREG_ENOMEM);
        return;
    }
    reconfiguration->question.descriptor = reconfiguration->target->descriptor;
    reconfiguration->question.config = reconfiguration->target->config.id;
    begin(client, operation, step, now_ns);
}

/* ---------------------------------------------------------------- looking */

/* Whether RECONFIGURE_LINK is done, given that `view` is installed or finalized; so are all before it. */
static bool is_linked(const struct reconfiguration *reconfiguration, const struct view *view)
{
    return reconfiguration->goal == RECONFIGURE_LINK && view && view->config.index > reconfiguration->config_index;
}

static void read_next(struct client *client, struct operation *operation, uint64_t now_ns)
{
    begin(client, operation, STEP_LOOK, now_ns);
}

static void call_roll(struct client *client, struct operation *operation, enum step step, uint64_t now_ns)
{
    struct reconfiguration *reconfiguration = operation->reconfiguration;
    const struct view *asked = steps[step].asked == CURRENT ? reconfiguration->current : reconfiguration->target;
    reconfiguration->question.named = rescue_named(&reconfiguration->rescue, &asked->config);
    reconfiguration->question.roll_call = (struct roll_call){0};
    sequence_want_hint(client, operation->shard, now_ns);
    begin(client, operation, step, now_ns);
}

static void look(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct reconfiguration *reconfiguration = operation->reconfiguration;
    view_set(&reconfiguration->current, view_ref(sequence_current(client, operation->shard)));
    view_set(&reconfiguration->target, NULL);
    view_set(&reconfiguration->earlier, NULL);
    reconfiguration->order = (struct rescue_order){0};
    reconfiguration->question.is_restored = reconfiguration->question.has_new_run = false;
    if (is_linked(reconfiguration, reconfiguration->current))
        reconfigure_end(client, operation, AREG_OK);
    else if (reconfiguration->is_rescue && reconfiguration->current)
        call_roll(client, operation, STEP_ROLL_CALL, now_ns);
    else
        read_next(client, operation, now_ns);
}

/*
 * The members of the current configuration say that a successor is pending. The successor's own members may know more:
 * that it is finalized, and what came after it. (If the admin's program that finalized it died before it told the
 * members of the current one, nobody else tells them.) So ask the successor's members for their successor, and all
 * hosts for the latest finalized configuration (HINT).
 */
static void look_beyond(struct client *client, struct operation *operation, struct slice descriptor, uint64_t now_ns)
{
    struct reconfiguration *reconfiguration = operation->reconfiguration;
    view_set(&reconfiguration->target, sequence_successor(client, reconfiguration->current, descriptor));
    sequence_want_hint(client, operation->shard, now_ns);
    begin(client, operation, STEP_LOOK_BEYOND, now_ns);
}

void reconfigure_begin(struct client *client, struct operation *operation, uint64_t now_ns)
{
    operation->reconfiguration->ballot.proposer = random_next(&client->random) | 1;
    look(client, operation, now_ns);
}

/* ---------------------------------------------------------------- a new configuration */

/* Build the requested configuration as successor of the current one, with the incarnations that its members sent. */
static struct view *make_target(struct client *client, struct operation *operation, const uint64_t *incarnations)
{
    struct reconfiguration *reconfiguration = operation->reconfiguration;
    struct config *wanted = &reconfiguration->wanted;
    wanted->cluster = client->cluster->digest;
    wanted->shard = operation->shard;
    wanted->index = reconfiguration->current->config.index + 1;
    wanted->parent = reconfiguration->current->config.id;
    wanted->kind =
        reconfiguration->current->config.kind == POOL_OBJECTS ? POOL_OBJECTS : pool_kind_of_registers(wanted->kind);
    wanted->floor_z = floor_choose(reconfiguration);
    for (unsigned i = 0; i < wanted->member_count; i++)
        wanted->members[i].incarnation = incarnations ? incarnations[i] : 0;
    uint8_t encoded[CONFIG_ENCODED_BYTES_MAX];
    const size_t encoded_bytes = config_encode(wanted, encoded, sizeof encoded);
    return sequence_view(client, slice_borrow(encoded, encoded_bytes));
}

/* Ask the members of the new configuration for their ids and incarnations. */
static void greet(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct reconfiguration *reconfiguration = operation->reconfiguration;
    const struct config *wanted = &reconfiguration->wanted;
    const struct config *current = &reconfiguration->current->config;
    if ((wanted->kind >= POOL_DECIDED && !code_can_decide(wanted->code)) ||
        wanted->kind < pool_kind_of_registers(current->kind)) {
        snprintf(operation->outcome.detail, sizeof operation->outcome.detail, "%s, and needs a repl, rs or ec code",
                 pool_kind_max(current->kind, wanted->kind) >= POOL_TRANSACTIONAL
                     ? "a transactional pool stays transactional"
                     : "a decided pool stays decided");
        reconfigure_end(client, operation, AREG_EINVAL);
        return;
    }
    reconfiguration->question.cluster = client->cluster->digest;
    reconfiguration->question.named = optional_members(reconfiguration);
    view_set(&reconfiguration->target, make_target(client, operation, NULL));
    begin(client, operation, STEP_GREET, now_ns);
}

/* When the floor can be chosen, ask all new members to record their membership. */
static void scan(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct reconfiguration *reconfiguration = operation->reconfiguration;
    if (floor_needs_scan(reconfiguration)) {
        begin(client, operation, STEP_SCAN, now_ns);
        return;
    }
    view_set(&reconfiguration->target, make_target(client, operation, reconfiguration->question.incarnations));
    view_set(&reconfiguration->own, view_ref(reconfiguration->target));
    begin_with_target(client, operation, STEP_JOIN, now_ns);
}

static void after_greet(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct reconfiguration *reconfiguration = operation->reconfiguration;
    for (struct voters left = reconfiguration->question.named; left.bits;) {
        const unsigned member_index = voters_take_first(&left);
        reconfiguration->question.incarnations[member_index] = optional_incarnation(reconfiguration, member_index);
    }
    /* Only an admin rebuilds a host. */
    for (unsigned i = 0; i < reconfiguration->wanted.member_count && config_is_compaction(&reconfiguration->wanted);
         i++) {
        const uint64_t named = reconfiguration->named_incarnations[i];
        if (named == 0 || named == reconfiguration->question.incarnations[i])
            continue;
        snprintf(operation->outcome.detail, sizeof operation->outcome.detail,
                 "%s has lost its data; see areg-reconfig status", reconfiguration->wanted.members[i].id.text);
        reconfigure_end(client, operation, AREG_EINVAL);
        return;
    }
    scan(client, operation, now_ns);
}

/* ---------------------------------------------------------------- consensus */

static void prepare(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct reconfiguration *reconfiguration = operation->reconfiguration;
    struct config_question *question = &reconfiguration->question;
    /* Larger than all ballots that members have named; a proposer never uses a ballot twice. */
    reconfiguration->ballot.round = u64_max(reconfiguration->ballot.round, question->promised.round);
    reconfiguration->ballot.round++;
    question->ballot = reconfiguration->ballot;
    question->accepted = (struct ballot){0};
    question->accepted_bytes = 0;
    question->promisers = (struct voters){0};
    begin(client, operation, STEP_PREPARE, now_ns);
}

static void after_join(struct client *client, struct operation *operation, uint64_t now_ns)
{
    if (operation->reconfiguration->is_held)
        operation_settle(client, operation);
    else if (operation->reconfiguration->earlier)
        transfer(client, operation, now_ns);
    else
        prepare(client, operation, now_ns);
}

/*
 * A finish has found no proposal. But a member that has not answered may have one, which the next proposer would find
 * and complete. An empty vote under our larger ballot hides it (docs/internals/protocol.md, "The empty vote").
 */
static void vote_empty(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct reconfiguration *reconfiguration = operation->reconfiguration;
    struct config_question *question = &reconfiguration->question;
    const struct config *current = &reconfiguration->current->config;
    const struct voters silent = voters_minus(code_deciders(current->code), question->promisers);
    const bool has_nobody_voted = silent.bits == 0 && question->accepted.round == 0;
    if (has_nobody_voted || reconfiguration->order.gone.bits || PLANTED(PLANT_RESUME_NO_VOTE)) {
        reconfigure_end(client, operation, AREG_OK);
    } else {
        question->descriptor = reconfiguration->current->descriptor;
        begin(client, operation, STEP_VOTE_EMPTY, now_ns);
    }
}

static void after_empty_vote(struct client *client, struct operation *operation, uint64_t now_ns)
{
    (void)now_ns;
    reconfigure_end(client, operation, AREG_OK);
}

/*
 * A majority has promised to refuse smaller ballots. Propose the configuration that was accepted under the largest
 * ballot. If there is none, or that vote is empty, propose our own; RECONFIGURE_FINISH has none.
 */
static void propose(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct reconfiguration *reconfiguration = operation->reconfiguration;
    struct config_question *question = &reconfiguration->question;
    /* With a map, the founding is over, and its vote counts as an empty one. Force does not depend on its members. */
    if ((reconfiguration->map_serial > 0 || reconfiguration->order.is_forced || PLANTED(PLANT_FOUND_IGNORED)) &&
        config_is_founding(&reconfiguration->current->config,
                           slice_borrow(question->accepted_descriptor, question->accepted_bytes)))
        question->accepted_bytes = 0;
    if (question->accepted_bytes == 0 && !reconfiguration->own && reconfiguration->founding.bytes == 0) {
        vote_empty(client, operation, now_ns);
        return;
    }
    question->descriptor = reconfiguration->own ? reconfiguration->own->descriptor : reconfiguration->founding;
    if (question->accepted_bytes > 0 && !(PLANTED(PLANT_TWO_DECIDERS) && reconfiguration->own))
        question->descriptor = slice_borrow(question->accepted_descriptor, question->accepted_bytes);
    reconfiguration->is_proposed |= question->accepted_bytes == 0;
    begin(client, operation, STEP_ACCEPT, now_ns);
}

/* Another proposer was faster. It may die before it is done, so try again later. */
static void propose_again(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct reconfiguration *reconfiguration = operation->reconfiguration;
    const uint64_t delay_ns = backoff_ns(propose_backoff, reconfiguration->refusal_count++);
    operation->again_ns = now_ns + 1 + random_below(&client->random, delay_ns);
    operation_settle(client, operation);
}

/* ---------------------------------------------------------------- from the decision to the end */

/* Store the decided successor, `descriptor`, at the current members. From here on clients use it. */
static void install(struct client *client, struct operation *operation, struct slice descriptor, uint64_t now_ns)
{
    struct reconfiguration *reconfiguration = operation->reconfiguration;
    view_set(&reconfiguration->target, sequence_successor(client, reconfiguration->current, descriptor));
    reconfiguration->is_chosen |= is_own(reconfiguration);
    begin_with_target(client, operation, STEP_INSTALL, now_ns);
}

static void install_accepted(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const struct reconfiguration *reconfiguration = operation->reconfiguration;
    const bool installs_own = PLANTED(PLANT_INSTALLS_OWN) && reconfiguration->own;
    if (config_is_founding(&reconfiguration->current->config, reconfiguration->question.descriptor))
        reconfigure_end_founded(client, operation);
    else
        install(client, operation,
                installs_own ? reconfiguration->own->descriptor : reconfiguration->question.descriptor, now_ns);
}

/* False: out of memory. */
static bool encode_order(struct client *client, struct reconfiguration *reconfiguration)
{
    uint8_t room[RESCUE_ORDER_BYTES_MAX];
    struct rescue_order order = reconfiguration->order;
    order.attempt = random_next(&client->random);
    order.on_lost = reconfiguration->rescue.on_lost;
    order.earlier = reconfiguration->earlier ? reconfiguration->earlier->descriptor : (struct slice){0};
    slice_unref(&reconfiguration->encoded_order);
    reconfiguration->encoded_order = slice_copy(rescue_order_encode(&order, room));
    return reconfiguration->encoded_order.owner != NULL;
}

/* The workers of the target's members move all registers there. */
static void transfer(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct reconfiguration *reconfiguration = operation->reconfiguration;
    if (reconfiguration->is_rescue && !encode_order(client, reconfiguration)) {
        reconfigure_give_up(client, operation, AREG_ENOMEM);
        return;
    }
    operation->outcome.is_forced |= reconfiguration->order.is_forced;
    reconfiguration->question = (struct config_question){
        .order = reconfiguration->encoded_order,
        .descriptor = reconfiguration->current->descriptor,
        .preferred = move_receivers(&reconfiguration->current->config, &reconfiguration->target->config),
        .sets_pace = reconfiguration->pace.sets_pace,
        .is_paused = reconfiguration->pace.is_paused,
        .bytes_per_s = reconfiguration->pace.bytes_per_s,
    };
    reconfiguration->finalize_ns =
        reconfiguration->target->config.kind >= POOL_TRANSACTIONAL ? now_ns + PENDING_NS_MIN : 0;
    begin(client, operation, STEP_TRANSFER, now_ns);
}

/* A compaction leaves an admin's change alone: it may be paused. A rescue needs its own order and pace. */
static bool must_yield(const struct reconfiguration *reconfiguration, struct slice descriptor)
{
    struct config pending;
    if (config_decode(descriptor, &pending) != AREG_OK)
        return false;
    if (config_is_compaction(&reconfiguration->wanted))
        return !config_is_compaction(&pending);
    return reconfiguration->yields_to_rescue && config_is_of_rescue(&pending);
}

static void after_install(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const struct reconfiguration *reconfiguration = operation->reconfiguration;
    if (reconfiguration->is_rescue && !is_own(reconfiguration))
        call_roll(client, operation, STEP_ROLL_CALL_PENDING, now_ns);
    else if (must_yield(reconfiguration, reconfiguration->target->descriptor))
        reconfigure_end(client, operation, reconfigure_effect(reconfiguration));
    else if (reconfiguration->goal != RECONFIGURE_LINK)
        transfer(client, operation, now_ns);
    else if (is_linked(reconfiguration, reconfiguration->target))
        reconfigure_end(client, operation, AREG_OK);
    else
        begin(client, operation, STEP_LOOK_BEYOND, now_ns);
}

static void after_transfer(struct client *client, struct operation *operation, uint64_t now_ns)
{
    if (now_ns < operation->reconfiguration->finalize_ns) {
        operation->again_ns = operation->reconfiguration->finalize_ns;
        extend(operation, operation->again_ns);
        operation_settle(client, operation);
        return;
    }
    begin_with_target(client, operation,
                      operation->reconfiguration->earlier ? STEP_FINALIZE_EARLIER : STEP_FINALIZE_CURRENT, now_ns);
}

static void finalize_current(struct client *client, struct operation *operation, uint64_t now_ns)
{
    begin_with_target(client, operation, STEP_FINALIZE_CURRENT, now_ns);
}

static void finalize_target(struct client *client, struct operation *operation, uint64_t now_ns)
{
    begin_with_target(client, operation, STEP_FINALIZE_TARGET, now_ns);
}

/* The member may have started from an old copy (docs/internals/protocol.md, "A finalization names the run"). */
static void check_transfer(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct reconfiguration *reconfiguration = operation->reconfiguration;
    config_ask_forget_progress(&reconfiguration->question);
    reconfiguration->question.descriptor = reconfiguration->current->descriptor;
    begin(client, operation, STEP_CHECK_TRANSFER, now_ns);
}

/* The target is finalized. */
static void finish(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct reconfiguration *reconfiguration = operation->reconfiguration;
    const bool is_done = is_own(reconfiguration);
    sequence_advance(client, reconfiguration->target);
    view_set(&reconfiguration->current, reconfiguration->target);
    reconfiguration->target = NULL;
    view_set(&reconfiguration->earlier, NULL);
    if (is_done)
        reconfigure_end(client, operation, AREG_OK);
    else
        look(client, operation, now_ns);
}

/* ---------------------------------------------------------------- results of a roll call */

/*
 * Force fences the gone members, except those that the rescue may still need. After a restore, a host may lack this
 * configuration, and yet be a survivor of its predecessor, or a member of its successor.
 */
static struct voters members_to_fence(const struct reconfiguration *reconfiguration)
{
    const struct rescue_order *order = &reconfiguration->order;
    const struct config *config = &reconfiguration->current->config;
    struct voters fenced = voters_minus(order->gone, reconfiguration->question.strangers);
    for (unsigned i = 0; i < config->member_count && reconfiguration->earlier; i++) {
        const int before = config_member_index(&reconfiguration->earlier->config, &config->members[i].id);
        if (before >= 0 && !voters_has(order->earlier_gone, (unsigned)before))
            voters_remove(&fenced, i);
    }
    return order->is_forced ? fenced : (struct voters){0};
}

static void excuse(struct client *client, struct operation *operation, enum step step, uint64_t now_ns)
{
    struct reconfiguration *reconfiguration = operation->reconfiguration;
    struct config_question *question = &reconfiguration->question;
    reconfiguration->order.gone = question->named = voters_minus(question->named, question->present);
    question->roll_call = (struct roll_call){reconfiguration->order.gone.bits, reconfiguration->order.is_forced,
                                             members_to_fence(reconfiguration).bits};
    begin(client, operation, step, now_ns);
}

static void after_roll_call(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct reconfiguration *reconfiguration = operation->reconfiguration;
    const struct rescue *rescue = &reconfiguration->rescue;
    const bool is_safe = rescue_is_safe(reconfiguration->current->config.code, reconfiguration->question.present);
    reconfiguration->order.is_forced = !is_safe || rescue->must_force;
    if (is_safe || rescue->may_force || rescue->must_force)
        excuse(client, operation, STEP_EXCUSE, now_ns);
    else
        reconfigure_refuse_without_force(client, operation);
}

/*
 * A pending configuration without a quorum can neither be filled nor decide its successor. Force makes that successor
 * without a vote, and fills it from both configurations.
 */
static void after_pending_roll_call(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct reconfiguration *reconfiguration = operation->reconfiguration;
    const struct config *pending = &reconfiguration->target->config;
    if (code_is_quorum(pending->code, QUORUM_WRITE, reconfiguration->question.present)) {
        transfer(client, operation, now_ns);
    } else if (!reconfiguration->rescue.may_force && !reconfiguration->rescue.must_force) {
        reconfigure_refuse_without_force(client, operation);
    } else if (reconfiguration->goal == RECONFIGURE_FINISH) {
        reconfigure_end(client, operation, AREG_OK);
    } else if (!config_id_equal(pending->id, reconfiguration->expected)) {
        snprintf(operation->outcome.detail, sizeof operation->outcome.detail,
                 "c%u is pending, and this change was not made for it", pending->index);
        reconfigure_end(client, operation, AREG_ESTALE);
    } else {
        reconfiguration->earlier = reconfiguration->current;
        reconfiguration->current = reconfiguration->target;
        reconfiguration->target = NULL;
        reconfiguration->order = (struct rescue_order){.is_forced = true, .earlier_gone = reconfiguration->order.gone};
        excuse(client, operation, STEP_EXCUSE_PENDING, now_ns);
    }
}

/* ---------------------------------------------------------------- results of looking */

/* There is no successor of the current configuration. */
static void after_look(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const struct reconfiguration *reconfiguration = operation->reconfiguration;
    const struct config *current = &reconfiguration->current->config;
    const enum areg_error effect = reconfigure_effect(reconfiguration);
    if (effect == AREG_EMAYBE)
        snprintf(operation->outcome.detail, sizeof operation->outcome.detail,
                 "more changes have followed (the last configuration is c%u); see areg-reconfig history",
                 current->index);
    if (reconfiguration->goal == RECONFIGURE_LOOK)
        reconfigure_end(client, operation, AREG_OK);
    else if (reconfiguration->goal == RECONFIGURE_LINK)
        reconfigure_end(client, operation, AREG_ENOTFOUND);
    else if (effect != AREG_ESTALE)
        reconfigure_end(client, operation, effect);
    else if (reconfiguration->goal == RECONFIGURE_FINISH || reconfiguration->goal == RECONFIGURE_FOUND)
        prepare(client, operation, now_ns);
    else if (config_id_equal(current->id, reconfiguration->expected))
        greet(client, operation, now_ns);
    else
        reconfigure_end_stale(client, operation);
}

static void after_finding_pending(struct client *client, struct operation *operation, struct slice descriptor,
                                  uint64_t now_ns)
{
    struct reconfiguration *reconfiguration = operation->reconfiguration;
    if (reconfiguration->goal == RECONFIGURE_LOOK) {
        look_beyond(client, operation, descriptor, now_ns);
    } else if (must_yield(reconfiguration, descriptor)) {
        reconfigure_end(client, operation, reconfigure_effect(reconfiguration));
    } else if (reconfiguration->goal == RECONFIGURE_CHANGE && PLANTED(PLANT_PROPOSE_ON_PENDING)) {
        view_set(&reconfiguration->current, sequence_successor(client, reconfiguration->current, descriptor));
        greet(client, operation, now_ns);
    } else {
        install(client, operation, descriptor, now_ns);
    }
}

/* ---------------------------------------------------------------- events */

/* Some member has shown a successor of the configuration that is asked. False: this step ignores it, or waits for more
 * answers first. */
static bool follow_next(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const struct reconfiguration *reconfiguration = operation->reconfiguration;
    const enum step step = reconfiguration->step;
    const bool matters =
        step == STEP_LOOK
            ? operation->ask.state == ASK_DONE || reconfiguration->goal == RECONFIGURE_LINK
            : step == STEP_LOOK_BEYOND || step == STEP_ROLL_CALL_PENDING || steps[step].shown == RECONFIGURE_PROPOSING;
    if (!matters)
        return false;
    struct slice next = slice_ref(operation->ask.next);
    operation_close_ask(client, operation);
    if (step == STEP_LOOK) {
        after_finding_pending(client, operation, next, now_ns);
    } else if (steps[step].asked == TARGET) {
        sequence_advance(client, reconfiguration->target); /* Only a finalized configuration has a successor. */
        look(client, operation, now_ns);
    } else {
        install(client, operation, next, now_ns);
    }
    slice_unref(&next);
    return true;
}

/* A refusal ends the change. Only a refused proposal is tried again. */
static void after_failure(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const enum step step = operation->reconfiguration->step;
    const enum areg_error error = operation->ask.error;
    if (steps[step].shown == RECONFIGURE_PROPOSING && error == AREG_EBUSY) {
        operation_close_ask(client, operation);
        propose_again(client, operation, now_ns);
        return;
    }
    reconfigure_describe_refusal(operation);
    if (error == AREG_EACCES || operation->reconfiguration->goal == RECONFIGURE_LINK)
        reconfigure_give_up(client, operation, error);
    else
        reconfigure_end(client, operation, step == STEP_LOOK_BEYOND ? AREG_OK : error);
}

/*
 * A later configuration is finalized, so the running step is obsolete: start again by looking. False if we are only
 * announcing this finalization ourselves.
 */
static bool look_again(struct client *client, struct operation *operation, const struct config *final, uint64_t now_ns)
{
    const struct reconfiguration *reconfiguration = operation->reconfiguration;
    if (reconfiguration->step >= STEP_FINALIZE_EARLIER && final->index <= reconfiguration->target->config.index)
        return false;
    if (operation->ask.config)
        operation_close_ask(client, operation);
    look(client, operation, now_ns);
    return true;
}

void reconfigure_jump(struct client *client, struct operation *operation, struct view *view, uint64_t now_ns)
{
    look_again(client, operation, &view->config, now_ns);
}

static bool look_again_if_retired(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct view *view = operation->ask.later.bytes > 0 ? sequence_view(client, operation->ask.later) : NULL;
    if (!view)
        return false;
    sequence_advance(client, view);
    const bool is_late = look_again(client, operation, &view->config, now_ns);
    view_unref(view);
    return is_late;
}

void reconfigure_proceed(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const struct reconfiguration *reconfiguration = operation->reconfiguration;
    const struct ask *ask = &operation->ask;
    if (!ask->config) {
        /* Between two attempts, held, or before the finalization. */
        if (reconfiguration->step == STEP_TRANSFER)
            after_transfer(client, operation, now_ns);
        else if (now_ns >= operation->again_ns)
            prepare(client, operation, now_ns);
        else
            operation_settle(client, operation);
        return;
    }
    if (look_again_if_retired(client, operation, now_ns) || reconfigure_refuse_if_restored(client, operation) ||
        (ask->next.bytes > 0 && follow_next(client, operation, now_ns)))
        return;
    if ((reconfiguration->step == STEP_GREET || reconfiguration->step == STEP_JOIN) &&
        reconfigure_meets_fence(client, operation)) {
        reconfigure_end(client, operation, AREG_EINVAL);
        return;
    }
    if (reconfiguration->step == STEP_SCAN && ask->state != ASK_WAITING)
        floor_keep_scanned(operation);
    if (ask->state == ASK_WAITING) {
        if (ask->kind == ASK_TRANSFER)
            extend_while_heard(operation);
        operation_settle(client, operation);
    } else if (ask->state == ASK_FAILED && reconfiguration->step != STEP_SCAN) {
        after_failure(client, operation, now_ns);
    } else {
        operation_close_ask(client, operation);
        if (reconfiguration->question.has_new_run)
            check_transfer(client, operation, now_ns);
        else
            steps[reconfiguration->step].then(client, operation, now_ns);
    }
}

/* ---------------------------------------------------------------- progress reports */

static bool is_waiting_to_propose(const struct operation *operation)
{
    const struct reconfiguration *reconfiguration = operation->reconfiguration;
    return reconfiguration->step == STEP_JOIN && reconfiguration->is_held && !operation->ask.config;
}

void reconfigure_propose(struct client *client, struct operation *operation, uint64_t now_ns)
{
    if (!is_waiting_to_propose(operation))
        return;
    operation->reconfiguration->is_held = false;
    after_join(client, operation, now_ns);
}

void reconfigure_progress(const struct operation *operation, struct reconfigure_progress *progress)
{
    const struct reconfiguration *reconfiguration = operation->reconfiguration;
    *progress = (struct reconfigure_progress){.step = steps[reconfiguration->step].shown,
                                              .is_own = is_own(reconfiguration),
                                              .is_held = is_waiting_to_propose(operation),
                                              .asks_target = steps[reconfiguration->step].asked == TARGET};
    if (reconfiguration->target)
        progress->target = reconfiguration->target->config;
    if (reconfiguration->step >= STEP_TRANSFER) {
        const struct transfer_progress all =
            config_ask_progress(&reconfiguration->question, progress->target.member_count);
        progress->parts_moved = all.parts_moved;
        progress->register_count = all.register_count;
        progress->bytes = all.bytes;
        progress->stuck_count = all.stuck_count;
        progress->has_reports = config_ask_has_reports(&reconfiguration->question);
        progress->is_paused = all.is_paused;
        progress->bytes_per_s = all.bytes_per_s;
    }
    if (operation->ask.config)
        progress->missing = ask_missing(&operation->ask);
}
