/*
 * Samples a local trial during its load: the operations completed in each window, and the bytes stored on the hosts. It
 * has its own threads, so that host failures do not delay it. Internal to trial_local.c.
 */
#ifndef LAB_EXPERIMENT_TRIAL_WATCH_H
#define LAB_EXPERIMENT_TRIAL_WATCH_H

#include "lab/experiment/trial.h"

struct trial_watch;

/** The bytes stored on the hosts that answered, and the maximum of the fragments in all samples so far. */
struct trial_store {
    uint64_t bytes;      /* of fragments */
    uint64_t used_bytes; /* on the disks */
    unsigned answer_count;
    uint64_t bytes_max;
};

/** AREG_ENOMEM, AREG_EIO; and what areg_open() returns, with `why`. */
enum areg_error trial_watch_create(struct trial_watch **watch, const char *seeds, char why[WHY_TEXT_BYTES]) MUST_USE;
/** Call this when the loads begin: starts the threads that fill the windows of each load's result. */
enum areg_error trial_watch_begin(struct trial_watch *watch, const struct trial *trial, struct load *const *loads,
                                  struct measurement *results) MUST_USE;
/** Call this when all loads have ended: joins the threads, and puts the remaining operations into the last window. */
void trial_watch_end(struct trial_watch *watch);
/** Sample the storage once, within `wait_ms`. Other modules must not call this while the threads run. */
struct trial_store trial_watch_look(struct trial_watch *watch, uint32_t wait_ms);
/** The index of the newest configuration that clients have used. */
uint64_t trial_watch_configuration(const struct trial_watch *watch);
void trial_watch_destroy(struct trial_watch *watch);

#endif
