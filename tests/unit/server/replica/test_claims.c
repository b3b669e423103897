/* What a member of a decided configuration promises, refuses and lists. */
#include "core/base/time_units.h"
#include "core/register/key_page.h"
#include "tests/unit/fixture/requests.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { DECIDED_SHARD = 0, PLAIN_SHARD = 2 };

static struct test_host host;

static int open_decided(void **)
{
    open_host(&host, TWO_POOLS_FIRST_DECIDED, 1);
    return 0;
}

static int open_ec(void **)
{
    open_host(&host, TWO_POOLS_FIRST_DECIDED_EC, 1);
    return 0;
}

static int close_decided(void **)
{
    test_host_close(&host);
    return 0;
}

static enum reply_status claim(uint32_t shard, uint64_t z, struct tag newest_max, uint32_t needed_bytes)
{
    struct request request = request_to(MESSAGE_CLAIM, shard, "k");
    request.claim = (struct claim){.ballot = tag_of(z), .newest_max = newest_max, .needed_bytes = needed_bytes};
    return write_one(&host, request);
}

static enum reply_status put_over(uint32_t shard, uint64_t z, uint64_t version_z, struct tag dead_min)
{
    struct lineage lineage;
    struct request request = put_to(shard, "k", tag_of(z), 100);
    lineage_init_child(&lineage, (struct slice){0}, tag_of(version_z));
    request.put_data.entry.lineage = lineage_slice(&lineage);
    request.put_data.dead_min = dead_min;
    return write_one(&host, request);
}

static enum reply_status put(uint32_t shard, uint64_t z, uint64_t version_z)
{
    return put_over(shard, z, version_z, TAG_ZERO);
}

static uint64_t promised_z(void)
{
    return list(&host, DECIDED_SHARD, "k")->promised.z;
}

static void claims_and_puts_below_the_promise_change_nothing(void **)
{
    assert_int_equal(claim(DECIDED_SHARD, 5, TAG_ABOVE_ALL, 0), REPLY_OK);
    assert_int_equal(claim(DECIDED_SHARD, 4, TAG_ABOVE_ALL, 0), REPLY_OK);
    assert_int_equal(reply.data.promised.z, 5);
    assert_int_equal(put(DECIDED_SHARD, 4, 4), REPLY_OVERTAKEN);
    assert_int_equal(list(&host, DECIDED_SHARD, "k")->entry_count, 0);
    assert_int_equal(put(DECIDED_SHARD, 5, 5), REPLY_OK);
    assert_int_equal(put(DECIDED_SHARD, 9, 9), REPLY_OK); /* other members have granted its claim */
    assert_int_equal(put(DECIDED_SHARD, 8, 8), REPLY_OVERTAKEN);
    assert_int_equal(promised_z(), 9);
}

static void a_writer_that_has_missed_a_put_gets_no_promise(void **)
{
    assert_int_equal(put(DECIDED_SHARD, 5, 5), REPLY_OK);
    assert_int_equal(claim(DECIDED_SHARD, 9, tag_of(4), 0), REPLY_OK);
    assert_int_equal(promised_z(), 5);
    assert_int_equal(claim(DECIDED_SHARD, 9, tag_of(5), 0), REPLY_OK);
    assert_int_equal(promised_z(), 9);
}

static void puts_that_never_complete_do_not_push_out_the_value(void **)
{
    assert_int_equal(put(DECIDED_SHARD, 1, 1), REPLY_OK);
    for (uint64_t z = 2; z < 2 * ENTRY_COUNT_MAX; z++)
        assert_int_equal(put_over(DECIDED_SHARD, z, z, tag_of(2)), REPLY_OK);
    const struct data_reply *data = list(&host, DECIDED_SHARD, "k");
    assert_int_equal(data->entry_count, 2);
    assert_true(tag_equal(data->entries[0].tag, tag_of(1)) && tag_is_zero(data->trimmed));
}

static void a_full_host_grants_only_claims_that_need_no_room(void **)
{
    store_set_quota(host.store, 1, 0);
    assert_int_equal(claim(DECIDED_SHARD, 5, TAG_ABOVE_ALL, 100), REPLY_FULL);
    assert_int_equal(promised_z(), 0);
    assert_int_equal(claim(DECIDED_SHARD, 5, TAG_ABOVE_ALL, 0), REPLY_OK);
    assert_int_equal(promised_z(), 5);
    struct request request = request_to(MESSAGE_CLAIM, DECIDED_SHARD, "k");
    request.claim = (struct claim){.ballot = tag_of(6), .needed_bytes = 100};
    request.may_exceed_quota = true;
    assert_int_equal(write_one(&host, request), REPLY_OK);
    assert_int_equal(promised_z(), 6);
    assert_int_equal(test_host_counters(&host).full, 1);
    assert_int_equal(test_host_counters(&host).invalid, 0);
}

static void a_host_offers_direct_puts_soon_after_it_has_room_and_not_before(void **)
{
    for (unsigned i = 0; i < 4; i++) {
        const bool has_room = i % 2;
        store_set_quota(host.store, has_room ? 0 : 1, 0);
        host.now_ns += 10 * MS;
        list(&host, DECIDED_SHARD, "k");
        assert_int_equal(reply.offers_direct, has_room);
    }
    list(&host, PLAIN_SHARD, "k");
    assert_false(reply.offers_direct);
}

static void a_direct_put_of_an_empty_value_or_in_a_plain_pool_is_invalid(void **)
{
    for (unsigned i = 0; i < 3; i++) {
        struct lineage lineage;
        struct request request = put_to(i == 0 ? PLAIN_SHARD : DECIDED_SHARD, "k", tag_of(5), i == 1 ? 0 : 100);
        lineage_init_child(&lineage, (struct slice){0}, tag_of(5));
        request.kind = MESSAGE_DIRECT_PUT;
        request.put_data.entry.value_bytes *= i == 0 ? 1 : 2; /* k of the pool */
        request.put_data.entry.lineage = i == 0 ? (struct slice){0} : lineage_slice(&lineage);
        assert_int_equal(write_one(&host, request), i < 2 ? REPLY_INVALID : REPLY_OK);
    }
}

static void requests_for_the_other_kind_of_pool_are_invalid(void **)
{
    assert_int_equal(claim(PLAIN_SHARD, 5, TAG_ABOVE_ALL, 0), REPLY_INVALID);
    assert_int_equal(test_host_counters(&host).invalid, 1);
    assert_int_equal(put(PLAIN_SHARD, 5, 5), REPLY_INVALID);
    assert_int_equal(write_one(&host, put_to(DECIDED_SHARD, "k", tag_of(5), 100)), REPLY_INVALID);
    assert_int_equal(write_one(&host, request_to(MESSAGE_ADOPT, DECIDED_SHARD, "k")), REPLY_INVALID);
}

static void a_listing_shows_the_version_of_a_value_that_was_put_again(void **)
{
    struct listed_key listed;
    struct request request = request_to(MESSAGE_LIST_KEYS, DECIDED_SHARD, "");
    request.list_keys.key_count_max = 10;
    assert_int_equal(put(DECIDED_SHARD, 9, 5), REPLY_OK);
    read_one(&host, request);
    struct bytes_reader page = bytes_reader_on(reply.payload.at, reply.payload.bytes);
    assert_int_equal(key_page_get(&page, &listed), AREG_OK);
    assert_true(tag_equal(listed.tag, tag_of(5)) && tag_equal(listed.stored_tag, tag_of(9)));
}

#define DECIDED(test) cmocka_unit_test_setup_teardown(test, open_decided, close_decided)

static void attributes_are_refused_if_unknown_or_outside_a_transactional_pool(void **)
{
    struct lineage lineage;
    struct request request = put_to(DECIDED_SHARD, "k", tag_of(1), 100);
    lineage_init_child(&lineage, (struct slice){0}, tag_of(1));
    uint8_t *const type = lineage.at + lineage.bytes;
    lineage_add_attributes(&lineage, &(struct attributes){.ttl_ms = 1});
    request.put_data.entry.lineage = lineage_slice(&lineage);
    assert_int_equal(write_one(&host, request), REPLY_INVALID);
    *type = UINT8_MAX;
    assert_int_equal(write_one(&host, request), REPLY_UNSUPPORTED);
    assert_int_equal(list(&host, DECIDED_SHARD, "k")->entry_count, 0);
}

static void a_value_with_a_zero_visible_tag_is_not_listed_as_corrupt(void **)
{
    struct lineage lineage;
    struct listed_key listed;
    open_host(&host, TWO_POOLS_FIRST_TRANSACTIONAL, 1);
    struct request request = put_to(DECIDED_SHARD, "k", tag_of(5), 100);
    lineage_init_child(&lineage, (struct slice){0}, tag_of(5));
    lineage_add_attributes(&lineage, &(struct attributes){.has_visible_tag = true});
    request.put_data.entry.lineage = lineage_slice(&lineage);
    assert_int_equal(write_one(&host, request), REPLY_OK);
    request = request_to(MESSAGE_LIST_KEYS, DECIDED_SHARD, "");
    request.list_keys.key_count_max = 10;
    read_one(&host, request);
    struct bytes_reader page = bytes_reader_on(reply.payload.at, reply.payload.bytes);
    assert_int_equal(key_page_get(&page, &listed), AREG_OK);
    assert_true(tag_equal(listed.tag, tag_of(5)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        DECIDED(claims_and_puts_below_the_promise_change_nothing),
        DECIDED(a_writer_that_has_missed_a_put_gets_no_promise),
        DECIDED(puts_that_never_complete_do_not_push_out_the_value),
        DECIDED(a_full_host_grants_only_claims_that_need_no_room),
        cmocka_unit_test_setup_teardown(a_host_offers_direct_puts_soon_after_it_has_room_and_not_before, open_ec,
                                        close_decided),
        cmocka_unit_test_setup_teardown(a_direct_put_of_an_empty_value_or_in_a_plain_pool_is_invalid, open_ec,
                                        close_decided),
        DECIDED(requests_for_the_other_kind_of_pool_are_invalid),
        DECIDED(a_listing_shows_the_version_of_a_value_that_was_put_again),
        DECIDED(attributes_are_refused_if_unknown_or_outside_a_transactional_pool),
        cmocka_unit_test_teardown(a_value_with_a_zero_visible_tag_is_not_listed_as_corrupt, close_decided),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
