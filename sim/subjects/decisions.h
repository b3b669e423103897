/*
 * The invariants of decided registers (docs/internals/protocol.md, "Invariants"). The simulator acts as a learner of
 * Paxos. It sees every put leave its client and reach a disk, and so knows which versions have taken effect, whatever
 * the clients report.
 */
#ifndef SIM_SUBJECTS_DECISIONS_H
#define SIM_SUBJECTS_DECISIONS_H

#include "core/cluster/quorum.h"
#include "core/message.h"
#include "sim/acceptances.h"

struct client_done;
struct client_op;
struct host_job_item;
struct sim;
struct sim_op;
struct stored_register;

/** What is known about a tag, in a run whose pool is or becomes decided. */
struct tag_facts {
    /* As the tag of an entry. */
    struct tag version;           /* zero: it was never sent */
    uint32_t number;              /* the configuration that it was first sent to */
    struct acceptances acceptors; /* what members have stored of it, at any time */
    bool is_chosen;               /* that completes it */
    bool is_dead;                 /* a member has dropped it without raising `trimmed` */
    /* As a version. */
    uint32_t op_index; /* the write */
    struct tag prior;  /* the base of a conditional write; else the last version of another handle, or the root */
    struct tag floor;  /* if it was built on an absent key: the version before it is a tombstone below this */
    bool is_decided;   /* it was written in a decided configuration */
    bool is_over_lost; /* it was written over a lost value, and so was built on none */
    bool has_effect;   /* it was chosen, or a version that was built on it */
};

/** The tags that a write has sent. Zero: none. */
struct write_facts {
    struct tag plain;
    struct tag first; /* in decided configurations */
    struct tag last;
    struct tag effective;
};

/** The versions of a register that have taken effect, ascending. */
struct version_chain {
    struct tag *versions;
    uint32_t count;
    size_t room;
};

/** A member's state before it handles a put or a claim. */
struct promise_state {
    bool is_watched;
    bool is_closed;
    bool lists_mended; /* the tag of a MESSAGE_MEND */
    struct tag promised;
};

/** Whether the configuration with this number is decided. CONFIG_NONE is not. */
bool decisions_apply(const struct sim *sim, uint32_t number);
/** The largest tag that the register has promised or stored. */
struct tag decisions_promise(const struct stored_register *found);
/** The version that a quorum of the configuration has stored last; zero: none. */
struct tag decisions_chosen(const struct sim *sim, uint32_t number, uint32_t key_index);

/** Record a write that a call has submitted, as the last of `sim->ops`. */
void decisions_submitted(struct sim *sim, uint32_t client_index, uint32_t key_index, const struct client_op *write,
                         uint64_t engine_id);
/** Check the outcome of a call's write, if it was recorded. */
void decisions_step_done(struct sim *sim, uint32_t client_index, const struct client_done *done);
/** Record a request that a process sends. */
void decisions_sent(struct sim *sim, uint32_t client_index, const struct request *request);
/** The state that a request meets in the host's open transaction. */
struct promise_state decisions_state(struct sim *sim, uint32_t host_index, const struct request *request);
/** Check what the host has done with the request (D1, D4). */
void decisions_handled(struct sim *sim, uint32_t host_index, const struct host_job_item *item,
                       struct promise_state before);
/** Check that the promise in the reply to a claim is on disk, or below the ceiling there (D1). */
void decisions_promised(struct sim *sim, uint32_t host_index, const struct request *claim, struct tag promised);
/** Check that a host that has just started still keeps the promises in its earlier replies (D1). */
void decisions_started(struct sim *sim, uint32_t host_index);
/** Like decisions_promised(), for a reply without the writer. It must also show the puts that the writer has accepted.
 */
void decisions_claimed_at_once(struct sim *sim, uint32_t host_index, const struct request *claim,
                               const struct reply *reply);
/** Record that a host has committed an entry. If this completes a quorum, its version takes effect (D2). */
void decisions_stored(struct sim *sim, uint32_t host_index, uint32_t number, uint32_t key_index,
                      struct accepted_tag accepted);
/** After a lapse (losses.h): the version of this put, which has completed, is the first of the register's chain. */
void decisions_begin_anew(struct sim *sim, struct sim_op *put);
/** Record that a host has dropped a tag as dead. Returns false if that is not allowed. It must never be chosen (I7). */
bool decisions_drop(struct sim *sim, uint32_t number, uint32_t key_index, const struct stored_register *found,
                    struct tag tag);
/** Check the outcome of an operation against the versions that have taken effect. */
void decisions_ended(struct sim *sim, const struct sim_op *op);

#endif
