/* `progress`, `pause`, `throttle` and `resume` in a cluster with a map. They overwrite `is_selected` of the shards. */
#ifndef RECONFIG_CLI_MAP_PROGRESS_H
#define RECONFIG_CLI_MAP_PROGRESS_H

#include "core/text/json_writer.h"
#include "reconfig/cli/workers.h"

/** Print what is left to do, and what holds it up; with `json`, as members of it. */
enum exit_code map_progress_print(struct admin *admin, struct shards *shards, struct json_writer *json) MUST_USE;
/** Store the pace in the map, from which the rebalancer takes it. This also completes an interrupted founding. */
enum exit_code map_set_pace(struct admin *admin, struct pace pace) MUST_USE;
/** The same, and wait for the hosts. */
enum exit_code map_resume(struct admin *admin, struct shards *shards, struct pace pace) MUST_USE;

#endif
