#include "net/wire/request.h"

#include "core/base/check.h"
#include "core/cluster/cluster_settings.h"
#include "core/cluster/map.h"
#include "core/cluster/rescue.h"
#include "core/register/key.h"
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

static const char *direct_put_problem(const struct request *request)
{
    const struct put_data *put = &request->put_data;
    return tag_compare(put->base, put->entry.tag) < 0 ? entry_problem(&put->entry) : "a put is not above its base";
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

/* ---------------------------------------------------------------- fields that depend on others */

static void put_wanted_tag(struct bytes_writer *writer, const void *message)
{
    const struct get_data *get = &((const struct request *)message)->get_data;
    if (get->want == WANT_TAG)
        field_put_tag(writer, get->tag);
    else
        field_put_nil(writer);
}

static void get_wanted_tag(struct field_reader *reader, void *message)
{
    struct get_data *get = &((struct request *)message)->get_data;
    if (get->want == WANT_TAG)
        get->tag = field_get_tag(reader, "the wanted tag is malformed");
    else
        field_get_nil(reader, "an unexpected tag");
}

static const struct body_codec wanted_tag = {.put = put_wanted_tag, .get = get_wanted_tag};

static bool is_decided_put(const void *message)
{
    return ((const struct request *)message)->put_data.entry.lineage.bytes > 0;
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

// clang-format off
/* A row has the member, the error if its field is malformed, and perhaps further fields of struct body_field. */
#define FIELD(member, ...) {BODY_MEMBER(struct request, member), .why = __VA_ARGS__}
#define OPTIONAL(member, ...) FIELD(member, __VA_ARGS__, .use = BODY_OPTIONAL)
#define JOINED(member, ...) FIELD(member, __VA_ARGS__, .use = BODY_JOINED)
#define DETAIL(member, ...) FIELD(member, __VA_ARGS__, .use = BODY_DETAIL)
#define FLAGGED_BY(flag) .flag_offset = offsetof(struct request, flag)

/* Rows that several kinds have. */
#define MAP_SERIAL OPTIONAL(map_serial, "the map's serial number is not a number", FLAGGED_BY(knows_maps))
#define MAY_EXCEED_QUOTA OPTIONAL(may_exceed_quota, "`may exceed quota` is not a boolean")
#define DUE_MS OPTIONAL(due_ms, "the deadline is not a 32-bit number")
#define HOLD_ID OPTIONAL(hold.id, "the id of a hold is not a number")
#define HOLD_OF_WRITE                                                                                                  \
    HOLD_ID,                                                                                                           \
    JOINED(hold.passes, "`passes` is not a boolean"),                                                                  \
    DETAIL(hold.waits_for_pause, "`waits for pause` is not a boolean")

/* The kinds that have a body, a descriptor or a payload. */
static const struct request_kind kinds[MESSAGE_KIND_MAX + 1] = {
    [MESSAGE_HELLO] = {.body = BODY(
        FIELD(hello.wants_cluster, "`wants cluster` is not a boolean"),
        {BODY_MEMBER_OR_NIL(struct request, hello.numbers), .why = "the commit numbers are malformed",
            .max = CLUSTER_ENCODED_BYTES_MAX, .use = BODY_OPTIONAL},
        MAP_SERIAL,
        OPTIONAL(hello.bounds, "the bounds are malformed", .max = CLUSTER_ENCODED_BYTES_MAX))},
    [MESSAGE_GET_TAG] = {.problem = get_tag_problem, .body = BODY(
        FIELD(get_tag.fragment_bytes, "a size that is not a 32-bit number"),
        MAY_EXCEED_QUOTA)},
    [MESSAGE_GET_DATA] = {.problem = get_data_problem, .body = BODY(
        FIELD(get_data.want, "the choice of fragment is invalid", .max = WANT_TAG),
        {BODY_CODEC(wanted_tag)},
        HOLD_ID,
        DETAIL(hold.age_ms, "the age in a hold is not a 32-bit number"),
        DETAIL(hold.time_ms, "the time of a hold is not a 32-bit number"),
        DETAIL(hold.has_others, "`has others` is not a boolean"),
        OPTIONAL(get_data.handoff.bits, "the wanted handoff is not a 32-bit number"),
        OPTIONAL(get_data.is_brief, "`is brief` is not a boolean"),
        OPTIONAL(get_data.awaits_intent, "`awaits intent` is not a boolean"))},
    [MESSAGE_PUT_DATA] = {.problem = put_data_problem, .payload_bytes_max = AREG_VALUE_BYTES_MAX, .body = BODY(
        FIELD(put_data.entry, NULL),
        FIELD(put_data.dead_min, "the smallest dead tag is malformed", .applies = is_decided_put),
        OPTIONAL(put_data.replaces_corrupt, "`replaces corrupt` is not a boolean"),
        MAY_EXCEED_QUOTA,
        DUE_MS,
        OPTIONAL(put_data.handoffs.positions.bits, "the handoffs are not a 32-bit number"),
        DETAIL(put_data.handoffs.checksum, "the checksum of the handoffs is not a 32-bit number"),
        DETAIL(put_data.handoffs.cause, "the cause of the handoffs is invalid", .max = HANDOFF_OF_MOVE),
        DETAIL(put_data.handoffs.lacks_own, "`lacks own` is not a boolean"))},
    [MESSAGE_CONFIRM] = {.problem = confirm_problem, .body = BODY(
        FIELD(confirm.tag, "the confirmed tag is malformed"))},
    [MESSAGE_LIST_KEYS] = {.problem = list_keys_problem, .body = BODY(
        FIELD(list_keys.prefix, "the prefix is malformed or too long", .max = AREG_KEY_BYTES_MAX),
        FIELD(list_keys.after, "the start key is malformed or too long", .max = AREG_KEY_BYTES_MAX),
        FIELD(list_keys.key_count_max, "the count of keys is not a 32-bit number"),
        OPTIONAL(list_keys.wants_sizes, "`wants sizes` is not a boolean"),
        OPTIONAL(list_keys.parts, "the slices to be listed are not a 32-bit number"),
        DETAIL(list_keys.wants_values, "`wants values` is not a boolean"),
        OPTIONAL(list_keys.wants_summaries, "`wants summaries` is not a boolean"),
        DETAIL(list_keys.delimiter, "the delimiter is malformed or too long", .max = AREG_DELIMITER_BYTES_MAX))},
    [MESSAGE_WRITE_CONFIG] = {.descriptor = DESCRIPTOR_NEEDED},
    [MESSAGE_PREPARE] = {.problem = prepare_problem, .body = BODY(
        FIELD(prepare.ballot, "the ballot of a prepare is malformed"),
        MAP_SERIAL)},
    [MESSAGE_ACCEPT] = {.problem = accept_problem, .descriptor = DESCRIPTOR_NEEDED, .body = BODY(
        FIELD(accept.ballot, "the ballot of an accept is malformed"),
        MAP_SERIAL)},
    [MESSAGE_JOIN] = {.descriptor = DESCRIPTOR_NEEDED, .body = BODY(MAP_SERIAL)},
    [MESSAGE_FINALIZE] = {.descriptor = DESCRIPTOR_NEEDED, .body = BODY(
        OPTIONAL(finalize.run, "the run is not a number", FLAGGED_BY(finalize.names_run)))},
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
        FIELD(claim.needed_bytes, "the size in a claim is not a 32-bit number"),
        MAY_EXCEED_QUOTA,
        DUE_MS,
        OPTIONAL(claim.is_open, "`is open` is not a boolean"),
        HOLD_OF_WRITE)},
    [MESSAGE_DIRECT_PUT] = {.problem = direct_put_problem, .payload_bytes_max = DIRECT_VALUE_BYTES_MAX, .body = BODY(
        FIELD(put_data.entry, NULL),
        FIELD(put_data.base, "the base of a put is malformed"),
        MAY_EXCEED_QUOTA,
        DUE_MS,
        HOLD_OF_WRITE)},
    [MESSAGE_SETTLE] = {.problem = settle_problem, .body = BODY(
        FIELD(settle.goal, "the goal of a settle is invalid", .max = SETTLE_VALUE),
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
        FIELD(watch.prefix, "the prefix is malformed or too long", .max = AREG_KEY_BYTES_MAX),
        FIELD(watch.is_exact, "`is exact` is not a boolean"),
        FIELD(watch.cursor, "the cursor is malformed or too long", .max = WATCH_CURSOR_BYTES_MAX),
        FIELD(watch.is_prompt, "`is prompt` is not a boolean"),
        OPTIONAL(watch.shows_versions, "`shows versions` is not a boolean"),
        DETAIL(hold.id, "the id of a pause is not a number"),
        DETAIL(hold.time_ms, "the time of a pause is not a 32-bit number"))},
};
// clang-format on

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
    const uint32_t body_count = body_field_count(kind->body, request);
    field_put_array(writer, REQUEST_HEAD_FIELD_COUNT + body_count);
    field_put_number(writer, request->kind);
    field_put_number(writer, request->op);
    field_put_number(writer, request->phase);
    field_put_number(writer, request->shard);
    field_put_bin(writer, slice_borrow(request->config.bytes, sizeof request->config.bytes));
    field_put_bin(writer, request->key);
    field_put_bin_or_nil(writer, request->descriptor);
    field_put_size_or_nil(writer, request->payload.bytes);
    body_put(writer, kind->body, body_count, request);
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
    field_close_array(reader);
    const char *problem = reader->why ? NULL : request_problem(request);
    if (problem)
        field_fail(reader, problem);
}
