/*
 * The rows of the table in server/daemon/metrics.h as series for Prometheus.
 */
#ifndef SERVER_DAEMON_SERIES_H
#define SERVER_DAEMON_SERIES_H

#include "net/daemon/exposition.h"
#include "server/daemon/metrics.h"

/** The name of a row's family. Returns `name`, which is empty if the row has none. */
const char *series_name(const struct metric *metric, char name[EXPOSITION_NAME_BYTES]);
void series_print(FILE *to, const struct metrics *sample);
/** In place of series_print(), for a host that has no sample: only that it is not ready. */
void series_print_unready(FILE *to);
/** One line for each row of the table: "metric", path, kind, unit, help and series, with tabs between them. */
void series_describe(FILE *to);

#endif
