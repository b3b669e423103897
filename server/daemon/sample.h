/* The parts of a sample that only aregd has: its settings, its keys, its readiness and its clocks. */
#ifndef SERVER_DAEMON_SAMPLE_H
#define SERVER_DAEMON_SAMPLE_H

#include "server/daemon/status.h"

/** Complete a sample whose first part is gathered. A damaged host has no `txn`. */
void sample_complete(struct status_sample *sample, struct host *host, struct store_txn *txn);

#endif
