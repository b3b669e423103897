/* The state of a member, and what each state means to the advice, to the metrics and to an admin. */
#ifndef RECONFIG_HEALTH_MEMBER_STATE_H
#define RECONFIG_HEALTH_MEMBER_STATE_H

/** Of a host's states in several configurations, the later constant is shown. */
enum member_state {
    MEMBER_UNASKED, /* the rebalancer has not greeted it yet */
    MEMBER_UP,
    MEMBER_STALLED, /* it would serve, but a commit or a read hangs */
    MEMBER_DOWN,
    MEMBER_STRANGER, /* another id answers at its address */
    MEMBER_SILENT,   /* running, but not serving: it has lost its disk, or has only just started */
    MEMBER_DENIED,   /* running, but the connection was refused */
    MEMBER_WAITING,  /* running, but it has only just started, and waits for other members */
    MEMBER_FENCED,   /* running, but its data directory went back in time, or is damaged */
    MEMBER_FOREIGN,  /* running, but started from another cluster file */
    MEMBER_TOO_OLD,  /* running a release that this one does not talk to (core/level.h) */
};

/** What a member is to a recovery (reconfig/plan/remedy.h). */
enum standing {
    STANDING_SERVES,
    STANDING_STARTING, /* it has its data, and waits for other members */
    STANDING_DOWN,
    STANDING_GONE,    /* down, and the admin cannot start it */
    STANDING_EMPTY,   /* it runs, but has lost its data */
    STANDING_FENCED,  /* it runs on an old copy of its directory */
    STANDING_DAMAGED, /* it runs, but has fenced itself because its index is damaged */
};

/** A label of the metrics. Those up to PROBLEM_OTHER_CLUSTER follow from the state. */
enum member_problem {
    PROBLEM_DOWN,
    PROBLEM_STALLED,
    PROBLEM_DENIED,
    PROBLEM_STRANGER,
    PROBLEM_STARTING,
    PROBLEM_DATA_GONE,
    PROBLEM_FENCED,
    PROBLEM_OTHER_CLUSTER,
    PROBLEM_NEW_ADDRESS,
    PROBLEM_CANNOT_REACH,
    PROBLEM_FULL,
    PROBLEM_CATCHING_UP,
    PROBLEM_LACKS_FRAGMENTS,
    PROBLEM_CORRUPT_RECORDS,
    PROBLEM_FILES_LOST,
    PROBLEM_COUNT,
};
/** "cannot_reach". */
const char *member_problem_name(enum member_problem problem);

struct member_state_row {
    const char *name;            /* in JSON */
    const char *text;            /* for people */
    enum standing standing;      /* STANDING_GONE: it does not answer, and only the admin knows whether it is gone */
    enum member_problem problem; /* PROBLEM_COUNT: none */
    bool may_serve;              /* it may serve clients, or is about to, whatever it looks like from here */
};
const struct member_state_row *member_state_row(enum member_state state);

#endif
