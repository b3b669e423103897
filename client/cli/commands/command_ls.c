/*
 * areg ls: lists keys. Those being written or deleted at the same time may or may not be listed.
 */
#include "client/cli/commands/cli.h"

#include "core/key.h"
#include "core/text/escape.h"
#include "core/text/json.h"

#include <ctype.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

struct printer {
    bool is_json;
    bool is_terminal;
    bool is_first;
    bool has_zeros;
    uint64_t omitted_count; /* keys with a zero byte, other than those of logs */
};

static bool belongs_to_log(const char *zero, const char *end)
{
    const struct slice rest = slice_borrow(zero + 1, (size_t)(end - zero - 1));
    return key_has_prefix(rest, slice_borrow("part.", strlen("part."))) ||
           key_has_prefix(rest, slice_borrow("record.", strlen("record.")));
}

/* A script would take a key with a zero byte for two other keys, and perhaps delete those. */
static void print_with_zero(struct printer *printer, const char *key, size_t key_bytes)
{
    const char *zero = memchr(key, 0, key_bytes);
    if (zero) {
        printer->omitted_count += !belongs_to_log(zero, key + key_bytes);
        return;
    }
    if (printer->is_terminal)
        escape_print_bytes(stdout, key, key_bytes);
    else
        fwrite(key, 1, key_bytes, stdout);
    putchar(0);
}

static bool print_key(const void *key, size_t key_bytes, struct areg_tag tag, void *arg)
{
    struct printer *printer = arg;
    if (printer->is_json) {
        char tag_text[AREG_TAG_TEXT_BYTES];
        fputs(printer->is_first ? "{" : ",{", stdout);
        json_print_member(stdout, "key", key, key_bytes);
        printf(",\"tag\":\"%s\"}", areg_tag_print(tag, tag_text));
    } else if (printer->has_zeros) {
        print_with_zero(printer, key, key_bytes);
    } else if (printer->is_terminal) {
        escape_print_bytes(stdout, key, key_bytes);
        putchar('\n');
    } else {
        fwrite(key, 1, key_bytes, stdout);
        putchar('\n');
    }
    printer->is_first = false;
    return !ferror(stdout);
}

static enum exit_code run_ls(struct call *call)
{
    struct printer printer = {.is_terminal = isatty(STDOUT_FILENO), .is_first = true};
    const struct flag flags[] = {
        {"null", '0', FLAG_SWITCH, &printer.has_zeros, NULL, "end each key with a zero byte, not a newline", 0, 0},
        {0}};
    enum exit_code code;
    struct areg_client *client;
    if (!call_parse(call, flags, &code))
        return code;
    if (printer.has_zeros && call->flags.json)
        return call_fail_usage(call, "give either -0 or --json");
    if (!call_open(call, &client, &code))
        return code;
    const char *prefix = call->word_count > 0 ? call->words[0] : "";
    printer.is_json = call->flags.json;
    call_say(call, "weak: keys being written or deleted right now may or may not be listed");
    if (printer.is_json) {
        fputs("{\"v\":1,\"weak\":true,", stdout);
        json_print_member(stdout, "prefix", prefix, strlen(prefix));
        fputs(",\"keys\":[", stdout);
    }
    const enum areg_error error = areg_list(client, prefix, strlen(prefix), NULL, print_key, &printer);
    cli_end_json_list(call, error);
    if (error)
        code = cli_fail(call, client, error);
    else if (printer.omitted_count > 0)
        code = call_fail(call, EXIT_CODE_ERROR,
                         "keys that contain a zero byte were left out: %" PRIu64 "; --json lists them",
                         printer.omitted_count);
    cli_close(call, client);
    return code;
}

const struct command command_ls = {
    .name = "ls",
    .synopsis = "ls [FLAG...] [PREFIX]",
    .summary = "list the keys that begin with PREFIX",
    .text = "List the keys that begin with PREFIX (all keys without it), one a line, in the order of their bytes.\n"
            "The list is not a snapshot: keys being written or deleted right now may or may not be listed.\n\n"
            "On a terminal, backslashes and bytes that are not printable text appear as \\xNN. A pipe gets the exact\n"
            "bytes; the keys of a log's parts contain a zero byte. -0 leaves these keys out. It also leaves out\n"
            "other keys with a zero byte, and then ends with exit code 1.",
    .examples = "  areg ls\n"
                "  areg ls users/ -q | wc -l\n"
                "  areg ls users/ -0 | xargs -0 -n 1 areg stat --\n",
    .word_count_max = 1,
    .run = run_ls,
};
