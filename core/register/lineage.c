#include "core/register/lineage.h"

#include "core/base/bytes.h"
#include "core/base/check.h"

#include <string.h>

enum { ROOT, HORIZON, FIRST_VERSION };

static size_t tag_count(struct slice lineage)
{
    return lineage_has_attributes(lineage) ? lineage.at[lineage.bytes - 1] : lineage.bytes / LINEAGE_TAG_BYTES;
}

static struct slice attributes_of(struct slice lineage)
{
    const size_t tags_bytes = tag_count(lineage) * LINEAGE_TAG_BYTES;
    return slice_borrow(lineage.at + tags_bytes, lineage.bytes - 1 - tags_bytes);
}

static bool has_valid_end(struct slice lineage)
{
    struct attributes attributes;
    if (!lineage_has_attributes(lineage))
        return lineage.bytes % LINEAGE_TAG_BYTES == 0;
    return tag_count(lineage) * LINEAGE_TAG_BYTES < lineage.bytes - 1 &&
           attributes_decode(attributes_of(lineage), &attributes) &&
           tag_compare(attributes.visible_tag, lineage_version(lineage, TAG_ZERO)) < 0;
}

static inline struct tag read_tag(struct slice lineage, size_t index)
{
    struct bytes_reader reader = bytes_reader_on(lineage.at + index * LINEAGE_TAG_BYTES, LINEAGE_TAG_BYTES);
    const uint64_t z = bytes_get_u64(&reader);
    return (struct tag){z, bytes_get_u64(&reader)};
}

/* Zero beyond the end. */
static struct tag tag_at(struct slice lineage, size_t index)
{
    return index < tag_count(lineage) ? read_tag(lineage, index) : TAG_ZERO;
}

static void append(struct lineage *lineage, struct tag tag)
{
    struct bytes_writer writer = bytes_writer_on(lineage->at + lineage->bytes, sizeof lineage->at - lineage->bytes);
    bytes_put_u64(&writer, tag.z);
    bytes_put_u64(&writer, tag.w);
    CHECK(!writer.failed);
    lineage->bytes += LINEAGE_TAG_BYTES;
}

bool lineage_is_valid(struct slice lineage, struct tag tag)
{
    if (lineage.bytes == 0)
        return true;
    const size_t count = tag_count(lineage);
    if (count <= FIRST_VERSION || count > LINEAGE_TAG_COUNT_MAX || !has_valid_end(lineage))
        return false;
    struct tag last = read_tag(lineage, HORIZON);
    for (size_t i = FIRST_VERSION; i < count; i++) {
        const struct tag version = read_tag(lineage, i);
        if (tag_compare(version, last) <= 0)
            return false;
        last = version;
    }
    return tag_compare(last, tag) <= 0;
}

struct tag lineage_version(struct slice lineage, struct tag tag)
{
    return lineage.bytes ? tag_at(lineage, tag_count(lineage) - 1) : tag;
}

struct attributes lineage_attributes(struct slice lineage)
{
    struct attributes attributes = {0};
    CHECK(!lineage_has_attributes(lineage) || attributes_decode(attributes_of(lineage), &attributes));
    return attributes;
}

struct tag lineage_visible_tag(struct slice lineage, struct tag tag)
{
    const struct attributes attributes = lineage_attributes(lineage);
    return attributes.has_visible_tag ? attributes.visible_tag : lineage_version(lineage, tag);
}

struct tag lineage_root(struct slice lineage)
{
    return tag_at(lineage, ROOT);
}

struct tag lineage_horizon(struct slice lineage)
{
    return tag_at(lineage, HORIZON);
}

struct tag lineage_find(struct slice lineage, uint64_t w)
{
    for (size_t i = FIRST_VERSION; i < tag_count(lineage); i++)
        if (tag_at(lineage, i).w == w)
            return tag_at(lineage, i);
    return TAG_ZERO;
}

void lineage_set(struct lineage *lineage, struct slice encoded)
{
    CHECK(encoded.bytes <= sizeof lineage->at);
    lineage->bytes = (uint16_t)encoded.bytes;
    if (encoded.bytes)
        memcpy(lineage->at, encoded.at, encoded.bytes);
}

struct slice lineage_slice(const struct lineage *lineage)
{
    return slice_borrow(lineage->bytes ? lineage->at : NULL, lineage->bytes);
}

void lineage_init_root(struct lineage *lineage, struct tag root)
{
    lineage->bytes = 0;
    append(lineage, root);
    append(lineage, TAG_ZERO);
    append(lineage, root);
}

void lineage_init_first(struct lineage *lineage, struct tag horizon, struct tag version)
{
    lineage->bytes = 0;
    append(lineage, TAG_ZERO);
    append(lineage, horizon);
    append(lineage, version);
}

void lineage_init_over_lost(struct lineage *lineage, struct tag version)
{
    lineage_init_first(lineage, tag_before(version), version);
}

void lineage_init_brief(struct lineage *lineage, struct slice whole)
{
    if (lineage_writer_count(whole) <= 1) {
        lineage_set(lineage, whole);
        return;
    }
    lineage_init_over_lost(lineage, lineage_version(whole, TAG_ZERO));
    if (!lineage_has_attributes(whole))
        return;
    const struct slice attributes = attributes_of(whole);
    memcpy(lineage->at + lineage->bytes, attributes.at, attributes.bytes);
    lineage->bytes += (uint16_t)attributes.bytes;
    lineage->at[lineage->bytes++] = FIRST_VERSION + 1;
}

bool lineage_may_be_brief(struct slice lineage)
{
    return lineage_writer_count(lineage) == 1 &&
           tag_equal(tag_after(lineage_horizon(lineage)), lineage_version(lineage, TAG_ZERO));
}

unsigned lineage_writer_count(struct slice lineage)
{
    return lineage.bytes ? (unsigned)tag_count(lineage) - FIRST_VERSION : 0;
}

static bool is_same_writer(struct tag a, struct tag b)
{
    return a.w >> TAG_WRITE_COUNT_BITS == b.w >> TAG_WRITE_COUNT_BITS;
}

/* A handle writes to a key one write at a time, so it never asks about its earlier version again. */
void lineage_init_child(struct lineage *lineage, struct slice parent, struct tag version)
{
    CHECK(tag_compare(lineage_version(parent, TAG_ZERO), version) < 0);
    size_t other_count = 0;
    for (size_t i = FIRST_VERSION; i < tag_count(parent); i++)
        other_count += !is_same_writer(tag_at(parent, i), version);
    const size_t horizon_index = other_count == LINEAGE_WRITER_COUNT_MAX ? FIRST_VERSION : HORIZON;
    lineage->bytes = 0;
    append(lineage, tag_at(parent, ROOT));
    append(lineage, tag_at(parent, horizon_index));
    for (size_t i = horizon_index + 1; i < tag_count(parent); i++)
        if (!is_same_writer(tag_at(parent, i), version))
            append(lineage, tag_at(parent, i));
    append(lineage, version);
}

bool lineage_follows(struct slice lineage, struct slice former)
{
    const struct tag version = lineage_version(lineage, TAG_ZERO);
    if (former.bytes == 0 || tag_compare(lineage_version(former, TAG_ZERO), version) >= 0)
        return false;
    struct lineage child;
    lineage_init_child(&child, former, version);
    return slice_equal(lineage_slice(&child), slice_borrow(lineage.at, tag_count(lineage) * LINEAGE_TAG_BYTES));
}

void lineage_add_attributes(struct lineage *lineage, const struct attributes *attributes)
{
    const size_t count = tag_count(lineage_slice(lineage));
    CHECK(count > FIRST_VERSION && lineage->bytes == count * LINEAGE_TAG_BYTES);
    const size_t bytes = attributes_encode(attributes, lineage->at + lineage->bytes);
    if (bytes == 0)
        return;
    lineage->at[lineage->bytes + bytes] = (uint8_t)count;
    lineage->bytes += (uint16_t)(bytes + 1);
}
