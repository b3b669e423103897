/*
 * What `--metrics` serves: /metrics, /healthz and /readyz. It lives longer than the host, so it also answers while the
 * host starts and stops. All functions are for the main thread, and allow NULL for a host without the setting.
 */
#ifndef SERVER_DAEMON_EXPORTER_H
#define SERVER_DAEMON_EXPORTER_H

#include "server/daemon/health_monitor.h"
#include "server/daemon/service.h"

struct exporter;

/** Errors as for http_server_open(). */
enum areg_error exporter_open(struct exporter **exporter, const char *address, char why[NET_WHY_BYTES]) MUST_USE;
void exporter_close(struct exporter *exporter);
/** HOST:PORT, lent for the life of the exporter; NULL without one. */
const char *exporter_address(const struct exporter *exporter);

/** Report on this host, its service and its cluster. The arguments are lent until exporter_detach(). */
void exporter_attach(struct exporter *exporter, struct host *host, struct service *service,
                     struct health_monitor *monitor);
/** There is no service now; `phase` is the static line with which /readyz explains that. */
void exporter_detach(struct exporter *exporter, const char *phase);

#endif
