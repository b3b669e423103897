/*
 * Detects when the process is nearly idle, so that costly cleanup does not slow down requests.
 */
#ifndef NET_DAEMON_IDLE_METER_H
#define NET_DAEMON_IDLE_METER_H

#include <stdint.h>

struct idle_meter {
    uint64_t period_begin_ns;
    uint64_t period_begin_cpu_ns;
};

struct idle_meter idle_meter_begin(void);
/** Call regularly. True once at the end of each period of 5 s in which the process was nearly idle. */
bool idle_meter_was_idle(struct idle_meter *meter);

#endif
