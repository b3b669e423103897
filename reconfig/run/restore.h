/*
 * `restore`: gives a new cluster the set-up of an export. The command imports the data between these steps:
 *
 *     restore_plan() --> restore_pools() --> import --> restore_finish()
 *
 * Keys are admitted last, so that applications find their data whole. Each step can be repeated.
 */
#ifndef RECONFIG_RUN_RESTORE_H
#define RECONFIG_RUN_RESTORE_H

#include "client/backup/setup.h"
#include "reconfig/run/admin.h"

enum pool_step {
    POOL_STEP_NONE, /* the cluster has it as it was */
    POOL_STEP_CREATE,
    POOL_STEP_CHANGE, /* the cluster has it with another code or kind */
    POOL_STEP_MERGE,  /* it was in the cluster file, and this one lacks it: its keys go by their prefixes */
};

struct restored_pool {
    const struct pool *former; /* in the set-up */
    struct pool wanted;
    enum pool_step step;
};

enum key_step {
    KEY_STEP_NONE,     /* the cluster has the same record */
    KEY_STEP_STORE,    /* admit it, or keep it removed */
    KEY_STEP_IN_USE,   /* it stays as it is, because this command or a running host uses it */
    KEY_STEP_REMOVED,  /* it stays removed, because this cluster has removed it */
    KEY_STEP_REPLACED, /* it is left out, because a host of that name runs with another key */
};

/** The caller sets the first three fields, and zeroes the rest. */
struct restore {
    struct admin *admin;
    const struct cluster_setup *setup;
    struct code small_code; /* for pools whose own code needs more hosts; n is 0: choose one */

    unsigned host_count;
    bool has_data;  /* the cluster is not empty */
    bool is_secure; /* it has an allow-list */
    struct restored_pool pools[POOL_COUNT_MAX];
    enum key_step *key_steps; /* for each record of the set-up's list */
};

enum exit_code restore_plan(struct restore *restore) MUST_USE;
enum exit_code restore_pools(struct restore *restore) MUST_USE;
/** Compact the transactional pools, so that tokens keep rising. Then store the allow-list and the settings. */
enum exit_code restore_finish(struct restore *restore) MUST_USE;
void restore_fini(struct restore *restore);

#endif
