/*
 * SETTLE, asking half: one member's worker takes a helping step for this client (docs/internals/protocol.md, "Limited
 * roles"). Any member will do. So one is asked, and one more whenever a reply is late, refused or lost.
 */
#include "client/dap/ask.h"

#include "core/base/backoff.h"

/* A worker needs several rounds and a commit, and may move the value twice. */
enum { SETTLE_ROUND_COUNT = 8 };
/* An overrun read is short of time. A worker is much faster than its sender, unless it is overrun, too. */
enum { OVERRUN_ROUND_COUNT = 2 };

static struct voters unasked(const struct ask *ask)
{
    struct voters members = {0};
    for (unsigned i = 0; i < ask->config->member_count; i++)
        if (ask->members[i].sent_count == 0)
            voters_add(&members, i);
    return members;
}

/* If several workers are late, the step itself is slow, and more workers would only compete with them. */
static uint64_t patience_ns_of(const struct ask *ask)
{
    const unsigned asked_count = ask->config->member_count - voters_count(unasked(ask));
    const unsigned more_count = asked_count > 0 ? asked_count - 1 : 0;
    const unsigned round_count = settle_has_no_tag(&ask->settle) ? OVERRUN_ROUND_COUNT : SETTLE_ROUND_COUNT;
    const uint64_t usual_ns = round_count * ask->hedge_ns + ask->settle.value_bytes * ask->hedge_kib_ns / 512;
    const struct backoff backoff = {.first_ns = usual_ns, .max_ns = 16 * usual_ns};
    return ask_limit_patience_ns(ask, backoff_ns(backoff, more_count));
}

static enum areg_error settle_decide(struct ask *ask, uint64_t now_ns)
{
    if (ask->replied.bits) {
        ask_finish(ask);
        return AREG_OK;
    }
    if (now_ns >= ask->again_ns && !ask->delivering.bits) {
        ask_fail(ask, AREG_EUNAVAIL);
        return AREG_OK;
    }
    ask_wake_at(ask, now_ns < ask->again_ns ? ask->again_ns : now_ns + ask->hedge_ns);
    const struct voters left = unasked(ask);
    if (left.bits == 0)
        return AREG_OK;
    const uint64_t patience_ns = patience_ns_of(ask);
    for (unsigned i = 0; i < ask->config->member_count; i++) {
        const struct ask_member *member = &ask->members[i];
        if (member->is_awaited && member->sent_ns != 0 && now_ns < member->sent_ns + patience_ns) {
            ask_wake_at(ask, member->sent_ns + patience_ns);
            return AREG_OK;
        }
    }
    const struct voters fast = voters_minus(left, ask->slow);
    if (ask->due.bits == 0)
        ask_want(ask, ask_draw(ask, fast.bits ? fast : left));
    ask_wake_at(ask, now_ns + patience_ns);
    return AREG_OK;
}

static enum areg_error settle_request(struct ask *ask, unsigned member_index, struct request *request)
{
    (void)member_index;
    request->settle = ask->settle;
    return AREG_OK;
}

static enum areg_error settle_reply(struct ask *ask, uint64_t now_ns, unsigned member_index, const struct reply *reply)
{
    (void)now_ns;
    const enum settle_goal goal = ask->settle.goal;
    const bool has_value = goal == SETTLE_VALUE && reply->settle.result == SETTLED_OTHER;
    if ((goal == SETTLE_SUCCESSOR && reply->settle.result > SETTLED_SAME) || reply->settle.tag.z >= TAG_Z_MAX ||
        (settle_has_no_tag(&ask->settle) && reply->settle.result == SETTLED_SAME) ||
        reply->payload.bytes != (has_value ? reply->settle.value_bytes : 0))
        return AREG_OK;
    ask->settled = reply->settle;
    ask->pieces[0] = slice_ref(reply->payload);
    ask->piece_count = 1;
    voters_add(&ask->replied, member_index);
    return AREG_OK;
}

static bool settle_is_quorum(const struct ask *ask, struct voters members)
{
    (void)ask;
    return members.bits != 0;
}

static const struct dap_ask settle_ask = {
    .begin = settle_decide,
    .request = settle_request,
    .reply = settle_reply,
    .decide = settle_decide,
    .is_quorum = settle_is_quorum,
};

enum areg_error ask_begin_settle(struct ask *ask, const struct ask_options *options, const struct settle *settle,
                                 uint64_t now_ns, uint64_t end_ns)
{
    ask->settle = *settle;
    const enum areg_error error = ask_begin_question(ask, options, &settle_ask, ASK_SETTLE, NULL, now_ns);
    ask->again_ns = end_ns;
    ask_wake_at(ask, end_ns);
    return error;
}
