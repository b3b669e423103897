#include "reconfig/run/recovery/rescue_checks.h"

#include "client/map/job.h"
#include "core/plant.h"
#include "core/text/suggest.h"
#include "reconfig/health/findings.h"
#include "reconfig/run/change/proposal.h"
#include "reconfig/run/status/shard_facts.h"

#include <stdarg.h>
#include <stdio.h>

static enum exit_code refuse(const struct rescue_checks *checks, const struct shard *shard, enum exit_code code,
                             const char *format, ...) __attribute__((format(printf, 4, 5)));
static enum exit_code refuse(const struct rescue_checks *checks, const struct shard *shard, enum exit_code code,
                             const char *format, ...)
{
    char why[2 * CHANGE_WHY_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(why, sizeof why, format, arguments);
    va_end(arguments);
    return admin_fail_with(checks->admin, code, "%s: %s; nothing was changed", shard_name(shard).text, why);
}

/* ---------------------------------------------------------------- names */

/* Whether a selected shard has this host as a member, or shows that an earlier run has replaced or removed it. */
static bool is_known(const struct rescue_checks *checks, const struct host_change *host)
{
    const struct shards *shards = &checks->view->shards;
    if (shards_founded_map(shards) && map_host_index(shards->map, &host->out) >= 0)
        return true;
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++) {
        const struct config *last = shard->has_pending ? &shard->pending : &shard->current;
        const bool is_done = host->kind == HOST_REMOVE
                                 ? checks->change->has_code && code_equal(last->code, checks->change->code)
                                 : shard_count_memberships(shard, &host->in) > 0;
        if (shard->is_selected && (is_done || shard_count_memberships(shard, &host->out) > 0))
            return true;
    }
    return false;
}

static enum exit_code check_names(const struct rescue_checks *checks)
{
    const char *names[HOST_COUNT_MAX + 1] = {0};
    for (unsigned i = 0; i < checks->view->host_count && i < HOST_COUNT_MAX; i++)
        names[i] = checks->view->hosts[i].id.text;
    for (unsigned i = 0; i < checks->change->host_count; i++) {
        const struct host_change *host = &checks->change->hosts[i];
        const char *near = text_suggest(host->out.text, names);
        if (!is_known(checks, host))
            return admin_fail_with(checks->admin, EXIT_CODE_NOT_FOUND, "%s is not a member%s%s%s; nothing was changed",
                                   host->out.text, near ? " (did you mean " : "", near ? near : "", near ? "?)" : "");
    }
    return EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- choosing shards */

static bool has_named_member(const struct rescue_checks *checks, const struct shard *shard)
{
    for (unsigned i = 0; i < checks->change->host_count; i++)
        if (shard_count_memberships(shard, &checks->change->hosts[i].out) > 0)
            return true;
    return false;
}

static void choose(const struct rescue_checks *checks, const struct shard *shard, struct treatment *treatment)
{
    const struct shard_facts facts = shard_facts_of(checks->view, shard, STANDING_GONE);
    const bool gives_up_lost = checks->on_lost != ON_LOST_KEEP;
    treatment->rescue.must_force = checks->may_force && facts.is_restored;
    treatment->must_renew = treatment->rescue.must_force || (gives_up_lost && facts.has_lost && !shard->has_pending);
    treatment->has_named = has_named_member(checks, shard);
    treatment->is_chosen = treatment->must_renew || treatment->has_named || shard->is_guess ||
                           (shard->has_pending && (gives_up_lost || checks->change->host_count == 0));
}

/*
 * Hosts do not report every restore, nor lost values that nobody has read. So if no shard shows a need, a rescue
 * without names takes all of them. One without flags only completes pending changes.
 */
static void choose_all(const struct rescue_checks *checks)
{
    const struct shards *shards = &checks->view->shards;
    bool has_chosen = checks->change->host_count > 0 || (!checks->may_force && checks->on_lost == ON_LOST_KEEP);
    for (unsigned i = 0; i < shards->count; i++) {
        struct treatment *treatment = &checks->treatments[i];
        if (shards->at[i].is_selected)
            choose(checks, &shards->at[i], treatment);
        has_chosen |= checks->may_force
                          ? treatment->rescue.must_force || (treatment->is_chosen && shards->at[i].is_guess)
                          : treatment->is_chosen;
    }
    for (unsigned i = 0; i < shards->count && !has_chosen; i++)
        checks->treatments[i] = (struct treatment){
            .is_chosen = shards->at[i].is_selected, .must_renew = true, .rescue.must_force = checks->may_force};
}

/* ---------------------------------------------------------------- checking one shard */

static enum exit_code check_members(const struct rescue_checks *checks, const struct shard *shard,
                                    const struct config_facts *facts)
{
    for (unsigned i = 0; facts->config && i < facts->config->member_count; i++) {
        const struct host_id *id = &facts->config->members[i].id;
        const struct host_asked *host = hosts_find(checks->view->hosts, checks->view->host_count, id);
        const enum member_state state = member_state(facts->config, i, host);
        const bool is_survivor = voters_has(remedy_survivors(facts), i);
        const bool stays = !shard->has_pending || config_member_index(&shard->pending, id) >= 0;
        const char *successor = state == MEMBER_SILENT ? id->text : "NEW@ADDRESS";
        char text[STATE_TEXT_BYTES];
        if (state == MEMBER_TOO_OLD)
            return refuse(checks, shard, EXIT_CODE_VERSION, "%s " LEVEL_TOO_OLD_TEXT ", and may have its data",
                          id->text);
        if (state == MEMBER_DENIED)
            return refuse(checks, shard, EXIT_CODE_DENIED,
                          "%s runs, and may have its data (%s): correct the key, or "
                          "stop the host",
                          id->text, findings_state_text(state, host, text));
        if (!is_survivor && !change_takes_out(checks->change, id))
            return refuse(checks, shard, EXIT_CODE_UNAVAILABLE,
                          "every member must serve or be named, and %s is not named (%s): bring it back, or add "
                          "%s%s%s to the command",
                          id->text, findings_state_text(state, host, text), id->text, stays ? "=" : "",
                          stays ? successor : "");
    }
    return EXIT_CODE_OK;
}

static enum exit_code refuse_without_force(const struct rescue_checks *checks, const struct shard *shard,
                                           const struct shard_facts *facts)
{
    if (facts->is_restored)
        return refuse(checks, shard, EXIT_CODE_REFUSED,
                      "it was restored from copies, which lack later writes; to go on without these, add --force");
    const bool is_pending =
        shard->has_pending && !code_is_quorum(shard->pending.code, QUORUM_WRITE, remedy_survivors(&facts->pending));
    const struct config_facts *worst = is_pending ? &facts->pending : &facts->current;
    return refuse(checks, shard, EXIT_CODE_REFUSED,
                  "only %u of the %u members of c%u survive, so acknowledged writes may be missing: bring back more "
                  "hosts, or add --force to go on with what is left",
                  voters_count(remedy_survivors(worst)), worst->config->member_count, worst->config->index);
}

/* A host that is only down may be the shard's last member, also if it is leaving. */
static enum exit_code check_hosts(const struct rescue_checks *checks, const struct shard *shard)
{
    const struct map *map = checks->view->shards.map;
    for (const struct map_host *listed = map->hosts; listed < map->hosts + map->host_count; listed++) {
        const struct host_asked *host = hosts_find(checks->view->hosts, checks->view->host_count, &listed->id);
        if (!(host && host_is_there(host)) && !change_takes_out(checks->change, &listed->id))
            return refuse(checks, shard, EXIT_CODE_UNAVAILABLE,
                          "%s does not answer, and may have its data: bring it back, or add %s to the command",
                          listed->id.text, listed->id.text);
    }
    return EXIT_CODE_OK;
}

/* No member survives. With a map, the shard can be created anew: the map's own from a copy, and others empty. */
static enum exit_code check_lost(struct rescue_checks *checks, const struct shard *shard,
                                 const struct shard_facts *facts)
{
    const bool has_map = map_is_founded(checks->view->shards.map);
    const bool may_recreate =
        has_map && checks->may_force && (shard->shard == MAP_SHARD || checks->on_lost == ON_LOST_DELETE);
    if (!may_recreate && shard->shard == MAP_SHARD)
        return refuse(checks, shard, EXIT_CODE_REFUSED,
                      "no member of the map's shard survives: bring one back, or add --force to go on with the newest "
                      "copy of the map");
    if (!may_recreate) {
        admin_warn(checks->admin, "pool %s, shard %u cannot be rescued: none of its members runs with its data; %s%s",
                   shard->pool->name, shard->shard,
                   has_map ? "to give up its keys, repeat the command with --force --on-lost delete"
                           : "for the next step, run: areg-reconfig status --pool ",
                   has_map ? "" : shard->pool->name);
        checks->hopeless_count++;
        return EXIT_CODE_OK;
    }
    checks->recreated[checks->recreated_count++] = shard->shard;
    const enum exit_code code = check_members(checks, shard, &facts->current);
    return code ? code : check_hosts(checks, shard);
}

static enum exit_code check_shard(struct rescue_checks *checks, const struct shard *shard, struct treatment *treatment)
{
    const struct shard_facts facts = shard_facts_of(checks->view, shard, STANDING_GONE);
    if (shard->is_guess || !(remedy_survivors(&facts.current).bits | remedy_survivors(&facts.pending).bits)) {
        treatment->is_chosen = false;
        return check_lost(checks, shard, &facts);
    }
    enum exit_code code = check_members(checks, shard, &facts.current);
    if (!code)
        code = check_members(checks, shard, &facts.pending);
    if (code)
        return code;
    treatment->uses_force = treatment->rescue.must_force || remedy_needs_force(&facts);
    if (treatment->uses_force && !checks->may_force)
        return refuse_without_force(checks, shard, &facts);
    return EXIT_CODE_OK;
}

enum exit_code rescue_checks_run(struct rescue_checks *checks)
{
    const struct shards *shards = &checks->view->shards;
    checks->may_force |= PLANTED(PLANT_RESCUE_WITHOUT_CONSENT);
    enum exit_code code = check_names(checks);
    if (!code)
        choose_all(checks);
    for (unsigned i = 0; i < shards->count && !code; i++) {
        struct rescue *rescue = &checks->treatments[i].rescue;
        if (!checks->treatments[i].is_chosen)
            continue;
        code = check_shard(checks, &shards->at[i], &checks->treatments[i]);
        if (PLANTED(PLANT_RESCUE_WITHOUT_RENEWAL))
            checks->treatments[i].must_renew = rescue->must_force = false;
        rescue->may_force = checks->may_force;
        rescue->on_lost = checks->on_lost;
        for (unsigned j = 0; j < checks->change->host_count; j++)
            rescue->hosts[rescue->host_count++] = checks->change->hosts[j].out;
    }
    return code;
}
