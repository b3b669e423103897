/*
 * One operation on a log, as a machine (client/runner/shape.h) over decided registers (docs/internals/log.md).
 *
 * The head of a log is one register, and only a conditional write of the head changes the log. For example, an append
 * gets the head, and puts it back with one more record. If another append was faster, it pauses and begins again.
 *
 *     create --> GET the head --+--> GET, PUT, DEL of other registers --> PUT the head --> DONE
 *                    ^          +--> RECORD, for each one that is read --> DONE    |
 *                    +------------------------- PAUSE <---------- conflict --------+
 *
 * A call runs it inside itself, through log_op_runner(). It has one operation at a time, in slot 0. It has no clock,
 * and retries without limit: its driver sets the deadline of each operation, and chooses the length of each pause.
 */
#ifndef CLIENT_LOG_LOG_H
#define CLIENT_LOG_LOG_H

#include "client/runner/runner.h"

#include <areg.h>

enum {
    /* A part with more than this is full. Every append sends the open part, and every full part costs a register. */
    LOG_PART_BYTES = 32 << 10,
    /* Combined appends add to a full head until it has so many times that size. */
    LOG_OVERFILL_FACTOR = 2,
    /* A record with more data than this gets a register of its own. */
    LOG_INLINE_BYTES_MAX = 4 << 10,
    LOG_DETAIL_BYTES = 256,
};

enum log_op_kind { LOG_APPEND, LOG_NEXT, LOG_PREV, LOG_TAIL, LOG_TRIM };

/** The arguments of the areg_log_ function of that name. What they point to is borrowed until log_op_destroy(). */
struct log_request {
    enum log_op_kind kind;
    struct slice name;
    uint64_t log_id;   /* AREG_ESTALE unless the log has this id; 0: any */
    uint64_t position; /* NEXT, PREV: from; TRIM: before; conditional APPEND: after */
    uint64_t tag;      /* NEXT, PREV, conditional APPEND; 0: all records */
    /* APPEND. */
    bool is_conditional;
    const struct areg_record *records;
    size_t record_count;
    uint64_t random_seed;      /* different for every append: the ids of its records come from it */
    uint32_t part_bytes;       /* 1..LOG_PART_BYTES; 0: that. The writers of one log may differ in this */
    uint32_t inline_bytes_max; /* 1..LOG_INLINE_BYTES_MAX; 0: that */
};

/** A record that a read has found. */
struct log_found {
    struct areg_record record;
    struct slice value; /* counted; it holds the record's data */
    uint64_t log_id;
};

struct log_result {
    enum areg_error error;
    const char *detail;  /* NULL: the detail of the operation that failed applies */
    uint64_t log_id;     /* 0: there is no log, or its head was not read */
    uint64_t position;   /* APPEND: of its last record; TAIL: last; NEXT: resume */
    uint64_t trimmed;    /* TAIL */
    struct tag head_tag; /* NEXT: there are no new records while the register `name` has this tag */
};

/** The records of an append in the put of another one (client/call/combine.h). */
struct log_joint {
    struct slice head; /* that the other append is about to put; borrowed by log_op_join() */
    struct tag base;   /* of that put */
    bool may_overfill; /* only if `head` differs from the stored one, since a stored full head never changes */
    /* From log_op_join(). */
    uint64_t log_id;
    uint64_t position; /* of the last record */
};

struct log_op;

/** NULL without memory. An invalid request has its result at once. */
struct log_op *log_op_create(const struct log_request *request);
/** Allowed at any time, and for NULL. */
void log_op_destroy(struct log_op *op);

/** A value in one piece need not be counted. */
struct runner *log_op_runner(struct log_op *op);
/** NULL until the end. Lent until log_op_destroy(). */
const struct log_result *log_op_result(const struct log_op *op);

/** Whether it pauses after a conflict. runner_wake() ends the pause. */
bool log_op_is_pausing(const struct log_op *op);
/** The record at which a read waits for its driver; NULL: there is none. Lent until log_op_continue(). */
const struct log_found *log_op_found(const struct log_op *op);
/** Go on after that record. */
void log_op_continue(struct log_op *op);
/** Fail in a pause or at a record. An append may still hand out deletes of its large records. */
void log_op_stop(struct log_op *op, enum areg_error error);

/**
 * For an append that is at its first read: the counted head with its records. The append stays as it is. No owner: it
 * needs other registers, or its condition may fail, or the head has no room.
 */
struct slice log_op_join(const struct log_op *op, struct log_joint *joint);
/** The put of that head had an unknown outcome. The append will look for its records. */
void log_op_doubt(struct log_op *op, const struct log_joint *joint);

#endif
