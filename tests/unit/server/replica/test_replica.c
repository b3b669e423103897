/*
 * A host's half of the protocol over a store in memory.
 */
#include "tests/unit/fixture/requests.h"

#include "core/base/check.h"
#include "core/register/key_page.h"
#include "server/store/store_memory.h"
#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

/* ---------------------------------------------------------------- answers */

static void a_host_of_no_configuration_knows_nothing_but_itself(void **)
{
    struct test_host host;
    open_host(&host, TWO_POOLS, 9);
    assert_int_equal(write_one(&host, put_to(0, "k", tag_of(1), 10)), REPLY_UNKNOWN_CONFIG);
    struct request request = request_to(MESSAGE_HINT, 0, "");
    read_one(&host, request);
    assert_int_equal(reply.status, REPLY_UNKNOWN_CONFIG);
    assert_int_equal(reply.next.status, LINK_NONE);
    request.kind = MESSAGE_HELLO;
    read_one(&host, request);
    assert_string_equal(reply.hello.host.text, "s9");
    assert_int_equal(test_host_counters(&host).memberships, 0);
    test_host_close(&host);
}

static void a_foreign_configuration_is_unknown_and_nothing_is_stored(void **)
{
    struct test_host host;
    open_host(&host, TWO_POOLS, 2); /* "s2": shards 0 and 1, not 2 */
    struct request foreign[4];
    foreign[0] = put_to(2, "copy", tag_of(1), 10);
    foreign[1] = put_to(0, "k", tag_of(1), 10);
    foreign[1].shard = 1;
    foreign[2] = put_to(0, "k", tag_of(1), 10);
    foreign[2].shard = 99;
    foreign[3] = put_to(0, "k", tag_of(1), 10);
    foreign[3].config.bytes[5] ^= 1;
    for (unsigned i = 0; i < 4; i++) {
        assert_int_equal(write_one(&host, foreign[i]), REPLY_UNKNOWN_CONFIG);
        assert_int_equal(reply.op, 5);
        assert_int_equal(reply.phase, 6);
        assert_int_equal(reply.kind, MESSAGE_PUT_DATA);
        foreign[i].kind = MESSAGE_GET_TAG;
        foreign[i].payload = (struct slice){0};
        read_one(&host, foreign[i]);
        assert_int_equal(reply.status, REPLY_UNKNOWN_CONFIG);
        foreign[i].kind = MESSAGE_CONFIRM;
        foreign[i].confirm.tag = tag_of(1);
        write_one(&host, foreign[i]);
    }
    assert_int_equal(write_one(&host, put_to(1, "k", tag_of(1), 10)), REPLY_OK);
    assert_int_equal(test_host_stats(&host).register_count, 1);
    test_host_close(&host);
}

static void a_greeting_says_who_it_is_and_what_the_cluster_is(void **)
{
    struct test_host host;
    open_host(&host, TWO_POOLS, 4);
    struct request request = {.kind = MESSAGE_HELLO, .op = 9};
    read_one(&host, request);
    assert_int_equal(reply.status, REPLY_OK);
    assert_int_equal(reply.op, 9);
    assert_string_equal(reply.hello.host.text, "s4");
    assert_int_equal(reply.hello.incarnation, 104);
    assert_int_equal(reply.hello.version_min, PROTOCOL_VERSION);
    assert_int_equal(reply.payload.bytes, 0);
    request.hello.wants_cluster = true;
    read_one(&host, request);
    static struct cluster decoded;
    assert_int_equal(cluster_decode(reply.payload, &decoded), AREG_OK);
    assert_true(config_id_equal(decoded.digest, cluster.digest));
    test_host_close(&host);
}

static void what_does_not_belong_is_invalid(void **)
{
    struct test_host host;
    open_host(&host, TWO_POOLS, 1);
    struct request request = put_to(0, "k", tag_of(1), 10);
    read_one(&host, request);
    assert_int_equal(reply.status, REPLY_INVALID);
    request = request_to(MESSAGE_GET_TAG, 0, "k");
    assert_int_equal(write_one(&host, request), REPLY_INVALID);
    request = request_to(MESSAGE_STATUS, 0, "");
    read_one(&host, request);
    assert_int_equal(reply.status, REPLY_INVALID);
    request = put_to(0, "k", tag_of(1), 10);
    request.put_data.entry.fragment_checksum ^= 1;
    assert_int_equal(write_one(&host, request), REPLY_INVALID);
    assert_int_equal(test_host_counters(&host).invalid, 1);
    assert_int_equal(list(&host, 0, "k")->entry_count, 0);
    test_host_close(&host);
}

static void shards_and_pools_are_kept_apart(void **)
{
    struct test_host host;
    open_host(&host, TWO_POOLS, 1);
    for (uint32_t shard = 0; shard < 3; shard++)
        assert_int_equal(write_one(&host, put_to(shard, "k", tag_of(10 + shard), 10)), REPLY_OK);
    for (uint32_t shard = 0; shard < 3; shard++) {
        const struct data_reply *data = list(&host, shard, "k");
        assert_int_equal(data->entry_count, 1);
        assert_true(tag_equal(data->entries[0].tag, tag_of(10 + shard)));
    }
    test_host_close(&host);
}

static void damage_is_counted_when_it_is_met(void **)
{
    struct test_host host;
    open_host(&host, TWO_POOLS, 1);
    write_one(&host, put_to(0, "k", tag_of(1), 1000));
    assert_int_equal(store_memory_rot(host.store, 1, slice_borrow("k", 1), tag_of(1), 5), AREG_OK);
    struct request request = request_to(MESSAGE_GET_DATA, 0, "k");
    request.get_data.want = WANT_NEWEST;
    read_one(&host, request);
    assert_false(reply.data.has_fragment);
    assert_int_equal(reply.data.entries[0].flags, ENTRY_DAMAGED);
    assert_int_equal(test_host_counters(&host).damaged, 1);
    test_host_close(&host);
}

static void a_full_host_refuses_larger_values_and_takes_deletes_and_confirmations(void **)
{
    struct test_host host;
    open_host(&host, TWO_POOLS, 1);
    for (uint64_t z = 1; z <= 3; z++)
        write_one(&host, put_to(0, "k", tag_of(z), 1000));
    struct request get_tag = request_to(MESSAGE_GET_TAG, 0, "k");
    read_one(&host, get_tag);
    assert_false(reply.tag.is_full);
    store_set_quota(host.store, 1, 0);
    read_one(&host, request_to(MESSAGE_GET_TAG, 0, "new"));
    assert_true(reply.tag.is_full);
    assert_int_equal(test_host_counters(&host).full, 0); /* it might be a delete */
    get_tag.get_tag.fragment_bytes = (uint32_t)put_to(0, "k", tag_of(4), 1000).payload.bytes;
    read_one(&host, get_tag);
    assert_false(reply.tag.is_full);
    get_tag.get_tag.fragment_bytes++;
    read_one(&host, get_tag);
    assert_true(reply.tag.is_full);
    assert_true(tag_equal(reply.tag.newest, tag_of(3)));
    assert_int_equal(test_host_counters(&host).full, 1);
    assert_int_equal(write_one(&host, put_to(0, "k", tag_of(4), 2000)), REPLY_FULL);
    assert_int_equal(test_host_counters(&host).full, 2);
    assert_int_equal(write_one(&host, put_to(0, "k", tag_of(3), 1000)), REPLY_OK); /* it has that one */
    struct request del = put_to(0, "k", tag_of(5), 0);
    del.put_data.entry.flags = ENTRY_TOMBSTONE;
    assert_int_equal(write_one(&host, del), REPLY_OK);
    write_one(&host, confirm_to(0, "k", tag_of(5)));
    test_host_pass(&host, 2 * GRACE_NS);
    assert_int_equal(list(&host, 0, "k")->entry_count, 1);
    assert_int_equal(reply.data.entries[0].flags, ENTRY_TOMBSTONE);
    test_host_close(&host);
}

/* ---------------------------------------------------------------- key listings */

/* The keys of a page, as bits; checks their order. */
static uint64_t keys_of(const struct slice *payload)
{
    struct bytes_reader reader = bytes_reader_on(payload->at, payload->bytes);
    struct listed_key listed;
    uint64_t bits = 0;
    enum areg_error error;
    while ((error = key_page_get(&reader, &listed)) == AREG_OK) {
        const unsigned index = (unsigned)((listed.key.at[0] - 'a') * 8 + (listed.key.at[1] - 'a'));
        assert_true(index < 64 && (bits >> index) == 0);
        bits |= UINT64_C(1) << index;
        assert_int_equal(listed.is_tombstone, index % 5 == 0);
        assert_int_equal(listed.tag.z, index + 2);
    }
    assert_int_equal(error, AREG_ENOTFOUND);
    return bits;
}

static void pages_hold_the_keys_after_a_place_in_order(void **)
{
    struct test_host host;
    struct random_source random = test_random();
    uint64_t there = 0;
    open_host(&host, TWO_POOLS, 1);
    for (unsigned index = 0; index < 64; index++) {
        if (random_below(&random, 3) == 0)
            continue;
        const char key[3] = {(char)('a' + index / 8), (char)('a' + index % 8), 0};
        there |= UINT64_C(1) << index;
        write_one(&host, put_to(1, key, tag_of(1), 10)); /* only the newest entry is listed */
        struct request put = put_to(1, key, tag_of(index + 2), index % 5 ? 10 : 0);
        put.put_data.entry.flags = index % 5 ? 0 : ENTRY_TOMBSTONE;
        assert_int_equal(write_one(&host, put), REPLY_OK);
    }
    for (unsigned prefix = 0; prefix <= 8; prefix++) {
        for (unsigned after = 0; after <= 64; after++) {
            const char prefix_text[2] = {(char)('a' + prefix - 1), 0};
            const char after_text[3] = {(char)('a' + (after - 1) / 8), (char)('a' + (after - 1) % 8), 0};
            uint64_t expected = there;
            if (prefix)
                expected &= UINT64_C(0xff) << (8 * (prefix - 1));
            expected = after == 64 ? 0 : expected & (UINT64_MAX << after);
            const uint32_t key_count_max = 1 + (uint32_t)random_below(&random, 12);
            uint64_t first = 0;
            for (uint32_t i = 0; i < key_count_max && (expected & ~first); i++)
                first |= (expected & ~first) & -(expected & ~first);
            struct request request = request_to(MESSAGE_LIST_KEYS, 1, "");
            request.list_keys = (struct list_keys){.prefix = slice_borrow(prefix_text, prefix ? 1 : 0),
                                                   .after = slice_borrow(after_text, after ? 2 : 0),
                                                   .key_count_max = key_count_max};
            read_one(&host, request);
            assert_int_equal(reply.status, REPLY_OK);
            assert_int_equal(keys_of(&reply.payload), first);
            assert_int_equal(reply.keys.has_more, first != expected);
        }
    }
    test_host_close(&host);
}

static void a_page_ends_at_its_limit_of_bytes(void **)
{
    struct test_host host;
    char key[AREG_KEY_BYTES_MAX + 1];
    open_host(&host, TWO_POOLS, 1);
    for (unsigned i = 0; i < 400; i++) {
        memset(key, 'x', sizeof key);
        snprintf(key, sizeof key, "%04u", i);
        key[4] = 'x';
        key[AREG_KEY_BYTES_MAX] = 0;
        write_one(&host, put_to(0, key, tag_of(1), 1));
    }
    unsigned found = 0;
    bool has_more = true;
    struct slice after = {0};
    while (has_more) {
        struct request request = request_to(MESSAGE_LIST_KEYS, 0, "");
        request.list_keys = (struct list_keys){.after = after, .key_count_max = KEY_PAGE_COUNT_MAX};
        read_one(&host, request);
        assert_true(reply.payload.bytes <= KEY_PAGE_BYTES_MAX);
        struct bytes_reader reader = bytes_reader_on(reply.payload.at, reply.payload.bytes);
        struct listed_key listed;
        while (key_page_get(&reader, &listed) == AREG_OK)
            found++;
        slice_unref(&after);
        after = slice_copy(listed.key);
        has_more = reply.keys.has_more;
    }
    slice_unref(&after);
    assert_int_equal(found, 400);
    test_host_close(&host);
}

/* ---------------------------------------------------------------- transactions that do not come off */

struct dump {
    size_t bytes;
    uint8_t at[1 << 20];
};

static void dump_tag(struct dump *dump, struct tag tag)
{
    memcpy(dump->at + dump->bytes, &tag, sizeof tag);
    dump->bytes += sizeof tag;
}

static bool dump_one(struct slice key, const struct stored_register *found, void *arg)
{
    struct dump *dump = arg;
    CHECK(dump->bytes + 2048 + found->entry_count * 32 < sizeof dump->at);
    memcpy(dump->at + dump->bytes, key.at, key.bytes);
    dump->bytes += key.bytes;
    dump_tag(dump, found->trimmed);
    dump_tag(dump, found->confirmed);
    for (uint32_t i = 0; i < found->entry_count; i++)
        dump_tag(dump, found->entries[i].entry.tag);
    return true;
}

static void dump_store(struct store *store, struct dump *dump)
{
    struct store_txn *txn;
    dump->bytes = 0;
    CHECK(store_begin(store, STORE_READ, &txn) == AREG_OK);
    for (uint32_t slot = 1; slot <= 3; slot++)
        CHECK(store_register_scan(txn, slot, (struct slice){0}, (struct slice){0}, dump_one, dump) == AREG_OK);
    store_abort(txn);
}

static unsigned random_batch(struct random_source *random, struct request *requests, char keys[][4])
{
    const unsigned count = 1 + (unsigned)random_below(random, 8);
    for (unsigned i = 0; i < count; i++) {
        snprintf(keys[i], 4, "k%u", (unsigned)random_below(random, 4));
        const uint32_t shard = (uint32_t)random_below(random, 3);
        const struct tag tag = {1 + random_below(random, 40), 1 + random_below(random, 2)};
        /* What is confirmed is remembered whatever becomes of the transaction, so it must come first to make no
         * difference. (One buffer serves all values: they are empty.) */
        requests[i] = i < count / 3 ? confirm_to(shard, keys[i], tag) : put_to(shard, keys[i], tag, 0);
    }
    return count;
}

static void what_was_aborted_and_repeated_is_as_if_done_once(void **)
{
    struct random_source random = test_random();
    for (unsigned run = 0; run < 20; run++) {
        struct test_host once, often;
        static struct dump a, b;
        open_host(&once, TWO_POOLS, 1);
        open_host(&often, TWO_POOLS, 1);
        for (unsigned turn = 0; turn < 200; turn++) {
            struct request requests[8];
            char keys[8][4];
            const unsigned count = random_batch(&random, requests, keys);
            write_all(&once, requests, count, true);
            for (unsigned i = (unsigned)random_below(&random, 3); i > 0; i--)
                write_all(&often, requests, count, false);
            write_all(&often, requests, count, true);
            once.now_ns = often.now_ns = once.now_ns + random_below(&random, 40 * MS);
            if (replica_wake_ns(once.replica) <= once.now_ns) {
                test_host_tick(&once, true);
                if (random_below(&random, 2))
                    test_host_tick(&often, false);
                test_host_tick(&often, true);
            }
            dump_store(once.store, &a);
            dump_store(often.store, &b);
            assert_int_equal(a.bytes, b.bytes);
            assert_memory_equal(a.at, b.at, a.bytes);
        }
        const struct replica_counters x = test_host_counters(&once);
        const struct replica_counters y = test_host_counters(&often);
        assert_memory_equal(&x, &y, sizeof x);
        test_host_close(&once);
        test_host_close(&often);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_host_of_no_configuration_knows_nothing_but_itself),
        cmocka_unit_test(a_foreign_configuration_is_unknown_and_nothing_is_stored),
        cmocka_unit_test(a_greeting_says_who_it_is_and_what_the_cluster_is),
        cmocka_unit_test(what_does_not_belong_is_invalid),
        cmocka_unit_test(shards_and_pools_are_kept_apart),
        cmocka_unit_test(damage_is_counted_when_it_is_met),
        cmocka_unit_test(a_full_host_refuses_larger_values_and_takes_deletes_and_confirmations),
        cmocka_unit_test(pages_hold_the_keys_after_a_place_in_order),
        cmocka_unit_test(a_page_ends_at_its_limit_of_bytes),
        cmocka_unit_test(what_was_aborted_and_repeated_is_as_if_done_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
