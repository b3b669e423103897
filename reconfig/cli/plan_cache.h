/*
 * The local cache of areg-reconfig. It holds plans, so that they can be applied by id, and the configurations before
 * and after the changes made from this machine, because hosts of release 0.0.1 keep no history. Correctness does not
 * depend on it: a plan can be made again, and a configuration is verified by its id.
 *
 *     DIR/p-0123456789     a plan
 *     DIR/DIGEST.configs   the configurations of the cluster with that digest, one line of hexadecimal each
 *
 * DIR is --plans, $XDG_CACHE_HOME/areg or ~/.cache/areg.
 */
#ifndef RECONFIG_CLI_PLAN_CACHE_H
#define RECONFIG_CLI_PLAN_CACHE_H

#include "reconfig/cli/program.h"
#include "reconfig/health/shards.h"
#include "reconfig/run/change/preview.h"

enum { CACHED_PLAN_BYTES_MAX = 256 << 10 };

/** Save the plan under its id, atomically. Returns AREG_EIO with a message in `why`. */
enum areg_error cached_plan_write(const struct admin *admin, const struct cached_plan *plan,
                                  char why[CONSOLE_WHY_BYTES]) MUST_USE;
/** Read a saved plan; free it with cached_plan_fini(). AREG_ENOTFOUND, AREG_EIO, AREG_EINVAL (damaged), AREG_ENOMEM. */
enum areg_error cached_plan_read(const struct admin *admin, const char *id, struct cached_plan *plan,
                                 char why[CONSOLE_WHY_BYTES]) MUST_USE;
void cached_plan_fini(struct cached_plan *plan);

/** Print a plan in its file format. */
enum areg_error cached_plan_print(const struct cached_plan *plan, char *to, size_t room_bytes) MUST_USE;
/** Parse and validate that format. `text` is modified, and the plan points into it. AREG_EINVAL, AREG_ENOMEM. */
enum areg_error cached_plan_parse(char *text, struct cached_plan *plan) MUST_USE;

/** Add the shards' configurations to the cache, unless they are there already. Errors are ignored. */
void plan_cache_add_configs(const struct admin *admin, const struct shards *shards);

/** Visit the cached configurations in the order in which they were added. Malformed lines are skipped. */
void plan_cache_each_config(const struct admin *admin, cached_config_fn *each, void *arg);

#endif
