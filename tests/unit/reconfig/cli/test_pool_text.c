/* What status shows of a cluster at the limits, which is too large to start in a test. */
#include "reconfig/cli/print/pool_text.h"

#include "core/cluster/rescue.h"
#include "reconfig/cli/print/next_step_text.h"
#include "reconfig/health/balance.h"
#include "reconfig/health/findings.h"
#include "reconfig/health/summary.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { WIDTH = 9, FIRST = POOL_SHARD_SPAN, STATUS_BYTES = 128 };

static struct host_asked *host_at(struct cluster_view *view, unsigned position)
{
    return view->hosts +
           (hosts_find(view->hosts, view->host_count, &view->shards.map->hosts[position].id) - view->hosts);
}

static void set_space(struct cluster_view *view, unsigned position, unsigned used_gib, unsigned free_mib)
{
    snprintf(host_at(view, position)->text, STATUS_BYTES, "{\"store\":{\"used_bytes\":%llu,\"free_bytes\":%llu}}",
             (unsigned long long)used_gib << 30, (unsigned long long)free_mib << 20);
    host_set_status(host_at(view, position), host_at(view, position)->text);
}

/* Shard i is on the hosts from i on. */
static struct map *make_map(void)
{
    struct map *map = calloc(1, sizeof *map);
    struct map_shard *shards = calloc(MAP_SHARD_COUNT_MAX, sizeof *shards);
    atomic_init(&map->reference_count, 1);
    map->serial = 2;
    map->host_count = HOST_COUNT_MAX;
    for (unsigned i = 0; i < HOST_COUNT_MAX; i++) {
        snprintf(map->hosts[i].id.text, sizeof map->hosts[i].id.text, "s%u", i);
        map->hosts[i].weight = 1;
    }
    for (unsigned i = 0; i < MAP_SHARD_COUNT_MAX; i++)
        for (unsigned j = 0; j < WIDTH; j++)
            shards[i].members[j] = (uint8_t)(i + j);
    const struct pool pool = {
        .name = "wide", .code = code_plain(WIDTH, 5), .shard_first = FIRST, .shard_count = MAP_SHARD_COUNT_MAX};
    map_add_pool(map, &(struct map_pool){.pool = pool, .state = POOL_READY, .is_on_all = true, .shards = shards});
    return map;
}

static int set_up(void **state)
{
    struct cluster_view *view = calloc(1, sizeof *view);
    struct shards *shards = &view->shards;
    *shards = (struct shards){
        .map = make_map(), .count = MAP_SHARD_COUNT_MAX, .at = calloc(MAP_SHARD_COUNT_MAX, sizeof *shards->at)};
    for (unsigned i = 0; i < shards->count; i++) {
        struct shard *shard = &shards->at[i];
        shard->shard = FIRST + i;
        shard->pool = &shards->map->pools[0].pool;
        shard->is_selected = true;
        shard->has_current = map_wanted_config(shards->map, shard->shard, &shard->current);
    }
    assert_true(shards_list_hosts(shards, &view->hosts, &view->host_count));
    for (unsigned i = 0; i < view->host_count; i++) {
        struct host_asked *host = host_at(view, i);
        host->is_up = true;
        host->hello.host = host->id;
        host->text = malloc(STATUS_BYTES);
        set_space(view, i, 1, 1024);
    }
    *state = view;
    return 0;
}

static int tear_down(void **state)
{
    view_drop(*state);
    free(*state);
    return 0;
}

static const char *text_of(struct cluster_view *view)
{
    static char text[4096];
    struct next_step next;
    hosts_take_facts(view->hosts, view->host_count);
    next_step_take(view, NULL, &next);
    FILE *to = fmemopen(text, sizeof text, "w");
    pools_print(to, &next, false);
    rebalancing_print(to, view);
    capacity_print_warning(to, view);
    next_step_print(to, &next);
    fclose(to);
    return text;
}

static void a_healthy_pool_takes_one_line(void **state)
{
    assert_string_equal(text_of(*state),
                        "pool wide: healthy, rs:9,5, 4096 shards on 256 hosts, tolerates the loss of 2 more\n");
}

static void a_dead_host_is_to_be_removed_and_then_left_to_the_rebalancer(void **state)
{
    struct cluster_view *view = *state;
    host_at(view, 100)->is_up = false;
    const char *text = text_of(view);
    assert_non_null(strstr(text, "\n  141 more shards are not healthy;"));
    assert_non_null(
        strstr(text, "\nnext: bring back s100\n  if that is impossible: run: areg-reconfig host remove s100\n"));

    const struct host_set lost = {{0, UINT64_MAX, UINT64_MAX, UINT64_MAX}};
    assert_false(map_can_spare(view->shards.map, &lost, view)); /* The others are half full. */

    for (unsigned i = 0; i < MAP_SHARD_COUNT_MAX; i++) {
        uint8_t *member = memchr(view->shards.map->pools[0].shards[i].members, 100, WIDTH);
        if (member)
            *member = 200;
    }
    assert_non_null(strstr(text_of(view), "\nrebalancing: 0 shards moving, 144 waiting; to see its progress: "
                                          "areg-reconfig progress\nnext: wait while"));
    const struct host_slots slots = host_slots_of(view, host_at(view, 200));
    assert_int_equal(slots.count, 144);
    assert_int_equal(slots.wanted_count, 288);

    host_at(view, 200)->is_up = false;
    assert_non_null(strstr(text_of(view), "\n  144 wait, because s200 does not answer: start it"));
}

static void a_huge_weight_does_not_make_a_host_indispensable(void **state)
{
    struct cluster_view *view = *state;
    struct host_set lost = {0};
    host_set_add(&lost, 100);
    view->shards.map->hosts[100].weight = 1000000; /* It still has only one slot of a shard. */
    assert_true(map_can_spare(view->shards.map, &lost, view));
}

static void a_host_whose_data_would_not_fit_on_the_others_is_named(void **state)
{
    struct cluster_view *view = *state;
    struct health_summary summary;
    set_space(view, 7, 256, 1 << 16);
    assert_non_null(strstr(text_of(view), "\nwarning: the loss of s7 could not be repaired"));
    assert_true(host_is_nearly_full(host_at(view, 7)));
    assert_false(host_is_nearly_full(host_at(view, 8)));
    health_summarize(view, &summary);
    assert_in_range(summary.shortfall_bytes, 1 << 30, UINT64_C(9) << 30);
    assert_int_equal(summary.health, HEALTH_GOOD);
}

static uint64_t shortfall_of(struct cluster_view *view)
{
    hosts_take_facts(view->hosts, view->host_count);
    return capacity_of(view).shortfall_bytes;
}

static void only_hosts_that_would_get_the_slots_count_as_room(void **state)
{
    struct cluster_view *view = *state;
    struct map *map = view->shards.map;
    set_space(view, 7, 100, 0);
    assert_int_equal(shortfall_of(view), 0);

    for (unsigned i = 0; i < HOST_COUNT_MAX; i++)
        snprintf(map->hosts[i].rack, sizeof map->hosts[i].rack, "r%u", i % WIDTH);
    assert_in_range(shortfall_of(view) >> 30, 60, 65); /* 8 of 9 slots stay in a rack with 27 GiB. */

    map->pools[0].is_on_all = false;
    map->pools[0].on = (struct host_set){{0xFFFF}};
    assert_in_range(shortfall_of(view) >> 30, 80, 99);

    /* A pool on exactly n hosts does not hide the shortfall of the other. */
    struct map_pool few = {.pool = {.name = "few", .code = code_plain(1, 1), .shard_count = 1},
                           .state = POOL_READY,
                           .on = {{1 << 7}},
                           .shards = calloc(1, sizeof *few.shards)};
    few.shards->members[0] = 7;
    map_add_pool(map, &few);
    assert_true(shortfall_of(view) > 0);
}

static void a_rescue_that_the_map_does_not_show_is_not_healthy(void **state)
{
    struct cluster_view *view = *state;
    struct map *map = view->shards.map;
    struct config *rescued = &view->shards.at[0].current;
    map->pools[0].shards[0].members[0] = 200;
    assert_null(strstr(text_of(view), "rescue"));
    assert_int_equal(findings_worst_health(view), HEALTH_GOOD); /* The shard only waits for the rebalancer. */

    memcpy(rescued->reason, RESCUE_REASON, sizeof RESCUE_REASON);
    rescued->time_ns = map->time_ns + 1;
    assert_non_null(
        strstr(text_of(view), "\nnext: run: areg-reconfig rescue\n  this completes the rescue that has begun"));
    assert_int_equal(findings_worst_health(view), HEALTH_DEGRADED);

    map->time_ns = rescued->time_ns + 1;
    assert_int_equal(findings_worst_health(view), HEALTH_GOOD);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_healthy_pool_takes_one_line, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_dead_host_is_to_be_removed_and_then_left_to_the_rebalancer, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_huge_weight_does_not_make_a_host_indispensable, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_host_whose_data_would_not_fit_on_the_others_is_named, set_up, tear_down),
        cmocka_unit_test_setup_teardown(only_hosts_that_would_get_the_slots_count_as_room, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_rescue_that_the_map_does_not_show_is_not_healthy, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
