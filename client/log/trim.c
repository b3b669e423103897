/*
 * Trims a log: raise `trimmed` in the head, delete the registers from `swept` up to there, then raise `swept`. Any trim
 * completes the work of one that died, and several may run at once.
 *
 * `trimmed` is the position of a record, and that record's part is kept. So a reader whose position is in a gap can
 * tell whether it has missed a record. The last position of a lost part is unknown: then `trimmed` is place 0 of the
 * next.
 */
#include "client/log/machine.h"

static void after_put(struct log_op *op, const struct log_outcome *outcome)
{
    op->may_have_effect |= outcome->error == AREG_OK || outcome->error == AREG_EMAYBE;
    if (outcome->error == AREG_ESTALE || outcome->error == AREG_EMAYBE)
        log_retry(op);
    else if (outcome->error)
        log_fail(op, outcome->error, NULL);
    else if (op->trim.sweep_goal == 0)
        log_read_head(op);
    else
        log_end(op, AREG_OK, NULL);
}

static void put_header(struct log_op *op, const struct log_header *header)
{
    struct bytes_writer writer;
    log_put(op, op->request.name, log_encode(header, op->head.entries, 0, &writer), op->head_tag, after_put);
}

static void after_delete(struct log_op *op, const struct log_outcome *outcome)
{
    if (outcome->error)
        log_fail(op, outcome->error, NULL);
    else
        log_trim_advance(op);
}

static void delete_register(struct log_op *op, struct slice key)
{
    log_ask(op, (struct log_step){.kind = LOG_STEP_DEL, .key = key}, after_delete);
}

/* A part is deleted after its large records, so only a lost part leaves some behind. False: the next step is set. */
static bool sweep(struct log_op *op)
{
    while (op->cursor <= op->trim.sweep_goal) {
        const uint64_t number = log_part_of(op->cursor);
        if (op->missing == log_position(number, LOG_PLACE_END)) {
            op->cursor = log_position(number + 1, 1);
            delete_register(op, log_part_key(op, number));
            return false;
        }
        const struct log_part *part = log_need_part(op, op->cursor);
        if (!part)
            return false;
        if (op->cursor > log_part_last(part)) {
            op->cursor = log_position(number + 1, 1);
            delete_register(op, log_part_key(op, number));
            return false;
        }
        const struct log_entry entry = log_part_entry(part, op->cursor++);
        if (entry.is_large) {
            delete_register(op, log_record_key(op, entry.id));
            return false;
        }
    }
    return true;
}

bool log_trim_passes_missing(const struct log_op *op)
{
    return op->request.kind == LOG_TRIM && op->trim.sweep_goal == 0 && op->request.position > op->missing;
}

void log_trim_advance(struct log_op *op)
{
    struct log_header header = op->head.header;
    if (op->missing > header.trimmed) {
        header.trimmed = op->missing + 1;
        put_header(op, &header);
        return;
    }
    if (op->trim.sweep_goal == 0) {
        struct log_entry entry;
        const enum log_seek seek = log_seek_backward(op, &entry);
        if (seek == LOG_SEEK_FOUND) {
            header.trimmed = op->cursor;
            put_header(op, &header);
        }
        if (seek != LOG_SEEK_END)
            return;
        op->trim.sweep_goal = header.trimmed;
        op->cursor = header.swept + 1;
    }
    if (header.swept >= op->trim.sweep_goal) {
        log_end(op, AREG_OK, NULL);
    } else if (sweep(op)) {
        header.swept = op->trim.sweep_goal;
        put_header(op, &header);
    }
}
