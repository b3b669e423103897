/*
 * The runner of a host's background tasks (task.h). It is pure, so aregd and the simulator drive the same code.
 *
 * Each lane belongs to one thread at a time. For each lane, the driver
 *   - calls tasks_load() at the start, and when the input has changed or the writer may have dropped a note;
 *   - after every event, and at tasks_wake_ns(), calls tasks_read(), tasks_step() and tasks_deliver();
 *   - gives the outcomes of the engine to tasks_done().
 */
#ifndef SERVER_TASKS_TASKS_H
#define SERVER_TASKS_TASKS_H

#include "server/tasks/task.h"

struct tasks;

/** NULL if out of memory. */
struct tasks *tasks_create(const struct task_host *host);
/** No outcome may follow. NULL is allowed. */
void tasks_destroy(struct tasks *tasks);

/** `txn` reads. After an error of the store or AREG_ENOMEM, `*failed` names a task; call it again later. */
enum areg_error tasks_load(struct tasks *tasks, enum task_lane lane, const struct task_input *input,
                           struct store_txn *txn, const char **failed) MUST_USE;
/** Before tasks_load(): the task never runs. So the simulator shows that the others do not rely on it. */
void tasks_leave_out(struct tasks *tasks, enum task_id id);
enum task_lane tasks_lane_of(enum task_id id);
/** Let a task do its work now, without waiting for its schedule. */
void tasks_ask(struct tasks *tasks, enum task_id id);
/**
 * The main lane: copy a request that a task serves, such as SETTLE. After AREG_OK, exactly one TASK_EFFECT_REPLY has
 * this `token`, within TASK_REQUEST_NS. After AREG_EBUSY or AREG_ENOMEM, the driver replies REPLY_BUSY.
 */
enum areg_error tasks_request(struct tasks *tasks, uint64_t now_ns, uint64_t token,
                              const struct request *request) MUST_USE;
/** The main lane: an operation has ended. `done` stays the caller's. */
void tasks_done(uint64_t now_ns, const struct client_done *done);

/** Take the steps in the store that are due. This may wait for the disk. */
void tasks_read(struct tasks *tasks, const struct task_turn *turn);
/** The main lane: submit the operations that are due. */
void tasks_step(struct tasks *tasks, const struct task_turn *turn, struct client *client);
/**
 * Lend each waiting effect to `take`, which returns false if it has no room. That effect's task then pauses, until a
 * later call has delivered its effects. Returns whether all were taken.
 */
bool tasks_deliver(struct tasks *tasks, enum task_lane lane, bool (*take)(const struct task_effect *effect, void *arg),
                   void *arg);
/** UINT64_MAX: not before another event. */
uint64_t tasks_wake_ns(const struct tasks *tasks, const struct task_turn *turn);
/** Fill in the lane's parts of the status. */
void tasks_status(const struct tasks *tasks, enum task_lane lane, struct task_status *status);

#endif
