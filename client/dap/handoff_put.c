/* Chooses and sends the handoffs of a put-data, until every position is covered. */
#include "client/dap/handoff.h"

#include "client/dap/list.h"
#include "core/base/minmax.h"
#include "core/plant.h"

/* After its quorum, a put-data waits for the other members so many times as long as the quorum has taken. */
enum { LATE_FACTOR = 4 };
/* Among busy hosts it waits so many times as long again, because a handoff would only add to their load. */
enum { BUSY_FACTOR = 4 };

static size_t fragment_bytes_of(const struct ask *ask)
{
    return codec_fragment_bytes(ask->value.entry.value_bytes, ask->config->code.k);
}

/* A tombstone or an empty value has no fragments to miss. */
static struct voters find_uncovered(const struct ask *ask)
{
    const struct voters whole = ask->value.entry.value_bytes == 0 ? ask->replied : (struct voters){0};
    struct voters uncovered = handoffs_uncovered(&ask->plan.stored, ask->config->code, ask->replied, whole);
    for (unsigned i = 0; PLANTED(PLANT_HANDOFFS_ON_F) && i < ask->config->member_count; i++)
        if (voters_count(ask->plan.stored.holders[i]) + 1 == handoffs_holder_count(ask->config->code))
            voters_remove(&uncovered, i);
    return uncovered;
}

/* The handoffs that the member is to store, and has not acknowledged. */
static struct voters find_owed(const struct ask *ask, unsigned member_index, struct voters uncovered)
{
    const struct handoff_plan *plan = &ask->plan;
    struct voters owed = {0};
    while (uncovered.bits && !voters_has(plan->stored.whole, member_index)) {
        const unsigned position = voters_take_first(&uncovered);
        if (voters_has(voters_minus(plan->chosen[position], plan->stored.holders[position]), member_index))
            voters_add(&owed, position);
    }
    return owed;
}

/*
 * Choose further holders for a position among the `eligible` members. Of those that are chosen already, only the
 * `hopeful` ones count. The value's digest spreads the holders. Returns whether there are enough.
 */
static bool choose_holders(struct ask *ask, unsigned position, struct voters hopeful, struct voters eligible)
{
    struct handoff_plan *plan = &ask->plan;
    const unsigned n = ask->config->member_count;
    const unsigned needed_count = handoffs_holder_count(ask->config->code) - PLANTED(PLANT_HANDOFFS_ON_F);
    struct voters holders = voters_union(voters_union(plan->stored.holders[position], plan->stored.whole),
                                         voters_common(plan->chosen[position], hopeful));
    for (unsigned i = 0; i < n && voters_count(holders) < needed_count; i++) {
        const unsigned member_index = (unsigned)((ask->value.entry.value_digest % n + position + i) % n);
        if (!voters_has(voters_minus(eligible, holders), member_index))
            continue;
        voters_add(&holders, member_index);
        voters_add(&plan->chosen[position], member_index);
    }
    return voters_count(holders) >= needed_count;
}

/* ---------------------------------------------------------------- requests */

void handoff_begin(struct ask *ask, uint64_t now_ns)
{
    if (!code_hands_off(ask->config->code))
        return;
    ask->plan = (struct handoff_plan){.begun_ns = now_ns};
    if (ask->dap->is_quorum(ask, ask->replied)) /* The members that are left may never answer this write-back. */
        ask->wake_ns = 0;
}

/* A write gives up on a connected member only if that is late beside the others, which may be just as silent. */
static struct voters find_given_up(const struct ask *ask)
{
    return ask->is_new_value ? voters_minus(ask->absent, ask->connected) : ask->absent;
}

/* Only those of a write leave before k members have their own fragments, because all others may become hollow. */
static void plan_first_round(struct ask *ask)
{
    const struct voters all = voters_all(ask->config->member_count);
    struct voters present = voters_minus(all, find_given_up(ask));
    const bool is_early =
        (ask->is_new_value && !ask->direct.is_on) || (PLANTED(PLANT_HOLLOW_TOO_EARLY) && !ask->is_move);
    ask->plan.has_sent = true;
    if (!is_early || ask->value.entry.value_bytes == 0 || !ask->dap->is_quorum(ask, present))
        return;
    if (ask->dap->is_quorum(ask, voters_minus(present, ask->plan.lagging)))
        ask->plan.early = voters_common(present, ask->plan.lagging);
    present = voters_minus(present, ask->plan.early);
    for (struct voters left = voters_minus(all, voters_union(present, ask->replied)); left.bits;)
        choose_holders(ask, voters_take_first(&left), present, present);
}

static enum handoff_cause cause_of(const struct ask *ask)
{
    if (ask->is_move || PLANTED(PLANT_HOLLOW_TOO_EARLY))
        return HANDOFF_OF_MOVE;
    return ask->is_new_value ? HANDOFF_OF_WRITE : HANDOFF_OF_WRITE_BACK;
}

struct put_handoffs handoff_choose(struct ask *ask, unsigned member_index)
{
    if (!code_hands_off(ask->config->code))
        return (struct put_handoffs){0};
    if (!ask->plan.has_sent)
        plan_first_round(ask);
    /* A member that has rejected a request may have lost the entry. */
    const bool lacks_own = voters_has(ask->replied, member_index) && ask->members[member_index].status != REPLY_INVALID;
    struct voters positions = find_owed(ask, member_index, find_uncovered(ask));
    while ((voters_count(positions) + !lacks_own) * fragment_bytes_of(ask) > AREG_VALUE_BYTES_MAX)
        voters_take_first(&positions); /* The next request has it. */
    return (struct put_handoffs){
        .positions = positions, .cause = cause_of(ask), .lacks_own = lacks_own && positions.bits != 0};
}

enum areg_error handoff_attach(struct ask *ask, struct request *request)
{
    struct put_handoffs *handoffs = &request->put_data.handoffs;
    struct slice parts[MEMBER_COUNT_MAX] = {request->payload};
    unsigned count = !handoffs->lacks_own;
    for (struct voters left = handoffs->positions; left.bits;) {
        const unsigned position = voters_take_first(&left);
        const enum areg_error error = list_make_fragment(ask, position);
        if (error != AREG_OK)
            return error;
        handoffs->checksum = handoffs_checksum(handoffs->checksum, ask->value.checksums[position]);
        parts[count++] = ask->value.fragments[position];
    }
    request->payload = parts[0];
    if (count == 1)
        return AREG_OK;
    const size_t bytes = fragment_bytes_of(ask);
    struct buffer *room = buffer_create(count * bytes);
    if (!room)
        return AREG_ENOMEM;
    struct bytes_writer writer = bytes_writer_on(buffer_at(room), count * bytes);
    for (unsigned i = 0; i < count; i++)
        bytes_put_raw(&writer, parts[i].at, parts[i].bytes);
    slice_unref(&ask->joined);
    request->payload = ask->joined = slice_of(room, 0, count * bytes);
    return AREG_OK;
}

/* ---------------------------------------------------------------- after the quorum */

/* A member is late if it needs this much longer than the quorum. */
static uint64_t lateness_ns_of(const struct ask *ask)
{
    const uint64_t usual_ns = ask->hedge_ns + fragment_bytes_of(ask) * ask->hedge_kib_ns / 1024;
    const uint64_t own_ns = LATE_FACTOR * (ask->quorum_ns - ask->plan.begun_ns);
    return u64_max(HANDOFF_LATE_NS_MIN, u64_max(usual_ns, own_ns));
}

static uint64_t patience_ns_of(const struct ask *ask)
{
    if (ask->plan.are_hosts_busy)
        return ask_limit_patience_ns(ask, u64_max(ASK_PATIENCE_NS, BUSY_FACTOR * lateness_ns_of(ask)));
    return ask_limit_patience_ns(ask, u64_max(ask->patience_ns, lateness_ns_of(ask)));
}

/* Whether the member may still store in time what it was sent, or will be. If so, wake up when it is late. */
static bool is_hopeful(struct ask *ask, unsigned member_index, uint64_t now_ns)
{
    const struct ask_member *member = &ask->members[member_index];
    const bool has_own = voters_has(ask->replied, member_index);
    const bool is_lost = member->is_awaited && member->sent_ns == 0;
    if (member->status != REPLY_OK && (member->status != REPLY_BUSY || has_own))
        return false;
    if (has_own && !member->is_awaited)
        return true;
    /* No client waits for a move, so it waits for a member that may be restarting. */
    if (!has_own && (voters_has(find_given_up(ask), member_index) || (is_lost && !ask->is_move)))
        return false;
    const uint64_t late_ns = (has_own ? member->sent_ns : ask->quorum_ns) + patience_ns_of(ask);
    if (now_ns >= late_ns || (has_own && is_lost))
        return false;
    ask_wake_at(ask, late_ns);
    return true;
}

static struct voters members_with(const struct ask *ask, enum reply_status status)
{
    struct voters members = {0};
    for (unsigned i = 0; i < ask->config->member_count; i++)
        if (ask->members[i].status == status)
            voters_add(&members, i);
    return members;
}

/*
 * Why a put gives up whose handoffs find no holders; AREG_OK: it waits. A move has no deadline that would end it. After
 * AREG_ECORRUPT, a plain move replaces the corrupt record. A decided one does so in its next try, and would only report
 * an intact value as lost.
 */
static enum areg_error error_without_holders(const struct ask *ask)
{
    if (members_with(ask, REPLY_OVERTAKEN).bits)
        return AREG_ESTALE;
    if (ask->is_move && ask->corrupt.bits)
        return ask->config->kind == POOL_PLAIN ? AREG_ECORRUPT : AREG_EUNAVAIL;
    return ask->is_move && voters_common(members_with(ask, REPLY_FULL), ask->replied).bits ? AREG_EFULL : AREG_OK;
}

static void send_owed(struct ask *ask, struct voters members, struct voters uncovered)
{
    const struct voters due_before = ask->due;
    while (members.bits) {
        const unsigned member_index = voters_take_first(&members);
        if (!ask->members[member_index].is_awaited && find_owed(ask, member_index, uncovered).bits)
            ask_want(ask, member_index);
    }
    ask->round_count += ask->due.bits != due_before.bits && ask->round_count == 1;
}

bool handoff_complete(struct ask *ask, uint64_t now_ns)
{
    if (!code_hands_off(ask->config->code))
        return true;
    if (ask->quorum_ns == 0)
        ask->quorum_ns = now_ns;
    if (now_ns < ask->quorum_ns + lateness_ns_of(ask))
        ask->plan.timely = ask->replied;
    const struct voters uncovered = find_uncovered(ask);
    if (uncovered.bits == 0 || (PLANTED(PLANT_TRANSFER_WITHOUT_COVER) && ask->is_move) ||
        (PLANTED(PLANT_NO_HANDOFFS) && !ask->is_move))
        return true;
    struct voters hopeful = {0};
    for (unsigned i = 0; i < ask->config->member_count; i++)
        if (is_hopeful(ask, i, now_ns))
            voters_add(&hopeful, i);
    const struct voters eligible = voters_common(hopeful, ask->replied);
    if (ask->is_move && eligible.bits != hopeful.bits) /* The others may have kept the handoffs that are missing. */
        return false;
    struct voters late = voters_minus(uncovered, hopeful);
    if (voters_minus(late, ask->value.present).bits && voters_count(ask->value.present) < ask->config->code.k) {
        ask_fail(ask, AREG_EBUSY);
        return false;
    }
    bool has_holders = true;
    while (late.bits) {
        const unsigned position = voters_take_first(&late);
        has_holders &= choose_holders(ask, position, hopeful, voters_common(eligible, ask->plan.preferred)) ||
                       choose_holders(ask, position, hopeful, eligible);
    }
    const bool is_hopeless = !has_holders && voters_minus(hopeful, eligible).bits == 0;
    const enum areg_error error = is_hopeless ? error_without_holders(ask) : AREG_OK;
    if (error)
        ask_fail(ask, error);
    else /* If a holder had no room for an early handoff, its member gets the usual time. */
        send_owed(ask, eligible, voters_minus(uncovered, voters_common(ask->plan.early, hopeful)));
    return false;
}

bool handoff_is_awaited(const struct ask *ask)
{
    return ask->kind == ASK_PUT_DATA && ask->quorum_ns != 0 && code_hands_off(ask->config->code);
}

/* With other codes, such a refusal arrives after the put-data has ended. A slow member must not refuse every ballot. */
bool handoff_can_replace(const struct ask *ask, unsigned member_index)
{
    return handoff_is_awaited(ask) && !voters_has(ask->replied, member_index);
}

bool handoff_time(const struct ask *ask, struct handoff_timing *timing)
{
    if (ask->state != ASK_DONE || !ask->config || !handoff_is_awaited(ask) || !ask->is_new_value ||
        ask->value.entry.value_bytes == 0)
        return false;
    *timing = (struct handoff_timing){
        .timely = ask->plan.timely, .begun_ns = ask->plan.begun_ns, .late_ns = ask->quorum_ns + lateness_ns_of(ask)};
    for (unsigned i = 0; i < ask->config->member_count; i++) {
        const struct ask_member *member = &ask->members[i];
        if (member->sent_count == 0)
            return false;
        if (member->sent_ns != 0 && (member->status == REPLY_OK || member->status == REPLY_BUSY))
            voters_add(&timing->judged, i);
    }
    return true;
}
