/*
 * The driver for a simulated host's watchers (server/replica/watchers.h). Most hosts have small rings and pages, so
 * that cursors are overrun and writes land in the middle of listings.
 */
#ifndef SIM_SUBJECTS_WATCH_HOSTS_H
#define SIM_SUBJECTS_WATCH_HOSTS_H

#include "server/replica/watchers.h"

struct sim_caller;
struct sim;

void watch_hosts_start(struct sim *sim, uint32_t host_index);
void watch_hosts_take(struct sim *sim, const struct sim_caller *from, const struct request *request);
/** Send the replies that are due. Returns when the next one is, by the host's clock. */
uint64_t watch_hosts_answer(struct sim *sim, uint32_t host_index);

#endif
