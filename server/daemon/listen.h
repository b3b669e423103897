/* Where a host listens without the setting `listen`. */
#ifndef SERVER_DAEMON_LISTEN_H
#define SERVER_DAEMON_LISTEN_H

#include "server/daemon/service.h"

/**
 * service_start() at the host's address in the setting `moved`; else at the one in its latest configuration, if this
 * machine has that address; else at the one in the cluster file.
 */
enum areg_error listen_by_default(struct service **service, struct host *host, char why[NET_WHY_BYTES]) MUST_USE;

#endif
