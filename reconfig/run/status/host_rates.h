/* The load and the latencies of one host, from two readings of its status. */
#ifndef RECONFIG_RUN_STATUS_HOST_RATES_H
#define RECONFIG_RUN_STATUS_HOST_RATES_H

#include "core/base/latency.h"
#include "reconfig/health/hosts.h"

enum host_counter { COUNTER_GETS, COUNTER_PUTS, COUNTER_BYTES_IN, COUNTER_BYTES_OUT, COUNTER_COUNT };
enum host_timing { TIMING_GET, TIMING_PUT, TIMING_COMMIT, TIMING_COUNT };

/** What a host has counted since its start. What its release does not report stays zero. */
struct host_reading {
    uint64_t time_ns; /* 0: the host has sent no status */
    uint64_t uptime_s;
    double used_bytes; /* NAN: unknown */
    double free_bytes;
    bool has_counter[COUNTER_COUNT];
    uint64_t counters[COUNTER_COUNT];
    uint64_t buckets[TIMING_COUNT][LATENCY_BUCKET_COUNT];
};

/** A figure is NAN if it is unknown, or if there was no request to time. */
struct host_rates {
    double per_s[COUNTER_COUNT];
    double p50_us[TIMING_COUNT];
    double p99_us[TIMING_COUNT];
};

struct host_reading host_reading_of(const struct host_asked *host);
/** All is unknown if the host has restarted between the readings, or has missed one. `before` may be NULL. */
struct host_rates host_rates_between(const struct host_reading *before, const struct host_reading *after);

#endif
