/*
 * Each entry is a value of its own in the store, so that a FINALIZE writes little. The names form a ring: an entry
 * replaces the one that is HISTORY_COUNT_MAX changes older.
 */
#include "server/dap/history.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/cluster/history_page.h"
#include "server/dap/config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { NAME_BYTES = 32 };

static const char *name_of(uint32_t shard, uint32_t index, char name[NAME_BYTES])
{
    snprintf(name, NAME_BYTES, "history.%" PRIu32 ".%" PRIu32, shard, index % HISTORY_COUNT_MAX);
    return name;
}

/* The entry in the place of `index`, lent by the store. Its index is 0 if there is no intact one. */
static enum areg_error find(struct store_txn *txn, uint32_t shard, uint32_t index, struct history_entry *entry)
{
    char name[NAME_BYTES];
    struct slice value;
    *entry = (struct history_entry){0};
    const enum areg_error error = store_meta_get(txn, name_of(shard, index, name), &value);
    if (error)
        return error == AREG_ENOTFOUND || error == AREG_ECORRUPT ? AREG_OK : error;
    struct bytes_reader reader = bytes_reader_on(value.at, value.bytes);
    if (!history_entry_get(&reader, entry) || entry->index % HISTORY_COUNT_MAX != index % HISTORY_COUNT_MAX)
        *entry = (struct history_entry){0};
    return AREG_OK;
}

/* Store the entry, unless it is there already, or a later one has its place. Its descriptor may be lent by `txn`. */
static enum areg_error keep(struct store_txn *txn, uint32_t shard, struct history_entry entry)
{
    struct history_entry kept;
    const enum areg_error error = find(txn, shard, entry.index, &kept);
    if (error || kept.index > entry.index || slice_equal(kept.descriptor, entry.descriptor))
        return error;
    char name[NAME_BYTES];
    uint8_t value[HISTORY_ENTRY_HEAD_BYTES + CONFIG_ENCODED_BYTES_MAX];
    struct bytes_writer writer = bytes_writer_on(value, sizeof value);
    history_entry_put(&writer, entry);
    CHECK(!writer.failed);
    return store_meta_put(txn, name_of(shard, entry.index, name), slice_borrow(value, writer.used_bytes));
}

enum areg_error history_keep_final(struct store_txn *txn, uint32_t shard)
{
    struct link final;
    struct config config;
    const enum areg_error error = config_final_get(txn, shard, &final);
    if (error || config_decode(final.descriptor, &config) != AREG_OK || config.index == 0 ||
        !store_has_room(txn, final.descriptor.bytes))
        return error;
    return keep(txn, shard, (struct history_entry){config.index, final.descriptor});
}

enum areg_error history_delete(struct store_txn *txn, uint32_t shard)
{
    char prefix[NAME_BYTES];
    char name[META_NAME_BYTES_MAX] = "";
    enum areg_error error = AREG_OK;
    snprintf(prefix, sizeof prefix, "history.%" PRIu32 ".", shard);
    while (error == AREG_OK && (error = store_meta_next(txn, prefix, name)) == AREG_OK)
        error = store_meta_delete(txn, name);
    return error == AREG_ENOTFOUND ? AREG_OK : error;
}

/* ---------------------------------------------------------------- reading */

static int compare_newest_first(const void *a, const void *b)
{
    const struct history_entry *first = a;
    const struct history_entry *second = b;
    return u64_compare(second->index, first->index);
}

/* Leave out the descriptors that are not wanted, or do not fit. Returns the size of the encoded page. */
static size_t trim(struct history_page *page, uint32_t index_max)
{
    size_t page_bytes = (size_t)page->count * HISTORY_ENTRY_HEAD_BYTES;
    for (unsigned i = 0; i < page->count; i++) {
        struct history_entry *entry = &page->entries[i];
        if (entry->index > index_max || page_bytes + entry->descriptor.bytes > HISTORY_PAGE_BYTES_MAX)
            entry->descriptor = (struct slice){0};
        page_bytes += entry->descriptor.bytes;
    }
    return page_bytes;
}

enum areg_error history_answer_read(struct store_txn *txn, const struct request *request, struct reply *reply)
{
    struct history_page page = {0};
    for (uint32_t place = 0; place < HISTORY_COUNT_MAX; place++) {
        const enum areg_error error = find(txn, request->shard, place, &page.entries[page.count]);
        if (error)
            return error;
        page.count += page.entries[page.count].index > 0;
    }
    if (page.count == 0)
        return AREG_OK;
    qsort(page.entries, page.count, sizeof page.entries[0], compare_newest_first);
    const size_t page_bytes = trim(&page, request->read_history.index_max);
    struct buffer *room = buffer_create(page_bytes);
    if (!room)
        return AREG_ENOMEM;
    struct bytes_writer writer = bytes_writer_on(buffer_at(room), page_bytes);
    for (unsigned i = 0; i < page.count; i++)
        history_entry_put(&writer, page.entries[i]);
    CHECK(!writer.failed && writer.used_bytes == page_bytes);
    reply->payload = slice_of(room, 0, page_bytes);
    return AREG_OK;
}

/* ---------------------------------------------------------------- writing */

static bool is_chain(const struct history_page *page, struct config_id cluster, const struct request *request)
{
    if (page->count == 0)
        return false;
    struct history_trail trail = {cluster, request->shard, page->entries[0].index, request->config};
    for (unsigned i = 0; i < page->count; i++)
        if (!history_trail_follow(&trail, page->entries[i]))
            return false;
    return true;
}

enum areg_error history_answer_write(struct store_txn *txn, struct config_id cluster, const struct request *request,
                                     struct reply *reply)
{
    struct history_page page;
    enum areg_error error = AREG_OK;
    if (history_page_decode(request->payload, &page) != AREG_OK || !is_chain(&page, cluster, request))
        reply->status = REPLY_INVALID;
    else if (!store_has_room(txn, request->payload.bytes))
        reply->status = REPLY_FULL;
    for (unsigned i = 0; reply->status == REPLY_OK && i < page.count && !error; i++)
        error = keep(txn, request->shard, page.entries[i]);
    return error;
}
