/* The files of hosts, clusters, keys and experiments, as editors save them. */
#include "core/cli/conf.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static char path[32];
static char why[CONF_WHY_BYTES];

static enum areg_error open_content(config_t *conf, const char *content, size_t content_bytes)
{
    strcpy(path, "/tmp/areg-conf.XXXXXX");
    const int fd = mkstemp(path);
    assert_int_equal(write(fd, content, content_bytes), content_bytes);
    close(fd);
    const enum areg_error error = conf_open(conf, path, why);
    unlink(path);
    return error;
}

static void a_mark_crlf_and_trailing_commas_change_nothing(void **)
{
    static const char content[] = "\xef\xbb\xbfhosts = (\r\n  { on = [ 1, 2, ], },\r\n);\r\nlast = 1; # the end";
    config_t conf;
    assert_int_equal(open_content(&conf, content, strlen(content)), AREG_OK);
    assert_int_equal(config_setting_length(config_lookup(&conf, "hosts")), 1);
    assert_int_equal(config_setting_length(config_lookup(&conf, "hosts.[0].on")), 2);
    assert_int_equal(config_setting_source_line(config_lookup(&conf, "last")), 4);
    config_destroy(&conf);
}

static void another_encoding_is_explained(void **)
{
    config_t conf;
    assert_int_equal(open_content(&conf, "\xff\xfei\0d\0", 6), AREG_EINVAL);
    assert_non_null(strstr(why, "save it as UTF-8"));
}

static void open_well(config_t *conf, const char *content)
{
    if (open_content(conf, content, strlen(content)) != AREG_OK)
        fail_msg("%s: %s", content, why);
}

static void a_text_may_have_any_quotes_or_none(void **)
{
    static const char *const cases[][3] = {
        {"a = 10GiB", "a", "10GiB"},
        {"a = 1.5 GiB # c\nb = 1", "a", "1.5 GiB"},
        {"a = 20\xc2\xa0MiB/s;", "a", "20 MiB/s"},
        {"a = 200\u00b5s;", "a", "200\u00b5s"},
        {"a = 200\u202f\u03bcs;", "a", "200 \u03bcs"},
        {"a = 1,5 s; b = 1", "a", "1,5 s"},
        {"# old Mac\ra = x\r# and then LF\n", "a", "x"},
        {"g: { a = none, b = 1 }", "g.a", "none"},
        {"g = { b = 1 a = rs:5,3 }", "g.a", "rs:5,3"},
        {"a = tcp://[::1]:7600 // c", "a", "tcp://[::1]:7600"},
        {"a = [tcp://h:1,tcp://10.0.0.1:2]", "a.[1]", "tcp://10.0.0.1:2"},
        {"a = [rs:5,3,repl:3, 1 KiB]", "a.[1]", "repl:3"},
        {"a = [s1,2b]", "a.[1]", "2b"},
        {"a = ~/x.y\r\n", "a", "~/x.y"},
        {"a = 'it\\'s \"#\" \\\\'", "a", "it's \"#\" \\"},
        {"a = “5 s”", "a", "5 s"},
        {"a = „5 s“", "a", "5 s"},
        {"a = ‘5 s'", "a", "5 s"},
        {"a = \"“it's” \\x41\\\"\";", "a", "“it's” A\""},
        {"a = ( { b = \"long \" # c\n \"text\"; } )", "a.[0].b", "long text"},
        {"a = \"x\\\ny\";", "a", "x\\\ny"},
        {"a =\n \"two\nlines\";", "a", "two\nlines"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        config_t conf;
        const char *text = "missing";
        open_well(&conf, cases[i][0]);
        config_lookup_string(&conf, cases[i][1], &text);
        assert_string_equal(text, cases[i][2]);
        config_destroy(&conf);
    }
}

static void a_leading_zero_never_means_octal(void **)
{
    config_t conf;
    open_well(&conf, "a = [010, 0000000000000000000000010, +10, 0xA, 10L]; b =\n true");
    for (int i = 0; i < 5; i++)
        assert_int_equal(config_setting_get_int_elem(config_lookup(&conf, "a"), i), 10);
    assert_true(config_setting_get_bool(config_lookup(&conf, "b")));
    config_destroy(&conf);
}

static void a_dotted_name_joins_its_group_and_keeps_its_line(void **)
{
    config_t conf;
    open_well(&conf, "g.a = x\ng: { b = \"1\n\"; };\ng.c = 7; h.d = true\nh.e = 1 s");
    assert_int_equal(config_setting_length(config_root_setting(&conf)), 2);
    assert_string_equal(config_setting_get_string(config_lookup(&conf, "g.a")), "x");
    assert_int_equal(config_setting_get_int(config_lookup(&conf, "g.c")), 7);
    assert_int_equal(config_setting_source_line(config_lookup(&conf, "g.c")), 4);
    assert_true(config_setting_get_bool(config_lookup(&conf, "h.d")));
    assert_int_equal(config_setting_length(config_lookup(&conf, "h")), 2);
    config_destroy(&conf);
}

static void what_is_ambiguous_is_refused_with_its_line_and_the_right_form(void **)
{
    static const char *const cases[][2] = {
        {"\na = [ \"x\"\n \"y\" ]", ":2: two texts have no comma"},
        {"a = ( \"x\" /* , */ \"y\" )", ":1: two texts have no comma"},
        {"prefix = \"x/\" \"y/\"", ":1: two texts have no comma"},
        {"a = 'it''s'", ":1: two texts have no comma"},
        {"a = [ x y ]", ":1: syntax error: a comma or a closing bracket is missing"},
        {"a = ( {}\n {} )", ":2: syntax error: a comma or"},
        {"a = two words\nb = 1", ":1: syntax error: expected name = \"value\";"},
        {"a = x#y", ":1: syntax error: put this value in double quotes"},
        {"a = /x// c", "put this value in double quotes"},
        {"a = x/*", "put this value in double quotes"},
        {"a = $HOME/x", "put this value in double quotes"},
        {"a = tcp://x:1,tcp://y:1;", "several values need brackets"},
        {"a =\nb: c", ":1: syntax error: the value is missing"},
        {"a = \"x”;\nb = \"y\";", ":1: syntax error: the closing quote is missing"},
        {"a = 'x\nb = 'y'", ":1: syntax error: the closing quote is missing"},
        {"a = 1;\n/* b = 2;", ":2: syntax error: this comment is never closed"},
        {"a = {\nb = 1\n", ":2: syntax error: the file ends before"},
        {"a = ((((((((((((((((((", "too many brackets"},
        {"a = 04294967297", ":1: the number is too large"},
        {"a = -4294967295", ":1: the number is too large"},
        {"a = [ 0, 5ms ]", "put every element in quotes"},
        {"g: { a = 1 }\ng.a = 2", ":2: g.a is set twice"},
        {"g = 1\ng.a = 2", ":2: a dotted name is one value of a group"},
        {"g.a.b = 2", ":1: a dotted name is"},
        {"g. = 2", ":1: a dotted name is"},
        {"g.a = [ 2 ]", ":1: a dotted name is"},
        {"g: { h.a = 2 }", ":1: a name inside { } has no dot"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        config_t conf;
        if (open_content(&conf, cases[i][0], strlen(cases[i][0])) != AREG_EINVAL || !strstr(why, cases[i][1]))
            fail_msg("%s: %s", cases[i][0], why);
    }
}

static void a_path_begins_at_home_or_beside_its_file(void **)
{
    config_t conf;
    char found[PATH_MAX];
    open_well(&conf, "a = ~/x; b = x; c = /x; d = ~root/x; e = \"$HOME/x\"");
    setenv("HOME", "/home/me", 1);
    static const char *const cases[][2] = {{"a", "/home/me/x"}, {"b", "/tmp/x"}, {"c", "/x"}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(conf_get_path(config_lookup(&conf, cases[i][0]), found, why), AREG_OK);
        assert_string_equal(found, cases[i][1]);
    }
    assert_int_equal(conf_get_path(config_lookup(&conf, "d"), found, why), AREG_EINVAL);
    assert_int_equal(conf_get_path(config_lookup(&conf, "e"), found, why), AREG_EINVAL);
    unsetenv("HOME");
    assert_int_equal(conf_get_path(config_lookup(&conf, "a"), found, why), AREG_EINVAL);
    assert_non_null(strstr(why, ":1: \"a\": only ~/ is expanded"));
    config_destroy(&conf);
}

static void data_in_a_folder_named_tilde_is_not_left_behind(void **)
{
    char folder[] = "/tmp/areg-conf.XXXXXX";
    char tilde[64];
    char file[64];
    char found[PATH_MAX];
    config_t conf;
    assert_non_null(mkdtemp(folder));
    snprintf(tilde, sizeof tilde, "%s/~", folder);
    snprintf(file, sizeof file, "%s/aregd.conf", folder);
    assert_int_equal(mkdir(tilde, 0700), 0);
    setenv("HOME", "/home/me", 1);
    open_well(&conf, "data = \"~/\"");
    config_setting_set_hook(config_root_setting(&conf), file);
    const enum areg_error error = conf_get_path(config_lookup(&conf, "data"), found, why);
    rmdir(tilde);
    rmdir(folder);
    assert_int_equal(error, AREG_EINVAL);
    assert_non_null(strstr(why, "write \"./~/\""));
    config_destroy(&conf);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_mark_crlf_and_trailing_commas_change_nothing),
        cmocka_unit_test(another_encoding_is_explained),
        cmocka_unit_test(a_text_may_have_any_quotes_or_none),
        cmocka_unit_test(a_leading_zero_never_means_octal),
        cmocka_unit_test(a_dotted_name_joins_its_group_and_keeps_its_line),
        cmocka_unit_test(what_is_ambiguous_is_refused_with_its_line_and_the_right_form),
        cmocka_unit_test(a_path_begins_at_home_or_beside_its_file),
        cmocka_unit_test(data_in_a_folder_named_tilde_is_not_left_behind),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
