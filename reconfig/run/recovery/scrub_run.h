/* Follows one host through a scrub or a repair that an admin has asked for. It sends nothing and reads no clock. */
#ifndef RECONFIG_RUN_RECOVERY_SCRUB_RUN_H
#define RECONFIG_RUN_RECOVERY_SCRUB_RUN_H

#include "reconfig/health/hosts.h"

/*
 * ASKING <--> RUNNING --> FINISHED: a host that restarts is asked again for what it may have forgotten, and
 * one whose repairs have failed is asked to repeat them.
 * Both can also end in one of the states after FINISHED.
 */
enum scrub_run_state {
    SCRUB_ASKING, /* the host has not accepted `request` yet */
    SCRUB_RUNNING,
    SCRUB_FINISHED,
    SCRUB_STALLED,     /* no progress within the timeout */
    SCRUB_NOT_SERVING, /* down or fenced, for example */
    SCRUB_TOO_OLD,     /* its release */
    SCRUB_DENIED,
};

struct scrub_run {
    const struct host_asked *host; /* as it was before the run; borrowed */
    enum scrub_run_state state;
    bool reads_fragments; /* false: only a repair */
    struct scrub request;
    bool has_restarted;
    bool is_away; /* the last query got no status from a serving host */
    uint64_t accepted_ns;
    uint64_t progress_ns; /* when a figure last changed */

    uint64_t register_count; /* read by the scrub */
    uint64_t bytes;
    uint64_t damaged_count;
    uint64_t rebuilt_count;
    uint64_t left_count; /* damaged or missing after the last round of repairs; UINT64_MAX before the first */

    uint64_t idle_compared_count; /* by surveys, since the host last scrubbed or rebuilt anything */

    uint64_t uptime_s; /* this and the following ones: as the host last reported them */
    uint64_t repaired_count;
    uint64_t compared_count;
};

/** Begin a run for a host with this state, after hosts_take_facts(). */
struct scrub_run scrub_run_begin(const struct host_asked *host, enum member_state state, struct scrub request,
                                 uint64_t now_ns);
bool scrub_run_is_active(const struct scrub_run *run);
/** The next query to the host of an active run. */
struct host_asked scrub_run_query(const struct scrub_run *run);
/** Take the replies to that query, after hosts_take_facts(). */
void scrub_run_hear(struct scrub_run *run, const struct host_asked *reply, uint64_t now_ns, uint64_t timeout_ns);

#endif
