/*
 * Export and import, for their drivers. The outcome is in `backup->error` and `backup->report`; include/areg.h
 * describes it.
 */
#ifndef CLIENT_BACKUP_PROCEDURES_H
#define CLIENT_BACKUP_PROCEDURES_H

#include "client/backup/selection.h"

struct export_request {
    struct slice prefix;
    const char *pool;       /* NULL: the client's own, or else all */
    struct source *earlier; /* NULL: a full export */
    /*
     * NULL: only report each broken log, queue and object as AREG_PROBLEM_UNREADABLE, which then is no failure. Such a
     * check reads only the values that may be heads, parts or manifests.
     */
    struct sink *sink;
    bool is_partial; /* go on past shards without a quorum */
    /* For a consistent export; otherwise NULL. */
    struct spool *spool;
    struct source *earlier_again; /* the same file as `earlier`, which is read twice */
};

struct import_request {
    struct source *source;
    uint64_t flags; /* those of struct areg_import_options */
    struct selection_request selection;
    areg_export_entry_fn *each; /* while a file is only checked; or NULL */
    struct slice *setup;        /* if not NULL, only read the header, and set this to its set-up; counted */
};

void backup_export(struct backup *backup, const struct export_request *request);
/** Without a port, the file is only checked. */
void backup_import(struct backup *backup, const struct import_request *request);

#endif
