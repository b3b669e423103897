/*
 * Confirmations tell hosts that an operation with some tag has completed (docs/internals/protocol.md, "Confirmation").
 * They only save storage and rounds, so they wait for a request to the same host, and are dropped when the queue is
 * full.
 */
#include "client/engine/engine.h"
#include "core/ablation.h"
#include "core/base/minmax.h"

static struct confirmation *item_at(const struct confirmations *confirmations, uint32_t index)
{
    return &confirmations->items[index % CONFIRM_PENDING_MAX];
}

void confirm_later(struct client *client, struct view *view, struct slice key, struct tag tag, struct voters members,
                   uint64_t now_ns)
{
    struct confirmations *confirmations = &client->confirmations;
    if (SWITCHED_OFF(ABLATION_CONFIRM) || peer_may_only_read(client, view->config.shard) || members.bits == 0 ||
        tag_is_zero(tag))
        return;
    if (confirmations->end - confirmations->first == CONFIRM_PENDING_MAX)
        return;
    *item_at(confirmations, confirmations->end++) = (struct confirmation){
        .view = view_ref(view), .key = slice_ref(key), .tag = tag, .due = members, .queued_ns = now_ns};
    if (confirmations->end - confirmations->first > CONFIRM_PENDING_MAX / 2)
        confirm_flush(confirmations);
}

void confirm_ride(struct client *client, const struct view *view, uint64_t now_ns)
{
    struct confirmations *confirmations = &client->confirmations;
    if (confirmations->first == confirmations->end)
        return;
    for (unsigned i = 0; i < view->config.member_count; i++)
        client->peers[view->peers[i]].ride = confirmations->ride;
    confirmations->next = confirmations->first;
    confirmations->ride_end = confirmations->end;
    confirmations->ride_ns = now_ns;
}

void confirm_flush(struct confirmations *confirmations)
{
    confirmations->next = confirmations->first;
    confirmations->ready = confirmations->ride_end = confirmations->end;
}

void confirm_tick(struct client *client, uint64_t now_ns)
{
    if (confirm_wake_ns(client) <= now_ns)
        confirm_flush(&client->confirmations);
}

uint64_t confirm_wake_ns(const struct client *client)
{
    const struct confirmations *confirmations = &client->confirmations;
    if (confirmations->ready == confirmations->end)
        return UINT64_MAX;
    const uint64_t late_ns = item_at(confirmations, confirmations->ready)->queued_ns + CONFIRM_DELAY_NS_MAX;
    const uint64_t idle_ns = u64_max(item_at(confirmations, confirmations->end - 1)->queued_ns, confirmations->ride_ns);
    return client->timers.count > 0 ? late_ns : u64_min(idle_ns + CONFIRM_DELAY_NS, late_ns);
}

static void drop_first(struct confirmations *confirmations)
{
    confirmations->ready += confirmations->ready == confirmations->first;
    struct confirmation *item = item_at(confirmations, confirmations->first++);
    slice_unref(&item->key);
    view_unref(item->view);
}

/* A member that gets the item at `next` now; -1: none does. */
static int next_member(const struct client *client)
{
    const struct confirmations *confirmations = &client->confirmations;
    const struct confirmation *item = item_at(confirmations, confirmations->next);
    const bool is_ready = confirmations->next - confirmations->first < confirmations->ready - confirmations->first;
    for (unsigned i = 0; i < item->view->config.member_count; i++)
        if (voters_has(item->due, i) && (is_ready || client->peers[item->view->peers[i]].ride == confirmations->ride))
            return (int)i;
    return -1;
}

bool confirm_next_send(struct client *client, struct client_send *send)
{
    struct confirmations *confirmations = &client->confirmations;
    while (confirmations->next != confirmations->ride_end) {
        struct confirmation *item = item_at(confirmations, confirmations->next);
        const int member_index = next_member(client);
        if (member_index < 0) {
            if (confirmations->next++ == confirmations->first && item->due.bits == 0)
                drop_first(confirmations);
            confirmations->ride += confirmations->next == confirmations->ride_end;
            continue;
        }
        voters_remove(&item->due, (unsigned)member_index);
        if (!peer_is_reachable(client, item->view, (unsigned)member_index))
            continue;
        send->peer_index = item->view->peers[member_index];
        send->request = (struct request){.kind = MESSAGE_CONFIRM,
                                         .shard = item->view->config.shard,
                                         .config = item->view->config.id,
                                         .key = item->key,
                                         .confirm.tag = item->tag};
        return true;
    }
    return false;
}

void confirm_fini(struct client *client)
{
    struct confirmations *confirmations = &client->confirmations;
    while (confirmations->first != confirmations->end)
        drop_first(confirmations);
}
