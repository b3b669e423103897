/* Edits of the map: how little moves, what it costs, and what is refused. */
#include "reconfig/placement/map_edit.h"

#include "core/cluster/domains.h"
#include "core/cluster/map_pools.h"
#include "reconfig/plan/plan.h"
#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

struct cost {
    unsigned shard_count; /* that change */
    unsigned slot_count;  /* that move */
    double sent_count;    /* values */
    unsigned received_counts[HOST_COUNT_MAX];
    unsigned slot_counts[HOST_COUNT_MAX]; /* afterwards */
    unsigned slot_count_max;
};

/* Only pools that both maps have can move. */
static struct cost cost_of(const struct map *before, const struct map *after)
{
    static struct plan plan;
    struct cost cost = {0};
    for (const struct map_pool *pool = after->pools; pool < after->pools + after->pool_count; pool++) {
        if (pool->pool.shard_first == MAP_SHARD)
            continue;
        for (unsigned i = 0; i < after->host_count; i++) {
            cost.slot_counts[i] += map_pool_slot_count(pool, i);
            cost.slot_count_max = cost.slot_counts[i] > cost.slot_count_max ? cost.slot_counts[i] : cost.slot_count_max;
        }
        for (unsigned i = 0; i < pool->pool.shard_count; i++) {
            const bool is_old = map_wanted_config(before, pool->pool.shard_first + i, &plan.base);
            plan.base.index = 1;
            if (!is_old || !plan_of_map(&plan, before, after))
                continue;
            cost.shard_count++;
            cost.slot_count += voters_count(plan.receiving);
            cost.sent_count += plan_network_factor(&plan);
            for (unsigned j = 0; j < pool->pool.code.n; j++)
                cost.received_counts[pool->shards[i].members[j]] += voters_has(plan.receiving, j);
        }
    }
    return cost;
}

/* A map, an edit of it that is always open, and the cost of the last one. */
struct bench {
    struct map *map;
    struct map_edit edit;
    struct cost cost;
};

static struct map_host host_of(unsigned number, unsigned rack)
{
    struct map_host host = {.weight = 100, .incarnation = number};
    snprintf(host.id.text, sizeof host.id.text, "s%u", number);
    snprintf(host.address, sizeof host.address, "tcp://h%u:7600", number);
    if (rack)
        snprintf(host.rack, sizeof host.rack, "r%u", rack);
    return host;
}

static void restart(struct bench *bench)
{
    map_edit_fini(&bench->edit);
    assert_true(map_edit_begin(&bench->edit, bench->map));
}

static void commit(struct bench *bench)
{
    if (!map_edit_finish(&bench->edit))
        fail_msg("%s", bench->edit.why);
    bench->cost = cost_of(bench->map, bench->edit.map);
    map_unref(bench->map);
    bench->map = map_ref(bench->edit.map);
    restart(bench);
}

/* @is_possible  The result of the change; if it is true, map_edit_finish() must refuse. */
static void assert_refused(struct bench *bench, bool is_possible, const char *words)
{
    assert_false(is_possible && map_edit_finish(&bench->edit));
    if (!strstr(bench->edit.why, words))
        fail_msg("\"%s\" lacks \"%s\"", bench->edit.why, words);
    restart(bench);
}

/* Hosts s1 to s5, the pool "default" with 64 shards of rs:5,3, and the map's own. */
static int set_up(void **state)
{
    char why[CLUSTER_WHY_BYTES];
    struct bench *bench = *state = calloc(1, sizeof *bench);
    struct map *map = bench->map = calloc(1, sizeof *map);
    atomic_init(&map->reference_count, 1);
    map->next_pool_number = 1;
    struct map_pool pool = {.pool = {.name = "default", .code = code_plain(5, 3), .shard_count = 64},
                            .state = POOL_READY,
                            .is_on_all = true,
                            .shards = calloc(64, sizeof *pool.shards)};
    for (; map->host_count < 5; map->host_count++) {
        map->hosts[map->host_count] = host_of(map->host_count + 1u, 0);
        for (unsigned i = 0; i < 64; i++)
            pool.shards[i].members[(map->host_count + i) % 5] = (uint8_t)map->host_count;
    }
    map_add_pool(map, &pool);
    assert_int_equal(map_seal(map, why), AREG_OK);
    restart(bench);
    assert_true(map_edit_add_own_pool(&bench->edit, &(struct host_set){{0x1F}}));
    commit(bench);
    return 0;
}

static int tear_down(void **state)
{
    struct bench *bench = *state;
    map_edit_fini(&bench->edit);
    map_unref(bench->map);
    free(bench);
    return 0;
}

static void add(struct bench *bench, unsigned first, unsigned last, unsigned rack_count)
{
    for (unsigned i = first; i <= last; i++) {
        const struct map_host host = host_of(i, rack_count ? 1 + i % rack_count : 0);
        assert_true(map_edit_add_host(&bench->edit, &host));
    }
}

static bool remove_host(struct bench *bench, unsigned number)
{
    const struct map_host host = host_of(number, 0);
    return map_edit_remove_host(&bench->edit, &host.id);
}

static bool create(struct bench *bench, const char *name, struct code code, uint16_t shard_count)
{
    struct pool pool = {.code = code, .shard_count = shard_count};
    snprintf(pool.name, sizeof pool.name, "%s", name);
    return map_edit_create_pool(&bench->edit, &pool);
}

static unsigned own_count(const struct bench *bench)
{
    return map_pool_of_shard(bench->map, MAP_SHARD)->pool.code.n;
}

static void a_sixth_host_gets_a_sixth_of_the_slots_and_nothing_else_moves(void **state)
{
    struct bench *bench = *state;
    add(bench, 6, 6, 0);
    commit(bench);
    assert_in_range(bench->cost.slot_count, 53, 54);
    assert_int_equal(bench->cost.shard_count, bench->cost.slot_count);
    assert_int_equal(bench->cost.slot_counts[5], bench->cost.slot_count);
    assert_int_equal((unsigned)(3 * bench->cost.sent_count + 0.5), bench->cost.slot_count);
    assert_int_equal(bench->cost.slot_count_max, 54);
    add(bench, 6, 6, 0);
    assert_true(map_edit_finish(&bench->edit));
    assert_false(map_edit_has_effect(&bench->edit));
}

static void a_pool_that_an_edit_does_not_concern_moves_nothing(void **state)
{
    struct bench *bench = *state;
    assert_true(create(bench, "few", code_plain(3, 1), 8));
    assert_true(map_edit_set_hosts(&bench->edit, "few", (struct host_id[]){{"s1"}, {"s2"}, {"s3"}, {"s4"}}, 4));
    commit(bench);
    assert_int_equal(bench->cost.slot_count, 0);
    struct map *before = map_ref(bench->map);
    add(bench, 6, 8, 0);
    assert_true(remove_host(bench, 5));
    commit(bench);
    assert_string_equal(bench->map->pools[2].pool.name, "few");
    assert_memory_equal(bench->map->pools[2].shards, before->pools[2].shards, 8 * sizeof(struct map_shard));
    map_unref(before);
    assert_int_equal(bench->cost.slot_counts[4], 0);
}

static void a_dead_host_is_rebuilt_by_all_hosts_that_are_up(void **state)
{
    struct bench *bench = *state;
    add(bench, 6, 20, 0);
    commit(bench);
    bench->edit.down = (struct host_set){{3}};
    assert_true(remove_host(bench, 1));
    commit(bench);
    unsigned receiver_count = 0;
    for (unsigned i = 0; i < 20; i++)
        receiver_count += bench->cost.received_counts[i] > 0;
    assert_int_equal(bench->cost.slot_count, 16);
    assert_int_equal(receiver_count, 16);
    assert_true(bench->cost.received_counts[1] == 0);
}

static void a_host_that_is_removed_before_it_got_anything_moves_nothing(void **state)
{
    struct bench *bench = *state;
    add(bench, 6, 12, 0);
    commit(bench);
    struct map *present = map_ref(bench->map);
    add(bench, 13, 13, 0);
    commit(bench);
    assert_true(remove_host(bench, 13));
    for (uint32_t shard = 0; shard < 64; shard++) {
        struct config config;
        assert_true(map_wanted_config(present, shard, &config));
        map_edit_leave_in_place(&bench->edit, &config);
    }
    commit(bench);
    assert_int_equal(cost_of(present, bench->map).slot_count, 0);
    map_unref(present);
}

static void a_replacement_takes_exactly_the_old_slots(void **state)
{
    struct bench *bench = *state;
    add(bench, 6, 8, 0);
    commit(bench);
    struct map_host host = host_of(9, 0);
    host.weight = 0;
    assert_true(map_edit_replace_host(&bench->edit, &(struct host_id){"s2"}, &host));
    commit(bench);
    assert_int_equal(bench->cost.slot_count, 40);
    assert_int_equal(bench->cost.slot_counts[8], 40);
    assert_true(bench->map->hosts[1].is_leaving);
    assert_refused(bench, map_edit_replace_host(&bench->edit, &(struct host_id){"s1"}, &host), "already a member");
}

static void a_host_that_lost_its_disk_is_rebuilt_also_in_a_c0_without_incarnations(void **state)
{
    struct bench *bench = *state;
    struct config c0;
    assert_true(map_wanted_config(bench->map, 7, &c0));
    for (unsigned i = 0; i < c0.member_count; i++)
        c0.members[i].incarnation = 0;
    assert_true(map_is_content_with(bench->map, &c0));
    struct map_host host = host_of(3, 0);
    host.incarnation = 77;
    assert_true(map_edit_add_host(&bench->edit, &host));
    commit(bench);
    assert_int_equal(bench->cost.slot_count, 64);
    assert_false(map_is_content_with(bench->map, &c0));
}

static void new_addresses_renew_the_shards_and_move_no_slot(void **state)
{
    struct bench *bench = *state;
    assert_refused(bench, map_edit_move_host(&bench->edit, &(struct host_id){"s1"}, "tcp://h2:7600"), "both be at");
    assert_true(map_edit_move_host(&bench->edit, &(struct host_id){"s1"}, "tcp://h2:7600"));
    assert_true(map_edit_move_host(&bench->edit, &(struct host_id){"s2"}, "tcp://h1:7600"));
    commit(bench);
    assert_int_equal(bench->cost.shard_count, 64);
    assert_int_equal(bench->cost.slot_count, 0);
}

static void members_keep_their_places_through_a_recode(void **state)
{
    struct bench *bench = *state;
    add(bench, 6, 10, 0);
    commit(bench);
    assert_true(map_edit_set_code(&bench->edit, "default", code_plain(7, 3)));
    commit(bench);
    assert_in_range(bench->cost.slot_count, 128, 132);
    assert_int_equal(own_count(bench), 5);
    assert_true(map_edit_set_code(&bench->edit, "default", code_plain(9, 3)));
    commit(bench);
    assert_int_equal(own_count(bench), 7);
}

static void a_cluster_grows_recodes_and_shrinks_evenly(void **state)
{
    struct bench *bench = *state;
    add(bench, 1, 24, 3);
    commit(bench);
    assert_true(map_edit_set_code(&bench->edit, "default", code_plain(9, 5)));
    commit(bench);
    for (unsigned i = 0; i < 24; i++)
        assert_int_equal(bench->cost.slot_counts[i], 24);
    for (unsigned i = 13; i <= 24; i++)
        assert_true(remove_host(bench, i));
    commit(bench);
    for (unsigned i = 0; i < 12; i++)
        assert_in_range(bench->cost.slot_counts[i], 47, 49);
    assert_in_range(bench->cost.slot_count, 288, 300);
}

static void small_pools_do_not_all_choose_the_same_hosts(void **state)
{
    struct bench *bench = *state;
    add(bench, 6, 16, 0);
    for (char name[] = "a"; name[0] <= 'z'; name[0]++)
        assert_true(create(bench, name, code_plain(3, 1), 1));
    commit(bench);
    assert_in_range(bench->cost.slot_count_max, 20, 20 + 13);
}

static void a_name_is_taken_from_ready_until_it_is_out_of_the_map(void **state)
{
    struct bench *bench = *state;
    assert_true(create(bench, "videos", code_plain(3, 1), 4));
    commit(bench);
    assert_true(create(bench, "videos", code_plain(3, 1), 4));
    bench->edit.map->pools[2].state = POOL_READY;
    commit(bench);
    assert_true(map_has_dropped(bench->map, POOL_SHARD_SPAN));
    assert_int_equal(map_pool_named(bench->map, "videos")->pool.shard_first, 2 * POOL_SHARD_SPAN);
    assert_refused(bench, create(bench, "videos", code_plain(3, 1), 4), "exists already");
    assert_true(map_edit_delete_pool(&bench->edit, "videos"));
    commit(bench);
    assert_refused(bench, create(bench, "videos", code_plain(3, 1), 4), "being deleted");
}

static void an_incomplete_pool_that_blocks_a_removal_is_to_be_deleted(void **state)
{
    struct bench *bench = *state;
    add(bench, 6, 6, 0);
    assert_true(create(bench, "wide", code_plain(6, 1), 4));
    commit(bench);
    assert_refused(bench, remove_host(bench, 3), "areg-reconfig pool delete wide --yes");
    assert_true(map_edit_delete_pool(&bench->edit, "wide"));
    commit(bench);
    assert_true(remove_host(bench, 3));
    commit(bench);
}

static void refusals_name_a_way_forward(void **state)
{
    struct bench *bench = *state;
    struct map_edit *edit = &bench->edit;
    assert_refused(bench, remove_host(bench, 3), "areg-reconfig pool set default --code rs:4,2");
    assert_refused(bench, remove_host(bench, 9), "no host s9");
    assert_refused(bench, create(bench, "wide", code_plain(9, 5), 4), "rs:9,5 needs 9 hosts");
    assert_true(create(bench, "few", code_plain(3, 1), 4));
    assert_refused(bench, map_edit_set_hosts(edit, "few", (struct host_id[]){{"s1"}, {"s2"}}, 2),
                   "more hosts with --on");
    assert_refused(bench, create(bench, "bold", code_plain(5, 4), 4), "or --force");
    assert_refused(bench, create(bench, "huge", code_plain(3, 1), 4096), "at most 4096 shards");
    assert_refused(bench, create(bench, MAP_POOL_NAME, code_plain(3, 1), 1), "exists already");
    assert_refused(bench, map_edit_delete_pool(edit, MAP_POOL_NAME), "no pool");
    assert_refused(bench, map_edit_delete_pool(edit, "default"), "in the cluster file");
    assert_refused(bench, map_edit_set_delta(edit, "defualt", 2), "did you mean");
    assert_refused(bench, map_edit_set_rack(edit, &(struct host_id){"s1"}, "a b"), "invalid id, address or rack");
    add(bench, 6, HOST_COUNT_MAX, 0);
    const struct map_host host = host_of(HOST_COUNT_MAX + 1, 0);
    assert_refused(bench, map_edit_add_host(edit, &host), "at most 256 hosts");
}

static bool change_at_random(struct bench *bench, struct random_source *random)
{
    struct map_edit *edit = &bench->edit;
    const struct map_host host = host_of(1 + (unsigned)random_below(random, 20), (unsigned)random_below(random, 4));
    const struct host_id known = edit->map->hosts[random_below(random, edit->map->host_count)].id;
    const char *name = (const char *[]){"default", "a", "b"}[random_below(random, 3)];
    const struct code code = code_plain(5 + (unsigned)random_below(random, 4), 1 + (unsigned)random_below(random, 3));
    host_set_add(&edit->down, (unsigned)random_below(random, 20));
    switch (random_below(random, 9)) {
    case 0:
        return map_edit_remove_host(edit, &known);
    case 1:
        return map_edit_replace_host(edit, &known, &host);
    case 2:
        return map_edit_set_weight(edit, &known, (uint32_t)random_below(random, 300));
    case 3:
        return map_edit_set_rack(edit, &known, host.rack);
    case 4:
        return map_edit_set_code(edit, name, code);
    case 5:
        return create(bench, name, code, (uint16_t)(1 + random_below(random, 40)));
    default:
        return map_edit_add_host(edit, &host);
    }
}

static void any_edit_is_refused_or_leaves_no_slot_on_a_host_without_weight(void **state)
{
    struct bench *bench = *state;
    struct random_source random = test_random();
    for (unsigned round = 0; round < 1000; round++) {
        bool is_possible = true;
        for (unsigned i = 0; i <= round % 3 && is_possible; i++)
            is_possible = change_at_random(bench, &random);
        if (is_possible && map_edit_finish(&bench->edit)) {
            map_unref(bench->map);
            bench->map = map_ref(bench->edit.map);
        } else {
            assert_true(bench->edit.why[0] && !strstr(bench->edit.why, "invalid") &&
                        !strstr(bench->edit.why, "memory"));
        }
        restart(bench);
        const struct map *map = bench->map;
        for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
            for (unsigned i = 0; i < pool->pool.shard_count * pool->pool.code.n; i++)
                assert_true(map->hosts[pool->shards[i / pool->pool.code.n].members[i % pool->pool.code.n]].weight > 0);
    }
}

/* As release 0.3.0 has left it: s1 to s3 are on one machine, and each is in every shard. */
static void a_crowded_machine_is_left_alone_until_an_edit(void **state)
{
    struct bench *bench = *state;
    char machine[ADDRESS_BYTES_MAX + 1];
    char why[DOMAINS_WHY_BYTES];
    for (unsigned i = 0; i < 3; i++)
        snprintf(bench->map->hosts[i].address, sizeof bench->map->hosts[i].address, "tcp://big:%u", 7600 + i);
    assert_string_equal(domains_fatal_machine(bench->map, map_pool_of_shard(bench->map, MAP_SHARD), machine), "big");
    assert_false(map_can_be_stronger(bench->map, &(struct host_set){0}));

    restart(bench);
    add(bench, 6, 7, 0);
    commit(bench);
    for (unsigned i = 0; i < bench->map->pool_count; i++)
        assert_null(domains_fatal_machine(bench->map, &bench->map->pools[i], machine));

    assert_true(remove_host(bench, 7) && map_edit_finish(&bench->edit));
    assert_true(domains_become_fatal(bench->map, bench->edit.map, bench->edit.map->pools, why));
    assert_string_equal(why, "pool default would stop tolerating the loss of machine big");
}

static void the_map_does_without_copies_that_would_crowd_onto_a_machine(void **state)
{
    struct bench *bench = *state;
    for (unsigned i = 0; i < 3; i++) {
        char address[ADDRESS_BYTES_MAX];
        snprintf(address, sizeof address, "tcp://big:%u", 7600 + i);
        assert_true(map_edit_move_host(&bench->edit, &bench->map->hosts[i].id, address));
    }
    assert_true(map_edit_set_code(&bench->edit, "default", code_plain(3, 1)));
    commit(bench);
    assert_int_equal(own_count(bench), 3);
}

/* Release 0.3.0 counts three racks here, and keeps three copies of the map. */
static void the_map_does_not_grow_by_itself_because_hosts_share_a_machine(void **state)
{
    struct bench *bench = *state;
    add(bench, 6, 6, 0);
    for (unsigned i = 0; i < 4; i++)
        assert_true(map_edit_set_rack(&bench->edit, &bench->map->hosts[i].id, "a"));
    assert_true(map_edit_set_code(&bench->edit, "default", code_plain(3, 1)));
    commit(bench);
    assert_int_equal(own_count(bench), 3);
    snprintf(bench->map->hosts[5].address, sizeof bench->map->hosts[5].address, "tcp://h5:7601");
    assert_false(map_can_be_stronger(bench->map, &(struct host_set){0}));
}

static void a_host_takes_and_leaves_the_name_of_a_machine_with_its_address(void **state)
{
    struct bench *bench = *state;
    static const struct {
        const char *former, *address, *name, *result;
    } cases[] = {
        {"", "tcp://h1:2", "", "m1"},
        {"tcp://h1:2", "tcp://h1:2", "own", "own"},
        {"tcp://h1:2", "tcp://h9:2", "m1", ""},
        {"tcp://h8:2", "tcp://h9:2", "m1", "m1"}, /* Each disk has an address of its own. */
        {"tcp://h8:2", "tcp://h2:2", "m1", ""},
    };
    assert_true(map_edit_set_machine(&bench->edit, &bench->map->hosts[0].id, "m1"));
    commit(bench);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct map_host host = host_of(6, 0);
        snprintf(host.address, sizeof host.address, "%s", cases[i].address);
        snprintf(host.machine, sizeof host.machine, "%s", cases[i].name);
        host_take_machine_of_mates(&host, cases[i].former, bench->map);
        assert_string_equal(host.machine, cases[i].result);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_sixth_host_gets_a_sixth_of_the_slots_and_nothing_else_moves),
        TEST(a_pool_that_an_edit_does_not_concern_moves_nothing),
        TEST(a_dead_host_is_rebuilt_by_all_hosts_that_are_up),
        TEST(a_host_that_is_removed_before_it_got_anything_moves_nothing),
        TEST(a_replacement_takes_exactly_the_old_slots),
        TEST(a_host_that_lost_its_disk_is_rebuilt_also_in_a_c0_without_incarnations),
        TEST(new_addresses_renew_the_shards_and_move_no_slot),
        TEST(members_keep_their_places_through_a_recode),
        TEST(a_cluster_grows_recodes_and_shrinks_evenly),
        TEST(small_pools_do_not_all_choose_the_same_hosts),
        TEST(a_name_is_taken_from_ready_until_it_is_out_of_the_map),
        TEST(an_incomplete_pool_that_blocks_a_removal_is_to_be_deleted),
        TEST(refusals_name_a_way_forward),
        TEST(any_edit_is_refused_or_leaves_no_slot_on_a_host_without_weight),
        TEST(the_map_does_not_grow_by_itself_because_hosts_share_a_machine),
        TEST(a_host_takes_and_leaves_the_name_of_a_machine_with_its_address),
        TEST(a_crowded_machine_is_left_alone_until_an_edit),
        TEST(the_map_does_without_copies_that_would_crowd_onto_a_machine),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
