/*
 * Tags identify and order the values of a register.
 *
 * A tag is (z, w), ordered lexicographically; (0,0) means "never written". `w` is unique per write, not per client: 40
 * random bits drawn when a handle opens, and a 24-bit count of its writes.
 */
#ifndef CORE_REGISTER_TAG_H
#define CORE_REGISTER_TAG_H

#include "core/base/minmax.h"

#include <stdint.h>

struct tag {
    uint64_t z;
    uint64_t w;
};

#define TAG_ZERO ((struct tag){0, 0})
/* Counting writes never reaches this z, so a tag that does is rejected as damaged. */
#define TAG_Z_MAX (UINT64_C(1) << 62)
#define TAG_ABOVE_ALL ((struct tag){UINT64_MAX, UINT64_MAX})

static inline int tag_compare(struct tag a, struct tag b)
{
    return a.z != b.z ? u64_compare(a.z, b.z) : u64_compare(a.w, b.w);
}

static inline bool tag_equal(struct tag a, struct tag b)
{
    return a.z == b.z && a.w == b.w;
}

static inline bool tag_is_zero(struct tag tag)
{
    return tag.z == 0 && tag.w == 0;
}

static inline struct tag tag_max(struct tag a, struct tag b)
{
    return tag_compare(a, b) >= 0 ? a : b;
}

/** The largest tag below this one, which must not be zero. */
struct tag tag_before(struct tag tag);
/** The next larger tag. */
struct tag tag_after(struct tag tag);

/** Generates the `w` of each write of one handle. */
struct tag_source {
    uint64_t random40; /* in the high 40 bits */
    uint32_t write_count;
};

enum { TAG_WRITE_COUNT_BITS = 24 };

/** Uses the low 40 bits of `random`. If all are zero, one is set, so that `w` is never 0. */
void tag_source_init(struct tag_source *source, uint64_t random);
/** Whether the count has been used up, so that tag_source_init() is due with new random bits. */
bool tag_source_is_spent(const struct tag_source *source);
/** The tag of the next write, above `newest`. The source must not be spent, and newest.z must not overflow. */
struct tag tag_source_next(struct tag_source *source, struct tag newest);

#endif
