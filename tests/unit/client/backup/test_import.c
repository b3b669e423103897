/*
 * The import of registers: their values and tags, the window of writes, and the journal. import_text.h explains the
 * notation.
 */
#include "core/base/time_units.h"
#include "core/register/envelope.h"
#include "core/register/key.h"
#include "import_text.h"

#include <stdio.h>
#include <stdlib.h>

#define THIRD_ID UINT64_C(0xd0000000000000d3)
#define GAP (UINT64_C(1) << 40)
#define ONLY_EARLIER "skipped k: it was not written, because its value is only in an earlier export"

static const struct export_header full;
static const struct export_header next = {.since_id = FULL_ID};

/* The keys k000, k001, ... with values of this size. */
static void add_keys(unsigned first, unsigned end, struct export_record model)
{
    uint8_t *value = calloc(1, model.value.bytes + 1);
    for (unsigned number = first; number < end; number++) {
        char key[16];
        snprintf(key, sizeof key, "k%03u", number);
        model.key = text_slice(key);
        model.value.at = value;
        file_add(model);
    }
    free(value);
}

static struct export_record put_of(size_t value_bytes)
{
    return (struct export_record){.kind = EXPORT_PUT, .value.bytes = value_bytes};
}

static enum areg_error import_part(uint64_t flags, struct selection_request selection)
{
    return target_import(file.bytes, (struct import_request){.flags = flags, .selection = selection});
}

/* Of the journals' entries with this mode. */
static unsigned entry_count(uint8_t mode)
{
    unsigned count = 0;
    for (size_t i = 0; i < target.count; i++) {
        const struct slice key = key_copy_slice(&target.registers[i]->key);
        count += journal_owns(key) && key.at[key.bytes - 1] == mode;
    }
    return count;
}

/* ---------------------------------------------------------------- registers */

static const struct import_case written[] = {
    {"a=old c=stays d=old e=? f=old", "a=1 b= d=- e=2 f=~old", "a=1 b= c=stays d=- e=2 f=old",
     "values=3 deleted=1 unchanged=1", .chain = FOLLOWS},
    {"a=old b=- c=? d=?? e=old", "a=1 b=2 c=3 d=4 e=- f=5", "a=old b=2 c=3 d=4 e=old f=5", "values=4 kept=2",
     .flags = KEEP},
    {"k=old", "k=~old", NULL, "unchanged=1", .chain = FOLLOWS, .prefix = "k"},
    {"j=0", "a=1 k=2 kk=3", "j=0 z=2 zk=3", "values=2", .prefix = "k", .to = "z"},
};

static void an_import_overwrites_or_keeps_what_is_readable(void **)
{
    RUN_CASES(written);
    for (enum hardship hardship = 0; hardship <= HARDSHIP_MEMORY; hardship++)
        run_with_hardship(written, COUNT_OF(written), hardship);
}

static void a_key_without_a_value_in_the_file_must_have_it_in_the_cluster(void **)
{
    static const struct import_case cases[] = {
        /* In a whole chain, the journal vouches for it. */
        {"", "k=~old", NULL, "unchanged=1", .chain = FOLLOWS},
        {"k=old", "k=?", NULL, "unreadable=1", .said = "unreadable k: the export could not read it"},
        {"k=old", "k=?", NULL, "", .flags = MORE},
        {"k=old", "k=?", NULL, "unreadable=1", .said = "unreadable k", .flags = MORE | KEEP},
        {"", "k=~old", NULL, "unchanged=1", .flags = MORE, .chain = FOLLOWS, .prefix = "k"},
        {"", "k=~", NULL, "unchanged=1", .chain = FOLLOWS, .prefix = "k"},
        {"", "k=~old", NULL, "unchanged=1 skipped=1", AREG_ECORRUPT, ONLY_EARLIER, .chain = FOLLOWS, .prefix = "k"},
        {"k=new", "k=~old", NULL, "unchanged=1 skipped=1", AREG_ECORRUPT, ONLY_EARLIER, .chain = FOLLOWS,
         .prefix = "k"},
        {"k=old", "k=~old", NULL, "unchanged=1", .flags = FORCE, .chain = FOLLOWS_OTHER, .prefix = "k"},
        {"k=new", "k=~old", NULL, "unchanged=1", .flags = KEEP, .chain = FOLLOWS},
        {"k=??", "k=~old", NULL, "unchanged=1 skipped=1", AREG_ECORRUPT, ONLY_EARLIER, KEEP, .chain = FOLLOWS},
        {"k=old", "k=?", NULL, "unreadable=1 skipped=1", AREG_ECORRUPT, "name the files up to an earlier export",
         .chain = FOLLOWS, .prefix = "k"},
        {"k=old", "k=?", NULL, "unreadable=1", .said = "unreadable k", .flags = KEEP, .prefix = "k"},
        {"k=old", "k=?~old", NULL, "unreadable=1", .said = "unreadable k", .chain = FOLLOWS, .prefix = "k"},
        /* With value keys, a renamed value is encrypted anew, and has another checksum. */
        {"k=new", "j=~old", NULL, "unchanged=1", .chain = FOLLOWS, .prefix = "j", .to = "k", .has_value_keys = true},
        {"k=new", "j=~old", NULL, "unchanged=1 skipped=1", AREG_ECORRUPT, ONLY_EARLIER, FORCE, FOLLOWS_OTHER,
         .prefix = "j", .to = "k", .has_value_keys = true},
        {"k=new", "j=~old", NULL, "unchanged=1 skipped=1", AREG_ECORRUPT, ONLY_EARLIER, .chain = FOLLOWS, .prefix = "j",
         .to = "k"},
        {"k=new", "k=~old", NULL, "unchanged=1 skipped=1", AREG_ECORRUPT, ONLY_EARLIER, .chain = FOLLOWS, .prefix = "k",
         .has_value_keys = true},
        {"k=old", "k=~old", NULL, "unchanged=1 skipped=1", AREG_EACCES, "skipped k", KEEP, FOLLOWS,
         .faults = {{ON_READ, "k", AREG_EACCES}}},
        {"k=old", "k=~old", NULL, "unchanged=1", AREG_EUNAVAIL, "cannot read k", KEEP, FOLLOWS,
         .faults = {{ON_STAT, "k", AREG_EUNAVAIL}}},
    };
    RUN_CASES(cases);

    target_open(POOL_PLAIN);
    file_begin(NEXT_ID, next, "");
    add_keys(0, 22, (struct export_record){.kind = EXPORT_SAME, .base.is_known = true});
    file_end();
    assert_int_equal(import_file(KEEP | FORCE), AREG_ECORRUPT);
    assert_counts("unchanged=22 skipped=22");
    assert_said("skipped k019");
    assert_null(strstr(target.problems, "k020"));
}

static void a_write_is_repeated_once_and_never_counted_in_doubt(void **)
{
    static const struct import_case cases[] = {
        {"", "k=1", "k=1", "values=1", .faults = {{ON_WRITE, "k", AREG_EUNAVAIL, .count = 1}}},
        {"", "k=1", "k=1", "values=1", .faults = {{ON_WRITE, "k", AREG_EMAYBE, .count = 1}}},
        {"", "k=1", NULL, "", AREG_EUNAVAIL, "cannot write k", .faults = {{ON_WRITE, "k", AREG_EUNAVAIL}}},
        {"", "k=1", "k=1", "", AREG_EUNAVAIL, "cannot write k", .faults = {{ON_WRITE, "k", AREG_EMAYBE}}},
        {"", "k=1", NULL, "", AREG_EUNAVAIL, "cannot write k", .is_plain = true,
         .faults = {{ON_WRITE, "k", AREG_EUNAVAIL, .count = 1}, {ON_LIST, "k", AREG_EUNAVAIL}}},
        {"", "k=1", NULL, "", AREG_EFULL, "too many hosts are full", .faults = {{ON_WRITE, "k", AREG_EFULL}}},
        {"", "k=1", NULL, "", AREG_EUNAVAIL, "cannot write k", .faults = {{ON_WRITE, "k", AREG_ECORRUPT, .count = 1}}},
        {"", "j=1 k=2 l=3", "j=1 l=3", "values=2 skipped=1", AREG_EACCES, "skipped k|access to some keys was denied",
         .faults = {{ON_ALL, "k", AREG_EACCES}}},
        {"", "j=1 k=2", NULL, "skipped=2", AREG_EINVAL, "some keys were skipped",
         .faults = {{ON_WRITE, "j", AREG_EINVAL}, {ON_WRITE, "k", AREG_EACCES}}},
        {"", "k=1", NULL, "", AREG_EACCES, "an import needs a key that may write",
         .faults = {{ON_WRITE, "*", AREG_EACCES, .is_for_role = true}}},
        {"", "k=1", NULL, "", AREG_EACCES, "cannot write to the cluster", .faults = {{ON_WRITE, "@*", AREG_EACCES}}},
        {"", "k=1 kk=2", "k=2", "values=1 skipped=1", AREG_EINVAL, "would be empty", .prefix = "k", .to = ""},
        /* With --keep-existing. */
        {"", "k=1", "k=other", "kept=1", .flags = KEEP, .faults = {{ON_WRITE, "k", .meanwhile = "k=other"}}},
        {"", "k=1", "k=-", "kept=1", .flags = KEEP, .faults = {{ON_WRITE, "k", .meanwhile = "k=-"}}},
        {"k=old", "k=1", "k=-", "kept=1", .flags = KEEP, .faults = {{ON_GET, "k", .meanwhile = "k=-"}}},
        {"", "k=1", "k=1", "values=1", .flags = KEEP, .faults = {{ON_WRITE, "k", .compacts = true}}},
        {"", "k=1", "k=1", "values=1", .flags = KEEP, .faults = {{ON_WRITE, "k", .count = 1, .meanwhile = "k=?"}}},
        {"", "k=1", "k=1", "kept=1", .flags = KEEP, .faults = {{ON_WRITE, "k", AREG_EMAYBE, .count = 1}}},
        {"k=old", "k=1", NULL, "", AREG_EUNAVAIL, "cannot write k", KEEP, .faults = {{ON_GET, "k", AREG_EUNAVAIL}}},
        {"k=old", "k=1", NULL, "", AREG_EUNAVAIL, "cannot write k", KEEP, .faults = {{ON_STAT, "k", AREG_EUNAVAIL}}},
        {"k=old", "k=1", NULL, "skipped=1", AREG_EACCES, "skipped k", KEEP, .faults = {{ON_READ, "k", AREG_EACCES}}},
    };
    RUN_CASES(cases);
}

static void tags_of_decided_registers_leap_over_all_tokens(void **)
{
    static const struct {
        uint64_t begin_ms, floor_z, z, expected_z;
    } rows[] = {
        {TARGET_WALL_MS, 0, 5, 5 + GAP},
        {TARGET_WALL_MS + 1000, 9 * GAP, 5, 10 * GAP},
        {TARGET_WALL_MS - 5000000000, 5, 3 * GAP, 4 * GAP + 5000000000000},
        {0, 0, 5, 5 + GAP + (UINT64_C(1) << 48)},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        target_open(POOL_TRANSACTIONAL);
        file_begin(FULL_ID, (struct export_header){.begin_ms = rows[i].begin_ms, .floor_z = rows[i].floor_z}, "");
        add_keys(0, 1, (struct export_record){.kind = EXPORT_DEL, .tag = {rows[i].z, 1}, .flags = EXPORT_DECIDED});
        add_keys(1, 2, (struct export_record){.kind = EXPORT_PUT, .tag = {100 * GAP, 1}, .ttl_ms = 5000000000});
        file_end();
        assert_int_equal(import_file(0), AREG_OK);
        assert_int_equal(stored_at("k000")->tag.z, rows[i].expected_z + 1);
        assert_int_equal(stored_at("k001")->tag.z, 100 * GAP + 1);
        assert_int_equal(stored_at("k001")->ttl_ms, 5000000000);
        assert_int_equal(stored_at("@0000000000000000.0000000000000000.m")->tag.z, rows[i].expected_z + 1);
        assert_said("areg-reconfig pool compact default");
    }
}

/* The number of shards with a mark. Each has only one. */
static unsigned marked_count(void)
{
    unsigned count = 0;
    for (size_t i = 0; i < target.count; i++) {
        const struct stored *mark = target.registers[i];
        count += mark->key.at[mark->key.bytes - 1] == 'm';
        for (size_t j = 0; j < i; j++)
            assert_false(mark->key.at[mark->key.bytes - 1] == 'm' && target.registers[j]->shard == mark->shard &&
                         target.registers[j]->key.at[target.registers[j]->key.bytes - 1] == 'm');
    }
    return count;
}

static void each_shard_that_the_prefix_reaches_gets_one_mark(void **)
{
    static const struct areg_key key = {.key = "k", .key_bytes = 1};
    const struct {
        const char *prefix;
        uint64_t floor_z;
        struct selection_request selection;
        unsigned marked_count;
    } rows[] = {
        {"", 0, .marked_count = 0},
        {"", 1, .marked_count = 8},
        {"k", 1, .marked_count = 4},
        {"b", 1, .marked_count = 6},
        {"b/x", 1, .marked_count = 4},
        {"", 1, {.prefix = text_slice("k")}, 4},
        {"", 1, {.keys = &key, .key_count = 1}, 0},
        {"", 1, {.is_renamed = true, .to = text_slice("z")}, 0},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        target_open(POOL_DECIDED);
        target_add_file_pool("b", "b/", POOL_DECIDED);
        target_add_file_pool("c", "c/", POOL_DECIDED);
        target_add_pool("o", POOL_OBJECTS);
        target_add_pool("p", POOL_DECIDED);
        file_begin(FULL_ID, (struct export_header){.floor_z = rows[i].floor_z}, rows[i].prefix);
        file_add_pool("o", POOL_OBJECTS, 0);
        file_add_pool("p", POOL_DECIDED, 0);
        file_add_text(rows[i].prefix[0] ? "" : "k=1");
        file_end();
        assert_int_equal(import_part(0, rows[i].selection), AREG_OK);
        assert_int_equal(marked_count(), rows[i].marked_count);
        assert_string_equal(target.problems, "");
    }
}

static void plain_pools_get_one_warning_each_and_no_key_with_a_ttl(void **)
{
    target_open(POOL_PLAIN);
    target_add_file_pool("b", "b/", POOL_PLAIN);
    target_add_file_pool("c", "c/", POOL_DECIDED);
    target_add_pool("p", POOL_PLAIN);
    file_begin(FULL_ID, full, "");
    file_add_pool("p", POOL_DECIDED, 0);
    file_add_text("a=0");
    file.flags = EXPORT_DECIDED;
    file_add_text("a1=1 a2=2 b/1=1 b/2=2 c/1=1");
    add_keys(0, 1, (struct export_record){.kind = EXPORT_PUT, .ttl_ms = 1});
    file_add_text("p:a=1 p:b=2");
    file_end();
    assert_int_equal(import_file(0), AREG_EINVAL);
    assert_counts("values=8 skipped=1 plain=6");
    assert_string_equal(
        target.problems,
        "plain a1: locks, queues, counters and logs of the export do not work in the plain pool default: switch it\n"
        "plain b/1: locks, queues, counters and logs of the export do not work in the plain pool b: switch it\n"
        "skipped k000: it has a TTL: switch it; then repeat the import\n"
        "plain a: in pool p: locks, queues, counters and logs of the export do not work in the plain pool p: switch "
        "it\n");
    assert_complete("", FULL_ID, JOURNAL_RESTORES);
    assert_complete("p", FULL_ID, JOURNAL_RESTORED);

    target.faults[0] = (struct fault){ON_STAT, "a1", .error = AREG_EUNAVAIL};
    import_file(0);
    assert_said("plain a2: ");
    assert_null(strstr(target.problems, "plain a1"));
}

/* ---------------------------------------------------------------- the window */

static void writes_run_together_as_far_as_the_link_allows(void **)
{
    file_begin(FULL_ID, full, "");
    add_keys(0, 800, put_of(1));
    file_end();
    target_open(POOL_PLAIN);
    assert_int_equal(import_file(0), AREG_OK);
    assert_counts("values=800");
    assert_int_equal(target.backup.report.value_bytes, 800);
    assert_int_equal(target.op_counts[CLIENT_GET], 0);
    assert_int_equal(target.running_count_max, BACKUP_WINDOW_COUNT);
    assert_int_equal(entry_count('r') + entry_count('d'), 2);
    assert_int_equal(import_file(KEEP), AREG_OK);
    assert_counts("kept=800");

    target_open(POOL_PLAIN);
    target.op_ns = 100 * MS;
    assert_int_equal(import_file(0), AREG_OK);
    assert_in_range(target.running_count_max, 20, 50); /* These take a good part of the timeout. */
    assert_in_range(entry_count('r'), 8, 24);

    /* The first round has room for only one of these. */
    file_begin(FULL_ID, full, "");
    add_keys(0, 30, put_of(20 << 10));
    file_end();
    target_open(POOL_PLAIN);
    assert_int_equal(import_file(0), AREG_OK);
    assert_true(target.running_count_max > 4);
}

static void values_in_flight_stay_within_the_window(void **)
{
    enum { QUARTER = BACKUP_WINDOW_BYTES / 4 };
    static struct writes writes;
    struct buffer *buffer = buffer_create(QUARTER);
    const struct slice value = slice_of(buffer, 0, QUARTER);
    memset(buffer_at(buffer), 0, ENVELOPE_HEADER_BYTES);
    static const enum write_rule rules[] = {WRITE_ALWAYS, WRITE_UNLESS_READABLE, WRITE_CHECK_READABLE,
                                            WRITE_UNLESS_LOG};
    target_open(POOL_PLAIN);
    for (size_t i = 0; i < COUNT_OF(rules); i++) {
        writes = (struct writes){.backup = target_begin(), .pace.bytes_max = UINT64_MAX};
        target.answers_newest_first = i % 2;
        for (uint64_t number = 0; number < 20; number++) {
            const uint8_t key = (uint8_t)('a' + number);
            const struct export_record put = {EXPORT_PUT, slice_borrow(&key, 1),
                                              .value = i ? (struct slice){0} : value};
            const uint64_t offset = (UINT64_C(1) << 32) - UINT64_C(2) * QUARTER + number * (i ? 1 : QUARTER);
            assert_true(rules[i] == WRITE_UNLESS_LOG ? writes_add_unless_log(&writes, &put, offset, QUARTER)
                                                     : writes_add(&writes, &put, offset, rules[i], TAG_ZERO));
            assert_true(writes_first_offset(&writes) <= offset);
        }
        assert_true(writes_finish(&writes, UINT64_MAX));
        assert_int_equal(writes_first_offset(&writes), UINT64_MAX);
        assert_int_equal(target.running_bytes_max, BACKUP_WINDOW_BYTES);
        assert_int_equal(writes.read_bytes, 0);
    }

    /* A value that is larger than the window is read alone. */
    const struct export_record put = {.kind = EXPORT_PUT, .key = text_slice("z")};
    assert_true(writes_add_unless_log(&writes, &put, 0, BACKUP_WINDOW_BYTES + 1));
    assert_true(writes_finish(&writes, UINT64_MAX));
    assert_counts("values=21");
    buffer_unref(buffer);
}

/* ---------------------------------------------------------------- the journal */

static void files_are_imported_only_in_the_order_of_their_chain(void **)
{
    target_open(POOL_PLAIN);
    file_of(NEXT_ID, FULL_ID, "k=2");
    assert_int_equal(import_file(0), AREG_ESTALE);
    assert_said("follows the export f0000000000000f1, but none was imported; nothing");
    assert_int_equal(target.count, 0);

    file_of(FULL_ID, 0, "k=1");
    target.faults[0] = (struct fault){ON_WRITE, "k", .error = AREG_EFULL};
    assert_int_equal(import_file(0), AREG_EFULL);
    target.faults[0] = (struct fault){0};
    file_of(NEXT_ID, FULL_ID, "k=2");
    assert_int_equal(import_file(0), AREG_ESTALE);
    assert_said("the last import was f0000000000000f1, and is incomplete;");

    file_of(FULL_ID, 0, "k=1");
    assert_int_equal(import_file(MORE), AREG_OK);
    assert_complete("", FULL_ID, JOURNAL_RESTORES);
    file_of(THIRD_ID, NEXT_ID, "k=3");
    assert_int_equal(import_file(0), AREG_ESTALE);
    assert_said("the last import was f0000000000000f1;");
    file_of(NEXT_ID, FULL_ID, "k=2");
    for (unsigned i = 0; i < 2; i++)
        assert_int_equal(import_file(0), AREG_OK);
    assert_complete("", NEXT_ID, JOURNAL_RESTORED);
    file_of(FULL_ID, THIRD_ID, "k=4");
    assert_int_equal(import_file(FORCE), AREG_OK);
    assert_stored("k=4");

    /* A key that is limited to a part of the prefix has no journal. */
    target.faults[0] = (struct fault){ON_ALL, "@*", .error = AREG_EACCES};
    file_of(NEXT_ID, FULL_ID, "k=5");
    assert_int_equal(import_file(0), AREG_ESTALE);
    assert_said("this client may not use all of its prefix");
    file_begin(NEXT_ID, (struct export_header){.since_id = FULL_ID, .floor_z = 1}, "");
    file_add_text("k=5");
    file_end();
    assert_int_equal(import_file(FORCE), AREG_OK);
    assert_stored("k=5");
}

static void parts_of_a_file_have_their_own_chains(void **)
{
    const struct selection_request first = {.prefix = text_slice("a"), .is_renamed = true, .to = text_slice("z")};
    const struct selection_request second = {.prefix = text_slice("b"), .is_renamed = true, .to = text_slice("z")};
    target_open(POOL_PLAIN);
    file_of(FULL_ID, 0, "a=1 b=2");
    assert_int_equal(import_part(0, first), AREG_OK);
    assert_int_equal(entry_count(JOURNAL_OVERWRITES), 2);
    file_of(NEXT_ID, FULL_ID, "a=3 b=4");
    assert_int_equal(import_part(0, second), AREG_ESTALE);
    assert_int_equal(import_file(0), AREG_ESTALE);
    assert_int_equal(import_part(0, first), AREG_OK);
    assert_stored("z=3");
    assert_int_equal(import_part(FORCE, (struct selection_request){.prefix = text_slice("c")}), AREG_ENOTFOUND);
    assert_int_equal(import_part(0, (struct selection_request){.key_count = 1}), AREG_EINVAL);
}

static void a_damaged_file_is_imported_but_never_complete(void **)
{
    target_open(POOL_DECIDED);
    file_begin(NEXT_ID, next, "");
    add_keys(0, 1, (struct export_record){.kind = EXPORT_DEL, .flags = EXPORT_INCREMENTAL | EXPORT_DECIDED});
    file_end();
    file_damage(0);
    assert_int_equal(import_file(0), AREG_ESTALE);
    assert_said("its header is damaged");
    assert_int_equal(import_file(FORCE), AREG_ECORRUPT);
    assert_said("its intact records were imported");
    assert_int_equal(target.count, 1);
    assert_int_equal(stored_at("k000")->tag.z, GAP + 1);

    file_begin(FULL_ID, full, "");
    assert_int_equal(import_file(0), AREG_ECORRUPT);
    assert_int_equal(target.count, 1);

    const size_t offset = file.bytes.bytes;
    add_keys(0, 100, put_of(1));
    file_end();
    file_damage(offset);
    target.op_ns = 100 * MS;
    assert_int_equal(import_file(0), AREG_ECORRUPT);
    assert_counts("values=99 damaged=1");
    assert_entry(journal_of("", FULL_ID, "").last, FULL_ID, 0, JOURNAL_RESTORES);
}

/* Import 100 keys, of which the 11th is a deletion, until the 81st fails. Returns how many the journal has noted. */
static unsigned interrupt_import(uint64_t flags)
{
    uint64_t offsets[100];
    target_open(POOL_PLAIN);
    target.op_ns = 100 * MS;
    file_begin(FULL_ID, full, "");
    for (unsigned i = 0; i < COUNT_OF(offsets); i++) {
        offsets[i] = file.offset;
        add_keys(i, i + 1, i == 10 ? (struct export_record){.kind = EXPORT_DEL} : put_of(1));
    }
    file_end();
    target.faults[0] = (struct fault){ON_WRITE, "k080", .error = AREG_EFULL};
    assert_int_equal(import_file(flags), AREG_EFULL);
    target.faults[0] = (struct fault){0};
    const struct journal_entry last = journal_of("", FULL_ID, "").last;
    unsigned count = 0;
    while (offsets[count] != last.offset)
        assert_true(++count <= 80);
    assert_true(count > 20);
    return count;
}

static void a_continued_import_skips_only_what_it_has_written_itself(void **)
{
    const struct areg_backup_report *report = &target.backup.report;
    unsigned count = interrupt_import(0);
    store_text("j=other k001=other k002=- k010=other");
    target_drop(stored_at("k005"));
    assert_int_equal(import_file(0), AREG_OK);
    assert_int_equal(report->resumed_count, count - 4);
    assert_int_equal(report->value_count + report->deleted_count, 100 - count + 4);
    assert_int_equal(stored_at("k001")->value.bytes, 1);
    assert_int_equal(stored_at("k010")->state, STORED_TOMBSTONE);
    assert_int_equal(import_file(0), AREG_OK);
    assert_counts("values=99 deleted=1");

    count = interrupt_import(KEEP);
    store_text("k001=other k002=-");
    assert_int_equal(import_file(KEEP), AREG_OK);
    assert_int_equal(report->resumed_count, count - 1);
    assert_int_equal(stored_at("k002")->state, STORED_VALUE);

    /* The listing ends before the noted offset. */
    interrupt_import(0);
    for (size_t i = target.count; i-- > 0;) {
        const struct slice key = key_copy_slice(&target.registers[i]->key);
        if (!journal_owns(key) && key_compare(key, text_slice("k015")) >= 0)
            target_drop(target.registers[i]);
    }
    assert_int_equal(import_file(0), AREG_OK);
    assert_counts("values=85 resumed=15");

    /* A second interruption does not set the journal back. */
    interrupt_import(0);
    const uint64_t first_offset = journal_of("", FULL_ID, "").last.offset;
    target.faults[0] = (struct fault){ON_WRITE, "@*", AREG_EFULL, .passed_count = 1};
    assert_int_equal(import_file(0), AREG_EFULL);
    assert_true(journal_of("", FULL_ID, "").last.offset >= first_offset);

    /* Nor does it advance the journal while a write before the noted offset fails. */
    interrupt_import(0);
    const uint64_t offset = journal_of("", FULL_ID, "").last.offset;
    store_text("k001=other");
    target.faults[0] = (struct fault){ON_WRITE, "k001", .error = AREG_EFULL};
    assert_int_equal(import_file(0), AREG_EFULL);
    target.faults[0] = (struct fault){0};
    assert_true(journal_of("", FULL_ID, "").last.offset <= offset);
}

static void an_import_begins_anew_if_anything_else_is_different(void **)
{
    for (unsigned difference = 0; difference < 5; difference++) {
        interrupt_import(difference == 1 ? KEEP : 0);
        if (difference == 2) {
            file_begin(NEXT_ID, full, "");
            add_keys(0, 100, put_of(1));
            file_end();
        }
        if (difference >= 3) /* The keys cannot be listed. */
            target.faults[0] = (struct fault){ON_LIST, "", .error = difference == 3 ? AREG_EACCES : AREG_EUNAVAIL};
        assert_int_equal(import_file(difference == 0 ? FORCE : 0), AREG_OK);
        assert_int_equal(target.backup.report.value_count + target.backup.report.deleted_count, 100);
    }
    /* Nothing after a skipped key is noted. */
    interrupt_import(0);
    target.faults[0] = (struct fault){ON_WRITE, "k001", .error = AREG_EACCES};
    target.faults[1] = (struct fault){ON_WRITE, "k099", .error = AREG_EFULL};
    assert_int_equal(import_file(FORCE), AREG_EFULL);
    assert_int_equal(journal_of("", FULL_ID, "").last.offset, 0);
}

#define FIRST "0000000000000000"
#define MIDDLE "0000000500000000"
#define LAST "ffffffffffffffff"
#define A "@f0000000000000f1."
#define B "@e0000000000000e2."

static void the_newest_first_entry_or_completion_decides_in_a_journal(void **)
{
    static const struct {
        const char *entries[3]; /* the oldest first */
        struct journal_entry last;
        char restore_mode;
    } rows[] = {
        {{A FIRST ".r", A MIDDLE ".r"}, {FULL_ID, 0x500000000, 'r'}, 'r'},
        {{A MIDDLE ".r"}, {FULL_ID, 0x500000000, 'r'}, 0},
        {{A MIDDLE ".r", A FIRST ".r"}, {FULL_ID, 0, 'r'}, 'r'},
        {{A FIRST ".r", A LAST ".d", A MIDDLE ".r"}, {FULL_ID, JOURNAL_COMPLETE, 'd'}, 'd'},
        {{B FIRST ".o", A MIDDLE ".o"}, {NEXT_ID, 0, 'o'}, 0},
        {{B FIRST ".o", B MIDDLE ".o"}, {NEXT_ID, 0, 'o'}, 0},
        {{A FIRST ".r", B LAST ".k", A LAST ".o"}, {FULL_ID, JOURNAL_COMPLETE, 'o'}, 'r'},
        {{A LAST ".d", "@" FIRST "." FIRST ".m", B FIRST ".rr"}, {FULL_ID, JOURNAL_COMPLETE, 'd'}, 'd'},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        char text[64];
        target_open(POOL_PLAIN);
        for (size_t j = 0; j < 3 && rows[i].entries[j]; j++) {
            snprintf(text, sizeof text, "%s=-", rows[i].entries[j]);
            store_text(text);
        }
        const struct journal journal = journal_of("", FULL_ID, "");
        assert_entry(journal.last, rows[i].last.id, rows[i].last.offset, (char)rows[i].last.mode);
        assert_int_equal(journal.last_restore.mode, rows[i].restore_mode);
    }
}

static void entries_leap_over_those_that_failed_imports_may_have_left(void **)
{
    static const struct {
        struct journal_entry entry;
        uint64_t leap_z;
    } rows[] = {{{FULL_ID, 0, 'r'}, 0},   {{FULL_ID, 9, 'r'}, 0}, {{FULL_ID, JOURNAL_COMPLETE, 'd'}, 64},
                {{NEXT_ID, 0, 'r'}, 128}, {{NEXT_ID, 9, 'r'}, 0}, {{NEXT_ID, 0, 'a'}, 64}};
    target_open(POOL_PLAIN);
    struct journal journal = journal_of("", FULL_ID, "");
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        const uint64_t z = journal.last_tag.z;
        assert_true(journal_add(&target.backup, &journal, rows[i].entry));
        assert_int_equal(journal.last_tag.z, z + rows[i].leap_z + 1);
    }
    const struct tag last_tag = journal.last_tag;
    assert_true(tag_equal(journal_of("", THIRD_ID, "").last_tag, last_tag));
}

static void a_journal_vouches_for_the_earlier_writes_of_its_first_32_handles(void **)
{
    struct tag tags[JOURNAL_WRITER_COUNT_MAX + 8];
    target_open(POOL_PLAIN);
    for (uint64_t i = 0; i < COUNT_OF(tags); i++) {
        struct journal journal = journal_of("", FULL_ID, "");
        /* The later entry comes first in a listing. */
        assert_true(journal_add(&target.backup, &journal, (struct journal_entry){FULL_ID, 2 * i + 2, 'r'}));
        assert_true(journal_add(&target.backup, &journal, (struct journal_entry){FULL_ID, 2 * i + 1, 'r'}));
        tags[i] = journal.last_tag;
    }
    const struct journal journal = journal_of("", FULL_ID, "");
    const struct journal other = journal_of("", NEXT_ID, "");
    for (size_t i = 0; i < COUNT_OF(tags); i++) {
        const struct tag before = {1, tags[i].w - 1};
        assert_int_equal(journal_has_written(&journal, before), i < JOURNAL_WRITER_COUNT_MAX);
        assert_false(journal_has_written(&journal, tags[i]));
        assert_false(journal_has_written(&other, before));
    }
}

static void a_journal_lies_in_a_pool_below_the_prefix(void **)
{
    static const char *const rows[][2] = {{"", "b/"}, {"c", "c/"}, {"c/x", "c/x"}, {"e", NULL}};
    target_open(POOL_PLAIN);
    target.cluster.pool_count = 0;
    target_add_file_pool("b", "b/", POOL_PLAIN);
    target_add_file_pool("c", "c/", POOL_PLAIN);
    target_add_file_pool("d", "cc/", POOL_PLAIN);
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        const struct journal journal = journal_of("", FULL_ID, rows[i][0]);
        assert_int_equal(journal.prefix.bytes, rows[i][1] ? strlen(rows[i][1]) + JOURNAL_MARK_BYTES : 0);
        assert_true(!rows[i][1] || key_has_prefix(key_copy_slice(&journal.prefix), text_slice(rows[i][1])));
    }
    file_begin(FULL_ID, (struct export_header){.floor_z = 1}, "");
    file_add_text("a=1 b/a=2");
    file_end();
    assert_int_equal(import_file(0), AREG_EINVAL);
    assert_said("skipped a: no pool matches this key");
    assert_stored("b/a=2");
    assert_int_equal(marked_count(), 6);
}

static void only_pools_that_the_prefix_reaches_need_a_compaction(void **)
{
    for (const char *digit = "0123"; *digit; digit++) {
        target_open(POOL_TRANSACTIONAL);
        target_add_file_pool("b", "b/", POOL_TRANSACTIONAL);
        target_add_file_pool("c", "c/", POOL_TRANSACTIONAL);
        file_begin(FULL_ID, (struct export_header){.floor_z = 1}, (char[]){'b', '/', *digit, 0});
        file_end();
        assert_int_equal(import_file(0), AREG_OK);
        assert_said("pool compact b\n");
        assert_string_equal(strchr(target.problems, '\n'), "\n");
    }
}

static void a_restore_stays_open_after_a_denied_key_but_not_after_a_skipped_log(void **)
{
    target_open(POOL_DECIDED);
    store_text("L=a0(xy)");
    file_of(FULL_ID, 0, "L=a0(x) k=1");
    target.faults[0] = (struct fault){ON_WRITE, "k", .error = AREG_EACCES};
    import_file(0);
    assert_counts("skipped=2");
    assert_complete("", FULL_ID, JOURNAL_RESTORES);
    target.faults[0] = (struct fault){0};
    assert_int_equal(import_file(0), AREG_ESTALE);
    assert_complete("", FULL_ID, JOURNAL_RESTORED);
}

static void the_outcome_of_a_write_does_not_affect_the_one_a_window_later(void **)
{
    const struct areg_backup_report *report = &target.backup.report;
    /* A refused write and a repeated one, then two objects in their places, then registers in those. */
    target_open(POOL_DECIDED);
    target_add_pool("o", POOL_OBJECTS);
    target_add_pool("p", POOL_PLAIN);
    store_text("A=a0(x)");
    file_begin(FULL_ID, full, "");
    file_add_pool("o", POOL_OBJECTS, 0);
    file.flags = EXPORT_DECIDED;
    file_add_text("A=text B=1");
    file.flags = 0;
    add_keys(2, BACKUP_WINDOW_COUNT, put_of(1));
    file_add_text("o:a={ab} o:b={ab}");
    add_keys(0, BACKUP_WINDOW_COUNT, (struct export_record){.kind = EXPORT_PUT, .pool.name = "p"});
    file_end();
    target.faults[0] = (struct fault){ON_WRITE, "B", AREG_EMAYBE, .count = 1};
    assert_int_equal(import_file(0), AREG_ESTALE);
    assert_int_equal(report->skipped_count, 1);
    assert_int_equal(report->value_count, 2 * BACKUP_WINDOW_COUNT + 1);

    /* A kept value, then a new log in its place. */
    target_open(POOL_DECIDED);
    store_text("A=old");
    file_begin(FULL_ID, full, "");
    file_add_text("A=new");
    add_keys(1, BACKUP_WINDOW_COUNT, put_of(1));
    file_add_text("l=a0(x)");
    file_end();
    assert_int_equal(import_file(KEEP), AREG_OK);
    assert_int_equal(report->kept_count, 1);
    assert_int_equal(report->value_count, BACKUP_WINDOW_COUNT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_import_overwrites_or_keeps_what_is_readable),
        cmocka_unit_test(a_key_without_a_value_in_the_file_must_have_it_in_the_cluster),
        cmocka_unit_test(a_write_is_repeated_once_and_never_counted_in_doubt),
        cmocka_unit_test(tags_of_decided_registers_leap_over_all_tokens),
        cmocka_unit_test(each_shard_that_the_prefix_reaches_gets_one_mark),
        cmocka_unit_test(plain_pools_get_one_warning_each_and_no_key_with_a_ttl),
        cmocka_unit_test(writes_run_together_as_far_as_the_link_allows),
        cmocka_unit_test(values_in_flight_stay_within_the_window),
        cmocka_unit_test(files_are_imported_only_in_the_order_of_their_chain),
        cmocka_unit_test(parts_of_a_file_have_their_own_chains),
        cmocka_unit_test(a_damaged_file_is_imported_but_never_complete),
        cmocka_unit_test(a_continued_import_skips_only_what_it_has_written_itself),
        cmocka_unit_test(an_import_begins_anew_if_anything_else_is_different),
        cmocka_unit_test(the_newest_first_entry_or_completion_decides_in_a_journal),
        cmocka_unit_test(entries_leap_over_those_that_failed_imports_may_have_left),
        cmocka_unit_test(a_journal_vouches_for_the_earlier_writes_of_its_first_32_handles),
        cmocka_unit_test(a_journal_lies_in_a_pool_below_the_prefix),
        cmocka_unit_test(only_pools_that_the_prefix_reaches_need_a_compaction),
        cmocka_unit_test(a_restore_stays_open_after_a_denied_key_but_not_after_a_skipped_log),
        cmocka_unit_test(the_outcome_of_a_write_does_not_affect_the_one_a_window_later),
    };
    return cmocka_run_group_tests(tests, NULL, free_all);
}
