/* Fetches handoffs in a get-data, in place of the fragments of members that lack them. */
#include "client/dap/handoff.h"

#include "client/dap/list.h"
#include "core/plant.h"

void handoff_forget(struct candidate *candidate)
{
    candidate->handoffs = (struct handoffs){0};
}

static void note_positions(struct candidate *candidate, unsigned member_index, struct voters positions)
{
    for (struct voters fresh = voters_minus(positions, candidate->handoffs.positions); fresh.bits;)
        candidate->spent[voters_take_first(&fresh)] = (struct voters){0};
    handoffs_add(&candidate->handoffs, member_index, positions);
}

static void note_fragment(const struct ask *ask, struct candidate *candidate, unsigned member_index,
                          const struct reply *reply)
{
    struct voters asked = reply->data.handoff;
    const unsigned position = voters_take_first(&asked);
    voters_add(&candidate->spent[position], member_index);
    if (!reply->data.has_fragment || voters_has(candidate->value.present, position) ||
        reply->payload.bytes != candidate_fragment_bytes(ask, candidate))
        return;
    candidate->value.fragments[position] = slice_ref(reply->payload);
    candidate->checksums[position] = reply->data.handoff_checksum;
    voters_add(&candidate->value.present, position);
}

/* A holder that has handed a position back since an earlier reply still counts for rule R, but has no bytes. */
void handoff_note(const struct ask *ask, struct candidate *candidate, unsigned member_index, const struct reply *reply,
                  unsigned index)
{
    const struct data_reply *data = &reply->data;
    if (!code_hands_off(ask->config->code) || PLANTED(PLANT_HANDOFF_NOT_SEEN))
        return;
    if (candidate->value.entry.value_bytes == 0) {
        handoffs_add(&candidate->handoffs, member_index, HANDOFFS_ALL);
        return;
    }
    const struct voters others = voters_minus(voters_all(ask->config->member_count), voters_only(member_index));
    if (data->has_handoffs)
        note_positions(candidate, member_index, voters_common(data->handoffs[index], others));
    const struct tag asked = data->has_fragment ? data->fragment_tag : ask->members[member_index].wanted.tag;
    if (voters_common(data->handoff, candidate->handoffs.positions).bits && tag_equal(asked, data->entries[index].tag))
        note_fragment(ask, candidate, member_index, reply);
}

static struct voters sources_of(const struct candidate *candidate, unsigned position)
{
    if (!voters_has(candidate->handoffs.positions, position))
        return (struct voters){0};
    return voters_minus(candidate->handoffs.holders[position],
                        voters_union(candidate->spent[position], candidate->gone));
}

struct voters handoff_sources(const struct candidate *candidate)
{
    struct voters positions = {0};
    for (struct voters left = candidate->handoffs.positions; left.bits;) {
        const unsigned position = voters_take_first(&left);
        if (sources_of(candidate, position).bits)
            voters_add(&positions, position);
    }
    return positions;
}

/* A member has one request at a time. So a holder that is sending another fragment is asked after its reply. */
bool handoff_expect(struct ask *ask, const struct candidate *target, unsigned position, uint64_t now_ns)
{
    const struct get_data wanted = {.want = WANT_TAG, .tag = target->value.entry.tag, .handoff = voters_only(position)};
    struct voters idle = {0};
    bool is_busy = false;
    for (struct voters holders = sources_of(target, position); holders.bits;) {
        const unsigned holder = voters_take_first(&holders);
        const struct ask_member *member = &ask->members[holder];
        if (list_awaits_payload(ask, holder, candidate_fragment_bytes(ask, target), now_ns)) {
            if (member->wanted.handoff.bits == wanted.handoff.bits && tag_equal(member->wanted.tag, wanted.tag))
                return true;
            is_busy = true;
        } else if (!member->is_awaited && member->status == REPLY_OK) {
            voters_add(&idle, holder);
        }
    }
    if (idle.bits == 0)
        return is_busy;
    ask_want_data(ask, ask_draw(ask, idle), wanted);
    ask->round_count++;
    return true;
}
