#include "server/replica/suspects.h"

static_assert((SUSPECT_COUNT_MAX & (SUSPECT_COUNT_MAX - 1)) == 0, "the ring's indexes wrap around");

void suspects_fini(struct suspects *suspects)
{
    struct suspect suspect;
    suspects_publish(suspects);
    while (suspects_take(suspects, &suspect))
        slice_unref(&suspect.key);
}

void suspects_add(struct suspects *suspects, struct suspect suspect)
{
    const bool has_key = suspect.key.bytes > 0;
    const bool is_full = suspects->added_end - atomic_load(&suspects->first) == SUSPECT_COUNT_MAX;
    if (!is_full)
        suspect.key = slice_copy(suspect.key);
    if (is_full || (has_key && !suspect.key.owner)) {
        suspects->has_dropped = true;
        suspects->dropped_slots |= has_key ? suspect_slot_bit(suspect.slot) : 0;
        return;
    }
    suspects->items[suspects->added_end++ % SUSPECT_COUNT_MAX] = suspect;
}

void suspects_publish(struct suspects *suspects)
{
    atomic_store_explicit(&suspects->published_end, suspects->added_end, memory_order_release);
    if (suspects->has_dropped) {
        atomic_fetch_or(&suspects->published_slots, suspects->dropped_slots);
        atomic_store(&suspects->has_overflowed, true);
    }
    suspects->has_dropped = false;
    suspects->dropped_slots = 0;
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
        const bool has_overflowed = atomic_exchange(&suspects->has_overflowed, false);
        *suspect =
            (struct suspect){.dropped_slots = has_overflowed ? atomic_exchange(&suspects->published_slots, 0) : 0};
        return has_overflowed;
    }
    *suspect = suspects->items[first % SUSPECT_COUNT_MAX];
    atomic_store(&suspects->first, first + 1);
    return true;
}
