/*
 * A call that keeps losing to other writers asks for holds (docs/internals/protocol.md, "Holds"). From then on, each of
 * its reads also asks the members to deny other calls' claims of that key.
 */
#include "client/call/inside.h"

#include "core/base/minmax.h"

enum {
    /* Backoff is cheaper than holds, so a call asks only after so many losses, which have lasted so long. */
    LOSS_COUNT_MIN = 2,
    AGE_NS_MIN = 75 * MS,
    /* One loss is enough if it has taken this share of the timeout, or if its read has needed so many rounds. */
    TIMEOUT_SHARE = 8,
    OVERRUN_ROUND_COUNT = 4,
    /* A lost try may have ended early. A hold lasts as long as so many of them, and a little more for each loss. */
    HOLD_TRY_COUNT = 4,
    HOLD_MS_PER_LOSS = 5,
};

static bool is_starving(const struct machine *machine, uint64_t age_ns)
{
    const uint64_t timeout_ns = machine->request.timeout_ms * (uint64_t)MS;
    if (machine->request.kind == AREG_CALL_OBJECT_COLLECT) /* Garbage can wait. */
        return false;
    if (machine->options.holds_at_once)
        return true;
    /* The shortest try says little about a transaction, which may lose early in one try and late in the next. */
    const uint64_t lost_ns = machine->transact ? machine->time.now_ns - machine->starving.hold.since_ns : age_ns;
    return (age_ns >= AGE_NS_MIN &&
            (machine->starving.loss_count >= LOSS_COUNT_MIN || machine->starving.expects_losses)) ||
           lost_ns >= u64_max(AGE_NS_MIN, timeout_ns / TIMEOUT_SHARE);
}

void starving_note_done(struct machine *machine, const struct client_done *done)
{
    const bool is_read = done->kind == CLIENT_GET || done->kind == CLIENT_STAT;
    machine->starving.expects_losses |=
        (is_read && done->is_contested) || (done->kind == CLIENT_GET && done->rounds >= OVERRUN_ROUND_COUNT);
}

bool starving_note_loss(struct machine *machine, uint64_t begin_ns)
{
    struct starving *starving = &machine->starving;
    struct hold_use *hold = &starving->hold;
    const uint64_t now_ns = machine->time.now_ns;
    begin_ns = u64_min(begin_ns, now_ns);
    if (starving->loss_count++ == 0) {
        hold->since_ns = begin_ns;
        starving->try_ns_min = UINT64_MAX;
    }
    if (hold->id) {
        starving->held_loss_count++;
        /* With holds, a transaction gets further than before. The next hold is twice as long as this try. */
        if (machine->transact && now_ns - begin_ns > hold->time_ms * (uint64_t)MS)
            starving->try_ns_max = u64_max(starving->try_ns_max, 2 * (now_ns - begin_ns) / HOLD_TRY_COUNT);
    } else {
        /* Later tries also wait for holds, and would lengthen each other. */
        starving->try_ns_max = u64_max(starving->try_ns_max, now_ns - begin_ns);
        starving->try_ns_min = u64_min(starving->try_ns_min, now_ns - begin_ns);
        if (!is_starving(machine, starving->loss_count * starving->try_ns_min))
            return false;
        hold->id = random_next(&machine->random) | 1;
    }
    const uint64_t more_ms = HOLD_MS_PER_LOSS * (starving->held_loss_count + UINT64_C(1));
    hold->time_ms = (uint32_t)u64_min(HOLD_TRY_COUNT * starving->try_ns_max / MS + more_ms, HOLD_MS_MAX);
    return true;
}

void starving_note_yield(struct machine *machine)
{
    const uint64_t now_ns = machine->time.now_ns;
    const uint64_t left_ns = machine->deadline_ns - u64_min(machine->deadline_ns, now_ns);
    if (!machine->starving.yield_end_ns)
        machine->starving.yield_end_ns = now_ns + u64_min(left_ns / 2, HOLD_WAIT_NS_MAX);
}

void starving_keep_holds(struct machine *machine, uint64_t until_ns)
{
    machine->starving.keep_ns = until_ns;
}

void starving_reset(struct machine *machine)
{
    machine->starving = (struct starving){.unreleased_id = machine->starving.unreleased_id};
}

struct hold_use starving_use_holds(struct machine *machine)
{
    struct starving *starving = &machine->starving;
    if (starving->loss_count > 0) /* Otherwise the holds belong to the transaction's own call. */
        starving->unreleased_id = starving->hold.id;
    return starving->hold;
}

void starving_mark(struct machine *machine, struct client_op *op)
{
    struct hold_use *use = &op->access.hold;
    use->passes |= lease_action_of(machine) > LEASE_OBTAIN;
    const uint64_t yield_end_ns = machine->starving.yield_end_ns;
    if (use->yields && yield_end_ns && machine->time.now_ns >= yield_end_ns)
        *use = (struct hold_use){.wait_end_ns = yield_end_ns};
    if (!machine->starving.hold.id || !(machine->transact || slice_equal(op->key, machine->key)))
        return;
    const struct hold_use hold = starving_use_holds(machine);
    use->id = hold.id;
    use->since_ns = hold.since_ns;
    use->time_ms = hold.time_ms;
    /* A call that waits for a lock or a job must end in time. */
    if ((op->kind == CLIENT_GET || op->kind == CLIENT_STAT) && machine->request.wait_ms > 0)
        use->wait_end_ns = machine->wait_end_ns;
}

bool machine_has_idle_holds(const struct machine *machine)
{
    const enum machine_step_kind kind = machine->step.kind;
    return machine->starving.unreleased_id &&
           (kind == MACHINE_DONE || (kind == MACHINE_PAUSE && machine->object) ||
            (kind == MACHINE_SLEEP && machine->time.now_ns >= machine->starving.keep_ns));
}

void machine_note_released(struct machine *machine)
{
    machine->starving.unreleased_id = 0;
}
