/*
 * The inside of a log operation. log.c reads the head and the sealed parts. After each, it calls the _advance()
 * function of the operation's kind, which chooses the next step from the results so far.
 *
 * Only conditional writes of the head change a log. Every other register is created on base {0,0} before the head
 * refers to it, and deleted only after the head shows it as trimmed. Its tombstone then refuses any late writer.
 */
#ifndef CLIENT_LOG_MACHINE_H
#define CLIENT_LOG_MACHINE_H

#include "client/log/log.h"
#include "client/log/part.h"

enum log_step_kind {
    LOG_STEP_GET,
    LOG_STEP_PUT, /* always conditional */
    LOG_STEP_DEL, /* never conditional */
    LOG_STEP_PAUSE,
    LOG_STEP_RECORD, /* show `read.found` */
    LOG_STEP_DONE,   /* show `result` */
};

struct log_step {
    enum log_step_kind kind;
    struct slice key;   /* GET, PUT, DEL */
    struct slice value; /* PUT, RECORD: counted */
    struct tag base;    /* PUT */
};

struct log_outcome {
    enum areg_error error;
    struct tag tag;     /* GET, with AREG_OK or AREG_ENOTFOUND */
    struct slice value; /* GET, with AREG_OK. Referenced if it is counted, else copied */
};

/** Takes the outcome of a GET, PUT or DEL, and sets the next step. */
typedef void log_then_fn(struct log_op *op, const struct log_outcome *outcome);

struct log_append {
    uint64_t first_id;     /* the records have consecutive ids */
    size_t stored_count;   /* the large ones among so many records have their registers */
    bool may_be_stored;    /* a put of the next large record had an unknown outcome */
    uint64_t sealed_count; /* so many parts are known to be sealed */
    uint64_t taken_count;  /* one above the last part whose register turned out to lack the head's records */
    uint64_t put_position; /* of the first record, in the last put of the head */
    struct tag put_base;
    uint64_t joint_position; /* likewise, in a combined put of unknown outcome on that base; 0: there is none */
    enum areg_error error;   /* the outcome, while the large records of a failed append are deleted */
    const char *detail;
};

struct log_read {
    bool has_delivered;
    struct log_entry entry; /* at the cursor */
    struct log_found found;
};

struct log_trim {
    uint64_t sweep_goal; /* free the space up to this position; 0: the head is not trimmed yet */
};

struct log_op {
    struct runner runner;
    struct log_request request;
    struct log_result result;
    struct log_step step;
    log_then_fn *then;
    char key[AREG_KEY_BYTES_MAX]; /* of the step */
    char detail[LOG_DETAIL_BYTES];
    bool may_have_effect; /* a failure must be reported as AREG_EMAYBE */

    struct log_part head;
    struct tag head_tag;
    struct log_part sealed; /* the last one that was read */
    uint64_t wanted_number; /* of the sealed part that is being read */
    uint64_t missing;       /* the last position of the last register that turned out to be deleted or lost */
    uint64_t cursor;        /* the next position to look at; it may be in a gap */

    struct log_append append;
    struct log_read read;
    struct log_trim trim;
};

/* ---------------------------------------------------------------- log.c */

/** Both keys are lent until the next call of either. */
struct slice log_part_key(struct log_op *op, uint64_t number);
struct slice log_record_key(struct log_op *op, uint64_t id);
/** Set the next step; takes its value. */
void log_ask(struct log_op *op, struct log_step step, log_then_fn *then);
/** A counted part with this header and these entries. `writer` adds `more_bytes` to it. No owner: no memory. */
struct slice log_encode(const struct log_header *header, struct slice entries, size_t more_bytes,
                        struct bytes_writer *writer);
/** Ask for a put; takes `value`, and fails with AREG_ENOMEM if it has no owner. */
void log_put(struct log_op *op, struct slice key, struct slice value, struct tag base, log_then_fn *then);
void log_read_head(struct log_op *op);
/** Pause, then read the head. */
void log_retry(struct log_op *op);
/** Whether a get has found its register deleted or lost. */
static inline bool log_is_missing(const struct log_outcome *outcome)
{
    return outcome->error == AREG_ENOTFOUND || outcome->error == AREG_ECORRUPT;
}
/** The register that ends at `position` is missing. Read the head, which tells a trim from a loss. */
void log_note_missing(struct log_op *op, uint64_t position);
/** The part that has this position. NULL: reading it is the next step. */
const struct log_part *log_need_part(struct log_op *op, uint64_t position);

enum log_seek { LOG_SEEK_FOUND, LOG_SEEK_END, LOG_SEEK_READING };
/** Move the cursor up to the first record with the request's tag. The cursor must be above `trimmed`. */
enum log_seek log_seek_forward(struct log_op *op, struct log_entry *entry);
/** Move the cursor down to the first record with the request's tag that is not trimmed. */
enum log_seek log_seek_backward(struct log_op *op, struct log_entry *entry);

void log_fail(struct log_op *op, enum areg_error error, const char *detail);
/** End the operation; its resulting position is the cursor. */
void log_end(struct log_op *op, enum areg_error error, const char *detail);

/* ---------------------------------------------------------------- append.c, read.c, trim.c */

void log_append_begin(struct log_op *op);
void log_append_advance(struct log_op *op);
/** The append can never take effect: delete its large records, then end with this error. */
void log_append_undo(struct log_op *op, enum areg_error error, const char *detail);
void log_read_advance(struct log_op *op);
void log_trim_advance(struct log_op *op);
/** Whether the operation is a trim that is about to remove all records of the missing register. */
bool log_trim_passes_missing(const struct log_op *op);

#endif
