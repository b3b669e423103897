#include "tests/unit/net/link/pipe.h"

#include "core/base/check.h"

#include <stdlib.h>
#include <string.h>

void pipe_put(struct pipe *pipe, const struct packet *parcel)
{
    if (pipe->count == pipe->room) {
        pipe->room = pipe->room ? 2 * pipe->room : 16;
        pipe->parcels = realloc(pipe->parcels, pipe->room * sizeof *pipe->parcels);
        CHECK(pipe->parcels != NULL);
    }
    pipe->parcels[pipe->count++] = *parcel;
}

bool pipe_take(struct pipe *pipe, struct packet *parcel)
{
    if (pipe->count == 0)
        return false;
    *parcel = pipe->parcels[0];
    memmove(pipe->parcels, pipe->parcels + 1, --pipe->count * sizeof *pipe->parcels);
    return true;
}

void pipe_clear(struct pipe *pipe)
{
    for (unsigned i = 0; i < pipe->count; i++)
        packet_fini(&pipe->parcels[i]);
    pipe->count = 0;
}

void pipe_fini(struct pipe *pipe)
{
    pipe_clear(pipe);
    free(pipe->parcels);
}

void pipe_copy(struct packet *to, const struct packet *from)
{
    *to = *from;
    slice_ref(to->header);
    for (unsigned i = 0; i < to->payload_count; i++)
        slice_ref(to->payloads[i]);
}

unsigned pipe_fill(struct pipe *pipe, struct peer_link *link, uint64_t now_ns)
{
    struct packet parcel;
    unsigned count = 0;
    for (; link_next_parcel(link, now_ns, &parcel); count++)
        pipe_put(pipe, &parcel);
    link_check(link);
    return count;
}

static uint8_t byte_at(size_t index, uint64_t mark)
{
    return (uint8_t)(index * 31 + (index >> 8) + mark * 7);
}

struct slice make_payload(size_t bytes, uint64_t mark)
{
    if (bytes == 0)
        return (struct slice){0};
    struct buffer *buffer = buffer_create(bytes);
    CHECK(buffer != NULL);
    for (size_t i = 0; i < bytes; i++)
        buffer_at(buffer)[i] = byte_at(i, mark);
    return slice_of(buffer, 0, bytes);
}

bool is_payload(struct slice payload, size_t bytes, uint64_t mark)
{
    bool is_same = payload.bytes == bytes;
    for (size_t i = 0; is_same && i < bytes; i++)
        is_same = payload.at[i] == byte_at(i, mark);
    return is_same;
}

struct request make_put(uint64_t op, size_t payload_bytes)
{
    struct request request = {.kind = MESSAGE_PUT_DATA, .op = op, .key = slice_borrow("k", 1)};
    request.put_data.entry = (struct entry){.tag = {1, op}, .value_bytes = (uint32_t)payload_bytes};
    request.payload = make_payload(payload_bytes, op);
    return request;
}

struct reply make_data(uint64_t op, size_t payload_bytes)
{
    struct reply reply = {.kind = MESSAGE_GET_DATA, .op = op};
    reply.data = (struct data_reply){.entry_count = 1, .has_fragment = true, .fragment_tag = {1, op}};
    reply.data.entries[0] = (struct entry){.tag = {1, op}, .value_bytes = (uint32_t)payload_bytes};
    reply.payload = make_payload(payload_bytes, op);
    return reply;
}
