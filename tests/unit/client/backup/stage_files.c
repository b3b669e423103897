/* The stage's exports, their files in memory, and the steps that may fail. */
#include "stage.h"

#include "client/backup/logs.h"
#include "client/backup/reader.h"
#include "client/backup/writer.h"
#include "core/base/array.h"
#include "core/register/envelope.h"
#include "core/text/append.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

struct exported stage_outside;
static struct exported *last;

/* ---------------------------------------------------------------- failing steps, and memory */

/* Volatile, because a compiler assumes that malloc() touches no variable of the program. */
static volatile long block_count;
static volatile bool is_own_memory;

bool stage_step_fails(enum areg_error error)
{
    if (++stage.step_count != stage.failing_step)
        return false;
    stage.step_error = error;
    return true;
}

bool stage_own_memory(bool is_own)
{
    const bool was_own = is_own_memory;
    is_own_memory = is_own;
    return was_own;
}

void *__real_malloc(size_t bytes);
void *__real_calloc(size_t count, size_t bytes);
void *__real_realloc(void *at, size_t bytes);
void __real_free(void *at);

static bool may_allocate(bool is_new)
{
    const bool may = is_own_memory || !stage_step_fails(AREG_ENOMEM);
    block_count += may && is_new;
    return may;
}

WRAP(void *, malloc, size_t bytes)
{
    return may_allocate(true) ? __real_malloc(bytes) : NULL;
}

WRAP(void *, calloc, size_t count, size_t bytes)
{
    return may_allocate(true) ? __real_calloc(count, bytes) : NULL;
}

WRAP(void *, realloc, void *at, size_t bytes)
{
    return may_allocate(!at) ? __real_realloc(at, bytes) : NULL;
}

WRAP(void, free, void *at)
{
    block_count -= at != NULL;
    __real_free(at);
}

bool stage_has_leaked(void)
{
    const bool has_leaked = block_count != 0;
    block_count = 0;
    is_own_memory = false;
    return has_leaked;
}

/* ---------------------------------------------------------------- sources, the sink and the spool */

static bool disk_works(void)
{
    return !stage_step_fails(AREG_EIO) || backup_fail(&stage.backup, AREG_EIO, "the disk has failed");
}

struct file_source {
    struct source source; /* first */
    struct slice unread;
};

static size_t take(struct source *source, uint8_t *to, size_t room_bytes)
{
    struct slice *unread = &((struct file_source *)source)->unread;
    const size_t bytes = disk_works() ? u64_min(u64_min(room_bytes, unread->bytes), 100 + unread->bytes / 2) : 0;
    memcpy(to, unread->at, bytes);
    *unread = slice_borrow(unread->at + bytes, unread->bytes - bytes);
    return bytes;
}

static struct source *source_of(const struct exported *exported, struct file_source *room)
{
    if (!exported)
        return NULL;
    *room = (struct file_source){{.name = "FILE", .take = take}, slice_borrow(exported->file, exported->file_bytes)};
    return &room->source;
}

struct file_sink {
    struct sink sink; /* first */
    struct exported *to;
    struct source *salvage;
    struct source *former;
};

static bool begin_sink(struct sink *sink)
{
    sink->salvage = ((struct file_sink *)sink)->salvage;
    sink->former = ((struct file_sink *)sink)->former;
    return disk_works();
}

static bool append(struct sink *sink, struct slice bytes)
{
    struct exported *to = ((struct file_sink *)sink)->to;
    assert_false(stage.backup.error || to->is_committed);
    if (!disk_works())
        return false;
    const bool was_own = stage_own_memory(true);
    /* NOLINTNEXTLINE(bugprone-suspicious-realloc-usage): a failure ends the test */
    to->file = realloc(to->file, to->file_bytes + bytes.bytes + 1);
    stage_own_memory(was_own);
    memcpy(to->file + to->file_bytes, bytes.at, bytes.bytes);
    to->file_bytes += bytes.bytes;
    return true;
}

static bool commit(struct sink *sink, const char *why_kept)
{
    struct exported *to = ((struct file_sink *)sink)->to;
    assert_false(stage.backup.error);
    to->why_kept = why_kept;
    return to->is_committed = disk_works();
}

static struct {
    uint64_t first_offset;
    bool has_begun;
    uint8_t at[1 << 16];
} spooled;

static uint8_t *place_in_spool(uint64_t offset, uint64_t bytes)
{
    assert_true(offset >= spooled.first_offset && offset + bytes <= stage.spool_bytes);
    assert_true(spooled.has_begun && stage.spool_bytes - spooled.first_offset <= sizeof spooled.at);
    return spooled.at + (offset - spooled.first_offset);
}

static bool truncate_spool(struct spool *spool, uint64_t bytes)
{
    (void)spool;
    assert_true(bytes <= stage.spool_bytes);
    stage.spool_bytes = bytes;
    spooled.has_begun = true;
    return disk_works();
}

static bool append_to_spool(struct spool *spool, struct slice bytes)
{
    (void)spool;
    if (stage.spool_bytes + bytes.bytes > stage.spool_bytes_max)
        return backup_fail(&stage.backup, AREG_EIO, "the spool is full");
    stage.spool_bytes += bytes.bytes;
    stage.spool_peak_bytes = u64_max(stage.spool_peak_bytes, stage.spool_bytes);
    if (bytes.bytes > 0)
        memcpy(place_in_spool(stage.spool_bytes - bytes.bytes, bytes.bytes), bytes.at, bytes.bytes);
    return disk_works();
}

static bool read_spool(struct spool *spool, uint64_t offset, uint8_t *to, size_t bytes)
{
    (void)spool;
    memcpy(to, place_in_spool(offset, bytes), bytes);
    to[0] ^= stage.damages_spool;
    return disk_works();
}

static bool move_in_spool(struct spool *spool, struct spool_part part, uint64_t to_offset)
{
    (void)spool;
    assert_true(to_offset < part.offset && part.bytes > 0);
    memmove(place_in_spool(to_offset, part.bytes), place_in_spool(part.offset, part.bytes), part.bytes);
    return disk_works();
}

static bool check_room(struct spool *spool, uint64_t bytes)
{
    (void)spool;
    return bytes <= stage.disk_bytes || backup_fail(&stage.backup, AREG_EIO, "the disk needs %" PRIu64, bytes);
}

struct spool *stage_spool(uint64_t first_offset)
{
    static struct spool spool;
    spool = (struct spool){truncate_spool, append_to_spool, read_spool, move_in_spool,
                           stage.disk_bytes ? check_room : NULL};
    stage.spool_bytes = spooled.first_offset = first_offset;
    spooled.has_begun = false;
    return &spool;
}

/* ---------------------------------------------------------------- reading a file */

static const char *space_after(const char *text)
{
    return text[0] ? " " : "";
}

static const char *word_of(const struct export_record *record, char word[STAGE_NAME_BYTES])
{
    return stage_word_of(record->pool.name, record->key, record->flags & EXPORT_OBJECTS, word);
}

static void describe_value(const struct export_record *record, char *text)
{
    struct slice value = record->value;
    struct log_part part = {0};
    stage_reveal(record->pool.name, record->key, value, &value);
    bool is_text = value.bytes < 16;
    for (size_t i = 0; i < value.bytes && is_text; i++)
        is_text = value.at[i] > ' ';
    if (is_text)
        text_append(text, STAGE_TEXT_BYTES, "=%.*s", (int)value.bytes, value.at);
    else if (is_log_name(record->key) && log_part_init(&part, value) == AREG_OK)
        text_append(text, STAGE_TEXT_BYTES, "=%c%" PRIu64, part.header.log_id == 1 ? '@' : '%', part.header.number);
    log_part_fini(&part);
}

static void describe(const struct export_record *record, char *text)
{
    static const char *const signs[] = {
        [EXPORT_PUT] = "", [EXPORT_DEL] = "-", [EXPORT_SAME] = "=", [EXPORT_LOST] = "?"};
    char word[STAGE_NAME_BYTES];
    if (record->kind == EXPORT_PIECE)
        text_append(text, STAGE_TEXT_BYTES, " *%u%.2s", record->base.checksum,
                    record->value.at + record->value.bytes - 2);
    else
        text_append(text, STAGE_TEXT_BYTES, "%s%s%s", space_after(text), signs[record->kind], word_of(record, word));
    if (record->kind == EXPORT_PUT)
        describe_value(record, text);
}

/* A tag has one value, and a record names the kind of its pool. */
static void check_record(const struct exported *exported, const struct export_record *record)
{
    char word[STAGE_NAME_BYTES];
    assert_int_equal(!(record->flags & EXPORT_INCREMENTAL), !exported->report.since_id);
    const struct map_pool *pool = map_pool_named(stage.map, record->pool.name);
    if (record->pool.name[0] && (!pool || pool->state != POOL_READY))
        return;
    const struct stage_key *key = stage_key(word_of(record, word));
    const enum pool_kind kind = pool ? pool->pool.kind : stage.configs[key->shard].kind;
    assert_int_equal(!(record->flags & EXPORT_OBJECTS), kind != POOL_OBJECTS);
    if (record->kind == EXPORT_LOST)
        assert_true(tag_is_zero(record->tag));
    else
        assert_int_equal(!(record->flags & EXPORT_DECIDED), kind == POOL_PLAIN || kind == POOL_OBJECTS);
    if (record->kind == EXPORT_PUT && kind != POOL_OBJECTS && !tag_is_zero(key->tag) &&
        tag_compare(record->tag, key->tag) >= 0)
        assert_true(tag_equal(record->tag, key->tag) && slice_equal(record->value, key->value));
}

static void keep_record(struct exported *exported, struct export_record record)
{
    assert_true(array_grow((void **)&exported->records, exported->record_count, &exported->record_room, sizeof record));
    buffer_ref(record.key.owner);
    exported->records[exported->record_count++] = record;
}

static void read_file(struct exported *exported)
{
    static struct reader reader;
    struct file_source source;
    uint64_t value_bytes = 0;
    uint64_t unchanged_count = 0;
    memset(&reader, 0, sizeof reader);
    assert_true(reader_open(&reader, &stage.backup, READER_EARLIER, source_of(exported, &source)));
    exported->header = (struct export_record){.header = reader.header, .value = slice_ref(reader.setup)};
    for (const struct export_pool *pool = reader.pools; pool < reader.pools + reader.pool_count; pool++) {
        text_append(exported->pools, STAGE_TEXT_BYTES, "%s%s%s%s", space_after(exported->pools), pool->name,
                    pool->is_incremental ? "+" : "", pool->is_deleted ? "-" : "");
        keep_record(exported, (struct export_record){.kind = EXPORT_POOL, .pool = *pool});
    }
    for (; reader.has_more; reader_advance(&reader)) {
        describe(&reader.record, exported->text);
        check_record(exported, &reader.record);
        keep_record(exported, reader.record);
        value_bytes += reader.record.value.bytes;
        unchanged_count += reader.record.kind == EXPORT_SAME;
    }
    exported->end = reader.end;
    const struct areg_backup_report *report = &exported->report;
    assert_string_equal(stage.backup.report.detail, "");
    assert_true(reader.id == report->id && reader.header.since_id == report->since_id);
    assert_true(report->file_bytes == exported->file_bytes && report->begin_ms == reader.header.begin_ms);
    assert_true(report->value_bytes == value_bytes && report->unchanged_count == unchanged_count);
    assert_true(slice_equal(key_copy_slice(&reader.prefix), slice_borrow(report->prefix, report->prefix_bytes)));
    assert_string_equal(report->pool, reader.header.pool);
    assert_int_equal(report->missing_shard_count, reader.end.missing_shard_count);
    assert_int_equal(report->missing_instant_count, reader.end.missing_instant_count);
    reader_close(&reader);
}

struct export_record *record_of(const struct exported *exported, const char *wanted)
{
    char word[STAGE_NAME_BYTES];
    for (struct export_record *record = exported->records + exported->record_count; record-- > exported->records;)
        if (record->kind != EXPORT_POOL && record->kind != EXPORT_PIECE && strcmp(word_of(record, word), wanted) == 0)
            return record;
    fail_msg("\"%s\" lacks %s", exported->text, wanted);
    abort();
}

void stage_rewrite(struct exported *exported)
{
    static struct writer writer;
    struct file_sink sink = {.sink = {.append = append, .commit = commit}, .to = exported};
    writer.backup = &stage.backup;
    writer.sink = &sink.sink;
    stage.backup.report.id = exported->report.id;
    exported->file_bytes = exported->is_committed = 0;
    exported->header.key = slice_borrow(exported->report.prefix, exported->report.prefix_bytes);
    assert_true(writer_put(&writer, &exported->header, &exported->header.value, 1));
    for (size_t i = 0; i < exported->record_count; i++)
        assert_true(writer_put(&writer, &exported->records[i], &exported->records[i].value, 1));
    assert_true(writer_finish(&writer, NULL));
    stage_renew_backup();
}

/* ---------------------------------------------------------------- exports */

void stage_note_problem(const struct areg_problem *problem, void *arg)
{
    static const char *const kinds[] = {"",     "unreadable", "damaged", "skipped", "plain",
                                        "kept", "pool",       "doubt",   "shard",   "instant"};
    struct exported *exported = arg;
    char word[STAGE_NAME_BYTES] = "";
    if (problem->key)
        stage_word_of("", slice_borrow(problem->key, problem->key_bytes), false, word);
    text_append(exported->problems, STAGE_TEXT_BYTES, "%s%s%s%s%s%s", space_after(exported->problems),
                kinds[problem->kind], word[0] ? ":" : "", word, problem->pool[0] ? "@" : "", problem->pool);
    text_append(exported->details, STAGE_TEXT_BYTES, "%s\n", problem->detail);
}

static void run_export(const struct stage_request *request, struct exported *exported)
{
    struct file_source sources[4];
    struct file_sink sink = {.sink = {.begin = begin_sink, .append = append, .commit = commit},
                             .to = exported,
                             .salvage = source_of(request->salvage, &sources[0]),
                             .former = source_of(request->former, &sources[1])};
    const struct export_request own = {
        .prefix =
            slice_borrow(request->prefix, request->prefix ? strlen(request->prefix) + request->is_below_prefix : 0),
        .pool = request->pool,
        .earlier = source_of(request->since, &sources[2]),
        .earlier_again = request->is_consistent ? source_of(request->since, &sources[3]) : NULL,
        .sink = request->only_checks ? NULL : &sink.sink,
        .spool = request->is_consistent ? stage_spool(0) : NULL,
        .is_partial = request->is_partial};
    stage.backup.arg = exported;
    stage.backup.own_pool = request->own_pool ? request->own_pool : "";
    stage.step_count = stage.step_error = 0;
    stage.running_bytes_max = stage.spool_peak_bytes = 0;
    stage.listing_count = stage.probe_count = stage.running_count_max = stage.pause_count = 0;
    stage_reset_counts();
    exported->spent_ns = stage.now_ns;
    backup_export(&stage.backup, &own);
    exported->spent_ns = stage.now_ns - exported->spent_ns;
    stage.failing_step = 0;
    stage_drop_triggers();
}

struct exported *stage_export(struct stage_request request)
{
    const bool was_own = stage_own_memory(true);
    struct exported *exported = calloc(1, sizeof *exported);
    stage_own_memory(was_own);
    exported->previous = last;
    last = exported;
    run_export(&request, exported);
    const struct areg_backup_report *report = &exported->report;
    exported->error = stage.backup.error;
    exported->report = stage.backup.report;
    stage_renew_backup();
    assert_int_equal(!exported->error, !report->detail[0]);
    if (!exported->is_committed) {
        assert_true(exported->error != AREG_ECORRUPT && (exported->error || request.only_checks));
        return exported;
    }
    const bool has_gaps = report->unreadable_count + report->missing_shard_count + report->missing_instant_count > 0;
    assert_int_equal(exported->error, has_gaps ? AREG_ECORRUPT : AREG_OK);
    assert_true(exported->why_kept || !has_gaps);
    assert_true(!request.is_consistent || stage.spool_bytes == 0 || report->missing_instant_count > 0);
    const uint64_t step_count = stage.step_count;
    read_file(exported);
    stage.step_count = step_count;
    return exported;
}

bool stage_drop_export(void)
{
    struct exported *exported = last;
    if (!exported)
        return false;
    last = exported->previous;
    for (size_t i = 0; i < exported->record_count; i++)
        buffer_unref(exported->records[i].key.owner);
    slice_unref(&exported->header.value);
    free(exported->records);
    free(exported->file);
    free(exported);
    return true;
}

void stage_fail_each_step(struct stage_request request, void (*prepare)(void))
{
    const struct exported *usual = NULL;
    for (uint64_t step = 0; !usual || stage.step_error || step == 1; step++) {
        if (prepare)
            prepare();
        stage.failing_step = step;
        const struct exported *exported = stage_export(request);
        if (!usual) {
            usual = exported;
            assert_true(usual->is_committed);
            continue;
        }
        const bool is_usual = strcmp(exported->text, usual->text) == 0 && exported->error == usual->error;
        if (exported->is_committed ? !is_usual : exported->error != stage.step_error)
            fail_msg("after %s at step %" PRIu64 ": %s \"%s\" \"%s\"", error_name(stage.step_error), step,
                     error_name(exported->error), exported->report.detail, exported->text);
        /* Only lookups that have another way may fail without an effect. */
        assert_true(!exported->is_committed || (stage.step_error != AREG_ECANCELED && stage.step_error != AREG_EIO));
        stage_drop_export();
    }
}
