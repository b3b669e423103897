/*
 * The rescue: it changes shards that have lost more members than their code tolerates, or were restored from copies.
 *
 * Such a shard has no quorum, so an ordinary change cannot read it. For example, rs:5,3 has a quorum of four. If two
 * disks die, three fragments of most values are left, which is enough to rebuild them. So the admin names the lost
 * hosts, and the rescue goes on with all the others:
 *
 *     look --> check --> finish pending changes --> change the shards --> write the map --> report
 *                |       \_____ the map's shard first, then the holds of objects, then the others _____/
 *                +--> refused: nothing was changed
 *
 * It stores no state of its own. After an interruption, the same command finds what is left to do.
 */
#ifndef RECONFIG_RUN_RECOVERY_RESCUE_H
#define RECONFIG_RUN_RECOVERY_RESCUE_H

#include "reconfig/run/map/change_estimate.h"

#define RESCUE_NAME_HOSTS "name the lost hosts; for the command, run: areg-reconfig status"

/** What the admin asks for, and consents to. */
struct rescue_request {
    struct change change; /* by rescue_parse() */
    bool may_force;
    enum on_lost on_lost;
    bool sets_rate; /* otherwise the rate limit stays */
    uint64_t bytes_per_s;
};

enum exit_code rescue_run(struct admin *admin, const struct rescue_request *request) MUST_USE;

/** What a rescue would do. */
struct rescue_preview {
    const struct shards *shards;
    const struct change_estimate *estimate; /* NULL: there is no map */
    const struct proposal *proposal;        /* NULL: no shard gets another configuration */
    unsigned rescued_count;
    unsigned forced_count; /* of these shards, those that need force */
    unsigned lost_count;   /* shards without a survivor */
};

typedef void rescue_preview_fn(const struct admin *admin, const struct rescue_preview *preview);
/** Make the checks and the plans of rescue_run(), pass them to `show`, and change nothing. */
enum exit_code rescue_preview(struct admin *admin, const struct rescue_request *request,
                              rescue_preview_fn *show) MUST_USE;

#endif
