/*
 * Locks and jobs as calls: waiting through outages, keeping a lease and giving it back, and the states of jobs.
 */
#include "calling.h"

#include "client/call/coordination/stored.h"
#include "core/os/clock.h"

enum { HOUR_MS = 3600000 };

static enum areg_error cancel(struct areg_call *call)
{
    assert_ok(areg_call_cancel(client, call));
    return finish(call);
}

/* Let the calls work for this time. */
static void pass(uint32_t time_ms)
{
    EXPECT(AREG_ENOTFOUND, QUEUE_TAKE, "empty", .wait_ms = time_ms);
}

/* Each job as its data, the first letter of its state (x: dead) and its attempts, such as "aw0 bt1 ". */
static void assert_jobs(const char *expected)
{
    const struct areg_call *call = RUN(QUEUE_LIST, "q");
    char text[64] = "";
    for (size_t i = 0; i < call->count; i++) {
        const struct areg_job_status *job = &call->jobs[i];
        const char shown[] = {*(const char *)job->data, "wtdx"[job->state], (char)('0' + job->attempt), ' '};
        memcpy(text + i * sizeof shown, shown, sizeof shown);
    }
    assert_string_equal(text, expected);
}

/* ---------------------------------------------------------------- leases */

static void a_lock_is_acquired_renewed_and_released(void **)
{
    const struct areg_call *call = RUN(LOCK_ACQUIRE, "l", .lease_ms = HOUR_MS);
    const uint64_t token = call->token;
    assert_in_range(areg_call_lease_left_ms(call), HOUR_MS / 2, HOUR_MS);
    assert_int_equal(areg_call_lease_left_ms(EXPECT(AREG_EBUSY, LOCK_ACQUIRE, "l", .wait_ms = 5)), 0);
    call = RUN(LOCK_RENEW, "l", .token = token, .lease_ms = AREG_FOREVER);
    assert_int_equal(areg_call_lease_left_ms(call), AREG_FOREVER);
    struct areg_call *waiter = BEGIN(LOCK_ACQUIRE, "l", .wait_ms = AREG_FOREVER);
    assert_runs_for(waiter, 10);
    RUN(LOCK_RELEASE, "l", .token = token);
    assert_ok(await(waiter));
    assert_true(waiter->token > token);
    areg_call_free(waiter);
    EXPECT(AREG_ESTALE, LOCK_RENEW, "l", .token = token);
}

static void the_handle_tells_what_is_left_of_its_last_lease(void **)
{
    assert_ok(areg_lock_acquire(client, "l", 1, &(struct areg_lease_options){.lease_ms = HOUR_MS}, NULL));
    assert_in_range(areg_lease_left_ms(client), HOUR_MS / 2, HOUR_MS);
    assert_int_equal(areg_lock_acquire(client, "l", 1, NULL, NULL), AREG_EBUSY);
    assert_int_equal(areg_lease_left_ms(client), 0);
}

static void a_wait_lasts_through_an_outage_until_its_own_limit(void **)
{
    enum { TIMEOUT_MS = 20 };
    const struct areg_record record = {0};
    RUN(QUEUE_PUSH, "q", DATA("a"));
    RUN(LOG_APPEND, "log", .records = &record, .record_count = 1);
    set_faults(LOCAL_SILENT);
    /* A short timeout could end each try on a slow machine. So these calls only have to go on. */
    struct areg_call *hasty[] = {BEGIN(LOCK_ACQUIRE, "h1", .timeout_ms = TIMEOUT_MS, .wait_ms = AREG_FOREVER),
                                 BEGIN(QUEUE_TAKE, "h2", .timeout_ms = TIMEOUT_MS, .wait_ms = AREG_FOREVER),
                                 BEGIN(LOG_NEXT, "h3", .timeout_ms = TIMEOUT_MS, .wait_ms = AREG_FOREVER)};
    struct areg_call *calls[] = {BEGIN(LOCK_ACQUIRE, "l", .timeout_ms = 300, .wait_ms = AREG_FOREVER),
                                 BEGIN(QUEUE_TAKE, "q", .timeout_ms = 300, .wait_ms = AREG_FOREVER),
                                 BEGIN(LOG_NEXT, "log", .timeout_ms = 300, .wait_ms = AREG_FOREVER)};
    const uint64_t begin_ns = clock_now_ns();
    EXPECT(AREG_EUNAVAIL, LOCK_ACQUIRE, "limited", .timeout_ms = TIMEOUT_MS, .wait_ms = 350);
    assert_true(clock_now_ns() - begin_ns >= UINT64_C(350000000));
    for (unsigned i = 0; i < 3; i++) {
        assert_runs_for(hasty[i], 1);
        assert_int_equal(cancel(hasty[i]), AREG_ECANCELED);
    }
    set_faults(0);
    for (unsigned i = 0; i < 3; i++)
        assert_ok(finish(calls[i]));
    assert_jobs("at1 ");
}

static void an_acquire_whose_write_outlasts_the_lease_renews_it(void **)
{
    enum { LEASE_MS = 200 };
    struct areg_call *call = begin_until_write(REQUEST(LOCK_ACQUIRE, "l", .lease_ms = LEASE_MS));
    assert_runs_for(call, LEASE_MS + 1);
    const uint64_t healed_ms = clock_wall_ns() / 1000000;
    set_faults(0);
    assert_ok(await(call));
    const struct areg_call *stored = RUN(GET, "l");
    struct lease lease;
    assert_true(stored_lock_decode(slice_borrow(stored->data, stored->data_bytes), &lease));
    assert_int_equal(lease.token, call->token);
    assert_true(lease.begin_ms >= healed_ms);
    areg_call_free(call);
}

/* ---------------------------------------------------------------- keeping */

static void a_keep_renews_its_lease_until_the_token_is_refused(void **)
{
    RUN(QUEUE_PUSH, "q", DATA("a"));
    const uint64_t lock = RUN(LOCK_ACQUIRE, "l", .lease_ms = 100)->token;
    const uint64_t job = RUN(QUEUE_TAKE, "q", .lease_ms = 100)->token;
    struct areg_call *keeps[] = {BEGIN(LOCK_KEEP, "l", .token = lock, .lease_ms = HOUR_MS, .left_ms = HOUR_MS / 2),
                                 BEGIN(QUEUE_KEEP, "q", .token = job, .lease_ms = HOUR_MS, .left_ms = HOUR_MS / 2)};
    for (unsigned i = 0; i < 2; i++) {
        while (areg_call_lease_left_ms(keeps[i]) <= HOUR_MS / 2)
            assert_runs_for(keeps[i], 1);
        assert_int_equal(cancel(keeps[i]), AREG_ECANCELED);
    }
    EXPECT(AREG_EBUSY, LOCK_ACQUIRE, "l", .wait_ms = 110);
    assert_jobs("at1 ");
    RUN(LOCK_RELEASE, "l", .token = lock);
    RUN(QUEUE_FINISH, "q", .token = job);
    EXPECT(AREG_ESTALE, QUEUE_KEEP, "q", .token = job, .lease_ms = HOUR_MS, .left_ms = HOUR_MS / 2);
    const struct areg_call *lost =
        EXPECT(AREG_ESTALE, LOCK_KEEP, "l", .token = lock, .lease_ms = HOUR_MS, .left_ms = HOUR_MS / 2);
    assert_int_equal(areg_call_lease_left_ms(lost), 0);
}

static void a_keep_renews_again_and_again_and_ends_with_its_lease_in_an_outage(void **)
{
    enum { LEASE_MS = 1500 };
    const uint64_t token = RUN(LOCK_ACQUIRE, "l")->token;
    struct areg_call *keep = BEGIN(LOCK_KEEP, "l", .token = token, .lease_ms = LEASE_MS, .left_ms = LEASE_MS);
    const uint64_t write_count = areg_counter(client, AREG_COUNT_WRITES);
    while (areg_counter(client, AREG_COUNT_WRITES) < write_count + 2)
        assert_runs_for(keep, 10);
    set_faults(LOCAL_SILENT);
    assert_int_equal(await(keep), AREG_EUNAVAIL);
    assert_non_null(strstr(keep->detail, "the lease has ended"));
    assert_int_equal(areg_call_lease_left_ms(keep), 0);
    areg_call_free(keep);
}

/* ---------------------------------------------------------------- giving back */

static void a_cancel_after_the_end_gives_the_lease_back(void **)
{
    RUN(QUEUE_PUSH, "q", DATA("a"));
    RUN(QUEUE_PUSH, "q", DATA("b"));
    struct areg_call *calls[] = {BEGIN(LOCK_ACQUIRE, "l", .lease_ms = AREG_FOREVER), BEGIN(QUEUE_TAKE, "q")};
    for (unsigned i = 0; i < 2; i++) {
        assert_ok(await(calls[i]));
        assert_ok(areg_call_cancel(client, calls[i]));
        assert_int_equal(areg_call_lease_left_ms(calls[i]), 0);
        assert_int_equal(cancel(calls[i]), AREG_ECANCELED);
    }
    RUN(LOCK_ACQUIRE, "l");
    assert_jobs("aw0 bw0 ");
}

static void a_cancel_during_the_write_gives_the_lease_back(void **)
{
    struct areg_call *call = begin_until_write(REQUEST(LOCK_ACQUIRE, "l", .lease_ms = AREG_FOREVER));
    assert_ok(areg_call_cancel(client, call));
    set_faults(0);
    assert_int_equal(finish(call), AREG_ECANCELED);
    RUN(LOCK_ACQUIRE, "l");
}

static void a_cancel_or_a_close_after_any_step_leaves_no_lease(void **)
{
    RUN(QUEUE_PUSH, "q", DATA("a"));
    for (unsigned i = 0; i < 16; i++) {
        struct areg_call *calls[] = {BEGIN(LOCK_ACQUIRE, "l", .lease_ms = AREG_FOREVER), BEGIN(QUEUE_TAKE, "q")};
        for (unsigned step = 0; step < i / 2; step++)
            areg_run(client, step % 2 ? AREG_FOREVER : AREG_NO_WAIT);
        assert_ok(areg_call_cancel(client, calls[0]));
        assert_ok(areg_call_cancel(client, calls[1]));
        if (i % 2)
            reopen(0);
        assert_int_equal(finish(calls[0]), AREG_ECANCELED);
        assert_int_equal(finish(calls[1]), AREG_ECANCELED);
        assert_jobs("aw0 ");
        RUN(LOCK_RELEASE, "l", .token = RUN(LOCK_ACQUIRE, "l")->token);
    }
}

/* The last look may have found nothing just before the cancel. That is not the end of the wait. */
static void a_wait_that_is_canceled_after_any_step_reports_the_cancel(void **)
{
    const struct areg_call_request requests[] = {REQUEST(LOCK_ACQUIRE, "l", .wait_ms = AREG_FOREVER),
                                                 REQUEST(QUEUE_TAKE, "q", .wait_ms = AREG_FOREVER),
                                                 REQUEST(LOG_NEXT, "log", .wait_ms = AREG_FOREVER)};
    RUN(LOCK_ACQUIRE, "l", .lease_ms = AREG_FOREVER);
    for (unsigned i = 0; i < 30; i++) {
        struct areg_call *call = begin(requests[i % 3]);
        for (unsigned step = 0; step < i / 3 && is_readable(PATIENCE_MS); step++)
            assert_int_equal(areg_call_wait(client, call, AREG_NO_WAIT), AREG_EBUSY);
        assert_int_equal(cancel(call), AREG_ECANCELED);
    }
}

static void a_release_outlasts_a_cancel_and_a_close(void **)
{
    uint64_t token = RUN(LOCK_ACQUIRE, "l", .lease_ms = AREG_FOREVER)->token;
    assert_ok(cancel(BEGIN(LOCK_RELEASE, "l", .token = token)));
    token = RUN(LOCK_ACQUIRE, "l", .lease_ms = AREG_FOREVER)->token;
    areg_call_free(BEGIN(LOCK_RELEASE, "l", .token = token));
    reopen(0);
    RUN(LOCK_ACQUIRE, "l");
}

static void a_finish_outlasts_a_cancel(void **)
{
    RUN(QUEUE_PUSH, "q", .data = "a", .data_bytes = 1);
    const uint64_t token = RUN(QUEUE_TAKE, "q", .lease_ms = HOUR_MS)->token;
    assert_ok(cancel(BEGIN(QUEUE_FINISH, "q", .token = token)));
    assert_jobs("");
}

static void a_close_in_an_outage_does_not_wait_for_a_write_without_end(void **)
{
    struct areg_call *call = begin_until_write(REQUEST(LOCK_ACQUIRE, "l", .wait_ms = AREG_FOREVER));
    reopen(0);
    assert_int_equal(finish(call), AREG_EMAYBE);
}

static void interrupt(const struct areg_result *result, void *arg)
{
    (void)result, (void)arg;
    areg_interrupt(client);
}

static void an_interrupt_ends_a_blocking_wait_also_in_an_outage(void **)
{
    const struct areg_lease_options forever = {.wait_ms = AREG_FOREVER};
    const struct areg_request alarm = {.op = AREG_PUT, .key = "k", .key_bytes = 1, .timeout_ms = 30, .done = interrupt};
    uint64_t token = 1;
    areg_interrupt(client);
    assert_int_equal(areg_lock_acquire(client, "l", 1, &forever, &token), AREG_ECANCELED);
    assert_non_null(strstr(areg_detail(client), "areg_interrupt()"));
    EXPECT(AREG_ENOTFOUND, GET, "l");
    set_faults(LOCAL_DROPS_PUTS);
    assert_ok(areg_submit(client, &alarm, 1, NULL));
    const enum areg_error error = areg_lock_acquire(client, "l", 1, &forever, &token);
    assert_true(error == AREG_EMAYBE || error == AREG_ECANCELED);
    assert_int_equal(token, 0);
    assert_int_equal(areg_lease_left_ms(client), 0);
}

/* ---------------------------------------------------------------- jobs */

/* Take a job, and wait until its lease has ended. Returns its token. */
static uint64_t let_lapse(const char *data)
{
    const struct areg_call *call = RUN(QUEUE_TAKE, "q", .lease_ms = 1);
    const uint64_t token = call->token;
    assert_data(call, data);
    while (RUN(QUEUE_COUNT, "q")->taken_count > 0)
        pass(2);
    return token;
}

static void a_job_whose_lease_has_ended_goes_behind_the_waiting_ones(void **)
{
    RUN(QUEUE_PUSH, "q", DATA("a"));
    RUN(QUEUE_PUSH, "q", DATA("b"));
    RUN(QUEUE_PUSH, "q", DATA("c"));
    const uint64_t late = let_lapse("a");
    const uint64_t token = RUN(QUEUE_TAKE, "q")->token;
    assert_jobs("bt1 cw0 aw1 ");
    RUN(QUEUE_RELEASE, "q", .token = token);
    assert_jobs("cw0 aw1 bw1 ");
    RUN(QUEUE_FINISH, "q", .token = late);
    assert_jobs("cw0 bw1 ");
}

static void a_delayed_job_is_taken_only_after_its_delay(void **)
{
    uint64_t id;
    assert_ok(areg_queue_push_after(client, "q", 1, "a", 1, HOUR_MS, NULL, &id));
    assert_in_range(RUN(QUEUE_LIST, "q")->jobs[0].left_ms, HOUR_MS / 2, HOUR_MS);
    EXPECT(AREG_ENOTFOUND, QUEUE_TAKE, "q");
    EXPECT(AREG_ESTALE, QUEUE_FINISH, "q", .token = UINT64_MAX);
    const uint64_t begin_ns = clock_now_ns();
    RUN(QUEUE_PUSH, "q", DATA("b"), .delay_ms = 30);
    const uint64_t token = RUN(QUEUE_TAKE, "q", .wait_ms = AREG_FOREVER)->token;
    assert_true(clock_now_ns() - begin_ns >= UINT64_C(29000000));
    assert_ok(areg_queue_release_after(client, "q", 1, token, HOUR_MS, NULL));
    assert_jobs("ad0 bd1 ");
    assert_int_equal(RUN(QUEUE_COUNT, "q")->taken_count, 2);
    RUN(QUEUE_RETRY, "q", .id = id);
    assert_jobs("bd1 aw0 ");
}

static bool note_first(const struct areg_job_status *job, void *arg)
{
    *(uint64_t *)arg += job->id;
    return false;
}

static void a_job_with_too_many_attempts_is_set_aside_until_it_is_retried_or_dropped(void **)
{
    const uint64_t id = RUN(QUEUE_PUSH, "q", DATA("a"))->id;
    const uint64_t late = let_lapse("a");
    struct areg_job job;
    assert_int_equal(areg_queue_take_with(client, "q", 1, NULL, &(struct areg_take_options){.attempt_max = 1}, &job),
                     AREG_ENOTFOUND);
    RUN(QUEUE_PUSH, "q", DATA("b"));
    assert_jobs("ax1 bw0 ");
    const struct areg_call *counts = RUN(QUEUE_COUNT, "q");
    assert_true(counts->waiting_count == 1 && counts->taken_count == 0);
    uint64_t listed = 0;
    assert_ok(areg_queue_list(client, "q", 1, NULL, note_first, &listed));
    assert_int_equal(listed, id);
    EXPECT(AREG_ESTALE, QUEUE_RENEW, "q", .token = late);

    const uint64_t taken = RUN(QUEUE_TAKE, "q")->id;
    assert_int_equal(areg_queue_drop(client, "q", 1, taken, NULL), AREG_EBUSY);
    assert_ok(areg_queue_retry(client, "q", 1, id, NULL));
    assert_jobs("bt1 aw0 ");
    RUN(QUEUE_DROP, "q", .id = id);
    EXPECT(AREG_ENOTFOUND, QUEUE_RETRY, "q", .id = id);
    assert_jobs("bt1 ");
}

/* Release 0.1.0 takes the first job whose lease is not running. */
static void for_a_former_release_delayed_and_dead_jobs_are_taken_and_lapsed_ones_wait(void **)
{
    RUN(QUEUE_PUSH, "q", DATA("a"));
    let_lapse("a");
    EXPECT(AREG_ENOTFOUND, QUEUE_TAKE, "q", .attempt_max = 1);
    RUN(QUEUE_PUSH, "q", DATA("b"));
    let_lapse("b");
    RUN(QUEUE_PUSH, "q", DATA("c"), .delay_ms = HOUR_MS);
    RUN(QUEUE_PUSH, "q", DATA("d"));
    RUN(QUEUE_TAKE, "q", .lease_ms = HOUR_MS);
    assert_jobs("ax1 cd0 dt1 bw1 ");
    const struct areg_call *stored = RUN(GET, "q");
    struct stored_queue queue;
    struct stored_job job;
    assert_memory_equal(stored->data, "aregque\1", 8);
    assert_true(stored_queue_decode(slice_borrow(stored->data, stored->data_bytes), &queue));
    for (struct bytes_reader reader = bytes_reader_on(queue.jobs.at, queue.jobs.bytes); stored_job_get(&reader, &job);)
        assert_int_equal(lease_is_running(&job.lease, clock_wall_ns() / 1000000), job.value.at[0] != 'b');
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        BOTH_WAYS(a_lock_is_acquired_renewed_and_released),
        WAITING(the_handle_tells_what_is_left_of_its_last_lease),
        POLLING(a_wait_lasts_through_an_outage_until_its_own_limit),
        WAITING(an_acquire_whose_write_outlasts_the_lease_renews_it),
        BOTH_WAYS(a_keep_renews_its_lease_until_the_token_is_refused),
        POLLING(a_keep_renews_again_and_again_and_ends_with_its_lease_in_an_outage),
        BOTH_WAYS(a_cancel_after_the_end_gives_the_lease_back),
        POLLING(a_cancel_during_the_write_gives_the_lease_back),
        BOTH_WAYS(a_cancel_or_a_close_after_any_step_leaves_no_lease),
        POLLING(a_wait_that_is_canceled_after_any_step_reports_the_cancel),
        BOTH_WAYS(a_release_outlasts_a_cancel_and_a_close),
        BOTH_WAYS(a_finish_outlasts_a_cancel),
        WAITING(a_close_in_an_outage_does_not_wait_for_a_write_without_end),
        WAITING(an_interrupt_ends_a_blocking_wait_also_in_an_outage),
        BOTH_WAYS(a_job_whose_lease_has_ended_goes_behind_the_waiting_ones),
        BOTH_WAYS(a_delayed_job_is_taken_only_after_its_delay),
        BOTH_WAYS(a_job_with_too_many_attempts_is_set_aside_until_it_is_retried_or_dropped),
        WAITING(for_a_former_release_delayed_and_dead_jobs_are_taken_and_lapsed_ones_wait),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
