/* The files of hosts, clusters, keys and experiments, as editors save them. */
#include "core/cli/conf.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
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

static void a_mark_crlf_and_trailing_commas_change_nothing(void **state)
{
    (void)state;
    static const char content[] = "\xef\xbb\xbfhosts = (\r\n  { on = [ 1, 2, ], },\r\n);\r\nlast = 1; # the end";
    config_t conf;
    assert_int_equal(open_content(&conf, content, strlen(content)), AREG_OK);
    assert_int_equal(config_setting_length(config_lookup(&conf, "hosts")), 1);
    assert_int_equal(config_setting_length(config_lookup(&conf, "hosts.[0].on")), 2);
    assert_int_equal(config_setting_source_line(config_lookup(&conf, "last")), 4);
    config_destroy(&conf);
}

static void another_encoding_is_explained(void **state)
{
    (void)state;
    config_t conf;
    assert_int_equal(open_content(&conf, "\xff\xfei\0d\0", 6), AREG_EINVAL);
    assert_non_null(strstr(why, "save it as UTF-8"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_mark_crlf_and_trailing_commas_change_nothing),
        cmocka_unit_test(another_encoding_is_explained),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
