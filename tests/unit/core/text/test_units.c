/* Sizes and durations: what people may write, and what must be refused. */
#include "core/text/units.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static void sizes_carry_binary_and_decimal_units(void **)
{
    uint64_t bytes;
    assert_int_equal(units_parse_bytes("4096", &bytes), AREG_OK);
    assert_int_equal(bytes, 4096);
    assert_int_equal(units_parse_bytes("64KiB", &bytes), AREG_OK);
    assert_int_equal(bytes, 65536);
    assert_int_equal(units_parse_bytes("10 GiB", &bytes), AREG_OK);
    assert_int_equal(bytes, 10737418240);
    assert_int_equal(units_parse_bytes("3 MB", &bytes), AREG_OK);
    assert_int_equal(bytes, 3000000);
    assert_int_equal(units_parse_bytes("18446744073709551615", &bytes), AREG_OK);
    assert_int_equal(bytes, UINT64_MAX);
}

static void durations_need_a_unit_unless_they_are_zero(void **)
{
    uint64_t duration_ns;
    assert_int_equal(units_parse_duration("0", &duration_ns), AREG_OK);
    assert_int_equal(duration_ns, 0);
    assert_int_equal(units_parse_duration("500 ms", &duration_ns), AREG_OK);
    assert_int_equal(duration_ns, 500000000);
    assert_int_equal(units_parse_duration("7d", &duration_ns), AREG_OK);
    assert_int_equal(duration_ns, 7 * 86400 * UINT64_C(1000000000));
    assert_int_equal(units_parse_duration("30", &duration_ns), AREG_EINVAL);
}

static void whatever_is_no_number_with_a_known_unit_is_refused(void **)
{
    static const char *const bad[] = {"",
                                      "KiB",
                                      "-1",
                                      "+1",
                                      "1.5",
                                      "1.KiB",
                                      ".5s",
                                      "1,500 KiB",
                                      "1,500 ms",
                                      "1,000",
                                      "1 000 B",
                                      "1s 1h",
                                      "1h 30",
                                      "1M",
                                      "0 0",
                                      "4 KB/s",
                                      "1 Gbit",
                                      "1.2.3s",
                                      "1.5 B",
                                      "1.5ns",
                                      "0.0001 KiB",
                                      "0.0001us",
                                      "18446744.073709551616 TB",

                                      "64KiB more",

                                      "0x10",
                                      "64K",
                                      "18446744073709551616",
                                      "99999999999TiB"};
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        uint64_t number;
        assert_int_equal(units_parse_bytes(bad[i], &number), AREG_EINVAL);
        assert_int_equal(units_parse_duration(bad[i], &number), AREG_EINVAL);
    }
}

static void printing_keeps_three_digits_that_matter(void **)
{
    char text[UNITS_TEXT_BYTES];
    assert_string_equal(units_print_bytes(0, text), "0 B");
    assert_string_equal(units_print_bytes(1023, text), "1023 B");
    assert_string_equal(units_print_bytes(65536, text), "64 KiB");
    assert_string_equal(units_print_bytes(1536, text), "1.50 KiB");
    assert_string_equal(units_print_bytes(16 << 20, text), "16 MiB");
    assert_string_equal(units_print_duration(0, text), "0 ns");
    assert_string_equal(units_print_duration(850000, text), "850 us");
    assert_string_equal(units_print_duration(1254321, text), "1.25 ms");
    assert_string_equal(units_print_duration(12543210, text), "12.5 ms");
    assert_string_equal(units_print_duration(UINT64_C(30000000000), text), "30 s");
}

static void a_number_with_a_unit_may_have_decimals(void **)
{
    uint64_t number;
    assert_int_equal(units_parse_bytes("1.5 TiB", &number), AREG_OK);
    assert_int_equal(number, UINT64_C(3) << 39);
    assert_int_equal(units_parse_bytes("0.999999999999999999999999KiB", &number), AREG_OK);
    assert_int_equal(number, 1023);
    assert_int_equal(units_parse_bytes("18446744.073709551615 TB", &number), AREG_OK);
    assert_int_equal(number, UINT64_MAX);
    assert_int_equal(units_parse_duration("0.29s", &number), AREG_OK);
    assert_int_equal(number, 290000000);
    assert_int_equal(units_parse_duration("0.0 s", &number), AREG_OK);
    assert_int_equal(number, 0);
}

static void units_may_be_typed_in_the_usual_ways(void **)
{
    static const struct {
        enum areg_error (*parse)(const char *text, uint64_t *number);
        const char *text;
        uint64_t number; /* 0: refused */
    } cases[] = {
        {units_parse_bytes, "4 KB", 4000},
        {units_parse_bytes, "64 kib", 65536},
        {units_parse_bytes, "2Gi", UINT64_C(2) << 30},
        {units_parse_bytes, "1,5\u00a0KiB", 1536},
        {units_parse_bytes, " 4096\r", 4096},
        {units_parse_rate, "1 Gbit/s", 125000000},
        {units_parse_rate, "2.5Gbps", 312500000},
        {units_parse_rate, "100mbit", 12500000},
        {units_parse_rate, "20\u202fMB / sec", 20000000},
        {units_parse_rate, "1000/s", 1000},
        {units_parse_rate, "100 Mb/s", 0},
        {units_parse_rate, "1 MB/min", 0},
        {units_parse_rate, "1 MB/", 0},
        {units_parse_duration, "200\u00b5s", 200000},
        {units_parse_duration, "200 \u03bcs", 200000},
        {units_parse_duration, "1,5 s", 1500000000},
        {units_parse_duration, "0,250 s", 250000000},
        {units_parse_duration, "1.500 s", 1500000000},
        {units_parse_duration, "1m30s", UINT64_C(90000000000)},
        {units_parse_duration, "2 days", UINT64_C(172800000000000)},
        {units_parse_duration, "213503d 24h", 0},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint64_t number = 0;
        if (cases[i].parse(cases[i].text, &number) != (cases[i].number ? AREG_OK : AREG_EINVAL) ||
            number != cases[i].number)
            fail_msg("%s", cases[i].text);
    }
}

static void a_printed_age_is_a_valid_time(void **)
{
    static const uint64_t ages_s[] = {90, 300, 7200, 604800};
    for (size_t i = 0; i < sizeof ages_s / sizeof ages_s[0]; i++) {
        char text[UNITS_TEXT_BYTES];
        uint64_t age_ns;
        assert_int_equal(units_parse_duration(units_print_age(ages_s[i], text), &age_ns), AREG_OK);
        assert_int_equal(age_ns, ages_s[i] * 1000000000);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sizes_carry_binary_and_decimal_units),
        cmocka_unit_test(durations_need_a_unit_unless_they_are_zero),
        cmocka_unit_test(whatever_is_no_number_with_a_known_unit_is_refused),
        cmocka_unit_test(printing_keeps_three_digits_that_matter),
        cmocka_unit_test(a_number_with_a_unit_may_have_decimals),
        cmocka_unit_test(units_may_be_typed_in_the_usual_ways),
        cmocka_unit_test(a_printed_age_is_a_valid_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
