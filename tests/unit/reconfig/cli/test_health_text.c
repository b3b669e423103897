/* The warnings of status about single hosts. */
#include "reconfig/cli/print/health_text.h"

#include "tests/unit/reconfig/health/reported.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct reported cluster;

static const char *warnings(void)
{
    static const struct cluster description;
    static char text[2048];
    FILE *to = fmemopen(text, sizeof text, "w");
    findings_print_warnings(to, &description, &cluster.view);
    fclose(to);
    return text;
}

static void warnings_name_cause_and_remedy(void **state)
{
    (void)state;
    reported_init(&cluster, "rs:5,3");
    reported_set(&cluster, 0, "", "", "\"fence\":{\"state\":\"went_back\",\"why\":\"old\\u001b\"}");
    reported_set(&cluster, 1, "\"0\":{\"missing\":2,\"missing_s\":200},\"1\":{\"missing\":3,\"missing_s\":70}", "",
                 "\"store\":{\"free_bytes\":0}");
    reported_set(&cluster, 2, "\"0\":{\"bad_records\":1}", "", "\"replica\":{\"damaged\":5}");
    const char *text = warnings();
    assert_non_null(strstr(text, "warning: s0 is fenced: old\\x1b\n"));
    assert_non_null(strstr(text, "s1 lacks fragments: 5 missing for 3 min; it rebuilds them when it has room\n"));
    assert_non_null(strstr(text, "s2 has corrupt records"));
    assert_null(strstr(text, "has met"));
}

/* Whether status advises to empty s0, which has another cluster file than s1 and s2. */
static bool advises_to_empty(unsigned register_count)
{
    static char own[] = "{\"genesis\":\"00000000000000000000000000000000\"}";
    static char other[512];
    snprintf(other, sizeof other, "{\"genesis\":\"%032d\",\"store\":{\"register_count\":%u}}", 1, register_count);
    reported_init(&cluster, "repl:3");
    cluster.view.shards.count = 1;
    cluster.shards[0].current.members[0].incarnation = 7;
    cluster.hosts[0].hello.incarnation = 100;
    host_set_status(&cluster.hosts[0], other);
    host_set_status(&cluster.hosts[1], own);
    host_set_status(&cluster.hosts[2], own);
    return strstr(warnings(), "move its data directory aside") != NULL;
}

static void nobody_is_told_to_empty_a_host_that_holds_registers_of_another_cluster(void **)
{
    assert_true(advises_to_empty(0));
    assert_false(advises_to_empty(1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(warnings_name_cause_and_remedy),
        cmocka_unit_test(nobody_is_told_to_empty_a_host_that_holds_registers_of_another_cluster),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
