/*
 * A trial is one measurement of one point: a cluster, a load, and events during the load. It runs with real processes
 * on this machine (trial_local.c) or in the simulator (trial_sim.c). Both use the same structs for input and results.
 */
#ifndef LAB_EXPERIMENT_TRIAL_H
#define LAB_EXPERIMENT_TRIAL_H

#include "core/cluster/config.h"
#include "lab/load/histogram.h"
#include "lab/load/load.h"
#include "lab/scale/scale.h"
#include "sim/study/study.h"

enum {
    TRIAL_EVENT_MAX = 32,
    TRIAL_WORDS_BYTES = 256,
    TRIAL_WINDOW_MAX = 6000,
    TRIAL_NOTE_BYTES = 160,
    TRIAL_NAME_BYTES = 32,
    TRIAL_HOST_MAX = 64,
    TRIAL_GROUP_MAX = 8,
    TRIAL_GROUP_NAME_BYTES = 13,
    TRIAL_GROUP_SETTING_MAX = 32,
};

struct testbed;

/** Real processes, the simulator, or the model of large clusters (lab/scale/scale.h). */
enum experiment_backend { EXPERIMENT_LOCAL, EXPERIMENT_SIM, EXPERIMENT_SCALE };

struct trial_event {
    uint64_t at_ns; /* since the load began */
    enum study_event_kind kind;
    char host[HOST_ID_BYTES_MAX + 1];
    char words[TRIAL_WORDS_BYTES];
};

/** A group of clients with its own load and its own keys. */
struct trial_group {
    char name[TRIAL_GROUP_NAME_BYTES];
    char values[TRIAL_GROUP_SETTING_MAX][TRIAL_NAME_BYTES]; /* by position among "workload."; "": as there */
};

struct trial {
    enum experiment_backend backend;
    uint64_t seed;

    struct code code;
    unsigned delta;
    char pool[TRIAL_NAME_BYTES]; /* its kind, as from pool_kind_name() */
    unsigned shard_count;
    unsigned host_count;            /* members first, all others are spare: s1, s2, ... */
    bool is_spread;                 /* the shards are spread over all hosts, so none is spare */
    bool is_secure;                 /* hosts and clients have keys */
    bool syncs;                     /* hosts sync to disk before they answer */
    uint64_t delay_min_ns;          /* one-way delay of a message, added to the machine's own */
    uint64_t delay_max_ns;          /* in the simulator the whole delay; both 0: STUDY_DELAY_* of sim/study/study.h */
    uint64_t bandwidth_bytes_per_s; /* of each host, each way; 0: without limit */
    uint64_t disk_bytes_per_s;      /* simulator only: of each host; 0: STUDY_DISK_BYTES_PER_S */
    uint64_t slow_disk_ns;          /* simulator only: each commit of s1 takes so much longer */
    uint64_t processing_ns;         /* simulator only: a host's CPU time for each request */

    unsigned reader_count; /* clients that only read */
    unsigned writer_count; /* clients that only write */
    unsigned mixed_count;  /* clients that do both, `read_percent` reads */
    unsigned read_percent;
    bool is_updating;     /* a read and a conditional write instead of each write; they count as LOAD_UPDATE */
    bool is_transferring; /* transactions: LOAD_TRANSFER instead of writes, LOAD_MULTI_READ instead of reads */
    uint64_t due_ns;      /* operations should end this long after they are due to begin; 0: no such goal */
    bool hides_due;       /* hosts are not told that deadline, so it is only measured */
    unsigned depth;
    uint64_t key_count;
    uint64_t log_count; /* above 0: the keys are so many logs */
    uint64_t tag_count; /* of their records */
    size_t value_bytes;
    char distribution[TRIAL_NAME_BYTES]; /* as for --dist */
    uint64_t rate_hz;                    /* 0: closed loop */
    uint64_t duration_ns;
    uint64_t window_ns;               /* of the timeline; 0: see trial_window_ns() */
    uint64_t op_count_max;            /* UINT64_MAX: no limit */
    char functions[TRIAL_NAME_BYTES]; /* "single" or "transactions": requests of two; "chains"; "": none */
    unsigned crash_percent;           /* of these requests */
    struct load_shift shift;
    char cache[TRIAL_NAME_BYTES]; /* "none", "checked", or for chains "age" or "session" */
    size_t cache_bytes;
    uint64_t max_age_ns;

    unsigned group_count; /* 0: the fields above are the only load */
    struct trial_group groups[TRIAL_GROUP_MAX];
    char group[TRIAL_GROUP_NAME_BYTES]; /* the fields above describe the load of this group; "": no groups */
    char swept[64];                     /* the values of the sweeps of groups, joined by "/" */

    char switched_off[TRIAL_NAME_BYTES]; /* an optimisation, by its name in sim/study/study.h; "": none. Simulator only
                                          */
    unsigned event_count;
    struct trial_event events[TRIAL_EVENT_MAX];
    const struct testbed *testbed; /* NULL: all runs on this machine */
    const char *history_path;      /* NULL: record no history */
    const char *dir;               /* for the hosts' data; the caller removes it */

    struct scale_options scale; /* the backend "scale" uses this instead of the fields above */
};

/** The operations that ended in one interval of length `window_ns`. */
struct trial_window {
    uint64_t op_counts[LOAD_KIND_COUNT];
    uint64_t ok_counts[LOAD_KIND_COUNT];     /* without the conditional writes that were refused */
    uint64_t failed_counts[LOAD_KIND_COUNT]; /* includes unknown outcomes */
    uint64_t p50_ns[LOAD_KIND_COUNT];
    uint64_t p99_ns[LOAD_KIND_COUNT];
};

/** When an event began, and when it was over. */
struct trial_note {
    uint64_t begin_ns;
    uint64_t end_ns;
    bool has_failed; /* also set if the event never began */
    char text[TRIAL_NOTE_BYTES];
};

/**
 * The results of a trial. NAN: this backend cannot measure it. Fields named "values" are multiples of the value size.
 */
struct measurement {
    double seconds;
    struct load_tally kinds[LOAD_KIND_COUNT]; /* all operations; latency counts from when they were due */
    double rounds[LOAD_KIND_COUNT];           /* for each operation */
    double sent_values[LOAD_KIND_COUNT];      /* by clients, for each operation */
    double received_values[LOAD_KIND_COUNT];  /* by clients, for each operation */
    double stored_values_max;                 /* peak of the fragments on all hosts together, for each register */
    double stored_values_mean;                /* their mean over the time of the load */
    double stored_values_rest;                /* at rest after the load */
    double disk_values_rest;                  /* then, all the space that the registers take on the disks */
    double moved_values;                      /* sent over the network by reconfigurations, for each register */
    double packets_per_op;
    double overhead_bytes_per_op;
    double client_cpu_us_per_op;
    double hosts_cpu_us_per_op;
    uint64_t configuration_max; /* index of the last configuration */

    uint64_t window_ns;
    unsigned window_count;
    struct trial_window *windows; /* freed by measurement_fini() */
    unsigned note_count;
    struct trial_note notes[2 * TRIAL_EVENT_MAX];
};

/**
 * Run a trial. In the simulator, the same trial and seed always give exactly the same measurement. `result` is
 * overwritten, and needs measurement_fini() even after an error. Failed operations are measured; they are not errors.
 *
 * @trials        One for each group, like `results`; they differ only in their loads. The first result has the notes.
 * @interrupt_fd  Cancels the trial with AREG_ECANCELED when it becomes readable; -1: none.
 * Returns        AREG_EINVAL (impossible settings), AREG_EUNAVAIL, AREG_EIO, AREG_ECANCELED or AREG_ECORRUPT (the
 *                simulator found a broken invariant), with a message in `why`.
 */
enum areg_error trial_run_local(const struct trial *trials, int interrupt_fd, struct measurement *results,
                                char why[WHY_TEXT_BYTES]) MUST_USE;
enum areg_error trial_run_sim(const struct trial *trial, int interrupt_fd, struct measurement *result,
                              char why[WHY_TEXT_BYTES]) MUST_USE;
/** Whether requests of two functions use transactions. */
bool trial_is_transacting(const struct trial *trial);
bool trial_runs_chains(const struct trial *trial);
bool trial_has_objects(const struct trial *trial);
enum pool_kind trial_pool_kind(const struct trial *trial);
/** The load of a valid trial, without `where`, `prefix` and `history`. */
struct load_options trial_load_options(const struct trial *trial);
/** The number of groups, or 1. */
unsigned trial_load_count(const struct trial *trial);
/** The trial's own window, or else the shortest one of 1, 2, 5, 10, ... ms that gives at most 200 windows. */
uint64_t trial_window_ns(const struct trial *trial);
void measurement_fini(struct measurement *result);

#endif
