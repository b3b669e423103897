/* What status says of stored data. */
#include "reconfig/cli/print/census_text.h"

#include "core/text/json_writer.h"
#include "tests/unit/reconfig/health/reported.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define KEY(key, state) "{\"shard\":0,\"key\":\"" key "\",\"state\":\"" state "\"}"

static struct reported cluster;

enum form { FORM_TEXT, FORM_VERBOSE, FORM_SCRUBS, FORM_JSON };

static const char *printed(enum form form)
{
    static char text[4096];
    struct census census;
    memset(text, 0, sizeof text);
    FILE *to = fmemopen(text, sizeof text, "w");
    census_take(&cluster.view, &census);
    if (form == FORM_JSON) {
        struct json_writer json = json_writer_on(to);
        json_begin_object(&json, NULL);
        census_print_json(&json, &cluster.view, &census);
    } else if (form == FORM_SCRUBS) {
        census_print_scrubs(to, &cluster.view);
    } else {
        census_print(to, &cluster.view, &census, form == FORM_VERBOSE);
    }
    fclose(to);
    return form == FORM_JSON ? text + strlen("{") : text;
}

static void a_count_is_exact_until_two_hosts_may_count_the_same_registers(void **)
{
    reported_init(&cluster, "rs:5,3");
    assert_string_equal(printed(FORM_TEXT), "data: no fragment is known to be damaged or missing\n");
    reported_set(&cluster, 0, "\"0\":{\"missing\":50,\"missing_s\":1}", "", "");
    assert_string_equal(printed(FORM_TEXT),
                        "data: no fragment is known to be damaged; missing some for under a minute: s0\n");
    reported_set(&cluster, 0, "\"0\":{\"damaged\":3,\"bad_records\":1}", "", "");
    assert_string_equal(printed(FORM_TEXT), "data: 4 registers lack fragments\n");
    reported_set(&cluster, 1, "\"1\":{\"damaged\":2}", "", "");
    assert_string_equal(printed(FORM_TEXT), "data: 6 registers lack fragments\n");
    reported_set(&cluster, 2, "\"0\":{\"damaged\":5}", "", "");
    assert_string_equal(printed(FORM_TEXT), "data: at least 7 registers lack fragments\n");
    reported_set(&cluster, 3, "\"*\":{\"damaged\":9}", "", "");
    assert_string_equal(printed(FORM_TEXT), "data: at least 9 registers lack fragments\n");
}

static void only_selected_shards_count_and_a_host_that_catches_up_may_lack_more(void **)
{
    reported_init(&cluster, "repl:3");
    reported_set(&cluster, 0, "\"0\":{\"lost\":3},\"1\":{\"is_catching_up\":true,\"missing\":1},\"7\":{\"lost\":1}",
                 KEY("a", "lost"), "");
    cluster.shards[0].is_selected = false;
    assert_string_equal(printed(FORM_TEXT), "data: at least 1 register lacks fragments; still catching up: s0\n");
}

static void lost_values_are_named_once_and_escaped(void **state)
{
    (void)state;
    reported_init(&cluster, "repl:3");
    reported_set(&cluster, 0, "\"0\":{\"lost\":2,\"damaged\":1}",
                 KEY("c", "damaged") "," KEY("a\\n}", "lost") "," KEY("b", "lost"), "");
    reported_set(&cluster, 1, "\"0\":{\"lost\":2}",
                 KEY("b", "lost") ",{\"shard\":0,\"key_base64\":\"/w==\",\"state\":\"lost\"}", "");
    assert_string_equal(printed(FORM_TEXT), "data: 3 values are lost; 1 register lacks fragments\n"
                                            "  lost: \"a\\x0a}\"\n  lost: \"b\"\n  lost: \"/w==\" (base64)\n");
    assert_non_null(strstr(printed(FORM_VERBOSE), "(base64)\n  damaged: \"c\"\n"));
    assert_non_null(strstr(printed(FORM_JSON), "\"lost\":3,\"lost_is_exact\":true,\"registers\":[{\"shard\":0,"
                                               "\"pool\":\"\",\"key\":\"a\\n}\",\"state\":\"lost\"}"));
    reported_set(&cluster, 2, "\"0\":{\"lost\":8}", "", "");
    assert_non_null(strstr(printed(FORM_TEXT), "data: at least 8 values are lost"));
    assert_non_null(strstr(printed(FORM_TEXT), "and 5 more lost"));
}

static void damage_that_a_repair_has_left_although_all_members_are_up_gets_advice(void **)
{
    reported_init(&cluster, "repl:3");
    reported_set(&cluster, 0, "\"0\":{\"damaged\":1}", KEY("a", "damaged"), "");
    assert_non_null(strstr(printed(FORM_TEXT), "\n  damaged: \"a\"\n  an interrupted write cannot be repaired"));
    cluster.hosts[2].is_up = false;
    assert_null(strstr(printed(FORM_TEXT), "interrupted"));
}

static void members_that_are_away_are_named_as_not_checked(void **)
{
    reported_init(&cluster, "repl:3");
    reported_set(&cluster, 0, "\"0\":{\"lost\":1}", "", "");
    cluster.hosts[2].is_up = false;
    assert_string_equal(printed(FORM_TEXT), "data: 1 value is lost\n"
                                            "  hosts name the lost registers only to admins, and in their logs\n"
                                            "  not checked: s2 (not serving)\n");
}

static void hosts_that_are_too_old_are_named_as_not_checked(void **)
{
    reported_init(&cluster, "repl:2");
    cluster.hosts[0].is_too_old = true;
    assert_non_null(strstr(printed(FORM_TEXT), "missing\n  not checked: s0 (not serving)"));
    cluster.hosts[1].is_too_old = true;
    assert_non_null(strstr(printed(FORM_TEXT), "data: not checked\n"));
    assert_string_equal(printed(FORM_SCRUBS), "");
}

static void the_oldest_scrub_is_shown_once_every_host_has_finished_one(void **)
{
    reported_init(&cluster, "repl:2");
    assert_string_equal(printed(FORM_SCRUBS), "scrub: none has finished yet\n");
    reported_set(&cluster, 0, "", "", "\"scrub\":{\"age_s\":5,\"every_s\":0}");
    reported_set(&cluster, 1, "", "", "\"scrub\":{\"age_s\":null,\"is_running\":true}");
    assert_string_equal(printed(FORM_SCRUBS),
                        "scrub: none has finished yet on s1; running on s1; only on request on s0\n");
    assert_non_null(strstr(printed(FORM_JSON), "\"never_scrubbed\":[\"s1\"],\"scrub_age_s\":null}"));
    reported_set(&cluster, 0, "", "", "\"scrub\":{\"age_s\":5}");
    reported_set(&cluster, 1, "", "", "\"scrub\":{\"age_s\":300000}");
    assert_string_equal(printed(FORM_SCRUBS), "scrub: the oldest ended 3 d ago, on s1\n");
    assert_non_null(strstr(printed(FORM_JSON), "\"scrub_age_s\":300000}"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_count_is_exact_until_two_hosts_may_count_the_same_registers),
        cmocka_unit_test(only_selected_shards_count_and_a_host_that_catches_up_may_lack_more),
        cmocka_unit_test(lost_values_are_named_once_and_escaped),
        cmocka_unit_test(damage_that_a_repair_has_left_although_all_members_are_up_gets_advice),
        cmocka_unit_test(members_that_are_away_are_named_as_not_checked),
        cmocka_unit_test(hosts_that_are_too_old_are_named_as_not_checked),
        cmocka_unit_test(the_oldest_scrub_is_shown_once_every_host_has_finished_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
