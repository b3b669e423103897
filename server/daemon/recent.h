/*
 * The usual duration of something that a host has done recently, such as a commit: the median of the medians of single
 * seconds. Each second counts once, however many events it has, so neither a burst nor one stall decides the result.
 */
#ifndef SERVER_DAEMON_RECENT_H
#define SERVER_DAEMON_RECENT_H

#include <stdint.h>

enum {
    RECENT_SECOND_COUNT = 20,    /* the last seconds with an event count, */
    RECENT_AGE_S_MAX = 60,       /* unless they are older than this */
    RECENT_SECOND_COUNT_MIN = 6, /* that many commits fit into this age, until a host counts as stalled */
    RECENT_EVENT_COUNT = 16,     /* the last events of a second stand for all */
};

struct recent_second {
    uint64_t time_s;
    uint32_t event_count;
    uint32_t durations_us[RECENT_EVENT_COUNT];
};

/** A zeroed struct is empty. */
struct recent {
    unsigned newest;
    struct recent_second seconds[RECENT_SECOND_COUNT];
};

void recent_add(struct recent *recent, uint64_t begin_ns, uint64_t end_ns);
/** -1: there were too few events. */
int64_t recent_usual_us(const struct recent *recent, uint64_t now_ns);

#endif
