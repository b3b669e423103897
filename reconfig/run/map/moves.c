#include "reconfig/run/map/moves.h"

#include "client/engine/moved.h"
#include "core/cluster/compaction.h"
#include "core/level.h"
#include "core/text/append.h"
#include "reconfig/run/change/report.h"
#include "reconfig/run/change/verdict.h"
#include "reconfig/run/starting.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The pause between two queries of hosts that are still starting. */
#define AGAIN_NS UINT64_C(100000000)

bool moves_apply(const struct admin *admin, struct config *config)
{
    bool has_moved = false;
    for (unsigned i = 0; i < config->member_count && admin->inquiry->port; i++) {
        struct member *member = &config->members[i];
        const char *address = client_address_of(admin->inquiry->port->engine, &member->id, member->address);
        if (strcmp(address, member->address) == 0)
            continue;
        snprintf(member->address, sizeof member->address, "%s", address);
        has_moved = true;
    }
    return has_moved;
}

/* ---------------------------------------------------------------- checks of the hosts */

/* The first host that still waits for other members, or NULL. */
static const struct host_asked *find_waiting(const struct host_asked *hosts, unsigned host_count)
{
    for (unsigned i = 0; i < host_count; i++)
        if (hosts[i].status.is_waiting)
            return &hosts[i];
    return NULL;
}

/* A host that has just started needs a moment to hear the others. */
static enum areg_error ask_hosts(const struct admin *admin, const struct moved *moved, struct host_asked *hosts)
{
    const uint64_t until_ns = inquiry_polling_end_ns(admin->inquiry, UINT64_MAX);
    for (;;) {
        for (unsigned i = 0; i < moved->count; i++)
            hosts[i] = host_query(&moved->hosts[i].id, moved->hosts[i].address, DIRECT_AWAITED);
        const enum areg_error error = starting_ask(admin, hosts, moved->count);
        if (error || !find_waiting(hosts, moved->count) || port_now_ns(admin->inquiry->port) >= until_ns ||
            inquiry_is_interrupted(admin->inquiry))
            return error;
        hosts_fini(hosts, moved->count);
        inquiry_pause(admin->inquiry, AGAIN_NS);
    }
}

/* The incarnation is checked with the plans, like that of every member. */
static enum exit_code check_host(const struct admin *admin, const struct host_asked *host)
{
    const char *id = host->id.text;
    if (host->denial)
        return admin_fail_with(admin, EXIT_CODE_DENIED, "%s at %s: %s; nothing was changed", id, host->address,
                               denial_sentence(host->denial));
    if (host->is_too_old)
        return admin_fail_with(admin, EXIT_CODE_VERSION, "%s " LEVEL_TOO_OLD_TEXT "; nothing was changed", id);
    if (!host->is_up)
        return admin_fail_with(admin, EXIT_CODE_UNAVAILABLE,
                               "%s does not answer at %s; nothing was changed. Start it with --listen %s", id,
                               host->address, host->address);
    if (!host_is_there(host))
        return admin_fail_with(admin, EXIT_CODE_UNAVAILABLE, "the host at %s is %s, not %s; nothing was changed",
                               host->address, host->hello.host.text, id);
    if (host_is_foreign(host, admin->inquiry->cluster->digest))
        return admin_fail_with(admin, EXIT_CODE_REFUSED,
                               "the host at %s was started from another cluster file; nothing was changed",
                               host->address);
    return EXIT_CODE_OK;
}

static enum exit_code check_and_look(struct admin *admin, const struct change *change, const struct moved *moved,
                                     struct host_asked *hosts, struct shards *shards)
{
    enum exit_code code = admin_fail(admin, ask_hosts(admin, moved, hosts));
    for (unsigned i = 0; i < moved->count && !code; i++)
        code = check_host(admin, &hosts[i]);
    const struct host_asked *waiting = find_waiting(hosts, moved->count);
    if (!code && waiting) {
        code = admin_fail_with(admin, EXIT_CODE_UNAVAILABLE,
                               "%s cannot reach enough other members; nothing was changed", waiting->id.text);
        moves_advise(admin, change, code);
    }
    if (!code)
        code = admin_look(admin, shards);
    for (unsigned i = 0; i < moved->count && !code && shards->unknown_count == 0; i++)
        if (!shards_have_host(shards, &hosts[i].id))
            code = admin_fail_with(admin, EXIT_CODE_NOT_FOUND, "%s is not a member of any shard; nothing was changed",
                                   hosts[i].id.text);
    return code;
}

static enum exit_code open_with(struct admin *admin, const struct change *change, struct moved *moved)
{
    for (unsigned i = 0; i < change->move_count; i++) {
        const char *problem = moved_add(moved, change->moves[i], strlen(change->moves[i]));
        if (problem)
            return admin_fail_usage(admin, "\"%s\": %s", change->moves[i], problem);
    }
    const enum exit_code code = admin->console->connect(admin);
    if (code)
        return code;
    struct port *port = admin->inquiry->port;
    const bool has_room = client_add_moved(port_lock(port), moved, port_now_ns(port));
    port_unlock(port);
    return has_room ? admin_open(admin) : admin_fail(admin, AREG_ETOOBIG);
}

enum exit_code moves_look(struct admin *admin, const struct change *change, struct shards *shards)
{
    if (change->move_count == 0)
        return admin_look(admin, shards);
    *shards = (struct shards){0};
    struct moved *moved = calloc(1, sizeof *moved);
    struct host_asked *hosts = calloc(change->move_count, sizeof *hosts);
    enum exit_code code = EXIT_CODE_ERROR;
    if (moved && hosts)
        code = open_with(admin, change, moved);
    else
        admin_fail(admin, AREG_ENOMEM);
    if (!code)
        code = check_and_look(admin, change, moved, hosts, shards);
    hosts_free(hosts, hosts ? change->move_count : 0);
    free(moved);
    return code;
}

/* ---------------------------------------------------------------- checks of the plans */

/* Another host that `config` places at the member's address, or NULL. */
static const struct member *find_rival_in(const struct config *config, const struct member *member)
{
    for (const struct member *other = config->members; other < config->members + config->member_count; other++)
        if (!host_id_equal(&other->id, &member->id) && strcmp(other->address, member->address) == 0)
            return other;
    return NULL;
}

static const struct member *find_rival(const struct shards *shards, const struct member *member)
{
    const struct member *rival = NULL;
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count && !rival; shard++) {
        rival = shard->has_current ? find_rival_in(&shard->current, member) : NULL;
        if (!rival && shard->has_pending)
            rival = find_rival_in(&shard->pending, member);
    }
    return rival;
}

/* Whether an earlier plan has the same problem, if any. */
static bool is_checked(const struct proposal *proposal, const struct plan *plan, const struct member *member)
{
    for (const struct plan *earlier = proposal->plans; earlier < plan; earlier++) {
        const int position = config_member_index(&earlier->wanted, &member->id);
        if (position >= 0 && plan_moves(earlier, (unsigned)position))
            return true;
    }
    return false;
}

void moves_check(const struct admin *admin, const struct shards *shards, const struct proposal *proposal,
                 const struct allow_list *list, struct problems *problems)
{
    /* With the old configuration, a client sends a host the fragments of another one, unless the host proves its id. */
    const bool are_ids_proved = list && list->closing.is_closed;
    for (const struct plan *plan = proposal->plans; plan < proposal->plans + proposal->plan_count; plan++)
        for (unsigned i = 0; i < plan->wanted.member_count; i++) {
            const struct member *member = &plan->wanted.members[i];
            const char *id = member->id.text;
            const char *address = client_address_of(admin->inquiry->port->engine, &member->id, NULL);
            if (!address || is_checked(proposal, plan, member))
                continue;
            if (strcmp(address, member->address) != 0) {
                problems_add(problems, EXIT_CODE_REFUSED,
                             "this change places %s at %s, but the setting moved at %s: remove or correct the setting",
                             id, member->address, address);
                return;
            }
            const struct member *rival = plan_moves(plan, i) && !are_ids_proved ? find_rival(shards, member) : NULL;
            if (rival)
                problems_add(problems, EXIT_CODE_REFUSED,
                             "a configuration has %s at %s, so clients would mistake %s for it: start %s at an address "
                             "or port that no member has, and move it there",
                             rival->id.text, address, id, id);
        }
}

/* ---------------------------------------------------------------- before and after the change */

/* The one report of such a console is that of the change that follows. */
static enum exit_code run_silently(struct runs *runs)
{
    runs_run(runs);
    for (const struct run *run = runs->at; run < runs->at + runs->count; run++)
        if (run->error)
            return admin_fail_with(runs->admin, verdict_of(run).code,
                                   "%s: the pending change could not be completed: %s", shard_name(run->shard).text,
                                   run->detail[0] ? run->detail : error_sentence(run->error));
    return EXIT_CODE_OK;
}

enum exit_code moves_finish_pending(struct admin *admin, const struct change *change, struct shards *shards)
{
    struct runs runs;
    enum exit_code code = runs_init(&runs, admin, shards->count);
    for (struct shard *shard = shards->at; shard < shards->at + shards->count && !code; shard++)
        if (shard->is_selected && shard->has_current && shard->has_pending &&
            (change->move_count > 0 || config_is_compaction(&shard->pending)))
            runs_add(&runs, shard, NULL);
    if (runs.count > 0)
        code = admin->takes_one_report ? run_silently(&runs) : runs_complete(shards, &runs, NULL, 0);
    runs_fini(&runs);
    return code;
}

void moves_advise(const struct admin *admin, const struct change *change, enum exit_code code)
{
    char list[CONSOLE_TEXT_BYTES] = "";
    if (change->move_count == 0)
        return;
    const bool is_for_file = code == EXIT_CODE_UNAVAILABLE;
    for (unsigned i = 0; i < change->move_count; i++)
        text_append(list, sizeof list, is_for_file ? "%s \"%s\"" : "%s%s", i > 0 ? "," : "", change->moves[i]);
    if (code == EXIT_CODE_UNAVAILABLE)
        admin_warn(admin,
                   "if too few hosts are left at their old addresses, restart every host with the setting moved = [%s "
                   "]; and repeat this command",
                   list);
    else if (code == EXIT_CODE_UNKNOWN_OUTCOME)
        admin_warn(admin, "to continue, repeat this command. Other commands may need AREG_MOVED='%s'", list);
    else if (code == EXIT_CODE_OK && !admin->inquiry->pool && !admin->takes_one_report)
        admin_say(admin, "give the clients new seeds, and remove the setting moved wherever you have set it");
}
