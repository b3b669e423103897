#include "reconfig/run/map/founding.h"

#include "reconfig/health/health.h"
#include "reconfig/run/checks.h"
#include "reconfig/run/map_access.h"
#include "reconfig/run/starting.h"

/* ---------------------------------------------------------------- the map that the founding would give */

static enum exit_code forecast_map(const struct admin *admin, const struct cluster_view *view, struct map **map)
{
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++)
        if (shard->error || !shard->has_current)
            return shard_check_settled(admin, shard);
    char why[MAP_EDIT_WHY_BYTES];
    const enum areg_error error = first_map_forecast(admin->inquiry->cluster, view, map, why);
    return error == AREG_EINVAL ? admin_fail_with(admin, EXIT_CODE_REFUSED, "the map cannot be founded: %s", why)
                                : admin_fail(admin, error);
}

/* Without a map, the view ends with the spare hosts, and hardly waits for them. But only hosts that answer get slots.
 */
static enum areg_error await_spares(struct inquiry *inquiry, struct cluster_view *view)
{
    unsigned first = view->host_count;
    bool has_slow = false;
    while (first > 0 && view->hosts[first - 1].wait == DIRECT_OPTIONAL) {
        struct host_asked *host = &view->hosts[--first];
        const bool is_slow = !host->has_answered && !host->denial && host_is_spare(inquiry->cluster, host);
        host->wait = is_slow ? DIRECT_AWAITED : DIRECT_NEVER;
        has_slow |= is_slow;
    }
    return has_slow ? hosts_ask(inquiry, view->hosts + first, view->host_count - first, inquiry_answer_ns(inquiry))
                    : AREG_OK;
}

static bool has_heard(const struct host_asked *host, const struct host_id *id)
{
    struct json_reader reader = status_heard_reader(&host->status);
    for (struct heard_peer peer; status_next_heard(&reader, &peer);)
        if (host_id_equal(&peer.id, id))
            return true;
    return false;
}

/* Whether all other hosts have just started, and none has had a reply from this one. */
static bool is_last_to_start(const struct cluster_view *view, const struct host_asked *host)
{
    for (const struct host_asked *other = view->hosts; other < view->hosts + view->host_count; other++)
        if (other->status.uptime_s.value >= STARTING_S_MAX || has_heard(other, &host->id))
            return false;
    return true;
}

/* A new cluster serves before its last hosts have started, but its first map should use them all. */
static enum areg_error await_first_start(const struct admin *admin, struct cluster_view *view)
{
    for (struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        host->may_be_starting = !host->is_up && host->wait == DIRECT_AWAITED && is_last_to_start(view, host);
    return starting_await(admin, view->hosts, view->host_count);
}

/* `*map` is the register's map, or NULL. The hosts' copies may be later: another admin may just have founded it. */
static enum exit_code survey(struct admin *admin, struct map **map, struct cluster_view *view)
{
    enum exit_code code = admin_take_view(admin, VIEW_ALL_LIST, view);
    if (!code)
        code = admin_fail(admin, await_spares(admin->inquiry, view));
    if (!code && *map && !map_is_founded(*map))
        code = admin_fail(admin, await_first_start(admin, view));
    if (code)
        return code;
    hosts_take_facts(view->hosts, view->host_count);
    if (*map && map_is_founded(*map))
        return shards_check_access(admin, &view->shards);
    map_unref(*map);
    *map = map_is_founded(view->shards.map) ? map_ref(view->shards.map) : NULL;
    return *map ? EXIT_CODE_OK : forecast_map(admin, view, map);
}

enum exit_code admin_survey(struct admin *admin, struct map **map, struct cluster_view *view)
{
    *view = (struct cluster_view){0};
    const enum exit_code code = admin_read_map(admin, map);
    return code ? code : survey(admin, map, view);
}

enum exit_code admin_survey_copies(struct admin *admin, struct map **map, struct cluster_view *view)
{
    *map = NULL;
    return survey(admin, map, view);
}

/* ---------------------------------------------------------------- carrying it out */

void founding_check(const struct cluster_view *view, struct problems *problems)
{
    problems_check_releases(problems, view->hosts, view->host_count);
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++) {
        if (shard->has_pending)
            problems_add(problems, EXIT_CODE_CONFLICT,
                         "pool %s, shard %u: the change to c%u is pending; complete it first: areg-reconfig resume",
                         shard->pool->name, shard->shard, shard->pending.index);
        else if (shard_health(shard, view->hosts, view->host_count, NULL, 0).spare_count < 0)
            problems_add(problems, EXIT_CODE_UNAVAILABLE,
                         "pool %s, shard %u has no quorum; for the next step, run: areg-reconfig status",
                         shard->pool->name, shard->shard);
        else
            continue;
        return;
    }
}

enum exit_code founding_run(const struct admin *admin, const struct map *forecast)
{
    struct map *draft = first_map_draft(forecast);
    if (!draft)
        return admin_fail(admin, AREG_ENOMEM);
    map_sign(admin, draft, "");
    const struct map_outcome found = map_access(admin, (struct map_job_options){.goal = MAP_FOUND, .edited = draft});
    map_unref(draft);
    map_unref(found.map);
    if (found.error)
        return admin_fail_with(admin, exit_code_of(found.error),
                               "the map was not founded, or only in part: %s; no data was moved; repeat the command",
                               found.detail);
    return EXIT_CODE_OK;
}

enum exit_code founding_complete(struct admin *admin)
{
    struct map *map;
    struct cluster_view view;
    enum exit_code code = admin_survey(admin, &map, &view);
    if (!code && map && map->serial == 0)
        code = founding_run(admin, map);
    view_drop(&view);
    map_unref(map);
    return code;
}
