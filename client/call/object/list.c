/*
 * Lists objects or uploads from their summaries. Hosts skip most of a directory, but this file does not rely on that.
 */
#include "client/call/object/object.h"

#include <stdlib.h>

enum {
    BATCH_COUNT = 256,
    SHORT_COUNT_MAX = 16 * KEY_PAGE_COUNT_MAX, /* up to this limit, a listing asks for shorter pages */
};

/** A key that begins with the kind's first byte. */
struct listing_key {
    size_t bytes;
    uint8_t at[AREG_KEY_BYTES_MAX + 1];
};

struct lister {
    struct listing_key prefix;
    struct listing_key start;
    struct listing_key directory; /* the last one that was shown */
    bool is_after;
    size_t delimiter_bytes;
    uint8_t delimiter[AREG_DELIMITER_BYTES_MAX];
    uint64_t left_count;
    struct areg_object_info batch[BATCH_COUNT];
};

static struct slice slice_of_key(const struct listing_key *key)
{
    return slice_borrow(key->at, key->bytes);
}

static struct slice directory_at(const struct lister *lister, struct slice key)
{
    return directory_of(key, lister->prefix.bytes, slice_borrow(lister->delimiter, lister->delimiter_bytes));
}

static void add_entry(struct machine *machine, const struct listed_key *listed, struct slice shown, bool is_prefix)
{
    struct lister *lister = machine->object->own;
    const struct summary summary = summary_decode(listed->summary);
    struct areg_object_info *info = &lister->batch[machine->result.count++];
    *info = (struct areg_object_info){.name = shown.at + 1, .name_bytes = shown.bytes - 1, .is_prefix = is_prefix};
    lister->left_count--;
    if (is_prefix) {
        memcpy(lister->directory.at, shown.at, lister->directory.bytes = shown.bytes);
        return;
    }
    info->id = summary.id;
    info->bytes = summary.bytes;
    info->time_ms = summary.time_ms;
    info->label_bytes = object_open_label(machine, listed->key, summary.label, info->label);
}

static void take_head(struct machine *machine, const struct listed_key *head)
{
    const struct lister *lister = machine->object->own;
    struct object_place place;
    /* A lost name has no summary, and is shown so that it can be deleted. */
    const bool is_visible = head->summary.bytes == 0 || summary_decode(head->summary).is_visible;
    if (!is_visible || !object_key_parse(head->key, &place)) {
        key_merge_pop(machine);
        return;
    }
    const struct slice directory = directory_at(lister, head->key);
    const struct slice shown = directory.bytes > 0 ? directory : slice_borrow(head->key.at, 1 + place.name.bytes);
    const int order = slice_compare(shown, slice_of_key(&lister->start));
    if ((order > 0 || (order == 0 && !lister->is_after)) && !slice_equal(shown, slice_of_key(&lister->directory)))
        add_entry(machine, head, shown, directory.bytes > 0);
    uint8_t room[KEY_SORT_RAW_BYTES_MAX];
    const struct slice end = directory_end(directory, room);
    if (end.bytes > 0 && slice_compare(head->key, end) <= 0)
        key_merge_skip(machine, end);
    else
        key_merge_pop(machine);
}

static void after_batch(struct machine *machine, const struct machine_outcome *outcome)
{
    machine->result.count = 0;
    if (object_error(machine, outcome))
        object_end(machine, outcome->error);
    else
        key_merge_resume(machine);
}

static void make_batch(struct machine *machine)
{
    const struct lister *lister = machine->object->own;
    for (const struct listed_key *head;
         lister->left_count > 0 && machine->result.count < BATCH_COUNT && (head = key_merge_head(machine));)
        take_head(machine, head);
    if (lister->left_count == 0 || key_merge_has_ended(machine))
        object_end(machine, AREG_OK);
    else if (machine->result.count > 0)
        machine_pause(machine, after_batch);
    else
        key_merge_resume(machine);
}

void object_list_begin(struct machine *machine)
{
    const struct lister *lister = machine->object->own;
    uint8_t room[AREG_KEY_BYTES_MAX];
    const struct slice start = slice_of_key(&lister->start);
    key_merge_open(machine,
                   &(struct object_listing){.prefix = slice_of_key(&lister->prefix),
                                            .after = start.bytes > 1 ? scan_key_before(start, room) : (struct slice){0},
                                            .delimiter = slice_borrow(lister->delimiter, lister->delimiter_bytes),
                                            .deliver = make_batch});
}

static void set_key(struct listing_key *key, uint8_t first, const void *rest, size_t rest_bytes)
{
    key->at[0] = first;
    key->bytes = 1 + rest_bytes;
    if (rest_bytes > 0)
        memcpy(key->at + 1, rest, rest_bytes);
}

static bool is_text(const void *at, size_t bytes, size_t bytes_max)
{
    return bytes == 0 || (at && bytes <= bytes_max && !memchr(at, 0, bytes));
}

enum areg_error object_list_init(struct machine *machine, const struct areg_object_query *query)
{
    /* As in a scan, the last name and a zero byte start the next page. */
    const bool has_zero =
        query->start && query->start_bytes > 1 && !((const char *)query->start)[query->start_bytes - 1];
    const size_t start_bytes = query->start_bytes - has_zero;
    if (!is_text(query->prefix, query->prefix_bytes, AREG_NAME_BYTES_MAX) ||
        !is_text(query->start, start_bytes, AREG_NAME_BYTES_MAX))
        return object_fail(machine, AREG_EINVAL, "prefix and start can have up to 960 bytes, none of them zero");
    if (!is_text(query->delimiter, query->delimiter_bytes, AREG_DELIMITER_BYTES_MAX))
        return object_fail(machine, AREG_EINVAL, "a delimiter can have up to 32 bytes, none of them zero");
    if (query->flags & ~AREG_OBJECT_AFTER)
        return object_fail(machine, AREG_EINVAL, "an option needs a later release of the library");
    struct lister *lister = machine->object->own = calloc(1, sizeof *lister);
    if (!lister)
        return machine_detail(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
    const uint8_t first = machine->request.kind == AREG_CALL_OBJECT_LIST ? OBJECT_KEY_NAME : OBJECT_KEY_UPLOAD;
    set_key(&lister->prefix, first, query->prefix, query->prefix_bytes);
    set_key(&lister->start, first, query->start, start_bytes);
    if (query->delimiter_bytes > 0)
        memcpy(lister->delimiter, query->delimiter, query->delimiter_bytes);
    lister->delimiter_bytes = query->delimiter_bytes;
    lister->is_after = has_zero || (query->flags & AREG_OBJECT_AFTER);
    lister->left_count = query->limit ? query->limit : UINT64_MAX;
    machine->options.listing.key_count_max = query->limit <= SHORT_COUNT_MAX ? 2 * (uint32_t)query->limit : 0;
    machine->result.object = lister->batch;
    return AREG_OK;
}
