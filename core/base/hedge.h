/*
 * Hedging: when a reply counts as late, so that the request also goes to another host. Used by clients and by the
 * latency model.
 */
#ifndef CORE_BASE_HEDGE_H
#define CORE_BASE_HEDGE_H

#include <stdint.h>

/* A reply is late after this many times the usual round trip, within these bounds. */
enum { HEDGE_FACTOR = 4 };
#define HEDGE_NS_MIN UINT64_C(2000000)
#define HEDGE_NS_MAX UINT64_C(200000000)

/** For a reply without a payload. A payload adds HEDGE_FACTOR times its usual transfer time. */
static inline uint64_t hedge_late_ns(uint64_t round_trip_ns)
{
    const uint64_t late_ns = round_trip_ns * HEDGE_FACTOR;
    if (late_ns < HEDGE_NS_MIN)
        return HEDGE_NS_MIN;
    return late_ns < HEDGE_NS_MAX ? late_ns : HEDGE_NS_MAX;
}

#endif
