/*
 * areg watch: prints the values of a key or a prefix, and then their changes.
 */
#include "client/cli/commands/log.h"

#include "core/text/escape.h"
#include "core/text/json_writer.h"

#include <inttypes.h>
#include <string.h>

struct watcher {
    const struct call *call;
    uint64_t count_max;
    uint64_t printed_count; /* puts and deletes */
    bool is_unavailable;
    char detail[CLI_WHY_BYTES]; /* of the last error */
};

static const char *const kind_names[] = {[AREG_EVENT_PUT] = "put",
                                         [AREG_EVENT_DELETE] = "delete",
                                         [AREG_EVENT_CURRENT] = "current",
                                         [AREG_EVENT_UNAVAILABLE] = "unavailable"};

static bool is_change(const struct areg_event *event)
{
    return event->kind == AREG_EVENT_PUT || event->kind == AREG_EVENT_DELETE;
}

static void print_json(const struct areg_event *event)
{
    struct json_writer json = json_begin_document(stdout);
    json_string(&json, "event", kind_names[event->kind]);
    if (event->key)
        json_bytes(&json, "key", event->key, event->key_bytes);
    if (is_change(event))
        cli_json_tag(&json, event->tag);
    if (event->kind == AREG_EVENT_PUT)
        json_bytes(&json, "value", event->data, event->data_bytes);
    if (event->error) {
        json_string(&json, "error", areg_error_name(event->error));
        json_text(&json, "message", event->detail);
    }
    json_end_document(&json);
}

static void print_change(const struct areg_event *event)
{
    char tag_text[AREG_TAG_TEXT_BYTES];
    printf("%s\t%s\t", kind_names[event->kind], areg_tag_print(event->tag, tag_text));
    escape_print_bytes(stdout, event->key, event->key_bytes);
    if (event->kind == AREG_EVENT_PUT) {
        putchar('\t');
        escape_print_bytes(stdout, event->data, event->data_bytes);
    }
    putchar('\n');
}

static void say_state(struct watcher *watcher, const struct areg_event *event)
{
    const struct call *call = watcher->call;
    char why[CLI_WHY_BYTES];
    fflush(stdout);
    if (event->key) {
        call_warn(call, "%.*s cannot be read: %s%s", (int)event->key_bytes, (const char *)event->key,
                  cli_why(event->error, event->detail, why), cli_next_step(event->error));
        return;
    }
    if (event->kind == AREG_EVENT_UNAVAILABLE)
        call_say(call, "the watch may be behind; retrying: %s", cli_why(event->error, event->detail, why));
    else
        call_say(call, "up to date%s; waiting for changes", watcher->is_unavailable ? " again" : "");
    watcher->is_unavailable = event->kind == AREG_EVENT_UNAVAILABLE;
}

/* Returns whether to go on. */
static bool print_events(struct watcher *watcher, const struct areg_call *running)
{
    for (size_t i = 0; i < running->count && watcher->printed_count < watcher->count_max; i++) {
        const struct areg_event *event = &running->events[i];
        if (event->kind > AREG_EVENT_UNAVAILABLE) /* The library is of a later release. */
            continue;
        if (watcher->call->flags.json)
            print_json(event);
        else if (is_change(event))
            print_change(event);
        else
            say_state(watcher, event);
        watcher->printed_count += is_change(event);
    }
    fflush(stdout);
    return watcher->printed_count < watcher->count_max && !ferror(stdout) && !cli_log_is_interrupted();
}

static enum areg_error watch(struct watcher *watcher, struct areg_client *client,
                             const struct areg_call_request *request)
{
    struct areg_call *running;
    enum areg_error error = areg_call_begin(client, request, &running);
    snprintf(watcher->detail, sizeof watcher->detail, "%s", areg_detail(client));
    while (!error) {
        error = cli_log_await_news(client, running, watcher->detail);
        if (error || !print_events(watcher, running))
            break;
        error = areg_call_resume(client, running, AREG_LEAVE, NULL, 0);
    }
    areg_call_free(running);
    return error;
}

static enum exit_code run_watch(struct call *call)
{
    struct watcher watcher = {.call = call, .count_max = UINT64_MAX};
    bool is_prefix = false;
    const char *after_text = NULL;
    const struct flag flags[] = {
        {"prefix", 0, FLAG_SWITCH, &is_prefix, NULL, "watch all keys that begin with KEY", 0, 0},
        {"after", 0, FLAG_TEXT, &after_text, "TAG", "leave out the present value if it has this tag", 0, 0},
        {"count", 'n', FLAG_COUNT, &watcher.count_max, "N", "exit after N puts and deletes (default: no limit)", 1, 0},
        {0}};
    enum exit_code code;
    struct areg_client *client;
    struct areg_tag after;
    if (!call_parse(call, flags, &code))
        return code;
    if (after_text && is_prefix)
        return call_fail_usage(call, "a tag belongs to one key: give only one of --after and --prefix");
    if (after_text && areg_tag_parse(after_text, &after) != AREG_OK)
        return call_fail_usage(call, "--after takes a tag as put, stat and watch print it, not \"%s\"", after_text);
    if (!cli_log_open(call, &client, &code))
        return code;
    const struct areg_call_request request = {.kind = AREG_CALL_WATCH,
                                              .flags = is_prefix ? AREG_CALL_PREFIX : 0,
                                              .key = call->words[0],
                                              .key_bytes = strlen(call->words[0]),
                                              .base = after_text ? &after : NULL};
    const enum areg_error error = watch(&watcher, client, &request);
    if (error && error != AREG_ECANCELED)
        code = cli_fail_why(call, error, watcher.detail);
    else if (cli_log_is_interrupted() && watcher.count_max != UINT64_MAX && watcher.printed_count < watcher.count_max)
        code = call_fail_error(call, AREG_ECANCELED, "interrupted after %" PRIu64 " of %" PRIu64 " changes",
                               watcher.printed_count, watcher.count_max);
    cli_log_close(call, client);
    return code;
}

const struct command command_watch = {
    .name = "watch",
    .synopsis = "watch [FLAG...] KEY",
    .summary = "print the value of a key or a prefix, and then its changes",
    .text =
        "Print the present value of KEY, then its changes, until Ctrl-C or until the output is closed. A watch may\n"
        "skip writes, but never the last one of a key. Once it has found the cluster, it waits through outages.\n\n"
        "Each line has put or delete, the tag, the key and, for a put, the value, separated by tabs. Backslashes\n"
        "and bytes that are not printable text appear as \\xNN. Outages, and the moment at which the watch has\n"
        "caught up, are reported on stderr. --json prints one document for each event on its own line, also for\n"
        "these two: \"unavailable\" and \"current\".",
    .examples = "  areg watch greeting\n"
                "  areg watch services/ --prefix --json\n"
                "  areg watch greeting --after \"$(areg stat greeting --json | jq -r .tag)\" -n 1\n",
    .word_count_min = 1,
    .word_count_max = 1,
    .run = run_watch,
};
