#include "client/cli/commands/doubts.h"

#include "client/cli/commands/cli.h"
#include "core/register/key.h"
#include "core/text/saved.h"
#include "core/text/units.h"

#include <string.h>

const char *doubt_of_begin(struct slice text)
{
    if (saved_mark_bytes((const char *)text.at, text.bytes))
        return "begins with a byte-order mark, which counts as a part of it; to remove the mark, and any "
               "CRLF: sed 's/^\\xef\\xbb\\xbf//; s/\\r$//'";
    if (saved_has_utf16_mark((const char *)text.at, text.bytes))
        return "begins like a text in UTF-16, and is taken as it is; if it is one, " UTF16_REMEDY;
    return NULL;
}

const char *doubt_of_end(struct slice text, bool is_ended)
{
    if (text.bytes == 0)
        return NULL;
    const char *at = (const char *)text.at;
    if (!is_ended && memchr(at, '\r', text.bytes - 1))
        return "has carriage returns, which count as a part of it; if they end lines, convert them: tr '\\r' '\\n'";
    if (at[text.bytes - 1] == '\r')
        return "ends with a carriage return, which counts as a part of it; to convert CRLF line ends: tr -d '\\r'";
    return NULL;
}

static bool has_at_an_end(struct slice key, const char *part)
{
    const size_t bytes = strlen(part);
    return key.bytes >= bytes &&
           (memcmp(key.at, part, bytes) == 0 || memcmp(key.at + key.bytes - bytes, part, bytes) == 0);
}

const char *doubt_of_key(struct slice key)
{
    const char *doubt = doubt_of_begin(key);
    doubt = doubt ? doubt : doubt_of_end(key, false);
    if (doubt || key.bytes == 0)
        return doubt;
    if (memchr(key.at, 0, key.bytes))
        return "has zero bytes, which count as a part of it; if they separate keys, give -0";
    if (memchr(key.at, '\t', key.bytes))
        return "has a tab, which counts as a part of it; to take the first column: cut -f 1";
    if (has_at_an_end(key, " ") || has_at_an_end(key, "\xc2\xa0"))
        return "begins or ends with a space, which counts as a part of it";
    return NULL;
}

bool doubt_is_settled(struct areg_client *client, struct slice key)
{
    if (!key_is_valid(key))
        return false;
    struct areg_object *object = NULL;
    enum areg_error error = areg_stat(client, key.at, key.bytes, NULL, NULL, NULL);
    if (error == AREG_EINVAL)
        error = areg_object_open(client, key.at, key.bytes, NULL, &object);
    areg_object_close(object);
    return !error;
}

/* The flag that words[i] and the next word would be with two dashes before them; NULL: they look like keys. */
static const char *flag_without_dashes(const struct call *call, unsigned i)
{
    const bool is_put = call->command == &command_put;
    if (i == 0 || i + 1 == call->word_count || (is_put ? i % 2 != 0 : call->command != &command_del))
        return NULL;
    const char *next = call->words[i + 1];
    uint64_t number;
    struct areg_tag tag;
    if (is_put && strcasecmp(call->words[i], "ttl") == 0 &&
        (units_parse_duration(next, &number) == AREG_OK || units_parse_count(next, &number) == AREG_OK))
        return "ttl";
    return strcmp(call->words[i], "base") == 0 && areg_tag_parse(next, &tag) == AREG_OK ? "base" : NULL;
}

void doubt_words(const struct call *call, struct areg_client *client)
{
    for (unsigned i = 0; i < call->word_count; i++) {
        const struct slice word = slice_borrow(call->words[i], strlen(call->words[i]));
        const char *flag = flag_without_dashes(call, i);
        if (flag) {
            call_warn(call,
                      "warning: \"%s\" is taken as another key; if you mean the flag, repeat the command with --%s",
                      call->words[i], flag);
            return;
        }
        /* A value of several lines has its line ends on purpose. */
        const char *doubt = memchr(word.at, '\n', word.bytes) ? NULL : doubt_of_end(word, true);
        doubt = doubt || !saved_mark_bytes(call->words[i], word.bytes) ? doubt : doubt_of_begin(word);
        if (doubt && !doubt_is_settled(client, word)) {
            call_warn(call, "warning: argument %u %s", i + 1, doubt);
            return;
        }
    }
}
