/*
 * The one step that an admin should take next in the selected shards. reconfig/plan/remedy.h gives each shard's step.
 * Here the most urgent one is chosen, and gets a command that works in all shards.
 *
 * For example, s4 is down. `first` is then to start s4, and `if_gone` is "host remove s4".
 */
#ifndef RECONFIG_RUN_STATUS_NEXT_STEP_H
#define RECONFIG_RUN_STATUS_NEXT_STEP_H

#include "reconfig/run/status/advised_command.h"

/** What `aregd --accept-data` does for the hosts of REMEDY_ACCEPT_DATA. */
enum acceptance {
    ACCEPT_OLD_COPY, /* they serve an old copy of their directory, which may have the missing data */
    ACCEPT_MEND,     /* it mends their records, and keeps all data */
    ACCEPT_KEPT,     /* they go back to the data that they have kept; all other hosts must stop */
};

/** A step, in the order in which the admin takes it. */
struct advice {
    struct remedy old_directories; /* these hosts run empty: first try to restart them with their data */
    struct remedy remedy;          /* with REMEDY_NONE there may still be a command: for new addresses, or a code */
    enum acceptance acceptance;
    bool continues_rescue;
    struct advised_command command;
    struct advised_command keep_older; /* instead of writing lost registers anew: the rescue with --on-lost older */
    /* With REMEDY_REPLACE_HOSTS, there may be a better way than `command`. */
    bool is_automatic;                   /* the automatic rebuild will remove the hosts, and await their new disks */
    char machine[ADDRESS_BYTES_MAX + 1]; /* the hosts are those of this machine, for `areg-reconfig replace`; or "" */
    bool can_spare_machine;              /* `command` removes them, and the pools can still tolerate a lost machine */
};

struct next_step {
    const struct cluster_view *view;
    struct advice first;
    struct advice if_gone;   /* after REMEDY_START_HOSTS: the step if those hosts cannot be started */
    struct advice meanwhile; /* after REMEDY_START_HOSTS: the rebuild of empty hosts, if it need not wait for those */
    bool may_be_new;         /* after REMEDY_START_HOSTS: the other hosts look like those of a new cluster */
};

/** Call it after hosts_take_facts(). Commands are limited to `pool`, unless it is NULL. It and `view` are borrowed. */
void next_step_take(const struct cluster_view *view, const char *pool, struct next_step *next);

#endif
