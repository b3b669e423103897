/* The seeds of the running command, while hosts get new keys. */
#ifndef RECONFIG_CLI_KEYS_OWN_SEEDS_H
#define RECONFIG_CLI_KEYS_OWN_SEEDS_H

#include "reconfig/run/security/new_keys.h"

/** new_keys_check_seeds() with these seeds. */
enum exit_code own_seeds_check(const struct admin *admin, const struct cluster_view *view,
                               const struct keyed_hosts *hosts) MUST_USE;
/** If the seeds are in a file, give it the new keys and addresses in place of those of `view`. A failure is a warning.
 */
void own_seeds_update(const struct admin *admin, const struct cluster_view *view, const struct keyed_hosts *hosts);
/** Say who else has seeds that the new hosts or keys make stale. */
void own_seeds_tell_of_others(const struct admin *admin);

#endif
