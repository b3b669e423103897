/*
 * Loss detection for tests of asks: a request counts as lost after LOST_NS without a reply.
 */
#ifndef TESTS_UNIT_CLIENT_DAP_LOST_H
#define TESTS_UNIT_CLIENT_DAP_LOST_H

#include "client/dap/ask.h"

#define LOST_NS UINT64_C(1000000000)

/** When the ask is to be told the time, or a loss. */
static inline uint64_t lost_wake_ns(const struct ask *ask)
{
    uint64_t wake_ns = ask->wake_ns;
    for (unsigned i = 0; i < ask->config->member_count; i++) {
        const uint64_t since_ns = ask_awaited_since(ask, i);
        if (since_ns != 0 && since_ns + LOST_NS < wake_ns)
            wake_ns = since_ns + LOST_NS;
    }
    return wake_ns;
}

static inline void lost_tell(struct ask *ask, uint64_t now_ns)
{
    for (unsigned i = 0; i < ask->config->member_count; i++) {
        const uint64_t since_ns = ask_awaited_since(ask, i);
        if (since_ns != 0 && since_ns + LOST_NS <= now_ns)
            ask_resend(ask, i, since_ns + 1);
    }
}

#endif
