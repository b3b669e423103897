#include "net/daemon/idle_meter.h"

#include "core/os/clock.h"

#include <sys/resource.h>

enum {
    IDLE_PERIOD_S = 5,
    IDLE_PERCENT_MAX = 5, /* of one core */
};

struct idle_meter idle_meter_begin(void)
{
    return (struct idle_meter){.period_begin_ns = clock_now_ns()};
}

static uint64_t ns_of(struct timeval time)
{
    return ((uint64_t)time.tv_sec * 1000000 + (uint64_t)time.tv_usec) * 1000;
}

bool idle_meter_was_idle(struct idle_meter *meter)
{
    const uint64_t period_ns = clock_now_ns() - meter->period_begin_ns;
    struct rusage usage;
    if (period_ns < IDLE_PERIOD_S * UINT64_C(1000000000) || getrusage(RUSAGE_SELF, &usage) != 0)
        return false;
    const uint64_t busy_ns = ns_of(usage.ru_utime) + ns_of(usage.ru_stime) - meter->period_begin_cpu_ns;
    meter->period_begin_ns += period_ns;
    meter->period_begin_cpu_ns += busy_ns;
    return busy_ns <= period_ns / 100 * IDLE_PERCENT_MAX;
}
