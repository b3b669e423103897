/*
 * The invariants of registers and operations (docs/internals/simulator.md, "What is checked"). The checks use committed
 * data and the results of operations, and do not rely on the engines' internal state.
 */
#include "sim/inside.h"

#include "core/ablation.h"
#include "sim/subjects/floors.h"
#include "sim/subjects/handoffs.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

void broken_for(struct sim *sim, uint32_t key_index, const char *name, const char *format, ...)
{
    if (sim->is_broken || losses_excuse(sim, name, key_index))
        return;
    va_list arguments;
    sim->is_broken = true;
    sim->report->broken_ns = sim->now_ns;
    snprintf(sim->report->broken, sizeof sim->report->broken, "%s", name);
    va_start(arguments, format);
    vsnprintf(sim->report->why, sizeof sim->report->why, format, arguments);
    va_end(arguments);
    trace(sim, TRACE_BROKEN, 0, 0, 0, 0);
}

/* ---------------------------------------------------------------- I6: a tag names one value */

static size_t place_of(const struct names *names, uint32_t key_index, struct tag tag)
{
    uint64_t mixed = (tag.z * UINT64_C(0x9E3779B97F4A7C15)) ^ (tag.w * UINT64_C(0xC2B2AE3D27D4EB4F)) ^ key_index;
    mixed ^= mixed >> 29;
    size_t place = (size_t)(mixed * UINT64_C(0xBF58476D1CE4E5B9) >> 20) & (names->room - 1);
    while (!tag_is_zero(names->table[place].tag) &&
           !(names->table[place].key_index == key_index && tag_equal(names->table[place].tag, tag)))
        place = (place + 1) & (names->room - 1);
    return place;
}

static void grow(struct names *names)
{
    struct names grown = {.room = names->room ? 2 * names->room : 1024, .count = names->count};
    grown.table = calloc(grown.room, sizeof *grown.table);
    CHECK(grown.table != NULL);
    for (size_t i = 0; i < names->room; i++)
        if (!tag_is_zero(names->table[i].tag))
            grown.table[place_of(&grown, names->table[i].key_index, names->table[i].tag)] = names->table[i];
    free(names->table);
    *names = grown;
}

void names_fini(struct names *names)
{
    for (size_t i = 0; i < names->room; i++)
        free(names->table[i].pieces);
    free(names->table);
}

struct named *names_find(const struct names *names, uint32_t key_index, struct tag tag)
{
    if (names->room == 0)
        return NULL;
    struct named *named = &names->table[place_of(names, key_index, tag)];
    return tag_is_zero(named->tag) ? NULL : named;
}

struct named *watch_name(struct sim *sim, uint32_t key_index, const struct entry *entry)
{
    struct names *names = &sim->names;
    if (2 * names->count >= names->room)
        grow(names);
    struct named *named = &names->table[place_of(names, key_index, entry->tag)];
    const uint32_t flags = entry->flags & ENTRY_TOMBSTONE;
    if (tag_is_zero(named->tag)) {
        names->count++;
        *named = (struct named){.tag = entry->tag,
                                .key_index = key_index,
                                .value_bytes = entry->value_bytes,
                                .value_digest = entry->value_digest,
                                .flags = flags};
    } else if (named->value_digest != entry->value_digest || named->value_bytes != entry->value_bytes ||
               named->flags != flags) {
        broken(sim, "I6", "%s: the tag " TAG_FORMAT " has two different values", sim->keys[key_index].text,
               TAG_ARGUMENTS(entry->tag));
    }
    return named;
}

/* ---------------------------------------------------------------- I6: a value has one fragment at each position */

/* Compares the checksums stored with the entries, so later bit rot does not matter. */
static void watch_piece(struct sim *sim, uint32_t host_index, uint32_t number, struct named *named, int position,
                        const struct stored_entry *stored)
{
    const struct sim_config *config = sim->configs[number];
    /* A directory stores the value's location instead of a fragment. */
    if (stored->fragment_bytes == 0 || position < 0 ||
        !voters_has(code_holders(config->config.code), (unsigned)position))
        return;
    const uint8_t k = config->config.code.k;
    const struct piece piece = {k, k == 1 ? 0 : (uint8_t)position, stored->entry.fragment_checksum};
    for (size_t i = 0; i < named->piece_count; i++) {
        const struct piece *known = &named->pieces[i];
        if (known->k != piece.k || known->position != piece.position)
            continue;
        if (known->checksum != piece.checksum)
            broken(sim, "I6", "%s: on host %s, fragment %d of " TAG_FORMAT " differs from an earlier copy",
                   sim->keys[named->key_index].text, sim->hosts[host_index].id.text, position,
                   TAG_ARGUMENTS(named->tag));
        return;
    }
    CHECK(array_grow((void **)&named->pieces, named->piece_count, &named->piece_room, sizeof piece));
    named->pieces[named->piece_count++] = piece;
}

/* ---------------------------------------------------------------- I3: the clients' cluster identity */

void watch_cluster(struct sim *sim, uint32_t client_index)
{
    const struct cluster *known = client_cluster(sim->clients[client_index].engine);
    if (known && memcmp(&known->digest, &sim->cluster.digest, sizeof known->digest) != 0)
        broken(sim, "I3", "client c%u has the wrong cluster identity", client_index + 1);
    const struct map *map = client_map(sim->clients[client_index].engine);
    char name[PROCESS_NAME_BYTES];
    if (map && map->serial != sim->clients[client_index].map_serial)
        maps_watch_copy(sim, process_name(sim, client_index, name), map);
    sim->clients[client_index].map_serial = map ? map->serial : 0;
}

/* ---------------------------------------------------------------- I7: what a host keeps */

static bool lists(const struct stored_register *found, struct tag tag)
{
    for (uint32_t i = 0; i < found->entry_count; i++)
        if (tag_equal(found->entries[i].entry.tag, tag))
            return true;
    return false;
}

/* Whether the code keeps only the newest entry. Its storage cost then does not grow with concurrent writes. */
static bool keeps_one_entry(const struct sim *sim, uint32_t number)
{
    const struct code_costs costs = code_costs(sim->configs[number]->config.code, 1);
    return costs.stored_max == costs.sent;
}

/* Whether the host may have received the tag: it is listed, covered by `trimmed`, or replaced by a newer entry. */
static bool may_have_had(const struct sim *sim, uint32_t number, const struct stored_register *found, struct tag tag)
{
    if (lists(found, tag) || tag_compare(tag, found->trimmed) <= 0)
        return true;
    return keeps_one_entry(sim, number) && found->entry_count > 0 && tag_compare(tag, found->entries[0].entry.tag) <= 0;
}

/* Identifies a register in one configuration on one host. */
struct register_place {
    uint32_t host_index;
    uint32_t number;
    uint32_t key_index;
};

static void accuse(struct sim *sim, const char *name, const char *what, struct register_place place, struct tag tag)
{
    broken_for(sim, place.key_index, name, "host %s, c%u, %s: tag " TAG_FORMAT " %s",
               sim->hosts[place.host_index].id.text, sim->configs[place.number]->config.index,
               sim->keys[place.key_index].text, TAG_ARGUMENTS(tag), what);
}

static void watch_confirmed(struct sim *sim, struct register_place place, struct tag confirmed)
{
    const struct named *named = names_find(&sim->names, place.key_index, confirmed);
    if (!named || !(decisions_apply(sim, place.number) ? named->facts.is_chosen : named->is_completed))
        accuse(sim, "I7", "is confirmed, but no operation with this tag has completed", place, confirmed);
}

/* Every entry seen at the last check must still be listed, or have been dropped by the rules. */
static void watch_dropped(struct sim *sim, struct register_place place, const struct shadow *shadow,
                          const struct stored_register *found)
{
    /* A list at the hard limit drops its smallest entry without a confirmation, and stays full. */
    const bool is_at_limit = found->entry_count == ENTRY_COUNT_MAX ||
                             found->handoff_count + sim->configs[place.number]->config.code.n > HANDOFF_COUNT_MAX;
    if (tag_compare(found->trimmed, shadow->trimmed) < 0)
        accuse(sim, "I7", "has replaced a larger `trimmed`", place, found->trimmed);
    if (tag_compare(found->confirmed, shadow->confirmed) < 0)
        accuse(sim, "I7", "has replaced a larger `confirmed`", place, found->confirmed);
    for (uint32_t i = 0; i < shadow->entry_count; i++) {
        const struct tag tag = shadow->tags[i];
        if (lists(found, tag))
            continue;
        const bool is_covered = may_have_had(sim, place.number, found, tag);
        if (!is_covered && decisions_drop(sim, place.number, place.key_index, found, tag))
            continue;
        if (!is_covered)
            accuse(sim, "I7", "was dropped, but `trimmed` does not cover it", place, tag);
        /* With confirmations switched off, the paper's rule applies, as it does at the hard limit. */
        if (!keeps_one_entry(sim, place.number) && !is_at_limit && !SWITCHED_OFF(ABLATION_CONFIRM) &&
            tag_compare(tag, found->confirmed) >= 0)
            accuse(sim, "I7", "was dropped, but no newer tag is confirmed", place, tag);
    }
}

/* A register may disappear only after the host has recorded its configuration as retired. */
static void watch_gone(struct sim *sim, struct register_place place, struct shadow *shadow)
{
    const bool is_dropped = sim->configs[place.number]->sequence->is_dropped;
    const enum link_status link = is_dropped ? LINK_FINALIZED : shadow_of(sim, place.host_index, place.number)->link;
    if (shadow->entry_count > 0 && link != LINK_FINALIZED)
        accuse(sim, link == LINK_NONE ? "I8" : "I10", "was committed, but the register is gone", place,
               shadow->tags[0]);
    if (!tag_is_zero(shadow->promised) && link != LINK_FINALIZED)
        accuse(sim, "D1", "was promised, but the register is gone", place, shadow->promised);
    *shadow = (struct shadow){.told = shadow->told, .was_corrupt = shadow->was_corrupt};
}

static void watch_decided(struct sim *sim, struct register_place place, struct shadow *shadow,
                          const struct stored_register *found)
{
    const struct tag promised = decisions_promise(found);
    if (tag_compare(promised, shadow->promised) < 0)
        accuse(sim, "D1", "has replaced a larger promise", place, promised);
    shadow->promised = promised;
    for (uint32_t i = 0; i < found->entry_count; i++)
        decisions_stored(sim, place.host_index, place.number, place.key_index,
                         accepted_tag_of(&found->entries[i].entry, found->entries[i].handoffs));
}

void watch_register(struct sim *sim, uint32_t host_index, uint32_t number, uint32_t key_index,
                    const struct stored_register *found)
{
    const struct register_place place = {.host_index = host_index, .number = number, .key_index = key_index};
    struct shadow *shadow = &shadow_of(sim, host_index, number)->registers[sim->keys[key_index].place];
    if (!found) {
        watch_gone(sim, place, shadow);
        return;
    }
    watch_dropped(sim, place, shadow, found);
    if (decisions_apply(sim, number))
        watch_decided(sim, place, shadow, found);
    if (tag_compare(found->confirmed, shadow->confirmed) > 0)
        watch_confirmed(sim, place, found->confirmed);
    handoffs_watch_register(sim, number, key_index, shadow, found);
    shadow->trimmed = found->trimmed;
    shadow->confirmed = found->confirmed;
    shadow->entry_count = found->entry_count;
    for (uint32_t i = 0; i < found->entry_count; i++) {
        const struct entry *entry = &found->entries[i].entry;
        shadow->tags[i] = entry->tag;
        if (entry->flags & ENTRY_DAMAGED)
            shadow->marked = entry->tag;
        if (tag_compare(entry->tag, found->trimmed) <= 0)
            accuse(sim, "I7", "is listed, but is not above `trimmed`", place, entry->tag);
        if (i > 0 && tag_compare(found->entries[i - 1].entry.tag, entry->tag) >= 0)
            accuse(sim, "I7", "is listed out of order", place, entry->tag);
        watch_piece(sim, host_index, number, watch_name(sim, key_index, entry),
                    sequence_member(sim->configs[number], host_index), &found->entries[i]);
    }
    for (const struct stored_entry *row = found->handoffs; row < found->handoffs + found->handoff_count; row++)
        watch_piece(sim, host_index, number, names_find(&sim->names, key_index, row->entry.tag),
                    __builtin_ctz(row->handoffs.bits), row);
}

/* ---------------------------------------------------------------- I8: what is acknowledged is on disk */

static bool is_retired_on(const struct sim *sim, uint32_t host_index, uint32_t number)
{
    return sim->configs[number]->sequence->is_dropped || shadow_of(sim, host_index, number)->link == LINK_FINALIZED;
}

void watch_put_reply(struct sim *sim, uint32_t host_index, uint32_t number, uint32_t key_index,
                     struct accepted_tag accepted)
{
    static struct stored_register found;
    const struct register_place place = {.host_index = host_index, .number = number, .key_index = key_index};
    const struct tag tag = accepted.tag;
    decisions_stored(sim, host_index, number, key_index, accepted); /* A later put of its batch may have replaced it. */
    if (key_index == UINT32_MAX || number == CONFIG_NONE || is_retired_on(sim, host_index, number))
        return;
    if (!host_register(sim, host_index, number, key_index, &found) ||
        (!may_have_had(sim, number, &found, tag) && !decisions_drop(sim, number, key_index, &found, tag)))
        accuse(sim, "I8", "was acknowledged, but is not on disk", place, tag);
}

/* ---------------------------------------------------------------- I5 and I11: what has completed */

static void check_order(struct sim *sim, const struct sim_op *op)
{
    const int order = tag_compare(floors_resolve(sim, op, op->tag), op->floor);
    if (order > 0 || (order == 0 && !op_is_write(op->kind)))
        return;
    broken_for(sim, op->key_index, op->is_decided ? "D3" : "I5",
               "%s: a %s ended with tag " TAG_FORMAT ", but tag " TAG_FORMAT " had completed before it began",
               sim->keys[op->key_index].text, op_is_write(op->kind) ? "write" : "read", TAG_ARGUMENTS(op->tag),
               TAG_ARGUMENTS(op->floor));
}

struct voters watch_holders(struct sim *sim, uint32_t number, uint32_t key_index, struct tag tag)
{
    static struct stored_register found;
    const struct sim_config *config = sim->configs[number];
    struct voters holders = {0};
    for (unsigned i = 0; i < config->config.member_count; i++) {
        const uint32_t host_index = config->hosts[i];
        /* A host that lost its disk or its record may have had the tag. */
        if (sequence_has_forgotten(sim, number, i) || sequence_was_corrupt(sim, host_index, number, key_index) ||
            (host_register(sim, host_index, number, key_index, &found) && may_have_had(sim, number, &found, tag)))
            voters_add(&holders, i);
    }
    return holders;
}

/* Whether a write quorum has the tag. The engines share code_is_quorum(), so also test the intersection: the other
 * members plus k - 1 holders must not form a read quorum, or a read could miss the value. */
static bool has_quorum(struct sim *sim, uint32_t number, uint32_t key_index, struct tag tag)
{
    if (decisions_apply(sim, number))
        return tag_compare(decisions_chosen(sim, number, key_index), tag) >= 0 ||
               floors_may_drop(sim, number, key_index, tag);
    const struct code code = sim->configs[number]->config.code;
    if (code_hands_off(code))
        return handoffs_are_complete(sim, number, key_index, tag);
    const struct voters holders = watch_holders(sim, number, key_index, tag);
    struct voters others = voters_minus(voters_all(code.n), holders);
    for (unsigned i = 0, count = 1; i < code.n && count < code.k; i++) {
        if (voters_has(holders, i)) {
            voters_add(&others, i);
            count++;
        }
    }
    return code_is_quorum(code, QUORUM_WRITE, holders) && !code_is_quorum(code, QUORUM_READ, others);
}

bool watch_has_arrived(struct sim *sim, uint32_t number, uint32_t key_index, struct tag tag)
{
    static struct stored_register found;
    const struct sim_config *config = sim->configs[number];
    if (has_quorum(sim, number, key_index, tag))
        return true;
    for (unsigned i = 0; i < config->config.member_count; i++) {
        if (!host_register(sim, config->hosts[i], number, key_index, &found))
            continue;
        for (uint32_t j = 0; j < found.entry_count; j++) {
            const struct tag other = found.entries[j].entry.tag;
            if (tag_compare(other, tag) > 0 && has_quorum(sim, number, key_index, other))
                return true;
        }
    }
    return false;
}

/*
 * When an operation completes, a newer operation must have completed, or one of these must hold:
 *
 *   - A quorum of the last finalized configuration has its tag. I4 checks later that the transfer finds the tag.
 *   - A quorum of the pending successor has its tag, and new operations are sure to find that successor (S9).
 *   - A configuration was finalized during the operation, and has a newer tag that the transfer moved instead.
 *
 * A quorum of an older configuration does not count, because new operations no longer read from it.
 */
static void check_quorum(struct sim *sim, const struct sim_op *op)
{
    const struct sequence *sequence = sim->keys[op->key_index].sequence;
    const uint32_t base = sequence->numbers[sequence->base];
    const uint32_t last = sequence->numbers[sequence->count - 1];
    if (sequence->is_dropped || tag_compare(op->tag, sim->keys[op->key_index].completed) < 0 ||
        has_quorum(sim, base, op->key_index, op->tag))
        return;
    if (last != base && has_quorum(sim, last, op->key_index, op->tag)) {
        watch_propagated(sim, sequence, sequence->count - 1);
        return;
    }
    if (op->base_index < sequence->base && watch_has_arrived(sim, base, op->key_index, op->tag))
        return;
    broken_for(sim, op->key_index, "I11",
               "%s: a %s with tag " TAG_FORMAT
               " completed without a quorum: %u hosts of c%u have the tag (smallest quorum: %u)",
               sim->keys[op->key_index].text, op_is_write(op->kind) ? "write" : "read", TAG_ARGUMENTS(op->tag),
               voters_count(watch_holders(sim, last, op->key_index, op->tag)), sequence->count - 1,
               code_quorum(sim->configs[last]->config.code));
}

static void check_value(struct sim *sim, const struct sim_op *op)
{
    if (op_is_write(op->kind)) {
        const struct entry entry = {.tag = op->tag,
                                    .value_digest = op->value_digest,
                                    .value_bytes = op->value_bytes,
                                    .flags = op->kind == CLIENT_DEL ? ENTRY_TOMBSTONE : 0};
        /* Hosts may have skipped storing the value because a newer tag was confirmed. */
        watch_name(sim, op->key_index, &entry);
        return;
    }
    const struct named *named = names_find(&sim->names, op->key_index, op->tag);
    const bool has_value = op->error == AREG_OK;
    if (!named || has_value == ((named->flags & ENTRY_TOMBSTONE) != 0) ||
        (has_value && named->value_bytes != op->value_bytes) ||
        (op->kind == CLIENT_GET && has_value && named->value_digest != op->value_digest))
        broken(sim, "value", "%s: the value read under tag " TAG_FORMAT " differs from the value written",
               sim->keys[op->key_index].text, TAG_ARGUMENTS(op->tag));
}

/* ---------------------------------------------------------------- the writes of one client */

void watch_turn(struct sim *sim, const struct sim_op *op)
{
    struct tag *last = &sim->clients[op->client_index].written[op->key_index];
    if (!op_is_write(op->kind) || (op->error != AREG_OK && op->error != AREG_EMAYBE) || tag_is_zero(op->tag))
        return;
    /* Ballots start anew in each configuration, so sim/subjects/decisions.c compares only writes that take effect. */
    if (op->is_decided)
        return;
    if (tag_compare(op->tag, *last) <= 0)
        broken_for(sim, op->key_index, "turn",
                   "%s: a write has tag " TAG_FORMAT ", but an earlier write of the same client had tag " TAG_FORMAT,
                   sim->keys[op->key_index].text, TAG_ARGUMENTS(op->tag), TAG_ARGUMENTS(*last));
    *last = op->tag;
}

/* ---------------------------------------------------------------- outcomes */

void watch_outcome(struct sim *sim, const struct sim_op *op)
{
    const bool is_dropped = sim->keys[op->key_index].sequence->is_dropped;
    const bool is_damaged = sim->losses.remnants[op->key_index].is_damaged && losses_was_struck(sim, op->start_ns);
    bool is_possible = false;
    switch (op->error) {
    case AREG_OK:
    case AREG_EACCES: /* access_watch_outcome() has the rule. */
        is_possible = true;
        break;
    case AREG_ENOTFOUND:
        is_possible = !op_is_write(op->kind) && op->kind != CLIENT_LIST;
        break;
    case AREG_EINVAL:
        is_possible = is_dropped;
        break;
    case AREG_ESTALE:
        is_possible = op->has_base;
        break;
    case AREG_EFULL:
        is_possible = op_is_write(op->kind) && losses_was_full(sim, op->start_ns);
        break;
    case AREG_EMAYBE: /* decisions_ended() has the rule for decided configurations. */
        is_possible = op_is_write(op->kind) && (op->is_decided || is_dropped || is_damaged || op->is_limited ||
                                                op->is_refused || losses_was_full(sim, op->start_ns));
        break;
    case AREG_EUNAVAIL:
    case AREG_ECANCELED:
        is_possible = op->is_limited;
        break;
    case AREG_ECORRUPT:
        is_possible =
            op->kind != CLIENT_LIST && (!op_is_write(op->kind) || op->has_base) &&
            (losses_may_be_lost(sim, op->key_index) || losses_have_rot_beside_fence(sim, op->key_index, op->start_ns));
        break;
    default:
        break;
    }
    if (!is_possible)
        broken_for(sim, op->key_index, "outcome", "an operation ended with the unexpected error %s",
                   error_name(op->error));
}

void watch_base(struct sim *sim, const struct sim_op *op)
{
    const char *key = sim->keys[op->key_index].text;
    if (!op->has_base)
        return;
    const struct tag base = tag_is_zero(op->base) ? floors_last(sim, op) : op->base;
    if (op->error == AREG_OK && tag_compare(floors_resolve(sim, op, base), op->floor) < 0)
        broken_for(sim, op->key_index, "base",
                   "%s: a conditional write succeeded with base " TAG_FORMAT ", but tag " TAG_FORMAT
                   " had completed before it began",
                   key, TAG_ARGUMENTS(op->base), TAG_ARGUMENTS(op->floor));
    if (op->error == AREG_ESTALE &&
        (tag_equal(op->tag, op->base) || tag_compare(floors_resolve(sim, op, op->tag), op->floor) < 0))
        broken_for(sim, op->key_index, "base",
                   "%s: a conditional write with base " TAG_FORMAT " was wrongly refused with tag " TAG_FORMAT, key,
                   TAG_ARGUMENTS(op->base), TAG_ARGUMENTS(op->tag));
}

/* ---------------------------------------------------------------- completed operations */

void watch_end(struct sim *sim, const struct sim_op *op)
{
    struct sim_key *key = &sim->keys[op->key_index];
    check_order(sim, op);
    if (tag_is_floor(op->tag)) {
        if (op->error == AREG_OK)
            broken(sim, "value", "%s has a value under a floor tag", key->text);
        key->completed = tag_max(key->completed, floors_resolve(sim, op, op->tag));
        return;
    }
    check_value(sim, op);
    check_quorum(sim, op);
    struct named *named = names_find(&sim->names, op->key_index, op->tag);
    if (named)
        named->is_completed = true;
    key->completed = tag_max(key->completed, op->tag);
}
