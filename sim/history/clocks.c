#include "sim/history/clocks.h"

#include "core/base/array.h"
#include "core/base/check.h"
#include "core/base/minmax.h"

#include <stdckdint.h>

/* A round extends each chain by a reading. Bounds are true after any number of rounds, and usually final after four. */
enum { ROUNDS_MAX = 64 };

enum { POINT_ASKED, POINT_READ, POINT_ANSWERED, POINTS_PER_READING };

static const struct time_range ANY_TIME = {INT64_MIN, INT64_MAX};

/* An instant of one clock. */
struct clock_point {
    uint64_t id;
    int64_t at_ns;
    struct time_range range;
    uint32_t number; /* in the order of addition */
};

void clocks_fini(struct clocks *clocks)
{
    free(clocks->spans);
    free(clocks->points);
    free(clocks->positions);
}

const struct clock_span *clocks_find(struct clocks *clocks, uint64_t id)
{
    for (size_t i = 0; i < clocks->span_count; i++) {
        if (clocks->spans[clocks->last_index].id == id)
            return &clocks->spans[clocks->last_index];
        clocks->last_index = (clocks->last_index + 1) % clocks->span_count;
    }
    return NULL;
}

enum areg_error clocks_add_op(struct clocks *clocks, const struct history_op *op)
{
    if (!clocks_find(clocks, op->clock_id)) {
        if (clocks->span_count == CLOCKS_COUNT_MAX)
            return AREG_EBUSY;
        if (!array_grow((void **)&clocks->spans, clocks->span_count, &clocks->span_room, sizeof *clocks->spans))
            return AREG_ENOMEM;
        clocks->last_index = clocks->span_count++;
        clocks->spans[clocks->last_index] = (struct clock_span){.id = op->clock_id, .start_ns = UINT64_MAX};
    }
    struct clock_span *span = &clocks->spans[clocks->last_index];
    span->op_count++;
    span->start_ns = u64_min(span->start_ns, op->start_ns);
    span->end_ns = u64_max(span->end_ns, op->end_ns == UINT64_MAX ? 0 : op->end_ns);
    return AREG_OK;
}

enum areg_error clocks_add_readings(struct clocks *clocks, uint64_t id, const struct history_readings *readings)
{
    for (unsigned i = 0; i < readings->count; i++) {
        const struct history_reading *reading = &readings->at[i];
        const uint32_t first = (uint32_t)clocks->point_count;
        if (first > UINT32_MAX - POINTS_PER_READING ||
            !array_grow((void **)&clocks->points, first + POINT_ANSWERED, &clocks->point_room, sizeof *clocks->points))
            return AREG_ENOMEM;
        struct clock_point *at = &clocks->points[first];
        at[0] = (struct clock_point){id, (int64_t)reading->asked_ns, ANY_TIME, first + POINT_ASKED};
        at[1] = (struct clock_point){reading->clock_id, (int64_t)reading->now_ns, ANY_TIME, first + POINT_READ};
        at[2] = (struct clock_point){id, (int64_t)reading->answered_ns, ANY_TIME, first + POINT_ANSWERED};
        clocks->point_count += POINTS_PER_READING;
        free(clocks->positions);
        clocks->positions = NULL;
    }
    return AREG_OK;
}

bool clocks_has_unnamed(const struct clocks *clocks)
{
    for (size_t i = 0; i < clocks->span_count; i++)
        if (clocks->spans[i].id == 0)
            return true;
    return false;
}

bool clocks_are_several(const struct clocks *clocks)
{
    return clocks->span_count - clocks_has_unnamed(clocks) > 1;
}

/* ---------------------------------------------------------------- bounds */

/* Returns whether the range has changed. */
static bool narrow(struct time_range *range, struct time_range bounds)
{
    const struct time_range before = *range;
    if (bounds.earliest_ns > range->earliest_ns)
        range->earliest_ns = bounds.earliest_ns;
    if (bounds.latest_ns < range->latest_ns)
        range->latest_ns = bounds.latest_ns;
    return range->earliest_ns != before.earliest_ns || range->latest_ns != before.latest_ns;
}

/* What a point shows about another instant of its clock. Times are whole numbers, which costs 2 ns. */
static struct time_range seen_from(const struct clock_point *point, int64_t at_ns)
{
    const int64_t passed_ns = at_ns - point->at_ns;
    const int64_t drift_ns = llabs(passed_ns) / CLOCKS_DRIFT_PARTS + 2;
    struct time_range range = point->range;
    if (range.earliest_ns == INT64_MIN || ckd_add(&range.earliest_ns, point->range.earliest_ns, passed_ns - drift_ns))
        range.earliest_ns = INT64_MIN;
    if (range.latest_ns == INT64_MAX || ckd_add(&range.latest_ns, point->range.latest_ns, passed_ns + drift_ns))
        range.latest_ns = INT64_MAX;
    return range;
}

static bool follow_clock(const struct clock_point *from, struct clock_point *to)
{
    return from->id == to->id && narrow(&to->range, seen_from(from, to->at_ns));
}

static bool follow_order(struct clock_point *earlier, struct clock_point *later)
{
    const bool has_changed = narrow(&later->range, (struct time_range){earlier->range.earliest_ns, INT64_MAX});
    return narrow(&earlier->range, (struct time_range){INT64_MIN, later->range.latest_ns}) || has_changed;
}

/* Returns whether any range has changed. */
static bool run_round(struct clocks *clocks)
{
    struct clock_point *points = clocks->points;
    bool has_changed = false;
    for (size_t i = 0; i < clocks->point_count; i += POINTS_PER_READING) {
        const uint32_t *at = &clocks->positions[i];
        has_changed |= follow_order(&points[at[POINT_ASKED]], &points[at[POINT_READ]]);
        has_changed |= follow_order(&points[at[POINT_READ]], &points[at[POINT_ANSWERED]]);
    }
    for (size_t i = 1; i < clocks->point_count; i++)
        has_changed |= follow_clock(&points[i - 1], &points[i]);
    for (size_t i = clocks->point_count; i-- > 1;)
        has_changed |= follow_clock(&points[i], &points[i - 1]);
    return has_changed;
}

static int compare_points(const void *a, const void *b)
{
    const struct clock_point *x = a;
    const struct clock_point *y = b;
    if (x->id != y->id)
        return x->id < y->id ? -1 : 1;
    return x->at_ns < y->at_ns ? -1 : x->at_ns > y->at_ns;
}

enum areg_error clocks_refer_to(struct clocks *clocks, uint64_t id, uint64_t *contradicted_id)
{
    struct clock_point *points = clocks->points;
    clocks->reference_id = id;
    *contradicted_id = 0;
    if (clocks->point_count == 0)
        return AREG_OK;
    if (!clocks->positions) {
        clocks->positions = calloc(clocks->point_count, sizeof *clocks->positions);
        if (!clocks->positions)
            return AREG_ENOMEM;
        qsort(points, clocks->point_count, sizeof *points, compare_points);
    }
    for (uint32_t i = 0; i < clocks->point_count; i++) {
        clocks->positions[points[i].number] = i;
        points[i].range = points[i].id == id ? (struct time_range){points[i].at_ns, points[i].at_ns} : ANY_TIME;
    }
    for (unsigned round = 0; round < ROUNDS_MAX && !*contradicted_id && run_round(clocks); round++)
        for (size_t i = 0; i < clocks->point_count; i++)
            if (points[i].range.earliest_ns > points[i].range.latest_ns && (!*contradicted_id || points[i].id != id))
                *contradicted_id = points[i].id;
    return AREG_OK;
}

struct time_range clocks_convert(const struct clocks *clocks, const struct clock_span *span, uint64_t at_ns)
{
    CHECK(clocks->positions || clocks->point_count == 0);
    struct time_range range = ANY_TIME;
    if (at_ns > HISTORY_CLOCK_NS_MAX)
        return range;
    const struct clock_point wanted = {.id = span->id, .at_ns = (int64_t)at_ns};
    if (span->id == clocks->reference_id)
        return (struct time_range){wanted.at_ns, wanted.at_ns};
    size_t low = 0;
    for (size_t high = clocks->point_count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (compare_points(&clocks->points[middle], &wanted) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    for (size_t i = low ? low - 1 : 0; i <= low && i < clocks->point_count; i++)
        if (clocks->points[i].id == span->id)
            narrow(&range, seen_from(&clocks->points[i], wanted.at_ns));
    return range;
}
