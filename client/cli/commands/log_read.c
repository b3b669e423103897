/*
 * areg log read and areg log follow: print records. Neither skips a record without a message.
 */
#include "client/cli/commands/log.h"
#include "core/minmax.h"
#include "core/text/escape.h"

#include <inttypes.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

/* While no record arrives, follow checks this often whether its output is still open. */
enum { FOLLOW_WAIT_MS = 500 };

struct reader {
    const struct call *call;
    struct areg_read_options options;
    uint64_t from; /* AREG_LOG_END: --from was not given */
    uint64_t count_max;
    bool prints_lines;
    bool prints_raw;
    bool is_following;
    uint64_t printed_count;
    uint64_t reached; /* the highest position that the log has had */
};

/* Parse the flags of both commands, and the one in which they differ. */
static bool parse(struct call *call, struct reader *reader, struct flag own, enum exit_code *code)
{
    *reader = (struct reader){.call = call, .from = AREG_LOG_END, .count_max = UINT64_MAX};
    const struct flag flags[] = {
        {"from", 0, FLAG_COUNT, &reader->from, "POSITION", "begin at POSITION (default: the oldest record)", 0,
         AREG_LOG_END - 1},
        own,
        {"tag", 0, FLAG_COUNT, &reader->options.tag, "N", "only records with this tag", 1, 0},
        {"count", 'n', FLAG_COUNT, &reader->count_max, "N", "exit after N records (default: no limit)", 1, 0},
        {"lines", 0, FLAG_SWITCH, &reader->prints_lines, NULL, "print only each record's exact bytes, and a newline", 0,
         0},
        {"raw", 0, FLAG_SWITCH, &reader->prints_raw, NULL, "like --lines, without the newline", 0, 0},
        {0}};
    if (!call_parse(call, flags, code))
        return false;
    if (reader->prints_lines + reader->prints_raw + call->flags.json > 1)
        *code = call_fail_usage(call, "give only one of --lines, --raw and --json");
    return *code == EXIT_CODE_OK;
}

static bool wants_more(const struct reader *reader)
{
    return reader->printed_count < reader->count_max && !ferror(stdout) && !cli_log_is_interrupted();
}

static void print_tags(const struct areg_record *record)
{
    for (size_t i = 0; i < record->tag_count; i++)
        printf("%s%" PRIu64, i > 0 ? "," : "", record->tags[i]);
}

static void print_json(const struct reader *reader, const struct areg_record *record)
{
    if (reader->is_following)
        fputs("{\"v\":1,", stdout);
    else
        fputs(reader->printed_count > 0 ? ",{" : "{", stdout);
    printf("\"position\":%" PRIu64 ",\"tags\":[", record->position);
    print_tags(record);
    fputs("],", stdout);
    cli_print_escaped_member("value", record->data, record->data_bytes);
    fputs(reader->is_following ? "}\n" : "}", stdout);
}

static bool print_record(const struct areg_record *record, void *arg)
{
    struct reader *reader = arg;
    if (reader->call->flags.json) {
        print_json(reader, record);
    } else if (reader->prints_lines || reader->prints_raw) {
        if (record->data_bytes > 0)
            fwrite(record->data, 1, record->data_bytes, stdout);
        if (reader->prints_lines)
            putchar('\n');
    } else {
        printf("%" PRIu64 "\t", record->position);
        print_tags(record);
        fputs(record->tag_count > 0 ? "\t" : "-\t", stdout);
        escape_print_bytes(stdout, record->data, record->data_bytes);
        putchar('\n');
    }
    reader->reached = u64_max(reader->reached, record->position);
    reader->printed_count++;
    return wants_more(reader);
}

static enum areg_error print_next(struct areg_client *client, struct reader *reader)
{
    const char *log = reader->call->words[0];
    const uint64_t from = reader->from == AREG_LOG_END ? 0 : reader->from;
    return areg_log_next(client, log, strlen(log), from, &reader->options, print_record, reader, &reader->from);
}

/* ---------------------------------------------------------------- read */

static enum exit_code run_read(struct call *call)
{
    bool is_backward = false;
    const struct flag own = {
        "backward", 0, FLAG_SWITCH, &is_backward, NULL, "read towards older records, by default from the newest", 0, 0};
    struct reader reader;
    enum exit_code code;
    struct areg_client *client;
    if (!parse(call, &reader, own, &code) || !call_open(call, &client, &code))
        return code;
    if (call->flags.json) {
        cli_log_begin_json(call);
        fputs(",\"records\":[", stdout);
    }
    const char *log = call->words[0];
    const enum areg_error error =
        is_backward ? areg_log_prev(client, log, strlen(log), reader.from, &reader.options, print_record, &reader)
                    : print_next(client, &reader);
    cli_end_json_list(call, error);
    if (error == AREG_ESTALE)
        code = call_fail_error(call, error,
                               "position %" PRIu64
                               " was trimmed; without --from, read begins at the oldest record that is kept",
                               reader.from);
    else if (error)
        code = cli_log_fail(call, client, error);
    cli_close(call, client);
    return code;
}

const struct command command_log_read = {
    .name = "read",
    .synopsis = "read [FLAG...] LOG",
    .summary = "print records, forward or backward",
    .text = "Print the records of LOG, one on each line: position, tags (- for none) and value, separated by tabs.\n"
            "Backslashes and bytes that are not printable text appear as \\xNN. Exit code 5 means that the next\n"
            "record was trimmed.",
    .examples = "  areg log read orders --tag 7\n"
                "  areg log read orders --backward -n 10\n"
                "  areg log read orders --from 17 -n 1 --raw > order.json\n",
    .word_count_min = 1,
    .word_count_max = 1,
    .run = run_read,
};

/* ---------------------------------------------------------------- follow */

static bool is_output_closed(int wait_ms)
{
    struct pollfd output = {.fd = STDOUT_FILENO};
    return poll(&output, 1, wait_ms) > 0;
}

static enum areg_error skip_trimmed(struct areg_client *client, struct reader *reader)
{
    const struct call *call = reader->call;
    uint64_t trimmed;
    const enum areg_error error = areg_log_tail(client, call->words[0], strlen(call->words[0]), NULL, NULL, &trimmed);
    if (error)
        return error;
    call_warn(call, "positions %" PRIu64 " to %" PRIu64 " were trimmed before they were read; continuing after them",
              reader->from, trimmed);
    reader->from = trimmed + 1;
    return AREG_OK;
}

/* AREG_ESTALE if the tail has gone back, which only deleting the log can cause. */
static enum areg_error check_tail(struct areg_client *client, struct reader *reader)
{
    const char *log = reader->call->words[0];
    uint64_t last;
    const enum areg_error error = areg_log_tail(client, log, strlen(log), NULL, &last, NULL);
    if (error)
        return error;
    if (last < reader->reached)
        return AREG_ESTALE;
    reader->reached = last;
    return AREG_OK;
}

static enum areg_error follow(struct areg_client *client, struct reader *reader)
{
    bool is_unavailable = false;
    reader->is_following = true;
    reader->options.wait_ms = FOLLOW_WAIT_MS;
    while (wants_more(reader) && !is_output_closed(is_unavailable ? FOLLOW_WAIT_MS : 0)) {
        const uint64_t earlier_count = reader->printed_count;
        enum areg_error error = print_next(client, reader);
        fflush(stdout);
        if (error == AREG_ESTALE)
            error = skip_trimmed(client, reader);
        else if (!error && reader->printed_count == earlier_count)
            error = check_tail(client, reader);
        if (error && error != AREG_EUNAVAIL)
            return error;
        if (error && !is_unavailable)
            call_say(reader->call, "the log is unavailable; retrying: %s", areg_detail(client));
        if (!error && is_unavailable)
            call_say(reader->call, "the log is available again");
        is_unavailable = error != AREG_OK;
    }
    return AREG_OK;
}

static enum exit_code run_follow(struct call *call)
{
    bool wants_new = false;
    const struct flag own = {"new", 0, FLAG_SWITCH, &wants_new, NULL, "begin after the newest record", 0, 0};
    struct reader reader;
    enum exit_code code;
    struct areg_client *client;
    if (!parse(call, &reader, own, &code))
        return code;
    if (wants_new && reader.from != AREG_LOG_END)
        return call_fail_usage(call, "give only one of --from and --new");
    if (!cli_log_open(call, &client, &code))
        return code;
    /* This first read is not retried, so that a wrong address is an error. */
    enum areg_error error = check_tail(client, &reader);
    if (!error && wants_new) {
        reader.from = reader.reached + 1;
        call_say(call, "waiting for records after position %" PRIu64, reader.reached);
    }
    if (!error)
        error = follow(client, &reader);
    if (error == AREG_ESTALE)
        code = call_fail_error(call, error,
                               "the log was deleted after position %" PRIu64
                               "; to read a new log of this name, follow it from its beginning",
                               reader.reached);
    else if (error && !cli_log_is_interrupted())
        code = cli_log_fail(call, client, error);
    cli_log_close(call, client);
    return code;
}

const struct command command_log_follow = {
    .name = "follow",
    .synopsis = "follow [FLAG...] LOG",
    .summary = "print records, and wait for more",
    .text = "Print the records of LOG as read does, then each new one, until Ctrl-C or until the output is closed.\n"
            "Once started, it retries through any outage. If records are trimmed before they are read, it warns on\n"
            "stderr and continues. Exit code 5 means that the log was deleted.\n"
            "--json prints one document for each record, each on its own line.",
    .examples = "  areg log follow orders\n"
                "  areg log follow orders --new --tag 7 --json\n",
    .word_count_min = 1,
    .word_count_max = 1,
    .run = run_follow,
};
