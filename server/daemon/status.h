/*
 * A host's metrics as one JSON object, for STATUS requests and for the log.
 */
#ifndef SERVER_DAEMON_STATUS_H
#define SERVER_DAEMON_STATUS_H

#include "server/daemon/metrics.h"

/** Text under construction. STATUS_BYTES_MAX is enough for every status, and so for the texts of its sample. */
struct status_text {
    size_t begin_bytes; /* of the text that is being added */
    size_t used_bytes;
    char at[STATUS_BYTES_MAX];
};

/** A sample with its texts. Some texts are borrowed from the host and its service. */
struct status_sample {
    struct metrics metrics;
    struct status_text texts;
};

/** Derive the rest of a sample whose first part is gathered. A damaged host has no `txn`. */
void status_complete(struct status_sample *sample, struct host *host, struct store_txn *txn);
/** The status as a counted slice; empty without memory. */
struct slice status_print(const struct metrics *sample);
/** One line for each row of the table: "metric", path, kind, unit, help and series, with tabs between them. */
void status_describe(FILE *to);

#endif
