#include "sim/disaster/audit.h"

#include "codec/checksum.h"
#include "core/register/lineage.h"
#include "core/text/append.h"
#include "reconfig/health/machines.h"
#include "reconfig/run/status/cluster_status.h"
#include "sim/disaster/commands.h"
#include "sim/fragments.h"
#include "sim/inside.h"
#include "sim/subjects/floors.h"

#include <stdlib.h>
#include <string.h>

/** The fragments of one tag in one configuration. Rot counts only once its host has found it. */
struct spread {
    uint32_t number;
    struct tag tag;
    struct voters positions[MEMBER_COUNT_MAX]; /* by member */
};

/** A value survives if one of its spreads does: those of its own version, and of later ones. */
struct audited_value {
    const struct sequence *sequence;
    struct slice key;
    uint32_t key_index; /* UINT32_MAX: the map */
    struct tag version;
    uint32_t base; /* the first configuration that counts */
    struct spread *spreads;
    size_t spread_count;
    size_t spread_room;
};

struct audit {
    struct sim *sim;
    struct cluster_status status;
    struct host_set down; /* the hosts that have sent no report, or whose report has not arrived */
    struct host_set reporters;
    /* The lives of the hosts that had failed disks when the command began, or 0. */
    uint32_t failed_lives[SIM_HOST_MAX];
    uint64_t disks[SIM_HOST_MAX]; /* at that time, by disk_of() */
    uint32_t value_count;
    struct audited_value values[SIM_KEY_MAX + 1];
};

/* ---------------------------------------------------------------- the disks */

static uint64_t disk_of(const struct sim_host *host)
{
    return host->is_lost ? 0 : host->incarnation;
}

/* A host may take STALLED_S to notice a hang. */
static bool has_failed_disk(const struct sim *sim, uint32_t host_index)
{
    const struct sim_host *host = &sim->hosts[host_index];
    return host->hardware.has_lost_files ||
           (host->hardware.holds_commit && host_now(sim, host_index) - host->batch_begin_ns > STALLED_S * SECOND + MS);
}

static struct spread *spread_of(struct audited_value *value, uint32_t number, struct tag tag)
{
    for (size_t i = 0; i < value->spread_count; i++)
        if (value->spreads[i].number == number && tag_equal(value->spreads[i].tag, tag))
            return &value->spreads[i];
    CHECK(array_grow((void **)&value->spreads, value->spread_count, &value->spread_room, sizeof *value->spreads));
    value->spreads[value->spread_count] = (struct spread){.number = number, .tag = tag};
    return &value->spreads[value->spread_count++];
}

static void read_member(struct sim *sim, struct audited_value *value, uint32_t number, unsigned member_index)
{
    const struct held_tags tags = fragments_of_member(sim, number, member_index, value->key);
    for (const struct held_tag *held = tags.at; held < tags.at + tags.count; held++) {
        if (tag_compare(held->version, value->version) < 0)
            continue;
        struct voters *positions = &spread_of(value, number, held->tag)->positions[member_index];
        *positions = voters_union(*positions, voters_union(held->intact, voters_minus(held->rotten, held->marked)));
    }
}

/*
 * If a change ends during `status`, early reports precede the value's move, and late ones follow the removal of its old
 * fragments. Likewise, a write may replace a damaged fragment before its host reports. The disks never were in the
 * state of these reports, so the present one counts, too.
 */
static void read_changed_values(struct audit *audit)
{
    for (struct audited_value *value = audit->values; value < audit->values + audit->value_count; value++) {
        const bool is_replaced = value->key_index != UINT32_MAX &&
                                 tag_compare(audit->sim->keys[value->key_index].completed, value->version) > 0;
        if ((value->sequence->base <= value->base && !is_replaced) || value->sequence->is_dropped)
            continue;
        const uint32_t number = value->sequence->numbers[value->sequence->base];
        for (unsigned i = 0; i < audit->sim->configs[number]->config.member_count; i++)
            read_member(audit->sim, value, number, i);
    }
}

static void read_disk(struct audit *audit, uint32_t host_index)
{
    for (struct audited_value *value = audit->values; value < audit->values + audit->value_count; value++) {
        for (uint32_t i = value->base; i < value->sequence->count; i++) {
            const uint32_t number = value->sequence->numbers[i];
            const int member_index = sequence_member(audit->sim->configs[number], host_index);
            if (member_index >= 0)
                read_member(audit->sim, value, number, (unsigned)member_index);
        }
    }
}

void audit_note_report(struct sim *sim, uint32_t host_index)
{
    if (!sim->audit)
        return;
    host_set_add(&sim->audit->reporters, host_index);
    read_disk(sim->audit, host_index);
}

/* The first version under which a member stores the latest map; zero: none does. */
static struct tag find_map_version(struct sim *sim, const struct sequence *sequence, struct slice key)
{
    static struct stored_register found;
    const uint64_t digest = checksum_value(sim->maps.latest->encoded);
    for (uint32_t i = sequence->base; i < sequence->count; i++) {
        const struct sim_config *config = sim->configs[sequence->numbers[i]];
        for (unsigned j = 0; j < config->config.member_count; j++) {
            const bool is_there = host_record(sim, config->hosts[j], sequence->numbers[i], key, &found);
            for (const struct stored_entry *at = found.entries; is_there && at < found.entries + found.entry_count;
                 at++)
                if (at->entry.value_digest == digest)
                    return lineage_version(at->entry.lineage, at->entry.tag);
        }
    }
    return TAG_ZERO;
}

static bool is_confirmed_in(struct sim *sim, const struct audited_value *value, uint32_t number)
{
    for (unsigned i = 0; i < sim->configs[number]->config.member_count; i++) {
        const struct held_tags tags = fragments_of_member(sim, number, i, value->key);
        for (const struct held_tag *held = tags.at; held < tags.at + tags.count; held++)
            if (held->is_confirmed && tag_compare(held->version, value->version) >= 0)
                return true;
    }
    return false;
}

/* A value that is confirmed in a pending `ec` configuration is read only from there, also if its handoffs are hollow.
 */
static void add_value(struct audit *audit, struct audited_value value)
{
    const struct sequence *sequence = value.sequence;
    if (tag_is_zero(value.version))
        return;
    const uint32_t last = sequence_last(sequence);
    const bool has_arrived =
        code_hands_off(audit->sim->configs[last]->config.code) && is_confirmed_in(audit->sim, &value, last);
    value.base = has_arrived ? sequence->count - 1 : sequence->base;
    audit->values[audit->value_count++] = value;
}

static void list_values(struct audit *audit)
{
    struct sim *sim = audit->sim;
    for (uint32_t i = 0; i < sim->key_count; i++)
        add_value(audit, (struct audited_value){.sequence = sim->keys[i].sequence,
                                                .key = sim_key_name(sim, i),
                                                .key_index = i,
                                                .version = sim->keys[i].completed});
    if (!maps_is_founded(sim) || !sim->maps.latest)
        return;
    struct audited_value map = {.sequence = sequence_find_shard(sim, MAP_SHARD),
                                .key = slice_borrow(MAP_KEY, strlen(MAP_KEY)),
                                .key_index = UINT32_MAX};
    map.version = find_map_version(sim, map.sequence, map.key);
    add_value(audit, map);
}

/* ---------------------------------------------------------------- any f hosts */

/* The members that each add a position to those of the members before them. Empty if that makes fewer than k. */
static struct voters find_sources(const struct sim_config *config, const struct spread *spread,
                                  const struct host_set *gone)
{
    struct voters sources = {0};
    struct voters positions = {0};
    for (unsigned i = 0; i < config->config.member_count; i++) {
        if (host_set_has(gone, config->hosts[i]) || !voters_minus(spread->positions[i], positions).bits)
            continue;
        voters_add(&sources, i);
        positions = voters_union(positions, spread->positions[i]);
    }
    return voters_count(positions) >= config->config.code.k ? sources : (struct voters){0};
}

/* Whether the loss of at most `count` more hosts destroys the value. If so, they are added to `gone`. */
/* NOLINTNEXTLINE(misc-no-recursion): `count` limits the depth. */
static bool find_fatal_loss(const struct sim *sim, const struct audited_value *value, unsigned count,
                            struct host_set *gone)
{
    const struct sim_config *config = NULL;
    struct voters sources = {0};
    for (size_t i = 0; i < value->spread_count && !sources.bits; i++) {
        config = sim->configs[value->spreads[i].number];
        sources = find_sources(config, &value->spreads[i], gone);
    }
    if (!sources.bits)
        return true;
    if (count == 0 || voters_count(sources) >= config->config.code.k + count)
        return false;
    /* Any k sources can decode the value, so a fatal loss includes one of the first k. */
    for (unsigned i = 0; i < config->config.code.k && sources.bits; i++) {
        struct host_set more = *gone;
        host_set_add(&more, config->hosts[voters_take_first(&sources)]);
        if (find_fatal_loss(sim, value, count - 1, &more)) {
            *gone = more;
            return true;
        }
    }
    return false;
}

static void log_spreads(struct sim *sim, const struct audited_value *value)
{
    for (size_t i = 0; i < value->spread_count; i++) {
        const struct spread *spread = &value->spreads[i];
        const struct sim_config *config = sim->configs[spread->number];
        char code[CODE_TEXT_BYTES];
        char masks[SIM_WHY_BYTES] = "";
        for (unsigned j = 0; j < config->config.member_count; j++)
            text_append(masks, sizeof masks, " %s=%x", host_name(sim, config->hosts[j]), spread->positions[j].bits);
        trace_note(sim, "positions of " TAG_FORMAT " in c%u, %s:%s", TAG_ARGUMENTS(spread->tag), config->config.index,
                   code_print(config->config.code, code), masks);
    }
}

/* Like find_fatal_loss(), but a compaction may drop a tombstone. */
static bool can_be_lost(const struct sim *sim, const struct audited_value *value, unsigned count, struct host_set *gone)
{
    return find_fatal_loss(sim, value, count, gone) &&
           !floors_may_drop(sim, sequence_last(value->sequence), value->key_index, value->version);
}

static void check_value(const struct audit *audit, const struct audited_value *value, const struct shard *shard,
                        int tolerance)
{
    struct sim *sim = audit->sim;
    struct host_set gone = audit->down;
    sim->report->audits.values++;
    if (!can_be_lost(sim, value, (unsigned)tolerance, &gone))
        return;
    char hosts[SIM_WHY_BYTES] = "";
    char code[CODE_TEXT_BYTES];
    for (uint32_t i = 0; i < sim->host_count; i++)
        if (host_set_has(&gone, i) && !host_set_has(&audit->down, i))
            text_append(hosts, sizeof hosts, " %s", host_name(sim, i));
    log_spreads(sim, value);
    broken(sim, "tolerance", "status says that %s (c%u, %s) tolerates the loss of %d more, but %.*s is lost %s%s",
           shard_name(shard).text, shard->current.index, code_print(shard->current.code, code), tolerance,
           (int)value->key.bytes, (const char *)value->key.at, hosts[0] ? "with" : "already", hosts);
}

/* A disk that is lost during the command may have been there for its report. */
static bool had_forgotten(const struct audit *audit, uint32_t number, unsigned member_index)
{
    const uint32_t host_index = audit->sim->configs[number]->hosts[member_index];
    return sequence_has_forgotten(audit->sim, number, member_index) &&
           audit->disks[host_index] == disk_of(&audit->sim->hosts[host_index]);
}

/* How many more members may be lost before the configuration needs a rescue. */
static int count_spare(const struct audit *audit, const struct config *reported, const struct host_set *gone)
{
    const uint32_t number = sequence_find(audit->sim, reported->id);
    const struct sim_config *config = audit->sim->configs[number];
    struct voters left = {0};
    for (unsigned i = 0; i < config->config.member_count; i++)
        if (!host_set_has(gone, config->hosts[i]) && !had_forgotten(audit, number, i))
            voters_add(&left, i);
    return code_spare_count(config->config.code, left);
}

static const struct config *last_of(const struct shard *shard)
{
    return shard->has_pending ? &shard->pending : &shard->current;
}

/* Whether a change or a deletion has overtaken `status`. */
static bool is_outdated(const struct audit *audit, const struct shard *shard)
{
    const struct sequence *sequence = sequence_find_shard(audit->sim, shard->shard);
    return sequence->is_dropped || last_of(shard)->index < sequence->base;
}

static void check_shard(const struct audit *audit, const struct shard *shard, int tolerance)
{
    struct sim *sim = audit->sim;
    const struct sequence *sequence = sequence_find_shard(sim, shard->shard);
    if (tolerance <= 0 || is_outdated(audit, shard))
        return;
    if (count_spare(audit, &shard->current, &audit->down) < tolerance ||
        count_spare(audit, last_of(shard), &audit->down) < tolerance)
        broken(sim, "tolerance",
               "status says that the cluster is %s, and %d more may be lost, but %s then needs a rescue",
               health_name(audit->status.health), tolerance, shard_name(shard).text);
    for (const struct audited_value *value = audit->values; value < audit->values + audit->value_count; value++)
        if (value->sequence == sequence && !sim->is_broken)
            check_value(audit, value, shard, tolerance);
}

/* ---------------------------------------------------------------- machines and racks */

/* `lost` has a bit for each machine. `claim` is what `status` says of the shard. */
static void check_machines(const struct audit *audit, const struct shard *shard, uint32_t lost, const char *claim)
{
    struct sim *sim = audit->sim;
    struct host_set gone = audit->down;
    char hosts[SIM_WHY_BYTES] = "";
    for (uint32_t i = 0; i < sim->host_count; i++) {
        if (!(lost >> sim->hosts[i].hardware.machine & 1))
            continue;
        host_set_add(&gone, i);
        text_append(hosts, sizeof hosts, " %s", host_name(sim, i));
    }
    if (count_spare(audit, &shard->current, &gone) < 0 || count_spare(audit, last_of(shard), &gone) < 0)
        broken(sim, "tolerance", "status says that %s (c%u) %s, but it needs a rescue without%s",
               shard_name(shard).text, shard->current.index, claim, hosts);
    for (const struct audited_value *value = audit->values; value < audit->values + audit->value_count; value++)
        if (value->sequence->shard == shard->shard && can_be_lost(sim, value, 0, &gone))
            broken(sim, "tolerance", "status says that %s (c%u) %s, but %.*s is lost with%s", shard_name(shard).text,
                   shard->current.index, claim, (int)value->key.bytes, (const char *)value->key.at, hosts);
    sim->report->audits.machine_losses++;
}

/* For racks, `status` has no figure. It names one whose loss a pool does not tolerate. */
static void check_domains(const struct audit *audit, const struct shard *shard, const struct shard_health *health)
{
    const struct sim *sim = audit->sim;
    const int tolerance = machine_health_of_shard(audit->status.view.shards.map, shard, health).spare_count;
    char claim[64];
    if (tolerance <= 0 || is_outdated(audit, shard))
        return;
    snprintf(claim, sizeof claim, "tolerates the loss of %d machine%s", tolerance, tolerance > 1 ? "s" : "");
    for (uint32_t lost = 1; lost < UINT32_C(1) << sim->machines.count; lost++)
        if (__builtin_popcount(lost) <= tolerance)
            check_machines(audit, shard, lost, claim);
    if (health->health != HEALTH_GOOD || shards_fatal_rack(&audit->status.view.shards, shard->pool))
        return;
    for (uint32_t rack = 1; rack <= sim->machines.rack_count; rack++) {
        uint32_t lost = 0;
        for (const struct sim_host *host = sim->hosts; host < sim->hosts + sim->host_count; host++)
            lost |= (uint32_t)(host->hardware.rack == rack) << host->hardware.machine;
        check_machines(audit, shard, lost, "is healthy, and names no rack");
    }
}

/* ---------------------------------------------------------------- the command */

static struct audit_result check_status(struct audit *audit)
{
    struct sim *sim = audit->sim;
    const struct cluster_view *view = &audit->status.view;
    struct audit_result result = {.tolerance = MEMBER_COUNT_MAX};
    int largest = 0;
    read_changed_values(audit);
    for (uint32_t i = 0; i < sim->host_count; i++) {
        const struct host_asked *host = hosts_find(view->hosts, view->host_count, &sim->hosts[i].id);
        const bool has_failed = audit->failed_lives[i] == sim->hosts[i].life && has_failed_disk(sim, i);
        if (!host || !host->is_up || !host_set_has(&audit->reporters, i) || has_failed)
            host_set_add(&audit->down, i);
        else if (host->membership_count > 0)
            host_set_add(&result.hosts, i);
    }
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++) {
        const struct shard_health health = shard_health(shard, view->hosts, view->host_count, NULL, 0);
        const int tolerance = health.read_spare_count;
        trace_note(sim, "status: %s tolerates %d", shard_name(shard).text, tolerance);
        check_shard(audit, shard, tolerance);
        if (sim->options.has_machines)
            check_domains(audit, shard, &health);
        result.tolerance = tolerance < result.tolerance ? tolerance : result.tolerance;
        largest = tolerance > largest ? tolerance : largest;
    }
    /* In a healthy cluster, the admin relies on the figure of any pool. */
    if (audit->status.health == HEALTH_GOOD && shards_find(&view->shards, MAP_SHARD))
        check_shard(audit, shards_find(&view->shards, MAP_SHARD), largest);
    sim->report->audits.statuses++;
    return result;
}

static struct audit *audit_create(struct sim *sim)
{
    struct audit *audit = calls_allocate(sizeof *audit);
    audit->sim = sim;
    list_values(audit);
    for (uint32_t i = 0; i < sim->host_count; i++) {
        read_disk(audit, i);
        audit->disks[i] = disk_of(&sim->hosts[i]);
        audit->failed_lives[i] = has_failed_disk(sim, i) ? sim->hosts[i].life : 0;
    }
    return audit;
}

static void audit_destroy(struct audit *audit)
{
    for (uint32_t i = 0; i < audit->value_count; i++)
        free(audit->values[i].spreads);
    free(audit);
}

struct slice audit_find_lost_value(struct sim *sim, const struct host_set *gone)
{
    struct audit *audit = audit_create(sim);
    struct host_set hosts = *gone;
    struct slice key = {0};
    for (const struct audited_value *value = audit->values; value < audit->values + audit->value_count; value++)
        if (!value->sequence->is_dropped && can_be_lost(sim, value, 0, &hosts))
            key = value->key;
    audit_destroy(audit);
    return key;
}

struct audit_result audit_run(struct sim *sim)
{
    struct audit_result result = {.tolerance = -1};
    trace_note(sim, "status begins");
    struct audit *audit = sim->audit = audit_create(sim);
    if (commands_status(sim, &audit->status))
        result = check_status(audit);
    view_drop(&audit->status.view);
    audit_destroy(audit);
    sim->audit = NULL;
    return result;
}
