#include "reconfig/run/map/map_history.h"

/* Each read gives the map that is kept in the place of a serial number. After a gap, that may be a much older one. */
void map_history_read(const struct admin *admin, struct map_history *history)
{
    struct map_outcome *read = &history->last;
    history->count = 0;
    *read = map_access(admin, (struct map_job_options){.goal = MAP_READ});
    const uint64_t present = read->error ? 0 : read->map->serial;
    for (uint64_t age = 1;; age++) {
        if (!read->error && map_is_founded(read->map)) {
            unsigned place = history->count++;
            for (; place > 0 && history->at[place - 1]->serial < read->map->serial; place--)
                history->at[place] = history->at[place - 1];
            history->at[place] = map_ref(read->map);
        }
        map_unref(read->map);
        read->error = read->error == AREG_ENOTFOUND ? AREG_OK : read->error;
        if (read->error || age >= present || age == MAP_EARLIER_COUNT)
            return;
        *read = map_access(admin, (struct map_job_options){.goal = MAP_READ_EARLIER, .serial = present - age});
    }
}

void map_history_fini(struct map_history *history)
{
    while (history->count > 0)
        map_unref(history->at[--history->count]);
}
