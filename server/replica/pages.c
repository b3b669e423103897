/*
 * Answers a listing with one page of keys (core/register/key_page.h). A worker asks only for its parts, and gets the
 * fragments of small values with them (docs/internals/protocol.md, "The transfer").
 */
#include "core/register/key.h"
#include "core/register/key_page.h"
#include "core/register/summary.h"
#include "server/replica/engine.h"

#include <string.h>

struct key_listing {
    const struct seat *seat;
    const struct list_keys *asked;
    struct bytes_writer page;
    uint32_t scanned_count;
    uint32_t listed_count;
    bool shows_confirmed;
    bool is_ended; /* the page takes no more keys */
    bool has_more;
    struct slice skip; /* the listing goes on after this key, which ends a directory */
    uint8_t skip_room[KEY_SORT_RAW_BYTES_MAX];
};

/* Without its fragment, the register is left to a get-data, which also reports the damage, and the time that
 * is left of a TTL. */
static void add_content(const struct seat *seat, const struct stored_entry *stored, struct listed_key *listed)
{
    if (stored->entry.value_bytes > LISTED_VALUE_BYTES_MAX || lineage_has_attributes(stored->entry.lineage) ||
        store_fragment_get(seat->txn, stored, &listed->content) != AREG_OK)
        return;
    listed->has_content = listed->has_size = true;
    listed->value_digest = stored->entry.value_digest;
    listed->lineage = stored->entry.lineage;
}

static bool list_one_key(struct slice key, const struct stored_register *found, void *arg)
{
    struct key_listing *listing = arg;
    const struct list_keys *asked = listing->asked;
    /* A record without entries has only a promise, or it has replaced a corrupt one and is listed like that. */
    if (found && found->entry_count == 0 && tag_is_zero(found->trimmed))
        return true;
    /* The last key of the scan is listed in any case, because the next page begins after it. */
    const bool is_last = ++listing->scanned_count >= KEY_PAGE_SCAN_COUNT_MAX;
    if (!is_last && !key_is_in_parts(key, asked->parts))
        return true;
    /* List a corrupt record, too: this host may be the only member of the quorum that has the key. */
    struct listed_key listed = {.key = key};
    if (found && found->entry_count > 0) {
        const struct stored_entry *stored = &found->entries[found->entry_count - 1];
        const struct entry *newest = &stored->entry;
        listed.stored_tag = newest->lineage.bytes ? newest->tag : TAG_ZERO;
        listed.is_tombstone = newest->flags & ENTRY_TOMBSTONE;
        listed.is_intent = !listed.is_tombstone && lineage_attributes(newest->lineage).intent.timer_ms > 0;
        listed.tag = lineage_visible_tag(newest->lineage, newest->tag);
        if (listed.is_tombstone || listed.is_intent || tag_is_zero(listed.tag)) /* zero would mean a corrupt record */
            listed.tag = lineage_version(newest->lineage, newest->tag);
        listed.has_summary = asked->wants_summaries;
        listed.summary = listed.has_summary ? lineage_attributes(newest->lineage).summary : (struct slice){0};
        listed.is_confirmed = (listed.has_summary || (listing->shows_confirmed && listed.is_tombstone)) &&
                              tag_equal(found->confirmed, newest->tag);
        listed.has_size = asked->wants_sizes;
        listed.value_bytes = newest->value_bytes;
        if (asked->wants_values)
            add_content(listing->seat, stored, &listed);
    }
    listing->has_more = listing->is_ended || !key_page_put(&listing->page, &listed);
    listing->is_ended = is_last || ++listing->listed_count == asked->key_count_max;
    slice_unref(&listed.content);
    if (asked->delimiter.bytes > 0 && !listing->has_more && summary_decode(listed.summary).is_visible)
        listing->skip = directory_end(directory_of(key, asked->prefix.bytes, asked->delimiter), listing->skip_room);
    if (listing->skip.bytes > 0 && key_compare(key, listing->skip) > 0) /* a long key whose digest is nearly all ones */
        listing->skip = (struct slice){0};
    return !listing->has_more && listing->skip.bytes == 0;
}

static enum areg_error list_all(struct key_listing *listing, bool *has_gap)
{
    const struct seat *seat = listing->seat;
    uint8_t room[KEY_SORT_RAW_BYTES_MAX];
    for (struct slice after = listing->asked->after;; after = slice_borrow(room, sizeof room)) {
        bool has_new_gap;
        const enum areg_error error = store_register_list(seat->txn, seat->slot, listing->asked->prefix, after,
                                                          list_one_key, listing, &has_new_gap);
        *has_gap |= has_new_gap;
        if (error || listing->skip.bytes == 0)
            return error;
        memcpy(room, listing->skip_room, sizeof room);
        listing->skip = (struct slice){0};
    }
}

/* Only these workers drop tombstones, so only their pages show confirmations. */
static bool is_for_compaction(const struct list_keys *asked, const struct link *next)
{
    struct config successor;
    return asked->parts != 0 && next->status == LINK_PENDING &&
           config_decode(next->descriptor, &successor) == AREG_OK && successor.kind >= POOL_TRANSACTIONAL;
}

enum areg_error pages_answer(const struct seat *seat, const struct list_keys *asked, struct reply *reply)
{
    struct buffer *room = buffer_create(KEY_PAGE_BYTES_MAX);
    if (!room)
        return AREG_ENOMEM;
    struct key_listing listing = {.seat = seat,
                                  .asked = asked,
                                  .shows_confirmed = is_for_compaction(asked, &reply->next),
                                  .page = bytes_writer_on(buffer_at(room), KEY_PAGE_BYTES_MAX)};
    reply->keys.has_gap = false;
    const enum areg_error error = list_all(&listing, &reply->keys.has_gap);
    if (error != AREG_OK && error != AREG_ENOTFOUND) {
        buffer_unref(room);
        return error;
    }
    reply->keys.has_more = listing.has_more;
    reply->payload = slice_of(room, 0, listing.page.used_bytes);
    if (listing.page.used_bytes == 0)
        slice_unref(&reply->payload);
    return AREG_OK;
}
