/*
 * What the handle's last operation on each key of a decided pool has found. Keys that share a place displace each
 * other.
 */
#ifndef CLIENT_ENGINE_SEEN_TAGS_H
#define CLIENT_ENGINE_SEEN_TAGS_H

#include "core/limits.h"
#include "core/register/key.h"
#include "core/register/tag.h"

struct seen_tag {
    uint64_t key_hash;
    struct tag tag;
    struct tag version;
    struct tag interrupted; /* after a read with a hold: the largest tag or promise, which the holder need not spare */
    bool has_lost;          /* the handle's last write of the key was stale, or has needed a pause or a hold */
};

struct seen_tags {
    struct seen_tag at[SEEN_TAG_COUNT];
};

/** All but its hash is zero if the key is unknown. */
static inline struct seen_tag seen_tags_get(const struct seen_tags *tags, struct slice key)
{
    const uint64_t hash = key_hash(key);
    const struct seen_tag *seen = &tags->at[hash % SEEN_TAG_COUNT];
    return seen->key_hash == hash ? *seen : (struct seen_tag){.key_hash = hash};
}

static inline void seen_tags_set(struct seen_tags *tags, struct seen_tag seen)
{
    tags->at[seen.key_hash % SEEN_TAG_COUNT] = seen;
}

#endif
