/* Predicts the median and p99 latency of a code, by sampling the model in reconfig/plan/latency.h. */
#ifndef RECONFIG_PLAN_FORECAST_H
#define RECONFIG_PLAN_FORECAST_H

#include "reconfig/plan/latency.h"

/** With `utilisation` >= 1 a resource is overloaded, and the latencies are 0. */
struct forecast {
    double read_p50_ns;
    double read_p99_ns;
    double write_p50_ns;
    double write_p99_ns;
    double utilisation;  /* of the busiest resource */
    const char *busiest; /* its name: "hosts' disks" */
};

/** The result is deterministic, on every machine. Codes with directories are not supported. */
struct forecast forecast_make(const struct workload *workload, const struct machines *machines, struct code code);

#endif
