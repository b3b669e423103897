/*
 * LDR, asking half [ARES, LDR]. Replicas store values. Directories store tags, each with its location: the set of
 * replicas that have the value.
 *
 *   get-tag    take the largest tag from a majority of the directories
 *   put-data   store the value at a majority of the replicas, then its location at a majority of the directories
 *   get-data   take the largest tag from a majority of the directories, and fetch its value from a replica; write the
 *              location back to the directories that lack it, unless a majority lists the tag or it is confirmed
 *
 * A directory only lists values that a majority of the replicas has. So a get-data can fetch every tag that it finds,
 * even if the writer died half way. And because a get-data leaves its tag with a majority of the directories, no later
 * get-tag or get-data returns an older one (C3'): the operation has nothing to write back. A reader's get-data returns
 * the tag as incomplete instead.
 *
 * The fetch and the write-back run in parallel. Usually neither takes an extra round: one replica is asked for its
 * newest value together with the directories, and a majority of them lists that same tag.
 *
 * Only directories store the configuration's successor. So the check for a successor uses the replies of the last phase
 * of put-data, and of the first phase of get-data (docs/internals/protocol.md, "LDR").
 */
#include "client/dap/excuse.h"
#include "client/dap/list.h"
#include "client/dap/location.h"
#include "codec/checksum.h"
#include "core/base/check.h"
#include "core/plant.h"

/* ---------------------------------------------------------------- directories and replicas */

static struct voters directories(const struct ask *ask)
{
    return code_deciders(ask->config->code);
}

static struct voters replicas(const struct ask *ask)
{
    return code_holders(ask->config->code);
}

static bool is_directory(const struct ask *ask, unsigned member_index)
{
    return voters_has(directories(ask), member_index);
}

static bool has_directories(const struct ask *ask, struct voters members, unsigned too_few)
{
    const struct voters all = directories(ask);
    const unsigned needed = quorum_majority(voters_count(all));
    return voters_count(voters_common(all, members)) + (needed > 1 ? too_few : 0) >= needed;
}

/* Whether a majority of the directories is among these members. */
static bool has_directory_quorum(const struct ask *ask, struct voters members)
{
    return has_directories(ask, members, PLANTED(PLANT_QUORUM_SHORT));
}

static bool has_replica_quorum(const struct ask *ask, struct voters members)
{
    const struct voters all = replicas(ask);
    return voters_count(voters_common(all, members)) >= quorum_majority(voters_count(all));
}

/* A put-data follows each get-tag. So a get-tag needs the quorum of the put-data, too: if that is not there, the write
 * fails before it has any effect. */
static bool ldr_is_quorum(const struct ask *ask, struct voters members)
{
    const bool needs_replicas = ask->kind == ASK_GET_TAG || ask->kind == ASK_PUT_DATA;
    return has_directory_quorum(ask, members) && (!needs_replicas || has_replica_quorum(ask, members));
}

/* ---------------------------------------------------------------- beginning and requests */

/* Choose a random replica, to spread the load. Prefer a worker's own host, and avoid slow ones. */
static unsigned draw_replica(const struct ask *ask)
{
    const struct voters fast = voters_minus(replicas(ask), ask->slow);
    const struct voters near = voters_common(fast, ask->near);
    const struct voters among = near.bits ? near : fast.bits ? fast : replicas(ask);
    return ask_draw(ask, among);
}

static void ask_directories(struct ask *ask)
{
    for (unsigned i = 0; i < ask->config->member_count; i++)
        if (is_directory(ask, i))
            ask_want_data(ask, i, (struct get_data){.want = WANT_NEWEST});
}

static void ask_for_data(struct ask *ask)
{
    ask_directories(ask);
    if (ask->wants_value)
        ask_want_data(ask, draw_replica(ask), (struct get_data){.want = WANT_NEWEST});
}

/* PUT_DATA: a majority of the replicas has the value. Send its location to the directories. */
static enum areg_error tell_directories(struct ask *ask)
{
    const enum areg_error error = location_encode(voters_common(ask->replied, replicas(ask)), &ask->location);
    ask->due = voters_union(ask->due, voters_minus(directories(ask), ask->replied));
    ask->quorum_ns = 0;
    return error;
}

static enum areg_error ldr_begin(struct ask *ask, uint64_t now_ns)
{
    (void)now_ns;
    switch (ask->kind) {
    case ASK_GET_TAG:
        ask->due = voters_all(ask->config->member_count);
        return AREG_OK;
    case ASK_GET_DATA:
        ask_for_data(ask);
        return AREG_OK;
    case ASK_PUT_DATA:
        if (has_replica_quorum(ask, ask->replied))
            return tell_directories(ask);
        ask->due = voters_minus(replicas(ask), ask->replied);
        return AREG_OK;
    default:
        ask->due = directories(ask);
        return AREG_OK;
    }
}

static void request_location(const struct ask *ask, unsigned member_index, struct request *request)
{
    request->kind = MESSAGE_PUT_DATA;
    request->payload = ask->location;
    request->put_data =
        (struct put_data){.entry = ask->value.entry, .replaces_corrupt = voters_has(ask->replaced, member_index)};
    request->put_data.entry.fragment_checksum = checksum_fragment(ask->location);
}

/* ---------------------------------------------------------------- get-data: the target */

/* The candidate to write back if no complete one is found: the largest tag that the first quorum of directories has
 * listed. Its entry is kept in ask->value. -1: there is none, or a directory has trimmed a larger tag. */
static int target_of(const struct ask *ask)
{
    int target = (int)ask->candidate_count - 1;
    while (target >= 0 && !list_is_candidate_of(&ask->candidates[target], &ask->value.entry))
        target--;
    return target;
}

static bool lacks_target(const struct ask *ask, unsigned member_index)
{
    const int target = target_of(ask);
    return target >= 0 && !voters_has(ask->candidates[target].listed, member_index);
}

/*
 * Whether this tag is complete: either a member shows it as confirmed, or a majority of the directories lists it and
 * none shows a successor, which equals a completed put-data.
 */
static bool is_complete(const struct ask *ask, const struct candidate *candidate)
{
    if (PLANTED(PLANT_UNSECURED) && candidate->value.present.bits)
        return true;
    for (unsigned i = 0; i < ask->config->member_count; i++)
        if (tag_compare(ask->members[i].confirmed, candidate->value.entry.tag) >= 0)
            return true;
    const unsigned too_few = PLANTED(PLANT_QUORUM_SHORT) || PLANTED(PLANT_HOLDER_SHORT);
    return !ask_sees_next(ask) && has_directories(ask, candidate->listed, too_few);
}

static enum areg_error ldr_request(struct ask *ask, unsigned member_index, struct request *request)
{
    if (!is_directory(ask, member_index))
        return list_request(ask, member_index, request);
    if (ask->kind == ASK_GET_TAG)
        request->get_tag.fragment_bytes = LOCATION_BYTES;
    else if (ask->kind == ASK_PUT_DATA || (ask->writes_back && lacks_target(ask, member_index)))
        request_location(ask, member_index, request);
    else
        return list_request(ask, member_index, request);
    return AREG_OK;
}

/* ---------------------------------------------------------------- get-data: replies */

static bool brings(const struct reply *reply, const struct entry *entry)
{
    return reply->data.has_fragment && tag_equal(reply->data.fragment_tag, entry->tag);
}

static void note_nothing(struct candidate *candidate, unsigned member_index)
{
    /* An empty value or a delete has nothing to fetch. */
    candidate->value.fragments[member_index] = (struct slice){0};
    voters_add(&candidate->value.present, member_index);
}

/*
 * Replicas send whole values, so each is checked on arrival. A wrong value that matches the replica's checksum is
 * damaged on that replica. Any other wrong value was damaged in transit.
 */
static void note_value(struct candidate *candidate, unsigned member_index, struct slice value, uint32_t checksum)
{
    const struct entry *entry = &candidate->value.entry;
    if (voters_has(candidate->value.present, member_index))
        return;
    if (value.bytes == entry->value_bytes && checksum_value(value) == entry->value_digest) {
        candidate->value.fragments[member_index] = slice_ref(value);
        voters_add(&candidate->value.present, member_index);
    } else if (value.bytes != entry->value_bytes || checksum_fragment(value) == checksum) {
        voters_add(&candidate->damaged, member_index);
    } else {
        voters_add(&candidate->bent, member_index);
    }
}

/* Keep the location of the largest tag listed by the first quorum. Any directory that lists the tag may supply it. */
static void note_location(struct ask *ask, const struct entry *newest, const struct reply *reply)
{
    struct voters named;
    if (!ask->has_floor && tag_compare(newest->tag, ask->tag) > 0) {
        ask->tag = newest->tag;
        slice_unref(&ask->location);
    }
    if (tag_equal(newest->tag, ask->tag) && ask->location.bytes == 0 && brings(reply, newest) &&
        checksum_fragment(reply->payload) == newest->fragment_checksum &&
        location_decode(reply->payload, ask->config->code, &named))
        ask->location = slice_ref(reply->payload);
}

static enum areg_error hear_directory(struct ask *ask, unsigned member_index, const struct reply *reply)
{
    const struct data_reply *data = &reply->data;
    for (unsigned i = 0; i < data->entry_count; i++) {
        struct candidate *candidate;
        const enum areg_error error = list_candidate_of(ask, &data->entries[i], &candidate);
        if (error != AREG_OK)
            return error;
        /* This is never undone: from now on the directory has this tag or a newer one. */
        voters_add(&candidate->listed, member_index);
        if (candidate->value.entry.value_bytes == 0)
            note_nothing(candidate, member_index);
    }
    if (data->entry_count > 0)
        note_location(ask, &data->entries[data->entry_count - 1], reply);
    return AREG_OK;
}

static enum areg_error hear_replica(struct ask *ask, unsigned member_index, const struct reply *reply)
{
    const struct data_reply *data = &reply->data;
    /* The replica may have dropped entries since its last reply. */
    for (unsigned i = 0; i < ask->candidate_count; i++)
        voters_remove(&ask->candidates[i].listed, member_index);
    for (unsigned i = 0; i < data->entry_count; i++) {
        const struct entry *entry = &data->entries[i];
        const bool may_be_returned = ask->has_floor && tag_compare(entry->tag, ask->floor) >= 0;
        if (!may_be_returned && !brings(reply, entry))
            continue;
        struct candidate *candidate;
        const enum areg_error error = list_candidate_of(ask, entry, &candidate);
        if (error != AREG_OK)
            return error;
        voters_add(&candidate->listed, member_index);
        if (entry->flags & ENTRY_DAMAGED)
            voters_add(&candidate->damaged, member_index);
        else if (entry->value_bytes == 0)
            note_nothing(candidate, member_index);
        else if (brings(reply, entry))
            note_value(candidate, member_index, reply->payload, entry->fragment_checksum);
    }
    return AREG_OK;
}

static enum areg_error hear_data(struct ask *ask, unsigned member_index, const struct reply *reply)
{
    if (!list_is_sound(&reply->data))
        return AREG_OK;
    const enum areg_error error = is_directory(ask, member_index) ? hear_directory(ask, member_index, reply)
                                                                  : hear_replica(ask, member_index, reply);
    if (error == AREG_OK)
        list_count_data(ask, member_index, &reply->data);
    return error;
}

/* A directory has stored the target's location. */
static void hear_written_back(struct ask *ask, unsigned member_index)
{
    const int target = target_of(ask);
    if (target < 0 || !is_directory(ask, member_index))
        return;
    voters_add(&ask->candidates[target].listed, member_index);
    voters_add(&ask->replied, member_index);
}

/* The tags of replicas do not count: a value that no directory knows cannot be found by any read. */
static void hear_replica_tag(struct ask *ask, unsigned member_index, const struct reply *reply)
{
    if (reply->tag.is_full)
        voters_add(&ask->full, member_index);
    voters_add(&ask->replied, member_index);
}

static enum areg_error ldr_reply(struct ask *ask, uint64_t now_ns, unsigned member_index, const struct reply *reply)
{
    (void)now_ns;
    if (ask->kind == ASK_GET_DATA && reply->kind != MESSAGE_PUT_DATA)
        return hear_data(ask, member_index, reply);
    if (ask->kind == ASK_GET_DATA)
        hear_written_back(ask, member_index);
    else if (ask->kind == ASK_GET_TAG && !is_directory(ask, member_index))
        hear_replica_tag(ask, member_index, reply);
    else
        list_hear(ask, member_index, reply);
    return AREG_OK;
}

/* ---------------------------------------------------------------- get-data: the floor */

/*
 * The first quorum of directories has answered. The largest tag that they list or have trimmed is at least as large as
 * every tag that completed before.
 */
static void settle_floor(struct ask *ask, uint64_t now_ns)
{
    ask->floor = tag_max(ask->tag, ask->forgotten);
    for (unsigned i = 0; i < ask->config->member_count && !PLANTED(PLANT_NO_TRIMMED); i++)
        if (is_directory(ask, i))
            ask->floor = tag_max(ask->floor, ask->members[i].trimmed);
    ask->has_floor = true;
    ask->quorum_ns = now_ns;
    for (unsigned i = 0; i < ask->candidate_count; i++) {
        const struct candidate *candidate = &ask->candidates[i];
        if (tag_equal(candidate->value.entry.tag, ask->floor) &&
            voters_common(candidate->listed, directories(ask)).bits)
            ask->value.entry = candidate->value.entry;
    }
}

/* Start another round, keeping the results so far. Members that had no intact value may have one now. */
static void begin_again(struct ask *ask, uint64_t now_ns)
{
    list_count_round(ask);
    for (unsigned i = 0; i < ask->candidate_count; i++)
        ask->candidates[i].bent = (struct voters){0};
    for (unsigned i = 0; i < ask->config->member_count; i++)
        if (!is_directory(ask, i))
            ask->members[i].wanted = (struct get_data){.want = WANT_TAGS};
    ask->again_ns = UINT64_MAX;
    ask->quorum_ns = now_ns;
    ask->round_count++;
    ask->replied = voters_minus(ask->replied, replicas(ask));
    if (target_of(ask) < 0) {
        ask->has_floor = ask->is_excusing = false;
        ask->tag = TAG_ZERO;
        ask->replied = (struct voters){0};
    }
    ask_directories(ask);
}

/* ---------------------------------------------------------------- get-data: the value */

/* Whether the value is needed. If a put-data in another configuration follows, it is, even if the operation itself only
 * wants the tag. */
static bool needs_value(const struct ask *ask, bool complete)
{
    return ask->wants_value || (!complete && ask->link.bytes == 0 && ask->role != ROLE_READ);
}

/* Whether the tag need not, or cannot, be made complete in this configuration. */
static bool goes_on_elsewhere(const struct ask *ask)
{
    return ask->link.bytes > 0 || ask_sees_next(ask) || ask->is_left_incomplete || ask->is_excusing ||
           PLANTED(PLANT_NO_WRITE_BACK);
}

/* The newest candidate that can be returned now; -1: none. */
static int ready_candidate(const struct ask *ask)
{
    const int target = target_of(ask);
    for (int i = (int)ask->candidate_count - 1; i >= 0; i--) {
        const struct candidate *candidate = &ask->candidates[i];
        if (tag_compare(candidate->value.entry.tag, ask->floor) < 0)
            return -1;
        const bool complete = is_complete(ask, candidate);
        if (!complete && !(i == target && goes_on_elsewhere(ask)))
            continue;
        if (candidate->value.present.bits || !needs_value(ask, complete))
            return i;
    }
    return -1;
}

/* Whether a replica has been asked for a value, and may still deliver it in time. */
static bool promises(struct ask *ask, unsigned member_index, uint64_t now_ns)
{
    if (is_directory(ask, member_index) || ask->members[member_index].wanted.want == WANT_TAGS)
        return false;
    const int target = target_of(ask);
    const uint64_t value_bytes = target < 0 ? 0 : ask->candidates[target].value.entry.value_bytes;
    return list_awaits_payload(ask, member_index, value_bytes, now_ns);
}

/* The tag to fetch from a replica: the newest complete tag that it lists, or else the target. */
static struct tag tag_to_fetch(const struct ask *ask, unsigned member_index)
{
    for (int i = (int)ask->candidate_count - 1; i >= 0; i--) {
        const struct candidate *candidate = &ask->candidates[i];
        const struct voters unfit = voters_union(candidate->damaged, candidate->bent);
        if (tag_compare(candidate->value.entry.tag, ask->floor) >= 0 && voters_has(candidate->listed, member_index) &&
            !voters_has(unfit, member_index) && is_complete(ask, candidate))
            return candidate->value.entry.tag;
    }
    return ask->floor;
}

/* The best replica to ask next: a fast one of those that are known to have the value; -1: all have been asked. */
static int next_replica(const struct ask *ask)
{
    struct voters located = replicas(ask);
    if (ask->location.bytes > 0 && !location_decode(ask->location, ask->config->code, &located))
        CHECK(!"it was validated when it came");
    int best = -1;
    unsigned best_rank = 0;
    for (unsigned i = 0; i < ask->config->member_count; i++) {
        if (is_directory(ask, i) || list_was_asked_for(ask, i, tag_to_fetch(ask, i)))
            continue;
        const unsigned rank = 2u * voters_has(ask->slow, i) + !voters_has(located, i);
        if (best < 0 || rank < best_rank) {
            best = (int)i;
            best_rank = rank;
        }
    }
    return best;
}

/* Ask one replica for the value, or wait for the one already asked. If none is left, start another round or give up. */
static void fetch(struct ask *ask, const struct candidate *target, uint64_t now_ns)
{
    bool is_hedge = false;
    for (unsigned i = 0; i < ask->config->member_count; i++) {
        if (promises(ask, i, now_ns)) {
            ask->again_ns = UINT64_MAX;
            return;
        }
        is_hedge = is_hedge || (!is_directory(ask, i) && ask->members[i].is_awaited);
    }
    const int replica = next_replica(ask);
    if (replica < 0) {
        if (list_is_hopeless(ask))
            list_fail_lost(ask);
        else if (!list_awaits_late(ask, 1, target->value.entry.value_bytes, now_ns))
            list_plan_again(ask, now_ns);
        return;
    }
    const struct tag tag = tag_to_fetch(ask, (unsigned)replica);
    ask_want_data(ask, (unsigned)replica, (struct get_data){.want = WANT_TAG, .tag = tag});
    ask->again_ns = UINT64_MAX;
    ask->round_count++;
    ask->hedge_count += is_hedge;
}

/* ---------------------------------------------------------------- get-data: writing back, and the end */

/* Whether directories that have not answered yet may still show the target to be complete. */
static bool awaits_directories(struct ask *ask, uint64_t now_ns)
{
    if (voters_minus(directories(ask), ask->replied).bits == 0 || list_is_late(ask, ask->quorum_ns, now_ns))
        return false;
    ask_wake_at(ask, ask->quorum_ns + ask->hedge_ns);
    return true;
}

/* Send the location of the target to the directories that lack it, once all have answered or the others are late. */
static enum areg_error write_back(struct ask *ask, int target, uint64_t now_ns)
{
    const bool begins = !ask->writes_back;
    if (ask->role == ROLE_READ || (begins && awaits_directories(ask, now_ns)))
        return AREG_OK;
    if (ask->location.bytes == 0) {
        /* No directory has sent an intact location: name all replicas, since any of them may have the value. */
        const enum areg_error error = location_encode(replicas(ask), &ask->location);
        if (error != AREG_OK)
            return error;
    }
    ask->writes_back = true;
    ask->round_count += begins;
    for (unsigned i = 0; i < ask->config->member_count; i++) {
        struct ask_member *member = &ask->members[i];
        const bool is_idle = !member->is_awaited && member->retry_ns == UINT64_MAX;
        if (!is_directory(ask, i) || voters_has(ask->candidates[target].listed, i) || !(begins || is_idle))
            continue;
        member->is_awaited = false;
        ask_want(ask, i);
    }
    return AREG_OK;
}

static void finish_get_data(struct ask *ask, int chosen)
{
    const struct candidate *candidate = chosen >= 0 ? &ask->candidates[chosen] : NULL;
    ask->chosen = chosen;
    ask->tag = candidate ? candidate->value.entry.tag : TAG_ZERO;
    ask->is_complete = !candidate || is_complete(ask, candidate);
    if (candidate && ask->wants_value) {
        const unsigned from = (unsigned)__builtin_ctz(candidate->value.present.bits);
        ask->pieces[0] = slice_ref(candidate->value.fragments[from]);
        ask->piece_count = 1;
    }
    CHECK(tag_compare(ask->tag, ask->floor) >= 0); /* C1 */
    ask_finish(ask);
}

static enum areg_error decide_get_data(struct ask *ask, uint64_t now_ns)
{
    if (ask->has_floor && now_ns >= ask->again_ns)
        begin_again(ask, now_ns);
    if (!ask->has_floor) {
        if (!excuse_has_quorum(ask))
            return AREG_OK;
        if (ask->is_excusing && !excuse_meets_all_writes(ask)) {
            if (voters_common(excuse_hopes(ask), directories(ask)).bits == 0)
                list_fail_lost(ask);
            return AREG_OK;
        }
        settle_floor(ask, now_ns);
    }
    if (ask->role == ROLE_READ && !awaits_directories(ask, now_ns))
        ask->is_left_incomplete = true;
    const int ready = ready_candidate(ask);
    if (ready >= 0 || tag_is_zero(ask->floor)) {
        finish_get_data(ask, ready);
        return AREG_OK;
    }
    const int target = target_of(ask);
    const bool complete = target >= 0 && is_complete(ask, &ask->candidates[target]);
    if (target >= 0 && !complete && !goes_on_elsewhere(ask)) {
        const enum areg_error error = write_back(ask, target, now_ns);
        if (error != AREG_OK)
            return error;
    }
    const bool is_at_hand = target >= 0 && ask->candidates[target].value.present.bits;
    if (target < 0)
        list_plan_again(ask, now_ns);
    else if (!is_at_hand && needs_value(ask, complete || !goes_on_elsewhere(ask)))
        fetch(ask, &ask->candidates[target], now_ns);
    return AREG_OK;
}

/* ---------------------------------------------------------------- deciding */

static enum areg_error decide_put_data(struct ask *ask, uint64_t now_ns)
{
    if (ask->location.bytes == 0) {
        if (!has_replica_quorum(ask, ask->replied)) {
            /* No replica has room for the value. */
            if (ask->is_new_value && voters_minus(replicas(ask), ask->refused).bits == 0)
                ask_fail(ask, AREG_EFULL);
            return AREG_OK;
        }
        if (ask_is_patient(ask, replicas(ask), now_ns))
            return AREG_OK;
        ask->round_count++;
        const enum areg_error error = tell_directories(ask);
        if (error != AREG_OK)
            return error;
    }
    if (ldr_is_quorum(ask, ask->replied) && !ask_is_patient(ask, directories(ask), now_ns))
        ask_finish(ask);
    return AREG_OK;
}

static enum areg_error ldr_decide(struct ask *ask, uint64_t now_ns)
{
    if (ask->kind == ASK_GET_DATA)
        return decide_get_data(ask, now_ns);
    if (ask->kind == ASK_PUT_DATA)
        return decide_put_data(ask, now_ns);
    const bool has_one = voters_common(ask->replied, directories(ask)).bits != 0;
    if ((excuse_has_quorum(ask) && !ask_is_patient(ask, directories(ask), now_ns)) ||
        (PLANTED(PLANT_LOW_TAG) && ask->kind == ASK_GET_TAG && has_one))
        ask_finish(ask);
    return AREG_OK;
}

const struct dap_ask ldr_ask = {
    .begin = ldr_begin,
    .request = ldr_request,
    .reply = ldr_reply,
    .decide = ldr_decide,
    .is_quorum = ldr_is_quorum,
};
