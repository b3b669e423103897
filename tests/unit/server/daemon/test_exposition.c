/* The text format of Prometheus, and the names of the table's series. */
#include "net/daemon/exposition.h"

#include "server/daemon/series.h"
#include "tests/unit/server/daemon/scratch.h"

enum { PAGE_BYTES = 4096 };

static void a_label_stays_text_whatever_it_holds(void **)
{
    char page[PAGE_BYTES] = "";
    FILE *to = fmemopen(page, sizeof page, "w");
    exposition_family(to, "m", FAMILY_GAUGE, "a \"b\"\\\nc");
    exposition_sample(to, "m", LABELS({"a", "\"} 1\nx{y=\"\\"}, {"b", "\xC3\xA4"}, {"c", "x\xFF"}), 1e14 + 1);
    exposition_sample(to, "m", NULL, -1);
    fclose(to);
    assert_string_equal(page, "# HELP m a \"b\"\\\\\\nc\n# TYPE m gauge\n"
                              "m{a=\"\\\"} 1\\nx{y=\\\"\\\\\",b=\"\xC3\xA4\",c=\"x\xEF\xBF\xBD\"} 100000000000001\n"
                              "m -1\n");
}

static void a_bucket_includes_its_bound_and_all_below(void **)
{
    char page[PAGE_BYTES] = "";
    struct latency latency = {0};
    latency_add(&latency, 1, 7, 7 + 5000);
    latency_add(&latency, 2, 7, 7 + 5001);
    latency_add(&latency, 4, 0, UINT64_C(11000000000));
    FILE *to = fmemopen(page, sizeof page, "w");
    exposition_latency(to, "m", (struct label){0}, &latency);
    fclose(to);
    assert_contains(page, "m_bucket{le=\"5e-06\"} 1\nm_bucket{le=\"1e-05\"} 3\n");
    assert_contains(page, "m_bucket{le=\"10\"} 3\nm_bucket{le=\"+Inf\"} 7\nm_sum 44.000015002\nm_count 7\n");
}

static void no_two_rows_have_the_same_series(void **)
{
    char name[EXPOSITION_NAME_BYTES];
    char other[EXPOSITION_NAME_BYTES];
    for (const struct metric *metric = METRICS; metric < METRICS + METRIC_COUNT; metric++)
        for (const struct metric *earlier = METRICS; earlier < metric; earlier++)
            if (series_name(metric, name)[0] && !metric->label)
                assert_string_not_equal(name, series_name(earlier, other));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_label_stays_text_whatever_it_holds),
        cmocka_unit_test(a_bucket_includes_its_bound_and_all_below),
        cmocka_unit_test(no_two_rows_have_the_same_series),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
