#include "core/text/escape.h"

#include "core/text/append.h"
#include "core/text/saved.h"
#include "core/text/utf8.h"

#include <string.h>

bool escape_begins_wide_control(const uint8_t *utf8)
{
    return utf8[0] == 0xC2 && utf8[1] < 0xA0;
}

/* `also` is one more character to escape. Plain text is written in runs, because stderr has no buffer. */
static void print(FILE *to, const uint8_t *at, size_t bytes, char also)
{
    const bool is_text = utf8_is_valid(at, bytes);
    size_t printed_bytes = 0;
    for (size_t i = 0; i < bytes; i++) {
        const bool is_printable = at[i] < 0x80 ? at[i] >= 0x20 && at[i] != 0x7F && at[i] != also
                                               : is_text && !escape_begins_wide_control(at + i) &&
                                                     !(i > 0 && escape_begins_wide_control(at + i - 1));
        if (is_printable)
            continue;
        fwrite(at + printed_bytes, 1, i - printed_bytes, to);
        fprintf(to, "\\x%02x", at[i]);
        printed_bytes = i + 1;
    }
    if (printed_bytes < bytes)
        fwrite(at + printed_bytes, 1, bytes - printed_bytes, to);
}

void escape_print_bytes(FILE *to, const void *data, size_t bytes)
{
    print(to, data, bytes, '\\');
}

bool escape_changes(const void *data, size_t bytes)
{
    const uint8_t *at = data;
    if (!utf8_is_valid(at, bytes))
        return true;
    for (size_t i = 0; i < bytes; i++)
        if (at[i] < 0x20 || at[i] == 0x7F || at[i] == '\\' || escape_begins_wide_control(at + i))
            return true;
    return false;
}

void escape_print_message(FILE *to, const char *message)
{
    /* A byte-order mark is invisible, and may be the reason for the message. */
    for (const char *mark; (mark = strstr(message, "\xef\xbb\xbf")); message = mark + 3) {
        print(to, (const uint8_t *)message, (size_t)(mark - message), 0);
        fputs("\\xef\\xbb\\xbf", to);
    }
    print(to, (const uint8_t *)message, strlen(message), 0);
}

static const char HARMLESS[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.,/:@%+";

/* Calls put() for each piece of the quoted word. */
static void quote(const char *word, void (*put)(const char *piece, void *arg), void *arg)
{
    const uint8_t *at = (const uint8_t *)word;
    const size_t bytes = strlen(word);
    if (bytes > 0 && strspn(word, HARMLESS) == bytes) {
        put(word, arg);
        return;
    }
    /* Only $'...' can hold the bytes that a terminal must not see; not every shell has it. */
    bool is_text = utf8_is_valid(word, bytes);
    for (size_t i = 0; i < bytes && is_text; i++)
        is_text = at[i] >= 0x20 && at[i] != 0x7F && !escape_begins_wide_control(at + i) &&
                  !saved_mark_bytes(word + i, bytes - i);
    put(is_text ? "'" : "$'", arg);
    for (; *at; at++) {
        char piece[8] = {(char)*at};
        if (!is_text && !strchr(HARMLESS, *at))
            snprintf(piece, sizeof piece, "\\%03o", *at);
        put(is_text && *at == '\'' ? "'\\''" : piece, arg);
    }
    put("'", arg);
}

static void put_to_file(const char *piece, void *arg)
{
    fputs(piece, arg);
}

void escape_print_shell_word(FILE *to, const char *word)
{
    quote(word, put_to_file, to);
}

static void put_to_word(const char *piece, void *arg)
{
    struct shell_word *to = arg;
    text_append(to->text, sizeof to->text, "%s", piece);
}

struct shell_word escape_shell_word(const char *word)
{
    struct shell_word quoted = {""};
    quote(word, put_to_word, &quoted);
    return strlen(quoted.text) < sizeof quoted.text - 1 ? quoted : (struct shell_word){"..."};
}
