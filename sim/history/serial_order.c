#include "sim/history/serial_order.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "sim/history/dependency_graph.h"

#include <stdlib.h>

#define NONE UINT32_MAX

enum role {
    ROLE_WRITE,
    ROLE_READ,
    ROLE_FINDING,      /* a compare-and-set found the version, but not its value */
    ROLE_NEXT_WRITE,   /* its own version is unknown, but directly follows this one */
    ROLE_MAYBE_DELETE, /* a delete that has no place, but may explain a floor tag */
};

/* What one operation did to one version of a key. */
struct access {
    struct tag version;
    uint32_t key_index;
    uint32_t op_index;
    enum role role;
};

/* What the checker has derived about one operation. */
struct op_facts {
    struct tag version; /* of a write: recorded, or matched by value */
    bool has_version;
    uint32_t txn_index;
    uint32_t read_index; /* of a write: its transaction's read of the key; or NONE */
};

struct txn {
    uint32_t first_index; /* of the operations that count, the one that began first; or NONE */
    uint32_t last_index;  /* the one that ended last */
    uint32_t proof_index; /* a write that has completed or was read; or NONE */
};

/* One of the successive states of a key. The first is the initial state. */
struct state {
    struct tag version;
    uint32_t node;         /* its transaction, or a helper if its write is unknown; NONE for the initial state */
    uint32_t op_index;     /* its write, or else a read */
    uint32_t value_count;  /* the states up to this one that have a value */
    uint32_t last_absent;  /* the last state without a value up to this one */
    uint32_t next_absent;  /* the first such state from this one on; or NONE */
    uint64_t start_ns_max; /* of the writes up to this one */
    uint64_t end_ns_min;   /* of the transactions that wrote or read this state or a later one */
};

struct serial_order {
    const struct serial_history *history;
    struct register_finding *finding;
    struct op_facts *facts;
    struct txn *txns;
    uint32_t txn_count;
    uint32_t *sorted; /* indices: first of all operations, then of the writes without a version, then of transactions */
    size_t unversioned_count;
    struct access *accesses; /* at most two for each operation */
    size_t access_count;
    struct state *states; /* of the current key */
    uint32_t state_count;
    uint64_t maybe_delete_ns; /* from then on, the current key may be absent in any state */
    struct dependency_graph graph;
};

static const struct history_op *op_at(const struct serial_order *order, uint32_t op_index)
{
    return &order->history->ops[op_index];
}

static struct txn *txn_of(const struct serial_order *order, uint32_t op_index)
{
    return &order->txns[order->facts[op_index].txn_index];
}

static uint64_t start_of(const struct serial_order *order, const struct txn *txn)
{
    return op_at(order, txn->first_index)->start_ns;
}

static uint64_t end_of(const struct serial_order *order, const struct txn *txn)
{
    return op_at(order, txn->last_index)->end_ns;
}

static void leave_out(const struct serial_order *order, uint32_t op_index)
{
    register_finding_leave_out(order->finding, 1, op_index, op_index);
}

/* ---------------------------------------------------------------- transactions */

static int compare_members(const void *a, const void *b, void *arg)
{
    const struct serial_history *history = arg;
    const uint32_t i = *(const uint32_t *)a;
    const uint32_t j = *(const uint32_t *)b;
    int result = u64_compare(history->ops[i].client, history->ops[j].client);
    if (!result)
        result = u64_compare(history->ops[i].txn, history->ops[j].txn);
    if (!result)
        result = u64_compare(history->ops[i].clock_id, history->ops[j].clock_id);
    if (!result && history->ops[i].txn)
        result = u64_compare(history->key_indices[i], history->key_indices[j]);
    if (!result && history->ops[i].txn)
        result = u64_compare(history->ops[i].kind, history->ops[j].kind);
    return result ? result : u64_compare(i, j);
}

static void group_txns(struct serial_order *order)
{
    struct serial_history history = *order->history;
    for (uint32_t i = 0; i < history.op_count; i++)
        order->sorted[i] = i;
    qsort_r(order->sorted, history.op_count, sizeof *order->sorted, compare_members, &history);
    const struct history_op *before = NULL;
    uint32_t read_index = NONE;
    for (size_t i = 0; i < history.op_count; i++) {
        const uint32_t op_index = order->sorted[i];
        const struct history_op *op = &history.ops[op_index];
        if (!before || !op->txn || op->txn != before->txn || op->client != before->client ||
            op->clock_id != before->clock_id) {
            order->txns[order->txn_count++] = (struct txn){NONE, NONE, NONE};
            read_index = NONE;
        }
        if (read_index != NONE && history.key_indices[read_index] != history.key_indices[op_index])
            read_index = NONE;
        order->facts[op_index] = (struct op_facts){op->version, op->has_version, order->txn_count - 1, read_index};
        if (op->kind == HISTORY_READ && op->status == HISTORY_OK && op->has_version)
            read_index = op_index;
        if (op->kind != HISTORY_READ && op->status == HISTORY_OK)
            txn_of(order, op_index)->proof_index = op_index;
        if (op->kind != HISTORY_READ && op->status != HISTORY_FAIL)
            read_index = NONE;
        before = op;
    }
}

/* The operation counts, so its transaction lasts at least as long. */
static void extend_txn(const struct serial_order *order, uint32_t op_index)
{
    struct txn *txn = txn_of(order, op_index);
    if (txn->first_index == NONE)
        txn->first_index = txn->last_index = op_index;
    if (op_at(order, op_index)->start_ns < start_of(order, txn))
        txn->first_index = op_index;
    if (op_at(order, op_index)->end_ns > end_of(order, txn))
        txn->last_index = op_index;
}

/* ---------------------------------------------------------------- accesses */

static int compare_accesses(const void *a, const void *b)
{
    const struct access *x = a;
    const struct access *y = b;
    int result = u64_compare(x->key_index, y->key_index);
    if (!result)
        result = tag_compare(x->version, y->version);
    if (!result)
        result = u64_compare(x->role, y->role);
    return result ? result : u64_compare(x->op_index, y->op_index);
}

static void add_access(struct serial_order *order, uint32_t op_index, enum role role, struct tag version)
{
    CHECK(order->access_count < 2 * order->history->op_count);
    order->accesses[order->access_count++] =
        (struct access){version, order->history->key_indices[op_index], op_index, role};
}

static bool is_reading(const struct access *access)
{
    return access->role == ROLE_READ || access->role == ROLE_FINDING;
}

/* Add the version that the operation has seen, if any. A refusal is later than the reads of its transaction. */
static void add_reading(struct serial_order *order, uint32_t op_index)
{
    const struct history_op *op = op_at(order, op_index);
    if (op->kind == HISTORY_READ && op->status == HISTORY_OK && op->has_version)
        add_access(order, op_index, ROLE_READ, op->version);
    else if (op->is_refused && !op->txn)
        add_access(order, op_index, ROLE_FINDING, op->version);
    else if (op->has_base && op->status == HISTORY_OK && !history_is_floor(op->base))
        add_access(order, op_index, ROLE_FINDING, op->base);
    else
        return;
    extend_txn(order, op_index);
}

/* ---------------------------------------------------------------- matching reads to writes */

static int compare_values(const struct serial_history *history, uint32_t i, uint32_t j)
{
    int result = u64_compare(history->key_indices[i], history->key_indices[j]);
    if (!result)
        result = u64_compare(history->ops[i].has_value, history->ops[j].has_value);
    if (!result && history->ops[i].has_value)
        result = u64_compare(history->ops[i].value_hash, history->ops[j].value_hash);
    return result;
}

static int compare_unversioned(const void *a, const void *b, void *arg)
{
    const struct serial_history *history = arg;
    const uint32_t i = *(const uint32_t *)a;
    const uint32_t j = *(const uint32_t *)b;
    int result = compare_values(history, i, j);
    if (!result)
        result = u64_compare(history->ops[i].status == HISTORY_FAIL, history->ops[j].status == HISTORY_FAIL);
    return result ? result : u64_compare(i, j);
}

/* The first two writes without a version that wrote the value of this read, failed ones last. */
static void find_unversioned(const struct serial_order *order, uint32_t read_index, uint32_t write_indices[2])
{
    size_t low = 0;
    for (size_t high = order->unversioned_count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (compare_values(order->history, order->sorted[middle], read_index) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    for (size_t i = 0; i < 2 && low + i < order->unversioned_count; i++)
        if (compare_values(order->history, order->sorted[low + i], read_index) == 0)
            write_indices[i] = order->sorted[low + i];
}

/* Find the write of a version that no write has recorded; it stays NONE if it is uncertain. False for a violation. */
static bool match_by_value(const struct serial_order *order, const struct access *read, uint32_t *write_index)
{
    const bool is_partial = order->history->is_partial;
    if (read->role == ROLE_FINDING) {
        if (!is_partial)
            leave_out(order, read->op_index);
        return true;
    }
    uint32_t found[2] = {NONE, NONE};
    find_unversioned(order, read->op_index, found);
    if (found[0] == NONE)
        return is_partial ||
               register_finding_accuse(order->finding, VIOLATION_UNKNOWN_VERSION, read->op_index, read->op_index);
    if (op_at(order, found[0])->status == HISTORY_FAIL)
        return is_partial || register_finding_accuse(order->finding, VIOLATION_FAILED_SEEN, found[0], read->op_index);
    if (is_partial || (found[1] != NONE && op_at(order, found[1])->status != HISTORY_FAIL)) {
        leave_out(order, read->op_index);
        return true;
    }
    struct op_facts *facts = &order->facts[found[0]];
    if (facts->has_version)
        return register_finding_accuse(order->finding, VIOLATION_UNKNOWN_VERSION, found[0], read->op_index);
    facts->has_version = true;
    facts->version = read->version;
    *write_index = found[0];
    return true;
}

/* Check the accesses to one version, of which the writes come first. False for a violation. */
static bool match_version(const struct serial_order *order, const struct access *at, const struct access *end)
{
    uint32_t write_index = NONE;
    uint32_t failed_index = NONE;
    for (; at < end && at->role == ROLE_WRITE; at++) {
        if (op_at(order, at->op_index)->status == HISTORY_FAIL)
            failed_index = at->op_index;
        else if (write_index == NONE)
            write_index = at->op_index;
        else
            return register_finding_accuse(order->finding, VIOLATION_VERSION_TWICE, write_index, at->op_index);
    }
    if (at == end)
        return true;
    if (history_is_floor(at->version)) {
        for (; at < end && at->role == ROLE_READ; at++)
            if (op_at(order, at->op_index)->has_value)
                return register_finding_accuse(order->finding, VIOLATION_UNKNOWN_VERSION, at->op_index, at->op_index);
        return true;
    }
    if (write_index == NONE && failed_index != NONE)
        return register_finding_accuse(order->finding, VIOLATION_FAILED_SEEN, failed_index, at->op_index);
    if (write_index == NONE && !match_by_value(order, at, &write_index))
        return false;
    if (write_index != NONE)
        txn_of(order, write_index)->proof_index = write_index;
    const uint32_t origin_index = write_index != NONE ? write_index : at->op_index;
    for (; at < end && at->role == ROLE_READ; at++)
        if (compare_values(order->history, origin_index, at->op_index) != 0)
            return register_finding_accuse(order->finding, VIOLATION_OTHER_VALUE, origin_index, at->op_index);
    return true;
}

/* Find the write of each version that was read, and so the transactions that took effect. False for a violation. */
static bool match_reads(struct serial_order *order)
{
    struct serial_history history = *order->history;
    for (uint32_t i = 0; i < history.op_count; i++) {
        const struct history_op *op = &history.ops[i];
        add_reading(order, i);
        if (op->kind != HISTORY_READ && op->has_version)
            add_access(order, i, ROLE_WRITE, op->version);
        else if (op->kind != HISTORY_READ)
            order->sorted[order->unversioned_count++] = i;
        else if (op->status == HISTORY_OK && !op->has_version)
            leave_out(order, i);
    }
    qsort_r(order->sorted, order->unversioned_count, sizeof *order->sorted, compare_unversioned, &history);
    qsort(order->accesses, order->access_count, sizeof *order->accesses, compare_accesses);
    const struct access *last = order->accesses + order->access_count;
    for (const struct access *first = order->accesses, *end = first; first < last; first = end) {
        while (end < last && end->key_index == first->key_index && tag_equal(end->version, first->version))
            end++;
        if (!match_version(order, first, end))
            return false;
    }
    return true;
}

/* Give a write that took effect its place among the versions of its key. False if that place is unknown. */
static bool place_write(struct serial_order *order, uint32_t op_index)
{
    const struct history_op *op = op_at(order, op_index);
    const struct op_facts *facts = &order->facts[op_index];
    extend_txn(order, op_index);
    if (facts->has_version) {
        add_access(order, op_index, ROLE_WRITE, facts->version);
    } else if (facts->read_index != NONE) {
        add_access(order, op_index, ROLE_NEXT_WRITE, op_at(order, facts->read_index)->version);
    } else if (op->has_base && !tag_is_zero(op->base)) {
        add_access(order, op_index, ROLE_NEXT_WRITE, op->base);
    } else {
        leave_out(order, op_index);
        return false;
    }
    return true;
}

/* Collect the accesses anew, now with only the writes that took effect. False for a violation. */
static bool place_writes(struct serial_order *order)
{
    order->access_count = 0;
    for (uint32_t i = 0; i < order->history->op_count; i++) {
        const struct history_op *op = op_at(order, i);
        const uint32_t proof_index = txn_of(order, i)->proof_index;
        add_reading(order, i);
        if (op->kind == HISTORY_READ || (op->status == HISTORY_FAIL && proof_index == NONE))
            continue;
        if (op->status == HISTORY_FAIL)
            return register_finding_accuse(order->finding, VIOLATION_HALF_FAILED, proof_index, i);
        const struct op_facts *facts = &order->facts[i];
        if (proof_index != NONE && facts->has_version && facts->read_index != NONE &&
            tag_compare(facts->version, op_at(order, facts->read_index)->version) < 0)
            return register_finding_accuse(order->finding, VIOLATION_STALE_WRITE, facts->read_index, i);
        if ((proof_index == NONE || !place_write(order, i)) && op->kind == HISTORY_DELETE)
            add_access(order, i, ROLE_MAYBE_DELETE, TAG_ZERO);
    }
    qsort(order->accesses, order->access_count, sizeof *order->accesses, compare_accesses);
    return true;
}

/* ---------------------------------------------------------------- dependencies on one key */

/* Append the state that this access writes, or that it reads from an unknown write. */
static void add_state(struct serial_order *order, const struct access *access)
{
    const struct state *before = &order->states[order->state_count - 1];
    const bool is_written = !is_reading(access);
    const bool has_value = access->role == ROLE_FINDING || op_at(order, access->op_index)->has_value;
    const uint64_t start_ns = is_written ? start_of(order, txn_of(order, access->op_index)) : 0;
    const struct state state = {
        .version = access->version,
        .node = is_written ? order->facts[access->op_index].txn_index : order->graph.node_count++,
        .op_index = access->op_index,
        .value_count = before->value_count + has_value,
        .last_absent = has_value ? before->last_absent : order->state_count,
        .start_ns_max = start_ns > before->start_ns_max ? start_ns : before->start_ns_max,
        .end_ns_min = UINT64_MAX,
    };
    if (access->role == ROLE_FINDING)
        order->maybe_delete_ns = 0;
    if (before->node != NONE && before->node != state.node)
        dependency_graph_add(&order->graph, (struct dependency_edge){
                                                before->node, state.node, {before->op_index, state.op_index, false}});
    order->states[order->state_count++] = state;
}

static void list_states(struct serial_order *order, const struct access *at, const struct access *end)
{
    order->states[0] = (struct state){.node = NONE, .end_ns_min = UINT64_MAX};
    order->state_count = 1;
    order->maybe_delete_ns = order->history->is_partial ? 0 : UINT64_MAX;
    for (; at < end; at++) {
        const uint64_t start_ns = op_at(order, at->op_index)->start_ns;
        if (at->role == ROLE_MAYBE_DELETE && start_ns < order->maybe_delete_ns)
            order->maybe_delete_ns = start_ns;
        if (at->role == ROLE_MAYBE_DELETE || (is_reading(at) && history_is_floor(at->version)))
            continue;
        if (!is_reading(at) || !tag_equal(order->states[order->state_count - 1].version, at->version))
            add_state(order, at);
        struct state *state = &order->states[order->state_count - 1];
        const uint64_t end_ns = end_of(order, txn_of(order, at->op_index));
        if (end_ns < state->end_ns_min)
            state->end_ns_min = end_ns;
    }
    struct state after = {.next_absent = NONE, .end_ns_min = UINT64_MAX};
    for (uint32_t i = order->state_count; i-- > 0;) {
        struct state *state = &order->states[i];
        state->next_absent = state->last_absent == i ? i : after.next_absent;
        if (after.end_ns_min < state->end_ns_min)
            state->end_ns_min = after.end_ns_min;
        after = *state;
    }
}

/* The states that a read may have seen. */
struct state_range {
    uint32_t first;
    uint32_t last;
};

/* Conditions on a state; each holds for all states up to some point. */
struct state_bounds {
    struct tag below;
    uint64_t begun_by_ns;
    uint64_t ended_before_ns; /* UINT64_MAX: no condition */
};

/* The last state that meets the conditions, or else the initial state. */
static uint32_t last_state_within(const struct serial_order *order, struct state_bounds bounds)
{
    uint32_t low = 1;
    for (uint32_t high = order->state_count; low < high;) {
        const uint32_t middle = low + (high - low) / 2;
        const struct state *state = &order->states[middle];
        if (tag_compare(state->version, bounds.below) < 0 && state->start_ns_max <= bounds.begun_by_ns &&
            (bounds.ended_before_ns == UINT64_MAX || state->end_ns_min < bounds.ended_before_ns))
            low = middle + 1;
        else
            high = middle;
    }
    return low - 1;
}

/* If no state fits a floor tag, this gives the nearest one, so that a cycle shows the contradiction. */
static struct state_range states_below_floor(const struct serial_order *order, const struct access *read)
{
    const struct txn *txn = txn_of(order, read->op_index);
    struct state_range range = {
        .first = last_state_within(order, (struct state_bounds){TAG_ABOVE_ALL, UINT64_MAX, start_of(order, txn)}),
        .last = last_state_within(order, (struct state_bounds){read->version, end_of(order, txn), UINT64_MAX}),
    };
    if (order->maybe_delete_ns == UINT64_MAX || order->maybe_delete_ns > end_of(order, txn))
        range = (struct state_range){order->states[range.first].next_absent, order->states[range.last].last_absent};
    if (range.first > range.last)
        range.first = range.last;
    const struct state *first = &order->states[range.first];
    if (first->last_absent != range.first || first->value_count != order->states[range.last].value_count)
        leave_out(order, read->op_index);
    return range;
}

/* A read comes after the write of its state, and before the next write. */
static void add_read_edges(struct serial_order *order, uint32_t op_index, struct state_range range)
{
    const uint32_t node = order->facts[op_index].txn_index;
    const struct state *seen = &order->states[range.first];
    const struct state *next = &order->states[range.last + 1];
    if (seen->node != NONE)
        dependency_graph_add(&order->graph,
                             (struct dependency_edge){seen->node, node, {seen->op_index, op_index, false}});
    if (range.last + 1 < order->state_count && next->node != node)
        dependency_graph_add(&order->graph,
                             (struct dependency_edge){node, next->node, {op_index, next->op_index, false}});
}

static void add_key_edges(struct serial_order *order, const struct access *at, const struct access *end)
{
    list_states(order, at, end);
    for (uint32_t position = 0; at < end; at++) {
        if (!is_reading(at))
            continue;
        if (history_is_floor(at->version)) {
            add_read_edges(order, at->op_index, states_below_floor(order, at));
            continue;
        }
        while (!tag_equal(order->states[position].version, at->version))
            position++;
        add_read_edges(order, at->op_index, (struct state_range){position, position});
    }
}

/* ---------------------------------------------------------------- real time */

static int compare_ends(const void *a, const void *b, void *arg)
{
    const struct serial_order *order = arg;
    const uint32_t i = *(const uint32_t *)a;
    const uint32_t j = *(const uint32_t *)b;
    const int result = u64_compare(end_of(order, &order->txns[i]), end_of(order, &order->txns[j]));
    return result ? result : u64_compare(i, j);
}

/* The ends of the transactions form a chain of helpers. Each transaction follows the last end before its start. */
static void add_time_edges(struct serial_order *order)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < order->txn_count; i++)
        if (order->txns[i].first_index != NONE)
            order->sorted[count++] = i;
    qsort_r(order->sorted, count, sizeof *order->sorted, compare_ends, order);
    const uint32_t chain = order->graph.node_count;
    order->graph.node_count += count;
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t node = order->sorted[i];
        const struct txn *txn = &order->txns[node];
        const struct dependency reason = {txn->last_index, txn->first_index, true};
        dependency_graph_add(&order->graph, (struct dependency_edge){node, chain + i, reason});
        if (i > 0)
            dependency_graph_add(&order->graph, (struct dependency_edge){chain + i - 1, chain + i, reason});
        uint32_t low = 0;
        for (uint32_t high = i; low < high;) {
            const uint32_t middle = low + (high - low) / 2;
            if (end_of(order, &order->txns[order->sorted[middle]]) < start_of(order, txn))
                low = middle + 1;
            else
                high = middle;
        }
        if (low > 0)
            dependency_graph_add(&order->graph, (struct dependency_edge){chain + low - 1, node, reason});
    }
}

/* ---------------------------------------------------------------- the history */

static enum areg_error check_history(struct serial_order *order, struct serial_finding *finding)
{
    group_txns(order);
    if (!match_reads(order) || !place_writes(order))
        return AREG_OK;
    order->graph.txn_count = order->graph.node_count = order->txn_count;
    const struct access *last = order->accesses + order->access_count;
    for (const struct access *first = order->accesses, *end = first; first < last; first = end) {
        while (end < last && end->key_index == first->key_index)
            end++;
        add_key_edges(order, first, end);
    }
    add_time_edges(order);
    const enum areg_error error = dependency_graph_find_cycle(&order->graph, finding);
    if (finding->cycle_length > 0)
        finding->found.violation.kind = VIOLATION_CYCLE;
    return error;
}

enum areg_error serial_order_check(const struct serial_history *history, struct serial_finding *finding)
{
    CHECK(history->op_count > 0);
    *finding = (struct serial_finding){0};
    if (history->op_count > UINT32_MAX / 4) /* An operation causes up to three nodes. */
        return AREG_ENOMEM;
    struct serial_order order = {
        .history = history,
        .finding = &finding->found,
        .facts = calloc(history->op_count, sizeof *order.facts),
        .txns = calloc(history->op_count, sizeof *order.txns),
        .sorted = calloc(history->op_count, sizeof *order.sorted),
        .accesses = calloc(2 * history->op_count, sizeof *order.accesses),
        .states = calloc(2 * history->op_count + 1, sizeof *order.states),
    };
    const bool has_memory = order.facts && order.txns && order.sorted && order.accesses && order.states;
    const enum areg_error error = has_memory ? check_history(&order, finding) : AREG_ENOMEM;
    dependency_graph_fini(&order.graph);
    free(order.facts);
    free(order.txns);
    free(order.sorted);
    free(order.accesses);
    free(order.states);
    return error;
}
