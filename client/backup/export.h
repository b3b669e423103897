/*
 * The state of an export, which export.c and the files export_*.c share.
 */
#ifndef CLIENT_BACKUP_EXPORT_H
#define CLIENT_BACKUP_EXPORT_H

#include "client/backup/holes.h"
#include "client/backup/procedures.h"
#include "client/backup/snapshot.h"
#include "client/backup/writer.h"

struct exporter {
    struct backup *backup;
    struct slice prefix;
    struct slice key_prefix; /* in the present pool */
    struct key_copy key_prefix_room;
    struct writer writer;
    struct reader earlier;
    struct reader salvage;
    struct reader former; /* the file that will be replaced */
    struct reads reads;
    struct reads inner_reads;
    struct log_finder finder;
    struct slice setup; /* counted */
    struct export_origin origin;

    struct snapshot snapshot;    /* of the present pool; it has no spool unless the export is consistent */
    struct reader earlier_ahead; /* `earlier` once more, for the snapshot */

    unsigned pool_count;
    struct pool pools[EXPORT_POOL_COUNT_MAX + 1]; /* to export, in the file's order, as in struct backup */
    uint64_t floor_z;                             /* the highest of their shards */
    uint64_t rescue_ns;                           /* the latest rescue of those that are written, since 1970 */

    struct listing listing;
    bool has_listed;
    struct listed_key listed; /* the next key of the listing */
    struct key_copy last_key; /* the one that was added to `reads` or skipped last */
    bool is_paused;           /* the last read is a log that `earlier` is still at */

    /* The last key that may be a log with a short name, as long as only keys below that name have followed. */
    struct key_copy open_name; /* empty: there is none */
    uint64_t open_number;      /* of its read */

    struct key_copy long_name;     /* the last one that an inner register had */
    struct key_copy headless_name; /* the last one of export_note_headless() */
    bool is_long_name_exported;
    bool lacks_former_head; /* `former` has the head of a log that now has none */
    bool has_asked_for_keys;
    bool only_checks; /* there is no file */
};

/** Set `pools`. */
bool export_choose_pools(struct exporter *exporter, const struct export_request *request);
/** Fail unless an export of these pools can follow the earlier one. */
bool export_fits_earlier(struct exporter *exporter);
/** Write the records of the pools by name. */
bool export_describe_pools(struct exporter *exporter);
/** Whether only the earlier export has this one of `pools`. */
bool export_is_deleted(const struct pool *pool);

/** Whether the earlier export has the value with this tag. */
bool export_is_unchanged(const struct earlier *earlier, struct tag tag);
/** Note what the present record of `earlier` has about its register, and go on to the next one. */
struct earlier export_take_earlier(struct exporter *exporter);
/** Write the record for the outcome of a read, if it needs one. `flags` may be EXPORT_IN_LOG, and EXPORT_WHOLE. */
bool export_outcome(struct exporter *exporter, struct slice key, const struct access *access,
                    const struct earlier *earlier, uint32_t flags);
/** Write a record without a value. */
bool export_record(struct exporter *exporter, struct export_record record);
/** Write a record with these pieces as its value. */
bool export_value(struct exporter *exporter, struct export_record record, const struct slice *pieces,
                  unsigned piece_count);
/** Write an object: its name, then its pieces. */
bool export_object(struct exporter *exporter, struct read *read);
/** Write a log: its inner registers, then its head. */
bool export_log(struct exporter *exporter, const struct read *read);
/** Warn of a log that has sealed parts, but no head. */
bool export_note_headless(struct exporter *exporter, struct slice name);
/** Write the deletion of the log that `earlier` is at, without reading the cluster. */
bool export_deleted_log(struct exporter *exporter);

#endif
