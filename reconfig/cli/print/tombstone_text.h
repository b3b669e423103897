/* Prints the tombstones of each pool, and the remedy when they pile up. */
#ifndef RECONFIG_CLI_PRINT_TOMBSTONE_TEXT_H
#define RECONFIG_CLI_PRINT_TOMBSTONE_TEXT_H

#include "core/text/json_writer.h"
#include "reconfig/run/status/tombstones.h"

#include <stdio.h>

/** A line for each pool with many tombstones; with `is_verbose`, with any. */
void tombstones_print(FILE *to, const struct cluster_view *view, const struct map *map, bool is_verbose);
/** The count of the pool that begins with this shard, or null if no member reports it. */
void tombstones_print_json(struct json_writer *json, const char *name, const struct cluster_view *view,
                           const struct shard *first);

#endif
