/*
 * SETTLE requests on their way from the network thread to the tasks, and their replies on the way back.
 */
#ifndef SERVER_DAEMON_ERRANDS_H
#define SERVER_DAEMON_ERRANDS_H

#include "server/daemon/peers.h"
#include "server/tasks/tasks.h"

struct errands;

/** The server is woken when there are replies. NULL if out of memory. */
struct errands *errands_create(struct tcp_server *server);
/** Call it after errands_abandon() and task_runner_stop(). NULL is allowed. */
void errands_destroy(struct errands *errands);

/* ---------------------------------------------------------------- the network thread */

/** Copy a request of the last packet; the caller then wakes the task runner. False: too many wait, or there is no
 * memory. */
bool errands_add(struct errands *errands, struct peer *from, const struct request *request) MUST_USE;
/** Post the replies that are ready. A value for which the peer has no room becomes BUSY. */
void errands_post(struct errands *errands, struct peers *peers, uint64_t now_ns);
/** The host stops: release the peers without a reply. Add and post no more. */
void errands_abandon(struct errands *errands);

/* ---------------------------------------------------------------- the task runner */

/** Give the new requests to the tasks. */
void errands_begin(struct errands *errands, struct tasks *tasks, uint64_t now_ns);
/** Copy the reply of a TASK_EFFECT_REPLY, whose token is `index`. */
void errands_end(struct errands *errands, uint64_t index, const struct reply *reply);

#endif
