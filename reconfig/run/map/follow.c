#include "reconfig/run/map/follow.h"

#include "core/base/minmax.h"
#include "core/cluster/map_pools.h"
#include "core/text/printable.h"
#include "reconfig/health/findings.h"
#include "reconfig/run/change/full_members.h"
#include "reconfig/run/change/report.h"
#include "reconfig/run/map_access.h"
#include "reconfig/run/recovery/rescue_advice.h"

#include <string.h>

/* Ctrl-C waits for the end of a poll. */
#define POLL_PATIENCE_NS UINT64_C(2000000000)
#define POLL_PAUSE_NS_MAX UINT64_C(1000000000)
/* Time enough for another host to take the place of a silent rebalancer, and for workers to wait for a member. */
#define STILL_NS_MIN UINT64_C(30000000000)

/* ---------------------------------------------------------------- what is left */

static bool is_settled(const struct map *map, const struct shard *shard)
{
    return map_has_dropped(map, shard->shard) ||
           (!shard->error && shard->has_current && !shard->has_pending && map_is_content_with(map, &shard->current));
}

/* The host in the latest map, if it is awaited and has not left yet. */
static const struct map_host *find_leaving(const struct follow *follow, const struct map_host *host)
{
    const int position = follow->awaits_hosts && host->is_leaving ? map_host_index(follow->latest, &host->id) : -1;
    return position >= 0 ? &follow->latest->hosts[position] : NULL;
}

static bool is_deletion_awaited(const struct follow *follow, const struct map_pool *pool)
{
    return pool->state == POOL_DELETING &&
           (follow->awaits_deletions || (follow->pool_name && strcmp(follow->pool_name, pool->pool.name) == 0));
}

static bool is_deleting(const struct follow *follow)
{
    for (const struct map_pool *pool = follow->map->pools; pool < follow->map->pools + follow->map->pool_count; pool++)
        if (is_deletion_awaited(follow, pool) && map_pool_of_shard(follow->latest, pool->pool.shard_first))
            return true;
    return false;
}

static bool has_shards_left(const struct follow *follow)
{
    for (unsigned i = 0; i < follow->shards->count; i++)
        if (follow->shards->at[i].is_selected)
            return true;
    return false;
}

bool follow_is_done(const struct follow *follow)
{
    for (unsigned i = 0; i < follow->map->host_count; i++) {
        const struct map_host *host = find_leaving(follow, &follow->map->hosts[i]);
        if (host && host->is_leaving)
            return false;
    }
    return !has_shards_left(follow) && !is_deleting(follow);
}

struct pool_progress follow_sum_up(const struct follow *follow, const struct map_pool *pool)
{
    struct pool_progress sum = {0};
    for (const struct run *run = follow->runs.at; run < follow->runs.at + follow->runs.count; run++) {
        if (run->shard->pool->shard_first != pool->pool.shard_first)
            continue;
        sum.count++;
        sum.ended_count += run->state == RUN_ENDED;
        sum.moving_count += run->state == RUN_UNDER_WAY;
        sum.bytes += run->state == RUN_UNDER_WAY ? run->progress.bytes : 0;
    }
    return sum;
}

/* ---------------------------------------------------------------- polling */

/* Ask the workers of all pending changes at once. A worker that is late only makes the figures lag. */
static void ask_workers(struct follow *follow)
{
    struct direct direct = {.port = follow->admin->inquiry->port};
    for (struct run *run = follow->runs.at; run < follow->runs.at + follow->runs.count; run++) {
        const struct config *pending = &run->progress.target;
        const struct request request = {.kind = MESSAGE_TRANSFER, .shard = pending->shard, .config = pending->id};
        for (unsigned i = 0; run->state == RUN_UNDER_WAY && i < pending->member_count; i++)
            direct_add(&direct, direct_host_at(&direct, pending->members[i].address, DIRECT_OPTIONAL), &request, run);
    }
    const bool is_asked = direct_run(&direct, port_now_ns(follow->admin->inquiry->port) + POLL_PATIENCE_NS) == AREG_OK;
    struct transfer_progress sum = {0};
    for (unsigned i = 0; is_asked && i < direct.request_count; i++) {
        const struct direct_request *asked = &direct.requests[i];
        struct run *run = asked->context;
        if (!asked->error && asked->reply.status == REPLY_OK) {
            sum.register_count += asked->reply.transfer.register_count;
            sum.bytes += asked->reply.transfer.bytes;
            sum.stuck_count += asked->reply.transfer.stuck_count;
        }
        if (i + 1 < direct.request_count && asked[1].context == run)
            continue;
        if (sum.register_count > run->progress.register_count)
            run->changed_ns = port_now_ns(follow->admin->inquiry->port);
        if (sum.bytes > run->progress.bytes)
            follow->runs.changed_ns = port_now_ns(follow->admin->inquiry->port);
        run->progress.register_count = u64_max(run->progress.register_count, sum.register_count);
        run->progress.bytes = u64_max(run->progress.bytes, sum.bytes);
        run->progress.stuck_count = sum.stuck_count;
        sum = (struct transfer_progress){0};
    }
    direct_fini(&direct);
}

/*
 * Workers forget a finished transfer, so a finished shard counts with at least its share of the estimate. Under a rate
 * limit, only the reported work counts: with that share, empty shards would show a speed above the limit.
 */
static void update_run(const struct follow *follow, struct run *run)
{
    const struct shard *shard = run->shard;
    const enum run_state state = !shard->is_selected ? RUN_ENDED : shard->has_pending ? RUN_UNDER_WAY : RUN_WAITING;
    struct reconfigure_progress *progress = &run->progress;
    if (state != run->state)
        run->changed_ns = port_now_ns(follow->admin->inquiry->port);
    run->state = state;
    run->error = state == RUN_ENDED ? AREG_OK : AREG_EUNAVAIL;
    run->is_decided = true; /* The map has it. */
    if (state == RUN_UNDER_WAY && !config_id_equal(progress->target.id, shard->pending.id))
        *progress = (struct reconfigure_progress){.step = RECONFIGURE_TRANSFERRING, .target = shard->pending};
    if (state == RUN_ENDED && follow->latest->bytes_per_s == 0) {
        progress->register_count =
            u64_max(progress->register_count, (uint64_t)(follow->register_count / follow->runs.count));
        progress->bytes = u64_max(progress->bytes, (uint64_t)(follow->sent_bytes / follow->runs.count));
    }
}

static void update(struct follow *follow)
{
    for (struct shard *shard = follow->shards->at; shard < follow->shards->at + follow->shards->count; shard++)
        shard->is_selected = shard->is_selected && !is_settled(follow->latest, shard);
    for (unsigned i = 0; i < follow->runs.count; i++)
        update_run(follow, &follow->runs.at[i]);
    follow->runs.bytes_per_s = follow->latest->bytes_per_s;
    ask_workers(follow);
}

/* Errors show as a lack of progress. */
static void poll_once(struct follow *follow)
{
    struct inquiry *inquiry = follow->admin->inquiry;
    const struct map_outcome read =
        map_access(follow->admin, (struct map_job_options){.goal = MAP_READ, .patience_ns = POLL_PATIENCE_NS});
    if (!read.error && read.map->serial > follow->latest->serial) {
        map_unref(follow->latest);
        follow->latest = map_ref(read.map);
    }
    map_unref(read.map);
    inquiry_renew(inquiry);
    if (shards_look_again(inquiry, POLL_PATIENCE_NS, follow->shards) == AREG_OK)
        update(follow);
}

enum exit_code follow_init(struct follow *follow)
{
    struct shards *shards = follow->shards;
    const enum exit_code code = runs_init(&follow->runs, follow->admin, shards->count);
    follow->map = map_ref(follow->map);
    follow->latest = map_ref(follow->map);
    for (struct shard *shard = shards->at; shard < shards->at + shards->count && !code; shard++) {
        const struct map_pool *pool = map_pool_of_shard(follow->map, shard->shard);
        const bool is_chosen = pool && map_pool_is_chosen(pool, follow->pool_name);
        shard->is_selected =
            (is_chosen || (shard->shard == MAP_SHARD && follow->awaits_hosts)) && !is_settled(follow->map, shard);
        if (is_chosen && shard->is_selected)
            runs_add(&follow->runs, shard, NULL);
    }
    if (!code)
        update(follow);
    return code;
}

void follow_fini(struct follow *follow)
{
    runs_fini(&follow->runs);
    map_unref(follow->map);
    map_unref(follow->latest);
}

/* ---------------------------------------------------------------- obstacles */

/* Only the members of the map's shard rebalance. */
static void ask_rebalancer(struct follow *follow)
{
    struct inquiry *inquiry = follow->admin->inquiry;
    const struct shards own = {.count = 1, .at = shards_find(follow->shards, MAP_SHARD)};
    struct host_asked *hosts;
    unsigned host_count;
    char why[1024];
    if (!own.at || shards_ask_hosts(inquiry, &own, inquiry_answer_ns(inquiry), &hosts, &host_count) != AREG_OK)
        return;
    for (unsigned i = 0; i < host_count; i++)
        if (status_copy_text(&hosts[i].status.held_up, why, sizeof why))
            problems_add(&follow->obstacles, EXIT_CODE_UNAVAILABLE, "%s", make_printable(why));
    hosts_free(hosts, host_count);
}

static bool is_paused(const struct follow *follow)
{
    return follow->latest->is_paused && has_shards_left(follow);
}

void follow_find_obstacles(struct follow *follow)
{
    struct run *stuck = NULL;
    follow->obstacles = (struct problems){0};
    for (struct run *run = follow->runs.at; run < follow->runs.at + follow->runs.count; run++) {
        run->end = run->state == RUN_UNDER_WAY && run->progress.stuck_count > 0 ? RUN_END_STUCK : RUN_END_OWN;
        stuck = run->end == RUN_END_STUCK ? run : stuck;
    }
    if (stuck)
        problems_add(&follow->obstacles, EXIT_CODE_UNAVAILABLE, "%s: %s; for the next step, run: areg-reconfig status",
                     shard_name(stuck->shard).text,
                     runs_find_cause(&follow->runs, stuck) ? stuck->detail : "some registers cannot be moved");
    if (is_paused(follow))
        problems_add(&follow->obstacles, EXIT_CODE_UNAVAILABLE, "the transfers are paused until areg-reconfig resume");
    else
        ask_rebalancer(follow);
}

/* Whether to give up. Workers that wait for their rate limit report bytes, also when they have lost their quorum. */
static bool is_stalled(struct follow *follow, uint64_t now_ns)
{
    struct runs *runs = &follow->runs;
    follow_find_obstacles(follow);
    struct run *run = runs->at;
    while (run < runs->at + runs->count && run->state != RUN_UNDER_WAY)
        run++;
    if (follow->obstacles.count == 0 && run < runs->at + runs->count && runs_find_cause(runs, run))
        problems_add(&follow->obstacles, EXIT_CODE_UNAVAILABLE, "pool %s, shard %u: %s", run->shard->pool->name,
                     run->shard->shard, run->detail);
    if (follow->obstacles.count == 0 && now_ns >= runs->changed_ns + STILL_NS_MIN)
        problems_add(&follow->obstacles, EXIT_CODE_UNAVAILABLE, "for the cause, run: areg-reconfig status");
    return follow->obstacles.count > 0;
}

void follow_wait(struct follow *follow)
{
    struct runs *runs = &follow->runs;
    struct inquiry *inquiry = follow->admin->inquiry;
    const struct console *console = follow->admin->console;
    console->open_progress(follow->admin, follow->register_count);
    uint64_t since_ns = runs->changed_ns = port_now_ns(follow->admin->inquiry->port);
    uint64_t pause_ns = 0;
    while (!follow_is_done(follow)) {
        runs->was_interrupted = !console->show_progress(follow->admin, runs) || inquiry_is_interrupted(inquiry);
        if (runs->was_interrupted)
            break;
        inquiry_pause(inquiry, u64_min(u64_max(pause_ns, WATCH_MS * UINT64_C(1000000)), POLL_PAUSE_NS_MAX));
        const uint64_t begun_ns = port_now_ns(follow->admin->inquiry->port);
        poll_once(follow);
        const uint64_t now_ns = port_now_ns(follow->admin->inquiry->port);
        pause_ns = 4 * (now_ns - begun_ns);
        for (unsigned i = 0; i < runs->count; i++) {
            since_ns = u64_max(since_ns, runs->at[i].changed_ns);
            runs->changed_ns = u64_max(runs->changed_ns, runs->at[i].changed_ns);
        }
        /* A pause that begins later may be short, so it gets the timeout. */
        const bool is_due = now_ns >= since_ns + inquiry->timeout_ns || (follow->map->is_paused && is_paused(follow));
        if (!is_due || follow_is_done(follow))
            continue;
        if (is_stalled(follow, now_ns))
            break;
        since_ns = now_ns;
    }
    console->close_progress(follow->admin);
}

/* ---------------------------------------------------------------- the report */

static void show_pools(const struct follow *follow)
{
    for (const struct map_pool *pool = follow->latest->pools; pool < follow->latest->pools + follow->latest->pool_count;
         pool++) {
        const struct pool_progress sum = follow_sum_up(follow, pool);
        if (sum.count == 0 || pool->state != POOL_READY)
            continue;
        const struct pool_result result = {
            .map = follow->latest, .pool = pool, .shard_count = sum.count, .finalized_count = sum.ended_count};
        follow->admin->console->show_pool(follow->admin, &result);
    }
    for (const struct map_pool *pool = follow->map->pools; pool < follow->map->pools + follow->map->pool_count; pool++)
        if (is_deletion_awaited(follow, pool))
            admin_show(follow->admin, "%s: pool %s",
                       map_pool_of_shard(follow->latest, pool->pool.shard_first) ? "pending" : "deleted",
                       pool->pool.name);
}

/* Only a host that has left the map can be in no later configuration. */
static bool has_left(const struct follow *follow, const struct map_host *host)
{
    return follow->awaits_hosts && host->is_leaving && !find_leaving(follow, host);
}

static void tell_report(const struct follow *follow, bool has_overflow)
{
    const struct map_host *end = follow->map->hosts + follow->map->host_count;
    struct report report = {.runs = &follow->runs,
                            .proposal = follow->proposal,
                            .estimate = follow->estimate,
                            .outcome = follow_is_done(follow) ? "finalized" : "pending"};
    for (const struct map_host *host = follow->map->hosts; host < end && !has_overflow; host++)
        if (has_left(follow, host))
            report_discard(&report, &host->id);
    report_tell(follow->admin, &report);
    for (const struct map_host *host = follow->map->hosts; host < end && has_overflow; host++)
        if (has_left(follow, host))
            admin_warn(follow->admin,
                       "do not decommission %s: its data has not found room; while it runs, you can take it back: "
                       "areg-reconfig host add %s@%s",
                       host->id.text, host->id.text, host->address);
}

enum exit_code follow_report(const struct follow *follow)
{
    const struct admin *admin = follow->admin;
    show_pools(follow);
    const enum exit_code overflow =
        follow_is_done(follow) ? full_members_check(follow->shards, &follow->runs) : EXIT_CODE_OK;
    tell_report(follow, overflow != EXIT_CODE_OK);
    for (unsigned i = 0; i < follow->obstacles.count; i++)
        admin_warn(admin, "no progress: %s", follow->obstacles.texts[i]);
    if (follow->runs.was_interrupted && follow->admin->explains_signal)
        return EXIT_CODE_UNKNOWN_OUTCOME;
    if (follow->obstacles.count > 0 && shards_have_unfinished_rescue(follow->shards)) {
        admin_warn(admin, "%s", UNFINISHED_RESCUE_ADVICE);
        return EXIT_CODE_UNKNOWN_OUTCOME;
    }
    if (follow->obstacles.count > 0 || follow->runs.was_interrupted) {
        admin_warn(admin, "%s (no data is lost)%s",
                   follow->runs.was_interrupted ? "interrupted; the change is in the map, and hosts continue it"
                                                : "the change is in the map, and hosts continue it when they can",
                   admin->must_be_repeated ? "" : "; to wait again, run: areg-reconfig resume");
        return EXIT_CODE_UNKNOWN_OUTCOME;
    }
    for (const struct map_host *host = follow->map->hosts; host < follow->map->hosts + follow->map->host_count; host++)
        if (find_leaving(follow, host) && !find_leaving(follow, host)->is_leaving) {
            admin_warn(admin, "%s stays, because another command has added it again", host->id.text);
            return EXIT_CODE_CONFLICT;
        }
    return overflow;
}
