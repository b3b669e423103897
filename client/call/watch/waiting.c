/*
 * Calls that wait for a change of a register: the pause between two looks, and AREG_CALL_WAIT_CHANGE itself.
 */
#include "client/call/inside.h"

#include "core/base/minmax.h"
#include "core/cluster/floor.h"

enum {
    /* A busy register changes within these first polls, which cost less than asking all hosts for hints. */
    QUICK_POLL_COUNT = 5,
    /* A hint wakes all waiters at once. Those that then compete spread out as widely as polling ones would. */
    SPREAD_NS = 48 * MS,
    TIMER_SLACK_NS = 2 * MS,
    /* Leases and delays end by the wall clock, which may be set meanwhile. */
    LEASE_SLEEP_MS_MAX = 5000,
};

/* ---------------------------------------------------------------- between two looks */

/* Waiters that compete never look earlier than a poll would have. */
static void after_hint(struct machine *machine, const struct machine_outcome *outcome)
{
    const uint64_t now_ns = machine->time.now_ns;
    const uint64_t poll_ns = machine->change.poll_ns;
    if (outcome->error) {
        machine->after_wait(machine, outcome);
        return;
    }
    const bool has_slept_on = now_ns > poll_ns + TIMER_SLACK_NS;
    const uint64_t look_ns = has_slept_on ? now_ns + random_below(&machine->random, SPREAD_NS) : poll_ns;
    machine->try_ns = u64_max(now_ns, u64_min(look_ns, machine->wait_end_ns));
    machine->deadline_ns = ns_after(machine->try_ns, machine->request.timeout_ms);
    machine_sleep(machine, machine->try_ns, machine->after_wait);
}

void machine_wait_change(struct machine *machine, struct slice key, struct tag tag, uint32_t left_ms,
                         machine_then_fn *then)
{
    const bool competes = machine->options.may_watch && machine->kind->lease == LEASE_OBTAIN;
    machine->after_wait = then;
    if (left_ms != AREG_FOREVER && left_ms > LEASE_SLEEP_MS_MAX)
        left_ms = LEASE_SLEEP_MS_MAX;
    if (machine->poll_count < QUICK_POLL_COUNT)
        machine_poll(machine, AREG_OK, then);
    else
        machine_await_change(machine, key, tag, ns_after(machine->time.now_ns, left_ms), competes ? after_hint : then);
}

bool machine_outlasts(const struct machine *machine, enum areg_error error)
{
    return error == AREG_EUNAVAIL && !(machine->request.flags & AREG_CALL_FAIL_FAST) && machine_may_wait(machine);
}

/* ---------------------------------------------------------------- AREG_CALL_WAIT_CHANGE */

static void look(struct machine *machine, const struct machine_outcome *outcome)
{
    if (outcome->error)
        machine_end(machine, outcome->error, outcome->detail);
    else
        wait_change_begin(machine);
}

/* A register without a record shows its shard's floor, which rises without a write. */
static bool is_unchanged(const struct machine *machine, struct tag tag)
{
    const struct tag known = {machine->base.z, machine->base.writer};
    return tag_equal(tag, known) || (tag_is_floor(tag) && tag_is_floor(known));
}

static void after_look(struct machine *machine, const struct machine_outcome *outcome)
{
    const enum areg_error error = outcome->error;
    if (error && error != AREG_ENOTFOUND) {
        if (machine_outlasts(machine, error))
            machine_poll(machine, machine_detail(machine, error, outcome->detail), look);
        else
            machine_end(machine, error, outcome->detail);
    } else if (is_unchanged(machine, outcome->tag)) {
        if (machine_may_wait(machine))
            machine_wait_change(machine, machine->key, outcome->tag, AREG_FOREVER, look);
        else
            machine_end(machine, AREG_EBUSY, "the register has not changed");
    } else if (!error && outcome->done->kind == CLIENT_STAT) {
        machine_restart_timeout(machine);
        machine_submit(machine, (struct client_op){.kind = CLIENT_GET, .key = machine->key}, after_look);
    } else {
        machine->result.tag = (struct areg_tag){outcome->tag.z, outcome->tag.w};
        if (!error)
            machine_show(machine, outcome->value);
        machine_end(machine, error, outcome->detail);
    }
}

/* Only the tag is transferred until it changes. */
void wait_change_begin(struct machine *machine)
{
    machine_submit(machine, (struct client_op){.kind = CLIENT_STAT, .key = machine->key}, after_look);
}
