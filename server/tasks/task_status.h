/* What the background tasks show in `status` and in the log. */
#ifndef SERVER_TASKS_TASK_STATUS_H
#define SERVER_TASKS_TASK_STATUS_H

#include "core/base/buffer.h"
#include "core/cluster/code.h"
#include "core/limits.h"

/* ---------------------------------------------------------------- the scrub */

struct scrub_pace {
    uint64_t every_s;     /* from the beginning of one scrub to the next; 0: only on request */
    uint64_t bytes_per_s; /* not 0 */
};
enum { SCRUB_REGISTERS_PER_S = 2000 };

/** Of the running scrub, or else of the last one. */
struct scrub_figures {
    bool is_running;
    bool is_urgent;   /* the file of fragments did not match the index, so all are in doubt until this scrub ends */
    uint64_t began_s; /* since 1970; 0: never */
    uint64_t ended_s; /* the last whole one; 0: none */
    uint64_t register_count;
    uint64_t bytes;
    uint64_t damaged_count; /* fragments and records */
};

struct scrub_state {
    struct scrub_figures figures;
    struct scrub_pace pace; /* the driver fills in these two */
    bool checks_index;      /* the last step of a scrub, in which the figures do not move */
};

/* ---------------------------------------------------------------- the repair */

/** What a host lacks of a register. Later constants are worse. */
enum lack_kind {
    LACK_NOTHING,
    LACK_DOUBT,      /* perhaps nothing, but the members differ so much that the value may be lost; never reported */
    LACK_MISSING,    /* it does not have the value's entry */
    LACK_HOLLOW,     /* a handoff has no bytes, and its member needs it */
    LACK_DAMAGED,    /* its fragment or a handoff fails the checksum */
    LACK_BAD_RECORD, /* the record is corrupt, and no repair may replace it */
    LACK_LOST,       /* the members that serve have too few intact fragments or records */
    LACK_COUNT,
};

/* So many fit a status. */
enum { EXAMPLE_COUNT_MAX = 8, REPORTED_SHARD_COUNT_MAX = 16 };

/** Some keys of registers with the same lack. Read them with examples_next(). */
struct examples {
    enum lack_kind lack;
    unsigned count;
    uint64_t tag_sum; /* of the host's newest tags when they were found, to notice writes */
    size_t used_bytes;
    uint8_t keys[2 + AREG_KEY_BYTES_MAX];
};
/** The next key, lent by `examples`. `*cursor` begins at 0. */
bool examples_next(const struct examples *examples, size_t *cursor, struct slice *key);

/** Registers that the host lacks. Each counts once. */
struct lacks {
    uint64_t counts[LACK_COUNT];
    struct examples examples; /* of the worst lack */
};
void lacks_add(struct lacks *lacks, enum lack_kind lack, struct slice key, uint64_t tag_sum);

/** What has changed in a shard. It is told when no survey or repair is under way in its configuration. */
struct mender_news {
    uint32_t shard;
    uint64_t rebuilt_count; /* since the last news */
    bool has_changed;       /* other lacks remain than at the last news */
    struct lacks lacks;
};

struct reported_lacks {
    uint32_t shard;
    bool is_catching_up;       /* the first survey since the host's start has not ended */
    uint64_t missing_since_ns; /* 0: no repair has found anything missing */
    struct voters hollow;      /* the positions of the hollow handoffs */
    bool is_unchecked;         /* the disk may have marks or hollow handoffs that are not counted yet, */
    uint32_t unchecked_index;  /* in configurations from this index on */
    uint64_t counts[LACK_COUNT];
};

struct mender_counters {
    uint64_t compared_count; /* look-ups by surveys */
    uint64_t fragment_count; /* rebuilt */
    uint64_t fragment_bytes;
};

/* ---------------------------------------------------------------- the rebalancer */

struct rebalancer_status {
    bool is_active;         /* this host does the work; otherwise all is zero */
    uint64_t serial;        /* of the map that it follows */
    uint64_t left_count;    /* shards that are not known to be as that map wants them */
    uint64_t moving_count;  /* of these, those whose change has begun, */
    uint64_t waiting_count; /* and those that are held up */
    char held_up[512];      /* the first reason, with the next step; "": nothing is held up */
};

/* ---------------------------------------------------------------- expiry */

struct expiry_status {
    uint64_t deleted_count;
    uint64_t failed_count;
    uint64_t late_s; /* for how long the oldest timer has been due */
    uint64_t applied_count;
    uint64_t rolled_back_count;
    char stuck[512]; /* a key whose intent stays, with the next step; empty: none */
};

/* ---------------------------------------------------------------- objects */

/** What the names in the host's shards of an object pool list. */
struct pool_garbage {
    uint32_t shard_first;
    bool is_held;
    uint64_t bytes;
    uint64_t upload_count; /* open ones */
};

struct garbage_status {
    unsigned count;
    struct pool_garbage pools[POOL_COUNT_MAX];
};

/* ---------------------------------------------------------------- usage */

/** What the host's current configurations of one pool held at the last count. */
struct pool_usage {
    uint32_t shard_first;
    uint32_t slot_count;
    uint64_t key_count;      /* with a value; in an object pool, the objects */
    uint64_t value_bytes;    /* of the newest values */
    uint64_t fragment_bytes; /* of all entries */
};

struct usage_status {
    unsigned count;
    struct pool_usage pools[POOL_COUNT_MAX];
};

/* ---------------------------------------------------------------- all tasks */

struct task_status {
    struct scrub_state scrub;
    struct rebalancer_status rebalancer;
    struct expiry_status expiry;
    struct garbage_status garbage;
    struct usage_status usage;
    /* The repair. */
    bool is_asked; /* the surveys of tasks_ask(), or their repairs, are under way */
    struct mender_counters counters;
    unsigned shard_count;
    unsigned named_count; /* the one after these, if there is one, sums up all other shards */
    struct reported_lacks shards[REPORTED_SHARD_COUNT_MAX + 1];
    uint32_t example_shard;
    struct examples examples; /* of the worst lack in any shard */
};

#endif
