#include "net/wire/reply.h"

#include "core/base/check.h"
#include "core/cluster/cluster_settings.h"
#include "core/register/watch_page.h"
#include "net/wire/body.h"
#include "net/wire/disguise.h"
#include "net/wire/entry.h"
#include "net/wire/seal.h"

#include <string.h>

/* The head has the request's kind, operation and phase, and then the verdict. */
enum { ADDRESS_FIELD_COUNT = 3, VERDICT_FIELD_COUNT = 4 };

/* ---------------------------------------------------------------- what a valid body is */

static const char *hello_problem(const struct reply *reply)
{
    struct host_id parsed;
    return host_id_parse(reply->hello.host.text, &parsed) ? NULL : "the host's id is invalid";
}

static const char *data_problem(const struct reply *reply)
{
    const struct data_reply *data = &reply->data;
    if (data->entry_count > ENTRY_COUNT_MAX)
        return "too many entries";
    for (unsigned i = 0; i < data->entry_count; i++) {
        const char *problem = entry_problem(&data->entries[i]);
        if (problem)
            return problem;
        if (i > 0 && tag_compare(data->entries[i - 1].tag, data->entries[i].tag) >= 0)
            return "the entries are not in the order of their tags";
    }
    if (voters_count(data->handoff) > 1)
        return "the fragment has several positions";
    return !data->has_fragment && reply->payload.bytes > 0 ? "a fragment without a tag" : NULL;
}

/* Of PREPARE and ACCEPT. */
static const char *consensus_problem(const struct reply *reply)
{
    const struct consensus_reply *consensus = &reply->consensus;
    if (consensus->descriptor.bytes > CONFIG_ENCODED_BYTES_MAX)
        return "the accepted descriptor is too long";
    return ballot_is_none(consensus->accepted) != (consensus->descriptor.bytes == 0) &&
                   !consensus_is_empty_vote(consensus)
               ? "an accepted descriptor without a ballot, or an accepted ballot without a descriptor"
               : NULL;
}

static const char *settle_problem(const struct reply *reply)
{
    const struct settle_reply *settle = &reply->settle;
    if (settle->result > SETTLED_ABSENT)
        return "the result of a settle is invalid";
    if (settle->value_bytes > (settle->result == SETTLED_OTHER ? AREG_VALUE_BYTES_MAX : 0))
        return "the size of the settled value is out of range";
    return reply->payload.bytes == 0 || reply->payload.bytes == settle->value_bytes
               ? NULL
               : "the settled value is not of the announced size";
}

/* ---------------------------------------------------------------- fields that are no plain members */

static const struct data_reply *data_of(const void *message)
{
    return &((const struct reply *)message)->data;
}

static void put_entries(struct bytes_writer *writer, const void *message)
{
    const struct data_reply *data = data_of(message);
    field_put_array(writer, data->entry_count);
    for (unsigned i = 0; i < data->entry_count; i++) {
        struct entry entry = data->entries[i];
        struct lineage brief;
        if (((const struct reply *)message)->is_brief) {
            lineage_init_brief(&brief, entry.lineage);
            entry.lineage = lineage_slice(&brief);
        }
        entry_put(writer, &entry);
    }
}

static void get_entries(struct field_reader *reader, void *message)
{
    struct data_reply *data = &((struct reply *)message)->data;
    data->entry_count = field_open_array(reader, "the entries are not an array");
    if (data->entry_count > ENTRY_COUNT_MAX)
        field_fail(reader, "too many entries");
    for (unsigned i = 0; !reader->why && i < data->entry_count; i++)
        entry_get(reader, &data->entries[i]);
    field_close_array(reader);
}

static const struct body_codec entries = {.put = put_entries, .get = get_entries};

static bool has_incarnations(const void *message)
{
    return ((const struct reply *)message)->config.incarnation_count > 0;
}

static void put_incarnations(struct bytes_writer *writer, const void *message)
{
    const struct config_reply *config = &((const struct reply *)message)->config;
    field_put_array(writer, config->incarnation_count);
    for (unsigned i = 0; i < config->incarnation_count; i++)
        field_put_number(writer, config->incarnations[i]);
}

static void get_incarnations(struct field_reader *reader, void *message)
{
    struct config_reply *config = &((struct reply *)message)->config;
    const uint32_t count = field_open_array(reader, "the incarnations are not an array");
    if (count > MEMBER_COUNT_MAX)
        field_fail(reader, "too many incarnations");
    for (; !reader->why && config->incarnation_count < count; config->incarnation_count++)
        config->incarnations[config->incarnation_count] =
            field_get_number(reader, UINT64_MAX, "an incarnation is not a number");
    field_close_array(reader);
}

static const struct body_codec incarnations = {
    .is_set = has_incarnations, .put = put_incarnations, .get = get_incarnations};

static void put_fragment_tag(struct bytes_writer *writer, const void *message)
{
    if (data_of(message)->has_fragment)
        field_put_tag(writer, data_of(message)->fragment_tag);
    else
        field_put_nil(writer);
}

static void get_fragment_tag(struct field_reader *reader, void *message)
{
    struct data_reply *data = &((struct reply *)message)->data;
    data->has_fragment = !field_take_nil(reader);
    if (data->has_fragment)
        data->fragment_tag = field_get_tag(reader, "the fragment's tag is malformed");
}

static const struct body_codec fragment_tag = {.put = put_fragment_tag, .get = get_fragment_tag};

static bool has_promise(const void *message)
{
    return !tag_is_zero(data_of(message)->promised);
}

static void put_promise(struct bytes_writer *writer, const void *message)
{
    field_put_tag(writer, data_of(message)->promised);
}

static void get_promise(struct field_reader *reader, void *message)
{
    if (!field_take_nil(reader))
        ((struct reply *)message)->data.promised = field_get_tag(reader, "the promised tag is malformed");
}

static const struct body_codec promise = {has_promise, put_promise, get_promise};

static bool has_handoffs(const void *message)
{
    return data_of(message)->has_handoffs;
}

static void put_handoffs(struct bytes_writer *writer, const void *message)
{
    const struct data_reply *data = data_of(message);
    const uint32_t count = data->has_handoffs ? data->entry_count : 0;
    field_put_array(writer, count);
    for (uint32_t i = 0; i < count; i++)
        field_put_number(writer, data->handoffs[i].bits);
}

static void get_handoffs(struct field_reader *reader, void *message)
{
    struct data_reply *data = &((struct reply *)message)->data;
    const uint32_t count = field_open_array(reader, "the handoffs are not an array");
    if (count != 0 && count != data->entry_count)
        field_fail(reader, "the handoffs do not match the entries");
    data->has_handoffs = count > 0;
    for (uint32_t i = 0; !reader->why && i < count; i++)
        data->handoffs[i].bits = (uint32_t)field_get_number(reader, UINT32_MAX, "handoffs are not a 32-bit number");
    field_close_array(reader);
}

static const struct body_codec handoffs = {has_handoffs, put_handoffs, get_handoffs};

static bool has_denial(const void *message)
{
    (void)message;
    return true; /* Early releases send none. */
}

static void put_denial(struct bytes_writer *writer, const void *message)
{
    field_put_number(writer, ((const struct reply *)message)->denial);
}

/* A reason that only a later release knows is reported as a matter of the role. */
static void get_denial(struct field_reader *reader, void *message)
{
    const uint64_t number = field_get_number(reader, UINT64_MAX, "the reason of a denial is not a number");
    ((struct reply *)message)->denial = number <= DENIAL_MAX ? (enum denial)number : DENIAL_ROLE;
}

static const struct body_codec denial = {has_denial, put_denial, get_denial};

static bool is_old_map(const void *message)
{
    return ((const struct reply *)message)->status == REPLY_OLD_MAP;
}

/* ---------------------------------------------------------------- the kinds */

struct reply_kind {
    const struct body_field *body;
    bool has_payload_seal;                             /* which is one more field, */
    const struct body_field *after_seal;               /* before these optional ones */
    const char *(*problem)(const struct reply *reply); /* NULL: any body is good */
    uint32_t payload_bytes_max;
};

// clang-format off
/* A row has the member, the error if its field is malformed, and perhaps further fields of struct body_field. */
#define FIELD(member, ...) {BODY_MEMBER(struct reply, member), .why = __VA_ARGS__}
#define OPTIONAL(member, ...) FIELD(member, __VA_ARGS__, .use = BODY_OPTIONAL)
#define JOINED(member, ...) FIELD(member, __VA_ARGS__, .use = BODY_JOINED)
#define DETAIL(member, ...) FIELD(member, __VA_ARGS__, .use = BODY_DETAIL)
#define FLAGGED_BY(flag) .flag_offset = offsetof(struct reply, flag)
#define OPTIONAL_CODEC(name) {BODY_CODEC(name), .use = BODY_OPTIONAL}
#define SEALED_PAYLOAD(bytes_max) .payload_bytes_max = (bytes_max), .has_payload_seal = true

/* Rows that several kinds have. */
#define CEILING OPTIONAL(ceiling_z, "the ceiling is out of range", .max = TAG_Z_MAX - 1)
#define OFFERS_DIRECT OPTIONAL(offers_direct, "`offers direct` is not a boolean")
#define RUN OPTIONAL(run, "the run is not a number")
#define VOTE                                                                                                           \
    FIELD(consensus.is_granted, "`is granted` is not a boolean"),                                                      \
    FIELD(consensus.promised, "the promised ballot is malformed"),                                                     \
    {BODY_CODEC(disguised_accepted)},                                                                                  \
    {BODY_MEMBER_OR_NIL(struct reply, consensus.descriptor), .max = CONFIG_ENCODED_BYTES_MAX,                          \
        .why = "the accepted descriptor is malformed or too long"}

static const struct body_field hello_body[] = {
    FIELD(hello.host, NULL),
    FIELD(hello.incarnation, "the incarnation is not a number"),
    FIELD(hello.version_min, "the lowest version is not a 32-bit number"),
    FIELD(hello.version_max, "the highest version is not a 32-bit number"),
    {0}};

static const struct body_field data_body[] = {
    FIELD(data.trimmed, "the trimmed tag is malformed"),
    FIELD(data.confirmed, "the confirmed tag is malformed"),
    {BODY_CODEC(entries)},
    {BODY_CODEC(fragment_tag)},
    OPTIONAL_CODEC(promise),
    OPTIONAL_CODEC(handoffs),
    JOINED(data.handoff.bits, "the position is not a 32-bit number"),
    DETAIL(data.handoff_checksum, "the checksum is not a 32-bit number"),
    OFFERS_DIRECT,
    {0}};

static const struct body_field put_body[] = {
    OPTIONAL(handoffs.bits, "handoffs are not a 32-bit number"),
    OPTIONAL(is_crowded, "`is crowded` is not a boolean"),
    OFFERS_DIRECT,
    {0}};

/* The formats of the OK replies that have a body or a payload. A HINT can have no body: see disguise_stand_in(). */
static const struct reply_kind kinds[MESSAGE_KIND_MAX + 1] = {
    [MESSAGE_HELLO] = {.problem = hello_problem, .body = hello_body,
        SEALED_PAYLOAD(CLUSTER_ENCODED_BYTES_MAX), .after_seal = BODY(
        OPTIONAL_CODEC(disguised_fence),
        {BODY_MEMBER_OR_NIL(struct reply, hello.numbers), .why = "the commit numbers are malformed",
            .max = CLUSTER_ENCODED_BYTES_MAX, .use = BODY_OPTIONAL},
        OPTIONAL(hello.map_serial, "the map's serial number is not a number", FLAGGED_BY(hello.knows_maps)),
        DETAIL(hello.copy_serial, "the copy's serial number is not a number"),
        OPTIONAL(hello.knows_watch, "`knows watch` is not a boolean"),
        OPTIONAL_CODEC(disguised_outvoted),
        OPTIONAL(hello.settings_serial, "the settings' serial is not a number"),
        OPTIONAL(hello.moving_percent, "`moving percent` is not a percentage", .max = 100),
        OPTIONAL(hello.level, "the level is not a 32-bit number"))},
    [MESSAGE_GET_TAG] = {.body = BODY(
        FIELD(tag.newest, "the newest tag is malformed"),
        FIELD(tag.is_full, "`is full` is not a boolean"))},
    [MESSAGE_GET_DATA] = {.problem = data_problem, .payload_bytes_max = AREG_VALUE_BYTES_MAX, .body = data_body},
    [MESSAGE_PUT_DATA] = {.body = put_body},
    [MESSAGE_DIRECT_PUT] = {.body = put_body},
    [MESSAGE_LIST_KEYS] = {.body = BODY(
        FIELD(keys.has_more, "`has more` is not a boolean")),
        SEALED_PAYLOAD(KEY_PAGE_BYTES_MAX), .after_seal = BODY(
        OPTIONAL(keys.has_gap, "`has gap` is not a boolean"),
        CEILING)},
    [MESSAGE_STATUS] = {SEALED_PAYLOAD(STATUS_BYTES_MAX)},
    [MESSAGE_READ_CONFIG] = {.body = BODY(
        OPTIONAL(config.is_restored, "`is restored` is not a boolean"),
        OPTIONAL_CODEC(incarnations))},
    [MESSAGE_PREPARE] = {.problem = consensus_problem, .body = BODY(VOTE, OPTIONAL_CODEC(disguised_empty_vote))},
    [MESSAGE_ACCEPT] = {.problem = consensus_problem, .body = BODY(VOTE)},
    [MESSAGE_JOIN] = {.body = BODY(RUN)},
    [MESSAGE_FINALIZE] = {.body = BODY(RUN)},
    [MESSAGE_ADOPT] = {.body = BODY(
        FIELD(adopt.is_adopted, "`is adopted` is not a boolean"),
        OPTIONAL(adopt.handoffs.bits, "handoffs are not a 32-bit number"))},
    [MESSAGE_TRANSFER] = {.body = BODY(
        FIELD(transfer.parts_given, "the slices that were given are not a 32-bit number"),
        FIELD(transfer.parts_moved, "the slices that were moved are not a 32-bit number"),
        FIELD(transfer.register_count, "the count of registers is not a number"),
        FIELD(transfer.bytes, "the bytes that were moved are not a number"),
        FIELD(transfer.is_paused, "`is paused` is not a boolean"),
        FIELD(transfer.bytes_per_s, "the rate limit is not a number"),
        FIELD(transfer.stuck_count, "the count of stuck registers is not a 32-bit number"),
        OPTIONAL(transfer.is_restored, "`is restored` is not a boolean"))},
    [MESSAGE_CLAIM] = {.problem = data_problem, .body = data_body},
    [MESSAGE_SETTLE] = {.problem = settle_problem, .body = BODY(
        FIELD(settle.result, "the result of a settle is invalid", .max = SETTLED_ABSENT),
        FIELD(settle.tag, "the settled tag is malformed"),
        FIELD(settle.value_bytes, "a size that is not a 32-bit number")),
        SEALED_PAYLOAD(AREG_VALUE_BYTES_MAX), .after_seal = BODY(
        OPTIONAL(settle.ttl_left_ms, "the time that is left is out of range", .max = TTL_MS_MAX))},
    [MESSAGE_ALLOW] = {.body = BODY(
        FIELD(allow.is_fresh, "`is fresh` is not a boolean")),
        SEALED_PAYLOAD(ALLOW_ENCODED_BYTES_MAX)},
    [MESSAGE_READ_HISTORY] = {SEALED_PAYLOAD(HISTORY_PAGE_BYTES_MAX)},
    [MESSAGE_RESCUE] = {.body = BODY(CEILING)},
    [MESSAGE_LIST_LOST] = {.body = BODY(
        FIELD(keys.has_more, "`has more` is not a boolean")),
        SEALED_PAYLOAD(KEY_PAGE_BYTES_MAX)},
    [MESSAGE_READ_MAP] = {SEALED_PAYLOAD(MAP_ENCODED_BYTES_MAX)},
    [MESSAGE_READ_SETTINGS] = {SEALED_PAYLOAD(SETTINGS_ENCODED_BYTES_MAX)},
    [MESSAGE_WATCH] = {.body = BODY(
        FIELD(watch.cursor, "the cursor is malformed or too long", .max = WATCH_CURSOR_BYTES_MAX),
        FIELD(watch.is_restarted, "`is restarted` is not a boolean"),
        FIELD(watch.has_more, "`has more` is not a boolean"),
        FIELD(watch.is_crowded, "`is crowded` is not a boolean")),
        SEALED_PAYLOAD(WATCH_PAGE_BYTES_MAX), .after_seal = BODY(
        OPTIONAL(watch.shows_versions, "`shows versions` is not a boolean"))},
};

/* The formats of all other replies, by their status on the wire. UNSUPPORTED can have no body, like a HINT. */
static const struct reply_kind refusals[REPLY_UNSUPPORTED + 1] = {
    [REPLY_UNKNOWN_CONFIG] = {.body = BODY(OPTIONAL_CODEC(disguised_fence))},
    [REPLY_BUSY] = {.body = BODY(OPTIONAL_CODEC(disguised_fence), OPTIONAL_CODEC(disguised_held))},
    [REPLY_DENIED] = {.body = BODY(OPTIONAL_CODEC(denial))},
    [REPLY_INVALID] = {.body = BODY(
        OPTIONAL_CODEC(disguised_status),
        DETAIL(map_serial, "the map's serial number is not a number", .applies = is_old_map))},
    [REPLY_VERSION] = {.problem = hello_problem, .body = hello_body},
};
// clang-format on

static const struct reply_kind *kind_of(uint64_t number, enum reply_status status)
{
    if (!message_may_travel(number))
        return NULL;
    /* BUSY: there was no room for the request's payload. */
    if (!message_row((enum message_kind)number).name && status != REPLY_UNSUPPORTED && status != REPLY_BUSY)
        return NULL;
    return status == REPLY_OK ? &kinds[number] : &refusals[disguise_status(status)];
}

/* Check that the status of `next` fits the reply. The descriptor's content is not checked. */
static const char *next_problem(const struct reply *reply)
{
    const struct link *next = &reply->next;
    if (next->status > LINK_FINALIZED)
        return "the successor's status is unknown";
    if (next->descriptor.bytes > CONFIG_ENCODED_BYTES_MAX)
        return "the successor's descriptor is too long";
    if ((next->status == LINK_NONE) != (next->descriptor.bytes == 0))
        return "the successor's status and descriptor do not match";
    if (reply->status == REPLY_RETIRED && next->status != LINK_FINALIZED)
        return "a RETIRED reply lacks the finalized configuration";
    if (reply->status == REPLY_UNKNOWN_CONFIG && next->status == LINK_PENDING)
        return "an UNKNOWN_CONFIG reply names a pending successor";
    if (reply->status != REPLY_OK)
        return NULL;
    if (reply->kind == MESSAGE_HINT)
        return next->status == LINK_FINALIZED ? NULL : "a hint without a finalized configuration";
    return next->status == LINK_FINALIZED ? "an OK reply names a finalized successor" : NULL;
}

/* Why the reply is invalid, as a static text; NULL: it is valid. Used before encoding and after decoding. */
static const char *reply_problem(const struct reply *reply)
{
    if (reply->status > (enum reply_status)REPLY_STATUS_MAX)
        return "an unknown status";
    const struct reply_kind *kind = kind_of(reply->kind, reply->status);
    if (!kind)
        return "an unknown kind of reply";
    const char *problem = next_problem(reply);
    if (problem)
        return problem;
    if (reply->payload.bytes > kind->payload_bytes_max)
        return "the payload is too large, or does not belong there";
    return kind->problem ? kind->problem(reply) : NULL;
}

/* ---------------------------------------------------------------- writing and reading */

static void put_verdict(struct bytes_writer *writer, enum reply_status status, struct link next, size_t payload_bytes)
{
    field_put_number(writer, status);
    field_put_number(writer, next.status);
    field_put_bin_or_nil(writer, next.descriptor);
    field_put_size_or_nil(writer, payload_bytes);
}

static void get_verdict(struct field_reader *reader, struct reply *reply)
{
    reply->status = (enum reply_status)field_get_number(reader, REPLY_UNSUPPORTED, "an unknown status");
    reply->next.status =
        (enum link_status)field_get_number(reader, LINK_FINALIZED, "the successor's status is unknown");
    reply->next.descriptor =
        field_get_bin_or_nil(reader, CONFIG_ENCODED_BYTES_MAX, "the successor's descriptor is malformed or too long");
    reply->payload.bytes = field_get_size_or_nil(reader, "the payload's size is invalid");
}

void reply_put(struct bytes_writer *writer, const struct reply *reply)
{
    CHECK(reply_problem(reply) == NULL);
    const struct reply_kind *kind = kind_of(reply->kind, reply->status);
    const uint32_t body_count = body_field_count(kind->body, reply);
    const uint32_t later_count = body_field_count(kind->after_seal, reply);
    struct stand_in stand_in;
    const bool has_stand_in = disguise_stand_in(reply, &stand_in);
    field_put_array(writer, ADDRESS_FIELD_COUNT + (has_stand_in ? 2 : 1) * VERDICT_FIELD_COUNT + body_count +
                                kind->has_payload_seal + later_count);
    field_put_number(writer, reply->kind);
    field_put_number(writer, reply->op);
    field_put_number(writer, reply->phase);
    if (has_stand_in)
        put_verdict(writer, stand_in.status, stand_in.next, 0);
    put_verdict(writer, disguise_status(reply->status), reply->next, reply->payload.bytes);
    body_put(writer, kind->body, body_count, reply);
    if (kind->has_payload_seal)
        field_put_number(writer, seal_of(reply->payload));
    body_put(writer, kind->after_seal, later_count, reply);
}

#define FITS_HELLO(body) (sizeof(struct body) <= sizeof(struct hello_reply))
static_assert(FITS_HELLO(consensus_reply) && FITS_HELLO(transfer_progress) && FITS_HELLO(settle_reply) &&
                  FITS_HELLO(watch_reply),
              "clear_without_entries() clears these");

/* The entries take 4 KiB, and few of them are used. */
static void clear_without_entries(struct reply *reply)
{
    memset(reply, 0, offsetof(struct reply, hello) + sizeof reply->hello);
    reply->data.has_fragment = reply->data.has_handoffs = false;
    reply->data.handoff = (struct voters){0};
    reply->data.handoff_checksum = 0;
    reply->data.fragment_tag = TAG_ZERO;
    reply->payload = (struct slice){0};
}

void reply_get(struct field_reader *reader, struct reply *reply, struct payload_seal *payload_seal)
{
    clear_without_entries(reply);
    *payload_seal = (struct payload_seal){0};
    field_open_array(reader, "a reply is not an array");
    const uint64_t number = field_get_number(reader, UINT64_MAX, "the kind of a reply is not a number");
    reply->op = field_get_number(reader, UINT64_MAX, "the operation is not a number");
    reply->phase = (uint32_t)field_get_number(reader, UINT32_MAX, "the phase is not a 32-bit number");
    get_verdict(reader, reply);
    if (disguise_may_be_stand_in(number, reply->status) && field_has_more(reader))
        get_verdict(reader, reply);
    const struct reply_kind *kind = kind_of(number, reply->status);
    if (!kind) {
        field_fail(reader, "an unknown kind of reply");
        return;
    }
    reply->kind = (enum message_kind)number;
    body_get(reader, kind->body, reply);
    payload_seal->is_there = kind->has_payload_seal;
    if (payload_seal->is_there)
        payload_seal->sum = field_get_number(reader, UINT64_MAX, "the payload's checksum is not a number");
    body_get(reader, kind->after_seal, reply);
    field_close_array(reader);
    const char *problem = reader->why ? NULL : reply_problem(reply);
    if (problem)
        field_fail(reader, problem);
}
