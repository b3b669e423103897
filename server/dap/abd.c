/*
 * ABD, answering half: one (tag, value), replaced by a newer one [ARES, ABD].
 */
#include "server/dap/list.h"

static enum areg_error abd_put_data(const struct seat *seat, struct slice key, const struct entry *entry,
                                    struct slice fragment, struct answer_effect *effect)
{
    struct stored_register held;
    *effect = (struct answer_effect){0};
    const enum areg_error error = store_register_get(seat->txn, seat->slot, key, &held);
    if (error != AREG_OK && error != AREG_ENOTFOUND)
        return error;
    if (held.entry_count > 1)
        return AREG_ECORRUPT;
    if (held.entry_count == 1 && tag_compare(entry->tag, held.entries[0].entry.tag) <= 0) {
        effect->is_stale = true;
        return AREG_OK;
    }
    const struct stored_entry added = list_entry_for(seat, key, entry, fragment);
    if (list_room_for(seat, key, &held, &added) == STORE_ROOM_NONE) {
        effect->is_refused = true;
        return AREG_OK;
    }
    effect->trim_count = held.entry_count;
    held.confirmed = tag_max(held.confirmed, list_believe(seat, &held, seat->confirmed));
    held.entry_count = 1;
    held.entries[0] = added;
    return store_register_put(seat->txn, seat->slot, key, &held);
}

/*
 * A member may have held and acknowledged any tag below its present one: in terms of a list, all of these are trimmed.
 * A client that asks for a value that has been replaced gets the newer one, which is a correct answer, too. Otherwise a
 * read among busy writers would chase one value after the other.
 */
static enum areg_error abd_get_data(const struct seat *seat, struct slice key, const struct get_data *asked,
                                    struct data_reply *reply, struct slice *payload)
{
    const struct get_data newest = {.want = asked->want == WANT_TAGS ? WANT_TAGS : WANT_NEWEST};
    const enum areg_error error = list_get_data(seat, key, &newest, reply, payload);
    if (error == AREG_OK && reply->entry_count > 0)
        reply->trimmed = tag_max(reply->trimmed, reply->entries[0].tag);
    return error;
}

/* There is nothing to drop: each value replaces the one before it at once. */
static enum areg_error abd_sweep(const struct seat *seat, struct slice key, struct tag tag,
                                 struct answer_effect *effect)
{
    struct stored_register held;
    (void)tag;
    *effect = (struct answer_effect){0};
    const enum areg_error error = store_register_get(seat->txn, seat->slot, key, &held);
    effect->is_missed = tag_compare(seat->confirmed, list_newest(&held)) > 0;
    if (error != AREG_OK || tag_compare(list_believe(seat, &held, seat->confirmed), held.confirmed) <= 0)
        return error == AREG_ENOTFOUND ? AREG_OK : error;
    held.confirmed = seat->confirmed;
    return store_register_put(seat->txn, seat->slot, key, &held);
}

const struct dap_answer abd_answer = {
    .get_tag = list_get_tag,
    .get_data = abd_get_data,
    .fragment_fits = list_fragment_fits,
    .put_data = abd_put_data,
    .sweep = abd_sweep,
};
