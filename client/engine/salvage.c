/*
 * What a move takes from the survivors during a rescue, and what it puts in place of a lost value
 * (docs/internals/protocol.md, "Rescue"). move.c asks the questions.
 */
#include "client/engine/salvage.h"

#include "client/dap/excuse.h"
#include "client/engine/engine.h"
#include "codec/checksum.h"
#include "core/base/minmax.h"
#include "core/cluster/floor.h"
#include "core/plant.h"

/*
 * A source that has a predecessor in the order was never finalized. It must not show a successor, or hosts would take
 * it for finalized, and delete the predecessor. It has no quorum, so no write completes there.
 */
void salvage_set_options(const struct operation *operation, struct ask_options *options)
{
    if (operation->view == operation->target) {
        options->gone = operation->move.target_gone;
        options->is_forced = true;
        return;
    }
    const bool is_earlier = operation->view == operation->earlier;
    options->gone = is_earlier ? operation->order.earlier_gone : operation->order.gone;
    options->is_forced = operation->order.is_forced || (operation->kind == CLIENT_MOVE && operation->move.takes_older);
    if (operation->earlier)
        options->link = is_earlier ? operation->source->descriptor : (struct slice){0};
    if (PLANTED(PLANT_RESCUE_OPEN_SURVIVOR))
        options->link = (struct slice){0};
}

bool salvage_wants_target(const struct operation *operation)
{
    const struct ask *ask = &operation->ask;
    return operation->has_order && (operation->order.is_forced || operation->order.on_lost != ON_LOST_KEEP) &&
           operation->view == operation->target && ask->config && ask->kind == ASK_GET_DATA &&
           ask->error == AREG_ECORRUPT && !operation->move.salvages_target;
}

/* In a decided configuration, any value counts before that of the predecessor. */
static bool is_better(const struct operation *operation)
{
    const struct carried *carried = &operation->carried;
    return !carried->view ||
           (carried->view->config.kind == POOL_PLAIN && tag_compare(operation->ask.tag, carried->value.entry.tag) > 0);
}

struct view *salvage_keep(struct operation *operation)
{
    struct ask *ask = &operation->ask;
    struct carried *carried = &operation->carried;
    struct tag newest = tag_max(ask_newest_known(ask), config_floor(ask->config));
    if (ask->state == ASK_FAILED && !excuse_meets_all_writes(ask) && !operation->order.is_forced)
        newest.z += BLIND_LEAP_Z;
    operation->move.newest = tag_max(operation->move.newest, newest);
    /* The search for an older value may hear fewer members. It must not demand more of a new write than reads do. */
    const bool is_second_search = operation->move.takes_older && !operation->order.is_forced;
    if (ask->state == ASK_FAILED && !is_second_search)
        operation_note_lost(operation);
    const bool may_take_older = operation->order.on_lost == ON_LOST_OLDER || PLANTED(PLANT_RESCUE_OLDER_VALUE);
    if (ask->state == ASK_FAILED && may_take_older && !ask->is_forced) {
        operation->move.takes_older = operation->move.needs_value = true;
        return operation->view;
    }
    if (ask->state == ASK_DONE && ask->chosen >= 0 && is_better(operation)) {
        carried_take(carried, operation->view, &ask->candidates[ask->chosen].value);
        if (operation->target->config.kind >= POOL_DECIDED && operation->view->config.kind == POOL_PLAIN)
            lineage_init_root(&carried->value.lineage, carried->value.entry.tag);
    }
    if (operation->view == operation->target)
        return operation->source;
    return operation->view == operation->source ? operation->earlier : NULL;
}

bool salvage_is_lost(const struct operation *operation)
{
    return operation->move.salvages_target ||
           (!tag_is_zero(operation->lost_floor) && (!operation->carried.view || operation->move.takes_older));
}

bool salvage_substitute(struct operation *operation)
{
    struct coded_value tombstone = {
        .entry = {.value_digest = checksum_value((struct slice){0}), .flags = ENTRY_TOMBSTONE}};
    if (operation->order.on_lost == ON_LOST_DELETE && !(operation->order.is_forced && operation->carried.view))
        carried_take(&operation->carried, operation->target, &tombstone);
    return operation->carried.view &&
           (operation->order.on_lost != ON_LOST_KEEP || operation->order.is_forced || operation->move.takes_older);
}

uint64_t client_known_rescue_ns(const struct client *client, const struct pool *pool)
{
    uint64_t time_ns = 0;
    for (uint32_t i = 0; i < pool->shard_count; i++)
        for (const struct view *view = sequence_known(client, pool->shard_first + i); view; view = view->successor)
            if (config_is_of_rescue(&view->config))
                time_ns = u64_max(time_ns, view->config.time_ns);
    return time_ns;
}
