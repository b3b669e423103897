/* Reads and writes the map's register for a command. */
#ifndef RECONFIG_CLI_MAP_ACCESS_H
#define RECONFIG_CLI_MAP_ACCESS_H

#include "client/map/job.h"
#include "reconfig/cli/program.h"

/** What remains of a map_result. */
struct map_outcome {
    enum areg_error error;
    bool is_written;
    struct map *map; /* one reference; may be NULL */
    char detail[CLUSTER_WHY_BYTES];
};

/** Takes the job, which may be NULL. */
struct map_outcome map_outcome_of(enum areg_error error, struct map_job *job);
/** Run a job. A `patience_ns` of 0 is the command's timeout. */
struct map_outcome map_access(const struct admin *admin, struct map_job_options options);

/** admin_open(), and read the register. The inquiry goes on with this map. Call map_unref() in any case. */
enum exit_code admin_read_map(struct admin *admin, struct map **map) MUST_USE;
/** Whether a host has shown a map since admin_open(). Its founding may be incomplete. */
bool admin_has_map(const struct admin *admin);
/** Give an edited map the time, the author, and this reason. */
void map_sign(struct map *map, const char *reason);
/** Print why a write has failed. */
enum exit_code admin_fail_write(const struct admin *admin, const struct map_outcome *outcome);

#endif
