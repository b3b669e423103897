/*
 * areg put and areg del: write a value, or delete it.
 */
#include "client/cli/commands/cli.h"

#include "client/cli/commands/content.h"
#include "core/text/json.h"

#include <string.h>

/* Print the tag of a successful write. */
static void print_written(const struct call *call, struct areg_tag tag)
{
    char tag_text[AREG_TAG_TEXT_BYTES];
    areg_tag_print(tag, tag_text);
    if (call->flags.json) {
        fputs("{\"v\":1,", stdout);
        json_print_member(stdout, "key", call->words[0], strlen(call->words[0]));
        printf(",\"tag\":\"%s\"}\n", tag_text);
    } else {
        puts(tag_text);
    }
}

/* --base: the tag that the register must still have. */
static bool parse_base(const struct call *call, const char *text, struct areg_tag *tag, struct areg_op_options *options,
                       enum exit_code *code)
{
    if (!text)
        return true;
    if (areg_tag_parse(text, tag) != AREG_OK) {
        *code = call_fail_usage(call, "--base takes a tag as put, stat and get --json print it, not \"%s\"", text);
        return false;
    }
    options->base = tag;
    return true;
}

#define BASE_FLAG(to)                                                                                                  \
    {                                                                                                                  \
        "base", 0, FLAG_TEXT, to, "TAG", "refuse the write (exit code 5) if the register has another tag", 0, 0        \
    }

/* ---------------------------------------------------------------- put */

static enum exit_code run_put(struct call *call)
{
    const char *base_text = NULL;
    const struct flag flags[] = {BASE_FLAG(&base_text), {0}};
    enum exit_code code;
    struct areg_client *client;
    struct areg_tag base;
    struct areg_op_options options = {0};
    if (!call_parse(call, flags, &code) || !parse_base(call, base_text, &base, &options, &code))
        return code;
    char why[CONTENT_WHY_BYTES];
    struct areg_value *value;
    enum areg_error error = content_read(call->word_count > 1 ? call->words[1] : "-", &value, why);
    if (error)
        return call_fail_error(call, error, "%s", why);
    if (call_open(call, &client, &code)) {
        struct areg_tag tag;
        error = areg_put_value(client, call->words[0], strlen(call->words[0]), value, &options, &tag);
        if (error)
            code = cli_fail_operation(call, client, error, tag);
        else
            print_written(call, tag);
        cli_close(call, client);
    }
    areg_value_free(value);
    return code;
}

const struct command command_put = {
    .name = "put",
    .synopsis = "put [FLAG...] KEY [VALUE|@FILE|-]",
    .summary = "write a register's value and print its tag",
    .text = "Write VALUE, the content of FILE, or stdin (with -, or without VALUE) to the register KEY, and print\n"
            "the new value's tag. A value has up to 16 MiB. Exit code 6 means that the outcome is unknown: the write\n"
            "may take effect now, later, or never. Put -- before a key or value that begins with -.\n\n"
            "In a decided pool, --base is a compare-and-set: at most one write on a tag takes effect, and\n"
            "--base 0.0 creates a register that was never written. In a plain pool, several concurrent writes\n"
            "with the same --base may all succeed, and the last one stays.",
    .examples = "  areg put greeting hello\n"
                "  areg put backup @disk.img\n"
                "  date | areg put today\n"
                "  areg put greeting bye --base 1.9f3a7c52e1000000\n",
    .is_write = true,
    .word_count_min = 1,
    .word_count_max = 2,
    .run = run_put,
};

/* ---------------------------------------------------------------- del */

static enum exit_code run_del(struct call *call)
{
    const char *base_text = NULL;
    const struct flag flags[] = {BASE_FLAG(&base_text), {0}};
    enum exit_code code;
    struct areg_client *client;
    struct areg_tag base;
    struct areg_op_options options = {0};
    if (!call_parse(call, flags, &code) || !parse_base(call, base_text, &base, &options, &code) ||
        !call_open(call, &client, &code))
        return code;
    struct areg_tag tag;
    const enum areg_error error = areg_del(client, call->words[0], strlen(call->words[0]), &options, &tag);
    if (error)
        code = cli_fail_operation(call, client, error, tag);
    else
        print_written(call, tag);
    cli_close(call, client);
    return code;
}

const struct command command_del = {
    .name = "del",
    .synopsis = "del [FLAG...] KEY",
    .summary = "delete a register's value and print the delete's tag",
    .text = "Delete the value of the register KEY. It is not an error if the register has no value. A delete is a\n"
            "write, so it has a tag, and exit code 6 means that its outcome is unknown.",
    .examples = "  areg del greeting\n"
                "  areg del greeting --base 2.9f3a7c52e1000000\n",
    .is_write = true,
    .word_count_min = 1,
    .word_count_max = 1,
    .run = run_del,
};
