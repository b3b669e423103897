#include "client/cli/commands/batch_input.h"

#include "client/cli/commands/doubts.h"
#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/text/json_reader.h"
#include "core/text/saved.h"
#include "core/text/units.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* JSON needs up to six bytes for one. READ_BYTES also leaves room for the key, and for other members. */
enum { READ_BYTES = 64 << 10, JSON_ESCAPE_BYTES = 6 };
/* More zero bytes in a row are not a list. */
enum { EMPTY_COUNT_MAX = 64 << 10 };

static const char NO_OBJECT[] = "expected one JSON object on each line, as jq -c prints them";

/* ---------------------------------------------------------------- JSON */

static int base64_digit(char letter)
{
    if (letter >= 'A' && letter <= 'Z')
        return letter - 'A';
    if (letter >= 'a' && letter <= 'z')
        return letter - 'a' + 26;
    if (letter >= '0' && letter <= '9')
        return letter - '0' + 52;
    if (letter == '+')
        return 62;
    return letter == '/' ? 63 : -1;
}

/* Decode in place (RFC 4648, with padding). */
static bool base64_decode(char *text, size_t *bytes)
{
    size_t digit_count = *bytes;
    for (unsigned i = 0; i < 2 && digit_count > 0 && text[digit_count - 1] == '='; i++)
        digit_count--;
    if (*bytes % 4 != 0)
        return false;
    uint32_t bits = 0;
    *bytes = 0;
    for (size_t i = 0; i < digit_count; i++) {
        const int digit = base64_digit(text[i]);
        if (digit < 0)
            return false;
        bits = bits << 6 | (uint32_t)digit;
        if (i % 4 != 0)
            text[(*bytes)++] = (char)(bits >> (6 - 2 * (i % 4)));
    }
    return true;
}

/* Decode a member of `line` in place. */
static bool decode_string(char *line, const struct json_field *field, bool is_base64, struct slice *to)
{
    char *text = line + (field->text - line);
    size_t bytes;
    if (to->at || field->kind != JSON_STRING || !json_unescape(field, text, &bytes) ||
        (is_base64 && !base64_decode(text, &bytes)))
        return false;
    *to = slice_borrow(text, bytes);
    return true;
}

static bool take_ttl(const struct json_field *field, struct input_item *item)
{
    char text[UNITS_TEXT_BYTES];
    uint64_t ttl_ns;
    if (item->ttl_ms > 0)
        return false;
    if (json_name_is(field, "ttl_ms"))
        return json_get_count(field, &item->ttl_ms) && item->ttl_ms > 0;
    if (!json_get_string(field, text, sizeof text) || units_parse_duration(text, &ttl_ns) != AREG_OK || ttl_ns == 0)
        return false;
    item->ttl_ms = (ttl_ns - 1) / MS + 1;
    return true;
}

static bool take_base(const struct json_field *field, struct input_item *item)
{
    char text[AREG_TAG_TEXT_BYTES];
    if (item->has_base || !json_get_string(field, text, sizeof text) || areg_tag_parse(text, &item->base) != AREG_OK)
        return false;
    item->has_base = true;
    return true;
}

/* The members of areg's own output, and those that another of the three commands takes. */
static bool is_known(const struct json_field *field)
{
    static const char *const names[] = {"v",   "tag",    "bytes",        "error", "message", "event",          "value",
                                        "ttl", "ttl_ms", "value_base64", "base",  "op",      "message_base64", NULL};
    for (const char *const *name = names; *name; name++)
        if (json_name_is(field, *name))
            return true;
    return false;
}

/* The functions from here on return what is wrong, or NULL. */
static const char *parse_member(const struct batch_input *input, char *line, const struct json_field *field,
                                struct input_item *item)
{
    const bool is_key_base64 = json_name_is(field, "key_base64");
    const bool is_value_base64 = json_name_is(field, "value_base64");
    if (is_key_base64 || json_name_is(field, "key"))
        return decode_string(line, field, is_key_base64, &item->key)
                   ? NULL
                   : "the key must be one valid string, in \"key\" or \"key_base64\"";
    if (input->has_values && (is_value_base64 || json_name_is(field, "value")))
        return decode_string(line, field, is_value_base64, &item->value)
                   ? NULL
                   : "the value must be one valid string, in \"value\" or \"value_base64\"";
    if (field->kind == JSON_NULL)
        return NULL;
    /* In another form, these may be the application's own fields, which release 0.2.0 ignored. */
    const bool is_ttl = input->has_values && (json_name_is(field, "ttl") || json_name_is(field, "ttl_ms"));
    const bool is_base = input->has_bases && json_name_is(field, "base");
    const bool is_understood = is_ttl ? take_ttl(field, item) : is_base ? take_base(field, item) : is_known(field);
    if (!is_understood && item->unknown_count < INPUT_UNKNOWN_COUNT_MAX)
        item->unknown[item->unknown_count++] = slice_borrow(field->name, field->name_bytes);
    return NULL;
}

static const char *parse_json(const struct batch_input *input, char *line, size_t line_bytes, struct input_item *item)
{
    struct json_reader reader = json_reader_on(line, line_bytes);
    for (struct json_field field; json_next(&reader, &field);) {
        const char *problem = parse_member(input, line, &field, item);
        if (problem)
            return problem;
    }
    if (reader.failed)
        return NO_OBJECT;
    if (!item->key.at)
        return "\"key\" is missing";
    return input->has_values && !item->value.at ? "\"value\" is missing" : NULL;
}

/* ---------------------------------------------------------------- items */

static const char *parse_plain(const struct batch_input *input, const char *text, size_t bytes, struct input_item *item)
{
    item->key = slice_borrow(text, bytes);
    if (!input->has_values)
        return NULL;
    const char *key_end = memchr(text, input->format == INPUT_ZEROS ? 0 : '\t', bytes);
    if (!key_end)
        return input->format == INPUT_ZEROS ? "the key has no value" : "expected KEY, a tab, and VALUE";
    item->key.bytes = (size_t)(key_end - text);
    item->value = slice_borrow(key_end + 1, bytes - item->key.bytes - 1);
    return NULL;
}

/* In JSON, a carriage return is white space. After the object, it also ends the line. */
static const char *find_json_end(const struct batch_input *input)
{
    const char *begin = input->text + input->begin_bytes;
    const char *at = input->text + input->scanned_bytes;
    for (const char *end = input->text + input->end_bytes; at < end; at++)
        if (*at == '\n' || (*at == '\r' && at > begin && at[-1] == '}'))
            return at;
    return NULL;
}

/* Move `scanned_bytes` to the byte that ends the next item. False: that byte has not been read. */
static bool scan(struct batch_input *input)
{
    const bool has_zeros = input->format == INPUT_ZEROS;
    while (input->scanned_bytes < input->end_bytes) {
        const char *end = input->format == INPUT_JSON ? find_json_end(input)
                                                      : memchr(input->text + input->scanned_bytes, has_zeros ? 0 : '\n',
                                                               input->end_bytes - input->scanned_bytes);
        if (!end)
            break;
        input->scanned_bytes = (size_t)(end - input->text);
        if (!has_zeros || !input->has_values || input->has_key_end)
            return true;
        input->has_key_end = true;
        input->scanned_bytes++;
    }
    input->scanned_bytes = input->end_bytes;
    return false;
}

/* The bytes at the beginning of a line that cannot be a part of an item. */
static size_t blank_bytes(const struct batch_input *input, const char *text, size_t bytes)
{
    if (input->format == INPUT_ZEROS || (input->format == INPUT_LINES && !input->has_values))
        return 0;
    size_t count = saved_mark_bytes(text, bytes);
    const bool is_json = input->format == INPUT_JSON;
    while (count < bytes && (text[count] == ' ' || text[count] == '\r' || (is_json && text[count] == '\t')))
        count++;
    return is_json || count == bytes ? count : 0;
}

static bool is_utf16(const struct batch_input *input, const char *text, size_t bytes)
{
    return input->format == INPUT_JSON ? saved_has_utf16_mark(text, bytes)
                                       : input->format == INPUT_LINES && saved_is_utf16(text, bytes);
}

static const char *parse_item(const struct batch_input *input, char *text, size_t bytes, struct input_item *item)
{
    if (input->item_count == 1 && is_utf16(input, text, bytes))
        return "the input is in UTF-16; " UTF16_REMEDY;
    if (!item->is_ended && input->format == INPUT_ZEROS)
        return "the input ends without a zero byte";
    return input->format == INPUT_JSON ? parse_json(input, text, bytes, item) : parse_plain(input, text, bytes, item);
}

enum areg_error batch_input_take(struct batch_input *input, struct input_item *item, const char **why)
{
    for (;;) {
        *item = (struct input_item){.is_ended = scan(input)};
        if (!item->is_ended && (!input->is_at_end || input->begin_bytes == input->end_bytes))
            return AREG_ENOTFOUND;
        char *text = input->text + input->begin_bytes;
        const size_t bytes = input->scanned_bytes - input->begin_bytes;
        input->item_count += bytes > 0 || !input->follows_return; /* CRLF ends one line */
        input->follows_return = item->is_ended && text[bytes] == '\r';
        input->begin_bytes = input->scanned_bytes += item->is_ended;
        input->has_key_end = false;
        const size_t skipped_bytes = blank_bytes(input, text, bytes);
        input->empty_count = skipped_bytes == bytes ? input->empty_count + 1 : 0;
        if (skipped_bytes < bytes)
            *why = parse_item(input, text + skipped_bytes, bytes - skipped_bytes, item);
        else if (input->format == INPUT_ZEROS && input->empty_count > EMPTY_COUNT_MAX)
            *why = "expected keys, and there are only zero bytes";
        else
            continue;
        return *why ? AREG_EINVAL : AREG_OK;
    }
}

/* ---------------------------------------------------------------- reading */

bool batch_input_is_ready(const struct batch_input *input)
{
    return poll(&(struct pollfd){.fd = input->descriptor, .events = POLLIN}, 1, 0) > 0;
}

/* Whether the long beginning of an item, which fills `text`, is wrong whatever follows. */
static enum areg_error check_begin(const struct batch_input *input, const char **why)
{
    const size_t skipped_bytes = blank_bytes(input, input->text, input->end_bytes);
    const char key_end = input->format == INPUT_ZEROS ? 0 : '\t';
    if (input->format == INPUT_JSON) {
        *why = NO_OBJECT;
        return skipped_bytes < input->end_bytes && input->text[skipped_bytes] == '{' ? AREG_OK : AREG_EINVAL;
    }
    if (input->has_values && memchr(input->text, key_end, AREG_KEY_BYTES_MAX + 1))
        return AREG_OK;
    *why = memchr(input->text, '\r', AREG_KEY_BYTES_MAX + 1)
               ? "a key must have 1..1024 bytes; if carriage returns end the lines, convert them: tr '\\r' '\\n'"
               : "a key must have 1..1024 bytes";
    return AREG_EINVAL;
}

static enum areg_error make_room(struct batch_input *input, const char **why)
{
    if (input->begin_bytes > 0) {
        memmove(input->text, input->text + input->begin_bytes, input->end_bytes - input->begin_bytes);
        input->scanned_bytes -= input->begin_bytes;
        input->end_bytes -= input->begin_bytes;
        input->begin_bytes = 0;
    }
    if (input->end_bytes < input->room_bytes)
        return AREG_OK;
    if (input->room_bytes > 0 && check_begin(input, why) != AREG_OK)
        return AREG_EINVAL;
    const size_t room_bytes_max =
        READ_BYTES + (size_t)AREG_VALUE_BYTES_MAX * (input->format == INPUT_JSON ? JSON_ESCAPE_BYTES : 1);
    if (input->room_bytes == room_bytes_max) {
        *why = "too long: a key has up to 1024 bytes, and a value up to 16 MiB";
        return AREG_ETOOBIG;
    }
    const size_t room_bytes = u64_min(u64_max(2 * input->room_bytes, READ_BYTES), room_bytes_max);
    char *larger = realloc(input->text, room_bytes);
    if (!larger) {
        *why = areg_strerror(AREG_ENOMEM);
        return AREG_ENOMEM;
    }
    input->text = larger;
    input->room_bytes = room_bytes;
    return AREG_OK;
}

enum areg_error batch_input_read(struct batch_input *input, const char **why)
{
    const enum areg_error error = make_room(input, why);
    if (error)
        return error;
    const ssize_t bytes = read(input->descriptor, input->text + input->end_bytes, input->room_bytes - input->end_bytes);
    if (bytes < 0 && errno != EINTR) {
        *why = "stdin cannot be read";
        return AREG_EIO;
    }
    input->is_at_end = bytes == 0;
    input->end_bytes += bytes > 0 ? (size_t)bytes : 0;
    return AREG_OK;
}

void batch_input_fini(struct batch_input *input)
{
    free(input->text);
}
