/*
 * areg put and areg del: write a value, or delete it.
 */
#include "client/cli/commands/cli.h"

#include "client/cli/commands/batch.h"
#include "client/cli/commands/content.h"
#include "client/cli/commands/object.h"
#include "client/engine/client.h"
#include "core/base/digest.h"
#include "core/register/key.h"
#include "core/text/escape.h"
#include "core/text/json_writer.h"

#include <inttypes.h>
#include <limits.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

static enum areg_error put(struct areg_client *client, const char *key, struct areg_value *value, bool is_create,
                           uint64_t ttl_ms, const struct areg_op_options *options, struct areg_tag *tag)
{
    if (!is_create && ttl_ms == 0)
        return areg_put_value(client, key, strlen(key), value, options, tag);
    const void *data = areg_value_data(value);
    const size_t data_bytes = areg_value_bytes(value);
    if (!data)
        return AREG_ENOMEM;
    if (ttl_ms == 0)
        return areg_create(client, key, strlen(key), data, data_bytes, options, tag);
    return (is_create ? areg_create_expiring : areg_put_expiring)(client, key, strlen(key), data, data_bytes, ttl_ms,
                                                                  options, tag);
}

static void print_tag(const struct call *call, struct areg_tag tag)
{
    char text[AREG_TAG_TEXT_BYTES];
    if (call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        cli_json_register(&json, call, tag);
        json_end_document(&json);
    } else {
        puts(areg_tag_print(tag, text));
    }
}

/* Write the value, or delete the register, and print the tag. */
static enum exit_code write_register(const struct call *call, struct areg_client *client, const char *word,
                                     const struct areg_tag *base, bool is_create, uint64_t ttl_ms)
{
    char why[CONTENT_WHY_BYTES];
    struct areg_value *value = NULL;
    const char *key = call->words[0];
    if (!key_is_valid(slice_borrow(key, strlen(key))))
        return call_fail_error(call, AREG_EINVAL, "a key must have 1..1024 bytes");
    enum areg_error error = word ? content_read(word, &value, why) : AREG_OK;
    if (error == AREG_ETOOBIG) {
        /* The search for an object pool may have found no pool at all. */
        const bool is_of_registers = strcmp(areg_detail(client), NO_OBJECT_POOL_TEXT) == 0;
        return call_fail_error(call, error, "%s; %s", why,
                               is_of_registers ? "choose an object pool with --pool" : areg_detail(client));
    }
    if (error)
        return call_fail_error(call, error, "%s", why);
    const struct areg_op_options options = {.base = base};
    struct areg_tag tag = {0};
    char tag_text[AREG_TAG_TEXT_BYTES];
    error = value ? put(client, key, value, is_create, ttl_ms, &options, &tag)
                  : areg_del(client, key, strlen(key), &options, &tag);
    areg_value_free(value);
    if (error == AREG_ESTALE && is_create)
        return call_fail_error(call, error,
                               "conflict: the register has a value, with tag %s; nothing was written. To replace the "
                               "value, leave out --if-absent",
                               areg_tag_print(tag, tag_text));
    if (error)
        return cli_fail_operation(call, client, error, tag);
    print_tag(call, tag);
    return EXIT_CODE_OK;
}

static enum exit_code delete_by_force(const struct call *call)
{
    enum exit_code code = EXIT_CODE_OK;
    struct areg_client *client;
    if (!call_open(call, &client, &code))
        return code;
    const struct areg_call_request request = {
        .kind = AREG_CALL_DEL, .flags = AREG_CALL_FORCE, .key = call->words[0], .key_bytes = strlen(call->words[0])};
    struct areg_call *deletion;
    enum areg_error error = areg_call_begin(client, &request, &deletion);
    if (!error)
        error = areg_call_wait(client, deletion, AREG_FOREVER);
    if (error)
        code = cli_fail(call, client, deletion ? AREG_EMAYBE : error);
    else if (deletion->error == AREG_EINVAL && cli_find_object_pool(client) == AREG_OK)
        code = call_fail_usage(call, "--force is only for registers, and this pool holds objects; leave it out");
    else if (deletion->error)
        code = cli_fail_why(call, deletion->error, deletion->detail);
    else
        print_tag(call, deletion->tag);
    areg_call_free(deletion);
    cli_close(call, client);
    return code;
}

#define BASE_FLAG(to)                                                                                                  \
    {"base", 0, FLAG_TEXT, to, "TAG", "refuse the write (exit code 5) if the register has another tag", 0, 0}

static const char *object_flag_of(const struct object_flags *own)
{
    if (own->metadata || own->label)
        return own->metadata ? "--metadata" : "--label";
    return own->size_bytes != UINT64_MAX ? "--size" : NULL;
}

static enum exit_code run_write(struct call *call, enum areg_op op, const struct object_flags *own,
                                const struct batch_flags *many)
{
    struct any_pool pool = {.object_flag = object_flag_of(own), .register_flag = many->ttl_ms > 0 ? "--ttl" : NULL};
    const char *single_flag = own->is_create ? "--if-absent" : pool.object_flag;
    if (own->base && own->is_create)
        return call_fail_usage(call, "give only one of --base and --if-absent");
    if (batch_is_wanted(call, op, many) && (own->base || single_flag))
        return call_fail_usage(call, "%s takes a single KEY", own->base ? "--base" : single_flag);
    if (batch_is_wanted(call, op, many))
        return batch_run(call, op, many);
    struct areg_tag base;
    struct areg_id id;
    if (own->base && hex_parse(own->base, id.bytes, sizeof id.bytes))
        pool.object_flag = "--base with an id";
    else if (own->base && areg_tag_parse(own->base, &base) != AREG_OK)
        return call_fail_usage(
            call, "--base takes a tag as put, stat and get --json print it, or an object's id, not \"%s\"", own->base);
    enum exit_code code;
    if (!cli_open_any_pool(call, &pool, &code))
        return code;
    const char *word = call->word_count > 1 ? call->words[1] : "-";
    const struct areg_call_request request = {
        .kind = AREG_CALL_OBJECT_WRITE, .key = call->words[0], .key_bytes = strlen(call->words[0])};
    if (pool.error)
        code = cli_fail(call, pool.client, pool.error);
    else if (!pool.has_objects)
        code = write_register(call, pool.client, op == AREG_PUT ? word : NULL, own->base ? &base : NULL, own->is_create,
                              many->ttl_ms);
    else if (op == AREG_PUT)
        code = cli_put_object(call, pool.client, request, own, word);
    else
        code = cli_delete_object(call, pool.client, own->base);
    cli_close(call, pool.client);
    return code;
}

/* ---------------------------------------------------------------- put */

static enum exit_code run_put(struct call *call)
{
    struct object_flags own = {.size_bytes = UINT64_MAX};
    struct batch_flags many = {0};
    const struct flag flags[] = {
        BASE_FLAG(&own.base),
        {"if-absent", 0, FLAG_SWITCH, &own.is_create, NULL,
         "refuse the write (exit code 5) if the register has a value", 0, 0},
        {"ttl", 0, FLAG_TIME, &many.ttl_ms, "TIME", "delete the key after TIME, such as 30s (default: never)", 1, 0},
        OBJECT_SIZE_FLAG(&own),
        OBJECT_METADATA_FLAG(&own),
        OBJECT_LABEL_FLAG(&own),
        HUBS_FLAG(call),
        BATCH_FLAGS(&many, "read lines of KEY, a tab and VALUE from stdin"),
        {0}};
    enum exit_code code;
    return call_parse(call, flags, &code) ? run_write(call, AREG_PUT, &own, &many) : code;
}

const struct command command_put = {
    .name = "put",
    .synopsis = "put [FLAG...] KEY [VALUE|@FILE|-] [KEY VALUE|@FILE]...|--stdin",
    .summary = "write a register's value and print its tag, or write an object",
    .text =
        "Write VALUE, the content of FILE, or stdin (with -, or without VALUE) to the register KEY, and print\n"
        "the new value's tag. A value has up to 16 MiB. Exit code 6 means that the outcome is unknown: the write\n"
        "may take effect now, later, or never. Put -- before a key or value that begins with -.\n\n"
        "In a transactional pool, --base is a compare-and-set: at most one write on a tag takes effect, and\n"
        "--if-absent creates a register, also after a delete. In a plain pool, several concurrent writes\n"
        "with the same --base may all succeed, and the last one stays; --if-absent is refused there.\n\n"
        "--ttl needs a transactional pool. A put without --ttl removes the key's TTL.\n\n"
        "In an object pool, write the object KEY of up to 5 TiB, and print its id, which --base takes instead of a\n"
        "tag. Unless the exit code is 0 or 6, the old object is as it was, also after Ctrl-C.\n\n"
        "With many keys, --stdin or -0, print KEY, a tab and the tag on a line for each write. A line of\n"
        "--stdin-json may have its own \"ttl\" and \"base\"." BATCH_HELP,
    .examples = "  areg put greeting hello\n"
                "  areg put backup @disk.img\n"
                "  date | areg put today\n"
                "  areg put greeting bye --base 1.9f3a7c52e1000000\n"
                "  areg put leader web1 --if-absent\n"
                "  areg put login/7 anna --ttl 30s\n"
                "  tar c photos | areg put --pool media photos.tar\n"
                "  areg put width 80 height 24\n"
                "  areg put --stdin-json <values.jsonl\n",
    .is_write = true,
    .word_count_max = UINT_MAX,
    .run = run_put,
};

/* ---------------------------------------------------------------- del */

static bool count_key(const void *key, size_t key_bytes, struct areg_tag tag, void *arg)
{
    (void)key;
    (void)key_bytes;
    (void)tag;
    ++*(uint64_t *)arg;
    return true;
}

/* EXIT_CODE_NOT_FOUND: there is nothing to ask about, and nothing was printed. */
static enum exit_code confirm_prefix(const struct call *call, struct areg_client *client, struct slice prefix)
{
    char answer[8];
    uint64_t count = 0;
    const enum areg_error error = areg_list(client, prefix.at, prefix.bytes, NULL, count_key, &count);
    if (error)
        return batch_refuses_pool(call, client, error, BATCH_OF_PREFIX) ? EXIT_CODE_USAGE
                                                                        : cli_fail(call, client, error);
    if (count == 0)
        return EXIT_CODE_NOT_FOUND;
    fprintf(stderr, "Delete %" PRIu64 " key%s with the prefix \"", count, count == 1 ? "" : "s");
    escape_print_bytes(stderr, prefix.at, prefix.bytes);
    fputs("\"? [y/N] ", stderr);
    const bool has_answer = fgets(answer, sizeof answer, stdin);
    if (!has_answer || !isatty(STDIN_FILENO))
        fputc('\n', stderr);
    if (has_answer)
        answer[strcspn(answer, "\r\n")] = 0;
    if (has_answer && (strcasecmp(answer, "y") == 0 || strcasecmp(answer, "yes") == 0))
        return EXIT_CODE_OK;
    return call_fail(call, EXIT_CODE_REFUSED, "nothing was deleted; answer y, or use --yes");
}

static enum exit_code delete_prefix(const struct call *call, bool is_confirmed)
{
    const struct slice prefix = slice_borrow(call->words[0], strlen(call->words[0]));
    enum exit_code code;
    struct areg_client *client;
    if (prefix.bytes == 0 && is_confirmed) /* probably a variable that is not set */
        return call_fail_usage(call, "an empty prefix deletes all keys; to do that, leave out --yes, and answer y");
    if (!call_open(call, &client, &code))
        return code;
    code = is_confirmed ? EXIT_CODE_OK : confirm_prefix(call, client, prefix);
    if (code == EXIT_CODE_OK || code == EXIT_CODE_NOT_FOUND) {
        uint64_t count = 0;
        code = code ? EXIT_CODE_OK : batch_delete_prefix(call, client, prefix, &count);
        if (call->flags.json) {
            struct json_writer json = json_begin_document(stdout);
            json_bytes(&json, "prefix", prefix.at, prefix.bytes);
            json_uint(&json, "deleted", count);
            json_bool(&json, "complete", code == EXIT_CODE_OK);
            json_end_document(&json);
        } else {
            printf("%" PRIu64 "\n", count);
        }
    }
    cli_close(call, client);
    return code;
}

static enum exit_code run_del(struct call *call)
{
    struct object_flags own = {.size_bytes = UINT64_MAX};
    struct batch_flags many = {0};
    bool is_prefix = false;
    bool is_confirmed = false;
    bool is_forced = false;
    const struct flag flags[] = {
        BASE_FLAG(&own.base),
        {"prefix", 0, FLAG_SWITCH, &is_prefix, NULL, "delete all keys that begin with KEY", 0, 0},
        {"yes", 'y', FLAG_SWITCH, &is_confirmed, NULL, "with --prefix, do not ask", 0, 0},
        {"force", 0, FLAG_SWITCH, &is_forced, NULL, "delete a locked key, which may leave half of a transaction", 0, 0},
        BATCH_FLAGS(&many, "read keys from stdin, one a line"),
        {0}};
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    if (is_forced && (is_prefix || own.base || call->word_count != 1 || batch_is_wanted(call, AREG_DEL, &many)))
        return call_fail_usage(call, "--force takes one KEY, and none of --base, --prefix, --stdin and -0");
    if (is_forced)
        return delete_by_force(call);
    if (!is_prefix)
        return run_write(call, AREG_DEL, &own, &many);
    if (own.base || batch_is_wanted(call, AREG_DEL, &many))
        return call_fail_usage(call, "--prefix takes one PREFIX, and none of --base, --stdin and -0");
    return delete_prefix(call, is_confirmed);
}

const struct command command_del = {
    .name = "del",
    .synopsis = "del [FLAG...] KEY...|--stdin|--prefix PREFIX",
    .summary = "delete a register's value and print the delete's tag",
    .text =
        "Delete the value of the register KEY. It is not an error if the register has no value. A delete is a\n"
        "write, so it has a tag, and exit code 6 means that its outcome is unknown.\n\n"
        "--prefix counts the keys and asks; any answer other than y gives exit code 9. It then deletes the keys\n"
        "that it finds at that time, one by one, and prints their number. After a failure, repeat the command.\n\n"
        "In an object pool, delete the object KEY and print nothing; --base takes its id, and --prefix is refused.\n\n"
        "With many keys, --stdin or -0, print KEY, a tab and the tag on a line for each delete." BATCH_HELP,
    .examples = "  areg del greeting\n"
                "  areg del greeting --base 2.9f3a7c52e1000000\n"
                "  areg del --prefix tmp/ --yes\n"
                "  areg ls -0 | grep -az '[.]bak$' | areg del --stdin -0\n",
    .is_write = true,
    .word_count_max = UINT_MAX,
    .run = run_del,
};
