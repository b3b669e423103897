/*
 * `scrub` and `repair`: make hosts check and rebuild their fragments now, wait for them, and judge what they still
 * lack. scrub_run.h follows each single host.
 */
#ifndef RECONFIG_RUN_RECOVERY_SCRUBBING_H
#define RECONFIG_RUN_RECOVERY_SCRUBBING_H

#include "reconfig/health/census.h"
#include "reconfig/health/health.h"
#include "reconfig/run/admin.h"
#include "reconfig/run/recovery/scrub_run.h"

/** One run of either command. */
struct scrubbing {
    /* Set by the command, which zeroes the rest. */
    struct admin *admin;
    struct scrub request;
    const struct host_id *ids;
    unsigned id_count;   /* 0: all members */
    bool is_detached;    /* return as soon as the hosts have begun */
    uint64_t timeout_ns; /* for a host's progress */

    struct cluster_view before;
    unsigned run_count;
    struct scrub_run *runs;
    struct host_asked *queries; /* room for one for each run */
    bool was_interrupted;

    /* The rest is set only with `is_judged`: some host could begin, and the command has waited for the end. */
    bool is_judged;
    struct cluster_view after;
    struct census census;
    enum health health;
    int read_spare_count;      /* of the worst shard, as in struct shard_health */
    bool is_whole;             /* the hosts that have finished lack nothing */
    uint64_t check_timeout_ns; /* for scrubbing_check(); 0: this run has no such check */

    /* Set by scrubbing_check(), which also corrects `health`. */
    uint64_t broken_count;
    enum exit_code check_code; /* a failure: the check is incomplete */
};

/** Call scrubbing_fini() in any case. After success, go on with scrubbing_check() and scrubbing_conclude(). */
enum exit_code scrubbing_run(struct scrubbing *scrubbing) MUST_USE;

/** An export without a file. It needs calls and value keys, which a port lacks (client/backup/driver.h). */
typedef enum areg_error scrubbing_export_fn(const struct admin *admin, const struct areg_export_options *options,
                                            struct areg_backup_report *report);
/**
 * Find the logs, queues and objects that lack a register. Hosts cannot see that: each register is intact. This lists
 * all pools, so the caller can show the hosts' results first, and `show` gets each finding at once.
 */
void scrubbing_check(struct scrubbing *scrubbing, scrubbing_export_fn *export, areg_problem_fn *show, void *arg);

/** Tell why hosts have not finished, and return the command's exit code. */
enum exit_code scrubbing_conclude(const struct scrubbing *scrubbing) MUST_USE;
void scrubbing_fini(struct scrubbing *scrubbing);

unsigned scrubbing_count_awaited(const struct scrubbing *scrubbing);
/** What the host of a run still lacks. */
struct lack scrubbing_remainder(const struct scrubbing *scrubbing, const struct scrub_run *run);

#endif
