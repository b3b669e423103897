/* Near misses: requests made by hand that lie just inside, and just outside, the prefixes and pools of a key. */
#include "server/replica/guard.h"

#include "core/cluster/grant_limits.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define KEY(literal) {.at = (const uint8_t *)(literal), .bytes = sizeof(literal) - 1}

/* The first shards of the pools; each has two. The pool GONE was deleted, and LATER is not in the map yet. */
enum {
    LEFT = 0,
    MIDDLE = 2,
    RIGHT = 4,
    WEB = POOL_SHARD_SPAN,
    WEB2 = 2 * POOL_SHARD_SPAN,
    FILES = 3 * POOL_SHARD_SPAN,
    GONE = 4 * POOL_SHARD_SPAN,
    DYING = 5 * POOL_SHARD_SPAN,
    LATER = 6 * POOL_SHARD_SPAN,
};

static const struct map MAP = {
    .next_pool_number = 6,
    .pool_count = 7,
    .pools = {{.pool = {.name = "left", .shard_first = LEFT, .shard_count = 2}, .state = POOL_READY},
              {.pool = {.name = "middle", .shard_first = MIDDLE, .shard_count = 2}, .state = POOL_READY},
              {.pool = {.name = "right", .shard_first = RIGHT, .shard_count = 2}, .state = POOL_READY},
              {.pool = {.name = "web", .shard_first = WEB, .shard_count = 2}, .state = POOL_READY},
              {.pool = {.name = "web2", .shard_first = WEB2, .shard_count = 2}, .state = POOL_READY},
              {.pool = {.name = "files", .shard_first = FILES, .shard_count = 2, .kind = POOL_OBJECTS},
               .state = POOL_READY},
              {.pool = {.name = "dying", .shard_first = DYING, .shard_count = 2}, .state = POOL_DELETING}},
};

/** Every form of a request that reads or changes registers. */
static const struct form {
    struct request request;
    enum role role_min;
} FORMS[] = {
    {{.kind = MESSAGE_GET_TAG}, ROLE_WRITE},
    {{.kind = MESSAGE_GET_TAG, .may_exceed_quota = true}, ROLE_WRITE},
    {{.kind = MESSAGE_GET_DATA, .get_data.want = WANT_TAGS}, ROLE_READ},
    {{.kind = MESSAGE_GET_DATA, .get_data.want = WANT_NEWEST}, ROLE_READ},
    {{.kind = MESSAGE_GET_DATA, .get_data.want = WANT_TAG}, ROLE_READ},
    {{.kind = MESSAGE_PUT_DATA}, ROLE_WRITE},
    {{.kind = MESSAGE_PUT_DATA, .put_data.entry.flags = ENTRY_TOMBSTONE}, ROLE_WRITE},
    {{.kind = MESSAGE_PUT_DATA, .put_data.replaces_corrupt = true}, ROLE_WRITE},
    {{.kind = MESSAGE_DIRECT_PUT}, ROLE_WRITE},
    {{.kind = MESSAGE_CONFIRM}, ROLE_WRITE},
    {{.kind = MESSAGE_CLAIM}, ROLE_WRITE},
    {{.kind = MESSAGE_ADOPT}, ROLE_HOST},
    {{.kind = MESSAGE_SETTLE, .settle.goal = SETTLE_TAG}, ROLE_READ},
    {{.kind = MESSAGE_SETTLE, .settle.goal = SETTLE_VALUE}, ROLE_READ},
    {{.kind = MESSAGE_LIST_KEYS}, ROLE_READ},
    {{.kind = MESSAGE_LIST_KEYS, .list_keys = {.after = KEY("app/x")}}, ROLE_READ},
    {{.kind = MESSAGE_LIST_KEYS, .list_keys = {.parts = 1, .wants_values = true}}, ROLE_READ},
    {{.kind = MESSAGE_LIST_KEYS, .list_keys = {.wants_summaries = true, .delimiter = KEY("/")}}, ROLE_READ},
    {{.kind = MESSAGE_WATCH, .watch = {.shard_count = 1}}, ROLE_READ},
    {{.kind = MESSAGE_WATCH, .watch = {.shard_count = 1, .is_exact = true}}, ROLE_READ},
    {{.kind = MESSAGE_WATCH, .watch = {.shard_count = 1, .cursor = KEY("app/x"), .is_prompt = true}}, ROLE_READ},
};
enum { FORM_COUNT = sizeof FORMS / sizeof *FORMS };

/** Where the kind has no key, a field that the host ignores gets one that would be allowed. */
static struct request request_of(const struct form *form, uint32_t shard, struct slice key)
{
    struct request request = form->request;
    request.shard = shard;
    request.key = request_has_key(&request) ? key : (struct slice)KEY("app/decoy");
    if (request.kind == MESSAGE_LIST_KEYS)
        request.list_keys.prefix = key;
    if (request.kind == MESSAGE_WATCH)
        request.watch.prefix = key;
    return request;
}

static struct grant grant_of(enum role role, const struct grant_limits *limits)
{
    struct grant grant = {.role = role};
    assert_null(grant_set(&grant, limits));
    return grant;
}

enum verdict { INSIDE, OUTSIDE, TOO_EARLY };

/** For each form, from a reader and from a writer. */
static void expect_with(const struct map *map, const struct grant_limits *limits, uint32_t shard, struct slice key,
                        enum verdict verdict)
{
    for (unsigned i = 0; i < 2 * FORM_COUNT; i++) {
        const struct grant grant = grant_of(i % 2 ? ROLE_WRITE : ROLE_READ, limits);
        const struct request request = request_of(&FORMS[i / 2], shard, key);
        const enum role role = shard == MAP_SHARD ? ROLE_READ : grant.role;
        const enum denial expected = role < FORMS[i / 2].role_min ? DENIAL_ROLE
                                     : verdict == INSIDE          ? DENIAL_NONE
                                                                  : DENIAL_PREFIX;
        const enum denial denial = guard_judge(&grant, map, &request);
        if (denial != expected || guard_awaits_map(&grant, map, &request) != (verdict == TOO_EARLY))
            fail_msg("form %u of a %s key, in shard %u for \"%.*s\": denial %d", i / 2, role_name(grant.role), shard,
                     (int)key.bytes, (const char *)key.at, denial);
    }
}

static void expect(const struct grant_limits *limits, uint32_t shard, struct slice key, enum verdict verdict)
{
    expect_with(&MAP, limits, shard, key, verdict);
}

static const struct slice ANY_KEY = KEY("app/k");

/* ---------------------------------------------------------------- keys */

/** `head_bytes` of a key come before its name. */
static void expect_only_prefix(const struct grant_limits *limits, uint32_t shard, size_t head_bytes, const char *prefix)
{
    static const uint8_t tails[] = {0, 1, '/', 'x', 0xff};
    uint8_t key[AREG_KEY_BYTES_MAX];
    const size_t end = head_bytes + strlen(prefix);
    memset(key, 'n', sizeof key);
    memcpy(key + head_bytes, prefix, end - head_bytes);
    expect(limits, shard, slice_borrow(key, end), INSIDE);
    expect(limits, shard, slice_borrow(key, sizeof key), INSIDE);
    expect(limits, shard, slice_borrow(key + 1, end + 1), OUTSIDE);
    for (size_t i = 0; i < sizeof tails; i++) {
        key[end] = tails[i];
        expect(limits, shard, slice_borrow(key, end + 1), INSIDE);
    }
    for (size_t i = 0; i < end; i++) /* The rest of the prefix is still there, behind the end of the key. */
        expect(limits, shard, slice_borrow(key, i), OUTSIDE);
    for (size_t i = head_bytes; i < end; i++) {
        const uint8_t right = key[i];
        const uint8_t wrongs[] = {(uint8_t)(right - 1), (uint8_t)(right + 1), right ^ 0x20, right ^ 0x80, 0};
        for (size_t j = 0; j < sizeof wrongs; j++) {
            key[i] = wrongs[j];
            expect(limits, shard, slice_borrow(key, end), OUTSIDE);
            expect(limits, shard, slice_borrow(key, end + 9), OUTSIDE);
        }
        key[i] = right;
    }
    memmove(key + 1, key, sizeof key - 1);
    key[0] = '#';
    expect(limits, shard, slice_borrow(key, end + 1), OUTSIDE);
}

static void each_byte_of_each_prefix_counts(void **)
{
    char longest[GRANT_PREFIX_BYTES_MAX + 1] = "L";
    memset(longest + 1, 'o', GRANT_PREFIX_BYTES_MAX - 1);
    struct grant_limits limits = {.prefix_count = GRANT_PREFIX_COUNT_MAX,
                                  .prefixes = {"app/", "5", "dir/sub/", longest, "\xc3\xa4/", "e f", "\377x", "zed"}};
    for (unsigned i = 0; i < limits.prefix_count; i++)
        expect_only_prefix(&limits, MIDDLE, 0, limits.prefixes[i]);
    longest[GRANT_PREFIX_BYTES_MAX - strlen("\377key:")] = '\0';
    limits.prefix_count = GRANT_PREFIX_COUNT_MAX - 2;
    limits.pools[limits.pool_count++] = "web";
    limits.pools[limits.pool_count++] = "files";
    for (unsigned i = 0; i < limits.prefix_count; i++) {
        expect_only_prefix(&limits, WEB + 1, 0, limits.prefixes[i]);
        expect_only_prefix(&limits, FILES + 1, 1, limits.prefixes[i]);
    }
}

static void in_an_object_pool_the_prefix_applies_to_the_name_of_the_object(void **)
{
    static const struct slice inside[] = {KEY("napp/"), KEY("papp/a\0iddd"), KEY("uapp/a\0id"), KEY("npub")};
    static const struct slice outside[] = {KEY(""),        KEY("n"),         KEY("p"),         KEY("app/a"),
                                           KEY("napp"),    KEY("papp\0/id"), KEY("pub"),       KEY("pub/x\0id"),
                                           KEY("nnapp/a"), KEY("px\0app/"),  KEY("uapp\0app/")};
    const struct grant_limits limits = {1, 2, {"files"}, .prefixes = {"app/", "pub"}};
    for (size_t i = 0; i < sizeof inside / sizeof *inside; i++)
        expect(&limits, FILES, inside[i], INSIDE);
    for (size_t i = 0; i < sizeof outside / sizeof *outside; i++) {
        expect(&limits, FILES, outside[i], OUTSIDE);
        expect(&(struct grant_limits){1, .pools = {"files"}}, FILES, outside[i], INSIDE);
    }
}

static void the_marks_of_a_stored_grant_are_no_prefixes(void **)
{
    const struct grant_limits limits = {1, 1, {"web"}, .prefixes = {"app/"}};
    const struct grant grant = grant_of(ROLE_READ, &limits);
    for (unsigned i = 0; i < grant.prefix_count; i++)
        expect(&limits, WEB, slice_borrow(grant.prefixes[i], strlen(grant.prefixes[i])), OUTSIDE);
    expect(&limits, WEB, (struct slice)KEY("web"), OUTSIDE);
}

/* ---------------------------------------------------------------- pools */

static void a_key_with_pools_reaches_each_of_their_shards_and_no_neighbour(void **)
{
    for (unsigned own = 0; own < 2 * MAP.pool_count; own++) {
        const struct pool *const pool = &MAP.pools[own / 2].pool;
        const struct grant_limits limits = {
            3, .pools = {"we", own % 2 ? pool->name : "WEB", own % 2 ? "web22" : pool->name}};
        for (unsigned other = 0; other < MAP.pool_count; other++)
            for (uint32_t i = 0; i < 2; i++)
                expect(&limits, MAP.pools[other].pool.shard_first + i, ANY_KEY, other == own / 2 ? INSIDE : OUTSIDE);
        expect(&limits, RIGHT + 2, ANY_KEY, OUTSIDE);
        expect(&limits, MAP_SHARD - 1, ANY_KEY, OUTSIDE);
    }
}

static void a_key_with_only_prefixes_reaches_only_the_pools_of_the_cluster_file(void **)
{
    const struct grant_limits limits = {.prefix_count = 1, .prefixes = {"app/"}};
    static const uint32_t others[] = {WEB, WEB + 1, FILES, GONE, DYING, LATER, UINT32_MAX};
    for (unsigned has_map = 0; has_map < 2; has_map++) {
        const struct map *const map = has_map ? &MAP : NULL;
        expect_with(map, &limits, LEFT, ANY_KEY, INSIDE);
        expect_with(map, &limits, RIGHT + 1, ANY_KEY, INSIDE);
        expect_with(map, &limits, LEFT, (struct slice)KEY("napp/"), OUTSIDE);
        for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
            expect_with(map, &limits, others[i], ANY_KEY, OUTSIDE);
            expect_with(map, &limits, others[i], (struct slice)KEY("napp/"), OUTSIDE);
            expect_with(map, &(struct grant_limits){0}, others[i], ANY_KEY, INSIDE);
            expect_with(map, &(struct grant_limits){.has_no_holds = true}, others[i], ANY_KEY, INSIDE);
            expect_with(map, &(struct grant_limits){0, 1, .prefixes = {"app/"}, true}, others[i], ANY_KEY, OUTSIDE);
        }
    }
}

static void a_host_that_cannot_know_the_pool_lets_nothing_pass_and_denies_nothing_for_good(void **)
{
    const struct grant_limits limits = {1, 1, {"left"}, .prefixes = {"app/"}};
    expect_with(NULL, &limits, LEFT, ANY_KEY, TOO_EARLY);
    expect_with(NULL, &limits, WEB, ANY_KEY, TOO_EARLY);
    expect(&limits, LATER, ANY_KEY, TOO_EARLY);
    expect(&limits, LATER + POOL_SHARD_SPAN, ANY_KEY, TOO_EARLY);
    const struct grant grant = grant_of(ROLE_READ, &limits);
    assert_false(guard_awaits_map(&grant, NULL, &(struct request){.kind = MESSAGE_HINT, .shard = LATER}));
}

static void only_a_pool_that_is_wholly_gone_is_left_to_the_replica(void **)
{
    const struct grant_limits limits = {1, 1, {"web"}, .prefixes = {"app/"}};
    expect(&limits, GONE, ANY_KEY, INSIDE);
    expect(&limits, GONE, (struct slice)KEY("other"), OUTSIDE);
    expect(&limits, DYING, ANY_KEY, OUTSIDE);
}

static void every_key_reads_the_map_and_only_admins_and_hosts_write_its_shard(void **)
{
    static const struct grant_limits limits[] = {
        {0}, {0, 1, .prefixes = {"app/"}}, {0, 1, .prefixes = {MAP_KEY}}, {1, .pools = {"web"}}};
    for (size_t i = 0; i < sizeof limits / sizeof *limits; i++) {
        expect(&limits[i], MAP_SHARD, (struct slice)KEY(MAP_KEY), INSIDE);
        expect_with(NULL, &limits[i], MAP_SHARD, ANY_KEY, INSIDE);
    }
    expect(&limits[0], MAP_SHARD - 1, ANY_KEY, INSIDE);
    expect(&limits[0], MAP_SHARD + POOL_SHARD_SPAN, ANY_KEY, INSIDE);
    expect(&limits[1], MAP_SHARD + POOL_SHARD_SPAN, ANY_KEY, OUTSIDE);
    const struct request put = {.kind = MESSAGE_PUT_DATA, .shard = MAP_SHARD, .key = KEY(MAP_KEY)};
    for (enum role role = ROLE_OPEN; role <= ROLE_HOST; role++)
        assert_int_equal(guard_judge(&(struct grant){.role = role}, &MAP, &put),
                         role == ROLE_READ || role == ROLE_WRITE ? DENIAL_ROLE : DENIAL_NONE);
}

static void a_watch_is_allowed_only_if_all_its_shards_are(void **)
{
    static const char *const names[] = {"left", "middle", "right"};
    for (unsigned pools = 1; pools < 8; pools++) {
        struct grant_limits limits = {0};
        for (unsigned i = 0; i < 3; i++)
            if (pools >> i & 1)
                limits.pools[limits.pool_count++] = names[i];
        const struct grant grant = grant_of(ROLE_READ, &limits);
        for (uint32_t first = 0; first <= RIGHT + 2; first++) {
            struct request watch = {.kind = MESSAGE_WATCH, .shard = first};
            assert_int_equal(guard_judge(&grant, &MAP, &watch), DENIAL_PREFIX);
            for (bool is_inside = true; first + watch.watch.shard_count <= RIGHT + 2;) {
                is_inside = is_inside && (pools >> (first + watch.watch.shard_count) / 2 & 1);
                watch.watch.shard_count++;
                assert_int_equal(guard_judge(&grant, &MAP, &watch), is_inside ? DENIAL_NONE : DENIAL_PREFIX);
            }
        }
    }
}

/* ---------------------------------------------------------------- other kinds */

static void limits_neither_add_a_kind_to_a_role_nor_take_one_without_registers_away(void **)
{
    static const uint32_t shards[] = {LEFT, WEB, FILES, GONE, LATER};
    for (unsigned i = 0; i < 2 * (MESSAGE_KIND_MAX + 1); i++) {
        const struct grant plain = {.role = i % 2 ? ROLE_WRITE : ROLE_READ};
        const struct grant limited = grant_of(plain.role, &(struct grant_limits){1, 1, {"web"}, .prefixes = {"app/"}});
        struct request request = {.kind = (enum message_kind)(i / 2), .key = KEY("other")};
        const enum denial by_role = guard_judge(&plain, &MAP, &request);
        bool has_form = false;
        for (unsigned j = 0; j < FORM_COUNT; j++)
            has_form |= FORMS[j].request.kind == request.kind && request.kind != MESSAGE_SETTLE;
        for (size_t j = 0; j < sizeof shards / sizeof *shards; j++) {
            request.shard = shards[j];
            assert_int_equal(guard_judge(&limited, &MAP, &request), has_form && !by_role ? DENIAL_PREFIX : by_role);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_byte_of_each_prefix_counts),
        cmocka_unit_test(in_an_object_pool_the_prefix_applies_to_the_name_of_the_object),
        cmocka_unit_test(the_marks_of_a_stored_grant_are_no_prefixes),
        cmocka_unit_test(a_key_with_pools_reaches_each_of_their_shards_and_no_neighbour),
        cmocka_unit_test(a_key_with_only_prefixes_reaches_only_the_pools_of_the_cluster_file),
        cmocka_unit_test(a_host_that_cannot_know_the_pool_lets_nothing_pass_and_denies_nothing_for_good),
        cmocka_unit_test(only_a_pool_that_is_wholly_gone_is_left_to_the_replica),
        cmocka_unit_test(every_key_reads_the_map_and_only_admins_and_hosts_write_its_shard),
        cmocka_unit_test(a_watch_is_allowed_only_if_all_its_shards_are),
        cmocka_unit_test(limits_neither_add_a_kind_to_a_role_nor_take_one_without_registers_away),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
