#include "core/register/key_page.h"

#include "core/base/check.h"
#include "core/register/key.h"
#include "core/register/lineage.h"

enum {
    FLAG_TOMBSTONE = 1,
    FLAG_STORED_TAG = 2,
    FLAG_SIZE = 4,
    FLAG_CONTENT = 8,
    FLAG_INTENT = 16,
    FLAG_SUMMARY = 32,
    FLAG_CONFIRMED = 128
};

bool key_page_put(struct bytes_writer *writer, const struct listed_key *listed)
{
    CHECK(key_is_valid(listed->key));
    const bool has_stored_tag = !tag_is_zero(listed->stored_tag);
    const size_t content_bytes = listed->has_content ? 8 + 2 + listed->lineage.bytes + 2 + listed->content.bytes : 0;
    const size_t needed_bytes = 2 + listed->key.bytes + 8 + 8 + 1 + (has_stored_tag ? 8 + 8 : 0) +
                                (listed->has_size ? 4 : 0) + content_bytes +
                                (listed->has_summary ? 1 + listed->summary.bytes : 0);
    if (writer->failed || needed_bytes > writer->room_bytes - writer->used_bytes)
        return false;
    bytes_put_text(writer, listed->key.at, listed->key.bytes);
    bytes_put_u64(writer, listed->tag.z);
    bytes_put_u64(writer, listed->tag.w);
    bytes_put_u8(writer,
                 (uint8_t)((listed->is_tombstone ? FLAG_TOMBSTONE : 0) | (listed->is_confirmed ? FLAG_CONFIRMED : 0) |
                           (has_stored_tag ? FLAG_STORED_TAG : 0) | (listed->has_size ? FLAG_SIZE : 0) |
                           (listed->has_content ? FLAG_CONTENT : 0) | (listed->is_intent ? FLAG_INTENT : 0) |
                           (listed->has_summary ? FLAG_SUMMARY : 0)));
    if (has_stored_tag) {
        bytes_put_u64(writer, listed->stored_tag.z);
        bytes_put_u64(writer, listed->stored_tag.w);
    }
    if (listed->has_size)
        bytes_put_u32(writer, listed->value_bytes);
    if (listed->has_summary) {
        bytes_put_u8(writer, (uint8_t)listed->summary.bytes);
        bytes_put_raw(writer, listed->summary.at, listed->summary.bytes);
    }
    if (listed->has_content) {
        bytes_put_u64(writer, listed->value_digest);
        bytes_put_text(writer, listed->lineage.at, listed->lineage.bytes);
        bytes_put_text(writer, listed->content.at, listed->content.bytes);
    }
    return true;
}

/* Whether the fields describe an entry that a put may carry. */
static bool is_entry(const struct listed_key *listed)
{
    const struct tag tag = listed_stored_tag(listed);
    return listed->has_size && listed->value_bytes <= (listed->is_tombstone ? 0 : LISTED_VALUE_BYTES_MAX) &&
           listed->content.bytes <= listed->value_bytes && !tag_is_zero(tag) && tag.z < TAG_Z_MAX &&
           (listed->lineage.bytes == 0) == tag_is_zero(listed->stored_tag) && lineage_is_valid(listed->lineage, tag) &&
           tag_equal(lineage_version(listed->lineage, tag), listed->tag);
}

enum areg_error key_page_get(struct bytes_reader *reader, struct listed_key *listed)
{
    if (reader->failed)
        return AREG_EINVAL;
    if (reader->left_bytes == 0)
        return AREG_ENOTFOUND;
    listed->key = bytes_get_text(reader);
    listed->tag.z = bytes_get_u64(reader);
    listed->tag.w = bytes_get_u64(reader);
    const uint8_t flags = bytes_get_u8(reader);
    listed->is_tombstone = flags & FLAG_TOMBSTONE;
    listed->has_summary = flags & FLAG_SUMMARY;
    listed->is_confirmed = (listed->is_tombstone || listed->has_summary) && flags & FLAG_CONFIRMED;
    listed->is_intent = flags & FLAG_INTENT && flags & FLAG_STORED_TAG && !listed->is_tombstone;
    listed->stored_tag.z = flags & FLAG_STORED_TAG ? bytes_get_u64(reader) : 0;
    listed->stored_tag.w = flags & FLAG_STORED_TAG ? bytes_get_u64(reader) : 0;
    listed->has_size = flags & FLAG_SIZE;
    listed->value_bytes = listed->has_size ? bytes_get_u32(reader) : 0;
    listed->summary = listed->has_summary ? bytes_get_slice(reader, bytes_get_u8(reader)) : (struct slice){0};
    listed->has_content = flags & FLAG_CONTENT;
    listed->value_digest = listed->has_content ? bytes_get_u64(reader) : 0;
    listed->lineage = listed->has_content ? bytes_get_text(reader) : (struct slice){0};
    listed->content = listed->has_content ? bytes_get_text(reader) : (struct slice){0};
    if (listed->has_content && !is_entry(listed))
        return AREG_EINVAL;
    const bool is_canonical = (flags & ~(FLAG_TOMBSTONE | FLAG_SIZE | FLAG_CONTENT | FLAG_SUMMARY)) ==
                              ((tag_is_zero(listed->stored_tag) ? 0 : FLAG_STORED_TAG) |
                               (listed->is_confirmed ? FLAG_CONFIRMED : 0) | (listed->is_intent ? FLAG_INTENT : 0));
    return !reader->failed && is_canonical && key_is_valid(listed->key) ? AREG_OK : AREG_EINVAL;
}
