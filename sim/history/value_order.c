#include "sim/history/value_order.h"

#include "core/base/check.h"
#include "core/base/minmax.h"

#include <stdlib.h>

/* How a cluster (a write and its reads) is identified. */
enum identity_kind {
    BY_VALUE,           /* the value's hash */
    BY_DELETES_VERSION, /* the delete's version */
    BY_ITSELF,          /* the operation's index: a delete or an empty read without a version */
};

/* The sort order within a group. */
enum role {
    ROLE_FAILED_WRITE,
    ROLE_WRITE, /* may have had an effect */
    ROLE_READ,
};

/* An operation on a value, or on its absence. */
struct sighting {
    uint64_t identity[2];
    uint32_t op_index;
    uint8_t identity_kind;
    uint8_t role;
};

/* The earliest end and the latest start in a cluster, and the operations that have them. */
struct zone {
    uint64_t first_end_ns;
    uint64_t last_start_ns;
    uint32_t first_end_op;
    uint32_t last_start_op;
};

struct value_order {
    const struct register_history *history;
    struct register_finding *finding;
    struct sighting *sightings;
    size_t sighting_count;
    struct sighting *joined; /* scratch space for join_writes() */
    struct zone *zones;
    size_t zone_count;
    bool joins_writes; /* treat all writes of one value as one cluster; this may miss a valid order */
    bool has_joined;
    bool has_left_out_end;
    uint32_t first_left_out_end; /* the earliest-ending operation on a value that was left out */
    uint64_t first_delete_ns;    /* the beginning of the first delete that may have had an effect */
    bool has_initial_read;
    uint32_t last_initial_read; /* the read of the initial state that began last */
};

static int compare_identities(const struct sighting *a, const struct sighting *b)
{
    int order = u64_compare(a->identity_kind, b->identity_kind);
    if (!order)
        order = u64_compare(a->identity[0], b->identity[0]);
    return order ? order : u64_compare(a->identity[1], b->identity[1]);
}

static int compare_sightings(const void *a, const void *b)
{
    const struct sighting *x = a;
    const struct sighting *y = b;
    int order = compare_identities(x, y);
    if (!order)
        order = u64_compare(x->role, y->role);
    return order ? order : u64_compare(x->op_index, y->op_index);
}

static bool is_forward(const struct zone *zone)
{
    return zone->first_end_ns < zone->last_start_ns;
}

/* Forward zones first, by their beginnings. */
static int compare_zones(const void *a, const void *b)
{
    const struct zone *x = a;
    const struct zone *y = b;
    int order = u64_compare(!is_forward(x), !is_forward(y));
    if (!order)
        order = u64_compare(x->first_end_ns, y->first_end_ns);
    return order ? order : u64_compare(x->first_end_op, y->first_end_op);
}

static const struct history_op *op_at(const struct value_order *order, uint32_t op_index)
{
    return &order->history->ops[op_index];
}

static bool accuse(const struct value_order *order, enum violation_kind kind, uint32_t a, uint32_t b)
{
    return register_finding_accuse(order->finding, kind, a, b);
}

/* ---------------------------------------------------------------- absence */

/* Handle a read that found no value and whose version matches no delete. */
static void take_absence(struct value_order *order, uint32_t read_index)
{
    const struct history_op *read = op_at(order, read_index);
    const bool is_initial = (read->has_version && tag_is_zero(read->version)) ||
                            (!order->history->is_partial && read->end_ns < order->first_delete_ns);
    if (!is_initial) {
        register_finding_leave_out(order->finding, 1, read_index, read_index);
        return;
    }
    if (!order->has_initial_read || op_at(order, order->last_initial_read)->start_ns < read->start_ns)
        order->last_initial_read = read_index;
    order->has_initial_read = true;
}

/* ---------------------------------------------------------------- clusters */

/* The sightings of one value, or of one delete. */
struct group {
    const struct sighting *failed;
    const struct sighting *writes;
    const struct sighting *reads;
    size_t failed_count;
    size_t write_count;
    size_t read_count;
};

static void add_zone(struct value_order *order, const struct sighting *sightings, size_t count)
{
    CHECK(count > 0 && order->zone_count < order->history->op_count);
    struct zone zone = {.first_end_ns = UINT64_MAX, .first_end_op = sightings[0].op_index};
    zone.last_start_op = zone.first_end_op;
    for (size_t i = 0; i < count; i++) {
        const struct history_op *op = op_at(order, sightings[i].op_index);
        if (op->end_ns < zone.first_end_ns) {
            zone.first_end_ns = op->end_ns;
            zone.first_end_op = sightings[i].op_index;
        }
        if (op->start_ns > zone.last_start_ns) {
            zone.last_start_ns = op->start_ns;
            zone.last_start_op = sightings[i].op_index;
        }
    }
    order->zones[order->zone_count++] = zone;
}

/*
 * If a value was never read, each of its writes is a separate cluster. A write of unknown outcome never conflicts: it
 * has no end, so it can always come last.
 */
static void take_unread(struct value_order *order, const struct group *group)
{
    for (size_t i = 0; i < group->write_count; i++)
        add_zone(order, &group->writes[i], 1);
}

/* Check reads whose value has no write, or only failed writes. */
static bool check_orphans(struct value_order *order, const struct group *group)
{
    if (group->reads->identity_kind != BY_VALUE) {
        for (size_t i = 0; i < group->read_count; i++)
            take_absence(order, group->reads[i].op_index);
        return true;
    }
    const uint32_t read_index = group->reads->op_index;
    if (group->failed_count)
        return accuse(order, VIOLATION_FAILED_SEEN, group->failed->op_index, read_index);
    if (!order->history->is_partial)
        return accuse(order, VIOLATION_UNKNOWN_VALUE, read_index, read_index);
    add_zone(order, group->reads, group->read_count);
    return true;
}

/* Make one cluster of all writes and reads of a value. Returns false if none of the writes can come first in it. */
static bool join_writes(struct value_order *order, const struct group *group)
{
    struct sighting *block = order->joined;
    size_t count = 0;
    uint64_t first_end_ns = UINT64_MAX;
    for (const struct sighting *at = group->writes; at < group->reads + group->read_count; at++) {
        const struct history_op *op = op_at(order, at->op_index);
        if (op->end_ns == UINT64_MAX)
            continue; /* a write of unknown outcome need not have taken effect */
        block[count++] = *at;
        first_end_ns = op->end_ns < first_end_ns ? op->end_ns : first_end_ns;
    }
    add_zone(order, block, count);
    for (size_t i = 0; i < group->write_count; i++)
        if (op_at(order, group->writes[i].op_index)->start_ns <= first_end_ns)
            return true;
    return false;
}

static void leave_out(struct value_order *order, const struct group *group)
{
    register_finding_leave_out(order->finding, group->write_count + group->read_count, group->writes[0].op_index,
                               group->writes[1].op_index);
    for (size_t i = 0; i < group->write_count + group->read_count; i++) {
        const uint32_t op_index = group->writes[i].op_index; /* the reads follow the writes in the array */
        if (!order->has_left_out_end ||
            op_at(order, op_index)->end_ns < op_at(order, order->first_left_out_end)->end_ns)
            order->first_left_out_end = op_index;
        order->has_left_out_end = true;
    }
}

/* No read may end before the first write of its value begins. */
static bool check_future_reads(const struct value_order *order, const struct group *group)
{
    uint32_t write_index = group->writes[0].op_index;
    for (size_t i = 1; i < group->write_count; i++)
        if (op_at(order, group->writes[i].op_index)->start_ns < op_at(order, write_index)->start_ns)
            write_index = group->writes[i].op_index;
    for (size_t i = 0; i < group->read_count; i++)
        if (op_at(order, group->reads[i].op_index)->end_ns < op_at(order, write_index)->start_ns)
            return accuse(order, VIOLATION_FUTURE_READ, group->reads[i].op_index, write_index);
    return true;
}

static bool check_group(struct value_order *order, const struct group *group)
{
    if (group->read_count == 0) {
        take_unread(order, group);
        return true;
    }
    if (group->write_count == 0)
        return check_orphans(order, group);
    if (group->write_count > 1 && order->joins_writes && group->reads->identity_kind == BY_VALUE) {
        order->has_joined = true;
        return join_writes(order, group);
    }
    if (group->write_count > 1) {
        leave_out(order, group);
        /* A value that repeats may also have been written before a partial history began. */
        return order->history->is_partial || check_future_reads(order, group);
    }
    if (!check_future_reads(order, group))
        return false;
    add_zone(order, group->writes, 1 + group->read_count); /* the reads follow the write in the array */
    return true;
}

/* Starting at `at`, skip the sightings that have this role and the same identity as `first`. */
static const struct sighting *find_end(const struct value_order *order, const struct sighting *first,
                                       const struct sighting *at, enum role role)
{
    const struct sighting *end = order->sightings + order->sighting_count;
    while (at < end && at->role == role && compare_identities(first, at) == 0)
        at++;
    return at;
}

static bool check_groups(struct value_order *order)
{
    qsort(order->sightings, order->sighting_count, sizeof *order->sightings, compare_sightings);
    const struct sighting *end = order->sightings + order->sighting_count;
    for (const struct sighting *first = order->sightings; first < end;) {
        struct group group = {.failed = first};
        group.writes = find_end(order, first, group.failed, ROLE_FAILED_WRITE);
        group.reads = find_end(order, first, group.writes, ROLE_WRITE);
        const struct sighting *next = find_end(order, first, group.reads, ROLE_READ);
        group.failed_count = (size_t)(group.writes - group.failed);
        group.write_count = (size_t)(group.reads - group.writes);
        group.read_count = (size_t)(next - group.reads);
        CHECK(next > first);
        if (!check_group(order, &group))
            return false;
        first = next;
    }
    return true;
}

/* ---------------------------------------------------------------- zones */

/* No operation on a written value may precede a read of the initial state. */
static bool check_initial_reads(const struct value_order *order)
{
    if (!order->has_initial_read)
        return true;
    const uint64_t last_start_ns = op_at(order, order->last_initial_read)->start_ns;
    for (size_t i = 0; i < order->zone_count; i++)
        if (order->zones[i].first_end_ns < last_start_ns)
            return accuse(order, VIOLATION_FORGOTTEN, order->zones[i].first_end_op, order->last_initial_read);
    if (order->has_left_out_end && op_at(order, order->first_left_out_end)->end_ns < last_start_ns)
        return accuse(order, VIOLATION_FORGOTTEN, order->first_left_out_end, order->last_initial_read);
    return true;
}

/* Find an operation that lies entirely inside `outer`, among the two that define `inner`. */
static bool find_inner(const struct value_order *order, const struct zone *inner, const struct zone *outer,
                       uint32_t *op_index)
{
    const uint32_t candidates[] = {inner->first_end_op, inner->last_start_op};
    for (unsigned i = 0; i < 2; i++) {
        const struct history_op *op = op_at(order, candidates[i]);
        *op_index = candidates[i];
        if (outer->first_end_ns < op->start_ns && op->end_ns < outer->last_start_ns)
            return true;
    }
    return false;
}

/* Report two clusters that must each precede the other, with only the operations needed to show it. */
static bool accuse_zones(const struct value_order *order, const struct zone *a, const struct zone *b)
{
    CHECK(a->first_end_ns < b->last_start_ns && b->first_end_ns < a->last_start_ns);
    uint32_t inner;
    const bool is_b_inner = find_inner(order, b, a, &inner);
    const bool is_a_inner = !is_b_inner && find_inner(order, a, b, &inner);
    accuse(order, VIOLATION_VALUE_RETURNED, is_a_inner ? inner : a->first_end_op,
           is_a_inner ? inner : a->last_start_op);
    violation_add_op(&order->finding->violation, is_b_inner ? inner : b->first_end_op);
    violation_add_op(&order->finding->violation, is_b_inner ? inner : b->last_start_op);
    return false;
}

/*
 * The last forward zone that begins before `at_ns`, or NULL. Forward zones do not overlap, so it also ends last.
 */
static const struct zone *find_forward(const struct zone *zones, size_t forward_count, uint64_t at_ns)
{
    size_t low = 0;
    for (size_t high = forward_count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (zones[middle].first_end_ns < at_ns)
            low = middle + 1;
        else
            high = middle;
    }
    return low ? &zones[low - 1] : NULL;
}

static bool check_zones(const struct value_order *order)
{
    qsort(order->zones, order->zone_count, sizeof *order->zones, compare_zones);
    size_t forward_count = 0;
    while (forward_count < order->zone_count && is_forward(&order->zones[forward_count]))
        forward_count++;
    /* If any two overlap, so do two neighbours. */
    for (size_t i = 1; i < forward_count; i++)
        if (order->zones[i].first_end_ns < order->zones[i - 1].last_start_ns)
            return accuse_zones(order, &order->zones[i - 1], &order->zones[i]);
    for (size_t i = forward_count; i < order->zone_count; i++) {
        const struct zone *backward = &order->zones[i];
        const struct zone *around = find_forward(order->zones, forward_count, backward->last_start_ns);
        if (around && backward->first_end_ns < around->last_start_ns)
            return accuse_zones(order, around, backward);
    }
    return true;
}

/* ---------------------------------------------------------------- one register */

static struct sighting make_sighting(uint32_t op_index, const struct history_op *op)
{
    struct sighting sighting = {.op_index = op_index};
    sighting.role = op->kind == HISTORY_READ ? ROLE_READ : op->status == HISTORY_FAIL ? ROLE_FAILED_WRITE : ROLE_WRITE;
    if (op->has_value) {
        sighting.identity_kind = BY_VALUE;
        sighting.identity[0] = op->value_hash;
    } else if (op->has_version && !tag_is_zero(op->version)) {
        sighting.identity_kind = BY_DELETES_VERSION;
        sighting.identity[0] = op->version.z;
        sighting.identity[1] = op->version.w;
    } else {
        sighting.identity_kind = BY_ITSELF;
        sighting.identity[0] = op_index;
    }
    return sighting;
}

/* Collect the relevant operations. Failed deletes and reads without a result constrain nothing. */
static void take_ops(struct value_order *order)
{
    order->first_delete_ns = UINT64_MAX;
    for (size_t i = 0; i < order->history->op_count; i++) {
        const uint32_t op_index = order->history->op_indices[i];
        const struct history_op *op = op_at(order, op_index);
        if ((op->status == HISTORY_FAIL && op->kind == HISTORY_DELETE) ||
            (op->status != HISTORY_OK && op->kind == HISTORY_READ))
            continue;
        order->sightings[order->sighting_count++] = make_sighting(op_index, op);
        if (op->kind == HISTORY_DELETE && op->start_ns < order->first_delete_ns)
            order->first_delete_ns = op->start_ns;
    }
}

/* Returns false if no order was found. If writes were joined, an order that separates them may still exist. */
static bool find_order(struct value_order *order)
{
    *order->finding = (struct register_finding){0};
    order->zone_count = 0;
    order->has_initial_read = order->has_left_out_end = false;
    return check_groups(order) && check_initial_reads(order) && check_zones(order);
}

enum areg_error value_order_check(const struct register_history *history, struct register_finding *finding)
{
    CHECK(history->op_count > 0 && history->op_count < UINT32_MAX);
    struct value_order order = {
        .history = history,
        .finding = finding,
        .sightings = malloc(history->op_count * sizeof *order.sightings),
        .joined = malloc(history->op_count * sizeof *order.joined),
        .zones = malloc(history->op_count * sizeof *order.zones),
        .joins_writes = true,
    };
    const bool has_memory = order.sightings && order.joined && order.zones;
    if (has_memory) {
        take_ops(&order);
        const bool has_order = find_order(&order);
        order.joins_writes = false;
        if (!has_order && order.has_joined)
            (void)find_order(&order);
    }
    free(order.sightings);
    free(order.joined);
    free(order.zones);
    return has_memory ? AREG_OK : AREG_ENOMEM;
}
