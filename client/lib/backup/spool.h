/*
 * The temporary file of a consistent export. It has no name, so nothing is left of it after a crash.
 */
#ifndef CLIENT_LIB_BACKUP_SPOOL_H
#define CLIENT_LIB_BACKUP_SPOOL_H

#include "client/lib/backup/files.h"

struct file_spool {
    struct spool spool; /* first */
    const struct file_sink *output;
    char directory[PATH_MAX];
    int fd; /* -1: it is not open yet */
    uint64_t written_bytes;
    uint8_t *buffer; /* what follows these bytes */
    size_t used_bytes;
};

/** It will lie beside `output` if that is a regular file, and otherwise in $TMPDIR or /var/tmp. */
void file_spool_init(struct file_spool *file, const struct file_sink *output);
void file_spool_close(struct file_spool *file);

#endif
