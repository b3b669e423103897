/* A queue of events in virtual time. Events with the same time come out in the order in which they were planned. */
#ifndef LAB_SCALE_AGENDA_H
#define LAB_SCALE_AGENDA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct agenda_event {
    uint64_t at_ns;
    uint64_t order;
    uint32_t kind; /* the caller defines the meaning of these four fields */
    uint32_t subject;
    uint32_t part;
    uint32_t detail;
};

struct agenda {
    uint64_t now_ns;
    uint64_t event_count; /* events taken so far */
    uint64_t planned_count;
    size_t count;
    size_t room;
    struct agenda_event *events; /* a heap */
};

/** A zeroed struct is an empty agenda. */
void agenda_fini(struct agenda *agenda);
/** Plan an event, not in the past. Fails a CHECK without memory. */
void agenda_plan(struct agenda *agenda, uint64_t at_ns, struct agenda_event event);
/** Take the next event and advance the clock to it; false if there is none. */
bool agenda_next(struct agenda *agenda, struct agenda_event *event);

#endif
