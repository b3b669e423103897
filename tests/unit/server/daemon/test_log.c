/* Lines of the log: one line each, valid JSON strings, and no flood. */
#include "net/daemon/log_limit.h"

#include "server/daemon/host.h"
#include "tests/unit/server/daemon/capture.h"

#include <fcntl.h>
#include <sys/wait.h>

static void write_nasty(const struct log *log)
{
    log_write(log, LOG_WARN, "a \"quote\",\na line\tand %d", 7);
    log_write(log, LOG_DEBUG, "too fine");
}

static void a_message_is_one_line_of_text(void **state)
{
    char text[1024];
    const struct log log = {.level = LOG_INFO, .format = LOG_TEXT, .host = "s1"};
    capture(state, &log, write_nasty, text, sizeof text);
    assert_contains(text, "Z warn  s1: a \"quote\",?a line?and 7\n");
    assert_null(strstr(text, "too fine"));
}

static void a_message_is_one_json_object(void **state)
{
    char text[1024];
    const struct log log = {.level = LOG_INFO, .format = LOG_JSON, .host = "s1"};
    capture(state, &log, write_nasty, text, sizeof text);
    assert_contains(text, "Z\",\"level\":\"warn\",\"host\":\"s1\",\"message\":"
                          "\"a \\\"quote\\\",\\na line\\tand 7\"}\n");
    assert_int_equal(text[0], '{');
    assert_null(strstr(text, "too fine"));
}

static void write_long(const struct log *log)
{
    char message[2 * LOG_LINE_BYTES_MAX];
    memset(message, '"', sizeof message - 1);
    message[sizeof message - 1] = 0;
    log_write(log, LOG_ERROR, "%s", message);
    log_object(log, LOG_ERROR, "status", "{\"a\":1}");
}

static void long_messages_are_cut_and_still_end_well(void **state)
{
    char text[4 * LOG_LINE_BYTES_MAX];
    struct log log = {.level = LOG_INFO, .format = LOG_JSON};
    capture(state, &log, write_long, text, sizeof text);
    assert_contains(text, "\\\"\"}\n{\"time\"");
    assert_contains(text, "\"host\":null,\"message\":\"status\",\"object\":{\"a\":1}}\n");
    log.format = LOG_TEXT;
    capture(state, &log, write_long, text, sizeof text);
    assert_contains(text, "\"\n");
    assert_contains(text, "status {\"a\":1}\n");
}

enum { OBJECT_BYTES = 60000 };

static void write_much_in_the_background(const struct log *log)
{
    struct log own = *log;
    char *object = malloc(OBJECT_BYTES + 1);
    memset(object, 'o', OBJECT_BYTES);
    object[OBJECT_BYTES] = 0;
    assert_int_equal(log_start(&own), AREG_OK);
    for (int i = 0; i < 1000; i++)
        log_write(&own, LOG_INFO, "line %d", i);
    log_object(&own, LOG_INFO, "large", object);
    log_write(&own, LOG_INFO, "the last line");
    log_stop(&own);
    free(object);
}

static void when_the_log_is_stopped_all_lines_are_written(void **state)
{
    enum { TEXT_BYTES = 1 << 20 };
    char *text = malloc(TEXT_BYTES);
    const struct log log = {.level = LOG_INFO, .format = LOG_TEXT, .host = "s1"};
    capture(state, &log, write_much_in_the_background, text, TEXT_BYTES);
    const char *at = text;
    for (int i = 0; i < 1000; i++) {
        char line[32];
        snprintf(line, sizeof line, " s1: line %d\n", i);
        at = strstr(at, line);
        assert_non_null(at);
    }
    at = strstr(at, "large o");
    assert_non_null(at);
    assert_int_equal(strspn(at + strlen("large "), "o"), OBJECT_BYTES);
    assert_string_equal(strstr(at, "s1: the"), "s1: the last line\n");
    free(text);
}

static void fail_as_a_host(const struct log *log)
{
    int status;
    const pid_t child = fork();
    if (child == 0) {
        struct log own = *log;
        const struct host host = {.log = &own};
        if (log_start(&own) == AREG_OK)
            host_fail(&host, "writing to the store", AREG_EIO);
        _exit(2);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status) && WEXITSTATUS(status) == 1);
}

static void why_a_host_ends_at_once_is_in_its_log(void **state)
{
    char text[1024];
    const struct log log = {.level = LOG_ERROR, .format = LOG_TEXT, .host = "s1"};
    capture(state, &log, fail_as_a_host, text, sizeof text);
    assert_contains(text, "error s1: writing to the store failed: the disk failed. The host stops, since");
}

enum { NUMBERED_COUNT = 4000 };

/** Read lines until each of the numbered ones is there, or is counted as missing in its place; how many are missing. */
static unsigned read_numbered(FILE *pipe)
{
    static const char MISSING[] = " log lines are missing here";
    char line[2 * LOG_LINE_BYTES_MAX];
    unsigned missing_count = 0;
    for (unsigned next = 0; next < NUMBERED_COUNT;) {
        const char *number = fgets(line, sizeof line, pipe) ? strstr(line, " s1: ") : NULL;
        if (!number)
            return 0;
        const unsigned value = (unsigned)strtoul(number + strlen(" s1: "), NULL, 10);
        const bool is_missing = strstr(line, MISSING);
        if (!is_missing && value != next)
            return 0;
        next += is_missing ? value : 1;
        missing_count += is_missing ? value : 0;
    }
    return missing_count;
}

static void lines_that_nobody_reads_are_dropped_and_counted_in_their_place(void **)
{
    enum { PADDING_BYTES = 1000 };
    char line[LOG_LINE_BYTES_MAX] = "";
    int ends[2];
    struct log log = {.level = LOG_ERROR, .format = LOG_TEXT, .host = "s1"};
    const int saved = dup(STDERR_FILENO);
    assert_int_equal(pipe(ends), 0);
    dup2(ends[1], STDERR_FILENO);
    close(ends[1]);
    const enum areg_error error = log_start(&log);
    for (unsigned i = 0; i < NUMBERED_COUNT; i++) /* the queue is full long before the end */
        log_write(&log, LOG_ERROR, "%u %*s", i, PADDING_BYTES, "");
    FILE *pipe = fdopen(ends[0], "r");
    const unsigned missing_count = read_numbered(pipe);
    log_write(&log, LOG_ERROR, "on it goes");
    log_stop(&log);
    dup2(saved, STDERR_FILENO);
    close(saved);
    assert_int_equal(error, AREG_OK);
    assert_true(missing_count > 0);
    assert_non_null(fgets(line, sizeof line, pipe));
    assert_contains(line, "error s1: on it goes\n");
    fclose(pipe);
}

static void write_controls(const struct log *log)
{
    char message[2 * LOG_LINE_BYTES_MAX] = "";
    memset(message, 1, sizeof message - 1);
    log_write(log, LOG_ERROR, "%s", message);
}

static void the_longest_escapes_still_end_well(void **state)
{
    char text[8 * LOG_LINE_BYTES_MAX];
    const struct log log = {.level = LOG_INFO, .format = LOG_JSON, .host = "s1"};
    capture(state, &log, write_controls, text, sizeof text);
    assert_contains(text, "\\u0001\"}\n");
}

static void a_flood_is_hidden_and_counted(void **)
{
    struct log_limit limit = {0};
    uint64_t now_ns = LOG_LIMIT_PERIOD_NS;
    uint64_t hidden_count;
    for (unsigned i = 0; i < LOG_LIMIT_COUNT_MAX; i++) {
        assert_true(log_limit_take(&limit, now_ns, (struct slice){0}, &hidden_count));
        assert_int_equal(hidden_count, 0);
    }
    for (unsigned i = 0; i < 1000; i++)
        assert_false(log_limit_take(&limit, now_ns + i, (struct slice){0}, &hidden_count));
    assert_true(log_limit_take(&limit, now_ns + LOG_LIMIT_PERIOD_NS, (struct slice){0}, &hidden_count));
    assert_int_equal(hidden_count, 1000);
    assert_true(log_limit_take(&limit, now_ns + LOG_LIMIT_PERIOD_NS, (struct slice){0}, &hidden_count));
    assert_int_equal(hidden_count, 0);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, scratch_create, scratch_destroy)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_message_is_one_line_of_text),
        CASE(a_message_is_one_json_object),
        CASE(long_messages_are_cut_and_still_end_well),
        CASE(when_the_log_is_stopped_all_lines_are_written),
        CASE(why_a_host_ends_at_once_is_in_its_log),
        cmocka_unit_test(lines_that_nobody_reads_are_dropped_and_counted_in_their_place),
        CASE(the_longest_escapes_still_end_well),
        cmocka_unit_test(a_flood_is_hidden_and_counted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
