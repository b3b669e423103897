/* The reachability check before a change, and the hosts that its message names. */
#include "reconfig/run/change/reach.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { HOST_MAX = 8 };

static struct shard shard;
static struct host_asked hosts[HOST_MAX];
static char texts[HOST_MAX][1024];
static char why[512];

/* Members by their digits, "123". */
static void set_config(struct config *config, const char *code, const char *members)
{
    *config = (struct config){.member_count = (unsigned)strlen(members)};
    assert_int_equal(code_parse(code, &config->code), AREG_OK);
    for (unsigned i = 0; members[i]; i++) {
        snprintf(config->members[i].id.text, sizeof config->members[i].id.text, "s%c", members[i]);
        snprintf(config->members[i].address, sizeof config->members[i].address, "tcp://h%c:1", members[i]);
    }
}

/* Let the host report that it heard from `others`, `age_ms` ago; NULL: its release lacks this figure. */
static void set_heard(unsigned host_index, const char *others, unsigned age_ms)
{
    char *text = texts[host_index];
    int used_bytes = snprintf(text, sizeof texts[0], "{\"v\":1%s", others ? ",\"heard_ms\":{" : "");
    for (unsigned i = 0; others && others[i]; i++)
        used_bytes += snprintf(text + used_bytes, sizeof texts[0] - (size_t)used_bytes, "%s\"s%c@tcp://h%c:1\":%u",
                               i ? "," : "", others[i], others[i], age_ms);
    snprintf(text + used_bytes, sizeof texts[0] - (size_t)used_bytes, "%s}", others ? "}" : "");
    host_set_status(&hosts[host_index], text);
}

/* A change from one set of members to another; each has just heard from all. */
static void open_change(const char *code, const char *before, const char *code_after, const char *after)
{
    set_config(&shard.current, code, before);
    set_config(&shard.pending, code_after, after);
    memset(hosts, 0, sizeof hosts);
    for (unsigned i = 0; i < HOST_MAX; i++) {
        snprintf(hosts[i].id.text, sizeof hosts[i].id.text, "s%u", i);
        set_heard(i, "01234567", 5);
    }
}

static bool is_proven(void)
{
    return reach_is_proven(&shard, voters_all(MEMBER_COUNT_MAX), hosts, HOST_MAX, 100, why, sizeof why);
}

static void hosts_that_reach_a_quorum_of_both_are_enough(void **)
{
    open_change("repl:3", "123", "repl:3", "124");
    assert_true(is_proven());
    assert_string_equal(why, "");
    set_heard(1, "2", 100);
    set_heard(2, "14", 100);
    set_heard(4, "12", 100);
    assert_true(is_proven());
}

static void a_new_host_that_does_not_reach_the_old_ones_is_named_with_them(void **)
{
    open_change("repl:3", "123", "repl:3", "456");
    set_heard(5, "1467", 0);
    assert_false(is_proven());
    assert_string_equal(why, "s5 cannot reach s2 at tcp://h2:1, s3 at tcp://h3:1");
}

static void a_new_host_that_others_do_not_reach_is_named_by_them(void **)
{
    open_change("repl:3", "123", "repl:4", "1235");
    set_heard(1, "23", 0);
    set_heard(2, "13", 0);
    assert_false(is_proven());
    assert_string_equal(why, "s1 cannot reach s5 at tcp://h5:1; s2 cannot reach s5 at tcp://h5:1");
    /* An erasure code needs a quorum with one more host. */
    open_change("rs:5,3", "12345", "rs:5,3", "12346");
    set_heard(6, "1245", 0);
    assert_true(is_proven());
    set_heard(6, "12", 0);
    assert_false(is_proven());
    assert_string_equal(why, "s6 cannot reach s3 at tcp://h3:1, s4 at tcp://h4:1, s5 at tcp://h5:1");
}

static void what_was_heard_too_long_ago_or_under_another_name_does_not_count(void **)
{
    open_change("repl:1", "1", "repl:1", "2");
    set_heard(2, "1", 101);
    assert_false(is_proven());
    assert_string_equal(why, "s2 cannot reach s1 at tcp://h1:1");
    snprintf(texts[2], sizeof texts[2], "{\"v\":1,\"heard_ms\":{\"s2@tcp://h1:1\":0}}");
    host_set_status(&hosts[2], texts[2]);
    assert_false(is_proven());
}

static void hosts_of_earlier_releases_are_believed(void **)
{
    open_change("repl:3", "123", "repl:3", "456");
    set_heard(5, NULL, 0);
    assert_true(is_proven());
    set_heard(4, "", 0);
    assert_false(is_proven());
    set_heard(4, NULL, 0);
    set_heard(6, NULL, 0);
    assert_true(is_proven());
}

static void one_that_does_not_answer_proves_nothing(void **)
{
    open_change("repl:3", "123", "repl:3", "124");
    host_set_status(&hosts[4], NULL);
    assert_false(is_proven());
    set_heard(1, "23", 0);
    set_heard(2, "13", 0);
    assert_false(is_proven());
    assert_string_equal(why, "s1 cannot reach s4 at tcp://h4:1; s2 cannot reach s4 at tcp://h4:1");
}

static void a_list_without_room_is_cut(void **)
{
    open_change("repl:3", "123", "repl:3", "456");
    for (unsigned i = 4; i <= 6; i++)
        set_heard(i, "", 0);
    for (size_t room_bytes = 1; room_bytes < sizeof why; room_bytes++) {
        memset(why, '#', sizeof why);
        assert_false(reach_is_proven(&shard, voters_all(3), hosts, HOST_MAX, 0, why, room_bytes));
        assert_true(strlen(why) < room_bytes);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(hosts_that_reach_a_quorum_of_both_are_enough),
        cmocka_unit_test(a_new_host_that_does_not_reach_the_old_ones_is_named_with_them),
        cmocka_unit_test(a_new_host_that_others_do_not_reach_is_named_by_them),
        cmocka_unit_test(what_was_heard_too_long_ago_or_under_another_name_does_not_count),
        cmocka_unit_test(hosts_of_earlier_releases_are_believed),
        cmocka_unit_test(one_that_does_not_answer_proves_nothing),
        cmocka_unit_test(a_list_without_room_is_cut),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
