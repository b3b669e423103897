/*
 * Which pool of the cluster gets which pool of an export. import_text.h explains the notation.
 */
#include "import_text.h"

#include <stdio.h>

static const struct export_header full;
static const struct export_header next = {.since_id = FULL_ID};

/* NOLINTNEXTLINE(clang-analyzer-optin.performance.Padding): the order is that of the rows */
struct pool_case {
    const char *pools; /* of the file, one letter each; a capital one is deleted. "o" and "q" have objects */
    const char *file;
    const char *after;
    enum areg_error error;
    const char *said;
    const char *own_pool;
    const char *only_pool; /* of the file */
    uint64_t flags;
    bool has_second_file_pool;
    char mode; /* of the journal of the own pool, or else of "p" */
};

/* The cluster has the pools "default", "b" if it is wanted, "o" with objects, and "p" and "q" with registers. */
static void run_pool_case(const struct pool_case *row)
{
    struct export_header header = {0};
    target_open(POOL_PLAIN);
    if (row->has_second_file_pool)
        target_add_file_pool("b", "b/", POOL_PLAIN);
    target_add_pool("o", POOL_OBJECTS);
    target_add_pool("p", POOL_PLAIN);
    target_add_pool("q", POOL_PLAIN);
    target.own_pool = row->own_pool ? row->own_pool : "";
    snprintf(header.pool, sizeof header.pool, "%s", row->only_pool ? row->only_pool : "");
    file_begin(FULL_ID, header, "");
    for (const char *letter = row->pools; *letter; letter++)
        file_add_pool((char[]){(char)(*letter | ' '), 0}, strchr("oq", *letter) ? POOL_OBJECTS : POOL_PLAIN,
                      *letter < 'a' ? EXPORT_POOL_DELETED : 0);
    file_add_text(row->file);
    file_end();
    assert_int_equal(import_file(row->flags), row->error);
    assert_stored(row->after);
    if (row->said)
        assert_said(row->said);
    else
        assert_string_equal(target.problems, "");
    if (row->error && strstr(target.backup.report.detail, "nothing was written"))
        assert_int_equal(target.count, 0);
    assert_null(strstr(target.backup.report.detail, "areg-reconfig restore")); /* These files have no set-up. */
    if (row->only_pool && row->pools[0] && !row->own_pool)
        assert_int_equal(journal_of("", FULL_ID, "").last.id, 0);
    if (row->mode)
        assert_complete(row->own_pool ? row->own_pool : "p", FULL_ID, row->mode);
}

static void each_pool_of_the_file_goes_to_its_namesake(void **)
{
    static const struct pool_case rows[] = {
        {"op", "k=1 o:k={ab} p:k=2", "k=1 o:k={ab} p:k=2", .mode = 'd'},
        {"p", "p:k=e:secret", "p:k=e:secret", .only_pool = "p", .has_second_file_pool = true, .mode = 'd'},
        {"p", "p:k=1", "p:k=1", .flags = MORE, .mode = 'r'},
        {"p", "p:k=1", "p:k=1", .flags = KEEP, .mode = 'k'},
        {"P", "p:k=-", "p:k=-", .flags = MORE, .mode = 'd'},
        {"Bpx", "k=1 b:k=- p:k=2 x:k=3", "k=1 p:k=2", .flags = AREG_IMPORT_SKIP_POOLS, .has_second_file_pool = true},
        {"pq", "p:k=1 q:k={ab}", "p:k=1", .flags = AREG_IMPORT_SKIP_POOLS},
        {"Apz", "a:k=- p:k=1", "", AREG_EINVAL,
         .said =
             "lacks the pool z; nothing was written. Create it with|pool create z --code repl:3 --shards 2 --plain"},
        {"Ap", "a:k=- a:l=- p:k=1", .after = "p:k=1"},
        {"wx", "k=1", "", AREG_EINVAL, .said = "lacks the pools w, x; nothing was written. Create them"},
        {"wxy", "k=1", "", AREG_EINVAL, .said = "lacks the pools w, x, y; nothing"},
        {"vwxyz", "k=1", "", AREG_EINVAL, .said = "lacks the pools v, w, x and 2 more; nothing"},
        {"b", "b:k=1", "", AREG_EINVAL, "but here it is in the cluster file", .has_second_file_pool = true},
        {"q", "k=1", "", AREG_EINVAL, .said = "FILE has objects for the pool q, which is no object pool"},
        {"O", "k=1", "", AREG_EINVAL, .said = "FILE has registers for the pool o, which is an object pool"},
        /* The records that describe these pools were damaged. */
        {"", "k=1 p:k=2", .after = "k=1 p:k=2"},
        {"", "k=1 x:k=2", "k=1", AREG_EINVAL, .said = "lacks the pool x; create it"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++)
        run_pool_case(&rows[i]);
    assert_string_equal(target.problems, "");
}

static void a_client_with_a_pool_imports_only_into_that(void **)
{
    static const struct pool_case rows[] = {
        {"op", "k=1 o:k={ab} p:k=2", "p:k=2", .own_pool = "p", .has_second_file_pool = true, .mode = 'd'},
        {"x", "x:k=1", "p:k=1", .own_pool = "p", .only_pool = "x", .mode = 'd'},
        {"x", "x:k=e:secret", "", AREG_EINVAL, "bound to their pool", "p", .only_pool = "x"},
        {"", "k=1", "p:k=1", .own_pool = "p"},
        {"", "k=1", "p:k=1", .own_pool = "p", .only_pool = "b", .has_second_file_pool = true},
        {"", "k=1", "", AREG_EINVAL, "add --force to merge them all into p", "p", .has_second_file_pool = true},
        {"", "k=1", "p:k=1", .own_pool = "p", .flags = FORCE, .has_second_file_pool = true},
        {"p", "k=1 p:k=2", "k=1", .own_pool = "default", .mode = 'd'},
        {"x", "x:k=1", "k=1", .own_pool = "default", .only_pool = "x"},
        {"", "b/k=1", "b/k=1", .own_pool = "b", .only_pool = "b", .has_second_file_pool = true},
        {"", "b/k=1", "", AREG_EINVAL, "are imported together", "b", .has_second_file_pool = true},
        {"x", "k=1 x:k=2", "", AREG_EINVAL, "has several pools, and none is named p", .own_pool = "p"},
        {"x", "x:k=1", "", AREG_EINVAL, "there is no such pool|pool create x", .own_pool = "x"},
        {"", "k=1", "", AREG_EINVAL, "there is no such pool", .own_pool = "x"},
        {"", "", "", AREG_EINVAL, "has registers for the pool o", .own_pool = "o"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++)
        run_pool_case(&rows[i]);
    assert_int_equal(target.count, 0);

    /* The record of the pool is damaged. */
    for (unsigned is_genesis = 0; is_genesis < 2; is_genesis++) {
        target_open(POOL_PLAIN);
        target_add_pool("p", POOL_PLAIN);
        target.own_pool = is_genesis ? "default" : "p";
        file_begin(FULL_ID, full, "");
        const size_t offset = file.bytes.bytes;
        file_add_pool("p", POOL_PLAIN, 0);
        file_add_text("k=1 p:k=2");
        file_end();
        file_damage(offset);
        assert_int_equal(import_file(0), AREG_ECORRUPT);
        assert_stored(is_genesis ? "k=1" : "p:k=2");
    }
}

static void only_an_import_of_all_keys_of_a_journal_counts_as_a_restore(void **)
{
    static const struct {
        const char *prefix, *only_pool, *own_pool;
        bool has_second_file_pool;
        char mode;
    } rows[] = {{"", "", "", true, 'd'},
                {"k", "", "", false, 'o'},
                {"", "default", "", false, 'd'},
                {"", "default", "", true, 'o'},
                {"", "default", "default", true, 'o'}};
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        struct export_header header = {0};
        target_open(POOL_PLAIN);
        if (rows[i].has_second_file_pool)
            target_add_file_pool("b", "b/", POOL_PLAIN);
        target.own_pool = rows[i].own_pool;
        snprintf(header.pool, sizeof header.pool, "%s", rows[i].only_pool);
        file_begin(FULL_ID, header, rows[i].prefix);
        file_end();
        assert_int_equal(import_file(0), AREG_OK);
        assert_entry(journal_of("", FULL_ID, rows[i].prefix).last, FULL_ID, JOURNAL_COMPLETE, rows[i].mode);
    }
}

static void each_pool_has_its_own_order_and_progress(void **)
{
    target_open(POOL_PLAIN);
    target_add_pool("p", POOL_PLAIN);
    file_of(FULL_ID, 0, "");
    assert_int_equal(import_file(0), AREG_OK);
    for (unsigned is_new = 0; is_new < 2; is_new++) {
        file_begin(NEXT_ID, next, "");
        file_add_pool("p", POOL_PLAIN, is_new ? 0 : EXPORT_INCREMENTAL);
        file_add_text("a=1 b=2 p:k=3");
        file_end();
        target.faults[0] = (struct fault){ON_WRITE, "k", .error = AREG_EFULL};
        assert_int_equal(import_file(0), is_new ? AREG_EFULL : AREG_ESTALE);
        assert_said(is_new ? "cannot write k" : "none was imported in the pool p;");
        assert_stored(is_new ? "a=1 b=2" : "");
    }
    target.faults[0] = (struct fault){0};
    assert_int_equal(import_file(0), AREG_OK);
    assert_counts("values=1 resumed=2");
}

static void missing_shards_count_only_in_the_pools_that_are_imported(void **)
{
    static const struct {
        const char *own_pool, *missing_pools;
        uint64_t flags, count;
    } rows[] = {{"p", "default q", 0, 0}, {"p", "q p", 0, 3}, {"p", "", 0, 3},    {"default", "p q", 0, 0},
                {"default", "b", 0, 3},   {"", "q", 0, 3},    {"", "q", MORE, 0}, {"", "q", MORE | KEEP, 3}};
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        struct export_record end = {.kind = EXPORT_END, .end.missing_shard_count = 3};
        target_open(POOL_PLAIN);
        target_add_pool("p", POOL_PLAIN);
        target_add_pool("q", POOL_PLAIN);
        target.own_pool = rows[i].own_pool;
        file_begin(FULL_ID, full, "");
        file_add_pool("p", POOL_PLAIN, 0);
        file_add_pool("q", POOL_PLAIN, 0);
        snprintf(end.end.missing_pools, sizeof end.end.missing_pools, "%s", rows[i].missing_pools);
        file_add(end);
        assert_int_equal(import_file(rows[i].flags), AREG_OK);
        assert_int_equal(target.backup.report.missing_shard_count, rows[i].count);
        assert_int_equal(target.problems[0] != 0, rows[i].count > 0);
    }
}

static void a_part_is_sought_only_in_the_pool_of_the_client(void **)
{
    target_open(POOL_PLAIN);
    target_add_pool("p", POOL_PLAIN);
    target.own_pool = "p";
    file_begin(FULL_ID, full, "");
    file_add_pool("p", POOL_PLAIN, 0);
    file_add_text("a=1 b=2 p:b=3");
    file_end();
    assert_int_equal(target_import(file.bytes, (struct import_request){.selection.prefix = text_slice("a")}),
                     AREG_ENOTFOUND);
    assert_int_equal(target_import(file.bytes, (struct import_request){.selection.prefix = text_slice("b")}), AREG_OK);
    assert_stored("p:b=3");
    /* A check has no cluster, so it covers all pools. */
    assert_int_equal(target_check(file.bytes, (struct import_request){.selection.prefix = text_slice("b")}), AREG_OK);
    assert_counts("values=2");
}

static void a_record_never_enters_a_pool_of_the_other_kind_although_the_file_lacks_the_pools_description(void **)
{
    for (unsigned is_object = 0; is_object < 2; is_object++) {
        target_open(POOL_PLAIN);
        target_add_pool("p", is_object ? POOL_PLAIN : POOL_OBJECTS);
        file_begin(FULL_ID, full, "");
        file_add((struct export_record){EXPORT_DEL, text_slice("nk"), .pool.name = "p",
                                        .flags = is_object ? EXPORT_OBJECTS : 0});
        file_end();
        assert_int_equal(import_file(0), AREG_EINVAL);
        assert_said("into one of their kind");
        assert_stored("");
    }
}

static void damage_does_not_keep_intact_records_from_the_pool_of_the_client(void **)
{
    /* The description of an object pool is damaged; or the first record of a pool that gets another name. */
    for (unsigned is_object = 0; is_object < 2; is_object++) {
        target_open(POOL_PLAIN);
        target_add_pool("p", is_object ? POOL_OBJECTS : POOL_PLAIN);
        target.own_pool = "p";
        file_begin(FULL_ID, is_object ? full : (struct export_header){.pool = "x"}, "");
        if (!is_object)
            file_add_pool("x", POOL_PLAIN, 0);
        const size_t offset = file.bytes.bytes;
        if (is_object)
            file_add_pool("p", POOL_OBJECTS, 0);
        file_add_text(is_object ? "p:k={ab}" : "x:j=1 x:k=2");
        file_end();
        file_damage(offset);
        assert_int_equal(import_file(0), AREG_ECORRUPT);
        assert_stored(is_object ? "p:k={ab}" : "p:k=2");
    }
}

static void a_timeout_is_no_reason_to_advise_the_creation_of_a_pool(void **)
{
    target_open(POOL_PLAIN);
    target_add_pool("p", POOL_PLAIN);
    target.own_pool = "p";
    file_begin(FULL_ID, full, "");
    file_add_pool("p", POOL_PLAIN, 0);
    file_end();
    target.faults[0] = (struct fault){1 << CLIENT_FIND_POOL, "*", .error = AREG_EUNAVAIL};
    assert_int_equal(import_file(0), AREG_EUNAVAIL);
    assert_string_equal(target.problems, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_pool_of_the_file_goes_to_its_namesake),
        cmocka_unit_test(a_client_with_a_pool_imports_only_into_that),
        cmocka_unit_test(only_an_import_of_all_keys_of_a_journal_counts_as_a_restore),
        cmocka_unit_test(each_pool_has_its_own_order_and_progress),
        cmocka_unit_test(missing_shards_count_only_in_the_pools_that_are_imported),
        cmocka_unit_test(a_part_is_sought_only_in_the_pool_of_the_client),
        cmocka_unit_test(a_record_never_enters_a_pool_of_the_other_kind_although_the_file_lacks_the_pools_description),
        cmocka_unit_test(damage_does_not_keep_intact_records_from_the_pool_of_the_client),
        cmocka_unit_test(a_timeout_is_no_reason_to_advise_the_creation_of_a_pool),
    };
    return cmocka_run_group_tests(tests, NULL, free_all);
}
