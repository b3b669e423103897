#include "client/backup/reads.h"

#include "client/backup/logs.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/register/key.h"

/* Reads that have timed out are repeated together up to so many bytes, since their size may have been the cause. */
enum { REPEATED_BYTES_MAX = 1 << 20 };

static bool begin_op(struct reads *reads, struct read *read, enum client_op_kind kind)
{
    const struct client_op op = {.kind = reads->only_stats ? CLIENT_STAT : kind,
                                 .key = key_copy_slice(&read->key),
                                 .offload_bytes = !reads->only_stats && kind == CLIENT_GET ? read->value_bytes : 0};
    return access_begin(reads->backup, &read->access, op);
}

struct read *reads_add(struct reads *reads, const struct listed_key *listed, bool needs_value)
{
    CHECK(reads_have_room(reads));
    struct read *read = reads_at(reads, reads->end++);
    key_copy_set(&read->key, listed->key);
    read->listed_tag = listed->tag;
    read->value_bytes = !needs_value ? 0 : listed->has_size ? listed->value_bytes : UINT32_MAX;
    read->needs_value = needs_value;
    read->is_log = false;
    read->try_count = 0;
    if (read->value_bytes == UINT32_MAX)
        begin_op(reads, read, CLIENT_STAT);
    return read;
}

/* ---------------------------------------------------------------- continuing an interrupted export */

/* The order of a record and a read in the file. */
static int compare_place(const struct export_record *record, const struct reads *reads, const struct read *read)
{
    struct slice name = key_copy_slice(&read->key);
    struct slice record_name;
    struct inner inner = {0};
    struct inner record_inner;
    if (reads->is_inside_log)
        CHECK(inner_parse(key_copy_slice(&read->key), &name, &inner));
    const int order = key_compare(unit_key(record), name);
    if (order != 0 || !reads->is_inside_log)
        return order;
    return inner_parse(record->key, &record_name, &record_inner) ? inner_compare(record_inner, inner) : 1;
}

/* The salvage's value of this register, or NULL. export_object.c looks for pieces itself. */
static const struct export_record *find_salvaged(struct reads *reads, const struct read *read)
{
    struct reader *salvage = reads->salvage;
    if (!salvage || !read->needs_value || (reads->is_inside_log && reads->backup->pool.kind == POOL_OBJECTS))
        return NULL;
    const struct export_record *record = &salvage->record;
    while (salvage->has_record && compare_place(record, reads, read) < 0)
        reader_advance(salvage);
    const bool is_found = salvage->has_record && slice_equal(record->key, key_copy_slice(&read->key));
    return is_found && record->kind == EXPORT_PUT ? record : NULL;
}

/* A tag identifies one value (I6), so a value from the salvage is as good as one that is read now; its TTL is not. */
static bool take_salvaged(struct reads *reads, struct read *read, const struct export_record *record)
{
    if (!record || record->ttl_ms > 0 || !tag_equal(record->tag, read->listed_tag))
        return false;
    struct access *access = &read->access;
    access_clear(access);
    access->end_ns = 0;
    access->ttl_ms = 0;
    access->tag = record->tag;
    access->is_decided = record->flags & EXPORT_DECIDED;
    access->value_bytes = (uint32_t)record->value.bytes;
    access->pieces[access->piece_count++] = slice_ref(record->value);
    reads->backup->report.resumed_count++;
    return true;
}

/* ---------------------------------------------------------------- beginning reads */

/* False: the read must wait. */
static bool begin_read(struct reads *reads, struct read *read)
{
    struct access *access = &read->access;
    if (read->is_log || access->op.id)
        return false;
    if (read->value_bytes == UINT32_MAX) {
        const bool is_known = !access->error || access->error == AREG_ENOTFOUND;
        read->value_bytes = is_known ? access->value_bytes : AREG_VALUE_BYTES_MAX;
    }
    if (reads->begun > reads->first && reads->value_bytes + read->value_bytes > BACKUP_WINDOW_BYTES)
        return false;
    const struct export_record *salvaged = find_salvaged(reads, read);
    /* The salvage must stay at the pieces of an object until its turn. */
    read->is_log = salvaged && reads->backup->pool.kind == POOL_OBJECTS && !tag_equal(salvaged->tag, read->listed_tag);
    if (read->is_log)
        return false;
    reads->value_bytes += read->value_bytes;
    if (read->needs_value && !take_salvaged(reads, read, salvaged))
        begin_op(reads, read, CLIENT_GET);
    return true;
}

/* The last register waits for the next key, which may show that it is a log. */
static void begin_reads(struct reads *reads)
{
    const uint64_t end = reads->is_eager ? reads->end : u64_max(reads->end - 1, reads->first + 1);
    while (reads->begun < end && !reads->backup->error && begin_read(reads, reads_at(reads, reads->begun)))
        reads->begun++;
}

/* ---------------------------------------------------------------- outcomes */

/* A timeout is the register's own fault only if its shard answers a listing. */
static bool judge(struct backup *backup, const struct access *failed, struct slice key)
{
    if (!failed->error || failed->error == AREG_ENOTFOUND || failed->error == AREG_ECORRUPT)
        return true;
    return (failed->error == AREG_EUNAVAIL && backup_probe(backup, key)) || access_fail(backup, failed, "read", key);
}

/* Repeat the first read, and others that have timed out with it. */
static bool repeat(struct reads *reads)
{
    uint64_t value_bytes = 0;
    for (uint64_t i = reads->first; i < reads->begun && !reads->backup->error; i++) {
        struct read *read = reads_at(reads, i);
        if (read->access.op.id || read->access.error != AREG_EUNAVAIL || read->try_count > 0)
            continue;
        value_bytes += read->value_bytes;
        if (i > reads->first && value_bytes > REPEATED_BYTES_MAX)
            break;
        read->try_count++;
        begin_op(reads, read, CLIENT_GET);
    }
    /* Wait for all of them now, so that a slow output cannot make them time out again. */
    for (uint64_t i = reads->first; i < reads->begun; i++)
        access_wait(reads->backup, &reads_at(reads, i)->access);
    return !reads->backup->error;
}

/* The export takes the time of a rescue from its own engine, which has not seen the replies to an offloaded read. */
static bool catch_up(struct backup *backup, const struct read *read, struct slice key)
{
    const int64_t shard = read->value_bytes >= OFFLOAD_BYTES_MIN ? backup_shard_of_key(backup, key) : -1;
    struct config known;
    if (shard >= 0 && backup_known_config(backup, (uint32_t)shard, &known) && known.index < read->access.config_index)
        (void)backup_probe(backup, key); /* If the shard is down now, the next read of it says so. */
    return !backup->error;
}

struct read *reads_first(struct reads *reads)
{
    struct backup *backup = reads->backup;
    if (reads->first == reads->end)
        return NULL;
    struct read *read = reads_at(reads, reads->first);
    begin_reads(reads);
    while (!read->is_log && read->access.op.id && backup_wait(backup))
        begin_reads(reads);
    if (read->is_log || !read->needs_value || backup->error)
        return backup->error ? NULL : read;
    const struct slice key = key_copy_slice(&read->key);
    if (read->access.error == AREG_EUNAVAIL && read->try_count == 0 &&
        !(judge(backup, &read->access, key) && repeat(reads)))
        return NULL;
    return judge(backup, &read->access, key) && catch_up(backup, read, key) ? read : NULL;
}

void reads_drop_first(struct reads *reads)
{
    struct read *read = reads_at(reads, reads->first);
    if (reads->begun > reads->first)
        reads->value_bytes -= read->value_bytes;
    access_clear(&read->access);
    reads->begun = u64_max(reads->begun, ++reads->first);
}

void reads_fini(struct reads *reads)
{
    while (reads->first < reads->end)
        reads_drop_first(reads);
}

bool read_settle(struct backup *backup, struct access *access, struct client_op op)
{
    if (!judge(backup, access, op.key))
        return false;
    return access->error != AREG_EUNAVAIL || (access_run(backup, access, op) && judge(backup, access, op.key));
}

bool read_alone(struct backup *backup, struct access *access, enum client_op_kind kind, struct slice key)
{
    const struct client_op op = {.kind = kind, .key = key};
    return access_run(backup, access, op) && read_settle(backup, access, op);
}
