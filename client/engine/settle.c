/*
 * Readers and writers may not take all helping steps of the protocol, so they ask a host's worker to take them
 * (docs/internals/protocol.md, "Limited roles"). A worker also reads for a client that is too distant to keep up with
 * the writers (docs/internals/protocol.md, "An overrun read"). phases.c continues the operation afterwards.
 */
#include "client/engine/engine.h"

#include "core/base/minmax.h"
#include "core/plant.h"

/* One round may be lost by bad luck. In a decided pool, the read then gives its hold two rounds to work. */
enum { OVERRUN_COUNT_PLAIN = 2, OVERRUN_COUNT_DECIDED = 4 };

static void begin(struct client *client, struct operation *operation, const struct settle *settle, uint64_t now_ns,
                  uint64_t end_ns)
{
    const struct ask_options options = operation_ask_options(client, operation, now_ns);
    const enum areg_error error = ask_begin_settle(&operation->ask, &options, settle, now_ns, end_ns);
    operation_enter_or_give_up(client, operation, OP_SETTLING, error, now_ns);
}

void settle_successor(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const struct settle settle = {.goal = SETTLE_SUCCESSOR, .config_index = operation->view->config.index};
    begin(client, operation, &settle, now_ns, UINT64_MAX);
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
        begin(client, operation, &settle, now_ns, UINT64_MAX);
}

/* A worker's reply has the tag, the value and its TTL, but no intent, no summary, and not the kind of the pool. */
static bool can_use_reply(const struct operation *operation)
{
    if (operation->is_of_transaction || operation->outcome.is_of_object ||
        operation->least_pool > operation->view->config.kind)
        return false;
    if (operation_is_write(operation))
        return operation->state == OP_GETTING_DATA && !operation_is_measuring(operation);
    return operation->state == OP_GETTING_DATA || operation->decision.step == DECISION_LOOK;
}

bool settle_overrun(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const struct ask *ask = &operation->ask;
    const unsigned count_min = operation->state == OP_DECIDING ? OVERRUN_COUNT_DECIDED : OVERRUN_COUNT_PLAIN;
    if (!ask->config || ask->state != ASK_WAITING || ask->overrun_count < count_min ||
        now_ns < operation->entered_ns + OVERRUN_NS_MIN || operation->is_for_settle || !can_use_reply(operation))
        return false;
    /* The size only tells how long the reply may take. */
    const struct candidate *newest = ask->candidate_count ? &ask->candidates[ask->candidate_count - 1] : NULL;
    const bool is_get = operation->kind == CLIENT_GET;
    const struct settle settle = {.goal = is_get ? SETTLE_VALUE : SETTLE_TAG,
                                  .tag = TAG_ABOVE_ALL,
                                  .value_bytes = is_get && newest ? newest->value.entry.value_bytes : 0};
    /* Hosts may be cut off from each other. So the read keeps half of its time, if that is enough for another try. */
    const uint64_t left_ns = operation->deadline_ns - u64_min(operation->deadline_ns, now_ns);
    const uint64_t wait_ns = u64_max(left_ns / 2, now_ns - operation->entered_ns);
    operation_close_ask(client, operation);
    operation->resumed = operation->state;
    begin(client, operation, &settle, now_ns, now_ns + wait_ns);
    return true;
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
