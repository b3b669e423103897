/*
 * The first start of a member. It serves only after other members have recorded it, and they need its record, too. So
 * it is ready when all of them serve: any host may be stopped then. If one is down, it is ready at once, because that
 * member may be started only afterwards.
 */
#ifndef SERVER_DAEMON_FIRST_START_H
#define SERVER_DAEMON_FIRST_START_H

#include "server/daemon/host.h"

struct first_start;

/** Call it before the host serves. NULL: the host need not register, or there is no memory. */
struct first_start *first_start_create(struct host *host);
/** NULL is allowed. */
void first_start_destroy(struct first_start *start);

/** Ask the members, for up to half a second. True: they serve, or waiting would not help. */
bool first_start_is_over(struct first_start *start);

#endif
