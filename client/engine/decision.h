/*
 * The state of a read, write or move in a decided configuration. decide.c takes its steps.
 *
 * A write that meets no rival goes straight down. Any step that finds a value, or fails to, may lead to another one:
 *
 *   BEGINNING --> LOOK <--> INHERIT, COMPARE           in the predecessor, while the configuration is pending
 *       |          | ^
 *       v          v |
 *     CLAIM <------+ +---- PAUSE_BEFORE_LOOK  <--+     after a rival or an intent
 *       |  ^                                     |
 *       |  +-------------- PAUSE_BEFORE_CLAIM <--+
 *       v                                        |
 *    GRANTED --> PUT ----------------------------+
 *
 * A PUT needs no GRANTED if it completes a value under that value's own tag, or if it follows up the handle's last put.
 * Nor does a direct put: BEGINNING --> BASED --> PUT. A claim that finds no value goes on GRANTED --> INHERIT -->
 * GRANTED.
 */
#ifndef CLIENT_ENGINE_DECISION_H
#define CLIENT_ENGINE_DECISION_H

#include "core/register/tag.h"

struct operation;

enum decision_step {
    /* These three last only until the next step is chosen, within the same event. */
    DECISION_BEGINNING,
    DECISION_BASED,   /* the handle remembers the value that the write replaces (bases.h) */
    DECISION_GRANTED, /* a quorum has granted the claim that has just ended */

    /* Each of these is one round. */
    DECISION_LOOK,    /* get-data */
    DECISION_CLAIM,   /* get-data, and the members are to refuse smaller tags from now on */
    DECISION_INHERIT, /* get-data in the predecessor, because this configuration has no value */
    DECISION_COMPARE, /* get-data in the predecessor, which may have completed the version that was found here */
    DECISION_PUT,     /* put-data of the operation's own value, or of the value that was found */

    /* Nothing is asked until `again_ns`. */
    DECISION_PAUSE_BEFORE_LOOK,
    DECISION_PAUSE_BEFORE_CLAIM,
};

/** What the operation's `carried` stands for. */
enum decision_origin {
    ORIGIN_HERE,      /* this configuration's value. If there is none, the predecessor is yet to be asked */
    ORIGIN_INHERITED, /* the predecessor's value, or that it has none */
    ORIGIN_LOST,      /* the register's value cannot be read: a write or a rescue replaces it */
};

/** The puts of a write's own value. Each of them may take effect later, but at most one does. Zero: there was none. */
struct attempts {
    struct tag plain;    /* its tag in a plain configuration, if the pool became decided during the write */
    struct tag first;    /* its first version; all have the same `w` */
    struct tag version;  /* its last version, */
    struct tag parent;   /* and the version that this one replaces */
    struct tag last_tag; /* of its last put in the present configuration; of the base, if that was a direct put */
};

struct decision {
    struct view *view;   /* one reference; NULL: none was reached yet, and no other field is valid */
    struct view *parent; /* the predecessor, if `view` may be pending; one reference; else NULL */
    enum decision_step step;

    /* The write. */
    bool will_write;       /* as far as is known, the operation's own value has yet to be put */
    struct tag ballot;     /* of the last claim */
    bool keeps_claim;      /* INHERIT: that claim was granted, and has found no value */
    struct tag dead_min;   /* while GRANTED: the tag that follows the one that the claim has found */
    struct tag base_floor; /* the floor of the last configuration in which the base has matched an absent key */
    struct attempts attempts;
    unsigned spare_count; /* values of `w` above the ballot's, reserved for follow-up puts */

    /* What it has found. */
    enum decision_origin origin;
    bool has_value;           /* `carried` has the fragments */
    struct tag promised;      /* the largest promise that the last get-data has shown */
    struct tag newest;        /* the largest tag of an entry that was seen */
    struct tag version_floor; /* of a rescue: a value with a smaller version gets a new one */

    /* Reasons to fetch the fragments, or to send them in a move. */
    bool wants_value;
    bool wants_lineage; /* whole, from every member */
    bool must_fetch;    /* in this configuration, even without `wants_value`: see decision_note_unreadable() */
    bool has_listed;    /* a member has listed an entry, whose tag only a put with fragments can declare dead */
    bool must_send;     /* a member could not adopt its fragment, and is still without it */

    /* Whether a direct put may follow: see bases.h. */
    bool has_offer; /* in the last step */
    bool is_calm;   /* no other handle has just written the value that was found first */

    /* What it does only once. */
    bool has_compared;     /* since it has reached the configuration, or waited for an intent */
    bool has_leapt;        /* `newest` was raised, because too few records are intact */
    bool has_looked_again; /* a read with a hold has given a granted claim the time for its put */

    /* For the length of pauses. */
    struct tag outwaited; /* a promise whose put has had all the time that its ballot asks for */
    unsigned denied_count;
    unsigned pause_count;
    unsigned wait_count; /* of the latest looks in a row that have found an intent */
    uint64_t step_ns;    /* when the step began */
    uint64_t put_ns;     /* how long the last put took, if it was overtaken */
    uint64_t round_ns;   /* the longest step so far */
};

static inline bool decision_asks_parent(const struct decision *decision)
{
    return decision->step == DECISION_INHERIT || decision->step == DECISION_COMPARE;
}

/** Whether another operation seems to be between its claim and its put. */
bool decision_has_rival(const struct decision *decision);
/** The step's ask is done, or has found the value lost. Keep what it shows, before it is closed. */
void decision_keep_result(struct operation *operation);
/**
 * Call this before a get-data in the decided configuration is closed. An abandoned write with damaged fragments seems
 * readable until they are fetched. If the get-data has ruled one out, all further steps fetch, or they would find it
 * again.
 */
void decision_note_unreadable(struct operation *operation);
/** Assert the invariants of an operation in the state OP_DECIDING, between two events. */
void decision_check(const struct operation *operation);

#endif
