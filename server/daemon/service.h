/*
 * The network thread: receives packets, answers read-only requests at once from the last committed snapshot, and passes
 * the rest to the writer. It never waits for a disk flush. While it sleeps, the writer may borrow the socket and the
 * peers, to send its own replies.
 */
#ifndef SERVER_DAEMON_SERVICE_H
#define SERVER_DAEMON_SERVICE_H

#include "server/daemon/credentials.h"
#include "server/daemon/host.h"
#include "server/daemon/status.h"
#include "server/daemon/work.h"
#include "server/daemon/writer.h"

struct service;

/** Bind to `address` and start the threads; `host` is lent until service_stop(). On an error `why` is a sentence. */
enum areg_error service_start(struct service **service, struct host *host, const char *address,
                              char why[NET_WHY_BYTES]) MUST_USE;
/** Where it listens, with the number of the port; lent for the life of the service. */
const char *service_address(const struct service *service);
/** For a host with a key: serve one more address. Errors are those of listener_open(), and AREG_ENOMEM. */
enum areg_error service_add_address(struct service *service, const char *address, char why[NET_WHY_BYTES]) MUST_USE;
/** fence_lacks_quorum(), for a host that has a store. */
bool service_lacks_quorum(struct service *service);
/** Accept nothing more, finish what was accepted, send the replies, end the threads, and free. */
void service_stop(struct service *service);

/**
 * Any thread, after host_reload(): wake the threads that depend on settings. With `credentials`, for a host with a key:
 * use this key pair from now on, and merge the file into the allow-list.
 */
void service_reload(struct service *service, const struct credentials *credentials);
/** Any thread: log the status, soon. */
void service_dump(struct service *service);
/**
 * For one other thread: let the network thread take a sample, which the caller frees; NULL if out of memory. False: it
 * has not answered within `patience_ns`. Until it does, further calls return false at once.
 */
bool service_sample(struct service *service, uint64_t patience_ns, struct status_sample **sample);

#endif
