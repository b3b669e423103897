/* The injection and repair of faults. */
#ifndef SIM_NEMESIS_H
#define SIM_NEMESIS_H

#include "sim/sim.h"

struct sim;

struct nemesis {
    uint32_t enabled;
    uint64_t jumped_ns;            /* the sum of what the jumps of hosts' clocks may add to their running times */
    bool is_resting;               /* no fault strikes for now */
    bool is_over;                  /* no more faults are injected */
    bool keeps_retired;            /* keep enough hosts of retired configurations to redirect late clients */
    bool keeps_quorums;            /* no configuration has more members down than it tolerates */
    unsigned down_max;             /* otherwise, the maximum number of members that are down */
    uint32_t victim;               /* the host that loses its disk, and the first member with bit rot */
    unsigned rot_max;              /* number of consecutive members that may have bit rot */
    uint64_t pace_ns[FAULT_COUNT]; /* mean time between two faults of each class */
};

void nemesis_init(struct sim *sim);
void nemesis_strike(struct sim *sim, enum fault fault);
void nemesis_repair(struct sim *sim, enum fault fault, uint32_t whom, uint32_t what);
/** Let each link carry some KiB a second. W3 and X4 set times that a slower one cannot keep. */
void nemesis_widen_pieces(struct sim *sim);
/** End all faults. Some hosts may stay down, within the code's tolerance. */
void nemesis_heal(struct sim *sim);
/** Whether all hosts of genesis have registered. Until then they need each other, so none may fail permanently. */
bool nemesis_has_begun(const struct sim *sim);
/** Whether a configuration has no quorum until a member has joined it late. */
bool nemesis_needs_late_member(const struct sim *sim);
/** Whether a host may start with an empty disk, and is sure not to be taken for a founding member. */
bool nemesis_may_renew(const struct sim *sim, uint32_t host_index);
/** Whether every configuration tolerates the loss of this host's disk. */
bool nemesis_may_lose(const struct sim *sim, uint32_t host_index);
/** A host's tasks send this request. Now and then a rebalancer is paused until another one has taken over. */
void nemesis_meet_task(struct sim *sim, uint32_t host_index, const struct request *request);
/** Whether the configuration's code tolerates rot on this member, beside the other permanent faults. */
bool nemesis_may_rot(const struct sim *sim, uint32_t number, uint32_t host_index);
bool fault_is_on(const struct sim *sim, enum fault fault);

/** rot.c: damage a stored fragment. Returns false if a commit is running. */
bool rot_strike(struct sim *sim);

#endif
