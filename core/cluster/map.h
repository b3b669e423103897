/*
 * The map: the present hosts and pools of a cluster, and the members that each shard should have.
 * It is the one register of a decided shard of its own, and hosts and clients keep copies.
 * Configurations stay authoritative: an old map costs time, never correctness.
 *
 * Until a map is founded, map 0 stands for it: the hosts and pools of the cluster file, which wants no members.
 *
 * A map is edited as a copy, and then sealed. A sealed map is immutable and counted, and any thread may read it.
 */
#ifndef CORE_CLUSTER_MAP_H
#define CORE_CLUSTER_MAP_H

#include "core/cluster/cluster.h"

#include <stdatomic.h>

/*
 * A shard's number is its pool's number times POOL_SHARD_SPAN, plus its index. The pools of the cluster file share the
 * number 0 with the map's own pool.
 */
enum { POOL_SHARD_SPAN = 4096, MAP_SHARD = POOL_SHARD_SPAN - 1, POOL_NUMBER_MAX = UINT32_MAX / POOL_SHARD_SPAN - 1 };
/** No other pool can have this name. */
#define MAP_POOL_NAME ".map"
/** The register in MAP_SHARD that holds the map. */
#define MAP_KEY "map"

static inline uint32_t shard_pool_number(uint32_t shard)
{
    return shard / POOL_SHARD_SPAN;
}

static inline bool shard_is_genesis(uint32_t shard)
{
    return shard < MAP_SHARD;
}

enum { MACHINE_NAME_BYTES_MAX = 63 };

struct map_host {
    struct host_id id;
    char address[ADDRESS_BYTES_MAX + 1];
    char rack[HOST_ID_BYTES_MAX + 1];         /* "" if none */
    uint32_t weight;                          /* its share of the slots, usually its capacity in GiB; 0: it gets none */
    uint64_t incarnation;                     /* 0: not known */
    bool is_leaving;                          /* it leaves the map when no configuration names it */
    char machine[MACHINE_NAME_BYTES_MAX + 1]; /* not encoded, but taken from the settings: see domains.h */
};

/** Hosts, by their positions in the map. */
struct host_set {
    uint64_t words[HOST_COUNT_MAX / 64];
};

static inline bool host_set_has(const struct host_set *set, unsigned position)
{
    return set->words[position / 64] >> position % 64 & 1;
}

static inline void host_set_add(struct host_set *set, unsigned position)
{
    set->words[position / 64] |= UINT64_C(1) << position % 64;
}

struct map_shard {
    uint32_t index_min;                /* an earlier configuration is renewed, also if it has the wanted members */
    uint8_t members[MEMBER_COUNT_MAX]; /* code.n positions in the map's hosts */
};

/** The numbers are those of the encoding. */
enum pool_state { POOL_CREATING = 0, POOL_READY = 1, POOL_DELETING = 2 };

struct map_pool {
    struct pool pool; /* with the wanted code, delta and kind; `member_hosts` is not used */
    enum pool_state state;
    bool is_on_all;           /* it spreads over all hosts, also later ones; otherwise over `on` */
    struct host_set on;       /* empty with `is_on_all` */
    struct map_shard *shards; /* pool.shard_count of them, owned; NULL: the map wants no members for this pool */
    uint8_t stale_ec_k;       /* only for the encoding: release 0.2.0 has recoded an ec pool, and left its K there */
};

struct map {
    struct config_id cluster; /* the digest of the cluster file */
    uint64_t serial;
    uint64_t time_ns; /* of the edit, since 1970 */
    char author[HOST_ID_BYTES_MAX + 1];
    char reason[REASON_BYTES_MAX + 1];
    uint32_t next_pool_number;
    uint64_t bytes_per_s; /* the transfer limit of each host; 0: none */
    bool is_paused;       /* the rebalancer begins no change */
    uint16_t host_count;
    uint16_t pool_count;
    struct map_host hosts[HOST_COUNT_MAX];
    struct map_pool pools[POOL_COUNT_MAX + 1]; /* by their first shards; the map's own pool is among them */

    atomic_uint reference_count;
    struct slice encoded; /* counted; empty until it is sealed */
};

/** Map 0, sealed. NULL: out of memory. */
struct map *map_of_genesis(const struct cluster *cluster);
/** A copy that is not sealed, with the same serial number. NULL: out of memory. */
struct map *map_copy(const struct map *map);
/** Validate and encode an edited map. AREG_EINVAL with `why`, AREG_ENOMEM. */
enum areg_error map_seal(struct map *map, char why[CLUSTER_WHY_BYTES]) MUST_USE;
/** A sealed map from a copy of its canonical encoding. AREG_EINVAL, AREG_ENOMEM; AREG_EVERSION: a later format. */
enum areg_error map_decode(struct slice encoded, struct map **map) MUST_USE;
/** Both allow NULL. */
struct map *map_ref(struct map *map);
void map_unref(struct map *map);

/** The position of a host; -1 if it is not in the map. */
int map_host_index(const struct map *map, const struct host_id *id);
/** In any state; NULL: there is none. */
const struct map_pool *map_pool_named(const struct map *map, const char *name);
const struct map_pool *map_pool_of_shard(const struct map *map, uint32_t shard);
/** Whether the shard's pool is being deleted, or was deleted or given up. A pool of a later map is neither. */
bool map_has_dropped(const struct map *map, uint32_t shard);
/** The wanted members of a shard; NULL if the map wants none. */
const struct map_shard *map_shard(const struct map *map, uint32_t shard);
/**
 * The configuration that the map wants for a shard: members with addresses and incarnations, code, delta, kind, time,
 * author and reason. Its index, parent and id are zero. False if the map wants none.
 */
bool map_wanted_config(const struct map *map, uint32_t shard, struct config *config);
/** Whether a configuration is what the map wants for its shard; true if the map wants nothing for it. */
bool map_is_content_with(const struct map *map, const struct config *config);

/* For a map that is not sealed. */

/** Insert a pool at its place, and take its `shards`. NULL: there are too many pools. */
struct map_pool *map_add_pool(struct map *map, const struct map_pool *pool);
void map_remove_pool(struct map *map, unsigned position);
/** Remove a host that no shard wants. The hosts after it move up. */
void map_remove_host(struct map *map, unsigned position);

#endif
