#include "core/base/pace.h"

#include "core/base/minmax.h"

enum {
    FIRST_BYTES = 16 << 10,
    MESSAGE_BYTES = 512,
    GROWTH_MAX = 4, /* A link may pass a short burst faster than it goes on. */
};

uint64_t pace_bytes_of(size_t key_bytes, size_t value_bytes)
{
    return MESSAGE_BYTES + 2 * (uint64_t)key_bytes + value_bytes;
}

static uint64_t bytes_max_of(const struct pace *pace)
{
    return pace->bytes_max ? pace->bytes_max : FIRST_BYTES;
}

bool pace_has_room(const struct pace *pace, uint64_t bytes)
{
    return pace->count == 0 || pace->bytes + bytes <= bytes_max_of(pace);
}

void pace_add(struct pace *pace, uint64_t bytes)
{
    pace->bytes += bytes;
    pace->count++;
}

/* A round may take as long as a small one, and a quarter of what that leaves of the timeout. */
void pace_end_round(struct pace *pace, uint64_t took_ns, uint32_t timeout_ms)
{
    if (pace->count == 0)
        return;
    const uint64_t timeout_ns = (uint64_t)timeout_ms * 1000000;
    const bool is_small = pace->count == 1 || pace->bytes <= FIRST_BYTES;
    pace->least_ns = u64_min(is_small ? timeout_ns : pace->least_ns, took_ns);
    uint64_t wanted_ns = pace->least_ns + (timeout_ns - u64_min(timeout_ns, pace->least_ns)) / 4;
    /* Only a second write shows whether the time was latency. */
    if (pace->count == 1 && took_ns < timeout_ns / 3)
        wanted_ns = u64_max(wanted_ns, 2 * took_ns);
    const uint64_t percent = 100 * u64_min(wanted_ns, GROWTH_MAX * took_ns) / u64_max(took_ns, 1);
    pace->bytes_max = u64_max(pace->bytes * percent / 100, took_ns <= wanted_ns ? bytes_max_of(pace) : FIRST_BYTES);
    pace->bytes = pace->count = 0;
}
