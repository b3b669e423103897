/* One line of a history: printed lines parse back, and invalid lines are refused. */
#include "sim/history/history.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static enum areg_error parse(const char *line, struct history_op *op, char *why)
{
    char key[HISTORY_LINE_BYTES_MAX];
    size_t key_bytes;
    return history_parse(line, strlen(line), op, key, &key_bytes, why);
}

static void the_line_of_the_contract_is_understood(void **)
{
    static const char line[] = "{\"client\":3,\"op\":\"read\",\"key\":\"k17\",\"value_hash\":\"9f2c000000000001\","
                               "\"version\":\"12.00c3\",\"start_ns\":1,\"end_ns\":2,\"status\":\"ok\"}\n";
    struct history_op op;
    char key[HISTORY_LINE_BYTES_MAX];
    size_t key_bytes;
    char why[HISTORY_WHY_BYTES];
    assert_int_equal(history_parse(line, strlen(line), &op, key, &key_bytes, why), AREG_OK);
    assert_int_equal(op.client, 3);
    assert_int_equal(op.kind, HISTORY_READ);
    assert_int_equal(op.status, HISTORY_OK);
    assert_true(op.has_value);
    assert_int_equal(op.value_hash, 0x9f2c000000000001);
    assert_true(op.has_version);
    assert_int_equal(op.version.z, 12);
    assert_int_equal(op.version.w, 0xc3);
    assert_int_equal(op.start_ns, 1);
    assert_int_equal(op.end_ns, 2);
    assert_int_equal(key_bytes, 3);
    assert_memory_equal(key, "k17", 3);
}

static void what_is_printed_reads_back(void **)
{
    static const struct history_op ops[] = {
        {7, HISTORY_WRITE, HISTORY_OK, true, .value_hash = 1, .has_version = true, .version = {UINT64_MAX, UINT64_MAX},
         .start_ns = 5, .end_ns = 5},
        {0, HISTORY_WRITE, HISTORY_INFO, true, .value_hash = UINT64_MAX, .has_version = false, .version = {0, 0},
         .start_ns = 9, .end_ns = UINT64_MAX},
        {1, HISTORY_READ, HISTORY_OK, false, .value_hash = 0, .has_version = true, .version = {0, 0}, .start_ns = 0,
         .end_ns = UINT64_MAX - 1},
        {2, HISTORY_READ, HISTORY_FAIL, false, .value_hash = 0, .has_version = false, .version = {0, 0}, .start_ns = 10,
         .end_ns = 11},
        {3, HISTORY_DELETE, HISTORY_OK, false, .value_hash = 0, .has_version = true, .version = {4, 0xabc},
         .start_ns = 10, .end_ns = 11},
        {4, HISTORY_DELETE, HISTORY_FAIL, .start_ns = 10, .end_ns = 11, .txn = UINT64_MAX},
    };
    static const char key[] = "a \"key\"\n";
    for (size_t i = 0; i < sizeof ops / sizeof ops[0]; i++) {
        char line[512] = {0};
        FILE *to = fmemopen(line, sizeof line, "w");
        assert_non_null(to);
        history_print(to, &ops[i], key, strlen(key));
        fclose(to);
        assert_int_equal(line[strlen(line) - 1], '\n');
        struct history_op op;
        char key_back[HISTORY_LINE_BYTES_MAX];
        size_t key_bytes;
        char why[HISTORY_WHY_BYTES];
        assert_int_equal(history_parse(line, strlen(line), &op, key_back, &key_bytes, why), AREG_OK);
        assert_memory_equal(&op, &ops[i], sizeof op);
        assert_int_equal(key_bytes, strlen(key));
        assert_memory_equal(key_back, key, key_bytes);
    }
}

static const char good[] = "{\"client\":3,\"op\":\"write\",\"key\":\"k\",\"value_hash\":\"1\",\"version\":\"1.a\","
                           "\"start_ns\":1,\"end_ns\":2,\"status\":\"ok\"}";

/* The good line with one part replaced. */
static void replace(const char *from, const char *to, char *line, size_t room_bytes)
{
    const char *at = strstr(good, from);
    assert_non_null(at);
    snprintf(line, room_bytes, "%.*s%s%s", (int)(at - good), good, to, at + strlen(from));
}

static void lines_that_make_no_sense_are_refused(void **)
{
    static const struct {
        const char *from;
        const char *to;
        const char *why;
    } cases[] = {
        {"\"client\":3,", "", "missing field \"client\""},
        {",\"status\":\"ok\"", "", "missing field \"status\""},
        {"\"client\":3", "\"client\":3,\"client\":3", "invalid or repeated field \"client\""},
        {"\"client\":3", "\"client\":-3", "invalid or repeated field \"client\""},
        {"\"client\":3", "\"client\":3,\"txn\":0", "invalid or repeated field \"txn\""},
        {"\"write\"", "\"swap\"", "invalid or repeated field \"op\""},
        {"\"k\"", "\"\"", "invalid or repeated field \"key\""},
        {"\"k\"", "7", "invalid or repeated field \"key\""},
        {"\"1\"", "\"xyz\"", "invalid or repeated field \"value_hash\""},
        {"\"1\"", "\"12345678123456781\"", "invalid or repeated field \"value_hash\""},
        {"\"1.a\"", "\"1\"", "invalid or repeated field \"version\""},
        {"\"1.a\"", "\".a\"", "invalid or repeated field \"version\""},
        {"\"1.a\"", "\"1.\"", "invalid or repeated field \"version\""},
        {"\"1.a\"", "\"1.a.b\"", "invalid or repeated field \"version\""},
        {"\"start_ns\":1", "\"start_ns\":3", "\"end_ns\" is smaller than \"start_ns\""},
        {"\"end_ns\":2", "\"end_ns\":null", "\"end_ns\" must be a number if \"status\" is \"ok\""},
        {"\"ok\"", "\"info\"", "\"end_ns\" must be null if \"status\" is \"info\""},
        {"\"ok\"", "\"OK\"", "invalid or repeated field \"status\""},
        {"\"1\"", "null", "\"value_hash\" must not be null for a write"},
        {"\"write\"", "\"delete\"", "\"value_hash\" must be null for a delete"},
        {"}", "", "the line is not a valid JSON object"},
    };
    struct history_op op;
    char why[HISTORY_WHY_BYTES];
    assert_int_equal(parse(good, &op, why), AREG_OK);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char line[512];
        replace(cases[i].from, cases[i].to, line, sizeof line);
        assert_int_equal(parse(line, &op, why), AREG_EINVAL);
        assert_string_equal(why, cases[i].why);
    }
}

static void unknown_fields_are_passed_over(void **)
{
    char line[512];
    struct history_op op;
    char why[HISTORY_WHY_BYTES];
    replace("\"client\":3", "\"client\":3,\"phases\":[{\"rounds\":2}],\"note\":\"x\"", line, sizeof line);
    assert_int_equal(parse(line, &op, why), AREG_OK);
    assert_int_equal(op.client, 3);
}

static void the_version_may_be_null_or_missing(void **)
{
    char line[512];
    struct history_op op;
    char why[HISTORY_WHY_BYTES];
    replace("\"1.a\"", "null", line, sizeof line);
    assert_int_equal(parse(line, &op, why), AREG_OK);
    assert_false(op.has_version);
    replace("\"version\":\"1.a\",", "", line, sizeof line);
    assert_int_equal(parse(line, &op, why), AREG_OK);
    assert_false(op.has_version);
}

static void a_read_may_have_no_outcome(void **)
{
    static const char line[] = "{\"client\":3,\"op\":\"read\",\"key\":\"k\",\"value_hash\":null,\"start_ns\":1,"
                               "\"end_ns\":null,\"status\":\"info\"}";
    struct history_op op;
    char why[HISTORY_WHY_BYTES];
    assert_int_equal(parse(line, &op, why), AREG_OK);
    assert_int_equal(op.status, HISTORY_INFO);
}

static void a_line_beyond_the_limit_is_refused(void **)
{
    char *line = malloc(HISTORY_LINE_BYTES_MAX + 1);
    assert_non_null(line);
    memset(line, ' ', HISTORY_LINE_BYTES_MAX);
    memcpy(line, good, strlen(good));
    line[HISTORY_LINE_BYTES_MAX - 1] = 0;
    struct history_op op;
    char why[HISTORY_WHY_BYTES];
    assert_int_equal(parse(line, &op, why), AREG_OK);
    line[HISTORY_LINE_BYTES_MAX - 1] = ' ';
    line[HISTORY_LINE_BYTES_MAX] = 0;
    assert_int_equal(parse(line, &op, why), AREG_EINVAL);
    free(line);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_line_of_the_contract_is_understood), cmocka_unit_test(what_is_printed_reads_back),
        cmocka_unit_test(lines_that_make_no_sense_are_refused),   cmocka_unit_test(unknown_fields_are_passed_over),
        cmocka_unit_test(the_version_may_be_null_or_missing),     cmocka_unit_test(a_read_may_have_no_outcome),
        cmocka_unit_test(a_line_beyond_the_limit_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
