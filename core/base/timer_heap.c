#include "core/base/timer_heap.h"

#include "core/base/check.h"

#include <stdlib.h>

void timer_heap_fini(struct timer_heap *heap)
{
    free(heap->at);
    *heap = (struct timer_heap){0};
}

enum areg_error timer_heap_reserve(struct timer_heap *heap, size_t count)
{
    if (count <= heap->room)
        return AREG_OK;
    struct timer *grown = realloc(heap->at, 2 * count * sizeof *grown);
    if (!grown)
        return AREG_ENOMEM;
    heap->at = grown;
    heap->room = 2 * count;
    return AREG_OK;
}

/* One wide comparison needs no branch. */
static inline bool is_before(const struct timer *a, const struct timer *b)
{
    return ((__uint128_t)a->due_ns << 64 | a->tie) < ((__uint128_t)b->due_ns << 64 | b->tie);
}

static inline void put(struct timer *at, size_t index, const struct timer *timer)
{
    at[index] = *timer;
    if (timer->place)
        *timer->place = index + 1;
}

/* Move the gap at `index` up or down to where the timer belongs, and fill it. */
static void fill_gap(struct timer_heap *heap, size_t index, const struct timer *timer)
{
    struct timer *at = heap->at;
    const size_t count = heap->count;
    for (; index > 0 && is_before(timer, &at[(index - 1) / 2]); index = (index - 1) / 2)
        put(at, index, &at[(index - 1) / 2]);
    for (size_t child; (child = 2 * index + 1) < count; index = child) {
        if (child + 1 < count)
            child += is_before(&at[child + 1], &at[child]);
        if (!is_before(&at[child], timer))
            break;
        put(at, index, &at[child]);
    }
    put(at, index, timer);
}

void timer_heap_set(struct timer_heap *heap, const struct timer *timer)
{
    const bool is_new = !timer->place || *timer->place == 0;
    CHECK(timer_heap_reserve(heap, heap->count + is_new) == AREG_OK);
    fill_gap(heap, is_new ? heap->count++ : *timer->place - 1, timer);
}

static void remove_at(struct timer_heap *heap, size_t index)
{
    if (heap->at[index].place)
        *heap->at[index].place = 0;
    if (index < --heap->count)
        fill_gap(heap, index, &heap->at[heap->count]);
}

void timer_heap_remove(struct timer_heap *heap, const size_t *place)
{
    if (*place == 0)
        return;
    CHECK(*place <= heap->count && heap->at[*place - 1].place == place);
    remove_at(heap, *place - 1);
}

bool timer_heap_pop(struct timer_heap *heap, struct timer *first)
{
    if (heap->count == 0)
        return false;
    *first = heap->at[0];
    remove_at(heap, 0);
    return true;
}

void timer_heap_check(const struct timer_heap *heap)
{
    for (size_t i = 0; i < heap->count; i++) {
        CHECK(!heap->at[i].place || *heap->at[i].place == i + 1);
        CHECK(i == 0 || !is_before(&heap->at[i], &heap->at[(i - 1) / 2]));
    }
}
