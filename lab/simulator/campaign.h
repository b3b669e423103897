/*
 * A campaign runs many seeds in parallel. Each worker is a separate process, so a failed assertion or an endless loop
 * is reported for its seed while the other workers continue.
 */
#ifndef LAB_SIMULATOR_CAMPAIGN_H
#define LAB_SIMULATOR_CAMPAIGN_H

#include "sim/sim.h"

enum { CAMPAIGN_JOBS_MAX = 64, CAMPAIGN_BROKEN_MAX = 16 };

/* A seed that runs longer counts as hung. This is hundreds of times the usual time under a sanitizer. The caller adds 1
 * ms for each requested operation. */
#define CAMPAIGN_SEED_NS_MAX (UINT64_C(600) * 1000000000)

struct campaign_options {
    struct sim_options sim; /* its seed is ignored; log, history and timeline must be NULL */
    uint64_t first_seed;
    uint64_t seed_count; /* UINT64_MAX: no limit */
    uint64_t run_ns;     /* begin no seed after this time; UINT64_MAX: no limit */
    uint64_t timeout_ns; /* abort after this time, including running seeds; UINT64_MAX: never */
    /* A seed that runs longer counts as hung, and its worker is killed. */
    uint64_t seed_ns_max;
    unsigned jobs;       /* 1..CAMPAIGN_JOBS_MAX */
    unsigned broken_max; /* start no more seeds after this many failures, 1..CAMPAIGN_BROKEN_MAX */
    /* File that stores the next seed, so that an interrupted campaign can continue; may be NULL. */
    const char *state_path;
    bool shows_progress; /* on stderr */
    bool shows_broken;   /* on stderr, each seed as soon as it fails */
};

struct campaign_broken {
    uint64_t seed;
    char name[SIM_NAME_BYTES]; /* the failed check; "assertion" if the worker died, "hangs" if it was killed */
    char why[SIM_WHY_BYTES];
};

struct campaign_result {
    uint64_t seed_count;
    uint64_t broken_count;
    unsigned broken_kept; /* number of entries in `broken`, which is sorted by seed */
    struct campaign_broken broken[CAMPAIGN_BROKEN_MAX];
    uint64_t wall_ns;
    struct sim_report sum; /* the counts that campaign_report_text() shows, over all seeds */
};

/** Returns AREG_EIO if a process cannot be started or the state file cannot be accessed, and AREG_ECANCELED after a
 * timeout or a signal. In both cases `why` holds a message, and `*result` the results so far. */
enum areg_error campaign_run(const struct campaign_options *options, struct campaign_result *result,
                             char why[SIM_WHY_BYTES]) MUST_USE;

#endif
