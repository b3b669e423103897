/*
 * What a disaster may cost, and the checks that nothing else is lost (docs/internals/simulator.md, "Disasters").
 *
 * All invariants hold through a disaster and its rescue, until the admin gives up guarantees: by a restore, by --force
 * or by --on-lost. That begins a `lapse`, in which some checks are suspended for some keys (fates.h). It ends when the
 * cluster is healthy.
 */
#ifndef SIM_DISASTER_LOSSES_H
#define SIM_DISASTER_LOSSES_H

#include "core/cluster/rescue.h"
#include "sim/disaster/fates.h"
#include "sim/sim.h"

struct sim;
struct sim_change;
struct sim_op;

enum lapse {
    LAPSE_NONE,
    LAPSE_VALUES, /* the registers that are given up may go back */
    LAPSE_ALL,    /* so may configurations */
};

/** The newest complete value of a register of which the disaster has left k fragments. */
struct remnant {
    struct tag version;  /* zero: there is none */
    struct tag tag;      /* under which hosts store it */
    struct tag newest;   /* the largest tag on their disks at the disaster */
    bool is_at_rest;     /* no host has or gets anything newer from a client */
    bool is_doubtful;    /* a whole write quorum has lost its records, so only --on-lost older can keep it */
    bool is_damaged;     /* the disaster has damaged fragments or records of the register */
    bool has_bad_record; /* it has damaged a record */
    struct tag forced;   /* the largest version that had completed when force was first allowed */
};

/** The last request about a register that a fenced host has refused. */
struct fenced_request {
    uint64_t ns; /* 0: there was none */
    uint32_t host_index;
    uint32_t number;
    uint64_t with_rot_ns; /* the last one while another member had a rotten fragment of the register */
};

/** Sets of hosts are bitmaps. */
struct losses {
    bool has_struck; /* until the cluster is healthy again */
    uint64_t struck_ns;
    enum lapse lapse;
    struct fates fates;
    bool is_rewinding;  /* the checks see all disks anew, and so see old events again */
    uint32_t first_op;  /* the history of the keys that were not kept begins anew with this operation */
    uint64_t abandoned; /* left behind by a forced rescue, or by going back to kept data; their disks are not checked */
    uint64_t named;     /* by a forced rescue, which may fence them */
    uint64_t restored;  /* hosts that got a copy back */
    uint64_t set_back;  /* hosts that run on an old copy which was not accepted */
    uint64_t healed_ns; /* when the cluster was healthy again */
    uint64_t full_ns;   /* when a host last replied that it is full; 0: never */
    uint32_t undone;    /* 1 + the configuration whose complete transfer a restore has undone; 0: none */
    struct remnant remnants[SIM_KEY_MAX];
    struct fenced_request fenced[SIM_KEY_MAX];
};

/** Whether a failure of the check with this name is expected now. `key_index` is UINT32_MAX if it has no key. */
bool losses_excuse(const struct sim *sim, const char *name, uint32_t key_index);
/** Whether the run contains a reason why an operation on this register ends with AREG_ECORRUPT. */
bool losses_may_be_lost(const struct sim *sim, uint32_t key_index);
bool losses_is_abandoned(const struct sim *sim, uint32_t host_index);
/** After hosts have gone back to kept data: whether this host's disk names a configuration that is beyond theirs. */
bool losses_shows_undone_change(const struct sim *sim, uint32_t host_index);

/** Hosts are about to start from old copies. Call sequence_rewind() when they have their disks. */
void losses_allow_restore(struct sim *sim);
/** An admin is about to delete a key of transactions with --force. */
void losses_allow_force(struct sim *sim);
/** An admin begins this rescue of a shard. */
void losses_allow_rescue(struct sim *sim, const struct sequence *sequence, const struct rescue *rescue);

/** A reconfiguration has ended. */
void losses_watch_change(struct sim *sim, const struct sim_change *change);

/**
 * Right after the disaster: find the values that must survive, without counting on the `absent` hosts. `filled` is the
 * last configuration whose transfer was complete before: its finalization may be on the way, and delete the source.
 * It is CONFIG_NONE after a restore of all hosts.
 */
void losses_find_remnants(struct sim *sim, uint64_t absent, uint32_t filled);
/** A host handles this request of a client. */
void losses_watch_request(struct sim *sim, const struct request *request);
/** A host takes this FINALIZE. */
void losses_watch_finalize(struct sim *sim, uint32_t host_index, const struct request *request);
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

/* ---------------------------------------------------------------- causes of errors */

/** A host sends this reply. */
void losses_watch_reply(struct sim *sim, const struct reply *reply);
/** A fenced host refuses this request. */
void losses_watch_fenced(struct sim *sim, uint32_t host_index, const struct request *request);
/** Whether a host has replied that it is full, at this time or later. */
bool losses_was_full(const struct sim *sim, uint64_t since_ns);
/** Whether the damage of a disaster may have lasted until this time. */
bool losses_was_struck(const struct sim *sim, uint64_t since_ns);
/**
 * Whether, since this time, one member has refused the register because it is fenced, while another one had a rotten
 * fragment of it. That is one fault too many.
 */
bool losses_have_rot_beside_fence(struct sim *sim, uint32_t key_index, uint64_t since_ns);

#endif
