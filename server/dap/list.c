/*
 * Answers requests about a register's list of entries, for all DAPs that keep one [ARES, TREAS].
 */
#include "server/dap/list.h"
#include "codec/checksum.h"
#include "codec/codec.h"
#include "core/ablation.h"
#include "core/cluster/compaction.h"
#include "core/cluster/floor.h"
#include "core/register/lineage.h"
#include "server/dap/claim.h"
#include "server/store/record.h"

#include <string.h>

struct tag list_newest(const struct stored_register *held)
{
    return tag_max(held->trimmed, held->entry_count > 0 ? held->entries[held->entry_count - 1].entry.tag : TAG_ZERO);
}

struct stored_entry *list_find(struct stored_register *held, struct tag tag)
{
    for (unsigned i = 0; i < held->entry_count; i++)
        if (tag_equal(held->entries[i].entry.tag, tag))
            return &held->entries[i];
    return NULL;
}

struct tag list_believe(const struct seat *seat, const struct stored_register *held, struct tag confirmed)
{
    bool is_believed = !seat->may_be_old;
    for (unsigned i = 0; i < held->entry_count && !is_believed; i++)
        is_believed = tag_equal(held->entries[i].entry.tag, confirmed);
    return is_believed ? confirmed : TAG_ZERO;
}

enum areg_error list_get_tag(const struct seat *seat, struct slice key, struct tag *newest)
{
    struct stored_register found;
    *newest = TAG_ZERO;
    const enum areg_error error = store_register_get(seat->txn, seat->slot, key, &found);
    if (error != AREG_OK)
        return error == AREG_ENOTFOUND ? AREG_OK : error;
    *newest = list_newest(&found);
    return AREG_OK;
}

/* Attach the fragment of entry `index`, or mark the entry damaged. */
static enum areg_error attach(const struct seat *seat, const struct stored_register *found, unsigned index,
                              struct data_reply *reply, struct slice *payload)
{
    const struct stored_entry *stored = &found->entries[index];
    if (stored->fragment_bytes == 0)
        return AREG_OK;
    const enum areg_error error = store_fragment_get(seat->txn, stored, payload);
    if (error == AREG_ECORRUPT) {
        /* The bytes are never sent; the tag still counts. */
        reply->entries[index].flags |= ENTRY_DAMAGED;
        return AREG_OK;
    }
    if (error != AREG_OK)
        return error;
    reply->has_fragment = true;
    reply->fragment_tag = stored->entry.tag;
    return AREG_OK;
}

/* A damaged handoff is left out like a hollow one. In such a reply, clients ignore the flag: it is for the host. */
static enum areg_error attach_handoff(const struct seat *seat, const struct stored_register *found, struct tag tag,
                                      struct data_reply *reply, struct slice *payload)
{
    const struct stored_entry *row = store_handoff_find(found, tag, reply->handoff);
    if (!row)
        return AREG_OK;
    const enum areg_error error = store_fragment_get(seat->txn, row, payload);
    for (unsigned i = 0; error == AREG_ECORRUPT && i < reply->entry_count; i++)
        if (tag_equal(reply->entries[i].tag, tag))
            reply->entries[i].flags |= ENTRY_DAMAGED;
    if (error != AREG_OK)
        return error == AREG_ECORRUPT ? AREG_OK : error;
    reply->has_fragment = true;
    reply->fragment_tag = tag;
    reply->handoff_checksum = row->entry.fragment_checksum;
    return AREG_OK;
}

/* Attach the fragments of all entries, concatenated, newest first, as many as fit a message. */
static enum areg_error attach_all(const struct seat *seat, const struct stored_register *found,
                                  struct data_reply *reply, struct slice *payload)
{
    struct slice fragments[ENTRY_COUNT_MAX] = {0};
    size_t all_bytes = 0;
    enum areg_error error = AREG_OK;
    for (unsigned i = found->entry_count; i-- > 0 && !error;) {
        if (all_bytes + found->entries[i].fragment_bytes > AREG_VALUE_BYTES_MAX)
            break;
        error = attach(seat, found, i, reply, &fragments[i]);
        all_bytes += fragments[i].bytes;
    }
    struct buffer *all = all_bytes > 0 && !error ? buffer_create(all_bytes) : NULL;
    error = all_bytes > 0 && !error && !all ? AREG_ENOMEM : error;
    size_t offset_bytes = 0;
    for (unsigned i = found->entry_count; i-- > 0;) {
        if (all && fragments[i].bytes > 0)
            memcpy(buffer_at(all) + offset_bytes, fragments[i].at, fragments[i].bytes);
        offset_bytes += fragments[i].bytes;
        slice_unref(&fragments[i]);
    }
    if (all)
        *payload = slice_of(all, 0, all_bytes);
    return error;
}

enum areg_error list_get_data(const struct seat *seat, struct slice key, const struct get_data *asked,
                              struct data_reply *reply, struct slice *payload)
{
    struct stored_register found;
    reply->trimmed = reply->confirmed = reply->fragment_tag = TAG_ZERO;
    reply->promised = seat->promised;
    reply->entry_count = 0;
    reply->has_fragment = reply->has_handoffs = false;
    reply->handoff = asked->handoff;
    reply->handoff_checksum = 0;
    *payload = (struct slice){0};
    const enum areg_error error = store_register_get(seat->txn, seat->slot, key, &found);
    if (error != AREG_OK)
        return error == AREG_ENOTFOUND ? AREG_OK : error;
    reply->trimmed = found.trimmed;
    reply->confirmed = found.confirmed;
    reply->promised = seat->config->kind >= POOL_DECIDED ? claim_promised(seat, &found) : TAG_ZERO;
    reply->entry_count = found.entry_count;
    for (unsigned i = 0; i < found.entry_count; i++) {
        /* A mark is only a reminder for the repair. The disk may read the fragment again, and a write that replaces a
         * lost value needs no fragment. */
        reply->entries[i] = found.entries[i].entry;
        reply->entries[i].flags &= ~(uint32_t)ENTRY_DAMAGED;
        reply->handoffs[i] = found.entries[i].handoffs;
        reply->has_handoffs |= reply->handoffs[i].bits != 0;
    }
    if (asked->handoff.bits)
        return attach_handoff(seat, &found, asked->tag, reply, payload);
    if (SWITCHED_OFF(ABLATION_TWO_STEP_GET_DATA) && asked->want != WANT_TAGS)
        return attach_all(seat, &found, reply, payload);
    if (asked->want == WANT_NEWEST && found.entry_count > 0)
        return attach(seat, &found, found.entry_count - 1, reply, payload);
    for (unsigned i = 0; asked->want == WANT_TAG && i < found.entry_count; i++)
        if (tag_equal(found.entries[i].entry.tag, asked->tag))
            return attach(seat, &found, i, reply, payload);
    return AREG_OK;
}

bool list_entry_fits(const struct entry *entry)
{
    const bool is_tombstone = entry->flags & ENTRY_TOMBSTONE;
    if (entry->flags & ~(uint32_t)ENTRY_TOMBSTONE || (is_tombstone && entry->value_bytes != 0))
        return false;
    if (entry->value_bytes > AREG_VALUE_BYTES_MAX)
        return false;
    return !tag_is_zero(entry->tag) && entry->tag.z < TAG_Z_MAX;
}

bool list_fragment_fits(const struct seat *seat, const struct entry *entry, struct slice fragment)
{
    return list_entry_fits(entry) && fragment.bytes == codec_fragment_bytes(entry->value_bytes, seat->config->code.k) &&
           checksum_fragment(fragment) == entry->fragment_checksum;
}

/* The register in the predecessor of a pending configuration, with the sizes that its fragments would have here. */
static bool find_in_predecessor(const struct seat *seat, struct slice key, struct stored_register *former)
{
    uint32_t slot;
    struct link link;
    if (store_config_find(seat->txn, seat->config->parent, &slot) != AREG_OK ||
        store_link_get(seat->txn, slot, &link) != AREG_OK || link.status == LINK_FINALIZED ||
        store_register_get(seat->txn, slot, key, former) != AREG_OK)
        return false;
    for (unsigned i = 0; i < former->entry_count; i++)
        former->entries[i].fragment_bytes =
            (uint32_t)codec_fragment_bytes(former->entries[i].entry.value_bytes, seat->config->code.k);
    return true;
}

/* Whether the host has the same fragments in the predecessor. What it copies from there is freed when the change ends.
 */
static bool is_compacting(const struct seat *seat)
{
    uint32_t slot;
    struct link link;
    struct slice descriptor;
    struct config parent;
    if (seat->config->kind < POOL_TRANSACTIONAL ||
        store_config_find(seat->txn, seat->config->parent, &slot) != AREG_OK ||
        store_link_get(seat->txn, slot, &link) != AREG_OK || link.status != LINK_PENDING ||
        store_config_next(seat->txn, &slot, &descriptor) != AREG_OK || config_decode(descriptor, &parent) != AREG_OK)
        return false;
    const int before = config_member_index(&parent, &seat->config->members[seat->member_index].id);
    return before >= 0 && code_same_fragment(parent.code, (unsigned)before, seat->config->code, seat->member_index);
}

static bool has_as_large(const struct stored_register *held, uint64_t fragment_bytes)
{
    for (unsigned i = 0; i < held->entry_count; i++)
        if (held->entries[i].fragment_bytes >= fragment_bytes)
            return true;
    return false;
}

bool list_expects_compaction(const struct seat *seat, uint64_t kept_count)
{
    struct store_stats stats;
    return seat->config->kind >= POOL_TRANSACTIONAL && store_stats_get(seat->txn, &stats) == AREG_OK &&
           stats.tombstone_count > kept_count &&
           tombstones_press(stats.tombstone_count - kept_count, stats.used_bytes, stats.free_bytes);
}

static bool awaits_put(const struct stored_register *held, struct tag unstored)
{
    return tag_compare(tag_max(held->promised, tag_is_floor(unstored) ? TAG_ZERO : unstored), list_newest(held)) > 0;
}

enum store_room list_room_for_version(const struct seat *seat, struct slice key, const struct stored_register *held,
                                      struct tag version, uint64_t fragment_bytes)
{
    struct stored_register former;
    const enum store_room room = store_room_for(seat->txn, held, fragment_bytes);
    if (room < STORE_ROOM_TO_REPLACE && seat->may_exceed_quota && store_has_disk_room(seat->txn, fragment_bytes))
        return STORE_ROOM_TO_REPLACE;
    if (room >= STORE_ROOM_TO_REPLACE || seat->config->kind == POOL_PLAIN)
        return room;
    /* The transfer puts the predecessor's versions. Only a compaction may exceed quota and reserve, and only for those
     * that the host has: a full member may have missed any amount. */
    const bool has_former = find_in_predecessor(seat, key, &former);
    if (tag_compare(version, tag_max(has_former ? list_newest(&former) : TAG_ZERO, config_floor(seat->config))) <= 0) {
        const bool is_copy = has_former && has_as_large(&former, fragment_bytes) && is_compacting(seat);
        return is_copy && store_has_room_to_compact(seat->txn, fragment_bytes) ? STORE_ROOM_TO_REPLACE : room;
    }
    /* A write that was admitted must not wait for a whole compaction, which would make its outcome unknown. Many are
     * admitted against the same free space, so this holds only for small ones. */
    if (fragment_bytes <= FRAGMENT_INLINE_BYTES_MAX &&
        (awaits_put(held, seat->promised) || (has_former && awaits_put(&former, TAG_ZERO))) &&
        list_expects_compaction(seat, 0) && store_has_room_to_compact(seat->txn, fragment_bytes))
        return STORE_ROOM_TO_REPLACE;
    if (!has_former)
        return room;
    return store_room_for(seat->txn, &former, fragment_bytes) == STORE_ROOM_TO_REPLACE ? STORE_ROOM_TO_REPLACE : room;
}

uint64_t list_share_of(struct stored_register *held, const struct stored_entry *fragment)
{
    const struct stored_entry *stored = list_find(held, fragment->entry.tag);
    return stored && !(stored->entry.flags & ENTRY_DAMAGED) ? store_share_of(fragment) : 0;
}

/* The stored fragment is read and compared: sharing a damaged one would count as a put of an intact one. */
struct former_copy list_find_former(const struct seat *seat, struct slice key, struct slice fragment, uint32_t checksum,
                                    bool is_handoff)
{
    uint32_t slot;
    struct stored_register former;
    if (seat->config->index == 0 || store_config_find(seat->txn, seat->config->parent, &slot) != AREG_OK ||
        store_register_get(seat->txn, slot, key, &former) != AREG_OK)
        return (struct former_copy){0};
    for (uint32_t i = 0; i < (is_handoff ? former.handoff_count : former.entry_count); i++) {
        const struct stored_entry *stored = is_handoff ? &former.handoffs[i] : &former.entries[i];
        struct slice held;
        if (stored->entry.fragment_checksum != checksum || stored->fragment_bytes != fragment.bytes ||
            store_fragment_get(seat->txn, stored, &held) != AREG_OK)
            continue;
        const bool is_same = slice_equal(held, fragment);
        slice_unref(&held);
        if (is_same)
            return (struct former_copy){.is_there = true, .shared_place = list_share_of(&former, stored)};
    }
    return (struct former_copy){0};
}

struct stored_entry list_entry_for(const struct seat *seat, struct slice key, const struct entry *entry,
                                   struct slice fragment)
{
    uint64_t shared_place = seat->shared_place;
    if (shared_place == 0 && fragment.bytes > FRAGMENT_INLINE_BYTES_MAX)
        shared_place = list_find_former(seat, key, fragment, entry->fragment_checksum, false).shared_place;
    return (struct stored_entry){
        .entry = *entry,
        .fragment_bytes = (uint32_t)fragment.bytes,
        .shared_place = shared_place,
        .payload = fragment,
    };
}

enum store_room list_room_for(const struct seat *seat, struct slice key, const struct stored_register *held,
                              const struct stored_entry *added)
{
    const struct entry *entry = &added->entry;
    if (entry->flags & ENTRY_TOMBSTONE)
        return STORE_ROOM_FREE;
    return list_room_for_version(seat, key, held, lineage_version(entry->lineage, entry->tag),
                                 added->shared_place ? 0 : added->fragment_bytes);
}

bool list_is_full(const struct seat *seat, struct slice key, uint64_t fragment_bytes)
{
    struct stored_register held;
    if (store_has_room(seat->txn, fragment_bytes) ||
        (seat->may_exceed_quota && store_has_disk_room(seat->txn, fragment_bytes)))
        return false;
    return store_register_get(seat->txn, seat->slot, key, &held) != AREG_OK ||
           store_room_for(seat->txn, &held, fragment_bytes) < STORE_ROOM_TO_REPLACE;
}
