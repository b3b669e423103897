#include "sim/disaster/fates.h"

#include "core/register/key.h"
#include "core/register/lineage.h"
#include "sim/fragments.h"
#include "sim/inside.h"
#include "sim/subjects/transaction_log.h"

#include <stdlib.h>
#include <string.h>

/** The largest tag that was sent for a key, in the latest configuration that got any. */
struct last_write {
    struct slice key; /* counted */
    uint32_t number;
    struct tag tag;
    enum fate fate;
};

void fates_fini(struct fates *fates)
{
    for (size_t i = 0; i < fates->last_write_count; i++)
        slice_unref(&fates->last_writes[i].key);
    free(fates->last_writes);
}

static enum fate worse(enum fate a, enum fate b)
{
    return a > b ? a : b;
}

enum fate fate_of(const struct sim *sim, uint32_t key_index)
{
    const struct fates *fates = &sim->losses.fates;
    if (sim->losses.lapse == LAPSE_NONE)
        return FATE_KEPT;
    if (key_index == UINT32_MAX)
        return fates->worst;
    return sim->keys[key_index].has_intents ? fates->of_transactions : fates->of_keys[key_index];
}

enum fate fate_of_untracked(const struct sim *sim, struct slice key)
{
    const struct fates *fates = &sim->losses.fates;
    if (sim->losses.lapse == LAPSE_NONE)
        return FATE_KEPT;
    enum fate fate = fates->is_all_given_up ? FATE_GIVEN_UP : FATE_KEPT;
    for (size_t i = 0; i < fates->last_write_count; i++)
        if (slice_equal(fates->last_writes[i].key, key))
            fate = worse(fate, fates->last_writes[i].fate);
    return fate;
}

/* ---------------------------------------------------------------- giving up */

static void note_fate(struct sim *sim, struct slice key, enum fate fate)
{
    trace_note(sim, "%.*s is %s", (int)key.bytes, (const char *)key.at,
               fate == FATE_GIVEN_UP ? "given up" : "renumbered");
    sim->losses.fates.worst = worse(sim->losses.fates.worst, fate);
}

static void set_fate(struct sim *sim, uint32_t key_index, enum fate fate)
{
    struct fates *fates = &sim->losses.fates;
    if (fate <= fates->of_keys[key_index])
        return;
    note_fate(sim, sim_key_name(sim, key_index), fate);
    fates->of_keys[key_index] = fate;
}

static void set_fate_of_write(struct sim *sim, struct last_write *write, enum fate fate)
{
    if (fate <= write->fate)
        return;
    note_fate(sim, write->key, fate);
    write->fate = fate;
    if (key_has_prefix(write->key, slice_borrow(TXN_PREFIX, strlen(TXN_PREFIX))))
        sim->losses.fates.of_transactions = worse(sim->losses.fates.of_transactions, fate);
}

void fates_give_up_transactions(struct sim *sim)
{
    sim->losses.fates.of_transactions = sim->losses.fates.worst = FATE_GIVEN_UP;
}

void fates_give_up_all(struct sim *sim)
{
    struct fates *fates = &sim->losses.fates;
    for (uint32_t i = 0; i < SIM_KEY_MAX; i++)
        fates->of_keys[i] = FATE_GIVEN_UP;
    fates->is_all_given_up = true;
    fates_give_up_transactions(sim);
}

/* ---------------------------------------------------------------- what the survivors have */

/* Force reads no directory of LDR, so a tombstone that only those have is lost. */
static struct voters survivors_of(const struct sim *sim, uint32_t number, const struct rescue *rescue)
{
    const struct config *config = &sim->configs[number]->config;
    if (!sequence_contains(sim, number) || config->index < sim->configs[number]->sequence->base)
        return (struct voters){0};
    return voters_minus(code_holders(config->code), rescue_named(rescue, config));
}

/* The newest version that the survivors of one configuration can decode; zero: there is none. */
static struct tag find_decodable(struct sim *sim, uint32_t number, struct voters survivors, struct slice key)
{
    struct tag version = TAG_ZERO;
    for (struct voters left = survivors; left.bits;) {
        const struct held_tags tags = fragments_of_member(sim, number, voters_take_first(&left), key);
        for (const struct held_tag *held = tags.at; held < tags.at + tags.count; held++)
            if (fragments_suffice(sim, number, survivors, key, held->tag))
                version = tag_max(version, held->version);
    }
    return version;
}

static struct tag version_of(const struct named *named)
{
    return tag_is_zero(named->facts.version) ? named->tag : named->facts.version;
}

/* The newest version that has taken effect. A running operation may still end with any that lost hosts have shown. */
static struct tag find_needed(const struct sim *sim, uint32_t key_index)
{
    struct tag needed = sim->keys[key_index].completed;
    bool is_in_use = false;
    for (const struct sim_op *op = sim->ops; op < sim->ops + sim->op_count; op++)
        is_in_use |= op->key_index == key_index && !op->has_ended && !op->is_lost;
    for (size_t i = 0; i < sim->names.room; i++) {
        const struct named *named = &sim->names.table[i];
        if (named->key_index == key_index && (is_in_use || named->is_completed || named->facts.is_chosen))
            needed = tag_max(needed, version_of(named));
    }
    return needed;
}

static bool outlasts_force(struct sim *sim, uint32_t key_index, const struct rescue *rescue)
{
    const struct sequence *sequence = sim->keys[key_index].sequence;
    const struct tag needed = find_needed(sim, key_index);
    struct tag left = TAG_ZERO;
    for (uint32_t i = sequence->base; i < sequence->count; i++) {
        const uint32_t number = sequence->numbers[i];
        left =
            tag_max(left, find_decodable(sim, number, survivors_of(sim, number, rescue), sim_key_name(sim, key_index)));
    }
    return tag_compare(left, needed) >= 0;
}

static bool is_left(struct sim *sim, const struct last_write *write, const struct rescue *rescue)
{
    const uint32_t key_index = host_key_index(sim, write->key);
    return (key_index == UINT32_MAX || !sim->losses.remnants[key_index].has_bad_record) &&
           fragments_suffice(sim, write->number, survivors_of(sim, write->number, rescue), write->key, write->tag);
}

void fates_allow_rescue(struct sim *sim, const struct sequence *sequence, const struct rescue *rescue)
{
    struct fates *fates = &sim->losses.fates;
    const enum fate best =
        rescue->may_force && decisions_apply(sim, sequence_last(sequence)) ? FATE_RENUMBERED : FATE_KEPT;
    fates->may_substitute |= rescue->on_lost != ON_LOST_KEEP;
    for (uint32_t place = 0; place < sequence->key_count && rescue->may_force; place++)
        if (!sim->keys[sequence->keys[place]].has_intents)
            set_fate(sim, sequence->keys[place],
                     outlasts_force(sim, sequence->keys[place], rescue) ? best : FATE_GIVEN_UP);
    for (size_t i = 0; i < fates->last_write_count; i++) {
        struct last_write *write = &fates->last_writes[i];
        if (sim->configs[write->number]->sequence == sequence)
            set_fate_of_write(sim, write, is_left(sim, write, rescue) ? best : FATE_GIVEN_UP);
    }
}

/* ---------------------------------------------------------------- what processes send */

static struct last_write *last_write_of(struct sim *sim, uint32_t number, struct slice key)
{
    struct fates *fates = &sim->losses.fates;
    for (size_t i = fates->last_write_count; i-- > 0;)
        if (slice_equal(fates->last_writes[i].key, key) &&
            sim->configs[fates->last_writes[i].number]->sequence == sim->configs[number]->sequence)
            return &fates->last_writes[i];
    CHECK(array_grow((void **)&fates->last_writes, fates->last_write_count, &fates->last_write_room,
                     sizeof *fates->last_writes));
    fates->last_writes[fates->last_write_count] = (struct last_write){.key = slice_copy(key), .number = number};
    return &fates->last_writes[fates->last_write_count++];
}

static void note_write(struct sim *sim, uint32_t number, struct slice key, struct tag tag)
{
    struct last_write *write = last_write_of(sim, number, key);
    const struct sim_config *config = sim->configs[number];
    if (number == write->number ? tag_compare(tag, write->tag) <= 0
                                : config->config.index < sim->configs[write->number]->config.index)
        return;
    write->number = number;
    write->tag = tag;
    if (sim->losses.lapse == LAPSE_NONE)
        return;
    /* The rescue has begun, and the write may still go to the hosts that it leaves behind. */
    for (unsigned i = 0; i < config->config.member_count; i++)
        if (sim->disaster.cut_off & disaster_bit(config->hosts[i]) || voters_has(config->gone, i))
            set_fate_of_write(sim, write, FATE_GIVEN_UP);
    if (sim->losses.lapse == LAPSE_ALL)
        set_fate_of_write(sim, write, FATE_RENUMBERED);
}

/* A worker sends a version that no client has written. If the key is only renumbered, the history checks its value. */
static void watch_new_version(struct sim *sim, uint32_t key_index)
{
    if (sim->losses.fates.may_substitute && losses_may_be_lost(sim, key_index))
        set_fate(sim, key_index, FATE_GIVEN_UP);
    else if (sim->losses.lapse == LAPSE_ALL)
        set_fate(sim, key_index, FATE_RENUMBERED);
    else
        broken(sim, "consent", "%s: a rescue replaces a value that is not lost", sim->keys[key_index].text);
}

void fates_sent(struct sim *sim, uint32_t client_index, const struct request *request)
{
    const bool has_disaster = sim->options.has_disaster || sim->options.has_map_disaster;
    if ((!message_is_put(request->kind) && request->kind != MESSAGE_ADOPT) || request->shard == MAP_SHARD ||
        (!has_disaster && sim->losses.lapse == LAPSE_NONE))
        return;
    const struct entry *entry = request->kind == MESSAGE_ADOPT ? &request->adopt.entry : &request->put_data.entry;
    const uint32_t key_index = host_key_index(sim, request->key);
    const uint32_t number = sequence_find(sim, request->config);
    if (key_index == UINT32_MAX || sim->keys[key_index].has_intents) {
        if (number != CONFIG_NONE)
            note_write(sim, number, request->key, entry->tag);
    } else if (sim->losses.lapse != LAPSE_NONE && process_role(sim, client_index) == ROLE_AGENT &&
               fate_of(sim, key_index) != FATE_GIVEN_UP &&
               !names_find(&sim->names, key_index, lineage_version(entry->lineage, entry->tag))) {
        watch_new_version(sim, key_index);
    }
}
