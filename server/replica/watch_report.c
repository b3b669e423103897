#include "server/replica/watch_report.h"

#include "core/base/check.h"
#include "core/plant.h"
#include "core/register/key.h"
#include "server/dap/config.h"
#include "server/replica/engine.h"

#include <string.h>

/* One step writes at most a descriptor and the heads of two hints. */
enum { STEP_BYTES_MAX = CONFIG_ENCODED_BYTES_MAX + 128 };
enum { CURSOR_SINGLE = 1, CURSOR_FINAL = 2, CURSOR_GAP = 4 };

static bool watches_shard(const struct request *request, uint32_t shard)
{
    return shard - request->shard < request->watch.shard_count;
}

bool watch_wants(const struct request *request, const struct hint *hint, struct slice key)
{
    const struct watch_request *watch = &request->watch;
    return watches_shard(request, hint->shard) &&
           (key.bytes == 0 || (watch->is_exact ? slice_equal(key, watch->prefix) : key_has_prefix(key, watch->prefix)));
}

/* The newest membership of the shard whose slot is at most this one, and that the host serves. */
static const struct membership *find_up_to(const struct watch_report *report, uint32_t shard, uint32_t slot)
{
    const struct membership *found = memberships_of_shard(&report->options->replica->memberships, shard);
    while (found && (found->slot > slot || atomic_load(&found->is_silent)))
        found = memberships_older(found);
    return found;
}

/* After its start, a host may be judged in only some configurations. An abandoned proposal may stay closed for ever. */
static bool is_closed(const struct watch_report *report, const struct membership *of)
{
    const struct request listing = {MESSAGE_WATCH, .shard = of->shard, .config = of->config.id};
    struct reply refusal;
    return report->options->refuses(&listing, &refusal, report->options->arg);
}

/* Whether a configuration that the listing has skipped is open now. */
static bool has_opened(const struct watch_report *report)
{
    uint32_t closed_count = 0;
    for (uint32_t shard = report->request->shard;
         closed_count < report->skipped_count && watches_shard(report->request, shard); shard++)
        for (const struct membership *of = find_up_to(report, shard, UINT32_MAX); of;
             of = find_up_to(report, shard, of->slot - 1))
            closed_count += is_closed(report, of);
    return closed_count < report->skipped_count;
}

/* ---------------------------------------------------------------- cursors */

static struct slice encode_cursor(struct watch_report *report)
{
    const struct watch_cursor *cursor = &report->cursor;
    struct bytes_writer writer = bytes_writer_on(report->encoded_cursor, WATCH_CURSOR_BYTES_MAX);
    bytes_put_u64(&writer, cursor->run);
    bytes_put_u64(&writer, cursor->position);
    bytes_put_u8(&writer, (uint8_t)cursor->stage);
    bytes_put_u8(&writer, (uint8_t)((cursor->is_single ? CURSOR_SINGLE : 0) | (cursor->is_final ? CURSOR_FINAL : 0) |
                                    (cursor->has_gap ? CURSOR_GAP : 0)));
    bytes_put_u32(&writer, cursor->shard);
    bytes_put_u32(&writer, cursor->slot);
    bytes_put_u32(&writer, report->skipped_count);
    bytes_put_text(&writer, cursor->after.at, cursor->after.bytes);
    CHECK(!writer.failed);
    return slice_borrow(report->encoded_cursor, writer.used_bytes);
}

/* The sender may have made it up, so it must not lead to other shards than those that the guard has seen. */
static bool decode_cursor(const struct request *request, struct watch_cursor *cursor, uint32_t *skipped_count)
{
    struct bytes_reader reader = bytes_reader_on(request->watch.cursor.at, request->watch.cursor.bytes);
    cursor->run = bytes_get_u64(&reader);
    cursor->position = bytes_get_u64(&reader);
    cursor->stage = (enum listing_stage)(bytes_get_u8(&reader) % (LISTING_KEYS + 1));
    const uint8_t flags = bytes_get_u8(&reader);
    cursor->is_single = flags & CURSOR_SINGLE;
    cursor->is_final = flags & CURSOR_FINAL;
    cursor->has_gap = flags & CURSOR_GAP;
    cursor->shard = bytes_get_u32(&reader);
    cursor->slot = bytes_get_u32(&reader);
    *skipped_count = bytes_get_u32(&reader);
    cursor->after = bytes_get_text(&reader);
    return bytes_reader_is_done(&reader) && cursor->after.bytes <= AREG_KEY_BYTES_MAX &&
           (cursor->stage == LISTING_NONE || watches_shard(request, cursor->shard));
}

bool watch_continues_listing(const struct request *request, struct watch_cursor *cursor)
{
    uint32_t skipped_count;
    return decode_cursor(request, cursor, &skipped_count) && cursor->stage != LISTING_NONE;
}

/* The listing will show all that the ring has lost since. */
static bool has_listed_nothing(const struct watch_report *report)
{
    const struct watch_cursor *cursor = &report->cursor;
    return cursor->stage == LISTING_SHARD && !cursor->is_single && cursor->shard == report->request->shard;
}

/* Continue at the request's cursor, or else list everything. */
static void resume(struct watch_report *report, uint64_t quiet_end)
{
    struct watch_cursor *cursor = &report->cursor;
    const struct hint_ring *ring = report->ring;
    const bool is_known = decode_cursor(report->request, cursor, &report->skipped_count) &&
                          cursor->run == report->options->run && cursor->position <= ring->end && !has_opened(report);
    if (is_known && cursor->position < quiet_end)
        cursor->position = quiet_end;
    if (is_known && cursor->stage != LISTING_NONE && PLANTED(PLANT_WATCH_LIST_FIRST))
        cursor->position = ring->end;
    if (is_known && cursor->position < ring->first && has_listed_nothing(report))
        cursor->position = ring->end;
    report->is_overrun = is_known && cursor->position < ring->first;
    if (is_known && !report->is_overrun)
        return;
    *cursor = (struct watch_cursor){.run = report->options->run, .position = ring->end};
    report->skipped_count = 0;
    if (report->request->watch.cursor.bytes > 0 && PLANTED(PLANT_WATCH_OLD_CURSOR))
        return;
    cursor->stage = LISTING_SHARD;
    cursor->shard = report->request->shard;
    cursor->slot = UINT32_MAX;
    report->reply->watch.is_restarted = true;
}

/* ---------------------------------------------------------------- hints */

static bool has_room(const struct watch_report *report, size_t room_bytes)
{
    return report->step_count < report->options->step_count_max &&
           report->page.used_bytes + STEP_BYTES_MAX <= room_bytes;
}

/* `of` is NULL for a hint about the whole shard. */
static void put(struct watch_report *report, const struct membership *of, struct watch_hint hint)
{
    if (of) {
        hint.shard = of->shard;
        hint.config = of->config.id;
        hint.config_index = of->config.index;
    }
    CHECK(watch_page_put(&report->page, &hint));
}

static enum areg_error put_successor(struct watch_report *report, const struct membership *of, bool *is_retired)
{
    struct link next;
    const enum areg_error error = store_link_get(report->txn, of->slot, &next);
    *is_retired = error == AREG_OK && next.status == LINK_FINALIZED;
    if (error == AREG_OK && next.status == LINK_PENDING)
        put(report, of, (struct watch_hint){.kind = WATCH_HINT_LINK, .next = next});
    return error;
}

static bool shows_versions(const struct watch_report *report)
{
    return report->request->watch.shows_versions && !PLANTED(PLANT_EXPORT_IGNORES_LOCKS);
}

static struct watch_hint key_hint_of(const struct watch_report *report, const struct hint *hint, struct slice key)
{
    const bool is_exact = shows_versions(report);
    return (struct watch_hint){WATCH_HINT_KEY, .key = key, .tag = is_exact ? hint->version : hint->tag,
                               .is_tombstone = hint->kind == HINT_TOMBSTONE && !(is_exact && hint->is_intent)};
}

/* During a listing the ring gets half of the page, so that neither starves the other. */
static enum areg_error report_ring(struct watch_report *report)
{
    struct watch_cursor *cursor = &report->cursor;
    const size_t room_bytes = cursor->stage == LISTING_NONE ? WATCH_PAGE_BYTES_MAX : WATCH_PAGE_BYTES_MAX / 2;
    enum areg_error error = AREG_OK;
    for (; !error && cursor->position < report->ring->end && has_room(report, room_bytes); cursor->position++) {
        struct slice key;
        const struct hint *hint = hint_ring_at(report->ring, cursor->position, &key);
        if (!watch_wants(report->request, hint, key))
            continue;
        if (hint->kind == HINT_CONFIG && cursor->stage != LISTING_NONE)
            break; /* A cursor has room for one listing. */
        report->step_count++;
        const struct membership *of = find_up_to(report, hint->shard, hint->slot);
        bool is_retired;
        if (hint->kind == HINT_CONFIG)
            *cursor = (struct watch_cursor){cursor->run,       cursor->position,     LISTING_SHARD,
                                            .is_single = true, .shard = hint->shard, .slot = hint->slot};
        else if (!of || of->slot != hint->slot)
            continue;
        else if (hint->kind == HINT_SUCCESSOR)
            error = put_successor(report, of, &is_retired);
        else
            put(report, of, key_hint_of(report, hint, key));
    }
    return error;
}

/* ---------------------------------------------------------------- listings */

static void end_shard(struct watch_report *report)
{
    struct watch_cursor *cursor = &report->cursor;
    const bool is_last = cursor->is_single || !watches_shard(report->request, cursor->shard + 1);
    *cursor = (struct watch_cursor){cursor->run, cursor->position, is_last ? LISTING_NONE : LISTING_SHARD,
                                    .shard = cursor->shard + 1, .slot = UINT32_MAX};
}

static void end_config(struct watch_report *report)
{
    struct watch_cursor *cursor = &report->cursor;
    if (cursor->is_single)
        end_shard(report);
    else
        *cursor = (struct watch_cursor){cursor->run, cursor->position, LISTING_CONFIG, .shard = cursor->shard,
                                        .slot = cursor->slot - 1};
}

static enum areg_error begin_shard(struct watch_report *report)
{
    struct link final;
    const enum areg_error error = config_final_get(report->txn, report->cursor.shard, &final);
    if (error == AREG_OK && final.status == LINK_FINALIZED)
        put(report, NULL, (struct watch_hint){WATCH_HINT_LINK, report->cursor.shard, .next = final});
    report->cursor.stage = LISTING_CONFIG;
    return error;
}

static enum areg_error begin_config(struct watch_report *report, const struct membership *of)
{
    struct watch_cursor *cursor = &report->cursor;
    struct link final;
    struct config config;
    const bool is_skipped = is_closed(report, of);
    bool is_retired = false;
    report->skipped_count += is_skipped;
    enum areg_error error = is_skipped ? AREG_OK : put_successor(report, of, &is_retired);
    if (error == AREG_OK)
        error = config_final_get(report->txn, of->shard, &final);
    if (error != AREG_OK)
        return error;
    cursor->slot = of->slot;
    if (is_skipped || is_retired) {
        end_config(report);
        return AREG_OK;
    }
    cursor->stage = LISTING_KEYS;
    cursor->is_final = final.status == LINK_FINALIZED && config_decode(final.descriptor, &config) == AREG_OK &&
                       config_id_equal(config.id, of->config.id);
    put(report, of, (struct watch_hint){WATCH_HINT_LISTING, .is_final = cursor->is_final});
    return AREG_OK;
}

struct key_scan {
    struct watch_report *report;
    const struct membership *of;
};

/* A corrupt record is reported, too: this host may be the only member within reach that has the key. */
static bool list_key(struct slice key, const struct stored_register *found, void *arg)
{
    const struct key_scan *scan = arg;
    struct watch_report *report = scan->report;
    struct watch_hint hint = {WATCH_HINT_KEY, .key = key};
    const struct entry *newest = found && found->entry_count > 0 ? &found->entries[found->entry_count - 1].entry : NULL;
    /* The transaction of an intent may have been committed. A hint without a tag makes the watcher read the key. */
    if (newest && lineage_attributes(newest->lineage).intent.timer_ms == 0) {
        hint.tag = lineage_visible_tag(newest->lineage, newest->tag);
        hint.is_tombstone = hint_shows_absence(newest);
        hint.is_confirmed = tag_compare(found->confirmed, newest->tag) >= 0;
    }
    /* A rollback that is not complete shows an old tag, but the lock below it may still commit. */
    if (newest && !hint.is_confirmed && shows_versions(report))
        hint.tag = lineage_version(newest->lineage, newest->tag);
    if (!found || newest || !tag_is_zero(found->trimmed)) /* Otherwise it has only a promise. */
        put(report, scan->of, hint);
    report->step_count++;
    report->has_more_keys = !has_room(report, WATCH_PAGE_BYTES_MAX);
    if (!report->has_more_keys)
        return true;
    memcpy(report->after, key.at, key.bytes);
    report->cursor.after = slice_borrow(report->after, key.bytes);
    return false;
}

static enum areg_error list_keys(struct watch_report *report, const struct membership *of)
{
    const struct watch_request *watch = &report->request->watch;
    struct watch_cursor *cursor = &report->cursor;
    struct key_scan scan = {report, of};
    struct stored_register found;
    struct link next;
    bool has_gap = false;
    enum areg_error error = store_link_get(report->txn, of->slot, &next);
    if (error != AREG_OK || next.status == LINK_FINALIZED) { /* Its data may be deleted already. */
        end_config(report);
        return error;
    }
    report->has_more_keys = false;
    if (watch->is_exact) {
        error = store_register_get(report->txn, of->slot, watch->prefix, &found);
        if (error == AREG_OK || error == AREG_ECORRUPT) {
            list_key(watch->prefix, error ? NULL : &found, &scan);
            error = AREG_OK;
        }
    } else {
        error = store_register_list(report->txn, of->slot, watch->prefix, cursor->after, list_key, &scan, &has_gap);
    }
    if (error != AREG_OK && error != AREG_ENOTFOUND)
        return error;
    cursor->has_gap |= has_gap;
    if (report->has_more_keys && !watch->is_exact)
        return AREG_OK;
    put(report, of, (struct watch_hint){WATCH_HINT_LISTED, .is_final = cursor->is_final, .has_gap = cursor->has_gap});
    end_config(report);
    return AREG_OK;
}

static enum areg_error take_listing_step(struct watch_report *report)
{
    struct watch_cursor *cursor = &report->cursor;
    if (cursor->stage == LISTING_SHARD)
        return begin_shard(report);
    const struct membership *of = find_up_to(report, cursor->shard, cursor->slot);
    if (!of || (cursor->is_single && of->slot != cursor->slot))
        end_shard(report);
    else if (cursor->stage == LISTING_CONFIG)
        return begin_config(report, of);
    else if (of->slot == cursor->slot)
        return list_keys(report, of);
    else
        end_config(report);
    return AREG_OK;
}

static enum areg_error list_until_full(struct watch_report *report)
{
    enum areg_error error = AREG_OK;
    report->step_count = 0;
    while (error == AREG_OK && report->cursor.stage != LISTING_NONE && has_room(report, WATCH_PAGE_BYTES_MAX)) {
        report->step_count++;
        error = take_listing_step(report);
    }
    return error;
}

/* ---------------------------------------------------------------- the reply */

static enum areg_error fill_page(struct watch_report *report)
{
    if (map_has_dropped(atomic_load(&report->options->replica->map.stored), report->request->shard)) {
        report->reply->status = REPLY_DELETED;
        return AREG_OK;
    }
    const bool is_warmed = report->cursor.stage != LISTING_NONE && !report->reply->watch.is_restarted;
    report->step_count = 0;
    const enum areg_error error = report_ring(report);
    report->has_listed = report->cursor.stage != LISTING_NONE;
    return error || (report->index == INDEX_COLD && !is_warmed) ? error : list_until_full(report);
}

enum areg_error watch_report_write(struct watch_report *report, struct store_txn *txn, const struct request *request,
                                   uint64_t quiet_end, struct reply *reply)
{
    const struct memberships *memberships = &report->options->replica->memberships;
    *reply = reply_for(request, REPLY_OK);
    reply->watch = (struct watch_reply){.shows_versions = request->watch.shows_versions};
    report->txn = txn;
    report->request = request;
    report->reply = reply;
    report->page = bytes_writer_on(report->page_room, sizeof report->page_room);
    memberships_enter(memberships);
    resume(report, quiet_end);
    const enum areg_error error = fill_page(report);
    memberships_leave(memberships);
    if (error != AREG_OK || reply->status != REPLY_OK)
        return error;
    reply->watch.cursor = encode_cursor(report);
    reply->watch.has_more = report->cursor.stage != LISTING_NONE || report->cursor.position < report->ring->end;
    if (report->page.used_bytes == 0)
        return AREG_OK;
    reply->payload = slice_copy(slice_borrow(report->page_room, report->page.used_bytes));
    return reply->payload.owner ? AREG_OK : AREG_ENOMEM;
}
