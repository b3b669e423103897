/* Prints the map, and the differences between two maps. */
#ifndef RECONFIG_CLI_PRINT_MAP_PRINT_H
#define RECONFIG_CLI_PRINT_MAP_PRINT_H

#include "core/cluster/map.h"
#include "core/text/json_writer.h"

#include <stdio.h>

/** "pool videos: rs:9,6 on 12 hosts", followed by " (decided pool)" if it is decided. */
void map_print_pool(FILE *to, const struct map *map, const struct map_pool *pool);
/** `"name":"videos","code":"rs:9,6",...`, without enclosing braces. */
void map_print_pool_json(struct json_writer *json, const struct map *map, const struct map_pool *pool);

/** Print each difference, such as "adds s6 at tcp://...", between two maps. Returns their number. */
unsigned map_print_changes(FILE *to, const struct map *old, const struct map *new, const char *separator);

#endif
