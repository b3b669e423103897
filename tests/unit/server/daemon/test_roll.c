/* The roll: whose replies make a host's allow-list recent. */
#include "server/daemon/roll.h"
#include "tests/unit/server/daemon/scratch.h"

static struct host_id id_of(char letter)
{
    return (struct host_id){{letter}};
}

static const char *address_of(char letter, char address[ADDRESS_BYTES_MAX + 1])
{
    snprintf(address, ADDRESS_BYTES_MAX + 1, "tcp://%c:1", letter);
    return address;
}

/** Each letter is a member. */
static void add(struct roll *roll, const char *members)
{
    struct config config = {.member_count = (uint8_t)strlen(members)};
    for (unsigned i = 0; members[i]; i++) {
        config.members[i].id = id_of(members[i]);
        address_of(members[i], config.members[i].address);
    }
    roll_add_config(roll, &config);
}

static void call(struct roll *roll, const char *first, const char *second)
{
    roll_begin(roll);
    add(roll, first);
    if (second)
        add(roll, second);
    roll_end(roll);
}

static unsigned index_of(const struct roll *roll, char letter)
{
    char address[ADDRESS_BYTES_MAX + 1];
    for (unsigned i = 0; i < roll->contact_count; i++)
        if (strcmp(roll->contacts[i].address, address_of(letter, address)) == 0)
            return i;
    return DEALER_COUNT_MAX;
}

static void hear(struct roll *roll, char letter, uint64_t asked_ns)
{
    assert_true(
        roll_hear(roll, index_of(roll, letter), &(struct hearing){.host = id_of(letter), .asked_ns = asked_ns}));
}

static int create_for_a(void **state)
{
    struct roll *roll = *state = calloc(1, sizeof *roll);
    if (roll)
        roll->self = id_of('a');
    return roll ? 0 : -1;
}

static int destroy(void **state)
{
    free(*state);
    return 0;
}

static void a_sole_member_needs_nobody(void **state)
{
    call(*state, "a", NULL);
    assert_int_equal(roll_compared_ns(*state, true), UINT64_MAX);
}

static void the_list_is_as_recent_as_the_oldest_reply_of_the_latest_majority(void **state)
{
    call(*state, "bcade", NULL);
    hear(*state, 'b', 30);
    assert_int_equal(roll_compared_ns(*state, true), 0);
    hear(*state, 'e', 10);
    assert_int_equal(roll_compared_ns(*state, true), 10);
    hear(*state, 'c', 20);
    assert_int_equal(roll_compared_ns(*state, true), 20);
    hear(*state, 'd', 40);
    assert_int_equal(roll_compared_ns(*state, true), 30);
}

static void half_of_the_members_are_no_majority(void **state)
{
    call(*state, "abcd", NULL);
    hear(*state, 'b', 10);
    assert_int_equal(roll_compared_ns(*state, true), 0);
    hear(*state, 'c', 10);
    assert_int_equal(roll_compared_ns(*state, true), 10);
}

static void one_own_configuration_is_enough_and_a_foreign_one_is_not(void **state)
{
    call(*state, "abc", "def");
    hear(*state, 'd', 10);
    hear(*state, 'e', 10);
    assert_int_equal(roll_compared_ns(*state, true), 0);
    call(*state, "abc", "aef");
    assert_int_equal(roll_compared_ns(*state, true), 10);
}

static void a_former_member_leaves_the_roll_and_counts_no_more(void **state)
{
    call(*state, "abc", NULL);
    hear(*state, 'b', 10);
    call(*state, "acd", NULL);
    assert_int_equal(index_of(*state, 'b'), DEALER_COUNT_MAX);
    assert_int_equal(roll_compared_ns(*state, true), 0);
    call(*state, "ace", NULL); /* e takes the place of b */
    assert_int_equal(roll_compared_ns(*state, true), 0);
}

static void another_host_at_the_address_of_a_member_does_not_count(void **state)
{
    call(*state, "abc", NULL);
    assert_false(roll_hear(*state, index_of(*state, 'b'), &(struct hearing){.host = id_of('c'), .asked_ns = 10}));
    assert_int_equal(roll_compared_ns(*state, true), 0);
}

static void a_host_without_a_key_counts_until_the_cluster_is_closed(void **state)
{
    call(*state, "abc", NULL);
    assert_true(roll_hear(*state, index_of(*state, 'b'), &(struct hearing){id_of('b'), true, 10}));
    assert_int_equal(roll_compared_ns(*state, false), 10);
    assert_int_equal(roll_compared_ns(*state, true), 0);
}

static void a_member_of_nothing_needs_any_host_except_itself(void **state)
{
    struct roll *roll = *state;
    roll_begin(roll);
    add(roll, "bcd");
    roll_add_host(roll, &(struct host_id){{0}}, "tcp://b:1");
    roll_add_host(roll, &(struct host_id){{0}}, "tcp://x:1");
    roll_add_host(roll, &roll->self, "tcp://a:1");
    roll_end(roll);
    assert_false(roll_is_member(roll));
    assert_int_equal(roll->contact_count, 4);
    assert_false(roll_hear(roll, index_of(roll, 'x'), &(struct hearing){.host = id_of('a'), .asked_ns = 10}));
    assert_int_equal(roll_compared_ns(roll, true), 0);
    assert_true(roll_hear(roll, index_of(roll, 'x'), &(struct hearing){.host = id_of('y'), .asked_ns = 10}));
    assert_int_equal(roll_compared_ns(roll, true), 10);
}

static void only_a_later_configuration_of_an_own_shard_is_news(void **state)
{
    call(*state, "abc", NULL);
    assert_true(roll_is_behind(*state, &(struct config){.shard = 0, .index = 1}));
    assert_false(roll_is_behind(*state, &(struct config){.shard = 0, .index = 0}));
    assert_false(roll_is_behind(*state, &(struct config){.shard = 1, .index = 1}));
}

static void members_that_do_not_fit_the_roll_count_as_silent(void **state)
{
    struct roll *roll = *state;
    char address[32];
    roll_begin(roll);
    for (unsigned i = 0; i < DEALER_COUNT_MAX - 1; i++) {
        snprintf(address, sizeof address, "tcp://h%u:1", i);
        roll_add_host(roll, &(struct host_id){{0}}, address);
    }
    add(roll, "abcde");
    roll_end(roll);
    hear(roll, 'b', 10);
    assert_int_equal(roll_compared_ns(roll, true), 0);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, create_for_a, destroy)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_sole_member_needs_nobody),
        CASE(the_list_is_as_recent_as_the_oldest_reply_of_the_latest_majority),
        CASE(half_of_the_members_are_no_majority),
        CASE(one_own_configuration_is_enough_and_a_foreign_one_is_not),
        CASE(a_former_member_leaves_the_roll_and_counts_no_more),
        CASE(another_host_at_the_address_of_a_member_does_not_count),
        CASE(a_host_without_a_key_counts_until_the_cluster_is_closed),
        CASE(a_member_of_nothing_needs_any_host_except_itself),
        CASE(only_a_later_configuration_of_an_own_shard_is_news),
        CASE(members_that_do_not_fit_the_roll_count_as_silent),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
