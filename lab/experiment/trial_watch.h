/*
 * Samples a real trial during its load: the operations completed in each window, and the bytes stored on the hosts. It
 * has its own threads, so that host failures do not delay it. Internal to trial_local.c.
 */
#ifndef LAB_EXPERIMENT_TRIAL_WATCH_H
#define LAB_EXPERIMENT_TRIAL_WATCH_H

#include "lab/remote/fleet.h"

struct trial_watch;

/** The bytes stored on the hosts that answered, and the maximum of the fragments in all samples so far. */
struct trial_store {
    uint64_t bytes;      /* of fragments */
    uint64_t used_bytes; /* on the disks */
    unsigned answer_count;
    uint64_t bytes_max;
};

/** AREG_ENOMEM, AREG_EIO; and what areg_open() returns, with `why`. The storage of a running cluster is not sampled. */
enum areg_error trial_watch_create(struct trial_watch **watch, struct fleet *fleet, char why[WHY_TEXT_BYTES]) MUST_USE;
/** The length of a trial's windows. */
uint64_t trial_watch_window_ns(const struct trial *trial);
/** Call this when the loads have begun: starts the threads that fill the windows and the time of each load's result. */
enum areg_error trial_watch_begin(struct trial_watch *watch, const struct trial *trial,
                                  struct measurement *results) MUST_USE;
/** Readable when all loads have ended. */
int trial_watch_fd(const struct trial_watch *watch);
/** Call this then: joins the threads. */
void trial_watch_end(struct trial_watch *watch);
/** After that: the mean over time of the stored fragments; NAN: unknown. */
double trial_watch_mean_bytes(const struct trial_watch *watch);
/** Sample the storage once, within `wait_ms`. Other modules must not call this while the threads run. */
struct trial_store trial_watch_look(struct trial_watch *watch, uint32_t wait_ms);
/** Likewise, delete the replaced objects, which hosts would keep for an hour. What remains shows as storage. */
void trial_watch_collect(struct trial_watch *watch);
/** The index of the newest configuration that clients have used. */
uint64_t trial_watch_configuration(const struct trial_watch *watch);
/** Call fleet_stop() first if the loads have not ended. */
void trial_watch_destroy(struct trial_watch *watch);

#endif
