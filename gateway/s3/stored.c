#include "gateway/s3/stored.h"

#include "core/base/bytes.h"
#include "core/base/minmax.h"
#include "core/text/append.h"

#include <ctype.h>
#include <stdlib.h>

#define USER_PREFIX "x-amz-meta-"
#define CHECKSUMS "checksums:"
#define TAGS "tags: "
/* After the region. Release 0.2.0 keeps that text when it writes a record, but not the data. */
#define SETTINGS_MARK '+'

enum { USER_BYTES_MAX = 2 << 10, STORED_BYTES_MAX = 7 << 10, NOTE_BYTES = 8 };

/* ---------------------------------------------------------------- labels */

size_t bucket_encode(const struct bucket *bucket, uint8_t label[AREG_LABEL_BYTES_MAX])
{
    struct bytes_writer writer = bytes_writer_on(label, AREG_LABEL_BYTES_MAX);
    bytes_put_u16(&writer, BUCKET_MARK);
    bytes_put_u64(&writer, bucket->id);
    bytes_put_u8(&writer, bucket->is_deleting);
    bytes_put_u32(&writer, bucket->created_s);
    bytes_put_raw(&writer, bucket->owner, strlen(bucket->owner));
    return writer.used_bytes;
}

size_t bucket_encode_metadata(const struct bucket *bucket, char metadata[REGION_BYTES_MAX + 1])
{
    if (bucket->setting_mask == 0)
        return (size_t)snprintf(metadata, REGION_BYTES_MAX + 1, "%s", bucket->region);
    return (size_t)snprintf(metadata, REGION_BYTES_MAX + 1, "%.60s%c%02x", bucket->region, SETTINGS_MARK,
                            bucket->setting_mask);
}

struct slice bucket_name_of(const struct areg_object_info *record)
{
    const size_t prefix_bytes = strlen(BUCKETS_PREFIX);
    return slice_borrow((const char *)record->name + prefix_bytes, record->name_bytes - prefix_bytes);
}

bool bucket_decode(const struct areg_object_info *record, struct bucket *bucket)
{
    const struct slice name = bucket_name_of(record);
    const struct slice region = slice_borrow(record->metadata ? record->metadata : "", record->metadata_bytes);
    struct bytes_reader reader = bytes_reader_on(record->label, record->label_bytes);
    const bool is_marked = bytes_get_u16(&reader) == BUCKET_MARK;
    bucket->id = bytes_get_u64(&reader);
    bucket->is_deleting = bytes_get_u8(&reader);
    bucket->created_s = bytes_get_u32(&reader);
    bucket->record_id = record->id;
    if (!is_marked || reader.failed || bucket->id == 0 || !text_copy(bucket->name, sizeof bucket->name, name) ||
        !text_copy(bucket->owner, sizeof bucket->owner, slice_borrow(reader.at, reader.left_bytes)) ||
        !text_copy(bucket->region, sizeof bucket->region, region))
        return false;
    char *mark = strchrnul(bucket->region, SETTINGS_MARK);
    bucket->setting_mask = *mark ? (uint8_t)strtoul(mark + 1, NULL, 16) : 0;
    *mark = 0;
    return true;
}

void bucket_fini(struct bucket *bucket)
{
    slice_unref(&bucket->settings);
}

size_t label_encode(const struct s3_label *label, uint8_t encoded[AREG_LABEL_BYTES_MAX])
{
    struct bytes_writer writer = bytes_writer_on(encoded, AREG_LABEL_BYTES_MAX);
    bytes_put_u16(&writer, BUCKET_OBJECT_MARK);
    bytes_put_u64(&writer, label->bucket_id);
    bytes_put_raw(&writer, label->md5, MD5_BYTES);
    bytes_put_u16(&writer, label->part_count);
    bytes_put_u8(&writer, (uint8_t)label->algorithm);
    bytes_put_u8(&writer, label->is_composite);
    if (label->initiator)
        bytes_put_u64(&writer, label->initiator);
    if (label->is_public)
        bytes_put_u8(&writer, true);
    return writer.used_bytes;
}

struct s3_label label_of(const struct areg_object_info *info)
{
    struct bytes_reader reader = bytes_reader_on(info->label, info->label_bytes);
    const bool is_marked = bytes_get_u16(&reader) == BUCKET_OBJECT_MARK;
    struct s3_label label = {.bucket_id = bytes_get_u64(&reader)};
    bytes_get_raw(&reader, label.md5, MD5_BYTES);
    label.part_count = bytes_get_u16(&reader);
    const uint8_t algorithm = bytes_get_u8(&reader);
    label.algorithm = algorithm < ALGORITHM_MD5 ? algorithm : ALGORITHM_NONE;
    label.is_composite = bytes_get_u8(&reader);
    label.initiator = reader.left_bytes >= sizeof label.initiator ? bytes_get_u64(&reader) : 0;
    label.is_public = reader.left_bytes > 0 && bytes_get_u8(&reader);
    if (is_marked && !reader.failed)
        return label;
    /* With a count of parts, no tool takes the id for an MD5. */
    label = (struct s3_label){.part_count = 1};
    memcpy(label.md5, info->id.bytes, MD5_BYTES);
    return label;
}

const char *label_etag(const struct s3_label *label, char etag[ETAG_TEXT_BYTES])
{
    etag[0] = '"';
    hex_print(label->md5, MD5_BYTES, etag + 1);
    if (label->part_count > 0)
        text_append(etag, ETAG_TEXT_BYTES, "-%u", label->part_count);
    text_append(etag, ETAG_TEXT_BYTES, "\"");
    return etag;
}

const char *label_checksum_type(const struct s3_label *label)
{
    return label->is_composite ? "COMPOSITE" : "FULL_OBJECT";
}

size_t part_encode(const struct checksum *md5, const struct checksum *checksum, uint8_t label[AREG_LABEL_BYTES_MAX])
{
    memcpy(label, md5->bytes, MD5_BYTES);
    memcpy(label + MD5_BYTES, checksum->bytes, sizeof checksum->bytes);
    return MD5_BYTES + algorithm_row(checksum->algorithm)->bytes;
}

struct s3_label part_label(const struct areg_part *part)
{
    struct s3_label label = {0};
    memcpy(label.md5, part->label, MD5_BYTES);
    return label;
}

struct checksum part_checksum(const struct areg_part *part, enum algorithm algorithm)
{
    const bool has_it = part->label_bytes == MD5_BYTES + algorithm_row(algorithm)->bytes;
    struct checksum checksum = {.algorithm = has_it ? algorithm : ALGORITHM_NONE};
    memcpy(checksum.bytes, part->label + MD5_BYTES, algorithm_row(checksum.algorithm)->bytes);
    return checksum;
}

/* No release completes an upload with an attempt whose label is shorter than an MD5. */
struct slice note_label(const struct areg_id *source)
{
    return slice_borrow(source->bytes, NOTE_BYTES);
}

bool part_is_note(const struct areg_part *part)
{
    return part->label_bytes == NOTE_BYTES;
}

/* ---------------------------------------------------------------- settings */

static bool next_setting(struct bytes_reader *reader, uint8_t *setting, struct slice *document)
{
    *setting = bytes_get_u8(reader);
    *document = bytes_get_slice(reader, bytes_get_u32(reader));
    return !reader->failed;
}

static void put_setting(struct bytes_writer *writer, uint8_t setting, struct slice document)
{
    bytes_put_u8(writer, setting);
    bytes_put_u32(writer, (uint32_t)document.bytes);
    bytes_put_raw(writer, document.at, document.bytes);
}

struct slice bucket_setting(const struct bucket *bucket, enum setting setting)
{
    struct bytes_reader reader = bytes_reader_on(bucket->settings.at, bucket->settings.bytes);
    uint8_t found;
    for (struct slice document; next_setting(&reader, &found, &document);)
        if (found == setting)
            return document;
    return (struct slice){0};
}

bool bucket_has_lost(const struct bucket *bucket, enum setting setting)
{
    return (bucket->setting_mask >> setting & 1) && bucket_setting(bucket, setting).bytes == 0;
}

/* The settings of later releases stay. */
bool bucket_set(struct bucket *bucket, enum setting setting, struct slice document)
{
    struct buffer *buffer = buffer_create(bucket->settings.bytes + 1 + sizeof(uint32_t) + document.bytes);
    if (!buffer)
        return false;
    struct bytes_writer writer = bytes_writer_on(buffer_at(buffer), buffer_bytes(buffer));
    struct bytes_reader reader = bytes_reader_on(bucket->settings.at, bucket->settings.bytes);
    uint8_t found;
    for (struct slice other; next_setting(&reader, &found, &other);)
        if (found != setting)
            put_setting(&writer, found, other);
    bucket->setting_mask &= (uint8_t)~(1U << setting);
    if (document.bytes > 0) {
        put_setting(&writer, (uint8_t)setting, document);
        bucket->setting_mask |= (uint8_t)(1U << setting);
    }
    slice_unref(&bucket->settings);
    bucket->settings = slice_of(buffer, 0, writer.used_bytes);
    return true;
}

/* ---------------------------------------------------------------- metadata */

static bool is_stored(const char *name)
{
    return text_begins(name, USER_PREFIX) || list_has(STORED_HEADERS, ' ', name);
}

/* The framing of the request is no encoding of the object. */
static void add_encodings(struct metadata *metadata, const char *list)
{
    unsigned count = 0;
    for (struct slice item; list_next(&list, ',', &item);)
        if (!text_begins((const char *)item.at, "aws-chunked"))
            text_append(metadata->text, sizeof metadata->text, "%s%.*s",
                        count++ ? ", " : "content-encoding: ", (int)item.bytes, (const char *)item.at);
    if (count > 0)
        text_append(metadata->text, sizeof metadata->text, "\n");
}

enum s3_error metadata_from_head(struct metadata *metadata, const struct head *head)
{
    size_t user_bytes = 0;
    metadata->text[metadata->bytes = 0] = 0;
    for (const struct field *field = head->headers; field < head->headers + head->header_count; field++) {
        /* A page can only empty the Cache-Control that its browser adds to a conditional upload. */
        if (!is_stored(field->name) || (!field->value[0] && strcasecmp(field->name, "cache-control") == 0))
            continue;
        if (!field_is_printable(*field))
            return S3_BAD_ARGUMENT;
        if (text_begins(field->name, USER_PREFIX))
            user_bytes += strlen(field->name) - strlen(USER_PREFIX) + strlen(field->value);
        if (strcasecmp(field->name, "content-encoding") == 0 && list_has(field->value, ',', "aws-chunked"))
            add_encodings(metadata, field->value);
        else
            text_append(metadata->text, sizeof metadata->text, "%s: %s\n", field->name, field->value);
        for (char *at = metadata->text + metadata->bytes; *at && *at != ':'; at++)
            *at = (char)tolower((unsigned char)*at);
        metadata->bytes = strlen(metadata->text);
    }
    return user_bytes > USER_BYTES_MAX || metadata->bytes > STORED_BYTES_MAX ? S3_METADATA_TOO_LARGE : S3_OK;
}

/* The line of checksums is the last one, and the only one without a line feed. */
static size_t headers_bytes(const struct areg_object_info *info)
{
    const char *end = info->metadata_bytes ? memrchr(info->metadata, '\n', info->metadata_bytes) : NULL;
    return end ? (size_t)(end + 1 - (const char *)info->metadata) : 0;
}

void metadata_from_object(struct metadata *metadata, const struct areg_object_info *info)
{
    const size_t bytes = label_of(info).bucket_id ? headers_bytes(info) : 0;
    if (bytes == 0 || !text_copy(metadata->text, STORED_BYTES_MAX + 1, slice_borrow(info->metadata, bytes)))
        metadata->text[0] = 0;
    metadata->bytes = strlen(metadata->text);
}

static bool next_line(struct slice *text, struct slice *line)
{
    const uint8_t *end = text->bytes > 0 ? memchr(text->at, '\n', text->bytes) : NULL;
    if (!end)
        return false;
    *line = slice_borrow(text->at, (size_t)(end - text->at));
    *text = slice_borrow(end + 1, text->bytes - line->bytes - 1);
    return true;
}

static bool has_line(struct slice text, struct slice wanted)
{
    for (struct slice line; next_line(&text, &line);)
        if (slice_equal(line, wanted))
            return true;
    return false;
}

bool metadata_is_in(const struct metadata *metadata, const struct areg_object_info *info)
{
    struct slice rest = slice_borrow(metadata->text, metadata->bytes);
    for (struct slice line; next_line(&rest, &line);)
        if (!has_line(slice_borrow(info->metadata, info->metadata_bytes), line))
            return false;
    return true;
}

/* Without the name and the line feed. Its `at` is NULL if there is none. */
static struct slice find_tags(const char *text, size_t bytes)
{
    struct slice rest = slice_borrow(text, bytes);
    for (struct slice line; next_line(&rest, &line);)
        if (line.bytes >= strlen(TAGS) && memcmp(line.at, TAGS, strlen(TAGS)) == 0)
            return slice_borrow(line.at + strlen(TAGS), line.bytes - strlen(TAGS));
    return (struct slice){0};
}

struct slice stored_tags(const struct areg_object_info *info)
{
    return find_tags(info->metadata, label_of(info).bucket_id ? info->metadata_bytes : 0);
}

struct slice metadata_tags(const struct metadata *metadata)
{
    return find_tags(metadata->text, metadata->bytes);
}

enum s3_error metadata_set_tags(struct metadata *metadata, struct slice text)
{
    const struct slice former = metadata_tags(metadata);
    if (former.at) {
        char *line = metadata->text + ((const char *)former.at - metadata->text) - strlen(TAGS);
        const char *rest = (const char *)former.at + former.bytes + 1;
        memmove(line, rest, strlen(rest) + 1);
    }
    if (text.bytes > 0)
        text_append(metadata->text, sizeof metadata->text, TAGS "%.*s\n", (int)text.bytes, (const char *)text.at);
    metadata->bytes = strlen(metadata->text);
    return metadata->bytes > STORED_BYTES_MAX ? S3_METADATA_TOO_LARGE : S3_OK;
}

void metadata_copy_checksums(struct metadata *metadata, const struct areg_object_info *info)
{
    const size_t offset = headers_bytes(info);
    size_t bytes = info->metadata_bytes - offset;
    if (metadata->bytes + bytes > AREG_METADATA_BYTES_MAX)
        bytes = u64_min(bytes, strlen(CHECKSUMS) + BASE64_TEXT_BYTES(algorithm_row(label_of(info).algorithm)->bytes));
    if (bytes > 0)
        memcpy(metadata->text + metadata->bytes, (const char *)info->metadata + offset, bytes);
    metadata->text[metadata->bytes += bytes] = 0;
}

bool metadata_next(struct metadata *metadata, size_t *offset, struct field *header)
{
    while (*offset < metadata->bytes) {
        char *value = metadata->text + *offset;
        *strchrnul(value, '\n') = 0;
        *offset += strlen(value) + 1;
        header->name = strsep(&value, ":");
        header->value = value ? value + (*value == ' ') : NULL;
        if (value && is_stored(header->name) && field_is_printable(*header))
            return true;
    }
    return false;
}

void metadata_add_checksums(struct metadata *metadata, const struct checksum *whole, const struct areg_part *parts,
                            size_t part_count)
{
    char text[CHECKSUM_TEXT_BYTES];
    if (!whole->algorithm)
        return;
    text_append(metadata->text, sizeof metadata->text, CHECKSUMS " %s", checksum_print(whole, text));
    const bool fits = strlen(metadata->text) + part_count * (1 + strlen(text)) <= AREG_METADATA_BYTES_MAX;
    for (size_t i = 0; fits && i < part_count; i++) {
        const struct checksum checksum = part_checksum(&parts[i], whole->algorithm);
        text_append(metadata->text, sizeof metadata->text, " %s", checksum_print(&checksum, text));
    }
    metadata->bytes = strlen(metadata->text);
}

const char *stored_checksum(const struct areg_object_info *info, size_t position, char text[CHECKSUM_TEXT_BYTES])
{
    const struct s3_label label = label_of(info);
    const size_t bytes = algorithm_row(label.algorithm)->bytes;
    const size_t step = BASE64_TEXT_BYTES(bytes);
    const size_t offset = headers_bytes(info) + strlen(CHECKSUMS) + position * step;
    struct checksum checksum = {.algorithm = label.algorithm};
    if (!label.algorithm || offset + step > info->metadata_bytes ||
        !base64_parse(slice_borrow((const char *)info->metadata + offset + 1, step - 1), checksum.bytes, bytes))
        return NULL;
    checksum_print(&checksum, text);
    if (position == 0 && label.is_composite)
        text_append(text, CHECKSUM_TEXT_BYTES, "-%u", label.part_count);
    return text;
}
