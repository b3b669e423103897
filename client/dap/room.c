#include "client/dap/room.h"

#include "core/base/minmax.h"

/* How often a get-tag that waits for room asks the full members again. */
#define FULL_AGAIN_NS UINT64_C(250000000)
/* A full member may refuse a move's claim so often, which takes about a second. */
enum { REFUSAL_COUNT_MAX = 4 };

uint32_t room_needed_bytes(const struct ask_options *options, size_t value_bytes)
{
    const struct code code = options->config->code;
    const unsigned down_count = voters_count(voters_minus(options->absent, options->connected));
    const uint64_t handoff_count = code_hands_off(code) ? u64_min(down_count, code.n - code.k) : 0;
    return (uint32_t)u64_min((1 + handoff_count) * codec_fragment_bytes(value_bytes, code.k), AREG_VALUE_BYTES_MAX);
}

static bool has_quorum_without(const struct ask *ask, struct voters members)
{
    return ask->dap->is_quorum(ask, voters_minus(voters_all(ask->config->member_count), members));
}

/*
 * Whether to wait for members that may have room, in place of the `full` ones. A put of unknown growth waits only
 * briefly, because the full members may take its value after all.
 */
static bool waits_for_others(struct ask *ask, struct voters full, uint64_t now_ns)
{
    if (ask->growth != GROWTH_UNKNOWN)
        return has_quorum_without(ask, full);
    if (ask->full_ns == 0)
        ask->full_ns = now_ns;
    const uint64_t until_ns = ask->full_ns + ask_limit_patience_ns(ask, ASK_PATIENCE_NS);
    if (now_ns >= until_ns || !has_quorum_without(ask, voters_union(full, voters_minus(ask->absent, ask->replied))))
        return false;
    ask_wake_at(ask, until_ns);
    return true;
}

bool room_is_lacking(const struct ask *ask)
{
    const struct voters roomy = voters_minus(voters_union(ask->replied, ask->corrupt), ask->full);
    return ask->growth != GROWTH_IRRELEVANT && ask->full.bits && !ask->dap->is_quorum(ask, roomy);
}

bool room_is_awaited(struct ask *ask, uint64_t now_ns)
{
    /* With a successor, the value does not go to these members. */
    if (!room_is_lacking(ask) || ask_sees_next(ask) || !waits_for_others(ask, ask->full, now_ns))
        return false;
    for (unsigned i = 0; i < ask->config->member_count; i++) {
        struct ask_member *member = &ask->members[i];
        if (!voters_has(voters_minus(ask->full, ask->due), i) || member->is_awaited || member->retry_ns != UINT64_MAX)
            continue;
        member->retry_ns = now_ns + FULL_AGAIN_NS;
        ask_wake_at(ask, member->retry_ns);
    }
    return true;
}

bool room_is_refused(struct ask *ask, uint64_t now_ns)
{
    const struct voters refused = voters_minus(ask->refused, ask->replied);
    if (ask->first.bits)
        return !has_quorum_without(ask, refused);
    return refused.bits && !waits_for_others(ask, refused, now_ns);
}

static bool needs_full_members(const struct ask *ask)
{
    struct voters useless = voters_minus(ask->absent, ask->replied);
    for (unsigned i = 0; i < ask->config->member_count; i++)
        if (ask->members[i].status == REPLY_FULL)
            voters_add(&useless, i);
    return !has_quorum_without(ask, useless);
}

uint32_t room_of_claim(const struct ask *ask, unsigned member_index)
{
    enum { UNCHECKED = 0, EMPTY_VALUE = 1 };
    if (!ask->avoids_full)
        return ask->claim.needed_bytes;
    return ask->members[member_index].sent_count >= REFUSAL_COUNT_MAX || needs_full_members(ask) ? UNCHECKED
                                                                                                 : EMPTY_VALUE;
}

bool room_may_exceed_quota(const struct ask *ask, unsigned member_index, enum message_kind kind)
{
    if (ask->growth == GROWTH_NONE)
        return true;
    if (kind != MESSAGE_PUT_DATA || ask->is_move || ask->members[member_index].status != REPLY_FULL)
        return false;
    /* A value that is stored somewhere blocks reads until a quorum has it. */
    return (ask->replied.bits || !ask->is_new_value) && needs_full_members(ask);
}
