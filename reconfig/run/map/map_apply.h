/* `apply`, its `plan`, and `undo` in a cluster with a map: they edit the map, and wait for the hosts. */
#ifndef RECONFIG_RUN_MAP_MAP_APPLY_H
#define RECONFIG_RUN_MAP_MAP_APPLY_H

#include "reconfig/run/map/edit.h"

/** Of `edit`, the caller sets `admin`, `flags`, `pool_name` and `is_apply`, and may set the other options. */
enum exit_code map_apply(struct edit *edit, const struct change *change) MUST_USE;
enum exit_code map_undo(struct edit *edit) MUST_USE;

#endif
