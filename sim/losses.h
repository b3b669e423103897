/*
 * What a disaster may cost, and the checks that nothing else is lost (docs/research/simulator.md, "Disasters").
 *
 * All invariants hold through a disaster and its rescue, until the admin gives up guarantees: by a restore, by --force
 * or by --on-lost. That begins a `lapse`, in which some checks are suspended. It ends when the cluster is healthy.
 */
#ifndef SIM_LOSSES_H
#define SIM_LOSSES_H

#include "core/rescue.h"
#include "sim/sim.h"

struct sim;
struct sim_op;

enum lapse {
    LAPSE_NONE,
    LAPSE_VALUES, /* registers may go back */
    LAPSE_ALL,    /* so may configurations */
};

/** The newest complete value of a register of which the disaster has left k fragments. */
struct remnant {
    struct tag version; /* zero: there is none */
    struct tag tag;     /* under which hosts store it */
    struct tag newest;  /* the largest tag on their disks at the disaster */
    bool is_at_rest;    /* no host has or gets anything newer from a client */
    bool is_doubtful;   /* a whole write quorum has lost its records, so only --on-lost older can keep it */
    bool is_damaged;    /* the disaster has damaged fragments or records of the register */
    struct tag forced;  /* the largest version that had completed when force was first allowed */
};

/** Sets of hosts are bitmaps. */
struct losses {
    bool has_struck; /* until the cluster is healthy again */
    uint64_t struck_ns;
    enum lapse lapse;
    uint32_t first_op;  /* the history begins anew with this operation */
    uint64_t abandoned; /* hosts that a forced rescue has left behind; their disks are not checked */
    uint64_t named;     /* by a forced rescue, which may fence them */
    uint64_t set_back;  /* hosts that run on an old copy which was not accepted */
    struct remnant remnants[SIM_KEY_MAX];
};

/** Whether a failure of the check with this name is expected now. */
bool losses_excuse(const struct sim *sim, const char *name);
/** Whether the run contains a reason why an operation on this register ends with AREG_ECORRUPT. */
bool losses_may_be_lost(const struct sim *sim, uint32_t key_index);
bool losses_is_abandoned(const struct sim *sim, uint32_t host_index);

/** Hosts are about to start from old copies. Call sequence_rewind() when they have their disks. */
void losses_allow_restore(struct sim *sim);
/** An admin is about to delete a key of transactions with --force. */
void losses_allow_force(struct sim *sim);
/** An admin begins this rescue. */
void losses_allow_rescue(struct sim *sim, const struct rescue *rescue);

/**
 * Right after the disaster: find the values that must survive, without counting on the `absent` hosts. `filled` is the
 * last configuration whose transfer was complete before: its finalization may be on the way, and delete the source.
 */
void losses_find_remnants(struct sim *sim, uint64_t absent, uint32_t filled);
/** A host handles this request of a client. */
void losses_watch_request(struct sim *sim, const struct request *request);
/** A worker reports slices as moved into this configuration. In a rescue, check that all survivors were closed (I4). */
void losses_watch_source(struct sim *sim, uint32_t number);
/** Check that some client has written the value of a read. */
void losses_watch_read(struct sim *sim, const struct sim_op *op);
/** The admin is about to replace a lost value: check that it is not one that must survive. */
void losses_give_up(struct sim *sim, uint32_t key_index);
/** Check a read of the healthy cluster against the register's remnant. */
void losses_check_survival(struct sim *sim, const struct sim_op *read);
/** Check that a host which a forced rescue has named is fenced when it returns, and keeps its data. */
void losses_check_return(struct sim *sim, uint32_t host_index);
/**
 * The cluster is healthy, and all checks apply again. After a lapse, the last operations must be one put of each
 * register, in order: the history begins anew with these.
 */
void losses_end(struct sim *sim);
/** A host on an old copy of its disk shows no data. With bit rot on another member, that is one fault too many. */
bool losses_have_rot_beside_fence(const struct sim *sim, uint32_t key_index);

#endif
