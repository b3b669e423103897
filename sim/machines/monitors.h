/*
 * The health monitor of each host, which runs the automatic rebuild. Its rounds are those of
 * server/daemon/health_monitor.c. It is a procedure in a fiber, on a second agent of its host: it has the host's clock,
 * pauses and partitions, and dies with the host.
 */
#ifndef SIM_MACHINES_MONITORS_H
#define SIM_MACHINES_MONITORS_H

#include <stdint.h>

struct sim;

/** Whether the process is a monitor, and not the agent of its host's tasks. */
bool monitor_is(const struct sim *sim, uint32_t client_index);
/** Start one on each host that is up, and later with each host. */
void monitors_begin(struct sim *sim);
/** Stop all for good. */
void monitors_end(struct sim *sim);

/* These three do nothing unless the monitors have begun. */

void monitor_start(struct sim *sim, uint32_t host_index);
void monitor_stop(struct sim *sim, uint32_t host_index);
/** After each event: run the monitors whose waits are over. */
void monitors_step(struct sim *sim);

#endif
