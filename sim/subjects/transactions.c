#include "sim/subjects/transactions.h"

#include "client/call/coordination/transaction_state.h"
#include "server/tasks/config_poll.h"
#include "sim/inside.h"
#include "sim/subjects/transaction_log.h"

#include <string.h>

enum {
    ALL_KEYS = (1 << SIM_TXN_KEY_COUNT) - 1,
    REQUEST_COUNT_MAX = 10000,
    REQUEST_DIGITS = 5,
    LOCKED_MS_MAX = 30000, /* X4 */
    STRIKE_PERMYRIAD_MIN = 100,
    STRIKE_PERMYRIAD_MAX = 1600,
};

/** A transaction that is open, or a single operation. */
struct open_txn {
    struct txn_plan plan;
    uint32_t try;
    uint32_t attempt;    /* of the call, for this try */
    unsigned read_count; /* of `plan.reads` */
    unsigned read_keys;
    bool has_failed;   /* a read of this try */
    bool has_expected; /* this try has begun to check its condition */
    bool is_refused;   /* the condition has failed, so the call must write nothing */
    uint32_t expected; /* the put whose tag is the condition; TXN_NONE: no value */
    bool is_committing;
    struct areg_key keys[SIM_TXN_KEY_COUNT]; /* of the read that runs */
    struct areg_tag base;
    struct slice value; /* counted; of a single put */
    uint32_t renewed;   /* the write whose value a renewal is for */
    char request_key[16];
    /* A listing has passed so many keys and requests. */
    unsigned listed_key_count;
    uint32_t listed_request_count;
    enum areg_error outcome;
    struct areg_tag tag;
};

struct sim_txns {
    struct txn_log log;
    unsigned key_count;        /* that random calls use; few keys give many conflicts */
    unsigned strike_permyriad; /* the chance of a fault at each write of a commit */
    uint32_t request_count;
    const struct txn_plan *given; /* for the call that is about to begin; NULL: it is random */
    struct open_txn open[SIM_CLIENT_MAX];
    /* A transaction without the loop, which is passed from client to client. */
    struct open_txn passed;
    struct slice saved; /* counted; no owner: there is none, or a call has it */
    struct areg_txn *loaded;
};

void transactions_name_keys(struct sim *sim)
{
    if (sim->key_count + SIM_TXN_KEY_COUNT > SIM_KEY_MAX)
        sim->options.transactions = SIM_CALLS_OFF;
    for (unsigned i = 0; i < SIM_TXN_KEY_COUNT && sim->options.transactions == SIM_CALLS_ON; i++) {
        struct sim_key *key = &sim->keys[sim->key_count++];
        key->text_bytes = (uint32_t)snprintf(key->text, sizeof key->text, TXN_PREFIX "%u", i);
        key->written_ns = UINT64_MAX;
        key->has_intents = true;
    }
}

static void *create(struct sim *sim)
{
    sim->txns = calls_allocate(sizeof *sim->txns);
    sim->txns->log.key_first = sim->options.key_count;
    sim->txns->key_count = (unsigned)draw_between(sim, 2, SIM_TXN_KEY_COUNT);
    sim->txns->strike_permyriad = (unsigned)draw_scale(sim, STRIKE_PERMYRIAD_MIN, STRIKE_PERMYRIAD_MAX);
    sim->txns->request_count = 1;
    sim->report->decided.txn_runs = 1;
    calls_expect_value(sim, sim->options.value_bytes_max + 256); /* An intent has two values of half that size. */
    nemesis_widen_pieces(sim);
    return sim->txns;
}

void transactions_fini(struct sim *sim)
{
    struct sim_txns *txns = sim->txns;
    if (!txns)
        return;
    for (unsigned i = 0; i < SIM_CLIENT_MAX; i++)
        slice_unref(&txns->open[i].value);
    slice_unref(&txns->saved);
    transaction_unref(txns->loaded);
    txn_log_fini(&txns->log);
}

struct txn_log *transactions_log(const struct sim *sim)
{
    return sim->txns ? &sim->txns->log : NULL;
}

static const struct sim_key *key_of(const struct sim *sim, unsigned key)
{
    return &sim->keys[sim->txns->log.key_first + key];
}

static unsigned key_named(const struct sim *sim, const void *name, size_t name_bytes)
{
    const uint32_t key_index = host_key_index(sim, slice_borrow(name, name_bytes));
    return key_index != UINT32_MAX && sim->keys[key_index].has_intents ? key_index - sim->txns->log.key_first
                                                                       : SIM_TXN_KEY_COUNT;
}

bool transactions_are_possible(struct sim *sim, uint32_t client_index)
{
    return sim->txns && expiry_is_possible(sim, client_index) &&
           access_allows(sim, client_index, CLIENT_GET, sim->txns->log.key_first);
}

static struct open_txn *open_of(const struct sim *sim, const struct sim_call *call)
{
    const bool is_passed = call->machine.request.txn && !call->is_inner;
    return is_passed ? &sim->txns->passed : &sim->txns->open[call->client_index];
}

/* ---------------------------------------------------------------- the function of a transaction */

static void ask_condition(const struct sim *sim, struct open_txn *open, struct areg_call_request *request)
{
    const struct txn_log *log = &sim->txns->log;
    const uint32_t last = log->last_writes[open->plan.key];
    open->expected = last != TXN_NONE && txn_log_record(log, last)->op.has_value ? last : TXN_NONE;
    const struct tag tag = open->expected != TXN_NONE ? txn_log_record(log, last)->op.version : TAG_ZERO;
    open->base = (struct areg_tag){tag.z, tag.w};
    open->has_expected = true;
    open->read_keys |= 1u << open->plan.key;
    request->kind = AREG_CALL_TXN_EXPECT;
    request->key = key_of(sim, open->plan.key)->text;
    request->base = &open->base;
}

/* False: all reads are done. */
static bool ask_next_read(const struct sim *sim, struct open_txn *open, struct areg_call_request *request)
{
    if (open->plan.has_condition && !open->has_expected && (open->read_count > 0 || open->plan.reads[0] == 0)) {
        ask_condition(sim, open, request);
        return true;
    }
    unsigned keys = 0;
    while (keys == 0 && open->read_count < SIM_TXN_READ_COUNT)
        keys = open->plan.reads[open->read_count++] & ~open->read_keys;
    open->read_keys |= keys;
    request->kind = AREG_CALL_TXN_GET;
    request->key = "";
    request->keys = open->keys;
    for (unsigned key = 0; key < SIM_TXN_KEY_COUNT; key++)
        if (keys >> key & 1)
            open->keys[request->key_count++] =
                (struct areg_key){.key = key_of(sim, key)->text, .key_bytes = key_of(sim, key)->text_bytes};
    return keys != 0;
}

static void add_writes(struct sim *sim, struct open_txn *open, struct areg_txn *txn)
{
    struct txn_log *log = &sim->txns->log;
    for (unsigned key = 0; key < SIM_TXN_KEY_COUNT; key++) {
        const struct sim_key *name = key_of(sim, key);
        if (open->plan.puts >> key & 1) {
            struct slice value = txn_log_write(sim, log, open->try, key, HISTORY_WRITE);
            const uint64_t ttl_ms = txn_log_record(log, log->record_count)->ttl_ms;
            CHECK(transaction_put(txn, name->text, name->text_bytes, value.at, value.bytes, ttl_ms) == AREG_OK);
            slice_unref(&value);
        } else if (open->plan.deletes >> key & 1) {
            txn_log_write(sim, log, open->try, key, HISTORY_DELETE);
            CHECK(transaction_del(txn, name->text, name->text_bytes) == AREG_OK);
        }
    }
    CHECK(transaction_set_reply(txn, &open->try, sizeof open->try) == AREG_OK);
    txn_log_try(log, open->try)->request = open->plan.request;
    open->is_committing = true;
}

static void begin_try(struct sim *sim, struct open_txn *open, uint32_t client_index)
{
    open->try = txn_log_begin(sim, &sim->txns->log, client_index, false);
    open->read_count = open->read_keys = 0;
    open->has_failed = open->has_expected = open->is_committing = false;
}

/* The call has paused for a try, or is still paused after a read. */
static void run_function(struct sim *sim, struct sim_call *call, struct open_txn *open)
{
    const struct areg_call *result = &call->machine.result;
    struct areg_call_request read = {.txn = result->txn};
    if (open->attempt != result->attempt) {
        open->attempt = result->attempt;
        if (open->is_refused)
            broken(sim, "condition", "try %u is repeated after its condition has failed", open->try);
        txn_log_end(sim, &sim->txns->log, open->try, HISTORY_FAIL);
        begin_try(sim, open, call->client_index);
    }
    call->leaves = open->has_failed && !open->is_refused;
    if (open->has_failed)
        return;
    if (ask_next_read(sim, open, &read))
        calls_begin_inner(sim, call, &read);
    else
        add_writes(sim, open, result->txn);
}

/* ---------------------------------------------------------------- choosing calls */

static unsigned draw_keys(struct sim *sim, unsigned count_max)
{
    unsigned keys = 0;
    for (uint64_t count = draw_between(sim, 0, count_max); count > 0; count--)
        keys |= 1u << random_below(&sim->random, sim->txns->key_count);
    return keys;
}

/* Clients prefer the newest request, so that its copies meet. */
static struct txn_plan draw_transaction(struct sim *sim, bool reads_only)
{
    struct sim_txns *txns = sim->txns;
    struct txn_plan plan = {.kind = AREG_CALL_TRANSACT};
    for (unsigned i = 0; i < SIM_TXN_READ_COUNT; i++)
        plan.reads[i] = draw_keys(sim, 2);
    plan.has_condition = random_below(&sim->random, 4) == 0;
    plan.key = (unsigned)random_below(&sim->random, txns->key_count);
    if (reads_only || random_below(&sim->random, 6) == 0)
        return plan;
    plan.puts = draw_keys(sim, 3);
    if (random_below(&sim->random, 4))
        plan.puts |= 1u << random_below(&sim->random, txns->key_count);
    plan.deletes = plan.puts & draw_keys(sim, 1);
    plan.puts &= ~plan.deletes;
    if (random_below(&sim->random, 3) == 0) {
        txns->request_count += txns->request_count < REQUEST_COUNT_MAX && random_below(&sim->random, 2);
        plan.request = txns->request_count - (random_below(&sim->random, 8) == 0 && txns->request_count > 1);
    }
    return plan;
}

static struct txn_plan draw_plan(struct sim *sim, bool reads_only)
{
    static const enum areg_call_kind kinds[] = {AREG_CALL_GET,  AREG_CALL_GET,  AREG_CALL_STAT,
                                                AREG_CALL_STAT, AREG_CALL_LIST, AREG_CALL_PUT,
                                                AREG_CALL_PUT,  AREG_CALL_DEL,  AREG_CALL_LEASE_RENEW};
    enum { READ_KIND_COUNT = 5, KIND_COUNT = sizeof kinds / sizeof kinds[0] };
    if (random_below(&sim->random, 5) < 3)
        return draw_transaction(sim, reads_only);
    struct txn_plan plan = {.kind = kinds[random_below(&sim->random, reads_only ? READ_KIND_COUNT : KIND_COUNT)]};
    plan.key = (unsigned)random_below(&sim->random, sim->txns->key_count);
    if (plan.kind == AREG_CALL_LEASE_RENEW && sim->txns->log.last_timed[plan.key] == TXN_NONE)
        plan.kind = AREG_CALL_PUT;
    plan.has_base = random_below(&sim->random, 2);
    return plan;
}

static const char *name_request(struct open_txn *open)
{
    snprintf(open->request_key, sizeof open->request_key, TXN_REQUEST_PREFIX "%0*u", REQUEST_DIGITS,
             open->plan.request % (10 * REQUEST_COUNT_MAX));
    return open->request_key;
}

static void ask_commit(struct open_txn *open, struct areg_call_request *request)
{
    request->key = open->plan.request != TXN_NONE ? name_request(open) : "";
    request->ttl_ms = open->plan.request != TXN_NONE ? txn_log_keep_ms(open->plan.request) : 0;
}

static void ask_single(struct sim *sim, const struct sim_call *call, struct open_txn *open,
                       struct areg_call_request *request)
{
    struct txn_log *log = &sim->txns->log;
    const struct txn_plan *plan = &open->plan;
    request->key = key_of(sim, plan->key)->text;
    request->flags = plan->is_forced ? AREG_CALL_FORCE : 0;
    if (plan->request != TXN_NONE) {
        request->key = name_request(open);
        return;
    }
    open->try = txn_log_begin(sim, log, call->client_index, true);
    if (plan->kind != AREG_CALL_PUT && plan->kind != AREG_CALL_DEL)
        return;
    open->value =
        txn_log_write(sim, log, open->try, plan->key, plan->kind == AREG_CALL_PUT ? HISTORY_WRITE : HISTORY_DELETE);
    struct txn_record *write = txn_log_record(log, log->record_count);
    open->base = log->last_tags[plan->key];
    write->op.has_base = plan->has_base;
    write->op.base = (struct tag){open->base.z, open->base.writer};
    request->base = plan->has_base ? &open->base : NULL;
    request->data = open->value.at;
    request->data_bytes = open->value.bytes;
    write->ttl_ms = plan->has_ttl ? TXN_TTL_MS : write->ttl_ms;
    request->ttl_ms = write->ttl_ms;
}

/* A renewal changes the version under one tag, so it is not in the history. */
static void ask_renewal(struct sim *sim, struct open_txn *open, struct areg_call_request *request)
{
    open->renewed = sim->txns->log.last_timed[open->plan.key];
    const struct tag tag = txn_log_record(&sim->txns->log, open->renewed)->op.version;
    open->base = (struct areg_tag){tag.z, tag.w};
    request->key = key_of(sim, open->plan.key)->text;
    request->base = &open->base;
    request->lease_ms = UINT32_C(2) * TXN_TTL_MS;
}

/* Begin the passed transaction or load it, for its next read or its commit. */
static void ask_passed(struct sim *sim, const struct sim_call *call, struct areg_call_request *request)
{
    struct sim_txns *txns = sim->txns;
    struct open_txn *open = &txns->passed;
    if (!txns->saved.owner) {
        *open = (struct open_txn){.plan = draw_transaction(sim, false)};
        begin_try(sim, open, call->client_index);
    }
    CHECK(transaction_create(NULL, txns->saved, &txns->loaded) == AREG_OK);
    slice_unref(&txns->saved);
    txns->saved = (struct slice){0};
    request->txn = txns->loaded;
    if (ask_next_read(sim, open, request))
        return;
    add_writes(sim, open, txns->loaded);
    *request = (struct areg_call_request){.kind = AREG_CALL_TXN_COMMIT, .txn = txns->loaded};
    ask_commit(open, request);
}

static bool draw(struct sim *sim, const struct sim_call *call, bool reads_only, struct areg_call_request *request,
                 struct machine_options *options)
{
    (void)options;
    struct sim_txns *txns = sim->txns;
    struct open_txn *open = &txns->open[call->client_index];
    if (!transactions_are_possible(sim, call->client_index))
        return false;
    if (!txns->given && !reads_only && !txns->loaded && random_below(&sim->random, txns->saved.owner ? 2 : 12) == 0) {
        ask_passed(sim, call, request);
        return true;
    }
    slice_unref(&open->value);
    *open = (struct open_txn){.plan = txns->given ? *txns->given : draw_plan(sim, reads_only)};
    txns->given = NULL;
    request->kind = open->plan.kind;
    request->timeout_ms = open->plan.timeout_ms;
    if (request->kind == AREG_CALL_TRANSACT)
        ask_commit(open, request);
    else if (request->kind == AREG_CALL_LIST)
        request->key = TXN_PREFIX;
    else if (request->kind == AREG_CALL_LEASE_RENEW)
        ask_renewal(sim, open, request);
    else
        ask_single(sim, call, open, request);
    return true;
}

/* ---------------------------------------------------------------- the operations of a call */

/* Random faults rarely hit a commit. A delay matters most if it ends while a host cleans up. */
uint64_t transactions_strike(struct sim *sim, struct sim_call *call)
{
    const struct client_op *op = &call->machine.step.op;
    if (!op->access.is_stored || call->is_final || sim->nemesis.is_over)
        return 0;
    const uint64_t round_ns = 2 * sim->weather.delay_max_ns + MS;
    const unsigned permyriad = op->access.is_on_version ? sim->txns->strike_permyriad : 0;
    calls_strike(sim, call, permyriad / 2);
    if (!fault_is_on(sim, FAULT_DELAY) || call->late.until_ns)
        return 0;
    if (draw_chance(sim, permyriad))
        return SECOND + draw_scale(sim, US, SECOND + 10 * round_ns);
    return random_below(&sim->random, 8) ? 0 : draw_scale(sim, round_ns / 4, 20 * round_ns);
}

void transactions_submitted(struct sim *sim, const struct sim_call *call, const struct client_op *op, uint64_t id)
{
    if (call->subject != &subject_transactions || !op_is_write(op->kind))
        return;
    const struct open_txn *open = open_of(sim, call);
    const unsigned key = key_named(sim, op->key.at, op->key.bytes);
    if (key == SIM_TXN_KEY_COUNT)
        return;
    decisions_submitted(sim, call->client_index, sim->txns->log.key_first + key, op, id);
    if (op->access.is_renewal)
        return;
    struct txn_record *write = txn_log_record(&sim->txns->log, txn_log_try(&sim->txns->log, open->try)->writes[key]);
    const bool is_lock = op->access.intent.timer_ms > 0 && !op->access.hold.passes; /* again, after a hold */
    if (write->step == 0 || is_lock || sim->ops[write->step - 1].error == AREG_ESTALE)
        write->step = sim->op_count;
}

/* ---------------------------------------------------------------- results */

static enum history_status status_of(enum areg_error error)
{
    return error == AREG_OK ? HISTORY_OK : error == AREG_EMAYBE ? HISTORY_INFO : HISTORY_FAIL;
}

static void take_read(struct sim *sim, const struct sim_call *call, struct open_txn *open)
{
    const struct areg_call *result = &call->machine.result;
    open->has_failed = result->error != AREG_OK;
    for (size_t i = 0; i < result->count && !result->error; i++) {
        const struct areg_entry *entry = &result->entries[i];
        CHECK(entry->error == AREG_OK || entry->error == AREG_ENOTFOUND);
        txn_log_read(sim, &sim->txns->log, open->try, key_named(sim, entry->key, entry->key_bytes), call, entry);
    }
}

static void take_condition(struct sim *sim, const struct sim_call *call, struct open_txn *open)
{
    const struct areg_call *result = &call->machine.result;
    const bool is_same = result->tag.z == open->base.z && result->tag.writer == open->base.writer;
    open->has_failed = result->error != AREG_OK;
    open->is_refused = result->error == AREG_ESTALE && result->txn->failure == AREG_ESTALE;
    if (open->expected != TXN_NONE && (is_same ? open->is_refused : !result->error))
        broken(sim, "condition", "the condition of try %u contradicts the tag that it has found", open->try);
    if (!result->error)
        txn_log_expect(sim, &sim->txns->log, open->try, open->plan.key, call, open->expected);
}

static void take_commit(struct sim *sim, const struct sim_call *call, const struct open_txn *open)
{
    struct txn_log *log = &sim->txns->log;
    const struct areg_call *result = &call->machine.result;
    const struct slice reply = slice_borrow(result->data, result->data_bytes);
    const bool is_repeat = !result->error && result->is_repeat;
    const bool is_own = slice_equal(reply, slice_borrow(&open->try, sizeof open->try));
    enum history_status status = open->is_committing ? status_of(result->error) : HISTORY_FAIL;
    if (is_repeat) /* A commit of unknown outcome may find its own reply, but no tags. */
        status = is_own ? HISTORY_INFO : HISTORY_FAIL;
    if (open->is_refused && !result->error && !is_repeat)
        broken(sim, "condition", "try %u has committed, although its condition has failed", open->try);
    workload_count(&sim->report->decided.txns, result->error);
    sim->report->decided.txn_repeats += is_repeat;
    txn_log_end(sim, log, open->try, status);
    if (is_repeat)
        txn_log_reply(sim, log, open->plan.request, reply);
    if (status != HISTORY_OK)
        return;
    unsigned told_keys = 0;
    for (const struct areg_key *told = result->keys; told < result->keys + result->count; told++) {
        const unsigned key = key_named(sim, told->key, told->key_bytes);
        if (key == SIM_TXN_KEY_COUNT)
            continue;
        told_keys |= 1u << key;
        txn_log_tag(sim, log, txn_log_try(log, open->try)->writes[key], told->tag);
    }
    if (told_keys != (open->plan.puts | open->plan.deletes) || !is_own)
        broken_for(sim, sim->txns->log.key_first, "outcome",
                   "try %u has committed, but its call lacks a tag or the reply", open->try);
}

static void take_single(struct sim *sim, const struct sim_call *call, const struct open_txn *open)
{
    struct txn_log *log = &sim->txns->log;
    const struct areg_call *result = &call->machine.result;
    const uint32_t write = txn_log_try(log, open->try)->writes[open->plan.key];
    const struct areg_entry found = {
        .tag = result->tag, .data = result->data, .data_bytes = result->data_bytes, .error = result->error};
    if (write != TXN_NONE)
        txn_log_end(sim, log, open->try, status_of(result->error));
    if (write != TXN_NONE && !result->error)
        txn_log_tag(sim, log, write, result->tag);
    if (write == TXN_NONE && (!result->error || result->error == AREG_ENOTFOUND))
        txn_log_read(sim, log, open->try, open->plan.key, call, &found);
}

static void take_renewal(struct sim *sim, const struct sim_call *call, const struct open_txn *open)
{
    struct txn_record *write = txn_log_record(&sim->txns->log, open->renewed);
    if (!call->machine.result.error && write->renewed_ns == 0)
        write->renewed_ns = sim->now_ns;
}

/* The listing goes on to this key, or to its end if `listed` is NULL. Requests come after the other keys. */
static void pass_keys(struct sim *sim, const struct sim_call *call, struct open_txn *open,
                      const struct areg_key *listed)
{
    const struct txn_log *log = &sim->txns->log;
    const unsigned key = listed ? key_named(sim, listed->key, listed->key_bytes) : SIM_TXN_KEY_COUNT;
    uint32_t request = listed ? 0 : sim->txns->request_count + 1;
    for (size_t i = sizeof TXN_REQUEST_PREFIX - 1; listed && i < listed->key_bytes; i++)
        request = 10 * request + ((const uint8_t *)listed->key)[i] - '0';
    if (key < SIM_TXN_KEY_COUNT ? key < open->listed_key_count : request <= open->listed_request_count)
        broken_for(sim, sim->txns->log.key_first, "listing", "a listing has a key twice, or out of order");
    for (; open->listed_key_count < u64_min(key + 1, SIM_TXN_KEY_COUNT); open->listed_key_count++)
        txn_log_list_key(sim, log, open->listed_key_count, open->listed_key_count == key, call->begin_ns);
    while (open->listed_request_count < request)
        if (++open->listed_request_count < request)
            txn_log_miss_request(sim, log, open->listed_request_count, call->begin_ns);
}

static void take_batch(struct sim *sim, const struct sim_call *call, struct open_txn *open)
{
    const struct areg_call *result = &call->machine.result;
    for (size_t i = 0; i < result->count; i++)
        pass_keys(sim, call, open, &result->keys[i]);
    if (result->state == AREG_CALL_ENDED && !result->error)
        pass_keys(sim, call, open, NULL);
}

static void check(struct sim *sim, struct sim_call *call)
{
    struct sim_txns *txns = sim->txns;
    struct open_txn *open = open_of(sim, call);
    const struct areg_call *result = &call->machine.result;
    const enum areg_call_kind kind = call->machine.request.kind;
    if (kind == AREG_CALL_LIST)
        take_batch(sim, call, open);
    else if (result->state == AREG_CALL_PAUSED)
        run_function(sim, call, open);
    else if (kind == AREG_CALL_TXN_GET)
        take_read(sim, call, open);
    else if (kind == AREG_CALL_TXN_EXPECT)
        take_condition(sim, call, open);
    else if (call_is_txn(kind))
        take_commit(sim, call, open);
    else if (kind == AREG_CALL_LEASE_RENEW)
        take_renewal(sim, call, open);
    else if (open->plan.request == TXN_NONE)
        take_single(sim, call, open);
    open->outcome = result->error;
    open->tag = result->tag;
    if (open != &txns->passed)
        return;
    if (kind != AREG_CALL_TXN_COMMIT && !result->error)
        CHECK(transaction_save(txns->loaded, &txns->saved) == AREG_OK);
    transaction_unref(txns->loaded);
    txns->loaded = NULL;
}

const struct call_subject subject_transactions = {create, draw, check, NULL};

void transactions_watch_value(struct sim *sim, uint32_t key_index, struct slice value, struct areg_tag tag)
{
    txn_log_see(sim, &sim->txns->log, key_index - sim->txns->log.key_first, value, tag);
}

/* ---------------------------------------------------------------- given calls, and the end of a run */

void transactions_begin(struct sim *sim, uint32_t client_index, const struct txn_plan *plan)
{
    sim->txns->given = plan;
    sim->txns->request_count = (uint32_t)u64_max(sim->txns->request_count, plan->request);
    calls_begin_final(sim, client_index, &subject_transactions);
    CHECK(!sim->txns->given);
}

enum areg_error transactions_outcome(const struct sim *sim, uint32_t client_index)
{
    return sim->txns->open[client_index].outcome;
}

/* Hosts may count at half speed, and the client half as fast again. */
static void run_in_time(struct sim *sim, uint32_t client_index, struct txn_plan plan)
{
    if (sim->is_broken)
        return;
    const uint32_t joining_ms = nemesis_needs_late_member(sim) ? CONFIG_POLL_NS / MS : 0;
    plan.timeout_ms = (LOCKED_MS_MAX + joining_ms) * (sim->report->fault_counts[FAULT_CLOCK] ? 2 : 1);
    transactions_begin(sim, client_index, &plan);
    sim_await_ends(sim, "on the keys of transactions");
    const enum areg_error error = transactions_outcome(sim, client_index);
    if (error != AREG_OK && error != AREG_ENOTFOUND)
        broken(sim, "X4", "a call (%s, key %u) of c%u ended with %s after the faults", trace_call_name(plan.kind),
               plan.key, client_index + 1, error_name(error));
}

struct sim_op transactions_read(struct sim *sim, uint32_t client_index, uint32_t key_index)
{
    const struct open_txn *open = &sim->txns->open[client_index];
    run_in_time(sim, client_index,
                (struct txn_plan){.kind = AREG_CALL_GET, .key = key_index - sim->txns->log.key_first});
    return (struct sim_op){.key_index = key_index, .error = open->outcome, .tag = {open->tag.z, open->tag.writer}};
}

void transactions_await(struct sim *sim)
{
    if (!transactions_are_possible(sim, 0))
        return;
    for (uint32_t i = sim->options.client_count; i-- > 0;)
        for (unsigned key = 0; key < SIM_TXN_KEY_COUNT && transactions_are_possible(sim, i); key++)
            if (!sim->clients[i].binding.record)
                transactions_read(sim, i, sim->txns->log.key_first + key);
    run_in_time(sim, 0, (struct txn_plan){.kind = AREG_CALL_LIST});
    run_in_time(sim, 0, (struct txn_plan){.kind = AREG_CALL_TRANSACT, .reads = {ALL_KEYS}, .puts = ALL_KEYS});
}

void transactions_check_history(struct sim *sim)
{
    if (sim->txns)
        txn_log_check(sim, &sim->txns->log);
}

void transactions_print_history(const struct sim *sim)
{
    if (sim->txns)
        txn_log_print(sim, &sim->txns->log);
}

/* ---------------------------------------------------------------- disasters */

/* Run until the call has ended, or until the keys have got so many more writes. */
static enum areg_error run_for(struct sim *sim, struct txn_plan plan, uint32_t write_count)
{
    const uint64_t op_count_max = (uint64_t)sim->op_count + write_count;
    transactions_begin(sim, 0, &plan);
    while (!sim->is_broken && sim->clients[0].outstanding_count > 0 && sim->op_count < op_count_max &&
           sim_step(sim, UINT64_MAX))
        continue;
    return transactions_outcome(sim, 0);
}

void transactions_leave_intents(struct sim *sim)
{
    if (!transactions_are_possible(sim, 0) || random_below(&sim->random, 4) == 0)
        return;
    struct txn_plan plan = draw_transaction(sim, false);
    plan.puts |= 3 & ~plan.deletes;
    plan.timeout_ms = 3000;
    process_crash(sim, 0);
    run_for(sim, plan, (uint32_t)draw_between(sim, 2, 8));
    sim_pass(sim, draw_scale(sim, US, 8 * sim->weather.delay_max_ns));
    process_crash(sim, 0);
}

/* A read of a lost key may also wait: for its intent, or for members that are gone. */
void transactions_free_lost(struct sim *sim, uint32_t timeout_ms)
{
    for (uint32_t i = 0; transactions_are_possible(sim, 0) && !sim->is_broken; i++) {
        struct txn_plan plan = {.kind = AREG_CALL_GET, .key = i % SIM_TXN_KEY_COUNT, .timeout_ms = timeout_ms};
        plan.request = i < SIM_TXN_KEY_COUNT ? TXN_NONE : i - SIM_TXN_KEY_COUNT + 1;
        if (plan.request > sim->txns->request_count)
            return;
        const enum areg_error error = run_for(sim, plan, UINT32_MAX);
        if (error != AREG_ECORRUPT && !(error == AREG_EUNAVAIL && sim->nemesis.is_over))
            continue;
        if (error == AREG_ECORRUPT && plan.request == TXN_NONE)
            losses_give_up(sim, sim->txns->log.key_first + plan.key);
        losses_allow_force(sim);
        plan.kind = AREG_CALL_DEL;
        plan.is_forced = true;
        if (run_for(sim, plan, UINT32_MAX) != AREG_OK && sim->nemesis.is_over)
            broken(sim, "X4", "a forced delete (key %u, request %u) ended with %s", plan.key, plan.request,
                   error_name(transactions_outcome(sim, 0)));
    }
}

void transactions_put_all(struct sim *sim)
{
    struct sim_txns *txns = sim->txns;
    if (!txns || fate_of(sim, txns->log.key_first) == FATE_KEPT)
        return;
    slice_unref(&txns->saved);
    txns->saved = (struct slice){0};
    txns->request_count += 2; /* Clients also repeat the request before the newest one. */
    txn_log_forget(&txns->log);
    for (unsigned key = 0; key < SIM_TXN_KEY_COUNT && transactions_are_possible(sim, 0); key++)
        run_in_time(sim, 0, (struct txn_plan){.kind = AREG_CALL_PUT, .key = key});
}

void transactions_begin_anew(struct sim *sim)
{
    const struct txn_log *log = sim->txns ? &sim->txns->log : NULL;
    for (uint32_t i = log ? log->record_first : 0; log && i < log->record_count; i++) {
        struct sim_op *put = &sim->ops[log->records[i].step - 1];
        put->is_decided = true;
        sim->keys[put->key_index].completed = put->tag;
        decisions_begin_anew(sim, put);
    }
}
