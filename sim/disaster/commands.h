/*
 * The commands of the simulated admin. Each is a process of its own, which runs a procedure of areg-reconfig
 * (reconfig/run/) on the simulator's port. This file also disturbs the commands, and checks what they claim.
 */
#ifndef SIM_DISASTER_COMMANDS_H
#define SIM_DISASTER_COMMANDS_H

#include "core/base/exit_code.h"
#include "core/cluster/rescue.h"
#include "reconfig/plan/change.h"
#include "reconfig/run/status/advised_command.h"

struct cluster_status;
struct sim;

/** An advised command, after the admin has filled in the new hosts. */
struct typed_command {
    /* VERB_RESCUE, VERB_RESUME, VERB_HOST_REMOVE, VERB_POOL_SET, or VERB_REPLACE for any `apply` */
    enum advised_verb verb;
    struct change change; /* the hosts and the code */
    const char *pool;     /* NULL: all */
    bool deletes_pool;    /* with VERB_POOL_SET: `pool delete` instead */
    bool is_forced;       /* --force */
    enum on_lost on_lost;
    bool may_be_interrupted; /* it may die, survivors may restart, and hosts that were taken for lost may return */
};

/** `status`. False: it has failed, or died. Call view_drop() in any case. */
bool commands_status(struct sim *sim, struct cluster_status *status);
/** `scrub` of all members, without its last step, the search for holes in logs, queues and objects. */
void commands_scrub(struct sim *sim);
/** A command that has died returns EXIT_CODE_UNKNOWN_OUTCOME. */
enum exit_code commands_run(struct sim *sim, const struct typed_command *typed);
/** `status` advises nothing: check on the disks that all shards are in order. */
void commands_check_health(struct sim *sim);

#endif
