#include "server/daemon/recent.h"

#include "core/base/minmax.h"
#include "core/base/time_units.h"

#include <stdlib.h>

void recent_add(struct recent *recent, uint64_t begin_ns, uint64_t end_ns)
{
    if (recent->seconds[recent->newest].time_s != end_ns / SECOND) {
        recent->newest = (recent->newest + 1) % RECENT_SECOND_COUNT;
        recent->seconds[recent->newest] = (struct recent_second){.time_s = end_ns / SECOND};
    }
    struct recent_second *second = &recent->seconds[recent->newest];
    second->durations_us[second->event_count++ % RECENT_EVENT_COUNT] =
        (uint32_t)u64_min((end_ns - begin_ns) / US, UINT32_MAX);
}

static int compare(const void *a, const void *b)
{
    return u64_compare(*(const uint32_t *)a, *(const uint32_t *)b);
}

/* Of two in the middle, the shorter: a host of three is not slow because one of its two peers is. */
static uint32_t median_us(uint32_t *durations_us, size_t count)
{
    qsort(durations_us, count, sizeof *durations_us, compare);
    return durations_us[(count - 1) / 2];
}

int64_t recent_usual_us(const struct recent *recent, uint64_t now_ns)
{
    uint32_t medians_us[RECENT_SECOND_COUNT];
    size_t count = 0;
    for (unsigned i = 0; i < RECENT_SECOND_COUNT; i++) {
        struct recent_second second = recent->seconds[i];
        if (second.event_count > 0 && now_ns / SECOND <= second.time_s + RECENT_AGE_S_MAX)
            medians_us[count++] = median_us(second.durations_us, u64_min(second.event_count, RECENT_EVENT_COUNT));
    }
    return count < RECENT_SECOND_COUNT_MIN ? -1 : (int64_t)median_us(medians_us, count);
}
