#include "sim/disaster/untracked.h"

#include "core/register/lineage.h"
#include "sim/inside.h"

#include <stdlib.h>

struct search {
    struct sim *sim;
    struct untracked_list list;
    size_t first; /* of the configuration's registers in the list */
    uint32_t number;
};

static bool has_survived(const struct sim *sim, uint32_t number, unsigned member_index)
{
    const uint32_t host_index = sim->configs[number]->hosts[member_index];
    return !(disaster_absent(sim) & disaster_bit(host_index)) && !sequence_has_forgotten(sim, number, member_index) &&
           shadow_of(sim, host_index, number)->slot != 0;
}

/* ---------------------------------------------------------------- finding them */

static bool add_key(struct slice key, const struct stored_register *found, void *arg)
{
    struct search *search = arg;
    struct untracked_list *list = &search->list;
    if (!found || found->entry_count == 0 || host_key_index(search->sim, key) != UINT32_MAX)
        return true;
    for (size_t i = search->first; i < list->count; i++)
        if (slice_equal(list->at[i].key, key))
            return true;
    CHECK(array_grow((void **)&list->at, list->count, &list->room, sizeof *list->at));
    list->at[list->count++] = (struct untracked){
        .key = slice_copy(key), .number = search->number, .shard = search->sim->configs[search->number]->config.shard};
    return true;
}

/* Take the member's newest entry if its tag is above `*newest`. Returns its tag, and counts an intact fragment. */
static struct tag read_member(struct sim *sim, uint32_t host_index, struct untracked *target, struct tag *newest,
                              unsigned *intact_count)
{
    static struct stored_register found;
    struct store_txn *txn = host_begin(&sim->hosts[host_index], STORE_READ);
    struct tag tag = TAG_ZERO;
    if (store_register_get(txn, shadow_of(sim, host_index, target->number)->slot, target->key, &found) == AREG_OK &&
        found.entry_count > 0) {
        const struct stored_entry *stored = &found.entries[found.entry_count - 1];
        tag = stored->entry.tag;
        *intact_count += store_fragment_verify(txn, stored) == AREG_OK;
        if (tag_compare(tag, *newest) > 0) {
            *newest = tag;
            target->is_deleted = stored->entry.flags & ENTRY_TOMBSTONE;
            target->value_bytes = stored->entry.value_bytes;
            target->summary = summary_decode(lineage_attributes(stored->entry.lineage).summary);
            target->summary.label = (struct slice){0};
        }
    }
    store_abort(txn);
    return tag;
}

/* Returns the newest tag. */
static struct tag read_members(struct sim *sim, struct untracked *target)
{
    const struct sim_config *config = sim->configs[target->number];
    struct tag newest = TAG_ZERO;
    struct tag oldest = {UINT64_MAX, UINT64_MAX};
    unsigned intact_count = 0;
    for (unsigned i = 0; i < config->config.member_count; i++) {
        if (!has_survived(sim, target->number, i))
            continue;
        const struct tag tag = read_member(sim, config->hosts[i], target, &newest, &intact_count);
        oldest = tag_compare(tag, oldest) < 0 ? tag : oldest;
    }
    /* The directories of LDR list values without fragments. */
    target->is_whole = tag_equal(oldest, newest) && intact_count >= config->config.code.k &&
                       code_counts(config->config.code) && sequence_last(config->sequence) == target->number;
    return newest;
}

/*
 * During a change, clients write to the successor. After a restore, a new member's copy may have such a write, while
 * the earlier copies of the old members have only their votes for the successor, and no link to it.
 */
static void read_successor(struct sim *sim, struct untracked *target, struct tag newest)
{
    const struct sim_config *config = sim->configs[target->number];
    const uint32_t last = sequence_last(config->sequence);
    struct untracked later = {.key = target->key, .number = last != target->number ? last : config->chosen};
    if (later.number == CONFIG_NONE)
        return;
    if (tag_compare(read_members(sim, &later), newest) > 0)
        target->is_whole = false;
    if (!target->is_whole && (later.is_deleted || later.value_bytes > 0))
        target->summary = later.summary;
}

static void search_config(struct search *search, uint32_t number)
{
    struct sim *sim = search->sim;
    const struct sim_config *config = sim->configs[number];
    search->number = number;
    search->first = search->list.count;
    for (unsigned i = 0; i < config->config.member_count; i++) {
        if (!has_survived(sim, number, i))
            continue;
        struct store_txn *txn = host_begin(&sim->hosts[config->hosts[i]], STORE_READ);
        CHECK(store_register_scan(txn, shadow_of(sim, config->hosts[i], number)->slot, (struct slice){0},
                                  (struct slice){0}, add_key, search) == AREG_OK);
        store_abort(txn);
    }
    for (size_t i = search->first; i < search->list.count; i++) {
        const struct tag newest = read_members(sim, &search->list.at[i]);
        read_successor(sim, &search->list.at[i], newest);
    }
}

struct untracked_list untracked_find(struct sim *sim)
{
    struct search search = {.sim = sim};
    for (uint32_t i = 0; i < sim->sequences.count; i++) {
        const struct sequence *sequence = sequence_at(sim, i);
        if (sequence->count > 0 && sequence->shard != MAP_SHARD && !sequence->is_dropped)
            search_config(&search, sequence_base(sequence));
    }
    return search.list;
}

void untracked_fini(struct untracked_list *list)
{
    for (size_t i = 0; i < list->count; i++)
        slice_unref(&list->at[i].key);
    free(list->at);
    *list = (struct untracked_list){0};
}

/* ---------------------------------------------------------------- damage */

void untracked_damage(struct sim *sim)
{
    struct untracked_list list = untracked_find(sim);
    const unsigned permyriad = (unsigned)draw_scale(sim, 1000, 5000);
    for (const struct untracked *target = list.at; target < list.at + list.count; target++) {
        const struct sim_config *config = sim->configs[target->number];
        /* Without its name, the pieces of an object look like garbage. */
        if (!draw_chance(sim, target->summary.has_pieces ? 7000 : permyriad))
            continue;
        for (unsigned i = 0; i < config->config.member_count; i++)
            if (has_survived(sim, target->number, i) && random_below(&sim->random, 8) > 0)
                (void)disaster_rot(sim, config->hosts[i], target->number, target->key);
    }
    untracked_fini(&list);
    sim->report->disasters.with_damage = 1;
}
