#include "client/cli/commands/batch_input.h"

#include "core/minmax.h"
#include "core/text/json_reader.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* JSON needs up to six bytes for one. READ_BYTES also leaves room for the key, and for other members. */
enum { READ_BYTES = 64 << 10, JSON_ESCAPE_BYTES = 6 };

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

/* This function and the next one return what is wrong, or NULL. */
static const char *parse_json(const struct batch_input *input, char *line, size_t line_bytes, struct input_item *item)
{
    struct json_reader reader = json_reader_on(line, line_bytes);
    for (struct json_field field; json_next(&reader, &field);) {
        const bool is_key_base64 = json_name_is(&field, "key_base64");
        const bool is_value_base64 = json_name_is(&field, "value_base64");
        if ((is_key_base64 || json_name_is(&field, "key")) && !decode_string(line, &field, is_key_base64, &item->key))
            return "the key must be one valid string, in \"key\" or \"key_base64\"";
        if (input->has_values && (is_value_base64 || json_name_is(&field, "value")) &&
            !decode_string(line, &field, is_value_base64, &item->value))
            return "the value must be one valid string, in \"value\" or \"value_base64\"";
    }
    if (reader.failed)
        return "expected one JSON object";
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

/* Move `scanned_bytes` to the byte that ends the next item. False: that byte has not been read. */
static bool scan(struct batch_input *input)
{
    const bool has_zeros = input->format == INPUT_ZEROS;
    while (input->scanned_bytes < input->end_bytes) {
        const char *end =
            memchr(input->text + input->scanned_bytes, has_zeros ? 0 : '\n', input->end_bytes - input->scanned_bytes);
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

enum areg_error batch_input_take(struct batch_input *input, struct input_item *item, const char **why)
{
    *item = (struct input_item){0};
    for (;;) {
        const bool is_ended = scan(input);
        if (!is_ended && (!input->is_at_end || input->begin_bytes == input->end_bytes))
            return AREG_ENOTFOUND;
        char *text = input->text + input->begin_bytes;
        const size_t bytes = input->scanned_bytes - input->begin_bytes;
        input->begin_bytes = input->scanned_bytes += is_ended;
        input->has_key_end = false;
        input->item_count++;
        if (bytes == 0)
            continue;
        if (!is_ended && input->format == INPUT_ZEROS)
            *why = "the input ends without a zero byte";
        else if (input->format == INPUT_JSON)
            *why = parse_json(input, text, bytes, item);
        else
            *why = parse_plain(input, text, bytes, item);
        return *why ? AREG_EINVAL : AREG_OK;
    }
}

/* ---------------------------------------------------------------- reading */

bool batch_input_is_ready(const struct batch_input *input)
{
    return poll(&(struct pollfd){.fd = input->descriptor, .events = POLLIN}, 1, 0) > 0;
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
