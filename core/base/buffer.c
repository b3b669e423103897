#include "core/base/buffer.h"
#include "core/base/minmax.h"

#include "core/base/check.h"
#include "core/base/counted.h"
#include "core/limits.h"

#include <sanitizer/asan_interface.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

struct buffer {
    atomic_uint reference_count;
    bool is_stale; /* kept, and unused since the last sweep */
    uint8_t *memory;
    size_t bytes;
    size_t room_bytes;       /* of memory that follows this struct */
    buffer_free_fn *free_fn; /* NULL: memory follows this struct */
    void *arg;
};

enum { BUFFER_ALIGNMENT = 64 };

static size_t round_up(size_t bytes)
{
    return (bytes + BUFFER_ALIGNMENT - 1) / BUFFER_ALIGNMENT * BUFFER_ALIGNMENT;
}

/* ---------------------------------------------------------------- freed buffers */

/* Smaller buffers are not kept: they stay in malloc's heap anyway. */
enum { LARGE_BYTES = 64 * 1024, KEPT_COUNT_MAX = 64 };

static struct {
    struct buffer *_Atomic places[KEPT_COUNT_MAX];
    atomic_uint next_place;
    atomic_size_t bytes;
    atomic_size_t bytes_max;
} kept;

/* Put a buffer into a place, and return the one that was there. The caller owns it now. */
static struct buffer *exchange(unsigned place, struct buffer *instead)
{
    if (instead)
        atomic_fetch_add(&kept.bytes, instead->room_bytes);
    struct buffer *buffer = atomic_exchange(&kept.places[place], instead);
    if (buffer)
        atomic_fetch_sub(&kept.bytes, buffer->room_bytes);
    return buffer;
}

/* NULL is allowed. */
static void drop(struct buffer *buffer)
{
    if (buffer)
        counted_acquire(buffer);
    free(buffer);
}

static unsigned oldest_place(void)
{
    return atomic_fetch_add(&kept.next_place, 1) % KEPT_COUNT_MAX;
}

/* The first empty place; if there is none, the place of a buffer to evict. */
static unsigned place_to_fill(void)
{
    for (unsigned i = 0; i < KEPT_COUNT_MAX; i++)
        if (!atomic_load(&kept.places[i]))
            return i;
    return oldest_place();
}

/* False: the caller frees the buffer. */
static bool keep(struct buffer *buffer)
{
    const size_t bytes_max = atomic_load(&kept.bytes_max);
    if (buffer->room_bytes < LARGE_BYTES || buffer->room_bytes > bytes_max)
        return false;
    while (atomic_load(&kept.bytes) + buffer->room_bytes > bytes_max)
        drop(exchange(oldest_place(), NULL));
    ASAN_POISON_MEMORY_REGION(buffer->memory, buffer->room_bytes);
    drop(exchange(place_to_fill(), buffer));
    return true;
}

/* Take a kept buffer that fits `bytes` with at most a quarter to spare; NULL if none does. */
static struct buffer *find_kept(size_t bytes)
{
    if (bytes < LARGE_BYTES || atomic_load(&kept.bytes) < bytes)
        return NULL;
    for (unsigned i = 0; i < KEPT_COUNT_MAX; i++) {
        struct buffer *buffer = atomic_load(&kept.places[i]) ? exchange(i, NULL) : NULL;
        if (buffer && buffer->room_bytes >= bytes && buffer->room_bytes / 4 * 3 <= bytes) {
            counted_acquire(buffer);
            ASAN_UNPOISON_MEMORY_REGION(buffer->memory, buffer->room_bytes);
            return buffer;
        }
        if (buffer)
            drop(exchange(i, buffer));
    }
    return NULL;
}

void buffer_keep_freed(size_t bytes_max)
{
    atomic_store(&kept.bytes_max, bytes_max);
    for (unsigned i = 0; i < KEPT_COUNT_MAX && bytes_max == 0; i++)
        drop(exchange(i, NULL));
}

void buffer_sweep_freed(void)
{
    for (unsigned i = 0; i < KEPT_COUNT_MAX; i++) {
        struct buffer *buffer = exchange(i, NULL);
        if (!buffer)
            continue;
        counted_acquire(buffer);
        if (!buffer->is_stale) {
            buffer->is_stale = true;
            counted_release(buffer);
            buffer = exchange(i, buffer);
        }
        drop(buffer);
    }
}

/* ---------------------------------------------------------------- buffers */

/* Zeroes that follow a large buffer, for slice_is_padded(). */
static size_t padding_bytes(size_t bytes)
{
    return bytes >= LARGE_BYTES ? BUFFER_ALIGNMENT : 0;
}

struct buffer *buffer_create(size_t bytes)
{
    if (bytes > SIZE_MAX / 2)
        return NULL;
    const size_t padded_bytes = bytes + padding_bytes(bytes);
    struct buffer *buffer = find_kept(padded_bytes);
    const size_t room_bytes = buffer ? buffer->room_bytes : round_up(padded_bytes);
    /* A large fragment can then be read from the disk, or written to it, past the page cache. */
    const size_t alignment = room_bytes > PIECE_BYTES_MAX ? DIRECT_ALIGNMENT_BYTES : BUFFER_ALIGNMENT;
    if (!buffer) /* aligned_alloc() is several times slower, because it bypasses the thread's cache. */
        buffer = malloc(sizeof *buffer + alignment - 1 + room_bytes);
    if (!buffer)
        return NULL;
    const size_t head_bytes = sizeof *buffer + (-(uintptr_t)(buffer + 1) & (alignment - 1));
    *buffer = (struct buffer){.memory = (uint8_t *)buffer + head_bytes, .bytes = bytes, .room_bytes = room_bytes};
    memset(buffer->memory + bytes, 0, padding_bytes(bytes));
    atomic_init(&buffer->reference_count, 1);
    return buffer;
}

struct buffer *buffer_wrap(void *memory, size_t bytes, buffer_free_fn *free_fn, void *arg)
{
    CHECK(free_fn != NULL);
    struct buffer *buffer = malloc(sizeof *buffer);
    if (!buffer)
        return NULL;
    *buffer = (struct buffer){.memory = memory, .bytes = bytes, .free_fn = free_fn, .arg = arg};
    atomic_init(&buffer->reference_count, 1);
    return buffer;
}

struct buffer *buffer_ref(struct buffer *buffer)
{
    if (buffer)
        atomic_fetch_add_explicit(&buffer->reference_count, 1, memory_order_relaxed);
    return buffer;
}

void buffer_unref(struct buffer *buffer)
{
    if (!buffer)
        return;
    counted_release(buffer);
    const unsigned before = atomic_fetch_sub_explicit(&buffer->reference_count, 1, memory_order_acq_rel);
    CHECK(before > 0);
    if (before > 1)
        return;
    counted_acquire(buffer);
    if (buffer->free_fn)
        buffer->free_fn(buffer->memory, buffer->arg);
    if (!keep(buffer))
        free(buffer);
}

uint8_t *buffer_at(struct buffer *buffer)
{
    return buffer->memory;
}

size_t buffer_bytes(const struct buffer *buffer)
{
    return buffer->bytes;
}

struct slice slice_of(struct buffer *buffer, size_t offset, size_t bytes)
{
    CHECK(offset <= buffer->bytes && bytes <= buffer->bytes - offset);
    return (struct slice){.at = buffer->memory + offset, .bytes = bytes, .owner = buffer};
}

struct slice slice_ref(struct slice slice)
{
    CHECK(slice.owner != NULL || slice.bytes == 0);
    buffer_ref(slice.owner);
    return slice;
}

void slice_unref(struct slice *slice)
{
    buffer_unref(slice->owner);
    *slice = (struct slice){0};
}

struct slice slice_copy(struct slice slice)
{
    struct buffer *buffer = slice.bytes ? buffer_create(slice.bytes) : NULL;
    if (!buffer)
        return (struct slice){0};
    memcpy(buffer_at(buffer), slice.at, slice.bytes);
    return slice_of(buffer, 0, slice.bytes);
}

bool slice_is_padded(struct slice slice, size_t zero_count)
{
    const struct buffer *owner = slice.owner;
    return owner && !owner->free_fn && slice.at + slice.bytes == owner->memory + owner->bytes &&
           zero_count <= padding_bytes(owner->bytes);
}

int slice_compare(struct slice a, struct slice b)
{
    const size_t bytes_min = a.bytes < b.bytes ? a.bytes : b.bytes;
    const int order = bytes_min ? memcmp(a.at, b.at, bytes_min) : 0;
    if (order != 0)
        return order;
    return u64_compare(a.bytes, b.bytes);
}

int slice_equal(struct slice a, struct slice b)
{
    return a.bytes == b.bytes && (a.bytes == 0 || memcmp(a.at, b.at, a.bytes) == 0);
}
