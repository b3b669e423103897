#include "client/dap/direct_put.h"

#include "client/dap/handoff.h"
#include "core/base/minmax.h"
#include "core/plant.h"

bool direct_put_is_declined(const struct ask *ask, enum reply_status status)
{
    return status != REPLY_OK && status != REPLY_BUSY && (status != REPLY_HELD || !ask->direct.is_on);
}

static void send_ordinary(struct ask *ask, unsigned member_index)
{
    struct ask_member *member = &ask->members[member_index];
    member->status = REPLY_OK;
    member->is_held = false;
    member->retry_ns = UINT64_MAX;
    if (voters_has(ask->replied, member_index)) /* The refusal has answered a duplicate. */
        return;
    ask->round_count = 2;
    ask_want(ask, member_index);
}

void direct_put_note_declined(struct ask *ask, unsigned member_index, uint64_t now_ns)
{
    if (!ask->direct.is_on || voters_has(ask->replied, member_index)) {
        send_ordinary(ask, member_index);
        return;
    }
    if (ask->direct.declined.bits == 0)
        ask->direct.declined_ns = now_ns;
    voters_add(&ask->direct.declined, member_index);
}

/* A majority has made the test of a claim, so no tag between the base and this one can complete. */
static void go_on_as_ordinary(struct ask *ask)
{
    ask->dead_min = tag_after(ask->direct.base);
    for (unsigned i = 0; i < ask->config->member_count; i++)
        if (voters_has(ask->direct.declined, i) || ask->members[i].is_held)
            send_ordinary(ask, i);
    ask->direct = (struct direct_put){0};
}

/* The members that have taken the put, or still may. */
static struct voters find_hopeful(const struct ask *ask)
{
    struct voters hopeful = ask->replied;
    for (unsigned i = 0; i < ask->config->member_count; i++) {
        const bool is_lost = ask->members[i].is_awaited && ask->members[i].sent_ns == 0;
        if (!is_lost && !voters_has(ask->direct.declined, i))
            voters_add(&hopeful, i);
    }
    return hopeful;
}

/* Refusals need no flush, so they come first. But the other members may be dead, and a claim can do without them. */
void direct_put_decide(struct ask *ask, uint64_t now_ns)
{
    const unsigned k = ask->config->code.k;
    if (!ask->direct.is_on)
        return;
    if (voters_count(ask->replied) >= (PLANTED(PLANT_DIRECT_GRANTED_EARLY) ? 1 : k)) {
        go_on_as_ordinary(ask);
        return;
    }
    if (ask->direct.declined.bits == 0)
        return;
    const uint64_t late_ns = ask->direct.declined_ns + u64_max(HANDOFF_LATE_NS_MIN, ask->hedge_ns);
    if (voters_count(find_hopeful(ask)) < k || now_ns >= late_ns)
        ask_fail(ask, AREG_ESTALE);
    else
        ask_wake_at(ask, late_ns);
}
