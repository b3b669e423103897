/*
 * A host's state as one JSON object, for STATUS requests and for the log.
 */
#ifndef SERVER_DAEMON_STATUS_H
#define SERVER_DAEMON_STATUS_H

#include "server/daemon/keeper.h"
#include "server/daemon/refusals.h"
#include "server/daemon/service.h"

struct security_figures {
    struct keeper_figures keeper;
    struct gate_figures gate;
    struct refusal_figures refusals;
};

/** Everything that a status is made of. Borrowed. */
struct status_sources {
    const struct host *host;
    const char *address;
    const char *fence_why;
    const char *heard; /* JSON members: hosts that it reaches, and how many ms ago each has answered; NULL: not known */
    const char *transfers;           /* of status_print_transfers(); NULL: not known */
    const struct store_stats *store; /* NULL: it is damaged */
    const struct work_figures *queue;
    const struct writer_figures *writer;
    const struct service_figures *service;
    const struct repair_figures *repair;
    const struct net_counters *net;
    const struct security_figures *security; /* NULL: the host has no key */
};

/** Print the host's unfinished transfers as JSON members. False: they do not fit, or cannot be read. */
bool status_print_transfers(struct store_txn *txn, char *to, size_t room_bytes);

/** Returns the length without the final NUL, which is below `room_bytes` (STATUS_BYTES_MAX is always enough). */
size_t status_print(const struct status_sources *sources, char *to, size_t room_bytes);

#endif
