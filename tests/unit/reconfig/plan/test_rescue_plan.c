/* The words of a rescue, and what is left of it to do in a configuration. */
#include "reconfig/plan/rescue_plan.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static char why[CHANGE_WHY_BYTES];

static enum areg_error parse(const char *text, const char *code, struct change *change)
{
    char copy[512];
    const char *words[8];
    unsigned count = 0;
    char *rest = NULL;
    snprintf(copy, sizeof copy, "%s", text);
    for (const char *word = strtok_r(copy, " ", &rest); word; word = strtok_r(NULL, " ", &rest))
        words[count++] = word;
    return rescue_parse(words, count, code, change, why);
}

/* The new code and members, or the refusal. `members` has a letter for each; a capital one has lost its data. */
static const char *planned(const char *members, const char *words, const char *code)
{
    static char text[128];
    struct config config = {.member_count = (uint8_t)strlen(members)};
    struct config_facts last = {.config = &config};
    struct change change;
    struct plan plan;
    config.code = code_plain(config.member_count, 3);
    config.id.bytes[0] = 1;
    for (unsigned i = 0; i < config.member_count; i++) {
        config.members[i].id.text[0] = (char)(members[i] | 0x20);
        snprintf(config.members[i].address, sizeof config.members[i].address, "tcp://%c:1", members[i] | 0x20);
        config.members[i].incarnation = 1;
        last.standings[i] = members[i] & 0x20 ? STANDING_SERVES : STANDING_EMPTY;
    }
    assert_int_equal(parse(words, code, &change), AREG_OK);
    const enum change_verdict verdict = rescue_plan(&change, &last, NULL, &plan, why);
    if (verdict == CHANGE_REFUSED)
        return why;
    char code_text[CODE_TEXT_BYTES];
    int at = snprintf(text, sizeof text, "%s%s ", verdict == CHANGE_NOTHING ? "nothing: " : "",
                      code_print(plan.wanted.code, code_text));
    for (unsigned i = 0; i < plan.wanted.member_count; i++)
        text[at++] = plan.wanted.members[i].id.text[0];
    text[at] = 0;
    assert_int_equal(plan.wanted.index, 1);
    assert_true(config_id_equal(plan.wanted.parent, config.id));
    for (unsigned i = 0; i < plan.wanted.member_count; i++)
        assert_int_equal(plan.wanted.members[i].incarnation, 0);
    return text;
}

static void malformed_words_are_refused_with_a_reason(void **)
{
    static const char *const bad[] = {
        "=",
        "a=",
        "=b",
        "a@tcp://h:1",
        "a=tcp://h:1",
        "a=b@h",
        "a=b=c",
        "a a",
        "a,b",
        "a=c b=c",
        "a=b b=a",
        "a\033",
        "a=b@tcp://0.0.0.0:1",
        "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa=b"};
    struct change change;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        why[0] = 0;
        assert_int_equal(parse(bad[i], NULL, &change), AREG_EINVAL);
        assert_true(why[0]);
    }
    assert_int_equal(parse("a", "rs:2,3", &change), AREG_EINVAL);
    assert_int_equal(parse("", "repl:3", &change), AREG_EINVAL);
}

static void a_repeated_rescue_does_only_what_is_left(void **)
{
    assert_string_equal(planned("abCDe", "c=x@tcp://x:1 d=d", NULL), "rs:5,3 abxde");
    assert_string_equal(planned("abxDe", "c=x@tcp://x:1 d=d", NULL), "rs:5,3 abxde");
    assert_string_equal(planned("abxde", "c=x@tcp://x:1 d=d", NULL), "nothing: rs:5,3 abxde");
    assert_string_equal(planned("abxde", "d=d@tcp://other:1", NULL), "rs:5,3 abxde");
    assert_string_equal(planned("abxde", "d=d@tcp://d:1", NULL), "nothing: rs:5,3 abxde");
    assert_string_equal(planned("abcde", "c=x@tcp://x:1", NULL), "rs:5,3 abxde");
    assert_string_equal(planned("abcde", "c d", "repl:3"), "repl:3 abe");
    assert_string_equal(planned("abcde", "", NULL), "nothing: rs:5,3 abcde");
}

static void a_shard_shrinks_only_to_a_code_that_the_admin_names(void **)
{
    assert_non_null(strstr(planned("abcdefG", "g", NULL), "6 of its 7 members would be left"));
    assert_non_null(strstr(planned("abCDe", "c d", "repl:4"), "3 of its 5 members would be left"));
    assert_string_equal(planned("abCDe", "c d", "repl:3"), "repl:3 abe");
    assert_string_equal(planned("abCDe", "c d", "rs:3,3"), "rs:3,3 abe");
    assert_string_equal(planned("abe", "c d", "rs:3,3"), "nothing: rs:3,3 abe");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(malformed_words_are_refused_with_a_reason),
        cmocka_unit_test(a_repeated_rescue_does_only_what_is_left),
        cmocka_unit_test(a_shard_shrinks_only_to_a_code_that_the_admin_names),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
