/* What a host drops of superseded entries, and when; records that do not decode. */
#include "tests/unit/fixture/requests.h"

#include "core/base/check.h"
#include "core/register/key_page.h"
#include "server/store/backend.h"
#include "server/store/store_memory.h"
#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

/* ---------------------------------------------------------------- sweeping */

static void superseded_entries_stay_for_the_grace_time_and_then_go(void **)
{
    struct test_host host;
    open_host(&host, TWO_POOLS, 1);
    test_host_pass(&host, GRACE_NS);
    assert_int_equal(replica_wake_ns(host.replica), UINT64_MAX);
    for (uint64_t z = 1; z <= 3; z++)
        write_one(&host, put_to(0, "k", tag_of(z), 100));
    write_one(&host, confirm_to(0, "k", tag_of(3)));
    assert_int_equal(replica_wake_ns(host.replica), host.now_ns + GRACE_NS);
    test_host_pass(&host, GRACE_NS - 1);
    assert_int_equal(list(&host, 0, "k")->entry_count, 3);
    test_host_pass(&host, 1);
    assert_int_equal(list(&host, 0, "k")->entry_count, 1);
    assert_true(tag_equal(reply.data.entries[0].tag, tag_of(3)));
    assert_true(tag_equal(reply.data.confirmed, tag_of(3)));
    assert_true(tag_equal(reply.data.trimmed, tag_of(2)));
    assert_int_equal(test_host_counters(&host).trims, 2);
    assert_int_equal(replica_wake_ns(host.replica), UINT64_MAX);
    test_host_close(&host);
}

static void a_stop_within_the_grace_time_drops_the_superseded_entries(void **)
{
    enum { KEY_COUNT = 300 }; /* more than one commit sweeps */
    struct test_host host;
    char key[16];
    open_host(&host, TWO_POOLS, 1);
    for (unsigned i = 0; i < KEY_COUNT; i++) {
        snprintf(key, sizeof key, "k%u", i);
        write_one(&host, put_to(0, key, tag_of(1), 100));
        write_one(&host, put_to(0, key, tag_of(2), 100));
        write_one(&host, confirm_to(0, key, tag_of(2)));
    }
    assert_int_equal(list(&host, 0, key)->entry_count, 2);
    assert_int_equal(replica_sweep_at_stop(host.replica, host.store, host.now_ns), AREG_OK);
    test_host_restart(&host);
    assert_int_equal(list(&host, 0, "k0")->entry_count, 1);
    assert_int_equal(list(&host, 0, key)->entry_count, 1);
    test_host_close(&host);
}

static void a_late_put_below_what_is_confirmed_goes_after_the_grace_time(void **)
{
    struct test_host host;
    open_host(&host, TWO_POOLS, 1);
    write_one(&host, put_to(0, "k", tag_of(5), 100));
    write_one(&host, confirm_to(0, "k", tag_of(5)));
    test_host_pass(&host, 2 * GRACE_NS);
    write_one(&host, put_to(0, "k", tag_of(3), 100));
    test_host_pass(&host, GRACE_NS - 1);
    assert_int_equal(list(&host, 0, "k")->entry_count, 2);
    test_host_pass(&host, 1);
    assert_int_equal(list(&host, 0, "k")->entry_count, 1);
    test_host_close(&host);
}

static void absurd_confirmations_are_not_remembered(void **)
{
    struct test_host host;
    open_host(&host, TWO_POOLS, 1);
    write_one(&host, put_to(0, "k", tag_of(5), 100));
    write_one(&host, confirm_to(0, "k", (struct tag){TAG_Z_MAX, 1}));
    write_one(&host, put_to(0, "k", tag_of(6), 100));
    test_host_pass(&host, 2 * GRACE_NS);
    assert_int_equal(list(&host, 0, "k")->entry_count, 2);
    assert_true(tag_is_zero(reply.data.confirmed));
    assert_int_equal(test_host_counters(&host).invalid, 1);
    test_host_close(&host);
}

/* A register whose record says that its first entry is superseded. */
static void leave_superseded(struct test_host *host, uint32_t shard, const char *key)
{
    write_one(host, put_to(shard, key, tag_of(1), 100));
    write_one(host, put_to(shard, key, tag_of(2), 100));
    write_one(host, confirm_to(shard, key, tag_of(2)));
    write_one(host, put_to(shard, key, tag_of(3), 100));
}

static void what_was_superseded_before_a_crash_is_swept_after_it(void **)
{
    struct test_host host;
    open_host(&host, TWO_POOLS, 1);
    char key[8];
    for (unsigned i = 0; i < 900; i++) {
        snprintf(key, sizeof key, "k%03u", i);
        leave_superseded(&host, i % 2, key);
        assert_int_equal(list(&host, i % 2, key)->entry_count, 3);
    }
    test_host_restart(&host);
    /* In steps: one tick does not look at all. */
    test_host_tick(&host, true);
    assert_true(replica_wake_ns(host.replica) < UINT64_MAX);
    test_host_pass(&host, 4 * GRACE_NS);
    for (unsigned i = 0; i < 900; i++) {
        snprintf(key, sizeof key, "k%03u", i);
        assert_int_equal(list(&host, i % 2, key)->entry_count, 2);
        assert_true(tag_equal(reply.data.entries[0].tag, tag_of(2)));
    }
    assert_int_equal(replica_wake_ns(host.replica), UINT64_MAX);
    test_host_close(&host);
}

static void fill_the_sweep(struct test_host *host)
{
    char key[16];
    for (unsigned i = 0; i < SWEEP_PENDING_MAX; i++) {
        snprintf(key, sizeof key, "nothing%u", i);
        write_one(host, confirm_to(0, key, tag_of(1)));
    }
}

static void when_too_many_wait_a_scan_finds_the_rest(void **)
{
    /* The queue overflows while no scan is running, or after the running scan has passed. */
    for (unsigned during = 0; during <= 1; during++) {
        struct test_host host;
        char key[8];
        open_host(&host, TWO_POOLS, 1);
        write_one(&host, put_to(0, "a", tag_of(5), 100));
        write_one(&host, confirm_to(0, "a", tag_of(5)));
        test_host_pass(&host, 2 * GRACE_NS);
        for (unsigned i = 0; i < 600; i++) {
            snprintf(key, sizeof key, "k%03u", i);
            write_one(&host, put_to(0, key, tag_of(1), 1));
        }
        if (during) {
            test_host_restart(&host);
            test_host_tick(&host, true);
        }
        fill_the_sweep(&host);
        write_one(&host, put_to(0, "a", tag_of(3), 100));
        assert_int_equal(list(&host, 0, "a")->entry_count, 2);
        test_host_pass(&host, 10 * GRACE_NS);
        assert_int_equal(list(&host, 0, "a")->entry_count, 1);
        assert_int_equal(replica_wake_ns(host.replica), UINT64_MAX);
        test_host_close(&host);
    }
}

/* The record of "k1" in shard 0 does not decode any more. */
static void damage_k1(struct test_host *host)
{
    struct store_txn *txn;
    uint8_t *room;
    CHECK(store_begin(host->store, STORE_WRITE, &txn) == AREG_OK);
    CHECK(host->store->backend->put(txn, TABLE_REGISTERS, slice_borrow("\0\0\0\1k1", 6), 3, &room) == AREG_OK);
    memset(room, 'x', 3);
    CHECK(store_commit(txn) == AREG_OK);
}

/* Other hosts may lack the register, so without its key a transfer would leave the register behind. */
static void the_key_of_a_record_that_does_not_decode_is_listed(void **)
{
    struct test_host host;
    open_host(&host, TWO_POOLS, 1);
    write_one(&host, put_to(0, "k0", tag_of(1), 10));
    write_one(&host, put_to(0, "k1", tag_of(1), 10));
    write_one(&host, put_to(0, "k2", tag_of(1), 10));
    damage_k1(&host);
    struct request request = request_to(MESSAGE_LIST_KEYS, 0, "");
    request.list_keys.key_count_max = KEY_PAGE_COUNT_MAX;
    read_one(&host, request);
    struct bytes_reader reader = bytes_reader_on(reply.payload.at, reply.payload.bytes);
    for (unsigned i = 0; i < 3; i++) {
        const char key[2] = {'k', (char)('0' + i)};
        struct listed_key listed;
        assert_int_equal(key_page_get(&reader, &listed), AREG_OK);
        assert_true(slice_equal(listed.key, slice_borrow(key, 2)));
        assert_true(tag_equal(listed.tag, i == 1 ? TAG_ZERO : tag_of(1)));
        assert_false(listed.is_tombstone);
    }
    assert_true(bytes_reader_is_done(&reader));
    test_host_close(&host);
}

static void a_record_that_does_not_decode_is_no_reason_to_leave_other_shards(void **)
{
    struct test_host host;
    struct store_txn *txn;
    open_host(&host, TWO_POOLS, 1);
    leave_superseded(&host, 0, "k1");
    leave_superseded(&host, 1, "k2");
    damage_k1(&host);
    const struct request get_tag = request_to(MESSAGE_GET_TAG, 0, "k1");
    CHECK(store_begin(host.store, STORE_READ, &txn) == AREG_OK);
    assert_int_equal(replica_read(host.replica, txn, &get_tag, &reply), AREG_OK);
    assert_int_equal(reply.status, REPLY_CORRUPT);
    store_abort(txn);
    for (unsigned crashed = 0; crashed <= 1; crashed++) {
        test_host_pass(&host, 3 * GRACE_NS);
        assert_int_equal(list(&host, 1, "k2")->entry_count, 2 - crashed);
        assert_int_equal(replica_wake_ns(host.replica), UINT64_MAX);
        test_host_restart(&host);
        write_one(&host, confirm_to(1, "k2", tag_of(3)));
    }
    test_host_close(&host);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(superseded_entries_stay_for_the_grace_time_and_then_go),
        cmocka_unit_test(a_stop_within_the_grace_time_drops_the_superseded_entries),
        cmocka_unit_test(a_late_put_below_what_is_confirmed_goes_after_the_grace_time),
        cmocka_unit_test(absurd_confirmations_are_not_remembered),
        cmocka_unit_test(what_was_superseded_before_a_crash_is_swept_after_it),
        cmocka_unit_test(when_too_many_wait_a_scan_finds_the_rest),
        cmocka_unit_test(the_key_of_a_record_that_does_not_decode_is_listed),
        cmocka_unit_test(a_record_that_does_not_decode_is_no_reason_to_leave_other_shards),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
