#include "reconfig/run/change/resume.h"

#include "core/base/minmax.h"
#include "reconfig/health/findings.h"
#include "reconfig/run/change/full_members.h"
#include "reconfig/run/change/pending.h"
#include "reconfig/run/change/report.h"
#include "reconfig/run/change/verdict.h"
#include "reconfig/run/map/founding.h"
#include "reconfig/run/map_access.h"
#include "reconfig/run/recovery/rescue_advice.h"

/* ---------------------------------------------------------------- with a map */

/* The mean of the host's current shards; 0: unknown. Its figure also counts the registers that have moved. */
static double registers_per_shard(const struct follow *follow, const struct host_asked *host)
{
    uint64_t register_count = host->status.register_count.value;
    unsigned shard_count = 0;
    for (const struct shard *shard = NULL; (shard = shards_next_of(follow->shards, shard, host));)
        shard_count += shard->shard != MAP_SHARD && config_member_index(&shard->current, &host->id) >= 0;
    for (const struct run *run = follow->runs.at; run < follow->runs.at + follow->runs.count; run++)
        if (run->state == RUN_UNDER_WAY && config_member_index(&run->progress.target, &host->id) >= 0)
            register_count -= u64_min(register_count, run->progress.register_count);
    return shard_count > 0 ? (double)register_count / shard_count : 0;
}

/* The registers of the shards that have to change; 0: unknown. */
static double estimate_registers(const struct follow *follow)
{
    struct inquiry *inquiry = follow->admin->inquiry;
    struct host_asked *hosts;
    unsigned host_count;
    unsigned known_count = 0;
    double sum = 0;
    if (follow->runs.count == 0 ||
        shards_ask_hosts(inquiry, follow->shards, inquiry_answer_ns(inquiry), &hosts, &host_count) != AREG_OK)
        return 0;
    for (unsigned i = 0; i < host_count; i++) {
        const double mean = registers_per_shard(follow, &hosts[i]);
        sum += mean;
        known_count += mean > 0;
    }
    hosts_free(hosts, host_count);
    return known_count > 0 ? sum / known_count * follow->runs.count : 0;
}

static void warn_of_unready_pools(const struct admin *admin, const struct map *map)
{
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        if (pool->state == POOL_CREATING && !admin->pool_name)
            admin_warn(admin, "pool %s is not ready, and only its pool create completes it; see: areg-reconfig status",
                       pool->pool.name);
}

static enum exit_code map_resume(struct admin *admin, struct shards *shards, struct pace pace)
{
    enum exit_code code = pending_set_pace_of_map(admin, pace);
    if (code)
        return code;
    struct follow follow = pending_follow(admin, shards);
    code = follow_init(&follow);
    if (!code) {
        const bool is_idle = follow_is_done(&follow);
        follow.runs.completes_all = true;
        follow.register_count = estimate_registers(&follow);
        follow_wait(&follow);
        if (is_idle)
            admin_show(admin, "nothing is pending");
        code = follow_report(&follow);
        warn_of_unready_pools(admin, follow.latest);
    }
    follow_fini(&follow);
    return code;
}

/* ---------------------------------------------------------------- without a map */

/* Hand the history to the new members. Returns an estimate of the registers in all shards with a pending change. */
static double prepare(struct admin *admin, const struct shards *shards)
{
    struct host_asked *hosts;
    unsigned host_count;
    const struct config *next[MAP_SHARD_COUNT_MAX + 1];
    unsigned next_count = 0;
    double sum = 0;
    if (shards_ask_hosts(admin->inquiry, shards, inquiry_answer_ns(admin->inquiry), &hosts, &host_count) != AREG_OK)
        return 0;
    for (unsigned i = 0; i < shards->count; i++) {
        if (!pending_is_in(&shards->at[i]))
            continue;
        sum += shard_share(&shards->at[i], hosts, host_count).register_count;
        next[next_count++] = &shards->at[i].pending;
    }
    earlier_configs_hand_over(admin, shards, next, next_count, hosts, host_count);
    hosts_free(hosts, host_count);
    return sum;
}

enum exit_code resume_pending(struct admin *admin, struct shards *shards)
{
    struct runs runs;
    enum exit_code code = runs_init(&runs, admin, shards->count);
    if (code)
        return code;
    for (unsigned i = 0; i < shards->count; i++)
        if (pending_is_in(&shards->at[i]))
            runs_add(&runs, &shards->at[i], NULL);
    runs.completes_all = true;
    code = runs_complete(shards, &runs, NULL, prepare(admin, shards));
    runs_fini(&runs);
    return code;
}

/* A shard without a pending change may still have a proposal from an admin that crashed, known only to the acceptors.
 * Complete that proposal, or make sure that it can never be decided. */
static enum exit_code settle(struct admin *admin, struct shards *shards, unsigned *changed_count)
{
    struct runs runs;
    enum exit_code code = runs_init(&runs, admin, shards->count);
    if (code)
        return code;
    for (unsigned i = 0; i < shards->count; i++)
        if (shards->at[i].is_selected && !shards->at[i].error && !shards->at[i].has_pending)
            runs_add(&runs, &shards->at[i], NULL);
    runs_run(&runs);
    const bool has_met_map = runs_have_met_map(&runs);
    if (has_met_map)
        code = founding_complete(admin);
    for (unsigned i = 0; i < runs.count && !has_met_map; i++) {
        const struct shard *shard = runs.at[i].shard;
        if (runs.at[i].error && !shard->has_pending) {
            run_warn_of_failure(admin, &runs.at[i]);
            code = code ? code : verdict_of(&runs.at[i]).code;
        }
        if (shard->current.index == runs.at[i].before.index)
            continue;
        ++*changed_count;
        admin->console->show_event(admin, shard, "finalized", &shard->current);
    }
    admin->console->cache_configs(admin, shards);
    runs_fini(&runs);
    return code;
}

/* ---------------------------------------------------------------- either */

static enum exit_code resume(struct admin *admin, struct shards *shards, const struct pace *pace)
{
    const struct shard *own = shards_find(shards, MAP_SHARD);
    if (admin_has_map(admin) && pending_set_pace_of_rescue(admin, shards, pace) == EXIT_CODE_DENIED)
        return EXIT_CODE_DENIED; /* Hosts that are down were reported, and the others do their work. */
    if (own && own->error && pending_has_rescue(shards))
        return admin_fail_with(admin, EXIT_CODE_UNKNOWN_OUTCOME, UNFINISHED_RESCUE_ADVICE);
    if (admin_has_map(admin))
        return map_resume(admin, shards, *pace);
    enum exit_code code = pending_check_unknown(admin, shards);
    unsigned settled_count = 0;
    admin->console->cache_configs(admin, shards);
    const enum exit_code settle_code = settle(admin, shards, &settled_count);
    if (!settle_code && admin_has_map(admin))
        return map_resume(admin, shards, *pace);
    code = code ? code : settle_code;
    if (pending_count(shards) > 0) {
        (void)pending_set_pace(admin, shards, pace); /* hosts that are down are reported, and others do their work */
        const enum exit_code finish_code = resume_pending(admin, shards);
        return finish_code ? finish_code : code;
    }
    report_tell(admin, &(struct report){0});
    if (code == EXIT_CODE_OK && settled_count == 0)
        admin_show(admin, "nothing is pending");
    return code ? code : full_members_check(shards, &(struct runs){.admin = admin, .completes_all = true});
}

enum exit_code resume_run(struct admin *admin, struct pace pace)
{
    struct cluster_view view;
    enum exit_code code = pending_look(admin, &view);
    if (!code)
        code = resume(admin, &view.shards, &pace);
    view_drop(&view);
    return code;
}
