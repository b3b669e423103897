/*
 * Measures the load on a pool and the speed of its machines, from the hosts' status counters at two moments and from
 * their response times.
 */
#ifndef RECONFIG_RUN_TUNING_MEASURE_H
#define RECONFIG_RUN_TUNING_MEASURE_H

#include "reconfig/health/shards.h"
#include "reconfig/run/admin.h"

/** A field is zero if no host reported it. */
struct measured {
    bool has_rates; /* at least one host reported its request counters twice */
    double reads_per_s;
    double writes_per_s;
    uint64_t value_bytes;    /* mean size of written values; without writes, of stored values */
    uint64_t register_count; /* an estimate */
    uint64_t round_trip_min_ns;
    uint64_t round_trip_max_ns; /* 90th percentile; slower ones are mostly caused by this machine */
    uint64_t commit_median_ns;
    uint64_t commit_max_ns; /* 99th percentile */
};

/** What one host has counted since it started. */
struct host_counts {
    bool is_told;
    uint64_t gets;
    uint64_t puts;
    uint64_t put_bytes;
};
/** Read the counters from a host's status. Hosts of other releases may lack them. */
struct host_counts host_counts_of(const struct host_asked *host);

/**
 * Compute operation rates from two readings of the hosts' counters. A host that missed a reading or restarted is
 * assumed to have the average load of the others.
 */
void measure_rates(const struct host_counts *before, const struct host_counts *after, unsigned host_count,
                   double seconds, struct code code, struct measured *measured);

/** Measure the hosts of the selected shards, which have this code. A window of 0 gives no rates. */
enum exit_code measure(struct admin *admin, const struct shards *shards, struct code code, uint64_t window_ns,
                       struct measured *measured) MUST_USE;

#endif
