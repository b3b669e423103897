/*
 * The agent thread: the host as a client of other hosts. It drives the worker (server/tasks/worker.h), which moves
 * registers with the ordinary client library, and passes the worker's progress to the writer like any other request.
 * The worker also serves SETTLE (errands.h). The thread drives the mender, too (repairs.h).
 */
#ifndef SERVER_DAEMON_AGENT_H
#define SERVER_DAEMON_AGENT_H

#include "server/daemon/errands.h"
#include "server/daemon/host.h"
#include "server/daemon/repairs.h"
#include "server/daemon/work.h"

struct agent;

/** Start the thread; the arguments must outlive it. `address` is this host's own. AREG_ENOMEM, AREG_EIO. */
enum areg_error agent_start(struct agent **agent, struct host *host, struct work_queue *jobs, struct errands *errands,
                            const char *address) MUST_USE;
/** Any thread: there may be something new to do. */
void agent_wake(struct agent *agent);
/** Any thread: there is a new errand. Cheaper than agent_wake(), after which the agent reads the store. */
void agent_nudge(struct agent *agent);
/**
 * Any thread: print the JSON members "s1@tcp://...":12,...: the hosts that this one reaches, with the milliseconds
 * since each last answered a HELLO. Also triggers a new HELLO to each. False: the text does not fit.
 */
bool agent_print_heard(struct agent *agent, char *to, size_t room_bytes);
/** Lent until agent_stop(). */
struct repairs *agent_repairs(struct agent *agent);
/** End the thread, and free; NULL is allowed. */
void agent_stop(struct agent *agent);

#endif
