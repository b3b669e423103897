/*
 * areg ls: lists keys. Those being written or deleted at the same time may or may not be listed.
 */
#include "client/cli/commands/cli.h"

#include "client/cli/commands/object.h"
#include "client/log/keys.h"
#include "core/register/key.h"
#include "core/text/escape.h"
#include "core/text/json_writer.h"

#include <ctype.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

struct printer {
    const struct call *call;
    bool wants_values;
    enum areg_error unreadable; /* the first such error */
    struct json_writer *json;   /* NULL without --json */
    bool is_terminal;
    bool has_zeros;
    bool has_escaped;       /* in a pipe */
    uint64_t omitted_count; /* keys with a zero byte, other than those of logs */
};

static bool belongs_to_log(const char *zero, const char *end)
{
    const struct slice rest = slice_borrow(zero + 1, (size_t)(end - zero - 1));
    return key_has_prefix(rest, slice_borrow(LOG_KEY_PART, strlen(LOG_KEY_PART))) ||
           key_has_prefix(rest, slice_borrow(LOG_KEY_RECORD, strlen(LOG_KEY_RECORD)));
}

/* A script would take a key with a newline for two other keys, and perhaps delete those. */
static void print_bytes(struct printer *printer, const void *at, size_t bytes, char end)
{
    const bool is_escaped = !printer->has_zeros && (printer->wants_values || (bytes > 0 && memchr(at, '\n', bytes)));
    if (is_escaped && !printer->is_terminal && !printer->has_escaped && escape_changes(at, bytes)) {
        call_say(printer->call, "some bytes are shown as \\xNN; to pass them to a program, use -0 or --json");
        printer->has_escaped = true;
    }
    if (printer->is_terminal || is_escaped)
        escape_print_bytes(stdout, at, bytes);
    else
        fwrite(at, 1, bytes, stdout);
    putchar(end);
}

/* A script would take a key with a zero byte for two other keys, and perhaps delete those. */
static void print_with_zero(struct printer *printer, const struct areg_entry *entry)
{
    const char *key = entry->key;
    const size_t key_bytes = entry->key_bytes;
    const char *zero = memchr(key, 0, key_bytes);
    if (zero) {
        printer->omitted_count += !belongs_to_log(zero, key + key_bytes);
        return;
    }
    if (memchr(entry->data, 0, entry->data_bytes)) {
        printer->omitted_count++;
        return;
    }
    print_bytes(printer, key, key_bytes, 0);
    if (printer->wants_values)
        print_bytes(printer, entry->data, entry->data_bytes, 0);
}

static void print_json(const struct printer *printer, const struct areg_entry *entry)
{
    struct json_writer *json = printer->json;
    json_begin_object(json, NULL);
    json_bytes(json, "key", entry->key, entry->key_bytes);
    cli_json_tag(json, entry->tag);
    if (entry->error)
        json_string(json, "error", areg_error_name(entry->error));
    else if (printer->wants_values)
        json_bytes(json, "value", entry->data, entry->data_bytes);
    json_end_object(json);
}

static bool print_entry(const struct areg_entry *entry, void *arg)
{
    struct printer *printer = arg;
    if (entry->error) {
        char key[KEY_TEXT_BYTES];
        call_warn(printer->call, "%s: %s: %s", key_print(slice_borrow(entry->key, entry->key_bytes), key),
                  areg_strerror(entry->error), entry->detail);
        printer->unreadable = printer->unreadable ? printer->unreadable : entry->error;
    }
    if (printer->json) {
        print_json(printer, entry);
    } else if (entry->error) {
        return true;
    } else if (printer->has_zeros) {
        print_with_zero(printer, entry);
    } else if (printer->wants_values) {
        print_bytes(printer, entry->key, entry->key_bytes, '\t');
        print_bytes(printer, entry->data, entry->data_bytes, '\n');
    } else {
        print_bytes(printer, entry->key, entry->key_bytes, '\n');
    }
    return !ferror(stdout);
}

static enum exit_code list_registers(struct call *call, const struct any_pool *pool, struct printer printer,
                                     const char *start, uint32_t count)
{
    const char *prefix = call->word_count > 0 ? call->words[0] : "";
    call_say(call, "weak: keys being written or deleted right now may or may not be listed");
    struct json_writer json;
    if (call->flags.json) {
        json = json_begin_document(stdout);
        json_bool(&json, "weak", true);
        json_text(&json, "prefix", prefix);
        json_begin_array(&json, "keys");
        printer.json = &json;
    }
    const struct areg_scan_options options = {.start = start,
                                              .start_bytes = strlen(start),
                                              .limit = count,
                                              .wants_values = printer.wants_values,
                                              .wants_unreadable = true};
    const enum areg_error error =
        pool->error ? pool->error : areg_scan(pool->client, prefix, strlen(prefix), &options, print_entry, &printer);
    if (printer.json) {
        json_end_array(&json);
        cli_json_outcome(&json, call, error ? error : printer.unreadable);
        json_end_document(&json);
    }
    if (error)
        return cli_fail(call, pool->client, error);
    if (printer.unreadable)
        return call_fail_error(call, printer.unreadable, "some values are unreadable; all others were listed%s",
                               cli_next_step(printer.unreadable));
    if (printer.omitted_count > 0)
        return call_fail(call, EXIT_CODE_ERROR,
                         "keys%s that contain a zero byte were left out: %" PRIu64 "; --json lists them",
                         printer.wants_values ? " or values" : "", printer.omitted_count);
    return EXIT_CODE_OK;
}

static enum exit_code run_ls(struct call *call)
{
    const char *start = "";
    const char *delimiter = "";
    uint64_t count = 0;
    bool is_long = false;
    struct printer printer = {.call = call, .is_terminal = isatty(STDOUT_FILENO)};
    const struct flag flags[] = {
        {"null", '0', FLAG_SWITCH, &printer.has_zeros, NULL, "end each key with a zero byte, not a newline", 0, 0},
        {"values", 0, FLAG_SWITCH, &printer.wants_values, NULL, "also print the value of each key", 0, 0},
        {"start", 0, FLAG_TEXT, &start, "KEY", "leave out the keys before KEY", 0, 0},
        {"count", 'n', FLAG_COUNT, &count, "COUNT", "stop after COUNT keys (default: no limit)", 1, UINT32_MAX},
        {"long", 'l', FLAG_SWITCH, &is_long, NULL, "also print the size and the time of each object", 0, 0},
        {"delimiter", 0, FLAG_TEXT, &delimiter, "TEXT", "list objects like one directory; usually /", 0, 0},
        {0}};
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    if (printer.has_zeros && call->flags.json)
        return call_fail_usage(call, "give either -0 or --json");
    struct any_pool pool = {.object_flag = delimiter[0] ? "--delimiter" : NULL,
                            .register_flag = printer.wants_values ? "--values" : NULL};
    pool.object_flag = is_long ? "-l" : pool.object_flag;
    if (!cli_open_any_pool(call, &pool, &code))
        return code;
    if (pool.has_objects) {
        const struct areg_object_query query = {.start = start,
                                                .start_bytes = strlen(start),
                                                .delimiter = delimiter,
                                                .delimiter_bytes = strlen(delimiter),
                                                .limit = count};
        code = cli_list_objects(call, pool.client, query,
                                (struct object_printer){.is_long = is_long, .has_zeros = printer.has_zeros});
    } else {
        code = list_registers(call, &pool, printer, start, (uint32_t)count);
    }
    cli_close(call, pool.client);
    return code;
}

const struct command command_ls = {
    .name = "ls",
    .synopsis = "ls [FLAG...] [PREFIX]",
    .summary = "list the keys that begin with PREFIX",
    .text =
        "List the keys that begin with PREFIX (all keys without it), one a line, in the order of their bytes.\n"
        "The list is not a snapshot: keys being written or deleted right now may or may not be listed.\n\n"
        "On a terminal, backslashes and bytes that are not printable text appear as \\xNN. A pipe gets the exact\n"
        "bytes, except of keys with a newline; those need -0. The keys of a log's parts contain a zero byte, and\n"
        "-0 leaves them out. It also leaves out other keys with a zero byte, and then ends with exit code 1.\n\n"
        "With --values, each line has the key, a tab and the value, both with \\xNN also in a pipe. -0 prints\n"
        "their exact bytes, each with a zero byte at its end. An unreadable value is reported on stderr, and the\n"
        "list goes on.\n\n"
        "In an object pool, list the objects. With --delimiter, all names that contain TEXT after PREFIX appear as\n"
        "one entry, which ends with TEXT. -l prints \\xNN also in a pipe.",
    .examples = "  areg ls\n"
                "  areg ls users/ -q | wc -l\n"
                "  areg ls users/ --values --start users/m -n 100\n"
                "  areg ls --pool media -l --delimiter / photos/\n"
                "  areg ls users/ -0 | xargs -0 -r -n 1 areg stat --\n",
    .word_count_max = 1,
    .run = run_ls,
};
