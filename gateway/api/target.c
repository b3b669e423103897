#include "gateway/api/target.h"

#include "core/base/time_units.h"
#include "core/cluster/config.h"
#include "core/text/append.h"
#include "core/text/units.h"
#include "gateway/s3/protocol/encoding.h"

#include <errno.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdlib.h>

enum { WAIT_MS_MAX = 600000, PARAMETER_COUNT_MAX = 16 };

/* By the bits of enum method. */
static const char *const METHOD_NAMES[] = {"GET", "POST", "PUT", "DELETE", NULL};

struct method_names method_names_of(unsigned methods)
{
    struct method_names names = {""};
    for (unsigned i = 0; METHOD_NAMES[i]; i++)
        if (methods >> i & 1)
            text_append(names.text, sizeof names.text, "%s%s", names.text[0] ? ", " : "", METHOD_NAMES[i]);
    return names;
}

static unsigned method_of(const char *name)
{
    for (unsigned i = 0; METHOD_NAMES[i]; i++)
        if (text_is(name, METHOD_NAMES[i]))
            return 1U << i;
    return 0;
}

static bool takes(const struct route *route, const char *name)
{
    return names_have(route->required, name) || names_have(route->optional, name);
}

/* ---------------------------------------------------------------- values */

static uint64_t read_count(struct fields *fields, const char *name, const char *text)
{
    uint64_t count = 0;
    if (units_parse_count(text, &count) != AREG_OK)
        fields_fail(fields, AREG_EINVAL, "%s takes whole numbers from 0 on, not \"%.64s\"", name, text);
    return count;
}

static bool read_switch(struct fields *fields, const char *name, const char *text)
{
    const bool is_true = strcmp(text, "true") == 0;
    if (!is_true && strcmp(text, "false") != 0)
        fields_fail(fields, AREG_EINVAL, "%s is true or false, not \"%.64s\"", name, text);
    return is_true;
}

static int64_t read_delta(struct fields *fields, const char *text)
{
    char *end;
    errno = 0;
    const int64_t delta = strtoll(text, &end, 10);
    if (errno || end == text || *end)
        fields_fail(fields, AREG_EINVAL, "delta is a whole number of 64 bits, not \"%.64s\"", text);
    return delta;
}

static void read_base(struct fields *fields, const char *name, struct slice value, struct target *target)
{
    char text[AREG_TAG_TEXT_BYTES];
    if (value.bytes >= 2 && value.at[0] == '"' && value.at[value.bytes - 1] == '"')
        value = slice_borrow(value.at + 1, value.bytes - 2);
    if (!text_copy(text, sizeof text, value) || areg_tag_parse(text, &target->base) != AREG_OK)
        fields_fail(fields, AREG_EINVAL, "%s is one tag from an earlier reply, like 12.29ffdc16d4000000", name);
    target->has_base = true;
}

static void read_tags(struct fields *fields, const char *list, struct target *target)
{
    if (list[0] && (list[0] == ',' || strstr(list, ",,") || list[strlen(list) - 1] == ','))
        fields_fail(fields, AREG_EINVAL, "tags takes numbers with one comma between them, like 1,2");
    for (struct slice item; !fields->error && list_next(&list, ',', &item);) {
        char text[32];
        if (target->tag_count == AREG_LOG_TAGS_MAX)
            fields_fail(fields, AREG_ETOOBIG, "a record can have at most %u tags", AREG_LOG_TAGS_MAX);
        else
            target->tags[target->tag_count++] =
                read_count(fields, "tags", text_copy(text, sizeof text, item) ? text : (const char *)item.at);
    }
}

/* ---------------------------------------------------------------- parameters */

static const struct number {
    const char *name;
    size_t field;
    bool is_time;
    uint64_t min;
    uint64_t max;
    const char *max_text;
} NUMBERS[] = {
    {"timeout", offsetof(struct target, timeout_ms), true, 1, WAIT_MS_MAX, "10 minutes"},
    {"wait", offsetof(struct target, wait_ms), true, 0, WAIT_MS_MAX, "10 minutes"},
    {"lease", offsetof(struct target, lease_ms), true, 1, LEASE_MS_MAX, "49 days"},
    {"delay", offsetof(struct target, delay_ms), true, 0, LEASE_MS_MAX, "49 days"},
    {"ttl", offsetof(struct target, ttl_ms), true, 1, UINT64_MAX, NULL},
    {"token", offsetof(struct target, token), false, 0, UINT64_MAX, NULL},
    {"id", offsetof(struct target, id), false, 0, UINT64_MAX, NULL},
    {"from", offsetof(struct target, position), false, 0, UINT64_MAX, NULL},
    {"before", offsetof(struct target, position), false, 0, UINT64_MAX, NULL},
    {"after", offsetof(struct target, after), false, 0, UINT64_MAX, NULL},
    {"tag", offsetof(struct target, tag), false, 0, UINT64_MAX, NULL},
    {"limit", offsetof(struct target, limit), false, 1, PAGE_COUNT_MAX, "1000"},
    {"partitions", offsetof(struct target, partition_count), false, 0, AREG_PARTITION_COUNT_MAX, "64"},
    {"max_attempts", offsetof(struct target, attempt_max), false, 0, UINT32_MAX, "4294967295"},
};

static void read_number(struct fields *fields, const char *name, const char *text, struct target *target)
{
    const struct number *number = NUMBERS;
    while (!text_is(name, number->name))
        number++;
    uint64_t *value = (void *)((char *)target + number->field);
    if (!number->is_time)
        *value = read_count(fields, name, text);
    else if (!time_parse_ms(text, value))
        fields_fail(fields, AREG_EINVAL, "%s is a time with a unit, like 30s, not \"%.64s\"", name, text);
    if (*value < number->min)
        fields_fail(fields, AREG_EINVAL, "%s must be above 0; leave it out for the default", name);
    if (*value > number->max)
        fields_fail(fields, AREG_ETOOBIG, "%s can be at most %s", name, number->max_text);
    target->has_after |= value == &target->after;
}

static void read_text(struct fields *fields, const char *name, struct slice value, struct target *target)
{
    const char *text = (const char *)value.at;
    if (strlen(text) != value.bytes)
        fields_fail(fields, AREG_EINVAL, "%s must not have the byte 0", name);
    else if (text_is(name, "pool"))
        target->pool = text;
    else if (text_is(name, "name"))
        target->name = text;
    else if (text_is(name, "access_key"))
        target->access_key = text;
    else if (text_is(name, "values"))
        target->wants_values = read_switch(fields, name, text);
    else if (text_is(name, "long"))
        target->is_long = read_switch(fields, name, text);
    else if (text_is(name, "delta"))
        target->delta = read_delta(fields, text);
    else if (text_is(name, "tags"))
        read_tags(fields, text, target);
    else if (text_is(name, "tag") && names_have(target->route->required, name)) /* of a lease, not of a record */
        read_base(fields, name, value, target);
    else
        read_number(fields, name, text, target);
}

/* NULL: the parameter is a text. */
static struct slice *place_of_bytes(struct target *target, const char *name)
{
    if (text_is(name, "key") || text_is(name, "prefix"))
        return &target->key;
    if (text_is(name, "after") && target->route->kind == AREG_CALL_SCAN)
        return &target->after_key;
    return text_is(name, "order_key") ? &target->order_key : NULL;
}

struct given {
    unsigned count;
    const char *names[PARAMETER_COUNT_MAX];
};

static bool is_given(const struct given *given, struct slice name)
{
    for (unsigned i = 0; i < given->count; i++)
        if (slice_equal(slice_of_text(given->names[i]), name))
            return true;
    return false;
}

static void read_parameter(struct fields *fields, const char *name, struct slice value, struct target *target,
                           struct given *given)
{
    const struct route *route = target->route;
    struct slice *place = place_of_bytes(target, name);
    if (!takes(route, name))
        fields_fail(fields, AREG_EINVAL, "%s has no parameter \"%.64s\"; its parameters are: %s%s%s", route->path, name,
                    route->required, route->required[0] ? " " : "", route->optional[0] ? route->optional : "none");
    else if (is_given(given, slice_of_text(name)))
        fields_fail(fields, AREG_EINVAL, "%s is given twice", name);
    else if (place && place->at)
        fields_fail(fields, AREG_EINVAL, "give either a key or a prefix");
    else if (place && value.bytes > AREG_KEY_BYTES_MAX)
        fields_fail(fields, AREG_ETOOBIG, "%s can have at most 1,024 bytes", name);
    if (fields->error)
        return;
    given->names[given->count++] = name;
    if (place)
        *place = value;
    else
        read_text(fields, name, value, target);
}

/* ---------------------------------------------------------------- the URI */

/* In place. Unlike uri_decode(), it allows the byte 0. `plus` is what a plus sign stands for. */
static struct slice decode(struct fields *fields, char *text, char plus)
{
    char *to = text;
    for (const char *from = text; *from; from++, to++) {
        if (*from != '%') {
            *to = (char)(*from == '+' ? plus : *from);
        } else if (from[1] && from[2] && hex_decode(slice_borrow(from + 1, 2), to, 1)) {
            from += 2;
        } else {
            fields_fail(fields, AREG_EINVAL, "the URL has a malformed escape; write %% as %%25");
            break;
        }
    }
    *to = 0;
    return slice_borrow(text, (size_t)(to - text));
}

/* NULL: the route has nothing behind its path. */
static const char *tail_parameter(const struct route *route)
{
    if (takes(route, "key"))
        return "key";
    return takes(route, "name") ? "name" : NULL;
}

static void find_route(struct fields *fields, const char *method, const char *path, struct target *target)
{
    const unsigned wanted = method_of(method);
    unsigned methods = 0;
    for (const struct route *route = ROUTES; route->name; route++) {
        const size_t bytes = strlen(route->path);
        if (strncmp(path, route->path, bytes) != 0 || (path[bytes] && (path[bytes] != '/' || !tail_parameter(route))))
            continue;
        methods |= route->methods;
        if (route->methods & wanted || (route->begin == begin_file && text_is(method, "HEAD"))) {
            target->route = route;
            return;
        }
    }
    target->other_methods = methods;
    if (methods)
        fields_fail(fields, AREG_EINVAL, "the method %.16s is not allowed here; use %s", method,
                    method_names_of(methods).text);
    else
        fields_fail(fields, AREG_EINVAL,
                    "the API has no path %.80s; a value is at /v1/kv/KEY, and a listing at /v1/keys?prefix=PREFIX",
                    path);
}

static void read_uri(struct fields *fields, const struct target_text *text, struct target *target)
{
    struct given given = {0};
    char *query = text->uri;
    char *path = strsep(&query, "?");
    find_route(fields, text->method, path, target);
    const struct route *route = target->route;
    if (!route)
        return;
    char *tail = path + strlen(route->path);
    if (tail[0] && tail[1])
        read_parameter(fields, tail_parameter(route), decode(fields, tail + 1, '+'), target, &given);
    if (route->begin == begin_file) /* Mail programs add parameters to links. */
        query = NULL;
    for (char *value; !fields->error && (value = strsep(&query, "&"));) {
        const char *name = strsep(&value, "=");
        if (value)
            read_parameter(fields, name, decode(fields, value, ' '), target, &given);
        else if (name[0])
            fields_fail(fields, AREG_EINVAL, "the parameter \"%.64s\" lacks a value", name);
    }
    const char *required = route->required;
    for (struct slice name; list_next(&required, ' ', &name);)
        if (!is_given(&given, name))
            fields_fail(fields, AREG_EINVAL, "the parameter %.*s is missing", (int)name.bytes, name.at);
    target->is_prefix = takes(route, "prefix") && !is_given(&given, slice_of_text("key"));
    if (route->kind == AREG_CALL_LOG_PREV && !is_given(&given, slice_of_text("from")))
        target->position = AREG_LOG_END;
}

/* ---------------------------------------------------------------- headers */

/* A write must never ignore a condition. */
static void read_conditions(struct fields *fields, const struct target_text *text, struct target *target)
{
    const enum areg_call_kind kind = target->route->kind;
    if (target->route->methods == GET)
        return;
    if (text->if_match && text->if_none_match)
        fields_fail(fields, AREG_EINVAL, "give either If-Match or If-None-Match");
    else if (text->if_match && kind != AREG_CALL_PUT && kind != AREG_CALL_DEL)
        fields_fail(fields, AREG_EINVAL, "only a put or a delete takes If-Match");
    else if (text->if_match)
        read_base(fields, "If-Match", slice_of_text(text->if_match), target);
    else if (text->if_none_match && (kind != AREG_CALL_PUT || !text_is(text->if_none_match, "*")))
        fields_fail(fields, AREG_EINVAL, "If-None-Match is only for a put, and takes only *");
    target->must_be_absent = text->if_none_match != NULL;
}

static void read_event_id(struct fields *fields, const char *header, struct target *target)
{
    char text[48];
    char *position = text_copy(text, sizeof text, slice_of_text(header)) ? strchr(text, ':') : NULL;
    if (position)
        *position++ = 0;
    if (!position || units_parse_count(text, &target->id) != AREG_OK ||
        units_parse_count(position, &target->position) != AREG_OK || target->position == UINT64_MAX)
        fields_fail(fields, AREG_EINVAL, "Last-Event-ID is the id of an event of this stream");
    else
        target->position++;
}

void target_parse(struct fields *fields, const struct target_text *text, struct target *target)
{
    *target = (struct target){.pool = "", .delta = 1, .limit = PAGE_COUNT_MAX};
    read_uri(fields, text, target);
    if (fields->error || !target->route)
        return;
    read_conditions(fields, text, target);
    if (text->last_event_id && target->route->begin == begin_follow)
        read_event_id(fields, text->last_event_id, target);
    if (target->pool[0] && !name_is_valid(target->pool, POOL_NAME_BYTES_MAX))
        fields_fail(fields, AREG_EINVAL, "\"%.64s\" is not the name of a pool", target->pool);
    if (target->route->kind == AREG_CALL_WATCH && !target->key.at)
        fields_fail(fields, AREG_EINVAL, "give a key or a prefix; prefix= watches all keys");
    if (target->key.at && !target->is_prefix && target->key.bytes == 0)
        fields_fail(fields, AREG_EINVAL, "a key cannot be empty");
    if (target->is_prefix && !target->key.at)
        target->key = slice_of_text("");
}

struct areg_call_request target_request(const struct target *target)
{
    const enum areg_call_kind kind = target->is_long ? AREG_CALL_QUEUE_PUSH_LONG : target->route->kind;
    return (struct areg_call_request){
        .kind = target->must_be_absent ? AREG_CALL_CREATE : kind,
        .key = target->key.at,
        .key_bytes = target->key.bytes,
        .wait_ms = (uint32_t)target->wait_ms,
        .base = target->has_base ? &target->base : NULL,
        .delta = target->delta,
        .token = target->token,
        .lease_ms = (uint32_t)target->lease_ms,
        .delay_ms = (uint32_t)target->delay_ms,
        .attempt_max = (uint32_t)target->attempt_max,
        .id = target->id,
        .position = target->position,
        .tag = target->tag,
        .after = target->has_after ? &target->after : NULL,
        .ttl_ms = target->ttl_ms,
        .order_key = target->order_key.at,
        .order_key_bytes = target->order_key.bytes,
        .partition_count = target->partition_count,
    };
}
