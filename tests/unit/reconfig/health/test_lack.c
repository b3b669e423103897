/* How lacking fragments and fenced hosts count for a shard's health, and for stopping hosts. */
#include "reconfig/health/lack.h"

#include "reconfig/health/findings.h"
#include "tests/unit/reconfig/health/reported.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const char DAMAGED[] = "\"0\":{\"damaged\":1}";
static const char MISSING[] = "\"0\":{\"missing\":1,\"missing_s\":60}";
static const char BAD_RECORD[] = "\"0\":{\"bad_records\":1}";
static const char LOST[] = "\"0\":{\"lost\":1}";
static const char FULL[] = "\"store\":{\"free_bytes\":0}";
static const char FENCED[] = "\"fence\":{\"state\":\"went_back\",\"why\":\"old\\u001b\"}";

static struct reported cluster;

static void set_each(uint32_t which, const char *shards, const char *more)
{
    for (unsigned i = 0; i < cluster.view.host_count; i++)
        if (which >> i & 1)
            reported_set(&cluster, i, shards, "", more);
}

static struct shard_health judge(unsigned shard)
{
    return shard_health(&cluster.shards[shard], cluster.hosts, cluster.view.host_count, NULL, 0);
}

static enum shortage stop(uint32_t which)
{
    struct host_id ids[REPORTED_HOST_COUNT_MAX];
    unsigned count = 0;
    for (unsigned i = 0; i < cluster.view.host_count; i++)
        if (which >> i & 1)
            ids[count++] = cluster.hosts[i].id;
    return shard_shortage(&cluster.shards[0], cluster.hosts, cluster.view.host_count, ids, count);
}

static enum health health_with(const char *code, uint32_t which, const char *shards)
{
    reported_init(&cluster, code);
    set_each(which, shards, "");
    return judge(0).health;
}

static void a_missing_fragment_counts_after_a_minute_and_all_else_at_once(void **)
{
    assert_int_equal(health_with("repl:5", 1, "\"0\":{\"missing\":9,\"missing_s\":59}"), HEALTH_GOOD);
    cluster.hosts[0].facts.has_repaired = true;
    assert_int_equal(judge(0).health, HEALTH_DEGRADED);
    assert_int_equal(health_with("repl:5", 1, "\"0\":{\"missing\":9,\"missing_s\":60}"), HEALTH_DEGRADED);
    assert_int_equal(health_with("repl:5", 1, "\"0\":{\"is_catching_up\":true}"), HEALTH_DEGRADED);
    assert_int_equal(health_with("repl:5", 1, DAMAGED), HEALTH_DEGRADED);
    assert_int_equal(health_with("repl:5", 1, BAD_RECORD), HEALTH_DEGRADED);
    assert_int_equal(health_with("repl:5", 1, LOST), HEALTH_STOPPED);
    assert_int_equal(judge(1).health, HEALTH_GOOD);
}

static void shards_that_a_host_does_not_list_have_what_it_sums_up(void **)
{
    assert_int_equal(health_with("repl:5", 1, "\"*\":{\"lost\":2},\"0\":{\"damaged\":1}"), HEALTH_DEGRADED);
    assert_int_equal(judge(1).health, HEALTH_STOPPED);
    assert_int_equal(health_with("repl:5", 1, "\"\":{\"lost\":1},\"4294967295\":{\"lost\":1},\"0\":7"), HEALTH_GOOD);
}

/* Whether a value that `lacking` lack can be read from `up`. */
static bool can_read(struct code code, uint32_t up, uint32_t lacking)
{
    return code_is_quorum(code, QUORUM_WRITE, (struct voters){up}) &&
           voters_count((struct voters){code_holders(code).bits & up & ~lacking}) >= code.k;
}

static void with_every_code_lacking_members_count_as_if_they_lacked_the_same_value(void **)
{
    for (unsigned c = 0; code_sample(c); c++) {
        reported_init(&cluster, code_sample(c));
        const struct code code = cluster.shards[0].current.code;
        const uint32_t all = voters_all(code.n).bits;
        for (uint32_t lacking = 1; lacking <= all; lacking++) {
            set_each(~lacking, "", "");
            set_each(lacking, MISSING, "");
            bool survives = true;
            for (unsigned i = 0; i < code.n; i++) {
                const uint32_t others = all & ~(1u << i);
                const bool has_fragment = code_holders(code).bits & ~lacking & ~others;
                survives &= can_read(code, others, lacking);
                assert_int_equal(stop(~others) == SHORTAGE_NONE, can_read(code, others, has_fragment ? lacking : 0));
            }
            assert_int_equal(judge(0).health, survives ? HEALTH_DEGRADED : HEALTH_AT_RISK);
        }
    }
}

/* The write may have reached only a quorum, and the other members need not have noticed that. */
static void with_every_code_a_member_with_damage_counts_like_one_that_is_down(void **)
{
    for (unsigned c = 0; code_sample(c); c++) {
        health_with(code_sample(c), 1, DAMAGED);
        const struct code code = cluster.shards[0].current.code;
        const int spare_count = code_spare_count(code, voters_minus(voters_all(code.n), voters_only(0)));
        assert_int_equal(judge(0).read_spare_count, spare_count < 0 ? 0 : spare_count);
    }
    assert_int_equal(health_with("rs:5,3", 1, DAMAGED), HEALTH_AT_RISK);
    assert_int_equal(stop(0x02), SHORTAGE_FRAGMENTS);
    assert_int_equal(stop(0x01), SHORTAGE_NONE);
}

static void a_member_that_has_not_counted_its_damage_may_have_some(void **)
{
    assert_int_equal(health_with("rs:5,3", 1, "\"0\":{\"is_catching_up\":true,\"unchecked_from\":0}"), HEALTH_AT_RISK);
    assert_int_equal(health_with("rs:5,3", 1, "\"0\":{\"is_catching_up\":true}"), HEALTH_DEGRADED);
    assert_int_equal(health_with("rs:5,3", 1, "\"0\":{\"unchecked_from\":9}"), HEALTH_GOOD); /* a lost proposal */
}

static void hollow_handoffs_count_once_against_the_member_that_they_stand_for(void **)
{
    static const char HOLLOW[] = "\"0\":{\"hollow\":7,\"hollow_positions\":1}";
    assert_int_equal(health_with("ec:3+2", 0x0E, HOLLOW), HEALTH_DEGRADED);
    assert_int_equal(judge(0).read_spare_count, 1);
    assert_int_equal(judge(0).current.lacking.bits, 1);
    cluster.hosts[0].is_up = false;
    assert_int_equal(judge(0).read_spare_count, 1);
    assert_int_equal(health_with("ec:2+1", 0x02, HOLLOW), HEALTH_AT_RISK);
    assert_int_equal(stop(0x04), SHORTAGE_FRAGMENTS);
    assert_int_equal(stop(0x02), SHORTAGE_NONE);
    assert_int_equal(stop(0x01), SHORTAGE_NONE);
}

static void a_member_with_corrupt_records_counts_against_the_quorum_but_never_stops_it(void **)
{
    assert_int_equal(health_with("rs:5,3", 0x01, BAD_RECORD), HEALTH_AT_RISK);
    assert_int_equal(stop(0x02), SHORTAGE_RECORDS);
    assert_int_equal(stop(0x01), SHORTAGE_NONE);
    assert_int_equal(health_with("rs:5,3", 0x1F, BAD_RECORD), HEALTH_AT_RISK);
    assert_int_equal(health_with("ldr:3,5", 0x01, BAD_RECORD), HEALTH_AT_RISK);
}

static void values_that_are_lost_already_keep_no_host_from_stopping(void **)
{
    assert_int_equal(health_with("rs:5,3", 0x0F, LOST), HEALTH_STOPPED);
    assert_int_equal(judge(0).read_spare_count, 0);
    assert_int_equal(stop(0x01), SHORTAGE_NONE);
    assert_int_equal(stop(0x10), SHORTAGE_NONE);
    assert_int_equal(stop(0x11), SHORTAGE_MEMBERS);
}

static void a_full_host_may_stop_while_a_quorum_remains(void **)
{
    reported_init(&cluster, "rs:5,3");
    set_each(0x03, "", FULL);
    assert_int_equal(judge(0).health, HEALTH_STOPPED);
    assert_int_equal(stop(0x01), SHORTAGE_NONE);
    assert_int_equal(stop(0x04), SHORTAGE_ROOM);
    assert_int_equal(stop(0x03), SHORTAGE_MEMBERS);
    set_each(0x0C, DAMAGED, "");
    assert_int_equal(stop(0x01), SHORTAGE_FRAGMENTS);
}

static void a_fenced_or_waiting_host_counts_as_lost_and_only_a_fenced_one_may_always_stop(void **state)
{
    (void)state;
    reported_init(&cluster, "rs:5,3");
    set_each(0x01, "", "\"fence\":{\"state\":\"none\"}");
    assert_int_equal(judge(0).health, HEALTH_GOOD);
    set_each(0x01, LOST, FENCED);
    assert_int_equal(judge(0).health, HEALTH_AT_RISK);
    set_each(0x02, "", "\"fence\":{\"state\":\"waiting\"}");
    assert_int_equal(judge(0).health, HEALTH_STOPPED);
    assert_int_equal(stop(0x01), SHORTAGE_NONE);
    assert_int_equal(stop(0x02), SHORTAGE_MEMBERS);
    cluster.hosts[0].is_up = false;
    assert_int_equal(stop(0x01), SHORTAGE_MEMBERS);
}

static void a_host_may_not_stop_if_different_problems_together_have_used_up_the_tolerance(void **)
{
    reported_init(&cluster, "repl:5");
    snprintf(cluster.hosts[0].address, sizeof cluster.hosts[0].address, "tcp://127.0.0.1:7601");
    assert_int_equal(stop(1 << 4), SHORTAGE_NONE);
    assert_int_equal(stop(1 << 3 | 1 << 4), SHORTAGE_ADDRESSES);
    assert_int_equal(stop(1 << 0 | 1 << 4), SHORTAGE_NONE);

    set_each(1 << 1, "\"0\":{\"damaged\":1}", "");
    assert_int_equal(judge(0).read_spare_count, 0);
    assert_int_equal(stop(1 << 4), SHORTAGE_MIXED);
    assert_int_equal(stop(1 << 1), SHORTAGE_NONE);

    reported_init(&cluster, "repl:5");
    set_each(1 << 0, "\"0\":{\"bad_records\":1}", "");
    set_each(1 << 1, "", FULL);
    assert_int_equal(judge(0).write_spare_count, 0);
    assert_int_equal(stop(1 << 4), SHORTAGE_MIXED);
    assert_int_equal(stop(1 << 1), SHORTAGE_NONE);
}

static void a_host_without_its_files_counts_as_lost_and_may_never_stop(void **state)
{
    (void)state;
    static const char FILELESS[] = "\"has_lost_files\":true";
    reported_init(&cluster, "repl:5");
    set_each(1 << 0, "", FILELESS);
    assert_int_equal(judge(0).health, HEALTH_DEGRADED);
    assert_int_equal(judge(0).read_spare_count, 1);
    assert_int_equal(judge(0).spare_count, 2);
    assert_int_equal(stop(1 << 0), SHORTAGE_FILES);
    assert_int_equal(stop(1 << 4), SHORTAGE_NONE);
    assert_int_equal(stop(1 << 3 | 1 << 4), SHORTAGE_MIXED);
    cluster.hosts[0].facts.is_stalled = true;
    assert_int_equal(stop(1 << 0), SHORTAGE_FILES);

    set_each(1 << 0, "", "\"has_lost_files\":true,\"has_lost_data\":true"); /* it still lacks another shard */
    assert_int_equal(judge(0).read_spare_count, 1);
    assert_int_equal(stop(1 << 0), SHORTAGE_FILES);

    set_each(0x1F, "", FILELESS);
    assert_int_equal(judge(0).health, HEALTH_AT_RISK);
    set_each(1 << 0, "", "\"has_lost_files\":true,\"has_lost_data\":true,\"fence\":{\"state\":\"went_back\"}");
    assert_int_equal(stop(1 << 0), SHORTAGE_NONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_missing_fragment_counts_after_a_minute_and_all_else_at_once),
        cmocka_unit_test(shards_that_a_host_does_not_list_have_what_it_sums_up),
        cmocka_unit_test(with_every_code_lacking_members_count_as_if_they_lacked_the_same_value),
        cmocka_unit_test(with_every_code_a_member_with_damage_counts_like_one_that_is_down),
        cmocka_unit_test(a_member_that_has_not_counted_its_damage_may_have_some),
        cmocka_unit_test(hollow_handoffs_count_once_against_the_member_that_they_stand_for),
        cmocka_unit_test(a_member_with_corrupt_records_counts_against_the_quorum_but_never_stops_it),
        cmocka_unit_test(values_that_are_lost_already_keep_no_host_from_stopping),
        cmocka_unit_test(a_full_host_may_stop_while_a_quorum_remains),
        cmocka_unit_test(a_fenced_or_waiting_host_counts_as_lost_and_only_a_fenced_one_may_always_stop),
        cmocka_unit_test(a_host_may_not_stop_if_different_problems_together_have_used_up_the_tolerance),
        cmocka_unit_test(a_host_without_its_files_counts_as_lost_and_may_never_stop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
