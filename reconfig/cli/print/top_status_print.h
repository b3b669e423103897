/*
 * Prints a line of areg-reconfig top --status, which the console shows (docs/operate/console.md). Unlike
 * status --json, it has status's sentences, and does not grow with the number of shards.
 */
#ifndef RECONFIG_CLI_PRINT_TOP_STATUS_PRINT_H
#define RECONFIG_CLI_PRINT_TOP_STATUS_PRINT_H

#include "reconfig/cli/open_restore.h"
#include "reconfig/run/status/top_frame.h"

struct top_status {
    const struct admin *admin;
    const struct top_frame *frame;
    const struct cluster_status *status;
    const struct restore_state *restore;
};

/** False: out of memory, and the line is unfinished. */
bool top_status_print(FILE *to, const struct top_status *shown) MUST_USE;

#endif
