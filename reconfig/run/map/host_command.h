/* `host add`, `host remove` and `host set`, as edits of the map. */
#ifndef RECONFIG_RUN_MAP_HOST_COMMAND_H
#define RECONFIG_RUN_MAP_HOST_COMMAND_H

#include "reconfig/plan/change.h"
#include "reconfig/run/admin.h"
#include "reconfig/run/edit_flags.h"

struct host_command {
    struct admin *admin;
    const struct edit_flags *flags;
    enum edit_verb verb;
    bool is_plan;
    bool replaces; /* a host to add takes the place of the one with its id, also at another address */
    unsigned host_count;
    struct map_host hosts[CHANGE_WORD_COUNT_MAX]; /* each once; only those to add have more than an id */
};

enum exit_code host_command_run(const struct host_command *command) MUST_USE;

#endif
