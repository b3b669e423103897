#include "reconfig/run/tuning/advice_flags.h"

#include "core/base/minmax.h"

struct workload advice_workload(const struct advice_flags *flags, const struct measured *measured)
{
    return (struct workload){.reads_per_s = measured->reads_per_s,
                             .writes_per_s = measured->writes_per_s,
                             .value_bytes = measured->value_bytes,
                             .register_count = measured->register_count,
                             .client_count = (unsigned)flags->client_count};
}

/* Apply the flags for a range. A minimum alone sets both ends; a maximum alone lowers the minimum if necessary. */
static void settle_bounds(uint64_t min_ns, uint64_t max_ns, uint64_t *low_ns, uint64_t *high_ns)
{
    if (min_ns != NOT_GIVEN)
        *low_ns = *high_ns = min_ns;
    if (max_ns != NOT_GIVEN)
        *high_ns = max_ns;
    *low_ns = u64_min(*low_ns, *high_ns);
}

struct machines advice_machines(const struct advice_flags *flags, const struct measured *measured)
{
    struct machines machines = machines_usual();
    const bool has_rtt = measured->round_trip_max_ns > 0;
    uint64_t rtt_min_ns = has_rtt ? measured->round_trip_min_ns : 2 * machines.delay_min_ns;
    uint64_t rtt_max_ns = has_rtt ? measured->round_trip_max_ns : 2 * machines.delay_max_ns;
    settle_bounds(flags->rtt_min_ns, flags->rtt_max_ns, &rtt_min_ns, &rtt_max_ns);
    machines.delay_min_ns = rtt_min_ns / 2;
    machines.delay_max_ns = rtt_max_ns / 2;
    machines.bandwidth_bytes_per_s = flags->bandwidth_bytes_per_s;
    if (measured->commit_max_ns > 0) {
        machines.commit_min_ns = measured->commit_median_ns / 2;
        machines.commit_median_ns = measured->commit_median_ns;
        machines.commit_max_ns = measured->commit_max_ns;
    }
    settle_bounds(flags->commit_min_ns, flags->commit_max_ns, &machines.commit_min_ns, &machines.commit_max_ns);
    if (flags->commit_min_ns != NOT_GIVEN || flags->commit_max_ns != NOT_GIVEN)
        machines.commit_median_ns = machines.commit_min_ns + (machines.commit_max_ns - machines.commit_min_ns) / 2;
    return machines;
}
