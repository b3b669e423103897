/* Finds and shows an unfinished restore or import, for `status`. */
#ifndef RECONFIG_CLI_OPEN_RESTORE_H
#define RECONFIG_CLI_OPEN_RESTORE_H

#include "client/backup/restore_state.h"
#include "core/text/json_writer.h"
#include "reconfig/run/status/cluster_status.h"

/** Ask the cluster. A restore is found also without a quorum. False: it is unknown whether one is open. */
bool open_restore_find(const struct admin *admin, const struct cluster_view *view, struct restore_state *state);
/** A half-restored cluster is not healthy. */
enum health open_restore_health(const struct restore_state *state, enum health health);
/** `state` must be open. */
void open_restore_print(FILE *to, const struct restore_state *state);
/** `state` is NULL if it is unknown. */
void open_restore_print_json(struct json_writer *json, const struct restore_state *state);

#endif
