/* The guard's table of roles, and prefixes. */
#include "server/replica/guard.h"

#include "core/cluster/grant_limits.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static struct slice text(const char *string)
{
    return slice_borrow(string, strlen(string));
}

static void every_role_may_send_exactly_its_kinds(void **)
{
    /* By the first letter: open, read, write, admin, host. Other kinds are denied to all. */
    static const char *const allowed[256] = {
        [MESSAGE_HELLO] = "orwah",
        [MESSAGE_GET_TAG] = "owah",
        [MESSAGE_GET_DATA] = "orwah",
        [MESSAGE_PUT_DATA] = "owah",
        [MESSAGE_CONFIRM] = "owah",
        [MESSAGE_LIST_KEYS] = "orwah",
        [MESSAGE_STATUS] = "orwah",
        [MESSAGE_READ_CONFIG] = "orwah",
        [MESSAGE_WRITE_CONFIG] = "oah",
        [MESSAGE_PREPARE] = "oah",
        [MESSAGE_ACCEPT] = "oah",
        [MESSAGE_JOIN] = "oah",
        [MESSAGE_FINALIZE] = "oah",
        [MESSAGE_HINT] = "orwah",
        [MESSAGE_ADOPT] = "oh",
        [MESSAGE_TRANSFER] = "oah",
        [MESSAGE_REGISTER] = "oh",
        [MESSAGE_CLAIM] = "owah",
        [MESSAGE_SETTLE] = "orwah",
        [MESSAGE_ALLOW] = "ah",
        [MESSAGE_SCRUB] = "oah",
        [MESSAGE_READ_HISTORY] = "orwah",
        [MESSAGE_WRITE_HISTORY] = "oah",
        [MESSAGE_RESCUE] = "oah",
        [MESSAGE_LIST_LOST] = "oah",
        [MESSAGE_READ_MAP] = "orwah",
        [MESSAGE_WRITE_MAP] = "oah",
        [MESSAGE_WATCH] = "orwah",
        [MESSAGE_READ_SETTINGS] = "orwah",
        [MESSAGE_WRITE_SETTINGS] = "oah",
        [MESSAGE_DIRECT_PUT] = "owah",
    };
    for (unsigned kind = 0; kind < 256; kind++) {
        for (enum role role = ROLE_OPEN; role <= ROLE_HOST; role++) {
            const struct request request = {.kind = (enum message_kind)kind, .key = text("k")};
            const bool is_allowed = allowed[kind] && strchr(allowed[kind], role_name(role)[0]);
            assert_int_equal(guard_judge(&(struct grant){.role = role}, NULL, &request),
                             is_allowed ? DENIAL_NONE : DENIAL_ROLE);
        }
    }
}

static void keys_and_listings_must_begin_with_one_of_the_prefixes(void **)
{
    const struct grant grant = {.role = ROLE_WRITE, .prefix_count = 2, .prefixes = {"app/", "b", "unused"}};
    static const struct {
        const char *key;
        enum denial denial;
    } cases[] = {{"app/", DENIAL_NONE}, {"app/x", DENIAL_NONE},   {"bx", DENIAL_NONE},      {"app", DENIAL_PREFIX},
                 {"", DENIAL_PREFIX},   {"App/x", DENIAL_PREFIX}, {"xapp/", DENIAL_PREFIX}, {"unused", DENIAL_PREFIX}};
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct slice key = text(cases[i].key);
        const struct request requests[] = {
            {.kind = MESSAGE_GET_TAG, .key = key},
            {.kind = MESSAGE_GET_DATA, .key = key},
            {.kind = MESSAGE_PUT_DATA, .key = key},
            {.kind = MESSAGE_CONFIRM, .key = key},
            {.kind = MESSAGE_CLAIM, .key = key},
            {.kind = MESSAGE_SETTLE, .key = key, .settle.goal = SETTLE_TAG},
            {.kind = MESSAGE_SETTLE, .key = key, .settle.goal = SETTLE_VALUE},
            {.kind = MESSAGE_LIST_KEYS, .list_keys = {.prefix = key, .after = text("app/")}},
            {.kind = MESSAGE_WATCH, .watch = {.shard_count = 1, .prefix = key}},
        };
        for (unsigned j = 0; j < sizeof requests / sizeof requests[0]; j++)
            assert_int_equal(guard_judge(&grant, NULL, &requests[j]), cases[i].denial);
    }
}

static void only_a_key_that_may_write_pauses_writers(void **)
{
    const struct request pause = {MESSAGE_WATCH, .hold = {1, .time_ms = 1}, .watch.shard_count = 1};
    assert_int_equal(guard_judge(&(struct grant){.role = ROLE_READ}, NULL, &pause), DENIAL_ROLE);
    assert_int_equal(guard_judge(&(struct grant){.role = ROLE_WRITE}, NULL, &pause), DENIAL_NONE);
    const struct request of_map = {MESSAGE_WATCH, .shard = MAP_SHARD, .hold = pause.hold, .watch.shard_count = 1};
    assert_int_equal(guard_judge(&(struct grant){.role = ROLE_WRITE}, NULL, &of_map), DENIAL_ROLE);
    const struct request read = {MESSAGE_GET_DATA, .hold = pause.hold, .key = text("k")};
    assert_int_equal(guard_judge(&(struct grant){.role = ROLE_READ}, NULL, &read), DENIAL_NONE);
}

static void prefixes_do_not_limit_requests_without_a_key(void **)
{
    const struct grant grant = {.role = ROLE_READ, .prefix_count = 1, .prefixes = {"app/"}};
    static const enum message_kind kinds[] = {MESSAGE_HELLO, MESSAGE_STATUS, MESSAGE_READ_CONFIG, MESSAGE_HINT,
                                              MESSAGE_SETTLE};
    for (unsigned i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        assert_int_equal(guard_judge(&grant, NULL, &(struct request){.kind = kinds[i]}), DENIAL_NONE);
    assert_int_equal(guard_judge(&grant, NULL, &(struct request){.kind = MESSAGE_GET_TAG, .key = text("x")}),
                     DENIAL_ROLE);
}

static enum denial judge_put(const struct grant *grant, const struct map *map, uint32_t shard, const char *key)
{
    return guard_judge(grant, map, &(struct request){.kind = MESSAGE_PUT_DATA, .shard = shard, .key = text(key)});
}

static void a_key_reaches_only_its_pools_and_cannot_write_the_map(void **)
{
    static struct map map = {
        .next_pool_number = 3,
        .pool_count = 3,
        .pools = {{.pool = {.name = "default", .shard_count = 1}, .state = POOL_READY},
                  {.pool = {.name = "a", .shard_first = POOL_SHARD_SPAN, .shard_count = 1}, .state = POOL_READY},
                  {.pool = {.name = "b", .shard_first = 2 * POOL_SHARD_SPAN, .shard_count = 1}, .state = POOL_READY}}};
    const struct request later = {.kind = MESSAGE_GET_DATA, .shard = 3 * POOL_SHARD_SPAN, .key = text("app/")};
    const struct request read = {.kind = MESSAGE_GET_DATA, .shard = MAP_SHARD, .key = text(MAP_KEY)};
    struct grant grant = {.role = ROLE_WRITE};
    assert_int_equal(judge_put(&grant, &map, POOL_SHARD_SPAN, "k"), DENIAL_NONE);
    assert_int_equal(judge_put(&grant, &map, MAP_SHARD, MAP_KEY), DENIAL_ROLE);

    struct grant_limits limits = {.prefix_count = 1, .prefixes = {"app/"}};
    assert_null(grant_set(&grant, &limits));
    assert_int_equal(judge_put(&grant, &map, 0, "app/k"), DENIAL_NONE);
    assert_int_equal(judge_put(&grant, &map, POOL_SHARD_SPAN, "app/k"), DENIAL_PREFIX);
    assert_false(guard_awaits_map(&grant, &map, &later));

    limits.pools[limits.pool_count++] = "a";
    assert_null(grant_set(&grant, &limits));
    assert_int_equal(judge_put(&grant, &map, POOL_SHARD_SPAN, "app/k"), DENIAL_NONE);
    assert_int_equal(judge_put(&grant, &map, POOL_SHARD_SPAN, "k"), DENIAL_PREFIX);
    assert_int_equal(judge_put(&grant, &map, 2 * POOL_SHARD_SPAN, "app/k"), DENIAL_PREFIX);
    assert_int_equal(judge_put(&grant, &map, 0, "app/k"), DENIAL_PREFIX);
    assert_int_equal(guard_judge(&grant, &map, &read), DENIAL_NONE);
    struct request watch = {MESSAGE_WATCH, .shard = POOL_SHARD_SPAN, .watch = {1, text("app/")}};
    assert_int_equal(guard_judge(&grant, &map, &watch), DENIAL_NONE);
    watch.shard = 2 * POOL_SHARD_SPAN;
    assert_int_equal(guard_judge(&grant, &map, &watch), DENIAL_PREFIX);
    map.pools[2].state = POOL_DELETING; /* Other hosts may still have its data. */
    assert_int_equal(judge_put(&grant, &map, 2 * POOL_SHARD_SPAN, "app/k"), DENIAL_PREFIX);
    assert_true(guard_awaits_map(&grant, &map, &later));
    for (unsigned i = 0; i < grant.prefix_count; i++) /* as a host of 0.1.0 sees them */
        assert_int_equal((uint8_t)grant.prefixes[i][0], 255);
}

static void a_watch_cannot_reach_into_a_neighbouring_pool(void **)
{
    static const struct map map = {
        .next_pool_number = 1,
        .pool_count = 2,
        .pools = {{.pool = {.name = "a", .shard_count = 2}, .state = POOL_READY},
                  {.pool = {.name = "b", .shard_first = 2, .shard_count = 1}, .state = POOL_READY}}};
    struct grant grant = {.role = ROLE_READ};
    assert_null(grant_set(&grant, &(struct grant_limits){.pool_count = 1, .pools = {"a"}}));
    struct request watch = {MESSAGE_WATCH, .watch.shard_count = 2};
    assert_int_equal(guard_judge(&grant, &map, &watch), DENIAL_NONE);
    watch.watch.shard_count++;
    assert_int_equal(guard_judge(&grant, &map, &watch), DENIAL_PREFIX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_role_may_send_exactly_its_kinds),
        cmocka_unit_test(keys_and_listings_must_begin_with_one_of_the_prefixes),
        cmocka_unit_test(only_a_key_that_may_write_pauses_writers),
        cmocka_unit_test(prefixes_do_not_limit_requests_without_a_key),
        cmocka_unit_test(a_key_reaches_only_its_pools_and_cannot_write_the_map),
        cmocka_unit_test(a_watch_cannot_reach_into_a_neighbouring_pool),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
