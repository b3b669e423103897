/* The JSON writer: structure, numbers, and text of any bytes. */
#include "core/text/json_writer.h"
#include "core/text/utf8.h"
#include "tests/unit/seed.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static char *printed;
static size_t printed_bytes;

static FILE *open_printed(void)
{
    free(printed);
    FILE *to = open_memstream(&printed, &printed_bytes);
    assert_non_null(to);
    return to;
}

/* What json_bytes() prints, until the next call. */
static const char *member(const void *data, size_t bytes)
{
    struct json_writer json = json_writer_on(open_printed());
    json_begin_object(&json, NULL);
    json_bytes(&json, "m", data, bytes);
    fclose(json.file);
    return printed + 1;
}

static const char *member_of_text(const char *text)
{
    return member(text, strlen(text));
}

static int free_printed(void **)
{
    free(printed);
    printed = NULL;
    return 0;
}

static void commas_and_brackets_are_placed(void **)
{
    struct json_writer json = json_begin_document(open_printed());
    json_begin_array(&json, "a");
    json_begin_object(&json, NULL);
    json_end_object(&json);
    json_begin_array(&json, NULL);
    json_end_array(&json);
    json_string(&json, NULL, NULL);
    json_raw(&json, NULL, "[1]");
    json_end_array(&json);
    json_break_line(&json);
    json_begin_object(&json, "o");
    json_bool(&json, "yes", true);
    json_text(&json, "\"", "x");
    json_end_object(&json);
    json_end_document(&json);
    fclose(json.file);
    assert_string_equal(printed, "{\"v\":1,\"a\":[{},[],null,[1]],\n\"o\":{\"yes\":true,\"\\\"\":\"x\"}}\n");
}

static void names_of_any_length_are_whole(void **)
{
    char name[100] = "";
    for (size_t bytes = 0; bytes < sizeof name - 1; name[bytes++] = 'n') {
        char text[2 * sizeof name];
        char expected[2 * sizeof name];
        struct json_writer json = json_writer_in(text, sizeof text);
        json_begin_object(&json, NULL);
        json_uint(&json, "a", 1);
        json_uint(&json, name, 2);
        snprintf(expected, sizeof expected, "{\"a\":1,\"%s\":2", name);
        assert_string_equal(text, expected);
    }
}

static void numbers_are_exact_or_null(void **)
{
    char text[200];
    struct json_writer json = json_writer_in(text, sizeof text);
    json_begin_array(&json, NULL);
    json_uint(&json, NULL, 0);
    json_uint(&json, NULL, UINT64_MAX);
    json_int(&json, NULL, INT64_MIN);
    json_fixed(&json, NULL, 2.0 / 3, 2);
    json_float(&json, NULL, 1234567, 3);
    json_fixed(&json, NULL, NAN, 1);
    json_float(&json, NULL, INFINITY, 6);
    json_hex(&json, NULL, 0xabc);
    json_end_array(&json);
    assert_string_equal(text, "[0,18446744073709551615,-9223372036854775808,0.67,1.23e+06,null,null,"
                              "\"0000000000000abc\"]");
}

static void memory_that_is_too_small_holds_the_beginning(void **)
{
    static const char whole[] = "[\"a\\nb\",12]";
    for (size_t room_bytes = 1; room_bytes <= sizeof whole; room_bytes++) {
        char *text = malloc(room_bytes);
        assert_non_null(text);
        struct json_writer json = json_writer_in(text, room_bytes);
        json_begin_array(&json, NULL);
        json_string(&json, NULL, "a\nb");
        json_uint(&json, NULL, 12);
        json_end_array(&json);
        assert_int_equal(json.is_cut, room_bytes < sizeof whole);
        assert_int_equal(strlen(text), json.used_bytes);
        assert_memory_equal(text, whole, json.used_bytes);
        free(text);
    }
}

static void controls_of_terminals_are_escaped(void **)
{
    assert_string_equal(member_of_text("a\xC2\x9B\xC2\x80\xC2\xA0"), "\"m\":\"a\\u009b\\u0080\xC2\xA0\"");
}

static void texts_are_strings_with_escapes(void **)
{
    assert_string_equal(member_of_text(""), "\"m\":\"\"");
    assert_string_equal(member_of_text("plain"), "\"m\":\"plain\"");
    assert_string_equal(member_of_text("\"\\/\n\t\r\x01\x7F"), "\"m\":\"\\\"\\\\/\\n\\t\\u000d\\u0001\\u007f\"");
    assert_string_equal(member("a\0b", 3), "\"m\":\"a\\u0000b\"");
    assert_string_equal(member_of_text("\xC3\xA9\xE2\x82\xAC\xF0\x9F\x98\x80"),
                        "\"m\":\"\xC3\xA9\xE2\x82\xAC\xF0\x9F\x98\x80\"");
}

static void bytes_that_are_no_text_are_base64(void **)
{
    assert_string_equal(member("\xFF", 1), "\"m_base64\":\"/w==\"");
    assert_string_equal(member("\xFF\xFE", 2), "\"m_base64\":\"//4=\"");
    assert_string_equal(member("\xFF\xFE\xFD", 3), "\"m_base64\":\"//79\"");
    assert_string_equal(member("\x80zzz", 4), "\"m_base64\":\"gHp6eg==\"");
}

static void utf8_is_validated_as_the_standard_says(void **)
{
    static const char *const good[] = {"",
                                       "\x7F",
                                       "\xC2\x80",
                                       "\xDF\xBF",
                                       "\xE0\xA0\x80",
                                       "\xED\x9F\xBF",
                                       "\xEE\x80\x80",
                                       "\xEF\xBF\xBF",
                                       "\xF0\x90\x80\x80",
                                       "\xF4\x8F\xBF\xBF"};
    static const char *const bad[] = {"\x80",
                                      "\xBF",
                                      "\xC0\x80",
                                      "\xC1\xBF",
                                      "\xC2",
                                      "\xC2z",
                                      "\xE0\x9F\xBF",
                                      "\xED\xA0\x80",
                                      "\xED\xBF\xBF",
                                      "\xE2\x82",
                                      "\xF0\x8F\xBF\xBF",
                                      "\xF4\x90\x80\x80",
                                      "\xF5\x80\x80\x80",
                                      "\xF0\x9F\x98",
                                      "\xFE",
                                      "ok\xFF"};
    for (unsigned i = 0; i < sizeof good / sizeof good[0]; i++)
        assert_true(utf8_is_valid(good[i], strlen(good[i])));
    for (unsigned i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_false(utf8_is_valid(bad[i], strlen(bad[i])));
}

/* A decoder that shares nothing with the encoder. */
static size_t decode_base64(const char *text, uint8_t *to)
{
    uint32_t bits = 0;
    unsigned bit_count = 0;
    size_t bytes = 0;
    for (; *text && *text != '=' && *text != '"'; text++) {
        const char c = *text;
        const int value = c >= 'A' && c <= 'Z'   ? c - 'A'
                          : c >= 'a' && c <= 'z' ? c - 'a' + 26
                          : c >= '0' && c <= '9' ? c - '0' + 52
                          : c == '+'             ? 62
                                                 : 63;
        bits = bits << 6 | (uint32_t)value;
        bit_count += 6;
        if (bit_count >= 8) {
            bit_count -= 8;
            to[bytes++] = (uint8_t)(bits >> bit_count);
        }
    }
    return bytes;
}

static void base64_decodes_to_the_same_bytes(void **)
{
    struct random_source random = test_random();
    for (unsigned i = 0; i < 2000; i++) {
        uint8_t bytes[64];
        uint8_t decoded[64];
        const size_t count = 1 + random_below(&random, sizeof bytes - 1);
        random_fill(&random, bytes, count);
        bytes[random_below(&random, count)] = 0xFF;
        const char *text = member(bytes, count);
        assert_memory_equal(text, "\"m_base64\":\"", 12);
        assert_int_equal((strlen(text) - 13) % 4, 0);
        assert_int_equal(decode_base64(text + 12, decoded), count);
        assert_memory_equal(decoded, bytes, count);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(commas_and_brackets_are_placed),
        cmocka_unit_test(names_of_any_length_are_whole),
        cmocka_unit_test(numbers_are_exact_or_null),
        cmocka_unit_test(memory_that_is_too_small_holds_the_beginning),
        cmocka_unit_test(controls_of_terminals_are_escaped),
        cmocka_unit_test(texts_are_strings_with_escapes),
        cmocka_unit_test(bytes_that_are_no_text_are_base64),
        cmocka_unit_test(utf8_is_validated_as_the_standard_says),
        cmocka_unit_test(base64_decodes_to_the_same_bytes),
    };
    return cmocka_run_group_tests(tests, NULL, free_printed);
}
