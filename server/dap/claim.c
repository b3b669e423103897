#include "server/dap/claim.h"

#include "core/cluster/floor.h"
#include "core/plant.h"
#include "server/dap/list.h"

static struct tag newest_listed(const struct stored_register *held)
{
    return held->entry_count > 0 ? held->entries[held->entry_count - 1].entry.tag : TAG_ZERO;
}

struct tag claim_promised(const struct seat *seat, const struct stored_register *held)
{
    return tag_max(tag_max(seat->promised, held->promised), tag_max(held->trimmed, newest_listed(held)));
}

static bool is_closed(const struct reply *reply)
{
    return reply->next.status != LINK_NONE;
}

/** What a register shows. */
struct standing {
    struct tag promised;
    const struct entry *newest; /* NULL: it has no entry */
};

static bool is_intent(const struct entry *entry)
{
    return entry && lineage_attributes(entry->lineage).intent.timer_ms > 0;
}

static struct tag choose(const struct claim *claim, struct standing now)
{
    const bool is_low = tag_compare(claim->ballot, now.promised) <= 0;
    const struct tag newest = now.newest ? now.newest->tag : TAG_ZERO;
    if (tag_compare(newest, claim->newest_max) > 0 || (is_low && !claim->is_open))
        return TAG_ZERO;
    if (!is_low && !(claim->is_open && PLANTED(PLANT_OPEN_BELOW_FLOOR)))
        return claim->ballot;
    /* A repeated request gets the same answer, and neither a slow put nor a follow-up put is overtaken. */
    const bool is_repeated = now.promised.w - claim->ballot.w <= FOLLOW_UP_COUNT;
    const bool has_rival =
        !tag_is_floor(now.promised) && (tag_compare(now.promised, newest) > 0 || is_intent(now.newest));
    const uint64_t z = (now.promised.z / BALLOT_STEP_Z + 1) * BALLOT_STEP_Z;
    return is_repeated || has_rival || z >= TAG_Z_MAX ? TAG_ZERO : (struct tag){z, claim->ballot.w};
}

struct tag claim_choose(const struct claim *claim, const struct data_reply *shown)
{
    const struct entry *newest = shown->entry_count > 0 ? &shown->entries[shown->entry_count - 1] : NULL;
    return choose(claim, (struct standing){shown->promised, newest});
}

enum areg_error claim_promise(const struct seat *seat, const struct request *request, struct reply *reply,
                              struct tag *ballot)
{
    const struct claim *claim = &request->claim;
    *ballot = TAG_ZERO;
    if (seat->config->kind == POOL_PLAIN) {
        reply->status = REPLY_INVALID;
        return AREG_OK;
    }
    struct stored_register held;
    const enum areg_error error = store_register_get(seat->txn, seat->slot, request->key, &held);
    if (error != AREG_OK && error != AREG_ENOTFOUND)
        return error;
    const struct entry *newest = held.entry_count > 0 ? &held.entries[held.entry_count - 1].entry : NULL;
    const struct tag chosen = choose(claim, (struct standing){claim_promised(seat, &held), newest});
    if (is_closed(reply) || tag_is_zero(chosen))
        return AREG_OK;
    /* Clients add one byte to the size of the fragment, so that an empty value is checked, too. */
    if (claim->needed_bytes > 0 && list_room_for_version(seat, request->key, &held, TAG_ABOVE_ALL,
                                                         claim->needed_bytes - 1) < STORE_ROOM_TO_REPLACE) {
        reply->status = REPLY_FULL;
        return AREG_OK;
    }
    held.promised = *ballot = chosen;
    return PLANTED(PLANT_CLAIM_FORGOTTEN) ? AREG_OK : store_register_put(seat->txn, seat->slot, request->key, &held);
}

/*
 * The test of a claim, for a put that has none. A repeated request passes again. The promise is compared with the
 * base only for fairness: a rival keeps the claim that it has got.
 */
static bool passes_direct_test(const struct seat *seat, const struct put_data *put, struct stored_register *held)
{
    if (list_find(held, put->entry.tag) || PLANTED(PLANT_DIRECT_OVER_NEWER))
        return true;
    const struct tag promised = claim_promised(seat, held);
    return tag_compare(list_newest(held), put->base) <= 0 &&
           (tag_compare(promised, put->base) <= 0 || tag_is_floor(promised));
}

enum areg_error claim_guard_put(const struct seat *seat, const struct request *request, struct reply *reply)
{
    const struct tag tag = request->put_data.entry.tag;
    struct stored_register held;
    const enum areg_error error = store_register_get(seat->txn, seat->slot, request->key, &held);
    if (error != AREG_OK && error != AREG_ENOTFOUND)
        return error;
    const bool is_exempt = PLANTED(PLANT_PUT_BELOW_CLAIM) || PLANTED(PLANT_CAS_COVERS) ||
                           (PLANTED(PLANT_CAS_PLAIN_MOVE) && tag.w == PLANTED_MOVE_W);
    if (request->put_data.handoffs.lacks_own &&
        (is_closed(reply) ? PLANTED(PLANT_HANDOFF_AFTER_SUCCESSOR) : PLANTED(PLANT_HANDOFF_AFTER_PROMISE)))
        return AREG_OK;
    if (is_closed(reply) || (tag_compare(tag, claim_promised(seat, &held)) < 0 && !is_exempt))
        reply->status = REPLY_OVERTAKEN;
    if (request->kind == MESSAGE_DIRECT_PUT && !passes_direct_test(seat, &request->put_data, &held)) {
        reply->status = REPLY_OVERTAKEN;
        reply->needs_no_flush = true;
    }
    return AREG_OK;
}
