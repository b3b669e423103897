/*
 * areg queue: what an admin does with jobs. Workers take them through the library. The queue's key is words[0].
 */
#include "client/cli/commands/cli.h"

#include "client/cli/commands/content.h"
#include "core/text/escape.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"

#include <inttypes.h>
#include <string.h>

static const struct command command_queue_del;

/* Report the outcome of a change, and close the handle. */
static enum exit_code finish(const struct call *call, struct areg_client *client, enum areg_error error, uint64_t id)
{
    char why[CLI_WHY_BYTES];
    enum exit_code code = EXIT_CODE_OK;
    if (error == AREG_EMAYBE) {
        code = call_fail_error(call, error,
                               "outcome unknown: the change may take effect now, later, or never. Check with \"areg "
                               "queue ls %s\" before you repeat it: %s",
                               cli_quote_key(call).text, cli_why(error, areg_detail(client), why));
    } else if (error == AREG_ENOTFOUND && !strstr(areg_detail(client), "backlog")) {
        code = call_fail_error(call, error, "the queue has no job %" PRIu64 "; \"areg queue ls %s\" lists its jobs", id,
                               cli_quote_key(call).text);
    } else if (error) {
        code = cli_fail_why(call, error, areg_detail(client));
    } else if (call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        json_text(&json, "queue", call->words[0]);
        if (call->command != &command_queue_del)
            json_uint(&json, "id", id);
        json_end_document(&json);
    }
    cli_close(call, client);
    return code;
}

/* ---------------------------------------------------------------- push */

static enum exit_code push(const struct call *call, struct areg_value *value, const struct areg_push_options *options)
{
    enum exit_code code;
    struct areg_client *client;
    if (!call_open(call, &client, &code))
        return code;
    const char *key = call->words[0];
    uint64_t id = 0;
    const enum areg_error error =
        areg_queue_push_with(client, key, strlen(key), areg_value_data(value), areg_value_bytes(value), options, &id);
    if (!error && !call->flags.json)
        printf("%" PRIu64 "\n", id);
    return finish(call, client, error, id);
}

static enum exit_code run_push(struct call *call)
{
    uint64_t delay_ms = 0;
    uint64_t partition_count = 0;
    const char *order_key = NULL;
    bool is_long = false;
    const struct flag flags[] = {
        {"delay", 0, FLAG_TIME, &delay_ms, "TIME", "keep the job from workers for TIME, such as 30s (default: 0)", 0,
         AREG_FOREVER - 1},
        {"long", 0, FLAG_SWITCH, &is_long, NULL, "make QUEUE long: its backlog may then exceed 1 MiB", 0, 0},
        {"partitions", 0, FLAG_COUNT, &partition_count, "N", "create QUEUE with 2, 4, 8, 16, 32 or 64 partitions", 2,
         AREG_PARTITION_COUNT_MAX},
        {"order-key", 0, FLAG_TEXT, &order_key, "TEXT",
         "keep the jobs with this TEXT in one partition, and so in order", 0, 0},
        {0}};
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    if (is_long && delay_ms > 0)
        return call_fail_usage(call, "give either --long or --delay: delayed jobs are not part of the backlog");
    char why[CONTENT_WHY_BYTES];
    struct areg_value *value = NULL;
    const enum areg_error error =
        content_read_within(call->word_count > 1 ? call->words[1] : "-", AREG_JOB_BYTES_MAX, &value, why);
    const struct areg_push_options options = {.delay_ms = (uint32_t)delay_ms,
                                              .flags = is_long ? AREG_PUSH_LONG : 0,
                                              .partition_count = (uint32_t)partition_count,
                                              .order_key = order_key,
                                              .order_key_bytes = order_key ? strlen(order_key) : 0};
    code = error ? call_fail_error(call, error, "%s", why) : push(call, value, &options);
    areg_value_free(value);
    return code;
}

static const struct command command_queue_push = {
    .name = "push",
    .synopsis = "push [FLAG...] QUEUE [DATA|@FILE|-]",
    .summary = "add a job and print its id",
    .text = "Add a job with DATA, the content of FILE, or stdin (with -, or without DATA) to the back of QUEUE, and\n"
            "print the job's id. A job has up to 64 KiB.\n\n"
            "A long queue stays long until it is deleted. Clients before release 0.2.0 refuse it.\n\n"
            "A queue with partitions is long, and takes many writers at once, but keeps the order only within each\n"
            "partition. Only the first push can choose their number. Clients before release 0.4.0 refuse it.",
    .examples = "  areg queue push thumbnails cat.jpg\n"
                "  areg queue push reminders @mail.json --delay 90s\n"
                "  areg queue push invoices order/7 --partitions 16 --order-key anna\n",
    .is_write = true,
    .word_count_min = 1,
    .word_count_max = 2,
    .run = run_push,
};

/* ---------------------------------------------------------------- ls */

struct printer {
    struct json_writer *json; /* NULL without --json */
    bool wants_dead;
};

static bool print_job(const struct areg_job_status *job, void *arg)
{
    static const char *const states[] = {[AREG_JOB_WAITING] = "waiting",
                                         [AREG_JOB_TAKEN] = "taken",
                                         [AREG_JOB_DELAYED] = "delayed",
                                         [AREG_JOB_DEAD] = "dead"};
    struct printer *printer = arg;
    if (printer->wants_dead && job->state != AREG_JOB_DEAD)
        return true;
    const bool has_deadline = job->state != AREG_JOB_WAITING && job->left_ms != AREG_FOREVER;
    struct json_writer *json = printer->json;
    if (json) {
        json_begin_object(json, NULL);
        json_uint(json, "id", job->id);
        json_string(json, "state", states[job->state]);
        json_uint(json, "attempt", job->attempt);
        if (has_deadline)
            json_uint(json, "left_ms", job->left_ms);
        else
            json_null(json, "left_ms");
        json_bytes(json, "data", job->data, job->data_bytes);
        json_end_object(json);
    } else {
        char left[sizeof "4294967295"] = "-";
        if (has_deadline)
            snprintf(left, sizeof left, "%" PRIu32, job->left_ms);
        printf("%" PRIu64 "\t%s\t%" PRIu32 "\t%s\t", job->id, states[job->state], job->attempt, left);
        escape_print_bytes(stdout, job->data, job->data_bytes);
        putchar('\n');
    }
    return !ferror(stdout);
}

static enum exit_code run_ls(struct call *call)
{
    struct printer printer = {0};
    const struct flag flags[] = {{"dead", 0, FLAG_SWITCH, &printer.wants_dead, NULL, "list only dead jobs", 0, 0}, {0}};
    enum exit_code code;
    struct areg_client *client;
    if (!call_parse(call, flags, &code) || !call_open(call, &client, &code))
        return code;
    const char *key = call->words[0];
    struct json_writer json;
    if (call->flags.json) {
        json = json_begin_document(stdout);
        json_text(&json, "queue", key);
        json_begin_array(&json, "jobs");
        printer.json = &json;
    }
    const enum areg_error error = areg_queue_list(client, key, strlen(key), NULL, print_job, &printer);
    if (printer.json) {
        json_end_array(&json);
        cli_json_outcome(&json, call, error);
        json_end_document(&json);
    }
    if (error)
        code = cli_fail_why(call, error, areg_detail(client));
    cli_close(call, client);
    return code;
}

static const struct command command_queue_ls = {
    .name = "ls",
    .synopsis = "ls [FLAG...] QUEUE",
    .summary = "list the jobs",
    .text = "Print the jobs of QUEUE in their order, one on each line: id, state (waiting, taken, delayed or dead),\n"
            "attempts, the milliseconds until the lease or the delay ends (or -), and data, separated by tabs.\n"
            "Backslashes and bytes that are not printable text appear as \\xNN. Partitions are listed one after the\n"
            "other; the last two digits of an id are the job's partition.",
    .examples = "  areg queue ls thumbnails\n"
                "  areg queue ls thumbnails --dead | cut -f 1 | xargs -r -n 1 areg queue retry thumbnails\n",
    .word_count_min = 1,
    .word_count_max = 1,
    .run = run_ls,
};

/* ---------------------------------------------------------------- status */

static void print_status(const struct call *call, const struct areg_call *counts)
{
    if (!call->flags.json) {
        printf("partitions\t%" PRIu64 "\nwaiting\t%" PRIu64 "\ntaken\t%" PRIu64 "\n", counts->partition_count,
               counts->waiting_count, counts->taken_count);
        return;
    }
    struct json_writer json = json_begin_document(stdout);
    json_text(&json, "queue", call->words[0]);
    json_uint(&json, "partitions", counts->partition_count);
    json_uint(&json, "waiting", counts->waiting_count);
    json_uint(&json, "taken", counts->taken_count);
    json_end_document(&json);
}

/* A queue without a push counts as empty in all calls, so this is no error. But its name may be mistyped. */
static void warn_if_absent(const struct call *call, struct areg_client *client, const struct areg_call *counts)
{
    const char *key = call->words[0];
    if (counts->partition_count + counts->waiting_count + counts->taken_count == 0 &&
        areg_stat(client, key, strlen(key), NULL, NULL, NULL) == AREG_ENOTFOUND)
        call_say(call, "there is no queue %s yet; check its name and its pool", cli_quote_key(call).text);
}

/* Unlike areg_queue_count(), a call tells the number of partitions. */
static enum exit_code run_status(struct call *call)
{
    enum exit_code code;
    struct areg_client *client;
    if (!call_parse(call, NULL, &code) || !call_open(call, &client, &code))
        return code;
    const struct areg_call_request request = {
        .kind = AREG_CALL_QUEUE_COUNT, .key = call->words[0], .key_bytes = strlen(call->words[0])};
    struct areg_call *counts;
    enum areg_error error = areg_call_begin(client, &request, &counts);
    error = error ? error : areg_call_wait(client, counts, AREG_FOREVER);
    if (error)
        code = cli_fail(call, client, error);
    else if (counts->error)
        code = cli_fail_why(call, counts->error, counts->detail);
    else
        print_status(call, counts);
    if (!code && !call->flags.json)
        warn_if_absent(call, client, counts);
    areg_call_free(counts);
    cli_close(call, client);
    return code;
}

static const struct command command_queue_status = {
    .name = "status",
    .synopsis = "status [FLAG...] QUEUE",
    .summary = "count the partitions and the jobs",
    .text =
        "Print the number of partitions of QUEUE (0: it has none), of its waiting jobs, and of those that are taken\n"
        "or delayed. Dead jobs are in neither count. A queue that does not exist counts as empty.",
    .examples = "  areg queue status thumbnails\n",
    .word_count_min = 1,
    .word_count_max = 1,
    .run = run_status,
};

/* ---------------------------------------------------------------- retry and drop */

typedef enum areg_error change_fn(struct areg_client *client, const void *key, size_t key_bytes, uint64_t id,
                                  const struct areg_op_options *options);

static enum exit_code run_change(struct call *call, change_fn *change)
{
    enum exit_code code;
    struct areg_client *client;
    uint64_t id;
    if (!call_parse(call, NULL, &code))
        return code;
    if (units_parse_count(call->words[1], &id) != AREG_OK)
        return call_fail_usage(call, "ID is a job's number, as ls prints it, not \"%s\"", call->words[1]);
    if (!call_open(call, &client, &code))
        return code;
    return finish(call, client, change(client, call->words[0], strlen(call->words[0]), id, NULL), id);
}

static enum exit_code run_retry(struct call *call)
{
    return run_change(call, areg_queue_retry);
}

static enum exit_code run_drop(struct call *call)
{
    return run_change(call, areg_queue_drop);
}

#define CHANGE_HELP                                                                                                    \
    "\nExit code 3 if there is no such job. A job that a worker has is refused, unless its lease has no end."

static const struct command command_queue_retry = {
    .name = "retry",
    .synopsis = "retry [FLAG...] QUEUE ID",
    .summary = "make a dead or delayed job wait again",
    .text = "Make the job ID wait at the back of QUEUE, with no attempts and no delay." CHANGE_HELP,
    .examples = "  areg queue retry thumbnails 17\n",
    .is_write = true,
    .word_count_min = 2,
    .word_count_max = 2,
    .run = run_retry,
};

static const struct command command_queue_drop = {
    .name = "drop",
    .synopsis = "drop [FLAG...] QUEUE ID",
    .summary = "remove a job",
    .text = "Remove the job ID from QUEUE for ever. ID 0 removes the lost jobs that stop a long queue." CHANGE_HELP,
    .examples = "  areg queue drop thumbnails 17\n",
    .is_write = true,
    .word_count_min = 2,
    .word_count_max = 2,
    .run = run_drop,
};

/* ---------------------------------------------------------------- del */

static enum exit_code run_del(struct call *call)
{
    enum exit_code code;
    struct areg_client *client;
    if (!call_parse(call, NULL, &code) || !call_open(call, &client, &code))
        return code;
    return finish(call, client, areg_queue_delete(client, call->words[0], strlen(call->words[0]), NULL), 0);
}

static const struct command command_queue_del = {
    .name = "del",
    .synopsis = "del [FLAG...] QUEUE",
    .summary = "remove a queue with all its jobs",
    .text = "Delete QUEUE with all its jobs, also the taken ones, and free their space. The next push begins a new\n"
            "queue. If the register QUEUE itself is lost or deleted, \"areg log del QUEUE\" removes the rest.",
    .examples = "  areg queue del thumbnails\n",
    .is_write = true,
    .word_count_min = 1,
    .word_count_max = 1,
    .run = run_del,
};

/* ---------------------------------------------------------------- queue */

static enum exit_code run_queue(struct call *call)
{
    static const struct command *const commands[] = {&command_queue_push,
                                                     &command_queue_ls,
                                                     &command_queue_status,
                                                     &command_queue_retry,
                                                     &command_queue_drop,
                                                     &command_queue_del,
                                                     NULL};
    static const struct program group = {
        .name = "areg queue",
        .help_begin = "usage: areg queue COMMAND [FLAG...] QUEUE [WORD]\n\n"
                      "A queue gives each job to one worker at a time; workers use the library or Python. The name\n"
                      "QUEUE is a key in a transactional pool; the first push creates the queue.\n\ncommands:\n",
        .help_end = "\nFor the flags of a command: areg queue COMMAND --help. For exit codes: areg --help.\n\n"
                    "examples:\n"
                    "  areg queue push thumbnails cat.jpg\n"
                    "  areg queue ls thumbnails\n",
        .commands = commands,
    };
    return call_run_group(call, &group);
}

const struct command command_queue = {
    .name = "queue",
    .summary = "push, count, list, retry or drop the jobs of a queue, or delete it",
    .run = run_queue,
};
