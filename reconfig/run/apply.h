/* `apply` and `undo`: plan a change, check it, and carry it out until it is finalized, with or without a map. */
#ifndef RECONFIG_RUN_APPLY_H
#define RECONFIG_RUN_APPLY_H

#include "reconfig/run/edit.h"

struct apply {
    struct admin *admin;
    const struct edit_flags *flags; /* with a reason */
    bool is_undo;
    struct change change; /* by change_parse(); empty for an undo */
    /* For a saved plan: fail unless the shards are as it has found them. NULL: the change was described. */
    enum exit_code (*check_saved)(const struct apply *apply, const struct shards *shards);
    const void *arg;
};

enum exit_code apply_carry_out(const struct apply *apply) MUST_USE;
/**
 * Give the pool `admin->pool_name` this code, like pool set, but without founding a map. It is a conflict if the pool
 * or the map has changed since `shards` was read. Without a map, pending changes are completed first.
 */
enum exit_code apply_code(struct admin *admin, struct shards *shards, struct code code, const struct edit_flags *flags);

#endif
