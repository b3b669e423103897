/*
 * Failure domains: which hosts of a map fail together. A host is given by its position in the map.
 */
#ifndef CORE_CLUSTER_DOMAINS_H
#define CORE_CLUSTER_DOMAINS_H

#include "core/cluster/map.h"

enum domain_kind {
    DOMAIN_RACK,    /* for a host without a rack, its machine counts as one */
    DOMAIN_MACHINE, /* see address_machine() */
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
