/*
 * Runs the host's background tasks (server/tasks/tasks.h), with one thread for each lane. The tasks reach other hosts
 * with the ordinary client library, and their notes go to the writer like any other request.
 */
#ifndef SERVER_DAEMON_TASK_RUNNER_H
#define SERVER_DAEMON_TASK_RUNNER_H

#include "net/server/tcp_server.h"
#include "server/daemon/host.h"
#include "server/daemon/work.h"
#include "server/tasks/tasks.h"

struct task_runner;

/** All of these must outlive the runner. */
struct task_runner_options {
    struct host *host;
    struct work_queue *jobs;     /* the writer's */
    struct work_queue *requests; /* for tasks; call task_runner_nudge() after adding one */
    struct done_queue *done;     /* gets each of these back, by the end of task_runner_stop() */
    struct tcp_server *server;   /* is woken then */
};

/** Start the threads. AREG_ENOMEM, AREG_EIO. */
enum areg_error task_runner_start(struct task_runner **runner, const struct task_runner_options *options) MUST_USE;
/** Any thread: the configurations, the settings or the fence have changed, so the tasks load again. */
void task_runner_wake(struct task_runner *runner);
/** Any thread: there is a new request or suspect. */
void task_runner_nudge(struct task_runner *runner);
/** Any thread: tasks_ask(). Every later status shows it. */
void task_runner_ask(struct task_runner *runner, enum task_id id);
/** Any thread. */
void task_runner_status(struct task_runner *runner, struct task_status *status);
/** End the threads, and free; NULL is allowed. */
void task_runner_stop(struct task_runner *runner);

#endif
