/* Suggestions after typing mistakes. */
#include "core/text/suggest.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void suggestions_are_near_or_none(void **)
{
    static const char *const commands[] = {"get", "put", "del", "stat", "ping", NULL};
    assert_string_equal(text_suggest("gte", commands), "get");
    assert_string_equal(text_suggest("sta", commands), "stat");
    assert_string_equal(text_suggest("status", commands), "stat");
    assert_string_equal(text_suggest("pong", commands), "ping");
    assert_null(text_suggest("recode", commands));
    assert_null(text_suggest("", commands));
    assert_null(text_suggest("a-very-long-word-that-nobody-would-ever-have-meant-to-type", commands));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(suggestions_are_near_or_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
