/*
 * The bytes of an export file (docs/reference/export-format.md): a sequence of frames, each with one record. Every
 * later release must read what this one writes.
 */
#ifndef CLIENT_BACKUP_FORMAT_H
#define CLIENT_BACKUP_FORMAT_H

#include "core/base/bytes.h"
#include "core/cluster/code.h"
#include "core/cluster/pool_kind.h"
#include "core/limits.h"
#include "core/register/tag.h"

enum {
    EXPORT_VERSION = 1,
    EXPORT_HEAD_BYTES = 34,
    EXPORT_HEAD_FIRST_BYTE = 0x96,
    /* A record that this release writes, up to the bytes of its value. */
    EXPORT_FIELDS_BYTES_MAX = AREG_KEY_BYTES_MAX + POOL_NAME_BYTES_MAX + 96,
    EXPORT_RECORD_BYTES_MAX = AREG_VALUE_BYTES_MAX + (64 << 10),
    EXPORT_POOL_COUNT_MAX = 2 * POOL_COUNT_MAX, /* those of the cluster, and the deleted ones */
    EXPORT_INCARNATION_COUNT_MAX = 8,
    EXPORT_POOL_NAMES_BYTES = 256,
    EXPORT_TAIL_BYTES_MAX = CLUSTER_NAME_BYTES_MAX + 9 * EXPORT_INCARNATION_COUNT_MAX + 32,
};

/** The part of a frame before its record. */
struct export_head {
    uint64_t id;     /* of the export; random, and not 0 */
    uint64_t offset; /* of the frame in the file */
    uint32_t record_bytes;
    uint32_t record_checksum;
};

enum export_kind {
    EXPORT_HEADER,
    EXPORT_PUT,
    EXPORT_PIECE,
    EXPORT_DEL,
    EXPORT_SAME,
    EXPORT_LOST,
    EXPORT_POOL,
    EXPORT_END
};

enum {
    EXPORT_DECIDED = 1,
    EXPORT_IN_LOG = 2,
    EXPORT_INCREMENTAL = 4,
    EXPORT_POOL_DELETED = 8,
    EXPORT_TRANSACTIONAL = 16,
    EXPORT_OBJECTS = 32,
    EXPORT_WHOLE = 64, /* the head of a log that was found to have no hole */
};

/** The flags of a header. */
enum { EXPORT_CONSISTENT = 1 };
/** The flags of an end mark. */
enum { EXPORT_HALF_RESTORED = 1 };

/** The exported cluster, as in struct areg_backup_report. Zeroed in the files of releases before 0.4.0. */
struct export_origin {
    char name[CLUSTER_NAME_BYTES_MAX + 1];
    uint64_t id;
    uint64_t incarnations[EXPORT_INCARNATION_COUNT_MAX];
    uint64_t restored_id;
};

struct export_header {
    uint64_t version;
    uint64_t since_id; /* 0: a full export */
    uint64_t begin_ms;
    uint64_t full_id; /* of the full export that begins the chain; 0: this is that export, or it is unknown */
    uint64_t depth;   /* the number of exports before this one in its chain, if `full_id` is known */
    uint64_t floor_z; /* the highest floor of the exported shards */
    uint64_t flags;
    char pool[POOL_NAME_BYTES_MAX + 1]; /* empty: all pools */
    struct export_origin origin;
};

struct export_end {
    uint64_t missing_shard_count;
    uint64_t missing_instant_count;
    uint64_t flags;
    char missing_pools[EXPORT_POOL_NAMES_BYTES]; /* those of the missing shards, between spaces; "": unknown */
};

/** The size of a value or an object. */
struct export_size {
    bool is_known;
    uint64_t bytes;
};

/** The checksum of a register's value in the earlier export; inside a log, of the head's value. A piece's number. */
struct export_base {
    bool is_known;
    uint32_t checksum;
};

/** A pool that is not of the cluster file. Only the record of kind POOL has more than its name. */
struct export_pool {
    char name[POOL_NAME_BYTES_MAX + 1]; /* "": the pools of the cluster file */
    struct code code;
    uint16_t shard_count;
    enum pool_kind kind;
    bool is_incremental; /* the earlier export has this pool, too */
    bool is_deleted;     /* since the earlier export; all its records are deletions */
};

struct export_record {
    enum export_kind kind;
    struct slice key; /* HEADER: the prefix */
    struct export_header header;
    struct export_pool pool;
    /* The kinds that describe a register. */
    struct tag tag;
    uint32_t flags;
    struct export_base base;
    struct slice value;      /* PUT, PIECE; HEADER: the set-up (setup.h), or empty */
    uint64_t ttl_ms;         /* PUT: the time that was left; 0: the key does not expire */
    struct export_size size; /* SAME */
    struct export_end end;
};

void export_head_put(uint8_t to[EXPORT_HEAD_BYTES], const struct export_head *head);
/** False: these bytes are no intact head. */
bool export_head_get(const uint8_t from[EXPORT_HEAD_BYTES], struct export_head *head);
/** Write a record up to the bytes of its value. The caller appends those, and then the tail. */
void export_record_put(struct bytes_writer *writer, const struct export_record *record);
void export_record_put_tail(struct bytes_writer *writer, const struct export_record *record);
/** The `flags` of struct areg_backup_report for a file with this header. */
uint64_t export_report_flags(const struct export_record *header);
void export_report_origin(struct areg_backup_report *report, const struct export_origin *origin);
/** The record's slices point into `bytes`, and have the same owner. False: it is malformed. */
bool export_record_get(struct slice bytes, struct export_record *record);

#endif
