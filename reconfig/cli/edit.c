#include "reconfig/cli/edit.h"

#include "core/address.h"
#include "core/check.h"
#include "reconfig/cli/checks.h"
#include "reconfig/cli/follow.h"
#include "reconfig/cli/forecast.h"
#include "reconfig/cli/founding.h"
#include "reconfig/cli/map_access.h"

#include <stdlib.h>
#include <string.h>

/* Each conflict means that another edit has succeeded. */
enum { ATTEMPT_COUNT_MAX = 100 };

/* Without a map, a view hardly waits for spare hosts, which come last. But only a host that answers gets slots. */
static enum areg_error ask_slow_hosts(struct inquiry *inquiry, struct cluster_view *view)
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

enum exit_code admin_survey(struct admin *admin, struct map **map, struct cluster_view *view)
{
    *view = (struct cluster_view){0};
    enum exit_code code = admin_read_map(admin, map);
    if (!code)
        code = admin_take_view(admin, VIEW_ALL_LIST, view);
    if (!code)
        code = shards_check_access(admin, &view->shards);
    if (!code)
        code = admin_fail(admin, ask_slow_hosts(admin->inquiry, view));
    if (code)
        return code;
    hosts_take_facts(view->hosts, view->host_count);
    if (map_is_founded(*map))
        return EXIT_CODE_OK;
    map_unref(*map);
    *map = NULL;
    return founding_forecast(admin, view, map);
}

enum exit_code admin_complete_founding(struct admin *admin)
{
    struct map *map;
    struct cluster_view view;
    enum exit_code code = admin_survey(admin, &map, &view);
    if (!code && map->serial == 0)
        code = founding_run(admin, map);
    view_drop(&view);
    map_unref(map);
    return code;
}

static bool is_founded(const struct edit *edit)
{
    return edit->base->serial > 0;
}

/* ---------------------------------------------------------------- newcomers */

static enum exit_code complete_newcomer(const struct edit *edit, struct map_host *host)
{
    const struct cluster *cluster = edit->admin->inquiry->cluster;
    const int known = map_host_index(edit->base, &host->id);
    const int first = cluster_host_index(cluster, &host->id);
    if (!host->address[0] && known < 0 && first < 0)
        return call_fail(edit->admin->call, EXIT_CODE_REFUSED, "the address of %s is missing: give %s@tcp://HOST:PORT",
                         host->id.text, host->id.text);
    if (!host->address[0])
        memcpy(host->address, known >= 0 ? edit->base->hosts[known].address : cluster->hosts[first].address,
               sizeof host->address);
    if (!host->rack[0] && known < 0 && first >= 0)
        memcpy(host->rack, cluster->hosts[first].rack, sizeof host->rack);
    if (host->weight == 0 && known >= 0)
        host->weight = edit->base->hosts[known].weight;
    if (address_scope(host->address) == ADDRESS_LOOPBACK &&
        address_scope(edit->base->hosts[0].address) != ADDRESS_LOOPBACK)
        call_say(edit->admin->call, PROPOSAL_LOCAL_FORMAT, host->id.text, host->address);
    return EXIT_CODE_OK;
}

/* They are asked apart from the view, where an old host may have the same id. */
static enum exit_code ask_newcomers(struct edit *edit, struct host_asked *asked)
{
    struct inquiry *inquiry = edit->admin->inquiry;
    for (unsigned i = 0; i < edit->newcomer_count; i++) {
        struct map_host *host = &edit->newcomers[i];
        *host = edit->named[i];
        const enum exit_code code = complete_newcomer(edit, host);
        if (code)
            return code;
        asked[i] = host_query(&host->id, host->address, DIRECT_AWAITED);
    }
    const enum areg_error error = hosts_ask(inquiry, asked, edit->newcomer_count, inquiry_answer_ns(inquiry));
    for (unsigned i = 0; i < edit->newcomer_count && !error; i++) {
        struct map_host *host = &edit->newcomers[i];
        host->incarnation = host_is_there(&asked[i]) ? asked[i].hello.incarnation : 0;
        host->weight = host->weight ? host->weight : default_weight(edit->base, &edit->view, &asked[i]);
        problems_check_newcomer(&edit->problems, &asked[i], edit->view.list, edit->base->cluster);
    }
    return admin_fail(edit->admin, error);
}

/* ---------------------------------------------------------------- making and checking */

enum exit_code edit_verdict(const struct edit *edit, bool is_made)
{
    return is_made ? EXIT_CODE_OK : call_fail(edit->admin->call, EXIT_CODE_REFUSED, "%s", edit->made.why);
}

static enum exit_code make(struct edit *edit, const struct host_asked *newcomers)
{
    struct map_edit *made = &edit->made;
    if (!map_edit_begin(made, edit->base))
        return admin_fail(edit->admin, AREG_ENOMEM);
    made->is_forced = edit->flags->is_forced;
    for (unsigned i = 0; i < edit->base->host_count; i++) {
        const struct map_host *host = &edit->base->hosts[i];
        char why[PROPOSAL_PROBLEM_BYTES];
        if (!host_is_obstacle(edit->base, i, hosts_find(edit->view.hosts, edit->view.host_count, &host->id), why))
            continue;
        host_set_add(&edit->outlook.lost, i);
        if (!hosts_find(newcomers, edit->newcomer_count, &host->id))
            host_set_add(&made->down, i);
    }
    map_sign(made->map, edit->flags->reason ? edit->flags->reason : "");
    if (edit->flags->rate)
        made->map->bytes_per_s = edit->flags->bytes_per_s;
    const enum exit_code code = edit->make(edit);
    for (unsigned i = 0; i < edit->view.shards.count && !code; i++)
        if (edit->view.shards.at[i].has_current && !edit->view.shards.at[i].has_pending)
            map_edit_leave_in_place(made, &edit->view.shards.at[i].current);
    return code ? code : edit_verdict(edit, map_edit_finish(made));
}

/* A newcomer that has failed its check would fail those of apply, too. */
static enum exit_code check_as_apply(struct edit *edit)
{
    struct problems problems;
    struct shards *shards = &edit->view.shards;
    enum exit_code code = proposal_of_map(edit->admin, shards, edit->base, edit->made.map, &edit->proposal);
    edit->proposal.is_forced = edit->flags->is_forced;
    if (code || edit->problems.count > 0 || edit->proposal.plan_count == 0)
        return code;
    code = proposal_check(edit->admin, shards, &edit->proposal, &problems);
    if (!code && problems.count == 0)
        forecast_reach(edit->admin, shards, &edit->proposal, &problems);
    edit->problems = problems;
    return code;
}

/* Another admin may have deleted the pool meanwhile, and created one with its name. */
static enum exit_code check_pool(struct edit *edit)
{
    const struct map_pool *pool = edit->pool_name ? map_pool_named(edit->base, edit->pool_name) : NULL;
    const uint32_t end = pool ? pool->pool.shard_first + pool->pool.shard_count : 0;
    if (edit->is_repeated && end != 0 && end != edit->pool_end)
        return call_fail(edit->admin->call, EXIT_CODE_CONFLICT,
                         "another command has created pool %s meanwhile; nothing was changed", edit->pool_name);
    edit->pool_end = end;
    return EXIT_CODE_OK;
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
        code = check_pool(edit);
    if (!code)
        code = ask_newcomers(edit, newcomers);
    if (!code)
        code = make(edit, newcomers);
    if (!code && edit->is_apply)
        code = check_as_apply(edit);
    if (!code && !is_founded(edit))
        founding_check(&edit->view, &edit->problems);
    if (!code) {
        struct outlook *outlook = &edit->outlook;
        outlook->inquiry = admin->inquiry;
        outlook->before = edit->base;
        outlook->after = edit->made.map;
        outlook->is_forced = edit->flags->is_forced;
        code = admin_fail(admin, outlook_make(outlook, &edit->view, newcomers, edit->newcomer_count, &edit->problems));
    }
    hosts_free(newcomers, edit->newcomer_count);
    return code;
}

static void forget(struct edit *edit)
{
    proposal_fini(&edit->proposal);
    map_edit_fini(&edit->made);
    view_drop(&edit->view);
    map_unref(edit->base);
    edit->base = NULL;
    edit->view = (struct cluster_view){0};
    edit->outlook = (struct outlook){0};
    edit->problems = (struct problems){0};
    inquiry_renew(edit->admin->inquiry);
}

/* ---------------------------------------------------------------- showing and writing */

static void begin_json(const struct edit *edit)
{
    fputs("{\"v\":1,", stdout);
    if (edit->is_apply) {
        proposal_print_json(&edit->proposal, stdout);
        putchar(',');
    }
    outlook_print_json(&edit->outlook, stdout);
    putchar(',');
}

static enum exit_code show_plan(struct edit *edit)
{
    struct problems *problems = &edit->problems;
    const enum role role = hosts_role(edit->view.hosts, edit->view.host_count);
    const bool is_kept = edit->keep && problems->code != EXIT_CODE_REFUSED && edit->keep(edit->admin, &edit->proposal);
    const bool is_denied = role != ROLE_OPEN && role < ROLE_ADMIN;
    if (is_denied)
        problems_add(problems, EXIT_CODE_DENIED, "the change needs an admin's key");
    if (edit->admin->call->flags.json) {
        begin_json(edit);
        problems_print_json(problems);
    } else {
        outlook_print(&edit->outlook, stdout);
        problems_print(problems, edit->is_apply ? edit->proposal.id : NULL, is_kept);
    }
    return is_denied ? EXIT_CODE_DENIED : problems->code;
}

static bool has_new_leaver(const struct edit *edit)
{
    for (unsigned i = 0; i < edit->base->host_count; i++)
        if (edit->made.map->hosts[i].is_leaving && !edit->base->hosts[i].is_leaving)
            return true;
    return false;
}

static enum exit_code await_hosts(struct edit *edit, struct map *map)
{
    const struct call *call = edit->admin->call;
    struct follow follow = {
        .admin = edit->admin,
        .shards = &edit->view.shards,
        .map = map,
        .pool_name = edit->pool_name,
        .awaits_hosts = !edit->pool_name || has_new_leaver(edit),
        .register_count = edit->outlook.register_count,
        .sent_bytes = edit->outlook.cost.all.sent_bytes,
    };
    enum exit_code code = follow_init(&follow);
    if (!code && !edit->flags->is_detached)
        follow_wait(&follow);
    if (!code && call->flags.json)
        begin_json(edit);
    if (!code)
        code = follow_report(&follow);
    if (!code && !follow_is_done(&follow))
        call_say(call, "hosts complete the change; to watch it, run: areg-reconfig progress");
    follow_fini(&follow);
    return code;
}

/* `*is_again` asks for another attempt. */
static enum exit_code carry_out(struct edit *edit, bool *is_again)
{
    const struct call *call = edit->admin->call;
    const struct map *edited = edit->made.map;
    const bool creates = edited->next_pool_number != edit->base->next_pool_number;
    const struct map_outcome written = map_access(
        edit->admin,
        (struct map_job_options){.goal = creates ? MAP_CREATE_POOL : MAP_WRITE, .base = edit->base, .edited = edited});
    enum exit_code code = EXIT_CODE_OK;
    *is_again = written.error == AREG_ESTALE && !written.is_written && !edit->is_once;
    if (!written.error && !call->flags.quiet && !call->flags.json)
        outlook_print(&edit->outlook, stderr);
    if (!written.error)
        code = await_hosts(edit, written.map);
    else if (creates && written.is_written)
        code = call_fail_error(call, written.error, "pool %s is not ready: %s; %s", edit->pool_name,
                               written.error == AREG_ESTALE ? "another command has intervened" : written.detail,
                               "see areg-reconfig pool list, and repeat the command if necessary");
    else if (!*is_again)
        code = admin_fail_write(edit->admin, &written);
    map_unref(written.map);
    return code;
}

static enum exit_code attempt(struct edit *edit, bool *is_again)
{
    const struct call *call = edit->admin->call;
    enum exit_code code = prepare(edit);
    if (code)
        return code;
    CHECK(edit->base != NULL);
    const bool has_effect = map_edit_has_effect(&edit->made);
    if (!has_effect && edit->is_apply && !edit->is_repeatable)
        return call_fail(call, EXIT_CODE_REFUSED,
                         "nothing changes: the map already has this change; to wait for it, run: areg-reconfig resume");
    if (edit->is_plan)
        return show_plan(edit);
    code = problems_fail(edit->admin, &edit->problems, "nothing was changed");
    if (code)
        return code;
    if (!has_effect) {
        call_say(call, "the cluster already has this change");
        return await_hosts(edit, edit->base);
    }
    if (is_founded(edit))
        return carry_out(edit, is_again);
    code = founding_run(edit->admin, edit->base);
    *is_again = !code;
    return code;
}

enum exit_code edit_run(struct edit *edit)
{
    for (unsigned i = 0; i < ATTEMPT_COUNT_MAX; i++) {
        bool is_again = false;
        const enum exit_code code = attempt(edit, &is_again);
        forget(edit);
        edit->is_repeated = true;
        if (!is_again)
            return code;
    }
    return admin_fail_write(edit->admin, &(struct map_outcome){.error = AREG_ESTALE});
}
