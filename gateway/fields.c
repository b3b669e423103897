#include "gateway/fields.h"

#include "core/base/time_units.h"
#include "core/text/printable.h"
#include "core/text/units.h"
#include "gateway/s3/protocol/encoding.h"

#include <sodium/utils.h>
#include <stdarg.h>
#include <stdlib.h>

enum { NAME_BYTES = 32, SHORT_TEXT_BYTES = 64 };

void fields_fail(struct fields *fields, enum areg_error error, const char *format, ...)
{
    if (fields->error)
        return;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(fields->why, sizeof fields->why, format, arguments);
    va_end(arguments);
    make_printable(fields->why);
    fields->error = error;
}

/* ---------------------------------------------------------------- documents */

/* Each value or name except the first follows one of these signs. */
static size_t count_items(struct slice text)
{
    size_t count = 0;
    bool is_in_string = false;
    for (size_t i = 0; i < text.bytes; i++) {
        const uint8_t sign = text.at[i];
        is_in_string ^= sign == '"';
        i += is_in_string && sign == '\\';
        count += !is_in_string && (sign == '[' || sign == '{' || sign == ',' || sign == ':');
    }
    return count;
}

json_t *fields_parse(struct fields *fields, struct slice text, size_t item_count_max)
{
    static const char mark[] = "\xef\xbb\xbf"; /* of the byte order, from editors on Windows */
    if (text.bytes >= strlen(mark) && memcmp(text.at, mark, strlen(mark)) == 0)
        text = slice_borrow(text.at + strlen(mark), text.bytes - strlen(mark));
    if (count_items(text) > item_count_max) {
        fields_fail(fields, AREG_ETOOBIG, "JSON can have at most %zu values and names", item_count_max);
        return NULL;
    }
    json_error_t error;
    json_t *document = json_loadb(text.bytes > 0 ? (const char *)text.at : "", text.bytes,
                                  JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &error);
    if (!document)
        fields_fail(fields, json_error_code(&error) == json_error_out_of_memory ? AREG_ENOMEM : AREG_EINVAL,
                    "malformed JSON in line %d, column %d: %s", error.line, error.column, error.text);
    return document;
}

bool names_have(const char *names, const char *name)
{
    for (struct slice item; list_next(&names, ' ', &item);)
        if (slice_equal(item, slice_of_text(name)))
            return true;
    return false;
}

void fields_allow(struct fields *fields, json_t *object, const char *what, const char *names)
{
    if (!json_is_object(object))
        fields_fail(fields, AREG_EINVAL, "%s must be a JSON object", what);
    for (void *at = json_object_iter(object); at; at = json_object_iter_next(object, at))
        if (!names_have(names, json_object_iter_key(at)))
            fields_fail(fields, AREG_EINVAL, "%s has the unknown field \"%.64s\"; its fields are: %s", what,
                        json_object_iter_key(at), names);
}

/* ---------------------------------------------------------------- fields */

static json_t *find(const struct fields *fields, const json_t *object, const char *name)
{
    json_t *value = fields->error ? NULL : json_object_get(object, name);
    return json_is_null(value) ? NULL : value;
}

static struct slice find_string(struct fields *fields, const json_t *object, const char *name)
{
    const json_t *value = find(fields, object, name);
    if (value && !json_is_string(value))
        fields_fail(fields, AREG_EINVAL, "\"%s\" must be a string", name);
    return slice_borrow(json_string_value(value), json_string_length(value));
}

static void decode(struct fields *fields, json_t *object, const char *name, struct slice text)
{
    size_t bytes = 0;
    char *decoded = malloc(text.bytes + 1);
    if (decoded && sodium_base642bin((uint8_t *)decoded, text.bytes, (const char *)text.at, text.bytes, "\r\n", &bytes,
                                     NULL, sodium_base64_VARIANT_ORIGINAL) != 0)
        fields_fail(fields, AREG_EINVAL, "\"%s_base64\" must be base64, with its padding", name);
    else if (!decoded || json_object_set_new(object, name, json_stringn_nocheck(decoded, bytes)) != 0)
        fields_fail(fields, AREG_ENOMEM, "out of memory");
    free(decoded);
}

struct slice fields_bytes(struct fields *fields, json_t *object, const char *name)
{
    char encoded_name[NAME_BYTES];
    snprintf(encoded_name, sizeof encoded_name, "%s_base64", name);
    const struct slice encoded = find_string(fields, object, encoded_name);
    if (encoded.at && find(fields, object, name)) {
        fields_fail(fields, AREG_EINVAL, "give either \"%s\" or \"%s\"", name, encoded_name);
    } else if (encoded.at) {
        decode(fields, object, name, encoded);
        json_object_del(object, encoded_name);
    }
    return find_string(fields, object, name);
}

struct slice fields_need_bytes(struct fields *fields, json_t *object, const char *name)
{
    const struct slice bytes = fields_bytes(fields, object, name);
    if (!bytes.at)
        fields_fail(fields, AREG_EINVAL, "the field \"%s\" is missing", name);
    return bytes;
}

const char *fields_text(struct fields *fields, const json_t *object, const char *name)
{
    const struct slice text = find_string(fields, object, name);
    if (text.at && memchr(text.at, 0, text.bytes))
        fields_fail(fields, AREG_EINVAL, "\"%s\" must not have the byte 0", name);
    return fields->error ? NULL : (const char *)text.at;
}

bool fields_switch(struct fields *fields, const json_t *object, const char *name)
{
    const json_t *value = find(fields, object, name);
    if (value && !json_is_boolean(value))
        fields_fail(fields, AREG_EINVAL, "\"%s\" must be true or false", name);
    return json_is_true(value);
}

uint64_t fields_number(struct fields *fields, const json_t *value, const char *name)
{
    const char *text = json_string_value(value);
    uint64_t number = 0;
    if (json_is_integer(value) && json_integer_value(value) >= 0)
        return (uint64_t)json_integer_value(value);
    const bool is_text = text && strlen(text) == json_string_length(value);
    if (value && !json_is_null(value) && (!is_text || units_parse_count(text, &number) != AREG_OK))
        fields_fail(fields, AREG_EINVAL, "\"%s\" takes whole numbers from 0 on", name);
    return number;
}

uint64_t fields_time_ms(struct fields *fields, const json_t *object, const char *name)
{
    const json_t *value = find(fields, object, name);
    const char *text = json_is_string(value) ? fields_text(fields, object, name) : NULL;
    uint64_t time_ms = 0;
    if (value && (!text || !time_parse_ms(text, &time_ms)))
        fields_fail(fields, AREG_EINVAL, "\"%s\" must be a time with a unit, like \"30s\"", name);
    return time_ms;
}

json_t *fields_array(struct fields *fields, const json_t *object, const char *name, size_t count_max)
{
    json_t *value = find(fields, object, name);
    if (value && !json_is_array(value))
        fields_fail(fields, AREG_EINVAL, "\"%s\" must be an array", name);
    if (json_array_size(value) > count_max)
        fields_fail(fields, AREG_ETOOBIG, "\"%s\" can have at most %zu entries", name, count_max);
    return fields->error ? NULL : value;
}

bool time_parse_ms(const char *text, uint64_t *time_ms)
{
    uint64_t time_ns;
    if (units_parse_duration(text, &time_ns) != AREG_OK)
        return false;
    *time_ms = time_ns / MS + (time_ns % MS > 0);
    return true;
}

/* ---------------------------------------------------------------- writing */

void json_any_bytes(struct json_writer *json, const char *name, struct slice bytes)
{
    size_t added_bytes = 0; /* by escapes */
    bool is_text = true;
    for (size_t i = 0; is_text && i < bytes.bytes; i++) {
        const uint8_t byte = bytes.at[i];
        const bool is_wide_control = byte == 0xc2 && i + 1 < bytes.bytes && bytes.at[i + 1] < 0xa0;
        is_text = (byte >= ' ' || byte == '\n' || byte == '\r' || byte == '\t') && byte != 0x7f && !is_wide_control;
        added_bytes += byte == '\r' ? JSON_ESCAPE_BYTES_MAX - 1 : byte < ' ' || byte == '"' || byte == '\\';
    }
    if (is_text && added_bytes <= bytes.bytes + SHORT_TEXT_BYTES)
        json_bytes(json, name, bytes.bytes > 0 ? (const void *)bytes.at : "", bytes.bytes);
    else
        json_base64(json, name, bytes.at, bytes.bytes);
}
