#include "server/dap/transfer.h"

#include "core/base/check.h"
#include "core/cluster/rescue.h"
#include "core/plant.h"
#include "server/dap/claim.h"
#include "server/dap/handoff.h"
#include "server/dap/list.h"

static_assert(TRANSFER_PART_COUNT == 32, "a bit for each part");

/* ---------------------------------------------------------------- the worker's job */

static bool is_parent(const struct config *of, struct slice descriptor)
{
    struct config parent;
    return config_decode(descriptor, &parent) == AREG_OK && config_id_equal(parent.id, of->parent) &&
           config_same_shard(&parent, of);
}

/* `*is_news`: the request brings a rescue order that differs from the stored one. */
static enum areg_error take_order(const struct seat *seat, const struct request *request, bool *is_news)
{
    struct slice stored;
    enum areg_error error = store_rescue_order_get(seat->txn, seat->slot, &stored);
    *is_news = error == AREG_OK && request->payload.bytes > 0 && !slice_equal(stored, request->payload);
    return *is_news ? store_rescue_order_put(seat->txn, seat->slot, request->payload) : error;
}

enum areg_error transfer_answer(const struct seat *seat, const struct request *request, struct reply *reply,
                                bool *is_news)
{
    const struct transfer *asked = &request->transfer;
    struct stored_transfer job;
    struct rescue_order order;
    *is_news = false;
    if ((asked->parts != 0 && !is_parent(seat->config, request->descriptor)) ||
        (request->payload.bytes > 0 && !rescue_order_decode(request->payload, &order))) {
        reply->status = REPLY_INVALID;
        return AREG_OK;
    }
    enum areg_error error = store_transfer_get(seat->txn, seat->slot, &job);
    if (error == AREG_OK && job.progress.parts_moved != TRANSFER_PARTS_ALL)
        error = take_order(seat, request, is_news);
    if (error == AREG_OK && *is_news) /* What was lent is no longer valid. */
        error = store_transfer_get(seat->txn, seat->slot, &job);
    if (error != AREG_OK)
        return error;
    const struct transfer_progress before = job.progress;
    if (*is_news)
        job.progress.stuck_count = 0;
    if (asked->parts != 0)
        job.source = request->descriptor;
    job.progress.parts_given |= asked->parts;
    if (asked->sets_pace) {
        job.progress.is_paused = asked->is_paused;
        job.progress.bytes_per_s = asked->bytes_per_s;
    }
    reply->transfer = job.progress;
    reply->transfer.is_restored = seat->is_restored;
    *is_news |= job.progress.parts_given != before.parts_given || job.progress.is_paused != before.is_paused ||
                job.progress.bytes_per_s != before.bytes_per_s;
    if (!*is_news)
        return AREG_OK;
    error = store_transfer_put(seat->txn, seat->slot, &job);
    return error ? error : store_link_get(seat->txn, seat->slot, &reply->next);
}

enum areg_error transfer_note(const struct seat *seat, const struct transferred *note, bool *is_news)
{
    struct stored_transfer job;
    *is_news = false;
    const enum areg_error error = store_transfer_get(seat->txn, seat->slot, &job);
    if (error != AREG_OK)
        return error;
    const uint32_t open_parts = job.progress.parts_given & ~job.progress.parts_moved;
    const bool is_stuck = note->parts == 0 && open_parts != 0;
    if ((note->parts == 0 && !is_stuck) || (note->parts & ~open_parts) != 0 || note->after.bytes > AREG_KEY_BYTES_MAX)
        return AREG_OK;
    *is_news = true;
    job.progress.stuck_count = note->stuck_count;
    if (!is_stuck) {
        job.after = note->after;
        job.parts_at_work = note->after.bytes ? note->parts : 0;
        job.progress.parts_moved |= note->after.bytes ? 0 : note->parts;
    }
    job.progress.register_count += note->register_count;
    job.progress.bytes += note->bytes;
    return store_transfer_put(seat->txn, seat->slot, &job);
}

enum areg_error transfer_end(const struct seat *seat, bool *is_news)
{
    struct stored_transfer job;
    *is_news = false;
    enum areg_error error = store_rescue_order_put(seat->txn, seat->slot, (struct slice){0});
    if (error == AREG_OK)
        error = store_transfer_get(seat->txn, seat->slot, &job);
    if (error != AREG_OK || job.progress.parts_moved == TRANSFER_PARTS_ALL)
        return error;
    *is_news = (job.progress.parts_given & ~job.progress.parts_moved) != 0;
    job.progress.parts_moved = TRANSFER_PARTS_ALL;
    job.progress.stuck_count = 0;
    job.parts_at_work = 0;
    job.after = (struct slice){0};
    return store_transfer_put(seat->txn, seat->slot, &job);
}

/* ---------------------------------------------------------------- adopting */

/* Read a fragment, which checks its checksum. The caller releases `*fragment`. */
static enum areg_error read_fragment(const struct seat *seat, const struct stored_entry *stored, struct slice *fragment,
                                     bool *is_intact, struct adopt_effect *effect)
{
    const enum areg_error error = store_fragment_get(seat->txn, stored, fragment);
    *is_intact = error == AREG_OK;
    if (error != AREG_ECORRUPT)
        return error;
    effect->damaged_count++;
    effect->damaged = stored->entry.tag;
    effect->damaged_slot = seat->slot;
    return AREG_OK;
}

static bool has_same_fragments(const struct seat *seat, const struct seat *parent)
{
    return parent &&
           code_same_fragment(parent->config->code, parent->member_index, seat->config->code, seat->member_index);
}

static bool is_same_value(const struct entry *a, const struct entry *b)
{
    return a->value_digest == b->value_digest && a->value_bytes == b->value_bytes &&
           (a->flags & ENTRY_TOMBSTONE) == (b->flags & ENTRY_TOMBSTONE);
}

/* In a decided configuration a value has the tag of its move. Before, it has any tag under which its version was put.
 */
static const struct stored_entry *find_before(const struct stored_register *former, const struct entry *asked)
{
    const struct tag version = lineage_version(asked->lineage, asked->tag);
    for (unsigned i = former->entry_count; i-- > 0;) {
        const struct entry *entry = &former->entries[i].entry;
        const struct tag tag = asked->lineage.bytes ? lineage_version(entry->lineage, entry->tag) : entry->tag;
        if ((tag_equal(tag, version) && is_same_value(entry, asked)) || PLANTED(PLANT_ADOPT_OTHER_TAG))
            return &former->entries[i];
    }
    return NULL;
}

static enum areg_error adopt_from(const struct seat *seat, const struct seat *parent, const struct request *request,
                                  struct reply *reply, struct adopt_effect *effect)
{
    struct stored_register former;
    enum areg_error error = store_register_get(parent->txn, parent->slot, request->key, &former);
    if (error != AREG_OK) /* If the register is corrupt there, the worker can still send the fragment. */
        return error == AREG_ENOTFOUND || error == AREG_ECORRUPT ? AREG_OK : error;
    const struct stored_entry *from = find_before(&former, &request->adopt.entry);
    if (!from)
        return AREG_OK;
    struct slice fragment = {.bytes = from->fragment_bytes};
    bool is_intact = true;
    if (!PLANTED(PLANT_ADOPT_UNREAD) || !store_share_of(from))
        error = read_fragment(parent, from, &fragment, &is_intact, effect);
    if (!is_intact)
        return error;
    struct entry entry = from->entry;
    if (PLANTED(PLANT_ADOPTS_A_HANDOFF) && former.handoff_count > 0)
        entry.fragment_checksum = former.handoffs[0].entry.fragment_checksum;
    entry.flags &= ~(uint32_t)ENTRY_DAMAGED;
    if (seat->config->kind >= POOL_DECIDED) {
        entry.tag = request->adopt.entry.tag;
        entry.lineage = request->adopt.entry.lineage;
        entry.ttl_left_ms = request->adopt.entry.ttl_left_ms;
    }
    struct seat sharing = *seat;
    sharing.shared_place = store_share_of(from);
    error = dap_answer_of(seat->config->code)->put_data(&sharing, request->key, &entry, fragment, &effect->put);
    reply->adopt.is_adopted = !effect->put.is_refused;
    slice_unref(&fragment);
    return error;
}

/* The predecessor's register is read anew for each position, because a put ends what the store has lent. */
enum areg_error transfer_keep_handoffs(const struct seat *seat, const struct seat *parent, struct slice key,
                                       const struct entry *entry, struct voters *kept, struct adopt_effect *effect)
{
    if (!has_same_fragments(seat, parent) || !code_hands_off(parent->config->code) ||
        !code_hands_off(seat->config->code))
        return AREG_OK;
    enum areg_error error = AREG_OK;
    for (struct voters left = voters_all(seat->config->code.n); left.bits && !error;) {
        struct stored_register former;
        error = store_register_get(parent->txn, parent->slot, key, &former);
        if (error != AREG_OK)
            return error == AREG_ENOTFOUND || error == AREG_ECORRUPT ? AREG_OK : error;
        const struct stored_entry *from = find_before(&former, entry);
        left = from ? voters_common(left, from->handoffs) : (struct voters){0};
        if (left.bits == 0)
            break;
        const unsigned position = voters_take_first(&left);
        const struct stored_entry *old = store_handoff_find(&former, from->entry.tag, voters_only(position));
        /* A new member gets its own fragment. If it does not, the worker sends handoffs. */
        if (!old || !host_id_equal(&parent->config->members[position].id, &seat->config->members[position].id))
            continue;
        struct stored_entry row = {.entry = {.tag = entry->tag, .fragment_checksum = old->entry.fragment_checksum},
                                   .fragment_bytes = old->fragment_bytes,
                                   .handoffs = old->handoffs,
                                   .shared_place = list_share_of(&former, old)};
        bool is_intact;
        error = read_fragment(parent, old, &row.payload, &is_intact, effect);
        if (is_intact)
            error = handoff_adopt(seat, key, &row, kept, &effect->put);
        slice_unref(&row.payload);
    }
    return error;
}

enum areg_error transfer_adopt(const struct seat *seat, const struct seat *parent, const struct request *request,
                               struct reply *reply, struct adopt_effect *effect)
{
    struct stored_register held;
    *effect = (struct adopt_effect){0};
    reply->adopt = (struct adopt_reply){0};
    const struct request put = {.key = request->key, .put_data.entry = request->adopt.entry};
    enum areg_error error = seat->config->kind >= POOL_DECIDED && !PLANTED(PLANT_ADOPT_UNCLAIMED)
                                ? claim_guard_put(seat, &put, reply)
                                : AREG_OK;
    if (error != AREG_OK || reply->status != REPLY_OK)
        return error;
    error = store_register_get(seat->txn, seat->slot, request->key, &held);
    if (error != AREG_OK && error != AREG_ENOTFOUND)
        return error;
    const struct stored_entry *stored = list_find(&held, request->adopt.entry.tag);
    if (stored) { /* A damaged entry is left to the repair: a put of a listed tag changes nothing. */
        struct slice fragment;
        error = read_fragment(seat, stored, &fragment, &reply->adopt.is_adopted, effect);
        slice_unref(&fragment);
    } else {
        error = has_same_fragments(seat, parent) ? adopt_from(seat, parent, request, reply, effect) : AREG_OK;
    }
    if (error || !reply->adopt.is_adopted)
        return error;
    return transfer_keep_handoffs(seat, parent, request->key, &request->adopt.entry, &reply->adopt.handoffs, effect);
}
