/* What a heartbeat sends, and what it makes of replies. test_fence.c and test_allow_sync.c have its two parts. */
#include "server/replica/heartbeat.h"

#include "core/base/time_units.h"
#include "tests/unit/fixture/requests.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static struct test_host host;
static struct heartbeat *heartbeat;
static struct beat beat;
static struct request note;
static struct allow_list *own_list; /* NULL: the host has no key */

static void follow_store(void)
{
    struct config_snapshot *configs;
    struct store_txn *txn = test_host_begin(&host, STORE_READ);
    assert_int_equal(replica_snapshot(host.replica, txn, &configs), AREG_OK);
    const struct heartbeat_options options = {.fence = {.self = {host.options.host, host.options.incarnation},
                                                        .cluster = cluster.digest,
                                                        .run = 1,
                                                        .is_new = true},
                                              .cluster = &cluster,
                                              .configs = configs,
                                              .stored = own_list,
                                              .list = own_list};
    if (heartbeat)
        heartbeat_set_configs(heartbeat, configs);
    else
        assert_int_equal(heartbeat_create(&heartbeat, &options, txn, host.now_ns), AREG_OK);
    config_snapshot_unref(configs);
    store_abort(txn);
}

static void start(unsigned number)
{
    open_host(&host, ONE_POOL, number);
    follow_store();
}

static int stop(void **)
{
    heartbeat_destroy(heartbeat);
    heartbeat = NULL;
    allow_unref(own_list);
    own_list = NULL;
    test_host_close(&host);
    return 0;
}

/** With a connection. NULL: it is no contact. */
static struct contact *contact_of(const char *id)
{
    FOR_EACH_CONTACT (contact, &heartbeat->contacts) {
        if (strcmp(contact->id.text, id) != 0)
            continue;
        if (!contact->is_up)
            heartbeat_note_connection(contact, &(struct proof){0});
        return contact;
    }
    return NULL;
}

/** Let time pass. Returns whether there is a beat for the contact, which is then in `beat`. */
static bool beats_after(uint64_t ns, const struct contact *contact)
{
    host.now_ns += ns;
    heartbeat_tick(heartbeat, host.now_ns);
    while (heartbeat_next_beat(heartbeat, host.now_ns, &beat))
        if (beat.contact == contact)
            return true;
    return false;
}

static void answer_hello(struct contact *contact, const char *map)
{
    reply = (struct reply){.kind = MESSAGE_HELLO,
                           .op = heartbeat->last_op,
                           .hello.host = contact->id,
                           .payload = slice_borrow(map, strlen(map))};
    assert_false(heartbeat_receive(heartbeat, host.now_ns, contact, &reply, &note));
}

static bool takes_hint(const struct described *final)
{
    reply = (struct reply){.kind = MESSAGE_HINT, .next = {LINK_FINALIZED, descriptor_of(final)}};
    return heartbeat_receive(heartbeat, host.now_ns, contact_of("s2"), &reply, &note);
}

static void a_member_gets_a_beat_twice_a_second_and_is_asked_for_its_map_once(void **)
{
    start(1);
    struct contact *s2 = contact_of("s2");
    assert_null(contact_of("s4"));
    assert_true(beats_after(0, s2));
    assert_int_equal(beat.request_count, 1);
    assert_true(beat.requests[0].hello.wants_cluster && beat.requests[0].hello.numbers.bytes > 0);
    answer_hello(s2, "map");
    assert_false(beats_after(HEARTBEAT_NS - 1, s2));
    assert_true(beats_after(1, s2));
    assert_false(beat.requests[0].hello.wants_cluster);
}

static void a_silent_connection_is_made_anew_and_the_return_of_its_host_is_counted(void **)
{
    start(1);
    struct contact *s2 = contact_of("s2");
    answer_hello(s2, "");
    assert_true(beats_after(0, s2) && beats_after(2 * SECOND, s2));
    assert_int_equal(beat.request_count, 1);
    assert_true(beats_after(SECOND, s2));
    assert_int_equal(beat.request_count, 0);
    assert_int_equal(heartbeat->returns.counts[return_bucket(&s2->id)], 0);
    answer_hello(s2, "");
    answer_hello(s2, "");
    assert_int_equal(heartbeat->returns.counts[return_bucket(&s2->id)], 1);
}

/* The contacts that get a beat in the next round. Those that are not `silent` answer. */
static unsigned count_round(const struct contact *silent)
{
    unsigned count = 0;
    host.now_ns += HEARTBEAT_NS;
    heartbeat_tick(heartbeat, host.now_ns);
    for (; heartbeat_next_beat(heartbeat, host.now_ns, &beat); count++)
        if (beat.contact != silent)
            answer_hello(beat.contact, "");
    return count;
}

static void a_round_greets_some_in_turn_and_those_that_are_silent_or_lack_the_number(void **)
{
    enum { MORE_COUNT = 100 };
    start(1);
    for (unsigned i = 0; i < MORE_COUNT; i++) {
        char address[ADDRESS_BYTES_MAX];
        snprintf(address, sizeof address, "tcp://10.0.1.%u:1", i);
        contacts_add_host(&heartbeat->contacts, &(struct host_id){"other"}, address);
    }
    FOR_EACH_CONTACT (contact, &heartbeat->contacts)
        heartbeat_note_connection(contact, &(struct proof){0});
    assert_int_equal(count_round(NULL), heartbeat->contacts.count);
    struct contact *s2 = contact_of("s2");
    for (unsigned round = 0; round < 20; round++) {
        assert_int_equal(count_round(NULL), ROUND_CONTACT_COUNT);
        assert_true(heartbeat_silence_ns(s2, host.now_ns) <= HEARTBEAT_NS);
    }
    assert_true(returns_equal(&heartbeat->returns, &(struct returns){0}));

    struct store_txn *txn = test_host_begin(&host, STORE_WRITE);
    fence_note_write(heartbeat->fence, &(struct request){.kind = MESSAGE_PUT_DATA}, &reply);
    assert_int_equal(heartbeat_record(heartbeat, host.now_ns, txn, true), AREG_OK);
    assert_int_equal(store_commit(txn), AREG_OK);
    heartbeat_end_txn(heartbeat, host.now_ns, true);
    s2->fence.stored_count = 0;
    for (unsigned round = 1; round <= 20; round++) {
        count_round(s2);
        assert_true(heartbeat_silence_ns(s2, host.now_ns) >= (round - 1) * HEARTBEAT_NS && s2->unheard_ns != 0);
    }
}

static void a_host_is_outvoted_while_most_connections_show_another_map(void **)
{
    start(1);
    answer_hello(contact_of("s2"), "another map");
    assert_true(heartbeat_has_other_cluster(heartbeat, contact_of("s2")));
    assert_false(heartbeat_is_outvoted(heartbeat));
    answer_hello(contact_of("s3"), "another map");
    assert_true(heartbeat_is_outvoted(heartbeat));
    heartbeat_note_connection(contact_of("s3"), NULL);
    assert_false(heartbeat_is_outvoted(heartbeat));
}

static void a_host_that_joins_finds_the_members_of_the_configuration_before(void **)
{
    static struct described next;
    start(4);
    assert_null(contact_of("s1"));
    describe_next(&next, &genesis[0].config, "rs:3,1", OTHERS, 0);
    assert_int_equal(join(&host, &next), REPLY_OK);
    follow_store();
    assert_true(beats_after(0, contact_of("s1")));
    assert_int_equal(beat.requests[0].hello.numbers.bytes, 0);
    assert_int_equal(beat.request_count, 2);
    assert_int_equal(beat.requests[1].kind, MESSAGE_HINT);
    assert_false(takes_hint(&genesis[1]));
    assert_true(takes_hint(&genesis[0]));
    assert_int_equal(write_one(&host, note), REPLY_OK);
    follow_store();
    assert_true(beats_after(HEARTBEAT_NS, contact_of("s1")));
    assert_int_equal(beat.request_count, 1);
}

static void only_a_later_configuration_of_an_own_shard_is_news(void **)
{
    static struct described next;
    start(1);
    describe_next(&next, &genesis[0].config, "rs:3,1", OTHERS, 0);
    assert_false(takes_hint(&next));
    heartbeat->is_searching = true;
    assert_true(takes_hint(&next));
    assert_false(takes_hint(&genesis[0]));
}

static void a_hint_without_a_key_counts_only_if_the_cluster_is_confirmed_as_open(void **)
{
    static struct described next;
    assert_int_equal(allow_create(&own_list, NULL, 0, (struct allow_closing){0}), AREG_OK);
    start(1);
    describe_next(&next, &genesis[0].config, "rs:3,1", OTHERS, 0);
    heartbeat->is_searching = true;
    assert_false(takes_hint(&next));
    heartbeat->allow->is_confirmed = true;
    assert_true(takes_hint(&next));
    struct allow_list *closed = NULL;
    assert_int_equal(allow_create(&closed, NULL, 0, (struct allow_closing){.is_closed = true, .version = 1}), AREG_OK);
    assert_true(allow_sync_merge(heartbeat->allow, closed, "the test"));
    allow_unref(closed);
    assert_false(takes_hint(&next));
    heartbeat_note_connection(contact_of("s2"), &(struct proof){.role = ROLE_HOST});
    assert_true(takes_hint(&next));
}

#define CASE(name) cmocka_unit_test_teardown(name, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_member_gets_a_beat_twice_a_second_and_is_asked_for_its_map_once),
        CASE(a_silent_connection_is_made_anew_and_the_return_of_its_host_is_counted),
        CASE(a_round_greets_some_in_turn_and_those_that_are_silent_or_lack_the_number),
        CASE(a_host_is_outvoted_while_most_connections_show_another_map),
        CASE(a_host_that_joins_finds_the_members_of_the_configuration_before),
        CASE(only_a_later_configuration_of_an_own_shard_is_news),
        CASE(a_hint_without_a_key_counts_only_if_the_cluster_is_confirmed_as_open),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
