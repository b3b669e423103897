#include "reconfig/health/health.h"

#include "codec/codec.h"
#include "core/base/minmax.h"
#include "core/plant.h"
#include "reconfig/health/lack.h"

#include <string.h>

/* A member that holds no values stores only where they are. */
enum { RECORD_BYTES = 4096 };
/* However small its quota is, a host needs room for a whole queue. */
enum { NEEDED_BYTES_MIN = AREG_QUEUE_BYTES_MAX };

/** What a judgement is made from. */
struct evidence {
    const struct host_asked *hosts;
    unsigned host_count;
    const struct host_id *stopped;
    unsigned stopped_count;
};

/* ---------------------------------------------------------------- one configuration */

uint64_t health_needed_bytes(struct code code, unsigned member_index, const struct host_asked *host)
{
    if (!voters_has(code_holders(code), member_index))
        return RECORD_BYTES;
    const uint64_t largest_bytes = codec_fragment_bytes(AREG_VALUE_BYTES_MAX, code.k);
    const uint64_t quota_bytes = host->status.quota_bytes.value;
    return quota_bytes ? u64_min(largest_bytes, u64_max(quota_bytes / 2, NEEDED_BYTES_MIN)) : largest_bytes;
}

bool health_is_full(struct code code, unsigned member_index, const struct host_asked *host)
{
    return host->status.free_bytes.is_known &&
           host->status.free_bytes.value < health_needed_bytes(code, member_index, host);
}

/* The host of a member that serves the configuration; otherwise NULL. */
static const struct host_asked *find_serving(const struct evidence *evidence, const struct config *config,
                                             unsigned member_index)
{
    const struct host_id *id = &config->members[member_index].id;
    for (unsigned i = 0; i < evidence->stopped_count; i++)
        if (host_id_equal(id, &evidence->stopped[i]))
            return NULL;
    const struct host_asked *host =
        host_as_member(hosts_find(evidence->hosts, evidence->host_count, id), &config->members[member_index]);
    const enum member_state state = member_state(config, member_index, host);
    const bool is_trusted = (PLANTED(PLANT_STATUS_TRUSTS_HUNG) && state == MEMBER_STALLED) ||
                            (PLANTED(PLANT_STATUS_TRUSTS_EMPTY) && state == MEMBER_SILENT);
    return state == MEMBER_UP || is_trusted ? host : NULL;
}

/*
 * Set members aside, those with the most cuts first, until no cut is left between the others. So one cut costs one
 * member, and so does a member that is cut off from all others.
 */
static struct voters set_aside(const struct voters cuts[MEMBER_COUNT_MAX], unsigned member_count)
{
    struct voters aside = {0};
    for (;;) {
        unsigned worst = 0;
        unsigned worst_count = 0;
        for (unsigned i = 0; i < member_count; i++) {
            const unsigned count = voters_has(aside, i) ? 0 : voters_count(voters_minus(cuts[i], aside));
            worst = count > worst_count ? i : worst;
            worst_count = count > worst_count ? count : worst_count;
        }
        if (worst_count == 0)
            return aside;
        voters_add(&aside, worst);
    }
}

/* A hollow handoff counts against the member whose fragment it stands for. Its holder has its own fragment. */
static void note_lack(struct config_health *health, const struct config *config, unsigned member_index,
                      struct lack lack)
{
    if (code_hands_off(config->code))
        health->flawed = voters_union(health->flawed, lack.hollow);
    if (lack.damaged_count + lack.bad_record_count > 0 || (lack.is_unchecked && config->index >= lack.unchecked_index))
        voters_add(&health->flawed, member_index);
    if (lack.is_catching_up || lack.missing_count > 0)
        voters_add(&health->lacking, member_index);
    if (lack.bad_record_count > 0)
        voters_add(&health->silent, member_index);
    if (lack.lost_count > 0)
        voters_add(&health->losing, member_index);
}

static struct config_health judge_members(const struct evidence *evidence, const struct config *config)
{
    struct config_health health = {0};
    const struct host_asked *serving[MEMBER_COUNT_MAX];
    struct voters cuts[MEMBER_COUNT_MAX] = {0};
    for (unsigned i = 0; i < config->member_count; i++) {
        const struct host_asked *host = serving[i] = find_serving(evidence, config, i);
        if (!host)
            continue;
        voters_add(&health.up, i);
        if (config->shard != MAP_SHARD && health_is_full(config->code, i, host)) /* Full hosts store the map, too. */
            voters_add(&health.full, i);
        if (host_is_restored(host, config))
            voters_add(&health.restored, i);
        if (host_has_lost_files(host) && !PLANTED(PLANT_STATUS_TRUSTS_DELETED))
            voters_add(&health.fileless, i);
        /* Clients with the setting `moved` find the host, as we did. */
        if (!host->new_address && strcmp(host->address, config->members[i].address) != 0)
            voters_add(&health.moved, i);
        note_lack(&health, config, i, lack_in_shard(host, config->shard));
        for (unsigned j = 0; j < i; j++)
            if (serving[j] &&
                (host_misses(evidence->hosts, host, serving[j]) || host_misses(evidence->hosts, serving[j], host))) {
                voters_add(&cuts[i], j);
                voters_add(&cuts[j], i);
            }
    }
    health.flawed = voters_common(health.flawed, health.up);
    health.lacking = voters_union(health.lacking, health.flawed);
    health.cut_off = set_aside(cuts, config->member_count);
    return health;
}

/* ---------------------------------------------------------------- the shard */

static int least(int a, int b)
{
    return a < b ? a : b;
}

/*
 * The loss of a doubtful member never counts as the loss of the quorum: clients talk to each host directly, so cuts
 * between hosts alone do not stop them, and two silent members may be silent for different registers.
 */
static int count_spare(struct code code, struct voters members, struct voters doubtful)
{
    const int sure_count = code_spare_count(code, voters_minus(members, doubtful));
    return least(code_spare_count(code, members), sure_count < 0 ? 0 : sure_count);
}

/* The members that are up, but may not answer every client for every register, or not after a restart. */
static struct voters doubtful_of(struct config_health members)
{
    return voters_union(voters_union(members.moved, members.fileless), voters_union(members.cut_off, members.silent));
}

/* The members that have a fragment of every value. In the worst case all the others lack the same one. */
static struct voters whole_holders(struct code code, struct config_health members)
{
    return voters_common(code_holders(code), voters_minus(members.up, voters_union(members.lacking, members.moved)));
}

/*
 * Lower the shard's figures to those of one configuration. A read may have to write its value back, so it counts on a
 * write quorum, too. A flawed member counts as failed: the value may be on no more members than its write needed, and
 * the others may not have noticed that yet. Returns whether all members do their part.
 */
static bool count_config(struct shard_health *health, struct code code, struct config_health members)
{
    const struct voters roomy = voters_minus(members.up, members.full);
    const struct voters doubtful = doubtful_of(members);
    /* A value counts as lost only until the members that have it return. That report hides the flaw. */
    const struct voters flawed = voters_union(members.flawed, members.losing);
    const int fragment_spare_count = (int)voters_count(whole_holders(code, members)) - code.k;
    health->spare_count = least(health->spare_count, code_spare_count(code, members.up));
    health->read_spare_count =
        least(health->read_spare_count, count_spare(code, members.up, voters_union(doubtful, flawed)));
    health->read_spare_count = least(health->read_spare_count, fragment_spare_count < 0 ? 0 : fragment_spare_count);
    health->write_spare_count = least(health->write_spare_count, count_spare(code, roomy, doubtful));
    health->is_split |= members.cut_off.bits && code_spare_count(code, voters_minus(members.up, members.cut_off)) < 0;
    return voters_count(voters_minus(roomy, voters_union(doubtful, members.lacking))) == code.n &&
           !members.restored.bits;
}

/*
 * A reconfigurer may have died while it finalized the configuration. Without a member that knows of that, clients would
 * need a quorum of the predecessor again.
 */
static void count_finalization(struct shard_health *health, const struct evidence *evidence,
                               const struct config *config)
{
    struct voters unaware = {0};
    for (struct voters left = health->current.up; left.bits && config->index > 0;) {
        const unsigned position = voters_take_first(&left);
        if (status_is_pending(&find_serving(evidence, config, position)->status, config))
            voters_add(&unaware, position);
    }
    const int spare_count = (int)voters_count(voters_minus(health->current.up, unaware)) - 1;
    if (spare_count >= health->spare_count)
        return;
    health->unaware = unaware;
    health->read_spare_count = least(health->read_spare_count, spare_count < 0 ? 0 : spare_count);
    health->write_spare_count = least(health->write_spare_count, spare_count < 0 ? 0 : spare_count);
}

static enum change_state reported_change(const struct host_asked *host, const struct config *pending)
{
    static const enum change_state CHANGES[] = {[REPORTED_IDLE] = CHANGE_IDLE,
                                                [REPORTED_MOVING] = CHANGE_MOVING,
                                                [REPORTED_PAUSED] = CHANGE_PAUSED,
                                                [REPORTED_STUCK] = CHANGE_STUCK};
    return host->status.transfers.text ? CHANGES[status_transfer_into(&host->status, pending)] : CHANGE_UNKNOWN;
}

/* Whether some new member reaches no quorum of the old ones, from which it has to read its share of the registers. */
static bool is_cut_from_source(const struct evidence *evidence, const struct shard *shard)
{
    for (unsigned i = 0; i < shard->pending.member_count; i++) {
        const struct host_asked *worker = find_serving(evidence, &shard->pending, i);
        struct voters reached = {0};
        for (unsigned j = 0; worker && j < shard->current.member_count; j++) {
            const struct host_asked *source = find_serving(evidence, &shard->current, j);
            if (source && !host_misses(evidence->hosts, worker, source))
                voters_add(&reached, j);
        }
        if (worker && code_spare_count(shard->current.code, reached) < 0)
            return true;
    }
    return false;
}

/* The new members as the transfer sees them: one that shares its fragments needs no room for them. */
static struct config_health judge_receivers(const struct evidence *evidence, const struct shard *shard,
                                            struct config_health members)
{
    for (unsigned i = 0; i < shard->pending.member_count; i++) {
        const struct host_asked *host = find_serving(evidence, &shard->pending, i);
        const int before = config_member_index(&shard->current, &shard->pending.members[i].id);
        if (host && (shard->pending.kind >= POOL_TRANSACTIONAL || host->status.free_bytes.value >= RECORD_BYTES) &&
            before >= 0 && find_serving(evidence, &shard->current, (unsigned)before) &&
            code_same_fragment(shard->current.code, (unsigned)before, shard->pending.code, i))
            voters_remove(&members.full, i);
    }
    return members;
}

static enum change_state judge_change(const struct evidence *evidence, const struct config *pending, bool is_blocked)
{
    enum change_state change = is_blocked ? CHANGE_BLOCKED : CHANGE_IDLE;
    for (unsigned i = 0; i < pending->member_count; i++) {
        const struct host_asked *host = find_serving(evidence, pending, i);
        const enum change_state reported = host ? reported_change(host, pending) : CHANGE_NONE;
        change = reported > change ? reported : change;
    }
    return change;
}

struct shard_health shard_health(const struct shard *shard, const struct host_asked *hosts, unsigned host_count,
                                 const struct host_id *stopped, unsigned stopped_count)
{
    const struct evidence evidence = {hosts, host_count, stopped, stopped_count};
    struct shard_health health = {
        .health = HEALTH_STOPPED, .spare_count = -1, .read_spare_count = -1, .write_spare_count = -1};
    if (!shard->has_current)
        return health;
    health.spare_count = health.read_spare_count = health.write_spare_count = MEMBER_COUNT_MAX;
    health.current = judge_members(&evidence, &shard->current);
    if (shard->has_pending)
        health.current.full = (struct voters){0}; /* New values go to the pending configuration only. */
    bool is_whole = count_config(&health, shard->current.code, health.current);
    if (shard->has_pending) {
        health.pending = judge_members(&evidence, &shard->pending);
        struct shard_health transfer = health;
        count_config(&transfer, shard->pending.code, judge_receivers(&evidence, shard, health.pending));
        is_whole &= count_config(&health, shard->pending.code, health.pending);
        const bool is_blocked =
            transfer.write_spare_count < 0 || health.is_split || is_cut_from_source(&evidence, shard);
        health.change = judge_change(&evidence, &shard->pending, is_blocked);
        is_whole &= !is_blocked;
    }
    count_finalization(&health, &evidence, &shard->current);
    if (shard->error)
        health.read_spare_count = health.write_spare_count = -1;
    health.has_lost_values = shard->has_lost || health.current.losing.bits || health.pending.losing.bits;
    health.is_only_full = health.write_spare_count < 0 && health.read_spare_count >= 0 && !health.has_lost_values;
    if (health.write_spare_count < 0 || health.change == CHANGE_STUCK || health.has_lost_values)
        health.health = HEALTH_STOPPED;
    else if (health.write_spare_count == 0 || health.read_spare_count == 0)
        health.health = HEALTH_AT_RISK;
    else
        health.health = is_whole && !health.unaware.bits ? HEALTH_GOOD : HEALTH_DEGRADED;
    return health;
}

/* ---------------------------------------------------------------- stopping hosts */

/* Whether a set of members shrinks, and is then no quorum. */
static bool loses_quorum(struct code code, struct voters before, struct voters after)
{
    return voters_count(after) < voters_count(before) && code_spare_count(code, after) < 0;
}

static struct voters sure_members(struct config_health members, struct voters useless)
{
    return voters_minus(members.up, voters_union(doubtful_of(members), useless));
}

/* First each cause by itself, and then all together, as count_config() counts them. */
static enum shortage find_shortage(struct code code, struct config_health before, struct config_health after)
{
    const unsigned whole_count = voters_count(whole_holders(code, after));
    if (loses_quorum(code, voters_minus(before.up, before.full), voters_minus(after.up, after.full)))
        return SHORTAGE_ROOM;
    if (loses_quorum(code, voters_minus(before.up, before.cut_off), voters_minus(after.up, after.cut_off)))
        return SHORTAGE_LINKS;
    if (loses_quorum(code, voters_minus(before.up, before.silent), voters_minus(after.up, after.silent)))
        return SHORTAGE_RECORDS;
    if (loses_quorum(code, voters_minus(before.up, before.moved), voters_minus(after.up, after.moved)))
        return SHORTAGE_ADDRESSES;
    if (whole_count < voters_count(whole_holders(code, before)) && whole_count < code.k)
        return SHORTAGE_FRAGMENTS;
    if (loses_quorum(code, voters_minus(before.up, before.flawed), voters_minus(after.up, after.flawed)))
        return SHORTAGE_FRAGMENTS;
    if (loses_quorum(code, sure_members(before, before.full), sure_members(after, after.full)) ||
        loses_quorum(code, sure_members(before, before.flawed), sure_members(after, after.flawed)))
        return SHORTAGE_MIXED;
    return SHORTAGE_NONE;
}

/* A member that looks down from here may still serve clients, and one that waits is about to. */
static bool may_stop_server(const struct evidence *evidence, const struct config *config)
{
    for (unsigned i = 0; i < evidence->stopped_count; i++) {
        const int position = config_member_index(config, &evidence->stopped[i]);
        if (position < 0)
            continue;
        const struct host_asked *host = hosts_find(evidence->hosts, evidence->host_count, &evidence->stopped[i]);
        const enum member_state state = member_state(config, (unsigned)position, host);
        if (member_state_row(state)->may_serve)
            return true;
    }
    return false;
}

static bool stops_fileless(const struct evidence *evidence, const struct shard *shard)
{
    for (unsigned i = 0; i < evidence->stopped_count; i++) {
        const struct host_asked *host = hosts_find(evidence->hosts, evidence->host_count, &evidence->stopped[i]);
        if (host && host_has_lost_files(host) && shard_count_memberships(shard, &host->id) > 0)
            return true;
    }
    return false;
}

enum shortage shard_shortage(const struct shard *shard, const struct host_asked *hosts, unsigned host_count,
                             const struct host_id *stopped, unsigned stopped_count)
{
    const struct evidence evidence = {hosts, host_count, stopped, stopped_count};
    const struct shard_health before = shard_health(shard, hosts, host_count, NULL, 0);
    const struct shard_health after = shard_health(shard, hosts, host_count, stopped, stopped_count);
    if (shard->error || !shard->has_current)
        return SHORTAGE_MEMBERS;
    if (stops_fileless(&evidence, shard))
        return SHORTAGE_FILES;
    if (!may_stop_server(&evidence, &shard->current) &&
        !(shard->has_pending && may_stop_server(&evidence, &shard->pending)))
        return SHORTAGE_NONE;
    if (after.spare_count < 0)
        return SHORTAGE_MEMBERS;
    if (after.unaware.bits == after.current.up.bits)
        return SHORTAGE_FINALIZATION;
    const enum shortage shortage = find_shortage(shard->current.code, before.current, after.current);
    return shortage || !shard->has_pending ? shortage
                                           : find_shortage(shard->pending.code, before.pending, after.pending);
}

/* ---------------------------------------------------------------- names */

const char *health_name(enum health health)
{
    static const char *const names[] = {"healthy", "degraded", "at risk", "unavailable"};
    return names[health];
}

const char *health_word(enum health health, bool is_only_full)
{
    return is_only_full ? "full" : health_name(health);
}

const char *health_json_name(enum health health)
{
    return health == HEALTH_AT_RISK ? "at_risk" : health_name(health);
}

const char *change_state_name(enum change_state change)
{
    static const char *const names[CHANGE_STATE_COUNT] = {
        [CHANGE_NONE] = "none",     [CHANGE_IDLE] = "idle",     [CHANGE_UNKNOWN] = "unknown",
        [CHANGE_MOVING] = "moving", [CHANGE_PAUSED] = "paused", [CHANGE_BLOCKED] = "blocked",
        [CHANGE_STUCK] = "stuck",
    };
    return names[change];
}

enum exit_code health_exit_code(enum health health)
{
    static const enum exit_code codes[] = {EXIT_CODE_OK, EXIT_CODE_DEGRADED, EXIT_CODE_AT_RISK, EXIT_CODE_STOPPED};
    return codes[health];
}
