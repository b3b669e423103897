#include "client/call/listing/byte_order.h"

#include "core/base/array.h"
#include "core/register/key.h"

#include <stdlib.h>

struct sorted_key {
    struct slice key;
    struct slice encoded; /* its whole entry on the page */
};

struct sorted_keys {
    struct sorted_key *items;
    size_t count;
    size_t room;
};

/* The bytes that the keys of a group share; empty for a key that is in none. */
static struct slice group_of(struct slice key)
{
    return slice_borrow(key.at, key.bytes > KEY_SORT_PREFIX_BYTES ? KEY_SORT_PREFIX_BYTES : 0);
}

static bool is_in_group(struct slice key, struct slice group)
{
    return group.bytes > 0 && slice_equal(group_of(key), group);
}

struct slice byte_order_host_start(struct slice key)
{
    return group_of(key).bytes > 0 ? group_of(key) : slice_borrow(key.at, key.bytes);
}

static bool has_group(struct slice page)
{
    struct listed_key listed;
    for (struct bytes_reader reader = bytes_reader_on(page.at, page.bytes); key_page_get(&reader, &listed) == AREG_OK;)
        if (group_of(listed.key).bytes > 0)
            return true;
    return false;
}

/* ---------------------------------------------------------------- arrays of keys */

static bool add_page(const struct byte_order *order, struct slice page, struct sorted_keys *keys)
{
    struct bytes_reader reader = bytes_reader_on(page.at, page.bytes);
    struct listed_key listed;
    for (size_t begin = 0; key_page_get(&reader, &listed) == AREG_OK; begin = page.bytes - reader.left_bytes) {
        const bool is_dropped = order->held_max.bytes > 0 && slice_compare(listed.key, order->held_max) > 0;
        if (listed.is_tombstone || is_dropped || slice_compare(listed.key, order->passed) <= 0)
            continue;
        if (!array_grow((void **)&keys->items, keys->count, &keys->room, sizeof *keys->items))
            return false;
        keys->items[keys->count++] =
            (struct sorted_key){listed.key, slice_borrow(page.at + begin, page.bytes - reader.left_bytes - begin)};
    }
    return true;
}

static int compare_keys(const void *a, const void *b)
{
    return slice_compare(((const struct sorted_key *)a)->key, ((const struct sorted_key *)b)->key);
}

/* Copy the keys from `first` to before `end` into a new page. */
static bool encode(const struct sorted_keys *keys, size_t first, size_t end, struct slice *page)
{
    size_t bytes = 0;
    for (size_t i = first; i < end; i++)
        bytes += keys->items[i].encoded.bytes;
    struct buffer *room = bytes > 0 ? buffer_create(bytes) : NULL;
    if (!room)
        return bytes == 0;
    struct bytes_writer writer = bytes_writer_on(buffer_at(room), bytes);
    for (size_t i = first; i < end; i++)
        bytes_put_raw(&writer, keys->items[i].encoded.at, keys->items[i].encoded.bytes);
    *page = slice_of(room, 0, bytes);
    return true;
}

/* ---------------------------------------------------------------- pages */

static bool replace(struct slice *slice, struct slice by)
{
    const struct slice copy = slice_copy(by);
    slice_unref(slice);
    *slice = copy;
    return copy.owner != NULL;
}

/* The group has ended, and its smallest keys are shown. The next page begins the search for the others. */
static bool read_group_again(struct byte_order *order, struct listed_page *page)
{
    slice_unref(&order->passed);
    order->passed = order->held_max;
    order->held_max = (struct slice){0};
    page->has_more = true;
    return replace(&page->after, group_of(order->passed));
}

/* Divide the sorted keys into those to show and those to hold. */
static bool divide(struct byte_order *order, const struct sorted_keys *keys, struct listed_page *page,
                   struct slice *shown, struct slice *held)
{
    const struct slice unfinished = page->has_more ? group_of(page->after) : (struct slice){0};
    if (order->held_max.bytes > 0 && !is_in_group(order->held_max, unfinished))
        return encode(keys, 0, keys->count, shown) && read_group_again(order, page);
    size_t shown_count = keys->count;
    while (shown_count > 0 && is_in_group(keys->items[shown_count - 1].key, unfinished))
        shown_count--;
    const bool is_too_large = keys->count - shown_count > 2 * (size_t)order->kept_count_max;
    const size_t held_end = is_too_large ? shown_count + order->kept_count_max : keys->count;
    return encode(keys, 0, shown_count, shown) && encode(keys, shown_count, held_end, held) &&
           (!is_too_large || replace(&order->held_max, keys->items[held_end - 1].key));
}

enum areg_error byte_order_sort(struct byte_order *order, struct listed_page *page)
{
    if (order->held.bytes == 0 && !has_group(page->keys))
        return AREG_OK;
    struct sorted_keys keys = {0};
    struct slice shown = {0};
    struct slice held = {0};
    const bool has_all = add_page(order, order->held, &keys) && add_page(order, page->keys, &keys);
    if (has_all && keys.count > 0)
        qsort(keys.items, keys.count, sizeof *keys.items, compare_keys);
    const bool is_done = has_all && divide(order, &keys, page, &shown, &held);
    free(keys.items);
    slice_unref(&page->keys);
    slice_unref(&order->held);
    page->keys = shown;
    order->held = held;
    return is_done ? AREG_OK : AREG_ENOMEM;
}

void byte_order_drop_held(struct byte_order *order)
{
    slice_unref(&order->held);
    slice_unref(&order->held_max);
}

void byte_order_fini(struct byte_order *order)
{
    byte_order_drop_held(order);
    slice_unref(&order->passed);
}
