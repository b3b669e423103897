#include "server/replica/suspects.h"

_Static_assert((SUSPECT_COUNT_MAX & (SUSPECT_COUNT_MAX - 1)) == 0, "the ring's indexes wrap around");

void suspects_fini(struct suspects *suspects)
{
    struct suspect suspect;
    suspects_publish(suspects);
    while (suspects_take(suspects, &suspect))
        slice_unref(&suspect.key);
}

void suspects_add(struct suspects *suspects, uint32_t slot, struct slice key)
{
    if (suspects->added_end - atomic_load(&suspects->first) == SUSPECT_COUNT_MAX) {
        suspects->has_dropped = true;
        return;
    }
    /* Without memory the copy is empty, and a survey finds the register. */
    suspects->items[suspects->added_end++ % SUSPECT_COUNT_MAX] = (struct suspect){.slot = slot, .key = slice_copy(key)};
}

void suspects_publish(struct suspects *suspects)
{
    atomic_store_explicit(&suspects->published_end, suspects->added_end, memory_order_release);
    if (suspects->has_dropped)
        atomic_store(&suspects->has_overflowed, true);
    suspects->has_dropped = false;
}

bool suspects_are_waiting(const struct suspects *suspects)
{
    return atomic_load(&suspects->first) != atomic_load(&suspects->published_end) ||
           atomic_load(&suspects->has_overflowed);
}

bool suspects_take(struct suspects *suspects, struct suspect *suspect)
{
    const uint32_t first = atomic_load(&suspects->first);
    if (first == atomic_load(&suspects->published_end)) {
        *suspect = (struct suspect){0};
        return atomic_exchange(&suspects->has_overflowed, false);
    }
    *suspect = suspects->items[first % SUSPECT_COUNT_MAX];
    atomic_store(&suspects->first, first + 1);
    return true;
}
