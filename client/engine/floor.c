/*
 * Chooses the floor of a new configuration (docs/internals/protocol.md, "Compaction"). Any floor is safe that is not
 * below its predecessor's: the choice only decides which tombstones can be dropped.
 */
#include "client/engine/reconfiguration.h"

#include "core/floor.h"
#include "core/minmax.h"

/* A restore may have taken back this many changes, whose tokens must stay below the new ones. */
enum { FORCED_STEP_COUNT = 1 << 12 };
/* Writers can choose their versions. One key must not use up the ballots of all others, nor make tokens inexact in
 * JSON. */
#define TOMBSTONE_Z_MAX (UINT64_C(1) << 52)

/* A change that moves data is not held up. */
bool floor_needs_scan(const struct reconfiguration *reconfiguration)
{
    const struct config *current = &reconfiguration->current->config;
    const struct config *wanted = &reconfiguration->wanted;
    bool is_due = wanted->is_transactional && !reconfiguration->is_rescue && !reconfiguration->is_scanned &&
                  code_equal(current->code, wanted->code);
    for (unsigned i = 0; i < wanted->member_count && is_due; i++)
        is_due = host_id_equal(&current->members[i].id, &wanted->members[i].id);
    return is_due;
}

void floor_keep_scanned(struct operation *operation)
{
    struct reconfiguration *reconfiguration = operation->reconfiguration;
    const struct ask *ask = &operation->ask;
    struct listing_page pages[MEMBER_COUNT_MAX];
    unsigned page_count = 0;
    struct client_done merged = {0};
    for (unsigned i = 0; i < ask->config->member_count && ask->state == ASK_DONE; i++)
        if (voters_has(ask->replied, i))
            pages[page_count++] = (struct listing_page){.page = ask->pages[i], .has_more = voters_has(ask->more, i)};
    reconfiguration->is_scanned = true;
    if (listing_merge(pages, page_count, true, KEY_PAGE_COUNT_MAX, &merged) != AREG_OK)
        return;
    struct bytes_reader reader = bytes_reader_on(merged.page.at, merged.page.bytes);
    struct listed_key listed;
    while (key_page_get(&reader, &listed) == AREG_OK)
        if (listed.is_tombstone && listed.tag.z < TOMBSTONE_Z_MAX)
            reconfiguration->tombstone_z = u64_max(reconfiguration->tombstone_z, listed.tag.z);
    slice_unref(&merged.page);
    slice_unref(&reconfiguration->scanned.after);
    reconfiguration->scanned.after = merged.more_after;
    reconfiguration->is_scanned = !merged.has_more;
}

uint64_t floor_choose(const struct reconfiguration *reconfiguration)
{
    if (!reconfiguration->wanted.is_transactional)
        return 0;
    const uint64_t largest = u64_max(reconfiguration->current->config.floor_z, reconfiguration->tombstone_z);
    const uint64_t step_count = reconfiguration->order.is_forced ? FORCED_STEP_COUNT : 1;
    return u64_min((largest / FLOOR_STEP_Z + step_count) * FLOOR_STEP_Z, TAG_Z_MAX / 2);
}
