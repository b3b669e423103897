#include "reconfig/run/status/advised_command.h"

#include "core/base/check.h"
#include "core/text/append.h"

#define NEW_HOST "NEW@ADDRESS"

struct advised_command advised_command_for(enum advised_verb verb, const struct remedy *remedy)
{
    struct advised_command command = {.verb = verb, .host_count = remedy->host_count};
    for (unsigned i = 0; i < remedy->host_count; i++)
        command.hosts[i] = (struct advised_host){.id = remedy->hosts[i].id, .successor = remedy->hosts[i].successor};
    return command;
}

unsigned advised_command_count(const struct advised_command *command, enum successor successor)
{
    unsigned count = 0;
    for (unsigned i = 0; i < command->host_count; i++)
        count += command->hosts[i].successor == successor;
    return count;
}

bool host_may_have_moved(const struct host_asked *host)
{
    return host->new_address || (host->membership_count > 0 && !host->is_up);
}

/* ---------------------------------------------------------------- words */

/* Returns the word, so that the caller can extend it. */
static char *add(struct advised_words *words, const char *text)
{
    CHECK(words->count < ADVISED_WORD_COUNT_MAX);
    char *word = words->at[words->count++];
    word[0] = 0;
    text_append(word, ADVISED_WORD_BYTES, "%s", text);
    return word;
}

/* Adds nothing if `value` is NULL. */
static void add_pair(struct advised_words *words, const char *name, const char *value)
{
    if (!value)
        return;
    add(words, name);
    add(words, value);
}

static const char *successor_word(const struct advised_host *host)
{
    return host->successor == SUCCESSOR_OTHER ? NEW_HOST : host->id.text;
}

static void add_successor(struct advised_words *words, const struct advised_host *host)
{
    if (host->heir)
        text_append(add(words, host->heir->id.text), ADVISED_WORD_BYTES, "@%s", host->heir->address);
    else
        add(words, successor_word(host));
}

static void add_rescue(struct advised_words *words, const struct advised_command *command, const char *code)
{
    add(words, "rescue");
    for (const struct advised_host *host = command->hosts; host < command->hosts + command->host_count; host++) {
        char *word = add(words, host->id.text);
        if (host->heir)
            text_append(word, ADVISED_WORD_BYTES, "=%s@%s", host->heir->id.text, host->heir->address);
        else if (host->successor != SUCCESSOR_NONE)
            text_append(word, ADVISED_WORD_BYTES, "=%s", successor_word(host));
    }
    add_pair(words, "--code", code);
    add_pair(words, "--pool", command->pool);
    if (command->is_forced)
        add(words, "--force");
    add_pair(words, "--on-lost", command->on_lost);
}

static void add_move(struct advised_words *words, const struct cluster_view *view)
{
    add_pair(words, "host", "move");
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (host_may_have_moved(host))
            text_append(add(words, host->id.text), ADVISED_WORD_BYTES, "@%s",
                        host->new_address ? host->new_address : "ADDRESS");
}

void advised_command_words(const struct cluster_view *view, const struct advised_command *command,
                           struct advised_words *words)
{
    char code_text[CODE_TEXT_BYTES];
    const char *code = command->has_code ? code_print(command->code, code_text) : NULL;
    words->count = 0;
    switch (command->verb) {
    case VERB_NONE:
        break;
    case VERB_RESUME:
        add(words, "resume");
        add_pair(words, "--pool", command->pool);
        break;
    case VERB_REPLACE:
        add(words, "apply");
        for (unsigned i = 0; i < command->host_count; i++) {
            add_pair(words, "replace", command->hosts[i].id.text);
            add_successor(words, &command->hosts[i]);
        }
        add_pair(words, "--pool", command->pool);
        break;
    case VERB_HOST_REMOVE:
        add_pair(words, "host", "remove");
        for (unsigned i = 0; i < command->host_count; i++)
            add(words, command->hosts[i].id.text);
        break;
    case VERB_RESCUE:
        add_rescue(words, command, code);
        break;
    case VERB_HOST_MOVE:
        add_move(words, view);
        break;
    case VERB_RECODE:
        add(words, "apply");
        add_pair(words, "--pool", command->pool);
        add_pair(words, "recode", code);
        for (unsigned i = 0; i < command->added_count; i++)
            add_pair(words, "add", NEW_HOST);
        break;
    case VERB_HOST_ADD:
        add_pair(words, "host", "add");
        for (unsigned i = 0; i < command->host_count; i++)
            add_successor(words, &command->hosts[i]);
        if (command->host_count == 0)
            add(words, NEW_HOST);
        break;
    case VERB_POOL_SET:
        add_pair(words, "pool", "set");
        add(words, command->pool);
        add_pair(words, "--code", code);
        add_pair(words, "--on", command->is_on_all ? "all" : NULL);
        break;
    }
    if (command->is_detached)
        add(words, "--no-wait");
}
