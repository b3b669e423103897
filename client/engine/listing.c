/*
 * Merges the pages of keys from a quorum of members. Each page is sorted and complete up to its last key. So the merged
 * list is complete up to the smallest last key among the members that have more keys.
 *
 * For an application, a key whose newest entry may be incomplete is marked, and the caller reads it
 * (docs/internals/protocol.md, "Listings").
 *
 * A worker's pages also bring the fragments of small values, and so take the place of a get-data for each register
 * (docs/internals/protocol.md, "The transfer").
 */
#include "client/engine/listing.h"

#include "codec/checksum.h"
#include "core/base/check.h"
#include "core/cluster/floor.h"
#include "core/plant.h"
#include "core/register/journal_key.h"
#include "core/register/key.h"

#include <stdlib.h>
#include <string.h>

/* With more keys in doubt, the pages of the other members cost less than a read of each key. */
enum { DOUBT_COUNT_MAX = 8 };

struct page_cursor {
    struct bytes_reader reader;
    struct listed_key current;
    struct key_sort_form form; /* of the current key */
    const struct listing_page *page;
    bool has_current;
    bool is_smallest; /* no page has a smaller current key */
};

struct merging {
    struct page_cursor *cursors;
    unsigned cursor_count;
    const struct page_cursor *newest; /* of the smallest key */
    bool shows_deleted;
    uint32_t key_count_max;
    uint32_t parts;
    struct tag floor;                /* confirmed tombstones below it are left out */
    const struct view *coded;        /* the configuration whose fragments are decoded; NULL: no values are wanted */
    struct voters near;              /* members whose fragments have crossed no network */
    const struct list_keys *objects; /* the request, in an object pool; else NULL */
    bool marks_doubts;
    uint32_t doubt_count;
    uint8_t value[LISTED_VALUE_BYTES_MAX];
};

static void advance(struct page_cursor *cursor)
{
    /* Pages were validated on arrival. */
    cursor->has_current = key_page_get(&cursor->reader, &cursor->current) == AREG_OK;
    if (cursor->has_current)
        key_sort_form(cursor->current.key, &cursor->form);
}

static int compare(const struct page_cursor *a, const struct page_cursor *b)
{
    return slice_compare(slice_borrow(a->form.at, a->form.bytes), slice_borrow(b->form.at, b->form.bytes));
}

static int smallest_of(const struct page_cursor *cursors, unsigned cursor_count)
{
    int smallest = -1;
    for (unsigned i = 0; i < cursor_count; i++)
        if (cursors[i].has_current && (smallest < 0 || compare(&cursors[i], &cursors[smallest]) < 0))
            smallest = (int)i;
    return smallest;
}

/* Each decided configuration has its own ballots, and its values count before those of earlier configurations. */
static bool is_newer(const struct page_cursor *cursor, const struct listed_key *other, uint32_t other_config_index)
{
    const struct listed_key *listed = &cursor->current;
    if (!tag_is_zero(listed->stored_tag) && !tag_is_zero(other->stored_tag) &&
        cursor->page->config_index != other_config_index)
        return cursor->page->config_index > other_config_index;
    const int order = tag_compare(listed->stored_tag, other->stored_tag);
    return order != 0 ? order > 0 : tag_compare(listed->tag, other->tag) > 0;
}

/* The smallest key, with the newest of its tags. It has no tag if a record is corrupt and deleted keys are shown. */
static struct listed_key newest_of(struct merging *merging, const struct page_cursor *smallest)
{
    const struct page_cursor *newest = smallest;
    bool has_corrupt = false;
    for (unsigned i = 0; i < merging->cursor_count; i++) {
        struct page_cursor *cursor = &merging->cursors[i];
        cursor->is_smallest = cursor->has_current && compare(cursor, smallest) == 0;
        if (!cursor->is_smallest)
            continue;
        const bool is_ignored = PLANTED(PLANT_LISTED_OLDER) && merging->coded && newest->current.has_content;
        const bool adds_content = cursor->current.has_content &&
                                  tag_equal(listed_stored_tag(&cursor->current), listed_stored_tag(&newest->current));
        if ((is_newer(cursor, &newest->current, newest->page->config_index) || adds_content) && !is_ignored)
            newest = cursor;
        has_corrupt |= tag_is_zero(cursor->current.tag);
    }
    merging->newest = newest;
    /* The corrupt record may have had the newest tag. */
    return has_corrupt && merging->shows_deleted ? (struct listed_key){.key = newest->current.key} : newest->current;
}

/* Whether the transfer leaves this register out (docs/internals/protocol.md, "Compaction"). */
static bool is_dropped(const struct merging *merging, const struct listed_key *newest)
{
    if (!newest->is_tombstone || tag_compare(newest->tag, merging->floor) >= 0 || journal_owns(newest->key))
        return false;
    unsigned listing_count = 0;
    for (unsigned i = 0; i < merging->cursor_count; i++) {
        const struct page_cursor *cursor = &merging->cursors[i];
        if (!cursor->is_smallest || !tag_equal(listed_stored_tag(&cursor->current), listed_stored_tag(newest)))
            continue;
        if (cursor->current.is_confirmed)
            return true;
        listing_count++;
    }
    return PLANTED(PLANT_DROP_UNCONFIRMED) || (PLANTED(PLANT_DROP_LISTED) && listing_count == merging->cursor_count);
}

static bool is_fragment_of(const struct listed_key *listed, const struct listed_key *newest, unsigned k)
{
    return listed->has_content && tag_equal(listed_stored_tag(listed), listed_stored_tag(newest)) &&
           listed->value_digest == newest->value_digest && listed->value_bytes == newest->value_bytes &&
           listed->is_tombstone == newest->is_tombstone && slice_equal(listed->lineage, newest->lineage) &&
           listed->content.bytes == codec_fragment_bytes(listed->value_bytes, k);
}

/*
 * Decode the value of the newest tag into `merging->value`. That tag is at least T0, so rule R allows it if k members
 * have sent their fragments. False: they have not, the digest is wrong, or there is no memory.
 */
static bool decode_newest(struct merging *merging, const struct listed_key *newest)
{
    const struct config *config = &merging->coded->config;
    struct slice fragments[MEMBER_COUNT_MAX];
    struct slice pieces[MEMBER_COUNT_MAX];
    struct voters present = {0};
    for (unsigned i = 0; i < merging->cursor_count; i++) {
        const struct page_cursor *cursor = &merging->cursors[i];
        const struct slice content = cursor->current.content;
        if (!cursor->is_smallest || !is_fragment_of(&cursor->current, newest, config->code.k))
            continue;
        fragments[cursor->page->member_index] = (struct slice){content.at, content.bytes, cursor->page->page.owner};
        voters_add(&present, cursor->page->member_index);
    }
    if (voters_count(present) < config->code.k || (config->kind >= POOL_DECIDED) != (newest->lineage.bytes > 0) ||
        codec_decode(merging->coded->codec, fragments, present, newest->value_bytes, pieces) != AREG_OK)
        return false;
    struct bytes_writer value = bytes_writer_on(merging->value, sizeof merging->value);
    for (unsigned i = 0; i < config->code.k; i++) {
        bytes_put_raw(&value, pieces[i].at, pieces[i].bytes);
        slice_unref(&pieces[i]);
    }
    return checksum_value(slice_borrow(merging->value, value.used_bytes)) == newest->value_digest;
}

/* Take the smallest key off all pages that list it. Returns the bytes of its fragments from other hosts. */
static uint32_t pass_smallest(struct merging *merging)
{
    uint32_t bytes = 0;
    for (unsigned i = 0; i < merging->cursor_count; i++) {
        struct page_cursor *cursor = &merging->cursors[i];
        if (!cursor->is_smallest)
            continue;
        if (!voters_has(merging->near, cursor->page->member_index))
            bytes += (uint32_t)cursor->current.content.bytes;
        advance(cursor);
    }
    return bytes;
}

static bool some_page_is_used_up(const struct page_cursor *cursors, unsigned cursor_count)
{
    for (unsigned i = 0; i < cursor_count; i++)
        if (cursors[i].page->has_more && !cursors[i].has_current)
            return true;
    return false;
}

/* Whether enough members of its configuration list this cursor's entry. Pages show no handoffs. */
static bool is_complete(const struct merging *merging, const struct page_cursor *of)
{
    const struct code code = of->page->code;
    /* The replicas of LDR list nothing. They have each value that a directory lists. */
    struct voters holders = voters_minus(voters_all(code.n), code_deciders(code));
    for (unsigned i = 0; i < merging->cursor_count; i++) {
        const struct page_cursor *cursor = &merging->cursors[i];
        if (cursor->is_smallest && cursor->page->config_index == of->page->config_index &&
            tag_equal(listed_stored_tag(&cursor->current), listed_stored_tag(&of->current)))
            voters_add(&holders, cursor->page->member_index);
    }
    static const struct handoffs none;
    const struct voters whole = of->current.is_tombstone ? holders : (struct voters){0};
    return code_is_quorum(code, QUORUM_WRITE, holders) &&
           (handoffs_uncovered(&none, code, holders, whole).bits == 0 || PLANTED(PLANT_LIST_TRUSTS_QUORUM));
}

/* Whether the cursor has the newest entry, or the same value in another configuration. */
static bool agrees(const struct page_cursor *cursor, const struct page_cursor *newest)
{
    const struct listed_key *a = &cursor->current;
    const struct listed_key *b = &newest->current;
    if (cursor->page->config_index == newest->page->config_index)
        return tag_equal(listed_stored_tag(a), listed_stored_tag(b));
    return tag_equal(a->tag, b->tag) && a->is_tombstone == b->is_tombstone && a->is_intent == b->is_intent &&
           slice_equal(a->summary, b->summary);
}

/* Whether the newest entry is complete, so that no later read finds an older one. */
static bool is_sure(const struct merging *merging)
{
    bool has_proof = false;
    for (unsigned i = 0; i < merging->cursor_count; i++) {
        const struct page_cursor *cursor = &merging->cursors[i];
        if (cursor->is_smallest && tag_is_zero(cursor->current.tag)) /* a corrupt record */
            return false;
        has_proof = has_proof || (cursor->is_smallest && agrees(cursor, merging->newest) &&
                                  (cursor->current.is_confirmed || is_complete(merging, cursor)));
    }
    return has_proof || (merging->objects ? PLANTED(PLANT_LIST_TRUSTS_NEWEST) : PLANTED(PLANT_LIST_WITHOUT_READS));
}

/* Only a read can tell what such a key holds. */
static void mark_doubt(struct merging *merging, struct listed_key *newest)
{
    if (!merging->marks_doubts || is_sure(merging))
        return;
    merging->doubt_count++;
    *newest = (struct listed_key){.key = newest->key, .tag = newest->tag, .stored_tag = {0, 1}, .is_intent = true};
}

/* Whether some page has left out the rest of the smallest key's directory. */
static bool has_witness(const struct merging *merging, struct slice directory)
{
    for (unsigned i = 0; i < merging->cursor_count && directory.bytes > 0; i++)
        if (merging->cursors[i].is_smallest && summary_decode(merging->cursors[i].current.summary).is_visible)
            return true;
    return false;
}

/* Take the smallest key off all pages, and with a visible entry its directory. False: the pages end here. */
static bool pass_object(struct merging *merging, const struct listed_key *merged)
{
    const struct list_keys *asked = merging->objects;
    struct slice directory = directory_of(merged->key, asked->prefix.bytes, asked->delimiter);
    directory.bytes = directory.bytes > KEY_SORT_PREFIX_BYTES ? 0 : directory.bytes;
    const bool is_left = has_witness(merging, directory);
    pass_smallest(merging);
    if (is_left && !summary_decode(merged->summary).is_visible)
        return PLANTED(PLANT_LIST_TRUSTS_WITNESS);
    for (unsigned i = 0; i < merging->cursor_count && is_left; i++)
        while (merging->cursors[i].has_current && key_has_prefix(merging->cursors[i].current.key, directory))
            advance(&merging->cursors[i]);
    return true;
}

static enum areg_error merge(struct merging *merging, struct client_done *outcome)
{
    struct buffer *room = buffer_create(KEY_PAGE_BYTES_MAX);
    if (!room)
        return AREG_ENOMEM;
    struct bytes_writer page = bytes_writer_on(buffer_at(room), KEY_PAGE_BYTES_MAX);
    uint32_t count = 0;
    struct slice last = {0};
    bool is_cut = false;
    while (!is_cut && !some_page_is_used_up(merging->cursors, merging->cursor_count)) {
        const int smallest = smallest_of(merging->cursors, merging->cursor_count);
        if (smallest < 0)
            break;
        struct listed_key merged = newest_of(merging, &merging->cursors[smallest]);
        mark_doubt(merging, &merged);
        const bool is_shown = (merging->shows_deleted || !merged.is_tombstone) &&
                              key_is_in_parts(merged.key, merging->parts) && !is_dropped(merging, &merged);
        merged.has_content = merged.has_content && is_shown && merging->coded && decode_newest(merging, &merged);
        merged.content = slice_borrow(merging->value, merged.has_content ? merged.value_bytes : 0);
        if (is_shown && (count == merging->key_count_max || !key_page_put(&page, &merged))) {
            is_cut = true;
            break;
        }
        count += is_shown;
        last = merged.key;
        if (merging->objects)
            is_cut = !pass_object(merging, &merged);
        else
            outcome->value_bytes += pass_smallest(merging);
    }
    outcome->has_more = is_cut || some_page_is_used_up(merging->cursors, merging->cursor_count);
    outcome->page = slice_of(room, 0, page.used_bytes);
    outcome->more_after = slice_copy(last);
    if (outcome->has_more && !outcome->more_after.owner) {
        slice_unref(&outcome->page);
        return AREG_ENOMEM;
    }
    return AREG_OK;
}

enum areg_error listing_submit(struct operation *operation, const struct client_op *op)
{
    operation->list.pages = NULL;
    operation->list.page_count = 0;
    operation->list.shows_deleted = op->list.lists_deleted || op->move.source.bytes > 0;
    operation->list.keys =
        (struct list_keys){.prefix = operation->key,
                           .after = slice_copy(op->list.after),
                           .key_count_max = op->list.key_count_max,
                           .wants_sizes = op->list.lists_deleted || op->is_of_object,
                           .parts = op->list.parts,
                           .wants_summaries = op->move.source.bytes == 0, /* They come with the confirmations. */
                           .delimiter = slice_borrow(operation->list.delimiter, op->list.delimiter.bytes)};
    operation->list.hears_all = op->list.hears_all;
    operation->list.has_missed = false;
    if (op->list.delimiter.bytes > 0)
        memcpy(operation->list.delimiter, op->list.delimiter.at, op->list.delimiter.bytes);
    return op->list.after.bytes == 0 || operation->list.keys.after.owner ? AREG_OK : AREG_ENOMEM;
}

enum areg_error listing_keep(struct operation *operation)
{
    struct ask *ask = &operation->ask;
    const unsigned more_count = voters_count(ask->replied);
    if (more_count == 0)
        return AREG_OK;
    struct listing_page *grown =
        realloc(operation->list.pages, (operation->list.page_count + more_count) * sizeof *operation->list.pages);
    if (!grown)
        return AREG_ENOMEM;
    operation->list.pages = grown;
    operation->list.has_missed |= voters_minus(code_deciders(ask->config->code), ask->replied).bits != 0;
    for (unsigned i = 0; i < ask->config->member_count; i++)
        if (voters_has(ask->replied, i))
            operation->list.pages[operation->list.page_count++] =
                (struct listing_page){.page = slice_ref(ask->pages[i]),
                                      .has_more = voters_has(ask->more, i),
                                      .code = ask->config->code,
                                      .config_index = ask->config->index,
                                      .member_index = i};
    return AREG_OK;
}

static enum areg_error merge_pages(struct merging *merging, const struct listing_page *pages, unsigned page_count,
                                   struct client_done *outcome)
{
    /* Mostly few, but there may be one page for each member of each configuration that was asked. */
    merging->cursors = calloc(page_count + 1, sizeof *merging->cursors);
    merging->cursor_count = page_count;
    if (!merging->cursors)
        return AREG_ENOMEM;
    for (unsigned i = 0; i < page_count; i++) {
        merging->cursors[i].reader = bytes_reader_on(pages[i].page.at, pages[i].page.bytes);
        merging->cursors[i].page = &pages[i];
        advance(&merging->cursors[i]);
    }
    const enum areg_error error = merge(merging, outcome);
    free(merging->cursors);
    return error;
}

enum areg_error listing_merge(const struct listing_page *pages, unsigned page_count, bool shows_deleted,
                              uint32_t key_count_max, struct client_done *outcome)
{
    struct merging merging = {.shows_deleted = shows_deleted, .key_count_max = key_count_max};
    return merge_pages(&merging, pages, page_count, outcome);
}

void listing_drop_pages(struct operation *operation)
{
    for (unsigned i = 0; i < operation->list.page_count; i++)
        slice_unref(&operation->list.pages[i].page);
    free(operation->list.pages);
    operation->list.pages = NULL;
    operation->list.page_count = 0;
}

enum areg_error listing_merge_for_application(struct operation *operation, bool *must_ask_all)
{
    struct client_done *outcome = &operation->outcome;
    struct merging merging = {.shows_deleted = operation->list.shows_deleted,
                              .key_count_max = operation->list.keys.key_count_max,
                              .objects = outcome->is_of_object ? &operation->list.keys : NULL,
                              .marks_doubts = true};
    const enum areg_error error = merge_pages(&merging, operation->list.pages, operation->list.page_count, outcome);
    *must_ask_all =
        !error && merging.doubt_count > DOUBT_COUNT_MAX && operation->list.has_missed && !operation->list.hears_all;
    if (*must_ask_all) {
        slice_unref(&outcome->page);
        slice_unref(&outcome->more_after);
        listing_drop_pages(operation);
        operation->list.hears_all = true;
    }
    return error;
}

enum areg_error listing_merge_parts(struct operation *operation, unsigned page_count)
{
    const struct list_keys *asked = &operation->list.keys;
    /* A page with a gap may lack the newest tag of any register. */
    const bool has_votes = !operation->ask.has_gap && !operation->ask.is_excusing;
    struct merging merging = {.shows_deleted = true,
                              .key_count_max = asked->key_count_max,
                              .parts = asked->parts,
                              .floor = has_votes && !operation->has_order ? config_floor(&operation->target->config)
                                                                          : TAG_ZERO,
                              .coded = asked->wants_values && has_votes ? operation->source : NULL,
                              .near = operation->list.near};
    return merge_pages(&merging, operation->list.pages, page_count, &operation->outcome);
}
