/*
 * What the throttle for large values (net/link/throttle.h) needs to know about operations.
 */
#include "client/engine/engine.h"

#include "core/base/minmax.h"
#include "net/link/throttle.h"

uint64_t client_hurry_ns(const struct client *client)
{
    uint64_t hurry_ns = UINT64_MAX;
    for (uint32_t i = 0; i < client->slot_count; i++) {
        const struct operation *operation = client->operations[i];
        if (operation->state == OP_FREE || operation->state == OP_ENDED)
            continue;
        const uint64_t one_ns = throttle_hurry_ns(operation->outcome.begin_ns, operation->deadline_ns);
        hurry_ns = u64_min(one_ns, hurry_ns);
    }
    return hurry_ns;
}

bool client_note_latency(struct throttle *throttle, const struct client_done *done, uint64_t now_ns)
{
    const bool is_read = done->kind == CLIENT_GET || done->kind == CLIENT_STAT;
    const bool is_write = done->kind == CLIENT_PUT || done->kind == CLIENT_DEL;
    const bool is_small = done->kind == CLIENT_STAT || done->value_bytes <= THROTTLE_SMALL_BYTES;
    if (!(is_read || is_write) || !is_small || (done->error != AREG_OK && done->error != AREG_ENOTFOUND))
        return false;
    return throttle_note_small(throttle, is_read ? THROTTLE_READ : THROTTLE_WRITE, done->begin_ns, now_ns);
}
