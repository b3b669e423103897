/*
 * A host's metrics as one JSON object, for STATUS requests and for the log.
 */
#ifndef SERVER_DAEMON_STATUS_H
#define SERVER_DAEMON_STATUS_H

#include "server/daemon/metrics.h"

/**
 * The status as a counted slice; empty without memory. `gathered` has the first part of a sample. A damaged host has no
 * `txn`.
 */
struct slice status_print(struct host *host, struct store_txn *txn, const struct metrics *gathered);
/** One line for each row of the table: "metric", path, kind, unit and help, with tabs between them. */
void status_describe(FILE *to);

#endif
