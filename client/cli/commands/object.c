#include "client/cli/commands/object.h"

#include "core/base/digest.h"
#include "core/register/key.h"
#include "core/text/escape.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"

#include <inttypes.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { ID_TEXT_BYTES = 2 * sizeof(struct areg_id) + 1 };

/* ---------------------------------------------------------------- pools, flags and errors */

/* An object without data has not asked any host. */
enum areg_error cli_find_object_pool(struct areg_client *client)
{
    struct areg_object *object;
    const enum areg_error error = areg_object_create(client, "-", 1, NULL, &object);
    areg_object_close(object);
    return error;
}

bool cli_open_any_pool(const struct call *call, struct any_pool *pool, enum exit_code *code)
{
    if (!call_open(call, &pool->client, code))
        return false;
    /* No pool takes such a key, so its error need not wait for the cluster. */
    if (call->command != &command_ls && call->command != &command_du &&
        !key_is_valid(slice_borrow(call->words[0], strlen(call->words[0]))))
        return true;
    const enum areg_error error = cli_find_object_pool(pool->client);
    pool->has_objects = !error;
    pool->error = error == AREG_EINVAL ? AREG_OK : error;
    if (error == AREG_EINVAL && pool->object_flag)
        *code = call_fail_usage(call, "%s: %s", pool->object_flag, areg_detail(pool->client));
    else if (!error && pool->register_flag)
        *code = call_fail_usage(call, "%s is only for registers, and this pool holds objects; see areg %s --help",
                                pool->register_flag, call->command->name);
    else
        return true;
    areg_close(pool->client);
    return false;
}

enum exit_code cli_object_options(const struct call *call, const struct object_flags *flags,
                                  struct areg_object_options *options, struct areg_id *base)
{
    *options = (struct areg_object_options){.flags = flags->is_create ? AREG_OBJECT_IF_ABSENT : 0,
                                            .metadata = flags->metadata,
                                            .metadata_bytes = flags->metadata ? strlen(flags->metadata) : 0,
                                            .label = flags->label,
                                            .label_bytes = flags->label ? strlen(flags->label) : 0,
                                            .base = flags->base ? base : NULL};
    if (flags->base && flags->is_create)
        return call_fail_usage(call, "give only one of --base and --if-absent");
    if (flags->base && !hex_parse(flags->base, base->bytes, sizeof base->bytes))
        return call_fail_usage(call, "--base takes an object's id as put and stat print it, not \"%s\"", flags->base);
    return EXIT_CODE_OK;
}

enum exit_code cli_fail_object(const struct call *call, enum areg_error error, const char *detail)
{
    char why[CLI_WHY_BYTES];
    if (error == AREG_ENOTFOUND)
        return call_fail_error(call, error, "%s: %s", call->words[0], detail);
    if (error == AREG_ESTALE && call->command->is_write)
        return call_fail_error(call, error, "conflict: %s; nothing was changed. \"areg stat %s\" shows its id", detail,
                               cli_quote_key(call).text);
    if (error == AREG_ESTALE)
        return call_fail_error(call, error, "conflict: %s", detail);
    if (error == AREG_EMAYBE)
        return call_fail_error(
            call, error,
            "outcome unknown: the change may take effect now, later, or never. \"areg stat %s\" shows "
            "the current object: %s",
            cli_quote_key(call).text, cli_why(error, detail, why));
    return cli_fail_why(call, error, detail);
}

/* ---------------------------------------------------------------- one object */

static const char *print_id(const struct areg_object_info *info, char text[ID_TEXT_BYTES])
{
    return hex_print(info->id.bytes, sizeof info->id.bytes, text);
}

const char *cli_print_time(uint64_t time_ms, char text[CLI_TIME_BYTES])
{
    const time_t seconds = (time_t)(time_ms / 1000);
    struct tm calendar;
    return gmtime_r(&seconds, &calendar) && strftime(text, CLI_TIME_BYTES, "%FT%TZ", &calendar) > 0 ? text : "-";
}

static void print_members(struct json_writer *json, const struct areg_object_info *info)
{
    char id[ID_TEXT_BYTES];
    json_bytes(json, "name", info->name, info->name_bytes);
    if (info->is_prefix) {
        json_bool(json, "is_prefix", true);
        return;
    }
    json_string(json, "id", print_id(info, id));
    json_uint(json, "bytes", info->bytes);
    json_uint(json, "time_ms", info->time_ms);
    json_bytes(json, "label", info->label, info->label_bytes);
    if (info->metadata_bytes > 0)
        json_bytes(json, "metadata", info->metadata, info->metadata_bytes);
}

void cli_print_object_id(const struct call *call, const struct areg_object_info *info)
{
    char id[ID_TEXT_BYTES];
    if (call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        print_members(&json, info);
        json_end_document(&json);
    } else {
        puts(print_id(info, id));
    }
}

static void print_stat(const struct areg_object_info *info)
{
    char id[ID_TEXT_BYTES];
    char size[UNITS_TEXT_BYTES];
    char time_text[CLI_TIME_BYTES];
    printf("id        %s\nbytes     %" PRIu64, print_id(info, id), info->bytes);
    if (info->bytes >= 1024)
        printf(" (%s)", units_print_bytes(info->bytes, size));
    printf("\ntime      %s%s", cli_print_time(info->time_ms, time_text), info->label_bytes > 0 ? "\nlabel     " : "");
    escape_print_bytes(stdout, info->label, info->label_bytes);
    if (info->metadata_bytes > 0) {
        fputs("\nmetadata  ", stdout);
        escape_print_bytes(stdout, info->metadata, info->metadata_bytes);
    }
    putchar('\n');
}

enum exit_code cli_stat_object(const struct call *call, struct areg_client *client)
{
    struct areg_object *object;
    const enum areg_error error = areg_object_open(client, call->words[0], strlen(call->words[0]), NULL, &object);
    if (error)
        return cli_fail_object(call, error, areg_detail(client));
    if (call->flags.json)
        cli_print_object_id(call, areg_object_info(object));
    else
        print_stat(areg_object_info(object));
    areg_object_close(object);
    return EXIT_CODE_OK;
}

enum exit_code cli_delete_object(const struct call *call, struct areg_client *client, const char *base)
{
    struct areg_object_options options;
    struct areg_id id;
    const enum exit_code code = cli_object_options(call, &(struct object_flags){.base = base}, &options, &id);
    if (code)
        return code;
    const enum areg_error error = areg_object_delete(client, call->words[0], strlen(call->words[0]), &options);
    if (error && (error != AREG_ENOTFOUND || base))
        return cli_fail_object(call, error == AREG_ENOTFOUND ? AREG_ESTALE : error, areg_detail(client));
    if (call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        json_text(&json, "name", call->words[0]);
        json_uint(&json, "deleted", error ? 0 : 1);
        json_end_document(&json);
    }
    return EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- listings */

static bool print_entry(const struct areg_object_info *info, void *arg)
{
    struct object_printer *printer = arg;
    char id[ID_TEXT_BYTES];
    char time_text[CLI_TIME_BYTES];
    if (printer->json) {
        json_begin_object(printer->json, NULL);
        print_members(printer->json, info);
        json_end_object(printer->json);
        return !ferror(stdout);
    }
    if (printer->lists_uploads)
        printf("%s  %s  ", print_id(info, id), cli_print_time(info->time_ms, time_text));
    else if (printer->is_long && info->is_prefix)
        printf("%13s  %-20s  ", "-", "-");
    else if (printer->is_long)
        printf("%13" PRIu64 "  %s  ", info->bytes, cli_print_time(info->time_ms, time_text));
    /* A script would take a name with a newline for two other names, and perhaps delete those. */
    if (printer->is_terminal ||
        (!printer->has_zeros && (printer->is_long || memchr(info->name, '\n', info->name_bytes))))
        escape_print_bytes(stdout, info->name, info->name_bytes);
    else
        fwrite(info->name, 1, info->name_bytes, stdout);
    putchar(printer->has_zeros ? 0 : '\n');
    return !ferror(stdout);
}

enum exit_code cli_list_objects(struct call *call, struct areg_client *client, struct areg_object_query query,
                                struct object_printer printer)
{
    query.prefix = call->word_count > 0 ? call->words[0] : "";
    query.prefix_bytes = strlen(query.prefix);
    printer.is_terminal = isatty(STDOUT_FILENO);
    struct json_writer json;
    if (call->flags.json) {
        json = json_begin_document(stdout);
        json_bytes(&json, "prefix", query.prefix, query.prefix_bytes);
        json_begin_array(&json, printer.lists_uploads ? "uploads" : "objects");
        printer.json = &json;
    }
    const enum areg_error error =
        (printer.lists_uploads ? areg_upload_list : areg_object_list)(client, &query, print_entry, &printer);
    if (printer.json) {
        json_end_array(&json);
        cli_json_outcome(&json, call, error);
        json_end_document(&json);
    }
    return error ? cli_fail_why(call, error, areg_detail(client)) : EXIT_CODE_OK;
}
