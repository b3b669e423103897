/*
 * Finds the *holes* of a log, queue or object: registers that its head or manifest needs, and that have no value. A
 * rescue leaves them when it gives up lost registers. Export, import and scrub share these checks.
 */
#ifndef CLIENT_BACKUP_HOLES_H
#define CLIENT_BACKUP_HOLES_H

#include "client/backup/logs.h"
#include "client/backup/reads.h"
#include "client/call/object/stored.h"

enum { HOLES_TEXT_BYTES = 470 };

/** The command that fills holes, for messages. */
#define HOLES_IMPORT "\"areg import --keep-existing --force FILE...\" (a whole chain; it also restores deleted keys)"

/** A large record, as a part refers to it. */
struct reference {
    uint64_t id;
    uint64_t log_id;
    uint64_t position;
};

/** What the parts of one log need. The caller sets the first four fields, which are borrowed. */
struct needs {
    struct backup *backup;
    struct slice name;
    struct inner_table *table;
    struct reads *reads; /* empty between the calls */
    struct reference *references;
    size_t count;
    size_t room;
};

/** Note what the stored value of this row refers to, if it is a part. So needs_read() can leave it out. */
bool needs_note(struct needs *needs, struct inner_row *row, const struct slice *pieces, unsigned piece_count);
/** Read and note the other parts that the head needs, as far as the cluster has them. */
bool needs_read(struct needs *needs, const struct log_part *head);
/** Set `is_needed` and `position` in the rows, by the head and the noted parts. Adds rows, and sorts the table. */
bool needs_mark(struct needs *needs, const struct log_part *head);
void needs_fini(struct needs *needs);

/** Whether the head refers to any inner register, trimmed or not. */
bool head_needs_others(const struct log_part *head);
/** Whether the head needs this sealed part. */
bool head_needs_part(const struct log_part *head, struct inner inner);

/** What is wrong with one log. */
struct holes {
    uint64_t count;
    uint64_t first;   /* position */
    uint64_t next;    /* the position after the last hole */
    bool is_head_old; /* an older head was put back, so appends will fail */
    bool is_of_queue;
};

void holes_add(struct holes *holes, const struct inner_row *row);
/** Whether a sealed part is later than the head, which was read after the table was listed. */
bool head_is_old(const struct log_part *head, const struct inner_table *table);
/** The damage, and the ways forward; NULL if there is none. */
const char *holes_describe(const struct holes *holes, struct slice name, char text[HOLES_TEXT_BYTES]);

/** Add the piece of `walk` to the reads; `key` is that of the object's name. */
void object_add_piece(struct reads *reads, struct slice key, const struct manifest *manifest,
                      const struct piece_walk *walk);
/**
 * Read all pieces with CLIENT_STAT, or with CLIENT_GET, which also finds lost fragments. `*found` becomes AREG_OK, or
 * the error of the first piece that is missing (AREG_ENOTFOUND) or unreadable.
 */
bool object_find_hole(struct reads *reads, struct slice key, const struct manifest *manifest, enum client_op_kind kind,
                      enum areg_error *found);

#endif
