/*
 * A study is a simulator run that measures performance. It runs the engines of aregd and libareg in a simple model of
 * delays, bandwidth, disks and processors. There are no random faults: crashes, pauses and changes of configuration are
 * given in the options. Invariants and the history are checked as in any other run.
 *
 * The same options give the same figures, bit for bit. Each client has its own random source, derived from the seed, so
 * studies of different clusters see the same operations.
 *
 * A study has one or several loads. Each has its own clients and registers, its own options and its own report.
 *
 * The phases are: connect and register; write every register once; wait until idle; run and measure the load; wait for
 * the remaining events; wait until idle again.
 */
#ifndef SIM_STUDY_STUDY_H
#define SIM_STUDY_STUDY_H

#include "client/engine/client.h"
#include "core/ablation.h"
#include "core/base/random.h"
#include "core/cluster/config.h"

#include <stdio.h>

enum {
    STUDY_EVENT_MAX = 32,
    STUDY_WORDS_BYTES = 256,
    STUDY_WHY_BYTES = 512,
    STUDY_HOST_MAX = 64,
    STUDY_CLIENT_MAX = 256,
    STUDY_DEPTH_MAX = 64,
    STUDY_KEY_MAX = 1024,
    STUDY_LOAD_MAX = 8,
};

/*
 * The model's defaults, taken from the machine that areg was measured on. They are orders of magnitude; to compare with
 * another machine, measure that machine. Delays are one-way, for a round trip of 0.1 to 0.2 ms within a rack.
 */
#define STUDY_DELAY_MIN_NS UINT64_C(50000)
#define STUDY_DELAY_MAX_NS UINT64_C(100000)
#define STUDY_BANDWIDTH_BYTES_PER_S UINT64_C(1250000000) /* 10 Gbit/s */
#define STUDY_COMMIT_MIN_NS UINT64_C(220000)             /* two flushes of 110 to 180 us */
#define STUDY_COMMIT_MAX_NS UINT64_C(360000)
#define STUDY_DISK_BYTES_PER_S UINT64_C(1000000000) /* from the difference between commits of 340 KiB and 100 bytes */
#define STUDY_PROCESSING_NS UINT64_C(5000)          /* measured CPU time: 2 us per message in a batch, 10 us alone */

/* ---------------------------------------------------------------- events */

enum study_event_kind {
    STUDY_KILL,        /* kill -9 */
    STUDY_START,       /* restart a killed host */
    STUDY_PAUSE,       /* SIGSTOP */
    STUDY_RESUME,      /* SIGCONT */
    STUDY_RECONFIGURE, /* `words` as for areg-reconfig apply, without addresses: "replace s2 s6 delta 4" */
};

struct study_event {
    uint64_t at_ns; /* since the load began */
    enum study_event_kind kind;
    unsigned host; /* s1 is 0; unused for RECONFIGURE */
    char words[STUDY_WORDS_BYTES];
};

/** The result of an event. */
struct study_outcome {
    uint64_t begin_ns; /* since the load began */
    uint64_t end_ns;   /* RECONFIGURE: when the new configuration was finalized */
    enum areg_error error;
    char why[STUDY_WHY_BYTES];
};

/* ---------------------------------------------------------------- operations */

enum study_arrivals {
    STUDY_FIXED,   /* at equal intervals */
    STUDY_POISSON, /* at exponentially distributed intervals */
};

/** An operation that has ended, or that was due and could not begin before the end (AREG_EBUSY). */
struct study_op {
    enum client_op_kind kind; /* CLIENT_GET, CLIENT_PUT */
    bool is_update;           /* a CLIENT_PUT; its times and costs include the read before it */
    unsigned client;          /* clients and keys are counted within their load */
    uint64_t key_index;
    uint64_t due_ns; /* all times count from the start of the load; equals start_ns in a closed loop */
    uint64_t start_ns;
    uint64_t end_ns;
    enum areg_error error;
    unsigned rounds;
    unsigned lambda;             /* configurations that it asked for data, not counting the first */
    bool wrote_back;             /* the read wrote its value back */
    uint64_t payload_bytes_sent; /* fragments and copies that the client sent for it */
    uint64_t payload_bytes_received;
};

/** Returns a key index below `key_count`. `turn` counts the client's earlier choices. */
typedef uint64_t study_key_fn(uint64_t turn, struct random_source *random, void *arg);
typedef void study_op_fn(const struct study_op *op, void *arg);

/* ---------------------------------------------------------------- options */

/**
 * The options of one load. Those of the cluster, the events, `duration_ns` and `is_canceled` count only in the first.
 */
struct study_options {
    unsigned load_count; /* the number of options in this array; 0 means 1 */
    uint64_t seed;
    struct code code;
    unsigned delta;
    unsigned host_count; /* members first, all others are spare: s1, s2, ...; at least code.n */
    bool has_pools;      /* each load has a pool of its own; all pools begin alike */
    enum pool_kind kind;
    unsigned shard_count; /* of each pool; 0 means 1 */

    /* Clients: first those that only read, then those that only write, then those that do both. */
    unsigned reader_count;
    unsigned writer_count;
    unsigned mixed_count;
    unsigned read_percent; /* of mixed clients */
    bool is_updating;      /* instead of a write: a read, then a conditional write with the tag that was read */
    unsigned depth;        /* concurrent operations of each client */
    unsigned key_count;
    size_t value_bytes;
    uint64_t timeout_ns; /* for each operation */
    uint64_t due_ns;     /* hosts are told that an operation should end this long after it was due; 0: no deadline */
    uint64_t rate_hz;    /* open loop: operations of all clients together; 0: closed loop */
    enum study_arrivals arrivals;
    uint64_t duration_ns;  /* no operation begins later; UINT64_MAX: no limit */
    uint64_t op_count_max; /* UINT64_MAX: no limit */

    /* The network. A packet's size includes its header. Its first bit arrives after the delay, and its bytes occupy the
     * interfaces of sender and receiver, in order of arrival. A host and its worker share an interface. */
    uint64_t delay_min_ns;
    uint64_t delay_max_ns;               /* delays are uniform in [min, max]; packets of one connection stay in order */
    uint64_t host_bandwidth_bytes_per_s; /* each way; 0: without limit */
    uint64_t client_bandwidth_bytes_per_s; /* each way, of each client; 0: without limit */
    /* A host processes one message at a time, and commits one batch of waiting requests at a time. */
    uint64_t commit_min_ns; /* commit times are uniform in [min, max] */
    uint64_t commit_max_ns;
    uint64_t slow_disk_ns;     /* each commit of s1 takes so much longer */
    uint64_t disk_bytes_per_s; /* adds the time to write the payloads; 0: unlimited */
    uint64_t processing_ns;    /* for each request, before it is answered or queued for a commit */

    unsigned switched_off; /* bits of enum ablation */

    unsigned event_count;
    struct study_event events[STUDY_EVENT_MAX];

    /* All optional. */
    study_key_fn *choose_key; /* NULL: uniform */
    void *choose_key_arg;
    study_op_fn *on_op; /* called when an operation ends */
    void *on_op_arg;
    bool (*is_canceled)(void *arg); /* polled regularly during the run */
    void *is_canceled_arg;
    FILE *history; /* receives the history of this load */
};

/** Set the model's parameters to the defaults above, and the timeout to 10 s. */
void study_defaults(struct study_options *options);
/** Validate the options. Returns AREG_EINVAL with a message in `why`. */
enum areg_error study_check(const struct study_options *options, char why[STUDY_WHY_BYTES]) MUST_USE;

/* ---------------------------------------------------------------- results */

/** The results of one load. `load_ns`, `op_count` and `late_payload_bytes` are its own; all others are common. */
struct study_report {
    /* The failed check as named in docs/internals/simulator.md, or "". After a failure the figures are invalid. */
    char broken[40];
    char why[STUDY_WHY_BYTES];
    bool is_canceled;
    uint64_t digest; /* digest of all events */
    uint64_t event_count;

    /* Measured during the load only. */
    uint64_t load_ns; /* until the last operation has ended */
    uint64_t op_count;
    uint64_t packet_count;          /* packets that any process sent over the network */
    uint64_t header_bytes;          /* their bytes, excluding values */
    uint64_t payload_bytes;         /* their bytes of values */
    uint64_t late_payload_bytes[3]; /* received after the operation had ended: reads, writes, updates */
    uint64_t stored_bytes_max;      /* peak of the fragment bytes on all hosts together */
    double stored_bytes_mean;       /* their mean over time */

    /* At the end. */
    uint64_t stored_bytes_rest; /* fragment bytes on all hosts together */
    uint64_t disk_bytes_rest;   /* what real hosts would use for these registers (core/cluster/footprint.h) */
    uint64_t moved_bytes;       /* fragment bytes that transfers sent or received over the network */
    uint64_t moved_count;       /* registers moved */
    uint64_t admin_bytes;       /* fragment bytes that passed through the admin's machine */
    uint32_t configuration;     /* index of the last finalized configuration of the first shard */
    struct study_outcome outcomes[STUDY_EVENT_MAX]; /* one for each event */
};

/* ---------------------------------------------------------------- ablations */

/** For example "confirm". */
const char *ablation_name(enum ablation ablation);
/** Parse a name, "all", "none" or "" into bits of enum ablation. Returns AREG_EINVAL for an unknown name. */
enum areg_error ablation_parse(const char *text, unsigned *switched_off) MUST_USE;
/** Switch optimisations off for all simulations in this process. study_run() calls this itself. */
void ablation_set(unsigned switched_off);

/* ---------------------------------------------------------------- the run */

/** The options must have passed study_check(). There is one report for each load. Aborts if out of memory. */
void study_run(const struct study_options *options, struct study_report *reports);

/* ---------------------------------------------------------------- step by step */

struct study;

/**
 * Like study_run(), but return when the load begins. Both arrays are borrowed until study_close(). Between steps, a
 * load's `read_percent`, `value_bytes` and `due_ns` may change, and so may its `rate_hz` if it stays above 0.
 */
struct study *study_open(const struct study_options *options, struct study_report *reports);
/** Run for this much virtual time. False: a check has failed, or the study is canceled. */
bool study_pass(struct study *study, uint64_t time_ns);
/** Check the history, complete the reports, and free the study. Running operations are abandoned. */
void study_close(struct study *study);

/** The state of a load's pool, which must have one shard. */
struct study_pool {
    struct code code; /* of the last finalized configuration */
    bool is_changing;
    bool is_exhausted; /* the simulator has no room for another change */
};
struct study_pool study_pool(const struct study *study, unsigned load_index);
/** Begin to change the pool to this code on the first hosts. It must be neither changing nor exhausted. */
void study_recode(struct study *study, unsigned load_index, struct code code);

/** The operations that were due more than `limit_ns` ago, and have not ended. */
struct study_overdue {
    uint64_t count;
    uint64_t age_max_ns;
};
struct study_overdue study_overdue(const struct study *study, unsigned load_index, uint64_t limit_ns);

#endif
