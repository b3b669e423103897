/* The judgements of the automatic rebuild, on views that the tests write: who is down, when, and what holds it up. */
#include "rebuild_bench.h"

/* ---------------------------------------------------------------- who is down */

static void a_host_with_slots_is_down_unless_it_answers_or_was_heard_within_5_s(void **)
{
    start(8, 3);
    expect("", "");
    for (unsigned host = 0; host < 8; host += 7) {
        const char down[] = {(char)('0' + host), 0};
        set_down(down);
        for (unsigned age_ms = 5000; age_ms <= 5001; age_ms++) {
            set_status(
                3, "{\"store\":{\"free_bytes\":99000000000},\"heard_ms\":{\"other@tcp://a:1\":0,\"s%u@tcp://a:1\":%u}}",
                host, age_ms);
            expect(age_ms == 5000 ? "" : down, "");
        }
    }
    commit();
    bench.hosts[7].hello.host = id_of(9); /* Another host has its address. */
    set_status(7, "{\"heard_ms\":{\"s7@tcp://a:1\":0}}");
    expect("7", "");
    commit();
    bench.view.host_count--;
    expect("7", "");
    set_weight(7, 0);
    set_down("7");
    expect("", "");
}

static void a_host_that_hangs_is_fenced_or_has_lost_its_files_is_removed_like_a_dead_one(void **state)
{
    (void)state;
    static const char *const statuses[] = {
        "{\"writer\":{\"batch_age_us\":10000001}}",
        "{\"writer\":{\"batch_age_us\":10000001},\"fence\":{\"state\":\"waiting\"}}",
        "{\"fence\":{\"state\":\"damaged\"}}",
        "{\"fence\":{\"state\":\"went_back\"}}",
        "{\"has_lost_files\":true}",
    };
    for (size_t i = 0; i < sizeof statuses / sizeof *statuses; i++) {
        start(4, 3);
        set_status(0, "{\"store\":{\"free_bytes\":99000000000},\"heard_ms\":{\"s2@tcp://a:1\":0}}");
        set_status(2, "%s", statuses[i]);
        hosts_take_facts(bench.hosts, bench.view.host_count);
        expect_with_failed("", "2", "");
        assert_string_equal(bench.news, "automatic rebuild: failed for 10 min, and removed: s2@tcp://s2:1");
    }
}

static void expect_spared(const char *reason)
{
    const struct rebuild_outlook outlook = rebuild_outlook_of(&bench.view);
    expect("", "");
    assert_hosts(&outlook.spared, "7");
    assert_reason(rebuild_why_spared(&bench.view, 7), reason);
    commit();
}

static void a_host_that_is_full_waits_is_denied_or_is_too_old_is_never_removed(void **)
{
    start(8, 3);
    set_space(7, GIB, GIB, 0);
    expect("", "");
    bench.hosts[7].status.is_waiting = true;
    expect_spared("waits");
    set_down("7");
    bench.hosts[7].denial = DENIAL_HOST_UNTRUSTED;
    expect_spared("denied");
    set_down("7");
    bench.hosts[7].is_too_old = true;
    expect_spared("upgrade");
    bench.hosts[7].status.has_genesis = true;
    bench.hosts[7].status.genesis.bytes[0] = (uint8_t)~bench.map->cluster.bytes[0];
    bench.hosts[7].hello.incarnation = 2;
    expect_spared("another cluster file");
    for (unsigned is_fenced = 0; is_fenced < 2; is_fenced++) {
        strcpy(bench.hosts[7].address, "tcp://former:1");
        bench.hosts[7].hello.incarnation = 2;
        bench.hosts[7].status.is_fenced = is_fenced;
        expect_spared("another address");
    }
    set_down("7");
    set_status(3, "{\"heard_ms\":{\"s7@tcp://a:1\":0}}");
    expect_spared("heard it in the last 5 s");
}

static void expect_limit(const char *limit)
{
    const struct rebuild_outlook outlook = rebuild_outlook_of(&bench.view);
    assert_reason(outlook.limit, limit);
}

static void what_would_prevent_a_removal_is_named_before_a_host_fails(void **)
{
    start(3, 3);
    expect_limit("pool default, which needs all its 3 hosts");
    start(4, 1);
    expect_limit("tolerates no failure");
    start(4, 3);
    expect_limit("");
    for (unsigned i = 0; i < 4; i++)
        set_space(i, (i == 1 ? 81 : 80) * GIB, 100 * GIB, 0);
    expect_limit("could not remove s1: the other hosts lack the room");
    bench.edit.map->is_paused = true;
    commit();
    expect_limit("changes are paused");
}

static void nobody_is_down_while_the_rebuild_is_off_or_there_is_no_map(void **)
{
    start(4, 3);
    set_down("3");
    assert_int_equal(rebuild_outlook_of(&bench.view).after_s, AFTER_S);
    bench.view.shards.map = NULL;
    expect("", "");
    map_set_rebuild_after(bench.edit.map, 0);
    commit();
    set_down("3");
    expect("", "");
}

static void only_the_members_of_the_shard_of_the_map_see_to_it(void **)
{
    start(8, 3);
    const struct config *own = &shards_find(&bench.view.shards, MAP_SHARD)->current;
    assert_in_range(own->member_count, 1, 7);
    for (unsigned i = 0; i <= 8; i++) {
        const struct host_id id = id_of(i);
        assert_int_equal(rebuild_is_duty_of(bench.map, &id), config_member_index(own, &id) >= 0);
    }
    start(3, 3);
    assert_true(rebuild_is_duty_of(bench.map, &bench.hosts[0].id));
    map_set_rebuild_after(bench.edit.map, 0);
    commit();
    assert_false(rebuild_is_duty_of(bench.map, &bench.hosts[0].id));
}

/* ---------------------------------------------------------------- outages */

static void several_hosts_that_are_more_than_a_quarter_are_an_outage(void **)
{
    static const struct {
        unsigned host_count;
        const char *down;
        const char *obstacle;
    } cases[] = {{3, "0", "needs 3 hosts"}, {4, "0", ""},  {4, "03", "2 of 4 hosts do not serve"},
                 {7, "06", "2 of 7 hosts"}, {8, "07", ""}, {8, "037", "3 of 8 hosts"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        start(cases[i].host_count, 3);
        set_down(cases[i].down);
        expect(cases[i].down, cases[i].obstacle);
    }
    set_down("07");
    bench.hosts[3].status.is_fenced = true;
    expect_with_failed("07", "3", "3 of 8 hosts");
    set_down("");
    bench.hosts[4].status.is_fenced = bench.hosts[5].status.is_fenced = true;
    expect_with_failed("", "345", "3 of 8 hosts");
    commit();
    for (unsigned i = 3; i <= 5; i++)
        bench.hosts[i].status.has_lost_files = true;
    expect_with_failed("", "345", "");
}

static void a_host_without_slots_counts_for_an_outage_only_while_it_leaves(void **)
{
    start(8, 3);
    set_weight(7, 0);
    set_down("01");
    expect("01", "2 of 7 hosts");
    set_down("07");
    expect("0", "");
    assert_true(map_edit_remove_host(&bench.edit, &bench.hosts[7].id));
    commit();
    set_down("01");
    expect("01", "");
    set_down("017");
    expect("01", "3 of 8 hosts");
}

static void a_rack_of_several_hosts_that_are_all_down_is_an_outage(void **)
{
    static const struct {
        const char *racks; /* a letter for each host, or a space; in capitals, the host has no slots */
        const char *down;
        const char *obstacle;
    } cases[] = {
        {"aabbccdd", "67", "the whole rack d is down"},
        {"abbbccca", "07", "the whole rack a is down"},
        {"aabbccdd", "7", ""},
        {"aabbccdd", "57", ""},
        {"aabbcddd", "67", ""},
        {"aabbccde", "67", ""},
        {"aabbcc  ", "67", ""},
        {"aabbccDd", "7", ""},
        {"aabbccDdd", "78", "the whole rack d is down"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        start((unsigned)strlen(cases[i].racks), 3);
        for (unsigned host = 0; host < bench.view.host_count; host++) {
            const char letter = cases[i].racks[host];
            const char rack[] = {(char)(letter == ' ' ? 0 : letter | 0x20), 0};
            assert_true(map_edit_set_rack(&bench.edit, &bench.hosts[host].id, rack));
            assert_true(map_edit_set_weight(&bench.edit, &bench.hosts[host].id, letter & 0x20 ? 100 : 0));
        }
        commit();
        set_down(cases[i].down);
        expect(cases[i].down, cases[i].obstacle);
    }
    set_down("8");
    bench.hosts[7].status.is_fenced = true;
    expect_with_failed("8", "7", "the whole rack d is down");
}

/* A letter for each host. All pools are placed anew. */
static void start_on(const char *machines)
{
    start((unsigned)strlen(machines), 3);
    for (unsigned host = 0; host < bench.view.host_count; host++) {
        char address[ADDRESS_BYTES_MAX];
        snprintf(address, sizeof address, "tcp://%c.%s.%s:%u", machines[host], "a-long-name-of-a-rack.in-a-long-row",
                 "of-a-hall.of-a-site.example", 1 + host);
        assert_true(map_edit_move_host(&bench.edit, &bench.hosts[host].id, address));
        assert_true(map_edit_set_weight(&bench.edit, &bench.hosts[host].id, 200));
    }
    commit();
}

static void the_hosts_of_a_machine_that_boots_get_their_whole_time_again(void **)
{
    start_on("aaabbcc");
    set_down("012");
    assert_string_equal(round_after(0), "");
    assert_string_equal(round_after(AFTER_S * SECOND), "");
    set_down("2");
    assert_string_equal(round_after(SECOND), "");
    assert_string_equal(round_after(AFTER_S * SECOND), "2");
}

static void a_whole_machine_has_a_longer_time_from_the_failure_of_its_last_host(void **)
{
    struct settings_field field = settings_field_of(FIELD_REBUILD_MACHINE_S);
    for (unsigned factor = REBUILD_MACHINE_FACTOR; factor > 0; factor--) {
        start_on("aabbccdd");
        snprintf(field.value, sizeof field.value, "%u", factor == 1 ? 1 : factor * AFTER_S);
        if (factor < REBUILD_MACHINE_FACTOR)
            assert_int_equal(cluster_settings_put(&bench.view.settings, &field), AREG_OK);
        set_down("0");
        assert_string_equal(round_after(0), "");
        set_down("01");
        assert_string_equal(round_after(SECOND), "");
        assert_string_equal(round_after(SECOND * factor * AFTER_S - 1), "");
        assert_string_equal(round_after(1), "01");
    }
}

static void set_uptime(const char *hosts, unsigned uptime_s)
{
    for (const char *host = hosts; *host; host++)
        set_status((unsigned)(*host - '0'),
                   "{\"uptime_s\":%u,\"store\":{\"used_bytes\":1,\"free_bytes\":100000000000}}", uptime_s);
}

/* The `flapping` hosts are up in every second round. Returns the first hosts to be removed within twice the time. */
static const char *flap(const char *flapping, const char *dead, unsigned uptime_s)
{
    char both[HOST_MAX + 1];
    const char *removed = "";
    snprintf(both, sizeof both, "%s%s", flapping, dead);
    set_uptime(flapping, uptime_s);
    for (unsigned i = 0; i < 40 && !removed[0]; i++) {
        set_down(i % 2 ? dead : both);
        removed = round_after(AFTER_S * SECOND / 20);
        assert_true(!removed[0] || i >= 20);
    }
    return removed;
}

static void a_host_that_keeps_restarting_resets_neither_its_own_time_nor_that_of_its_machine(void **)
{
    start_on("aaabbbccc");
    assert_string_equal(flap("0", "", 1), "0");
    assert_reason(bench.news, "restarting for 10 min");
    start_on("aaaabbccd");
    flap("0", "1", 1);
    for (unsigned i = 0; i < 10; i++) {
        set_down(i % 2 ? "01" : "1");
        round_after(AFTER_S * SECOND / 20);
    }
    assert_string_equal(round_after(0), "01");
}

static void restarts_do_not_count_if_the_host_was_steady_in_between_or_many_hosts_restart(void **)
{
    start(8, 3);
    assert_string_equal(flap("0", "", AFTER_S), "");
    start(8, 3);
    set_uptime("012", 1);
    for (unsigned i = 0; i < 10; i++)
        assert_string_equal(round_after(AFTER_S * SECOND / 2), "");
}

static void a_removal_waits_for_its_record_unless_that_can_never_be_stored(void **)
{
    struct removed_host record;
    start(4, 3);
    set_down("3");
    round_after(0);
    bench.settings_error = AREG_EMAYBE;
    assert_string_equal(round_after(AFTER_S * SECOND), "");
    assert_reason(bench.news, "cannot write the cluster's settings");
    bench.settings_error = AREG_ETOOBIG;
    assert_string_equal(round_after(0), "3");
    bench.settings_error = AREG_OK;
    assert_string_equal(round_after(0), "3");
    assert_true(removed_host_find(&bench.settings, bench.written, &bench.map->hosts[3].id, &record));
    assert_true(record.is_automatic && record.host.weight == 100);
}

static void a_return_needs_room_on_the_new_disk_and_waits_for_the_end_of_an_outage(void **)
{
    static struct awaited_hosts awaited = {
        1, {{.record.host = {{"s8"}, "tcp://s8:1", .weight = 100}, .state = AWAITED_NEW}}};
    char obstacle[REBUILD_WHY_BYTES];
    start(4, 3);
    for (unsigned i = 0; i < 4; i++)
        set_space(i, GIB, 100 * GIB, GIB);
    awaited.at[0].capacity_bytes = GIB / 2;
    rebuild_check_return(&bench.view, &awaited, obstacle);
    assert_reason(obstacle, "the new disk lacks the room: s8");
    awaited.at[0].capacity_bytes = 100 * GIB;
    set_down("3");
    rebuild_check_return(&bench.view, &awaited, obstacle);
    assert_reason(obstacle, "");
    set_down("23");
    rebuild_check_return(&bench.view, &awaited, obstacle);
    assert_reason(obstacle, "outage");
}

static void a_host_that_comes_back_empty_gets_its_whole_time_again(void **)
{
    start(3, 3);
    set_down("2");
    assert_string_equal(round_after(0), "");
    assert_string_equal(round_after(AFTER_S * SECOND), "");
    set_down("");
    bench.hosts[2].hello.incarnation = 2;
    assert_string_equal(round_after(SECOND), "");
    assert_string_equal(round_after(AFTER_S * SECOND), "c");
}

static void the_reason_names_only_whole_addresses_and_counts_the_others(void **)
{
    start_on("aaaabcd");
    set_down("0123");
    expect("0123", "");
    assert_string_equal(strrchr(bench.written->reason, ':'), ":2 and 2 more");
}

static void a_machine_whose_loss_is_fatal_already_does_not_excuse_a_second_one(void **)
{
    start_on("aabbcc");
    memcpy(bench.edit.map->pools[0].shards[0].members, (uint8_t[]){0, 1, 2}, 3);
    commit();
    set_down("45");
    expect("45", "pool default would stop tolerating the loss of machine b.");
}

static void no_rebuild_crowds_the_copies_of_the_map(void **)
{
    start_on("aabbcc");
    for (unsigned i = 0; i < bench.map->pool_count; i++)
        for (unsigned j = 0; j < 6 && map_pool_is_chosen(&bench.map->pools[i], NULL); j++)
            memcpy(bench.edit.map->pools[i].shards[j].members, (uint8_t[]){j % 4, (j + 1) % 4, (j + 2) % 4}, 3);
    commit();
    set_down("45");
    expect("45", "the map would stop tolerating the loss of machine");
}

static void a_whole_machine_is_one_failure_but_no_rebuild_makes_the_loss_of_one_fatal(void **)
{
    static const struct {
        const char *machines; /* a letter for each host */
        const char *down;
        const char *obstacle;
    } cases[] = {
        {"aaabbccd", "012", ""},
        {"aaaabbcd", "012", "3 of 8 hosts do not serve"},
        {"aabbccdde", "0123", "4 of 9 hosts do not serve"},
        {"aabbcc", "0", ""},
        {"aabbcc", "01", "pool default would stop tolerating the loss of machine"},
        {"abbcc", "0", "pool default would stop tolerating the loss of machine"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        start_on(cases[i].machines);
        set_down(cases[i].down);
        expect(cases[i].down, cases[i].obstacle);
    }
}

static void nothing_moves_without_a_quorum_during_a_rescue_or_while_changes_are_paused(void **)
{
    start(4, 3);
    set_down("3");
    for (struct shard *shard = bench.shards; shard < bench.shards + bench.view.shards.count; shard++) {
        shard->error = AREG_EUNAVAIL;
        expect("3", "a shard has no quorum");
        shard->error = AREG_OK;
    }
    set_status(1, "{\"restored_shards\":[1]}");
    expect("3", "a rescue is not complete");
    set_space(1, GIB, 100 * GIB, 0);
    bench.shards[1].current.time_ns = bench.map->time_ns + 1;
    strcpy(bench.shards[1].current.reason, RESCUE_REASON_FORCED);
    expect("3", "a rescue is not complete");
    bench.edit.map->is_paused = true;
    commit();
    expect("", "");
    set_down("3");
    expect("3", "changes are paused");
    assert_string_equal(bench.news, "no automatic rebuild: changes are paused; run: areg-reconfig resume");
}

/* ---------------------------------------------------------------- room */

/* Each of the other three hosts has six slots in 54 GiB, and gets one more in each pool. */
static void expect_room(uint64_t fragment_bytes, uint64_t capacity_bytes, unsigned host)
{
    char obstacle[64];
    snprintf(obstacle, sizeof obstacle, "lack the room: s%u would be more than 90 %% full", host);
    set_down("3");
    for (unsigned i = 0; i < 3; i++)
        set_space(i, 54 * GIB, capacity_bytes, fragment_bytes);
    expect("3", "");
    set_space(host, 54 * GIB, capacity_bytes - 1, fragment_bytes);
    expect("3", obstacle);
}

static void no_host_gets_more_than_90_percent_full(void **)
{
    start(4, 3);
    for (unsigned host = 0; host < 3; host++) {
        expect_room(0, 80 * GIB, host);        /* A slot counts as the mean of 9 GiB, */
        expect_room(54 * GIB, 90 * GIB, host); /* or as the 18 GiB that it has in its pool. */
    }
    set_status(0, "{}");
    expect("3", "lack the room: s0");
}

static void slots_that_are_still_on_their_way_need_room_too(void **)
{
    start(4, 3);
    set_down("3");
    for (unsigned i = 0; i < 3; i++)
        set_space(i, 54 * GIB, 90 * GIB, 0);
    expect("3", "");
    bench.shards[0].current.members[0].id = id_of(3);
    expect("3", "lack the room: s0");
}

static void a_full_or_denied_host_is_an_obstacle_only_if_it_would_get_slots(void **)
{
    start(5, 3);
    set_weight(4, 0);
    set_down("3");
    set_space(4, 99 * GIB, 100 * GIB, 0);
    bench.hosts[4].status.is_fenced = true;
    expect("3", "");
    for (unsigned copy_count = 3; copy_count <= 7; copy_count += 4) {
        start(8, copy_count);
        set_down("37");
        bench.hosts[3].denial = DENIAL_HOST_UNTRUSTED;
        expect("7", copy_count == 7 ? "s3 would get slots, but does not serve" : "");
    }
}

/* Shard 7 is on its way from one of the hosts s2 to s6, to s7. Returns how many of these five would keep the slot. */
static unsigned count_keepers(bool has_current, bool has_pending)
{
    unsigned count = 0;
    start(8, 3);
    set_down("7");
    bench.shards[7].has_current = has_current;
    bench.shards[7].has_pending = has_pending;
    for (unsigned holder = 2; holder <= 6; holder++) {
        bench.shards[7].current.members[0].id = id_of(holder);
        expect("7", "");
        count += map_shard(bench.written, 7)->members[0] == holder;
    }
    return count;
}

static void a_slot_stays_where_it_is_if_its_move_to_the_lost_host_has_not_begun(void **)
{
    assert_int_equal(count_keepers(true, false), 5);
    assert_in_range(count_keepers(true, true), 0, 1);
    assert_in_range(count_keepers(false, false), 0, 1);
}

/* ---------------------------------------------------------------- empty hosts */

static void set_empty(unsigned host, uint64_t capacity_bytes)
{
    bench.hosts[host].hello.incarnation = 2;
    set_space(host, 0, capacity_bytes, 0);
}

/* `rebuilt` is as the result of round_after(). */
static void expect_empty(const char *empty, const char *obstacle, const char *rebuilt)
{
    const struct rebuild_outlook outlook = rebuild_outlook_of(&bench.view);
    assert_hosts(&outlook.empty, empty);
    assert_reason(outlook.empty_obstacle, obstacle);
    bench.watch = (struct rebuild_watch){0};
    assert_string_equal(round_after(0), "");
    assert_string_equal(round_after(AFTER_S * SECOND - 1), "");
    assert_string_equal(round_after(1), rebuilt);
}

static void an_empty_host_keeps_its_slots_also_if_the_pools_need_all_hosts(void **)
{
    for (unsigned host_count = 3; host_count <= 8; host_count += 5) {
        start(host_count, 3);
        set_empty(1, 100 * GIB);
        expect_empty("1", "", "b");
        assert_string_equal(bench.written->reason, "without its data for 10 min, and rebuilt in place: s1@tcp://s1:1");
        assert_int_equal(bench.written->hosts[1].incarnation, 2);
        assert_int_equal(bench.written->hosts[1].weight, 100);
        assert_int_equal(rebuild_last_ns(bench.written), 0);
        for (const struct shard *shard = bench.shards; shard < bench.shards + bench.view.shards.count; shard++)
            assert_memory_equal(map_shard(bench.written, shard->shard)->members,
                                map_shard(bench.map, shard->shard)->members, shard->current.member_count);
    }
}

static void several_empty_hosts_wait_and_then_the_time_begins_anew(void **)
{
    start(8, 3);
    set_empty(1, 100 * GIB);
    set_empty(5, 100 * GIB);
    expect_empty("15", "2 hosts are empty", "");
    bench.hosts[5].hello.incarnation = 1;
    assert_string_equal(round_after(SECOND), "");
    assert_string_equal(round_after(AFTER_S * SECOND), "b");
}

static void an_empty_host_waits_for_the_other_members_of_its_shards_only(void **)
{
    start(8, 3);
    const struct config *own = &shards_find(&bench.view.shards, MAP_SHARD)->current;
    unsigned empty = 0;
    while (config_member_index(own, &bench.hosts[empty].id) >= 0)
        empty++;
    const char digit[] = {(char)('0' + empty), 0};
    const char letter[] = {(char)('a' + empty), 0};
    struct host_asked *near = &bench.hosts[(empty + 2) % 8];
    struct host_asked *far = &bench.hosts[(empty + 4) % 8];
    set_empty(empty, 100 * GIB);
    near->status.is_waiting = true;
    expect_empty(digit, "shares a shard with it", "");
    near->status.is_waiting = false;
    bench.shards[empty].current.members[2].incarnation++; /* The map has a later disk of it. */
    expect_empty(digit, "", letter);
    bench.shards[empty].current.members[2].incarnation--;
    far->is_up = false;
    expect_empty(digit, "", letter);
    bench.shards[empty].has_pending = true;
    bench.shards[empty].pending = bench.shards[(empty + 4) % 8].current;
    far->denial = DENIAL_HOST_UNTRUSTED;
    expect_empty(digit, "shares a shard with it", "");
}

static void an_empty_host_waits_for_room_for_a_rescue_and_for_the_end_of_a_pause(void **)
{
    start(3, 3);
    set_empty(1, GIB / 2);
    expect_empty("1", "the new disk lacks the room: s1", "");
    set_empty(1, 100 * GIB);
    set_status(0, "{\"restored_shards\":[1]}");
    expect_empty("1", "a rescue is not complete", "");
    bench.edit.map->is_paused = true;
    commit();
    set_empty(1, 100 * GIB);
    expect_empty("1", "changes are paused", "");
}

/* ---------------------------------------------------------------- rounds */

static void each_host_is_removed_when_its_own_time_is_over(void **)
{
    start(8, 3);
    set_down("5");
    assert_string_equal(round_after(0), "");
    set_down("25");
    assert_string_equal(round_after(SECOND), "");
    assert_string_equal(round_after((AFTER_S - 1) * SECOND - 1), "");
    assert_string_equal(bench.news, "");
    assert_string_equal(round_after(1), "5");
    assert_string_equal(bench.news, "automatic rebuild: down for 10 min, and removed: s5@tcp://s5:1");
    for (const struct map_pool *pool = bench.written->pools; pool < bench.written->pools + 3; pool++) {
        assert_int_equal(map_pool_slot_count(pool, 5), 0);
        assert_true(map_pool_slot_count(pool, 2) <= map_pool_slot_count(map_pool_named(bench.map, pool->pool.name), 2));
    }
    assert_string_equal(round_after(SECOND), "25");
    assert_string_equal(bench.written->reason, "down for 10 min, and removed: s2@tcp://s2:1 s5@tcp://s5:1");
    assert_int_equal(rebuild_last_ns(bench.written), WALL_NS);
    strcpy(bench.written->author, "admin");
    assert_int_equal(rebuild_last_ns(bench.written), 0);
    assert_int_equal(rebuild_last_ns(NULL), 0);
}

static void the_time_begins_anew_after_a_return_or_an_outage(void **)
{
    static const char *const interruptions[] = {"", "1", "127"};
    for (size_t i = 0; i < sizeof interruptions / sizeof *interruptions; i++) {
        start(8, 3);
        set_down("17");
        assert_string_equal(round_after(0), "");
        set_down(interruptions[i]);
        assert_string_equal(round_after((AFTER_S - 1) * SECOND), "");
        set_down("7");
        assert_string_equal(round_after(SECOND), "");
        assert_string_equal(round_after(AFTER_S * SECOND - 1), "");
        assert_string_equal(round_after(1), "7");
    }
}

static void without_memory_for_the_edit_nothing_moves_and_the_reason_is_given(void **)
{
    start(4, 3);
    set_down("3");
    round_after(0);
    for (uint64_t nth = 1;; nth++) {
        memory_fail(nth, false);
        const struct rebuild_outlook outlook = rebuild_outlook_of(&bench.view);
        memory_fail(nth, false);
        const char *removed = round_after(AFTER_S * SECOND);
        const bool has_failed = memory_calm();
        assert_string_equal(removed, has_failed ? "" : "3");
        if (!has_failed)
            return;
        assert_non_null(strstr(outlook.obstacle, "memory"));
        assert_non_null(strstr(bench.news, "memory"));
    }
}

static void a_member_whose_write_fails_reports_no_rebuild_and_tries_again(void **)
{
    start(4, 3);
    set_down("3");
    bench.write_error = AREG_ESTALE;
    expect("3", "");
    assert_string_equal(bench.news, "");
    assert_string_equal(round_after(SECOND), "3");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, stop)
    const struct CMUnitTest tests[] = {
        TEST(a_host_with_slots_is_down_unless_it_answers_or_was_heard_within_5_s),
        TEST(a_host_that_hangs_is_fenced_or_has_lost_its_files_is_removed_like_a_dead_one),
        TEST(a_host_that_is_full_waits_is_denied_or_is_too_old_is_never_removed),
        TEST(what_would_prevent_a_removal_is_named_before_a_host_fails),
        TEST(nobody_is_down_while_the_rebuild_is_off_or_there_is_no_map),
        TEST(only_the_members_of_the_shard_of_the_map_see_to_it),
        TEST(several_hosts_that_are_more_than_a_quarter_are_an_outage),
        TEST(a_host_without_slots_counts_for_an_outage_only_while_it_leaves),
        TEST(a_rack_of_several_hosts_that_are_all_down_is_an_outage),
        TEST(the_hosts_of_a_machine_that_boots_get_their_whole_time_again),
        TEST(a_whole_machine_has_a_longer_time_from_the_failure_of_its_last_host),
        TEST(a_host_that_keeps_restarting_resets_neither_its_own_time_nor_that_of_its_machine),
        TEST(restarts_do_not_count_if_the_host_was_steady_in_between_or_many_hosts_restart),
        TEST(a_removal_waits_for_its_record_unless_that_can_never_be_stored),
        TEST(a_return_needs_room_on_the_new_disk_and_waits_for_the_end_of_an_outage),
        TEST(a_host_that_comes_back_empty_gets_its_whole_time_again),
        TEST(the_reason_names_only_whole_addresses_and_counts_the_others),
        TEST(a_machine_whose_loss_is_fatal_already_does_not_excuse_a_second_one),
        TEST(no_rebuild_crowds_the_copies_of_the_map),
        TEST(a_whole_machine_is_one_failure_but_no_rebuild_makes_the_loss_of_one_fatal),
        TEST(nothing_moves_without_a_quorum_during_a_rescue_or_while_changes_are_paused),
        TEST(no_host_gets_more_than_90_percent_full),
        TEST(slots_that_are_still_on_their_way_need_room_too),
        TEST(a_full_or_denied_host_is_an_obstacle_only_if_it_would_get_slots),
        TEST(a_slot_stays_where_it_is_if_its_move_to_the_lost_host_has_not_begun),
        TEST(an_empty_host_keeps_its_slots_also_if_the_pools_need_all_hosts),
        TEST(several_empty_hosts_wait_and_then_the_time_begins_anew),
        TEST(an_empty_host_waits_for_the_other_members_of_its_shards_only),
        TEST(an_empty_host_waits_for_room_for_a_rescue_and_for_the_end_of_a_pause),
        TEST(each_host_is_removed_when_its_own_time_is_over),
        TEST(the_time_begins_anew_after_a_return_or_an_outage),
        TEST(without_memory_for_the_edit_nothing_moves_and_the_reason_is_given),
        TEST(a_member_whose_write_fails_reports_no_rebuild_and_tries_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
