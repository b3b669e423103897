/*
 * areg ls: lists keys. Those being written or deleted at the same time may or may not be listed.
 */
#include "client/cli/commands/cli.h"

#include "core/text/escape.h"
#include "core/text/json.h"

#include <ctype.h>
#include <string.h>
#include <unistd.h>

struct printer {
    bool is_json;
    bool is_terminal;
    bool is_first;
};

static bool print_key(const void *key, size_t key_bytes, struct areg_tag tag, void *arg)
{
    struct printer *printer = arg;
    if (printer->is_json) {
        char tag_text[AREG_TAG_TEXT_BYTES];
        fputs(printer->is_first ? "{" : ",{", stdout);
        json_print_member(stdout, "key", key, key_bytes);
        printf(",\"tag\":\"%s\"}", areg_tag_print(tag, tag_text));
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
    enum exit_code code;
    struct areg_client *client;
    if (!call_parse(call, NULL, &code) || !call_open(call, &client, &code))
        return code;
    const char *prefix = call->word_count > 0 ? call->words[0] : "";
    struct printer printer = {.is_json = call->flags.json, .is_terminal = isatty(STDOUT_FILENO), .is_first = true};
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
            "bytes; the keys of a log's parts contain a zero byte.",
    .examples = "  areg ls\n"
                "  areg ls users/ -q | wc -l\n",
    .word_count_max = 1,
    .run = run_ls,
};
