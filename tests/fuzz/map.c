/* Maps. An encoding that is accepted is canonical, and the configurations that it wants can be encoded. */
#include "core/cluster/map.h"

#include "core/base/check.h"
#include "tests/fuzz/fuzz.h"

static void check_shard(const struct map *map, uint32_t shard)
{
    uint8_t encoded[CONFIG_ENCODED_BYTES_MAX];
    struct config config;
    CHECK(map_pool_of_shard(map, shard) != NULL);
    if (!map_wanted_config(map, shard, &config))
        return;
    config.index = map_shard(map, shard)->index_min;
    CHECK(config_encode(&config, encoded, sizeof encoded) > 0 && map_is_content_with(map, &config));
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    struct map *map;
    if (map_decode(slice_borrow(at, bytes), &map) != AREG_OK)
        return 0;
    CHECK(slice_equal(map->encoded, slice_borrow(at, bytes)));
    for (unsigned i = 0; i < map->pool_count; i++)
        check_shard(map, map->pools[i].pool.shard_first + map->pools[i].pool.shard_count - 1);
    map_unref(map);
    return 0;
}
