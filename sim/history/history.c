#include "sim/history/history.h"

#include "core/base/check.h"
#include "core/cluster/floor.h"
#include "core/text/json_reader.h"
#include "core/text/json_writer.h"

#include <ctype.h>
#include <inttypes.h>
#include <string.h>

static const char *const kind_names[] = {
    [HISTORY_READ] = "read", [HISTORY_WRITE] = "write", [HISTORY_DELETE] = "delete"};
static const char *const status_names[] = {[HISTORY_OK] = "ok", [HISTORY_FAIL] = "fail", [HISTORY_INFO] = "info"};

bool history_is_floor(struct tag version)
{
    return tag_is_floor(version) && version.z % FLOOR_STEP_Z == 0 && (version.z == 0 || version.z >= FLOOR_Z_MIN);
}

const char *history_kind_name(enum history_kind kind)
{
    return kind_names[kind];
}

const char *history_status_name(enum history_status status)
{
    return status_names[status];
}

const char *history_print_version(struct tag version, char text[HISTORY_VERSION_BYTES])
{
    snprintf(text, HISTORY_VERSION_BYTES, "%" PRIu64 ".%" PRIx64, version.z, version.w);
    return text;
}

/* 1..16 hexadecimal digits, and nothing else. */
static bool parse_hex(const char *text, size_t text_bytes, uint64_t *number)
{
    if (text_bytes < 1 || text_bytes > 16)
        return false;
    uint64_t parsed = 0;
    for (size_t i = 0; i < text_bytes; i++) {
        const unsigned char digit = (unsigned char)text[i];
        if (!isxdigit(digit))
            return false;
        parsed = parsed << 4 | (uint64_t)(isdigit(digit) ? digit - '0' : tolower(digit) - 'a' + 10);
    }
    *number = parsed;
    return true;
}

static bool parse_version(const struct json_field *field, struct tag *version)
{
    const char *dot = memchr(field->text, '.', field->text_bytes);
    if (!dot || field->text + strspn(field->text, "0123456789") != dot)
        return false;
    const struct json_field z = {.kind = JSON_NUMBER, .text = field->text, .text_bytes = (size_t)(dot - field->text)};
    return json_get_count(&z, &version->z) && parse_hex(dot + 1, field->text_bytes - z.text_bytes - 1, &version->w);
}

static bool parse_optional_version(const struct json_field *field, bool *is_given, struct tag *version)
{
    *is_given = field->kind == JSON_STRING;
    return field->kind == JSON_NULL || (*is_given && parse_version(field, version));
}

static bool parse_clock_id(const struct json_field *field, uint64_t *clock_id)
{
    return field->kind == JSON_STRING && parse_hex(field->text, field->text_bytes, clock_id) && *clock_id != 0;
}

/* The index of the field's string in `names`, or -1. */
static int find_name(const struct json_field *field, const char *const *names, unsigned name_count)
{
    for (unsigned i = 0; field->kind == JSON_STRING && i < name_count; i++)
        if (strlen(names[i]) == field->text_bytes && memcmp(names[i], field->text, field->text_bytes) == 0)
            return (int)i;
    return -1;
}

/* The fields of a line, in the order of `field_names`. The versions are optional. */
enum seen {
    SEEN_CLIENT = 1 << 0,
    SEEN_OP = 1 << 1,
    SEEN_KEY = 1 << 2,
    SEEN_VALUE_HASH = 1 << 3,
    SEEN_VERSION = 1 << 4,
    SEEN_START = 1 << 5,
    SEEN_END = 1 << 6,
    SEEN_STATUS = 1 << 7,
    SEEN_BASE = 1 << 8,
    SEEN_FOUND = 1 << 9,
    SEEN_TXN = 1 << 10,
    SEEN_CLOCK = 1 << 11,
    SEEN_REQUIRED = ((1 << 8) - 1) & ~SEEN_VERSION,
};

static const char *const field_names[] = {"client",  "op",       "key",    "value_hash",
                                          "version", "start_ns", "end_ns", "status"};

/* Parse one field; returns false if its value is invalid. `seen` receives the field's bit, or 0 if unknown. */
static bool parse_field(const struct json_field *field, struct history_op *op, char *key, size_t *key_bytes,
                        unsigned *seen)
{
    *seen = 0;
    if (json_name_is(field, "client")) {
        *seen = SEEN_CLIENT;
        return json_get_count(field, &op->client);
    }
    if (json_name_is(field, "txn")) {
        *seen = SEEN_TXN;
        return field->kind == JSON_NULL || (json_get_count(field, &op->txn) && op->txn > 0);
    }
    if (json_name_is(field, "op")) {
        *seen = SEEN_OP;
        const int kind = find_name(field, kind_names, sizeof kind_names / sizeof kind_names[0]);
        op->kind = kind < 0 ? HISTORY_READ : (enum history_kind)kind;
        return kind >= 0;
    }
    if (json_name_is(field, "key")) {
        *seen = SEEN_KEY;
        return field->kind == JSON_STRING && json_unescape(field, key, key_bytes) && *key_bytes > 0;
    }
    if (json_name_is(field, "value_hash")) {
        *seen = SEEN_VALUE_HASH;
        op->has_value = field->kind == JSON_STRING;
        return field->kind == JSON_NULL ||
               (op->has_value && parse_hex(field->text, field->text_bytes, &op->value_hash));
    }
    if (json_name_is(field, "version")) {
        *seen = SEEN_VERSION;
        return parse_optional_version(field, &op->has_version, &op->version);
    }
    if (json_name_is(field, "cas_base")) {
        *seen = SEEN_BASE;
        return parse_optional_version(field, &op->has_base, &op->base);
    }
    if (json_name_is(field, "cas_found")) {
        *seen = SEEN_FOUND;
        return parse_optional_version(field, &op->is_refused, &op->version);
    }
    if (json_name_is(field, "clock_id")) {
        *seen = SEEN_CLOCK;
        return field->kind == JSON_NULL || parse_clock_id(field, &op->clock_id);
    }
    if (json_name_is(field, "start_ns")) {
        *seen = SEEN_START;
        return json_get_count(field, &op->start_ns) && op->start_ns < UINT64_MAX;
    }
    if (json_name_is(field, "end_ns")) {
        *seen = SEEN_END;
        op->end_ns = UINT64_MAX;
        return field->kind == JSON_NULL || (json_get_count(field, &op->end_ns) && op->end_ns < UINT64_MAX);
    }
    if (json_name_is(field, "status")) {
        *seen = SEEN_STATUS;
        const int status = find_name(field, status_names, sizeof status_names / sizeof status_names[0]);
        op->status = status < 0 ? HISTORY_OK : (enum history_status)status;
        return status >= 0;
    }
    return true;
}

/* An error message if the fields contradict each other, otherwise NULL. */
static const char *problem_of(const struct history_op *op)
{
    if (op->end_ns < op->start_ns)
        return "\"end_ns\" is smaller than \"start_ns\"";
    if (op->status == HISTORY_INFO && op->end_ns != UINT64_MAX)
        return "\"end_ns\" must be null if \"status\" is \"info\"";
    if (op->status == HISTORY_OK && op->end_ns == UINT64_MAX)
        return "\"end_ns\" must be a number if \"status\" is \"ok\"";
    if (op->kind == HISTORY_WRITE && !op->has_value)
        return "\"value_hash\" must not be null for a write";
    if (op->kind == HISTORY_DELETE && op->has_value)
        return "\"value_hash\" must be null for a delete";
    if (op->clock_id && (op->end_ns == UINT64_MAX ? op->start_ns : op->end_ns) > HISTORY_CLOCK_NS_MAX)
        return "times must be below 2^62 if there is a \"clock_id\"";
    if (op->has_base && op->kind == HISTORY_READ)
        return "\"cas_base\" must be null for a read";
    if (op->is_refused && (!op->has_base || op->status != HISTORY_FAIL || op->has_version))
        return "\"cas_found\" needs \"cas_base\", the status \"fail\", and a null \"version\"";
    return NULL;
}

enum areg_error history_parse(const char *line, size_t line_bytes, struct history_op *op, char *key, size_t *key_bytes,
                              char why[HISTORY_WHY_BYTES])
{
    *op = (struct history_op){0};
    *key_bytes = 0;
    if (line_bytes >= HISTORY_LINE_BYTES_MAX) {
        snprintf(why, HISTORY_WHY_BYTES, "the line is too long");
        return AREG_EINVAL;
    }
    struct json_reader reader = json_reader_on(line, line_bytes);
    struct json_field field;
    unsigned all_seen = 0;
    while (json_next(&reader, &field)) {
        unsigned seen;
        if (!parse_field(&field, op, key, key_bytes, &seen) || (all_seen & seen)) {
            snprintf(why, HISTORY_WHY_BYTES, "invalid or repeated field \"%.*s\"",
                     (int)(field.name_bytes < 40 ? field.name_bytes : 40), field.name);
            return AREG_EINVAL;
        }
        all_seen |= seen;
    }
    const unsigned missing = SEEN_REQUIRED & ~all_seen;
    const char *problem = reader.failed ? "the line is not a valid JSON object"
                          : missing     ? "missing field"
                                        : problem_of(op);
    if (!problem)
        return AREG_OK;
    const bool names_field = !reader.failed && missing;
    snprintf(why, HISTORY_WHY_BYTES, names_field ? "%s \"%s\"" : "%s", problem,
             names_field ? field_names[__builtin_ctz(missing)] : "");
    return AREG_EINVAL;
}

/* ---------------------------------------------------------------- readings of other clocks */

/* Fields that are missing keep their values. */
static bool parse_reading(const char *object, size_t object_bytes, struct history_reading *reading)
{
    struct json_reader reader = json_reader_on(object, object_bytes);
    struct json_field field;
    bool is_valid = true;
    while (is_valid && json_next(&reader, &field)) {
        uint64_t *ns = json_name_is(&field, "now_ns")        ? &reading->now_ns
                       : json_name_is(&field, "asked_ns")    ? &reading->asked_ns
                       : json_name_is(&field, "answered_ns") ? &reading->answered_ns
                                                             : NULL;
        if (ns)
            is_valid = json_get_count(&field, ns);
        else if (json_name_is(&field, "clock_id"))
            is_valid = parse_clock_id(&field, &reading->clock_id);
    }
    return is_valid && !reader.failed && reading->clock_id != 0 && reading->now_ns <= HISTORY_CLOCK_NS_MAX &&
           reading->asked_ns <= reading->answered_ns && reading->answered_ns <= HISTORY_CLOCK_NS_MAX;
}

bool history_parse_clock(const char *object, struct history_reading *reading)
{
    struct history_reading parsed = {.now_ns = UINT64_MAX};
    if (!parse_reading(object, strlen(object), &parsed))
        return false;
    reading->clock_id = parsed.clock_id;
    reading->now_ns = parsed.now_ns;
    return true;
}

enum areg_error history_parse_readings(const char *line, const struct history_op *op, struct history_readings *readings,
                                       char why[HISTORY_WHY_BYTES])
{
    struct json_field field;
    readings->count = 0;
    /* Few lines have readings, and the first search is much faster than the second. */
    if (!strstr(line, "\"clock_readings\"") || !json_find(line, "clock_readings", &field) || field.kind == JSON_NULL)
        return AREG_OK;
    struct json_reader reader = json_reader_on(field.text, field.text_bytes);
    bool is_valid = op->clock_id != 0 && field.kind == JSON_NESTED;
    while (is_valid && json_next_element(&reader, &field)) {
        struct history_reading reading = {0, UINT64_MAX, UINT64_MAX, UINT64_MAX};
        is_valid = readings->count < HISTORY_READINGS_MAX && field.kind == JSON_NESTED &&
                   parse_reading(field.text, field.text_bytes, &reading);
        if (is_valid)
            readings->at[readings->count++] = reading;
    }
    if (is_valid && !reader.failed)
        return AREG_OK;
    snprintf(
        why, HISTORY_WHY_BYTES,
        "\"clock_readings\" needs \"clock_id\", and up to %d objects with clock_id, now_ns, asked_ns <= answered_ns",
        HISTORY_READINGS_MAX);
    return AREG_EINVAL;
}

/* ---------------------------------------------------------------- printing */

static void print_readings(struct json_writer *json, const struct history_readings *readings)
{
    json_begin_array(json, "clock_readings");
    for (unsigned i = 0; i < readings->count; i++) {
        const struct history_reading *reading = &readings->at[i];
        json_begin_object(json, NULL);
        json_hex(json, "clock_id", reading->clock_id);
        json_uint(json, "now_ns", reading->now_ns);
        json_uint(json, "asked_ns", reading->asked_ns);
        json_uint(json, "answered_ns", reading->answered_ns);
        json_end_object(json);
    }
    json_end_array(json);
}

/* `readings` may be NULL. */
static void print_members(struct json_writer *json, const struct history_op *op, const char *key, size_t key_bytes,
                          const struct history_readings *readings)
{
    char version[HISTORY_VERSION_BYTES];
    const bool has_readings = readings && readings->count > 0;
    CHECK(problem_of(op) == NULL && (op->clock_id || !has_readings));
    json_uint(json, "client", op->client);
    if (op->txn)
        json_uint(json, "txn", op->txn);
    json_string(json, "op", kind_names[op->kind]);
    json_substring(json, "key", key, key_bytes);
    if (op->has_value)
        json_hex(json, "value_hash", op->value_hash);
    else
        json_null(json, "value_hash");
    json_string(json, "version", op->has_version ? history_print_version(op->version, version) : NULL);
    if (op->has_base)
        json_string(json, "cas_base", history_print_version(op->base, version));
    if (op->is_refused)
        json_string(json, "cas_found", history_print_version(op->version, version));
    if (op->clock_id)
        json_hex(json, "clock_id", op->clock_id);
    if (has_readings)
        print_readings(json, readings);
    json_uint(json, "start_ns", op->start_ns);
    if (op->end_ns != UINT64_MAX)
        json_uint(json, "end_ns", op->end_ns);
    else
        json_null(json, "end_ns");
    json_string(json, "status", status_names[op->status]);
}

void history_print_member(struct json_writer *json, const char *name, const struct history_op *op, const char *key,
                          size_t key_bytes)
{
    json_begin_object(json, name);
    print_members(json, op, key, key_bytes, NULL);
    json_end_object(json);
}

void history_print_with_readings(FILE *to, const struct history_op *op, const char *key, size_t key_bytes,
                                 const struct history_readings *readings)
{
    struct json_writer json = json_writer_on(to);
    json_begin_object(&json, NULL);
    print_members(&json, op, key, key_bytes, readings);
    json_end_document(&json);
}

void history_print(FILE *to, const struct history_op *op, const char *key, size_t key_bytes)
{
    history_print_with_readings(to, op, key, key_bytes, NULL);
}
