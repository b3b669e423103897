/* The kept maps, for `history` and `undo`. */
#ifndef RECONFIG_RUN_MAP_MAP_HISTORY_H
#define RECONFIG_RUN_MAP_MAP_HISTORY_H

#include "reconfig/run/map_access.h"

struct map_history {
    unsigned count;
    struct map *at[MAP_EARLIER_COUNT]; /* the present map first; after a restore, serial numbers have gaps */
    struct map_outcome last;           /* of the last read. After an error, the older maps are missing */
};

void map_history_read(const struct admin *admin, struct map_history *history);
void map_history_fini(struct map_history *history);

#endif
