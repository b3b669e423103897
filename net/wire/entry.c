#include "net/wire/entry.h"

const char *entry_problem(const struct entry *entry)
{
    if (tag_is_zero(entry->tag))
        return "an entry's tag is zero";
    if (entry->value_bytes > AREG_VALUE_BYTES_MAX)
        return "an entry's value is too large";
    if (entry->flags & ~(uint32_t)ENTRY_FLAGS_ALL)
        return "an entry has an unknown flag";
    if (entry->flags & ENTRY_TOMBSTONE && entry->value_bytes > 0)
        return "an entry is deleted and has a value";
    if (entry->ttl_left_ms > (lineage_has_attributes(entry->lineage) ? TTL_MS_MAX : 0))
        return "the time that an entry has left is out of range";
    if (!lineage_is_valid(entry->lineage, entry->tag))
        return "an entry's lineage is invalid";
    if (entry->flags & ENTRY_TOMBSTONE && lineage_attributes(entry->lineage).intent.timer_ms > 0)
        return "an entry is deleted and is an intent";
    return NULL;
}

void entry_put(struct bytes_writer *writer, const struct entry *entry)
{
    field_put_array(writer, entry->ttl_left_ms ? 7 : entry->lineage.bytes ? 6 : 5);
    field_put_tag(writer, entry->tag);
    field_put_number(writer, entry->value_digest);
    field_put_number(writer, entry->value_bytes);
    field_put_number(writer, entry->fragment_checksum);
    field_put_number(writer, entry->flags);
    if (entry->lineage.bytes)
        field_put_bin(writer, entry->lineage);
    if (entry->ttl_left_ms)
        field_put_number(writer, entry->ttl_left_ms);
}

void entry_get(struct field_reader *reader, struct entry *entry)
{
    field_open_array(reader, "an entry is not an array");
    entry->tag = field_get_tag(reader, "an entry's tag is malformed");
    entry->value_digest = field_get_number(reader, UINT64_MAX, "an entry's value digest is not a number");
    entry->value_bytes =
        (uint32_t)field_get_number(reader, UINT32_MAX, "an entry's value bytes are not a 32-bit number");
    entry->fragment_checksum =
        (uint32_t)field_get_number(reader, UINT32_MAX, "an entry's fragment checksum is not a 32-bit number");
    entry->flags = (uint32_t)field_get_number(reader, UINT32_MAX, "an entry's flags are not a 32-bit number");
    entry->lineage = (struct slice){0};
    if (field_has_more(reader))
        entry->lineage = field_get_bin_or_nil(reader, LINEAGE_BYTES_MAX, "an entry's lineage is malformed");
    entry->ttl_left_ms = 0;
    if (lineage_has_attributes(entry->lineage) && field_has_more(reader))
        entry->ttl_left_ms = field_get_number(reader, UINT64_MAX, "the time that an entry has left is not a number");
    field_close_array(reader);
}
