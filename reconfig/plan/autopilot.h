/* Decides after each measurement whether a pool changes to the code that the advisor recommends. */
#ifndef RECONFIG_PLAN_AUTOPILOT_H
#define RECONFIG_PLAN_AUTOPILOT_H

#include "reconfig/plan/advise.h"

/** The stored reason of each change by an autopilot begins with this. */
#define AUTOPILOT_REASON "autopilot: "

enum {
    AUTOPILOT_STREAK = 3,        /* measurements in a row that must agree */
    AUTOPILOT_OP_COUNT_MIN = 50, /* of one measurement; fewer give no reliable rates */
};

enum autopilot_state {
    AUTOPILOT_SETTLED,
    AUTOPILOT_DEGRADED,  /* the pool is not healthy */
    AUTOPILOT_CHANGING,  /* a change is pending, or its transfer is part of the measured load */
    AUTOPILOT_MOVING,    /* hosts move registers for an autopilot's change */
    AUTOPILOT_ABANDONED, /* an autopilot's change is incomplete, and nothing works on it */
    AUTOPILOT_SHARED,    /* the measured load may be that of another pool */
    AUTOPILOT_UNLISTED,  /* another pool on the same hosts cannot be listed, so it may have values */
};

/** What one measurement has found. */
struct autopilot_facts {
    enum autopilot_state state;
    struct config current;    /* of one shard */
    struct code unfinished;   /* the code of the moving or abandoned change */
    uint64_t since_change_ns; /* since the last change of the code; UINT64_MAX: there was none */
    uint64_t window_ns;
    struct workload workload;
    struct machines machines;
};

/** The caller sets the first two fields, and zeroes the others. */
struct autopilot {
    struct advise_wish wish;
    uint64_t cooldown_ns;

    unsigned streak; /* of measurements that called for the change from `from` to `to` */
    struct code from;
    struct code to;
};

enum autopilot_action { AUTOPILOT_KEEP, AUTOPILOT_WAIT, AUTOPILOT_CHANGE, AUTOPILOT_RESUME };

struct autopilot_decision {
    enum autopilot_action action;
    struct code code; /* that the pool should have now */
    char reason[REASON_BYTES_MAX + 2 - sizeof AUTOPILOT_REASON];
};

struct autopilot_decision autopilot_decide(struct autopilot *pilot, const struct autopilot_facts *facts);

#endif
