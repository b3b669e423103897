/*
 * The next step of an admin for one shard: a pure function of what its members report. `areg-reconfig status` prints
 * it, and the simulator's admin follows it. Of the steps that can work, it chooses the one that keeps the most data.
 */
#ifndef RECONFIG_PLAN_REMEDY_H
#define RECONFIG_PLAN_REMEDY_H

#include "core/cluster/config.h"
#include "reconfig/health/member_state.h"

struct config_facts {
    const struct config *config; /* NULL: there is no such configuration */
    enum standing standings[MEMBER_COUNT_MAX];
    struct voters corrupt; /* have corrupt records in this shard */
    struct voters full;
};

/** What the workers of a pending configuration report. */
enum transfer_fact {
    TRANSFER_FACT_IDLE, /* also if it is paused, or complete */
    TRANSFER_FACT_MOVING,
    TRANSFER_FACT_STUCK, /* only registers that cannot be moved are left */
};

struct shard_facts {
    struct config_facts current;
    struct config_facts pending;
    enum transfer_fact transfer;
    bool is_successor_stuck; /* a forced rescue cannot move some registers to the successor of the pending one */
    bool has_lost;           /* a member reports lost registers */
    bool is_restored;        /* a member's directory was accepted, and the configuration has not been renewed since */
};

/** If several shards need a step, the later constant comes first. */
enum remedy_step {
    REMEDY_NONE,
    REMEDY_WAIT_FOR_TRANSFER,
    /*
     * Write the lost registers anew or delete them, and resume a pending change. With `needs_rescue`, only a rescue can
     * do that: first with --on-lost older, then with --on-lost delete.
     */
    REMEDY_REPLACE_LOST,
    REMEDY_REPLACE_HOSTS, /* apply replace */
    REMEDY_RESUME,
    REMEDY_MAKE_ROOM,
    REMEDY_START_OVER, /* nothing can be read any more: make a new cluster, and import a backup */
    REMEDY_RESCUE,
    REMEDY_ACCEPT_DATA, /* stop the hosts, run aregd --accept-data, and start them */
    REMEDY_WAIT_FOR_HOSTS,
    REMEDY_START_HOSTS,
};

/** What takes the place of a host in a change or a rescue. */
enum successor {
    SUCCESSOR_NONE, /* the pending configuration is without it already */
    SUCCESSOR_ITSELF,
    SUCCESSOR_EMPTIED, /* itself, after its directory was moved aside */
    SUCCESSOR_OTHER,   /* a new host */
};

struct remedy_host {
    struct host_id id;
    enum successor successor;
};

struct remedy {
    enum remedy_step step;
    bool needs_rescue; /* the step is a rescue that names `hosts`, which may be none */
    bool needs_force;
    bool may_hide_lost;  /* the rescue may stop at lost registers that only its new hosts report */
    bool loses_values;   /* fewer than k members of a shard survive */
    bool meets_restored; /* the hosts to be started would meet restored ones */
    unsigned host_count;
    struct remedy_host hosts[2 * MEMBER_COUNT_MAX]; /* those to which the step applies */
};

struct remedy remedy_of(const struct shard_facts *facts);
/** The rescue that names all members without their data, whether or not the shard needs one. */
struct remedy remedy_rescue(const struct shard_facts *facts);
/** The step that names all full members. */
struct remedy remedy_make_room(const struct shard_facts *facts);
/** Extend a step to the hosts of another shard's step, as far as there is room. */
void remedy_add(struct remedy *remedy, const struct remedy *more);

/** The members that have their data: they serve, or are starting. */
struct voters remedy_survivors(const struct config_facts *facts);
/** Whether a rescue may lose acknowledged writes. */
bool remedy_needs_force(const struct shard_facts *facts);
/** Whether the shard has a survivor. */
bool remedy_can_rescue(const struct shard_facts *facts);

#endif
