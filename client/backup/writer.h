/*
 * Frames the records of an export, and gives them to its sink.
 */
#ifndef CLIENT_BACKUP_WRITER_H
#define CLIENT_BACKUP_WRITER_H

#include "client/backup/backup.h"

enum { WRITER_BUFFER_BYTES = 256 << 10 };

struct writer {
    struct backup *backup;
    struct sink *sink;
    size_t used_bytes;
    uint8_t buffer[WRITER_BUFFER_BYTES];
};

/** Write a record, and count it. `pieces` is its value; of `record->value` only the size is used. */
bool writer_put(struct writer *writer, const struct export_record *record, const struct slice *pieces,
                unsigned piece_count);
/** Write the end mark, and commit the sink. */
bool writer_finish(struct writer *writer, const char *why_kept);

#endif
