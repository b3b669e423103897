/* `apply`, its `plan`, and `undo` in a cluster with a map: they edit the map, and wait for the hosts. */
#ifndef RECONFIG_RUN_MAP_APPLY_H
#define RECONFIG_RUN_MAP_APPLY_H

#include "reconfig/run/edit.h"

/** Check, with or without a map, that the change and the flags fit the cluster. */
enum exit_code change_check_scope(const struct admin *admin, const struct shards *shards, const struct change *change,
                                  const struct edit_flags *flags) MUST_USE;

/** Of `edit`, the caller sets `admin`, `flags`, `pool_name` and `is_apply`, and may set the other options. */
enum exit_code map_apply(struct edit *edit, const struct change *change) MUST_USE;
enum exit_code map_undo(struct edit *edit) MUST_USE;

#endif
