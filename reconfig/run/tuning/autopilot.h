/* `autopilot`: keeps measuring one pool, and changes its code as reconfig/plan/autopilot.h decides. */
#ifndef RECONFIG_RUN_TUNING_AUTOPILOT_H
#define RECONFIG_RUN_TUNING_AUTOPILOT_H

#include "reconfig/plan/autopilot.h"
#include "reconfig/run/tuning/advice_flags.h"

#define AUTOPILOT_INTERRUPTED "interrupted during a change (no data is lost); to complete it, start the autopilot again"

/** A decision, or the outcome of a change. */
struct autopilot_event {
    const char *action;
    struct code code; /* zeroed while no shard can be read */
    const char *reason;
    bool begins_change; /* what the console gets until the next event belongs to this change */
};

/** One run of the command. */
struct autopilot_run {
    /* Set by the command, which zeroes the rest. */
    struct admin *admin;
    struct advice_flags advice; /* with `p99_ns` */
    struct edit_flags edit;
    uint64_t every_ns;
    uint64_t cooldown_ns;
    uint64_t tolerance;  /* NOT_GIVEN: as now */
    uint64_t host_count; /* NOT_GIVEN: those of the pool */
    bool allows_ec;
    bool is_dry;
    bool counts_shared;
    /* False: nobody reads the events any more, so the run ends after this measurement. */
    bool (*show)(const struct autopilot_run *run, const struct autopilot_event *event);
    /* Whether the admin has interrupted a change. */
    bool (*was_interrupted)(void);
    const void *arg;

    bool is_unread;
    char pool_name[POOL_NAME_BYTES_MAX + 1];
    struct autopilot pilot;
    struct autopilot_facts facts;
    bool has_rates;       /* the facts show the load of clients, without that of a transfer */
    bool has_open_change; /* the change to `open_code` has begun, and its end was not seen */
    struct code open_code;

    /* The last change of the pool's code, according to the history. */
    uint64_t history_sum;     /* sum_indexes() when the history was read; UINT64_MAX: never */
    struct config recoded;    /* without any, it has only the present code, and index 0 */
    uint64_t recoded_seen_ns; /* when it had the age below, by the monotonic clock */
    uint64_t recoded_age_ns;
};

/** It runs until it fails, or is interrupted. */
enum exit_code autopilot_run(struct autopilot_run *it) MUST_USE;

#endif
