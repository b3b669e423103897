/*
 * Reconstructs each shard's configurations from the disks, and checks their invariants (docs/internals/simulator.md,
 * "What is checked"). No engine is consulted. A configuration is a successor once a host has committed it as one,
 * decided once a quorum has accepted it, and finalized once a host has recorded that.
 */
#include "core/cluster/compaction.h"
#include "server/replica/registration.h"
#include "sim/inside.h"
#include "sim/study/layout.h"

#include <stdlib.h>
#include <string.h>

static uint32_t index_of(const struct sim *sim, uint32_t number)
{
    return sim->configs[number]->config.index;
}

static struct sequence *sequence_of(const struct sim *sim, uint32_t number)
{
    return sim->configs[number]->sequence;
}

/* Whether the members are a deciding quorum. The engines share code_is_quorum(), so also test the intersection: the
 * other members must form neither a deciding quorum nor a read quorum. */
static bool decide(const struct sim_config *config, struct voters members)
{
    const struct code code = config->config.code;
    const struct voters others = voters_minus(voters_all(code.n), members);
    return code_is_quorum(code, QUORUM_DECIDE, members) && !code_is_quorum(code, QUORUM_DECIDE, others) &&
           !code_is_quorum(code, QUORUM_READ, others);
}

/* Whether a deciding quorum with intact disks has recorded the configuration as finalized (or as retired). */
static bool is_known(const struct sim *sim, uint32_t number, bool is_retired)
{
    const struct sim_config *config = sim->configs[number];
    struct voters knowing = {0};
    for (unsigned i = 0; i < config->config.member_count; i++) {
        const uint32_t final = config->sequence->hosts[config->hosts[i]].final;
        if (final != CONFIG_NONE && index_of(sim, final) >= config->config.index + is_retired &&
            !sequence_has_forgotten(sim, number, i))
            voters_add(&knowing, i);
    }
    return decide(config, knowing);
}

bool sequence_is_live(const struct sim *sim, uint32_t number)
{
    const struct sim_config *config = sim->configs[number];
    const struct sequence *sequence = config->sequence;
    const uint32_t base = sequence_base(sequence);
    if (sequence->count == 0)
        return !sequence->is_dropped;
    if (sequence->is_dropped || (!sequence_contains(sim, number) && !sequence_has_chosen(sim, number)))
        return false;
    if (!is_known(sim, number, true))
        return true;
    /* Clients may be sent here until the members of the current configuration know that it is finalized. */
    return config->config.index + 1 == sequence->base && !is_known(sim, base, false);
}

/* ---------------------------------------------------------------- I9: consensus */

static int ballot_order(struct ballot a, struct ballot b)
{
    if (a.round != b.round)
        return a.round < b.round ? -1 : 1;
    return a.proposer == b.proposer ? 0 : a.proposer < b.proposer ? -1 : 1;
}

static struct votes *votes_under(struct sim_config *config, struct ballot ballot, uint32_t successor)
{
    for (uint32_t i = 0; i < config->votes_count; i++)
        if (ballot_order(config->votes[i].ballot, ballot) == 0)
            return &config->votes[i];
    CHECK(array_grow((void **)&config->votes, config->votes_count, &config->votes_room, sizeof *config->votes));
    config->votes[config->votes_count] = (struct votes){.ballot = ballot, .successor = successor};
    return &config->votes[config->votes_count++];
}

/* Whether the proposer had ended or died before a finish began that then found no successor of `config`. */
static bool is_canceled(const struct sim *sim, const struct sim_config *config, uint32_t successor)
{
    for (uint32_t i = 0; i < config->quiet_count; i++) {
        const struct sim_change *change = sim->changes.items[i];
        if (sequence_is_proposed_by(sim, successor, change))
            return (change->has_ended || change->is_lost) && change->begun_count < config->quiet_count;
    }
    return false;
}

static void choose(struct sim *sim, uint32_t number, uint32_t successor)
{
    struct sim_config *config = sim->configs[number];
    if (config->chosen == successor)
        return;
    maps_watch_decision(sim, number, successor);
    if (index_of(sim, successor) == 0)
        return;
    if (config->chosen != CONFIG_NONE) {
        broken(sim, "I9", "two successors of c%u have been decided: %s and %s", config->config.index,
               sequence_describe(sim, config->chosen).text, sequence_describe(sim, successor).text);
        return;
    }
    if (is_canceled(sim, config, successor))
        broken(sim, "I9", "%s is decided, although a later finish has found nothing",
               sequence_describe(sim, successor).text);
    config->chosen = successor;
    sim->report->reconfigurations.decided++;
    trace(sim, TRACE_DECIDED, index_of(sim, successor), successor, 0, 0);
}

static void vote(struct sim *sim, uint32_t host_index, uint32_t number, struct ballot ballot, uint32_t successor)
{
    struct sim_config *config = sim->configs[number];
    const int member_index = sequence_member(config, host_index);
    CHECK(member_index >= 0);
    if (successor == CONFIG_NONE) {
        broken(sim, "I9", "host %s accepted a configuration that cannot be decoded", host_name(sim, host_index));
        return;
    }
    struct votes *votes = votes_under(config, ballot, successor);
    if (votes->successor != successor)
        broken(sim, "I9", "one ballot of c%u has two values: %s and %s", config->config.index,
               sequence_describe(sim, votes->successor).text, sequence_describe(sim, successor).text);
    voters_add(&votes->voters, (unsigned)member_index);
    if (successor != number && decide(config, votes->voters))
        choose(sim, number, successor);
}

void watch_finished(struct sim *sim, uint32_t number, uint32_t change_index)
{
    struct sim_config *config = sim->configs[number];
    if (change_index >= config->quiet_count)
        config->quiet_count = change_index + 1;
    /* A later prepare must not find such a proposal: every quorum needs a member with a larger vote. */
    for (uint32_t i = 0; i < config->votes_count; i++) {
        const struct votes *votes = &config->votes[i];
        struct voters open = voters_all(config->config.member_count);
        for (uint32_t j = 0; j < config->votes_count; j++)
            if (ballot_order(config->votes[j].ballot, votes->ballot) > 0)
                open = voters_minus(open, config->votes[j].voters);
        if (votes->successor != number && is_canceled(sim, config, votes->successor) && decide(config, open))
            broken(sim, "I9", "a finish has found nothing, but the next proposer may still find %s",
                   sequence_describe(sim, votes->successor).text);
    }
}

static void watch_acceptor(struct sim *sim, uint32_t host_index, uint32_t number, struct store_txn *txn)
{
    struct config_shadow *shadow = shadow_of(sim, host_index, number);
    struct acceptor now;
    CHECK(store_acceptor_get(txn, shadow->slot, &now) == AREG_OK);
    const char *what = NULL;
    if (ballot_order(now.promised, shadow->promised) < 0)
        what = "lowered its promised ballot";
    else if (ballot_order(now.accepted, now.promised) > 0)
        what = "accepted a ballot above its promise";
    else if (ballot_order(now.accepted, shadow->accepted) < 0)
        what = "lowered its accepted ballot";
    else if (ballot_order(now.accepted, shadow->accepted) > 0 && ballot_order(now.accepted, shadow->promised) < 0)
        what = "accepted a ballot below its promise";
    if (what)
        broken(sim, "I9", "host %s %s while voting in %s (it accepted round %llu and had promised round %llu)",
               host_name(sim, host_index), what, sequence_describe(sim, number).text,
               (unsigned long long)now.accepted.round, (unsigned long long)shadow->promised.round);
    if (ballot_order(now.accepted, shadow->accepted) > 0)
        vote(sim, host_index, number, now.accepted,
             now.descriptor.bytes ? sequence_number(sim, now.descriptor) : number);
    if (ballot_order(now.promised, shadow->promised) != 0 || ballot_order(now.accepted, shadow->accepted) != 0)
        shadow->vote_count = numbers_own_count(txn);
    shadow->promised = now.promised;
    shadow->accepted = now.accepted;
}

/* ---------------------------------------------------------------- I4: before a configuration is finalized */

/* Check that the configuration has the completed tag, or a newer one, of every key in these parts. */
static void check_arrival(struct sim *sim, uint32_t number, uint32_t parts, const char *when)
{
    const unsigned quorum = code_quorum(sim->configs[number]->config.code);
    const struct sequence *sequence = sequence_of(sim, number);
    for (uint32_t place = 0; place < sequence->key_count && !sequence->is_dropped; place++) {
        const uint32_t i = sequence->keys[place];
        const struct sim_key *key = &sim->keys[i];
        const struct tag completed = key->completed;
        const unsigned part = key_part(slice_borrow(key->text, key->text_bytes));
        if (!(parts >> part & 1) || tag_is_zero(completed))
            continue;
        if (!watch_has_arrived(sim, number, i, completed))
            broken_for(sim, i, "I4",
                       "%s %s, but the completed tag %llu.%llx of %s is on only %u of its hosts (smallest quorum: %u)",
                       sequence_describe(sim, number).text, when, (unsigned long long)completed.z,
                       (unsigned long long)completed.w, key->text,
                       voters_count(watch_holders(sim, number, i, completed)), quorum);
    }
}

static void check_finalized(struct sim *sim, uint32_t number)
{
    const struct sim_config *config = sim->configs[number];
    const uint32_t parent = config->sequence->numbers[config->config.index - 1];
    const struct sim_config *before = sim->configs[parent];
    if (!decide(before, before->linked))
        broken(sim, "I4", "%s is finalized, but only %u hosts of c%u store it as their successor",
               sequence_describe(sim, number).text, voters_count(before->linked), before->config.index);
    if (config->parts_moved != UINT32_MAX)
        broken(sim, "I4", "%s is finalized, but the slices %08x have not been moved",
               sequence_describe(sim, number).text, ~config->parts_moved);
    check_arrival(sim, number, UINT32_MAX, "is finalized");
}

/* Called when a host has recorded the configuration as finalized. */
static void finalize(struct sim *sim, uint32_t host_index, uint32_t number)
{
    struct sim_config *config = sim->configs[number];
    const struct sim_host *host = &sim->hosts[host_index];
    char author[HOST_ID_BYTES_MAX + 1];
    if (config->is_finalized)
        return;
    check_finalized(sim, number);
    config->is_finalized = true;
    if (config->config.kind >= POOL_DECIDED && sim->report->decided.runs == 0)
        sim->report->decided.runs = sim->report->decided.switches = 1;
    if (config->config.index > config->sequence->base) /* After sequence_rewind(), disks are seen in any order. */
        config->sequence->base = config->config.index;
    sim->report->reconfigurations.finalized++;
    sim->report->machines.without_member +=
        voters_count(config->joined) < config->config.member_count && config->config.index > 0;
    sim->report->decided.compacted_runs |= strcmp(config->config.author, COMPACTION_AUTHOR) == 0;
    if (host->finalizer != PROCESS_NONE &&
        strcmp(reconfigurer_author(sim, host->finalizer, host->finalizer_life, author), config->config.author) != 0)
        sim->report->reconfigurations.taken_over++;
    trace(sim, TRACE_FINALIZED, config->config.index, number, host_index, host->finalizer);
}

/* ---------------------------------------------------------------- I1, I2: links */

/* In a lapse, a configuration needs neither a decision nor a link. It still must not rival a finalized one. */
static void admit(struct sim *sim, uint32_t host_index, uint32_t number)
{
    if (sim->losses.lapse != LAPSE_ALL || number == CONFIG_NONE || sequence_contains(sim, number))
        return;
    struct sequence *sequence = sequence_of(sim, number);
    sequence->count = index_of(sim, number) + 1;
    for (uint32_t at = number; index_of(sim, at) > 0; at = sequence_find(sim, sim->configs[at]->config.parent)) {
        const uint32_t index = index_of(sim, at);
        if (index <= sequence->base && sequence->numbers[index] != at)
            broken(sim, "fork", "host %s stores %s, but %s is finalized", host_name(sim, host_index),
                   sequence_describe(sim, number).text, sequence_describe(sim, sequence->numbers[sequence->base]).text);
        sequence->numbers[index] = at;
    }
}

static void watch_pending(struct sim *sim, uint32_t host_index, uint32_t number, uint32_t next)
{
    struct sequence *sequence = sequence_of(sim, number);
    admit(sim, host_index, next);
    const struct sim_config *config = sim->configs[number];
    const struct config *successor = &sim->configs[next]->config;
    const char *host = host_name(sim, host_index);
    if (!config_id_equal(successor->parent, config->config.id) || successor->index != config->config.index + 1)
        broken(sim, "I1", "host %s stores %s as the successor of %s, which is not its parent", host,
               sequence_describe(sim, next).text, sequence_describe(sim, number).text);
    else if (successor->index < sequence->count && !sequence_contains(sim, next))
        broken(sim, "I1", "host %s stores %s as the successor of c%u, but another host stored %s", host,
               sequence_describe(sim, next).text, config->config.index,
               sequence_describe(sim, sequence->numbers[successor->index]).text);
    else if (config->chosen != next)
        broken(sim, "I9", "host %s stores %s as the successor of c%u, but no deciding quorum has accepted it", host,
               sequence_describe(sim, next).text, config->config.index);
    else if (!config->is_finalized)
        broken(sim, "pending", "%s is the successor of %s, which is not finalized", sequence_describe(sim, next).text,
               sequence_describe(sim, number).text);
    else if (successor->index == CONFIG_COUNT_MAX)
        broken(sim, "liveness", "shard %u is changed without end", sequence->shard);
    else if (successor->index == sequence->count)
        sequence->numbers[sequence->count++] = next;
}

/* Check a configuration that a host records as finalized. Its index must be at least `index_min`. */
static void watch_final(struct sim *sim, uint32_t host_index, uint32_t number, uint32_t index_min)
{
    const char *host = host_name(sim, host_index);
    admit(sim, host_index, number);
    if (number != CONFIG_NONE && number >= sim->cluster.shard_count && index_of(sim, number) == 0)
        maps_watch_first(sim, number, true);
    if (number == CONFIG_NONE || !sequence_contains(sim, number))
        broken(sim, "I1", "host %s records %s as finalized, but no host has stored it as a successor", host,
               number == CONFIG_NONE ? "an invalid configuration" : sequence_describe(sim, number).text);
    else if (index_of(sim, number) < index_min)
        broken(sim, "I2", "host %s records %s as the last finalized configuration; expected c%u or later", host,
               sequence_describe(sim, number).text, index_min);
    else
        finalize(sim, host_index, number);
}

static void watch_link(struct sim *sim, uint32_t host_index, uint32_t number, struct store_txn *txn)
{
    struct config_shadow *shadow = shadow_of(sim, host_index, number);
    struct link link;
    CHECK(store_link_get(txn, shadow->slot, &link) == AREG_OK);
    if (link.status == LINK_NONE && shadow->link == LINK_NONE)
        return;
    const bool is_as_before = link.status == shadow->link && shadow->next != CONFIG_NONE &&
                              slice_equal(link.descriptor, sim->configs[shadow->next]->descriptor);
    if (is_as_before)
        return;
    if (link.status == LINK_FINALIZED && link.descriptor.bytes == 0) {
        /* --accept-data leaves such a link where it has undone the configuration that was named. */
        const bool was_set_back = sim->configs[number]->accepted_as_retired & disaster_bit(host_index);
        if (!sequence_of(sim, number)->is_dropped && !was_set_back)
            broken(sim, "I10", "host %s deletes %s, but no map has dropped its pool", host_name(sim, host_index),
                   sequence_describe(sim, number).text);
        shadow->link = LINK_FINALIZED;
        return;
    }
    const uint32_t next = link.status == LINK_NONE ? CONFIG_NONE : sequence_number(sim, link.descriptor);
    /* A rival that an interrupted rescue has filled is retired by the configuration with its own index. */
    const uint32_t index_min = shadow->next == CONFIG_NONE ? index_of(sim, number) + sequence_contains(sim, number)
                                                           : index_of(sim, shadow->next);
    if (link.status < shadow->link) {
        broken(sim, "I2", "host %s reverted the successor of %s to an earlier state", host_name(sim, host_index),
               sequence_describe(sim, number).text);
    } else if (next == CONFIG_NONE) {
        broken(sim, "I1", "host %s stores a successor of %s that cannot be decoded", host_name(sim, host_index),
               sequence_describe(sim, number).text);
    } else if (link.status == LINK_PENDING && shadow->link == LINK_PENDING) {
        broken(sim, "I1", "host %s stored %s as the successor of c%u, but now stores %s", host_name(sim, host_index),
               sequence_describe(sim, shadow->next).text, index_of(sim, number), sequence_describe(sim, next).text);
    } else if (link.status == LINK_PENDING) {
        watch_pending(sim, host_index, number, next);
    }
    shadow->link = link.status;
    shadow->next = next;
    const int member_index = sequence_member(sim->configs[number], host_index);
    if (member_index >= 0 && link.status != LINK_NONE)
        voters_add(&sim->configs[number]->linked, (unsigned)member_index);
    if (link.status == LINK_FINALIZED)
        watch_final(sim, host_index, next, index_min);
}

static void watch_host_final(struct sim *sim, uint32_t host_index, struct sequence *sequence, struct store_txn *txn)
{
    struct sequence_host *host = &sequence->hosts[host_index];
    const uint32_t before = host->final;
    struct slice descriptor;
    char name[32];
    snprintf(name, sizeof name, "final.%u", sequence->shard);
    const enum areg_error error = store_meta_get(txn, name, &descriptor);
    CHECK(error == AREG_OK || error == AREG_ENOTFOUND);
    if (error == AREG_ENOTFOUND) {
        if (before != CONFIG_NONE && !sequence->is_dropped)
            broken(sim, "I2", "host %s lost its record of %s as finalized", host_name(sim, host_index),
                   sequence_describe(sim, before).text);
        host->final = CONFIG_NONE;
        return;
    }
    if (before != CONFIG_NONE && slice_equal(descriptor, sim->configs[before]->descriptor))
        return;
    host->final = sequence_number(sim, descriptor);
    watch_final(sim, host_index, host->final, before == CONFIG_NONE ? 0 : index_of(sim, before));
}

/* ---------------------------------------------------------------- transfers */

/* Check a worker's report that all registers of these parts are moved. */
static void check_moved(struct sim *sim, uint32_t host_index, uint32_t number, uint32_t parts)
{
    sim->configs[number]->parts_moved |= parts;
    trace(sim, TRACE_MOVED, host_index, number, parts, 0);
    check_arrival(sim, number, parts, "has slices reported as moved");
    losses_watch_source(sim, number);
}

static void watch_transfer(struct sim *sim, uint32_t host_index, uint32_t number, struct store_txn *txn)
{
    const uint32_t final = sequence_of(sim, number)->hosts[host_index].final;
    struct config_shadow *shadow = shadow_of(sim, host_index, number);
    struct stored_transfer now;
    CHECK(store_transfer_get(txn, shadow->slot, &now) == AREG_OK);
    const struct transfer_progress *before = &shadow->transfer;
    if ((before->parts_given & ~now.progress.parts_given) || (before->parts_moved & ~now.progress.parts_moved))
        broken(sim, "I2", "host %s lost transfer progress of %s", host_name(sim, host_index),
               sequence_describe(sim, number).text);
    const uint32_t moved = now.progress.parts_moved & ~before->parts_moved;
    const bool is_known = final != CONFIG_NONE && index_of(sim, final) >= index_of(sim, number);
    /* Skip the check after finalization: all parts then count as moved, and operations may complete in a successor. */
    if (moved && index_of(sim, number) > 0 && !is_known && !sim->configs[number]->is_finalized)
        check_moved(sim, host_index, number, moved);
    sim->report->reconfigurations.registers_moved += now.progress.register_count - before->register_count;
    sim->report->reconfigurations.bytes_moved += now.progress.bytes - before->bytes;
    shadow->transfer = now.progress;
}

/* ---------------------------------------------------------------- checking a whole disk */

/* A whole disk is checked once in this many commits, or once in `key_count` commits if that is larger. */
enum { FULL_LOOK_COMMITS = 16 };

/* Up to this many registers, or configurations of a host, all are checked after every commit. */
enum { FEW_KEYS = 16, FEW_CONFIGS = 16 };

static void list_sequence(struct sim *sim, uint32_t host_index, struct sequence *sequence)
{
    struct sim_host *host = &sim->hosts[host_index];
    if (sequence->hosts[host_index].is_listed)
        return;
    sequence->hosts[host_index].is_listed = true;
    CHECK(array_grow((void **)&host->sequences, host->sequence_count, &host->sequence_room, sizeof(struct sequence *)));
    host->sequences[host->sequence_count++] = sequence;
}

void watch_touch(struct sim *sim, uint32_t host_index, const struct request *request)
{
    struct sequence *sequence = sequence_find_shard(sim, request->shard);
    if (!sequence)
        return;
    list_sequence(sim, host_index, sequence);
    sequence->hosts[host_index].is_touched = true;
}

static void list_config(struct sim *sim, uint32_t host_index, uint32_t number)
{
    struct sim_host *host = &sim->hosts[host_index];
    struct sequence *sequence = sequence_of(sim, number);
    CHECK(array_grow((void **)&host->configs, host->config_count, &host->config_room, sizeof *host->configs));
    uint32_t place = host->config_count++;
    for (; place > 0 && host->configs[place - 1] > number; place--)
        host->configs[place] = host->configs[place - 1];
    host->configs[place] = number;
    list_sequence(sim, host_index, sequence);
    sequence->hosts[host_index].is_touched = true;
}

static uint32_t number_of_slot(const struct sim *sim, uint32_t host_index, uint32_t slot, struct slice descriptor)
{
    const uint32_t number = sequence_find_descriptor(sim, descriptor);
    return number != CONFIG_NONE && shadow_of(sim, host_index, number)->slot == slot ? number : CONFIG_NONE;
}

/* Check a configuration that has newly appeared on a host's disk. */
static uint32_t watch_joined(struct sim *sim, uint32_t host_index, uint32_t slot, struct slice descriptor)
{
    struct sim_host *host = &sim->hosts[host_index];
    const uint32_t number = sequence_number(sim, descriptor);
    const int member_index = number == CONFIG_NONE ? -1 : sequence_member(sim->configs[number], host_index);
    if (member_index < 0) {
        broken(sim, "member", "host %s joined %s, but is not listed as a member", host->id.text,
               number == CONFIG_NONE ? "an invalid configuration" : sequence_describe(sim, number).text);
        return CONFIG_NONE;
    }
    /* Genesis lists no incarnations, so a host with a new disk stores it again, but must not serve it. */
    struct sim_config *config = sim->configs[number];
    const uint64_t incarnation = config->config.members[member_index].incarnation;
    if (!sequence_has_forgotten(sim, number, (unsigned)member_index))
        voters_add(&config->joined, (unsigned)member_index);
    if (incarnation != (number < sim->cluster.shard_count ? 0 : host->incarnation))
        broken(sim, "member", "host %s is a member of %s under another incarnation", host->id.text,
               sequence_describe(sim, number).text);
    struct config_shadow *shadow = &config->shadows[member_index];
    if (!shadow->registers) {
        shadow->registers = calloc(config->sequence->key_room + 1, sizeof *shadow->registers);
        CHECK(shadow->registers != NULL);
        list_config(sim, host_index, number);
    }
    shadow->slot = slot;
    if (number >= sim->cluster.shard_count && config->config.index == 0)
        maps_watch_first(sim, number, false);
    return number;
}

/* Check a configuration that has disappeared from a host's disk. */
static void watch_deleted(struct sim *sim, uint32_t host_index, uint32_t number)
{
    struct config_shadow *shadow = shadow_of(sim, host_index, number);
    if (shadow->link != LINK_FINALIZED && !sequence_of(sim, number)->is_dropped)
        broken(sim, "I10", "host %s deleted %s before recording it as retired", host_name(sim, host_index),
               sequence_describe(sim, number).text);
    free(shadow->registers);
    *shadow = (struct config_shadow){.next = CONFIG_NONE};
}

static void watch_registers(struct sim *sim, uint32_t host_index, uint32_t number, struct store_txn *txn, bool is_full)
{
    static struct stored_register found;
    struct sim_host *host = &sim->hosts[host_index];
    struct config_shadow *shadow = shadow_of(sim, host_index, number);
    const struct sequence *sequence = sequence_of(sim, number);
    const bool is_every = is_full || sequence->key_count <= FEW_KEYS;
    bool is_empty = is_every || shadow->is_empty;
    for (uint32_t place = 0; place < sequence->key_count; place++) {
        const uint32_t i = sequence->keys[place];
        if (!is_every && !(host->touched[i / 64] >> i % 64 & 1))
            continue;
        const struct slice key = slice_borrow(sim->keys[i].text, sim->keys[i].text_bytes);
        const enum areg_error error = store_register_get(txn, shadow->slot, key, &found);
        CHECK(error == AREG_OK || error == AREG_ENOTFOUND || error == AREG_ECORRUPT);
        shadow->registers[place].was_corrupt |= error == AREG_ECORRUPT;
        watch_register(sim, host_index, number, i, error == AREG_OK ? &found : NULL);
        for (uint32_t j = 0; j < store_fragment_count(&found); j++)
            if (!store_memory_has_fragment(txn, store_fragment_at(&found, j)))
                broken(sim, "P2", "host %s freed a fragment of %s that %s still names", host_name(sim, host_index),
                       sim->keys[i].text, sequence_describe(sim, number).text);
        is_empty = is_empty && error != AREG_OK;
    }
    if (sequence->shard == MAP_SHARD &&
        store_register_get(txn, shadow->slot, slice_borrow(MAP_KEY, strlen(MAP_KEY)), &found) == AREG_OK) {
        for (uint32_t i = 0; i < found.entry_count; i++)
            maps_stored(sim, host_index, number, &found.entries[i].entry);
        is_empty = false;
    }
    shadow->is_empty = is_empty;
}

/* Find added configurations. */
static void watch_memberships(struct sim *sim, uint32_t host_index, struct store_txn *txn, bool is_full)
{
    struct sim_host *host = &sim->hosts[host_index];
    struct slice descriptor;
    for (uint32_t slot = is_full ? 1 : host->slot_max + 1; store_config_next(txn, &slot, &descriptor) == AREG_OK;
         slot++) {
        if (number_of_slot(sim, host_index, slot, descriptor) == CONFIG_NONE)
            watch_joined(sim, host_index, slot, descriptor);
        host->slot_max = slot;
    }
}

static bool has_few_shards(const struct sim *sim, uint32_t host_index)
{
    return sim->hosts[host_index].sequence_count <= FEW_CONFIGS && !sim_has_tenants(sim);
}

/* Retired, empty configurations are skipped, except in a full check. So are the untouched ones among many. */
static bool is_due(const struct sim *sim, uint32_t host_index, uint32_t number, bool is_full)
{
    const struct config_shadow *shadow = shadow_of(sim, host_index, number);
    const bool is_touched = has_few_shards(sim, host_index) || sequence_of(sim, number)->hosts[host_index].is_touched;
    return is_full || (is_touched && (!shadow->is_empty || shadow->link != LINK_FINALIZED));
}

/* Returns how many are due, and removes those that the host has deleted from its list. */
static uint32_t find_due(struct sim *sim, uint32_t host_index, struct store_txn *txn, bool is_full, uint32_t *due)
{
    struct sim_host *host = &sim->hosts[host_index];
    uint32_t due_count = 0;
    uint32_t kept_count = 0;
    for (uint32_t i = 0; i < host->config_count; i++) {
        const uint32_t number = host->configs[i];
        uint32_t slot;
        if (!is_due(sim, host_index, number, is_full)) {
            host->configs[kept_count++] = number;
        } else if (store_config_find(txn, sim->configs[number]->config.id, &slot) == AREG_OK) {
            host->configs[kept_count++] = due[due_count++] = number;
        } else {
            watch_deleted(sim, host_index, number);
        }
    }
    host->config_count = kept_count;
    return due_count;
}

static void watch_configs(struct sim *sim, uint32_t host_index, struct store_txn *txn, bool is_full)
{
    const struct sim_host *host = &sim->hosts[host_index];
    uint32_t *due = malloc((host->config_count + 1) * sizeof *due);
    CHECK(due != NULL);
    const uint32_t due_count = find_due(sim, host_index, txn, is_full, due);
    /* The order matters: decisions justify finalization, and finalization justifies deleting data. */
    for (uint32_t i = 0; i < due_count; i++)
        watch_acceptor(sim, host_index, due[i], txn);
    for (uint32_t i = 0; i < due_count; i++)
        watch_link(sim, host_index, due[i], txn);
    for (uint32_t i = 0; i < host->sequence_count; i++) {
        struct sequence_host *of_host = &host->sequences[i]->hosts[host_index];
        if (is_full || of_host->is_touched || has_few_shards(sim, host_index))
            watch_host_final(sim, host_index, host->sequences[i], txn);
        of_host->is_touched &= host->txn != NULL; /* The open transaction may have touched it. */
    }
    for (uint32_t i = 0; i < due_count; i++) {
        watch_transfer(sim, host_index, due[i], txn);
        watch_registers(sim, host_index, due[i], txn, is_full);
    }
    free(due);
}

static void look(struct sim *sim, uint32_t host_index, bool is_full)
{
    if (losses_is_abandoned(sim, host_index))
        return;
    struct store_txn *txn = host_begin(&sim->hosts[host_index], STORE_READ);
    list_sequence(sim, host_index, sim->sequence);
    watch_memberships(sim, host_index, txn, is_full);
    watch_configs(sim, host_index, txn, is_full);
    if (!sim->hosts[host_index].txn)
        memset(sim->hosts[host_index].touched, 0, sizeof sim->hosts[host_index].touched);
    store_abort(txn);
}

void watch_disk(struct sim *sim, uint32_t host_index)
{
    look(sim, host_index, true);
}

void watch_lost_sweeps(struct sim *sim, uint32_t host_index)
{
    const struct sim_host *host = &sim->hosts[host_index];
    for (const uint32_t *number = host->configs; number < host->configs + host->config_count; number++) {
        struct shadow *const registers = shadow_of(sim, host_index, *number)->registers;
        for (uint32_t i = 0; i < sequence_of(sim, *number)->key_count; i++)
            registers[i].trimmed = registers[i].confirmed = registers[i].promised = TAG_ZERO;
    }
}

void watch_commit(struct sim *sim, uint32_t host_index)
{
    const unsigned commits = sim->options.key_count > FULL_LOOK_COMMITS ? sim->options.key_count : FULL_LOOK_COMMITS;
    look(sim, host_index, sim->report->commit_count % (sim_has_tenants(sim) ? SIM_KEY_MAX : commits) == 0);
}

void sequence_rewind(struct sim *sim)
{
    const struct sim_reconfigurations counts = sim->report->reconfigurations;
    for (uint32_t i = 0; i < sim->sequences.count; i++) {
        struct sequence *sequence = sequence_at(sim, i);
        sequence->count = sequence->count > 0;
        sequence->base = sequence->floor = 0;
    }
    for (uint32_t i = 0; i < sim->config_count; i++) {
        struct sim_config *config = sim->configs[i];
        config->linked = (struct voters){0};
        config->parts_moved = config->votes_count = config->quiet_count = 0;
        config->chosen = CONFIG_NONE;
        config->is_finalized = config->config.index == 0 && sequence_contains(sim, i);
    }
    for (uint32_t i = 0; i < sim->host_count; i++) {
        if (sim->hosts[i].is_lost || losses_is_abandoned(sim, i))
            continue;
        host_forget(sim, i);
        watch_disk(sim, i);
    }
    sim->report->reconfigurations = counts;
}

/* ---------------------------------------------------------------- replies */

/*
 * A host that lost its disk must not answer as its old incarnation (docs/internals/protocol.md, "Who may answer"). If
 * the old one has neither registered nor served in genesis, nothing is forgotten, and the new one may register instead.
 */
static void watch_memory(struct sim *sim, uint32_t host_index, const struct request *request)
{
    const uint32_t number = sequence_find(sim, request->config);
    const int member_index = number == CONFIG_NONE ? -1 : sequence_member(sim->configs[number], host_index);
    const bool is_of_members = message_has_key(request->kind) || request->kind == MESSAGE_LIST_KEYS ||
                               request->kind == MESSAGE_READ_CONFIG || request->kind == MESSAGE_PREPARE ||
                               request->kind == MESSAGE_ACCEPT || request->kind == MESSAGE_TRANSFER;
    const bool registers = request->kind == MESSAGE_REGISTERED && !registration_is_refusal(request);
    if (member_index < 0 || !(is_of_members || registers))
        return;
    uint64_t *founder = &sim->configs[number]->founders[member_index];
    if (is_of_members && sequence_has_forgotten(sim, number, (unsigned)member_index))
        broken(sim, "amnesia", "host %s serves %s after losing its disk", host_name(sim, host_index),
               sequence_describe(sim, number).text);
    else if (number < sim->cluster.shard_count && *founder == 0)
        *founder = sim->hosts[host_index].incarnation;
}

uint32_t watch_answer(struct sim *sim, uint32_t host_index, struct store_txn *txn, const struct request *request,
                      const struct reply *reply)
{
    uint32_t slot;
    struct link link;
    if (reply->status == REPLY_OK)
        watch_memory(sim, host_index, request);
    if (sim->config_count == sim->cluster.shard_count && reply->next.status == LINK_NONE)
        return CONFIG_NONE;
    /* A retired configuration must not be served, because its data may be deleted. */
    const bool is_of_registers = message_has_key(request->kind) || request->kind == MESSAGE_LIST_KEYS;
    if (is_of_registers && reply->status == REPLY_OK && store_config_find(txn, request->config, &slot) == AREG_OK &&
        store_link_get(txn, slot, &link) == AREG_OK && link.status == LINK_FINALIZED)
        broken(sim, "I10", "host %s serves a configuration that it has recorded as retired",
               host_name(sim, host_index));
    return reply->next.status == LINK_NONE ? CONFIG_NONE : sequence_number(sim, reply->next.descriptor);
}

void watch_told(struct sim *sim, uint32_t host_index, uint32_t told)
{
    if (told != CONFIG_NONE && !sequence_contains(sim, told) && !losses_is_abandoned(sim, host_index))
        broken(sim, "I3", "host %s replied with %s, which is not in the sequence", host_name(sim, host_index),
               sequence_describe(sim, told).text);
}

void watch_known(struct sim *sim, uint32_t client_index, uint32_t number, bool is_finalized)
{
    char name[PROCESS_NAME_BYTES];
    process_name(sim, client_index, name);
    if (number == CONFIG_NONE ||
        (!sequence_contains(sim, number) && (is_finalized || !sequence_has_chosen(sim, number))))
        broken(sim, "I3", "%s returned %s, which is not in the sequence", name,
               number == CONFIG_NONE ? "an invalid configuration" : sequence_describe(sim, number).text);
    else if (is_finalized && !sim->configs[number]->is_finalized)
        broken(sim, "I3", "%s returned %s as finalized, but no host has recorded that", name,
               sequence_describe(sim, number).text);
}

void watch_propagated(struct sim *sim, const struct sequence *sequence, uint32_t index)
{
    const uint32_t parent = sequence->numbers[index - 1];
    const struct sim_config *config = sim->configs[parent];
    if (!decide(config, config->linked))
        broken(sim, "I11", "an operation completed in c%u, but only %u hosts of c%u store it as their successor", index,
               voters_count(config->linked), config->config.index);
}

static bool is_kept(const struct sim *sim, const struct config_shadow *shadow, uint32_t host_index,
                    const struct host_job_item *item)
{
    const struct request *request = &item->request;
    const bool is_linked = shadow && shadow->link != LINK_NONE;
    switch (request->kind) {
    case MESSAGE_WRITE_CONFIG:
        return is_linked;
    case MESSAGE_PREPARE:
        return !item->is_granted || is_linked ||
               (shadow && ballot_order(shadow->promised, request->prepare.ballot) >= 0);
    case MESSAGE_ACCEPT:
        return !item->is_granted || is_linked ||
               (shadow && ballot_order(shadow->accepted, request->accept.ballot) >= 0);
    case MESSAGE_JOIN:
        return shadow != NULL;
    case MESSAGE_FINALIZE: {
        const uint32_t number = sequence_find(sim, request->config);
        const uint32_t final = number == CONFIG_NONE ? CONFIG_NONE : sequence_of(sim, number)->hosts[host_index].final;
        return !item->is_granted || (final != CONFIG_NONE && index_of(sim, final) >= index_of(sim, number));
    }
    case MESSAGE_TRANSFER:
        return shadow && (request->transfer.parts & ~shadow->transfer.parts_given) == 0;
    default:
        return true;
    }
}

/* The commit that stores a decided successor may also drop its pool. Then no disk ever shows the link. */
static bool is_dropped_by_same_commit(const struct sim *sim, uint32_t host_index, const struct host_job_item *item)
{
    return item->told != CONFIG_NONE && sequence_has_chosen(sim, item->told) && !item->was_dropped &&
           map_has_dropped(sim->hosts[host_index].snapshot->map, sequence_of(sim, item->told)->shard);
}

void watch_config_reply(struct sim *sim, uint32_t host_index, const struct host_job_item *item)
{
    const struct request *request = &item->request;
    const struct sim_host *host = &sim->hosts[host_index];
    if (!is_dropped_by_same_commit(sim, host_index, item))
        watch_told(sim, host_index, item->told);
    if (item->status != REPLY_OK || request->kind < MESSAGE_READ_CONFIG || losses_is_abandoned(sim, host_index))
        return;
    const uint32_t number = sequence_find(sim, request->config);
    const struct config_shadow *shadow = number == CONFIG_NONE ? NULL : shadow_of(sim, host_index, number);
    if (number != CONFIG_NONE && sequence_of(sim, number)->is_dropped)
        return;
    if (shadow && !shadow->slot)
        shadow = NULL;
    if (!is_kept(sim, shadow, host_index, item)) {
        const bool is_consensus = request->kind == MESSAGE_PREPARE || request->kind == MESSAGE_ACCEPT;
        broken(sim, is_consensus ? "I9" : "I8",
               "host %s acknowledged the request \"%s\", but its effect is not on disk", host->id.text,
               trace_message_name(request->kind));
        return;
    }
    if (request->kind == MESSAGE_ACCEPT && item->is_granted && shadow)
        vote(sim, host_index, number, request->accept.ballot, sequence_number(sim, request->descriptor));
}
