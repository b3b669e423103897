/*
 * areg txn: conditions, reads and writes of several keys, as one transaction.
 */
#include "client/cli/commands/cli.h"

#include "client/call/coordination/partition_keys.h"
#include "client/cli/commands/content.h"
#include "core/base/buffer.h"
#include "core/base/time_units.h"
#include "core/text/escape.h"
#include "core/text/json_writer.h"
#include "core/text/suggest.h"
#include "core/text/units.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum verb { VERB_IF, VERB_ABSENT, VERB_GET, VERB_PUT, VERB_DEL, VERB_PUSH };
static const char *const verbs[] = {"if", "absent", "get", "put", "del", "push", NULL};

struct step {
    enum verb verb;
    const char *key;
    struct areg_tag tag;      /* of the condition, or of the result */
    struct areg_value *value; /* to put or push, or that was read */
    uint64_t time_ms;         /* the TTL of a put, or the delay of a push */
    struct areg_push_options push;
};

struct plan {
    const char *request;
    uint64_t keep_ms;
    unsigned count;
    struct step *steps;
    bool reads_stdin;
    bool prints_raw; /* lines without escapes */
};

/* ---------------------------------------------------------------- words */

/* Refuse too many bytes before further files are read. Of several writes to one key, the last counts. */
static enum exit_code check_bytes(const struct call *call, const struct plan *plan)
{
    size_t bytes = 0;
    for (const struct step *step = plan->steps; step < plan->steps + plan->count; step++) {
        bool is_last = step->verb == VERB_PUT;
        for (const struct step *later = step + 1; is_last && later < plan->steps + plan->count; later++)
            is_last = later->verb < VERB_PUT || strcmp(later->key, step->key) != 0;
        bytes += is_last ? areg_value_bytes(step->value) : 0;
    }
    if (bytes <= AREG_TXN_BYTES_MAX)
        return EXIT_CODE_OK;
    return call_fail_error(call, AREG_ETOOBIG, "a transaction may write at most 4 MiB; nothing was written. Split it");
}

static bool skip_word(const struct call *call, unsigned *at, const char *word)
{
    const bool is_there = *at < call->word_count && strcmp(call->words[*at], word) == 0;
    *at += is_there;
    return is_there;
}

/* False: the next word is not "ttl" after a put, or "delay" after a push. */
static bool parse_time(const struct call *call, struct step *step, unsigned *at, enum exit_code *code)
{
    const bool is_push = step->verb == VERB_PUSH;
    const char *name = is_push ? "delay" : "ttl";
    uint64_t time_ns = 0;
    if (!skip_word(call, at, name))
        return false;
    if (*at == call->word_count || units_parse_duration(call->words[(*at)++], &time_ns) || (time_ns == 0 && !is_push))
        *code = call_fail_usage(call, "%s takes a time%s with one of the units ms, s, m, h and d, like 30s", name,
                                is_push ? "" : " above 0");
    step->time_ms = time_ns / MS + (time_ns % MS > 0);
    return true;
}

/* False: the next word is no option of a push. */
static bool parse_push_option(const struct call *call, struct step *step, unsigned *at, enum exit_code *code)
{
    uint64_t count = 0;
    if (skip_word(call, at, "long")) {
        step->push.flags = AREG_PUSH_LONG;
    } else if (skip_word(call, at, "partitions")) {
        if (*at == call->word_count || units_parse_count(call->words[(*at)++], &count) ||
            !partition_count_is_valid(count))
            *code = call_fail_usage(call, "partitions takes one of the numbers 2, 4, 8, 16, 32 and 64");
        step->push.partition_count = (uint32_t)count;
    } else if (skip_word(call, at, "order-key")) {
        if (*at == call->word_count)
            *code = call_fail_usage(call, "order-key takes a text");
        step->push.order_key = *code ? "" : call->words[(*at)++];
        step->push.order_key_bytes = strlen(step->push.order_key);
    } else {
        return parse_time(call, step, at, code);
    }
    return true;
}

/* The words after the value of a put or a push. */
static enum exit_code parse_options(const struct call *call, struct step *step, unsigned *at)
{
    enum exit_code code = EXIT_CODE_OK;
    if (step->verb == VERB_PUT) {
        parse_time(call, step, at, &code);
        return code;
    }
    while (!code && parse_push_option(call, step, at, &code))
        continue;
    step->push.delay_ms = (uint32_t)step->time_ms;
    return !code && step->time_ms >= AREG_FOREVER ? call_fail_usage(call, "a job can be delayed by up to 49 days")
                                                  : code;
}

static enum exit_code parse_value(const struct call *call, struct plan *plan, struct step *step, unsigned *at)
{
    char why[CONTENT_WHY_BYTES];
    const bool is_push = step->verb == VERB_PUSH;
    const char *word = call->words[(*at)++];
    if (strcmp(word, "-") == 0 && plan->reads_stdin)
        return call_fail_usage(call, "only one value can come from stdin");
    plan->reads_stdin |= strcmp(word, "-") == 0;
    const enum exit_code code = parse_options(call, step, at);
    if (code)
        return code;
    const enum areg_error error =
        content_read_within(word, is_push ? AREG_JOB_BYTES_MAX : AREG_TXN_BYTES_MAX, &step->value, why);
    const char *limit = is_push ? ", the limit of a job" : ", the limit of a transaction";
    if (error)
        return call_fail_error(call, error, "%s%s", why, error == AREG_ETOOBIG ? limit : "");
    return word[0] == '@' ? check_bytes(call, plan) : EXIT_CODE_OK;
}

static enum exit_code parse_step(const struct call *call, struct plan *plan, unsigned *at)
{
    const char *word = call->words[(*at)++];
    const int verb = text_find(word, verbs);
    if (verb < 0)
        return call_fail_usage(call, "expected if, absent, get, put, del or push, not \"%s\"", word);
    const bool has_value = verb == VERB_PUT || verb == VERB_PUSH;
    const char *second = verb == VERB_IF ? " TAG" : has_value ? " VALUE" : "";
    if (*at + (second[0] ? 2 : 1) > call->word_count)
        return call_fail_usage(call, "missing argument; usage: %s KEY%s", word, second);
    struct step *step = &plan->steps[plan->count++];
    *step = (struct step){.verb = (enum verb)verb, .key = call->words[(*at)++]};
    if (verb == VERB_GET && plan->request)
        return call_fail_usage(call,
                               "a repeated --request reads nothing, so it takes no get; read the keys afterwards");
    if (verb == VERB_IF && areg_tag_parse(call->words[(*at)++], &step->tag) != AREG_OK)
        return call_fail_usage(call, "if takes a key and a tag as stat prints it, not \"%s\"", call->words[*at - 1]);
    return has_value ? parse_value(call, plan, step, at) : EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- the transaction */

static enum areg_error apply(struct areg_txn *txn, struct step *step)
{
    const size_t key_bytes = strlen(step->key);
    if (step->verb == VERB_IF || step->verb == VERB_ABSENT)
        return areg_txn_expect(txn, step->key, key_bytes, step->verb == VERB_IF ? &step->tag : NULL);
    if (step->verb == VERB_DEL)
        return areg_txn_del(txn, step->key, key_bytes);
    if (step->verb == VERB_PUT)
        return areg_txn_put(txn, step->key, key_bytes, areg_value_data(step->value), areg_value_bytes(step->value),
                            step->time_ms);
    if (step->verb == VERB_PUSH)
        return areg_txn_push_with(txn, step->key, key_bytes, areg_value_data(step->value),
                                  areg_value_bytes(step->value), &step->push);
    areg_value_free(step->value);
    const enum areg_error error = areg_txn_get(txn, step->key, key_bytes, &step->value, &step->tag);
    return error == AREG_ENOTFOUND ? AREG_OK : error;
}

/* One read of the first keys is cheaper than one for each, and meets fewer conflicts. */
static enum areg_error read_ahead(struct areg_txn *txn, const struct plan *plan)
{
    struct areg_key keys[AREG_TXN_KEYS_MAX];
    struct areg_value *values[AREG_TXN_KEYS_MAX];
    size_t count = 0;
    for (const struct step *step = plan->steps; step < plan->steps + plan->count && count < AREG_TXN_KEYS_MAX; step++)
        if (step->verb == VERB_GET)
            keys[count++] = (struct areg_key){.key = step->key, .key_bytes = strlen(step->key)};
    const enum areg_error error = areg_txn_get_many(txn, keys, count, values);
    for (size_t i = 0; i < count; i++)
        areg_value_free(values[i]);
    return error;
}

static enum areg_error run_steps(struct areg_txn *txn, const struct plan *plan)
{
    enum areg_error error = read_ahead(txn, plan);
    for (struct step *step = plan->steps; !error && step < plan->steps + plan->count; step++)
        error = apply(txn, step);
    return error;
}

/* A step whose line would be ambiguous, or NULL. An error after the commit would make a script write twice. */
static const struct step *find_unprintable(const struct plan *plan)
{
    for (const struct step *step = plan->steps; plan->prints_raw && step < plan->steps + plan->count; step++) {
        const bool has_value = step->verb == VERB_GET && step->value;
        if ((has_value || step->verb >= VERB_PUT) && strpbrk(step->key, "\t\n"))
            return step;
        if (has_value && memchr(areg_value_data(step->value), '\n', areg_value_bytes(step->value)))
            return step;
    }
    return NULL;
}

static enum exit_code fail(const struct call *call, const struct plan *plan, enum areg_error error, const char *detail)
{
    char why[CLI_WHY_BYTES];
    if (error != AREG_EMAYBE)
        return cli_fail_why(call, error, detail);
    return call_fail_error(call, error, "outcome unknown: all writes may take effect now, later, or never; %s: %s",
                           plan->request ? "repeat the command" : "with --request, it is safe to repeat",
                           cli_why(error, detail, why));
}

/* Unlike areg_transact(), a call tells the new tags. */
static enum exit_code transact(const struct call *call, struct areg_client *client, const struct plan *plan,
                               struct areg_call **result)
{
    const struct areg_call_request request = {.kind = AREG_CALL_TRANSACT,
                                              .key = plan->request,
                                              .key_bytes = plan->request ? strlen(plan->request) : 0,
                                              .ttl_ms = plan->keep_ms};
    char detail[CLI_WHY_BYTES];
    const struct step *unprintable = NULL;
    enum areg_error failure = AREG_OK;
    enum areg_error error = areg_call_begin(client, &request, result);
    while (!error && !(error = areg_call_wait(client, *result, AREG_FOREVER)) && (*result)->state == AREG_CALL_PAUSED) {
        failure = run_steps((*result)->txn, plan);
        unprintable = failure ? NULL : find_unprintable(plan);
        snprintf(detail, sizeof detail, "%s", areg_txn_detail((*result)->txn));
        error = areg_call_resume(client, *result, failure || unprintable ? AREG_LEAVE : AREG_WRITE, NULL, 0);
    }
    if (error)
        return cli_fail(call, client, error);
    if ((*result)->error)
        return fail(call, plan, (*result)->error, (*result)->detail);
    if ((*result)->is_repeat || (!failure && !unprintable))
        return EXIT_CODE_OK;
    if (unprintable)
        return call_fail(call, EXIT_CODE_ERROR,
                         "the key or the value of %s contains a separator; nothing was written. Use --json",
                         unprintable->key);
    if (failure == AREG_ESTALE)
        return call_fail_error(call, failure, "conflict: %s; nothing was written", detail);
    return fail(call, plan, failure, detail);
}

/* ---------------------------------------------------------------- results */

/* A get after a write has read the new value, so it has the new tag, too. */
static void take_new_tags(const struct plan *plan, const struct areg_call *result)
{
    for (size_t i = 0; i < result->count; i++) {
        const struct areg_key *key = &result->keys[i];
        bool is_written = false;
        for (struct step *step = plan->steps; step < plan->steps + plan->count; step++) {
            const struct slice written = slice_borrow(key->key, key->key_bytes);
            const struct slice own = slice_borrow(step->key, strlen(step->key));
            if (!slice_equal(written, own) &&
                !(step->verb == VERB_PUSH && slice_equal(partition_queue_key(written), own)))
                continue;
            is_written |= step->verb >= VERB_PUT;
            step->tag = is_written ? key->tag : step->tag;
        }
    }
}

static void print_json(const struct plan *plan, bool is_repeat)
{
    struct json_writer json = json_begin_document(stdout);
    json_bool(&json, "repeated", is_repeat);
    json_begin_array(&json, "results");
    for (const struct step *step = plan->steps; !is_repeat && step < plan->steps + plan->count; step++) {
        if (step->verb < VERB_GET)
            continue;
        json_begin_object(&json, NULL);
        json_string(&json, "op", verbs[step->verb]);
        json_text(&json, "key", step->key);
        cli_json_tag(&json, step->tag);
        if (step->verb == VERB_GET && step->value)
            json_bytes(&json, "value", areg_value_data(step->value), areg_value_bytes(step->value));
        else if (step->verb == VERB_GET)
            json_null(&json, "value");
        json_end_object(&json);
    }
    json_end_array(&json);
    json_end_document(&json);
}

static void print_line(const struct plan *plan, const struct step *step)
{
    char tag[AREG_TAG_TEXT_BYTES];
    const char *text = step->verb == VERB_GET ? areg_value_data(step->value) : areg_tag_print(step->tag, tag);
    const size_t text_bytes = step->verb == VERB_GET ? areg_value_bytes(step->value) : strlen(text);
    if (!plan->prints_raw) {
        escape_print_bytes(stdout, step->key, strlen(step->key));
        putchar('\t');
        escape_print_bytes(stdout, text, text_bytes);
    } else {
        printf("%s\t", step->key);
        fwrite(text, 1, text_bytes, stdout);
    }
    putchar('\n');
}

static enum exit_code run_plan(const struct call *call, const struct plan *plan)
{
    enum exit_code code;
    struct areg_client *client;
    struct areg_call *result = NULL;
    if (!call_open(call, &client, &code))
        return code;
    code = transact(call, client, plan, &result);
    if (!code)
        take_new_tags(plan, result);
    if (!code && call->flags.json)
        print_json(plan, result->is_repeat);
    else if (!code && result->is_repeat)
        call_say(call, "the request was committed before; nothing was written");
    for (unsigned i = 0; !code && !call->flags.json && !result->is_repeat && i < plan->count; i++) {
        const struct step *step = &plan->steps[i];
        if (step->verb == VERB_GET && !step->value)
            call_say(call, "%s: not found", step->key);
        else if (step->verb >= VERB_GET)
            print_line(plan, step);
    }
    areg_call_free(result);
    cli_close(call, client);
    return code;
}

static enum exit_code run_txn(struct call *call)
{
    struct plan plan = {0};
    const struct flag flags[] = {
        {"request", 0, FLAG_TEXT, &plan.request, "KEY", "commit at most once while this key exists", 0, 0},
        {"keep", 0, FLAG_TIME, &plan.keep_ms, "TIME", "delete the request key after TIME (default: 24h)", 1, 0},
        {0}};
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    if (plan.request ? !plan.request[0] : plan.keep_ms > 0)
        return call_fail_usage(call,
                               plan.request ? "--request takes a key of 1..1024 bytes" : "--keep needs --request");
    plan.prints_raw = !call->flags.json && !isatty(STDOUT_FILENO);
    plan.steps = calloc(call->word_count, sizeof *plan.steps);
    if (!plan.steps)
        return call_fail_error(call, AREG_ENOMEM, "%s", areg_strerror(AREG_ENOMEM));
    for (unsigned at = 0; !code && at < call->word_count;)
        code = parse_step(call, &plan, &at);
    code = code ? code : run_plan(call, &plan);
    for (unsigned i = 0; i < plan.count; i++)
        areg_value_free(plan.steps[i].value);
    free(plan.steps);
    return code;
}

const struct command command_txn = {
    .name = "txn",
    .synopsis = "txn [FLAG...] if|absent|get|put|del|push KEY [TAG|VALUE|@FILE] [STEP...]",
    .summary = "read and write several keys at one instant",
    .text = "Run the steps as one transaction, on up to 128 keys of a transactional pool. The steps are:\n\n"
            "  if KEY TAG                require that the key has this tag\n"
            "  absent KEY                require that the key has no value\n"
            "  get KEY                   print KEY, a tab and the value; nothing if it has none\n"
            "  put KEY VALUE [ttl TIME]  write VALUE, @FILE or stdin (-); print KEY, a tab and the tag\n"
            "  del KEY                   delete the value; print the same\n"
            "  push KEY VALUE [long] [delay TIME] [partitions N] [order-key TEXT]\n"
            "                            add a job to the queue KEY; print KEY, a tab and the queue's tag\n\n"
            "Exit code 5: a condition has failed, and nothing was written. Exit code 6: the outcome is unknown.\n"
            "With --request, the command is then safe to repeat; such a command takes no get.\n\n"
            "If a key or value begins with a dash, give the flags first, then --, then the steps.\n"
            "In a pipe, a line with a separator in its key or value is refused before the commit; use --json.",
    .examples = "  areg txn get stock get order/7 --json\n"
                "  areg txn if stock 12.9f3a7c52e1000000 absent order/7 put stock 41 put order/7 apple\n"
                "  areg txn del cart/anna put login/7 anna ttl 30m --request req/4711\n"
                "  areg txn absent order/8 put order/8 pear push mail order/8 long\n"
                "  areg txn -- put balance/anna -5 put balance/ben 5\n",
    .is_write = true,
    .word_count_min = 1,
    .word_count_max = UINT_MAX,
    .run = run_txn,
};
