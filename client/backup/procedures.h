/*
 * Export and import, for their drivers. The outcome is in `backup->error` and `backup->report`; include/areg.h
 * describes it.
 */
#ifndef CLIENT_BACKUP_PROCEDURES_H
#define CLIENT_BACKUP_PROCEDURES_H

#include "client/backup/backup.h"

struct export_request {
    struct slice prefix;
    const char *pool;       /* NULL: the client's own, or else all */
    struct source *earlier; /* NULL: a full export */
    /*
     * NULL: only report each broken log, queue and object as AREG_PROBLEM_UNREADABLE, which then is no failure. Such a
     * check reads only the values that may be heads, parts or manifests.
     */
    struct sink *sink;
};

void backup_export(struct backup *backup, const struct export_request *request);
/** `flags` are those of struct areg_import_options. Without a port, the file is only checked. */
void backup_import(struct backup *backup, struct source *source, uint64_t flags);

#endif
