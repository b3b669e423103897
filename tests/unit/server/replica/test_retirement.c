/* Configurations that are retired on a host: what they answer, and how their data is deleted. */
#include "tests/unit/fixture/requests.h"

#include "server/replica/keep.h"
#include "server/replica/replica.h"
#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* The host gets ticks until it wants no more. */
static void rest(struct test_host *host)
{
    test_host_pass(host, 1000 * GRACE_NS);
    CHECK(replica_wake_ns(host->replica) == UINT64_MAX);
}

static void fill(struct test_host *host, const struct described *c, unsigned count)
{
    char keys[100][12];
    struct request requests[100];
    for (unsigned done = 0; done < count;) {
        unsigned batch = 0;
        for (; batch < 100 && done < count; batch++, done++) {
            snprintf(keys[batch], sizeof keys[batch], "%u", done);
            requests[batch] = put_of(c, keys[batch], 1 + done);
        }
        assert_int_equal(write_all(host, requests, batch, true), REPLY_OK);
    }
}

/* ---------------------------------------------------------------- retiring */

/* Send every kind of request about the configuration, and expect RETIRED. */
static void expect_retired(struct test_host *host, const struct described *c, const struct described *final)
{
    static struct described d;
    describe_next(&d, &c->config, "rs:3,1", HOSTS, 77);
    for (enum message_kind kind = MESSAGE_GET_TAG; kind <= MESSAGE_REGISTER; kind++) {
        if (kind == MESSAGE_STATUS || kind == MESSAGE_HINT || kind == MESSAGE_FINALIZE)
            continue;
        struct request request = kind == MESSAGE_PUT_DATA ? put_of(c, "1", 100) : request_of(kind, c);
        request.descriptor = kind == MESSAGE_JOIN ? descriptor_of(c) : descriptor_of(&d);
        if (kind == MESSAGE_LIST_KEYS)
            request.list_keys.key_count_max = 10;
        if (message_is_read_only(kind))
            read_one(host, request);
        else
            write_one(host, request);
        if (kind == MESSAGE_CONFIRM)
            continue;
        assert_int_equal(reply.status, REPLY_RETIRED);
        expect_next(LINK_FINALIZED, final);
    }
}

static void a_retired_configuration_answers_nothing_but_where_to_go(void **)
{
    static struct described d, e;
    struct test_host host;
    open_host(&host, ONE_POOL, 1);
    describe_next(&d, &genesis[0].config, "rs:3,1", HOSTS, 0);
    describe_next(&e, &d.config, "rs:3,1", HOSTS, 0);
    fill(&host, &genesis[0], 10);
    write_one(&host, request_with(MESSAGE_WRITE_CONFIG, &genesis[0], &d));
    assert_int_equal(join(&host, &d), REPLY_OK);
    assert_int_equal(finalize(&host, &d), REPLY_OK);
    expect_next(LINK_NONE, NULL);
    expect_retired(&host, &genesis[0], &d);
    test_host_pass(&host, REPLICA_LINGER_NS / 2);
    expect_retired(&host, &genesis[0], &d);
    assert_int_equal(join(&host, &e), REPLY_OK);
    assert_int_equal(finalize(&host, &e), REPLY_OK);
    expect_retired(&host, &genesis[0], &e);
    expect_retired(&host, &d, &e);
    /* An older one is no news. */
    assert_int_equal(finalize(&host, &d), REPLY_OK);
    expect_retired(&host, &genesis[0], &e);
    assert_int_equal(read_one(&host, request_of(MESSAGE_GET_TAG, &e)), REPLY_OK);
    expect_next(LINK_NONE, NULL);
    assert_int_equal(read_one(&host, request_of(MESSAGE_HINT, &e)), REPLY_OK);
    expect_next(LINK_FINALIZED, &e);
    assert_int_equal(test_host_counters(&host).retired, 2);
    assert_int_equal(test_host_counters(&host).memberships, 4);
    assert_int_equal(test_host_stats(&host).register_count, 0);
    test_host_close(&host);
}

static void what_has_not_been_committed_has_not_been_retired(void **)
{
    static struct described d;
    struct test_host host;
    open_host(&host, ONE_POOL, 1);
    rest(&host);
    describe_next(&d, &genesis[0].config, "rs:3,1", HOSTS, 0);
    fill(&host, &genesis[0], 10);
    const struct request request = request_with(MESSAGE_FINALIZE, &d, &d);
    assert_int_equal(write_all(&host, &request, 1, false), REPLY_OK);
    assert_int_equal(read_one(&host, request_of(MESSAGE_GET_TAG, &genesis[0])), REPLY_OK);
    expect_next(LINK_NONE, NULL);
    assert_true(replica_wake_ns(host.replica) == UINT64_MAX);
    assert_int_equal(test_host_counters(&host).retired, 0);
    test_host_restart(&host);
    rest(&host);
    assert_int_equal(test_host_stats(&host).register_count, 10);
    test_host_close(&host);
}

static void a_configuration_is_retired_in_the_transaction_in_which_it_was_joined(void **)
{
    static struct described d[2], e, f;
    struct test_host host;
    open_host(&host, ONE_POOL, 1);
    describe_next(&d[0], &genesis[0].config, "rs:3,1", HOSTS, 0);
    describe_next(&d[1], &genesis[1].config, "rs:3,1", HOSTS, 0);
    describe_next(&e, &d[0].config, "rs:3,1", OTHERS, 0);
    describe_next(&f, &d[1].config, "rs:3,1", HOSTS, 0);
    const struct request requests[] = {request_with(MESSAGE_JOIN, &d[0], &d[0]),
                                       request_with(MESSAGE_JOIN, &d[1], &d[1]), request_with(MESSAGE_JOIN, &f, &f),
                                       request_with(MESSAGE_FINALIZE, &e, &e)};
    assert_int_equal(write_all(&host, requests, 4, true), REPLY_OK);
    expect_retired(&host, &d[0], &e);
    expect_retired(&host, &genesis[0], &e);
    /* The other shard is not concerned. */
    assert_int_equal(read_one(&host, request_of(MESSAGE_READ_CONFIG, &d[1])), REPLY_OK);
    expect_next(LINK_NONE, NULL);
    assert_int_equal(read_one(&host, request_of(MESSAGE_READ_CONFIG, &f)), REPLY_OK);
    assert_int_equal(test_host_counters(&host).retired, 2);
    test_host_close(&host);
}

static void a_lost_proposal_is_retired_by_its_rival(void **)
{
    static struct described lost, won;
    struct test_host host;
    open_host(&host, ONE_POOL, 1);
    describe_next(&lost, &genesis[0].config, "rs:3,1", HOSTS, 1);
    describe_next(&won, &genesis[0].config, "rs:3,1", HOSTS, 2);
    assert_int_equal(join(&host, &lost), REPLY_OK);
    assert_int_equal(join(&host, &won), REPLY_OK);
    assert_int_equal(finalize(&host, &won), REPLY_OK);
    expect_retired(&host, &lost, &won);
    rest(&host);
    assert_int_equal(test_host_counters(&host).memberships, 2);
    assert_int_equal(join(&host, &lost), REPLY_RETIRED);
    assert_int_equal(read_one(&host, request_of(MESSAGE_GET_TAG, &won)), REPLY_OK);
    test_host_close(&host);
}

static void a_host_that_is_no_member_learns_what_is_finalized(void **)
{
    static struct described d;
    struct test_host host;
    open_host(&host, ONE_POOL, 9);
    describe_next(&d, &genesis[0].config, "rs:3,1", HOSTS, 0);
    assert_int_equal(finalize(&host, &d), REPLY_OK);
    test_host_restart(&host);
    assert_int_equal(read_one(&host, request_of(MESSAGE_HINT, &d)), REPLY_OK);
    expect_next(LINK_FINALIZED, &d);
    assert_int_equal(write_one(&host, put_of(&genesis[0], "k", 1)), REPLY_UNKNOWN_CONFIG);
    expect_next(LINK_FINALIZED, &d);
    assert_int_equal(read_one(&host, request_of(MESSAGE_HINT, &genesis[1])), REPLY_UNKNOWN_CONFIG);
    test_host_close(&host);
}

/* ---------------------------------------------------------------- deleting */

enum { MANY = 1500, DELETED_AT_ONCE_MAX = 512 };

static void data_of_a_retired_configuration_is_deleted_in_small_steps(void **)
{
    for (unsigned crashes = 0; crashes <= 1; crashes++) {
        static struct described d;
        struct test_host host;
        struct random_source random = test_random();
        open_host(&host, ONE_POOL, 1);
        describe_next(&d, &genesis[0].config, "rs:3,1", HOSTS, 0);
        fill(&host, &genesis[0], MANY);
        fill(&host, &genesis[1], MANY);
        assert_int_equal(join(&host, &d), REPLY_OK);
        fill(&host, &d, MANY);
        assert_int_equal(finalize(&host, &d), REPLY_OK);
        uint64_t left = 3 * MANY;
        unsigned ticks = 0;
        for (; replica_wake_ns(host.replica) != UINT64_MAX; ticks++) {
            host.now_ns += GRACE_NS;
            test_host_tick(&host, false);
            assert_int_equal(test_host_stats(&host).register_count, left);
            host.now_ns += GRACE_NS;
            test_host_tick(&host, true);
            const uint64_t now_left = test_host_stats(&host).register_count;
            assert_true(now_left <= left && left - now_left <= DELETED_AT_ONCE_MAX);
            left = now_left;
            if (crashes && random_below(&random, 8) == 0)
                test_host_restart(&host);
            assert_true(ticks < 1000);
        }
        assert_true(ticks >= MANY / DELETED_AT_ONCE_MAX);
        assert_int_equal(left, 2 * MANY);
        if (!crashes)
            assert_int_equal(test_host_counters(&host).registers_deleted, MANY);
        assert_int_equal(read_one(&host, request_of(MESSAGE_LIST_KEYS, &d)), REPLY_OK);
        test_host_close(&host);
    }
}

static void a_busy_host_deletes_as_fast_in_smaller_steps(void **)
{
    static struct described d;
    struct test_host host;
    open_host(&host, ONE_POOL, 1);
    describe_next(&d, &genesis[0].config, "rs:3,1", OTHERS, 0);
    fill(&host, &genesis[0], MANY);
    assert_int_equal(finalize(&host, &d), REPLY_OK);
    test_host_tick(&host, true);
    uint64_t left = test_host_stats(&host).register_count;
    for (unsigned ms = 0; ms < MANY / 20; ms++) {
        host.now_ns += 1000000;
        test_host_tick(&host, true);
        const uint64_t now_left = test_host_stats(&host).register_count;
        assert_in_range(left - now_left, 0, 100);
        left = now_left;
    }
    assert_int_equal(left, 0);
    test_host_close(&host);
}

static void a_retired_configuration_goes_soon_after_its_data(void **)
{
    static struct described d;
    struct test_host host;
    open_host(&host, ONE_POOL, 1);
    describe_next(&d, &genesis[0].config, "rs:3,1", OTHERS, 0);
    fill(&host, &genesis[0], MANY);
    finalize(&host, &d);
    /* With data it stays, and so does the pointer. */
    test_host_restart(&host);
    expect_retired(&host, &genesis[0], &d);
    test_host_pass(&host, REPLICA_LINGER_NS / 2);
    expect_retired(&host, &genesis[0], &d);
    host.now_ns += REPLICA_LINGER_NS;
    test_host_tick(&host, false);
    for (unsigned i = 0; i < 3; i++) {
        if (i > 0)
            test_host_restart(&host);
        rest(&host);
        /* Genesis does not recreate it either: that would be a member that has lost its data. */
        assert_int_equal(write_one(&host, put_of(&genesis[0], "k", 1)), REPLY_UNKNOWN_CONFIG);
        expect_next(LINK_FINALIZED, &d);
        assert_int_equal(read_one(&host, request_of(MESSAGE_GET_TAG, &genesis[0])), REPLY_UNKNOWN_CONFIG);
        expect_next(LINK_FINALIZED, &d);
        assert_int_equal(join(&host, &genesis[0]), REPLY_RETIRED);
        struct request prepare = request_of(MESSAGE_PREPARE, &genesis[0]);
        prepare.prepare.ballot.round = 9;
        assert_int_equal(write_one(&host, prepare), REPLY_UNKNOWN_CONFIG);
        assert_int_equal(test_host_counters(&host).memberships, 1);
    }
    test_host_close(&host);
}

static void confirmations_of_what_was_retired_meanwhile_do_no_harm(void **)
{
    static struct described d;
    struct test_host host;
    open_host(&host, ONE_POOL, 1);
    describe_next(&d, &genesis[0].config, "rs:3,1", HOSTS, 0);
    join(&host, &d);
    for (unsigned i = 0; i < 2; i++) {
        const struct described *c = i == 0 ? &genesis[0] : &d;
        for (uint64_t z = 1; z <= 3; z++)
            write_one(&host, put_of(c, "k", z));
        struct request confirm = request_of(MESSAGE_CONFIRM, c);
        confirm.confirm.tag = (struct tag){3, 1};
        write_one(&host, confirm);
    }
    finalize(&host, &d);
    rest(&host);
    assert_int_equal(test_host_stats(&host).register_count, 1);
    assert_int_equal(test_host_counters(&host).trims, 2); /* in the new one */
    assert_int_equal(test_host_counters(&host).registers_deleted, 1);
    test_host_close(&host);
}

/* ---------------------------------------------------------------- going back */

static void accept_data(struct test_host *host)
{
    unsigned revived_count;
    struct store_txn *txn = test_host_begin(host, STORE_WRITE);
    assert_int_equal(keep_accept(txn, &revived_count), AREG_OK);
    assert_int_equal(store_commit(txn), AREG_OK);
    test_host_restart(host);
}

static void a_retired_configuration_leads_to_the_kept_one_that_is_back(void **)
{
    static struct described kept, undone;
    struct test_host host;
    open_host(&host, ONE_POOL, 1);
    describe_next(&kept, &genesis[0].config, "rs:3,1", HOSTS, 0);
    describe_next(&undone, &kept.config, "rs:3,1", HOSTS, 0);
    fill(&host, &genesis[0], 10);
    assert_int_equal(join(&host, &kept), REPLY_OK);
    assert_int_equal(finalize(&host, &kept), REPLY_OK);
    accept_data(&host);
    assert_int_equal(finalize(&host, &undone), REPLY_OK);
    expect_retired(&host, &genesis[0], &undone);
    accept_data(&host);
    assert_int_equal(read_one(&host, request_of(MESSAGE_GET_TAG, &genesis[0])), REPLY_RETIRED);
    expect_next(LINK_FINALIZED, &kept);
    assert_int_equal(read_one(&host, request_of(MESSAGE_GET_TAG, &kept)), REPLY_OK);
    test_host_close(&host);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_retired_configuration_answers_nothing_but_where_to_go),
        cmocka_unit_test(what_has_not_been_committed_has_not_been_retired),
        cmocka_unit_test(a_configuration_is_retired_in_the_transaction_in_which_it_was_joined),
        cmocka_unit_test(a_lost_proposal_is_retired_by_its_rival),
        cmocka_unit_test(a_host_that_is_no_member_learns_what_is_finalized),
        cmocka_unit_test(data_of_a_retired_configuration_is_deleted_in_small_steps),
        cmocka_unit_test(a_busy_host_deletes_as_fast_in_smaller_steps),
        cmocka_unit_test(a_retired_configuration_goes_soon_after_its_data),
        cmocka_unit_test(confirmations_of_what_was_retired_meanwhile_do_no_harm),
        cmocka_unit_test(a_retired_configuration_leads_to_the_kept_one_that_is_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
