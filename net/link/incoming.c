/*
 * Parcels to packets. One large payload at a time is put together, in the order in which its pieces were sent: when one
 * is missing, the rest is dropped, and the message counts as lost, like any other that does not arrive.
 */
#include "net/link/inside.h"

#include <string.h>

/* ---------------------------------------------------------------- pieces */

void incoming_drop(struct peer_link *link)
{
    struct gathering *gathering = &link->gathering;
    if (!gathering->is_on)
        return;
    buffer_unref(gathering->memory);
    slice_unref(&gathering->header);
    *gathering = (struct gathering){0};
    if (!is_client(link))
        room_leave(link->room, &link->host.seat);
}

void link_drop_idle(struct peer_link *link)
{
    if (link->gathering.memory)
        incoming_drop(link);
}

/* There is no room for the payload of a request: answer BUSY, and the client sends it again. */
static void refuse(struct peer_link *link, struct packet *start, size_t whole_bytes, uint64_t now_ns)
{
    struct packet_reader reader;
    struct request request;
    uint32_t version;
    const size_t piece_bytes = start->payloads[0].bytes;
    start->payloads[0].bytes = whole_bytes; /* as the header says; no byte of it is read */
    if (packet_open(&reader, start, &version) == AREG_OK && packet_next_request(&reader, &request) == AREG_OK) {
        const struct reply busy = {
            .kind = request.kind, .op = request.op, .phase = request.phase, .status = REPLY_BUSY};
        if (link_post_reply(link, now_ns, &busy) != AREG_OK)
            link->must_tell = true; /* without a reply, the client finds out by its next ping */
    }
    start->payloads[0].bytes = piece_bytes;
}

static struct buffer *find_room(struct peer_link *link, size_t bytes, uint64_t now_ns)
{
    if (is_client(link)) {
        struct buffer *created = buffer_create(bytes);
        link->lacked_memory_ns = created ? 0 : now_ns;
        return created;
    }
    if (!room_take(link->room, &link->host.seat, bytes, now_ns))
        return NULL;
    struct buffer *memory = room_buffer(link->room, bytes);
    if (!memory)
        room_leave(link->room, &link->host.seat);
    return memory;
}

static uint8_t *next_place(const struct gathering *gathering)
{
    return buffer_at(gathering->memory) + gathering->come_bytes;
}

struct slice link_next_place(const struct peer_link *link)
{
    const struct gathering *gathering = &link->gathering;
    if (!gathering->memory)
        return (struct slice){0};
    return slice_of(buffer_ref(gathering->memory), gathering->come_bytes,
                    gathering->whole_bytes - gathering->come_bytes);
}

void link_place(const struct peer_link *link, struct packet *parcel)
{
    struct slice place = link_next_place(link);
    const size_t bytes = parcel->payload_count > 0 ? parcel->payloads[0].bytes : 0;
    if (bytes == 0 || bytes > place.bytes) {
        slice_unref(&place);
        return;
    }
    memcpy(next_place(&link->gathering), parcel->payloads[0].at, bytes);
    slice_unref(&parcel->payloads[0]);
    place.bytes = bytes;
    parcel->payloads[0] = place;
}

/*
 * Copy out any ordinary payload that was received at the next piece's place, since that piece would overwrite it. False
 * if out of memory.
 */
static bool move_out(const struct gathering *gathering, struct packet *packet)
{
    for (unsigned i = 0; gathering->memory && i < packet->payload_count; i++) {
        if (packet->payloads[i].owner != gathering->memory)
            continue;
        const struct slice own = slice_copy(packet->payloads[i]);
        if (!own.owner)
            return false;
        slice_unref(&packet->payloads[i]);
        packet->payloads[i] = own;
    }
    return true;
}

bool link_lacked_memory(const struct peer_link *link, uint64_t since_ns)
{
    return link->lacked_memory_ns > since_ns;
}

/* False: more pieces are to come, or there was no room for the payload. True: the packet is complete. */
static bool add_piece(struct peer_link *link, struct packet *packet, uint64_t now_ns)
{
    struct gathering *gathering = &link->gathering;
    const struct slice piece = packet->payloads[0];
    if (gathering->memory && piece.at != next_place(gathering))
        memcpy(next_place(gathering), piece.at, piece.bytes);
    gathering->come_bytes += piece.bytes;
    if (!is_client(link))
        room_note_moved(&link->host.seat, now_ns);
    if (gathering->come_bytes < gathering->whole_bytes)
        return false;
    const bool is_whole = gathering->memory != NULL;
    if (is_whole) {
        packet_fini(packet);
        packet->header = slice_ref(gathering->header);
        packet->validated_bytes = gathering->validated_bytes;
        packet->payload_count = 1;
        packet->payloads[0] = slice_of(buffer_ref(gathering->memory), 0, gathering->whole_bytes);
    }
    incoming_drop(link);
    return is_whole;
}

/* Take the first piece, which comes with the message itself. */
static void begin_gathering(struct peer_link *link, struct packet *parcel, size_t whole_bytes, uint64_t now_ns)
{
    incoming_drop(link); /* an unfinished earlier payload is lost */
    link->host.begun_end = link->come + whole_bytes;
    link->gathering = (struct gathering){
        .is_on = true,
        .header = slice_ref(parcel->header),
        .validated_bytes = parcel->validated_bytes,
        .whole_bytes = whole_bytes,
        .memory = find_room(link, whole_bytes, now_ns),
    };
    if (!link->gathering.memory && !is_client(link))
        refuse(link, parcel, whole_bytes, now_ns);
}

/* Leave a payload of one piece where it was received. False: there was no room for it. */
static bool take_whole(struct peer_link *link, struct packet *packet, uint64_t now_ns)
{
    struct slice *payload = &packet->payloads[0];
    link->host.begun_end = link->come;
    if (is_client(link)) {
        link->lacked_memory_ns = 0;
        return true;
    }
    const bool has_room =
        room_take(link->room, &link->host.seat, payload->bytes, now_ns) && room_adopt(link->room, payload);
    room_leave(link->room, &link->host.seat);
    if (!has_room)
        refuse(link, packet, payload->bytes, now_ns);
    return has_room;
}

/* Take one piece, after link_note_line(). True: the packet is complete. */
static bool take_piece(struct peer_link *link, struct packet *packet, const struct packet_line *line, uint64_t now_ns)
{
    const size_t piece_bytes = packet->payloads[0].bytes;
    const uint64_t begin = line->given - piece_bytes;
    if (line->given <= link->come)
        return false; /* a duplicate */
    link->has_had_piece = true;
    /* A host needs it aligned. Beside an unfinished payload, it may lie in the memory of that one. */
    if (line->whole == piece_bytes && !link->gathering.is_on &&
        (is_client(link) || (uintptr_t)packet->payloads[0].at % DIRECT_ALIGNMENT_BYTES == 0)) {
        link->come = line->given;
        return take_whole(link, packet, now_ns);
    }
    const bool is_next = begin == link->come;
    link->come = begin;
    if (line->whole > 0)
        begin_gathering(link, packet, line->whole, now_ns);
    else if (!is_next)
        incoming_drop(link);
    link->come = line->given;
    return link->gathering.is_on && add_piece(link, packet, now_ns);
}

static const char *piece_problem(const struct peer_link *link, const struct packet *parcel,
                                 const struct packet_line *line, bool has_messages)
{
    const size_t bytes = parcel->payload_count ? parcel->payloads[0].bytes : 0;
    if (parcel->payload_count != 1 || bytes == 0 || bytes > (size_t)WHOLE_PIECE_FACTOR * PIECE_BYTES_MAX ||
        bytes > line->given)
        return "a piece with an invalid size or frame count";
    if (has_messages ? line->whole < bytes || line->whole > FRAME_BYTES_MAX : line->whole > 0)
        return "a payload that is too small for pieces, or too large";
    const struct gathering *gathering = &link->gathering;
    const bool is_next = line->given - bytes == link->come;
    if (!has_messages && gathering->is_on && is_next && bytes > gathering->whole_bytes - gathering->come_bytes)
        return "more pieces than were announced";
    return NULL;
}

/* ---------------------------------------------------------------- parcels */

static size_t payload_bytes(const struct packet *packet)
{
    size_t bytes = 0;
    for (unsigned i = 0; i < packet->payload_count; i++)
        bytes += packet->payloads[i].bytes;
    return bytes;
}

/* Smaller payloads may come whole, between the pieces of a large one. Positions count their bytes, too: skip them, or a
 * piece would seem to be missing. */
static void pass(struct peer_link *link, const struct packet_line *line)
{
    const uint64_t begin = line->given - (line->paced - 1);
    if (link->come == begin)
        link->come = line->given;
}

static enum areg_error receive_with_line(struct peer_link *link, uint64_t now_ns, struct packet *packet,
                                         const struct packet_line *line)
{
    const bool has_messages = packet->validated_bytes + SEAL_BYTES < packet->header.bytes;
    const bool is_piece = line->whole > 0 || (!has_messages && packet->payload_count > 0);
    const char *problem = is_piece ? piece_problem(link, packet, line, has_messages) : NULL;
    if (!is_piece && payload_bytes(packet) > PIECE_BYTES_MAX)
        problem = "a large payload in one piece";
    if (line->paced > 1 && (is_piece || line->paced - 1 > payload_bytes(packet) || line->paced - 1 > line->given))
        problem = "an invalid count of paced bytes";
    if (problem) {
        link->why = problem;
        return AREG_EINVAL;
    }
    const bool is_ours = link_note_line(link, line, now_ns);
    if (is_ours && line->paced > 1)
        pass(link, line);
    const bool is_whole = is_piece ? is_ours && take_piece(link, packet, line, now_ns) : has_messages;
    if (is_piece)
        throttle_note_piece(link->throttle, now_ns);
    if (is_ours && line->given > link->taken) {
        if (is_piece && throttle_is_on(link->throttle, now_ns))
            link->throttled.held_bytes += line->given - link->taken;
        link->taken = line->given;
    }
    if (link->come < link->taken)
        incoming_drop(link); /* a piece is missing, so the payload is lost */
    return is_whole ? AREG_OK : AREG_ENOTFOUND;
}

/* In version 1, payloads are never split. */
static enum areg_error receive_plain(struct peer_link *link, uint64_t now_ns, const struct packet *packet)
{
    if (is_client(link)) {
        link->client.silent_ns = 0;
        return pulse_hear_greeting(link, packet, now_ns);
    }
    if (link->version != PROTOCOL_VERSION)
        link_restart(link); /* the other end has started again */
    link->version = PROTOCOL_VERSION;
    return AREG_OK;
}

enum areg_error link_receive(struct peer_link *link, uint64_t now_ns, struct packet *packet)
{
    struct packet_line line;
    uint32_t version;
    enum areg_error error = packet_validate(packet, &version, &line, &link->why);
    /* A host sends lines only after its client has, which a client does only to a supported host. */
    if (!error && version != PROTOCOL_VERSION && is_client(link) && link->client.release != HOST_RELEASE_SUPPORTED)
        error = AREG_ENOTFOUND;
    if (error == AREG_OK) {
        if (version == PROTOCOL_VERSION_LINES && link->version != version) {
            link->version = version;
            link->must_tell = true; /* announce version 2, and the available room */
        }
        error = version == PROTOCOL_VERSION ? receive_plain(link, now_ns, packet)
                                            : receive_with_line(link, now_ns, packet, &line);
    }
    if (error == AREG_OK && !move_out(&link->gathering, packet))
        error = AREG_ENOTFOUND; /* like a packet that was lost */
    if (error != AREG_OK)
        packet_fini(packet);
    return error;
}
