/*
 * What the files on queues share: mainly the rules of a push, which the commit of a transaction also follows.
 */
#ifndef CLIENT_CALL_COORDINATION_QUEUE_H
#define CLIENT_CALL_COORDINATION_QUEUE_H

#include "client/call/inside.h"
#include "client/log/log.h"

#define QUEUE_FOREIGN_TEXT                                                                                             \
    "the register holds something other than a queue (or it is encrypted), and is unchanged; use another key"
#define QUEUE_DELETING_TEXT                                                                                            \
    "the queue is being deleted, so the call had no effect. If that delete was interrupted, repeat it with: areg "     \
    "queue del QUEUE"
#define QUEUE_EMPTY_TEXT "no job is waiting in the queue"
#define QUEUE_NO_JOB_TEXT "the queue has no job with this id"

/** The lease that delays a job from now on. */
struct lease queue_delay(const struct machine *machine, uint32_t delay_ms);
/** The static detail of AREG_EFULL if the front has no room for jobs of this stored size; otherwise NULL. */
const char *queue_why_full(const struct stored_queue *queue, size_t more_bytes);
/** Whether the call's push leaves a long queue. */
bool queue_becomes_long(const struct machine *machine, const struct stored_queue *queue);
/** Add the jobs to the counts in the call's result. */
void queue_count_jobs(struct machine *machine, const struct stored_queue *queue);
/** Remove the last batch of a listing from the call's result. */
void queue_drop_jobs(struct machine *machine);

/** The id of a job of the call's register, as the application gets it. */
uint64_t partitions_show_id(const struct machine *machine, uint64_t stored_id);
/** If the request's token names a partition, give the call that key, and the token as it is stored there. */
enum areg_error partitions_follow_token(struct machine *machine) MUST_USE;
/** An update has read its register. True: the call needs a root or a partition, and has its next step. */
bool partitions_take_over(struct machine *machine, const struct machine_outcome *outcome);
void partitions_fini(struct machine *machine);

/** Whether a job without a delay goes to a long queue's backlog, if `more_bytes` of jobs are pushed before it. */
bool backlog_gets_job(const struct stored_queue *queue, size_t more_bytes);
/** The same for the job of the call, which is a push. */
bool backlog_gets_push(const struct machine *machine, const struct stored_queue *queue);
/** Count an appended job. The register is padded, so that the job can move to the front on full hosts, too. */
void backlog_count_job(struct stored_backlog *stored, size_t data_bytes);
/** An operation on the backlog of the queue `key`, without records or a position. */
struct log_request backlog_request(struct machine *machine, enum log_op_kind kind, struct slice key);

#endif
