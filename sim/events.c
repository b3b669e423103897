/*
 * The heap of events, earliest first. A random number breaks ties, so the seed determines the order of simultaneous
 * events.
 */
#include "sim/inside.h"

void events_push(struct timer_heap *events, struct event event)
{
    const struct timer timer = {.due_ns = event.due_ns,
                                .tie = event.tie,
                                .subject = event.packet,
                                .words = {event.kind, event.a, event.b, event.c}};
    timer_heap_set(events, &timer);
}

struct event events_first(const struct timer_heap *events)
{
    const struct timer *timer = &events->at[0];
    const uint32_t *words = timer->words;
    return (struct event){timer->due_ns, timer->tie, words[0], words[1], words[2], words[3], timer->subject};
}

bool events_pop(struct timer_heap *events, struct event *event)
{
    struct timer first;
    if (events->count > 0)
        *event = events_first(events);
    return timer_heap_pop(events, &first);
}

void events_fini(struct timer_heap *events)
{
    for (size_t i = 0; i < events->count; i++)
        if (events->at[i].subject)
            transit_free(events->at[i].subject);
    timer_heap_fini(events);
}
