/*
 * The cluster map: the hosts, the pools, and the first configuration (c0) of every shard. It is read from the genesis
 * file when the cluster is created, is identical on every host, and is sent to clients on request.
 */
#ifndef CORE_CLUSTER_CLUSTER_H
#define CORE_CLUSTER_CLUSTER_H

#include "core/cluster/config.h"

struct cluster_host {
    struct host_id id;
    char address[ADDRESS_BYTES_MAX + 1];
    char rack[HOST_ID_BYTES_MAX + 1]; /* "" if none */
};

struct pool {
    char name[POOL_NAME_BYTES_MAX + 1];
    char prefix[POOL_PREFIX_BYTES_MAX + 1];
    struct code code;
    uint16_t delta;
    enum pool_kind kind; /* from the start; a later switch shows only in the configurations */
    uint16_t shard_count;
    uint32_t shard_first;                   /* derived: shards are numbered through the pools, in order */
    uint8_t member_hosts[MEMBER_COUNT_MAX]; /* code.n positions in cluster.hosts */
};

struct cluster {
    char name[CLUSTER_NAME_BYTES_MAX + 1];
    uint16_t host_count;
    uint16_t pool_count;
    uint32_t shard_count;    /* derived */
    struct config_id digest; /* derived: of the canonical encoding */
    struct cluster_host hosts[HOST_COUNT_MAX];
    struct pool pools[POOL_COUNT_MAX];
};

/**
 * Validate a cluster map and derive its shard numbers and digest. On AREG_EINVAL, `why` describes the problem and names
 * the host or the pool. On AREG_ENOMEM, `why` is empty.
 */
enum { CLUSTER_WHY_BYTES = 256 };
enum areg_error cluster_settle(struct cluster *cluster, char why[CLUSTER_WHY_BYTES]) MUST_USE;

/**
 * Check that other machines can connect to the hosts' addresses. Called once, when the cluster is created, since its
 * map never changes. AREG_EINVAL: an address is unusable, and `why` says what to write instead. AREG_OK with a
 * non-empty `why` is a warning: loopback and other addresses are mixed, which works only on a single machine.
 */
enum areg_error cluster_validate_addresses(const struct cluster *cluster, char why[CLUSTER_WHY_BYTES]) MUST_USE;

/** Canonical encoding of a settled cluster; CLUSTER_ENCODED_BYTES_MAX is always enough room. */
size_t cluster_encode(const struct cluster *cluster, uint8_t *to, size_t room_bytes);
/** Decode and validate a cluster map, as cluster_settle() does. */
enum areg_error cluster_decode(struct slice encoded, struct cluster *cluster) MUST_USE;

/** The shard of a key: the pool with the longest matching prefix, then by hash; -1 if no pool matches. */
int64_t cluster_shard_of_key(const struct cluster *cluster, struct slice key);
/** The pool that a shard belongs to; NULL if there is no such shard. */
const struct pool *cluster_pool_of_shard(const struct cluster *cluster, uint32_t shard);
/** Whether keys with this prefix may lie in this pool. */
bool cluster_pool_may_hold(const struct cluster *cluster, const struct pool *pool, struct slice key_prefix);
/** c0 of a shard, with its id. */
void cluster_genesis_config(const struct cluster *cluster, uint32_t shard, struct config *config);
/** The position of a host; -1 if it is not in the map. */
int cluster_host_index(const struct cluster *cluster, const struct host_id *id);

#endif
