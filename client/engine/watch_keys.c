/*
 * The keys of a watch. A hint is never delivered: it only makes its key dirty. The key is then read until a read has
 * caught up with all hints, because the hinted write may still be on its way to a quorum.
 */
#include "client/engine/watch_inside.h"

#include "core/base/backoff.h"
#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/cluster/floor.h"
#include "core/plant.h"
#include "core/register/key.h"

#include <stdlib.h>
#include <string.h>

/* The pause between the reads of a dirty key doubles. */
static const struct backoff read_backoff = {.first_ns = 2 * MS, .max_ns = 5 * SECOND};

struct watched_key {
    struct watched_key *next; /* in its bucket */
    struct watched_shard *shard;
    size_t due_place;
    uint64_t listed;       /* one bit for each of the shard's first 64 reports whose listing has the key */
    struct tag tag;        /* of the last read */
    struct tag wanted;     /* the largest hint that no read has settled */
    struct tag unread;     /* if `is_unread`: the hint since the last read began; TAG_ABOVE_ALL: there were several */
    uint32_t config_index; /* the latest one of these hints */
    uint16_t key_bytes;
    uint8_t read_count; /* since the last hint */
    uint8_t owed_reads; /* before the watch is current */
    bool wants_value;   /* one of the unsettled hints is no tombstone */
    bool is_unread;
    bool is_being_read;
    bool is_present;  /* as delivered */
    bool is_doubtful; /* the last read has failed, or was a stat that found a change */
    bool has_failed;  /* its last event was UNAVAILABLE */
    uint8_t key[];
};

static struct slice key_of(const struct watched_key *key)
{
    return slice_borrow(key->key, key->key_bytes);
}

/* ---------------------------------------------------------------- the table */

/* The key's place in its bucket; it holds NULL if the key is unknown. The low bits of the hash choose the shard. */
static struct watched_key **place_of(const struct watched_shard *shard, struct slice key)
{
    struct watched_key **place = &shard->buckets[(key_hash(key) >> 32) % shard->bucket_count];
    while (*place && !slice_equal(key_of(*place), key))
        place = &(*place)->next;
    return place;
}

static bool grow(struct watched_shard *shard)
{
    struct watched_key **former = shard->buckets;
    const uint32_t former_count = shard->bucket_count;
    struct watched_key **buckets = calloc(2 * (size_t)former_count + 1, sizeof(struct watched_key *));
    if (!buckets)
        return false;
    shard->buckets = buckets;
    shard->bucket_count = 2 * former_count + 1;
    for (uint32_t i = 0; i < former_count; i++) {
        for (struct watched_key *key; (key = former[i]);) {
            former[i] = key->next;
            key->next = NULL;
            *place_of(shard, key_of(key)) = key;
        }
    }
    free((void *)former);
    return true;
}

static struct watched_key *add(struct watched_shard *shard, struct slice name)
{
    struct watched_key *key =
        shard->key_count < shard->bucket_count || grow(shard) ? calloc(1, sizeof *key + name.bytes) : NULL;
    if (!key)
        return NULL;
    key->shard = shard;
    key->key_bytes = (uint16_t)name.bytes;
    memcpy(key->key, name.at, name.bytes);
    *place_of(shard, name) = key;
    shard->key_count++;
    return key;
}

static void forget(struct watched_key *key)
{
    *place_of(key->shard, key_of(key)) = key->next;
    key->shard->key_count--;
    free(key);
}

bool watch_keys_pin(struct watch *watch, struct tag after)
{
    watch->only = add(&watch->shards[0], watch->key);
    if (watch->only) {
        watch->only->tag = after;
        watch->only->is_present = !tag_is_floor(after);
    }
    return watch->only != NULL;
}

void watch_keys_fini(struct watch *watch)
{
    timer_heap_fini(&watch->due);
    for (struct watched_shard *shard = watch->shards; shard < watch->shards + watch->shard_count; shard++) {
        for (uint32_t i = 0; i < shard->bucket_count; i++) {
            for (struct watched_key *key; (key = shard->buckets[i]); free(key))
                shard->buckets[i] = key->next;
        }
        free((void *)shard->buckets);
    }
}

/* ---------------------------------------------------------------- hints */

static void set_due(struct watch *watch, struct watched_key *key, uint64_t due_ns)
{
    const struct timer timer = {.due_ns = due_ns, .tie = watch->due_count++, .place = &key->due_place, .subject = key};
    if (timer_heap_reserve(&watch->due, watch->due.count + 1) == AREG_OK)
        timer_heap_set(&watch->due, &timer);
    else
        watch_fail(watch, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
}

static void set_unread(struct watch *watch, struct watched_key *key, bool is_unread)
{
    watch->unread_count += (uint32_t)is_unread - (uint32_t)key->is_unread;
    key->is_unread = is_unread;
}

static void make_dirty(struct watch *watch, struct watched_key *key, struct tag tag, uint64_t now_ns)
{
    if (!key->is_unread && !key->is_being_read)
        set_due(watch, key, now_ns);
    key->unread = !key->is_unread || tag_equal(key->unread, tag) ? tag : TAG_ABOVE_ALL;
    key->read_count = 0;
    set_unread(watch, key, true);
}

static uint64_t bit_of(int report_index)
{
    return report_index >= 0 && report_index < 64 ? UINT64_C(1) << report_index : 0;
}

bool watch_keys_hint(struct watch *watch, struct watched_shard *shard, const struct watch_hint *hint, int report_index,
                     uint64_t now_ns)
{
    struct watched_key *key = shard->key_count > 0 ? *place_of(shard, hint->key) : NULL;
    /* An incomplete delete may cover a value that reads still return. */
    if (!key && hint->is_tombstone && (hint->is_confirmed || PLANTED(PLANT_WATCH_ANY_TOMBSTONE)))
        return true;
    key = key ? key : add(shard, hint->key);
    if (!key)
        return false;
    key->listed |= bit_of(report_index);
    if (!tag_is_zero(hint->tag) && tag_equal(hint->tag, key->tag)) {
        key->is_present = key->is_present && !hint->is_tombstone; /* `after` may be the tag of a delete. */
        return true;
    }
    if (PLANTED(PLANT_WATCH_ONLY_LARGER) && tag_compare(hint->tag, key->tag) < 0)
        return true;
    key->wanted = tag_max(key->wanted, hint->tag);
    key->wants_value |= !hint->is_tombstone && !tag_is_zero(hint->tag);
    key->config_index = (uint32_t)u64_max(key->config_index, hint->config_index);
    make_dirty(watch, key, hint->tag, now_ns);
    return true;
}

void watch_keys_begin_listing(struct watched_shard *shard, unsigned report_index)
{
    for (uint32_t i = 0; i < shard->bucket_count; i++)
        for (struct watched_key *key = shard->buckets[i]; key; key = key->next)
            key->listed &= ~bit_of((int)report_index);
}

void watch_keys_end_listing(struct watch *watch, struct watched_shard *shard, unsigned report_index, uint64_t now_ns)
{
    for (uint32_t i = 0; i < shard->bucket_count && !PLANTED(PLANT_WATCH_MISSES_DROPPED); i++) {
        for (struct watched_key *key = shard->buckets[i]; key; key = key->next) {
            const bool may_be_present =
                key->is_present || (key->is_being_read && !PLANTED(PLANT_WATCH_IGNORES_READING));
            if (may_be_present && !(key->listed & bit_of((int)report_index)))
                make_dirty(watch, key, TAG_ZERO, now_ns);
        }
    }
}

/* ---------------------------------------------------------------- reads */

static void set_owed(struct watch *watch, struct watched_key *key, unsigned read_count)
{
    watch->owed_count += (uint32_t)(read_count > 0) - (uint32_t)(key->owed_reads > 0);
    key->owed_reads = (uint8_t)read_count;
}

void watch_keys_owe(struct watch *watch)
{
    for (const struct watched_shard *shard = watch->shards; shard < watch->shards + watch->shard_count; shard++)
        for (uint32_t i = 0; i < shard->bucket_count; i++)
            for (struct watched_key *key = shard->buckets[i]; key; key = key->next)
                set_owed(watch, key, (unsigned)key->is_being_read + (key->is_unread || key->is_doubtful));
}

uint64_t client_watch_due_ns(const struct watch *watch)
{
    return timer_heap_due_ns(&watch->due);
}

bool client_watch_begin_read(struct watch *watch, uint64_t now_ns, struct watch_read *read)
{
    struct timer timer;
    if (client_watch_due_ns(watch) > now_ns || !timer_heap_pop(&watch->due, &timer))
        return false;
    struct watched_key *key = timer.subject;
    *read = (struct watch_read){.subject = key,
                                .key = key_of(key),
                                .needs_value = key->is_unread || key->is_doubtful,
                                .is_repeated = key->is_doubtful};
    key->is_being_read = true;
    set_unread(watch, key, false);
    return true;
}

/*
 * An abandoned value may still take effect after a read has shown a larger floor tag. After a finalization, the
 * listings of the new members take the place of all earlier hints.
 */
static bool is_settled(const struct watched_key *key)
{
    if (key->config_index < key->shard->current->config.index || PLANTED(PLANT_WATCH_READS_ONCE))
        return true;
    return tag_compare(key->tag, key->wanted) >= 0 && !(key->wants_value && tag_is_floor(key->tag));
}

/* A read has ended. The key may be freed. */
static void plan(struct watch *watch, struct watched_key *key, uint64_t now_ns)
{
    key->is_being_read = false;
    timer_heap_remove(&watch->due, &key->due_place);
    if (key->is_unread && !key->is_doubtful && tag_equal(key->unread, key->tag))
        set_unread(watch, key, false);
    if (key->owed_reads > 0 && (!key->is_doubtful || key->has_failed))
        set_owed(watch, key, key->is_unread ? key->owed_reads - 1U : 0);
    if (key->is_unread) {
        set_due(watch, key, now_ns);
    } else if (key->is_doubtful || (key->shard->current && !is_settled(key))) {
        set_due(watch, key, now_ns + backoff_ns(read_backoff, key->read_count));
        key->read_count += key->read_count < UINT8_MAX;
    } else if (key->is_present || key == watch->only) {
        key->wanted = TAG_ZERO;
        key->wants_value = false;
    } else {
        forget(key);
    }
}

static enum areg_event_kind take_result(struct watched_key *key, struct watch_read *read)
{
    if (PLANTED(PLANT_WATCH_DELIVERS_HINT) && tag_compare(key->wanted, read->tag) > 0)
        read->tag = key->wanted;
    const bool is_present = read->error == AREG_OK;
    const bool is_same = tag_equal(read->tag, key->tag) || (!is_present && !key->is_present);
    const bool is_news = key->has_failed || !is_same;
    key->is_doubtful = is_news && is_present && !read->needs_value;
    if (key->is_doubtful) {
        key->read_count = 0;
        return 0;
    }
    key->tag = read->tag;
    key->is_present = is_present;
    key->has_failed = false;
    if (!is_news)
        return 0;
    return is_present ? AREG_EVENT_PUT : AREG_EVENT_DELETE;
}

enum areg_event_kind watch_keys_end_read(struct watch *watch, struct watch_read *read, uint64_t now_ns)
{
    struct watched_key *key = read->subject;
    enum areg_event_kind event = 0;
    if (read->error == AREG_OK || read->error == AREG_ENOTFOUND) {
        event = take_result(key, read);
    } else {
        event = read->error == AREG_EUNAVAIL || key->has_failed ? 0 : AREG_EVENT_UNAVAILABLE;
        key->has_failed |= event != 0;
        key->is_doubtful = true;
    }
    plan(watch, key, now_ns);
    return event;
}

void client_watch_note_tag(struct watch *watch, uint64_t now_ns, struct tag tag)
{
    struct watched_key *key = watch->only;
    key->tag = tag;
    key->is_present = !tag_is_floor(tag);
    /* Only a read that began after a hint can settle it, unless it finds that very tag. */
    plan(watch, key, now_ns);
}
