#include "net/wire/request.h"

#include "core/check.h"
#include "core/key.h"
#include "net/wire/ballot.h"
#include "net/wire/entry.h"

#include <string.h>

enum { REQUEST_HEAD_FIELD_COUNT = 8 };

/* ---------------------------------------------------------------- the bodies: validate, encode, decode */

/* A trailing field, which older releases skip. */
static bool has_numbers(const struct request *request)
{
    return request->kind == MESSAGE_HELLO && request->hello.numbers.bytes > 0;
}

static void put_hello(struct bytes_writer *writer, const struct request *request)
{
    field_put_bool(writer, request->hello.wants_cluster);
    if (has_numbers(request))
        field_put_bin(writer, request->hello.numbers);
}

static void get_hello(struct field_reader *reader, struct request *request)
{
    request->hello.wants_cluster = field_get_bool(reader, "`wants cluster` is not a boolean");
    if (field_has_more(reader))
        request->hello.numbers =
            field_get_bin_or_nil(reader, CLUSTER_ENCODED_BYTES_MAX, "the commit numbers are malformed");
}

static const char *get_tag_problem(const struct request *request)
{
    return request->get_tag.fragment_bytes <= AREG_VALUE_BYTES_MAX ? NULL
                                                                   : "the fragment size exceeds the largest value";
}

static void put_get_tag(struct bytes_writer *writer, const struct request *request)
{
    field_put_number(writer, request->get_tag.fragment_bytes);
}

static void get_get_tag(struct field_reader *reader, struct request *request)
{
    request->get_tag.fragment_bytes =
        (uint32_t)field_get_number(reader, UINT32_MAX, "a size that is not a 32-bit number");
}

static const char *get_data_problem(const struct request *request)
{
    const struct get_data *get = &request->get_data;
    if (get->want > WANT_TAG)
        return "the choice of fragment is invalid";
    return get->want == WANT_TAG && tag_is_zero(get->tag) ? "the wanted tag is zero" : NULL;
}

static void put_get_data(struct bytes_writer *writer, const struct request *request)
{
    field_put_number(writer, request->get_data.want);
    if (request->get_data.want == WANT_TAG)
        field_put_tag(writer, request->get_data.tag);
    else
        field_put_nil(writer);
}

static void get_get_data(struct field_reader *reader, struct request *request)
{
    request->get_data.want = (enum want)field_get_number(reader, WANT_TAG, "the choice of fragment is invalid");
    if (request->get_data.want == WANT_TAG)
        request->get_data.tag = field_get_tag(reader, "the wanted tag is malformed");
    else
        field_get_nil(reader, "an unexpected tag");
}

static const char *put_data_problem(const struct request *request)
{
    return entry_problem(&request->put_data.entry);
}

/* Only puts of decided configurations have this field. */
static bool has_dead_min(const struct request *request)
{
    return request->kind == MESSAGE_PUT_DATA && request->put_data.entry.lineage.bytes > 0;
}

static void put_put_data(struct bytes_writer *writer, const struct request *request)
{
    entry_put(writer, &request->put_data.entry);
    if (has_dead_min(request))
        field_put_tag(writer, request->put_data.dead_min);
}

static void get_put_data(struct field_reader *reader, struct request *request)
{
    entry_get(reader, &request->put_data.entry);
    if (has_dead_min(request))
        request->put_data.dead_min = field_get_tag(reader, "the smallest dead tag is malformed");
}

static const char *claim_problem(const struct request *request)
{
    const struct tag ballot = request->claim.ballot;
    return tag_is_zero(ballot) || ballot.z >= TAG_Z_MAX ? "the ballot of a claim is out of range" : NULL;
}

static void put_claim(struct bytes_writer *writer, const struct request *request)
{
    field_put_tag(writer, request->claim.ballot);
    field_put_tag(writer, request->claim.newest_max);
    field_put_number(writer, request->claim.needed_bytes);
}

static void get_claim(struct field_reader *reader, struct request *request)
{
    request->claim.ballot = field_get_tag(reader, "the ballot of a claim is malformed");
    request->claim.newest_max = field_get_tag(reader, "the condition of a claim is malformed");
    request->claim.needed_bytes =
        (uint32_t)field_get_number(reader, UINT32_MAX, "the size in a claim is not a 32-bit number");
}

static const char *confirm_problem(const struct request *request)
{
    return tag_is_zero(request->confirm.tag) ? "the confirmed tag is zero" : NULL;
}

static void put_confirm(struct bytes_writer *writer, const struct request *request)
{
    field_put_tag(writer, request->confirm.tag);
}

static void get_confirm(struct field_reader *reader, struct request *request)
{
    request->confirm.tag = field_get_tag(reader, "the confirmed tag is malformed");
}

static const char *list_keys_problem(const struct request *request)
{
    const struct list_keys *list = &request->list_keys;
    if (list->prefix.bytes > AREG_KEY_BYTES_MAX || list->after.bytes > AREG_KEY_BYTES_MAX)
        return "the prefix or the start key is too long";
    return list->key_count_max >= 1 && list->key_count_max <= KEY_PAGE_COUNT_MAX ? NULL
                                                                                 : "the count of keys is out of range";
}

static void put_list_keys(struct bytes_writer *writer, const struct request *request)
{
    field_put_bin(writer, request->list_keys.prefix);
    field_put_bin(writer, request->list_keys.after);
    field_put_number(writer, request->list_keys.key_count_max);
}

static void get_list_keys(struct field_reader *reader, struct request *request)
{
    struct list_keys *list = &request->list_keys;
    list->prefix = field_get_bin(reader, 0, AREG_KEY_BYTES_MAX, "the prefix is malformed or too long");
    list->after = field_get_bin(reader, 0, AREG_KEY_BYTES_MAX, "the start key is malformed or too long");
    list->key_count_max = (uint32_t)field_get_number(reader, UINT32_MAX, "the count of keys is not a 32-bit number");
}

static const char *prepare_problem(const struct request *request)
{
    return ballot_is_none(request->prepare.ballot) ? "the ballot of a prepare is zero" : NULL;
}

static void put_prepare(struct bytes_writer *writer, const struct request *request)
{
    ballot_put(writer, request->prepare.ballot);
}

static void get_prepare(struct field_reader *reader, struct request *request)
{
    request->prepare.ballot = ballot_get(reader, "the ballot of a prepare is malformed");
}

static const char *accept_problem(const struct request *request)
{
    return ballot_is_none(request->accept.ballot) ? "the ballot of an accept is zero" : NULL;
}

static void put_accept(struct bytes_writer *writer, const struct request *request)
{
    ballot_put(writer, request->accept.ballot);
}

static void get_accept(struct field_reader *reader, struct request *request)
{
    request->accept.ballot = ballot_get(reader, "the ballot of an accept is malformed");
}

static const char *adopt_problem(const struct request *request)
{
    return entry_problem(&request->adopt.entry);
}

static void put_adopt(struct bytes_writer *writer, const struct request *request)
{
    entry_put(writer, &request->adopt.entry);
}

static void get_adopt(struct field_reader *reader, struct request *request)
{
    entry_get(reader, &request->adopt.entry);
}

static const char *transfer_problem(const struct request *request)
{
    return request->transfer.parts != 0 && request->descriptor.bytes == 0
               ? "slices to move without a source configuration"
               : NULL;
}

static void put_transfer(struct bytes_writer *writer, const struct request *request)
{
    field_put_number(writer, request->transfer.parts);
    field_put_bool(writer, request->transfer.sets_pace);
    field_put_bool(writer, request->transfer.is_paused);
    field_put_number(writer, request->transfer.bytes_per_s);
}

static void get_transfer(struct field_reader *reader, struct request *request)
{
    struct transfer *transfer = &request->transfer;
    transfer->parts = (uint32_t)field_get_number(reader, UINT32_MAX, "the slices to be moved are not a 32-bit number");
    transfer->sets_pace = field_get_bool(reader, "`sets pace` is not a boolean");
    transfer->is_paused = field_get_bool(reader, "`is paused` is not a boolean");
    transfer->bytes_per_s = field_get_number(reader, UINT64_MAX, "the rate limit is not a number");
}

static const char *registration_problem(const struct request *request)
{
    struct host_id parsed;
    if (!host_id_parse(request->registration.host.text, &parsed))
        return "the host's id is invalid";
    return request->registration.incarnation == 0 ? "the incarnation is zero" : NULL;
}

static void put_registration(struct bytes_writer *writer, const struct request *request)
{
    field_put_text(writer, request->registration.host.text);
    field_put_number(writer, request->registration.incarnation);
}

static void get_registration(struct field_reader *reader, struct request *request)
{
    request->registration.host = field_get_host_id(reader);
    request->registration.incarnation = field_get_number(reader, UINT64_MAX, "the incarnation is not a number");
}

static const char *settle_problem(const struct request *request)
{
    if (request->settle.goal > SETTLE_VALUE)
        return "the goal of a settle is invalid";
    return request->settle.value_bytes <= AREG_VALUE_BYTES_MAX ? NULL
                                                               : "the size in a settle exceeds the largest value";
}

static void put_settle(struct bytes_writer *writer, const struct request *request)
{
    field_put_number(writer, request->settle.goal);
    field_put_number(writer, request->settle.config_index);
    field_put_tag(writer, request->settle.tag);
    field_put_number(writer, request->settle.value_bytes);
}

static void get_settle(struct field_reader *reader, struct request *request)
{
    struct settle *settle = &request->settle;
    settle->goal = (enum settle_goal)field_get_number(reader, SETTLE_VALUE, "the goal of a settle is invalid");
    settle->config_index =
        (uint32_t)field_get_number(reader, UINT32_MAX, "the configuration's index is not a 32-bit number");
    settle->tag = field_get_tag(reader, "the tag in a settle is malformed");
    settle->value_bytes = (uint32_t)field_get_number(reader, UINT32_MAX, "a size that is not a 32-bit number");
}

static void put_allow(struct bytes_writer *writer, const struct request *request)
{
    field_put_bin(writer, slice_borrow(request->allow.known, DIGEST_BYTES));
}

static void get_allow(struct field_reader *reader, struct request *request)
{
    const struct slice known =
        field_get_bin(reader, DIGEST_BYTES, DIGEST_BYTES, "the allow-list's digest is malformed");
    if (known.bytes)
        memcpy(request->allow.known, known.at, DIGEST_BYTES);
}

static void put_scrub(struct bytes_writer *writer, const struct request *request)
{
    field_put_bool(writer, request->scrub.reads_fragments);
}

static void get_scrub(struct field_reader *reader, struct request *request)
{
    request->scrub.reads_fragments = field_get_bool(reader, "`reads fragments` is not a boolean");
}

static void put_read_history(struct bytes_writer *writer, const struct request *request)
{
    field_put_number(writer, request->read_history.index_max);
}

static void get_read_history(struct field_reader *reader, struct request *request)
{
    request->read_history.index_max =
        (uint32_t)field_get_number(reader, UINT32_MAX, "the configuration's index is not a 32-bit number");
}

/* ---------------------------------------------------------------- the kinds */

/* Whether a kind of request carries a descriptor. */
enum descriptor_use {
    DESCRIPTOR_NONE = 0,
    DESCRIPTOR_NEEDED,
    DESCRIPTOR_OPTIONAL, /* the kind's `problem` function may still require it */
};

struct request_kind {
    uint32_t body_field_count;
    const char *(*problem)(const struct request *request); /* NULL: any body is good */
    void (*put_body)(struct bytes_writer *writer, const struct request *request);
    void (*get_body)(struct field_reader *reader, struct request *request);
    enum descriptor_use descriptor;
    uint32_t payload_bytes_max;
};

/* The kinds that have a body, a descriptor or a payload. */
static const struct request_kind kinds[MESSAGE_KIND_MAX + 1] = {
    [MESSAGE_HELLO] = {1, NULL, put_hello, get_hello, DESCRIPTOR_NONE, 0},
    [MESSAGE_GET_TAG] = {1, get_tag_problem, put_get_tag, get_get_tag, DESCRIPTOR_NONE, 0},
    [MESSAGE_GET_DATA] = {2, get_data_problem, put_get_data, get_get_data, DESCRIPTOR_NONE, 0},
    [MESSAGE_PUT_DATA] = {1, put_data_problem, put_put_data, get_put_data, DESCRIPTOR_NONE, AREG_VALUE_BYTES_MAX},
    [MESSAGE_CONFIRM] = {1, confirm_problem, put_confirm, get_confirm, DESCRIPTOR_NONE, 0},
    [MESSAGE_LIST_KEYS] = {3, list_keys_problem, put_list_keys, get_list_keys, DESCRIPTOR_NONE, 0},
    [MESSAGE_WRITE_CONFIG] = {.descriptor = DESCRIPTOR_NEEDED},
    [MESSAGE_PREPARE] = {1, prepare_problem, put_prepare, get_prepare, DESCRIPTOR_NONE, 0},
    [MESSAGE_ACCEPT] = {1, accept_problem, put_accept, get_accept, DESCRIPTOR_NEEDED, 0},
    [MESSAGE_JOIN] = {.descriptor = DESCRIPTOR_NEEDED},
    [MESSAGE_FINALIZE] = {.descriptor = DESCRIPTOR_NEEDED},
    [MESSAGE_ADOPT] = {1, adopt_problem, put_adopt, get_adopt, DESCRIPTOR_NONE, 0},
    [MESSAGE_TRANSFER] = {4, transfer_problem, put_transfer, get_transfer, DESCRIPTOR_OPTIONAL, 0},
    [MESSAGE_REGISTER] = {2, registration_problem, put_registration, get_registration, DESCRIPTOR_NONE, 0},
    [MESSAGE_CLAIM] = {3, claim_problem, put_claim, get_claim, DESCRIPTOR_NONE, 0},
    [MESSAGE_SETTLE] = {4, settle_problem, put_settle, get_settle, DESCRIPTOR_NONE, 0},
    [MESSAGE_ALLOW] = {1, NULL, put_allow, get_allow, DESCRIPTOR_NONE, ALLOW_ENCODED_BYTES_MAX},
    [MESSAGE_SCRUB] = {1, NULL, put_scrub, get_scrub, DESCRIPTOR_NONE, 0},
    [MESSAGE_READ_HISTORY] = {1, NULL, put_read_history, get_read_history, DESCRIPTOR_NONE, 0},
    [MESSAGE_WRITE_HISTORY] = {.payload_bytes_max = HISTORY_PAGE_BYTES_MAX},
};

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
    field_put_array(writer,
                    REQUEST_HEAD_FIELD_COUNT + kind->body_field_count + has_dead_min(request) + has_numbers(request));
    field_put_number(writer, request->kind);
    field_put_number(writer, request->op);
    field_put_number(writer, request->phase);
    field_put_number(writer, request->shard);
    field_put_bin(writer, slice_borrow(request->config.bytes, sizeof request->config.bytes));
    field_put_bin(writer, request->key);
    field_put_bin_or_nil(writer, request->descriptor);
    field_put_size_or_nil(writer, request->payload.bytes);
    if (kind->put_body)
        kind->put_body(writer, request);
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
    if (kind->get_body)
        kind->get_body(reader, request);
    field_close_array(reader);
    const char *problem = reader->why ? NULL : request_problem(request);
    if (problem)
        field_fail(reader, problem);
}
