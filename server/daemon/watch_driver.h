/*
 * Connects the host's watchers (server/replica/watchers.h) with its peers and its store. Used only by the network
 * thread, or by the writer while it has borrowed the server.
 *
 * A held request is no work of its link, so pings do not wait for it. That of a forgotten peer ends with its hold.
 */
#ifndef SERVER_DAEMON_WATCH_DRIVER_H
#define SERVER_DAEMON_WATCH_DRIVER_H

#include "server/daemon/heartbeat_driver.h"
#include "server/daemon/peers.h"
#include "server/replica/watchers.h"

/** It must not move. All zero, it does nothing, as in a damaged host. */
struct watch_driver {
    struct host *host;
    struct peers *peers;
    struct heartbeat_driver *heartbeat;
    struct watchers *watchers;
    uint64_t retry_ns; /* after the store has refused a transaction */
};

/** Set the first three fields before. False if out of memory. */
bool watch_driver_init(struct watch_driver *driver) MUST_USE;
/** Call it before peers_destroy(). */
void watch_driver_fini(struct watch_driver *driver);

/** False: answer BUSY. */
bool watch_driver_take(struct watch_driver *driver, struct peer *from, const struct request *request) MUST_USE;
/** Post a bounded number of the replies that are due. The caller has no transaction open. */
void watch_driver_answer(struct watch_driver *driver, uint64_t now_ns, enum index_state index);
/** The shorter of `wait_ms` (-1: for ever) and the time until replies are due. */
int watch_driver_wait_ms(const struct watch_driver *driver, int wait_ms);
struct watch_figures watch_driver_figures(const struct watch_driver *driver);

#endif
