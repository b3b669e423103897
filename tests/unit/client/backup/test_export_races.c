/*
 * Exports that meet a change at one exact step: of a log, of a key in a consistent export, or of a shard.
 */
#include "stage.h"

#include "client/backup/follower.h"

/* ---------------------------------------------------------------- logs */

/* The third read of the head is the first that may count. `before_head` comes between the last listing and it. */
static void open_with_changing_log(bool is_encrypted, const char *before_head)
{
    stage_open(POOL_DECIDED);
    stage.seals = is_encrypted;
    stage.page_count = 50;
    stage.floor_z[0] = 5;
    stage_do("l=@1 l/p0");
    stage_after("l", 1, "l=@1:..");
    stage_after("l", 2, "l/r9");
    stage_after("l/r9", 1, before_head);
}

/* A busy log changes after each read, so an export that repeats a round without need may never end. */
static void a_busy_log_is_complete_as_soon_as_the_file_has_what_one_head_needs(void **)
{
    static const struct {
        const char *before_head;
        const char *after_head;
        const char *file;
        unsigned head_count;
        bool is_encrypted;
    } cases[] = {
        {"l=@1:...", "l=@1:....", "l/p0 l/r9 l=@1", 3, false},
        {"l/r3 l=@1:..3", "l=@1:..3.", "l/p0 l/r9 l/r3 l=@1", 3, true},
        {"l=@1:...", "l/p1 l/p2 l=@3", "l/p0 l/r9 l/p1 l/p2 l=@3", 4, true},
        {"l=@1:...", "-l/p1 l/p2 l=@3:.:2", "l/p0 l/r9 -l/p1 l/p2 l=@3", 4, true},
        /* A trim takes what the head needs, so the next head counts. */
        {"l/p1 l=@2", "l/p2 l=@3:.:2 -l/p1", "l/p0 l/r9 -l/p1 l/p2 l=@3", 4, false},
        {"l/r3 l=@1:..3", "l/p2 l=@3:.:2 !l/r3", "l/p0 l/r9 l/p2 l=@3", 4, false},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        open_with_changing_log(cases[i].is_encrypted, cases[i].before_head);
        stage_after("l", 3, cases[i].after_head);
        const struct exported *exported = EXPORT(0);
        assert_string_equal(exported->text, cases[i].file);
        assert_int_equal(exported->error, AREG_OK);
        assert_int_equal(stage_key("l")->get_count, cases[i].head_count);
    }
}

static void without_keys_parts_that_are_sealed_after_the_chase_are_left_out(void **)
{
    open_with_changing_log(true, "l=@1:...");
    stage_after("l/p1", 1, "l/p1 l/p2 l=@3");
    assert_file(EXPORT(0), "l/p0 l/r9 l=@1", "");
}

static void without_keys_the_chase_follows_the_latest_log_of_a_name(void **)
{
    stage_open(POOL_DECIDED);
    stage.seals = true;
    stage.page_count = 50;
    stage_do("l=@2 l/p0 l/p1");
    stage_after("l", 1, "l/q0 l=%1");
    stage_after("l", 2, "l=%1:..");
    stage_after("l", 3, "l/q1 l=%2");
    assert_file(EXPORT(0), "l/p0 l/p1 l/q0 l/q1 l=%2", "");
    assert_true(stage_key("l")->get_count == 4 && stage_key("l/p2")->get_count == 0);
}

static uint64_t later_step;

static void fail_after_third_head(struct stage_key *key)
{
    if (key == stage_key("l") && key->get_count == 3)
        stage.failing_step = stage.step_count + later_step;
}

static void a_log_whose_table_cannot_grow_for_a_new_register_is_not_committed(void **)
{
    static const char *const changes[] = {"l/r3 l=@1:..3", "l/p1 l=@2"};
    for (unsigned i = 0; i < 2; i++) {
        for (later_step = 1; later_step <= 12; later_step++) {
            open_with_changing_log(false, changes[i]);
            for (unsigned id = 10; id < 24; id++) /* The table is full with 16 rows. */
                stage_do("l/r%u", id);
            stage.on_read = fail_after_third_head;
            const struct exported *exported = EXPORT(.prefix = "l");
            assert_true(!exported->is_committed && exported->error == stage.step_error);
        }
    }
}

static void a_log_whose_head_vanishes_meanwhile_ends_with_a_deletion(void **)
{
    stage_open(POOL_DECIDED);
    stage_do("l=@1 l/p0");
    stage_after("l/p0", 1, "!l");
    assert_file(EXPORT(0), "l/p0 -l", "doubt:l@first");
}

static void hide_head(struct listed_key *listed)
{
    if (slice_equal(listed->key, TEXT("l")))
        listed->key.bytes = 0;
}

static void a_part_is_exported_although_the_listing_was_too_early_for_its_head(void **)
{
    stage_open(POOL_DECIDED);
    stage_do("l=@1 l/p0");
    stage.on_list = hide_head;
    assert_contains(EXPORT(0)->text, "l/p0");
}

/* ---------------------------------------------------------------- instants */

/* A member has stored a write of this key that never completes. */
static void abandon_write(const char *word)
{
    stage_tell("012", (struct watch_hint){.kind = WATCH_HINT_KEY,
                                          .key = key_copy_slice(&stage_key(word)->key),
                                          .tag = {UINT64_C(1) << 50, 1}});
}

static void expire(struct stage_key *key)
{
    key->is_deleted = true;
}

static void an_expiry_is_a_change_and_a_lasting_deletion_is_none(void **)
{
    stage_open(POOL_TRANSACTIONAL);
    stage_do("a=1");
    abandon_write("a");
    stage.on_read = expire;
    for (unsigned i = 0; i < 2; i++) {
        assert_file(EXPORT(.is_consistent = true), "-a", "");
        assert_int_equal(stage.pause_count, i == 0);
    }
}

static void a_key_is_read_for_the_instant_unless_its_listed_tag_shows_the_earlier_value(void **)
{
    stage_open(POOL_TRANSACTIONAL);
    stage.writing = "";
    stage_do("a=1 b=2 c=3");
    stage_key("b")->tag.w = 0;
    const struct exported *first = EXPORT(.is_consistent = true);
    stage_do("a=4");
    const struct exported *next = EXPORT(.is_consistent = true, .since = first);
    assert_file(next, "a=4 b=2 =c", "");
    assert_int_equal(next->report.staged_count, 2);
}

static void a_consistent_export_finds_a_hole_through_an_unchanged_part(void **)
{
    stage_open(POOL_TRANSACTIONAL);
    stage_do("l=@1 l/p0=@0:8 l/r8");
    const struct exported *first = EXPORT(.is_consistent = true);
    stage_do("!l/r8");
    assert_file(EXPORT(.is_consistent = true, .since = first), "=l/p0 ?l/r8 =l", "unreadable:l@first");
}

static bool ignore_hint(const struct watch_hint *hint, void *arg)
{
    (void)hint, (void)arg;
    return true;
}

static void the_timeout_of_a_fetch_begins_after_a_long_listing(void **)
{
    struct follower follower = {.backup = &stage.backup, .each = ignore_hint};
    stage_open(POOL_TRANSACTIONAL);
    stage.backup.timeout_ms = 600;
    stage.page_count = 1;
    for (unsigned i = 0; i < 3; i++) {
        stage.hosts[i].delay_ns = 50 * MS;
        stage.hosts[i].hints[0].has_gap = true;
    }
    for (unsigned i = 0; i < 20; i++)
        stage_do("a=1");
    assert_true(backup_cluster(&stage.backup) && follower_open(&follower));
    const uint64_t begin_ns = stage.now_ns;
    assert_false(follower_fetch(&follower, (struct key_hold){0}));
    assert_true(stage.now_ns - begin_ns >= (20 * 50 + 600) * MS);
    follower_close(&follower);
}

/* ---------------------------------------------------------------- partial exports */

static enum areg_error stop_second_pool(struct slice prefix)
{
    (void)prefix;
    stage_do("#1");
    return AREG_OK;
}

static void whichever_step_fails_a_listing_that_begins_again_is_freed_once(void **)
{
    stage_open(POOL_PLAIN);
    stage.on_page = stop_second_pool;
    for (uint64_t step = 1; step == 1 || stage.step_error; step++) {
        stage_do("^1");
        stage.failing_step = step;
        const struct exported *exported = EXPORT(.is_partial = true);
        assert_int_not_equal(exported->error, AREG_OK);
        assert_true(!exported->is_committed || exported->report.missing_shard_count == 1);
        stage_drop_export();
    }
}

static enum areg_error learn_of_map(struct slice prefix)
{
    (void)prefix;
    stage.copy->serial = 1;
    return AREG_OK;
}

static void a_map_that_arrives_after_the_choice_of_pools_is_reported_as_missing(void **)
{
    stage_open(POOL_PLAIN);
    stage_do("a=1 #1 #%d", MAP_SHARD);
    stage.on_page = learn_of_map;
    assert_file(EXPORT(.is_partial = true), "a=1", "shard@second shard@.map");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_STAGE(a_busy_log_is_complete_as_soon_as_the_file_has_what_one_head_needs),
        ON_STAGE(without_keys_parts_that_are_sealed_after_the_chase_are_left_out),
        ON_STAGE(without_keys_the_chase_follows_the_latest_log_of_a_name),
        ON_STAGE(a_log_whose_table_cannot_grow_for_a_new_register_is_not_committed),
        ON_STAGE(a_log_whose_head_vanishes_meanwhile_ends_with_a_deletion),
        ON_STAGE(a_part_is_exported_although_the_listing_was_too_early_for_its_head),
        ON_STAGE(an_expiry_is_a_change_and_a_lasting_deletion_is_none),
        ON_STAGE(a_key_is_read_for_the_instant_unless_its_listed_tag_shows_the_earlier_value),
        ON_STAGE(a_consistent_export_finds_a_hole_through_an_unchanged_part),
        ON_STAGE(the_timeout_of_a_fetch_begins_after_a_long_listing),
        ON_STAGE(whichever_step_fails_a_listing_that_begins_again_is_freed_once),
        ON_STAGE(a_map_that_arrives_after_the_choice_of_pools_is_reported_as_missing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
