/* Prints the kept maps, for `history`. */
#ifndef RECONFIG_CLI_MAP_HISTORY_H
#define RECONFIG_CLI_MAP_HISTORY_H

#include "core/text/json_writer.h"
#include "reconfig/cli/program.h"

/** Print the kept maps, oldest first, with what each has changed; with `json`, as the member "maps". */
enum exit_code map_history_print(const struct admin *admin, struct json_writer *json) MUST_USE;

#endif
