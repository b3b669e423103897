/* The step that status names: one for all shards, with a command that can work in all of them. */
#include "reconfig/cli/print/next_step_text.h"

#include "tests/unit/reconfig/health/reported.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define FENCED "\"fence\":{\"state\":\"went_back\"}"

static struct reported cluster;

static const char *printed_by(void (*print)(FILE *, const struct next_step *), const char *pool)
{
    static char text[2048];
    struct next_step next;
    next_step_take(&cluster.view, pool, &next);
    text[0] = 0;
    FILE *to = fmemopen(text, sizeof text, "w");
    assert_non_null(to);
    print(to, &next);
    assert_int_equal(fclose(to), 0);
    return text;
}

static void print_json(FILE *to, const struct next_step *next)
{
    struct json_writer json = json_writer_on(to);
    fputs("\"next\":", to);
    next_step_write_json(&json, NULL, NULL, next);
}

static const char *text(void)
{
    return printed_by(next_step_print, NULL);
}

static void lose_disk(unsigned shard, unsigned member_index)
{
    cluster.shards[shard].current.members[member_index].incarnation = 7;
}

static void a_healthy_cluster_needs_no_step(void **)
{
    reported_init(&cluster, "rs:5,3");
    assert_string_equal(text(), "");
    assert_string_equal(printed_by(print_json, NULL), "\"next\":null");
}

static void nobody_is_told_to_delete_a_value_while_a_member_is_away(void **)
{
    reported_init(&cluster, "repl:3");
    reported_set(&cluster, 0, "\"0\":{\"lost\":1}", "", "");
    assert_non_null(strstr(text(), "next: write the lost registers anew"));
    cluster.hosts[2].is_up = false;
    assert_string_equal(text(), "next: bring back s2\n  if that is impossible: start a new host, and run: "
                                "areg-reconfig apply replace s2 NEW@ADDRESS\n");
    cluster.hosts[2].denial = DENIAL_HOST_UNTRUSTED;
    assert_string_equal(text(), "next: bring back s2\n");
}

static void nobody_is_told_to_empty_a_fenced_host_that_the_others_cannot_rebuild(void **)
{
    reported_init(&cluster, "rs:5,3");
    reported_set(&cluster, 0, "", "", FENCED);
    assert_non_null(strstr(text(), "aside, start it, and run: areg-reconfig apply replace s0 s0\n"));
    reported_set(&cluster, 1, "\"1\":{\"lost\":1}", "", "");
    assert_non_null(strstr(text(), "the old copies on s0 may have the missing data"));
    reported_set(&cluster, 1, "", "", FENCED);
    assert_string_equal(text(),
                        "next: start 2 new hosts, and run: areg-reconfig rescue s0=NEW@ADDRESS s1=NEW@ADDRESS\n");
}

static void nobody_is_told_to_restart_a_host_that_runs_without_its_files(void **)
{
    reported_init(&cluster, "repl:3");
    reported_set(&cluster, 1, "", "", "\"has_lost_files\":true");
    assert_string_equal(text(), "next: start a new host, and run: areg-reconfig apply replace s1 NEW@ADDRESS\n");
    lose_disk(0, 0);
    assert_non_null(strstr(text(), "apply replace s0 s0 replace s1 NEW@ADDRESS\n"));
}

static void a_rescue_names_the_hosts_that_any_shard_has_lost(void **)
{
    reported_init(&cluster, "repl:3");
    lose_disk(0, 0);
    lose_disk(1, 1);
    assert_string_equal(text(), "next: run: areg-reconfig apply replace s0 s0 replace s1 s1\n");
    cluster.hosts[2].is_up = false;
    assert_string_equal(printed_by(print_json, "p"),
                        "\"next\":{\"step\":\"start_hosts\",\"hosts\":[\"s2\"],\"if_gone\":{\"step\":\"rescue\","
                        "\"hosts\":[\"s0\",\"s1\",\"s2\"],\"old_directories_first\":[\"s0\",\"s1\"],"
                        "\"empty_first\":[],\"command\":\"areg-reconfig rescue s0=s0 "
                        "s1=s1 s2=NEW@ADDRESS --pool p --force\"}}");
}

static void no_change_is_advised_while_one_is_pending_in_another_shard(void **)
{
    reported_init(&cluster, "repl:3");
    lose_disk(0, 0);
    cluster.shards[1].has_pending = true;
    cluster.shards[1].pending = cluster.shards[1].current;
    reported_set(&cluster, 1, "", "", "\"transfers\":{\"1/c0\":\"moving\"}");
    assert_non_null(strstr(text(), "next: wait while the hosts move registers"));
}

static void a_new_cluster_whose_hosts_have_not_met_yet_is_not_given_up(void **)
{
    reported_init(&cluster, "repl:2");
    for (unsigned i = 0; i < 2; i++)
        lose_disk(0, i);
    assert_non_null(strstr(text(), "next: wait for s0 s1 to start"));
    reported_set(&cluster, 1, "", "", "\"has_lost_data\":true");
    assert_non_null(strstr(text(), "some shards cannot be rescued"));
}

static void old_directories_come_before_any_step_that_gives_up_data(void **)
{
    reported_init(&cluster, "repl:3");
    lose_disk(0, 0);
    lose_disk(0, 1);
    assert_non_null(strstr(text(), "next: restart s0 s1 with the old data directories"));
    assert_non_null(strstr(text(), "\n  if that is impossible: run: areg-reconfig rescue s0=s0 s1=s1 --force\n"));
    lose_disk(0, 2);
    reported_set(&cluster, 1, "", "", "\"has_lost_data\":true");
    assert_non_null(strstr(text(), "next: restart s0 s1 s2 with the old data directories"));
    assert_non_null(strstr(text(), "\n  if that is impossible: some shards cannot be rescued"));
}

static void going_back_for_one_shard_never_costs_another_that_can_be_saved(void **)
{
    reported_init(&cluster, "rs:3,2");
    reported_set(&cluster, 0, "", "", "\"kept_shards\":[0]");
    lose_disk(0, 0);
    lose_disk(0, 1);
    assert_null(strstr(text(), "go back"));
    assert_non_null(strstr(text(), "areg-reconfig rescue"));
    lose_disk(1, 0);
    lose_disk(1, 1);
    assert_non_null(strstr(text(), "next: go back to the data that is kept on s0:"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_healthy_cluster_needs_no_step),
        cmocka_unit_test(nobody_is_told_to_delete_a_value_while_a_member_is_away),
        cmocka_unit_test(nobody_is_told_to_empty_a_fenced_host_that_the_others_cannot_rebuild),
        cmocka_unit_test(nobody_is_told_to_restart_a_host_that_runs_without_its_files),
        cmocka_unit_test(a_rescue_names_the_hosts_that_any_shard_has_lost),
        cmocka_unit_test(no_change_is_advised_while_one_is_pending_in_another_shard),
        cmocka_unit_test(a_new_cluster_whose_hosts_have_not_met_yet_is_not_given_up),
        cmocka_unit_test(old_directories_come_before_any_step_that_gives_up_data),
        cmocka_unit_test(going_back_for_one_shard_never_costs_another_that_can_be_saved),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
