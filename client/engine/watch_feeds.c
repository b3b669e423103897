/*
 * The requests of a watch: one at each member, which the host holds until it has hints. They stay outside the
 * accounting of peers, because a host that holds a request is neither slow nor silent.
 */
#include "client/engine/watch_inside.h"

#include "core/base/array.h"
#include "core/plant.h"
#include "core/register/key.h"

#include <stdlib.h>

/* When a request is repeated: one that the host may hold, and one that it answers at once. */
#define HELD_NS ((WATCH_HOLD_MS + 1000) * UINT64_C(1000000))
#define PROMPT_NS UINT64_C(1000000000)
/* After a host's restart, its watchers spread their listings over this time. */
#define RESTART_NS_MAX UINT64_C(250000000)

/* ---------------------------------------------------------------- feeds */

struct watch_feed *watch_feed_of(const struct watch *watch, const struct watched_shard *shard, unsigned peer_index)
{
    for (uint32_t i = 0; i < watch->feed_count; i++)
        if (watch->feeds[i].peer_index == peer_index && watch->feeds[i].shard_first == shard->shard_first)
            return &watch->feeds[i];
    return NULL;
}

static void drop_reports(const struct watch *watch, const struct watch_feed *feed)
{
    for (struct watched_shard *shard = watch->shards; shard < watch->shards + watch->shard_count; shard++)
        for (uint32_t i = 0; i < shard->report_count && shard->shard_first == feed->shard_first; i++)
            if (shard->reports[i].peer_index == feed->peer_index)
                shard->reports[i].state = REPORT_FREE;
}

static bool need_members(struct client *client, struct watch *watch, const struct watched_shard *shard,
                         const struct view *view, uint64_t now_ns)
{
    for (unsigned i = 0; view && i < view->config.member_count; i++) {
        struct watch_feed *feed = watch_feed_of(watch, shard, view->peers[i]);
        if (!feed) {
            if (!array_grow((void **)&watch->feeds, watch->feed_count, &watch->feed_room, sizeof *feed))
                return false;
            feed = &watch->feeds[watch->feed_count++];
            *feed = (struct watch_feed){.peer_index = view->peers[i],
                                        .shard_first = shard->shard_first,
                                        .shard_count = shard->shard_count,
                                        .op = operation_new_id(client, SLOT_OF_WATCHES),
                                        .due_ns = now_ns,
                                        .heard_ns = now_ns};
        }
        feed->is_needed = true;
    }
    return true;
}

bool watch_feeds_match(struct client *client, struct watch *watch, uint64_t now_ns)
{
    for (uint32_t i = 0; i < watch->feed_count; i++)
        watch->feeds[i].is_needed = false;
    for (const struct watched_shard *shard = watch->shards; shard < watch->shards + watch->shard_count; shard++)
        if (!need_members(client, watch, shard, shard->current, now_ns) ||
            !need_members(client, watch, shard, shard->pending, now_ns))
            return false;
    for (uint32_t i = watch->feed_count; i-- > 0;) {
        if (watch->feeds[i].is_needed)
            continue;
        drop_reports(watch, &watch->feeds[i]);
        slice_unref(&watch->feeds[i].cursor);
        watch->feeds[i] = watch->feeds[--watch->feed_count];
    }
    return true;
}

/* ---------------------------------------------------------------- requests */

static struct request request_of(const struct client *client, const struct watch *watch, const struct watch_feed *feed)
{
    if (!client->peers[feed->peer_index].may_watch)
        return (struct request){.kind = MESSAGE_HELLO, .op = feed->op, .phase = watch->slot};
    return (struct request){.kind = MESSAGE_WATCH,
                            .op = feed->op,
                            .phase = watch->slot,
                            .shard = feed->shard_first,
                            .watch = {.shard_count = feed->shard_count,
                                      .prefix = watch->key,
                                      .is_exact = watch->only != NULL,
                                      .is_prompt = !feed->is_caught_up,
                                      .cursor = feed->cursor}};
}

bool watch_feeds_next_send(struct client *client, struct watch *watch, uint64_t now_ns, struct client_send *send)
{
    for (struct watch_feed *feed = watch->feeds; feed < watch->feeds + watch->feed_count; feed++) {
        struct client_peer *peer = &client->peers[feed->peer_index];
        if (feed->due_ns > now_ns)
            continue;
        feed->due_ns = UINT64_MAX;
        if (!peer->is_up)
            continue; /* until the next connection */
        feed->is_withheld = watch->unread_count >= WATCH_UNREAD_COUNT_MAX;
        if (feed->is_withheld)
            continue;
        /* The reply is overdue. A greeting is an ordinary request, so the driver finds out about a dead connection. */
        if (feed->is_awaited)
            peer->may_watch = false;
        *send = (struct client_send){feed->peer_index, request_of(client, watch, feed)};
        if (send->request.kind == MESSAGE_HELLO)
            peer_note_sent(client, feed->peer_index, now_ns);
        feed->due_ns =
            now_ns + (send->request.kind == MESSAGE_WATCH && !send->request.watch.is_prompt ? HELD_NS : PROMPT_NS);
        feed->is_awaited = true;
        return true;
    }
    return false;
}

/* ---------------------------------------------------------------- hints */

/* -1: there is none. */
static int report_of(const struct watched_shard *shard, unsigned peer_index, struct config_id config)
{
    for (uint32_t i = 0; i < shard->report_count; i++) {
        const struct watch_report *report = &shard->reports[i];
        if (report->state != REPORT_FREE && report->peer_index == peer_index && config_id_equal(report->config, config))
            return (int)i;
    }
    return -1;
}

static uint32_t current_index(const struct watched_shard *shard)
{
    return shard->current ? shard->current->config.index : 0;
}

/* -1: out of memory. */
static int free_report(struct watched_shard *shard)
{
    for (uint32_t i = 0; i < shard->report_count; i++)
        if (shard->reports[i].state == REPORT_FREE || shard->reports[i].config_index < current_index(shard))
            return (int)i;
    struct watch_report *reports = realloc(shard->reports, (shard->report_count + 1) * sizeof *reports);
    if (!reports)
        return -1;
    shard->reports = reports;
    return (int)shard->report_count++;
}

static void take_link(struct client *client, struct watched_shard *shard, const struct watch_hint *hint,
                      uint64_t now_ns)
{
    if (PLANTED(PLANT_WATCH_STAYS_BEHIND) ||
        (shard->current && slice_equal(hint->next.descriptor, shard->current->descriptor)))
        return;
    if (hint->next.status == LINK_FINALIZED) {
        client_adopt_config(client, now_ns, hint->next.descriptor);
        return;
    }
    /* A configuration that has a successor is finalized. */
    if (shard->pending && config_id_equal(shard->pending->config.id, hint->config))
        client_adopt_config(client, now_ns, shard->pending->descriptor);
    struct view *next = sequence_view(client, hint->next.descriptor);
    const uint32_t latest_index = shard->pending ? shard->pending->config.index : current_index(shard);
    if (next && next->config.shard == shard->shard && next->config.index > latest_index)
        view_set(&shard->pending, view_ref(next));
    view_unref(next);
}

/* False: out of memory. */
static bool take_hint(struct client *client, struct watch *watch, struct watched_shard *shard, unsigned peer_index,
                      const struct watch_hint *hint, uint64_t now_ns)
{
    if (hint->kind != WATCH_HINT_KEY)
        watch->check_ns = now_ns;
    if (hint->kind == WATCH_HINT_LINK)
        take_link(client, shard, hint, now_ns);
    if (hint->kind == WATCH_HINT_LINK || hint->config_index < current_index(shard))
        return true;
    int report_index = report_of(shard, peer_index, hint->config);
    if (hint->kind == WATCH_HINT_KEY) {
        const bool is_watched =
            watch->only ? slice_equal(hint->key, watch->key) : key_has_prefix(hint->key, watch->key);
        return !is_watched || watch_keys_hint(watch, shard, hint, report_index, now_ns);
    }
    if (hint->kind == WATCH_HINT_LISTING) {
        report_index = report_index >= 0 ? report_index : free_report(shard);
        if (report_index < 0)
            return false;
        shard->reports[report_index] =
            (struct watch_report){REPORT_LISTING, peer_index, hint->config_index, hint->config};
        watch_keys_begin_listing(shard, (unsigned)report_index);
    } else if (report_index >= 0) {
        shard->reports[report_index].state = REPORT_LISTED; /* The repair of a gap gives a hint. */
        if (hint->is_final || hint->config_index == current_index(shard))
            watch_keys_end_listing(watch, shard, (unsigned)report_index, now_ns);
    }
    return true;
}

/* False: the page is malformed. */
static bool take_hints(struct client *client, struct watch *watch, const struct watch_feed *feed, struct slice page,
                       uint64_t now_ns)
{
    struct watched_shard *first = watch->shards;
    while (first->shard != feed->shard_first)
        first++;
    struct bytes_reader reader = bytes_reader_on(page.at, page.bytes);
    struct watch_hint hint;
    enum areg_error error;
    while ((error = watch_page_get(&reader, &hint)) == AREG_OK) {
        if (hint.shard - feed->shard_first >= feed->shard_count)
            return false;
        if (!take_hint(client, watch, &first[hint.shard - feed->shard_first], feed->peer_index, &hint, now_ns))
            watch_fail(watch, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
    }
    return error == AREG_ENOTFOUND;
}

/* ---------------------------------------------------------------- replies */

/* False: nothing of it counts. */
static bool take_page(struct client *client, struct watch *watch, struct watch_feed *feed, const struct reply *reply,
                      uint64_t now_ns)
{
    const struct watch_reply *page = &reply->watch;
    if (page->is_restarted) {
        drop_reports(watch, feed);
        feed->is_caught_up = false;
        watch->check_ns = now_ns;
    }
    struct slice cursor = slice_copy(page->cursor);
    if (cursor.bytes != page->cursor.bytes || !take_hints(client, watch, feed, reply->payload, now_ns)) {
        slice_unref(&cursor);
        return false;
    }
    feed->due_ns = now_ns;
    if (page->is_restarted && page->has_more && feed->cursor.bytes > 0)
        feed->due_ns += random_below(&client->random, RESTART_NS_MAX);
    else if (page->is_crowded && !page->has_more)
        feed->due_ns += PROMPT_NS;
    slice_unref(&feed->cursor);
    feed->cursor = cursor;
    feed->op = operation_new_id(client, SLOT_OF_WATCHES);
    feed->heard_ns = now_ns;
    if (feed->is_silent || (!feed->is_caught_up && !page->has_more))
        watch->check_ns = now_ns;
    feed->is_silent = false;
    feed->is_caught_up |= !page->has_more;
    return true;
}

void watch_feeds_take_reply(struct client *client, struct watch *watch, unsigned peer_index, const struct reply *reply,
                            uint64_t now_ns)
{
    struct watch_feed *feed = watch->feeds;
    while (feed < watch->feeds + watch->feed_count && (feed->peer_index != peer_index || feed->op != reply->op))
        feed++;
    if (feed == watch->feeds + watch->feed_count || !feed->is_awaited)
        return;
    feed->is_awaited = false;
    feed->denial = reply->status == REPLY_DENIED ? reply->denial : DENIAL_NONE;
    if (reply->status == REPLY_OK && reply->kind == MESSAGE_WATCH && take_page(client, watch, feed, reply, now_ns))
        return;
    if (reply->status == REPLY_DELETED)
        watch_fail(watch, AREG_EINVAL, "the pool was deleted");
    const bool is_greeting = reply->status == REPLY_OK && reply->kind == MESSAGE_HELLO;
    feed->due_ns = is_greeting ? now_ns : now_ns + PROMPT_NS / 4 + random_below(&client->random, PROMPT_NS / 2);
    feed->is_caught_up = false;
    watch->check_ns = now_ns;
}
