/*
 * `restore`: gives a new cluster the set-up of an export. The command imports the data between these steps:
 *
 *     restore_plan() --> restore_begin() --> import --> restore_finish()
 *
 * The restore is *open* from before its first pool until its keys are admitted. Removed keys are refused before the
 * data comes, and the others are admitted after it, so that applications find it whole. Each step can be repeated.
 */
#ifndef RECONFIG_RUN_RECOVERY_RESTORE_H
#define RECONFIG_RUN_RECOVERY_RESTORE_H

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
    KEY_STEP_OVERRIDE, /* before the import: remove it, or give it the grant that it had */
    KEY_STEP_ADMIT,    /* after the import */
    KEY_STEP_OWN,      /* override it at the very end, because this command uses it */
    KEY_STEP_IN_USE,   /* a running host uses it, so the restore is refused */
    KEY_STEP_REMOVED,  /* it stays removed, because this cluster has removed it */
    KEY_STEP_REPLACED, /* it is left out, because a host of that name runs with another key */
};

/** The caller sets the first four fields, and zeroes the rest. */
struct restore {
    struct admin *admin;
    const struct cluster_setup *setup;
    struct code small_code; /* for pools whose own code needs more hosts; n is 0: choose one */
    uint64_t export_id;     /* of the last file; needed from restore_begin() on */

    unsigned host_count;
    uint64_t open_id;     /* the `export_id` of a restore that is open already; 0: none */
    bool founds_map;      /* the cluster has no map yet */
    bool closes;          /* the cluster admits clients without a key, and the exported one did not */
    bool changes_own_key; /* there is a KEY_STEP_OWN */
    bool has_data;        /* the cluster is not empty */
    bool is_secure;       /* it has an allow-list */
    struct restored_pool pools[POOL_COUNT_MAX];
    enum key_step *key_steps; /* for each record of the set-up's list */
};

enum exit_code restore_plan(struct restore *restore) MUST_USE;
/** Open the restore, which founds the map if necessary. Then refuse the removed keys, and create the pools. */
enum exit_code restore_begin(struct restore *restore) MUST_USE;
/** Compact the transactional pools, so that tokens keep rising. Then store the allow-list and the settings. */
enum exit_code restore_finish(struct restore *restore) MUST_USE;
/** Whether this field of the export's settings is restored. Those of a pool or host that is gone are not. */
bool restore_takes_setting(const struct restore *restore, const struct settings_field *field);
void restore_fini(struct restore *restore);
/** Clear the mark of an open restore, and change nothing else. `*open_id` gets its export's id, or 0 without one. */
enum exit_code restore_abandon(struct admin *admin, uint64_t *open_id) MUST_USE;

/* For restore.c, in restore_keys.c. */

enum exit_code restore_plan_keys(struct restore *restore) MUST_USE;
/** Store the keys that have this step. */
enum exit_code restore_store_keys(const struct restore *restore, enum key_step step) MUST_USE;
enum exit_code restore_close_cluster(const struct restore *restore) MUST_USE;

#endif
