#include "reconfig/health/shards.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/cluster/domains.h"
#include "core/plant.h"
#include "reconfig/health/gaps.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A look that is about to fail spends this much of its time on finding the silent hosts. */
#define FIND_SILENT_NS UINT64_C(1000000000)

struct shard *shards_find(const struct shards *shards, uint32_t number)
{
    unsigned low = 0;
    for (unsigned high = shards->count; low < high;) {
        const unsigned middle = (low + high) / 2;
        if (shards->at[middle].shard < number)
            low = middle + 1;
        else
            high = middle;
    }
    return low < shards->count && shards->at[low].shard == number ? &shards->at[low] : NULL;
}

unsigned shards_position(const struct shards *shards, uint32_t number)
{
    const struct shard *shard = shards_find(shards, number);
    CHECK(shard);
    return (unsigned)(shard - shards->at);
}

const struct map *shards_founded_map(const struct shards *shards)
{
    return shards->map && shards->map->serial > 0 ? shards->map : NULL;
}

/* ---------------------------------------------------------------- reading configurations */

/* The engine delivers only descriptors that can be decoded. */
void shard_take(struct shard *shard, struct client_done *done)
{
    shard->error = done->error;
    snprintf(shard->detail, sizeof shard->detail, "%s", done->detail);
    if (done->current.bytes > 0)
        shard->has_current = config_decode(done->current, &shard->current) == AREG_OK;
    if (done->current.bytes > 0 || done->pending.bytes > 0)
        shard->has_pending = done->pending.bytes > 0 && config_decode(done->pending, &shard->pending) == AREG_OK;
    slice_unref(&done->current);
    slice_unref(&done->pending);
}

bool shard_guess(struct shard *shard, const struct map *map)
{
    if (!shard->has_current)
        shard->has_current = shard->is_guess = map_wanted_config(map, shard->shard, &shard->current);
    return shard->has_current;
}

/* Only a finalized configuration has a successor. */
bool shard_follow(struct shard *shard, struct link link)
{
    struct config next;
    if (!shard->has_current || config_decode(link.descriptor, &next) != AREG_OK ||
        !config_same_shard(&next, &shard->current) || next.index <= shard->current.index)
        return false;
    if (link.status == LINK_FINALIZED) {
        shard->current = next;
        shard->has_pending &= config_id_equal(shard->pending.parent, next.id);
        return true;
    }
    if (!config_id_equal(next.parent, shard->has_pending ? shard->pending.id : shard->current.id))
        return false;
    if (shard->has_pending)
        shard->current = shard->pending;
    shard->pending = next;
    shard->has_pending = true;
    return true;
}

static void end_look(struct client_done *done, void *arg)
{
    shard_take(arg, done);
}

static enum areg_error begin_look(struct inquiry *inquiry, struct shard *shard, uint64_t patience_ns)
{
    const struct client_op op = {
        .kind = CLIENT_RECONFIGURE,
        .change.goal = RECONFIGURE_LOOK,
        .shard = shard->shard,
        .deadline_ns = port_now_ns(inquiry->port) + patience_ns,
    };
    shard->look = (struct port_op){.outcome = end_look, .arg = shard};
    return port_submit(inquiry->port, &op, &shard->look);
}

/* After an interrupt the looks are abandoned, because their outcomes would be written to the caller's shards. */
static enum areg_error await_looks(struct port *port, struct shards *shards, uint64_t until_ns)
{
    while (port->running_count > 0 && port_now_ns(port) < until_ns && !port_is_interrupted(port))
        port_wait(port, until_ns);
    if (!port_is_interrupted(port))
        return AREG_OK;
    for (unsigned i = 0; i < shards->count; i++)
        port_abandon(port, &shards->at[i].look);
    return AREG_ECANCELED;
}

enum look_scope { LOOK_ALL, LOOK_SELECTED };

static enum areg_error look_at(struct inquiry *inquiry, enum look_scope scope, struct shards *shards,
                               uint64_t patience_ns)
{
    const uint64_t begun_ns = port_now_ns(inquiry->port);
    const uint64_t wasted_ns = inquiry->wasted_ns;
    const uint64_t doubt_ns = begun_ns + patience_ns - u64_min(patience_ns / 2, FIND_SILENT_NS);
    enum areg_error error = AREG_OK;
    for (unsigned i = 0; i < shards->count && !error; i++)
        while ((scope == LOOK_ALL || shards->at[i].is_selected) &&
               (error = begin_look(inquiry, &shards->at[i], patience_ns)) == AREG_EBUSY &&
               !inquiry_is_interrupted(inquiry))
            port_wait(inquiry->port, UINT64_MAX);
    if (await_looks(inquiry->port, shards, doubt_ns) != AREG_OK)
        return AREG_ECANCELED;
    if (inquiry->port->running_count == 0)
        return error;
    hosts_find_silent(inquiry, begun_ns + patience_ns);
    if (await_looks(inquiry->port, shards, UINT64_MAX) != AREG_OK)
        return AREG_ECANCELED;
    for (unsigned i = 0; i < shards->count; i++)
        if (shards->at[i].error)
            inquiry->wasted_ns = wasted_ns + port_now_ns(inquiry->port) - begun_ns;
    return error;
}

static void count_unknown(struct shards *shards)
{
    shards->unknown_count = 0;
    for (unsigned i = 0; i < shards->count; i++)
        shards->unknown_count += shards->at[i].is_selected && shards->at[i].error;
}

enum areg_error shards_look(struct inquiry *inquiry, uint64_t patience_ns, struct shards *shards)
{
    const struct map_pool *pools = inquiry->map->pools;
    const struct map_pool *end = pools + inquiry->map->pool_count;
    unsigned count = 0;
    for (const struct map_pool *pool = pools; pool < end; pool++)
        count += pool->pool.shard_count;
    *shards = (struct shards){.map = map_ref(inquiry->map), .at = calloc(count + 1, sizeof *shards->at)};
    if (!shards->at)
        return AREG_ENOMEM;
    for (const struct map_pool *pool = pools; pool < end; pool++)
        for (unsigned i = 0; pool->state == POOL_READY && i < pool->pool.shard_count; i++) {
            struct shard *shard = &shards->at[shards->count++];
            shard->shard = pool->pool.shard_first + i;
            shard->pool = &pool->pool;
            shard->is_selected = !inquiry->pool || shard->pool == inquiry->pool;
        }
    const enum areg_error error = look_at(inquiry, LOOK_ALL, shards, patience_ns);
    count_unknown(shards);
    return error;
}

enum areg_error shards_look_again(struct inquiry *inquiry, uint64_t patience_ns, struct shards *shards)
{
    const enum areg_error error = look_at(inquiry, LOOK_SELECTED, shards, patience_ns);
    count_unknown(shards);
    return error;
}

void shards_fini(struct shards *shards)
{
    free(shards->at);
    map_unref(shards->map);
    *shards = (struct shards){0};
}

/* ---------------------------------------------------------------- hosts */

/* Append the members that are not listed yet. A host with two addresses is asked at the newer one. */
static bool add_hosts(struct host_asked **hosts, unsigned *host_count, const struct config *config)
{
    for (const struct member *member = config->members; member < config->members + config->member_count; member++) {
        const struct host_asked *known = hosts_find(*hosts, *host_count, &member->id);
        const size_t index = known ? (size_t)(known - *hosts) : *host_count;
        if (!known) {
            struct host_asked *more = realloc(*hosts, (index + 1) * sizeof *more);
            if (!more)
                return false;
            more[(*host_count)++] = host_query(&member->id, member->address, DIRECT_AWAITED);
            *hosts = more;
        }
        struct host_asked *host = &(*hosts)[index];
        if (config->time_ns > host->address_ns) {
            host->address_ns = config->time_ns;
            memcpy(host->address, member->address, sizeof host->address);
        }
        if (!host_probe_add(host, config))
            return false;
    }
    return true;
}

bool shards_list_hosts(const struct shards *shards, struct host_asked **hosts, unsigned *host_count)
{
    bool has_memory = true;
    *hosts = NULL;
    *host_count = 0;
    for (unsigned i = 0; i < shards->count && has_memory; i++)
        if (shards->at[i].has_current)
            has_memory = add_hosts(hosts, host_count, &shards->at[i].current);
    for (unsigned i = 0; i < shards->count && has_memory; i++)
        if (shards->at[i].has_pending)
            has_memory = add_hosts(hosts, host_count, &shards->at[i].pending);
    if (!has_memory) {
        hosts_free(*hosts, *host_count);
        *hosts = NULL;
        *host_count = 0;
    }
    shards_count_memberships(shards, *hosts, *host_count);
    return has_memory;
}

enum areg_error shards_ask_hosts(struct inquiry *inquiry, const struct shards *shards, uint64_t until_ns,
                                 struct host_asked **hosts, unsigned *host_count)
{
    const enum areg_error error =
        shards_list_hosts(shards, hosts, host_count) ? hosts_ask(inquiry, *hosts, *host_count, until_ns) : AREG_ENOMEM;
    if (error)
        hosts_free(*hosts, *host_count);
    return error;
}

unsigned shard_count_memberships(const struct shard *shard, const struct host_id *id)
{
    return (unsigned)((shard->has_current && config_member_index(&shard->current, id) >= 0) +
                      (shard->has_pending && config_member_index(&shard->pending, id) >= 0));
}

static void count_members(const struct config *config, unsigned position, struct host_asked *hosts, unsigned host_count)
{
    for (unsigned i = 0; i < config->member_count; i++) {
        const struct host_asked *found = hosts_find(hosts, host_count, &config->members[i].id);
        if (!found)
            continue;
        struct host_asked *host = &hosts[found - hosts];
        host->membership_count++;
        host->map_count += config->shard == MAP_SHARD;
        host->apart[position / 64] &= ~(UINT64_C(1) << position % 64);
    }
}

void shards_count_memberships(const struct shards *shards, struct host_asked *hosts, unsigned host_count)
{
    for (unsigned i = 0; i < host_count; i++) {
        hosts[i].membership_count = hosts[i].map_count = 0;
        memset(hosts[i].apart, 0xFF, sizeof hosts[i].apart);
    }
    for (unsigned i = 0; i < shards->count; i++) {
        if (shards->at[i].has_current)
            count_members(&shards->at[i].current, i, hosts, host_count);
        if (shards->at[i].has_pending)
            count_members(&shards->at[i].pending, i, hosts, host_count);
    }
}

void shards_note_restores(struct shards *shards, const struct host_asked *hosts, unsigned host_count)
{
    for (struct shard *shard = shards->at; shard < shards->at + shards->count; shard++) {
        shard->restored_serial = 0;
        for (const struct host_asked *host = hosts; host < hosts + host_count && shard->has_current; host++)
            if (host->status.restored_serial.value > shard->restored_serial &&
                config_member_index(&shard->current, &host->id) >= 0 && !host_is_restored(host, &shard->current))
                shard->restored_serial = host->status.restored_serial.value;
    }
}

const struct shard *shards_next_of(const struct shards *shards, const struct shard *after,
                                   const struct host_asked *host)
{
    for (unsigned i = after ? (unsigned)(after - shards->at) + 1 : 0; i < shards->count; i = (i / 64 + 1) * 64) {
        const uint64_t bits = ~host->apart[i / 64] >> i % 64;
        const unsigned position = bits ? i + (unsigned)__builtin_ctzll(bits) : UINT32_MAX;
        if (position < shards->count)
            return &shards->at[position];
    }
    return NULL;
}

/* A negative `least` is unknown. */
static void lower_share(double *least, struct status_number total, unsigned membership_count)
{
    const double share = (double)total.value / membership_count;
    if (total.is_known && (*least < 0 || share < *least))
        *least = share;
}

static double zero_if_unknown(double share)
{
    return share < 0 ? 0 : share;
}

/* Handoffs stay with their hosts in a change, so no member receives them. */
static struct status_number without_handoffs(const struct host_asked *host, struct status_number bytes)
{
    bytes.value -= u64_min(host->status.handoff_bytes.value, bytes.value);
    return bytes;
}

struct shard_share shard_share(const struct shard *shard, const struct host_asked *hosts, unsigned host_count)
{
    struct shard_share least = {-1, -1, -1, -1, -1};
    double key_count = -1; /* of its pool alone; the slots of emptier pools lower the other figures */
    const enum gaps gaps_max = gaps_of_shard(shard, hosts, host_count);
    for (unsigned i = 0; i < shard->current.member_count && shard->has_current; i++) {
        const struct host_asked *host = hosts_find(hosts, host_count, &shard->current.members[i].id);
        if (!voters_has(code_holders(shard->current.code), i) || !host || host->membership_count == host->map_count ||
            gaps_of_host(host) > gaps_max)
            continue;
        const unsigned count = host->membership_count - host->map_count;
        lower_share(&least.register_count, host->status.register_count, count);
        const struct reported_usage usage = status_usage_in(&host->status, shard->pool->shard_first);
        if (usage.slot_count > 0)
            lower_share(&key_count, (struct status_number){.is_known = true, .value = usage.key_count},
                        (unsigned)usage.slot_count);
        lower_share(&least.tombstone_count, host->status.tombstone_count, count);
        lower_share(&least.entry_count, host->status.entry_count, count);
        lower_share(&least.fragment_bytes, without_handoffs(host, host->status.fragment_bytes), count);
        lower_share(&least.used_bytes, without_handoffs(host, host->status.used_bytes), count);
    }
    return (struct shard_share){
        .register_count = zero_if_unknown(least.register_count > key_count ? least.register_count : key_count),
        .tombstone_count = zero_if_unknown(least.tombstone_count),
        .entry_count = zero_if_unknown(least.entry_count),
        .fragment_bytes = zero_if_unknown(least.fragment_bytes),
        .used_bytes = zero_if_unknown(least.used_bytes),
    };
}

static const char *find_fatal_rack(const struct map *map, const struct config *config)
{
    const char *racks[MEMBER_COUNT_MAX];
    for (unsigned i = 0; i < config->member_count; i++) {
        const int position = map_host_index(map, &config->members[i].id);
        unsigned count = 1;
        racks[i] = position < 0 ? "" : map->hosts[position].rack;
        for (unsigned j = 0; j < i && racks[i][0]; j++)
            count += strcmp(racks[j], racks[i]) == 0;
        if (count > 1 && count > code_tolerance(config->code))
            return racks[i];
    }
    return NULL;
}

const char *shards_fatal_rack(const struct shards *shards, const struct pool *pool)
{
    const char *rack = domains_fatal_rack(shards->map, map_pool_of_shard(shards->map, pool->shard_first));
    for (unsigned i = 0; i < pool->shard_count && !rack && !PLANTED(PLANT_STATUS_RACK_BY_MAP); i++) {
        const struct shard *shard = shards_find(shards, pool->shard_first + i);
        if (shard && shard->has_current)
            rack = find_fatal_rack(shards->map, &shard->current);
        if (shard && shard->has_pending && !rack)
            rack = find_fatal_rack(shards->map, &shard->pending);
    }
    return rack;
}

bool configs_are_alike(const struct config *a, const struct config *b)
{
    bool is_alike = a->index == b->index && a->delta == b->delta && code_equal(a->code, b->code) && a->kind == b->kind;
    for (unsigned i = 0; i < a->member_count && is_alike; i++)
        is_alike = host_id_equal(&a->members[i].id, &b->members[i].id) &&
                   strcmp(a->members[i].address, b->members[i].address) == 0;
    return is_alike;
}

bool shards_have_host(const struct shards *shards, const struct host_id *id)
{
    for (unsigned i = 0; i < shards->count; i++)
        if (shard_count_memberships(&shards->at[i], id) > 0)
            return true;
    return false;
}

bool shards_select_host(const struct shards *shards, const struct host_id *id)
{
    for (unsigned i = 0; i < shards->count; i++)
        if (shards->at[i].is_selected && shards->at[i].has_current &&
            config_member_index(&shards->at[i].current, id) >= 0)
            return true;
    return false;
}

struct shard_name shard_name(const struct shard *shard)
{
    struct shard_name name = {"the map"};
    if (shard->shard != MAP_SHARD)
        snprintf(name.text, sizeof name.text, "pool %s, shard %" PRIu32, shard->pool->name, shard->shard);
    return name;
}

bool shard_is_switching(const struct shard *shard)
{
    return shard->current.kind < POOL_TRANSACTIONAL &&
           (shard->pool->kind >= POOL_TRANSACTIONAL ||
            (shard->has_pending && shard->pending.kind >= POOL_TRANSACTIONAL));
}
