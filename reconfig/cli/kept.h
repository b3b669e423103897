/*
 * The local cache of areg-reconfig. It holds plans, so that they can be applied by id, and the configurations before
 * and after the changes made from this machine, because hosts of older releases keep no history. Correctness does not
 * depend on it: a plan can be made again, and a configuration is verified by its id.
 *
 *     DIR/p-0123456789     a plan
 *     DIR/DIGEST.configs   the configurations of the cluster with that digest, one line of hexadecimal each
 *
 * DIR is --plans, $XDG_CACHE_HOME/areg or ~/.cache/areg.
 */
#ifndef RECONFIG_CLI_KEPT_H
#define RECONFIG_CLI_KEPT_H

#include "client/health/shards.h"
#include "reconfig/cli/program.h"
#include "reconfig/plan/change.h"
#include "reconfig/plan/plan.h"

enum { KEPT_WHY_BYTES = 512, KEPT_PLAN_BYTES_MAX = 256 << 10 };

/** A saved plan: the words of the change, and the configurations that it was made for. */
struct kept_plan {
    struct config_id cluster;           /* its digest */
    char pool[POOL_NAME_BYTES_MAX + 1]; /* "": all */
    bool is_forced;
    unsigned word_count;
    const char *words[ADMIN_WORD_COUNT_MAX]; /* point into `text` after kept_plan_read() */
    unsigned base_count;
    struct kept_base {
        uint32_t shard;
        uint32_t index;
        struct config_id id;
    } * bases; /* allocated by kept_plan_parse() */
    char *text;
};

/** Save the plan as `id`, atomically. Returns AREG_EIO with a message in `why`. */
enum areg_error kept_plan_write(const struct admin *admin, const char *id, const struct kept_plan *plan,
                                char why[KEPT_WHY_BYTES]) MUST_USE;
/** Read a saved plan; free it with kept_plan_fini(). AREG_ENOTFOUND, AREG_EIO, AREG_EINVAL (damaged), AREG_ENOMEM. */
enum areg_error kept_plan_read(const struct admin *admin, const char *id, struct kept_plan *plan,
                               char why[KEPT_WHY_BYTES]) MUST_USE;
void kept_plan_fini(struct kept_plan *plan);

/** Print a plan in its file format. */
enum areg_error kept_plan_print(const struct kept_plan *plan, char *to, size_t room_bytes) MUST_USE;
/** Parse and validate that format. `text` is modified, and the plan points into it. AREG_EINVAL, AREG_ENOMEM. */
enum areg_error kept_plan_parse(char *text, struct kept_plan *plan) MUST_USE;

/** Add the shards' configurations to the cache, unless they are there already. Errors are ignored. */
void kept_configs_add(const struct admin *admin, const struct shards *shards);

/** Called for each cached configuration; return false to stop. */
typedef bool kept_config_fn(const struct config *config, void *arg);
/** Visit the cached configurations in the order in which they were added. Malformed lines are skipped. */
void kept_configs_each(const struct admin *admin, kept_config_fn *each, void *arg);

#endif
