#include "sim/history/atomicity.h"

#include "core/base/array.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/register/key.h"
#include "sim/history/value_order.h"
#include "sim/history/version_order.h"

#include <stdlib.h>
#include <string.h>

struct recorded_times {
    uint64_t start_ns;
    uint64_t end_ns;
};

struct atomicity {
    struct history_op *ops;
    uint32_t *key_indices; /* for each operation, the index of its key */
    size_t op_count;
    size_t op_room;
    size_t key_index_room;
    /* Keys in order of first use, and a hash table that holds their indices plus 1 (0: empty slot). */
    struct slice *keys;
    size_t key_count;
    size_t key_room;
    uint32_t *table;
    size_t table_room; /* a power of two */
    struct atomicity_counts counts;
    struct clocks clocks;
    struct recorded_times *recorded; /* of the operations whose times a check has converted */
    size_t recorded_count;
};

struct atomicity *atomicity_create(void)
{
    return calloc(1, sizeof(struct atomicity));
}

void atomicity_destroy(struct atomicity *atomicity)
{
    if (!atomicity)
        return;
    for (size_t i = 0; i < atomicity->key_count; i++)
        slice_unref(&atomicity->keys[i]);
    free(atomicity->keys);
    free(atomicity->table);
    free(atomicity->key_indices);
    free(atomicity->ops);
    free(atomicity->recorded);
    clocks_fini(&atomicity->clocks);
    free(atomicity);
}

const struct history_op *atomicity_op(const struct atomicity *atomicity, uint32_t op_index)
{
    CHECK(op_index < atomicity->op_count);
    return &atomicity->ops[op_index];
}

struct history_op atomicity_recorded_op(const struct atomicity *atomicity, uint32_t op_index)
{
    struct history_op op = *atomicity_op(atomicity, op_index);
    if (op_index < atomicity->recorded_count) {
        op.start_ns = atomicity->recorded[op_index].start_ns;
        op.end_ns = atomicity->recorded[op_index].end_ns;
    }
    return op;
}

const struct clocks *atomicity_clocks(const struct atomicity *atomicity)
{
    return &atomicity->clocks;
}

struct slice atomicity_key(const struct atomicity *atomicity, uint32_t op_index)
{
    CHECK(op_index < atomicity->op_count);
    return atomicity->keys[atomicity->key_indices[op_index]];
}

const struct atomicity_counts *atomicity_counts(const struct atomicity *atomicity)
{
    return &atomicity->counts;
}

/* ---------------------------------------------------------------- adding operations */

/* The table slot that holds the key, or the empty slot where it belongs. */
static size_t find_slot(const struct atomicity *atomicity, struct slice key)
{
    size_t slot = key_hash(key) & (atomicity->table_room - 1);
    while (atomicity->table[slot] && !slice_equal(atomicity->keys[atomicity->table[slot] - 1], key))
        slot = (slot + 1) & (atomicity->table_room - 1);
    return slot;
}

/* Keep the table at most half full. */
static bool grow_table(struct atomicity *atomicity)
{
    if (atomicity->key_count * 2 < atomicity->table_room)
        return true;
    const size_t new_room = atomicity->table_room ? atomicity->table_room * 2 : 1024;
    uint32_t *table = calloc(new_room, sizeof *table);
    if (!table)
        return false;
    free(atomicity->table);
    atomicity->table = table;
    atomicity->table_room = new_room;
    for (size_t i = 0; i < atomicity->key_count; i++)
        table[find_slot(atomicity, atomicity->keys[i])] = (uint32_t)i + 1;
    return true;
}

static bool find_or_add_key(struct atomicity *atomicity, struct slice key, uint32_t *key_index)
{
    if (!grow_table(atomicity))
        return false;
    const size_t slot = find_slot(atomicity, key);
    if (atomicity->table[slot] == 0) {
        if (!array_grow((void **)&atomicity->keys, atomicity->key_count, &atomicity->key_room, sizeof *atomicity->keys))
            return false;
        const struct slice copy = slice_copy(key);
        if (!copy.owner)
            return false;
        atomicity->keys[atomicity->key_count++] = copy;
        atomicity->table[slot] = (uint32_t)atomicity->key_count;
    }
    *key_index = atomicity->table[slot] - 1;
    return true;
}

enum areg_error atomicity_add(struct atomicity *atomicity, const struct history_op *op, struct slice key)
{
    CHECK(key.bytes > 0);
    if (atomicity->op_count == UINT32_MAX - 1)
        return AREG_EBUSY;
    uint32_t key_index;
    if (!array_grow((void **)&atomicity->ops, atomicity->op_count, &atomicity->op_room, sizeof *atomicity->ops) ||
        !array_grow((void **)&atomicity->key_indices, atomicity->op_count, &atomicity->key_index_room,
                    sizeof *atomicity->key_indices) ||
        !find_or_add_key(atomicity, key, &key_index))
        return AREG_ENOMEM;
    const enum areg_error error = clocks_add_op(&atomicity->clocks, op);
    if (error)
        return error;
    atomicity->key_indices[atomicity->op_count] = key_index;
    atomicity->ops[atomicity->op_count++] = *op;
    struct atomicity_counts *counts = &atomicity->counts;
    if (counts->ops == 0 || op->start_ns < counts->start_ns)
        counts->start_ns = op->start_ns;
    counts->ops++;
    counts->txn_ops += op->txn != 0;
    counts->registers = atomicity->key_count;
    counts->by_kind[op->kind]++;
    counts->by_status[op->status]++;
    return AREG_OK;
}

enum areg_error atomicity_add_readings(struct atomicity *atomicity, uint64_t id,
                                       const struct history_readings *readings)
{
    return clocks_add_readings(&atomicity->clocks, id, readings);
}

/* ---------------------------------------------------------------- checking */

/* Group the operation indices by register, keeping their order. `ends` receives the end of each group. */
static void sort_by_register(const struct atomicity *atomicity, uint32_t *op_indices, uint32_t *ends)
{
    for (size_t i = 0; i < atomicity->op_count; i++)
        ends[atomicity->key_indices[i]]++;
    uint32_t begin = 0;
    for (size_t i = 0; i < atomicity->key_count; i++) {
        const uint32_t count = ends[i];
        ends[i] = begin;
        begin += count;
    }
    for (size_t i = 0; i < atomicity->op_count; i++)
        op_indices[ends[atomicity->key_indices[i]]++] = (uint32_t)i;
}

static void take_finding(struct opinion *opinion, const struct register_finding *finding, struct slice key)
{
    if (finding->violation.kind == VIOLATION_NONE) {
        if (opinion->ops_left_out == 0)
            memcpy(opinion->left_out, finding->left_out, sizeof opinion->left_out);
        opinion->ops_left_out += finding->left_out_count;
        opinion->registers_passed += finding->left_out_count == 0;
    } else if (opinion->registers_violated++ == 0) {
        opinion->violation = finding->violation;
        opinion->violated_key = key;
    }
}

/* A base is a version, so values alone cannot show whether it was respected. */
static void leave_out_bases(const struct register_history *history, struct register_finding *finding)
{
    for (size_t i = 0; i < history->op_count; i++) {
        const struct history_op *op = &history->ops[history->op_indices[i]];
        if (op->has_base && (op->status != HISTORY_FAIL || op->is_refused))
            register_finding_leave_out(finding, 1, history->op_indices[i], history->op_indices[i]);
    }
}

static enum areg_error check_register(const struct register_history *history, unsigned flags, struct slice key,
                                      struct verdict *verdict)
{
    enum areg_error (*const checkers[])(const struct register_history *, struct register_finding *) = {
        [CHECKER_VERSIONS] = version_order_check, [CHECKER_VALUES] = value_order_check};
    bool is_violated = false;
    bool is_passed = false;
    for (unsigned i = 0; i < CHECKER_COUNT; i++) {
        if (!(flags & 1u << i))
            continue;
        struct register_finding finding;
        const enum areg_error error = checkers[i](history, &finding);
        if (error)
            return error;
        if (i == CHECKER_VALUES)
            leave_out_bases(history, &finding);
        take_finding(&verdict->opinions[i], &finding, key);
        is_violated = is_violated || finding.violation.kind;
        is_passed = is_passed || (!finding.violation.kind && finding.left_out_count == 0);
    }
    verdict->registers_violated += is_violated;
    verdict->registers_open += !is_violated && !is_passed;
    return AREG_OK;
}

enum areg_error atomicity_check(const struct atomicity *atomicity, unsigned flags, struct verdict *verdict)
{
    CHECK(flags & (ATOMICITY_BY_VERSIONS | ATOMICITY_BY_VALUES));
    *verdict = (struct verdict){0};
    if (atomicity->op_count == 0)
        return AREG_OK;
    uint32_t *op_indices = malloc(atomicity->op_count * sizeof *op_indices);
    uint32_t *ends = calloc(atomicity->key_count, sizeof *ends);
    enum areg_error error = op_indices && ends ? AREG_OK : AREG_ENOMEM;
    if (!error)
        sort_by_register(atomicity, op_indices, ends);
    uint32_t begin = 0;
    for (size_t i = 0; !error && i < atomicity->key_count; i++) {
        const struct register_history history = {
            .ops = atomicity->ops,
            .op_indices = op_indices + begin,
            .op_count = ends[i] - begin,
            .is_partial = flags & ATOMICITY_PARTIAL,
        };
        error = check_register(&history, flags, atomicity->keys[i], verdict);
        begin = ends[i];
    }
    free(op_indices);
    free(ends);
    if (error || atomicity->counts.txn_ops == 0 || !(flags & ATOMICITY_BY_VERSIONS))
        return error;
    const struct serial_history history = {
        .ops = atomicity->ops,
        .key_indices = atomicity->key_indices,
        .op_count = atomicity->op_count,
        .is_partial = flags & ATOMICITY_PARTIAL,
    };
    return serial_order_check(&history, &verdict->serial);
}

/* ---------------------------------------------------------------- several clocks */

static bool keep_recorded_times(struct atomicity *atomicity)
{
    struct recorded_times *recorded = realloc(atomicity->recorded, atomicity->op_count * sizeof *recorded);
    if (!recorded)
        return false;
    for (size_t i = atomicity->recorded_count; i < atomicity->op_count; i++)
        recorded[i] = (struct recorded_times){atomicity->ops[i].start_ns, atomicity->ops[i].end_ns};
    atomicity->recorded = recorded;
    atomicity->recorded_count = atomicity->op_count;
    return true;
}

/* A contradiction may show only with some references, but it puts all readings in doubt. */
static enum areg_error find_problem(struct clocks *clocks, struct clock_finding *finding)
{
    for (size_t i = 0; i < clocks->span_count; i++) {
        const uint64_t id = clocks->spans[i].id;
        uint64_t contradicted_id;
        const enum areg_error error = clocks_refer_to(clocks, id, &contradicted_id);
        if (contradicted_id)
            *finding =
                (struct clock_finding){.problem = CLOCK_PROBLEM_CONTRADICTED, .problem_ids = {id, contradicted_id}};
        if (error || contradicted_id)
            return error;
        for (size_t j = 0; j < clocks->span_count && !finding->problem; j++) {
            const struct clock_span *other = &clocks->spans[j];
            if (j != i && !time_range_is_known(clocks_convert(clocks, other, other->start_ns)))
                *finding = (struct clock_finding){.problem = id && other->id ? CLOCK_PROBLEM_UNMEASURED
                                                                             : CLOCK_PROBLEM_UNNAMED,
                                                  .problem_ids = {id, other->id}};
        }
    }
    return AREG_OK;
}

/* Times before the reference began all become 0. Equal times are concurrent, so this adds no order. */
static uint64_t clamp_time(int64_t at_ns)
{
    return at_ns < 0 ? 0 : (uint64_t)at_ns;
}

/* Give all operations times of the reference, and raise the bound to what this has cost. */
static void widen_ops(struct atomicity *atomicity, const struct clock_span *reference, struct clock_finding *finding)
{
    uint64_t least_ns = UINT64_MAX;
    atomicity->counts.start_ns = UINT64_MAX;
    for (size_t i = 0; i < atomicity->op_count; i++) {
        struct history_op *op = &atomicity->ops[i];
        const struct recorded_times recorded = atomicity->recorded[i];
        op->start_ns = recorded.start_ns;
        op->end_ns = recorded.end_ns;
        if (op->clock_id != reference->id) {
            const struct clock_span *span = clocks_find(&atomicity->clocks, op->clock_id);
            struct time_range start = {INT64_MIN, INT64_MAX};
            struct time_range end = start;
            if (finding->problem != CLOCK_PROBLEM_CONTRADICTED) {
                start = clocks_convert(&atomicity->clocks, span, recorded.start_ns);
                end = recorded.end_ns == UINT64_MAX ? start : clocks_convert(&atomicity->clocks, span, recorded.end_ns);
            }
            const uint64_t latest_ns = end.latest_ns == INT64_MAX ? UINT64_MAX - 1 : clamp_time(end.latest_ns);
            const uint64_t width_ns = u64_max((uint64_t)start.latest_ns - (uint64_t)start.earliest_ns,
                                              (uint64_t)end.latest_ns - (uint64_t)end.earliest_ns);
            op->start_ns = u64_min(clamp_time(start.earliest_ns), latest_ns);
            op->end_ns = recorded.end_ns == UINT64_MAX ? UINT64_MAX : latest_ns;
            least_ns = u64_min(least_ns, width_ns);
            if (op->start_ns <= reference->end_ns && latest_ns >= reference->start_ns)
                finding->bound_ns = u64_max(finding->bound_ns, width_ns);
        }
        atomicity->counts.start_ns = u64_min(atomicity->counts.start_ns, op->start_ns);
    }
    /* Runs that do not overlap have a bound, too. */
    finding->bound_ns = u64_max(finding->bound_ns, least_ns);
}

static bool has_violation(const struct verdict *verdict)
{
    return verdict->registers_violated > 0 || verdict->serial.found.violation.kind != VIOLATION_NONE;
}

/* The first verdict with a violation counts; otherwise the first one that is incomplete. */
enum areg_error atomicity_check_with_clocks(struct atomicity *atomicity, unsigned flags, struct verdict *verdict)
{
    struct clocks *clocks = &atomicity->clocks;
    if (!clocks_are_several(clocks))
        return atomicity_check(atomicity, flags, verdict);
    struct clock_finding finding = {0};
    *verdict = (struct verdict){0};
    enum areg_error error = keep_recorded_times(atomicity) ? find_problem(clocks, &finding) : AREG_ENOMEM;
    for (size_t i = 0; !error && i < clocks->span_count && !has_violation(verdict); i++) {
        struct verdict next;
        uint64_t contradicted_id;
        finding.reference_id = clocks->spans[i].id;
        error = clocks_refer_to(clocks, finding.reference_id, &contradicted_id);
        if (error)
            return error;
        widen_ops(atomicity, &clocks->spans[i], &finding);
        error = atomicity_check(atomicity, flags, &next);
        if (has_violation(&next) || (verdict->registers_open == 0 && verdict->serial.found.left_out_count == 0))
            *verdict = next;
    }
    verdict->clocks = finding;
    if (finding.problem) {
        verdict->registers_open = atomicity->key_count - verdict->registers_violated;
        for (unsigned i = 0; i < CHECKER_COUNT; i++)
            verdict->opinions[i].registers_passed = 0;
    }
    return error;
}
