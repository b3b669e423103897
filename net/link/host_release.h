/*
 * Whether the host at the other end of a connection is too old to talk to (core/level.h).
 *
 * A level in its HELLO shows that it is not. But release 0.3.0 has no level, and greets exactly like 0.2.0. So the
 * first HELLO of a connection travels with a query: a STATUS, whose reply names the release. Hosts with a level ignore
 * the query. Either way, the answer comes before all other replies, and costs no round trip.
 */
#ifndef NET_LINK_HOST_RELEASE_H
#define NET_LINK_HOST_RELEASE_H

#include "net/wire/packet.h"

/* The phase of the messages that belong to the connection itself, and of their replies. Their `op` is 0. */
enum { GREETING_PHASE = UINT32_MAX };

enum host_release { HOST_RELEASE_UNKNOWN, HOST_RELEASE_SUPPORTED, HOST_RELEASE_TOO_OLD };

/** Send it in the packet of each HELLO, as long as the release is unknown. */
static inline struct request host_release_query(void)
{
    return (struct request){.kind = MESSAGE_STATUS, .phase = GREETING_PHASE};
}

static inline bool host_release_is_query(const struct request *request)
{
    return request->kind == MESSAGE_STATUS && request->op == 0 && request->phase == GREETING_PHASE;
}

static inline bool host_release_is_answer(const struct reply *reply)
{
    return reply->kind == MESSAGE_STATUS && reply->op == 0 && reply->phase == GREETING_PHASE;
}

/**
 * Learn `*release` from a packet of replies, and judge that packet. Each connection begins with HOST_RELEASE_UNKNOWN.
 *
 * Returns  AREG_OK         The replies may be used. Refusals pass also while the release is unknown.
 *          AREG_ENOTFOUND  The release is still unknown, so no vote may count. Treat the packet as lost.
 *          AREG_EVERSION   The host is too old.
 */
enum areg_error host_release_screen(enum host_release *release, const struct packet *packet) MUST_USE;

#endif
