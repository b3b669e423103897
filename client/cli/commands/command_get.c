/*
 * areg get and areg stat: print a register's value, or only its tag and size.
 */
#include "client/cli/commands/cli.h"

#include "client/cli/commands/batch.h"
#include "client/cli/commands/content.h"
#include "client/cli/commands/object.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"

#include <inttypes.h>
#include <limits.h>
#include <string.h>

/* ---------------------------------------------------------------- get */

static enum exit_code print_value_json(const struct call *call, struct areg_value *value, struct areg_tag tag,
                                       const char *path)
{
    const void *data = path ? "" : areg_value_data(value);
    if (!data)
        return call_fail_error(call, AREG_ENOMEM, "%s", areg_strerror(AREG_ENOMEM));
    struct json_writer json = json_begin_document(stdout);
    cli_json_register(&json, call, tag);
    json_uint(&json, "bytes", areg_value_bytes(value));
    if (path)
        json_text(&json, "file", path);
    else
        json_bytes(&json, "value", data, areg_value_bytes(value));
    json_end_document(&json);
    return EXIT_CODE_OK;
}

static enum exit_code deliver(const struct call *call, struct areg_value *value, struct areg_tag tag, const char *path)
{
    char why[CONTENT_WHY_BYTES];
    enum areg_error error = AREG_OK;
    if (path && strcmp(path, "-") == 0)
        path = NULL;
    if (path || !call->flags.json)
        error = content_write(path ? path : "-", value, why);
    if (error)
        return call_fail_error(call, error, "%s", why);
    return call->flags.json ? print_value_json(call, value, tag, path) : EXIT_CODE_OK;
}

static enum exit_code get_register(const struct call *call, const struct any_pool *pool, const char *path)
{
    struct areg_value *value = NULL;
    struct areg_tag tag = {0};
    const enum areg_error error =
        pool->error ? pool->error : areg_get(pool->client, call->words[0], strlen(call->words[0]), NULL, &value, &tag);
    const enum exit_code code =
        error ? cli_fail_operation(call, pool->client, error, tag) : deliver(call, value, tag, path);
    areg_value_free(value);
    return code;
}

static enum exit_code run_get(struct call *call)
{
    struct object_get_flags own = {0};
    struct batch_flags many = {0};
    const struct flag flags[] = {
        {"output", 'o', FLAG_TEXT, &own.path, "FILE", "write the value to FILE", 0, 0},
        {"range", 0, FLAG_TEXT, &own.range, "A-B", "only an object's bytes A to B; A-: from A on; -N: the last N", 0,
         0},
        {"base", 0, FLAG_TEXT, &own.base, "ID", "refuse (exit code 5) an object that has another id", 0, 0},
        HUBS_FLAG(call),
        BATCH_FLAGS(&many, "read keys from stdin, one a line"),
        {0}};
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    struct any_pool pool = {.object_flag = own.base ? "--base" : NULL};
    pool.object_flag = own.range ? "--range" : pool.object_flag;
    const char *single_flag = own.path ? "--output" : pool.object_flag;
    if (batch_is_wanted(call, AREG_GET, &many))
        return single_flag ? call_fail_usage(call, "%s takes a single KEY", single_flag)
                           : batch_run(call, AREG_GET, &many);
    if (!cli_open_any_pool(call, &pool, &code))
        return code;
    code = pool.has_objects ? cli_get_object(call, pool.client, own) : get_register(call, &pool, own.path);
    cli_close(call, pool.client);
    return code;
}

const struct command command_get = {
    .name = "get",
    .synopsis = "get [FLAG...] KEY...|--stdin",
    .summary = "print a register's value, or an object",
    .text =
        "Print the value of the register KEY as it is, byte for byte. Exit code 3 if it has no value.\n"
        "With --output, the file is replaced only after the whole value has been written; a symbolic link stays.\n"
        "Devices, FIFOs and open descriptors like /dev/stdout are written to, and never replaced.\n\n"
        "In an object pool, print the object KEY. The bytes of --range count from 0.\n\n"
        "With many keys, --stdin or -0, print KEY, a tab and VALUE on a line for each key, in the order of the\n"
        "keys. In a pipe, a key or value that contains its separator is an error; --json prints any bytes." BATCH_HELP,
    .examples = "  areg get greeting\n"
                "  areg get backup -o copy.img\n"
                "  areg get --pool media film.mp4 --range 0-1023\n"
                "  areg get greeting --json | jq -r .tag\n"
                "  areg ls users/ -0 | areg get --stdin -0 --json\n",
    .word_count_max = UINT_MAX,
    .run = run_get,
};

/* ---------------------------------------------------------------- stat */

static void print_stat(const struct call *call, struct areg_tag tag, uint64_t value_bytes, uint64_t ttl_ms)
{
    char tag_text[AREG_TAG_TEXT_BYTES];
    char text[UNITS_TEXT_BYTES];
    if (call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        cli_json_register(&json, call, tag);
        json_uint(&json, "bytes", value_bytes);
        if (ttl_ms > 0)
            json_uint(&json, "ttl_ms", ttl_ms);
        json_end_document(&json);
    } else {
        printf("tag    %s\nbytes  %" PRIu64, areg_tag_print(tag, tag_text), value_bytes);
        if (value_bytes >= 1024)
            printf(" (%s)", units_print_bytes(value_bytes, text));
        if (ttl_ms > 0)
            printf("\nttl    %s", units_print_duration(ttl_ms * 1000000, text));
        if (ttl_ms >= UINT64_C(600) * 1000)
            printf(" (%s)", units_print_age(ttl_ms / 1000, text));
        putchar('\n');
    }
}

static enum exit_code stat_register(const struct call *call, const struct any_pool *pool)
{
    struct areg_tag tag = {0};
    uint64_t value_bytes;
    uint64_t ttl_ms;
    const char *key = call->words[0];
    const enum areg_error error =
        pool->error ? pool->error : areg_ttl(pool->client, key, strlen(key), NULL, &tag, &value_bytes, &ttl_ms);
    if (error)
        return cli_fail_operation(call, pool->client, error, tag);
    print_stat(call, tag, value_bytes, ttl_ms);
    return EXIT_CODE_OK;
}

static enum exit_code run_stat(struct call *call)
{
    enum exit_code code;
    struct any_pool pool = {0};
    if (!call_parse(call, NULL, &code) || !cli_open_any_pool(call, &pool, &code))
        return code;
    code = pool.has_objects ? cli_stat_object(call, pool.client) : stat_register(call, &pool);
    cli_close(call, pool.client);
    return code;
}

const struct command command_stat = {
    .name = "stat",
    .synopsis = "stat [FLAG...] KEY",
    .summary = "print a value's tag and size, without fetching the value",
    .text = "Print the tag and the size of the register KEY's value, without fetching the value. Exit code 3 if the\n"
            "register has no value. For a key with a TTL, also print the time that is left (--json: ttl_ms).\n\n"
            "In an object pool, print the object's id, size, time, label and metadata.",
    .examples = "  areg stat greeting\n"
                "  areg put greeting bye --base \"$(areg stat greeting --json | jq -r .tag)\"\n",
    .word_count_min = 1,
    .word_count_max = 1,
    .run = run_stat,
};
