/* The records of removed hosts in the settings. */
#include "core/cluster/removed_hosts.h"

#include "core/cluster/domains.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static struct map map;
static struct cluster_settings settings;
static struct removed_host found;

/* The longest record: one host, which all pools name. */
static int start(void **)
{
    map = (struct map){.serial = UINT64_MAX / 2, .author = "admin", .host_count = 1, .pool_count = POOL_COUNT_MAX};
    struct map_host *host = &map.hosts[0];
    *host = (struct map_host){{"s1"}, .weight = HOST_WEIGHT_MAX, .incarnation = UINT64_MAX};
    snprintf(host->address, sizeof host->address, "tcp://a%059d.b%054d:7600", 0, 0);
    memset(host->rack, 'r', HOST_ID_BYTES_MAX);
    for (unsigned i = 0; i < POOL_COUNT_MAX; i++)
        map.pools[i] =
            (struct map_pool){{.shard_first = (POOL_NUMBER_MAX - i) * POOL_SHARD_SPAN}, POOL_READY, .on = {{1}}};
    return 0;
}

static int stop(void **)
{
    cluster_settings_fini(&settings);
    return 0;
}

static void record(bool is_automatic)
{
    const struct host_removal removal = {&map, {{1}}, UINT64_MAX, is_automatic};
    assert_int_equal(removed_hosts_put(&settings, &removal), AREG_OK);
}

static bool counts_without_the_host(const char *id)
{
    static const struct map empty;
    struct host_id parsed;
    assert_true(host_id_parse(id, &parsed));
    return removed_host_find(&settings, &empty, &parsed, &found);
}

static struct settings_field field_of_s1(enum settings_field_id id)
{
    const struct settings_owner owner = settings_owner_of_host(&(struct host_id){"s1"});
    return cluster_settings_get(&settings, id, &owner);
}

static void a_record_keeps_all_and_counts_only_once_the_map_has_the_removal(void **)
{
    const struct map_host *host = &map.hosts[0];
    record(true);
    assert_false(removed_host_find(&settings, &map, &host->id, &found));
    map.hosts[0].is_leaving = true;
    assert_true(removed_host_find(&settings, &map, &host->id, &found));
    assert_string_equal(found.host.address, host->address);
    assert_string_equal(found.host.rack, host->rack);
    assert_true(found.host.weight == host->weight && found.host.incarnation == host->incarnation);
    assert_true(found.is_automatic && found.map_serial == map.serial && found.time_ns == UINT64_MAX);
    assert_int_equal(found.pool_count, POOL_COUNT_MAX);
    assert_int_equal(found.pools[POOL_COUNT_MAX - 1], map.pools[POOL_COUNT_MAX - 1].pool.shard_first);
}

static void a_removal_is_the_admins_if_an_admin_has_tried_it_on_the_same_map_or_repeated_it(void **)
{
    for (unsigned admin_turn = 0; admin_turn < 2; admin_turn++, map.serial++) {
        record(admin_turn != 0);
        record(admin_turn != 1);
        assert_true(counts_without_the_host("s1") && !found.is_automatic);
    }
    record(true);
    assert_true(counts_without_the_host("s1") && found.is_automatic);
    map.serial++;
    map.hosts[0] = (struct map_host){{"s1"}, .is_leaving = true};
    record(false);
    assert_true(counts_without_the_host("s1") && !found.is_automatic && found.host.weight == HOST_WEIGHT_MAX);
}

static void weights_that_no_admin_has_set_are_not_kept(void **)
{
    map.author[0] = 0;
    record(false);
    assert_true(counts_without_the_host("s1") && found.host.weight == 0);
}

static void the_oldest_record_of_an_admin_makes_room(void **)
{
    for (unsigned i = 0; i <= REMOVED_COUNT_MAX; i++, map.serial++) {
        snprintf(map.hosts[0].id.text, sizeof map.hosts[0].id.text, "s%u", i);
        record(i == 0);
    }
    assert_true(counts_without_the_host("s0") && counts_without_the_host("s2"));
    assert_false(counts_without_the_host("s1"));
}

static void the_machine_stays_with_the_record_and_the_record_until_the_host_is_back(void **)
{
    struct settings_field machine = field_of_s1(FIELD_MACHINE);
    strcpy(machine.value, "m1");
    assert_int_equal(cluster_settings_put(&settings, &machine), AREG_OK);
    assert_true(settings_field_is_obsolete(&settings, &machine, &(struct map){0}));
    record(false);
    const struct settings_field removed = field_of_s1(FIELD_REMOVED_HOST);
    assert_false(settings_field_is_obsolete(&settings, &machine, &(struct map){0}));
    assert_false(settings_field_is_obsolete(&settings, &removed, &map));
    map.serial++;
    assert_true(settings_field_is_obsolete(&settings, &removed, &map));
    map_name_machines(&map, &settings);
    assert_string_equal(host_machine(&map.hosts[0], (char[ADDRESS_BYTES_MAX + 1]){0}), "m1");
}

static void unknown_words_are_skipped_and_a_malformed_record_counts_as_none(void **)
{
    static const char *const values[] = {"later=1 address=tcp://a:1 weight=a pools=1,x", "address=a", "weight=1",
                                         "address=tcp://a:1 weight=ffffffffff", "address=tcp://a:1 rack=\033"};
    struct settings_field field = field_of_s1(FIELD_REMOVED_HOST);
    for (size_t i = 0; i < sizeof values / sizeof *values; i++) {
        snprintf(field.value, sizeof field.value, "%s", values[i]);
        assert_int_equal(cluster_settings_put(&settings, &field), AREG_OK);
        assert_int_equal(counts_without_the_host("s1"), i == 0);
        assert_true(i > 0 || (found.host.weight == 10 && found.pool_count == 1));
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)
    const struct CMUnitTest tests[] = {
        TEST(a_record_keeps_all_and_counts_only_once_the_map_has_the_removal),
        TEST(a_removal_is_the_admins_if_an_admin_has_tried_it_on_the_same_map_or_repeated_it),
        TEST(weights_that_no_admin_has_set_are_not_kept),
        TEST(the_oldest_record_of_an_admin_makes_room),
        TEST(the_machine_stays_with_the_record_and_the_record_until_the_host_is_back),
        TEST(unknown_words_are_skipped_and_a_malformed_record_counts_as_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
