#include "reconfig/run/status/shard_facts.h"

#include "reconfig/health/health.h"

static enum standing standing_of(enum member_state state, const struct host_asked *host, enum standing if_down)
{
    const enum standing standing = member_state_row(state)->standing;
    if (standing == STANDING_FENCED && !host->status.is_old_copy)
        return STANDING_DAMAGED;
    return standing == STANDING_GONE ? if_down : standing;
}

/* The members of a new cluster serve only after they have recorded each other's incarnations. */
static struct config_facts config_facts_of(const struct cluster_view *view, const struct config *config,
                                           struct config_health health, enum standing if_down)
{
    struct config_facts facts = {.config = config, .corrupt = health.silent, .full = health.full};
    bool is_new_cluster = config->index == 0 && shard_is_genesis(config->shard);
    for (unsigned i = 0; i < config->member_count; i++) {
        const struct host_asked *host = hosts_find(view->hosts, view->host_count, &config->members[i].id);
        facts.standings[i] = standing_of(member_state(config, i, host), host, if_down);
        is_new_cluster &= facts.standings[i] == STANDING_EMPTY && !host->status.has_lost_data;
    }
    for (unsigned i = 0; is_new_cluster && i < config->member_count; i++)
        facts.standings[i] = STANDING_STARTING;
    return facts;
}

static bool has_restored_survivor(const struct cluster_view *view, const struct config_facts *facts)
{
    for (unsigned i = 0; facts->config && i < facts->config->member_count; i++)
        if (voters_has(remedy_survivors(facts), i) &&
            host_is_restored(hosts_find(view->hosts, view->host_count, &facts->config->members[i].id), facts->config))
            return true;
    return false;
}

/* No member links to that successor before it is finalized, so only its workers show that it exists. */
static bool is_successor_stuck(const struct cluster_view *view, const struct config *pending)
{
    struct config successor = *pending;
    successor.index++;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (status_transfer_into(&host->status, &successor) == REPORTED_STUCK)
            return true;
    return false;
}

struct shard_facts shard_facts_of(const struct cluster_view *view, const struct shard *shard, enum standing if_down)
{
    const struct shard_health health = shard_health(shard, view->hosts, view->host_count, NULL, 0);
    struct shard_facts facts = {.current = config_facts_of(view, &shard->current, health.current, if_down),
                                .has_lost = health.has_lost_values};
    if (shard->has_pending)
        facts.pending = config_facts_of(view, &shard->pending, health.pending, if_down);
    if (health.change == CHANGE_MOVING)
        facts.transfer = TRANSFER_FACT_MOVING;
    else if (health.change == CHANGE_STUCK)
        facts.transfer = TRANSFER_FACT_STUCK;
    facts.is_successor_stuck = shard->has_pending && is_successor_stuck(view, &shard->pending);
    facts.is_restored = has_restored_survivor(view, &facts.current) || has_restored_survivor(view, &facts.pending);
    return facts;
}
