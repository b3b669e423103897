/*
 * The fences of three hosts, whose messages and commits the tests make by hand. tests/sim/ has them under faults.
 */
#include "server/replica/heartbeat.h"

#include "tests/unit/fixture/requests.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

struct site {
    struct test_host host;
    struct heartbeat *heartbeat;
    struct fence *fence; /* of the heartbeat */
};

static struct site sites[3];
static struct site *const s1 = &sites[0], *const s2 = &sites[1], *const s3 = &sites[2];
static uint64_t now_ns;
static uint64_t last_run;

static void start_as(struct site *site, uint64_t run, bool is_new)
{
    struct heartbeat_options options = {.fence = {.self = {site->host.options.host, site->host.options.incarnation},
                                                  .cluster = genesis[0].config.cluster,
                                                  .run = run,
                                                  .is_new = is_new},
                                        .cluster = site->host.options.cluster};
    struct store_txn *txn = test_host_begin(&site->host, STORE_READ);
    heartbeat_destroy(site->heartbeat);
    const struct config_source source = {
        .txn = txn, .self = &site->host.options.host, .map = map_of_genesis(options.cluster)};
    assert_int_equal(config_snapshot_load(&options.configs, &source), AREG_OK);
    map_unref(source.map);
    assert_int_equal(heartbeat_create(&site->heartbeat, &options, txn, now_ns), AREG_OK);
    site->fence = site->heartbeat->fence;
    config_snapshot_unref(options.configs);
    store_abort(txn);
}

static void restart(struct site *site)
{
    start_as(site, ++last_run, false);
}

static struct store *copy_of(const struct site *site)
{
    struct store *copy;
    assert_int_equal(store_memory_copy(&copy, site->host.store), AREG_OK);
    return copy;
}

/* Takes the copy. */
static void bring_back(struct site *site, struct store *copy)
{
    store_close(site->host.store);
    site->host.store = copy;
    restart(site);
}

/* A commit with one request of this kind; 0: with none. */
static void commit(struct site *site, enum message_kind kind)
{
    struct store_txn *txn = test_host_begin(&site->host, STORE_WRITE);
    if (kind)
        fence_note_write(site->fence, &(struct request){.kind = kind}, &(struct reply){.status = REPLY_INVALID});
    assert_int_equal(fence_record(site->fence, txn, true), AREG_OK);
    assert_int_equal(store_commit(txn), AREG_OK);
    fence_settle(site->fence, now_ns, true);
}

/* The greeting of `from` for `to`; those for others are lost. */
static struct request greeting(struct site *from, const struct site *to, struct contact **contact)
{
    struct beat beat;
    FOR_EACH_CONTACT (other, &from->heartbeat->contacts)
        heartbeat_note_connection(other, &(struct proof){0});
    do
        assert_true(heartbeat_next_beat(from->heartbeat, now_ns, &beat));
    while (strcmp(beat.contact->address, genesis[0].config.members[to - sites].address));
    *contact = beat.contact;
    return beat.requests[0];
}

static struct reply reply_to_hello(const struct site *site, const struct request *request)
{
    return (struct reply){
        .kind = MESSAGE_HELLO, .op = request->op, .hello.host = genesis[0].config.members[site - sites].id};
}

static void greet_as(struct site *from, struct site *to, enum role role)
{
    struct contact *contact;
    const struct request request = greeting(from, to, &contact);
    struct reply answer = reply_to_hello(to, &request);
    fence_answer(to->fence, now_ns, role, &request, &answer);
    if (role == ROLE_HOST)
        fence_hear(from->fence, now_ns, contact, &answer);
    else
        assert_int_equal(answer.hello.numbers.bytes, 0);
}

/* Twice, since a host tells nothing new after a greeting that was lost. The other believes a new run only when it asks.
 */
static void greet(struct site *from, struct site *to)
{
    greet_as(from, to, ROLE_HOST);
    greet_as(from, to, ROLE_HOST);
    greet_as(to, from, ROLE_HOST);
}

static void greet_older_release(struct site *from, const struct site *to)
{
    struct contact *contact;
    const struct request request = greeting(from, to, &contact);
    const struct reply answer = reply_to_hello(to, &request);
    fence_hear(from->fence, now_ns, contact, &answer);
}

static void pass(struct site *site, uint64_t ns)
{
    now_ns += ns;
    fence_tick(site->fence, now_ns);
}

static bool admits(const struct site *site, enum message_kind kind, const struct described *about)
{
    const struct request request = request_of(kind, about);
    return fence_admits(site->fence, &request);
}

static int open_sites(void **)
{
    now_ns = 1000 * MS;
    for (unsigned i = 0; i < 3; i++) {
        open_host(&sites[i].host, ONE_POOL, i + 1);
        start_as(&sites[i], ++last_run, true);
    }
    return 0;
}

static int close_sites(void **)
{
    for (unsigned i = 0; i < 3; i++) {
        heartbeat_destroy(sites[i].heartbeat);
        sites[i].heartbeat = NULL;
        test_host_close(&sites[i].host);
    }
    return 0;
}

/* ---------------------------------------------------------------- judging */

static void a_stopping_host_waits_until_a_member_has_asked_for_its_new_run(void **)
{
    const struct contact *member = &s1->heartbeat->contacts.at[0];
    commit(s1, MESSAGE_PUT_DATA);
    greet_as(s1, s2, ROLE_HOST);
    assert_true(fence_awaits(member));
    greet_as(s2, s1, ROLE_HOST);
    assert_false(fence_awaits(member));
}

static void a_starting_host_waits_for_all_members_or_later_for_a_quorum(void **)
{
    restart(s1);
    greet(s1, s2);
    assert_false(admits(s1, MESSAGE_GET_DATA, &genesis[0]) || admits(s1, MESSAGE_FINALIZE, &genesis[0]));
    greet(s3, s1);
    assert_true(fence_admits_all(s1->fence));

    restart(s1);
    pass(s1, FENCE_PATIENCE_NS);
    assert_true(fence_lacks_quorum(s1->fence) && admits(s1, MESSAGE_FINALIZE, &genesis[0]));
    assert_false(admits(s1, MESSAGE_GET_DATA, &genesis[0]));
    greet_older_release(s1, s3);
    assert_true(fence_admits_all(s1->fence));
}

/* Such a greeting has gone to a host of the map, which has become a fellow member since. */
static void the_reply_to_a_greeting_without_numbers_is_no_answer(void **)
{
    struct contact *contact;
    restart(s1);
    pass(s1, FENCE_PATIENCE_NS);
    struct request earlier = greeting(s1, s3, &contact);
    earlier.op--;
    const struct reply answer = reply_to_hello(s3, &earlier);
    fence_hear(s1->fence, now_ns, contact, &answer);
    assert_true(fence_lacks_quorum(s1->fence));
}

static void a_configuration_without_a_quorum_stays_closed_beside_the_others(void **)
{
    struct described elsewhere;
    describe_next(&elsewhere, &genesis[1].config, "repl:3", (const unsigned[]){1, 4, 5}, 1);
    assert_int_equal(join(&s1->host, &elsewhere), REPLY_OK);
    restart(s1);
    greet(s1, s2);
    greet(s1, s3);
    assert_int_equal(fence_state(s1->fence), FENCE_WAITING);
    pass(s1, FENCE_PATIENCE_NS);
    assert_true(admits(s1, MESSAGE_PUT_DATA, &genesis[0]));
    assert_false(admits(s1, MESSAGE_PUT_DATA, &elsewhere));
}

static void a_decided_change_can_be_finished_without_a_quorum_of_the_old_members(void **)
{
    struct described next;
    describe_next(&next, &genesis[0].config, "repl:3", (const unsigned[]){4, 5, 6}, 1);
    assert_int_equal(write_one(&s1->host, request_with(MESSAGE_WRITE_CONFIG, &genesis[0], &next)), REPLY_OK);
    write_one(&s1->host, request_of(MESSAGE_REGISTERED, &genesis[1]));
    restart(s1);
    assert_false(admits(s1, MESSAGE_WRITE_CONFIG, &genesis[0]));
    pass(s1, FENCE_PATIENCE_NS);
    assert_true(admits(s1, MESSAGE_READ_CONFIG, &genesis[0]) && admits(s1, MESSAGE_WRITE_CONFIG, &genesis[0]));
    assert_false(admits(s1, MESSAGE_GET_DATA, &genesis[0]) || admits(s1, MESSAGE_PREPARE, &genesis[0]));
    assert_false(admits(s1, MESSAGE_READ_CONFIG, &genesis[1]) || admits(s1, MESSAGE_WRITE_CONFIG, &genesis[1]));
}

static void a_waiting_host_tells_which_configurations_it_lacks(void **)
{
    struct described unknown;
    describe_next(&unknown, &genesis[0].config, "repl:3", (const unsigned[]){1, 2, 3}, 1);
    restart(s1);
    pass(s1, FENCE_PATIENCE_NS);
    assert_true(admits(s1, MESSAGE_READ_CONFIG, &unknown));
    assert_true(admits(s1, MESSAGE_READ_CONFIG, &genesis[0])); /* It has not registered there. */
    assert_false(admits(s1, MESSAGE_WRITE_CONFIG, &genesis[0]));
}

static void a_number_that_was_passed_on_fences_a_copy(void **)
{
    struct store *copy = copy_of(s1);
    commit(s1, MESSAGE_PUT_DATA);
    greet(s1, s2);
    greet(s2, s3);
    bring_back(s1, copy);
    greet(s1, s3);
    assert_int_equal(fence_state(s1->fence), FENCE_WENT_BACK);
    assert_false(admits(s1, MESSAGE_JOIN, &genesis[0]) || admits(s1, MESSAGE_ALLOW, &genesis[0]));
}

static void only_hosts_are_believed(void **)
{
    struct store *copy = copy_of(s1);
    commit(s1, MESSAGE_PUT_DATA);
    greet(s1, s2);
    bring_back(s1, copy);
    greet_as(s2, s1, ROLE_READ);
    greet_as(s2, s1, ROLE_WRITE);
    greet_as(s2, s1, ROLE_ADMIN);
    assert_int_equal(fence_state(s1->fence), FENCE_WAITING);
}

/* s1 loses a commit that only s2 knows of, and is judged by s3. */
static void go_back_unnoticed(void)
{
    struct store *copy = copy_of(s1);
    commit(s1, MESSAGE_PUT_DATA);
    greet(s1, s2);
    bring_back(s1, copy);
    greet(s1, s3);
    pass(s1, FENCE_PATIENCE_NS);
    assert_int_equal(fence_state(s1->fence), FENCE_NONE);
}

static void a_witness_keeps_its_number_when_it_hears_a_larger_one_of_another_run(void **)
{
    go_back_unnoticed();
    commit(s1, MESSAGE_PUT_DATA);
    commit(s1, MESSAGE_PUT_DATA);
    greet(s1, s3);
    greet(s3, s2);
    commit(s2, 0);
    restart(s2);
    greet(s2, s1);
    assert_int_equal(fence_state(s1->fence), FENCE_WENT_BACK);
}

/* s2 learns a commit of a new run of s1, which has not checked the number that this one replaces. */
static void hear_of_a_new_run(void)
{
    restart(s1);
    commit(s1, MESSAGE_PUT_DATA);
    greet_as(s2, s1, ROLE_HOST);
}

static void a_witness_keeps_its_numbers_of_two_runs_when_it_hears_of_a_third(void **)
{
    commit(s1, MESSAGE_PUT_DATA);
    greet(s1, s2);
    struct store *copy = copy_of(s1);
    hear_of_a_new_run();
    bring_back(s1, copy);
    greet(s1, s3);
    pass(s1, FENCE_PATIENCE_NS);
    commit(s1, MESSAGE_PUT_DATA);
    commit(s1, MESSAGE_PUT_DATA);
    greet(s1, s3);
    greet(s3, s2);
    assert_int_equal(fence_state(s1->fence), FENCE_NONE);
    greet(s2, s1);
    assert_int_equal(fence_state(s1->fence), FENCE_WENT_BACK);
}

static void one_reply_is_enough_to_learn_a_third_run(void **)
{
    for (unsigned i = 0; i < 3; i++)
        hear_of_a_new_run();
    greet_as(s1, s2, ROLE_HOST);
    assert_false(fence_awaits(&s1->heartbeat->contacts.at[0]));
}

static void a_host_asks_for_a_new_run_once_until_it_gets_a_reply(void **)
{
    struct contact *contact;
    restart(s1);
    commit(s1, MESSAGE_PUT_DATA);
    greet_as(s1, s2, ROLE_HOST);
    const struct request question = greeting(s2, s1, &contact);
    struct reply answer = reply_to_hello(s1, &question);
    greet_as(s1, s2, ROLE_HOST);
    assert_false(contact->is_due);
    fence_answer(s1->fence, now_ns, ROLE_HOST, &question, &answer);
    fence_hear(s2->fence, now_ns, contact, &answer);
    assert_true(contact->is_due); /* That reply may be older than the second greeting. */
}

static void a_fenced_host_does_not_ask_for_a_third_run(void **)
{
    hear_of_a_new_run();
    hear_of_a_new_run();
    commit(s2, 0);
    struct store *copy = copy_of(s2);
    commit(s2, MESSAGE_PUT_DATA);
    greet(s2, s3);
    bring_back(s2, copy);
    greet(s2, s3);
    assert_int_equal(fence_state(s2->fence), FENCE_WENT_BACK);
    commit(s1, MESSAGE_PUT_DATA);
    restart(s1);
    commit(s1, MESSAGE_PUT_DATA);
    greet_as(s1, s2, ROLE_HOST);
    assert_false(s2->heartbeat->contacts.at[0].is_due);
}

static void a_host_that_was_set_back_with_its_memory_is_fenced_after_more_commits(void **)
{
    const uint64_t run = ++last_run;
    start_as(s1, run, true);
    commit(s1, MESSAGE_PUT_DATA);
    struct store *copy = copy_of(s1);
    commit(s1, MESSAGE_PUT_DATA);
    greet(s1, s2);
    bring_back(s1, copy);
    start_as(s1, run, true);
    commit(s1, MESSAGE_PUT_DATA);
    commit(s1, MESSAGE_PUT_DATA);
    greet(s2, s1);
    assert_int_equal(fence_state(s1->fence), FENCE_WENT_BACK);
}

static void a_number_from_before_many_restarts_is_still_its_own(void **)
{
    commit(s1, MESSAGE_PUT_DATA);
    greet(s1, s2);
    for (unsigned i = 0; i < 2 * PAST_RUN_COUNT_MAX; i++) {
        start_as(s1, ++last_run, true);
        commit(s1, MESSAGE_PUT_DATA);
    }
    greet(s2, s1);
    assert_int_equal(fence_state(s1->fence), FENCE_NONE);
}

static void an_accepted_directory_is_fenced_by_no_number_from_before(void **)
{
    bool was_fenced;
    struct store *copy = copy_of(s1);
    commit(s1, MESSAGE_PUT_DATA);
    greet(s1, s2);
    commit(s1, MESSAGE_PUT_DATA);
    greet(s1, s3);
    bring_back(s1, copy);
    greet(s1, s2);
    commit(s1, 0);
    copy = copy_of(s1);
    struct store_txn *txn = test_host_begin(&s1->host, STORE_WRITE);
    assert_int_equal(fence_accept(txn, 0, &was_fenced), AREG_OK);
    assert_int_equal(store_commit(txn), AREG_OK);
    restart(s1);
    greet(s1, s2);
    greet(s1, s3);
    assert_true(was_fenced && fence_admits_all(s1->fence));
    bring_back(s1, copy);
    assert_int_equal(fence_state(s1->fence), FENCE_WENT_BACK);
}

/* ---------------------------------------------------------------- commits */

static void an_accepted_copy_at_another_address_does_not_fence_its_original(void **)
{
    bool was_fenced;
    struct contact *contact;
    commit(s1, MESSAGE_PUT_DATA);
    greet(s1, s2);
    struct site trial = {.host = {.options = s1->host.options, .store = copy_of(s1)}};
    struct store_txn *txn = test_host_begin(&trial.host, STORE_WRITE);
    assert_int_equal(fence_accept(txn, 1, &was_fenced), AREG_OK);
    assert_int_equal(store_commit(txn), AREG_OK);
    restart(&trial);
    const struct request request = greeting(&trial, s2, &contact);
    struct reply answer = reply_to_hello(s2, &request);
    fence_answer(s2->fence, now_ns, ROLE_HOST, &request, &answer);
    greet(s2, s1);
    assert_int_equal(fence_state(s1->fence), FENCE_NONE);
    heartbeat_destroy(trial.heartbeat);
    store_close(trial.host.store);
}

static void hosts_that_store_numbers_come_to_rest(void **)
{
    commit(s1, MESSAGE_PUT_DATA);
    greet(s1, s2);
    assert_false(fence_take_commit(s2->fence, now_ns + FENCE_STORE_NS - 1));
    assert_true(fence_take_commit(s2->fence, now_ns + FENCE_STORE_NS));
    commit(s2, 0);
    commit(s2, MESSAGE_CONFIRM);
    greet(s2, s1);
    assert_false(fence_take_commit(s1->fence, UINT64_MAX - 1) || fence_take_commit(s2->fence, UINT64_MAX - 1));
}

static enum reply_status vote(struct site *site, uint64_t round, bool commits)
{
    struct request request = request_of(MESSAGE_PREPARE, &genesis[0]);
    struct reply granted = {.consensus.is_granted = true};
    request.prepare.ballot = (struct ballot){round, 1};
    struct store_txn *txn = test_host_begin(&site->host, STORE_WRITE);
    fence_note_write(site->fence, &request, &granted);
    assert_int_equal(fence_record(site->fence, txn, true), AREG_OK);
    if (commits)
        assert_int_equal(store_commit(txn), AREG_OK);
    else
        store_abort(txn);
    fence_settle(site->fence, now_ns, commits);
    return granted.status;
}

static void a_vote_is_answered_when_another_member_has_stored_its_number(void **)
{
    assert_int_equal(vote(s1, 1, false), REPLY_BUSY);
    commit(s1, MESSAGE_PUT_DATA); /* It gets the number that the vote would have had. */
    greet(s1, s2);
    commit(s2, 0);
    greet(s2, s1);
    assert_int_equal(vote(s1, 1, true), REPLY_BUSY);
    greet(s1, s2);
    assert_int_equal(vote(s1, 1, true), REPLY_BUSY);
    assert_true(fence_take_commit(s2->fence, now_ns));
    commit(s2, 0);
    greet(s2, s1);
    assert_int_equal(vote(s1, 1, true), REPLY_OK);
    greet_older_release(s1, s3);
    assert_int_equal(vote(s1, 2, true), REPLY_OK);
}

#define WITH_SITES(test) cmocka_unit_test_setup_teardown(test, open_sites, close_sites)

/* Whom s1 would greet for its number alone: a bit for s2, and one for s3. */
static unsigned witnesses(void)
{
    unsigned bits = 0;
    FOR_EACH_CONTACT (contact, &s1->heartbeat->contacts)
        contact->is_due = false;
    fence_choose_witnesses(s1->fence);
    FOR_EACH_CONTACT (contact, &s1->heartbeat->contacts)
        bits |= (unsigned)contact->is_due << (strcmp(contact->id.text, "s3") == 0);
    return bits;
}

static void one_witness_is_enough_unless_it_fails_to_store_the_number(void **)
{
    commit(s1, MESSAGE_PUT_DATA);
    for (unsigned i = 0; i < 2; i++) {
        commit(s2, 0);
        commit(s3, 0);
        greet(s1, s3);
        greet(s1, s2);
    }
    assert_int_equal(witnesses(), 0);
    commit(s1, MESSAGE_PUT_DATA);
    assert_int_equal(witnesses(), 1);
    greet_as(s1, s2, ROLE_HOST);
    assert_int_equal(witnesses(), 1);
    greet_as(s1, s2, ROLE_HOST);
    assert_int_equal(witnesses(), 3);
    commit(s2, 0);
    greet_as(s1, s2, ROLE_HOST);
    assert_int_equal(witnesses(), 0);
}

static void a_host_on_the_same_machine_is_a_witness_only_if_no_other_can_be(void **)
{
    char why[CLUSTER_WHY_BYTES];
    strcpy(cluster.hosts[1].address, "tcp://10.0.0.1:2");
    assert_int_equal(cluster_settle(&cluster, why), AREG_OK);
    cluster_genesis_config(&cluster, 0, &genesis[0].config);
    for (struct site *site = sites; site <= s3; site++) {
        test_host_close(&site->host);
        test_host_open(&site->host, site->host.options);
        start_as(site, ++last_run, true);
    }
    commit(s1, MESSAGE_PUT_DATA);
    for (unsigned i = 0; i < 2; i++) {
        commit(s2, 0);
        commit(s3, 0);
        greet(s1, s3);
        greet(s1, s2);
    }
    commit(s1, MESSAGE_PUT_DATA);
    assert_int_equal(witnesses(), 2);
    greet_as(s1, s3, ROLE_HOST);
    greet_as(s1, s3, ROLE_HOST);
    assert_int_equal(witnesses(), 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_SITES(a_starting_host_waits_for_all_members_or_later_for_a_quorum),
        WITH_SITES(a_stopping_host_waits_until_a_member_has_asked_for_its_new_run),
        WITH_SITES(the_reply_to_a_greeting_without_numbers_is_no_answer),
        WITH_SITES(a_configuration_without_a_quorum_stays_closed_beside_the_others),
        WITH_SITES(a_decided_change_can_be_finished_without_a_quorum_of_the_old_members),
        WITH_SITES(a_waiting_host_tells_which_configurations_it_lacks),
        WITH_SITES(a_number_that_was_passed_on_fences_a_copy),
        WITH_SITES(only_hosts_are_believed),
        WITH_SITES(a_witness_keeps_its_number_when_it_hears_a_larger_one_of_another_run),
        WITH_SITES(a_witness_keeps_its_numbers_of_two_runs_when_it_hears_of_a_third),
        WITH_SITES(one_reply_is_enough_to_learn_a_third_run),
        WITH_SITES(a_host_asks_for_a_new_run_once_until_it_gets_a_reply),
        WITH_SITES(a_fenced_host_does_not_ask_for_a_third_run),
        WITH_SITES(a_host_that_was_set_back_with_its_memory_is_fenced_after_more_commits),
        WITH_SITES(a_number_from_before_many_restarts_is_still_its_own),
        WITH_SITES(an_accepted_directory_is_fenced_by_no_number_from_before),
        WITH_SITES(an_accepted_copy_at_another_address_does_not_fence_its_original),
        WITH_SITES(hosts_that_store_numbers_come_to_rest),
        WITH_SITES(one_witness_is_enough_unless_it_fails_to_store_the_number),
        WITH_SITES(a_host_on_the_same_machine_is_a_witness_only_if_no_other_can_be),
        WITH_SITES(a_vote_is_answered_when_another_member_has_stored_its_number),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
