/* `auto-rebuild`: the map's setting for reconfig/health/rebuild.h. */
#ifndef RECONFIG_RUN_MAP_AUTO_REBUILD_H
#define RECONFIG_RUN_MAP_AUTO_REBUILD_H

#include "reconfig/run/admin.h"

/** 0 turns it off. Any other time founds the map, if necessary. */
enum exit_code auto_rebuild_set(struct admin *admin, uint32_t after_s) MUST_USE;
/** After that has set a time: the one for a whole machine. 0: the default. */
enum exit_code auto_rebuild_set_machine(const struct admin *admin, uint32_t after_s) MUST_USE;

#endif
