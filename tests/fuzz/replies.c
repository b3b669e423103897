/*
 * Packets of replies. Whatever is accepted can be sent on, and says the same when it is read again.
 */
#include "core/base/check.h"
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/packet.h"

/* Whoever walks along configurations relies on it. */
static void check_next(const struct reply *reply)
{
    const enum link_status next = reply->next.status;
    CHECK(next <= LINK_FINALIZED);
    CHECK((next == LINK_NONE) == (reply->next.descriptor.bytes == 0));
    CHECK(reply->next.descriptor.bytes <= CONFIG_ENCODED_BYTES_MAX);
    if (reply->status == REPLY_OK)
        CHECK((next == LINK_FINALIZED) == (reply->kind == MESSAGE_HINT));
    if (reply->status == REPLY_RETIRED)
        CHECK(next == LINK_FINALIZED);
    if (reply->status == REPLY_UNKNOWN_CONFIG)
        CHECK(next != LINK_PENDING);
}

static void check_consensus(const struct consensus_reply *consensus)
{
    const bool has_accepted = consensus->accepted.round > 0 || consensus->accepted.proposer > 0;
    CHECK(has_accepted == (consensus->descriptor.bytes > 0) || (has_accepted && consensus->can_vote_empty));
    CHECK(consensus->descriptor.bytes <= CONFIG_ENCODED_BYTES_MAX);
}

/* What a client relies on, said independently of how net/wire/ judges it. */
static void check_promises(const struct reply *reply)
{
    CHECK(reply->kind >= MESSAGE_HELLO && reply->kind < MESSAGE_MARK);
    CHECK(reply->kind <= MESSAGE_WRITE_SETTINGS || reply->status == REPLY_UNSUPPORTED || reply->status == REPLY_BUSY);
    CHECK(reply->status <= REPLY_HELD);
    check_next(reply);
    CHECK(reply->payload.bytes == 0 || (reply->status == REPLY_OK && reply->payload.owner));
    if (reply->status == REPLY_OK && (reply->kind == MESSAGE_PREPARE || reply->kind == MESSAGE_ACCEPT))
        check_consensus(&reply->consensus);
    CHECK(reply->status != REPLY_DENIED || (int)reply->denial <= DENIAL_MAX);
    if (reply->status == REPLY_OK && reply->kind == MESSAGE_SETTLE) {
        CHECK(reply->settle.result <= SETTLED_ABSENT && reply->settle.value_bytes <= AREG_VALUE_BYTES_MAX);
        CHECK(reply->payload.bytes == 0 ||
              (reply->settle.result == SETTLED_OTHER && reply->payload.bytes == reply->settle.value_bytes));
    }
    if ((reply->kind != MESSAGE_GET_DATA && reply->kind != MESSAGE_CLAIM) || reply->status != REPLY_OK)
        return;
    CHECK(reply->data.entry_count <= ENTRY_COUNT_MAX);
    CHECK(reply->data.has_fragment || reply->payload.bytes == 0);
    struct tag before = TAG_ZERO;
    for (unsigned i = 0; i < reply->data.entry_count; i++) {
        CHECK(tag_compare(before, reply->data.entries[i].tag) < 0);
        CHECK(reply->data.entries[i].value_bytes <= AREG_VALUE_BYTES_MAX);
        CHECK(reply->data.entries[i].flags <= ENTRY_FLAGS_ALL);
        before = reply->data.entries[i].tag;
        struct lineage child;
        CHECK(tag_compare(lineage_version(reply->data.entries[i].lineage, before), before) <= 0);
        if (before.z >= TAG_Z_MAX)
            continue;
        lineage_init_child(&child, reply->data.entries[i].lineage, (struct tag){before.z + 1, before.w});
        CHECK(lineage_is_valid(lineage_slice(&child), TAG_ABOVE_ALL));
    }
}

static enum areg_error copy_reply(struct packet_reader *from, struct packet_writer *to)
{
    struct reply reply;
    const enum areg_error error = packet_next_reply(from, &reply);
    if (error != AREG_OK)
        return error;
    check_promises(&reply);
    CHECK(packet_add_reply(to, &reply) == AREG_OK);
    return AREG_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    fuzz_rewrite(at, bytes, copy_reply);
    return 0;
}
