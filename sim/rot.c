/* The fault `rot`: bits of stored fragments flip, but no value is lost by that. */
#include "server/store/record.h"
#include "sim/fragments.h"
#include "sim/inside.h"

/** A member's own fragment, or a handoff. */
struct target {
    uint32_t host_index;
    struct slice key;
    struct tag tag;
    struct voters handoff; /* its position; empty: it is none */
    uint64_t place;
};

/* Whether the register names the same fragment in this configuration, outside its record. */
static bool is_shared_with(struct sim *sim, const struct target *target, uint32_t number)
{
    static struct stored_register found;
    if (target->place == PLACE_INLINE || !host_record(sim, target->host_index, number, target->key, &found))
        return false;
    for (uint32_t i = 0; i < store_fragment_count(&found); i++)
        if (store_fragment_at(&found, i)->place == target->place)
            return true;
    return false;
}

/* Beside hosts that stay full, any handoff may be hollow. So k members must keep their own fragments. */
static bool is_tolerated(struct sim *sim, const struct target *target, uint32_t number)
{
    const struct sim_config *config = sim->configs[number];
    if (!nemesis_may_rot(sim, number, target->host_index))
        return false;
    if (!sim->options.has_tolerance || !code_hands_off(config->config.code))
        return true;
    unsigned intact_count = 0;
    for (unsigned i = 0; i < config->config.member_count; i++) {
        const struct held_tags tags = fragments_of_member(sim, number, i, target->key);
        const bool is_hit = config->hosts[i] == target->host_index && !target->handoff.bits;
        for (const struct held_tag *held = tags.at; held < tags.at + tags.count; held++)
            intact_count += !is_hit && tag_equal(held->tag, target->tag) && voters_has(held->intact, i);
    }
    return intact_count >= config->config.code.k;
}

/* A shared fragment rots in all configurations that name it, so each of them must tolerate that. */
static void rot(struct sim *sim, const struct target *target, uint32_t number)
{
    const struct sequence *sequence = sim->configs[number]->sequence;
    const uint32_t host_index = target->host_index;
    uint32_t hit[CONFIG_COUNT_MAX];
    unsigned hit_count = 0;
    for (uint32_t i = sequence->base; i < sequence->count; i++) {
        const uint32_t other = sequence->numbers[i];
        if (other != number && !is_shared_with(sim, target, other))
            continue;
        if (!is_tolerated(sim, target, other))
            return;
        hit[hit_count++] = other;
    }
    if (store_memory_rot_handoff(sim->hosts[host_index].store, shadow_of(sim, host_index, number)->slot, target->key,
                                 target->tag, target->handoff, random_next(&sim->random)) != AREG_OK)
        return;
    for (unsigned i = 0; i < hit_count; i++)
        fragments_note_rot(sim, host_index, hit[i], target->key);
    sim->report->fault_counts[FAULT_ROT]++;
    trace(sim, TRACE_FAULT, FAULT_ROT, host_index, 0, 0);
}

bool rot_strike(struct sim *sim)
{
    static struct stored_register found;
    const struct nemesis *nemesis = &sim->nemesis;
    if (nemesis->rot_max == 0)
        return true;
    const struct object_register *of_object = ledger_draw_register(sim);
    const struct sequence *sequence = of_object ? sequence_find_shard(sim, of_object->shard)
                                      : sim->sequences.count > 1
                                          ? sim->keys[random_below(&sim->random, sim->key_count)].sequence
                                          : sim->sequence;
    if (sequence->count == 0)
        return true;
    const uint64_t index = sequence->count == 1 ? 0 : draw_between(sim, sequence->base, sequence->count - 1);
    const uint32_t number = sequence->numbers[index];
    const struct sim_config *config = sim->configs[number];
    const uint64_t place = nemesis->victim + random_below(&sim->random, nemesis->rot_max);
    const uint32_t whom = config->hosts[place % config->config.member_count];
    const struct sim_key *drawn =
        of_object ? NULL : &sim->keys[sequence->keys[random_below(&sim->random, sequence->key_count)]];
    const struct slice key = of_object ? of_object->key : slice_borrow(drawn->text, drawn->text_bytes);
    struct sim_host *host = &sim->hosts[whom];
    if (host->txn)
        return false;
    if (host->is_lost || !host_record(sim, whom, number, key, &found) || found.entry_count == 0)
        return true;
    const uint32_t at = (uint32_t)random_below(&sim->random, sim->options.has_tolerance ? store_fragment_count(&found)
                                                                                        : found.entry_count);
    const struct stored_entry *fragment = store_fragment_at(&found, at);
    const struct voters handoff = at < found.entry_count ? (struct voters){0} : fragment->handoffs;
    rot(sim, &(struct target){whom, key, fragment->entry.tag, handoff, fragment->place}, number);
    return true;
}
