#include "reconfig/run/change/copy_room.h"

#include "core/cluster/copies.h"
#include "core/text/units.h"

static uint64_t copy_bytes_of(const struct host_status *status)
{
    return copies_bytes(status->index_bytes.value, status->register_count.value, status->tombstone_count.value);
}

/* One pool may have all the data, so the pools share the host's records by their keys, once it has counted those. */
uint64_t copy_room_shard_bytes(const struct host_asked *host, const struct map *map, const struct pool *pool)
{
    const struct reported_usage usage = status_usage_in(&host->status, pool->shard_first);
    const uint64_t copy_bytes = copy_bytes_of(&host->status);
    double key_count = 0;
    for (unsigned i = 0; i < map->pool_count; i++)
        key_count += (double)status_usage_in(&host->status, map->pools[i].pool.shard_first).key_count;
    if (key_count == 0 || usage.slot_count == 0)
        return copy_bytes / u64_max(host->membership_count - host->map_count, 1);
    return (uint64_t)((double)copy_bytes * (double)usage.key_count / key_count) / usage.slot_count;
}

void copy_room_check(struct problems *problems, const struct host_asked *host, uint64_t copy_bytes, bool is_allowed)
{
    const struct host_status *status = &host->status;
    const uint64_t excess_bytes = copy_bytes - u64_min(copy_bytes, status->free_bytes.value);
    char text[UNITS_TEXT_BYTES];
    if (excess_bytes > u64_max(status->used_bytes.value / COPIES_REFUSED_SHARE, COPIES_EXCESS_BYTES_MIN))
        problems_add(problems, is_allowed ? EXIT_CODE_OK : EXIT_CODE_REFUSED,
                     "while a shard changes, %s keeps two copies of its small values, which need about %s beyond its "
                     "quota or reserve%s",
                     host->id.text, units_print_bytes(excess_bytes, text),
                     is_allowed ? "" : ": raise its quota, delete values, or use --force");
}

/* ---------------------------------------------------------------- without a map */

static bool keeps_fragments(const struct plan *plan, const struct host_asked *host)
{
    const int position = config_member_index(&plan->wanted, &host->id);
    return position >= 0 && voters_has(plan->keeping, (unsigned)position);
}

static unsigned count_slots(const struct shards *shards, const struct pool *pool, const struct host_asked *host)
{
    unsigned count = 0;
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++)
        count += shard->pool == pool && shard->has_current && config_member_index(&shard->current, &host->id) >= 0;
    return count;
}

/* Only the members of transactional pools go beyond their room. A rescue is not paced. */
void copy_room_plan(const struct admin *admin, const struct shards *shards, struct proposal *proposal,
                    const struct host_asked *host, struct problems *problems)
{
    const struct host_status *status = &host->status;
    const uint8_t percent =
        copies_moving_percent(copy_bytes_of(status), status->used_bytes.value, status->free_bytes.value);
    bool is_allowed = proposal->is_forced || proposal->is_rescue;
    const struct pool *counted = NULL;
    unsigned count_max = 0;
    uint64_t shard_bytes = 0;
    uint64_t copy_bytes = 0;
    for (struct plan *plan = proposal->plans; percent > 0 && plan < proposal->plans + proposal->plan_count; plan++) {
        const struct pool *pool = shards_find(shards, plan->base.shard)->pool;
        is_allowed |= plan_is_upkeep(plan);
        if (!keeps_fragments(plan, host))
            continue;
        if (pool != counted) {
            count_max = copies_moving_count_max(percent, count_slots(shards, pool, host));
            shard_bytes = copy_room_shard_bytes(host, shards->map, pool);
            counted = pool;
        }
        if (plan->wanted.kind >= POOL_TRANSACTIONAL)
            copy_bytes = proposal->is_rescue ? copy_bytes + shard_bytes : u64_max(copy_bytes, shard_bytes);
        if (!plan->is_paced || count_max < plan->moving_count_max)
            plan->moving_count_max = count_max;
        plan->is_paced = !proposal->is_rescue;
    }
    struct problems notes = {0};
    copy_room_check(is_allowed ? &notes : problems, host, copy_bytes, is_allowed);
    if (notes.count > 0)
        admin_warn(admin, "warning: %s", notes.texts[0]);
}
