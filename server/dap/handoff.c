#include "server/dap/handoff.h"

#include "codec/checksum.h"
#include "codec/codec.h"
#include "core/base/check.h"
#include "core/cluster/handoffs.h"
#include "core/plant.h"
#include "server/dap/list.h"

static struct slice take_front(struct slice *rest, size_t bytes)
{
    const struct slice front = {rest->at, bytes, rest->owner};
    rest->at += bytes;
    rest->bytes -= bytes;
    return front;
}

bool handoff_cut(const struct seat *seat, const struct request *put, struct put_fragments *fragments)
{
    const struct put_handoffs *handoffs = &put->put_data.handoffs;
    const struct code code = seat->config->code;
    fragments->own = put->payload;
    if (handoffs->positions.bits == 0)
        return true;
    const struct voters others = voters_minus(voters_all(code.n), voters_only(seat->member_index));
    const size_t bytes = codec_fragment_bytes(put->put_data.entry.value_bytes, code.k);
    const unsigned count = voters_count(handoffs->positions) + !handoffs->lacks_own;
    if (!code_hands_off(code) || voters_minus(handoffs->positions, others).bits || bytes == 0 ||
        put->payload.bytes != count * bytes)
        return false;
    struct slice rest = put->payload;
    uint32_t checksum = 0;
    fragments->own = take_front(&rest, handoffs->lacks_own ? 0 : bytes);
    for (struct voters left = handoffs->positions; left.bits;) {
        const unsigned position = voters_take_first(&left);
        fragments->handoffs[position] = take_front(&rest, bytes);
        fragments->checksums[position] = checksum_fragment(fragments->handoffs[position]);
        checksum = handoffs_checksum(checksum, fragments->checksums[position]);
    }
    return checksum == handoffs->checksum;
}

/* ---------------------------------------------------------------- rows */

/* The positions whose handoffs have their bytes. */
static struct voters filled_of(const struct stored_register *list, struct tag tag)
{
    struct voters filled = {0};
    for (const struct stored_entry *row = list->handoffs; row < list->handoffs + list->handoff_count; row++)
        if (tag_equal(row->entry.tag, tag))
            filled = voters_union(filled, row->handoffs);
    return filled;
}

struct voters handoff_hollow_of(const struct stored_register *held, const struct stored_entry *stored)
{
    return voters_minus(stored->handoffs, filled_of(held, stored->entry.tag));
}

static struct stored_entry row_for(struct tag tag, struct voters position, struct slice fragment, uint32_t checksum)
{
    return (struct stored_entry){.entry = {.tag = tag, .fragment_checksum = checksum},
                                 .fragment_bytes = (uint32_t)fragment.bytes,
                                 .handoffs = position,
                                 .payload = fragment};
}

/* Make a handoff of the smallest tag hollow, but none of the confirmed tag or of `kept`. */
static void give_up_row(struct stored_register *list, struct tag kept, struct answer_effect *effect)
{
    struct stored_entry *smallest = NULL;
    for (struct stored_entry *row = list->handoffs; row < list->handoffs + list->handoff_count; row++)
        if (!tag_equal(row->entry.tag, kept) && !tag_equal(row->entry.tag, list->confirmed) &&
            (!smallest || tag_compare(row->entry.tag, smallest->entry.tag) < 0))
            smallest = row;
    CHECK(smallest);
    if (tag_compare(smallest->entry.tag, list->confirmed) > 0)
        effect->hollow = voters_union(effect->hollow, smallest->handoffs);
    *smallest = list->handoffs[--list->handoff_count];
}

static void add_row(struct stored_register *list, const struct stored_entry *row, struct answer_effect *effect)
{
    if (list->handoff_count == HANDOFF_COUNT_MAX)
        give_up_row(list, row->entry.tag, effect);
    list->handoffs[list->handoff_count++] = *row;
}

/* A handoff that the host has in the predecessor needs no room within the quota: that one goes when the change ends. */
static bool can_keep(const struct seat *seat, const struct stored_entry *row)
{
    return row->shared_place != 0 || store_has_room_to_compact(seat->txn, row->fragment_bytes);
}

/* ---------------------------------------------------------------- put-data */

static bool has_room(const struct seat *seat, enum handoff_cause cause, uint64_t bytes)
{
    return store_has_room(seat->txn, bytes) || (cause != HANDOFF_OF_MOVE && store_has_disk_room(seat->txn, bytes));
}

/* Returns the positions that have found no room. */
static struct voters add_rows(const struct seat *seat, const struct request *put, const struct put_fragments *fragments,
                              struct stored_register *list, struct answer_effect *effect)
{
    const struct tag tag = put->put_data.entry.tag;
    const enum handoff_cause cause = put->put_data.handoffs.cause;
    struct voters refused = {0};
    uint64_t added_bytes = 0;
    for (struct voters left = voters_minus(put->put_data.handoffs.positions, filled_of(list, tag)); left.bits;) {
        const unsigned position = voters_take_first(&left);
        struct stored_entry row =
            row_for(tag, voters_only(position), fragments->handoffs[position], fragments->checksums[position]);
        const struct former_copy former =
            cause == HANDOFF_OF_WRITE
                ? (struct former_copy){0}
                : list_find_former(seat, put->key, row.payload, row.entry.fragment_checksum, true);
        row.shared_place = former.shared_place;
        added_bytes += row.shared_place ? 0 : row.fragment_bytes;
        if (former.is_there ? can_keep(seat, &row) : has_room(seat, cause, added_bytes))
            add_row(list, &row, effect);
        else
            voters_add(&refused, position);
    }
    return refused;
}

enum areg_error handoff_put(const struct seat *seat, const struct request *put, const struct put_fragments *fragments,
                            struct reply *reply, struct answer_effect *effect)
{
    const struct put_handoffs *handoffs = &put->put_data.handoffs;
    const struct entry *entry = &put->put_data.entry;
    struct stored_register list;
    if (!code_hands_off(seat->config->code))
        return AREG_OK;
    reply->is_crowded = store_is_crowded(seat->txn);
    if (handoffs->positions.bits == 0 && !effect->is_stale)
        return AREG_OK;
    const enum areg_error error = store_register_get(seat->txn, seat->slot, put->key, &list);
    if (error != AREG_OK && error != AREG_ENOTFOUND)
        return error;
    if (tag_compare(entry->tag, list.trimmed) <= 0) {
        reply->handoffs = HANDOFFS_ALL;
        return AREG_OK;
    }
    struct stored_entry *stored = list_find(&list, entry->tag);
    if (!stored || stored->entry.value_digest != entry->value_digest ||
        stored->entry.value_bytes != entry->value_bytes) {
        reply->status = REPLY_INVALID;
        return AREG_OK;
    }
    reply->handoffs = stored->handoffs;
    if (voters_minus(handoffs->positions, filled_of(&list, entry->tag)).bits == 0)
        return AREG_OK;
    const struct voters refused = add_rows(seat, put, fragments, &list, effect);
    if (refused.bits && handoffs->cause == HANDOFF_OF_WRITE) {
        reply->status = handoffs->lacks_own ? REPLY_FULL : REPLY_OK;
        effect->hollow = (struct voters){0};
        return AREG_OK;
    }
    effect->hollow = voters_union(effect->hollow, voters_minus(refused, stored->handoffs));
    reply->handoffs = stored->handoffs = voters_union(stored->handoffs, handoffs->positions);
    if (PLANTED(PLANT_HANDOFF_NOT_STORED) && handoffs->lacks_own)
        return AREG_OK;
    return store_register_put(seat->txn, seat->slot, put->key, &list);
}

/* ---------------------------------------------------------------- adoption and repair */

enum areg_error handoff_adopt(const struct seat *seat, struct slice key, const struct stored_entry *row,
                              struct voters *kept, struct answer_effect *effect)
{
    struct stored_register list;
    const enum areg_error error = store_register_get(seat->txn, seat->slot, key, &list);
    if (error != AREG_OK)
        return error == AREG_ENOTFOUND ? AREG_OK : error;
    struct stored_entry *stored = list_find(&list, row->entry.tag);
    if (!stored || stored->fragment_bytes != row->fragment_bytes)
        return AREG_OK;
    *kept = voters_union(*kept, stored->handoffs);
    if (store_handoff_find(&list, row->entry.tag, row->handoffs) || !can_keep(seat, row))
        return AREG_OK;
    *kept = voters_union(*kept, row->handoffs);
    stored->handoffs = voters_union(stored->handoffs, row->handoffs);
    add_row(&list, row, effect);
    return store_register_put(seat->txn, seat->slot, key, &list);
}

/* Other tags would take each other's rows for ever. */
bool handoff_can_fill(struct store_txn *txn, const struct stored_register *held, const struct stored_entry *stored)
{
    return (held->handoff_count < HANDOFF_COUNT_MAX || tag_equal(stored->entry.tag, held->confirmed)) &&
           store_has_room(txn, stored->fragment_bytes);
}

enum areg_error handoff_mend(const struct seat *seat, const struct request *note, struct stored_register *held,
                             struct answer_effect *effect)
{
    const struct mend *mend = &note->mend;
    const struct stored_entry *stored = list_find(held, mend->entry.tag);
    if (!stored || !voters_common(stored->handoffs, mend->handoff).bits ||
        stored->entry.value_digest != mend->entry.value_digest || stored->fragment_bytes != note->payload.bytes)
        return AREG_OK;
    const struct stored_entry row =
        row_for(mend->entry.tag, mend->handoff, note->payload, mend->entry.fragment_checksum);
    const struct stored_entry *damaged = store_handoff_find(held, mend->entry.tag, mend->handoff);
    if (damaged)
        held->handoffs[damaged - held->handoffs] = row;
    else if (handoff_can_fill(seat->txn, held, stored))
        add_row(held, &row, effect);
    else
        return AREG_OK;
    return store_register_put(seat->txn, seat->slot, note->key, held);
}
