/*
 * Parses the steps of a scenario that perform an action.
 */
#include "core/limits.h"
#include "sim/scenario/script_words.h"

#include <stdio.h>
#include <string.h>

/* ---------------------------------------------------------------- message kinds */

static bool parse_kind(struct script_reader *reader, enum message_kind *kind)
{
    const char *names[MESSAGE_KIND_MAX + 1];
    unsigned name_count = 0;
    const char *word = words_next(reader);
    if (!word)
        return script_complain(reader, "expected a message kind at the end of the line");
    for (unsigned i = 0; i <= MESSAGE_KIND_MAX; i++) {
        const char *name = message_row((enum message_kind)i).name;
        if (!name || !message_may_travel(i))
            continue;
        names[name_count++] = name;
        *kind = (enum message_kind)i;
        if (strcmp(word, name) == 0)
            return true;
    }
    names[name_count] = NULL;
    return script_complain_unknown(reader, "message kind", word, names);
}

/* ---------------------------------------------------------------- operations */

static bool parse_key(struct script_reader *reader, unsigned *key)
{
    struct script *script = reader->script;
    const char *word = words_next(reader);
    if (!word || word[0] == '"' || strlen(word) >= SCRIPT_NAME_BYTES)
        return script_complain(reader, "expected a register name of at most %d bytes", SCRIPT_NAME_BYTES - 1);
    for (*key = 0; *key < script->key_count; (*key)++)
        if (strcmp(script->keys[*key], word) == 0)
            return true;
    if (script->key_count == SCRIPT_KEY_MAX)
        return script_complain(reader, "too many registers (maximum: %d)", SCRIPT_KEY_MAX);
    snprintf(script->keys[script->key_count++], SCRIPT_NAME_BYTES, "%s", word);
    return true;
}

static bool parse_new_value(struct script_reader *reader, struct script_op *op)
{
    const char *word = words_next(reader);
    if (!word || word[0] != '"')
        return script_complain(reader, "expected a value in quotes");
    const size_t value_bytes = strlen(word + 1);
    if (value_bytes == 0 || value_bytes >= SCRIPT_VALUE_BYTES)
        return script_complain(reader, "a value must have 1 to %d bytes", SCRIPT_VALUE_BYTES - 1);
    for (unsigned i = 0; i < reader->script->op_count; i++) {
        const struct script_op *other = &reader->script->ops[i];
        if (other->kind == CLIENT_PUT && other->key == op->key && strcmp(other->value, word + 1) == 0)
            return script_complain(reader, "%s already writes %s\"; each write to a register needs a different value",
                                   other->name, word);
    }
    memcpy(op->value, word + 1, value_bytes + 1);
    return true;
}

static bool parse_op_options(struct script_reader *reader, struct script_op *op)
{
    op->base = BASE_NONE;
    op->timeout_ns = UINT64_MAX;
    if ((op->kind == CLIENT_PUT || op->kind == CLIENT_DEL) && words_accept(reader, "over")) {
        if (words_accept(reader, "nothing"))
            op->base = BASE_NOTHING;
        else if (words_accept(reader, "tag") ? !words_require(reader, "of") || !words_require_op(reader, &op->base)
                                             : !words_value(reader, op->key, &op->base))
            return false;
    }
    return !words_accept(reader, "within") || words_duration(reader, &op->timeout_ns);
}

/* A client operation, such as: put k "a" */
static bool parse_access(struct script_reader *reader, struct script_op *op)
{
    static const char *const verbs[] = {"get", "stat", "put", "delete", "list", NULL};
    static const enum client_op_kind kinds[] = {CLIENT_GET, CLIENT_STAT, CLIENT_PUT, CLIENT_DEL, CLIENT_LIST};
    unsigned which;
    if (!words_one_of(reader, "client operation", verbs, &which))
        return false;
    op->kind = kinds[which];
    if (op->kind != CLIENT_LIST && !parse_key(reader, &op->key))
        return false;
    return op->kind != CLIENT_PUT || parse_new_value(reader, op);
}

/* to rs:5,3 on s1 s2 s3 s4 s6 delta 2 after c0 */
static bool parse_change(struct script_reader *reader, struct script_op *op)
{
    op->delta = reader->script->delta;
    op->after = CONFIG_LAST;
    if (!words_require(reader, "to"))
        return false;
    const char *word = words_next(reader);
    if (!word || code_parse(word, &op->code) != AREG_OK)
        return script_complain(reader, "expected a code, such as rs:5,3 or repl:3");
    if (!words_pool_kind(reader, op->code, &op->pool_kind))
        return false;
    reader->script->has_decided_change |= op->pool_kind >= POOL_DECIDED;
    if (!words_require(reader, "on") || !words_hosts(reader, false, &op->hosts))
        return false;
    if (op->hosts.count != op->code.n)
        return script_complain(reader, "%s needs %u hosts, but the line lists %u", word, op->code.n, op->hosts.count);
    if (words_accept(reader, "delta") && !words_count(reader, DELTA_MAX, &op->delta))
        return false;
    if (words_accept(reader, "optional") && !words_hosts(reader, false, &op->optional))
        return false;
    return !words_accept(reader, "after") || words_config(reader, &op->after);
}

/* without s4 s5 force on-lost older */
static bool parse_rescue(struct script_reader *reader, struct script_op *op)
{
    static const char *const names[] = {"delete", "older", NULL};
    unsigned which;
    op->is_rescue = reader->script->has_copies = true;
    if (words_accept(reader, "without") && !words_hosts(reader, false, &op->named))
        return false;
    op->has_force = words_accept(reader, "force");
    if (!words_accept(reader, "on-lost"))
        return true;
    if (!words_one_of(reader, "choice for lost values", names, &which))
        return false;
    op->on_lost = which == 0 ? ON_LOST_DELETE : ON_LOST_OLDER;
    return true;
}

/* A reconfiguration, such as: change to rs:5,3 on all */
static bool parse_reconfiguration(struct script_reader *reader, struct script_op *op)
{
    static const char *const verbs[] = {"change", "finish", "look", NULL};
    static const enum reconfigure_goal goals[] = {RECONFIGURE_CHANGE, RECONFIGURE_FINISH, RECONFIGURE_LOOK};
    unsigned which;
    if (!words_one_of(reader, "reconfigurer operation", verbs, &which))
        return false;
    op->kind = CLIENT_RECONFIGURE;
    op->goal = goals[which];
    if (op->goal == RECONFIGURE_CHANGE && !parse_change(reader, op))
        return false;
    return op->goal == RECONFIGURE_LOOK || !words_accept(reader, "rescue") || parse_rescue(reader, op);
}

/* w1 = put k "a" */
static bool parse_op(struct script_reader *reader, unsigned process, struct step *step)
{
    struct script *script = reader->script;
    if (script->op_count == SCRIPT_OP_MAX)
        return script_complain(reader, "too many operations (maximum: %d)", SCRIPT_OP_MAX);
    struct script_op *op = &script->ops[script->op_count];
    const char *name = words_next(reader);
    if (!name)
        return script_complain(reader, "expected an operation, such as: r1 = get k");
    if (!words_name(reader, name, op->name) || !words_require(reader, "="))
        return false;
    op->process = process;
    const bool is_client = process < script->client_count;
    if (is_client ? !parse_access(reader, op) : !parse_reconfiguration(reader, op))
        return false;
    if (!parse_op_options(reader, op) || !words_end(reader))
        return false;
    step->kind = STEP_SUBMIT;
    step->op = (int)script->op_count++;
    return true;
}

static bool parse_cancel(struct script_reader *reader, struct step *step)
{
    step->kind = STEP_CANCEL;
    return words_require_op(reader, &step->op) && words_end(reader);
}

/* ---------------------------------------------------------------- messages */

/* The index of the process with this name, or -1. A worker has its host's name. */
static int find_process(const struct script_reader *reader, const char *word)
{
    const int host = words_host(reader, word);
    return host < 0 ? words_process(reader, word) : (int)script_named_count(reader->script) + host;
}

/* w1 put-data in c1 */
bool script_parse_whose(struct script_reader *reader, struct message_pattern *messages)
{
    const char *word = words_next(reader);
    messages->op = word ? words_op(reader, word) : -1;
    messages->config = CONFIG_UNSAID;
    const int process = messages->op >= 0 ? (int)reader->script->ops[messages->op].process
                        : word            ? find_process(reader, word)
                                          : -1;
    if (process < 0)
        return script_complain(reader, "unknown operation or process \"%s\"", word ? word : "");
    if (process >= (int)script_named_count(reader->script) && !script_has_workers(reader->script))
        return script_complain(reader, "%s has no worker, because the scenario has no reconfigurers", word);
    messages->process = (unsigned)process;
    if (!parse_kind(reader, &messages->kind))
        return false;
    return !words_accept(reader, "in") || words_config(reader, &messages->config);
}

bool script_parse_messages(struct script_reader *reader, enum leg leg_without_word, struct message_pattern *messages)
{
    if (!script_parse_whose(reader, messages))
        return false;
    messages->leg = leg_without_word;
    if (words_accept(reader, "replies")) {
        if (messages->config != CONFIG_UNSAID)
            return script_complain(reader, "\"in CONFIG\" applies only to requests");
        messages->leg = LEG_REPLIES;
        return words_require(reader, "from") && words_hosts(reader, true, &messages->hosts) && words_end(reader);
    }
    if (words_accept(reader, "requests"))
        messages->leg = LEG_REQUESTS;
    else if (leg_without_word != LEG_BOTH && words_peek(reader) && strcmp(words_peek(reader), "to") == 0)
        messages->leg = LEG_REQUESTS;
    return words_require(reader, "to") && words_hosts(reader, true, &messages->hosts) && words_end(reader);
}

static bool parse_deliver(struct script_reader *reader, struct step *step)
{
    step->kind = STEP_DELIVER;
    return script_parse_messages(reader, LEG_BOTH, &step->messages);
}

static bool parse_drop(struct script_reader *reader, struct step *step)
{
    step->kind = STEP_DROP;
    return script_parse_messages(reader, LEG_REQUESTS, &step->messages);
}

static bool parse_duplicate(struct script_reader *reader, struct step *step)
{
    step->kind = STEP_DUPLICATE;
    return script_parse_messages(reader, LEG_REQUESTS, &step->messages);
}

/* ---------------------------------------------------------------- processes, disks, time */

/* Parse zero or more names of clients and reconfigurers. */
static void parse_named(struct script_reader *reader, struct step *step)
{
    for (const char *word = words_peek(reader); word && words_process(reader, word) >= 0; word = words_peek(reader)) {
        step->processes |= UINT64_C(1) << words_process(reader, word);
        reader->at++;
    }
}

/* Parse one or more names of processes and hosts. */
static bool parse_processes(struct script_reader *reader, struct step *step)
{
    parse_named(reader, step);
    const char *word = words_peek(reader);
    if (step->processes && (!word || strcmp(word, "for") == 0))
        return true;
    return words_hosts(reader, false, &step->hosts);
}

static bool parse_crash(struct script_reader *reader, struct step *step)
{
    step->kind = STEP_CRASH;
    return parse_processes(reader, step) && words_end(reader);
}

static bool parse_pause(struct script_reader *reader, struct step *step)
{
    step->kind = STEP_PAUSE;
    return parse_processes(reader, step) && words_require(reader, "for") && words_duration(reader, &step->time_ns) &&
           words_end(reader);
}

/* The name of one reader or writer. */
static bool parse_limited(struct script_reader *reader, struct step *step)
{
    const char *word = words_next(reader);
    const int process = word ? words_process(reader, word) : -1;
    if (process < 0 || !role_is_limited(reader->script->processes[process].role))
        return script_complain(reader, "expected the name of a reader or writer");
    step->messages.process = (unsigned)process;
    return true;
}

/* forge W successor to s1 */
static bool parse_forge(struct script_reader *reader, struct step *step)
{
    step->kind = STEP_FORGE;
    return parse_limited(reader, step) && words_require(reader, "successor") && words_require(reader, "to") &&
           words_hosts(reader, false, &step->hosts) && words_end(reader);
}

/* mislead W from s2 s3 to s1 */
static bool parse_mislead(struct script_reader *reader, struct step *step)
{
    step->kind = STEP_MISLEAD;
    if (!parse_limited(reader, step) || !words_require(reader, "from") || !words_hosts(reader, false, &step->hosts) ||
        !words_require(reader, "to") || !words_hosts(reader, false, &step->messages.hosts))
        return false;
    return step->messages.hosts.count == 1 ? words_end(reader)
                                           : script_complain(reader, "expected one host after \"to\"");
}

/* admin removed at s1 s2; admin returns at s3 */
static bool parse_admin(struct script_reader *reader, struct step *step)
{
    reader->script->has_roles = reader->script->has_copies = true; /* Such hosts have keys and heartbeats. */
    step->kind = words_accept(reader, "returns") ? STEP_RETURN_ADMIN : STEP_REMOVE_ADMIN;
    return (step->kind == STEP_RETURN_ADMIN || words_require(reader, "removed")) && words_require(reader, "at") &&
           words_hosts(reader, false, &step->hosts) && words_end(reader);
}

static bool parse_restart(struct script_reader *reader, struct step *step)
{
    step->kind = STEP_RESTART;
    return words_hosts(reader, false, &step->hosts) && words_end(reader);
}

static bool parse_lose(struct script_reader *reader, struct step *step)
{
    step->kind = STEP_LOSE_DISK;
    return words_require(reader, "disk") && words_require(reader, "of") && words_hosts(reader, false, &step->hosts) &&
           words_end(reader);
}

static bool parse_copy(struct script_reader *reader, struct step *step)
{
    step->kind = STEP_COPY_DISK;
    reader->script->has_copies = true;
    return words_require(reader, "disk") && words_require(reader, "of") && words_hosts(reader, false, &step->hosts) &&
           words_end(reader);
}

static bool parse_start(struct script_reader *reader, struct step *step)
{
    step->kind = STEP_START_COPY;
    return words_require(reader, "copy") && words_require(reader, "of") && words_hosts(reader, false, &step->hosts) &&
           words_end(reader);
}

static bool parse_restore(struct script_reader *reader, struct step *step)
{
    if (!words_hosts(reader, false, &step->hosts))
        return false;
    step->kind = words_accept(reader, "unaccepted") ? STEP_SET_BACK : STEP_RESTORE;
    return words_end(reader);
}

static bool parse_accept(struct script_reader *reader, struct step *step)
{
    step->kind = STEP_ACCEPT;
    return words_hosts(reader, false, &step->hosts) && words_end(reader);
}

/* damage record of k on s1 s2 in c1 */
static bool parse_damage(struct script_reader *reader, struct step *step)
{
    static const char *const names[] = {"record", "fragments", NULL};
    unsigned which;
    if (!words_one_of(reader, "part of a register", names, &which) || !words_require(reader, "of") ||
        !words_key(reader, &step->key) || !words_require(reader, "on") || !words_hosts(reader, false, &step->hosts))
        return false;
    step->kind = which == 0 ? STEP_CORRUPT_RECORD : STEP_DAMAGE_FRAGMENTS;
    step->config = CONFIG_GENESIS;
    return (!words_accept(reader, "in") || words_config(reader, &step->config)) && words_end(reader);
}

static bool parse_advance(struct script_reader *reader, struct step *step)
{
    step->kind = STEP_ADVANCE;
    return words_duration(reader, &step->time_ns) && words_end(reader);
}

static bool parse_commit(struct script_reader *reader, struct step *step)
{
    step->kind = STEP_COMMIT;
    return words_hosts(reader, false, &step->hosts) && words_end(reader);
}

static bool parse_hold(struct script_reader *reader, struct step *step)
{
    step->kind = STEP_HOLD_COMMITS;
    return words_require(reader, "commits") && words_require(reader, "of") &&
           words_hosts(reader, false, &step->hosts) && words_end(reader);
}

static bool parse_release(struct script_reader *reader, struct step *step)
{
    step->kind = STEP_RELEASE_COMMITS;
    return words_require(reader, "commits") && words_require(reader, "of") &&
           words_hosts(reader, false, &step->hosts) && words_end(reader);
}

static bool parse_fail(struct script_reader *reader, struct step *step)
{
    step->kind = STEP_FAIL_COMMIT;
    return words_require(reader, "commit") && words_require(reader, "of") && words_hosts(reader, false, &step->hosts) &&
           words_end(reader);
}

/* w1 ends; w1 w2 end; c1 is installing */
static bool parse_until(struct script_reader *reader, struct step *step)
{
    static const char *const names[] = {"greeting",     "joining",    "proposing", "installing",
                                        "transferring", "finalizing", NULL};
    unsigned which;
    while (!words_accept(reader, "ends") && !words_accept(reader, "end")) {
        int op;
        if (step->op_count == 1 && words_accept(reader, "is")) {
            step->op = step->ops[0];
            if (reader->script->ops[step->op].kind != CLIENT_RECONFIGURE)
                return script_complain(reader, "%s is not a reconfiguration", reader->script->ops[step->op].name);
            if (!words_one_of(reader, "reconfiguration stage", names, &which))
                return false;
            step->progress = (enum reconfigure_step)(RECONFIGURE_GREETING + which);
            return true;
        }
        if (!words_require_op(reader, &op))
            return false;
        if (step->op_count == SCRIPT_OP_MAX)
            return script_complain(reader, "too many operations");
        step->ops[step->op_count++] = (uint8_t)op;
    }
    return step->op_count > 0 || script_complain(reader, "\"until\" needs an operation, such as: until w1 ends");
}

/* Parse an optional list of hosts, and select their workers. */
static bool parse_workers(struct script_reader *reader, struct step *step)
{
    struct host_list hosts;
    const char *word = words_peek(reader);
    if (!word || !words_is_of_hosts(word))
        return true;
    if (!words_hosts(reader, false, &hosts))
        return false;
    for (unsigned i = 0; i < hosts.count; i++)
        step->processes |= UINT64_C(1) << (script_named_count(reader->script) + hosts.hosts[i]);
    return script_has_workers(reader->script) ||
           script_complain(reader, "hosts have no workers, because the scenario has no reconfigurers");
}

/* run; run A B without s4 s5 until w1 ends; run G s6 until c1 ends; run for 100ms; run A before w1 put-data */
static bool parse_run(struct script_reader *reader, struct step *step)
{
    step->kind = STEP_RUN;
    parse_named(reader, step);
    if (!parse_workers(reader, step))
        return false;
    if (step->processes == 0)
        step->processes = UINT64_MAX;
    if (words_accept(reader, "without") && !words_hosts(reader, false, &step->hosts))
        return false;
    if (words_accept(reader, "for"))
        return words_duration(reader, &step->time_ns) && words_end(reader);
    if (words_accept(reader, "before"))
        return script_parse_whose(reader, &step->messages) && words_end(reader);
    if (words_accept(reader, "until") && !parse_until(reader, step))
        return false;
    return words_end(reader);
}

/* ---------------------------------------------------------------- dispatch */

static const struct {
    const char *word;
    bool (*parse)(struct script_reader *reader, struct step *step);
} sentences[] = {
    {"deliver", parse_deliver}, {"drop", parse_drop},       {"duplicate", parse_duplicate},  {"cancel", parse_cancel},
    {"crash", parse_crash},     {"restart", parse_restart}, {"pause", parse_pause},          {"advance", parse_advance},
    {"hold", parse_hold},       {"commit", parse_commit},   {"release", parse_release},      {"fail", parse_fail},
    {"lose", parse_lose},       {"copy", parse_copy},       {"start", parse_start},          {"run", parse_run},
    {"forge", parse_forge},     {"mislead", parse_mislead}, {"restore", parse_restore},      {"accept", parse_accept},
    {"damage", parse_damage},   {"admin", parse_admin},     {"expect", script_parse_expect},
};
enum { SENTENCE_COUNT = sizeof sentences / sizeof sentences[0] };

static const char *const heads[] = {"cluster", "hosts",         "clients",     "strangers",   "readers",
                                    "writers", "reconfigurers", "caught-with", "large-values"};
enum { HEAD_COUNT = sizeof heads / sizeof heads[0] };

/* A step begins with a verb, or with the process that starts an operation ("A:"). */
bool script_parse_step(struct script_reader *reader, const char *word, struct step *step)
{
    const char *names[SENTENCE_COUNT + HEAD_COUNT + 1] = {NULL};
    char name[SCRIPT_LINE_BYTES_MAX + 1];
    const size_t word_bytes = strlen(word);
    if (reader->script->client_count == 0)
        return script_complain(reader, "name the clients before the first step: clients A B");
    if (word[word_bytes - 1] == ':') {
        snprintf(name, sizeof name, "%.*s", (int)word_bytes - 1, word);
        const int process = words_process(reader, name);
        if (process < 0)
            return script_complain(reader, "unknown client or reconfigurer \"%s\"", name);
        return parse_op(reader, (unsigned)process, step);
    }
    memcpy(names, heads, sizeof heads);
    for (unsigned i = 0; i < SENTENCE_COUNT; i++) {
        if (strcmp(word, sentences[i].word) == 0)
            return sentences[i].parse(reader, step);
        names[HEAD_COUNT + i] = sentences[i].word;
    }
    return script_complain_unknown(reader, "keyword", word, names);
}
