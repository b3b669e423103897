/* A client's end, against hosts of each release. */
#include "fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

/* As every host before 0.4.0 answers a greeting. */
static const struct reply plain_hello = {
    .kind = MESSAGE_HELLO,
    .phase = GREETING_PHASE,
    .hello = {{"s1"}, 1, PROTOCOL_VERSION, PROTOCOL_VERSION_LINES, .knows_maps = true, .knows_watch = true}};
static const struct reply vote = {.kind = MESSAGE_GET_TAG, .op = 7};

/* One packet from the host. `status`: the answer to the query, after the first reply; NULL: none. */
static enum areg_error hear(struct fixture *fixture, const struct reply *first, const char *status,
                            const struct reply *last)
{
    struct packet_writer *writer = packet_writer_create();
    const struct request query = host_release_query();
    struct reply answer = reply_for(&query, REPLY_OK);
    answer.payload = status ? slice_copy(slice_borrow(status, strlen(status))) : (struct slice){0};
    assert_true(!first || packet_add_reply(writer, first) == AREG_OK);
    assert_true(!status || packet_add_reply(writer, &answer) == AREG_OK);
    assert_true(!last || packet_add_reply(writer, last) == AREG_OK);
    struct packet packet;
    packet_take(writer, &packet);
    packet_writer_destroy(writer);
    slice_unref(&answer.payload);
    const enum areg_error error = link_receive(fixture->client, fixture->now_ns, &packet);
    if (error == AREG_OK)
        packet_fini(&packet);
    return error;
}

/* A letter for each request that the client sends now: a HELLO, the query, or another one. */
static const char *sent(struct fixture *fixture)
{
    static char letters[16];
    unsigned count = 0;
    for (struct packet parcel; link_next_parcel(fixture->client, fixture->now_ns, &parcel); packet_fini(&parcel)) {
        struct packet_reader reader;
        struct packet_line line;
        struct request request;
        uint32_t version;
        const char *why;
        assert_int_equal(packet_validate(&parcel, &version, &line, &why), AREG_OK);
        assert_int_equal(packet_open(&reader, &parcel, &version), AREG_OK);
        while (count + 1 < sizeof letters && packet_next_request(&reader, &request) == AREG_OK)
            letters[count++] = "hq."[request.kind == MESSAGE_HELLO ? 0 : host_release_is_query(&request) ? 1 : 2];
    }
    letters[count] = '\0';
    return letters;
}

static void the_first_requests_do_not_wait_for_the_release(void **state)
{
    struct fixture *fixture = *state;
    struct reply hello = plain_hello;
    hello.hello.level = LEVEL_OWN;
    put(fixture, 1, 10);
    assert_string_equal(sent(fixture), "hq.");
    assert_int_equal(hear(fixture, &hello, NULL, &vote), AREG_OK);
    assert_true(link_has_pieces(fixture->client));
}

static void each_connection_shows_its_own_incarnation_before_its_votes(void **state)
{
    struct fixture *fixture = *state;
    struct reply hello = plain_hello;
    for (hello.hello.incarnation = 1; hello.hello.incarnation <= 2; hello.hello.incarnation++) {
        link_connect(fixture->client, fixture->now_ns);
        assert_int_equal(link_greeter(fixture->client)->incarnation, 0);
        assert_int_equal(hear(fixture, &hello, NULL, NULL), AREG_ENOTFOUND);
        assert_int_equal(hear(fixture, NULL, "{\"version\":\"0.3.0\"}", &vote), AREG_OK);
        assert_int_equal(link_greeter(fixture->client)->incarnation, hello.hello.incarnation);
        assert_string_equal(link_greeter(fixture->client)->host.text, "s1");
    }
}

static void a_host_without_a_level_is_judged_by_the_version_in_its_status(void **state)
{
    struct fixture *fixture = *state;
    static const struct {
        const char *status;
        bool is_too_old;
    } hosts[] = {
        {"{\"id\":\"s1\",\"uptime_s\":3}", true},
        {"{\"id\":\"s1\",\"version\":\"0.1.0\"}", true},
        {"{\"id\":\"s1\",\"version\":\"0.2.0\",\"why\":\"0.3.0\"}", true},
        {"{\"why\":\"\\\"version\\\":\\\"0.3.0\\\"\",\"version\":\"0.2.10\"}", true},
        {"{\"version\":\"", true},
        {"{\"id\":\"s1\",\"version\":\"0.3.0\"}", false},
        {"{\"version\":\"0.3.1\",\"fence\":{\"state\":\"damaged\"}}", false},
        {"{\"version\":\"0.10.0\"}", false},
    };
    for (unsigned i = 0; i < sizeof hosts / sizeof hosts[0]; i++) {
        link_connect(fixture->client, fixture->now_ns);
        assert_false(link_host_is_too_old(fixture->client));
        assert_int_equal(hear(fixture, &plain_hello, hosts[i].status, &vote),
                         hosts[i].is_too_old ? AREG_EVERSION : AREG_OK);
        assert_int_equal(link_host_is_too_old(fixture->client), hosts[i].is_too_old);
        assert_int_equal(link_has_pieces(fixture->client), !hosts[i].is_too_old);
    }
}

static void a_host_that_is_too_old_gets_only_greetings_and_none_of_its_votes_passes(void **state)
{
    struct fixture *fixture = *state;
    assert_string_equal(sent(fixture), "hq");
    put(fixture, 1, LARGE_BYTES);
    assert_int_equal(hear(fixture, &plain_hello, "{\"version\":\"0.2.0\"}", NULL), AREG_EVERSION);
    assert_int_equal(link_queued_bytes(fixture->client), 0);
    assert_string_equal(sent(fixture), "");
    put(fixture, 2, 10);
    put(fixture, 3, 10);
    assert_string_equal(sent(fixture), "h");
    assert_int_equal(hear(fixture, &plain_hello, NULL, NULL), AREG_EVERSION);
    assert_int_equal(hear(fixture, &vote, NULL, NULL), AREG_EVERSION);
    link_check(fixture->client);
}

static void a_host_of_an_unknown_release_is_not_called_old_and_its_votes_are_asked_for_again(void **state)
{
    struct fixture *fixture = *state;
    const uint64_t posted_ns = fixture->now_ns;
    const struct reply refusal = {.kind = MESSAGE_GET_TAG, .op = 8, .status = REPLY_DENIED};
    uint64_t lost_before_ns = 0;
    put(fixture, 1, 10);
    assert_string_equal(sent(fixture), "hq.");
    assert_int_equal(hear(fixture, &plain_hello, NULL, &vote), AREG_ENOTFOUND);
    assert_int_equal(hear(fixture, &refusal, NULL, NULL), AREG_OK);
    assert_false(link_host_is_too_old(fixture->client));
    fixture->now_ns = link_wake_ns(fixture->client);
    assert_int_equal(link_tick(fixture->client, fixture->now_ns, posted_ns, &lost_before_ns), LINK_FINE);
    assert_string_equal(sent(fixture), "hq");
    assert_int_equal(hear(fixture, NULL, "{\"version\":\"0.3.0\"}", NULL), AREG_ENOTFOUND);
    assert_true(link_has_pieces(fixture->client));
    assert_int_equal(link_tick(fixture->client, fixture->now_ns, posted_ns, &lost_before_ns), LINK_LOST);
    assert_int_equal(hear(fixture, &vote, NULL, NULL), AREG_OK);
}

/* Direct requests repeat themselves, and cause no pings. */
static void a_lost_greeting_is_repeated_although_no_operation_waits(void **state)
{
    struct fixture *fixture = *state;
    assert_string_equal(sent(fixture), "hq");
    fixture->now_ns += SECOND;
    assert_int_equal(hear(fixture, &vote, NULL, NULL), AREG_ENOTFOUND);
    assert_string_equal(sent(fixture), "hq");
    assert_int_equal(hear(fixture, &plain_hello, NULL, NULL), AREG_ENOTFOUND);
    assert_string_equal(sent(fixture), ""); /* not at once */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_FIXTURE(the_first_requests_do_not_wait_for_the_release),
        WITH_FIXTURE(each_connection_shows_its_own_incarnation_before_its_votes),
        WITH_FIXTURE(a_host_without_a_level_is_judged_by_the_version_in_its_status),
        WITH_FIXTURE(a_host_that_is_too_old_gets_only_greetings_and_none_of_its_votes_passes),
        WITH_FIXTURE(a_host_of_an_unknown_release_is_not_called_old_and_its_votes_are_asked_for_again),
        WITH_FIXTURE(a_lost_greeting_is_repeated_although_no_operation_waits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
