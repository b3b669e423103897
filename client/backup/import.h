/*
 * The state of an import, which import.c and the files import_*.c share.
 */
#ifndef CLIENT_BACKUP_IMPORT_H
#define CLIENT_BACKUP_IMPORT_H

#include "client/backup/holes.h"
#include "client/backup/journal.h"
#include "client/backup/selection.h"
#include "client/backup/writes.h"

/** One pool of the file, or all its pools of the cluster file. */
struct import_pool {
    struct export_pool source;
    struct pool target; /* as in struct backup */
    struct journal journal;
    uint64_t resume_offset; /* an interrupted import has written the records before it */
    bool follows_chain;     /* the export before this one was imported last, as far as the journal tells */
    bool needs_repetition;  /* the cluster has refused keys that it may take after an admin's change */
    bool has_buckets;       /* in an import of a part: the file has a record of an S3 bucket */
};

struct importer {
    struct backup *backup;
    bool keeps_existing;
    bool is_forced;
    bool skips_pools;
    bool has_more_files;
    unsigned pool_count;
    struct import_pool pools[EXPORT_POOL_COUNT_MAX + 2]; /* with a spare one for import_find_pool() */
    struct import_pool *pool;                            /* the one in use */
    struct reader reader;
    struct selection selection;
    struct slice prefix; /* of the names that it writes */
    struct key_copy prefix_room;
    struct writes writes;
    struct reads reads;       /* of parts and pieces, in the search for holes */
    struct log_finder finder; /* its prefix is that of the keys in the pool */
    struct key_copy key_prefix_room;
    uint64_t begin_ns;
    uint64_t journal_ns; /* when the next entry is due */

    struct listing listing; /* of the cluster, beside the records before `resume_offset` */
    bool has_listed;
    struct listed_key listed;

    uint64_t last_home; /* a hash of the bucket that was checked last, */
    bool fits_home;     /* and whether it shows the file's objects */
};

/** Count the reader's record, which needs no write. */
void import_note(struct importer *importer);
/** Whether the next file of the chain has what this one lacks, or reports it. */
bool import_is_superseded(const struct importer *importer);
/** Whether the cluster must have a value for the reader's record already, because the file has none. */
bool import_expects_value(const struct importer *importer);
/** False: the reader's record would hide objects of S3, or be hidden. It is skipped, or the call has failed. */
bool import_fits_bucket(struct importer *importer);
/** Fill in `pools`, and check that the cluster has them. */
bool import_choose_pools(struct importer *importer);
/** After the last record: whether the shards that the file lacks are all of pools that were not chosen. */
bool import_has_all_shards(const struct importer *importer);
/** Fail unless the pool is of the kind that such records need. */
bool import_fits_pool(struct importer *importer, bool are_objects, const struct pool *target);
/** NULL: this pool of the file is left out, or the call has failed. */
struct import_pool *import_find_pool(struct importer *importer, const struct export_pool *source);
/** Import the log that begins with the reader's record, and go on to the record after it. */
bool import_log(struct importer *importer);
/** Likewise, for an object. */
bool import_object(struct importer *importer);

#endif
