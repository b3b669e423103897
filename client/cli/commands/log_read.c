/*
 * areg log read and areg log follow: print records. Neither skips a record without a message.
 */
#include "client/cli/commands/log.h"
#include "core/text/escape.h"
#include "core/text/json_writer.h"

#include <inttypes.h>
#include <string.h>

enum { OUTAGE_PAUSE_MS = 500 };

struct reader {
    const struct call *call;
    struct areg_read_options options;
    struct areg_client *client;
    struct areg_log_cursor cursor; /* at AREG_LOG_END if --from was not given */
    uint64_t count_max;
    bool prints_lines;
    bool prints_raw;
    bool is_following;
    struct json_writer json; /* of "log read --json": inside the array of records */
    uint64_t printed_count;
    bool is_unavailable;
    struct log_tail tail;       /* as last read */
    char detail[CLI_WHY_BYTES]; /* of the last error */
};

/* Parse the flags of both commands, and the one in which they differ. */
static bool parse(struct call *call, struct reader *reader, struct flag own, enum exit_code *code)
{
    *reader = (struct reader){.call = call, .cursor = {.position = AREG_LOG_END}, .count_max = UINT64_MAX};
    const struct flag flags[] = {
        {"from", 0, FLAG_COUNT, &reader->cursor.position, "POSITION", "begin at POSITION (default: the oldest record)",
         0, AREG_LOG_END - 1},
        {"log-id", 0, FLAG_COUNT, &reader->cursor.log_id, "ID", "fail unless the log has this id, as tail shows it", 0,
         0},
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

static void print_members(struct json_writer *json, const struct areg_record *record, uint64_t log_id)
{
    json_uint(json, "position", record->position);
    cli_json_log_id(json, log_id);
    json_begin_array(json, "tags");
    for (size_t i = 0; i < record->tag_count; i++)
        json_uint(json, NULL, record->tags[i]);
    json_end_array(json);
    json_bytes(json, "value", record->data, record->data_bytes);
}

static void print_json(struct reader *reader, const struct areg_record *record)
{
    if (reader->is_following) {
        struct json_writer json = json_begin_document(stdout);
        print_members(&json, record, reader->cursor.log_id);
        json_end_document(&json);
    } else {
        json_begin_object(&reader->json, NULL);
        print_members(&reader->json, record, reader->cursor.log_id);
        json_end_object(&reader->json);
    }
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
    reader->printed_count++;
    return wants_more(reader);
}

static enum areg_error print_forward(struct reader *reader)
{
    const char *log = reader->call->words[0];
    if (reader->cursor.position == AREG_LOG_END)
        reader->cursor.position = 0;
    const enum areg_error error =
        areg_log_follow(reader->client, log, strlen(log), &reader->cursor, &reader->options, print_record, reader);
    snprintf(reader->detail, sizeof reader->detail, "%s", areg_detail(reader->client));
    return error;
}

static enum areg_error read_tail(struct reader *reader)
{
    return cli_log_tail(reader->call, reader->client, &reader->tail, reader->detail);
}

/* ---------------------------------------------------------------- the causes of AREG_ESTALE, from the tail after it */

static bool is_other_log(const struct reader *reader)
{
    return reader->cursor.log_id != 0 && reader->cursor.log_id != reader->tail.id;
}

static bool is_trimmed(const struct reader *reader)
{
    return !is_other_log(reader) && reader->cursor.position <= reader->tail.trimmed;
}

static enum exit_code fail(const struct reader *reader, enum areg_error error)
{
    const struct call *call = reader->call;
    const uint64_t position = reader->cursor.position;
    char after[sizeof " after position 18446744073709551615"] = "";
    if (error != AREG_ESTALE)
        return cli_fail_why(call, error, reader->detail);
    if (reader->is_following && position > 1)
        snprintf(after, sizeof after, " after position %" PRIu64, position - 1);
    if (is_other_log(reader))
        return call_fail_error(call, error,
                               "the log with id %" PRIu64 " was deleted%s%s; to read a new log of this name from its "
                               "beginning, leave out --from and --log-id",
                               reader->cursor.log_id, after, reader->tail.id ? ", and made anew" : "");
    if (is_trimmed(reader))
        return call_fail_error(call, error,
                               "position %" PRIu64
                               " was trimmed; without --from, read begins at the oldest record that is kept",
                               position);
    return call_fail_error(call, error,
                           "position %" PRIu64 " is beyond the end of the log, at %" PRIu64 "; the log may have been "
                           "deleted or restored. To read it from its oldest record, leave out --from",
                           position, reader->tail.last);
}

/* ---------------------------------------------------------------- read */

/* Print the records of a call on the log, one at a time, and keep the cursor up to date. */
static enum areg_error print_call(struct reader *reader, struct areg_call_request request)
{
    request.key = reader->call->words[0];
    request.key_bytes = strlen(reader->call->words[0]);
    request.id = reader->cursor.log_id;
    request.tag = reader->options.tag;
    request.count_max = 1;
    struct areg_call *running;
    enum areg_error error = areg_call_begin(reader->client, &request, &running);
    snprintf(reader->detail, sizeof reader->detail, "%s", areg_detail(reader->client));
    while (!error) {
        error = (reader->is_following ? cli_log_await_news : cli_log_await)(reader->client, running, reader->detail);
        if (reader->is_following && running->state != AREG_CALL_RUNNING)
            reader->cursor = (struct areg_log_cursor){running->id, running->position};
        if (error || running->state == AREG_CALL_ENDED)
            break;
        reader->cursor.log_id = running->id;
        if (!print_record(running->records, reader))
            break;
        error = areg_call_resume(reader->client, running, AREG_LEAVE, NULL, 0);
    }
    areg_call_free(running);
    return error;
}

/* areg_log_prev() neither takes nor gives the log's id. */
static enum areg_error print_backward(struct reader *reader)
{
    return print_call(reader,
                      (struct areg_call_request){.kind = AREG_CALL_LOG_PREV, .position = reader->cursor.position});
}

static enum exit_code run_read(struct call *call)
{
    bool is_backward = false;
    const struct flag own = {
        "backward", 0, FLAG_SWITCH, &is_backward, NULL, "read towards older records, by default from the newest", 0, 0};
    struct reader reader;
    enum exit_code code;
    if (!parse(call, &reader, own, &code) || !call_open(call, &reader.client, &code))
        return code;
    if (call->flags.json) {
        reader.json = json_begin_document(stdout);
        json_text(&reader.json, "log", call->words[0]);
        json_begin_array(&reader.json, "records");
    }
    enum areg_error error = is_backward ? print_backward(&reader) : print_forward(&reader);
    if (error == AREG_ESTALE) {
        const enum areg_error tail_error = read_tail(&reader);
        error = tail_error ? tail_error : error;
    }
    if (call->flags.json) {
        json_end_array(&reader.json);
        cli_json_outcome(&reader.json, call, error);
        json_end_document(&reader.json);
    }
    if (error)
        code = fail(&reader, error);
    cli_close(call, reader.client);
    return code;
}

const struct command command_log_read = {
    .name = "read",
    .synopsis = "read [FLAG...] LOG",
    .summary = "print records, forward or backward",
    .text = "Print the records of LOG, one on each line: position, tags (- for none) and value, separated by tabs.\n"
            "Backslashes and bytes that are not printable text appear as \\xNN. Exit code 5 means that the next\n"
            "record was trimmed, that --from is beyond the next position, or that the log does not have --log-id.",
    .examples = "  areg log read orders --tag 7\n"
                "  areg log read orders --backward -n 10\n"
                "  areg log read orders --from 17 -n 1 --raw > order.json\n",
    .word_count_min = 1,
    .word_count_max = 1,
    .run = run_read,
};

/* ---------------------------------------------------------------- follow */

/* Whether the error is an outage. Its beginning and its end are reported once. */
static bool note_outage(struct reader *reader, enum areg_error error)
{
    const bool is_unavailable = error == AREG_EUNAVAIL;
    if (is_unavailable && !reader->is_unavailable)
        call_say(reader->call, "the log is unavailable; retrying: %s", reader->detail);
    if (!error && reader->is_unavailable)
        call_say(reader->call, "the log is available again");
    reader->is_unavailable = is_unavailable;
    return is_unavailable;
}

static bool goes_on(const struct reader *reader)
{
    return wants_more(reader) && !cli_log_is_output_closed(reader->is_unavailable ? OUTAGE_PAUSE_MS : 0);
}

/* AREG_ECANCELED if the command is to end first. */
static enum areg_error await_tail(struct reader *reader)
{
    while (goes_on(reader)) {
        const enum areg_error error = read_tail(reader);
        if (!note_outage(reader, error))
            return error;
    }
    return AREG_ECANCELED;
}

static enum areg_error skip_old(struct reader *reader)
{
    const enum areg_error error = await_tail(reader);
    if (error)
        return error;
    if (is_other_log(reader)) {
        reader->cursor.position = 0;
        return AREG_ESTALE;
    }
    reader->cursor = (struct areg_log_cursor){.log_id = reader->tail.id, .position = reader->tail.last + 1};
    call_say(reader->call, "waiting for records after position %" PRIu64, reader->tail.last);
    return AREG_OK;
}

/* After AREG_ESTALE, which stays if it has another cause. */
static enum areg_error skip_trimmed(struct reader *reader)
{
    const enum areg_error error = await_tail(reader);
    if (error || !is_trimmed(reader))
        return error ? error : AREG_ESTALE;
    call_warn(reader->call,
              "positions %" PRIu64 " to %" PRIu64 " were trimmed before they were read; continuing after them",
              reader->cursor.position, reader->tail.trimmed);
    reader->cursor = (struct areg_log_cursor){.log_id = reader->tail.id, .position = reader->tail.trimmed + 1};
    return AREG_OK;
}

/* Waits for as long as the log is idle. After an outage it does not wait, so that the recovery is reported at once. */
static enum areg_error print_next(struct reader *reader)
{
    const uint64_t position = reader->cursor.position;
    const struct areg_call_request request = {.kind = AREG_CALL_LOG_NEXT,
                                              .flags = AREG_CALL_FAIL_FAST,
                                              .wait_ms = reader->is_unavailable ? AREG_NO_WAIT : AREG_FOREVER,
                                              .position = position == AREG_LOG_END ? 0 : position};
    return print_call(reader, request);
}

static enum areg_error follow(struct reader *reader)
{
    while (goes_on(reader)) {
        enum areg_error error = print_next(reader);
        fflush(stdout);
        if (error == AREG_ESTALE)
            error = skip_trimmed(reader);
        if (!note_outage(reader, error) && error)
            return error;
    }
    return AREG_OK;
}

static enum exit_code run_follow(struct call *call)
{
    bool wants_new = false;
    const struct flag own = {"new", 0, FLAG_SWITCH, &wants_new, NULL, "begin after the newest record", 0, 0};
    struct reader reader;
    enum exit_code code;
    if (!parse(call, &reader, own, &code))
        return code;
    if (wants_new && reader.cursor.position != AREG_LOG_END)
        return call_fail_usage(call, "give only one of --from and --new");
    if (!cli_log_open(call, &reader.client, &code))
        return code;
    reader.is_following = true;
    enum areg_error error = wants_new ? skip_old(&reader) : AREG_OK;
    if (!error)
        error = follow(&reader);
    if (error && error != AREG_ECANCELED)
        code = fail(&reader, error);
    else if (cli_log_is_interrupted() && reader.count_max != UINT64_MAX && reader.printed_count < reader.count_max)
        code = call_fail_error(call, AREG_ECANCELED, "interrupted after %" PRIu64 " of %" PRIu64 " records",
                               reader.printed_count, reader.count_max);
    cli_log_close(call, reader.client);
    return code;
}

const struct command command_log_follow = {
    .name = "follow",
    .synopsis = "follow [FLAG...] LOG",
    .summary = "print records, and wait for more",
    .text = "Print the records of LOG as read does, then each new one, until Ctrl-C or until the output is closed.\n"
            "It waits through any outage. If records are trimmed before they are read, it warns on stderr and\n"
            "continues. Exit code 5 means that the log was deleted, or that --from is beyond the next position.\n"
            "To go on later, give --log-id with --from: a new log of this name may have the same positions.\n"
            "--json prints one document for each record, each on its own line.",
    .examples = "  areg log follow orders\n"
                "  areg log follow orders --new --tag 7 --json\n"
                "  areg log follow orders --from 18 --log-id 7215463091158604113\n",
    .word_count_min = 1,
    .word_count_max = 1,
    .run = run_follow,
};
