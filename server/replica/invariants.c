/*
 * The invariants of the replica's memory. They hold between any two calls, also while a transaction is open. The
 * simulator checks those of the stored registers itself (sim/invariants.h).
 */
#include "core/base/check.h"
#include "core/limits.h"
#include "server/replica/engine.h"

enum { CHECKED_COUNT_MAX = 64 };

static void check_ceiling(const struct membership *membership)
{
    const struct ceiling *ceiling = &membership->ceiling;
    if (membership->config.kind < POOL_TRANSACTIONAL)
        CHECK(ceilings_shown_z(membership) == 0 && !ceiling->is_allowed);
    if (atomic_load(&ceiling->z) > 0 || ceiling->raised_z > 0)
        CHECK(ceiling->is_allowed);
    /* Promises below the ceiling may be only in memory, so it never sinks while the host runs. */
    CHECK(ceiling->raised_z == 0 || ceiling->raised_z >= atomic_load(&ceiling->z));
}

static void check_membership(const struct replica *replica, const struct membership *membership)
{
    const struct config *config = &membership->config;
    CHECK(membership->shard == config->shard && membership->answer == dap_answer_of(config->code));
    CHECK(host_id_equal(&config->members[membership->member_index].id, &replica->host));
    CHECK(!membership->leaves || membership->stage == MEMBERSHIP_EMPTIED); /* I10 */
    const bool is_changing = membership->next_stage > membership->stage || membership->speaks || membership->leaves ||
                             membership->ceiling.raised_z > 0;
    CHECK(membership->has_news || !is_changing);
    check_ceiling(membership);
}

/* Only the newest ones of a large host are checked, so that a step's cost has a limit. */
static void check_memberships(const struct replica *replica)
{
    const struct memberships *memberships = &replica->memberships;
    const uint32_t end = memberships->count + memberships->joining_count;
    const uint32_t first = end > CHECKED_COUNT_MAX ? end - CHECKED_COUNT_MAX : 0;
    uint32_t retired_count = 0;
    uint32_t emptied_count = 0;
    for (uint32_t i = first; i < end; i++) {
        const struct membership *membership = memberships->all[i];
        check_membership(replica, membership);
        CHECK(i == 0 || memberships->all[i - 1]->slot < membership->slot);
        retired_count += membership->stage >= MEMBERSHIP_RETIRED;
        emptied_count += membership->stage == MEMBERSHIP_EMPTIED;
        /* Other threads find a membership from its commit on, and at least until it is retired. */
        const bool is_found = memberships_find(memberships, membership->shard, membership->config.id) == membership;
        CHECK(i < memberships->count ? is_found || membership->stage >= MEMBERSHIP_RETIRED : !is_found);
    }
    CHECK(first > 0 || (retired_count == memberships->retired_count && emptied_count == memberships->emptied_count));
}

/* A crash forgets these promises. The next start makes up for that by promising the ceiling. */
static void check_promises(const struct replica *replica)
{
    for (uint32_t i = 0; i < replica->promises.bucket_count; i++) {
        const struct promise *promise = promises_at(&replica->promises, i);
        const struct membership *membership = promise ? memberships_from(&replica->memberships, promise->slot) : NULL;
        if (membership && membership->slot == promise->slot)
            CHECK(promise->ballot.z < atomic_load(&membership->ceiling.z));
    }
}

void replica_check(const struct replica *replica)
{
    check_memberships(replica);
    check_promises(replica);
    const struct sweep_queue *sweep = &replica->sweep;
    CHECK(sweep->looked - sweep->first <= sweep->end - sweep->first && sweep->end - sweep->first <= SWEEP_PENDING_MAX);
    CHECK(replica->time.ns >= replica->time.start_ns);
}
