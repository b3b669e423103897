/* `plan`, `apply` and `undo`, with or without a map: plan a change, check it, and show it or carry it out. */
#ifndef RECONFIG_RUN_CHANGE_APPLY_H
#define RECONFIG_RUN_CHANGE_APPLY_H

#include "reconfig/run/change/preview.h"
#include "reconfig/run/map/edit.h"

struct apply {
    struct admin *admin;
    const struct edit_flags *flags; /* with a reason, unless it is only planned */
    bool is_undo;
    struct change change;             /* by change_parse(); empty for an undo */
    const struct cached_plan *cached; /* that has the words of `change`; NULL: the admin has described the change */
};

/** Show what apply_carry_out() would do, and cache the plan. The cluster is not changed. */
enum exit_code apply_plan(const struct apply *apply) MUST_USE;
/** Carry out the change until it is finalized. */
enum exit_code apply_carry_out(const struct apply *apply) MUST_USE;
/**
 * Give the pool `admin->pool_name` this code, like pool set, but without founding a map. It is a conflict if the pool
 * or the map has changed since `shards` was read. Without a map, pending changes are completed first.
 */
enum exit_code apply_code(struct admin *admin, struct shards *shards, struct code code, const struct edit_flags *flags);

#endif
