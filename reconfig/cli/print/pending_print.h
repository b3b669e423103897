/* Prints the results of `progress`, `pause` and `throttle` on stdout. */
#ifndef RECONFIG_CLI_PRINT_PENDING_PRINT_H
#define RECONFIG_CLI_PRINT_PENDING_PRINT_H

#include "client/cli/program.h"
#include "reconfig/run/change/pending.h"

/** As text: each transfer when it arrives, and then the rest. */
void pending_print_transfer(const struct shard *shard, const struct workers *workers);
void pending_print(const struct pending_progress *progress, const struct call *call);
/** As JSON: the whole result. */
void pending_print_json(const struct pending_progress *progress, const struct call *call);

/** After a command that has set `pace` on all workers. */
void pace_print(const struct pace_result *result, const struct pace *pace);
void pace_print_json(const struct pace_result *result);

#endif
