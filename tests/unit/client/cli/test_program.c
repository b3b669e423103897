/* The code shared by all programs: finding the command among the flags, arguments, exit codes. */
#include "client/cli/program.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

enum { ARGUMENT_COUNT_MAX = 8 };

/* Split a text at its spaces into argv. */
static int split(char *text, char *argv[ARGUMENT_COUNT_MAX + 1])
{
    int argc = 0;
    for (char *word = strtok(text, " "); word; word = strtok(NULL, " ")) {
        assert_true(argc < ARGUMENT_COUNT_MAX);
        argv[argc++] = word;
    }
    argv[argc] = NULL;
    return argc;
}

static char seen[64]; /* what the command was run with: its name and the rest of the line */

static enum exit_code see(struct call *call)
{
    strcpy(seen, call->command->name);
    for (int i = 0; i < call->argc; i++)
        strcat(strcat(seen, " "), call->argv[i]);
    assert_null(call->argv[call->argc]);
    return EXIT_CODE_CONFLICT;
}

static const struct command command_get = {.name = "get", .summary = "", .run = see};
static const struct command command_put = {.name = "put",
                                           .synopsis = "put KEY [VALUE]",
                                           .summary = "",
                                           .text = "text",
                                           .examples = "examples\n",
                                           .word_count_min = 1,
                                           .word_count_max = 2,
                                           .timeout_ms = 7,
                                           .run = see};
static const struct command *const commands[] = {&command_get, &command_put, NULL};
static const char *const unsupported_commands[] = {"trace", NULL};
static const struct program program = {.name = "test",
                                       .help_begin = "",
                                       .help_end = "",
                                       .timeout_help = "",
                                       .timeout_default = "",
                                       .verbose_help = "",
                                       .has_cluster_flags = true,
                                       .commands = commands,
                                       .unsupported_commands = unsupported_commands};

static void the_command_may_stand_anywhere_among_common_flags(void **)
{
    static const struct {
        const char *line;
        const char *seen; /* "": no command is run */
        enum exit_code code;
    } cases[] = {
        {"get k", "get k", EXIT_CODE_CONFLICT},
        {"-q get k -o f", "get -q k -o f", EXIT_CODE_CONFLICT},
        {"--seeds tcp://h:1 put k v", "put --seeds tcp://h:1 k v", EXIT_CODE_CONFLICT},
        {"--seeds=tcp://h:1 --timeout 5 get", "get --seeds=tcp://h:1 --timeout 5", EXIT_CODE_CONFLICT},
        {"--pool p get", "get --pool p", EXIT_CODE_CONFLICT},
        {"--json", "", EXIT_CODE_USAGE},
        {"--seeds", "", EXIT_CODE_USAGE},
        {"--tiemout=5", "", EXIT_CODE_USAGE},
        {"gte k", "", EXIT_CODE_USAGE},
        {"-n 3 get", "", EXIT_CODE_USAGE},
        {"trace", "", EXIT_CODE_USAGE},
        {"", "", EXIT_CODE_USAGE},
        {"--help", "", EXIT_CODE_OK},
        {"-q --version", "", EXIT_CODE_OK},
    };
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char line[64];
        char *argv[ARGUMENT_COUNT_MAX + 1];
        const char *pool;
        const struct flag flags[] = {{"pool", 0, FLAG_TEXT, &pool, "POOL", "", 0, 0}, {0}};
        struct call call = {.program = &program, .program_flags = flags};
        snprintf(line, sizeof line, "test %s", cases[i].line);
        seen[0] = 0;
        const int argc = split(line, argv);
        assert_int_equal(program_main(&call, argc, argv), cases[i].code);
        assert_string_equal(seen, cases[i].seen);
    }
}

static bool parse(const char *line, struct call *call, enum exit_code *code)
{
    static char text[64];
    static char *argv[ARGUMENT_COUNT_MAX + 1];
    strcpy(text, line);
    *call = (struct call){.program = &program, .command = &command_put, .argc = split(text, argv), .argv = argv};
    return call_parse(call, NULL, code);
}

static void words_count_before_and_after_two_dashes(void **)
{
    struct call call;
    enum exit_code code;
    assert_true(parse("k -q v", &call, &code));
    assert_int_equal(call.word_count, 2);
    assert_string_equal(call.words[0], "k");
    assert_string_equal(call.words[1], "v");
    assert_true(call.flags.quiet);
    assert_int_equal(call.flags.timeout_ms, 7);
    assert_true(parse("k --timeout 8 -- -q", &call, &code));
    assert_string_equal(call.words[1], "-q");
    assert_false(call.flags.quiet);
    assert_int_equal(call.flags.timeout_ms, 8);
    assert_true(parse("-- k", &call, &code));
    assert_int_equal(call.word_count, 1);
    assert_false(parse("", &call, &code));
    assert_int_equal(code, EXIT_CODE_USAGE);
    assert_false(parse("a b c", &call, &code));
    assert_int_equal(code, EXIT_CODE_USAGE);
    assert_false(parse("a -- b c", &call, &code));
    assert_int_equal(code, EXIT_CODE_USAGE);
    assert_false(parse("a --sedes x", &call, &code));
    assert_int_equal(code, EXIT_CODE_USAGE);
    assert_false(parse("--help", &call, &code));
    assert_int_equal(code, EXIT_CODE_OK);
}

static void every_error_has_the_exit_code_of_its_class(void **)
{
    assert_int_equal(exit_code_of(AREG_OK), 0);
    assert_int_equal(exit_code_of(AREG_EIO), 1);
    assert_int_equal(exit_code_of(AREG_ETOOBIG), 1);
    assert_int_equal(exit_code_of(AREG_EINVAL), 2);
    assert_int_equal(exit_code_of(AREG_ENOTFOUND), 3);
    assert_int_equal(exit_code_of(AREG_EUNAVAIL), 4);
    assert_int_equal(exit_code_of(AREG_ESTALE), 5);
    assert_int_equal(exit_code_of(AREG_EMAYBE), 6);
    assert_int_equal(exit_code_of(AREG_EACCES), 7);
    assert_int_equal(exit_code_of(AREG_EVERSION), 8);
    for (int error = AREG_OK + 1; error <= AREG_EMAYBE; error++) {
        assert_int_not_equal(exit_code_of((enum areg_error)error), 0);
        /* Scripts must be able to trust that only 6 means unknown. */
        assert_int_equal(exit_code_of((enum areg_error)error) == 6, error == AREG_EMAYBE);
    }
}

static void a_timeout_has_a_unit_or_is_in_milliseconds(void **)
{
    struct call call;
    enum exit_code code;
    assert_true(parse("k --timeout 1.5s", &call, &code));
    assert_int_equal(call.flags.timeout_ms, 1500);
    assert_true(parse("k --timeout 1500", &call, &code));
    assert_int_equal(call.flags.timeout_ms, 1500);
    assert_true(parse("k --timeout 10us", &call, &code));
    assert_int_equal(call.flags.timeout_ms, 1);
    assert_false(parse("k --timeout 0s", &call, &code));
    assert_false(parse("k --timeout 50d", &call, &code));
    assert_false(parse("k --timeout 1.5", &call, &code));
}

static void messages_show_control_characters_as_escapes(void **)
{
    const struct call call = {.program = &program, .command = &command_get};
    FILE *file = tmpfile();
    const int saved_fd = dup(STDERR_FILENO);
    assert_int_equal(dup2(fileno(file), STDERR_FILENO), STDERR_FILENO);
    call_warn(&call, "%s", "\033[2J\r\n\x7f\xc2\x9b caf\xc3\xa9 \\x00");
    call_fail_usage(&call, "%s", "\x9b");
    assert_int_equal(dup2(saved_fd, STDERR_FILENO), STDERR_FILENO);
    close(saved_fd);
    char text[128] = "";
    assert_true(pread(fileno(file), text, sizeof text - 1, 0) > 0);
    fclose(file);
    assert_string_equal(text, "test: get: \\x1b[2J\\x0d\\x0a\\x7f\\xc2\\x9b caf\xc3\xa9 \\x00\ntest: get: \\x9b\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_command_may_stand_anywhere_among_common_flags),
        cmocka_unit_test(words_count_before_and_after_two_dashes),
        cmocka_unit_test(every_error_has_the_exit_code_of_its_class),
        cmocka_unit_test(a_timeout_has_a_unit_or_is_in_milliseconds),
        cmocka_unit_test(messages_show_control_characters_as_escapes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
