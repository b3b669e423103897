/*
 * The export of logs and objects, which consist of several registers: while they change, and if they have holes.
 */
#include "stage.h"

#include "client/call/coordination/stored.h"

#include <stdio.h>

enum encryption { PLAIN, WITH_KEYS, WITHOUT_KEYS };

static void open_for_logs(enum encryption encryption)
{
    stage_open(POOL_DECIDED);
    stage.seals = encryption != PLAIN;
    stage_use_value_keys(encryption == WITH_KEYS);
}

static bool is_whole(const struct exported *exported, const char *name)
{
    return record_of(exported, name)->flags & EXPORT_WHOLE;
}

static unsigned read_count_of(const char *word)
{
    return stage_key(word)->get_count + stage_key(word)->stat_count;
}

/* ---------------------------------------------------------------- logs at rest */

static void a_log_is_its_parts_then_its_large_records_and_then_its_head(void **)
{
    for (enum encryption encryption = PLAIN; encryption <= WITHOUT_KEYS; encryption++) {
        open_for_logs(encryption);
        stage_do("a=1 l=@11:.7:9 l/p9=@9:.8 l/p10 l/r7 l/r8 l/x=2 la=3 m=@0 ~n=@1 ~n/p0 ~o=4");
        const struct exported *full = EXPORT(.prefix = "l");
        assert_file(full, "l/p9 l/p10 l/r7 l/r8 l=@11 l/x=2 la=3", "");
        assert_int_equal(is_whole(full, "l"), encryption != WITHOUT_KEYS);
        assert_true(record_of(full, "l/r7")->flags & record_of(full, "l")->flags & EXPORT_IN_LOG);
        assert_true(read_count_of("l/p9") == 1 && read_count_of("l/r7") == 1 && read_count_of("l") == 2);
        full = EXPORT(0);
        assert_contains(full->text, "m=@0 ");
        assert_contains(full->text, " ~n/p0 ~n=@1");
        assert_true(full->report.value_count == 12 && !full->problems[0]);
        assert_false((record_of(full, "m")->flags | record_of(full, "~o")->flags) & EXPORT_IN_LOG);
    }
}

static void an_incremental_export_reads_only_the_new_registers_of_a_log(void **)
{
    open_for_logs(PLAIN);
    stage_do("a=1 l=@2:7 l/p0=@0:8 l/p1 l/r7=seven l/r8 m=2");
    const struct exported *first = EXPORT(0);
    const struct exported *second = EXPORT(.since = first);
    assert_file(second, "=a =l/p0 =l/p1 =l/r7 =l/r8 =l =m", "");
    assert_int_equal(read_count_of("l/p0") + read_count_of("l/r7"), 0);
    stage_do("-l/p0 -l/r8 l/p2=@2:7 l=@3:.:1");
    const struct exported *third = EXPORT(.since = second);
    assert_file(third, "=a -l/p0 =l/p1 l/p2 =l/r7 -l/r8 l=@3 =m", "");
    assert_true(third->report.deleted_count == 0 && is_whole(third, "l"));
    assert_true(record_of(third, "l/r7")->size.bytes == 5 && !record_of(third, "l/r8")->size.is_known);
    assert_true(tag_equal(record_of(third, "l/p0")->tag, stage_key("l/p0")->tag));
    assert_int_equal(record_of(third, "l/p2")->base.checksum, record_of(second, "l")->base.checksum);
    assert_int_equal(record_of(third, "l/p0")->base.checksum, record_of(second, "l")->base.checksum);
    stage_do("l/p1"); /* An import has written it anew. */
    assert_file(EXPORT(.since = third), "=a -l/p0 l/p1 =l/p2 =l/r7 -l/r8 =l =m", "");
    stage_do("!l/p0 !l/r8 -l/p1 -l/p2 -l/r7 -l");
    const struct exported *last = EXPORT(.since = third);
    assert_file(last, "=a -l/p1 -l/p2 -l/r7 -l =m", "");
    assert_int_equal(last->report.deleted_count, 1);
    stage_do("!l/p1 !l/p2 !l/r7 !l");
    assert_file(EXPORT(.since = third), "=a -l =m", "");
}

static void a_key_that_becomes_a_log_or_follows_many_keys_below_its_name_is_found(void **)
{
    open_for_logs(WITHOUT_KEYS);
    stage.page_count = 50;
    stage_do("k=@0 l=@0 m=@1 m/p0");
    const struct exported *first = EXPORT(0);
    stage_do("k/r1");
    assert_file(EXPORT(.since = first), "k/r1 =k =l =m/p0 =m", "");
    stage_do("!k/r1 l/r1");
    for (unsigned i = 0; i < BACKUP_WINDOW_COUNT + 2; i++)
        stage_do("l/a%u=1", i);
    const struct exported *next = EXPORT(.since = first);
    assert_contains(next->text, "=k l/r1 =l l/a0=1");
    assert_contains(next->text, "l/a99=1 =m/p0 =m");
    for (const struct export_record *record = next->records; record < next->records + next->record_count; record++)
        assert_false(record->kind == EXPORT_PUT && record->key.at[2] == 'a' && (record->flags & EXPORT_IN_LOG));
    open_for_logs(WITHOUT_KEYS);
    stage_do("k=@0");
    first = EXPORT(0);
    stage_do("k/r1");
    assert_file(EXPORT(.since = first), "k/r1 =k", "");
}

static void hide_inner_registers_at_first(struct listed_key *listed)
{
    if (read_count_of("l") == 0 && memchr(listed->key.at, 0, listed->key.bytes))
        listed->key.bytes = 0;
}

static enum areg_error forbid_wide_listings_later(struct slice prefix)
{
    return read_count_of("l") > 0 && prefix.bytes == 1 ? AREG_EACCES : AREG_OK;
}

static void a_log_is_whole_although_the_listing_was_too_early_for_its_inner_registers(void **)
{
    for (unsigned i = 0; i < 4; i++) {
        open_for_logs(i < 3 ? i : WITHOUT_KEYS);
        stage_do("l=@0:1 l/r1 la=@0 lb=@1 lb/p0");
        stage.page_count = 50;
        stage.on_list = hide_inner_registers_at_first;
        stage.on_page = i == 3 ? forbid_wide_listings_later : NULL;
        assert_file(EXPORT(.prefix = "l"), "l/r1 l=@0 la=@0 lb/p0 lb=@1", "");
    }
}

static void an_encrypted_head_is_compared_with_a_listing_that_is_later_than_its_read(void **)
{
    open_for_logs(WITHOUT_KEYS);
    stage_do("a=@0 l=@0:1 l/r1");
    stage.on_list = hide_inner_registers_at_first;
    assert_file(EXPORT(0), "a=@0 l/r1 l=@0", "");
}

static void a_prefix_below_a_name_exports_parts_like_other_registers(void **)
{
    static const char *const names[] = {"l", "~l"};
    for (unsigned i = 0; i < 2; i++) {
        char prefix[AREG_KEY_BYTES_MAX] = "";
        char wanted[16];
        open_for_logs(PLAIN);
        stage_do("%s=@1 %s/p0", names[i], names[i]);
        memcpy(prefix, stage_key(names[i])->key.at, stage_key(names[i])->key.bytes);
        snprintf(wanted, sizeof wanted, "%s/p0", names[i]);
        assert_file(EXPORT(.prefix = prefix, .is_below_prefix = true), wanted, "");
    }
}

static void one_look_at_the_head_decides_for_all_parts_of_a_long_name(void **)
{
    open_for_logs(PLAIN);
    stage_do("~l=@2 ~l/p0 ~l/p1");
    stage_key("~l")->tag.w = 0; /* A value may have a floor tag, too. */
    assert_file(EXPORT(0), "~l/p0 ~l/p1 ~l=@2", "");
    assert_int_equal(stage_key("~l")->stat_count, 1);
}

static void an_earlier_export_lends_a_log_only_its_own_records(void **)
{
    open_for_logs(PLAIN);
    stage_do("k=@1 k/p0 l=@1 l/p0 l/x=1");
    struct exported *first = EXPORT(0);
    stage_do("j=1");
    struct exported *next = EXPORT(.since = first);
    assert_file(next, "j=1 =k/p0 =k =l/p0 =l =l/x", "");
    assert_false(record_of(next, "j")->flags & EXPORT_IN_LOG);
    record_of(next, "k/p0")->size = (struct export_size){0};
    record_of(next, "l/x")->flags |= EXPORT_IN_LOG;
    struct export_record *head = record_of(next, "k");
    buffer_unref(head->key.owner);
    memmove(head, head + 1, (size_t)(next->records + --next->record_count - head) * sizeof *head);
    stage_rewrite(next);
    const struct exported *last = EXPORT(.since = next);
    assert_file(last, "=j =k/p0 k=@1 =l/p0 =l =l/x", "");
    assert_false(record_of(last, "k/p0")->size.is_known || (record_of(last, "l/x")->flags & EXPORT_IN_LOG));
}

static void each_log_of_a_deleted_pool_is_deleted_as_a_log(void **)
{
    open_for_logs(PLAIN);
    struct map_pool *pool = stage_add_pool("p", POOL_DECIDED, 1);
    stage_do("p:k=@1 p:k/p0 p:l=@1 p:l/p0");
    const struct exported *first = EXPORT(0);
    pool->state = POOL_DELETING;
    const struct exported *next = EXPORT(.since = first);
    assert_file(next, "-p:k/p0 -p:k -p:l/p0 -p:l", "");
    assert_true(record_of(next, "p:l/p0")->flags & record_of(next, "p:l")->flags & EXPORT_IN_LOG);
}

static void in_a_plain_pool_only_inner_registers_below_a_short_name_make_a_log(void **)
{
    stage_open(POOL_PLAIN);
    stage_do("l=@2 m/p0 ~n/p0");
    assert_file(EXPORT(0), "l=@2 m/p0 ~n/p0", "");
    assert_file(EXPORT(.since = EXPORT(0)), "=l =m/p0 =~n/p0", "");
    stage_do("l/r1");
    assert_file(EXPORT(.prefix = "l", .since = EXPORT(.prefix = "l")), "=l/r1 ?l/p0 ?l/p1 =l", "unreadable:l@first");
    stage_do("!l/r1");
    stage_do("~n=@1");
    const struct exported *exported = EXPORT(0);
    assert_true(exported->report.value_count == 4 && !(record_of(exported, "~n")->flags & EXPORT_IN_LOG));
}

static void an_interrupted_export_is_continued_inside_a_log(void **)
{
    open_for_logs(PLAIN);
    stage_do("a=1 l=@11:7:9 l/p9 l/p10 l/r7 m=2");
    const struct exported *left = EXPORT(0);
    stage_do("!l/p9 l/p11=@11:7 l/r8 l=@12:8:10");
    const struct exported *next = EXPORT(.salvage = left);
    assert_file(next, "a=1 l/p10 l/p11 l/r7 l/r8 l=@12 m=2", "");
    assert_int_equal(next->report.resumed_count, 4);
    assert_int_equal(read_count_of("l/p10") + read_count_of("l/r7") + read_count_of("m"), 0);
}

/* ---------------------------------------------------------------- logs that change */

/* The head changes after its first two reads, so the third one counts. What it needs is written after the listing. */
static const char *late_changes;

static void change_before_third_read(struct stage_key *key)
{
    if (key == stage_key("l/r9") && late_changes)
        stage_do("%s", late_changes);
    late_changes = key == stage_key("l/r9") ? NULL : late_changes;
}

static const struct exported *export_changing_log(enum encryption encryption, const char *before_head,
                                                  const char *after_head)
{
    open_for_logs(encryption);
    stage.page_count = 50;
    stage_do("l=@1:1 l/p0 l/r1");
    stage_after("l/r1", 1, "l=@1:12 l/r2");
    stage_after("l", 2, "l/r9");
    stage.on_read = change_before_third_read;
    late_changes = before_head;
    stage_after("l", 3, after_head);
    return EXPORT(0);
}

static void a_log_is_exported_as_of_one_read_of_its_head(void **)
{
    static const struct {
        const char *before_head;
        const char *after_head;
        const char *added;
        const char *added_without_keys;
    } cases[] = {
        {"", "l=@1:123 l/r3", "l=@1", "l=@1"},
        {"l/r3 l=@1:123.", "", "l/r3 l=@1", "l/r3 l=@1"},
        {"l=@1:129", "", "l=@1", "l=@1"},
        {"l/r3 l/r4 l/p1=@1:123 l/p2=@2:. l=@3:4", "", "l/p1 l/r3 l/p2 l/r4 l=@3", "l/p1 l/p2 l/r3 l/r4 l=@3"},
        /* A part of a later head. */
        {"l=@1:12.", "l/p1=@1:12. l=@2", "l=@1", "l/p1 l=@2"},
        /* A trim of what the file has, and of what it lacks. */
        {"l=@1:12.", "-l/p0 l=@1:12.:1", "l=@1", "l=@1"},
        {"l/r3 l=@1:123", "l/p1=@1:123 l/p2 l=@3:.:2 -l/p0 -l/p1 -l/r1 -l/r2 -l/r3",
         "-l/p0 -l/p1 l/p2 -l/r1 -l/r2 -l/r3 l=@3", "-l/p1 l/p2 -l/p0 -l/r1 -l/r2 -l/r3 l=@3"},
        {"l/p1=@1:12 l=@2", "l/p2 l=@3:.:2 -l/p0 -l/p1", "-l/p0 -l/p1 l/p2 l=@3", "-l/p1 l/p2 l=@3"},
        {"l/p1=@1:12 l=@2", "l/p2 l=@3:.:2 !l/p0 !l/p1", "l/p2 l=@3", "l/p2 l=@3"},
        /* Parts that are trimmed before the head is read. */
        {"l/p2=@2:3. l/r3 l=@3:.:2", "", "l/p2 l=@3", "l/p2 l/r3 l=@3"},
        /* Another log of the same name. */
        {"l/q0=%0:3 l/r3 l=%1", "", "l/q0 l/r3 l=%1", "l/q0 l/r3 l=%1"},
        {"l/q0 l/q1 l=%2", "", "l/q0 l/q1 l=%2", "l/q0 l/q1 l=%2"},
        {"-l", "", "-l", "-l"},
    };
    for (unsigned i = 0; i < 2 * sizeof cases / sizeof cases[0]; i++) {
        char wanted[128];
        const char *added = i % 2 ? cases[i / 2].added_without_keys : cases[i / 2].added;
        const struct exported *exported =
            export_changing_log(i % 2 ? WITHOUT_KEYS : PLAIN, cases[i / 2].before_head, cases[i / 2].after_head);
        snprintf(wanted, sizeof wanted, "l/p0 l/r1 l/r2 l/r9 %s", added);
        assert_string_equal(exported->text, wanted);
        assert_int_equal(read_count_of("l/r1") + read_count_of("l/r9"), 2);
        assert_int_equal(exported->error, AREG_OK);
    }
}

static void without_keys_parts_are_chased_up_to_one_that_is_absent_or_unreadable(void **)
{
    open_for_logs(WITHOUT_KEYS);
    stage.floor_z[0] = 5;
    stage_do("l=@0:1 l/r1");
    stage_after("l", 1, "l=@0:1.");
    stage_after("l", 2, "l=@0:1..");
    assert_file(EXPORT(0), "l/r1 l=@0", "");
    stage_after("l", 1, "l/p0 l=@1");
    stage_after("l", 2, "l=@1:..");
    assert_file(EXPORT(0), "l/p0 l/r1 l=@1", "");
    assert_true(read_count_of("l/p1") == 1 && read_count_of("l") == 3);
    stage_after("l", 1, "l=@1:...");
    stage_after("l", 2, "l=@1:....");
    stage_after("l", 3, "?l/p1 l=@2");
    assert_file(EXPORT(0), "l/p0 l/r1 ?l/p1 l=@2", "unreadable:l/p1@first");
    assert_int_equal(read_count_of("l/p1"), 1);
}

static void a_listed_register_that_a_compaction_drops_before_its_read_is_deleted(void **)
{
    for (unsigned has_floor = 0; has_floor < 2; has_floor++) {
        open_for_logs(PLAIN);
        stage.floor_z[0] = has_floor;
        stage_do("l=@0 l/r1 l/r2");
        stage_after("l/r1", 1, "!l/r2");
        const struct exported *exported = EXPORT(0);
        assert_file(exported, has_floor ? "l/r1 -l/r2 l=@0" : "l/r1 l=@0", "");
        assert_true(!has_floor || tag_equal(record_of(exported, "l/r2")->tag, (struct tag){1, 0}));
    }
}

static unsigned part_count;

/* Each head needs a part that is trimmed before it can be read. */
static void trim_faster(struct stage_key *key)
{
    if (key == stage_key("l"))
        stage_do("-l/p%u l=@%u:.:%u", part_count + 1, part_count + 3, part_count + 2);
    part_count += key == stage_key("l");
}

static void seal_faster(struct stage_key *key)
{
    if (key == stage_key("l"))
        stage_do("l/p%u l=@%u", part_count + 1, part_count + 2);
    part_count += key == stage_key("l");
}

static void a_log_that_changes_faster_than_it_can_be_read_is_unreadable(void **)
{
    for (enum encryption encryption = PLAIN; encryption <= WITHOUT_KEYS; encryption += WITHOUT_KEYS) {
        open_for_logs(encryption);
        stage.page_count = 50;
        stage_do("l=@1 l/p0 m=1");
        part_count = 0;
        stage.on_read = encryption ? seal_faster : trim_faster;
        const struct exported *exported = EXPORT(0);
        assert_string_equal(exported->problems, "unreadable:l@first");
        assert_int_equal(record_of(exported, "l")->kind, EXPORT_LOST);
        assert_contains(exported->details, encryption ? "with its value keys" : "pause its trims");
    }
}

/* ---------------------------------------------------------------- holes */

static void a_register_that_the_head_needs_is_lost_if_it_has_no_value(void **)
{
    static const struct {
        const char *damage;
        const char *full;
        const char *incremental;
        const char *said;
    } cases[] = {
        {"!l/p1", "l/p0 l/r7 l/r8 ?l/p1 l=@2", "=l/p0 =l/r7 =l/r8 ?l/p1 =l", "the log lacks 1 of its registers"},
        {"-l/p1", "l/p0 -l/p1 l/r7 l/r8 ?l/p1 l=@2", "=l/p0 -l/p1 =l/r7 =l/r8 ?l/p1 =l", "from position 65537"},
        {"!l/r7", "l/p0 l/p1 l/r8 ?l/r7 l=@2", "=l/p0 =l/p1 =l/r8 ?l/r7 =l", "from position 131073"},
        {"!l/r8", "l/p0 l/p1 l/r7 ?l/r8 l=@2", "=l/p0 =l/p1 =l/r7 ?l/r8 =l", "from position 1 on"},
        {"l/p1=x", "l/p0 l/p1=x l/r7 l/r8 l=@2", "=l/p0 l/p1=x =l/r7 =l/r8 =l", "lacks 1 of"},
        {"l/p2", "l/p0 l/p1 l/p2 l/r7 l/r8 l=@2", "=l/p0 =l/p1 l/p2 =l/r7 =l/r8 =l", "an older head"},
    };
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        open_for_logs(i % 2 ? WITH_KEYS : PLAIN);
        stage_do("l=@2:7 l/p0=@0:8 l/p1 l/r7 l/r8");
        const struct exported *whole = EXPORT(0);
        stage_do("%s", cases[i].damage);
        const struct exported *full = EXPORT(0);
        assert_file(full, cases[i].full, "unreadable:l@first");
        assert_contains(full->details, cases[i].said);
        assert_false(is_whole(full, "l"));
        const struct exported *next = EXPORT(.since = whole);
        assert_file(next, cases[i].incremental, "unreadable:l@first");
        assert_string_equal(EXPORT(.since = next)->problems, "unreadable:l@first");
        for (size_t j = 0; j < next->record_count; j++)
            assert_true((next->records[j].flags & EXPORT_IN_LOG) && (next->records[j].flags & EXPORT_DECIDED) &&
                        next->records[j].base.checksum == record_of(next, "l")->base.checksum);
    }
}

static void an_unreadable_register_of_a_log_is_named_and_read_again_by_the_next_export(void **)
{
    open_for_logs(PLAIN);
    stage_do("l=@2 ?l/p0 l/p1");
    const struct exported *first = EXPORT(0);
    assert_file(first, "?l/p0 l/p1 l=@2", "unreadable:l/p0@first");
    assert_int_equal(read_count_of("l/p0"), 1);
    stage_do("l/p0");
    stage_key("l")->error = AREG_EUNAVAIL;
    stage_key("l")->error_count = 1;
    assert_file(EXPORT(.since = first), "l/p0 =l/p1 =l", "");
    stage_do("?l");
    assert_file(EXPORT(0), "l/p0 l/p1 ?l", "unreadable:l@first");
    stage_key("l")->error = AREG_EACCES;
    assert_fails(EXPORT(0), AREG_EACCES, "cannot read l");
    stage_key("l")->error = AREG_EUNAVAIL;
    stage_after("l", 2, "#0");
    assert_fails(EXPORT(0), AREG_EUNAVAIL, "cannot read l");
}

static void a_hole_in_a_long_queue_or_in_a_pool_by_name_gets_the_right_advice(void **)
{
    uint8_t encoded[256];
    struct bytes_writer writer = bytes_writer_on(encoded, sizeof encoded);
    open_for_logs(PLAIN);
    stage_add_pool("p", POOL_DECIDED, 1);
    stage_do("p:q=@1");
    struct slice *value = &stage_key("p:q")->value;
    stored_queue_put(&writer, &(struct stored_queue){.is_long = true, .backlog = {.count = 1, .head = *value}});
    slice_unref(value);
    *value = slice_copy(slice_borrow(encoded, writer.used_bytes));
    const struct exported *exported = EXPORT(0);
    assert_file(exported, "?p:q/p0 p:q", "unreadable:q@p");
    assert_contains(exported->details, "in pool p: the queue lacks 1 of its registers");
    assert_contains(exported->details, "\"areg import --pool p --keep-existing");
    assert_contains(exported->details, "areg queue drop --pool p q 0\n");
    stage_do("#1");
    assert_contains(EXPORT(.is_partial = true)->details, "the export lacks some parts of this log or queue");
}

static void without_keys_a_vanished_register_is_a_hole_if_the_head_is_as_before(void **)
{
    open_for_logs(WITHOUT_KEYS);
    stage_add_pool("p", POOL_DECIDED, 1);
    stage_do("k=@1 k/p0 l=@2 l/p0 l/p1 l/r7 p:l=@2 p:l/p0 p:l/p1");
    const struct exported *whole = EXPORT(0);
    const struct exported *same = EXPORT(.since = whole);
    stage_do("!l/p0 -l/r7 !p:l/p1");
    static const char problems[] = "unreadable:l@first unreadable:l@p";
    const struct exported *next = EXPORT(.since = whole);
    assert_file(next, "=k/p0 =k =l/p1 -l/r7 ?l/p0 ?l/r7 =l =p:l/p0 ?p:l/p1 =p:l", problems);
    assert_contains(next->details, "has lost 2 of its registers");
    assert_file(EXPORT(.since = next), next->text, problems);
    const struct exported *formers[] = {whole, same, next};
    for (unsigned i = 0; i < 3; i++)
        assert_file(EXPORT(.former = formers[i]), "k/p0 k=@1 l/p1 -l/r7 ?l/p0 ?l/r7 l=@2 p:l/p0 ?p:l/p1 p:l=@2",
                    problems);
    assert_file(EXPORT(0), "k/p0 k=@1 l/p1 -l/r7 l=@2 p:l/p0 p:l=@2", "doubt:l@first");
    stage_do("l=@2:.:1 !l/r7 p:l=@2:..");
    assert_file(EXPORT(.since = whole), "=k/p0 =k =l/p1 l=@2 =p:l/p0 p:l=@2", "doubt:l@first");
}

static void parts_without_a_head_get_one_warning_and_keep_a_file_that_has_the_head(void **)
{
    static const char *const names[] = {"l", "~l"};
    for (unsigned i = 0; i < 4; i++) {
        const char *name = names[i % 2];
        char problem[32];
        snprintf(problem, sizeof problem, "doubt:%s@first", name);
        open_for_logs(PLAIN);
        stage_do("a=1 %s=@2 %s/p0 %s/p1 k/r1 -j/p0", name, name, name);
        const struct exported *whole = EXPORT(0);
        assert_string_equal(whole->problems, "");
        stage_do("%c%s", i < 2 ? '!' : '-', name);
        const struct exported *headless = EXPORT(.former = whole);
        assert_string_equal(headless->problems, problem);
        assert_contains(headless->why_kept, "has the missing head");
        assert_int_equal(headless->report.value_count, 4);
        assert_null(EXPORT(.former = headless)->why_kept);
        assert_string_equal(EXPORT(.since = headless)->problems, problem);
        stage_do("-%s/p0 -%s/p1 %s/r1", name, name, name);
        assert_string_equal(EXPORT(0)->problems, "");
    }
}

static void a_log_is_compared_only_with_its_own_records_in_the_former_file(void **)
{
    open_for_logs(WITHOUT_KEYS);
    stage_do("k=@0:7 k/r7 l=@1 l/p0");
    const struct exported *whole = EXPORT(0);
    stage_do("!k !k/r7");
    assert_file(EXPORT(.former = whole), "l/p0 l=@1", "");
    stage_do("j/p0 !l");
    assert_contains(EXPORT(.former = whole)->why_kept, "has the missing head");
}

static void parts_whose_head_is_in_a_missing_shard_get_no_warning(void **)
{
    open_for_logs(PLAIN);
    stage_add_pool("p", POOL_DECIDED, 2);
    stage_do("p:l=@6 p:l/p0 p:l/p1 p:l/p2 p:l/p3 p:l/p4 p:l/p5 #%u", stage_key("p:l")->shard);
    const struct exported *exported = EXPORT(.is_partial = true);
    assert_true(exported->report.value_count > 0);
    assert_string_equal(exported->problems, "shard@p");
}

static void each_pool_has_its_own_logs(void **)
{
    open_for_logs(WITHOUT_KEYS);
    stage_add_pool("p", POOL_DECIDED, 1);
    stage_add_pool("q", POOL_DECIDED, 1);
    stage_do("m/p0 ~l=@1 ~l/p0 p:m/p0 p:~l/p0 q:a=@0");
    const struct exported *first = EXPORT(0);
    assert_file(first, "m/p0 ~l/p0 ~l=@1 p:m/p0 p:~l/p0 q:a=@0", "doubt:m@first doubt:m@p doubt:~l@p");
    stage_do("!~l !~l/p0 !p:~l/p0 !q:a");
    assert_file(EXPORT(.since = first), "=m/p0 -~l =p:m/p0 -p:~l/p0 -q:a", "doubt:m@first doubt:m@p");
}

/* ---------------------------------------------------------------- objects */

static void open_for_objects(const char *changes)
{
    stage_open(POOL_PLAIN);
    stage_add_pool("o", POOL_OBJECTS, 2);
    stage_do("%s", changes);
}

static void an_object_is_its_name_without_garbage_and_then_its_pieces(void **)
{
    open_for_objects("o:a=&1.3+ o:b=&2 o:c=&0+ -o:d o:e=&3.1");
    const struct exported *first = EXPORT(0);
    assert_file(first, "o:a *1a0 *2a1 *3a2 o:b o:e *1c0", "");
    assert_true(first->report.value_count == 3 && record_of(first, "o:a")->ttl_ms == 0);
    assert_true(read_count_of("o:a") == 1 && read_count_of("o:a/d1.0") == 1);
    assert_file(EXPORT(.prefix = "b"), "o:b", "");
    stage_do("o:a=&1.3");
    assert_true(slice_equal(record_of(first, "o:a")->value, stage_key("o:a")->value));
    const struct exported *second = EXPORT(.since = first);
    assert_file(second, "=o:a =o:b =o:e", "");
    assert_true(record_of(second, "o:a")->size.bytes == 6 && stage_key("o:a/d1.0")->get_count == 0);
    assert_int_equal(read_count_of("o:b"), 0);
    stage_do("o:a=&4.1 o:b=&2 o:e=&0+");
    assert_file(EXPORT(.since = second), "o:a *1d0 o:b -o:e", "");
}

static void an_update_of_an_objects_label_is_a_change(void **)
{
    open_for_objects("o:a=&1.1");
    const struct exported *first = EXPORT(0);
    const struct slice value = stage_key("o:a")->value;
    uint8_t *label = memmem(value.at, value.bytes, "label", 5);
    label[0] = 'L';
    assert_file(EXPORT(.since = first), "o:a *1a0", "");
}

static void an_object_that_lacks_a_piece_is_taken_back(void **)
{
    open_for_objects("o:a=&1.3 o:b=&2.1");
    const struct exported *whole = EXPORT(0);
    stage_do("?o:a/d1.1");
    const struct exported *broken = EXPORT(0);
    assert_file(broken, "o:a *1a0 ?o:a o:b *1b0", "unreadable:a@o");
    assert_true(broken->report.value_count == 1 && strstr(broken->details, "s1 is damaged"));
    stage_do("-o:a/d1.1");
    broken = EXPORT(0);
    assert_file(broken, "o:a *1a0 ?o:a o:b *1b0", "unreadable:a@o");
    assert_contains(broken->details, "a piece is missing");
    const struct exported *next = EXPORT(.since = whole);
    assert_file(next, "?o:a =o:b", "unreadable:a@o");
    assert_contains(next->details, "a piece is missing");
    stage_do("o:a/d1.1=a1");
    assert_file(EXPORT(.since = broken), "o:a *1a0 *2a1 *3a2 =o:b", "");
    stage_do("?o:a o:b=x");
    assert_file(EXPORT(0), "?o:a ?o:b", "unreadable:a@o unreadable:b@o");
    stage_key("o:a")->error = AREG_EACCES;
    assert_fails(EXPORT(0), AREG_EACCES, "cannot read a: ");
}

static void replace_faster(struct stage_key *key)
{
    const unsigned count = key->get_count;
    if (key == stage_key("o:a"))
        stage_do("-o:a/d%u.0 o:a=&%u.1", count, count + 1);
}

static void delete_at_last_try(struct stage_key *key)
{
    replace_faster(key);
    if (key == stage_key("o:a") && key->get_count == 4)
        stage_do("-o:a");
}

static void an_object_that_is_replaced_and_collected_meanwhile_is_followed_by_its_next_state(void **)
{
    static const struct {
        const char *changes;
        const char *full;
        const char *incremental;
    } cases[] = {{"o:a=&2.1 -o:a/d1.1", "o:a *1a0 o:a *1b0", "o:a *1b0"},
                 {"o:a=&2 -o:a/d1.1", "o:a *1a0 o:a", "o:a"},
                 {"-o:a -o:a/d1.1", "o:a *1a0 -o:a", "-o:a"}};
    for (unsigned i = 0; i < 3; i++) {
        open_for_objects("o:a=&1.2");
        const struct exported *first = EXPORT(0);
        stage_after("o:a", 1, cases[i].changes);
        const struct exported *full = EXPORT(0);
        assert_file(full, cases[i].full, "");
        assert_int_equal(full->report.value_count, i < 2);
        assert_file(EXPORT(.since = full), i < 2 ? "=o:a" : "", "");
        stage_do("o:a=&1.2");
        stage_after("o:a", 1, cases[i].changes);
        assert_file(EXPORT(.since = first), cases[i].incremental, "");
    }
    open_for_objects("o:a=&1.1");
    stage.on_read = replace_faster;
    const struct exported *exported = EXPORT(0);
    assert_file(exported, "o:a o:a o:a o:a ?o:a", "unreadable:a@o");
    assert_contains(exported->details, "replaced and collected faster");
    stage_do("o:a=&1.1");
    stage.on_read = delete_at_last_try;
    assert_file(EXPORT(0), "o:a o:a o:a o:a -o:a", "");
}

static void an_interrupted_export_is_continued_inside_an_object(void **)
{
    open_for_objects("o:a=&1.3 o:b=&2 o:c=&3.2 o:d=&4.3 o:e=&5.1");
    struct exported *left = EXPORT(0);
    record_of(left, "o:d")[2].base.checksum = 9; /* The second piece of d is lost. */
    record_of(left, "o:d")[2].value = record_of(left, "o:d")[3].value;
    stage_rewrite(left);
    stage_do("o:c=&6.2");
    const struct exported *next = EXPORT(.salvage = left);
    assert_file(next, "o:a *1a0 *2a1 *3a2 o:b o:c *1f0 *2f1 o:d *1d0 *2d1 *3d2 o:e *1e0", "");
    assert_int_equal(next->report.resumed_count, 4);
    assert_int_equal(read_count_of("o:a/d1.2") + read_count_of("o:d/d4.0") + read_count_of("o:e/d5.0"), 0);
}

static void an_object_or_a_log_may_have_more_registers_than_the_window(void **)
{
    open_for_objects("o:a=&1.260");
    assert_contains(EXPORT(0)->text, "*256a5 *257a6 *258a7 *259a8 *260a9");
    open_for_logs(PLAIN);
    stage.page_count = 50;
    stage_do("l=@260");
    for (unsigned i = 0; i < 260; i++)
        stage_do("l/p%u", i);
    const struct exported *exported = EXPORT(0);
    assert_true(!exported->error && exported->report.value_count == 261);
}

/* ---------------------------------------------------------------- a check without a file */

static void hide_summaries(struct listed_key *listed)
{
    listed->has_summary = false;
    listed->summary.bytes = 0;
}

static void show_locks(struct listed_key *listed)
{
    listed->is_intent = true;
}

static void a_check_names_what_is_broken_and_reads_only_heads_parts_and_manifests(void **)
{
    static const char *const unread[] = {"a", "b", "l/r7", "o:s", "o:t", "p:l"};
    open_for_logs(PLAIN);
    stage_add_pool("o", POOL_OBJECTS, 1);
    stage_add_pool("p", POOL_PLAIN, 1);
    stage_do("a=1 -b k=@1 l=@1:7 l/p0=@0:8 l/r7 o:a=&1.2 o:b=&2.2 -o:b/d2.1 o:s=&3 -o:t p:l=@1");
    static const char problems[] = "unreadable:k@first unreadable:l@first unreadable:b@o";
    const struct exported *check = EXPORT(.only_checks = true);
    assert_string_equal(check->problems, problems);
    assert_true(!check->error && check->report.unreadable_count == 3 && stage_key("o:a/d1.0")->get_count == 0);
    for (unsigned i = 0; i < sizeof unread / sizeof unread[0]; i++)
        assert_int_equal(read_count_of(unread[i]), 0);
    stage.on_list = hide_summaries;
    stage.hides_sizes = true;
    assert_string_equal(EXPORT(.only_checks = true)->problems, problems);
    assert_int_equal(read_count_of("b") + read_count_of("o:t"), 0);
    stage.on_list = show_locks;
    assert_string_equal(EXPORT(.only_checks = true)->problems, "unreadable:l@first unreadable:b@o");
    assert_true(read_count_of("o:s") > 0);
    stage_do("#0");
    assert_fails(EXPORT(.only_checks = true), AREG_EUNAVAIL, "cannot list");
}

/* ---------------------------------------------------------------- failures */

static void whichever_step_fails_no_incomplete_log_or_object_is_committed(void **)
{
    for (enum encryption encryption = WITH_KEYS; encryption <= WITHOUT_KEYS; encryption++) {
        open_for_logs(encryption);
        stage_do("k=@0 l=@2:7 l/p0=@0:8 l/p1 l/r7 l/r8 m/p0");
        const struct exported *first = EXPORT(0);
        stage_do("!l/r8 k=@0 ~n=@1 ~n/p0");
        stage_fail_each_step((struct stage_request){.since = first}, NULL);
    }
    open_for_objects("o:a=&1.2 o:b=&2.2+ o:c=&3.1");
    const struct exported *first = EXPORT(0);
    stage_do("o:a=&4.2 o:d=&5.1");
    const struct exported *left = EXPORT(.since = first);
    stage_do("-o:c/d3.0 o:d=&6.2 -o:d/d6.1");
    stage_fail_each_step((struct stage_request){.pool = "o", .since = first, .salvage = left}, NULL);
}

static void prepare_changing_log(void)
{
    stage_do("l=@1:1 l/p0 l/r1 !l/r9 !l/p1 !l/r3");
    stage_after("l/r1", 1, "l=@1:1.");
    stage_after("l", 2, "l/r9");
    late_changes = "l/r3 l/p1=@1:1.3 l=@2";
}

static void whichever_step_fails_a_changing_log_is_not_cut(void **)
{
    for (enum encryption encryption = PLAIN; encryption <= WITHOUT_KEYS; encryption += WITHOUT_KEYS) {
        open_for_logs(encryption);
        stage.page_count = 50;
        stage.on_read = change_before_third_read;
        stage_fail_each_step((struct stage_request){.prefix = "l"}, prepare_changing_log);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_STAGE(a_log_is_its_parts_then_its_large_records_and_then_its_head),
        ON_STAGE(an_incremental_export_reads_only_the_new_registers_of_a_log),
        ON_STAGE(a_key_that_becomes_a_log_or_follows_many_keys_below_its_name_is_found),
        ON_STAGE(a_log_is_whole_although_the_listing_was_too_early_for_its_inner_registers),
        ON_STAGE(an_encrypted_head_is_compared_with_a_listing_that_is_later_than_its_read),
        ON_STAGE(a_prefix_below_a_name_exports_parts_like_other_registers),
        ON_STAGE(one_look_at_the_head_decides_for_all_parts_of_a_long_name),
        ON_STAGE(an_earlier_export_lends_a_log_only_its_own_records),
        ON_STAGE(each_log_of_a_deleted_pool_is_deleted_as_a_log),
        ON_STAGE(in_a_plain_pool_only_inner_registers_below_a_short_name_make_a_log),
        ON_STAGE(an_interrupted_export_is_continued_inside_a_log),
        ON_STAGE(a_log_is_exported_as_of_one_read_of_its_head),
        ON_STAGE(without_keys_parts_are_chased_up_to_one_that_is_absent_or_unreadable),
        ON_STAGE(a_listed_register_that_a_compaction_drops_before_its_read_is_deleted),
        ON_STAGE(a_log_that_changes_faster_than_it_can_be_read_is_unreadable),
        ON_STAGE(a_register_that_the_head_needs_is_lost_if_it_has_no_value),
        ON_STAGE(an_unreadable_register_of_a_log_is_named_and_read_again_by_the_next_export),
        ON_STAGE(a_hole_in_a_long_queue_or_in_a_pool_by_name_gets_the_right_advice),
        ON_STAGE(without_keys_a_vanished_register_is_a_hole_if_the_head_is_as_before),
        ON_STAGE(parts_without_a_head_get_one_warning_and_keep_a_file_that_has_the_head),
        ON_STAGE(a_log_is_compared_only_with_its_own_records_in_the_former_file),
        ON_STAGE(parts_whose_head_is_in_a_missing_shard_get_no_warning),
        ON_STAGE(each_pool_has_its_own_logs),
        ON_STAGE(an_object_is_its_name_without_garbage_and_then_its_pieces),
        ON_STAGE(an_update_of_an_objects_label_is_a_change),
        ON_STAGE(an_object_that_lacks_a_piece_is_taken_back),
        ON_STAGE(an_object_that_is_replaced_and_collected_meanwhile_is_followed_by_its_next_state),
        ON_STAGE(an_interrupted_export_is_continued_inside_an_object),
        ON_STAGE(an_object_or_a_log_may_have_more_registers_than_the_window),
        ON_STAGE(a_check_names_what_is_broken_and_reads_only_heads_parts_and_manifests),
        ON_STAGE(whichever_step_fails_no_incomplete_log_or_object_is_committed),
        ON_STAGE(whichever_step_fails_a_changing_log_is_not_cut),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
