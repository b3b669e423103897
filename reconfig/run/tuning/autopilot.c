#include "reconfig/run/tuning/autopilot.h"

#include "core/base/minmax.h"
#include "core/cluster/compaction.h"
#include "core/cluster/map_pools.h"
#include "reconfig/health/balance.h"
#include "reconfig/health/findings.h"
#include "reconfig/run/change/apply.h"
#include "reconfig/run/change/earlier_configs.h"
#include "reconfig/run/checks.h"
#include "reconfig/run/map_access.h"
#include "reconfig/run/tuning/sharing.h"

#include <stdio.h>
#include <string.h>

static void show(struct autopilot_run *it, const struct autopilot_event *event)
{
    it->is_unread = !it->show(it, event);
}

static void tell(struct autopilot_run *it, const char *action, struct code code, const char *reason)
{
    show(it, &(struct autopilot_event){.action = action, .code = code, .reason = reason});
}

/* ---------------------------------------------------------------- the facts */

/* It grows with every change of the pool's shards. */
static uint64_t sum_indexes(const struct shards *shards)
{
    uint64_t sum = 0;
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++)
        sum += shard->is_selected ? 2 * (uint64_t)shard->current.index + shard->has_pending : 0;
    return sum;
}

static const struct config *first_config(const struct autopilot_run *it, const struct shards *shards)
{
    return &shards_find(shards, it->admin->inquiry->pool->shard_first)->current;
}

static bool is_by_autopilot(const struct config *config)
{
    return strncmp(config->reason, AUTOPILOT_REASON, strlen(AUTOPILOT_REASON)) == 0;
}

/*
 * A history that is cut short may hide the change, and then its oldest configuration stands in. That one moves on with
 * each compaction, so after the start it counts only if its code is new.
 */
static bool find_recode(const struct autopilot_run *it, const struct earlier_configs *earlier,
                        const struct shard *shard, struct config *made)
{
    if (shard->has_pending && !code_equal(shard->pending.code, shard->current.code)) {
        *made = shard->pending;
        return true;
    }
    if (earlier_configs_last_recode(earlier, it->admin, shard, made))
        return true;
    return made->index > (config_is_compaction(made) ? 1 : 0) && !code_equal(made->code, it->recoded.code);
}

/*
 * The author's clock may be wrong. So its time counts only for a change before our start, and never as later than the
 * start. A later change counts from when we see it.
 */
static enum exit_code read_history(struct autopilot_run *it, const struct shards *shards)
{
    const bool is_first = it->history_sum == UINT64_MAX;
    struct config newest = {.code = first_config(it, shards)->code};
    struct config made;
    struct earlier_configs earlier;
    const enum exit_code code = earlier_configs_gather(&earlier, it->admin, shards);
    for (const struct shard *shard = shards->at; !code && shard < shards->at + shards->count; shard++)
        if (shard->is_selected && find_recode(it, &earlier, shard, &made) && made.time_ns >= newest.time_ns)
            newest = made;
    earlier_configs_fini(&earlier);
    it->history_sum = sum_indexes(shards);
    if (!is_first && newest.time_ns <= it->recoded.time_ns && code_equal(newest.code, it->recoded.code))
        return code;
    const uint64_t now_ns = port_wall_ns(it->admin->inquiry->port);
    it->recoded = newest;
    it->recoded_seen_ns = port_now_ns(it->admin->inquiry->port);
    it->recoded_age_ns = is_first ? now_ns - u64_min(newest.time_ns, now_ns) : 0;
    /* The default follows an admin's choice, but not our own: a faster code may also tolerate more. */
    if (it->tolerance == NOT_GIVEN && (is_first || !is_by_autopilot(&newest)))
        it->pilot.wish.tolerance = code_tolerance(newest.code);
    return code;
}

/* Hosts of the pool that are no members now may become members, so they must be up, too. */
static bool is_healthy(const struct autopilot_run *it, const struct cluster_view *view)
{
    const struct map *map = shards_founded_map(&view->shards);
    char why[OBSTACLE_TEXT_BYTES];
    for (unsigned i = 0; map && i < map->host_count; i++)
        if (map_pool_may_use(map, map_pool_named(map, it->pool_name), i) && host_is_obstacle(map, i, view, why))
            return false;
    return view->shards.unknown_count == 0 && findings_worst_health(view) == HEALTH_GOOD;
}

/* Without a map, only a command completes a change. The autopilot does so only for the changes of autopilots. */
static enum autopilot_state find_state(const struct autopilot_run *it, const struct cluster_view *view)
{
    const struct map *map = shards_founded_map(&view->shards);
    bool is_settled = !map || (map_is_founded(map) && !map->is_paused);
    bool is_abandoned = !map && is_by_autopilot(&it->recoded);
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++) {
        if (!shard->is_selected)
            continue;
        is_settled &= !shard->has_pending && code_equal(shard->current.code, it->facts.current.code) &&
                      (!map || map_is_content_with(map, &shard->current));
        if (!shard->has_pending)
            continue;
        const enum change_state change = shard_health(shard, view->hosts, view->host_count, NULL, 0).change;
        is_abandoned &= is_by_autopilot(&shard->pending) && change <= CHANGE_UNKNOWN;
        if (change == CHANGE_MOVING && is_by_autopilot(&shard->pending) &&
            !code_equal(shard->pending.code, shard->current.code))
            return AUTOPILOT_MOVING;
    }
    return is_settled ? AUTOPILOT_SETTLED : is_abandoned ? AUTOPILOT_ABANDONED : AUTOPILOT_CHANGING;
}

/* Without a map, the pool's hosts are its members, so n stays. */
static void limit_hosts(struct autopilot_run *it, const struct map *map)
{
    const unsigned count =
        map ? map_pool_host_count(map, map_pool_named(map, it->pool_name)) : it->facts.current.code.n;
    it->pilot.wish.host_count_min = map ? 1 : count;
    it->pilot.wish.host_count_max = map ? (unsigned)u64_min(u64_max(count, 1), it->host_count) : count;
}

static enum exit_code check_pool(const struct autopilot_run *it, const struct shards *shards)
{
    struct map *map = port_map(it->admin->inquiry->port);
    const bool is_dropped = map && map_has_dropped(map, it->admin->inquiry->pool->shard_first);
    map_unref(map);
    if (is_dropped)
        return admin_fail_with(it->admin, EXIT_CODE_NOT_FOUND,
                               "pool %s has been deleted; for the other pools, run: areg-reconfig pool list",
                               it->pool_name);
    return shards_check_access(it->admin, shards);
}

/* Measure for one period, and then take the view. Call view_drop() in any case. */
static enum exit_code find_facts(struct autopilot_run *it, struct cluster_view *view)
{
    struct admin *admin = it->admin;
    struct autopilot_facts *facts = &it->facts;
    struct measured measured = {0};
    struct shards before;
    inquiry_renew(admin->inquiry);
    enum exit_code code = admin_look(admin, &before);
    if (!code && before.unknown_count == 0)
        code = measure(admin, &before, first_config(it, &before)->code, it->every_ns, &measured);
    else if (!code)
        inquiry_pause(admin->inquiry, it->every_ns);
    const uint64_t sum_before = sum_indexes(&before);
    shards_fini(&before);
    if (!code)
        code = admin_take_view(admin, VIEW_MEMBERS, view);
    if (!code)
        code = check_pool(it, &view->shards);
    if (!code && view->shards.unknown_count == 0 && sum_indexes(&view->shards) != it->history_sum)
        code = read_history(it, &view->shards);
    if (code)
        return code;
    hosts_take_facts(view->hosts, view->host_count);
    *facts = (struct autopilot_facts){
        .current = *first_config(it, &view->shards),
        .unfinished = it->recoded.code,
        .since_change_ns = it->recoded.index > 0
                               ? it->recoded_age_ns + port_now_ns(it->admin->inquiry->port) - it->recoded_seen_ns
                               : UINT64_MAX,
        .window_ns = it->every_ns,
        .workload = advice_workload(&it->advice, &measured),
        .machines = advice_machines(&it->advice, &measured),
    };
    facts->workload.is_decided = facts->current.kind >= POOL_DECIDED;
    facts->state = find_state(it, view);
    if (facts->state != AUTOPILOT_MOVING && sum_indexes(&view->shards) != sum_before)
        facts->state = AUTOPILOT_CHANGING;
    it->has_rates = measured.has_rates && facts->state == AUTOPILOT_SETTLED;
    if (!is_healthy(it, view))
        facts->state = AUTOPILOT_DEGRADED;
    if (facts->state == AUTOPILOT_SETTLED && !it->counts_shared) {
        const enum sharing sharing = sharing_find(admin->inquiry, &view->shards);
        if (sharing != SHARING_NONE)
            facts->state = sharing == SHARING_FOUND ? AUTOPILOT_SHARED : AUTOPILOT_UNLISTED;
    }
    limit_hosts(it, shards_founded_map(&view->shards));
    return EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- changing */

static enum exit_code apply_decision(struct autopilot_run *it, struct shards *shards,
                                     const struct autopilot_decision *decision)
{
    char reason[REASON_BYTES_MAX + 1];
    snprintf(reason, sizeof reason, AUTOPILOT_REASON "%s", decision->reason);
    struct edit_flags edit = it->edit;
    edit.reason = reason;
    inquiry_renew(it->admin->inquiry);
    return apply_code(it->admin, shards, decision->code, &edit);
}

static void close_change(struct autopilot_run *it)
{
    it->has_open_change = false;
    tell(it, "changed", it->open_code, "every shard has this code");
}

/* Only a signal or a denied key ends the command. After other failures, the next measurement shows what is left. */
static enum exit_code change(struct autopilot_run *it, struct shards *shards, const struct autopilot_decision *decision)
{
    it->has_open_change = true;
    it->open_code = decision->code;
    show(it, &(struct autopilot_event){.action = decision->action == AUTOPILOT_CHANGE ? "change" : "resume",
                                       .code = decision->code,
                                       .reason = decision->reason,
                                       .begins_change = true});
    const enum exit_code code = apply_decision(it, shards, decision);
    /* A host that has found no room was named, and the next measurement waits for it. */
    if (code == EXIT_CODE_OK || (code >= EXIT_CODE_DEGRADED && code <= EXIT_CODE_STOPPED)) {
        close_change(it);
        return EXIT_CODE_OK;
    }
    /* Without a map, some shards may have changed before another one has failed. */
    it->has_open_change = code == EXIT_CODE_UNKNOWN_OUTCOME || sum_indexes(shards) != it->history_sum;
    const char *reason = it->was_interrupted()               ? "interrupted"
                         : code == EXIT_CODE_UNKNOWN_OUTCOME ? "some shards may still have the old code"
                                                             : exit_code_name(code);
    tell(it, it->has_open_change ? "unfinished" : "failed", decision->code, reason);
    if (it->was_interrupted() && it->has_open_change) {
        admin_warn(it->admin, shards_founded_map(shards) ? "interrupted; hosts complete the change (no data is lost)"
                                                         : AUTOPILOT_INTERRUPTED);
        return EXIT_CODE_UNKNOWN_OUTCOME;
    }
    return it->was_interrupted() || code == EXIT_CODE_DENIED ? code : EXIT_CODE_OK;
}

static enum exit_code act(struct autopilot_run *it, struct shards *shards)
{
    const enum autopilot_state state = it->facts.state;
    const bool is_settled = state == AUTOPILOT_SETTLED || state == AUTOPILOT_SHARED || state == AUTOPILOT_UNLISTED;
    if (it->has_open_change && is_settled) {
        it->has_open_change = false;
        if (code_equal(it->facts.current.code, it->open_code))
            close_change(it);
    }
    const struct autopilot_decision decision = autopilot_decide(&it->pilot, &it->facts);
    if (decision.action >= AUTOPILOT_CHANGE && !it->is_dry)
        return change(it, shards, &decision);
    const char *name = decision.action == AUTOPILOT_KEEP   ? "keep"
                       : decision.action == AUTOPILOT_WAIT ? "wait"
                                                           : "propose";
    tell(it, name, decision.code, decision.reason);
    return EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- the procedure */

static enum exit_code choose_pool(struct autopilot_run *it)
{
    struct admin *admin = it->admin;
    const struct map *map = admin->inquiry->map;
    unsigned count = 0;
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        if (map_pool_is_chosen(pool, admin->pool_name)) {
            admin->inquiry->pool = &pool->pool;
            count++;
        }
    if (count != 1)
        return admin_fail_usage(admin, "name one pool with --pool; to see them, run: areg-reconfig pool list");
    memcpy(it->pool_name, admin->inquiry->pool->name, sizeof it->pool_name);
    admin->pool_name = it->pool_name;
    return EXIT_CODE_OK;
}

static enum exit_code check_limits(struct autopilot_run *it, const struct shards *shards)
{
    it->facts.current = *first_config(it, shards);
    limit_hosts(it, shards_founded_map(shards));
    const unsigned count = it->pilot.wish.host_count_max;
    if (it->host_count != NOT_GIVEN && it->host_count != count && !shards_founded_map(shards))
        return admin_fail_usage(it->admin, "without a map, the pool keeps its %u hosts; leave out --hosts", count);
    if (it->tolerance != NOT_GIVEN && it->tolerance > (count - 1) / 2)
        return admin_fail_usage(it->admin, "a code for %u hosts tolerates the loss of at most %u; lower --tolerate",
                                count, (count - 1) / 2);
    return EXIT_CODE_OK;
}

static enum exit_code prepare(struct autopilot_run *it)
{
    struct admin *admin = it->admin;
    struct shards shards = {0};
    admin->explains_signal = true;
    it->pilot.wish = (struct advise_wish){
        .p99_ns = it->advice.p99_ns, .tolerance = (unsigned)it->tolerance, .allows_ec = it->allows_ec};
    it->pilot.cooldown_ns = it->cooldown_ns;
    it->history_sum = UINT64_MAX;
    enum exit_code code = admin_open(admin);
    if (!code)
        code = choose_pool(it);
    if (!code)
        code = admin_look(admin, &shards);
    if (!code && !it->is_dry)
        code = shards_check_admin(admin, &shards);
    if (!code)
        code = check_pool(it, &shards);
    if (!code && shards.unknown_count == 0)
        code = check_limits(it, &shards);
    if (!code && shards.unknown_count == 0)
        code = read_history(it, &shards);
    if (!code)
        tell(it, "start", first_config(it, &shards)->code, "measuring the load");
    shards_fini(&shards);
    return code;
}

enum exit_code autopilot_run(struct autopilot_run *it)
{
    enum exit_code code = prepare(it);
    while (!code && !it->was_interrupted() && !it->is_unread) {
        struct cluster_view view = {0};
        code = find_facts(it, &view);
        if (!code)
            code = act(it, &view.shards);
        view_drop(&view);
    }
    it->admin->pool_name = NULL;
    return code;
}
