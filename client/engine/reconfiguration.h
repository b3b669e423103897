/* The state of a reconfiguration, shared by reconfigure.c, which takes its steps, and reconfigure_end.c. */
#ifndef CLIENT_ENGINE_RECONFIGURATION_H
#define CLIENT_ENGINE_RECONFIGURATION_H

#include "client/engine/engine.h"

enum step {
    STEP_ROLL_CALL,   /* which members survive? */
    STEP_EXCUSE,      /* tell them not to wait for the others */
    STEP_LOOK,        /* for the end of the sequence */
    STEP_LOOK_BEYOND, /* the goal is to look or to link, and something is pending: is it finalized by now? */
    STEP_GREET,
    STEP_SCAN, /* for the largest version of a tombstone */
    STEP_JOIN,
    STEP_PREPARE,
    STEP_ACCEPT,
    STEP_VOTE_EMPTY,
    STEP_INSTALL,
    STEP_ROLL_CALL_PENDING,
    STEP_EXCUSE_PENDING,
    STEP_TRANSFER,
    STEP_FINALIZE_EARLIER,
    STEP_FINALIZE_CURRENT, /* first tell the current members, which redirect clients; */
    STEP_FINALIZE_TARGET,  /* then the new members, which new clients ask */
    STEP_CHECK_TRANSFER,   /* a member has shown a new run: has a restore undone the transfer? */
};

struct reconfiguration {
    enum reconfigure_goal goal;
    enum step step;
    uint64_t named_incarnations[MEMBER_COUNT_MAX]; /* in `wanted`, before the members were greeted */
    struct config wanted;
    struct voters optional; /* positions in `wanted` */
    struct config_id expected;
    uint32_t config_index;
    uint64_t map_serial;
    struct slice founding; /* FOUND: c0 of the map's shard, to be proposed; counted; empty: none */
    struct transfer pace;  /* without parts */
    bool yields_to_rescue;
    uint64_t patience_ns; /* timeout without progress; UINT64_MAX: none */
    struct view *current; /* the last configuration that is known to be finalized; one reference */
    struct view *target;  /* its future successor; one reference; NULL: none yet */
    struct view *own;     /* the configuration that the caller asked for; one reference; NULL: not made yet */
    struct ballot ballot;
    bool is_held;     /* when all have joined, wait for reconfigure_propose() */
    bool is_proposed; /* `own` was sent to acceptors: it may be chosen */
    bool is_chosen;   /* consensus has chosen `own` */
    unsigned refusal_count;
    struct config_question question;
    struct host_runs runs;

    struct list_keys scanned; /* the next page; `after` is counted */
    bool is_scanned;
    uint64_t tombstone_z; /* the largest that the floor has to pass */
    uint64_t far_z;       /* the largest of those far above the floor */
    uint64_t far_count;
    uint64_t finalize_ns; /* the target is not finalized before this time */

    bool is_rescue;
    struct rescue rescue;
    struct rescue_order order;  /* what the roll calls have found; without `earlier` */
    struct slice encoded_order; /* counted */
    struct view
        *earlier; /* one reference. If not NULL, this one is finalized, and `current` is pending without a quorum */
};

static inline bool is_own(const struct reconfiguration *reconfiguration)
{
    return reconfiguration->own && reconfiguration->target &&
           config_id_equal(reconfiguration->own->config.id, reconfiguration->target->config.id);
}

/** Whether another page of keys has to be scanned before the floor is chosen. */
bool floor_needs_scan(const struct reconfiguration *reconfiguration);
/** Take the result of a STEP_SCAN. A failure only ends the scan. */
void floor_keep_scanned(struct operation *operation);
/** The `floor_z` of the wanted configuration. */
uint64_t floor_choose(const struct reconfiguration *reconfiguration);

/** The incarnation that this member of `wanted` keeps, if the change need not wait for it; otherwise 0. */
uint64_t optional_incarnation(const struct reconfiguration *reconfiguration, unsigned member_index);
/** The members that have such an incarnation. */
struct voters optional_members(const struct reconfiguration *reconfiguration);

/** End the operation. Its outcome always names the end of the sequence, as far as it is known. */
void reconfigure_end(struct client *client, struct operation *operation, enum areg_error error);
void reconfigure_end_stale(struct client *client, struct operation *operation);
/** The survivors of the configuration that was asked are too few for a rescue without force. */
void reconfigure_refuse_without_force(struct client *client, struct operation *operation);
/** End an unattended change of a restored configuration. False: the operation goes on. */
bool reconfigure_refuse_if_restored(struct client *client, struct operation *operation);
/** Consensus has chosen the founding in `question.descriptor`. */
void reconfigure_end_founded(struct client *client, struct operation *operation);
/**
 * AREG_OK: our change has taken effect, though another admin may have finished it, and more changes may have followed.
 * AREG_ESTALE: it has not taken effect. AREG_EMAYBE: the outcome can no longer be determined.
 */
enum areg_error reconfigure_effect(const struct reconfiguration *reconfiguration);

#endif
