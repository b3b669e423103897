/*
 * Which exports may enter a folder of backups.
 */
#include "client/cli/backup_guard.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

/* An export of one pool, whose keys are numbers. */
struct night {
    uint64_t cluster_id; /* 0, and no incarnation: release 0.3.0 has written it */
    uint64_t incarnation;
    uint64_t writer;        /* of all tags */
    uint64_t rewrite_count; /* of all keys */
    uint64_t day;
    uint64_t first_key;
    uint64_t restored_id;
    uint64_t flags;
    struct areg_export_pool pool;
};

static struct guard guard;

static struct night usual(void)
{
    return (struct night){.cluster_id = 1, .incarnation = 1, .writer = 1, .pool = {"main", 100, 1 << 20, 0, {0}}};
}

/* The admin overrules every refusal. */
static enum guard_verdict add(struct night night)
{
    static struct checked_export next;
    char why[WHY_TEXT_BYTES] = "";
    next = (struct checked_export){.report = {.id = guard.last.report.id + 1,
                                              .flags = night.flags,
                                              .begin_ms = night.day * 24 * 3600 * 1000,
                                              .cluster_id = night.cluster_id,
                                              .incarnations = {night.incarnation},
                                              .restored_id = night.restored_id,
                                              .pool_count = 1,
                                              .pools = {night.pool}}};
    for (uint64_t key = night.first_key; key < night.first_key + night.pool.key_count; key++)
        guard_note_key(&guard, &next,
                       &(struct areg_export_entry){.key = &key,
                                                   .key_bytes = sizeof key,
                                                   .state = "value",
                                                   .tag = {1 + night.rewrite_count, night.writer}});
    const enum guard_verdict verdict = guard_judge(&guard, &next, why);
    assert_int_equal(why[0] != 0, guard_is_refusal(verdict));
    guard_admit(&guard, &next.report, verdict);
    guard.last = next;
    return verdict;
}

static void begin(struct night night)
{
    guard = (struct guard){0};
    assert_int_equal(add(night), GUARD_ACCEPT);
}

static void a_cluster_is_known_by_its_file_and_by_a_host_or_a_tag(void **)
{
    static const struct {
        struct night night;
        enum guard_verdict verdict;
    } cases[] = {
        {{.cluster_id = 1, .incarnation = 1, .writer = 2, .first_key = 500}, GUARD_ACCEPT},
        {{.cluster_id = 1, .incarnation = 2, .writer = 1}, GUARD_ACCEPT},
        {{.cluster_id = 1, .incarnation = 2, .writer = 2}, GUARD_FOREIGN},
        {{.cluster_id = 1, .incarnation = 2, .writer = 2, .restored_id = 2}, GUARD_SUCCESSOR},
        {{.cluster_id = 1, .incarnation = 2, .writer = 2, .restored_id = 1}, GUARD_FOREIGN},
        {{.cluster_id = 2, .incarnation = 2, .writer = 2, .restored_id = 2}, GUARD_FOREIGN},
        {{.cluster_id = 1, .incarnation = 1, .writer = 1, .flags = AREG_EXPORT_HALF_RESTORED}, GUARD_HALF_RESTORED},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct night night = cases[i].night;
        night.pool = usual().pool;
        begin(usual());
        add(usual());
        assert_int_equal(add(night), cases[i].verdict);
    }
}

static void a_file_that_names_no_cluster_needs_a_common_tag_or_most_of_its_keys(void **)
{
    for (unsigned i = 0; i < 4; i++) {
        struct night night = usual();
        begin((struct night){.writer = 1, .pool = night.pool});
        night.writer += i % 2;
        night.rewrite_count = i % 2;
        night.first_key = i < 2 ? 10 : 90;
        assert_int_equal(add(night), i == 3 ? GUARD_FOREIGN : GUARD_ACCEPT);
    }
}

static void a_file_that_names_no_cluster_keeps_out_a_twin_and_a_rehearsal(void **)
{
    for (unsigned i = 0; i < 2; i++) {
        struct night night = usual();
        begin((struct night){.writer = 1, .pool = night.pool});
        night.writer++;
        night.rewrite_count = i;
        night.restored_id = i ? 99 : 0;
        assert_int_equal(add(night), GUARD_FOREIGN);
    }
}

static void keys_with_a_ttl_may_be_gone_only_near_their_time(void **)
{
    for (uint64_t day = 0; day < 2000; day += 1 + day / 16) {
        struct night night = usual();
        night.pool = (struct areg_export_pool){.name = "main", .ttl_counts = {100, 100, 100, 100}};
        begin(night);
        night.day = day;
        night.pool = (struct areg_export_pool){.name = "main"};
        assert_int_equal(add(night), day < 8 ? GUARD_LOSS : GUARD_ACCEPT);
    }
}

static void a_slow_decline_needs_the_admin_at_each_half(void **)
{
    struct night night = usual();
    for (begin(night); night.pool.key_count-- > 0;) {
        const uint64_t left = night.pool.key_count;
        const bool is_half = left == 49 || left == 24 || left == 11 || left == 5 || left <= 1;
        assert_int_equal(add(night), is_half ? GUARD_LOSS : GUARD_ACCEPT);
    }
}

static void only_data_that_is_known_to_be_gone_is_a_loss(void **)
{
    static const struct {
        struct areg_export_pool pool;
        enum guard_verdict verdict;
    } cases[] = {
        {{"main", 100, 1 << 19, 0, {0}}, GUARD_ACCEPT},
        {{"main", 100, (1 << 19) - 1, 0, {0}}, GUARD_LOSS},
        {{"main", 100, UINT64_MAX, 0, {0}}, GUARD_ACCEPT},
        {{"main", 0, 0, 100, {0}}, GUARD_ACCEPT},
        {{"main", 10, 0, 10, {0}}, GUARD_LOSS},
        {{"other", 100, 1 << 20, 0, {0}}, GUARD_LOSS},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct night night = usual();
        begin(night);
        night.pool = cases[i].pool;
        assert_int_equal(add(night), cases[i].verdict);
    }
}

/* ---------------------------------------------------------------- single exports */

static struct checked_export tonight;
static char objection[WHY_TEXT_BYTES];

/* The folder has one export with this pool, and tonight's is the same so far. */
static void begin_with(struct areg_export_pool pool)
{
    guard =
        (struct guard){.last.report = {.id = 1, .begin_ms = 1, .incarnations = {1}, .pool_count = 1, .pools = {pool}}};
    peaks_raise(&guard.peaks, &guard.last.report);
    tonight = guard.last;
}

static enum guard_verdict judge(void)
{
    objection[0] = 0;
    return guard_judge(&guard, &tonight, objection);
}

static void note(struct checked_export *checked, uint64_t key, struct areg_export_entry entry)
{
    entry.key = &key;
    entry.key_bytes = sizeof key;
    entry.state = entry.state ? entry.state : "value";
    guard_note_key(&guard, checked, &entry);
}

static void without_incarnations_a_key_vouches_for_its_cluster_by_its_tag(void **)
{
    static const struct {
        struct areg_tag earlier;
        struct areg_export_entry entry;
        uint64_t same_key_count;
        uint64_t same_tag_count;
    } cases[] = {
        {{5, 1}, {.tag = {5, 1}}, 0, 1},
        {{5, 1}, {.tag = {5, 2}}, 0, 0},
        {{5, 1}, {.tag = {4, 1}}, 0, 0},
        {{5, 1}, {.tag = {6, 1}}, 1, 0},
        {{5, 1}, {.tag = {5, 1}, .ttl_ms = 1}, 0, 0},
        {{5, 1}, {.tag = {6, 1}, .state = "deleted"}, 0, 0},
        {{0, 0}, {.state = "lost"}, 1, 0},
        {{UINT32_MAX, 1}, {.tag = {4, 1}}, 0, 0},
        {{UINT64_C(1) << 32, 1}, {.tag = {4, 1}}, 1, 0}, /* of a large object */
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        begin_with(usual().pool);
        note(&guard.last, 7, (struct areg_export_entry){.tag = cases[i].earlier});
        note(&tonight, 7, cases[i].entry);
        note(&tonight, 8, (struct areg_export_entry){.tag = {9, 1}});
        assert_int_equal(tonight.same_key_count, cases[i].same_key_count);
        assert_int_equal(tonight.same_tag_count, cases[i].same_tag_count);
    }
}

static void the_samples_are_the_same_in_any_order_and_half_of_them_must_be_found(void **)
{
    enum { KEY_COUNT = 16 * GUARD_SAMPLE_COUNT };
    begin_with(usual().pool);
    for (uint64_t key = 0; key < KEY_COUNT; key++) {
        note(&guard.last, key, (struct areg_export_entry){.tag = {1, 1}});
        note(&tonight, KEY_COUNT - 1 - key, (struct areg_export_entry){.tag = {1, 1}});
    }
    assert_memory_equal(tonight.samples, guard.last.samples, sizeof tonight.samples);
    tonight.same_tag_count = tonight.report.incarnations[0] = 0;
    tonight.same_key_count = GUARD_SAMPLE_COUNT / 2;
    assert_int_equal(judge(), GUARD_ACCEPT);
    tonight.same_key_count--;
    assert_int_equal(judge(), GUARD_FOREIGN);
}

static void any_common_host_proves_the_cluster_and_only_two_ids_disprove_it(void **)
{
    begin_with(usual().pool);
    for (uint64_t i = 0; i < 8; i++) {
        guard.last.report.incarnations[i] = 10 + i;
        tonight.report.incarnations[i] = 20 + i;
    }
    guard.last.report.restored_id = tonight.report.incarnations[0]; /* the fields that follow the arrays */
    tonight.report.restored_id = guard.last.report.incarnations[0];
    assert_int_equal(judge(), GUARD_FOREIGN);
    tonight.report.incarnations[7] = guard.last.report.incarnations[7];
    for (unsigned i = 0; i < 3; i++) {
        guard.last.report.cluster_id = i & 1;
        tonight.report.cluster_id = i & 2;
        assert_int_equal(judge(), GUARD_ACCEPT);
    }
    guard.last.report.cluster_id = 1;
    tonight.report.pool_count = 0;
    assert_int_equal(judge(), GUARD_FOREIGN);
}

static void a_loss_is_more_than_half_and_has_a_least_size(void **)
{
    static const struct {
        struct areg_export_pool before;
        struct areg_export_pool after;
        const char *why;
    } cases[] = {
        {{"p", 7, 0, 0, {0}},
         {"p", 3, 0, 0, {0}},
         "the pool p has shrunk from 7 to 3 keys (if it often does, add --may-shrink p)"},
        {{"p", 5, 0, 0, {0}}, {"p", 2, 0, 0, {0}}, ""},
        {{"", 1, 0, 0, {0}},
         {"", 0, 0, 0, {0}},
         "the pool of the cluster file has shrunk from 1 to 0 keys (if it often does, add --may-shrink '')"},
        {{"p", 1, 65536, 0, {0}}, {"p", 1, 1, 0, {0}}, ""},
        {{"p", 1, 65536, 0, {0}}, {"p", 1, 0, 0, {0}}, "the pool p has shrunk from 64"},
        {{"p", 1, UINT64_C(5) << 32, 0, {0}}, {"p", 1, UINT64_C(2) << 32, 0, {0}}, "the pool p has shrunk from 20"},
        {{"p", UINT64_C(5) << 32, 0, 0, {0}}, {"p", UINT64_C(2) << 32, 0, 0, {0}}, "the pool p has shrunk"},
        {{"p", UINT64_C(5) << 32, 0, 0, {0}}, {"p", UINT64_C(3) << 32, 0, 0, {0}}, ""},
        {{"p", 1, UINT64_MAX, 0, {0}}, {"p", 1, 1, 0, {0}}, ""},
        /* The first export with a set-up names the pools of the cluster file. */
        {{"", 10, 1 << 20, 0, {0}}, {"p", 3, 0, 2, {0}}, ""},
        {{"", 10, 1 << 20, 0, {0}}, {"p", 2, 0, 2, {0}}, "the pool of the cluster file has shrunk from 10 to 4"},
        /* Keys with two days to live. */
        {{"p", 4, 0, 0, {6, 6}}, {"p", 4, 0, 0, {1}}, ""},
        {{"p", 4, 0, 0, {6, 6}}, {"p", 4, 0, 0, {0}}, "the pool p has shrunk from 10 to 4"},
        {{"p", 4, 0, 0, {6, 0}}, {"p", 4, 0, 0, {0}}, ""},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        begin_with(cases[i].before);
        tonight.report.pools[0] = cases[i].after;
        assert_int_equal(judge(), cases[i].why[0] ? GUARD_LOSS : GUARD_ACCEPT);
        assert_memory_equal(objection, cases[i].why, strlen(cases[i].why));
        tonight.report.missing_shard_count = 1;
        assert_int_equal(judge(), GUARD_ACCEPT);
        tonight.is_in_complete_chain = true;
        assert_int_equal(judge(), cases[i].why[0] ? GUARD_LOSS : GUARD_ACCEPT);
    }
}

static void an_export_must_cover_the_pools_and_the_setup_of_the_last_one(void **)
{
    begin_with(usual().pool);
    tonight.report.flags = AREG_EXPORT_HAS_SETUP;
    assert_int_equal(judge(), GUARD_ACCEPT);
    guard.last.report.flags = AREG_EXPORT_HAS_SETUP;
    tonight.report.flags = 0;
    assert_true(judge() == GUARD_LOSS && strstr(objection, "lacks the pools and the allow-list"));
    strcpy(tonight.report.pool, "main");
    assert_true(judge() == GUARD_LOSS && strstr(objection, "covers other pools"));
    guard = (struct guard){0};
    assert_int_equal(judge(), GUARD_ACCEPT);
}

static void each_pool_has_its_own_peak_which_ends_with_the_pool(void **)
{
    begin_with(usual().pool);
    struct areg_backup_report *report = &tonight.report;
    for (report->pool_count = 0; report->pool_count < POOL_COUNT_MAX; report->pool_count++) {
        struct areg_export_pool *pool = &report->pools[report->pool_count];
        *pool = (struct areg_export_pool){.key_count = 10};
        snprintf(pool->name, sizeof pool->name, "p%zu", report->pool_count);
    }
    peaks_raise(&guard.peaks, report);
    assert_true(guard.peaks.count == POOL_COUNT_MAX && !guard.exempt_pools);
    assert_true(judge() == GUARD_LOSS && strcmp(objection, "the pool main has vanished") == 0);
    guard.exempt_pools = (const char *const[]){"other", "main"};
    guard.exempt_count = 1;
    assert_int_equal(judge(), GUARD_LOSS);
    guard.exempt_count = 2;
    assert_int_equal(judge(), GUARD_ACCEPT);
    guard_admit(&guard, report, GUARD_ACCEPT);
    guard.exempt_count = 0;
    assert_int_equal(judge(), GUARD_ACCEPT);
    report->pools[POOL_COUNT_MAX - 1].key_count = 4;
    assert_true(judge() == GUARD_LOSS && strstr(objection, "p63 has shrunk from 10 to 4"));
    report->pool_count = 1;
    guard_admit(&guard, report, GUARD_ACCEPT);
    report->pools[report->pool_count++] = (struct areg_export_pool){.name = "new"};
    guard_admit(&guard, report, GUARD_ACCEPT);
    assert_int_equal(judge(), GUARD_ACCEPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cluster_is_known_by_its_file_and_by_a_host_or_a_tag),
        cmocka_unit_test(a_file_that_names_no_cluster_needs_a_common_tag_or_most_of_its_keys),
        cmocka_unit_test(a_file_that_names_no_cluster_keeps_out_a_twin_and_a_rehearsal),
        cmocka_unit_test(keys_with_a_ttl_may_be_gone_only_near_their_time),
        cmocka_unit_test(a_slow_decline_needs_the_admin_at_each_half),
        cmocka_unit_test(only_data_that_is_known_to_be_gone_is_a_loss),
        cmocka_unit_test(without_incarnations_a_key_vouches_for_its_cluster_by_its_tag),
        cmocka_unit_test(the_samples_are_the_same_in_any_order_and_half_of_them_must_be_found),
        cmocka_unit_test(any_common_host_proves_the_cluster_and_only_two_ids_disprove_it),
        cmocka_unit_test(a_loss_is_more_than_half_and_has_a_least_size),
        cmocka_unit_test(an_export_must_cover_the_pools_and_the_setup_of_the_last_one),
        cmocka_unit_test(each_pool_has_its_own_peak_which_ends_with_the_pool),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
