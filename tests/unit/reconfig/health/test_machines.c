/* The tolerance in machines, against the judgement of each set of machines that could fail. */
#include "reconfig/health/machines.h"

#include "reported.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { MACHINE_COUNT = 4 };

static struct reported reported;

static void put_on(unsigned member, const char *machine)
{
    for (unsigned i = 0; i < REPORTED_SHARD_COUNT; i++)
        snprintf(reported.shards[i].current.members[member].address, ADDRESS_BYTES_MAX, "tcp://%s:%u", machine,
                 7600 + member);
    memcpy(reported.hosts[member].address, reported.shards[0].current.members[member].address, ADDRESS_BYTES_MAX);
}

static struct machine_health judge(void)
{
    struct machine_health all = {.spare_count = MEMBER_COUNT_MAX};
    for (const struct shard *shard = reported.shards; shard < reported.shards + REPORTED_SHARD_COUNT; shard++) {
        const struct shard_health health = shard_health(shard, reported.hosts, reported.view.host_count, NULL, 0);
        machine_health_add(&all, NULL, shard, &health);
    }
    return all;
}

/* One less than the fewest machines whose loss stops the shard. */
static int try_all_losses(const unsigned *machine_of)
{
    int least = MACHINE_COUNT;
    for (unsigned lost = 0; lost < 1 << MACHINE_COUNT; lost++) {
        struct host_id ids[REPORTED_HOST_COUNT_MAX];
        unsigned count = 0;
        for (unsigned i = 0; i < reported.view.host_count; i++)
            if (lost >> machine_of[i] & 1)
                ids[count++] = reported.hosts[i].id;
        if (shard_health(reported.shards, reported.hosts, reported.view.host_count, ids, count).health ==
                HEALTH_STOPPED &&
            __builtin_popcount(lost) < least)
            least = __builtin_popcount(lost);
    }
    return least - 1;
}

static void the_tolerance_is_exact_for_each_layout_with_up_to_three_hosts_down(void **)
{
    static const char *const codes[] = {"repl:3", "repl:5", "rs:5,3", "ec:3+2", "ec:4+2"};
    static const char *const names[MACHINE_COUNT] = {"a", "b.example", "10.0.0.1", "[fd00::1]"};
    for (unsigned code = 0; code < sizeof codes / sizeof codes[0]; code++) {
        reported_init(&reported, codes[code]);
        const unsigned n = reported.view.host_count;
        for (unsigned variant = 0; variant < 4u << 2 * n; variant++) {
            unsigned machine_of[REPORTED_HOST_COUNT_MAX] = {0};
            for (unsigned i = 0; i < n; i++) {
                machine_of[i] = variant >> 2 * (i + 1) & 3;
                put_on(i, names[machine_of[i]]);
                reported.hosts[i].is_up = i >= (variant & 3);
            }
            assert_int_equal(judge().spare_count, try_all_losses(machine_of));
        }
    }
}

static void a_machine_is_the_name_in_an_address_unless_that_is_of_loopback(void **)
{
    static const struct {
        const char *first;
        const char *second;
        const char *fatal;
    } cases[] = {{"db1", "DB1.", "db1"},         {"[fd00::1]", "[FD00::1]", "fd00::1"}, {"db1", "db10", ""},
                 {"127.0.0.1", "127.0.0.1", ""}, {"localhost", "localhost", ""},        {"[::1]", "[::1]", ""}};
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        reported_init(&reported, "repl:3");
        put_on(0, "other");
        put_on(1, cases[i].first);
        put_on(2, cases[i].second);
        const struct machine_health health = judge();
        assert_string_equal(health.fatal, cases[i].fatal);
        assert_int_equal(health.spare_count, cases[i].fatal[0] ? 0 : 1);
    }
}

static void a_pending_configuration_counts_too(void **)
{
    reported_init(&reported, "repl:3");
    struct shard *shard = &reported.shards[1];
    shard->has_pending = true;
    shard->pending = shard->current;
    strcpy(shard->pending.members[0].address, "tcp://a:1");
    strcpy(shard->pending.members[1].address, "tcp://a:2");
    assert_string_equal(judge().fatal, "a");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_tolerance_is_exact_for_each_layout_with_up_to_three_hosts_down),
        cmocka_unit_test(a_machine_is_the_name_in_an_address_unless_that_is_of_loopback),
        cmocka_unit_test(a_pending_configuration_counts_too),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
