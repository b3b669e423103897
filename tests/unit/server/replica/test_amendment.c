/* Changes of a host's allow-list: what a full list takes, and what the log shows. */
#include "server/replica/amendment.h"
#include "tests/unit/server/daemon/scratch.h"

static struct allow_record record_of(unsigned number, enum role role, uint64_t version)
{
    struct allow_record record = {
        .key.bytes = {(uint8_t)(number >> 8), (uint8_t)number}, .grant.role = role, .version = version};
    snprintf(record.name, sizeof record.name, "k%u", number);
    return record;
}

static struct allow_list *list_of(const struct allow_record *records, unsigned count, bool is_closed)
{
    struct allow_list *list = NULL;
    assert_int_equal(allow_create(&list, records, count, (struct allow_closing){is_closed, 0}), AREG_OK);
    return list;
}

static struct allow_list *readers(unsigned count)
{
    struct allow_record *records = calloc(count + 1, sizeof *records);
    for (unsigned i = 0; i < count; i++)
        records[i] = record_of(i, ROLE_READ, 0);
    struct allow_list *list = list_of(records, count, false);
    free(records);
    return list;
}

static void a_full_list_takes_removals_and_the_closing_but_no_new_key(void **)
{
    struct allow_record records[] = {record_of(7, ROLE_READ, 1), record_of(ALLOW_RECORD_COUNT_MAX, ROLE_READ, 1)};
    records[0].is_removed = true;
    struct allow_list *changes = list_of(records, 2, true);
    for (unsigned count = ALLOW_RECORD_COUNT_MAX - 1; count <= ALLOW_RECORD_COUNT_MAX; count++) {
        struct allow_list *list = readers(count);
        struct allow_list *merged;
        bool is_partial;
        assert_int_equal(amendment_merge(&merged, list, changes, &is_partial), AREG_OK);
        assert_int_equal(is_partial, count == ALLOW_RECORD_COUNT_MAX);
        assert_int_equal(!allow_find(merged, &records[1].key), is_partial);
        assert_true(allow_find(merged, &records[0].key)->is_removed);
        assert_true(merged->closing.is_closed);
        allow_unref(merged);
        allow_unref(list);
    }
    allow_unref(changes);
}

static void the_log_names_what_has_changed(void **)
{
    char text[AMENDMENT_TEXT_BYTES];
    struct allow_record records[] = {record_of(0, ROLE_READ, 5), record_of(1, ROLE_WRITE, 1),
                                     record_of(2, ROLE_READ, 1), record_of(3, ROLE_HOST, 1)};
    records[2].is_removed = true;
    struct allow_list *before = readers(3);
    struct allow_list *after = list_of(records, 4, false);
    assert_true(amendment_print(before, after, text));
    assert_string_equal(text, "k1 (write, key 00010000) changed, k2 (read, key 00020000) removed, "
                              "k3 (host, key 00030000) added");
    assert_false(amendment_print(after, after, text));
    allow_unref(before);
    allow_unref(after);
}

static void many_changes_are_counted(void **)
{
    char text[AMENDMENT_TEXT_BYTES];
    struct allow_list *before = readers(0);
    struct allow_list *after = readers(100);
    assert_true(amendment_print(before, after, text));
    assert_contains(text, "k7 (read, key 00070000) added, and 92 more");
    allow_unref(before);
    allow_unref(after);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_list_takes_removals_and_the_closing_but_no_new_key),
        cmocka_unit_test(the_log_names_what_has_changed),
        cmocka_unit_test(many_changes_are_counted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
