/*
 * The result of a REBUILD: the entry that its get-data has found, and the fragment that one member should have of it
 * (docs/internals/protocol.md, "Repair").
 */
#include "client/engine/engine.h"

#include "client/dap/location.h"
#include "codec/checksum.h"

static enum areg_error make_fragment(const struct operation *operation, const struct coded_value *value,
                                     struct slice *fragment)
{
    const struct config *config = &operation->view->config;
    struct voters wanted = operation->move.donors;
    const unsigned position = voters_take_first(&wanted);
    /* A directory names all replicas, since they repair themselves, too. */
    if (!voters_has(code_holders(config->code), position))
        return location_encode(code_holders(config->code), fragment);
    if (value->entry.value_bytes == 0)
        return AREG_OK;
    if (!voters_has(value->present, position))
        return codec_rebuild(operation->view->codec, value->fragments, value->present, value->entry.value_bytes,
                             position, fragment);
    *fragment = slice_ref(value->fragments[position]);
    return AREG_OK;
}

static enum areg_error take_result(struct operation *operation)
{
    const struct ask *ask = &operation->ask;
    struct client_done *outcome = &operation->outcome;
    outcome->entry = (struct entry){0};
    outcome->is_complete = ask->is_complete;
    /* LDR asks only the members that it needs. */
    outcome->has_heard_all = (code_speaks(ask->config->code) == DAP_LDR ? ask->absent : ask_missing(ask)).bits == 0;
    outcome->pieces[0] = outcome->pieces[1] = (struct slice){0};
    outcome->piece_count = 2;
    if (ask->chosen < 0)
        return AREG_OK;
    const struct coded_value *value = &ask->candidates[ask->chosen].value;
    outcome->entry = value->entry;
    outcome->members = ask_chosen_holders(ask);
    if (!operation->move.needs_value)
        return AREG_OK;
    const enum areg_error error = make_fragment(operation, value, &outcome->pieces[0]);
    outcome->entry.fragment_checksum = checksum_fragment(outcome->pieces[0]);
    outcome->pieces[1] = slice_copy(lineage_slice(&value->lineage));
    return value->lineage.bytes > 0 && !outcome->pieces[1].owner ? AREG_ENOMEM : error;
}

void rebuild_end(struct client *client, struct operation *operation)
{
    const struct ask *ask = &operation->ask;
    operation_end(client, operation, ask->state == ASK_FAILED ? ask->error : take_result(operation));
}
