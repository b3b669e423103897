/* How a reconfiguration ends: what it reports of the sequence, and whether its own change has taken effect. */
#include "client/engine/reconfiguration.h"

#include "core/cluster/compaction.h"

#include <stdio.h>
#include <stdlib.h>

void reconfigure_release(struct operation *operation)
{
    struct reconfiguration *reconfiguration = operation->reconfiguration;
    if (operation->kind != CLIENT_RECONFIGURE || !reconfiguration)
        return;
    view_unref(reconfiguration->current);
    view_unref(reconfiguration->target);
    view_unref(reconfiguration->own);
    view_unref(reconfiguration->earlier);
    slice_unref(&reconfiguration->encoded_order);
    slice_unref(&reconfiguration->founding);
    slice_unref(&reconfiguration->scanned.after);
    free(reconfiguration);
    operation->reconfiguration = NULL;
}

void reconfigure_end(struct client *client, struct operation *operation, enum areg_error error)
{
    const struct reconfiguration *reconfiguration = operation->reconfiguration;
    struct client_done *outcome = &operation->outcome;
    const struct view *current = reconfiguration->earlier ? reconfiguration->earlier : reconfiguration->current;
    const struct view *pending = reconfiguration->earlier ? reconfiguration->current : reconfiguration->target;
    if (current)
        outcome->current = slice_ref(current->descriptor);
    const bool is_decided = reconfiguration->step == STEP_LOOK_BEYOND || reconfiguration->step >= STEP_INSTALL;
    if (pending && (is_decided || reconfiguration->earlier))
        outcome->pending = slice_ref(pending->descriptor);
    if (reconfiguration->goal == RECONFIGURE_LOOK && !reconfiguration->question.is_restored)
        outcome->members = reconfiguration->question.servers;
    const struct transfer_progress moved = config_ask_progress(&reconfiguration->question, MEMBER_COUNT_MAX);
    outcome->moved_count = moved.register_count;
    outcome->moved_bytes = moved.bytes;
    outcome->has_reports = config_ask_has_reports(&reconfiguration->question);
    outcome->bytes_per_s = moved.bytes_per_s;
    operation_end(client, operation, error);
}

void reconfigure_end_stale(struct client *client, struct operation *operation)
{
    const struct config *current = &operation->reconfiguration->current->config;
    snprintf(operation->outcome.detail, sizeof operation->outcome.detail,
             "the last configuration is c%u now (%.60s: %.100s), not the one that this change was made for",
             current->index, current->author, current->reason[0] ? current->reason : "no reason given");
    reconfigure_end(client, operation, AREG_ESTALE);
}

enum areg_error reconfigure_effect(const struct reconfiguration *reconfiguration)
{
    const struct view *own = reconfiguration->own;
    const struct config *current = &reconfiguration->current->config;
    if (!own || current->index < own->config.index)
        return AREG_ESTALE;
    if (reconfiguration->is_chosen || config_id_equal(own->config.id, current->id) ||
        config_id_equal(own->config.id, current->parent))
        return AREG_OK;
    return reconfiguration->is_proposed && current->index > own->config.index + 1 ? AREG_EMAYBE : AREG_ESTALE;
}

void reconfigure_give_up(struct client *client, struct operation *operation, enum areg_error error)
{
    const struct reconfiguration *reconfiguration = operation->reconfiguration;
    const struct view *own = reconfiguration->own;
    const bool is_shown = is_own(reconfiguration) && reconfiguration->step >= STEP_INSTALL; /* in outcome.pending */
    const bool is_beyond = reconfiguration->goal == RECONFIGURE_LOOK && reconfiguration->step == STEP_LOOK_BEYOND;
    if (is_beyond && (error == AREG_EUNAVAIL || error == AREG_EACCES || error == AREG_EVERSION)) {
        error = AREG_OK; /* The pending configuration was found; only its successor is unknown. */
    } else if (own && !is_shown) {
        const enum areg_error effect = reconfigure_effect(reconfiguration);
        if (effect != AREG_ESTALE)
            error = effect;
        else if (reconfiguration->is_proposed && reconfiguration->current->config.index < own->config.index)
            error = AREG_EMAYBE; /* It may still be chosen. */
    }
    reconfigure_end(client, operation, error);
}

void reconfigure_end_founded(struct client *client, struct operation *operation)
{
    struct client_done *outcome = &operation->outcome;
    if (operation->reconfiguration->goal == RECONFIGURE_FOUND) {
        outcome->pending = slice_copy(operation->reconfiguration->question.descriptor);
        reconfigure_end(client, operation, outcome->pending.owner ? AREG_OK : AREG_ENOMEM);
        return;
    }
    outcome->later_serial = 1;
    snprintf(outcome->detail, sizeof outcome->detail,
             "another admin has begun to found the map; complete that with: areg-reconfig resume");
    reconfigure_end(client, operation, AREG_ESTALE);
}

void reconfigure_describe_refusal(struct operation *operation)
{
    const struct ask *ask = &operation->ask;
    char *detail = operation->outcome.detail;
    const size_t room_bytes = sizeof operation->outcome.detail;
    if (ask->error == AREG_EINVAL && ask->kind == ASK_GREET)
        snprintf(detail, room_bytes,
                 "the host at a member's address has another id or belongs to another cluster; check the addresses");
    else if (ask->error == AREG_EINVAL && ask->kind == ASK_JOIN)
        snprintf(
            detail, room_bytes,
            "a host refuses to join: its id or incarnation has changed, or its release does not support this code");
}

bool reconfigure_meets_fence(const struct client *client, struct operation *operation)
{
    const struct view *target = operation->view;
    for (unsigned i = 0; i < target->config.member_count; i++) {
        const enum fence_state fence = client->peers[target->peers[i]].fence;
        const char *id = target->config.members[i].id.text;
        if ((fence != FENCE_WENT_BACK && fence != FENCE_DAMAGED) || peer_is_other(client, target, i) ||
            voters_has(operation->reconfiguration->question.named, i))
            continue;
        snprintf(operation->outcome.detail, sizeof operation->outcome.detail,
                 "%s is fenced, and cannot be a member with its present data. Stop it, move its data directory away, "
                 "start it again, and then run: areg-reconfig apply replace %s %s",
                 id, id, id);
        return true;
    }
    return false;
}

void reconfigure_refuse_without_force(struct client *client, struct operation *operation)
{
    const struct config *config = &operation->view->config;
    snprintf(operation->outcome.detail, sizeof operation->outcome.detail, "only %u of the %u members of c%u survive",
             voters_count(operation->reconfiguration->question.present), config->member_count, config->index);
    operation->outcome.needs_force = true;
    reconfigure_end(client, operation, AREG_EINVAL);
}

/*
 * An ordinary change would end the restore without raising the versions (docs/internals/map.md, "Rescue"). Map 1 only
 * sweeps, and a rescue needs the founding to be complete before it can renew the map's shard.
 */
bool reconfigure_refuse_if_restored(struct client *client, struct operation *operation)
{
    const struct reconfiguration *reconfiguration = operation->reconfiguration;
    const bool is_unattended = reconfiguration->map_serial > 1 || config_is_compaction(&reconfiguration->wanted);
    if (!is_unattended || reconfiguration->is_rescue || operation->ask.state != ASK_DONE ||
        !reconfiguration->question.is_restored)
        return false;
    snprintf(operation->outcome.detail, sizeof operation->outcome.detail,
             "it was restored from copies, and waits for areg-reconfig rescue --force");
    reconfigure_end(client, operation, AREG_EINVAL);
    return true;
}
