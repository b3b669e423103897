/*
 * An audit runs the real `status`, and compares the tolerance that it reports with the disks
 * (docs/internals/simulator.md, "The reported tolerance").
 *
 * The world goes on while `status` runs. So the audit covers the values that were acknowledged when the command began,
 * and counts the fragments that a host had then, or at any of its reports. Likewise, a hung disk or deleted files
 * count against a host only if they were there during the whole command.
 */
#ifndef SIM_DISASTER_AUDIT_H
#define SIM_DISASTER_AUDIT_H

#include "core/cluster/map.h"

struct sim;

struct audit_result {
    int tolerance;         /* the least that `status` reports for any shard; -1 also if the command has failed */
    struct host_set hosts; /* the members of all shards that it has seen up */
};

/** The last reconfigurer runs the command. */
struct audit_result audit_run(struct sim *sim);
/** The key of an acknowledged value that the disks would lack without these hosts; `at` is NULL if there is none. */
struct slice audit_find_lost_value(struct sim *sim, const struct host_set *gone);
/** The host reports its status now. */
void audit_note_report(struct sim *sim, uint32_t host_index);

#endif
