/* The rescue that status advises agrees with the one that was interrupted. */
#include "reconfig/run/recovery/rescue_advice.h"

#include "client/map/job.h"
#include "reconfig/cli/print/next_step_text.h"
#include "reconfig/health/findings.h"
#include "tests/unit/reconfig/run/rescued.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static char text[2048];

/* The text, or the JSON for a call. */
static const char *printed(const struct call *json_call)
{
    struct next_step next;
    next_step_take(&rescued.view, rescued.inquiry.pool ? rescued.inquiry.pool->name : NULL, &next);
    text[0] = 0;
    FILE *to = fmemopen(text, sizeof text, "w");
    assert_non_null(to);
    if (json_call) {
        struct json_writer json = json_writer_on(to);
        next_step_write_json(&json, NULL, json_call, &next);
    } else {
        next_step_print(to, &next);
    }
    assert_int_equal(fclose(to), 0);
    return text;
}

/* The words of the first command. */
static const char *advised(void)
{
    static const char program[] = "areg-reconfig ";
    const char *command = strstr(printed(NULL), program);
    assert_non_null(command);
    text[command - text + (ptrdiff_t)strcspn(command, "\n")] = 0;
    return command + strlen(program);
}

static void the_successors_of_an_interrupted_rescue_are_named_at_each_of_its_stages(void **)
{
    static const uint32_t order[] = {MAP_SHARD, 0, 1};
    rescued_open();
    stop("45");
    assert_string_equal(advised(), "rescue s4=NEW@ADDRESS s5=NEW@ADDRESS");
    for (unsigned i = 0; i < 3; i++) {
        begin_change(order[i], order[i] == MAP_SHARD ? "repl:5" : "rs:5,3", "12387", RESCUE_REASON);
        assert_string_equal(advised(), "rescue s4=s8@tcp://h:8 s5=s7@tcp://h:7");
        assert_null(strstr(text, "new host"));
        finalize(order[i]);
        assert_string_equal(advised(), "rescue s4=s8@tcp://h:8 s5=s7@tcp://h:7");
    }
}

static void without_a_map_the_shards_that_have_not_begun_get_the_same_successors(void **)
{
    rescued_open_without_map();
    stop("45");
    begin_change(0, "rs:5,3", "12378", RESCUE_REASON);
    assert_string_equal(advised(), "rescue s4=s7@tcp://h:7 s5=s8@tcp://h:8");
    finalize(0);
    assert_string_equal(advised(), "rescue s4=s7@tcp://h:7 s5=s8@tcp://h:8");
}

static void a_host_that_was_rebuilt_stays_named_until_the_map_has_it(void **)
{
    rescued_open();
    empty("45");
    for (const struct shard *shard = rescued.shards; shard->shard != MEDIA; shard++) {
        begin_change(shard->shard, shard->shard == MAP_SHARD ? "repl:5" : "rs:5,3", "12345", RESCUE_REASON_FORCED);
        finalize(shard->shard);
    }
    assert_string_equal(advised(), "rescue s4=s4 s5=s5 --force");
}

static void a_forced_rescue_that_keeps_all_members_is_advised_until_it_has_raised_the_map(void **)
{
    rescued_open();
    for (const struct shard *shard = rescued.shards; shard->shard != MEDIA; shard++) {
        begin_change(shard->shard, shard->shard == MAP_SHARD ? "repl:5" : "rs:5,3", "12345", RESCUE_REASON_FORCED);
        finalize(shard->shard);
    }
    assert_int_equal(findings_worst_health(&rescued.view), HEALTH_DEGRADED);
    assert_string_equal(advised(), "rescue --force");
    rescued.view.shards.map->serial += FORCED_SERIAL_LEAP;
    assert_int_equal(findings_worst_health(&rescued.view), HEALTH_GOOD);
    assert_null(strstr(printed(NULL), "rescue"));

    /* The same after a second restore. */
    rescued.view.hosts[0].status.restored_serial.value = rescued.view.shards.map->serial;
    shards_note_restores(&rescued.view.shards, rescued.view.hosts, rescued.view.host_count);
    assert_int_equal(findings_worst_health(&rescued.view), HEALTH_DEGRADED);
    assert_string_equal(advised(), "rescue --force");
    rescued.view.shards.map->serial += FORCED_SERIAL_LEAP;
    assert_int_equal(findings_worst_health(&rescued.view), HEALTH_GOOD);
}

static void the_code_of_an_interrupted_rescue_is_kept_for_its_own_pool(void **)
{
    rescued_open();
    stop("45");
    begin_change(0, "repl:3", "123", RESCUE_REASON);
    assert_string_equal(advised(), "rescue s4 s5 --code repl:3");
    begin_change(0, "rs:4,4", "1273", RESCUE_REASON);
    assert_string_equal(advised(), "rescue s4=s7@tcp://h:7 s5 --code rs:4,4 --force");
    begin_change(0, "rs:5,2", "12378", RESCUE_REASON);
    assert_string_equal(advised(), "rescue s4=s7@tcp://h:7 s5=s8@tcp://h:8 --code rs:5,2 --pool default");

    rescued_open_without_map();
    stop("456");
    begin_change(0, "repl:3", "123", RESCUE_REASON);
    assert_string_equal(advised(), "rescue s4 s5 --code repl:3 --pool default");
}

static void a_code_for_more_hosts_than_the_map_has_left_is_not_kept(void **)
{
    rescued_open();
    stop("45");
    begin_change(0, "rs:4,2", "1237", RESCUE_REASON);
    rescued.view.shards.map->hosts[3].weight = rescued.view.shards.map->hosts[4].weight = 0;
    assert_null(strstr(advised(), "--code"));
}

static void a_smaller_code_removes_no_host_that_another_pool_needs(void **)
{
    rescued_open();
    empty("14");
    begin_change(0, "repl:3", "235", RESCUE_REASON);
    assert_string_equal(advised(), "rescue s1=s1 s4=s4 --code repl:3 --pool default");

    rescued_open();
    rescued.view.shards.map->pools[0].is_on_all = true;
    empty("1");
    begin_change(0, "repl:2", "23", RESCUE_REASON);
    assert_string_equal(advised(), "rescue s1=s1 --code repl:2 --pool default --force");
}

static void a_spare_host_of_the_map_is_a_successor_only_if_names_are_not_enough(void **)
{
    rescued_open();
    stop("5");
    begin_change(0, "rs:5,3", "12346", RESCUE_REASON);
    assert_string_equal(advised(), "rescue s5=s6@tcp://h:6");
    host_set_add(&rescued.view.shards.map->pools[0].on, 5);
    assert_string_equal(advised(), "rescue s5");
}

static void a_successor_is_not_a_host_that_a_pool_in_the_making_has_beside_the_lost_one(void **)
{
    rescued_open();
    struct map *map = rescued.view.shards.map;
    struct map_pool *media = &map->pools[map_pool_named(map, "media") - map->pools];
    media->state = POOL_CREATING;
    media->shards[0].members[0] = 4;
    media->shards[0].members[1] = 5;
    rescued.view.shards.count--;
    stop("5");
    begin_change(0, "rs:5,3", "12346", RESCUE_REASON);
    assert_string_equal(advised(), "rescue s5=NEW@ADDRESS");
}

static void a_successor_that_is_lost_too_is_replaced(void **)
{
    rescued_open();
    stop("45");
    begin_change(0, "rs:5,3", "12378", RESCUE_REASON);
    stop("8");
    assert_string_equal(advised(), "rescue s4=s7@tcp://h:7 s5=NEW@ADDRESS s8");
    assert_non_null(strstr(text, "start a new host"));
}

static void a_lost_host_is_named_if_the_map_wants_it_as_a_member(void **)
{
    rescued_open();
    select_pool("default");
    stop("456");
    assert_null(strstr(advised(), "s6"));
    map_pool_named(rescued.view.shards.map, "default")->shards[0].members[0] = 5;
    assert_non_null(strstr(advised(), " s6"));
}

static void a_wanted_host_that_is_down_is_started_before_a_rescue_names_it(void **)
{
    rescued_open();
    select_pool("default");
    empty("45");
    stop("6");
    map_pool_named(rescued.view.shards.map, "default")->shards[0].members[0] = 5;
    assert_non_null(strstr(printed(NULL), "next: bring back s6"));
}

static void a_replacement_names_a_lost_host_that_is_no_member_yet(void **)
{
    rescued_open();
    select_pool("default");
    map_pool_named(rescued.view.shards.map, "default")->shards[0].members[0] = 5;
    empty("4");
    stop("6");
    assert_non_null(strstr(printed(NULL), "next: bring back s6"));
    assert_string_equal(advised(), "apply replace s4 s4 replace s6 NEW@ADDRESS");
    rescued.hosts[5].is_up = true;
    empty("6");
    assert_string_equal(advised(), "apply replace s4 s4 replace s6 s6");
}

static void nobody_is_told_to_wait_for_a_transfer_to_a_lost_host(void **)
{
    rescued_open();
    select_pool("default");
    for (unsigned i = 0; i < 2; i++)
        map_pool_named(rescued.view.shards.map, "default")->shards[i].members[0] = 5;
    stop("1");
    assert_string_equal(advised(), "progress");
    stop("6");
    assert_non_null(strstr(printed(NULL), "next: bring back s6"));
}

static void a_host_is_not_removed_while_a_pool_in_the_making_needs_it(void **)
{
    rescued_open();
    struct map *map = rescued.view.shards.map;
    map->pools[0].is_on_all = true;
    stop("4");
    assert_string_equal(advised(), "host remove s4");
    struct map_pool *media = &map->pools[map_pool_named(map, "media") - map->pools];
    media->state = POOL_CREATING;
    media->is_on_all = true;
    media->pool.code = code_plain(6, 1);
    rescued.view.shards.count--;
    assert_string_equal(advised(), "apply replace s4 NEW@ADDRESS");
}

static void a_rescue_does_not_count_on_a_spare_host_that_is_down(void **)
{
    rescued_open();
    struct map *map = rescued.view.shards.map;
    const struct member spare = member_of('7');
    map->hosts[map->host_count++] = (struct map_host){.id = spare.id, .weight = 1, .incarnation = spare.incarnation};
    map->pools[0].is_on_all = true;
    stop("45");
    assert_string_equal(advised(), "rescue s4 s5");
    stop("7");
    assert_string_equal(advised(), "rescue s4=NEW@ADDRESS s5=NEW@ADDRESS");
}

static void an_empty_host_is_rebuilt_while_another_is_down_if_a_write_quorum_serves(void **)
{
    rescued_open();
    stop("6");
    empty("4");
    assert_non_null(strstr(printed(NULL), "next: bring back s6\n"));
    assert_non_null(strstr(text, "\n  the rebuild of s4 need not wait; run now: areg-reconfig apply replace s4 s4\n"));
    assert_non_null(strstr(printed(&(struct call){0}), "\"meanwhile\":{\"step\":\"replace_hosts\",\"hosts\":[\"s4\"]"));
    rescued.hosts[0].hello.level = 0;
    assert_null(strstr(printed(NULL), "need not wait"));

    rescued_open();
    stop("5");
    empty("4");
    assert_null(strstr(printed(NULL), "need not wait"));
}

static void a_dead_machine_is_replaced_as_a_whole(void **)
{
    rescued_open();
    struct map *map = rescued.view.shards.map;
    strcpy(map->hosts[4].address, "tcp://10.0.0.3:5");
    strcpy(map->hosts[5].address, "tcp://10.0.0.3:6");
    stop("5");
    assert_null(strstr(printed(NULL), "machine"));
    stop("6");
    assert_string_equal(printed(NULL), "next: bring back s5 s6\n  if that is impossible: get a new machine, and run: "
                                       "areg-reconfig replace 10.0.0.3 ADDRESS\n");
    strcpy(map->hosts[0].address, "tcp://10.0.0.3:1");
    assert_null(strstr(printed(NULL), "machine"));
}

static void a_host_that_serves_is_never_named(void **)
{
    rescued_open();
    begin_change(0, "rs:5,3", "12346", RESCUE_REASON);
    assert_string_equal(advised(), "rescue");
    begin_change(0, "rs:5,3", "12346", "rescue s5 from its disk");
    assert_string_equal(advised(), "progress");
}

static void a_rescue_that_waits_for_lost_registers_is_not_left_to_resume(void **)
{
    rescued_open();
    begin_change(0, "rs:5,3", "12345", RESCUE_REASON);
    report("1", "\"transfers\":{\"0/c2\":\"stuck\"}");
    assert_string_equal(advised(), "rescue");
    assert_non_null(strstr(text, "to list the lost registers"));
}

static void with_a_map_a_host_is_replaced_in_all_pools(void **)
{
    rescued_open();
    select_pool("default");
    empty("4");
    assert_string_equal(advised(), "apply replace s4 s4");
    empty("5");
    assert_string_equal(advised(), "rescue s4=s4 s5=s5 --pool default");
}

static void a_rebuild_that_the_map_has_already_is_not_advised_again(void **)
{
    rescued_open();
    struct map *map = rescued.view.shards.map;
    struct config *first = &shard_at(MEDIA)->current;
    struct host_probe refusal = {.shard = MEDIA, .config = first->id, .status = REPLY_UNKNOWN_CONFIG};
    first->index = 0;
    for (unsigned i = 0; i < first->member_count; i++)
        first->members[i].incarnation = 0;
    empty("6");
    rescued.hosts[5].has_refused = true;
    rescued.hosts[5].probes = &refusal;
    rescued.hosts[5].probe_count = 1;
    assert_string_equal(advised(), "apply replace s6 s6");
    map->hosts[5].incarnation = rescued.hosts[5].hello.incarnation;
    map_pool_named(map, "media")->shards[0].index_min = 1;
    map->is_paused = true;
    assert_string_equal(advised(), "resume");
    shard_at(MEDIA)->has_lost = true;
    assert_string_equal(advised(), "resume");
}

static void an_empty_host_is_rebuilt_although_the_map_has_never_seen_its_directory(void **)
{
    rescued_open();
    rescued.view.shards.map->hosts[5].incarnation = 0;
    empty("6");
    assert_string_equal(advised(), "apply replace s6 s6");
}

static void a_rebuilt_host_stays_although_a_smaller_code_has_taken_it_out_of_a_shard(void **)
{
    rescued_open();
    empty("4");
    stop("5");
    begin_change(0, "repl:3", "123", RESCUE_REASON);
    begin_change(1, "repl:3", "124", RESCUE_REASON);
    assert_non_null(strstr(advised(), "rescue s4=s4 s5 --code repl:3"));
}

static void nobody_is_told_to_collect_a_pool_that_is_on_hold(void **)
{
    rescued_open();
    report("1", "\"store\":{\"free_bytes\":0}");
    assert_non_null(strstr(printed(NULL), "areg collect --now --pool media\n"));
    report("2", "\"expiry\":{\"garbage\":{\"4096\":{\"is_held\":true}}}");
    assert_null(strstr(printed(NULL), "areg collect"));
}

static void a_command_in_json_has_the_settings_and_says_that_it_needs_an_admin(void **)
{
    struct hint_flags hint = {.values[HINT_CONFIG] = "my \"a\".conf"};
    rescued_open();
    empty("4");
    rescued.hosts[0].proof.role = ROLE_READ;
    assert_non_null(strstr(printed(&(struct call){.hint = &hint}),
                           "\"command\":\"areg-reconfig apply --config 'my \\\"a\\\".conf' replace s4 s4\","
                           "\"needs_admin\":true}"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_successors_of_an_interrupted_rescue_are_named_at_each_of_its_stages),
        cmocka_unit_test(without_a_map_the_shards_that_have_not_begun_get_the_same_successors),
        cmocka_unit_test(a_host_that_was_rebuilt_stays_named_until_the_map_has_it),
        cmocka_unit_test(a_forced_rescue_that_keeps_all_members_is_advised_until_it_has_raised_the_map),
        cmocka_unit_test(the_code_of_an_interrupted_rescue_is_kept_for_its_own_pool),
        cmocka_unit_test(a_code_for_more_hosts_than_the_map_has_left_is_not_kept),
        cmocka_unit_test(a_smaller_code_removes_no_host_that_another_pool_needs),
        cmocka_unit_test(a_spare_host_of_the_map_is_a_successor_only_if_names_are_not_enough),
        cmocka_unit_test(a_successor_is_not_a_host_that_a_pool_in_the_making_has_beside_the_lost_one),
        cmocka_unit_test(a_successor_that_is_lost_too_is_replaced),
        cmocka_unit_test(a_lost_host_is_named_if_the_map_wants_it_as_a_member),
        cmocka_unit_test(a_wanted_host_that_is_down_is_started_before_a_rescue_names_it),
        cmocka_unit_test(a_replacement_names_a_lost_host_that_is_no_member_yet),
        cmocka_unit_test(nobody_is_told_to_wait_for_a_transfer_to_a_lost_host),
        cmocka_unit_test(a_host_is_not_removed_while_a_pool_in_the_making_needs_it),
        cmocka_unit_test(a_rescue_does_not_count_on_a_spare_host_that_is_down),
        cmocka_unit_test(an_empty_host_is_rebuilt_while_another_is_down_if_a_write_quorum_serves),
        cmocka_unit_test(a_dead_machine_is_replaced_as_a_whole),
        cmocka_unit_test(a_host_that_serves_is_never_named),
        cmocka_unit_test(a_rescue_that_waits_for_lost_registers_is_not_left_to_resume),
        cmocka_unit_test(with_a_map_a_host_is_replaced_in_all_pools),
        cmocka_unit_test(a_rebuild_that_the_map_has_already_is_not_advised_again),
        cmocka_unit_test(an_empty_host_is_rebuilt_although_the_map_has_never_seen_its_directory),
        cmocka_unit_test(a_rebuilt_host_stays_although_a_smaller_code_has_taken_it_out_of_a_shard),
        cmocka_unit_test(nobody_is_told_to_collect_a_pool_that_is_on_hold),
        cmocka_unit_test(a_command_in_json_has_the_settings_and_says_that_it_needs_an_admin),
    };
    return cmocka_run_group_tests(tests, NULL, rescued_close);
}
