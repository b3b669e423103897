/*
 * A queueing model of the latency of one read or write. Operations are sampled message by message, following the
 * protocol.
 *
 * A message queues at the client's network, travels for a time between d and D, and queues at the host
 * (Pollaczek-Khinchine: a geometric number of messages is ahead, the first of them half done). A round ends when the
 * members that have answered contain a quorum [core/cluster/code.h]; a read also waits for its k fragments. A put waits
 * for any commit in progress, and then for its own.
 *
 * A read that overlaps a write of its register fetches the missing fragments and writes back. If read quorums are
 * smaller than write quorums, a read of a fresh value also asks the other members. With hedging, late fragments are
 * requested from other members [core/base/hedge.h].
 *
 * A write in a decided pool is taken at its slowest without a rival: a denied claim, a committed claim, and the put.
 *
 * Not modelled: failures, timeouts, hot registers, the machine's scheduler, and clients avoiding hosts that were slow.
 */
#ifndef RECONFIG_PLAN_LATENCY_H
#define RECONFIG_PLAN_LATENCY_H

#include "core/base/random.h"
#include "core/cluster/config.h"

/** The clients' load. Operations arrive at random, independently of each other. */
struct workload {
    double reads_per_s;
    double writes_per_s;
    uint64_t value_bytes;
    uint64_t register_count; /* used uniformly; 0: so many that operations on a register never overlap */
    unsigned client_count;   /* share the load evenly; 0: so many that nothing queues at a client */
    bool is_decided;         /* the registers are in a decided pool */
};

/** The hardware. Delays are uniform between their bounds; commit times are uniform on each side of the median. */
struct machines {
    uint64_t delay_min_ns; /* of a message, one way */
    uint64_t delay_max_ns;
    uint64_t bandwidth_bytes_per_s; /* of each client and each host, each way; 0: without limit */
    uint64_t commit_min_ns;
    uint64_t commit_median_ns;
    uint64_t commit_max_ns;
    uint64_t disk_bytes_per_s; /* 0: without limit */
    uint64_t processing_ns;    /* of each message, on a host */
};

/** Rough defaults for figures that were not measured: machines in one rack, with disks that commit durably. */
struct machines machines_usual(void);

/** A resource that serves one request at a time: a server in the sense of queueing theory. */
struct server {
    double utilisation;
    double service_ns; /* service time of one request */
};

/** The requests of all clients to one host. */
struct host_load {
    double reads_per_s;
    double fragments_per_s; /* by reads */
    double writes_per_s;
};

/** A host under its load. */
struct loaded_host {
    double slowness; /* factor on all its service times; normally 1 */
    struct server in;
    struct server out;
    struct server processor;
    double commit_growth;    /* factor by which batching of concurrent writes lengthens a commit */
    double commit_mean_ns;   /* includes `commit_growth` */
    double disk_utilisation; /* probability that a put finds a commit in progress */
    double disk_bytes_utilisation;
};

/** The state for sampling operations, computed once for each code. */
struct latency_model {
    struct random_source random;
    const struct machines *machines;
    const struct workload *workload;
    struct code code;
    struct voters readers; /* a minimal read quorum */
    double fresh_share;    /* share of reads whose value the hosts have not yet recorded as complete */
    double fragment_bytes;
    double network_ns_per_byte;
    double disk_ns_per_byte;
    struct server client_out;
    struct server client_in;
    double overtakes;   /* mean number of messages sent on a connection in one slot of the delay's range */
    struct server turn; /* the queue of one client's writes to one register */

    uint64_t message_count; /* requests sent to hosts */
    uint64_t hedge_count;   /* extra fragments requested because others were late */

    /* Set by the caller: */
    const struct loaded_host *members[MEMBER_COUNT_MAX]; /* of the register that is read or written next */
    double since_ns; /* time since the load began, during which overloaded resources built up a backlog */
    bool hedges;
    bool is_scattered; /* members also serve other shards, so their commits are independent */
};

/** The mean size of a message on the wire, without its value. */
enum { LATENCY_HEADER_BYTES = 60 };

/** Whether the model supports the code. It does not support directories. */
bool latency_knows(struct code code);
/**
 * Set up the model for a supported code; the caller sets `members`. `workload` and `machines` must outlive the model.
 */
struct latency_model latency_model_of(const struct workload *workload, const struct machines *machines,
                                      struct code code);
struct loaded_host latency_host(const struct latency_model *model, const struct host_load *load, double slowness);

/**
 * The time at which the members that have answered first contain a quorum.
 *
 * @before    Members that count from the start. If they already are a quorum, the result is 0.
 * @heard_ns  When each of the other members answers.
 */
double latency_when_quorum(struct code code, enum quorum quorum, struct voters before,
                           const double heard_ns[MEMBER_COUNT_MAX]);
/** Compute `fresh_share` for uniformly used registers. With a `register_count` of 0, no read finds a fresh value. */
double latency_fresh_share(double writes_per_s, uint64_t register_count);

/** Sample the latency of one operation, in nanoseconds. */
double latency_draw_read(struct latency_model *model);
double latency_draw_write(struct latency_model *model);

#endif
