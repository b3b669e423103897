#include "server/dap/claim.h"

#include "core/plant.h"
#include "server/dap/list.h"

static struct tag newest_listed(const struct stored_register *held)
{
    return held->entry_count > 0 ? held->entries[held->entry_count - 1].entry.tag : TAG_ZERO;
}

struct tag claim_promised(const struct stored_register *held)
{
    return tag_max(tag_max(held->promised, held->trimmed), newest_listed(held));
}

static bool is_closed(const struct reply *reply)
{
    return reply->next.status != LINK_NONE;
}

enum areg_error claim_promise(const struct seat *seat, const struct request *request, struct reply *reply)
{
    const struct claim *claim = &request->claim;
    if (seat->config->kind == POOL_PLAIN) {
        reply->status = REPLY_INVALID;
        return AREG_OK;
    }
    struct stored_register held;
    const enum areg_error error = store_register_get(seat->txn, seat->slot, request->key, &held);
    if (error != AREG_OK && error != AREG_ENOTFOUND)
        return error;
    if (is_closed(reply) || tag_compare(claim->ballot, claim_promised(&held)) <= 0 ||
        tag_compare(newest_listed(&held), claim->newest_max) > 0)
        return AREG_OK;
    /* Clients add one byte to the size of the fragment, so that an empty value is checked, too. */
    if (claim->needed_bytes > 0 && list_room_for_version(seat, request->key, &held, TAG_ABOVE_ALL,
                                                         claim->needed_bytes - 1) < STORE_ROOM_TO_REPLACE) {
        reply->status = REPLY_FULL;
        return AREG_OK;
    }
    held.promised = claim->ballot;
    return PLANTED(PLANT_CLAIM_FORGOTTEN) ? AREG_OK : store_register_put(seat->txn, seat->slot, request->key, &held);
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
    if (is_closed(reply) || (tag_compare(tag, claim_promised(&held)) < 0 && !is_exempt))
        reply->status = REPLY_OVERTAKEN;
    return AREG_OK;
}
