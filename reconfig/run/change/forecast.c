#include "reconfig/run/change/forecast.h"

#include "reconfig/run/change/reach.h"

#include <stdlib.h>
#include <string.h>

/* The pause between two queries. Each query makes the hosts greet their peers. */
#define AGAIN_NS UINT64_C(100000000)

/* Each plan takes hundreds of look-ups in the hosts' status. So only this many different ones are checked. */
enum { CHECKED_PLAN_COUNT_MAX = 128 };

/* A majority suffices to read a configuration, but its registers can be moved only with a quorum of its code. */
static bool has_quorum(const struct shards *shards, const struct proposal *proposal, const struct config *base,
                       struct problems *problems)
{
    struct voters up = {0};
    const struct member *down = NULL;
    for (unsigned i = 0; i < base->member_count; i++) {
        const struct host_asked *host = hosts_find(proposal->hosts, proposal->host_count, &base->members[i].id);
        if (host_is_there(host))
            voters_add(&up, i);
        else
            down = &base->members[i];
    }
    if (!down || code_is_quorum(base->code, QUORUM_WRITE, up))
        return true;
    problems_add(
        problems, EXIT_CODE_UNAVAILABLE,
        "pool %s, shard %u: only %u of %u members answer, too few to move the registers; start %s or another one",
        shards_find(shards, base->shard)->pool->name, base->shard, voters_count(up), base->member_count, down->id.text);
    return false;
}

static bool has_newcomer(const struct plan *plan)
{
    for (unsigned i = 0; i < plan->wanted.member_count; i++) {
        const struct member *member = &plan->wanted.members[i];
        const int before = config_member_index(&plan->base, &member->id);
        if (before < 0 || voters_has(plan->renewed, i) ||
            strcmp(plan->base.members[before].address, member->address) != 0)
            return true;
    }
    return false;
}

static bool reach_each_other(const struct proposal *proposal, const struct host_asked *hosts, unsigned host_count,
                             char why[PROPOSAL_PROBLEM_BYTES])
{
    for (unsigned i = 0, checked_count = 0; i < proposal->plan_count && checked_count < CHECKED_PLAN_COUNT_MAX; i++) {
        const struct plan *plan = &proposal->plans[i];
        if (has_newcomer(plan) || plan->absent.bits ||
            (i > 0 && configs_are_alike(&plan->base, &plan[-1].base) &&
             configs_are_alike(&plan->wanted, &plan[-1].wanted)))
            continue;
        const struct shard shard = {.current = plan->base, .pending = plan->wanted};
        checked_count++;
        if (!reach_is_proven(&shard, voters_all(MEMBER_COUNT_MAX), hosts, host_count, GREETING_INTERVAL_MS, why,
                             PROPOSAL_PROBLEM_BYTES))
            return false;
    }
    return true;
}

/* The same, with a fresh status of the new members. True also if they cannot be asked: then nothing is known. */
static bool reach_each_other_now(const struct admin *admin, const struct proposal *proposal,
                                 char why[PROPOSAL_PROBLEM_BYTES])
{
    struct host_asked *hosts = calloc(proposal->host_count, sizeof *hosts);
    unsigned host_count = 0;
    for (unsigned i = 0; i < proposal->host_count && hosts; i++)
        if (proposal->hosts[i].wait == DIRECT_AWAITED)
            hosts[host_count++] = host_query(&proposal->hosts[i].id, proposal->hosts[i].address, DIRECT_AWAITED);
    const bool is_asked =
        hosts && hosts_ask(admin->inquiry, hosts, host_count, inquiry_answer_ns(admin->inquiry)) == AREG_OK;
    const bool do_reach = !is_asked || reach_each_other(proposal, hosts, host_count, why);
    hosts_free(hosts, host_count);
    return do_reach;
}

void forecast_reach(const struct admin *admin, const struct shards *shards, const struct proposal *proposal,
                    struct problems *problems)
{
    for (unsigned i = 0; i < proposal->plan_count; i++)
        if (!has_quorum(shards, proposal, &proposal->plans[i].base, problems))
            return;
    char why[PROPOSAL_PROBLEM_BYTES];
    const uint64_t until_ns = inquiry_polling_end_ns(admin->inquiry, UINT64_MAX);
    bool do_reach = reach_each_other(proposal, proposal->hosts, proposal->host_count, why);
    while (!do_reach && port_now_ns(admin->inquiry->port) < until_ns && !inquiry_is_interrupted(admin->inquiry)) {
        inquiry_pause(admin->inquiry, AGAIN_NS);
        do_reach = reach_each_other_now(admin, proposal, why);
    }
    if (!do_reach)
        problems_add(problems, EXIT_CODE_UNAVAILABLE, "%s", why);
}
