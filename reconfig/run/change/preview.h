/* The result of `plan`: what a change would do, and what prevents it. `apply PLAN-ID` carries out a cached plan. */
#ifndef RECONFIG_RUN_CHANGE_PREVIEW_H
#define RECONFIG_RUN_CHANGE_PREVIEW_H

#include "reconfig/run/change/proposal.h"

struct preview {
    const struct shards *shards;
    const struct proposal *proposal;        /* the shards' plans; NULL for an edit of hosts or pools */
    const struct change_estimate *estimate; /* of an edit of the map; otherwise NULL */
    struct problems *problems;
    const char *denial;          /* why our key cannot make the change; NULL: it can */
    const struct change *change; /* for the cache; NULL: the plan cannot be applied by its id */
    bool is_cached;              /* set by preview_tell() */
};

/** Cache the plan if possible, and show it with its problems. Returns the exit code that the change would have now. */
enum exit_code preview_tell(const struct admin *admin, struct preview *preview) MUST_USE;

/** The words of a change, and the configurations that it was planned for. */
struct cached_plan {
    char id[PLAN_ID_TEXT_BYTES];
    struct config_id cluster;           /* its digest */
    char pool[POOL_NAME_BYTES_MAX + 1]; /* "": all */
    bool is_forced;
    unsigned word_count;
    const char *words[CHANGE_WORD_COUNT_MAX];
    unsigned base_count;
    struct cached_base {
        uint32_t shard;
        uint32_t index;
        struct config_id id;
    } *bases;
    char *text; /* of a plan that was read from its file; `words` point into it */
};

/** Fail unless the shards still have the configurations that the plan was made for. */
enum exit_code cached_plan_check(const struct admin *admin, const struct cached_plan *plan,
                                 const struct shards *shards) MUST_USE;

#endif
