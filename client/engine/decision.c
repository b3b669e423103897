#include "client/engine/decision.h"

#include "client/dap/excuse.h"
#include "client/engine/found.h"
#include "core/base/check.h"
#include "core/cluster/floor.h"
#include "core/plant.h"

/* A bound is nobody's claim. */
bool decision_has_rival(const struct decision *decision)
{
    return !tag_is_floor(decision->promised) && decision->promised.w != decision->ballot.w &&
           tag_compare(decision->promised, tag_max(decision->newest, decision->ballot)) > 0;
}

/* ---------------------------------------------------------------- the result of a step */

void decision_note_unreadable(struct operation *operation)
{
    const struct ask *ask = &operation->ask;
    for (unsigned i = 0; i < ask->candidate_count && ask->chosen < 0; i++)
        operation->decision.must_fetch |= candidate_position_count(&ask->candidates[i]) >= ask->config->code.k;
}

static void end_claim(struct decision *decision, bool is_granted)
{
    if (is_granted)
        decision->step = DECISION_GRANTED;
    else
        decision->denied_count++;
}

/* Keep the result of a get-data. Any value in this configuration counts before the predecessor's. */
static void keep_found(struct operation *operation)
{
    struct decision *decision = &operation->decision;
    const struct ask *ask = &operation->ask;
    struct carried *carried = &operation->carried;
    decision->newest = tag_max(decision->newest, tag_max(ask_newest_listed(ask), ask->tag));
    if (decision->step != DECISION_INHERIT) {
        decision->promised = ask->promised;
        decision->has_listed |= !tag_is_zero(ask_newest_listed(ask));
        decision_note_unreadable(operation);
        operation_note_corrupt(operation);
    }
    if (decision->step == DECISION_CLAIM) {
        decision->ballot = ask->granted;
        decision->dead_min = tag_after(ask->tag);
        const bool is_granted = !ask->is_denied || PLANTED(PLANT_CLAIM_FORGOTTEN);
        end_claim(decision, is_granted || PLANTED(PLANT_CAS_COVERS));
    }
    if (ask->chosen < 0 && decision->origin != ORIGIN_HERE && decision->step != DECISION_INHERIT)
        return;
    decision->origin = decision->step == DECISION_INHERIT ? ORIGIN_INHERITED : ORIGIN_HERE;
    decision->has_value = ask->wants_value && (ask->chosen < 0 || !ask->candidates[ask->chosen].lacks_lineage);
    carried_fini(carried);
    if (ask->chosen < 0)
        return;
    carried_take_chosen(operation);
    /* A move, and a write that has to rule out its own put, need the value complete in the new configuration. */
    const bool must_move =
        operation->kind == CLIENT_MOVE || (operation_is_write(operation) && operation->write.may_have_effect);
    carried->is_complete = ask->is_complete && !(decision->origin == ORIGIN_INHERITED && must_move) &&
                           !found_needs_new_version(operation) && !decision->must_send &&
                           !found_is_below_timer(operation);
    if (operation->view->config.kind == POOL_PLAIN)
        lineage_init_root(&carried->value.lineage, found_tag(operation));
}

/* The claim has found no value, and the predecessor's has come in its place. */
static void resume_claim(struct operation *operation)
{
    struct decision *decision = &operation->decision;
    if (decision->keeps_claim && tag_compare(decision->ballot, found_tag(operation)) > 0)
        decision->step = DECISION_GRANTED;
}

/* The get-data has found the value lost. Its replies still show the tags and promises. */
static void keep_lost(struct operation *operation)
{
    struct decision *decision = &operation->decision;
    const struct ask *ask = &operation->ask;
    decision->newest = tag_max(tag_max(decision->newest, found_floor(operation)), ask_newest_known(ask));
    if (!excuse_meets_all_writes(ask) && !decision->has_leapt) {
        decision->newest.z += BLIND_LEAP_Z;
        decision->has_leapt = true;
    }
    if (decision->step != DECISION_INHERIT) {
        decision->promised = ask->promised;
        operation_note_corrupt(operation);
    }
    if (decision->step == DECISION_CLAIM) {
        decision->ballot = tag_max(decision->ballot, ask->granted);
        decision->dead_min = TAG_ZERO;
        end_claim(decision, !ask->is_denied && tag_compare(decision->ballot, decision->newest) > 0);
    }
    decision->origin = ORIGIN_LOST; /* The predecessor's value does not count. */
    if (operation_is_write(operation))
        carried_fini(&operation->carried);
    else
        decision->version_floor = decision->newest;
}

static void keep_put(struct operation *operation)
{
    carried_take(&operation->carried, operation->view, &operation->ask.value);
    operation->carried.is_complete = operation->decision.has_value = true;
    operation->carried.unconfirmed = voters_all(operation->view->config.member_count);
}

void decision_keep_result(struct operation *operation)
{
    if (operation->ask.state == ASK_FAILED) {
        keep_lost(operation);
        return;
    }
    operation_note_slow(operation);
    if (operation->decision.step == DECISION_PUT)
        keep_put(operation);
    else
        keep_found(operation);
    resume_claim(operation);
}

/* ---------------------------------------------------------------- invariants */

static void check_put(const struct operation *operation)
{
    const struct decision *decision = &operation->decision;
    const struct tag tag = operation->ask.value.entry.tag;
    CHECK(operation->ask.kind == ASK_PUT_DATA);
    CHECK(!operation->carried.view && decision->origin == ORIGIN_HERE);
    CHECK(tag_compare(tag, decision->newest) <= 0); /* so the next ballot is above it */
    if (decision->will_write)
        CHECK(tag_equal(tag, decision->ballot) && tag_compare(tag, decision->attempts.last_tag) >= 0);
}

static void check_step(const struct operation *operation)
{
    const struct decision *decision = &operation->decision;
    const struct ask *ask = &operation->ask;
    CHECK(decision->step > DECISION_GRANTED);
    CHECK(operation->view && operation->view == (decision_asks_parent(decision) ? decision->parent : decision->view));
    if (decision->step == DECISION_PAUSE_BEFORE_LOOK || decision->step == DECISION_PAUSE_BEFORE_CLAIM) {
        CHECK(!ask->config && operation->again_ns != UINT64_MAX);
        return;
    }
    CHECK(ask->config == &operation->view->config);
    if (decision->step == DECISION_PUT)
        check_put(operation);
    else
        CHECK(ask->kind == ASK_GET_DATA && ask->is_claim == (decision->step == DECISION_CLAIM));
    const bool may_be_low =
        PLANTED(PLANT_DROP_LOW_BALLOT) || PLANTED(PLANT_OPEN_TWICE) || PLANTED(PLANT_OPEN_BELOW_FLOOR);
    if (decision->step == DECISION_CLAIM && !may_be_low)
        CHECK(tag_compare(decision->ballot, config_floor(&decision->view->config)) > 0);
}

static void check_found(const struct operation *operation)
{
    const struct decision *decision = &operation->decision;
    const struct carried *carried = &operation->carried;
    if (decision->origin == ORIGIN_HERE)
        CHECK(!carried->view || carried->view == decision->view);
    else if (decision->origin == ORIGIN_INHERITED && operation->kind != CLIENT_MOVE) /* which may bring its value */
        CHECK(decision->parent && (!carried->view || carried->view == decision->parent));
    else if (decision->origin == ORIGIN_LOST && !operation->has_order)
        CHECK(operation_is_write(operation) && !operation->write.is_conditional && !carried->view);
    if (decision->step == DECISION_COMPARE)
        CHECK(carried->view == decision->view && !carried->is_complete && !decision->has_compared);
}

/* Other operations recognise a write by the `w` of its versions, and so does the write itself (I6). */
static void check_attempts(const struct operation *operation)
{
    const struct decision *decision = &operation->decision;
    const struct attempts *attempts = &decision->attempts;
    CHECK(tag_is_zero(attempts->first) == tag_is_zero(attempts->version));
    if (!operation_is_write(operation))
        CHECK(!decision->will_write && tag_is_zero(attempts->first));
    else if (!tag_is_zero(attempts->first) && !PLANTED(PLANT_FOLLOW_IN_SUCCESSOR))
        CHECK(attempts->first.w == decision->ballot.w && attempts->version.w == decision->ballot.w);
}

void decision_check(const struct operation *operation)
{
    const struct decision *decision = &operation->decision;
    CHECK(decision->view && decision->view->config.kind >= POOL_DECIDED);
    CHECK(!decision->parent || decision->parent->config.index + 1 == decision->view->config.index);
    check_step(operation);
    check_found(operation);
    check_attempts(operation);
}
