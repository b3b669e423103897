/*
 * Runs the host's background tasks (server/tasks/tasks.h), with one thread for each lane. The tasks reach other hosts
 * with the ordinary client library, and their notes go to the writer like any other request.
 */
#ifndef SERVER_DAEMON_TASK_RUNNER_H
#define SERVER_DAEMON_TASK_RUNNER_H

#include "server/daemon/errands.h"
#include "server/daemon/host.h"
#include "server/daemon/work.h"
#include "server/tasks/tasks.h"

struct task_runner;

/** Start the threads; the arguments must outlive them. `address` is this host's own. AREG_ENOMEM, AREG_EIO. */
enum areg_error task_runner_start(struct task_runner **runner, struct host *host, struct work_queue *jobs,
                                  struct errands *errands, const char *address) MUST_USE;
/** Any thread: the configurations, the settings or the fence have changed, so the tasks load again. */
void task_runner_wake(struct task_runner *runner);
/** Any thread: there is a new errand or suspect. */
void task_runner_nudge(struct task_runner *runner);
/** Any thread: tasks_ask(). Every later status shows it. */
void task_runner_ask(struct task_runner *runner, enum task_id id);
/** Any thread. */
void task_runner_status(struct task_runner *runner, struct task_status *status);
/** End the threads, and free; NULL is allowed. */
void task_runner_stop(struct task_runner *runner);

#endif
