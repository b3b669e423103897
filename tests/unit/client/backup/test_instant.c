/*
 * The consistent export: which hosts the follower waits for, and when an instant is found.
 * tests/unit/sim/test_instants.c has the same code with real hosts.
 */
#include "stage.h"

#include "client/backup/follower.h"

#include <stdio.h>

#define CONSISTENT(...) EXPORT(.is_consistent = true, __VA_ARGS__)

/* ---------------------------------------------------------------- the follower */

static struct follower follower;
static uint32_t hinted; /* a bit for each of the keys "a" to "z" */

static bool note_hint(const struct watch_hint *hint, void *arg)
{
    (void)arg;
    hinted |= UINT32_C(1) << (hint->key.at[0] - 'a');
    return true;
}

static bool has_hint(char key)
{
    return hinted >> (key - 'a') & 1;
}

static int close_all(void **state)
{
    follower_close(&follower);
    return stage_close(state);
}

/* Only shard 0 is followed. */
static void open_stage(void)
{
    assert_int_equal(close_all(NULL), 0);
    stage_open(POOL_TRANSACTIONAL);
    stage.configs[1].kind = POOL_PLAIN;
    hinted = 0;
}

static void open_follower(void)
{
    follower = (struct follower){.backup = &stage.backup, .each = note_hint};
    assert_non_null(backup_cluster(&stage.backup));
    assert_true(follower_open(&follower));
}

static enum areg_error fetch(void)
{
    if (!follower.backup)
        open_follower();
    hinted = 0;
    const bool is_ok = follower_fetch(&follower, (struct key_hold){0});
    assert_int_equal(is_ok, !stage.backup.error);
    return stage.backup.error;
}

static void put_on(const char *hosts, const char *changes)
{
    stage.writing = hosts;
    stage_do("%s", changes);
}

/* The members of the new configuration report on it, and the hosts of `knowing` on the link. */
static struct config change_to(uint32_t index, const char *hosts, const char *knowing, enum link_status status)
{
    const struct config config = stage_config(0, index, hosts);
    stage_tell_link(knowing, config, status);
    stage_tell_listed(hosts, &config);
    return config;
}

static void a_fetch_needs_a_quorum_of_the_current_and_of_the_pending_configuration(void **)
{
    for (unsigned silent = 0; silent < 32; silent++) {
        open_stage();
        stage.backup.timeout_ms = 600;
        change_to(1, "234", "012", LINK_PENDING);
        for (unsigned i = 0; i < 5; i++)
            stage.hosts[i].is_silent = silent >> i & 1;
        const bool has_quorums = __builtin_popcount(silent & 7) < 2 && __builtin_popcount(silent >> 2) < 2;
        assert_int_equal(fetch(), has_quorums ? AREG_OK : AREG_EUNAVAIL);
        if (!has_quorums)
            assert_string_equal(stage.backup.report.detail, "too few members of shard 0 report their changes");
    }
}

static void during_a_change_a_fetch_waits_for_a_write_that_only_the_slow_new_members_have(void **)
{
    open_stage();
    change_to(1, "345", "012", LINK_PENDING);
    stage.hosts[3].delay_ns = stage.hosts[4].delay_ns = 30 * MS;
    put_on("34", "a=1");
    assert_true(fetch() == AREG_OK && has_hint('a'));
    put_on("34", "b=1");
    assert_true(fetch() == AREG_OK && has_hint('b') && !has_hint('a'));
    assert_int_equal(follower_config_index(&follower, 0), 0);
}

static void write_on_old_members_late(unsigned host, struct reply *reply)
{
    (void)reply;
    if (host == 3 && stage.hosts[3].watch_count == 1)
        put_on("012", "a=1");
}

static void after_news_of_a_configuration_all_hosts_answer_again(void **)
{
    open_stage();
    change_to(1, "345", "012", LINK_PENDING);
    stage.hosts[3].delay_ns = 0;
    stage.on_watch = write_on_old_members_late;
    assert_true(fetch() == AREG_OK && has_hint('a'));
}

static void a_fetch_waits_for_no_host_beyond_a_quorum(void **)
{
    open_stage();
    stage.hosts[1].is_silent = true;
    stage_do("a=1 b=1 c=1 d=1 z=1");
    const uint64_t begin_ns = stage.now_ns;
    assert_true(fetch() == AREG_OK && has_hint('d') && !has_hint('z') && fetch() == AREG_OK && !hinted);
    assert_true(stage.now_ns - begin_ns < MS && stage.probe_count == 2);
    assert_true(stage.last_watch.watch.is_prompt && stage.last_watch.watch.shows_versions);
    assert_true(follower_config_index(&follower, 1) == -1 && follower_config_index(&follower, 2) == -1);
}

static void a_finalized_configuration_replaces_the_old_members_and_their_hints(void **)
{
    open_stage();
    const struct config next = change_to(70000, "345", "012", LINK_FINALIZED);
    put_on("345", "a=1");
    stage.configs[0].index = next.index;
    put_on("345", "b=1");
    stage.configs[0].index = 0;
    assert_true(fetch() == AREG_OK && has_hint('b') && !has_hint('a'));
    assert_true(follower_config_index(&follower, 0) == 70000 && follower.change_count == 2);
    const unsigned old_count = stage.hosts[0].watch_count;
    /* News that is old, or malformed, changes nothing. */
    stage_tell_link("345", next, LINK_FINALIZED);
    stage_tell_link("345", stage_config(0, 70000, "012"), LINK_PENDING);
    stage_tell_link("345", stage_config(1, 70001, "012"), LINK_FINALIZED);
    for (unsigned i = 3; i < 6; i++)
        stage.hosts[i].hints[stage.hosts[i].hint_count - 1].shard = 0;
    stage_tell("345", (struct watch_hint){.kind = WATCH_HINT_LINK, .next = {LINK_FINALIZED, TEXT("damaged")}});
    assert_true(fetch() == AREG_OK && follower.change_count == 2 && stage.hosts[0].watch_count == old_count);
}

static void a_change_that_ends_keeps_the_reports_on_its_configuration_and_a_later_pending_one(void **)
{
    open_stage();
    const struct config next = change_to(1, "123", "012", LINK_PENDING);
    assert_int_equal(fetch(), AREG_OK);
    stage_tell_link("0123", next, LINK_FINALIZED);
    assert_true(fetch() == AREG_OK && follower_config_index(&follower, 0) == 1);
    change_to(3, "045", "123", LINK_PENDING);
    change_to(2, "123", "123", LINK_PENDING);
    change_to(2, "123", "123", LINK_FINALIZED);
    stage.configs[0].index = 3;
    put_on("045", "a=1");
    assert_true(fetch() == AREG_OK && has_hint('a'));
}

static void a_pending_configuration_counts_only_after_its_predecessor_is_known(void **)
{
    open_stage();
    change_to(2, "012", "012", LINK_PENDING);
    assert_int_equal(fetch(), AREG_EUNAVAIL);
}

static void a_pending_configuration_is_dropped_when_a_later_one_is_finalized(void **)
{
    open_stage();
    change_to(1, "345", "012", LINK_PENDING);
    change_to(2, "012", "012", LINK_FINALIZED);
    assert_true(fetch() == AREG_OK && follower_config_index(&follower, 0) == 2);
}

static void change_again(unsigned host, struct reply *reply)
{
    (void)reply;
    if (host == 1 && stage.hosts[1].watch_count < 6)
        change_to(stage.hosts[1].watch_count + 1, "012", "012", LINK_FINALIZED);
}

static void the_timeout_of_a_fetch_begins_anew_with_each_configuration(void **)
{
    open_stage();
    stage.backup.timeout_ms = 600;
    stage.page_count = 8;
    for (unsigned i = 0; i < 3; i++)
        stage.hosts[i].delay_ns = 200 * MS;
    change_to(1, "012", "012", LINK_FINALIZED);
    stage.on_watch = change_again;
    assert_true(fetch() == AREG_OK && follower_config_index(&follower, 0) == 6);
}

static void a_fetch_fails_after_too_many_hosts(void **)
{
    enum { COUNT = 2 * HOST_COUNT_MAX / STAGE_HOST_COUNT + 1 };
    static uint8_t encoded[COUNT][CONFIG_ENCODED_BYTES_MAX];
    open_stage();
    for (unsigned i = 0; i < COUNT; i++) {
        struct config next = stage_config(0, i + 1, "012345");
        for (unsigned j = 0; j < STAGE_HOST_COUNT; j++)
            snprintf(next.members[j].id.text, sizeof next.members[j].id.text, "h%u-%u", i, j);
        const struct slice descriptor = slice_borrow(encoded[i], config_encode(&next, encoded[i], sizeof encoded[i]));
        stage_tell("01", (struct watch_hint){.kind = WATCH_HINT_LINK, .next = {LINK_FINALIZED, descriptor}});
    }
    assert_int_equal(fetch(), AREG_EUNAVAIL);
    assert_contains(stage.backup.report.detail, "too many hosts have come and gone");
}

static void if_the_members_have_left_the_engine_is_asked_for_their_successors(void **)
{
    open_stage();
    assert_int_equal(fetch(), AREG_OK);
    stage.configs[0] = change_to(5, "345", "", LINK_FINALIZED);
    for (unsigned i = 0; i < 3; i++)
        stage.hosts[i].status = REPLY_INVALID;
    put_on("345", "a=1");
    const uint64_t begin_ns = stage.now_ns;
    assert_true(fetch() == AREG_OK && has_hint('a') && follower_config_index(&follower, 0) == 5);
    assert_in_range(stage.now_ns - begin_ns, 500 * MS, 600 * MS);
    assert_int_equal(stage.probe_count, 4);
}

static void a_member_that_has_moved_is_asked_at_its_new_address(void **)
{
    for (unsigned has_new_address = 0; has_new_address < 2; has_new_address++) {
        open_stage();
        struct config next = stage_config(0, 1, "3");
        if (has_new_address)
            next.members[0].id = stage.cluster.hosts[0].id;
        else
            memcpy(next.members[0].address, stage.cluster.hosts[0].address, sizeof next.members[0].address);
        uint8_t encoded[CONFIG_ENCODED_BYTES_MAX];
        config_encode(&next, encoded, sizeof encoded);
        stage_tell_link("012", next, LINK_FINALIZED);
        stage_tell_listed(has_new_address ? "3" : "0", &next);
        stage.hosts[0].proof.host = stage.cluster.hosts[0].id;
        assert_int_equal(fetch(), has_new_address ? AREG_OK : AREG_EUNAVAIL);
    }
}

static void a_member_counts_only_after_a_whole_listing_of_this_configuration(void **)
{
    enum { NO_LISTING, OTHER_CONFIG, GAP, OTHER_HOST, RESTART, FAULT_COUNT };
    for (unsigned i = 0; i < 2 * FAULT_COUNT; i++) {
        const unsigned fault = i / 2;
        struct stage_host *faulty = &stage.hosts[0];
        open_stage();
        stage.hosts[2].is_silent = i % 2;
        stage.hosts[2].delay_ns = 20 * MS;
        stage.hosts[1].proof.host = stage.cluster.hosts[1].id;
        if (fault == RESTART)
            assert_int_equal(fetch(), AREG_OK);
        faulty->restart_count = fault == RESTART;
        faulty->hints[0].kind = fault == NO_LISTING || fault == RESTART ? WATCH_HINT_LISTING : WATCH_HINT_LISTED;
        faulty->hints[0].config.bytes[0] += fault == OTHER_CONFIG;
        faulty->hints[0].has_gap = fault == GAP;
        if (fault == OTHER_HOST)
            faulty->proof.host = stage.cluster.hosts[5].id;
        put_on("2", "a=1");
        const uint64_t begin_ns = stage.now_ns;
        assert_int_equal(fetch(), i % 2 ? AREG_EUNAVAIL : AREG_OK);
        assert_int_equal(has_hint('a'), i % 2 == 0);
        if (i % 2)
            assert_in_range(stage.now_ns - begin_ns, STAGE_TIMEOUT_NS, 2 * STAGE_TIMEOUT_NS);
        else
            assert_true(stage.now_ns - begin_ns < 25 * MS);
    }
}

static void a_slow_member_gets_longer_and_longer_to_stand_in_for_one_that_cannot_report(void **)
{
    open_stage();
    stage.hosts[0].hints[0].has_gap = true;
    stage.hosts[2].delay_ns = 300 * MS;
    assert_int_equal(fetch(), AREG_OK);
    assert_in_range(stage.hosts[0].watch_count, 2, 5);
}

static void a_long_listing_takes_several_runs_and_any_time(void **)
{
    open_stage();
    stage.page_count = 1;
    for (unsigned i = 0; i < 3; i++)
        stage.hosts[i].delay_ns = 50 * MS;
    for (unsigned i = 0; i < 300; i++)
        stage_do("a=1");
    stage_do("b=1");
    assert_true(fetch() == AREG_OK && has_hint('b') && stage.probe_count == 2);
    assert_true(follower.direct.request_count <= 3 + 128 + 3);
}

static void a_fetch_ends_if_listings_keep_restarting(void **)
{
    open_stage();
    stage_do("a=1 b=1 c=1 d=1");
    for (unsigned round = 0; round < 8; round++) {
        for (unsigned i = 0; i < 3; i++)
            stage.hosts[i].restart_count = 4;
        assert_int_equal(fetch(), AREG_OK);
    }
    change_to(1, "012", "012", LINK_FINALIZED); /* Restarts count anew in each fetch. */
    assert_int_equal(fetch(), AREG_OK);
    for (unsigned i = 0; i < 3; i++)
        stage.hosts[i].restart_count = 1000;
    assert_int_equal(fetch(), AREG_ESTALE);
}

static void cut_page(unsigned host, struct reply *reply)
{
    reply->payload.bytes -= host == 1;
}

static void name_another_shard(unsigned host, struct reply *reply)
{
    buffer_at(reply->payload.owner)[2] += host == 1 ? 2 : 0;
}

static void a_fetch_that_fails_names_the_reason(void **)
{
    static const struct {
        enum reply_status status;
        enum areg_error error;
        void (*on_watch)(unsigned host, struct reply *reply);
        const char *said;
    } cases[] = {
        {REPLY_DELETED, AREG_EINVAL, NULL, "it was deleted"},
        {REPLY_DENIED, AREG_EACCES, NULL, "access denied"},
        {REPLY_UNSUPPORTED, AREG_EVERSION, NULL, "s1 speaks another"},
        {REPLY_VERSION, AREG_EVERSION, NULL, "s1 runs an older release"},
        {REPLY_OK, AREG_EUNAVAIL, cut_page, "s1 has sent malformed hints"},
        {REPLY_OK, AREG_EUNAVAIL, name_another_shard, "s1 has sent malformed hints"},
    };
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        open_stage();
        stage.hosts[1].status = stage.hosts[2].status = cases[i].status;
        stage.hosts[1].is_too_old = true;
        stage.on_watch = cases[i].on_watch;
        assert_int_equal(fetch(), cases[i].error);
        assert_contains(stage.backup.report.detail, cases[i].said);
        if (cases[i].on_watch)
            continue;
        /* The refusal of a host that has left is no reason. */
        open_stage();
        stage.hosts[0].status = cases[i].status;
        stage_tell_link("12", stage_config(0, 1, "345"), LINK_FINALIZED);
        assert_int_equal(fetch(), AREG_EUNAVAIL);
    }
}

static void a_partial_export_stops_following_a_shard_without_a_quorum(void **)
{
    open_stage();
    stage.configs[1] = stage_config(1, 0, "345");
    stage.backup.is_partial = true;
    open_follower();
    stage_do("#1");
    assert_true(fetch() == AREG_OK && follower_config_index(&follower, 1) == -1);
    assert_string_equal(stage_outside.problems, "shard@second");
    const unsigned watch_count = stage.hosts[3].watch_count;
    stage.hosts[3].delay_ns = 0;
    assert_true(fetch() == AREG_OK && stage.hosts[3].watch_count == watch_count);
    open_stage();
    stage_do("#1");
    open_follower();
    assert_string_equal(stage_outside.problems, ""); /* No other export may leave out a shard. */
}

/* ---------------------------------------------------------------- instants */

static void a_quiet_pool_is_read_once_and_without_a_pause(void **)
{
    stage_open(POOL_TRANSACTIONAL);
    stage_add_pool("d", POOL_DECIDED, 1);
    stage_add_pool("o", POOL_OBJECTS, 1);
    stage_add_pool("t", POOL_TRANSACTIONAL, 2);
    stage_do("a=one b= -c ?e l=@1 l/p0 d:a=2 o:a=&1.1 t:a=3 t:b=4");
    stage_key("a")->ttl_ms = UINT64_C(5) << 32;
    const struct exported *exported = CONSISTENT(0);
    assert_file(exported, "a=one b= -c ?e l/p0 l=@1 d:a=2 o:a *1a0 t:a=3 t:b=4", "unreadable:e@first");
    assert_string_equal(exported->details, "s1 is damaged\n");
    assert_true(exported->report.instant_count == 2 && exported->report.staged_count == 8);
    assert_true((exported->report.flags & AREG_EXPORT_CONSISTENT) && exported->header.header.flags);
    assert_true(stage.pause_count == 0 && exported->spent_ns < 10 * MS && stage.spool_peak_bytes < 150);
    assert_true(record_of(exported, "a")->ttl_ms == UINT64_C(5) << 32);
    assert_true(stage_key("l")->get_count == 1 && stage_key("a")->stat_count + stage_key("c")->stat_count == 0);
    assert_int_equal(CONSISTENT(.salvage = exported)->report.staged_count, 8);
    assert_int_equal(stage_key("t:a")->get_count - stage_key("d:a")->get_count, 1);
    stage.configs[1].member_count = 0;
    assert_fails(CONSISTENT(0), AREG_EUNAVAIL, "no member of shard 1 answers");
    assert_file(CONSISTENT(.pool = "first", .prefix = "a"), "a=one", "");
    assert_file(CONSISTENT(.prefix = "b"), "b= t:b=4", "");
}

static void what_changes_while_the_keys_are_read_is_read_again(void **)
{
    static const struct {
        const char *changes;
        const char *file;
    } cases[] = {
        {"ka=3 kb=4", "ka=3 kb=4 -kc"}, {"-ka kb=", "-ka kb= -kc"},   {"kc=5 kd=6 -ke", "ka=1 kb=2 kc=5 kd=6 -ke"},
        {"?ka", "?ka kb=2 -kc"},        {"other=1", "ka=1 kb=2 -kc"},
    };
    for (unsigned i = 0; i < 5; i++) {
        stage_open(POOL_TRANSACTIONAL);
        stage.configs[0].kind = i % 2 ? POOL_DECIDED : POOL_TRANSACTIONAL;
        stage_do("ka=1 kb=2 -kc");
        stage_after("kb", 1, cases[i].changes);
        const struct exported *exported = CONSISTENT(.prefix = i % 2 ? NULL : "k");
        assert_string_equal(exported->text, cases[i].file);
        assert_int_equal(stage.pause_count, i < 4);
        assert_true(!stage.pausing_hosts && exported->spent_ns < 10 * MS && stage_key("ka")->stat_count <= 1);
        assert_int_equal(exported->report.pause_ms, i < 4);
        assert_int_equal(stage_key("other")->stat_count, 0);
    }
}

static void every_change_before_the_last_check_or_the_fetch_of_a_value_is_seen(void **)
{
    static const char *const changes[] = {"a=5 b=6", "a=5 -b", "a=5 ?b"};
    for (unsigned i = 0; i < 9; i++) {
        const unsigned read_number = 2 + i % 3; /* a check, the fetch of its value, and a check in the pause */
        stage_open(POOL_TRANSACTIONAL);
        stage_do("a=1 b=2");
        stage_after("b", 1, "b=3");
        if (read_number == 4)
            stage_after("b", 3, "b=4");
        stage_after("b", read_number, changes[i / 3]);
        assert_string_equal(CONSISTENT(0)->text, changes[i / 3]);
    }
}

static void hint_of(const char *word, struct tag tag, bool is_tombstone)
{
    stage_tell("012", (struct watch_hint){.kind = WATCH_HINT_KEY,
                                          .key = key_copy_slice(&stage_key(word)->key),
                                          .tag = tag,
                                          .is_tombstone = is_tombstone});
}

/* The first check fails because of "b". Before the second one, "a" gets a value without a further hint. */
static void complete_silently(struct stage_key *key)
{
    if (key == stage_key("b") && key->get_count == 2) {
        put_on("", "a=5");
        stage.writing = "012";
    }
}

static void a_key_is_suspect_until_a_read_reaches_its_hint(void **)
{
    static const struct {
        const char *before;
        struct tag hint;
        bool is_tombstone;
        const char *file;
    } cases[] = {
        {"a=1", {UINT64_C(1) << 50, 1}, false, "a=5 b=3"},
        {"a=1", {0, 0}, false, "a=5 b=3"}, /* a corrupt record */
        {"a=1", {0, 0}, true, "a=1 b=3"},
        {"a=1", {1, 1}, false, "a=1 b=3"},
        {"!a", {1, 1}, false, "a=5 b=3"}, /* below the floor */
        {"!a", {1, 1}, true, "b=3"},
        {"?a", {UINT64_C(1) << 50, 1}, false, "?a b=3"},
    };
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        stage_open(POOL_TRANSACTIONAL);
        stage.floor_z[0] = 5;
        stage_do("%s b=2", cases[i].before);
        hint_of("a", cases[i].hint, cases[i].is_tombstone);
        hint_of("a", (struct tag){1, 1}, true);
        stage_after("b", 1, "b=3");
        stage.on_read = complete_silently;
        assert_string_equal(CONSISTENT(0)->text, cases[i].file);
    }
}

static void an_unreadable_key_is_read_again_after_a_new_hint(void **)
{
    stage_open(POOL_TRANSACTIONAL);
    stage_do("?a b=2 ?c");
    stage_after("b", 1, "b=3");
    stage_after("b", 3, "a=4 b=5");
    stage_key("c")->error = AREG_EUNAVAIL;
    assert_file(CONSISTENT(0), "a=4 b=5 ?c", "unreadable:c@first");
    assert_int_equal(stage_key("c")->get_count + stage_key("c")->stat_count, 4);
}

static void compact(struct stage_key *key)
{
    if (key != stage_key("d") || stage.configs[0].index > 0)
        return;
    stage.configs[0] = change_to(1, "012", "012", LINK_FINALIZED);
    stage_do("!a !c d=5");
    stage_tell("012", (struct watch_hint){
                          .kind = WATCH_HINT_KEY, .config_index = 1, .key = TEXT("b"), .tag = stage_key("b")->tag});
}

static void after_a_change_the_keys_without_a_hint_are_read_again(void **)
{
    stage_open(POOL_TRANSACTIONAL);
    stage_do("a=1 b=2 -c d=4 e=6 z=7");
    stage.on_read = compact;
    assert_file(CONSISTENT(0), "b=2 -c d=5 e=6 z=7", "");
    assert_int_equal(stage_key("a")->stat_count, 1);
    assert_int_equal(stage_key("b")->stat_count + stage_key("e")->stat_count + stage_key("z")->stat_count, 0);
}

static void an_incremental_export_reads_only_changed_keys_heads_and_timers(void **)
{
    stage_open(POOL_TRANSACTIONAL);
    stage_add_pool("t", POOL_TRANSACTIONAL, 1);
    stage_do("a=one b=2 c=3 -d e=4 f=5 k=@0 l=@1 l/p0 m=@0 t=6 t:a=7");
    stage_key("t")->ttl_ms = 9;
    const struct exported *first = CONSISTENT(0);
    const struct exported *second = CONSISTENT(.since = first);
    assert_file(second, "=a =b =c =d =e =f =k =l/p0 =l =m t=6 =t:a", "");
    assert_true(second->report.staged_count == 3 && stage.pause_count == 0);
    stage_do("b=8 -c !e k/r1");
    stage_after("t", 1, "f=9 m/r1");
    const struct exported *third = CONSISTENT(.since = second);
    assert_file(third, "=a b=8 -c =d -e f=9 k/r1 =k =l/p0 =l m/r1 =m t=6 =t:a", "");
    assert_int_equal(stage_key("a")->get_count + stage_key("l/p0")->get_count + stage_key("t:a")->get_count, 0);
    assert_true(stage_key("k")->stat_count == 1 && stage_key("m")->stat_count == 1 && !stage_key("a")->stat_count);
    assert_int_equal(record_of(third, "a")->size.bytes, 3);
    stage.hides_sizes = true;
    assert_contains(CONSISTENT(.since = third)->text, "=a =b =c =d =f");
    assert_int_equal(stage_key("a")->get_count, 1);
}

static void a_pool_may_have_no_key_or_more_changes_than_the_window(void **)
{
    stage_open(POOL_TRANSACTIONAL);
    stage.page_count = 64;
    assert_file(CONSISTENT(0), "", "");
    for (unsigned i = 0; i < BACKUP_WINDOW_COUNT + 2; i++) {
        stage_do("k%03u=1", i);
        char word[16];
        snprintf(word, sizeof word, "k%03u", i);
        hint_of(word, TAG_ZERO, false);
    }
    stage_after("k257", 1, "k257=2");
    const struct exported *exported = CONSISTENT(.is_partial = true);
    assert_true(!exported->error && exported->report.value_count == BACKUP_WINDOW_COUNT + 2);
    assert_contains(exported->text, "k256=1 k257=2");
}

/* ---------------------------------------------------------------- busy writers */

static struct {
    bool ignores_pauses;
    unsigned key_count;
    unsigned drop_count; /* of keys, after each read of the first one */
} writers;

/* A transaction follows each read, unless the pool is paused. */
static void write_busily(struct stage_key *key)
{
    static unsigned value;
    const bool is_paused = stage.pausing_hosts && stage.now_ns < stage.pause_end_ns && !writers.ignores_pauses;
    if (is_paused)
        return;
    value++;
    for (unsigned i = 0; i < writers.key_count; i++)
        stage_do("%c=%u", 'a' + i, value % 10);
    if (key == stage_key("a"))
        writers.key_count -= (unsigned)u64_min(writers.drop_count, writers.key_count);
}

static void open_busy(unsigned key_count, uint64_t op_ns)
{
    stage_open(POOL_TRANSACTIONAL);
    stage.page_count = 64;
    stage.op_ns = op_ns;
    stage.on_read = write_busily;
    writers.ignores_pauses = false;
    writers.drop_count = 0;
    writers.key_count = key_count;
    stage_do("a=0");
}

static void a_pause_lets_the_check_succeed_and_is_ended_at_once(void **)
{
    static const uint64_t op_times_ms[] = {1, 20};
    for (unsigned i = 0; i < 2; i++) {
        open_busy(2, op_times_ms[i] * MS);
        const struct exported *exported = CONSISTENT(0);
        assert_true(slice_equal(record_of(exported, "a")->value, record_of(exported, "b")->value));
        assert_true(stage.pause_count == 1 && !stage.pausing_hosts);
        assert_int_equal(exported->report.pause_ms, 4 * op_times_ms[i] + 1);
        /* Slow checks are repeated without a pause until they no longer catch up. */
        assert_int_equal(stage_key("a")->stat_count, 2 + i);
    }
}

static void an_export_that_catches_up_with_the_writers_needs_no_pause(void **)
{
    open_busy(8, 30 * MS);
    writers.drop_count = 1;
    assert_int_equal(CONSISTENT(0)->error, AREG_OK);
    assert_int_equal(stage.pause_count, 0);
}

static void without_an_instant_the_export_names_busy_keys_after_it_has_rested_between_pauses(void **)
{
    open_busy(4, 100 * MS);
    writers.ignores_pauses = true;
    const struct exported *exported = CONSISTENT(0);
    assert_fails(exported, AREG_ESTALE, "keep changing; repeat the export near the hosts");
    assert_contains(exported->report.detail, "keys such as d, b, c keep");
    assert_true(stage.pause_count == 16 && !stage.pausing_hosts && exported->report.pause_ms == PAUSE_MS_MAX);
    open_busy(1, 30 * MS);
    writers.ignores_pauses = true;
    exported = CONSISTENT(0);
    assert_fails(exported, AREG_ESTALE, "keys such as a keep");
    assert_in_range(exported->spent_ns, 16 * (500 * MS) + 15 * SECOND, 16 * (700 * MS) + 15 * (1500 * MS));
}

static void a_readers_key_pauses_nobody_and_needs_a_quiet_moment(void **)
{
    for (unsigned drop_count = 0; drop_count < 2; drop_count++) {
        open_busy(drop_count ? 6 : 1, MS);
        writers.drop_count = drop_count;
        stage.hosts[1].proof.role = ROLE_READ;
        const struct exported *exported = CONSISTENT(0);
        assert_true(stage.pause_count == 0 && exported->report.pause_ms == 0);
        if (drop_count)
            assert_true(!exported->error && exported->spent_ns < SECOND);
        else
            assert_fails(exported, AREG_ESTALE, "a reader's key cannot pause writers");
    }
}

/* ---------------------------------------------------------------- giving up an instant */

static void a_partial_export_goes_on_without_an_instant(void **)
{
    static const enum areg_error errors[] = {AREG_ESTALE, AREG_EUNAVAIL, AREG_EVERSION, AREG_EIO, AREG_EACCES};
    for (unsigned i = 0; i < 5; i++) {
        open_busy(i == 0, 200 * MS);
        writers.ignores_pauses = true;
        stage_do("b=longer");
        stage.hosts[0].status = stage.hosts[1].status =
            (enum reply_status[]){REPLY_OK, REPLY_INVALID, REPLY_UNSUPPORTED, REPLY_OK, REPLY_DENIED}[i];
        stage.spool_bytes_max = i == 3 ? 4 : UINT64_MAX;
        assert_fails(CONSISTENT(0), errors[i], "");
        const struct exported *exported = CONSISTENT(.is_partial = true, .pool = i % 2 ? "first" : NULL);
        if (errors[i] == AREG_EACCES) {
            assert_fails(exported, AREG_EACCES, "access denied");
            continue;
        }
        assert_contains(exported->text, " b=longer");
        assert_string_equal(exported->problems, i % 2 ? "instant@first" : "instant");
        assert_contains(exported->details, i % 2 ? "of the pool first: " : "of the cluster file's pools: ");
        assert_contains(exported->report.detail, "some pools are not as of one instant");
        assert_true(!(exported->report.flags & AREG_EXPORT_CONSISTENT) && stage.spool_bytes == 0);
    }
}

static void a_partial_export_gives_up_the_instant_if_its_file_would_not_fit_beside_the_spool(void **)
{
    stage_open(POOL_TRANSACTIONAL);
    stage_do("-a");
    stage.disk_bytes = 1;
    assert_file(CONSISTENT(.is_partial = true), "-a", "");
    stage_do("a=1 bb=1234567890");
    assert_file(CONSISTENT(0), "a=1 bb=1234567890", "");
    for (unsigned fits = 0; fits < 2; fits++) {
        stage.disk_bytes = 2 * 128 + 3 + 11 - 1 + fits;
        stage_after("bb", 1, "a=2");
        assert_file(CONSISTENT(.is_partial = true), "a=2 bb=1234567890", fits ? "" : "instant");
    }
}

static void a_damaged_spool_fails_the_export(void **)
{
    for (unsigned i = 0; i < 2; i++) {
        stage_open(POOL_TRANSACTIONAL);
        stage_do(i ? "?a" : "a=1");
        stage.damages_spool = true;
        assert_fails(CONSISTENT(0), AREG_EIO, "temporary file is damaged");
    }
}

static void prepare_change(void)
{
    stage_do("b=longer c=3 !d");
    stage_after("c", 1, "b=4 d=5");
}

static void whichever_step_fails_no_file_without_an_instant_is_committed(void **)
{
    stage_open(POOL_TRANSACTIONAL);
    stage.page_count = 64;
    stage_do("a=1");
    change_to(1, "123", "012", LINK_PENDING);
    const struct exported *first = CONSISTENT(0);
    stage_fail_each_step((struct stage_request){.is_consistent = true, .since = first}, prepare_change);
}

#define WITH_FOLLOWER(test) cmocka_unit_test_teardown(test, close_all)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_FOLLOWER(a_fetch_needs_a_quorum_of_the_current_and_of_the_pending_configuration),
        WITH_FOLLOWER(during_a_change_a_fetch_waits_for_a_write_that_only_the_slow_new_members_have),
        WITH_FOLLOWER(after_news_of_a_configuration_all_hosts_answer_again),
        WITH_FOLLOWER(a_fetch_waits_for_no_host_beyond_a_quorum),
        WITH_FOLLOWER(a_finalized_configuration_replaces_the_old_members_and_their_hints),
        WITH_FOLLOWER(a_change_that_ends_keeps_the_reports_on_its_configuration_and_a_later_pending_one),
        WITH_FOLLOWER(a_pending_configuration_counts_only_after_its_predecessor_is_known),
        WITH_FOLLOWER(a_pending_configuration_is_dropped_when_a_later_one_is_finalized),
        WITH_FOLLOWER(the_timeout_of_a_fetch_begins_anew_with_each_configuration),
        WITH_FOLLOWER(a_fetch_fails_after_too_many_hosts),
        WITH_FOLLOWER(if_the_members_have_left_the_engine_is_asked_for_their_successors),
        WITH_FOLLOWER(a_member_that_has_moved_is_asked_at_its_new_address),
        WITH_FOLLOWER(a_member_counts_only_after_a_whole_listing_of_this_configuration),
        WITH_FOLLOWER(a_slow_member_gets_longer_and_longer_to_stand_in_for_one_that_cannot_report),
        WITH_FOLLOWER(a_long_listing_takes_several_runs_and_any_time),
        WITH_FOLLOWER(a_fetch_ends_if_listings_keep_restarting),
        WITH_FOLLOWER(a_fetch_that_fails_names_the_reason),
        WITH_FOLLOWER(a_partial_export_stops_following_a_shard_without_a_quorum),
        WITH_FOLLOWER(a_quiet_pool_is_read_once_and_without_a_pause),
        WITH_FOLLOWER(what_changes_while_the_keys_are_read_is_read_again),
        WITH_FOLLOWER(every_change_before_the_last_check_or_the_fetch_of_a_value_is_seen),
        WITH_FOLLOWER(a_key_is_suspect_until_a_read_reaches_its_hint),
        WITH_FOLLOWER(an_unreadable_key_is_read_again_after_a_new_hint),
        WITH_FOLLOWER(after_a_change_the_keys_without_a_hint_are_read_again),
        WITH_FOLLOWER(an_incremental_export_reads_only_changed_keys_heads_and_timers),
        WITH_FOLLOWER(a_pool_may_have_no_key_or_more_changes_than_the_window),
        WITH_FOLLOWER(a_pause_lets_the_check_succeed_and_is_ended_at_once),
        WITH_FOLLOWER(an_export_that_catches_up_with_the_writers_needs_no_pause),
        WITH_FOLLOWER(without_an_instant_the_export_names_busy_keys_after_it_has_rested_between_pauses),
        WITH_FOLLOWER(a_readers_key_pauses_nobody_and_needs_a_quiet_moment),
        WITH_FOLLOWER(a_partial_export_goes_on_without_an_instant),
        WITH_FOLLOWER(a_partial_export_gives_up_the_instant_if_its_file_would_not_fit_beside_the_spool),
        WITH_FOLLOWER(a_damaged_spool_fails_the_export),
        WITH_FOLLOWER(whichever_step_fails_no_file_without_an_instant_is_committed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
