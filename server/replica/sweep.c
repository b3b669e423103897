#include "server/replica/sweep.h"

#include "codec/checksum.h"
#include "core/base/check.h"
#include "core/limits.h"

#include <stdlib.h>
#include <string.h>

enum { ITEM_NONE = UINT32_MAX };

static_assert((SWEEP_PENDING_MAX & (SWEEP_PENDING_MAX - 1)) == 0, "positions wrap around with the ring");

static struct sweep_item *item_at(const struct sweep_queue *queue, uint32_t position)
{
    return &queue->items[position % SWEEP_PENDING_MAX];
}

struct item_hash {
    uint32_t bucket;
    uint32_t mark;
};

static struct item_hash hash_of(uint32_t slot, struct slice key)
{
    const uint64_t hash = checksum_value(key) + slot;
    return (struct item_hash){.bucket = hash % SWEEP_PENDING_MAX, .mark = (uint32_t)(hash >> 32) | 1};
}

bool sweep_init(struct sweep_queue *queue)
{
    *queue = (struct sweep_queue){0};
    queue->items = malloc(SWEEP_PENDING_MAX * sizeof *queue->items);
    queue->heads = malloc(SWEEP_PENDING_MAX * sizeof *queue->heads);
    queue->marks = calloc(SWEEP_PENDING_MAX, sizeof *queue->marks);
    if (!queue->items || !queue->heads || !queue->marks)
        return false;
    memset(queue->heads, 0xff, SWEEP_PENDING_MAX * sizeof *queue->heads);
    return true;
}

void sweep_fini(struct sweep_queue *queue)
{
    for (; queue->first != queue->end; queue->first++)
        slice_unref(&item_at(queue, queue->first)->key);
    free(queue->items);
    free(queue->heads);
    free(queue->marks);
    *queue = (struct sweep_queue){0};
}

static struct sweep_item *find(const struct sweep_queue *queue, uint32_t slot, struct slice key)
{
    uint32_t position = queue->heads[hash_of(slot, key).bucket];
    while (position != ITEM_NONE) {
        struct sweep_item *item = item_at(queue, position);
        if (item->slot == slot && slice_equal(item->key, key))
            return item;
        position = item->next;
    }
    return NULL;
}

/* Append an item to the ring, which must have room; takes the item's key. */
static void push(struct sweep_queue *queue, struct sweep_item item)
{
    CHECK(queue->end - queue->first < SWEEP_PENDING_MAX);
    const struct item_hash hash = hash_of(item.slot, item.key);
    uint32_t *head = &queue->heads[hash.bucket];
    item.next = *head;
    *head = queue->end % SWEEP_PENDING_MAX;
    *item_at(queue, queue->end++) = item;
    atomic_store_explicit(&queue->marks[hash.bucket], hash.mark, memory_order_relaxed);
}

/* Remove the oldest item; the caller takes its key. */
static struct sweep_item pop(struct sweep_queue *queue)
{
    const uint32_t position = queue->first++ % SWEEP_PENDING_MAX;
    const struct sweep_item item = *item_at(queue, position);
    const uint32_t bucket = hash_of(item.slot, item.key).bucket;
    uint32_t *link = &queue->heads[bucket];
    while (*link != position) {
        CHECK(*link != ITEM_NONE);
        link = &item_at(queue, *link)->next;
    }
    *link = item.next;
    if (queue->heads[bucket] == ITEM_NONE)
        atomic_store_explicit(&queue->marks[bucket], 0, memory_order_relaxed);
    return item;
}

bool sweep_add(struct sweep_queue *queue, uint32_t slot, struct slice key, struct tag confirmed, uint64_t due_ns)
{
    struct sweep_item *waiting = find(queue, slot, key);
    if (waiting) {
        waiting->confirmed = tag_max(waiting->confirmed, confirmed);
        return true;
    }
    if (queue->end - queue->first == SWEEP_PENDING_MAX)
        return false;
    const struct slice copy = slice_copy(key);
    if (!copy.owner)
        return false;
    push(queue, (struct sweep_item){
                    .slot = slot, .key = copy, .confirmed = confirmed, .superseded = confirmed, .due_ns = due_ns});
    return true;
}

struct tag sweep_confirmed(const struct sweep_queue *queue, uint32_t slot, struct slice key)
{
    const struct sweep_item *waiting = find(queue, slot, key);
    return waiting ? waiting->confirmed : TAG_ZERO;
}

bool sweep_may_have(const struct sweep_queue *queue, uint32_t slot, struct slice key)
{
    const struct item_hash hash = hash_of(slot, key);
    return atomic_load_explicit(&queue->marks[hash.bucket], memory_order_relaxed) == hash.mark;
}

const struct sweep_item *sweep_take(struct sweep_queue *queue, uint64_t now_ns)
{
    return sweep_wake_ns(queue) <= now_ns ? item_at(queue, queue->looked++) : NULL;
}

uint64_t sweep_wake_ns(const struct sweep_queue *queue)
{
    return queue->looked == queue->end ? UINT64_MAX : item_at(queue, queue->looked)->due_ns;
}

void sweep_settle(struct sweep_queue *queue, bool is_stored, uint64_t again_ns)
{
    if (!is_stored) {
        queue->looked = queue->first;
        return;
    }
    while (queue->first != queue->looked) {
        struct sweep_item item = pop(queue);
        if (tag_equal(item.confirmed, item.superseded)) {
            slice_unref(&item.key);
            continue;
        }
        item.superseded = item.confirmed;
        item.due_ns = again_ns;
        push(queue, item);
    }
}
