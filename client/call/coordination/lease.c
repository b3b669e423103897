/*
 * The holder's view of the lease of a lock, a job or a key: how long it lasts, renewing it, and giving it back
 * (docs/use/coordination.md, "Clocks and waiting"). A lease counts from the moment at which its write was computed, so
 * the holder sees it end no later than others do.
 *
 * For example, an acquire with a lease of 1 s whose write takes 900 ms would return a lock that is almost over. So it
 * renews the lease first. If it is canceled meanwhile, it gives the lock back.
 *
 *     AS_REQUESTED --- little is left ---> RENEWING --- the lease is lost ---> AS_REQUESTED
 *          |                                  |
 *          +--------- canceled, with ---------+---> GIVING_BACK
 *                       the lease
 */
#include "client/call/inside.h"

#include "core/base/minmax.h"
#include "core/plant.h"

#include <stdio.h>

enum {
    /* A lease of which only this share is left after its write is renewed once; one that has ended, more often. */
    LATE_SHARE = 4,
    LATE_COUNT_MAX = 16,
    EXTRA_MS_MAX = 2000,
    /* A kept lease is renewed after each third. After a failure, the next try follows within a fraction of it. */
    KEEP_SHARE = 3,
    KEEP_RETRY_SHARE = 32,
    KEEP_RETRY_MS_MAX = 100,
};

static bool obtains(const struct machine *machine)
{
    return machine->kind->lease == LEASE_OBTAIN;
}

static bool keeps(const struct machine *machine)
{
    return machine->kind->traits & CALL_KEEPS;
}

enum lease_action lease_action_of(const struct machine *machine)
{
    if (machine->holder.phase == LEASE_GIVING_BACK)
        return LEASE_UNDO;
    return machine->holder.phase == LEASE_RENEWING ? LEASE_RENEW : machine->kind->lease;
}

/* ---------------------------------------------------------------- the time that is left */

static uint32_t whole_ms(const struct machine *machine)
{
    return lease_begin(0, 0, machine->request.lease_ms).lease_ms + machine->holder.extra_ms;
}

struct lease lease_new(struct machine *machine)
{
    machine->holder.begin = machine->time;
    return lease_begin(machine->token, machine->time.wall_ms, whole_ms(machine));
}

static void set_end(struct machine *machine, struct machine_time begin, uint32_t lease_ms)
{
    const bool has_end = lease_ms != AREG_FOREVER;
    machine->lease.end_wall_ms = has_end ? begin.wall_ms + lease_ms : UINT64_MAX;
    machine->lease.end_ns = has_end ? begin.now_ns + (uint64_t)lease_ms * MS : UINT64_MAX;
}

uint32_t lease_left_ms(const struct lease_end *lease, struct machine_time time)
{
    const uint64_t end_ns = lease->end_ns;
    const uint64_t end_wall_ms = lease->end_wall_ms;
    if (end_ns == UINT64_MAX)
        return AREG_FOREVER;
    return (uint32_t)u64_min((u64_max(end_ns, time.now_ns) - time.now_ns) / MS,
                             u64_max(end_wall_ms, time.wall_ms) - time.wall_ms);
}

/* ---------------------------------------------------------------- keeping */

static void end_without_lease(struct machine *machine, enum areg_error error, const char *detail)
{
    struct areg_call *result = &machine->result;
    machine->lease.end_ns = keeps(machine) && machine->is_canceled ? machine->lease.end_ns : 0;
    *result = (struct areg_call){.detail = result->detail, .arg = result->arg, .tag = result->tag};
    machine_end(machine, error, detail);
}

static void renew_kept(struct machine *machine, const struct machine_outcome *outcome)
{
    char detail[2 * sizeof machine->detail];
    const uint32_t left_ms = lease_left_ms(&machine->lease, machine->time);
    if (outcome->error) {
        end_without_lease(machine, outcome->error, outcome->detail);
    } else if (left_ms == 0) {
        snprintf(detail, sizeof detail, "the lease has ended before it could be renewed%s%s",
                 machine->detail[0] ? ": " : "", machine->detail);
        end_without_lease(machine, AREG_EUNAVAIL, detail);
    } else {
        machine->deadline_ns = machine->time.now_ns + (uint64_t)left_ms * MS;
        machine->try_ns = machine->time.now_ns;
        update_begin(machine);
    }
}

static void plan_renewal(struct machine *machine, enum areg_error last_error)
{
    const uint32_t left_ms = lease_left_ms(&machine->lease, machine->time);
    const uint32_t due_ms = whole_ms(machine) - whole_ms(machine) / KEEP_SHARE;
    const uint64_t retry_ms = u64_min(whole_ms(machine) / KEEP_RETRY_SHARE + 1, KEEP_RETRY_MS_MAX);
    const uint64_t pause_ms = last_error ? u64_min(retry_ms, left_ms) : left_ms - u64_min(left_ms, due_ms);
    machine->conflict_count = 0;
    starving_reset(machine);
    machine->step.needs_turn = false;
    machine_sleep(machine, left_ms == AREG_FOREVER ? UINT64_MAX : machine->time.now_ns + pause_ms * MS, renew_kept);
}

void lease_keep_begin(struct machine *machine)
{
    set_end(machine, machine->time, machine->request.left_ms);
    plan_renewal(machine, AREG_OK);
}

/* ---------------------------------------------------------------- giving back */

void lease_give_back(struct machine *machine)
{
    machine->holder.phase = LEASE_GIVING_BACK;
    machine->lease.end_ns = 0;
    machine->result.token = 0;
    machine_restart_timeout(machine);
    update_begin(machine);
}

bool machine_has_lease(const struct machine *machine)
{
    return machine->step.kind == MACHINE_DONE && obtains(machine) && machine->result.error == AREG_OK;
}

bool lease_outlasts_cancel(const struct machine *machine)
{
    const bool is_writing = machine->step.kind == MACHINE_AWAIT && machine->step.op.kind == CLIENT_PUT;
    const enum lease_action action = lease_action_of(machine);
    return action == LEASE_END || action == LEASE_UNDO || (obtains(machine) && is_writing);
}

/* ---------------------------------------------------------------- the end of an update */

static void renew_late(struct machine *machine)
{
    char detail[sizeof machine->detail];
    if (++machine->holder.late_count > LATE_COUNT_MAX && !machine_may_wait(machine)) {
        snprintf(detail, sizeof detail, "a lease of %u ms ends about as fast as it is written; choose a longer one",
                 whole_ms(machine));
        end_without_lease(machine, AREG_EUNAVAIL, detail);
        return;
    }
    /* The first write may have met an outage. Later ones show how long a write takes. */
    const uint64_t write_ms = (machine->time.now_ns - machine->holder.begin.now_ns) / MS + 1;
    if (machine->holder.late_count > 1 && whole_ms(machine) < AREG_FOREVER - EXTRA_MS_MAX)
        machine->holder.extra_ms = (uint32_t)u64_min(2 * write_ms, EXTRA_MS_MAX);
    machine->holder.phase = LEASE_RENEWING;
    if (machine->holder.late_count == 1 || machine_may_wait(machine))
        machine_restart_timeout(machine);
    update_begin(machine);
}

static void after_obtaining(struct machine *machine, enum areg_error error, const char *detail)
{
    const bool was_holder = machine->holder.phase == LEASE_RENEWING;
    if (PLANTED(PLANT_CANCEL_KEEPS_LEASE) && machine->is_canceled && !error) {
        end_without_lease(machine, AREG_ECANCELED, "");
    } else if (machine->is_canceled && (!error || was_holder)) {
        lease_give_back(machine);
    } else if (error == AREG_ESTALE && was_holder) {
        machine->holder.phase = LEASE_AS_REQUESTED;
        update_begin(machine);
    } else if (error) {
        end_without_lease(machine, error, detail);
    } else {
        machine->result.token = partitions_show_token(machine);
        machine_end(machine, AREG_OK, detail);
    }
}

void lease_after_update(struct machine *machine, enum areg_error error, const char *detail)
{
    if (partitions_go_on(machine, error, detail))
        return;
    const enum lease_action action = lease_action_of(machine);
    const bool has_new_lease = !error && (action == LEASE_OBTAIN || action == LEASE_RENEW);
    if (has_new_lease)
        set_end(machine, PLANTED(PLANT_LEASE_FROM_REPLY) ? machine->time : machine->holder.begin, whole_ms(machine));
    if (has_new_lease && action == LEASE_OBTAIN && expiry_has_lease(machine)) {
        machine->base = machine->result.tag;
        machine->token = machine->base.z;
    }
    if (action == LEASE_UNDO)
        end_without_lease(machine, !error || error == AREG_ESTALE ? AREG_ECANCELED : AREG_EMAYBE,
                          error == AREG_ESTALE ? "" : detail);
    else if (keeps(machine) && error != AREG_ESTALE && error != AREG_EINVAL)
        plan_renewal(machine, machine_detail(machine, error, detail));
    else if (has_new_lease && !(machine->is_canceled && obtains(machine)) &&
             lease_left_ms(&machine->lease, machine->time) <=
                 (machine->holder.late_count ? 0 : whole_ms(machine) / LATE_SHARE))
        renew_late(machine);
    else if (obtains(machine))
        after_obtaining(machine, error, detail);
    else if (error)
        end_without_lease(machine, error, detail);
    else
        machine_end(machine, AREG_OK, detail);
}

/* ---------------------------------------------------------------- invariants */

void lease_check_state(const struct machine *machine)
{
    const bool shows_lease = machine->lease.end_ns != 0;
    CHECK(!shows_lease || machine->kind->lease == LEASE_OBTAIN || machine->kind->lease == LEASE_RENEW);
    if (machine->holder.phase == LEASE_GIVING_BACK)
        CHECK(obtains(machine) && machine->is_canceled && !shows_lease);
    /* The application gets a token exactly when it may act on it, and only then a time that is left. */
    CHECK((machine->result.token != 0) == machine_has_lease(machine));
    if (obtains(machine) && machine->step.kind == MACHINE_DONE)
        CHECK(shows_lease == machine_has_lease(machine));
}
