#include "net/wire/disguise.h"

/* ---------------------------------------------------------------- statuses */

enum reply_status disguise_status(enum reply_status status)
{
    if (status == REPLY_HELD)
        return REPLY_BUSY;
    return status > REPLY_UNSUPPORTED ? REPLY_INVALID : status;
}

static bool has_late_status(const void *message)
{
    return ((const struct reply *)message)->status != REPLY_INVALID;
}

static void put_status(struct bytes_writer *writer, const void *message)
{
    field_put_number(writer, ((const struct reply *)message)->status);
}

static void get_status(struct field_reader *reader, void *message)
{
    const uint64_t status = field_get_number(reader, UINT64_MAX, "the status is not a number");
    if (status > REPLY_UNSUPPORTED && status <= REPLY_STATUS_MAX && disguise_status(status) == REPLY_INVALID)
        ((struct reply *)message)->status = (enum reply_status)status;
}

const struct body_codec disguised_status = {has_late_status, put_status, get_status};

static bool is_held(const void *message)
{
    return ((const struct reply *)message)->status == REPLY_HELD;
}

static void put_held(struct bytes_writer *writer, const void *message)
{
    field_put_bool(writer, is_held(message));
}

static void get_held(struct field_reader *reader, void *message)
{
    struct reply *reply = message;
    if (field_get_bool(reader, "`is held` is not a boolean") && reply->fence == FENCE_NONE)
        reply->status = REPLY_HELD;
}

const struct body_codec disguised_held = {is_held, put_held, get_held};

void disguise_old_map(const struct request *request, const struct host_id *host, uint64_t incarnation,
                      struct reply *reply)
{
    if (reply->status != REPLY_OLD_MAP || request->knows_maps)
        return;
    reply->status = REPLY_VERSION;
    reply->hello = hello_of(*host, incarnation);
}

/* ---------------------------------------------------------------- the fence */

enum { OUTVOTED_NUMBER = 4 };

/* Of all OK replies, only a HELLO shows the fence. */
static unsigned fence_number_of(const struct reply *reply)
{
    if (reply->status == REPLY_HELD)
        return FENCE_NONE;
    return reply->status == REPLY_OK && reply->fence == FENCE_NONE && reply->hello.is_outvoted ? OUTVOTED_NUMBER
                                                                                               : reply->fence;
}

static bool has_fence(const void *message)
{
    return fence_number_of(message) != FENCE_NONE;
}

static void put_fence(struct bytes_writer *writer, const void *message)
{
    field_put_number(writer, fence_number_of(message));
}

/* A state of a later release is one in which the host does not vote. */
static void get_fence(struct field_reader *reader, void *message)
{
    struct reply *reply = message;
    const uint64_t state = field_get_number(reader, UINT64_MAX, "the state of the fence is not a number");
    if (state != OUTVOTED_NUMBER)
        reply->fence = state <= FENCE_DAMAGED ? (enum fence_state)state : FENCE_WAITING;
    else if (reply->status == REPLY_OK)
        reply->hello.is_outvoted = true;
}

const struct body_codec disguised_fence = {has_fence, put_fence, get_fence};

static bool is_outvoted_and_fenced(const void *message)
{
    const struct reply *reply = message;
    return reply->hello.is_outvoted && reply->fence != FENCE_NONE;
}

static void put_outvoted(struct bytes_writer *writer, const void *message)
{
    field_put_bool(writer, ((const struct reply *)message)->hello.is_outvoted);
}

static void get_outvoted(struct field_reader *reader, void *message)
{
    ((struct reply *)message)->hello.is_outvoted |= field_get_bool(reader, "`is outvoted` is not a boolean");
}

const struct body_codec disguised_outvoted = {is_outvoted_and_fenced, put_outvoted, get_outvoted};

/* ---------------------------------------------------------------- the empty vote */

static void put_accepted(struct bytes_writer *writer, const void *message)
{
    const struct consensus_reply *consensus = &((const struct reply *)message)->consensus;
    ballot_put(writer, consensus_is_empty_vote(consensus) ? (struct ballot){0} : consensus->accepted);
}

static void get_accepted(struct field_reader *reader, void *message)
{
    ((struct reply *)message)->consensus.accepted = ballot_get(reader, "the accepted ballot is malformed");
}

const struct body_codec disguised_accepted = {.put = put_accepted, .get = get_accepted};

static bool can_vote_empty(const void *message)
{
    return ((const struct reply *)message)->consensus.can_vote_empty;
}

static void put_empty_vote(struct bytes_writer *writer, const void *message)
{
    const struct consensus_reply *consensus = &((const struct reply *)message)->consensus;
    ballot_put(writer, consensus_is_empty_vote(consensus) ? consensus->accepted : (struct ballot){0});
}

static void get_empty_vote(struct field_reader *reader, void *message)
{
    struct consensus_reply *consensus = &((struct reply *)message)->consensus;
    const struct ballot ballot = ballot_get(reader, "the ballot of the empty vote is malformed");
    if (consensus->descriptor.bytes == 0 && !ballot_is_none(consensus->accepted))
        return; /* The reply stays invalid. */
    consensus->can_vote_empty = true;
    if (consensus->descriptor.bytes == 0)
        consensus->accepted = ballot;
}

const struct body_codec disguised_empty_vote = {can_vote_empty, put_empty_vote, get_empty_vote};

/* ---------------------------------------------------------------- configurations */

bool disguise_stand_in(const struct reply *reply, struct stand_in *stand_in)
{
    const bool is_refusal = reply->status != REPLY_OK;
    if (reply->next.status == LINK_NONE || !(is_refusal || reply->kind == MESSAGE_HINT))
        return false;
    const size_t bytes = config_stand_in(reply->next.descriptor, stand_in->room);
    stand_in->status = is_refusal ? REPLY_UNSUPPORTED : REPLY_OK;
    stand_in->next = is_refusal ? (struct link){0} : (struct link){LINK_FINALIZED, slice_borrow(stand_in->room, bytes)};
    return bytes > 0;
}

bool disguise_may_be_stand_in(uint64_t kind, enum reply_status status)
{
    return status == REPLY_UNSUPPORTED || (status == REPLY_OK && kind == MESSAGE_HINT);
}
