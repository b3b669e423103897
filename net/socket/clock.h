/*
 * The time for the timeouts of connections.
 */
#ifndef NET_SOCKET_CLOCK_H
#define NET_SOCKET_CLOCK_H

#include "core/check.h"

#include <stdint.h>
#include <time.h>

static inline uint64_t net_now_ns(void)
{
    struct timespec now;
    CHECK(clock_gettime(CLOCK_MONOTONIC, &now) == 0);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

static inline uint64_t net_now_ms(void)
{
    return net_now_ns() / 1000000;
}

#endif
