/*
 * The load generator. Each client is a thread with its own handle and several outstanding reads and writes. It records
 * their outcomes and latencies, and its own CPU time.
 *
 * It uses the cluster only through areg.h. Every written value is unique, if it has at least LOAD_STAMP_BYTES.
 * Operations that fail, begin late or never begin are counted, too, with their full time.
 */
#ifndef LAB_LOAD_LOAD_H
#define LAB_LOAD_LOAD_H

#include "core/base/histogram.h"
#include "lab/load/key_choice.h"

#include <areg.h>

#include <stdio.h>

struct load;

enum {
    LOAD_CLIENT_COUNT_MAX = 256, /* threads */
    LOAD_DEPTH_MAX = 1024,
    LOAD_KEY_COUNT_MAX = 100 << 20,
    LOAD_TAG_COUNT_MAX = 1 << 16,
    LOAD_WHY_BYTES = 512,
    LOAD_PREFIX_BYTES_MAX = 100,
    LOAD_STAMP_BYTES = 8,               /* shorter values may not be unique */
    LOAD_REQUEST_KEY_COUNT = 4,         /* those of a request of two functions */
    LOAD_REQUEST_VALUE_BYTES_MIN = 128, /* room for the ids of its last writers */
    LOAD_CHAIN_KEY_MAX = 1024,
    LOAD_CHAIN_BYTES_PER_KEY = 16, /* a value of a chain has these for each key, and once more */
    LOAD_ACCOUNT_BYTES = 16,       /* the shortest value of a transfer: the stamp, then a balance */
};

/* Keeps a load off the registers of users. It ends the key, so the prefix alone selects the pool and the rights. */
#define LOAD_KEY_SUFFIX ".areg-bench"

#define LOAD_DUE_NS_MAX UINT64_C(60000000000)
#define LOAD_MAX_AGE_NS_MAX UINT64_C(86400000000000)

/** A span of the run with another load on the same keys. */
struct load_shift {
    uint64_t begin_ns;    /* since the load began */
    uint64_t duration_ns; /* 0: no shift */
    uint64_t rate_hz;     /* of an open loop */
    size_t value_bytes;
    unsigned read_percent;
};

enum load_sessions {
    LOAD_NO_SESSIONS,
    LOAD_SESSIONS,       /* one for each chain, passed on by its token; without chains, one for each client */
    LOAD_FRESH_SESSIONS, /* chains only: a new one for each operation, which makes a cache by age alone */
};

struct load_options {
    const char *where; /* as for areg_open() */
    struct areg_keys key_files;
    const char *pool;   /* as for areg_use_pool(), but NULL leaves it to AREG_POOL */
    unsigned hub_count; /* above 1: the clients take so many hubs in turn */
    bool has_objects;   /* the pool is an object pool: only reads and writes, of any size, and without a cache */
    struct key_choice keys;
    uint64_t tag_count;       /* above 0: the keys are logs, whose records have one of so many tags (load_logs.c) */
    uint64_t directory_count; /* the keys lie in d0/, d1/, ... in turn; 0: in none */
    const char *prefix;       /* of all keys; up to LOAD_PREFIX_BYTES_MAX */
    bool owns_cluster;        /* there are no users, so keys go without LOAD_KEY_SUFFIX */
    unsigned reader_count;    /* clients that only read */
    unsigned writer_count;    /* clients that only write, or update */
    unsigned mixed_count;     /* clients that do both, `read_percent` reads */
    unsigned read_percent;
    bool is_updating;       /* instead of a write: a read, then a conditional write with the tag that was read */
    bool is_transacting;    /* transfers instead of writes, and reads of several keys; needs 2 keys or more */
    bool runs_functions;    /* requests of two functions, counted as writes; closed loop of depth 1, after a fill */
    unsigned crash_percent; /* of these requests */
    size_t value_bytes_min; /* each write draws its size log-uniformly from this range */
    size_t value_bytes_max;
    unsigned depth;        /* operations that one client has outstanding */
    uint64_t duration_ns;  /* UINT64_MAX: no limit */
    uint64_t op_count_max; /* UINT64_MAX: no limit */
    uint64_t rate_hz;      /* of all clients; 0: closed loop, each operation begins when an earlier one has ended */
    struct load_shift shift;
    bool runs_chains;            /* with `runs_functions`: chains of three functions instead */
    size_t cache_bytes;          /* of each handle; 0: none */
    enum load_sessions sessions; /* they need depth 1, single reads and writes, and no history */
    uint32_t max_age_ms;         /* of sessions */
    uint64_t due_ns;             /* operations should end this long after they are due to begin; 0: no deadline */
    bool hides_due;              /* the deadline is only measured, and hosts are not told */
    uint32_t timeout_ms;
    bool fills_first;      /* write every key once before the measurement */
    FILE *history;         /* borrowed; or NULL */
    uint64_t first_client; /* the number of the first client in the history */
};

enum load_kind {
    LOAD_READ,
    LOAD_WRITE,
    LOAD_UPDATE,     /* a read and its conditional write as one; AREG_ESTALE: another write came in between */
    LOAD_TRANSFER,   /* a transaction that reads and writes two keys, with all its tries */
    LOAD_MULTI_READ, /* a transaction that reads several keys, likewise */
    LOAD_KIND_COUNT,
};

/** The latencies and outcomes of one kind of operation. */
struct load_tally {
    struct histogram latency_ns; /* of all outcomes; in an open loop, counted from the due time */
    uint64_t errors[AREG_EMAYBE + 1];
    uint64_t ok_bytes;       /* of the single reads and writes that succeeded */
    uint64_t conflict_count; /* tries of transactions that were repeated */
    uint64_t partial_count;  /* requests that read only one of the two writes of another */
    uint64_t repeated_count; /* requests with a write that took effect twice */
    uint64_t on_time_count;  /* operations that succeeded by their deadline */
    uint64_t read_count;     /* single reads, also within chains */
    uint64_t hit_count;      /* of these, answered from the cache */
    uint64_t silent_count;   /* of these hits, without any request */
    uint64_t anomaly_count;  /* chains that read a value older than one that they depend on */
};

struct load_window {
    struct load_tally kinds[LOAD_KIND_COUNT];
    uint64_t bytes_read;    /* of values */
    uint64_t bytes_written; /* of values, including failed writes */
    uint32_t configuration; /* the newest index that an operation used; 0 if none has ended */
    /* The generator's own delay in an open loop: how late operations began although a slot was free. */
    struct histogram lateness_ns;
};

/** Counters of areg.h, of all clients together. */
struct load_counters {
    uint64_t values[AREG_COUNT_END];
};

/** The CPU use of the clients' threads during the run. */
struct load_effort {
    uint64_t cpu_ns;  /* of all these threads */
    double busy_mean; /* share of a thread's time */
    double busy_max;  /* of the busiest thread */
};

/** AREG_OK if the pool of a load is an object pool. AREG_EINVAL if not; otherwise, `why` says why that is unknown. */
enum areg_error load_probe_objects(const struct load_options *options, char why[LOAD_WHY_BYTES]) MUST_USE;
/**
 * Open the handles and start the threads. With `fills_first`, they begin by writing every key.
 *
 * @options  Copied; the memory that it points to is borrowed until load_destroy().
 * Returns   AREG_EINVAL (bad `where`), AREG_ENOMEM or AREG_EIO, with a message in `why`.
 */
enum areg_error load_create(struct load **load, const struct load_options *options, char why[LOAD_WHY_BYTES]) MUST_USE;
/**
 * A descriptor that becomes readable when filling is done, and again after load_begin() when all clients have ended.
 */
int load_fd(const struct load *load);
/** The error of a write that failed during filling, or AREG_OK. Call it only when filling is done.
 * A load of transactions also fails here if its pool does not allow them. */
enum areg_error load_fill_outcome(struct load *load, char why[LOAD_WHY_BYTES]) MUST_USE;
/** Start the measured load. Call it only when filling is done. */
void load_begin(struct load *load);
/** Begin no more operations, and let the running ones finish. In an open loop, overdue operations count as failed. */
void load_stop(struct load *load);
/** Move the results since the last call into `window`, which is overwritten. */
void load_take_window(struct load *load, struct load_window *window);
void load_tally_add(struct load_tally *total, const struct load_tally *tally);
void load_window_add(struct load_window *total, const struct load_window *window);
/** "read", "write", "update", "txn", "multi". */
const char *load_kind_name(enum load_kind kind);
/** Whether an operation is a call on an object or a log, which may read and write several registers. */
bool load_uses_calls(const struct load_options *options);
/** Readers, writers and mixed clients together: 1 to LOAD_CLIENT_COUNT_MAX. */
unsigned load_client_count(const struct load_options *options);
/** Sum the counters of all handles. Call it only between filling and load_begin(), or after all clients have ended. */
void load_sum_counters(struct load *load, struct load_counters *counters);
/**
 * Like load_sum_counters(), for `client_count` clients from index `first`. Readers come first, then writers, then mixed
 * clients.
 */
void load_sum_counters_of(struct load *load, unsigned first, unsigned client_count, struct load_counters *counters);
/** Sum the CPU use of the run. Call it only after all clients have ended. */
void load_sum_effort(struct load *load, struct load_effort *effort);
/** Wait for running operations, then close everything. NULL is allowed. */
void load_destroy(struct load *load);

#endif
