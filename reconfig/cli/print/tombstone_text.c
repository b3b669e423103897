#include "reconfig/cli/print/tombstone_text.h"

#include "core/cluster/switch_command.h"

#include <inttypes.h>

enum { SHOWN_COUNT_MIN = 1000 };

static void print_pool(FILE *to, const struct shard *first, struct tombstone_pile pile,
                       struct tombstone_outlook outlook)
{
    const char *name = first->pool->name;
    char command[SWITCH_COMMAND_BYTES];
    fprintf(to, "%spool %s has %" PRIu64 " tombstone%s of deleted keys; ",
            pile.is_pressing && outlook.fate != TOMBSTONES_DROPPED ? "warning: " : "", name, pile.count,
            pile.count == 1 ? "" : "s");
    switch (outlook.fate) {
    case TOMBSTONES_DROPPED:
        fprintf(to, "hosts drop them when they pile up, or run: areg-reconfig pool compact %s\n", name);
        break;
    case TOMBSTONES_NEED_SWITCH:
        fprintf(to, "only a transactional pool drops them: %s\n",
                switch_command_print(name, first->current.code, command));
        break;
    case TOMBSTONES_AWAIT_SWITCH:
        fputs("the pending switch drops them; to complete it, run: areg-reconfig resume\n", to);
        break;
    case TOMBSTONES_AWAIT_HOST:
        fprintf(to, "hosts cannot drop them while %s does not serve: bring it back, or replace it\n",
                outlook.missing->id.text);
        break;
    case TOMBSTONES_PAUSED:
        fputs("hosts do not drop them while rebalancing is paused; to go on, run: areg-reconfig resume\n", to);
        break;
    }
}

void tombstones_print(FILE *to, const struct cluster_view *view, const struct map *map, bool is_verbose)
{
    const struct shards *shards = &view->shards;
    const uint64_t shown_count_min = is_verbose || view_has_tombstone_pile(view) ? 1 : SHOWN_COUNT_MIN;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (host_is_freeing_tombstones(host))
            fprintf(to, "%s is freeing the space of dropped tombstones; no action is needed\n", host->id.text);
    for (const struct shard *first = shards->at; first < shards->at + shards->count;
         first += first->pool->shard_count) {
        if (!first->is_selected || !first->has_current || first->shard == MAP_SHARD)
            continue;
        const struct tombstone_pile pile = tombstone_pile_of(view, first);
        if (pile.is_pressing || pile.count >= shown_count_min)
            print_pool(to, first, pile, tombstone_outlook_of(view, map, first));
    }
}

void tombstones_print_json(struct json_writer *json, const char *name, const struct cluster_view *view,
                           const struct shard *first)
{
    const struct tombstone_pile pile = tombstone_pile_of(view, first);
    if (pile.is_known)
        json_uint(json, name, pile.count);
    else
        json_null(json, name);
}
