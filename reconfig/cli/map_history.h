/* `history` in a cluster with a map. */
#ifndef RECONFIG_CLI_MAP_HISTORY_H
#define RECONFIG_CLI_MAP_HISTORY_H

#include "reconfig/cli/program.h"

/** Print the kept maps, oldest first, with what each has changed; with --json, as the last member of a document. */
enum exit_code map_history_print(const struct admin *admin) MUST_USE;

#endif
