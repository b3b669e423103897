/*
 * Reads the records of an export from its source, and finds the next intact one after any damage. Values are not
 * copied: they refer to the memory that they were read into.
 */
#ifndef CLIENT_BACKUP_READER_H
#define CLIENT_BACKUP_READER_H

#include "client/backup/backup.h"

enum reader_use {
    READER_IMPORT,  /* damage is a problem */
    READER_EARLIER, /* damage is a failure */
    READER_SALVAGE, /* what an interrupted export has left: damage is ignored */
};

/** May change the reader's record. False: skip it. */
typedef bool reader_filter_fn(struct export_record *record, void *arg);

struct reader {
    struct backup *backup; /* NULL: not open */
    enum reader_use use;
    struct source *source;
    bool is_at_eof;

    struct slice unread; /* counted */
    uint64_t position;   /* of `unread` in the file */
    uint64_t next_offset;
    uint64_t id; /* 0: no intact frame so far */

    bool has_header;
    struct export_header header;
    struct key_copy prefix;
    struct slice setup;    /* counted */
    uint64_t report_flags; /* see export_report_flags() */
    struct export_end end; /* known at the end of the file */
    reader_filter_fn *filter;
    void *filter_arg;
    struct key_copy last_key; /* of the last intact record, as users call it */
    struct tag decided_tag;   /* the largest so far with EXPORT_DECIDED */

    unsigned pool_count;
    struct export_pool pools[EXPORT_POOL_COUNT_MAX];
    char pool[POOL_NAME_BYTES_MAX + 1]; /* of reader_enter() */

    bool has_more;               /* false: the file has ended, or the call has failed */
    bool has_record;             /* false also if the record is not of `pool` */
    struct export_record record; /* of a register; lent until reader_advance() */
    uint64_t record_offset;
};

/** Read the header and the first record. `reader` must be zeroed. */
bool reader_open(struct reader *reader, struct backup *backup, enum reader_use use, struct source *source);
/** Also for a zeroed or closed reader. */
void reader_close(struct reader *reader);
/** Go on to the next record. */
bool reader_advance(struct reader *reader);
/** From now on, show only the records that pass the filter, beginning with the present one. */
bool reader_set_filter(struct reader *reader, reader_filter_fn *filter, void *arg);
/** Go on to the records of this pool, if there are any. Pools follow in the order of their names, "" first. */
bool reader_enter(struct reader *reader, const char *pool);
/** The file's description of this pool, or NULL. */
const struct export_pool *reader_pool(const struct reader *reader, const char *name);

/** Whether the file has only one pool, and that pool is not in the cluster file. */
static inline bool reader_is_of_one_new_pool(const struct reader *reader)
{
    return reader->header.pool[0] && reader->pool_count > 0;
}

#endif
