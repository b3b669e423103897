/*
 * The calls of transactions. These hosts clean nothing up, so a key that stays locked fails the test.
 */
#include "calling.h"

#include <stdio.h>
#include <stdlib.h>

static int start(void **)
{
    hosts = local_hosts_start_transactional("rs:3,1", SHARD_COUNT);
    reopen(0);
    return 0;
}
#define TEST(test) cmocka_unit_test_setup_teardown(test, start, stop)

static enum areg_error put(struct areg_txn *txn, const char *key, const char *text)
{
    return areg_txn_put(txn, key, strlen(key), text, strlen(text), 0);
}

static void assert_value(struct areg_value *value, const char *text)
{
    assert_int_equal(areg_value_bytes(value), strlen(text));
    assert_memory_equal(areg_value_data(value), text, strlen(text));
    areg_value_free(value);
}

/* Appends a letter to x and to y, and replies with the new value. */
static enum areg_error append(struct areg_txn *txn, void *run_count)
{
    struct areg_key keys[] = {{.key = "x", .key_bytes = 1}, {.key = "y", .key_bytes = 1}};
    struct areg_value *values[2];
    char text[128] = "";
    ++*(unsigned *)run_count;
    enum areg_error error = areg_txn_get_many(txn, keys, 2, values);
    if (error)
        return error;
    const size_t bytes = values[0] ? areg_value_bytes(values[0]) : 0;
    assert_int_equal(values[1] ? areg_value_bytes(values[1]) : 0, bytes);
    areg_value_free(values[0]);
    areg_value_free(values[1]);
    memset(text, 'a', bytes + 1);
    error = put(txn, "x", text);
    error = error ? error : put(txn, "y", text);
    return error ? error : areg_txn_reply(txn, text, bytes + 1);
}

static void a_repeated_request_gets_the_first_reply_without_a_run(void **)
{
    const struct areg_txn_options options = {.request = "r", .request_bytes = 1, .keep_ms = 600000};
    unsigned run_count = 0;
    for (unsigned i = 0; i < 2; i++) {
        struct areg_value *reply;
        assert_ok(areg_transact(client, &options, append, &run_count, &reply));
        assert_value(reply, "a");
    }
    assert_int_equal(run_count, 1);
    assert_data(RUN(GET, "y"), "a");
    assert_in_range(RUN(STAT, "r")->ttl_ms, 300000, 600000);
    assert_true(RUN(TRANSACT, "r")->is_repeat);
}

static enum areg_error read_around_a_put(struct areg_txn *txn, void *arg)
{
    unsigned *run_count = arg;
    struct areg_value *value;
    if (++*run_count == 2)
        return areg_txn_expect(txn, "x", 1, NULL);
    assert_ok(put(txn, "z", "lost"));
    assert_int_equal(areg_txn_get(txn, "x", 1, &value, NULL), AREG_ENOTFOUND);
    RUN(PUT, "x", DATA("new"));
    assert_int_equal(areg_txn_get(txn, "y", 1, &value, NULL), AREG_ESTALE);
    assert_int_equal(areg_txn_commit(txn, NULL, NULL), AREG_EINVAL);
    return AREG_EIO;
}

static void a_conflict_leads_to_another_try_and_a_failed_condition_does_not(void **)
{
    unsigned run_count = 0;
    assert_int_equal(areg_transact(client, NULL, read_around_a_put, &run_count, NULL), AREG_ESTALE);
    assert_non_null(strstr(areg_detail(client), "has a value"));
    assert_int_equal(run_count, 2);
    EXPECT(AREG_ENOTFOUND, GET, "z");
}

static void a_saved_transaction_commits_once_for_its_request(void **)
{
    const struct areg_txn_options options = {.request = "r", .request_bytes = 1};
    unsigned run_count = 0;
    struct areg_txn *txn;
    struct areg_value *saved;
    assert_ok(areg_txn_begin(client, &txn));
    assert_ok(append(txn, &run_count));
    assert_ok(areg_txn_save(txn, &saved));
    areg_txn_free(txn);
    for (size_t bytes = 0; bytes < areg_value_bytes(saved); bytes++)
        assert_int_equal(areg_txn_load(client, areg_value_data(saved), bytes, &txn), AREG_EINVAL);
    uint8_t damaged[256];
    assert_in_range(areg_value_bytes(saved), 1, sizeof damaged);
    for (size_t bit = 0; bit < 8 * areg_value_bytes(saved); bit++) {
        memcpy(damaged, areg_value_data(saved), areg_value_bytes(saved));
        damaged[bit / 8] ^= (uint8_t)(1U << bit % 8);
        assert_int_equal(areg_txn_load(client, damaged, areg_value_bytes(saved), &txn), AREG_EINVAL);
    }
    for (unsigned i = 0; i < 3; i++) {
        struct areg_value *reply;
        reopen(0);
        assert_ok(areg_txn_load(client, areg_value_data(saved), areg_value_bytes(saved), &txn));
        assert_int_equal(areg_txn_commit(txn, i < 2 ? &options : NULL, &reply), i < 2 ? AREG_OK : AREG_ESTALE);
        if (i < 2)
            assert_value(reply, "a");
        assert_int_equal(put(txn, "x", "late"), AREG_EINVAL);
        areg_txn_free(txn);
    }
    areg_value_free(saved);
    assert_data(RUN(GET, "x"), "a");
}

/* A commit that writes `count` keys, from "k0" on. */
static struct areg_call *begin_commit(unsigned count, const char *text)
{
    struct areg_txn *txn;
    assert_ok(areg_txn_begin(NULL, &txn));
    for (unsigned i = 0; i < count; i++) {
        char key[16];
        snprintf(key, sizeof key, "k%u", i);
        assert_ok(put(txn, key, text));
    }
    assert_int_equal(areg_txn_del(txn, "k0", 0), AREG_EINVAL);
    if (count == AREG_TXN_KEYS_MAX)
        assert_int_equal(put(txn, "more", text), AREG_ETOOBIG);
    struct areg_call *call = BEGIN(TXN_COMMIT, "", .txn = txn);
    assert_int_equal(put(txn, "k0", text), AREG_EBUSY);
    areg_txn_free(txn);
    return call;
}

static void a_commit_passes_the_reads_that_wait_for_it(void **)
{
    /* More than the tickets, but limited: until its first lock, each step of the commit queues behind all reads. */
    enum { READ_COUNT = 8 };
    for (uint32_t inflight_max = 1; inflight_max <= 4; inflight_max *= 2) {
        reopen(inflight_max);
        struct areg_call *reads[READ_COUNT] = {0};
        struct areg_call *commit = begin_commit(AREG_TXN_KEYS_MAX, "v");
        for (unsigned i = 0; commit->state == AREG_CALL_RUNNING; i++) {
            assert_true(i < PATIENCE_MS);
            struct areg_call **read = &reads[i % READ_COUNT];
            if (!*read || (*read)->state != AREG_CALL_RUNNING) {
                areg_call_free(*read);
                *read = BEGIN(GET, "k0");
            }
            areg_run(client, 1);
        }
        for (unsigned i = 0; i < READ_COUNT; i++)
            areg_call_free(reads[i]);
        assert_int_equal(commit->count, AREG_TXN_KEYS_MAX);
        assert_memory_equal(&commit->keys[0].tag, &RUN(GET, "k0")->tag, sizeof(struct areg_tag));
        assert_ok(finish(commit));
    }
}

static void a_commit_that_is_canceled_or_closed_at_any_step_frees_its_keys(void **)
{
    const struct areg_key keys[] = {{.key = "k0", .key_bytes = 2}, {.key = "k2", .key_bytes = 2}};
    char text[16];
    char last[16] = "";
    bool has_ended = false;
    assert_ok(finish(begin_commit(3, last)));
    for (unsigned round = 0; !has_ended; round++) {
        snprintf(text, sizeof text, "%u", round);
        struct areg_call *commit = begin_commit(3, text);
        for (size_t step_count = 0; step_count < round / 2 && commit->state == AREG_CALL_RUNNING;)
            step_count += areg_run(client, PATIENCE_MS);
        has_ended = commit->state == AREG_CALL_ENDED;
        if (round % 2)
            reopen(0);
        else
            assert_ok(areg_call_cancel(client, commit));
        if (await(commit) != AREG_ECANCELED) {
            assert_ok(commit->error);
            memcpy(last, text, sizeof last);
        }
        areg_call_free(commit);
        struct areg_txn *txn;
        assert_ok(areg_txn_begin(NULL, &txn));
        const struct areg_entry *entries = RUN(TXN_GET, "", .txn = txn, .keys = keys, .key_count = 2)->entries;
        areg_txn_free(txn);
        for (unsigned i = 0; i < 2; i++) {
            assert_int_equal(entries[i].data_bytes, strlen(last));
            assert_memory_equal(entries[i].data, last, strlen(last));
        }
    }
}

static void many_transactions_of_one_handle_all_commit(void **)
{
    enum { CALL_COUNT = 60 };
    unsigned run_count = 0;
    for (unsigned i = 0; i < CALL_COUNT; i++)
        BEGIN(TRANSACT, "", .flags = AREG_CALL_REPORT);
    for (unsigned ended_count = 0; ended_count < CALL_COUNT;) {
        struct areg_call *call;
        assert_true(areg_call_next(client, PATIENCE_MS, &call));
        if (call->state == AREG_CALL_PAUSED) {
            assert_ok(areg_call_resume(client, call, append(call->txn, &run_count) ? AREG_LEAVE : AREG_WRITE, NULL, 0));
        } else {
            assert_ok(finish(call));
            ended_count++;
        }
    }
    assert_int_equal(RUN(GET, "y")->data_bytes, CALL_COUNT);
    assert_in_range(run_count, CALL_COUNT, 5 * CALL_COUNT);
}

static void the_function_of_a_retry_can_wait_for_a_write_of_its_own_key(void **)
{
    unsigned run_count = 0;
    struct areg_call *call = BEGIN(TRANSACT, "", .timeout_ms = 10 * PATIENCE_MS);
    for (unsigned attempt = 1; attempt <= 2; attempt++) {
        assert_ok(areg_call_wait(client, call, PATIENCE_MS));
        assert_int_equal(call->attempt, attempt);
        assert_ok(attempt == 1 ? append(call->txn, &run_count) : put(call->txn, "x", "last"));
        struct areg_call *other = BEGIN(INCREMENT, "x", .delta = 1, .flags = AREG_CALL_REPORT);
        struct areg_call *ended;
        assert_true(areg_call_next(client, PATIENCE_MS, &ended));
        assert_ptr_equal(ended, other);
        assert_ok(finish(other));
        assert_ok(areg_call_resume(client, call, AREG_WRITE, NULL, 0));
    }
    assert_ok(finish(call));
    assert_data(RUN(GET, "x"), "last");
}

static enum areg_error write_after_an_interrupt(struct areg_txn *txn, void *arg)
{
    areg_interrupt(client);
    assert_int_equal(append(txn, arg), AREG_ECANCELED);
    return AREG_OK;
}

static void an_interrupt_ends_a_transaction_whose_function_ignores_it(void **)
{
    unsigned run_count = 0;
    assert_int_equal(areg_transact(client, NULL, write_after_an_interrupt, &run_count, NULL), AREG_ECANCELED);
    assert_int_equal(run_count, 1);
}

static void two_pools_and_too_many_bytes_are_refused_without_a_write(void **)
{
    static const char large[AREG_TXN_BYTES_MAX / 2];
    const struct areg_txn_options elsewhere = {.request = "b/r", .request_bytes = 3};
    unsigned run_count = 0;
    assert_int_equal(areg_transact(client, &elsewhere, append, &run_count, NULL), AREG_EINVAL);
    assert_non_null(strstr(areg_detail(client), "pools b and default"));
    assert_int_equal(local_hosts_puts(hosts, 0), 0);

    struct areg_txn *txn;
    RUN(PUT, "x", DATA("old"));
    assert_ok(areg_txn_begin(client, &txn));
    assert_ok(areg_txn_put(txn, "x", 1, large, sizeof large, 0));
    assert_ok(areg_txn_put(txn, "y", 1, large, sizeof large, 0));
    assert_int_equal(put(txn, "z", "1"), AREG_ETOOBIG);
    assert_int_equal(areg_txn_commit(txn, NULL, NULL), AREG_ETOOBIG);
    areg_txn_free(txn);
    EXPECT(AREG_ENOTFOUND, GET, "y");
}

static void a_lock_that_fails_in_one_shard_frees_the_other_keys(void **)
{
    char key[16] = "";
    for (unsigned i = 0; !key[0] || local_hosts_shard_of(hosts, key) != 0; i++)
        snprintf(key, sizeof key, "k%u", i);
    assert_int_not_equal(local_hosts_shard_of(hosts, "x"), 0);
    struct areg_txn *txn;
    assert_ok(areg_txn_begin(client, &txn));
    assert_ok(areg_txn_expect(txn, key, strlen(key), NULL));
    assert_ok(areg_txn_expect(txn, "x", 1, NULL));
    assert_ok(put(txn, key, "v"));
    assert_ok(put(txn, "x", "v"));
    set_faults(LOCAL_NO_SHARD_0);
    assert_int_equal(areg_txn_commit(txn, &(struct areg_txn_options){.timeout_ms = 200}, NULL), AREG_EUNAVAIL);
    areg_txn_free(txn);
    EXPECT(AREG_ENOTFOUND, GET, "x");
}

static void commits_in_a_dead_pool_leave_tickets_to_those_of_another(void **)
{
    enum { STUCK_COUNT = 12 };
    struct areg_txn *stuck[STUCK_COUNT];
    reopen(2 * SHARD_COUNT);
    for (unsigned i = 0; i < 2 * STUCK_COUNT; i++) {
        char key[16];
        struct areg_value *value;
        snprintf(key, sizeof key, "b/%u", i);
        if (i % 2 == 0)
            assert_ok(areg_txn_begin(client, &stuck[i / 2]));
        assert_int_equal(areg_txn_get(stuck[i / 2], key, strlen(key), &value, NULL), AREG_ENOTFOUND);
        assert_ok(put(stuck[i / 2], key, "v"));
    }
    set_faults(LOCAL_NO_POOL_B);
    for (unsigned i = 0; i < STUCK_COUNT; i++) {
        areg_call_free(BEGIN(TXN_COMMIT, "", .txn = stuck[i]));
        areg_txn_free(stuck[i]);
    }
    assert_ok(finish(begin_commit(3, "v")));
    set_faults(0);
}

static void a_read_past_its_limit_of_bytes_fails_with_a_size_and_can_be_repeated(void **)
{
    const struct areg_key keys[] = {{.key = "x", .key_bytes = 1}, {.key = "y", .key_bytes = 1}};
    struct areg_txn *txn;
    assert_ok(finish(BEGIN(PUT, "x", .data = "12", .data_bytes = 2)));
    assert_ok(finish(BEGIN(PUT, "y", .data = "345", .data_bytes = 3)));
    assert_ok(areg_txn_begin(NULL, &txn));
    struct areg_call_request request =
        REQUEST(TXN_GET, "", .struct_bytes = sizeof request, .txn = txn, .keys = keys, .key_count = 2, .bytes_max = 4);
    struct areg_call *call = begin(request);
    assert_int_equal(await(call), AREG_ETOOBIG);
    assert_int_equal(call->data_bytes, 5);
    areg_call_free(call);
    request.bytes_max = 5;
    assert_ok(finish(begin(request)));
    areg_txn_free(txn);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_repeated_request_gets_the_first_reply_without_a_run),
        TEST(a_conflict_leads_to_another_try_and_a_failed_condition_does_not),
        TEST(a_saved_transaction_commits_once_for_its_request),
        TEST(a_commit_passes_the_reads_that_wait_for_it),
        TEST(a_commit_that_is_canceled_or_closed_at_any_step_frees_its_keys),
        TEST(many_transactions_of_one_handle_all_commit),
        TEST(the_function_of_a_retry_can_wait_for_a_write_of_its_own_key),
        TEST(an_interrupt_ends_a_transaction_whose_function_ignores_it),
        TEST(two_pools_and_too_many_bytes_are_refused_without_a_write),
        TEST(a_lock_that_fails_in_one_shard_frees_the_other_keys),
        TEST(commits_in_a_dead_pool_leave_tickets_to_those_of_another),
        TEST(a_read_past_its_limit_of_bytes_fails_with_a_size_and_can_be_repeated),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
