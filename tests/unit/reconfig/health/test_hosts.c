/* Queries to a host of which some replies never arrive. */
#include "reconfig/health/hosts.h"

#include "core/base/time_units.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { PROBE_COUNT = 2, QUEUE_COUNT_MAX = 8 };
/* The requests of a query, as bits of `lost`. */
enum { LOST_HELLO = 1, LOST_REPORT = 2, LOST_FIRST_PROBE = 4, LOST_ALL = (LOST_FIRST_PROBE << PROBE_COUNT) - 1 };

static struct {
    uint64_t now_ns;
    unsigned lost;
    struct slice report;
    struct reply queue[QUEUE_COUNT_MAX];
    unsigned queue_count;
} world;

const char *__wrap_client_address_of(const struct client *client, const struct host_id *id, const char *address);
const char *__wrap_client_address_of(const struct client *, const struct host_id *, const char *address)
{
    return address;
}

static uint64_t now_ns(const struct port *)
{
    return world.now_ns;
}

static bool is_interrupted(const struct port *)
{
    return false;
}

static void do_nothing(struct port *)
{
}

static void deliver(struct port *port, uint64_t until_ns)
{
    if (world.queue_count == 0 && until_ns > world.now_ns)
        world.now_ns = until_ns;
    for (unsigned i = 0; port->asking && i < world.queue_count; i++)
        direct_hear(port->asking, 0, &world.queue[i]);
    world.queue_count = 0;
}

static uint16_t open_line(struct port *, const char *)
{
    return 0;
}

static void close_line(struct port *, uint16_t)
{
}

static struct line_state line_state(const struct port *, uint16_t)
{
    return (struct line_state){.connection = 1};
}

static void answer(struct port *, uint16_t, struct request *request)
{
    struct reply reply = {.kind = request->kind, .phase = request->phase};
    unsigned bit = LOST_FIRST_PROBE << request->shard;
    if (request->kind == MESSAGE_HELLO) {
        bit = LOST_HELLO;
        reply.hello.host = (struct host_id){"s1"};
    } else if (request->kind == MESSAGE_STATUS) {
        bit = LOST_REPORT;
        reply.payload = world.report;
    }
    assert_true(world.queue_count < QUEUE_COUNT_MAX);
    if (!(world.lost & bit))
        world.queue[world.queue_count++] = reply;
}

static const struct port_driver DRIVER = {
    .now_ns = now_ns,
    .is_interrupted = is_interrupted,
    .lock = do_nothing,
    .unlock = do_nothing,
    .listen = deliver,
    .open_line = open_line,
    .close_line = close_line,
    .line_state = line_state,
    .send = answer,
};

/* Ask s1, the only member of some shards, and return its state in the last one. */
static enum member_state state_after(unsigned lost, const char *report, bool *is_there)
{
    world = (typeof(world)){.now_ns = SECOND, .lost = lost, .report = slice_copy(slice_borrow(report, strlen(report)))};
    struct port port = {.driver = &DRIVER};
    struct inquiry inquiry = {.port = &port, .timeout_ns = 5 * SECOND};
    struct config config = {.member_count = 1, .members = {{.id = {"s1"}}}};
    struct host_asked host = host_query(&config.members[0].id, "tcp://127.0.0.1:1", DIRECT_AWAITED);
    for (unsigned shard = 0; shard < PROBE_COUNT; shard++) {
        config.shard = shard;
        assert_true(host_probe_add(&host, &config));
    }
    assert_int_equal(hosts_ask(&inquiry, &host, 1, inquiry_deadline_ns(&inquiry)), AREG_OK);
    const enum member_state state = member_state(&config, 0, &host);
    *is_there = host_is_there(&host);
    hosts_fini(&host, 1);
    slice_unref(&world.report);
    return state;
}

static void a_host_is_down_unless_its_greeting_its_report_and_each_probe_have_a_reply(void **)
{
    for (unsigned lost = 0; lost <= LOST_ALL; lost++) {
        bool is_there;
        assert_int_equal(state_after(lost, "{}", &is_there), lost ? MEMBER_DOWN : MEMBER_UP);
        assert_int_equal(is_there, !lost);
    }
}

static void a_host_that_reports_that_it_is_fenced_need_not_answer_its_probes(void **)
{
    static const char FENCED[] = "{\"fence\":{\"state\":\"damaged\"}}";
    bool is_there;
    assert_int_equal(state_after(LOST_ALL & ~(LOST_HELLO | LOST_REPORT), FENCED, &is_there), MEMBER_FENCED);
    assert_true(is_there);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_host_is_down_unless_its_greeting_its_report_and_each_probe_have_a_reply),
        cmocka_unit_test(a_host_that_reports_that_it_is_fenced_need_not_answer_its_probes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
