/*
 * One end of a connection, a host's or a client's by the first byte, and a peer that says what it likes: the fuzzer.
 * Whatever comes, the link keeps its invariants, takes no more room than there is, and sends what a link may send.
 */
#include "net/link/link.h"

#include "core/base/bytes.h"
#include "core/base/check.h"
#include "core/base/time_units.h"
#include "tests/fuzz/fuzz.h"

#include <string.h>

enum {
    STEP_COUNT_MAX = 300,
    PARCEL_COUNT_MAX = 1000, /* at once */
    PAYLOAD_BYTES_MAX = 2 * PIECE_BYTES_MAX,
    ROOM_BYTES = 64 << 20,
};

struct world {
    struct bytes_reader input;
    uint64_t now_ns;
    uint64_t op;
    struct room *room; /* NULL: the link is a client's */
    struct peer_link *link;
    struct throttle throttle;
    struct buffer *zeroes;
    struct packet_line heard; /* what the link has said last, */
    struct packet_line told;  /* and the fuzzer */
    struct slice kept;        /* the last payload that came */
};

static struct slice payload_of(struct world *world, size_t bytes)
{
    return slice_of(world->zeroes, 0, bytes % (PAYLOAD_BYTES_MAX + 1));
}

/* ---------------------------------------------------------------- the link */

/* Everything that it has to say at present. */
static void hear(struct world *world)
{
    struct packet parcel;
    const char *why;
    uint32_t version;
    while (world->room && room_next_link(world->room, world->now_ns))
        continue;
    for (unsigned i = 0; link_next_parcel(world->link, world->now_ns, &parcel); i++) {
        CHECK(i < PARCEL_COUNT_MAX);
        CHECK(packet_validate(&parcel, &version, &world->heard, &why) == AREG_OK);
        packet_fini(&parcel);
    }
    link_check(world->link);
    CHECK(!world->room || room_used_bytes(world->room) <= ROOM_BYTES);
}

static void answer(struct world *world, const struct request *request)
{
    struct reply reply = {.kind = request->kind, .op = request->op, .phase = request->phase, .status = REPLY_BUSY};
    if (request->kind == MESSAGE_HELLO) {
        reply.status = REPLY_OK;
        reply.hello = (struct hello_reply){
            .host = {"s1"}, .incarnation = 1, .version_min = PROTOCOL_VERSION, .version_max = PROTOCOL_VERSION_LINES};
    }
    const enum areg_error error = link_post_reply(world->link, world->now_ns, &reply);
    CHECK(error == AREG_OK || error == AREG_EBUSY);
}

static void read_messages(struct world *world, const struct packet *packet)
{
    struct packet_reader reader;
    struct request request;
    struct reply reply;
    uint32_t version;
    CHECK(packet_open(&reader, packet, &version) == AREG_OK);
    while (world->room && packet_next_request(&reader, &request) == AREG_OK) {
        answer(world, &request);
        slice_unref(&world->kept);
        world->kept = slice_ref(request.payload);
    }
    while (!world->room && packet_next_reply(&reader, &reply) == AREG_OK)
        continue;
}

/* ---------------------------------------------------------------- what the fuzzer does */

/* Near something that has been said, or anything. */
static uint64_t draw_field(struct world *world)
{
    const uint8_t kind = bytes_get_u8(&world->input);
    const uint64_t near[] = {0,
                             world->heard.given,
                             world->heard.taken,
                             world->heard.want,
                             world->heard.grant,
                             world->told.given,
                             world->told.taken,
                             world->heard.ping};
    const uint64_t base = near[kind % 8];
    switch (kind / 8 % 4) {
    case 0:
        return base;
    case 1:
        return base + bytes_get_u16(&world->input);
    case 2:
        return base + bytes_get_u32(&world->input);
    default:
        return base + bytes_get_u64(&world->input);
    }
}

static struct packet_line draw_line(struct world *world, size_t payload_bytes)
{
    const uint8_t which = bytes_get_u8(&world->input);
    struct packet_line line = {.id = world->heard.id ? world->heard.id : 1};
    line.given = world->told.given + payload_bytes;
    line.taken = world->heard.given;
    if (which & 1)
        line.id = bytes_get_u32(&world->input);
    if (which & 2)
        line.given = draw_field(world);
    if (which & 4)
        line.taken = draw_field(world);
    if (which & 8)
        line.whole = draw_field(world);
    if (which & 16)
        line.want = line.grant = draw_field(world);
    if (which & 32)
        line.ping = line.done = draw_field(world);
    if (which & 64)
        line.room = draw_field(world);
    if (which & 128)
        line.paced = which & 2 ? draw_field(world) : 1 + payload_bytes;
    line.more = payload_bytes % 2;
    world->told = line;
    return line;
}

static struct reply data_reply(struct world *world, struct slice payload)
{
    const struct entry entry = {.tag = {1, 1}, .value_bytes = (uint32_t)payload.bytes};
    return (struct reply){
        .kind = MESSAGE_GET_DATA,
        .op = ++world->op,
        .payload = payload,
        .data = {.entry_count = 1, .entries = {entry}, .has_fragment = true, .fragment_tag = entry.tag},
    };
}

static struct request put_request(struct world *world, struct slice payload)
{
    return (struct request){
        .kind = MESSAGE_PUT_DATA,
        .op = ++world->op,
        .key = slice_borrow("k", 1),
        .payload = payload,
        .put_data = {.entry = {.tag = {1, 1}, .value_bytes = (uint32_t)payload.bytes}},
    };
}

static bool write_message(struct world *world, struct packet_writer *writer, struct slice payload)
{
    const struct request greeting = {.kind = MESSAGE_HELLO, .op = ++world->op};
    const struct reply welcome = {.kind = MESSAGE_HELLO, .op = world->op, .hello = hello_of((struct host_id){"s1"}, 1)};
    const struct request request = payload.bytes ? put_request(world, payload) : greeting;
    const struct reply reply = payload.bytes ? data_reply(world, payload) : welcome;
    return (world->room ? packet_add_request(writer, &request) : packet_add_reply(writer, &reply)) == AREG_OK;
}

static void say(struct world *world, bool has_message, bool has_line)
{
    struct packet packet = {0};
    const struct slice payload = payload_of(world, bytes_get_u32(&world->input));
    const struct packet_line line = draw_line(world, payload.bytes);
    if (has_message) {
        struct packet_writer *writer = packet_writer_create();
        CHECK(writer != NULL);
        const bool is_written = write_message(world, writer, payload);
        if (is_written && has_line)
            packet_take_with_line(writer, &line, &packet);
        else if (is_written)
            packet_take(writer, &packet);
        packet_writer_destroy(writer);
        if (!is_written)
            return;
    } else {
        CHECK(packet_make_piece(&line, payload, &packet) == AREG_OK);
    }
    const enum areg_error error = link_receive(world->link, world->now_ns, &packet);
    CHECK(error == AREG_OK || error == AREG_ENOTFOUND || error == AREG_EINVAL);
    if (error != AREG_OK)
        return;
    read_messages(world, &packet);
    packet_fini(&packet);
}

/* The link's own process has something to say. */
static void post(struct world *world)
{
    const struct slice payload = payload_of(world, bytes_get_u32(&world->input));
    const struct request request = put_request(world, payload);
    const struct reply reply = data_reply(world, payload);
    const enum areg_error error = world->room ? link_post_reply(world->link, world->now_ns, &reply)
                                              : link_post_request(world->link, world->now_ns, &request);
    CHECK(error == AREG_OK || error == AREG_EBUSY);
}

static void pass_time(struct world *world)
{
    uint64_t lost_before_ns;
    const uint16_t passed_ms = bytes_get_u16(&world->input);
    world->now_ns += passed_ms * MS;
    if (!world->room && passed_ms % 2)
        link_note_left(world->link, world->now_ns);
    if (!world->room && link_wake_ns(world->link) <= world->now_ns &&
        link_tick(world->link, world->now_ns, 1, &lost_before_ns) == LINK_SILENT)
        link_connect(world->link, world->now_ns);
}

static void step(struct world *world)
{
    switch (bytes_get_u8(&world->input) % 6) {
    case 0:
        pass_time(world);
        break;
    case 1:
        post(world);
        break;
    case 2:
        say(world, true, false);
        break;
    case 3:
        say(world, true, true);
        break;
    default:
        say(world, false, true);
    }
    hear(world);
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    struct world world = {
        .input = bytes_reader_on(at, bytes),
        .now_ns = MS,
        .throttle = {.gap_ns = MS, .until_ns = bytes % 2 * 100000 * MS},
        .zeroes = buffer_create(PAYLOAD_BYTES_MAX),
    };
    CHECK(world.zeroes != NULL);
    memset(buffer_at(world.zeroes), 0, PAYLOAD_BYTES_MAX);
    if (bytes_get_u8(&world.input) % 2 == 0)
        world.room = room_create(ROOM_BYTES);
    world.link = world.room ? link_create_host(world.room, NULL, 1) : link_create_client();
    CHECK(world.link != NULL);
    if (!world.room) {
        link_set_throttle(world.link, &world.throttle);
        link_connect(world.link, world.now_ns);
    }
    for (unsigned i = 0; i < STEP_COUNT_MAX && world.input.left_bytes > 0; i++)
        step(&world);
    link_destroy(world.link);
    slice_unref(&world.kept);
    CHECK(!world.room || room_used_bytes(world.room) == 0);
    room_destroy(world.room);
    buffer_unref(world.zeroes);
    return 0;
}
