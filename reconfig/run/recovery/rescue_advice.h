/*
 * The rescue that status advises. After an interruption it must agree with what the first command has
 * begun. Nothing stores that command, so its successors, its code and its force are read from the configurations.
 */
#ifndef RECONFIG_RUN_RECOVERY_RESCUE_ADVICE_H
#define RECONFIG_RUN_RECOVERY_RESCUE_ADVICE_H

#include "reconfig/run/status/advised_command.h"

/* For commands that have met such a rescue. */
#define UNFINISHED_RESCUE_ADVICE                                                                                       \
    "a rescue is not finished (no data is lost); for the command that completes it, run: areg-reconfig status"

/** Add the lost hosts that an unfinished rescue has replaced in all their shards, and the force that it has used. */
void rescue_advice_add_begun(const struct cluster_view *view, struct remedy *rescue);
/** The command for a step with `needs_rescue`. It borrows `view`, and `pool`, the selected one or NULL. */
struct advised_command rescue_advice_make(const struct cluster_view *view, const struct remedy *rescue,
                                          const char *pool);

#endif
