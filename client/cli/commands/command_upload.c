/*
 * areg upload and areg collect: the commands that only object pools have.
 */
#include "client/cli/commands/object.h"

#include "core/base/digest.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"

#include <inttypes.h>
#include <string.h>

/* ---------------------------------------------------------------- upload */

typedef void print_fn(const struct call *call, const struct areg_object_info *info);

static void print_nothing(const struct call *call, const struct areg_object_info *info)
{
    (void)info;
    if (call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        json_end_document(&json);
    }
}

/* Only the latest attempt of a part counts, since the shell cannot choose another. */
static bool is_latest(const struct areg_object_info *info, const struct areg_part *part)
{
    return part + 1 == info->parts + info->part_count || part[1].number != part->number;
}

static void print_parts_json(const struct areg_object_info *info)
{
    struct json_writer json = json_begin_document(stdout);
    json_begin_array(&json, "parts");
    for (size_t i = 0; i < info->part_count; i++) {
        const struct areg_part *part = &info->parts[i];
        if (!is_latest(info, part))
            continue;
        json_begin_object(&json, NULL);
        json_uint(&json, "number", part->number);
        json_uint(&json, "bytes", part->bytes);
        json_uint(&json, "time_ms", part->time_ms);
        json_end_object(&json);
    }
    json_end_array(&json);
    json_end_document(&json);
}

static void print_parts(const struct call *call, const struct areg_object_info *info)
{
    char time_text[CLI_TIME_BYTES];
    if (call->flags.json) {
        print_parts_json(info);
        return;
    }
    for (size_t i = 0; i < info->part_count; i++) {
        const struct areg_part *part = &info->parts[i];
        if (is_latest(info, part))
            printf("%u\t%" PRIu64 "\t%s\n", part->number, part->bytes, cli_print_time(part->time_ms, time_text));
    }
}

static enum exit_code run_call(const struct call *call, struct areg_client *client, struct areg_call_request request,
                               const struct object_flags *flags, print_fn *print)
{
    struct areg_object_options options;
    struct areg_id base;
    struct areg_call *done;
    enum exit_code code = cli_object_options(call, flags, &options, &base);
    if (code)
        return code;
    options.flags |=
        request.kind == AREG_CALL_UPLOAD_COMPLETE && flags->size_bytes != UINT64_MAX ? AREG_OBJECT_HAS_SIZE : 0;
    options.size_bytes = flags->size_bytes;
    request.object = &options;
    enum areg_error error = areg_call_begin(client, &request, &done);
    error = error ? error : areg_call_wait(client, done, AREG_FOREVER);
    if (error || done->error)
        code = cli_fail_object(call, error ? error : done->error, error ? areg_detail(client) : done->detail);
    else
        print(call, done->object);
    areg_call_free(done);
    return code;
}

/* The words are NAME, ID, and for a part its number and its data. `flags` point into `own`. */
static enum exit_code run_step(struct call *call, enum areg_call_kind kind, const struct flag *flags,
                               const struct object_flags *own, print_fn *print)
{
    enum exit_code code;
    struct areg_client *client;
    struct areg_id id = {0};
    if (!call_parse(call, flags, &code))
        return code;
    struct areg_call_request request = {
        .kind = kind, .key = call->words[0], .key_bytes = strlen(call->words[0]), .upload = &id};
    if (call->word_count > 1 && !hex_parse(call->words[1], id.bytes, sizeof id.bytes))
        return call_fail_usage(call, "ID is an upload's id as begin and ls print it, not \"%s\"", call->words[1]);
    if (call->word_count > 2 && units_parse_count(call->words[2], &request.position) != AREG_OK)
        return call_fail_usage(call, "NUMBER is a part's number from 1 to 10000, not \"%s\"", call->words[2]);
    if (!call_open(call, &client, &code))
        return code;
    if (kind == AREG_CALL_UPLOAD_PART)
        code = cli_put_object(call, client, request, own, call->word_count > 3 ? call->words[3] : "-");
    else
        code = run_call(call, client, request, own, print);
    cli_close(call, client);
    return code;
}

static enum exit_code run_begin(struct call *call)
{
    struct object_flags own = {0};
    const struct flag flags[] = {OBJECT_METADATA_FLAG(&own), {0}};
    return run_step(call, AREG_CALL_UPLOAD_BEGIN, flags, &own, cli_print_object_id);
}

static enum exit_code run_part(struct call *call)
{
    struct object_flags own = {.size_bytes = UINT64_MAX};
    const struct flag flags[] = {OBJECT_SIZE_FLAG(&own), HUBS_FLAG(call), {0}};
    return run_step(call, AREG_CALL_UPLOAD_PART, flags, &own, print_nothing);
}

static enum exit_code run_parts(struct call *call)
{
    return run_step(call, AREG_CALL_UPLOAD_PARTS, NULL, &(struct object_flags){0}, print_parts);
}

static enum exit_code run_complete(struct call *call)
{
    struct object_flags own = {.size_bytes = UINT64_MAX};
    const struct flag flags[] = {
        {"base", 0, FLAG_TEXT, &own.base, "ID", "refuse (exit code 5) if the present object has another id", 0, 0},
        {"if-absent", 0, FLAG_SWITCH, &own.is_create, NULL, "refuse (exit code 5) if there is an object", 0, 0},
        OBJECT_LABEL_FLAG(&own),
        OBJECT_SIZE_FLAG(&own),
        {0}};
    return run_step(call, AREG_CALL_UPLOAD_COMPLETE, flags, &own, cli_print_object_id);
}

static enum exit_code run_abort(struct call *call)
{
    return run_step(call, AREG_CALL_UPLOAD_ABORT, NULL, &(struct object_flags){0}, print_nothing);
}

static enum exit_code run_ls(struct call *call)
{
    enum exit_code code;
    struct areg_client *client;
    if (!call_parse(call, NULL, &code) || !call_open(call, &client, &code))
        return code;
    code = cli_list_objects(call, client, (struct areg_object_query){0},
                            (struct object_printer){.lists_uploads = true, .is_long = true});
    cli_close(call, client);
    return code;
}

static const struct command steps[] = {
    {"begin", "begin [FLAG...] NAME", "begin an upload and print its id",
     "Begin an upload of the object NAME, and print its id. It expires after 7 days.",
     "  id=$(areg upload begin film.mp4)\n", 1, 1, .is_write = true, .run = run_begin},
    {"part", "part [FLAG...] NAME ID NUMBER [DATA|@FILE|-]", "upload one part",
     "Store DATA, the content of FILE, or stdin as the part NUMBER (1 to 10000). It replaces an earlier one.",
     "  areg upload part film.mp4 $id 1 @film.aa\n", 3, 4, .is_write = true, .run = run_part},
    {"parts", "parts [FLAG...] NAME ID", "list the finished parts",
     "Print the number, the size and the time of each finished part, separated by tabs.",
     "  areg upload parts film.mp4 $id\n", 2, 2, .run = run_parts},
    {"complete", "complete [FLAG...] NAME ID", "make the object visible",
     "Make the object NAME of all finished parts, in the order of their numbers, and print its id.\n"
     "Only --size notices a part that is missing.",
     "  areg upload complete film.mp4 $id --size 734003200\n", 2, 2, .is_write = true, .run = run_complete},
    {"abort", "abort [FLAG...] NAME ID", "end an upload without an object",
     "End the upload. The hosts then delete its parts.", "  areg upload abort film.mp4 $id\n", 2, 2, .is_write = true,
     .run = run_abort},
    {"ls", "ls [FLAG...] [PREFIX]", "list the open uploads",
     "Print the id, the start and the name of each open upload whose name begins with PREFIX.", "  areg upload ls\n", 0,
     1, .run = run_ls},
};

static enum exit_code run_upload(struct call *call)
{
    static const struct command *const commands[] = {&steps[0], &steps[1], &steps[2], &steps[3],
                                                     &steps[4], &steps[5], NULL};
    static const struct program group = {
        .name = "areg upload",
        .help_begin = "usage: areg upload COMMAND [FLAG...] [WORD...]\n\n"
                      "Write an object in parts: in any order, and from any number of processes.\n\ncommands:\n",
        .help_end = "\nFor the flags of a command: areg upload COMMAND --help. For exit codes: areg --help.\n\n"
                    "examples:\n"
                    "  id=$(areg upload begin film.mp4)\n"
                    "  areg upload part film.mp4 $id 1 @film.aa && areg upload complete film.mp4 $id\n",
        .commands = commands,
    };
    return call_run_group(call, &group);
}

const struct command command_upload = {
    .name = "upload",
    .summary = "write an object in parts",
    .run = run_upload,
};

/* ---------------------------------------------------------------- collect */

static enum exit_code run_collect(struct call *call)
{
    bool is_now = false;
    bool aborts = false;
    const struct flag flags[] = {
        {"now", 0, FLAG_SWITCH, &is_now, NULL, "also replaced and deleted objects; their readers then fail", 0, 0},
        {"abort-uploads", 0, FLAG_SWITCH, &aborts, NULL, "also all open uploads; their writers then fail", 0, 0},
        {0}};
    enum exit_code code;
    struct areg_client *client;
    if (!call_parse(call, flags, &code))
        return code;
    const char *name = call->word_count > 0 ? call->words[0] : "";
    if (call->word_count > 0 && !name[0]) /* probably a variable that is not set */
        return call_fail_usage(call, "NAME is empty; to collect the whole pool, leave it out");
    if (!call_open(call, &client, &code))
        return code;
    const struct areg_object_options options = {.flags = (is_now ? AREG_OBJECT_NOW : 0) |
                                                         (aborts ? AREG_OBJECT_ABORT_UPLOADS : 0)};
    uint64_t freed_bytes;
    char size[UNITS_TEXT_BYTES];
    const enum areg_error error = areg_object_collect(client, name, strlen(name), &options, &freed_bytes);
    if (error == AREG_EACCES && !name[0])
        call_warn(call, "a key that is limited to prefixes can only collect one name: areg collect NAME");
    if (error) {
        code = cli_fail_why(call, error, areg_detail(client));
    } else if (call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        json_uint(&json, "freed_bytes", freed_bytes);
        json_end_document(&json);
    } else {
        printf("freed %s\n", units_print_bytes(freed_bytes, size));
    }
    cli_close(call, client);
    return code;
}

const struct command command_collect = {
    .name = "collect",
    .synopsis = "collect [FLAG...] [NAME]",
    .summary = "free the space of old objects and of aborted uploads",
    .text = "Delete the garbage of the object NAME, or of the whole object pool, and print its size. Hosts do this by\n"
            "themselves, but keep a replaced or deleted object for an hour, and a killed writer's data for a day.",
    .examples = "  areg del film.mp4 && areg collect film.mp4 --now\n"
                "  areg collect --now --abort-uploads\n",
    .word_count_max = 1,
    .run = run_collect,
};
