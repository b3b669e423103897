/*
 * The tables of all shards and configurations that have appeared in a run.
 */
#include "sim/inside.h"

#include <stdlib.h>
#include <string.h>

/* ---------------------------------------------------------------- shards */

struct sequence *sequence_find_shard(const struct sim *sim, uint32_t shard)
{
    return shard_table_find(&sim->sequences, shard);
}

struct sequence *sequence_at(const struct sim *sim, uint32_t position)
{
    return sim->sequences.entries[position].slot;
}

struct sequence *sequence_of_shard(struct sim *sim, uint32_t shard)
{
    struct sequence *sequence = shard_table_take(&sim->sequences, shard);
    CHECK(sequence != NULL);
    if (sequence->hosts)
        return sequence;
    sequence->shard = shard;
    sequence->first = CONFIG_NONE;
    sequence->is_dropped = pools_is_dropped(sim, shard);
    sequence->key_room = shard_pool_number(shard) > 0 ? POOL_KEY_COUNT : 0;
    sequence->keys = calloc(sequence->key_room + 1, sizeof *sequence->keys);
    sequence->hosts = calloc(sim->host_count, sizeof *sequence->hosts);
    CHECK(sequence->keys != NULL && sequence->hosts != NULL);
    for (uint32_t i = 0; i < sim->host_count; i++)
        sequence->hosts[i].final = CONFIG_NONE;
    return sequence;
}

void sequence_add_key(struct sim *sim, struct sequence *sequence, uint32_t key_index)
{
    if (sequence->key_count == sequence->key_room) {
        CHECK(sequence->config_count == 0); /* Its configurations have arrays of this size. */
        /* NOLINTNEXTLINE(bugprone-suspicious-realloc-usage): a failure ends the process */
        sequence->keys = realloc(sequence->keys, ++sequence->key_room * sizeof *sequence->keys);
        CHECK(sequence->keys != NULL);
    }
    sim->keys[key_index].sequence = sequence;
    sim->keys[key_index].place = sequence->key_count;
    sequence->keys[sequence->key_count++] = key_index;
}

/* ---------------------------------------------------------------- configurations */

static size_t bucket_of_id(struct config_id id)
{
    return (id.bytes[0] | (size_t)id.bytes[1] << 8) % CONFIG_BUCKET_COUNT;
}

static size_t bucket_of_bytes(struct slice descriptor)
{
    return key_hash(descriptor) % CONFIG_BUCKET_COUNT;
}

static uint32_t add(struct sim *sim, const struct config *config, struct slice descriptor)
{
    struct sequence *sequence = sequence_of_shard(sim, config->shard);
    struct sim_config *added = calloc(1, sizeof *added + sequence->key_room * sizeof added->chosen_versions[0]);
    CHECK(added != NULL);
    added->config = *config;
    added->descriptor = slice_copy(descriptor);
    added->sequence = sequence;
    added->chosen = CONFIG_NONE;
    added->shadows = calloc(config->member_count, sizeof *added->shadows);
    CHECK(added->descriptor.owner != NULL && added->shadows != NULL);
    for (unsigned i = 0; i < config->member_count; i++) {
        added->hosts[i] = (uint8_t)host_of_id(sim, &config->members[i].id);
        added->shadows[i].next = CONFIG_NONE;
    }
    CHECK(array_grow((void **)&sim->configs, sim->config_count, &sim->config_room, sizeof(struct sim_config *)));
    sim->configs[sim->config_count++] = added;
    sequence->config_count++;
    added->next_by_id = sim->configs_by_id[bucket_of_id(config->id)];
    added->next_by_bytes = sim->configs_by_bytes[bucket_of_bytes(descriptor)];
    sim->configs_by_id[bucket_of_id(config->id)] = sim->config_count;
    sim->configs_by_bytes[bucket_of_bytes(descriptor)] = sim->config_count;
    return sim->config_count - 1;
}

uint32_t sequence_find_descriptor(const struct sim *sim, struct slice descriptor)
{
    for (uint32_t at = sim->configs_by_bytes[bucket_of_bytes(descriptor)]; at; at = sim->configs[at - 1]->next_by_bytes)
        if (slice_equal(sim->configs[at - 1]->descriptor, descriptor))
            return at - 1;
    return CONFIG_NONE;
}

uint32_t sequence_find(const struct sim *sim, struct config_id id)
{
    for (uint32_t at = sim->configs_by_id[bucket_of_id(id)]; at; at = sim->configs[at - 1]->next_by_id)
        if (config_id_equal(sim->configs[at - 1]->config.id, id))
            return at - 1;
    return CONFIG_NONE;
}

uint32_t sequence_number(struct sim *sim, struct slice descriptor)
{
    struct config config;
    const uint32_t number = sequence_find_descriptor(sim, descriptor);
    if (number != CONFIG_NONE)
        return number;
    return config_decode(descriptor, &config) == AREG_OK ? add(sim, &config, descriptor) : CONFIG_NONE;
}

int sequence_member(const struct sim_config *config, uint32_t host_index)
{
    for (unsigned i = 0; i < config->config.member_count; i++)
        if (config->hosts[i] == host_index)
            return (int)i;
    return -1;
}

struct config_shadow *shadow_of(const struct sim *sim, uint32_t host_index, uint32_t number)
{
    static struct config_shadow none = {.next = CONFIG_NONE};
    const int member_index = sequence_member(sim->configs[number], host_index);
    return member_index < 0 ? &none : &sim->configs[number]->shadows[member_index];
}

bool sequence_contains(const struct sim *sim, uint32_t number)
{
    const struct sim_config *config = sim->configs[number];
    return config->config.index < config->sequence->count && config->sequence->numbers[config->config.index] == number;
}

bool sequence_has_chosen(const struct sim *sim, uint32_t number)
{
    const uint32_t parent = sequence_find(sim, sim->configs[number]->config.parent);
    return parent != CONFIG_NONE && sim->configs[parent]->chosen == number;
}

bool sequence_is_proposed_by(const struct sim *sim, uint32_t number, const struct sim_change *change)
{
    const struct config *config = &sim->configs[number]->config;
    return change->goal == RECONFIGURE_CHANGE && config->shard == sim->configs[change->expected]->config.shard &&
           config->time_ns == change->wanted.time_ns && strcmp(config->author, change->wanted.author) == 0 &&
           strcmp(config->reason, change->wanted.reason) == 0;
}

bool sequence_has_decided(const struct sim *sim, const struct sim_change *change)
{
    for (uint32_t i = 0; i < sim->config_count; i++)
        if (sequence_is_proposed_by(sim, i, change) && (sequence_contains(sim, i) || sequence_has_chosen(sim, i)))
            return true;
    return false;
}

bool sequence_has_forgotten(const struct sim *sim, uint32_t number, unsigned member_index)
{
    const struct sim_config *config = sim->configs[number];
    const struct sim_host *host = &sim->hosts[config->hosts[member_index]];
    const uint64_t named = config->config.members[member_index].incarnation;
    const uint64_t incarnation = named ? named : config->founders[member_index];
    return host->is_lost ||
           host->incarnation != (incarnation ? incarnation : host_first_incarnation(config->hosts[member_index]));
}

bool sequence_was_corrupt(const struct sim *sim, uint32_t host_index, uint32_t number, uint32_t key_index)
{
    const struct config_shadow *shadow = shadow_of(sim, host_index, number);
    return shadow->slot && shadow->registers[sim->keys[key_index].place].was_corrupt;
}

struct config_text sequence_describe(const struct sim *sim, uint32_t number)
{
    struct config_text text;
    const struct config *config = &sim->configs[number]->config;
    int used = snprintf(text.text, sizeof text.text, "c%u", config->index);
    if (sim->sequences.count > 1)
        used += snprintf(text.text + used, sizeof text.text - (size_t)used, " of shard %u", config->shard);
    if (number >= sim->cluster.shard_count)
        snprintf(text.text + used, sizeof text.text - (size_t)used, " (%.12s: %.60s)", config->author, config->reason);
    return text;
}

/* ---------------------------------------------------------------- life */

void sequence_init(struct sim *sim)
{
    sim->sequences.slot_bytes = sizeof(struct sequence);
    sim->sequence = sequence_of_shard(sim, 0);
    for (uint32_t i = 0; i < sim->key_count; i++) {
        const struct slice key = slice_borrow(sim->keys[i].text, sim->keys[i].text_bytes);
        sequence_add_key(sim, sequence_of_shard(sim, (uint32_t)cluster_shard_of_key(&sim->cluster, key)), i);
    }
    for (uint32_t shard = 0; shard < sim->cluster.shard_count; shard++) {
        uint8_t encoded[CONFIG_ENCODED_BYTES_MAX];
        struct config config;
        cluster_genesis_config(&sim->cluster, shard, &config);
        const size_t encoded_bytes = config_encode(&config, encoded, sizeof encoded);
        struct sequence *sequence = sequence_of_shard(sim, shard);
        sequence->numbers[sequence->count++] = add(sim, &config, slice_borrow(encoded, encoded_bytes));
        sim->configs[shard]->is_finalized = true;
        sim->report->decided.runs |= config.kind >= POOL_DECIDED;
    }
}

void sequence_fini(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->config_count; i++) {
        slice_unref(&sim->configs[i]->descriptor);
        free(sim->configs[i]->shadows);
        free(sim->configs[i]->votes);
        free(sim->configs[i]);
    }
    free(sim->configs);
    for (uint32_t i = 0; i < sim->sequences.count; i++) {
        const struct sequence *sequence = sequence_at(sim, i);
        free(sequence->keys);
        free(sequence->hosts);
    }
    shard_table_fini(&sim->sequences);
}
