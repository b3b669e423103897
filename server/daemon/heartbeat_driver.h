/*
 * The thread that drives the host's heartbeat (server/replica/heartbeat.h), on connections that carry nothing else. It
 * shares the heartbeat with the other threads, publishes its results in the host, and logs their changes.
 */
#ifndef SERVER_DAEMON_HEARTBEAT_DRIVER_H
#define SERVER_DAEMON_HEARTBEAT_DRIVER_H

#include "server/daemon/allow_driver.h"
#include "server/daemon/task_runner.h"

struct heartbeat_driver;

/**
 * Gives the gate its first allow-list. The arguments must outlive it; a host without a key has no gate. AREG_ENOMEM,
 * AREG_EIO.
 */
enum areg_error heartbeat_driver_create(struct heartbeat_driver **driver, struct host *host, struct gate *gate,
                                        struct work_queue *jobs) MUST_USE;
/** Start the thread. It wakes the task runner, which must outlive it; a damaged host has none. AREG_ENOMEM. */
enum areg_error heartbeat_driver_start(struct heartbeat_driver *driver, struct task_runner *runner) MUST_USE;
/** End the thread, and free. NULL is allowed. */
void heartbeat_driver_destroy(struct heartbeat_driver *driver);

/* Any thread may call the following functions. */

/** The heartbeat is lent until heartbeat_unlock(), which also wakes the thread if it has something to do now. */
struct heartbeat *heartbeat_lock(struct heartbeat_driver *driver);
void heartbeat_unlock(struct heartbeat_driver *driver);

/** fence_admits(); without the lock, as long as the fence admits everything. */
bool heartbeat_driver_admits(struct heartbeat_driver *driver, const struct request *request);
/** Exchange numbers now with the members that are connected, and wait a moment for their replies. */
void heartbeat_driver_flush(struct heartbeat_driver *driver);
/** Use this key pair from now on, and merge the file. Only for a host with a key. */
void heartbeat_driver_reload(struct heartbeat_driver *driver, const struct credentials *credentials);
/** The usual round trip of the recent beats, as recent_usual_us(). */
int64_t heartbeat_driver_round_trip_us(struct heartbeat_driver *driver);
/** Only for a host with a key. */
void heartbeat_driver_allow_status(struct heartbeat_driver *driver, struct allow_status *status);

#endif
