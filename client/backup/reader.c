#include "client/backup/reader.h"

#include "codec/checksum.h"
#include "core/base/minmax.h"
#include "core/register/key.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum {
    CHUNK_BYTES = 256 << 10,
    /* A file without an intact frame in so many first bytes is no export. */
    FIRST_FRAME_OFFSET_MAX = 64 << 20,
};

/* ---------------------------------------------------------------- bytes */

static size_t room_after_unread(const struct reader *reader)
{
    struct buffer *chunk = reader->unread.owner;
    return chunk ? (size_t)(buffer_at(chunk) + buffer_bytes(chunk) - reader->unread.at) - reader->unread.bytes : 0;
}

/* Earlier values may still refer to the old chunk, so it is never reused. */
static bool take_new_chunk(struct reader *reader, size_t needed_bytes)
{
    struct buffer *chunk = buffer_create(u64_max(needed_bytes + EXPORT_HEAD_BYTES, CHUNK_BYTES));
    if (!chunk)
        return backup_fail_memory(reader->backup);
    const size_t kept_bytes = reader->unread.bytes;
    if (kept_bytes > 0)
        memcpy(buffer_at(chunk), reader->unread.at, kept_bytes);
    slice_unref(&reader->unread);
    reader->unread = slice_of(chunk, 0, kept_bytes);
    return true;
}

/* Read until `unread` has so many bytes. Also false at the end of the file. */
static bool need(struct reader *reader, size_t needed_bytes)
{
    struct backup *backup = reader->backup;
    if (!reader->is_at_eof && reader->unread.bytes + room_after_unread(reader) < needed_bytes &&
        !take_new_chunk(reader, needed_bytes))
        return false;
    while (reader->unread.bytes < needed_bytes && !reader->is_at_eof) {
        struct buffer *chunk = reader->unread.owner;
        const size_t room_bytes = room_after_unread(reader);
        uint8_t *to = buffer_at(chunk) + buffer_bytes(chunk) - room_bytes;
        const size_t got_bytes = backup_tick(backup) ? reader->source->take(reader->source, to, room_bytes) : 0;
        if (backup->error)
            return false;
        reader->is_at_eof = got_bytes == 0;
        reader->unread.bytes += got_bytes;
    }
    return reader->unread.bytes >= needed_bytes;
}

static void skip(struct reader *reader, size_t bytes)
{
    reader->unread.at += bytes;
    reader->unread.bytes -= bytes;
    reader->position += bytes;
}

/* ---------------------------------------------------------------- damage */

static void note_damage(struct reader *reader, uint64_t position, const char *what)
{
    if (reader->use == READER_EARLIER)
        backup_fail(reader->backup, AREG_EINVAL, "%s: %s; use an intact export, or make a full one",
                    reader->source->name, what);
    if (reader->use != READER_IMPORT || reader->backup->error)
        return;
    char key[KEY_TEXT_BYTES];
    key_print(key_copy_slice(&reader->last_key), key);
    const struct areg_problem problem = {.kind = AREG_PROBLEM_DAMAGED, .offset = position};
    backup_problem(reader->backup, problem, "%s%s%s", what, key[0] ? ", after the key " : "", key);
}

static void note_gap(struct reader *reader, uint64_t begin, uint64_t end)
{
    char what[128];
    if (begin == end)
        snprintf(what, sizeof what, "records are missing at byte %" PRIu64, begin);
    else
        snprintf(what, sizeof what, "damaged from byte %" PRIu64 " to byte %" PRIu64, begin, end - 1);
    note_damage(reader, begin, what);
}

static void note_cut(struct reader *reader, uint64_t intact_bytes)
{
    char what[160];
    if (reader->id == 0)
        snprintf(what, sizeof what, "no export of areg, or cut or damaged at byte 0");
    else
        snprintf(what, sizeof what, "cut at byte %" PRIu64 ": the end mark is missing; intact up to byte %" PRIu64,
                 reader->position + reader->unread.bytes, intact_bytes);
    note_damage(reader, intact_bytes, what);
}

/* ---------------------------------------------------------------- frames */

/* A value may itself be an export. Its frames have another id, and offsets that are not their positions. */
static bool is_own(const struct reader *reader, const struct export_head *head)
{
    return reader->id ? head->id == reader->id && head->offset >= reader->next_offset
                      : head->offset == reader->position;
}

/* Skip to the next intact head. Also false if there is none. */
static bool find_head(struct reader *reader, struct export_head *head)
{
    while (need(reader, EXPORT_HEAD_BYTES) && (reader->id || reader->position < FIRST_FRAME_OFFSET_MAX)) {
        if (export_head_get(reader->unread.at, head) && is_own(reader, head))
            return true;
        const uint8_t *next = memchr(reader->unread.at + 1, EXPORT_HEAD_FIRST_BYTE, reader->unread.bytes - 1);
        skip(reader, next ? (size_t)(next - reader->unread.at) : reader->unread.bytes);
    }
    return false;
}

/* Read the next intact record of any kind. Also false if there is none. */
static bool read_record(struct reader *reader)
{
    const uint64_t begin = reader->position;
    const uint64_t wanted_offset = reader->next_offset;
    struct export_head head;
    while (find_head(reader, &head)) {
        const size_t frame_bytes = EXPORT_HEAD_BYTES + (size_t)head.record_bytes;
        reader->id = head.id;
        if (!need(reader, frame_bytes))
            break;
        const struct slice bytes = {reader->unread.at + EXPORT_HEAD_BYTES, head.record_bytes, reader->unread.owner};
        const uint64_t position = reader->position;
        skip(reader, frame_bytes);
        reader->next_offset = head.offset + frame_bytes;
        if (checksum_crc32(0, bytes) != head.record_checksum || !export_record_get(bytes, &reader->record) ||
            (reader->record.kind == EXPORT_HEADER) != (head.offset == 0))
            continue;
        reader->record_offset = head.offset;
        if (position != begin || head.offset != wanted_offset)
            note_gap(reader, begin, position);
        return !reader->backup->error;
    }
    if (reader->id && reader->position > begin && reader->unread.bytes == 0)
        note_gap(reader, begin, reader->position);
    else
        note_cut(reader, begin);
    return false;
}

static void take_record(struct reader *reader)
{
    while (reader->record.kind == EXPORT_POOL) {
        if (reader->pool_count < EXPORT_POOL_COUNT_MAX)
            reader->pools[reader->pool_count++] = reader->record.pool;
        if (!read_record(reader))
            return;
    }
    reader->has_more = reader->record.kind != EXPORT_END;
    reader->has_record = reader->has_more && strcmp(reader->record.pool.name, reader->pool) == 0;
    if (reader->record.flags & EXPORT_DECIDED)
        reader->decided_tag = tag_max(reader->decided_tag, reader->record.tag);
    if (reader->has_more) {
        key_copy_set(&reader->last_key, shown_key(reader->record.key, reader->record.flags & EXPORT_OBJECTS));
        return;
    }
    reader->end = reader->record.end;
    if (need(reader, 1)) {
        char what[128];
        snprintf(what, sizeof what, "bytes follow the end mark at byte %" PRIu64 ", and are ignored", reader->position);
        note_damage(reader, reader->position, what);
    }
}

static bool is_skipped(struct reader *reader)
{
    return reader->has_more && reader->filter && !reader->filter(&reader->record, reader->filter_arg);
}

bool reader_advance(struct reader *reader)
{
    do {
        reader->has_more = reader->has_record = false;
        if (!reader->backup->error && read_record(reader))
            take_record(reader);
        if (reader->use == READER_IMPORT)
            reader->backup->report.file_bytes = reader->position;
    } while (is_skipped(reader));
    return !reader->backup->error;
}

bool reader_set_filter(struct reader *reader, reader_filter_fn *filter, void *arg)
{
    reader->filter = filter;
    reader->filter_arg = arg;
    return is_skipped(reader) ? reader_advance(reader) : !reader->backup->error;
}

bool reader_enter(struct reader *reader, const char *pool)
{
    snprintf(reader->pool, sizeof reader->pool, "%s", pool);
    while (reader->has_more && strcmp(reader->record.pool.name, reader->pool) < 0)
        reader_advance(reader);
    reader->has_record = reader->has_more && strcmp(reader->record.pool.name, reader->pool) == 0;
    return !reader->backup || !reader->backup->error;
}

const struct export_pool *reader_pool(const struct reader *reader, const char *name)
{
    for (unsigned i = 0; i < reader->pool_count; i++)
        if (strcmp(reader->pools[i].name, name) == 0)
            return &reader->pools[i];
    return NULL;
}

/* ---------------------------------------------------------------- opening */

static bool read_header(struct reader *reader)
{
    if (!read_record(reader))
        return !reader->backup->error;
    if (reader->record.kind != EXPORT_HEADER) {
        take_record(reader);
        return !reader->backup->error;
    }
    const uint64_t version = reader->record.header.version;
    if (version != EXPORT_VERSION)
        return reader->use == READER_SALVAGE ||
               backup_fail(reader->backup, AREG_EVERSION, "%s has format %" PRIu64 "; use a later release of areg",
                           reader->source->name, version);
    reader->has_header = true;
    reader->header = reader->record.header;
    reader->report_flags = export_report_flags(&reader->record);
    reader->setup = reader->record.value.bytes > 0 ? slice_ref(reader->record.value) : (struct slice){0};
    key_copy_set(&reader->prefix, reader->record.key);
    return reader_advance(reader);
}

bool reader_open(struct reader *reader, struct backup *backup, enum reader_use use, struct source *source)
{
    reader->backup = backup;
    reader->use = use;
    reader->source = source;
    return read_header(reader);
}

void reader_close(struct reader *reader)
{
    reader->has_more = reader->has_record = false;
    slice_unref(&reader->setup);
    slice_unref(&reader->unread);
}
