#include "core/register/attributes.h"

#include "core/base/bytes.h"
#include "core/base/check.h"
#include "core/register/summary.h"

/* The numbers are those on the wire and on disk. */
enum { TYPE_VISIBLE_TAG = 1, TYPE_TTL = 2, TYPE_INTENT = 3, TYPE_SUMMARY = 4 };
enum { VISIBLE_TAG_BYTES = 16, TTL_BYTES = 8, INTENT_BYTES = 4 };

static bool decode_one(unsigned type, struct slice bytes, struct attributes *attributes)
{
    struct bytes_reader reader = bytes_reader_on(bytes.at, bytes.bytes);
    if (type == TYPE_VISIBLE_TAG) {
        attributes->visible_tag.z = bytes_get_u64(&reader);
        attributes->visible_tag.w = bytes_get_u64(&reader);
        attributes->has_visible_tag = true;
        return bytes_reader_is_done(&reader);
    }
    if (type == TYPE_TTL) {
        attributes->ttl_ms = bytes_get_u64(&reader);
        return bytes_reader_is_done(&reader) && attributes->ttl_ms > 0 && attributes->ttl_ms <= TTL_MS_MAX;
    }
    if (type == TYPE_INTENT) {
        const uint32_t word = bytes_get_u32(&reader);
        attributes->intent = (struct intent_mark){.timer_ms = word >> 1, .was_absent = word & 1};
        return bytes_reader_is_done(&reader) && word >> 1 > 0 && word >> 1 <= INTENT_TIMER_MS_MAX;
    }
    if (type == TYPE_SUMMARY) {
        attributes->summary = bytes;
        return bytes.bytes > 0 && bytes.bytes <= SUMMARY_BYTES_MAX && bytes.bytes % 2 == 0;
    }
    attributes->has_unknown = true;
    return true;
}

bool attributes_decode(struct slice encoded, struct attributes *attributes)
{
    struct bytes_reader reader = bytes_reader_on(encoded.at, encoded.bytes);
    *attributes = (struct attributes){0};
    for (unsigned last_type = 0; reader.left_bytes > 0;) {
        const unsigned type = bytes_get_u8(&reader);
        const struct slice bytes = bytes_get_slice(&reader, bytes_get_u8(&reader));
        if (reader.failed || type <= last_type || !decode_one(type, bytes, attributes))
            return false;
        last_type = type;
    }
    return encoded.bytes <= ATTRIBUTES_BYTES_MAX;
}

size_t attributes_encode(const struct attributes *attributes, uint8_t encoded[ATTRIBUTES_BYTES_MAX])
{
    struct bytes_writer writer = bytes_writer_on(encoded, ATTRIBUTES_BYTES_MAX);
    if (attributes->has_visible_tag) {
        bytes_put_u8(&writer, TYPE_VISIBLE_TAG);
        bytes_put_u8(&writer, VISIBLE_TAG_BYTES);
        bytes_put_u64(&writer, attributes->visible_tag.z);
        bytes_put_u64(&writer, attributes->visible_tag.w);
    }
    if (attributes->ttl_ms > 0) {
        bytes_put_u8(&writer, TYPE_TTL);
        bytes_put_u8(&writer, TTL_BYTES);
        bytes_put_u64(&writer, attributes->ttl_ms);
    }
    if (attributes->intent.timer_ms > 0) {
        bytes_put_u8(&writer, TYPE_INTENT);
        bytes_put_u8(&writer, INTENT_BYTES);
        bytes_put_u32(&writer, attributes->intent.timer_ms << 1 | attributes->intent.was_absent);
    }
    if (attributes->summary.bytes > 0) {
        bytes_put_u8(&writer, TYPE_SUMMARY);
        bytes_put_u8(&writer, (uint8_t)attributes->summary.bytes);
        bytes_put_raw(&writer, attributes->summary.at, attributes->summary.bytes);
    }
    CHECK(!writer.failed && !attributes->has_unknown);
    return writer.used_bytes;
}
