/* Counts the tombstones of each pool from the hosts' status, and names the remedy when they pile up. */
#ifndef RECONFIG_CLI_TOMBSTONES_H
#define RECONFIG_CLI_TOMBSTONES_H

#include "client/health/view.h"
#include "core/text/json_writer.h"

#include <stdio.h>

/** Whether the host is short of space, and tombstones take a good part of it. Call hosts_take_facts() first. */
bool host_has_tombstone_pile(const struct host_asked *host);
/** The same for any host. */
bool view_has_tombstone_pile(const struct cluster_view *view);
/** A line for each pool with many tombstones; with `is_verbose`, with any. */
void tombstones_print(FILE *to, const struct cluster_view *view, const struct map *map, bool is_verbose);
/** The count of the pool that begins with this shard, or null if no member reports it. */
void tombstones_print_json(struct json_writer *json, const char *name, const struct cluster_view *view,
                           const struct shard *first);

#endif
