/* The next step of an admin, for each state of a shard. */
#include "reconfig/plan/remedy.h"

#include "core/cluster/map.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

/*
 * Members are written as two letters: the id, and the standing. That is + serves, ~ starting, - down, x gone, 0 empty,
 * f fenced, d damaged; or, for one that serves, c corrupt records, and F full.
 */
struct row {
    const char *code;
    const char *current;
    const char *pending;
    const char *more; /* any of: lost, restored, moving, stuck, successor (is stuck) */
    const char *remedy;
};

static struct config_facts facts_of(const char *code, const char *members, struct config *config)
{
    static const char standings[] = "+~-x0fd";
    struct config_facts facts = {.config = members[0] ? config : NULL};
    *config = (struct config){.member_count = (uint8_t)((strlen(members) + 1) / 3)};
    assert_int_equal(code_parse(code, &config->code), AREG_OK);
    for (unsigned i = 0; i < config->member_count; i++, members += 3) {
        const char *standing = strchr(standings, members[1]);
        config->members[i].id.text[0] = members[0];
        facts.standings[i] = standing ? (enum standing)(standing - standings) : STANDING_SERVES;
        if (!standing)
            voters_add(members[1] == 'c' ? &facts.corrupt : &facts.full, i);
    }
    return facts;
}

static void describe(const struct remedy *remedy, FILE *to)
{
    static const char *const steps[] = {"none",       "wait",   "lost",   "replace", "resume", "room",
                                        "start over", "rescue", "accept", "wait",    "start"};
    static const char *const successors[] = {"", "=itself", "=emptied", "=other"};
    const bool has_successors = remedy->needs_rescue || remedy->step == REMEDY_REPLACE_HOSTS;
    fputs(steps[remedy->step], to);
    fputs(remedy->needs_rescue && remedy->step != REMEDY_RESCUE ? " by rescue" : "", to);
    for (const struct remedy_host *host = remedy->hosts; host < remedy->hosts + remedy->host_count; host++)
        fprintf(to, " %s%s", host->id.text, has_successors ? successors[host->successor] : "");
    fputs(remedy->needs_force ? " --force" : "", to);
    fputs(remedy->loses_values ? ", all lost" : "", to);
}

static void check(struct row row)
{
    struct config current;
    struct config pending;
    char text[256] = "";
    struct shard_facts facts = {
        .current = facts_of(row.code, row.current, &current),
        .pending = facts_of(row.code, row.pending, &pending),
        .transfer = strstr(row.more, "moving") ? TRANSFER_FACT_MOVING : TRANSFER_FACT_IDLE,
        .is_successor_stuck = strstr(row.more, "successor") != NULL,
        .has_lost = strstr(row.more, "lost") != NULL,
        .is_restored = strstr(row.more, "restored") != NULL,
    };
    if (strstr(row.more, "stuck"))
        facts.transfer = TRANSFER_FACT_STUCK;
    const struct remedy remedy = remedy_of(&facts);
    FILE *to = fmemopen(text, sizeof text, "w");
    assert_non_null(to);
    describe(&remedy, to);
    assert_int_equal(fclose(to), 0);
    assert_string_equal(text, row.remedy);
}

#define CHECK_ROW(...) check((struct row){__VA_ARGS__})

static void a_host_that_is_down_is_started_before_anything_is_given_up(void **)
{
    CHECK_ROW("rs:5,3", "a+ b+ c+ d+ e+", "", "", "none");
    CHECK_ROW("rs:5,3", "a+ b+ c+ d+ e-", "", "lost", "start e");
    CHECK_ROW("rs:5,3", "a~ b~ cf d0 e-", "", "restored", "start e");
    CHECK_ROW("repl:3", "a+ b+ c-", "a+ d- c-", "stuck", "start c d");
    CHECK_ROW("repl:3", "a+ b~ cx", "", "", "wait b");
}

static void with_a_quorum_a_change_replaces_hosts(void **)
{
    CHECK_ROW("repl:5", "a+ b+ c+ d0 ex", "", "", "replace d=itself e=other");
    CHECK_ROW("repl:5", "a+ b+ c+ df ed", "", "", "replace d=emptied e=emptied");
    CHECK_ROW("rs:5,3", "ac b+ c+ d+ ex", "", "lost", "replace a=itself e=other");
    CHECK_ROW("rs:5,3", "ac b+ c+ d+ ef", "", "", "replace a=itself e=other");
}

static void a_pending_change_is_completed_first(void **)
{
    CHECK_ROW("repl:3", "a+ b+ c0", "a+ d+ c0", "", "resume");
    CHECK_ROW("repl:3", "a+ b+ c-", "a+ b+ d+", "moving lost", "wait");
    CHECK_ROW("repl:3", "a+ b+ c-", "a+ b+ d+", "stuck", "start c");
    CHECK_ROW("repl:3", "a+ b+ cx", "a+ b+ d+", "stuck", "lost");
    CHECK_ROW("repl:3", "a+ b+ cx", "a+ bF dF", "stuck", "room b d");
}

static void without_a_quorum_a_rescue_uses_force_only_if_it_must(void **)
{
    CHECK_ROW("rs:5,3", "a~ b~ c+ d0 ex", "", "lost", "rescue d=itself e=other");
    CHECK_ROW("grid:2x2", "a+ b0 c+ d0", "", "", "rescue b=itself d=itself --force");
    CHECK_ROW("repl:3", "a+ b0 c0", "", "", "rescue b=itself c=itself --force");
    CHECK_ROW("rs:7,5", "a+ b+ c+ d+ e0 f0 g0", "", "", "rescue e=itself f=itself g=itself --force, all lost");
    CHECK_ROW("repl:3", "a+ b+ c+", "a+ dx ex", "", "rescue d=other e=other --force");
    CHECK_ROW("repl:3", "a+ b+ c+", "a+ dx ex", "successor", "lost by rescue d=other e=other --force");
    CHECK_ROW("repl:3", "a+ b0 c0", "a+ d+ e+", "successor", "rescue b c --force");
    CHECK_ROW("rs:5,3", "a+ b+ c+ d0 ex", "a+ b+ c+ d+ f+", "moving", "rescue d=itself e");
    CHECK_ROW("rs:5,3", "a+ b+ c+ d0 ex", "a+ b+ c+ d+ f+", "stuck", "lost by rescue d=itself e");
}

static void old_copies_are_accepted_only_if_data_would_be_lost_otherwise(void **)
{
    CHECK_ROW("rs:5,3", "a+ b+ c+ df ef", "", "", "rescue d=other e=other");
    CHECK_ROW("rs:5,3", "a+ b+ c+ df ef", "a+ b+ c+ g+ h+", "stuck", "accept d e");
    CHECK_ROW("rs:5,3", "a+ b+ cd df ef", "", "", "accept d e");
    CHECK_ROW("rs:5,3", "a+ b+ c+ d+ ef", "", "lost", "accept e");
}

static void a_restored_shard_is_renewed_before_its_lost_values_are_given_up(void **)
{
    CHECK_ROW("rs:5,3", "a+ b+ c+ d+ e+", "", "restored lost", "rescue --force");
    CHECK_ROW("rs:5,3", "a+ b+ c+ d+ e0", "", "restored", "rescue e=itself --force");
    CHECK_ROW("repl:3", "a+ b+ c+", "a+ b+ c+", "restored stuck", "lost by rescue --force");
    CHECK_ROW("rs:5,3", "a+ b+ c+ d+ e+", "", "lost", "lost");
}

static void without_survivors_only_a_backup_is_left(void **)
{
    CHECK_ROW("repl:3", "ax b0 cd", "", "", "start over");
    CHECK_ROW("repl:3", "ax b0 cf", "", "", "accept c");
}

static struct remedy remedy_for(const char *code, const char *members, const char *pending_members, uint32_t shard,
                                bool is_restored)
{
    struct config current;
    struct config pending;
    const struct shard_facts facts = {.current = facts_of(code, members, &current),
                                      .pending = facts_of(code, pending_members, &pending),
                                      .is_restored = is_restored};
    current.shard = shard;
    return remedy_of(&facts);
}

static void a_step_says_what_it_may_cost(void **)
{
    assert_true(remedy_for("repl:3", "a+ b+ c+", "a+ dx ex", 0, false).may_hide_lost);
    assert_false(remedy_for("repl:3", "a+ bx cx", "a+ d+ e+", 0, false).may_hide_lost);
    assert_true(remedy_for("repl:3", "a+ b+ c-", "", 0, true).meets_restored);
    assert_false(remedy_for("repl:3", "a+ b+ c-", "", 0, false).meets_restored);
    const struct remedy of_map = remedy_for("repl:3", "ax bx cx", "", MAP_SHARD, false);
    assert_true(of_map.step == REMEDY_RESCUE && of_map.needs_force && !of_map.loses_values);
    CHECK_ROW("repl:3", "ax bx cx", "d+ e+ f+", "", "rescue a b c --force");
    CHECK_ROW("rs:5,3", "a+ b+ cx dx ex", "", "", "rescue c=other d=other e=other --force, all lost");
    CHECK_ROW("rs:5,3", "a+ b+ cx dx ex", "a+ b+ f+ g+ h+", "", "rescue c d e --force");
    CHECK_ROW("rs:5,3", "a+ b+ c+ dd ex", "", "", "rescue d=emptied e=other");
}

static void room_is_the_cause_only_if_the_members_with_room_are_no_quorum(void **)
{
    CHECK_ROW("repl:3", "a+ b+ c+", "a+ b+ dF", "stuck", "lost");
    CHECK_ROW("repl:3", "a+ b+ c+", "a+ bF dF", "stuck lost", "lost");
    CHECK_ROW("repl:3", "a+ b+ c+", "a+ bF dF", "moving", "wait");
    CHECK_ROW("repl:3", "a+ b+ c+", "aF dx ex", "stuck", "lost by rescue d=other e=other --force");
}

static void a_host_that_a_change_leaves_behind_is_started_only_if_it_is_needed(void **)
{
    CHECK_ROW("repl:3", "a+ b+ c-", "a+ b+ d+", "", "resume");
    CHECK_ROW("repl:3", "a+ b+ c-", "a+ b+ d+", "restored", "start c");
    CHECK_ROW("repl:3", "a+ b+ c+", "a+ b+ d-", "moving", "start d");
    CHECK_ROW("repl:3", "a+ b- c-", "a+ d+ e+", "moving", "start b c");
}

static void the_step_of_several_shards_has_all_their_hosts_and_warnings(void **)
{
    struct remedy all = {.host_count = 2, .hosts = {{{"a"}, SUCCESSOR_ITSELF}, {{"b"}, SUCCESSOR_OTHER}}};
    remedy_add(&all, &(struct remedy){.needs_force = true,
                                      .may_hide_lost = true,
                                      .loses_values = true,
                                      .meets_restored = true,
                                      .host_count = 3,
                                      .hosts = {{{"c"}}, {{"b"}, SUCCESSOR_EMPTIED}, {{"a"}, SUCCESSOR_OTHER}}});
    remedy_add(&all, &(struct remedy){0});
    assert_true(all.needs_force && all.may_hide_lost && all.loses_values && all.meets_restored);
    assert_int_equal(all.host_count, 3);
    assert_true(all.hosts[0].successor == SUCCESSOR_OTHER && all.hosts[1].successor == SUCCESSOR_OTHER);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_host_that_is_down_is_started_before_anything_is_given_up),
        cmocka_unit_test(with_a_quorum_a_change_replaces_hosts),
        cmocka_unit_test(a_pending_change_is_completed_first),
        cmocka_unit_test(without_a_quorum_a_rescue_uses_force_only_if_it_must),
        cmocka_unit_test(old_copies_are_accepted_only_if_data_would_be_lost_otherwise),
        cmocka_unit_test(a_restored_shard_is_renewed_before_its_lost_values_are_given_up),
        cmocka_unit_test(without_survivors_only_a_backup_is_left),
        cmocka_unit_test(a_step_says_what_it_may_cost),
        cmocka_unit_test(room_is_the_cause_only_if_the_members_with_room_are_no_quorum),
        cmocka_unit_test(a_host_that_a_change_leaves_behind_is_started_only_if_it_is_needed),
        cmocka_unit_test(the_step_of_several_shards_has_all_their_hosts_and_warnings),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
