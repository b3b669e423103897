/*
 * Leads the calls of a queue to its partitions (partitions.h).
 *
 * A partition has a value only while its root has one. So a call may go straight to a partition: by a token, or by the
 * handle's hint. Two rules keep it so:
 *
 * - A push that finds no value reads the root, and only then writes on the tag that it has found.
 * - A delete marks the root, then writes a tombstone to each partition, also to one without a value, and then deletes
 *   the root. So a push whose read of the root came before the mark either loses its write, or has its job deleted.
 */
#include "client/call/coordination/partitions.h"

#include "client/call/coordination/queue.h"
#include "core/base/minmax.h"
#include "core/register/key.h"

#include <stdlib.h>

enum {
    /* The last two decimal digits of an id are its partition. So ids stay small enough for JSON. */
    ID_FACTOR = 100,
    /* A token has `count + index` above these bits, and so it differs from all tokens of other registers. */
    TOKEN_BITS = 56,
    /* A handle trusts the number of partitions for this long, even if a delete or an import has replaced the root. */
    HINT_MS = 2000,
    PATIENCE_MS_MIN = 500,
    PATIENCE_ROUND_COUNT = 4,
    PATIENCE_DOUBLING_MAX = 12,
    /* A write that begins later would probably end with an unknown outcome. */
    LAST_TRY_MS = 80,
    /* Full hosts refuse all partitions alike, and AREG_EFULL must not turn into a timeout. */
    FULL_RETRY_COUNT = 3,
    DELETE_COUNT_MAX = 8,
};

static enum areg_call_kind kind_of(const struct machine *machine)
{
    return machine->request.kind;
}

/* ---------------------------------------------------------------- ids and tokens */

uint64_t partitions_show_id(const struct machine *machine, uint64_t stored_id)
{
    const struct partition partition = machine->queue.partition;
    return partition.count > 0 ? stored_id * ID_FACTOR + partition.index : stored_id;
}

uint64_t partitions_show_token(const struct machine *machine)
{
    const struct partition partition = machine->queue.partition;
    return (uint64_t)(partition.count + partition.index) << TOKEN_BITS | machine->token;
}

/* Only the driver's turn and the call's holds refer to the old key, so the call must have left them. */
static bool set_key(struct machine *machine, struct slice name, struct partition partition)
{
    char room[AREG_LOG_NAME_BYTES_MAX];
    const struct slice key = slice_copy(partition.count > 0 ? partition_key(name, partition, room) : name);
    if (!key.owner)
        return false;
    slice_unref(&machine->key);
    machine->key = key;
    machine->queue.partition = partition;
    return true;
}

enum areg_error partitions_follow_token(struct machine *machine)
{
    const uint32_t number = (uint32_t)(machine->token >> TOKEN_BITS);
    if (number < 2 || number >= 2 * AREG_PARTITION_COUNT_MAX || !partitioned_name_is_valid(machine->key))
        return AREG_OK;
    const uint32_t count = UINT32_C(1) << (31 - __builtin_clz(number));
    machine->token &= (UINT64_C(1) << TOKEN_BITS) - 1;
    return set_key(machine, machine->key, (struct partition){number - count, count})
               ? AREG_OK
               : machine_detail(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
}

/* ---------------------------------------------------------------- the rules of a push */

struct job_route partitions_route_of(const struct areg_call_request *request)
{
    const struct slice key = slice_borrow(request->order_key, request->order_key_bytes);
    return (struct job_route){.partition_count = (uint32_t)request->partition_count,
                              .has_key = key.at != NULL,
                              .key_hash = key.at ? (uint32_t)key_hash(key) : 0};
}

/* The detail of a fault is static. */
#define REFUSAL(count) [count] = {AREG_EINVAL, "the queue has " #count " partitions; " REFUSAL_END}
#define REFUSAL_END "the job was not added. Push it with that number or with none, or use a new queue"

struct call_fault partitions_check_push(struct stored_root root, struct job_route route)
{
    static const struct call_fault refusals[] = {REFUSAL(2),  REFUSAL(4),  REFUSAL(8),
                                                 REFUSAL(16), REFUSAL(32), REFUSAL(64)};
    static_assert(sizeof refusals / sizeof refusals[0] == AREG_PARTITION_COUNT_MAX + 1, "each number has a refusal");
    if (root.is_deleting)
        return (struct call_fault){AREG_EBUSY, QUEUE_DELETING_TEXT};
    if (route.partition_count == 0 || route.partition_count == root.partition_count)
        return (struct call_fault){0};
    if (root.partition_count > 0)
        return refusals[root.partition_count];
    return (struct call_fault){AREG_EINVAL, "the queue has no partitions, and keeps its order; the job was not added. "
                                            "Push it without partitions, or use a new queue"};
}

bool partitions_are_live(struct slice root, uint32_t count)
{
    struct stored_root stored;
    return stored_root_decode(root, &stored) && stored.partition_count == count && !stored.is_deleting;
}

/* NULL: the driver keeps no hints. */
static struct partition_hint *place_of_hint(const struct machine *machine, uint64_t name_hash)
{
    return machine->options.partition_hints ? &machine->options.partition_hints->of[name_hash % PARTITION_HINT_COUNT]
                                            : NULL;
}

struct partition_hint partitions_recall(const struct machine *machine, struct slice name)
{
    const uint64_t name_hash = key_hash(name);
    const struct partition_hint *hint = place_of_hint(machine, name_hash);
    const bool is_usable = hint && hint->name_hash == name_hash && machine->time.now_ns < hint->until_ns &&
                           partitioned_name_is_valid(name);
    return is_usable ? *hint : (struct partition_hint){0};
}

struct partition_hint partitions_remember(struct machine *machine, struct slice name, uint32_t count)
{
    const uint64_t now_ns = machine->time.now_ns;
    const struct partition_hint hint = {.name_hash = key_hash(name),
                                        .count = count,
                                        .until_ns = ns_after(now_ns, HINT_MS),
                                        .round_ns = now_ns - u64_min(now_ns, machine->try_ns)};
    struct partition_hint *place = place_of_hint(machine, hint.name_hash);
    if (place && (count > 0 || place->name_hash == hint.name_hash))
        *place = hint;
    return hint;
}

uint64_t partitions_patience_ns(const struct partition_hint *known, const struct failover *failover)
{
    const uint64_t first_ns = u64_max(PATIENCE_MS_MIN * (uint64_t)MS, PATIENCE_ROUND_COUNT * known->round_ns);
    return first_ns << u64_min(failover->silent_count, PATIENCE_DOUBLING_MAX);
}

bool partitions_fail_over(const struct machine *machine, struct failover *failover, enum areg_error error)
{
    if (ns_after(machine->time.now_ns, LAST_TRY_MS) >= machine->deadline_ns)
        return false;
    failover->silent_count += error == AREG_EUNAVAIL;
    return error == AREG_EUNAVAIL || (error == AREG_EFULL && failover->full_count++ < FULL_RETRY_COUNT);
}

/* ---------------------------------------------------------------- visits */

void partitions_end(struct machine *machine, enum areg_error error, const char *detail)
{
    machine->queue.partitions->has_ended = true;
    lease_after_update(machine, error, detail);
}

static bool is_random_push(const struct machine *machine)
{
    return kind_of(machine) == AREG_CALL_QUEUE_PUSH && !machine->queue.route.has_key;
}

/* A read has only a part of the call's time, if another partition would do as well. */
void partitions_limit_read(const struct machine *machine, struct submission *submission)
{
    const struct partitions *partitions = machine->queue.partitions;
    if (!partitions || submission->op.kind != CLIENT_GET ||
        !(is_random_push(machine) || kind_of(machine) == AREG_CALL_QUEUE_TAKE))
        return;
    if (partitions->is_arriving || looks_are_running(partitions->looks))
        submission->op.deadline_ns =
            u64_min(submission->op.deadline_ns,
                    submission->now_ns + partitions_patience_ns(&partitions->known, &partitions->failover));
}

static void arrive(struct machine *machine, const struct machine_outcome *outcome)
{
    struct partitions *partitions = machine->queue.partitions;
    if (outcome->error) {
        partitions_end(machine, outcome->error, outcome->detail);
        return;
    }
    if (!set_key(machine, partitions->name, partitions->next)) {
        partitions_end(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
        return;
    }
    backlog_fini(machine);
    machine->conflict_count = 0;
    machine->try_ns = machine->time.now_ns;
    partitions->is_arriving = partitions->next.count > 0;
    update_begin(machine);
}

/* In the sleep, the driver takes back the turn and the holds of the old key. */
static void go_to(struct machine *machine, struct partition next)
{
    machine->queue.partitions->next = next;
    machine->step.needs_turn = false;
    starving_reset(machine);
    machine_sleep(machine, machine->time.now_ns, arrive);
}

static void visit(struct machine *machine, uint32_t index)
{
    struct partitions *partitions = machine->queue.partitions;
    partitions->unvisited &= ~(UINT64_C(1) << index);
    go_to(machine, (struct partition){index, partitions->known.count});
}

static void visit_next(struct machine *machine)
{
    visit(machine, (uint32_t)__builtin_ctzll(machine->queue.partitions->unvisited));
}

void partitions_visit_any(struct machine *machine)
{
    uint64_t rest = machine->queue.partitions->unvisited;
    for (uint64_t skipped = random_below(&machine->random, (uint64_t)__builtin_popcountll(rest)); skipped; skipped--)
        rest &= rest - 1;
    visit(machine, (uint32_t)__builtin_ctzll(rest));
}

void partitions_return(struct machine *machine)
{
    partitions_remember(machine, machine->queue.partitions->name, 0);
    go_to(machine, (struct partition){0});
}

/* False: the call has ended. */
static bool note_root(struct machine *machine, struct partition_hint known)
{
    if (!machine->queue.partitions) {
        machine->queue.partitions = calloc(1, sizeof *machine->queue.partitions);
        if (!machine->queue.partitions) {
            lease_after_update(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
            return false;
        }
        machine->queue.partitions->name = slice_ref(machine->key);
    }
    machine->queue.partitions->known = known;
    machine->queue.partitions->unvisited = partitions_all(known.count);
    return true;
}

static void enter(struct machine *machine)
{
    const enum areg_call_kind kind = kind_of(machine);
    const uint32_t count = machine->queue.partitions->known.count;
    const uint64_t id = machine->request.id;
    CHECK(count > 0);
    if (is_random_push(machine))
        partitions_visit_any(machine);
    else if (kind == AREG_CALL_QUEUE_PUSH)
        visit(machine, machine->queue.route.key_hash % count);
    else if (kind == AREG_CALL_QUEUE_TAKE)
        looks_take(machine);
    else if (kind == AREG_CALL_QUEUE_COUNT)
        looks_count(machine);
    else if (kind == AREG_CALL_QUEUE_LIST || kind == AREG_CALL_QUEUE_DELETE || (kind == AREG_CALL_QUEUE_DROP && !id))
        visit_next(machine);
    else if (id % ID_FACTOR < count)
        visit(machine, (uint32_t)(id % ID_FACTOR));
    else
        partitions_end(machine, AREG_ENOTFOUND, QUEUE_NO_JOB_TEXT);
}

static bool may_follow_hint(const struct machine *machine)
{
    return (kind_of(machine) == AREG_CALL_QUEUE_PUSH || kind_of(machine) == AREG_CALL_QUEUE_TAKE) &&
           !machine->queue.partitions && !machine->queue.backlog && machine->holder.phase == LEASE_AS_REQUESTED;
}

bool partitions_have_hint(const struct machine *machine)
{
    if (!may_follow_hint(machine) || machine->step.op.kind != CLIENT_GET)
        return false;
    const struct stored_root root = {.partition_count = partitions_recall(machine, machine->key).count};
    return root.partition_count > 0 && !partitions_check_push(root, machine->queue.route).error;
}

/* The hint may have ended since the driver has asked. */
static void follow_hint(struct machine *machine)
{
    if (!partitions_have_hint(machine))
        update_begin(machine);
    else if (note_root(machine, partitions_recall(machine, machine->key)))
        enter(machine);
}

/* ---------------------------------------------------------------- the root */

/* A conditional write on the tag that was read last. `root` is NULL for a delete. */
static void write_root(struct machine *machine, const struct stored_root *root, machine_then_fn *then)
{
    machine->sent = root ? stored_root_encode(*root) : (struct slice){0};
    if (root && !machine->sent.owner) {
        lease_after_update(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
        return;
    }
    machine->step.needs_turn = true;
    machine_submit(machine,
                   (struct client_op){.kind = root ? CLIENT_PUT : CLIENT_DEL,
                                      .key = machine->key,
                                      .access = {.value = machine->sent,
                                                 .is_conditional = true,
                                                 .is_zero_exact = true,
                                                 .expected_tag = machine->update.read_tag}},
                   then);
}

/* Whatever has become of the root, no job was added yet. */
static void after_creating(struct machine *machine, const struct machine_outcome *outcome)
{
    slice_unref(&machine->sent);
    machine->try_ns = machine->time.now_ns;
    if (!outcome->error || outcome->error == AREG_ESTALE || outcome->error == AREG_EMAYBE)
        update_begin(machine);
    else
        lease_after_update(machine, outcome->error, outcome->detail);
}

static void after_marking(struct machine *machine, const struct machine_outcome *outcome)
{
    slice_unref(&machine->sent);
    machine->may_have_effect |= !outcome->error;
    if (!outcome->error || outcome->error == AREG_ESTALE)
        update_begin(machine);
    else
        partitions_end(machine, outcome->error, outcome->detail);
}

static void after_removing(struct machine *machine, const struct machine_outcome *outcome)
{
    if (outcome->error == AREG_ESTALE)
        update_begin(machine);
    else
        partitions_end(machine, outcome->error, outcome->detail);
}

/* If another delete was faster, this one may have removed partitions of the next queue. So it deletes that one, too. */
static void delete_root(struct machine *machine, struct stored_root root, struct tag tag)
{
    struct partitions *partitions = machine->queue.partitions;
    if (!root.is_deleting) {
        root.is_deleting = true;
        write_root(machine, &root, after_marking);
    } else if (tag_equal(tag, partitions->deleting_tag)) {
        write_root(machine, NULL, after_removing);
    } else if (partitions->delete_count++ < DELETE_COUNT_MAX) {
        partitions->deleting_tag = tag;
        machine->may_have_effect = true;
        enter(machine);
    } else {
        partitions_end(machine, AREG_EMAYBE,
                       "the queue keeps being created; stop the producers, and delete the queue again");
    }
}

static void after_confirming(struct machine *machine, const struct machine_outcome *outcome)
{
    if (outcome->error && outcome->error != AREG_ENOTFOUND)
        lease_after_update(machine, outcome->error, outcome->detail);
    else if (partitions_are_live(outcome->value, machine->queue.partition.count))
        update_edit(machine,
                    &(struct machine_outcome){.error = AREG_ENOTFOUND, .detail = "", .tag = machine->update.read_tag});
    else
        partitions_return(machine);
}

/* False: the usual edit has the answer. */
static bool take_root(struct machine *machine, const struct machine_outcome *outcome)
{
    const bool is_push = kind_of(machine) == AREG_CALL_QUEUE_PUSH;
    const bool is_delete = kind_of(machine) == AREG_CALL_QUEUE_DELETE;
    struct stored_root root = {.partition_count = machine->queue.route.partition_count};
    if (is_push && outcome->error && root.partition_count > 0) {
        write_root(machine, &root, after_creating);
        return true;
    }
    const bool is_root = stored_root_decode(outcome->value, &root) && partitioned_name_is_valid(machine->key);
    const struct partition_hint known = partitions_remember(
        machine, machine->key, is_root && !root.is_deleting && !is_delete ? root.partition_count : 0);
    const bool has_token = lease_action_of(machine) > LEASE_OBTAIN;
    if (!is_root || has_token || (!is_delete && partitions_check_push(root, machine->queue.route).error))
        return false;
    if (!note_root(machine, (struct partition_hint){.count = root.partition_count, .round_ns = known.round_ns}))
        return true;
    machine->queue.partitions->has_read_root = true;
    if (is_delete)
        delete_root(machine, root, outcome->tag);
    else
        enter(machine);
    return true;
}

bool partitions_take_over(struct machine *machine, const struct machine_outcome *outcome)
{
    if (machine->queue.partition.count == 0)
        return take_root(machine, outcome);
    if (!machine->queue.partitions) /* A token has led it there. */
        return false;
    machine->queue.partitions->is_arriving = false;
    if (!outcome->error || kind_of(machine) != AREG_CALL_QUEUE_PUSH)
        return false;
    machine_submit(machine, (struct client_op){.kind = CLIENT_GET, .key = machine->queue.partitions->name},
                   after_confirming);
    return true;
}

/* ---------------------------------------------------------------- after a visit */

static void list_next(struct machine *machine, const struct machine_outcome *outcome)
{
    queue_drop_jobs(machine);
    machine_restart_timeout(machine);
    if (outcome->error)
        partitions_end(machine, outcome->error, outcome->detail);
    else
        visit_next(machine);
}

static void go_on_listing(struct machine *machine)
{
    if (machine->result.count > 0)
        machine_pause(machine, list_next);
    else
        list_next(machine, &(struct machine_outcome){.detail = ""});
}

static void go_on_deleting(struct machine *machine)
{
    machine_restart_timeout(machine);
    if (machine->queue.partitions->unvisited)
        visit_next(machine);
    else
        partitions_return(machine);
}

static void go_on_pushing(struct machine *machine)
{
    struct partitions *partitions = machine->queue.partitions;
    if (!partitions->unvisited)
        partitions->unvisited = partitions_all(partitions->known.count);
    partitions_visit_any(machine);
}

bool partitions_are_visited(const struct machine *machine)
{
    return machine->queue.partitions && !machine->queue.partitions->has_ended && machine->queue.partition.count > 0 &&
           machine->holder.phase == LEASE_AS_REQUESTED;
}

bool partitions_go_on(struct machine *machine, enum areg_error error, const char *detail)
{
    const enum areg_call_kind kind = kind_of(machine);
    struct partitions *partitions = machine->queue.partitions;
    if (error == AREG_ESTALE && may_follow_hint(machine)) { /* The driver has refused the read of the root. */
        follow_hint(machine);
        return true;
    }
    if (!partitions || !partitions_are_visited(machine))
        return false;
    if (kind == AREG_CALL_QUEUE_TAKE)
        return error && looks_go_on(machine, error, detail);
    if (kind == AREG_CALL_QUEUE_LIST && !error && partitions->unvisited)
        go_on_listing(machine);
    else if (kind == AREG_CALL_QUEUE_DELETE && !error)
        go_on_deleting(machine);
    else if (kind == AREG_CALL_QUEUE_DROP && error == AREG_ENOTFOUND && !machine->request.id && partitions->unvisited)
        list_next(machine, &(struct machine_outcome){.detail = ""});
    else if (is_random_push(machine) && partitions_fail_over(machine, &partitions->failover, error))
        go_on_pushing(machine);
    else
        return false;
    return true;
}

/* ---------------------------------------------------------------- the end */

void partitions_fini(struct machine *machine)
{
    struct partitions *partitions = machine->queue.partitions;
    if (!partitions)
        return;
    slice_unref(&partitions->name);
    free(partitions->looks);
    free(partitions);
}

void partitions_check_state(const struct machine *machine)
{
    const struct partitions *partitions = machine->queue.partitions;
    if (partitions && looks_are_running(partitions->looks))
        CHECK(!machine->step.needs_turn && machine->step.op.kind == CLIENT_GET);
    else
        update_check_state(machine);
}
