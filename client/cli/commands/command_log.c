/*
 * areg log: finds its command, and has the small ones: tail, trim and del.
 */
#include "client/cli/commands/log.h"

#include "client/cli/commands/batch.h"

#include <inttypes.h>
#include <signal.h>
#include <stdatomic.h>
#include <string.h>

/* ---------------------------------------------------------------- for all commands */

static struct areg_client *_Atomic open_client;
static atomic_bool is_interrupted;

static void interrupt(int number)
{
    (void)number;
    struct areg_client *client = open_client;
    is_interrupted = true;
    if (client)
        areg_interrupt(client);
}

static void catch_once(int number)
{
    const struct sigaction action = {.sa_handler = interrupt, .sa_flags = (int)SA_RESETHAND};
    sigaction(number, &action, NULL);
}

bool cli_log_open(const struct call *call, struct areg_client **client, enum exit_code *code)
{
    if (!call_open(call, client, code))
        return false;
    open_client = *client;
    catch_once(SIGINT);
    catch_once(SIGTERM);
    return true;
}

void cli_log_close(const struct call *call, struct areg_client *client)
{
    open_client = NULL;
    cli_close(call, client);
}

bool cli_log_is_interrupted(void)
{
    return is_interrupted;
}

const char *cli_log_why(const struct areg_client *client, enum areg_error error, char why[CLI_LOG_WHY_BYTES])
{
    const char *detail = is_interrupted ? "interrupted" : areg_detail(client);
    const bool lacks_quorum = error == AREG_EUNAVAIL || error == AREG_EMAYBE;
    const char *sentence = lacks_quorum ? "no quorum of hosts answered in time" : areg_strerror(error);
    /* A list of hosts needs the error's sentence. Other details are complete, and the sentence may not fit them. */
    if (strstr(detail, "://"))
        snprintf(why, CLI_LOG_WHY_BYTES, "%s: %s", sentence, detail);
    else
        snprintf(why, CLI_LOG_WHY_BYTES, "%s", detail[0] ? detail : sentence);
    return why;
}

enum exit_code cli_log_fail(const struct call *call, const struct areg_client *client, enum areg_error error)
{
    char why[CLI_LOG_WHY_BYTES];
    return call_fail_error(call, error, "%s%s", cli_log_why(client, error, why),
                           error == AREG_EUNAVAIL && call->command->is_write ? "; nothing was written" : "");
}

void cli_log_begin_json(const struct call *call)
{
    fputs("{\"v\":1,", stdout);
    cli_print_escaped_member("log", call->words[0], strlen(call->words[0]));
}

/* ---------------------------------------------------------------- tail */

static enum exit_code run_tail(struct call *call)
{
    enum exit_code code;
    struct areg_client *client;
    if (!call_parse(call, NULL, &code) || !call_open(call, &client, &code))
        return code;
    uint64_t last;
    uint64_t trimmed;
    const enum areg_error error = areg_log_tail(client, call->words[0], strlen(call->words[0]), NULL, &last, &trimmed);
    if (error) {
        code = cli_log_fail(call, client, error);
    } else if (call->flags.json) {
        cli_log_begin_json(call);
        printf(",\"last\":%" PRIu64 ",\"trimmed\":%" PRIu64 "}\n", last, trimmed);
    } else {
        printf("%" PRIu64 "\n", last);
    }
    cli_close(call, client);
    return code;
}

static const struct command command_log_tail = {
    .name = "tail",
    .synopsis = "tail [FLAG...] LOG",
    .summary = "print the position of the last record",
    .text = "Print the position of the last record that was appended to LOG, or 0 for a new log. --json also shows\n"
            "the last position that was trimmed. For the last records themselves, use read --backward.",
    .examples = "  areg log tail orders\n",
    .word_count_min = 1,
    .word_count_max = 1,
    .run = run_tail,
};

/* ---------------------------------------------------------------- trim */

static enum exit_code run_trim(struct call *call)
{
    uint64_t before = AREG_LOG_END;
    bool trims_all = false;
    const struct flag flags[] = {
        {"before", 0, FLAG_COUNT, &before, "POSITION", "remove the records below POSITION", 0, AREG_LOG_END - 1},
        {"all", 0, FLAG_SWITCH, &trims_all, NULL, "remove all records", 0, 0},
        {0}};
    enum exit_code code;
    struct areg_client *client;
    if (!call_parse(call, flags, &code))
        return code;
    if (trims_all == (before != AREG_LOG_END))
        return call_fail_usage(call, "give either --before POSITION or --all");
    if (!cli_log_open(call, &client, &code))
        return code;
    const char *log = call->words[0];
    uint64_t last;
    enum areg_error error = areg_log_tail(client, log, strlen(log), NULL, &last, NULL);
    /* One digit too many must not empty the log. */
    const bool is_beyond = !error && !trims_all && before > last + 1;
    if (trims_all)
        before = last + 1;
    if (!error && !is_beyond)
        error = areg_log_trim(client, log, strlen(log), before, NULL);
    if (is_beyond) {
        code = call_fail_error(
            call, AREG_EINVAL,
            "the log ends at position %" PRIu64 "; nothing was removed. To remove all records, use --all", last);
    } else if (error == AREG_EMAYBE) {
        char why[CLI_LOG_WHY_BYTES];
        code =
            call_fail_error(call, error, "outcome unknown: %s. To complete the trim, repeat it with --before %" PRIu64,
                            cli_log_why(client, error, why), before);
    } else if (error) {
        code = cli_log_fail(call, client, error);
    } else if (call->flags.json) {
        cli_log_begin_json(call);
        printf(",\"before\":%" PRIu64 "}\n", before);
    }
    cli_log_close(call, client);
    return code;
}

static const struct command command_log_trim = {
    .name = "trim",
    .synopsis = "trim [FLAG...] LOG --before POSITION|--all",
    .summary = "remove old records",
    .text = "Remove the oldest records of LOG for ever, and free their space. The other records keep their positions.",
    .examples = "  areg log trim orders --before 17\n",
    .is_write = true,
    .word_count_min = 1,
    .word_count_max = 1,
    .run = run_trim,
};

/* ---------------------------------------------------------------- del */

/* The head goes last, so that no new log of this name begins while its registers would still be deleted. */
static enum exit_code delete_log(const struct call *call, struct areg_client *client)
{
    const char *log = call->words[0];
    enum areg_error error = areg_log_tail(client, log, strlen(log), NULL, NULL, NULL);
    if (error && error != AREG_ECORRUPT)
        return cli_log_fail(call, client, error);
    uint64_t count;
    /* The keys of all other registers begin with the name and a zero byte. */
    const enum exit_code code = batch_delete_prefix(call, client, slice_borrow(log, strlen(log) + 1), &count);
    if (code)
        return call_fail(call, code, "the log may be partly deleted; repeat the command");
    error = areg_del(client, log, strlen(log), NULL, NULL);
    if (error) {
        char why[CLI_LOG_WHY_BYTES];
        return call_fail_error(call, error, "the log may be partly deleted; repeat the command: %s",
                               cli_log_why(client, error, why));
    }
    if (call->flags.json) {
        cli_log_begin_json(call);
        puts("}");
    }
    return EXIT_CODE_OK;
}

static enum exit_code run_del(struct call *call)
{
    enum exit_code code;
    struct areg_client *client;
    if (!call_parse(call, NULL, &code) || !call_open(call, &client, &code))
        return code;
    code = delete_log(call, client);
    cli_close(call, client);
    return code;
}

static const struct command command_log_del = {
    .name = "del",
    .synopsis = "del [FLAG...] LOG",
    .summary = "remove a log with all its records",
    .text = "Delete all registers of LOG, even if some are lost. Stop the log's clients first. The next append begins\n"
            "a new log, at position 1.",
    .examples = "  areg log del orders\n",
    .is_write = true,
    .word_count_min = 1,
    .word_count_max = 1,
    .run = run_del,
};

/* ---------------------------------------------------------------- log */

/* The rest of the command line is that of a program with its own commands. */
static enum exit_code run_log(struct call *call)
{
    static const struct command *const commands[] = {&command_log_append,
                                                     &command_log_read,
                                                     &command_log_tail,
                                                     &command_log_trim,
                                                     &command_log_follow,
                                                     &command_log_del,
                                                     NULL};
    static const char *const unsupported_commands[] = {NULL};
    struct program program = *call->program;
    program.name = "areg log";
    program.help_begin =
        "usage: areg log COMMAND [FLAG...] LOG [WORD...]\n\n"
        "A log is a sequence of records, in the same order for all readers. Positions begin at 1 and rise, with\n"
        "gaps. The name LOG is a key in a decided pool; the first append creates the log.\n\ncommands:\n";
    program.help_end = "\nFor the flags of a command: areg log COMMAND --help. For exit codes: areg --help.\n\n"
                       "examples:\n"
                       "  areg log append orders \"2 apples\"\n"
                       "  areg log follow orders\n";
    program.commands = commands;
    program.unsupported_commands = unsupported_commands;
    struct call inner = {.program = &program};
    const int code = program_main(&inner, call->argc + 1, call->argv - 1);
    clearerr(stdout); /* A failed write has been reported. */
    return (enum exit_code)code;
}

const struct command command_log = {
    .name = "log",
    .summary = "append to an ordered log; read, follow, trim or delete it",
    .run = run_log,
};
