/*
 * Failure domains: which hosts of a map fail together. A host is given by its position in the map.
 *
 * A host's machine is its setting `machine`, or else the name in its address. The map's encoding has no room for the
 * setting, so a program adds the names to its own copy of the map before it places slots or counts machines.
 */
#ifndef CORE_CLUSTER_DOMAINS_H
#define CORE_CLUSTER_DOMAINS_H

#include "core/cluster/cluster_settings.h"

/** Set `host->machine` to the host's setting. */
void host_name_machine(struct map_host *host, const struct cluster_settings *settings);
/** The same for all hosts of a map that is not sealed. */
void map_name_machines(struct map *map, const struct cluster_settings *settings);
/** A reference to this sealed map if it has these names already, or a sealed copy with them. NULL: out of memory. */
struct map *map_with_machines(struct map *map, const struct cluster_settings *settings);
/** Returns `machine`. It is "" for a host that counts as a machine of its own: see address_machine(). */
const char *host_machine(const struct map_host *host, char machine[ADDRESS_BYTES_MAX + 1]);
/** The same for a host at this address, which the map may lack. `map` may be NULL. */
const char *map_machine_of(const struct map *map, const struct host_id *id, const char *address,
                           char machine[ADDRESS_BYTES_MAX + 1]);
/**
 * For a host that is new, returns, or has moved from `former_address`, which may be "". It takes the setting of the
 * other hosts with the same name in their addresses. If it moves away from such hosts, it loses their setting.
 */
void host_take_machine_of_mates(struct map_host *host, const char *former_address, const struct map *map);
/** If other hosts of its machine have a rack, the host takes it. As a rack of its own, it would crowd that machine. */
void host_take_rack_of_machine(struct map_host *host, const struct map *map);

enum domain_kind {
    DOMAIN_RACK,       /* for a host without a rack, its machine counts as one */
    DOMAIN_MACHINE,    /* see host_machine() */
    DOMAIN_RACK_ALONE, /* as release 0.3.0 counts racks: a host without one is a rack of its own */
};

struct domains {
    uint8_t first[HOST_COUNT_MAX]; /* for each host, the first host of its domain */
};

struct domains domains_of(const struct map *map, enum domain_kind kind);
/** How many of `members` are in the domain of the host. */
unsigned domains_count_with(const struct domains *domains, const uint8_t *members, unsigned member_count,
                            unsigned host);

/** A rack with several members of some shard, more than the pool's code tolerates; NULL: there is none. */
const char *domains_fatal_rack(const struct map *map, const struct map_pool *pool);
/** The same for a machine. The result is `machine`, or NULL. */
const char *domains_fatal_machine(const struct map *map, const struct map_pool *pool,
                                  char machine[ADDRESS_BYTES_MAX + 1]);
enum { DOMAINS_WHY_BYTES = POOL_NAME_BYTES_MAX + ADDRESS_BYTES_MAX + 64 };
/** Whether an edit makes the loss of more racks or machines fatal for this pool of `after`. Then `why` names one. */
bool domains_become_fatal(const struct map *before, const struct map *after, const struct map_pool *pool,
                          char why[DOMAINS_WHY_BYTES]);
/** Whether the hosts of a pool, without the `absent` ones, allow a shard of this code that tolerates a lost domain. */
bool domains_can_be_tolerated(const struct map *map, enum domain_kind kind, const struct map_pool *pool,
                              struct code code, const struct host_set *absent);

#endif
