/* Runs and monitors the reconfigurations of many shards, a few at a time. */
#ifndef RECONFIG_RUN_CHANGE_RUNS_H
#define RECONFIG_RUN_CHANGE_RUNS_H

#include "reconfig/health/lost.h"
#include "reconfig/plan/plan.h"
#include "reconfig/run/admin.h"

enum run_state {
    RUN_WAITING,
    RUN_UNDER_WAY,
    RUN_ENDED,
};

/** Why a run was given up. */
enum run_end {
    RUN_END_OWN, /* not given up */
    RUN_END_INTERRUPTED,
    RUN_END_UNANSWERED, /* required hosts do not answer */
    RUN_END_PAUSED,     /* the transfer is paused */
    RUN_END_STUCK,      /* the transfer waits for registers that cannot be moved */
};

/** The reconfiguration of one shard. */
struct run {
    struct shard *shard;
    const struct plan *plan;
    const struct rescue *rescue; /* borrowed; NULL: an ordinary change */
    struct config before;        /* the finalized configuration at its start */
    enum run_state state;
    struct runs *all; /* set when it begins */
    struct port_op op;
    uint64_t bytes_per_s;          /* the rate limit that this command has given it */
    uint64_t reported_bytes_per_s; /* by its workers; until they report: the limit that it began with */
    bool keeps_pace;               /* its workers have their limit; to set it again could undo a `throttle` */
    uint64_t map_serial;           /* after a refusal: the later map that `readmit` has checked; else 0 */
    uint64_t later_serial; /* hosts have refused it, because they have seen this map; 1 also stands for a founding */
    enum run_end end;
    enum areg_error error; /* AREG_ECANCELED: interrupted */
    char detail[512];
    struct reconfigure_progress progress; /* as last polled */
    uint64_t changed_ns;                  /* when `progress` last changed, apart from its bytes */
    bool needs_force;                     /* a rescue has found too few survivors */
    bool is_forced;                       /* a rescue has used force */
    bool was_proposed;                    /* before it began again: hosts may have accepted its plan */
    bool is_decided;                      /* the decision has been shown */
    bool is_told;                         /* the end has been shown */
};

struct runs {
    struct admin *admin;
    unsigned count;
    struct run *at;
    uint64_t bytes_per_s; /* rate limit of each worker in the next runs; 0: none. It follows `throttle` */
    uint64_t map_serial;  /* that hosts are shown; 0: the cluster has no map */
    bool is_trial;        /* end each run when its hosts have shown that they reach each other, and propose nothing */
    bool completes_all;   /* the command also answers for the changes that had ended before it began */
    /* Called periodically; returning false interrupts all runs. May be NULL. */
    bool (*watch)(struct runs *runs);
    /* Hosts have refused a run for its map. Returns the later one under which it begins again, or 0. May be NULL. */
    uint64_t (*readmit)(const struct run *run, void *arg);
    void *readmit_arg;
    uint64_t changed_ns; /* when any run last made progress */
    bool was_interrupted;
    const uint32_t *recreated; /* for the report: the shards that a rescue has created anew, without a run */
    unsigned recreated_count;
    const struct lost_keys *deleted; /* for the report: what a rescue has given up; may be NULL */
};

/** Allocate room for `count_max` runs. After an error there is nothing to free. */
enum exit_code runs_init(struct runs *runs, struct admin *admin, unsigned count_max) MUST_USE;
void runs_fini(struct runs *runs);
/** Add a run; without a `plan`, it completes the pending change. `shard` and `plan` are borrowed until runs_fini(). */
void runs_add(struct runs *runs, struct shard *shard, const struct plan *plan);
/** Whether the run's plan has become this configuration. */
bool run_has_made(const struct run *run, const struct config *config);
/** Record that a run was interrupted before it began. */
void run_skip(struct run *run);

/**
 * Carry out all runs, several at a time, and update their shards. A run without progress within the timeout ends
 * with AREG_EUNAVAIL. No run begins while one is paused. If the port is interrupted, all runs are left as they are.
 */
void runs_run(struct runs *runs);
bool runs_have_met_map(const struct runs *runs);
/** For a transfer that hosts run by themselves: whether a cause of its halt is found, which `run->detail` then has. */
bool runs_find_cause(const struct runs *runs, struct run *run);

enum {
    /* Kept small, because the transfers of different shards mostly use the same hosts. */
    RUNS_AT_ONCE = 16,
    /* If shards turn out to be small, the time goes into commits, which more runs can share. */
    SMALL_RUNS_AT_ONCE = 64,
    SMALL_RUN_BYTES_MAX = 256 << 10,
    WATCH_MS = 100,
};

#endif
