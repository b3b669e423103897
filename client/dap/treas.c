/*
 * TREAS, asking half [ARES, TREAS; docs/internals/protocol.md, "Rule R and T0"].
 *
 * get-data costs one value instead of the paper's (delta+1) n/k: all members are asked for their tags, k of them also
 * for the fragment of their newest entry. The tag to return is picked by rule R with the T0 rule:
 *
 *   maybe(t) = repliers that list t, intact or not, or have trimmed a tag >= t
 *   T0       = the largest t with |maybe(t)| >= |repliers| - (n - q), for any set of at least q repliers
 *
 * A put-data that completed before the get-data began has reached q members. So at most n - q of the repliers missed
 * it, and each of the others still lists the tag or has trimmed it. Hence no completed tag is above T0, and any tag >=
 * T0 with k intact fragments is a correct answer. With q repliers the bound is k or k + 1. It rises with each further
 * reply, which rules out tags that an abandoned write left on too few members. If no tag >= T0 decodes yet, we wait for
 * more replies, then ask again. Only a forced rescue falls back to an older value.
 *
 * ABD uses this half too, with k = 1: the quorum is a majority, one intact copy decodes, and each member reports all
 * tags below its own as trimmed. For quorums that are not defined by a count, the rule is stated with sets: a tag may
 * have completed if maybe(t) and the members that have not replied together form a write quorum. If the code has
 * handoffs, these members must also cover all positions (core/cluster/handoffs.h).
 */
#include "client/dap/excuse.h"
#include "client/dap/handoff.h"
#include "client/dap/list.h"
#include "client/dap/room.h"
#include "codec/checksum.h"
#include "core/ablation.h"
#include "core/base/check.h"
#include "core/plant.h"

/* ---------------------------------------------------------------- beginning and requests */

/* The k members to ask for a fragment at once: first a worker's own host, then fast ones, and among these the members
 * with data fragments, which need no arithmetic. */
static struct voters preferred(const struct ask *ask)
{
    const unsigned k = ask->config->code.k;
    struct voters chosen = ask->near;
    CHECK(voters_count(chosen) <= k);
    for (int is_slow = 0; is_slow <= 1; is_slow++)
        for (unsigned i = 0; i < ask->config->member_count && voters_count(chosen) < k; i++)
            if (voters_has(ask->slow, i) == (is_slow == 1))
                voters_add(&chosen, i);
    return chosen;
}

static void ask_all(struct ask *ask)
{
    struct voters fragment_from = ask->wants_value ? preferred(ask) : ask->donors;
    /* Members that are asked at one moment mostly have the same newest entry, and any k of them will do. */
    const bool needs_any_k = ask->was_overrun && ask->config->code.k > 1;
    if ((needs_any_k || SWITCHED_OFF(ABLATION_TWO_STEP_GET_DATA)) && ask->wants_value)
        fragment_from = voters_all(ask->config->member_count);
    if (ask->is_claim)
        fragment_from = (struct voters){0}; /* The host's writer thread may answer, and it reads no fragments. */
    for (unsigned i = 0; i < ask->config->member_count; i++) {
        ask->members[i].wanted = (struct get_data){.want = voters_has(fragment_from, i) ? WANT_NEWEST : WANT_TAGS};
        if (voters_has(code_holders(ask->config->code), i))
            ask_want(ask, i);
    }
}

/* With `is_planted`, a set that is one member short counts as a quorum: a planted bug. */
static bool is_quorum(const struct ask *ask, enum quorum quorum, struct voters members, bool is_planted)
{
    const struct voters others = voters_minus(voters_all(ask->config->member_count), members);
    if (is_planted && members.bits && others.bits)
        voters_add(&members, (unsigned)__builtin_ctz(others.bits));
    return code_is_quorum(ask->config->code, quorum, members);
}

/* A put-data follows each get-tag. So a get-tag needs the quorum of the put-data: if that is not there, the write fails
 * before it has any effect. */
static bool treas_is_quorum(const struct ask *ask, struct voters members)
{
    if (ask->is_forced)
        return true; /* excuse.c waits for all survivors. */
    const bool is_of_write = ask->kind == ASK_GET_TAG || ask->kind == ASK_PUT_DATA;
    const enum quorum quorum = is_of_write ? QUORUM_WRITE : QUORUM_READ;
    return is_quorum(ask, quorum, members, PLANTED(PLANT_QUORUM_SHORT));
}

static enum areg_error treas_begin(struct ask *ask, uint64_t now_ns)
{
    if (ask->kind == ASK_GET_DATA)
        ask_all(ask);
    else
        ask->due = ask_missing(ask);
    if (ask->kind == ASK_PUT_DATA)
        handoff_begin(ask, now_ns);
    return AREG_OK;
}

static enum areg_error treas_request(struct ask *ask, unsigned member_index, struct request *request)
{
    if (!ask->is_claim || ask->members[member_index].wanted.want != WANT_TAGS)
        return list_request(ask, member_index, request);
    request->kind = MESSAGE_CLAIM;
    request->claim = ask->claim;
    request->claim.needed_bytes = room_of_claim(ask, member_index);
    return AREG_OK;
}

/* ---------------------------------------------------------------- get-data: replies */

static void note_fragment(struct ask *ask, struct candidate *candidate, unsigned member_index, struct slice fragment)
{
    if (voters_has(candidate->value.present, member_index) || voters_has(candidate->damaged, member_index))
        return;
    if (fragment.bytes != candidate_fragment_bytes(ask, candidate)) {
        voters_add(&candidate->damaged, member_index);
        return;
    }
    candidate->value.fragments[member_index] = slice_ref(fragment);
    voters_add(&candidate->value.present, member_index);
    voters_remove(&candidate->bent, member_index);
}

static void note_one_of_all(struct ask *ask, struct candidate *candidate, unsigned member_index, struct slice fragment)
{
    if (fragment.bytes > 0)
        note_fragment(ask, candidate, member_index, fragment);
}

/* A tombstone or an empty value needs no fragments. */
static void fill_in(const struct ask *ask, struct candidate *candidate)
{
    coded_value_fini(&candidate->value);
    candidate->value.present = voters_all(ask->config->member_count);
    for (unsigned i = 0; i < ask->config->member_count; i++) {
        candidate->value.fragments[i] = (struct slice){0};
        candidate->checksums[i] = checksum_fragment((struct slice){0});
    }
}

static enum areg_error note_entry(struct ask *ask, unsigned member_index, const struct reply *reply, unsigned index)
{
    const struct entry *entry = &reply->data.entries[index];
    struct candidate *candidate;
    const enum areg_error error = list_candidate_of(ask, entry, &candidate);
    if (error != AREG_OK)
        return error;
    list_note_lineage(ask, candidate, member_index, entry->lineage);
    voters_add(&candidate->listed, member_index);
    voters_remove(&candidate->gone, member_index);
    candidate->checksums[member_index] = entry->fragment_checksum;
    handoff_note(ask, candidate, member_index, reply, index);
    if (candidate->handoffs.whole.bits)
        fill_in(ask, candidate);
    else if (reply->data.handoff.bits)
        return AREG_OK; /* The payload is not the member's own fragment. */
    else if (entry->flags & ENTRY_DAMAGED)
        voters_add(&candidate->damaged, member_index);
    else if (candidate_fragment_bytes(ask, candidate) == 0)
        note_fragment(ask, candidate, member_index, (struct slice){0});
    else if (SWITCHED_OFF(ABLATION_TWO_STEP_GET_DATA) && code_speaks(ask->config->code) == DAP_TREAS)
        note_one_of_all(ask, candidate, member_index, list_fragment_of(ask->config->code, reply, entry));
    else if (reply->data.has_fragment &&
             (tag_equal(reply->data.fragment_tag, entry->tag) || PLANTED(PLANT_MIXED_DECODE)))
        note_fragment(ask, candidate, member_index, reply->payload);
    return AREG_OK;
}

/* The member was asked for the fragment of this tag, and does not list the tag any more: it has dropped it. */
static void note_absence(struct ask *ask, unsigned member_index, struct tag wanted, const struct data_reply *data)
{
    for (unsigned i = 0; i < data->entry_count; i++)
        if (tag_equal(data->entries[i].tag, wanted))
            return;
    for (unsigned i = 0; i < ask->candidate_count; i++)
        if (tag_equal(ask->candidates[i].value.entry.tag, wanted))
            voters_add(&ask->candidates[i].gone, member_index);
}

/* The named ballot is above the floor, the base, and all ballots that this write has used. */
static void note_promise(struct ask *ask, struct tag promised)
{
    const struct tag named = ask->claim.ballot;
    const bool is_own = promised.w == named.w && (promised.z >= named.z || PLANTED(PLANT_OPEN_BELOW_FLOOR));
    if (tag_is_zero(ask->granted))
        ask->granted = is_own ? promised : named;
    ask->is_denied |= !tag_equal(promised, ask->granted);
}

static enum areg_error reply_get_data(struct ask *ask, unsigned member_index, const struct reply *reply)
{
    const struct data_reply *data = &reply->data;
    struct ask_member *member = &ask->members[member_index];
    if (!list_is_sound(data))
        return AREG_OK;
    for (unsigned i = 0; i < data->entry_count; i++) {
        const enum areg_error error = note_entry(ask, member_index, reply, i);
        if (error != AREG_OK)
            return error;
    }
    ask->promised = tag_max(ask->promised, data->promised);
    if (ask->is_claim)
        note_promise(ask, data->promised);
    if (member->wanted.want == WANT_TAG)
        note_absence(ask, member_index, member->wanted.tag, data);
    ask->has_new_trim |= member->list_sum != 0 && tag_compare(data->trimmed, member->trimmed) > 0;
    list_count_data(ask, member_index, data);
    return AREG_OK;
}

static enum areg_error treas_reply(struct ask *ask, uint64_t now_ns, unsigned member_index, const struct reply *reply)
{
    (void)now_ns;
    if (ask->kind == ASK_GET_DATA)
        return reply_get_data(ask, member_index, reply);
    list_hear(ask, member_index, reply);
    return AREG_OK;
}

/* ---------------------------------------------------------------- get-data: rule R */

/* Whether a put-data of this tag may have completed. A member may have had every fragment of it if it has not replied,
 * or has trimmed it. So it may if it shows a confirmation, after which it drops handoffs. */
static bool may_be_complete(const struct ask *ask, struct tag tag)
{
    static const struct handoffs none;
    const struct code code = ask->config->code;
    const bool counts_confirmed = code_hands_off(code) && !PLANTED(PLANT_CONFIRMED_NOT_SEEN);
    const struct handoffs *handoffs = &none;
    struct voters listed = {0};
    struct voters whole = ask_missing(ask);
    for (const struct candidate *each = ask->candidates; each < ask->candidates + ask->candidate_count; each++) {
        if (!tag_equal(each->value.entry.tag, tag))
            continue;
        listed = voters_union(listed, each->listed);
        handoffs = &each->handoffs;
    }
    for (unsigned i = 0; i < code.n; i++) {
        const struct ask_member *member = &ask->members[i];
        if (tag_compare(member->trimmed, tag) >= 0 && !PLANTED(PLANT_NO_TRIMMED))
            voters_add(PLANTED(PLANT_TRIMMED_HAS_NO_HANDOFFS) ? &listed : &whole, i);
        if (counts_confirmed && tag_compare(member->confirmed, tag) >= 0)
            voters_add(&whole, i);
    }
    return code_is_quorum(code, QUORUM_WRITE, voters_union(listed, whole)) &&
           handoffs_uncovered(handoffs, code, listed, whole).bits == 0;
}

/* T0, by the replies of this round. */
static struct tag floor_of(const struct ask *ask)
{
    struct tag floor = ask->forgotten;
    for (unsigned i = 0; i < ask->candidate_count; i++) {
        const struct tag tag = ask->candidates[i].value.entry.tag;
        if (tag_compare(tag, floor) > 0 && may_be_complete(ask, tag))
            floor = tag;
    }
    for (unsigned i = 0; i < ask->config->member_count; i++) {
        const struct tag tag = ask->members[i].trimmed;
        if (voters_has(ask->replied, i) && tag_compare(tag, floor) > 0 && may_be_complete(ask, tag))
            floor = tag;
    }
    return floor;
}

/* Whether the replies leave out a whole write quorum. Then they give no upper bound. */
static bool is_blind(const struct ask *ask)
{
    return ask->is_excusing && !ask->is_forced && !excuse_meets_all_writes(ask);
}

/* Each T0 is an upper bound on the tags that completed before the get-data began, so keep the smallest. */
static void lower_floor(struct ask *ask, uint64_t now_ns)
{
    const struct tag floor = PLANTED(PLANT_NO_FLOOR) ? TAG_ZERO : floor_of(ask);
    if (tag_compare(floor, ask->floor) < 0 && !is_blind(ask))
        ask->floor = floor;
    if (!ask->has_floor)
        ask->quorum_ns = now_ns;
    ask->has_floor = true;
}

static struct voters intact_holders(const struct candidate *candidate)
{
    return voters_minus(voters_minus(candidate->listed, candidate->gone), candidate->damaged);
}

/* Members that have delivered a fragment, or still can in this round. */
static struct voters sources_of(const struct candidate *candidate)
{
    return voters_union(voters_minus(intact_holders(candidate), candidate->bent), candidate->value.present);
}

static bool is_reachable(const struct candidate *candidate)
{
    return voters_count(voters_union(sources_of(candidate), handoff_sources(candidate))) >= candidate->needed_count;
}

static int oldest_reachable(const struct ask *ask, struct tag floor)
{
    for (unsigned i = 0; i < ask->candidate_count && !tag_is_zero(floor); i++)
        if (tag_compare(ask->candidates[i].value.entry.tag, floor) >= 0 && is_reachable(&ask->candidates[i]))
            return (int)i;
    return -1;
}

/*
 * The oldest candidate at or above T0 that enough members still have; -1: none. After a restore from copies of
 * different ages, a confirmed tag may be above T0. Reads return that one, so it comes first.
 */
static int repair_target_of(const struct ask *ask)
{
    struct tag confirmed = tag_max(ask->floor, ask->preferred);
    for (unsigned i = 0; i < ask->config->member_count; i++)
        confirmed = tag_max(confirmed, ask->members[i].confirmed);
    const int target = oldest_reachable(ask, confirmed);
    return target >= 0 ? target : oldest_reachable(ask, ask->floor);
}

static int newest_reachable(const struct ask *ask)
{
    int target = (int)ask->candidate_count - 1;
    while (target >= 0 && !is_reachable(&ask->candidates[target]))
        target--;
    return target;
}

/*
 * Without handoffs, reads use fill_in() only as a last resort, because a write that fewer than k members have accepted
 * may have reported AREG_EFULL. Returns whether there is such a candidate.
 */
static bool fill_in_empty(struct ask *ask, struct tag floor)
{
    bool has_one = false;
    for (unsigned i = 0; i < ask->candidate_count; i++) {
        struct candidate *candidate = &ask->candidates[i];
        if (candidate->value.entry.value_bytes > 0 || tag_compare(candidate->value.entry.tag, floor) < 0 ||
            is_reachable(candidate) || candidate->needed_count != ask->config->code.k)
            continue;
        fill_in(ask, candidate);
        has_one = true;
    }
    return has_one;
}

/* The newest candidate at or above T0 with enough fragments at hand, else the newest that enough members still have;
 * -1: none. */
static int target_of(const struct ask *ask)
{
    int reachable = -1;
    for (int i = (int)ask->candidate_count - 1; i >= 0; i--) {
        const struct candidate *candidate = &ask->candidates[i];
        if (tag_compare(candidate->value.entry.tag, ask->floor) < 0)
            break;
        if (voters_count(candidate->value.present) >= candidate->needed_count)
            return i;
        if (reachable < 0 && is_reachable(candidate))
            reachable = i;
    }
    return reachable;
}

/*
 * Whether this tag is complete: either a member shows it as confirmed, or the lists equal the acknowledgements of a
 * completed put-data, and no member shows a successor. A larger confirmed tag covers it only in a plain configuration:
 * in a decided one, this tag may belong to a write that lost.
 */
static bool is_complete(const struct ask *ask, const struct candidate *candidate)
{
    for (unsigned i = 0; i < ask->config->member_count; i++) {
        const int order = tag_compare(ask->members[i].confirmed, candidate->value.entry.tag);
        if (voters_has(ask->replied, i) && (order == 0 || (order > 0 && ask->config->kind == POOL_PLAIN)))
            return true;
    }
    return !ask_sees_next(ask) && is_quorum(ask, QUORUM_WRITE, candidate->listed, PLANTED(PLANT_HOLDER_SHORT)) &&
           !handoffs_uncovered(&candidate->handoffs, ask->config->code, candidate->listed, (struct voters){0}).bits;
}

/* Whether a member has been asked for a fragment that may be the target's, and may still bring it in time. */
static bool promises(struct ask *ask, unsigned member_index, const struct candidate *target, uint64_t now_ns)
{
    const bool is_asked = ask->members[member_index].wanted.want == WANT_NEWEST ||
                          list_was_asked_for(ask, member_index, target->value.entry.tag);
    return is_asked && list_awaits_payload(ask, member_index, candidate_fragment_bytes(ask, target), now_ns);
}

/*
 * Whether members drop their entries before a request for one of them arrives. Each such reply lists newer ones, which
 * a distant client would chase for as long as the writers go on. A single loss may be bad luck.
 */
static bool is_overrun(const struct ask *ask)
{
    unsigned lost_count = ask->was_overrun;
    for (unsigned i = 0; i < ask->candidate_count; i++)
        lost_count += ask->candidates[i].gone.bits != 0;
    return lost_count >= 2;
}

/*
 * Restart the get-data, but keep the fragments received, and T0 as an upper bound. New replies may lower T0, since it
 * may stem from an abandoned write that reached too few of the members that are still up.
 */
static void begin_again(struct ask *ask)
{
    unsigned kept_count = 0;
    list_count_round(ask);
    ask->overrun_count += ask->has_new_trim;
    ask->has_new_trim = false;
    /* Lists that are read at different times may have no entry in common. Then no fetch is begun, and none is lost. */
    ask->was_overrun |= is_overrun(ask) || ask->overrun_count >= 2;
    for (unsigned i = 0; i < ask->candidate_count; i++) {
        struct candidate *candidate = &ask->candidates[i];
        if (candidate->value.present.bits == 0 && candidate->damaged.bits == 0)
            continue; /* no fragment and no damage to remember */
        candidate->listed = candidate->gone = candidate->bent = (struct voters){0};
        handoff_forget(candidate);
        if (kept_count < i)
            ask->candidates[kept_count] = *candidate;
        kept_count++;
    }
    ask->candidate_count = kept_count;
    ask->replied = (struct voters){0};
    ask->has_floor = ask->is_excusing = false;
    ask->forgotten = TAG_ZERO;
    ask->decoded_ns = 0;
    ask->again_ns = UINT64_MAX;
    ask->round_count++;
    ask_all(ask);
}

/* Ask as many more members for the target's fragment as are needed, fast ones first. If none is left, ask all again. */
static void fetch(struct ask *ask, const struct candidate *target, uint64_t now_ns)
{
    unsigned count = voters_count(target->value.present);
    bool is_hedge = false;
    for (unsigned i = 0; i < ask->config->member_count; i++) {
        if (voters_has(target->value.present, i))
            continue;
        if (promises(ask, i, target, now_ns))
            count++;
        else
            is_hedge = is_hedge || ask->members[i].is_awaited;
    }
    unsigned asked_count = 0;
    const struct voters holders =
        is_overrun(ask) ? (struct voters){0} : voters_minus(sources_of(target), target->value.present);
    for (int is_slow = 0; is_slow <= 1; is_slow++) {
        for (unsigned i = 0; i < ask->config->member_count && count < target->needed_count; i++) {
            if (!voters_has(holders, i) || voters_has(ask->slow, i) != (is_slow == 1) ||
                list_was_asked_for(ask, i, target->value.entry.tag))
                continue;
            ask_want_data(ask, i, (struct get_data){.want = WANT_TAG, .tag = target->value.entry.tag});
            count++;
            asked_count++;
        }
    }
    if (asked_count > 0) {
        ask->round_count++;
        ask->hedge_count += is_hedge ? asked_count : 0;
    }
    struct voters handed = is_overrun(ask) ? (struct voters){0} : handoff_sources(target);
    while (handed.bits && count < target->needed_count) {
        const unsigned position = voters_take_first(&handed);
        if (!voters_has(target->value.present, position) && !promises(ask, position, target, now_ns))
            count += handoff_expect(ask, target, position, now_ns);
    }
    const unsigned missing_count = target->needed_count - voters_count(target->value.present);
    if (count >= target->needed_count)
        ask->again_ns = UINT64_MAX;
    else if (is_overrun(ask) && !ask->was_overrun)
        begin_again(ask);
    else if (!list_awaits_late(ask, missing_count, candidate_fragment_bytes(ask, target), now_ns))
        list_plan_again(ask, now_ns);
}

/* ---------------------------------------------------------------- get-data: decoding */

/* The first `count` members: those whose fragments codec_decode() uses. */
static struct voters first_of(struct voters members, unsigned count)
{
    struct voters first = {0};
    for (unsigned i = 0; i < MEMBER_COUNT_MAX && voters_count(first) < count; i++)
        if (voters_has(members, i))
            voters_add(&first, i);
    return first;
}

/* Decode from the given fragments into ask->pieces; `*matches` tells whether the result has the value's digest. */
static enum areg_error decode(struct ask *ask, const struct candidate *candidate, struct voters from, bool *matches)
{
    const enum areg_error error =
        codec_decode(ask->codec, candidate->value.fragments, from, candidate->value.entry.value_bytes, ask->pieces);
    if (error != AREG_OK)
        return error;
    ask->piece_count = ask->config->code.k;
    ask->decoded = candidate->value.entry;
    ask->decoded_from = first_of(from, ask->config->code.k);
    *matches = checksum_value_pieces(ask->pieces, ask->piece_count) == candidate->value.entry.value_digest ||
               PLANTED(PLANT_MIXED_DECODE);
    if (!*matches)
        pieces_drop(ask->pieces, &ask->piece_count);
    return AREG_OK;
}

static void discard_fragment(struct candidate *candidate, unsigned member_index)
{
    slice_unref(&candidate->value.fragments[member_index]);
    voters_remove(&candidate->value.present, member_index);
}

/*
 * Discard fragments that do not match their checksum. Members never send such a fragment, so it was damaged in transit,
 * and another round may bring it intact. The value's digest alone is not enough, because it does not cover the padding
 * of the last data fragments. An error there would spread, with valid checksums, to the fragments computed for other
 * members.
 */
static bool discard_bent(struct ask *ask, struct candidate *candidate)
{
    bool has_discarded = false;
    for (unsigned i = 0; i < ask->config->member_count; i++) {
        if (voters_has(candidate->value.present, i) &&
            checksum_fragment(candidate->value.fragments[i]) != candidate->checksums[i]) {
            discard_fragment(candidate, i);
            voters_add(&candidate->bent, i);
            has_discarded = true;
        }
    }
    return has_discarded;
}

/*
 * All fragments match their checksums, but the decoded value is wrong. With k + 1 fragments, decoding without each in
 * turn identifies the one that was stored wrong.
 */
static enum areg_error leave_one_out(struct ask *ask, struct candidate *candidate, bool *matches)
{
    *matches = false;
    if (voters_count(candidate->value.present) == ask->config->code.k) {
        candidate->needed_count = ask->config->code.k + 1u;
        return AREG_OK;
    }
    const struct voters present = candidate->value.present;
    for (unsigned i = 0; i < ask->config->member_count; i++) {
        if (!voters_has(present, i))
            continue;
        struct voters others = present;
        voters_remove(&others, i);
        const enum areg_error error = decode(ask, candidate, others, matches);
        if (error != AREG_OK)
            return error;
        if (*matches) {
            discard_fragment(candidate, i);
            voters_add(&candidate->damaged, i);
            candidate->needed_count = ask->config->code.k;
            return AREG_OK;
        }
    }
    candidate->needed_count = CANDIDATE_IS_HOPELESS;
    return AREG_OK;
}

/* Whether the value's digest will cover all that is used: the data fragments, whose padding is all zeroes. */
static bool needs_only_digest(const struct ask *ask, const struct coded_value *value)
{
    const unsigned k = ask->config->code.k;
    if (voters_minus(voters_all(k), value->present).bits)
        return false;
    const size_t fragment_bytes = codec_fragment_bytes(value->entry.value_bytes, k);
    for (size_t at = value->entry.value_bytes; at < k * fragment_bytes; at++)
        if (value->fragments[at / fragment_bytes].at[at % fragment_bytes] != 0)
            return false;
    return true;
}

/* Decode the value, unless that is done. `*matches` is false if fragments were discarded or more are needed. */
static enum areg_error settle_value(struct ask *ask, struct candidate *candidate, bool *matches)
{
    *matches = true;
    if (ask->piece_count > 0 && list_is_candidate_of(candidate, &ask->decoded))
        return AREG_OK;
    pieces_drop(ask->pieces, &ask->piece_count);
    if (needs_only_digest(ask, &candidate->value)) {
        const enum areg_error error = decode(ask, candidate, candidate->value.present, matches);
        if (error != AREG_OK || *matches)
            return error;
    }
    if (!PLANTED(PLANT_MIXED_DECODE) && discard_bent(ask, candidate)) {
        *matches = false;
        return AREG_OK;
    }
    const enum areg_error error = decode(ask, candidate, candidate->value.present, matches);
    if (error != AREG_OK || *matches)
        return error;
    return leave_one_out(ask, candidate, matches);
}

/* ---------------------------------------------------------------- get-data: single fragments */

/* Whether a donor's fragment of the target is on its way, if necessary after asking for it by its tag. */
static bool expect_from(struct ask *ask, unsigned donor, const struct candidate *target, uint64_t now_ns)
{
    const struct tag tag = target->value.entry.tag;
    if (promises(ask, donor, target, now_ns))
        return true;
    if (!voters_has(sources_of(target), donor) || list_was_asked_for(ask, donor, tag))
        return handoff_expect(ask, target, donor, now_ns);
    ask_want_data(ask, donor, (struct get_data){.want = WANT_TAG, .tag = tag});
    ask->round_count++;
    return true;
}

/* Returns whether to wait for the donors. If one of them fails, the get-data goes on to fetch the value. */
static bool await_donors(struct ask *ask, struct candidate *target, uint64_t now_ns)
{
    if (ask->wants_value || !ask->donors.bits || candidate_fragment_bytes(ask, target) == 0)
        return false;
    const struct voters missing = voters_minus(ask->donors, target->value.present);
    ask->wants_value = !missing.bits && discard_bent(ask, target);
    for (unsigned i = 0; i < ask->config->member_count && !ask->wants_value; i++)
        ask->wants_value = voters_has(missing, i) && !expect_from(ask, i, target, now_ns);
    return missing.bits && !ask->wants_value;
}

/* ---------------------------------------------------------------- get-data: deciding */

static void finish_get_data(struct ask *ask, int chosen, bool complete)
{
    /* Keep only the fragments that were decoded. The others were not checked, and must not be written back. */
    const struct voters unchecked = voters_minus(voters_all(ask->config->member_count), ask->decoded_from);
    if (chosen >= 0 && ask->piece_count > 0)
        coded_value_drop(&ask->candidates[chosen].value, unchecked);
    ask->chosen = chosen;
    ask->is_complete = complete;
    if (chosen >= 0)
        ask->tag = ask->candidates[chosen].value.entry.tag;
    CHECK(tag_compare(ask->tag, ask->floor) >= 0 || ask->is_forced); /* C1 */
    ask_finish(ask);
}

/*
 * One step for the target: fetch and decode its value if wanted, then finish once the tag is known to be complete or
 * waiting cannot show that. If `*is_settled` is false, the state has changed and the caller must choose a target again.
 */
static enum areg_error pursue(struct ask *ask, int target, uint64_t now_ns, bool *is_settled)
{
    struct candidate *candidate = &ask->candidates[target];
    *is_settled = true;
    if (await_donors(ask, candidate, now_ns))
        return AREG_OK;
    if (ask->wants_value) {
        if (voters_count(candidate->value.present) < candidate->needed_count) {
            fetch(ask, candidate, now_ns);
            return AREG_OK;
        }
        const enum areg_error error = settle_value(ask, candidate, is_settled);
        if (error != AREG_OK || !*is_settled)
            return error;
    }
    ask->again_ns = UINT64_MAX;
    if (ask->decoded_ns == 0)
        ask->decoded_ns = now_ns;
    if (ask->patience_ns > 0 && ask_is_patient(ask, voters_all(ask->config->member_count), now_ns))
        return AREG_OK;
    const bool complete = is_complete(ask, candidate);
    /* After a move's get-data, and after a granted claim, a put follows anyway. */
    const bool will_put = ask->link.bytes > 0 || ask->is_forced || (ask->is_claim && !ask->is_denied);
    const bool may_become = !complete && !ask_sees_next(ask) && !SWITCHED_OFF(ABLATION_ONE_ROUND_READ);
    /* A repair hands fragments back to a member that has just returned. */
    const struct voters awaited = ask->is_for_repair ? ask_missing(ask) : voters_minus(ask_missing(ask), ask->absent);
    if (may_become && !will_put && awaited.bits && !list_is_late(ask, ask->decoded_ns, now_ns)) {
        /* Where reads ask fewer members than writes, their replies alone cannot show that a write is complete. */
        if (code_hands_off(ask->config->code) ||
            !code_is_quorum(ask->config->code, QUORUM_WRITE,
                            voters_minus(voters_all(ask->config->member_count), ask->spared)))
            ask->spared_until_ns = now_ns;
        ask_wake_at(ask, ask->decoded_ns + ask->hedge_ns);
        return AREG_OK;
    }
    if (complete || ask->wants_value || will_put || ask->config->kind >= POOL_DECIDED || ask->role == ROLE_READ ||
        ask->is_for_repair) {
        finish_get_data(ask, target, complete);
        return AREG_OK;
    }
    /* A stat needs the value only now, to write it back. */
    ask->wants_value = true;
    *is_settled = false;
    return AREG_OK;
}

/* No tag at or above T0 has enough fragments at present. */
static void finish_without_target(struct ask *ask, uint64_t now_ns)
{
    if (ask->patience_ns > 0 && (!ask->is_for_repair || !tag_is_zero(ask->preferred)) &&
        ask_is_patient(ask, voters_all(ask->config->member_count), now_ns))
        return;
    if (PLANTED(PLANT_INITIAL_VALUE))
        ask->floor = TAG_ZERO;
    if (tag_is_zero(ask->floor) && (ask->corrupt.bits == 0 || excuse_meets_all_writes(ask)))
        finish_get_data(ask, -1, true);
    else if (list_is_hopeless(ask))
        list_fail_lost(ask);
    else
        list_plan_again(ask, now_ns);
}

static int choose_target(struct ask *ask)
{
    if (ask->is_forced) {
        fill_in_empty(ask, TAG_ZERO);
        return newest_reachable(ask);
    }
    for (;;) {
        const int target = ask->is_for_repair ? repair_target_of(ask) : target_of(ask);
        if (target >= 0 || tag_is_zero(ask->floor) || !list_is_hopeless(ask) || !fill_in_empty(ask, ask->floor))
            return target;
    }
}

static enum areg_error decide_get_data(struct ask *ask, uint64_t now_ns)
{
    if (!excuse_has_quorum(ask))
        return AREG_OK;
    lower_floor(ask, now_ns);
    if (now_ns >= ask->again_ns) {
        begin_again(ask);
        return AREG_OK;
    }
    /* Each turn discards a fragment or a candidate, raises the number of fragments needed, or returns. */
    for (unsigned turn = 0; turn <= 2 * MEMBER_COUNT_MAX * CANDIDATE_COUNT_MAX; turn++) {
        const int target = choose_target(ask);
        if (target < 0) {
            finish_without_target(ask, now_ns);
            return AREG_OK;
        }
        bool is_settled;
        const enum areg_error error = pursue(ask, target, now_ns, &is_settled);
        if (error != AREG_OK || is_settled)
            return error;
    }
    CHECK(!"every turn comes closer to an end");
    return AREG_OK;
}

/* ---------------------------------------------------------------- deciding */

static enum areg_error treas_decide(struct ask *ask, uint64_t now_ns)
{
    if (ask->kind == ASK_GET_DATA)
        return decide_get_data(ask, now_ns);
    if (excuse_has_quorum(ask) || (PLANTED(PLANT_LOW_TAG) && ask->kind == ASK_GET_TAG)) {
        if (ask->kind != ASK_PUT_DATA || handoff_complete(ask, now_ns))
            ask_finish_patiently(ask, now_ns);
        return AREG_OK;
    }
    if (ask->kind == ASK_PUT_DATA && ask->is_new_value) {
        /* A reader needs k fragments. */
        const unsigned possible = ask->config->member_count - voters_count(ask->refused);
        if (possible < ask->config->code.k)
            ask_fail(ask, AREG_EFULL);
    }
    return AREG_OK;
}

const struct dap_ask treas_ask = {
    .begin = treas_begin,
    .request = treas_request,
    .reply = treas_reply,
    .decide = treas_decide,
    .is_quorum = treas_is_quorum,
};
