#include "net/socket/zmtp.h"

#include "core/base/check.h"
#include "core/limits.h"

#include <string.h>

/* ---------------------------------------------------------------- format */

enum { FLAG_MORE = 1, FLAG_LONG = 2, FLAG_COMMAND = 4 };

/* The greeting consists of a signature, the version, the name of the security mechanism, and zeroes. */
enum { VERSION_AT = ZMTP_SIGNATURE_BYTES, MECHANISM_AT = 12, MECHANISM_BYTES = 20 };

enum { COMMAND_BYTES_MAX = 4096 };

static const uint8_t no_security[MECHANISM_BYTES] = "NULL";
static const char refusal[] = "\5ERROR\17areg: needs key";

static void put(uint8_t **at, const void *from, size_t bytes)
{
    memcpy(*at, from, bytes);
    *at += bytes;
}

/** Write the greeting from the byte after the version, and one command; returns the size. */
static size_t print_rest(uint8_t *at, const char *command, size_t command_bytes)
{
    const uint8_t head[] = {FLAG_COMMAND, (uint8_t)command_bytes};
    const size_t before_bytes = VERSION_AT + 1;
    uint8_t *to = at + ZMTP_GREETING_BYTES - before_bytes;
    memset(at, 0, ZMTP_GREETING_BYTES - before_bytes);
    memcpy(at + MECHANISM_AT - before_bytes, no_security, sizeof no_security);
    put(&to, head, sizeof head);
    put(&to, command, command_bytes);
    return (size_t)(to - at);
}

void zmtp_print_hello(uint8_t at[ZMTP_HELLO_BYTES])
{
    static const uint8_t signature[] = {0xFF, 0, 0, 0, 0, 0, 0, 0, 1, 0x7F, ZMTP_VERSION};
    static const char ready[] = "\5READY\13Socket-Type\0\0\0\6DEALER\10Identity\0\0\0"; /* and its final zero */
    put(&at, signature, sizeof signature);
    CHECK(sizeof signature + print_rest(at, ready, sizeof ready) == ZMTP_HELLO_BYTES);
}

size_t zmtp_print_welcome(uint8_t at[ZMTP_HELLO_BYTES])
{
    static const char ready[] = "\5READY\13Socket-Type\0\0\0\6ROUTER";
    return print_rest(at, ready, sizeof ready - 1);
}

size_t zmtp_print_refusal(uint8_t at[ZMTP_HELLO_BYTES])
{
    return print_rest(at, refusal, sizeof refusal - 1);
}

size_t zmtp_print_head(uint8_t at[ZMTP_HEAD_BYTES_MAX], size_t part_bytes, bool has_more)
{
    at[0] = has_more ? FLAG_MORE : 0;
    if (part_bytes <= UINT8_MAX) {
        at[1] = (uint8_t)part_bytes;
        return 2;
    }
    at[0] |= FLAG_LONG;
    for (unsigned i = 0; i < 8; i++)
        at[1 + i] = (uint8_t)(part_bytes >> (56 - 8 * i));
    return ZMTP_HEAD_BYTES_MAX;
}

size_t zmtp_print_pong(uint8_t at[ZMTP_HEAD_BYTES_MAX], size_t text_bytes)
{
    static const char name[] = {4, 'P', 'O', 'N', 'G'};
    CHECK(text_bytes <= UINT8_MAX - sizeof name);
    at[0] = FLAG_COMMAND;
    at[1] = (uint8_t)(sizeof name + text_bytes);
    memcpy(at + 2, name, sizeof name);
    return 2 + sizeof name;
}

/* ---------------------------------------------------------------- reading */

enum stage { STAGE_GREETING, STAGE_HANDSHAKE, STAGE_PACKETS };

void zmtp_reader_init(struct zmtp_reader *reader)
{
    reader->stage = STAGE_GREETING;
    reader->head_bytes = reader->payload_bytes = 0;
    reader->is_in_body = reader->has_begun = false;
    reader->place = (struct slice){0};
    reader->body = NULL;
    reader->packet.header = (struct slice){0};
    reader->packet.payload_count = reader->packet.validated_bytes = 0;
}

void zmtp_reader_fini(struct zmtp_reader *reader)
{
    slice_unref(&reader->place);
    buffer_unref(reader->body);
    packet_fini(&reader->packet);
    zmtp_reader_init(reader);
}

static size_t head_bytes_needed(const struct zmtp_reader *reader)
{
    if (reader->stage == STAGE_GREETING)
        return ZMTP_GREETING_BYTES;
    if (reader->head_bytes == 0)
        return 1;
    return reader->head[0] & FLAG_LONG ? ZMTP_HEAD_BYTES_MAX : 2;
}

/** Collect the bytes of a header. Returns whether it is complete. */
static bool take_head(struct zmtp_reader *reader, const uint8_t **at, const uint8_t *end)
{
    while (*at < end && reader->head_bytes < head_bytes_needed(reader))
        reader->head[reader->head_bytes++] = *(*at)++;
    return reader->head_bytes == head_bytes_needed(reader);
}

bool zmtp_is_signature(const uint8_t at[ZMTP_SIGNATURE_BYTES])
{
    return at[0] == 0xFF && (at[ZMTP_SIGNATURE_BYTES - 1] & 1);
}

bool zmtp_is_greeting(const uint8_t at[ZMTP_GREETING_BYTES])
{
    return zmtp_is_signature(at) && at[VERSION_AT] >= ZMTP_VERSION &&
           memcmp(at + MECHANISM_AT, no_security, MECHANISM_BYTES) == 0;
}

static bool fits(const struct zmtp_reader *reader, uint64_t body_bytes)
{
    if (reader->head[0] & FLAG_COMMAND)
        return body_bytes <= COMMAND_BYTES_MAX && !(reader->head[0] & FLAG_MORE);
    if (reader->stage != STAGE_PACKETS || body_bytes > FRAME_BYTES_MAX)
        return false;
    if (!reader->has_begun)
        return body_bytes <= PACKET_HEADER_BYTES_MAX;
    return reader->packet.payload_count < PACKET_MESSAGE_COUNT_MAX &&
           body_bytes <= PACKET_PAYLOAD_BYTES_MAX - reader->payload_bytes;
}

void zmtp_reader_offer(struct zmtp_reader *reader, struct slice place)
{
    slice_unref(&reader->place);
    reader->place = place;
}

/** False: no memory. */
static bool find_place(struct zmtp_reader *reader, size_t body_bytes)
{
    reader->body_at = 0;
    reader->body = NULL;
    if (body_bytes == 0)
        return true;
    const bool is_first_payload = reader->has_begun && reader->packet.payload_count == 0;
    if (is_first_payload && body_bytes <= reader->place.bytes) {
        reader->body = reader->place.owner;
        reader->body_at = (size_t)(reader->place.at - buffer_at(reader->body));
        reader->place = (struct slice){0};
        return true;
    }
    reader->body = buffer_create(body_bytes);
    return reader->body != NULL;
}

/** Begin a frame's body after its header. False: the frame is invalid, or there is no memory. */
static bool begin_body(struct zmtp_reader *reader)
{
    uint64_t body_bytes = 0;
    for (unsigned i = 1; i < reader->head_bytes; i++)
        body_bytes = body_bytes << 8 | reader->head[i];
    if (reader->head[0] > (FLAG_MORE | FLAG_LONG | FLAG_COMMAND) || !fits(reader, body_bytes))
        return false;
    reader->body_bytes = body_bytes;
    reader->come_bytes = 0;
    reader->is_in_body = true;
    return find_place(reader, body_bytes);
}

uint8_t *zmtp_reader_room(const struct zmtp_reader *reader, size_t *bytes)
{
    *bytes = reader->is_in_body ? reader->body_bytes - reader->come_bytes : 0;
    return *bytes ? buffer_at(reader->body) + reader->body_at + reader->come_bytes : NULL;
}

void zmtp_reader_fill(struct zmtp_reader *reader, size_t bytes)
{
    CHECK(reader->is_in_body && bytes <= reader->body_bytes - reader->come_bytes);
    reader->come_bytes += bytes;
}

static void take_body(struct zmtp_reader *reader, const uint8_t **at, const uint8_t *end)
{
    size_t bytes;
    uint8_t *room = zmtp_reader_room(reader, &bytes);
    if (bytes > (size_t)(end - *at))
        bytes = (size_t)(end - *at);
    if (bytes)
        memcpy(room, *at, bytes);
    *at += bytes;
    reader->come_bytes += bytes;
}

static bool is_command(struct slice body, const char *name)
{
    const size_t name_bytes = strlen(name);
    return body.bytes > name_bytes && body.at[0] == name_bytes && memcmp(body.at + 1, name, name_bytes) == 0;
}

static enum zmtp_news read_command(struct zmtp_reader *reader, struct slice body, struct slice *text)
{
    enum { PING_HEAD_BYTES = 7, PING_TEXT_BYTES_MAX = 16 };
    if (reader->stage == STAGE_HANDSHAKE) {
        if (!is_command(body, "READY"))
            return slice_equal(body, slice_borrow(refusal, sizeof refusal - 1)) ? ZMTP_REFUSED : ZMTP_BROKEN;
        reader->stage = STAGE_PACKETS;
        return ZMTP_READY;
    }
    if (!is_command(body, "PING"))
        return ZMTP_NOTHING;
    if (body.bytes < PING_HEAD_BYTES || body.bytes > PING_HEAD_BYTES + PING_TEXT_BYTES_MAX)
        return ZMTP_BROKEN;
    *text = slice_ref((struct slice){body.at + PING_HEAD_BYTES, body.bytes - PING_HEAD_BYTES, body.owner});
    return ZMTP_PING;
}

static enum zmtp_news hand_over(struct zmtp_reader *reader, struct packet *packet)
{
    struct packet *from = &reader->packet;
    packet->header = from->header;
    packet->validated_bytes = 0;
    packet->payload_count = from->payload_count;
    memcpy(packet->payloads, from->payloads, from->payload_count * sizeof from->payloads[0]);
    from->header = (struct slice){0};
    from->payload_count = 0;
    reader->has_begun = false;
    reader->payload_bytes = 0;
    slice_unref(&reader->place);
    return ZMTP_PACKET;
}

/** Handle a complete frame. */
static enum zmtp_news end_body(struct zmtp_reader *reader, struct packet *packet, struct slice *text)
{
    struct slice body = reader->body ? slice_of(reader->body, reader->body_at, reader->body_bytes) : (struct slice){0};
    reader->body = NULL;
    reader->is_in_body = false;
    reader->head_bytes = 0;
    if (reader->head[0] & FLAG_COMMAND) {
        const enum zmtp_news news = read_command(reader, body, text);
        slice_unref(&body);
        return news;
    }
    if (reader->has_begun)
        reader->packet.payloads[reader->packet.payload_count++] = body;
    else
        reader->packet.header = body;
    reader->payload_bytes += reader->has_begun ? body.bytes : 0;
    reader->has_begun = true;
    return reader->head[0] & FLAG_MORE ? ZMTP_NOTHING : hand_over(reader, packet);
}

enum zmtp_news zmtp_read(struct zmtp_reader *reader, const uint8_t **at, const uint8_t *end, struct packet *packet,
                         struct slice *text)
{
    for (;;) {
        if (!reader->is_in_body) {
            if (!take_head(reader, at, end))
                return ZMTP_NOTHING;
            if (reader->stage == STAGE_GREETING) {
                if (!zmtp_is_greeting(reader->head))
                    return ZMTP_BROKEN;
                reader->stage = STAGE_HANDSHAKE;
                reader->head_bytes = 0;
                continue;
            }
            if (!begin_body(reader))
                return ZMTP_BROKEN;
        }
        take_body(reader, at, end);
        if (reader->come_bytes < reader->body_bytes)
            return ZMTP_NOTHING;
        const enum zmtp_news news = end_body(reader, packet, text);
        if (news != ZMTP_NOTHING)
            return news;
    }
}
