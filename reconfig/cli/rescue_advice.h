/*
 * The words of the rescue that status advises. After an interruption they must agree with what the first command has
 * begun. Nothing stores that command, so its successors, its code and its force are read from the configurations.
 */
#ifndef RECONFIG_CLI_RESCUE_ADVICE_H
#define RECONFIG_CLI_RESCUE_ADVICE_H

#include "client/health/view.h"
#include "reconfig/plan/remedy.h"

#include <stdio.h>

/* For commands that have met such a rescue. */
#define UNFINISHED_RESCUE_ADVICE                                                                                       \
    "a rescue is not finished (no data is lost); for the command that completes it, run: areg-reconfig status"

struct rescue_advice {
    struct remedy remedy;                             /* a host with a `heir` has SUCCESSOR_NONE */
    const struct member *heirs[2 * MEMBER_COUNT_MAX]; /* for each host; NULL: no successor has taken its place */
    bool has_code;
    struct code code;
    const char *pool; /* NULL: all */
};

/** Add the lost hosts that an unfinished rescue has replaced in all their shards, and the force that it has used. */
void rescue_advice_add_begun(const struct cluster_view *view, struct remedy *rescue);
/** The advice for a step with `needs_rescue`. It borrows `view`, and `pool`, the selected one or NULL. */
void rescue_advice_make(const struct cluster_view *view, const struct remedy *rescue, const char *pool,
                        struct rescue_advice *advice);
/** "areg-reconfig rescue s2=s6@tcp://h6:7600 s4=NEW@ADDRESS --force". */
void rescue_advice_print(FILE *to, const struct rescue_advice *advice);

#endif
