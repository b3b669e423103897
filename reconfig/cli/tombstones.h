/* Counts the tombstones of each pool from the hosts' status, and names the remedy when they pile up. */
#ifndef RECONFIG_CLI_TOMBSTONES_H
#define RECONFIG_CLI_TOMBSTONES_H

#include "core/text/json_writer.h"
#include "reconfig/cli/proposal.h"

#include <stdio.h>

/** Whether the host is short of space, and tombstones take a good part of it. Call hosts_take_facts() first. */
bool host_has_tombstone_pile(const struct host_asked *host);
/** The same for any host. */
bool view_has_tombstone_pile(const struct cluster_view *view);
/** Whether the shard is on its way to a transactional configuration. */
bool shard_is_switching(const struct shard *shard);
/** An estimate of what the shard's tombstones take on each member. */
double tombstones_bytes(const struct shard *shard, const struct host_asked *hosts, unsigned host_count);
/** Whether the host only compacts in this proposal, and has room for that. If it does, both figures are corrected. */
bool tombstones_can_drop(const struct proposal *proposal, const struct host_asked *host, double *needed_bytes,
                         uint64_t *room_bytes);
/** A line for each pool with many tombstones; with `is_verbose`, with any. */
void tombstones_print(FILE *to, const struct cluster_view *view, const struct map *map, bool is_verbose);
/** The count of the pool that begins with this shard, or null if no member reports it. */
void tombstones_print_json(struct json_writer *json, const char *name, const struct cluster_view *view,
                           const struct shard *first);

#endif
