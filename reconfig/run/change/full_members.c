#include "reconfig/run/change/full_members.h"

#include "core/base/backoff.h"
#include "core/base/time_units.h"
#include "core/cluster/compaction.h"
#include "reconfig/health/balance.h"
#include "reconfig/health/findings.h"
#include "reconfig/run/recovery/scrub_run.h"

#include <stdlib.h>

static const struct backoff look_backoff = {.first_ns = 5 * MS, .max_ns = 250 * MS};

struct audit {
    struct admin *admin;
    const struct shards *shards;
    struct voters *receivers;                        /* for each shard, among its current members */
    bool may_have_handoffs[MAP_SHARD_COUNT_MAX + 1]; /* for each shard: any member may have received some */
    unsigned host_count;
    struct host_asked hosts[HOST_COUNT_MAX];
    struct scrub_run repairs[HOST_COUNT_MAX];
};

/* ---------------------------------------------------------------- who has received fragments */

static struct voters receivers_of(const struct config *before, const struct config *after)
{
    struct voters receivers = code_holders(after->code);
    for (unsigned i = 0; i < after->member_count; i++) {
        const int position = config_member_index(before, &after->members[i].id);
        if (position < 0 || !code_same_fragment(before->code, (unsigned)position, after->code, i))
            continue;
        const uint64_t incarnation = before->members[position].incarnation;
        if (incarnation == 0 || incarnation == after->members[i].incarnation)
            voters_remove(&receivers, i);
    }
    /* A c0 from the cluster file names no incarnations, so it does not show which member was rebuilt. */
    const bool is_rebuild = before->members[0].incarnation == 0 && !receivers.bits && before->delta == after->delta &&
                            before->kind == after->kind && !config_is_compaction(after);
    return is_rebuild ? code_holders(after->code) : receivers;
}

static void set_receivers(struct audit *audit, const struct shard *shard, struct voters receivers)
{
    audit->receivers[shard - audit->shards->at] = receivers;
    audit->may_have_handoffs[shard - audit->shards->at] = !shard->error && code_hands_off(shard->current.code);
}

static void find_receivers(struct audit *audit, const struct runs *runs)
{
    const struct shards *shards = audit->shards;
    const struct pool *selected = audit->admin->inquiry->pool;
    for (const struct shard *shard = shards->at; runs->completes_all && shard < shards->at + shards->count; shard++)
        if (shard->has_current && shard->current.index > 0 &&
            (!selected || selected->shard_first == shard->pool->shard_first))
            set_receivers(audit, shard, code_holders(shard->current.code));
    for (const struct run *run = runs->at; !runs->completes_all && run < runs->at + runs->count; run++)
        if (run->shard->has_current && run->shard->current.index != run->before.index)
            set_receivers(audit, run->shard, receivers_of(&run->before, &run->shard->current));
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++) {
        struct voters *receivers = &audit->receivers[shard - shards->at];
        if (shard->error || shard->shard == MAP_SHARD) /* Full hosts store the map, too. */
            *receivers = (struct voters){0};
        for (unsigned i = 0; i < shard->current.member_count && audit->host_count < HOST_COUNT_MAX; i++) {
            const struct member *member = &shard->current.members[i];
            if ((voters_has(*receivers, i) || audit->may_have_handoffs[shard - shards->at]) &&
                !hosts_find(audit->hosts, audit->host_count, &member->id))
                audit->hosts[audit->host_count++] = host_query(&member->id, member->address, DIRECT_USUAL);
        }
    }
}

struct receipt {
    bool is_full;
    bool lacks_fragments;
    bool has_hollow;
    bool is_receiver;
};

static struct receipt receipt_of(const struct audit *audit, const struct host_asked *host)
{
    struct receipt receipt = {0};
    for (const struct shard *shard = audit->shards->at; shard < audit->shards->at + audit->shards->count; shard++) {
        const int position = config_member_index(&shard->current, &host->id);
        if (position >= 0 && audit->may_have_handoffs[shard - audit->shards->at])
            receipt.has_hollow |= lack_in_shard(host, shard->shard).hollow_count > 0;
        if (position < 0 || !voters_has(audit->receivers[shard - audit->shards->at], (unsigned)position))
            continue;
        const struct lack lack = lack_in_shard(host, shard->shard);
        receipt.is_receiver = true;
        receipt.is_full |= health_is_full(shard->current.code, (unsigned)position, host);
        receipt.lacks_fragments |= lack.is_behind || lack.missing_count > 0;
    }
    return receipt;
}

/* ---------------------------------------------------------------- asking */

static enum areg_error ask(struct audit *audit)
{
    struct inquiry *inquiry = audit->admin->inquiry;
    for (struct host_asked *host = audit->hosts; host < audit->hosts + audit->host_count; host++) {
        const struct host_asked query = host_query(&host->id, host->address, DIRECT_USUAL);
        hosts_fini(host, 1);
        *host = query;
    }
    const enum areg_error error = hosts_ask(inquiry, audit->hosts, audit->host_count, inquiry_answer_ns(inquiry));
    hosts_take_facts(audit->hosts, audit->host_count);
    return error;
}

/* Returns whether the repair goes on. */
static bool follow_repair(struct inquiry *inquiry, struct scrub_run *repair)
{
    if (!scrub_run_is_active(repair))
        return false;
    struct host_asked query = scrub_run_query(repair);
    query.wait = DIRECT_USUAL;
    const bool is_asked = hosts_ask(inquiry, &query, 1, inquiry_answer_ns(inquiry)) == AREG_OK;
    hosts_take_facts(&query, 1);
    scrub_run_hear(repair, &query, port_now_ns(inquiry->port), inquiry->timeout_ns);
    hosts_fini(&query, 1);
    return is_asked && scrub_run_is_active(repair);
}

/*
 * A host learns what it lacks only by a survey. And one that was full during the transfer may have room now, or fill up
 * again. So hosts that are full, or have been, first repair what they can. Returns whether there was such a host.
 */
static bool repair_doubtful(struct audit *audit)
{
    unsigned count = 0;
    for (const struct host_asked *host = audit->hosts; host < audit->hosts + audit->host_count; host++) {
        const struct receipt receipt = receipt_of(audit, host);
        const bool has_refused = receipt.is_receiver && host->status.refused_count.value > 0;
        if (host_is_there(host) && (receipt.is_full || receipt.has_hollow || has_refused))
            audit->repairs[count++] =
                scrub_run_begin(host, MEMBER_UP, (struct scrub){0}, port_now_ns(audit->admin->inquiry->port));
    }
    for (unsigned look_count = 0;; look_count++) {
        bool is_running = false;
        for (unsigned i = 0; i < count; i++)
            is_running |= follow_repair(audit->admin->inquiry, &audit->repairs[i]);
        if (!is_running || inquiry_is_interrupted(audit->admin->inquiry))
            return count > 0;
        inquiry_pause(audit->admin->inquiry, backoff_ns(look_backoff, look_count));
    }
}

/* ---------------------------------------------------------------- advice */

static void warn_of_host(const struct admin *admin, const struct cluster_view *view, const struct host_id *id)
{
    const struct map *map = shards_founded_map(&view->shards);
    const int position = map ? map_host_index(map, id) : -1;
    struct host_set leaving = {0};
    if (position >= 0)
        host_set_add(&leaving, (unsigned)position);
    const bool can_leave = position >= 0 && map_can_spare(map, &leaving, view);
    admin_warn(admin,
               "%s is too small for its share: it is full and lacks fragments, so fewer hosts may fail (no data is "
               "lost); give it more space (storage.quota, disk), or run: areg-reconfig %s %s%s",
               id->text, can_leave ? "host remove" : "apply replace", id->text, can_leave ? "" : " NEW@ADDRESS");
}

static bool has_overflowed(const struct audit *audit, const struct host_asked *host)
{
    const struct receipt receipt = receipt_of(audit, host);
    return host_is_there(host) && receipt.is_full && receipt.lacks_fragments;
}

static enum exit_code judge(const struct audit *audit)
{
    bool has_overflow = false;
    for (const struct host_asked *host = audit->hosts; host < audit->hosts + audit->host_count; host++)
        has_overflow |= has_overflowed(audit, host) || receipt_of(audit, host).has_hollow;
    if (!has_overflow)
        return EXIT_CODE_OK;
    struct cluster_view view;
    const bool has_view = view_take(audit->admin->inquiry, VIEW_MEMBERS, &view) == AREG_OK;
    hosts_take_facts(view.hosts, view.host_count);
    for (const struct host_asked *host = audit->hosts; host < audit->hosts + audit->host_count; host++)
        if (has_overflowed(audit, host))
            warn_of_host(audit->admin, &view, &host->id);
        else if (receipt_of(audit, host).has_hollow)
            admin_warn(audit->admin,
                       "%s had no room for handoffs, so fewer hosts may fail (no data is lost); give it more space "
                       "(storage.quota, disk), or let the members that are full or down catch up",
                       host->id.text);
    const enum health health = has_view ? findings_worst_health(&view) : HEALTH_GOOD;
    view_drop(&view);
    return health_exit_code(health > HEALTH_DEGRADED ? health : HEALTH_DEGRADED);
}

enum exit_code full_members_check(const struct shards *shards, const struct runs *runs)
{
    struct audit *audit = calloc(1, sizeof *audit);
    struct voters *receivers = calloc(shards->count + 1, sizeof *receivers);
    enum areg_error error = audit && receivers ? AREG_OK : AREG_ENOMEM;
    enum exit_code code = EXIT_CODE_OK;
    if (!error) {
        audit->admin = runs->admin;
        audit->shards = shards;
        audit->receivers = receivers;
        find_receivers(audit, runs);
        inquiry_renew(runs->admin->inquiry);
        error = audit->host_count > 0 ? ask(audit) : AREG_OK;
        if (!error && repair_doubtful(audit))
            error = ask(audit);
        code = error ? EXIT_CODE_OK : judge(audit);
        hosts_fini(audit->hosts, audit->host_count);
    }
    if (error)
        admin_warn(runs->admin,
                   "the change is finalized, but its result was not checked: %s; see: areg-reconfig status",
                   error_sentence(error));
    free(receivers);
    free(audit);
    return error ? exit_code_of(error) : code;
}
