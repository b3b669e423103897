/*
 * Merges the pages of keys from a quorum of members. Each page is sorted and complete up to its last key. So the merged
 * list is complete up to the smallest last key among the members that have more keys.
 */
#include "client/engine/engine.h"
#include "core/check.h"
#include "core/key.h"

#include <stdlib.h>

struct page_cursor {
    struct bytes_reader reader;
    struct listed_key current;
    struct key_sort_form form; /* of the current key */
    uint32_t config_index;
    bool has_current;
    bool has_more; /* the member has keys after its page */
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
        cursor->config_index != other_config_index)
        return cursor->config_index > other_config_index;
    const int order = tag_compare(listed->stored_tag, other->stored_tag);
    return order != 0 ? order > 0 : tag_compare(listed->tag, other->tag) > 0;
}

/* Take the smallest key off all pages that list it, with the newest of their tags. */
static struct listed_key take(struct page_cursor *cursors, unsigned cursor_count, int smallest, bool *has_corrupt)
{
    struct listed_key merged = cursors[smallest].current;
    uint32_t config_index = cursors[smallest].config_index;
    const struct key_sort_form form = cursors[smallest].form;
    for (unsigned i = 0; i < cursor_count; i++) {
        if (!cursors[i].has_current || slice_compare(slice_borrow(form.at, form.bytes),
                                                     slice_borrow(cursors[i].form.at, cursors[i].form.bytes)) != 0)
            continue;
        if (is_newer(&cursors[i], &merged, config_index)) {
            merged = cursors[i].current;
            config_index = cursors[i].config_index;
        }
        *has_corrupt |= tag_is_zero(cursors[i].current.tag);
        advance(&cursors[i]);
    }
    return merged;
}

static bool some_page_is_used_up(const struct page_cursor *cursors, unsigned cursor_count)
{
    for (unsigned i = 0; i < cursor_count; i++)
        if (cursors[i].has_more && !cursors[i].has_current)
            return true;
    return false;
}

static enum areg_error merge(struct page_cursor *cursors, unsigned cursor_count, bool shows_deleted,
                             uint32_t key_count_max, struct client_done *outcome)
{
    struct buffer *room = buffer_create(KEY_PAGE_BYTES_MAX);
    if (!room)
        return AREG_ENOMEM;
    struct bytes_writer page = bytes_writer_on(buffer_at(room), KEY_PAGE_BYTES_MAX);
    uint32_t count = 0;
    struct slice last = {0};
    bool is_cut = false;
    while (!some_page_is_used_up(cursors, cursor_count)) {
        const int smallest = smallest_of(cursors, cursor_count);
        if (smallest < 0)
            break;
        bool has_corrupt = false;
        struct listed_key merged = take(cursors, cursor_count, smallest, &has_corrupt);
        if (has_corrupt && shows_deleted) /* That record may have had the newest tag. */
            merged = (struct listed_key){.key = merged.key};
        const bool is_shown = shows_deleted || !merged.is_tombstone;
        if (is_shown && (count == key_count_max || !key_page_put(&page, &merged))) {
            is_cut = true;
            break;
        }
        count += is_shown;
        last = merged.key;
    }
    outcome->has_more = is_cut || some_page_is_used_up(cursors, cursor_count);
    outcome->page = slice_of(room, 0, page.used_bytes);
    outcome->more_after = slice_copy(last);
    if (outcome->has_more && !outcome->more_after.owner) {
        slice_unref(&outcome->page);
        return AREG_ENOMEM;
    }
    return AREG_OK;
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
    for (unsigned i = 0; i < ask->config->member_count; i++)
        if (voters_has(ask->replied, i))
            operation->list.pages[operation->list.page_count++] =
                (struct listing_page){.page = slice_ref(ask->pages[i]),
                                      .has_more = voters_has(ask->more, i),
                                      .config_index = ask->config->index};
    return AREG_OK;
}

enum areg_error listing_merge(const struct listing_page *pages, unsigned page_count, bool shows_deleted,
                              uint32_t key_count_max, struct client_done *outcome)
{
    /* Mostly few, but there may be one page for each member of each configuration that was asked. */
    struct page_cursor *cursors = calloc(page_count + 1, sizeof *cursors);
    if (!cursors)
        return AREG_ENOMEM;
    for (unsigned i = 0; i < page_count; i++) {
        cursors[i].reader = bytes_reader_on(pages[i].page.at, pages[i].page.bytes);
        cursors[i].has_more = pages[i].has_more;
        cursors[i].config_index = pages[i].config_index;
        advance(&cursors[i]);
    }
    const enum areg_error error = merge(cursors, page_count, shows_deleted, key_count_max, outcome);
    free(cursors);
    return error;
}
