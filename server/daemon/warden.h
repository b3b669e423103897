/*
 * The warden drives the host's fence (server/replica/fence.h). It shares the fence among the threads, and its own
 * thread exchanges commit numbers with the other members, on connections that carry nothing else. It publishes the
 * state in the host (host_fence_state()), and logs its changes.
 */
#ifndef SERVER_DAEMON_WARDEN_H
#define SERVER_DAEMON_WARDEN_H

#include "server/daemon/agent.h"
#include "server/replica/fence.h"

/** The host must outlive it. AREG_ENOMEM, AREG_EIO, and errors of the store. */
enum areg_error warden_create(struct warden **warden, struct host *host, const struct fence_options *options,
                              struct store_txn *txn) MUST_USE;
/** Call it after warden_stop(). NULL is allowed. */
void warden_destroy(struct warden *warden);

/** Start the thread. It wakes the writer and the agent, which must outlive it. AREG_ENOMEM. */
enum areg_error warden_start(struct warden *warden, struct work_queue *jobs, struct agent *agent) MUST_USE;
/** Exchange numbers now with the members that are connected, and wait a moment for their replies. */
void warden_tell(struct warden *warden);
/** The same, but only if the host has made commits that it has not told. */
void warden_tell_rest(struct warden *warden);
/** End the thread. NULL is allowed, and so is a warden that was not started. */
void warden_stop(struct warden *warden);

/* Any thread may call the following functions. They are those of the fence. */

bool warden_admits(struct warden *warden, const struct request *request);
bool warden_lacks_quorum(struct warden *warden);
void warden_print_why(struct warden *warden, char why[FENCE_WHY_BYTES]);
/** `reply->hello.numbers` is counted; without memory it returns false, and the reply must not be sent. */
bool warden_answer(struct warden *warden, enum role role, const struct request *request, struct reply *reply) MUST_USE;

void warden_note_write(struct warden *warden, const struct request *request, struct reply *reply);
enum areg_error warden_record(struct warden *warden, struct store_txn *txn, bool has_room) MUST_USE;
void warden_settle(struct warden *warden, bool is_committed);

#endif
