/*
 * Packets of requests. Whatever is accepted can be sent on, and says the same when it is read again.
 */
#include "core/base/check.h"
#include "core/register/key.h"
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/packet.h"

/* What a replica relies on, said independently of how net/wire/ judges it. */
static void check_promises(const struct request *request)
{
    const enum message_kind kind = request->kind;
    const bool has_key = (kind >= MESSAGE_GET_TAG && kind <= MESSAGE_CONFIRM) || kind == MESSAGE_ADOPT ||
                         kind == MESSAGE_CLAIM || (kind == MESSAGE_SETTLE && request->settle.goal != SETTLE_SUCCESSOR);
    CHECK(kind >= MESSAGE_HELLO && kind < MESSAGE_MARK);
    if (kind > MESSAGE_WRITE_SETTINGS) /* of a later release: no replica sees it */
        return;
    CHECK(has_key ? key_is_valid(request->key) : request->key.bytes == 0);
    const bool has_descriptor =
        kind == MESSAGE_WRITE_CONFIG || kind == MESSAGE_ACCEPT || kind == MESSAGE_JOIN || kind == MESSAGE_FINALIZE;
    CHECK(request->descriptor.bytes <= CONFIG_ENCODED_BYTES_MAX);
    CHECK(kind == MESSAGE_TRANSFER || (request->descriptor.bytes > 0) == has_descriptor);
    CHECK(request->payload.bytes == 0 ||
          ((message_is_put(kind) || kind == MESSAGE_ALLOW || kind == MESSAGE_WRITE_HISTORY ||
            kind == MESSAGE_WRITE_MAP || kind == MESSAGE_WRITE_SETTINGS || kind == MESSAGE_TRANSFER) &&
           request->payload.owner));
    if (message_is_put(kind)) {
        CHECK(!tag_is_zero(request->put_data.entry.tag));
        CHECK(request->put_data.entry.value_bytes <= AREG_VALUE_BYTES_MAX);
        CHECK(request->put_data.entry.flags <= ENTRY_FLAGS_ALL);
    } else if (kind == MESSAGE_LIST_KEYS) {
        CHECK(request->list_keys.key_count_max > 0 && request->list_keys.key_count_max <= KEY_PAGE_COUNT_MAX);
    } else if (kind == MESSAGE_WATCH) {
        CHECK(request->watch.prefix.bytes <= AREG_KEY_BYTES_MAX && request->watch.shard_count > 0);
        CHECK(request->shard + UINT64_C(1) * request->watch.shard_count <= UINT32_MAX);
    } else if (kind == MESSAGE_PREPARE) {
        CHECK(request->prepare.ballot.round > 0 || request->prepare.ballot.proposer > 0);
    } else if (kind == MESSAGE_ACCEPT) {
        CHECK(request->accept.ballot.round > 0 || request->accept.ballot.proposer > 0);
    } else if (kind == MESSAGE_ADOPT) {
        CHECK(!tag_is_zero(request->adopt.entry.tag));
        CHECK(request->adopt.entry.value_bytes <= AREG_VALUE_BYTES_MAX);
    } else if (kind == MESSAGE_CLAIM) {
        CHECK(!tag_is_zero(request->claim.ballot) && request->claim.ballot.z < TAG_Z_MAX);
    } else if (kind == MESSAGE_TRANSFER) {
        CHECK(request->transfer.parts == 0 || request->descriptor.bytes > 0);
    } else if (kind == MESSAGE_REGISTER) {
        CHECK(name_is_valid(request->registration.host.text, HOST_ID_BYTES_MAX));
        CHECK(request->registration.incarnation > 0);
    } else if (kind == MESSAGE_SETTLE) {
        CHECK(request->settle.goal <= SETTLE_VALUE && request->settle.value_bytes <= AREG_VALUE_BYTES_MAX);
    } else if (kind == MESSAGE_ALLOW) {
        CHECK(request->payload.bytes <= ALLOW_ENCODED_BYTES_MAX);
    }
}

static enum areg_error copy_request(struct packet_reader *from, struct packet_writer *to)
{
    struct request request;
    const enum areg_error error = packet_next_request(from, &request);
    if (error != AREG_OK)
        return error;
    check_promises(&request);
    CHECK(packet_add_request(to, &request) == AREG_OK);
    return AREG_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    fuzz_rewrite(at, bytes, copy_request);
    return 0;
}
