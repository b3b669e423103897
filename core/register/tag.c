#include "core/register/tag.h"

#include "core/base/check.h"

struct tag tag_after(struct tag tag)
{
    return (struct tag){tag.z + (tag.w == UINT64_MAX), tag.w + 1};
}

struct tag tag_before(struct tag tag)
{
    return (struct tag){tag.z - (tag.w == 0), tag.w - 1};
}

void tag_source_init(struct tag_source *source, uint64_t random)
{
    const uint64_t high = random << TAG_WRITE_COUNT_BITS;
    source->random40 = high ? high : UINT64_C(1) << TAG_WRITE_COUNT_BITS;
    source->write_count = 0;
}

bool tag_source_is_spent(const struct tag_source *source)
{
    return source->write_count >= (UINT32_C(1) << TAG_WRITE_COUNT_BITS);
}

struct tag tag_source_next(struct tag_source *source, struct tag newest)
{
    CHECK(!tag_source_is_spent(source));
    CHECK(newest.z < UINT64_MAX);
    return (struct tag){.z = newest.z + 1, .w = source->random40 | source->write_count++};
}
