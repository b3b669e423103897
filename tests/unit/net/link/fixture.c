#include "fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

static void note(struct inbox *inbox, uint64_t op, enum reply_status status, struct slice payload)
{
    assert_true(inbox->count < OPS_MAX);
    inbox->ops[inbox->count] = op;
    inbox->statuses[inbox->count++] = status;
    inbox->payload = payload.at;
    inbox->is_intact = is_payload(payload, payload.bytes, op);
}

/* The host answers greetings at once; all else is for the test to answer. */
static void take_packet_at_host(struct fixture *fixture, struct packet *packet)
{
    struct packet_reader reader;
    struct request request;
    uint32_t version;
    assert_int_equal(packet_open(&reader, packet, &version), AREG_OK);
    while (packet_next_request(&reader, &request) == AREG_OK) {
        const struct reply hello = {.kind = MESSAGE_HELLO,
                                    .op = request.op,
                                    .phase = request.phase,
                                    .hello = hello_of((struct host_id){"s1"}, 1)};
        if (request.kind == MESSAGE_HELLO)
            assert_int_equal(link_post_reply(fixture->host, fixture->now_ns, &hello), AREG_OK);
        else if (!host_release_is_query(&request))
            note(&fixture->at_host, request.op, REPLY_OK, request.payload);
        if (request.payload.bytes > PIECE_BYTES_MAX) {
            slice_unref(&fixture->kept);
            fixture->kept = slice_ref(request.payload);
        }
    }
    packet_fini(packet);
}

static void take_packet_at_client(struct fixture *fixture, struct packet *packet)
{
    struct packet_reader reader;
    struct reply reply;
    uint32_t version;
    assert_int_equal(packet_open(&reader, packet, &version), AREG_OK);
    while (packet_next_reply(&reader, &reply) == AREG_OK)
        note(&fixture->at_client, reply.op, reply.status, reply.payload);
    packet_fini(packet);
}

void receive(struct fixture *fixture, struct peer_link *link, struct packet *parcel)
{
    const enum areg_error error = link_receive(link, fixture->now_ns, parcel);
    assert_true(error == AREG_OK || error == AREG_ENOTFOUND);
    if (error == AREG_OK && link == fixture->host)
        take_packet_at_host(fixture, parcel);
    else if (error == AREG_OK)
        take_packet_at_client(fixture, parcel);
}

bool step(struct fixture *fixture)
{
    struct packet parcel;
    pipe_fill(&fixture->to_host, fixture->client, fixture->now_ns);
    const bool has_request = pipe_take(&fixture->to_host, &parcel);
    if (has_request)
        receive(fixture, fixture->host, &parcel);
    pipe_fill(&fixture->to_client, fixture->host, fixture->now_ns);
    const bool has_reply = pipe_take(&fixture->to_client, &parcel);
    if (has_reply)
        receive(fixture, fixture->client, &parcel);
    return has_request || has_reply;
}

void pump(struct fixture *fixture)
{
    while (step(fixture))
        continue;
}

void put(struct fixture *fixture, uint64_t op, size_t payload_bytes)
{
    struct request request = make_put(op, payload_bytes);
    assert_int_equal(link_post_request(fixture->client, fixture->now_ns, &request), AREG_OK);
    slice_unref(&request.payload);
}

void answer(struct fixture *fixture, uint64_t op, size_t payload_bytes)
{
    struct reply reply = make_data(op, payload_bytes);
    assert_int_equal(link_post_reply(fixture->host, fixture->now_ns, &reply), AREG_OK);
    slice_unref(&reply.payload);
}

void get_acquainted(struct fixture *fixture)
{
    put(fixture, 0, 1);
    pump(fixture);
    answer(fixture, 0, 1);
    pump(fixture);
    assert_true(fixture->at_host.count == 1 && fixture->at_client.count == 1);
    fixture->at_host.count = fixture->at_client.count = 0;
}

int set_up(void **state)
{
    struct fixture *fixture = calloc(1, sizeof *fixture);
    assert_non_null(fixture);
    fixture->room = room_create(ROOM_BYTES);
    fixture->client = link_create_client();
    fixture->host = link_create_host(fixture->room, NULL, 2);
    assert_true(fixture->room && fixture->client && fixture->host);
    fixture->now_ns = 1000 * MS;
    link_connect(fixture->client, fixture->now_ns);
    *state = fixture;
    return 0;
}

int tear_down(void **state)
{
    struct fixture *fixture = *state;
    link_destroy(fixture->client);
    link_destroy(fixture->host);
    pipe_fini(&fixture->to_client);
    pipe_fini(&fixture->to_host);
    slice_unref(&fixture->kept);
    assert_int_equal(room_used_bytes(fixture->room), 0);
    room_destroy(fixture->room);
    free(fixture);
    return 0;
}
