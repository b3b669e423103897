/*
 * areg log append: appends its arguments in one step, or the lines of stdin as they arrive.
 */
#include "client/cli/commands/log.h"

#include "client/cli/commands/content.h"
#include "client/cli/commands/doubts.h"
#include "core/text/json_writer.h"
#include "core/text/saved.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { READ_BYTES = 64 << 10, INPUT_WAIT_MS = 500 };

struct appender {
    const struct call *call;
    struct areg_client *client;
    uint64_t tags[AREG_LOG_TAGS_MAX];
    size_t tag_count;
    struct areg_append_options options;
    uint64_t position; /* of the last record that was appended; before that, the value of --after */
    uint64_t appended_count;
    struct areg_record batch[AREG_LOG_BATCH_MAX];
    size_t batch_count;
    bool has_warned;
};

static bool parse_tags(struct appender *appender, const char *text)
{
    while (appender->tag_count < AREG_LOG_TAGS_MAX && isdigit((unsigned char)text[0])) {
        char *end;
        errno = 0;
        const uint64_t tag = strtoull(text, &end, 10);
        if (errno || tag == 0)
            return false;
        appender->tags[appender->tag_count++] = tag;
        if (*end != ',')
            return *end == 0;
        text = end + 1;
    }
    return false;
}

/* Report an error, and how much of the input is in the log. */
static enum exit_code fail(const struct appender *appender, enum areg_error error, const char *why)
{
    const struct call *call = appender->call;
    const uint64_t count = appender->appended_count;
    if (error == AREG_EMAYBE)
        return call_fail_error(call, error,
                               "outcome unknown: records %" PRIu64 " to %" PRIu64
                               " of the input may be appended now, later, or never. Check with \"areg log read %s\" "
                               "before you repeat them: %s",
                               count + 1, count + appender->batch_count, cli_quote_key(call).text, why);
    if (count == 0)
        return call_fail_error(call, error, "%s%s", why, strstr(why, "nothing was") ? "" : "; nothing was appended");
    return call_fail_error(
        call, error, "the input was appended only up to line %" PRIu64 ", at position %" PRIu64 ". For the rest: %s",
        count, appender->position, why);
}

static void add(struct appender *appender, const void *data, size_t data_bytes)
{
    appender->batch[appender->batch_count++] = (struct areg_record){
        .tags = appender->tags, .tag_count = appender->tag_count, .data = data, .data_bytes = data_bytes};
}

static void add_line(struct appender *appender, const char *line, size_t bytes, bool is_ended)
{
    const struct slice text = slice_borrow(line, bytes);
    const char *doubt = doubt_of_begin(text);
    doubt = doubt ? doubt : doubt_of_end(text, is_ended);
    add(appender, line, bytes);
    if (doubt && !appender->has_warned)
        call_warn(appender->call, "warning: line %" PRIu64 " %s", appender->appended_count + appender->batch_count,
                  doubt);
    appender->has_warned |= doubt != NULL;
}

static enum exit_code append_batch(struct appender *appender)
{
    if (appender->batch_count == 0)
        return EXIT_CODE_OK;
    const char *log = appender->call->words[0];
    uint64_t position;
    const enum areg_error error = areg_log_append(appender->client, log, strlen(log), appender->batch,
                                                  appender->batch_count, &appender->options, &position);
    if (error) {
        char why[CLI_WHY_BYTES];
        return fail(appender, error, cli_log_why(appender->client, error, why));
    }
    appender->position = position;
    appender->appended_count += appender->batch_count;
    appender->batch_count = 0;
    return EXIT_CODE_OK;
}

static enum exit_code append_words(struct appender *appender)
{
    const struct call *call = appender->call;
    struct areg_value *values[AREG_LOG_BATCH_MAX] = {0};
    const unsigned count = call->word_count > 1 ? call->word_count - 1 : 1;
    enum exit_code code = EXIT_CODE_OK;
    for (unsigned i = 0; i < count && !code; i++) {
        char why[CONTENT_WHY_BYTES];
        const enum areg_error error = content_read(call->word_count > 1 ? call->words[i + 1] : "-", &values[i], why);
        if (error)
            code = fail(appender, error, why);
        else
            add(appender, areg_value_data(values[i]), areg_value_bytes(values[i]));
    }
    if (!code && cli_log_open(call, &appender->client, &code)) {
        code = append_batch(appender);
        cli_log_close(call, appender->client);
    }
    for (unsigned i = 0; i < count; i++)
        areg_value_free(values[i]);
    return code;
}

/* `text` has the beginning of a line, then `new_bytes` more. Append its whole lines, and keep the rest. */
static enum exit_code append_whole_lines(struct appender *appender, char *text, size_t *kept_bytes, size_t new_bytes)
{
    const char *const end = text + *kept_bytes + new_bytes;
    const char *line = text;
    enum exit_code code = EXIT_CODE_OK;
    for (const char *at = text + *kept_bytes; at < end && !code; at++) {
        if (*at != '\n')
            continue;
        add_line(appender, line, (size_t)(at - line), true);
        line = at + 1;
        if (appender->batch_count == AREG_LOG_BATCH_MAX)
            code = append_batch(appender);
    }
    if (!code)
        code = append_batch(appender);
    *kept_bytes = (size_t)(end - line);
    memmove(text, line, *kept_bytes);
    return code;
}

static enum exit_code append_stdin(struct appender *appender, char *text)
{
    size_t kept_bytes = 0;
    while (!cli_log_is_interrupted()) {
        /* A signal that arrives just before read() would not interrupt it. Ctrl-C also ends the writer of a pipe,
         * and that is not the end of the input. */
        struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
        if (poll(&input, 1, INPUT_WAIT_MS) <= 0 || cli_log_is_interrupted())
            continue;
        const ssize_t new_bytes = read(STDIN_FILENO, text + kept_bytes, READ_BYTES);
        if (new_bytes < 0 && errno == EINTR)
            continue;
        if (new_bytes < 0)
            return fail(appender, AREG_EIO, "stdin cannot be read");
        if (appender->appended_count == 0 && saved_is_utf16(text, kept_bytes + (size_t)new_bytes))
            return fail(appender, AREG_EINVAL, "the input is in UTF-16, and nothing was appended; " UTF16_REMEDY);
        if (new_bytes == 0 && kept_bytes > 0)
            add_line(appender, text, kept_bytes, false);
        if (new_bytes == 0)
            return append_batch(appender);
        const enum exit_code code = append_whole_lines(appender, text, &kept_bytes, (size_t)new_bytes);
        if (code)
            return code;
        if (kept_bytes > AREG_VALUE_BYTES_MAX)
            return fail(appender, AREG_ETOOBIG, "a line is larger than 16 MiB");
    }
    return fail(appender, AREG_ECANCELED, "interrupted");
}

static enum exit_code append_lines(struct appender *appender)
{
    enum exit_code code;
    char *text = malloc(AREG_VALUE_BYTES_MAX + READ_BYTES);
    if (!text)
        return fail(appender, AREG_ENOMEM, areg_strerror(AREG_ENOMEM));
    if (cli_log_open(appender->call, &appender->client, &code)) {
        code = append_stdin(appender, text);
        cli_log_close(appender->call, appender->client);
    }
    free(text);
    return code;
}

static void print_appended(const struct appender *appender)
{
    if (appender->call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        json_text(&json, "log", appender->call->words[0]);
        json_uint(&json, "count", appender->appended_count);
        if (appender->appended_count > 0)
            json_uint(&json, "position", appender->position);
        else
            json_null(&json, "position");
        json_end_document(&json);
    } else if (appender->appended_count > 0) {
        printf("%" PRIu64 "\n", appender->position);
    }
}

static enum exit_code run_append(struct call *call)
{
    struct appender appender = {.call = call, .position = AREG_LOG_END};
    const char *tags = NULL;
    bool reads_lines = false;
    const struct flag flags[] = {
        {"tags", 0, FLAG_TEXT, &tags, "LIST", "up to 8 numbers above 0, by which readers select records: 7,12", 0, 0},
        {"after", 0, FLAG_COUNT, &appender.position, "POSITION",
         "refuse (exit code 5) if a record came after POSITION; 0: the log is new", 0, AREG_LOG_END - 1},
        {"after-tag", 0, FLAG_COUNT, &appender.options.tag, "N", "for --after, only records with this tag count", 1, 0},
        {"lines", 0, FLAG_SWITCH, &reads_lines, NULL, "append each line of stdin as a record", 0, 0},
        {0}};
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    if (tags && !parse_tags(&appender, tags))
        return call_fail_usage(call, "--tags takes up to %u numbers above 0, such as 7,12", AREG_LOG_TAGS_MAX);
    if (appender.position != AREG_LOG_END)
        appender.options.after = &appender.position;
    else if (appender.options.tag)
        return call_fail_usage(call, "--after-tag needs --after POSITION");
    if (reads_lines && call->word_count > 1)
        return call_fail_usage(call, "--lines reads stdin, and takes no VALUE");
    code = reads_lines ? append_lines(&appender) : append_words(&appender);
    if (!code)
        print_appended(&appender);
    return code;
}

const struct command command_log_append = {
    .name = "append",
    .synopsis = "append [FLAG...] LOG [VALUE|@FILE|-]...",
    .summary = "append records and print the position of the last one",
    .text = "Append VALUE, the content of FILE, or stdin (with -, or without VALUE) to LOG as one record of up to\n"
            "16 MiB. Several records (up to 256) get consecutive positions: all are appended, or none. Print the\n"
            "position of the last one. Exit code 6 means that the outcome is unknown.\n\n"
            "--lines appends in several steps, as the lines arrive. Records of other writers may come between them;\n"
            "with --after, that is a conflict. An error names the last line that was appended.",
    .examples = "  areg log append orders \"2 apples\" --tags 7\n"
                "  areg log append orders @order.json --after 17\n"
                "  tail -f app.log | areg log append events --lines\n",
    .is_write = true,
    .word_count_min = 1,
    .word_count_max = 1 + AREG_LOG_BATCH_MAX,
    .run = run_append,
};
