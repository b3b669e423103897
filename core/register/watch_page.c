#include "core/register/watch_page.h"

#include "core/register/key.h"

enum { FLAG_TOMBSTONE = 1, FLAG_CONFIRMED = 2, FLAG_FINAL = 4, FLAG_GAP = 8, FLAGS_ALL = 15 };

bool watch_page_put(struct bytes_writer *writer, const struct watch_hint *hint)
{
    struct bytes_writer page = *writer;
    bytes_put_u8(&page, (uint8_t)hint->kind);
    bytes_put_u8(&page,
                 (uint8_t)((hint->is_tombstone ? FLAG_TOMBSTONE : 0) | (hint->is_confirmed ? FLAG_CONFIRMED : 0) |
                           (hint->is_final ? FLAG_FINAL : 0) | (hint->has_gap ? FLAG_GAP : 0)));
    bytes_put_u32(&page, hint->shard);
    bytes_put_raw(&page, hint->config.bytes, sizeof hint->config.bytes);
    bytes_put_u32(&page, hint->config_index);
    if (hint->kind == WATCH_HINT_KEY) {
        bytes_put_text(&page, hint->key.at, hint->key.bytes);
        bytes_put_u64(&page, hint->tag.z);
        bytes_put_u64(&page, hint->tag.w);
    } else if (hint->kind == WATCH_HINT_LINK) {
        bytes_put_u8(&page, (uint8_t)hint->next.status);
        bytes_put_text(&page, hint->next.descriptor.at, hint->next.descriptor.bytes);
    }
    if (!page.failed)
        *writer = page;
    return !page.failed;
}

static bool get_body(struct bytes_reader *reader, struct watch_hint *hint)
{
    if (hint->kind == WATCH_HINT_KEY) {
        hint->key = bytes_get_text(reader);
        hint->tag.z = bytes_get_u64(reader);
        hint->tag.w = bytes_get_u64(reader);
        return key_is_valid(hint->key);
    }
    if (hint->kind != WATCH_HINT_LINK)
        return true;
    const uint8_t status = bytes_get_u8(reader);
    hint->next.status = status == LINK_PENDING ? LINK_PENDING : LINK_FINALIZED;
    hint->next.descriptor = bytes_get_text(reader);
    return status == hint->next.status && hint->next.descriptor.bytes > 0 &&
           hint->next.descriptor.bytes <= CONFIG_ENCODED_BYTES_MAX;
}

enum areg_error watch_page_get(struct bytes_reader *reader, struct watch_hint *hint)
{
    if (reader->failed)
        return AREG_EINVAL;
    if (reader->left_bytes == 0)
        return AREG_ENOTFOUND;
    const uint8_t kind = bytes_get_u8(reader);
    const uint8_t flags = bytes_get_u8(reader);
    if (kind < WATCH_HINT_KEY || kind > WATCH_HINT_LISTED || flags > FLAGS_ALL)
        return AREG_EINVAL;
    *hint = (struct watch_hint){.kind = (enum watch_hint_kind)kind,
                                .shard = bytes_get_u32(reader),
                                .is_tombstone = flags & FLAG_TOMBSTONE,
                                .is_confirmed = flags & FLAG_CONFIRMED,
                                .is_final = flags & FLAG_FINAL,
                                .has_gap = flags & FLAG_GAP};
    bytes_get_raw(reader, hint->config.bytes, sizeof hint->config.bytes);
    hint->config_index = bytes_get_u32(reader);
    return get_body(reader, hint) && !reader->failed ? AREG_OK : AREG_EINVAL;
}
