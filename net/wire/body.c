#include "net/wire/body.h"

#include "core/base/check.h"
#include "net/wire/entry.h"

#include <string.h>

static bool applies(const struct body_field *field, const void *message)
{
    return !field->applies || field->applies(message);
}

static bool is_set(const struct body_field *field, const void *message)
{
    const void *at = (const char *)message + field->offset;
    if (field->flag_offset)
        return *(const bool *)((const char *)message + field->flag_offset);
    switch (field->type) {
    case BODY_BOOL:
        return *(const bool *)at;
    case BODY_U8:
        return *(const uint8_t *)at != 0;
    case BODY_U32:
        return *(const uint32_t *)at != 0;
    case BODY_U64:
        return *(const uint64_t *)at != 0;
    case BODY_TAG:
        return !tag_is_zero(*(const struct tag *)at);
    case BODY_BIN:
    case BODY_BIN_OR_NIL:
        return ((const struct slice *)at)->bytes > 0;
    default:
        CHECK(field->type == BODY_CUSTOM); /* An optional field of any other type needs a flag. */
        return field->codec->is_set(message);
    }
}

uint32_t body_field_count(const struct body_field *fields, const void *message)
{
    uint32_t count = 0;
    uint32_t position = 0;
    for (const struct body_field *field = fields; field && field->type != BODY_END; field++) {
        if (!applies(field, message))
            continue;
        if (field->flag_offset && !is_set(field, message))
            break;
        const bool is_dragged = field->use >= BODY_JOINED && count == position;
        position++;
        if (field->use == BODY_REQUIRED || is_dragged || (field->use != BODY_DETAIL && is_set(field, message)))
            count = position;
    }
    return count;
}

static void put_field(struct bytes_writer *writer, const struct body_field *field, const void *message)
{
    const void *at = (const char *)message + field->offset;
    switch (field->type) {
    case BODY_END:
        break;
    case BODY_BOOL:
        field_put_bool(writer, *(const bool *)at);
        break;
    case BODY_U8:
        field_put_number(writer, *(const uint8_t *)at);
        break;
    case BODY_U32:
        field_put_number(writer, *(const uint32_t *)at);
        break;
    case BODY_U64:
        field_put_number(writer, *(const uint64_t *)at);
        break;
    case BODY_TAG:
        field_put_tag(writer, *(const struct tag *)at);
        break;
    case BODY_BALLOT:
        ballot_put(writer, *(const struct ballot *)at);
        break;
    case BODY_ENTRY:
        entry_put(writer, at);
        break;
    case BODY_HOST_ID:
        field_put_text(writer, ((const struct host_id *)at)->text);
        break;
    case BODY_DIGEST:
        field_put_bin(writer, slice_borrow(at, DIGEST_BYTES));
        break;
    case BODY_BIN:
        field_put_bin(writer, *(const struct slice *)at);
        break;
    case BODY_BIN_OR_NIL:
        field_put_bin_or_nil(writer, *(const struct slice *)at);
        break;
    case BODY_CUSTOM:
        field->codec->put(writer, message);
        break;
    }
}

void body_put(struct bytes_writer *writer, const struct body_field *fields, uint32_t count, const void *message)
{
    for (const struct body_field *field = fields; count > 0; field++) {
        if (applies(field, message)) {
            put_field(writer, field, message);
            count--;
        }
    }
}

static uint64_t get_number(struct field_reader *reader, const struct body_field *field, uint64_t type_max)
{
    return field_get_number(reader, field->max ? field->max : type_max, field->why);
}

static void get_field(struct field_reader *reader, const struct body_field *field, void *message)
{
    void *at = (char *)message + field->offset;
    switch (field->type) {
    case BODY_END:
        break;
    case BODY_BOOL:
        *(bool *)at = field_get_bool(reader, field->why);
        break;
    case BODY_U8:
        *(uint8_t *)at = (uint8_t)get_number(reader, field, UINT8_MAX);
        break;
    case BODY_U32:
        *(uint32_t *)at = (uint32_t)get_number(reader, field, UINT32_MAX);
        break;
    case BODY_U64:
        *(uint64_t *)at = get_number(reader, field, UINT64_MAX);
        break;
    case BODY_TAG:
        *(struct tag *)at = field_get_tag(reader, field->why);
        break;
    case BODY_BALLOT:
        *(struct ballot *)at = ballot_get(reader, field->why);
        break;
    case BODY_ENTRY:
        entry_get(reader, at);
        break;
    case BODY_HOST_ID:
        *(struct host_id *)at = field_get_host_id(reader);
        break;
    case BODY_DIGEST: {
        const struct slice digest = field_get_bin(reader, DIGEST_BYTES, DIGEST_BYTES, field->why);
        if (digest.bytes)
            memcpy(at, digest.at, DIGEST_BYTES);
        break;
    }
    case BODY_BIN:
        *(struct slice *)at = field_get_bin(reader, 0, field->max, field->why);
        break;
    case BODY_BIN_OR_NIL:
        *(struct slice *)at = field_get_bin_or_nil(reader, field->max, field->why);
        break;
    case BODY_CUSTOM:
        field->codec->get(reader, message);
        break;
    }
}

void body_get(struct field_reader *reader, const struct body_field *fields, void *message)
{
    for (const struct body_field *field = fields; field && field->type != BODY_END; field++) {
        if (field->use == BODY_OPTIONAL && !field_has_more(reader))
            return;
        if (!applies(field, message))
            continue;
        get_field(reader, field, message);
        if (field->flag_offset)
            *(bool *)((char *)message + field->flag_offset) = true;
    }
}
