/* Suggested commands reach the cluster and the pool of the command that failed. */
#include "client/cli/hint.h"
#include "core/text/escape.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static void assert_completed(const struct hint_flags *hint, const char *text, const char *wanted)
{
    char *completed;
    size_t bytes;
    FILE *to = open_memstream(&completed, &bytes);
    hint_complete(hint, text, to);
    fclose(to);
    assert_string_equal(completed, wanted ? wanted : text);
    free(completed);
}

static const struct hint_flags FLAGS = {.values = {[HINT_CONFIG] = "c", [HINT_POOL] = "p", [HINT_USERS] = "u"}};

static void each_command_gets_the_flags_that_it_takes(void **)
{
    assert_completed(&FLAGS, "run: areg log del LOG", "run: areg log del --config c --pool p LOG");
    assert_completed(&FLAGS, "areg ls -0 a | xargs areg del --",
                     "areg ls --config c --pool p -0 a | xargs areg del --config c --pool p --");
    assert_completed(&FLAGS, "see \"areg-reconfig pool list\".", "see \"areg-reconfig pool list --config c\".");
    assert_completed(&FLAGS, "with areg-s3 user add", "with areg-s3 user add --users u");
    assert_completed(&(struct hint_flags){.values[HINT_POOL] = ""}, "run: areg-reconfig resume", NULL);
    assert_completed(&(struct hint_flags){0}, "run: areg log del LOG", NULL);
}

static void a_flag_that_the_message_gives_stays(void **)
{
    assert_completed(&FLAGS, "areg collect --now --pool q", "areg collect --config c --now --pool q");
    assert_completed(&FLAGS, "areg stat 'a; b' --pool q", "areg stat --config c 'a; b' --pool q");
    assert_completed(&FLAGS, "areg stat ' --pool q'", "areg stat --config c --pool p ' --pool q'");
    assert_completed(&FLAGS, "areg del k, or export with --pool",
                     "areg del --config c --pool p k, or export with --pool");
}

static void a_command_for_an_admin_gets_no_key_of_the_application(void **)
{
    const struct hint_flags hint = {.values = {[HINT_SEEDS] = "h", [HINT_SECRET] = "k"}};
    assert_completed(&hint, "denied; an admin adds it with areg-reconfig allow add; then areg ping",
                     "denied; an admin adds it with areg-reconfig allow add --seeds h; then areg ping --seeds h "
                     "--secret k");
}

static void other_text_stays_as_it_is(void **)
{
    assert_completed(&FLAGS, "usage: areg put KEY", NULL);
    assert_completed(&FLAGS, "see areg put --help", NULL);
    assert_completed(&FLAGS, "areg-reconfig keygen; areg getter; /var/areg get; areg", NULL);
    struct hint_flags hint = FLAGS;
    hint.words = (const char *const[]){"how areg get works"};
    hint.word_count = 1;
    assert_completed(&hint, "how areg get works: see areg get", "how areg get works: see areg get --config c --pool p");
}

static void values_are_quoted_for_a_shell(void **)
{
    const struct hint_flags hint = {
        .values = {
            [HINT_SEEDS] = "tcp://[::1]:1", [HINT_CONFIG] = "it's $x", [HINT_SECRET] = "a\nb", [HINT_POOL] = ""}};
    assert_completed(&hint, "areg ls",
                     "areg ls --seeds 'tcp://[::1]:1' --config 'it'\\''s $x' --secret $'a\\012b' --pool ''");
    char key[1025] = "";
    memset(key, '\n', sizeof key - 1);
    assert_int_equal(strlen(escape_shell_word(key).text), 4 * 1024 + 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_command_gets_the_flags_that_it_takes),
        cmocka_unit_test(a_flag_that_the_message_gives_stays),
        cmocka_unit_test(a_command_for_an_admin_gets_no_key_of_the_application),
        cmocka_unit_test(other_text_stays_as_it_is),
        cmocka_unit_test(values_are_quoted_for_a_shell),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
