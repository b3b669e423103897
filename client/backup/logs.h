/*
 * What export and import know about logs (docs/internals/log.md): the keys of their inner registers, which
 * are the sealed parts and the large records, and their heads. Without value keys, an encrypted head looks like any
 * other encrypted value; only the inner registers then show that it is a log. A long queue counts as a log, since
 * its register contains the head of one.
 */
#ifndef CLIENT_BACKUP_LOGS_H
#define CLIENT_BACKUP_LOGS_H

#include "client/backup/listing.h"
#include "client/log/part.h"

/* ---------------------------------------------------------------- keys */

#define INNER_RECORD UINT64_MAX

/** An inner register of a log. Parts sort before records, and by their numbers. */
struct inner {
    uint64_t id;     /* of the log, or of the record */
    uint64_t number; /* of the part; INNER_RECORD: a record */
};

bool is_log_name(struct slice key);
/** Whether the inner registers of this log follow its head in a listing. Longer keys sort by a digest
 * (core/register/key.h). */
bool is_short_log_name(struct slice name);
/** Whether `key` begins with `name` and a zero byte. */
bool is_below_name(struct slice key, struct slice name);
/** Whether this is the key of an inner register. `name` borrows from it. */
bool inner_parse(struct slice key, struct slice *name, struct inner *inner);
struct slice inner_key(struct slice name, struct inner inner, struct key_copy *key);
int inner_compare(struct inner a, struct inner b);
/** The key by which a record is sorted in its file: the name of its log, if it is in one. */
struct slice unit_key(const struct export_record *record);

/* ---------------------------------------------------------------- heads and parts */

enum part_form { PART_OTHER, PART_DECODED, PART_ENCRYPTED };

/** Decode a stored value into a zeroed `part`, with the client's value keys if they are needed. */
enum part_form part_decode(struct backup *backup, struct slice key, const struct slice *pieces, unsigned piece_count,
                           struct log_part *part);

/** Whether a head that part_decode() can decode is that of a long queue. */
bool head_is_queue(struct backup *backup, struct slice key, const struct access *head);
/** Whether a value of this size may be a head or a part. */
bool is_size_of_part(size_t value_bytes);

/* Reasons why an import skips a key. */
#define SKIP_REMEDY "; to replace the cluster's log, remove it first with \"areg log del\" or \"areg queue del\""
#define SKIP_ANOTHER "the cluster has other records in a log of this name" SKIP_REMEDY
#define SKIP_ENCRYPTED                                                                                                 \
    "the cluster has another encrypted value, which may be a later state of a log; import with the value keys, or "    \
    "remove it first with \"areg del\""
#define SKIP_IN_USE "it has changed during the import; stop its clients, and import again"

/** Whether the cluster's value is the one that the export before the file has. */
bool head_is_base(struct slice value, struct export_base base);

/* ---------------------------------------------------------------- the inner registers of one log */

/** The life of an inner register. Only `in_earlier` can be INNER_LOST. */
enum inner_state { INNER_ABSENT, INNER_VALUE, INNER_DELETED, INNER_LOST };

struct inner_row {
    struct inner inner;
    struct tag tag;
    uint32_t value_bytes;   /* UINT32_MAX: unknown */
    uint32_t earlier_bytes; /* export: the size in the previous export; 0: unknown */
    uint8_t in_file;        /* enum inner_state */
    uint8_t in_cluster;
    uint8_t in_earlier; /* export: in the previous export */
    bool is_same;       /* export: `tag` is that of the earlier export */
    bool is_created;    /* import: a value was written, where the cluster had none or a tombstone */
    /* These are set in holes.c. */
    bool is_noted;
    bool is_lost; /* a part whose value is lost, or is something else */
    bool is_needed;
    uint64_t position; /* of a needed register; the first of a part */
};

struct inner_table {
    struct inner_row *rows;
    size_t count;
    size_t sorted_count;
    size_t room;
};

/**
 * Find a row among the sorted ones, or append a zeroed one. Valid until the next row is appended; NULL after a failure.
 */
struct inner_row *inner_table_get(struct backup *backup, struct inner_table *table, struct inner inner);
/** The row as a listing would show it; its key is in `key`. */
struct listed_key inner_row_listed(struct slice name, const struct inner_row *row, struct key_copy *key);
/** Sort the rows, and merge those that were appended twice. */
void inner_table_sort(struct inner_table *table);
/** List the log's inner registers into `in_cluster`, `tag` and `value_bytes`, and sort the table. */
bool inner_table_list(struct backup *backup, struct inner_table *table, struct slice name);
void inner_table_fini(struct inner_table *table);

/* ---------------------------------------------------------------- finding logs */

/** Tells for many names, in ascending order, whether they have inner registers: with one listing instead of many. */
struct log_finder {
    struct slice prefix; /* of all names */
    bool is_direct;      /* the prefix cannot be listed, so each name gets its own listing */
    struct listing listing;
    uint64_t begin_ns; /* of the listing */
    bool has_key;
    struct listed_key key;
    uint32_t head_bytes; /* at most, of the value of the last name; 0: it has none that could be a head */
};

/** Whether the cluster has an inner register of this log, deleted or not. Sees all that existed at `since_ns`. */
bool log_finder_finds(struct backup *backup, struct log_finder *finder, struct slice name, uint64_t since_ns);
/** Afterwards, the finder may be used for another pool. */
void log_finder_fini(struct log_finder *finder);

#endif
