#include "client/backup/snapshot.h"

#include "codec/checksum.h"
#include "core/base/array.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/register/key.h"

#include <stdlib.h>
#include <string.h>

enum { BUCKET_COUNT_MIN = 256, STALE_SHARE_MAX = 5 };

/* ---------------------------------------------------------------- the table */

void snapshot_clear(struct snapshot *snapshot)
{
    for (size_t i = 0; i < snapshot->count; i++)
        free(snapshot->keys[i]);
    free((void *)snapshot->keys);
    free((void *)snapshot->buckets);
    *snapshot = (struct snapshot){.backup = snapshot->backup, .spool = snapshot->spool};
}

static struct snapshot_key **bucket_of(const struct snapshot *snapshot, struct slice key)
{
    return &snapshot->buckets[key_hash(key) & (snapshot->bucket_count - 1)];
}

struct snapshot_key *snapshot_find(const struct snapshot *snapshot, struct slice key)
{
    struct snapshot_key *found = snapshot->count > 0 ? *bucket_of(snapshot, key) : NULL;
    while (found && !slice_equal(snapshot_key_slice(found), key))
        found = found->next;
    return found;
}

static void link_key(struct snapshot *snapshot, struct snapshot_key *key)
{
    struct snapshot_key **bucket = bucket_of(snapshot, snapshot_key_slice(key));
    key->next = *bucket;
    *bucket = key;
}

static bool make_room(struct snapshot *snapshot)
{
    if (!array_grow((void **)&snapshot->keys, snapshot->count, &snapshot->room, sizeof(struct snapshot_key *)))
        return false;
    if (snapshot->count < snapshot->bucket_count)
        return true;
    const size_t bucket_count = u64_max(4 * snapshot->bucket_count, BUCKET_COUNT_MIN);
    struct snapshot_key **buckets = (struct snapshot_key **)calloc(bucket_count, sizeof(struct snapshot_key *));
    if (!buckets)
        return false;
    free((void *)snapshot->buckets);
    snapshot->buckets = buckets;
    snapshot->bucket_count = bucket_count;
    for (size_t i = 0; i < snapshot->count; i++)
        link_key(snapshot, snapshot->keys[i]);
    return true;
}

struct snapshot_key *snapshot_take(struct snapshot *snapshot, struct slice key)
{
    struct snapshot_key *taken = snapshot_find(snapshot, key);
    if (taken)
        return taken;
    taken = make_room(snapshot) ? calloc(1, sizeof *taken + key.bytes) : NULL;
    if (!taken) {
        backup_fail_memory(snapshot->backup);
        return NULL;
    }
    taken->key_bytes = (uint16_t)key.bytes;
    memcpy(taken->key, key.at, key.bytes);
    taken->shard = (uint32_t)backup_shard_of_key(snapshot->backup, key);
    link_key(snapshot, taken);
    snapshot->keys[snapshot->count++] = taken;
    return taken;
}

static int compare_keys(const void *a, const void *b)
{
    return key_compare(snapshot_key_slice(*(struct snapshot_key *const *)a),
                       snapshot_key_slice(*(struct snapshot_key *const *)b));
}

void snapshot_sort(struct snapshot *snapshot)
{
    if (snapshot->count > 0)
        qsort((void *)snapshot->keys, snapshot->count, sizeof(struct snapshot_key *), compare_keys);
}

/* ---------------------------------------------------------------- values */

static bool is_unreadable(enum areg_error error)
{
    return error != AREG_OK && error != AREG_ENOTFOUND;
}

static bool append(struct snapshot *snapshot, struct snapshot_key *key, struct slice bytes)
{
    key->value_bytes += (uint32_t)bytes.bytes;
    key->checksum = checksum_crc32(key->checksum, bytes);
    snapshot->spool_bytes += bytes.bytes;
    return snapshot->spool->append(snapshot->spool, bytes);
}

bool snapshot_store(struct snapshot *snapshot, struct snapshot_key *key, const struct access *access)
{
    const bool has_value =
        key->state == SNAPSHOT_READ && !key->error && !access->error && tag_equal(key->tag, access->tag);
    snapshot->stale_bytes += key->state == SNAPSHOT_READ && !has_value ? key->value_bytes : 0;
    key->state = SNAPSHOT_READ;
    key->error = (uint8_t)access->error;
    key->tag = access->tag;
    key->version = tag_max(access->version, access->tag);
    key->ttl_ms = access->ttl_ms;
    key->is_decided = access->is_decided;
    if (has_value)
        return true;
    key->offset = snapshot->spool_bytes;
    key->value_bytes = key->checksum = 0;
    if (is_unreadable(access->error))
        return append(snapshot, key, slice_borrow(access->detail, strlen(access->detail)));
    if (!access->error && access->value_bytes > 0 && access->piece_count == 0) {
        key->state = SNAPSHOT_TAGGED;
        key->value_bytes = access->value_bytes;
    }
    for (unsigned i = 0; i < access->piece_count; i++)
        if (!append(snapshot, key, access->pieces[i]))
            return false;
    return true;
}

static int compare_offsets(const void *a, const void *b)
{
    return u64_compare((*(struct snapshot_key *const *)a)->offset, (*(struct snapshot_key *const *)b)->offset);
}

bool snapshot_compact(struct snapshot *snapshot)
{
    struct spool *spool = snapshot->spool;
    if (snapshot->stale_bytes <= snapshot->spool_bytes / STALE_SHARE_MAX)
        return true;
    qsort((void *)snapshot->keys, snapshot->count, sizeof(struct snapshot_key *), compare_offsets);
    uint64_t end = 0;
    for (size_t i = 0; i < snapshot->count; i++) {
        struct snapshot_key *key = snapshot->keys[i];
        const struct spool_part part = {key->offset, key->state == SNAPSHOT_READ ? key->value_bytes : 0};
        if (part.bytes > 0 && part.offset > end && !(backup_tick(snapshot->backup) && spool->move(spool, part, end)))
            return false;
        key->offset = end;
        end += part.bytes;
    }
    CHECK(end == snapshot->spool_bytes - snapshot->stale_bytes);
    snapshot->spool_bytes = end;
    snapshot->stale_bytes = 0;
    return spool->truncate(spool, end);
}

static bool load(struct snapshot *snapshot, const struct snapshot_key *key, uint8_t *to)
{
    if (!snapshot->spool->read(snapshot->spool, key->offset, to, key->value_bytes))
        return false;
    return checksum_crc32(0, slice_borrow(to, key->value_bytes)) == key->checksum ||
           backup_fail(snapshot->backup, AREG_EIO, "the export's temporary file is damaged; check this machine's disk");
}

static bool load_value(struct snapshot *snapshot, const struct snapshot_key *key, struct access *access)
{
    struct buffer *buffer = buffer_create(key->value_bytes);
    if (!buffer)
        return backup_fail_memory(snapshot->backup);
    access->pieces[access->piece_count++] = slice_of(buffer, 0, key->value_bytes);
    return load(snapshot, key, buffer_at(buffer));
}

bool snapshot_answer(struct snapshot *snapshot, enum client_op_kind kind, struct slice key, struct access *access)
{
    const struct snapshot_key *found = snapshot_find(snapshot, key);
    access->end_ns = 0;
    if (!found || !snapshot_key_is_known(found)) {
        *access =
            (struct access){.port = access->port, .error = AREG_ENOTFOUND, .is_decided = found && found->is_decided};
        return true;
    }
    CHECK(found->state != SNAPSHOT_TAGGED);
    const bool needs_value = kind == CLIENT_GET && !found->error && found->value_bytes > 0;
    if (needs_value && found->state == SNAPSHOT_UNCHANGED)
        return false;
    /* A timeout would make the export ask again. */
    access->error = is_unreadable(found->error) ? AREG_ECORRUPT : found->error;
    access->tag = found->tag;
    access->ttl_ms = found->ttl_ms;
    access->is_decided = found->is_decided;
    access->value_bytes = found->error ? 0 : found->value_bytes;
    if (needs_value)
        load_value(snapshot, found, access);
    else if (is_unreadable(found->error) && load(snapshot, found, (uint8_t *)access->detail))
        access->detail[found->value_bytes] = 0;
    return true;
}

/* ---------------------------------------------------------------- listings */

/* Long keys sort by their first bytes, and then by a digest. */
static struct slice sorted_part(struct slice prefix)
{
    return slice_borrow(prefix.at, u64_min(prefix.bytes, KEY_SORT_PREFIX_BYTES));
}

size_t snapshot_seek(const struct snapshot *snapshot, struct slice prefix, struct slice after)
{
    size_t low = 0;
    for (size_t high = snapshot->count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        const struct slice key = snapshot_key_slice(snapshot->keys[middle]);
        if (key_compare(key, sorted_part(prefix)) < 0 || key_compare(key, after) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool snapshot_next(const struct snapshot *snapshot, struct slice prefix, size_t *position, struct listed_key *listed)
{
    for (; *position < snapshot->count; ++*position) {
        const struct snapshot_key *key = snapshot->keys[*position];
        if (!key_has_prefix(snapshot_key_slice(key), sorted_part(prefix)))
            return false;
        const bool was_never_written = key->error == AREG_ENOTFOUND && tag_is_zero(key->tag);
        if (!snapshot_key_is_known(key) || was_never_written || !key_has_prefix(snapshot_key_slice(key), prefix))
            continue;
        *listed = (struct listed_key){.key = snapshot_key_slice(key),
                                      .tag = is_unreadable(key->error) ? TAG_ZERO : key->tag,
                                      .is_tombstone = key->error == AREG_ENOTFOUND,
                                      .has_size = true,
                                      .value_bytes = key->error ? 0 : key->value_bytes};
        ++*position;
        return true;
    }
    return false;
}
