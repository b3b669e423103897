/* A host's copy of the map: how it is stored and spread, and what becomes of the pools that it drops. */
#include "core/base/time_units.h"
#include "server/dap/config.h"
#include "server/replica/keep.h"
#include "server/replica/map_sync.h"
#include "tests/unit/fixture/requests.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static struct test_host host;
static struct described first; /* c0 of the only shard of pool 1 */

/* What a map says of pool 1. */
enum fate { NOT_YET, READY, DELETING, GONE };

static struct map *sealed(struct map *map, uint64_t serial)
{
    char why[CLUSTER_WHY_BYTES];
    map->serial = serial;
    assert_int_equal(map_seal(map, why), AREG_OK);
    return map;
}

static struct map *draft(enum fate fate)
{
    struct map *genesis_map = map_of_genesis(&cluster);
    struct map *map = map_copy(genesis_map);
    const struct map_pool pool = {
        .pool = {.name = "videos", .code = first.config.code, .shard_first = POOL_SHARD_SPAN, .shard_count = 1},
        .state = fate == READY ? POOL_READY : POOL_DELETING,
        .is_on_all = true};
    map_unref(genesis_map);
    map->next_pool_number = fate == NOT_YET ? 1 : 2;
    if (fate == READY || fate == DELETING)
        map_add_pool(map, &pool);
    return map;
}

/* Takes the map. */
static enum reply_status write_map(struct map *map, bool commits)
{
    const struct request request = map_sync_write_of(map->encoded);
    const enum reply_status status = write_all(&host, &request, 1, commits);
    map_unref(map);
    return status;
}

static void store_map(uint64_t serial, enum fate fate)
{
    assert_int_equal(write_map(sealed(draft(fate), serial), true), REPLY_OK);
}

static uint64_t copy_serial(void)
{
    assert_int_equal(read_one(&host, (struct request){.kind = MESSAGE_HELLO}), REPLY_OK);
    return reply.hello.copy_serial;
}

static void create(struct described *config, uint32_t shard)
{
    describe_first(config, shard, "rs:3,1", HOSTS);
    config->config.cluster = cluster.digest;
    describe(config);
    assert_int_equal(join(&host, config), REPLY_OK);
    assert_int_equal(finalize(&host, config), REPLY_OK);
}

static int start(void **)
{
    open_host(&host, ONE_POOL, 1);
    create(&first, POOL_SHARD_SPAN);
    assert_int_equal(write_one(&host, put_of(&first, "k", 1)), REPLY_OK);
    return 0;
}

static int stop(void **)
{
    test_host_close(&host);
    return 0;
}

static unsigned count_values(const char *prefix)
{
    char name[META_NAME_BYTES_MAX] = "";
    unsigned count = 0;
    struct store_txn *txn = test_host_begin(&host, STORE_READ);
    while (store_meta_next(txn, prefix, name) == AREG_OK)
        count++;
    store_abort(txn);
    return count;
}

/* Each snapshot that follows only the changed shards must equal one that is read anew. */
static void expect_snapshot(unsigned joined_count, unsigned final_count)
{
    struct config_snapshot *followed;
    struct config_snapshot *anew;
    struct store_txn *txn = test_host_begin(&host, STORE_READ);
    assert_int_equal(replica_snapshot(host.replica, txn, &followed), AREG_OK);
    const struct config_source source = {.txn = txn, .self = &host.options.host, .map = followed->map};
    assert_int_equal(config_snapshot_load(&anew, &source), AREG_OK);
    store_abort(txn);
    assert_int_equal(followed->map->serial, copy_serial());
    assert_true(followed->joined_count == joined_count && anew->joined_count == joined_count);
    assert_true(followed->final_count == final_count && anew->final_count == final_count);
    for (unsigned i = 0; i < joined_count; i++)
        assert_true(followed->joined[i].slot == anew->joined[i].slot &&
                    followed->joined[i].next == anew->joined[i].next);
    for (unsigned i = 0; i < final_count; i++)
        assert_true(config_id_equal(followed->final[i].id, anew->final[i].id));
    config_snapshot_unref(followed);
    config_snapshot_unref(anew);
}

/* ---------------------------------------------------------------- the copy */

static void a_host_keeps_the_latest_committed_map_of_its_cluster(void **)
{
    assert_int_equal(write_map(sealed(draft(READY), 9), false), REPLY_OK);
    assert_int_equal(copy_serial(), 0);
    store_map(3, READY);
    store_map(2, GONE);
    struct map *foreign = draft(GONE);
    foreign->cluster.bytes[0] ^= 1;
    assert_int_equal(write_map(sealed(foreign, 4), true), REPLY_INVALID);
    struct map *map = sealed(draft(READY), 4);
    struct request damaged = map_sync_write_of(map->encoded);
    damaged.write_map.digest[0] ^= 1;
    assert_int_equal(write_one(&host, damaged), REPLY_INVALID);
    map_unref(map);

    test_host_restart(&host);
    assert_int_equal(copy_serial(), 3);
    assert_int_equal(read_one(&host, (struct request){.kind = MESSAGE_READ_MAP, .map_serial = 3}), REPLY_OK);
    assert_int_equal(reply.payload.bytes, 0);
    assert_int_equal(read_one(&host, (struct request){.kind = MESSAGE_READ_MAP, .map_serial = 2}), REPLY_OK);
    assert_int_equal(map_decode(reply.payload, &map), AREG_OK);
    assert_int_equal(map->serial, 3);
    map_unref(map);
}

static void a_full_host_stores_the_map_and_its_register(void **)
{
    static struct described own;
    store_set_quota(host.store, 1, 0);
    create(&own, MAP_SHARD);
    assert_int_equal(write_one(&host, put_of(&first, "new", 1)), REPLY_FULL);
    assert_int_equal(read_one(&host, request_of(MESSAGE_GET_TAG, &own)), REPLY_OK);
    assert_false(reply.tag.is_full);
    assert_int_equal(write_one(&host, put_of(&own, MAP_KEY, 1)), REPLY_OK);
    store_map(1, READY);
}

/* ---------------------------------------------------------------- dropped pools */

static void a_map_from_before_a_pool_leaves_it_alone(void **)
{
    store_map(1, NOT_YET);
    test_host_pass(&host, 60 * SECOND);
    assert_int_equal(read_one(&host, request_of(MESSAGE_GET_TAG, &first)), REPLY_OK);
    assert_int_equal(reply.tag.newest.z, 1);
}

static void a_dropped_pool_is_refused_at_once_and_nothing_of_it_stays(void **)
{
    static struct described second;
    describe_next(&second, &first.config, "rs:3,1", HOSTS, 0);
    expect_snapshot(3, 3);
    assert_int_equal(join(&host, &second), REPLY_OK);
    assert_int_equal(finalize(&host, &second), REPLY_OK);
    assert_int_equal(write_one(&host, put_of(&second, "k", 1)), REPLY_OK);
    assert_int_equal(count_values("history."), 1);
    assert_int_equal(write_map(sealed(draft(DELETING), 5), false), REPLY_OK);
    assert_int_equal(read_one(&host, request_of(MESSAGE_GET_TAG, &second)), REPLY_OK);
    expect_snapshot(4, 3);

    struct map *map = sealed(draft(DELETING), 5);
    const struct request requests[] = {map_sync_write_of(map->encoded), put_of(&second, "k", 2)};
    assert_int_equal(write_all(&host, requests, 2, true), REPLY_DELETED);
    map_unref(map);
    expect_snapshot(4, 3);
    for (unsigned round = 0; round < 2; round++) {
        assert_int_equal(read_one(&host, request_of(MESSAGE_GET_DATA, &second)), REPLY_DELETED);
        assert_int_equal(read_one(&host, request_of(MESSAGE_HINT, &second)), REPLY_DELETED);
        assert_int_equal(join(&host, &first), REPLY_DELETED);
        assert_int_equal(finalize(&host, &second), REPLY_DELETED);
        test_host_tick(&host, false);
        test_host_pass(&host, 60 * SECOND);
        assert_int_equal(test_host_stats(&host).register_count, 0);
        assert_int_equal(test_host_counters(&host).memberships, 2);
        assert_int_equal(count_values("history."), 0);
        expect_snapshot(2, 2);
        store_map(6, GONE);
        test_host_restart(&host);
    }
}

static void a_dropped_configuration_is_never_served_again(void **)
{
    store_map(5, DELETING);
    test_host_pass(&host, SECOND);
    store_map(6, READY);
    test_host_restart(&host);
    assert_int_equal(read_one(&host, request_of(MESSAGE_GET_TAG, &first)), REPLY_UNKNOWN_CONFIG);
}

static void accept_data(void)
{
    unsigned revived_count;
    struct store_txn *txn = test_host_begin(&host, STORE_WRITE);
    assert_int_equal(keep_accept(txn, &revived_count), AREG_OK);
    assert_int_equal(store_commit(txn), AREG_OK);
    test_host_restart(&host);
}

static void expect_kept_after(struct map *map)
{
    assert_int_equal(write_map(sealed(map, 5), true), REPLY_OK);
    test_host_pass(&host, 60 * SECOND);
    assert_int_equal(read_one(&host, request_of(MESSAGE_GET_TAG, &first)), REPLY_DELETED);
    accept_data();
    assert_int_equal(read_one(&host, request_of(MESSAGE_GET_TAG, &first)), REPLY_OK);
    assert_int_equal(reply.tag.newest.z, 1);
    expect_snapshot(3, 3);
}

static void a_restored_host_keeps_a_pool_that_a_later_map_deletes(void **)
{
    store_map(3, READY);
    accept_data();
    expect_kept_after(draft(DELETING));
}

static void data_is_kept_if_a_map_only_lacks_its_pool(void **)
{
    expect_kept_after(draft(GONE));
}

static void data_is_kept_if_a_map_deletes_another_pool_under_its_number(void **)
{
    struct map *other = draft(DELETING);
    other->pools[1].pool.name[0] = 'x';
    store_map(3, READY);
    expect_kept_after(other);
}

/* Returns the configuration that has retired `first` without the host. */
static const struct described *miss_a_change(void)
{
    static struct described later;
    store_map(3, READY);
    test_host_restart(&host);
    describe_next(&later, &first.config, "rs:3,1", OTHERS, 0);
    assert_int_equal(finalize(&host, &later), REPLY_OK);
    return &later;
}

static uint64_t count_registers_later(void)
{
    test_host_pass(&host, 60 * SECOND);
    return test_host_stats(&host).register_count;
}

static void data_that_a_missed_change_has_retired_goes_with_its_pool(void **)
{
    miss_a_change();
    assert_int_equal(count_registers_later(), 1);
    store_map(5, DELETING);
    assert_int_equal(count_registers_later(), 0);
    assert_int_equal(count_values("earlier."), 0);
}

static void only_the_latest_configuration_releases_such_data(void **)
{
    static struct described latest;
    const struct described *later = miss_a_change();
    describe_next(&latest, &later->config, "rs:3,1", OTHERS, 0);
    assert_int_equal(finalize(&host, &latest), REPLY_OK);
    test_host_restart(&host);
    write_one(&host, request_of(MESSAGE_RELEASE, later));
    assert_int_equal(count_registers_later(), 1);
    write_one(&host, request_of(MESSAGE_RELEASE, &latest));
    assert_int_equal(count_registers_later(), 0);
}

static void an_accepted_copy_releases_nothing(void **)
{
    accept_data();
    write_one(&host, request_of(MESSAGE_RELEASE, miss_a_change()));
    assert_int_equal(count_registers_later(), 1);
}

static void an_empty_pool_that_was_given_up_goes(void **)
{
    static struct described abandoned;
    struct map *map = draft(READY);
    create(&abandoned, 2 * POOL_SHARD_SPAN);
    map->next_pool_number = 3;
    assert_int_equal(write_map(sealed(map, 5), true), REPLY_OK);
    test_host_pass(&host, 60 * SECOND);
    expect_snapshot(3, 3);
}

/* ---------------------------------------------------------------- spreading */

struct greeter {
    struct map_sync sync;
    struct map *map;
    uint64_t now_ns;
};

/* Returns what the next beat asks of a contact that has shown this copy; 0: nothing. */
static enum message_kind after_hello(struct greeter *greeter, struct contact *contact, uint64_t serial)
{
    const struct reply hello = {.kind = MESSAGE_HELLO, .hello = {.knows_maps = true, .copy_serial = serial}};
    struct request request = {0};
    assert_false(map_sync_hear(&greeter->sync, greeter->map, greeter->now_ns, contact, &hello, &request));
    return map_sync_ask(greeter->map, contact, &(struct request){0}, &request) ? request.kind : 0;
}

static void a_host_fetches_one_copy_and_sends_one_only_to_a_contact_that_stays_behind(void **)
{
    static struct contact contacts[4];
    struct greeter greeter = {.map = sealed(draft(READY), 3), .now_ns = SECOND};
    assert_int_equal(after_hello(&greeter, &contacts[0], 4), MESSAGE_READ_MAP);
    assert_int_equal(after_hello(&greeter, &contacts[1], 4), 0);
    assert_int_equal(after_hello(&greeter, &contacts[2], 2), 0);
    assert_int_equal(after_hello(&greeter, &contacts[3], 0), 0);
    greeter.now_ns += SECOND;
    assert_int_equal(after_hello(&greeter, &contacts[1], 4), MESSAGE_READ_MAP);
    assert_int_equal(after_hello(&greeter, &contacts[2], 3), 0);
    assert_int_equal(after_hello(&greeter, &contacts[3], 0), MESSAGE_WRITE_MAP);
    greeter.now_ns += SECOND;
    assert_int_equal(after_hello(&greeter, &contacts[3], 0), 0);
    map_unref(greeter.map);
}

static void the_copy_of_a_fenced_host_is_not_fetched(void **)
{
    static struct contact contact;
    struct map *map = sealed(draft(READY), 3);
    struct request request;
    const struct reply hello = {
        .kind = MESSAGE_HELLO, .fence = FENCE_WENT_BACK, .hello = {.knows_maps = true, .copy_serial = 4}};
    assert_false(map_sync_hear(&(struct map_sync){0}, map, SECOND, &contact, &hello, &request));
    assert_false(map_sync_ask(map, &contact, &(struct request){0}, &request));
    map_unref(map);
}

static void the_largest_map_gives_a_host_eight_contacts(void **)
{
    static struct contacts contacts = {.self = {"s1"}};
    struct map *map = draft(NOT_YET);
    /* NOLINTNEXTLINE(bugprone-too-small-loop-variable): the limit fits */
    for (; map->host_count < HOST_COUNT_MAX; map->host_count++) {
        struct map_host *added = &map->hosts[map->host_count];
        snprintf(added->id.text, sizeof added->id.text, "n%u", map->host_count);
        snprintf(added->address, sizeof added->address, "tcp://n%u:1", map->host_count);
    }
    map_sync_add_contacts(sealed(map, 1), &contacts);
    assert_int_equal(contacts.count, 8);
    map_unref(map);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_host_keeps_the_latest_committed_map_of_its_cluster),
        CASE(a_full_host_stores_the_map_and_its_register),
        CASE(a_map_from_before_a_pool_leaves_it_alone),
        CASE(a_dropped_pool_is_refused_at_once_and_nothing_of_it_stays),
        CASE(a_dropped_configuration_is_never_served_again),
        CASE(a_restored_host_keeps_a_pool_that_a_later_map_deletes),
        CASE(data_is_kept_if_a_map_only_lacks_its_pool),
        CASE(data_is_kept_if_a_map_deletes_another_pool_under_its_number),
        CASE(data_that_a_missed_change_has_retired_goes_with_its_pool),
        CASE(only_the_latest_configuration_releases_such_data),
        CASE(an_accepted_copy_releases_nothing),
        CASE(an_empty_pool_that_was_given_up_goes),
        CASE(a_host_fetches_one_copy_and_sends_one_only_to_a_contact_that_stays_behind),
        CASE(the_copy_of_a_fenced_host_is_not_fetched),
        CASE(the_largest_map_gives_a_host_eight_contacts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
