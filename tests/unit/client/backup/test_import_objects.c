/*
 * The import of objects, and of the buckets of S3. import_text.h explains the notation.
 */
#include "client/backup/holes.h"
#include "import_text.h"

#define LACKS_PIECES "skipped k: in pool o: the file lacks some of its pieces"
#define ONLY_EARLIER "skipped k: in pool o: it was not written, because its value is only in an earlier export"

static const struct import_case written[] = {
    {"", "o:j={ab} o:k={abcdefghij}", "o:j={ab} o:k={abcdefghij}", .counts = "values=2"},
    {"o:j={old} o:k={oldolder}", "o:i=- o:j=- o:k={abcde}", "o:j=- o:k={abcde}", .counts = "values=1 deleted=2"},
    {"o:k={old}", "o:k=~old", NULL, "unchanged=1", .chain = FOLLOWS},
    {"o:j={old} o:k={oldolder}", "o:j=- o:k={abcde} o:l={fghij}", "o:j={old} o:k={oldolder} o:l={fghij}",
     "values=1 kept=1", .flags = KEEP},
    {"o:k={abcd____ij}", "o:k={abcdefghij}", "o:k={abcdefghij}", "values=1", .flags = KEEP},
    {"o:k={abcdefgh??}", "o:k={abcdefghij}", "o:k={abcdefghij}", "values=1", .flags = KEEP},
    {"o:k=?", "o:k={abcde}", "o:k={abcde}", "values=1", .flags = KEEP},
    {"o:k={abcdefgh}", "o:k=~old", NULL, "unchanged=1", .flags = KEEP, .chain = FOLLOWS},
};

static void objects_are_written_whole_and_broken_ones_are_replaced(void **)
{
    RUN_CASES(written);
}

static void an_import_of_objects_that_fails_at_any_point_can_be_repeated(void **)
{
    run_with_hardship(written, COUNT_OF(written), HARDSHIP_MEMORY);
    run_with_hardship(written, COUNT_OF(written), HARDSHIP_OUTAGE);
    run_with_hardship(&written[3], 2, HARDSHIP_INTERRUPT);
}

static void an_object_that_cannot_be_written_whole_is_reported(void **state)
{
    (void)state;
    static const struct import_case cases[] = {
        {"o:k={old}", "o:k={abcd____ij} o:l={ab}", "o:k={old} o:l={ab}", "values=1 skipped=1", AREG_ECORRUPT,
         .said = LACKS_PIECES},
        {"o:k={old}", "o:k={abcd____} o:l={abcde}", "o:k={old} o:l={abcde}", "values=1 skipped=1", AREG_ECORRUPT,
         .said = LACKS_PIECES},
        {"o:k={old}", "o:k={abcd____}", NULL, "skipped=1", AREG_ECORRUPT, .said = LACKS_PIECES},
        /* The export has found the object collected, and has taken its next state. */
        {"", "o:k={abcd____} o:k={fghij}", "o:k={fghij}", .counts = "values=1"},
        {"", "o:k=junk", NULL, "skipped=1", AREG_ECORRUPT, .said = "its records are malformed"},
        {"o:k={old}", "o:k=?", NULL, "unreadable=1", .said = "unreadable k"},
        {"o:k=?", "o:k={ab}", NULL, "skipped=1", AREG_ECORRUPT, .said = "the object's name is lost"},
        {"", "o:k={abcde} o:l={ab}", "o:l={ab}", "values=1 skipped=1", AREG_EACCES, "skipped k",
         .faults = {{ON_ALL, "o:k", AREG_EACCES}}},
        {"", "o:k={abcde}", NULL, "", AREG_EFULL, "cannot write k", .faults = {{ON_WRITE, "o:k", AREG_EFULL}}},
        /* With --keep-existing. */
        {"o:k={abcd____}", "o:k={abcdefghij}", NULL, "skipped=1", AREG_ECORRUPT, "another object of this name",
         .flags = KEEP},
        {"o:k={abcd____}", "o:k={zbcdefgh}", NULL, "skipped=1", AREG_ECORRUPT, "another object of this name",
         .flags = KEEP},
        {"o:k={abcd____}", "o:k=~old", NULL, "unchanged=1 skipped=1", AREG_ECORRUPT, "this file does not have its data",
         KEEP, .chain = FOLLOWS},
        {"o:k={abcd____}", "o:k=-", NULL, "", .flags = KEEP},
        {"o:k=?", "o:k=~old", NULL, "unchanged=1 skipped=1", AREG_ECORRUPT, ONLY_EARLIER, KEEP, .chain = FOLLOWS},
        {"", "o:k=~old", NULL, "unchanged=1 skipped=1", AREG_ECORRUPT, ONLY_EARLIER, KEEP, .chain = FOLLOWS},
        {"", "o:k={ab}", "o:k={new}", "kept=1", .flags = KEEP,
         .faults = {{ON_WRITE, "o:k", .count = 1, .meanwhile = "o:k={new}"}}},
        {"o:k={abcd____}", "o:k={abcdefgh}", "o:k={new}", "kept=1", .flags = KEEP,
         .faults = {{ON_WRITE, "o:k", .count = 1, .meanwhile = "o:k={new}"}}},
        {"o:k={abcd____}", "o:k={abcdefgh}", "o:k={abcdefgh}", "values=1", .flags = KEEP,
         .faults = {{ON_GET, "o:k", AREG_EUNAVAIL, .count = 1}}},
        {"o:k={abcdefgh}", "o:k={abcdefgh}", NULL, "", AREG_EUNAVAIL, "cannot read k", KEEP,
         .faults = {{ON_GET, "p*", AREG_EUNAVAIL}}},
        {"o:k=?", "o:k={ab}", NULL, "", AREG_EFULL, "cannot write k", KEEP, .faults = {{ON_WRITE, "o:k", AREG_EFULL}}},
        {"o:k=?", "o:k={ab}", NULL, "skipped=1", AREG_ECORRUPT, "skipped k", KEEP,
         .faults = {{ON_WRITE, "o:k", AREG_EACCES}}},
        {"", "o:k={ab} o:l={ab}", "o:l={ab}", "values=1 skipped=1", AREG_EACCES, "skipped k", KEEP,
         .faults = {{ON_ALL, "o:k", AREG_EACCES}}},
        /* In a part of a file. */
        {"o:k={ab}", "o:k=~old", NULL, "unchanged=1", .chain = FOLLOWS, .prefix = "k"},
        {"o:k=junk", "o:k=~old", "o:k=-", "unchanged=1 skipped=1", AREG_ECORRUPT, ONLY_EARLIER, .chain = FOLLOWS,
         .prefix = "k"},
        {"o:k=", "o:k=~old", "o:k=-", "unchanged=1 skipped=1", AREG_ECORRUPT, ONLY_EARLIER, .chain = FOLLOWS,
         .prefix = "k"},
        {"o:k={ab}", "o:k=~old", NULL, "unchanged=1 skipped=1", AREG_ECORRUPT, ONLY_EARLIER, FORCE, FOLLOWS_OTHER,
         .prefix = "k"},
    };
    RUN_CASES(cases);
}

static void a_piece_must_be_of_its_object_and_have_its_size(void **)
{
    static const struct {
        const char *key, *value;
        uint64_t z;
        const char *said;
    } rows[] = {{"nk", "efgh", 7, NULL},
                {"nl", "efgh", 7, LACKS_PIECES},
                {"nk", "efgh", 8, LACKS_PIECES},
                {"nk", "efg", 7, "its records are malformed"}};
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        target_open(POOL_PLAIN);
        target_add_pool("o", POOL_OBJECTS);
        file_begin(FULL_ID, (struct export_header){0}, "");
        file_add_pool("o", POOL_OBJECTS, 0);
        file_add_text("o:k={abcd____}");
        file_add((struct export_record){EXPORT_PIECE, text_slice(rows[i].key), .pool.name = "o", .tag = {rows[i].z, 7},
                                        .flags = EXPORT_OBJECTS, .base = {true, 2},
                                        .value = text_slice(rows[i].value)});
        file_end();
        assert_int_equal(import_file(0), rows[i].said ? AREG_ECORRUPT : AREG_OK);
        assert_stored(rows[i].said ? "o:k=-" : "o:k={abcdefgh}");
        if (rows[i].said)
            assert_said(rows[i].said);
        else
            assert_int_equal(target.backup.report.value_bytes, stored_at("o:k")->value.bytes + 8);
    }
}

static void neither_an_encrypted_body_nor_an_encrypted_piece_enters_another_pool(void **)
{
    __attribute__((cleanup(slice_unref))) struct slice sealed = value_of_text("e:efgh");
    __attribute__((cleanup(slice_unref))) struct slice name =
        name_encode(&(struct object_name){.has_manifest = true, .manifest.body = sealed});
    for (unsigned has_piece = 0; has_piece < 2; has_piece++) {
        target_open(POOL_PLAIN);
        target_add_pool("o", POOL_OBJECTS);
        target.own_pool = "o";
        file_begin(FULL_ID, (struct export_header){.pool = "x"}, "");
        file_add_pool("x", POOL_OBJECTS, 0);
        file_add_text(has_piece ? "x:k={abcd____}" : "");
        file_add((struct export_record){has_piece ? EXPORT_PIECE : EXPORT_PUT, text_slice("nk"), .pool.name = "x",
                                        .tag = {7, 7}, .flags = EXPORT_OBJECTS, .base = {has_piece, 2},
                                        .value = has_piece ? sealed : name});
        file_end();
        assert_int_equal(import_file(0), AREG_EINVAL);
        assert_said("bound to their pool");
        assert_stored(has_piece ? "o:k=-" : "");
    }
}

static void a_hole_is_found_also_beyond_the_first_window_of_pieces(void **)
{
    enum { PIECE_COUNT = BACKUP_WINDOW_COUNT + 2 };
    static struct reads reads;
    __attribute__((cleanup(slice_unref))) struct slice table =
        table_encode(1, &(struct areg_part){.bytes = PIECE_COUNT}, 1);
    const struct manifest manifest = {.bytes = PIECE_COUNT, .table = table};
    target_open(POOL_PLAIN);
    for (uint32_t index = 0; index < PIECE_COUNT; index++) {
        struct object_key room;
        const struct slice key =
            object_key((struct object_place){OBJECT_PIECE, text_slice("k"), .index = index}, &room);
        target_write(target_shard("", key), key, index < PIECE_COUNT - 1 ? STORED_VALUE : STORED_WITHOUT_FRAGMENTS,
                     value_of_text("x"));
    }
    for (enum client_op_kind kind = CLIENT_GET; kind <= CLIENT_STAT; kind++) {
        enum areg_error found;
        reads.backup = target_begin();
        assert_true(object_find_hole(&reads, text_slice("nk"), &manifest, kind, &found));
        assert_int_equal(found, kind == CLIENT_GET ? AREG_ECORRUPT : AREG_OK);
        assert_int_equal(target.op_counts[kind], PIECE_COUNT);
        assert_false(reads.only_stats);
    }
}

/* ---------------------------------------------------------------- buckets */

#define BUCKET "o:.buckets/abc="
#define OTHER_BUCKET "the bucket abc would not show the file's objects"
#define NO_BUCKET "the bucket abc is missing, and a new one would not show"

static const struct import_case fitting[] = {
    {BUCKET "{}B1", "o:abc/j={ab}O1 o:abc/k={abcde}O1", BUCKET "{}B1 o:abc/j={ab}O1 o:abc/k={abcde}O1", "values=2",
     .prefix = "abc/"},
    {"", BUCKET "{}B1 o:abc/k={ab}O1", BUCKET "{}B1 o:abc/k={ab}O1", "values=2", .flags = KEEP},
    {BUCKET "{}e:B1", "o:abc/k={ab}f:O1", BUCKET "{}e:B1 o:abc/k={ab}f:O1", "values=1", .prefix = "abc/",
     .has_value_keys = true},
    {BUCKET "{}B2", "o:abc/k={ab}O1", NULL, "", AREG_ESTALE, OTHER_BUCKET, .prefix = "abc/"},
    {BUCKET "{}B2", BUCKET "{}B1", NULL, "", AREG_ESTALE, "another bucket named abc", .bucket = "abc"},
};

static void an_object_is_imported_only_into_its_own_bucket(void **)
{
    static const struct import_case cases[] = {
        {"", "o:abc/k={ab}O1", NULL, "", AREG_ESTALE, NO_BUCKET "|--key .buckets/abc", .prefix = "abc/"},
        {"", "o:xyz/k={ab}O1", NULL, "", AREG_ESTALE, NO_BUCKET "|--to NEW", .prefix = "xyz/", .to = "abc/"},
        {BUCKET "?", "o:abc/k={ab}O1", NULL, "", AREG_ESTALE, NO_BUCKET, .prefix = "abc/"},
        {BUCKET "", "o:abc/k={ab}O1", BUCKET "-", "", AREG_ESTALE, NO_BUCKET, .prefix = "abc/"},
        {BUCKET "{}O1", "o:abc/k={ab}O1", NULL, "", AREG_ESTALE, OTHER_BUCKET, .prefix = "abc/"},
        {BUCKET "{}B2", "o:abc/j={ab}O1 o:abc/k={abcde}O1 o:abc/l={ab}O2 o:abd/k={ab}O2", BUCKET "{}B2 o:abc/l={ab}O2",
         "values=1 skipped=3", AREG_ESTALE, "skipped abc/j|skipped abd/k", .flags = KEEP},
        {BUCKET "{}e:B2", "o:abc/k={ab}f:O1", NULL, "", AREG_ESTALE, OTHER_BUCKET, .prefix = "abc/",
         .has_value_keys = true},
        /* These are no objects of S3, or the file has their bucket. */
        {"", "o:a/k={ab}O1 o:abc={ab}O1 o:abc/j=- o:abc/k={ab}text", "o:a/k={ab}O1 o:abc={ab}O1 o:abc/k={ab}text",
         "values=3 deleted=1", .prefix = "a"},
        {"", "abc/k=text o:abc/k={ab}O1", "abc/k=text o:abc/k={ab}O1", .counts = "values=2"},
        {"", BUCKET "{}B1 o:abc/k={ab}O2 o:abd/k={ab}O3", BUCKET "{}B1 o:abc/k={ab}O2", "values=2", .bucket = "abc"},
        /* Without the value keys, or without the right to read the bucket. */
        {"", "o:abc/k={ab}e:O1", "o:abc/k={ab}e:O1", "values=1", .prefix = "abc/"},
        {"", BUCKET "{}e:B1 o:abc/k={ab}e:O1", NULL, "", AREG_ESTALE, NO_BUCKET, .prefix = "abc/"},
        {BUCKET "{}B2", BUCKET "{}e:B1 o:abc/k={ab}e:O1", BUCKET "{}B2 o:abc/k={ab}e:O1", "values=1",
         .said = "doubt abc: |needs the value keys", .prefix = "abc/"},
        {BUCKET "{}x:B2", "o:abc/k={ab}O1", BUCKET "{}x:B2 o:abc/k={ab}O1", "values=1", .said = "needs the value keys",
         .prefix = "abc/", .has_value_keys = true},
        {"", "o:abc/k={ab}O1", "o:abc/k={ab}O1", "values=1", .said = "needs a key that may read .buckets/",
         .prefix = "abc/", .faults = {{ON_READ, "o:.buckets/*", AREG_EACCES}}},
        {"", "o:abc/k={ab}O1", NULL, "", AREG_EUNAVAIL, "cannot read .buckets/abc", .prefix = "abc/",
         .faults = {{ON_READ, "o:.buckets/*", AREG_EUNAVAIL}}},
        {BUCKET "{}B1", "o:abc/k={ab}O1", BUCKET "{}B1 o:abc/k={ab}O1", "values=1", .prefix = "abc/",
         .faults = {{ON_READ, "o:.buckets/*", AREG_EUNAVAIL, .count = 1}}},
    };
    RUN_CASES(cases);
    RUN_CASES(fitting);
    run_with_hardship(fitting, COUNT_OF(fitting), HARDSHIP_MEMORY);
}

static void a_bucket_is_read_once_for_all_its_objects(void **)
{
    target_open(POOL_PLAIN);
    target_add_pool("o", POOL_OBJECTS);
    store_text(BUCKET "{}B2");
    file_begin(FULL_ID, (struct export_header){0}, "abc/");
    file_add_pool("o", POOL_OBJECTS, 0);
    file_add_text("o:abc/j={ab}O1 o:abc/k={ab}O1");
    file_end();
    assert_int_equal(import_file(0), AREG_ESTALE);
    assert_int_equal(import_file(KEEP), AREG_ESTALE);
    assert_counts("skipped=2");
    assert_int_equal(target.op_counts[CLIENT_GET], 1);
}

static void a_bucket_replaces_another_one_only_with_the_whole_file(void **)
{
    static const struct import_case cases[] = {
        {BUCKET "{}B2", BUCKET "{}B1", BUCKET "{}B1", "values=1", .said = "doubt abc: |replaces another one"},
        {BUCKET "{}B2", BUCKET "{}B1", NULL, "kept=1", .flags = KEEP},
        {BUCKET "{}B2", BUCKET "{}B1", NULL, "", AREG_ESTALE, "another bucket named", KEEP, .bucket = "abc"},
        {BUCKET "{old}B1", BUCKET "{new}B1", BUCKET "{new}B1", "values=1", .bucket = "abc"},
        {BUCKET "{}B2", BUCKET "{}B1~old", BUCKET "{}B1", "values=1", .chain = FOLLOWS, .bucket = "abc"},
        {BUCKET "{}B2", BUCKET "{}B1~old", NULL, "", AREG_ESTALE, "another bucket named", FORCE, FOLLOWS,
         .bucket = "abc"},
        {"o:.buckets/a={}B2", "o:.buckets/a={}B1", "o:.buckets/a={}B1", "values=1", .prefix = "."},
        {BUCKET "{}B1", BUCKET "-", BUCKET "-", .counts = "deleted=1"},
        {"", BUCKET "{}B1", NULL, "", AREG_ESTALE, "out of order", .chain = FOLLOWS_OTHER, .bucket = "abc"},
        {BUCKET "{}e:B2", BUCKET "{}e:B1", BUCKET "{}e:B1", .counts = "values=1"},
        {BUCKET "{old}e:B1", BUCKET "{new}e:B1", BUCKET "{new}e:B1", "values=1", .bucket = "abc"},
        {BUCKET "{}e:B2", BUCKET "{}e:B1", NULL, "", AREG_ESTALE, "another bucket named", .bucket = "abc"},
    };
    RUN_CASES(cases);
}

static void a_bucket_needs_only_the_object_pools(void **)
{
    target_open(POOL_PLAIN);
    target_add_pool("o", POOL_OBJECTS);
    file_begin(FULL_ID, (struct export_header){0}, "");
    file_add_pool("o", POOL_OBJECTS, 0);
    file_add_pool("x", POOL_PLAIN, 0);
    file_add_text("k=1 " BUCKET "{}B1 x:k=1");
    file_end();
    assert_int_equal(target_import(file.bytes, (struct import_request){.selection.bucket = "abc"}), AREG_OK);
    assert_stored(BUCKET "{}B1");
    assert_false(shard_is_genesis(target.registers[0]->shard));
}

static void begin_objects(void)
{
    target_open(POOL_PLAIN);
    target_add_pool("o", POOL_OBJECTS);
    file_begin(FULL_ID, (struct export_header){0}, "");
    file_add_pool("o", POOL_OBJECTS, 0);
}

static void an_object_is_named_if_the_file_is_cut_before_its_pieces(void **)
{
    begin_objects();
    file_add_text("o:k={________}");
    assert_int_equal(import_file(0), AREG_ECORRUPT);
    assert_said(LACKS_PIECES);
    assert_counts("damaged=1 skipped=1");
}

static void an_interrupted_import_counts_only_objects_that_it_has_written(void **)
{
    enum areg_error error = AREG_ECANCELED;
    for (uint64_t tick = 1; error == AREG_ECANCELED; tick++) {
        begin_objects();
        file_add_text("o:k={ab}");
        file_end();
        target.interrupting_tick = tick;
        error = import_file(0);
        if (target.backup.report.value_count > 0)
            assert_stored("o:k={ab}");
    }
    assert_int_equal(error, AREG_OK);
}

static void a_continued_import_checks_unchanged_objects_again(void **)
{
    begin_objects();
    target_add_pool("p", POOL_PLAIN);
    store_text("o:k={abcdefgh}");
    file_add_pool("p", POOL_PLAIN, 0);
    file_add_text("o:k=~old p:z=1");
    file_end();
    target.faults[0] = (struct fault){ON_WRITE, "z", AREG_EFULL, .count = 1};
    assert_int_equal(import_file(KEEP), AREG_EFULL);
    target.faults[0] = (struct fault){0};
    store_text("o:k={zbcd____}");
    assert_int_equal(import_file(KEEP), AREG_ECORRUPT);
    assert_counts("values=1 unchanged=1 skipped=1");
}

/* Encryption would have made the piece larger than the table says. */
static void a_plain_piece_that_looks_encrypted_enters_another_pool(void **)
{
    __attribute__((cleanup(slice_unref))) struct slice piece = value_of_text("e:efgh");
    const uint64_t bytes = 2 * piece.bytes;
    __attribute__((cleanup(slice_unref))) struct slice table =
        table_encode((uint32_t)piece.bytes, &(struct areg_part){.bytes = bytes}, 1);
    __attribute__((cleanup(slice_unref))) struct slice body =
        object_body_encode(&(struct object_body){.bytes = bytes, .table = table});
    __attribute__((cleanup(slice_unref))) struct slice name = name_encode(&(struct object_name){
        .has_manifest = true, .manifest = {.id = {{1}}, .bytes = bytes, .table = table, .body = body}});
    target_open(POOL_PLAIN);
    target_add_pool("o", POOL_OBJECTS);
    target.own_pool = "o";
    file_begin(FULL_ID, (struct export_header){.pool = "x"}, "");
    file_add_pool("x", POOL_OBJECTS, 0);
    for (uint32_t i = 0; i < 3; i++)
        file_add((struct export_record){i > 0 ? EXPORT_PIECE : EXPORT_PUT, text_slice("nk"), .pool.name = "x",
                                        .flags = EXPORT_OBJECTS, .base = {i > 0, i}, .value = i > 0 ? piece : name});
    file_end();
    assert_int_equal(import_file(0), AREG_OK);
    assert_counts("values=1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(objects_are_written_whole_and_broken_ones_are_replaced),
        cmocka_unit_test(an_import_of_objects_that_fails_at_any_point_can_be_repeated),
        cmocka_unit_test(an_object_that_cannot_be_written_whole_is_reported),
        cmocka_unit_test(a_piece_must_be_of_its_object_and_have_its_size),
        cmocka_unit_test(neither_an_encrypted_body_nor_an_encrypted_piece_enters_another_pool),
        cmocka_unit_test(a_hole_is_found_also_beyond_the_first_window_of_pieces),
        cmocka_unit_test(an_object_is_imported_only_into_its_own_bucket),
        cmocka_unit_test(a_bucket_is_read_once_for_all_its_objects),
        cmocka_unit_test(a_bucket_replaces_another_one_only_with_the_whole_file),
        cmocka_unit_test(a_bucket_needs_only_the_object_pools),
        cmocka_unit_test(an_object_is_named_if_the_file_is_cut_before_its_pieces),
        cmocka_unit_test(an_interrupted_import_counts_only_objects_that_it_has_written),
        cmocka_unit_test(a_continued_import_checks_unchanged_objects_again),
        cmocka_unit_test(a_plain_piece_that_looks_encrypted_enters_another_pool),
    };
    return cmocka_run_group_tests(tests, NULL, free_all);
}
