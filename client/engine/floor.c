/*
 * Chooses the floor of a new configuration (docs/internals/protocol.md, "Compaction"). Any floor is safe that is not
 * below its predecessor's: the choice only decides which tombstones can be dropped.
 */
#include "client/engine/floor.h"

#include "client/engine/listing.h"
#include "client/engine/reconfiguration.h"
#include "core/base/minmax.h"
#include "core/cluster/floor.h"
#include "core/register/journal_key.h"

/*
 * The most that a change follows a tombstone, far below the gap of an import. A wrong base or a write over a lost
 * register makes one key leap further, and must not take along the tokens of all others. A forced rescue leaps this
 * far, because a restore may have taken back changes.
 */
#define LEAP_Z (UINT64_C(1) << 36)
/* So many tombstones beyond that are followed nevertheless, or they could fill the hosts. */
enum { FAR_COUNT_MIN = 16 };
/* For these, the marks of an import, and plain pools, which have no tokens yet: tokens must stay exact in JSON. */
#define EXACT_Z_MAX (UINT64_C(1) << 52)

/* A change that moves data is not held up. */
bool floor_needs_scan(const struct reconfiguration *reconfiguration)
{
    const struct config *current = &reconfiguration->current->config;
    const struct config *wanted = &reconfiguration->wanted;
    bool is_due = wanted->kind >= POOL_TRANSACTIONAL && !reconfiguration->is_rescue && !reconfiguration->is_scanned &&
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
    const uint64_t reach_z = ask->config->kind >= POOL_DECIDED ? ask->config->floor_z + LEAP_Z : EXACT_Z_MAX;
    while (key_page_get(&reader, &listed) == AREG_OK) {
        if (!listed.is_tombstone || listed.tag.z >= EXACT_Z_MAX)
            continue;
        const bool is_far = listed.tag.z >= reach_z && !journal_owns(listed.key);
        uint64_t *largest_z = is_far ? &reconfiguration->far_z : &reconfiguration->tombstone_z;
        *largest_z = u64_max(*largest_z, listed.tag.z);
        reconfiguration->far_count += is_far;
    }
    if (reconfiguration->far_count >= FAR_COUNT_MIN)
        reconfiguration->tombstone_z = u64_max(reconfiguration->tombstone_z, reconfiguration->far_z);
    slice_unref(&merged.page);
    slice_unref(&reconfiguration->scanned.after);
    reconfiguration->scanned.after = merged.more_after;
    reconfiguration->is_scanned = !merged.has_more;
}

uint64_t floor_choose(const struct reconfiguration *reconfiguration)
{
    if (reconfiguration->wanted.kind < POOL_TRANSACTIONAL)
        return 0;
    uint64_t largest = u64_max(reconfiguration->current->config.floor_z, reconfiguration->tombstone_z);
    /* A crash may have lifted a key to a ceiling, and the rescue may lose that key's last write. */
    if (reconfiguration->order.is_forced)
        largest = u64_max(largest, reconfiguration->current->ceiling_z);
    if (reconfiguration->earlier)
        largest = u64_max(largest, reconfiguration->earlier->ceiling_z);
    const uint64_t above = largest + (reconfiguration->order.is_forced ? LEAP_Z : FLOOR_STEP_Z);
    return u64_min(u64_max(above - above % FLOOR_STEP_Z, FLOOR_Z_MIN), TAG_Z_MAX / 2);
}

struct known_floor client_known_floor(const struct client *client, const struct pool *pool)
{
    struct known_floor known = {0};
    for (uint32_t i = 0; i < pool->shard_count; i++) {
        const struct view *view = sequence_known(client, pool->shard_first + i);
        known.is_transactional |= view && view->config.kind >= POOL_TRANSACTIONAL;
        known.z = u64_max(known.z, view ? u64_max(view->config.floor_z, view->ceiling_z) : 0);
    }
    return known;
}
