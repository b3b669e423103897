#include "client/backup/journal.h"

#include "client/backup/listing.h"
#include "core/base/minmax.h"
#include "core/register/key.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/*
 * In a plain pool, each failed try may have left a first entry whose z is larger by one, so a completion leaps over
 * these. The import of another export leaps over a failed completion, too.
 */
enum { COMPLETION_LEAP_Z = 64, OTHER_EXPORT_LEAP_Z = 2 * COMPLETION_LEAP_Z };

/** The entry with the largest tag among some. */
struct newest {
    struct journal_entry entry;
    struct tag tag;
};

struct findings {
    struct newest bound;    /* of first entries and completions */
    struct newest restore;  /* the same, of imports of the whole pool */
    struct newest progress; /* of the other entries of the journal's export */
};

static void set_prefix(struct key_copy *own, struct slice prefix)
{
    key_copy_set(own, slice_borrow(prefix.at, u64_min(prefix.bytes, AREG_LOG_NAME_BYTES_MAX)));
    memcpy(own->at + own->bytes, JOURNAL_MARK, JOURNAL_MARK_BYTES);
    own->bytes += JOURNAL_MARK_BYTES;
}

static void append_text(struct key_copy *key, uint64_t id, uint64_t offset, char mode)
{
    key->bytes += (size_t)snprintf((char *)key->at + key->bytes, JOURNAL_TEXT_BYTES + 1,
                                   "%016" PRIx64 ".%016" PRIx64 ".%c", id, offset, mode);
}

static bool try_prefix(struct journal *journal, const struct backup *backup, struct slice prefix)
{
    struct key_copy *own = &journal->prefix;
    set_prefix(own, prefix);
    if (backup_shard_of_key(backup, key_copy_slice(own)) < 0)
        own->bytes = 0;
    return own->bytes > 0;
}

/* The journal lies below the export's prefix, because the client's key may be limited to that. */
static bool choose_prefix(struct journal *journal, const struct backup *backup, struct slice prefix)
{
    const struct cluster *cluster = backup->cluster;
    bool is_found = try_prefix(journal, backup, prefix);
    for (unsigned i = 0; i < cluster->pool_count && !is_found; i++) {
        const struct slice pool = slice_borrow(cluster->pools[i].prefix, strlen(cluster->pools[i].prefix));
        is_found = key_has_prefix(pool, prefix) && try_prefix(journal, backup, pool);
    }
    return is_found;
}

/* The position of the handle that has made this w (core/register/tag.h); `writer_count` if it has none. */
static unsigned find_writer(const struct journal *journal, uint64_t w)
{
    unsigned at = 0;
    while (at < journal->writer_count && (journal->writers[at] ^ w) >> TAG_WRITE_COUNT_BITS != 0)
        at++;
    return at;
}

static void note_writer(struct journal *journal, uint64_t w)
{
    const unsigned at = find_writer(journal, w);
    if (at == JOURNAL_WRITER_COUNT_MAX)
        return;
    journal->writers[at] = u64_max(journal->writers[at], w);
    journal->writer_count += at == journal->writer_count;
}

bool journal_has_written(const struct journal *journal, struct tag tag)
{
    const unsigned at = find_writer(journal, tag.w);
    return at < journal->writer_count && tag.w < journal->writers[at];
}

static void keep_newer(struct newest *newest, struct journal_entry entry, struct tag tag)
{
    if (tag_compare(tag, newest->tag) > 0)
        *newest = (struct newest){entry, tag};
}

static void note_entry(struct journal *journal, const struct listed_key *listed, struct findings *found)
{
    if (listed->key.bytes != journal->prefix.bytes + JOURNAL_TEXT_BYTES)
        return;
    char text[JOURNAL_TEXT_BYTES + 1] = "";
    memcpy(text, listed->key.at + journal->prefix.bytes, JOURNAL_TEXT_BYTES);
    const uint64_t id = strtoull(text, NULL, 16);
    if (id == 0) /* a mark */
        return;
    if (id == journal->id)
        note_writer(journal, listed->tag.w);
    journal->last_tag = tag_max(journal->last_tag, listed->tag);
    const struct journal_entry entry = {
        .id = id, .offset = strtoull(text + 16 + 1, NULL, 16), .mode = (enum journal_mode)text[JOURNAL_TEXT_BYTES - 1]};
    const bool is_bound = entry.offset == 0 || entry.offset == JOURNAL_COMPLETE;
    if (is_bound || id == journal->id)
        keep_newer(is_bound ? &found->bound : &found->progress, entry, listed->tag);
    if (is_bound && entry.mode != JOURNAL_OVERWRITES && entry.mode != JOURNAL_KEEPS_EXISTING)
        keep_newer(&found->restore, entry, listed->tag);
}

static struct journal_entry choose_last(const struct newest *bound, const struct newest *progress)
{
    const bool is_open = bound->entry.offset == 0 && (bound->entry.id == 0 || bound->entry.id == progress->entry.id);
    return is_open && tag_compare(progress->tag, bound->tag) > 0 ? progress->entry : bound->entry;
}

bool journal_read(struct backup *backup, struct journal *journal, uint64_t id, struct slice prefix)
{
    journal->id = id;
    if (!backup_cluster(backup) || !choose_prefix(journal, backup, prefix))
        return !backup->error;
    __attribute__((cleanup(listing_close))) struct listing listing = {0};
    if (!backup_list(backup, (struct listing_options){.prefix = key_copy_slice(&journal->prefix)}, &listing))
        return false;
    struct listed_key listed;
    struct findings found = {0};
    enum areg_error error;
    while ((error = listing_next(&listing, &listed)) == AREG_OK)
        note_entry(journal, &listed, &found);
    journal->last = choose_last(&found.bound, &found.progress);
    journal->last_restore = found.restore.entry;
    if (error == AREG_EACCES)
        journal->prefix.bytes = 0;
    return error == AREG_ENOTFOUND || error == AREG_EACCES || listing_fail(&listing, error);
}

bool journal_add(struct backup *backup, struct journal *journal, struct journal_entry entry)
{
    if (journal->prefix.bytes == 0 || backup->error)
        return !backup->error;
    struct key_copy key = journal->prefix;
    append_text(&key, entry.id, entry.offset, (char)entry.mode);
    __attribute__((cleanup(access_clear))) struct access access = {0};
    struct client_op op = {.kind = CLIENT_DEL, .key = key_copy_slice(&key), .access.tag_floor = journal->last_tag};
    if (entry.offset == JOURNAL_COMPLETE || entry.mode == JOURNAL_ABANDONED)
        op.access.tag_floor.z += COMPLETION_LEAP_Z;
    else if (journal->last.id != 0 && entry.id != journal->last.id)
        op.access.tag_floor.z += OTHER_EXPORT_LEAP_Z;
    if (!access_run(backup, &access, op))
        return false;
    /* The detail would name a delete, which is only how the journal is written. */
    if (access.error == AREG_EACCES && access.denial == DENIAL_ROLE)
        return backup_fail(backup, AREG_EACCES,
                           "access denied: an import needs a key that may write, and this one may only read; repeat it "
                           "with a key that has the role write or admin");
    if (access.error)
        return access_fail(backup, &access, "write to the cluster", (struct slice){0});
    journal->last = entry;
    journal->last_tag = access.tag;
    return true;
}

/* ---------------------------------------------------------------- marks */

/* Every import finds the same keys, so the marks do not pile up. */
static bool mark_pool(struct writes *writes, const struct pool *pool, struct slice prefix, uint64_t z)
{
    const struct slice own = slice_borrow(pool->prefix, strlen(pool->prefix));
    bool is_marked[MAP_SHARD_COUNT_MAX] = {false};
    for (uint64_t number = 0, marked_count = 0; marked_count < pool->shard_count; number++) {
        struct key_copy key;
        set_prefix(&key, key_has_prefix(own, prefix) ? own : prefix);
        append_text(&key, 0, number, 'm');
        const struct export_record mark = {.kind = EXPORT_DEL, .key = key_copy_slice(&key), .tag = {z, 0}};
        const int64_t index = backup_shard_of_key(writes->backup, mark.key) - pool->shard_first;
        if (index < 0 || index >= pool->shard_count)
            return true; /* The pool has no keys with this prefix. */
        if (is_marked[index])
            continue;
        is_marked[index] = true;
        marked_count++;
        if (!writes_add(writes, &mark, 0, WRITE_ALWAYS, TAG_ZERO))
            return false;
    }
    if (writes_finish(writes, UINT64_MAX) && backup_known_floor(writes->backup, pool).is_transactional)
        backup_problem(writes->backup, (struct areg_problem){.kind = AREG_PROBLEM_POOL},
                       "locks, leases and queues that are not in the export may repeat their tokens; after the last "
                       "import, as an admin, run: areg-reconfig pool compact %s",
                       pool->name);
    return !writes->backup->error;
}

bool journal_mark_shards(struct writes *writes, const struct journal *journal, struct slice prefix, uint64_t z)
{
    unsigned count = 0;
    const struct pool *pools = journal->prefix.bytes > 0 ? backup_pools(writes->backup, &count) : NULL;
    for (unsigned i = 0; i < count && mark_pool(writes, &pools[i], prefix, z); i++)
        continue;
    return !writes->backup->error;
}
