#include "server/replica/hints.h"

#include "core/base/check.h"
#include "core/base/minmax.h"

#include <stdlib.h>
#include <string.h>

enum { BATCH_FIRST_BYTES = 512, RING_KEY_BYTES_PER_HINT = 32 };

/* ---------------------------------------------------------------- the feed */

/* The hints of one transaction, each followed by its key. */
struct hint_batch {
    struct hint_batch *next;
    uint64_t number;
    size_t used_bytes;
    size_t room_bytes;
    uint8_t at[];
};

void hint_feed_fini(struct hint_feed *feed)
{
    hint_feed_settle(feed, false);
    hint_feed_take(feed, NULL, NULL);
}

static void add(struct hint_feed *feed, struct hint hint, struct slice key)
{
    if (!feed->open && !feed->has_dropped)
        atomic_fetch_add(&feed->begun_number, 1);
    const size_t used_bytes = feed->open ? feed->open->used_bytes : 0;
    const size_t end_bytes = used_bytes + sizeof hint + key.bytes;
    if (!feed->open || end_bytes > feed->open->room_bytes) {
        const size_t room_bytes = BATCH_FIRST_BYTES + 2 * end_bytes;
        struct hint_batch *larger = realloc(feed->open, sizeof *larger + room_bytes);
        if (!larger) {
            feed->has_dropped = true;
            return;
        }
        larger->room_bytes = room_bytes;
        feed->open = larger;
    }
    hint.key_bytes = (uint16_t)key.bytes;
    memcpy(feed->open->at + used_bytes, &hint, sizeof hint);
    if (key.bytes > 0)
        memcpy(feed->open->at + used_bytes + sizeof hint, key.at, key.bytes);
    feed->open->used_bytes = end_bytes;
}

bool hint_shows_absence(const struct entry *entry)
{
    return entry->flags & ENTRY_TOMBSTONE || lineage_attributes(entry->lineage).intent.was_absent;
}

void hint_feed_add_entry(struct hint_feed *feed, uint32_t shard, uint32_t slot, struct slice key,
                         const struct entry *entry)
{
    const struct hint hint = {.tag = lineage_visible_tag(entry->lineage, entry->tag),
                              .version = lineage_version(entry->lineage, entry->tag),
                              .shard = shard,
                              .slot = slot,
                              .kind = hint_shows_absence(entry) ? HINT_TOMBSTONE : HINT_VALUE,
                              .is_intent = lineage_attributes(entry->lineage).intent.timer_ms > 0};
    add(feed, hint, key);
}

void hint_feed_add_change(struct hint_feed *feed, uint32_t shard, uint32_t slot, enum hint_kind kind)
{
    add(feed, (struct hint){.shard = shard, .slot = slot, .kind = (uint8_t)kind}, (struct slice){0});
}

void hint_feed_settle(struct hint_feed *feed, bool is_committed)
{
    struct hint_batch *batch = feed->open;
    if (is_committed && feed->has_dropped)
        atomic_store(&feed->has_lost, true);
    feed->open = NULL;
    feed->has_dropped = false;
    const uint64_t number = atomic_load(&feed->begun_number);
    if (!is_committed || !batch) {
        atomic_store(&feed->unpublished_number, number);
        free(batch);
        return;
    }
    batch->number = number;
    batch->next = atomic_load(&feed->published);
    while (!atomic_compare_exchange_weak(&feed->published, &batch->next, batch))
        continue;
}

bool hint_feed_has_news(const struct hint_feed *feed)
{
    return atomic_load(&feed->published) || atomic_load(&feed->has_lost);
}

bool hint_feed_take(struct hint_feed *feed, hint_fn *each, void *arg)
{
    feed->taken_number = u64_max(feed->taken_number, atomic_load(&feed->unpublished_number));
    if (!hint_feed_has_news(feed))
        return true;
    struct hint_batch *oldest = NULL;
    for (struct hint_batch *batch = atomic_exchange(&feed->published, NULL), *next; batch; batch = next) {
        next = batch->next;
        batch->next = oldest;
        oldest = batch;
    }
    while (oldest) {
        struct hint_batch *batch = oldest;
        struct hint hint;
        for (size_t at = 0; each && at < batch->used_bytes; at += sizeof hint + hint.key_bytes) {
            memcpy(&hint, batch->at + at, sizeof hint);
            each(&hint, slice_borrow(batch->at + at + sizeof hint, hint.key_bytes), arg);
        }
        feed->taken_number = u64_max(feed->taken_number, batch->number);
        oldest = batch->next;
        free(batch);
    }
    return !atomic_exchange(&feed->has_lost, false);
}

/* ---------------------------------------------------------------- the ring */

bool hint_ring_init(struct hint_ring *ring, uint32_t hint_room)
{
    CHECK(hint_room > 0 && (hint_room & (hint_room - 1)) == 0);
    *ring = (struct hint_ring){.hint_room = hint_room, .key_room_bytes = hint_room * RING_KEY_BYTES_PER_HINT};
    if (ring->key_room_bytes < AREG_KEY_BYTES_MAX)
        ring->key_room_bytes = AREG_KEY_BYTES_MAX;
    /* The last key may stick out of the room, so that no key is in two pieces. */
    ring->hints = malloc(hint_room * sizeof *ring->hints + ring->key_room_bytes + AREG_KEY_BYTES_MAX);
    ring->keys = ring->hints ? (uint8_t *)(ring->hints + hint_room) : NULL;
    return ring->hints != NULL;
}

void hint_ring_fini(struct hint_ring *ring)
{
    free(ring->hints);
    *ring = (struct hint_ring){0};
}

static struct hint *place_of(const struct hint_ring *ring, uint64_t number)
{
    return &ring->hints[number & (ring->hint_room - 1)];
}

static uint8_t *key_of(const struct hint_ring *ring, const struct hint *hint)
{
    return ring->keys + (hint->key_offset & (ring->key_room_bytes - 1));
}

void hint_ring_add(struct hint_ring *ring, const struct hint *hint, struct slice key)
{
    const uint32_t key_end = ring->key_end + (uint32_t)key.bytes;
    while (ring->first < ring->end && (ring->end - ring->first == ring->hint_room ||
                                       key_end - place_of(ring, ring->first)->key_offset > ring->key_room_bytes))
        ring->first++;
    struct hint *added = place_of(ring, ring->end++);
    *added = *hint;
    added->key_offset = ring->key_end;
    added->key_bytes = (uint16_t)key.bytes;
    ring->key_end = key_end;
    if (key.bytes > 0)
        memcpy(key_of(ring, added), key.at, key.bytes);
}

const struct hint *hint_ring_at(const struct hint_ring *ring, uint64_t number, struct slice *key)
{
    CHECK(number >= ring->first && number < ring->end);
    const struct hint *hint = place_of(ring, number);
    *key = slice_borrow(key_of(ring, hint), hint->key_bytes);
    return hint;
}
