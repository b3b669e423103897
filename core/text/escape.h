/*
 * Prints text from users and peers so that a terminal obeys none of it.
 */
#ifndef CORE_TEXT_ESCAPE_H
#define CORE_TEXT_ESCAPE_H

#include <stdint.h>
#include <stdio.h>

/** Whether well-formed UTF-8 begins with one of U+0080 to U+009F, which some terminals obey. */
bool escape_begins_wide_control(const uint8_t *utf8);
/** Print control characters and backslashes as \xNN; also all bytes above 127, unless the whole is UTF-8. */
void escape_print_bytes(FILE *to, const void *data, size_t bytes);
/** Whether escape_print_bytes() escapes any of these bytes. */
bool escape_changes(const void *data, size_t bytes);
/** Like escape_print_bytes(), but backslashes stay: parts of a message may be escaped already. */
void escape_print_message(FILE *to, const char *message);
/** Print one word of a command that can be pasted into a shell, with quotes if it needs them. */
void escape_print_shell_word(FILE *to, const char *word);

/** The same for an argument of printf(): escape_shell_word(key).text. It has room for any key; else it is "...". */
struct shell_word {
    char text[4 * 1024 + 8];
};
struct shell_word escape_shell_word(const char *word);

#endif
