/* Seeds and client settings files, good and bad. */
#include "client/lib/where.h"
#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cmocka.h>

static struct where where; /* too large for some stacks */
static char why[WHERE_WHY_BYTES];

static void write_file(const char *content, size_t content_bytes, char path[32])
{
    strcpy(path, "/tmp/areg-where.XXXXXX");
    const int fd = mkstemp(path);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, content, content_bytes), content_bytes);
    close(fd);
}

/* Parse a settings file with this content. */
static enum areg_error parse_content(const char *content, size_t content_bytes, char path[32])
{
    write_file(content, content_bytes, path);
    const enum areg_error error = where_parse(path, &where, why);
    unlink(path);
    return error;
}

static enum areg_error parse_text(const char *content, char path[32])
{
    return parse_content(content, strlen(content), path);
}

static void seeds_are_separated_by_commas(void **)
{
    assert_int_equal(where_parse("tcp://h1:7600, tcp://h2:7600 ,tcp://[::1]:1", &where, why), AREG_OK);
    assert_int_equal(where.seed_count, 3);
    assert_string_equal(where.seeds[0], "tcp://h1:7600");
    assert_string_equal(where.seeds[1], "tcp://h2:7600");
    assert_string_equal(where.seeds[2], "tcp://[::1]:1");
    assert_int_equal(where.timeout_ms, 0);
}

static void a_seed_said_twice_counts_once(void **)
{
    assert_int_equal(where_parse("tcp://h1:1,tcp://h1:1", &where, why), AREG_OK);
    assert_int_equal(where.seed_count, 1);
}

static void new_addresses_come_from_the_setting_and_from_seeds_with_ids(void **)
{
    char path[32];
    assert_int_equal(parse_text("seeds = [ \"s1@tcp://h1:1\" ]; moved = [ \"s2@tcp://h2:1\" ];", path), AREG_OK);
    assert_int_equal(where.seed_count, 1);
    assert_string_equal(where.seeds[0], "tcp://h1:1");
    assert_string_equal(moved_address(&where.moved, &(struct host_id){"s1"}, "old"), "tcp://h1:1");
    assert_string_equal(moved_address(&where.moved, &(struct host_id){"s2"}, "old"), "tcp://h2:1");
    assert_string_equal(moved_address(&where.moved, &(struct host_id){"s3"}, "old"), "old");

    static const char *const bad[][2] = {
        {"moved = \"s1@tcp://h1:1\";", "array"},
        {"moved = [ \"tcp://h1:1\" ];", MOVED_FORM},
        {"moved = [ \"@tcp://h1:1\" ];", "an id has"},
        {"moved = [ \"s1@tcp://0.0.0.0:1\" ];", "nobody can connect"},
        {"moved = [ \"s1@tcp://h1:1\", \"s1@tcp://h2:1\" ];", "another address"},
        {"moved = [ \"s1@tcp://h1:1\", \"s2@tcp://h1:1\" ];", "another host"},
    };
    for (unsigned i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_int_equal(parse_text(bad[i][0], path), AREG_EINVAL);
        assert_non_null(strstr(why, bad[i][1]));
    }
}

static void bad_seeds_are_named(void **)
{
    static const char *const bad[] = {
        "udp://h1:1",        "tcp://h1", "tcp://h1:0",
        "tcp://h1:65536",    "tcp://:1", "tcp://h1:1,,tcp://h2:1",
        "tcp://h1:1,h2:1",   "://",      "tcp://h1:1;tcp://h2:1",
        "tcp://300.1.1.1:1",
    };
    for (unsigned i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_int_equal(where_parse(bad[i], &where, why), AREG_EINVAL);
        assert_non_null(strstr(why, "tcp://HOST:PORT"));
    }
    assert_int_equal(where_parse("tcp://h1:1,tcp://oops", &where, why), AREG_EINVAL);
    assert_non_null(strstr(why, "tcp://oops"));
    assert_int_equal(where_parse("", &where, why), AREG_EINVAL);
    assert_int_equal(where_parse(NULL, &where, why), AREG_EINVAL);
}

static void overlong_seeds_and_lists_are_refused(void **)
{
    static char text[400 * 20];
    memset(text, 'h', 1000);
    memcpy(text, "tcp://", 6);
    strcpy(text + 1000, ":1");
    assert_int_equal(where_parse(text, &where, why), AREG_EINVAL);
    text[0] = 0;
    for (unsigned i = 1; i <= HOST_COUNT_MAX + 1; i++)
        snprintf(text + strlen(text), sizeof text - strlen(text), "%stcp://h:%u", i > 1 ? "," : "", i);
    assert_int_equal(where_parse(text, &where, why), AREG_EINVAL);
    assert_non_null(strstr(why, "more than 256"));
}

static void a_settings_file_gives_seeds_and_timeout(void **)
{
    char path[32];
    assert_int_equal(
        parse_text("# where the cluster is\nseeds = [ \"tcp://h1:1\", \"tcp://h2:2\" ];\ntimeout = \"5 s\";\n", path),
        AREG_OK);
    assert_int_equal(where.seed_count, 2);
    assert_string_equal(where.seeds[1], "tcp://h2:2");
    assert_int_equal(where.timeout_ms, 5000);
}

static void mistakes_in_a_file_are_told_with_file_and_line(void **)
{
    static const struct {
        const char *content;
        const char *expected; /* after the path */
    } cases[] = {
        {"seeds = [ \"tcp://h1:1\" ];\nseedz = 1;", ":2: unknown setting \"seedz\" (did you mean \"seeds\"?)"},
        {"seeds = [ \"tcp://h1:1\" ];\nqqqqqq = 1;", ":2: unknown setting \"qqqqqq\""},
        {"\n\nseeds = [ \"h1:1\" ];", ":3: seeds: a seed must have the form"},
        {"seeds = \"tcp://h1:1\";", ":1: seeds: must be an array"},
        {"seeds = [ 1, 2 ];", ":1: seeds: must be an array"},
        {"seeds = ( \"tcp://h1:1\" );", ":1: seeds: must be an array"},
        {"seeds = [ \"tcp://h1:1\" ];\ntimeout = 5;", ":2: timeout: must be a duration"},
        {"seeds = [ \"tcp://h1:1\" ];\ntimeout = \"5\";", ":2: timeout: must be a duration"},
        {"seeds = [ \"tcp://h1:1\" ];\ntimeout = \"0\";", ":2: timeout: must be between"},
        {"seeds = [ \"tcp://h1:1\" ];\ntimeout = \"50d\";", ":2: timeout: must be between"},
        {"timeout = \"5 s\";", ": seeds = [ \"tcp://HOST:PORT\" ] is missing"},
        {"seeds = [ ];", ": seeds = [ \"tcp://HOST:PORT\" ] is missing"},
        {"seeds = [ \"tcp://h1:1\" ]; }", ":1: syntax error"},
        {"seeds = [ \"tcp://h1:1\" ];\nseeds = [ \"tcp://h1:1\" ];", ":2: duplicate setting"},
    };
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char path[32];
        assert_int_equal(parse_text(cases[i].content, path), AREG_EINVAL);
        assert_memory_equal(why, path, strlen(path));
        if (strncmp(why + strlen(path), cases[i].expected, strlen(cases[i].expected)) != 0)
            fail_msg("case %u: %s", i, why);
    }
}

static void a_file_that_can_not_be_read_ends_nothing(void **)
{
    assert_int_equal(where_parse("/nonexistent/client.conf", &where, why), AREG_EINVAL);
    assert_non_null(strstr(why, "/nonexistent/client.conf: No such file"));
    assert_int_equal(where_parse("/tmp", &where, why), AREG_EINVAL);
    char path[32];
    static char large[70000];
    memset(large, ' ', sizeof large);
    assert_int_equal(parse_content(large, sizeof large, path), AREG_EINVAL);
    assert_int_equal(parse_content("seeds\0=", 7, path), AREG_EINVAL);
}

static void a_file_may_include_another_that_can_be_read(void **)
{
    static const char seeds[] = "seeds = [ \"tcp://h1:7600\" ];\n";
    char other[] = "/tmp/areg-where.XXXXXX";
    char text[100];
    char path[32];
    const int fd = mkstemp(other);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, seeds, strlen(seeds)), strlen(seeds));
    snprintf(text, sizeof text, "@include \"%s\"\ntimeout = \"2 s\";\n", other);
    assert_int_equal(parse_text(text, path), AREG_OK);
    assert_int_equal(where.seed_count, 1);
    assert_int_equal(where.timeout_ms, 2000);
    /* Now that one includes a directory. */
    assert_int_equal(write(fd, "@include \"/tmp\"\n", 16), 16);
    assert_int_equal(parse_text(text, path), AREG_EINVAL);
    assert_non_null(strstr(why, "/tmp: "));
    close(fd);
    unlink(other);
}

static void without_a_descriptor_the_file_is_not_to_blame(void **)
{
    enum { FILE_COUNT = 3 }; /* each includes the one before it; one is open at a time */
    char paths[FILE_COUNT][32];
    char text[128] = "seeds = [ \"tcp://h1:7600\" ];\n";
    struct rlimit before;
    for (unsigned i = 0; i < FILE_COUNT; i++) {
        write_file(text, strlen(text), paths[i]);
        snprintf(text, sizeof text, "@include \"%s\"\n", paths[i]);
    }
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    const int free_fd = dup(0);
    close(free_fd);
    for (unsigned left_count = 0; left_count <= FILE_COUNT; left_count++) {
        const struct rlimit few = {.rlim_cur = (rlim_t)free_fd + left_count, .rlim_max = before.rlim_max};
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &few), 0);
        const enum areg_error error = where_parse(paths[FILE_COUNT - 1], &where, why);
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
        assert_int_equal(error, left_count == 0 ? AREG_EIO : AREG_OK);
    }
    for (unsigned i = 0; i < FILE_COUNT; i++)
        unlink(paths[i]);
}

static void random_bytes_never_parse_to_nonsense(void **)
{
    struct random_source random = test_random();
    for (unsigned i = 0; i < 300; i++) {
        static const char alphabet[] = "seed=[]{}();\",:/tcp1 \n#\\@";
        char content[64];
        const size_t bytes = random_below(&random, sizeof content);
        for (size_t j = 0; j < bytes; j++)
            content[j] = alphabet[random_below(&random, sizeof alphabet - 1)];
        char path[32];
        const enum areg_error error = parse_content(content, bytes, path);
        assert_true(error == AREG_EINVAL ? why[0] != 0 : where.seed_count > 0);
    }
}

#define KEY "00112233445566778899aabbccddeeff00112233445566778899AABBCCDDEEFF"

static void a_seed_may_carry_its_hosts_key(void **)
{
    assert_int_equal(where_parse("tcp://h1:1,tcp://h2:1/" KEY ",tcp://h1:1/" KEY, &where, why), AREG_OK);
    assert_int_equal(where.seed_count, 2);
    assert_string_equal(where.seeds[1], "tcp://h2:1");
    assert_int_equal(where.host_key_count, 2);
    assert_int_equal(where.host_keys[0].bytes[31], 0xFF);
    assert_int_equal(where_parse("tcp://h1:1,tcp://h2:1/" KEY ",tcp://h3:1,tcp://h2:1", &where, why), AREG_OK);
    char *printed = where_print_seeds(&where);
    assert_int_equal(strcasecmp(printed, "tcp://h1:1,tcp://h2:1/" KEY ",tcp://h3:1"), 0);
    free(printed);
    assert_int_equal(where_parse("tcp://h1:1/" KEY "0", &where, why), AREG_EINVAL);
    assert_non_null(strstr(why, "64 hexadecimal digits"));
}

static void key_files_are_found_beside_the_settings_file(void **)
{
    char path[32];
    assert_int_equal(parse_text("seeds = [\"tcp://h:1\"]; security: { secret = \"a\"; values = \"/b\"; };", path),
                     AREG_OK);
    assert_string_equal(where.secret_path, "/tmp/a");
    assert_string_equal(where.values_path, "/b");
    assert_int_equal(parse_text("seeds = [\"tcp://h:1\"]; security: { secrte = \"a\"; };", path), AREG_EINVAL);
    assert_non_null(strstr(why, "did you mean \"secret\"?"));
    assert_int_equal(parse_text("seeds = [\"tcp://h:1\"]; security: { secret = \"\"; };", path), AREG_EINVAL);
    assert_int_equal(parse_text("seeds = [\"tcp://h:1\"]; security = \"a\";", path), AREG_EINVAL);
}

static void a_file_may_be_saved_by_any_editor(void **)
{
    static const char *const contents[] = {
        "\xef\xbb\xbfseeds = [ \"tcp://h:1\" ];\r\nsecurity: { secret = \"/a,]\"; };\r\n",
        "seeds = [\n \"tcp://h:1\", # \xc3\xa9\n /* , */ ];\nsecurity: { secret = \"/a,]\", };",
        "# old\rseeds\xc2\xa0= [ \"tcp://h:1\",];\rsecurity: { secret = \"/a,]\"; }; # no newline",
    };
    for (unsigned i = 0; i < sizeof contents / sizeof contents[0]; i++) {
        char path[32];
        if (parse_text(contents[i], path) != AREG_OK)
            fail_msg("case %u: %s", i, why);
        assert_int_equal(where.seed_count, 1);
        assert_string_equal(where.secret_path, "/a,]");
    }
}

static void what_an_editor_has_spoiled_is_explained(void **)
{
    char path[32];
    char other[32];
    char text[64];
    assert_int_equal(parse_content("\xff\xfes\0e\0", 6, path), AREG_EINVAL);
    assert_non_null(strstr(why, "UTF-16"));
    assert_int_equal(parse_text("seeds = [\"tcp://h:1\"]; timeout = 5000 µs;", path), AREG_OK);
    assert_int_equal(where.timeout_ms, 5);
    assert_int_equal(parse_text("\r\ntimeout = 5 秒;", path), AREG_EINVAL);
    assert_non_null(strstr(why, ":2: only ASCII"));
    assert_int_equal(parse_text("\033[32mtimeout = \"5 s\";", path), AREG_EINVAL);
    assert_non_null(strstr(why, "control character"));
    assert_int_equal(parse_text("seeds = [ \"tcp://h:1\",, ];", path), AREG_EINVAL);
    write_file("\xef\xbb\xbf\n\033", 5, other);
    snprintf(text, sizeof text, "@include \"%s\"\n", other);
    assert_int_equal(parse_text(text, path), AREG_EINVAL);
    unlink(other);
    assert_non_null(strstr(why, other));
    assert_non_null(strstr(why, ":2: this line has a control character"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(seeds_are_separated_by_commas),
        cmocka_unit_test(a_seed_said_twice_counts_once),
        cmocka_unit_test(a_seed_may_carry_its_hosts_key),
        cmocka_unit_test(key_files_are_found_beside_the_settings_file),
        cmocka_unit_test(new_addresses_come_from_the_setting_and_from_seeds_with_ids),
        cmocka_unit_test(bad_seeds_are_named),
        cmocka_unit_test(overlong_seeds_and_lists_are_refused),
        cmocka_unit_test(a_settings_file_gives_seeds_and_timeout),
        cmocka_unit_test(mistakes_in_a_file_are_told_with_file_and_line),
        cmocka_unit_test(a_file_that_can_not_be_read_ends_nothing),
        cmocka_unit_test(a_file_may_include_another_that_can_be_read),
        cmocka_unit_test(without_a_descriptor_the_file_is_not_to_blame),
        cmocka_unit_test(random_bytes_never_parse_to_nonsense),
        cmocka_unit_test(a_file_may_be_saved_by_any_editor),
        cmocka_unit_test(what_an_editor_has_spoiled_is_explained),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
