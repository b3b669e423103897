/* Finds and shows an unfinished restore or import, for `status`. */
#ifndef RECONFIG_CLI_OPEN_RESTORE_H
#define RECONFIG_CLI_OPEN_RESTORE_H

#include "client/backup/restore_state.h"
#include "core/text/json_writer.h"
#include "reconfig/run/cluster_status.h"

/** Each asks the cluster. A restore is found also without a quorum. The first returns whether one is open. */
bool open_restore_print(FILE *to, const struct admin *admin, const struct cluster_status *status);
void open_restore_print_json(struct json_writer *json, const struct admin *admin, const struct cluster_status *status);

#endif
