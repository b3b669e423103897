/*
 * Which exports may enter a folder of backups.
 */
#include "client/cli/backup_guard.h"

#include <setjmp.h>
#include <stdarg.h>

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

static void a_cluster_is_known_by_its_file_and_by_a_host_or_a_tag(void **state)
{
    (void)state;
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

static void a_file_that_names_no_cluster_needs_a_common_tag_or_most_of_its_keys(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 4; i++) {
        struct night night = usual();
        begin((struct night){.writer = 1, .pool = night.pool});
        night.writer += i % 2;
        night.rewrite_count = i % 2;
        night.first_key = i < 2 ? 10 : 90;
        assert_int_equal(add(night), i == 3 ? GUARD_FOREIGN : GUARD_ACCEPT);
    }
}

static void a_file_that_names_no_cluster_keeps_out_a_twin_and_a_rehearsal(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 2; i++) {
        struct night night = usual();
        begin((struct night){.writer = 1, .pool = night.pool});
        night.writer++;
        night.rewrite_count = i;
        night.restored_id = i ? 99 : 0;
        assert_int_equal(add(night), GUARD_FOREIGN);
    }
}

static void keys_with_a_ttl_may_be_gone_only_near_their_time(void **state)
{
    (void)state;
    for (uint64_t day = 0; day < 200; day++) {
        struct night night = usual();
        night.pool = (struct areg_export_pool){.name = "main", .ttl_counts = {100, 100, 100, 100}};
        begin(night);
        night.day = day;
        night.pool = (struct areg_export_pool){.name = "main"};
        assert_int_equal(add(night), day < 8 ? GUARD_LOSS : GUARD_ACCEPT);
    }
}

static void a_slow_decline_needs_the_admin_at_each_half(void **state)
{
    (void)state;
    struct night night = usual();
    for (begin(night); night.pool.key_count-- > 0;) {
        const uint64_t left = night.pool.key_count;
        const bool is_half = left == 49 || left == 24 || left == 11 || left == 5 || left <= 1;
        assert_int_equal(add(night), is_half ? GUARD_LOSS : GUARD_ACCEPT);
    }
}

static void only_data_that_is_known_to_be_gone_is_a_loss(void **state)
{
    (void)state;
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cluster_is_known_by_its_file_and_by_a_host_or_a_tag),
        cmocka_unit_test(a_file_that_names_no_cluster_needs_a_common_tag_or_most_of_its_keys),
        cmocka_unit_test(a_file_that_names_no_cluster_keeps_out_a_twin_and_a_rehearsal),
        cmocka_unit_test(keys_with_a_ttl_may_be_gone_only_near_their_time),
        cmocka_unit_test(a_slow_decline_needs_the_admin_at_each_half),
        cmocka_unit_test(only_data_that_is_known_to_be_gone_is_a_loss),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
