#include "server/dap/handoff.h"

#include "codec/checksum.h"
#include "codec/codec.h"
#include "core/check.h"
#include "core/handoffs.h"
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

/* The positions that the entry lacks, or has only hollow. */
static struct voters find_missing(const struct stored_register *list, const struct put_data *put)
{
    struct voters missing = put->handoffs.positions;
    for (const struct stored_entry *row = list->handoffs; row < list->handoffs + list->handoff_count; row++)
        if (tag_equal(row->entry.tag, put->entry.tag))
            missing = voters_minus(missing, row->handoffs);
    return missing;
}

static bool has_room(const struct seat *seat, enum handoff_cause cause, uint64_t bytes)
{
    return store_has_room(seat->txn, bytes) || (cause != HANDOFF_OF_MOVE && store_has_disk_room(seat->txn, bytes));
}

/* Make a handoff of the smallest tag hollow, but none of the confirmed tag or of `kept`. */
static void give_up_row(struct stored_register *list, struct tag kept)
{
    struct stored_entry *smallest = NULL;
    for (struct stored_entry *row = list->handoffs; row < list->handoffs + list->handoff_count; row++)
        if (!tag_equal(row->entry.tag, kept) && !tag_equal(row->entry.tag, list->confirmed) &&
            (!smallest || tag_compare(row->entry.tag, smallest->entry.tag) < 0))
            smallest = row;
    CHECK(smallest);
    *smallest = list->handoffs[--list->handoff_count];
}

static void add_rows(struct stored_register *list, struct tag tag, struct voters positions,
                     const struct put_fragments *fragments)
{
    while (list->handoff_count + voters_count(positions) > HANDOFF_COUNT_MAX)
        give_up_row(list, tag);
    while (positions.bits) {
        const unsigned position = voters_take_first(&positions);
        list->handoffs[list->handoff_count++] =
            (struct stored_entry){.entry = {.tag = tag, .fragment_checksum = fragments->checksums[position]},
                                  .fragment_bytes = (uint32_t)fragments->handoffs[position].bytes,
                                  .handoffs = voters_only(position),
                                  .payload = fragments->handoffs[position]};
    }
}

enum areg_error handoff_put(const struct seat *seat, const struct request *put, const struct put_fragments *fragments,
                            struct reply *reply, const struct answer_effect *effect)
{
    const struct put_handoffs *handoffs = &put->put_data.handoffs;
    const struct entry *entry = &put->put_data.entry;
    struct stored_register list;
    if (!code_hands_off(seat->config->code) || (handoffs->positions.bits == 0 && !effect->is_stale))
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
    const struct voters missing = find_missing(&list, &put->put_data);
    reply->handoffs = stored->handoffs;
    if (missing.bits == 0)
        return AREG_OK;
    const bool fits = has_room(seat, handoffs->cause, (uint64_t)voters_count(missing) * stored->fragment_bytes);
    if (!fits && handoffs->cause == HANDOFF_OF_WRITE) {
        reply->status = handoffs->lacks_own ? REPLY_FULL : REPLY_OK;
        return AREG_OK;
    }
    reply->handoffs = stored->handoffs = voters_union(stored->handoffs, missing);
    if (PLANTED(PLANT_HANDOFF_NOT_STORED) && handoffs->lacks_own)
        return AREG_OK;
    if (fits)
        add_rows(&list, entry->tag, missing, fragments);
    return store_register_put(seat->txn, seat->slot, put->key, &list);
}
