/*
 * Runs reads, writes and moves in a decided configuration: Paxos on one register, with tags as ballots
 * (docs/internals/protocol.md, "Decided pools"). phases.c and move.c find the configuration, and take the operation
 * back when it has a successor.
 *
 * Each step (decision.h) finds a value or completes one. Then choose_step() ends the operation, or chooses the next.
 */
#include "client/engine/engine.h"

#include "client/dap/room.h"
#include "client/engine/ballots.h"
#include "client/engine/bases.h"
#include "client/engine/early_read.h"
#include "client/engine/follow_up.h"
#include "client/engine/found.h"
#include "client/engine/key_holds.h"
#include "codec/checksum.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/cluster/floor.h"
#include "core/plant.h"
#include "core/register/key.h"

#include <stdio.h>
#include <string.h>

/* A base is the caller's input. One above this does not set the ballot, or a typo could use up all ballots. */
#define BASE_Z_MAX (UINT64_C(1) << 48)

enum {
    /* Pauses that an operation without a value to write leaves to a writer, before it takes the claim away. */
    POLITE_PAUSE_COUNT = 2,
    /* A get does not fetch a larger intent again. It needs one more round when the intent is gone. */
    REFETCHED_BYTES_MAX = 16 << 10,
};

/* ---------------------------------------------------------------- what is known */

/* Name a version of this write in its outcome. */
static void report_own(struct operation *operation, struct tag version)
{
    const struct attributes *attributes = &operation->write.attributes;
    operation->outcome.tag = attributes->has_visible_tag ? attributes->visible_tag : version;
    operation->outcome.version = version;
}

static bool holds_claim(const struct operation *operation)
{
    const struct decision *decision = &operation->decision;
    return decision->step == DECISION_GRANTED && tag_compare(decision->ballot, found_tag(operation)) > 0;
}

/* The members that can take their fragments of the found value from their own disks. A rescue may change its version.
 */
static struct voters adopters(const struct operation *operation)
{
    const struct decision *decision = &operation->decision;
    if (operation->kind != CLIENT_MOVE || operation->has_order || decision->origin == ORIGIN_HERE ||
        decision->has_listed || decision->must_send || operation->corrupt.bits)
        return (struct voters){0};
    return move_adopters(&operation->source->config, &operation->target->config);
}

/* Whether the found value can be put without fetching anything. */
static bool can_put_found(const struct operation *operation)
{
    return operation->decision.has_value || (adopters(operation).bits && !operation->move.needs_value);
}

/* ---------------------------------------------------------------- steps */

static struct ask_options prepare(struct client *client, struct operation *operation, enum decision_step step,
                                  uint64_t now_ns)
{
    struct decision *decision = &operation->decision;
    decision->step = step;
    decision->step_ns = now_ns;
    operation->again_ns = UINT64_MAX;
    view_set(&operation->view, view_ref(decision_asks_parent(decision) ? decision->parent : decision->view));
    struct ask_options options = operation_ask_options(client, operation, now_ns);
    options.is_brief = (operation->kind == CLIENT_GET || operation->kind == CLIENT_STAT) && !decision->wants_lineage &&
                       step != DECISION_CLAIM;
    return options;
}

/* After a restore, a quorum may have too few fragments of a value. A rescue must not give that value up. */
static void begin_deciding(struct client *client, struct operation *operation, enum areg_error error, uint64_t now_ns)
{
    if (operation->has_order)
        operation->ask.patience_ns = ASK_PATIENCE_NS;
    operation_enter_or_give_up(client, operation, OP_DECIDING, error, now_ns);
}

static void look(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct ask_options options = prepare(client, operation, DECISION_LOOK, now_ns);
    options.awaits_intent = operation->decision.wait_count > 0;
    options.asks_all |= key_holds_ask(client, operation, now_ns) || options.awaits_intent;
    /* A fresh lock is not confirmed yet. With handoffs, only the lists of all members show that it is complete. */
    options.asks_all |= operation->sees_intents && code_hands_off(options.config->code);
    const bool wants_value = operation->decision.wants_value || operation->decision.must_fetch;
    begin_deciding(client, operation, ask_begin_get_data(&operation->ask, &options, wants_value, now_ns), now_ns);
}

/* Only closed members count, so no put can complete in the predecessor without being seen here (S1). */
static struct ask_options prepare_parent(struct client *client, struct operation *operation, enum decision_step step,
                                         uint64_t now_ns)
{
    struct ask_options options = prepare(client, operation, step, now_ns);
    if (!PLANTED(PLANT_CAS_OPEN_PARENT))
        options.link = operation->decision.view->descriptor;
    return options;
}

static void ask_parent(struct client *client, struct operation *operation, enum decision_step step, uint64_t now_ns)
{
    struct ask_options options = prepare_parent(client, operation, step, now_ns);
    if (operation->kind == CLIENT_MOVE)
        options.donors = operation->move.donors;
    /* If a comparison finds the value lost, a put completes it. So that is no reason to wait for dead members. */
    options.is_impatient |= step == DECISION_COMPARE;
    const bool wants_value =
        operation->decision.wants_value || (operation->kind == CLIENT_MOVE && operation->move.needs_value);
    const enum areg_error error = ask_begin_get_data(&operation->ask, &options, wants_value, now_ns);
    operation_enter_or_give_up(client, operation, OP_DECIDING, error, now_ns);
}

/* A write may have wanted a value that is no longer found. It must not fail because the predecessor's is lost. */
static void begin_inheriting(struct client *client, struct operation *operation, uint64_t now_ns)
{
    if (operation_is_write(operation))
        operation->decision.wants_value = false;
    operation->decision.keeps_claim = operation->decision.step == DECISION_GRANTED;
    if (!early_read_adopt(client, operation)) {
        ask_parent(client, operation, DECISION_INHERIT, now_ns);
        return;
    }
    prepare(client, operation, DECISION_INHERIT, now_ns);
    operation_enter(client, operation, OP_DECIDING, now_ns);
    decide_proceed(client, operation, now_ns);
}

/* A large value that has been moved would cross the network twice. */
static void read_parent_early(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const struct decision *decision = &operation->decision;
    if (decision->wants_value &&
        (operation->expected_bytes > 0 || decision->view->large_read_count + decision->parent->large_read_count > 0))
        return;
    struct ask_options options = prepare_parent(client, operation, DECISION_INHERIT, now_ns);
    options.asks_all = true;
    early_read_begin(operation, &options, now_ns);
}

/* Claim the register. If the operation holds the claim already, this only asks again. */
static void claim(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct decision *decision = &operation->decision;
    const bool is_repeated = PLANTED(PLANT_OPEN_TWICE) && decision->ballot.w != 0 && decision->denied_count == 0;
    const bool is_first = decision->ballot.w == 0 || is_repeated;
    if (!holds_claim(operation) && !is_repeated)
        ballots_raise(client, operation);
    if (PLANTED(PLANT_CAS_PLAIN_MOVE) && operation->kind == CLIENT_MOVE)
        decision->ballot.w = PLANTED_MOVE_W;
    if (decision->ballot.z >= TAG_Z_MAX) {
        operation_give_up(client, operation, AREG_ECORRUPT);
        return;
    }
    struct ask_options options = prepare(client, operation, DECISION_CLAIM, now_ns);
    /* Writes stay together as in a get-tag. And members recognise a holder's put by its claim. */
    options.asks_all |= client->inflight_count > 1 || operation->hold.id != 0;
    struct claim wanted = {.ballot = decision->ballot, .newest_max = TAG_ABOVE_ALL};
    wanted.is_open = is_first && decision->will_write && options.config->kind >= POOL_TRANSACTIONAL;
    if (decision->will_write && operation->write.is_conditional)
        wanted.newest_max = decision->newest;
    if (decision->will_write && operation->kind == CLIENT_PUT)
        wanted.needed_bytes = 1 + room_needed_bytes(&options, operation->write.value.bytes);
    const bool wants_value = decision->wants_value || decision->must_fetch;
    const enum areg_error error = ask_begin_claim(&operation->ask, &options, &wanted, wants_value, now_ns);
    operation->ask.avoids_full = operation->kind == CLIENT_MOVE && !operation->has_order;
    begin_deciding(client, operation, error, now_ns);
}

/* Let a rival finish: wait for a random number of rounds. */
static void begin_pause(struct client *client, struct operation *operation, enum decision_step step, uint64_t now_ns)
{
    struct decision *decision = &operation->decision;
    operation->again_ns = ballots_end_of_pause(client, operation, now_ns);
    decision->pause_count++;
    decision->step = step;
    view_set(&operation->view, view_ref(decision->view));
    operation_settle(client, operation);
}

static enum decision_step polite_pause(const struct decision *decision)
{
    return decision->pause_count < POLITE_PAUSE_COUNT ? DECISION_PAUSE_BEFORE_LOOK : DECISION_PAUSE_BEFORE_CLAIM;
}

/* The next look asks the predecessor again, if it finds no value. */
static void forget_found(struct operation *operation)
{
    carried_fini(&operation->carried);
    operation->decision.origin = ORIGIN_HERE;
}

/* Only look until the intent is gone: a claim would overtake the puts of its transaction. */
static void wait_for_intent(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct decision *decision = &operation->decision;
    operation->again_ns = ballots_end_of_wait(client, operation, now_ns);
    decision->wants_value =
        operation->kind == CLIENT_GET && operation->carried.value.entry.value_bytes <= REFETCHED_BYTES_MAX;
    decision->step = DECISION_PAUSE_BEFORE_LOOK;
    decision->has_compared = false;
    forget_found(operation); /* The predecessor tells when the change has ended. */
    view_set(&operation->view, view_ref(decision->view));
    operation_settle(client, operation);
}

/* Put the carried value under `tag`. Members in `holders` have it under this tag already. */
static void put(struct client *client, struct operation *operation, struct tag tag, struct voters holders,
                uint64_t now_ns)
{
    struct decision *decision = &operation->decision;
    const struct tag dead_min = decision->step == DECISION_GRANTED ? decision->dead_min : TAG_ZERO;
    const bool is_direct = decision->step == DECISION_BASED;
    const struct ask_options options = prepare(client, operation, DECISION_PUT, now_ns);
    struct coded_value value;
    enum areg_error error = carried_give(&operation->carried, decision->view, &value);
    value.entry.tag = tag;
    if (!lineage_has_attributes(lineage_slice(&value.lineage)))
        value.entry.ttl_left_ms = 0; /* A new lineage may have replaced the one that a host has sent. */
    if (PLANTED(PLANT_EXPIRY_RESTARTS_AT_MOVE) && operation->kind == CLIENT_MOVE)
        value.entry.ttl_left_ms = 0;
    if (PLANTED(PLANT_MOVE_DROPS_ATTRIBUTES) && operation->kind == CLIENT_MOVE &&
        lineage_has_attributes(lineage_slice(&value.lineage))) {
        value.lineage.bytes = value.lineage.at[value.lineage.bytes - 1] * LINEAGE_TAG_BYTES;
        value.entry.ttl_left_ms = 0;
    }
    if (error == AREG_OK && operation->kind == CLIENT_MOVE)
        error = ask_begin_move(&operation->ask, &options, &value, adopters(operation), now_ns);
    else if (error == AREG_OK)
        error = ask_begin_put_data(&operation->ask, &options, &value, holders, now_ns);
    coded_value_fini(&value);
    forget_found(operation);
    decision->must_send = false;
    decision->newest = tag_max(decision->newest, tag);
    operation_replace_corrupt(operation);
    if (operation->kind == CLIENT_MOVE)
        operation->ask.plan.preferred = move_receivers(&operation->source->config, &operation->target->config);
    operation->ask.dead_min = dead_min;
    operation->ask.direct = (struct direct_put){.is_on = is_direct, .base = decision->attempts.last_tag};
    operation->ask.is_new_value = decision->will_write;
    operation->outcome.wrote_back |= !decision->will_write;
    operation_enter_or_give_up(client, operation, OP_DECIDING, error, now_ns);
}

static void init_first_lineage(const struct operation *operation, struct lineage *lineage, struct tag version)
{
    const struct tag horizon = found_horizon(operation);
    lineage_init_first(lineage, tag_compare(horizon, version) < 0 ? horizon : TAG_ZERO, version);
}

/* Outvote an abandoned write in an empty register, with a tombstone that shows the same tag. */
static void put_empty(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct decision *decision = &operation->decision;
    const struct slice empty = {0};
    struct coded_value value = {.entry = {.value_digest = checksum_value(empty), .flags = ENTRY_TOMBSTONE},
                                .present = voters_all(decision->view->config.member_count)};
    const enum areg_error error = codec_encode(decision->view->codec, empty, value.present, value.fragments);
    if (error != AREG_OK) {
        operation_give_up(client, operation, error);
        return;
    }
    init_first_lineage(operation, &value.lineage, decision->ballot);
    lineage_add_attributes(&value.lineage, &(struct attributes){.has_visible_tag = true});
    carried_take(&operation->carried, decision->view, &value);
    put(client, operation, decision->ballot, (struct voters){0}, now_ns);
}

/* Put the write's own value on top of the found one. Its version changes only with the value below it, or the floor. */
static void put_own(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct decision *decision = &operation->decision;
    struct attempts *attempts = &decision->attempts;
    struct coded_value value;
    const enum areg_error error = carried_cut(operation, decision->view, &value);
    if (error != AREG_OK) {
        operation_give_up(client, operation, error);
        return;
    }
    const bool is_old = tag_compare(attempts->version, found_floor(operation)) < 0 && !PLANTED(PLANT_DROP_OLD_VERSION);
    if (tag_is_zero(attempts->first) || decision->origin == ORIGIN_LOST || is_old ||
        !tag_equal(attempts->parent, found_version(operation))) {
        attempts->version = decision->ballot;
        attempts->parent = found_version(operation);
        /* With two versions under way, AREG_EMAYBE can name neither. */
        if (operation->write.may_have_effect)
            operation->outcome.tag = operation->outcome.version = TAG_ZERO;
        else
            report_own(operation, attempts->version);
    }
    operation->write.is_ruled_out = false;
    if (tag_is_zero(attempts->first))
        attempts->first = attempts->version;
    attempts->last_tag = decision->step == DECISION_BASED ? found_tag(operation) : decision->ballot;
    operation->outcome.value_bytes = value.entry.value_bytes;
    if (decision->origin == ORIGIN_LOST)
        lineage_init_over_lost(&value.lineage, attempts->version);
    else if (!operation->carried.view)
        init_first_lineage(operation, &value.lineage, attempts->version);
    else
        lineage_init_child(&value.lineage, found_lineage(operation), attempts->version);
    lineage_add_attributes(&value.lineage, &operation->write.attributes);
    carried_take(&operation->carried, decision->view, &value);
    put(client, operation, decision->ballot, (struct voters){0}, now_ns);
}

/* ---------------------------------------------------------------- choosing the next step */

static void note_seen(struct client *client, struct operation *operation, struct tag applied)
{
    const struct decision *decision = &operation->decision;
    struct seen_tag seen = seen_tags_get(&client->seen_tags, operation->key);
    seen.tag = found_tag(operation);
    seen.version = found_visible_tag(operation);
    if (operation_is_write(operation))
        seen.has_lost = tag_is_zero(applied) || decision->pause_count > 0 || operation->hold.id != 0;
    const bool is_held_read = !operation_is_write(operation) && operation->hold.id != 0;
    seen.interrupted = is_held_read ? tag_max(decision->newest, decision->promised) : TAG_ZERO;
    operation->outcome.is_contested = seen.has_lost;
    seen_tags_set(&client->seen_tags, seen);
}

static void finish(struct client *client, struct operation *operation, struct tag applied, uint64_t now_ns)
{
    const struct carried *carried = &operation->carried;
    note_seen(client, operation, applied);
    if (carried->view && carried->is_complete)
        confirm_later(client, carried->view, operation->key, found_tag(operation), carried->unconfirmed, now_ns);
    if (tag_is_zero(applied))
        found_report(operation);
    else
        report_own(operation, applied);
    if (!tag_is_zero(applied) && tag_equal(applied, found_version(operation)))
        follow_up_remember(client, operation);
    bases_remember(client, operation, now_ns);
    key_holds_note_end(client, operation, now_ns);
    if (operation_is_write(operation)) {
        operation_end(client, operation, tag_is_zero(applied) ? AREG_ESTALE : AREG_OK);
    } else if (operation->kind == CLIENT_MOVE) {
        operation->outcome.value_bytes = operation->move.bytes;
        operation_end(client, operation, carried->view || tag_is_zero(operation->lost_floor) ? AREG_OK : AREG_ECORRUPT);
    } else {
        const bool is_hidden = (PLANTED(PLANT_EXPIRY_ON_READ) && operation->outcome.ttl_left_ms == 1) ||
                               (PLANTED(PLANT_TXN_GET_OLD_WHILE_PENDING) && !operation->sees_intents &&
                                operation->outcome.intent.was_absent);
        const bool has_value = found_has_value(operation) && !is_hidden;
        operation->outcome.value_bytes = has_value ? carried->value.entry.value_bytes : 0;
        operation_end(client, operation, has_value ? AREG_OK : AREG_ENOTFOUND);
    }
}

/* With a hold, a larger promise is mostly that of a claim which the other members have denied. */
static void write_own(struct client *client, struct operation *operation, uint64_t now_ns)
{
    if (operation_is_measuring(operation))
        operation_note_growth(operation);
    if (holds_claim(operation) && operation_is_write(operation))
        put_own(client, operation, now_ns);
    else if (holds_claim(operation))
        put_empty(client, operation, now_ns);
    else if ((decision_has_rival(&operation->decision) && !operation->hold.id) || operation->decision.denied_count > 1)
        begin_pause(client, operation, DECISION_PAUSE_BEFORE_CLAIM, now_ns);
    else
        claim(client, operation, now_ns);
}

/* The tag that applications see must rise, too, so only the other attributes stay. */
static void give_new_version(struct operation *operation)
{
    uint8_t summary[SUMMARY_BYTES_MAX];
    const struct slice found = lineage_attributes(found_lineage(operation)).summary;
    const struct attributes kept = {.ttl_ms = lineage_attributes(found_lineage(operation)).ttl_ms,
                                    .intent = found_intent(operation),
                                    .summary = slice_borrow(summary, found.bytes)};
    if (found.bytes > 0)
        memcpy(summary, found.at, found.bytes);
    lineage_init_over_lost(&operation->carried.value.lineage, operation->decision.ballot);
    lineage_add_attributes(&operation->carried.value.lineage, &kept);
}

/* The outcome depends on the found value, which a later claim could still miss. Complete it first. */
static void complete_found(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct decision *decision = &operation->decision;
    const struct carried *carried = &operation->carried;
    if (operation_is_of_reader(client, operation)) {
        view_set(&operation->view, view_ref(decision->view));
        const struct tag visible_tag = found_visible_tag(operation);
        found_report(operation);
        /* A floor tag names no value. For a version that it does not show, the worker sends its own result. */
        settle_read(client, operation, tag_is_floor(visible_tag) ? found_version(operation) : visible_tag, now_ns);
        return;
    }
    /* Finishing another's put under its own tag needs no claim, and so disturbs no writer. */
    const bool can_help = decision->origin == ORIGIN_HERE && !carried->is_complete &&
                          !found_needs_new_version(operation) && !found_is_below_timer(operation) &&
                          tag_compare(found_tag(operation), decision->promised) >= 0;
    if (can_put_found(operation) && holds_claim(operation)) {
        if (found_needs_new_version(operation))
            give_new_version(operation);
        put(client, operation, decision->ballot, (struct voters){0}, now_ns);
        return;
    }
    if (decision->has_value && can_help) {
        put(client, operation, found_tag(operation), carried->holders, now_ns);
        return;
    }
    decision->wants_value = decision->wants_lineage = true;
    /* If only a bound forbids the put, there is no writer to wait for. */
    const bool is_below_bound =
        tag_is_floor(decision->promised) && tag_compare(decision->promised, found_tag(operation)) > 0;
    if (decision->origin != ORIGIN_HERE && !can_put_found(operation))
        ask_parent(client, operation, DECISION_INHERIT, now_ns);
    else if (holds_claim(operation) || is_below_bound ||
             (decision_asks_parent(decision) && !decision_has_rival(decision)))
        claim(client, operation, now_ns);
    else if (can_help)
        look(client, operation, now_ns);
    else
        begin_pause(client, operation, polite_pause(decision), now_ns);
}

/*
 * A move that full hosts have refused leaves a value that nobody can complete. That is not needed if the predecessor
 * has confirmed the same version.
 */
static bool may_be_complete_before(const struct operation *operation)
{
    const struct decision *decision = &operation->decision;
    return decision->parent && decision->origin == ORIGIN_HERE && !decision->has_compared &&
           operation->kind != CLIENT_MOVE && !(operation_is_write(operation) && operation->write.may_have_effect) &&
           !tag_equal(found_version(operation), found_tag(operation)) && !found_is_below_timer(operation);
}

static bool must_wait(const struct client *client, const struct operation *operation, struct tag applied)
{
    const struct intent_mark intent = found_intent(operation);
    const bool is_complete = operation->carried.is_complete;
    if (intent.timer_ms == 0 || operation->kind == CLIENT_MOVE)
        return false;
    if (operation->sees_intents) /* A SETTLE cannot return an intent. */
        return !is_complete && operation_is_of_reader(client, operation);
    if (operation_is_write(operation))
        return (tag_is_zero(applied) || !is_complete) && !PLANTED(PLANT_TXN_PUT_OVER_INTENT);
    return !PLANTED(PLANT_TXN_GET_OLD_WHILE_PENDING) || (operation->kind == CLIENT_GET && !intent.was_absent);
}

/* A claim that was granted before the hold is about to outdate or to complete what the look has found. */
static bool is_hold_late(const struct operation *operation)
{
    const bool needs_look = operation->is_overrun
                                ? !operation->carried.is_complete
                                : operation->hold.id && !operation_is_write(operation) && !operation->sees_intents;
    return needs_look && operation->decision.step == DECISION_LOOK && !operation->decision.has_looked_again &&
           decision_has_rival(&operation->decision);
}

static void choose_step(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct decision *decision = &operation->decision;
    const struct carried *carried = &operation->carried;
    const bool is_write = operation_is_write(operation);
    const struct tag applied = found_applied_version(operation);
    /* A put of this write that is not in the lineage could still be picked up, until a larger tag is complete. */
    const bool has_open_put = is_write && operation->write.may_have_effect && tag_is_zero(applied);
    const bool is_outvoted =
        carried->view && carried->is_complete && tag_compare(found_tag(operation), decision->attempts.last_tag) > 0;
    if (has_open_put && is_outvoted && !found_may_lack_write(operation))
        operation->write.is_ruled_out = true;
    const bool waits = must_wait(client, operation, applied);
    decision->will_write =
        is_write && tag_is_zero(applied) && !waits &&
        (!operation->write.is_conditional || PLANTED(PLANT_BASE_IGNORED) || found_matches_base(operation));
    decision->wait_count = waits ? decision->wait_count + 1 : 0;
    /* The change may end, and drop what the base has matched, before the write does. */
    if (decision->will_write && found_may_be_empty(operation) && (!carried->view || carried->is_complete))
        decision->base_floor = found_floor(operation);
    const bool is_hasty = is_write ? PLANTED(PLANT_CAS_HASTY) && !tag_is_zero(applied)
                                   : PLANTED(PLANT_CAS_NO_FINISH) && operation->kind != CLIENT_MOVE;
    if (lineage_attributes(found_lineage(operation)).has_unknown) {
        snprintf(operation->outcome.detail, sizeof operation->outcome.detail,
                 "a later release has written this key with a feature that this one lacks; upgrade this program");
        operation_give_up(client, operation, AREG_EVERSION);
    } else if (has_open_put && (found_may_lack_write(operation) || (!carried->view && !decision->will_write))) {
        snprintf(operation->outcome.detail, sizeof operation->outcome.detail,
                 "other writers overtook this write, and the register does not show whether it took effect");
        operation_end(client, operation, AREG_EMAYBE);
    } else if (waits) {
        wait_for_intent(client, operation, now_ns);
    } else if (decision->will_write || (!is_write && !carried->view && found_is_below_timer(operation))) {
        write_own(client, operation, now_ns);
    } else if ((operation->kind == CLIENT_GET && !decision->wants_value) || is_hold_late(operation)) {
        decision->has_looked_again = is_hold_late(operation) || decision->has_looked_again;
        decision->wants_value |= operation->kind == CLIENT_GET;
        forget_found(operation);
        look(client, operation, now_ns);
    } else if (!carried->view || is_hasty || (has_open_put ? is_outvoted : carried->is_complete)) {
        finish(client, operation, applied, now_ns);
    } else if (may_be_complete_before(operation)) {
        ask_parent(client, operation, DECISION_COMPARE, now_ns);
    } else {
        complete_found(client, operation, now_ns);
    }
}

/* ---------------------------------------------------------------- after a step */

/* Whether the operation can do without the register's value (docs/internals/protocol.md, "Lost registers"). */
static bool goes_over_lost(const struct operation *operation)
{
    if (operation->decision.step == DECISION_PUT)
        return false;
    if (operation_is_write(operation)) /* After its first put, the lost value may be its own. */
        return !operation->write.is_conditional && !operation->write.may_have_effect;
    return operation->has_order && operation->decision.origin != ORIGIN_HERE && operation->carried.view &&
           (operation->order.is_forced || operation->order.on_lost != ON_LOST_KEEP);
}

static bool needs_other_kind(const struct operation *operation)
{
    return operation->least_pool == POOL_TRANSACTIONAL && operation->decision.view->config.kind < POOL_TRANSACTIONAL;
}

static void end_step(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct decision *decision = &operation->decision;
    const bool is_overtaken = operation->ask.error == AREG_ESTALE;
    const uint64_t round_ns = now_ns - decision->step_ns;
    if (!operation->ask.awaits_intent)
        decision->round_ns = u64_max(decision->round_ns, round_ns);
    bases_note_step(client, operation);
    /* An early read has had no round of its own. */
    if (operation->ask.round_count > 0 &&
        (operation->outcome.round_ns_min == 0 || round_ns < operation->outcome.round_ns_min))
        operation->outcome.round_ns_min = round_ns;
    if (is_overtaken) {
        decision->put_ns = round_ns;
        operation->view->slow = (struct voters){0}; /* The promise may be on a member that claims have spared. */
    } else {
        decision_keep_result(operation);
    }
    decision->keeps_claim = false;
    operation_close_ask(client, operation);
    if (needs_other_kind(operation))
        phase_refuse_pool(client, operation);
    else if (is_overtaken)
        begin_pause(client, operation, polite_pause(decision), now_ns);
    else if (!operation->carried.view && decision->parent && decision->origin == ORIGIN_HERE)
        begin_inheriting(client, operation, now_ns);
    else
        choose_step(client, operation, now_ns);
}

/* The value stays the one that was found here. Its tag is not complete, and must not be confirmed. */
static void end_comparison(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const struct ask *ask = &operation->ask;
    if (ask->state == ASK_DONE && ask->chosen >= 0 && ask->is_complete) {
        const struct slice lineage = lineage_slice(&ask->candidates[ask->chosen].value.lineage);
        operation->carried.is_complete = tag_equal(lineage_version(lineage, ask->tag), found_version(operation));
        operation->carried.unconfirmed = (struct voters){0};
    }
    operation->decision.has_compared = true;
    operation_close_ask(client, operation);
    choose_step(client, operation, now_ns);
}

/* Full members have refused the claim. They still grant it if the value is no larger than the current one. */
static void measure(struct client *client, struct operation *operation, uint64_t now_ns)
{
    operation_close_ask(client, operation);
    operation->write.is_measuring = true;
    look(client, operation, now_ns);
}

/*
 * The writers have also overtaken a claim, and only a look can ask for a hold. That is not worth it for a write that
 * would only learn how stale it is.
 */
static void meet_overrun(struct client *client, struct operation *operation, uint64_t now_ns)
{
    if (operation_is_write(operation) && operation->write.is_retried && !operation->write.may_have_effect) {
        struct seen_tag seen = seen_tags_get(&client->seen_tags, operation->key);
        seen.has_lost = true;
        seen_tags_set(&client->seen_tags, seen);
        operation_give_up(client, operation, AREG_ESTALE);
        return;
    }
    key_holds_note_overrun(client, operation, now_ns);
    if (operation->ask.is_claim) {
        operation_close_ask(client, operation);
        look(client, operation, now_ns);
    } else {
        operation_settle(client, operation);
    }
}

void decide_proceed(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const struct ask *ask = &operation->ask;
    if (ask->config && ask->state == ASK_WAITING && ask->was_overrun && !decision_asks_parent(&operation->decision))
        meet_overrun(client, operation, now_ns);
    else if (ask->config ? ask->state == ASK_WAITING : now_ns < operation->again_ns)
        operation_settle(client, operation);
    else if (operation->decision.step == DECISION_PAUSE_BEFORE_CLAIM)
        claim(client, operation, now_ns);
    else if (operation->decision.step == DECISION_PAUSE_BEFORE_LOOK)
        look(client, operation, now_ns);
    else if (operation->decision.step == DECISION_COMPARE)
        end_comparison(client, operation, now_ns);
    else if (ask->error == AREG_EFULL && ask->is_claim && ask->growth == GROWTH_UNKNOWN)
        measure(client, operation, now_ns);
    else if (ask->state == ASK_FAILED && ask->error != AREG_ESTALE &&
             !(ask->error == AREG_ECORRUPT && goes_over_lost(operation)))
        operation_give_up(client, operation, ask->error);
    else
        end_step(client, operation, now_ns);
}

/* ---------------------------------------------------------------- beginning */

/* The operation has reached its first decided configuration. */
static void init_decision(struct client *client, struct operation *operation)
{
    struct decision *decision = &operation->decision;
    const struct seen_tag seen = seen_tags_get(&client->seen_tags, operation->key);
    *decision = (struct decision){.newest = tag_max(seen.tag, operation->timer_tag)};
    if (!operation_is_write(operation))
        return;
    decision->newest = tag_max(tag_max(decision->newest, seen.interrupted), operation->write.tag_floor);
    if (operation->write.is_conditional && operation->write.expected_tag.z < BASE_Z_MAX)
        decision->newest = tag_max(decision->newest, operation->write.expected_tag);
    if (operation->write.may_have_effect)
        decision->attempts.plain = operation->outcome.tag;
}

static bool has_old_base(const struct client *client, const struct operation *operation)
{
    return operation->write.is_conditional && tag_is_zero(operation->timer_tag) &&
           tag_compare(operation->write.expected_tag, seen_tags_get(&client->seen_tags, operation->key).version) < 0;
}

void decide_begin_rescue(struct client *client, struct operation *operation, struct tag version_floor, uint64_t now_ns)
{
    struct decision *decision = &operation->decision;
    view_set(&decision->view, NULL);
    /* Only a fetch shows damaged fragments. Without one, a lost value would displace its substitute. */
    *decision = (struct decision){.view = view_ref(operation->target),
                                  .wants_value = operation->move.salvages_target,
                                  .must_fetch = decision->must_fetch,
                                  .newest = tag_max(operation->move.newest, version_floor),
                                  .version_floor = version_floor,
                                  .origin = ORIGIN_INHERITED,
                                  .has_value = true};
    if (operation->carried.view)
        claim(client, operation, now_ns);
    else
        look(client, operation, now_ns);
}

void decide_begin_move(struct client *client, struct operation *operation, uint64_t now_ns)
{
    operation->decision = (struct decision){.view = view_ref(operation->target),
                                            .parent = view_ref(operation->source),
                                            .newest = found_tag(operation),
                                            .origin = ORIGIN_INHERITED,
                                            .has_value = true};
    if (operation->source->config.kind == POOL_PLAIN)
        lineage_init_root(&operation->carried.value.lineage, found_tag(operation));
    claim(client, operation, now_ns);
}

void decide_begin(struct client *client, struct operation *operation, struct view *parent, uint64_t now_ns)
{
    struct decision *decision = &operation->decision;
    CHECK(operation->view->config.kind >= POOL_DECIDED);
    if (!decision->view)
        init_decision(client, operation);
    else if (decision->view->config.index < operation->view->config.index)
        decision->attempts.last_tag = decision->promised = TAG_ZERO; /* Each configuration has its own ballots. */
    early_read_drop(operation);
    view_set(&decision->view, view_ref(operation->view));
    view_set(&decision->parent, view_ref(parent));
    forget_found(operation);
    decision->step = DECISION_BEGINNING;
    decision->must_fetch = decision->has_compared = decision->keeps_claim = false;
    decision->wants_value = operation->kind == CLIENT_GET;
    /* A reader's write begins with the claim, which the hosts deny before anything else happens. */
    const bool is_denied = operation_is_write(operation) && client->role == ROLE_READ;
    decision->will_write = is_denied || (operation_is_write(operation) && !has_old_base(client, operation) &&
                                         !needs_other_kind(operation));
    if (decision->will_write && follow_up_resume(client, operation)) {
        if (PLANTED(PLANT_FOLLOW_WITH_GAP))
            ballots_raise(client, operation);
        put_own(client, operation, now_ns);
        return;
    }
    if (decision->will_write && bases_recall(client, operation, now_ns)) {
        decision->step = DECISION_BASED;
        ballots_raise(client, operation);
        put_own(client, operation, now_ns);
        return;
    }
    if (parent && operation->kind != CLIENT_MOVE)
        read_parent_early(client, operation, now_ns);
    if (is_denied || (decision->will_write && !operation_is_measuring(operation)))
        claim(client, operation, now_ns);
    else
        look(client, operation, now_ns);
}
