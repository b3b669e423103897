/*
 * Judges the health of the cluster every few seconds, as `areg-reconfig status` does: for the page of metrics, and for
 * the automatic rebuild (reconfig/health/rebuild.h). Without both, it only sleeps. The judgement waits for hosts that
 * are down, so it has a thread of its own. It shares the task runner's connections. Only a few hosts judge; the others
 * take their place when they fail.
 */
#ifndef SERVER_DAEMON_HEALTH_MONITOR_H
#define SERVER_DAEMON_HEALTH_MONITOR_H

#include "server/daemon/host.h"

#include <stdio.h>

struct health_monitor;

/** `address` is where the host listens. Both are lent until health_monitor_stop(). AREG_ENOMEM, AREG_EIO. */
enum areg_error health_monitor_start(struct health_monitor **monitor, struct host *host, const char *address) MUST_USE;
/** Interrupts a running judgement. `monitor` may be NULL. */
void health_monitor_stop(struct health_monitor *monitor);
/** Any thread: print the series `areg_cluster_*` of the last judgement; nothing if there is none. */
void health_monitor_print(struct health_monitor *monitor, FILE *to);

#endif
