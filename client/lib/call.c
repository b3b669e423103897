#include "client/lib/call.h"

#include "client/lib/value.h"
#include "core/minmax.h"
#include "core/os/clock.h"

#include <sys/random.h>

enum {
    NS_PER_MS = 1000000,
    /* A longer try has met an outage or a slow callback. It does not lengthen the pauses. */
    TRY_NS_USUAL_MAX = 20 * NS_PER_MS,
    BACKOFF_DOUBLINGS_MAX = 3,
    /* A waiting client looks again after 1 to 2 ms at first, and after 32 to 64 ms in the end. */
    POLL_DOUBLINGS_MAX = 5,
};

enum areg_error call_init(struct call *call, struct areg_client *client, const struct areg_op_options *options)
{
    const enum areg_error error = handle_may_block(client);
    if (error)
        return error;
    if (options && options->base)
        return handle_detail(client, AREG_EINVAL, "this call chooses its own base: options->base must be NULL");
    if (getrandom(&call->random.state, sizeof call->random.state, 0) != sizeof call->random.state)
        return handle_detail(client, AREG_EIO, "getrandom() failed");
    client->call_depth++;
    call->client = client;
    call->timeout_ms = options ? options->timeout_ms : 0;
    call->begin_ns = clock_now_ns();
    call_extend(call);
    return AREG_OK;
}

void call_fini(struct call *call)
{
    if (call->client)
        call->client->call_depth--;
}

void call_extend(struct call *call)
{
    call->deadline_ns = handle_deadline_ns(call->client, call->timeout_ms);
    call->try_ns = clock_now_ns();
}

/* A callback may have forked. An interrupt ends the whole call, even if the operation that met it has succeeded. */
static enum areg_error may_go_on(struct call *call)
{
    const enum areg_error error = handle_may_block(call->client);
    if (error)
        return error;
    call->is_interrupted |= hub_take_interrupt(call->client);
    return call->is_interrupted ? handle_interrupted(call->client) : AREG_OK;
}

enum areg_error call_run(struct call *call, struct client_op op, struct tag *tag, struct slice *value)
{
    enum areg_error error = may_go_on(call);
    if (error)
        return error;
    if (clock_now_ns() >= call->deadline_ns)
        return handle_detail(call->client, AREG_EUNAVAIL, "the timeout ended before the call was complete");
    op.needs_decided = true;
    op.deadline_ns = call->deadline_ns;
    struct areg_result result;
    error = handle_block(call->client, &op, &result, &call->is_interrupted);
    *tag = (struct tag){result.tag.z, result.tag.writer};
    if (!result.value)
        return error;
    error = value_to_write(result.value, value);
    *value = slice_ref(*value);
    areg_value_free(result.value);
    return error ? handle_detail(call->client, error, areg_strerror(error)) : AREG_OK;
}

static enum areg_error pause_until(struct call *call, uint64_t until_ns)
{
    enum areg_error error;
    while ((error = may_go_on(call)) == AREG_OK && clock_now_ns() < until_ns)
        handle_run(call->client, until_ns);
    if (!hub_is_inherited(call->client))
        handle_rest(call->client);
    call->try_ns = clock_now_ns();
    return error;
}

enum areg_error call_back_off(struct call *call, unsigned conflict_count)
{
    const uint64_t now_ns = clock_now_ns();
    const uint64_t try_ns = u64_min(now_ns - call->try_ns, TRY_NS_USUAL_MAX);
    /* A write that begins just before the deadline would end with an unknown outcome. */
    if (now_ns + 4 * try_ns >= call->deadline_ns)
        return handle_detail(call->client, AREG_EUNAVAIL, "other writers kept changing the register until the timeout");
    const uint64_t spread_ns =
        u64_min(try_ns << u64_min(conflict_count, BACKOFF_DOUBLINGS_MAX), (call->deadline_ns - now_ns) / 16);
    return pause_until(call, now_ns + random_below(&call->random, spread_ns + 1));
}

static uint64_t wait_end_ns(const struct call *call, uint32_t wait_ms)
{
    return wait_ms == AREG_FOREVER ? UINT64_MAX : call->begin_ns + (uint64_t)wait_ms * NS_PER_MS;
}

bool call_may_wait(const struct call *call, uint32_t wait_ms)
{
    return clock_now_ns() < wait_end_ns(call, wait_ms);
}

enum areg_error call_wait(struct call *call, uint32_t wait_ms)
{
    const uint64_t pause_ns = (uint64_t)NS_PER_MS << u64_min(call->poll_count++, POLL_DOUBLINGS_MAX);
    const uint64_t until_ns = clock_now_ns() + pause_ns + random_below(&call->random, pause_ns);
    const enum areg_error error = pause_until(call, u64_min(until_ns, wait_end_ns(call, wait_ms)));
    call_extend(call);
    return error;
}
