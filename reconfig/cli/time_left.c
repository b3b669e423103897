#include "reconfig/cli/time_left.h"

#include <math.h>

/* Larger results are no estimates, and would overflow as nanoseconds. */
#define LEFT_S_MAX 1e9

static double extrapolate(double seconds, double before, double now, double total)
{
    return before < now && now < total ? seconds * (total - now) / (now - before) : INFINITY;
}

/*
 * Both counts lag: shards that move together all end late, and small shards end before they report their registers.
 * So the shorter time is the better one.
 */
uint64_t time_left_s(struct work_done before, struct work_done now, struct work_total total)
{
    const double seconds = (double)(now.time_ns - before.time_ns) / 1e9;
    const double by_shards = extrapolate(seconds, before.shard_count, now.shard_count, total.shard_count);
    const double by_registers =
        extrapolate(seconds, (double)before.register_count, (double)now.register_count, total.register_count);
    const double left = by_shards < by_registers ? by_shards : by_registers;
    return left < LEFT_S_MAX ? (uint64_t)left + 1 : 0;
}
