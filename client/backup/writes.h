/*
 * The writes of an import: a window of registers that are written concurrently, and end in their order.
 */
#ifndef CLIENT_BACKUP_WRITES_H
#define CLIENT_BACKUP_WRITES_H

#include "client/backup/reads.h"
#include "core/base/pace.h"

struct object_name;

enum write_rule {
    WRITE_ALWAYS,
    WRITE_UNLESS_READABLE, /* keep a value that the cluster can read */
    WRITE_UNLESS_LOG,      /* keep a value that may be a later head of a log */
    WRITE_ON_BASE,         /* a conditional write */
    WRITE_ON_ABSENCE,      /* the same, where the base is the tag of a key without a value */
    WRITE_CHECK_READABLE,  /* write nothing, but report a key that has no readable value, */
    WRITE_CHECK_BASE,      /* or another value than in the earlier export */
};

struct write {
    struct export_record record; /* a PUT or a DEL, or any record of an object or a check; its value is counted */
    struct key_copy key;
    uint64_t offset; /* of the record in the file */
    enum write_rule rule;
    struct tag base;
    bool has_failed;     /* once, and may have taken effect */
    bool is_kept;        /* the cluster has a value, which the access reads */
    uint32_t read_bytes; /* the size of that value */
    const char *refusal; /* why the register is skipped; NULL: it is not */
    struct access access;
    struct machine *call; /* instead, for an object */
};

struct writes {
    struct backup *backup;
    struct reads *reads; /* borrowed */
    bool changes_pool;   /* the records are from a pool of another name */
    uint64_t age_us;     /* of the export */
    uint64_t floor_z;    /* of the export */
    uint64_t first;      /* these three count all writes that were ever added */
    uint64_t begun;      /* the others wait for their first read */
    uint64_t end;
    uint64_t read_bytes;        /* of all writes in the window */
    uint64_t conflict_count;    /* writes on a base that the register no longer had */
    uint64_t missing_count;     /* keys of writes_skip_missing() */
    enum areg_error skip_error; /* why the first register or log was skipped */
    uint64_t refused_count;     /* those that were skipped for the client's rights, or for the cluster's pools */
    uint64_t warned_pools;      /* one bit for each of the cluster file, or bit 0 for the call's pool */
    struct pace pace;
    uint64_t round_ns; /* when its round began */
    struct write window[BACKUP_WINDOW_COUNT];
};

static inline struct write *writes_at(struct writes *writes, uint64_t number)
{
    return &writes->window[number % BACKUP_WINDOW_COUNT];
}

/** A z above all tokens that the source has given out for a key whose record has this tag. */
uint64_t writes_above_tokens(const struct writes *writes, struct tag tag);
/** Begin to write a record at this offset of the file. Waits for room. */
bool writes_add(struct writes *writes, const struct export_record *record, uint64_t offset, enum write_rule rule,
                struct tag base);
/** The same with WRITE_UNLESS_LOG. The cluster's value has at most `read_bytes`. */
bool writes_add_unless_log(struct writes *writes, const struct export_record *record, uint64_t offset,
                           uint32_t read_bytes);
/** Fail if the value is encrypted, and would change its pool. */
bool writes_may_move(struct writes *writes, struct slice value);
/** Wait until all writes are past their first read. */
bool writes_begin_all(struct writes *writes);
/** Wait for the writes of records before this offset; UINT64_MAX: for all. */
bool writes_finish(struct writes *writes, uint64_t offset);
/** The offset of the first record that is still being written; UINT64_MAX: there is none. */
uint64_t writes_first_offset(const struct writes *writes);
/** Report a register or log that is not imported. */
void writes_skip(struct writes *writes, enum areg_error error, struct slice key, const char *why);
/** The same for a key whose value neither the file nor the cluster has. Only the first ones are named. */
void writes_skip_missing(struct writes *writes, const struct export_record *record);
void writes_fini(struct writes *writes);

/* These are in import_object.c. */
/** name_decode(). Also false if the value is malformed, which is no failure. */
bool object_decode_name(struct backup *backup, struct slice value, struct object_name *name);
/** `broken` is the object to replace although readable ones are kept; or NULL. */
bool object_write_start(struct writes *writes, struct write *write, const struct areg_id *broken);
/** After the GET of the name: start the call, unless the cluster has an object that can be read to its end. */
bool object_write_unless_readable(struct writes *writes, struct write *write);
/** Wait for the call, if there is one, and count the object. */
bool object_write_finish(struct writes *writes, struct write *write);

#endif
