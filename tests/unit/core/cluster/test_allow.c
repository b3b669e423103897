/* The allow-list: copies merge to the same list in any order, and a list has exactly one encoding. */
#include "core/cluster/allow.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static struct allow_list *list_of(const struct allow_record *records, unsigned count, struct allow_closing closing)
{
    struct allow_list *list;
    assert_int_equal(allow_create(&list, records, count, closing), AREG_OK);
    return list;
}

static struct allow_list *merge(const struct allow_list *a, const struct allow_list *b)
{
    struct allow_list *list;
    assert_int_equal(allow_merge(&list, a, b), AREG_OK);
    return list;
}

enum { SMALL_COUNT_MAX = 64 };

/* The position of a list among `lists`, which must hold it. */
static unsigned position_of(struct allow_list *const *lists, unsigned count, const struct allow_list *list)
{
    unsigned position = 0;
    while (position < count && !slice_equal(lists[position]->encoded, list->encoded))
        position++;
    assert_true(position < count);
    assert_memory_equal(lists[position]->digest, list->digest, DIGEST_BYTES);
    return position;
}

/* Check the laws on distinct lists whose merges are all among them. Takes the lists. */
static void check_laws(struct allow_list **lists, unsigned count)
{
    unsigned merged[SMALL_COUNT_MAX][SMALL_COUNT_MAX];
    for (unsigned a = 0; a < count; a++)
        for (unsigned b = 0; b < count; b++) {
            struct allow_list *both = merge(lists[a], lists[b]);
            merged[a][b] = position_of(lists, count, both);
            assert_int_equal(allow_covers(lists[a], lists[b]), merged[a][b] == a);
            allow_unref(both);
        }
    for (unsigned a = 0; a < count; a++) {
        assert_int_equal(merged[a][a], a);
        for (unsigned b = 0; b < count; b++) {
            assert_int_equal(merged[a][b], merged[b][a]);
            for (unsigned c = 0; c < count; c++)
                assert_int_equal(merged[merged[a][b]][c], merged[a][merged[b][c]]);
        }
        allow_unref(lists[a]);
    }
}

static void merging_records_of_one_key_is_commutative_associative_and_idempotent(void **)
{
    static const struct grant grants[8] = {
        {.role = ROLE_READ},        {ROLE_READ, 1, {"a"}}, {ROLE_READ, 1, {"b"}}, {ROLE_READ, 2, {"a", "b"}},
        {ROLE_READ, 2, {"a", "c"}}, {.role = ROLE_WRITE},  {.role = ROLE_ADMIN},  {.role = ROLE_HOST}};
    struct allow_list *lists[SMALL_COUNT_MAX];
    for (unsigned i = 0; i < SMALL_COUNT_MAX; i++) {
        const struct allow_record record = {
            .name = {i & 1 ? 'x' : 'y'}, .is_removed = i & 2, .version = i >> 2 & 1, .grant = grants[i >> 3]};
        lists[i] = list_of(&record, 1, (struct allow_closing){0});
    }
    check_laws(lists, SMALL_COUNT_MAX);
}

static void merging_lists_is_commutative_associative_and_idempotent(void **)
{
    struct allow_list *lists[SMALL_COUNT_MAX];
    for (unsigned i = 0; i < SMALL_COUNT_MAX; i++) {
        struct allow_record records[2];
        unsigned count = 0;
        for (uint8_t key = 0; key < 2; key++) {
            const unsigned age = i >> (2 * key) & 3; /* absent, added, removed, added again */
            if (age > 0)
                records[count++] = (struct allow_record){
                    .key = {{key}}, .name = "x", .grant.role = ROLE_READ, .is_removed = age == 2, .version = age};
        }
        lists[i] = list_of(records, count, (struct allow_closing){.is_closed = i & 16, .version = i >> 5});
    }
    check_laws(lists, SMALL_COUNT_MAX);
}

static void assert_wins(struct allow_record winner, struct allow_record loser)
{
    winner.name[0] = 'a'; /* by its name alone, it would lose */
    loser.name[0] = 'b';
    struct allow_list *list = list_of((struct allow_record[]){loser, winner}, 2, (struct allow_closing){0});
    assert_int_equal(list->record_count, 1);
    assert_string_equal(allow_find(list, &winner.key)->name, "a");
    allow_unref(list);
}

static void the_larger_version_wins_and_then_the_safer_record(void **)
{
    const struct allow_record reader = {.grant.role = ROLE_READ, .version = 1};
    const struct allow_record admin = {.grant.role = ROLE_ADMIN, .version = 1};
    const struct allow_record removed = {.grant.role = ROLE_ADMIN, .is_removed = true, .version = 1};
    assert_wins((struct allow_record){.grant.role = ROLE_ADMIN, .version = UINT64_C(1) << 32}, removed);
    assert_wins(removed, reader);
    assert_wins(reader, admin);
    assert_wins((struct allow_record){.grant = {ROLE_READ, 1, {"a"}}, .version = 1}, reader);
    /* Hosts of all releases must choose the same of two limited grants. */
    assert_wins((struct allow_record){.grant = {ROLE_READ, 2, {"a", "c"}}},
                (struct allow_record){.grant = {ROLE_READ, 2, {"a", "b"}}});

    struct allow_list *closed = list_of(NULL, 0, (struct allow_closing){true, 7});
    struct allow_list *open = list_of(NULL, 0, (struct allow_closing){false, 7});
    assert_true(allow_covers(closed, open));
    assert_int_equal(allow_next_version(closed), 8);
    allow_unref(closed);
    allow_unref(open);
}

static const struct allow_record samples[] = {
    {.key = {{2}}, .name = "web", .grant = {ROLE_WRITE, 2, {"a/", "b"}}, .version = 3},
    {.key = {{1}}, .name = "s1", .grant.role = ROLE_HOST, .is_removed = true, .version = 9},
    {.key = {{3}}, .name = "s1", .grant.role = ROLE_HOST},
};

static void clients_see_only_hosts_also_removed_ones(void **)
{
    struct allow_list *all = list_of(samples, 3, (struct allow_closing){0});
    struct allow_list *hosts;
    assert_int_equal(allow_select_hosts(&hosts, all), AREG_OK);
    assert_int_equal(hosts->record_count, 2);
    assert_null(allow_find(hosts, &samples[0].key));
    assert_true(allow_find(hosts, &samples[1].key)->is_removed);
    assert_int_equal(allow_next_version(all), 10);
    allow_unref(hosts);
    allow_unref(all);
}

/* Whether the bytes are accepted. If they are, they must be what the decoded records encode to. */
static bool is_accepted(const uint8_t *at, size_t bytes)
{
    struct allow_list *list;
    const enum areg_error error = allow_decode(&list, slice_borrow(at, bytes));
    if (error) {
        assert_int_equal(error, AREG_EINVAL);
        return false;
    }
    struct allow_list *again = list_of(list->records, list->record_count, list->closing);
    assert_true(slice_equal(again->encoded, slice_borrow(at, bytes)));
    allow_unref(again);
    allow_unref(list);
    return true;
}

static void only_canonical_bytes_are_decoded(void **)
{
    enum { CLOSED_OFFSET = 1, FIRST_KEY_OFFSET = 14 };
    struct allow_list *list = list_of(samples, 3, (struct allow_closing){true, 4});
    const size_t bytes = list->encoded.bytes;
    uint8_t copy[256] = {0};
    memcpy(copy, list->encoded.at, bytes);
    for (size_t cut = 0; cut <= bytes + 1; cut++)
        assert_int_equal(is_accepted(copy, cut), cut == bytes);
    for (size_t i = 0; i < bytes; i++) {
        for (unsigned value = 0; value < 256; value++) {
            copy[i] = (uint8_t)value;
            const bool is_valid = is_accepted(copy, bytes);
            if (i == CLOSED_OFFSET || i == FIRST_KEY_OFFSET) /* a boolean; a key that must stay below the next */
                assert_int_equal(is_valid, value < 2);
        }
        copy[i] = list->encoded.at[i];
    }
    allow_unref(list);
}

static void invalid_records_are_refused(void **)
{
    static const struct allow_record records[] = {
        {.name = "", .grant.role = ROLE_READ},
        {.name = "a b", .grant.role = ROLE_READ},
        {.name = "a", .grant.role = ROLE_OPEN},
        {.name = "a", .grant.role = ROLE_HOST + 1},
        {.name = "a", .grant = {ROLE_ADMIN, 1, {"p"}}},
        {.name = "a", .grant = {ROLE_READ, 1, {""}}},
        {.name = "a", .grant = {ROLE_READ, GRANT_PREFIX_COUNT_MAX + 1, {"p"}}},
        {.name = "a", .grant.role = ROLE_READ, .version = UINT64_MAX},
    };
    struct allow_list *list;
    for (size_t i = 0; i < sizeof records / sizeof records[0]; i++)
        assert_int_equal(allow_create(&list, &records[i], 1, (struct allow_closing){0}), AREG_EINVAL);
    assert_int_equal(allow_create(&list, NULL, 0, (struct allow_closing){.version = UINT64_MAX}), AREG_EINVAL);
}

static void only_readers_and_writers_have_prefixes_and_none_is_empty(void **)
{
    for (enum role role = ROLE_READ; role <= ROLE_HOST; role++) {
        for (unsigned empty = 0; empty <= GRANT_PREFIX_COUNT_MAX; empty++) {
            struct allow_record record = {
                .name = "a", .grant = {role, GRANT_PREFIX_COUNT_MAX}, .version = UINT64_MAX - 1};
            struct allow_list *list = NULL;
            struct allow_list *decoded;
            for (unsigned i = 0; i < GRANT_PREFIX_COUNT_MAX; i++)
                memset(record.grant.prefixes[i], 'a' + (int)i, i == empty ? 0 : GRANT_PREFIX_BYTES_MAX);
            const bool is_valid = role <= ROLE_WRITE && empty == GRANT_PREFIX_COUNT_MAX;
            assert_int_equal(allow_create(&list, &record, 1, (struct allow_closing){0}),
                             is_valid ? AREG_OK : AREG_EINVAL);
            if (!list)
                continue;
            assert_int_equal(allow_decode(&decoded, list->encoded), AREG_OK);
            assert_true(grant_equal(&decoded->records[0].grant, &record.grant));
            allow_unref(decoded);
            allow_unref(list);
        }
    }
}

static void a_key_that_differs_in_one_byte_is_another_key(void **)
{
    for (size_t i = 0; i < sizeof(struct public_key); i++) {
        struct allow_record records[2] = {{.name = "a", .grant.role = ROLE_ADMIN},
                                          {.name = "a", .grant.role = ROLE_READ}};
        records[1].key.bytes[i] = 1;
        struct allow_list *one = list_of(records, 1, (struct allow_closing){0});
        struct allow_list *both = list_of(records, 2, (struct allow_closing){0});
        assert_null(allow_find(one, &records[1].key));
        assert_false(allow_covers(one, both));
        assert_int_equal(allow_find(both, &records[0].key)->grant.role, ROLE_ADMIN);
        assert_int_equal(allow_find(both, &records[1].key)->grant.role, ROLE_READ);
        allow_unref(one);
        allow_unref(both);
    }
}

static void the_later_closing_counts_and_at_equal_versions_the_closed_one(void **)
{
    struct allow_list *closed = list_of(NULL, 0, (struct allow_closing){true, 7});
    for (uint64_t version = 6; version <= 8; version++) {
        struct allow_list *open = list_of(NULL, 0, (struct allow_closing){false, version});
        struct allow_list *both = merge(open, closed);
        assert_int_equal(both->closing.is_closed, version <= 7);
        assert_int_equal(allow_next_version(both), version <= 7 ? 8 : 9);
        allow_unref(both);
        allow_unref(open);
    }
    allow_unref(closed);
}

static void clients_see_no_admin_and_each_record_counts_for_the_next_version(void **)
{
    for (unsigned latest = 0; latest < ROLE_HOST; latest++) {
        struct allow_record records[ROLE_HOST];
        for (uint8_t i = 0; i < ROLE_HOST; i++)
            records[i] = (struct allow_record){.key = {{i}},
                                               .name = "a",
                                               .grant.role = ROLE_READ + i,
                                               .is_removed = i % 2,
                                               .version = i == latest ? 5 : 2};
        struct allow_list *all = list_of(records, ROLE_HOST, (struct allow_closing){true, 3});
        struct allow_list *hosts;
        assert_int_equal(allow_next_version(all), 6);
        assert_int_equal(allow_select_hosts(&hosts, all), AREG_OK);
        assert_int_equal(hosts->record_count, 1);
        assert_true(hosts->records[0].grant.role == ROLE_HOST && hosts->closing.is_closed);
        allow_unref(hosts);
        allow_unref(all);
    }
}

static void a_list_stays_until_its_last_reference_is_dropped(void **)
{
    struct allow_list *list = list_of(samples, 3, (struct allow_closing){0});
    assert_null(allow_ref(NULL));
    assert_ptr_equal(allow_ref(list), list);
    assert_int_equal(list->reference_count, 2);
    allow_unref(list);
    assert_true(list->reference_count == 1 && is_accepted(list->encoded.at, list->encoded.bytes));
    allow_unref(list);
}

static void a_full_list_takes_no_new_key_but_still_removals(void **)
{
    struct allow_record *records = calloc(ALLOW_RECORD_COUNT_MAX + 1, sizeof *records);
    for (unsigned i = 0; i <= ALLOW_RECORD_COUNT_MAX; i++)
        records[i] =
            (struct allow_record){.key = {{(uint8_t)i, (uint8_t)(i >> 8)}}, .name = "a", .grant.role = ROLE_READ};
    struct allow_list *full = list_of(records, ALLOW_RECORD_COUNT_MAX, (struct allow_closing){0});
    struct allow_list *more = list_of(&records[ALLOW_RECORD_COUNT_MAX], 1, (struct allow_closing){0});
    records[0].is_removed = true;
    struct allow_list *removal = list_of(records, 1, (struct allow_closing){0});
    struct allow_list *list;
    assert_true(is_accepted(full->encoded.at, full->encoded.bytes));
    assert_int_equal(allow_merge(&list, full, more), AREG_ETOOBIG);
    list = merge(full, removal);
    assert_true(allow_find(list, &records[0].key)->is_removed);
    allow_unref(list);
    for (unsigned i = 0; i < ALLOW_RECORD_COUNT_MAX; i++)
        memset(records[i].name, 'a', HOST_ID_BYTES_MAX);
    assert_int_equal(allow_create(&list, records, ALLOW_RECORD_COUNT_MAX, (struct allow_closing){0}), AREG_ETOOBIG);
    allow_unref(removal);
    allow_unref(more);
    allow_unref(full);
    free(records);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(merging_records_of_one_key_is_commutative_associative_and_idempotent),
        cmocka_unit_test(merging_lists_is_commutative_associative_and_idempotent),
        cmocka_unit_test(the_larger_version_wins_and_then_the_safer_record),
        cmocka_unit_test(clients_see_only_hosts_also_removed_ones),
        cmocka_unit_test(only_canonical_bytes_are_decoded),
        cmocka_unit_test(invalid_records_are_refused),
        cmocka_unit_test(only_readers_and_writers_have_prefixes_and_none_is_empty),
        cmocka_unit_test(a_key_that_differs_in_one_byte_is_another_key),
        cmocka_unit_test(the_later_closing_counts_and_at_equal_versions_the_closed_one),
        cmocka_unit_test(clients_see_no_admin_and_each_record_counts_for_the_next_version),
        cmocka_unit_test(a_list_stays_until_its_last_reference_is_dropped),
        cmocka_unit_test(a_full_list_takes_no_new_key_but_still_removals),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
