/*
 * The admin of a run with a disaster. It runs `areg-reconfig status`, takes the step that this names, and looks again.
 * The commands are the real ones (commands.h). This file does what is left to a person: it starts and accepts hosts,
 * finds new ones, and writes lost registers anew.
 */
#ifndef SIM_DISASTER_ADMIN_H
#define SIM_DISASTER_ADMIN_H

struct sim;

/** Returns whether the cluster is healthy. Otherwise a check has failed, or only a new cluster can help. */
bool admin_recover(struct sim *sim);
/**
 * A rescue may have died after its proposal, which `status` shows only when a sweep has installed it. Returns whether
 * `status` now shows a pending rescue, and its steps have made the cluster healthy.
 */
bool admin_complete_rescue(struct sim *sim);
/** After the recovery, the hosts that were taken for lost, and still have their disks, return. */
void admin_bring_back(struct sim *sim);

#endif
