/* `pool create`, `pool set`, `pool compact` and `pool delete`: as edits of the map, or as forms of `apply`. */
#ifndef RECONFIG_RUN_MAP_POOL_COMMAND_H
#define RECONFIG_RUN_MAP_POOL_COMMAND_H

#include "reconfig/run/admin.h"
#include "reconfig/run/edit_flags.h"

struct pool_command {
    struct admin *admin;
    const struct edit_flags *flags;
    enum edit_verb verb;
    bool is_plan;
    const char *name;
    struct pool pool;    /* the code of --code; and to create it: name, delta, kind and `shard_count` */
    unsigned host_count; /* of --on; 0: all */
    struct host_id hosts[HOST_COUNT_MAX];
};

enum exit_code pool_command_run(const struct pool_command *command) MUST_USE;

#endif
