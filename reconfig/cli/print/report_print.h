/* Prints the events and the end of a change on stdout. */
#ifndef RECONFIG_CLI_PRINT_REPORT_PRINT_H
#define RECONFIG_CLI_PRINT_REPORT_PRINT_H

#include "client/cli/program.h"
#include "reconfig/run/console.h"

/** "finalized: pool default, shard 0: c1 rs:5,3 on ..." */
void event_print(const struct shard *shard, const char *event, const struct config *config);
/** "finalized: pool default: ...; 4 of 4 shards changed" */
void pool_result_print(const struct pool_result *result);
/** A line `WORD: "KEY"` for each. With a founded map, a key does not tell its pool, so ` in pool NAME` follows. */
void lost_keys_print(FILE *to, const struct lost_keys *lost, const char *word, const struct map *map);
/** The lost registers, and the hosts that can be decommissioned. */
void report_print(const struct report *report, const struct map *map);
/** The whole document. */
void report_print_json(const struct report *report, const struct call *call);

#endif
