#include "sim/disaster/losses.h"

#include "core/register/lineage.h"
#include "sim/fragments.h"
#include "sim/inside.h"

#include <string.h>

/* Several rounds of greetings, with a clock at half speed. */
#define FENCED_NS (10 * SECOND)

/* ---------------------------------------------------------------- lapses */

static bool is_among(const char *name, const char *const *names)
{
    while (*names && strcmp(name, *names) != 0)
        names++;
    return *names != NULL;
}

bool losses_excuse(const struct sim *sim, const char *name, uint32_t key_index)
{
    static const char *const of_configurations[] = {"I1",      "I2", "I3", "I4",     "I9",      "I11",
                                                    "pending", "P1", "P3", "wanted", "outcome", NULL};
    static const char *const of_versions[] = {"D2", "X2", NULL};
    static const char *const of_values[] = {"I4",   "I5",      "I7", "I11", "D1", "D3", "turn", "outcome",
                                            "base", "listing", "E2", "X1",  "X3", "F1", NULL};
    if (key_index == UINT32_MAX) /* A call may fail for any of the keys that it uses. */
        return (sim->losses.lapse == LAPSE_ALL && is_among(name, of_configurations)) ||
               (fate_of(sim, key_index) == FATE_GIVEN_UP && strcmp(name, "outcome") == 0);
    const enum fate fate = sim->losses.is_rewinding ? FATE_GIVEN_UP : fate_of(sim, key_index);
    return (fate >= FATE_RENUMBERED && is_among(name, of_versions)) ||
           (fate == FATE_GIVEN_UP && is_among(name, of_values));
}

/* Without its quorum, a configuration may also lack the fragments of a write that was under way. */
bool losses_may_be_lost(const struct sim *sim, uint32_t key_index)
{
    const struct remnant *remnant = &sim->losses.remnants[key_index];
    return sim->losses.has_struck && (remnant->is_damaged || !remnant->is_at_rest);
}

bool losses_is_abandoned(const struct sim *sim, uint32_t host_index)
{
    return sim->losses.abandoned & disaster_bit(host_index);
}

static bool is_undone(const struct sim *sim, uint32_t number)
{
    if (number == CONFIG_NONE)
        return false;
    const struct sim_config *config = sim->configs[number];
    return !sequence_contains(sim, number) || config->config.index > config->sequence->base;
}

bool losses_shows_undone_change(const struct sim *sim, uint32_t host_index)
{
    const struct sim_host *host = &sim->hosts[host_index];
    bool shows = false;
    for (const uint32_t *number = host->configs; number < host->configs + host->config_count; number++)
        shows |= is_undone(sim, *number) || is_undone(sim, shadow_of(sim, host_index, *number)->next);
    for (uint32_t i = 0; i < host->sequence_count; i++)
        shows |= is_undone(sim, host->sequences[i]->hosts[host_index].final);
    return shows && sim->losses.lapse == LAPSE_ALL;
}

static void begin_lapse(struct sim *sim, enum lapse lapse)
{
    struct losses *losses = &sim->losses;
    sim_check_history(sim);
    for (uint32_t i = 0; i < sim->options.key_count && lapse == LAPSE_ALL && losses->lapse != LAPSE_ALL; i++)
        losses->remnants[i].forced = sim->keys[i].completed;
    losses->lapse = lapse > losses->lapse ? lapse : losses->lapse;
}

void losses_allow_restore(struct sim *sim)
{
    begin_lapse(sim, LAPSE_ALL);
    fates_give_up_all(sim);
}

void losses_allow_force(struct sim *sim)
{
    begin_lapse(sim, LAPSE_VALUES);
    fates_give_up_transactions(sim);
}

static void abandon_named(struct sim *sim, const struct rescue *rescue)
{
    for (uint32_t i = 0; i < sim->host_count; i++) {
        /* In a run, a host that is down for a moment may be named because it is empty. */
        const bool is_off = sim->options.has_disaster ? disaster_absent(sim) >> i & 1 : !host_is_up(sim, i);
        const uint64_t named = (uint64_t)disaster_is_named(sim, rescue, i) << i;
        sim->losses.named |= named;
        if (is_off || heartbeats_is_fenced(sim, i))
            sim->losses.abandoned |= named;
    }
    sim->losses.is_rewinding = true;
    sequence_rewind(sim);
    sim->losses.is_rewinding = false;
}

void losses_allow_rescue(struct sim *sim, const struct sequence *sequence, const struct rescue *rescue)
{
    sim->losses.has_struck = true;
    if (!rescue->may_force && rescue->on_lost == ON_LOST_KEEP)
        return;
    begin_lapse(sim, rescue->may_force ? LAPSE_ALL : LAPSE_VALUES);
    if (rescue->may_force)
        abandon_named(sim, rescue);
    fates_allow_rescue(sim, sequence, rescue);
}

/* Force may also finish another admin's change, whose registers were moved without it. */
void losses_watch_change(struct sim *sim, const struct sim_change *change)
{
    if (!change->is_forced || change->error != AREG_OK || change->pending != CONFIG_NONE)
        return;
    const struct config *config = &sim->configs[change->current]->config;
    if (strcmp(config->reason, RESCUE_REASON_FORCED) == 0)
        sim->disaster.forced_count = config->index + 1;
}

/* ---------------------------------------------------------------- remnants */

/** What the members of one configuration have of one tag. */
struct holding {
    struct voters listing;
    struct voters intact;
};

static bool has_disk(const struct sim *sim, uint32_t number, unsigned member_index)
{
    return !sequence_has_forgotten(sim, number, member_index);
}

static struct holding find_holding(struct sim *sim, uint32_t number, uint32_t key_index, struct tag tag,
                                   uint64_t absent)
{
    const struct sim_config *config = sim->configs[number];
    struct holding holding = {0};
    for (unsigned i = 0; i < config->config.member_count; i++) {
        if (!has_disk(sim, number, i) || absent >> config->hosts[i] & 1)
            continue;
        const enum areg_error error = host_fragment(sim, config->hosts[i], number, key_index, tag);
        if (error != AREG_ENOTFOUND)
            voters_add(&holding.listing, i);
        if (error == AREG_OK)
            voters_add(&holding.intact, i);
    }
    return holding;
}

/* Restored hosts serve before the admin acts, and clients may then replace a value that too few of the copies have. */
static bool must_survive(struct sim *sim, uint32_t number, uint32_t key_index, struct tag tag, uint64_t absent)
{
    const struct code code = sim->configs[number]->config.code;
    const struct named *named = names_find(&sim->names, key_index, tag);
    const struct holding holding = find_holding(sim, number, key_index, tag, absent);
    if (!named || !(named->is_completed || named->facts.is_chosen) ||
        voters_count(voters_common(holding.intact, code_holders(code))) < code.k)
        return false;
    return sim->losses.lapse == LAPSE_NONE || code_is_quorum(code, QUORUM_WRITE, holding.listing);
}

/** The newest entries of a register in one configuration. */
struct finding {
    struct tag kept; /* the newest that must survive */
    struct tag kept_version;
    struct tag newest; /* on any disk that is left; also a tag that was trimmed or confirmed */
    struct tag newest_version;
    bool is_doubtful;
};

static struct finding find_in(struct sim *sim, uint32_t number, uint32_t key_index, uint64_t absent)
{
    static struct stored_register found;
    const struct sim_config *config = sim->configs[number];
    struct finding finding = {0};
    struct tag confirmed = TAG_ZERO;
    struct voters silent = voters_minus(voters_all(config->config.code.n), code_deciders(config->config.code));
    for (unsigned i = 0; i < config->config.member_count; i++) {
        if (!has_disk(sim, number, i) || absent >> config->hosts[i] & 1 ||
            sequence_was_corrupt(sim, config->hosts[i], number, key_index))
            voters_add(&silent, i);
        if (!has_disk(sim, number, i) || !host_register(sim, config->hosts[i], number, key_index, &found))
            continue;
        confirmed = tag_max(confirmed, found.confirmed);
        finding.newest = tag_max(finding.newest, tag_max(found.trimmed, found.confirmed));
        for (uint32_t j = 0; j < found.entry_count; j++) {
            const struct tag tag = found.entries[j].entry.tag;
            const struct named *named = names_find(&sim->names, key_index, tag);
            const struct tag version = named && !tag_is_zero(named->facts.version) ? named->facts.version : tag;
            finding.newest = tag_max(finding.newest, tag);
            finding.newest_version = tag_max(finding.newest_version, version);
            if (tag_compare(tag, finding.kept) > 0 && must_survive(sim, number, key_index, tag, absent)) {
                finding.kept = tag;
                finding.kept_version = version;
            }
        }
    }
    if (tag_compare(confirmed, finding.kept) > 0) /* Hosts are about to drop it. */
        finding.kept = finding.kept_version = TAG_ZERO;
    finding.is_doubtful = code_is_quorum(config->config.code, QUORUM_WRITE, silent);
    return finding;
}

/* A transfer that has moved a value does not look at its source again when the copy is damaged. */
static void find_remnant(struct sim *sim, uint32_t key_index, struct sim_view view, uint64_t absent)
{
    struct remnant *remnant = &sim->losses.remnants[key_index];
    const struct slice key = sim_key_name(sim, key_index);
    /* Nobody knows of rot before a scrub, so the admin may be told to empty a fenced copy with a needed fragment. */
    if (fragments_find_rot(sim, view.current, key).bits && code_hands_off(sim->configs[view.current]->config.code))
        absent |= sim->losses.set_back;
    struct finding finding = find_in(sim, view.current, key_index, absent);
    bool has_newer = !tag_equal(finding.newest, finding.kept);
    if (view.pending != CONFIG_NONE) {
        const struct finding moved = find_in(sim, view.pending, key_index, absent);
        if (!tag_is_zero(moved.kept) || remnant->is_damaged || fragments_find_rot(sim, view.pending, key).bits) {
            has_newer =
                !tag_equal(moved.newest, moved.kept) || tag_compare(finding.newest_version, moved.kept_version) > 0;
            /* A read of a plain pool must hear the source, too, because a late write may be only there. */
            const bool needs_source = sim->configs[view.pending]->config.kind == POOL_PLAIN;
            const bool is_doubtful = moved.is_doubtful || (needs_source && finding.is_doubtful);
            finding = moved;
            finding.is_doubtful = is_doubtful;
        } else {
            has_newer |= tag_compare(moved.newest_version, finding.kept_version) > 0;
        }
    }
    for (uint32_t i = 0; i < sim->host_count; i++) /* A commit that is under way may bring a newer value. */
        has_newer |= sim->hosts[i].txn && sim->hosts[i].touched[key_index / 64] >> key_index % 64 & 1;
    remnant->version = finding.kept_version;
    remnant->tag = finding.kept;
    remnant->newest = finding.newest;
    remnant->is_doubtful = finding.is_doubtful;
    remnant->is_at_rest = !tag_is_zero(remnant->version) && !has_newer;
}

void losses_find_remnants(struct sim *sim, uint64_t absent, uint32_t filled)
{
    struct losses *losses = &sim->losses;
    struct sim_view view = disaster_view_of(sim, ~absent);
    if (filled != CONFIG_NONE && view.pending == filled)
        view = (struct sim_view){filled, CONFIG_NONE};
    losses->struck_ns = sim->now_ns;
    for (uint32_t i = 0; i < sim->key_count; i++)
        find_remnant(sim, i, view, absent);
}

void losses_watch_request(struct sim *sim, const struct request *request)
{
    if (!sim->losses.has_struck || (!message_is_put(request->kind) && request->kind != MESSAGE_CONFIRM))
        return;
    const uint32_t key_index = host_key_index(sim, request->key);
    const struct entry *entry = &request->put_data.entry;
    if (key_index == UINT32_MAX)
        return;
    struct remnant *remnant = &sim->losses.remnants[key_index];
    if (request->kind == MESSAGE_CONFIRM) {
        /* A write that had completed may be confirmed only now. Hosts then drop the value before it. */
        if (!remnant->is_at_rest && tag_compare(request->confirm.tag, remnant->tag) > 0 &&
            tag_compare(request->confirm.tag, remnant->newest) <= 0)
            remnant->version = TAG_ZERO;
        return;
    }
    const struct named *named = names_find(&sim->names, key_index, remnant->version);
    if (named && (named->value_digest != entry->value_digest || named->flags != (entry->flags & ENTRY_TOMBSTONE)))
        remnant->is_at_rest = false;
}

/*
 * A host that was not restored cannot tell that the others were. So it accepts a FINALIZE from before their restore,
 * although they have lost the registers that were moved to them.
 */
void losses_watch_finalize(struct sim *sim, uint32_t host_index, const struct request *request)
{
    struct losses *losses = &sim->losses;
    const struct sim_config *undone = losses->undone ? sim->configs[losses->undone - 1] : NULL;
    if (!undone || losses->restored & disaster_bit(host_index) ||
        !config_id_equal(undone->config.id, request->config) || undone->parts_moved == UINT32_MAX)
        return;
    for (uint32_t i = 0; i < sim->key_count; i++) {
        losses->remnants[i].version = TAG_ZERO;
        losses->remnants[i].is_at_rest = false;
    }
}

/* ---------------------------------------------------------------- reads */

void losses_watch_source(struct sim *sim, uint32_t number)
{
    const struct config *target = &sim->configs[number]->config;
    const struct sim_config *source = sim->configs[sequence_find(sim, target->parent)];
    const struct code code = source->config.code;
    if (source->gone.bits && code_counts(code) && !code_is_quorum(code, QUORUM_READ, source->linked) &&
        voters_count(voters_union(source->linked, source->gone)) < code.n)
        broken(sim, "I4",
               "a rescue reports slices as moved into c%u, but only %u survivors store it as their successor",
               target->index, voters_count(source->linked));
}

/* The put that has written the value of a read; NULL: there is none. */
static const struct sim_op *find_put(const struct sim *sim, const struct sim_op *read)
{
    for (const struct sim_op *op = sim->ops; op < sim->ops + sim->op_count; op++)
        if (op->kind == CLIENT_PUT && op->key_index == read->key_index && op->value_digest == read->value_digest &&
            op->value_bytes == read->value_bytes)
            return op;
    return NULL;
}

void losses_watch_read(struct sim *sim, const struct sim_op *op)
{
    if (sim->keys[op->key_index].has_intents) /* X5 */
        return;
    if (sim->losses.has_struck && op->kind == CLIENT_GET && op->error == AREG_OK && !find_put(sim, op))
        broken(sim, "value", "%s: a read returned a value that no client has written", sim->keys[op->key_index].text);
}

void losses_give_up(struct sim *sim, uint32_t key_index)
{
    struct remnant *remnant = &sim->losses.remnants[key_index];
    if (remnant->is_at_rest && !remnant->is_doubtful)
        broken(sim, "survival", "%s: the admin is told to replace " TAG_FORMAT ", which had k fragments at rest",
               sim->keys[key_index].text, TAG_ARGUMENTS(remnant->version));
    remnant->is_at_rest = false;
    sim->report->disasters.registers_replaced++;
}

/* Whether the write may be the remnant's own, or a later one. */
static bool may_follow(const struct sim *sim, const struct sim_op *write)
{
    const bool was_over = write->has_ended && write->end_ns <= sim->losses.struck_ns;
    if (!was_over || write->error == AREG_EMAYBE)
        return true;
    return write->error == AREG_OK && tag_compare(write->tag, sim->losses.remnants[write->key_index].version) >= 0;
}

/* Whether a write with a larger version has the value of the read. A repair may bring it after the disaster. */
static bool is_newer(const struct sim *sim, const struct sim_op *read)
{
    const struct tag version = sim->losses.remnants[read->key_index].version;
    for (const struct sim_op *op = sim->ops; op < sim->ops + sim->op_count; op++) {
        const bool is_same = read->error == AREG_OK ? op->kind == CLIENT_PUT && op->value_digest == read->value_digest
                                                    : op->kind == CLIENT_DEL && !tag_is_zero(read->tag);
        if (is_same && op->key_index == read->key_index && op->start_ns <= sim->losses.struck_ns &&
            tag_compare(tag_max(op->tag, op->sent.last), version) > 0)
            return true;
    }
    return false;
}

/* A rescue gives values new versions, so values are compared. */
static bool has_survived(const struct sim *sim, const struct sim_op *read)
{
    const struct remnant *remnant = &sim->losses.remnants[read->key_index];
    const struct named *named = names_find(&sim->names, read->key_index, remnant->version);
    const bool is_deleted = read->error == AREG_ENOTFOUND;
    if (remnant->is_at_rest && (named->flags & ENTRY_TOMBSTONE))
        return is_deleted;
    if (remnant->is_at_rest)
        return !is_deleted && read->value_digest == named->value_digest;
    return is_deleted || may_follow(sim, find_put(sim, read));
}

void losses_check_survival(struct sim *sim, const struct sim_op *read)
{
    const struct remnant *remnant = &sim->losses.remnants[read->key_index];
    const char *key = sim->keys[read->key_index].text;
    if (tag_is_zero(remnant->version) || sim->is_broken)
        return;
    sim->report->disasters.values_kept += remnant->is_at_rest;
    if (!has_survived(sim, read) && !is_newer(sim, read))
        broken(sim, "survival", "%s: " TAG_FORMAT " had k fragments, but a read returns %s under " TAG_FORMAT, key,
               TAG_ARGUMENTS(remnant->version), read->error == AREG_OK ? "an older value" : "nothing",
               TAG_ARGUMENTS(read->tag));
    const uint32_t forced_count = sim->disaster.forced_count;
    if (forced_count > 0 && decisions_apply(sim, sim->sequence->numbers[forced_count - 1]) &&
        tag_compare(read->tag, remnant->forced) <= 0)
        broken(sim, "force", "%s has the version " TAG_FORMAT " after a forced rescue, and had " TAG_FORMAT " before",
               key, TAG_ARGUMENTS(read->tag), TAG_ARGUMENTS(remnant->forced));
}

/* ---------------------------------------------------------------- the end */

void losses_check_return(struct sim *sim, uint32_t host_index)
{
    const uint64_t until_ns = sim->now_ns + FENCED_NS;
    const uint64_t entry_count = host_stats(&sim->hosts[host_index]).entry_count;
    host_start(sim, host_index);
    while (!sim->is_broken && !heartbeats_is_fenced(sim, host_index) && sim_step(sim, until_ns))
        ;
    if (!heartbeats_is_fenced(sim, host_index))
        broken(sim, "force", "host %s returns after a forced rescue, and is not fenced", host_name(sim, host_index));
    sim_pass(sim, SECOND);
    if (host_stats(&sim->hosts[host_index]).entry_count != entry_count)
        broken(sim, "force", "host %s returns after a forced rescue, and changes its data", host_name(sim, host_index));
    sim->report->disasters.hosts_fenced++;
    host_crash(sim, host_index);
}

void losses_end(struct sim *sim)
{
    struct losses *losses = &sim->losses;
    losses->has_struck = false;
    losses->healed_ns = sim->now_ns;
    sim->report->disasters.without_lapse = losses->lapse == LAPSE_NONE;
    if (losses->lapse == LAPSE_NONE || sim->is_broken)
        return;
    expiry_begin_anew(sim);
    losses->lapse = LAPSE_NONE;
    if (losses->fates.of_transactions != FATE_KEPT)
        transactions_begin_anew(sim);
    losses->first_op = sim->op_count - sim->options.key_count;
    for (uint32_t i = 0; i < sim->options.key_count; i++) {
        struct sim_op *put = &sim->ops[losses->first_op + i];
        struct sim_key *key = &sim->keys[i];
        if (losses->fates.of_keys[i] == FATE_KEPT)
            continue;
        key->completed = put->tag;
        key->written_ns = put->end_ns;
        key->was_deleted = false;
        decisions_begin_anew(sim, put);
    }
}

/* ---------------------------------------------------------------- causes of errors */

void losses_watch_reply(struct sim *sim, const struct reply *reply)
{
    if (reply->status == REPLY_FULL ||
        (reply->status == REPLY_OK && reply->kind == MESSAGE_GET_TAG && reply->tag.is_full))
        sim->losses.full_ns = sim->now_ns;
}

bool losses_was_full(const struct sim *sim, uint64_t since_ns)
{
    return sim->losses.full_ns != 0 && sim->losses.full_ns >= since_ns;
}

bool losses_was_struck(const struct sim *sim, uint64_t since_ns)
{
    return sim->losses.has_struck || sim->losses.healed_ns >= since_ns;
}

static bool has_other_rot(struct sim *sim, uint32_t key_index, const struct fenced_request *fenced)
{
    static struct stored_register found;
    const struct sim_config *config = sim->configs[fenced->number];
    for (unsigned i = 0; i < config->config.member_count; i++) {
        const uint32_t host_index = config->hosts[i];
        if (!voters_has(config->rotted, i) || host_index == fenced->host_index ||
            !host_register(sim, host_index, fenced->number, key_index, &found))
            continue;
        for (uint32_t j = 0; j < found.entry_count; j++)
            if (host_fragment(sim, host_index, fenced->number, key_index, found.entries[j].entry.tag) == AREG_ECORRUPT)
                return true;
    }
    return false;
}

void losses_watch_fenced(struct sim *sim, uint32_t host_index, const struct request *request)
{
    const bool is_read = request->kind == MESSAGE_GET_DATA || request->kind == MESSAGE_CLAIM;
    const uint32_t key_index = is_read ? host_key_index(sim, request->key) : UINT32_MAX;
    const uint32_t number = key_index == UINT32_MAX ? CONFIG_NONE : sequence_find(sim, request->config);
    if (number == CONFIG_NONE || sim->configs[number]->sequence != sim->keys[key_index].sequence)
        return;
    struct fenced_request *fenced = &sim->losses.fenced[key_index];
    *fenced = (struct fenced_request){sim->now_ns, host_index, number, fenced->with_rot_ns};
    if (has_other_rot(sim, key_index, fenced))
        fenced->with_rot_ns = sim->now_ns;
}

/* The fragment may also have rotted after the last refusal. */
bool losses_have_rot_beside_fence(struct sim *sim, uint32_t key_index, uint64_t since_ns)
{
    const struct fenced_request *fenced = &sim->losses.fenced[key_index];
    return fenced->ns > since_ns && (fenced->with_rot_ns > since_ns || has_other_rot(sim, key_index, fenced));
}
