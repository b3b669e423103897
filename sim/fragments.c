#include "sim/fragments.h"

#include "core/register/lineage.h"
#include "sim/inside.h"

static void add_fragment(struct held_tag *held, struct store_txn *txn, const struct stored_entry *fragment,
                         struct voters positions)
{
    struct voters *set = store_fragment_verify(txn, fragment) == AREG_OK ? &held->intact : &held->rotten;
    *set = voters_union(*set, positions);
}

/* NULL: the register is not tracked. */
static struct shadow *find_shadow(struct sim *sim, uint32_t host_index, uint32_t number, struct slice key)
{
    const uint32_t key_index = host_key_index(sim, key);
    struct shadow *registers = shadow_of(sim, host_index, number)->registers;
    if (!registers || key_index == UINT32_MAX || sim->keys[key_index].sequence != sim->configs[number]->sequence)
        return NULL;
    return &registers[sim->keys[key_index].place];
}

void fragments_note_rot(struct sim *sim, uint32_t host_index, uint32_t number, struct slice key)
{
    struct sim_config *config = sim->configs[number];
    struct shadow *shadow = find_shadow(sim, host_index, number, key);
    voters_add(&config->rotted, (unsigned)sequence_member(config, host_index));
    if (shadow)
        shadow->marked = TAG_ZERO;
}

struct held_tags fragments_of_member(struct sim *sim, uint32_t number, unsigned member_index, struct slice key)
{
    static struct stored_register found;
    const struct sim_config *config = sim->configs[number];
    const struct voters holders = code_holders(config->config.code);
    struct held_tags tags = {0};
    if (sequence_has_forgotten(sim, number, member_index) ||
        !host_record(sim, config->hosts[member_index], number, key, &found))
        return tags;
    const struct shadow *shadow = find_shadow(sim, config->hosts[member_index], number, key);
    struct store_txn *txn = host_begin(&sim->hosts[config->hosts[member_index]], STORE_READ);
    for (const struct stored_entry *own = found.entries; own < found.entries + found.entry_count; own++) {
        const struct entry *entry = &own->entry;
        struct held_tag *held = &tags.at[tags.count++];
        *held = (struct held_tag){.tag = entry->tag,
                                  .version = lineage_version(entry->lineage, entry->tag),
                                  .is_confirmed = tag_equal(entry->tag, found.confirmed)};
        add_fragment(held, txn, own,
                     entry->value_bytes == 0 ? holders : voters_common(holders, voters_only(member_index)));
        for (const struct stored_entry *row = found.handoffs; row < found.handoffs + found.handoff_count; row++)
            if (tag_equal(row->entry.tag, entry->tag))
                add_fragment(held, txn, row, row->handoffs);
        if ((entry->flags & ENTRY_DAMAGED) || (shadow && tag_equal(shadow->marked, entry->tag)))
            held->marked = held->rotten;
    }
    store_abort(txn);
    return tags;
}

bool fragments_suffice(struct sim *sim, uint32_t number, struct voters members, struct slice key, struct tag tag)
{
    struct voters positions = {0};
    while (members.bits) {
        const struct held_tags tags = fragments_of_member(sim, number, voters_take_first(&members), key);
        for (const struct held_tag *held = tags.at; held < tags.at + tags.count; held++)
            if (tag_equal(held->tag, tag))
                positions = voters_union(positions, held->intact);
    }
    return voters_count(positions) >= sim->configs[number]->config.code.k;
}

struct voters fragments_find_rot(struct sim *sim, uint32_t number, struct slice key)
{
    struct voters members = {0};
    for (unsigned i = 0; i < sim->configs[number]->config.member_count; i++) {
        const struct held_tags tags = fragments_of_member(sim, number, i, key);
        for (const struct held_tag *held = tags.at; held < tags.at + tags.count; held++)
            if (held->rotten.bits)
                voters_add(&members, i);
    }
    return members;
}
