#include "reconfig/cli/map_access.h"

#include "client/lib/map_jobs.h"
#include "core/os/clock.h"

struct map_outcome map_outcome_of(enum areg_error error, struct map_job *job)
{
    struct map_outcome outcome = {.error = error};
    const struct map_result *result = job ? map_job_result(job) : NULL;
    if (result) {
        outcome.is_written = result->is_written;
        outcome.map = map_ref(result->map);
    }
    snprintf(outcome.detail, sizeof outcome.detail, "%s",
             result && result->detail[0] ? result->detail : areg_strerror(outcome.error));
    map_job_destroy(job, NULL, 0);
    return outcome;
}

struct map_outcome map_access(const struct admin *admin, struct map_job_options options)
{
    struct map_job *job;
    if (options.patience_ns == 0)
        options.patience_ns = admin->inquiry->timeout_ns;
    const enum areg_error error = port_run_map_job(admin->inquiry->port, &options, &job);
    return map_outcome_of(error, job);
}

enum exit_code admin_read_map(struct admin *admin, struct map **map)
{
    enum exit_code code = admin_open(admin);
    *map = NULL;
    if (code)
        return code;
    const struct map_outcome read = map_access(admin, (struct map_job_options){.goal = MAP_READ, .may_write = true});
    if (read.error)
        code = call_fail_error(admin->call, read.error == AREG_EMAYBE ? AREG_EUNAVAIL : read.error,
                               "cannot read the map: %s; for the next step, run: areg-reconfig status", read.detail);
    else
        inquiry_take_map(admin->inquiry, read.map);
    *map = read.map;
    return code;
}

bool admin_has_map(const struct admin *admin)
{
    inquiry_update_map(admin->inquiry);
    return admin->inquiry->map->serial > 0;
}

void map_sign(struct map *map, const char *reason)
{
    map->time_ns = clock_wall_ns();
    admin_name_author(map->author);
    snprintf(map->reason, sizeof map->reason, "%s", reason);
}

enum exit_code admin_fail_write(const struct admin *admin, const struct map_outcome *outcome)
{
    if (outcome->error == AREG_EMAYBE)
        return call_fail(admin->call, EXIT_CODE_UNKNOWN_OUTCOME,
                         "outcome unknown: %s; the map may have been changed: see areg-reconfig history, or repeat the "
                         "command",
                         outcome->detail);
    if (outcome->error == AREG_ESTALE)
        return call_fail(
            admin->call, EXIT_CODE_CONFLICT,
            "the map has changed meanwhile; nothing was changed by this command: see areg-reconfig history");
    return call_fail_error(
        admin->call, outcome->error,
        "cannot write the map: %s; nothing was changed; for the next step, run: areg-reconfig status", outcome->detail);
}
