/*
 * areg, through the public library.
 *
 *   -x seeds=SEEDS
 *   -x copy=1      let the library copy values that are written (default: wrap them)
 *   -x pieces=1    leave values that are read in pieces (default: join them)
 *   -x counters=1  print each handle's counters at the end
 */
#include "backend.h"
#include "usage.h"

#include <areg.h>
#include <inttypes.h>
#include <string.h>

/* The library of an earlier release may lack these, and can still be measured with puts and gets. */
#pragma weak areg_call_begin
#pragma weak areg_call_free
#pragma weak areg_call_next
#pragma weak areg_increment
#pragma weak areg_log_next
#pragma weak areg_queue_count
#pragma weak areg_transact
#pragma weak areg_txn_get_many
#pragma weak areg_txn_put
#pragma weak areg_update

static bool copies, keeps_pieces;
static thread_local bool has_calls;

static void *open_handle(unsigned thread_index)
{
    (void)thread_index;
    copies = atoi(backend_option("copy", "0"));
    keeps_pieces = atoi(backend_option("pieces", "0"));
    char detail[256] = "";
    const struct areg_options options = {
        .timeout_ms = 20000, .inflight_max = CONCURRENCY_MAX, .detail = detail, .detail_bytes = sizeof detail};
    struct areg_client *client;
    if (areg_open(&client, backend_option("seeds", NULL), &options) != AREG_OK)
        errx(2, "%s", detail);
    return client;
}

static void close_handle(void *client)
{
    if (atoi(backend_option("counters", "0")))
        for (enum areg_counter i = 0; i < AREG_COUNT_END; i++)
            warnx("%s=%" PRIu64, areg_counter_name(i), areg_counter(client, i));
    areg_close(client);
}

/* Takes the value that was read; true if it has the expected size. */
static bool consume(struct areg_value *value, const struct operation *operation)
{
    const bool is_right = (keeps_pieces || areg_value_data(value)) && areg_value_bytes(value) == operation->value_bytes;
    areg_value_free(value);
    return is_right;
}

static bool put(void *client, const struct operation *operation)
{
    const char *key = operation->key;
    if (copies)
        return areg_put(client, key, strlen(key), operation->value, operation->value_bytes, NULL, NULL) == AREG_OK;
    struct areg_value *value = allocated(areg_value_wrap(operation->value, operation->value_bytes, NULL, NULL));
    const enum areg_error error = areg_put_value(client, key, strlen(key), value, NULL, NULL);
    areg_value_free(value);
    return error == AREG_OK;
}

static bool get(void *client, const struct operation *operation)
{
    struct areg_value *value;
    return areg_get(client, operation->key, strlen(operation->key), NULL, &value, NULL) == AREG_OK &&
           consume(value, operation);
}

static enum areg_change add_one(const void *data, size_t data_bytes, struct areg_value **next, void *arg)
{
    struct update *update = arg;
    uint64_t sum = 0;
    if (data_bytes == sizeof sum)
        memcpy(&sum, data, sizeof sum);
    update->sum = ++sum;
    update->try_count++;
    update->read_end_s = usage_now_s();
    *next = allocated(areg_value_create(sizeof sum));
    memcpy(areg_value_data_mutable(*next), &sum, sizeof sum);
    return AREG_WRITE;
}

static bool increment(void *client, const char *key, struct update *update)
{
    const enum areg_error error = areg_update(client, key, strlen(key), NULL, add_one, update, NULL);
    update->is_unknown = error == AREG_EMAYBE;
    return error == AREG_OK;
}

/* Takes the value; false if it is no account. */
static bool take_balance(struct areg_value *value, uint64_t *balance)
{
    const bool is_account = value && areg_value_bytes(value) == sizeof *balance;
    if (is_account)
        memcpy(balance, areg_value_data(value), sizeof *balance);
    areg_value_free(value);
    return is_account;
}

static bool get_balance(void *client, const char *key, uint64_t *balance)
{
    struct areg_value *value;
    return areg_get(client, key, strlen(key), NULL, &value, NULL) == AREG_OK && take_balance(value, balance);
}

struct attempt {
    const struct transfer *transfer;
    struct update *update;
};

static enum areg_error try_transfer(struct areg_txn *txn, void *arg)
{
    const struct attempt *attempt = arg;
    const char *const *names = attempt->transfer->keys;
    struct areg_key keys[2] = {{.key = names[0], .key_bytes = strlen(names[0])},
                               {.key = names[1], .key_bytes = strlen(names[1])}};
    struct areg_value *values[2];
    attempt->update->try_count++;
    enum areg_error error = areg_txn_get_many(txn, keys, 2, values);
    attempt->update->read_end_s = usage_now_s();
    for (int i = 0; i < 2 && error == AREG_OK; i++) {
        uint64_t balance;
        if (!take_balance(values[i], &balance))
            errx(1, "%s is no account", names[i]);
        balance += attempt->transfer->amounts[i];
        error = areg_txn_put(txn, keys[i].key, keys[i].key_bytes, &balance, sizeof balance, 0);
    }
    return error;
}

static bool run_transfer(void *client, const struct transfer *transfer, struct update *update)
{
    const enum areg_error error = areg_transact(client, NULL, try_transfer, &(struct attempt){transfer, update}, NULL);
    update->is_unknown = error == AREG_EMAYBE;
    return error == AREG_OK;
}

static void on_done(const struct areg_result *result, void *arg)
{
    struct operation *operation = arg;
    operation_end(operation, result->error == AREG_OK && (operation->is_put || consume(result->value, operation)));
}

static bool begin_addition(void *client, struct operation *operation)
{
    static const enum areg_call_kind kinds[] = {[ADDITION_APPEND] = AREG_CALL_LOG_APPEND,
                                                [ADDITION_PUSH] = AREG_CALL_QUEUE_PUSH_LONG,
                                                [ADDITION_INCREMENT] = AREG_CALL_INCREMENT};
    const struct areg_record record = {.data = operation->value, .data_bytes = operation->value_bytes};
    const bool is_push = operation->addition == ADDITION_PUSH;
    const struct areg_call_request request = {.struct_bytes = sizeof request,
                                              .kind = kinds[operation->addition],
                                              .flags = AREG_CALL_REPORT,
                                              .arg = operation,
                                              .key = operation->key,
                                              .key_bytes = strlen(operation->key),
                                              .data = is_push ? record.data : NULL,
                                              .data_bytes = is_push ? record.data_bytes : 0,
                                              .records = &record,
                                              .record_count = operation->addition == ADDITION_APPEND,
                                              .delta = 1};
    struct areg_call *call;
    has_calls = true;
    return areg_call_begin(client, &request, &call) == AREG_OK;
}

static bool count_record(const struct areg_record *record, void *count)
{
    (void)record;
    ++*(uint64_t *)count;
    return true;
}

static long count_additions(void *client, const struct operation *operation)
{
    const char *key = operation->key;
    uint64_t count = 0, taken_count;
    enum areg_error error;
    if (operation->addition == ADDITION_APPEND)
        error = areg_log_next(client, key, strlen(key), 0, NULL, count_record, &count, NULL);
    else if (operation->addition == ADDITION_PUSH)
        error = areg_queue_count(client, key, strlen(key), NULL, &count, &taken_count);
    else
        error = areg_increment(client, key, strlen(key), 0, NULL, (int64_t *)&count);
    return error ? -1 : (long)count;
}

static bool begin(void *client, struct operation *operation)
{
    if (operation->addition)
        return begin_addition(client, operation);
    struct areg_request request = {.op = operation->is_put ? AREG_PUT : AREG_GET,
                                   .key = operation->key,
                                   .key_bytes = strlen(operation->key),
                                   .done = on_done,
                                   .arg = operation};
    if (operation->is_put && copies) {
        request.data = operation->value;
        request.data_bytes = operation->value_bytes;
    } else if (operation->is_put) {
        request.value = allocated(areg_value_wrap(operation->value, operation->value_bytes, NULL, NULL));
    }
    const enum areg_error error = areg_submit(client, &request, 1, NULL);
    areg_value_free(request.value);
    return error == AREG_OK;
}

static void run(void *client)
{
    struct areg_call *call;
    if (!has_calls) {
        areg_run(client, 1000);
    } else if (areg_call_next(client, 1000, &call)) {
        operation_end(call->arg, call->error == AREG_OK);
        areg_call_free(call);
    }
}

const struct backend backend = {.open = open_handle,
                                .close = close_handle,
                                .put = put,
                                .get = get,
                                .update = increment,
                                .transfer = run_transfer,
                                .get_balance = get_balance,
                                .begin = begin,
                                .poll = run,
                                .count_additions = count_additions};
