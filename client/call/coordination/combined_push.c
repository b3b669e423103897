/*
 * A push as a follower of a combined write (client/call/combine.h).
 */
#include "client/call/coordination/queue.h"

/* The backlog's head with one more job. No owner: the push needs its own turn. */
static struct slice head_with_job(struct machine *machine, struct slice head, uint64_t id)
{
    const struct areg_record record = {
        .tags = &id, .tag_count = 1, .data = machine->data.at, .data_bytes = machine->data.bytes};
    struct log_request request = backlog_request(machine, LOG_APPEND, machine->key);
    request.records = &record;
    request.record_count = 1;
    struct log_op *op = log_op_create(&request);
    /* A leader with a delay has not changed the head, so a full one may be sealed already. */
    struct log_joint joint = {.head = head, .may_overfill = false};
    const struct slice next = op ? log_op_join(op, &joint) : (struct slice){0};
    log_op_destroy(op);
    return next;
}

static void add_to_backlog(struct edit *edit, struct stored_queue *queue)
{
    struct machine *machine = edit->machine;
    queue->last_token = edit_next_token(edit, queue->last_token);
    machine->result.id = partitions_show_id(machine, queue->last_token);
    queue->backlog.head = head_with_job(machine, queue->backlog.head, queue->last_token);
    backlog_count_job(&queue->backlog, machine->data.bytes);
    struct bytes_writer writer;
    if (queue->backlog.head.owner &&
        edit_write(edit, stored_queue_header_bytes(queue) + queue->jobs.bytes, &writer) == AREG_OK)
        stored_queue_put(&writer, queue);
    slice_unref(&queue->backlog.head);
}

void combine_push(struct edit *edit)
{
    const struct machine *machine = edit->machine;
    struct stored_queue queue;
    if (!stored_queue_decode(edit->value, &queue))
        return;
    if (backlog_gets_push(machine, &queue))
        add_to_backlog(edit, &queue);
    else
        combine_edit(edit);
}
