#include "reconfig/cli/outlook.h"

#include "client/health/health.h"
#include "core/text/json.h"
#include "core/text/units.h"
#include "reconfig/cli/follow.h"
#include "reconfig/cli/founding.h"
#include "reconfig/cli/map_print.h"
#include "reconfig/cli/sizes.h"
#include "reconfig/plan/map_change.h"

#include <inttypes.h>
#include <string.h>

enum {
    FILL_PERCENT_MAX = 90,
    RECEIVING_COUNT_MAX = 16,        /* shards that the rebalancer moves to one host at a time */
    ASSUMED_BYTES_PER_S = 100 << 20, /* of each host, without a limit */
    WIDE_HOST_COUNT = 10,            /* from here on, a pool should tolerate two failures */
    EVEN_SLOT_COUNT_MIN = 5,         /* for each host; with fewer, one more slot is above a fifth of its share */
};

#define note(outlook, ...) problems_add(&(outlook)->notes, EXIT_CODE_OK, __VA_ARGS__)

/* ---------------------------------------------------------------- bytes */

static bool is_changed(const struct outlook *outlook, const struct map_pool *pool)
{
    const bool is_new = pool->state == POOL_CREATING && !map_pool_of_shard(outlook->before, pool->pool.shard_first);
    return is_new ||
           (map_pool_is_chosen(pool, NULL) && outlook->cost.pools[pool - outlook->after->pools].shard_count > 0);
}

static enum areg_error count_cost(struct outlook *outlook, const struct cluster_view *view)
{
    struct shard_table sizes = {.slot_bytes = sizeof(double)};
    const enum areg_error error = sizes_estimate(outlook->inquiry, view, &sizes);
    if (!error)
        map_cost(outlook->before, outlook->after, &sizes, &outlook->lost, &outlook->cost);
    shard_table_fini(&sizes);
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++)
        if (shard->has_current && shard->shard != MAP_SHARD && !map_is_content_with(outlook->after, &shard->current))
            outlook->register_count += shard_share(shard, view->hosts, view->host_count, FIGURE_REGISTER_COUNT);
    return error;
}

static bool replaces_lost(const struct outlook *outlook)
{
    for (unsigned i = 0; i < outlook->before->host_count; i++) {
        const struct map_host *old = &outlook->before->hosts[i];
        const struct map_host *host = &outlook->after->hosts[i];
        if (host_set_has(&outlook->lost, i) &&
            (host->is_leaving > old->is_leaving || host->incarnation != old->incarnation))
            return true;
    }
    return false;
}

/* A host that only gets emptier is no obstacle. While shards move to a host, it still has their old fragments. */
static void check_room(struct outlook *outlook, unsigned position, const struct host_asked *asked,
                       struct problems *problems)
{
    const struct host_cost *cost = &outlook->cost.hosts[position];
    const struct host_fill *fill = &outlook->fills[position];
    uint64_t free_bytes;
    if (fill->capacity_bytes == 0 || cost->received_bytes == 0 || !host_free_bytes(asked, &free_bytes))
        return;
    const double batch_bytes = RECEIVING_COUNT_MAX * cost->bytes / cost->slot_count;
    const double needed_bytes = batch_bytes < cost->received_bytes ? batch_bytes : cost->received_bytes;
    const double percent = 100 * fill->bytes / fill->capacity_bytes;
    const bool is_allowed = outlook->is_forced || replaces_lost(outlook);
    struct problems *list = is_allowed ? &outlook->notes : problems;
    char needed[UNITS_TEXT_BYTES];
    char room[UNITS_TEXT_BYTES];
    if (percent > FILL_PERCENT_MAX && fill->bytes > fill->capacity_bytes - (double)free_bytes)
        problems_add(list, EXIT_CODE_REFUSED,
                     "%s would be about %.0f %% full, above %d %%: add hosts, delete values, or lower its weight%s",
                     asked->id.text, percent, FILL_PERCENT_MAX, is_allowed ? "" : ", or use --force");
    else if (needed_bytes > (double)free_bytes)
        problems_add(list, EXIT_CODE_REFUSED,
                     "%s has %s of free space, but needs about %s during the change: delete values, or raise its quota",
                     asked->id.text, units_print_bytes(free_bytes, room),
                     units_print_bytes((uint64_t)needed_bytes, needed));
}

static double share_of(const struct host_fill *fill)
{
    return fill->capacity_bytes > 0 ? fill->bytes / fill->capacity_bytes : 0;
}

/* ---------------------------------------------------------------- hosts that hold it up, and advice */

static unsigned count_slots(const struct map_pool *pool, unsigned position)
{
    unsigned count = 0;
    for (unsigned i = 0; pool->shards && i < pool->pool.shard_count; i++)
        count += memchr(pool->shards[i].members, (int)position, pool->pool.code.n) != NULL;
    return count;
}

/* Shards can wait for a host, so that it can be removed after its successor was added. A new pool cannot. */
static void check_obstacle(struct outlook *outlook, unsigned position, const struct host_asked *asked,
                           struct problems *problems)
{
    char why[PROPOSAL_PROBLEM_BYTES];
    if (!host_is_obstacle(outlook->after, position, asked, why))
        return;
    for (const struct map_pool *pool = outlook->after->pools; pool < outlook->after->pools + outlook->after->pool_count;
         pool++) {
        if (!is_changed(outlook, pool) || count_slots(pool, position) == 0)
            continue;
        if (pool->state == POOL_CREATING)
            problems_add(problems, EXIT_CODE_UNAVAILABLE, "a new pool needs all its members, but %s", why);
        else
            note(outlook, "some shards will wait, because %s", why);
        return;
    }
}

static void check_quorums(const struct outlook *outlook, const struct cluster_view *view, struct problems *problems)
{
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++) {
        const struct map_pool *pool = map_pool_of_shard(outlook->after, shard->shard);
        if (!pool || !is_changed(outlook, pool) ||
            (shard->has_current && map_is_content_with(outlook->after, &shard->current)))
            continue;
        if (shard->error || shard_health(shard, view->hosts, view->host_count, NULL, 0).spare_count < 0) {
            problems_add(
                problems, EXIT_CODE_UNAVAILABLE,
                "pool %s, shard %u has no quorum, so it cannot move; for the next step, run: areg-reconfig status",
                pool->pool.name, shard->shard);
            return;
        }
    }
}

static void advise(struct outlook *outlook, const struct map_pool *pool)
{
    const char *name = pool->pool.name;
    const struct host_set hosts = map_pool_hosts(outlook->after, pool);
    const unsigned host_count = host_set_count(&hosts);
    const unsigned slot_count = pool->pool.shard_count * pool->pool.code.n;
    const bool has_grown = outlook->after->host_count > outlook->before->host_count;
    char code[CODE_TEXT_BYTES];
    if (has_grown && !pool->is_on_all && !is_changed(outlook, pool))
        note(outlook, "pool %s keeps its hosts; to spread it, run: areg-reconfig pool set %s --on all", name, name);
    if (!is_changed(outlook, pool) && !(has_grown && pool->is_on_all))
        return;
    if (host_count > pool->pool.code.n && slot_count < EVEN_SLOT_COUNT_MIN * host_count)
        note(outlook,
             "pool %s has %u shard%s, too few to spread evenly over %u hosts; a new pool should have --shards %u", name,
             pool->pool.shard_count, pool->pool.shard_count == 1 ? "" : "s", host_count,
             20 * host_count / pool->pool.code.n);
    else if (host_count >= WIDE_HOST_COUNT && code_tolerance(pool->pool.code) < 2)
        note(outlook,
             "with %s on %u hosts, almost any two that are down stop some shard; to tolerate two, run: areg-reconfig "
             "pool set %s --code %s",
             code_print(pool->pool.code, code), host_count, name, pool->pool.code.k > 1 ? "rs:9,5" : "repl:5");
}

enum areg_error outlook_make(struct outlook *outlook, const struct cluster_view *view,
                             const struct host_asked *newcomers, unsigned newcomer_count, struct problems *problems)
{
    const struct map *after = outlook->after;
    const enum areg_error error = count_cost(outlook, view);
    outlook->fullest = outlook->cost.fullest;
    for (unsigned i = 0; i < after->host_count && !error; i++) {
        const struct host_asked *newcomer = hosts_find(newcomers, newcomer_count, &after->hosts[i].id);
        const struct host_asked *asked =
            newcomer ? newcomer : hosts_find(view->hosts, view->host_count, &after->hosts[i].id);
        outlook->fills[i] = (struct host_fill){outlook->cost.hosts[i].bytes, (double)capacity_bytes(asked)};
        check_room(outlook, i, asked, problems);
        if (!newcomer)
            check_obstacle(outlook, i, asked, problems);
        else if (outlook->cost.hosts[i].slot_count == 0)
            note(outlook, "%s gets no slots; compare weights and racks with: areg-reconfig host list", asked->id.text);
    }
    for (unsigned i = 0; i < after->host_count; i++)
        if (share_of(&outlook->fills[i]) > share_of(&outlook->fills[outlook->fullest]))
            outlook->fullest = i;
    if (outlook->before->serial > 0)
        check_quorums(outlook, view, problems);
    else
        note(outlook, "the change founds the map; from then on, hosts and areg-reconfig need release 0.2.0 or later");
    for (const struct map_pool *pool = after->pools; pool < after->pools + after->pool_count; pool++)
        if (pool->state != POOL_DELETING && pool->pool.shard_first != MAP_SHARD)
            advise(outlook, pool);
    if (after->is_paused && outlook->cost.all.shard_count > 0)
        note(outlook, "nothing moves until: areg-reconfig resume");
    return error;
}

/* ---------------------------------------------------------------- printing */

static uint64_t rate_of(const struct outlook *outlook)
{
    const uint64_t limit = outlook->after->bytes_per_s;
    return limit > 0 && limit < ASSUMED_BYTES_PER_S ? limit : ASSUMED_BYTES_PER_S;
}

/* The host that receives the most decides. Its share of the traffic is that of the fragments. */
static uint64_t seconds_of(const struct outlook *outlook)
{
    const struct pool_cost *all = &outlook->cost.all;
    double bytes_max = 0;
    for (const struct host_cost *host = outlook->cost.hosts; host < outlook->cost.hosts + outlook->after->host_count;
         host++)
        bytes_max = host->received_bytes > bytes_max ? host->received_bytes : bytes_max;
    const double sent_bytes = all->moved_bytes > 0 ? bytes_max * all->sent_bytes / all->moved_bytes : 0;
    return (uint64_t)(sent_bytes / (double)rate_of(outlook)) + (all->shard_count > 0);
}

void outlook_print(const struct outlook *outlook, FILE *to)
{
    const struct map *after = outlook->after;
    char bytes[UNITS_TEXT_BYTES];
    char more[UNITS_TEXT_BYTES];
    char time[UNITS_TEXT_BYTES];
    if (map_print_changes(to, outlook->before, after, "\n") > 0)
        fputc('\n', to);
    for (unsigned i = 0; i < after->pool_count; i++) {
        const struct pool *pool = &after->pools[i].pool;
        const struct pool_cost *cost = &outlook->cost.pools[i];
        if (!is_changed(outlook, &after->pools[i]) || after->pools[i].state != POOL_READY)
            continue;
        map_print_pool(to, after, &after->pools[i]);
        fprintf(to, "; %" PRIu32 " of %u slots move, in %" PRIu32 " of %u shards: about %s\n", cost->slot_count,
                pool->shard_count * pool->code.n, cost->shard_count, pool->shard_count,
                units_print_bytes((uint64_t)cost->moved_bytes, bytes));
    }
    if (outlook->cost.all.slot_count > 0) {
        const struct host_fill *fill = &outlook->fills[outlook->fullest];
        fprintf(to, "  %-10s about %s between hosts, in about %s at %s/s for each host (%s)\n", "transfer",
                units_print_bytes((uint64_t)outlook->cost.all.sent_bytes, bytes),
                units_print_age(seconds_of(outlook), time), units_print_bytes(rate_of(outlook), more),
                rate_of(outlook) == after->bytes_per_s ? "the limit" : "assumed");
        fprintf(to, "  %-10s %s afterwards: %" PRIu32 " slots, about %s, %.0f %% of its capacity\n", "fullest",
                after->hosts[outlook->fullest].id.text, outlook->cost.hosts[outlook->fullest].slot_count,
                units_print_bytes((uint64_t)fill->bytes, bytes), 100 * share_of(fill));
    }
    for (unsigned i = 0; i < outlook->notes.count; i++)
        fprintf(to, "note: %s\n", outlook->notes.texts[i]);
}

static void print_cost_json(const struct pool_cost *cost, FILE *to)
{
    fprintf(to, "\"changed_shards\":%" PRIu32 ",\"moved_slots\":%" PRIu32 ",\"moved_bytes\":%.0f,\"sent_bytes\":%.0f",
            cost->shard_count, cost->slot_count, cost->moved_bytes, cost->sent_bytes);
}

void outlook_print_json(const struct outlook *outlook, FILE *to)
{
    const struct map *after = outlook->after;
    const struct host_fill *fill = &outlook->fills[outlook->fullest];
    print_cost_json(&outlook->cost.all, to);
    fprintf(to,
            ",\"seconds\":%" PRIu64 ",\"fullest\":{\"id\":\"%s\",\"slots\":%" PRIu32 ",\"bytes\":%.0f,"
            "\"capacity_bytes\":%.0f},\"pools\":[",
            seconds_of(outlook), after->hosts[outlook->fullest].id.text,
            outlook->cost.hosts[outlook->fullest].slot_count, fill->bytes, fill->capacity_bytes);
    for (unsigned i = 0, count = 0; i < after->pool_count; i++) {
        if (!is_changed(outlook, &after->pools[i]))
            continue;
        fputs(count++ > 0 ? ",{" : "{", to);
        map_print_pool_json(to, after, &after->pools[i]);
        fputc(',', to);
        print_cost_json(&outlook->cost.pools[i], to);
        fputc('}', to);
    }
    fputs("],\"notes\":", to);
    problems_print_texts_json(&outlook->notes, to);
}
