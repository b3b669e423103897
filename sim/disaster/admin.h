/*
 * The admin of a run with a disaster. Like a reader of `areg-reconfig status`, it looks only at what the hosts within
 * its reach report, asks reconfig/plan/remedy.h for the next step, takes that step, and looks again.
 */
#ifndef SIM_DISASTER_ADMIN_H
#define SIM_DISASTER_ADMIN_H

#include <stdbool.h>

struct sim;

/** Returns whether the cluster is healthy. Otherwise a check has failed, or only a new cluster can help. */
bool admin_recover(struct sim *sim);
/** Afterwards, the hosts that were taken for lost, and still have their disks, return. */
void admin_bring_back(struct sim *sim);

#endif
