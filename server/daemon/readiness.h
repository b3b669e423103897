/*
 * Whether a host can serve, for /readyz, its status and systemd. It judges only this host: one that is full, that is no
 * member, or whose peers have failed since its start is ready.
 */
#ifndef SERVER_DAEMON_READINESS_H
#define SERVER_DAEMON_READINESS_H

#include "server/daemon/host.h"

/** Any thread: why the host cannot serve, as a static line that begins with a word and a colon; NULL: it can. */
const char *readiness_problem(struct host *host);
/** The same, but only for a disk that hangs. That is the one problem which a restart may end. */
const char *readiness_stall(const struct host *host);
/** Any thread: whether the other members have yet to accept this data directory in a configuration that is in use. */
bool readiness_is_unregistered(struct host *host);
/** Any thread: whether other members know the host with another data directory, and it has not been rebuilt yet. */
bool readiness_has_lost_data(struct host *host);

#endif
