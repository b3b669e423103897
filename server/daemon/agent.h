/*
 * Runs the host's background tasks (server/tasks/tasks.h), with one thread for each lane. The tasks reach other hosts
 * with the ordinary client library, and their notes go to the writer like any other request.
 */
#ifndef SERVER_DAEMON_AGENT_H
#define SERVER_DAEMON_AGENT_H

#include "server/daemon/errands.h"
#include "server/daemon/host.h"
#include "server/daemon/work.h"
#include "server/tasks/tasks.h"

struct agent;

/** Start the threads; the arguments must outlive them. `address` is this host's own. AREG_ENOMEM, AREG_EIO. */
enum areg_error agent_start(struct agent **agent, struct host *host, struct work_queue *jobs, struct errands *errands,
                            const char *address) MUST_USE;
/** Any thread: the configurations, the settings or the fence have changed, so the tasks load again. */
void agent_wake(struct agent *agent);
/** Any thread: there is a new errand or suspect. */
void agent_nudge(struct agent *agent);
/** Any thread: tasks_ask(). Every later status shows it. */
void agent_ask(struct agent *agent, enum task_id id);
/** Any thread. */
void agent_status(struct agent *agent, struct task_status *status);
/** End the threads, and free; NULL is allowed. */
void agent_stop(struct agent *agent);

#endif
