/*
 * The host's one clock: monotonic nanoseconds, never 0.
 */
#ifndef CORE_OS_CLOCK_H
#define CORE_OS_CLOCK_H

#include <stdint.h>
#include <time.h>

static inline uint64_t clock_now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * UINT64_C(1000000000) + (uint64_t)now.tv_nsec;
}

/** The CPU time of the calling thread. */
static inline uint64_t clock_thread_ns(void)
{
    struct timespec used;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
    return (uint64_t)used.tv_sec * UINT64_C(1000000000) + (uint64_t)used.tv_nsec;
}

/**
 * When to reload a host's configurations again, at the earliest, after a reload that began at this clock_thread_ns().
 * Each reload reads all shards, so one for each step of a change would cost the square of their number.
 */
static inline uint64_t clock_rested_ns(uint64_t began_thread_ns)
{
    return clock_now_ns() + 16 * (clock_thread_ns() - began_thread_ns);
}

#endif
