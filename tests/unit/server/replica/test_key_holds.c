/* The rules by which a host grants holds (docs/internals/protocol.md, "Holds"). */
#include "core/base/time_units.h"
#include "core/cluster/map.h"
#include "server/replica/key_holds.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { RIVAL = 2, YOUNG = 9, OLD = 7 };

enum { SECOND_POOL = 10, THIRD_POOL = POOL_SHARD_SPAN, NO_POOL = 2 * POOL_SHARD_SPAN };

static const struct map map = {.pool_count = 4,
                               .pools = {{.pool = {.shard_first = 0, .shard_count = SECOND_POOL}},
                                         {.pool = {.shard_first = SECOND_POOL, .shard_count = 2}},
                                         {.pool = {.shard_first = MAP_SHARD, .shard_count = 1}},
                                         {.pool = {.shard_first = THIRD_POOL, .shard_count = 2}}}};

struct host {
    struct key_holds holds;
    uint64_t now_ms;
    uint32_t shard;
    char key[16];
    bool has_no_holds; /* the sender's key */
};

static bool admits(struct host *host, struct request request)
{
    request.shard = host->shard;
    request.key = slice_borrow(host->key, strlen(host->key));
    return key_holds_admit(&host->holds, SECOND + host->now_ms * MS, host->has_no_holds ? NULL : &map, &request);
}

static struct key_hold hold_of(uint64_t id)
{
    return (struct key_hold){.id = id, .age_ms = id == OLD ? 100000 : 100, .time_ms = 100};
}

static bool reads(struct host *host, struct key_hold hold)
{
    return admits(host, (struct request){.kind = MESSAGE_GET_DATA, .hold = hold});
}

static bool claims(struct host *host, uint64_t id)
{
    return admits(host, (struct request){.kind = MESSAGE_CLAIM, .hold.id = id, .claim.ballot = {10, 100 + id}});
}

static bool puts_value(struct host *host, uint64_t id)
{
    return admits(host, (struct request){.kind = MESSAGE_PUT_DATA, .put_data.entry.tag = {10, 100 + id}});
}

static void a_hold_denies_only_other_claims_of_its_key_until_its_put(void **)
{
    struct host host = {.key = "a"};
    assert_true(reads(&host, hold_of(OLD)));
    assert_true(reads(&host, (struct key_hold){0}) && puts_value(&host, RIVAL) && claims(&host, OLD));
    assert_true(admits(&host, (struct request){.kind = MESSAGE_CLAIM, .hold.passes = true}));
    assert_false(claims(&host, RIVAL));
    host.shard = 1; /* perhaps of another pool */
    assert_true(claims(&host, RIVAL));
    host.shard = 0;
    assert_true(puts_value(&host, OLD) && claims(&host, RIVAL));
    key_holds_fini(&host.holds);
}

static void a_claim_of_an_old_client_passes_when_it_is_repeated(void **)
{
    struct host host = {.key = "a"};
    struct request claim = {.kind = MESSAGE_CLAIM, .claim.ballot = {10, 1}};
    assert_true(reads(&host, hold_of(OLD)));
    assert_false(admits(&host, claim));
    claim.claim.ballot.w = 2;
    assert_false(admits(&host, claim));
    claim.hold.id = RIVAL;
    assert_false(admits(&host, claim));
    assert_true(admits(&host, (struct request){.kind = MESSAGE_CLAIM, .claim.ballot = {10, 1}}));
    key_holds_fini(&host.holds);
}

static void a_hold_ends_with_its_time_or_its_own_release(void **)
{
    struct host host = {.key = "a"};
    assert_true(reads(&host, hold_of(OLD)) && reads(&host, (struct key_hold){.id = YOUNG}));
    assert_false(claims(&host, RIVAL));
    assert_true(reads(&host, (struct key_hold){.id = OLD}) && claims(&host, RIVAL));
    assert_true(reads(&host, hold_of(OLD)));
    host.now_ms += hold_of(OLD).time_ms;
    assert_true(claims(&host, RIVAL));
    key_holds_fini(&host.holds);
}

static void the_older_call_is_next_and_replaces_a_holder_only_if_it_has_other_holds(void **)
{
    struct host host = {.key = "a"};
    struct key_hold wide = hold_of(OLD);
    wide.has_others = true;
    assert_true(reads(&host, hold_of(YOUNG)));
    assert_false(reads(&host, hold_of(OLD)));
    assert_true(reads(&host, (struct key_hold){.id = YOUNG}));
    assert_false(reads(&host, hold_of(YOUNG)));
    assert_true(reads(&host, (struct key_hold){.id = OLD}) && reads(&host, hold_of(YOUNG)) && reads(&host, wide));
    assert_false(claims(&host, YOUNG));
    key_holds_fini(&host.holds);
}

static void a_reader_that_asks_without_end_leaves_writers_half_of_the_time(void **)
{
    enum { RUN_MS = 60000 };
    struct host host = {.key = "a"};
    unsigned denied_ms = 0;
    unsigned wait_ms = 0;
    for (; host.now_ms < RUN_MS; host.now_ms++) {
        reads(&host, (struct key_hold){1 + host.now_ms, UINT32_MAX, UINT32_MAX, .has_others = true});
        wait_ms = claims(&host, RIVAL) ? 0 : wait_ms + 1;
        denied_ms += wait_ms > 0;
        assert_true(wait_ms <= HOLD_MS_MAX);
    }
    assert_in_range(denied_ms, 1, RUN_MS / 2 + HOLD_MS_MAX);
    key_holds_fini(&host.holds);
}

static void reads_pass_without_a_hold_in_the_map_and_when_the_table_is_full(void **)
{
    enum { KEY_COUNT = 10000 };
    struct host host = {.key = "a", .shard = MAP_SHARD};
    assert_true(reads(&host, hold_of(OLD)) && claims(&host, RIVAL));
    host.shard = 0;
    unsigned held_count = 0;
    for (unsigned i = 0; i < KEY_COUNT; i++) {
        snprintf(host.key, sizeof host.key, "%u", i);
        assert_true(reads(&host, hold_of(OLD)));
        held_count += !claims(&host, RIVAL);
    }
    assert_in_range(held_count, 1000, KEY_COUNT / 2);
    key_holds_fini(&host.holds);
}

/* Ask for holds on these keys, all shards of the pool in turn, or count those that are held. */
static unsigned use_keys(struct host *host, uint32_t pool_first, unsigned key_count, bool asks)
{
    unsigned held_count = 0;
    for (unsigned i = 0; i < key_count; i++) {
        host->shard = pool_first + i % 2;
        snprintf(host->key, sizeof host->key, "%u", i);
        assert_true(!asks || reads(host, hold_of(OLD)));
        held_count += !claims(host, RIVAL);
    }
    return held_count;
}

static void the_holds_of_one_pool_leave_each_other_pool_its_share(void **)
{
    enum { FEW = 128, MANY = 20000, PLACE_COUNT = 4096 };
    struct host host = {0};
    assert_int_equal(use_keys(&host, NO_POOL, FEW, true), 0);
    assert_int_equal(use_keys(&host, THIRD_POOL, FEW, true), FEW);
    assert_int_equal(use_keys(&host, 0, MANY, true), PLACE_COUNT - FEW);
    assert_int_equal(use_keys(&host, THIRD_POOL, FEW, false), FEW);
    assert_int_equal(use_keys(&host, SECOND_POOL, FEW, true), FEW);
    use_keys(&host, SECOND_POOL, MANY, true);
    use_keys(&host, THIRD_POOL, MANY, true);
    const uint32_t pools[] = {0, SECOND_POOL, THIRD_POOL};
    unsigned counts[3];
    for (unsigned i = 0; i < 3; i++) {
        counts[i] = use_keys(&host, pools[i], MANY, false);
        assert_in_range(counts[i], PLACE_COUNT * 5 / 16, PLACE_COUNT * 6 / 16);
    }
    for (unsigned i = 0; i < 3; i++) /* Pools with their shares do not take places back and forth. */
        assert_int_equal(use_keys(&host, pools[i], MANY, true), counts[i]);
    key_holds_fini(&host.holds);
}

static void pauses(struct host *host, uint64_t id, uint32_t time_ms)
{
    const struct watch_request watch = {.shard_count = 2, .prefix = slice_borrow("a", 1), .shows_versions = true};
    assert_true(admits(host, (struct request){MESSAGE_WATCH, .hold = {id, .time_ms = time_ms}, .watch = watch}));
}

static void a_pause_denies_only_the_claims_of_its_shards_and_prefix_until_its_release(void **)
{
    struct host host = {.key = "ab"};
    pauses(&host, OLD, PAUSE_MS_MAX);
    assert_false(claims(&host, RIVAL));
    assert_true(reads(&host, (struct key_hold){0}) && puts_value(&host, RIVAL));
    assert_true(admits(&host, (struct request){.kind = MESSAGE_CLAIM, .hold.passes = true}));
    assert_false(admits(&host, (struct request){MESSAGE_CLAIM, .hold = {.passes = true, .waits_for_pause = true}}));
    host.shard = 2;
    assert_true(claims(&host, RIVAL));
    host.shard = 1;
    host.key[0] = 'b';
    assert_true(claims(&host, RIVAL));
    host.key[0] = 'a';
    pauses(&host, YOUNG, 0);
    assert_false(claims(&host, RIVAL));
    pauses(&host, OLD, 0);
    assert_true(claims(&host, RIVAL));
    host.now_ms += PAUSE_MS_MAX;
    const struct watch_request all = {.shard_count = MAP_SHARD + 1, .shows_versions = true};
    assert_true(admits(&host, (struct request){MESSAGE_WATCH, .hold = {YOUNG, .time_ms = 100}, .watch = all}));
    assert_false(claims(&host, RIVAL));
    host.shard = MAP_SHARD;
    assert_true(claims(&host, RIVAL));
    key_holds_fini(&host.holds);
}

static void each_pool_has_its_own_pause(void **)
{
    struct host host = {.key = "a", .shard = SECOND_POOL};
    pauses(&host, OLD, PAUSE_MS_MAX);
    host.now_ms += PAUSE_MS_MAX - 1;
    host.shard = THIRD_POOL;
    pauses(&host, YOUNG, PAUSE_MS_MAX);
    assert_false(claims(&host, RIVAL));
    host.shard = SECOND_POOL;
    assert_false(claims(&host, RIVAL));
    host.now_ms += 1;
    host.shard = SECOND_POOL - 1; /* and the next one, whose pool has to rest */
    pauses(&host, RIVAL, PAUSE_MS_MAX);
    assert_false(claims(&host, RIVAL));
    host.shard = SECOND_POOL;
    assert_true(claims(&host, RIVAL));
    host.shard = SECOND_POOL - 2;
    assert_true(claims(&host, RIVAL));
    key_holds_fini(&host.holds);
}

static void a_key_without_holds_delays_nobody_and_only_its_claims_wait(void **)
{
    struct host host = {.key = "a", .has_no_holds = true};
    pauses(&host, OLD, PAUSE_MS_MAX);
    assert_true(reads(&host, hold_of(OLD)) && claims(&host, RIVAL));
    host.has_no_holds = false;
    assert_true(reads(&host, hold_of(YOUNG)));
    host.has_no_holds = true;
    assert_true(reads(&host, hold_of(OLD)));
    assert_false(claims(&host, OLD));
    key_holds_fini(&host.holds);
}

static void no_exporter_pauses_writers_for_longer_than_the_limit_or_half_of_the_time(void **)
{
    enum { TOTAL_MS = 20 * PAUSE_MS_MAX };
    struct host host = {.key = "a"};
    unsigned denied_ms = 0;
    for (unsigned run_ms = 0; host.now_ms < TOTAL_MS; host.now_ms++) {
        pauses(&host, 100 + host.now_ms / 7, UINT32_MAX);
        run_ms = claims(&host, RIVAL) ? 0 : run_ms + 1;
        denied_ms += run_ms > 0;
        assert_in_range(run_ms, 0, PAUSE_MS_MAX);
    }
    assert_in_range(denied_ms, TOTAL_MS / 4, TOTAL_MS / 2);
    key_holds_fini(&host.holds);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_hold_denies_only_other_claims_of_its_key_until_its_put),
        cmocka_unit_test(a_claim_of_an_old_client_passes_when_it_is_repeated),
        cmocka_unit_test(a_hold_ends_with_its_time_or_its_own_release),
        cmocka_unit_test(the_older_call_is_next_and_replaces_a_holder_only_if_it_has_other_holds),
        cmocka_unit_test(a_reader_that_asks_without_end_leaves_writers_half_of_the_time),
        cmocka_unit_test(reads_pass_without_a_hold_in_the_map_and_when_the_table_is_full),
        cmocka_unit_test(a_pause_denies_only_the_claims_of_its_shards_and_prefix_until_its_release),
        cmocka_unit_test(the_holds_of_one_pool_leave_each_other_pool_its_share),
        cmocka_unit_test(each_pool_has_its_own_pause),
        cmocka_unit_test(a_key_without_holds_delays_nobody_and_only_its_claims_wait),
        cmocka_unit_test(no_exporter_pauses_writers_for_longer_than_the_limit_or_half_of_the_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
