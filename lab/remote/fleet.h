/*
 * All sites of a trial. Without a testbed there is one, in this process. With one, each machine for hosts and each
 * machine for clients is a site behind an agent. Hosts and clients are dealt to their machines in turn.
 *
 * A lost machine ends all waits like an interrupt, with AREG_ECANCELED; fleet_explain() tells the two apart. Other
 * errors come with a message in `why`.
 */
#ifndef LAB_REMOTE_FLEET_H
#define LAB_REMOTE_FLEET_H

#include "lab/remote/site.h"

struct fleet;

/**
 * Reach the machines, and start the cluster unless it is running already. Call fleet_destroy() in any case.
 *
 * @trials  One for each group; borrowed, like `why`.
 * Returns  AREG_EBUSY if a port has been taken meanwhile: another fleet may succeed.
 */
enum areg_error fleet_create(struct fleet **created, const struct trial *trials, int interrupt_fd,
                             char why[WHY_TEXT_BYTES]) MUST_USE;
/** Readable after an interrupt, the loss of a machine, or fleet_stop(). */
int fleet_stop_fd(const struct fleet *fleet);
void fleet_stop(struct fleet *fleet);
/** The description and the keys of the started cluster, without its processes; NULL for a running one. */
const struct local_cluster *fleet_cluster(const struct fleet *fleet);
/** Kill, start, pause or resume the host at this position. */
enum areg_error fleet_act(struct fleet *fleet, enum study_event_kind action, unsigned host) MUST_USE;

/** Create the loads, and wait until every key has been written once. */
enum areg_error fleet_fill(struct fleet *fleet) MUST_USE;
enum areg_error fleet_begin(struct fleet *fleet, uint64_t window_ns) MUST_USE;

/** What all machines have measured in the same window since they began. */
struct fleet_window {
    struct load_window groups[TRIAL_GROUP_MAX];
    uint64_t ended_ns[TRIAL_GROUP_MAX]; /* with `is_last`: how long each load ran */
    bool is_last;
};
/** Wait for the next window; false when fleet_stop_fd() is readable. It may run beside fleet_act(), on another thread.
 */
bool fleet_await_window(struct fleet *fleet, struct fleet_window *window) MUST_USE;
/** After the last window: close the loads, add up their counters, and collect their histories. */
enum areg_error fleet_sum(struct fleet *fleet, struct site_sums *sums) MUST_USE;

/** The error with which the trial ends: that of a lost machine, or else `error`. `fleet` may be NULL. */
enum areg_error fleet_explain(const struct fleet *fleet, enum areg_error error) MUST_USE;
/** End all processes, and wait until the agents have cleaned up. NULL is allowed. */
void fleet_destroy(struct fleet *fleet);

#endif
