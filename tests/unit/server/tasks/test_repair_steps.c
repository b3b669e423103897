/*
 * The repair of one register on host 0, with a real client engine and real hosts. The test takes the mender's place,
 * and compares the story of the steps, such as "look, fetch, store", with docs/internals/protocol.md, "Repair".
 */
#include "server/tasks/repair.h"

#include "core/base/check.h"
#include "tests/unit/fixture/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { STEP_COUNT_MAX = 128, VALUE_BYTES = 300, FRAGMENT_BYTES = 100 };
#define KEY slice_borrow("k", 1)
#define POLL_NS (100 * MS)

/* The tags 1 to 3 have these values. */
static struct slice values[4];
static bool is_open;
static struct task_host task_host;
static struct task task = {.host = &task_host};
static struct post post;
static struct repair repair;

static struct {
    void (*before[STEP_COUNT_MAX])(void); /* called when that step begins */
    void (*after_note)(void);
    bool loses_notes;
    unsigned step_count;
    uint64_t step_ns; /* when the last step began */
    char story[16 * STEP_COUNT_MAX];
} run;

static int close_world(void **)
{
    if (is_open) {
        repair_fini(&repair);
        world_close();
    }
    is_open = false;
    for (unsigned i = 1; i < 4; i++)
        slice_unref(&values[i]);
    return 0;
}

static void open_world(enum pool_kind kind, const char *code)
{
    close_world(NULL);
    is_open = true;
    world_open_pool((struct pool){.kind = kind, .delta = 8}, code, NULL);
    world.now_ns += 3600 * SECOND; /* Times need more than 32 bits. */
    world.on_resume = world_order_replies;
    for (unsigned i = 1; i < 4; i++)
        values[i] = value_of(i, VALUE_BYTES);
    const struct seat seat = test_host_seat(world_host(0), &world.configs[0], STORE_READ);
    store_abort(seat.txn);
    task_host.self = (struct registration){world.cluster.hosts[0].id, world.hosts[0].incarnation};
    post = (struct post){.slot = seat.slot,
                         .id = seat.config->id,
                         .code = seat.config->code,
                         .is_final = true,
                         .is_decided = kind >= POOL_DECIDED,
                         .is_holder = voters_has(code_holders(seat.config->code), 0),
                         .descriptor = world.descriptors[0],
                         .task = &task};
    memset(&run, 0, sizeof run);
}

static void hold(const char *hosts, uint64_t z)
{
    world_hold(0, hosts, "k", tag_of(z), values[z]);
}

static void mark(uint64_t z)
{
    world_request(0, 0, (struct request){.kind = MESSAGE_MARK, .key = KEY, .mark = {tag_of(z), .is_damaged = true}});
}

static void damage(uint64_t z)
{
    test_host_rot(world_host(0), &world.configs[0], "k", tag_of(z), 5);
    mark(z);
}

static void leave_room(uint64_t bytes)
{
    const uint64_t quota_bytes = test_host_stats(world_host(0)).used_bytes + bytes;
    store_set_quota(world_host(0)->store, quota_bytes ? quota_bytes : 1, 0);
}

static void fill_host(void)
{
    leave_room(0);
}

static const struct stored_register *record(void)
{
    return world_record(0, 0, "k");
}

/* ---------------------------------------------------------------- in the mender's place */

static void begin_step(const char *name)
{
    const size_t bytes = strlen(run.story);
    snprintf(run.story + bytes, sizeof run.story - bytes, "%s%s", bytes ? ", " : "", name);
    assert_true(run.step_count < STEP_COUNT_MAX);
    if (run.before[run.step_count])
        run.before[run.step_count]();
    run.step_count++;
    run.step_ns = world.now_ns;
}

static void ask_members(void)
{
    static const char *const names[] = {
        [REPAIR_LOOK] = "look", [REPAIR_COMPLETE] = "complete", [REPAIR_FETCH] = "fetch", [REPAIR_SUCCESSOR] = "next"};
    const bool has_waited = repair.due_ns > world.now_ns;
    const uint32_t value_bytes = repair.mend.entry.value_bytes;
    if (has_waited) {
        assert_int_equal(repair.due_ns - world.now_ns, 10 * SECOND);
        world.now_ns = repair.due_ns;
        begin_step("wait");
    }
    begin_step(names[repair.step]);
    assert_int_equal(repair_busy_bytes(&repair), repair.step == REPAIR_SUCCESSOR ? value_bytes : 0);
    assert_true(repair_submit(&repair, world.client, world.now_ns) && repair.state == REPAIR_RUNNING);
    assert_int_equal(repair_busy_bytes(&repair), repair.step >= REPAIR_FETCH ? value_bytes : 0);
}

static void inspect(void)
{
    struct store_txn *txn = test_host_begin(world_host(0), STORE_READ);
    repair_inspect(&repair, txn, world.now_ns);
    store_abort(txn);
    for (const struct task_effect *effect; (effect = task_next_effect(&task)); task_drop_effect(&task)) {
        const struct request *note = &effect->note;
        begin_step(note->kind == MESSAGE_MEND ? "store" : note->kind == MESSAGE_MARK ? "unmark" : "hand back");
        if (note->kind != MESSAGE_HAND_BACK)
            assert_int_equal(repair_busy_bytes(&repair), note->kind == MESSAGE_MEND ? note->mend.entry.value_bytes : 0);
        if (!run.loses_notes)
            world_request(0, 0, *note);
        if (run.after_note)
            run.after_note();
    }
}

/* Returns what the host still lacks. */
static enum lack_kind run_repair(void)
{
    repair_fini(&repair);
    assert_true(repair.state == REPAIR_FREE && repair_busy_bytes(&repair) == 0);
    repair_init(&repair, &post, slice_copy(KEY), LACK_DOUBT);
    run.story[0] = 0;
    run.step_count = 0;
    for (unsigned turn = 0; repair.state != REPAIR_ENDED; turn++) {
        assert_true(turn < 1000);
        if (repair.state == REPAIR_DUE) {
            inspect(); /* The mender inspects all repairs, whatever they wait for. */
            ask_members();
            inspect();
            assert_true(world_run(repair.id, UINT64_MAX - 1));
            repair_done(&repair, &world.done);
        } else {
            assert_true(repair.state == REPAIR_ANSWERED || repair.step == REPAIR_STORE);
            world.now_ns += repair.state == REPAIR_RUNNING ? POLL_NS : 0;
            inspect();
        }
    }
    return repair.lack;
}

#define EXPECT(lack, steps)                                                                                            \
    do {                                                                                                               \
        assert_int_equal(run_repair(), lack);                                                                          \
        assert_string_equal(run.story, steps);                                                                         \
    } while (0)

static void expect_stored(unsigned count, uint64_t bytes)
{
    assert_int_equal(repair.stored_count, count);
    assert_int_equal(repair.stored_bytes, bytes);
}

static bool is_no_put(unsigned host_index, const struct request *request)
{
    (void)host_index;
    return request->kind != MESSAGE_PUT_DATA;
}

/* ---------------------------------------------------------------- the value */

static void a_host_covers_the_tags_that_it_lists_or_needs_no_more(void **)
{
    static struct stored_register held = {.entry_count = 1, .entries[0].entry.tag = {8, 1}};
    static const struct {
        const char *code;
        uint32_t entry_count;
        uint64_t trimmed_z, confirmed_z;
        const char *covered; /* the tags 1 to 9 */
    } cases[] = {{"rs:3,1", 1, 2, 0, "xx.....x."},
                 {"rs:3,1", 1, 2, 5, "xxxx...x."},
                 {"repl:3", 1, 0, 0, "xxxxxxxx."},
                 {"repl:3", 0, 0, 0, "........."}};
    for (unsigned i = 0; i < 4; i++) {
        assert_int_equal(code_parse(cases[i].code, &post.code), AREG_OK);
        held.entry_count = cases[i].entry_count;
        held.trimmed = tag_of(cases[i].trimmed_z);
        held.confirmed = tag_of(cases[i].confirmed_z);
        for (unsigned z = 1; z <= 9; z++)
            assert_int_equal(post_covers(&post, &held, tag_of(z)), cases[i].covered[z - 1] == 'x');
    }
}

static void a_missing_or_damaged_fragment_is_fetched_and_stored_once(void **)
{
    static const struct {
        const char *code, *others;
        uint64_t bytes;
    } pools[] = {{"repl:3", "12", VALUE_BYTES}, {"rs:5,3", "1234", FRAGMENT_BYTES}};
    for (unsigned i = 0; i < 4; i++) {
        open_world(i % 2 ? POOL_DECIDED : POOL_PLAIN, pools[i / 2].code);
        EXPECT(LACK_NOTHING, "look");
        hold(pools[i / 2].others, 1);
        for (unsigned is_damaged = 0; is_damaged <= 1; is_damaged++) {
            EXPECT(LACK_NOTHING, "look, fetch, store");
            expect_stored(1, pools[i / 2].bytes);
            assert_true(world_holds(0, "0", "k", tag_of(1), values[1]) && !register_marked(record()));
            assert_int_equal(record()->entries[0].entry.lineage.bytes > 0, post.is_decided);
            EXPECT(LACK_NOTHING, "look");
            assert_false(repair.has_handed_back);
            damage(1);
            fill_host();
        }
    }
}

static void a_full_host_fetches_no_missing_value_but_takes_a_tombstone(void **)
{
    open_world(POOL_PLAIN, "rs:5,3");
    hold("1234", 1);
    leave_room(FRAGMENT_BYTES - 1);
    EXPECT(LACK_MISSING, "look");
    leave_room(FRAGMENT_BYTES);
    EXPECT(LACK_NOTHING, "look, fetch, store");
    world_confirm(0, "0", "k", tag_of(1));
    fill_host();
    hold("1234", 2); /* It is no larger. */
    EXPECT(LACK_NOTHING, "look, fetch, store");
    open_world(POOL_PLAIN, "rs:5,3");
    hold("0", 1);
    world_hold_tombstone(0, "1234", "k", tag_of(2));
    store_set_quota(world_host(0)->store, 1, UINT64_C(1) << 60);
    EXPECT(LACK_NOTHING, "look, fetch, store");
    expect_stored(1, 0);
}

static bool host_0_misses_puts(unsigned host_index, const struct request *request)
{
    return host_index != 0 || is_no_put(host_index, request);
}

static void a_directory_stores_a_location_and_needs_no_room_for_the_value(void **)
{
    open_world(POOL_PLAIN, "ldr:3,3");
    world.on_request = host_0_misses_puts;
    assert_int_equal(world_do((struct client_op){.kind = CLIENT_PUT, .access.value = values[1]}, "k"), AREG_OK);
    const struct tag tag = world.done.tag;
    leave_room(VALUE_BYTES / 2);
    EXPECT(LACK_NOTHING, "look, fetch, store");
    assert_true(tag_equal(record()->entries[0].entry.tag, tag) && repair.stored_bytes < VALUE_BYTES);
}

static void a_decided_value_is_stored_only_after_a_stat_has_completed_it(void **)
{
    for (enum pool_kind kind = POOL_PLAIN; kind <= POOL_DECIDED; kind++) {
        open_world(kind, "rs:5,3");
        hold("123", 1);
        world.hosts[4].is_silent = true;
        world.on_request = is_no_put;
        if (kind == POOL_DECIDED)
            EXPECT(LACK_MISSING, "look, complete, look");
        world.on_request = NULL;
        EXPECT(LACK_NOTHING, kind == POOL_DECIDED ? "look, complete, look" : "look, fetch, store");
        assert_true(world_holds(0, "0", "k", tag_of(1), values[1]));
    }
}

static void others_get_value_2(void)
{
    hold("1234", 2);
}

static void host_0_gets_value_1(void)
{
    hold("0", 1);
}

static void a_repair_follows_what_happens_between_its_steps(void **)
{
    for (unsigned is_replaced = 0; is_replaced <= 1; is_replaced++) {
        open_world(POOL_PLAIN, "rs:5,3");
        hold("1234", 1);
        run.before[1] = is_replaced ? others_get_value_2 : host_0_gets_value_1;
        EXPECT(LACK_NOTHING, is_replaced ? "look, fetch, store" : "look, fetch");
        assert_true(world_holds(0, "0", "k", tag_of(1 + is_replaced), values[1 + is_replaced]));
    }
}

static void a_host_that_has_confirmed_a_later_tag_stores_no_earlier_one(void **)
{
    open_world(POOL_PLAIN, "rs:5,3");
    hold("1234", 1);
    hold("0", 2);
    world_confirm(0, "0", "k", tag_of(2));
    EXPECT(LACK_NOTHING, "look");
}

/* ---------------------------------------------------------------- failures */

static void silence_two(void)
{
    world.hosts[3].is_silent = world.hosts[4].is_silent = true;
}

static void without_a_quorum_a_repair_ends_after_10_s_and_the_time_for_a_slow_link(void **)
{
    open_world(POOL_PLAIN, "rs:5,3");
    struct slice large = value_of(9, 160 << 10);
    world_hold(0, "1234", "k", tag_of(1), large);
    slice_unref(&large);
    run.before[1] = silence_two;
    EXPECT(LACK_MISSING, "look, fetch");
    assert_int_equal(world.now_ns - run.step_ns, 20 * SECOND);
    EXPECT(LACK_DOUBT, "look");
    assert_int_equal(world.now_ns - run.step_ns, 10 * SECOND);
}

static void a_repair_waits_for_room_in_the_engine(void **)
{
    open_world(POOL_PLAIN, "rs:5,3");
    while (client_room(world.client) > 0)
        world_submit((struct client_op){.kind = CLIENT_STAT}, "other");
    repair_init(&repair, &post, slice_copy(KEY), LACK_MISSING);
    assert_true(!repair_submit(&repair, world.client, world.now_ns) && repair.state == REPAIR_DUE);
}

static void a_repair_whose_note_is_lost_ends_after_5_s(void **)
{
    open_world(POOL_PLAIN, "rs:5,3");
    hold("1234", 1);
    run.loses_notes = true;
    EXPECT(LACK_MISSING, "look, fetch, store");
    assert_int_equal(world.now_ns - run.step_ns, 5 * SECOND);
    expect_stored(0, 0);
    hold("0", 1);
    damage(1);
    EXPECT(LACK_DAMAGED, "look, fetch, store");
    hold("01234", 2);
    EXPECT(LACK_DAMAGED, "look, unmark");
}

static void a_corrupt_record_is_not_replaced(void **)
{
    open_world(POOL_PLAIN, "rs:5,3");
    hold("01234", 1);
    world_corrupt(0, "0", "k");
    EXPECT(LACK_BAD_RECORD, "look");
}

static void mark_the_other_entry(void)
{
    mark(run.step_count % 5 == 3 ? 1 : 2);
}

static void a_repair_ends_although_new_marks_keep_coming(void **)
{
    open_world(POOL_PLAIN, "rs:5,3");
    hold("01234", 1);
    hold("01234", 2);
    mark(2);
    run.after_note = mark_the_other_entry;
    assert_int_equal(run_repair(), LACK_DAMAGED);
    expect_stored(MEMBER_COUNT_MAX / 2, UINT64_C(1) * MEMBER_COUNT_MAX / 2 * FRAGMENT_BYTES);
    assert_int_equal(run.step_count, 5 * MEMBER_COUNT_MAX / 2);
}

static void a_lost_value_is_no_longer_lost_if_a_pending_successor_has_one_as_new(void **)
{
    static const struct {
        const char *holders; /* in the successor, where host 7 is silent; NULL: there is none */
        uint64_t z;
        enum lack_kind of_marked, of_missing;
    } cases[] = {{NULL, 0, LACK_LOST, LACK_LOST},       {"", 2, LACK_LOST, LACK_LOST},
                 {"56", 1, LACK_LOST, LACK_LOST},       {"56", 2, LACK_NOTHING, LACK_NOTHING},
                 {"56", 3, LACK_NOTHING, LACK_NOTHING}, {"5", 3, LACK_DAMAGED, LACK_NOTHING}};
    for (unsigned i = 0; i < 2 * sizeof cases / sizeof cases[0]; i++) {
        const char *holders = cases[i / 2].holders;
        open_world(POOL_PLAIN, "rs:5,3");
        hold(i % 2 ? "01234" : "1234", 2);
        world_damage(0, "12", "k");
        if (i % 2)
            damage(2);
        if (holders) {
            world_install(world_describe(0, "repl:3", "567"), "01234");
            world_hold(1, holders, "k", tag_of(cases[i / 2].z), values[1]);
            world.hosts[7].is_silent = true;
        }
        EXPECT(i % 2 ? cases[i / 2].of_marked : cases[i / 2].of_missing, holders ? "look, fetch, next" : "look, fetch");
    }
}

static void a_register_without_records_is_lost_unless_the_successor_shows_a_value(void **)
{
    open_world(POOL_PLAIN, "repl:3");
    hold("012", 2);
    world_corrupt(0, "012", "k");
    world_install(world_describe(0, "repl:1", "5"), "012");
    EXPECT(LACK_LOST, "look, next");
    world_hold(1, "5", "k", tag_of(3), values[3]);
    EXPECT(LACK_NOTHING, "look, next");
    world.hosts[5].is_silent = true;
    EXPECT(LACK_LOST, "look, next");
}

/* ---------------------------------------------------------------- other entries */

static void newer_entries_are_rebuilt_too_since_their_writes_may_complete(void **)
{
    open_world(POOL_PLAIN, "rs:7,3");
    hold("0123456", 1);
    hold("0123", 2);
    hold("0123", 3);
    damage(1);
    damage(2);
    damage(3);
    EXPECT(LACK_NOTHING, "look, fetch, store, look, look, fetch, store, look, look, fetch, store");
    expect_stored(3, UINT64_C(3) * FRAGMENT_BYTES);
    assert_true(world_holds(0, "0", "k", tag_of(3), values[3]) && !register_marked(record()));
}

static void open_abandoned(const char *hosts)
{
    open_world(POOL_PLAIN, "rs:5,3");
    hold("01234", 1);
    hold(hosts, 2);
    damage(2);
}

static void silence_host_4(void)
{
    world.hosts[4].is_silent = true;
}

static void the_write_reaches_host_2(void)
{
    hold("2", 2);
}

static void a_newer_entry_loses_its_mark_only_if_all_members_twice_list_too_few_fragments(void **)
{
    open_abandoned("01");
    EXPECT(LACK_NOTHING, "look, look, wait, look, look, unmark");
    expect_stored(0, 0);
    assert_null(register_marked(record()));
    open_abandoned("01");
    post.is_final = false;
    EXPECT(LACK_DAMAGED, "look, look");
    open_abandoned("01");
    silence_host_4();
    EXPECT(LACK_DAMAGED, "look, look");
    open_abandoned("012");
    EXPECT(LACK_DAMAGED, "look, look, fetch");
    for (unsigned goes_on = 0; goes_on <= 1; goes_on++) {
        open_abandoned("01");
        run.before[2] = goes_on ? the_write_reaches_host_2 : silence_host_4;
        EXPECT(LACK_DAMAGED, goes_on ? "look, look, wait, look, look, fetch" : "look, look, wait, look, look");
    }
}

static void an_older_entry_keeps_its_mark_until_the_value_is_known_to_be_complete(void **)
{
    open_world(POOL_PLAIN, "rs:5,3");
    hold("01234", 1);
    hold("012", 2);
    damage(1);
    silence_host_4();
    world.on_request = is_no_put;
    EXPECT(LACK_DAMAGED, "look, complete, look");
    world.on_request = NULL;
    EXPECT(LACK_NOTHING, "look, complete, look, unmark");
    assert_null(register_marked(record()));
}

/* Unlike a confirmation, this leaves the older entries. */
static void note_as_confirmed(uint64_t z)
{
    world_request(0, 0, (struct request){.kind = MESSAGE_HAND_BACK, .key = KEY, .hand_back.tag = tag_of(z)});
}

static void an_older_entry_counts_from_the_confirmed_one_up(void **)
{
    for (uint64_t confirmed_z = 1; confirmed_z <= 2; confirmed_z++) {
        open_world(POOL_PLAIN, "rs:5,3");
        hold("01234", 1);
        hold("0", 2);
        hold("012", 3);
        note_as_confirmed(confirmed_z);
        damage(1);
        silence_host_4();
        world.on_request = is_no_put;
        EXPECT(confirmed_z == 1 ? LACK_DAMAGED : LACK_NOTHING,
               confirmed_z == 1 ? "look, complete, look" : "look, unmark");
    }
}

static void a_full_host_removes_an_old_mark_and_still_misses_the_value(void **)
{
    open_world(POOL_PLAIN, "rs:5,3");
    struct slice small = value_of(9, 3);
    world_hold(0, "01234", "k", tag_of(1), small);
    slice_unref(&small);
    hold("1234", 2);
    damage(1);
    fill_host();
    EXPECT(LACK_MISSING, "look, unmark");
}

/* ---------------------------------------------------------------- handoffs */

/* With ec:3+2, the members 3 and 4 have missed this write. */
static void hold_with_handoffs(uint64_t z, bool is_hollow)
{
    store_set_quota(world_host(0)->store, 0, 0);
    hold("012", z);
    if (is_hollow)
        fill_host();
    for (unsigned position = 3; position <= 4; position++)
        world_hold_handoff(0, "012", "k", tag_of(z), values[z], position);
}

static void a_holder_confirms_a_complete_value_and_drops_the_handoffs_of_members_that_list_it(void **)
{
    open_world(POOL_PLAIN, "ec:3+2");
    hold_with_handoffs(1, false);
    EXPECT(LACK_NOTHING, "look, hand back");
    assert_true(tag_equal(record()->confirmed, tag_of(1)) && record()->handoff_count == 2 && repair.has_handed_back);
    EXPECT(LACK_NOTHING, "look");
    hold("4", 1);
    EXPECT(LACK_NOTHING, "look, hand back");
    assert_int_equal(record()->entries[0].handoffs.bits, 1 << 3);
    open_world(POOL_PLAIN, "ec:3+2");
    hold("0123", 1);
    silence_host_4();
    EXPECT(LACK_NOTHING, "look");
}

static void a_returning_member_takes_its_fragment_from_a_holder(void **)
{
    open_world(POOL_DECIDED, "ec:3+2");
    hold("1234", 1);
    world_hold_handoff(0, "123", "k", tag_of(1), values[1], 0);
    world.traffic.bytes_answered = 0;
    EXPECT(LACK_NOTHING, "look, fetch, store");
    assert_true(world_holds(0, "0", "k", tag_of(1), values[1]) && world.traffic.bytes_answered == FRAGMENT_BYTES);
}

static void hollow_handoffs_are_filled_if_there_is_room_and_their_members_need_them(void **)
{
    open_world(POOL_PLAIN, "ec:3+2");
    hold_with_handoffs(1, true);
    EXPECT(LACK_HOLLOW, "look, hand back");
    assert_int_equal(repair.hollow.bits, 0x18);
    leave_room(FRAGMENT_BYTES);
    run.before[2] = fill_host; /* Another repair takes the room. */
    EXPECT(LACK_HOLLOW, "look, fetch, store, look");
    expect_stored(0, 0);
    run.before[2] = NULL;
    leave_room(FRAGMENT_BYTES);
    run.loses_notes = true;
    EXPECT(LACK_HOLLOW, "look, fetch, store");
    run.loses_notes = false;
    EXPECT(LACK_HOLLOW, "look, fetch, store, look");
    expect_stored(1, FRAGMENT_BYTES);
    assert_int_equal(repair.hollow.bits, 0x10);
    leave_room(1 << 20);
    hold("4", 1);
    EXPECT(LACK_NOTHING, "look, hand back");
    assert_true(repair.hollow.bits == 0 && record()->handoff_count == 1);
}

static void damaged_handoffs_are_rebuilt_before_the_own_fragment_removes_the_mark(void **)
{
    open_world(POOL_PLAIN, "ec:3+2");
    hold_with_handoffs(1, false);
    hold("3", 1);
    for (unsigned position = 3; position <= 4; position++)
        CHECK(store_memory_rot_handoff(world_host(0)->store, post.slot, KEY, tag_of(1), voters_only(position), 5) ==
              AREG_OK);
    run.loses_notes = true;
    EXPECT(LACK_NOTHING, "look, hand back"); /* Only a mark makes it read them. */
    run.loses_notes = false;
    mark(1);
    EXPECT(LACK_NOTHING, "look, fetch, store, look, fetch, store");
    expect_stored(2, UINT64_C(2) * FRAGMENT_BYTES);
    struct store_txn *txn = test_host_begin(world_host(0), STORE_READ);
    assert_int_equal(store_fragment_verify(txn, store_handoff_find(record(), tag_of(1), voters_only(4))), AREG_OK);
    store_abort(txn);
}

static void hollow_handoffs_of_other_entries_count_unless_those_are_superseded(void **)
{
    open_world(POOL_PLAIN, "ec:3+2");
    hold_with_handoffs(1, true);
    store_set_quota(world_host(0)->store, 0, 0);
    hold("0123", 2);
    fill_host();
    silence_host_4();
    world.on_request = is_no_put;
    EXPECT(LACK_HOLLOW, "look, complete, look");
    assert_int_equal(repair.hollow.bits, 0x18);
    world.on_request = NULL;
    world.hosts[4].is_silent = false;
    world.now_ns += 10 * SECOND;
    world_tick();
    world_settle();
    hold("4", 2);
    EXPECT(LACK_NOTHING, "look, hand back");
    assert_int_equal(repair.hollow.bits, 0);
}

static void a_newer_entry_with_a_hollow_handoff_is_filled_too(void **)
{
    open_world(POOL_PLAIN, "ec:3+2");
    hold("01234", 1);
    hold("012", 2);
    fill_host();
    world_hold_handoff(0, "0", "k", tag_of(2), values[2], 4);
    EXPECT(LACK_HOLLOW, "look, hand back, look");
    leave_room(FRAGMENT_BYTES);
    EXPECT(LACK_NOTHING, "look, look, fetch, store");
    assert_int_equal(record()->handoff_count, 1);
}

static void mark_value_1(void)
{
    mark(1);
}

static void a_mark_that_comes_during_the_look_at_another_entry_is_repaired(void **)
{
    open_world(POOL_PLAIN, "ec:3+2");
    hold("01234", 1);
    hold("012", 2);
    fill_host();
    world_hold_handoff(0, "0", "k", tag_of(2), values[2], 4);
    run.before[2] = mark_value_1;
    EXPECT(LACK_HOLLOW, "look, hand back, look, look, fetch, store, look, look");
    assert_null(register_marked(record()));
}

static void host_3_catches_up(void)
{
    hold("3", 1);
}

static void a_fetched_handoff_is_not_stored_for_another_position(void **)
{
    open_world(POOL_PLAIN, "ec:3+2");
    hold_with_handoffs(1, true);
    leave_room(1 << 20);
    run.before[1] = host_3_catches_up;
    EXPECT(LACK_NOTHING, "look, fetch, fetch, store, look, hand back");
    const uint32_t checksum = record()->handoffs[0].entry.fragment_checksum;
    assert_int_equal(checksum,
                     store_handoff_find(world_record(0, 1, "k"), tag_of(1), voters_only(4))->entry.fragment_checksum);
}

static void value_2_misses_two_members(void)
{
    hold_with_handoffs(2, false);
    world_confirm(0, "12", "k", tag_of(2));
}

static void members_that_have_listed_an_older_value_get_no_handoff_back(void **)
{
    open_world(POOL_PLAIN, "ec:3+2");
    hold("01234", 1);
    damage(1);
    run.before[1] = value_2_misses_two_members;
    EXPECT(LACK_NOTHING, "look, fetch, hand back, unmark");
    assert_int_equal(record()->handoff_count, 2);
}

static void value_2_replaces_value_1(void)
{
    hold("01234", 2);
    world_confirm(0, "0", "k", tag_of(2));
}

static void a_hollow_handoff_is_no_flaw_once_its_entry_is_superseded(void **)
{
    open_world(POOL_PLAIN, "ec:3+2");
    hold_with_handoffs(1, true);
    leave_room(1 << 20);
    run.before[2] = value_2_replaces_value_1;
    EXPECT(LACK_NOTHING, "look, fetch, store");
    expect_stored(0, 0);
    open_world(POOL_PLAIN, "ec:3+2");
    hold_with_handoffs(1, true);
    leave_room(1 << 20);
    hold("01234", 2);
    note_as_confirmed(2);
    damage(2);
    EXPECT(LACK_NOTHING, "look, fetch, store");
}

#define TEST(name) cmocka_unit_test_teardown(name, close_world)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_host_covers_the_tags_that_it_lists_or_needs_no_more),
        TEST(a_missing_or_damaged_fragment_is_fetched_and_stored_once),
        TEST(a_full_host_fetches_no_missing_value_but_takes_a_tombstone),
        TEST(a_directory_stores_a_location_and_needs_no_room_for_the_value),
        TEST(a_decided_value_is_stored_only_after_a_stat_has_completed_it),
        TEST(a_repair_follows_what_happens_between_its_steps),
        TEST(a_host_that_has_confirmed_a_later_tag_stores_no_earlier_one),
        TEST(without_a_quorum_a_repair_ends_after_10_s_and_the_time_for_a_slow_link),
        TEST(a_repair_waits_for_room_in_the_engine),
        TEST(a_repair_whose_note_is_lost_ends_after_5_s),
        TEST(a_corrupt_record_is_not_replaced),
        TEST(a_repair_ends_although_new_marks_keep_coming),
        TEST(a_lost_value_is_no_longer_lost_if_a_pending_successor_has_one_as_new),
        TEST(a_register_without_records_is_lost_unless_the_successor_shows_a_value),
        TEST(newer_entries_are_rebuilt_too_since_their_writes_may_complete),
        TEST(a_newer_entry_loses_its_mark_only_if_all_members_twice_list_too_few_fragments),
        TEST(an_older_entry_keeps_its_mark_until_the_value_is_known_to_be_complete),
        TEST(an_older_entry_counts_from_the_confirmed_one_up),
        TEST(a_full_host_removes_an_old_mark_and_still_misses_the_value),
        TEST(a_holder_confirms_a_complete_value_and_drops_the_handoffs_of_members_that_list_it),
        TEST(a_returning_member_takes_its_fragment_from_a_holder),
        TEST(hollow_handoffs_are_filled_if_there_is_room_and_their_members_need_them),
        TEST(damaged_handoffs_are_rebuilt_before_the_own_fragment_removes_the_mark),
        TEST(hollow_handoffs_of_other_entries_count_unless_those_are_superseded),
        TEST(a_newer_entry_with_a_hollow_handoff_is_filled_too),
        TEST(a_mark_that_comes_during_the_look_at_another_entry_is_repaired),
        TEST(a_fetched_handoff_is_not_stored_for_another_position),
        TEST(members_that_have_listed_an_older_value_get_no_handoff_back),
        TEST(a_hollow_handoff_is_no_flaw_once_its_entry_is_superseded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
