#include "client/cli/backup_guard.h"

#include "core/base/minmax.h"
#include "core/register/key.h"
#include "core/text/append.h"
#include "core/text/units.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* A tiny pool halves in everyday use. So a loss must also have this size, or leave no key. */
enum { LOST_KEY_COUNT_MIN = 4, LOST_BYTES_MIN = 64 << 10 };
enum { DAY_MS = 24 * 3600 * 1000 };

/* ---------------------------------------------------------------- which cluster */

/* A lost key has no tag, and that of a large object is made from its id. */
static bool may_be_later(struct areg_tag tag, struct areg_tag earlier)
{
    return tag.z > earlier.z || tag.z == 0 || earlier.z > UINT32_MAX;
}

void guard_note_key(const struct guard *guard, struct checked_export *checked, const struct areg_export_entry *entry)
{
    if (entry->ttl_ms > 0 || strcmp(entry->state, "deleted") == 0)
        return;
    const uint64_t hash = key_hash(slice_borrow(entry->key, entry->key_bytes));
    const struct sampled_key *last = &guard->last.samples[hash % GUARD_SAMPLE_COUNT];
    struct sampled_key *own = &checked->samples[hash % GUARD_SAMPLE_COUNT];
    if (hash > own->hash)
        *own = (struct sampled_key){hash, entry->tag};
    if (hash != last->hash)
        return;
    checked->same_key_count += may_be_later(entry->tag, last->tag);
    checked->same_tag_count += entry->tag.z && entry->tag.z == last->tag.z && entry->tag.writer == last->tag.writer;
}

static bool share_a_host(const struct areg_backup_report *a, const struct areg_backup_report *b)
{
    const size_t count = sizeof a->incarnations / sizeof a->incarnations[0];
    for (size_t i = 0; i < count && a->incarnations[i]; i++)
        for (size_t j = 0; j < count; j++)
            if (a->incarnations[i] == b->incarnations[j])
                return true;
    return false;
}

/*
 * A tag has a random part, and no import keeps it. So one common tag proves the same cluster, even if all hosts were
 * replaced. Without tags or incarnations, as in a file of release 0.3.0, most keys must have been written since.
 */
static enum guard_verdict judge_origin(const struct checked_export *last, const struct checked_export *next,
                                       char why[WHY_TEXT_BYTES])
{
    if (!last->report.id || next->same_tag_count > 0 || share_a_host(&last->report, &next->report))
        return GUARD_ACCEPT;
    if (next->report.restored_id == last->report.id)
        return GUARD_SUCCESSOR;
    if (last->report.incarnations[0] && next->report.incarnations[0]) {
        snprintf(why, WHY_TEXT_BYTES,
                 "it is of another cluster with the same cluster file, which was not restored from the newest backup");
        return GUARD_FOREIGN;
    }
    uint64_t sample_count = 0;
    for (size_t i = 0; i < GUARD_SAMPLE_COUNT; i++)
        sample_count += last->samples[i].hash != 0;
    if (2 * next->same_key_count >= sample_count && next->report.restored_id == last->report.restored_id)
        return GUARD_ACCEPT;
    snprintf(why, WHY_TEXT_BYTES,
             "it seems to be of another cluster: most keys of the newest backup are missing or older");
    return GUARD_FOREIGN;
}

enum guard_verdict guard_judge_early(const struct guard *guard, const struct areg_backup_report *next,
                                     char why[WHY_TEXT_BYTES])
{
    const struct areg_backup_report *last = &guard->last.report;
    if (next->flags & AREG_EXPORT_HALF_RESTORED) {
        snprintf(why, WHY_TEXT_BYTES, "the cluster has an unfinished restore or import");
        return GUARD_HALF_RESTORED;
    }
    if (!last->cluster_id || !next->cluster_id || last->cluster_id == next->cluster_id)
        return GUARD_ACCEPT;
    snprintf(why, WHY_TEXT_BYTES,
             "it is of another cluster: %s (%016" PRIx64 "), and the folder has %s (%016" PRIx64 ")", next->cluster,
             next->cluster_id, last->cluster, last->cluster_id);
    return GUARD_FOREIGN;
}

/* ---------------------------------------------------------------- how much data */

/* `count`: there is none. */
static size_t find_pool(const struct areg_export_pool *pools, size_t count, const char *name)
{
    size_t position = 0;
    while (position < count && strcmp(pools[position].name, name) != 0)
        position++;
    return position;
}

void peaks_raise(struct pool_peaks *peaks, const struct areg_backup_report *report)
{
    for (const struct areg_export_pool *pool = report->pools; pool < report->pools + report->pool_count; pool++) {
        const size_t position = find_pool(peaks->pools, peaks->count, pool->name);
        if (position == POOL_COUNT_MAX)
            continue;
        struct areg_export_pool *peak = &peaks->pools[position];
        if (position == peaks->count)
            peaks->pools[peaks->count++] = (struct areg_export_pool){0};
        memcpy(peak->name, pool->name, sizeof peak->name);
        peak->key_count = u64_max(peak->key_count, pool->key_count);
        if (pool->value_bytes != UINT64_MAX)
            peak->value_bytes = u64_max(peak->value_bytes, pool->value_bytes);
    }
}

static bool is_exempt(const struct guard *guard, const char *pool)
{
    for (size_t i = 0; i < guard->exempt_count; i++)
        if (strcmp(guard->exempt_pools[i], pool) == 0)
            return true;
    return false;
}

static bool has_shrunk(const struct areg_export_pool *peak, const struct areg_export_pool *pool,
                       char why[WHY_TEXT_BYTES])
{
    char sizes[2][UNITS_TEXT_BYTES];
    const char *name = peak->name[0] ? peak->name : "of the cluster file";
    const uint64_t key_count = pool->key_count + pool->lost_count;
    const uint64_t gone_count = peak->key_count - u64_min(key_count, peak->key_count);
    const uint64_t gone_bytes = peak->value_bytes - u64_min(pool->value_bytes, peak->value_bytes);
    if (gone_count > key_count && (gone_count >= LOST_KEY_COUNT_MIN || key_count == 0))
        snprintf(why, WHY_TEXT_BYTES, "the pool %s has shrunk from %" PRIu64 " to %" PRIu64 " keys", name,
                 peak->key_count, key_count);
    else if (gone_bytes > pool->value_bytes && gone_bytes >= LOST_BYTES_MIN && pool->lost_count == 0)
        snprintf(why, WHY_TEXT_BYTES, "the pool %s has shrunk from %s to %s", name,
                 units_print_bytes(peak->value_bytes, sizes[0]), units_print_bytes(pool->value_bytes, sizes[1]));
    else
        return false;
    text_append(why, WHY_TEXT_BYTES, " (if it often does, add --may-shrink %s)", peak->name[0] ? peak->name : "''");
    return true;
}

/* Otherwise its sizes mean nothing. But no such chain takes the place of another one. */
static bool has_all_keys(const struct checked_export *next)
{
    return next->report.missing_shard_count == 0 || next->is_in_complete_chain;
}

static bool has_lost_pool(const struct areg_export_pool *peak, const struct checked_export *next,
                          char why[WHY_TEXT_BYTES])
{
    const struct areg_backup_report *report = &next->report;
    const size_t position = find_pool(report->pools, report->pool_count, peak->name);
    if (position == report->pool_count && peak->name[0]) {
        snprintf(why, WHY_TEXT_BYTES, "the pool %s has vanished", peak->name);
        return true;
    }
    if (!has_all_keys(next))
        return false;
    /* The first export with a set-up has names for the pools that were one before. */
    struct areg_export_pool all = {.value_bytes = UINT64_MAX};
    for (size_t i = 0; i < report->pool_count; i++)
        all.key_count += report->pools[i].key_count + report->pools[i].lost_count;
    return has_shrunk(peak, position < report->pool_count ? &report->pools[position] : &all, why);
}

/* Keys with a TTL have no peak. Those of the last export count if they should still have a day to live. */
static bool has_lost_unexpired(const struct areg_backup_report *last, const char *name,
                               const struct areg_backup_report *next, char why[WHY_TEXT_BYTES])
{
    const size_t before = find_pool(last->pools, last->pool_count, name);
    const size_t after = find_pool(next->pools, next->pool_count, name);
    const uint64_t age_ms = next->begin_ms - u64_min(last->begin_ms, next->begin_ms);
    size_t ttl_class = 1;
    while (ttl_class < AREG_TTL_CLASS_COUNT && (uint64_t)DAY_MS << ttl_class < age_ms + DAY_MS)
        ttl_class++;
    if (before == last->pool_count || after == next->pool_count || ttl_class == AREG_TTL_CLASS_COUNT)
        return false;
    struct areg_export_pool expected = last->pools[before];
    struct areg_export_pool found = next->pools[after];
    expected.key_count += expected.ttl_counts[ttl_class];
    expected.value_bytes = 0;
    found.key_count += found.ttl_counts[0];
    return has_shrunk(&expected, &found, why);
}

static bool has_loss(const struct guard *guard, const struct checked_export *next, char why[WHY_TEXT_BYTES])
{
    const struct areg_backup_report *last = &guard->last.report;
    if (last->begin_ms && strcmp(last->pool, next->report.pool) != 0) {
        snprintf(why, WHY_TEXT_BYTES, "it covers other pools than the last one; see --pool and AREG_POOL");
        return true;
    }
    if (last->flags & ~next->report.flags & AREG_EXPORT_HAS_SETUP) {
        snprintf(why, WHY_TEXT_BYTES,
                 "it lacks the pools and the allow-list, which the last one has; it needs an admin's key");
        return true;
    }
    for (size_t i = 0; i < guard->peaks.count; i++) {
        const struct areg_export_pool *peak = &guard->peaks.pools[i];
        if (is_exempt(guard, peak->name))
            continue;
        if (has_lost_pool(peak, next, why) ||
            (has_all_keys(next) && has_lost_unexpired(last, peak->name, &next->report, why)))
            return true;
    }
    return false;
}

/* ---------------------------------------------------------------- both */

enum guard_verdict guard_judge(const struct guard *guard, const struct checked_export *next, char why[WHY_TEXT_BYTES])
{
    enum guard_verdict verdict = guard_judge_early(guard, &next->report, why);
    if (verdict == GUARD_ACCEPT)
        verdict = judge_origin(&guard->last, next, why);
    return !guard_is_refusal(verdict) && has_loss(guard, next, why) ? GUARD_LOSS : verdict;
}

void guard_admit(struct guard *guard, const struct areg_backup_report *next, enum guard_verdict verdict)
{
    struct pool_peaks *peaks = &guard->peaks;
    size_t kept_count = 0;
    for (size_t i = 0; i < peaks->count && !guard_is_refusal(verdict); i++)
        if (find_pool(next->pools, next->pool_count, peaks->pools[i].name) < next->pool_count)
            peaks->pools[kept_count++] = peaks->pools[i];
    peaks->count = kept_count;
    peaks_raise(peaks, next);
}
