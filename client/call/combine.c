#include "client/call/combine.h"

#include "client/call/inside.h"
#include "core/base/minmax.h"
#include "core/plant.h"

#define LATE_TEXT "the timeout ended during the write"

/* ---------------------------------------------------------------- outcomes */

/* Take the call out of its combined write. Returns the function that takes the outcome of its own step. */
static machine_then_fn *unlink_call(struct machine *machine)
{
    struct combining *own = &machine->combining;
    struct machine *before = own->leader;
    if (before != machine) {
        while (before->combining.next != machine)
            before = before->combining.next;
        before->combining.next = own->next;
    }
    machine_then_fn *then = own->then;
    slice_unref(&own->value);
    *own = (struct combining){.is_alone = own->is_alone};
    return then;
}

/* The call is at its first read again. Its family may end it there. */
static void end_following(struct machine *machine, const struct machine_outcome *outcome)
{
    machine_submit(machine, machine->step.op, unlink_call(machine));
    if (!outcome->error || outcome->error == AREG_EMAYBE)
        machine->kind->family->take_combined(machine, outcome);
}

/* A follower's own deadline or cancellation, while the put goes on. */
static void after_sleep(struct machine *machine, const struct machine_outcome *outcome)
{
    const enum areg_error error = PLANTED(PLANT_FOLLOWER_LEAVES_UNWRITTEN) ? AREG_ECANCELED : AREG_EMAYBE;
    end_following(machine, &(struct machine_outcome){.error = error, .detail = outcome->error ? "" : LATE_TEXT});
}

static void end_leading(struct machine *machine, const struct machine_outcome *outcome)
{
    if (machine->step.op.kind == CLIENT_GET) /* It began as a follower. */
        end_following(machine, outcome);
    else if (outcome->error == AREG_EFULL)
        machine_submit(machine, machine->step.op, unlink_call(machine));
    else
        unlink_call(machine)(machine, outcome);
}

static void after_put(struct machine *leader, const struct machine_outcome *outcome)
{
    /* Full hosts may still accept the change of one call, if it makes the value no larger. */
    leader->combining.is_alone = outcome->error == AREG_EFULL;
    for (struct machine *follower; (follower = leader->combining.next);) {
        follower->combining.is_alone = leader->combining.is_alone;
        follower->then = end_following;
        machine_resume(follower, leader->time, outcome->error, outcome->detail);
        runner_check(&follower->runner);
        if (follower->step.kind == MACHINE_DONE)
            leader->options.combine->ended(follower);
    }
    if (outcome->error == AREG_ECANCELED && !leader->is_canceled) /* by combine_wake() */
        end_leading(leader, &(struct machine_outcome){.error = AREG_EUNAVAIL, .detail = LATE_TEXT});
    else
        end_leading(leader, outcome);
}

/* ---------------------------------------------------------------- a leader that leaves */

static void keep_own_deadline(struct machine *leader)
{
    slice_unref(&leader->combining.value);
    if (leader->step.op.deadline_ns < leader->combining.deadline_ns)
        leader->step.until_ns = leader->step.op.deadline_ns;
}

/* Let the first follower await the put. False: there is none. */
static bool hand_over(struct machine *leader)
{
    struct machine *heir = leader->combining.next;
    if (!combine_is_leader(leader) || !heir)
        return false;
    leader->combining.next = NULL;
    for (struct machine *each = heir; each; each = each->combining.next)
        each->combining.leader = heir;
    heir->combining.deadline_ns = leader->combining.deadline_ns;
    machine_submit(heir, heir->step.op, after_put);
    machine_submitted(heir);
    keep_own_deadline(heir);
    runner_hand_over(&leader->runner, leader->step.slot, &heir->runner, heir->step.slot);
    leader->options.combine->handed_over(leader, heir);
    return true;
}

void combine_leave(struct machine *machine)
{
    hand_over(machine);
    if (machine->combining.leader)
        unlink_call(machine);
}

void combine_cancel(struct machine *machine)
{
    if (hand_over(machine))
        end_leading(machine, &(struct machine_outcome){.error = AREG_EMAYBE, .detail = ""});
}

void combine_wake(struct machine *leader, struct client *engine)
{
    leader->step.until_ns = UINT64_MAX;
    if (hand_over(leader))
        end_leading(leader, &(struct machine_outcome){.error = AREG_EMAYBE, .detail = LATE_TEXT});
    else
        runner_cancel(&leader->runner, engine, leader->time.now_ns);
}

/* ---------------------------------------------------------------- adding a follower */

static bool is_about_to(const struct machine *machine, enum client_op_kind kind, struct slice key)
{
    const struct machine_step *step = &machine->step;
    return (machine->kind->traits & CALL_COMBINES) && !machine->combining.is_alone && step->kind == MACHINE_SUBMIT &&
           step->op.kind == kind && slice_equal(step->op.key, key);
}

static bool may_combine(const struct machine *leader, const struct machine *waiter, uint64_t now_ns)
{
    return is_about_to(leader, CLIENT_PUT, leader->key) && is_about_to(waiter, CLIENT_GET, leader->key) &&
           waiter->kind->family == leader->kind->family && waiter->request.ttl_ms == leader->request.ttl_ms &&
           now_ns < waiter->step.until_ns && leader->combining.added_count < COMBINE_FOLLOWER_COUNT_MAX;
}

static void link_follower(struct machine *leader, struct machine *follower)
{
    struct combining *own = &leader->combining;
    if (!own->leader) {
        *own = (struct combining){.leader = leader, .then = leader->then, .last_added = leader};
        leader->then = after_put;
        leader->submitted = keep_own_deadline;
    }
    follower->combining = (struct combining){.leader = leader, .then = follower->then};
    own->last_added->combining.next = follower;
    own->last_added = follower;
    own->added_count++;
    machine_sleep(follower, follower->step.until_ns, after_sleep);
}

/*
 * A call that the value would refuse is not added. That value may never be written, and the read behind it may be older
 * than the call.
 */
bool combine_add(struct machine *leader, struct machine *waiter, struct machine_time time, struct client_op *op)
{
    if (!may_combine(leader, waiter, time.now_ns))
        return false;
    waiter->time = time;
    struct edit edit = {
        .machine = waiter, .has_value = true, .value = op->access.value, .tag = op->access.expected_tag};
    waiter->kind->family->combine(&edit);
    if (!edit.next.owner)
        return false;
    link_follower(leader, waiter);
    slice_unref(&leader->combining.value);
    op->access.value = leader->combining.value = edit.next;
    op->deadline_ns = leader->combining.deadline_ns = u64_max(op->deadline_ns, waiter->step.until_ns);
    /* A job's id is at most the tag of the write that gave it out, or it could repeat after a delete of the queue. */
    if (waiter->request.kind == AREG_CALL_QUEUE_PUSH)
        op->access.tag_floor.z = edit.tag.z + leader->combining.added_count;
    return true;
}

/* ---------------------------------------------------------------- invariants */

void combine_check_state(const struct machine *machine)
{
    const struct machine *leader = machine->combining.leader;
    if (!leader)
        return;
    CHECK(combine_is_leader(leader) && leader->step.kind == MACHINE_AWAIT);
    for (const struct machine *follower = leader->combining.next; follower; follower = follower->combining.next) {
        CHECK(follower->combining.leader == leader && follower->step.kind == MACHINE_SLEEP);
        CHECK(follower->step.until_ns <= leader->combining.deadline_ns);
    }
}
