/*
 * Calls on one lease that the hosts end (client/call/coordination/expiry.c). While clocks are true, a holder that has
 * time left is the only one, and is never told that it has lost the lease.
 */
#include "sim/inside.h"

struct candidate {
    uint32_t life;
    bool has_won;
    uint32_t lease_ms;
    struct areg_tag tag;
    struct lease_end end;
    const struct lease_end *kept_end; /* instead of `end`, while a keep runs */
    uint64_t token_floor;             /* the largest token when its call began */
};

struct election {
    uint64_t token_max;
    struct candidate candidates[SIM_CLIENT_MAX];
};

static void *create(struct sim *sim)
{
    (void)sim;
    return calls_allocate(sizeof(struct election));
}

static uint32_t left_ms_of(const struct sim *sim, const struct election *election, uint32_t client_index)
{
    const struct candidate *candidate = &election->candidates[client_index];
    if (!candidate->has_won || candidate->life != sim->clients[client_index].life)
        return 0;
    return lease_left_ms(candidate->kept_end ? candidate->kept_end : &candidate->end, calls_now(sim, client_index));
}

/* A holder goes on after its lease has ended, as a slow one does. */
static bool draw(struct sim *sim, const struct sim_call *call, bool reads_only, struct areg_call_request *request,
                 struct machine_options *options)
{
    (void)options;
    struct election *election = call->state;
    struct candidate *candidate = &election->candidates[call->client_index];
    const uint64_t dice = random_below(&sim->random, 6);
    if (reads_only || !expiry_is_possible(sim, call->client_index))
        return false;
    if (candidate->life != sim->clients[call->client_index].life || dice == 0) /* It leaves the key to the hosts. */
        *candidate = (struct candidate){.life = sim->clients[call->client_index].life};
    candidate->token_floor = election->token_max;
    request->key = "leader";
    request->base = candidate->has_won ? &candidate->tag : NULL;
    if (!candidate->has_won) {
        request->kind = AREG_CALL_LEASE_ACQUIRE;
        candidate->lease_ms = calls_draw_ms(sim) / 4 + 1;
    } else if (dice == 1) {
        request->kind = AREG_CALL_LEASE_RELEASE;
        candidate->has_won = false;
    } else if (dice == 2) {
        request->kind = AREG_CALL_LEASE_RENEW;
        /* A slow write may have lengthened the lease, and this renewal would shorten it. */
        candidate->end.end_ns = u64_min(candidate->end.end_ns, call->begin.now_ns + candidate->lease_ms * MS);
    } else {
        request->kind = AREG_CALL_LEASE_KEEP;
        request->left_ms = left_ms_of(sim, election, call->client_index);
        candidate->kept_end = &call->machine.lease;
    }
    request->lease_ms = candidate->lease_ms;
    return true;
}

static void check(struct sim *sim, struct sim_call *call)
{
    struct election *election = call->state;
    struct candidate *candidate = &election->candidates[call->client_index];
    const struct areg_call *result = &call->machine.result;
    const enum areg_call_kind kind = call->machine.request.kind;
    const bool has_true_clocks = sim->report->fault_counts[FAULT_CLOCK] == 0;
    /* A keep that has lost its lease clears only the end by the monotonic clock. */
    if (candidate->kept_end)
        candidate->end = (struct lease_end){UINT64_MAX - 1, candidate->kept_end->end_wall_ms};
    candidate->kept_end = NULL;
    if (result->error == AREG_ESTALE && has_true_clocks && left_ms_of(sim, election, call->client_index) > 0)
        broken(sim, "election", "c%u has lost its lease before its time", call->client_index + 1);
    candidate->end = call->machine.lease;
    if (result->error || kind == AREG_CALL_LEASE_RELEASE)
        return;
    if (kind == AREG_CALL_LEASE_ACQUIRE && result->token <= candidate->token_floor)
        broken(sim, "token", "c%u has got the lease with a token that has not risen", call->client_index + 1);
    if (kind == AREG_CALL_LEASE_ACQUIRE) {
        candidate->has_won = true;
        candidate->tag = result->tag;
        election->token_max = u64_max(election->token_max, result->token);
    }
    sim->report->decided.leases++;
    for (uint32_t i = 0; i < sim->options.client_count && has_true_clocks; i++)
        if (i != call->client_index && left_ms_of(sim, election, i) > 0)
            broken(sim, "election", "both c%u and c%u hold the lease", i + 1, call->client_index + 1);
}

const struct call_subject subject_election = {create, draw, check, NULL};
