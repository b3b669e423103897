/*
 * The calls of transactions. client/txn/ has the protocol. This file adds time, encryption, the tries, and the request
 * key: one more written key, whose value is the reply.
 */
#include "client/call/inside.h"

#include "client/call/coordination/pushes.h"
#include "client/call/coordination/stored.h"
#include "client/call/coordination/transaction_state.h"
#include "core/base/minmax.h"
#include "core/plant.h"
#include "core/register/key.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static_assert((int)TXN_SLOT_COUNT <= (int)MACHINE_SLOT_COUNT, "each operation needs a slot of the driver");
static_assert(sizeof((struct client_done){0}.detail) >= sizeof((struct areg_txn){0}.detail) &&
                  sizeof((struct machine){0}.detail) >= sizeof((struct areg_txn){0}.detail),
              "name_key() needs the room");

enum {
    KEEP_MS_DEFAULT = 24 * 60 * 60 * 1000,
    /* A commit has at least so long to free its keys, also after its deadline. */
    FREEING_MS = 1000,
    /* A try keeps its turn so long while its function runs. That may itself be waiting for the turn. */
    FUNCTION_TURN_MS = 100,
};

typedef void op_end_fn(struct machine *machine, enum areg_error error, const char *detail);

struct transact {
    struct slice request; /* counted; empty: none */
    bool has_txn;         /* it has made `result.txn` busy */
    struct txn_op *op;    /* NULL: none runs */
    op_end_fn *then;
    bool has_next; /* `op` has handed out `next`, which is not submitted yet */
    struct submission next;
    struct slice slot_keys[TXN_SLOT_COUNT]; /* lent by `op` */
    uint64_t freeing_end_ns;                /* 0: the commit is not freeing its keys */
    uint64_t reply_end_ns;  /* until then, the reply of a commit with an unknown outcome cannot expire */
    bool may_write_late;    /* a write without a lock had an unknown outcome, which no read can settle */
    bool was_refused;       /* the commit has found a queue or the hosts full */
    bool has_unknown_write; /* an operation of `op` has ended with AREG_EMAYBE before the deadline */
    struct pushes *pushes;  /* NULL: no commit with jobs runs */
    struct slice turn_key;  /* counted; a key that an earlier try wanted to write */

    size_t read_count;
    struct slice *reads; /* counted; the keys to read, and later their values */
    struct areg_entry *entries;
    struct areg_key *written;
};

static bool has_tries(const struct machine *machine)
{
    return machine->request.kind == AREG_CALL_TRANSACT;
}

static struct areg_tag public_tag(struct tag tag)
{
    return (struct areg_tag){tag.z, tag.w};
}

/* Put the key before the detail of its error, unless that would cut off the advice at the end. */
static void name_key(const struct machine *machine, struct slice key, enum areg_error error, char *detail)
{
    char name[KEY_TEXT_BYTES];
    char named[sizeof machine->result.txn->detail];
    if (!error)
        return;
    const int length = snprintf(named, sizeof named, "%skey \"%s\": %s",
                                slice_equal(key, machine->transact->request) ? "request " : "", key_print(key, name),
                                detail[0] ? detail : error_sentence(error));
    if (length > 0 && (size_t)length < sizeof named)
        memcpy(detail, named, (size_t)length + 1);
}

/* Whether the cause lies with the operation's key, its shard or its pool. */
static bool is_about_key(enum areg_error error)
{
    return error != AREG_ENOTFOUND && error != AREG_ESTALE && error != AREG_EMAYBE && error != AREG_ECANCELED &&
           error != AREG_ENOMEM;
}

/* ---------------------------------------------------------------- operations of client/txn/ */

static void drive(struct machine *machine);

static void after_operation(struct machine *machine, const struct machine_outcome *outcome)
{
    struct transact *transact = machine->transact;
    if (outcome->done) {
        transact->may_write_late |= outcome->error == AREG_EMAYBE && !machine->step.has_locks;
        transact->has_unknown_write |= outcome->error == AREG_EMAYBE && machine->time.now_ns < machine->deadline_ns;
        if (outcome->error == AREG_EBUSY)
            starving_note_yield(machine);
        if (is_about_key(outcome->error))
            name_key(machine, transact->slot_keys[outcome->slot], outcome->error, outcome->done->detail);
        runner_take_slot(txn_op_runner(transact->op), machine->time, outcome->slot, outcome->done);
    } else {
        transact->has_next = false;
        machine_pass_outcome(machine, txn_op_runner(transact->op), outcome);
    }
    drive(machine);
}

static void after_submit(struct machine *machine)
{
    /* Only now does the commit hold up others. Until its first lock, it queues like any call. */
    machine->step.is_urgent = machine->step.has_locks;
    machine->transact->has_next = false;
    drive(machine);
}

static void drive(struct machine *machine)
{
    struct transact *transact = machine->transact;
    const struct txn_result *found = txn_op_result(transact->op);
    if (found) {
        const struct txn_result result = *found;
        txn_op_destroy(transact->op);
        transact->op = NULL;
        transact->freeing_end_ns = 0;
        machine->step.slot = 0;
        machine->step.has_locks = machine->step.is_urgent = false;
        if (result.least_bytes > 0)
            machine->result.data_bytes = result.least_bytes;
        transact->then(machine, result.error, result.detail);
        return;
    }
    if (!transact->freeing_end_ns && txn_op_is_freeing(transact->op))
        transact->freeing_end_ns = ns_after(machine->time.now_ns, FREEING_MS);
    transact->has_next =
        transact->has_next || runner_hand_out(txn_op_runner(transact->op), machine->time, &transact->next);
    if (!transact->has_next) {
        machine_sleep(machine, UINT64_MAX, after_operation);
        machine->step.kind = MACHINE_AWAIT;
        return;
    }
    machine->step.has_locks |= transact->next.op.access.is_on_version;
    machine->step.slot = transact->next.slot;
    transact->slot_keys[transact->next.slot] = transact->next.op.key;
    transact->next.op.deadline_ns = transact->freeing_end_ns;
    machine_submit(machine, transact->next.op, after_operation);
    machine->submitted = after_submit;
}

static void run(struct machine *machine, struct txn_op *op, op_end_fn *then)
{
    machine->transact->op = op;
    machine->transact->then = then;
    machine->transact->has_unknown_write = false;
    if (op)
        drive(machine);
    else
        then(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
}

bool transact_has_op(const struct machine *machine)
{
    return machine->transact && machine->transact->op;
}

void transact_cancel(struct machine *machine)
{
    if (transact_has_op(machine))
        txn_op_stop(machine->transact->op, AREG_ECANCELED);
}

/* ---------------------------------------------------------------- the end of a call */

static void finish(struct machine *machine, enum areg_error error, const char *detail)
{
    struct areg_txn *txn = machine->result.txn;
    machine_end(machine, error, error ? detail : "");
    if (!machine->transact || !machine->transact->has_txn)
        return;
    machine->transact->has_txn = txn->is_busy = false;
    transaction_detail(txn, error, machine->detail);
    if (txn->deadline_ns)
        txn->deadline_ns = u64_max(txn->deadline_ns, machine->deadline_ns);
}

enum areg_error transact_seal(struct machine *machine, struct slice key, struct slice plain, struct slice *stored)
{
    if (machine->options.cipher.arg)
        return machine->options.cipher.seal(machine->options.cipher.arg, key, plain, stored, machine->detail);
    *stored = slice_ref(plain);
    return AREG_OK;
}

enum areg_error transact_reveal(struct machine *machine, struct slice key, struct slice stored, struct slice *plain)
{
    if (machine->options.cipher.arg)
        return machine->options.cipher.reveal(machine->options.cipher.arg, key, stored, plain, machine->detail);
    *plain = slice_ref(stored);
    return AREG_OK;
}

/* ---------------------------------------------------------------- reads */

static enum areg_error show_entry(struct machine *machine, size_t index)
{
    const struct txn *state = machine->result.txn->state;
    struct slice *value = &machine->transact->reads[index];
    const struct txn_key *key = txn_find(state, *value);
    struct tag tag;
    const struct txn_value *found = txn_get(state, key->name, &tag);
    enum areg_error error = AREG_OK;
    slice_unref(value);
    if (key->is_written)
        *value = slice_ref(found->bytes);
    else if (found->exists)
        error = transact_reveal(machine, key->name, found->bytes, value);
    name_key(machine, key->name, error, machine->detail);
    const void *data = value->bytes > 0 ? (const void *)value->at : "";
    machine->transact->entries[index] = (struct areg_entry){.key = key->name.at,
                                                            .key_bytes = key->name.bytes,
                                                            .tag = public_tag(tag),
                                                            .data = found->exists ? data : NULL,
                                                            .data_bytes = value->bytes,
                                                            .error = found->exists ? AREG_OK : AREG_ENOTFOUND,
                                                            .detail = ""};
    return error;
}

static enum areg_error check_condition(struct machine *machine)
{
    struct areg_txn *txn = machine->result.txn;
    const char *detail = "";
    const struct tag base = {machine->base.z, machine->base.writer};
    const enum areg_error error = txn_expect(txn->state, machine->key, base, &detail);
    if (error == AREG_ESTALE)
        txn->failure = error;
    if (!error || error == AREG_ESTALE)
        machine->result.tag = public_tag(txn_find(txn->state, machine->key)->tag);
    if (error == AREG_ESTALE && tag_is_zero(base))
        detail = "the key has a value, but was expected to have none";
    machine_detail(machine, error, detail);
    name_key(machine, machine->key, error, machine->detail);
    return error;
}

static void after_read(struct machine *machine, enum areg_error error, const char *detail)
{
    struct transact *transact = machine->transact;
    if (machine->is_canceled) /* also after a conflict, which would lead to another try */
        error = machine->result.txn->failure = AREG_ECANCELED;
    machine_detail(machine, error, machine->is_canceled ? "" : detail);
    if (!error && machine->request.kind == AREG_CALL_TXN_EXPECT)
        error = check_condition(machine);
    for (size_t i = 0; !error && i < transact->read_count; i++)
        error = show_entry(machine, i);
    machine->result.entries = transact->entries;
    machine->result.count = error ? 0 : transact->read_count;
    finish(machine, error, NULL);
}

static void get_begin(struct machine *machine)
{
    struct transact *transact = machine->transact;
    const size_t count = machine->request.key_count;
    transact->reads = calloc(count + 1, sizeof *transact->reads);
    transact->entries = calloc(count + 1, sizeof *transact->entries);
    bool has_memory = transact->reads && transact->entries;
    for (size_t i = 0; has_memory && i < count; i++, transact->read_count++) {
        const struct areg_key *key = &machine->request.keys[i];
        transact->reads[i] = slice_copy(slice_borrow(key->key, key->key_bytes));
        has_memory = transact->reads[i].owner != NULL;
    }
    struct txn_op *op = has_memory ? txn_op_read(machine->result.txn->state, transact->reads, count) : NULL;
    if (op)
        txn_op_limit(op, machine->request.bytes_max);
    run(machine, op, after_read);
}

struct slice transact_value(const struct machine *machine, size_t index)
{
    return machine->transact->reads[index];
}

/* ---------------------------------------------------------------- the request key */

static void repeat_reply(struct machine *machine, struct slice stored)
{
    struct slice plain = {0};
    struct slice reply = {0};
    enum areg_error error = transact_reveal(machine, machine->transact->request, stored, &plain);
    if (!error && !stored_reply_decode(plain, &reply))
        error =
            machine_detail(machine, AREG_EINVAL,
                           "it holds no reply that this client can read, so nothing was written. If the request ran "
                           "with value keys, give them; otherwise choose an unused key");
    name_key(machine, machine->transact->request, error, machine->detail);
    machine_show(machine, reply);
    slice_unref(&plain);
    machine->result.count = 0;
    machine->result.is_repeat = !error;
    finish(machine, error, NULL);
}

static bool may_have_lost_reply(const struct machine *machine)
{
    return machine->may_have_effect && machine->time.now_ns >= machine->transact->reply_end_ns;
}

/* A read of the request key waits for its intent. So without a reply, an earlier commit with locks has failed. */
static void note_no_reply(struct machine *machine)
{
    if (machine->may_have_effect && !machine->transact->may_write_late && !may_have_lost_reply(machine)) {
        machine->may_have_effect = false;
        machine_detail(machine, AREG_ESTALE, "the commit was interrupted, and has no effect; begin a new transaction");
    }
}

static void after_look(struct machine *machine, const struct machine_outcome *outcome)
{
    if (outcome->error == AREG_ENOTFOUND) {
        note_no_reply(machine);
        finish(machine, machine->transact->was_refused ? AREG_EFULL : AREG_ESTALE, NULL);
    } else if (outcome->error) {
        machine_detail(machine, outcome->error, outcome->detail);
        if (is_about_key(outcome->error))
            name_key(machine, machine->transact->request, outcome->error, machine->detail);
        finish(machine, outcome->error, NULL);
    } else {
        repeat_reply(machine, outcome->value);
    }
}

static struct txn_value stored_reply(const struct machine *machine)
{
    const uint64_t keep_ms = machine->request.ttl_ms ? machine->request.ttl_ms : KEEP_MS_DEFAULT;
    return (struct txn_value){.exists = true, .bytes = machine->result.txn->reply, .ttl_ms = keep_ms};
}

static enum areg_error write_request(struct machine *machine)
{
    struct areg_txn *txn = machine->result.txn;
    struct txn *state = txn->state;
    const struct slice request = machine->transact->request;
    const struct txn_key *key = txn_find(state, request);
    const char *detail = "";
    if (key && key->is_written)
        return machine_detail(machine, AREG_EINVAL,
                              "a transaction cannot write its own request key; choose another one");
    if (!txn->reply.owner)
        txn->reply = stored_reply_encode((struct slice){0});
    if (!txn->reply.owner)
        return machine_detail(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
    if (!machine->may_have_effect)
        machine->transact->reply_end_ns =
            ns_after(machine->time.now_ns, u64_min(stored_reply(machine).ttl_ms, UINT32_MAX - 1));
    enum areg_error error = txn_expect(state, request, TAG_ZERO, &detail);
    if (!error && !PLANTED(PLANT_TXN_REQUEST_APART))
        error = txn_write_request(state, request, stored_reply(machine), &detail);
    return machine_detail(machine, error, detail);
}

static void after_planted_put(struct machine *machine, const struct machine_outcome *outcome)
{
    finish(machine, AREG_OK, outcome->detail);
}

/* ---------------------------------------------------------------- commits */

static void try_again(struct machine *machine);
static void after_commit(struct machine *machine, enum areg_error error, const char *detail);

static void show_written(struct machine *machine)
{
    const struct txn *state = machine->result.txn->state;
    struct areg_key *written = machine->transact->written;
    machine->result.keys = written;
    machine->result.count = 0;
    for (const struct txn_key *key = state->keys; key < state->keys + state->key_count; key++)
        if (key->is_written)
            written[machine->result.count++] =
                (struct areg_key){key->name.at, key->name.bytes, public_tag(key->next_tag)};
}

static void commit_again(struct machine *machine, enum areg_error error, const char *detail)
{
    if (error)
        after_commit(machine, error, detail);
    else
        run(machine, txn_op_commit(machine->result.txn->state, random_next(&machine->random)), after_commit);
}

/* A commit has given its locks back for another call's hold. That is no conflict, unless its reads have changed. */
static void after_yielding(struct machine *machine, const struct machine_outcome *outcome)
{
    if (outcome->error)
        finish(machine, outcome->error, outcome->detail);
    else
        run(machine, txn_op_fetch(machine->result.txn->state), commit_again);
}

static void after_commit(struct machine *machine, enum areg_error error, const char *detail)
{
    const struct areg_txn *txn = machine->result.txn;
    const struct slice request = machine->transact->request;
    const bool may_look = request.bytes > 0 && !machine->is_canceled && machine->time.now_ns < machine->deadline_ns;
    if (error == AREG_ESTALE && txn->state->has_met_hold && !has_tries(machine) && txn->job_count == 0 &&
        machine_back_off(machine, after_yielding))
        return;
    /* A lock of unknown outcome has no effect, and need not mean an outage: a compaction can cause it. */
    if (error == AREG_EUNAVAIL && machine->transact->has_unknown_write) {
        error = AREG_ESTALE;
        detail = "a key of this transaction could not be locked, so it had no effect; run it again";
        txn->state->has_conflict = true;
    }
    machine_detail(machine, error, detail);
    machine->may_have_effect |= error == AREG_EMAYBE;
    machine->transact->was_refused = error == AREG_EFULL; /* A copy of this request may have taken the last room. */
    if (!error || error == AREG_EMAYBE)
        show_written(machine);
    if (!error)
        machine_show(machine, transaction_reply(txn));
    if (!error && request.bytes > 0 && PLANTED(PLANT_TXN_REQUEST_APART))
        machine_submit(machine, (struct client_op){.kind = CLIENT_PUT, .key = request, .access.value = txn->reply},
                       after_planted_put);
    else if (has_tries(machine) && (error == AREG_EMAYBE ? may_look : error == AREG_ESTALE && txn->state->has_conflict))
        try_again(machine);
    else if (may_look && (error == AREG_EMAYBE || error == AREG_ESTALE || error == AREG_EFULL))
        machine_submit(machine, (struct client_op){.kind = CLIENT_GET, .key = request}, after_look);
    else
        finish(machine, error, NULL);
}

/* ---------------------------------------------------------------- commits with jobs */

static void fetch_queues(struct machine *machine, const struct machine_outcome *outcome);

struct pushes *transact_pushes(const struct machine *machine)
{
    return machine->transact->pushes;
}

static void after_pushes(struct machine *machine, enum areg_error error, struct slice queue)
{
    (void)queue;
    pushes_destroy(machine->transact->pushes);
    machine->transact->pushes = NULL;
    after_commit(machine, error, NULL);
}

/* In the sleep, the driver takes back the turn on the old key. */
static void reroute(struct machine *machine, enum areg_error error, struct slice queue)
{
    error = pushes_route(machine, machine->transact->pushes);
    slice_unref(&machine->transact->turn_key);
    if (error)
        after_pushes(machine, error, queue);
    else
        machine_sleep(machine, machine->time.now_ns, fetch_queues);
}

static void end_pushes(struct machine *machine, enum areg_error error, const char *detail)
{
    machine_detail(machine, error, detail);
    machine->step.needs_turn = false;
    if (!error || (error == AREG_EMAYBE && !PLANTED(PLANT_PUSH_FREES_AFTER_MAYBE)))
        after_pushes(machine, error, (struct slice){0});
    else if (pushes_need_routes(machine, machine->transact->pushes, error))
        pushes_abandon(machine, machine->transact->pushes, error, reroute);
    else
        pushes_abandon(machine, machine->transact->pushes, error, after_pushes);
}

static void repeat_commit(struct machine *machine)
{
    machine->transact->has_unknown_write = false;
    if (!machine_back_off(machine, fetch_queues))
        end_pushes(machine, AREG_EUNAVAIL,
                   "until the timeout, other writers kept changing the queues or keys of the transaction, or too few "
                   "hosts answered");
}

/* The next fetch shows whether the conflict was one of the application's reads. */
static void after_commit_with_jobs(struct machine *machine, enum areg_error error, const char *detail)
{
    if ((error == AREG_ESTALE && machine->result.txn->state->has_conflict) ||
        (error == AREG_EUNAVAIL && machine->transact->has_unknown_write) ||
        (error == AREG_EMAYBE && PLANTED(PLANT_PUSH_REPEATS_AFTER_MAYBE)))
        repeat_commit(machine);
    else
        end_pushes(machine, error, detail);
}

static void after_prepare(struct machine *machine, enum areg_error error, struct slice queue)
{
    if (is_about_key(error))
        name_key(machine, queue, error, machine->detail);
    if (machine->is_canceled)
        end_pushes(machine, AREG_ECANCELED, "");
    else if (error == AREG_ESTALE && !pushes_need_routes(machine, machine->transact->pushes, error))
        repeat_commit(machine);
    else if (error)
        end_pushes(machine, error, NULL);
    else
        run(machine, txn_op_commit(machine->result.txn->state, random_next(&machine->random)), after_commit_with_jobs);
}

static void after_fetch(struct machine *machine, enum areg_error error, const char *detail)
{
    const struct txn_key *request = machine->result.txn->state->request;
    pushes_end_fetch(machine, machine->transact->pushes);
    if (error)
        end_pushes(machine, error, detail);
    else if (request && request->old.exists) /* It gets its reply, also if the queue is full by now. */
        end_pushes(machine, AREG_ESTALE, "the request key has a value, so the transaction had no effect");
    else
        pushes_prepare(machine, machine->transact->pushes, after_prepare);
}

static void fetch_queues(struct machine *machine, const struct machine_outcome *outcome)
{
    struct transact *transact = machine->transact;
    if (outcome->error) {
        end_pushes(machine, outcome->error, outcome->detail);
        return;
    }
    if (transact->turn_key.bytes == 0) { /* Like other pushes, it takes turns from the start. */
        slice_unref(&machine->key);
        machine->key = slice_ref(pushes_first_key(transact->pushes));
        transact->turn_key = slice_ref(machine->key);
        machine->step.needs_turn = true;
    }
    pushes_begin_fetch(machine, transact->pushes);
    run(machine, txn_op_fetch(machine->result.txn->state), after_fetch);
}

/* ---------------------------------------------------------------- the beginning of a commit */

static enum areg_error check_pools(struct machine *machine, const struct cluster *cluster)
{
    const struct txn *state = machine->result.txn->state;
    const struct pool *first = NULL;
    for (const struct txn_key *key = state->keys; key < state->keys + state->key_count; key++) {
        const int64_t shard = key->is_written ? cluster_shard_of_key(cluster, key->name) : -1;
        const struct pool *pool = shard < 0 ? first : cluster_pool_of_shard(cluster, (uint32_t)shard);
        if (first && pool != first) {
            snprintf(machine->detail, sizeof machine->detail,
                     "the transaction writes keys of the pools %s and %s; nothing was written. Choose all written "
                     "keys, and the request key, in one pool",
                     first->name, pool->name);
            return AREG_EINVAL;
        }
        first = pool;
    }
    return AREG_OK;
}

static enum areg_error seal(struct machine *machine, const struct txn_key *key)
{
    struct txn_value value = key->next;
    const char *detail = "";
    enum areg_error error = transact_seal(machine, key->name, key->next.bytes, &value.bytes);
    if (error)
        return error;
    error = txn_write(machine->result.txn->state, key->name, value, &detail);
    slice_unref(&value.bytes);
    return machine_detail(machine, error, detail);
}

static void after_pool(struct machine *machine, const struct machine_outcome *outcome)
{
    struct txn *state = machine->result.txn->state;
    enum areg_error error = machine_detail(machine, outcome->error, outcome->detail);
    if (!error && outcome->cluster)
        error = check_pools(machine, outcome->cluster);
    for (unsigned i = 0; !error && machine->options.cipher.arg && i < state->key_count; i++)
        if (state->keys[i].is_written && state->keys[i].next.exists)
            error = seal(machine, &state->keys[i]);
    if (error)
        finish(machine, error, NULL);
    else if (machine->transact->pushes)
        fetch_queues(machine, outcome);
    else
        run(machine, txn_op_commit(state, random_next(&machine->random)), after_commit);
}

/* `error`: of transaction_check(). A value is sealed for its pool, so that must be known first. */
static void commit_begin(struct machine *machine, enum areg_error error)
{
    struct transact *transact = machine->transact;
    machine_detail(machine, error, machine->result.txn->detail);
    if (!transact->written)
        transact->written = calloc(TXN_KEY_COUNT_MAX, sizeof *transact->written);
    if (!error && !transact->written)
        error = machine_detail(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
    if (!error && machine->result.txn->job_count > 0)
        error = pushes_create(machine, &transact->pushes);
    if (!error && transact->request.bytes > 0)
        error = write_request(machine);
    if (error) {
        after_pushes(machine, error, (struct slice){0});
    } else if (!machine->options.uses_pool) {
        machine_sleep(machine, machine->deadline_ns, after_pool);
        machine->step.kind = MACHINE_GET_CLUSTER;
    } else if (machine->options.cipher.arg) {
        machine_submit(machine, (struct client_op){.kind = CLIENT_FIND_POOL}, after_pool);
    } else {
        after_pool(machine, &(struct machine_outcome){.detail = ""});
    }
}

/* ---------------------------------------------------------------- tries */

static void after_function(struct machine *machine, const struct machine_outcome *outcome)
{
    struct areg_txn *txn = machine->result.txn;
    const enum areg_error error = transaction_check(txn);
    txn->has_ended = true;
    machine->step.needs_turn &= machine->time.now_ns < machine->step.until_ns;
    machine->deadline_ns = u64_max(machine->deadline_ns, txn->deadline_ns);
    if (outcome->error)
        finish(machine, outcome->error, outcome->detail);
    else if (error == AREG_ESTALE && !txn->failure)
        try_again(machine);
    else if (outcome->change == AREG_WRITE)
        commit_begin(machine, error);
    else
        finish(machine, machine->may_have_effect ? AREG_EMAYBE : AREG_OK, "an earlier try may still store its reply");
}

static void after_request(struct machine *machine, enum areg_error error, const char *detail)
{
    struct areg_txn *txn = machine->result.txn;
    const struct txn_key *request = txn->state->key_count > 0 ? txn->state->keys : NULL;
    if (error == AREG_ESTALE) {
        try_again(machine);
    } else if (error) {
        finish(machine, error, detail);
    } else if (request && request->old.exists) {
        repeat_reply(machine, request->old.bytes);
    } else if (may_have_lost_reply(machine)) {
        finish(machine, AREG_EMAYBE,
               "the commit was interrupted, and its reply may have expired; choose a longer keep");
    } else {
        note_no_reply(machine);
        machine->result.count = 0;
        machine->result.attempt++;
        txn->deadline_ns = machine->deadline_ns;
        txn->timeout_ms = machine->request.timeout_ms;
        machine_pause(machine, after_function);
        if (machine->step.needs_turn)
            machine->step.until_ns = u64_min(machine->step.until_ns, ns_after(machine->time.now_ns, FUNCTION_TURN_MS));
    }
}

/* Each try has its own transaction, since a read of the last one may still run. */
static void try_begin(struct machine *machine)
{
    struct areg_txn *last = machine->result.txn;
    struct areg_txn *txn;
    if (transaction_create(NULL, (struct slice){0}, &txn) != AREG_OK) {
        finish(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
        return;
    }
    if (last) {
        txn->state->locks_smallest_first = last->state->locks_smallest_first;
        txn->state->timer_ms = last->state->timer_ms;
    }
    transaction_unref(last);
    txn->hold = starving_use_holds(machine);
    machine->result.txn = txn;
    machine->result.count = 0;
    machine->try_ns = machine->time.now_ns;
    if (machine->transact->request.bytes > 0)
        run(machine, txn_op_read(txn->state, &machine->transact->request, 1), after_request);
    else
        after_request(machine, AREG_OK, "");
}

static void after_turn(struct machine *machine, const struct machine_outcome *outcome)
{
    if (outcome->error && outcome->error != AREG_ENOTFOUND)
        finish(machine, outcome->error, outcome->detail);
    else
        try_begin(machine);
}

/* Transactions of one handle that have met a conflict take turns on a key. The stat also waits for its intent. */
static void after_back_off(struct machine *machine, const struct machine_outcome *outcome)
{
    if (outcome->error || machine->transact->turn_key.bytes == 0) {
        after_turn(machine, outcome);
        return;
    }
    slice_unref(&machine->key);
    machine->key = slice_ref(machine->transact->turn_key);
    machine->step.needs_turn = true;
    machine_submit(machine, (struct client_op){.kind = CLIENT_STAT, .key = machine->key}, after_turn);
}

static void try_again(struct machine *machine)
{
    struct transact *transact = machine->transact;
    const struct txn *state = machine->result.txn->state;
    for (const struct txn_key *key = state->keys; key < state->keys + state->key_count; key++) {
        if (!key->is_written || key == state->request ||
            (transact->turn_key.bytes > 0 && slice_compare(transact->turn_key, key->name) <= 0))
            continue;
        slice_unref(&transact->turn_key);
        transact->turn_key = slice_ref(key->name);
    }
    machine->step.needs_turn = false;
    if (!machine_back_off(machine, after_back_off))
        finish(machine, AREG_EUNAVAIL, "other writers kept changing the keys of the transaction until the timeout");
}

/* ---------------------------------------------------------------- beginning and end */

static void call_begin(struct machine *machine, struct areg_txn *txn)
{
    const enum areg_call_kind kind = machine->request.kind;
    enum areg_error error = transaction_check(txn);
    if (kind == AREG_CALL_TXN_COMMIT && txn->deadline_ns)
        error = transaction_detail(txn, AREG_EINVAL, "this transaction is committed when its function returns");
    machine->result.txn = transaction_ref(txn);
    if (error && (kind != AREG_CALL_TXN_COMMIT || error != AREG_ESTALE)) {
        finish(machine, error, txn->detail);
        return;
    }
    machine->transact->has_txn = txn->is_busy = true;
    machine->starving.hold = txn->hold;
    machine->deadline_ns = u64_min(machine->deadline_ns, txn->deadline_ns ? txn->deadline_ns : UINT64_MAX);
    txn->has_ended = kind == AREG_CALL_TXN_COMMIT;
    if (kind == AREG_CALL_TXN_COMMIT)
        commit_begin(machine, error);
    else if (kind == AREG_CALL_TXN_EXPECT)
        run(machine, txn_op_read(txn->state, &machine->key, 1), after_read);
    else
        get_begin(machine);
}

void transact_begin(struct machine *machine)
{
    machine->transact = calloc(1, sizeof *machine->transact);
    if (!machine->transact) {
        finish(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
        return;
    }
    if (machine->request.kind != AREG_CALL_TXN_EXPECT)
        machine->transact->request = slice_ref(machine->key);
    if (has_tries(machine))
        try_begin(machine);
    else
        call_begin(machine, machine->request.txn);
}

void transact_fini(struct machine *machine)
{
    struct transact *transact = machine->transact;
    if (!transact)
        return;
    txn_op_destroy(transact->op);
    pushes_destroy(transact->pushes);
    if (transact->has_txn) { /* The call was dropped, perhaps between a read and its check. */
        machine->result.txn->failure = AREG_ECANCELED;
        machine->result.txn->is_busy = false;
    }
    transaction_unref(machine->result.txn);
    for (size_t i = 0; i < transact->read_count; i++)
        slice_unref(&transact->reads[i]);
    slice_unref(&transact->request);
    slice_unref(&transact->turn_key);
    free(transact->reads);
    free(transact->entries);
    free(transact->written);
    free(transact);
}

void transact_check_state(const struct machine *machine)
{
    const struct transact *transact = machine->transact;
    const struct machine_step *step = &machine->step;
    if (!transact_has_op(machine)) {
        /* No operation of the last try is left when the next one begins. */
        CHECK(!step->has_locks && runner_running_count(&machine->runner) == (step->kind == MACHINE_AWAIT));
        return;
    }
    /* A commit neither pauses nor sleeps while it may have locks. */
    CHECK(step->kind == (transact->has_next ? MACHINE_SUBMIT : MACHINE_AWAIT));
    runner_check(txn_op_runner(transact->op));
}
