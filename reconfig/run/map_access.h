/* Reads and writes the map's register for a command. */
#ifndef RECONFIG_RUN_MAP_ACCESS_H
#define RECONFIG_RUN_MAP_ACCESS_H

#include "client/map/job.h"
#include "reconfig/run/admin.h"

/** What remains of a map_result. */
struct map_outcome {
    enum areg_error error;
    bool is_written;
    struct map *map; /* one reference; may be NULL */
    char detail[CLUSTER_WHY_BYTES];
};

/** Run a job. A `patience_ns` of 0 is the command's timeout. */
struct map_outcome map_access(const struct admin *admin, struct map_job_options options);

/**
 * A pure edit: make `*edited` from `base` with map_copy(), with time, author and reason, or leave it NULL if nothing
 * is to change. An error ends map_access_edit(), which takes `*edited` in any case.
 */
typedef enum areg_error map_access_edit_fn(const struct map *base, struct map **edited, void *arg);
/** Read the founded map, edit it, and write it; after a conflict, edit the later map. */
struct map_outcome map_access_edit(const struct admin *admin, map_access_edit_fn *edit, void *arg);

/** admin_open(), and read the register. The inquiry goes on with this map. Call map_unref() in any case. */
enum exit_code admin_read_map(struct admin *admin, struct map **map) MUST_USE;
/** Whether a host has shown a map since admin_open(). Its founding may be incomplete. */
bool admin_has_map(const struct admin *admin);
/** Give an edited map the time, the author, and this reason. */
void map_sign(const struct admin *admin, struct map *map, const char *reason);
/** Tell why a write has failed. */
enum exit_code admin_fail_write(const struct admin *admin, const struct map_outcome *outcome);

#endif
