/*
 * Configurations that come to a host, and transfers: over a store in memory, with crashes and commits that fail.
 */
#include "tests/unit/fixture/requests.h"

#include "codec/checksum.h"
#include "server/replica/replica.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

/* ---------------------------------------------------------------- joining */

static void a_member_from_genesis_knows_its_shards_as_finalized(void **)
{
    struct test_host host;
    open_host(&host, ONE_POOL, 1);
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(read_one(&host, request_of(MESSAGE_READ_CONFIG, &genesis[i])), REPLY_OK);
        expect_next(LINK_NONE, NULL);
        assert_int_equal(read_one(&host, request_of(MESSAGE_HINT, &genesis[i])), REPLY_OK);
        expect_next(LINK_FINALIZED, &genesis[i]);
        struct request stray = request_of(MESSAGE_GET_TAG, &genesis[i]);
        stray.config.bytes[4] ^= 1;
        assert_int_equal(read_one(&host, stray), REPLY_UNKNOWN_CONFIG);
        expect_next(LINK_FINALIZED, &genesis[i]);
    }
    assert_int_equal(test_host_counters(&host).memberships, 2);
    test_host_close(&host);
}

static void what_has_not_been_committed_has_not_been_joined(void **)
{
    static struct described d;
    struct test_host host;
    open_host(&host, ONE_POOL, 4);
    describe_next(&d, &genesis[1].config, "rs:3,1", OTHERS, 0);
    const struct request request = request_with(MESSAGE_JOIN, &d, &d);
    assert_int_equal(write_all(&host, &request, 1, false), REPLY_OK);
    assert_int_equal(read_one(&host, request_of(MESSAGE_GET_TAG, &d)), REPLY_UNKNOWN_CONFIG);
    assert_int_equal(write_one(&host, put_of(&d, "k", 1)), REPLY_UNKNOWN_CONFIG);
    assert_int_equal(test_host_counters(&host).memberships, 0);

    /* A membership takes effect only at the commit: no client can know of it before the reply. */
    const struct request both[] = {request, put_of(&d, "k", 1)};
    assert_int_equal(write_all(&host, both, 2, true), REPLY_UNKNOWN_CONFIG);
    assert_int_equal(read_one(&host, request_of(MESSAGE_GET_TAG, &d)), REPLY_OK);
    assert_int_equal(test_host_counters(&host).memberships, 1);
    test_host_close(&host);
}

static void a_joined_configuration_is_served_and_survives(void **)
{
    static struct described d;
    struct test_host host;
    open_host(&host, ONE_POOL, 4);
    describe_next(&d, &genesis[1].config, "rs:3,1", OTHERS, 0);
    assert_int_equal(join(&host, &d), REPLY_OK);
    assert_int_equal(join(&host, &d), REPLY_OK);
    assert_int_equal(write_one(&host, put_of(&d, "k", 9)), REPLY_OK);
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(read_one(&host, request_of(MESSAGE_GET_TAG, &d)), REPLY_OK);
        assert_int_equal(reply.tag.newest.z, 9);
        assert_int_equal(join(&host, &d), REPLY_OK);
        assert_int_equal(test_host_counters(&host).memberships, 1);
        test_host_restart(&host);
    }
    test_host_close(&host);
}

static void twice_joined_in_one_transaction_is_joined_once(void **)
{
    static struct described d;
    struct test_host host;
    open_host(&host, ONE_POOL, 1);
    describe_next(&d, &genesis[0].config, "rs:3,1", HOSTS, 0);
    const struct request join_d = request_with(MESSAGE_JOIN, &d, &d);
    const struct request requests[] = {join_d, join_d};
    assert_int_equal(write_all(&host, requests, 2, true), REPLY_OK);
    assert_int_equal(test_host_counters(&host).memberships, 3);
    test_host_close(&host);
}

static void only_so_many_configurations_are_joined(void **)
{
    static struct described d;
    struct test_host host;
    open_host(&host, ONE_POOL, 1);
    for (unsigned i = 2; i < MEMBERSHIP_COUNT_MAX; i++) {
        describe_next(&d, &genesis[i % 2].config, "rs:3,1", HOSTS, i);
        assert_int_equal(join(&host, &d), REPLY_OK);
    }
    describe_next(&d, &genesis[0].config, "rs:3,1", HOSTS, MEMBERSHIP_COUNT_MAX);
    assert_int_equal(join(&host, &d), REPLY_BUSY);
    assert_int_equal(test_host_counters(&host).memberships, MEMBERSHIP_COUNT_MAX);
    /* Configurations that were never decided are retired when a later one is finalized. */
    static struct described e;
    describe_next(&e, &d.config, "rs:3,1", HOSTS, 0);
    assert_int_equal(finalize(&host, &e), REPLY_OK);
    test_host_pass(&host, 2 * REPLICA_LINGER_NS);
    assert_int_equal(join(&host, &d), REPLY_RETIRED);
    assert_in_range(test_host_counters(&host).memberships, MEMBERSHIP_COUNT_MAX / 2 - 1, MEMBERSHIP_COUNT_MAX / 2 + 1);
    test_host_close(&host);
}

static void a_shard_that_does_not_exist_has_no_configurations(void **)
{
    static struct described d;
    struct test_host host;
    open_host(&host, ONE_POOL, 1);
    describe_first(&d, 2, "rs:3,1", HOSTS);
    assert_int_equal(join(&host, &d), REPLY_INVALID);
    assert_int_equal(finalize(&host, &d), REPLY_INVALID);
    assert_int_equal(read_one(&host, request_of(MESSAGE_HINT, &d)), REPLY_UNKNOWN_CONFIG);
    assert_int_equal(read_one(&host, request_of(MESSAGE_READ_CONFIG, &d)), REPLY_UNKNOWN_CONFIG);
    assert_int_equal(test_host_counters(&host).invalid, 2);
    test_host_close(&host);
}

/* ---------------------------------------------------------------- links */

static void replies_show_the_pending_successor_from_its_commit_on(void **)
{
    static struct described d[2];
    struct test_host host;
    open_host(&host, ONE_POOL, 1);
    for (unsigned i = 0; i < 2; i++)
        describe_next(&d[i], &genesis[0].config, "rs:3,1", HOSTS, i);
    const struct request write_d = request_with(MESSAGE_WRITE_CONFIG, &genesis[0], &d[0]);
    assert_int_equal(write_all(&host, &write_d, 1, false), REPLY_OK);
    assert_int_equal(write_one(&host, put_of(&genesis[0], "k", 1)), REPLY_OK);
    expect_next(LINK_NONE, NULL);
    /* In one transaction: what came before it does not show it, what comes after it does. */
    const struct request requests[] = {put_of(&genesis[0], "k", 2), write_d, put_of(&genesis[0], "k", 3)};
    write_all(&host, requests, 3, true);
    expect_next(LINK_PENDING, &d[0]);
    for (unsigned i = 0; i < 2; i++) {
        static const enum message_kind kinds[] = {MESSAGE_GET_TAG, MESSAGE_GET_DATA, MESSAGE_LIST_KEYS,
                                                  MESSAGE_READ_CONFIG};
        for (unsigned j = 0; j < 4; j++) {
            assert_int_equal(read_one(&host, request_of(kinds[j], &genesis[0])), REPLY_OK);
            expect_next(LINK_PENDING, &d[0]);
        }
        assert_int_equal(read_one(&host, request_of(MESSAGE_READ_CONFIG, &genesis[1])), REPLY_OK);
        expect_next(LINK_NONE, NULL);
        test_host_restart(&host);
    }
    assert_int_equal(write_one(&host, request_with(MESSAGE_WRITE_CONFIG, &genesis[0], &d[1])), REPLY_INVALID);
    expect_next(LINK_PENDING, &d[0]);
    assert_int_equal(test_host_counters(&host).successors_refused, 1);
    assert_int_equal(test_host_counters(&host).invalid, 1);
    test_host_close(&host);
}

static void a_promise_is_kept_after_a_crash(void **)
{
    static struct described d;
    struct test_host host;
    open_host(&host, ONE_POOL, 1);
    describe_next(&d, &genesis[0].config, "rs:3,1", HOSTS, 0);
    struct request prepare = request_of(MESSAGE_PREPARE, &genesis[0]);
    struct request accept = request_with(MESSAGE_ACCEPT, &genesis[0], &d);
    prepare.prepare.ballot = (struct ballot){5, 1};
    accept.accept.ballot = (struct ballot){4, 9};
    assert_int_equal(write_one(&host, prepare), REPLY_OK);
    assert_true(reply.consensus.is_granted);
    test_host_restart(&host);
    assert_int_equal(write_one(&host, accept), REPLY_OK);
    assert_false(reply.consensus.is_granted);
    assert_int_equal(reply.consensus.promised.round, 5);
    accept.accept.ballot = prepare.prepare.ballot;
    write_one(&host, accept);
    assert_true(reply.consensus.is_granted);
    test_host_restart(&host);
    prepare.prepare.ballot.round = 6;
    write_one(&host, prepare);
    assert_true(reply.consensus.is_granted);
    assert_int_equal(reply.consensus.accepted.round, 5);
    assert_int_equal(reply.consensus.descriptor.bytes, d.bytes);
    test_host_close(&host);
}

static void the_first_incarnation_of_a_member_is_kept(void **)
{
    struct test_host host;
    open_host(&host, ONE_POOL, 1);
    struct request request = request_of(MESSAGE_REGISTER, &genesis[0]);
    CHECK(host_id_parse("s2", &request.registration.host));
    request.registration.incarnation = 7;
    assert_int_equal(write_one(&host, request), REPLY_OK);
    test_host_restart(&host);
    assert_int_equal(write_one(&host, request), REPLY_OK);
    request.registration.incarnation = 8;
    assert_int_equal(write_one(&host, request), REPLY_DENIED);
    CHECK(host_id_parse("s1", &request.registration.host));
    assert_int_equal(write_one(&host, request), REPLY_DENIED);
    request.registration.incarnation = 101;
    assert_int_equal(write_one(&host, request), REPLY_OK);
    test_host_close(&host);
}

/* ---------------------------------------------------------------- transfers */

static bool find_job(struct test_host *host, struct stored_transfer *job)
{
    struct store_txn *txn;
    uint32_t slot = 0;
    CHECK(store_begin(host->store, STORE_READ, &txn) == AREG_OK);
    const enum areg_error error = store_transfer_next(txn, &slot, job);
    CHECK(error == AREG_OK || error == AREG_ENOTFOUND);
    store_abort(txn);
    return error == AREG_OK;
}

static void the_worker_hears_of_its_job_when_it_is_durable(void **)
{
    static struct described d;
    struct stored_transfer job;
    struct test_host host;
    open_host(&host, ONE_POOL, 1);
    assert_true(replica_has_news_for_worker(host.replica));
    describe_next(&d, &genesis[0].config, "rs:3,1", HOSTS, 0);
    join(&host, &d);
    assert_false(replica_has_news_for_worker(host.replica));
    struct request transfer = request_with(MESSAGE_TRANSFER, &d, &genesis[0]);
    transfer.transfer.parts = 3;
    write_all(&host, &transfer, 1, false);
    assert_false(replica_has_news_for_worker(host.replica));
    assert_false(find_job(&host, &job));
    assert_int_equal(write_one(&host, transfer), REPLY_OK);
    assert_int_equal(reply.transfer.parts_given, 3);
    assert_true(replica_has_news_for_worker(host.replica));
    assert_true(find_job(&host, &job));
    write_one(&host, transfer);
    assert_false(replica_has_news_for_worker(host.replica));

    struct request note = request_of(MESSAGE_TRANSFERRED, &d);
    note.transferred = (struct transferred){.parts = 3, .after = slice_borrow("m", 1)};
    write_one(&host, note);
    test_host_restart(&host);
    assert_true(replica_has_news_for_worker(host.replica));
    assert_true(find_job(&host, &job));
    assert_int_equal(job.parts_at_work, 3);
    finalize(&host, &d);
    assert_true(replica_has_news_for_worker(host.replica));
    assert_true(find_job(&host, &job));
    assert_int_equal(job.progress.parts_moved, UINT32_MAX);
    transfer.transfer.parts = 0;
    assert_int_equal(write_one(&host, transfer), REPLY_OK);
    assert_int_equal(reply.transfer.parts_moved, UINT32_MAX);
    test_host_close(&host);
}

static void a_fragment_is_taken_over_from_the_configuration_before(void **)
{
    static struct described d, elsewhere;
    static uint8_t value[5000];
    struct test_host host;
    open_host(&host, ONE_POOL, 1);
    describe_next(&d, &genesis[0].config, "rs:4,1", (const unsigned[]){4, 3, 1, 2}, 0);
    describe_next(&elsewhere, &d.config, "rs:3,1", HOSTS, 0);
    join(&host, &d);
    join(&host, &elsewhere);
    struct request put = put_of(&genesis[0], "k", 7);
    memset(value, 9, sizeof value);
    put.payload = slice_borrow(value, sizeof value);
    put.put_data.entry.value_bytes = sizeof value;
    put.put_data.entry.fragment_checksum = checksum_fragment(put.payload);
    assert_int_equal(write_one(&host, put), REPLY_OK);
    write_one(&host, request_with(MESSAGE_WRITE_CONFIG, &d, &elsewhere));

    struct request adopt = request_of(MESSAGE_ADOPT, &d);
    adopt.adopt.entry = put.put_data.entry;
    assert_int_equal(write_all(&host, &adopt, 1, false), REPLY_OK);
    assert_true(reply.adopt.is_adopted);
    assert_int_equal(test_host_counters(&host).adoptions, 0);
    read_one(&host, request_of(MESSAGE_GET_TAG, &d));
    assert_int_equal(reply.tag.newest.z, 0);
    assert_int_equal(write_one(&host, adopt), REPLY_OK);
    assert_true(reply.adopt.is_adopted);
    expect_next(LINK_PENDING, &elsewhere);
    assert_int_equal(test_host_counters(&host).adoptions, 1);
    test_host_restart(&host);
    read_one(&host, request_of(MESSAGE_GET_TAG, &d));
    assert_int_equal(reply.tag.newest.z, 7);

    store_set_quota(host.store, 1, 0);
    adopt = request_of(MESSAGE_ADOPT, &elsewhere);
    adopt.adopt.entry = put.put_data.entry;
    assert_int_equal(write_one(&host, adopt), REPLY_FULL);
    assert_int_equal(test_host_counters(&host).full, 1);
    /* Without the parent there is nothing to take over. */
    store_set_quota(host.store, 0, 0);
    adopt.adopt.entry.tag.z++;
    assert_int_equal(write_one(&host, adopt), REPLY_OK);
    assert_false(reply.adopt.is_adopted);
    adopt = request_of(MESSAGE_ADOPT, &genesis[0]);
    adopt.adopt.entry.tag.z = 3;
    assert_int_equal(write_one(&host, adopt), REPLY_OK);
    assert_false(reply.adopt.is_adopted);
    test_host_close(&host);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_member_from_genesis_knows_its_shards_as_finalized),
        cmocka_unit_test(what_has_not_been_committed_has_not_been_joined),
        cmocka_unit_test(a_joined_configuration_is_served_and_survives),
        cmocka_unit_test(twice_joined_in_one_transaction_is_joined_once),
        cmocka_unit_test(only_so_many_configurations_are_joined),
        cmocka_unit_test(a_shard_that_does_not_exist_has_no_configurations),
        cmocka_unit_test(replies_show_the_pending_successor_from_its_commit_on),
        cmocka_unit_test(a_promise_is_kept_after_a_crash),
        cmocka_unit_test(the_first_incarnation_of_a_member_is_kept),
        cmocka_unit_test(the_worker_hears_of_its_job_when_it_is_durable),
        cmocka_unit_test(a_fragment_is_taken_over_from_the_configuration_before),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
