/*
 * The value that an operation carries from one configuration to the next: the newest it has found, or the one it
 * writes. The value is kept as fragments, and is re-encoded when the code changes [ARES, read, write].
 */
#include "client/engine/engine.h"

#include "core/base/check.h"

#include <string.h>

void carried_fini(struct carried *carried)
{
    coded_value_fini(&carried->value);
    view_set(&carried->view, NULL);
}

void carried_take(struct carried *carried, struct view *view, struct coded_value *value)
{
    view_ref(view);
    carried_fini(carried);
    carried->view = view;
    coded_value_move(&carried->value, value);
    carried->holders = carried->unconfirmed = (struct voters){0};
    carried->is_complete = false;
}

void carried_take_chosen(struct operation *operation)
{
    struct ask *ask = &operation->ask;
    carried_take(&operation->carried, operation->view, &ask->candidates[ask->chosen].value);
    operation->carried.holders = ask_chosen_holders(ask);
    operation->carried.unconfirmed = ask_unconfirmed(ask);
    carried_take_pieces(operation);
}

void carried_take_pieces(struct operation *operation)
{
    struct ask *ask = &operation->ask;
    struct client_done *outcome = &operation->outcome;
    if (operation->kind != CLIENT_GET)
        return;
    pieces_drop(outcome->pieces, &outcome->piece_count);
    memcpy(outcome->pieces, ask->pieces, ask->piece_count * sizeof ask->pieces[0]);
    outcome->piece_count = ask->piece_count;
    ask->piece_count = 0;
}

enum areg_error carried_cut(struct operation *operation, const struct view *view, struct coded_value *value)
{
    struct client_cut *cut = &operation->write.cut;
    *value = (struct coded_value){
        .entry.value_digest = cut->value_digest,
        .entry.value_bytes = (uint32_t)operation->write.value.bytes,
        .entry.flags = operation->kind == CLIENT_DEL ? ENTRY_TOMBSTONE : 0,
        .present = voters_all(view->config.member_count),
    };
    /* Fragments from the caller are used only if the code has not changed since. */
    if (cut->code.n != view->config.code.n || cut->code.k != view->config.code.k)
        return codec_encode(view->codec, operation->write.value, value->present, value->fragments);
    memcpy(value->fragments, cut->fragments, cut->code.n * sizeof cut->fragments[0]);
    memcpy(value->checksums, cut->checksums, cut->code.n * sizeof cut->checksums[0]);
    value->summed = value->present;
    cut->code.n = 0;
    return AREG_OK;
}

enum areg_error client_join(const struct slice *pieces, unsigned piece_count, size_t value_bytes, struct slice *value)
{
    *value = (struct slice){0};
    if (piece_count == 1 || value_bytes == 0) {
        *value = value_bytes ? slice_ref(pieces[0]) : (struct slice){0};
        return AREG_OK;
    }
    struct buffer *room = buffer_create(value_bytes);
    if (!room)
        return AREG_ENOMEM;
    size_t at = 0;
    for (unsigned i = 0; i < piece_count; i++) {
        if (pieces[i].bytes)
            memcpy(buffer_at(room) + at, pieces[i].at, pieces[i].bytes);
        at += pieces[i].bytes;
    }
    CHECK(at == value_bytes);
    *value = slice_of(room, 0, value_bytes);
    return AREG_OK;
}

/* Decode the value, and encode it with the code of `view`. */
static enum areg_error recode(const struct carried *carried, const struct view *view, struct coded_value *value)
{
    const struct coded_value *from = &carried->value;
    const unsigned k = carried->view->config.code.k;
    struct slice pieces[MEMBER_COUNT_MAX];
    enum areg_error error =
        codec_decode(carried->view->codec, from->fragments, from->present, from->entry.value_bytes, pieces);
    if (error != AREG_OK)
        return error;
    struct slice whole;
    error = client_join(pieces, k, from->entry.value_bytes, &whole);
    if (error == AREG_OK)
        error = codec_encode(view->codec, whole, voters_all(view->config.member_count), value->fragments);
    slice_unref(&whole);
    for (unsigned i = 0; i < k; i++)
        slice_unref(&pieces[i]);
    if (error == AREG_OK)
        value->present = voters_all(view->config.member_count);
    return error;
}

enum areg_error carried_give(struct carried *carried, const struct view *view, struct coded_value *value)
{
    CHECK(carried->view != NULL);
    value->entry = carried->value.entry;
    lineage_set(&value->lineage, lineage_slice(&carried->value.lineage));
    value->present = value->summed = (struct voters){0};
    if (carried->view->codec == view->codec) {
        coded_value_move(value, &carried->value);
        return AREG_OK;
    }
    if (voters_count(carried->value.present) == 0)
        return AREG_OK; /* No fragment was fetched: all members of `view` have theirs, or copy it on their own disk. */
    return recode(carried, view, value);
}
