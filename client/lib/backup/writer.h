/*
 * Writes the records of an export to a descriptor, or to FILE.partial, which replaces FILE when it is complete.
 *
 * The FILE.partial of an interrupted export becomes FILE.partial.old, from which the new export may copy values.
 */
#ifndef CLIENT_LIB_BACKUP_WRITER_H
#define CLIENT_LIB_BACKUP_WRITER_H

#include "client/lib/backup/backup.h"
#include "core/os/replacement.h"

enum { WRITER_BUFFER_BYTES = 256 << 10 };

struct writer {
    struct backup *backup;
    const char *name;
    int fd;
    bool owns_fd;
    bool is_regular;
    bool is_partial;  /* `fd` is `partial_path`, and is locked */
    bool has_salvage; /* `salvage_path` is worth reading */
    bool is_out_of_space;
    uint64_t written_bytes;
    uint64_t flushing_bytes; /* so many are on their way to the disk */
    struct file_target target;
    char partial_path[PATH_MAX];
    char salvage_path[PATH_MAX];
    size_t used_bytes;
    uint8_t buffer[WRITER_BUFFER_BYTES];
};

/** Open `path`, or else use `fd`. `writer` must be zeroed. */
bool writer_open(struct writer *writer, struct backup *backup, const char *path, int fd);
/** Write a record, and count it. `pieces` is the value of a PUT; of `record->value` only the size is used. */
bool writer_put(struct writer *writer, const struct export_record *record, const struct slice *pieces,
                unsigned piece_count);
/** Write the end mark, flush the file, and give it its name. A former file is kept if `why_kept` is not NULL. */
bool writer_finish(struct writer *writer, const char *why_kept);
/** Also for a zeroed writer. An unfinished file stays for the next export, unless it has filled the disk. */
void writer_close(struct writer *writer);

#endif
