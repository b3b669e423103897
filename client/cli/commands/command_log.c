/*
 * areg log: finds its command, and has the small ones: tail, trim and del.
 */
#include "client/cli/commands/log.h"

#include "client/call/coordination/partition_keys.h"
#include "client/cli/commands/batch.h"
#include "client/log/removal.h"
#include "core/text/json_writer.h"

#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

/* ---------------------------------------------------------------- for all commands */

static struct areg_client *_Atomic open_client;
static atomic_bool is_interrupted;

static void interrupt(int number)
{
    struct pollfd output = {.fd = STDOUT_FILENO, .events = POLLOUT};
    struct areg_client *client = open_client;
    is_interrupted = true;
    if (client)
        areg_interrupt(client);
    /* An orderly end would wait for the reader of a full pipe. */
    if (poll(&output, 1, 0) == 0)
        raise(number);
}

static void catch_once(int number)
{
    const struct sigaction action = {.sa_handler = interrupt, .sa_flags = (int)SA_RESETHAND};
    sigaction(number, &action, NULL);
}

bool cli_log_open(const struct call *call, struct areg_client **client, enum exit_code *code)
{
    if (!call_open(call, client, code))
        return false;
    open_client = *client;
    catch_once(SIGINT);
    catch_once(SIGTERM);
    return true;
}

void cli_log_close(const struct call *call, struct areg_client *client)
{
    open_client = NULL;
    cli_close(call, client);
}

bool cli_log_is_interrupted(void)
{
    return is_interrupted;
}

static const char *detail_of(const struct areg_client *client)
{
    return is_interrupted ? "interrupted" : areg_detail(client);
}

const char *cli_log_why(const struct areg_client *client, enum areg_error error, char why[CLI_WHY_BYTES])
{
    return cli_why(error, detail_of(client), why);
}

enum areg_error cli_log_await(struct areg_client *client, struct areg_call *running, char detail[CLI_WHY_BYTES])
{
    const enum areg_error error = areg_call_wait(client, running, AREG_FOREVER);
    snprintf(detail, CLI_WHY_BYTES, "%s", error ? detail_of(client) : running->detail);
    return error ? error : running->error;
}

bool cli_log_is_output_closed(int wait_ms)
{
    struct pollfd output = {.fd = STDOUT_FILENO};
    return poll(&output, 1, wait_ms) > 0;
}

enum areg_error cli_log_await_news(struct areg_client *client, struct areg_call *running, char detail[CLI_WHY_BYTES])
{
    enum { OUTPUT_LOOK_MS = 500 };
    enum areg_error error;
    if (running->state == AREG_CALL_RUNNING && fflush(stdout) != 0)
        return AREG_ECANCELED;
    while ((error = areg_call_wait(client, running, OUTPUT_LOOK_MS)) == AREG_EBUSY)
        if (cli_log_is_output_closed(0))
            return AREG_ECANCELED;
    snprintf(detail, CLI_WHY_BYTES, "%s", error ? detail_of(client) : running->detail);
    return error ? error : running->error;
}

enum areg_error cli_log_tail(const struct call *call, struct areg_client *client, struct log_tail *tail,
                             char detail[CLI_WHY_BYTES])
{
    const struct areg_call_request request = {
        .kind = AREG_CALL_LOG_TAIL, .key = call->words[0], .key_bytes = strlen(call->words[0])};
    struct areg_call *running;
    enum areg_error error = areg_call_begin(client, &request, &running);
    snprintf(detail, CLI_WHY_BYTES, "%s", areg_detail(client));
    if (!error)
        error = cli_log_await(client, running, detail);
    *tail = error ? (struct log_tail){0} : (struct log_tail){running->id, running->position, running->trimmed};
    areg_call_free(running);
    return error;
}

void cli_json_log_id(struct json_writer *json, uint64_t id)
{
    char text[sizeof "18446744073709551615"];
    snprintf(text, sizeof text, "%" PRIu64, id);
    json_string(json, "log_id", text);
}

/* ---------------------------------------------------------------- tail */

static enum exit_code run_tail(struct call *call)
{
    bool prints_id = false;
    const struct flag flags[] = {{"id", 0, FLAG_SWITCH, &prints_id, NULL, "print the log's id instead", 0, 0}, {0}};
    enum exit_code code;
    struct areg_client *client;
    if (!call_parse(call, flags, &code) || !call_open(call, &client, &code))
        return code;
    struct log_tail tail;
    char detail[CLI_WHY_BYTES];
    const enum areg_error error = cli_log_tail(call, client, &tail, detail);
    if (error) {
        code = cli_fail_why(call, error, detail);
    } else if (call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        json_text(&json, "log", call->words[0]);
        json_uint(&json, "last", tail.last);
        json_uint(&json, "trimmed", tail.trimmed);
        cli_json_log_id(&json, tail.id);
        json_end_document(&json);
    } else {
        printf("%" PRIu64 "\n", prints_id ? tail.id : tail.last);
    }
    cli_close(call, client);
    return code;
}

static const struct command command_log_tail = {
    .name = "tail",
    .synopsis = "tail [FLAG...] LOG",
    .summary = "print the position of the last record",
    .text =
        "Print the position of the last record that was appended to LOG, or 0 for a new log. --json also shows\n"
        "the last position that was trimmed, and the log's id. The first append chooses the id; until then it is 0.\n"
        "For the last records themselves, use read --backward.",
    .examples = "  areg log tail orders\n"
                "  areg log tail orders --id\n",
    .word_count_min = 1,
    .word_count_max = 1,
    .run = run_tail,
};

/* ---------------------------------------------------------------- trim */

static enum exit_code run_trim(struct call *call)
{
    uint64_t before = AREG_LOG_END;
    bool trims_all = false;
    const struct flag flags[] = {
        {"before", 0, FLAG_COUNT, &before, "POSITION", "remove the records below POSITION", 0, AREG_LOG_END - 1},
        {"all", 0, FLAG_SWITCH, &trims_all, NULL, "remove all records", 0, 0},
        {0}};
    enum exit_code code;
    struct areg_client *client;
    if (!call_parse(call, flags, &code))
        return code;
    if (trims_all == (before != AREG_LOG_END))
        return call_fail_usage(call, "give either --before POSITION or --all");
    if (!cli_log_open(call, &client, &code))
        return code;
    const char *log = call->words[0];
    uint64_t last;
    enum areg_error error = areg_log_tail(client, log, strlen(log), NULL, &last, NULL);
    /* One digit too many must not empty the log. */
    const bool is_beyond = !error && !trims_all && before > last + 1;
    if (trims_all)
        before = last + 1;
    if (!error && !is_beyond)
        error = areg_log_trim(client, log, strlen(log), before, NULL);
    if (is_beyond) {
        code = call_fail_error(
            call, AREG_EINVAL,
            "the log ends at position %" PRIu64 "; nothing was removed. To remove all records, use --all", last);
    } else if (error == AREG_EMAYBE) {
        char why[CLI_WHY_BYTES];
        code =
            call_fail_error(call, error, "outcome unknown: %s. To complete the trim, repeat it with --before %" PRIu64,
                            cli_log_why(client, error, why), before);
    } else if (error) {
        code = cli_fail_why(call, error, detail_of(client));
    } else if (call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        json_text(&json, "log", log);
        json_uint(&json, "before", before);
        json_end_document(&json);
    }
    cli_log_close(call, client);
    return code;
}

static const struct command command_log_trim = {
    .name = "trim",
    .synopsis = "trim [FLAG...] LOG --before POSITION|--all",
    .summary = "remove old records",
    .text = "Remove the oldest records of LOG for ever, and free their space. The other records keep their positions.",
    .examples = "  areg log trim orders --before 17\n",
    .is_write = true,
    .word_count_min = 1,
    .word_count_max = 1,
    .run = run_trim,
};

/* ---------------------------------------------------------------- del */

struct remover {
    struct log_remover calls; /* first */
    const struct call *call;
    struct areg_client *client;
    enum areg_error error;     /* of the last call on the head */
    enum exit_code batch_code; /* a batch has printed its errors already */
};

static enum areg_error read_tail(struct log_remover *calls, struct slice name)
{
    struct remover *remover = (struct remover *)calls;
    remover->error = areg_log_tail(remover->client, name.at, name.bytes, NULL, NULL, NULL);
    return remover->error;
}

static bool delete_prefix(struct log_remover *calls, struct slice prefix)
{
    struct remover *remover = (struct remover *)calls;
    uint64_t count;
    remover->batch_code = batch_delete_prefix(remover->call, remover->client, prefix, &count);
    return remover->batch_code == EXIT_CODE_OK;
}

static bool delete_key(struct log_remover *calls, struct slice key)
{
    struct remover *remover = (struct remover *)calls;
    remover->error = areg_del(remover->client, key.at, key.bytes, NULL, NULL);
    return remover->error == AREG_OK;
}

struct leftovers {
    size_t key_bytes;                                     /* of each partition of the queue */
    struct partition found[2 * AREG_PARTITION_COUNT_MAX]; /* at `count + index` */
};

/* The registers of a partition's backlog have its key, a zero byte and a suffix. */
static bool note_partition(const void *key, size_t key_bytes, struct areg_tag tag, void *arg)
{
    (void)tag;
    struct leftovers *leftovers = arg;
    const struct slice owner = slice_borrow(key, strnlen(key, key_bytes));
    const struct partition partition = partition_of_key(owner);
    if (owner.bytes == leftovers->key_bytes)
        leftovers->found[partition.count + partition.index] = partition;
    return true;
}

/* A queue whose own register is lost or deleted has left its partitions behind. Their number is unknown. */
static enum log_removal remove_partitions(struct remover *remover, struct slice name)
{
    char room[AREG_LOG_NAME_BYTES_MAX];
    const struct slice key = partition_key(name, (struct partition){0}, room);
    struct leftovers leftovers = {.key_bytes = key.bytes};
    remover->error =
        areg_list(remover->client, key.at, name.bytes + PARTITION_MARK_BYTES, NULL, note_partition, &leftovers);
    enum log_removal removal = remover->error ? LOG_PARTLY_REMOVED : LOG_REMOVED;
    for (unsigned i = 0; i < 2 * AREG_PARTITION_COUNT_MAX && removal == LOG_REMOVED; i++)
        if (leftovers.found[i].count > 0)
            removal = log_remove_unread(&remover->calls, partition_key(name, leftovers.found[i], room));
    return removal;
}

static enum exit_code delete_log(const struct call *call, struct areg_client *client)
{
    const char *log = call->words[0];
    char why[CLI_WHY_BYTES];
    struct remover remover = {.calls = {read_tail, delete_prefix, delete_key}, .call = call, .client = client};
    const struct slice name = slice_borrow(log, strlen(log));
    enum log_removal removal = log_remove(&remover.calls, name);
    if (removal == LOG_REMOVED && partitioned_name_is_valid(name))
        removal = remove_partitions(&remover, name);
    if (removal == LOG_UNTOUCHED)
        return cli_fail_why(call, remover.error, detail_of(client));
    if (removal == LOG_PARTLY_REMOVED && remover.batch_code)
        return call_fail(call, remover.batch_code, "the log may be partly deleted; repeat the command");
    if (removal == LOG_PARTLY_REMOVED)
        return call_fail_error(call, remover.error, "the log may be partly deleted; repeat the command: %s",
                               cli_log_why(client, remover.error, why));
    if (call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        json_text(&json, "log", log);
        json_end_document(&json);
    }
    return EXIT_CODE_OK;
}

static enum exit_code run_del(struct call *call)
{
    enum exit_code code;
    struct areg_client *client;
    if (!call_parse(call, NULL, &code) || !call_open(call, &client, &code))
        return code;
    code = delete_log(call, client);
    cli_close(call, client);
    return code;
}

static const struct command command_log_del = {
    .name = "del",
    .synopsis = "del [FLAG...] LOG",
    .summary = "remove a log with all its records",
    .text = "Delete all registers of LOG, even if some are lost. Stop the log's clients first. The next append begins\n"
            "a new log, at position 1.\n\n"
            "If LOG was a queue whose own register is lost or deleted, this removes its backlog or its partitions.",
    .examples = "  areg log del orders\n",
    .is_write = true,
    .word_count_min = 1,
    .word_count_max = 1,
    .run = run_del,
};

/* ---------------------------------------------------------------- log */

static enum exit_code run_log(struct call *call)
{
    static const struct command *const commands[] = {&command_log_append,
                                                     &command_log_read,
                                                     &command_log_tail,
                                                     &command_log_trim,
                                                     &command_log_follow,
                                                     &command_log_del,
                                                     NULL};
    static const struct program group = {
        .name = "areg log",
        .help_begin =
            "usage: areg log COMMAND [FLAG...] LOG [WORD...]\n\n"
            "A log is a sequence of records, in the same order for all readers. Positions begin at 1 and rise, with\n"
            "gaps. The name LOG is a key in a transactional pool; the first append creates the log.\n\ncommands:\n",
        .help_end = "\nFor the flags of a command: areg log COMMAND --help. For exit codes: areg --help.\n\n"
                    "examples:\n"
                    "  areg log append orders \"2 apples\"\n"
                    "  areg log follow orders\n",
        .commands = commands,
    };
    return call_run_group(call, &group);
}

const struct command command_log = {
    .name = "log",
    .summary = "append to an ordered log; read, follow, trim or delete it",
    .run = run_log,
};
