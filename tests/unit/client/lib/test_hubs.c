/*
 * Several hubs in one process: clones on other hubs, and operations that a handle offloads to them.
 */
#include "client/lib/hub_inside.h"

#include "calling.h" /* last, since it declares a `client` */

#include <pthread.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

enum { HUB_COUNT = 4, VALUE_BYTES = 300 << 10 };

static atomic_long skipped_s;

/* NOLINTBEGIN(*-reserved-identifier,cert-dcl*,*-naming) */
int __real_clock_gettime(clockid_t clock, struct timespec *now);
int __wrap_clock_gettime(clockid_t clock, struct timespec *now);

int __wrap_clock_gettime(clockid_t clock, struct timespec *now)
{
    const int result = __real_clock_gettime(clock, now);
    now->tv_sec += skipped_s;
    return result;
}
/* NOLINTEND(*-reserved-identifier,cert-dcl*,*-naming) */

/* ---------------------------------------------------------------- clones */

static void a_clone_stays_on_the_hub_of_its_model_unless_it_names_another(void **)
{
    struct areg_client *far;
    struct areg_client *beside;
    assert_int_equal(areg_clone_on_hub(&far, client, AREG_HUB_COUNT_MAX), AREG_EINVAL);
    assert_null(far);
    assert_ok(areg_clone_on_hub(&far, client, AREG_HUB_COUNT_MAX - 1));
    assert_ok(areg_clone(&beside, far));
    assert_ptr_equal(beside->seat.hub, far->seat.hub);
    assert_int_equal(hub_table_count(), 2);
    put_text(far, "k", "v");
    areg_close(far);
    assert_text(beside, "k", "v");
    areg_close(beside);
    assert_int_equal(hub_table_count(), 1);
    assert_text(client, "k", "v");
}

static void *put_and_get(void *handle)
{
    struct areg_value *value = NULL;
    const bool is_right = areg_put(handle, "k", 1, "v", 1, NULL, NULL) == AREG_OK &&
                          areg_get(handle, "k", 1, NULL, &value, NULL) == AREG_OK && areg_value_bytes(value) == 1;
    areg_value_free(value);
    return is_right ? handle : NULL;
}

static void a_hub_works_while_another_is_locked(void **)
{
    struct areg_client *other;
    pthread_t thread;
    void *result;
    assert_ok(areg_clone_on_hub(&other, client, 1));
    hub_lock(client);
    assert_int_equal(pthread_create(&thread, NULL, put_and_get, other), 0);
    assert_int_equal(pthread_join(thread, &result), 0);
    hub_unlock(client);
    assert_non_null(result);
    areg_close(other);
}

static void a_forked_child_refuses_the_handles_of_all_hubs_and_opens_its_own(void **)
{
    struct areg_client *other;
    struct areg_client *own;
    struct areg_client *own_other;
    int status;
    assert_ok(areg_clone_on_hub(&other, client, 1));
    assert_non_null(put_and_get(other));
    const pid_t child = fork();
    if (child == 0) {
        const bool is_refused = areg_put(other, "k", 1, "w", 1, NULL, NULL) == AREG_EINVAL &&
                                areg_clone_on_hub(&own, other, 2) == AREG_EINVAL &&
                                areg_hubs_set(client, 2) == AREG_EINVAL;
        areg_close(other);
        _exit(!(is_refused && areg_open(&own, local_hosts_seeds(hosts), NULL) == AREG_OK &&
                areg_clone_on_hub(&own_other, own, 1) == AREG_OK && put_and_get(own_other)));
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    assert_non_null(put_and_get(other));
    areg_close(other);
}

/* ---------------------------------------------------------------- offloading */

struct access {
    struct port_op op;
    enum areg_error error;
    uint32_t value_bytes;
};

static void keep_outcome(struct client_done *done, void *arg)
{
    struct access *transfer = arg;
    transfer->error = done->error;
    transfer->value_bytes = done->value_bytes;
}

static void begin_transfer(struct access *transfer, enum client_op_kind kind, unsigned number, uint32_t bytes)
{
    const char key = (char)('a' + number);
    struct client_op op = {
        .kind = kind, .key = slice_borrow(&key, 1), .offload_bytes = bytes, .deadline_ns = UINT64_MAX};
    if (kind == CLIENT_PUT) {
        op.access.value = slice_of(buffer_create(bytes), 0, bytes);
        memset(buffer_at(op.access.value.owner), key, bytes);
    }
    *transfer = (struct access){.op = {.outcome = keep_outcome, .arg = transfer}, .error = AREG_EBUSY};
    assert_ok(port_submit(&client->port, &op, &transfer->op));
    slice_unref(&op.access.value);
}

static void run_transfers(enum client_op_kind kind, unsigned count, uint32_t bytes)
{
    struct access transfers[2 * HUB_COUNT];
    for (unsigned i = 0; i < count; i++)
        begin_transfer(&transfers[i], kind, i, bytes);
    while (client->port.running_count > 0)
        assert_true(port_wait(&client->port, UINT64_MAX));
    for (unsigned i = 0; i < count; i++)
        assert_true(transfers[i].error == AREG_OK && (kind == CLIENT_PUT || transfers[i].value_bytes == bytes));
}

static void large_values_take_as_many_hubs_as_are_needed_and_allowed(void **)
{
    run_transfers(CLIENT_PUT, 2, VALUE_BYTES);
    assert_ok(areg_hubs_set(client, HUB_COUNT));
    run_transfers(CLIENT_PUT, 2, OFFLOAD_BYTES_MIN - 1);
    assert_int_equal(hub_table_count(), 1);
    run_transfers(CLIENT_PUT, 2, VALUE_BYTES);
    assert_int_equal(hub_table_count(), 1 + 2);
    run_transfers(CLIENT_PUT, 2 * HUB_COUNT, VALUE_BYTES);
    run_transfers(CLIENT_GET, 2 * HUB_COUNT, VALUE_BYTES);
    assert_int_equal(hub_table_count(), 1 + HUB_COUNT);
    assert_int_equal(areg_counter(client, AREG_COUNT_READS), 2 * HUB_COUNT);
    assert_ok(areg_hubs_set(client, 1));
    assert_int_equal(hub_table_count(), 1);
    assert_int_equal(areg_counter(client, AREG_COUNT_READS), 2 * HUB_COUNT);
}

static void idle_workers_go_on_with_new_handles_and_keep_their_counters(void **)
{
    assert_ok(areg_hubs_set(client, HUB_COUNT));
    for (unsigned round = 1; round <= 3; round++, skipped_s += 3) {
        run_transfers(CLIENT_PUT, HUB_COUNT, VALUE_BYTES);
        assert_int_equal(areg_counter(client, AREG_COUNT_WRITES), round * HUB_COUNT);
        assert_int_equal(hub_table_count(), 1 + HUB_COUNT);
    }
}

static void the_count_of_hubs_is_checked_and_changes_only_at_rest(void **)
{
    struct access get;
    assert_int_equal(areg_hubs_set(client, 0), AREG_EINVAL);
    assert_int_equal(areg_hubs_set(client, AREG_HUB_COUNT_MAX + 1), AREG_EINVAL);
    assert_ok(areg_hubs_set(client, 2));
    set_faults(LOCAL_SILENT);
    begin_transfer(&get, CLIENT_GET, 0, VALUE_BYTES);
    assert_int_equal(areg_hubs_set(client, 1), AREG_EBUSY);
    assert_int_equal(areg_use_pool(client, NULL), AREG_EBUSY);
    assert_ok(areg_cancel(client, get.op.id));
    while (get.op.id)
        assert_true(port_wait(&client->port, UINT64_MAX));
    assert_int_equal(get.error, AREG_ECANCELED);
    assert_ok(areg_use_pool(client, NULL));
    assert_int_equal(hub_table_count(), 1);
}

static void an_offloaded_outcome_makes_the_descriptor_readable(void **)
{
    struct access get;
    assert_ok(areg_hubs_set(client, 2));
    begin_transfer(&get, CLIENT_GET, 0, VALUE_BYTES);
    while (get.op.id) {
        assert_true(is_readable(PATIENCE_MS));
        areg_run(client, AREG_NO_WAIT);
    }
    assert_int_equal(get.error, AREG_ENOTFOUND);
}

static void a_close_ends_the_offloaded_operations_and_their_hubs(void **)
{
    struct access put;
    assert_ok(areg_hubs_set(client, 2));
    set_faults(LOCAL_DROPS_PUTS);
    begin_transfer(&put, CLIENT_PUT, 0, VALUE_BYTES);
    while (local_hosts_puts(hosts, 0) == 0)
        areg_run(client, 1);
    reopen(0);
    assert_int_equal(put.error, AREG_EMAYBE);
    assert_int_equal(hub_table_count(), 1);
}

static void a_forked_child_can_close_a_handle_with_offloaded_operations(void **)
{
    struct access get;
    int status;
    assert_ok(areg_hubs_set(client, 2));
    set_faults(LOCAL_SILENT);
    begin_transfer(&get, CLIENT_GET, 0, VALUE_BYTES);
    const pid_t child = fork();
    if (child == 0) {
        areg_close(client);
        _exit(get.error != AREG_EBUSY);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    set_faults(0);
    while (get.op.id)
        assert_true(port_wait(&client->port, UINT64_MAX));
    assert_int_equal(get.error, AREG_ENOTFOUND);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WAITING(a_clone_stays_on_the_hub_of_its_model_unless_it_names_another),
        WAITING(a_hub_works_while_another_is_locked),
        WAITING(a_forked_child_refuses_the_handles_of_all_hubs_and_opens_its_own),
        WAITING(large_values_take_as_many_hubs_as_are_needed_and_allowed),
        WAITING(the_count_of_hubs_is_checked_and_changes_only_at_rest),
        WAITING(an_offloaded_outcome_makes_the_descriptor_readable),
        WAITING(a_close_ends_the_offloaded_operations_and_their_hubs),
        WAITING(a_forked_child_can_close_a_handle_with_offloaded_operations),
        WAITING(idle_workers_go_on_with_new_handles_and_keep_their_counters), /* last: it leaves the clock ahead */
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
