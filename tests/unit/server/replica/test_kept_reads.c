/* Which reads a host keeps until an intent is replaced. */
#include "tests/unit/fixture/requests.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct test_host host;
static bool is_link_corrupt;

enum areg_error __real_store_link_get(struct store_txn *txn, uint32_t slot, struct link *link);
enum areg_error __wrap_store_link_get(struct store_txn *txn, uint32_t slot, struct link *link);

enum areg_error __wrap_store_link_get(struct store_txn *txn, uint32_t slot, struct link *link)
{
    const enum areg_error error = __real_store_link_get(txn, slot, link);
    return is_link_corrupt ? AREG_ECORRUPT : error;
}

static void put(uint64_t z, uint32_t timer_ms)
{
    struct lineage lineage;
    struct request request = put_to(0, "k", tag_of(z), 100);
    lineage_init_child(&lineage, (struct slice){0}, tag_of(z));
    lineage_add_attributes(&lineage, &(struct attributes){.has_visible_tag = true, .intent.timer_ms = timer_ms});
    request.put_data.entry.lineage = lineage_slice(&lineage);
    assert_int_equal(write_one(&host, request), REPLY_OK);
}

static bool keeps(struct request request)
{
    struct store_txn *txn = test_host_begin(&host, STORE_READ);
    const bool is_kept = replica_keeps_read(txn, &request);
    store_abort(txn);
    return is_kept;
}

static struct request waiting_read(void)
{
    struct request request = request_to(MESSAGE_GET_DATA, 0, "k");
    request.get_data.awaits_intent = true;
    return request;
}

static void a_read_is_kept_only_if_it_asks_for_that_and_the_newest_entry_is_an_intent(void **)
{
    open_host(&host, TWO_POOLS_FIRST_TRANSACTIONAL, 1);
    assert_false(keeps(waiting_read()));
    put(10, 1000);
    assert_true(keeps(waiting_read()));
    assert_false(keeps(request_to(MESSAGE_GET_DATA, 0, "k")));
    put(20, 0);
    assert_false(keeps(waiting_read()));
    test_host_close(&host);
}

static void a_closed_configuration_keeps_no_read(void **)
{
    struct described next;
    open_host(&host, TWO_POOLS_FIRST_TRANSACTIONAL, 1);
    put(10, 1000);
    describe_next(&next, &genesis[0].config, "rs:3,1", HOSTS, 0);
    assert_int_equal(write_one(&host, request_with(MESSAGE_WRITE_CONFIG, &genesis[0], &next)), REPLY_OK);
    assert_false(keeps(waiting_read()));
    test_host_close(&host);
}

static void a_read_that_will_fail_is_not_kept(void **)
{
    open_host(&host, TWO_POOLS_FIRST_TRANSACTIONAL, 1);
    put(10, 1000);
    struct request unknown = waiting_read();
    unknown.config.bytes[0] ^= 1;
    assert_false(keeps(unknown));
    is_link_corrupt = true;
    assert_false(keeps(waiting_read()));
    is_link_corrupt = false;
    test_host_close(&host);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_read_is_kept_only_if_it_asks_for_that_and_the_newest_entry_is_an_intent),
        cmocka_unit_test(a_closed_configuration_keeps_no_read),
        cmocka_unit_test(a_read_that_will_fail_is_not_kept),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
