/*
 * The commands that make a new host a member, in the cluster's present state. A change needs all members that it keeps,
 * so while one is lost, "host add" would only wait.
 */
#ifndef RECONFIG_RUN_STATUS_NEWCOMER_ADVICE_H
#define RECONFIG_RUN_STATUS_NEWCOMER_ADVICE_H

#include "reconfig/run/status/advised_command.h"

enum newcomer_case {
    NEWCOMER_READY,        /* the commands do it */
    NEWCOMER_NEEDS_MORE,   /* so they do, but the hosts that are down need further new hosts */
    NEWCOMER_NEEDS_STATUS, /* the step that `status` advises comes first */
};

/** The hosts for which earlier runs of init-host have made folders, and which no change has used yet. */
struct prepared_hosts {
    unsigned count;
    struct member at[HOST_COUNT_MAX];
};

/** It borrows from the arguments of newcomer_advise(). */
struct newcomer_advice {
    enum newcomer_case kind;
    bool needs_rescue;
    bool is_paused;         /* so the commands do not wait */
    struct remedy down;     /* other members, which the commands take for lost */
    struct remedy prepared; /* the prepared hosts that the commands use */
    unsigned command_count;
    struct advised_command commands[3]; /* in this order; they need no word filled in */
    struct advised_command later; /* unless NEWCOMER_READY: what is left, perhaps with NEW@ADDRESS, or VERB_NONE */
    struct advised_command usual; /* the command if all other members serve */
};

/** Call it after hosts_take_facts(). The newcomer does not run yet, and may have the id of a lost host. */
void newcomer_advise(const struct cluster_view *view, const struct member *newcomer,
                     const struct prepared_hosts *prepared, struct newcomer_advice *advice);
/** The same for several hosts with new ids and addresses. They are added together, and replace no host. */
void newcomers_advise(const struct cluster_view *view, const struct member *newcomers, unsigned newcomer_count,
                      struct newcomer_advice *advice);

#endif
