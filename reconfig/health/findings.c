#include "reconfig/health/findings.h"

#include "client/map/job.h"
#include "core/base/minmax.h"
#include "core/cluster/rescue.h"

#include <stdio.h>
#include <string.h>

/* The raised map keeps its time, so only its number tells. */
bool shard_awaits_leap(const struct shard *shard, const struct map *map)
{
    return map && map->serial > 0 && map->serial < shard->restored_serial + FORCED_SERIAL_LEAP && shard->has_current &&
           shard->current.time_ns > map->time_ns && strcmp(shard->current.reason, RESCUE_REASON_FORCED) == 0;
}

bool shards_await_leap(const struct shards *shards)
{
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++)
        if (shard_awaits_leap(shard, shards_founded_map(shards)))
            return true;
    return false;
}

bool shard_has_unfinished_rescue(const struct shard *shard, const struct map *map)
{
    if (!shard->has_current)
        return false;
    return (shard->has_pending && config_is_of_rescue(&shard->pending)) || shard_awaits_leap(shard, map) ||
           (map && config_is_of_rescue(&shard->current) && shard->current.time_ns > map->time_ns &&
            !map_is_content_with(map, &shard->current));
}

bool shards_have_unfinished_rescue(const struct shards *shards)
{
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++)
        if (shard->is_selected && shard_has_unfinished_rescue(shard, shards_founded_map(shards)))
            return true;
    return false;
}

unsigned shard_code_tolerance(const struct shard *shard)
{
    const unsigned current = code_tolerance(shard->current.code);
    const unsigned pending = shard->has_pending ? code_tolerance(shard->pending.code) : current;
    return pending < current ? pending : current;
}

const struct pool *shards_find_stronger_than_map(const struct shards *shards)
{
    const struct shard *own = shards_find(shards, MAP_SHARD);
    if (!own || !own->is_selected || !own->has_current)
        return NULL;
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++)
        if (shard->has_current && shard_code_tolerance(shard) > shard_code_tolerance(own))
            return shard->pool;
    return NULL;
}

enum health findings_worst_health(const struct cluster_view *view)
{
    const bool holds_up = shards_founded_map(&view->shards) && shards_have_unfinished_rescue(&view->shards);
    enum health worst = holds_up || shards_find_stronger_than_map(&view->shards) ? HEALTH_DEGRADED : HEALTH_GOOD;
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++) {
        const enum health health = shard_health(shard, view->hosts, view->host_count, NULL, 0).health;
        worst = shard->is_selected && health > worst ? health : worst;
    }
    return worst;
}

bool findings_is_only_full(const struct cluster_view *view)
{
    bool is_full = false;
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++) {
        const struct shard_health health = shard_health(shard, view->hosts, view->host_count, NULL, 0);
        if (shard->is_selected && health.health == HEALTH_STOPPED && !health.is_only_full)
            return false;
        is_full |= shard->is_selected && health.is_only_full;
    }
    return is_full;
}

static void add_findings(struct host_findings *findings, const struct shard *shard, const struct config *config,
                         const struct host_asked *host)
{
    const int position = config_member_index(config, &host->id);
    if (position < 0)
        return;
    const enum member_state state = member_state(config, (unsigned)position, host);
    findings->state = state > findings->state ? state : findings->state;
    if (!shard->is_selected)
        return;
    findings->is_member = true;
    findings->is_full |= health_is_full(config->code, (unsigned)position, host);
    findings->needed_bytes =
        u64_max(findings->needed_bytes, health_needed_bytes(config->code, (unsigned)position, host));
}

struct host_findings findings_of_host(const struct cluster_view *view, const struct host_asked *host)
{
    struct host_findings findings = {.state = host->is_up ? MEMBER_UP : MEMBER_DOWN};
    if (host->is_too_old)
        findings.state = MEMBER_TOO_OLD;
    else if (host->is_up && host->membership_count == 0 && !host_is_there(host))
        findings.state = MEMBER_STRANGER;
    for (const struct shard *shard = NULL; (shard = shards_next_of(&view->shards, shard, host));) {
        if (shard->has_current)
            add_findings(&findings, shard, &shard->current, host);
        if (shard->has_pending)
            add_findings(&findings, shard, &shard->pending, host);
    }
    return findings;
}

const char *findings_state_text(enum member_state state, const struct host_asked *host, char text[STATE_TEXT_BYTES])
{
    if (state == MEMBER_SILENT && host->status.has_lost_data)
        return "not serving: its data is gone";
    if (state == MEMBER_SILENT && host->status.is_unready)
        return "not serving: starting with a new directory; stop no host until the other members have accepted it";
    if (state != MEMBER_DENIED)
        return member_state_row(state)->text;
    snprintf(text, STATE_TEXT_BYTES, "denied: %s", denial_sentence(host->denial));
    return text;
}

static bool serves(const struct config *config, const struct host_asked *host)
{
    const int position = config_member_index(config, &host->id);
    return position >= 0 && member_state(config, (unsigned)position, host) == MEMBER_UP;
}

bool findings_counts(const struct cluster_view *view, const struct host_asked *host, uint32_t shard)
{
    if (shard == SHARD_OTHERS) {
        const struct host_findings findings = findings_of_host(view, host);
        return findings.is_member && findings.state == MEMBER_UP;
    }
    const struct shard *known = shards_find(&view->shards, shard);
    return known && known->is_selected && known->has_current &&
           (serves(&known->current, host) || (known->has_pending && serves(&known->pending, host)));
}

struct lack findings_lack(const struct cluster_view *view, const struct host_asked *host)
{
    struct json_reader reader = lack_reader_on(host);
    struct lack sum = {0};
    struct lack lack;
    for (uint32_t shard; lack_next(host, &reader, &shard, &lack);)
        if (findings_counts(view, host, shard))
            lack_add(&sum, lack);
    return sum;
}

/* A member needs the others of its configuration, and a new member also needs the old ones. */
static bool needs(const struct cluster_view *view, const struct host_asked *from, const struct host_asked *to)
{
    for (const struct shard *shard = NULL; (shard = shards_next_of(&view->shards, shard, from));) {
        const size_t position = (size_t)(shard - view->shards.at);
        if (to->apart[position / 64] >> position % 64 & 1 || !shard->is_selected || !shard->has_current)
            continue;
        const bool is_to_old = serves(&shard->current, to);
        if (is_to_old && serves(&shard->current, from))
            return true;
        if (shard->has_pending && serves(&shard->pending, from) && (is_to_old || serves(&shard->pending, to)))
            return true;
    }
    return false;
}

bool findings_is_cut(const struct cluster_view *view, const struct host_asked *from, const struct host_asked *to)
{
    return host_misses(view->hosts, from, to) && needs(view, from, to);
}

bool view_has_limited_key(const struct cluster_view *view)
{
    const enum role role = hosts_role(view->hosts, view->host_count);
    return role != ROLE_OPEN && role < ROLE_ADMIN;
}

bool find_stuck_intent(const struct cluster_view *view, char text[STUCK_TEXT_BYTES])
{
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (status_copy_text(&host->status.stuck_intent, text, STUCK_TEXT_BYTES))
            return true;
    return false;
}
