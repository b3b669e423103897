#include "net/wire/body.h"

#include "net/wire/entry.h"

#include <string.h>

uint32_t body_field_count(const struct body_field *fields)
{
    uint32_t count = 0;
    while (fields && fields[count].type != BODY_END)
        count++;
    return count;
}

void body_put(struct bytes_writer *writer, const struct body_field *fields, const void *message)
{
    for (const struct body_field *field = fields; field; field++) {
        const void *at = (const char *)message + field->offset;
        switch (field->type) {
        case BODY_END:
            return;
        case BODY_BOOL:
            field_put_bool(writer, *(const bool *)at);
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
        case BODY_BALLOT: {
            const struct ballot *ballot = at;
            field_put_tag(writer, (struct tag){.z = ballot->round, .w = ballot->proposer});
            break;
        }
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
        }
    }
}

void body_get(struct field_reader *reader, const struct body_field *fields, void *message)
{
    for (const struct body_field *field = fields; field; field++) {
        void *at = (char *)message + field->offset;
        switch (field->type) {
        case BODY_END:
            return;
        case BODY_BOOL:
            *(bool *)at = field_get_bool(reader, field->why);
            break;
        case BODY_U32:
            *(uint32_t *)at = (uint32_t)field_get_number(reader, field->max ? field->max : UINT32_MAX, field->why);
            break;
        case BODY_U64:
            *(uint64_t *)at = field_get_number(reader, UINT64_MAX, field->why);
            break;
        case BODY_TAG:
            *(struct tag *)at = field_get_tag(reader, field->why);
            break;
        case BODY_BALLOT: {
            const struct tag pair = field_get_tag(reader, field->why);
            *(struct ballot *)at = (struct ballot){.round = pair.z, .proposer = pair.w};
            break;
        }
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
        }
    }
}
