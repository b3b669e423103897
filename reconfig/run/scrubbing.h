/*
 * `scrub` and `repair`: make hosts check and rebuild their fragments now, wait for them, and judge what they still
 * lack. scrub_run.h follows each single host.
 */
#ifndef RECONFIG_RUN_SCRUBBING_H
#define RECONFIG_RUN_SCRUBBING_H

#include "client/health/census.h"
#include "client/health/health.h"
#include "reconfig/run/admin.h"
#include "reconfig/run/scrub_run.h"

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
    bool is_whole;             /* the hosts that have finished lack nothing */
    uint64_t check_timeout_ns; /* for the check of logs, queues and objects, which the caller runs next; 0: none */
};

/** Call scrubbing_fini() in any case. After success, show the result, and end with scrubbing_conclude(). */
enum exit_code scrubbing_run(struct scrubbing *scrubbing) MUST_USE;
/**
 * Tell why hosts have not finished, and return the command's exit code.
 *
 * @broken_count, check_code  The outcome of the check of logs, queues and objects; 0 without one.
 */
enum exit_code scrubbing_conclude(const struct scrubbing *scrubbing, uint64_t broken_count,
                                  enum exit_code check_code) MUST_USE;
void scrubbing_fini(struct scrubbing *scrubbing);

unsigned scrubbing_count_awaited(const struct scrubbing *scrubbing);
/** What the host of a run still lacks. */
struct lack scrubbing_remainder(const struct scrubbing *scrubbing, const struct scrub_run *run);

#endif
