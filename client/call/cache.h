/*
 * A handle's cache of values. Pure: the driver passes in the time, from a clock that counts suspended time.
 *
 * A get stays atomic. The driver runs a stat in its place, and takes the cached value only if the tag is the same: a
 * stat is an atomic read, and a tag identifies one value. So no write has to reach the cache for it to be correct.
 * Sessions (session.h) also read without a stat, and need the two times of an entry for that.
 */
#ifndef CLIENT_CALL_CACHE_H
#define CLIENT_CALL_CACHE_H

#include "client/engine/client.h"

/* A stat for a smaller value would cost as much as a get. */
enum { CACHE_CHECKED_BYTES_MIN = 4097 };

/** Identifies a key of a pool, on every machine. */
struct cache_name {
    uint64_t words[2];
};

struct cached {
    struct cache_name name;
    struct tag tag;
    uint64_t seen_ns;  /* when the first operation with this tag ended */
    uint64_t valid_ns; /* when the last operation that returned this tag began */
    size_t value_bytes;
    size_t charged_bytes;
    struct cached *next; /* in its bucket */
    struct cached *newer;
    struct cached *older;
    unsigned piece_count;
    struct slice pieces[]; /* counted; none is empty */
};

/** Zeroed: a cache without room. */
struct cache {
    size_t bytes_max;
    size_t used_bytes;
    size_t count;
    size_t bucket_count; /* 0, or a power of two */
    struct cached **buckets;
    struct cached *newest;
    struct cached *oldest;
};

/** An operation that has returned a tag. */
struct cache_sighting {
    struct cache_name name;
    struct tag tag;
    uint64_t began_ns;
    uint64_t ended_ns;
};

struct cache_outcome {
    enum client_op_kind kind;
    enum areg_error error;
    const struct slice *pieces; /* of a GET or PUT; NULL: it has no value that a get would return */
    unsigned piece_count;
};

/** The key must be valid. */
struct cache_name cache_name_of(const char *pool, struct slice key);
bool cache_name_equal(struct cache_name a, struct cache_name b);

/** Evict until the cache fits. With 0, it holds no memory. */
void cache_resize(struct cache *cache, size_t bytes_max);
void cache_clear(struct cache *cache);
/** Lent until the cache changes; or NULL. The entry becomes the most recently used. */
const struct cached *cache_find(struct cache *cache, struct cache_name name);
void cache_drop(struct cache *cache, struct cache_name name);
/** After a stat. Returns the entry if it has that tag; an entry with another tag is dropped. */
const struct cached *cache_confirm(struct cache *cache, const struct cache_sighting *sighting);
/** After a get or a put. The counted pieces are referenced. Without room or memory, the value is not cached. */
void cache_take(struct cache *cache, const struct cache_sighting *sighting, const struct slice *pieces,
                unsigned piece_count);
/** After any operation on the key: one of the three above, or nothing. Returns the entry that a stat has confirmed. */
const struct cached *cache_end(struct cache *cache, const struct cache_sighting *sighting,
                               const struct cache_outcome *outcome);

#endif
