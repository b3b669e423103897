/*
 * areg put and areg del: write a value, or delete it.
 */
#include "client/cli/commands/cli.h"

#include "client/cli/commands/content.h"

#include <string.h>

/* Write the value, or delete the register if it is NULL, and print the tag. */
static enum exit_code write_register(const struct call *call, struct areg_value *value, const struct areg_tag *base)
{
    enum exit_code code = EXIT_CODE_OK;
    struct areg_client *client;
    if (!call_open(call, &client, &code))
        return code;
    const char *key = call->words[0];
    const struct areg_op_options options = {.base = base};
    struct areg_tag tag;
    char tag_text[AREG_TAG_TEXT_BYTES];
    const enum areg_error error = value ? areg_put_value(client, key, strlen(key), value, &options, &tag)
                                        : areg_del(client, key, strlen(key), &options, &tag);
    if (error) {
        code = cli_fail_operation(call, client, error, tag);
    } else if (call->flags.json) {
        cli_begin_json(call, tag);
        puts("}");
    } else {
        puts(areg_tag_print(tag, tag_text));
    }
    cli_close(call, client);
    return code;
}

static enum exit_code run_write(struct call *call)
{
    const char *base_text = NULL;
    const struct flag flags[] = {{"base", 0, FLAG_TEXT, &base_text, "TAG",
                                  "refuse the write (exit code 5) if the register has another tag", 0, 0},
                                 {0}};
    enum exit_code code;
    struct areg_tag base;
    if (!call_parse(call, flags, &code))
        return code;
    if (base_text && areg_tag_parse(base_text, &base) != AREG_OK)
        return call_fail_usage(call, "--base takes a tag as put, stat and get --json print it, not \"%s\"", base_text);
    char why[CONTENT_WHY_BYTES];
    struct areg_value *value = NULL;
    const enum areg_error error = call->command == &command_put
                                      ? content_read(call->word_count > 1 ? call->words[1] : "-", &value, why)
                                      : AREG_OK;
    if (error)
        return call_fail_error(call, error, "%s", why);
    code = write_register(call, value, base_text ? &base : NULL);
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
    .run = run_write,
};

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
    .run = run_write,
};
