#include "reconfig/run/map_access.h"

#include <stdio.h>

/* Takes the job, which may be NULL. */
static struct map_outcome map_outcome_of(enum areg_error error, struct map_job *job)
{
    struct map_outcome outcome = {.error = error};
    const struct map_result *result = job ? map_job_result(job) : NULL;
    if (result) {
        outcome.is_written = result->is_written;
        outcome.map = map_ref(result->map);
    }
    snprintf(outcome.detail, sizeof outcome.detail, "%s",
             result && result->detail[0] ? result->detail : error_sentence(outcome.error));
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

/* The loop needs no limit: each conflict means that another admin's edit has succeeded. */
struct map_outcome map_access_edit(const struct admin *admin, map_access_edit_fn *edit, void *arg)
{
    struct map_outcome last = map_access(admin, (struct map_job_options){.goal = MAP_READ, .may_write = true});
    for (bool is_due = !last.error; is_due;) {
        struct map *base = last.map;
        struct map *edited = NULL;
        const enum areg_error error = edit(base, &edited, arg);
        if (!error && !edited && !last.error)
            return last;
        const struct map_job_options options = {.goal = edited ? MAP_WRITE : MAP_READ, .base = base, .edited = edited};
        last = error ? map_outcome_of(error, NULL) : map_access(admin, options);
        is_due = last.error == AREG_ESTALE && !last.is_written && last.map;
        map_unref(edited);
        map_unref(base);
    }
    return last;
}

enum exit_code admin_read_map(struct admin *admin, struct map **map)
{
    enum exit_code code = admin_open(admin);
    *map = NULL;
    if (code)
        return code;
    const struct map_outcome read = map_access(admin, (struct map_job_options){.goal = MAP_READ, .may_write = true});
    if (read.error)
        code = admin_fail_with(admin, exit_code_of(read.error == AREG_EMAYBE ? AREG_EUNAVAIL : read.error),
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

void map_sign(const struct admin *admin, struct map *map, const char *reason)
{
    map->time_ns = port_wall_ns(admin->inquiry->port);
    admin->console->name_author(map->author);
    snprintf(map->reason, sizeof map->reason, "%s", reason);
}

enum exit_code admin_fail_write(const struct admin *admin, const struct map_outcome *outcome)
{
    if (outcome->error == AREG_EMAYBE)
        return admin_fail_with(
            admin, EXIT_CODE_UNKNOWN_OUTCOME,
            "outcome unknown: %s; the map may have been changed: see areg-reconfig history, or repeat the "
            "command",
            outcome->detail);
    if (outcome->error == AREG_ESTALE)
        return admin_fail_with(
            admin, EXIT_CODE_CONFLICT,
            "the map has changed meanwhile; nothing was changed by this command: see areg-reconfig history");
    return admin_fail_with(
        admin, exit_code_of(outcome->error),
        "cannot write the map: %s; nothing was changed; for the next step, run: areg-reconfig status", outcome->detail);
}
