#include "client/cli/program.h"

#include "client/cli/cluster_choice.h"
#include "core/base/check.h"
#include "core/cli/environment.h"
#include "core/cli/standard_fds.h"
#include "core/os/clock.h"
#include "core/text/escape.h"
#include "core/text/json_writer.h"
#include "core/text/suggest.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { COMMAND_COUNT_MAX = 32, FLAG_COUNT_MAX = 64, MESSAGE_BYTES = 16 << 10 };

/* ---------------------------------------------------------------- messages */

static void print_line(const char *program_name, const struct command *command, const char *message)
{
    fprintf(stderr, "%s: %s%s", program_name, command ? command->name : "", command ? ": " : "");
    escape_print_message(stderr, message);
    fputc('\n', stderr);
}

void program_talk(const char *program_name, const struct command *command, const char *format, va_list arguments)
{
    char message[MESSAGE_BYTES];
    vsnprintf(message, sizeof message, format, arguments);
    print_line(program_name, command, message);
}

char *call_complete(const struct call *call, const char *text)
{
    char *completed = NULL;
    size_t bytes;
    FILE *to = open_memstream(&completed, &bytes);
    if (!to)
        return NULL;
    hint_complete(call->hint ? call->hint : &(struct hint_flags){0}, text, to);
    const bool has_failed = ferror(to);
    if (fclose(to) == 0 && !has_failed)
        return completed;
    free(completed);
    return NULL;
}

void call_print(const struct call *call, FILE *to, const char *format, ...)
{
    char *text;
    va_list arguments;
    va_start(arguments, format);
    const int bytes = vasprintf(&text, format, arguments);
    va_end(arguments);
    if (bytes < 0) {
        fputs("(out of memory)\n", to);
        return;
    }
    hint_complete(call->hint ? call->hint : &(struct hint_flags){0}, text, to);
    free(text);
}

/* With the `name` of an error, also print the document of --json. */
static void talk(const struct call *call, const char *name, const char *format, va_list arguments)
{
    char message[MESSAGE_BYTES];
    vsnprintf(message, sizeof message, format, arguments);
    char *completed = call_complete(call, message);
    /* An incomplete command may reach another pool. */
    const char *text = completed ? completed : areg_strerror(AREG_ENOMEM);
    print_line(call->program->name, call->command, text);
    if (name && call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        json_string(&json, "error", name);
        json_text(&json, "message", text);
        json_end_document(&json);
    }
    free(completed);
}

void call_say(const struct call *call, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    if (!call->flags.quiet)
        talk(call, NULL, format, arguments);
    va_end(arguments);
}

void call_warn(const struct call *call, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    talk(call, NULL, format, arguments);
    va_end(arguments);
}

enum exit_code call_fail(const struct call *call, enum exit_code code, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    talk(call, exit_code_name(code), format, arguments);
    va_end(arguments);
    return code;
}

enum exit_code call_fail_error(const struct call *call, enum areg_error error, const char *format, ...)
{
    const enum exit_code code = exit_code_of(error);
    va_list arguments;
    va_start(arguments, format);
    talk(call, call->program->names_errors ? error_name(error) : exit_code_name(code), format, arguments);
    va_end(arguments);
    return code;
}

enum exit_code call_fail_usage(const struct call *call, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    talk(call, NULL, format, arguments);
    va_end(arguments);
    return EXIT_CODE_USAGE;
}

/* ---------------------------------------------------------------- help */

static void print_program_help(const struct program *program, FILE *to)
{
    int width = 0;
    for (const struct command *const *command = program->commands; *command; command++)
        if ((int)strlen((*command)->name) > width)
            width = (int)strlen((*command)->name);
    fputs(program->help_begin, to);
    for (const struct command *const *command = program->commands; *command; command++)
        fprintf(to, "  %-*s  %s\n", width, (*command)->name, (*command)->summary);
    fputs(program->help_end, to);
}

static void print_command_help(const struct call *call, const struct flag *flags)
{
    const struct command *command = call->command;
    printf("usage: %s %s\n\n%s\n\nflags:\n", call->program->name, command->synopsis, command->text);
    command_line_print_flags(flags, stdout);
    printf("\nexamples:\n%s", command->examples);
}

/* ---------------------------------------------------------------- flags and words */

enum { TIMEOUT_HELP_BYTES = 128 };

static void print_timeout_help(const struct call *call, char help[TIMEOUT_HELP_BYTES])
{
    const struct program *program = call->program;
    if (call->command && call->command->timeout_ms > 0)
        snprintf(help, TIMEOUT_HELP_BYTES, "%s (default: %" PRIu64 ")", program->timeout_help,
                 call->command->timeout_ms);
    else
        snprintf(help, TIMEOUT_HELP_BYTES, "%s (default: %s)", program->timeout_help, program->timeout_default);
}

static bool is_among(const struct flag *flags, const char *name)
{
    while (flags && flags->name && strcmp(flags->name, name) != 0)
        flags++;
    return flags && flags->name;
}

static bool lacks_flag(const struct command *command, const char *name)
{
    return command &&
           ((command->lacks_json && strcmp(name, "json") == 0) || (command->lacks_pool && strcmp(name, "pool") == 0));
}

/* The command's flags, then those of the program, then those of every program. `flags` points to `timeout_help`. */
static void list_flags(struct call *call, const struct flag *own, char timeout_help[TIMEOUT_HELP_BYTES],
                       struct flag flags[FLAG_COUNT_MAX])
{
    print_timeout_help(call, timeout_help);
    struct common_flags *to = &call->flags;
    const struct flag cluster[] = {
        {"seeds", 0, FLAG_TEXT, &to->seeds, "LIST", "addresses of some hosts: tcp://h1:7600,tcp://h2:7600", 0, 0},
        {"config", 0, FLAG_TEXT, &to->config, "FILE", "client settings: seeds = [ ... ]; timeout = \"5 s\";", 0, 0},
        {"secret", 0, FLAG_TEXT, &to->secret, "FILE", "the key file, if the seeds have keys: tcp://h1:7600/KEY", 0, 0},
        {0}};
    const struct flag pool[] = {
        {"pool", 0, FLAG_TEXT, &to->pool, "NAME", "use this pool (default: the setting pool, else $AREG_POOL)", 0, 0},
        {0}};
    const struct flag common[] = {
        {"timeout", 0, FLAG_MILLISECONDS, &to->timeout_ms, "TIME", timeout_help, 1, UINT32_MAX - 1},
        {"json", 0, FLAG_SWITCH, &to->json, NULL, "print one JSON document", 0, 0},
        {"quiet", 'q', FLAG_SWITCH, &to->quiet, NULL, "print only the result", 0, 0},
        {"verbose", 'v', FLAG_SWITCH, &to->verbose, NULL, call->program->verbose_help, 0, 0},
        {"version", 0, FLAG_SWITCH, &to->version, NULL, "show the version and exit", 0, 0},
        {"help", 'h', FLAG_SWITCH, &to->help, NULL, "show this help and exit", 0, 0},
        {0}};
    const struct flag *const lists[] = {own, call->program_flags, call->program->has_cluster_flags ? cluster : NULL,
                                        call->program->has_pool_flag ? pool : NULL, common};
    unsigned count = 0;
    for (unsigned i = 0; i < sizeof lists / sizeof lists[0]; i++)
        for (const struct flag *flag = lists[i]; flag && flag->name; flag++) {
            CHECK(count < FLAG_COUNT_MAX - 1);
            if (i == 0 || (!is_among(own, flag->name) && !lacks_flag(call->command, flag->name)))
                flags[count++] = *flag;
        }
    flags[count] = (struct flag){0};
}

/* Store the positional arguments and check their number. Unless the command takes a rest, those after "--" count,
 * too. */
static bool take_words(struct call *call, const struct command_line *line, enum exit_code *code)
{
    const struct command *command = call->command;
    unsigned count = line->word_count;
    if (command->takes_rest)
        call->rest = line->rest;
    else
        for (char *const *rest = line->rest; rest && *rest; rest++)
            call->argv[count++] = *rest;
    call->words = line->words;
    call->word_count = count;
    *code = EXIT_CODE_USAGE;
    if (count < command->word_count_min)
        call_fail_usage(call, "missing argument; usage: %s %s", call->program->name, command->synopsis);
    else if (count > command->word_count_max)
        call_fail_usage(call, "unexpected argument \"%s\"; usage: %s %s", call->words[command->word_count_max],
                        call->program->name, command->synopsis);
    else
        *code = EXIT_CODE_OK;
    return *code == EXIT_CODE_OK;
}

/* Word processors and web pages turn "--" into a long dash. */
static void warn_of_long_dashes(const struct call *call, const struct flag *flags, unsigned word_count)
{
    for (unsigned i = 0; i < word_count; i++) {
        const char *word = call->words[i];
        if (strncmp(word, "\xe2\x80\x93", 3) != 0 && strncmp(word, "\xe2\x80\x94", 3) != 0)
            continue;
        const char *name = word + 3 + (word[3] == '-');
        if (is_among(flags, name))
            call_warn(call, "warning: \"%s\" begins with a long dash, so it is no flag; the flag is --%s", word, name);
    }
}

static void note_hint(const struct call *call, const struct flag *flags)
{
    struct hint_flags *hint = call->hint;
    *hint = (struct hint_flags){.words = call->words, .word_count = call->word_count};
    for (const struct flag *flag = flags; flag->name; flag++)
        for (unsigned i = 0; i < HINT_FLAG_COUNT; i++)
            if (flag->kind == FLAG_TEXT && strcmp(flag->name, HINT_FLAG_NAMES[i]) == 0)
                hint->values[i] = *(const char **)flag->to;
    /* The variable may have been set for this one command. The settings file goes first; call_open() reads it. */
    if (call->program->has_pool_flag && !call->flags.pool && !call->flags.config)
        hint->values[HINT_POOL] = getenv("AREG_POOL");
}

bool call_parse(struct call *call, const struct flag *own, enum exit_code *code)
{
    struct flag flags[FLAG_COUNT_MAX];
    struct command_line line;
    char why[COMMAND_LINE_WHY_BYTES];
    char variable_why[COMMAND_LINE_WHY_BYTES];
    char timeout_help[TIMEOUT_HELP_BYTES];
    list_flags(call, own, timeout_help, flags);
    const char *prefix = call->command ? call->command->variable_prefix : NULL;
    const enum areg_error variable_error = prefix ? command_line_read_environment(own, prefix, variable_why) : AREG_OK;
    const enum areg_error error = command_line_parse(flags, call->argc, call->argv, &line, why);
    *code = EXIT_CODE_OK;
    if (call->flags.help && call->command)
        print_command_help(call, flags);
    else if (call->flags.help)
        print_program_help(call->program, stdout);
    else if (call->flags.version)
        printf("%s %d.%d.%d\n", call->program->name, AREG_VERSION_MAJOR, AREG_VERSION_MINOR, AREG_VERSION_PATCH);
    else if (error || variable_error)
        *code = call_fail_usage(call, "%s", error ? why : variable_why);
    else if (!call->command)
        *code = call_fail_usage(call, "a command is missing; %s --help lists all", call->program->name);
    else {
        call->flags.is_timeout_given = call->flags.timeout_ms > 0;
        if (!call->flags.is_timeout_given)
            call->flags.timeout_ms = call->command->timeout_ms;
        if (!take_words(call, &line, code))
            return false;
        warn_of_long_dashes(call, flags, line.word_count);
        /* A service puts these warnings into its log. */
        for (size_t position = 0; !prefix && environment_next_warning(&position, why);)
            call_warn(call, "warning: %s", why);
        if (call->hint)
            note_hint(call, flags);
        return true;
    }
    return false;
}

/* ---------------------------------------------------------------- the command */

static const struct flag *find_flag(const struct flag *flags, const char *argument)
{
    for (; flags->name; flags++) {
        const char letter[] = {'-', flags->letter, 0};
        if ((strncmp(argument, "--", 2) == 0 && strcmp(argument + 2, flags->name) == 0) ||
            (flags->letter && strcmp(argument, letter) == 0))
            return flags;
    }
    return NULL;
}

/*
 * Remove the command's name from the command line, and return it: the first word that is not the value of a common
 * flag; NULL: there is none. The flags of commands are not known yet, so a word behind one of them may be its value.
 */
static const char *take_name(struct call *call, bool *follows_own_flag)
{
    struct flag flags[FLAG_COUNT_MAX];
    char timeout_help[TIMEOUT_HELP_BYTES];
    list_flags(call, NULL, timeout_help, flags);
    *follows_own_flag = false;
    for (int i = 0; i < call->argc; i++) {
        char *const argument = call->argv[i];
        if (argument[0] != '-') {
            memmove(&call->argv[i], &call->argv[i + 1], (size_t)(call->argc - i) * sizeof call->argv[0]);
            call->argc--;
            return argument;
        }
        const struct flag *flag = find_flag(flags, argument);
        *follows_own_flag = !flag && !strchr(argument, '=');
        i += flag && flag->kind != FLAG_SWITCH;
    }
    return NULL;
}

static enum exit_code refuse_unknown(const struct call *call, const char *name, bool follows_own_flag)
{
    const char *names[COMMAND_COUNT_MAX + 1] = {0};
    for (unsigned i = 0; call->program->commands[i]; i++) {
        CHECK(i < COMMAND_COUNT_MAX);
        names[i] = call->program->commands[i]->name;
    }
    if (text_find(name, call->program->unsupported_commands) >= 0)
        return call_fail_usage(call, "%s is not supported by this version; available commands: %s", name,
                               text_list(names).text);
    const char *near = text_suggest(name, names);
    if (near)
        return call_fail_usage(call, "unknown command \"%s\" (did you mean %s?)", name, near);
    return call_fail_usage(call, "unknown command \"%s\"%s; available commands: %s", name,
                           follows_own_flag ? " (the command comes first, then its flags)" : "", text_list(names).text);
}

static enum exit_code run(struct call *call)
{
    enum exit_code code;
    bool follows_own_flag;
    const char *name = take_name(call, &follows_own_flag);
    if (!name) {
        call_parse(call, NULL, &code);
        return code;
    }
    for (const struct command *const *command = call->program->commands; *command; command++)
        if (strcmp(name, (*command)->name) == 0) {
            call->command = *command;
            return call->command->run(call);
        }
    /* Asking for help is never an error. */
    for (int i = 0; i < call->argc; i++)
        if (strcmp(call->argv[i], "--help") == 0 || strcmp(call->argv[i], "-h") == 0) {
            print_program_help(call->program, stdout);
            return EXIT_CODE_OK;
        }
    return refuse_unknown(call, name, follows_own_flag);
}

int program_main(struct call *call, int argc, char **argv)
{
    standard_fds_reserve();
    if (argc < 2) {
        print_program_help(call->program, stderr);
        return EXIT_CODE_USAGE;
    }
    call->begin_ns = clock_now_ns();
    call->argc = argc - 1;
    call->argv = argv + 1;
    struct hint_flags hint = {0};
    call->hint = &hint;
    const enum exit_code code = run(call);
    call->hint = NULL;
    return standard_fds_finish(call->program->name, code);
}

/* ---------------------------------------------------------------- the cluster */

bool call_names_cluster(const struct call *call)
{
    return call->flags.seeds || call->flags.config || cluster_choice_environment();
}

static enum exit_code open_choice(const struct call *call, const struct cluster_choice *choice,
                                  struct areg_client **client)
{
    if (!choice->where)
        return call_fail_usage(call,
                               "which cluster? Give --seeds tcp://HOST:PORT, --config FILE with seeds, or AREG_SEEDS");
    char detail[512];
    const struct areg_options options = {
        .timeout_ms = call->flags.timeout_ms > 0 ? (uint32_t)call->flags.timeout_ms : choice->timeout_ms,
        .inflight_max = call->flags.inflight_max,
        .detail = detail,
        .detail_bytes = sizeof detail,
    };
    const struct areg_keys keys = {choice->keys.secret, call->flags.values ? call->flags.values : choice->keys.values};
    enum areg_error error = areg_open_with_keys(client, choice->where, &options, &keys);
    const char *pool = call->program->has_pool_flag ? choice->pool : "";
    if (!error && pool && (error = areg_use_pool(*client, pool)) != AREG_OK) {
        snprintf(detail, sizeof detail, "%s", areg_detail(*client));
        areg_close(*client);
        *client = NULL;
    }
    return error ? call_fail_error(call, error, "%s", detail) : EXIT_CODE_OK;
}

bool call_open(const struct call *call, struct areg_client **client, enum exit_code *code)
{
    const struct cluster_flags flags = {call->flags.seeds, call->flags.config, call->flags.secret, call->flags.pool};
    struct cluster_choice choice;
    char why[WHERE_WHY_BYTES];
    const enum areg_error error = cluster_choice_init(&choice, flags, why);
    if (!error && call->hint && call->program->has_pool_flag && !choice.pool)
        call->hint->values[HINT_POOL] = getenv("AREG_POOL");
    const enum exit_code outcome = error ? call_fail_error(call, error, "%s", why) : open_choice(call, &choice, client);
    cluster_choice_fini(&choice);
    if (outcome) {
        *code = outcome;
        return false;
    }
    if (call->flags.hub_count > 1)
        (void)!areg_hubs_set(*client, (uint32_t)call->flags.hub_count); /* A new handle has no reason to refuse. */
    if (call->program->check_words)
        call->program->check_words(call, *client);
    return true;
}

enum exit_code call_run_group(struct call *call, const struct program *group)
{
    static const char *const unsupported_commands[] = {NULL};
    struct program program = *call->program;
    program.name = group->name;
    program.help_begin = group->help_begin;
    program.help_end = group->help_end;
    program.commands = group->commands;
    program.unsupported_commands = unsupported_commands;
    struct call inner = {.program = &program};
    const int code = program_main(&inner, call->argc + 1, call->argv - 1);
    clearerr(stdout); /* A failed write has been reported. */
    return (enum exit_code)code;
}
