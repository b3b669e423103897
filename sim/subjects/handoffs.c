#include "sim/subjects/handoffs.h"

#include "core/cluster/handoffs.h"
#include "sim/inside.h"

/* A member that has lost its disk or its record, or may have deleted a retired one, may have had anything. */
static bool is_unknown(struct sim *sim, uint32_t number, unsigned member_index, uint32_t key_index)
{
    const struct sim_config *config = sim->configs[number];
    const uint32_t host_index = config->hosts[member_index];
    return sequence_has_forgotten(sim, number, member_index) ||
           sequence_was_corrupt(sim, host_index, number, key_index) || config->sequence->is_dropped ||
           config->config.index < config->sequence->base;
}

/* Returns the largest confirmed tag. */
static struct tag read_disks(struct sim *sim, uint32_t number, uint32_t key_index, struct tag tag,
                             struct acceptances *all)
{
    static struct stored_register found;
    const struct sim_config *config = sim->configs[number];
    struct tag confirmed = TAG_ZERO;
    *all = (struct acceptances){0};
    for (unsigned i = 0; i < config->config.member_count; i++) {
        if (is_unknown(sim, number, i, key_index))
            acceptances_add(all, i, HANDOFFS_ALL);
        if (!host_register(sim, config->hosts[i], number, key_index, &found))
            continue;
        confirmed = tag_max(confirmed, found.confirmed);
        if (tag_compare(tag, found.trimmed) <= 0)
            acceptances_add(all, i, HANDOFFS_ALL);
        for (const struct stored_entry *stored = found.entries; stored < found.entries + found.entry_count; stored++)
            if (tag_equal(stored->entry.tag, tag))
                acceptances_add(all, i, accepted_tag_of(&stored->entry, stored->handoffs).handoffs);
    }
    return confirmed;
}

bool handoffs_are_complete(struct sim *sim, uint32_t number, uint32_t key_index, struct tag tag)
{
    struct acceptances all;
    const struct tag confirmed = read_disks(sim, number, key_index, tag, &all);
    return acceptances_complete(&all, sim->configs[number]->config.code) || tag_compare(tag, confirmed) < 0;
}

static unsigned count_handoffs(const struct stored_register *found)
{
    unsigned count = 0;
    for (uint32_t i = 0; i < found->entry_count; i++)
        count += voters_count(found->entries[i].handoffs);
    return count;
}

/* A confirmed tag is complete, or in a plain configuration a larger one is. */
static bool has_survivor(struct sim *sim, uint32_t number, uint32_t key_index, struct tag confirmed)
{
    static struct stored_register found;
    const struct sim_config *config = sim->configs[number];
    struct acceptances all;
    read_disks(sim, number, key_index, confirmed, &all);
    bool has_one = acceptances_survive(&all, config->config.code);
    for (unsigned i = 0; i < config->config.member_count && !has_one; i++) {
        const bool is_there = host_register(sim, config->hosts[i], number, key_index, &found);
        for (uint32_t j = 0; is_there && j < found.entry_count && !has_one; j++) {
            read_disks(sim, number, key_index, found.entries[j].entry.tag, &all);
            has_one = tag_compare(found.entries[j].entry.tag, confirmed) > 0 &&
                      acceptances_survive(&all, config->config.code);
        }
    }
    return has_one;
}

void handoffs_watch_register(struct sim *sim, uint32_t number, uint32_t key_index, struct shadow *shadow,
                             const struct stored_register *found)
{
    const unsigned count = count_handoffs(found);
    const bool has_dropped = count < shadow->handoff_count;
    sim->report->handoff_count += has_dropped ? 0 : count - shadow->handoff_count;
    shadow->handoff_count = count;
    if (!code_hands_off(sim->configs[number]->config.code) || tag_is_zero(found->confirmed) ||
        (!has_dropped && tag_equal(found->confirmed, shadow->confirmed)))
        return;
    if (!has_survivor(sim, number, key_index, found->confirmed))
        broken_for(sim, key_index, "F1", "%s: in c%u, some tolerated failures would lose the confirmed tag " TAG_FORMAT,
                   sim->keys[key_index].text, sim->configs[number]->config.index, TAG_ARGUMENTS(found->confirmed));
}

void handoffs_watch_move(struct sim *sim, const struct client_done *done)
{
    if (done->kind != CLIENT_MOVE || done->error != AREG_OK || done->is_decided || tag_is_zero(done->tag))
        return;
    for (uint32_t i = 0; i < sim->key_count; i++) {
        struct named *named = names_find(&sim->names, i, done->tag);
        const uint32_t last = named ? sequence_last(sim->keys[i].sequence) : CONFIG_NONE;
        if (named && code_hands_off(sim->configs[last]->config.code) && handoffs_are_complete(sim, last, i, done->tag))
            named->is_completed = true;
    }
}

bool handoffs_linger(struct sim *sim, uint32_t number, uint32_t key_index, unsigned *member)
{
    static struct stored_register found;
    const struct sim_config *config = sim->configs[number];
    for (unsigned i = 0; i < config->config.member_count; i++)
        if (!host_is_up(sim, config->hosts[i]) || is_unknown(sim, number, i, key_index))
            return false;
    for (*member = 0; *member < config->config.member_count; ++*member) {
        const bool is_there = host_register(sim, config->hosts[*member], number, key_index, &found);
        for (uint32_t i = 0; is_there && i < found.entry_count; i++)
            if (found.entries[i].handoffs.bits &&
                handoffs_are_complete(sim, number, key_index, found.entries[i].entry.tag))
                return true;
    }
    return false;
}
