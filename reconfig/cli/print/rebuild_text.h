/* What `status` shows of the automatic rebuild. */
#ifndef RECONFIG_CLI_PRINT_REBUILD_TEXT_H
#define RECONFIG_CLI_PRINT_REBUILD_TEXT_H

#include "core/text/json_writer.h"
#include "reconfig/health/awaited.h"
#include "reconfig/health/first_map.h"

#include <stdio.h>

/** Nothing if it is off, and has done nothing. */
void rebuild_print(FILE *to, const struct cluster_view *view, const struct awaited_hosts *awaited);
void rebuild_print_json(struct json_writer *json, const char *name, const struct cluster_view *view,
                        const struct awaited_hosts *awaited);
/** Nothing if there is no delay. */
void first_map_print(FILE *to, const struct map *map, const struct first_map_delay *delay);
void first_map_print_json(struct json_writer *json, const char *name, const struct map *map,
                          const struct first_map_delay *delay);

#endif
