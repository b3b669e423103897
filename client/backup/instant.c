/*
 * Like the read of a transaction, this reads all keys, and then checks that none has changed:
 *
 *     read all keys --> CHECK: fetch the hints, and the suspects' tags --> fetch their values --> no change: done
 *                         ^                                                      |
 *                         +------------ once few are left, in a PAUSE <----------+
 *
 * A *suspect* is a key with a hint above its last read. It stays one until a read reaches the hint, because a write
 * that one member has stored may complete at any time, without another hint. Only the check makes the result right. The
 * pause just lets it succeed. In a pause, values are fetched only after the last check. So the pause must last until
 * the hosts have these requests, and their replies may take any time.
 */
#include "client/backup/instant.h"

#include "client/backup/follower.h"
#include "client/backup/logs.h"
#include "core/base/array.h"
#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/cluster/floor.h"
#include "core/plant.h"
#include "core/register/key.h"
#include "core/text/append.h"

#include <stdlib.h>
#include <string.h>

enum {
    TRY_COUNT_MAX = 16,
    CATCH_UP_COUNT_MAX = 16,
    QUICK_CHECK_MS = PAUSE_MS_MAX / 10, /* after a check of this length, the rest fits a pause */
    REST_MS_MIN = 2 * PAUSE_MS_MAX,     /* hosts refuse an earlier pause */
    NAMED_COUNT_MAX = 3,
};

struct key_list {
    struct snapshot_key **keys;
    size_t count;
    size_t room;
};

struct instant {
    struct backup *backup;
    struct snapshot *snapshot;
    struct reads *reads;
    struct follower follower;
    uint64_t change_count; /* of the follower, when the keys were last compared with the configurations */
    struct key_list suspects;
    struct key_list tagged; /* has all keys in the state SNAPSHOT_TAGGED */
    /* What the last check has found changed. */
    uint64_t changed_count;
    const struct snapshot_key *changed[NAMED_COUNT_MAX];
};

/* ---------------------------------------------------------------- suspects */

static bool is_readable(const struct snapshot_key *key)
{
    return key->error == AREG_OK || key->error == AREG_ENOTFOUND;
}

/* A floor tag is no point in time: an abandoned write from below the floor may still take effect. */
static bool has_open_hint(const struct snapshot_key *key)
{
    return tag_compare(key->hint, key->version) > 0 || (key->has_value_hint && tag_is_floor(key->version));
}

static bool add_key(struct instant *instant, struct key_list *list, struct snapshot_key *key)
{
    if (!array_grow((void **)&list->keys, list->count, &list->room, sizeof(void *)))
        return backup_fail_memory(instant->backup);
    list->keys[list->count++] = key;
    return true;
}

static bool suspect(struct instant *instant, struct snapshot_key *key)
{
    if (key->is_suspect)
        return true;
    key->is_suspect = true;
    return add_key(instant, &instant->suspects, key);
}

/* The export reads each key that may be the head of a log with inner registers, even if it is unchanged. */
static bool want_head(struct instant *instant, const struct snapshot_key *key)
{
    const struct slice whole = snapshot_key_slice(key);
    const uint8_t *zero = memchr(whole.at, 0, whole.bytes);
    struct snapshot_key *head =
        zero ? snapshot_find(instant->snapshot, slice_borrow(whole.at, (size_t)(zero - whole.at))) : NULL;
    return !head || head->state != SNAPSHOT_UNCHANGED || suspect(instant, head);
}

static bool take_hint(const struct watch_hint *hint, void *arg)
{
    struct instant *instant = arg;
    if (!key_has_prefix(hint->key, instant->follower.prefix))
        return true;
    struct snapshot_key *key = snapshot_take(instant->snapshot, hint->key);
    if (!key)
        return false;
    /* A member with a corrupt record may have had any version. */
    const struct tag version = tag_is_zero(hint->tag) && !hint->is_tombstone ? TAG_ABOVE_ALL : hint->tag;
    const bool is_news = tag_compare(version, key->hint) > 0;
    key->hint = tag_max(key->hint, version);
    key->has_value_hint |= !hint->is_tombstone;
    key->config_index = (uint32_t)u64_max(key->config_index, hint->config_index);
    if (!snapshot_key_is_known(key))
        return want_head(instant, key) && suspect(instant, key);
    return !(is_readable(key) ? has_open_hint(key) : is_news) || suspect(instant, key);
}

/* A compaction drops the tombstone of a deleted key, so no member has a hint of that deletion any more. */
static bool suspect_vanished(struct instant *instant)
{
    const struct snapshot *snapshot = instant->snapshot;
    if (instant->change_count == instant->follower.change_count || PLANTED(PLANT_EXPORT_MISSES_COMPACTION))
        return true;
    instant->change_count = instant->follower.change_count;
    for (size_t i = 0; i < snapshot->count; i++) {
        struct snapshot_key *key = snapshot->keys[i];
        const bool is_missing = key->config_index < follower_config_index(&instant->follower, key->shard);
        if (is_missing && snapshot_key_is_known(key) && !key->error && !suspect(instant, key))
            return false;
    }
    return true;
}

/* ---------------------------------------------------------------- reading */

static bool keep_read(struct instant *instant, struct snapshot_key *key, const struct access *access)
{
    key->config_index = (uint32_t)u64_max(key->config_index, access->config_index);
    return snapshot_store(instant->snapshot, key, access);
}

/* Of the records of one key, the last counts. */
static bool recall_earlier(struct instant *instant, struct reader *earlier)
{
    const struct export_record *record = &earlier->record;
    for (; earlier->has_record && backup_tick(instant->backup); reader_advance(earlier)) {
        struct snapshot_key *key = snapshot_take(instant->snapshot, record->key);
        if (!key)
            return false;
        const bool is_head = (record->flags & EXPORT_IN_LOG) && is_log_name(record->key);
        const bool is_reusable = record->kind == EXPORT_SAME || (record->kind == EXPORT_PUT && record->ttl_ms == 0);
        key->state = is_reusable && !is_head && !tag_is_floor(record->tag) ? SNAPSHOT_EARLIER : SNAPSHOT_UNREAD;
        key->tag = key->version = record->tag;
        key->is_decided = record->flags & EXPORT_DECIDED;
    }
    return !instant->backup->error;
}

static bool add_listed(struct instant *instant, const struct listed_key *listed)
{
    struct snapshot_key *key = snapshot_take(instant->snapshot, listed->key);
    if (!key)
        return false;
    if (key->state == SNAPSHOT_EARLIER && tag_equal(key->tag, listed->tag) && listed->has_size &&
        !listed->is_tombstone) {
        key->state = SNAPSHOT_UNCHANGED;
        key->value_bytes = listed->value_bytes;
    } else {
        reads_add(instant->reads, listed, true)->subject = key;
    }
    return true;
}

static bool read_all(struct instant *instant)
{
    struct backup *backup = instant->backup;
    __attribute__((cleanup(listing_close))) struct listing listing = {0};
    struct listed_key listed;
    bool has_more = backup_list(backup, (struct listing_options){.prefix = instant->follower.prefix}, &listing);
    for (;; reads_drop_first(instant->reads)) {
        while (has_more && reads_have_room(instant->reads))
            has_more = backup_next_key(backup, &listing, &listed) && add_listed(instant, &listed);
        const struct read *read = reads_first(instant->reads);
        if (!read || !keep_read(instant, read->subject, &read->access))
            break;
        backup->report.staged_count++;
    }
    for (size_t i = 0; i < instant->snapshot->count && !backup->error; i++)
        want_head(instant, instant->snapshot->keys[i]);
    return !backup->error;
}

static bool is_as_before(const struct snapshot_key *key, const struct access *access)
{
    if (!snapshot_key_is_known(key))
        return false;
    const bool is_unreadable = access->error && access->error != AREG_ENOTFOUND;
    return is_unreadable ? !is_readable(key) : key->error == access->error && tag_equal(key->tag, access->tag);
}

static bool take_again(struct instant *instant, struct snapshot_key *key, const struct access *access)
{
    const bool was_tagged = key->state == SNAPSHOT_TAGGED;
    if (!is_as_before(key, access))
        instant->changed[instant->changed_count++ % NAMED_COUNT_MAX] = key;
    if (!keep_read(instant, key, access) ||
        (!was_tagged && key->state == SNAPSHOT_TAGGED && !add_key(instant, &instant->tagged, key)))
        return false;
    if (PLANTED(PLANT_EXPORT_FORGETS_HINT))
        key->hint = TAG_ZERO;
    return !is_readable(key) || !has_open_hint(key) || suspect(instant, key);
}

static void key_list_fini(struct key_list *list)
{
    free((void *)list->keys);
}

/* Take all keys off the list, and read them with a GET or a STAT. */
static bool read_again(struct instant *instant, struct key_list *list, enum client_op_kind kind)
{
    __attribute__((cleanup(key_list_fini))) struct key_list taken = *list;
    struct reads *reads = instant->reads;
    *list = (struct key_list){0};
    reads->only_stats = kind == CLIENT_STAT;
    for (size_t next = 0;; reads_drop_first(reads)) {
        for (; next < taken.count && reads_have_room(reads); next++) {
            struct snapshot_key *key = taken.keys[next];
            const struct listed_key listed = {.key = snapshot_key_slice(key),
                                              .has_size = true,
                                              .value_bytes = reads->only_stats ? 0 : key->value_bytes};
            if (reads->only_stats || key->state == SNAPSHOT_TAGGED)
                reads_add(reads, &listed, true)->subject = key;
        }
        const struct read *read = reads_first(reads);
        if (!read || !take_again(instant, read->subject, &read->access))
            return !instant->backup->error;
    }
}

/* ---------------------------------------------------------------- finding the instant */

/* Returns whether the snapshot's tags are the pool's state at the beginning of this call. */
static bool check(struct instant *instant, struct key_hold pause)
{
    if (!follower_fetch(&instant->follower, pause) || !suspect_vanished(instant))
        return false;
    instant->changed_count = 0;
    for (size_t i = 0; i < instant->suspects.count; i++)
        instant->suspects.keys[i]->is_suspect = false;
    return read_again(instant, &instant->suspects, CLIENT_STAT) && instant->changed_count == 0;
}

/* Returns whether the last check has passed, and the snapshot has the values of its tags. A tag has one value (I6). */
static bool fetch_values(struct instant *instant)
{
    return !instant->backup->error && snapshot_compact(instant->snapshot) &&
           read_again(instant, &instant->tagged, CLIENT_GET) && instant->changed_count == 0;
}

/* The listings of the hosts, and the bulk of the changes, must not cost writers any time. */
static bool check_without_pause(struct instant *instant)
{
    struct port *port = instant->backup->port;
    uint64_t last_count = UINT64_MAX;
    for (unsigned i = 0; i < CATCH_UP_COUNT_MAX && !instant->backup->error; i++) {
        const uint64_t begin_ns = port_now_ns(port);
        check(instant, (struct key_hold){0});
        const uint64_t changed_count = instant->changed_count;
        if (fetch_values(instant))
            return true;
        const bool is_quick = port_now_ns(port) - begin_ns < (uint64_t)QUICK_CHECK_MS * MS;
        if (!instant->follower.is_reader && (is_quick || changed_count >= last_count))
            break;
        last_count = changed_count;
    }
    return false;
}

static bool check_in_pause(struct instant *instant)
{
    struct backup *backup = instant->backup;
    const struct key_hold pause = {.id = backup->driver->draw_id(backup), .time_ms = PAUSE_MS_MAX};
    const uint64_t begin_ns = port_now_ns(backup->port);
    const uint64_t end_ns = begin_ns + (uint64_t)PAUSE_MS_MAX * MS;
    const bool is_trusted = PLANTED(PLANT_EXPORT_TRUSTS_PAUSE);
    bool is_found = false;
    while (!is_found && !backup->error && port_now_ns(backup->port) < end_ns)
        is_found = (check(instant, pause) || is_trusted) && (fetch_values(instant) || is_trusted);
    if (backup->error || !follower_end_pause(&instant->follower, pause.id))
        return false;
    const uint64_t pause_ms = (u64_min(port_now_ns(backup->port), end_ns) - begin_ns + MS - 1) / MS;
    backup->report.pause_ms = u64_max(backup->report.pause_ms, pause_ms);
    return is_found;
}

static bool fail_busy(struct instant *instant)
{
    char names[NAMED_COUNT_MAX * (KEY_TEXT_BYTES + 2)] = "";
    char text[KEY_TEXT_BYTES];
    for (unsigned i = 0; i < u64_min(instant->changed_count, NAMED_COUNT_MAX); i++)
        text_append(names, sizeof names, "%s%.60s", i > 0 ? ", " : "",
                    key_print(snapshot_key_slice(instant->changed[i]), text));
    return backup_fail(instant->backup, AREG_ESTALE, "found no instant, because keys such as %s keep changing; %s",
                       names,
                       instant->follower.is_reader ? "a reader's key cannot pause writers, so use a key that may write"
                                                   : "repeat the export near the hosts, or at a quieter time");
}

static bool find_instant(struct instant *instant)
{
    struct backup *backup = instant->backup;
    for (unsigned try_count = 1; backup_tick(backup); try_count++) {
        if (check_without_pause(instant) || (!instant->follower.is_reader && !backup->error && check_in_pause(instant)))
            return true;
        if (try_count == TRY_COUNT_MAX && !backup->error)
            return fail_busy(instant);
        const uint64_t rest_ms = REST_MS_MIN + backup->driver->draw_id(backup) % PAUSE_MS_MAX;
        const uint64_t until_ns = port_now_ns(backup->port) + rest_ms * MS;
        while (port_now_ns(backup->port) < until_ns && backup_wait(backup))
            continue;
    }
    return false;
}

static void instant_fini(struct instant *instant)
{
    reads_fini(instant->reads);
    follower_close(&instant->follower);
    instant->reads->only_stats = instant->reads->is_eager = false;
    key_list_fini(&instant->suspects);
    key_list_fini(&instant->tagged);
}

bool instant_take(struct snapshot *snapshot, const struct instant_request *request)
{
    struct backup *backup = snapshot->backup;
    __attribute__((cleanup(instant_fini))) struct instant instant = {
        .backup = backup,
        .snapshot = snapshot,
        .reads = request->reads,
        .follower = {.backup = backup, .prefix = request->prefix, .each = take_hint, .arg = &instant}};
    if (!follower_open(&instant.follower) || !instant.follower.is_transactional)
        return !backup->error;
    instant.reads->is_eager = true;
    if (!snapshot->spool->truncate(snapshot->spool, 0) || !recall_earlier(&instant, request->earlier) ||
        !read_all(&instant) || !find_instant(&instant))
        return false; /* NOLINT(clang-analyzer-unix.Malloc): it does not see the cleanup by instant_fini() */
    snapshot_sort(snapshot);
    backup->snapshot = snapshot;
    backup->report.instant_count++;
    return true;
}
