/*
 * Emulates network delay and limited bandwidth for a local cluster, without help from the kernel. A thread listens on
 * one port for each host, and forwards traffic to and from the host's real port.
 *
 * Bytes are never reordered, lost or changed. Buffers are bounded, so a slow receiver slows its sender down. When a
 * host connects to another host, the traffic counts only against the link of that other host. The relay uses CPU time
 * on the machine being measured; relay_cpu_ns() reports it.
 */
#ifndef LAB_CLUSTER_RELAY_H
#define LAB_CLUSTER_RELAY_H

#include "core/base/error.h"
#include "core/text/why.h"

enum {
    RELAY_ROUTE_COUNT_MAX = 256,
    RELAY_CONNECTION_COUNT_MAX = 4096, /* of all routes; further ones wait to be accepted */
    RELAY_FLOW_BYTES_MAX = 4 << 20,    /* buffer of each direction of a connection: 100 MB/s at 40 ms */
    RELAY_WHY_BYTES = WHY_TEXT_BYTES,
};

struct relay;

/** Forwards one port to a port of 127.0.0.1. */
struct relay_route {
    uint16_t from_port; /* 0: pick a free one */
    uint16_t to_port;   /* while nothing listens there, incoming connections are closed */
};

struct relay_options {
    const struct relay_route *routes; /* copied */
    unsigned route_count;             /* 1 to RELAY_ROUTE_COUNT_MAX */
    uint32_t ip;                      /* at which it listens, in host byte order; 0: 127.0.0.1 */
    /* Delays are uniform in this range, and longer where that is needed to keep the order. */
    uint64_t delay_min_ns;
    uint64_t delay_max_ns;
    uint64_t bytes_per_s; /* of each route, each way, all connections together; 0: without limit */
    uint64_t seed;        /* of the delays */
};

/** Listen on all ports and start the thread. AREG_ENOMEM, AREG_EIO (a port is taken): `why` says more. */
enum areg_error relay_create(struct relay **relay, const struct relay_options *options,
                             char why[RELAY_WHY_BYTES]) MUST_USE;
/** The port on which a route listens. */
uint16_t relay_port(const struct relay *relay, unsigned route_index);
/** The CPU time of the relay's thread so far. */
uint64_t relay_cpu_ns(const struct relay *relay);
/** Close all connections at once, dropping buffered data. NULL is allowed. */
void relay_destroy(struct relay *relay);

#endif
