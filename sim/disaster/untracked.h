/*
 * Registers that the simulator does not track, because calls choose their keys: those of logs, queues and objects, and
 * all of a run with backups. A disaster finds them on the disks.
 */
#ifndef SIM_DISASTER_UNTRACKED_H
#define SIM_DISASTER_UNTRACKED_H

#include "core/register/summary.h"

struct sim;

struct untracked {
    struct slice key; /* counted */
    uint32_t number;  /* of the last finalized configuration of its shard */
    uint32_t shard;
    /* The newest entry on the members that the admin can reach. */
    bool is_deleted;
    uint32_t value_bytes;
    struct summary summary; /* without the label */
    /** All these members have that entry, k of them intact, and no change is pending. So every rescue must keep it. */
    bool is_whole;
};

struct untracked_list {
    struct untracked *at;
    size_t count;
    size_t room;
};

/** Those of all shards but the map's, as they are now. Call untracked_fini() afterwards. */
struct untracked_list untracked_find(struct sim *sim);
void untracked_fini(struct untracked_list *list);
/** Damage the fragments of some of them, mostly on too many members. */
void untracked_damage(struct sim *sim);

#endif
