/* The earlier configurations that a host keeps for admins. */
#include "tests/unit/fixture/requests.h"

#include "core/cluster/history_page.h"
#include "server/replica/replica.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { CHAIN_COUNT = HISTORY_COUNT_MAX + 10 };

static struct test_host host;
static struct described chain[CHAIN_COUNT + 1]; /* by index, of shard 0 */
static struct history_page page;

static void make_chain(const char *code, const unsigned *hosts)
{
    chain[0] = genesis[0];
    for (unsigned i = 1; i <= CHAIN_COUNT; i++)
        describe_next(&chain[i], &chain[i - 1].config, code, hosts, i);
}

static int set_up(void **)
{
    open_host(&host, ONE_POOL, 1);
    make_chain("rs:3,1", HOSTS);
    return 0;
}

static int tear_down(void **)
{
    test_host_close(&host);
    return 0;
}

static void read_page(uint32_t shard, uint32_t index_max)
{
    const struct request request = {.kind = MESSAGE_READ_HISTORY, .shard = shard, .read_history.index_max = index_max};
    assert_int_equal(read_one(&host, request), REPLY_OK);
    assert_in_range(reply.payload.bytes, 0, HISTORY_PAGE_BYTES_MAX);
    assert_int_equal(history_page_decode(reply.payload, &page), AREG_OK);
}

/* The host has exactly the configurations from `newest` down to `oldest`. */
static void expect_kept(unsigned newest, unsigned oldest)
{
    read_page(0, UINT32_MAX);
    assert_int_equal(page.count, newest + 1 - oldest);
    for (unsigned i = 0; i < page.count; i++) {
        assert_int_equal(page.entries[i].index, newest - i);
        assert_true(slice_equal(page.entries[i].descriptor, descriptor_of(&chain[newest - i])));
    }
}

static void expect_none(uint32_t shard)
{
    read_page(shard, UINT32_MAX);
    assert_int_equal(page.count, 0);
}

static struct request offer_of(unsigned newest, unsigned oldest)
{
    static uint8_t room[HISTORY_PAGE_BYTES_MAX];
    struct bytes_writer writer = bytes_writer_on(room, sizeof room);
    for (unsigned i = newest; i >= oldest; i--)
        history_entry_put(&writer, (struct history_entry){i, descriptor_of(&chain[i])});
    CHECK(!writer.failed);
    struct request request = request_of(MESSAGE_WRITE_HISTORY, &chain[newest]);
    request.payload = slice_borrow(room, writer.used_bytes);
    return request;
}

static void finalized_configurations_outlive_their_deletion_and_restarts(void **)
{
    for (unsigned i = 1; i <= 3; i++) {
        assert_int_equal(join(&host, &chain[i]), REPLY_OK);
        assert_int_equal(finalize(&host, &chain[i]), REPLY_OK);
    }
    test_host_pass(&host, 2 * REPLICA_LINGER_NS);
    test_host_restart(&host);
    assert_int_equal(test_host_counters(&host).retired, 0);
    expect_kept(3, 1);
    expect_none(1);
    expect_none(UINT32_MAX);
}

static void a_configuration_that_is_only_proposed_or_pending_is_not_kept(void **)
{
    struct request accept = request_with(MESSAGE_ACCEPT, &chain[0], &chain[1]);
    accept.accept.ballot = (struct ballot){1, 1};
    assert_int_equal(join(&host, &chain[1]), REPLY_OK);
    assert_int_equal(write_one(&host, accept), REPLY_OK);
    assert_int_equal(write_one(&host, request_with(MESSAGE_WRITE_CONFIG, &chain[0], &chain[1])), REPLY_OK);
    static struct described rival;
    describe_next(&rival, &chain[0].config, "rs:3,1", HOSTS, 77);
    assert_int_equal(finalize(&host, &rival), REPLY_INVALID);
    expect_none(0);
}

static void only_the_latest_are_kept_and_older_ones_never_replace_them(void **)
{
    for (unsigned i = 1; i <= CHAIN_COUNT; i++)
        assert_int_equal(finalize(&host, &chain[i]), REPLY_OK);
    assert_int_equal(write_one(&host, offer_of(20, 1)), REPLY_OK);
    expect_kept(CHAIN_COUNT, CHAIN_COUNT + 1 - HISTORY_COUNT_MAX);
}

static void a_host_that_is_no_member_yet_takes_the_history(void **)
{
    test_host_close(&host);
    open_host(&host, ONE_POOL, 4);
    assert_int_equal(write_one(&host, offer_of(5, 1)), REPLY_OK);
    assert_int_equal(finalize(&host, &chain[6]), REPLY_OK);
    test_host_restart(&host);
    expect_kept(6, 1);
}

static void a_page_that_is_no_chain_from_the_named_configuration_is_refused(void **)
{
    struct request request = offer_of(3, 1);
    request.config = chain[4].config.id;
    assert_int_equal(write_one(&host, request), REPLY_INVALID);
    request = offer_of(3, 1);
    request.shard = 1;
    assert_int_equal(write_one(&host, request), REPLY_INVALID);
    request = offer_of(3, 1);
    request.payload.bytes--;
    assert_int_equal(write_one(&host, request), REPLY_INVALID);
    request.payload.bytes = 0;
    assert_int_equal(write_one(&host, request), REPLY_INVALID);
    describe_next(&chain[2], &chain[1].config, "rs:3,1", HOSTS, 77); /* a proposal that lost */
    assert_int_equal(write_one(&host, offer_of(3, 1)), REPLY_INVALID);
    chain[1].config.cluster.bytes[0]++;
    describe(&chain[1]);
    assert_int_equal(write_one(&host, offer_of(1, 1)), REPLY_INVALID);
    expect_none(0);
    expect_none(1);
}

static void a_full_host_finalizes_and_catches_up_later(void **)
{
    store_set_quota(host.store, 1, 0);
    assert_int_equal(finalize(&host, &chain[1]), REPLY_OK);
    assert_int_equal(write_one(&host, offer_of(1, 1)), REPLY_FULL);
    expect_none(0);
    store_set_quota(host.store, 0, 0);
    assert_int_equal(finalize(&host, &chain[2]), REPLY_OK);
    expect_kept(2, 1);
}

static void a_malformed_entry_is_missing_until_it_is_handed_over_again(void **)
{
    struct store_txn *txn;
    assert_int_equal(write_one(&host, offer_of(3, 1)), REPLY_OK);
    CHECK(store_begin(host.store, STORE_WRITE, &txn) == AREG_OK);
    CHECK(store_meta_put(txn, "history.0.1", slice_borrow("junk", 4)) == AREG_OK);
    CHECK(store_commit(txn) == AREG_OK);
    expect_kept(3, 2);
    assert_int_equal(write_one(&host, offer_of(3, 1)), REPLY_OK);
    expect_kept(3, 1);
}

static void large_descriptors_are_read_in_pages_that_each_list_all(void **)
{
    unsigned hosts[MEMBER_COUNT_MAX];
    for (unsigned i = 0; i < MEMBER_COUNT_MAX; i++)
        hosts[i] = i + 1;
    make_chain("repl:32", hosts);
    for (unsigned i = 1; i <= HISTORY_COUNT_MAX; i++)
        assert_int_equal(finalize(&host, &chain[i]), REPLY_OK);
    read_page(0, 0);
    assert_int_equal(reply.payload.bytes, HISTORY_COUNT_MAX * HISTORY_ENTRY_HEAD_BYTES);
    const struct config *last = &chain[HISTORY_COUNT_MAX].config;
    struct history_trail trail = {last->cluster, 0, last->index, last->id};
    unsigned page_count = 0;
    for (; trail.index > 0 && page_count < 10; page_count++) {
        read_page(0, trail.index);
        assert_int_equal(page.count, HISTORY_COUNT_MAX);
        for (unsigned i = 0; i < page.count; i++)
            history_trail_follow(&trail, page.entries[i]);
    }
    assert_true(config_id_equal(trail.id, genesis[0].config.id));
    assert_int_equal(page_count, 3);
}

#define HOST_TEST(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        HOST_TEST(finalized_configurations_outlive_their_deletion_and_restarts),
        HOST_TEST(a_configuration_that_is_only_proposed_or_pending_is_not_kept),
        HOST_TEST(only_the_latest_are_kept_and_older_ones_never_replace_them),
        HOST_TEST(a_host_that_is_no_member_yet_takes_the_history),
        HOST_TEST(a_page_that_is_no_chain_from_the_named_configuration_is_refused),
        HOST_TEST(a_full_host_finalizes_and_catches_up_later),
        HOST_TEST(a_malformed_entry_is_missing_until_it_is_handed_over_again),
        HOST_TEST(large_descriptors_are_read_in_pages_that_each_list_all),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
