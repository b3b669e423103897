#include "reconfig/run/recovery/rescue_map.h"

#include "client/engine/moved.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/cluster/domains.h"
#include "core/cluster/map_pools.h"
#include "core/level.h"
#include "core/text/append.h"
#include "reconfig/health/findings.h"
#include "reconfig/placement/map_edit.h"
#include "reconfig/run/map_access.h"
#include "reconfig/run/recovery/rescue_advice.h"
#include "reconfig/run/settings_access.h"
#include "reconfig/run/starting.h"

#include <stdio.h>
#include <string.h>

void rescue_map_fini(struct rescue_map *rescue)
{
    hosts_fini(rescue->successors, CHANGE_HOST_COUNT_MAX);
    map_unref(rescue->draft);
    map_unref(rescue->redraft);
}

/* ---------------------------------------------------------------- the edit */

/* --code is for the pool of --pool, or else for the pools that would have too few hosts. */
static bool edit_codes(const struct rescue_map *rescue, struct map_edit *edit)
{
    const struct pool *selected = rescue->admin->inquiry->pool;
    const struct map *map = edit->map;
    bool is_used = !rescue->change->has_code;
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++) {
        if (!rescue->change->has_code || !pool->shards || pool->pool.shard_first == MAP_SHARD)
            continue;
        const bool is_short = map_pool_host_count(map, pool) < pool->pool.code.n;
        if ((selected ? selected->shard_first == pool->pool.shard_first : is_short) &&
            !map_edit_set_code(edit, pool->pool.name, rescue->change->code))
            return false;
        is_used |= code_equal(pool->pool.code, rescue->change->code);
    }
    if (!is_used)
        snprintf(edit->why, sizeof edit->why, "every pool keeps enough hosts: leave out --code, or add --pool");
    return is_used;
}

static bool edit_host(const struct rescue_map *rescue, unsigned index, struct map_edit *edit)
{
    const struct host_change *change = &rescue->change->hosts[index];
    const struct host_asked *successor = &rescue->successors[index];
    const int position = map_host_index(edit->map, &change->out);
    if (position < 0)
        return true; /* It has left after an earlier run. */
    if (change->kind == HOST_REMOVE)
        return map_edit_remove_host(edit, &change->out);
    if (host_id_equal(&change->in, &change->out) && edit->map->hosts[position].weight == 0) {
        edit->map->hosts[position].incarnation = successor->hello.incarnation; /* It gets no slots back. */
        return map_edit_move_host(edit, &change->in, successor->address);
    }
    struct map_host host = {.id = change->in, .incarnation = successor->hello.incarnation};
    memcpy(host.address, successor->address, sizeof host.address);
    return map_edit_replace_host(edit, &change->out, &host);
}

/* Call map_edit_fini() in any case. */
static bool make_edit(const struct rescue_map *rescue, const struct map *base, struct map_edit *edit)
{
    const struct cluster_view *view = rescue->view;
    bool is_possible = map_edit_begin(edit, base);
    edit->is_forced = true;
    if (is_possible)
        map_name_machines(edit->map, &view->settings);
    for (unsigned i = 0; i < base->host_count && is_possible; i++) {
        const struct map_host *host = &base->hosts[i];
        const struct host_asked *asked = hosts_find(view->hosts, view->host_count, &host->id);
        if (!asked || !host_is_there(asked))
            host_set_add(&edit->down, i);
        is_possible = map_edit_move_host(
            edit, &host->id, client_address_of(rescue->admin->inquiry->port->engine, &host->id, host->address));
    }
    for (unsigned i = 0; i < rescue->change->host_count && is_possible; i++)
        is_possible = edit_host(rescue, i, edit);
    if (is_possible)
        map_sign(rescue->admin, edit->map, RESCUE_REASON);
    return is_possible && edit_codes(rescue, edit) && map_edit_finish(edit);
}

/* The map's own pool shrinks by itself. */
static const struct map_pool *find_short_pool(const struct map_edit *edit)
{
    for (unsigned i = 0; edit->map && i < edit->map->pool_count; i++)
        if (edit->map->pools[i].shards && edit->map->pools[i].pool.shard_first != MAP_SHARD &&
            map_pool_host_count(edit->map, &edit->map->pools[i]) == 0)
            return &edit->map->pools[i];
    return edit->short_pool;
}

/* Only the first way is always open: an edit needs a quorum of the map's shard, and pool set spare hosts. */
static enum exit_code refuse_edit(const struct rescue_map *rescue, const struct map_edit *edit, const char *consequence)
{
    const struct map_pool *pool = find_short_pool(edit);
    if (!pool)
        return admin_fail_with(rescue->admin, EXIT_CODE_REFUSED, "%s; %s", edit->why, consequence);
    const unsigned count = map_pool_host_count(edit->map, pool);
    const struct code smaller = code_like(pool->pool.code, count > 0 ? count : 1);
    const struct map_pool *own = map_pool_of_shard(edit->map, MAP_SHARD);
    const struct shard *own_shard = shards_find(&rescue->view->shards, MAP_SHARD);
    char code[CODE_TEXT_BYTES];
    char others[POOL_NAME_BYTES_MAX + 256] = "";
    const bool may_edit = own_shard && !own_shard->error && !shards_await_leap(&rescue->view->shards);
    if (may_edit && pool->state == POOL_CREATING)
        text_append(others, sizeof others,
                    ", or, since its creation is not complete, first run: areg-reconfig pool delete %s --yes --no-wait",
                    pool->pool.name);
    else if (may_edit && own && map_pool_host_count(edit->map, own) >= pool->pool.code.n)
        text_append(others, sizeof others, ", or first run: areg-reconfig pool set %s --on all --no-wait",
                    pool->pool.name);
    if (code_tolerance(smaller) > 0)
        text_append(others, sizeof others, ", or give such pools a smaller code, like --code %s%s",
                    code_print(smaller, code), rescue->admin->inquiry->pool ? ", without --pool" : "");
    return admin_fail_with(
        rescue->admin, EXIT_CODE_REFUSED,
        "pool %s needs %u host%s, but would be left with %u: start new hosts, and name them as successors "
        "(OLD=NEW@ADDRESS)%s; %s",
        pool->pool.name, pool->pool.code.n, pool->pool.code.n == 1 ? "" : "s", count, others, consequence);
}

/* ---------------------------------------------------------------- the draft */

/* The map needs their incarnations. Whether they can be members is checked with the plans. */
static enum exit_code ask_successors(struct rescue_map *rescue, const struct map *map)
{
    struct inquiry *inquiry = rescue->admin->inquiry;
    for (unsigned i = 0; i < rescue->change->host_count; i++) {
        const struct host_change *change = &rescue->change->hosts[i];
        struct host_asked *host = &rescue->successors[i];
        const char *id = change->in.text;
        const int known = map_host_index(map, &change->in);
        if (change->kind == HOST_REMOVE)
            continue;
        if (!change->in_address[0] && known < 0)
            return admin_fail_with(rescue->admin, EXIT_CODE_REFUSED,
                                   "the address of %s is missing: give %s@tcp://HOST:PORT; nothing was changed", id,
                                   id);
        const char *address = change->in_address[0]
                                  ? change->in_address
                                  : client_address_of(inquiry->port->engine, &change->in, map->hosts[known].address);
        *host = host_query(&change->in, address, DIRECT_AWAITED);
        const enum exit_code code = admin_fail(rescue->admin, starting_ask(rescue->admin, host, 1));
        if (code)
            return code;
        if (host->is_too_old)
            return admin_fail_with(rescue->admin, EXIT_CODE_VERSION, "%s " LEVEL_TOO_OLD_TEXT "; nothing was changed",
                                   id);
        if (!host_is_there(host) && !host->denial)
            return admin_fail_with(rescue->admin, EXIT_CODE_UNAVAILABLE,
                                   "%s does not answer at %s: start it, or name only %s; nothing was changed", id,
                                   address, change->out.text);
    }
    return EXIT_CODE_OK;
}

enum exit_code rescue_map_draft(struct rescue_map *rescue)
{
    const struct cluster_view *view = rescue->view;
    const struct map *map = map_is_founded(view->shards.map) ? view->shards.map : NULL;
    rescue->serial = view->shards.map->serial;
    for (unsigned i = 0; i < view->host_count; i++)
        if (host_is_there(&view->hosts[i]) && !host_is_foreign(&view->hosts[i], view->shards.map->cluster))
            rescue->serial = u64_max(rescue->serial, view->hosts[i].hello.map_serial);
    enum exit_code code = map ? ask_successors(rescue, map) : EXIT_CODE_OK;
    if (!map || code)
        return code;
    struct map_edit edit;
    if (make_edit(rescue, map, &edit))
        rescue->draft = map_ref(edit.map);
    else
        code = refuse_edit(rescue, &edit, "nothing was changed");
    map_edit_fini(&edit);
    return code;
}

/* A copy from before the host joined the configuration has the member's incarnation, but not its data. */
static bool is_empty_member(const struct rescue_map *rescue, const struct config *config, unsigned member_index,
                            uint64_t incarnation)
{
    const struct member *member = &config->members[member_index];
    const struct host_asked *host = hosts_find(rescue->view->hosts, rescue->view->host_count, &member->id);
    return member->incarnation != incarnation || member_state(config, member_index, host) == MEMBER_SILENT;
}

enum change_verdict rescue_map_plan(const struct rescue_map *rescue, const struct config *last, struct plan *plan)
{
    *plan = (struct plan){.base = *last};
    CHECK(map_wanted_config(rescue->draft, last->shard, &plan->wanted));
    plan->wanted.index = last->index + 1;
    plan->wanted.parent = last->id;
    for (unsigned i = 0; i < plan->wanted.member_count; i++) {
        struct member *member = &plan->wanted.members[i];
        const int before = config_member_index(last, &member->id);
        if (before >= 0 && change_takes_out(rescue->change, &member->id) &&
            is_empty_member(rescue, last, (unsigned)before, member->incarnation))
            voters_add(&plan->renewed, i);
        member->incarnation = 0;
    }
    plan_settle(plan);
    return map_is_content_with(rescue->draft, last) ? CHANGE_NOTHING : CHANGE_POSSIBLE;
}

/* ---------------------------------------------------------------- later maps */

/* Hosts write maps by themselves, and they may learn of one from the register only after the command's look. */
static void draft_again(struct rescue_map *rescue, struct runs *runs, uint64_t serial)
{
    const struct map_outcome read =
        map_access(rescue->admin, (struct map_job_options){.goal = MAP_READ, .serial = serial});
    map_unref(read.map);
    struct map *later = port_map(rescue->admin->inquiry->port); /* Without the register, a copy may have come. */
    if (later->bytes_per_s != (rescue->redraft ? rescue->redraft : rescue->draft)->bytes_per_s)
        runs->bytes_per_s = later->bytes_per_s;
    struct map_edit edit;
    map_unref(rescue->redraft);
    rescue->redraft = make_edit(rescue, later, &edit) ? map_ref(edit.map) : NULL;
    rescue->serial = u64_max(serial, later->serial);
    map_edit_fini(&edit);
    map_unref(later);
}

static bool wants_the_same(const struct map *draft, const struct map *redraft, uint32_t shard)
{
    struct config wanted;
    if (map_has_dropped(redraft, shard) || !map_wanted_config(draft, shard, &wanted))
        return false;
    wanted.index = UINT32_MAX; /* A compaction may follow the rescue. */
    return map_is_content_with(redraft, &wanted);
}

uint64_t rescue_map_readmit(const struct run *run, void *arg)
{
    struct rescue_map *rescue = arg;
    if (!rescue->draft)
        return 0;
    if (run->later_serial > rescue->serial)
        draft_again(rescue, run->all, run->later_serial);
    const struct map *redraft = rescue->redraft;
    if (!redraft || redraft->serial < run->later_serial || (redraft->is_paused && !rescue->draft->is_paused))
        return 0;
    return wants_the_same(rescue->draft, redraft, run->shard->shard) ? redraft->serial : 0;
}

/* ---------------------------------------------------------------- writing */

/*
 * A rescued shard may still wait for the rebalancer. Then only a later map shows that the rescue is complete, so even
 * an edit without effect is written, unless an interrupted rescue has replaced hosts that the map still wants.
 */
static bool must_show_completion(const struct cluster_view *view, const struct map *base)
{
    struct remedy replaced = {0};
    rescue_advice_add_begun(view, &replaced);
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++)
        if (shard->is_selected && !shard->has_pending && shard_has_unfinished_rescue(shard, base))
            return replaced.host_count == 0;
    return false;
}

/* A rescue leaves out the pools that are being created. */
static void find_late_pool(struct rescue_map *rescue, const struct map *map)
{
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++) {
        const struct map_pool *seen = map_pool_of_shard(rescue->draft, pool->pool.shard_first);
        if (pool->state == POOL_READY && !(seen && seen->state == POOL_READY))
            memcpy(rescue->late_pool, pool->pool.name, sizeof rescue->late_pool);
    }
}

static enum areg_error edit_again(const struct map *base, struct map **edited, void *arg)
{
    struct rescue_map *rescue = arg;
    struct map_edit edit;
    const bool is_possible = make_edit(rescue, base, &edit);
    find_late_pool(rescue, base);
    if (!is_possible)
        rescue->code = refuse_edit(rescue, &edit, "another admin has changed the map during the rescue");
    else if (map_edit_has_effect(&edit) || must_show_completion(rescue->view, base))
        *edited = map_ref(edit.map);
    map_edit_fini(&edit);
    return is_possible ? AREG_OK : AREG_EINVAL;
}

static enum areg_error put_records(struct cluster_settings *settings, const void *removal)
{
    return removed_hosts_put(settings, removal);
}

/* The map's shard may have had no quorum, so here the records of removed hosts follow the map. */
static enum exit_code write_settings(const struct rescue_map *rescue, bool leaps)
{
    const struct map *before = rescue->view->shards.map;
    struct host_removal removal = {before, .time_ns = port_wall_ns(rescue->admin->inquiry->port)};
    bool has_removal = false;
    for (unsigned i = 0; i < rescue->change->host_count; i++) {
        const struct host_change *change = &rescue->change->hosts[i];
        const int position = map_host_index(before, &change->out);
        if (position < 0 || (change->kind != HOST_REMOVE && host_id_equal(&change->in, &change->out)))
            continue;
        host_set_add(&removal.hosts, (unsigned)position);
        has_removal = true;
    }
    const struct settings_edit edit = {.change = put_records, .arg = &removal, .leaps = leaps, .reason = RESCUE_REASON};
    if (view_shows_settings(rescue->view))
        return admin_edit_settings(rescue->admin, edit);
    if (has_removal)
        admin_try_settings(rescue->admin, edit); /* The rescue is complete without the records. */
    return EXIT_CODE_OK;
}

enum exit_code rescue_map_write(struct rescue_map *rescue, const struct rescue_checks *checks)
{
    const bool leaps = checks->may_force || shards_await_leap(&rescue->view->shards);
    /* The register may be behind the number that hosts have seen. Both jobs mend that. */
    const struct map_job_options options = {.goal = checks->recreated_count > 0 ? MAP_RECREATE : MAP_READ,
                                            .shards = checks->recreated,
                                            .shard_count = checks->recreated_count,
                                            .edited = rescue->draft,
                                            .serial = rescue->serial,
                                            .may_write = true,
                                            .is_forced = leaps};
    struct map_outcome outcome = map_access(rescue->admin, options);
    map_unref(outcome.map);
    if (!outcome.error) {
        outcome = map_access_edit(rescue->admin, edit_again, rescue);
        map_unref(outcome.map);
    }
    if (outcome.error && !rescue->code)
        rescue->code = admin_fail_with(rescue->admin, EXIT_CODE_UNKNOWN_OUTCOME,
                                       "the map does not show the rescue yet: %s; to complete it, repeat the command",
                                       outcome.detail);
    if (!rescue->code)
        rescue->code = write_settings(rescue, leaps);
    return rescue->code;
}
