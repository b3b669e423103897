/*
 * Parts of export and import by themselves: the selection of keys from a file, the snapshot, and what both share.
 */
#include "stage.h"

#include "client/backup/logs.h"
#include "client/backup/reads.h"
#include "client/backup/snapshot.h"
#include "client/log/log.h"
#include "core/register/envelope.h"
#include "core/register/key.h"
#include "core/text/append.h"

#include <stdio.h>

#define RENAME(from, name) .prefix = TEXT(from), .is_renamed = true, .to = TEXT(name)
#define SELECT(file, ...) select_from(file, (struct selection_request){__VA_ARGS__})

static struct selection selection;
static char filler[AREG_KEY_BYTES_MAX + 1];

static bool begin(struct selection_request request)
{
    selection_fini(&selection);
    memset(&selection, 0, sizeof selection);
    stage_renew_backup();
    assert_non_null(backup_cluster(&stage.backup));
    return selection_init(&selection, &stage.backup, &request);
}

static int close_all(void **state)
{
    selection_fini(&selection);
    memset(&selection, 0, sizeof selection);
    return stage_close(state);
}

static struct slice filling(size_t bytes)
{
    memset(filler, 'f', sizeof filler);
    return slice_borrow(filler, bytes);
}

/* Whether all that is encrypted in the record is bound to its key. A piece is the only one of the object 1. */
static bool can_reveal(const struct export_record *record)
{
    const char *pool = record->pool.name;
    struct slice plain;
    struct object_key room;
    struct object_place place = {.level = OBJECT_PIECE, .name = shown_key(record->key, true)};
    memset(place.id.bytes, 1, sizeof place.id.bytes);
    place.index = record->base.checksum - 1;
    if (record->kind == EXPORT_PIECE)
        return stage_reveal(pool, object_key(place, &room), record->value, &plain) && plain.bytes == 2;
    if (!(record->flags & EXPORT_OBJECTS))
        return stage_reveal(pool, record->key, record->value, &plain);
    struct object_name name;
    const bool can =
        name_decode(record->value, &name) == AREG_OK && stage_reveal(pool, record->key, name.manifest.body, &plain) &&
        (!name.has_pieces || /* Only these have a label. */
         (stage_reveal(pool, record->key, name.manifest.label, &plain) && slice_equal(plain, TEXT("label"))));
    name_fini(&name);
    return can;
}

/* The keys that pass, with "*" for a piece, and "$" after what can be revealed. Or the error. */
static const char *select_from(const struct exported *file, struct selection_request request)
{
    static char text[STAGE_TEXT_BYTES];
    text[0] = 0;
    begin(request);
    for (size_t i = 0; i < file->record_count && !stage.backup.error; i++) {
        char word[STAGE_NAME_BYTES];
        struct export_record record = file->records[i];
        if (record.kind == EXPORT_POOL || !selection_filter(&selection, &record))
            continue;
        assert_false(stage.backup.error);
        stage_word_of(record.pool.name, record.key, record.flags & EXPORT_OBJECTS, word);
        const bool was_own = stage_own_memory(true);
        text_append(text, sizeof text, " %s%s", record.kind == EXPORT_PIECE ? "*" : word,
                    can_reveal(&record) ? "$" : "");
        stage_own_memory(was_own);
    }
    const bool is_found = !stage.backup.error && selection_check_found(&selection, "FILE");
    assert_int_equal(is_found, !stage.backup.error);
    return stage.backup.error ? stage.backup.report.detail : text + (text[0] != 0);
}

static struct exported *export_sample(bool is_encrypted)
{
    stage_open(POOL_DECIDED);
    stage_add_pool("o", POOL_OBJECTS, 1);
    stage.seals = is_encrypted;
    stage_do("a=1 ab= -ac al=@1 al/p0 b=2 o:ao=&1.2 o:ap=&2 o:b=&1.1");
    return EXPORT(0);
}

/* ---------------------------------------------------------------- selections */

static void a_prefix_or_keys_select_whole_logs_and_objects(void **)
{
    const struct exported *file = export_sample(false);
    const struct areg_key keys[] = {{.key = "b", .key_bytes = 1}, {.key = "al", .key_bytes = 2},
                                    {.key = "b", .key_bytes = 1}, {.key = "a", .key_bytes = 1},
                                    {.key = "y", .key_bytes = 1}, {.key = "x", .key_bytes = 1}};
    assert_string_equal(SELECT(file, .key_count = 0), "a ab ac al/p0 al b o:ao * * o:ap o:b *");
    assert_true(selection_is_whole(&selection) && selection_digest(&selection) == 0);
    assert_string_equal(SELECT(file, .prefix = TEXT("a"), .to = TEXT("x")), "a ab ac al/p0 al o:ao * * o:ap");
    assert_int_equal(selection_digest(&selection), 0);
    assert_string_equal(SELECT(file, .keys = keys, .key_count = 2), "al/p0 al b o:b *");
    const uint64_t digest = selection_digest(&selection);
    assert_string_equal(SELECT(file, .keys = keys, .key_count = 3), "al/p0 al b o:b *");
    assert_true(selection_digest(&selection) == digest && digest >> 32);
    assert_string_equal(SELECT(file, .keys = keys, .key_count = 4), "a al/p0 al b o:b *");
    assert_int_not_equal(selection_digest(&selection), digest);
    assert_string_equal(SELECT(file, .keys = keys, .key_count = 5), "FILE lacks the key y");
    assert_string_equal(SELECT(file, .keys = keys, .key_count = 6), "FILE lacks the key x, and more of the given ones");
    assert_string_equal(SELECT(file, .prefix = TEXT("c")), "FILE has no key that begins with \"c\"");
    assert_int_equal(stage.backup.error, AREG_ENOTFOUND);
    assert_string_equal(SELECT(EXPORT(.prefix = "c"), .key_count = 0), "");
}

static void a_request_is_checked_at_its_limits(void **)
{
    const struct areg_key keys[] = {{.key = "a", .key_bytes = 1},
                                    {.key_bytes = 1},
                                    {.key = ""},
                                    {.key = filler, .key_bytes = AREG_KEY_BYTES_MAX + 1}};
    const struct selection_request refused[] = {
        {.prefix = filling(AREG_KEY_BYTES_MAX + 1)},
        {.is_renamed = true, .to = filling(AREG_KEY_BYTES_MAX + 1)},
        {.prefix.bytes = 1},
        {.key_count = 1},
        {.keys = keys + 1, .key_count = 1},
        {.keys = keys + 2, .key_count = 1},
        {.keys = keys + 3, .key_count = 1},
        {.keys = keys, .key_count = 1, .prefix = TEXT("b")},
        {.bucket = "one", .prefix = TEXT("a")},
        {.bucket = "one", .keys = keys, .key_count = 1},
        {.bucket = "A", .is_renamed = true, .to = TEXT("two")},
        {.bucket = "one", .is_renamed = true, .to = TEXT("B")},
    };
    stage_open(POOL_PLAIN);
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++)
        assert_true(!begin(refused[i]) && stage.backup.error == AREG_EINVAL);
    assert_true(begin((struct selection_request){
        .prefix = filling(AREG_KEY_BYTES_MAX), .is_renamed = true, .to = filling(AREG_KEY_BYTES_MAX)}));
    assert_false(selection.is_renamed);
    stage.failing_step = stage.step_count + 1;
    assert_true(!begin((struct selection_request){.keys = keys, .key_count = 1}) && stage.backup.error == AREG_ENOMEM);
}

static void keys_get_the_new_prefix_unless_they_would_be_invalid(void **)
{
    const struct exported *file = export_sample(false);
    assert_string_equal(SELECT(file, RENAME("a", "xy")), "xy xyb xyc xyl/p0 xyl o:xyo * * o:xyp");
    assert_true(selection_digest(&selection) >> 32 && !stage_outside.problems[0]);
    assert_string_equal(SELECT(file, RENAME("al", "")), "");
    assert_string_equal(stage_outside.problems, "skipped:al@first skipped:al@first");
    assert_int_equal(stage.backup.report.skipped_count, 2);
    assert_string_equal(SELECT(file, RENAME("b", "")), "");
    assert_int_equal(stage.backup.report.skipped_count, 2);
    assert_string_equal(SELECT(file, RENAME("a", "x\0")), "x/ x/b x/c");
    static const struct {
        size_t bytes;
        uint64_t skipped_count;
    } cases[] = {{959, 0}, {960, 4}, {1023, 4}, {1024, 5}};
    for (unsigned i = 0; i < 4; i++) {
        SELECT(file, .prefix = TEXT("a"), .is_renamed = true, .to = filling(cases[i].bytes));
        assert_int_equal(stage.backup.report.skipped_count, cases[i].skipped_count);
    }
    struct export_record record = *record_of(file, "a");
    assert_true(begin((struct selection_request){RENAME("a", "x")}));
    stage.backup.port = NULL; /* A check shows the file's own keys. */
    assert_true(selection_filter(&selection, &record) && slice_equal(record.key, TEXT("a")));
}

static void the_imported_prefix_is_the_longest_that_is_known(void **)
{
    const struct areg_key keys[] = {{.key = "abz", .key_bytes = 3}, {.key = "aby", .key_bytes = 3}};
    struct key_copy room = {.bytes = 9};
    stage_open(POOL_PLAIN);
    assert_true(begin((struct selection_request){RENAME("ab", "x")}));
    assert_true(slice_equal(selection_prefix(&selection, TEXT("a"), &room), TEXT("x")));
    assert_true(slice_equal(selection_prefix(&selection, TEXT("abc"), &room), TEXT("xc")));
    assert_true(begin((struct selection_request){RENAME("ab", "x"), .keys = keys, .key_count = 2}));
    assert_true(slice_equal(selection_prefix(&selection, TEXT("abc"), &room), TEXT("xy")));
    assert_true(begin((struct selection_request){RENAME("f", "xy")}));
    assert_true(slice_equal(selection_prefix(&selection, filling(AREG_KEY_BYTES_MAX), &room), TEXT("xy")));
}

static bool takes_object(const char *name, bool is_object, const char *new_name)
{
    char key[64];
    char new_key[64];
    snprintf(key, sizeof key, "%s%s", is_object ? "n" : "", name);
    snprintf(new_key, sizeof new_key, "n%s", new_name);
    struct export_record record = {
        .kind = EXPORT_DEL, .key = slice_borrow(key, strlen(key)), .flags = is_object ? EXPORT_OBJECTS : 0};
    if (!selection_filter(&selection, &record))
        return false;
    assert_true(slice_equal(record.key, slice_borrow(new_key, strlen(new_key))));
    return true;
}

static void a_bucket_is_its_record_and_its_objects(void **)
{
    stage_open(POOL_PLAIN);
    assert_true(begin((struct selection_request){.bucket = "one", .is_renamed = true, .to = TEXT("other")}));
    assert_false(takes_object(".buckets/one2", true, "") || takes_object("one2/a", true, "") ||
                 takes_object(".buckets/one", false, "") || takes_object("one/a", false, ""));
    assert_true(takes_object(".buckets/one", true, ".buckets/other") && takes_object("one/a", true, "other/a"));
    assert_true(begin((struct selection_request){.bucket = "one"}));
    assert_false(selection_check_found(&selection, "FILE"));
    assert_string_equal(stage.backup.report.detail, "FILE has no bucket one");
}

static void encrypted_values_are_bound_anew_to_their_new_keys(void **)
{
    static const char renamed[] = "x$ xb$ xc xl/p0$ xl$ o:xo$ *$ *$ o:xp$";
    struct exported *file = export_sample(true);
    assert_string_equal(SELECT(file, .prefix = TEXT("b")), "b$ o:b$ *$");
    assert_contains(SELECT(file, RENAME("a", "x")), "give the value keys");
    assert_int_equal(stage.backup.error, AREG_EACCES);
    stage_use_value_keys(true);
    assert_string_equal(SELECT(file, RENAME("a", "x")), renamed);
    assert_contains(SELECT(file, RENAME("", "x")), "o:xao$ *$ *$ o:xap$ o:xb$ *$");
    for (uint64_t step = 1; step == 1 || stage.step_error; step++) {
        stage.step_error = AREG_OK;
        stage.failing_step = stage.step_count + step;
        const char *text = SELECT(file, RENAME("a", "x"));
        assert_int_equal(stage.backup.error, stage.step_error);
        assert_true(stage.backup.error || strcmp(text, renamed) == 0);
    }
    stage.failing_step = 0;
    /* A piece that is out of order, or as short as its data, stays as it is. */
    struct export_record *pieces = record_of(file, "o:ao") + 1;
    pieces[1].value = pieces[0].value;
    pieces[0].value.bytes = 2;
    pieces[1].base.checksum = 7;
    assert_string_equal(SELECT(file, RENAME("ao", "x")), "o:x$ * *");
    record_of(file, "b")->key.at = (const uint8_t *)"c";
    assert_contains(SELECT(file, RENAME("c", "x")), "cannot decrypt a value");
    assert_int_equal(stage.backup.error, AREG_EINVAL);
}

/* ---------------------------------------------------------------- the snapshot */

static struct snapshot snapshot;

static void open_snapshot(uint64_t first_offset)
{
    stage_open(POOL_TRANSACTIONAL);
    assert_non_null(backup_cluster(&stage.backup));
    snapshot =
        (struct snapshot){.backup = &stage.backup, .spool = stage_spool(first_offset), .spool_bytes = first_offset};
    assert_true(snapshot.spool->truncate(snapshot.spool, first_offset));
}

static void store(struct slice key, uint64_t z, const char *value)
{
    const struct access access = {.tag = {z, 1},
                                  .value_bytes = (uint32_t)strlen(value),
                                  .piece_count = 1,
                                  .pieces = {slice_borrow(value, strlen(value))}};
    assert_true(snapshot_store(&snapshot, snapshot_take(&snapshot, key), &access));
}

static void assert_stored(struct slice key, const char *value)
{
    struct access access = {0};
    assert_true(snapshot_answer(&snapshot, CLIENT_STAT, key, &access));
    assert_true(access.value_bytes == strlen(value) && access.piece_count == 0);
    assert_true(snapshot_answer(&snapshot, CLIENT_GET, key, &access) && !stage.backup.error && !access.error);
    assert_true(slice_equal(access.pieces[0], slice_borrow(value, strlen(value))));
    access_clear(&access);
}

static void the_spool_is_compacted_when_more_than_a_fifth_is_stale(void **)
{
    open_snapshot(0);
    store(TEXT("c"), 1, "cc");
    store(TEXT("b"), 1, "bb");
    store(TEXT("e"), 1, "");
    store(TEXT("a"), 1, "aaa");
    store(TEXT("a"), 1, "aaa");
    store(TEXT("b"), 2, "BBB");
    assert_true(snapshot_compact(&snapshot) && stage.spool_bytes == 10);
    store(TEXT("d"), 1, "d");
    const struct access stat = {.tag = {2, 1}, .value_bytes = 77};
    assert_true(snapshot_store(&snapshot, snapshot_find(&snapshot, TEXT("d")), &stat));
    assert_int_equal(snapshot_find(&snapshot, TEXT("d"))->value_bytes, 77);
    assert_true(snapshot_compact(&snapshot) && stage.spool_bytes == 8);
    store(TEXT("d"), 2, "DD");
    assert_true(snapshot_compact(&snapshot) && stage.spool_bytes == 10);
    assert_stored(TEXT("a"), "aaa");
    assert_stored(TEXT("b"), "BBB");
    assert_stored(TEXT("c"), "cc");
    assert_stored(TEXT("d"), "DD");
    snapshot_clear(&snapshot);
}

static void values_may_lie_beyond_4_gib_in_the_spool(void **)
{
    open_snapshot(UINT64_C(5) << 32);
    store(TEXT("a"), 1, "one");
    store(TEXT("b"), 1, "two");
    assert_stored(TEXT("b"), "two");
    snapshot_clear(&snapshot);
}

static void an_unchanged_value_is_left_to_the_cluster_and_an_unread_key_is_absent(void **)
{
    struct access access = {.end_ns = 1};
    open_snapshot(0);
    assert_true(snapshot_answer(&snapshot, CLIENT_GET, TEXT("a"), &access) && access.error == AREG_ENOTFOUND);
    struct snapshot_key *key = snapshot_take(&snapshot, TEXT("a"));
    assert_true(snapshot_answer(&snapshot, CLIENT_GET, TEXT("a"), &access) && !access.is_decided);
    key->state = SNAPSHOT_UNCHANGED;
    access.end_ns = 1;
    assert_true(snapshot_answer(&snapshot, CLIENT_GET, TEXT("a"), &access) && !access.error && access.end_ns == 0);
    key->value_bytes = 3;
    assert_true(snapshot_answer(&snapshot, CLIENT_STAT, TEXT("a"), &access) && access.value_bytes == 3);
    assert_false(snapshot_answer(&snapshot, CLIENT_GET, TEXT("a"), &access));
    snapshot_clear(&snapshot);
}

static void a_stored_outcome_replaces_another_one_with_the_same_tag(void **)
{
    struct access access = {0};
    open_snapshot(0);
    struct snapshot_key *key = snapshot_take(&snapshot, TEXT("a"));
    assert_true(snapshot_store(&snapshot, key, &(struct access){.error = AREG_ENOTFOUND, .tag = {1, 1}}));
    store(TEXT("a"), 1, "one");
    assert_stored(TEXT("a"), "one");
    assert_true(
        snapshot_store(&snapshot, key, &(struct access){.error = AREG_ECORRUPT, .tag = {1, 1}, .detail = "s1"}));
    assert_true(snapshot_answer(&snapshot, CLIENT_GET, TEXT("a"), &access) && access.error == AREG_ECORRUPT);
    assert_string_equal(access.detail, "s1");
    access_clear(&access);
    assert_true(!access.error && !access.detail[0]);
    assert_true(snapshot_store(&snapshot, key, &(struct access){.tag = {2, 1}})); /* A STAT shows all of this value. */
    assert_true(snapshot_answer(&snapshot, CLIENT_GET, TEXT("a"), &access) && !access.error && !access.value_bytes);
    snapshot_clear(&snapshot);
}

static void a_listing_of_the_snapshot_skips_its_start_and_keys_that_were_never_written(void **)
{
    struct listed_key listed;
    open_snapshot(0);
    store(TEXT("a"), 1, "");
    store(TEXT("c"), 1, "");
    assert_true(
        snapshot_store(&snapshot, snapshot_take(&snapshot, TEXT("b")), &(struct access){.error = AREG_ENOTFOUND}));
    snapshot_sort(&snapshot);
    size_t position = snapshot_seek(&snapshot, TEXT(""), TEXT("a"));
    assert_true(snapshot_next(&snapshot, TEXT(""), &position, &listed) && slice_equal(listed.key, TEXT("c")));
    snapshot_clear(&snapshot);
}

static struct slice long_key(unsigned number, struct key_copy *key)
{
    key->bytes = number % 2 ? 2 : 500;
    memset(key->at, 'a' + (int)(number / 2 % 3), key->bytes);
    key->bytes += (size_t)sprintf((char *)key->at + key->bytes, "%u", number);
    return key_copy_slice(key);
}

static void a_listing_of_the_snapshot_has_exactly_the_keys_of_its_prefix_after_a_key(void **)
{
    enum { COUNT = 300 };
    struct key_copy key;
    open_snapshot(0);
    for (unsigned i = 0; i < COUNT; i++)
        store(long_key(i, &key), i + 1, "");
    snapshot_sort(&snapshot);
    for (unsigned i = 0; i < COUNT; i++)
        assert_int_equal(snapshot_find(&snapshot, long_key(i, &key))->tag.z, i + 1);
    for (unsigned i = 0; i < 18; i++) {
        const struct slice prefix = long_key(i % 6, &key);
        const struct slice after = i < 6 ? (struct slice){0} : snapshot_key_slice(snapshot.keys[(size_t)i * 16]);
        size_t position = snapshot_seek(&snapshot, prefix, after);
        struct listed_key listed;
        for (size_t j = 0; j < COUNT; j++) {
            const struct slice wanted = snapshot_key_slice(snapshot.keys[j]);
            if (key_has_prefix(wanted, prefix) && key_compare(wanted, after) > 0)
                assert_true(snapshot_next(&snapshot, prefix, &position, &listed) && slice_equal(listed.key, wanted));
        }
        assert_false(snapshot_next(&snapshot, prefix, &position, &listed));
    }
    snapshot_clear(&snapshot);
}

/* ---------------------------------------------------------------- the keys, sizes and tables of logs */

static void only_the_canonical_key_of_a_part_or_a_record_is_that_of_an_inner_register(void **)
{
    const struct slice others[] = {
        TEXT("l"),
        TEXT("l\0"),
        TEXT("l\0part"),
        TEXT("\0part.0000000000000001.0"),
        TEXT("l\0part.1.0"),
        TEXT("l\0part.0000000000000001.00"),
        TEXT("l\0part.0000000000000001"),
        TEXT("l\0part.0000000000000001.70368744177665"),
        TEXT("l\0record.0000000000000001.0"),
        TEXT("l\0record.0000000000000001\0"),
        TEXT("l\0record.00000000000000010000000000000000000000000000000000000000000000000000000000000000000000000000"),
    };
    static const struct inner sorted[] = {
        {1, 2}, {1, LOG_PART_NUMBER_MAX}, {UINT64_MAX, 0}, {0, INNER_RECORD}, {UINT64_MAX, INNER_RECORD}};
    char long_name[AREG_LOG_NAME_BYTES_MAX + 1];
    struct key_copy key;
    struct slice name;
    struct inner inner;
    memset(long_name, 'n', sizeof long_name);
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        assert_false(inner_parse(others[i], &name, &inner));
    for (int i = 0; i < 5; i++) {
        assert_false(inner_parse(inner_key(slice_borrow(long_name, sizeof long_name), sorted[i], &key), &name, &inner));
        assert_true(inner_parse(inner_key(slice_borrow(long_name, 960), sorted[i], &key), &name, &inner));
        assert_true(name.bytes == 960 && inner.id == sorted[i].id && inner.number == sorted[i].number);
        for (int j = 0; j < 5; j++)
            assert_int_equal(inner_compare(sorted[i], sorted[j]), i < j ? -1 : i > j);
    }
    assert_true(is_short_log_name(slice_borrow(long_name, KEY_SORT_PREFIX_BYTES - 1)));
    assert_false(is_short_log_name(slice_borrow(long_name, KEY_SORT_PREFIX_BYTES)));
    assert_true(is_below_name(TEXT("l\0"), TEXT("l")));
    assert_false(is_below_name(TEXT("l"), TEXT("l")) || is_below_name(TEXT("la"), TEXT("l")) ||
                 is_below_name(TEXT("m\0"), TEXT("l")));
}

static void a_value_may_be_an_encrypted_part_unless_its_size_or_its_mark_excludes_that(void **)
{
    enum { PART_BYTES_MAX = LOG_PART_BYTES + 2 * AREG_LOG_BATCH_MAX * LOG_INLINE_BYTES_MAX };
    static const size_t sizes[] = {LOG_HEADER_BYTES - 1, LOG_HEADER_BYTES, PART_BYTES_MAX, PART_BYTES_MAX + 1};
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(is_size_of_part(sizes[i]), i == 1 || i == 2);
    stage_open(POOL_DECIDED);
    stage.seals = true;
    stage_do("l=@0 a=%060d", 0);
    struct log_part part = {0};
    struct slice value = stage_key("l")->value;
    assert_int_equal(part_decode(&stage.backup, TEXT("a"), &stage_key("a")->value, 1, &part), PART_OTHER);
    for (unsigned bytes = LOG_HEADER_BYTES - 1; bytes <= LOG_HEADER_BYTES; bytes++) {
        value.bytes = ENVELOPE_HEADER_BYTES + bytes;
        assert_int_equal(part_decode(&stage.backup, TEXT("l"), &value, 1, &part),
                         bytes < LOG_HEADER_BYTES ? PART_OTHER : PART_ENCRYPTED);
    }
    stage_use_value_keys(true);
    assert_int_equal(part_decode(&stage.backup, TEXT("other"), &stage_key("l")->value, 1, &part), PART_ENCRYPTED);
    assert_false(head_is_base(value, (struct export_base){0}) ||
                 head_is_base((struct slice){0}, (struct export_base){0}));
}

static void rows_that_were_added_twice_are_merged_into_their_later_states(void **)
{
    stage_open(POOL_DECIDED);
    for (unsigned i = 0; i < 81; i++) {
        struct inner_table table = {0};
        const uint8_t states[] = {i % 3, i / 3 % 3, i / 9 % 3, i / 27};
        for (unsigned j = 0; j < 2; j++) {
            inner_table_get(&stage.backup, &table, (struct inner){2, j});
            struct inner_row *row = inner_table_get(&stage.backup, &table, (struct inner){1, 0});
            row->in_file = states[j];
            row->in_earlier = states[2 + j];
        }
        inner_table_sort(&table);
        assert_ptr_equal(inner_table_get(&stage.backup, &table, (struct inner){2, 1}), &table.rows[2]);
        assert_true(table.count == 3 && table.rows[0].in_file == u64_max(states[0], states[1]) &&
                    table.rows[0].in_earlier == u64_max(states[2], states[3]));
        inner_table_fini(&table);
    }
}

static void a_listed_row_has_its_size_but_an_absent_register_gets_none(void **)
{
    stage_open(POOL_TRANSACTIONAL);
    stage_do("l/r1=one -l/r2 -l/r3 l/r4=four l/x=1");
    stage_key("l/r3")->tag.w = stage_key("l/r4")->tag.w = 0;
    for (unsigned i = 0; i < 2; i++) {
        struct inner_table table = {0};
        struct key_copy key;
        stage.hides_sizes = i;
        assert_true(inner_table_list(&stage.backup, &table, TEXT("l")));
        assert_true(table.count == 3 && table.rows[1].in_cluster == INNER_DELETED && table.rows[2].inner.id == 4);
        const struct listed_key listed = inner_row_listed(TEXT("l"), &table.rows[0], &key);
        assert_true(listed.has_size ? i == 0 && listed.value_bytes == 3 : i == 1);
        inner_table_fini(&table);
    }
}

static enum areg_error page_error;

static enum areg_error fail_wide_listings(struct slice prefix)
{
    return prefix.bytes == 0 ? page_error : AREG_OK;
}

static void the_finder_answers_for_many_names_with_one_listing_if_it_can(void **)
{
    static const struct {
        const char *name;
        bool is_log;
        uint32_t head_bytes;
    } names[] = {{"a", true, AREG_VALUE_BYTES_MAX},
                 {"b", false, 0},
                 {"c", false, 58},
                 {"d", true, 0},
                 {"e", false, 0},
                 {"f", false, 0},
                 {"g", true, 58},
                 {"h", false, 0}};
    static const enum areg_error errors[] = {AREG_OK, AREG_EACCES, AREG_EUNAVAIL};
    stage_open(POOL_DECIDED);
    stage_do("a=@1 a/p0 b=small c=@0 c/x=1 d/a=1 -d/r1 -e g=@1 g/p0");
    stage_key("e")->told_bytes = 58;
    stage.on_page = fail_wide_listings;
    for (unsigned i = 0; i < 3; i++) {
        struct log_finder finder = {0};
        page_error = errors[i];
        stage.listing_count = 0;
        const uint64_t since_ns = stage.now_ns;
        for (unsigned j = 0; j < 8; j++) {
            assert_int_equal(log_finder_finds(&stage.backup, &finder, slice_borrow(names[j].name, 1), since_ns),
                             names[j].is_log);
            assert_int_equal(finder.head_bytes, page_error ? AREG_VALUE_BYTES_MAX : names[j].head_bytes);
        }
        assert_true(!stage.backup.error && stage.listing_count == (page_error ? 9 : 1));
        stage_do("i/p0");
        assert_true(log_finder_finds(&stage.backup, &finder, TEXT("i"), stage.now_ns));
        stage_do("!i/p0");
        log_finder_fini(&finder);
    }
}

static void the_finder_fails_only_if_the_names_own_listing_fails(void **)
{
    static const enum areg_error errors[] = {AREG_EACCES, AREG_EUNAVAIL, AREG_ECANCELED, AREG_EINVAL};
    for (unsigned i = 0; i < 4; i++) {
        struct log_finder finder = {0};
        stage_open(POOL_DECIDED);
        stage_fail_shard(0, errors[i]);
        assert_false(log_finder_finds(&stage.backup, &finder, TEXT("l"), 0));
        assert_int_equal(stage.backup.error, i == 0 ? AREG_OK : errors[i]);
        assert_int_equal(stage.listing_count, i == 1 || i == 2 ? 1 : 2);
        log_finder_fini(&finder);
    }
}

/* ---------------------------------------------------------------- what export and import share */

static void the_first_failure_stays_and_an_unknown_outcome_is_safe_to_repeat(void **)
{
    static const struct {
        struct access access;
        enum areg_error error;
        const char *said;
    } cases[] = {
        {{.error = AREG_EMAYBE}, AREG_EUNAVAIL, "cannot write k: no quorum of hosts answered in time"},
        {{.error = AREG_EFULL, .detail = "s1"}, AREG_EFULL, "cannot write k: too many hosts are full: s1"},
        {{.error = AREG_ECORRUPT}, AREG_EUNAVAIL, "cannot write k: "},
    };
    stage_open(POOL_PLAIN);
    for (unsigned i = 0; i < 3; i++) {
        stage_renew_backup();
        assert_false(access_fail(&stage.backup, &cases[i].access, "write", TEXT("k")));
        assert_false(backup_fail_memory(&stage.backup) || backup_tick(&stage.backup) || backup_wait(&stage.backup));
        assert_int_equal(stage.backup.error, cases[i].error);
        assert_contains(stage.backup.report.detail, cases[i].said);
    }
    assert_string_equal(access_why(&cases[0].access), "no quorum of hosts answered in time");
    assert_string_equal(access_why(&(struct access){.error = AREG_EUNAVAIL}), "no quorum of hosts answered in time");
}

static void a_key_is_out_of_reach_without_a_pool_or_outside_the_clients_prefixes(void **)
{
    static const enum areg_error errors[] = {AREG_EINVAL, AREG_EACCES, AREG_EUNAVAIL};
    struct access access = {0};
    stage_open(POOL_PLAIN);
    const struct pool pool = stage_add_pool("p", POOL_PLAIN, 1)->pool;
    assert_non_null(backup_cluster(&stage.backup));
    for (unsigned i = 0; i < 6; i++) {
        stage.backup.pool = i % 2 ? pool : (struct pool){0};
        stage_fail_shard(stage.backup.pool.shard_first, errors[i / 2]);
        assert_true(access_run(&stage.backup, &access, (struct client_op){.kind = CLIENT_GET, .key = TEXT("a")}));
        assert_int_equal(access_is_out_of_reach(&access), i == 0 || i / 2 == 1);
    }
    assert_false(access_is_out_of_reach(&(struct access){.error = AREG_EACCES}));
    assert_false(access_is_out_of_reach(&(struct access){.denial = DENIAL_PREFIX}));
}

static void an_operation_has_the_calls_timeout_unless_it_has_its_own(void **)
{
    struct access access = {0};
    stage_open(POOL_PLAIN);
    stage.map->next_pool_number = POOL_NUMBER_MAX;
    stage.backup.pool = stage_add_pool("p", POOL_PLAIN, 1)->pool;
    assert_non_null(backup_cluster(&stage.backup));
    for (enum client_op_kind kind = CLIENT_GET; kind <= CLIENT_LIST; kind++) {
        assert_true(access_begin(&stage.backup, &access, (struct client_op){.kind = kind, .key = TEXT("a")}));
        assert_int_equal(stage.last_op.deadline_ns, stage.now_ns + STAGE_TIMEOUT_NS);
        assert_int_equal(stage.last_op.stall_ns, kind <= CLIENT_STAT ? STAGE_TIMEOUT_NS : 0);
        assert_int_equal(stage.last_op.shard, kind == CLIENT_LIST ? 0 : stage.backup.pool.shard_first);
    }
    const struct client_op op = {.kind = CLIENT_PUT, .is_in_shard = true, .shard = 1, .deadline_ns = UINT64_MAX - 1};
    assert_true(access_begin(&stage.backup, &access, op));
    assert_true(stage.last_op.deadline_ns == op.deadline_ns && stage.last_op.shard == 1);
    stage.backup.timeout_ms = AREG_FOREVER;
    assert_true(access_begin(&stage.backup, &access, (struct client_op){.kind = CLIENT_LIST}));
    assert_int_equal(stage.last_op.deadline_ns, UINT64_MAX);
    access_clear(&access);
}

static void a_read_in_a_missing_shard_fails_at_once_unless_it_names_its_own_shard(void **)
{
    struct access access = {0};
    stage_open(POOL_PLAIN);
    stage_do("#1");
    stage.backup.is_partial = true;
    assert_true(backup_probe(&stage.backup, TEXT("z")));
    for (enum client_op_kind kind = CLIENT_GET; kind <= CLIENT_STAT; kind++) {
        struct client_op op = {.kind = kind, .key = TEXT("z")};
        assert_true(access_run(&stage.backup, &access, op) && access.error == AREG_ECORRUPT);
        assert_string_equal(access_why(&access), "it needs shard 1, which the export lacks");
        op.is_in_shard = true;
        assert_true(access_run(&stage.backup, &access, op) && access.error == AREG_ENOTFOUND);
    }
    stage.backup.pool = stage.cluster.pools[0];
    assert_true(access_run(&stage.backup, &access, (struct client_op){.kind = CLIENT_GET, .key = TEXT("z")}));
    assert_true(stage.last_op.is_in_shard && stage.last_op.shard == 0);
}

static void a_read_inherits_nothing_from_the_former_one_in_its_place_of_the_window(void **)
{
    static struct reads reads;
    const struct listed_key listed = {.key = TEXT("a"), .has_size = true, .value_bytes = 1};
    stage_open(POOL_PLAIN);
    stage_do("a=1");
    reads.backup = &stage.backup;
    assert_non_null(backup_cluster(&stage.backup));
    for (unsigned i = 0; i < BACKUP_WINDOW_COUNT + 2; i++) {
        const bool is_log = i > 0 && i < BACKUP_WINDOW_COUNT;
        stage_key("a")->error = AREG_EUNAVAIL;
        stage_key("a")->error_count = 1;
        reads_add(&reads, &listed, true)->is_log |= is_log;
        const struct read *read = reads_first(&reads);
        assert_int_equal(read->access.piece_count, !is_log);
        reads_drop_first(&reads);
        assert_int_equal(reads.value_bytes, 0);
    }
}

static void a_key_without_a_pool_needs_no_probe_and_names_no_pool(void **)
{
    stage_open(POOL_PLAIN);
    strcpy(stage.cluster.pools[0].prefix, "a");
    backup_problem(&stage.backup, problem_of_key(AREG_PROBLEM_DAMAGED, TEXT("a")), "text");
    assert_true(backup_probe(&stage.backup, TEXT("b")) && stage.probe_count == 0);
    backup_problem(&stage.backup, problem_of_key(AREG_PROBLEM_SKIPPED, TEXT("b")), "text");
    stage.backup.pool = stage.cluster.pools[1];
    backup_problem(&stage.backup, problem_of_key(AREG_PROBLEM_DOUBT, TEXT("a")), "run areg del");
    assert_string_equal(stage_outside.problems, "damaged:a skipped:b doubt:a@second");
    assert_string_equal(stage_outside.details, "text\ntext\nrun areg del\n");
    stage.backup.problem = NULL;
    backup_problem(&stage.backup, (struct areg_problem){.kind = AREG_PROBLEM_DAMAGED}, "text");
    assert_true(stage.backup.report.damage_count == 2 && stage.backup.report.skipped_count == 1);
    stage_renew_backup();
    stage.lacks_cluster = true;
    assert_false(backup_probe(&stage.backup, TEXT("a")));
}

static void a_suggested_command_gets_its_pool_if_the_text_has_room(void **)
{
    stage_open(POOL_PLAIN);
    stage.backup.pool = stage_add_pool("p", POOL_PLAIN, 1)->pool;
    const int room_bytes = sizeof stage.backup.report.detail - sizeof "in pool p: areg del --pool p";
    for (int bytes = room_bytes; bytes <= room_bytes + 1; bytes++) {
        stage_outside.details[0] = 0;
        backup_problem(&stage.backup, problem_of_key(AREG_PROBLEM_DOUBT, TEXT("a")), "areg del%*s", bytes, "");
        assert_contains(stage_outside.details, bytes == room_bytes ? "in pool p: areg del --pool p " : "p: areg del  ");
    }
    stage_outside.details[0] = 0;
    backup_problem(&stage.backup, (struct areg_problem){.kind = AREG_PROBLEM_DOUBT}, "areg del");
    assert_string_equal(stage_outside.details, "areg del\n");
}

static void the_prefix_of_objects_is_cut_where_no_name_can_match(void **)
{
    struct key_copy room;
    const struct pool objects = {.kind = POOL_OBJECTS};
    assert_int_equal(backup_key_prefix(&objects, filling(AREG_KEY_BYTES_MAX), &room).bytes, AREG_NAME_BYTES_MAX + 2);
    assert_true(slice_equal(shown_key(TEXT("no-object"), false), TEXT("no-object")));
    assert_true(slice_equal(shown_key(TEXT("x-no-name"), true), TEXT("x-no-name")));
}

static void deletions_inside_logs_and_in_the_journal_are_no_news(void **)
{
    static const struct {
        const char *word;
        uint32_t flags;
        uint64_t count;
    } cases[] = {{"l", EXPORT_IN_LOG, 1}, {"l/p0", EXPORT_IN_LOG, 0}, {"l/p0", 0, 1}, {"/jo", 0, 0}};
    stage_open(POOL_PLAIN);
    for (unsigned i = 0; i < 4; i++) {
        stage_renew_backup();
        backup_count(&stage.backup, &(struct export_record){.kind = EXPORT_DEL,
                                                            .key = key_copy_slice(&stage_key(cases[i].word)->key),
                                                            .flags = cases[i].flags});
        assert_int_equal(stage.backup.report.deleted_count, cases[i].count);
    }
}

#define WITH_SELECTION(test) cmocka_unit_test_teardown(test, close_all)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_SELECTION(a_prefix_or_keys_select_whole_logs_and_objects),
        WITH_SELECTION(a_request_is_checked_at_its_limits),
        WITH_SELECTION(keys_get_the_new_prefix_unless_they_would_be_invalid),
        WITH_SELECTION(the_imported_prefix_is_the_longest_that_is_known),
        WITH_SELECTION(a_bucket_is_its_record_and_its_objects),
        WITH_SELECTION(encrypted_values_are_bound_anew_to_their_new_keys),
        WITH_SELECTION(the_spool_is_compacted_when_more_than_a_fifth_is_stale),
        WITH_SELECTION(values_may_lie_beyond_4_gib_in_the_spool),
        WITH_SELECTION(an_unchanged_value_is_left_to_the_cluster_and_an_unread_key_is_absent),
        WITH_SELECTION(a_stored_outcome_replaces_another_one_with_the_same_tag),
        WITH_SELECTION(a_listing_of_the_snapshot_skips_its_start_and_keys_that_were_never_written),
        WITH_SELECTION(a_listing_of_the_snapshot_has_exactly_the_keys_of_its_prefix_after_a_key),
        WITH_SELECTION(only_the_canonical_key_of_a_part_or_a_record_is_that_of_an_inner_register),
        WITH_SELECTION(a_value_may_be_an_encrypted_part_unless_its_size_or_its_mark_excludes_that),
        WITH_SELECTION(rows_that_were_added_twice_are_merged_into_their_later_states),
        WITH_SELECTION(a_listed_row_has_its_size_but_an_absent_register_gets_none),
        WITH_SELECTION(the_finder_answers_for_many_names_with_one_listing_if_it_can),
        WITH_SELECTION(the_finder_fails_only_if_the_names_own_listing_fails),
        WITH_SELECTION(the_first_failure_stays_and_an_unknown_outcome_is_safe_to_repeat),
        WITH_SELECTION(a_key_is_out_of_reach_without_a_pool_or_outside_the_clients_prefixes),
        WITH_SELECTION(an_operation_has_the_calls_timeout_unless_it_has_its_own),
        WITH_SELECTION(a_read_in_a_missing_shard_fails_at_once_unless_it_names_its_own_shard),
        WITH_SELECTION(a_read_inherits_nothing_from_the_former_one_in_its_place_of_the_window),
        WITH_SELECTION(a_key_without_a_pool_needs_no_probe_and_names_no_pool),
        WITH_SELECTION(a_suggested_command_gets_its_pool_if_the_text_has_room),
        WITH_SELECTION(the_prefix_of_objects_is_cut_where_no_name_can_match),
        WITH_SELECTION(deletions_inside_logs_and_in_the_journal_are_no_news),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
