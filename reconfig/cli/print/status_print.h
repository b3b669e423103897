/* Prints what areg-reconfig status has found. `restore` is NULL if it is unknown. */
#ifndef RECONFIG_CLI_PRINT_STATUS_PRINT_H
#define RECONFIG_CLI_PRINT_STATUS_PRINT_H

#include "reconfig/cli/open_restore.h"
#include "reconfig/health/findings.h"
#include "reconfig/run/status/cluster_status.h"

/* All of it, on stdout. */
void status_print(const struct admin *admin, const struct cluster_status *status, const struct restore_state *restore);
void status_print_json(const struct admin *admin, const struct cluster_status *status,
                       const struct restore_state *restore);

/* ---------------------------------------------------------------- parts of the text */

struct host_verdict {
    char text[STATE_TEXT_BYTES + 80]; /* the column "state" */
    bool is_notable;                  /* it is shown also among many hosts */
};

/** The members of the selected shards, and the other hosts of the map unless a pool is selected. */
bool status_shows_host(const struct admin *admin, const struct cluster_view *view, const struct host_asked *host);
struct host_verdict status_judge_host(const struct admin *admin, const struct next_step *next,
                                      const struct host_asked *host);
/** The rebalancing and the automatic rebuild. */
void status_print_moves(FILE *to, const struct admin *admin, const struct cluster_status *status);
void status_print_warnings(FILE *to, const struct admin *admin, const struct cluster_status *status,
                           const struct restore_state *restore);
void status_print_security(FILE *to, const struct cluster_status *status);
/** Only words, like "at risk". */
void status_print_health(FILE *to, const struct cluster_status *status, const struct restore_state *restore);

#endif
