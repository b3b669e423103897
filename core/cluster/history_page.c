#include "core/cluster/history_page.h"

void history_entry_put(struct bytes_writer *writer, struct history_entry entry)
{
    bytes_put_u32(writer, entry.index);
    bytes_put_text(writer, entry.descriptor.at, entry.descriptor.bytes);
}

bool history_entry_get(struct bytes_reader *reader, struct history_entry *entry)
{
    entry->index = bytes_get_u32(reader);
    entry->descriptor = bytes_get_text(reader);
    return !reader->failed && entry->index > 0 && entry->descriptor.bytes <= CONFIG_ENCODED_BYTES_MAX;
}

enum areg_error history_page_decode(struct slice encoded, struct history_page *page)
{
    struct bytes_reader reader = bytes_reader_on(encoded.at, encoded.bytes);
    for (page->count = 0; reader.left_bytes > 0; page->count++) {
        struct history_entry *entry = &page->entries[page->count];
        if (page->count == HISTORY_COUNT_MAX || !history_entry_get(&reader, entry) ||
            (page->count > 0 && entry->index >= entry[-1].index))
            return AREG_EINVAL;
    }
    return AREG_OK;
}

bool history_trail_follow(struct history_trail *trail, struct history_entry entry)
{
    struct config config;
    if (entry.index != trail->index || config_decode(entry.descriptor, &config) != AREG_OK ||
        !config_id_equal(config.id, trail->id) || config.index != trail->index || config.shard != trail->shard ||
        !config_id_equal(config.cluster, trail->cluster))
        return false;
    trail->index--;
    trail->id = config.parent;
    return true;
}
