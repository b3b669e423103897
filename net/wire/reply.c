#include "net/wire/reply.h"

#include "core/check.h"
#include "core/cluster_settings.h"
#include "core/watch_page.h"
#include "net/wire/body.h"
#include "net/wire/entry.h"
#include "net/wire/seal.h"

#include <string.h>

enum { REPLY_HEAD_FIELD_COUNT = 7, DATA_FIELD_COUNT = 4, HANDOFF_FIELD_COUNT = 3 };

/* ---------------------------------------------------------------- checks, and the bodies without a list */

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

/* The promise and the handoffs are left out from the end. */
static unsigned data_field_count(const struct data_reply *data)
{
    if (data->has_handoffs || data->handoff.bits)
        return DATA_FIELD_COUNT + 1 + HANDOFF_FIELD_COUNT;
    return DATA_FIELD_COUNT + !tag_is_zero(data->promised);
}

static void put_handoffs(struct bytes_writer *writer, const struct data_reply *data)
{
    const uint32_t count = data->has_handoffs ? data->entry_count : 0;
    field_put_array(writer, count);
    for (uint32_t i = 0; i < count; i++)
        field_put_number(writer, data->handoffs[i].bits);
    field_put_number(writer, data->handoff.bits);
    field_put_number(writer, data->handoff_checksum);
}

static void get_handoffs(struct field_reader *reader, struct data_reply *data)
{
    const uint32_t count = field_open_array(reader, "the handoffs are not an array");
    if (count != 0 && count != data->entry_count)
        field_fail(reader, "the handoffs do not match the entries");
    data->has_handoffs = count > 0;
    for (uint32_t i = 0; !reader->why && i < count; i++)
        data->handoffs[i].bits = (uint32_t)field_get_number(reader, UINT32_MAX, "handoffs are not a 32-bit number");
    field_close_array(reader);
    data->handoff.bits = (uint32_t)field_get_number(reader, UINT32_MAX, "the position is not a 32-bit number");
    data->handoff_checksum = (uint32_t)field_get_number(reader, UINT32_MAX, "the checksum is not a 32-bit number");
}

static void put_data(struct bytes_writer *writer, const struct reply *reply)
{
    const struct data_reply *data = &reply->data;
    field_put_tag(writer, data->trimmed);
    field_put_tag(writer, data->confirmed);
    field_put_array(writer, data->entry_count);
    for (unsigned i = 0; i < data->entry_count; i++)
        entry_put(writer, &data->entries[i]);
    if (data->has_fragment)
        field_put_tag(writer, data->fragment_tag);
    else
        field_put_nil(writer);
    if (data_field_count(data) > DATA_FIELD_COUNT)
        field_put_tag(writer, data->promised);
    if (data_field_count(data) > DATA_FIELD_COUNT + 1)
        put_handoffs(writer, data);
}

static void get_data(struct field_reader *reader, struct reply *reply)
{
    struct data_reply *data = &reply->data;
    data->trimmed = field_get_tag(reader, "the trimmed tag is malformed");
    data->confirmed = field_get_tag(reader, "the confirmed tag is malformed");
    data->entry_count = field_open_array(reader, "the entries are not an array");
    if (data->entry_count > ENTRY_COUNT_MAX)
        field_fail(reader, "too many entries");
    for (unsigned i = 0; !reader->why && i < data->entry_count; i++)
        entry_get(reader, &data->entries[i]);
    field_close_array(reader);
    data->has_fragment = !field_take_nil(reader);
    if (data->has_fragment)
        data->fragment_tag = field_get_tag(reader, "the fragment's tag is malformed");
    if (field_has_more(reader) && !field_take_nil(reader))
        data->promised = field_get_tag(reader, "the promised tag is malformed");
    if (field_has_more(reader))
        get_handoffs(reader, data);
}

static bool is_empty_vote(const struct consensus_reply *consensus)
{
    return consensus->can_vote_empty && consensus->descriptor.bytes == 0;
}

/* Of PREPARE and ACCEPT. */
static const char *consensus_problem(const struct reply *reply)
{
    const struct consensus_reply *consensus = &reply->consensus;
    if (consensus->descriptor.bytes > CONFIG_ENCODED_BYTES_MAX)
        return "the accepted descriptor is too long";
    return ballot_is_none(consensus->accepted) != (consensus->descriptor.bytes == 0) && !is_empty_vote(consensus)
               ? "an accepted descriptor without a ballot, or an accepted ballot without a descriptor"
               : NULL;
}

/*
 * Releases before 0.2.0 drop a reply with an accepted ballot and no descriptor. So the ballot of an empty vote travels
 * in a last field, which they skip. It is zero if the last vote is not empty.
 */
static const struct body_field empty_vote_body[] = {
    {BODY_BALLOT, 0, 0, "the ballot of the empty vote is malformed"},
    {0},
};

static bool has_empty_vote_field(const struct reply *reply)
{
    return reply->kind == MESSAGE_PREPARE && reply->status == REPLY_OK && reply->consensus.can_vote_empty;
}

static void put_promise(struct bytes_writer *writer, const struct body_field *body, const struct reply *reply)
{
    struct reply shown = {.consensus = reply->consensus};
    struct ballot empty_vote = {0};
    if (is_empty_vote(&reply->consensus)) {
        empty_vote = reply->consensus.accepted;
        shown.consensus.accepted = (struct ballot){0};
    }
    body_put(writer, body, &shown);
    body_put(writer, empty_vote_body, &empty_vote);
}

static void get_empty_vote(struct field_reader *reader, struct reply *reply)
{
    struct ballot empty_vote = {0};
    if (reply->kind != MESSAGE_PREPARE || reply->status != REPLY_OK || !field_has_more(reader))
        return;
    body_get(reader, empty_vote_body, &empty_vote);
    const char *problem = consensus_problem(reply);
    if (problem)
        field_fail(reader, problem);
    reply->consensus.can_vote_empty = true;
    if (reply->consensus.descriptor.bytes == 0)
        reply->consensus.accepted = empty_vote;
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

/* Older releases send no reason. One that only a later release knows is reported as a matter of the role. */
static void get_denial(struct field_reader *reader, struct reply *reply)
{
    if (!field_has_more(reader))
        return;
    const uint64_t number = field_get_number(reader, UINT64_MAX, "the reason of a denial is not a number");
    reply->denial = number <= DENIAL_MAX ? (enum denial)number : DENIAL_ROLE;
}

/* ---------------------------------------------------------------- the kinds */

struct reply_kind {
    const struct body_field *body;
    const char *(*problem)(const struct reply *reply); /* NULL: any body is good */
    uint32_t payload_bytes_max;
    bool has_payload_seal; /* which is one more field, after those of the body */
    bool has_data;         /* the body is a struct data_reply */
};

#define FIELD(member, why) BODY_FIELD(struct reply, member, 0, why)
#define SEALED_PAYLOAD(bytes_max) .payload_bytes_max = (bytes_max), .has_payload_seal = true

// clang-format off
static const struct body_field hello_body[] = {
    FIELD(hello.host, NULL),
    FIELD(hello.incarnation, "the incarnation is not a number"),
    FIELD(hello.version_min, "the lowest version is not a 32-bit number"),
    FIELD(hello.version_max, "the highest version is not a 32-bit number"),
    {0}};

static const struct body_field consensus_body[] = {
    FIELD(consensus.is_granted, "`is granted` is not a boolean"),
    FIELD(consensus.promised, "the promised ballot is malformed"),
    FIELD(consensus.accepted, "the accepted ballot is malformed"),
    {BODY_BIN_OR_NIL, CONFIG_ENCODED_BYTES_MAX, offsetof(struct reply, consensus.descriptor),
        "the accepted descriptor is malformed or too long"},
    {0}};

/* The formats of the OK replies that have a body or a payload. */
static const struct reply_kind kinds[MESSAGE_KIND_MAX + 1] = {
    [MESSAGE_HELLO] = {.problem = hello_problem, SEALED_PAYLOAD(CLUSTER_ENCODED_BYTES_MAX), .body = hello_body},
    [MESSAGE_GET_TAG] = {.body = BODY(
        FIELD(tag.newest, "the newest tag is malformed"),
        FIELD(tag.is_full, "`is full` is not a boolean"))},
    [MESSAGE_GET_DATA] = {.problem = data_problem, .payload_bytes_max = AREG_VALUE_BYTES_MAX, .has_data = true},
    [MESSAGE_LIST_KEYS] = {SEALED_PAYLOAD(KEY_PAGE_BYTES_MAX), .body = BODY(
        FIELD(keys.has_more, "`has more` is not a boolean"))},
    [MESSAGE_STATUS] = {SEALED_PAYLOAD(STATUS_BYTES_MAX)},
    [MESSAGE_PREPARE] = {.problem = consensus_problem, .body = consensus_body},
    [MESSAGE_ACCEPT] = {.problem = consensus_problem, .body = consensus_body},
    [MESSAGE_ADOPT] = {.body = BODY(FIELD(adopt.is_adopted, "`is adopted` is not a boolean"))},
    [MESSAGE_TRANSFER] = {.body = BODY(
        FIELD(transfer.parts_given, "the slices that were given are not a 32-bit number"),
        FIELD(transfer.parts_moved, "the slices that were moved are not a 32-bit number"),
        FIELD(transfer.register_count, "the count of registers is not a number"),
        FIELD(transfer.bytes, "the bytes that were moved are not a number"),
        FIELD(transfer.is_paused, "`is paused` is not a boolean"),
        FIELD(transfer.bytes_per_s, "the rate limit is not a number"),
        FIELD(transfer.stuck_count, "the count of stuck registers is not a 32-bit number"))},
    [MESSAGE_CLAIM] = {.problem = data_problem, .has_data = true},
    [MESSAGE_SETTLE] = {.problem = settle_problem, SEALED_PAYLOAD(AREG_VALUE_BYTES_MAX), .body = BODY(
        BODY_FIELD(struct reply, settle.result, SETTLED_ABSENT, "the result of a settle is invalid"),
        FIELD(settle.tag, "the settled tag is malformed"),
        FIELD(settle.value_bytes, "a size that is not a 32-bit number"))},
    [MESSAGE_ALLOW] = {SEALED_PAYLOAD(ALLOW_ENCODED_BYTES_MAX), .body = BODY(
        FIELD(allow.is_fresh, "`is fresh` is not a boolean"))},
    [MESSAGE_READ_HISTORY] = {SEALED_PAYLOAD(HISTORY_PAGE_BYTES_MAX)},
    [MESSAGE_LIST_LOST] = {SEALED_PAYLOAD(KEY_PAGE_BYTES_MAX), .body = BODY(
        FIELD(keys.has_more, "`has more` is not a boolean"))},
    [MESSAGE_READ_MAP] = {SEALED_PAYLOAD(MAP_ENCODED_BYTES_MAX)},
    [MESSAGE_READ_SETTINGS] = {SEALED_PAYLOAD(SETTINGS_ENCODED_BYTES_MAX)},
    [MESSAGE_WATCH] = {SEALED_PAYLOAD(WATCH_PAGE_BYTES_MAX), .body = BODY(
        BODY_FIELD(struct reply, watch.cursor, WATCH_CURSOR_BYTES_MAX, "the cursor is malformed or too long"),
        FIELD(watch.is_restarted, "`is restarted` is not a boolean"),
        FIELD(watch.has_more, "`has more` is not a boolean"),
        FIELD(watch.is_crowded, "`is crowded` is not a boolean"))},
};
// clang-format on

/* The formats of replies with any other status. */
static const struct reply_kind version_kind = {.problem = hello_problem, .body = hello_body};
static const struct reply_kind refusal_kind = {0};

static const struct reply_kind *kind_of(uint64_t number, enum reply_status status)
{
    if (!message_may_travel(number))
        return NULL;
    if (!message_row((enum message_kind)number).name) /* BUSY: there was no room for the request's payload */
        return status == REPLY_UNSUPPORTED || status == REPLY_BUSY ? &refusal_kind : NULL;
    if (status == REPLY_OK)
        return &kinds[number];
    return status == REPLY_VERSION ? &version_kind : &refusal_kind;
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
    const struct reply_kind *kind = kind_of(reply->kind, reply->status);
    if (!kind)
        return "an unknown kind of reply";
    if (reply->status > (enum reply_status)REPLY_STATUS_MAX)
        return "an unknown status";
    const char *problem = next_problem(reply);
    if (problem)
        return problem;
    if (reply->payload.bytes > kind->payload_bytes_max)
        return "the payload is too large, or does not belong there";
    return kind->problem ? kind->problem(reply) : NULL;
}

/*
 * These replies may end with the state of the fence, and a HELLO then with commit numbers, two serial numbers of
 * maps, `knows_watch`, and `is_outvoted`. Older releases skip them.
 */
static bool may_show_fence(const struct reply *reply)
{
    return reply->status == REPLY_OK ? reply->kind == MESSAGE_HELLO
                                     : reply->status == REPLY_BUSY || reply->status == REPLY_UNKNOWN_CONFIG;
}

/* In the place of FENCE_NONE, this number stands for `hello.is_outvoted`. With other states, it is a field. */
enum { OUTVOTED_NUMBER = 4 };

/* REPLY_HELD travels as BUSY, followed by FENCE_NONE and a flag. */
enum { HELD_FIELD_COUNT = 2 };

static void put_held(struct bytes_writer *writer)
{
    field_put_number(writer, FENCE_NONE);
    field_put_bool(writer, true);
}

static void get_held(struct field_reader *reader, struct reply *reply)
{
    if (reply->status == REPLY_BUSY && reply->fence == FENCE_NONE && field_has_more(reader) &&
        field_get_bool(reader, "`is held` is not a boolean"))
        reply->status = REPLY_HELD;
}

static unsigned fence_field_count(const struct reply *reply)
{
    if (!may_show_fence(reply))
        return 0;
    if (reply->status != REPLY_OK)
        return reply->fence != FENCE_NONE;
    if (reply->hello.knows_maps && reply->hello.moving_percent > 0)
        return 8;
    if (reply->hello.knows_maps && reply->hello.settings_serial > 0)
        return 7;
    if (reply->hello.knows_maps && reply->hello.is_outvoted && reply->fence != FENCE_NONE)
        return 6;
    if (reply->hello.knows_maps)
        return 4 + reply->hello.knows_watch;
    return reply->hello.numbers.bytes > 0 ? 2 : reply->fence != FENCE_NONE || reply->hello.is_outvoted;
}

static void get_fence(struct field_reader *reader, struct reply *reply)
{
    if (!may_show_fence(reply) || !field_has_more(reader))
        return;
    /* A state of a later release is one in which the host does not vote. */
    const uint64_t state = field_get_number(reader, UINT64_MAX, "the state of the fence is not a number");
    if (state != OUTVOTED_NUMBER)
        reply->fence = state <= FENCE_DAMAGED ? (enum fence_state)state : FENCE_WAITING;
    else if (reply->status == REPLY_OK)
        reply->hello.is_outvoted = true;
    if (reply->status == REPLY_OK && field_has_more(reader))
        reply->hello.numbers =
            field_get_bin_or_nil(reader, CLUSTER_ENCODED_BYTES_MAX, "the commit numbers are malformed");
    if (reply->status != REPLY_OK || !field_has_more(reader))
        return;
    reply->hello.knows_maps = true;
    reply->hello.map_serial = field_get_number(reader, UINT64_MAX, "the map's serial number is not a number");
    reply->hello.copy_serial = field_get_number(reader, UINT64_MAX, "the copy's serial number is not a number");
    reply->hello.knows_watch = field_has_more(reader) && field_get_bool(reader, "`knows watch` is not a boolean");
    reply->hello.is_outvoted |= field_has_more(reader) && field_get_bool(reader, "`is outvoted` is not a boolean");
    if (field_has_more(reader))
        reply->hello.settings_serial = field_get_number(reader, UINT64_MAX, "the settings' serial is not a number");
    if (field_has_more(reader))
        reply->hello.moving_percent = (uint8_t)field_get_number(reader, 100, "`moving percent` is not a percentage");
}

/* A status after UNSUPPORTED travels as INVALID, followed by the status, and for OLD_MAP by the serial number. */
static unsigned late_status_field_count(const struct reply *reply)
{
    return (reply->status > REPLY_UNSUPPORTED && reply->status != REPLY_HELD) + (reply->status == REPLY_OLD_MAP);
}

static enum reply_status status_on_wire(const struct reply *reply)
{
    return reply->status == REPLY_HELD ? REPLY_BUSY : late_status_field_count(reply) ? REPLY_INVALID : reply->status;
}

static void get_late_status(struct field_reader *reader, struct reply *reply)
{
    if (reply->status != REPLY_INVALID || !field_has_more(reader))
        return;
    const uint64_t status = field_get_number(reader, UINT64_MAX, "the status is not a number");
    if (status > REPLY_UNSUPPORTED && status <= REPLY_DELETED)
        reply->status = (enum reply_status)status;
    if (reply->status == REPLY_OLD_MAP)
        reply->map_serial = field_get_number(reader, UINT64_MAX, "the map's serial number is not a number");
}

/* These may end with the member's ceiling, which older releases skip. */
static bool may_show_ceiling(const struct reply *reply)
{
    return reply->status == REPLY_OK && (reply->kind == MESSAGE_LIST_KEYS || reply->kind == MESSAGE_RESCUE);
}

static bool shows_ceiling(const struct reply *reply)
{
    return may_show_ceiling(reply) && reply->ceiling_z > 0;
}

static bool is_flag_set(const struct reply *reply)
{
    return reply->status == REPLY_OK && ((reply->kind == MESSAGE_LIST_KEYS && reply->keys.has_gap) ||
                                         (reply->kind == MESSAGE_READ_CONFIG && reply->is_restored) ||
                                         (reply->kind == MESSAGE_TRANSFER && reply->transfer.is_restored) ||
                                         (reply->kind == MESSAGE_WATCH && reply->watch.shows_versions));
}

/* The flag is one more field if it is set, or if the ceiling follows. Older releases skip it. */
static bool has_flag(const struct reply *reply)
{
    return is_flag_set(reply) || (reply->kind == MESSAGE_LIST_KEYS && shows_ceiling(reply));
}

static void get_flag(struct field_reader *reader, struct reply *reply)
{
    if (reply->status != REPLY_OK || !field_has_more(reader))
        return;
    if (reply->kind == MESSAGE_LIST_KEYS)
        reply->keys.has_gap = field_get_bool(reader, "`has gap` is not a boolean");
    else if (reply->kind == MESSAGE_READ_CONFIG)
        reply->is_restored = field_get_bool(reader, "`is restored` is not a boolean");
    else if (reply->kind == MESSAGE_TRANSFER)
        reply->transfer.is_restored = field_get_bool(reader, "`is restored` is not a boolean");
    else if (reply->kind == MESSAGE_WATCH)
        reply->watch.shows_versions = field_get_bool(reader, "`shows versions` is not a boolean");
}

/* A settled value with a TTL ends with the time that is left. */
static bool has_ttl(const struct reply *reply)
{
    return reply->status == REPLY_OK && reply->kind == MESSAGE_SETTLE && reply->settle.ttl_left_ms > 0;
}

static void get_ttl(struct field_reader *reader, struct reply *reply)
{
    if (reply->status == REPLY_OK && reply->kind == MESSAGE_SETTLE && field_has_more(reader))
        reply->settle.ttl_left_ms = field_get_number(reader, TTL_MS_MAX, "the time that is left is out of range");
}

/* These may end with the host's run, which older releases skip. */
static bool may_show_run(const struct reply *reply)
{
    return reply->status == REPLY_OK && (reply->kind == MESSAGE_JOIN || reply->kind == MESSAGE_FINALIZE);
}

static bool shows_run(const struct reply *reply)
{
    return may_show_run(reply) && reply->run != 0;
}

/* An acknowledgement ends with the member's handoffs, if it has some. */
static bool may_show_handoffs(const struct reply *reply)
{
    return reply->status == REPLY_OK && (reply->kind == MESSAGE_PUT_DATA || reply->kind == MESSAGE_ADOPT);
}

static struct voters handoffs_of(const struct reply *reply)
{
    return reply->kind == MESSAGE_ADOPT ? reply->adopt.handoffs : reply->handoffs;
}

static bool shows_handoffs(const struct reply *reply)
{
    return may_show_handoffs(reply) && handoffs_of(reply).bits != 0;
}

/* The fields of the head that follow the reply's address. */
enum { VERDICT_FIELD_COUNT = 4 };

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

/*
 * A hint or a refusal may name a configuration that release 0.2.0 cannot decode. Then a verdict for that release comes
 * first, and it skips the rest. A hint gives it a stand-in, so that it asks the members. Their refusal is UNSUPPORTED,
 * which it reports as a version error.
 */
static size_t stand_in_of(const struct reply *reply, uint8_t stand_in[CONFIG_ENCODED_BYTES_MAX])
{
    const bool is_hint_or_refusal = reply->status != REPLY_OK || reply->kind == MESSAGE_HINT;
    return is_hint_or_refusal && reply->next.status != LINK_NONE ? config_stand_in(reply->next.descriptor, stand_in)
                                                                 : 0;
}

static bool may_be_for_former_release(uint64_t kind, enum reply_status status)
{
    return status == REPLY_UNSUPPORTED || (status == REPLY_OK && kind == MESSAGE_HINT);
}

void reply_put(struct bytes_writer *writer, const struct reply *reply)
{
    uint8_t stand_in[CONFIG_ENCODED_BYTES_MAX];
    const size_t stand_in_bytes = stand_in_of(reply, stand_in);
    CHECK(reply_problem(reply) == NULL);
    const struct reply_kind *kind = kind_of(reply->kind, reply->status);
    const unsigned data_count = kind->has_data ? data_field_count(&reply->data) : 0;
    const bool is_denied = reply->status == REPLY_DENIED;
    const unsigned late_count = late_status_field_count(reply);
    const unsigned fence_count = fence_field_count(reply);
    const unsigned held_count = reply->status == REPLY_HELD ? HELD_FIELD_COUNT : 0;
    field_put_array(writer, REPLY_HEAD_FIELD_COUNT + body_field_count(kind->body) + data_count + is_denied +
                                late_count + kind->has_payload_seal + has_flag(reply) + has_ttl(reply) + fence_count +
                                has_empty_vote_field(reply) + shows_run(reply) + shows_ceiling(reply) + held_count +
                                shows_handoffs(reply) + (stand_in_bytes > 0 ? VERDICT_FIELD_COUNT : 0));
    field_put_number(writer, reply->kind);
    field_put_number(writer, reply->op);
    field_put_number(writer, reply->phase);
    if (stand_in_bytes > 0 && reply->status == REPLY_OK)
        put_verdict(writer, REPLY_OK, (struct link){LINK_FINALIZED, slice_borrow(stand_in, stand_in_bytes)}, 0);
    else if (stand_in_bytes > 0)
        put_verdict(writer, REPLY_UNSUPPORTED, (struct link){0}, 0);
    put_verdict(writer, status_on_wire(reply), reply->next, reply->payload.bytes);
    if (has_empty_vote_field(reply))
        put_promise(writer, kind->body, reply);
    else
        body_put(writer, kind->body, reply);
    if (kind->has_data)
        put_data(writer, reply);
    if (is_denied)
        field_put_number(writer, reply->denial);
    if (late_count > 0)
        field_put_number(writer, reply->status);
    if (late_count > 1)
        field_put_number(writer, reply->map_serial);
    if (kind->has_payload_seal)
        field_put_number(writer, seal_of(reply->payload));
    if (has_flag(reply))
        field_put_bool(writer, is_flag_set(reply));
    if (shows_ceiling(reply))
        field_put_number(writer, reply->ceiling_z);
    if (has_ttl(reply))
        field_put_number(writer, reply->settle.ttl_left_ms);
    if (shows_run(reply))
        field_put_number(writer, reply->run);
    if (shows_handoffs(reply))
        field_put_number(writer, handoffs_of(reply).bits);
    if (held_count > 0)
        put_held(writer);
    if (fence_count > 0)
        field_put_number(writer,
                         reply->fence == FENCE_NONE && reply->hello.is_outvoted ? OUTVOTED_NUMBER : reply->fence);
    if (fence_count > 1)
        field_put_bin_or_nil(writer, reply->hello.numbers);
    if (fence_count > 2) {
        field_put_number(writer, reply->hello.map_serial);
        field_put_number(writer, reply->hello.copy_serial);
    }
    if (fence_count > 4)
        field_put_bool(writer, reply->hello.knows_watch);
    if (fence_count > 5)
        field_put_bool(writer, reply->hello.is_outvoted);
    if (fence_count > 6)
        field_put_number(writer, reply->hello.settings_serial);
    if (fence_count > 7)
        field_put_number(writer, reply->hello.moving_percent);
}

#define FITS_HELLO(body) (sizeof(struct body) <= sizeof(struct hello_reply))
_Static_assert(FITS_HELLO(consensus_reply) && FITS_HELLO(transfer_progress) && FITS_HELLO(settle_reply) &&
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
    if (may_be_for_former_release(number, reply->status) && field_has_more(reader))
        get_verdict(reader, reply);
    const struct reply_kind *kind = kind_of(number, reply->status);
    if (!kind) {
        field_fail(reader, "an unknown kind of reply");
        return;
    }
    reply->kind = (enum message_kind)number;
    body_get(reader, kind->body, reply);
    if (kind->has_data)
        get_data(reader, reply);
    if (reply->status == REPLY_DENIED)
        get_denial(reader, reply);
    get_late_status(reader, reply);
    payload_seal->is_there = kind->has_payload_seal;
    if (payload_seal->is_there)
        payload_seal->sum = field_get_number(reader, UINT64_MAX, "the payload's checksum is not a number");
    get_flag(reader, reply);
    if (may_show_ceiling(reply) && field_has_more(reader))
        reply->ceiling_z = field_get_number(reader, TAG_Z_MAX - 1, "the ceiling is out of range");
    get_ttl(reader, reply);
    if (may_show_run(reply) && field_has_more(reader))
        reply->run = field_get_number(reader, UINT64_MAX, "the run is not a number");
    if (may_show_handoffs(reply) && field_has_more(reader)) {
        struct voters *handoffs = reply->kind == MESSAGE_ADOPT ? &reply->adopt.handoffs : &reply->handoffs;
        handoffs->bits = (uint32_t)field_get_number(reader, UINT32_MAX, "handoffs are not a 32-bit number");
    }
    get_fence(reader, reply);
    get_held(reader, reply);
    get_empty_vote(reader, reply);
    field_close_array(reader);
    const char *problem = reader->why ? NULL : reply_problem(reply);
    if (problem)
        field_fail(reader, problem);
}
