/*
 * Reads a log forward or backward. Records never change (L3), so the head is read again only if a trim has deleted a
 * register that the reader needs.
 */
#include "client/log/machine.h"

#include "core/base/check.h"

#include <inttypes.h>
#include <stdio.h>

/* Takes `value`. */
static void deliver(struct log_op *op, struct slice value)
{
    const struct areg_record record = {
        .position = op->cursor,
        .tags = op->read.entry.tags,
        .tag_count = op->read.entry.tag_count,
        .data = value.bytes > 0 ? (const void *)value.at : "",
        .data_bytes = value.bytes,
    };
    op->read.found = (struct log_found){.record = record, .value = value, .log_id = op->head.header.log_id};
    log_ask(op, (struct log_step){.kind = LOG_STEP_RECORD, .value = value}, NULL);
}

const struct log_found *log_op_found(const struct log_op *op)
{
    return op->step.kind == LOG_STEP_RECORD ? &op->read.found : NULL;
}

void log_op_continue(struct log_op *op)
{
    CHECK(op->step.kind == LOG_STEP_RECORD);
    op->read.has_delivered = true;
    op->cursor = op->request.kind == LOG_NEXT ? op->cursor + 1 : op->cursor - 1;
    log_read_advance(op);
}

static void after_large(struct log_op *op, const struct log_outcome *outcome)
{
    if (log_is_missing(outcome) || (!outcome->error && outcome->value.bytes != op->read.entry.data_bytes)) {
        log_note_missing(op, op->cursor);
    } else if (outcome->error) {
        log_fail(op, outcome->error, NULL);
    } else {
        const struct slice value = outcome->value.owner ? slice_ref(outcome->value) : slice_copy(outcome->value);
        if (value.owner)
            deliver(op, value);
        else
            log_fail(op, AREG_ENOMEM, NULL);
    }
}

/* The record is inside a part, which the reader may keep. */
static void deliver_inline(struct log_op *op, const struct log_entry *entry)
{
    const struct log_part *part = log_part_of(op->cursor) == op->head.header.number ? &op->head : &op->sealed;
    deliver(op, slice_ref((struct slice){entry->data, entry->data_bytes, part->entries.owner}));
}

/* Whether a record may yet get a position below the cursor. */
static bool is_beyond_end(const struct log_op *op)
{
    const struct log_header *head = &op->head.header;
    return op->cursor > (head->is_full ? log_position(head->number + 1, 1) : log_part_last(&op->head) + 1);
}

void log_read_advance(struct log_op *op)
{
    const bool is_forward = op->request.kind == LOG_NEXT;
    if (is_forward && is_beyond_end(op)) {
        snprintf(op->detail, sizeof op->detail,
                 "position %" PRIu64 " is beyond the end of the log, at %" PRIu64
                 "; the log may have been made anew, or restored. Position 0 reads from its oldest record",
                 op->cursor, log_part_last(&op->head));
        log_fail(op, AREG_ESTALE, op->detail);
        return;
    }
    if (is_forward && op->cursor <= op->head.header.trimmed) {
        if (op->request.position != 0 || op->read.has_delivered) {
            log_fail(op, AREG_ESTALE, "the next record was trimmed; position 0 reads from the oldest one that is kept");
            return;
        }
        op->cursor = op->head.header.trimmed + 1;
    }
    struct log_entry *entry = &op->read.entry;
    const enum log_seek seek = is_forward ? log_seek_forward(op, entry) : log_seek_backward(op, entry);
    if (seek == LOG_SEEK_END)
        log_end(op, AREG_OK, NULL);
    else if (seek == LOG_SEEK_FOUND && entry->is_large)
        log_ask(op, (struct log_step){.kind = LOG_STEP_GET, .key = log_record_key(op, entry->id)}, after_large);
    else if (seek == LOG_SEEK_FOUND)
        deliver_inline(op, entry);
}
