#include "client/cli/commands/batch.h"

#include "client/cli/commands/batch_input.h"
#include "client/cli/commands/content.h"
#include "client/cli/commands/doubts.h"
#include "client/cli/commands/object.h"
#include "core/base/minmax.h"
#include "core/base/pace.h"
#include "core/os/clock.h"
#include "core/register/key.h"
#include "core/text/escape.h"
#include "core/text/json_writer.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    GROUP_COUNT_MAX = 256,
    /* A group has one timeout, so it should carry no more than the largest value. */
    GROUP_BYTES = AREG_VALUE_BYTES_MAX,
    /* The size of a value is unknown before its get. So groups of gets grow slowly, and stay smaller. */
    GET_COUNT_FIRST = 2,
    GET_COUNT_MAX = 64,
    DETAIL_BYTES = 256,
    UNKNOWN_COUNT_MAX = 8,
    UNKNOWN_BYTES = 64,
};

struct item {
    char key[AREG_KEY_BYTES_MAX];
    size_t key_bytes;
    struct areg_value *value; /* to put, or from a get */
    uint64_t ttl_ms;
    bool has_base;
    struct areg_tag base;
    enum areg_error error;
    struct areg_tag tag;
    char detail[DETAIL_BYTES];
};

struct batch {
    const struct call *call;
    struct areg_client *client;
    enum areg_op op;
    bool prints_results;
    bool has_zeros;
    bool is_terminal;
    uint64_t ttl_ms;

    struct item *items; /* the group; room for GROUP_COUNT_MAX */
    unsigned count;
    unsigned count_max;
    bool has_ttl;
    size_t value_bytes;
    size_t value_bytes_max; /* of the recent gets */
    struct pace pace;       /* of puts and deletes; a group is a round */

    uint64_t tried_count;
    uint64_t failed_count;
    enum exit_code code;
    bool is_stopped;
    bool has_warned; /* about a key or a value */
    unsigned unknown_count;
    char unknown[UNKNOWN_COUNT_MAX][UNKNOWN_BYTES]; /* members of JSON that have had their warning */
};

/* ---------------------------------------------------------------- results */

static void note_failure(struct batch *batch, enum areg_error error)
{
    if (batch->code == EXIT_CODE_OK || batch->code == EXIT_CODE_NOT_FOUND || error == AREG_EMAYBE)
        batch->code = exit_code_of(error);
}

static void fail_item(struct batch *batch, const struct item *item, enum areg_error error, const char *why)
{
    char key[KEY_TEXT_BYTES];
    batch->failed_count++;
    note_failure(batch, error);
    call_warn(batch->call, "%s: %s", key_print(slice_borrow(item->key, item->key_bytes), key), why);
    if (!batch->call->flags.json || !batch->prints_results)
        return;
    struct json_writer json = json_begin_document(stdout);
    json_bytes(&json, "key", item->key, item->key_bytes);
    json_string(&json, "error", areg_error_name(error));
    json_text(&json, "message", why);
    json_end_document(&json);
}

static void print_json(const struct batch *batch, const struct item *item, struct slice value)
{
    struct json_writer json = json_begin_document(stdout);
    json_bytes(&json, "key", item->key, item->key_bytes);
    cli_json_tag(&json, item->tag);
    if (batch->op == AREG_GET) {
        json_uint(&json, "bytes", value.bytes);
        json_bytes(&json, "value", value.at, value.bytes);
    }
    json_end_document(&json);
}

static void print_field(const struct batch *batch, struct slice field, char end)
{
    if (batch->is_terminal)
        escape_print_bytes(stdout, field.at, field.bytes);
    else
        fwrite(field.at, 1, field.bytes, stdout);
    putchar(batch->has_zeros ? 0 : end);
}

/* A script would take a part of such a key or value for another key. */
static bool is_ambiguous(const struct batch *batch, struct slice key, struct slice value)
{
    if (batch->has_zeros)
        return memchr(key.at, 0, key.bytes) || memchr(value.at, 0, value.bytes);
    return memchr(key.at, '\t', key.bytes) || memchr(key.at, '\n', key.bytes) || memchr(value.at, '\n', value.bytes);
}

static void print_result(struct batch *batch, const struct item *item)
{
    char tag[AREG_TAG_TEXT_BYTES];
    const struct slice key = slice_borrow(item->key, item->key_bytes);
    areg_tag_print(item->tag, tag);
    const struct slice result = batch->op == AREG_GET
                                    ? slice_borrow(areg_value_data(item->value), areg_value_bytes(item->value))
                                    : slice_borrow(tag, strlen(tag));
    if (!result.at) {
        fail_item(batch, item, AREG_ENOMEM, areg_strerror(AREG_ENOMEM));
    } else if (batch->call->flags.json) {
        print_json(batch, item, result);
    } else if (batch->op == AREG_GET && !batch->is_terminal && is_ambiguous(batch, key, result)) {
        fail_item(batch, item, AREG_EINVAL, "not printed: the key or the value contains a separator; use --json");
    } else {
        print_field(batch, key, '\t');
        print_field(batch, result, '\n');
    }
}

bool batch_refuses_pool(const struct call *call, struct areg_client *client, enum areg_error error,
                        enum batch_source source)
{
    if (error != AREG_EINVAL || cli_find_object_pool(client) != AREG_OK)
        return false;
    if (source == BATCH_OF_PREFIX)
        call_fail_usage(call,
                        "an object pool takes one name at a time; for many, run: areg ls -0 %s | xargs -0 -r -n 1 "
                        "areg del --",
                        cli_quote_key(call).text);
    else
        call_fail_usage(call, "an object pool takes one name at a time; run areg %s for each", call->command->name);
    return true;
}

static void report(struct batch *batch, const struct item *item)
{
    char why[2 * DETAIL_BYTES];
    char tag[AREG_TAG_TEXT_BYTES];
    if (item->error == AREG_ENOTFOUND) {
        fail_item(batch, item, item->error, "not found");
    } else if (item->error == AREG_ESTALE && item->has_base) {
        snprintf(why, sizeof why, "conflict: the register has changed, its tag is %s; nothing was written",
                 areg_tag_print(item->tag, tag));
        fail_item(batch, item, item->error, why);
    } else if (item->error) {
        snprintf(why, sizeof why, "%s%s%s%s", areg_strerror(item->error), item->detail[0] ? ": " : "", item->detail,
                 cli_next_step(item->error));
        fail_item(batch, item, item->error, why);
    } else if (batch->prints_results) {
        print_result(batch, item);
    }
    /* Each further group would wait for a whole timeout, too. */
    batch->is_stopped |= item->error == AREG_EUNAVAIL || item->error == AREG_EMAYBE;
}

/* ---------------------------------------------------------------- groups */

static void take_outcome(const struct areg_result *result, void *arg)
{
    struct item *item = arg;
    areg_value_free(item->value);
    item->value = result->value;
    item->error = result->error;
    item->tag = result->tag;
    snprintf(item->detail, sizeof item->detail, "%s", result->detail);
}

static void size_next_gets(struct batch *batch)
{
    batch->value_bytes_max -= batch->value_bytes_max / 8;
    for (unsigned i = 0; i < batch->count; i++)
        if (batch->items[i].value)
            batch->value_bytes_max = u64_max(batch->value_bytes_max, areg_value_bytes(batch->items[i].value));
    const uint64_t fitting_count = GROUP_BYTES / u64_max(batch->value_bytes_max, 1);
    batch->count_max = (unsigned)u64_min(u64_min(2 * (uint64_t)batch->count_max, GET_COUNT_MAX), fitting_count);
}

/* Only a call can carry a TTL. */
static void put_expiring(struct batch *batch)
{
    struct areg_call *calls[GROUP_COUNT_MAX] = {0};
    for (unsigned i = 0; i < batch->count; i++) {
        struct item *item = &batch->items[i];
        const struct areg_call_request request = {.kind = AREG_CALL_PUT,
                                                  .flags = AREG_CALL_BORROW,
                                                  .key = item->key,
                                                  .key_bytes = item->key_bytes,
                                                  .data = areg_value_data(item->value),
                                                  .data_bytes = areg_value_bytes(item->value),
                                                  .base = item->has_base ? &item->base : NULL,
                                                  .ttl_ms = item->ttl_ms};
        item->error = areg_call_begin(batch->client, &request, &calls[i]);
        snprintf(item->detail, sizeof item->detail, "%s", areg_detail(batch->client));
    }
    for (unsigned i = 0; i < batch->count; i++) {
        if (!calls[i])
            continue;
        while (calls[i]->state == AREG_CALL_RUNNING)
            areg_run(batch->client, AREG_FOREVER);
        take_outcome(&(struct areg_result){.error = calls[i]->error, .tag = calls[i]->tag, .detail = calls[i]->detail},
                     &batch->items[i]);
        areg_call_free(calls[i]);
    }
}

static void run_operations(struct batch *batch)
{
    size_t running_count = 0;
    for (unsigned i = 0; i < batch->count; i++) {
        struct item *item = &batch->items[i];
        const struct areg_request request = {.op = batch->op,
                                             .key = item->key,
                                             .key_bytes = item->key_bytes,
                                             .value = item->value,
                                             .base = item->has_base ? &item->base : NULL,
                                             .done = take_outcome,
                                             .arg = item};
        item->error = areg_submit(batch->client, &request, 1, NULL);
        if (item->error)
            snprintf(item->detail, sizeof item->detail, "%s", areg_detail(batch->client));
        else
            running_count++;
    }
    while (running_count > 0)
        running_count -= areg_run(batch->client, AREG_FOREVER);
}

static void run_group(struct batch *batch)
{
    const uint64_t begin_ns = clock_now_ns();
    if (batch->has_ttl)
        put_expiring(batch);
    else
        run_operations(batch);
    pace_end_round(&batch->pace, clock_now_ns() - begin_ns, areg_timeout_ms(batch->client));
    if (batch->op == AREG_GET)
        size_next_gets(batch);
    const bool is_refused = batch->tried_count == 0 && batch->count > 0 &&
                            batch_refuses_pool(batch->call, batch->client, batch->items[0].error, BATCH_OF_KEYS);
    batch->code = is_refused ? EXIT_CODE_USAGE : batch->code;
    for (unsigned i = 0; i < batch->count; i++) {
        if (!is_refused)
            report(batch, &batch->items[i]);
        areg_value_free(batch->items[i].value);
    }
    batch->tried_count += batch->count;
    batch->count = 0;
    batch->has_ttl = false;
    batch->value_bytes = 0;
    batch->is_stopped |= is_refused || fflush(stdout) != 0 || ferror(stdout);
}

/* Add a valid key to the group; takes `value`. False: the batch has stopped before this key. */
static bool add(struct batch *batch, const struct input_item *given, struct areg_value *value)
{
    const size_t value_bytes = value ? areg_value_bytes(value) : 0;
    const uint64_t paced_bytes = pace_bytes_of(given->key.bytes, value_bytes);
    if (batch->count == batch->count_max || batch->value_bytes + value_bytes > GROUP_BYTES ||
        !pace_has_room(&batch->pace, paced_bytes))
        run_group(batch);
    if (batch->is_stopped) {
        areg_value_free(value);
        call_warn(batch->call, "stopped after key number %" PRIu64 "; the later keys were not tried",
                  batch->tried_count);
        return false;
    }
    struct item *item = &batch->items[batch->count++];
    memcpy(item->key, given->key.at, given->key.bytes);
    item->key_bytes = given->key.bytes;
    item->ttl_ms = given->ttl_ms > 0 ? given->ttl_ms : batch->ttl_ms;
    item->has_base = given->has_base;
    item->base = given->base;
    batch->has_ttl |= item->ttl_ms > 0;
    item->value = value;
    batch->value_bytes += value_bytes;
    if (batch->op != AREG_GET)
        pace_add(&batch->pace, paced_bytes);
    return true;
}

static bool batch_init(struct batch *batch, const struct call *call, struct areg_client *client, enum areg_op op)
{
    areg_bulk_set(client, true);
    *batch = (struct batch){
        .call = call,
        .client = client,
        .op = op,
        .items = malloc(GROUP_COUNT_MAX * sizeof *batch->items),
        .count_max = op == AREG_GET ? GET_COUNT_FIRST : GROUP_COUNT_MAX,
    };
    if (!batch->items)
        batch->code = call_fail_error(call, AREG_ENOMEM, "%s", areg_strerror(AREG_ENOMEM));
    return batch->items;
}

static void batch_fini(struct batch *batch)
{
    run_group(batch);
    if (batch->failed_count > 0)
        call_warn(batch->call, "%" PRIu64 " of %" PRIu64 " keys failed", batch->failed_count, batch->tried_count);
    free(batch->items);
}

/* ---------------------------------------------------------------- the input */

static void fail_input(struct batch *batch, const char *unit, uint64_t number, enum areg_error error, const char *why)
{
    run_group(batch);
    note_failure(batch, error);
    call_fail_error(batch->call, error, "%s %" PRIu64 ": %s; the input from there on was not tried", unit, number, why);
}

static void add_words(struct batch *batch)
{
    const struct call *call = batch->call;
    const unsigned step = batch->op == AREG_PUT ? 2 : 1;
    for (unsigned i = 0; i < call->word_count; i += step) {
        char why[CONTENT_WHY_BYTES];
        struct areg_value *value = NULL;
        const enum areg_error error = batch->op == AREG_PUT ? content_read(call->words[i + 1], &value, why) : AREG_OK;
        if (error)
            fail_input(batch, "pair", i / 2 + 1, error, why);
        const struct input_item item = {.key = slice_borrow(call->words[i], strlen(call->words[i]))};
        if (error || !add(batch, &item, value))
            return;
    }
}

static void warn_of_member(struct batch *batch, uint64_t line_number, struct slice unknown)
{
    if (batch->unknown_count == UNKNOWN_COUNT_MAX)
        return;
    char *name = batch->unknown[batch->unknown_count];
    snprintf(name, UNKNOWN_BYTES, "%.*s", (int)u64_min(unknown.bytes, UNKNOWN_BYTES), (const char *)unknown.at);
    for (unsigned i = 0; i < batch->unknown_count; i++)
        if (strcmp(batch->unknown[i], name) == 0)
            return;
    batch->unknown_count++;
    static const char *const members[] = {[AREG_GET] = "\"key\"",
                                          [AREG_PUT] =
                                              "\"key\", \"value\", a \"ttl\" like \"30s\", and a tag as \"base\"",
                                          [AREG_DEL] = "\"key\", and a tag as \"base\""};
    call_warn(batch->call, "warning: line %" PRIu64 ": the field \"%s\" is ignored; this command takes %s", line_number,
              name, members[batch->op]);
}

static void warn_of_text(struct batch *batch, const struct batch_input *input, const struct input_item *item)
{
    if (batch->has_warned || input->format == INPUT_JSON)
        return;
    const bool has_lines = input->format == INPUT_LINES;
    const char *subject = "key";
    const char *doubt = has_lines && !input->has_values ? doubt_of_key(item->key) : doubt_of_begin(item->key);
    if (doubt && doubt_is_settled(batch->client, item->key))
        doubt = NULL;
    if (!doubt && has_lines && input->has_values) {
        subject = "value";
        doubt = doubt_of_end(item->value, item->is_ended);
    }
    batch->has_warned = doubt != NULL;
    if (doubt)
        call_warn(batch->call, "warning: %s %" PRIu64 ": the %s %s", has_lines ? "line" : "item", input->item_count,
                  subject, doubt);
}

/* Take the next item, and copy its value. AREG_ENOTFOUND at the end of the input. */
static enum areg_error read_item(struct batch *batch, struct batch_input *input, struct input_item *item,
                                 struct areg_value **value, const char **why)
{
    enum areg_error error;
    while ((error = batch_input_take(input, item, why)) == AREG_ENOTFOUND && !input->is_at_end) {
        if (batch->count > 0 && !batch_input_is_ready(input))
            run_group(batch);
        error = batch->is_stopped ? AREG_ECANCELED : batch_input_read(input, why);
        if (error) {
            input->item_count++;
            return error;
        }
    }
    if (error)
        return error;
    for (unsigned i = 0; i < item->unknown_count; i++)
        warn_of_member(batch, input->item_count, item->unknown[i]);
    warn_of_text(batch, input, item);
    *why = "a key must have 1..1024 bytes";
    if (!key_is_valid(item->key))
        return AREG_EINVAL;
    if (batch->op != AREG_PUT)
        return AREG_OK;
    error = item->value.bytes > AREG_VALUE_BYTES_MAX ? AREG_ETOOBIG : AREG_ENOMEM;
    *why = areg_strerror(error);
    *value = areg_value_create(item->value.bytes);
    if (*value && item->value.bytes > 0)
        memcpy(areg_value_data_mutable(*value), item->value.at, item->value.bytes);
    return *value ? AREG_OK : error;
}

static void add_stdin(struct batch *batch, const struct batch_flags *flags)
{
    const enum input_format plain = flags->has_zeros ? INPUT_ZEROS : INPUT_LINES;
    struct batch_input input = {.descriptor = STDIN_FILENO,
                                .format = flags->reads_json ? INPUT_JSON : plain,
                                .has_values = batch->op == AREG_PUT,
                                .has_bases = batch->op != AREG_GET};
    for (;;) {
        struct input_item item;
        struct areg_value *value = NULL;
        const char *why = "stopped";
        const enum areg_error error = read_item(batch, &input, &item, &value, &why);
        if (error && error != AREG_ENOTFOUND)
            fail_input(batch, input.format == INPUT_ZEROS ? "item" : "line", input.item_count, error, why);
        if (error || !add(batch, &item, value))
            break;
    }
    batch_input_fini(&input);
}

/* ---------------------------------------------------------------- the commands */

bool batch_is_wanted(const struct call *call, enum areg_op op, const struct batch_flags *flags)
{
    return flags->reads_stdin || flags->reads_json || flags->has_zeros || call->word_count == 0 ||
           call->word_count > (op == AREG_PUT ? 2 : 1);
}

static enum exit_code check_words(const struct call *call, enum areg_op op, bool has_stdin)
{
    if (has_stdin && call->word_count > 0)
        return call_fail_usage(call, "unexpected argument \"%s\": the keys come from stdin", call->words[0]);
    if (!has_stdin && call->word_count == 0)
        return call_fail_usage(call, "missing argument; usage: areg %s", call->command->synopsis);
    if (op == AREG_PUT && call->word_count % 2 != 0)
        return call_fail_usage(call, "unexpected argument \"%s\": with many keys, each KEY needs a VALUE",
                               call->words[call->word_count - 1]);
    for (unsigned i = 0; i < call->word_count; i++) {
        const char *word = call->words[i];
        const bool is_value = op == AREG_PUT && i % 2 == 1;
        if (is_value && strcmp(word, "-") == 0)
            return call_fail_usage(call, "with many keys, a value cannot be stdin; use @FILE, or --stdin");
        if (!is_value && !key_is_valid(slice_borrow(word, strlen(word))))
            return call_fail_usage(call, "argument %u: a key must have 1..1024 bytes", i + 1);
    }
    return EXIT_CODE_OK;
}

enum exit_code batch_run(struct call *call, enum areg_op op, const struct batch_flags *flags)
{
    const bool has_stdin = flags->reads_stdin || flags->reads_json;
    enum exit_code code = check_words(call, op, has_stdin);
    struct areg_client *client;
    if (code || !call_open(call, &client, &code))
        return code;
    struct batch batch;
    if (batch_init(&batch, call, client, op)) {
        batch.prints_results = true;
        batch.has_zeros = flags->has_zeros;
        batch.ttl_ms = flags->ttl_ms;
        batch.is_terminal = isatty(STDOUT_FILENO);
        if (has_stdin)
            add_stdin(&batch, flags);
        else
            add_words(&batch);
        batch_fini(&batch);
    }
    cli_close(call, client);
    return batch.code;
}

static bool add_listed(const void *key, size_t key_bytes, struct areg_tag tag, void *arg)
{
    (void)tag;
    return add(arg, &(struct input_item){.key = slice_borrow(key, key_bytes)}, NULL);
}

enum exit_code batch_delete_prefix(const struct call *call, struct areg_client *client, struct slice prefix,
                                   uint64_t *deleted_count)
{
    struct batch batch;
    *deleted_count = 0;
    if (!batch_init(&batch, call, client, AREG_DEL))
        return batch.code;
    const enum areg_error error = areg_list(client, prefix.at, prefix.bytes, NULL, add_listed, &batch);
    if (error) {
        if (!batch_refuses_pool(call, client, error, BATCH_OF_PREFIX))
            call_warn(call, "the keys cannot be listed: %s: %s", areg_strerror(error), areg_detail(client));
        note_failure(&batch, error);
        batch.count = 0;
    }
    batch_fini(&batch);
    *deleted_count = batch.tried_count - batch.failed_count;
    return batch.code;
}
