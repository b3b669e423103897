#include "client/call/cache.h"

#include "core/base/bytes.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/plant.h"
#include "core/register/key.h"

#include <stdlib.h>
#include <string.h>

/* What the allocator and a buffer's header take for each piece; the same for an entry and its buckets. */
enum { OVERHEAD_BYTES = 128 };
enum { FIRST_BUCKET_COUNT = 16 };

struct cache_name cache_name_of(const char *pool, struct slice key)
{
    uint8_t text[3 + POOL_NAME_BYTES_MAX + AREG_KEY_BYTES_MAX];
    struct bytes_writer writer = bytes_writer_on(text, sizeof text);
    bytes_put_u8(&writer, 0);
    bytes_put_text(&writer, pool, strlen(pool));
    bytes_put_raw(&writer, key.at, key.bytes);
    CHECK(!writer.failed);
    struct cache_name name;
    for (uint8_t i = 0; i < 2; i++) {
        text[0] = i;
        name.words[i] = key_hash(slice_borrow(text, writer.used_bytes));
    }
    return name;
}

bool cache_name_equal(struct cache_name a, struct cache_name b)
{
    return a.words[0] == b.words[0] && a.words[1] == b.words[1];
}

/* ---------------------------------------------------------------- the table, and the order of use */

static struct cached **place_of(const struct cache *cache, struct cache_name name)
{
    struct cached **place = &cache->buckets[name.words[0] & (cache->bucket_count - 1)];
    while (*place && !cache_name_equal((*place)->name, name))
        place = &(*place)->next;
    return place;
}

static void leave_order(struct cache *cache, const struct cached *entry)
{
    *(entry->newer ? &entry->newer->older : &cache->newest) = entry->older;
    *(entry->older ? &entry->older->newer : &cache->oldest) = entry->newer;
}

static void enter_order(struct cache *cache, struct cached *entry)
{
    entry->newer = NULL;
    entry->older = cache->newest;
    *(cache->newest ? &cache->newest->newer : &cache->oldest) = entry;
    cache->newest = entry;
}

static struct cached *use(struct cache *cache, struct cache_name name)
{
    struct cached *entry = cache->count > 0 ? *place_of(cache, name) : NULL;
    if (entry) {
        leave_order(cache, entry);
        enter_order(cache, entry);
    }
    return entry;
}

/* Without memory, the chains get longer. */
static void grow(struct cache *cache)
{
    const size_t bucket_count = u64_max(2 * cache->bucket_count, FIRST_BUCKET_COUNT);
    struct cached **buckets = calloc(bucket_count, sizeof(struct cached *));
    if (!buckets)
        return;
    free(cache->buckets);
    cache->buckets = buckets;
    cache->bucket_count = bucket_count;
    for (struct cached *entry = cache->oldest; entry; entry = entry->newer) {
        entry->next = NULL;
        *place_of(cache, entry->name) = entry;
    }
}

static void free_entry(struct cached *entry)
{
    for (unsigned i = 0; i < entry->piece_count; i++)
        slice_unref(&entry->pieces[i]);
    free(entry);
}

const struct cached *cache_find(struct cache *cache, struct cache_name name)
{
    return use(cache, name);
}

void cache_drop(struct cache *cache, struct cache_name name)
{
    struct cached **place = cache->count > 0 ? place_of(cache, name) : NULL;
    struct cached *entry = place ? *place : NULL;
    if (!entry)
        return;
    *place = entry->next;
    leave_order(cache, entry);
    cache->count--;
    cache->used_bytes -= entry->charged_bytes;
    free_entry(entry);
}

static void evict(struct cache *cache, size_t bytes_max)
{
    while (cache->used_bytes > bytes_max)
        cache_drop(cache, cache->oldest->name);
}

void cache_clear(struct cache *cache)
{
    evict(cache, 0);
    free(cache->buckets);
    *cache = (struct cache){.bytes_max = cache->bytes_max};
}

void cache_resize(struct cache *cache, size_t bytes_max)
{
    cache->bytes_max = bytes_max;
    evict(cache, bytes_max);
    if (cache->count == 0)
        cache_clear(cache);
}

/* ---------------------------------------------------------------- outcomes */

static uint64_t valid_ns_of(const struct cache_sighting *sighting)
{
    return PLANTED(PLANT_SESSION_VALID_AT_END) ? sighting->ended_ns : sighting->began_ns;
}

const struct cached *cache_confirm(struct cache *cache, const struct cache_sighting *sighting)
{
    struct cached *entry = use(cache, sighting->name);
    if (!entry || !tag_equal(entry->tag, sighting->tag)) {
        cache_drop(cache, sighting->name);
        return NULL;
    }
    entry->valid_ns = u64_max(entry->valid_ns, valid_ns_of(sighting));
    return entry;
}

/* A piece that is a small part of its buffer, such as of a packet, is copied: it would keep all of that alive. */
static bool add_piece(struct cached *entry, struct slice piece)
{
    if (piece.bytes == 0)
        return true;
    const bool is_shared = piece.owner && buffer_bytes(piece.owner) <= piece.bytes + piece.bytes / 4;
    const struct slice kept = is_shared ? slice_ref(piece) : slice_copy(piece);
    if (!kept.owner)
        return false;
    entry->pieces[entry->piece_count++] = kept;
    entry->value_bytes += kept.bytes;
    entry->charged_bytes += buffer_bytes(kept.owner) + OVERHEAD_BYTES;
    return true;
}

static struct cached *create_entry(const struct cache_sighting *sighting, const struct slice *pieces,
                                   unsigned piece_count)
{
    const size_t entry_bytes = sizeof(struct cached) + piece_count * sizeof *pieces;
    struct cached *entry = calloc(1, entry_bytes);
    if (!entry)
        return NULL;
    entry->name = sighting->name;
    entry->tag = sighting->tag;
    entry->seen_ns = PLANTED(PLANT_SESSION_SEEN_AT_START) ? sighting->began_ns : sighting->ended_ns;
    entry->valid_ns = valid_ns_of(sighting);
    entry->charged_bytes = entry_bytes + OVERHEAD_BYTES;
    for (unsigned i = 0; i < piece_count; i++) {
        if (!add_piece(entry, pieces[i])) {
            free_entry(entry);
            return NULL;
        }
    }
    return entry;
}

void cache_take(struct cache *cache, const struct cache_sighting *sighting, const struct slice *pieces,
                unsigned piece_count)
{
    /* A concurrent operation may return a smaller tag. A later one does so only after a restore, and then it counts. */
    const struct cached *known = use(cache, sighting->name);
    if (known && tag_compare(sighting->tag, known->tag) < 0 && sighting->began_ns <= known->seen_ns)
        return;
    if (cache_confirm(cache, sighting))
        return;
    if (cache->count >= cache->bucket_count && cache->bytes_max > 0)
        grow(cache);
    struct cached *entry = cache->buckets ? create_entry(sighting, pieces, piece_count) : NULL;
    if (!entry)
        return;
    if (entry->charged_bytes > cache->bytes_max) {
        free_entry(entry);
        return;
    }
    evict(cache, cache->bytes_max - entry->charged_bytes);
    *place_of(cache, entry->name) = entry;
    enter_order(cache, entry);
    cache->count++;
    cache->used_bytes += entry->charged_bytes;
}

const struct cached *cache_end(struct cache *cache, const struct cache_sighting *sighting,
                               const struct cache_outcome *outcome)
{
    if (outcome->error == AREG_EUNAVAIL || outcome->error == AREG_ECANCELED)
        return NULL; /* it had no effect, and has learned nothing */
    if (!outcome->error && outcome->kind == CLIENT_STAT)
        return cache_confirm(cache, sighting);
    if (outcome->error || !outcome->pieces)
        cache_drop(cache, sighting->name);
    else
        cache_take(cache, sighting, outcome->pieces, outcome->piece_count);
    return NULL;
}
