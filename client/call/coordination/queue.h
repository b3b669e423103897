/*
 * The rules of a push that the calls on queues share with the commit of a transaction (pushes.c).
 */
#ifndef CLIENT_CALL_COORDINATION_QUEUE_H
#define CLIENT_CALL_COORDINATION_QUEUE_H

#include "client/call/inside.h"
#include "client/log/log.h"

#define QUEUE_FOREIGN_TEXT                                                                                             \
    "the register holds something other than a queue (or it is encrypted), and is unchanged; use another key"

/** The lease that delays a job from now on. */
struct lease queue_delay(const struct machine *machine, uint32_t delay_ms);
/** The static detail of AREG_EFULL if the front has no room for jobs of this stored size; otherwise NULL. */
const char *queue_why_full(const struct stored_queue *queue, size_t more_bytes);

/** Whether a job without a delay goes to a long queue's backlog, if `more_bytes` of jobs are pushed before it. */
bool backlog_gets_job(const struct stored_queue *queue, size_t more_bytes);
/** Count an appended job. The register is padded, so that the job can move to the front on full hosts, too. */
void backlog_count_job(struct stored_backlog *stored, size_t data_bytes);
/** An operation on the backlog of the queue `key`, without records or a position. */
struct log_request backlog_request(struct machine *machine, enum log_op_kind kind, struct slice key);

#endif
