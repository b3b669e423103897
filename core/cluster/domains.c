#include "core/cluster/domains.h"

#include "core/cluster/address.h"
#include "core/cluster/map_pools.h"
#include "core/cluster/quorum.h"

#include <stdio.h>
#include <string.h>

struct domains domains_of(const struct map *map, enum domain_kind kind)
{
    struct domains domains = {0};
    char machines[HOST_COUNT_MAX][ADDRESS_BYTES_MAX + 1];
    for (unsigned i = 0; i < map->host_count; i++) {
        const char *rack = map->hosts[i].rack;
        const char *machine = address_machine(map->hosts[i].address, machines[i]);
        unsigned first = 0;
        for (; first < i; first++) {
            const bool is_in_rack = strcmp(map->hosts[first].rack, rack) == 0;
            const bool is_on_machine = machine[0] && strcmp(machines[first], machine) == 0;
            if (kind == DOMAIN_MACHINE ? is_on_machine : is_in_rack && (rack[0] || is_on_machine))
                break;
        }
        domains.first[i] = (uint8_t)first;
    }
    return domains;
}

unsigned domains_count_with(const struct domains *domains, const uint8_t *members, unsigned member_count, unsigned host)
{
    unsigned count = 0;
    for (unsigned i = 0; i < member_count; i++)
        count += domains->first[members[i]] == domains->first[host];
    return count;
}

/* The racks or machines whose loss stops a shard, each by its first host. */
struct fatal {
    struct host_set firsts;
    unsigned count;
    const struct map_host *example; /* NULL: there is none */
};

static struct fatal find_fatal(const struct map *map, enum domain_kind kind, const struct map_pool *pool)
{
    const struct domains domains = domains_of(map, kind);
    const unsigned n = pool->pool.code.n;
    const unsigned tolerance = code_tolerance(pool->pool.code);
    struct fatal fatal = {0};
    for (unsigned i = 0; pool->shards && i < pool->pool.shard_count; i++)
        for (const uint8_t *member = pool->shards[i].members; member < pool->shards[i].members + n; member++) {
            const unsigned count = domains_count_with(&domains, pool->shards[i].members, n, *member);
            const bool is_named = kind == DOMAIN_MACHINE || map->hosts[*member].rack[0];
            if (count == 1 || count <= tolerance || !is_named || host_set_has(&fatal.firsts, domains.first[*member]))
                continue;
            host_set_add(&fatal.firsts, domains.first[*member]);
            fatal.count++;
            fatal.example = fatal.example ? fatal.example : &map->hosts[*member];
        }
    return fatal;
}

const char *domains_fatal_rack(const struct map *map, const struct map_pool *pool)
{
    const struct map_host *host = find_fatal(map, DOMAIN_RACK, pool).example;
    return host ? host->rack : NULL;
}

const char *domains_fatal_machine(const struct map *map, const struct map_pool *pool,
                                  char machine[ADDRESS_BYTES_MAX + 1])
{
    const struct map_host *host = find_fatal(map, DOMAIN_MACHINE, pool).example;
    return host ? address_machine(host->address, machine) : NULL;
}

bool domains_become_fatal(const struct map *before, const struct map *after, const struct map_pool *pool,
                          char why[DOMAINS_WHY_BYTES])
{
    const struct map_pool *former = map_pool_of_shard(before, pool->pool.shard_first);
    char machine[ADDRESS_BYTES_MAX + 1];
    for (enum domain_kind kind = DOMAIN_RACK; former && kind <= DOMAIN_MACHINE; kind++) {
        const struct fatal was = find_fatal(before, kind, former);
        const struct fatal is = find_fatal(after, kind, pool);
        if (is.count <= was.count)
            continue;
        unsigned first = 0;
        while (!host_set_has(&is.firsts, first) || host_set_has(&was.firsts, first))
            first++;
        const struct map_host *host = &after->hosts[first];
        snprintf(why, DOMAINS_WHY_BYTES, "pool %s would stop tolerating the loss of %s %s", pool->pool.name,
                 kind == DOMAIN_RACK ? "rack" : "machine",
                 kind == DOMAIN_RACK ? host->rack : address_machine(host->address, machine));
        return true;
    }
    return false;
}

bool domains_can_be_tolerated(const struct map *map, enum domain_kind kind, const struct map_pool *pool,
                              struct code code, const struct host_set *absent)
{
    const struct domains domains = domains_of(map, kind);
    uint8_t members[MEMBER_COUNT_MAX];
    unsigned count = 0;
    for (unsigned i = 0; i < map->host_count && count < code.n; i++)
        if (map_pool_may_use(map, pool, i) && !host_set_has(absent, i) &&
            domains_count_with(&domains, members, count, i) < code_tolerance(code))
            members[count++] = (uint8_t)i;
    return count == code.n;
}
