/*
 * Transactions that each write an order and push its jobs, beside workers that take and finish them. In the end, an
 * order that exists has had each of its jobs exactly once, and any other order has had none (X6).
 */
#include "sim/inside.h"

#include "client/call/coordination/transaction_state.h"

#include <string.h>

#define ORDER_PREFIX "order"

enum { ORDER_MAX = 100, JOBS_PER_ORDER_MAX = 3, QUEUE_COUNT = 2, JOB_BYTES_MAX = 1400, INLINE_BYTES_MAX = 1000 };
static const char *const queue_names[QUEUE_COUNT] = {"mail", "post"};

struct order_job {
    unsigned queue;
    uint32_t data_bytes; /* the data begins with the job's index among all jobs */
    uint32_t delay_ms;
    const char *order_key;
    uint64_t id;           /* 0: it was not seen yet */
    unsigned finish_count; /* calls that are running, or may have had effect */
    unsigned listed_count; /* at the end of the run */
};

struct order {
    bool has_request; /* several calls may commit it */
    bool reads_stock;
    unsigned call_count; /* that are running, or may have had effect */
    bool has_committed;
    bool is_listed;
    unsigned job_count;
    struct order_job jobs[JOBS_PER_ORDER_MAX];
};

/** What a client is doing. */
struct clerk {
    uint32_t life;
    uint32_t order;
    uint32_t attempt;
    bool has_failed; /* the read of this try */
    bool is_committing;
    struct areg_txn *loaded; /* during AREG_CALL_TXN_COMMIT */
    char request_key[16];
    uint64_t token; /* of the job that it holds; 0: none */
    struct order_job *job;
};

struct orders {
    uint32_t part_bytes;
    uint32_t push_flags;
    uint32_t partition_count;
    struct partition_hints hints[SIM_CLIENT_MAX];
    unsigned final_count; /* of calls */
    uint32_t order_count;
    struct order orders[ORDER_MAX];
    struct clerk clerks[SIM_CLIENT_MAX];
};

/* ---------------------------------------------------------------- orders */

static void fill(const struct orders *orders, struct clerk *clerk, struct areg_txn *txn)
{
    const struct order *order = &orders->orders[clerk->order];
    char key[16];
    const int key_bytes = snprintf(key, sizeof key, ORDER_PREFIX "%c", 1 + (int)clerk->order);
    CHECK(transaction_put(txn, key, (size_t)key_bytes, "", 0, 0) == AREG_OK);
    if (order->reads_stock)
        CHECK(transaction_put(txn, "stock", 5, &clerk->order, sizeof clerk->order, 0) == AREG_OK);
    for (uint32_t i = 0; i < order->job_count; i++) {
        const struct order_job *job = &order->jobs[i];
        const char *queue = queue_names[job->queue];
        const uint32_t data[JOB_BYTES_MAX / sizeof(uint32_t)] = {clerk->order * JOBS_PER_ORDER_MAX + i};
        const struct areg_push_options options = {.delay_ms = job->delay_ms,
                                                  .flags = orders->push_flags,
                                                  .partition_count = orders->partition_count,
                                                  .order_key = job->order_key,
                                                  .order_key_bytes = job->order_key ? 1 : 0};
        CHECK(transaction_push(txn, slice_borrow(queue, strlen(queue)), slice_borrow(data, job->data_bytes),
                               &options) == AREG_OK);
    }
    clerk->is_committing = true;
}

/* The call has paused for a try, or is still paused after its read. */
static void run_function(struct sim *sim, struct sim_call *call, struct clerk *clerk)
{
    static const struct areg_key stock = {.key = "stock", .key_bytes = 5};
    const struct orders *orders = call->state;
    const struct order *order = &orders->orders[clerk->order];
    const struct areg_call *result = &call->machine.result;
    const bool is_new = clerk->attempt != result->attempt;
    clerk->attempt = result->attempt;
    if (result->attempt > 1 && !order->reads_stock && !order->has_request)
        broken(sim, "order", "the function of order %u ran again, although it has read nothing", clerk->order);
    if (is_new)
        clerk->has_failed = clerk->is_committing = false;
    call->leaves = clerk->has_failed;
    if (is_new && order->reads_stock)
        calls_begin_inner(
            sim, call,
            &(struct areg_call_request){
                .kind = AREG_CALL_TXN_GET, .key = "", .txn = result->txn, .keys = &stock, .key_count = 1});
    else if (!clerk->has_failed)
        fill(orders, clerk, result->txn);
}

static void take_commit(const struct sim_call *call, struct clerk *clerk)
{
    struct order *order = &((struct orders *)call->state)->orders[clerk->order];
    const struct areg_call *result = &call->machine.result;
    const bool has_committed = !result->error && (clerk->is_committing || result->is_repeat);
    order->has_committed |= has_committed;
    order->call_count -= !has_committed && result->error != AREG_EMAYBE;
    transaction_unref(clerk->loaded);
    clerk->loaded = NULL;
}

static void draw_order(struct sim *sim, const struct orders *orders, struct order *order)
{
    static const char *const order_keys[] = {"a", "b", NULL, NULL};
    order->has_request = random_below(&sim->random, 3) == 0;
    order->reads_stock = random_below(&sim->random, 4) == 0;
    order->job_count = random_below(&sim->random, 3) ? 1 : (unsigned)draw_between(sim, 2, JOBS_PER_ORDER_MAX);
    for (struct order_job *job = order->jobs; job < order->jobs + order->job_count; job++) {
        job->queue = random_below(&sim->random, 6) == 0;
        job->data_bytes = JOB_BYTES_MAX - (uint32_t)random_below(&sim->random, 4) * 300;
        job->delay_ms = random_below(&sim->random, 12) ? 0 : calls_draw_ms(sim);
        job->order_key = orders->partition_count ? order_keys[random_below(&sim->random, 4)] : NULL;
    }
}

/* Clients repeat the newest request, so that its copies meet. */
static void ask_order(struct sim *sim, struct orders *orders, struct clerk *clerk, struct areg_call_request *request)
{
    const bool may_repeat = orders->order_count > 0 && orders->orders[orders->order_count - 1].has_request;
    if (!may_repeat || random_below(&sim->random, 2))
        draw_order(sim, orders, &orders->orders[orders->order_count++]);
    *clerk = (struct clerk){.life = clerk->life, .order = orders->order_count - 1};
    struct order *order = &orders->orders[clerk->order];
    order->call_count++;
    snprintf(clerk->request_key, sizeof clerk->request_key, "request%u", clerk->order % ORDER_MAX);
    request->key = order->has_request ? clerk->request_key : "";
    request->kind = random_below(&sim->random, 4) ? AREG_CALL_TRANSACT : AREG_CALL_TXN_COMMIT;
    if (request->kind == AREG_CALL_TRANSACT)
        return;
    struct areg_txn *first;
    struct slice saved;
    CHECK(transaction_create(NULL, (struct slice){0}, &first) == AREG_OK);
    fill(orders, clerk, first);
    CHECK(transaction_save(first, &saved) == AREG_OK && transaction_create(NULL, saved, &clerk->loaded) == AREG_OK);
    transaction_unref(first);
    slice_unref(&saved);
    request->txn = clerk->loaded;
}

/* ---------------------------------------------------------------- jobs */

/* NULL after a violation. */
static struct order_job *see_job(struct sim *sim, const struct sim_call *call, uint64_t id, struct slice data)
{
    struct orders *orders = call->state;
    uint32_t index = UINT32_MAX;
    if (data.bytes >= sizeof index)
        memcpy(&index, data.at, sizeof index);
    const uint32_t number = index / JOBS_PER_ORDER_MAX;
    struct order_job *job = number < ORDER_MAX ? &orders->orders[number].jobs[index % JOBS_PER_ORDER_MAX] : NULL;
    if (!job || job->data_bytes != data.bytes || strcmp(call->machine.request.key, queue_names[job->queue]) != 0)
        broken(sim, "X6", "a queue has a job that was never pushed to it");
    else if (orders->orders[number].call_count == 0)
        broken(sim, "X6", "order %u has a job, although its commit has failed", number);
    else if (job->id && job->id != id)
        broken(sim, "X6", "order %u has a job twice", number);
    else
        job->id = id;
    return sim->is_broken ? NULL : job;
}

static void take_jobs(struct sim *sim, const struct sim_call *call)
{
    const struct areg_call *result = &call->machine.result;
    for (const struct areg_job_status *seen = result->jobs; seen && seen < result->jobs + result->count; seen++) {
        struct order_job *job = see_job(sim, call, seen->id, slice_borrow(seen->data, seen->data_bytes));
        if (job && call->is_final)
            job->listed_count++;
    }
}

static void check_order(struct sim *sim, const struct order *order, uint32_t number)
{
    if (order->is_listed ? order->call_count == 0 : order->has_committed)
        broken(sim, "X6", "order %u contradicts the outcome of its commit", number);
    for (const struct order_job *job = order->jobs; job < order->jobs + order->job_count; job++) {
        const bool is_missing = job->listed_count == 0 && job->finish_count == 0;
        if (order->is_listed ? is_missing || job->listed_count > 1 : job->id != 0)
            broken(sim, "X6", "order %u %s, but its job is in the queue %u times", number,
                   order->is_listed ? "exists" : "does not exist", job->listed_count);
    }
}

/* The last call of the run. */
static void take_orders(struct sim *sim, const struct sim_call *call)
{
    struct orders *orders = call->state;
    const struct areg_call *result = &call->machine.result;
    for (size_t i = 0; i < result->count; i++)
        orders->orders[((const uint8_t *)result->keys[i].key)[strlen(ORDER_PREFIX)] - 1].is_listed = true;
    for (uint32_t i = 0; result->state == AREG_CALL_ENDED && i < orders->order_count; i++)
        check_order(sim, &orders->orders[i], i);
}

/* ---------------------------------------------------------------- the subject */

static void check(struct sim *sim, struct sim_call *call)
{
    struct orders *orders = call->state;
    CHECK(orders != NULL);
    struct clerk *clerk = &orders->clerks[call->client_index];
    const struct areg_call *result = &call->machine.result;
    const enum areg_call_kind kind = call->machine.request.kind;
    if (kind == AREG_CALL_LIST) {
        take_orders(sim, call);
    } else if (kind == AREG_CALL_QUEUE_LIST) {
        take_jobs(sim, call);
    } else if (kind == AREG_CALL_QUEUE_TAKE && !result->error) {
        clerk->job = see_job(sim, call, result->id, slice_borrow(result->data, result->data_bytes));
        clerk->token = clerk->job ? result->token : 0;
    } else if (kind == AREG_CALL_QUEUE_FINISH) {
        clerk->job->finish_count -= result->error && result->error != AREG_EMAYBE;
    } else if (kind == AREG_CALL_TXN_GET) {
        clerk->has_failed = result->error != AREG_OK;
    } else if (result->state == AREG_CALL_PAUSED) {
        run_function(sim, call, clerk);
    } else if (call_is_txn(kind)) {
        take_commit(call, clerk);
    }
}

static bool draw(struct sim *sim, const struct sim_call *call, bool reads_only, struct areg_call_request *request,
                 struct machine_options *options)
{
    struct orders *orders = call->state;
    struct clerk *clerk = &orders->clerks[call->client_index];
    if (clerk->life != sim->clients[call->client_index].life)
        *clerk = (struct clerk){.life = sim->clients[call->client_index].life};
    options->log = (struct log_sizes){orders->part_bytes, INLINE_BYTES_MAX};
    options->partition_hints = &orders->hints[call->client_index];
    if (call->is_final) {
        const unsigned index = orders->final_count++;
        request->kind = index < QUEUE_COUNT ? AREG_CALL_QUEUE_LIST : AREG_CALL_LIST;
        request->key = index < QUEUE_COUNT ? queue_names[index] : ORDER_PREFIX;
        return true;
    }
    if (!transactions_are_possible(sim, call->client_index))
        return false;
    request->key = queue_names[clerk->token ? clerk->job->queue : random_below(&sim->random, 6) == 0];
    /* A backlog grows and drains by turns. */
    const bool is_order = random_below(&sim->random, 8) < (orders->order_count % 16 < 12 ? 7 : 2);
    if (reads_only) {
        request->kind = AREG_CALL_QUEUE_LIST;
    } else if (clerk->token) {
        request->kind = AREG_CALL_QUEUE_FINISH;
        request->token = clerk->token;
        clerk->token = 0;
        clerk->job->finish_count++;
    } else if (is_order && orders->order_count < ORDER_MAX) {
        ask_order(sim, orders, clerk, request);
    } else {
        request->kind = AREG_CALL_QUEUE_TAKE;
        request->lease_ms = calls_draw_ms(sim) / 4 + 100;
    }
    return true;
}

static void *create(struct sim *sim)
{
    struct orders *orders = calls_allocate(sizeof *orders);
    orders->part_bytes = (uint32_t)draw_between(sim, 1024, 4096);
    orders->push_flags = random_below(&sim->random, 4) ? AREG_PUSH_LONG : 0;
    orders->partition_count = calls_partition_count(sim);
    /* An intent has the queue twice. */
    calls_expect_value(sim, (size_t)2 * ORDER_MAX * JOBS_PER_ORDER_MAX * (JOB_HEADER_BYTES + JOB_BYTES_MAX));
    return orders;
}

static_assert(ORDERS_FINAL_CALL_COUNT == QUEUE_COUNT + 1, "the last calls list each queue, and then the orders");

const struct call_subject subject_orders = {create, draw, check, NULL};
