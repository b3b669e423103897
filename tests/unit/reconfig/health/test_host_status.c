/* The decoding of a host's status, in the shapes of all releases. */
#include "reconfig/health/host_status.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

/* The figures in which the releases differ. */
static const char OF_0_0_1[] = "{\"version\":\"0.0.1\",\"uptime_s\":9,\"sync\":\"batch\","
                               "\"store\":{\"register_count\":4,\"used_bytes\":30,\"file_bytes\":50,\"quota_bytes\":0,"
                               "\"disk_free_bytes\":900,\"is_full\":false},\"heard_ms\":{}}";
static const char OF_0_1_0[] = "{\"version\":\"0.1.0\",\"can_decide\":true,\"history_max\":64,"
                               "\"fence\":{\"state\":\"none\",\"why\":\"\"},"
                               "\"store\":{\"disk_free_bytes\":900,\"free_bytes\":7,\"limited_by\":\"quota\"},"
                               "\"scrub\":{\"is_running\":true,\"age_s\":null,\"every_s\":0},"
                               "\"repair\":{\"shards\":{},\"keys\":[]},\"security\":{\"state\":\"off\"},"
                               "\"transfers\":{}}";
static const char OF_0_2_0[] = "{\"version\":\"0.2.0\",\"can_decide\":true,\"can_compact\":true,\"history_max\":64,"
                               "\"is_ready\":false,\"restored_shards\":[3],\"kept_shards\":[1,\"*\"],"
                               "\"fence\":{\"state\":\"damaged\",\"why\":\"a \\\"page\\\"\",\"can_mend\":true},"
                               "\"store\":{\"index_bytes\":5,\"pool_tombstones\":{\"0\":2,\"16\":40}},"
                               "\"writer\":{\"commit_us\":[1,\"x\",3]},\"repair\":{\"shards\":{}},"
                               "\"expiry\":{\"garbage\":{\"16\":{\"bytes\":8,\"uploads\":2,\"is_held\":true}}},"
                               "\"security\":{\"state\":\"closed\"},"
                               "\"transfers\":{\"11/c2\":\"moving\",\"1/c2\":\"stuck\",\"1/c21\":\"paused\"}}";

static void release_0_0_1_has_no_capabilities(void **state)
{
    (void)state;
    const struct host_status status = host_status_decode(OF_0_0_1);
    assert_false(status.can_decide || status.can_compact || status.can_rescue || status.can_scrub);
    assert_false(status.keeps_history || status.shares_fragments || status.shows_every_move);
    assert_false(status.is_waiting || status.is_fenced || status.is_unready || status.skips_sync);
    assert_int_equal(status.register_count.value, 4);
    assert_false(status.tombstone_count.is_known);
    assert_int_equal(status.space_limit, SPACE_LIMIT_UNKNOWN);
    assert_int_equal(status.security.state, SECURITY_OLDER);
    assert_null(status.transfers.text);
}

static void release_0_1_0_decides_and_scrubs_but_does_not_rescue(void **state)
{
    (void)state;
    char why[64];
    const struct host_status status = host_status_decode(OF_0_1_0);
    assert_true(status.can_decide && status.can_scrub && status.keeps_history);
    assert_false(status.can_compact || status.can_rescue || status.shares_fragments || status.shows_every_move);
    assert_false(status.is_fenced || status_copy_text(&status.fence_why, why, sizeof why));
    assert_true(status.scrub.is_running && status.scrub.is_off);
    assert_false(status.scrub.age_s.is_known);
    assert_int_equal(status.space_limit, SPACE_LIMIT_QUOTA);
    assert_int_equal(status.security.state, SECURITY_OFF);
    assert_non_null(status.transfers.text);
}

static void release_0_2_0_has_all_capabilities(void **state)
{
    (void)state;
    char why[64];
    const struct host_status status = host_status_decode(OF_0_2_0);
    assert_true(status.can_decide && status.can_compact && status.can_rescue && status.can_scrub);
    assert_true(status.keeps_history && status.shares_fragments && status.shows_every_move);
    assert_true(status.is_unready && status.is_fenced && status.can_mend);
    assert_false(status.is_old_copy || status.has_index);
    assert_true(status_copy_text(&status.fence_why, why, sizeof why));
    assert_string_equal(why, "a \"page\"");
    assert_int_equal(status.security.state, SECURITY_CLOSED);
}

static void a_later_release_can_rescue_and_may_have_a_new_cause_for_a_fence(void **state)
{
    (void)state;
    const struct host_status status = host_status_decode("{\"version\":\"0.10.0\",\"fence\":{\"state\":\"novel\"}}");
    assert_true(status.can_rescue && status.is_fenced);
}

static uint64_t free_bytes_of(const char *store)
{
    char text[256];
    snprintf(text, sizeof text, "{\"store\":{\"used_bytes\":30,\"file_bytes\":50,%s}}", store);
    const struct status_number free_bytes = host_status_decode(text).free_bytes;
    return free_bytes.is_known ? free_bytes.value : UINT64_MAX;
}

static void the_free_space_of_release_0_0_1_is_estimated(void **state)
{
    (void)state;
    assert_int_equal(free_bytes_of("\"disk_free_bytes\":900,\"free_bytes\":7"), 7);
    assert_int_equal(free_bytes_of("\"disk_free_bytes\":900,\"quota_bytes\":0"), 920);
    assert_int_equal(free_bytes_of("\"disk_free_bytes\":900,\"quota_bytes\":100"), 70);
    assert_int_equal(free_bytes_of("\"disk_free_bytes\":900,\"quota_bytes\":10"), 0);
    assert_int_equal(free_bytes_of("\"disk_free_bytes\":900,\"is_full\":true"), 0);
    assert_int_equal(free_bytes_of("\"disk_free_bytes\":\"much\""), UINT64_MAX);
}

static void numbers_are_found_in_a_status_and_nonsense_is_not(void **state)
{
    (void)state;
    const struct host_status status =
        host_status_decode("{\"store\":{\"used_bytes\":123,\"disk_free_bytes\":-1,\"bytes\":1},\"entry_count\":2,"
                           "\"sync\":\"none\",\"transfers\":7,\"repair\":5,\"uptime_s\":6,\"heard_ms\":{\"s1");
    assert_int_equal(status.used_bytes.value, 123);
    assert_int_equal(status.uptime_s.value, 6);
    assert_true(status.skips_sync);
    assert_false(status.disk_free_bytes.is_known || status.entry_count.is_known || status.fragment_bytes.is_known);
    assert_false(status.transfers.text || status.heard.text || status.can_scrub);
    assert_false(host_status_decode(NULL).used_bytes.is_known);
    assert_int_equal(host_status_decode(NULL).security.state, SECURITY_UNKNOWN);
}

static enum reported_transfer transfer_into(uint32_t shard, uint32_t index)
{
    const struct host_status status = host_status_decode(OF_0_2_0);
    return status_transfer_into(&status, &(struct config){.shard = shard, .index = index});
}

static void the_lists_are_read_by_shard_and_by_pool(void **state)
{
    (void)state;
    const struct host_status status = host_status_decode(OF_0_2_0);
    assert_int_equal(transfer_into(11, 2), REPORTED_MOVING);
    assert_int_equal(transfer_into(1, 2), REPORTED_STUCK);
    assert_int_equal(transfer_into(1, 21), REPORTED_PAUSED);
    assert_int_equal(transfer_into(2, 1), REPORTED_IDLE);
    assert_true(status_lists_shard(&status.restored_shards, 3) && status_lists_shard(&status.kept_shards, 99));
    assert_false(status_lists_shard(&status.restored_shards, 1));
    assert_int_equal(status_tombstones_in(&status, 16), 40);
    assert_int_equal(status_tombstones_in(&status, 1), 0);
    assert_int_equal((uint64_t)status_tombstones_in_pools(&status), 42);
    const struct reported_garbage garbage = status_garbage_in(&status, 16);
    assert_true(garbage.is_known && garbage.is_held && garbage.bytes == 8 && garbage.upload_count == 2);
    assert_false(status_garbage_in(&status, 0).is_known);
    uint64_t counts[LATENCY_BUCKET_COUNT];
    status_copy_latencies(&status.commit_latencies, counts);
    assert_true(counts[0] == 1 && counts[1] == 0 && counts[2] == 3 && counts[3] == 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(release_0_0_1_has_no_capabilities),
        cmocka_unit_test(release_0_1_0_decides_and_scrubs_but_does_not_rescue),
        cmocka_unit_test(release_0_2_0_has_all_capabilities),
        cmocka_unit_test(a_later_release_can_rescue_and_may_have_a_new_cause_for_a_fence),
        cmocka_unit_test(the_free_space_of_release_0_0_1_is_estimated),
        cmocka_unit_test(numbers_are_found_in_a_status_and_nonsense_is_not),
        cmocka_unit_test(the_lists_are_read_by_shard_and_by_pool),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
