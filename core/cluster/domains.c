#include "core/cluster/domains.h"

#include "core/cluster/address.h"
#include "core/cluster/map_pools.h"
#include "core/cluster/quorum.h"

#include <stdio.h>
#include <string.h>

/* ---------------------------------------------------------------- the names of machines */

static void take_name(char name[MACHINE_NAME_BYTES_MAX + 1], const struct settings_field *field)
{
    const bool is_valid = name_is_valid(field->value, MACHINE_NAME_BYTES_MAX);
    snprintf(name, MACHINE_NAME_BYTES_MAX + 1, "%.*s", is_valid ? MACHINE_NAME_BYTES_MAX : 0, field->value);
}

void host_name_machine(struct map_host *host, const struct cluster_settings *settings)
{
    const struct settings_owner owner = settings_owner_of_host(&host->id);
    const struct settings_field field = cluster_settings_get(settings, FIELD_MACHINE, &owner);
    take_name(host->machine, &field);
}

struct machine_names {
    char at[HOST_COUNT_MAX][MACHINE_NAME_BYTES_MAX + 1]; /* by position in the map */
};

static void read_names(const struct map *map, const struct cluster_settings *settings, struct machine_names *names)
{
    struct settings_field field;
    struct host_id id;
    *names = (struct machine_names){0};
    for (size_t offset = 0; cluster_settings_next(settings, &offset, &field);)
        if (settings_field_is(&field, FIELD_MACHINE) && host_id_parse(field.owner.name, &id) &&
            map_host_index(map, &id) >= 0)
            take_name(names->at[map_host_index(map, &id)], &field);
}

void map_name_machines(struct map *map, const struct cluster_settings *settings)
{
    struct machine_names names;
    read_names(map, settings, &names);
    for (unsigned i = 0; i < map->host_count; i++)
        memcpy(map->hosts[i].machine, names.at[i], sizeof names.at[i]);
}

struct map *map_with_machines(struct map *map, const struct cluster_settings *settings)
{
    struct machine_names names;
    bool has_names = true;
    read_names(map, settings, &names);
    for (unsigned i = 0; i < map->host_count; i++)
        has_names &= strcmp(map->hosts[i].machine, names.at[i]) == 0;
    if (has_names)
        return map_ref(map);
    struct map *named = map_copy(map);
    if (named) {
        map_name_machines(named, settings);
        named->encoded = slice_ref(map->encoded);
    }
    return named;
}

const char *host_machine(const struct map_host *host, char machine[ADDRESS_BYTES_MAX + 1])
{
    return host->machine[0] ? memcpy(machine, host->machine, sizeof host->machine)
                            : address_machine(host->address, machine);
}

const char *map_machine_of(const struct map *map, const struct host_id *id, const char *address,
                           char machine[ADDRESS_BYTES_MAX + 1])
{
    const int position = map ? map_host_index(map, id) : -1;
    return position >= 0 && map->hosts[position].machine[0] ? host_machine(&map->hosts[position], machine)
                                                            : address_machine(address, machine);
}

/* The machine name that other hosts at this address have. NULL if there is no such host, or if their names differ. */
static const char *find_name_at(const struct map *map, const struct host_id *id, const char *machine)
{
    char other_machine[ADDRESS_BYTES_MAX + 1];
    const char *name = NULL;
    for (const struct map_host *other = map->hosts; machine[0] && other < map->hosts + map->host_count; other++) {
        if (host_id_equal(&other->id, id) || strcmp(address_machine(other->address, other_machine), machine) != 0)
            continue;
        if (name && strcmp(name, other->machine) != 0)
            return NULL;
        name = other->machine;
    }
    return name;
}

void host_take_machine_of_mates(struct map_host *host, const char *former_address, const struct map *map)
{
    char machines[2][ADDRESS_BYTES_MAX + 1];
    const char *name = find_name_at(map, &host->id, address_machine(host->address, machines[0]));
    const char *former_name = find_name_at(map, &host->id, address_machine(former_address, machines[1]));
    const bool has_moved = strcmp(machines[0], machines[1]) != 0;
    if (name && (has_moved || !host->machine[0]))
        memcpy(host->machine, name, sizeof host->machine);
    else if (has_moved && former_name && strcmp(former_name, host->machine) == 0)
        host->machine[0] = 0;
}

void host_take_rack_of_machine(struct map_host *host, const struct map *map)
{
    char machines[2][ADDRESS_BYTES_MAX + 1];
    const struct map_host *mate = NULL;
    if (!host_machine(host, machines[0])[0])
        return;
    for (const struct map_host *other = map->hosts; other < map->hosts + map->host_count; other++) {
        if (!other->rack[0] || strcmp(host_machine(other, machines[1]), machines[0]) != 0)
            continue;
        if (!mate || strcmp(other->rack, host->rack) == 0)
            mate = other;
    }
    if (mate)
        memcpy(host->rack, mate->rack, sizeof host->rack);
}

/* ---------------------------------------------------------------- domains */

struct domains domains_of(const struct map *map, enum domain_kind kind)
{
    struct domains domains = {0};
    char machines[HOST_COUNT_MAX][ADDRESS_BYTES_MAX + 1];
    for (unsigned i = 0; i < map->host_count; i++) {
        const char *rack = map->hosts[i].rack;
        const char *machine = host_machine(&map->hosts[i], machines[i]);
        unsigned first = 0;
        for (; first < i; first++) {
            const bool is_in_rack = strcmp(map->hosts[first].rack, rack) == 0;
            const bool is_on_machine = machine[0] && strcmp(machines[first], machine) == 0;
            if (kind == DOMAIN_MACHINE ? is_on_machine
                                       : is_in_rack && (rack[0] || (is_on_machine && kind == DOMAIN_RACK)))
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
    return host ? host_machine(host, machine) : NULL;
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
        const bool is_own = pool->pool.shard_first == MAP_SHARD;
        snprintf(why, DOMAINS_WHY_BYTES, "%s%s would stop tolerating the loss of %s %s", is_own ? "the map" : "pool ",
                 is_own ? "" : pool->pool.name, kind == DOMAIN_RACK ? "rack" : "machine",
                 kind == DOMAIN_RACK ? host->rack : host_machine(host, machine));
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
