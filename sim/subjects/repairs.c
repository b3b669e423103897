#include "sim/subjects/repairs.h"

#include "sim/inside.h"
#include "sim/subjects/floors.h"
#include "sim/subjects/handoffs.h"

/* Several scrubs and routine surveys, with a clock at half speed. */
#define WHOLE_NS (300 * SECOND)

void repairs_watch_rebuild(struct sim *sim, const struct client_done *done)
{
    if (done->kind == CLIENT_REBUILD && done->error == AREG_OK && done->is_complete && !done->is_decided &&
        !tag_is_zero(done->entry.tag)) {
        const struct client_done stat = {.kind = CLIENT_STAT,
                                         .error = done->entry.flags & ENTRY_TOMBSTONE ? AREG_ENOTFOUND : AREG_OK,
                                         .tag = done->entry.tag,
                                         .value_bytes = done->entry.value_bytes};
        access_watch_read(sim, &stat);
    }
}

/* Whether the host has an intact fragment with this tag. */
static bool has_fragment(struct sim *sim, uint32_t host_index, uint32_t number, uint32_t key_index, struct tag tag)
{
    static struct stored_register found;
    const struct sim_key *key = &sim->keys[key_index];
    const struct slice name = slice_borrow(key->text, key->text_bytes);
    const uint32_t slot = shadow_of(sim, host_index, number)->slot;
    const struct code code = sim->configs[number]->config.code;
    bool has = false;
    struct store_txn *txn = host_begin(&sim->hosts[host_index], STORE_READ);
    const enum areg_error error = store_register_get(txn, slot, name, &found);
    for (uint32_t i = 0; error == AREG_OK && i < found.entry_count && !has; i++) {
        const int order = tag_compare(found.entries[i].entry.tag, tag);
        /* A copy that an abandoned write has replaced cannot come back. */
        has = (order > 0 && code_speaks(code) == DAP_ABD) ||
              (order == 0 && store_fragment_verify(txn, &found.entries[i]) == AREG_OK);
    }
    store_abort(txn);
    return has;
}

/* The members that serve, and lack this tag. */
static struct voters lacking(struct sim *sim, uint32_t number, uint32_t key_index, struct tag tag)
{
    const struct sim_config *config = sim->configs[number];
    struct voters members = {0};
    for (unsigned i = 0; i < config->config.member_count; i++)
        if (host_is_up(sim, config->hosts[i]) && !sequence_has_forgotten(sim, number, i) &&
            !has_fragment(sim, config->hosts[i], number, key_index, tag))
            voters_add(&members, i);
    return members;
}

/* Whether all have some version that is at least the last completed one. If not, `*member` is one that lacks it. */
static bool is_whole(struct sim *sim, uint32_t number, uint32_t key_index, unsigned *member)
{
    static struct stored_register found;
    const struct sim_config *config = sim->configs[number];
    const struct tag completed = sim->keys[key_index].completed;
    for (unsigned i = 0; i < config->config.member_count && !tag_is_zero(completed); i++) {
        if (!host_register(sim, config->hosts[i], number, key_index, &found))
            continue;
        struct tag tags[ENTRY_COUNT_MAX];
        unsigned tag_count = 0;
        for (uint32_t j = 0; j < found.entry_count; j++) {
            const struct entry *entry = &found.entries[j].entry;
            if (tag_compare(lineage_version(entry->lineage, entry->tag), completed) >= 0)
                tags[tag_count++] = entry->tag;
        }
        while (tag_count > 0) {
            const struct voters members = lacking(sim, number, key_index, tags[--tag_count]);
            if (members.bits == 0)
                return true;
            *member = (unsigned)__builtin_ctz(members.bits);
        }
    }
    return tag_is_zero(completed) || floors_may_drop(sim, number, key_index, completed);
}

void repairs_await(struct sim *sim)
{
    const uint64_t until_ns = sim->now_ns + WHOLE_NS;
    uint64_t next_ns = sim->now_ns;
    unsigned member = 0;
    for (uint32_t i = 0; i < sim->key_count && sim->options.repairs == SIM_REPAIRS_ON && !sim->is_broken;) {
        const uint32_t number = sequence_base(sim->keys[i].sequence);
        const bool is_dropped = sim->keys[i].sequence->is_dropped;
        const bool lacks = !is_dropped && !is_whole(sim, number, i, &member);
        if (is_dropped || (!lacks && !handoffs_linger(sim, number, i, &member))) {
            i++;
            continue;
        }
        if (next_ns >= until_ns)
            broken(sim, lacks ? "repair" : "F2", "%s: host %s still %s %llu s after the faults ended",
                   sim->keys[i].text, sim->configs[number]->config.members[member].id.text,
                   lacks ? "lacks its fragment" : "has a handoff", (unsigned long long)(WHOLE_NS / SECOND));
        next_ns += SECOND;
        while (!sim->is_broken && sim_step(sim, next_ns))
            ;
    }
}
