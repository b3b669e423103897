#include "client/backup/writes.h"

#include "client/backup/logs.h"
#include "client/call/object/stored.h"
#include "core/base/minmax.h"
#include "core/cluster/floor.h"
#include "core/plant.h"
#include "core/register/envelope.h"

#include <stdio.h>

/*
 * A token is at most the tag of the write that gave it out, and above all earlier tags of its key. The source may have
 * given out more tokens after the export, and so may an earlier import of the same file. So the tags of decided
 * registers leap from the source's floor: by one for each microsecond of the export's age, which is faster than writes
 * and changes raise them, and by a gap that covers 15 forced rescues.
 */
#define TOKEN_GAP (UINT64_C(1) << 40)
#define AGE_US_MAX (UINT64_C(1) << 48)

uint64_t writes_above_tokens(const struct writes *writes, struct tag tag)
{
    return u64_max(tag.z, writes->floor_z) + TOKEN_GAP + u64_min(writes->age_us, AGE_US_MAX);
}

void writes_skip(struct writes *writes, enum areg_error error, struct slice key, const char *why)
{
    if (!writes->skip_error)
        writes->skip_error = error;
    writes->refused_count += error == AREG_EACCES || error == AREG_EINVAL;
    backup_problem(writes->backup,
                   problem_of_key(AREG_PROBLEM_SKIPPED, shown_key(key, writes->backup->pool.kind == POOL_OBJECTS)),
                   "%s", why);
}

void writes_skip_missing(struct writes *writes, const struct export_record *record)
{
    enum { NAMED_COUNT_MAX = 20 };
    if (writes->backup->error)
        return;
    if (++writes->missing_count > NAMED_COUNT_MAX)
        writes->backup->report.skipped_count++;
    else
        writes_skip(writes, AREG_ECORRUPT, record->key,
                    record->kind == EXPORT_LOST
                        ? "it was not written; name the files up to an earlier export that has its value"
                        : "it was not written, because its value is only in an earlier export; name the full export "
                          "and each incremental one, or their folder");
}

/* ---------------------------------------------------------------- one write */

static bool begin_write(struct writes *writes, struct write *write, const struct tag *base)
{
    const struct export_record *record = &write->record;
    struct client_op op = {
        .kind = record->kind == EXPORT_PUT ? CLIENT_PUT : CLIENT_DEL,
        .key = record->key,
        .offload_bytes = (uint32_t)record->value.bytes,
        .access = {.value = record->value,
                   .is_conditional = base != NULL,
                   .expected_tag = base ? *base : TAG_ZERO,
                   .tag_floor = record->tag,
                   .ttl_ms = PLANTED(PLANT_IMPORT_DROPS_TTL) ? 0 : record->ttl_ms,
                   .least_pool = record->ttl_ms > 0 ? POOL_TRANSACTIONAL : POOL_PLAIN},
    };
    if ((record->flags & EXPORT_DECIDED) && !PLANTED(PLANT_IMPORT_WITHOUT_GAP))
        op.access.tag_floor.z = writes_above_tokens(writes, record->tag);
    return access_begin(writes->backup, &write->access, op);
}

static bool begin_read(struct writes *writes, struct write *write, enum client_op_kind kind)
{
    return access_begin(writes->backup, &write->access, (struct client_op){.kind = kind, .key = write->record.key});
}

static bool is_check(const struct write *write)
{
    return write->rule == WRITE_CHECK_READABLE || write->rule == WRITE_CHECK_BASE;
}

/* A check reads the name of an object as a register. */
static bool is_of_object(const struct write *write)
{
    return (write->record.flags & EXPORT_OBJECTS) && !is_check(write);
}

static bool begins_with_stat(const struct write *write)
{
    return is_check(write) || (write->rule == WRITE_UNLESS_READABLE && !is_of_object(write));
}

static bool begin_first_step(struct writes *writes, struct write *write)
{
    write->is_kept = false;
    if (is_of_object(write))
        return write->rule == WRITE_UNLESS_READABLE ? begin_read(writes, write, CLIENT_GET)
                                                    : object_write_start(writes, write, NULL);
    if (begins_with_stat(write))
        return begin_read(writes, write, CLIENT_STAT);
    if (write->rule == WRITE_UNLESS_LOG)
        return begin_read(writes, write, CLIENT_GET);
    return begin_write(writes, write, write->rule == WRITE_ALWAYS ? NULL : &write->base);
}

/*
 * After the STAT of a write that keeps readable values: only a GET shows whether the fragments are intact. Any other
 * error of the STAT stays as the write's outcome.
 */
static bool begin_unless_readable(struct writes *writes, struct write *write)
{
    const struct tag found = write->access.tag;
    write->is_kept = write->access.error == AREG_OK;
    if (write->is_kept)
        return begin_read(writes, write, CLIENT_GET);
    if (write->access.error == AREG_ENOTFOUND)
        return begin_write(writes, write, &found);
    return write->access.error != AREG_ECORRUPT || begin_write(writes, write, NULL);
}

/* After the GET. Only the same value, or the next one in a chain of exports, is sure not to set a log back. */
static bool begin_unless_log(struct writes *writes, struct write *write)
{
    struct access *found = &write->access;
    if (found->error && found->error != AREG_ENOTFOUND && found->error != AREG_ECORRUPT)
        return true;
    __attribute__((cleanup(log_part_fini))) struct log_part head = {0};
    const enum part_form form =
        part_decode(writes->backup, write->record.key, found->pieces, found->piece_count, &head);
    if (form == PART_OTHER)
        return begin_write(writes, write, NULL);
    if (!access_join(writes->backup, found))
        return false;
    write->base = found->tag;
    if (slice_equal(found->pieces[0], write->record.value) || head_is_base(found->pieces[0], write->record.base))
        return begin_write(writes, write, &write->base);
    write->refusal = form == PART_ENCRYPTED ? SKIP_ENCRYPTED : SKIP_ANOTHER;
    return true;
}

static bool has_second_step(const struct write *write)
{
    return write->rule == WRITE_UNLESS_READABLE || write->rule == WRITE_UNLESS_LOG || is_check(write);
}

static bool begin_second_step(struct writes *writes, struct write *write)
{
    if (is_of_object(write))
        return object_write_unless_readable(writes, write);
    if (is_check(write))
        return write->access.error || begin_read(writes, write, CLIENT_GET);
    return write->rule == WRITE_UNLESS_LOG ? begin_unless_log(writes, write) : begin_unless_readable(writes, write);
}

static bool repeat(struct writes *writes, struct write *write)
{
    write->has_failed = true;
    if (!backup_probe(writes->backup, write->record.key))
        return access_fail(writes->backup, &write->access, "write", write->record.key);
    if (!begin_first_step(writes, write) || !access_wait(writes->backup, &write->access))
        return false;
    return !has_second_step(write) || (begin_second_step(writes, write) && access_wait(writes->backup, &write->access));
}

/* A compaction gives a key without a value a new floor tag. That conflict is not a client's write. */
static bool has_met_compaction(const struct write *write)
{
    return (write->rule == WRITE_ON_ABSENCE || write->rule == WRITE_UNLESS_READABLE) &&
           write->access.error == AREG_ESTALE && tag_is_floor(write->access.tag);
}

/* The base zero matches every floor tag. */
static bool write_on_any_floor(struct writes *writes, struct write *write)
{
    return begin_write(writes, write, &TAG_ZERO) && access_wait(writes->backup, &write->access);
}

static bool replace_lost(struct writes *writes, struct write *write)
{
    write->is_kept = false;
    return begin_write(writes, write, NULL) && access_wait(writes->backup, &write->access);
}

static void warn_of_plain_pool(struct writes *writes, struct slice key)
{
    struct backup *backup = writes->backup;
    backup->report.plain_count++;
    const struct cluster *cluster = backup_cluster(backup);
    if (!cluster)
        return;
    const struct pool *first = cluster_pool_of_shard(cluster, (uint32_t)backup_shard_of_key(backup, key));
    const struct pool *pool = first ? first : &backup->pool;
    static_assert(POOL_COUNT_MAX <= 64, "one bit for each pool");
    const uint64_t bit = first ? UINT64_C(1) << (first - cluster->pools) : 1;
    if (writes->warned_pools & bit)
        return;
    /* The engine's refusal names the command that fits the pool's current code. */
    __attribute__((cleanup(access_clear))) struct access probe = {0};
    const struct client_op stat = {.kind = CLIENT_STAT, .key = key, .access.least_pool = POOL_DECIDED};
    if (access_run(backup, &probe, stat) && probe.error == AREG_EINVAL)
        backup_problem(backup, problem_of_key(AREG_PROBLEM_PLAIN_POOL, key),
                       "locks, queues, counters and logs of the export do not work in the plain pool %s: %s",
                       pool->name, probe.detail);
    writes->warned_pools |= probe.error == AREG_EINVAL ? bit : 0;
}

static bool is_expected(struct backup *backup, const struct write *write, struct slice value)
{
    __attribute__((cleanup(name_fini))) struct object_name name = {0};
    if (write->record.flags & EXPORT_OBJECTS)
        return object_decode_name(backup, value, &name) && name.has_manifest;
    return head_is_base(value, write->record.base);
}

static bool end_check(struct writes *writes, struct write *write)
{
    struct access *found = &write->access;
    const bool needs_value = write->rule == WRITE_CHECK_BASE || (write->record.flags & EXPORT_OBJECTS);
    if (access_is_out_of_reach(found))
        writes_skip(writes, found->error, write->record.key, access_why(found));
    else if (found->error && found->error != AREG_ENOTFOUND && found->error != AREG_ECORRUPT)
        return access_fail(writes->backup, found, "read", write->record.key);
    else if (found->error || (needs_value && access_join(writes->backup, found) &&
                              !is_expected(writes->backup, write, found->pieces[0])))
        writes_skip_missing(writes, &write->record);
    return !writes->backup->error;
}

static bool end_write(struct writes *writes, struct write *write)
{
    struct backup *backup = writes->backup;
    const struct access *access = &write->access;
    if (access->error == AREG_EUNAVAIL && PLANTED(PLANT_IMPORT_TIMEOUT_IS_DONE))
        return true;
    if ((access->error == AREG_EUNAVAIL || access->error == AREG_EMAYBE) && !repeat(writes, write))
        return false;
    if (is_check(write))
        return end_check(writes, write);
    if (has_met_compaction(write) && !write_on_any_floor(writes, write))
        return false;
    if (access->error == AREG_ECORRUPT && write->rule == WRITE_UNLESS_READABLE && !replace_lost(writes, write))
        return false;
    const bool is_stale = access->error == AREG_ESTALE;
    const bool is_read = write->is_kept && (!access->error || access->error == AREG_ENOTFOUND);
    if (is_read || (is_stale && write->rule == WRITE_UNLESS_READABLE)) {
        backup->report.kept_count++;
    } else if (write->refusal || (is_stale && write->rule == WRITE_UNLESS_LOG)) {
        writes_skip(writes, AREG_ESTALE, write->record.key, write->refusal ? write->refusal : SKIP_IN_USE);
    } else if (is_stale && !write->has_failed) {
        writes->conflict_count++;
    } else if (is_stale) {
        /* The conflict may be with the first try. A new import compares the values. */
        return backup_fail(backup, AREG_EUNAVAIL, "a write to a log has timed out, and its outcome is unknown");
    } else if (access->error == AREG_EINVAL && write->record.ttl_ms > 0) {
        char why[2 * sizeof access->detail];
        snprintf(why, sizeof why, "it has a TTL: %s; then repeat the import", access_why(access));
        writes_skip(writes, access->error, write->record.key, why);
    } else if (access_is_out_of_reach(access)) {
        writes_skip(writes, access->error, write->record.key, access_why(access));
    } else if (access->error) {
        return access_fail(backup, access, "write", write->record.key);
    } else {
        backup_count(backup, &write->record);
        if ((write->record.flags & EXPORT_DECIDED) && !access->is_decided)
            warn_of_plain_pool(writes, write->record.key);
    }
    return !backup->error;
}

/* ---------------------------------------------------------------- the window */

static bool has_room_to_read(const struct writes *writes, uint32_t read_bytes)
{
    return writes->read_bytes == 0 || writes->read_bytes + read_bytes <= BACKUP_WINDOW_BYTES;
}

static void begin_second_steps(struct writes *writes)
{
    for (; writes->begun < writes->end && !writes->backup->error; writes->begun++) {
        struct write *write = writes_at(writes, writes->begun);
        if (!has_second_step(write))
            continue;
        const bool is_read_next = begins_with_stat(write) && !write->access.error;
        const uint32_t read_bytes = is_read_next ? write->access.value_bytes : 0;
        if (write->access.op.id || (is_read_next && !has_room_to_read(writes, read_bytes)))
            return;
        write->read_bytes += read_bytes;
        writes->read_bytes += read_bytes;
        begin_second_step(writes, write);
    }
}

bool writes_begin_all(struct writes *writes)
{
    do
        begin_second_steps(writes);
    while (writes->begun < writes->end && backup_wait(writes->backup));
    return !writes->backup->error;
}

static void drop_first(struct writes *writes)
{
    struct write *write = writes_at(writes, writes->first++);
    writes->read_bytes -= write->read_bytes;
    access_clear(&write->access);
    if (write->call)
        writes->backup->driver->free_call(writes->backup, write->call);
    write->call = NULL;
    slice_unref(&write->record.value);
}

static bool finish_first(struct writes *writes)
{
    struct write *write = writes_at(writes, writes->first);
    do
        begin_second_steps(writes);
    while (write->access.op.id && backup_wait(writes->backup));
    if (writes->backup->error || !(is_of_object(write) ? object_write_finish : end_write)(writes, write))
        return false;
    drop_first(writes);
    return true;
}

uint64_t writes_first_offset(const struct writes *writes)
{
    return writes->first < writes->end ? writes->window[writes->first % BACKUP_WINDOW_COUNT].offset : UINT64_MAX;
}

bool writes_finish(struct writes *writes, uint64_t offset)
{
    while (writes_first_offset(writes) < offset && finish_first(writes))
        continue;
    return !writes->backup->error;
}

bool writes_may_move(struct writes *writes, struct slice value)
{
    struct envelope envelope;
    return !writes->changes_pool || !envelope_parse(&value, 1, &envelope) ||
           backup_fail(writes->backup, AREG_EINVAL,
                       "encrypted values are bound to their pool, so the import has stopped at the first one. To "
                       "restore them, import without --pool. To copy them to another pool, get and put each with "
                       "the value keys");
}

/* On a fast link, a round is many windows long. */
static bool keep_pace(struct writes *writes, uint64_t bytes)
{
    const struct backup *backup = writes->backup;
    if (!pace_has_room(&writes->pace, bytes)) {
        if (!writes_finish(writes, UINT64_MAX))
            return false;
        pace_end_round(&writes->pace, port_now_ns(backup->port) - writes->round_ns, backup->timeout_ms);
    }
    if (writes->pace.count == 0)
        writes->round_ns = port_now_ns(backup->port);
    pace_add(&writes->pace, bytes);
    return true;
}

/* A value keeps the bytes around it in memory, so the window is limited by its span in the file. */
bool writes_add(struct writes *writes, const struct export_record *record, uint64_t offset, enum write_rule rule,
                struct tag base)
{
    const uint64_t end_offset = offset + record->value.bytes;
    if (!writes_may_move(writes, record->value) ||
        !keep_pace(writes, pace_bytes_of(record->key.bytes, record->value.bytes)) ||
        !writes_finish(writes, end_offset - u64_min(end_offset, BACKUP_WINDOW_BYTES)) ||
        (writes->end - writes->first == BACKUP_WINDOW_COUNT && !finish_first(writes)))
        return false;
    struct write *write = writes_at(writes, writes->end++);
    key_copy_set(&write->key, record->key);
    write->record = *record;
    write->record.key = key_copy_slice(&write->key);
    write->record.value = record->value.bytes > 0 ? slice_ref(record->value) : (struct slice){0};
    write->offset = offset;
    write->rule = rule;
    write->base = base;
    write->has_failed = false;
    write->read_bytes = 0;
    write->refusal = NULL;
    return begin_first_step(writes, write);
}

bool writes_add_unless_log(struct writes *writes, const struct export_record *record, uint64_t offset,
                           uint32_t read_bytes)
{
    while (!has_room_to_read(writes, read_bytes))
        if (!finish_first(writes))
            return false;
    if (!writes_add(writes, record, offset, WRITE_UNLESS_LOG, TAG_ZERO))
        return false;
    writes_at(writes, writes->end - 1)->read_bytes = read_bytes;
    writes->read_bytes += read_bytes;
    return true;
}

void writes_fini(struct writes *writes)
{
    while (writes->first < writes->end)
        drop_first(writes);
}
