#include "core/text/json_writer.h"

#include "core/base/check.h"
#include "core/text/escape.h"
#include "core/text/utf8.h"

#include <math.h>
#include <string.h>

enum { DEPTH_MAX = 32, EXPONENT_MAX = 308, PRECISION_MAX = 20, UINT64_DIGITS_MAX = 20 };

static const char HEX_DIGITS[] = "0123456789abcdef";

struct json_writer json_writer_on(FILE *file)
{
    return (struct json_writer){.file = file};
}

struct json_writer json_writer_in(char *memory, size_t room_bytes)
{
    CHECK(room_bytes > 0);
    memory[0] = 0;
    return (struct json_writer){.memory = memory, .room_bytes = room_bytes};
}

/* ---------------------------------------------------------------- bytes */

static inline void put(struct json_writer *json, const void *data, size_t bytes)
{
    if (json->file) {
        fwrite_unlocked(data, 1, bytes, json->file);
        return;
    }
    json->is_cut |= bytes >= json->room_bytes - json->used_bytes;
    if (json->is_cut)
        return;
    memcpy(json->memory + json->used_bytes, data, bytes);
    json->used_bytes += bytes;
    json->memory[json->used_bytes] = 0;
}

static inline void put_char(struct json_writer *json, char character)
{
    if (json->file)
        putc_unlocked(character, json->file); /* NOLINT(concurrency-mt-unsafe): see json_writer_on() */
    else
        put(json, &character, 1);
}

static void put_escape(struct json_writer *json, uint8_t code)
{
    if (code == '"' || code == '\\')
        put(json, (char[]){'\\', (char)code}, 2);
    else if (code == '\n' || code == '\t')
        put(json, code == '\n' ? "\\n" : "\\t", 2);
    else
        put(json, (char[]){'\\', 'u', '0', '0', HEX_DIGITS[code >> 4], HEX_DIGITS[code & 15]}, 6);
}

static bool is_plain(uint8_t byte)
{
    return byte >= 0x20 && byte < 0x7F && byte != '"' && byte != '\\';
}

/* JSON allows U+007F to U+009F, but terminals obey them. */
static void put_escaped(struct json_writer *json, const uint8_t *at, size_t bytes)
{
    size_t done_bytes = 0;
    for (size_t i = 0; i < bytes; i++) {
        if (is_plain(at[i]))
            continue;
        const bool is_wide = i + 1 < bytes && at[i + 1] >= 0x80 && escape_begins_wide_control(at + i);
        if (at[i] >= 0x80 && !is_wide)
            continue;
        if (done_bytes < i)
            put(json, at + done_bytes, i - done_bytes);
        i += is_wide;
        put_escape(json, at[i]);
        done_bytes = i + 1;
    }
    if (done_bytes < bytes)
        put(json, at + done_bytes, bytes - done_bytes);
}

static void put_base64(struct json_writer *json, const uint8_t *at, size_t bytes)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    for (size_t i = 0; i < bytes; i += 3) {
        const size_t group_bytes = bytes - i < 3 ? bytes - i : 3;
        uint32_t group = (uint32_t)at[i] << 16;
        group |= group_bytes > 1 ? (uint32_t)at[i + 1] << 8 : 0;
        group |= group_bytes > 2 ? at[i + 2] : 0;
        char text[] = {digits[group >> 18], digits[group >> 12 & 63], digits[group >> 6 & 63], digits[group & 63]};
        memset(text + group_bytes + 1, '=', 3 - group_bytes);
        put(json, text, sizeof text);
    }
}

static void put_digits(struct json_writer *json, uint64_t value)
{
    char digits[UINT64_DIGITS_MAX];
    size_t first = sizeof digits;
    do {
        digits[--first] = (char)('0' + value % 10);
        value /= 10;
    } while (value > 0);
    put(json, digits + first, sizeof digits - first);
}

/* ---------------------------------------------------------------- structure */

static bool is_in_object(const struct json_writer *json)
{
    return json->depth > 0 && !(json->array_bits & 1);
}

static void separate(struct json_writer *json)
{
    CHECK(json->depth > 0 || !json->needs_comma); /* a writer writes one value */
    if (json->needs_comma)
        put_char(json, ',');
    if (json->needs_line_break)
        put_char(json, '\n');
    json->needs_comma = true;
    json->needs_line_break = false;
}

/* One write takes a plain name with its comma and quotes. Several would make a history's line much slower. */
static bool put_plain_name(struct json_writer *json, const char *name)
{
    char text[64] = ",\"";
    size_t bytes = 2;
    for (; *name; name++) {
        if (!is_plain((uint8_t)*name) || bytes + 2 == sizeof text)
            return false;
        text[bytes++] = *name;
    }
    text[bytes++] = '"';
    text[bytes++] = ':';
    put(json, text, bytes);
    return true;
}

static void put_name(struct json_writer *json, const char *name, const char *end)
{
    put_char(json, '"');
    put_escaped(json, (const uint8_t *)name, strlen(name));
    put(json, end, strlen(end));
}

static void begin_value(struct json_writer *json, const char *name)
{
    CHECK(is_in_object(json) == (name != NULL));
    if (name && json->needs_comma && !json->needs_line_break && put_plain_name(json, name))
        return;
    separate(json);
    if (name)
        put_name(json, name, "\":");
}

static void begin_nested(struct json_writer *json, const char *name, char bracket)
{
    CHECK(json->depth < DEPTH_MAX);
    begin_value(json, name);
    put_char(json, bracket);
    json->depth++;
    json->array_bits = json->array_bits << 1 | (bracket == '[');
    json->needs_comma = false;
}

static void end_nested(struct json_writer *json, char bracket)
{
    CHECK(json->depth > 0 && is_in_object(json) == (bracket == '}'));
    put_char(json, bracket);
    json->depth--;
    json->array_bits >>= 1;
    json->needs_comma = true;
}

struct json_writer json_begin_document(FILE *file)
{
    struct json_writer json = json_writer_on(file);
    json_begin_object(&json, NULL);
    json_uint(&json, "v", 1);
    return json;
}

void json_end_document(struct json_writer *json)
{
    CHECK(json->depth == 1);
    json_end_object(json);
    put_char(json, '\n');
}

void json_begin_object(struct json_writer *json, const char *name)
{
    begin_nested(json, name, '{');
}

void json_end_object(struct json_writer *json)
{
    end_nested(json, '}');
}

void json_begin_array(struct json_writer *json, const char *name)
{
    begin_nested(json, name, '[');
}

void json_end_array(struct json_writer *json)
{
    end_nested(json, ']');
}

void json_break_line(struct json_writer *json)
{
    json->needs_line_break = true;
}

/* ---------------------------------------------------------------- values */

void json_raw(struct json_writer *json, const char *name, const char *value)
{
    const char *text = value ? value : "null";
    begin_value(json, name);
    put(json, text, strlen(text));
}

void json_null(struct json_writer *json, const char *name)
{
    json_raw(json, name, NULL);
}

void json_bool(struct json_writer *json, const char *name, bool value)
{
    json_raw(json, name, value ? "true" : "false");
}

void json_uint(struct json_writer *json, const char *name, uint64_t value)
{
    begin_value(json, name);
    put_digits(json, value);
}

void json_int(struct json_writer *json, const char *name, int64_t value)
{
    begin_value(json, name);
    if (value < 0)
        put_char(json, '-');
    put_digits(json, value < 0 ? 0 - (uint64_t)value : (uint64_t)value);
}

void json_fixed(struct json_writer *json, const char *name, double value, int decimal_count)
{
    char text[sizeof "-1." + EXPONENT_MAX + PRECISION_MAX];
    CHECK(decimal_count >= 0 && decimal_count <= PRECISION_MAX);
    snprintf(text, sizeof text, "%.*f", decimal_count, value);
    json_raw(json, name, isfinite(value) ? text : NULL);
}

void json_float(struct json_writer *json, const char *name, double value, int digit_count)
{
    char text[sizeof "-.e+308" + PRECISION_MAX];
    CHECK(digit_count > 0 && digit_count <= PRECISION_MAX);
    snprintf(text, sizeof text, "%.*g", digit_count, value);
    json_raw(json, name, isfinite(value) ? text : NULL);
}

void json_hex(struct json_writer *json, const char *name, uint64_t value)
{
    char text[] = "\"0123456789abcdef\"";
    for (size_t i = 16; i > 0; i--, value >>= 4)
        text[i] = HEX_DIGITS[value & 15];
    begin_value(json, name);
    put(json, text, sizeof text - 1);
}

void json_substring(struct json_writer *json, const char *name, const void *text, size_t bytes)
{
    begin_value(json, name);
    put_char(json, '"');
    put_escaped(json, text, bytes);
    put_char(json, '"');
}

void json_string(struct json_writer *json, const char *name, const char *text)
{
    if (text)
        json_substring(json, name, text, strlen(text));
    else
        json_null(json, name);
}

void json_bytes(struct json_writer *json, const char *name, const void *data, size_t bytes)
{
    CHECK(name && is_in_object(json));
    if (utf8_is_valid(data, bytes))
        json_substring(json, name, data, bytes);
    else
        json_base64(json, name, data, bytes);
}

void json_base64(struct json_writer *json, const char *name, const void *data, size_t bytes)
{
    CHECK(name && is_in_object(json));
    separate(json);
    put_name(json, name, "_base64\":\"");
    put_base64(json, data, bytes);
    put_char(json, '"');
}

void json_text(struct json_writer *json, const char *name, const char *text)
{
    if (text)
        json_bytes(json, name, text, strlen(text));
    else
        json_null(json, name);
}
