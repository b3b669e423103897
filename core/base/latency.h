/*
 * The latencies that a host reports: counts in a few fixed buckets, so that the samples of different times and hosts
 * can be subtracted and added. Other releases rely on the bounds, so never change them.
 */
#ifndef CORE_BASE_LATENCY_H
#define CORE_BASE_LATENCY_H

#include <stdint.h>

enum { LATENCY_BUCKET_COUNT = 21 };

/** The longest time in each bucket. The last bucket has no bound. */
static const uint32_t LATENCY_BOUNDS_US[LATENCY_BUCKET_COUNT - 1] = {
    5,     10,    25,    50,     100,    250,    500,     1000,    2500,    5000,
    10000, 25000, 50000, 100000, 250000, 500000, 1000000, 2500000, 5000000, 10000000};

/** A zeroed struct is empty. */
struct latency {
    uint64_t counts[LATENCY_BUCKET_COUNT];
    double sum_s; /* in nanoseconds, the waits of many clients would overflow within months */
};

/** Count `count` events, each of which lasted from `begin_ns` until `end_ns`. */
static inline void latency_add(struct latency *latency, uint64_t count, uint64_t begin_ns, uint64_t end_ns)
{
    const uint64_t time_ns = end_ns - begin_ns;
    unsigned bucket = 0;
    while (bucket < LATENCY_BUCKET_COUNT - 1 && time_ns > LATENCY_BOUNDS_US[bucket] * UINT64_C(1000))
        bucket++;
    latency->counts[bucket] += count;
    latency->sum_s += (double)count * (double)time_ns * 1e-9;
}

#endif
