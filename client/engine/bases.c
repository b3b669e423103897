#include "client/engine/bases.h"

#include "client/engine/found.h"
#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/cluster/floor.h"
#include "core/plant.h"
#include "core/register/key.h"

#include <stdlib.h>
#include <string.h>

/* A value is remembered for this time, and for so many rounds. A longer round may have waited for the application. */
#define THINK_NS (20 * MS)
#define ROUND_NS_MAX (250 * MS)
enum { ROUND_COUNT = 4 };

/* With so many writers at once, a stale write could leave the lineage before it has learned its outcome. */
enum { CROWD_COUNT = LINEAGE_WRITER_COUNT_MAX / 2 };

struct base {
    uint64_t key_hash;
    struct config_id config;
    uint64_t end_ns;
    struct tag tag;   /* zero: the register is empty */
    struct tag bound; /* or any other promise that is no rival's */
    uint32_t flags;
    uint16_t key_bytes;
    uint16_t lineage_bytes;
    uint8_t bytes[]; /* the key, and then the lineage */
};

static struct base **place_of(struct bases *bases, uint32_t number)
{
    return &bases->at[number % BASE_COUNT_MAX];
}

static void drop_first(struct bases *bases)
{
    free(*place_of(bases, bases->first++));
}

void bases_fini(struct bases *bases)
{
    while (bases->first != bases->end)
        drop_first(bases);
}

/* ---------------------------------------------------------------- remembering */

static bool is_own(const struct client *client, struct tag version)
{
    const uint64_t source = version.w >> TAG_WRITE_COUNT_BITS << TAG_WRITE_COUNT_BITS;
    return source == client->tags.random40 || source == client->passing_tags.random40;
}

/* Hosts store a confirmation, and drop the entries below it, only after their grace time. */
static bool has_rested(const struct ask *ask)
{
    bool is_confirmed = false;
    for (unsigned i = 0; i < ask->config->member_count; i++)
        is_confirmed |= tag_equal(ask->members[i].confirmed, ask->tag);
    return is_confirmed && ask->candidate_count == 1;
}

void bases_note_step(const struct client *client, struct operation *operation)
{
    struct decision *decision = &operation->decision;
    const struct ask *ask = &operation->ask;
    const struct candidate *found =
        ask->kind == ASK_GET_DATA && ask->chosen >= 0 ? &ask->candidates[ask->chosen] : NULL;
    decision->has_offer = !ask->lacks_offer && !(found && found->lacks_lineage);
    if (found)
        decision->is_calm =
            has_rested(ask) || is_own(client, lineage_version(lineage_slice(&found->value.lineage), ask->tag));
}

/* A larger tag or promise would make a member decline. The claim of the next write clears it away. */
static bool is_unrivaled(const struct operation *operation)
{
    const struct decision *decision = &operation->decision;
    const struct tag tag = tag_max(found_tag(operation), found_floor(operation));
    return tag_compare(decision->newest, tag) <= 0 &&
           (tag_is_floor(decision->promised) || tag_compare(decision->promised, tag) <= 0) &&
           (decision->is_calm || lineage_writer_count(found_lineage(operation)) < CROWD_COUNT);
}

static bool can_be_base(const struct operation *operation)
{
    const struct decision *decision = &operation->decision;
    const struct carried *carried = &operation->carried;
    return decision->has_offer && operation->kind != CLIENT_MOVE && !decision->parent && !operation->corrupt.bits &&
           (!carried->view || carried->is_complete) && found_intent(operation).timer_ms == 0 && is_unrivaled(operation);
}

static struct base *take(struct bases *bases, struct slice key)
{
    const uint64_t hash = key_hash(key);
    for (uint32_t number = bases->end; number-- != bases->first;) {
        struct base *base = *place_of(bases, number);
        if (base && base->key_hash == hash && slice_equal(slice_borrow(base->bytes, base->key_bytes), key)) {
            *place_of(bases, number) = NULL;
            return base;
        }
    }
    return NULL;
}

void bases_remember(struct client *client, const struct operation *operation, uint64_t now_ns)
{
    struct bases *bases = &client->bases;
    const struct decision *decision = &operation->decision;
    const struct slice lineage = found_lineage(operation);
    const struct slice key = operation->key;
    while (bases->first != bases->end) {
        const struct base *first = *place_of(bases, bases->first);
        if (first && first->end_ns > now_ns && bases->end - bases->first < BASE_COUNT_MAX)
            break;
        drop_first(bases);
    }
    struct base *base = can_be_base(operation) ? malloc(sizeof *base + key.bytes + lineage.bytes) : NULL;
    if (!base)
        return;
    const uint64_t round_ns = u64_max(client->round_trip_ns, u64_min(now_ns - decision->step_ns, ROUND_NS_MAX));
    *base = (struct base){.key_hash = key_hash(key),
                          .config = decision->view->config.id,
                          .end_ns = decision->step_ns + THINK_NS + ROUND_COUNT * round_ns,
                          .tag = found_tag(operation),
                          .bound = decision->promised,
                          .flags = operation->carried.value.entry.flags,
                          .key_bytes = (uint16_t)key.bytes,
                          .lineage_bytes = (uint16_t)lineage.bytes};
    memcpy(base->bytes, key.at, key.bytes);
    if (lineage.bytes > 0)
        memcpy(base->bytes + key.bytes, lineage.at, lineage.bytes);
    *place_of(bases, bases->end++) = base;
}

/* ---------------------------------------------------------------- recalling */

/* A stale claim ends after one round, and a stale direct put only after a pause and a look. A hold prevents both. */
static bool can_be_direct(const struct client *client, const struct operation *operation)
{
    const size_t bytes = operation->write.value.bytes;
    if (seen_tags_get(&client->seen_tags, operation->key).has_lost && operation->hold.id == 0)
        return false;
    return operation->write.is_conditional && (bytes > 0 || PLANTED(PLANT_DIRECT_DELETE)) &&
           bytes <= DIRECT_VALUE_BYTES_MAX && operation->decision.ballot.w == 0 && !operation->write.may_have_effect &&
           !operation->decision.parent && tag_is_zero(operation->timer_tag) &&
           !peer_may_only_read(client, operation->shard);
}

static bool has_members(struct client *client, const struct operation *operation, uint64_t now_ns)
{
    const struct view *view = operation->view;
    return code_is_quorum(view->config.code, QUORUM_WRITE, peer_reachable_members(client, view)) &&
           !lateness_expects_handoffs(client, operation, now_ns);
}

/* False: the base does not match, and nothing is found. */
static bool adopt(struct operation *operation, const struct base *base)
{
    struct decision *decision = &operation->decision;
    if (!tag_is_zero(base->tag)) {
        struct coded_value value = {.entry = {.tag = base->tag, .flags = base->flags}};
        lineage_set(&value.lineage, slice_borrow(base->bytes + base->key_bytes, base->lineage_bytes));
        carried_take(&operation->carried, decision->view, &value);
    }
    const struct tag largest = tag_max(tag_max(decision->newest, base->tag), base->bound);
    if (!found_matches_base(operation) || largest.z >= TAG_Z_MAX / 2) {
        carried_fini(&operation->carried);
        return false;
    }
    decision->newest = tag_max(decision->newest, base->tag);
    decision->promised = base->bound;
    decision->is_calm = true;
    if (found_may_be_empty(operation))
        decision->base_floor = found_floor(operation);
    return true;
}

bool bases_recall(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct base *base = can_be_direct(client, operation) ? take(&client->bases, operation->key) : NULL;
    const bool is_adopted = base && now_ns < base->end_ns &&
                            config_id_equal(base->config, operation->decision.view->config.id) &&
                            has_members(client, operation, now_ns) && adopt(operation, base);
    free(base);
    return is_adopted;
}
