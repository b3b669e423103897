/*
 * A simulated cluster without random faults or load, for tests that need exact message sequences. Each test injects its
 * own faults by holding messages and stopping hosts.
 */
#ifndef TESTS_SIM_CALM_H
#define TESTS_SIM_CALM_H

#include "sim/inside.h"

/* The parts of an operation's result that struct sim_op does not keep. */
struct calm_end {
    uint32_t op_index;
    bool wrote_back;
    bool has_more;
    uint64_t listed; /* LIST: bits of keys */
    char detail[256];
};

/* For each message kind, a bitmap of the hosts whose messages to or from client 0 are held. */
struct calm_holds {
    uint32_t requests[MESSAGE_KIND_MAX + 1];
    uint32_t replies[MESSAGE_KIND_MAX + 1];
};

struct calm {
    struct sim *sim;
    struct sim_report report;
    struct calm_end last_end;
    struct calm_holds holds;
};

struct calm_options {
    const char *code; /* "rs:5,3" */
    enum sim_pool pool;
    bool is_transactional;
    bool has_transactions;
    uint64_t seed;
    bool has_delta; /* use `delta` instead of the default, 8 */
    unsigned delta;
    unsigned client_count; /* default: 1 */
    unsigned key_count;    /* default: 1 */
    unsigned host_count;   /* default: as many as the code needs; extra hosts can become members later */
    unsigned reconfigurer_count;
    bool has_repairs;
    bool has_fences;
    unsigned editor_count; /* of the reconfigurers; with any, the run has a map */
    unsigned spare_count;  /* with a map: hosts outside the cluster file */
    unsigned pool_count;   /* default: 1; the seed chooses the further pools */
    unsigned shard_count;  /* default: 1 */
    bool has_roles;
    bool has_links;        /* with flow control and pings; then no message can be held */
    uint64_t delay_min_ns; /* message delay; default: 100 us */
    uint64_t delay_max_ns; /* 0: constant */
    uint32_t down_hosts;   /* bitmap: these crash before their first message */
    uint64_t quota_bytes;  /* of each host's disk; 0: none */
};

/** Create a cluster that is connected and has been idle for a second. Disks take no time; messages may be reordered. */
void calm_init(struct calm *calm, const struct calm_options *options);
/** Assert that all invariants held and that both checkers accept the history, then destroy the cluster. */
void calm_fini(struct calm *calm);

/** Handle all events up to `until_ns`. */
void calm_run_until(struct calm *calm, uint64_t until_ns);
void calm_idle(struct calm *calm, uint64_t for_ns);
/** Start an operation and return its index. `value_bytes` applies to a put. */
uint32_t calm_begin(struct calm *calm, uint32_t client_index, enum client_op_kind kind, uint32_t key_index,
                    size_t value_bytes);
/** Run until the operation ends. The result is lent until the next operation starts. */
const struct sim_op *calm_await(struct calm *calm, uint32_t op_index);
const struct sim_op *calm_do(struct calm *calm, uint32_t client_index, enum client_op_kind kind, uint32_t key_index,
                             size_t value_bytes);

/** Like calm_begin(), with a timeout. */
uint32_t calm_begin_within(struct calm *calm, uint32_t client_index, enum client_op_kind kind, uint32_t key_index,
                           size_t value_bytes, uint64_t timeout_ns);
/** A conditional put, with the tag `base`. */
uint32_t calm_begin_over(struct calm *calm, uint32_t client_index, uint32_t key_index, size_t value_bytes,
                         struct tag base);
/** Start a change to this code and these hosts, without a rate limit. Returns the index of the change. */
uint32_t calm_begin_change(struct calm *calm, uint32_t client_index, struct code code, const uint32_t *hosts);
/** Cancel an operation. Returns false if it had already ended. */
bool calm_cancel(struct calm *calm, uint32_t op_index);
/** More results of the operation, which must be the last one that ended. */
const struct calm_end *calm_end_of(const struct calm *calm, uint32_t op_index);

/* ---------------------------------------------------------------- faults */

/** Hold client 0's future requests of this kind to the hosts in the bitmap. Other kinds are unaffected. */
void calm_hold(struct calm *calm, enum message_kind kind, uint32_t hosts);
/** The same for replies to client 0. */
void calm_hold_replies(struct calm *calm, enum message_kind kind, uint32_t hosts);
/** Stop holding new messages. Messages that are already held stay held. */
void calm_pass(struct calm *calm);
/** Stop holding new messages, and deliver the held ones. */
void calm_release(struct calm *calm);
/** kill -9, which all clients notice at once. */
void calm_crash_host(struct calm *calm, uint32_t host_index);
/** Restart a host. All clients reconnect at once. */
void calm_start_host(struct calm *calm, uint32_t host_index);

/* ---------------------------------------------------------------- disks */

/** Totals over the disks of all hosts. */
struct calm_stored {
    uint64_t entry_count;
    uint64_t fragment_bytes;
};
struct calm_stored calm_stored(const struct calm *calm);

/** Crash the client when its put has reached only the first `holder_count` members. Returns the put's tag. */
struct tag calm_abandon_put(struct calm *calm, uint32_t client_index, uint32_t key_index, size_t value_bytes,
                            unsigned holder_count);

/** Sample codes whose members all have the same role; NULL-terminated. */
extern const char *const calm_codes[];

#endif
