/* Work that never ends leaves places to other shards and pools. */
#include "server/tasks/places.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { SHARED_COUNT = 96 };

/* Take places for the shards in turn, until none gets another. Returns how many. */
static unsigned fill(struct place_list *list, const struct map *map, uint32_t first, uint32_t shard_count)
{
    const unsigned former_count = list->count;
    for (unsigned i = 0; i < shard_count * SHARED_COUNT; i++)
        if (place_list_allows(list, places_for(map, first + i % shard_count), SHARED_COUNT))
            place_list_take(list, first + i % shard_count);
    return list->count - former_count;
}

static void a_shard_leaves_places_to_the_others_of_its_pool(void **)
{
    struct place_list list = {0};
    assert_int_equal(fill(&list, NULL, 0, 1), SHARED_COUNT / 2);
    assert_in_range(fill(&list, NULL, 1, 1), SHARED_COUNT / 8, SHARED_COUNT / 4);
    place_list_give(&list, 1);
    assert_int_equal(fill(&list, NULL, 1, 1), 1);
}

static void each_pool_gets_a_place_however_many_others_are_stuck(void **)
{
    struct place_list list = {0};
    assert_int_equal(fill(&list, NULL, 0, 256), SHARED_COUNT * 2 / 3);
    for (uint32_t pool = 1; pool < PLACES_OWN_COUNT; pool++)
        assert_true(fill(&list, NULL, pool * POOL_SHARD_SPAN, 16) > 0);
    assert_true(list.count <= SHARED_COUNT + PLACES_OWN_COUNT);
}

static void the_pools_of_a_cluster_file_count_apart(void **)
{
    static struct map map = {.pool_count = 2};
    map.pools[0].pool.shard_count = map.pools[1].pool.shard_first = map.pools[1].pool.shard_count = 256;
    struct place_list list = {0};
    fill(&list, &map, 0, 256);
    assert_true(fill(&list, &map, 256, 256) > SHARED_COUNT / 8);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_shard_leaves_places_to_the_others_of_its_pool),
        cmocka_unit_test(each_pool_gets_a_place_however_many_others_are_stuck),
        cmocka_unit_test(the_pools_of_a_cluster_file_count_apart),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
