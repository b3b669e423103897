/*
 * Prints the files that describe a new cluster: the cluster file, which server/daemon/genesis.h reads, and the settings
 * of its admin, which client/lib/where.h reads.
 */
#ifndef CORE_CLI_CLUSTER_FILE_H
#define CORE_CLI_CLUSTER_FILE_H

#include "core/cluster/access.h"
#include "core/cluster/cluster.h"

#include <stdio.h>

/*
 * How many superseded values a host keeps for readers during concurrent writes, by default. They are dropped after the
 * grace time, so this costs nothing at rest.
 */
enum { DELTA_DEFAULT = 8 };

/** The usual layout: a plain pool for all keys, and a transactional one for those with a prefix. */
#define PLAIN_POOL_NAME "default"
#define META_POOL_NAME "meta"
#define META_POOL_PREFIX "meta/"

/** Append a copy of `pool`, with the cluster's first hosts as its members. The cluster has room for it. */
void cluster_add_pool(struct cluster *cluster, const struct pool *pool);
/** A number of shards that spreads a pool evenly over so many hosts, and leaves room to grow: at least 64. */
unsigned cluster_advised_shard_count(unsigned host_count, struct code code);

/** Print the hosts, without their racks, and the pools. */
void cluster_file_print(FILE *to, const struct cluster *cluster);

/** Print a client's settings. All seeds have keys; `secret` is the path of the client's key file. */
void client_file_print(FILE *to, const struct seed *seeds, unsigned seed_count, const char *secret);

#endif
