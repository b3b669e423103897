#include "reconfig/run/status/history.h"

#include "core/base/minmax.h"
#include "reconfig/run/checks.h"

#include <stdlib.h>
#include <string.h>

/* ---------------------------------------------------------------- one shard */

static int compare_configs(const void *a, const void *b)
{
    const struct config *first = a;
    const struct config *second = b;
    if (first->index != second->index)
        return first->index < second->index ? -1 : 1;
    return memcmp(first->id.bytes, second->id.bytes, sizeof first->id.bytes);
}

/* Records of this machine stand in where the chain does not reach: before its end, and after a configuration that may
 * be outdated. Elsewhere they repeat it, or stem from an earlier cluster with the same file. */
static bool fills_gap(const struct shard *shard, const struct shard_chain *earlier, const struct config *cached)
{
    const bool is_later = !shard->has_current || cached->index > shard->current.index;
    return is_later ? shard->error != AREG_OK
                    : cached->index < earlier->trail.index || config_id_equal(cached->id, earlier->trail.id);
}

void shard_history_list(const struct admin *admin, const struct earlier_configs *all, unsigned index,
                        struct shard_history *listing)
{
    const struct shard *shard = listing->shard = &all->shards->at[index];
    const struct shard_chain *earlier = &all->at[index];
    struct config *at = listing->at;
    unsigned count = 0;
    if (shard_is_genesis(shard->shard))
        cluster_genesis_config(admin->inquiry->cluster, shard->shard, &at[count++]);
    else if (shard->has_current && shard->current.index == 0) /* no chain includes c0 */
        at[count++] = shard->current;
    if (shard->has_pending)
        at[count++] = shard->pending;
    for (unsigned i = 0; i < earlier->count; i++)
        count += config_decode(earlier->chain[i], &at[count]) == AREG_OK;
    for (unsigned i = 0; i < earlier->cached_count; i++)
        count += config_decode(earlier->cached[i].descriptor, &at[count]) == AREG_OK &&
                 fills_gap(shard, earlier, &at[count]);
    qsort(at, count, sizeof *at, compare_configs);
    listing->count = count > 0;
    for (unsigned i = 1; i < count; i++)
        if (compare_configs(&at[i], &at[listing->count - 1]) != 0)
            at[listing->count++] = at[i];
}

const char *shard_history_state(const struct shard_history *listing, unsigned position)
{
    const struct shard *shard = listing->shard;
    if (shard->has_pending && config_id_equal(shard->pending.id, listing->at[position].id))
        return "pending";
    if (shard->has_current && config_id_equal(shard->current.id, listing->at[position].id))
        return "current";
    return "over";
}

uint32_t shard_history_gap(const struct shard_history *listing, unsigned position)
{
    const uint32_t step = position > 0 ? listing->at[position].index - listing->at[position - 1].index : 0;
    return step > 1 ? step - 1 : 0;
}

/* ---------------------------------------------------------------- the procedure */

static enum exit_code read_configs(const struct admin *admin, struct cluster_history *history)
{
    const struct earlier_configs *earlier = &history->earlier;
    const enum exit_code code = earlier_configs_gather(&history->earlier, admin, &history->shards);
    if (code)
        return code;
    size_t count_max = 0;
    for (unsigned i = 0; i < history->shards.count; i++)
        count_max = u64_max(count_max, (size_t)earlier->at[i].count + earlier->at[i].cached_count);
    const size_t room = count_max + 2; /* with c0, and one pending */
    history->lists[0].at = calloc(room, sizeof *history->lists[0].at);
    history->lists[1].at = calloc(room, sizeof *history->lists[1].at);
    return history->lists[0].at && history->lists[1].at ? EXIT_CODE_OK : admin_fail(admin, AREG_ENOMEM);
}

enum exit_code cluster_history_read(struct admin *admin, bool is_brief, struct cluster_history *history)
{
    *history = (struct cluster_history){0};
    enum exit_code code = admin_look(admin, &history->shards);
    if (!code)
        code = shards_check_access(admin, &history->shards);
    history->has_configs = !code && !(is_brief && admin_has_map(admin));
    if (history->has_configs)
        code = read_configs(admin, history);
    return code;
}

enum exit_code cluster_history_read_maps(const struct admin *admin, struct cluster_history *history)
{
    history->has_map = admin_has_map(admin);
    if (history->has_map)
        map_history_read(admin, &history->maps);
    const enum areg_error error =
        history->maps.last.error ? history->maps.last.error : settings_history_read(admin, &history->settings);
    if (error && !history->maps.last.error)
        admin_warn(admin, "cannot read the cluster's settings: %s", error_sentence(error));
    return history->has_configs && history->shards.unknown_count > 0 ? EXIT_CODE_UNAVAILABLE : exit_code_of(error);
}

void cluster_history_fini(struct cluster_history *history)
{
    map_history_fini(&history->maps);
    settings_history_fini(&history->settings);
    free(history->lists[0].at);
    free(history->lists[1].at);
    earlier_configs_fini(&history->earlier);
    shards_fini(&history->shards);
}
