/*
 * The files and pipes of areg_export() and areg_import().
 *
 * An export to a regular FILE goes to FILE.partial, which replaces FILE when it is complete. The FILE.partial of an
 * interrupted export becomes FILE.partial.old, from which the new export may copy values.
 */
#ifndef CLIENT_LIB_BACKUP_FILES_H
#define CLIENT_LIB_BACKUP_FILES_H

#include "client/lib/backup/handle_backup.h"
#include "core/os/replacement.h"

struct file_source {
    struct source source; /* first */
    struct handle_backup *owner;
    int fd;
    bool owns_fd;
    bool is_regular;
    bool is_optional; /* an error only ends the file */
};

/** Open `path`, or else use `fd`. `file` is zeroed, except perhaps for `is_optional`. NULL after an error. */
struct source *file_source_open(struct file_source *file, struct handle_backup *owner, const char *path, int fd);
/** Also for a zeroed source. */
void file_source_close(struct file_source *file);

struct file_sink {
    struct sink sink; /* first */
    struct handle_backup *owner;
    const char *path; /* or NULL */
    const char *name; /* for messages */
    int fd;
    bool owns_fd;
    bool is_regular;
    bool is_partial; /* `fd` is `partial_path`, and is locked */
    bool is_out_of_space;
    uint64_t written_bytes;
    uint64_t flushing_bytes; /* so many are on their way to the disk */
    struct file_target target;
    char partial_path[PATH_MAX];
    char salvage_path[PATH_MAX];
    struct file_source salvage;
    struct file_source former;
};

/** A sink that will open `path`, or else use `fd`. */
void file_sink_init(struct file_sink *file, struct handle_backup *owner, const char *path, int fd);
/** Also for a zeroed sink. An unfinished file stays for the next export, unless it has filled the disk. */
void file_sink_close(struct file_sink *file);

#endif
