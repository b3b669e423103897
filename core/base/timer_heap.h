/* A binary heap of timers, the earliest first. */
#ifndef CORE_BASE_TIMER_HEAP_H
#define CORE_BASE_TIMER_HEAP_H

#include "core/base/error.h"

#include <stddef.h>
#include <stdint.h>

struct timer {
    uint64_t due_ns;
    uint64_t tie;  /* of timers with the same time, the one with the smallest comes first */
    size_t *place; /* to change or remove the timer: the heap keeps its position there, or 0 while it is out; or NULL */
    void *subject; /* the caller defines the meaning of these two fields */
    uint32_t words[4];
};

/** A zeroed struct is an empty heap. */
struct timer_heap {
    struct timer *at;
    size_t count;
    size_t room;
};

void timer_heap_fini(struct timer_heap *heap);
/** Make room for `count` timers. AREG_ENOMEM changes nothing. */
enum areg_error timer_heap_reserve(struct timer_heap *heap, size_t count) MUST_USE;

/** Add a copy of the timer, or replace the one at its `place`. Fails a CHECK without room and memory. */
void timer_heap_set(struct timer_heap *heap, const struct timer *timer);
/** Remove the timer with this `place`, if it is in the heap. */
void timer_heap_remove(struct timer_heap *heap, const size_t *place);
/** Take the first timer; false if there is none. */
bool timer_heap_pop(struct timer_heap *heap, struct timer *first);

/** The time of the first timer, at[0]; UINT64_MAX if there is none. */
static inline uint64_t timer_heap_due_ns(const struct timer_heap *heap)
{
    return heap->count > 0 ? heap->at[0].due_ns : UINT64_MAX;
}

/** Fails a CHECK if the order or a place is wrong. */
void timer_heap_check(const struct timer_heap *heap);

#endif
