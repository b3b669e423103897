/* Where a host listens, and how it waits for its own name. */
#ifndef SERVER_DAEMON_LISTEN_H
#define SERVER_DAEMON_LISTEN_H

#include "server/daemon/service.h"

/**
 * service_start() at the setting `listen`; else at the host's address in the setting `moved`; else at the one in its
 * latest configuration, if this machine has that address; else at the one in the cluster file.
 *
 * A name is looked up again and again, until it resolves to an address of this machine: a container often starts before
 * its name is published. AREG_ECANCELED: SIGTERM or SIGINT, which the caller has blocked, is pending.
 *
 * A host of a closed cluster listens on every address of the name, and on all addresses of the machine if the name
 * leads to loopback. Any other host would let in more strangers that way, so it only warns.
 */
enum areg_error listen_and_serve(struct service **service, struct host *host, char why[NET_WHY_BYTES]) MUST_USE;

#endif
