/*
 * Updates, counters, locks, queues and logs through the public interface, on local hosts with a decided pool.
 */
#include "local_hosts.h"
#include "setting.h"

#include "client/call/coordination/stored.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define assert_ok(call) assert_int_equal(call, AREG_OK)

static struct local_hosts *hosts;
static struct areg_client *client;
static const struct areg_lease_options forever = {.lease_ms = AREG_FOREVER, .wait_ms = AREG_FOREVER};
static const struct areg_lease_options brief = {.lease_ms = 1};
static const struct areg_record record = {.data = "r", .data_bytes = 1};

static int start(void **)
{
    hosts = local_hosts_start_decided("rs:5,3", 2);
    return areg_open(&client, local_hosts_seeds(hosts), NULL);
}

static int stop(void **)
{
    areg_close(client);
    local_hosts_stop(hosts);
    return 0;
}

struct plan {
    enum areg_change change;
    const char *text;
    unsigned conflict_count; /* so many runs write the register themselves */
    unsigned run_count;
    bool had_value;
};

static enum areg_change follow_plan(const void *data, size_t data_bytes, struct areg_value **next, void *arg)
{
    (void)data_bytes;
    struct plan *plan = arg;
    plan->had_value = data != NULL;
    if (plan->run_count++ < plan->conflict_count)
        put_text(client, "k", "rival");
    *next = plan->text ? areg_value_wrap(plan->text, strlen(plan->text), NULL, NULL) : NULL;
    return plan->change;
}

static enum areg_error update(struct plan *plan, uint32_t timeout_ms)
{
    return areg_update(client, "k", 1, &(struct areg_op_options){.timeout_ms = timeout_ms}, follow_plan, plan, NULL);
}

static bool note_position(const struct areg_record *found, void *arg)
{
    *(uint64_t *)arg = found->position;
    return false;
}

static void an_update_writes_deletes_or_leaves(void **)
{
    struct plan plans[] = {{.change = AREG_WRITE, .text = ""},
                           {.change = AREG_DELETE},
                           {.change = AREG_WRITE, .text = "a"},
                           {.change = AREG_LEAVE, .text = "b"}};
    for (unsigned i = 0; i < 4; i++) {
        assert_ok(update(&plans[i], 0));
        assert_int_equal(plans[i].had_value, i % 2);
    }
    assert_int_equal(update(&(struct plan){.change = AREG_WRITE}, 0), AREG_ENOMEM);
    assert_int_equal(update(&(struct plan){.change = 3, .text = "c"}, 0), AREG_EINVAL);
    assert_text(client, "k", "a");
}

static void an_update_repeats_after_conflicts_until_its_deadline(void **)
{
    struct plan plan = {.change = AREG_WRITE, .text = "mine", .conflict_count = 3};
    assert_ok(update(&plan, 0));
    assert_int_equal(plan.run_count, 4);
    assert_text(client, "k", "mine");
    plan.conflict_count = UINT32_MAX;
    assert_int_equal(update(&plan, 50), AREG_EUNAVAIL);
}

static void an_update_does_not_repeat_after_an_unknown_outcome(void **)
{
    struct plan plan = {.change = AREG_WRITE, .text = "mine"};
    put_text(client, "k", "old");
    for (unsigned i = 0; i < 2; i++)
        local_hosts_set_faults(hosts, i, LOCAL_DROPS_PUTS);
    assert_int_equal(update(&plan, 700), AREG_EMAYBE);
    assert_int_equal(plan.run_count, 1);
    for (unsigned i = 0; i < 2; i++)
        local_hosts_set_faults(hosts, i, 0);
}

static void a_counter_refuses_to_overflow(void **)
{
    int64_t sum;
    assert_ok(areg_increment(client, "k", 1, 0, NULL, &sum));
    assert_int_equal(areg_stat(client, "k", 1, NULL, NULL, NULL), AREG_ENOTFOUND);
    assert_ok(areg_increment(client, "k", 1, INT64_MIN, NULL, &sum));
    assert_int_equal(areg_increment(client, "k", 1, -1, NULL, &sum), AREG_EINVAL);
    assert_ok(areg_increment(client, "k", 1, INT64_MAX, NULL, &sum));
    assert_true(sum == -1);
    assert_text(client, "k", "-1");
}

static void a_wrong_clock_at_most_doubles_a_lease(void **)
{
    const struct lease lease = lease_begin(1, 1000, 100);
    for (uint64_t now_ms = 0; now_ms < 2000; now_ms++)
        assert_int_equal(lease_is_running(&lease, now_ms), now_ms > 900 && now_ms < 1100);
}

static void tokens_rise_and_old_ones_are_refused(void **)
{
    uint64_t first, second, third;
    assert_ok(areg_lock_acquire(client, "k", 1, &forever, &first));
    assert_int_equal(areg_lock_acquire(client, "k", 1, &(struct areg_lease_options){.wait_ms = 10}, NULL), AREG_EBUSY);
    assert_ok(areg_lock_renew(client, "k", 1, first, &brief));
    assert_ok(areg_lock_acquire(client, "k", 1, &forever, &second));
    assert_int_equal(areg_lock_renew(client, "k", 1, first, NULL), AREG_ESTALE);
    assert_int_equal(areg_lock_release(client, "k", 1, first, NULL), AREG_ESTALE);
    assert_ok(areg_lock_release(client, "k", 1, second, NULL));
    assert_int_equal(areg_lock_renew(client, "k", 1, second, NULL), AREG_ESTALE);
    assert_ok(areg_del(client, "k", 1, NULL, NULL));
    assert_ok(areg_lock_acquire(client, "k", 1, NULL, &third));
    assert_true(0 < first && first < second && second < third);
}

static void a_read_raises_the_fence_and_keeps_the_value(void **)
{
    struct areg_value *value;
    assert_int_equal(areg_fenced_get(client, "k", 1, 2, NULL, &value), AREG_ENOTFOUND);
    assert_int_equal(areg_fenced_put(client, "k", 1, 1, "a", 1, NULL), AREG_ESTALE);
    assert_ok(areg_fenced_put(client, "k", 1, 2, "b", 1, NULL));
    assert_ok(areg_fenced_get(client, "k", 1, 3, NULL, &value));
    areg_value_free(value);
    assert_int_equal(areg_fenced_put(client, "k", 1, 2, "c", 1, NULL), AREG_ESTALE);
    assert_int_equal(areg_fenced_put(client, "k", 1, 0, "d", 1, NULL), AREG_EINVAL);
    assert_int_equal(areg_fenced_get(client, "k", 1, 2, NULL, &value), AREG_ESTALE);
    assert_ok(areg_fenced_get(client, "k", 1, 0, NULL, &value));
    assert_int_equal(areg_value_bytes(value), 1);
    assert_memory_equal(areg_value_data(value), "b", 1);
    areg_value_free(value);
}

static uint64_t take(uint64_t id, uint32_t attempt)
{
    struct areg_job job;
    assert_ok(areg_queue_take(client, "k", 1, &forever, &job));
    assert_int_equal(job.id, id);
    assert_int_equal(job.attempt, attempt);
    areg_value_free(job.value);
    return job.token;
}

static void only_the_last_worker_of_a_job_can_finish_it(void **)
{
    uint64_t first, second, waiting_count, taken_count;
    assert_ok(areg_queue_push(client, "k", 1, NULL, 0, NULL, &first));
    assert_ok(areg_queue_push(client, "k", 1, "b", 1, NULL, &second));
    assert_int_equal(areg_queue_finish(client, "k", 1, 0, NULL), AREG_ESTALE);
    assert_ok(areg_queue_release(client, "k", 1, take(first, 1), NULL));
    const uint64_t old = take(second, 1);
    take(first, 2);
    assert_ok(areg_queue_renew(client, "k", 1, old, &brief));
    const uint64_t token = take(second, 2);
    assert_int_equal(areg_queue_finish(client, "k", 1, old, NULL), AREG_ESTALE);
    assert_ok(areg_queue_finish(client, "k", 1, token, NULL));
    assert_int_equal(areg_queue_finish(client, "k", 1, token, NULL), AREG_ESTALE);
    assert_ok(areg_queue_count(client, "k", 1, NULL, &waiting_count, &taken_count));
    assert_true(waiting_count == 0 && taken_count == 1);
}

static void a_full_queue_refuses_jobs_and_can_be_emptied(void **)
{
    static const char bytes[AREG_JOB_BYTES_MAX + 1];
    uint64_t ids[16];
    assert_int_equal(areg_queue_push(client, "k", 1, bytes, sizeof bytes, NULL, NULL), AREG_ETOOBIG);
    for (unsigned i = 0; i < 16; i++)
        assert_ok(areg_queue_push(client, "k", 1, bytes, AREG_JOB_BYTES_MAX - 36, NULL, &ids[i]));
    assert_int_equal(areg_queue_push(client, "k", 1, "", 0, NULL, NULL), AREG_EFULL);
    assert_ok(areg_queue_finish(client, "k", 1, take(ids[0], 1), NULL));
    assert_ok(areg_queue_push(client, "k", 1, "", 0, NULL, NULL));
}

static uint64_t count_partitions(void)
{
    struct areg_call *call;
    const struct areg_call_request count = {.kind = AREG_CALL_QUEUE_COUNT, .key = "k", .key_bytes = 1};
    assert_ok(areg_call_begin(client, &count, &call));
    assert_ok(areg_call_wait(client, call, AREG_FOREVER));
    const uint64_t partition_count = call->partition_count;
    areg_call_free(call);
    return partition_count;
}

static void a_request_without_its_size_ends_before_the_partitions(void **)
{
    struct areg_call_request push = {.kind = AREG_CALL_QUEUE_PUSH, .key = "k", .key_bytes = 1, .partition_count = 4};
    for (uint64_t expected = 0; expected <= 4; expected += 4, push.struct_bytes = sizeof push) {
        struct areg_call *call;
        assert_ok(areg_call_begin(client, &push, &call));
        assert_ok(areg_call_wait(client, call, AREG_FOREVER));
        areg_call_free(call);
        assert_int_equal(count_partitions(), expected);
        assert_ok(areg_queue_delete(client, "k", 1, NULL));
    }
}

static void a_push_refuses_options_that_it_cannot_follow(void **)
{
    const struct areg_push_options bad[] = {{.flags = 2}, {.partition_count = 6}, {.order_key_bytes = 1}};
    const struct {
        struct areg_push_options known;
        uint64_t later;
    } longer = {{.struct_bytes = sizeof longer}, 1};
    uint64_t id = 1;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_int_equal(areg_queue_push_with(client, "k", 1, "", 0, &bad[i], NULL), AREG_EINVAL);
    assert_int_equal(areg_queue_push_with(client, "k", 1, "", 0, &longer.known, &id), AREG_EINVAL);
    assert_int_equal(id, 0);
    assert_ok(areg_queue_push_with(client, "k", 1, "", 0, NULL, &id));
    assert_ok(areg_queue_finish(client, "k", 1, take(id, 1), NULL));
}

static void append_elsewhere(const struct areg_result *result, void *other)
{
    (void)result;
    assert_ok(areg_log_append(other, "k", 1, &record, 1, NULL, NULL));
}

static void a_reader_waits_for_the_next_record(void **)
{
    struct areg_client *other;
    struct areg_read_options options = {.wait_ms = 10};
    uint64_t found = 0, from;
    assert_ok(areg_open(&other, local_hosts_seeds(hosts), NULL));
    assert_ok(areg_log_next(client, "k", 1, 0, &options, note_position, &found, &from));
    assert_int_equal(found, 0);
    const struct areg_request later = {
        .op = AREG_DEL, .key = "x", .key_bytes = 1, .done = append_elsewhere, .arg = other};
    assert_ok(areg_submit(client, &later, 1, NULL));
    options.wait_ms = AREG_FOREVER;
    assert_ok(areg_log_next(client, "k", 1, from, &options, note_position, &found, &from));
    assert_true(found == 1 && from == 2);
    areg_close(other);
}

static void invalid_appends_are_refused(void **)
{
    static const uint64_t tags[] = {1, 2, 3, 4, 5, 6, 7, 8, 9, 0};
    static const char name[AREG_LOG_NAME_BYTES_MAX + 1] = "k";
    const struct areg_record bad[] = {
        {.tags = tags, .tag_count = 9}, {.tags = tags + 9, .tag_count = 1}, {.tag_count = 1}, {.data_bytes = 1}};
    const struct areg_record huge = {.data = "", .data_bytes = AREG_VALUE_BYTES_MAX + 1};
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(areg_log_append(client, "k", 1, &bad[i], 1, NULL, NULL), AREG_EINVAL);
    assert_int_equal(areg_log_append(client, "k", 1, &huge, 1, NULL, NULL), AREG_ETOOBIG);
    assert_int_equal(areg_log_append(client, "k", 1, &record, 0, NULL, NULL), AREG_EINVAL);
    assert_int_equal(areg_log_append(client, name, 2, &record, 1, NULL, NULL), AREG_EINVAL);
    assert_int_equal(areg_log_append(client, name, sizeof name, &record, 1, NULL, NULL), AREG_EINVAL);
    assert_int_equal(areg_stat(client, "k", 1, NULL, NULL, NULL), AREG_ENOTFOUND);
}

static void assert_refused(enum areg_error error, const char *detail)
{
    assert_int_equal(error, AREG_EINVAL);
    assert_non_null(strstr(areg_detail(client), detail));
}

static void assert_all_refused(const char *detail)
{
    struct areg_value *value;
    struct areg_job job;
    assert_refused(areg_increment(client, "k", 1, 1, NULL, NULL), detail);
    assert_refused(areg_lock_acquire(client, "k", 1, &forever, NULL), detail);
    assert_refused(areg_lock_release(client, "k", 1, 1, NULL), detail);
    assert_refused(areg_fenced_get(client, "k", 1, 1, NULL, &value), detail);
    assert_refused(areg_fenced_put(client, "k", 1, 1, "", 0, NULL), detail);
    assert_refused(areg_queue_push(client, "k", 1, "", 0, NULL, NULL), detail);
    assert_refused(areg_queue_take(client, "k", 1, &forever, &job), detail);
    assert_refused(areg_log_append(client, "k", 1, &record, 1, NULL, NULL), detail);
    assert_refused(areg_log_prev(client, "k", 1, 1, NULL, note_position, NULL), detail);
    assert_refused(areg_log_tail(client, "k", 1, NULL, NULL, NULL), detail);
    assert_refused(areg_log_trim(client, "k", 1, 1, NULL), detail);
}

static void foreign_content_is_refused_and_kept(void **)
{
    static const char *const texts[] = {"", "007", "9223372036854775808", "areglog\1", "areglck\2abcdefghabcdefghabcd"};
    for (unsigned i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        put_text(client, "k", texts[i]);
        assert_all_refused("holds something other than");
        assert_text(client, "k", texts[i]);
    }
}

static void a_plain_pool_is_refused_with_the_command_that_changes_it(void **state)
{
    static const char command[] = "areg-reconfig pool set default --transactional";
    stop(state);
    hosts = local_hosts_start("repl:3", 1);
    assert_ok(areg_open(&client, local_hosts_seeds(hosts), NULL));
    assert_all_refused(command);
    assert_refused(update(&(struct plan){0}, 0), command);
    assert_int_equal(areg_stat(client, "k", 1, NULL, NULL, NULL), AREG_ENOTFOUND);
}

static void the_stored_forms_of_version_1_are_read(void **)
{
    static const char lock[] = "areglck\1\7\0\0\0\0\0\0\0BEGIN-MS\377\377\377\377";
    static const char fenced[] = "aregfnc\1\7\0\0\0\0\0\0\0\1v";
    static const char queue[] =
        "aregque\1\7\0\0\0\0\0\0\0\5\0\0\0\0\0\0\0\7\0\0\0\0\0\0\0BEGIN-MS\1\0\0\0\2\0\0\0\1\0\0\0v";
    assert_ok(areg_put(client, "k", 1, lock, sizeof lock - 1, NULL, NULL));
    assert_ok(areg_lock_release(client, "k", 1, 7, NULL));
    assert_ok(areg_put(client, "k", 1, fenced, sizeof fenced - 1, NULL, NULL));
    assert_int_equal(areg_fenced_put(client, "k", 1, 6, "", 0, NULL), AREG_ESTALE);
    assert_ok(areg_put(client, "k", 1, queue, sizeof queue - 1, NULL, NULL));
    assert_true(take(5, 3) > 7);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_update_writes_deletes_or_leaves, start, stop),
        cmocka_unit_test_setup_teardown(an_update_repeats_after_conflicts_until_its_deadline, start, stop),
        cmocka_unit_test_setup_teardown(an_update_does_not_repeat_after_an_unknown_outcome, start, stop),
        cmocka_unit_test_setup_teardown(a_counter_refuses_to_overflow, start, stop),
        cmocka_unit_test_setup_teardown(a_wrong_clock_at_most_doubles_a_lease, start, stop),
        cmocka_unit_test_setup_teardown(tokens_rise_and_old_ones_are_refused, start, stop),
        cmocka_unit_test_setup_teardown(a_read_raises_the_fence_and_keeps_the_value, start, stop),
        cmocka_unit_test_setup_teardown(only_the_last_worker_of_a_job_can_finish_it, start, stop),
        cmocka_unit_test_setup_teardown(a_full_queue_refuses_jobs_and_can_be_emptied, start, stop),
        cmocka_unit_test_setup_teardown(a_request_without_its_size_ends_before_the_partitions, start, stop),
        cmocka_unit_test_setup_teardown(a_push_refuses_options_that_it_cannot_follow, start, stop),
        cmocka_unit_test_setup_teardown(a_reader_waits_for_the_next_record, start, stop),
        cmocka_unit_test_setup_teardown(invalid_appends_are_refused, start, stop),
        cmocka_unit_test_setup_teardown(foreign_content_is_refused_and_kept, start, stop),
        cmocka_unit_test_setup_teardown(a_plain_pool_is_refused_with_the_command_that_changes_it, start, stop),
        cmocka_unit_test_setup_teardown(the_stored_forms_of_version_1_are_read, start, stop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
