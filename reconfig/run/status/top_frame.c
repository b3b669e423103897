#include "reconfig/run/status/top_frame.h"

#include "core/base/minmax.h"
#include "reconfig/health/findings.h"
#include "reconfig/health/settle.h"
#include "reconfig/run/change/workers.h"
#include "reconfig/run/checks.h"

#include <string.h>

/* Each pending shard costs a round trip, so of a large pool only a sample is asked. */
enum { ASKED_SHARD_COUNT_MAX = 16 };
#define SHARE_MAX 0.99

/* ---------------------------------------------------------------- changes */

struct moved_data {
    double register_count;
    double bytes;
};

static bool is_pending(const struct shard *shard)
{
    return shard->has_current && shard->has_pending;
}

/*
 * For a pool that was not counted yet. Hosts count their registers over all pools, and count a moved one twice. So this
 * is too high if other pools are large, and then the progress seems lower than it is.
 */
static double estimate_registers(const struct cluster_view *view, const struct top_change *change)
{
    uint64_t least = UINT64_MAX;
    for (unsigned i = 0; i < change->from.member_count; i++) {
        const struct host_id *id = &change->from.members[i].id;
        const struct host_asked *host = hosts_find(view->hosts, view->host_count, id);
        if (!voters_has(code_holders(change->from.code), i) || !host || !host_is_there(host) ||
            member_state(&change->from, i, host) != MEMBER_UP || !host->status.register_count.is_known)
            continue;
        const uint64_t count = host->status.register_count.value;
        const uint64_t moved_count = config_member_index(&change->to, id) >= 0 ? change->register_count : 0;
        const unsigned held_count = host->membership_count; /* It may hold only some shards of the pool. */
        const uint64_t factor = held_count > 0 ? (change->shard_count + held_count - 1) / held_count : 1;
        least = u64_min(least, (count - u64_min(count, moved_count)) * factor);
    }
    return (double)u64_max(least, 1);
}

/*
 * The moved part of a pending shard, from the means of those that have told. Deleted keys and the pieces of objects
 * move without being counted as keys, so the bytes limit it, too.
 */
static double estimate_moved(const struct cluster_view *view, const struct usage *usage,
                             const struct top_change *change, struct moved_data moved)
{
    const double register_count = moved.register_count * change->shard_count;
    if (usage->key_count < 1)
        return register_count / estimate_registers(view, change);
    const double by_keys = register_count / usage->key_count;
    const double by_bytes = usage->value_bytes >= 1 ? moved.bytes * change->shard_count / usage->value_bytes : by_keys;
    return by_keys < by_bytes ? by_keys : by_bytes;
}

static enum areg_error ask_progress(const struct admin *admin, const struct cluster_view *view,
                                    const struct pool_summary *summary, struct top_change *change)
{
    const struct pool *pool = &summary->pool;
    const unsigned stride = (change->pending_count + ASKED_SHARD_COUNT_MAX - 1) / ASKED_SHARD_COUNT_MAX;
    const struct shard *shards = shards_find(&view->shards, pool->shard_first);
    unsigned told_count = 0;
    double slice_count = 0;
    double register_count = 0;
    double bytes = 0;
    for (unsigned i = 0, seen_count = 0; i < pool->shard_count; i++) {
        struct workers workers;
        if (!is_pending(&shards[i]) || seen_count++ % stride != 0)
            continue;
        const enum areg_error error = workers_ask(admin, &shards[i], &workers);
        if (error)
            return error;
        if (workers.silent_count == workers.count)
            break;
        told_count++;
        slice_count += voters_count((struct voters){workers.sum.parts_moved});
        register_count += (double)workers.sum.register_count;
        bytes += (double)workers.sum.bytes;
        for (unsigned j = 0; j < workers.count; j++)
            change->bytes_per_s = u64_max(change->bytes_per_s, workers.hosts[j].transfer.bytes_per_s);
    }
    if (told_count == 0)
        return AREG_OK;
    const double scaled_count = register_count * change->pending_count / told_count;
    change->has_progress = true;
    change->register_count = scaled_count < (double)INT64_MAX ? (uint64_t)scaled_count : INT64_MAX;
    /* A worker finishes its slices all at once, so until then only the registers show progress. */
    const double by_slices = slice_count / told_count / TRANSFER_PART_COUNT;
    const double by_registers = estimate_moved(view, &summary->usage, change,
                                               (struct moved_data){register_count / told_count, bytes / told_count});
    const double most = by_slices > by_registers ? by_slices : by_registers;
    change->share =
        (change->done_count + change->pending_count * (most < SHARE_MAX ? most : SHARE_MAX)) / pool->shard_count;
    return AREG_OK;
}

static bool is_done(const struct map *map, const struct shard *shard, const struct config *to)
{
    return shard->has_current && !shard->has_pending &&
           (map ? map_is_content_with(map, &shard->current) : configs_are_alike(&shard->current, to));
}

static void find_change(const struct map *map, const struct shard *shards, const struct pool *pool,
                        const struct pool_summary *summary, struct top_change *change)
{
    for (unsigned i = 0; i < pool->shard_count; i++)
        if (is_pending(&shards[i]) && change->pending_count++ == 0) {
            change->from = shards[i].current;
            change->to = shards[i].pending;
        }
    if (change->pending_count == 0)
        return;
    for (unsigned i = 0; i < pool->shard_count; i++)
        change->done_count += is_done(map, &shards[i], &change->to);
    change->shard_count = pool->shard_count;
    change->state = CHANGE_IDLE;
    for (enum change_state state = CHANGE_IDLE; state <= CHANGE_PAUSED; state++)
        change->state = summary->change_counts[state] > 0 ? state : change->state;
}

static enum areg_error take_pools(const struct admin *admin, const struct cluster_view *view, struct top_frame *frame)
{
    const enum role role = hosts_role(view->hosts, view->host_count);
    enum areg_error error = AREG_OK;
    /* With the timeout used up, we do not wait again for the hosts that have just been silent. */
    admin->inquiry->wasted_ns = admin->inquiry->timeout_ns;
    for (unsigned i = 0; i < frame->summary.pool_count && !error; i++) {
        const struct pool *pool = &frame->summary.pools[i].pool;
        const struct shard *shards = shards_find(&view->shards, pool->shard_first);
        struct top_pool *shown = &frame->pools[i];
        shown->is_selected = shards->is_selected;
        shown->code = shards->has_current ? shards->current.code : pool->code;
        if (shown->is_selected)
            find_change(shards_founded_map(&view->shards), shards, pool, &frame->summary.pools[i], &shown->change);
        if (shown->change.pending_count > 0 && role != ROLE_READ && role != ROLE_WRITE)
            error = ask_progress(admin, view, &frame->summary.pools[i], &shown->change);
    }
    return error;
}

/* ---------------------------------------------------------------- hosts */

static const struct host_reading *find_reading(const struct top_frame *frame, const struct host_id *id)
{
    for (unsigned i = 0; frame && i < frame->summary.member_count; i++)
        if (host_id_equal(&frame->summary.members[i].id, id))
            return &frame->hosts[i].reading;
    return NULL;
}

static void take_hosts(const struct cluster_view *view, const struct top_frame *before, struct top_frame *frame)
{
    unsigned count = 0;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        if (!findings_of_host(view, host).is_member)
            continue;
        struct top_host *shown = &frame->hosts[count++];
        shown->reading = host_reading_of(host);
        shown->rates = host_rates_between(find_reading(before, &host->id), &shown->reading);
    }
}

static enum areg_error fill(struct admin *admin, struct cluster_view *view, const struct top_frame *before,
                            struct top_frame *frame)
{
    hosts_take_facts(view->hosts, view->host_count);
    take_hosts(view, before, frame);
    /* Later frames do not wait for a state to pass: the next frame shows whether it has. */
    if (!before)
        settle_view(admin->inquiry, view);
    const enum areg_error error = view_ask_lost(admin->inquiry, view);
    if (error)
        return error;
    health_summarize(view, &frame->summary);
    return take_pools(admin, view, frame);
}

static void begin_frame(struct admin *admin, struct top_frame *frame)
{
    memset(frame, 0, sizeof *frame);
    frame->cluster = admin->inquiry->cluster;
    frame->pool_name = admin->pool_name;
    inquiry_update_map(admin->inquiry);
    inquiry_renew(admin->inquiry);
}

enum exit_code top_frame_take(struct admin *admin, const struct top_frame *before, struct top_frame *frame)
{
    struct cluster_view view;
    begin_frame(admin, frame);
    enum areg_error error = view_take(admin->inquiry, VIEW_MEMBERS, &view);
    const enum exit_code code = error || before ? EXIT_CODE_OK : shards_check_access(admin, &view.shards);
    if (!error && !code)
        error = fill(admin, &view, before, frame);
    view_drop(&view);
    frame->time_ns = port_wall_ns(admin->inquiry->port);
    return code || error == AREG_ECANCELED ? code : admin_fail(admin, error);
}

enum exit_code top_frame_take_status(struct admin *admin, const struct top_frame *before, struct top_frame *frame,
                                     struct cluster_status *status)
{
    begin_frame(admin, frame);
    admin->looks_again = before != NULL;
    const enum exit_code code = cluster_status_take(admin, status);
    if (code)
        return code;
    take_hosts(&status->view, before, frame);
    health_summarize(&status->view, &frame->summary);
    frame->time_ns = port_wall_ns(admin->inquiry->port);
    return admin_fail(admin, take_pools(admin, &status->view, frame));
}
