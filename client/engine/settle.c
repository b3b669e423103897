/*
 * Readers and writers may not take all helping steps of the protocol, so they ask a host's worker to take them
 * (docs/internals/protocol.md, "Limited roles"). phases.c continues the operation afterwards.
 */
#include "client/engine/engine.h"

#include "core/plant.h"

static void begin(struct client *client, struct operation *operation, const struct settle *settle, uint64_t now_ns)
{
    const struct ask_options options = operation_ask_options(client, operation, now_ns);
    const enum areg_error error = ask_begin_settle(&operation->ask, &options, settle, now_ns);
    operation_enter_or_give_up(client, operation, OP_SETTLING, error, now_ns);
}

void settle_successor(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const struct settle settle = {.goal = SETTLE_SUCCESSOR, .config_index = operation->view->config.index};
    begin(client, operation, &settle, now_ns);
}

static void end_with_carried(struct client *client, struct operation *operation)
{
    operation_end(client, operation, operation->carried.value.entry.flags & ENTRY_TOMBSTONE ? AREG_ENOTFOUND : AREG_OK);
}

void settle_read(struct client *client, struct operation *operation, struct tag tag, uint64_t now_ns)
{
    const struct settle settle = {.goal = operation->kind == CLIENT_GET ? SETTLE_VALUE : SETTLE_TAG,
                                  .tag = tag,
                                  .value_bytes = operation->carried.value.entry.value_bytes};
    operation->resumed = operation->state;
    operation->outcome.tag = tag;
    operation->outcome.value_bytes = settle.value_bytes;
    operation->outcome.wrote_back = true;
    if (PLANTED(PLANT_READER_UNSETTLED))
        end_with_carried(client, operation);
    else
        begin(client, operation, &settle, now_ns);
}

void settle_end_read(struct client *client, struct operation *operation)
{
    const struct settle_reply *settled = &operation->ask.settled;
    if (settled->result == SETTLED_SAME) {
        end_with_carried(client, operation);
        return;
    }
    operation->outcome.tag = operation->outcome.version = settled->tag;
    operation->outcome.value_bytes = settled->value_bytes;
    operation->outcome.ttl_left_ms = settled->ttl_left_ms;
    operation->outcome.summary_bytes = 0; /* It is that of the version which was found. */
    carried_take_pieces(operation);
    operation_end(client, operation, settled->result == SETTLED_OTHER ? AREG_OK : AREG_ENOTFOUND);
}
