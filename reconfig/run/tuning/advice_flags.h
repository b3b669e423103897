/* The options that advise and autopilot share, and how they combine with a measurement into the advisor's inputs. */
#ifndef RECONFIG_RUN_TUNING_ADVICE_FLAGS_H
#define RECONFIG_RUN_TUNING_ADVICE_FLAGS_H

#include "reconfig/plan/advise.h"
#include "reconfig/run/edit_flags.h"
#include "reconfig/run/tuning/measure.h"

/** Times are NOT_GIVEN, and texts NULL, without their flag. */
struct advice_flags {
    uint64_t client_count;
    uint64_t rtt_min_ns;
    uint64_t rtt_max_ns;
    uint64_t commit_min_ns;
    uint64_t commit_max_ns;
    const char *bandwidth;
    const char *slo_p99;
    uint64_t bandwidth_bytes_per_s; /* of `bandwidth`, or the default */
    uint64_t p99_ns;                /* of `slo_p99`; 0: none */
};

struct workload advice_workload(const struct advice_flags *flags, const struct measured *measured);
/** Each figure is that of its flag, else the measured one, else the usual one. */
struct machines advice_machines(const struct advice_flags *flags, const struct measured *measured);

#endif
