/* Whose replies make a host's allow-list recent. The simulator has the exchange under faults. */
#include "server/replica/allow_sync.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

/* The host is "a". */
static struct contacts contacts;
static struct allow_sync sync;

static struct host_id id_of(char letter)
{
    return (struct host_id){{letter}};
}

static const char *address_of(char letter, char address[ADDRESS_BYTES_MAX + 1])
{
    snprintf(address, ADDRESS_BYTES_MAX + 1, "tcp://%c:1", letter);
    return address;
}

/** The next shard. Each letter is a member. */
static void add(const char *members)
{
    struct config config = {.member_count = (uint8_t)strlen(members)};
    for (unsigned i = 0; members[i]; i++) {
        config.members[i].id = id_of(members[i]);
        address_of(members[i], config.members[i].address);
    }
    contacts_add_config(&contacts, &config, shard_table_take(&contacts.final, contacts.final.count));
}

static void call(const char *first, const char *second)
{
    shard_table_fini(&contacts.final);
    contacts_begin(&contacts);
    add(first);
    if (second)
        add(second);
    contacts_end(&contacts);
}

static struct contact *contact_of(char letter)
{
    char address[ADDRESS_BYTES_MAX + 1];
    FOR_EACH_CONTACT (contact, &contacts)
        if (strcmp(contact->address, address_of(letter, address)) == 0)
            return contact;
    return NULL;
}

/** Ask a contact, and hold the reply that the host `sender` gives with this list, or with none. */
static void exchange(char letter, char sender, enum role role, uint64_t asked_ns, const struct allow_list *list)
{
    static struct reply reply;
    const struct request hello = {.kind = MESSAGE_HELLO, .op = asked_ns};
    struct contact *contact = contact_of(letter);
    struct request request;
    contact->proof = (struct proof){id_of(sender), role, {{(uint8_t)sender}}};
    sync.round_ns = asked_ns;
    assert_int_equal(allow_sync_ask(&sync, asked_ns, contact, &hello, &request), role != ROLE_OPEN);
    reply = (struct reply){.kind = role == ROLE_OPEN ? MESSAGE_HELLO : MESSAGE_ALLOW, .op = asked_ns};
    reply.hello.host = id_of(sender);
    if (list)
        reply.payload = list->encoded;
    allow_sync_hear(&sync, asked_ns, contact, &reply);
}

/** Returns whether the reply counts. */
static bool hear_from(char letter, char sender, enum role role, uint64_t asked_ns)
{
    exchange(letter, sender, role, asked_ns, NULL);
    allow_sync_tick(&sync, sync.release_ns);
    return contact_of(letter)->allow.heard_ns == asked_ns;
}

static void hear(char letter, uint64_t asked_ns)
{
    assert_true(hear_from(letter, letter, ROLE_HOST, asked_ns));
}

/** A list with one record, of the key that this host has in exchange(). */
static struct allow_list *list_of(char letter, bool is_removed, struct allow_closing closing)
{
    const struct allow_record record = {
        .key = {{(uint8_t)letter}}, .name = {letter}, .grant.role = ROLE_HOST, .is_removed = is_removed, .version = 1};
    struct allow_list *list = NULL;
    assert_int_equal(allow_create(&list, &record, 1, closing), AREG_OK);
    return list;
}

static int create_for_a(void **)
{
    struct allow_list *list = list_of('a', false, (struct allow_closing){0});
    shard_table_fini(&contacts.final);
    memset(&contacts, 0, sizeof contacts);
    contacts.final.slot_bytes = sizeof(struct contact_group);
    contacts.self = id_of('a');
    allow_sync_init(&sync, &contacts, list, list);
    allow_unref(list);
    return 0;
}

static int destroy(void **)
{
    allow_sync_fini(&sync);
    return 0;
}

static void a_sole_member_needs_nobody(void **)
{
    call("a", NULL);
    assert_int_equal(allow_sync_compared_ns(&sync), UINT64_MAX);
}

static void the_list_is_as_recent_as_the_oldest_reply_of_the_latest_majority(void **)
{
    call("bcade", NULL);
    hear('b', 30);
    assert_int_equal(allow_sync_compared_ns(&sync), 0);
    hear('e', 10);
    assert_int_equal(allow_sync_compared_ns(&sync), 10);
    hear('c', 20);
    assert_int_equal(allow_sync_compared_ns(&sync), 20);
    hear('d', 40);
    assert_int_equal(allow_sync_compared_ns(&sync), 30);
}

static void half_of_the_members_are_no_majority(void **)
{
    call("abcd", NULL);
    hear('b', 10);
    assert_int_equal(allow_sync_compared_ns(&sync), 0);
    hear('c', 10);
    assert_int_equal(allow_sync_compared_ns(&sync), 10);
}

static void one_own_configuration_is_enough_and_a_foreign_one_is_not(void **)
{
    call("abc", "def");
    hear('d', 10);
    hear('e', 10);
    assert_int_equal(allow_sync_compared_ns(&sync), 0);
    call("abc", "aef");
    assert_int_equal(allow_sync_compared_ns(&sync), 10);
}

static void a_former_member_leaves_the_contacts_and_counts_no_more(void **)
{
    call("abc", NULL);
    hear('b', 10);
    call("acd", NULL);
    assert_null(contact_of('b'));
    assert_int_equal(allow_sync_compared_ns(&sync), 0);
    call("ace", NULL); /* e takes the place of b */
    assert_int_equal(allow_sync_compared_ns(&sync), 0);
}

static void another_host_at_the_address_of_a_member_does_not_count(void **)
{
    call("abc", NULL);
    assert_false(hear_from('b', 'c', ROLE_HOST, 10));
    assert_int_equal(allow_sync_compared_ns(&sync), 0);
}

static void a_host_without_a_key_counts_until_the_cluster_is_closed(void **)
{
    call("abc", NULL);
    assert_true(hear_from('b', 'b', ROLE_OPEN, 10));
    assert_int_equal(allow_sync_compared_ns(&sync), 10);
    struct allow_list *closed = list_of('a', false, (struct allow_closing){.is_closed = true, .version = 1});
    assert_true(allow_sync_merge(&sync, closed, "the test"));
    allow_unref(closed);
    assert_int_equal(allow_sync_compared_ns(&sync), 0);
}

static void a_member_of_nothing_needs_any_host_except_itself(void **)
{
    contacts_begin(&contacts);
    add("bcd");
    contacts_add_host(&contacts, &(struct host_id){{0}}, "tcp://b:1");
    contacts_add_host(&contacts, &(struct host_id){{0}}, "tcp://x:1");
    contacts_add_host(&contacts, &contacts.self, "tcp://a:1");
    contacts_end(&contacts);
    assert_false(allow_sync_is_member(&sync));
    assert_int_equal(contacts.count, 4);
    assert_false(hear_from('x', 'a', ROLE_HOST, 10));
    assert_int_equal(allow_sync_compared_ns(&sync), 0);
    assert_true(hear_from('x', 'y', ROLE_HOST, 20));
    assert_int_equal(allow_sync_compared_ns(&sync), 20);
}

static void a_host_that_has_joined_through_a_key_is_not_confirmed_by_a_host_without_one(void **)
{
    call("bcd", NULL);
    sync.has_keyed_seed = true;
    assert_true(hear_from('b', 'b', ROLE_OPEN, 10));
    assert_false(sync.is_confirmed);
    hear('c', 20);
    assert_true(sync.is_confirmed);
}

static void a_host_that_joins_is_not_confirmed_by_one_that_has_stored_no_list_yet(void **)
{
    struct allow_list *empty = NULL;
    struct allow_list *closed = list_of('a', false, (struct allow_closing){.is_closed = true, .version = 1});
    assert_int_equal(allow_sync_load(&empty, NULL), AREG_OK);
    allow_sync_fini(&sync);
    allow_sync_init(&sync, &contacts, empty, empty);
    call("bcd", NULL);
    hear('b', 10);
    assert_false(sync.is_confirmed);
    exchange('b', 'b', ROLE_HOST, 20, closed);
    allow_sync_tick(&sync, sync.release_ns);
    assert_true(sync.is_confirmed && sync.list->closing.is_closed);
    allow_unref(empty);
    allow_unref(closed);
}

static void a_host_that_another_lists_as_removed_is_not_believed(void **)
{
    struct allow_list *forged = list_of('x', false, (struct allow_closing){0});
    struct allow_list *removal = list_of('b', true, (struct allow_closing){0});
    call("abc", NULL);
    exchange('b', 'b', ROLE_HOST, 10, forged);
    allow_sync_tick(&sync, 20);
    assert_false(sync.is_confirmed);
    exchange('c', 'c', ROLE_HOST, 30, removal);
    allow_sync_tick(&sync, 40);
    assert_true(sync.is_confirmed && allow_covers(sync.list, removal));
    assert_false(allow_covers(sync.list, forged));
    allow_unref(forged);
    allow_unref(removal);
}

static void a_slow_reply_counts_and_a_lost_one_is_asked_for_again(void **)
{
    static struct reply reply = {.kind = MESSAGE_ALLOW, .op = 1};
    const uint64_t late_ns = UINT64_C(2000000000);
    struct request request;
    call("ab", NULL);
    struct contact *b = contact_of('b');
    b->proof = (struct proof){.host = id_of('b'), .role = ROLE_HOST};
    assert_true(allow_sync_ask(&sync, 10, b, &(struct request){.op = 1}, &request));
    sync.round_ns = late_ns;
    assert_false(allow_sync_ask(&sync, late_ns, b, &(struct request){.op = 2}, &request));
    allow_sync_hear(&sync, late_ns, b, &reply);
    allow_sync_tick(&sync, late_ns);
    assert_int_equal(sync.compared_ns, 10);

    assert_true(allow_sync_ask(&sync, late_ns, b, &(struct request){.op = 3}, &request));
    reply = (struct reply){.kind = MESSAGE_HELLO, .op = 4};
    allow_sync_hear(&sync, late_ns, b, &reply);
    allow_sync_tick(&sync, late_ns);
    assert_int_equal(sync.compared_ns, 10);
    sync.round_ns++;
    assert_true(allow_sync_ask(&sync, sync.round_ns, b, &(struct request){.op = 5}, &request));
}

static void members_that_do_not_fit_the_contacts_count_as_silent(void **)
{
    char address[32];
    contacts_begin(&contacts);
    for (unsigned i = 0; i < DEALER_COUNT_MAX - 1; i++) {
        snprintf(address, sizeof address, "tcp://h%u:1", i);
        contacts_add_host(&contacts, &(struct host_id){{0}}, address);
    }
    add("abcde");
    contacts_end(&contacts);
    hear('b', 10);
    assert_int_equal(allow_sync_compared_ns(&sync), 0);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, create_for_a, destroy)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_sole_member_needs_nobody),
        CASE(the_list_is_as_recent_as_the_oldest_reply_of_the_latest_majority),
        CASE(half_of_the_members_are_no_majority),
        CASE(one_own_configuration_is_enough_and_a_foreign_one_is_not),
        CASE(a_former_member_leaves_the_contacts_and_counts_no_more),
        CASE(another_host_at_the_address_of_a_member_does_not_count),
        CASE(a_host_without_a_key_counts_until_the_cluster_is_closed),
        CASE(a_member_of_nothing_needs_any_host_except_itself),
        CASE(a_host_that_has_joined_through_a_key_is_not_confirmed_by_a_host_without_one),
        CASE(a_host_that_joins_is_not_confirmed_by_one_that_has_stored_no_list_yet),
        CASE(a_host_that_another_lists_as_removed_is_not_believed),
        CASE(a_slow_reply_counts_and_a_lost_one_is_asked_for_again),
        CASE(members_that_do_not_fit_the_contacts_count_as_silent),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
