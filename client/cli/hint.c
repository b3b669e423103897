#include "client/cli/hint.h"

#include "core/os/shown_path.h"
#include "core/text/escape.h"

#include <ctype.h>
#include <string.h>

const char *const HINT_FLAG_NAMES[HINT_FLAG_COUNT] = {
    [HINT_SEEDS] = "seeds", [HINT_CONFIG] = "config", [HINT_SECRET] = "secret",
    [HINT_POOL] = "pool",   [HINT_USERS] = "users",
};

enum {
    CLUSTER = 1 << HINT_SEEDS | 1 << HINT_CONFIG | 1 << HINT_SECRET,
    POOL = 1 << HINT_POOL,
    USERS = 1 << HINT_USERS,
};

/*
 * The flags follow the longest row that fits, so that each command reads as in the manual. Without --pool,
 * areg-reconfig works on all pools. Its commands that may refuse the flag get it only from the message's author.
 */
static const struct row {
    const char *before; /* "areg log" */
    const char *names;  /* of its commands, with spaces between them */
    unsigned flags;
} ROWS[] = {
    {"areg", "get put del stat ls watch ping txn collect export import", CLUSTER | POOL},
    {"areg log", "append read tail trim follow del", CLUSTER | POOL},
    {"areg queue", "push ls status retry drop del", CLUSTER | POOL},
    {"areg lease", "run", CLUSTER | POOL},
    {"areg upload", "begin part parts complete abort ls", CLUSTER | POOL},
    {"areg-reconfig", "status top advise pause throttle ok-to-stop allow secure seeds", CLUSTER},
    {"areg-reconfig", "plan apply autopilot host pool", CLUSTER},
    {"areg-reconfig", "progress resume rescue history undo scrub repair", CLUSTER | POOL},
    {"areg-reconfig allow", "add del list", CLUSTER},
    {"areg-reconfig host", "add remove set move list", CLUSTER},
    {"areg-reconfig pool", "create set compact delete list", CLUSTER},
    {"areg-s3 user", "add del list", USERS},
};

static bool is_in_name(char letter)
{
    return isalnum((unsigned char)letter) || letter == '-' || letter == '_' || letter == '/';
}

/* The length of the row's command at `at`; 0: it is not there. */
static size_t match(const struct row *row, const char *at)
{
    const size_t before_bytes = strlen(row->before);
    if (strncmp(at, row->before, before_bytes) != 0 || at[before_bytes] != ' ')
        return 0;
    const char *word = at + before_bytes + 1;
    for (const char *name = row->names; *name; name += *name == ' ') {
        const size_t bytes = strcspn(name, " ");
        if (strncmp(word, name, bytes) == 0 && !is_in_name(word[bytes]))
            return before_bytes + 1 + bytes;
        name += bytes;
    }
    return 0;
}

/* Whether the command that goes on at `at` has this flag. It ends at punctuation, or at the next command. */
static bool has_flag(const char *at, const char *name)
{
    const size_t bytes = strlen(name);
    for (bool is_quoted = false; *at && *at != '\n'; at++) {
        if (!is_quoted && *at == '\\' && at[1])
            at++;
        else if (*at == '\'')
            is_quoted = !is_quoted;
        else if (is_quoted)
            continue;
        else if (strchr(";\"|&()", *at) || (strchr(",.:", *at) && at[1] == ' ') || strncmp(at, " areg", 5) == 0 ||
                 strncmp(at, " -- ", 4) == 0)
            return false;
        else if (strncmp(at, " --", 3) == 0 && strncmp(at + 3, name, bytes) == 0 && !is_in_name(at[3 + bytes]))
            return true;
    }
    return false;
}

static bool is_in_word_of_user(const struct hint_flags *hint, const char *text, const char *at, size_t bytes)
{
    for (unsigned i = 0; i < hint->word_count; i++) {
        const char *word = hint->words[i];
        for (const char *in = strstr(word, "areg"); in; in = strstr(in + 1, "areg"))
            if (in - word <= at - text && strlen(in) >= bytes && strncmp(at - (in - word), word, strlen(word)) == 0)
                return true;
    }
    return false;
}

/* Whether the clause that leads to `at` is addressed to an admin, who has another key than this command. */
static bool is_for_admin(const char *text, const char *at)
{
    static const char words[] = "an admin";
    const char *clause = at;
    while (clause > text && !strchr(";\n", clause[-1]))
        clause--;
    return memmem(clause, (size_t)(at - clause), words, sizeof words - 1) != NULL;
}

/* The flags that the command at `at` takes, and the length of its name. 0: no command is suggested there. */
static unsigned find_command(const struct hint_flags *hint, const char *text, const char *at, size_t *bytes)
{
    static const char usage[] = "usage: ";
    const size_t usage_bytes = sizeof usage - 1;
    unsigned flags = 0;
    *bytes = 0;
    for (size_t i = 0; i < sizeof ROWS / sizeof ROWS[0]; i++) {
        const size_t row_bytes = match(&ROWS[i], at);
        if (row_bytes > *bytes) {
            *bytes = row_bytes;
            flags = ROWS[i].flags;
        }
    }
    const bool is_usage = (size_t)(at - text) >= usage_bytes && strncmp(at - usage_bytes, usage, usage_bytes) == 0;
    if (!flags || is_usage || (at > text && is_in_name(at[-1])) || has_flag(at + *bytes, "help") ||
        is_in_word_of_user(hint, text, at, *bytes))
        return 0;
    if (is_for_admin(text, at))
        flags &= ~(1U << HINT_SECRET);
    /* For areg, the empty name overrides AREG_POOL. areg-reconfig has no pool of that name. */
    const bool is_default_pool = hint->values[HINT_POOL] && !hint->values[HINT_POOL][0];
    return is_default_pool && at[strlen("areg")] == '-' ? flags & ~(unsigned)POOL : flags;
}

void hint_complete(const struct hint_flags *hint, const char *text, FILE *to)
{
    const char *unprinted = text;
    for (const char *at = strstr(text, "areg"); at; at = strstr(at + 1, "areg")) {
        size_t bytes;
        const unsigned flags = find_command(hint, text, at, &bytes);
        if (!flags)
            continue;
        fwrite(unprinted, 1, (size_t)(at + bytes - unprinted), to);
        unprinted = at + bytes;
        for (unsigned i = 0; i < HINT_FLAG_COUNT; i++)
            if (flags >> i & 1 && hint->values[i] && !has_flag(unprinted, HINT_FLAG_NAMES[i])) {
                fprintf(to, " --%s ", HINT_FLAG_NAMES[i]);
                escape_print_shell_word(to, i == HINT_SECRET || i == HINT_USERS ? shown_path(hint->values[i])
                                                                                : hint->values[i]);
            }
    }
    fputs(unprinted, to);
}
