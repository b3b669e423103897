/* How a reconfiguration ends: what it reports of the sequence, and whether its own change has taken effect. */
#include "client/engine/reconfiguration.h"

#include <stdio.h>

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
    const struct transfer_progress moved = config_ask_progress(&reconfiguration->question, MEMBER_COUNT_MAX);
    outcome->moved_count = moved.register_count;
    outcome->moved_bytes = moved.bytes;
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
    if (is_beyond && (error == AREG_EUNAVAIL || error == AREG_EACCES)) {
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
