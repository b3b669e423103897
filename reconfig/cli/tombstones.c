#include "reconfig/cli/tombstones.h"

#include "client/health/findings.h"
#include "core/compaction.h"
#include "core/minmax.h"
#include "core/switch_command.h"
#include "core/text/json_writer.h"

#include <inttypes.h>

enum { SHOWN_COUNT_MIN = 1000 };

struct pile {
    bool is_known;
    bool is_pressing; /* on some member */
    uint64_t count;   /* each key once */
};

static bool presses(const struct host_asked *host, uint64_t count)
{
    return host->status.free_bytes.is_known &&
           tombstones_press(count, host->status.used_bytes.value, host->status.free_bytes.value);
}

bool host_has_tombstone_pile(const struct host_asked *host)
{
    return host->status.tombstone_count.is_known && presses(host, host->status.tombstone_count.value);
}

bool view_has_tombstone_pile(const struct cluster_view *view)
{
    for (unsigned i = 0; i < view->host_count; i++)
        if (host_has_tombstone_pile(&view->hosts[i]))
            return true;
    return false;
}

/* Hosts report one sum for their slots in a pool. The slots of those that answer stand for all. */
static struct pile pile_of(const struct cluster_view *view, const struct shard *first)
{
    struct pile pile = {0};
    double sum = 0;
    unsigned slot_count = 0;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        if (!host->status.pool_tombstones.text || !host->status.register_count.is_known)
            continue;
        const uint64_t register_count = host->status.register_count.value;
        const uint64_t count = status_tombstones_in(&host->status, first->pool->shard_first);
        for (const struct shard *shard = first; shard < first + first->pool->shard_count; shard++)
            slot_count += shard->has_current && config_member_index(&shard->current, &host->id) >= 0;
        sum += (double)count;
        pile.is_pressing |= presses(host, count) || (count >= TOMBSTONE_COUNT_MANY && count > register_count / 2);
    }
    pile.is_known = slot_count > 0;
    const double count = pile.is_known ? sum * first->pool->shard_count / slot_count + 0.5 : 0;
    pile.count = count < (double)INT64_MAX ? (uint64_t)count : INT64_MAX;
    return pile;
}

/* A change needs all members. NULL: they serve. */
static const struct host_asked *missing_member(const struct cluster_view *view, const struct shard *first)
{
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        if (findings_of_host(view, host).state == MEMBER_UP)
            continue;
        for (const struct shard *shard = first; shard < first + first->pool->shard_count; shard++)
            if (shard->has_current && config_member_index(&shard->current, &host->id) >= 0)
                return host;
    }
    return NULL;
}

static void print_pool(FILE *to, const struct cluster_view *view, const struct map *map, const struct shard *first,
                       struct pile pile)
{
    const struct config *config = &first->current;
    const char *name = first->pool->name;
    const struct host_asked *missing = missing_member(view, first);
    const bool is_kept = config->kind < POOL_TRANSACTIONAL || missing || map->is_paused;
    char command[SWITCH_COMMAND_BYTES];
    fprintf(to, "%spool %s has %" PRIu64 " tombstone%s of deleted keys; ",
            pile.is_pressing && is_kept ? "warning: " : "", name, pile.count, pile.count == 1 ? "" : "s");
    if (!is_kept)
        fprintf(to, "hosts drop them when they pile up, or run: areg-reconfig pool compact %s\n", name);
    else if (shard_is_switching(first))
        fputs("the pending switch drops them; to complete it, run: areg-reconfig resume\n", to);
    else if (config->kind < POOL_TRANSACTIONAL)
        fprintf(to, "only a transactional pool drops them: %s\n", switch_command_print(name, config->code, command));
    else if (missing)
        fprintf(to, "hosts cannot drop them while %s does not serve: bring it back, or replace it\n", missing->id.text);
    else
        fputs("hosts do not drop them while rebalancing is paused; to go on, run: areg-reconfig resume\n", to);
}

/* The pools' counts leave out retired configurations, which the host is deleting. */
static bool is_freeing(const struct host_asked *host)
{
    return host_has_tombstone_pile(host) && host->status.pool_tombstones.text &&
           2 * status_tombstones_in_pools(&host->status) < (double)host->status.tombstone_count.value;
}

void tombstones_print(FILE *to, const struct cluster_view *view, const struct map *map, bool is_verbose)
{
    const struct shards *shards = &view->shards;
    const uint64_t shown_count_min = is_verbose || view_has_tombstone_pile(view) ? 1 : SHOWN_COUNT_MIN;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (is_freeing(host))
            fprintf(to, "%s is freeing the space of dropped tombstones; no action is needed\n", host->id.text);
    for (const struct shard *first = shards->at; first < shards->at + shards->count;
         first += first->pool->shard_count) {
        if (!first->is_selected || !first->has_current || first->shard == MAP_SHARD)
            continue;
        const struct pile pile = pile_of(view, first);
        if (pile.is_pressing || pile.count >= shown_count_min)
            print_pool(to, view, map, first, pile);
    }
}

void tombstones_print_json(struct json_writer *json, const char *name, const struct cluster_view *view,
                           const struct shard *first)
{
    const struct pile pile = pile_of(view, first);
    if (pile.is_known)
        json_uint(json, name, pile.count);
    else
        json_null(json, name);
}
