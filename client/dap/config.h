/*
 * The asking half of the messages about configurations: reading and writing `next`, consensus, joining, finalizing, and
 * supervising a transfer [ARES, reconfig]. Each is a question to the members of one configuration, asked with the
 * machinery of client/dap/ask.h; the answering half is server/dap/config.h.
 */
#ifndef CLIENT_DAP_CONFIG_H
#define CLIENT_DAP_CONFIG_H

#include "client/dap/ask.h"

/** The runs that hosts have shown in replies to JOIN and FINALIZE. A change concerns up to three configurations. */
struct host_runs {
    unsigned count;
    struct host_run {
        struct host_id host;
        uint64_t run;
    } items[3 * MEMBER_COUNT_MAX];
};

/** The arguments and results of a question. The caller keeps it for the life of the ask. */
struct config_question {
    /* Borrowed. WRITE_CONFIG, ACCEPT, JOIN, FINALIZE: the configuration to send. TRANSFER: the source. */
    struct slice descriptor;
    struct config_id config; /* FINALIZE: its id */
    struct ballot ballot;    /* PREPARE, ACCEPT */
    uint64_t map_serial;     /* JOIN, PREPARE, ACCEPT, READ_MAP */

    struct host_runs *runs; /* JOIN, FINALIZE: borrowed; NULL: requests name no run */
    bool has_new_run;       /* FINALIZE: a member has recorded nothing, and has shown its run instead */

    /* PREPARE, ACCEPT: results. */
    struct ballot promised;                                /* the largest that some member has promised */
    struct ballot accepted;                                /* the largest under which a member has accepted */
    uint8_t accepted_descriptor[CONFIG_ENCODED_BYTES_MAX]; /* under that ballot */
    size_t accepted_bytes;                                 /* 0: that was an empty vote, or nobody has voted */
    struct voters promisers;                               /* PREPARE: the members that have granted the ballot */

    bool is_restored;                      /* READ_CONFIG: set if a member's data comes from an accepted copy */
    struct voters servers;                 /* READ_CONFIG: the members that have answered the latest one */
    uint64_t registered[MEMBER_COUNT_MAX]; /* READ_CONFIG: incarnations that the configuration does not name; or 0 */

    struct config_id cluster;                /* GREET: the digest that each member's cluster map must have */
    uint64_t incarnations[MEMBER_COUNT_MAX]; /* GREET: as reported by each member */
    bool trusts_cluster;                     /* GREET: `cluster` is not compared */
    struct hello_reply hello;                /* GREET: of the last member, without commit numbers */
    struct slice map;                        /* WRITE_MAP: counted, borrowed */
    struct slice *copy;                      /* READ_MAP: gets a reference to the payload */
    struct registration registration;        /* REGISTER */

    struct voters named;        /* GREET, JOIN, ROLL_CALL: members that need not answer */
    struct roll_call roll_call; /* ROLL_CALL: to send */
    struct voters present;      /* ROLL_CALL: the result */
    struct voters strangers;    /* ROLL_CALL: members that run, but do not know the configuration */

    /* TRANSFER. */
    struct slice order;      /* of a rescue; counted, borrowed; empty: none */
    struct voters preferred; /* members to give parts to: those that must receive fragments */
    bool sets_pace;
    bool is_paused;
    uint64_t bytes_per_s;
    uint32_t parts_given[MEMBER_COUNT_MAX];
    struct transfer_progress progress[MEMBER_COUNT_MAX];
    uint64_t heard_ns[MEMBER_COUNT_MAX]; /* the last reply; 0: none yet */
    uint64_t begun_ns;
    bool has_given;       /* parts have been handed out */
    bool has_restored;    /* a worker's data comes from an accepted copy; then only such workers count */
    uint32_t parts_moved; /* by all workers together */
};

/** The interval at which workers are polled for their progress. */
#define TRANSFER_POLL_NS UINT64_C(50000000)
/** The parts of a worker that is silent for this long are reassigned. */
#define TRANSFER_SILENCE_NS UINT64_C(3000000000)

/**
 * `kind` is ASK_READ_CONFIG or a later kind. JOIN and GREET need all members that are not named, and a quorum. REGISTER
 * needs enough other members that the record survives the tolerated loss of disks. ROLL_CALL needs a QUORUM_WRITE, or
 * all members that are not named. TRANSFER needs a QUORUM_WRITE if it finds earlier progress. The other kinds need a
 * QUORUM_DECIDE.
 *
 * AREG_EACCES    a member has recorded another incarnation (REGISTER)
 * AREG_EBUSY     another proposer has a larger ballot
 * AREG_EINVAL    a member refuses to join, or has the wrong id or cluster
 * AREG_ECORRUPT  a rescue's workers have only stuck registers left
 */
enum areg_error config_ask_begin(struct ask *ask, const struct ask_options *options, enum ask_kind kind,
                                 struct config_question *question, uint64_t now_ns) MUST_USE;

/** Prepare a TRANSFER that has ended for another ask, which counts only what the workers report from now on. */
void config_ask_forget_progress(struct config_question *question);

bool config_ask_has_reports(const struct config_question *question);
/** The combined progress of all workers. */
struct transfer_progress config_ask_progress(const struct config_question *question, unsigned member_count);

/** Whether a descriptor is c0 of the map's shard, and `config` is one of shard 0, where that is voted on. */
bool config_is_founding(const struct config *config, struct slice descriptor);

int ballot_compare(struct ballot a, struct ballot b);

#endif
