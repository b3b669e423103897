/*
 * The attributes of a version in a transactional pool (docs/internals/expiry.md, "Attributes"). They are encoded as
 * rows of (type, length, bytes), ascending by type, and travel at the end of the version's lineage.
 */
#ifndef CORE_REGISTER_ATTRIBUTES_H
#define CORE_REGISTER_ATTRIBUTES_H

#include "core/base/buffer.h"
#include "core/register/tag.h"

enum { ATTRIBUTES_BYTES_MAX = 256 };
/** 100 years. */
#define TTL_MS_MAX UINT64_C(3155760000000)

enum { INTENT_TIMER_MS_MAX = 60000 };

/** Marks a value as the intent of a transaction. It holds only what hosts need; all else is in the value. */
struct intent_mark {
    uint32_t timer_ms; /* hosts clean up after this time, at most INTENT_TIMER_MS_MAX; 0: the value is no intent */
    bool was_absent;   /* the key had no value before */
};

/** All zero: none. */
struct attributes {
    bool has_visible_tag;
    struct tag visible_tag; /* applications see it in place of the version; of an absent key, it may be zero */
    uint64_t ttl_ms;
    struct intent_mark intent;
    struct slice summary; /* core/register/summary.h; borrowed. With one, the end of the TTL starts the collector */
    bool has_unknown;     /* a type of a later release, so the value may mean something else */
};

/** False: they are malformed. */
bool attributes_decode(struct slice encoded, struct attributes *attributes);
/** Returns the number of bytes, which is even. */
size_t attributes_encode(const struct attributes *attributes, uint8_t encoded[ATTRIBUTES_BYTES_MAX]);

#endif
