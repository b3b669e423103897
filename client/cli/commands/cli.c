#include "client/cli/commands/cli.h"

#include "core/os/clock.h"
#include "core/text/append.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"

#include <inttypes.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

static void say_costs(const struct call *call, const struct areg_client *client)
{
    const uint64_t rounds =
        areg_counter(client, AREG_COUNT_READ_ROUNDS) + areg_counter(client, AREG_COUNT_WRITE_ROUNDS);
    char sent[UNITS_TEXT_BYTES];
    char received[UNITS_TEXT_BYTES];
    char duration[UNITS_TEXT_BYTES];
    const uint64_t now_ns = clock_now_ns();
    call_say(call, "%" PRIu64 " round%s, %" PRIu64 " messages, %s of values sent, %s received, %s", rounds,
             rounds == 1 ? "" : "s", areg_counter(client, AREG_COUNT_MESSAGES_SENT),
             units_print_bytes(areg_counter(client, AREG_COUNT_BYTES_SENT), sent),
             units_print_bytes(areg_counter(client, AREG_COUNT_BYTES_RECEIVED), received),
             units_print_duration(now_ns - call->begin_ns, duration));
}

void cli_close(const struct call *call, struct areg_client *client)
{
    if (call->flags.verbose)
        say_costs(call, client);
    areg_close(client);
}

enum exit_code cli_fail_operation(const struct call *call, const struct areg_client *client, enum areg_error error,
                                  struct areg_tag tag)
{
    const char *detail = areg_detail(client);
    const char *colon = detail[0] ? ": " : "";
    char tag_text[AREG_TAG_TEXT_BYTES];
    areg_tag_print(tag, tag_text);
    if (error == AREG_ENOTFOUND)
        return call_fail_error(call, error, "%s: not found", call->words[0]);
    if (error == AREG_ESTALE)
        return call_fail_error(call, error, "conflict: the register has changed, its tag is %s; nothing was written",
                               tag_text);
    if (error == AREG_EMAYBE && tag.z == 0)
        return call_fail_error(call, error, "outcome unknown: the write may take effect now, later, or never%s%s",
                               colon, detail);
    if (error == AREG_EMAYBE)
        return call_fail_error(
            call, error,
            "outcome unknown: the write with tag %s was interrupted, and may take effect now, later, or "
            "never. \"areg stat %s\" shows the current tag%s%s",
            tag_text, cli_quote_key(call).text, colon, detail);
    return cli_fail(call, client, error);
}

enum exit_code cli_fail(const struct call *call, const struct areg_client *client, enum areg_error error)
{
    const char *detail = areg_detail(client);
    const char *colon = detail[0] ? ": " : "";
    if (error == AREG_EUNAVAIL)
        return cli_fail_why(call, error, detail);
    return call_fail_error(call, error, "%s%s%s%s", areg_strerror(error), colon, detail, cli_next_step(error));
}

const char *cli_why(enum areg_error error, const char *detail, char why[CLI_WHY_BYTES])
{
    const bool lacks_quorum = error == AREG_EUNAVAIL || error == AREG_EMAYBE;
    const char *sentence = lacks_quorum ? "no quorum of hosts answered in time" : areg_strerror(error);
    /* A list of hosts needs the error's sentence. Other details are complete, and the sentence may not fit them. */
    if (strstr(detail, "://"))
        snprintf(why, CLI_WHY_BYTES, "%s: %s", sentence, detail);
    else
        snprintf(why, CLI_WHY_BYTES, "%s", detail[0] ? detail : sentence);
    return why;
}

enum exit_code cli_fail_why(const struct call *call, enum areg_error error, const char *detail)
{
    char why[CLI_WHY_BYTES];
    return call_fail_error(call, error, "%s%s", cli_why(error, detail, why),
                           error == AREG_EUNAVAIL && call->command->is_write ? "; nothing was written" : "");
}

const char *cli_next_step(enum areg_error error)
{
    return error == AREG_ECORRUPT ? ". If all hosts are up, write the register anew, or delete it" : "";
}

struct shell_word cli_quote_key(const struct call *call)
{
    struct shell_word quoted = {""};
    text_append(quoted.text, sizeof quoted.text, "%s%s", call->words[0][0] == '-' ? "-- " : "",
                escape_shell_word(call->words[0]).text);
    return quoted;
}

void cli_json_tag(struct json_writer *json, struct areg_tag tag)
{
    char text[AREG_TAG_TEXT_BYTES];
    json_string(json, "tag", areg_tag_print(tag, text));
}

void cli_json_register(struct json_writer *json, const struct call *call, struct areg_tag tag)
{
    json_text(json, "key", call->words[0]);
    cli_json_tag(json, tag);
}

void cli_json_outcome(struct json_writer *json, struct call *call, enum areg_error error)
{
    json_string(json, "error", error ? areg_error_name(error) : NULL);
    call->flags.json = false; /* an error must not print a second document */
}

void cli_catch_signals(void (*handler)(int number))
{
    static const int numbers[] = {SIGHUP, SIGINT, SIGTERM};
    struct sigaction action;
    for (unsigned i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
        if (sigaction(numbers[i], NULL, &action) == 0 && action.sa_handler != SIG_IGN)
            sigaction(numbers[i], &(struct sigaction){.sa_handler = handler}, NULL);
}

void cli_end_by_signal(int number)
{
    sigaction(number, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
    raise(number);
    if (getpid() == 1) /* The kernel ignores that signal for the first process of a container. */
        _exit(128 + number);
}
