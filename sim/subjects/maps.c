/*
 * The simulator is a learner of the map's register: it sees each map leave its writer and reach the disks, and so knows
 * which maps have taken effect, whatever the engines report.
 */
#include "sim/subjects/maps.h"

#include "sim/inside.h"

#include <stdlib.h>
#include <string.h>

void maps_fini(struct sim_maps *maps)
{
    for (uint32_t i = 0; i < maps->sent_count; i++)
        map_unref(maps->sent[i].map);
    free(maps->sent);
    free(maps->votes);
    free(maps->pools);
}

bool maps_is_founded(const struct sim *sim)
{
    return sim->maps.latest && map_is_founded(sim->maps.latest);
}

/* ---------------------------------------------------------------- requests */

static struct sent_map *find_sent(const struct sim_maps *maps, uint64_t digest)
{
    for (uint32_t i = maps->sent_count; i-- > 0;)
        if (maps->sent[i].digest == digest)
            return &maps->sent[i];
    return NULL;
}

bool maps_is_register(const struct request *request)
{
    return request->shard == MAP_SHARD && slice_equal(request->key, slice_borrow(MAP_KEY, strlen(MAP_KEY)));
}

void maps_sent(struct sim *sim, const struct request *request)
{
    struct sim_maps *maps = &sim->maps;
    const struct entry *entry = &request->put_data.entry;
    struct map *map;
    if (!message_is_put(request->kind) || !maps_is_register(request) || find_sent(maps, entry->value_digest))
        return;
    if (request->payload.bytes < entry->value_bytes ||
        map_decode(slice_borrow(request->payload.at, entry->value_bytes), &map) != AREG_OK) {
        broken(sim, "P1", "a process writes a value to the map's register that is no map");
        return;
    }
    CHECK(array_grow((void **)&maps->sent, maps->sent_count, &maps->sent_room, sizeof *maps->sent));
    maps->sent[maps->sent_count++] = (struct sent_map){.digest = entry->value_digest, .map = map};
}

void maps_handled(struct sim *sim, const struct sim_caller *from, const struct request *request,
                  const struct reply *reply)
{
    const struct sim_host *host = &sim->hosts[from->host_index];
    const bool is_vote = request->kind == MESSAGE_PREPARE || request->kind == MESSAGE_ACCEPT;
    const bool is_write = message_is_put(request->kind) || request->kind == MESSAGE_CLAIM;
    if (is_vote && reply->status == REPLY_OK && reply->consensus.is_granted &&
        request->map_serial < host->snapshot->map->serial)
        broken(sim, "serial", "host %s stores map %llu, but votes for a plan of map %llu", host->id.text,
               (unsigned long long)host->snapshot->map->serial, (unsigned long long)request->map_serial);
    if (is_write && reply->status == REPLY_OK && request->shard == MAP_SHARD &&
        role_is_limited(sim->clients[from->client_index].access.grant.role))
        broken(sim, "access", "host %s lets a limited key write in the map's shard", host->id.text);
}

/* ---------------------------------------------------------------- maps that take effect */

/* The last decided configuration of a shard, which no host need have stored as a successor yet. */
static uint32_t last_decided(const struct sim *sim, const struct sequence *sequence)
{
    const uint32_t chosen = sim->configs[sequence_last(sequence)]->chosen;
    return chosen == CONFIG_NONE ? sequence_last(sequence) : chosen;
}

static void check_members(struct sim *sim, const struct map *map, uint32_t number)
{
    const struct sim_config *config = sim->configs[number];
    for (unsigned i = 0; i < config->config.member_count; i++)
        if (sim->hosts[config->hosts[i]].has_left)
            broken(sim, "P3", "host %s has left the map (map %llu), but is a member of %s",
                   host_name(sim, config->hosts[i]), (unsigned long long)map->serial,
                   sequence_describe(sim, number).text);
}

/* Whether the map wants this code, on these hosts. */
static bool wants_members(const struct map *map, const struct config *config)
{
    const struct map_shard *wanted = map_shard(map, config->shard);
    bool is_same = wanted && code_equal(config->code, map_pool_of_shard(map, config->shard)->pool.code);
    for (unsigned i = 0; i < config->member_count && is_same; i++)
        is_same = host_id_equal(&config->members[i].id, &map->hosts[wanted->members[i]].id);
    return is_same;
}

static void check_shard(struct sim *sim, const struct map *map, const struct sequence *sequence, bool is_first)
{
    if (sequence->count == 0) {
        broken(sim, "P1", "pool %s is ready in map %llu, but no host has finalized c0 of shard %u",
               map_pool_of_shard(map, sequence->shard)->pool.name, (unsigned long long)map->serial, sequence->shard);
        return;
    }
    const uint32_t last = last_decided(sim, sequence);
    check_members(sim, map, sequence_base(sequence));
    check_members(sim, map, last);
    /* If the shards of a pool have different codes, the founding chooses one of them. */
    const struct config *config = &sim->configs[last]->config;
    if (is_first && code_equal(config->code, map_pool_of_shard(map, config->shard)->pool.code) &&
        !wants_members(map, config))
        broken(sim, "wanted", "the founding ends with map %llu, which does not want %s",
               (unsigned long long)map->serial, sequence_describe(sim, last).text);
}

/*
 * The admin switches most removed hosts off, except in a run with machines. An event does it, because such a host may
 * be in its commit right now.
 */
static void follow_hosts(struct sim *sim, const struct map *before, const struct map *map)
{
    const bool was_founded = before && map_is_founded(before);
    for (uint32_t i = 0; i < sim->host_count; i++) {
        const struct host_id *id = &sim->hosts[i].id;
        if (map_host_index(map, id) >= 0) {
            sim->hosts[i].has_left = false;
        } else if (was_founded && map_host_index(before, id) >= 0) {
            sim->hosts[i].has_left = sim->hosts[i].has_ever_left = true;
            sim->report->maps.hosts_removed++;
            if (sim->options.has_machines || random_below(&sim->random, 8) == 0)
                sim->maps.has_removed_host_run = true;
            else
                sim_push(sim, sim->now_ns, (struct event){.kind = EVENT_SWITCH_OFF, .a = i});
        }
    }
}

static void take_effect(struct sim *sim, struct sent_map *sent)
{
    struct sim_maps *maps = &sim->maps;
    const struct map *before = maps->latest;
    struct map *map = sent->map;
    if (before && map->serial <= before->serial) {
        broken(sim, "P1", "map %llu (%s: %s) takes effect after map %llu (%s: %s)", (unsigned long long)map->serial,
               map->author, map->reason, (unsigned long long)before->serial, before->author, before->reason);
        return;
    }
    sent->is_chosen = true;
    maps->latest = map;
    sim->report->maps.maps++;
    trace(sim, TRACE_MAP, map->serial, 0, 0, 0);
    follow_hosts(sim, before, map);
    rebuilds_watch_map(sim, before, map);
    const bool is_first = map_is_founded(map) && !(before && map_is_founded(before));
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        for (uint32_t i = 0; i < pool->pool.shard_count && pool->state == POOL_READY; i++)
            check_shard(sim, map, sequence_of_shard(sim, pool->pool.shard_first + i), is_first);
    pools_follow(sim, map);
}

static struct map_votes *votes_of(struct sim_maps *maps, uint32_t number, struct tag tag)
{
    for (uint32_t i = maps->votes_count; i-- > 0;)
        if (maps->votes[i].number == number && tag_equal(maps->votes[i].tag, tag))
            return &maps->votes[i];
    CHECK(array_grow((void **)&maps->votes, maps->votes_count, &maps->votes_room, sizeof *maps->votes));
    maps->votes[maps->votes_count] = (struct map_votes){.number = number, .tag = tag};
    return &maps->votes[maps->votes_count++];
}

void maps_stored(struct sim *sim, uint32_t host_index, uint32_t number, const struct entry *entry)
{
    const struct sim_config *config = sim->configs[number];
    struct sent_map *sent = find_sent(&sim->maps, entry->value_digest);
    if (!sent) {
        broken(sim, "P1", "host %s stores a map that no engine has written", host_name(sim, host_index));
        return;
    }
    if (sent->is_chosen)
        return;
    struct map_votes *votes = votes_of(&sim->maps, number, entry->tag);
    voters_add(&votes->voters, (unsigned)sequence_member(config, host_index));
    if (2 * voters_count(votes->voters) > config->config.member_count)
        take_effect(sim, sent);
}

void maps_watch_copy(struct sim *sim, const char *owner, const struct map *copy)
{
    const struct sim_maps *maps = &sim->maps;
    for (uint32_t i = maps->sent_count; i-- > 0;)
        if (maps->sent[i].is_chosen && maps->sent[i].map->serial == copy->serial &&
            slice_equal(maps->sent[i].map->encoded, copy->encoded))
            return;
    if (copy->serial > 0)
        broken(sim, "P1", "%s has a map %llu (%s: %s) that has not taken effect", owner,
               (unsigned long long)copy->serial, copy->author, copy->reason);
}

/* ---------------------------------------------------------------- configurations */

void maps_watch_first(struct sim *sim, uint32_t number, bool is_finalized)
{
    struct sim_config *config = sim->configs[number];
    struct sequence *sequence = config->sequence;
    const bool is_of_map = sequence->shard == MAP_SHARD;
    if (is_of_map && !is_finalized)
        return; /* Each founder joins its own c0, and only one is decided. */
    if (is_of_map && number != sim->maps.founding)
        broken(sim, "P1", "%s is finalized, but was not decided", sequence_describe(sim, number).text);
    if (sequence->first != CONFIG_NONE && sequence->first != number)
        broken(sim, "P1", "shard %u has two c0: %s and %s", sequence->shard,
               sequence_describe(sim, sequence->first).text, sequence_describe(sim, number).text);
    sequence->first = number;
    if (is_finalized && sequence->count == 0) {
        sequence->numbers[sequence->count++] = number;
        config->is_finalized = true;
    }
}

/* Incarnations are not compared, because a member may have got a new disk since the map was made. */
static bool was_wanted(const struct sim_maps *maps, const struct config *config)
{
    for (const struct sent_map *sent = maps->sent; sent < maps->sent + maps->sent_count; sent++)
        if (sent->is_chosen && wants_members(sent->map, config))
            return true;
    return false;
}

static void watch_founding(struct sim *sim, uint32_t number, uint32_t decided)
{
    struct sim_maps *maps = &sim->maps;
    if (maps->founding == decided)
        return;
    if (maps->founding != CONFIG_NONE)
        broken(sim, "P1", "two foundings have been decided: %s and %s", sequence_describe(sim, maps->founding).text,
               sequence_describe(sim, decided).text);
    else if (sim->configs[number]->chosen != CONFIG_NONE)
        broken(sim, "P1", "a founding is decided in %s, which has decided a successor",
               sequence_describe(sim, number).text);
    maps->founding = decided;
    trace(sim, TRACE_DECIDED, 0, decided, 0, 0);
}

void maps_watch_decision(struct sim *sim, uint32_t number, uint32_t decided)
{
    const struct sim_maps *maps = &sim->maps;
    const struct sim_config *config = sim->configs[decided];
    if (config->config.index == 0) {
        watch_founding(sim, number, decided);
    } else if (config->config.shard == 0 && maps->founding != CONFIG_NONE && !maps->latest) {
        broken(sim, "P1", "%s is decided over the founding", sequence_describe(sim, decided).text);
    } else if (maps_is_founded(sim) && !config->sequence->is_dropped) {
        check_members(sim, maps->latest, decided);
        if (!was_wanted(maps, &config->config) && strcmp(config->config.reason, RESCUE_REASON) != 0)
            broken(sim, "wanted", "%s is decided, but no map has wanted it", sequence_describe(sim, decided).text);
    }
}

/* ---------------------------------------------------------------- P4 */

/* Only a rescue completes a rescue. If that has died before any member stored the link, nobody knows of it. */
static bool has_unseen_rescue(const struct sim *sim, uint32_t number)
{
    const struct sim_config *config = sim->configs[number];
    return config->chosen != CONFIG_NONE && config->linked.bits == 0 &&
           config_is_of_rescue(&sim->configs[config->chosen]->config);
}

/* The check must not use map_is_content_with(), because the rebalancer relies on that. */
static bool is_as_wanted(const struct sim *sim, const struct map *map, const struct sequence *sequence)
{
    const struct pool *pool = &map_pool_of_shard(map, sequence->shard)->pool;
    const uint32_t number = sequence_base(sequence);
    const struct config *config = &sim->configs[number]->config;
    bool is_same = (number == last_decided(sim, sequence) || has_unseen_rescue(sim, number)) &&
                   wants_members(map, config) && config->delta == pool->delta && config->kind == pool->kind;
    for (unsigned i = 0; i < config->member_count && is_same; i++)
        is_same = !sequence_has_forgotten(sim, number, i) &&
                  addresses_find_host(sim, config->members[i].address) != PROCESS_NONE;
    return is_same;
}

bool maps_is_ready(const struct sim *sim, uint32_t shard)
{
    const struct map_pool *pool = map_pool_of_shard(sim->maps.latest, shard);
    return pool && pool->state == POOL_READY;
}

bool maps_find_work(const struct sim *sim, char what[SIM_WHY_BYTES])
{
    const struct map *map = sim->maps.latest;
    for (uint32_t i = 0; i < sim->sequences.count; i++) {
        const struct sequence *sequence = sequence_at(sim, i);
        if (maps_is_ready(sim, sequence->shard) && !is_as_wanted(sim, map, sequence))
            return snprintf(what, SIM_WHY_BYTES, "%s is not finalized, or not as the map wants it",
                            sequence_describe(sim, last_decided(sim, sequence)).text);
    }
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        if (pool->state == POOL_DELETING)
            return snprintf(what, SIM_WHY_BYTES, "the name of pool %s is not free", pool->pool.name);
    for (const struct map_host *host = map->hosts; host < map->hosts + map->host_count; host++) {
        const struct config_snapshot *snapshot = sim->hosts[host_of_id(sim, &host->id)].snapshot;
        if (host->is_leaving)
            return snprintf(what, SIM_WHY_BYTES, "host %s has not left", host->id.text);
        if (snapshot && snapshot->map->serial < map->serial)
            return snprintf(what, SIM_WHY_BYTES, "host %s has no copy of it", host->id.text);
    }
    return false;
}
