/*
 * `replace`: new hosts take the place of one host, or of all hosts of a machine. They have the ids of the old ones, and
 * so their slots, rack, weight and pools. The steps of new_keys.h come before and after replace_take_over().
 */
#ifndef RECONFIG_RUN_MAP_REPLACE_H
#define RECONFIG_RUN_MAP_REPLACE_H

#include "reconfig/run/edit_flags.h"
#include "reconfig/run/security/new_keys.h"

struct replace_wish {
    const char *old;     /* the id of a host, or the name of a machine */
    const char *address; /* of the first new host; NULL: the addresses stay */
    bool has_port;       /* the new hosts have consecutive ports from that of `address`; otherwise the ports stay */
};

/** The new hosts, also for removed ones, without keys, in the order of their ports. `map` and `view` are from
 * admin_survey(). */
enum exit_code replace_choose(const struct admin *admin, const struct map *map, const struct cluster_view *view,
                              const struct replace_wish *wish, struct keyed_hosts *hosts) MUST_USE;
/** Put the new hosts into the map, unless it has them, and wait until they have their data. */
enum exit_code replace_take_over(struct admin *admin, const struct edit_flags *flags,
                                 const struct keyed_hosts *hosts) MUST_USE;
/** Name the hosts of the machine `old` that an admin has removed, and whose keys are still listed. */
void replace_warn_of_keys(const struct admin *admin, const struct map *map, const struct cluster_view *view,
                          const char *old, const struct keyed_hosts *hosts);

#endif
