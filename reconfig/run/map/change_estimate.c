#include "reconfig/run/map/change_estimate.h"

#include "core/base/minmax.h"
#include "core/cluster/domains.h"
#include "core/cluster/map_pools.h"
#include "core/text/units.h"
#include "reconfig/health/balance.h"
#include "reconfig/health/health.h"
#include "reconfig/plan/advise.h"
#include "reconfig/run/change/absent_members.h"
#include "reconfig/run/change/copy_room.h"
#include "reconfig/run/map/sizes.h"

#include <string.h>

enum {
    FILL_PERCENT_MAX = 90,
    RECEIVING_COUNT_MAX = 16,        /* shards that the rebalancer moves to one host at a time */
    ASSUMED_BYTES_PER_S = 100 << 20, /* of each host, without a limit */
    WIDE_HOST_COUNT = 10,            /* from here on, a pool should tolerate two failures */
    EVEN_SLOT_COUNT_MIN = 5,         /* for each host; with fewer, one more slot is above a fifth of its share */
};

#define note(estimate, ...) problems_add(&(estimate)->notes, EXIT_CODE_OK, __VA_ARGS__)

/* ---------------------------------------------------------------- bytes */

static void add_cost(struct move_cost *cost, const struct plan *plan)
{
    const unsigned slot_count = voters_count(plan->receiving);
    cost->shard_count++;
    cost->slot_count += slot_count;
    cost->moved_bytes += slot_count * plan->data_bytes / plan->wanted.code.k;
    cost->sent_bytes += plan_network_factor(plan) * plan->data_bytes;
}

/* Compares the two maps, so the work that is left from earlier edits does not count. */
static void add_shard(struct change_estimate *estimate, const struct map_pool *pool, uint32_t shard, double data_bytes)
{
    struct plan plan = {.data_bytes = data_bytes};
    const bool is_old = map_wanted_config(estimate->before, shard, &plan.base);
    plan.base.index = UINT32_MAX - 1; /* at least the index that the map asks for */
    const bool changes = is_old && plan_of_map(&plan, estimate->before, estimate->after);
    for (unsigned i = 0; i < pool->pool.code.n; i++) {
        struct host_estimate *host = &estimate->hosts[map_shard(estimate->after, shard)->members[i]];
        const double bytes = voters_has(code_holders(pool->pool.code), i) ? data_bytes / pool->pool.code.k : 0;
        host->slot_count++;
        host->copies[pool - estimate->after->pools] |= changes && voters_has(plan.keeping, i);
        host->bytes += bytes;
        host->received_bytes += changes && voters_has(plan.receiving, i) ? bytes : 0;
    }
    if (!changes)
        return;
    for (unsigned i = 0; i < plan.base.member_count; i++)
        plan.is_leaver_down |= voters_has(plan.leaving, i) &&
                               host_set_has(&estimate->down, map_shard(estimate->before, shard)->members[i]);
    estimate->replaces_lost |= plan.is_leaver_down || plan.renewed.bits;
    estimate->is_optional |= !plan_is_upkeep(&plan);
    add_cost(&estimate->pools[pool - estimate->after->pools], &plan);
    add_cost(&estimate->all, &plan);
}

static enum areg_error count_cost(struct change_estimate *estimate, struct inquiry *inquiry,
                                  const struct cluster_view *view)
{
    const struct map *after = estimate->after;
    struct pool_size sizes[POOL_COUNT_MAX + 1] = {0};
    const enum areg_error error = sizes_estimate(inquiry, view, sizes);
    for (const struct map_pool *pool = after->pools; pool < after->pools + after->pool_count; pool++) {
        const struct map_pool *seen = map_pool_of_shard(view->shards.map, pool->pool.shard_first);
        const struct pool_size size = seen ? sizes[seen - view->shards.map->pools] : (struct pool_size){0};
        char bytes[UNITS_TEXT_BYTES];
        /* A sample can miss every value, so it never shows that a pool is empty. */
        if (pool->state == POOL_DELETING && size.is_known && size.register_count < 1)
            note(estimate, "pool %s may have values; a sample of its keys was too small for an estimate",
                 pool->pool.name);
        else if (pool->state == POOL_DELETING && size.is_known)
            note(estimate, "pool %s has about %s in %.0f register%s", pool->pool.name,
                 units_print_bytes((uint64_t)size.value_bytes, bytes), size.register_count,
                 size.register_count == 1 ? "" : "s");
        for (unsigned i = 0; pool->shards && pool->pool.shard_first != MAP_SHARD && i < pool->pool.shard_count; i++)
            add_shard(estimate, pool, pool->pool.shard_first + i, size.shard_bytes);
    }
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++)
        if (shard->has_current && shard->shard != MAP_SHARD && !map_is_content_with(after, &shard->current))
            estimate->register_count += shard_share(shard, view->hosts, view->host_count).register_count;
    return error;
}

bool change_estimate_has_pool(const struct change_estimate *estimate, const struct map_pool *pool)
{
    return !map_pool_of_shard(estimate->before, pool->pool.shard_first) ||
           estimate->pools[pool - estimate->after->pools].shard_count > 0;
}

double host_estimate_percent(const struct host_estimate *host)
{
    return host->capacity_bytes > 0 ? 100 * host->bytes / host->capacity_bytes : 0;
}

/* A host that gets emptier is no obstacle. But it keeps its old fragments while new ones arrive. */
static void check_room(struct change_estimate *estimate, const struct host_estimate *host,
                       const struct host_asked *asked, struct problems *problems)
{
    if (host->capacity_bytes == 0 || host->received_bytes == 0)
        return;
    const double batch_bytes = RECEIVING_COUNT_MAX * host->bytes / host->slot_count;
    const double needed_bytes = batch_bytes < host->received_bytes ? batch_bytes : host->received_bytes;
    /* A lost member must be replaced, unless that would fill up a host that serves other shards. */
    const bool overflows = host_estimate_percent(host) > 100 && host->received_bytes < host->bytes;
    const bool is_allowed = estimate->is_forced || (estimate->replaces_lost && !overflows);
    struct problems *list = is_allowed ? &estimate->notes : problems;
    char needed[UNITS_TEXT_BYTES];
    char room[UNITS_TEXT_BYTES];
    const bool fills =
        host_estimate_percent(host) > FILL_PERCENT_MAX && host->bytes > (double)asked->status.used_bytes.value;
    if (fills && estimate->replaces_lost)
        problems_add(list, EXIT_CODE_REFUSED, "%s would be about %.0f %% full: %s", asked->id.text,
                     host_estimate_percent(host),
                     is_allowed ? "add hosts, or delete values"
                                : "delete values, or give the lost host a successor: areg-reconfig apply replace OLD "
                                  "NEW@ADDRESS");
    else if (fills)
        problems_add(list, EXIT_CODE_REFUSED,
                     "%s would be about %.0f %% full, above %d %%: add hosts, delete values, or lower its weight%s",
                     asked->id.text, host_estimate_percent(host), FILL_PERCENT_MAX,
                     is_allowed ? "" : ", or use --force");
    else if (needed_bytes > (double)asked->status.free_bytes.value)
        problems_add(list, EXIT_CODE_REFUSED,
                     "%s has %s of free space, but needs about %s during the change: delete values, or raise its quota",
                     asked->id.text, units_print_bytes(asked->status.free_bytes.value, room),
                     units_print_bytes((uint64_t)needed_bytes, needed));
}

static void check_copies(struct change_estimate *estimate, unsigned position, const struct cluster_view *view,
                         struct problems *problems)
{
    const struct map *after = estimate->after;
    const struct host_asked *host = hosts_find(view->hosts, view->host_count, &after->hosts[position].id);
    const bool is_allowed = estimate->is_forced || estimate->replaces_lost || !estimate->is_optional;
    uint64_t copy_bytes = 0;
    for (unsigned i = 0; host && i < after->pool_count; i++)
        if (estimate->hosts[position].copies[i])
            copy_bytes = u64_max(copy_bytes, copy_room_shard_bytes(host, view->shards.map, &after->pools[i].pool));
    if (host)
        copy_room_check(is_allowed ? &estimate->notes : problems, host, copy_bytes, is_allowed);
}

/* ---------------------------------------------------------------- obstacles and advice */

/* Moves can wait for a host, so that a dead host can be removed after its successor was added. A new pool cannot. */
static void check_obstacle(struct change_estimate *estimate, unsigned position, const struct cluster_view *view,
                           struct problems *problems)
{
    const struct map *after = estimate->after;
    /* Another check may have named the host already. */
    const bool is_named = problems->count > 0 && (estimate->before->serial == 0 || problems->code == EXIT_CODE_VERSION);
    char why[OBSTACLE_TEXT_BYTES];
    if (!host_is_obstacle(after, position, view, why) || is_named)
        return;
    for (const struct map_pool *pool = after->pools; pool < after->pools + after->pool_count; pool++) {
        /* An earlier command has reserved such a pool, and may have died. */
        const bool is_unfinished =
            pool->state == POOL_CREATING && map_pool_of_shard(estimate->before, pool->pool.shard_first);
        if (is_unfinished || !change_estimate_has_pool(estimate, pool) || map_pool_slot_count(pool, position) == 0)
            continue;
        if (pool->state == POOL_CREATING)
            problems_add(problems, EXIT_CODE_UNAVAILABLE, "a new pool needs all its members, but %s", why);
        else if (estimate->replaces_lost && estimate->hosts[position].received_bytes == 0)
            note(estimate, "%s " ABSENT_MEMBER_TEXT, after->hosts[position].id.text);
        else
            note(estimate, "some shards will wait, because %s", why);
        return;
    }
}

static void check_quorums(const struct change_estimate *estimate, const struct cluster_view *view,
                          struct problems *problems)
{
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++) {
        const struct map_pool *pool = map_pool_of_shard(estimate->after, shard->shard);
        if (!pool || !change_estimate_has_pool(estimate, pool) ||
            (shard->has_current && map_is_content_with(estimate->after, &shard->current)))
            continue;
        const struct shard_health health = shard_health(shard, view->hosts, view->host_count, NULL, 0);
        /* Full hosts must be able to drop their tombstones. */
        if (shard->error ||
            (pool->pool.kind >= POOL_TRANSACTIONAL ? health.read_spare_count : health.spare_count) < 0) {
            problems_add(problems, EXIT_CODE_UNAVAILABLE,
                         "%s has no quorum, so it cannot move; for the next step, run: areg-reconfig status",
                         shard_name(shard).text);
            return;
        }
    }
}

/* Racks count before weights, so hosts in a large rack may get far fewer slots than their weight asks for. */
static void advise_on_racks(struct change_estimate *estimate, const struct map_pool *pool)
{
    const struct map *map = estimate->after;
    const char *rack = domains_fatal_rack(map, pool);
    char machine[ADDRESS_BYTES_MAX + 1];
    double weight_sum = 0;
    if (domains_fatal_machine(map, pool, machine))
        note(estimate, "pool %s does not tolerate the loss of machine %s; for a remedy, see: areg-reconfig status",
             pool->pool.name, machine);
    else if (rack)
        note(estimate, "pool %s does not tolerate the loss of rack %s; that takes more racks, or another code",
             pool->pool.name, rack);
    for (unsigned i = 0; i < map->host_count; i++)
        weight_sum += map_pool_may_use(map, pool, i) ? map->hosts[i].weight : 0;
    for (unsigned i = 0; i < map->host_count && map_pool_host_count(map, pool) > pool->pool.code.n; i++) {
        const double share = (double)pool->pool.shard_count * pool->pool.code.n * map->hosts[i].weight / weight_sum;
        const unsigned count = map_pool_slot_count(pool, i);
        if (!map_pool_may_use(map, pool, i) || !map->hosts[i].rack[0] || host_set_has(&estimate->down, i) ||
            share > pool->pool.shard_count || count + 2 > 0.8 * share)
            continue;
        note(estimate,
             "pool %s gives %s only %u slot%s instead of %.0f, because rack %s is too large; a machine without a rack "
             "counts as a rack",
             pool->pool.name, map->hosts[i].id.text, count, count == 1 ? "" : "s", share, map->hosts[i].rack);
        return;
    }
}

static bool has_new_domains(const struct change_estimate *estimate, const struct map_pool *pool)
{
    for (unsigned i = 0; i < estimate->before->host_count; i++) {
        const struct map_host *before = &estimate->before->hosts[i];
        const struct map_host *after = &estimate->after->hosts[i];
        if ((pool->is_on_all && strcmp(before->rack, after->rack) != 0) ||
            (map_pool_may_use(estimate->after, pool, i) && strcmp(before->machine, after->machine) != 0))
            return true;
    }
    return false;
}

/* A small pool beside a larger one need not spread evenly. */
static bool has_most_shards(const struct map *map, const struct map_pool *pool)
{
    for (const struct map_pool *other = map->pools; other < map->pools + map->pool_count; other++)
        if (other->pool.shard_count > pool->pool.shard_count)
            return false;
    return true;
}

static void advise_on_code(struct change_estimate *estimate, const struct map_pool *pool)
{
    const struct map_pool *before = map_pool_of_shard(estimate->before, pool->pool.shard_first);
    const struct code code = pool->pool.code;
    char hint[ADVICE_HINT_BYTES];
    if (!before && advise_more_tolerance(code, hint))
        note(estimate, "%s", hint);
    if (code_hands_off(code) && !(before && code_equal(before->pool.code, code)))
        note(estimate,
             "pool %s stores %.2f bytes for each byte; values written during an outage take %.2f more for each member "
             "that is down, until it has caught up",
             pool->pool.name, plan_stored_factor(code), plan_outage_factor(code));
    if (code_hands_off(code) && before && !code_hands_off(before->pool.code))
        note(estimate, "clients and gateways before release 0.3.0 cannot use pool %s afterwards", pool->pool.name);
}

static void advise_on_pool(struct change_estimate *estimate, const struct map_pool *pool)
{
    const char *name = pool->pool.name;
    const unsigned host_count = map_pool_host_count(estimate->after, pool);
    const unsigned slot_count = pool->pool.shard_count * pool->pool.code.n;
    const bool has_grown = estimate->after->host_count > estimate->before->host_count || estimate->has_idle_newcomer;
    char code[CODE_TEXT_BYTES];
    advise_on_code(estimate, pool);
    if (has_grown && !pool->is_on_all && !change_estimate_has_pool(estimate, pool))
        note(estimate, "pool %s keeps its hosts; to spread it, run: areg-reconfig pool set %s --on all", name, name);
    if (change_estimate_has_pool(estimate, pool) || has_new_domains(estimate, pool))
        advise_on_racks(estimate, pool);
    if (!change_estimate_has_pool(estimate, pool) && !(has_grown && pool->is_on_all))
        return;
    if (host_count > pool->pool.code.n && slot_count < EVEN_SLOT_COUNT_MIN * host_count &&
        (pool->state == POOL_CREATING || has_most_shards(estimate->after, pool)))
        note(estimate,
             "pool %s has %u shard%s, too few to spread evenly over %u hosts; for a pool with more, see: areg-reconfig "
             "pool --help",
             name, pool->pool.shard_count, pool->pool.shard_count == 1 ? "" : "s", host_count);
    else if (host_count >= WIDE_HOST_COUNT && code_tolerance(pool->pool.code) < 2)
        note(estimate,
             "with %s on %u hosts, almost any two that are down stop some shard; to tolerate two, run: areg-reconfig "
             "pool set %s --code %s",
             code_print(pool->pool.code, code), host_count, name,
             code_hands_off(pool->pool.code) ? "ec:4+2"
             : pool->pool.code.k > 1         ? "rs:9,5"
                                             : "repl:5");
}

enum areg_error change_estimate_make(struct change_estimate *estimate, struct inquiry *inquiry,
                                     const struct cluster_view *view, const struct host_asked *newcomers,
                                     unsigned newcomer_count, struct problems *problems)
{
    const struct map *after = estimate->after;
    const enum areg_error error = count_cost(estimate, inquiry, view);
    for (unsigned i = 0; i < after->host_count; i++) {
        const struct host_asked *newcomer = hosts_find(newcomers, newcomer_count, &after->hosts[i].id);
        const struct host_asked *asked =
            newcomer ? newcomer : hosts_find(view->hosts, view->host_count, &after->hosts[i].id);
        const struct host_estimate *fullest = &estimate->hosts[estimate->fullest];
        struct host_estimate *host = &estimate->hosts[i];
        host->capacity_bytes = (double)host_capacity_bytes(asked);
        if (host_estimate_percent(host) == host_estimate_percent(fullest)
                ? host->slot_count > fullest->slot_count
                : host_estimate_percent(host) > host_estimate_percent(fullest))
            estimate->fullest = i;
        check_room(estimate, host, asked, problems);
        if (!newcomer)
            check_obstacle(estimate, i, view, problems);
        else if (host->slot_count == 0)
            note(estimate,
                 "%s gets no slots: the pools keep their hosts or have too few shards, or its weight or rack prevents "
                 "it",
                 asked->id.text);
        estimate->has_idle_newcomer |= newcomer && host->slot_count == 0;
    }
    if (estimate->before->serial > 0)
        check_quorums(estimate, view, problems);
    else
        note(estimate, "the change founds the map; from then on, areg-reconfig needs release 0.2.0 or later");
    for (const struct map_pool *pool = after->pools; pool < after->pools + after->pool_count; pool++)
        if (pool->state != POOL_DELETING && pool->pool.shard_first != MAP_SHARD)
            advise_on_pool(estimate, pool);
    if (after->is_paused && estimate->all.shard_count > 0)
        note(estimate, "nothing moves until: areg-reconfig resume");
    for (unsigned i = 0; i < after->host_count; i++)
        check_copies(estimate, i, view, problems);
    return error;
}

/* ---------------------------------------------------------------- time */

uint64_t change_estimate_rate(const struct change_estimate *estimate)
{
    const uint64_t limit = estimate->after->bytes_per_s;
    return limit > 0 && limit < ASSUMED_BYTES_PER_S ? limit : ASSUMED_BYTES_PER_S;
}

uint64_t change_estimate_seconds(const struct change_estimate *estimate)
{
    const struct move_cost *all = &estimate->all;
    double bytes_max = 0;
    for (const struct host_estimate *host = estimate->hosts; host < estimate->hosts + estimate->after->host_count;
         host++)
        bytes_max = host->received_bytes > bytes_max ? host->received_bytes : bytes_max;
    const double sent_bytes = all->moved_bytes > 0 ? bytes_max * all->sent_bytes / all->moved_bytes : 0;
    return (uint64_t)(sent_bytes / (double)change_estimate_rate(estimate)) + (all->shard_count > 0);
}
