/* The map: its encoding, its limits, and what it wants of a shard. */
#include "core/cluster/map.h"

#include "core/base/check.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { VIDEOS = 2 * POOL_SHARD_SPAN };

static void add_host(struct map *map)
{
    const unsigned number = ++map->host_count;
    struct map_host *host = &map->hosts[number - 1];
    *host = (struct map_host){.weight = 1, .incarnation = number};
    snprintf(host->id.text, sizeof host->id.text, "s%u", number);
    snprintf(host->address, sizeof host->address, "tcp://10.0.0.1:%u", number);
}

/* Its shards are on the last hosts. */
static struct map_pool *add_pool(struct map *map, const char *name, uint32_t shard_first, uint16_t shard_count,
                                 struct code code)
{
    struct map_pool pool = {.pool = {.code = code, .shard_first = shard_first, .shard_count = shard_count},
                            .state = POOL_READY,
                            .shards = calloc(shard_count, sizeof *pool.shards)};
    CHECK(pool.shards != NULL);
    snprintf(pool.pool.name, sizeof pool.pool.name, "%s", name);
    for (unsigned i = 0; i < code.n; i++) {
        host_set_add(&pool.on, map->host_count - 1 - i);
        for (unsigned shard = 0; shard < shard_count; shard++)
            pool.shards[shard].members[i] = (uint8_t)(map->host_count - 1 - i);
    }
    return map_add_pool(map, &pool);
}

/* Not sealed: hosts s1 to s5; the pool "default" of the cluster file, the map's own, and "videos" with number 2. */
static struct map *sample(void)
{
    char why[CLUSTER_WHY_BYTES];
    struct cluster cluster = {.name = "demo", .host_count = 1, .pool_count = 1};
    cluster.hosts[0] = (struct cluster_host){.id = {"s1"}, .address = "tcp://10.0.0.1:1"};
    cluster.pools[0] = (struct pool){.name = "default", .code = code_plain(1, 1), .shard_count = 4};
    CHECK(cluster_settle(&cluster, why) == AREG_OK);
    struct map *first = map_of_genesis(&cluster);
    struct map *map = map_copy(first);
    map_unref(first);
    while (map->host_count < 5)
        add_host(map);
    map->serial = 7;
    map->next_pool_number = 3;
    add_pool(map, "videos", VIDEOS, 3, code_plain(3, 2));
    add_pool(map, MAP_POOL_NAME, MAP_SHARD, 1, code_plain(3, 1))->pool.kind = POOL_DECIDED;
    return map;
}

static struct map *sealed(struct map *map)
{
    char why[CLUSTER_WHY_BYTES];
    if (map_seal(map, why) != AREG_OK)
        fail_msg("%s", why);
    return map;
}

static void assert_refused(struct map *map, const char *words)
{
    char why[CLUSTER_WHY_BYTES];
    assert_int_equal(map_seal(map, why), AREG_EINVAL);
    assert_non_null(strstr(why, words));
    map_unref(map);
}

static void a_map_decodes_whole_or_not_at_all(void **)
{
    struct map *map = sealed(sample());
    struct map *again;
    for (size_t bytes = 0; bytes < map->encoded.bytes; bytes++)
        assert_int_equal(map_decode(slice_borrow(map->encoded.at, bytes), &again), AREG_EINVAL);
    assert_int_equal(map_decode(map->encoded, &again), AREG_OK);
    assert_int_equal(again->serial, 7);
    assert_string_equal(map_pool_of_shard(again, VIDEOS + 2)->pool.name, "videos");
    assert_null(map_pool_of_shard(again, VIDEOS + 3));
    map_unref(again);
    map_unref(map);
}

static void a_map_at_its_limits_fits_and_one_beyond_is_refused(void **)
{
    struct map *map = sample();
    while (map->host_count < HOST_COUNT_MAX)
        add_host(map);
    add_pool(map, "large", POOL_SHARD_SPAN, MAP_SHARD_COUNT_MAX - 7, code_plain(MEMBER_COUNT_MAX, 2));
    assert_in_range(sealed(map)->encoded.bytes, 1, MAP_ENCODED_BYTES_MAX);
    struct map *more = map_copy(map);
    add_pool(more, "more", more->next_pool_number++ * POOL_SHARD_SPAN, 1, code_plain(1, 1));
    assert_refused(more, "at most 4096 shards");
    map_unref(map);
}

static void two_pools_cannot_share_a_name_or_a_number(void **)
{
    struct map *map = sample();
    add_pool(map, "videos", POOL_SHARD_SPAN, 1, code_plain(1, 1));
    assert_refused(map, "listed twice");
    map = sample();
    add_pool(map, "other", VIDEOS, 1, code_plain(1, 1));
    assert_refused(map, "invalid shards");
    map = sample();
    add_pool(map, "unreserved", VIDEOS + POOL_SHARD_SPAN, 1, code_plain(1, 1));
    assert_refused(map, "invalid shards");
}

static void a_pool_is_dropped_only_if_its_number_was_given_out(void **)
{
    struct map *map = sample();
    assert_true(map_has_dropped(map, POOL_SHARD_SPAN));
    assert_false(map_has_dropped(map, VIDEOS) || map_has_dropped(map, VIDEOS + POOL_SHARD_SPAN));
    assert_false(map_has_dropped(map, 0) || map_has_dropped(map, MAP_SHARD));
    map->pools[2].state = POOL_DELETING;
    assert_true(map_has_dropped(map, VIDEOS));
    map_unref(map);
}

static void removing_a_host_leaves_the_wanted_configurations_as_they_are(void **)
{
    struct map *map = sample();
    struct config config;
    assert_false(map_wanted_config(map, 0, &config));
    assert_true(map_wanted_config(map, VIDEOS + 1, &config));
    map_remove_host(map, 1);
    assert_true(map_is_content_with(map, &config));
    assert_int_equal(map->pools[2].on.words[0], 0xE);
    map->hosts[3].incarnation++;
    assert_false(map_is_content_with(map, &config));
    map->hosts[3].incarnation--;
    map->pools[2].shards[1].index_min = 1;
    assert_false(map_is_content_with(sealed(map), &config));
    map_unref(map);
}

/* The encoding of sample(), with this code and `index_min` of the first shard in "videos". */
static struct map *sample_with(struct code code, uint32_t index_min)
{
    struct map *map = sample();
    map->pools[2].pool.code = code;
    map->pools[2].shards[0].index_min = index_min;
    return sealed(map);
}

/* Give `map` the code that `other` has, as release 0.2.0 would: it keeps all that it does not know. */
static struct map *recode_like_old_release(const struct map *map, const struct map *repl, const struct map *other)
{
    struct slice bytes = slice_copy(map->encoded);
    struct map *recoded;
    for (size_t i = 0; i < bytes.bytes; i++)
        if (repl->encoded.at[i] != other->encoded.at[i])
            buffer_at(bytes.owner)[i] = other->encoded.at[i];
    assert_int_equal(map_decode(bytes, &recoded), AREG_OK);
    slice_unref(&bytes);
    return recoded;
}

static void an_ec_pool_is_encoded_as_repl_and_survives_an_edit_by_the_former_release(void **)
{
    struct map *maps[] = {sample_with(code_handing_off(3, 2), 9), sample_with(code_plain(3, 1), 9),
                          sample_with(code_plain(3, 2), 9)};
    unsigned difference_count = 0;
    for (size_t i = 0; i < maps[0]->encoded.bytes; i++)
        difference_count += maps[0]->encoded.at[i] != maps[1]->encoded.at[i];
    assert_int_equal(difference_count, 1);
    for (unsigned other = 1; other <= 2; other++) {
        struct map *again = recode_like_old_release(maps[0], maps[1], maps[other]);
        assert_true(code_equal(again->pools[2].pool.code, maps[other == 1 ? 0 : 2]->pools[2].pool.code));
        assert_int_equal(again->pools[2].shards[0].index_min, 9);
        map_unref(again);
    }
    for (unsigned i = 0; i < 3; i++)
        map_unref(maps[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_map_decodes_whole_or_not_at_all),
        cmocka_unit_test(a_map_at_its_limits_fits_and_one_beyond_is_refused),
        cmocka_unit_test(two_pools_cannot_share_a_name_or_a_number),
        cmocka_unit_test(a_pool_is_dropped_only_if_its_number_was_given_out),
        cmocka_unit_test(removing_a_host_leaves_the_wanted_configurations_as_they_are),
        cmocka_unit_test(an_ec_pool_is_encoded_as_repl_and_survives_an_edit_by_the_former_release),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
