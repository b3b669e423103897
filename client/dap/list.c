/*
 * Requests and replies about a register's list of entries, shared by the asking halves of all DAPs.
 */
#include "client/dap/list.h"
#include "client/dap/excuse.h"
#include "client/dap/handoff.h"
#include "codec/checksum.h"
#include "core/base/backoff.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/plant.h"
#include "core/register/key.h"
#include "core/register/key_page.h"

#include <stdlib.h>
#include <string.h>

/* ---------------------------------------------------------------- tags and keys */

static void hear_tag(struct ask *ask, unsigned member_index, const struct reply *reply)
{
    if (reply->tag.newest.z >= TAG_Z_MAX)
        return;
    ask->tag = tag_max(ask->tag, reply->tag.newest);
    if (reply->tag.is_full)
        voters_add(&ask->full, member_index);
    voters_add(&ask->replied, member_index);
}

/* Whether the keys of a page are sorted and fit the request, which merging several pages relies on. */
static bool page_is_sound(const struct ask *ask, const struct reply *reply)
{
    struct bytes_reader reader = bytes_reader_on(reply->payload.at, reply->payload.bytes);
    struct key_sort_form forms[2];
    key_sort_form(ask->list_keys.after, &forms[1]);
    uint32_t key_count = 0;
    for (;; key_count++) {
        struct listed_key listed;
        const enum areg_error error = key_page_get(&reader, &listed);
        if (error == AREG_ENOTFOUND)
            return key_count > 0 || !reply->keys.has_more;
        if (error != AREG_OK || key_count == ask->list_keys.key_count_max || listed.tag.z >= TAG_Z_MAX)
            return false;
        struct key_sort_form *form = &forms[key_count % 2];
        const struct key_sort_form *last = &forms[(key_count + 1) % 2];
        key_sort_form(listed.key, form);
        if (!key_has_prefix(listed.key, ask->list_keys.prefix) ||
            slice_compare(slice_borrow(form->at, form->bytes), slice_borrow(last->at, last->bytes)) <= 0)
            return false;
    }
}

/* Only a member's first page counts. */
static void hear_keys(struct ask *ask, unsigned member_index, const struct reply *reply)
{
    if (voters_has(ask->replied, member_index) || !page_is_sound(ask, reply))
        return;
    ask->pages[member_index] = slice_ref(reply->payload);
    if (reply->keys.has_more)
        voters_add(&ask->more, member_index);
    ask->has_gap |= reply->keys.has_gap;
    if (reply->keys.has_gap) /* No other member of the quorum may have that key. */
        ask->patience_ns = ASK_PATIENCE_NS;
    voters_add(&ask->replied, member_index);
}

void list_hear(struct ask *ask, unsigned member_index, const struct reply *reply)
{
    if (ask->kind == ASK_GET_TAG) {
        hear_tag(ask, member_index, reply);
    } else if (ask->kind == ASK_LIST_KEYS) {
        hear_keys(ask, member_index, reply);
    } else {
        CHECK(ask->kind == ASK_PUT_DATA);
        if (code_hands_off(ask->config->code))
            handoffs_add(&ask->plan.stored, member_index, reply->handoffs);
        voters_add(&ask->replied, member_index);
    }
}

/* ---------------------------------------------------------------- lists */

static uint64_t add_to_sum(uint64_t sum, struct tag tag)
{
    return (sum * UINT64_C(0x9e3779b97f4a7c15) + tag.z) * UINT64_C(0x9e3779b97f4a7c15) + tag.w;
}

void list_count_data(struct ask *ask, unsigned member_index, const struct data_reply *data)
{
    struct ask_member *member = &ask->members[member_index];
    uint64_t sum = add_to_sum(1, data->trimmed);
    for (unsigned i = 0; i < data->entry_count; i++)
        sum = add_to_sum(sum, data->entries[i].tag);
    if (sum != member->list_sum) {
        ask->same_round_count = 0;
        ask->emptied = (struct voters){0}; /* They may have registered since, and stored what is new in this list. */
    }
    member->list_sum = sum;
    member->trimmed = tag_max(member->trimmed, data->trimmed);
    member->confirmed = tag_max(member->confirmed, data->confirmed);
    voters_add(&ask->replied, member_index);
}

bool list_is_sound(const struct data_reply *data)
{
    for (unsigned i = 0; i < data->entry_count; i++) {
        const struct entry *entry = &data->entries[i];
        if (entry->tag.z >= TAG_Z_MAX || tag_is_zero(entry->tag) || entry->value_bytes > AREG_VALUE_BYTES_MAX)
            return false;
    }
    return data->trimmed.z < TAG_Z_MAX && data->confirmed.z < TAG_Z_MAX && data->promised.z < TAG_Z_MAX;
}

bool list_is_candidate_of(const struct candidate *candidate, const struct entry *entry)
{
    const struct entry *known = &candidate->value.entry;
    return tag_equal(known->tag, entry->tag) && known->value_bytes == entry->value_bytes &&
           known->value_digest == entry->value_digest &&
           (known->flags & ENTRY_TOMBSTONE) == (entry->flags & ENTRY_TOMBSTONE);
}

static enum areg_error make_room(struct ask *ask)
{
    if (ask->candidate_count == CANDIDATE_COUNT_MAX) {
        /* Forget the smallest one, and only remember its tag: at worst the answer stays undecided, and all are asked
         * again. */
        ask->forgotten = tag_max(ask->forgotten, ask->candidates[0].value.entry.tag);
        coded_value_fini(&ask->candidates[0].value);
        memmove(&ask->candidates[0], &ask->candidates[1], (CANDIDATE_COUNT_MAX - 1) * sizeof ask->candidates[0]);
        ask->candidate_count--;
        return AREG_OK;
    }
    if (ask->candidate_count < ask->candidate_room)
        return AREG_OK;
    const unsigned room = ask->candidate_room ? 2 * ask->candidate_room : 2;
    struct candidate *grown = realloc(ask->candidates, room * sizeof *grown);
    if (!grown)
        return AREG_ENOMEM;
    ask->candidates = grown;
    ask->candidate_room = room;
    return AREG_OK;
}

/* Two values under one tag (a broken client, or damaged metadata) are two candidates: their fragments are never mixed
 * (I6). */
enum areg_error list_candidate_of(struct ask *ask, const struct entry *entry, struct candidate **found)
{
    for (unsigned i = 0; i < ask->candidate_count; i++) {
        if (list_is_candidate_of(&ask->candidates[i], entry)) {
            *found = &ask->candidates[i];
            (*found)->value.entry.ttl_left_ms = u64_min((*found)->value.entry.ttl_left_ms, entry->ttl_left_ms);
            return AREG_OK;
        }
    }
    const enum areg_error error = make_room(ask);
    if (error != AREG_OK)
        return error;
    unsigned position = ask->candidate_count;
    while (position > 0 && tag_compare(ask->candidates[position - 1].value.entry.tag, entry->tag) > 0)
        position--;
    struct candidate *added = &ask->candidates[position];
    memmove(added + 1, added, (ask->candidate_count - position) * sizeof *added);
    ask->candidate_count++;
    added->value.entry = *entry;
    added->value.entry.lineage = (struct slice){0};
    lineage_set(&added->value.lineage, entry->lineage);
    added->value.entry.flags &= ENTRY_TOMBSTONE;
    added->value.present = added->value.summed = added->listed = added->gone = (struct voters){0};
    added->damaged = added->bent = (struct voters){0};
    added->lacks_lineage = ask->brief.bits && lineage_may_be_brief(entry->lineage);
    handoff_forget(added);
    added->needed_count = ask->config->code.k;
    *found = added;
    return AREG_OK;
}

void list_note_lineage(const struct ask *ask, struct candidate *candidate, unsigned member_index, struct slice lineage)
{
    if (!candidate->lacks_lineage || (voters_has(ask->brief, member_index) && lineage_may_be_brief(lineage)))
        return;
    lineage_set(&candidate->value.lineage, lineage);
    candidate->lacks_lineage = false;
}

/* ---------------------------------------------------------------- late and damaged fragments */

bool list_was_asked_for(const struct ask *ask, unsigned member_index, struct tag tag)
{
    const struct ask_member *member = &ask->members[member_index];
    return member->wanted.want == WANT_TAG && tag_equal(member->wanted.tag, tag) && !member->wanted.handoff.bits;
}

/*
 * A value is lost when the same lists come back after this many whole rounds. The larger number takes about a second.
 * It applies if waiting may still help: a fragment was damaged in transit, or a list has overflowed with unfinished
 * writes.
 */
enum { SAME_ROUND_COUNT = 2, SAME_ROUND_COUNT_DOUBTFUL = 16 };

static bool has_bent(const struct ask *ask)
{
    bool is_bent = false;
    for (unsigned i = 0; i < ask->candidate_count; i++)
        is_bent = is_bent || ask->candidates[i].bent.bits;
    return is_bent;
}

static bool has_overflowed(const struct ask *ask)
{
    for (unsigned i = 0; i < ask->config->member_count && code_speaks(ask->config->code) != DAP_ABD; i++) {
        const struct ask_member *member = &ask->members[i];
        if (!tag_is_zero(member->trimmed) && tag_compare(member->trimmed, member->confirmed) >= 0)
            return true;
    }
    return false;
}

static bool has_heard_all_holders(const struct ask *ask)
{
    return voters_common(excuse_hopes(ask), code_holders(ask->config->code)).bits == 0;
}

void list_count_round(struct ask *ask)
{
    ask->bent_round_count += has_bent(ask);
    ask->same_round_count += has_heard_all_holders(ask);
}

bool list_is_hopeless(const struct ask *ask)
{
    const bool is_doubtful = ask->bent_round_count > 0 || has_bent(ask) || has_overflowed(ask);
    return has_heard_all_holders(ask) &&
           ask->same_round_count >= (is_doubtful ? SAME_ROUND_COUNT_DOUBTFUL : SAME_ROUND_COUNT);
}

void list_fail_lost(struct ask *ask)
{
    if (!excuse_meets_all_writes(ask))
        ask->floor = tag_max(ask_newest_known(ask), (struct tag){0, 1});
    ask_fail(ask, AREG_ECORRUPT);
}

uint64_t list_payload_late_ns(const struct ask *ask, unsigned member_index, uint64_t payload_bytes)
{
    if (ask->members[member_index].sent_ns == 0)
        return 0; /* the member is down */
    /* The time that members have kept the request does not count. */
    const uint64_t sent_ns = u64_max(ask->members[member_index].sent_ns, ask->awaits_intent ? ask->quorum_ns : 0);
    const uint64_t usual_ns = ask->hedge_ns + payload_bytes * ask->hedge_kib_ns / 1024;
    /* The deadline moves while the member delivers, so it need not cut the wait short. */
    return sent_ns + (voters_has(ask->delivering, member_index) ? usual_ns : ask_limit_patience_ns(ask, usual_ns));
}

bool list_awaits_payload(struct ask *ask, unsigned member_index, uint64_t payload_bytes, uint64_t now_ns)
{
    if (voters_has(ask->due, member_index))
        return true;
    const uint64_t late_ns = list_payload_late_ns(ask, member_index, payload_bytes);
    if (!ask->members[member_index].is_awaited || now_ns >= late_ns)
        return false;
    ask_wake_at(ask, late_ns);
    return true;
}

bool list_awaits_late(struct ask *ask, unsigned missing_count, uint64_t payload_bytes, uint64_t now_ns)
{
    unsigned count = 0;
    unsigned delivering_count = 0;
    for (unsigned i = 0; i < ask->config->member_count; i++) {
        const struct ask_member *member = &ask->members[i];
        const bool may_answer = voters_has(ask->due, i) || (member->is_awaited && member->sent_ns != 0);
        count += may_answer && member->wanted.want != WANT_TAGS;
        delivering_count += may_answer && member->wanted.want != WANT_TAGS && voters_has(ask->delivering, i);
    }
    if (count < missing_count)
        return false;
    ask->late_ns = ask->late_ns && !PLANTED(PLANT_LATE_WAIT_FIXED) ? ask->late_ns : ask->quorum_ns;
    const uint64_t first_ns = ask_limit_patience_ns(ask, payload_bytes * ASK_SLOW_BYTE_NS);
    uint64_t until_ns = ask->quorum_ns + u64_max(first_ns, ask->quorum_ns - ask->late_ns);
    if (now_ns >= until_ns && delivering_count >= missing_count)
        until_ns = now_ns + u64_max(first_ns, ask->hedge_ns);
    if (now_ns >= until_ns)
        return false;
    ask->again_ns = UINT64_MAX;
    ask_wake_at(ask, until_ns);
    return true;
}

bool list_is_late(const struct ask *ask, uint64_t since_ns, uint64_t now_ns)
{
    return now_ns >= since_ns + ask->hedge_ns;
}

void list_plan_again(struct ask *ask, uint64_t now_ns)
{
    const bool may_hear_more = ask_awaits_someone(ask) || ask->spared.bits;
    if (ask->again_ns == UINT64_MAX && may_hear_more && !list_is_late(ask, ask->quorum_ns, now_ns)) {
        ask_wake_at(ask, ask->quorum_ns + ask->hedge_ns);
        return;
    }
    if (ask->again_ns == UINT64_MAX) {
        const struct backoff backoff = {.first_ns = ASK_AGAIN_NS_MIN, .max_ns = ASK_AGAIN_NS_MAX};
        const uint64_t delay_ns = backoff_ns(backoff, ask->round_count);
        ask->again_ns = now_ns + delay_ns / 2 + random_below(ask->random, delay_ns);
    }
    ask_wake_at(ask, ask->again_ns);
}

/* The payload holds the fragments of the newest entries first. */
struct slice list_fragment_of(struct code code, const struct reply *reply, const struct entry *entry)
{
    size_t offset_bytes = 0;
    for (unsigned i = reply->data.entry_count; i-- > 0;) {
        const struct entry *at = &reply->data.entries[i];
        const size_t fragment_bytes = at->flags & ENTRY_DAMAGED ? 0 : codec_fragment_bytes(at->value_bytes, code.k);
        if (offset_bytes + fragment_bytes > reply->payload.bytes)
            break;
        if (at == entry)
            return (struct slice){reply->payload.at + offset_bytes, fragment_bytes, reply->payload.owner};
        offset_bytes += fragment_bytes;
    }
    return (struct slice){0};
}

/* ---------------------------------------------------------------- requests */

enum areg_error list_make_fragment(struct ask *ask, unsigned position)
{
    struct coded_value *value = &ask->value;
    const bool is_empty = value->entry.value_bytes == 0; /* and so are all fragments, at hand or not */
    if (!is_empty && !voters_has(value->present, position)) {
        const enum areg_error error = codec_rebuild(ask->codec, value->fragments, value->present,
                                                    value->entry.value_bytes, position, &value->fragments[position]);
        if (error != AREG_OK)
            return error;
        voters_add(&value->present, position);
    }
    if (!voters_has(value->summed, position)) {
        value->checksums[position] = checksum_fragment(is_empty ? (struct slice){0} : value->fragments[position]);
        voters_add(&value->summed, position);
    }
    return AREG_OK;
}

/* A request with only handoffs needs neither the member's fragment nor its checksum. */
static enum areg_error request_put(struct ask *ask, unsigned member_index, struct request *request)
{
    const struct coded_value *value = &ask->value;
    struct put_data *put = &request->put_data;
    *put = (struct put_data){.entry = value->entry,
                             .dead_min = ask->dead_min,
                             .replaces_corrupt = voters_has(ask->replaced, member_index),
                             .handoffs = handoff_choose(ask, member_index)};
    put->entry.lineage = lineage_slice(&value->lineage);
    if (ask->direct.is_on) {
        request->kind = MESSAGE_DIRECT_PUT;
        put->base = ask->direct.base;
    }
    if (!put->handoffs.lacks_own) {
        const enum areg_error error = list_make_fragment(ask, member_index);
        if (error != AREG_OK)
            return error;
        put->entry.fragment_checksum = value->checksums[member_index];
        request->payload = value->entry.value_bytes > 0 ? value->fragments[member_index] : (struct slice){0};
    }
    return put->handoffs.positions.bits ? handoff_attach(ask, request) : AREG_OK;
}

enum areg_error list_request(struct ask *ask, unsigned member_index, struct request *request)
{
    if (ask->kind == ASK_PUT_DATA)
        return request_put(ask, member_index, request);
    if (ask->kind == ASK_GET_TAG) {
        request->get_tag.fragment_bytes = ask->fragment_bytes;
    } else if (ask->kind == ASK_GET_DATA) {
        request->get_data = ask->members[member_index].wanted;
        request->get_data.is_brief = voters_has(ask->brief, member_index);
        request->get_data.awaits_intent = ask->awaits_intent && ask->members[member_index].sent_count == 0;
    } else {
        CHECK(ask->kind == ASK_LIST_KEYS);
        request->list_keys = ask->list_keys;
    }
    return AREG_OK;
}
