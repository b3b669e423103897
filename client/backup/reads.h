/*
 * The reads of an export: a window of registers that are read concurrently, and delivered in their order. A read begins
 * only when the value's size is known and fits BACKUP_WINDOW_BYTES.
 */
#ifndef CLIENT_BACKUP_READS_H
#define CLIENT_BACKUP_READS_H

#include "client/backup/reader.h"
#include "core/register/key_page.h"

/** What the earlier export has about a register. */
struct earlier {
    bool is_listed;
    enum export_kind kind;
    struct tag tag;
    uint32_t flags;
    bool has_ttl;
    struct export_base base;
    struct export_size size;
};

struct read {
    struct key_copy key;
    struct tag listed_tag;
    uint32_t value_bytes; /* expected; UINT32_MAX: unknown */
    bool needs_value;     /* false: it is delivered without an outcome */
    bool is_log;          /* the same, and later reads wait for its delivery; may be set until then */
    unsigned try_count;
    struct access access;
    /* The caller's own. */
    struct earlier earlier;
    size_t row_index;
    void *subject;
};

struct reads {
    struct backup *backup;
    struct reader *salvage; /* or NULL; what an interrupted export has read, used if its tags are the listed ones */
    bool is_inside_log;
    bool only_stats; /* the reads fetch no values */
    bool is_eager;   /* no read will turn out to be a log, so the last one need not wait */
    uint64_t first;  /* these three count all reads that were ever added */
    uint64_t begun;
    uint64_t end;
    uint64_t value_bytes; /* of those from `first` to `begun` */
    struct read window[BACKUP_WINDOW_COUNT];
};

static inline bool reads_have_room(const struct reads *reads)
{
    return reads->end - reads->first < BACKUP_WINDOW_COUNT;
}

static inline struct read *reads_at(struct reads *reads, uint64_t number)
{
    return &reads->window[number % BACKUP_WINDOW_COUNT];
}

/** Add a register; there must be room. Of `listed`, key, tag and size are used. */
struct read *reads_add(struct reads *reads, const struct listed_key *listed, bool needs_value);
/**
 * Wait for the first read; NULL if there is none, or after a failure. Its error is AREG_OK, AREG_ENOTFOUND, or one that
 * means that this register is unreadable.
 */
struct read *reads_first(struct reads *reads);
void reads_drop_first(struct reads *reads);
void reads_fini(struct reads *reads);

/** One GET or STAT outside any window, with the outcomes of reads_first(). */
bool read_alone(struct backup *backup, struct access *access, enum client_op_kind kind, struct slice key);
/** The rest of read_alone(), for an operation that has run once. */
bool read_settle(struct backup *backup, struct access *access, struct client_op op);

#endif
