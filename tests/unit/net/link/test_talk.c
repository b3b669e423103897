/*
 * A client and a host over a connection that loses and duplicates parcels, and breaks. Every request is eventually
 * answered with the right payload; without losses, each is sent once.
 */
#include "net/link/link.h"

#include "core/base/time_units.h"
#include "tests/unit/net/link/pipe.h"
#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

enum {
    REQUEST_COUNT = 60,
    WORK_MAX = 64,
    PIECE_BYTES = 4000,
    PAYLOAD_BYTES_MAX = 20000,
    ROOM_BYTES = 2 * PAYLOAD_BYTES_MAX,
};

/* Fault rates in thousandths; a cut is a reconnect. */
struct weather {
    unsigned loss;
    unsigned doubling;
    unsigned cut;
    unsigned silent_cut; /* a cut that the client is not told of */
};

struct job {
    uint64_t op;
    uint64_t due_ns;
    unsigned turn;
};

struct talk {
    struct random_source random;
    struct weather weather;
    uint64_t now_ns;
    struct room *room;
    struct throttle throttle;
    struct peer_link *client;
    struct peer_link *host;
    struct pipe to_client;
    struct pipe to_host;
    uint64_t posted_ns[REQUEST_COUNT]; /* 0: not yet */
    bool is_answered[REQUEST_COUNT];
    unsigned posted_count; /* with those that were posted again */
    unsigned heard_count;  /* by the host */
    unsigned job_count;
    struct job jobs[WORK_MAX];
    struct slice kept; /* the last payload that came */
    uint64_t kept_until_ns;
};

static bool happens(struct talk *talk, unsigned permille)
{
    return random_below(&talk->random, 1000) < permille;
}

/* Sizes depend on the operation alone, so that repeated messages are the same. */
static size_t size_of(uint64_t op, uint64_t what)
{
    struct random_source random = {op * 2 + what};
    const uint64_t kind = random_below(&random, 3);
    return kind == 0 ? 1 + random_below(&random, 50) : 1 + random_below(&random, PAYLOAD_BYTES_MAX);
}

/* ---------------------------------------------------------------- the two ends */

static void post(struct talk *talk, unsigned index)
{
    const uint64_t op = index + 1;
    struct request request = make_put(op, size_of(op, 0));
    talk->posted_ns[index] = talk->now_ns;
    talk->posted_count++;
    assert_int_equal(link_post_request(talk->client, talk->now_ns, &request), AREG_OK);
    slice_unref(&request.payload);
}

static uint64_t awaited_since(const struct talk *talk)
{
    uint64_t since_ns = 0;
    for (unsigned i = 0; i < REQUEST_COUNT; i++)
        if (talk->posted_ns[i] && !talk->is_answered[i] && (since_ns == 0 || talk->posted_ns[i] < since_ns))
            since_ns = talk->posted_ns[i];
    return since_ns;
}

static void post_lost(struct talk *talk, uint64_t before_ns)
{
    for (unsigned i = 0; i < REQUEST_COUNT; i++)
        if (talk->posted_ns[i] && talk->posted_ns[i] < before_ns && !talk->is_answered[i])
            post(talk, i);
}

static void connect_anew(struct talk *talk, bool is_told)
{
    pipe_clear(&talk->to_client);
    pipe_clear(&talk->to_host);
    link_destroy(talk->host);
    talk->job_count = 0;
    talk->host = link_create_host(talk->room, NULL, random_next(&talk->random));
    assert_non_null(talk->host);
    link_set_piece_bytes(talk->host, PIECE_BYTES);
    if (!is_told)
        return;
    link_connect(talk->client, talk->now_ns);
    post_lost(talk, UINT64_MAX);
}

static void tick(struct talk *talk)
{
    uint64_t lost_before_ns;
    if (link_wake_ns(talk->client) > talk->now_ns)
        return;
    const enum link_verdict verdict = link_tick(talk->client, talk->now_ns, awaited_since(talk), &lost_before_ns);
    if (verdict == LINK_LOST)
        post_lost(talk, lost_before_ns);
    else if (verdict == LINK_SILENT)
        connect_anew(talk, true);
    assert_true(awaited_since(talk) == 0 || link_wake_ns(talk->client) != UINT64_MAX);
}

static void hear_reply(struct talk *talk, const struct reply *reply)
{
    if (reply->kind == MESSAGE_HELLO)
        return; /* it was doubled */
    assert_in_range(reply->op, 1, REQUEST_COUNT);
    if (reply->status == REPLY_BUSY) {
        post(talk, (unsigned)reply->op - 1);
        return;
    }
    assert_int_equal(reply->status, REPLY_OK);
    assert_true(is_payload(reply->payload, size_of(reply->op, 1), reply->op));
    talk->is_answered[reply->op - 1] = true;
}

static void answer(struct talk *talk, uint64_t op)
{
    struct reply reply = make_data(op, size_of(op, 1));
    assert_int_equal(link_post_reply(talk->host, talk->now_ns, &reply), AREG_OK);
    slice_unref(&reply.payload);
}

static void hear_request(struct talk *talk, const struct request *request)
{
    if (request->kind == MESSAGE_HELLO) {
        const struct reply hello = {
            .kind = MESSAGE_HELLO, .phase = request->phase, .hello = hello_of((struct host_id){"s1"}, 1)};
        assert_int_equal(link_post_reply(talk->host, talk->now_ns, &hello), AREG_OK);
        return;
    }
    if (host_release_is_query(request))
        return;
    talk->heard_count++;
    assert_true(is_payload(request->payload, size_of(request->op, 0), request->op));
    slice_unref(&talk->kept);
    talk->kept = slice_ref(request->payload);
    talk->kept_until_ns = talk->now_ns + SECOND;
    if (talk->job_count == WORK_MAX || happens(talk, 300)) {
        answer(talk, request->op);
        return;
    }
    talk->jobs[talk->job_count++] = (struct job){.op = request->op,
                                                 .due_ns = talk->now_ns + random_below(&talk->random, 900) * MS,
                                                 .turn = link_work_begin(talk->host, 1)};
}

static void work(struct talk *talk)
{
    if (talk->now_ns >= talk->kept_until_ns)
        slice_unref(&talk->kept);
    for (unsigned i = 0; i < talk->job_count;) {
        const struct job job = talk->jobs[i];
        if (job.due_ns > talk->now_ns) {
            i++;
            continue;
        }
        talk->jobs[i] = talk->jobs[--talk->job_count];
        answer(talk, job.op);
        link_work_end(talk->host, job.turn, 1);
    }
}

/* ---------------------------------------------------------------- the way */

static void deliver(struct talk *talk, struct peer_link *link, struct packet *parcel)
{
    struct packet_reader reader;
    struct request request;
    struct reply reply;
    uint32_t version;
    if (random_below(&talk->random, 2))
        link_place(link, parcel);
    enum areg_error error = link_receive(link, talk->now_ns, parcel);
    link_check(link);
    if (error == AREG_ENOTFOUND)
        return;
    assert_int_equal(error, AREG_OK);
    assert_int_equal(packet_open(&reader, parcel, &version), AREG_OK);
    while (error == AREG_OK) {
        error = link == talk->host ? packet_next_request(&reader, &request) : packet_next_reply(&reader, &reply);
        if (error == AREG_OK && link == talk->host)
            hear_request(talk, &request);
        else if (error == AREG_OK)
            hear_reply(talk, &reply);
    }
    assert_int_equal(error, AREG_ENOTFOUND);
    packet_fini(parcel);
}

static void carry(struct talk *talk, struct pipe *pipe, struct peer_link *to)
{
    static struct packet parcel;
    static struct packet twin;
    if (!pipe_take(pipe, &parcel))
        return;
    if (happens(talk, talk->weather.loss)) {
        packet_fini(&parcel);
        return;
    }
    const bool is_doubled = happens(talk, talk->weather.doubling);
    if (is_doubled)
        pipe_copy(&twin, &parcel);
    deliver(talk, to, &parcel);
    if (is_doubled)
        deliver(talk, to, &twin);
}

static void step(struct talk *talk)
{
    talk->now_ns += random_below(&talk->random, 3 * MS);
    if (happens(talk, talk->weather.cut))
        connect_anew(talk, true);
    if (happens(talk, talk->weather.silent_cut))
        connect_anew(talk, false);
    const unsigned index = (unsigned)random_below(&talk->random, REQUEST_COUNT);
    if (!talk->posted_ns[index])
        post(talk, index);
    if (happens(talk, 2)) { /* a slow small operation ends bulk mode, and turns the throttle on */
        throttle_note_small(&talk->throttle, THROTTLE_READ, talk->now_ns - 100 * MS, talk->now_ns);
        throttle_renew(&talk->throttle, talk->now_ns, talk->now_ns + 1000 * MS);
    }
    tick(talk);
    pipe_fill(&talk->to_host, talk->client, talk->now_ns);
    carry(talk, &talk->to_host, talk->host);
    work(talk);
    while (room_next_link(talk->room, talk->now_ns))
        continue;
    pipe_fill(&talk->to_client, talk->host, talk->now_ns);
    carry(talk, &talk->to_client, talk->client);
    assert_true(room_used_bytes(talk->room) <= ROOM_BYTES);
}

static unsigned answered_count(const struct talk *talk)
{
    unsigned count = 0;
    for (unsigned i = 0; i < REQUEST_COUNT; i++)
        count += talk->is_answered[i];
    return count;
}

static void talk_until_all_is_answered(struct talk *talk)
{
    talk->now_ns = 1000 * MS;
    talk->room = room_create(ROOM_BYTES);
    talk->client = link_create_client();
    assert_true(talk->room && talk->client);
    link_set_piece_bytes(talk->client, PIECE_BYTES);
    link_set_throttle(talk->client, &talk->throttle);
    connect_anew(talk, true);
    unsigned step_count = 0;
    while (answered_count(talk) < REQUEST_COUNT) {
        assert_true(step_count++ < 200000);
        step(talk);
    }
    link_destroy(talk->client);
    link_destroy(talk->host);
    pipe_fini(&talk->to_client);
    pipe_fini(&talk->to_host);
    slice_unref(&talk->kept);
    assert_int_equal(room_used_bytes(talk->room), 0);
    room_destroy(talk->room);
}

static void without_losses_each_request_is_sent_once(void **)
{
    struct random_source random = test_random();
    for (unsigned round = 0; round < 30; round++) {
        struct talk talk = {.random = {random_next(&random)}};
        talk_until_all_is_answered(&talk);
        assert_int_equal(talk.posted_count, REQUEST_COUNT);
        assert_int_equal(talk.heard_count, REQUEST_COUNT);
    }
}

static void whatever_is_lost_all_requests_are_answered_in_the_end(void **)
{
    struct random_source random = test_random();
    for (unsigned round = 0; round < 100; round++) {
        struct talk talk = {.random = {random_next(&random)}};
        talk.weather = (struct weather){
            .loss = (unsigned)random_below(&random, 2) * (unsigned)random_below(&random, 100),
            .doubling = (unsigned)random_below(&random, 2) * (unsigned)random_below(&random, 100),
            .cut = (unsigned)random_below(&random, 2) * (unsigned)random_below(&random, 5),
            .silent_cut = (unsigned)random_below(&random, 2) * (unsigned)random_below(&random, 5),
        };
        talk_until_all_is_answered(&talk);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(without_losses_each_request_is_sent_once),
        cmocka_unit_test(whatever_is_lost_all_requests_are_answered_in_the_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
