#include "reconfig/run/change/proposal.h"

#include "core/base/minmax.h"
#include "core/cluster/address.h"
#include "core/cluster/compaction.h"
#include "core/text/units.h"
#include "reconfig/health/balance.h"
#include "reconfig/health/findings.h"
#include "reconfig/run/change/absent_members.h"
#include "reconfig/run/change/copy_room.h"
#include "reconfig/run/map/moves.h"
#include "reconfig/run/recovery/rescue_advice.h"
#include "reconfig/run/security/allow_edit.h"
#include "reconfig/run/starting.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---------------------------------------------------------------- plans */

enum exit_code shard_check_settled(const struct admin *admin, const struct shard *shard)
{
    if (shard->error || !shard->has_current)
        return admin_fail_with(admin, exit_code_of(shard->error ? shard->error : AREG_EUNAVAIL),
                               "%s: cannot read its configuration: %s%s%s; for the next step, run: "
                               "areg-reconfig status",
                               shard_name(shard).text, error_sentence(shard->error), shard->detail[0] ? ": " : "",
                               shard->detail);
    if (shard_has_unfinished_rescue(shard, NULL))
        return admin_fail_with(admin, EXIT_CODE_CONFLICT, "%s: " UNFINISHED_RESCUE_ADVICE, shard_name(shard).text);
    if (shard->has_pending)
        return admin_fail_with(admin, EXIT_CODE_CONFLICT,
                               "%s: the change to c%u is pending; complete it first: areg-reconfig resume",
                               shard_name(shard).text, shard->pending.index);
    return EXIT_CODE_OK;
}

enum exit_code shards_check_settled(const struct admin *admin, const struct shards *shards)
{
    enum exit_code code = EXIT_CODE_OK;
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count && !code; shard++)
        if (shard->is_selected && (shard->error || !shard->has_pending || !config_is_compaction(&shard->pending)))
            code = shard_check_settled(admin, shard);
    return code;
}

/* Check that the selected shards can be changed, and make room for their plans. */
static enum exit_code begin(const struct admin *admin, const struct shards *shards, struct proposal *proposal)
{
    const enum exit_code code = shards_check_settled(admin, shards);
    if (code)
        return code;
    proposal->plans = calloc(shards->count, sizeof *proposal->plans);
    return proposal->plans ? EXIT_CODE_OK : admin_fail(admin, AREG_ENOMEM);
}

/* A member with a loopback address, if other members have network addresses; otherwise NULL. */
static const struct member *find_local(const struct config *config)
{
    const struct member *local = NULL;
    unsigned local_count = 0;
    for (unsigned i = 0; i < config->member_count; i++)
        if (address_scope(config->members[i].address) == ADDRESS_LOOPBACK) {
            local = &config->members[i];
            local_count++;
        }
    return local_count < config->member_count ? local : NULL;
}

/* Mixing loopback and network addresses works on one machine, so it is only a warning. Where it does not work, the
 * reachability check fails before anything is proposed. A cluster that already had such a mix gets no warning. */
static void warn_of_local(const struct admin *admin, const struct plan *plan)
{
    const struct member *local = find_local(&plan->wanted);
    if (local && !find_local(&plan->base))
        admin_say(admin, PROPOSAL_LOCAL_FORMAT, local->id.text, local->address);
}

/* Whether this removal or replacement is for other shards, which may have made it already. A host that no selected
 * shard has is otherwise a typing mistake, and must be refused. */
static bool is_for_others(const struct host_change *host, const struct shards *shards, const struct config *base)
{
    if (host->kind == HOST_ADD || config_member_index(base, &host->out) >= 0)
        return false;
    return shards_select_host(shards, &host->out) ||
           (host->kind != HOST_REMOVE && config_member_index(base, &host->in) < 0 &&
            shards_select_host(shards, &host->in));
}

static void narrow_change(const struct change *change, const struct shards *shards, const struct config *base,
                          struct change *narrowed)
{
    *narrowed = *change;
    narrowed->host_count = 0;
    for (unsigned i = 0; i < change->host_count; i++)
        if (!is_for_others(&change->hosts[i], shards, base))
            narrowed->hosts[narrowed->host_count++] = change->hosts[i];
}

enum exit_code proposal_make(const struct admin *admin, const struct shards *shards, const struct change *change,
                             struct proposal *proposal)
{
    *proposal = (struct proposal){.is_forced = change->is_forced};
    char why[CHANGE_WHY_BYTES];
    if (change_repeats_host(change, why))
        return admin_fail_with(admin, EXIT_CODE_REFUSED, "%s", why);
    const enum exit_code code = begin(admin, shards, proposal);
    if (code)
        return code;
    char first_why[CHANGE_WHY_BYTES] = "";
    for (unsigned i = 0; i < shards->count; i++) {
        const struct shard *shard = &shards->at[i];
        struct plan *plan = &proposal->plans[proposal->plan_count];
        if (!shard->is_selected)
            continue;
        plan->base = shard->current;
        struct change narrowed;
        narrow_change(change, shards, &shard->current, &narrowed);
        struct config moved = shard->current;
        if (!moves_apply(admin, &moved))
            narrowed.move_count = 0;
        const enum change_verdict verdict =
            change_apply(&narrowed, &moved, admin->inquiry->cluster, &plan->wanted, &plan->renewed, why);
        if (verdict == CHANGE_REFUSED)
            return admin_fail_with(admin, EXIT_CODE_REFUSED, "%s: %s", shard_name(shard).text, why);
        if (verdict == CHANGE_NOTHING && !first_why[0])
            snprintf(first_why, sizeof first_why, "%s", why);
        if (verdict == CHANGE_POSSIBLE) {
            plan_settle(plan);
            proposal->plan_count++;
        }
    }
    if (proposal->plan_count == 0 && change->move_count > 0)
        return EXIT_CODE_OK; /* An earlier run has done it all. */
    if (proposal->plan_count == 0)
        return admin_fail_with(admin, EXIT_CODE_REFUSED, "nothing changes: %s", first_why);
    warn_of_local(admin, &proposal->plans[0]);
    plan_id_print(proposal->plans, proposal->plan_count, proposal->id);
    return EXIT_CODE_OK;
}

enum exit_code proposal_of_map(const struct admin *admin, const struct shards *shards, const struct map *before,
                               const struct map *after, struct proposal *proposal)
{
    *proposal = (struct proposal){.is_of_map = true, .plans = calloc(shards->count, sizeof *proposal->plans)};
    if (!proposal->plans)
        return admin_fail(admin, AREG_ENOMEM);
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++) {
        struct plan *plan = &proposal->plans[proposal->plan_count];
        if (!shard->is_selected || shard->shard == MAP_SHARD)
            continue;
        if (shard->error || !shard->has_current)
            return shard_check_settled(admin, shard);
        plan->base = shard->current;
        proposal->plan_count += plan_of_map(plan, before, after);
    }
    plan_id_print(proposal->plans, proposal->plan_count, proposal->id);
    plan_id_add_hosts(proposal->plans, proposal->plan_count, before, after, proposal->id);
    return EXIT_CODE_OK;
}

void proposal_fini(struct proposal *proposal)
{
    hosts_free(proposal->hosts, proposal->host_count);
    free(proposal->plans);
    *proposal = (struct proposal){0};
}

void proposal_sign(struct proposal *proposal, const char *author, const char *reason, uint64_t time_ns)
{
    for (unsigned i = 0; i < proposal->plan_count; i++) {
        struct config *wanted = &proposal->plans[i].wanted;
        wanted->time_ns = time_ns;
        snprintf(wanted->author, sizeof wanted->author, "%s", author);
        snprintf(wanted->reason, sizeof wanted->reason, "%s", reason);
    }
}

/* ---------------------------------------------------------------- undo */

/* Plan a successor of `plan->base` with the members, code and delta of `before`. */
static void plan_return(struct plan *plan, const struct config *before)
{
    plan->wanted = *before;
    plan->wanted.index = plan->base.index + 1;
    plan->wanted.parent = plan->base.id;
    for (unsigned i = 0; i < before->member_count; i++)
        plan->wanted.members[i].incarnation = 0;
    plan->renewed = (struct voters){0};
    plan_settle(plan);
}

enum exit_code proposal_undo(const struct admin *admin, const struct earlier_configs *earlier, bool is_forced,
                             struct proposal *proposal)
{
    const struct shards *shards = earlier->shards;
    *proposal = (struct proposal){.is_forced = is_forced};
    const enum exit_code code = begin(admin, shards, proposal);
    if (code)
        return code;
    /* All configurations made by one change have the same timestamp. */
    uint64_t last_ns = 0;
    struct config made;
    struct config before;
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++)
        if (shard->is_selected) {
            earlier_configs_last_change(earlier, admin, shard, &made, &before);
            last_ns = u64_max(last_ns, made.time_ns);
        }
    for (unsigned i = 0; i < shards->count; i++) {
        const struct shard *shard = &shards->at[i];
        struct plan *plan = &proposal->plans[proposal->plan_count];
        if (!shard->is_selected)
            continue;
        const bool is_known = earlier_configs_last_change(earlier, admin, shard, &made, &before);
        if (made.index == 0 || made.time_ns != last_ns)
            continue;
        if (!is_known)
            return admin_fail_with(
                admin, EXIT_CODE_NOT_FOUND,
                "%s: the previous configuration, c%u, is not recorded on this machine, "
                "nor on the hosts that answered; describe the change instead: areg-reconfig apply CHANGE",
                shard_name(shard).text, made.index - 1);
        if (shard->current.kind != before.kind)
            return admin_fail_with(admin, EXIT_CODE_REFUSED,
                                   "%s: the switch to a %s pool cannot be undone; to change its hosts "
                                   "or its code, use: areg-reconfig apply CHANGE",
                                   shard_name(shard).text, pool_kind_name(shard->current.kind));
        plan->base = shard->current;
        plan_return(plan, &before);
        proposal->plan_count++;
    }
    if (proposal->plan_count == 0)
        return admin_fail_with(admin, EXIT_CODE_NOT_FOUND, "nothing to undo: no configuration has been changed yet");
    plan_id_print(proposal->plans, proposal->plan_count, proposal->id);
    return EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- checks */

void problems_add(struct problems *problems, enum exit_code code, const char *format, ...)
{
    if (problems->code != EXIT_CODE_REFUSED)
        problems->code = code;
    if (problems->count == PROPOSAL_PROBLEM_COUNT_MAX)
        return;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(problems->texts[problems->count++], PROPOSAL_PROBLEM_BYTES, format, arguments);
    va_end(arguments);
}

enum exit_code problems_fail(const struct admin *admin, const struct problems *problems, const char *consequence)
{
    if (problems->count == 0)
        return EXIT_CODE_OK;
    for (unsigned i = 1; i < problems->count; i++)
        admin_warn(admin, "%s", problems->texts[i]);
    return admin_fail_with(admin, problems->code, "%s; %s", problems->texts[0], consequence);
}

/* Check that the other hosts would admit a member, and we can connect to it. `list` is NULL if we may not read it. */
static bool check_access(const struct host_asked *host, const struct allow_list *list, struct problems *problems)
{
    const char *id = host->id.text;
    struct public_key key;
    const bool has_key = host_is_proved(host) && host_key(host, &key);
    const bool is_unlisted = list && list->closing.is_closed && !allow_has_host(list, &host->id, has_key ? &key : NULL);
    problems->lacks_key |= is_unlisted || host->denial == DENIAL_HOST_UNTRUSTED;
    if (host->is_too_old)
        problems_check_releases(problems, host, 1);
    else if (host->denial == DENIAL_HOST_OPEN)
        problems_add(problems, EXIT_CODE_REFUSED,
                     "%s has no key: make one with areg-reconfig keygen %s, list it with allow add --role host, and "
                     "start the host with security.secret",
                     id, id);
    else if (host->denial == DENIAL_HOST_UNTRUSTED || (is_unlisted && (has_key || !host->is_up)))
        problems_add(problems, EXIT_CODE_REFUSED,
                     "%s is not on the allow-list: add its key with areg-reconfig allow add %s KEY --role host", id,
                     id);
    else if (host->denial)
        problems_add(problems, EXIT_CODE_DENIED, "%s denies access: %s", id, denial_sentence(host->denial));
    else
        return true;
    return false;
}

/* Check that the host that has answered is the expected one. */
static bool check_identity(const struct host_asked *host, struct config_id cluster, struct problems *problems)
{
    if (!host_is_there(host))
        problems_add(problems, EXIT_CODE_UNAVAILABLE, "the host at %s is %s, not %s", host->address,
                     host->hello.host.text, host->id.text);
    else if (host_is_foreign(host, cluster))
        problems_add(problems, EXIT_CODE_REFUSED,
                     "%s was started from another cluster file: check its address, %s. If no other cluster uses it, "
                     "start it with an empty directory and this cluster's file, or --join",
                     host->id.text, host->address);
    else
        return true;
    return false;
}

void problems_check_newcomer(struct problems *problems, const struct host_asked *host, const struct allow_list *list,
                             struct config_id cluster)
{
    const char *id = host->id.text;
    if (!check_access(host, list, problems) || (host->is_up && !check_identity(host, cluster, problems)))
        return;
    if (!host->is_up)
        problems_add(problems, EXIT_CODE_UNAVAILABLE, "%s does not answer at %s: start it there, with --join", id,
                     host->address);
    else if (host->status.is_fenced)
        problems_add(problems, EXIT_CODE_REFUSED,
                     "%s is fenced, and cannot be a member: start it with an empty directory, and repeat the command",
                     id);
    else if (host_has_lost_files(host))
        problems_add(problems, EXIT_CODE_REFUSED,
                     "files of %s were deleted or replaced: restart it once it has no slots, and repeat the command",
                     id);
}

#define RESCUE_ADVICE "if too many hosts are lost, use areg-reconfig rescue (status shows the command)"

/* Check that a host can be a member of the new configuration. Adds at most one problem, and returns false then. */
static bool check_member(const struct plan *plan, unsigned position, const struct host_asked *host,
                         struct problems *problems)
{
    const struct member *member = &plan->wanted.members[position];
    const int before = voters_has(plan->renewed, position) ? -1 : config_member_index(&plan->base, &member->id);
    const bool is_silent = before >= 0 && member_state(&plan->base, (unsigned)before, host) == MEMBER_SILENT;
    const char *if_down = problems->needs_rescue ? "; " RESCUE_ADVICE : "; remove or replace it in the same change";
    if (!host->is_up) {
        problems_add(problems, EXIT_CODE_UNAVAILABLE, "%s does not answer at %s: all members must be up%s",
                     member->id.text, member->address, before >= 0 ? if_down : "");
    } else if (!check_identity(host, plan->base.cluster, problems)) {
        return false;
    } else if (host->status.is_fenced && problems->needs_rescue) {
        problems_add(problems, EXIT_CODE_REFUSED, "%s is fenced; for the next step, run: areg-reconfig status",
                     member->id.text);
    } else if (host->status.is_fenced) {
        problems_add(problems, EXIT_CODE_REFUSED,
                     "%s is fenced, and cannot be a member: put another host in its place, or start it with an empty "
                     "directory and add to this change: replace %s %s",
                     member->id.text, member->id.text, member->id.text);
    } else if (is_silent && problems->needs_rescue) {
        problems_add(problems, EXIT_CODE_REFUSED,
                     "%s is not serving c%u: its data is gone, or it is still starting; " RESCUE_ADVICE,
                     member->id.text, plan->base.index);
    } else if (is_silent) {
        problems_add(problems, EXIT_CODE_REFUSED,
                     "%s is not serving c%u: its data is gone (then add to this change: replace %s %s), or it is still "
                     "starting",
                     member->id.text, plan->base.index, member->id.text, member->id.text);
    } else {
        return true;
    }
    return false;
}

void problems_check_releases(struct problems *problems, const struct host_asked *hosts, unsigned host_count)
{
    for (const struct host_asked *host = hosts; host < hosts + host_count; host++)
        if (host->is_too_old)
            problems_add(problems, EXIT_CODE_VERSION, "%s " LEVEL_TOO_OLD_TEXT, host->id.text);
}

/* An estimate of what the shard's tombstones take on each member. */
static double tombstones_bytes(const struct shard *shard, const struct host_asked *hosts, unsigned host_count)
{
    const struct shard_share share = shard_share(shard, hosts, host_count);
    const double record_bytes = share.used_bytes - share.fragment_bytes;
    return share.register_count > 0 && record_bytes > 0 ? record_bytes * share.tombstone_count / share.register_count
                                                        : 0;
}

/*
 * Whether the host only compacts in this proposal, and has room for that. If it does, both figures are corrected. A
 * compaction copies the records of the values. It may exceed the quota, and use half of the disk's reserve.
 */
static bool tombstones_can_drop(const struct proposal *proposal, const struct host_asked *host, double *needed_bytes,
                                uint64_t *room_bytes)
{
    const struct host_status *status = &host->status;
    for (const struct plan *plan = proposal->plans; plan < proposal->plans + proposal->plan_count; plan++) {
        const int position = config_member_index(&plan->wanted, &host->id);
        if (position >= 0 &&
            !(plan->wanted.kind >= POOL_TRANSACTIONAL && voters_has(plan->keeping, (unsigned)position)))
            return false;
    }
    if (!status->tombstone_count.is_known || !status->disk_free_bytes.is_known || status->register_count.value == 0)
        return false;
    *needed_bytes *= 1 - (double)status->tombstone_count.value / (double)status->register_count.value;
    *room_bytes = u64_max(*room_bytes, status->disk_free_bytes.value / 2);
    return *needed_bytes <= (double)*room_bytes;
}

/*
 * Until the last step, every member holds its registers of both configurations. A member that keeps its fragments
 * shares the large ones, and so needs only a second copy of its index.
 */
static bool check_room(const struct proposal *proposal, const struct host_asked *host, struct problems *problems)
{
    const bool can_share = host->membership_count > 0;
    double needed_bytes = 0;
    for (unsigned i = 0; i < proposal->plan_count; i++) {
        const struct plan *plan = &proposal->plans[i];
        const int position = config_member_index(&plan->wanted, &host->id);
        if (position >= 0 && can_share && voters_has(plan->keeping, (unsigned)position))
            needed_bytes += (double)host->status.index_bytes.value / host->membership_count;
        else if (position >= 0 && voters_has(code_holders(plan->wanted.code), (unsigned)position))
            needed_bytes += plan_wanted_holder_bytes(plan);
    }
    uint64_t room_bytes = host->status.free_bytes.value;
    char needed[UNITS_TEXT_BYTES];
    char room[UNITS_TEXT_BYTES];
    if (proposal->is_forced || !host->status.free_bytes.is_known || needed_bytes <= (double)room_bytes ||
        tombstones_can_drop(proposal, host, &needed_bytes, &room_bytes))
        return true;
    problems_add(problems, EXIT_CODE_REFUSED,
                 "%s has %s of free space, but needs about %s; delete values, or raise its quota "
                 "(with --force, the change waits for that space)",
                 host->id.text, units_print_bytes(room_bytes, room), units_print_bytes((uint64_t)needed_bytes, needed));
    return false;
}

/* A rebuild needs only a quorum with room. A full member that stays catches up when it has dropped the old records. */
static void check_rooms(const struct proposal *proposal, const struct host_asked *hosts, unsigned host_count,
                        struct problems *problems)
{
    struct problems found = *problems;
    struct host_set full = {0};
    for (unsigned i = 0; i < host_count && i < HOST_COUNT_MAX; i++)
        if (!check_room(proposal, &hosts[i], &found))
            host_set_add(&full, i);
    for (const struct plan *plan = proposal->plans; plan < proposal->plans + proposal->plan_count; plan++) {
        struct voters missing = plan->absent;
        for (unsigned i = 0; i < host_count && i < HOST_COUNT_MAX; i++) {
            const int position = host_set_has(&full, i) ? config_member_index(&plan->wanted, &hosts[i].id) : -1;
            if (position >= 0)
                voters_add(&missing, (unsigned)position);
        }
        if (missing.bits && (proposal->is_rescue || !absent_members_may_be(plan, missing, hosts, host_count)))
            *problems = found;
    }
}

/* Members without their data answer greetings, so the change would be decided, and then never finish. Those that are
 * down are left to the check of reach.h, which waits for them. */
static bool check_sources(const struct shards *shards, const struct config *base, const struct host_asked *hosts,
                          unsigned host_count, struct problems *problems)
{
    struct voters sources = voters_all(base->member_count);
    const struct member *idle = NULL;
    for (unsigned i = 0; i < base->member_count; i++) {
        const struct host_asked *host = hosts_find(hosts, host_count, &base->members[i].id);
        if (host->is_up && member_state(base, i, host) != MEMBER_UP) {
            voters_remove(&sources, i);
            idle = &base->members[i];
        }
    }
    if (!idle || code_is_quorum(base->code, QUORUM_READ, sources))
        return true;
    problems_add(problems, EXIT_CODE_UNAVAILABLE,
                 "pool %s, shard %u: at most %u of %u members serve c%u, too few to move the registers; start %s or "
                 "another one with its data; " RESCUE_ADVICE,
                 shards_find(shards, base->shard)->pool->name, base->shard, voters_count(sources), base->member_count,
                 base->index, idle->id.text);
    return false;
}

static bool has_serving_quorum(const struct config *base, const struct host_asked *hosts, unsigned host_count)
{
    struct voters serving = {0};
    for (unsigned i = 0; i < base->member_count; i++)
        if (member_state(base, i, hosts_find(hosts, host_count, &base->members[i].id)) == MEMBER_UP)
            voters_add(&serving, i);
    return code_is_quorum(base->code, QUORUM_READ, serving);
}

/* Give each host a probe for every current configuration of which it is a member. False: out of memory. */
static bool add_probes(const struct proposal *proposal, struct host_asked *hosts, unsigned host_count)
{
    for (unsigned i = 0; i < host_count; i++)
        for (const struct plan *plan = proposal->plans; plan < proposal->plans + proposal->plan_count; plan++)
            if (config_member_index(&plan->base, &hosts[i].id) >= 0 && !host_probe_add(&hosts[i], &plan->base))
                return false;
    return true;
}

/* List the hosts to query: first the members of the new configurations, at their new addresses, then those that
 * leave. */
static struct host_asked *list_hosts(const struct proposal *proposal, unsigned *host_count)
{
    *host_count = 0;
    struct host_asked *hosts = calloc((size_t)proposal->plan_count * 2 * MEMBER_COUNT_MAX, sizeof *hosts);
    for (unsigned pass = 0; pass < 2 && hosts; pass++) {
        for (unsigned i = 0; i < proposal->plan_count; i++) {
            const struct config *config = pass == 0 ? &proposal->plans[i].wanted : &proposal->plans[i].base;
            for (unsigned j = 0; j < config->member_count; j++) {
                const struct member *member = &config->members[j];
                if (hosts_find(hosts, *host_count, &member->id))
                    continue;
                /* Every member of a new configuration must answer. */
                hosts[*host_count] =
                    host_query(&member->id, member->address, pass == 0 ? DIRECT_AWAITED : DIRECT_USUAL);
                hosts[*host_count].may_be_starting =
                    pass == 0 && !proposal->is_of_map && voters_has(proposal->plans[i].coming, j);
                hosts[(*host_count)++].asks_list = true;
            }
        }
    }
    return hosts;
}

static void check_host(const struct proposal *proposal, const struct host_asked *host, const struct allow_list *list,
                       struct problems *problems)
{
    for (unsigned i = 0; i < proposal->plan_count; i++) {
        const int position = config_member_index(&proposal->plans[i].wanted, &host->id);
        if (position >= 0 && voters_has(proposal->plans[i].absent, (unsigned)position))
            continue;
        if (position >= 0 && !check_access(host, list, problems))
            return;
        if (position >= 0 && !check_member(&proposal->plans[i], (unsigned)position, host, problems))
            return;
    }
}

/* A host that replaces itself at another address keeps its fragments, unless it has answered without them. */
static void note_moves(struct plan *plan, const struct host_asked *hosts, unsigned host_count)
{
    for (unsigned i = 0; i < plan->wanted.member_count; i++) {
        const struct host_asked *host = hosts_find(hosts, host_count, &plan->wanted.members[i].id);
        const int before = config_member_index(&plan->base, &host->id);
        if (plan_moves(plan, i) && (!host->is_up || member_state(&plan->base, (unsigned)before, host) == MEMBER_UP))
            voters_remove(&plan->renewed, i);
    }
    plan_settle(plan);
    for (unsigned i = 0; i < plan->base.member_count; i++) {
        const struct host_asked *host = hosts_find(hosts, host_count, &plan->base.members[i].id);
        plan->is_leaver_down |= voters_has(plan->leaving, i) && member_state(&plan->base, i, host) != MEMBER_UP;
    }
}

/* Only a forced rescue raises the tags of a restored shard. After any other change, status no longer asks for it. */
static void warn_of_restore(const struct admin *admin, const struct proposal *proposal)
{
    for (const struct plan *plan = proposal->plans; plan < proposal->plans + proposal->plan_count; plan++)
        for (unsigned i = 0; i < plan->base.member_count; i++)
            if (host_is_restored(hosts_find(proposal->hosts, proposal->host_count, &plan->base.members[i].id),
                                 &plan->base)) {
                admin_warn(admin,
                           "warning: some shards were restored from copies, so tokens of locks and queues may repeat; "
                           "after this change, run: areg-reconfig rescue --force%s%s",
                           admin->inquiry->pool ? " --pool " : "",
                           admin->inquiry->pool ? admin->inquiry->pool->name : "");
                return;
            }
}

/* Estimate the data in each planned shard and the total number of registers, from the hosts' status. */
static void estimate_sizes(const struct shards *shards, const struct host_asked *hosts, unsigned host_count,
                           struct proposal *proposal)
{
    proposal->register_count = 0;
    for (unsigned i = 0; i < proposal->plan_count; i++) {
        struct plan *plan = &proposal->plans[i];
        const struct shard *shard = shards_find(shards, plan->base.shard);
        const struct shard_share share = shard_share(shard, hosts, host_count);
        plan->data_bytes = share.fragment_bytes * plan->base.code.k;
        const double entry_count = share.entry_count;
        const double mean_bytes = entry_count > 0 ? plan->data_bytes / entry_count + 0.5 : 0;
        proposal->register_count += share.register_count;
        plan->value_bytes = mean_bytes < AREG_VALUE_BYTES_MAX ? (uint64_t)mean_bytes : AREG_VALUE_BYTES_MAX;
        plan->holder_bytes = share.used_bytes;
        if (plan->wanted.kind >= POOL_TRANSACTIONAL)
            plan->holder_bytes -= tombstones_bytes(shard, hosts, host_count);
    }
}

enum exit_code proposal_check(struct admin *admin, const struct shards *shards, struct proposal *proposal,
                              struct problems *problems)
{
    *problems = (struct problems){.code = EXIT_CODE_OK};
    unsigned host_count;
    struct host_asked *hosts = list_hosts(proposal, &host_count);
    struct allow_list *list = NULL;
    enum areg_error error = hosts && add_probes(proposal, hosts, host_count)
                                ? hosts_ask(admin->inquiry, hosts, host_count, inquiry_answer_ns(admin->inquiry))
                                : AREG_ENOMEM;
    if (!error)
        error = starting_await(admin, hosts, host_count);
    if (!error)
        error = hosts_merge_lists(hosts, host_count, &list);
    if (!error) {
        shards_count_memberships(shards, hosts, host_count);
        estimate_sizes(shards, hosts, host_count, proposal);
        moves_check(admin, shards, proposal, list, problems);
        for (unsigned i = 0; i < proposal->plan_count && !proposal->is_rescue; i++)
            problems->needs_rescue |= !has_serving_quorum(&proposal->plans[i].base, hosts, host_count);
        for (unsigned i = 0; i < proposal->plan_count && !proposal->is_rescue && !problems->needs_rescue; i++)
            proposal->plans[i].absent = absent_members(&proposal->plans[i], hosts, host_count);
        for (unsigned i = 0; i < host_count; i++)
            check_host(proposal, &hosts[i], list, problems);
        for (unsigned i = 0; i < proposal->plan_count; i++)
            note_moves(&proposal->plans[i], hosts, host_count);
        if (!proposal->is_of_map)
            check_rooms(proposal, hosts, host_count, problems);
        for (unsigned i = 0; i < proposal->plan_count && !proposal->is_rescue; i++)
            if (!check_sources(shards, &proposal->plans[i].base, hosts, host_count, problems))
                break;
    }
    proposal->hosts = hosts;
    proposal->host_count = host_count;
    if (!error && problems->count == 0 && !proposal->is_of_map)
        absent_members_tell(admin, proposal);
    if (!error && !proposal->is_rescue)
        warn_of_restore(admin, proposal);
    const bool checks_copies = !error && !proposal->is_of_map && problems->count == 0;
    for (unsigned i = 0; i < host_count && checks_copies; i++)
        copy_room_plan(admin, shards, proposal, &hosts[i], problems);
    allow_unref(list);
    return admin_fail(admin, error);
}

void proposal_hand_over_history(const struct admin *admin, const struct shards *shards, const struct proposal *proposal)
{
    const struct config *next[MAP_SHARD_COUNT_MAX + 1];
    for (unsigned i = 0; i < proposal->plan_count; i++)
        next[i] = &proposal->plans[i].wanted;
    earlier_configs_hand_over(admin, shards, next, proposal->plan_count, proposal->hosts, proposal->host_count);
}

struct voters proposal_discarded(const struct shards *shards, const struct proposal *proposal, const struct plan *plan)
{
    struct voters discarded = plan->leaving;
    for (unsigned i = 0; i < plan->base.member_count; i++) {
        const struct host_id *id = &plan->base.members[i].id;
        unsigned next = 0; /* the plan of this shard or a later one */
        for (unsigned j = 0; j < shards->count && voters_has(discarded, i); j++) {
            const struct shard *shard = &shards->at[j];
            const struct config *after = shard->has_current ? &shard->current : NULL;
            if (next < proposal->plan_count && proposal->plans[next].wanted.shard == shard->shard)
                after = &proposal->plans[next++].wanted;
            const bool is_pending = shard->has_pending && config_member_index(&shard->pending, id) >= 0;
            if (!after || config_member_index(after, id) >= 0 || is_pending)
                voters_remove(&discarded, i);
        }
    }
    return discarded;
}
