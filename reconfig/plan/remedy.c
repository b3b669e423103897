#include "reconfig/plan/remedy.h"

#include "core/cluster/map.h"
#include "core/cluster/rescue.h"

/* ---------------------------------------------------------------- members */

static struct voters members_that(const struct config_facts *facts, enum standing standing)
{
    struct voters members = {0};
    for (unsigned i = 0; facts->config && i < facts->config->member_count; i++)
        if (facts->standings[i] == standing)
            voters_add(&members, i);
    return members;
}

static bool has_any(const struct shard_facts *facts, enum standing standing)
{
    return members_that(&facts->current, standing).bits || members_that(&facts->pending, standing).bits;
}

struct voters remedy_survivors(const struct config_facts *facts)
{
    return voters_union(members_that(facts, STANDING_SERVES), members_that(facts, STANDING_STARTING));
}

static struct voters casualties(const struct config_facts *facts)
{
    return voters_minus(voters_all(facts->config ? facts->config->member_count : 0), remedy_survivors(facts));
}

static bool has_quorum(const struct config_facts *facts)
{
    return !facts->config || code_is_quorum(facts->config->code, QUORUM_WRITE, remedy_survivors(facts));
}

bool remedy_needs_force(const struct shard_facts *facts)
{
    return facts->is_restored || !has_quorum(&facts->pending) ||
           !rescue_is_safe(facts->current.config->code, remedy_survivors(&facts->current));
}

/* Every host has a copy of the map, so its shard needs no survivor. */
static bool is_of_map(const struct shard_facts *facts)
{
    return facts->current.config->shard == MAP_SHARD;
}

bool remedy_can_rescue(const struct shard_facts *facts)
{
    return remedy_survivors(&facts->current).bits || remedy_survivors(&facts->pending).bits || is_of_map(facts);
}

/* ---------------------------------------------------------------- the hosts of a step */

/* A fenced directory stays in place while it may hold fragments that the survivors lack. */
static enum successor successor_of(const struct shard_facts *facts, const struct host_id *id)
{
    const struct config_facts *last = facts->pending.config ? &facts->pending : &facts->current;
    const int position = config_member_index(last->config, id);
    if (position < 0)
        return SUCCESSOR_NONE;
    switch (last->standings[position]) {
    case STANDING_DOWN:
    case STANDING_GONE:
        return SUCCESSOR_OTHER;
    case STANDING_FENCED:
        return has_quorum(last) && !last->corrupt.bits ? SUCCESSOR_EMPTIED : SUCCESSOR_OTHER;
    case STANDING_DAMAGED:
        return SUCCESSOR_EMPTIED;
    case STANDING_SERVES:
    case STANDING_STARTING:
    case STANDING_EMPTY:
        break;
    }
    return SUCCESSOR_ITSELF;
}

/* If shards differ, a host gets a successor, and keeps its directory. */
static void add_host(struct remedy *remedy, struct remedy_host host)
{
    for (struct remedy_host *known = remedy->hosts; known < remedy->hosts + remedy->host_count; known++)
        if (host_id_equal(&known->id, &host.id)) {
            known->successor = host.successor > known->successor ? host.successor : known->successor;
            return;
        }
    if (remedy->host_count < sizeof remedy->hosts / sizeof remedy->hosts[0])
        remedy->hosts[remedy->host_count++] = host;
}

void remedy_add(struct remedy *remedy, const struct remedy *more)
{
    remedy->needs_force |= more->needs_force;
    remedy->may_hide_lost |= more->may_hide_lost;
    remedy->loses_values |= more->loses_values;
    remedy->meets_restored |= more->meets_restored;
    for (unsigned i = 0; i < more->host_count; i++)
        add_host(remedy, more->hosts[i]);
}

static void add_hosts(struct remedy *remedy, const struct shard_facts *facts, const struct config *config,
                      struct voters members)
{
    for (unsigned i = 0; config && i < config->member_count; i++)
        if (voters_has(members, i))
            add_host(remedy, (struct remedy_host){config->members[i].id, successor_of(facts, &config->members[i].id)});
}

static struct remedy step_for(enum remedy_step step, const struct shard_facts *facts, struct voters current,
                              struct voters pending)
{
    struct remedy remedy = {.step = step};
    add_hosts(&remedy, facts, facts->current.config, current);
    add_hosts(&remedy, facts, facts->pending.config, pending);
    return remedy;
}

static struct remedy step_for_all(enum remedy_step step, const struct shard_facts *facts, enum standing standing)
{
    return step_for(step, facts, members_that(&facts->current, standing), members_that(&facts->pending, standing));
}

/* ---------------------------------------------------------------- the choice */

static bool can_decode(const struct config_facts *facts)
{
    return facts->config && voters_count(voters_common(remedy_survivors(facts), code_holders(facts->config->code))) >=
                                facts->config->code.k;
}

struct remedy remedy_rescue(const struct shard_facts *facts)
{
    struct remedy remedy = step_for(REMEDY_RESCUE, facts, casualties(&facts->current), casualties(&facts->pending));
    remedy.needs_rescue = true;
    remedy.needs_force = remedy_can_rescue(facts) && remedy_needs_force(facts);
    remedy.may_hide_lost = !has_quorum(&facts->pending);
    remedy.loses_values = !can_decode(&facts->current) && !can_decode(&facts->pending) && !is_of_map(facts);
    return remedy;
}

struct remedy remedy_make_room(const struct shard_facts *facts)
{
    return step_for(REMEDY_MAKE_ROOM, facts, facts->current.full, facts->pending.full);
}

/* Accepting an old copy gives up guarantees, so it comes after a rescue that keeps them all. */
static struct remedy choose_rescue(const struct shard_facts *facts)
{
    struct remedy remedy = remedy_rescue(facts);
    if (facts->transfer == TRANSFER_FACT_STUCK || (facts->is_successor_stuck && !has_quorum(&facts->pending)))
        remedy.step = REMEDY_REPLACE_LOST;
    const bool keeps_all = remedy_can_rescue(facts) && remedy.step == REMEDY_RESCUE && !remedy.needs_force;
    if (!keeps_all && has_any(facts, STANDING_FENCED))
        return step_for_all(REMEDY_ACCEPT_DATA, facts, STANDING_FENCED);
    return remedy_can_rescue(facts) ? remedy : (struct remedy){.step = REMEDY_START_OVER};
}

static struct remedy choose_for_lost(const struct shard_facts *facts)
{
    if (has_any(facts, STANDING_FENCED))
        return step_for_all(REMEDY_ACCEPT_DATA, facts, STANDING_FENCED);
    return (struct remedy){.step = REMEDY_REPLACE_LOST};
}

static struct remedy choose_for_change(const struct shard_facts *facts)
{
    if (facts->transfer == TRANSFER_FACT_STUCK)
        return choose_for_lost(facts);
    return (struct remedy){.step = facts->transfer == TRANSFER_FACT_MOVING ? REMEDY_WAIT_FOR_TRANSFER : REMEDY_RESUME};
}

/* A change can still move some registers that reads cannot return, so it comes before they are given up. */
static struct remedy choose_at_rest(const struct shard_facts *facts)
{
    const struct voters unfit = voters_union(casualties(&facts->current), facts->current.corrupt);
    if (facts->has_lost && (!unfit.bits || has_any(facts, STANDING_FENCED)))
        return choose_for_lost(facts);
    return step_for(unfit.bits ? REMEDY_REPLACE_HOSTS : REMEDY_NONE, facts, unfit, (struct voters){0});
}

static bool lacks_room(const struct shard_facts *facts)
{
    const struct config_facts *pending = &facts->pending;
    return facts->transfer == TRANSFER_FACT_STUCK && !facts->has_lost && pending->config && has_quorum(pending) &&
           !code_is_quorum(pending->config->code, QUORUM_WRITE, voters_minus(remedy_survivors(pending), pending->full));
}

/* Whether a change is on its way, and removes all members that are down. */
static bool leaves_behind_all_down(const struct shard_facts *facts)
{
    return facts->pending.config && facts->transfer != TRANSFER_FACT_STUCK && !facts->is_restored &&
           !members_that(&facts->pending, STANDING_DOWN).bits;
}

struct remedy remedy_of(const struct shard_facts *facts)
{
    const bool has_quorums = has_quorum(&facts->current) && has_quorum(&facts->pending);
    if (has_any(facts, STANDING_DOWN) && !(has_quorums && leaves_behind_all_down(facts))) {
        struct remedy start = step_for_all(REMEDY_START_HOSTS, facts, STANDING_DOWN);
        start.meets_restored = facts->is_restored;
        return start;
    }
    if (has_quorums && has_any(facts, STANDING_STARTING))
        return step_for_all(REMEDY_WAIT_FOR_HOSTS, facts, STANDING_STARTING);
    if (lacks_room(facts))
        return step_for(REMEDY_MAKE_ROOM, facts, (struct voters){0}, facts->pending.full);
    if (!has_quorums || facts->is_restored)
        return choose_rescue(facts);
    return facts->pending.config ? choose_for_change(facts) : choose_at_rest(facts);
}
