/* The decoding of a host's status. */
#include "reconfig/health/host_status.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const char SERVING[] = "{\"fence\":{\"state\":\"none\",\"why\":\"\"},"
                              "\"store\":{\"disk_free_bytes\":900,\"free_bytes\":7,\"limited_by\":\"quota\"},"
                              "\"scrub\":{\"is_running\":true,\"age_s\":null,\"every_s\":0},"
                              "\"repair\":{\"shards\":{},\"keys\":[]},\"security\":{\"state\":\"off\"},"
                              "\"transfers\":{}}";
static const char DAMAGED[] = "{\"is_ready\":false,\"restored_shards\":[3],\"kept_shards\":[1,\"*\"],"
                              "\"fence\":{\"state\":\"damaged\",\"why\":\"a \\\"page\\\"\",\"can_mend\":true},"
                              "\"store\":{\"index_bytes\":5,\"pool_tombstones\":{\"0\":2,\"16\":40}},"
                              "\"writer\":{\"commit_us\":[1,\"x\",3]},\"repair\":{\"shards\":{}},"
                              "\"expiry\":{\"garbage\":{\"16\":{\"bytes\":8,\"uploads\":2,\"is_held\":true}}},"
                              "\"security\":{\"state\":\"closed\"},"
                              "\"transfers\":{\"11/c2\":\"moving\",\"1/c2\":\"stuck\",\"1/c21\":\"paused\"}}";

static void a_missing_figure_is_unknown_and_no_sign_of_a_release(void **)
{
    const struct host_status status = host_status_decode("{\"store\":{\"register_count\":4,\"disk_free_bytes\":900}}");
    assert_false(status.is_waiting || status.is_fenced || status.is_unready || status.skips_sync);
    assert_int_equal(status.register_count.value, 4);
    assert_false(status.tombstone_count.is_known || status.free_bytes.is_known);
    assert_int_equal(status.space_limit, SPACE_LIMIT_UNKNOWN);
    assert_int_equal(status.security.state, SECURITY_UNKNOWN);
    assert_null(status.transfers.text);
}

static void a_serving_host_shows_its_scrub_and_what_limits_its_space(void **)
{
    char why[64];
    const struct host_status status = host_status_decode(SERVING);
    assert_false(status.is_fenced || status_copy_text(&status.fence_why, why, sizeof why));
    assert_true(status.scrub.is_running && status.scrub.is_off);
    assert_false(status.scrub.age_s.is_known);
    assert_int_equal(status.space_limit, SPACE_LIMIT_QUOTA);
    assert_int_equal(status.security.state, SECURITY_OFF);
    assert_non_null(status.transfers.text);
}

static void a_damaged_host_shows_why_it_is_fenced(void **)
{
    char why[64];
    const struct host_status status = host_status_decode(DAMAGED);
    assert_true(status.is_unready && status.is_fenced && status.can_mend);
    assert_false(status.is_old_copy || status.has_index);
    assert_true(status_copy_text(&status.fence_why, why, sizeof why));
    assert_string_equal(why, "a \"page\"");
    assert_int_equal(status.security.state, SECURITY_CLOSED);
}

static void a_later_release_may_have_a_new_cause_for_a_fence(void **state)
{
    (void)state;
    const struct host_status status = host_status_decode("{\"version\":\"0.10.0\",\"fence\":{\"state\":\"novel\"}}");
    assert_true(status.is_fenced);
}

static void numbers_are_found_in_a_status_and_nonsense_is_not(void **)
{
    const struct host_status status =
        host_status_decode("{\"store\":{\"used_bytes\":123,\"disk_free_bytes\":-1,\"bytes\":1},\"entry_count\":2,"
                           "\"sync\":\"none\",\"transfers\":7,\"repair\":5,\"uptime_s\":6,\"heard_ms\":{\"s1");
    assert_int_equal(status.used_bytes.value, 123);
    assert_int_equal(status.uptime_s.value, 6);
    assert_true(status.skips_sync);
    assert_false(status.disk_free_bytes.is_known || status.entry_count.is_known || status.fragment_bytes.is_known);
    assert_false(status.transfers.text || status.heard.text || status.repair.shards.text);
    assert_false(host_status_decode(NULL).used_bytes.is_known);
    assert_int_equal(host_status_decode(NULL).security.state, SECURITY_UNKNOWN);
}

static enum reported_transfer transfer_into(uint32_t shard, uint32_t index)
{
    const struct host_status status = host_status_decode(DAMAGED);
    return status_transfer_into(&status, &(struct config){.shard = shard, .index = index});
}

static void the_lists_are_read_by_shard_and_by_pool(void **)
{
    const struct host_status status = host_status_decode(DAMAGED);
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
        cmocka_unit_test(a_missing_figure_is_unknown_and_no_sign_of_a_release),
        cmocka_unit_test(a_serving_host_shows_its_scrub_and_what_limits_its_space),
        cmocka_unit_test(a_damaged_host_shows_why_it_is_fenced),
        cmocka_unit_test(a_later_release_may_have_a_new_cause_for_a_fence),
        cmocka_unit_test(numbers_are_found_in_a_status_and_nonsense_is_not),
        cmocka_unit_test(the_lists_are_read_by_shard_and_by_pool),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
