/*
 * The state of areg_import(), which import.c, import_pools.c and import_log.c share.
 */
#ifndef CLIENT_LIB_BACKUP_IMPORT_H
#define CLIENT_LIB_BACKUP_IMPORT_H

#include "client/lib/backup/journal.h"
#include "client/lib/backup/logs.h"
#include "client/lib/backup/reader.h"
#include "client/lib/backup/writes.h"

struct importer {
    struct backup *backup;
    bool keeps_existing;
    bool is_forced;
    const char *source; /* if the handle has a pool: the only pool to take from the file; else NULL */
    struct reader reader;
    struct writes writes;
    struct log_finder finder;
    struct journal journal;
    uint64_t begin_ns;
    uint64_t journal_ns; /* when the next entry is due */

    uint64_t resume_offset;  /* an interrupted import has written the records before it */
    struct listing *listing; /* of the cluster, beside these records */
    bool has_listed;
    struct listed_key listed;
};

/** Count the reader's record, which needs no write. */
void import_note(struct importer *importer);
/** Check that the cluster has the pools to import into, and make the one for the journal the call's pool. */
bool import_choose_pools(struct importer *importer);
/** Make the pool for the records of `reader.pool` the call's. Also false if these records are left out. */
bool import_use_pool(struct importer *importer);
/** Import the log that begins with the reader's record, and go on to the record after it. */
bool import_log(struct importer *importer);

#endif
