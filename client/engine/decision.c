#include "client/engine/decision.h"

#include "client/engine/engine.h"
#include "core/base/check.h"
#include "core/cluster/floor.h"
#include "core/plant.h"

/* A bound is nobody's claim. */
bool decision_has_rival(const struct decision *decision)
{
    return !tag_is_floor(decision->promised) && decision->promised.w != decision->ballot.w &&
           tag_compare(decision->promised, tag_max(decision->newest, decision->ballot)) > 0;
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
        CHECK(tag_equal(tag, decision->ballot) && tag_equal(tag, decision->attempts.last_tag));
}

static void check_step(const struct operation *operation)
{
    const struct decision *decision = &operation->decision;
    const struct ask *ask = &operation->ask;
    CHECK(decision->step != DECISION_BEGINNING && decision->step != DECISION_GRANTED);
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
