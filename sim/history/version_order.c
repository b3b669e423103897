#include "sim/history/version_order.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/cluster/floor.h"

#include <stdlib.h>

/* An operation and its version. A write without a version gets the version under which its value was read. */
struct versioned {
    struct tag version;
    uint32_t op_index;
    bool is_found; /* in the first of `versioned` with this version: the version has taken effect */
    bool is_guess; /* in `effective`: another write may be the source of this version */
};

/* A write without a version. It can explain a read whose version belongs to no other write. */
struct unversioned {
    uint64_t value_hash;
    uint64_t start_ns;
    bool has_value;
    bool has_failed;
    uint32_t op_index;
    uint32_t taken_count; /* in the first write of each value: how many writes of the value were assigned a version */
};

/* The beginning or the end of an operation that took effect. */
struct moment {
    uint64_t at_ns;
    uint32_t position; /* index into `effective` */
};

struct version_order {
    const struct register_history *history;
    struct register_finding *finding;
    struct versioned *versioned; /* sorted by version */
    size_t versioned_count;
    struct unversioned *unversioned; /* sorted by value, then unknown before failed, then by start */
    size_t unversioned_count;
    struct versioned *effective; /* the operations that took effect */
    size_t effective_count;
    struct moment *starts;
    struct moment *ends;
    bool has_bases;
    bool has_loose_write; /* of unknown outcome, and without a version */
};

static int compare_versioned(const void *a, const void *b)
{
    const struct versioned *x = a;
    const struct versioned *y = b;
    const int order = tag_compare(x->version, y->version);
    return order ? order : u64_compare(x->op_index, y->op_index);
}

static int compare_values(const struct unversioned *a, const struct unversioned *b)
{
    const int order = u64_compare(a->has_value, b->has_value);
    return order ? order : u64_compare(a->value_hash, b->value_hash);
}

static int compare_unversioned(const void *a, const void *b)
{
    const struct unversioned *x = a;
    const struct unversioned *y = b;
    int order = compare_values(x, y);
    if (!order)
        order = u64_compare(x->has_failed, y->has_failed);
    if (!order)
        order = u64_compare(x->start_ns, y->start_ns);
    return order ? order : u64_compare(x->op_index, y->op_index);
}

static int compare_moments(const void *a, const void *b)
{
    const struct moment *x = a;
    const struct moment *y = b;
    const int order = u64_compare(x->at_ns, y->at_ns);
    return order ? order : u64_compare(x->position, y->position);
}

static const struct history_op *op_at(const struct version_order *order, uint32_t op_index)
{
    return &order->history->ops[op_index];
}

static bool accuse(const struct version_order *order, enum violation_kind kind, uint32_t a, uint32_t b)
{
    return register_finding_accuse(order->finding, kind, a, b);
}

static void add_effective(struct version_order *order, struct tag version, uint32_t op_index)
{
    CHECK(order->effective_count < order->history->op_count);
    order->effective[order->effective_count++] = (struct versioned){.version = version, .op_index = op_index};
}

static bool same_value(const struct history_op *a, const struct history_op *b)
{
    return a->has_value == b->has_value && (!a->has_value || a->value_hash == b->value_hash);
}

/* ---------------------------------------------------------------- matching reads to writes */

/*
 * Choose a write without a version that may have written what was read: one of unknown outcome, else one that has
 * failed. Versions are assigned in ascending order, each to the write that began first. No other choice does better,
 * since a write with an older version may have begun earlier.
 */
static const struct unversioned *take_unversioned(struct version_order *order, const struct history_op *read)
{
    const struct unversioned wanted = {.has_value = read->has_value, .value_hash = read->value_hash};
    size_t low = 0;
    for (size_t high = order->unversioned_count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (compare_values(&order->unversioned[middle], &wanted) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    if (low == order->unversioned_count)
        return NULL;
    struct unversioned *first = &order->unversioned[low];
    const size_t position = low + first->taken_count;
    if (position == order->unversioned_count || compare_values(&order->unversioned[position], &wanted) != 0)
        return NULL;
    if (!order->unversioned[position].has_failed)
        first->taken_count++;
    return &order->unversioned[position];
}

static bool has_twin(const struct version_order *order, const struct unversioned *write)
{
    const struct unversioned *next = write + 1;
    return (write > order->unversioned && compare_values(write - 1, write) == 0) ||
           (next < order->unversioned + order->unversioned_count && !next->has_failed &&
            compare_values(write, next) == 0);
}

/* All operations that have the same version. */
struct version_group {
    const struct versioned *first;
    size_t count;
    const struct versioned *write;  /* the write that completed or has an unknown outcome; may be NULL */
    const struct versioned *failed; /* a failed write; may be NULL */
    bool was_read;
};

/*
 * Find the source of a version that was read, but that no completed or unknown write carries. The source is a write of
 * unknown outcome without a version, or lies before a partial history. Records a violation and returns false if there
 * is no source, or if the version belongs to a failed write.
 */
static bool find_origin(struct version_order *order, const struct version_group *group, uint32_t read_index,
                        uint32_t *origin_index)
{
    if (group->failed)
        return accuse(order, VIOLATION_FAILED_SEEN, group->failed->op_index, read_index);
    const struct unversioned *guess = take_unversioned(order, op_at(order, read_index));
    if (guess && !guess->has_failed) {
        add_effective(order, group->first->version, guess->op_index);
        order->effective[order->effective_count - 1].is_guess = order->history->is_partial || has_twin(order, guess);
        *origin_index = guess->op_index;
        return true;
    }
    if (guess)
        return accuse(order, VIOLATION_FAILED_SEEN, guess->op_index, read_index);
    *origin_index = read_index;
    return order->history->is_partial || accuse(order, VIOLATION_UNKNOWN_VERSION, read_index, read_index);
}

/* Check the reads of one version against its write. */
static bool check_reads(struct version_order *order, const struct version_group *group)
{
    bool has_origin = group->write != NULL;
    uint32_t origin_index = has_origin ? group->write->op_index : 0;
    for (size_t i = 0; i < group->count; i++) {
        const uint32_t read_index = group->first[i].op_index;
        const struct history_op *read = op_at(order, read_index);
        if (read->kind != HISTORY_READ)
            continue;
        if (history_is_floor(read->version)) {
            if (read->has_value)
                return accuse(order, VIOLATION_UNKNOWN_VERSION, read_index, read_index);
        } else {
            if (!has_origin && !find_origin(order, group, read_index, &origin_index))
                return false;
            has_origin = true;
            if (!same_value(op_at(order, origin_index), read))
                return accuse(order, VIOLATION_OTHER_VALUE, origin_index, read_index);
        }
        add_effective(order, read->version, read_index);
    }
    return true;
}

static bool check_version(struct version_order *order, const struct versioned *first, size_t count)
{
    struct version_group group = {.first = first, .count = count};
    for (size_t i = 0; i < count; i++) {
        const struct history_op *op = op_at(order, first[i].op_index);
        if (op->kind == HISTORY_READ) {
            group.was_read = true;
            continue;
        }
        if (op->status == HISTORY_FAIL) {
            group.failed = &first[i];
            continue;
        }
        if (tag_is_zero(op->version))
            return accuse(order, VIOLATION_ZERO_WRITTEN, first[i].op_index, first[i].op_index);
        if (group.write)
            return accuse(order, VIOLATION_VERSION_TWICE, group.write->op_index, first[i].op_index);
        group.write = &first[i];
    }
    if (group.write && (op_at(order, group.write->op_index)->status == HISTORY_OK || group.was_read))
        add_effective(order, group.write->version, group.write->op_index);
    return check_reads(order, &group);
}

static bool check_versions(struct version_order *order)
{
    qsort(order->versioned, order->versioned_count, sizeof *order->versioned, compare_versioned);
    qsort(order->unversioned, order->unversioned_count, sizeof *order->unversioned, compare_unversioned);
    for (size_t first = 0; first < order->versioned_count;) {
        size_t end = first + 1;
        while (end < order->versioned_count &&
               tag_equal(order->versioned[first].version, order->versioned[end].version))
            end++;
        const size_t effective_count = order->effective_count;
        if (!check_version(order, &order->versioned[first], end - first))
            return false;
        order->versioned[first].is_found = order->effective_count > effective_count;
        first = end;
    }
    return true;
}

/* ---------------------------------------------------------------- compare-and-set */

/* The position of the first operation with this version or a larger one. */
static size_t find_version(const struct versioned *sorted, size_t count, struct tag version)
{
    size_t low = 0;
    for (size_t high = count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (tag_compare(sorted[middle].version, version) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/*
 * Whether `finder` can have found the key absent below this floor, after `*version` had taken effect. If so, raise
 * `*version` to the oldest delete that explains it.
 */
static bool find_delete(const struct version_order *order, const struct history_op *finder, struct tag floor,
                        struct tag *version)
{
    if (tag_is_zero(*version))
        return true;
    if (order->has_loose_write || order->history->is_partial)
        return tag_compare(*version, floor) < 0;
    for (size_t i = find_version(order->versioned, order->versioned_count, *version);
         i < order->versioned_count && tag_compare(order->versioned[i].version, floor) < 0; i++) {
        const struct history_op *op = op_at(order, order->versioned[i].op_index);
        if (op->kind == HISTORY_DELETE && op->status != HISTORY_FAIL && op->start_ns <= finder->end_ns) {
            *version = op->version;
            return true;
        }
    }
    return false;
}

/* Whether the base of this write allows `before` as the version before it. The base zero matches every floor. */
static bool may_follow(const struct version_order *order, const struct versioned *write, struct tag before)
{
    const struct history_op *op = op_at(order, write->op_index);
    if (!history_is_floor(op->base))
        return tag_compare(before, op->base) <= 0;
    const struct tag floor = {write->version.z - write->version.z % FLOOR_STEP_Z, 0};
    return find_delete(order, op, tag_is_zero(op->base) ? floor : op->base, &before);
}

/* A compare-and-set has found this version, so its write has taken effect. */
static bool require_version(struct version_order *order, struct tag version, uint32_t finder_index)
{
    if (history_is_floor(version))
        return true;
    struct versioned *first = order->versioned + find_version(order->versioned, order->versioned_count, version);
    const struct versioned *at = first;
    for (; at < order->versioned + order->versioned_count && tag_equal(at->version, version); at++) {
        if (first->is_found)
            return true;
        if (op_at(order, at->op_index)->status == HISTORY_INFO) {
            first->is_found = true;
            add_effective(order, version, at->op_index);
            return true;
        }
    }
    if (at > first)
        return accuse(order, VIOLATION_BASE_UNKNOWN, first->op_index, finder_index);
    if (order->history->is_partial)
        return true;
    if (!order->has_loose_write)
        return accuse(order, VIOLATION_BASE_UNKNOWN, finder_index, finder_index);
    register_finding_leave_out(order->finding, 1, finder_index, finder_index);
    return true;
}

/* The writes that this adds to `effective` are visited in turn. */
static bool require_bases(struct version_order *order)
{
    for (size_t i = 0; i < order->effective_count; i++) {
        const uint32_t op_index = order->effective[i].op_index;
        const struct history_op *op = op_at(order, op_index);
        if (!op->has_base)
            continue;
        if (op->is_refused && tag_equal(op->version, op->base))
            return accuse(order, VIOLATION_BASE_REFUSED, op_index, op_index);
        if (order->effective[i].is_guess)
            register_finding_leave_out(order->finding, 1, op_index, op_index);
        else if (!require_version(order, op->is_refused ? op->version : op->base, op_index))
            return false;
    }
    return true;
}

static bool check_bases(struct version_order *order)
{
    if (!require_bases(order))
        return false;
    qsort(order->effective, order->effective_count, sizeof *order->effective, compare_versioned);
    for (size_t i = 0; i < order->effective_count; i++) {
        const struct versioned *write = &order->effective[i];
        const struct history_op *op = op_at(order, write->op_index);
        if (!op->has_base || op->is_refused || write->is_guess)
            continue;
        if (tag_compare(op->base, write->version) >= 0)
            return accuse(order, VIOLATION_BASE_MISSED, write->op_index, write->op_index);
        size_t first = find_version(order->effective, i, write->version);
        while (first > 0 && history_is_floor(order->effective[first - 1].version))
            first--;
        if (first > 0 && !may_follow(order, write, order->effective[first - 1].version))
            return accuse(order, VIOLATION_BASE_MISSED, order->effective[first - 1].op_index, write->op_index);
    }
    return true;
}

/* ---------------------------------------------------------------- real-time order */

/* Visit the operations in order of start time, and compare each with the newest version that had ended before. */
static bool check_time(struct version_order *order)
{
    for (uint32_t i = 0; i < order->effective_count; i++) {
        const struct history_op *op = op_at(order, order->effective[i].op_index);
        order->starts[i] = (struct moment){op->start_ns, i};
        order->ends[i] = (struct moment){op->end_ns, i};
    }
    qsort(order->starts, order->effective_count, sizeof *order->starts, compare_moments);
    qsort(order->ends, order->effective_count, sizeof *order->ends, compare_moments);
    const struct versioned *newest = NULL;
    const struct moment *end = order->ends;
    for (size_t i = 0; i < order->effective_count; i++) {
        struct versioned *later = &order->effective[order->starts[i].position];
        for (; end->at_ns < order->starts[i].at_ns; end++)
            if (!newest || tag_compare(order->effective[end->position].version, newest->version) > 0)
                newest = &order->effective[end->position];
        const struct history_op *op = op_at(order, later->op_index);
        if (history_is_floor(later->version)) { /* It is no point in time, but stands for a delete below it. */
            struct tag version = newest ? newest->version : TAG_ZERO;
            later->version = find_delete(order, op, later->version, &version) ? version : TAG_ZERO;
        }
        const int comparison = newest ? tag_compare(later->version, newest->version) : 1;
        const bool is_write = op->kind != HISTORY_READ && !op->is_refused;
        if (comparison == 0 && is_write)
            return accuse(order, VIOLATION_FUTURE_READ, newest->op_index, later->op_index);
        if (comparison < 0)
            return accuse(order, is_write ? VIOLATION_STALE_WRITE : VIOLATION_STALE_READ, newest->op_index,
                          later->op_index);
    }
    return true;
}

/* ---------------------------------------------------------------- one register */

/* Collect the relevant operations. Returns false if a completed operation has no version. */
static bool take_ops(struct version_order *order)
{
    for (size_t i = 0; i < order->history->op_count; i++) {
        const uint32_t op_index = order->history->op_indices[i];
        const struct history_op *op = op_at(order, op_index);
        if (op->status == HISTORY_OK && !op->has_version) {
            register_finding_leave_out(order->finding, order->history->op_count, op_index, op_index);
            return false;
        }
        if (op->kind == HISTORY_READ && op->status != HISTORY_OK)
            continue;
        order->has_bases |= op->has_base;
        order->has_loose_write |= op->status == HISTORY_INFO && !op->has_version;
        if (op->is_refused)
            add_effective(order, op->version, op_index);
        if (op->has_version)
            order->versioned[order->versioned_count++] =
                (struct versioned){.version = op->version, .op_index = op_index};
        else
            order->unversioned[order->unversioned_count++] = (struct unversioned){
                .value_hash = op->has_value ? op->value_hash : 0,
                .start_ns = op->start_ns,
                .has_value = op->has_value,
                .has_failed = op->status == HISTORY_FAIL,
                .op_index = op_index,
            };
    }
    return true;
}

enum areg_error version_order_check(const struct register_history *history, struct register_finding *finding)
{
    CHECK(history->op_count > 0 && history->op_count < UINT32_MAX);
    *finding = (struct register_finding){0};
    struct version_order order = {
        .history = history,
        .finding = finding,
        .versioned = malloc(history->op_count * sizeof *order.versioned),
        .unversioned = malloc(history->op_count * sizeof *order.unversioned),
        .effective = malloc(history->op_count * sizeof *order.effective),
        .starts = malloc(history->op_count * sizeof *order.starts),
        .ends = malloc(history->op_count * sizeof *order.ends),
    };
    enum areg_error error = AREG_ENOMEM;
    if (!order.versioned || !order.unversioned || !order.effective || !order.starts || !order.ends)
        goto out;
    error = AREG_OK;
    if (take_ops(&order) && check_versions(&order) && (!order.has_bases || check_bases(&order)))
        (void)check_time(&order);
out:
    free(order.versioned);
    free(order.unversioned);
    free(order.effective);
    free(order.starts);
    free(order.ends);
    return error;
}
