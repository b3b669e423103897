/*
 * The plan for changing one shard's configuration: which hosts keep their fragments, receive new ones or leave, and how
 * much crosses the network. A plan has an id by which it can be applied later.
 */
#ifndef RECONFIG_PLAN_PLAN_H
#define RECONFIG_PLAN_PLAN_H

#include "core/cluster/map.h"
#include "core/cluster/quorum.h"

struct plan {
    struct config base;      /* the last finalized configuration; the plan is valid for no other */
    struct config wanted;    /* see change_apply() */
    struct voters renewed;   /* positions in `wanted`: members of `base` that come back empty */
    struct voters coming;    /* positions in `wanted`: hosts without data; includes `renewed` */
    struct voters keeping;   /* positions in `wanted`: hosts that reuse their fragments, without the network */
    struct voters receiving; /* positions in `wanted`: all other holders, which are sent new fragments */
    struct voters leaving;   /* positions in `base`: hosts that the shard no longer needs afterwards */
    bool is_leaver_down;     /* one of these does not serve, so its fragments cannot be copied */
    struct voters absent;    /* positions in `wanted`: hosts of `keeping` that are down, and join when they are back */

    /* Estimates from the hosts' status; 0: unknown, or no data. */
    uint64_t value_bytes; /* the mean size of the shard's values */
    double data_bytes;    /* the size of all of them */
    double holder_bytes;  /* what the shard takes on the disk of each host that holds fragments of `base` */

    bool is_paced;             /* a member is too full to copy all its shards at once; */
    unsigned moving_count_max; /* then see copies_moving_count_max() */
};

/** Fill in the rest of a plan, from its `base`, `wanted` and `renewed`. */
void plan_settle(struct plan *plan);

/**
 * Fill in the rest of a plan from its `base`, with the configuration that the map `after` wants. `before` is the map
 * that was edited. False: the shard needs no change.
 */
bool plan_of_map(struct plan *plan, const struct map *before, const struct map *after);

/** Whether the plan switches a plain pool to a decided one. */
bool plan_is_switch(const struct plan *plan);

/** Whether it is a compaction, only gives new addresses, or replaces a lost member. These must work on full hosts. */
bool plan_is_upkeep(const struct plan *plan);

/** Whether the member at this position in `wanted` is in `base`, with another address. */
bool plan_moves(const struct plan *plan, unsigned position);

/** Bytes on the network for each byte of a moved value, averaged over the workers. */
double plan_network_factor(const struct plan *plan);
/** Bytes of fragments for each byte of a value at rest: n/k, where all members hold fragments. */
double plan_stored_factor(struct code code);
/** What each member that is down adds to that, for the values that are written meanwhile. */
double plan_outage_factor(struct code code);
/** All bytes on the disks for each byte of a value, in `base` or in `wanted`. The plan must have `value_bytes`. */
double plan_disk_factor(const struct plan *plan, const struct config *config);
/** Like `holder_bytes`, for `wanted`. */
double plan_wanted_holder_bytes(const struct plan *plan);

enum { PLAN_ID_TEXT_BYTES = 13 };

/**
 * The id of a change of one or more shards: "p-0123456789". It depends on the old and the new configurations, but not
 * on the author, the reason, the time or the machine.
 */
const char *plan_id_print(const struct plan *plans, unsigned plan_count, char text[PLAN_ID_TEXT_BYTES]);
/**
 * For an edit of the map: make the id of its plans depend also on what happens to hosts without slots, which no
 * configuration shows. The id stays if the plans imply the fate of every host.
 */
void plan_id_add_hosts(const struct plan *plans, unsigned plan_count, const struct map *before, const struct map *after,
                       char text[PLAN_ID_TEXT_BYTES]);
/** Whether `text` has the form of a plan id. */
bool plan_id_is_valid(const char *text);

#endif
