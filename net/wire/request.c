#include "net/wire/request.h"

#include "core/check.h"
#include "core/cluster_settings.h"
#include "core/key.h"
#include "core/map.h"
#include "core/rescue.h"
#include "net/wire/body.h"
#include "net/wire/entry.h"

#include <string.h>

enum { REQUEST_HEAD_FIELD_COUNT = 8 };

/* ---------------------------------------------------------------- what a valid body is */

static const char *get_tag_problem(const struct request *request)
{
    return request->get_tag.fragment_bytes <= AREG_VALUE_BYTES_MAX ? NULL
                                                                   : "the fragment size exceeds the largest value";
}

static const char *get_data_problem(const struct request *request)
{
    const struct get_data *get = &request->get_data;
    if (get->want > WANT_TAG)
        return "the choice of fragment is invalid";
    if (voters_count(get->handoff) > (get->want == WANT_TAG ? 1 : 0))
        return "the wanted handoff is invalid";
    return get->want == WANT_TAG && tag_is_zero(get->tag) ? "the wanted tag is zero" : NULL;
}

static const char *put_data_problem(const struct request *request)
{
    const struct put_handoffs *handoffs = &request->put_data.handoffs;
    if (handoffs->cause > HANDOFF_OF_MOVE || (handoffs->lacks_own && handoffs->positions.bits == 0))
        return "the handoffs are invalid";
    return entry_problem(&request->put_data.entry);
}

static const char *claim_problem(const struct request *request)
{
    const struct tag ballot = request->claim.ballot;
    return tag_is_zero(ballot) || ballot.z >= TAG_Z_MAX ? "the ballot of a claim is out of range" : NULL;
}

static const char *confirm_problem(const struct request *request)
{
    return tag_is_zero(request->confirm.tag) ? "the confirmed tag is zero" : NULL;
}

static const char *list_keys_problem(const struct request *request)
{
    const struct list_keys *list = &request->list_keys;
    if (list->prefix.bytes > AREG_KEY_BYTES_MAX || list->after.bytes > AREG_KEY_BYTES_MAX)
        return "the prefix or the start key is too long";
    if (list->delimiter.bytes > (list->wants_summaries ? AREG_DELIMITER_BYTES_MAX : 0))
        return "the delimiter is unexpected or too long";
    if (list->wants_values && list->parts == 0)
        return "values are wanted without slices";
    return list->key_count_max >= 1 && list->key_count_max <= KEY_PAGE_COUNT_MAX ? NULL
                                                                                 : "the count of keys is out of range";
}

static const char *prepare_problem(const struct request *request)
{
    return ballot_is_none(request->prepare.ballot) ? "the ballot of a prepare is zero" : NULL;
}

static const char *accept_problem(const struct request *request)
{
    return ballot_is_none(request->accept.ballot) ? "the ballot of an accept is zero" : NULL;
}

static const char *adopt_problem(const struct request *request)
{
    return entry_problem(&request->adopt.entry);
}

static const char *transfer_problem(const struct request *request)
{
    return request->transfer.parts != 0 && request->descriptor.bytes == 0
               ? "slices to move without a source configuration"
               : NULL;
}

static const char *registration_problem(const struct request *request)
{
    struct host_id parsed;
    if (!host_id_parse(request->registration.host.text, &parsed))
        return "the host's id is invalid";
    return request->registration.incarnation == 0 ? "the incarnation is zero" : NULL;
}

static const char *settle_problem(const struct request *request)
{
    if (request->settle.goal > SETTLE_VALUE)
        return "the goal of a settle is invalid";
    return request->settle.value_bytes <= AREG_VALUE_BYTES_MAX ? NULL
                                                               : "the size in a settle exceeds the largest value";
}

static const char *watch_problem(const struct request *request)
{
    const struct watch_request *watch = &request->watch;
    if (watch->prefix.bytes > AREG_KEY_BYTES_MAX || watch->cursor.bytes > WATCH_CURSOR_BYTES_MAX)
        return "the prefix or the cursor is too long";
    if (watch->is_exact && watch->prefix.bytes == 0)
        return "the watched key is empty";
    return watch->shard_count >= 1 && watch->shard_count <= POOL_SHARD_SPAN - request->shard % POOL_SHARD_SPAN &&
                   shard_pool_number(request->shard) <= POOL_NUMBER_MAX
               ? NULL
               : "the watched shards are out of range";
}

/* ---------------------------------------------------------------- the kinds */

/* Whether a kind of request carries a descriptor. */
enum descriptor_use {
    DESCRIPTOR_NONE = 0,
    DESCRIPTOR_NEEDED,
    DESCRIPTOR_OPTIONAL, /* the kind's `problem` function may still require it */
};

struct request_kind {
    const struct body_field *body;
    const char *(*problem)(const struct request *request); /* NULL: any body is good */
    enum descriptor_use descriptor;
    uint32_t payload_bytes_max;
};

#define FIELD(member, why) BODY_FIELD(struct request, member, 0, why)
#define FIELD_UP_TO(member, max, why) BODY_FIELD(struct request, member, max, why)

/* The kinds that have a body, a descriptor or a payload. */
// clang-format off
static const struct request_kind kinds[MESSAGE_KIND_MAX + 1] = {
    [MESSAGE_HELLO] = {.body = BODY(FIELD(hello.wants_cluster, "`wants cluster` is not a boolean"))},
    [MESSAGE_GET_TAG] = {.problem = get_tag_problem, .body = BODY(
        FIELD(get_tag.fragment_bytes, "a size that is not a 32-bit number"))},
    [MESSAGE_GET_DATA] = {.problem = get_data_problem, .body = BODY(
        FIELD_UP_TO(get_data.want, WANT_TAG, "the choice of fragment is invalid"))},
    [MESSAGE_PUT_DATA] = {.problem = put_data_problem, .payload_bytes_max = AREG_VALUE_BYTES_MAX, .body = BODY(
        FIELD(put_data.entry, NULL))},
    [MESSAGE_CONFIRM] = {.problem = confirm_problem, .body = BODY(
        FIELD(confirm.tag, "the confirmed tag is malformed"))},
    [MESSAGE_LIST_KEYS] = {.problem = list_keys_problem, .body = BODY(
        FIELD_UP_TO(list_keys.prefix, AREG_KEY_BYTES_MAX, "the prefix is malformed or too long"),
        FIELD_UP_TO(list_keys.after, AREG_KEY_BYTES_MAX, "the start key is malformed or too long"),
        FIELD(list_keys.key_count_max, "the count of keys is not a 32-bit number"))},
    [MESSAGE_WRITE_CONFIG] = {.descriptor = DESCRIPTOR_NEEDED},
    [MESSAGE_PREPARE] = {.problem = prepare_problem, .body = BODY(
        FIELD(prepare.ballot, "the ballot of a prepare is malformed"))},
    [MESSAGE_ACCEPT] = {.problem = accept_problem, .descriptor = DESCRIPTOR_NEEDED, .body = BODY(
        FIELD(accept.ballot, "the ballot of an accept is malformed"))},
    [MESSAGE_JOIN] = {.descriptor = DESCRIPTOR_NEEDED},
    [MESSAGE_FINALIZE] = {.descriptor = DESCRIPTOR_NEEDED},
    [MESSAGE_ADOPT] = {.problem = adopt_problem, .body = BODY(FIELD(adopt.entry, NULL))},
    [MESSAGE_TRANSFER] = {.problem = transfer_problem, .descriptor = DESCRIPTOR_OPTIONAL,
        .payload_bytes_max = RESCUE_ORDER_BYTES_MAX, .body = BODY(
        FIELD(transfer.parts, "the slices to be moved are not a 32-bit number"),
        FIELD(transfer.sets_pace, "`sets pace` is not a boolean"),
        FIELD(transfer.is_paused, "`is paused` is not a boolean"),
        FIELD(transfer.bytes_per_s, "the rate limit is not a number"))},
    [MESSAGE_REGISTER] = {.problem = registration_problem, .body = BODY(
        FIELD(registration.host, NULL),
        FIELD(registration.incarnation, "the incarnation is not a number"))},
    [MESSAGE_CLAIM] = {.problem = claim_problem, .body = BODY(
        FIELD(claim.ballot, "the ballot of a claim is malformed"),
        FIELD(claim.newest_max, "the condition of a claim is malformed"),
        FIELD(claim.needed_bytes, "the size in a claim is not a 32-bit number"))},
    [MESSAGE_SETTLE] = {.problem = settle_problem, .body = BODY(
        FIELD_UP_TO(settle.goal, SETTLE_VALUE, "the goal of a settle is invalid"),
        FIELD(settle.config_index, "the configuration's index is not a 32-bit number"),
        FIELD(settle.tag, "the tag in a settle is malformed"),
        FIELD(settle.value_bytes, "a size that is not a 32-bit number"))},
    [MESSAGE_ALLOW] = {.payload_bytes_max = ALLOW_ENCODED_BYTES_MAX, .body = BODY(
        FIELD(allow.known, "the allow-list's digest is malformed"))},
    [MESSAGE_SCRUB] = {.body = BODY(FIELD(scrub.reads_fragments, "`reads fragments` is not a boolean"))},
    [MESSAGE_READ_HISTORY] = {.body = BODY(
        FIELD(read_history.index_max, "the configuration's index is not a 32-bit number"))},
    [MESSAGE_WRITE_HISTORY] = {.payload_bytes_max = HISTORY_PAGE_BYTES_MAX},
    [MESSAGE_RESCUE] = {.body = BODY(
        FIELD(roll_call.gone, "the members that are gone are not a 32-bit number"),
        FIELD(roll_call.is_forced, "`is forced` is not a boolean"),
        FIELD(roll_call.fenced, "the members to be fenced are not a 32-bit number"))},
    [MESSAGE_READ_MAP] = {.body = BODY(FIELD(map_serial, "the map's serial number is not a number"))},
    [MESSAGE_WRITE_MAP] = {.payload_bytes_max = MAP_ENCODED_BYTES_MAX, .body = BODY(
        FIELD(write_map.digest, "the map's digest is malformed"))},
    [MESSAGE_WRITE_SETTINGS] = {.payload_bytes_max = SETTINGS_ENCODED_BYTES_MAX, .body = BODY(
        FIELD(write_map.digest, "the settings' digest is malformed"))},
    [MESSAGE_WATCH] = {.problem = watch_problem, .body = BODY(
        FIELD(watch.shard_count, "the count of shards is not a 32-bit number"),
        FIELD_UP_TO(watch.prefix, AREG_KEY_BYTES_MAX, "the prefix is malformed or too long"),
        FIELD(watch.is_exact, "`is exact` is not a boolean"),
        FIELD_UP_TO(watch.cursor, WATCH_CURSOR_BYTES_MAX, "the cursor is malformed or too long"),
        FIELD(watch.is_prompt, "`is prompt` is not a boolean"))},
};
// clang-format on

/*
 * Four kinds end with a field that depends on the others: the numbers of a HELLO, which 0.0.1 skips; the wanted tag or
 * nil; the smallest dead tag, only in decided configurations; and the wish for sizes in a listing, only if it is set
 * or parts follow.
 */
static bool has_tail(const struct request *request)
{
    return (request->kind == MESSAGE_HELLO && (request->hello.numbers.bytes > 0 || request->knows_maps)) ||
           request->kind == MESSAGE_GET_DATA ||
           (request->kind == MESSAGE_PUT_DATA && request->put_data.entry.lineage.bytes > 0) ||
           (request->kind == MESSAGE_LIST_KEYS &&
            (request->list_keys.wants_sizes || request->list_keys.parts != 0 || request->list_keys.wants_summaries));
}

static void put_tail(struct bytes_writer *writer, const struct request *request)
{
    if (request->kind == MESSAGE_HELLO)
        field_put_bin_or_nil(writer, request->hello.numbers);
    else if (request->kind == MESSAGE_PUT_DATA)
        field_put_tag(writer, request->put_data.dead_min);
    else if (request->kind == MESSAGE_LIST_KEYS)
        field_put_bool(writer, request->list_keys.wants_sizes);
    else if (request->get_data.want == WANT_TAG)
        field_put_tag(writer, request->get_data.tag);
    else
        field_put_nil(writer);
}

static void get_tail(struct field_reader *reader, struct request *request)
{
    if (request->kind == MESSAGE_HELLO && field_has_more(reader))
        request->hello.numbers =
            field_get_bin_or_nil(reader, CLUSTER_ENCODED_BYTES_MAX, "the commit numbers are malformed");
    else if (request->kind == MESSAGE_PUT_DATA && has_tail(request))
        request->put_data.dead_min = field_get_tag(reader, "the smallest dead tag is malformed");
    else if (request->kind == MESSAGE_LIST_KEYS && field_has_more(reader))
        request->list_keys.wants_sizes = field_get_bool(reader, "`wants sizes` is not a boolean");
    else if (request->kind == MESSAGE_GET_DATA && request->get_data.want == WANT_TAG)
        request->get_data.tag = field_get_tag(reader, "the wanted tag is malformed");
    else if (request->kind == MESSAGE_GET_DATA)
        field_get_nil(reader, "an unexpected tag");
}

static bool needs_room(const struct request *request)
{
    return request->kind == MESSAGE_GET_TAG || request->kind == MESSAGE_CLAIM || request->kind == MESSAGE_PUT_DATA;
}

static bool may_be_due(enum message_kind kind)
{
    return kind == MESSAGE_CLAIM || kind == MESSAGE_PUT_DATA;
}

/* A get-data, a claim and a watch may end with these fields, which older releases skip. */
static const struct body_field *hold_body_of(enum message_kind kind)
{
    static const struct body_field of_get_data[] = {
        FIELD(hold.id, "the id of a hold is not a number"),
        FIELD(hold.age_ms, "the age in a hold is not a 32-bit number"),
        FIELD(hold.time_ms, "the time of a hold is not a 32-bit number"),
        FIELD(hold.has_others, "`has others` is not a boolean"),
        {0},
    };
    static const struct body_field of_claim[] = {
        FIELD(hold.id, "the id of a hold is not a number"),
        FIELD(hold.passes, "`passes` is not a boolean"),
        FIELD(hold.waits_for_pause, "`waits for pause` is not a boolean"),
        {0},
    };
    static const struct body_field of_watch[] = {
        FIELD(watch.shows_versions, "`shows versions` is not a boolean"),
        FIELD(hold.id, "the id of a pause is not a number"),
        FIELD(hold.time_ms, "the time of a pause is not a 32-bit number"),
        {0},
    };
    if (kind == MESSAGE_WATCH)
        return of_watch;
    return kind == MESSAGE_GET_DATA ? of_get_data : kind == MESSAGE_CLAIM ? of_claim : NULL;
}

/* In a configuration with handoffs, a get-data and a put-data may end with these fields. */
static const struct body_field *handoff_body_of(enum message_kind kind)
{
    static const struct body_field of_get_data[] = {
        FIELD(get_data.handoff.bits, "the wanted handoff is not a 32-bit number"),
        {0},
    };
    static const struct body_field of_put_data[] = {
        FIELD(put_data.handoffs.positions.bits, "the handoffs are not a 32-bit number"),
        FIELD(put_data.handoffs.checksum, "the checksum of the handoffs is not a 32-bit number"),
        FIELD_UP_TO(put_data.handoffs.cause, HANDOFF_OF_MOVE, "the cause of the handoffs is invalid"),
        FIELD(put_data.handoffs.lacks_own, "`lacks own` is not a boolean"),
        {0},
    };
    return kind == MESSAGE_GET_DATA ? of_get_data : kind == MESSAGE_PUT_DATA ? of_put_data : NULL;
}

static const struct body_field *handoff_of(const struct request *request)
{
    const bool has_some = (request->kind == MESSAGE_GET_DATA && request->get_data.handoff.bits) ||
                          (request->kind == MESSAGE_PUT_DATA && request->put_data.handoffs.positions.bits);
    return has_some ? handoff_body_of(request->kind) : NULL;
}

static const struct body_field *hold_of(const struct request *request)
{
    const struct body_field *body = hold_body_of(request->kind);
    if (request->kind == MESSAGE_WATCH)
        return request->watch.shows_versions ? body : NULL;
    return body && (request->hold.id || request->hold.passes || handoff_of(request)) ? body : NULL;
}

/*
 * Two flags, a deadline and a claim's own flag may follow the tail, and are left out from the end if they are not set.
 * Older releases skip them.
 */
static bool has_open_flag(const struct request *request)
{
    return request->kind == MESSAGE_CLAIM && (request->claim.is_open || hold_of(request));
}

static bool has_due(const struct request *request)
{
    return may_be_due(request->kind) && (request->due_ms > 0 || has_open_flag(request) || handoff_of(request));
}

static bool has_quota_flag(const struct request *request)
{
    return needs_room(request) && (request->may_exceed_quota || has_due(request));
}

static bool has_corrupt_flag(const struct request *request)
{
    return request->kind == MESSAGE_PUT_DATA && (request->put_data.replaces_corrupt || has_quota_flag(request));
}

/* These may end with the serial number of the sender's map, which older releases skip. */
static bool may_show_map(const struct request *request)
{
    return request->kind == MESSAGE_HELLO || request->kind == MESSAGE_JOIN || request->kind == MESSAGE_PREPARE ||
           request->kind == MESSAGE_ACCEPT;
}

static bool shows_map(const struct request *request)
{
    return may_show_map(request) && request->knows_maps;
}

static bool has_bounds(const struct request *request)
{
    return request->kind == MESSAGE_HELLO && shows_map(request) && request->hello.bounds.bytes > 0;
}

/* A FINALIZE may end with the receiver's run, which older releases skip. */
static bool names_run(const struct request *request)
{
    return request->kind == MESSAGE_FINALIZE && request->finalize.names_run;
}

/* A worker's listing ends with two more fields, which older releases skip. */
static const struct body_field parts_body[] = {
    FIELD(list_keys.parts, "the slices to be listed are not a 32-bit number"),
    FIELD(list_keys.wants_values, "`wants values` is not a boolean"),
    {0},
};

/* A listing of objects has these after them. */
static const struct body_field objects_body[] = {
    FIELD(list_keys.wants_summaries, "`wants summaries` is not a boolean"),
    FIELD_UP_TO(list_keys.delimiter, AREG_DELIMITER_BYTES_MAX, "the delimiter is malformed or too long"),
    {0},
};

static const struct body_field *objects_of(const struct request *request)
{
    return request->kind == MESSAGE_LIST_KEYS && request->list_keys.wants_summaries ? objects_body : NULL;
}

static const struct body_field *parts_of(const struct request *request)
{
    return (request->kind == MESSAGE_LIST_KEYS && request->list_keys.parts != 0) || objects_of(request) ? parts_body
                                                                                                        : NULL;
}

static const struct request_kind *kind_of(uint64_t number)
{
    return message_may_travel(number) ? &kinds[number] : NULL;
}

/* Why the request is invalid, as a static text; NULL: it is valid. Used before encoding and after decoding. */
static const char *request_problem(const struct request *request)
{
    const struct request_kind *kind = kind_of(request->kind);
    if (!kind)
        return "an unknown kind of request";
    if (!message_row(request->kind).name) /* of a later release: it is only read to be answered UNSUPPORTED */
        return NULL;
    const bool has_key = request_has_key(request);
    if (has_key && !key_is_valid(request->key))
        return "the key is empty or too long";
    if (!has_key && request->key.bytes > 0)
        return "an unexpected key";
    if (request->descriptor.bytes > CONFIG_ENCODED_BYTES_MAX)
        return "the descriptor is too long";
    if (kind->descriptor == DESCRIPTOR_NEEDED && request->descriptor.bytes == 0)
        return "the descriptor is missing";
    if (kind->descriptor == DESCRIPTOR_NONE && request->descriptor.bytes > 0)
        return "an unexpected descriptor";
    if (request->payload.bytes > kind->payload_bytes_max)
        return "the payload is too large, or does not belong there";
    return kind->problem ? kind->problem(request) : NULL;
}

void request_put(struct bytes_writer *writer, const struct request *request)
{
    CHECK(request_problem(request) == NULL);
    const struct request_kind *kind = kind_of(request->kind);
    field_put_array(writer, REQUEST_HEAD_FIELD_COUNT + body_field_count(kind->body) + has_tail(request) +
                                has_corrupt_flag(request) + has_quota_flag(request) + has_due(request) +
                                body_field_count(parts_of(request)) + body_field_count(objects_of(request)) +
                                has_open_flag(request) + body_field_count(hold_of(request)) + shows_map(request) +
                                body_field_count(handoff_of(request)) + has_bounds(request) + names_run(request));
    field_put_number(writer, request->kind);
    field_put_number(writer, request->op);
    field_put_number(writer, request->phase);
    field_put_number(writer, request->shard);
    field_put_bin(writer, slice_borrow(request->config.bytes, sizeof request->config.bytes));
    field_put_bin(writer, request->key);
    field_put_bin_or_nil(writer, request->descriptor);
    field_put_size_or_nil(writer, request->payload.bytes);
    body_put(writer, kind->body, request);
    if (has_tail(request))
        put_tail(writer, request);
    body_put(writer, parts_of(request), request);
    body_put(writer, objects_of(request), request);
    if (has_corrupt_flag(request))
        field_put_bool(writer, request->put_data.replaces_corrupt);
    if (has_quota_flag(request))
        field_put_bool(writer, request->may_exceed_quota);
    if (has_due(request))
        field_put_number(writer, request->due_ms);
    if (has_open_flag(request))
        field_put_bool(writer, request->claim.is_open);
    body_put(writer, hold_of(request), request);
    body_put(writer, handoff_of(request), request);
    if (shows_map(request))
        field_put_number(writer, request->map_serial);
    if (has_bounds(request))
        field_put_bin(writer, request->hello.bounds);
    if (names_run(request))
        field_put_number(writer, request->finalize.run);
}

static void get_config_id(struct field_reader *reader, struct config_id *id)
{
    const struct slice bytes =
        field_get_bin(reader, sizeof id->bytes, sizeof id->bytes, "the configuration's id is malformed");
    if (bytes.bytes)
        memcpy(id->bytes, bytes.at, sizeof id->bytes);
}

void request_get(struct field_reader *reader, struct request *request)
{
    *request = (struct request){0};
    field_open_array(reader, "a request is not an array");
    const uint64_t number = field_get_number(reader, UINT64_MAX, "the kind of a request is not a number");
    const struct request_kind *kind = kind_of(number);
    if (!kind) {
        field_fail(reader, "an unknown kind of request");
        return;
    }
    request->kind = (enum message_kind)number;
    request->op = field_get_number(reader, UINT64_MAX, "the operation is not a number");
    request->phase = (uint32_t)field_get_number(reader, UINT32_MAX, "the phase is not a 32-bit number");
    request->shard = (uint32_t)field_get_number(reader, UINT32_MAX, "the shard is not a 32-bit number");
    get_config_id(reader, &request->config);
    request->key = field_get_bin(reader, 0, AREG_KEY_BYTES_MAX, "the key is malformed or too long");
    request->descriptor =
        field_get_bin_or_nil(reader, CONFIG_ENCODED_BYTES_MAX, "the descriptor is malformed or too long");
    request->payload.bytes = field_get_size_or_nil(reader, "the payload's size is invalid");
    body_get(reader, kind->body, request);
    get_tail(reader, request);
    if (request->kind == MESSAGE_LIST_KEYS && field_has_more(reader))
        body_get(reader, parts_body, request);
    if (request->kind == MESSAGE_LIST_KEYS && field_has_more(reader))
        body_get(reader, objects_body, request);
    if (request->kind == MESSAGE_PUT_DATA && field_has_more(reader))
        request->put_data.replaces_corrupt = field_get_bool(reader, "`replaces corrupt` is not a boolean");
    if (needs_room(request) && field_has_more(reader))
        request->may_exceed_quota = field_get_bool(reader, "`may exceed quota` is not a boolean");
    if (may_be_due(request->kind) && field_has_more(reader))
        request->due_ms = (uint32_t)field_get_number(reader, UINT32_MAX, "the deadline is not a 32-bit number");
    if (request->kind == MESSAGE_CLAIM && field_has_more(reader))
        request->claim.is_open = field_get_bool(reader, "`is open` is not a boolean");
    if (field_has_more(reader))
        body_get(reader, hold_body_of(request->kind), request);
    if (field_has_more(reader))
        body_get(reader, handoff_body_of(request->kind), request);
    request->knows_maps = may_show_map(request) && field_has_more(reader);
    if (request->knows_maps)
        request->map_serial = field_get_number(reader, UINT64_MAX, "the map's serial number is not a number");
    if (request->kind == MESSAGE_HELLO && field_has_more(reader))
        request->hello.bounds = field_get_bin(reader, 0, CLUSTER_ENCODED_BYTES_MAX, "the bounds are malformed");
    if (request->kind == MESSAGE_FINALIZE && field_has_more(reader))
        request->finalize = (struct finalize){true, field_get_number(reader, UINT64_MAX, "the run is not a number")};
    field_close_array(reader);
    const char *problem = reader->why ? NULL : request_problem(request);
    if (problem)
        field_fail(reader, problem);
}
