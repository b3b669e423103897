/* `progress` in a cluster with a map. It overwrites `is_selected` of the shards. */
#ifndef RECONFIG_CLI_MAP_PROGRESS_H
#define RECONFIG_CLI_MAP_PROGRESS_H

#include "core/text/json_writer.h"
#include "reconfig/cli/program.h"

/** Print what is left to do, and what holds it up; with `json`, as members of it. */
enum exit_code map_progress_print(struct admin *admin, struct shards *shards, struct json_writer *json) MUST_USE;

#endif
