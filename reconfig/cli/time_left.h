/* Estimates how long a transfer still takes, from its speed between two moments. */
#ifndef RECONFIG_CLI_TIME_LEFT_H
#define RECONFIG_CLI_TIME_LEFT_H

#include <stdint.h>

/** The work that was done until a moment. */
struct work_done {
    uint64_t time_ns;
    unsigned shard_count; /* that have ended */
    uint64_t register_count;
    uint64_t bytes;
};

struct work_total {
    unsigned shard_count;
    double register_count; /* an estimate; 0: unknown */
};

/** In seconds, rounded up; 0: unknown. */
uint64_t time_left_s(struct work_done before, struct work_done now, struct work_total total);

#endif
