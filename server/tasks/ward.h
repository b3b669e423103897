/*
 * What a host lacks in one configuration, from its surveys and repairs. It is part of the mender (mender.c).
 *
 * A missing value is within what the code allows for. A damaged fragment or a hollow handoff is a *flaw*: a write has
 * counted on it. So each flaw is reported from the moment at which it is stored, as a count or as `is_unchecked`.
 */
#ifndef SERVER_TASKS_WARD_H
#define SERVER_TASKS_WARD_H

#include "server/tasks/survey.h"

/** A configuration in the mender's care. */
struct ward {
    struct post post;
    uint32_t config_index;
    bool is_stored;    /* if not, it is dropped when its last operation has ended */
    bool is_active;    /* it is in the mender's `active` */
    bool is_unchecked; /* it may have flaws that only the next survey counts, as after the host's start */
    bool is_checking;  /* the same for the running survey */
    bool is_catching_up;
    bool is_asked;       /* the next survey serves tasks_ask() */
    bool is_serving_ask; /* the running one does */
    bool awaits_members; /* as the last survey has found */
    struct survey survey;
    uint64_t due_ns;    /* of the next survey */
    uint64_t rested_ns; /* no cause but tasks_ask() makes it earlier than this */
    uint64_t rest_ns;   /* what the running or the last survey costs, with its failed repairs */
    uint64_t key_count; /* of the last survey */
    unsigned listing_failure_count;
    uint64_t handoff_pause_ns;          /* doubles while handoffs remain, because their members may stay away */
    uint64_t repair_counts[LACK_COUNT]; /* under way */
    struct lacks left;                  /* by the last survey, and by repairs since */
    struct lacks failed;                /* so far in the running survey */
    struct lacks stray;   /* by repairs of suspects meanwhile; the survey may or may not come to the same registers */
    uint64_t watch_ns;    /* of the next look at the examples of `left` */
    struct voters hollow; /* the positions of the hollow handoffs in `left` */
    uint64_t missing_since_ns;
    bool has_fetched_missing; /* since the last ward_note_missing() */
    uint64_t rebuilt_count;   /* since the last news */
    uint64_t news_ns;         /* the next news wait until then, in case more follows */
    uint64_t told_counts[LACK_COUNT];
};

uint64_t lacks_total(const uint64_t counts[LACK_COUNT]);

/** Count a register that no repair can mend now. */
void ward_note_failure(struct ward *ward, bool is_of_survey, enum lack_kind lack, struct slice key, uint64_t tag_sum);
/** The host has hollow handoffs at these positions. */
void ward_note_hollow(struct ward *ward, struct voters positions);
/** Keep `missing_since_ns` up to date. */
void ward_note_missing(struct ward *ward, uint64_t now_ns);
/** Take the result of the survey, which has ended or failed. */
void ward_note_survey(struct ward *ward);

/** What the host lacks now. */
void ward_count_lacks(const struct ward *ward, struct lacks *lacks);
/** Add that to the entry of the ward's shard. */
void ward_report(struct task_status *status, const struct ward *ward, const struct lacks *lacks);

#endif
