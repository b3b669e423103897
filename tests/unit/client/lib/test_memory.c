/*
 * The library when memory runs out: the n-th allocation fails, for every n. Nothing leaks (the leak checker sees), and
 * each call ends as areg.h says it may.
 */
#include "local_hosts.h"

#include "client/lib/value.h"
#include "core/base/time_units.h"
#include "core/os/clock.h"
#include "tests/unit/net/crypto/files.h"

#include <areg.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

/* ---------------------------------------------------------------- allocations of this thread that fail */

static thread_local unsigned countdown; /* the allocation after so many fails; 0: none does */
static thread_local bool is_for_good;   /* and all after it */
static thread_local bool has_failed;
static thread_local uint64_t first_failure_ns;
static thread_local bool spares_engine; /* allocations under the hub's lock do not count; tests/fault has those */

static bool fails_now(void)
{
    if (countdown == 0 || (spares_engine && value_is_held()) || --countdown > 0)
        return false;
    countdown = is_for_good;
    first_failure_ns = has_failed ? first_failure_ns : clock_now_ns();
    has_failed = true;
    return true;
}

void *__real_malloc(size_t bytes);
void *__wrap_malloc(size_t bytes);
void *__real_calloc(size_t count, size_t bytes);
void *__wrap_calloc(size_t count, size_t bytes);
void *__real_realloc(void *memory, size_t bytes);
void *__wrap_realloc(void *memory, size_t bytes);
void *__real_aligned_alloc(size_t alignment, size_t bytes);
void *__wrap_aligned_alloc(size_t alignment, size_t bytes);

void *__wrap_malloc(size_t bytes)
{
    return fails_now() ? NULL : __real_malloc(bytes);
}

void *__wrap_calloc(size_t count, size_t bytes)
{
    return fails_now() ? NULL : __real_calloc(count, bytes);
}

void *__wrap_realloc(void *memory, size_t bytes)
{
    return fails_now() ? NULL : __real_realloc(memory, bytes);
}

void *__wrap_aligned_alloc(size_t alignment, size_t bytes)
{
    return fails_now() ? NULL : __real_aligned_alloc(alignment, bytes);
}

/* Arm the n-th allocation from now on, counted from 1. */
static void fail_allocation(unsigned n)
{
    countdown = n;
    is_for_good = false;
    has_failed = false;
}

/* The same, and from then on there is no memory at all. */
static void fail_allocations_from(unsigned n)
{
    fail_allocation(n);
    is_for_good = true;
}

/* No more failures; whether there was one. */
static bool failure_came(void)
{
    countdown = 0;
    return has_failed;
}

enum { ALLOCATION_COUNT_MAX = 10000 };

/* ---------------------------------------------------------------- cases */

static int set_up(void **state)
{
    *state = local_hosts_start("rs:5,3", 3);
    return 0;
}

static int tear_down(void **state)
{
    local_hosts_stop(*state);
    return 0;
}

static void opening_fails_cleanly(void **state)
{
    unsigned failures = 0;
    for (unsigned n = 1; n < ALLOCATION_COUNT_MAX; n++) {
        struct areg_client *client;
        fail_allocation(n);
        const enum areg_error error = areg_open(&client, local_hosts_seeds(*state), NULL);
        const bool failed = failure_came();
        assert_true(failed || error == AREG_OK);
        assert_true(error == AREG_OK || error == AREG_ENOMEM || error == AREG_EIO);
        assert_true((client != NULL) == (error == AREG_OK));
        areg_close(client); /* a seed that could not be connected to is tried again: that is no failure */
        failures += failed;
        if (!failed)
            break;
    }
    assert_true(failures > 5 && failures < ALLOCATION_COUNT_MAX - 1);
}

static void count_done(const struct areg_result *result, void *arg)
{
    ++*(unsigned *)arg;
    areg_value_free(result->value);
}

static void submissions_are_admitted_all_or_none(void **state)
{
    struct areg_client *client;
    assert_int_equal(areg_open(&client, local_hosts_seeds(*state), NULL), AREG_OK);
    assert_int_equal(areg_put(client, "c", 1, "warm", 4, NULL, NULL), AREG_OK);
    struct areg_value *value = areg_value_create(100);
    memset(areg_value_data_mutable(value), 'v', 100);
    unsigned failures = 0;
    for (unsigned n = 1; n < ALLOCATION_COUNT_MAX; n++) {
        unsigned done_count = 0;
        const struct areg_request requests[] = {
            {.op = AREG_PUT, .key = "a", .key_bytes = 1, .data = "1", .data_bytes = 1},
            {.op = AREG_PUT, .key = "a", .key_bytes = 1, .value = value},
            {.op = AREG_DEL, .key = "b", .key_bytes = 1},
            {.op = AREG_GET, .key = "c", .key_bytes = 1},
        };
        enum { COUNT = sizeof requests / sizeof requests[0] };
        struct areg_request counted[COUNT];
        uint64_t ids[COUNT] = {0};
        memcpy(counted, requests, sizeof counted);
        for (unsigned i = 0; i < COUNT; i++) {
            counted[i].done = count_done;
            counted[i].arg = &done_count;
        }
        fail_allocation(n);
        const enum areg_error error = areg_submit(client, counted, COUNT, ids);
        const bool failed = failure_came();
        assert_true(failed ? error == AREG_ENOMEM || error == AREG_OK : error == AREG_OK);
        areg_run(client, AREG_FOREVER);
        while (areg_run(client, AREG_FOREVER) > 0)
            continue;
        assert_int_equal(done_count, error ? 0 : COUNT); /* all callbacks run, or none */
        assert_true(error ? ids[0] == 0 : areg_cancel(client, ids[0]) == AREG_EINVAL);
        failures += failed;
        if (!failed)
            break;
    }
    assert_true(failures >= 4 && failures < ALLOCATION_COUNT_MAX - 1); /* keys and values, at least */
    areg_value_free(value);
    areg_close(client);
}

static void a_write_and_a_read_end_as_they_may(void **state)
{
    enum { VALUE_BYTES = 20000 };
    static uint8_t bytes[VALUE_BYTES] = {1, 2, 3};
    struct areg_client *client;
    assert_int_equal(areg_open(&client, local_hosts_seeds(*state), NULL), AREG_OK);
    assert_int_equal(areg_put(client, "k", 1, bytes, sizeof bytes, NULL, NULL), AREG_OK);
    unsigned failures = 0;
    bool is_over = false;
    for (unsigned n = 1; n < ALLOCATION_COUNT_MAX && !is_over; n++) {
        struct areg_value *value;
        fail_allocation(n);
        const enum areg_error put_error = areg_put(client, "k", 1, bytes, sizeof bytes, NULL, NULL);
        is_over = !failure_came();
        assert_true(put_error == AREG_OK || put_error == AREG_ENOMEM || put_error == AREG_EMAYBE);
        fail_allocation(n);
        const enum areg_error get_error = areg_get(client, "k", 1, NULL, &value, NULL);
        const bool get_failed = failure_came();
        is_over = is_over && !get_failed;
        failures += get_failed;
        assert_true(get_error == AREG_OK || get_error == AREG_ENOMEM);
        if (get_error == AREG_OK) {
            assert_int_equal(areg_value_bytes(value), VALUE_BYTES);
            fail_allocation(1);
            const void *data = areg_value_data(value);
            assert_true(data == NULL || memcmp(data, bytes, VALUE_BYTES) == 0);
            failure_came();
            assert_memory_equal(areg_value_data(value), bytes, VALUE_BYTES);
        }
        areg_value_free(value);
    }
    assert_true(is_over);
    assert_true(failures > 5);
    areg_close(client);
}

static bool count_key(const void *key, size_t key_bytes, struct areg_tag tag, void *arg)
{
    (void)key;
    (void)key_bytes;
    (void)tag;
    ++*(unsigned *)arg;
    return true;
}

static void count_host(const struct areg_host_status *host, void *arg)
{
    assert_non_null(host->status);
    ++*(unsigned *)arg;
}

static void listings_and_pings_end_as_they_may(void **state)
{
    struct areg_client *client;
    assert_int_equal(areg_open(&client, local_hosts_seeds(*state), NULL), AREG_OK);
    assert_int_equal(areg_put(client, "k", 1, "v", 1, NULL, NULL), AREG_OK);
    bool is_over = false;
    for (unsigned n = 1; n < ALLOCATION_COUNT_MAX && !is_over; n++) {
        unsigned key_count = 0;
        fail_allocation(n);
        const enum areg_error error = areg_list(client, "k", 1, NULL, count_key, &key_count);
        is_over = !failure_came();
        assert_true(error == AREG_OK || error == AREG_ENOMEM);
        assert_int_equal(key_count, error == AREG_OK);
    }
    assert_true(is_over);
    is_over = false;
    for (unsigned n = 1; n < ALLOCATION_COUNT_MAX && !is_over; n++) {
        unsigned host_count = 0;
        fail_allocation(n);
        const enum areg_error error = areg_ping(client, NULL, count_host, &host_count);
        is_over = !failure_came();
        assert_true(error == AREG_OK || error == AREG_ENOMEM || error == AREG_EIO);
        assert_int_equal(host_count, error == AREG_OK ? 5 : 0);
    }
    assert_true(is_over);
    areg_close(client);
}

/* ---------------------------------------------------------------- decided pools */

enum recipe { INCREMENT, ACQUIRE, FENCED_PUT, FENCED_GET, PUSH, TAKE, APPEND, NEXT, TRIM, RECIPE_COUNT };

static bool check_record(const struct areg_record *record, void *arg)
{
    (void)arg;
    assert_non_null(record->data);
    return true;
}

static enum areg_error use_recipe(struct areg_client *client, enum recipe recipe, const char *key)
{
    static const uint8_t bytes[5000];
    const struct areg_record record = {.data = bytes, .data_bytes = sizeof bytes};
    const size_t key_bytes = strlen(key);
    struct areg_job job = {0};
    const enum areg_error error = recipe == INCREMENT    ? areg_increment(client, key, key_bytes, 1, NULL, NULL)
                                  : recipe == ACQUIRE    ? areg_lock_acquire(client, key, key_bytes, NULL, NULL)
                                  : recipe == FENCED_PUT ? areg_fenced_put(client, key, key_bytes, 1, bytes, 100, NULL)
                                  : recipe == FENCED_GET ? areg_fenced_get(client, key, key_bytes, 2, NULL, &job.value)
                                  : recipe == PUSH   ? areg_queue_push(client, key, key_bytes, bytes, 100, NULL, NULL)
                                  : recipe == TAKE   ? areg_queue_take(client, key, key_bytes, NULL, &job)
                                  : recipe == APPEND ? areg_log_append(client, key, key_bytes, &record, 1, NULL, NULL)
                                  : recipe == NEXT
                                      ? areg_log_next(client, key, key_bytes, 0, NULL, check_record, NULL, NULL)
                                      : areg_log_trim(client, key, key_bytes, AREG_LOG_END, NULL);
    areg_value_free(job.value);
    return error;
}

/* Whether the call reached its `nth` allocation. */
static bool fail_a_recipe(struct areg_client *client, enum recipe recipe, unsigned nth)
{
    char key[32];
    struct areg_tag before, after;
    snprintf(key, sizeof key, "%d-%u", recipe, nth);
    if (recipe == FENCED_GET || recipe == TAKE || recipe > APPEND)
        assert_int_equal(use_recipe(client, recipe > APPEND ? APPEND : recipe - 1, key), AREG_OK);
    const enum areg_error found = areg_stat(client, key, strlen(key), NULL, &before, NULL);
    fail_allocation(nth);
    const enum areg_error error = use_recipe(client, recipe, key);
    const bool has_failed_now = failure_came();
    assert_true(has_failed_now || nth > 1);
    if (error && (!has_failed_now || (error != AREG_ENOMEM && error != AREG_EMAYBE)))
        fail_msg("recipe %d, allocation %u: %s", recipe, nth, areg_error_name(error));
    if (error == AREG_ENOMEM) {
        assert_int_equal(areg_stat(client, key, strlen(key), NULL, &after, NULL), found);
        assert_memory_equal(&before, &after, sizeof before);
    }
    return has_failed_now;
}

static void a_recipe_that_reports_no_memory_has_no_effect(void **state)
{
    struct areg_client *client;
    *state = local_hosts_start_decided("repl:3", 1);
    assert_int_equal(areg_open(&client, local_hosts_seeds(*state), NULL), AREG_OK);
    spares_engine = true;
    for (enum recipe recipe = 0; recipe < RECIPE_COUNT; recipe++)
        for (unsigned nth = 1; fail_a_recipe(client, recipe, nth); nth++)
            assert_true(nth < ALLOCATION_COUNT_MAX);
    spares_engine = false;
    areg_close(client);
}

/* Returns the error of the call, or that of the function which has refused it. */
static enum areg_error run_call(struct areg_client *client, const struct areg_call_request *request)
{
    struct areg_call *call;
    enum areg_error error = areg_call_begin(client, request, &call);
    while (!error && (error = areg_call_wait(client, call, AREG_FOREVER)) == AREG_OK && call->state == AREG_CALL_PAUSED)
        error = areg_call_resume(client, call, AREG_WRITE, "v", 1);
    error = error ? error : call->error;
    areg_call_free(call);
    return error;
}

/* On a new handle, whose first call allocates more. Returns whether the call reached its `nth` allocation. */
static bool fail_a_kind(struct areg_client *model, enum areg_call_kind kind, unsigned nth)
{
    static const struct areg_record record = {.data = "r", .data_bytes = 1};
    const bool reads_log = kind == AREG_CALL_LOG_NEXT;
    char key[32];
    struct areg_call_request request = {.key = key, .records = &record, .record_count = 1, .count_max = 1};
    request.key_bytes = (size_t)snprintf(key, sizeof key, "%d-%u.", kind, nth);
    request.kind = reads_log ? AREG_CALL_LOG_APPEND : AREG_CALL_QUEUE_PUSH;
    if (kind != AREG_CALL_CREATE && kind != AREG_CALL_LOG_APPEND)
        assert_int_equal(run_call(model, &request), AREG_OK);
    request.kind = kind;
    request.data = "0";
    request.data_bytes = kind != AREG_CALL_GET;
    struct areg_tag before, after;
    const enum areg_error found = areg_stat(model, key, request.key_bytes, NULL, &before, NULL);
    struct areg_client *client;
    assert_int_equal(areg_clone(&client, model), AREG_OK);
    fail_allocation(nth);
    const enum areg_error error = run_call(client, &request);
    const bool has_failed_now = failure_came();
    areg_close(client);
    if (error && (!has_failed_now || (error != AREG_ENOMEM && error != AREG_EMAYBE)))
        fail_msg("kind %d, allocation %u: %s", kind, nth, areg_error_name(error));
    if (error == AREG_ENOMEM) {
        assert_int_equal(areg_stat(model, key, request.key_bytes, NULL, &after, NULL), found);
        assert_memory_equal(&before, &after, sizeof before);
    }
    return has_failed_now;
}

static void a_call_that_reports_no_memory_has_no_effect(void **state)
{
    static const enum areg_call_kind kinds[] = {
        AREG_CALL_GET,        AREG_CALL_PUT,        AREG_CALL_LIST,       AREG_CALL_CREATE,     AREG_CALL_UPDATE,
        AREG_CALL_QUEUE_PUSH, AREG_CALL_QUEUE_TAKE, AREG_CALL_QUEUE_LIST, AREG_CALL_LOG_APPEND, AREG_CALL_LOG_NEXT};
    struct areg_client *model;
    *state = local_hosts_start_decided("repl:3", 2);
    assert_int_equal(areg_open(&model, local_hosts_seeds(*state), NULL), AREG_OK);
    spares_engine = true;
    for (unsigned i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        for (unsigned nth = 1; fail_a_kind(model, kinds[i], nth); nth++)
            assert_true(nth < ALLOCATION_COUNT_MAX);
    spares_engine = false;
    areg_close(model);
}

static enum areg_error push_two(struct areg_txn *txn, void *key)
{
    const struct areg_push_options options = {.partition_count = 2};
    const enum areg_error error = areg_txn_push_with(txn, key, strlen(key), "a", 1, &options);
    return error ? error : areg_txn_push_with(txn, key, strlen(key), "b", 1, &options);
}

/* On a new handle, which has no hint. Returns whether the call reached its `nth` allocation. */
static bool fail_with_partitions(struct areg_client *model, enum areg_call_kind kind, unsigned nth)
{
    char key[32];
    struct areg_call_request request = {.struct_bytes = sizeof request, .key = key, .partition_count = 2};
    request.key_bytes = (size_t)snprintf(key, sizeof key, "%d-%u.", kind, nth);
    const bool pushes = kind == AREG_CALL_QUEUE_PUSH || kind == AREG_CALL_TRANSACT;
    request.kind = AREG_CALL_QUEUE_PUSH;
    if (!pushes)
        assert_int_equal(run_call(model, &request), AREG_OK);
    request.kind = kind;
    struct areg_client *client;
    assert_int_equal(areg_clone(&client, model), AREG_OK);
    fail_allocation(nth);
    const enum areg_error error =
        kind == AREG_CALL_TRANSACT ? areg_transact(client, NULL, push_two, key, NULL) : run_call(client, &request);
    const bool has_failed_now = failure_came();
    areg_close(client);
    if (error && (!has_failed_now || (error != AREG_ENOMEM && error != AREG_EMAYBE)))
        fail_msg("kind %d, allocation %u: %s", kind, nth, areg_error_name(error));
    uint64_t waiting_count = 0;
    const enum areg_error counted = areg_queue_count(model, key, request.key_bytes, NULL, &waiting_count, NULL);
    const uint64_t after_count =
        kind == AREG_CALL_TRANSACT ? 2 : kind != AREG_CALL_QUEUE_TAKE && kind != AREG_CALL_QUEUE_DELETE;
    assert_true(error == AREG_EMAYBE || (!counted && waiting_count == (error ? !pushes : after_count)));
    return has_failed_now;
}

static void a_call_on_partitions_that_reports_no_memory_changes_no_job(void **state)
{
    static const enum areg_call_kind kinds[] = {AREG_CALL_QUEUE_PUSH, AREG_CALL_QUEUE_TAKE,   AREG_CALL_QUEUE_COUNT,
                                                AREG_CALL_QUEUE_LIST, AREG_CALL_QUEUE_DELETE, AREG_CALL_TRANSACT};
    struct areg_client *model;
    *state = local_hosts_start_transactional("repl:3", 2);
    assert_int_equal(areg_open(&model, local_hosts_seeds(*state), NULL), AREG_OK);
    spares_engine = true;
    for (unsigned i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        for (unsigned nth = 1; fail_with_partitions(model, kinds[i], nth); nth++)
            assert_true(nth < ALLOCATION_COUNT_MAX);
    spares_engine = false;
    areg_close(model);
}

/* Three calls at once, after three that give a long queue its backlog. */
static bool fail_a_combined_write(struct areg_client *model, enum areg_call_kind kind, unsigned nth)
{
    static const char job[2100];
    static const struct areg_record record = {.data = "r", .data_bytes = 1};
    char key[32];
    struct areg_call_request request = {.kind = kind, .key = key, .data = job, .data_bytes = sizeof job};
    request.key_bytes = (size_t)snprintf(key, sizeof key, "%d-%u.", kind, nth);
    request.records = &record;
    request.record_count = 1;
    request.delta = 1;
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(run_call(model, &request), AREG_OK);
    struct areg_call *calls[3];
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(areg_call_begin(model, &request, &calls[i]), AREG_OK);
    fail_allocation(nth);
    uint64_t written_count = 3, unknown_count = 0;
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(areg_call_wait(model, calls[i], AREG_FOREVER), AREG_OK);
        written_count += calls[i]->error == AREG_OK;
        unknown_count += calls[i]->error == AREG_EMAYBE;
        areg_call_free(calls[i]);
    }
    const bool has_failed_now = failure_came();
    assert_true(has_failed_now || written_count == 6);
    request.kind = kind == AREG_CALL_LOG_APPEND  ? AREG_CALL_LOG_TAIL
                   : kind == AREG_CALL_INCREMENT ? kind
                                                 : AREG_CALL_QUEUE_COUNT;
    request.delta = 0;
    assert_int_equal(areg_call_begin(model, &request, calls), AREG_OK);
    assert_int_equal(areg_call_wait(model, *calls, AREG_FOREVER), AREG_OK);
    assert_in_range((*calls)->position + (*calls)->waiting_count + (uint64_t)(*calls)->sum, written_count,
                    written_count + unknown_count);
    areg_call_free(*calls);
    return has_failed_now;
}

static void a_combined_write_without_memory_has_the_calls_that_succeed(void **state)
{
    static const enum areg_call_kind kinds[] = {AREG_CALL_QUEUE_PUSH, AREG_CALL_QUEUE_PUSH_LONG, AREG_CALL_LOG_APPEND,
                                                AREG_CALL_INCREMENT};
    struct areg_client *model;
    *state = local_hosts_start_decided("repl:3", 2);
    assert_int_equal(areg_open(&model, local_hosts_seeds(*state), NULL), AREG_OK);
    spares_engine = true;
    for (unsigned i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        for (unsigned nth = 1; fail_a_combined_write(model, kinds[i], nth); nth++)
            assert_true(nth < ALLOCATION_COUNT_MAX);
    spares_engine = false;
    areg_close(model);
}

static enum areg_error write_pair(struct areg_txn *txn, void *name)
{
    struct areg_value *value;
    enum areg_error error = areg_txn_get(txn, "old", 3, &value, NULL);
    areg_value_free(value);
    error = error ? error : areg_txn_reply(txn, "r", 1);
    error = error ? error : areg_txn_put(txn, name, strlen(name) - 1, "v", 1, 0);
    return error ? error : areg_txn_put(txn, name, strlen(name) - 2, "v", 1, 0);
}

static void a_transaction_that_reports_no_memory_has_no_effect(void **state)
{
    struct areg_client *client;
    *state = local_hosts_start_transactional("repl:3", 2);
    assert_int_equal(areg_open(&client, local_hosts_seeds(*state), NULL), AREG_OK);
    assert_int_equal(areg_put(client, "old", 3, "v", 1, NULL, NULL), AREG_OK);
    spares_engine = true;
    bool failed = true;
    for (unsigned nth = 1; failed; nth++) {
        char name[32];
        const size_t name_bytes = (size_t)snprintf(name, sizeof name, "%u...", nth);
        const struct areg_txn_options options = {.request = name, .request_bytes = name_bytes};
        fail_allocation(nth);
        const enum areg_error error = areg_transact(client, &options, write_pair, name, NULL);
        failed = failure_came();
        assert_true(error == AREG_OK || (failed && error == AREG_ENOMEM));
        for (size_t cut = 0; error && cut < 3; cut++)
            assert_int_equal(areg_stat(client, name, name_bytes - cut, NULL, NULL, NULL), AREG_ENOTFOUND);
    }
    spares_engine = false;
    areg_close(client);
}

static void cloning_fails_cleanly(void **state)
{
    struct areg_client *model;
    assert_int_equal(areg_open(&model, local_hosts_seeds(*state), NULL), AREG_OK);
    assert_int_equal(areg_put(model, "k", 1, "v", 1, NULL, NULL), AREG_OK);
    bool failed = true;
    for (unsigned n = 1; failed; n++) {
        struct areg_client *copy;
        fail_allocation(n);
        const enum areg_error error = areg_clone(&copy, model);
        failed = failure_came();
        assert_true(error == AREG_OK || (failed && error == AREG_ENOMEM));
        assert_true((copy != NULL) == (error == AREG_OK));
        areg_close(copy);
    }
    areg_close(model);
}

/* ---------------------------------------------------------------- no memory at all */

enum call { CALL_GET, CALL_PUT, CALL_LIST, CALL_PING, CALL_COUNT };
enum { SOON_MS = 30 };

static enum areg_error make_call(struct areg_client *client, enum call call)
{
    static const uint8_t bytes[100000];
    const struct areg_op_options soon = {.timeout_ms = SOON_MS};
    struct areg_value *value = NULL;
    unsigned count = 0;
    const enum areg_error error = call == CALL_GET    ? areg_get(client, "k", 1, &soon, &value, NULL)
                                  : call == CALL_PUT  ? areg_put(client, "k", 1, bytes, sizeof bytes, &soon, NULL)
                                  : call == CALL_LIST ? areg_list(client, "k", 1, &soon, count_key, &count)
                                                      : areg_ping(client, &soon, count_host, &count);
    areg_value_free(value);
    return error;
}

/* Whether the call reached its `nth` allocation. */
static bool fail_a_call(const struct local_hosts *hosts, enum call call, unsigned nth)
{
    struct areg_client *client;
    assert_int_equal(areg_open(&client, local_hosts_seeds(hosts), NULL), AREG_OK);
    assert_int_equal(areg_put(client, "k", 1, "v", 1, NULL, NULL), AREG_OK);
    const uint64_t deadline_ns = clock_now_ns() + SOON_MS * MS;
    fail_allocations_from(nth);
    const enum areg_error error = make_call(client, call);
    const bool has_failed_now = failure_came();
    const bool may_be = error == AREG_OK || error == AREG_ENOMEM || (error == AREG_EMAYBE && call == CALL_PUT);
    /* On a busy machine, the hosts may really be too slow, and the memory runs out only afterwards. */
    const bool were_hosts_late = error == AREG_EUNAVAIL && first_failure_ns >= deadline_ns;
    if (has_failed_now && !may_be && !were_hosts_late)
        fail_msg("call %d, allocation %u: %s", call, nth, areg_error_name(error));
    areg_close(client);
    return has_failed_now;
}

static void a_call_without_memory_does_not_blame_the_hosts(void **state)
{
    for (enum call call = 0; call < CALL_COUNT; call++)
        for (unsigned nth = 1; fail_a_call(*state, call, nth); nth++)
            assert_true(nth < ALLOCATION_COUNT_MAX);
}

static int encrypt_values(void **state)
{
    assert_int_equal(enter_directory(state), 0);
    write_file("ring", "key = \"%064x\";", 1);
    return setenv("AREG_SECURITY_VALUES", "ring", 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(opening_fails_cleanly, set_up, tear_down),
        cmocka_unit_test_setup_teardown(submissions_are_admitted_all_or_none, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_write_and_a_read_end_as_they_may, set_up, tear_down),
        cmocka_unit_test_setup_teardown(cloning_fails_cleanly, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_call_without_memory_does_not_blame_the_hosts, set_up, tear_down),
        cmocka_unit_test_setup_teardown(listings_and_pings_end_as_they_may, set_up, tear_down),
        cmocka_unit_test_teardown(a_recipe_that_reports_no_memory_has_no_effect, tear_down),
        cmocka_unit_test_teardown(a_call_that_reports_no_memory_has_no_effect, tear_down),
        cmocka_unit_test_teardown(a_call_on_partitions_that_reports_no_memory_changes_no_job, tear_down),
        cmocka_unit_test_teardown(a_combined_write_without_memory_has_the_calls_that_succeed, tear_down),
        cmocka_unit_test_teardown(a_transaction_that_reports_no_memory_has_no_effect, tear_down),
    };
    const struct CMUnitTest encrypted[] = {tests[0], tests[1], tests[2], tests[3]};
    const int failed_count = cmocka_run_group_tests(tests, NULL, NULL);
    return failed_count + cmocka_run_group_tests(encrypted, encrypt_values, remove_directory);
}
