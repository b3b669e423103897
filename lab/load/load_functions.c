/*
 * The load of AFT (Sreekanti and others, EuroSys 2020). A request is two functions, and each of them reads two keys and
 * writes the first. Some requests crash after one of the functions, and are repeated from the start.
 *
 * Anomalies are found in the values alone, by the same code with and without transactions. A value lists the last
 * requests that wrote it. It also names the other key of its writer, and has times of this process's clock.
 */
#include "core/base/backoff.h"
#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/os/clock.h"
#include "lab/load/load_client.h"

#include <inttypes.h>
#include <string.h>
#include <time.h>

enum {
    FUNCTION_COUNT = 2,
    WRITER_MAX = 64, /* in one value */
};

static const struct backoff conflict_backoff = {.first_ns = 250 * US, .max_ns = 16 * MS};

static const uint64_t MAGIC = UINT64_C(0x736e6f6974636e66); /* the values of the fill have none */

/* The start of a value. Short values lack the end of `writers`, and long ones are padded. */
struct trace {
    uint64_t magic;
    uint64_t other_key;           /* that the last writer writes, too */
    uint64_t try_ns;              /* when the last writer's try began */
    uint64_t made_ns;             /* when it made this value */
    uint64_t writers[WRITER_MAX]; /* ids of requests, newest first */
};

struct request {
    struct load_client *client;
    uint64_t id;
    uint64_t keys[LOAD_REQUEST_KEY_COUNT]; /* function f reads 2f and 2f + 1, and writes 2f */
    struct trace reads[LOAD_REQUEST_KEY_COUNT];
    unsigned read_count; /* in this try */
    uint64_t try_ns;
    unsigned crash_after; /* this many functions; 0: no crash is to come */
    bool has_partial_read;
    uint64_t conflict_count;
};

/* ---------------------------------------------------------------- anomalies */

static unsigned count_writes(const struct trace *trace, uint64_t id)
{
    unsigned count = 0;
    for (unsigned i = 0; i < WRITER_MAX; i++)
        count += trace->writers[i] == id;
    return count;
}

/* Whether this try has read one write of a request, and its other key from before that request. */
static bool reads_partially(const struct request *request)
{
    for (const struct trace *seen = request->reads; seen < request->reads + request->read_count; seen++)
        for (unsigned i = 0; i < request->read_count; i++) {
            const struct trace *other = &request->reads[i];
            if (seen->other_key == request->keys[i] && other->made_ns < seen->try_ns &&
                count_writes(other, seen->writers[0]) == 0)
                return true;
        }
    return false;
}

/* ---------------------------------------------------------------- functions */

/* `txn` is NULL for a single operation, also below. */
static enum areg_error read_trace(const struct request *request, struct areg_txn *txn, size_t index,
                                  struct trace *trace)
{
    char key[LOAD_KEY_BYTES];
    struct areg_value *value = NULL;
    load_print_key(&request->client->shared->options, request->keys[index], key);
    const enum areg_error error = txn ? areg_txn_get(txn, key, strlen(key), &value, NULL)
                                      : areg_get(request->client->handle, key, strlen(key), NULL, &value, NULL);
    if (error)
        return error == AREG_ENOTFOUND ? AREG_ECORRUPT : error; /* all keys were filled */
    const void *data = areg_value_data(value);
    *trace = (struct trace){0};
    if (data)
        memcpy(trace, data, u64_min(sizeof *trace, areg_value_bytes(value)));
    if (trace->magic != MAGIC)
        *trace = (struct trace){0};
    areg_value_free(value);
    return data ? AREG_OK : AREG_ENOMEM;
}

static enum areg_error write_trace(const struct request *request, struct areg_txn *txn, size_t index)
{
    char key[LOAD_KEY_BYTES];
    struct trace trace = {.magic = MAGIC,
                          .other_key = request->keys[(index + 2) % LOAD_REQUEST_KEY_COUNT],
                          .try_ns = request->try_ns,
                          .made_ns = clock_now_ns(),
                          .writers = {request->id}};
    memcpy(trace.writers + 1, request->reads[index].writers, sizeof trace.writers - sizeof trace.writers[0]);
    struct areg_value *value = load_client_make_value(request->client);
    if (!value)
        return AREG_ENOMEM;
    void *data = areg_value_data_mutable(value);
    const size_t data_bytes = areg_value_bytes(value);
    memcpy(data, &trace, u64_min(sizeof trace, data_bytes));
    load_print_key(&request->client->shared->options, request->keys[index], key);
    const enum areg_error error = txn ? areg_txn_put(txn, key, strlen(key), data, data_bytes, 0)
                                      : areg_put_value(request->client->handle, key, strlen(key), value, NULL, NULL);
    areg_value_free(value);
    return error;
}

static enum areg_error run_function(struct request *request, struct areg_txn *txn, size_t function)
{
    for (size_t i = 2 * function; i < 2 * function + 2; i++) {
        const enum areg_error error = read_trace(request, txn, i, &request->reads[i]);
        if (error)
            return error;
        request->read_count++;
        request->has_partial_read |= reads_partially(request);
    }
    return write_trace(request, txn, 2 * function);
}

/* The next function gets nothing but the saved bytes. */
static enum areg_error pass_on(struct areg_client *handle, struct areg_txn **txn)
{
    struct areg_value *saved = NULL;
    enum areg_error error = areg_txn_save(*txn, &saved);
    areg_txn_free(*txn);
    *txn = NULL;
    if (!error)
        error = areg_txn_load(handle, areg_value_data(saved), areg_value_bytes(saved), txn);
    areg_value_free(saved);
    return error;
}

static enum areg_error commit(const struct request *request, struct areg_txn *txn)
{
    char key[LOAD_KEY_BYTES];
    snprintf(key, sizeof key, "%srequest/%016" PRIx64, request->client->shared->options.prefix, request->id);
    return areg_txn_commit(txn, &(struct areg_txn_options){.request = key, .request_bytes = strlen(key)}, NULL);
}

/* AREG_ECANCELED is the crash. After the last function, it loses only the answer. */
static enum areg_error try_request(struct request *request)
{
    struct areg_client *handle = request->client->handle;
    struct areg_txn *txn = NULL;
    enum areg_error error = request->client->shared->options.is_transacting ? areg_txn_begin(handle, &txn) : AREG_OK;
    request->read_count = 0;
    request->try_ns = clock_now_ns();
    for (unsigned function = 0; !error && function < FUNCTION_COUNT; function++) {
        error = run_function(request, txn, function);
        if (!error && txn)
            error = function + 1 < FUNCTION_COUNT ? pass_on(handle, &txn) : commit(request, txn);
        if (!error && request->crash_after == function + 1) {
            request->crash_after = 0;
            error = AREG_ECANCELED;
        }
    }
    areg_txn_free(txn);
    return error;
}

/* ---------------------------------------------------------------- requests */

/* Repeat after the crash, after conflicts, and after a commit of unknown outcome, until the timeout. */
static enum areg_error run_request(struct request *request, uint64_t begin_ns)
{
    const struct load_shared *shared = request->client->shared;
    const uint64_t deadline_ns = begin_ns + shared->options.timeout_ms * UINT64_C(1000000);
    for (unsigned try_count = 0;; try_count++) {
        const enum areg_error error = try_request(request);
        if (error != AREG_ECANCELED && error != AREG_ESTALE &&
            !(error == AREG_EMAYBE && shared->options.is_transacting))
            return error;
        if (clock_now_ns() >= deadline_ns || atomic_load(&shared->is_stopped))
            return error == AREG_EMAYBE ? error : AREG_EBUSY;
        if (error != AREG_ESTALE)
            continue;
        request->conflict_count++;
        const uint64_t pause_ns = random_below(&request->client->random, backoff_ns(conflict_backoff, try_count));
        nanosleep(&(struct timespec){.tv_nsec = (long)pause_ns}, NULL);
    }
}

/* Read the written keys again. An effect that others have overwritten meanwhile is missed. */
static enum areg_error find_repeated_effect(const struct request *request, bool *is_repeated)
{
    for (size_t i = 0; i < LOAD_REQUEST_KEY_COUNT; i += 2) {
        struct trace trace;
        const enum areg_error error = read_trace(request, NULL, i, &trace);
        if (error)
            return error;
        *is_repeated |= count_writes(&trace, request->id) > 1;
    }
    return AREG_OK;
}

void load_functions_run_request(struct load_client *client, const uint64_t keys[LOAD_REQUEST_KEY_COUNT])
{
    struct request request = {.client = client, .id = client->next_stamp++};
    memcpy(request.keys, keys, sizeof request.keys);
    const bool crashes = random_below(&client->random, 100) < client->shared->options.crash_percent;
    request.crash_after = crashes ? 1 + (unsigned)random_below(&client->random, FUNCTION_COUNT) : 0;
    const uint64_t begin_ns = clock_now_ns();
    enum areg_error error = run_request(&request, begin_ns);
    const uint64_t end_ns = clock_now_ns();
    bool is_repeated = false;
    if (!error && (crashes || request.conflict_count > 0))
        error = find_repeated_effect(&request, &is_repeated);
    pthread_mutex_lock(&client->window_lock);
    struct load_tally *tally = &client->window.kinds[LOAD_WRITE];
    histogram_add(&tally->latency_ns, end_ns - begin_ns);
    tally->errors[error]++;
    tally->conflict_count += request.conflict_count;
    tally->partial_count += request.has_partial_read;
    tally->repeated_count += is_repeated;
    pthread_mutex_unlock(&client->window_lock);
}
