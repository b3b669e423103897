/* The reader of flat JSON objects, on good and on hostile text. */
#include "core/text/json_reader.h"
#include "core/text/json_writer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static void fields_come_in_order(void **)
{
    static const char text[] =
        " { \"a\" : \"x\", \"b\":17,\"c\":true , \"d\":false,\"e\":null,\"f\":[1,{\"]\":2}], \"g\":-1.5e3 } \n";
    static const struct {
        const char *name;
        enum json_kind kind;
        const char *text;
    } expected[] = {
        {"a", JSON_STRING, "x"},      {"b", JSON_NUMBER, "17"}, {"c", JSON_TRUE, "true"},
        {"d", JSON_FALSE, "false"},   {"e", JSON_NULL, "null"}, {"f", JSON_NESTED, "[1,{\"]\":2}]"},
        {"g", JSON_NUMBER, "-1.5e3"},
    };
    struct json_reader reader = json_reader_on(text, strlen(text));
    struct json_field field;
    for (size_t i = 0; i < sizeof expected / sizeof expected[0]; i++) {
        assert_true(json_next(&reader, &field));
        assert_true(json_name_is(&field, expected[i].name));
        assert_int_equal(field.kind, expected[i].kind);
        assert_int_equal(field.text_bytes, strlen(expected[i].text));
        assert_memory_equal(field.text, expected[i].text, field.text_bytes);
    }
    assert_false(json_next(&reader, &field));
    assert_false(reader.failed);
}

/* Whether the whole text parses as one object. */
static bool is_object(const char *text, size_t text_bytes)
{
    struct json_reader reader = json_reader_on(text, text_bytes);
    struct json_field field;
    while (json_next(&reader, &field)) {
    }
    return !reader.failed;
}

static void malformed_objects_fail(void **)
{
    static const char *const bad[] = {
        "",
        "{",
        "}",
        "[]",
        "{\"a\":1",
        "{\"a\":1,}",
        "{\"a\"}",
        "{\"a\":}",
        "{a:1}",
        "{\"a\":1}x",
        "{\"a\":tru",
        "{\"a\":maybe}",
        "{\"a\":\"x}",
        "{\"a\":1 \"b\":2}",
        "{\"a\":[1}",
        "{\"a\":\"\n\"}",
        "{\"a\":\"\\",
        "{,}",
        "{\"a\":1}{}",
    };
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_false(is_object(bad[i], strlen(bad[i])));
    assert_true(is_object("{}", 2));
}

static void every_cut_of_a_good_object_fails(void **)
{
    static const char text[] = "{\"a\":\"x\\u00e9\",\"b\":[{\"c\":\"\\\"\"},2],\"d\":18446744073709551615}";
    assert_true(is_object(text, strlen(text)));
    for (size_t bytes = 0; bytes < strlen(text); bytes++) {
        /* Memory of exactly that size, so that a read beyond it is seen. */
        char *cut = malloc(bytes ? bytes : 1);
        assert_non_null(cut);
        memcpy(cut, text, bytes);
        assert_false(is_object(cut, bytes));
        free(cut);
    }
}

static struct json_field field_of(const char *text, enum json_kind kind)
{
    return (struct json_field){.kind = kind, .text = text, .text_bytes = strlen(text)};
}

static void elements_of_an_array_come_in_order(void **)
{
    static const char text[] = "[{\"a\":\"]}\"}, 7]";
    struct json_field field;
    for (size_t bytes = 0; bytes <= strlen(text); bytes++) {
        struct json_reader reader = json_reader_on(text, bytes);
        unsigned count = 0;
        while (json_next_element(&reader, &field))
            assert_int_equal(field.kind, count++ == 0 ? JSON_NESTED : JSON_NUMBER);
        assert_int_equal(reader.failed, bytes < strlen(text));
        assert_true(reader.failed || count == 2);
    }
}

static void counts_are_whole_and_fit_64_bits(void **)
{
    uint64_t number;
    struct json_field field = field_of("18446744073709551615", JSON_NUMBER);
    assert_true(json_get_count(&field, &number));
    assert_int_equal(number, UINT64_MAX);
    static const struct {
        const char *text;
        uint64_t number;
    } good[] = {{"1.0", 1},
                {"1e3", 1000},
                {"1.50E+3", 1500},
                {"1200e-2", 12},
                {"0.0", 0},
                {"0e-9", 0},
                {"9007199254740993.0", 9007199254740993},
                {"1.8446744073709551615e19", UINT64_MAX}};
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
        field = field_of(good[i].text, JSON_NUMBER);
        assert_true(json_get_count(&field, &number));
        assert_int_equal(number, good[i].number);
    }
    static const char *const bad[] = {
        "18446744073709551616",  "-1", "1.5", "1e-3", "", "1.", "1e", "1e+", "2e19", "1e99999", "1.0.0", "1x",
        "1.00000000000000000001"};
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        field = field_of(bad[i], JSON_NUMBER);
        assert_false(json_get_count(&field, &number));
    }
}

static void a_field_is_found_by_its_path_alone(void **)
{
    static const char text[] =
        "{\"full\":1,\"note\":\"\\\"a\\\":5\",\"list\":[{\"a\":6}],\"writer\":{\"full\":2,\"in\":{\"a\":7}},"
        "\"heard\":{\"s1@h.net:1\":3},\"sync\":\"none\"}";
    static const struct {
        const char *path;
        uint64_t number; /* 0: there is no such field */
    } cases[] = {{"full", 1},     {"writer.full", 2}, {"heard.s1@h.net:1", 3}, {"a", 0},       {"list.a", 0},
                 {"writer.a", 0}, {"full.full", 0},   {"replica.full", 0},     {"writer.", 0}, {"", 0}};
    struct json_field field;
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint64_t number = 0;
        assert_int_equal(json_find(text, cases[i].path, &field), cases[i].number != 0);
        assert_true(cases[i].number == 0 || json_get_count(&field, &number));
        assert_int_equal(number, cases[i].number);
    }
    assert_true(json_find(text, "writer", &field));
    assert_int_equal(field.kind, JSON_NESTED);
    assert_false(json_find("{\"a\":1,", "b", &field));
    assert_false(json_find("", "b", &field));
}

static void escapes_are_undone(void **)
{
    char text[64];
    struct json_field field = field_of("a\\n\\\"\\\\\\u00e9\\ud83d\\ude00z", JSON_STRING);
    assert_true(json_get_string(&field, text, sizeof text));
    assert_string_equal(text, "a\n\"\\\xc3\xa9\xf0\x9f\x98\x80z");
    static const char *const bad[] = {"\\", "\\x", "\\u12", "\\u12g4", "\\ud83d", "\\ud83dx", "\\ude00", "\\u0000"};
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        field = field_of(bad[i], JSON_STRING);
        assert_false(json_get_string(&field, text, sizeof text));
    }
    field = field_of("12345", JSON_STRING);
    assert_false(json_get_string(&field, text, 5));
    assert_true(json_get_string(&field, text, 6));
}

static void printed_strings_read_back_as_they_were(void **)
{
    char all[256];
    size_t all_bytes = 0;
    for (int i = 1; i < 256; i++)
        all[all_bytes++] = (char)i;
    char printed[2048] = {0};
    FILE *to = fmemopen(printed, sizeof printed, "w");
    assert_non_null(to);
    fprintf(to, "{\"k\":");
    struct json_writer json = json_writer_on(to);
    json_substring(&json, NULL, all, all_bytes);
    fprintf(to, "}");
    fclose(to);
    struct json_reader reader = json_reader_on(printed, strlen(printed));
    struct json_field field;
    assert_true(json_next(&reader, &field));
    char back[2048];
    size_t back_bytes;
    assert_true(json_unescape(&field, back, &back_bytes));
    assert_int_equal(back_bytes, all_bytes);
    assert_memory_equal(back, all, all_bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(fields_come_in_order),
        cmocka_unit_test(malformed_objects_fail),
        cmocka_unit_test(every_cut_of_a_good_object_fails),
        cmocka_unit_test(elements_of_an_array_come_in_order),
        cmocka_unit_test(counts_are_whole_and_fit_64_bits),
        cmocka_unit_test(a_field_is_found_by_its_path_alone),
        cmocka_unit_test(escapes_are_undone),
        cmocka_unit_test(printed_strings_read_back_as_they_were),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
