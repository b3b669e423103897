/*
 * Pages of a shard's history. An accepted page is, put together again, the same bytes, and a trail accepts only the
 * descriptor that it names.
 */
#include "core/cluster/history_page.h"

#include "core/base/check.h"
#include "core/base/digest.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>

static void follow(const struct history_page *page)
{
    struct config first;
    if (page->count == 0 || config_decode(page->entries[0].descriptor, &first) != AREG_OK)
        return;
    struct history_trail trail = {first.cluster, first.shard, first.index, first.id};
    for (unsigned i = 0; i < page->count; i++) {
        const struct history_trail before = trail;
        struct config_id id;
        digest_of(page->entries[i].descriptor, id.bytes);
        if (history_trail_follow(&trail, page->entries[i]))
            CHECK(config_id_equal(id, before.id) && trail.index == page->entries[i].index - 1);
        else
            CHECK(config_id_equal(trail.id, before.id) && trail.index == before.index);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    struct history_page page;
    if (history_page_decode(slice_borrow(at, bytes), &page) != AREG_OK)
        return 0;
    uint8_t *again = malloc(bytes + 1);
    CHECK(again != NULL);
    struct bytes_writer writer = bytes_writer_on(again, bytes);
    for (unsigned i = 0; i < page.count; i++) {
        CHECK(page.entries[i].index > 0 && (i == 0 || page.entries[i].index < page.entries[i - 1].index));
        history_entry_put(&writer, page.entries[i]);
    }
    CHECK(!writer.failed && slice_equal(slice_borrow(again, writer.used_bytes), slice_borrow(at, bytes)));
    free(again);
    follow(&page);
    return 0;
}
