/* Direct requests, against hosts that answer, are busy, silent, absent, or of another release. */
#include "client/lib/handle.h"
#include "client/port/direct.h"

#include "core/base/time_units.h"
#include "core/os/clock.h"
#include "local_hosts.h"
#include "setting.h"

#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

/* The deadline of runs that must end by themselves, long before it. */
#define PATIENCE_NS (20000 * MS)

static const struct request STATUS = {.kind = MESSAGE_STATUS};

/* Add the next of the local hosts, and ask for its status. */
static void ask_status(struct setting *setting, struct direct *direct, enum direct_wait wait)
{
    const unsigned host = direct->host_count;
    direct_add_host(direct, local_hosts_address(setting->hosts, host), wait);
    direct_add(direct, host, &STATUS, NULL);
}

static void run_to_its_end(struct direct *direct)
{
    const uint64_t begin_ns = clock_now_ns();
    assert_int_equal(direct_run(direct, begin_ns + PATIENCE_NS), AREG_OK);
    assert_true(clock_now_ns() < begin_ns + PATIENCE_NS);
}

/* A port of loopback that is ours. It refuses connections until listen() is called. */
static int reserve_port(char address[ADDRESS_BYTES_MAX + 1])
{
    struct sockaddr_in name = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t name_bytes = sizeof name;
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&name, name_bytes), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&name, &name_bytes), 0);
    snprintf(address, ADDRESS_BYTES_MAX + 1, "tcp://127.0.0.1:%u", ntohs(name.sin_port));
    return fd;
}

static void requests_of_any_kind_get_their_own_replies_in_each_run(void **state)
{
    struct setting *setting = *state;
    static const enum message_kind kinds[] = {MESSAGE_HELLO, MESSAGE_STATUS, MESSAGE_READ_CONFIG};
    struct direct direct = {.port = &setting->client->port};
    direct_add_host(&direct, local_hosts_address(setting->hosts, 0), DIRECT_BULK);
    direct_add_host(&direct, local_hosts_address(setting->hosts, 0), DIRECT_USUAL);
    direct_add_host(&direct, local_hosts_address(setting->hosts, 1), DIRECT_USUAL);
    for (unsigned run = 0; run < 2; run++) {
        for (unsigned i = 0; i < 300; i++)
            direct_add(&direct, i / 100, &(struct request){.kind = kinds[(i + run) % 3]}, NULL);
        run_to_its_end(&direct);
        for (const struct direct_request *asked = direct.requests; asked < direct.requests + 300; asked++) {
            assert_int_equal(asked->error, AREG_OK);
            assert_int_equal(asked->reply.kind, asked->request.kind);
            assert_int_equal(asked->reply.payload.bytes > 0, asked->request.kind == MESSAGE_STATUS);
            if (asked->request.kind == MESSAGE_HELLO)
                assert_string_equal(asked->reply.hello.host.text, asked->host < 2 ? "s1" : "s2");
        }
        direct_clear(&direct);
    }
    direct_fini(&direct);
}

static enum direct_verdict accept_third(struct direct *direct, struct direct_request *asked)
{
    (void)direct;
    return ++*(unsigned *)asked->context == 3 ? DIRECT_ACCEPT : DIRECT_RETRY_SOON;
}

static void a_request_is_repeated_until_its_reply_is_accepted(void **state)
{
    struct setting *setting = *state;
    unsigned reply_count = 0;
    struct direct direct = {.port = &setting->client->port, .on_reply = accept_third};
    direct_add_host(&direct, local_hosts_address(setting->hosts, 0), DIRECT_USUAL);
    direct_add(&direct, 0, &STATUS, &reply_count);
    run_to_its_end(&direct);
    assert_int_equal(reply_count, 3);
    assert_int_equal(direct.requests[0].error, AREG_OK);
    direct_fini(&direct);
}

static void a_host_is_asked_also_if_the_text_of_its_address_is_gone(void **state)
{
    struct setting *setting = *state;
    struct direct direct = {.port = &setting->client->port};
    char address[ADDRESS_BYTES_MAX + 1];
    snprintf(address, sizeof address, "%s", local_hosts_address(setting->hosts, 0));
    direct_add(&direct, direct_host_at(&direct, address, DIRECT_USUAL), &STATUS, NULL);
    address[0] = 0;
    run_to_its_end(&direct);
    assert_int_equal(direct.requests[0].error, AREG_OK);
    direct_fini(&direct);
}

/* The second host's reply makes it seem that the silent first host has answered with the status in `arg`. */
static enum direct_verdict answer_for_first(struct direct *direct, struct direct_request *asked)
{
    const struct request *first = &direct->requests[0].request;
    const struct reply reply = {
        .kind = first->kind, .op = first->op, .phase = first->phase, .status = *(enum reply_status *)direct->arg};
    if (asked->host == 0)
        return DIRECT_RETRY;
    direct_hear(direct, direct->hosts[0].line, &reply);
    return direct->requests[0].has_reply ? DIRECT_ACCEPT : DIRECT_RETRY_SOON;
}

static void an_unsupported_request_ends_at_once_whatever_the_caller_would_retry(void **state)
{
    struct setting *setting = *state;
    enum reply_status statuses[] = {REPLY_VERSION, REPLY_UNSUPPORTED};
    local_hosts_set_faults(setting->hosts, 0, LOCAL_SILENT);
    for (unsigned i = 0; i < sizeof statuses / sizeof statuses[0]; i++) {
        struct direct direct = {.port = &setting->client->port, .on_reply = answer_for_first, .arg = &statuses[i]};
        ask_status(setting, &direct, DIRECT_AWAITED);
        ask_status(setting, &direct, DIRECT_AWAITED);
        run_to_its_end(&direct);
        assert_int_equal(direct.requests[0].error, AREG_EVERSION);
        assert_int_equal(direct.requests[0].reply.status, statuses[i]);
        direct_fini(&direct);
    }
}

static void a_request_is_repeated_after_silence_and_timed_from_its_first_sending(void **state)
{
    struct setting *setting = *state;
    struct direct direct = {.port = &setting->client->port};
    local_hosts_set_faults(setting->hosts, 1, LOCAL_SILENT);
    ask_status(setting, &direct, DIRECT_USUAL);
    ask_status(setting, &direct, DIRECT_OPTIONAL);
    run_to_its_end(&direct);
    assert_int_equal(direct.requests[0].error, AREG_OK);
    assert_int_equal(direct.requests[1].error, AREG_EUNAVAIL);
    local_hosts_set_faults(setting->hosts, 1, 0);
    direct.hosts[1].wait = DIRECT_AWAITED;
    run_to_its_end(&direct);
    assert_int_equal(direct.requests[1].error, AREG_OK);
    assert_true(direct.requests[1].round_trip_us >= 500000);
    direct_fini(&direct);
}

static void a_host_is_awaited_only_if_something_listens_at_its_address(void **state)
{
    struct setting *setting = *state;
    char address[ADDRESS_BYTES_MAX + 1];
    const int fd = reserve_port(address);
    for (unsigned listens = 0; listens < 2; listens++) {
        struct direct direct = {.port = &setting->client->port};
        ask_status(setting, &direct, DIRECT_AWAITED);
        direct_add_host(&direct, address, DIRECT_AWAITED);
        direct_add(&direct, 1, &STATUS, NULL);
        const uint64_t until_ns = clock_now_ns() + (listens ? 1300 * MS : PATIENCE_NS);
        assert_int_equal(direct_run(&direct, until_ns), AREG_OK);
        assert_int_equal(clock_now_ns() >= until_ns, listens);
        assert_false(direct.requests[1].has_reply);
        direct_fini(&direct);
        assert_int_equal(listen(fd, 8), 0);
    }
    close(fd);
}

static void a_run_sleeps_although_an_outcome_waits_for_its_callback(void **state)
{
    struct setting *setting = *state;
    struct seen seen = {0};
    const struct areg_request get = get_request("k", &seen);
    uint64_t id;
    assert_int_equal(areg_submit(setting->client, &get, 1, &id), AREG_OK);
    assert_int_equal(areg_cancel(setting->client, id), AREG_OK);
    local_hosts_set_faults(setting->hosts, 0, LOCAL_SILENT);
    struct direct direct = {.port = &setting->client->port};
    ask_status(setting, &direct, DIRECT_USUAL);
    const uint64_t cpu_ns = clock_thread_ns();
    assert_int_equal(direct_run(&direct, clock_now_ns() + 1000 * MS), AREG_OK);
    /* Sleeping costs about 1 ms, however busy the machine is. A loop would take all the CPU time that it can get. */
    assert_true(clock_thread_ns() - cpu_ns < 100 * MS);
    direct_fini(&direct);
    assert_int_equal(seen.count, 0);
    assert_int_equal(areg_run(setting->client, AREG_NO_WAIT), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_SETTING(requests_of_any_kind_get_their_own_replies_in_each_run),
        IN_SETTING(a_request_is_repeated_until_its_reply_is_accepted),
        IN_SETTING(a_host_is_asked_also_if_the_text_of_its_address_is_gone),
        IN_SETTING(an_unsupported_request_ends_at_once_whatever_the_caller_would_retry),
        IN_SETTING(a_request_is_repeated_after_silence_and_timed_from_its_first_sending),
        IN_SETTING(a_host_is_awaited_only_if_something_listens_at_its_address),
        IN_SETTING(a_run_sleeps_although_an_outcome_waits_for_its_callback),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
