/*
 * One operation on a log, as a pure state machine over decided registers (docs/internals/log.md).
 *
 * The head of a log is one register, and only a conditional write of the head changes the log. For example, an append
 * gets the head, and puts it back with one more record. If another append was faster, it pauses and begins again.
 *
 *     create --> GET the head --+--> GET, PUT, DEL of other registers --> PUT the head --> DONE
 *                    ^          +--> RECORD, for each one that is read --> DONE    |
 *                    +------------------------- PAUSE <---------- conflict --------+
 *
 * It always runs inside a call, which carries out log_op_step(), and passes the outcome to log_op_resume(). Operations
 * must set access.needs_decided. The machine has no clock, and retries without limit: from its deadline on, the call
 * answers every step with AREG_EUNAVAIL (or AREG_ECANCELED) instead of carrying it out.
 */
#ifndef CLIENT_LOG_LOG_H
#define CLIENT_LOG_LOG_H

#include "client/engine/client.h"

#include <areg.h>

enum {
    /* A part with more than this is full. Every append sends the open part, and every full part costs a register. */
    LOG_PART_BYTES = 32 << 10,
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

enum log_step_kind {
    LOG_STEP_GET,
    LOG_STEP_PUT,    /* always conditional */
    LOG_STEP_DEL,    /* never conditional */
    LOG_STEP_PAUSE,  /* wait for a random time that grows with `conflict_count` */
    LOG_STEP_RECORD, /* give a record to the reader */
    LOG_STEP_DONE,
};

struct log_step {
    enum log_step_kind kind;
    struct slice key;          /* GET, PUT, DEL */
    struct slice value;        /* PUT, RECORD: counted */
    struct tag base;           /* PUT */
    unsigned conflict_count;   /* PAUSE: 1 for the first */
    struct areg_record record; /* RECORD */
    uint64_t log_id;           /* RECORD, DONE; 0: there is no log, or its head was not read */
    /* DONE. */
    enum areg_error error;
    const char *detail;  /* NULL: the detail of the step that failed applies */
    uint64_t position;   /* APPEND: of its last record; TAIL: last; NEXT: resume */
    uint64_t trimmed;    /* TAIL */
    struct tag head_tag; /* NEXT: there are no new records while the register `name` has this tag */
};

/** The outcome of a step; zeroed after a PAUSE or a RECORD to go on. */
struct log_outcome {
    enum areg_error error;
    struct tag tag;     /* GET, with AREG_OK or AREG_ENOTFOUND */
    struct slice value; /* GET, with AREG_OK: in one piece. Referenced if it is counted, else copied */
    bool is_enough;     /* RECORD: the reader wants no more */
};

struct log_op;

/** NULL without memory. The first step of an invalid request is LOG_STEP_DONE. */
struct log_op *log_op_create(const struct log_request *request);
/** Allowed at any step, and for NULL. */
void log_op_destroy(struct log_op *op);
/** What to do now; lent, with all that it points to, until the next log_op_resume(). */
const struct log_step *log_op_step(const struct log_op *op);
/** The engine's operation for the step, which must be a GET, PUT or DEL; lent like the step. */
struct client_op log_op_next(const struct log_op *op);
void log_op_resume(struct log_op *op, const struct log_outcome *outcome);
/** Assert its invariants. */
void log_op_check(const struct log_op *op);

#endif
