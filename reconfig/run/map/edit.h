/*
 * One run of a command that edits the map: read the map and the hosts, make the edit, check it, found the map if
 * necessary, write the edit, and wait for the hosts. `plan` shows the edit instead of writing it.
 */
#ifndef RECONFIG_RUN_MAP_EDIT_H
#define RECONFIG_RUN_MAP_EDIT_H

#include "reconfig/placement/map_edit.h"
#include "reconfig/run/edit_flags.h"
#include "reconfig/run/map/change_estimate.h"

struct edit {
    /* Set by the command, which zeroes the rest. */
    struct admin *admin;
    const struct edit_flags *flags;
    bool is_plan;          /* show the edit and its problems, instead of writing it */
    bool is_apply;         /* it has the checks, the exit codes and the JSON of apply */
    bool needs_effect;     /* an edit that changes nothing is refused */
    bool is_once;          /* an edit by another admin is a conflict; otherwise the edit is made anew */
    bool keeps_domains;    /* it is refused if the pool `pool_name` would stop tolerating a lost rack or machine */
    bool recalls_hosts;    /* newcomers that were removed earlier get their rack and weight back */
    const char *pool_name; /* the one pool that it changes; NULL: any */
    /* Apply the command to `made`. It is called again after the founding, and after a conflict. */
    enum exit_code (*make)(struct edit *edit);
    const void *arg;
    const struct change *change; /* that `make` applies, for the cache of plans; may be NULL */
    unsigned newcomer_count;
    struct map_host named[HOST_COUNT_MAX]; /* the newcomers; address and weight are optional */

    bool is_repeated;  /* after the founding, or after a conflict */
    uint32_t pool_end; /* identifies the pool `pool_name` of the last attempt; 0: there was none */
    struct map_host newcomers[HOST_COUNT_MAX]; /* `named`, with addresses, weights and incarnations */
    struct map *base;                          /* from admin_survey() */
    struct map_edit made;
    unsigned given_up_count;
    struct host_id given_up[REMOVED_COUNT_MAX]; /* by make(): hosts that have left, and must not return by themselves */
    struct cluster_view view;
    struct change_estimate estimate;
    struct proposal proposal; /* with `is_apply` */
    struct problems problems;
};

enum exit_code edit_run(struct edit *edit) MUST_USE;
/** For make(): tell why `made` has refused, unless `is_made`. */
enum exit_code edit_verdict(const struct edit *edit, bool is_made) MUST_USE;

#endif
