#include "reconfig/run/map/edit.h"

#include "core/base/check.h"
#include "core/cluster/address.h"
#include "core/cluster/domains.h"
#include "core/cluster/map_pools.h"
#include "reconfig/health/balance.h"
#include "reconfig/health/findings.h"
#include "reconfig/run/change/forecast.h"
#include "reconfig/run/change/preview.h"
#include "reconfig/run/checks.h"
#include "reconfig/run/map/edit_settings.h"
#include "reconfig/run/map/follow.h"
#include "reconfig/run/map/founding.h"
#include "reconfig/run/map_access.h"
#include "reconfig/run/recovery/rescue_advice.h"
#include "reconfig/run/starting.h"

#include <stdlib.h>
#include <string.h>

/* Each conflict means that another edit has succeeded. */
enum { ATTEMPT_COUNT_MAX = 100 };

/* ---------------------------------------------------------------- newcomers */

static bool is_newcomer(const struct edit *edit, const struct host_id *id)
{
    for (unsigned i = 0; i < edit->newcomer_count; i++)
        if (host_id_equal(&edit->named[i].id, id))
            return true;
    return false;
}

/* Fill in what the command has left out. */
static enum exit_code complete_newcomer(const struct edit *edit, struct map_host *host)
{
    const struct cluster *cluster = edit->admin->inquiry->cluster;
    const int known = map_host_index(edit->base, &host->id);
    const int first = cluster_host_index(cluster, &host->id);
    struct removed_host removed;
    const bool was_removed = removed_host_find(&edit->view.settings, edit->base, &host->id, &removed);
    const bool is_recalled = was_removed && edit->recalls_hosts;
    const char *former = known >= 0 ? edit->base->hosts[known].address : was_removed ? removed.host.address : "";
    if (!host->address[0])
        snprintf(host->address, sizeof host->address, "%s",
                 former[0] || first < 0 ? former : cluster->hosts[first].address);
    if (!host->address[0])
        return admin_fail_with(edit->admin, EXIT_CODE_REFUSED, "the address of %s is missing: give %s@tcp://HOST:PORT",
                               host->id.text, host->id.text);
    host_name_machine(host, &edit->view.settings);
    if (edit->flags->machine)
        snprintf(host->machine, sizeof host->machine, "%s", edit->flags->machine);
    else if (known < 0 || strcmp(former, host->address) != 0)
        host_take_machine_of_mates(host, former, edit->base);
    if (!host->rack[0] && known < 0 && (is_recalled || first >= 0))
        memcpy(host->rack, is_recalled ? removed.host.rack : cluster->hosts[first].rack, sizeof host->rack);
    if ((!host->rack[0] || is_recalled) && known < 0)
        host_take_rack_of_machine(host, edit->base);
    if (host->weight == 0 && (is_recalled || known >= 0))
        host->weight = is_recalled ? removed.host.weight : edit->made.map->hosts[known].weight;
    if (address_scope(host->address) == ADDRESS_LOOPBACK &&
        address_scope(edit->base->hosts[0].address) != ADDRESS_LOOPBACK)
        admin_say(edit->admin, PROPOSAL_LOCAL_FORMAT, host->id.text, host->address);
    return EXIT_CODE_OK;
}

/* Newcomers are not taken from the view, where an old host may have the same id. */
static enum exit_code ask_newcomers(struct edit *edit, struct host_asked *asked)
{
    for (unsigned i = 0; i < edit->newcomer_count; i++) {
        struct map_host *host = &edit->newcomers[i];
        *host = edit->named[i];
        const enum exit_code code = complete_newcomer(edit, host);
        if (code)
            return code;
        asked[i] = host_query(&host->id, host->address, DIRECT_AWAITED);
    }
    const enum areg_error error = starting_ask(edit->admin, asked, edit->newcomer_count);
    hosts_take_facts(asked, error ? 0 : edit->newcomer_count);
    for (unsigned i = 0; i < edit->newcomer_count && !error; i++) {
        struct map_host *host = &edit->newcomers[i];
        host->incarnation = host_is_there(&asked[i]) ? asked[i].hello.incarnation : 0;
        if (host->weight == 0)
            host->weight = default_weight(edit->made.map, &edit->view, host_capacity_bytes(&asked[i]));
        problems_check_newcomer(&edit->problems, &asked[i], edit->view.list, edit->base->cluster);
    }
    return admin_fail(edit->admin, error);
}

/* Whether the shard gets one of the `untried` hosts, and can change now. If so, its members leave that set. */
static bool is_trial(const struct edit *edit, const struct shard *shard, struct plan *plan, struct host_set *untried)
{
    plan->base = shard->current;
    if (shard->error || shard->has_pending || !plan_of_map(plan, edit->base, edit->made.map))
        return false;
    const uint8_t *members = map_shard(edit->made.map, shard->shard)->members;
    bool has_untried = false;
    for (unsigned i = 0; i < plan->wanted.member_count; i++) {
        if (host_set_has(&edit->made.down, members[i]))
            return false;
        has_untried |= voters_has(plan->coming, i) && host_set_has(untried, members[i]);
    }
    for (unsigned i = 0; has_untried && i < plan->wanted.member_count; i++)
        untried->words[members[i] / 64] &= ~(UINT64_C(1) << members[i] % 64);
    return has_untried;
}

/* A host contacts others only when it has joined a configuration. So each newcomer joins one before the map has it. */
static enum exit_code check_reach(struct edit *edit)
{
    const struct shards *shards = &edit->view.shards;
    struct host_set untried = {0};
    struct runs runs;
    enum exit_code code = runs_init(&runs, edit->admin, edit->newcomer_count + 1);
    struct plan *plans = calloc(edit->newcomer_count + 1, sizeof *plans);
    if (!code && !plans)
        code = admin_fail(edit->admin, AREG_ENOMEM);
    for (unsigned i = 0; i < edit->made.map->host_count; i++)
        if (is_newcomer(edit, &edit->made.map->hosts[i].id))
            host_set_add(&untried, i);
    for (struct shard *shard = shards->at; plans && !code && shard < shards->at + shards->count; shard++)
        if (is_trial(edit, shard, &plans[runs.count], &untried))
            runs_add(&runs, shard, &plans[runs.count]);
    runs.map_serial = edit->base->serial;
    runs.is_trial = true;
    runs_run(&runs);
    for (const struct run *run = runs.at; !code && run < runs.at + runs.count; run++)
        if (run->progress.is_held && run->end == RUN_END_UNANSWERED)
            code = admin_fail_with(edit->admin, EXIT_CODE_UNAVAILABLE,
                                   "%s; check firewalls and addresses; nothing was changed", run->detail);
    free(plans);
    runs_fini(&runs);
    return code;
}

/* ---------------------------------------------------------------- making and checking */

enum exit_code edit_verdict(const struct edit *edit, bool is_made)
{
    return is_made ? EXIT_CODE_OK : admin_fail_with(edit->admin, EXIT_CODE_REFUSED, "%s", edit->made.why);
}

/* A host that has missed a change, and cannot join it late, is a member with the right incarnation already. */
static struct voters newcomers_that_missed(const struct edit *edit, const struct config *config)
{
    struct voters members = {0};
    for (const struct map_host *named = edit->newcomers; named < edit->newcomers + edit->newcomer_count; named++) {
        const struct host_asked *host = hosts_find(edit->view.hosts, edit->view.host_count, &named->id);
        const int position = host ? config_member_index(config, &named->id) : -1;
        if (position >= 0 && config->members[position].incarnation == named->incarnation &&
            member_state(config, (unsigned)position, host) == MEMBER_SILENT)
            voters_add(&members, (unsigned)position);
    }
    return members;
}

static enum exit_code make(struct edit *edit, struct host_asked *newcomers)
{
    struct map_edit *made = &edit->made;
    if (!map_edit_begin(made, edit->base))
        return admin_fail(edit->admin, AREG_ENOMEM);
    /* The map has no author if hosts have completed its founding. They give every host the weight 1. */
    if (edit->base->serial > 0 && !edit->base->author[0])
        weigh_hosts(made->map, &edit->view);
    made->is_forced = edit->flags->is_forced;
    edit->estimate = (struct change_estimate){.before = edit->base, .after = made->map, .is_forced = made->is_forced};
    for (unsigned i = 0; i < edit->base->host_count; i++) {
        char why[OBSTACLE_TEXT_BYTES];
        if (!host_is_obstacle(edit->base, i, &edit->view, why))
            continue;
        host_set_add(&edit->estimate.down, i);
        if (!is_newcomer(edit, &edit->base->hosts[i].id))
            host_set_add(&made->down, i);
    }
    map_sign(edit->admin, made->map, edit->flags->reason ? edit->flags->reason : "");
    if (edit->flags->rate)
        made->map->bytes_per_s = edit->flags->bytes_per_s;
    enum exit_code code = ask_newcomers(edit, newcomers);
    if (!code)
        code = edit->make(edit);
    for (unsigned i = 0; i < edit->newcomer_count && !code; i++)
        map_edit_note_machine(made, &edit->newcomers[i], &edit->view.settings);
    for (unsigned i = 0; i < edit->view.shards.count && !code; i++)
        if (edit->view.shards.at[i].has_current && newcomers_that_missed(edit, &edit->view.shards.at[i].current).bits)
            map_edit_renew(made, &edit->view.shards.at[i].current);
    for (unsigned i = 0; i < edit->view.shards.count && !code; i++)
        if (edit->view.shards.at[i].has_current && !edit->view.shards.at[i].has_pending)
            map_edit_leave_in_place(made, &edit->view.shards.at[i].current);
    return code ? code : edit_verdict(edit, map_edit_finish(made));
}

/* These checks would repeat the problems of the newcomers, so they are skipped if there are any. */
static enum exit_code check_as_apply(struct edit *edit)
{
    const struct shards *shards = &edit->view.shards;
    enum exit_code code = proposal_of_map(edit->admin, shards, edit->base, edit->made.map, &edit->proposal);
    edit->proposal.is_forced = edit->flags->is_forced;
    if (code || edit->problems.count > 0 || edit->proposal.plan_count == 0)
        return code;
    for (struct plan *plan = edit->proposal.plans; plan < edit->proposal.plans + edit->proposal.plan_count; plan++) {
        for (struct voters left = newcomers_that_missed(edit, &plan->base); left.bits;) {
            const int position = config_member_index(&plan->wanted, &plan->base.members[voters_take_first(&left)].id);
            if (position >= 0)
                voters_add(&plan->renewed, (unsigned)position);
        }
        plan_settle(plan);
    }
    code = proposal_check(edit->admin, shards, &edit->proposal, &edit->problems);
    if (!code && edit->problems.count == 0)
        forecast_reach(edit->admin, shards, &edit->proposal, &edit->problems);
    return code;
}

/* Another admin may have deleted the pool meanwhile, and created one with its name. */
static enum exit_code check_pool(struct edit *edit)
{
    const struct map_pool *pool = edit->pool_name ? map_pool_named(edit->base, edit->pool_name) : NULL;
    const uint32_t end = pool ? pool->pool.shard_first + pool->pool.shard_count : 0;
    if (edit->is_repeated && end != 0 && end != edit->pool_end)
        return admin_fail_with(edit->admin, EXIT_CODE_CONFLICT,
                               "another command has created pool %s meanwhile; nothing was changed", edit->pool_name);
    edit->pool_end = end;
    return EXIT_CODE_OK;
}

static void check_domains(struct edit *edit)
{
    char why[DOMAINS_WHY_BYTES];
    const struct map *map = edit->made.map;
    if (domains_become_fatal(edit->base, map, map_pool_named(map, edit->pool_name), why))
        problems_add(&edit->problems, EXIT_CODE_REFUSED, "%s: raise --tolerate, or lower --hosts", why);
}

static enum exit_code prepare(struct edit *edit)
{
    struct admin *admin = edit->admin;
    struct host_asked *newcomers = calloc(edit->newcomer_count + 1, sizeof *newcomers);
    if (!newcomers)
        return admin_fail(admin, AREG_ENOMEM);
    enum exit_code code = admin_survey(admin, &edit->base, &edit->view);
    CHECK(code || edit->base);
    if (!code && !edit->is_plan)
        code = hosts_check_admin(admin, edit->view.hosts, edit->view.host_count);
    if (!code)
        code = edit_settings_read(edit);
    if (!code)
        code = check_pool(edit);
    if (!code)
        code = make(edit, newcomers);
    if (edit->made.short_pool && findings_worst_health(&edit->view) == HEALTH_STOPPED &&
        !findings_is_only_full(&edit->view))
        admin_warn(admin, "some shards are unavailable, and may need a rescue; see: areg-reconfig status");
    if (!code && edit->is_apply)
        code = check_as_apply(edit);
    if (!code && edit->keeps_domains)
        check_domains(edit);
    if (!code && shards_await_leap(&edit->view.shards)) /* The edit's later time would hide that. */
        problems_add(&edit->problems, EXIT_CODE_CONFLICT, "%s", UNFINISHED_RESCUE_ADVICE);
    if (!code && edit->base->serial == 0)
        founding_check(&edit->view, &edit->problems);
    else if (!code)
        problems_check_releases(&edit->problems, edit->view.hosts, edit->view.host_count);
    if (!code)
        code = admin_fail(admin, change_estimate_make(&edit->estimate, admin->inquiry, &edit->view, newcomers,
                                                      edit->newcomer_count, &edit->problems));
    hosts_free(newcomers, edit->newcomer_count);
    return code;
}

/* Drop what prepare() has made. */
static void reset(struct edit *edit)
{
    proposal_fini(&edit->proposal);
    map_edit_fini(&edit->made);
    edit->made.short_pool = NULL;
    edit->given_up_count = 0;
    view_drop(&edit->view);
    map_unref(edit->base);
    edit->base = NULL;
    edit->view = (struct cluster_view){0};
    edit->problems = (struct problems){0};
    inquiry_renew(edit->admin->inquiry);
}

/* ---------------------------------------------------------------- showing and writing */

static enum exit_code show_plan(struct edit *edit)
{
    const enum role role = hosts_role(edit->view.hosts, edit->view.host_count);
    struct preview preview = {
        .shards = &edit->view.shards,
        .proposal = edit->is_apply ? &edit->proposal : NULL,
        .estimate = &edit->estimate,
        .problems = &edit->problems,
        .denial = role != ROLE_OPEN && role < ROLE_ADMIN ? "the change needs an admin's key" : NULL,
        .change = edit->change,
    };
    return preview_tell(edit->admin, &preview);
}

static bool has_new_leaver(const struct edit *edit)
{
    for (unsigned i = 0; i < edit->base->host_count; i++)
        if (edit->made.map->hosts[i].is_leaving && !edit->base->hosts[i].is_leaving)
            return true;
    return false;
}

/* Hosts carry out the latest map, so the wait also ends if another command has taken the edit back. */
static enum exit_code check_not_overridden(const struct edit *edit, const struct map *map, const struct map *latest)
{
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++) {
        const struct map_pool *before = map_pool_of_shard(edit->base, pool->pool.shard_first);
        const struct map_pool *later = map_pool_of_shard(latest, pool->pool.shard_first);
        const bool is_recoded = !before || !code_equal(before->pool.code, pool->pool.code);
        const bool is_named = edit->pool_name && strcmp(edit->pool_name, pool->pool.name) == 0;
        if (!map_pool_is_chosen(pool, NULL) || !(is_recoded || is_named))
            continue;
        if (!later || later->state != POOL_READY || (is_recoded && !code_equal(later->pool.code, pool->pool.code))) {
            admin_warn(edit->admin, "another command has %s pool %s meanwhile; see: areg-reconfig history",
                       later && later->state == POOL_READY ? "changed the code of" : "deleted", pool->pool.name);
            return EXIT_CODE_CONFLICT;
        }
    }
    for (const struct map_host *host = edit->newcomers; host < edit->newcomers + edit->newcomer_count; host++) {
        const int position = map_host_index(latest, &host->id);
        if (position < 0 || latest->hosts[position].is_leaving) {
            admin_warn(edit->admin, "another command has removed %s meanwhile; see: areg-reconfig history",
                       host->id.text);
            return EXIT_CODE_CONFLICT;
        }
    }
    return EXIT_CODE_OK;
}

static enum exit_code await_hosts(struct edit *edit, struct map *map)
{
    const struct admin *admin = edit->admin;
    struct follow follow = {
        .admin = edit->admin,
        .shards = &edit->view.shards,
        .map = map,
        .pool_name = edit->pool_name,
        .awaits_hosts = !edit->pool_name || has_new_leaver(edit),
        .register_count = edit->estimate.register_count,
        .sent_bytes = edit->estimate.all.sent_bytes,
        .proposal = edit->is_apply ? &edit->proposal : NULL,
        .estimate = &edit->estimate,
    };
    const struct map_pool *pool = edit->pool_name ? map_pool_named(map, edit->pool_name) : NULL;
    if (pool && pool->state == POOL_READY && !follow.awaits_hosts)
        admin->console->suggest_pool(admin, edit->pool_name);
    enum exit_code code = follow_init(&follow);
    follow.runs.completes_all = map == edit->base && !edit->pool_name; /* The command is repeated. */
    if (!code && !edit->flags->is_detached)
        follow_wait(&follow);
    if (!code)
        code = follow_report(&follow);
    if (!code && !follow_is_done(&follow))
        admin_say(admin, "hosts complete the change; to watch it, run: areg-reconfig progress");
    else if (!code && follow.latest->serial > map->serial)
        code = check_not_overridden(edit, map, follow.latest);
    follow_fini(&follow);
    return code;
}

/* `*is_again` asks for another attempt. */
static enum exit_code carry_out(struct edit *edit, bool *is_again)
{
    const struct admin *admin = edit->admin;
    const struct map *edited = edit->made.map;
    const bool creates = edited->next_pool_number != edit->base->next_pool_number;
    const struct map_outcome written = map_access(
        edit->admin,
        (struct map_job_options){.goal = creates ? MAP_CREATE_POOL : MAP_WRITE, .base = edit->base, .edited = edited});
    enum exit_code code = EXIT_CODE_OK;
    *is_again = written.error == AREG_ESTALE && !written.is_written && !edit->is_once;
    if (!written.error) {
        edit_settings_complete(edit);
        admin->console->show_estimate(admin, &edit->estimate);
    }
    if (!written.error)
        code = await_hosts(edit, written.map);
    else if (creates && written.is_written)
        code = admin_fail_with(admin, exit_code_of(written.error), "pool %s is not ready: %s; %s", edit->pool_name,
                               written.error == AREG_ESTALE ? "another command has intervened" : written.detail,
                               "see areg-reconfig pool list, and repeat the command if necessary");
    else if (!*is_again)
        code = admin_fail_write(edit->admin, &written);
    map_unref(written.map);
    return code;
}

/* A command may die after its write, before it has told a host. Then `status` asks for that command again. */
static bool is_known_to_hosts(const struct edit *edit)
{
    for (unsigned i = 0; i < edit->view.host_count; i++)
        if (edit->view.hosts[i].hello.map_serial >= edit->base->serial)
            return true;
    return false;
}

static enum exit_code attempt(struct edit *edit, bool *is_again)
{
    const struct admin *admin = edit->admin;
    enum exit_code code = prepare(edit);
    if (code)
        return code;
    CHECK(edit->base != NULL);
    const bool has_effect = map_edit_has_effect(&edit->made) || edit_renames_machines(edit);
    if (!has_effect && edit->needs_effect && (edit->is_plan || is_known_to_hosts(edit)))
        return admin_fail_with(
            admin, EXIT_CODE_REFUSED,
            "nothing changes: the map already has this change; to wait for it, run: areg-reconfig resume");
    if (edit->is_plan)
        return show_plan(edit);
    code = problems_fail(edit->admin, &edit->problems, "nothing was changed");
    if (code)
        return code;
    if (!has_effect) {
        code = edit_settings_write(edit);
        if (code)
            return code;
        admin_say(admin, "the cluster already has this change");
        if (!is_known_to_hosts(edit)) /* After a failure, the rebalancer spreads the map later. */
            map_unref(map_access(admin, (struct map_job_options){.goal = MAP_READ, .spreads = true}).map);
        return await_hosts(edit, edit->base);
    }
    if (edit->base->serial == 0) {
        code = founding_run(edit->admin, edit->base);
        *is_again = !code;
        return code;
    }
    code = edit->newcomer_count > 0 ? check_reach(edit) : EXIT_CODE_OK;
    if (!code)
        code = edit_settings_write(edit);
    return code ? code : carry_out(edit, is_again);
}

enum exit_code edit_run(struct edit *edit)
{
    for (unsigned i = 0; i < ATTEMPT_COUNT_MAX; i++) {
        bool is_again = false;
        const enum exit_code code = attempt(edit, &is_again);
        reset(edit);
        edit->is_repeated = true;
        if (!is_again)
            return code;
    }
    return admin_fail_write(edit->admin, &(struct map_outcome){.error = AREG_ESTALE});
}
