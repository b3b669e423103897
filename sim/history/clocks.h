/*
 * The clocks of a history: bounds on what one clock, the *reference*, showed when another one showed a given time.
 *
 * Two things are known. A reading lies between its request and its reply [Cristian's method]. And the rates of any two
 * clocks differ by at most one part in CLOCKS_DRIFT_PARTS. The bounds follow from any chain of these, so two clocks
 * need no host in common, and no time in common.
 */
#ifndef SIM_HISTORY_CLOCKS_H
#define SIM_HISTORY_CLOCKS_H

#include "sim/history/history.h"

enum {
    CLOCKS_DRIFT_PARTS = 1000, /* NTP changes the rate of a clock by up to 500 parts in a million */
    CLOCKS_COUNT_MAX = 1024,   /* of clocks with operations */
};

/** A clock that has operations. */
struct clock_span {
    uint64_t id; /* 0: that of the lines that name none */
    uint64_t op_count;
    uint64_t start_ns; /* the first start */
    uint64_t end_ns;   /* the last known end, or 0 */
};

/** Begin with all fields zero. */
struct clocks {
    struct clock_span *spans; /* in the order of their first lines */
    size_t span_count;
    size_t span_room;
    size_t last_index; /* of the span that was used last */
    struct clock_point *points;
    size_t point_count;
    size_t point_room;
    uint32_t *positions; /* in `points`, of the three points of each reading; NULL until they are sorted */
    uint64_t reference_id;
};

/** Times of the reference. INT64_MIN and INT64_MAX: there is no bound. */
struct time_range {
    int64_t earliest_ns;
    int64_t latest_ns;
};

void clocks_fini(struct clocks *clocks);
/** Returns AREG_ENOMEM, or AREG_EBUSY for more than CLOCKS_COUNT_MAX clocks. */
enum areg_error clocks_add_op(struct clocks *clocks, const struct history_op *op) MUST_USE;
/** Add the readings that the clock `id` has taken. May return AREG_ENOMEM. */
enum areg_error clocks_add_readings(struct clocks *clocks, uint64_t id,
                                    const struct history_readings *readings) MUST_USE;
/** Whether some lines name no clock. */
bool clocks_has_unnamed(const struct clocks *clocks);
/** Whether lines name different clocks. Otherwise lines without a clock, as of older releases, count as the same one.
 */
bool clocks_are_several(const struct clocks *clocks);

/**
 * Choose the reference. May return AREG_ENOMEM.
 *
 * @contradicted_id  Receives a clock whose readings cannot all be true, or 0. The bounds then mean nothing.
 */
enum areg_error clocks_refer_to(struct clocks *clocks, uint64_t id, uint64_t *contradicted_id) MUST_USE;
/** The reference's time at the instant `at_ns` of the clock `span`. Call clocks_refer_to() after the last addition. */
struct time_range clocks_convert(const struct clocks *clocks, const struct clock_span *span, uint64_t at_ns);
/** The span of a clock that has operations. */
const struct clock_span *clocks_find(struct clocks *clocks, uint64_t id);

static inline bool time_range_is_known(struct time_range range)
{
    return range.earliest_ns != INT64_MIN && range.latest_ns != INT64_MAX;
}

#endif
