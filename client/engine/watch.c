/*
 * The life of a watch: it follows the current and the pending configuration of each shard, and finds out whether a read
 * quorum of each one reports its changes.
 */
#include "client/engine/watch_inside.h"

#include "core/base/array.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/plant.h"

#include <stdio.h>
#include <stdlib.h>

/* What a quorum of a configuration does for the watch. Each level includes those before it. */
enum support {
    SUPPORT_OLD,     /* this client cannot talk to the hosts' release */
    SUPPORT_DENIED,  /* they deny access */
    SUPPORT_SILENT,  /* they have sent nothing for WATCH_SILENCE_NS */
    SUPPORT_ABSENT,  /* they are down, or do not serve the configuration */
    SUPPORT_LISTING, /* they are catching up */
    SUPPORT_FULL,
};

void watch_fail(struct watch *watch, enum areg_error error, const char *detail)
{
    if (watch->status.error)
        return;
    watch->status.error = error;
    watch->status.is_reliable = false;
    snprintf(watch->status.detail, sizeof watch->status.detail, "%s", detail);
}

/* ---------------------------------------------------------------- quorums */

static enum denial denial_at(const struct client *client, const struct watch_feed *feed)
{
    const struct client_peer *peer = &client->peers[feed->peer_index];
    return peer->is_up ? feed->denial : peer->denial;
}

static enum support support_of_member(const struct client *client, const struct watch *watch,
                                      const struct watched_shard *shard, const struct view *view, unsigned member_index)
{
    const struct watch_feed *feed = watch_feed_of(watch, shard, view->peers[member_index]);
    const struct client_peer *peer = &client->peers[feed->peer_index];
    if (peer->speaks_other_version)
        return SUPPORT_OLD;
    if (denial_at(client, feed) != DENIAL_NONE)
        return SUPPORT_DENIED;
    if (feed->is_silent)
        return SUPPORT_SILENT;
    for (uint32_t i = 0; i < shard->report_count && peer_is_reachable(client, view, member_index); i++) {
        const struct watch_report *report = &shard->reports[i];
        if (report->state != REPORT_FREE && report->peer_index == feed->peer_index &&
            config_id_equal(report->config, view->config.id))
            return report->state == REPORT_LISTED && feed->is_caught_up ? SUPPORT_FULL : SUPPORT_LISTING;
    }
    return SUPPORT_ABSENT;
}

static enum support support_of_view(const struct client *client, const struct watch *watch,
                                    const struct watched_shard *shard, const struct view *view)
{
    struct voters members[SUPPORT_FULL + 1] = {0};
    for (unsigned i = 0; i < view->config.member_count; i++)
        voters_add(&members[support_of_member(client, watch, shard, view, i)], i);
    enum support support = SUPPORT_FULL;
    for (; support > SUPPORT_OLD && !code_is_quorum(view->config.code, QUORUM_READ, members[support]); support--)
        members[support - 1] = voters_union(members[support - 1], members[support]);
    return support;
}

static enum support support_of_shard(const struct client *client, const struct watch *watch,
                                     const struct watched_shard *shard)
{
    if (!shard->current || (shard->pending && shard->pending->config.index > shard->current->config.index + 1))
        return SUPPORT_ABSENT;
    const enum support support = support_of_view(client, watch, shard, shard->current);
    return shard->pending ? (enum support)u64_min(support, support_of_view(client, watch, shard, shard->pending))
                          : support;
}

/* ---------------------------------------------------------------- the check */

/* Take over what the engine's operations have learned. The engine may also have forgotten the shard. */
static void follow(struct client *client, struct watched_shard *shard)
{
    if (shard->current)
        sequence_advance(client, shard->current);
    struct view *known = sequence_current(client, shard->shard);
    if (!known || (shard->current && PLANTED(PLANT_WATCH_STAYS_BEHIND)))
        return;
    view_set(&shard->current, view_ref(known));
    if (shard->pending && shard->pending->config.index <= known->config.index)
        view_set(&shard->pending, NULL);
    if (!shard->pending)
        shard->pending = view_ref(known->successor);
}

static void fall_behind(struct watch *watch, const char *detail)
{
    watch->status.state = WATCH_UNAVAILABLE;
    watch->is_catching_up = false;
    if (!watch->status.error)
        snprintf(watch->status.detail, sizeof watch->status.detail, "%s", detail);
}

static void refuse(const struct client *client, struct watch *watch, enum support support)
{
    char detail[sizeof watch->status.detail];
    for (uint32_t i = 0; i < watch->feed_count && support == SUPPORT_DENIED; i++) {
        const enum denial denial = denial_at(client, &watch->feeds[i]);
        snprintf(detail, sizeof detail, "watch denied: %s", denial_sentence(denial));
        if (denial != DENIAL_NONE)
            watch_fail(watch, AREG_EACCES, detail);
    }
    for (uint32_t i = 0; i < watch->feed_count; i++) {
        const struct client_peer *peer = &client->peers[watch->feeds[i].peer_index];
        snprintf(detail, sizeof detail, "%.100s " LEVEL_TOO_OLD_TEXT, peer->address);
        if (peer->is_too_old)
            watch_fail(watch, AREG_EVERSION, detail);
    }
    watch_fail(watch, AREG_EVERSION, "too many hosts speak another protocol version");
}

/* The members may have left the cluster. Any other host may then name the configuration that has replaced them. */
static void search(struct client *client, const struct watch *watch, const struct watched_shard *shard, uint64_t now_ns)
{
    const uint64_t lacked_ns = watch->lacks_ns ? now_ns - watch->lacks_ns : 0;
    if (lacked_ns >= HINT_NS_AGAIN) {
        sequence_want_hint(client, shard->shard, now_ns);
        client_refresh_map(client, now_ns);
    } else if (!shard->current) {
        locate_nearby(client, shard->shard, now_ns);
    }
}

static void judge(const struct client *client, struct watch *watch, enum support support, uint32_t shard,
                  uint64_t now_ns)
{
    watch->status.is_reliable = support == SUPPORT_FULL;
    watch->lacks_ns = support >= SUPPORT_LISTING ? 0 : watch->lacks_ns ? watch->lacks_ns : now_ns;
    watch->refused_ns = support > SUPPORT_DENIED ? 0 : watch->refused_ns ? watch->refused_ns : now_ns;
    watch->check_ns = watch->lacks_ns ? now_ns + HINT_NS_AGAIN : UINT64_MAX;
    if (watch->refused_ns && now_ns >= watch->refused_ns + REDIRECT_NS) {
        refuse(client, watch, support);
    } else if (support == SUPPORT_SILENT || (watch->lacks_ns && now_ns >= watch->lacks_ns + WATCH_SILENCE_NS)) {
        char detail[sizeof watch->status.detail];
        snprintf(detail, sizeof detail, "too few members of shard %u answer; run: areg-reconfig status", shard);
        fall_behind(watch, detail);
    } else if (support == SUPPORT_FULL && watch->status.state != WATCH_CURRENT && !watch->is_catching_up) {
        watch->is_catching_up = true;
        watch_keys_owe(watch);
    }
}

static void check(struct client *client, struct watch *watch, uint64_t now_ns)
{
    for (struct watched_shard *shard = watch->shards; shard < watch->shards + watch->shard_count; shard++) {
        if (map_has_dropped(client->map, shard->shard))
            watch_fail(watch, AREG_EINVAL, "the pool was deleted");
        else
            follow(client, shard);
    }
    if (!watch_feeds_match(client, watch, now_ns))
        watch_fail(watch, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
    if (watch->status.error)
        return;
    enum support least = SUPPORT_FULL;
    uint32_t weakest = 0;
    for (const struct watched_shard *shard = watch->shards; shard < watch->shards + watch->shard_count; shard++) {
        const enum support support = support_of_shard(client, watch, shard);
        if (support <= SUPPORT_ABSENT)
            search(client, watch, shard, now_ns);
        weakest = support < least ? shard->shard : weakest;
        least = support < least ? support : least;
    }
    judge(client, watch, least, weakest, now_ns);
}

/* ---------------------------------------------------------------- after each event */

static void enter(struct timer_heap *heap, size_t *place, struct watch *watch, uint64_t due_ns)
{
    if (due_ns == UINT64_MAX)
        timer_heap_remove(heap, place);
    else
        timer_heap_set(heap, &(struct timer){.due_ns = due_ns, .tie = watch->slot, .place = place, .subject = watch});
}

static uint64_t silence_ns(const struct watch_feed *feed)
{
    return feed->is_silent || feed->is_withheld ? UINT64_MAX : feed->heard_ns + WATCH_SILENCE_NS;
}

/* Each event begins with this. Hosts are not to blame for the time in which the engine has not run. */
static void excuse_absence(struct watch *watch, uint64_t now_ns)
{
    const uint64_t since_ns = u64_max(watch->wake_ns, watch->run_ns);
    watch->run_ns = now_ns;
    if (now_ns - u64_min(now_ns, since_ns) <= WATCH_LATE_NS)
        return;
    const uint64_t absent_ns = now_ns - since_ns - WATCH_LATE_NS;
    for (uint32_t i = 0; i < watch->feed_count; i++)
        watch->feeds[i].heard_ns += absent_ns;
    watch->lacks_ns += watch->lacks_ns ? absent_ns : 0;
    watch->refused_ns += watch->refused_ns ? absent_ns : 0;
}

static void set_timers(struct client_watches *watches, struct watch *watch)
{
    uint64_t check_ns = watch->check_ns;
    uint64_t send_ns = UINT64_MAX;
    for (uint32_t i = 0; i < watch->feed_count; i++) {
        check_ns = u64_min(check_ns, silence_ns(&watch->feeds[i]));
        send_ns = u64_min(send_ns, watch->feeds[i].due_ns);
    }
    watch->wake_ns = u64_min(check_ns, send_ns);
    enter(&watches->checks, &watch->timer_place, watch, watch->status.error ? UINT64_MAX : check_ns);
    enter(&watches->sends, &watch->sender_place, watch, watch->status.error ? UINT64_MAX : send_ns);
}

static void settle(struct client *client, struct watch *watch, uint64_t now_ns)
{
    excuse_absence(watch, now_ns);
    for (struct watch_feed *feed = watch->feeds; feed < watch->feeds + watch->feed_count; feed++) {
        /* On a slow link, the page waits behind values. */
        if (feed->is_awaited && now_ns >= silence_ns(feed))
            feed->heard_ns = u64_max(feed->heard_ns, client->peers[feed->peer_index].payload_ns);
        if (feed->is_withheld && watch->unread_count < WATCH_UNREAD_COUNT_MAX / 2) {
            feed->is_withheld = false;
            feed->due_ns = feed->heard_ns = now_ns;
        } else if (now_ns >= silence_ns(feed)) {
            feed->is_silent = true;
            feed->is_caught_up = false;
            watch->check_ns = now_ns;
        }
    }
    if (now_ns >= watch->check_ns && !watch->status.error)
        check(client, watch, now_ns);
    if (watch->is_catching_up && watch->owed_count == 0) {
        watch->is_catching_up = false;
        watch->status.state = WATCH_CURRENT;
    }
    set_timers(&client->watches, watch);
}

/* An idle watch does not wake its owner. */
static void settle_and_tell(struct client *client, struct watch *watch, uint64_t former_due_ns, uint64_t now_ns)
{
    const enum watch_state state = watch->status.state;
    const bool was_reliable = watch->status.is_reliable;
    settle(client, watch, now_ns);
    const bool has_news = watch->status.error || watch->status.state != state ||
                          watch->status.is_reliable != was_reliable || client_watch_due_ns(watch) < former_due_ns;
    if (has_news && !watch->news_place)
        enter(&client->watches.news, &watch->news_place, watch, now_ns);
}

/* ---------------------------------------------------------------- events of the engine */

void watches_take_reply(struct client *client, unsigned peer_index, const struct reply *reply, uint64_t now_ns)
{
    struct watch *watch = reply->phase < client->watches.slot_count ? client->watches.slots[reply->phase] : NULL;
    if (!watch || watch->status.error)
        return;
    const uint64_t due_ns = client_watch_due_ns(watch);
    excuse_absence(watch, now_ns);
    watch_feeds_take_reply(client, watch, peer_index, reply, now_ns);
    settle_and_tell(client, watch, due_ns, now_ns);
}

void watches_take_connection(struct client *client, unsigned peer_index, uint64_t now_ns)
{
    for (uint32_t i = 0; i < client->watches.slot_count; i++) {
        struct watch *watch = client->watches.slots[i];
        for (uint32_t j = 0; watch && j < watch->feed_count; j++) {
            struct watch_feed *feed = &watch->feeds[j];
            if (feed->peer_index != peer_index)
                continue;
            excuse_absence(watch, now_ns);
            feed->is_awaited = feed->is_caught_up = false;
            feed->denial = DENIAL_NONE;
            feed->due_ns = watch->check_ns = now_ns;
            set_timers(&client->watches, watch);
        }
    }
}

static bool is_behind(const struct watch *watch, const struct config *config)
{
    for (const struct watched_shard *shard = watch->shards; shard < watch->shards + watch->shard_count; shard++)
        if (shard->shard == config->shard)
            return !shard->current || shard->current->config.index < config->index;
    return false;
}

void watches_take_config(struct client *client, const struct config *config, uint64_t now_ns)
{
    for (uint32_t i = 0; i < client->watches.slot_count; i++) {
        struct watch *watch = client->watches.slots[i];
        if (watch && watch->lacks_ns && is_behind(watch, config)) {
            excuse_absence(watch, now_ns);
            watch->check_ns = now_ns;
            set_timers(&client->watches, watch);
        }
    }
}

void watches_tick(struct client *client, uint64_t now_ns)
{
    while (timer_heap_due_ns(&client->watches.checks) <= now_ns) {
        struct watch *watch = client->watches.checks.at[0].subject;
        settle_and_tell(client, watch, client_watch_due_ns(watch), now_ns);
    }
}

bool watches_next_send(struct client *client, uint64_t now_ns, struct client_send *send)
{
    bool has_request = false;
    while (!has_request && timer_heap_due_ns(&client->watches.sends) <= now_ns) {
        struct watch *watch = client->watches.sends.at[0].subject;
        excuse_absence(watch, now_ns);
        has_request = watch_feeds_next_send(client, watch, now_ns, send);
        set_timers(&client->watches, watch);
    }
    return has_request;
}

/* ---------------------------------------------------------------- the owner */

void *client_next_watch(struct client *client)
{
    struct timer first;
    return timer_heap_pop(&client->watches.news, &first) ? ((struct watch *)first.subject)->context : NULL;
}

const struct watch_status *client_watch_status(const struct watch *watch)
{
    return &watch->status;
}

uint64_t client_watch_delivered_ns(const struct client *client, const struct watch *watch)
{
    uint64_t delivered_ns = 0;
    for (uint32_t i = 0; i < watch->feed_count; i++)
        delivered_ns = u64_max(delivered_ns, client->peers[watch->feeds[i].peer_index].payload_ns);
    return delivered_ns;
}

enum areg_event_kind client_watch_end_read(struct client *client, struct watch *watch, uint64_t now_ns,
                                           struct watch_read *read, const char *detail)
{
    if (read->error == AREG_EUNAVAIL && (!read->is_late || read->is_repeated)) {
        fall_behind(watch, detail);
        watch->check_ns = u64_min(watch->check_ns, now_ns + HINT_NS_AGAIN);
    }
    const enum areg_event_kind event = watch_keys_end_read(watch, read, now_ns);
    settle(client, watch, now_ns);
    return event;
}

static bool add_shards(struct watch *watch, uint32_t shard_first, uint32_t shard_count)
{
    struct watched_shard *shards = realloc(watch->shards, (watch->shard_count + shard_count) * sizeof *shards);
    if (!shards)
        return false;
    watch->shards = shards;
    for (uint32_t i = 0; i < shard_count; i++)
        shards[watch->shard_count++] =
            (struct watched_shard){.shard = shard_first + i, .shard_first = shard_first, .shard_count = shard_count};
    return true;
}

/* False: out of memory. */
static bool choose_shards(const struct client *client, struct watch *watch, const struct watch_options *options)
{
    const struct pool *named = client_pool(client);
    if (!options->is_prefix) {
        const int64_t shard = client_shard_of_key(client->cluster, named, watch->key);
        return shard < 0 || (named && (uint32_t)shard - named->shard_first >= named->shard_count) ||
               (add_shards(watch, (uint32_t)shard, 1) && watch_keys_pin(watch, options->after));
    }
    if (named)
        return add_shards(watch, named->shard_first, named->shard_count);
    for (const struct pool *pool = client->cluster->pools; pool < client->cluster->pools + client->cluster->pool_count;
         pool++)
        if (cluster_pool_may_hold(client->cluster, pool, watch->key) &&
            !add_shards(watch, pool->shard_first, pool->shard_count))
            return false;
    return true;
}

static bool take_slot(struct client_watches *watches, struct watch *watch)
{
    while (watches->free_min < watches->slot_count && watches->slots[watches->free_min])
        watches->free_min++;
    const size_t count = watches->count + 1;
    if (!array_grow((void **)&watches->slots, watches->slot_count, &watches->slot_room, sizeof(struct watch *)) ||
        timer_heap_reserve(&watches->checks, count) || timer_heap_reserve(&watches->sends, count) ||
        timer_heap_reserve(&watches->news, count))
        return false;
    watch->slot = watches->free_min;
    watches->slot_count += watch->slot == watches->slot_count;
    watches->slots[watch->slot] = watch;
    watches->count++;
    return true;
}

struct watch *client_watch_open(struct client *client, uint64_t now_ns, const struct watch_options *options)
{
    CHECK(client_is_ready(client) && options->context);
    struct watch *watch = calloc(1, sizeof *watch);
    if (!watch || !take_slot(&client->watches, watch)) {
        free(watch);
        return NULL;
    }
    watch->context = options->context;
    watch->key = slice_copy(options->key);
    if (watch->key.bytes != options->key.bytes || !choose_shards(client, watch, options)) {
        client_watch_close(client, watch);
        return NULL;
    }
    if (watch->shard_count == 0)
        watch_fail(watch, AREG_EINVAL,
                   "no pool in use matches this key; to see the pools, run: areg-reconfig pool list");
    settle(client, watch, now_ns);
    return watch;
}

void client_watch_close(struct client *client, struct watch *watch)
{
    struct client_watches *watches = &client->watches;
    if (!watch)
        return;
    timer_heap_remove(&watches->checks, &watch->timer_place);
    timer_heap_remove(&watches->sends, &watch->sender_place);
    timer_heap_remove(&watches->news, &watch->news_place);
    watches->slots[watch->slot] = NULL;
    watches->free_min = (uint32_t)u64_min(watches->free_min, watch->slot);
    watches->count--;
    watch_keys_fini(watch);
    for (uint32_t i = 0; i < watch->shard_count; i++) {
        view_unref(watch->shards[i].current);
        view_unref(watch->shards[i].pending);
        free(watch->shards[i].reports);
    }
    for (uint32_t i = 0; i < watch->feed_count; i++)
        slice_unref(&watch->feeds[i].cursor);
    slice_unref(&watch->key);
    free(watch->shards);
    free(watch->feeds);
    free(watch);
}

void watches_fini(struct client *client)
{
    for (uint32_t i = 0; i < client->watches.slot_count; i++)
        client_watch_close(client, client->watches.slots[i]);
    timer_heap_fini(&client->watches.checks);
    timer_heap_fini(&client->watches.sends);
    timer_heap_fini(&client->watches.news);
    free((void *)client->watches.slots);
}
