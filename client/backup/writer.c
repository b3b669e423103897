#include "client/backup/writer.h"

#include "codec/checksum.h"
#include "core/base/check.h"

#include <string.h>

/* Larger pieces of values are written from where they are. */
enum { COPIED_BYTES_MAX = 32 << 10 };

static bool write_buffer(struct writer *writer)
{
    const struct slice bytes = slice_borrow(writer->buffer, writer->used_bytes);
    writer->used_bytes = 0;
    return writer->sink->append(writer->sink, bytes);
}

static bool append(struct writer *writer, struct slice bytes)
{
    if (bytes.bytes > COPIED_BYTES_MAX)
        return write_buffer(writer) && writer->sink->append(writer->sink, bytes);
    if (writer->used_bytes + bytes.bytes > sizeof writer->buffer && !write_buffer(writer))
        return false;
    if (bytes.bytes > 0)
        memcpy(writer->buffer + writer->used_bytes, bytes.at, bytes.bytes);
    writer->used_bytes += bytes.bytes;
    return true;
}

bool writer_put(struct writer *writer, const struct export_record *record, const struct slice *pieces,
                unsigned piece_count)
{
    struct areg_backup_report *report = &writer->backup->report;
    uint8_t begin[EXPORT_HEAD_BYTES + EXPORT_FIELDS_BYTES_MAX];
    struct bytes_writer fields = bytes_writer_on(begin + EXPORT_HEAD_BYTES, EXPORT_FIELDS_BYTES_MAX);
    export_record_put(&fields, record);
    uint8_t end[EXPORT_TAIL_BYTES_MAX];
    struct bytes_writer tail = bytes_writer_on(end, sizeof end);
    export_record_put_tail(&tail, record);
    CHECK(!fields.failed && !tail.failed);
    struct export_head head = {
        .id = report->id,
        .offset = report->file_bytes,
        .record_bytes = (uint32_t)fields.used_bytes,
        .record_checksum = checksum_crc32(0, slice_borrow(fields.at, fields.used_bytes)),
    };
    for (unsigned i = 0; i < piece_count; i++) {
        head.record_bytes += (uint32_t)pieces[i].bytes;
        head.record_checksum = checksum_crc32(head.record_checksum, pieces[i]);
    }
    CHECK(head.record_bytes == fields.used_bytes + record->value.bytes);
    head.record_bytes += (uint32_t)tail.used_bytes;
    head.record_checksum = checksum_crc32(head.record_checksum, slice_borrow(end, tail.used_bytes));
    export_head_put(begin, &head);
    bool is_ok = !writer->backup->error && append(writer, slice_borrow(begin, EXPORT_HEAD_BYTES + fields.used_bytes));
    for (unsigned i = 0; i < piece_count && is_ok; i++)
        is_ok = append(writer, pieces[i]);
    is_ok = is_ok && append(writer, slice_borrow(end, tail.used_bytes));
    if (is_ok) {
        report->file_bytes += EXPORT_HEAD_BYTES + head.record_bytes;
        backup_count(writer->backup, record);
    }
    return is_ok;
}

bool writer_finish(struct writer *writer, const char *why_kept)
{
    const struct areg_backup_report *report = &writer->backup->report;
    const char *pools = writer->backup->missing_pools;
    struct export_record end = {.kind = EXPORT_END,
                                .end = {.missing_shard_count = report->missing_shard_count,
                                        .missing_instant_count = report->missing_instant_count,
                                        .flags = report->flags & AREG_EXPORT_HALF_RESTORED ? EXPORT_HALF_RESTORED : 0}};
    if (strlen(pools) + 1 < EXPORT_POOL_NAMES_BYTES)
        memcpy(end.end.missing_pools, pools + 1, strlen(pools));
    return writer_put(writer, &end, NULL, 0) && write_buffer(writer) && writer->sink->commit(writer->sink, why_kept);
}
