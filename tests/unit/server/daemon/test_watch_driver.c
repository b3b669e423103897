/* The driver of a host's watchers, when its store fails. */
#include "server/daemon/watch_driver.h"

#include "core/os/clock.h"
#include "server/replica/engine.h"
#include "server/store/store_memory.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void release(void *peer)
{
    (void)peer;
}

static void the_network_thread_rests_while_the_store_refuses_transactions(void **)
{
    static struct replica replica;
    static struct host host = {.replica = &replica};
    struct watch_driver driver = {.host = &host};
    struct store_txn *txn;
    assert_int_equal(store_memory_open(&host.store, &(struct store_options){.path = "", .sync = true}), AREG_OK);
    assert_int_equal(store_begin(host.store, STORE_WRITE, &txn), AREG_OK);
    store_memory_tear(txn);
    assert_true(watch_driver_init(&driver));
    assert_true(watchers_take(driver.watchers, &(struct request){.kind = MESSAGE_WATCH}, (struct watch_caller){0}));
    assert_int_equal(watch_driver_wait_ms(&driver, -1), 0);

    /* A time in the future, so that a slow machine cannot use up the pause. */
    watch_driver_answer(&driver, clock_now_ns() + UINT64_C(60000000000), INDEX_CACHED);
    assert_in_range(watch_driver_wait_ms(&driver, -1), 1, 61000);
    assert_int_equal(watchers_wake_ns(driver.watchers), 0); /* The request still waits. */
    watchers_destroy(driver.watchers, release);
    store_close(host.store);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_network_thread_rests_while_the_store_refuses_transactions),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
