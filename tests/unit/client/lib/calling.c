#include "calling.h"

#include "core/base/time_units.h"
#include "core/os/clock.h"

#include <poll.h>

enum { HOST_COUNT = 3 };

struct local_hosts *hosts;
struct areg_client *client;
static bool polls;
static struct areg_call *expected;

void reopen(uint32_t inflight_max)
{
    const struct areg_options options = {.timeout_ms = 2 * PATIENCE_MS, .inflight_max = inflight_max};
    areg_close(client);
    assert_ok(areg_open(&client, local_hosts_seeds(hosts), &options));
}

int start_waiting(void **)
{
    hosts = local_hosts_start_two_pools("rs:3,1", SHARD_COUNT);
    polls = false;
    reopen(0);
    return 0;
}

int start_polling(void **state)
{
    start_waiting(state);
    polls = true;
    return 0;
}

int stop(void **)
{
    areg_close(client);
    client = NULL;
    areg_call_free(expected);
    expected = NULL;
    local_hosts_stop(hosts);
    return 0;
}

void set_faults(unsigned faults)
{
    for (unsigned i = 0; i < HOST_COUNT; i++)
        local_hosts_set_faults(hosts, i, faults);
}

struct areg_call *begin(struct areg_call_request request)
{
    struct areg_call *call;
    request.flags |= polls ? AREG_CALL_REPORT : 0;
    assert_ok(areg_call_begin(client, &request, &call));
    return call;
}

bool is_readable(int wait_ms)
{
    return poll(&(struct pollfd){.fd = areg_fd(client), .events = POLLIN}, 1, wait_ms) == 1;
}

/* It takes only one call after each poll(), since the descriptor must stay readable while there is more to do. */
static void wait_for(struct areg_call *call, uint32_t wait_ms)
{
    const uint64_t until_ns = clock_now_ns() + (uint64_t)wait_ms * MS;
    if (!polls) {
        const enum areg_error error = areg_call_wait(client, call, wait_ms);
        assert_int_equal(error, call->state == AREG_CALL_RUNNING ? AREG_EBUSY : AREG_OK);
        return;
    }
    for (uint64_t now_ns; call->state == AREG_CALL_RUNNING && (now_ns = clock_now_ns()) < until_ns;) {
        struct areg_call *next;
        if (is_readable((int)((until_ns - now_ns) / MS) + 1) && areg_call_next(client, AREG_NO_WAIT, &next))
            assert_int_not_equal(next->state, AREG_CALL_RUNNING);
    }
}

enum areg_error await(struct areg_call *call)
{
    wait_for(call, PATIENCE_MS);
    assert_int_not_equal(call->state, AREG_CALL_RUNNING);
    return call->error;
}

enum areg_error finish(struct areg_call *call)
{
    const enum areg_error error = await(call);
    areg_call_free(call);
    return error;
}

struct areg_call *expect(enum areg_error error, struct areg_call_request request, const char *file, int line)
{
    struct areg_call *call = begin(request);
    areg_call_free(expected);
    expected = call;
    if (await(call) != error)
        fail_msg("%s:%d: %s, not %s: %s", file, line, areg_error_name(call->error), areg_error_name(error),
                 call->detail);
    return call;
}

void assert_runs_for(struct areg_call *call, uint32_t time_ms)
{
    wait_for(call, time_ms);
    if (call->state != AREG_CALL_RUNNING)
        fail_msg("the call has ended: %s: %s", areg_error_name(call->error), call->detail);
}

/* A quorum has answered the stat, so a late earlier write cannot raise the counts of all hosts. */
struct areg_call *begin_until_write(struct areg_call_request request)
{
    uint64_t put_counts[HOST_COUNT];
    set_faults(LOCAL_DROPS_PUTS);
    assert_int_equal(finish(BEGIN(STAT, "never written")), AREG_ENOTFOUND);
    for (unsigned i = 0; i < HOST_COUNT; i++)
        put_counts[i] = local_hosts_puts(hosts, i);
    struct areg_call *call = begin(request);
    for (unsigned reached_count = 0; reached_count < HOST_COUNT;) {
        assert_runs_for(call, 1);
        reached_count += local_hosts_puts(hosts, reached_count) > put_counts[reached_count];
    }
    return call;
}

void assert_data(const struct areg_call *call, const char *text)
{
    assert_int_equal(call->data_bytes, strlen(text));
    assert_memory_equal(call->data, text, strlen(text));
}
