/*
 * Records which fragments are damaged, stores the ones that the mender has rebuilt, and drops the handoffs of members
 * that have done so (docs/internals/protocol.md, "Repair").
 */
#include "core/plant.h"
#include "server/dap/handoff.h"
#include "server/dap/list.h"
#include "server/replica/engine.h"
#include "server/store/record.h"

static const struct entry *find_damaged(const struct request *request, const struct reply *reply)
{
    if (request->kind != MESSAGE_GET_DATA || reply->status != REPLY_OK)
        return NULL;
    for (unsigned i = reply->data.entry_count; i-- > 0;)
        if (reply->data.entries[i].flags & ENTRY_DAMAGED)
            return &reply->data.entries[i];
    return NULL;
}

bool replica_damage_note(const struct request *request, const struct reply *reply, struct request *note)
{
    const struct entry *damaged = find_damaged(request, reply);
    if (!damaged && reply->status != REPLY_CORRUPT)
        return false;
    *note = (struct request){.kind = MESSAGE_MARK,
                             .shard = request->shard,
                             .config = request->config,
                             .key = request->key,
                             .mark = {.tag = damaged ? damaged->tag : TAG_ZERO, .is_damaged = true}};
    return true;
}

void mend_report_hollow(struct replica *replica, uint32_t slot, struct slice key, const struct answer_effect *effect)
{
    if (effect->hollow.bits)
        suspects_add(&replica->suspects, (struct suspect){.slot = slot, .key = key, .hollow = effect->hollow});
}

/* ---------------------------------------------------------------- marks */

/* Only a new mark calls the mender. Otherwise the hosts' own reads of a lost value would call each other for ever. */
static bool set_mark(struct stored_register *held, struct tag tag)
{
    struct stored_entry *stored = list_find(held, tag);
    if (!stored || (stored->entry.flags & ENTRY_DAMAGED))
        return false;
    stored->entry.flags |= ENTRY_DAMAGED;
    return true;
}

static bool is_marked_place(struct stored_register *held, uint64_t place)
{
    for (uint32_t i = 0; i < store_fragment_count(held) && place != PLACE_INLINE; i++)
        if (store_fragment_at(held, i)->place == place && list_share_of(held, store_fragment_at(held, i)) == 0)
            return true;
    return false;
}

/* A repair gives its own configuration a new fragment, and would leave the damaged one to the other. */
static enum areg_error mark_shared(struct replica *replica, const struct seat *seat, struct config_id id,
                                   struct slice key, struct stored_register *marked)
{
    const struct membership *other = memberships_find(&replica->memberships, seat->config->shard, id);
    if (!other || other->next_stage >= MEMBERSHIP_RETIRED)
        return AREG_OK;
    struct stored_register held;
    const enum areg_error error = store_register_get(seat->txn, other->slot, key, &held);
    if (error != AREG_OK)
        return error == AREG_ENOTFOUND || error == AREG_ECORRUPT ? AREG_OK : error;
    bool is_news = false;
    for (uint32_t i = 0; i < store_fragment_count(&held); i++)
        if (is_marked_place(marked, store_fragment_at(&held, i)->place))
            is_news |= set_mark(&held, store_fragment_at(&held, i)->entry.tag);
    if (!is_news)
        return AREG_OK;
    suspects_add(&replica->suspects, (struct suspect){.slot = other->slot, .key = key});
    return store_register_put(seat->txn, other->slot, key, &held);
}

enum areg_error mend_mark(struct replica *replica, const struct seat *seat, struct slice key, struct tag tag)
{
    struct stored_register held;
    struct link link;
    struct config next;
    enum areg_error error = store_register_get(seat->txn, seat->slot, key, &held);
    if (error != AREG_OK || !set_mark(&held, tag))
        return error == AREG_ENOTFOUND ? AREG_OK : error;
    suspects_add(&replica->suspects, (struct suspect){.slot = seat->slot, .key = key});
    error = store_register_put(seat->txn, seat->slot, key, &held);
    if (error == AREG_OK)
        error = mark_shared(replica, seat, seat->config->parent, key, &held);
    if (error == AREG_OK)
        error = store_link_get(seat->txn, seat->slot, &link);
    if (error != AREG_OK || link.status == LINK_NONE || config_decode(link.descriptor, &next) != AREG_OK)
        return error;
    return mark_shared(replica, seat, next.id, key, &held);
}

static enum areg_error unmark(const struct seat *seat, const struct request *note, struct stored_register *held)
{
    struct stored_entry *stored = list_find(held, note->mark.tag);
    if (!stored || !(stored->entry.flags & ENTRY_DAMAGED))
        return AREG_OK;
    stored->entry.flags &= ~(uint32_t)ENTRY_DAMAGED;
    return store_register_put(seat->txn, seat->slot, note->key, held);
}

/* ---------------------------------------------------------------- repairs */

static enum areg_error fill(struct replica *replica, const struct seat *seat, const struct request *note,
                            struct stored_register *held)
{
    struct answer_effect effect = {0};
    const enum areg_error error = handoff_mend(seat, note, held, &effect);
    mend_report_hollow(replica, seat->slot, note->key, &effect);
    return error;
}

/* A reader may have heard those members before they had the tag. So the same record shows it as confirmed. */
static enum areg_error hand_back(struct replica *replica, const struct membership *membership, const struct seat *seat,
                                 uint64_t now_ns, const struct request *note, struct stored_register *held)
{
    struct stored_entry *stored = list_find(held, note->hand_back.tag);
    if (!stored)
        return AREG_OK;
    stored->handoffs = voters_minus(stored->handoffs, note->hand_back.members);
    held->confirmed = tag_max(held->confirmed, note->hand_back.tag);
    if (stored > held->entries)
        upkeep_plan_sweep(replica, membership, note->key, note->hand_back.tag, now_ns);
    return store_register_put(seat->txn, seat->slot, note->key, held);
}

/* The new fragment takes the place of the old one, so it needs no room within the quota. */
static enum areg_error replace(const struct seat *seat, const struct request *note, struct stored_register *held,
                               struct stored_entry *stored)
{
    if (!(stored->entry.flags & ENTRY_DAMAGED))
        return AREG_OK;
    const uint64_t damaged_place = stored->place;
    const struct voters handoffs = stored->handoffs;
    *stored = list_entry_for(seat, note->key, &note->mend.entry, note->payload);
    stored->handoffs = handoffs;
    /* Share the predecessor's fragment only if that was repaired, too: the page cache may hide the damage. */
    if (stored->shared_place == damaged_place)
        stored->shared_place = 0;
    return store_register_put(seat->txn, seat->slot, note->key, held);
}

static void hint(struct replica *replica, const struct seat *seat, const struct request *note)
{
    if (!PLANTED(PLANT_WATCH_SKIPS_REPAIRS))
        hint_feed_add_entry(&replica->hints, note->shard, seat->slot, note->key, &note->mend.entry);
}

/* Like a put-data that arrives late. In a decided configuration it ignores promises, so its tag must be complete. */
static enum areg_error add(struct replica *replica, const struct membership *membership, const struct seat *seat,
                           uint64_t now_ns, const struct request *note)
{
    const struct mend *mend = &note->mend;
    struct answer_effect effect;
    if (membership->config.kind >= POOL_DECIDED && !mend->is_complete && !PLANTED(PLANT_HAND_BACK_INCOMPLETE))
        return AREG_OK;
    const enum areg_error error = membership->answer->put_data(seat, note->key, &mend->entry, note->payload, &effect);
    if (error != AREG_OK || effect.is_refused)
        return error;
    upkeep_count_trims(replica, &effect);
    if (!effect.is_stale)
        hint(replica, seat, note);
    const struct tag confirmed = tag_max(effect.superseded, mend->is_complete ? mend->entry.tag : TAG_ZERO);
    if (!tag_is_zero(confirmed))
        upkeep_plan_sweep(replica, membership, note->key, confirmed, now_ns);
    return AREG_OK;
}

enum areg_error mend_take_note(struct replica *replica, const struct membership *membership, struct store_txn *txn,
                               uint64_t now_ns, const struct request *note)
{
    const struct seat seat = upkeep_seat(replica, membership, txn, note->key, now_ns);
    struct stored_register held;
    const enum areg_error error = store_register_get(txn, seat.slot, note->key, &held);
    if (error == AREG_ECORRUPT) {
        suspects_add(&replica->suspects, (struct suspect){.slot = seat.slot, .key = note->key});
        return AREG_OK;
    }
    if (error != AREG_OK && error != AREG_ENOTFOUND)
        return error;
    if (note->kind == MESSAGE_MARK)
        return note->mark.is_damaged ? mend_mark(replica, &seat, note->key, note->mark.tag)
                                     : unmark(&seat, note, &held);
    if (note->kind == MESSAGE_HAND_BACK)
        return hand_back(replica, membership, &seat, now_ns, note, &held);
    if (lineage_attributes(note->mend.entry.lineage).has_unknown ||
        !membership->answer->fragment_fits(&seat, &note->mend.entry, note->payload))
        return AREG_OK;
    if (note->mend.handoff.bits)
        return fill(replica, &seat, note, &held);
    struct stored_entry *stored = list_find(&held, note->mend.entry.tag);
    if (!stored)
        return add(replica, membership, &seat, now_ns, note);
    if (stored->entry.flags & ENTRY_DAMAGED) /* A watcher may have found the value lost. */
        hint(replica, &seat, note);
    return replace(&seat, note, &held, stored);
}
